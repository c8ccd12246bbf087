//! Validates a rule that a caller wants to save.

use super::threshold::{Direction, RuleSource, Threshold, ThresholdUnit};
use super::{SAVED_RULES_FILE, SavedRule};
use crate::limits::{
    SAVED_RULE_FOR_MINUTES_MAX, SAVED_RULE_NAME_CHARS_MAX, SAVED_RULE_PROMQL_BYTES_MAX,
    SAVED_RULE_PROMQL_REGEX_BYTES_MAX, SAVED_RULE_QUERY_BYTES_MAX, SAVED_RULE_REGEX_BYTES_MAX,
    SAVED_RULE_WINDOW_MINUTES_MAX,
};
use crate::search::StoredRecords;
use basics::Timestamp;
use model::{Environment, Field, Pipe, Present, QueryWatch, RecordField, SeriesError, StatFunction, StatGroup};
use promql::Query;
use rules::{RuleFile, query_text};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::ApiError;
use service::tenant_file::one_line;
use std::sync::atomic::{AtomicIsize, Ordering};
use std::time::Duration;
use wording::Language;

const WINDOW_MINUTES_DEFAULT: u16 = 5;
/// Larger thresholds are no exact numbers in a query.
const THRESHOLD_MAX: f64 = 1e18;

/// A rule to save.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(description = "")]
pub struct NewRule {
    /// The alert name.
    #[schemars(length(min = 1, max = SAVED_RULE_NAME_CHARS_MAX))]
    name: String,
    #[schemars(extend("enum" = ["logs", "spans", "metrics"]))]
    signal: String,
    /// PromQL for `metrics`. Otherwise a search, whose matches are counted, or a search that ends in a `stats` with one
    /// function.
    q: String,
    /// The alert fires while the value is above this threshold. Set either `above` or `below`.
    above: Option<f64>,
    /// The alert fires while the value is below this threshold.
    below: Option<f64>,
    /// The unit of the value and of the threshold.
    #[serde(default)]
    unit: ThresholdUnit,
    /// The period that a search covers; 5 by default. PromQL has its own ranges.
    #[schemars(range(min = 1, max = SAVED_RULE_WINDOW_MINUTES_MAX))]
    window_minutes: Option<u16>,
    /// How long the value must be beyond the threshold before the alert fires.
    #[serde(default)]
    #[schemars(range(max = SAVED_RULE_FOR_MINUTES_MAX))]
    for_minutes: u16,
    /// The `service` label of the alert.
    #[serde(default)]
    service: String,
    /// Limits PromQL to the series of this environment, and to those without one.
    #[serde(default)]
    environment: String,
}

/// Counts the memory of a query's regular expressions, and refuses too much.
#[derive(Default)]
struct RegexBudget(AtomicIsize);

impl From<&SavedRule> for NewRule {
    /// The request that would save this rule again.
    fn from(rule: &SavedRule) -> NewRule {
        let Threshold { direction, value, unit } = rule.threshold;
        NewRule {
            name: rule.name.clone(),
            signal: rule.source.name().to_owned(),
            q: rule.q.clone(),
            above: (direction == Direction::Above).then_some(value),
            below: (direction == Direction::Below).then_some(value),
            unit,
            window_minutes: (rule.source != RuleSource::Metrics).then_some(rule.window_minutes),
            for_minutes: rule.for_minutes,
            service: rule.service.clone(),
            environment: rule.environment.clone(),
        }
    }
}

