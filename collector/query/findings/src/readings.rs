//! Finds faults in metrics: CPU and memory against their limits, runtimes and pools, the state of queues, and targets that are down.
//!
//! Each reading is a PromQL query, which its finding carries. The crate `measurements` knows the metrics.

mod reader;
mod services;

use crate::context::FindingsContext;
use crate::evidence::Evidence;
use crate::fault::{CallTarget, Detail, DetailKind, Fault, FaultKind};
use crate::finding::FULL_SHARE;
use crate::measured::counted;
use crate::platform::Platform;
use crate::related::RelatedFinding;
use crate::sources::FindingsSources;
use basics::Timestamp;
use executor::QueryError;
use insights::NodeKind;
use insights::grid::CELLS;
use insights::query_text::for_service;
use measurements::{Measurement, Subject};
use reader::{Grouping, Reader, Series, Shares};
use services::Services;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

/// The findings about a runtime, each with its measurement.
const OF_RUNTIMES: [(FaultKind, Measurement); 6] = [
    (FaultKind::Heap, Measurement::HeapAfterGc),
    (FaultKind::Gc, Measurement::GcTime),
    (FaultKind::Pool, Measurement::PoolWaiting),
    (FaultKind::Threads, Measurement::Threads),
    (FaultKind::Workers, Measurement::Workers),
    (FaultKind::Breaker, Measurement::BreakerOpen),
];
/// The same for queues.
const OF_QUEUES: [(FaultKind, Measurement); 3] = [
    (FaultKind::Backlog, Measurement::Backlog),
    (FaultKind::DeadLetters, Measurement::DeadLetters),
    (FaultKind::Unsettled, Measurement::Unsettled),
];
const CPU: Shares = Shares {
    shares: Measurement::CpuShare,
    usages: [Measurement::ContainerCpu, Measurement::PodCpu, Measurement::Cpu],
    limits: [Measurement::ContainerCpuLimit, Measurement::CpuLimit],
};
const MEMORY: Shares = Shares {
    shares: Measurement::MemoryShare,
    usages: [Measurement::ContainerMemory, Measurement::PodMemory, Measurement::Memory],
    limits: [Measurement::ContainerMemoryLimit, Measurement::MemoryLimit],
};

/// CPU is a finding from this share of the limit, and this many times the usual share. Throttling begins well below the limit.
const CPU_SHARE_MIN: f64 = 0.5;
const CPU_TIMES_MORE: f64 = 3.0;
/// Without the growth, a cache that always fills its limit would be reported.
const FULL_TIMES_MORE: f64 = 1.25;
/// A backlog has at least this many messages more than usual, and lasts this long.
/// A queue is usually empty, so twice its usual depth alone would be reached by a single message.
const BACKLOG_MIN: f64 = 10.0;
const BACKLOG_LASTS: Duration = Duration::from_secs(45);
/// Garbage collection is a finding from this share of the time. G1 aims at 8% by default.
const GC_SHARE_MIN: f64 = 0.25;
/// This many more threads than usual are a finding. Tomcat starts with 10 request threads, and stops at 200.
const MORE_THREADS_MIN: f64 = 100.0;
/// Fewer redeliveries may be the attempts at one message on an idle queue.
const UNSETTLED_MIN: f64 = 10.0;
/// These values, and the numbers of waiters and dead letters, are also this many times the usual ones.
const TIMES_MORE: f64 = 3.0;
/// A runtime's value is bad for this long: one collection or one burst is no finding.
const RUNTIME_LASTS: Duration = Duration::from_secs(15);
/// The last value of an instance counts for this long. SDKs report once a minute, and PromQL's five minutes would keep the
/// incident of a dead instance open.
const INSTANCE_LOOKBACK_MS: i64 = 100_000;
/// A target is down for this long: one failed scrape is none.
const DOWN_LASTS: Duration = Duration::from_secs(30);
/// Values from which the usual one is taken, at least.
const USUAL_VALUES_MIN: usize = 4;
/// Most other instances that a finding names.
const NAMED_MAX: usize = 30;

