//! The loop of one signal: gather requests, insert them, save the commit, publish it, and release the log.

use crate::error::WriterError;
use crate::limits::{INSERT_INTERVAL, INSERT_SHARE_OF_BUDGET, LOG_INTERVAL, RETRY_PAUSE};
use crate::position_file::PositionFile;
use basics::{Disk, Reservation, Timestamp, error_chain};
use clickhouse_store::{Client, Commit, Insert, KnownStreams, Run, check_shards, committed_position, prepare};
use model::{CollectorId, Signal};
use pipeline::{Ingest, IngestError, RecordReader};
use record_store::RecordStore;
use service::Shutdown;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use tokio::task::block_in_place;
use tokio::time::{Instant, timeout_at};

/// What a writer needs besides its signal's admission and store.
#[derive(Clone, Copy)]
pub struct WriterResources<'a> {
    /// The connection to ClickHouse.
    pub client: &'a Client,
    /// The disk of the data directory.
    pub disk: &'a Arc<dyn Disk>,
    /// The data directory.
    pub data_dir: &'a Path,
}

/// The figures of a writer.
#[derive(Debug)]
pub struct WriterStats {
    /// Its signal.
    pub signal: Signal,
    /// Records that it has made visible.
    pub records: AtomicU64,
    /// Attempts that have failed.
    pub failures: AtomicU64,
    complete_until: AtomicI64,
}

/// Stores the records of one signal.
pub struct Writer {
    client: Client,
    ingest: Arc<Ingest>,
    collector: CollectorId,
    reader: RecordReader,
    file: PositionFile,
    /// The commit of the previous process, which may be unpublished.
    inherited: Commit,
    run: Run,
    streams: KnownStreams,
    stats: Arc<WriterStats>,
}

/// The requests of one insert.
struct Gathered {
    insert: Insert,
    records: u64,
    /// With this insert, all requests that were received before this time are stored.
    complete_until: Timestamp,
    /// The log has no further request.
    is_last: bool,
    /// Further requests can be read at once.
    is_full: bool,
    _memory: Option<Reservation>,
}

/// The collector stops while ClickHouse fails. What is left stays in the log.
struct Stopped;

/// The failures of one step.
struct Attempts<'a> {
    stats: &'a WriterStats,
    shutdown: &'a Shutdown,
    pause: Duration,
    logged: Option<Instant>,
}

impl WriterStats {
    /// All records that were acknowledged before this time are visible.
    pub fn complete_until(&self) -> Timestamp {
        Timestamp(self.complete_until.load(Relaxed))
    }
}

impl Writer {
    /// Continues at the saved position. Without one it asks ClickHouse, which must then be reachable, and starts with the records
    /// that are neither there nor in the parts of `store`.
    pub async fn open(
        resources: WriterResources<'_>,
        ingest: Arc<Ingest>,
        store: &RecordStore,
    ) -> Result<Writer, WriterError> {
        let (signal, collector, client) = (store.signal(), store.collector(), resources.client.clone());
        let mut file = PositionFile::open(resources.disk.clone(), resources.data_dir, signal)?;
        let (committed, inherited) = match file.read()? {
            Some(saved) => saved,
            None => (committed_position(&client, collector, signal).await?, Commit::default()),
        };
        let Range { start: log_first, end: log_next } = ingest.log().kept();
        let position = committed.max(store.sealed());
        if position > log_next {
            return Err(WriterError::LogBehind { committed, log_next });
        }
        file.write(position, &inherited)?;
        // When the waiting requests were received is unknown until they are read.
        let since = if position.max(log_first) == log_next { ingest.now() } else { Timestamp::MIN };
        let (records, failures, complete_until) = (0.into(), 0.into(), since.0.into());
        Ok(Writer {
            reader: RecordReader::new(ingest.clone(), signal, position),
            stats: Arc::new(WriterStats { signal, records, failures, complete_until }),
            run: new_run(),
            streams: KnownStreams::default(),
            client,
            ingest,
            collector,
            file,
            inherited,
        })
    }

    /// The position of the write-ahead log before which ClickHouse has all records.
    pub fn position(&self) -> u64 {
        self.reader.position()
    }

    /// Its figures.
    pub fn stats(&self) -> Arc<WriterStats> {
        self.stats.clone()
    }

    /// Stores requests as they come. After `shutdown`, which must follow the end of the store writer, it stores those that are left,
    /// unless ClickHouse fails.
    pub async fn run(mut self, shutdown: Shutdown) {
        if self.store_all(&shutdown).await.is_ok() && !self.ingest.is_replaying() {
            self.stats.complete_until.store(Timestamp::MAX.0, Relaxed);
        }
    }

    async fn store_all(&mut self, shutdown: &Shutdown) -> Result<(), Stopped> {
        self.publish(&self.inherited.clone(), shutdown).await?;
        loop {
            let (began, is_stopping) = (Instant::now(), shutdown.is_requested());
            let gathered = block_in_place(|| self.gather());
            self.store(&gathered.insert, shutdown).await?;
            self.stats.records.fetch_add(gathered.records, Relaxed);
            self.stats.complete_until.fetch_max(gathered.complete_until.0, Relaxed);
            let Gathered { is_last, is_full, .. } = gathered;
            drop(gathered);
            match (is_stopping, is_full) {
                (_, true) => {}
                (true, false) => return if is_last { Ok(()) } else { Err(Stopped) },
                (false, false) => _ = timeout_at(began + INSERT_INTERVAL, shutdown.requested()).await,
            }
        }
    }

