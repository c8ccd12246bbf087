//! Runs alerting rules over stored data, to show when they would have fired. Nothing is sent or stored.
//!
//! The results of many evaluations come from one range query or one scan ([`source`]). They then go through the same
//! state machine as live answers.
//!
//! Always true:
//! - evaluations are at whole multiples of their step. The step is the group's interval unless the outcome says so;
//! - a record counts at its own time, since the time of its arrival is not stored;
//! - series of the files' recording rules are computed, whether they have a history or not.
//!
//! Start at [`Backtest::run`].

mod source;

use crate::alert::AlertState;
use crate::error::RuleError;
use crate::file::RuleFile;
use crate::group::{Group, History, with};
use crate::limits::BACKTEST_UNMATCHED_MAX;
use crate::limits::{BACKTEST_ALERTS_BYTES_MAX, BACKTEST_SUMMARY_CHARS_MAX, BACKTEST_WINDOW_STEPS_MAX};
use crate::limits::{BACKTEST_ALERTS_MAX, BACKTEST_CHUNK_STEPS, BACKTEST_QUERIES_MAX, BACKTEST_STEPS_MAX};
use crate::querier::Querier;
use crate::rule::{AlertRule, Rule, RuleKind, RuleQuery};
use crate::template::Expander;
use basics::millis;
use model::{LabelSet, QueryWatch};
use promql::{Engine, Point, Series, Steps};
use source::BacktestSource;
use std::collections::BTreeMap;
use std::time::Duration;

/// The stored data of a tenant.
pub trait Archive: Querier + Sync {
    /// Lends an engine over the stored series. What its watch holds is released afterwards.
    ///
    /// # Errors
    /// That of `work`, or why the series cannot be read.
    fn with_engine(&self, work: &mut dyn FnMut(Engine<'_>) -> Result<(), RuleError>) -> Result<(), RuleError>;
}

/// Rule files, and the time over which they are run.
pub struct Backtest<'a> {
    /// Their recording rules serve the alerting rules of all of them.
    pub files: &'a [RuleFile],
    /// In milliseconds, exclusive.
    pub start_ms: i64,
    /// In milliseconds, inclusive.
    pub end_ms: i64,
    /// Groups with a shorter interval are evaluated at this step, rounded up to a multiple of their interval.
    pub step_min: Duration,
}

/// What one alerting rule would have done.
#[derive(Debug, Default)]
pub struct RuleOutcome {
    /// Its file.
    pub file: String,
    /// Its group.
    pub group: String,
    /// The name of its alerts.
    pub name: String,
    /// The interval of its group.
    pub interval: Duration,
    /// The time between two evaluations in this run.
    pub step: Duration,
    /// How many evaluations were made.
    pub evaluations: u64,
    /// The first alerts, by the time at which they became pending.
    pub alerts: Vec<PastAlert>,
    /// About the memory of that list.
    pub alerts_bytes: usize,
    /// How many alerts fired, listed or not.
    pub fired: usize,
    /// How many were pending and did not fire.
    pub only_pending: usize,
    /// The first selectors of its query that matched no series in the whole range. Empty after an error.
    pub unmatched: Vec<String>,
    /// The first reason why an evaluation failed. The alerts are then incomplete.
    pub error: Option<String>,
}

/// The life of one alert. Times are in milliseconds.
#[derive(Debug, Clone, PartialEq)]
pub struct PastAlert {
    /// The labels that identify it.
    pub labels: LabelSet,
    /// When its series appeared.
    pub pending_ms: i64,
    /// When it fired.
    pub fired_ms: Option<i64>,
    /// When it was resolved, or stopped being pending. `None` if it lasts to the last evaluation.
    pub ended_ms: Option<i64>,
    /// Its value when it fired, or else when it became pending.
    pub value: f64,
    /// Its annotation `summary`, `description` or `message` at that time.
    pub summary: String,
}

impl Backtest<'_> {
    /// Runs the valid alerting rules in the order of the files, from the one at place `first` on. Each is run when the
    /// iterator reaches it.
    pub fn run<'a>(&'a self, first: usize, archive: &'a dyn Archive) -> impl Iterator<Item = RuleOutcome> {
        self.alerting().skip(first).map(move |(group, rule, query, alert)| {
            let step_ms = self.step_ms(group, query);
            let outcome = RuleOutcome {
                file: group.file.clone(),
                group: group.name.clone(),
                name: alert.name.clone(),
                interval: group.interval,
                step: Duration::from_millis(step_ms.unsigned_abs()),
                ..RuleOutcome::default()
            };
            let mut run =
                Run { archive, group, rule, alert, history: History::default(), open: BTreeMap::new(), outcome };
            // The times of the queries, which are earlier than the evaluations by the group's offset.
            let start_ms = self.start_ms - millis(group.offset);
            let end_ms = self.end_ms - millis(group.offset);
            let mut first_ms = (start_ms.div_euclid(step_ms) + 1).saturating_mul(step_ms).min(end_ms);
            let mut selectors = BTreeMap::<String, bool>::new();
            while first_ms <= end_ms {
                let last_ms = end_ms.min(first_ms.saturating_add(step_ms.saturating_mul(BACKTEST_CHUNK_STEPS - 1)));
                let steps = Steps { first_ms, last_ms, step_ms };
                let done = archive.with_engine(&mut |engine| {
                    let mut results = BacktestSource::new(self.files, archive, engine);
                    let series = results.series(query, steps)?;
                    for (selector, has_matched) in results.into_selectors() {
                        *selectors.entry(selector).or_default() |= has_matched;
                    }
                    run.follow(&series, steps, engine.watch)
                });
                if let Err(error) = done {
                    run.outcome.error = Some(error.to_string());
                    break;
                }
                first_ms = last_ms.saturating_add(step_ms);
            }
            selectors.retain(|_, has_matched| !*has_matched && run.outcome.error.is_none());
            RuleOutcome { unmatched: selectors.into_keys().take(BACKTEST_UNMATCHED_MAX).collect(), ..run.finish() }
        })
    }

    /// How many rules [`Backtest::run`] has to run.
    pub fn rule_count(&self) -> usize {
        self.alerting().count()
    }

    fn alerting(&self) -> impl Iterator<Item = (&Group, &Rule, &RuleQuery, &AlertRule)> {
        parse_rules(self.files).filter_map(|(group, rule, query)| match &rule.kind {
            RuleKind::Alert(alert) => Some((group, rule, query, alert)),
            RuleKind::Record(_) => None,
        })
    }

    /// The smallest multiple of the group's interval that keeps the work within its limits.
    fn step_ms(&self, group: &Group, query: &RuleQuery) -> i64 {
        let span_ms = self.end_ms - self.start_ms;
        let least_ms = match query {
            RuleQuery::Metrics(_) | RuleQuery::Logs(_) => span_ms / BACKTEST_STEPS_MAX,
            RuleQuery::Records(search) if search.sliding_request(self.end_ms).is_some() => {
                (span_ms / BACKTEST_STEPS_MAX).max(millis(search.window) / BACKTEST_WINDOW_STEPS_MAX)
            }
            RuleQuery::Records(_) => span_ms / BACKTEST_QUERIES_MAX,
        };
        let interval_ms = millis(group.interval);
        // Whole minutes read better than 52 seconds, and allow wider buckets.
        let least_ms = if least_ms > interval_ms.max(30_000) { rounded_up(least_ms, 60_000) } else { least_ms };
        rounded_up(least_ms.max(millis(self.step_min)).max(1), interval_ms)
    }
}

