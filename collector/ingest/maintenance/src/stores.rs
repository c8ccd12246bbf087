//! What maintenance needs to know about a store besides the life cycle of its parts, for records and for metrics.

use basics::Clock;
use engine::Lifecycle;
use live_series::limits::RECORD_EVERY;
use live_series::{LateService, LimitReached, LiveSeries, Overflow, TwoWriters};
use metric_store::MetricStore;
use parking_lot::Mutex;
use pipeline::{LogConsumer, Telemetry};
use record_store::RecordStore;
use service::timers;
use std::sync::Arc;
use std::time::Duration;

/// The memory of a packed sample.
const SAMPLE_BYTES: u64 = 4;
/// The memory of a packed bucket of a histogram.
const BUCKET_BYTES: u64 = 2;
/// A part costs about as much as writing this many bytes of records, however few it has. A seal writes one for each tenant.
const PART_COST_BYTES: u64 = 256 * basics::KIB;
/// The same for a series. A seal copies its labels and writes its newest value, even when it has no new sample.
const SERIES_COST_BYTES: u64 = 256;
/// How often stale series leave the table of newest values.
const EVICT_INTERVAL: Duration = Duration::from_secs(20);

/// A store that is sealed, merged and expired in the background.
pub trait MaintainedStore: Send + Sync {
    /// The name of its signal, for logs.
    fn name(&self) -> &'static str;

    /// Its parts.
    fn lifecycle(&self) -> &dyn Lifecycle;

    /// True until the entries of the previous run are stored again.
    fn is_replaying(&self) -> bool;

    /// The memory that a seal of the active head would free; `None` when there is nothing to seal.
    fn unsealed_bytes(&self) -> Option<u64>;

    /// What a seal costs besides [`MaintainedStore::unsealed_bytes`], in bytes of records that take as long to write.
    fn seal_overhead_bytes(&self) -> u64;

    /// Ends the active head so that it can be sealed. False when there is nothing to seal, or a frozen head is waiting.
    fn freeze(&self) -> bool;

    /// True when its head holds data that is not in the write-ahead log. It is then sealed at a stop.
    fn has_unlogged_data(&self) -> bool {
        false
    }

    /// Runs the short periodic tasks of this store that are due.
    fn run_own_tasks(&self) {}
}

impl MaintainedStore for RecordStore {
    fn name(&self) -> &'static str {
        self.signal().name()
    }

    fn lifecycle(&self) -> &dyn Lifecycle {
        self.parts().lifecycle()
    }

    fn is_replaying(&self) -> bool {
        RecordStore::is_replaying(self)
    }

    fn unsealed_bytes(&self) -> Option<u64> {
        let head = self.parts().active_stats();
        (head.records > 0).then_some(head.memory_bytes)
    }

    fn seal_overhead_bytes(&self) -> u64 {
        self.parts().active_head().snapshots().len() as u64 * PART_COST_BYTES
    }

    fn freeze(&self) -> bool {
        RecordStore::freeze(self)
    }
}

/// The history of metrics and their newest values, which are sealed together.
pub struct MaintainedMetrics {
    fleet: Arc<LiveSeries>,
    history: Arc<MetricStore>,
    log: LogConsumer,
    clock: Arc<dyn Clock>,
    tasks: Mutex<MetricTasks>,
}

struct MetricTasks {
    derive_at: Duration,
    evict_at: Duration,
    /// The count of refused series that was last logged.
    refused_series: u64,
    /// The series in the table of newest values after the last eviction. Counting them in each round would wait for scrapes.
    newest_series: u64,
}

impl MaintainedMetrics {
    /// Joins the latest values of series and their history, which are sealed together.
    pub fn new(
        fleet: Arc<LiveSeries>,
        history: Arc<MetricStore>,
        log: LogConsumer,
        clock: Arc<dyn Clock>,
    ) -> MaintainedMetrics {
        let derive_at = timers::scaled(RECORD_EVERY);
        let tasks = MetricTasks { derive_at, evict_at: Duration::ZERO, refused_series: 0, newest_series: 0 };
        MaintainedMetrics { fleet, history, log, clock, tasks: Mutex::new(tasks) }
    }
}