/// The values of one instance or queue over the examined time.
pub(crate) struct Reading {
    kind: FaultKind,
    service: Box<str>,
    /// The instance, the circuit breaker or the queue.
    subject: Box<str>,
    /// The node of a scraped target; empty if its labels name none.
    node: Box<str>,
    query: String,
    /// Times in milliseconds, ascending, with their values.
    points: Vec<(i64, f64)>,
}

/// The readings of a tenant.
#[derive(Default)]
pub(crate) struct Readings {
    all: Vec<Reading>,
    pub(crate) platform: Platform,
}

impl Readings {
    /// Without the readings of a query that fails.
    pub(crate) fn read(
        context: &mut FindingsContext<'_>,
        sources: FindingsSources<'_>,
    ) -> Result<Readings, QueryError> {
        let Some(metrics) = sources.metrics else { return Ok(Readings::default()) };
        let mut reader = Reader::new(context, metrics);
        if sources.spans.has_external() {
            reader.look_up(&read_measurements());
        }
        let mut by_kind = vec![(FaultKind::Cpu, reader.shares(&CPU)), (FaultKind::Memory, reader.shares(&MEMORY))];
        let mut all = Vec::new();
        for (kind, measurement) in OF_QUEUES {
            for series in reader.all_series(measurement, 4 * CELLS) {
                let Subject::Consumer(consumer) = series.source.subject else { continue };
                let queue = series.labels.get(series.source.detail_label()).into();
                all.push(Reading::new(kind, series.labels.get(consumer).into(), queue, series));
            }
        }
        reader.settings.lookback_ms = INSTANCE_LOOKBACK_MS;
        for (kind, measurement) in OF_RUNTIMES {
            // An instance's pools count as one, but a breaker is named.
            let grouping = if kind == FaultKind::Breaker { Grouping::Detail } else { Grouping::Instance };
            by_kind.push((kind, reader.by_instance(&[measurement], grouping, 2 * CELLS)));
        }
        let services = Services::new(context, sources, by_kind.iter().any(|(_, series)| !series.is_empty()));
        for (kind, found) in by_kind {
            for series in found {
                let Some(service) = services.named_by(&series.labels) else { continue };
                let labels = [series.source.detail_label(), "pod", "k8s_pod_name", "instance", "job"];
                let subject = labels.into_iter().map(|name| series.labels.get(name)).find(|value| !value.is_empty());
                all.push(Reading::new(kind, service, subject.unwrap_or("").into(), series));
            }
        }
        for series in reader.all_series(Measurement::Up, 2 * CELLS) {
            let service = series.labels.get("job").rsplit('/').next().unwrap_or("").into();
            let node = series.labels.get("node").into();
            let target = series.labels.get("instance").into();
            all.push(Reading { node, ..Reading::new(FaultKind::Down, service, target, series) });
        }
        let down =
            all.iter().filter(|reading| !reading.node.is_empty() && reading.points.iter().any(|(_, up)| *up == 0.0));
        let down_nodes: Vec<&str> = down.map(|reading| &*reading.node).collect();
        let mut platform = Platform::read(context, sources, &down_nodes);
        // A node that is shut down on purpose keeps its targets until it is deleted.
        all.retain(|reading| !platform.retired_nodes.contains(&*reading.node));
        // A query that exceeds a limit of its own must not hide all other findings.
        if let Err(stop) = context.guard.check() {
            context.count(0, Some(stop.cut_short()?), Default::default());
            all.clear();
            platform = Platform::default();
        }
        Ok(Readings { all, platform })
    }

