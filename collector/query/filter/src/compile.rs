//! Compiles a filter into conditions: folds terms, simplifies constant parts, and puts cheap conditions first.

use super::compare::{CompareAmount, CompareNumber, CompareText, holds};
use super::compiled::{Condition, Node};
use super::equals::EqualsTest;
use super::ip_range::{InTextTest, WholeValueTest};
use super::level::BySeverity;
use super::number::Number;
use super::one_of::OneOfTest;
use super::service_label::ServiceLabelTest;
use super::text::TextTest;
use crate::error::QueryError;
use crate::limits::{FILTER_CONDITIONS_MAX, FILTER_DEPTH_MAX};
use basics::Timestamp;
use model::limits::{LIST_VALUES_MAX, REGEXES_MAX, WILDCARD_STARS_MAX};
use model::{Comparison, Field, Filter, Literal, RangeEnd, RecordField, TextTarget, TimeRange};

/// Compiles a filter.
pub(crate) fn compile(filter: &Filter) -> Result<Node, QueryError> {
    Compiler { conditions: 0, regexes: 0 }.node(filter, 0)
}

struct Compiler {
    conditions: usize,
    regexes: usize,
}

impl Compiler {
    fn node(&mut self, filter: &Filter, depth: usize) -> Result<Node, QueryError> {
        if depth > FILTER_DEPTH_MAX {
            return Err(QueryError::FilterTooDeep);
        }
        match filter {
            Filter::All => Ok(Node::All),
            Filter::And(parts) => Ok(all_of(self.nodes(parts, depth)?)),
            Filter::Or(parts) => Ok(any_of(self.nodes(parts, depth)?)),
            Filter::Not(inner) => Ok(match self.node(inner, depth + 1)? {
                Node::All => Node::Nothing,
                Node::Nothing => Node::All,
                Node::Not(inner) => *inner,
                other @ (Node::And(_) | Node::Or(_) | Node::Condition(_)) => Node::Not(Box::new(other)),
            }),
            Filter::Text { .. }
            | Filter::Exact { .. }
            | Filter::Wildcard { .. }
            | Filter::Regex { .. }
            | Filter::Equals { .. }
            | Filter::OneOf { .. }
            | Filter::InIpRange { .. }
            | Filter::Exists(_)
            | Filter::Compare { .. }
            | Filter::Range { .. } => {
                self.count(filter)?;
                let by_label =
                    ServiceLabelTest::from_filter(filter).map(|test| Node::Condition(Condition::ServiceLabel(test)));
                Ok(any_of([condition(filter)?].into_iter().chain(by_label).collect()))
            }
        }
    }

    fn count(&mut self, filter: &Filter) -> Result<(), QueryError> {
        self.conditions += 1;
        self.regexes += usize::from(matches!(filter, Filter::Regex { regex, .. } if !is_plain_text(regex)));
        let is_too_long = match filter {
            Filter::OneOf { values, .. } => values.len() > LIST_VALUES_MAX,
            Filter::Wildcard { wildcard, .. } => wildcard.pieces.len() > WILDCARD_STARS_MAX + 1,
            _ => false,
        };
        if self.conditions > FILTER_CONDITIONS_MAX || self.regexes > REGEXES_MAX || is_too_long {
            return Err(QueryError::FilterTooLarge);
        }
        Ok(())
    }

    fn nodes(&mut self, filters: &[Filter], depth: usize) -> Result<Vec<Node>, QueryError> {
        filters.iter().map(|filter| self.node(filter, depth + 1)).collect()
    }
}

/// True for an escaped text. Its program is small, so it does not count as a regular expression.
fn is_plain_text(regex: &str) -> bool {
    let mut letters = regex.chars();
    while let Some(letter) = letters.next() {
        let is_escaped = letter == '\\' && letters.next().is_some_and(regex_syntax::is_meta_character);
        if regex_syntax::is_meta_character(letter) && !is_escaped {
            return false;
        }
    }
    true
}

fn all_of(mut parts: Vec<Node>) -> Node {
    parts.retain(|part| !matches!(part, Node::All));
    if parts.iter().any(|part| matches!(part, Node::Nothing)) {
        return Node::Nothing;
    }
    only_or(parts, Node::All, Node::And)
}

