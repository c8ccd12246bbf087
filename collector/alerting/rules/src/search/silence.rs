//! Searches that notice the absence of records.
//!
//! A `stats … by` has no row for a group without records, so `where n < 5` would miss a service that has stopped. A rule
//! therefore remembers its groups, and has the query engine add a row with 0 for each silent one. The memory is not saved:
//! the first evaluation rebuilds it from the stored records.

use super::{
    Arrivals, GroupTexts, Records, Role, Search, SearchRequest, Sequences, Table, is_aggregate, label_name,
    output_columns,
};
use crate::error::RuleError;
use crate::limits::{SEARCH_GROUPS_MAX, SEARCH_LABEL_BYTES_MAX};
use basics::millis;
use model::{Comparison, Field, Filter, LabelSet, Literal, Pipe, TextTarget, TimeRange};
use std::collections::BTreeMap;

/// If the whole retention cannot be searched in time, this fraction of it is. The groups of the saved alerts are added then.
const SHORT_LOOK_BACK: u32 = 24;

/// What the `where` pipes after the last aggregate make of a row without records.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct ZeroVerdict {
    /// They do not rule it out.
    may_pass: bool,
    /// One of them tests a count.
    tests_count: bool,
    /// The only aggregate is a `stats … by`. A second one would count the added rows.
    has_groups: bool,
}

impl ZeroVerdict {
    pub(super) fn from_pipes(pipes: &[Pipe]) -> ZeroVerdict {
        let aggregates: Vec<&Pipe> = pipes.iter().filter(|pipe| is_aggregate(pipe)).collect();
        let has_groups = matches!(aggregates[..], [Pipe::Stats { groups, .. }] if !groups.is_empty());
        let mut at_zero = ZeroVerdict { may_pass: true, tests_count: false, has_groups };
        for (index, pipe) in pipes.iter().enumerate().skip(pipes.iter().rposition(is_aggregate).unwrap_or(0)) {
            if let Pipe::Where(filter) = pipe {
                let verdict = verdict(filter, &output_columns(&pipes[..index]), &mut at_zero.tests_count);
                at_zero.may_pass &= verdict != Some(false);
            }
        }
        at_zero
    }
}

/// Whether a row without records passes a filter. `None` if that depends on its group.
fn verdict(filter: &Filter, columns: &[(String, Role)], tests_count: &mut bool) -> Option<bool> {
    let (field, holds): (&Field, bool) = match filter {
        Filter::And(parts) | Filter::Or(parts) => {
            let decisive = matches!(filter, Filter::Or(_));
            let all: Vec<_> = parts.iter().map(|part| verdict(part, columns, tests_count)).collect();
            let is_known = all.iter().all(Option::is_some);
            return if all.contains(&Some(decisive)) { Some(decisive) } else { is_known.then_some(!decisive) };
        }
        Filter::Not(inner) => return verdict(inner, columns, tests_count).map(|holds| !holds),
        Filter::Range { field, ends } => {
            let comparisons = ends.each_ref().map(|end| end.to_filter(field));
            return verdict(&Filter::And(comparisons.into()), columns, tests_count);
        }
        Filter::Equals { field, value } => (field, is_zero(value)),
        Filter::OneOf { field, values } => (field, values.iter().any(|value| is_zero(value))),
        Filter::Text { target: TextTarget::Field(field), term } => (field, is_zero(&term.text)),
        Filter::Compare { field, comparison, literal } => {
            let order = match literal {
                Literal::Int(number) => Some(0.cmp(number)),
                Literal::Number(number) => 0.0.partial_cmp(number),
                Literal::Text(_) | Literal::Amount(_) | Literal::Time(_) | Literal::Level(_) => None,
            };
            let holds = order.is_some_and(|order| match comparison {
                Comparison::Less => order.is_lt(),
                Comparison::LessOrEqual => order.is_le(),
                Comparison::Greater => order.is_gt(),
                Comparison::GreaterOrEqual => order.is_ge(),
            });
            (field, holds)
        }
        _ => return None,
    };
    match columns.iter().find(|(name, _)| *name == field.column_name())?.1 {
        Role::Count => {
            *tests_count = true;
            Some(holds)
        }
        // It is missing.
        Role::Statistic => Some(false),
        Role::Label(_) | Role::TimeBucket | Role::Example => None,
    }
}