impl MaintainedStore for MaintainedMetrics {
    fn name(&self) -> &'static str {
        Telemetry::Metrics.name()
    }

    fn lifecycle(&self) -> &dyn Lifecycle {
        self.history.lifecycle()
    }

    fn is_replaying(&self) -> bool {
        self.log.is_replaying()
    }

    fn unsealed_bytes(&self) -> Option<u64> {
        let has_unsealed = !self.is_replaying() && self.fleet.next() > self.history.sealed();
        let head = has_unsealed.then(|| self.history.active_stats())?;
        Some(head.samples * SAMPLE_BYTES + head.buckets * BUCKET_BYTES)
    }

    fn seal_overhead_bytes(&self) -> u64 {
        let head = self.history.active_stats();
        let newest_series = self.tasks.lock().newest_series;
        head.tenants * PART_COST_BYTES + head.series.max(newest_series) * SERIES_COST_BYTES
    }

    fn freeze(&self) -> bool {
        self.fleet.freeze(|next, newest| self.history.freeze(next, newest))
    }

    /// Rules and the process itself write samples directly.
    fn has_unlogged_data(&self) -> bool {
        true
    }

    fn run_own_tasks(&self) {
        let mut tasks = self.tasks.lock();
        let now = self.clock.monotonic();
        // A replay continues series that look idle until it gets to them.
        if now >= tasks.evict_at && !self.is_replaying() {
            tasks.evict_at = now + EVICT_INTERVAL;
            for (tenant, found) in self.fleet.new_two_writers() {
                log_two_writers(tenant, &found);
            }
            for reached in self.fleet.tend(self.clock.now()) {
                log_limit(&reached);
            }
            tasks.newest_series = self.fleet.stats().series;
            for (tenant, overflow) in self.fleet.find_overflows(self.clock.now()) {
                log_overflow(tenant, &overflow);
            }
            for (tenant, late) in self.fleet.new_late_services() {
                log_late_service(tenant, &late);
            }
            let panics = self.fleet.new_counting_panics();
            if panics > 0 {
                tracing::error!(
                    panics,
                    "some spans or log records were stored but not counted in the derived metrics; this is a bug"
                );
            }
            let refused = self.history.refused_series();
            if refused > std::mem::replace(&mut tasks.refused_series, refused) {
                tracing::warn!(
                    signal = self.name(),
                    refused,
                    "out of memory for new series, so their samples are dropped; raise memory.budget or send fewer series"
                );
            }
        }
        if now >= tasks.derive_at && !self.is_replaying() {
            tasks.derive_at = now + timers::scaled(RECORD_EVERY);
            self.fleet.record_own(self.clock.now(), |tenant, work| self.history.write(tenant, |sink| work(sink)));
        }
    }
}

fn log_two_writers(tenant: basics::TenantId, found: &TwoWriters) {
    tracing::warn!(
        %tenant,
        job = &*found.job,
        metric = &*found.metric,
        "several processes write the same series, and their gauges overwrite each other; set service.instance.id to \
         a unique value for each replica"
    );
}

fn log_overflow(tenant: basics::TenantId, overflow: &Overflow) {
    let Overflow { service, label, count, example } = overflow;
    tracing::warn!(
        %tenant,
        service = &**service,
        label,
        count,
        example = &**example,
        advice = overflow.advice(),
        "a label of the metrics derived from spans or logs has too many values; new values are counted as (other)"
    );
}

fn log_late_service(tenant: basics::TenantId, late: &LateService) {
    tracing::warn!(
        %tenant,
        service = &*late.service,
        behind_seconds = late.behind.as_secs(),
        "spans or log records of a service keep arriving late, so recent rates and alerts miss them; check the \
         service's clocks and any queues in between, or set query_offset on its rules"
    );
}

fn log_limit(reached: &LimitReached) {
    let LimitReached { tenant, metric, label, values } = reached;
    tracing::warn!(
        %tenant,
        metric = &**metric,
        label = &**label,
        values,
        "series limit reached, so new series are dropped; this metric has the most series, and this label the most \
         values: drop the label at the sender, or raise collector.metrics.series"
    );
}