fn any_of(mut parts: Vec<Node>) -> Node {
    parts.retain(|part| !matches!(part, Node::Nothing));
    if parts.iter().any(|part| matches!(part, Node::All)) {
        return Node::All;
    }
    only_or(parts, Node::Nothing, Node::Or)
}

fn only_or(mut parts: Vec<Node>, none: Node, join: fn(Vec<Node>) -> Node) -> Node {
    parts.sort_by_key(cost);
    match parts.pop() {
        None => none,
        Some(only) if parts.is_empty() => only,
        Some(last) => {
            parts.push(last);
            join(parts)
        }
    }
}

/// A filter that is none of All, And, Or and Not.
fn condition(filter: &Filter) -> Result<Node, QueryError> {
    let condition = match filter {
        Filter::Text { target, term } => return Ok(text(target, TextTest::term(term))),
        Filter::Exact { target, term } => return Ok(text(target, TextTest::exact(term))),
        Filter::Wildcard { target, wildcard } => return Ok(text(target, TextTest::wildcard(wildcard))),
        Filter::Regex { target, regex } => return Ok(text(target, TextTest::regex(regex)?)),
        Filter::Equals { field: Field::Time, .. }
        | Filter::OneOf { field: Field::Time, .. }
        | Filter::InIpRange { field: Field::Time, .. } => return Ok(Node::Nothing),
        Filter::Equals { field, value } => Condition::Equals(field.clone(), Box::new(EqualsTest::new(value))),
        Filter::OneOf { values, .. } if values.is_empty() => return Ok(Node::Nothing),
        Filter::OneOf { field, values } => Condition::OneOf(field.clone(), Box::new(OneOfTest::new(values))),
        Filter::InIpRange { field: Field::Body, range } => {
            Condition::IpInText(Field::Body, InTextTest { range: *range })
        }
        Filter::InIpRange { field, range } => Condition::IpRange(field.clone(), WholeValueTest { range: *range }),
        Filter::Exists(Field::Time) => return Ok(Node::All),
        Filter::Exists(field) => Condition::Exists(field.clone()),
        Filter::Compare { field, comparison, literal } => return Ok(comparing(field, *comparison, literal)),
        Filter::Range { field, ends } => return Ok(range(field, ends)),
        Filter::All | Filter::And(_) | Filter::Or(_) | Filter::Not(_) => {
            unreachable!("the caller has looked into these")
        }
    };
    Ok(Node::Condition(condition))
}

/// Times are only compared.
fn text(target: &TextTarget, test: TextTest) -> Node {
    match target {
        TextTarget::Anywhere => Node::Condition(Condition::Anywhere(Box::new(test))),
        TextTarget::Field(Field::Time) | TextTarget::Printed(Field::Time) => Node::Nothing,
        TextTarget::Printed(field) => Node::Condition(Condition::Text(field.clone(), Box::new(test.in_text_form()))),
        TextTarget::Field(field) => Node::Condition(Condition::Text(field.clone(), Box::new(test))),
    }
}

/// A literal of a different kind than the field never matches.
fn comparing(field: &Field, comparison: Comparison, literal: &Literal) -> Node {
    let condition = match (field, literal) {
        (Field::Time, Literal::Time(time)) => Condition::Time { comparison, nanos: time.0 },
        (Field::Record(RecordField::ObservedTime), Literal::Time(time)) => {
            Condition::Observed { comparison, nanos: time.0 }
        }
        (Field::Record(RecordField::Duration), Literal::Amount(literal)) => {
            Condition::Duration(CompareAmount { comparison, literal: *literal, upper: None, memo: Box::default() })
        }
        (Field::Level, Literal::Level(literal)) => {
            Condition::Level(BySeverity::new(|level| holds(comparison, level.cmp(literal))))
        }
        (Field::Time | Field::Level | Field::Record(RecordField::ObservedTime), _)
        | (_, Literal::Time(_) | Literal::Level(_)) => return Node::Nothing,
        (_, Literal::Amount(literal)) => Condition::CompareAmount(
            field.clone(),
            CompareAmount { comparison, literal: *literal, upper: None, memo: Box::default() },
        ),
        (_, Literal::Text(text)) => {
            Condition::CompareText(field.clone(), CompareText { comparison, literal: text.clone(), upper: None })
        }
        (_, Literal::Number(_) | Literal::Int(_)) => match Number::from_literal(literal) {
            Some(literal) => Condition::CompareNumber(
                field.clone(),
                CompareNumber { comparison, literal, upper: None, memo: Box::default() },
            ),
            None => return Node::Nothing,
        },
    };
    Node::Condition(condition)
}