/// Whether the text is any spelling of the number zero.
fn is_zero(text: &str) -> bool {
    text.parse() == Ok(0.0)
}

impl Search {
    /// Whether a `where` asks for a count that may be 0.
    pub(crate) fn detects_silence(&self) -> bool {
        self.at_zero.may_pass && self.at_zero.tests_count
    }

    /// The group of an alert; `None` if a later pipe has renamed or removed a field of the groups.
    pub(crate) fn group(&self, request: &SearchRequest, labels: &LabelSet) -> Option<GroupTexts> {
        let columns = output_columns(&request.pipes[..=request.pipes.iter().position(is_aggregate)?]);
        columns
            .iter()
            .filter(|(_, role)| matches!(role, Role::Label(_)))
            .map(|column| {
                let value = labels.value(&label_name(&column.0)).map_or("", |value| &**value);
                self.columns.contains(column).then(|| value.into())
            })
            .collect()
    }

    /// Whether rows for silent groups would change the result of an alerting rule.
    pub(crate) fn alerts_on_silent_groups(&self) -> bool {
        self.at_zero.has_groups && self.detects_silence()
    }

    /// Whether rows for silent groups would change the result of a recording rule.
    pub(crate) fn records_silent_groups(&self) -> bool {
        self.at_zero.has_groups && self.at_zero.may_pass && self.is_count()
    }
}

/// The groups of a search.
#[derive(Debug, Clone, Default)]
pub(crate) struct KnownGroups {
    /// Each with the time in milliseconds of the last evaluation that found records of it.
    known: Option<BTreeMap<GroupTexts, i64>>,
    /// The newest sequences at the last evaluation.
    evaluated: Option<Sequences>,
}

impl KnownGroups {
    /// Answers a request with rows for the silent groups, and remembers the others. `alerted` are the groups that have an alert.
    pub(crate) fn search(
        &mut self,
        mut request: SearchRequest,
        newest: Option<Sequences>,
        alerted: impl Iterator<Item = GroupTexts>,
        records: &dyn Records,
    ) -> Result<Table, RuleError> {
        let retention = request.group_retention;
        let now_ms = request.range.end.as_millis();
        if retention.is_zero() {
            return records.search(&request);
        }
        let since = |period, arrivals| {
            let range = TimeRange { start: request.range.start.saturating_sub(period), ..request.range };
            records.search(&SearchRequest { range, arrivals, ..request.clone() }).map(|table| table.groups)
        };
        let earlier = match (&self.known, self.evaluated.take()) {
            (None, _) => since(retention, Arrivals::All).or_else(|_| {
                since(retention / SHORT_LOOK_BACK, Arrivals::All).map(|groups| alerted.chain(groups).collect())
            })?,
            // A group may so far have sent only a backlog. Failing to find it must not stop the rule.
            (Some(_), Some(after)) if Some(&after) != newest.as_ref() => {
                since(retention, Arrivals::Late { after, before: request.range.start }).unwrap_or_default()
            }
            (Some(_), _) => Vec::new(),
        };
        let known = self.known.get_or_insert_default();
        remember(known, earlier, now_ms);
        self.evaluated = newest;
        known.retain(|_, seen_ms| now_ms.saturating_sub(*seen_ms) <= millis(retention));
        request.expected_groups = known.keys().cloned().collect();
        let mut table = records.search(&request)?;
        remember(known, std::mem::take(&mut table.groups), now_ms);
        Ok(table)
    }
}

fn remember(known: &mut BTreeMap<GroupTexts, i64>, groups: Vec<GroupTexts>, now_ms: i64) {
    for group in groups {
        let is_short = group.iter().map(|text| text.len()).sum::<usize>() <= SEARCH_LABEL_BYTES_MAX;
        if is_short && (known.len() < SEARCH_GROUPS_MAX || known.contains_key(&group)) {
            known.insert(group, now_ms);
        }
    }
}
