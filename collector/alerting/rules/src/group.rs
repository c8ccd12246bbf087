//! Rules that are evaluated one after the other.

use crate::alert::{Alert, AlertState, RESEND_INTERVAL};
use crate::error::RuleError;
use crate::limits::{ENDED_ALERTS_MAX, LATE_ATTEMPTS_MAX, REST_FACTOR, SEARCH_ROWS_MAX, SLOW_SEARCH};
use crate::link::Links;
use crate::log_metric::LogMetric;
use crate::overflow::{self, AlertLimit};
use crate::querier::{Querier, point_number, points_of};
use crate::rule::{AlertRule, Rule, RuleKind, RuleQuery};
use crate::search::{KnownGroups, LateAlerts, Schedule, Search, Sequences};
use crate::template::{Expander, External, Template};
use basics::millis;
use model::limits::HISTOGRAM_BUCKETS_MAX;
use model::{LabelSet, NAME_LABEL, NativeHistogram, STALE, Sample, SampleValue, SeriesSink};
use promql::{Point, Steps};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

const ALERTS: &str = "ALERTS";
const ACTIVE_SINCE: &str = "ALERTS_FOR_STATE";
/// The annotation of an alert whose value is an estimate, and its text.
const APPROXIMATE: &str = "approximate";
const APPROXIMATE_TEXT: &str =
    "Quantiles and distinct counts are within 1%. Raise collector.query.memory for exact values.";
/// The annotation of an alert over records of which only a share is kept.
pub const SAMPLED: &str = "sampled";
const SAMPLED_TEXT: &str = "Only a share of some records of this query is kept, so its value may be an estimate.";
/// A restored alert that should have fired this long ago starts over: the process was down for at least that long.
const ABSENCE_MAX_MS: i64 = 3_600_000;
/// Senders need time to deliver again after a restart. Restored alerts wait this long for their series, or two
/// intervals if that is shorter.
const GRACE_MAX: Duration = Duration::from_secs(120);

/// Rules that share an interval.
#[derive(Debug, Clone)]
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
    /// For the templates of its alerts.
    pub external: External,
    pub(crate) rules: Vec<RuleState>,
    /// Applies to its alerting rules. Without one, only searches are limited, by the rows of a result.
    pub(crate) alert_limit: Option<AlertLimit>,
    /// Its rules are in no file any more, so their results are empty.
    pub(crate) is_removed: bool,
    /// Says which data of other collectors its last evaluation lacked.
    pub(crate) missing: Option<String>,
    /// No alert ends, because of that data.
    pub(crate) holds_alerts: bool,
    evaluated_ms: i64,
    took: Duration,
}

/// A rule and its latest result.
#[derive(Debug, Clone)]
pub(crate) struct RuleState {
    pub(crate) rule: Rule,
    pub(crate) history: History,
    error: Option<String>,
    /// Why a template failed in the last evaluation.
    template_error: Option<String>,
    /// Its search was slow, and is not evaluated again before this time of [`Querier::monotonic`].
    rests_until: Duration,
    /// Why its last search did not evaluate all late records.
    late_error: Option<String>,
    /// Its last result had estimates.
    is_approximate: bool,
    /// Its last result was from a sample of the records.
    is_sampled: bool,
}

/// The part of a rule's state that passes to its successor when files are reloaded.
#[derive(Debug, Clone, Default)]
pub(crate) struct History {
    pub(crate) alerts: BTreeMap<LabelSet, Alert>,
    /// Series that the last evaluation wrote: those that are not written again end.
    pub(crate) written: BTreeSet<LabelSet>,
    /// Of a search that looks at late records: the newest sequences at its last evaluation.
    pub(crate) evaluated: Option<Sequences>,
    late: LateAlerts,
    /// Evaluations in a row that have failed to look at late records.
    late_failures: u8,
    groups: KnownGroups,
    /// The alerts are from the previous run, and the rule has not been evaluated since.
    is_restored: bool,
    /// Until then, an alert whose series is missing stays as it is.
    grace_until_ms: Option<i64>,
}

