//! Durable namespaces: every acknowledged change is in the write-ahead log and survives a crash.
//!
//! An entry holds the complete states of the keys that one turn changed ([format](../../docs/formats/cache-entry.md)).
//! When the log has grown, all states are appended again and the earlier entries are trimmed.
//!
//! Always true:
//! - entries are appended while their tenant's engine is locked, so a key's last state in the log is its latest;
//! - a change that the log refused was answered with an error, and is logged as soon as the log accepts entries again.

mod entry;

use crate::cache::Cache;
use crate::error::CacheProxyError;
use crate::limits::{CHECKPOINT_BYTES, DURABLE_ENTRY_BYTES, DURABLE_LOG_BYTES, DURABLE_SEGMENT_BYTES, REWRITE_BYTES};
use crate::tenants::{Tenants, Turn};
use basics::TenantName;
use bytes::Bytes;
use cache_engine::{Saved, Walk};
use entry::{Joiner, Kept, NotWhole};
use service::{Environment, Tasks, ThreadKind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::oneshot;
use wal::{NewEntry, Opened, Position, Wal, WalError, WalSettings, WalState};

/// A write that is on its way to the disk, in one entry or several.
pub(crate) struct Syncing(Vec<oneshot::Receiver<Result<Position, WalError>>>);

impl Syncing {
    /// Waits for all entries, and returns the position of the last. `None` if the write is not durable; the process log
    /// says why.
    async fn end(self) -> Option<Position> {
        let mut last = None;
        for entry in self.0 {
            match entry.await {
                Ok(Ok(position)) => last = Some(position),
                Ok(Err(error)) => {
                    tracing::error!(error = ?error, "a change of a durable cache namespace is not durable");
                    return None;
                }
                Err(_) => return None,
            }
        }
        last
    }
}

/// Why a write is not durable, for clients. What exactly failed is in the log of the process.
pub(crate) const NOT_DURABLE: &str =
    "MISCONF the change is in memory and could not be made durable; the log of the process says why";

/// The log of durable namespaces.
pub(crate) struct Durable {
    wal: Wal,
    /// The log has refused a change, so it lacks a state that the memory has.
    is_behind: Arc<AtomicBool>,
}

impl Durable {
    /// Opens the log and restores the keys in it.
    pub(crate) fn open(
        environment: &Environment,
        threads: &Tasks,
        tenants: &Tenants,
    ) -> Result<Durable, CacheProxyError> {
        let mut settings = WalSettings::new(environment.data_dir.join("cache/wal"));
        settings.segment_bytes = DURABLE_SEGMENT_BYTES;
        // All keys fit in twice, with what has changed since, and one command may change them all.
        let keys_bytes_max = tenants.common().settings.memory.bytes_max();
        settings.budget_bytes = DURABLE_LOG_BYTES.max(keys_bytes_max.saturating_mul(4));
        settings.pending_bytes = settings.pending_bytes.max(keys_bytes_max);
        let opened = wal::open(environment.disk.clone(), settings, environment.salt_seed)?;
        let Opened { wal, writer, preparer, recovery } = opened;
        let mut reader = wal.replay(recovery.first);
        let (mut restored, mut lost) = (0_u64, 0_u64);
        let mut joiner = Joiner::default();
        loop {
            match reader.next() {
                Ok(None) => break,
                Ok(Some(read)) => match joiner.join(read.kind, read.body).map(|body| entry::decode(&body)) {
                    Err(NotWhole::GoesOn) => {}
                    Err(NotWhole::Unknown) | Ok(None) => lost += 1,
                    Ok(Some(keys)) => {
                        for key in keys {
                            let is_whole = put_back(tenants, key);
                            restored += u64::from(is_whole);
                            lost += u64::from(!is_whole);
                        }
                    }
                },
                Err(WalError::Lost { first, last, .. }) => {
                    joiner = Joiner::default();
                    lost += last.0 - first.0 + 1;
                }
                Err(error) => return Err(error.into()),
            }
        }
        drop(reader);
        wal.end_replay()?;
        let mut keys = 0;
        for tenant in tenants.all() {
            // No other task can access the engines yet.
            let Some(mut turn) = tenant.try_turn() else { continue };
            turn.engine.end_restore();
            keys += turn.engine.key_count();
        }
        if lost > 0 {
            tracing::error!(lost, "damage in the log of durable cache namespaces: some changes are lost");
        }
        tracing::info!(restored, keys, "durable cache namespaces restored");
        threads.thread("cache log", ThreadKind::Writer, move || writer.run()).map_err(CacheProxyError::Thread)?;
        threads.thread("cache files", ThreadKind::Writer, move || preparer.run()).map_err(CacheProxyError::Thread)?;
        Ok(Durable { wal, is_behind: Arc::default() })
    }

    /// Appends the states of changed keys. Call it while the engine is locked; `None` if nothing has changed.
    pub(crate) fn write(&self, turn: &mut Turn<'_>) -> Option<Syncing> {
        if !turn.engine.has_saved() {
            return None;
        }
        let saved = turn.engine.take_saved();
        (!saved.is_empty()).then(|| self.append(&saved, &turn.tenant().name))
    }

    fn append(&self, saved: &[Saved], tenant: &TenantName) -> Syncing {
        let mut waiting = Vec::new();
        for (kind, piece) in entry::pieces(Bytes::from(entry::encode(saved, tenant)), DURABLE_ENTRY_BYTES) {
            let (answer, syncing) = oneshot::channel();
            waiting.push(syncing);
            let is_behind = Arc::clone(&self.is_behind);
            let done = Box::new(move |outcome: Result<Position, WalError>| {
                is_behind.fetch_or(outcome.is_err(), Ordering::Relaxed);
                basics::carry_on(answer.send(outcome).map_err(|_| "gone"), "the client has gone; its change stays");
            });
            // On an error the callback is dropped, which the waiter sees as a failure.
            if let Err(error) = self.wal.append(NewEntry { kind, slices: vec![piece] }, done) {
                tracing::error!(error = ?error, "a change of a durable cache namespace is not durable");
                self.is_behind.store(true, Ordering::Relaxed);
                break;
            }
        }
        Syncing(waiting)
    }

    /// Rewrites all states when the log has grown, so that earlier entries can be trimmed, or when it lacks some.
    pub(crate) async fn maintain(&self, cache: &Arc<Cache>) {
        let figures = cache.tenants.figures();
        let durable = figures.namespaces.iter().filter(|namespace| namespace.is_durable);
        let live: u64 = durable.map(|namespace| namespace.counts.bytes).sum();
        let stats = self.wal.stats();
        let is_behind = self.is_behind.load(Ordering::Relaxed) && stats.state == WalState::Ok;
        if !is_behind && stats.used_bytes < CHECKPOINT_BYTES + live * 2 {
            return;
        }
        // Any later failure sets the flag again.
        self.is_behind.store(false, Ordering::Relaxed);
        if let Err(error) = self.rewrite(cache).await {
            self.is_behind.fetch_or(is_behind, Ordering::Relaxed);
            tracing::warn!(error = error.as_str(), "the log of durable cache namespaces cannot be rewritten");
        }
    }

    async fn rewrite(&self, cache: &Arc<Cache>) -> Result<(), String> {
        let not_written = "a state could not be written";
        // Everything before this mark is rewritten after it.
        let begin = self.append(&[], &TenantName::default_tenant()).end().await.ok_or(not_written)?;
        for tenant in cache.tenants.all() {
            let mut walk = Walk::default();
            loop {
                let cache = Arc::clone(cache);
                // One state alone may be long.
                let step = tenant.aside(move |turn| {
                    let saved = turn.engine.next_durable(&mut walk, REWRITE_BYTES)?;
                    let syncing = cache.durable.as_ref()?.append(&saved, &turn.tenant().name);
                    Some((walk, syncing))
                });
                let Some((next, syncing)) = step.await.ok_or(not_written)? else { break };
                syncing.end().await.ok_or(not_written)?;
                walk = next;
            }
        }
        self.wal.trim(begin).map_err(|error| error.to_string())
    }

    /// Stops accepting changes; its threads exit when all are written.
    pub(crate) fn close(&self) {
        self.wal.close();
    }
}

/// Waits until a change is durable; `false` if the write failed.
pub(crate) async fn is_durable(syncing: Syncing) -> bool {
    syncing.end().await.is_some()
}

/// Restores a key; `false` if its state cannot be read.
fn put_back(tenants: &Tenants, kept: Kept) -> bool {
    let saved = Saved { database: kept.database, key: kept.key, state: kept.state };
    tenants.get(&kept.tenant).try_turn().is_some_and(|mut turn| turn.engine.restore(&saved))
}