    /// One fault for each kind and service, or queue: that of its worst instance.
    pub(crate) fn faults(
        &self,
        context: &mut FindingsContext<'_>,
        evidence: Evidence<'_>,
    ) -> Result<Vec<RelatedFinding>, QueryError> {
        // A new instance has no past. It is compared with the oldest one of its service.
        let mut oldest: HashMap<(&str, &str), &Reading> = HashMap::new();
        for reading in self.all.iter().filter(|reading| is_of_instance(reading.kind) && reading.usual().is_some()) {
            let known = oldest.entry((reading.kind.name(), &reading.service)).or_insert(reading);
            *known = if reading.points[0].0 < known.points[0].0 { reading } else { known };
        }
        // A target counts as replaced if its series has ended while another target of its job is still up.
        let mut last_up: HashMap<&str, i64> = HashMap::new();
        for reading in self.all.iter().filter(|reading| reading.kind == FaultKind::Down) {
            if let Some((time_ms, _)) = reading.points.last().filter(|(_, value)| *value > 0.0) {
                last_up.entry(&reading.service).and_modify(|known| *known = *time_ms.max(known)).or_insert(*time_ms);
            }
        }
        // Merge the instances of a service. An ongoing fault wins over an ended one, then the higher value. The other
        // instances are only named.
        let mut by_position: BTreeMap<(&str, String), Fault> = BTreeMap::new();
        for mut fault in self.all.iter().filter_map(|reading| {
            reading.fault(context, usual_value(&oldest, reading)?, is_replaced(&last_up, reading))
        }) {
            let key = (fault.kind.name(), fault.location());
            if let Some(mut known) = by_position.remove(&key) {
                if fault_rank(&known) >= fault_rank(&fault) {
                    std::mem::swap(&mut known, &mut fault);
                }
                let is_concurrent = known.until.is_none_or(|until| until >= fault.since)
                    && fault.until.is_none_or(|until| until >= known.since);
                if is_concurrent && let Some((ours, other)) = fault.detail.as_mut().zip(known.detail) {
                    ours.names.extend(other.names.into_iter().take(NAMED_MAX));
                }
            }
            by_position.insert(key, fault);
        }
        let mut found: Vec<RelatedFinding> = Vec::new();
        for mut fault in by_position.into_values() {
            // A JVM with an agent and a scraped endpoint has two names. Its spans have only one.
            let traced: Vec<_> = evidence.sample.instances.values().flat_map(|instance| &instance.names).collect();
            if let Some(detail) = &mut fault.detail
                && detail.names.iter().any(|name| traced.contains(&name))
            {
                detail.names.retain(|name| traced.contains(&name));
            }
            // Attach the service's requests, so that the finding has span statistics for its time.
            let requests = evidence.time_series.requests_query(&fault.service);
            if !requests.is_empty() {
                fault.query.clone_from(&requests);
                fault.all_query = requests;
            }
            let Some(fault) = counted(context, evidence, fault)? else { continue };
            found.push(if fault.kind == FaultKind::DeadLetters {
                crate::subscriptions::with_dead_letter(context, evidence, fault)?
            } else {
                let nodes = self.nodes_of(&fault);
                let mut related = RelatedFinding::from_instances(fault, evidence.sample);
                related.nodes = nodes;
                related
            });
        }
        Ok(found)
    }

    /// The nodes of the targets that a fault names.
    fn nodes_of(&self, fault: &Fault) -> BTreeSet<Box<str>> {
        let targets = fault.detail.as_ref().map_or(&[][..], |detail| &detail.names);
        let named =
            self.all.iter().filter(|reading| reading.service == fault.service && targets.contains(&reading.subject));
        named.filter(|reading| !reading.node.is_empty()).map(|reading| reading.node.clone()).collect()
    }

    /// Brings a fault's value up to date, and tells whether all values of its service have been good from `from` on. `None` if
    /// a queue or a target has none.
    pub(crate) fn is_good(&self, fault: &mut Fault, from: Timestamp) -> Option<bool> {
        if let Some(facts) = &fault.infrastructure {
            return self.platform.is_good(facts, from);
        }
        let kind = fault.kind;
        let queue = fault.called.as_ref().map(|queue| &queue.name);
        let readings = self.all.iter().filter(|readings| {
            readings.kind == kind
                && readings.service == fault.service
                && queue.is_none_or(|name| *name == readings.subject)
        });
        let detail = fault.detail.as_mut()?;
        let mut is_good = None;
        for reading in readings {
            let recent = reading.points.iter().filter(|(time_ms, _)| Timestamp::from_millis(*time_ms) >= from);
            for (_, value) in recent {
                let is_bad = is_bad(kind, *value, detail.before, Bar::Low);
                detail.value = if is_bad && reading.query == detail.query { *value } else { detail.value };
                is_good = Some(is_good.unwrap_or(true) && !is_bad);
            }
        }
        // An instance that is gone lacks nothing.
        if is_of_instance(kind) { is_good.or(Some(true)) } else { is_good }
    }
}