/// The result of an evaluation.
#[derive(Debug, Default)]
pub struct EvaluationResult {
    /// Alerts to send now.
    pub to_send: Vec<Alert>,
    /// Rules that could not be evaluated: their names, and why. Only new failures are listed.
    pub failed: Vec<(String, String)>,
    /// Like `failed`, for rules whose alerts have an error text in place of a label or an annotation.
    pub failed_templates: Vec<(String, String)>,
    /// An alert began, ended or changed its state, or a search saw records arrive. Save the state before sending.
    pub is_changed: bool,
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
    /// Most series of a rule; 0 means all.
    pub limit: usize,
    /// How long the last evaluation took.
    pub took: Duration,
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
    /// Why it could not be evaluated last, or which data it lacked.
    pub error: Option<String>,
}

impl Group {
    /// Rules in the order of their file.
    pub fn new(name: String, file: String, interval: Duration, rules: Vec<Rule>) -> Group {
        Group {
            name,
            file,
            interval,
            offset: Duration::ZERO,
            limit: 0,
            rules: rules.into_iter().map(RuleState::new).collect(),
            external: External::default(),
            alert_limit: None,
            is_removed: false,
            missing: None,
            holds_alerts: false,
            evaluated_ms: 0,
            took: Duration::ZERO,
        }
    }

    /// Evaluates all rules at one time, passes their samples to `sink`, and returns the alerts to send.
    pub fn evaluate(&mut self, now_ms: i64, querier: &dyn Querier, sink: &mut LendSink<'_>) -> EvaluationResult {
        let query_ms = now_ms - millis(self.offset);
        let mut evaluated = EvaluationResult::default();
        let before = self.digest();
        let mut rules = std::mem::take(&mut self.rules);
        let is_receiver_behind = querier.is_receiver_behind();
        for state in &mut rules {
            if self.is_removed || !state.rule.includes_late_records() {
                state.history.evaluated = None;
            }
            if state.error.is_none() && state.is_resting(querier) {
                continue;
            }
            let mut holds_alerts = self.holds_alerts;
            let points = match &state.rule.query {
                _ if self.is_removed => Ok(Vec::new()),
                Ok(RuleQuery::Metrics(query)) => {
                    let mut output = querier.ask(query, query_ms);
                    // While a shard is down, alerts may begin but not end. A recording rule would store wrong values.
                    if output.is_err()
                        && self.missing.is_some()
                        && matches!(state.rule.kind, RuleKind::Alert(_))
                        && query.tolerates_missing_series()
                        && let Some(partial) = querier.ask_reachable(query, query_ms)
                    {
                        output = Ok(partial);
                        holds_alerts = true;
                    }
                    output.map_err(RuleError::from).and_then(points_of)
                }
                Ok(RuleQuery::Logs(metric)) => state.log_points(&metric.clone(), query_ms, querier),
                Ok(RuleQuery::Records(search)) => state.search(&search.clone(), self.interval, query_ms, querier),
                Err(invalid) => Err(RuleError::Invalid(invalid.reason.clone())),
            };
            let mut expander = Expander::new(querier, &self.external, query_ms);
            let samples = points.and_then(|mut points| {
                self.check_limit(points.len())?;
                if let Some(limit) = self.alert_limit.or_else(|| state.search_limit())
                    && state.is_alerting()
                {
                    limit.apply(&mut points, query_ms);
                }
                if !self.is_removed {
                    state.resume(now_ms, self.interval);
                }
                if holds_alerts {
                    state.history.extend_grace(now_ms + 1);
                }
                state.take(points, now_ms, &mut expander)
            });
            // A later rule may ask for them at once.
            let error = samples.map(|samples| state.write(samples, query_ms, sink)).err();
            let error = error.map(|error| error.to_string()).or(state.late_error.take());
            state.history.alerts.retain(|_, alert| !alert.is_expired(now_ms, is_receiver_behind));
            state.history.forget_oldest_ends();
            let name = state.rule.name();
            if let Some(error) = error.as_ref().filter(|error| state.error.as_ref() != Some(error)) {
                evaluated.failed.push((name.to_owned(), error.clone()));
            }
            if let Some(error) = &expander.failure
                && state.template_error.is_none()
            {
                evaluated.failed_templates.push((name.to_owned(), error.clone()));
            }
            state.error = error;
            state.template_error = expander.failure;
        }
        self.rules = rules;
        evaluated.to_send = self.take_due(now_ms, querier.resend_interval());
        evaluated.is_changed = self.digest() != before;
        self.evaluated_ms = now_ms;
        evaluated
    }

