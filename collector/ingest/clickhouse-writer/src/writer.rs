//! The loop of one signal: gather requests, insert them, save the commit, publish it, and release the log.

use crate::attempts::{Attempts, WriterStats, WriterStopped};
use crate::error::WriterError;
use crate::limits::{INSERT_INTERVAL, INSERT_SHARE_OF_BUDGET};
use crate::position_file::PositionFile;
use basics::{Disk, Reservation, TenantId, Timestamp, error_chain};
use clickhouse_store::{Client, Commit, Insert, Run, committed_position};
use model::{CollectorId, Signal};
use pipeline::{Ingest, IngestError, ReadRequest, RecordReader, limits::RETRY_WINDOW};
use record_store::RecordStore;
use service::Shutdown;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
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

/// Stores the records of one signal.
pub struct Writer {
    client: Client,
    ingest: Arc<Ingest>,
    signal: Signal,
    collector: CollectorId,
    reader: RecordReader,
    file: PositionFile,
    /// The commit of the previous process, which may be unpublished.
    inherited: Commit,
    run: Run,
    /// See [`Insert::deleted`].
    deleted: Arc<[u64]>,
    stats: Arc<WriterStats>,
}

/// The requests of one insert.
struct InsertBatch {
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

impl Writer {
    /// Continues at the saved position. Without one it asks ClickHouse, which must then be reachable, and starts with the records
    /// that are neither there nor in the parts of `store`.
    pub async fn open(
        resources: WriterResources<'_>,
        ingest: Arc<Ingest>,
        store: &RecordStore,
    ) -> Result<Writer, WriterError> {
        let signal = store.signal();
        let collector = store.collector();
        let client = resources.client.clone();
        let mut file = PositionFile::open(resources.disk.clone(), resources.data_dir, signal.name())?;
        // The saved position takes precedence. It is written before its commit is published, so it may be ahead of
        // ClickHouse.
        let (committed, inherited) = match file.read()? {
            Some(saved) => saved,
            None => (committed_position(&client, collector, signal).await?, Commit::default()),
        };
        let Range { start: log_first, end: log_next } = ingest.log().kept();
        // Records before the sealed position are in local parts, where queries still find them. Inserting them would
        // show them twice.
        let position = committed.max(store.sealed());
        if position > log_next {
            return Err(WriterError::LogBehind { committed, log_next });
        }
        // With a saved position, later starts do not need ClickHouse. The inherited commit is kept, because it may
        // still be unpublished.
        file.write(position, &inherited)?;
        // When the waiting requests were received is unknown until they are read.
        let since = if position.max(log_first) == log_next { ingest.now() } else { Timestamp::MIN };
        // Records that were deleted before the switch to ClickHouse may still be in the write-ahead log, and must not
        // reappear.
        let mut deleted = Vec::new();
        for (_, tenant) in ingest.tenants().all() {
            deleted.extend_from_slice(store.parts().snapshot(tenant).hidden().within(0..u64::MAX));
        }
        deleted.sort_unstable();
        Ok(Writer {
            deleted: deleted.into(),
            reader: RecordReader::new(ingest.clone(), signal, position),
            stats: Arc::new(WriterStats::new(signal.into(), since)),
            run: Run::random(),
            signal,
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

    /// Fails if ClickHouse has later records of this collector, whose ids new ones would repeat.
    pub async fn check_position(&self) -> Result<(), WriterError> {
        let committed = committed_position(&self.client, self.collector, self.signal).await?;
        let log_next = self.position();
        if committed > log_next { Err(WriterError::LogBehind { committed, log_next }) } else { Ok(()) }
    }

    /// Its statistics.
    pub fn stats(&self) -> Arc<WriterStats> {
        self.stats.clone()
    }

    /// Stores requests as they come. After `shutdown`, which must follow the end of the store writer, it stores those that are left,
    /// unless ClickHouse fails.
    pub async fn run(mut self, shutdown: Shutdown) {
        // The maximum tells the other collectors that nothing is outstanding, so they never report this one as missing.
        // After an unfinished replay, acknowledged records may still be in the write-ahead log.
        if self.store_all(&shutdown).await.is_ok() && !self.ingest.is_replaying() {
            self.stats.complete_until.store(Timestamp::MAX.0, Relaxed);
        }
    }

    async fn store_all(&mut self, shutdown: &Shutdown) -> Result<(), WriterStopped> {
        let mut attempts = Attempts::new(&self.client, &self.stats, shutdown);
        // Nothing is inserted until ClickHouse has confirmed the position. A data directory that was restored from a
        // backup would otherwise reuse the sequences of committed records.
        while let Err(error) = self.check_position().await {
            attempts.wait_after(error).await?;
        }
        // The previous process may have ended between saving its commit and publishing it. The position is already past
        // those records, so only this commit can make them visible. It must precede the next save, which overwrites it.
        attempts.publish(&self.inherited).await?;
        loop {
            // The shutdown is checked before the log is read, so the last pass sees every acknowledged request.
            let began = Instant::now();
            let is_stopping = shutdown.is_requested();
            let mut gathered = block_in_place(|| self.gather());
            self.store(&mut gathered.insert, shutdown).await?;
            self.stats.records.fetch_add(gathered.records, Relaxed);
            self.stats.complete_until.fetch_max(gathered.complete_until.0, Relaxed);
            // The memory of the insert is released before the pause.
            let InsertBatch { is_last, is_full, .. } = gathered;
            drop(gathered);
            match (is_stopping, is_full) {
                // A backlog is stored without pauses, even during a shutdown.
                (_, true) => {}
                (true, false) => return if is_last { Ok(()) } else { Err(WriterStopped) },
                (false, false) => _ = timeout_at(began + INSERT_INTERVAL, shutdown.requested()).await,
            }
        }
    }

    fn gather(&mut self) -> InsertBatch {
        let signal = self.signal;
        let budget = self.ingest.budget();
        let mut insert = Insert::new(signal, self.collector);
        let mut memory = budget.try_reserve(0);
        insert.deleted = self.deleted.clone();
        let mut records = 0;
        let mut complete_until = Timestamp::MIN;
        let mut is_last = false;
        let mut is_full = false;
        while !is_full {
            // The time and the replay state are taken before the read. If the log then has no further request,
            // everything that was acknowledged before that time has been read.
            let now = self.ingest.now();
            let was_replaying = self.ingest.is_replaying();
            let position = self.reader.position();
            let ReadRequest { records: new, hash } = match self.reader.read() {
                Ok(Some(new)) => new,
                // The reader has only skipped entries of other signals, and requests of this one are still ahead.
                Ok(None) if self.reader.lag() > 0 && self.reader.position() > position => continue,
                Ok(None) => {
                    is_last = !was_replaying && self.reader.lag() == 0;
                    complete_until = if is_last { now } else { complete_until };
                    break;
                }
                // Sending what was gathered frees its memory. The next pass reads the same request again.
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
            let tenant =
                self.ingest.tenants().name_for(new.tenant).expect("a tenant is saved before its first request");
            complete_until = new.received;
            // The process's own telemetry is never sent to another collector, so it needs no claim.
            let hash = if new.tenant != TenantId::SELF { hash } else { None };
            let (resolved, _decoded) = new.resolve(signal);
            let count = resolved.records.len() as u64;
            insert.add(&tenant, resolved, &self.ingest.retention().for_name(Some(&tenant)));
            // A collector with other limits may have rejected some records of the same request. The record count is
            // part of the hash, so that such a partial copy does not replace this one.
            if let Some(hash) = hash {
                insert.identify_request(&tenant, hash ^ u128::from(count), complete_until);
            }
            records += count;
            // The request has already left the reader, so it stays in the insert even if the budget refuses its memory.
            // The insert then ends here.
            let is_reserved = memory.as_mut().is_some_and(|memory| memory.try_grow_to(insert.memory_bytes()));
            is_full = insert.is_full()
                || !is_reserved
                || insert.memory_bytes() >= budget.limit_bytes() / INSERT_SHARE_OF_BUDGET;
        }
        InsertBatch { insert, records, complete_until, is_last, is_full, _memory: memory }
    }

    async fn store(&mut self, insert: &mut Insert, shutdown: &Shutdown) -> Result<(), WriterStopped> {
        // Even without records, the position is saved when that can free a segment. Otherwise an idle signal would keep
        // the shared log from being trimmed.
        let is_release_due = self.reader.is_release_due();
        if insert.is_empty() && !is_release_due {
            return Ok(());
        }
        let mut attempts = Attempts::new(&self.client, &self.stats, shutdown);
        // Step 1: claim the requests and insert the rows, which stay invisible. Claims belong to a run, so each attempt
        // makes them again.
        loop {
            let sent = async {
                let dropped = insert.drop_retries(&self.client, self.run, RETRY_WINDOW).await?;
                self.stats.retries.fetch_add(dropped as u64, Relaxed);
                insert.send(&self.client, self.run).await
            };
            let Err(error) = sent.await else { break };
            // Rows of the failed attempt may be on some shards, or may still arrive. A later commit of the same run
            // would make them visible beside those of the retry.
            self.run = Run::random();
            attempts.wait_after(error.into()).await?;
        }
        // Step 2: save the position together with the commit. After a crash before this write, the records are inserted
        // again in a new run. After a later crash, the next start publishes the saved commit. Publishing first would
        // let a crash store visible records twice.
        let position = self.reader.position();
        let commit = insert.commit(self.run, self.reader.position());
        while let Err(error) = block_in_place(|| self.file.write(position, &commit)) {
            attempts.pause_after(&error.into()).await?;
        }
        // Step 3: make the rows visible. Publishing is idempotent, so a retry needs no new run.
        attempts.publish(&commit).await?;
        // Step 4: release the log. This must follow the save, or a restart could need entries that are gone.
        if let Some(Err(error)) = is_release_due.then(|| block_in_place(|| self.reader.release())) {
            tracing::warn!(error = error_chain(&error), "the write-ahead log could not be trimmed");
        }
        Ok(())
    }
}
