//! Rules that are evaluated one after the other.

use crate::alert::{Alert, AlertState, TOLD_AGAIN_MS, millis};
use crate::rule::{AlertRule, Rule, RuleKind};
use crate::template::{Context, Template};
use model::limits::HISTOGRAM_BUCKETS_MAX;
use model::{LabelSet, NAME_LABEL, NativeHistogram, STALE, Sample, SampleValue, SeriesSink};
use promql::{Answer, Point, PromqlError, Query, Value};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

const ALERTS: &str = "ALERTS";
const ACTIVE_SINCE: &str = "ALERTS_FOR_STATE";
/// How long a process may have been down for its alerts to continue.
const AWAY_MAX: Duration = Duration::from_secs(3_600);

/// Answers queries.
pub trait Asker {
    /// The value of a query at a time in milliseconds. A series keeps its last value for `lookback`.
    fn ask(&self, query: &Query, time_ms: i64, lookback: Option<Duration>) -> Result<Answer, PromqlError>;
}

/// Rules that share an interval.
#[derive(Debug)]
pub struct Group {
    /// Unique in its file.
    pub name: String,
    /// The file that it was read from.
    pub file: String,
    /// From one evaluation to the next.
    pub interval: Duration,
    /// Queries are evaluated this far in the past, because pushed samples arrive late.
    pub offset: Duration,
    /// Most series of a rule; 0 means all.
    pub limit: usize,
    rules: Vec<RuleState>,
    is_restored: bool,
    evaluated_ms: i64,
    took: Duration,
}

/// A rule and its latest result.
#[derive(Debug)]
struct RuleState {
    rule: Rule,
    alerts: BTreeMap<LabelSet, Alert>,
    /// Series that the last evaluation wrote: those that are not written again end.
    written: BTreeSet<LabelSet>,
    error: Option<String>,
}

/// The result of an evaluation.
#[derive(Debug, Default)]
pub struct Evaluated {
    /// Alerts to send now.
    pub told: Vec<Alert>,
    /// Rules that could not be evaluated: their names, and why. Only new failures are listed.
    pub failed: Vec<(String, String)>,
}

/// Lends a sink for samples to a callback.
pub(crate) type LendSink<'a> = dyn FnMut(&mut dyn FnMut(&mut dyn SeriesSink)) + 'a;

/// A snapshot of a group, for the API.
#[derive(Debug, Clone)]
pub struct GroupView {
    /// Its name.
    pub name: String,
    /// The file that it was read from.
    pub file: String,
    /// From one evaluation to the next.
    pub interval: Duration,
    /// When it was evaluated last, in milliseconds; 0 for never.
    pub evaluated_ms: i64,
    /// Its rules in their order.
    pub rules: Vec<RuleView>,
}

/// A snapshot of a rule, for the API.
#[derive(Debug, Clone)]
pub struct RuleView {
    /// Its definition.
    pub rule: Rule,
    /// Its alerts that are not over.
    pub alerts: Vec<Alert>,
    /// Why it could not be evaluated last.
    pub error: Option<String>,
}

impl Group {
    /// Rules in the order of their file.
    pub fn new(name: String, file: String, interval: Duration, rules: Vec<Rule>) -> Group {
        let state = |rule| RuleState { rule, alerts: BTreeMap::new(), written: BTreeSet::new(), error: None };
        Group {
            name,
            file,
            interval,
            offset: Duration::ZERO,
            limit: 0,
            rules: rules.into_iter().map(state).collect(),
            is_restored: false,
            evaluated_ms: 0,
            took: Duration::ZERO,
        }
    }

    /// Evaluates all rules at one time, passes their samples to `sink`, and returns the alerts to send.
    pub fn evaluate(&mut self, now_ms: i64, asker: &dyn Asker, sink: &mut LendSink<'_>) -> Evaluated {
        let asked_ms = now_ms - millis(self.offset);
        let mut evaluated = Evaluated::default();
        for state in &mut self.rules {
            let answer = asker.ask(&state.rule.query, asked_ms, None).map_err(|error| error.to_string());
            let points = answer.and_then(|answer| points_of(answer, self.limit));
            let taken = points.and_then(|points| state.take(points, now_ms));
            let is_new = taken.as_ref().err().is_some_and(|error| state.error.as_ref() != Some(error));
            match taken {
                Ok(mut samples) => {
                    state.error = None;
                    if !self.is_restored && state.restore(now_ms, asker) {
                        samples = samples_of(&state.alerts);
                    }
                    // A later rule may ask for them at once.
                    state.write(samples, asked_ms, sink);
                }
                Err(error) => {
                    if is_new {
                        evaluated.failed.push((state.rule.name().to_owned(), error.clone()));
                    }
                    state.error = Some(error);
                }
            }
            evaluated
                .told
                .extend(state.alerts.values_mut().filter_map(|alert| alert.is_due(now_ms).then(|| alert.clone())));
        }
        self.is_restored = true;
        self.evaluated_ms = now_ms;
        evaluated
    }