    pub(crate) fn check_limit(&self, series: usize) -> Result<(), RuleError> {
        if self.limit > 0 && series > self.limit {
            return Err(RuleError::Limit(format!("{series} series exceed the group's limit of {}", self.limit)));
        }
        Ok(())
    }

    /// The alerts to send. Firing alerts of the same name go along, because a webhook takes a message for the whole
    /// state of its group.
    fn take_due(&mut self, now_ms: i64, resend_interval: Duration) -> Vec<Alert> {
        let due = self.alerts().filter(|alert| alert.is_due(now_ms, resend_interval));
        let names: BTreeSet<String> = due.map(|alert| alert.labels.get("alertname").to_owned()).collect();
        let mut to_send = Vec::new();
        for state in self.rules.iter_mut().filter(|state| names.contains(state.rule.name())) {
            let links = state.rule.query.as_ref().ok().map(Links::new);
            for alert in state.history.alerts.values_mut() {
                if alert.state == AlertState::Firing || alert.is_due(now_ms, resend_interval) {
                    alert.sent_ms = Some(now_ms);
                    let link = links.as_ref().map(|links| links.path(alert, now_ms));
                    to_send.push(Alert { link, ..alert.clone() });
                }
            }
        }
        to_send
    }

    pub(crate) fn alerts(&self) -> impl Iterator<Item = &Alert> {
        self.rules.iter().flat_map(|state| state.history.alerts.values())
    }

    /// Changes when the state must be saved. Values and annotations change all the time, and do not count.
    fn digest(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        for alert in self.alerts() {
            (&alert.labels, alert.state, alert.active_ms, alert.missing_ms).hash(&mut hasher);
        }
        for state in &self.rules {
            state.history.evaluated.hash(&mut hasher);
        }
        hasher.finish()
    }

    /// Notes how long the last evaluation took.
    pub fn note_duration(&mut self, took: Duration) {
        self.took = took;
    }

    /// A snapshot of its state.
    pub fn view(&self) -> GroupView {
        GroupView {
            name: self.name.clone(),
            file: self.file.clone(),
            interval: self.interval,
            limit: self.limit,
            took: self.took,
            evaluated_ms: self.evaluated_ms,
            rules: self
                .rules
                .iter()
                .map(|state: &RuleState| RuleView {
                    rule: state.rule.clone(),
                    alerts: state.history.alerts.values().filter(|alert| alert.is_active()).cloned().collect(),
                    error: state.error.clone().or_else(|| self.missing.clone()),
                })
                .collect(),
        }
    }

    /// How long a receiver may consider an alert valid without an update.
    pub fn validity(&self) -> Duration {
        4 * self.interval.max(RESEND_INTERVAL)
    }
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

impl History {
    /// The alerts of the previous run.
    pub(crate) fn restored(alerts: BTreeMap<LabelSet, Alert>, evaluated: Option<Sequences>) -> History {
        let written = alert_samples(&alerts).into_iter().map(|(labels, _)| labels).collect();
        History { alerts, written, evaluated, is_restored: true, ..History::default() }
    }

    pub(crate) fn has_state(&self) -> bool {
        !self.alerts.is_empty() || self.evaluated.is_some()
    }

    /// Bounds the resolved alerts of a rule whose labels keep changing. The end of each has been sent at least once.
    fn forget_oldest_ends(&mut self) {
        let mut ends: Vec<i64> = self.alerts.values().filter_map(resolved_at_ms).collect();
        let Some(index) = ends.len().checked_sub(ENDED_ALERTS_MAX) else { return };
        let oldest_ms = *ends.select_nth_unstable(index).1;
        self.alerts
            .retain(|_, alert| resolved_at_ms(alert).is_none_or(|at_ms| at_ms >= oldest_ms) || alert.sent_ms.is_none());
    }

    pub(crate) fn extend_grace(&mut self, until_ms: i64) {
        self.grace_until_ms = self.grace_until_ms.max(Some(until_ms));
    }

