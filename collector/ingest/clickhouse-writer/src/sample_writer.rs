//! The loop of metrics: take the samples of the last moment from the store, insert them, save the commit, and publish it.
//!
//! Samples are not read from the write-ahead log, because many belong to no request: totals of spans and deltas, results of rules. The
//! position that is saved with a commit tells a replay which of them to drop.

use crate::attempts::{Attempts, WriterStats, WriterStopped};
use crate::error::WriterError;
use crate::limits::{INSERT_INTERVAL, SHOWN_WITHIN};
use crate::position_file::PositionFile;
use crate::writer::WriterResources;
use basics::{ByteReader, Clock, StateError, TenantId, TenantName, Timestamp};
use clickhouse_store::{ClickHouseError, ClickHouseStore, Client, Commit, KnownSeries, Run, SampleInsert};
use live_series::LiveSeries;
use metric_store::{MetricStore, SampleBatch, StoredSamples};
use model::{CollectorId, Telemetry};
use pipeline::Ingest;
use service::Shutdown;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use tokio::task::block_in_place;
use tokio::time::{Instant, timeout_at};

/// Where samples come from.
#[derive(Clone)]
pub struct MetricSources {
    /// The admission of metrics.
    pub ingest: Arc<Ingest>,
    /// Their newest values.
    pub fleet: Arc<LiveSeries>,
    /// Their store.
    pub history: Arc<MetricStore>,
    /// The id of this collector.
    pub collector: CollectorId,
    /// The clock of the store in ClickHouse.
    pub clock: Arc<dyn Clock>,
}

/// Stores samples and exemplars.
pub struct SampleWriter {
    client: Client,
    store: ClickHouseStore,
    sources: MetricSources,
    file: PositionFile,
    stored: StoredSamples,
    /// The commit of the previous process, which may be unpublished.
    inherited: Commit,
    stats: Arc<WriterStats>,
}

/// What a writer has sent since its last failure.
struct SentState {
    run: Run,
    series: KnownSeries,
}

impl SampleWriter {
    /// Makes the store of metrics continue in ClickHouse, at the saved position. Call it before the replay.
    pub fn open(
        resources: WriterResources<'_>,
        store: ClickHouseStore,
        sources: MetricSources,
    ) -> Result<SampleWriter, WriterError> {
        let mut file = PositionFile::open(resources.disk.clone(), resources.data_dir, Telemetry::Metrics.name())?;
        let mut stored = StoredSamples::default();
        let mut inherited = Commit::default();
        if let Some((position, Commit(bytes))) = file.read()? {
            // The commit is preceded by the position and the time at which the totals were last recorded. A replay
            // records them again at that point, to reach the same state. The minimum time stands for "never".
            let mut input = ByteReader(&bytes);
            let totals = input.u64().zip(input.i64().map(Timestamp));
            let totals = totals.ok_or_else(|| StateError::damaged(&file.path, "it is cut"))?;
            stored = StoredSamples { position, totals: Some(totals).filter(|(_, time)| *time > Timestamp::MIN) };
            inherited = Commit(input.rest().to_vec());
        }
        let log_next = sources.ingest.log().kept().end;
        if stored.position > log_next {
            return Err(WriterError::LogBehind { committed: stored.position, log_next });
        }
        sources.history.continue_in(Arc::new(store.clone()), sources.collector, stored);
        let since = if sources.ingest.log().kept().is_empty() { sources.ingest.now() } else { Timestamp::MIN };
        let stats = Arc::new(WriterStats::new(Telemetry::Metrics, since));
        Ok(SampleWriter { client: resources.client.clone(), store, sources, file, stored, inherited, stats })
    }

    /// Its statistics.
    pub fn stats(&self) -> Arc<WriterStats> {
        self.stats.clone()
    }

    /// Stores samples as they come. After `shutdown`, which must follow the end of the store writer, it stores those that are left,
    /// unless ClickHouse fails.
    pub async fn run(mut self, shutdown: Shutdown) {
        // The maximum tells the other collectors that nothing is outstanding, so they never report this one as missing.
        // After an unfinished replay, acknowledged samples may still be in the write-ahead log.
        if self.store_all(&shutdown).await.is_ok() && !self.sources.ingest.is_replaying() {
            self.stats.complete_until.store(Timestamp::MAX.0, Relaxed);
        }
    }

