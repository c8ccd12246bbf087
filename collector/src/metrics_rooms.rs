//! The rooms of metrics: a log and a way in like those of records; behind them the newest value of each series, and the history of all.
//!
//! Both are sealed together: samples go into parts, and the newest values into a file beside them, at one position of the log, which is
//! trimmed up to there. So a start reads that file and what came after it.

use crate::caretaker::StopSign;
use crate::error::CollectorError;
use basics::{Clock, Disk, MIB, MemoryBudget, error_chain};
use fleet_metrics::{FleetMetrics, FleetSettings, LimitReached};
use ingest::{Ingest, IngestSettings, StoreWriter, Telemetry, seal_metrics};
use metric_store::{MetricStore, MetricStoreSettings};
use parts::retention::RetentionSettings;
use parts::{ForgetReport, MergeOutcome, MergeReport, SealReport};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use wal::{Recovery, SegmentPreparer, Wal, WalSettings, WalWriter};

/// Where the write-ahead log of metrics lies in the data directory.
pub(crate) const WAL_DIR: &str = "wal/metrics";
/// Where their history lies.
pub(crate) const STORE_DIR: &str = "metrics";
/// A seal is due when the log takes so much: a start reads that much within a second or two.
const SEAL_LOG_BYTES: u64 = 256 * MIB;
/// Or this part of the log's budget.
const SEAL_SHARE_OF_BUDGET: u64 = 4;
/// But never less than so many segments: the log always has one, so that a seal would be due again at once.
const SEAL_SEGMENTS_MIN: u64 = 2;
/// For those who read the log and send on what is in it, it may take this part of that.
const KEPT_SHARE_OF_SEAL: u64 = 2;
/// Or when the oldest request that is in none came so long ago.
const SEAL_AGE: Duration = Duration::from_secs(600);
/// Or when samples take this part of the memory budget.
const HEAD_SHARE_OF_BUDGET: u64 = 16;
/// The cache of the indexes of parts is at most this part of the memory for telemetry.
const INDEX_SHARE_OF_BUDGET: u64 = 12;
/// What a sample takes in memory, packed.
const SAMPLE_BYTES: u64 = 4;
/// How often is looked whether one is due.
const LOOK_INTERVAL: Duration = Duration::from_millis(200);
/// How often series are written that nobody sends: what is counted from spans, and what is known of sources.
const OWN_INTERVAL: Duration = Duration::from_secs(15);
/// How often old series are forgotten.
const TEND_INTERVAL: Duration = Duration::from_secs(20);
/// How often is looked which parts are too old or too many.
const FORGET_INTERVAL: Duration = Duration::from_secs(60);
/// How often is looked whether there is something to merge.
const MERGE_INTERVAL: Duration = Duration::from_secs(1);
/// After a failure, the next try waits this long.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// The connected rooms.
#[derive(Clone)]
pub(crate) struct OpenMetrics {
    pub(crate) wal: Wal,
    pub(crate) ingest: Arc<Ingest>,
    pub(crate) fleet: Arc<FleetMetrics>,
    pub(crate) history: Arc<MetricStore>,
    /// Position of the first entry that a replay reads.
    pub(crate) replay_first: u64,
}

/// The bodies of their threads, and what the recovery of the log found.
pub(crate) struct MetricsWorkers {
    pub(crate) wal_writer: WalWriter,
    pub(crate) segment_preparer: SegmentPreparer,
    pub(crate) store_writer: StoreWriter,
    pub(crate) keeper: MetricsKeeper,
    pub(crate) merger: MetricsMerger,
    pub(crate) recovery: Recovery,
}

/// What they are built from.
pub(crate) struct MetricsSettings<'a> {
    pub(crate) data_dir: &'a Path,
    pub(crate) segment_bytes: u64,
    pub(crate) wal_budget_bytes: u64,
    pub(crate) ingest: IngestSettings,
    pub(crate) retention: RetentionSettings,
    pub(crate) memory_bytes: u64,
    pub(crate) salt_seed: u64,
}

/// What an earlier life has left: the newest values, and the history.
pub(crate) type Kept = (Arc<FleetMetrics>, Arc<MetricStore>);

/// Opens the history, and makes the table of series with what an earlier life has written beside it.
pub(crate) fn open_kept(
    disk: &Arc<dyn Disk>,
    data_dir: &Path,
    settings: FleetSettings,
    budget: &MemoryBudget,
    salt_seed: u64,
) -> Result<Kept, CollectorError> {
    let mut sizes = MetricStoreSettings::default();
    sizes.kept_bytes = sizes.kept_bytes.min(budget.limit_bytes() / INDEX_SHARE_OF_BUDGET);
    let history = MetricStore::open(disk.clone(), &data_dir.join(STORE_DIR), sizes, budget)?;
    let fleet = FleetMetrics::new(settings, budget.clone(), salt_seed);
    if let Some(newest) = history.read_newest()? {
        fleet.restore(&newest).map_err(CollectorError::NewestMetrics)?;
    }
    Ok((Arc::new(fleet), Arc::new(history)))
}