    /// Ends the wait for series after a restart.
    pub(crate) fn end_grace(&mut self) {
        self.grace_until_ms = None;
    }

    pub(crate) fn update(
        &mut self,
        rule: &AlertRule,
        seen: BTreeMap<LabelSet, (f64, Vec<(String, String)>)>,
        now_ms: i64,
    ) {
        let is_in_grace = self.grace_until_ms.is_some_and(|until| now_ms < until);
        self.alerts.retain(|labels, alert| {
            if seen.contains_key(labels) {
                return true;
            }
            if is_in_grace && alert.is_active() {
                // It may have ended during the downtime, so it is not announced again yet.
                alert.sent_ms = alert.fired_ms.and(alert.sent_ms.or(Some(now_ms)));
                return true;
            }
            alert.miss(rule.keep_firing, now_ms)
        });
        for (labels, (value, annotations)) in seen {
            let known = self.alerts.remove(&labels).filter(Alert::is_active);
            let mut alert = known.unwrap_or_else(|| Alert {
                labels: labels.clone(),
                annotations: Vec::new(),
                value,
                state: AlertState::Pending,
                active_ms: now_ms,
                fired_ms: None,
                link: None,
                earliest_ms: now_ms,
                missing_ms: None,
                sent_ms: None,
            });
            alert.value = value;
            alert.annotations = annotations;
            alert.see(rule.hold, now_ms);
            self.alerts.insert(labels, alert);
        }
    }
}

/// Returns when the alert resolved, if it has.
fn resolved_at_ms(alert: &Alert) -> Option<i64> {
    if let AlertState::Resolved { at_ms } = alert.state { Some(at_ms) } else { None }
}

impl RuleState {
    pub(crate) fn new(rule: Rule) -> RuleState {
        let error = rule.query.as_ref().err().map(|invalid| invalid.reason.clone());
        let (history, template_error, rests_until, late_error) = Default::default();
        RuleState {
            rule,
            history,
            error,
            template_error,
            rests_until,
            late_error,
            is_approximate: false,
            is_sampled: false,
        }
    }

    /// Takes over the history of its predecessor. Arrivals of log records say nothing about those of spans.
    pub(crate) fn inherit(&mut self, old: RuleState) {
        self.history = old.history;
        if self.rule.search().zip(old.rule.search()).is_some_and(|(new, old)| new.signal != old.signal) {
            self.history.evaluated = None;
        }
        if self.rule.search().zip(old.rule.search()).is_none_or(|(new, old)| !new.is_same(old)) {
            (self.history.late, self.history.groups) = Default::default();
        }
    }

    fn is_resting(&self, querier: &dyn Querier) -> bool {
        !self.rests_until.is_zero() && querier.monotonic() < self.rests_until
    }

    fn search(
        &mut self,
        search: &Search,
        interval: Duration,
        time_ms: i64,
        querier: &dyn Querier,
    ) -> Result<Vec<Point>, RuleError> {
        let (Some(records), begun) = (querier.records(), querier.monotonic()) else { return Ok(Vec::new()) };
        if let Some(error) = self.error.as_ref()
            && self.is_resting(querier)
        {
            return Err(RuleError::Repeated(error.clone()));
        }
        let request = search.request(time_ms)?;
        let newest = records.newest_sequences(search.signal);
        let alerted = self.history.alerts.values().filter(|alert| alert.is_active());
        let alerted = alerted.filter_map(|alert| search.group(&request, &alert.labels));
        let alerted: Vec<_> = alerted.collect();
        let groups = &mut self.history.groups;
        let mut table = groups.search(request.clone(), newest.clone(), alerted.iter().cloned(), records);
        let has_too_many = table.as_ref().is_ok_and(|table| table.rows.len() > SEARCH_ROWS_MAX);
        if has_too_many && matches!(self.rule.kind, RuleKind::Alert(_)) {
            table = groups.search(search.worst_rows(request.clone()), newest.clone(), alerted.into_iter(), records);
        }
        if table.is_ok()
            && let RuleKind::Alert(rule) = &self.rule.kind
            && self.rule.includes_late_records()
            && let Some(after) = newest.and_then(|newest| self.history.evaluated.replace(newest))
        {
            let evaluated = self.history.late.update(
                search,
                &request,
                after.clone(),
                Schedule { interval, hold: rule.hold },
                querier,
            );
            self.history.late_failures =
                if evaluated.is_ok() { 0 } else { (self.history.late_failures + 1) % LATE_ATTEMPTS_MAX };
            if self.history.late_failures > 0 {
                self.history.evaluated = Some(after);
            }
            self.late_error = evaluated.err().map(|reason| format!("late records were not evaluated: {reason}"));
        }
        let ended = querier.monotonic();
        let took = ended.saturating_sub(begun);
        self.rests_until = if took > SLOW_SEARCH { ended + took * REST_FACTOR } else { Duration::ZERO };
        if table.is_ok() {
            // The next window must begin before this one ends.
            self.rests_until = self.rests_until.min(begun + search.window.saturating_sub(interval));
        }
        let table = table?;
        self.is_approximate = table.is_approximate;
        self.is_sampled = table.is_sampled;
        let mut points = search.points(&table, time_ms)?;
        points.retain(|point| matches!(self.rule.kind, RuleKind::Record(_)) || search.raises_alert(point.value));
        self.history.late.add_to(&mut points, time_ms);
        Ok(points)
    }