/// Joins the ends into one test, so that the same element of an array has to pass both.
fn range(field: &Field, ends: &[RangeEnd; 2]) -> Node {
    let [mut lower, upper] = ends.each_ref().map(|end| comparing(field, end.comparison, &end.literal));
    let (Node::Condition(joined), Node::Condition(added)) = (&mut lower, &upper) else { return Node::Nothing };
    match (joined, added) {
        (Condition::CompareNumber(_, test), Condition::CompareNumber(_, upper)) => {
            test.upper = Some(Box::new(upper.clone()));
        }
        (Condition::CompareAmount(_, test), Condition::CompareAmount(_, upper)) => {
            test.upper = Some(Box::new(upper.clone()));
        }
        (Condition::CompareText(_, test), Condition::CompareText(_, upper)) => {
            test.upper = Some(Box::new(upper.clone()));
        }
        // A time, a level or a span's duration has only one value.
        _ => return all_of(vec![lower, upper]),
    }
    lower
}

/// Roughly how long a condition takes for each record, to put the cheap ones first.
fn cost(node: &Node) -> u32 {
    match node {
        Node::All | Node::Nothing => 0,
        Node::And(parts) | Node::Or(parts) => parts.iter().map(cost).fold(0, u32::saturating_add),
        Node::Not(inner) => cost(inner),
        Node::Condition(condition) => match condition {
            Condition::Time { .. } | Condition::Level(_) => 1,
            Condition::Observed { .. } | Condition::Duration(_) => 2,
            Condition::Exists(field) => 1 + reading(field),
            Condition::Equals(field, _) => 2 + reading(field),
            Condition::OneOf(field, _) => 3 + reading(field),
            Condition::ServiceLabel(_) => 4,
            Condition::IpRange(field, _) => 5 + reading(field),
            Condition::IpInText(field, _) => 60 + reading(field),
            Condition::CompareText(field, _) => 3 + reading(field),
            Condition::CompareNumber(field, _) => 4 + reading(field),
            Condition::CompareAmount(field, _) => 6 + reading(field),
            Condition::Text(Field::Body | Field::Record(RecordField::Name), _) => 40,
            Condition::Text(field, _) => 10 + reading(field),
            Condition::Anywhere(_) => 80,
        },
    }
}

/// Roughly how long it takes to read a field's value.
fn reading(field: &Field) -> u32 {
    match field {
        Field::Time | Field::Service | Field::ScopeName | Field::Level => 0,
        Field::BodyPath(_) | Field::Record(RecordField::Message) => 30,
        Field::TraceId | Field::SpanId | Field::EventName | Field::Record(_) => 2,
        Field::Body | Field::Attribute(_) | Field::Scoped(..) => 4,
    }
}

/// The time range outside which a filter matches nothing, as far as that is obvious.
pub(crate) fn time_range(filter: &Filter) -> TimeRange {
    match filter {
        Filter::And(parts) => parts.iter().fold(TimeRange::ALL, |range, part| match part {
            // Not deeper: a time in inner parentheses is compared like any other value.
            Filter::Compare { .. } => range.intersect(time_range(part)),
            _ => range,
        }),
        Filter::Compare { field: Field::Time, comparison, literal: Literal::Time(time) } => {
            let next = Timestamp(time.0.saturating_add(1));
            match comparison {
                Comparison::Less => TimeRange { end: *time, ..TimeRange::ALL },
                Comparison::LessOrEqual => TimeRange { end: next, ..TimeRange::ALL },
                Comparison::Greater => TimeRange { start: next, ..TimeRange::ALL },
                Comparison::GreaterOrEqual => TimeRange { start: *time, ..TimeRange::ALL },
            }
        }
        _ => TimeRange::ALL,
    }
}

#[cfg(test)]
mod tests;