    /// Notes how long the last evaluation took.
    pub fn note_duration(&mut self, took: Duration) {
        self.took = took;
    }

    /// A snapshot of its state.
    pub fn view(&self) -> GroupView {
        let rule = |state: &RuleState| RuleView {
            rule: state.rule.clone(),
            alerts: state.alerts.values().filter(|alert| alert.is_active()).cloned().collect(),
            error: state.error.clone(),
        };
        GroupView {
            name: self.name.clone(),
            file: self.file.clone(),
            interval: self.interval,
            evaluated_ms: self.evaluated_ms,
            rules: self.rules.iter().map(rule).collect(),
        }
    }

    /// How long a receiver may consider an alert valid without an update.
    pub fn patience(&self) -> Duration {
        4 * self.interval.max(Duration::from_millis(TOLD_AGAIN_MS.unsigned_abs()))
    }
}

fn points_of(answer: Answer, limit: usize) -> Result<Vec<Point>, String> {
    let points = match answer.value {
        Value::Vector(points) => points,
        Value::Scalar { time_ms, value } => {
            vec![Point { labels: LabelSet::default(), time_ms, value, histogram: None }]
        }
        Value::Text { .. } | Value::Matrix(_) => {
            return Err("a rule needs a number or one value for each series".to_owned());
        }
    };
    if limit > 0 && points.len() > limit {
        return Err(format!("{} series, and the group's limit is {limit}", points.len()));
    }
    Ok(points)
}

/// What an evaluation writes: labels, and a number or a histogram in its place.
type Samples = Vec<(LabelSet, (f64, Option<Arc<NativeHistogram>>))>;

/// The result of a recording rule in the form that may be stored.
fn recorded(histogram: &Arc<NativeHistogram>) -> Arc<NativeHistogram> {
    let mut histogram = promql::resampled(histogram);
    if histogram.bucket_count() > HISTOGRAM_BUCKETS_MAX {
        Arc::make_mut(&mut histogram).reduce_buckets(HISTOGRAM_BUCKETS_MAX);
    }
    histogram
}

/// The `$value` of a series; for a histogram, the number of its observations.
fn number_of(point: &Point) -> f64 {
    point.histogram.as_ref().map_or(point.value, |histogram| histogram.count)
}

impl RuleState {
    fn take(&mut self, points: Vec<Point>, now_ms: i64) -> Result<Samples, String> {
        match &self.rule.kind {
            RuleKind::Record(name) => {
                let mut samples = BTreeMap::new();
                for point in points {
                    let labels = with(&point, &self.rule.labels, (NAME_LABEL, name))?;
                    if samples.insert(labels.clone(), (point.value, point.histogram.as_ref().map(recorded))).is_some() {
                        return Err(format!("two series become one: {labels:?}"));
                    }
                }
                Ok(samples.into_iter().collect())
            }
            RuleKind::Alert(rule) => {
                let mut seen = BTreeMap::new();
                for point in points {
                    let labels = with(&point, &self.rule.labels, ("alertname", &rule.name))?;
                    let context = Context { labels: &point.labels, value: number_of(&point) };
                    let text = |(name, template): &(String, Template)| Ok((name.clone(), template.expand(&context)?));
                    let annotations = rule.annotations.iter().map(text).collect::<Result<Vec<_>, String>>()?;
                    if seen.insert(labels.clone(), (context.value, annotations)).is_some() {
                        return Err(format!("two series become one alert: {labels:?}"));
                    }
                }
                update(&mut self.alerts, rule, seen, now_ms);
                Ok(samples_of(&self.alerts))
            }
        }
    }