    fn gather(&mut self) -> Gathered {
        let (signal, budget) = (self.stats.signal, self.ingest.budget());
        let (mut insert, mut memory) = (Insert::new(signal, self.collector), budget.try_reserve(0));
        let (mut records, mut complete_until, mut is_last, mut is_full) = (0, Timestamp::MIN, false, false);
        while !is_full {
            let (now, was_replaying, position) =
                (self.ingest.now(), self.ingest.is_replaying(), self.reader.position());
            let new = match self.reader.read() {
                Ok(Some(new)) => new,
                // It has passed entries of other signals.
                Ok(None) if self.reader.lag() > 0 && self.reader.position() > position => continue,
                Ok(None) => {
                    is_last = !was_replaying && self.reader.lag() == 0;
                    complete_until = if is_last { now } else { complete_until };
                    break;
                }
                Err(IngestError::Memory { .. }) => break,
                Err(error) => {
                    self.stats.failures.fetch_add(1, Relaxed);
                    tracing::warn!(
                        signal = signal.name(),
                        error = error_chain(&error),
                        "cannot read the write-ahead log; retrying"
                    );
                    break;
                }
            };
            let tenant = self.ingest.tenants().name_of(new.tenant).expect("a tenant is saved before its first request");
            complete_until = new.received;
            let (resolved, _decoded) = new.resolve(signal);
            insert.add(&tenant, &resolved, &self.ingest.retention().of_name(Some(&tenant)), &mut self.streams);
            records += resolved.records.len() as u64;
            let is_reserved = memory.as_mut().is_some_and(|memory| memory.try_grow_to(insert.memory_bytes()));
            is_full = insert.is_full()
                || !is_reserved
                || insert.memory_bytes() >= budget.limit_bytes() / INSERT_SHARE_OF_BUDGET;
        }
        Gathered { insert, records, complete_until, is_last, is_full, _memory: memory }
    }

    async fn store(&mut self, insert: &Insert, shutdown: &Shutdown) -> Result<(), Stopped> {
        let is_release_due = self.reader.is_release_due();
        if insert.is_empty() && !is_release_due {
            return Ok(());
        }
        let mut attempts = Attempts::new(&self.stats, shutdown);
        while !insert.is_empty() {
            // While a shard is down, each attempt would leave unused rows on the others.
            let ready = if attempts.logged.is_some() { check(&self.client).await } else { Ok(()) };
            let sent = match ready {
                Ok(()) => insert.send(&self.client, self.run).await.map_err(WriterError::from),
                Err(error) => Err(error),
            };
            let Err(error) = sent else { break };
            self.run = new_run();
            attempts.pause_after(&error).await?;
        }
        let (position, commit) = (self.reader.position(), insert.commit(self.run, self.reader.position()));
        while let Err(error) = block_in_place(|| self.file.write(position, &commit)) {
            attempts.pause_after(&error.into()).await?;
        }
        if attempts.logged.is_some() {
            // The tables may be new.
            self.streams = KnownStreams::default();
            tracing::info!(signal = self.stats.signal.name(), "records are stored in ClickHouse again");
        }
        self.publish(&commit, shutdown).await?;
        if let Some(Err(error)) = is_release_due.then(|| block_in_place(|| self.reader.release())) {
            tracing::warn!(error = error_chain(&error), "the write-ahead log could not be trimmed");
        }
        Ok(())
    }

    async fn publish(&self, commit: &Commit, shutdown: &Shutdown) -> Result<(), Stopped> {
        let mut attempts = Attempts::new(&self.stats, shutdown);
        while let Err(error) = commit.publish(&self.client).await {
            let cause = check(&self.client).await.err();
            attempts.pause_after(&cause.unwrap_or(error.into())).await?;
        }
        Ok(())
    }
}

impl<'a> Attempts<'a> {
    fn new(stats: &'a WriterStats, shutdown: &'a Shutdown) -> Attempts<'a> {
        Attempts { stats, shutdown, pause: RETRY_PAUSE.0, logged: None }
    }

    async fn pause_after(&mut self, error: &WriterError) -> Result<(), Stopped> {
        self.stats.failures.fetch_add(1, Relaxed);
        if self.logged.is_none_or(|logged| logged.elapsed() >= LOG_INTERVAL) {
            self.logged = Some(Instant::now());
            let (signal, error) = (self.stats.signal.name(), error_chain(error));
            tracing::warn!(signal, error, "cannot store records in ClickHouse; they wait in the write-ahead log");
        }
        let jittered = self.pause.mul_f64(0.5 + f64::from(u8::from_le_bytes(random())) / 512.0);
        self.pause = (2 * self.pause).min(RETRY_PAUSE.1);
        timeout_at(Instant::now() + jittered, self.shutdown.requested()).await.map_or(Ok(()), |()| Err(Stopped))
    }
}

async fn check(client: &Client) -> Result<(), WriterError> {
    prepare(client).await?;
    Ok(check_shards(client).await?)
}

fn new_run() -> Run {
    Run(u64::from_le_bytes(random()))
}

fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    service::fill_random(&mut bytes);
    bytes
}