    fn log_points(&mut self, metric: &LogMetric, time_ms: i64, querier: &dyn Querier) -> Result<Vec<Point>, RuleError> {
        let Some(records) = querier.records() else { return Ok(Vec::new()) };
        let result = records.log_metric(metric, Steps { first_ms: time_ms, last_ms: time_ms, step_ms: 1_000 })?;
        self.is_approximate = result.is_approximate;
        self.is_sampled = result.is_sampled;
        let points = result.series.into_iter().filter_map(|series| {
            Some(Point { value: *series.samples.values.first()?, labels: series.labels, time_ms, histogram: None })
        });
        Ok(points.collect())
    }

    /// The last row of a full result stands for all further ones.
    fn search_limit(&self) -> Option<AlertLimit> {
        let search = self.rule.search()?;
        Some(AlertLimit { count: SEARCH_ROWS_MAX - 1, is_lower_worse: search.is_lower_worse })
    }

    fn is_alerting(&self) -> bool {
        matches!(self.rule.kind, RuleKind::Alert(_))
    }

    fn annotations(&self, rule: &AlertRule, point: &Point, expander: &mut Expander<'_>) -> Vec<(String, String)> {
        if let Some(summary) = overflow::summary(point) {
            return vec![("summary".to_owned(), summary)];
        }
        let mut annotations = Vec::new();
        for (name, template) in &rule.annotations {
            annotations.push((name.clone(), expander.expand(&rule.name, template, &point.labels, point_number(point))));
        }
        if self.is_approximate && annotations.iter().all(|(name, _)| name != APPROXIMATE) {
            annotations.push((APPROXIMATE.to_owned(), APPROXIMATE_TEXT.to_owned()));
        }
        if self.is_sampled && annotations.iter().all(|(name, _)| name != SAMPLED) {
            annotations.push((SAMPLED.to_owned(), SAMPLED_TEXT.to_owned()));
        }
        annotations
    }

    /// Prepares restored alerts for their first evaluation.
    fn resume(&mut self, now_ms: i64, interval: Duration) {
        let (RuleKind::Alert(rule), true) = (&self.rule.kind, std::mem::take(&mut self.history.is_restored)) else {
            return;
        };
        self.history.grace_until_ms = Some(now_ms + millis(GRACE_MAX.min(2 * interval)));
        let oldest_ms = now_ms - ABSENCE_MAX_MS - millis(rule.hold);
        self.history.alerts.retain(|_, alert| alert.state != AlertState::Pending || alert.active_ms >= oldest_ms);
    }