    /// Restores the alerts of the previous run from their recorded start times. The downtime does not count. True if
    /// there were any.
    fn restore(&mut self, now_ms: i64, asker: &dyn Asker) -> bool {
        let RuleKind::Alert(rule) = &self.rule.kind else { return false };
        if rule.hold.is_zero() || self.alerts.is_empty() {
            return false;
        }
        let text = format!("{ACTIVE_SINCE}{{alertname={:?}}}", rule.name);
        let Ok(query) = Query::parse(&text) else { return false };
        let Ok(answer) = asker.ask(&query, now_ms, Some(AWAY_MAX)) else { return false };
        let Value::Vector(points) = answer.value else { return false };
        let mut is_found = false;
        for point in points {
            let named = point.labels.iter().filter(|(name, _)| **name != *NAME_LABEL).cloned().collect();
            let Some(alert) = self.alerts.get_mut(&LabelSet::new(named)) else { continue };
            let since_ms = seconds_to_millis(point.value);
            if since_ms < alert.active_ms {
                alert.active_ms = since_ms;
                alert.see(rule, now_ms);
                is_found = true;
            }
        }
        is_found
    }

    fn write(&mut self, samples: Samples, time_ms: i64, sink: &mut LendSink<'_>) {
        sink(&mut |sink| {
            let now: BTreeSet<LabelSet> = samples.iter().map(|(labels, _)| labels.clone()).collect();
            let ended = self.written.difference(&now).map(|labels| (labels, SampleValue::Float(STALE)));
            let values = samples.iter().map(|(labels, (value, histogram))| {
                (labels, histogram.as_ref().map_or(SampleValue::Float(*value), SampleValue::Histogram))
            });
            for (labels, value) in values.chain(ended) {
                if let Some(series) = sink.series(labels) {
                    sink.append_sample(series, Sample { time_ms, start_ms: 0, value });
                }
            }
            self.written = now;
        });
    }
}

fn update(
    alerts: &mut BTreeMap<LabelSet, Alert>,
    rule: &AlertRule,
    seen: BTreeMap<LabelSet, (f64, Vec<(String, String)>)>,
    now_ms: i64,
) {
    alerts.retain(|labels, alert| seen.contains_key(labels) || alert.miss(rule, now_ms));
    for (labels, (value, annotations)) in seen {
        let known = alerts.remove(&labels).filter(Alert::is_active);
        let mut alert = known.unwrap_or_else(|| Alert {
            labels: labels.clone(),
            annotations: Vec::new(),
            value,
            state: AlertState::Pending,
            active_ms: now_ms,
            fired_ms: None,
            missing_ms: None,
            told_ms: None,
        });
        (alert.value, alert.annotations) = (value, annotations);
        alert.see(rule, now_ms);
        alerts.insert(labels, alert);
    }
}

fn samples_of(alerts: &BTreeMap<LabelSet, Alert>) -> Samples {
    let mut samples = Vec::new();
    for alert in alerts.values().filter(|alert| alert.is_active()) {
        let named = |name: &str, more: Option<(&str, &str)>| {
            let more =
                more.into_iter().chain([(NAME_LABEL, name)]).map(|(name, value)| (Arc::from(name), Arc::from(value)));
            LabelSet::new(alert.labels.iter().cloned().chain(more).collect())
        };
        samples.push((named(ALERTS, Some(("alertstate", alert.state.name()))), (1.0, None)));
        let since = Duration::from_millis(alert.active_ms.unsigned_abs()).as_secs_f64();
        samples.push((named(ACTIVE_SINCE, None), (since, None)));
    }
    samples
}

/// The labels of a series without its name, with those of the rule, and one that no rule can change.
fn with(point: &Point, added: &[(String, Template)], last: (&str, &str)) -> Result<LabelSet, String> {
    let context = Context { labels: &point.labels, value: number_of(point) };
    let mut labels: Vec<(Arc<str>, Arc<str>)> =
        point.labels.iter().filter(|(name, _)| **name != *NAME_LABEL).cloned().collect();
    for (name, template) in added {
        labels.push((Arc::from(&**name), template.expand(&context)?.into()));
    }
    labels.push((last.0.into(), last.1.into()));
    Ok(LabelSet::new(labels))
}

#[allow(clippy::cast_possible_truncation)]
fn seconds_to_millis(seconds: f64) -> i64 {
    // The cast stops at the ends of its range.
    (seconds * 1_000.0) as i64
}

#[cfg(test)]
mod tests;