fn rounded_up(number: i64, unit: i64) -> i64 {
    (number.saturating_add(unit - 1) / unit).saturating_mul(unit)
}

fn parse_rules(files: &[RuleFile]) -> impl Iterator<Item = (&Group, &Rule, &RuleQuery)> {
    files.iter().flat_map(|file| &file.groups).flat_map(|group| {
        group.rules.iter().filter_map(move |state| Some((group, &state.rule, state.rule.query.as_ref().ok()?)))
    })
}

/// One rule while it is run.
struct Run<'a> {
    archive: &'a dyn Archive,
    group: &'a Group,
    rule: &'a Rule,
    alert: &'a AlertRule,
    history: History,
    /// The alerts that have not ended.
    open: BTreeMap<LabelSet, PastAlert>,
    outcome: RuleOutcome,
}

impl Run<'_> {
    /// Evaluates the rule at each step, with these series as its results.
    fn follow(&mut self, series: &[Series], steps: Steps, watch: &dyn QueryWatch) -> Result<(), RuleError> {
        let are_labels_fixed = self.rule.labels.iter().all(|(_, template)| template.is_fixed());
        let mut read = vec![0; series.len()];
        let mut present = Vec::new();
        let mut before = Vec::new();
        let mut is_steady = false;
        let mut held = 0;
        for time_ms in step_times(steps) {
            watch.worked(1 + series.len())?;
            self.outcome.evaluations += 1;
            present.clear();
            for (index, (series, read)) in series.iter().zip(&mut read).enumerate() {
                if series.samples.times_ms.get(*read) == Some(&time_ms) {
                    present.extend(self.rule.raises_alert(series.samples.values[*read]).then_some(index));
                    *read += 1;
                }
            }
            // Most evaluations find the same series as the one before, and nothing that waits.
            if is_steady && present == before && (are_labels_fixed || present.is_empty()) {
                continue;
            }
            let mut points = Vec::with_capacity(present.len());
            for index in &present {
                let Series { labels, samples } = &series[*index];
                let at = read[*index] - 1;
                let histogram = samples.histograms.get(at).cloned().flatten();
                points.push(Point { labels: labels.clone(), time_ms, value: samples.values[at], histogram });
            }
            let evaluated = self.evaluate(&points, time_ms, &mut |bytes: isize| {
                held += bytes;
                watch.holds(bytes).and_then(|()| watch.worked(0)).map_err(RuleError::from)
            })?;
            let kept: isize = self.history.alerts.keys().map(alert_bytes).sum();
            watch.holds(kept - std::mem::replace(&mut held, kept))?;
            let mut alerts = self.history.alerts.values();
            is_steady = evaluated.is_ok() && alerts.all(|alert| alert.fired_ms.is_some() && alert.missing_ms.is_none());
            if let Err(error) = evaluated {
                self.outcome.error.get_or_insert_with(|| error.to_string());
            }
            std::mem::swap(&mut present, &mut before);
        }
        Ok(())
    }

    /// The outer error is that of `hold`, and ends the run. After the inner one the alerts stay as they were.
    fn evaluate(
        &mut self,
        points: &[Point],
        query_ms: i64,
        hold: &mut dyn FnMut(isize) -> Result<(), RuleError>,
    ) -> Result<Result<(), RuleError>, RuleError> {
        if let Err(error) = self.group.check_limit(points.len()) {
            return Ok(Err(error));
        }
        let name = &*self.alert.name;
        let now_ms = query_ms + millis(self.group.offset);
        let mut expander = Expander::new(self.archive, &self.group.external, query_ms);
        let mut seen = BTreeMap::new();
        for point in points {
            let labels = with(point, &self.rule.labels, ("alertname", name), &mut expander);
            hold(alert_bytes(&labels))?;
            if seen.insert(labels, point).is_some() {
                return Ok(Err(RuleError::Invalid(format!("two series produce the same alert: {:?}", point.labels))));
            }
        }
        let values =
            seen.iter().map(|(labels, point)| (labels.clone(), (crate::querier::point_number(point), Vec::new())));
        self.history.update(self.alert, values.collect(), now_ms);
        self.history.alerts.retain(|_, alert| alert.is_active());
        for (_, past) in self.open.extract_if(.., |labels, _| !self.history.alerts.contains_key(labels)) {
            self.outcome.add(PastAlert { ended_ms: Some(now_ms), ..past });
        }
        let annotation = ["summary", "description", "message"]
            .into_iter()
            .find_map(|key| self.alert.annotations.iter().find(|(name, _)| name == key));
        let template = annotation.map(|(_, template)| template);
        for (labels, alert) in &self.history.alerts {
            if self.open.get(labels).is_some_and(|past| past.fired_ms == alert.fired_ms) {
                continue;
            }
            hold(0)?;
            let count = if alert.state == AlertState::Firing { self.outcome.fired } else { self.outcome.only_pending };
            let shown = if count < BACKTEST_ALERTS_MAX { template.zip(seen.get(labels)) } else { None };
            let summary = shown.map(|(template, point)| expander.expand(name, template, &point.labels, alert.value));
            let past = PastAlert {
                labels: labels.clone(),
                pending_ms: alert.active_ms,
                fired_ms: alert.fired_ms,
                ended_ms: None,
                value: alert.value,
                summary: summary.unwrap_or_default().chars().take(BACKTEST_SUMMARY_CHARS_MAX).collect(),
            };
            self.open.insert(labels.clone(), past);
        }
        Ok(Ok(()))
    }

    fn finish(mut self) -> RuleOutcome {
        for past in self.open.into_values() {
            self.outcome.add(past);
        }
        self.outcome.alerts.sort_by_key(|past| past.pending_ms);
        self.outcome
    }
}

impl RuleOutcome {
    fn add(&mut self, past: PastAlert) {
        let count = if past.fired_ms.is_some() { &mut self.fired } else { &mut self.only_pending };
        *count += 1;
        let bytes = self.alerts_bytes + alert_bytes(&past.labels).unsigned_abs();
        if *count <= BACKTEST_ALERTS_MAX && bytes <= BACKTEST_ALERTS_BYTES_MAX {
            self.alerts_bytes = bytes;
            self.alerts.push(past);
        }
    }
}

/// About the memory of an alert with these labels, with its summary.
fn alert_bytes(labels: &LabelSet) -> isize {
    let bytes: usize = labels.iter().map(|(name, value)| 128 + name.len() + value.len()).sum();
    isize::try_from(1_024 + 2 * bytes).unwrap_or(isize::MAX)
}

fn step_times(Steps { first_ms, last_ms, step_ms }: Steps) -> impl Iterator<Item = i64> {
    std::iter::successors(Some(first_ms), move |time_ms| time_ms.checked_add(step_ms))
        .take_while(move |time_ms| *time_ms <= last_ms)
}

#[cfg(test)]
mod tests;
