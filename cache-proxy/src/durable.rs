//! Durable keys: every acknowledged change is in the write-ahead log and survives a crash.
//!
//! The log holds changes, not whole values ([format](../../docs/formats/cache-entry.md)). When it has grown, all keys
//! are copied into it in short steps, and the entries before the copy are trimmed.
//!
//! Always true:
//! - a turn's changes are added to one entry while their tenant's engine is locked, so they are atomic and in order;
//! - a client gets a reply about a durable key only when all changes of its tenant up to then are on disk;
//! - a change that the log refused failed with an error, and is logged before any later one.

pub(crate) mod entry;
mod log;
pub(crate) mod remembered;
mod restore;

use crate::error::CacheProxyError;
use crate::limits::{CHECKPOINT_BYTES, DURABLE_LOG_BYTES, DURABLE_SEGMENT_BYTES, REWRITE_BYTES};
use crate::tenants::{Tenant, Tenants, Turn};
use cache_engine::Loading;
use log::Log;
pub(crate) use log::{SyncingEntry, is_durable};
use service::{ProcessContext, Tasks, ThreadKind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use wal::{OpenedLog, Wal, WalSettings};

/// Why a write is not durable, for clients. What exactly failed is in the log of the process.
pub(crate) const NOT_DURABLE: &str =
    "MISCONF the change is in memory and could not be made durable; see the server log for details";

/// The log of durable keys.
pub(crate) struct Durable {
    log: Arc<Log>,
    /// From this size of the log on, writes are refused.
    full_bytes: u64,
    /// The size of the last rewrite; before the first, the memory of the restored keys.
    rewritten_bytes: AtomicU64,
    /// The log has damage, which a rewrite removes.
    is_damaged: AtomicBool,
}

impl Durable {
    /// Opens the log, restores the keys in it, and starts its threads.
    pub(crate) fn open(
        context: &ProcessContext,
        threads: &Tasks,
        tenants: &Tenants,
    ) -> Result<Durable, CacheProxyError> {
        let mut settings = WalSettings::new(context.data_dir.join("cache/wal"));
        settings.segment_bytes = DURABLE_SEGMENT_BYTES;
        let keys_bytes_max = tenants.shared().settings.memory.bytes_max();
        let full_bytes = DURABLE_LOG_BYTES.max(keys_bytes_max.saturating_mul(4));
        settings.budget_bytes = full_bytes.saturating_add(keys_bytes_max.saturating_mul(2));
        let OpenedLog { wal, writer, preparer, .. } = wal::open(context.disk.clone(), settings, context.salt_seed)?;
        let durable = Durable::restore(wal, tenants, full_bytes)?;
        threads.thread("cache log", ThreadKind::Writer, move || writer.run()).map_err(CacheProxyError::Thread)?;
        threads.thread("cache files", ThreadKind::Writer, move || preparer.run()).map_err(CacheProxyError::Thread)?;
        Ok(durable)
    }

    fn restore(wal: Wal, tenants: &Tenants, full_bytes: u64) -> Result<Durable, CacheProxyError> {
        let is_damaged = restore::restore(&wal, wal.stats().first, tenants)?;
        let is_stalled = tenants.shared().durable.as_ref().map(|keys| Arc::clone(&keys.is_stalled));
        Ok(Durable {
            log: Log::new(wal, is_stalled.unwrap_or_default()),
            full_bytes,
            rewritten_bytes: tenants.counters().counts.bytes.into(),
            is_damaged: is_damaged.into(),
        })
    }

    /// Logs a turn's changes. Call it while the engine is locked, and await the result before replying.
    pub(crate) fn write(&self, turn: &mut Turn<'_>) -> Option<SyncingEntry> {
        let has_changes = add_records(&self.log, turn);
        // While the disk fails, reads are served from memory.
        let must_wait = turn.engine.take_durable_use() && (has_changes || !self.log.is_failing());
        if must_wait { self.log.syncing(turn.last_entry) } else { None }
    }

    /// Like [`Durable::write`], for a reply that was written in an earlier turn.
    pub(crate) fn write_all(&self, turn: &mut Turn<'_>) -> Option<SyncingEntry> {
        add_records(&self.log, turn);
        self.log.syncing(turn.last_entry)
    }

    /// Writes what no client waits for, retries a refused entry, and checks the size of the log. Call it often.
    pub(crate) fn tick(&self) {
        self.log.flush();
        let used_bytes = self.log.wal.stats().used_bytes;
        let is_full = used_bytes >= self.full_bytes;
        if self.log.set_full(is_full) && is_full {
            tracing::warn!(
                used_bytes,
                "the log of durable cache keys is full; changes are refused until it is rewritten"
            );
        }
    }

    /// Rewrites the log when it has grown.
    pub(crate) async fn maintain(&self, tenants: &Tenants) {
        let live_bytes = self.rewritten_bytes.load(Ordering::Relaxed).min(tenants.counters().counts.bytes);
        let is_long = self.log.wal.stats().used_bytes >= (CHECKPOINT_BYTES + live_bytes * 2).min(self.full_bytes);
        if (is_long || self.is_damaged.load(Ordering::Relaxed))
            && !self.log.is_failing()
            && let Err(error) = self.rewrite(tenants).await
        {
            tracing::warn!(error = error.as_str(), "the log of durable cache keys cannot be rewritten");
        }
    }

    async fn rewrite(&self, tenants: &Tenants) -> Result<(), String> {
        // A tenant that is new after this has all its changes in later entries.
        let begin = self.log.end();
        let mut bytes = 0;
        for tenant in tenants.all() {
            tenant.turn().await.engine.begin_rewrite();
            let copied = self.copy(&tenant).await;
            tenant.turn().await.engine.end_rewrite();
            bytes += copied.ok_or("a part of the copy could not be written")?;
        }
        self.log.wal.trim(begin).map_err(|error| error.to_string())?;
        self.rewritten_bytes.store(bytes, Ordering::Relaxed);
        self.is_damaged.store(false, Ordering::Relaxed);
        tracing::debug!(bytes, "the log of durable cache keys was rewritten");
        Ok(())
    }

    /// Copies a tenant's durable keys into the log, and returns how many bytes that took.
    async fn copy(&self, tenant: &Arc<Tenant>) -> Option<u64> {
        let mut bytes = 0;
        loop {
            let log = Arc::clone(&self.log);
            // A string is copied in one piece, and may be long.
            let step = tenant.aside(move |turn| {
                let is_done = turn.engine.rewrite(REWRITE_BYTES);
                let bytes = turn.engine.records().len() as u64;
                add_records(&log, turn);
                (is_done, bytes, turn.last_entry)
            });
            let (is_done, step_bytes, number) = step.await?;
            bytes += step_bytes;
            if let Some(syncing) = self.log.syncing(number) {
                is_durable(syncing).await.then_some(())?;
            }
            if is_done {
                return Some(bytes);
            }
        }
    }

    /// Logs the keys that were saved at the last stop and are durable in this run. `false` if the write failed.
    pub(crate) async fn log_loaded(&self, tenant: &Tenant, loading: &mut Loading) -> bool {
        loop {
            let (is_done, syncing) = {
                let mut turn = tenant.turn().await;
                let is_done = turn.engine.log_loaded(loading, REWRITE_BYTES);
                (is_done, self.write_all(&mut turn))
            };
            if let Some(syncing) = syncing
                && !is_durable(syncing).await
            {
                return false;
            }
            if is_done {
                return true;
            }
        }
    }

    /// Stops accepting changes; its threads exit when all are written.
    pub(crate) fn close(&self) {
        self.log.flush();
        self.log.wal.close();
    }
}

/// Moves an engine's records to the log, and tells whether there were any.
fn add_records(log: &Log, turn: &mut Turn<'_>) -> bool {
    if turn.engine.records().is_empty() {
        return false;
    }
    turn.last_entry = log.add(&turn.tenant().name, turn.engine.records());
    turn.engine.clear_records();
    true
}

#[cfg(test)]
mod tests;
