//! Finds faults in metrics: CPU and memory against their limits, [`runtimes`] and pools, the state of queues, and targets that are down.
//!
//! Each reading is a PromQL query, which its finding carries. docs/reference/findings.md lists the metrics.

mod runtimes;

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
use infrastructure::{Measurement, Sender};
use insights::NodeKind;
use insights::grid::CELLS;
use insights::query_text::for_service;
use model::{LabelSet, SeriesSource, Value};
use promql::{Engine, PromqlError, Query, Settings, Steps};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

/// In the queries, `$` stands for further matchers. For each instance the first query that has it counts.
const CPU_SHARES: [&str; 2] = [
    r#"{__name__=~"k8s_container_cpu_limit_utilization(_ratio)?"$}"#,
    r#"{__name__=~"k8s_pod_cpu_limit_utilization(_ratio)?"$}"#,
];
/// The limits that Kubernetes reports are in the table of measurements, and come before these.
const CPU_LIMITS: [&str; 1] =
    [r#"container_spec_cpu_quota{container!="POD"$} / container_spec_cpu_period{container!="POD"$}"#];
const CPU_SECONDS: [&str; 6] = [
    "container_cpu_usage_seconds_total",
    "container_cpu_time_seconds_total",
    "process_cpu_time_seconds_total",
    "process_cpu_seconds_total",
    "jvm_cpu_time_seconds_total",
    "dotnet_process_cpu_time_seconds_total",
];
const CPU_CORES: [&str; 2] =
    [r#"{__name__=~"container_cpu_usage(_cpu)?"$}"#, r#"{__name__=~"k8s_pod_cpu_usage(_cpu)?"$}"#];
const MEMORY_SHARES: [&str; 1] = [r#"{__name__=~"k8s_container_memory_limit_utilization(_ratio)?"$}"#];
const MEMORY_LIMITS: [&str; 2] =
    [r#"container_spec_memory_limit_bytes{container!="POD"$}"#, r#"{__name__="container_memory_usage_limit_bytes"$}"#];
/// A container's usage includes the page cache, which fills any limit, so only its working set counts.
const MEMORY_BYTES: [&str; 4] = [
    r#"container_memory_working_set_bytes{container!="POD"$}"#,
    r#"{__name__="k8s_pod_memory_working_set_bytes"$}"#,
    r#"{__name__="process_memory_usage_bytes"$}"#,
    r#"{__name__="process_resident_memory_bytes"$}"#,
];
/// Each with the labels of its consumer and of its queue.
const BACKLOGS: [(&str, &str, &str); 4] = [
    (r#"max by (subscription, topic) ({__name__="outrigger_queue_depth_messages"$})"#, "subscription", "topic"),
    (r#"max by (queue, vhost) (rabbitmq_queue_messages_ready{queue!=""$})"#, "queue", "queue"),
    (r#"sum by (consumergroup, topic) ({__name__="kafka_consumergroup_lag"$})"#, "consumergroup", "topic"),
    (r#"sum by (group, topic) ({__name__="kafka_consumer_group_lag_ratio"$})"#, "group", "topic"),
];
/// The new dead letters of two minutes, which is long enough for two checks to see one.
const DEAD_LETTERS: &str = r#"sum by (subscription, topic) ({__name__="outrigger_queue_dead_lettered_messages_total"$} - {__name__="outrigger_queue_dead_lettered_messages_total"$} offset 2m)"#;
/// The redeliveries of a minute in which no message was acknowledged.
const UNSETTLED: &str = r#"round(sum by (subscription, topic) (increase({__name__="outrigger_queue_redelivered_messages_total"$}[1m]))) * (sum by (subscription, topic) (increase({__name__="outrigger_queue_done_messages_total"$}[1m])) == bool 0)"#;
const UP: &str = r#"min by (job, instance, node) ({__name__="up"$})"#;
/// The labels that tell instances apart.
const INSTANCE: [&str; 8] =
    ["job", "instance", "namespace", "pod", "container", "k8s_namespace_name", "k8s_pod_name", "k8s_container_name"];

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
/// The shortest step of a query.
const STEP_MS_MIN: i64 = 15_000;
/// Most other instances that a finding names.
const NAMED_MAX: usize = 30;

/// The values of one instance or queue over the examined time.
pub(crate) struct Reading {
    kind: FaultKind,
    service: Box<str>,
    /// The instance or the queue.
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

/// A series that a query with `$` has found.
struct Series {
    labels: LabelSet,
    query: String,
    points: Vec<(i64, f64)>,
}

struct Reader<'a> {
    context: &'a FindingsContext<'a>,
    metrics: &'a dyn SeriesSource,
    settings: Settings,
}

impl Readings {
    /// Without the readings of a query that fails.
    pub(crate) fn read(
        context: &mut FindingsContext<'_>,
        sources: FindingsSources<'_>,
    ) -> Result<Readings, QueryError> {
        let Some(metrics) = sources.metrics else { return Ok(Readings::default()) };
        let reader = Reader { context, metrics, settings: Settings::default() };
        let mut all = Vec::new();
        let seconds = CPU_SECONDS.map(|name| {
            let counter = format!(r#"{name}{{container!="POD", state!~"wait|idle", cpu_mode!="iowait"$}}"#);
            // The second rate is for counters that come only once a minute.
            format!("sum without (cpu, state, type, cpu_mode, process_cpu_state) (rate({counter}[1m]) or irate({counter}[3m]))")
        });
        let cores: Vec<&str> = CPU_CORES.into_iter().chain(seconds.iter().map(String::as_str)).collect();
        let cpu = reader.shares(&CPU_SHARES, &cores, &limit_templates(Measurement::ContainerCpuLimit, &CPU_LIMITS));
        let memory = reader.shares(
            &MEMORY_SHARES,
            &MEMORY_BYTES,
            &limit_templates(Measurement::ContainerMemoryLimit, &MEMORY_LIMITS),
        );
        let mut by_kind = vec![(FaultKind::Cpu, cpu), (FaultKind::Memory, memory)];
        let runtime_reader =
            Reader { settings: Settings { lookback_ms: INSTANCE_LOOKBACK_MS, ..Settings::default() }, ..reader };
        for (kind, queries) in runtimes::queries() {
            let queries: Vec<&str> = queries.iter().map(String::as_str).collect();
            by_kind.push((kind, runtime_reader.by_instance(&queries, 2 * CELLS)));
        }
        let services = Services::new(context, sources, by_kind.iter().any(|(_, series)| !series.is_empty()));
        for (kind, shares) in by_kind {
            for Series { labels, query, points } in shares {
                let subject = ["pod", "k8s_pod_name", "instance", "job"]
                    .map(|name| labels.get(name))
                    .into_iter()
                    .find(|value| !value.is_empty());
                all.extend(services.named_by(&labels).map(|service| Reading {
                    kind,
                    service,
                    subject: subject.unwrap_or("").into(),
                    node: Box::default(),
                    query,
                    points,
                }));
            }
        }
        let backlogs = BACKLOGS.map(|(template, consumer, queue)| (FaultKind::Backlog, template, consumer, queue));
        let deliveries = [
            (FaultKind::DeadLetters, DEAD_LETTERS, "subscription", "topic"),
            (FaultKind::Unsettled, UNSETTLED, "subscription", "topic"),
        ];
        for (kind, template, consumer, queue) in backlogs.into_iter().chain(deliveries) {
            all.extend(reader.series(template, 4 * CELLS).into_iter().map(|Series { labels, query, points }| {
                let service = labels.get(consumer).into();
                Reading { kind, service, subject: labels.get(queue).into(), node: Box::default(), query, points }
            }));
        }
        all.extend(runtime_reader.series(UP, 2 * CELLS).into_iter().map(|Series { labels, query, points }| {
            let service = labels.get("job").rsplit('/').next().unwrap_or("").into();
            let node = labels.get("node").into();
            Reading { kind: FaultKind::Down, service, subject: labels.get("instance").into(), node, query, points }
        }));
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

/// The queries for a limit: those for the state of a cluster, and then those for containers anywhere.
fn limit_templates(measurement: Measurement, of_containers: &[&str]) -> Vec<String> {
    let sources = measurement.sources().filter(|source| source.sender != Sender::Cadvisor);
    let of_cluster = sources.map(|source| match source.query(&[]).strip_suffix('}') {
        Some(open) => format!("{open}$}}"),
        None => format!("{{__name__={:?}$}}", source.metric),
    });
    of_cluster.chain(of_containers.iter().map(|template| (*template).to_owned())).collect()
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

impl Reader<'_> {
    /// The series of a query over the examined time, in about `steps` steps and at its end. The steps are the same in each look,
    /// so that the start of a finding does not move.
    fn series(&self, template: &str, steps: usize) -> Vec<Series> {
        let start = self.context.compared_from;
        let end = self.context.request.range.end.min(self.context.guard.now());
        let first_ms = start.as_millis();
        let last_ms = end.as_millis();
        let step_ms =
            ((last_ms - first_ms) / i64::try_from(steps).unwrap_or(1) + STEP_MS_MIN / 2) / STEP_MS_MIN * STEP_MS_MIN;
        let step_ms = step_ms.max(STEP_MS_MIN);
        let watch = self.context.guard.for_series();
        let engine = Engine { source: self.metrics, watch: &watch, workers: &watch, settings: &self.settings };
        // Steps are aligned to multiples of their length, so the last one may be nearly a step old. A second evaluation
        // adds the value at the end of the range.
        let first_ms = (first_ms.div_euclid(step_ms) * step_ms).min(last_ms);
        let mut all = evaluate_range(self.context, &engine, template, Steps { first_ms, last_ms, step_ms });
        let latest = if all.is_empty() || last_ms % step_ms == 0 {
            Vec::new()
        } else {
            evaluate_range(self.context, &engine, template, Steps { first_ms: last_ms, last_ms, step_ms })
        };
        let latest: HashMap<LabelSet, f64> =
            latest.into_iter().filter_map(|series| Some((series.labels, *series.samples.values.first()?))).collect();
        for series in &mut all {
            if let Some(value) = latest.get(&series.labels) {
                series.samples.push(last_ms, *value);
            }
        }
        all.into_iter()
            .map(|promql::Series { labels, samples }| {
                let matchers: String = labels.iter().map(|(name, value)| format!(", {name}={value:?}")).collect();
                let points =
                    samples.times_ms.into_iter().zip(samples.values).filter(|(_, value)| value.is_finite()).collect();
                Series { query: template.replace('$', &matchers), labels, points }
            })
            .collect()
    }

    /// One series for each instance, from the first query that has it.
    fn by_instance(&self, templates: &[&str], steps: usize) -> Vec<Series> {
        let mut all: Vec<Series> = Vec::new();
        for template in templates {
            let known: std::collections::HashSet<Instance> =
                all.iter().map(|series| instance_from_labels(&series.labels).0).collect();
            let found = self.series(&format!("max by ({}) ({template})", INSTANCE.join(", ")), steps);
            all.extend(found.into_iter().filter(|series| !known.contains(&instance_from_labels(&series.labels).0)));
        }
        all
    }

    /// The share of its limit that each instance uses. Exporters give usage and limits different labels, so they are paired here.
    fn shares(&self, shares: &[&str], usages: &[&str], limits: &[String]) -> Vec<Series> {
        let mut all = self.by_instance(shares, CELLS);
        let limits = self.by_instance(&Vec::from_iter(limits.iter().map(String::as_str)), CELLS);
        let mut by_instance: HashMap<Instance, Vec<&Series>> = HashMap::new();
        for limit in &limits {
            by_instance.entry(instance_from_labels(&limit.labels).0).or_default().push(limit);
        }
        for series in &all {
            by_instance.remove(&instance_from_labels(&series.labels).0);
        }
        for usage in if by_instance.is_empty() { Vec::new() } else { self.by_instance(usages, CELLS) } {
            let (instance, container) = instance_from_labels(&usage.labels);
            let instance_limits = by_instance.get(&instance).into_iter().flatten();
            // A limit applies if it is for the same container, or if either series names no container. Of several
            // limits the highest is used, so that the share is not overstated.
            let instance_limits = instance_limits.filter(|limit| {
                [container.as_str(), ""].contains(&instance_from_labels(&limit.labels).1.as_str())
                    || container.is_empty()
            });
            let Some(limit) = instance_limits
                .copied()
                .max_by(|left, right| latest_value(left).total_cmp(&latest_value(right)))
                .filter(|limit| latest_value(limit) > 0.0)
            else {
                continue;
            };
            let points = usage
                .points
                .iter()
                .map(|(time_ms, value)| (*time_ms, value / latest_value(limit)))
                .filter(|(_, share)| share.is_finite())
                .collect();
            all.push(Series {
                query: format!("{} / {}", usage.query, latest_value(limit)),
                points,
                labels: usage.labels,
            });
        }
        all
    }
}

/// Returns the last value of a series, or 0 if it is empty.
fn latest_value(series: &Series) -> f64 {
    series.points.last().map_or(0.0, |(_, value)| *value)
}

/// Evaluates a query template over a range. A failed query gives no series.
fn evaluate_range(
    context: &FindingsContext<'_>,
    engine: &Engine<'_>,
    template: &str,
    steps: Steps,
) -> Vec<promql::Series> {
    let found = Query::parse(&template.replace('$', "")).and_then(|query| engine.range(&query, steps));
    if matches!(found, Err(PromqlError::Stopped(_))) {
        context.note_unread_metric();
    }
    let Ok(promql::Value::Matrix(all)) = found.map(|output| output.value) else { return Vec::new() };
    all
}

/// A namespace and a pod, or else a job and an instance.
type Instance = [String; 2];

/// Also returns the container.
fn instance_from_labels(labels: &LabelSet) -> (Instance, String) {
    let of_pods = [["namespace", "pod"], ["k8s_namespace_name", "k8s_pod_name"]];
    let names = of_pods.into_iter().find(|[_, pod]| !labels.get(pod).is_empty()).unwrap_or(["job", "instance"]);
    let container =
        Some(labels.get("container")).filter(|name| !name.is_empty()).unwrap_or(labels.get("k8s_container_name"));
    (names.map(|name| labels.get(name).to_owned()), container.to_owned())
}

/// The services that send logs or spans. The CPU and memory of other workloads are no findings.
#[derive(Default)]
struct Services {
    /// By their names, and by the names of their pods and instances.
    by_name: HashMap<Box<str>, Box<str>>,
    by_instance: HashMap<Box<str>, Box<str>>,
}

impl Services {
    fn new(context: &FindingsContext<'_>, sources: FindingsSources<'_>, is_needed: bool) -> Services {
        let mut services = Services::default();
        if is_needed {
            for snapshot in [sources.logs, sources.spans] {
                insights::for_each_stream(snapshot, context.window(), context.guard, &mut |stream| {
                    if stream.is_of_events() {
                        return;
                    }
                    let id = stream.service_id();
                    let label = context.names.label(&id);
                    for key in ["k8s.pod.name", "service.instance.id"] {
                        if let Some(Value::Str(instance)) = stream.attribute(key) {
                            services.by_instance.insert(instance.clone(), label.clone());
                        }
                    }
                    services.by_name.insert(id.name, label);
                });
            }
        }
        services
    }

    fn named_by(&self, labels: &LabelSet) -> Option<Box<str>> {
        let job = labels.get("job").rsplit('/').next().unwrap_or("");
        let pod = labels.value("pod").or_else(|| labels.value("k8s_pod_name")).map_or("", |pod| pod);
        // A pod is named after its workload: `cart-5d8f-x2x7q`.
        let workloads = pod.rmatch_indices('-').map(|(at, _)| &pod[..at]);
        let container = instance_from_labels(labels).1;
        let by_name = [job, &container].into_iter().chain(workloads).find_map(|name| self.by_name.get(name));
        let by_pod = self.by_instance.get(pod);
        by_pod.or(by_name).or_else(|| self.by_instance.get(labels.get("instance"))).cloned()
    }
}