    async fn store_all(&mut self, shutdown: &Shutdown) -> Result<(), WriterStopped> {
        // The previous process may have ended between saving its commit and publishing it. The replay drops those
        // samples, so only this commit can make them visible.
        Attempts::new(&self.client, &self.stats, shutdown).publish(&self.inherited).await?;
        let MetricSources { ingest, fleet, history, clock, .. } = self.sources.clone();
        let mut sent = SentState { run: Run::random(), series: KnownSeries::default() };
        // The first is the next time to report as complete, with the end of the log at that time. The second lists the
        // stored batches that are still in memory, each with the time at which it was stored.
        let mut awaited = None;
        let mut unshown = VecDeque::<(u64, Duration)>::new();
        loop {
            let began = Instant::now();
            let is_stopping = shutdown.is_requested();
            // A time is complete once the store writer has handled the log up to its end at that time, and the next
            // batch is stored. So the test precedes taking the batch. The target stays fixed until it is reached,
            // because under steady load the store writer may never reach the current end.
            let (time, log_end) = *awaited.get_or_insert((ingest.now(), ingest.log().kept().end));
            let is_complete = !ingest.is_replaying() && ingest.log().stored() >= log_end;
            // Totals are recorded only every 15 seconds, so the last batch would lack the counts since then.
            if is_stopping && !ingest.is_replaying() {
                block_in_place(|| {
                    fleet.record_own(ingest.now(), |tenant, write| history.write(tenant, |sink| write(sink)))
                });
            }
            // No request is applied while the batch is taken. So the position matches the batch exactly, and a replay
            // neither repeats nor skips a sample.
            let take =
                |position, _: &dyn Fn() -> Vec<u8>| (history.take_batch(ingest.now()), position, fleet.last_totals());
            let (Some(batch), position, totals) = block_in_place(|| fleet.freeze(take)) else { return Ok(()) };
            if batch.samples() > 0 {
                // During a replay the position may be below the saved one, and no totals may have been recorded yet.
                // The saved state must not move backwards.
                self.stored = StoredSamples {
                    position: position.max(self.stored.position),
                    totals: totals.or(self.stored.totals),
                };
                self.store(&batch, &mut sent, shutdown).await?;
            }
            if is_complete {
                self.stats.complete_until.fetch_max(time.0, Relaxed);
                awaited = None;
            }
            // Queries see a commit only after the next refresh. Until then they read the batch from memory, or its
            // samples would briefly vanish. The time limit bounds that memory while refreshes fail.
            unshown.push_back((batch.sequence, clock.monotonic()));
            let shown = std::iter::from_fn(|| {
                unshown.pop_front_if(|(_, at): &mut (u64, Duration)| {
                    self.store.shows_commits_until(*at) || clock.monotonic() > *at + SHOWN_WITHIN
                })
            })
            .last();
            block_in_place(|| history.note_stored(batch.sequence, shown.map_or(0, |(sequence, _)| sequence)));
            drop(batch);
            if is_stopping {
                return Ok(());
            }
            basics::ignore_error(timeout_at(began + INSERT_INTERVAL, shutdown.requested()).await, "the pause is over");
        }
    }

    async fn store(
        &mut self,
        batch: &SampleBatch,
        sent: &mut SentState,
        shutdown: &Shutdown,
    ) -> Result<(), WriterStopped> {
        let mut attempts = Attempts::new(&self.client, &self.stats, shutdown);
        let commit = loop {
            match send(&self.client, &self.sources, batch, sent).await {
                Ok(commit) => break commit,
                Err(error) => {
                    // Rows of the failed attempt may still arrive, so its run is never committed further. The series
                    // that it marked as stored may not have arrived, so their labels are sent again.
                    *sent = SentState { run: Run::random(), series: KnownSeries::default() };
                    attempts.wait_after(error.into()).await?;
                }
            }
        };
        // The commit is saved with the position before it is published. In the other order, a crash in between would
        // make the replay store visible samples again.
        let (at, time) = self.stored.totals.unwrap_or((0, Timestamp::MIN));
        let saved = Commit([&at.to_le_bytes()[..], &time.0.to_le_bytes(), &commit.0].concat());
        while let Err(error) = block_in_place(|| self.file.write(self.stored.position, &saved)) {
            attempts.pause_after(&error.into()).await?;
        }
        attempts.publish(&commit).await?;
        self.stats.records.fetch_add(batch.samples(), Relaxed);
        Ok(())
    }
}

async fn send(
    client: &Client,
    sources: &MetricSources,
    batch: &SampleBatch,
    sent: &mut SentState,
) -> Result<Commit, ClickHouseError> {
    sent.series.verify(client).await;
    let mut insert = SampleInsert::new(sources.collector, batch.sequence);
    let mut next = Some(0);
    let mut tenants: BTreeMap<TenantId, (TenantName, Duration)> = BTreeMap::new();
    // A large batch is sent in several inserts of one run. The single commit makes them visible together.
    while let Some(first) = next {
        next = block_in_place(|| {
            batch.read(first, &mut |tenant, labels, samples| {
                let (name, keep) = tenants.entry(tenant).or_insert_with(|| tenant_retention(sources, tenant));
                insert.add(name, *keep, labels, samples, &mut sent.series);
                !insert.is_full()
            })
        });
        insert.send(client, sent.run).await?;
    }
    Ok(insert.commit(sent.run))
}

/// Returns the name of a tenant and its longest retention.
fn tenant_retention(sources: &MetricSources, id: TenantId) -> (TenantName, Duration) {
    let name = sources.ingest.tenants().name_for(id).expect("a tenant is saved before its first sample");
    let keep = sources.ingest.retention().for_name(Some(&name)).longest();
    (name, keep)
}
