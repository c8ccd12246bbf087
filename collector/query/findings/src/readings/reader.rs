//! Evaluates the rows of the catalogue over the examined time, for all instances at once.
//!
//! Start at [`Reader::by_instance`].

use crate::context::FindingsContext;
use insights::grid::CELLS;
use measurements::{Measurement, Source, find_present};
use model::{LabelSet, SeriesSource};
use promql::{Engine, PromqlError, Query, Settings, Steps};
use std::collections::{BTreeSet, HashMap, HashSet};

/// The labels that tell instances apart.
const INSTANCE_LABELS: &str =
    "job, instance, namespace, pod, container, k8s_namespace_name, k8s_pod_name, k8s_container_name";
/// The shortest step of a query.
const STEP_MS_MIN: i64 = 15_000;
const RATE_WINDOW_S: i64 = 60;

/// The values of one instance or queue.
pub(super) struct Series {
    pub(super) source: &'static Source,
    pub(super) labels: LabelSet,
    /// The PromQL for this series alone.
    pub(super) query: String,
    /// Times in milliseconds, ascending, with their values.
    pub(super) points: Vec<(i64, f64)>,
}

/// The ways to tell which share of a limit an instance uses, the preferred ones first.
pub(super) struct Shares {
    pub(super) shares: Measurement,
    pub(super) usages: [Measurement; 3],
    pub(super) limits: [Measurement; 2],
}

/// What has a series of its own. Of the series that make up one, the highest counts.
#[derive(Clone, Copy)]
pub(super) enum Grouping {
    /// Whatever the query of the row gives.
    AsGiven,
    Instance,
    /// Each detail of an instance.
    Detail,
}

pub(super) struct Reader<'a> {
    context: &'a FindingsContext<'a>,
    metrics: &'a dyn SeriesSource,
    /// The metrics of the catalogue that the store has. `None` if each is simply looked up.
    present: Option<BTreeSet<String>>,
    pub(super) settings: Settings,
}

impl<'a> Reader<'a> {
    pub(super) fn new(context: &'a FindingsContext<'a>, metrics: &'a dyn SeriesSource) -> Reader<'a> {
        Reader { context, metrics, present: None, settings: Settings::default() }
    }

    /// Asks once which rows of these measurements have data, since each query is a statement for a remote store.
    pub(super) fn look_up(&mut self, measurements: &[Measurement]) {
        let first_ms = self.context.compared_from.as_millis() - self.settings.lookback_ms;
        let last_ms = self.context.request.range.end.as_millis();
        let sources = measurements.iter().flat_map(|measurement| measurement.sources());
        let watch = self.context.guard.for_series();
        // A fleet may have more series than one lookup returns.
        self.present = find_present(self.metrics, &watch, sources, "", first_ms..=last_ms).ok();
    }

    /// The series of all rows of a measurement.
    pub(super) fn all_series(&self, measurement: Measurement, steps: usize) -> Vec<Series> {
        measurement.sources().flat_map(|source| self.series(source, Grouping::AsGiven, steps)).collect()
    }

    /// The series of a row over the examined time, in about `steps` steps and at its end. The steps are the same in each check,
    /// so that the start of a finding does not move.
    fn series(&self, source: &'static Source, grouping: Grouping, steps: usize) -> Vec<Series> {
        if self.present.as_ref().is_some_and(|present| !present.contains(source.metric)) {
            return Vec::new();
        }
        let query = query_text(source, grouping, &[]);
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
        let mut all = evaluate_range(self.context, &engine, &query, Steps { first_ms, last_ms, step_ms });
        let latest = if all.is_empty() || last_ms % step_ms == 0 {
            Vec::new()
        } else {
            evaluate_range(self.context, &engine, &query, Steps { first_ms: last_ms, last_ms, step_ms })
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
                let matchers: Vec<String> = labels.iter().map(|(name, value)| format!("{name}={value:?}")).collect();
                let points =
                    samples.times_ms.into_iter().zip(samples.values).filter(|(_, value)| value.is_finite()).collect();
                Series { source, query: query_text(source, grouping, &matchers), labels, points }
            })
            .collect()
    }

    /// The series of each instance, from the first row that has it.
    pub(super) fn by_instance(&self, measurements: &[Measurement], grouping: Grouping, steps: usize) -> Vec<Series> {
        let mut all: Vec<Series> = Vec::new();
        let sources = measurements.iter().flat_map(|measurement| measurement.sources());
        for source in sources.filter(|source| !source.includes_cache) {
            let found = self.series(source, grouping, steps);
            if found.is_empty() {
                continue;
            }
            let known: HashSet<Instance> = all.iter().map(|series| instance_from_labels(&series.labels).0).collect();
            all.extend(found.into_iter().filter(|series| !known.contains(&instance_from_labels(&series.labels).0)));
        }
        all
    }

    /// The share of its limit that each instance uses. Exporters give usage and limits different labels, so they are paired here.
    pub(super) fn shares(&self, ways: &Shares) -> Vec<Series> {
        let mut all = self.by_instance(&[ways.shares], Grouping::Instance, CELLS);
        let limits = self.by_instance(&ways.limits, Grouping::Instance, CELLS);
        let mut by_instance: HashMap<Instance, Vec<&Series>> = HashMap::new();
        for limit in &limits {
            by_instance.entry(instance_from_labels(&limit.labels).0).or_default().push(limit);
        }
        for series in &all {
            by_instance.remove(&instance_from_labels(&series.labels).0);
        }
        if by_instance.is_empty() {
            return all;
        }
        for usage in self.by_instance(&ways.usages, Grouping::Instance, CELLS) {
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
            all.push(Series { query: format!("{} / {}", usage.query, latest_value(limit)), points, ..usage });
        }
        all
    }
}

/// Returns the last value of a series, or 0 if it is empty.
fn latest_value(series: &Series) -> f64 {
    series.points.last().map_or(0.0, |(_, value)| *value)
}

/// Evaluates a query over a range. A failed query gives no series.
fn evaluate_range(
    context: &FindingsContext<'_>,
    engine: &Engine<'_>,
    query: &str,
    steps: Steps,
) -> Vec<promql::Series> {
    let found = Query::parse(query).and_then(|query| engine.range(&query, steps));
    if matches!(found, Err(PromqlError::Stopped(_))) {
        context.note_unread_metric();
    }
    let Ok(promql::Value::Matrix(all)) = found.map(|output| output.value) else { return Vec::new() };
    all
}

/// A namespace and a pod, or else a job and an instance.
type Instance = [String; 2];

/// Also returns the container.
pub(super) fn instance_from_labels(labels: &LabelSet) -> (Instance, String) {
    let of_pods = [["namespace", "pod"], ["k8s_namespace_name", "k8s_pod_name"]];
    let names = of_pods.into_iter().find(|[_, pod]| !labels.get(pod).is_empty()).unwrap_or(["job", "instance"]);
    let container =
        Some(labels.get("container")).filter(|name| !name.is_empty()).unwrap_or(labels.get("k8s_container_name"));
    (names.map(|name| labels.get(name).to_owned()), container.to_owned())
}

/// The PromQL for a row, narrowed to the series with these matchers.
fn query_text(source: &Source, grouping: Grouping, matchers: &[String]) -> String {
    let query = source.query_over(matchers, RATE_WINDOW_S);
    match grouping {
        Grouping::AsGiven => query,
        Grouping::Instance => format!("max by ({INSTANCE_LABELS}) ({query})"),
        Grouping::Detail => format!("max by ({INSTANCE_LABELS}, {}) ({query})", source.detail_label()),
    }
}
