//! Divides a log query into a filter on stored records, and the steps that need an [`Entry`](crate::Entry).
//!
//! A condition is part of the filter unless an earlier stage may have changed what it tests. So a line filter after
//! `| json` still uses the index.

use crate::change::Change;
use crate::labels::{Keys, LabelSource, UNKNOWN_LEVEL};
use crate::query::{Condition, Grouping, LogQuery, Stage, Test};
use model::{Comparison, Field, Filter, Level, Literal, TextTarget, UNNAMED_SERVICE};

/// How a log query is answered.
#[derive(Debug, Clone)]
pub struct Plan {
    /// What a stored record must match.
    pub filter: Filter,
    /// What is then done with its entry, in order.
    pub steps: Vec<Step>,
}

/// One step on an entry.
#[derive(Debug, Clone)]
pub enum Step {
    /// Keeps the entry if it matches. [`Field::Body`] is its line, and [`Field::Attribute`] a label by its name.
    Filter(Filter),
    /// Changes it.
    Change(Change),
}

impl LogQuery {
    /// The labels whose keys [`LogQuery::plan`] needs.
    pub fn stored_labels(&self) -> Vec<&str> {
        let mut names = Vec::new();
        for (stage, is_on_stored) in self.placed_stages() {
            if let Stage::Filter(condition) = stage
                && is_on_stored
            {
                condition.labels(&mut names);
            }
        }
        names
    }

    /// Plans the query for a store that has these keys.
    pub fn plan(&self, keys: &Keys) -> Plan {
        let mut filters = Vec::new();
        let mut steps = Vec::new();
        for (stage, is_on_stored) in self.placed_stages() {
            match stage {
                Stage::Filter(condition) if is_on_stored => {
                    filters.push(filter_from_condition(condition, &|name| keys.source(name)))
                }
                Stage::Filter(condition) => {
                    if steps.iter().all(keeps_labels) {
                        filters.extend(by_trace_id(condition));
                    }
                    steps.push(Step::Filter(filter_from_condition(condition, &source_in_entry)));
                }
                Stage::Change(change) => steps.push(Step::Change(change.clone())),
            }
        }
        Plan { filter: Filter::And(filters), steps }
    }

    /// Each stage, and whether it is a condition on what no earlier stage may have changed.
    fn placed_stages(&self) -> impl Iterator<Item = (&Stage, bool)> {
        self.stages.iter().enumerate().map(|(index, stage)| {
            let Stage::Filter(condition) = stage else { return (stage, false) };
            let mut labels = Vec::new();
            condition.labels(&mut labels);
            let is_changed = self.stages[..index].iter().any(|earlier| match earlier {
                Stage::Filter(_) => false,
                Stage::Change(change) if labels.is_empty() => change.may_change_line(),
                Stage::Change(change) => labels.iter().any(|name| change.may_change_label(name)),
            });
            (stage, !is_changed)
        })
    }
}

/// Whether the step leaves existing labels alone, as filters and parsers do.
fn keeps_labels(step: &Step) -> bool {
    !matches!(step, Step::Change(change) if !change.is_parser())
}

impl Plan {
    /// Removes the last steps as far as they cannot change the number of lines in any series of this grouping.
    pub fn keep_steps_for_counting(&mut self, grouping: &Grouping) {
        let Grouping::By(labels) = grouping else { return };
        while let Some(Step::Change(change)) = self.steps.last()
            && !labels.iter().any(|name| change.may_change_label(name))
        {
            self.steps.pop();
        }
    }
}

/// The records that may pass a condition on `trace_id` after parsers, which never replace a record's own id.
fn by_trace_id(condition: &Condition) -> Option<Filter> {
    match condition {
        Condition::Label(name, test @ Test::OneOf(_)) if **name == *"trace_id" => {
            Some(Filter::Or(vec![field_filter(&Field::TraceId, test)?, not(Filter::Exists(Field::TraceId))]))
        }
        _ => None,
    }
}

fn source_in_entry(name: &str) -> LabelSource {
    LabelSource::Fields(vec![Field::Attribute(name.into())])
}

fn filter_from_condition(condition: &Condition, source: &dyn Fn(&str) -> LabelSource) -> Filter {
    match condition {
        Condition::And(parts) => Filter::And(operand_filters(source, parts)),
        Condition::Or(parts) => Filter::Or(operand_filters(source, parts)),
        Condition::Not(inner) => not(filter_from_condition(inner, source)),
        Condition::Line(regex) => Filter::Regex { target: TextTarget::Printed(Field::Body), regex: regex.clone() },
        Condition::LineIp(range) => Filter::InIpRange { field: Field::Body, range: *range },
        Condition::Label(name, test) => label_filter(&source(name), test),
    }
}

/// Translates each operand of an `and` or an `or`.
fn operand_filters(source: &dyn Fn(&str) -> LabelSource, parts: &[Condition]) -> Vec<Filter> {
    parts.iter().map(|part| filter_from_condition(part, source)).collect()
}

/// The records with a value that passes and, if the value for records without one passes, those too.
fn label_filter(source: &LabelSource, test: &Test) -> Filter {
    let (mut any, otherwise, has_value): (Vec<Filter>, _, _) = match source {
        LabelSource::Service => {
            (field_filter(&Field::Service, test).into_iter().collect(), UNNAMED_SERVICE, Filter::Exists(Field::Service))
        }
        LabelSource::Level => {
            let levels = Level::ALL.into_iter().filter(|level| test.passes(level.name()));
            (levels.map(exact_level).collect(), UNKNOWN_LEVEL, level_is(Comparison::GreaterOrEqual, Level::Trace))
        }
        LabelSource::Fields(fields) => {
            let any = fields.iter().filter_map(|field| field_filter(field, test)).collect();
            (any, "", Filter::Or(fields.iter().map(non_empty_filter).collect()))
        }
    };
    if test.passes(otherwise) {
        any.push(not(has_value));
    }
    Filter::Or(any)
}

/// Builds a filter for records in which the field is not empty.
fn non_empty_filter(field: &Field) -> Filter {
    match field {
        // An attribute may exist and print as nothing: an empty string, or a value that was sent empty.
        Field::Attribute(_) => Filter::Regex { target: TextTarget::Printed(field.clone()), regex: "(?s).".into() },
        _ => Filter::Exists(field.clone()),
    }
}

/// Builds a filter for the severities of exactly one level.
fn exact_level(level: Level) -> Filter {
    Filter::And(vec![level_is(Comparison::GreaterOrEqual, level), level_is(Comparison::LessOrEqual, level)])
}

/// `None` when no value but the empty one passes.
fn field_filter(field: &Field, test: &Test) -> Option<Filter> {
    let field = field.clone();
    Some(match test {
        Test::OneOf(values) => {
            let mut values: Vec<Box<str>> = values.iter().filter(|value| !value.is_empty()).cloned().collect();
            match values.len() {
                0 | 1 => Filter::Equals { field, value: values.pop()? },
                _ => Filter::OneOf { field, values },
            }
        }
        Test::Regex(regex) => {
            Filter::Regex { target: TextTarget::Printed(field), regex: regex.plain().as_str().into() }
        }
        Test::Compare(comparison, literal) => {
            Filter::Compare { field, comparison: *comparison, literal: literal.clone() }
        }
        Test::Ip(range) => Filter::InIpRange { field, range: *range },
    })
}

fn level_is(comparison: Comparison, level: Level) -> Filter {
    Filter::Compare { field: Field::Level, comparison, literal: Literal::Level(level) }
}

fn not(filter: Filter) -> Filter {
    Filter::Not(Box::new(filter))
}