/// Opens the log of metrics and connects it with what is behind it. `ingest` makes the way in from the log.
pub(crate) fn open(
    settings: &MetricsSettings<'_>,
    disk: &Arc<dyn Disk>,
    clock: &Arc<dyn Clock>,
    (fleet, history): Kept,
    ingest: impl FnOnce(Wal, IngestSettings) -> Ingest,
) -> Result<(OpenMetrics, MetricsWorkers), CollectorError> {
    let wal_settings = WalSettings {
        segment_bytes: settings.segment_bytes,
        budget_bytes: settings.wal_budget_bytes,
        ..WalSettings::new(settings.data_dir.join(WAL_DIR))
    };
    let signal = Telemetry::Metrics;
    let opened = wal::open(disk.clone(), wal_settings, settings.salt_seed);
    let wal::Opened { wal, writer, preparer, recovery } =
        opened.map_err(|source| CollectorError::Log { signal, source })?;
    let sealed = history.sealed();
    if recovery.next.0 < sealed {
        return Err(CollectorError::LogBehindStore { signal, log_next: recovery.next.0, sealed });
    }
    let ingest_settings = IngestSettings { retention: settings.retention.keep, ..settings.ingest.clone() };
    let ingest = ingest(wal.clone(), ingest_settings).feeding();
    let ingest = Arc::new(ingest.remembering_retries(disk.clone(), settings.data_dir));
    ingest.expect_replay();
    let keeper = MetricsKeeper {
        fleet: fleet.clone(),
        history: history.clone(),
        wal: wal.clone(),
        ingest: ingest.clone(),
        clock: clock.clone(),
        retention: settings.retention,
        log_bytes: seal_log_bytes(settings.segment_bytes, settings.wal_budget_bytes),
        head_bytes: settings.memory_bytes / HEAD_SHARE_OF_BUDGET,
        unsealed_since: None,
        retry_at: Duration::ZERO,
        tend_at: Duration::ZERO,
        forget_at: Duration::ZERO,
        own_at: OWN_INTERVAL,
        refused_series: 0,
    };
    let workers = MetricsWorkers {
        wal_writer: writer,
        segment_preparer: preparer,
        store_writer: StoreWriter::of_metrics(ingest.clone(), fleet.clone(), history.clone()),
        keeper,
        merger: MetricsMerger { history: history.clone(), ingest: ingest.clone(), clock: clock.clone() },
        recovery,
    };
    let replay_first = workers.recovery.first.0;
    Ok((OpenMetrics { wal, ingest, fleet, history, replay_first }, workers))
}

/// What the log takes when a seal is due.
pub(crate) fn seal_log_bytes(segment_bytes: u64, budget_bytes: u64) -> u64 {
    SEAL_LOG_BYTES.min(budget_bytes / SEAL_SHARE_OF_BUDGET).max(SEAL_SEGMENTS_MIN * segment_bytes)
}

/// The thread that looks after the series: seals them, gives the log's space back, forgets what is old.
pub(crate) struct MetricsKeeper {
    fleet: Arc<FleetMetrics>,
    history: Arc<MetricStore>,
    wal: Wal,
    ingest: Arc<Ingest>,
    clock: Arc<dyn Clock>,
    retention: RetentionSettings,
    log_bytes: u64,
    head_bytes: u64,
    /// When a request was first seen that is not sealed.
    unsealed_since: Option<Duration>,
    retry_at: Duration,
    tend_at: Duration,
    forget_at: Duration,
    own_at: Duration,
    /// How many new series had found no room when that was said last.
    refused_series: u64,
}

impl MetricsKeeper {
    pub(crate) fn run(mut self, stop: &StopSign) {
        while !stop.wait(LOOK_INTERVAL) {
            self.look();
        }
        // What rules and this process itself have written is in no log.
        if !self.ingest.is_replaying()
            && let Err(error) = seal_metrics(&self.fleet, &self.history)
        {
            warn_of(&error, "metrics could not be written to parts; the next start reads back what was sent");
        }
    }

    /// Does what is due.
    pub(crate) fn look(&mut self) {
        let now = self.clock.monotonic();
        for part in self.history.quarantine_damaged() {
            match part {
                Ok((part, reason)) => tracing::error!(
                    signal = "metrics",
                    part = part.0,
                    reason = reason.as_str(),
                    "a part of the store is damaged; it is not read any more, and its files are kept"
                ),
                Err(error) => warn_of(&error, "a damaged part could not be put aside"),
            }
        }
        if now >= self.tend_at {
            self.tend_at = now + TEND_INTERVAL;
            self.fleet.tend(self.clock.now()).iter().for_each(say_reached);
            let refused = self.history.refused_series();
            if refused > std::mem::replace(&mut self.refused_series, refused) {
                tracing::warn!(
                    signal = "metrics",
                    refused,
                    "new series find no room in memory, and their samples are not kept; raise memory.budget, or send fewer series"
                );
            }
        }
        if now >= self.forget_at {
            self.forget_at = now + FORGET_INTERVAL;
            self.forget();
        }
        if self.ingest.is_replaying() {
            return;
        }
        if now >= self.own_at {
            self.own_at = now + OWN_INTERVAL;
            self.fleet.record_own(self.clock.now(), |tenant, work| self.history.write(tenant, |sink| work(sink)));
        }
        if now >= self.retry_at && self.is_due(now) {
            self.seal(now);
        }
    }