impl NewRule {
    /// Validates the rule. `by` is its author. An error names the invalid field.
    pub fn checked(self, by: String, now: Timestamp) -> Result<SavedRule, ApiError> {
        let source = RuleSource::from_name(&self.signal)
            .ok_or_else(|| ApiError::parameter("signal", "signal must be logs, spans or metrics"))?;
        if self.for_minutes > SAVED_RULE_FOR_MINUTES_MAX {
            let message =
                format!("the pending period of a saved rule can be at most {SAVED_RULE_FOR_MINUTES_MAX} minutes");
            return Err(ApiError::parameter("for_minutes", message));
        }
        let mut rule = SavedRule {
            name: one_line("name", &self.name, SAVED_RULE_NAME_CHARS_MAX)?,
            source,
            q: self.q.trim().to_owned(),
            threshold: self.threshold()?,
            window_minutes: self.window_minutes(source)?,
            for_minutes: self.for_minutes,
            service: label_value("service", &self.service)?,
            environment: label_value("environment", &self.environment)?,
            by,
            saved_ms: now.as_millis(),
        };
        match source {
            RuleSource::Records(signal) => check_search(&mut rule, Present { signal, ..Present::from(now) })?,
            RuleSource::Metrics => check_promql(&mut rule)?,
        }
        let text = SavedRule::file(std::slice::from_ref(&rule), Language::English);
        let file = RuleFile::parse(SAVED_RULES_FILE, &text, Duration::ZERO);
        let file = StoredRecords::with_empty(|none| file.with_searches_checked(none));
        match file.problems.into_iter().next() {
            Some(problem) => Err(ApiError::parameter("q", problem.message)),
            None => Ok(rule),
        }
    }

    fn threshold(&self) -> Result<Threshold, ApiError> {
        let (direction, value) = match (self.above, self.below) {
            (Some(value), None) => (Direction::Above, value),
            (None, Some(value)) => (Direction::Below, value),
            _ => return Err(ApiError::parameter("above", "a rule needs one threshold; set either above or below")),
        };
        if value.abs() > THRESHOLD_MAX {
            return Err(ApiError::parameter(direction.name(), wording::alerting::threshold_out_of_range()));
        }
        Ok(Threshold { direction, value, unit: self.unit })
    }

    fn window_minutes(&self, source: RuleSource) -> Result<u16, ApiError> {
        let message = match (source, self.window_minutes) {
            (RuleSource::Metrics, None) => return Ok(0),
            (RuleSource::Metrics, Some(_)) => "a PromQL rule has no window; write a range such as [5m]".to_owned(),
            (RuleSource::Records(_), None) => return Ok(WINDOW_MINUTES_DEFAULT),
            (RuleSource::Records(_), Some(minutes @ 1..=SAVED_RULE_WINDOW_MINUTES_MAX)) => return Ok(minutes),
            (RuleSource::Records(_), Some(_)) => {
                format!("the window of a saved rule must be 1 to {SAVED_RULE_WINDOW_MINUTES_MAX} minutes")
            }
        };
        Err(ApiError::parameter("window_minutes", message))
    }
}

/// Checks a text that becomes a label, unless it is empty. A label is a template.
fn label_value(parameter: &'static str, text: &str) -> Result<String, ApiError> {
    if text.is_empty() {
        return Ok(String::new());
    }
    if text.contains("{{") {
        return Err(ApiError::parameter(parameter, wording::alerting::template_in_name(parameter)));
    }
    one_line(parameter, text, SAVED_RULE_NAME_CHARS_MAX)
}