/// All that findings read.
fn read_measurements() -> Vec<Measurement> {
    let mut all = vec![Measurement::Up];
    for ways in [CPU, MEMORY] {
        all.push(ways.shares);
        all.extend(ways.usages);
        all.extend(ways.limits);
    }
    all.extend(OF_RUNTIMES.into_iter().chain(OF_QUEUES).map(|(_, measurement)| measurement));
    all
}

fn is_of_instance(kind: FaultKind) -> bool {
    kind.is_saturation() || kind.is_congestion()
}

/// Whether a target's series ended while another target of its service stayed up.
fn is_replaced(last_up: &HashMap<&str, i64>, reading: &Reading) -> bool {
    reading.kind == FaultKind::Down
        && last_up.get(&*reading.service) > reading.points.last().map(|(time_ms, _)| time_ms)
}

/// Ranks ongoing faults above ended ones, and then by their value.
fn fault_rank(fault: &Fault) -> (bool, f64) {
    (fault.until.is_none(), fault.detail.as_ref().map_or(0.0, |detail| detail.value))
}

/// Returns a reading's usual value, taken from the service's oldest series if the reading began later.
fn usual_value(oldest: &HashMap<(&str, &str), &Reading>, reading: &Reading) -> Option<f64> {
    let older = oldest.get(&(reading.kind.name(), &*reading.service));
    older
        .filter(|older| reading.points.first().is_some_and(|first| first.0 > older.points[USUAL_VALUES_MIN - 1].0))
        .unwrap_or(&reading)
        .usual()
}

/// A fault begins at the high bar and ends below the low one, so a value near one of them does not flap.
#[derive(Clone, Copy)]
enum Bar {
    High,
    Low,
}

fn is_bad(kind: FaultKind, value: f64, usual: f64, bar: Bar) -> bool {
    let from = |least: f64| value >= if matches!(bar, Bar::High) { least } else { usual + (least - usual) * 0.75 };
    let is_full = from(FULL_SHARE.max(usual * FULL_TIMES_MORE));
    match kind {
        FaultKind::Cpu => is_full || from(CPU_SHARE_MIN.max(usual * CPU_TIMES_MORE)),
        FaultKind::Memory | FaultKind::Heap | FaultKind::Workers => is_full,
        FaultKind::Gc => from(GC_SHARE_MIN.max(usual * TIMES_MORE)),
        FaultKind::Pool | FaultKind::DeadLetters => from((usual * TIMES_MORE).max(1.0)),
        FaultKind::Threads => from((usual + MORE_THREADS_MIN).max(usual * TIMES_MORE)),
        FaultKind::Unsettled => from(UNSETTLED_MIN.max(usual * TIMES_MORE)),
        FaultKind::Backlog => from((usual + BACKLOG_MIN).max(usual * 2.0)),
        FaultKind::Breaker => value > 0.0,
        FaultKind::Down => value == 0.0 && usual > 0.0,
        FaultKind::Failure
        | FaultKind::Delay
        | FaultKind::Refusals
        | FaultKind::Wait
        | FaultKind::Missing
        | FaultKind::Silence
        | FaultKind::Instance
        | FaultKind::Traffic
        | FaultKind::Infrastructure(_) => false,
    }
}

impl Reading {
    fn new(kind: FaultKind, service: Box<str>, subject: Box<str>, series: Series) -> Reading {
        Reading { kind, service, subject, node: Box::default(), query: series.query, points: series.points }
    }

    /// The value of the first part of the time, so that neither a long fault nor a leak becomes the norm.
    fn usual(&self) -> Option<f64> {
        let first = self.points.get(..(self.points.len() / 4).max(USUAL_VALUES_MIN))?;
        let mut values: Vec<f64> = first.iter().map(|(_, value)| *value).collect();
        values.sort_unstable_by(f64::total_cmp);
        values.get(if self.kind == FaultKind::Down { values.len() - 1 } else { values.len() / 2 }).copied()
    }