    /// Seals at once.
    #[cfg(test)]
    pub(crate) fn seal_now(&mut self) {
        self.seal(self.clock.monotonic());
        assert!(self.fleet.next() == self.history.sealed(), "the disk of a test takes parts");
    }

    fn is_due(&mut self, now: Duration) -> bool {
        if self.history.is_frozen() {
            return true;
        }
        if self.fleet.next() <= self.history.sealed() {
            self.unsealed_since = None;
            return false;
        }
        let since = *self.unsealed_since.get_or_insert(now);
        self.wal.stats().used_bytes >= self.log_bytes
            || self.history.active_stats().samples >= self.head_bytes / SAMPLE_BYTES
            || now.saturating_sub(since) >= SEAL_AGE
    }

    fn seal(&mut self, now: Duration) {
        self.retry_at = now + RETRY_INTERVAL;
        match seal_metrics(&self.fleet, &self.history) {
            Ok(None) => {}
            Ok(Some(SealReport { records, parts, file_bytes, sealed, is_only_own })) => {
                self.retry_at = now;
                self.unsealed_since = None;
                if !is_only_own {
                    let took = self.clock.monotonic().saturating_sub(now);
                    let took_ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
                    tracing::info!(
                        signal = "metrics",
                        records,
                        parts,
                        file_bytes,
                        sealed,
                        took_ms,
                        "records written to parts"
                    );
                }
                self.trim(sealed);
            }
            Err(error) => {
                warn_of(
                    &error,
                    "metrics could not be written to parts; they stay in memory and in the write-ahead log",
                );
            }
        }
    }

    fn trim(&self, sealed: u64) {
        if let Err(error) = self.ingest.save_retries(sealed) {
            warn_of(
                &error,
                "requests could not be written down; after a restart those that are sent again count twice",
            );
        }
        if let Err(error) = self.ingest.trim(sealed, self.log_bytes / KEPT_SHARE_OF_SEAL) {
            // The next seal trims again; until then the log only takes more space.
            tracing::warn!(signal = "metrics", error = %error, "the write-ahead log could not be trimmed");
        }
    }

    fn forget(&self) {
        match self.history.forget(self.retention, self.clock.now()) {
            Ok(ForgetReport { aged: 0, surplus: 0, .. }) => {}
            Ok(ForgetReport { aged, surplus, records, file_bytes, waiting }) => {
                tracing::info!(signal = "metrics", aged, surplus, records, file_bytes, waiting, "parts forgotten");
            }
            Err(error) => warn_of(&error, "parts that are too old or too many could not be forgotten"),
        }
    }
}

/// The thread that merges parts, one lot after the other.
pub(crate) struct MetricsMerger {
    history: Arc<MetricStore>,
    ingest: Arc<Ingest>,
    clock: Arc<dyn Clock>,
}

impl MetricsMerger {
    pub(crate) fn run(self, stop: &StopSign) {
        let mut pause = MERGE_INTERVAL;
        while !stop.wait(pause) {
            pause = self.look(stop);
        }
    }

    /// Does the merge that is most pressing, and says how long to wait before the next one.
    fn look(&self, stop: &StopSign) -> Duration {
        if self.ingest.is_replaying() {
            return MERGE_INTERVAL;
        }
        match self.history.merge(self.clock.now(), &|| stop.is_set()) {
            Ok(MergeOutcome::Merged(MergeReport { day, parts, records, bytes_before, bytes_after, .. })) => {
                tracing::info!(signal = "metrics", day, parts, records, bytes_before, bytes_after, "parts merged");
                Duration::ZERO
            }
            Ok(MergeOutcome::Damaged { part, reason }) => {
                tracing::error!(
                    signal = "metrics",
                    part = part.0,
                    reason = reason.as_str(),
                    "a part of the store is damaged; it is not read any more, and its files are kept"
                );
                Duration::ZERO
            }
            Ok(MergeOutcome::Overtaken) => Duration::ZERO,
            Ok(MergeOutcome::Idle | MergeOutcome::Stopped) => MERGE_INTERVAL,
            Err(error) => {
                warn_of(&error, "parts could not be merged; they stay as they are");
                RETRY_INTERVAL
            }
        }
    }
}

fn warn_of(error: &dyn std::error::Error, what: &'static str) {
    let causes = error_chain(error);
    tracing::warn!(signal = "metrics", error = causes.as_str(), "{what}");
}

fn say_reached(reached: &LimitReached) {
    let LimitReached { tenant, metric, label, values } = reached;
    tracing::warn!(
        %tenant,
        metric = &**metric,
        label = &**label,
        values,
        "the limit of series is reached, new ones are left out; this metric has most series, and this label most values: \
         drop the label at its sender, or raise collector.metrics.series"
    );
}
