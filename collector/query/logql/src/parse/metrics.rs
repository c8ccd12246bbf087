//! Metric queries: range aggregations are read here, and everything around them is PromQL.
//!
//! LogQL has the aggregations, operators and vector matching of PromQL, so those tokens are copied and left to its parser.
//! Only the names are checked: PromQL's own functions and selectors mean nothing here.

use super::Parser;
use crate::change::{Action, Change};
use crate::entry::DERIVED_LABELS;
use crate::error::{LogqlError, unsupported};
use crate::labels::sanitized;
use crate::limits::RANGES_MAX;
use crate::query::{Grouping, LogQuery, MetricQuery, RangeFunction, RangeQuery, Stage, Statistic};
use crate::tokens::Kind;
use model::{Amount, AmountKind, NAME_LABEL};
use std::time::Duration;

/// The functions and keywords that mean the same in PromQL.
const SHARED_WORDS: [&str; 17] = [
    "sum",
    "avg",
    "min",
    "max",
    "count",
    "stddev",
    "stdvar",
    "topk",
    "bottomk",
    "sort",
    "sort_desc",
    "label_replace",
    "vector",
    "and",
    "or",
    "unless",
    "bool",
];
/// The keywords that a list of labels may follow.
const BEFORE_LABELS: [&str; 6] = ["by", "without", "on", "ignoring", "group_left", "group_right"];
const SHARED_SYMBOLS: [&str; 15] = ["(", ")", ",", "+", "-", "*", "/", "%", "^", "==", "!=", ">", ">=", "<", "<="];

/// Counts lines, and is PromQL's `absent` of that count.
const ABSENT: &str = "absent_over_time";

const COUNTER_RATE: RangeFunction = RangeFunction::OfEach(Statistic::CounterRate);

/// Each range aggregation: what it computes over lines, and what over unwrapped values.
const RANGE_FUNCTIONS: [(&str, Option<RangeFunction>, Option<RangeFunction>); 15] = [
    (ABSENT, Some(RangeFunction::Count), Some(RangeFunction::Count)),
    ("count_over_time", Some(RangeFunction::Count), None),
    ("rate", Some(RangeFunction::Rate), Some(RangeFunction::SumRate)),
    ("rate_counter", None, Some(COUNTER_RATE)),
    ("bytes_over_time", Some(RangeFunction::Bytes), None),
    ("bytes_rate", Some(RangeFunction::BytesRate), None),
    ("sum_over_time", None, Some(RangeFunction::Sum)),
    ("avg_over_time", None, Some(RangeFunction::Average)),
    ("min_over_time", None, Some(RangeFunction::Min)),
    ("max_over_time", None, Some(RangeFunction::Max)),
    ("first_over_time", None, Some(RangeFunction::OfEach(Statistic::First))),
    ("last_over_time", None, Some(RangeFunction::OfEach(Statistic::Last))),
    ("stdvar_over_time", None, Some(RangeFunction::OfEach(Statistic::Variance))),
    ("stddev_over_time", None, Some(RangeFunction::OfEach(Statistic::Deviation))),
    ("quantile_over_time", None, Some(RangeFunction::OfEach(Statistic::Quantile(f64::NAN)))),
];