/// Checks the search of a rule, and sets the unit where its function decides that.
fn check_search(rule: &mut SavedRule, present: Present) -> Result<(), ApiError> {
    if !rule.environment.is_empty() {
        let message = "environment applies only to PromQL; add deployment.environment.name=NAME to the search";
        return Err(ApiError::parameter("environment", message));
    }
    if rule.q.is_empty() {
        rule.q = "*".to_owned();
    }
    let q = &rule.q;
    if q.len() > SAVED_RULE_QUERY_BYTES_MAX || search_lang::regex_bytes(q, present) > SAVED_RULE_REGEX_BYTES_MAX {
        return Err(ApiError::parameter("q", wording::alerting::rule_query_too_large()));
    }
    let (filter, pipes) = search_lang::parse_pipeline(q, present)
        .map_err(|error| ApiError::new(error.class(), error.message).in_query(error.span, error.suggestion))?;
    if let Some(field) = filter.conflicting_field() {
        return Err(ApiError::parameter("q", wording::search::conflicting_values(field.column_name())));
    }
    match measured_function(&pipes)? {
        None | Some(StatFunction::Count(_) | StatFunction::CountDistinct(_) | StatFunction::Rate) => {
            rule.threshold.unit = ThresholdUnit::Number;
            check_reachable(rule.threshold)?;
        }
        Some(
            StatFunction::Sum(field)
            | StatFunction::Average(field)
            | StatFunction::Min(field)
            | StatFunction::Max(field)
            | StatFunction::Quantile { field, .. },
        ) => {
            if *field == Field::Record(RecordField::Duration) {
                rule.threshold.unit = ThresholdUnit::Seconds;
                check_reachable(rule.threshold)?;
            }
        }
    }
    // The pipes that the rule adds must not have become part of the caller's text.
    let whole =
        search_lang::parse_pipeline(&rule.query(), present).map_err(|error| ApiError::parameter("q", error.message))?.1;
    if !whole.iter().skip(pipes.len()).any(|pipe| matches!(pipe, Pipe::Where(_))) {
        return Err(ApiError::parameter("q", wording::alerting::incomplete_search()));
    }
    Ok(())
}

/// Checks the threshold of a value that is never negative, such as a count or a duration.
fn check_reachable(threshold: Threshold) -> Result<(), ApiError> {
    let message = match threshold.direction {
        Direction::Below if threshold.value <= 0.0 => wording::alerting::never_below_zero(),
        Direction::Above if threshold.value < 0.0 => wording::alerting::never_negative(),
        Direction::Above | Direction::Below => return Ok(()),
    };
    Err(ApiError::parameter(threshold.direction.name(), message))
}

/// The function whose result is compared; `None` for a search without pipes.
fn measured_function(pipes: &[Pipe]) -> Result<Option<&StatFunction>, ApiError> {
    let Some((last, before)) = pipes.split_last() else { return Ok(None) };
    let are_per_record = before.iter().all(|pipe| matches!(pipe, Pipe::Where(_) | Pipe::Parse { .. }));
    let message = match last {
        Pipe::Stats { groups, .. } if groups.iter().any(|group| matches!(group.by, StatGroup::TimeBucket(_))) => {
            wording::alerting::rule_with_time_buckets()
        }
        Pipe::Stats { columns, .. } if are_per_record && columns.len() == 1 => return Ok(Some(&columns[0].function)),
        _ => wording::alerting::rule_without_single_function(),
    };
    Err(ApiError::parameter("q", message))
}

/// Checks the PromQL of a rule, and limits it to the rule's environment.
fn check_promql(rule: &mut SavedRule) -> Result<(), ApiError> {
    // A query that is valid by itself cannot close the parentheses that the rule puts around it.
    parse_promql(&rule.q)?;
    rule.q = if rule.environment.is_empty() {
        query_text::without_comments(&rule.q)
    } else {
        query_text::in_environment(&rule.q, &Environment(rule.environment.as_str().into()))
    };
    if parse_promql(&rule.q)?.selectors().is_empty() {
        return Err(ApiError::parameter("q", wording::alerting::rule_reads_no_metric()));
    }
    Ok(())
}

fn parse_promql(text: &str) -> Result<Query, ApiError> {
    if text.len() > SAVED_RULE_PROMQL_BYTES_MAX {
        return Err(ApiError::parameter("q", wording::alerting::rule_query_too_large()));
    }
    Query::parse_under(text, &RegexBudget::default()).map_err(|error| ApiError::parameter("q", error.to_string()))
}

impl QueryWatch for RegexBudget {
    fn worked(&self, _samples: usize) -> Result<(), SeriesError> {
        Ok(())
    }

    fn holds(&self, bytes: isize) -> Result<(), SeriesError> {
        let held = self.0.fetch_add(bytes, Ordering::Relaxed).saturating_add(bytes);
        if held > SAVED_RULE_PROMQL_REGEX_BYTES_MAX {
            Err(SeriesError::Stopped(wording::alerting::rule_query_too_large().into()))
        } else {
            Ok(())
        }
    }
}