    fn take(&mut self, points: Vec<Point>, now_ms: i64, expander: &mut Expander<'_>) -> Result<Samples, RuleError> {
        match &self.rule.kind {
            RuleKind::Record(name) => {
                let mut samples = BTreeMap::new();
                for point in points {
                    let labels = with(&point, &self.rule.labels, (NAME_LABEL, name), expander);
                    if samples.insert(labels.clone(), (point.value, point.histogram.as_ref().map(recorded))).is_some() {
                        return Err(RuleError::Invalid(format!("two series have the same labels: {labels:?}")));
                    }
                }
                Ok(samples.into_iter().collect())
            }
            RuleKind::Alert(rule) => {
                // Labels identify alerts, so they are expanded before annotations can use up the allowance.
                let all_labels: Vec<LabelSet> = points
                    .iter()
                    .map(|point| with(point, &self.rule.labels, ("alertname", &rule.name), expander))
                    .collect();
                let mut seen = BTreeMap::new();
                let mut late = Vec::new();
                let mut ongoing = Vec::new();
                for (point, labels) in points.iter().zip(all_labels) {
                    late.extend(self.history.late.earliest_ms(&point.labels).map(|time_ms| (labels.clone(), time_ms)));
                    ongoing.extend(
                        self.history.late.take_active_ms(&point.labels).map(|time_ms| (labels.clone(), time_ms)),
                    );
                    let value = point_number(point);
                    let annotations = self.annotations(rule, point, expander);
                    if seen.insert(labels.clone(), (value, annotations)).is_some() {
                        return Err(RuleError::Invalid(format!("two series produce the same alert: {labels:?}")));
                    }
                }
                self.history.update(rule, seen, now_ms);
                for (labels, active_ms) in ongoing {
                    self.history.alerts.entry(labels).and_modify(|alert| alert.backdate(rule.hold, active_ms, now_ms));
                }
                for (labels, earliest_ms) in late {
                    self.history.alerts.entry(labels).and_modify(|alert| alert.fire_late(earliest_ms, now_ms));
                }
                Ok(alert_samples(&self.history.alerts))
            }
        }
    }

    fn write(&mut self, samples: Samples, time_ms: i64, sink: &mut LendSink<'_>) {
        sink(&mut |sink| {
            let now: BTreeSet<LabelSet> = samples.iter().map(|(labels, _)| labels.clone()).collect();
            let ended = self.history.written.difference(&now).map(|labels| (labels, SampleValue::Float(STALE)));
            let values = samples.iter().map(|(labels, (value, histogram))| {
                (labels, histogram.as_ref().map_or(SampleValue::Float(*value), SampleValue::Histogram))
            });
            for (labels, value) in values.chain(ended) {
                if let Some(series) = sink.series(labels) {
                    sink.append_sample(series, Sample { time_ms, start_ms: 0, value });
                }
            }
            self.history.written = now;
        });
    }
}

fn alert_samples(alerts: &BTreeMap<LabelSet, Alert>) -> Samples {
    let mut samples = Vec::new();
    for alert in alerts.values().filter(|alert| alert.is_active()) {
        samples.push((series_labels(alert, ALERTS, Some(("alertstate", alert.state.name()))), (1.0, None)));
        let since = Duration::from_millis(alert.active_ms.unsigned_abs()).as_secs_f64();
        samples.push((series_labels(alert, ACTIVE_SINCE, None), (since, None)));
    }
    samples
}

/// Returns the alert's labels with a metric name and an optional extra label.
fn series_labels(alert: &Alert, name: &str, more: Option<(&str, &str)>) -> LabelSet {
    let more = more.into_iter().chain([(NAME_LABEL, name)]).map(|(name, value)| (Arc::from(name), Arc::from(value)));
    LabelSet::new(alert.labels.iter().cloned().chain(more).collect())
}

/// The labels of a series without its name, with those of the rule, and one that no rule can change.
pub(crate) fn with(
    point: &Point,
    added: &[(String, Template)],
    last: (&str, &str),
    expander: &mut Expander<'_>,
) -> LabelSet {
    let mut labels: Vec<(Arc<str>, Arc<str>)> =
        point.labels.iter().filter(|(name, _)| **name != *NAME_LABEL).cloned().collect();
    for (name, template) in added {
        labels.push((Arc::from(&**name), expander.expand(last.1, template, &point.labels, point_number(point)).into()));
    }
    labels.push((last.0.into(), last.1.into()));
    LabelSet::new(labels)
}

#[cfg(test)]
pub(crate) mod tests;