impl Parser<'_> {
    pub(super) fn metric_query(&mut self) -> Result<MetricQuery, LogqlError> {
        let mut query = MetricQuery { promql: String::new(), ranges: Vec::new() };
        // The index of the token after `sum` or `sum by (…)`, and that grouping.
        let mut sum: Option<(usize, Option<Grouping>)> = None;
        if self.peek().kind == Kind::End {
            return Err(self.expected("a selector such as {service_name=\"cart\"}"));
        }
        while self.peek().kind != Kind::End {
            let token = self.peek().clone();
            let first = self.at;
            let padding = token.offset.saturating_sub(query.promql.len());
            query.promql.extend(std::iter::repeat_n(' ', padding));
            let word = token.written.to_ascii_lowercase();
            if let Some((_, of_lines, of_values)) = RANGE_FUNCTIONS.iter().find(|(name, ..)| *name == word) {
                if query.ranges.len() == RANGES_MAX {
                    return Err(self.error_here(format!("a query can have at most {RANGES_MAX} range aggregations")));
                }
                let mut range = self.range_query(*of_lines, *of_values)?;
                if let Some((_, before)) = sum.take().filter(|(at, _)| at + 1 == first) {
                    self.group_as_sum(&mut range, before)?;
                }
                let metric = format!("_{}", query.ranges.len());
                if word == ABSENT {
                    range.grouping = Grouping::By(Vec::new());
                    query.promql.push_str(&format!("absent({metric}{{{}}})", equalities(&range.logs)));
                } else {
                    query.promql.push_str(&metric);
                }
                query.promql.push(' ');
                if let Grouping::Without(_) = range.grouping {
                    let unnamed = DERIVED_LABELS.into_iter().filter(|name| !self.names_label(name)).collect();
                    range.logs.stages.push(Stage::Change(Change(Action::DropDerived(unnamed))));
                }
                query.ranges.push(range);
            } else if BEFORE_LABELS.contains(&&*word) && self.ahead(1).is("(") {
                self.at += 1;
                let labels = self.labels()?;
                let names: Vec<String> = labels.iter().map(|name| quoted(name)).collect();
                query.promql.push_str(&format!("{word}({})", names.join(",")));
                if let Some((at, grouping)) = sum.as_mut().filter(|(at, _)| *at == first) {
                    *at = self.at;
                    *grouping = Some(build_grouping(&word, labels));
                }
            } else {
                // The exact result is the best approximation.
                let word = if word == "approx_topk" { "topk".to_owned() } else { word };
                self.check_shared(&word)?;
                self.at += 1;
                query.promql.push_str(if token.kind == Kind::Name { &word } else { token.written });
                if word == "sum" {
                    sum = Some((self.at, None));
                }
            }
        }
        Ok(query)
    }

    /// Whether the query names a label anywhere, as in `by (…)`, in a filter or in an argument of `label_replace`.
    fn names_label(&self, name: &str) -> bool {
        self.tokens.iter().any(|token| match &token.kind {
            Kind::Name => sanitized(token.written) == name,
            Kind::Text(text) => text == name,
            Kind::Number | Kind::Flag | Kind::Symbol | Kind::End => false,
        })
    }

    fn check_shared(&self, word: &str) -> Result<(), LogqlError> {
        match self.peek().kind {
            Kind::Text(_) | Kind::Number => Ok(()),
            Kind::Symbol if SHARED_SYMBOLS.contains(&word) => Ok(()),
            Kind::Name if SHARED_WORDS.contains(&word) || BEFORE_LABELS.contains(&word) => Ok(()),
            Kind::Name if self.ahead(1).is("(") => {
                let example = "service=cart | stats p95(took), count_distinct(user) by 1m";
                Err(self.error_here(unsupported(&format!("the function `{word}`"), example)))
            }
            Kind::Name if self.at == 0 => Err(self.error_here(
                "a query must begin with a selector, such as {service_name=\"cart\"} |= \"timeout\"; for Outrigger's \
                 own search language, use `outrigger logs` or /api/v1/logs/search",
            )),
            Kind::Name | Kind::Symbol | Kind::Flag | Kind::End => {
                Err(self.expected("a number, an operator, or an aggregation such as count_over_time({…}[5m])"))
            }
        }
    }

    /// If the range aggregation just read is all that its `sum` holds, it only needs the labels that the sum keeps.
    fn group_as_sum(&mut self, range: &mut RangeQuery, before: Option<Grouping>) -> Result<(), LogqlError> {
        let end = self.at;
        if range.function.is_additive() && self.take(")") {
            range.grouping = before.or(self.grouping()?).unwrap_or(Grouping::By(Vec::new()));
        }
        self.at = end;
        Ok(())
    }

    fn range_query(
        &mut self,
        of_lines: Option<RangeFunction>,
        mut of_values: Option<RangeFunction>,
    ) -> Result<RangeQuery, LogqlError> {
        let name = self.peek().clone();
        self.at += 1;
        self.expect("(")?;
        if let Some(RangeFunction::OfEach(Statistic::Quantile(share))) = &mut of_values {
            let written = self.peek().written.parse().ok().filter(|share| (0.0..=1.0).contains(share));
            *share = written.ok_or_else(|| self.expected("a quantile from 0 to 1, such as 0.95"))?;
            self.at += 1;
            self.expect(",")?;
        }
        let mut logs = self.log_query()?;
        self.expect("[")?;
        let range = Duration::from_nanos(self.duration()?.unsigned_abs());
        if range.is_zero() {
            return Err(self.error_here("a range must be longer than 0"));
        }
        self.expect("]")?;
        let offset_nanos = match self.take("offset") {
            true if self.take("-") => -self.duration()?,
            true => self.duration()?,
            false => 0,
        };
        self.stages(&mut logs)?;
        self.expect(")")?;
        let is_unwrapped = logs.stages.iter().any(is_unwrap);
        // It removes its label, which the filters after it may still test. A line without a sample never counts anyway.
        logs.stages.sort_by_key(is_unwrap);
        let refuse = |problem: &str| LogqlError::at(self.text, name.offset, format!("{} {problem}", name.written));
        let function = if is_unwrapped {
            of_values.ok_or_else(|| refuse("does not support unwrap"))?
        } else {
            of_lines.ok_or_else(|| refuse("needs a label to unwrap, such as | unwrap took"))?
        };
        if (function.is_additive() || function == COUNTER_RATE) && (self.peek().is("by") || self.peek().is("without")) {
            return Err(refuse("does not support grouping; wrap it in sum by (…) (…)"));
        }
        let grouping = self.grouping()?.unwrap_or(Grouping::Without(Vec::new()));
        Ok(RangeQuery { logs, function, range, offset_nanos, grouping })
    }

    fn grouping(&mut self) -> Result<Option<Grouping>, LogqlError> {
        let word = self.peek().written.to_ascii_lowercase();
        if !self.take("by") && !self.take("without") {
            return Ok(None);
        }
        Ok(Some(build_grouping(&word, self.labels()?)))
    }

    /// Labels in parentheses, or none.
    fn labels(&mut self) -> Result<Vec<Box<str>>, LogqlError> {
        self.expect("(")?;
        if self.take(")") { Ok(Vec::new()) } else { self.nested(|parser| parser.list(Self::label)) }
    }

    /// In nanoseconds, and not negative.
    fn duration(&mut self) -> Result<i64, LogqlError> {
        let amount = Amount::parse(self.peek().written).filter(|amount| amount.kind == AmountKind::Duration);
        #[expect(clippy::cast_possible_truncation, reason = "the cast saturates at 292 years")]
        let nanos = amount.map(|amount| amount.quantity as i64);
        let nanos = nanos.ok_or_else(|| self.expected("a duration such as 5m"))?;
        self.at += 1;
        Ok(nanos)
    }
}

/// Whether the stage is `| unwrap`.
fn is_unwrap(stage: &Stage) -> bool {
    matches!(stage, Stage::Change(Change(Action::Unwrap(..))))
}

/// The matchers of a selector that name one value, as PromQL. `absent` makes labels of them.
fn equalities(logs: &LogQuery) -> String {
    let equalities = logs.equalities().filter(|(name, _)| *name != NAME_LABEL).map(|(name, value)| {
        let value = value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
        format!("{}=\"{value}\"", quoted(name))
    });
    equalities.collect::<Vec<_>>().join(",")
}

/// The name of a label as PromQL needs it.
fn quoted(name: &str) -> String {
    if name.is_ascii() { name.to_owned() } else { format!("\"{name}\"") }
}

fn build_grouping(keyword: &str, labels: Vec<Box<str>>) -> Grouping {
    if keyword == "by" { Grouping::By(labels) } else { Grouping::Without(labels) }
}