    /// Its latest run of bad values, if that reaches into the range.
    fn fault(&self, context: &FindingsContext<'_>, usual: f64, is_replaced: bool) -> Option<Fault> {
        let kind = self.kind;
        let points = &self.points;
        // Start from the latest value above the high threshold, and extend the run both ways while values stay raised.
        // A backlog is traced further back, to where it began to grow.
        let last = points.iter().rposition(|(_, value)| is_bad(kind, *value, usual, Bar::High))?;
        let from =
            points[..last].iter().rposition(|(_, value)| !is_raised(kind, usual, *value)).map_or(0, |calm| calm + 1);
        let until = last + points[last..].iter().take_while(|(_, value)| is_bad(kind, *value, usual, Bar::Low)).count();
        let run = &points[from..until];
        let earlier = &points[..from];
        let [since, end] = [run.first()?.0, run.last()?.0].map(Timestamp::from_millis);
        // A scheduled job makes the same peak again and again.
        let peaks = earlier.chunk_by(|current, next| (current.1 * 2.0 > peak(run)) == (next.1 * 2.0 > peak(run)));
        let recurs =
            peaks.filter(|part| part[0].1 * 2.0 > peak(run) && is_bad(kind, peak(part), usual, Bar::High)).count() > 1;
        let is_fault = match kind {
            FaultKind::Down => end.since(since) >= DOWN_LASTS,
            // A batch that is being worked off has its peak at its beginning.
            FaultKind::Backlog => {
                let top = run.iter().rfind(|(_, value)| *value >= 0.95 * peak(run))?;
                let first = run.iter().find(|(_, value)| is_bad(kind, *value, usual, Bar::High))?;
                !recurs && Timestamp::from_millis(top.0).since(Timestamp::from_millis(first.0)) >= BACKLOG_LASTS
            }
            // Memory that fills again and again is a leak with restarts, not a scheduled job.
            FaultKind::Memory | FaultKind::Heap => true,
            // A breaker that opens again and again is no scheduled job either.
            FaultKind::Breaker => end.since(since) >= RUNTIME_LASTS,
            _ if kind == FaultKind::Gc || kind.is_congestion() => !recurs && end.since(since) >= RUNTIME_LASTS,
            _ => !recurs,
        };
        // A backlog grows from some moment between two values.
        let calm = if kind == FaultKind::Backlog {
            earlier.last().map(|(time_ms, _)| Timestamp::from_millis(*time_ms))
        } else {
            None
        };
        let since = calm.map_or(since, |calm| calm.saturating_add(since.since(calm) / 2));
        let queue = kind.is_of_queue().then(|| CallTarget { name: self.subject.clone(), kind: NodeKind::Queue });
        // A series that ends is no recovery, but an instance that is gone uses no CPU and no memory, and one that was
        // replaced is not missed.
        let is_gone =
            (is_of_instance(kind) || is_replaced) && context.request.range.end.since(end) > Duration::from_secs(120);
        // A series that is bad from its first value has no known start, unless it is a new instance that was compared
        // with an older one.
        let is_seen_to_begin = from > 0 || (self.usual() != Some(usual));
        (is_fault && is_seen_to_begin && end >= context.request.range.start).then(|| Fault {
            called: queue,
            until: (until < points.len() || is_gone).then_some(end),
            detail: Some(Detail {
                value: run[run.len() - 1].1,
                before: usual,
                query: self.query.clone(),
                ..DetailKind::Metric.describe([self.subject.clone()])
            }),
            ..Fault::new(kind, &self.service, for_service(&self.service), since)
        })
    }
}

/// Whether a value is high enough to belong to an episode, which takes less than starting one.
fn is_raised(kind: FaultKind, usual: f64, value: f64) -> bool {
    if kind == FaultKind::Backlog { value > usual * 1.5 } else { is_bad(kind, value, usual, Bar::Low) }
}

/// Returns the highest value, and at least 0.
fn peak(points: &[(i64, f64)]) -> f64 {
    points.iter().map(|(_, value)| *value).fold(0.0, f64::max)
}
