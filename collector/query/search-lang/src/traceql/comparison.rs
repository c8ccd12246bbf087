//! Turns one comparison of TraceQL into a filter, and joins conditions on spans with those on whole traces.
//!
//! As in Tempo, a regular expression must match the whole value, and `!=` and `!~` need the attribute to exist.

use super::attribute::Subject;
use super::token::{Token, with_leading_zero};
use super::{only_or, unsupported};
use crate::error::SearchLangError;
use crate::regex::{self, Cost};
use crate::scanner::Slashed;
use model::{
    Amount, AmountKind, Comparison, Field, Filter, Literal, RecordField, SpanKind, SpanStatus, TextTarget, TraceFilter,
};
use std::ops::Range;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operator {
    Equal,
    NotEqual,
    Matches,
    MatchesNot,
    Compare(Comparison),
}

impl Operator {
    pub(super) fn of(token: &Token<'_>) -> Option<Operator> {
        Some(match token {
            Token::Sign("=") => Operator::Equal,
            Token::Sign("!=") => Operator::NotEqual,
            Token::Sign("=~") => Operator::Matches,
            Token::Sign("!~") => Operator::MatchesNot,
            Token::Sign("<") => Operator::Compare(Comparison::Less),
            Token::Sign("<=") => Operator::Compare(Comparison::LessOrEqual),
            Token::Sign(">") => Operator::Compare(Comparison::Greater),
            Token::Sign(">=") => Operator::Compare(Comparison::GreaterOrEqual),
            Token::Sign(_) | Token::Word(_) | Token::Text(_) => return None,
        })
    }

    /// The operator for the same operands in the other order.
    pub(super) fn mirrored(self) -> Operator {
        let Operator::Compare(comparison) = self else { return self };
        Operator::Compare(match comparison {
            Comparison::Less => Comparison::Greater,
            Comparison::LessOrEqual => Comparison::GreaterOrEqual,
            Comparison::Greater => Comparison::Less,
            Comparison::GreaterOrEqual => Comparison::LessOrEqual,
        })
    }
}

/// What is inside a selector.
pub(super) enum Condition {
    Span(Filter),
    /// It is the same for all spans of a trace.
    Trace(TraceFilter),
    /// It has both kinds, so it is already a whole selector. Only conditions on traces can still be added with `&&`.
    Mixed(TraceFilter),
}

impl Condition {
    pub(super) fn into_selector(self) -> TraceFilter {
        match self {
            Condition::Span(filter) => TraceFilter::Spans(filter),
            Condition::Trace(filter) => TraceFilter::And(vec![filter, TraceFilter::Spans(Filter::All)]),
            Condition::Mixed(filter) => filter,
        }
    }

    pub(super) fn negated(self) -> Option<Condition> {
        match self {
            Condition::Span(filter) => Some(Condition::Span(not(filter))),
            Condition::Trace(filter) => Some(Condition::Trace(TraceFilter::Not(Box::new(filter)))),
            Condition::Mixed(_) => None,
        }
    }

    /// `None` when conditions that one span must meet together cannot be put into one filter.
    pub(super) fn all(parts: Vec<Condition>) -> Option<Condition> {
        let mixed = parts.iter().filter(|part| matches!(part, Condition::Mixed(_))).count();
        let has_spans = parts.iter().any(|part| matches!(part, Condition::Span(_)));
        (mixed + usize::from(has_spans) <= 1).then(|| Condition::joined(parts, Filter::And, TraceFilter::And))
    }

    pub(super) fn any(parts: Vec<Condition>) -> Condition {
        Condition::joined(parts, Filter::Or, TraceFilter::Or)
    }

    fn joined(
        parts: Vec<Condition>,
        of_spans: fn(Vec<Filter>) -> Filter,
        of_traces: fn(Vec<TraceFilter>) -> TraceFilter,
    ) -> Condition {
        let (mut spans, mut traces, mut is_mixed) = (Vec::new(), Vec::new(), false);
        for part in parts {
            is_mixed |= !matches!(part, Condition::Trace(_));
            match part {
                Condition::Span(filter) => spans.push(filter),
                Condition::Trace(filter) | Condition::Mixed(filter) => traces.push(filter),
            }
        }
        if traces.is_empty() {
            return Condition::Span(only_or(spans, of_spans));
        }
        if !spans.is_empty() {
            traces.insert(0, TraceFilter::Spans(only_or(spans, of_spans)));
        }
        let filter = only_or(traces, of_traces);
        if is_mixed { Condition::Mixed(filter) } else { Condition::Trace(filter) }
    }
}

pub(super) fn compare(
    subject: &Subject,
    operator: Operator,
    (value, span): (Token<'_>, Range<usize>),
    cost: &mut Cost,
) -> Result<Condition, SearchLangError> {
    let number = if let Token::Word(word) = value { with_leading_zero(word) } else { None };
    let value = number.as_deref().map_or(value, Token::Word);
    if !value.is_value() {
        return Err(unsupported(span, "comparisons of two attributes (strings must be quoted)"));
    }
    let error = |message: &str| SearchLangError::new(span.clone(), message);
    let no_duration = || error("expected a duration such as 100ms or 1.5s");
    Ok(match subject {
        Subject::Span(field @ Field::Record(RecordField::Duration)) => {
            let quantity = duration(&value).ok_or_else(no_duration)?;
            let literal = Literal::Amount(Amount { kind: AmountKind::Duration, quantity });
            let compared = |comparison| Filter::Compare { field: field.clone(), comparison, literal: literal.clone() };
            Condition::Span(ordered(operator, compared, Filter::And, Filter::Or).ok_or_else(no_duration)?)
        }
        Subject::TraceDuration => {
            #[expect(clippy::cast_possible_truncation, reason = "it saturates after 292 years")]
            let nanos = duration(&value).ok_or_else(no_duration)? as i64;
            let compared = |comparison| TraceFilter::Duration(comparison, nanos);
            Condition::Trace(ordered(operator, compared, TraceFilter::And, TraceFilter::Or).ok_or_else(no_duration)?)
        }
        Subject::Span(field) => Condition::Span(on_field(field, operator, &value, &span, cost)?),
        Subject::Root(field) => Condition::Trace(TraceFilter::Root(on_field(field, operator, &value, &span, cost)?)),
        Subject::NestedSetParent => match (operator, value) {
            (Operator::Compare(Comparison::Less), Token::Word("0")) | (Operator::Equal, Token::Word("-1")) => {
                Condition::Span(not(Filter::Exists(Field::Record(RecordField::ParentSpanId))))
            }
            _ => return Err(unsupported(span, "nested sets, other than `nestedSetParent < 0`,")),
        },
    })
}

/// Nanoseconds, which is also the unit of a plain number.
fn duration(value: &Token<'_>) -> Option<f64> {
    let Token::Word(word) = value else { return None };
    let amount = Amount::parse(word).filter(|amount| amount.kind == AmountKind::Duration);
    amount.map(|amount| amount.quantity).or_else(|| word.parse().ok().filter(|nanos: &f64| nanos.is_finite()))
}

/// A comparison of values that only have an order; `None` for a regular expression.
fn ordered<T>(
    operator: Operator,
    compared: impl Fn(Comparison) -> T,
    all: fn(Vec<T>) -> T,
    any: fn(Vec<T>) -> T,
) -> Option<T> {
    match operator {
        Operator::Compare(comparison) => Some(compared(comparison)),
        Operator::Equal => Some(all(vec![compared(Comparison::GreaterOrEqual), compared(Comparison::LessOrEqual)])),
        Operator::NotEqual => Some(any(vec![compared(Comparison::Less), compared(Comparison::Greater)])),
        Operator::Matches | Operator::MatchesNot => None,
    }
}

fn on_field(
    field: &Field,
    operator: Operator,
    value: &Token<'_>,
    span: &Range<usize>,
    cost: &mut Cost,
) -> Result<Filter, SearchLangError> {
    let invalid = |message: &str| SearchLangError::new(span.clone(), message);
    let exists = Filter::Exists(field.clone());
    let text = match value {
        Token::Word(text) | Token::Sign(text) => *text,
        Token::Text(text) => text,
    };
    // Every span has a status and a kind in TraceQL, and here it lacks those that were not set.
    let keywords = match field {
        Field::Record(RecordField::Status) => Some(("unset", SpanStatus::ALL.map(SpanStatus::name).to_vec())),
        Field::Record(RecordField::Kind) => Some(("unspecified", SpanKind::ALL.map(SpanKind::name).to_vec())),
        _ => None,
    };
    let holds = match (operator, value, &keywords) {
        (Operator::Equal | Operator::NotEqual, Token::Word("nil"), _) => {
            let exists = if keywords.is_some() { Filter::All } else { exists };
            return Ok(if operator == Operator::Equal { not(exists) } else { exists });
        }
        (Operator::Equal | Operator::NotEqual, _, Some((unset, _))) if text == *unset => not(exists.clone()),
        (Operator::Equal | Operator::NotEqual, _, Some((unset, names))) if !names[1..].contains(&text) => {
            return Err(invalid(&format!("expected one of {unset}, {}", names[1..].join(", "))));
        }
        (Operator::Equal | Operator::NotEqual, ..) => {
            Filter::Equals { field: field.clone(), value: whole_id(field, text).into() }
        }
        (Operator::Matches | Operator::MatchesNot, Token::Text(_), _) => {
            // Checked alone, so that it cannot close the group that anchors it.
            let slashed = Slashed { text: text.into(), span: span.clone(), bared: Vec::new() };
            regex::check(&slashed, cost)
                .map_err(|error| invalid(error.message.trim_end_matches("; quote it to search for the text")))?;
            let regex =
                Filter::Regex { target: TextTarget::Field(field.clone()), regex: format!("^(?:{text})$").into() };
            match names_in(text).filter(|_| *field == Field::Service) {
                Some(values) => Filter::Or(vec![regex, Filter::OneOf { field: Field::Service, values }]),
                None => regex,
            }
        }
        (Operator::Matches | Operator::MatchesNot, ..) => {
            return Err(invalid("a regular expression must be quoted"));
        }
        (Operator::Compare(comparison), _, None) => {
            let literal = match value {
                Token::Text(_) => Some(Literal::Text(text.into())),
                Token::Word(_) | Token::Sign(_) => {
                    Literal::number(text).or_else(|| Amount::parse(text).map(Literal::Amount))
                }
            };
            let literal =
                literal.ok_or_else(|| invalid("only numbers, durations and strings can be compared with < or >"))?;
            Filter::Compare { field: field.clone(), comparison, literal }
        }
        (Operator::Compare(_), ..) => return Err(invalid("status and kind can only be compared with = or !=")),
    };
    Ok(match operator {
        Operator::NotEqual | Operator::MatchesNot if keywords.is_some() => not(holds),
        Operator::NotEqual | Operator::MatchesNot => Filter::And(vec![exists, not(holds)]),
        Operator::Equal | Operator::Matches | Operator::Compare(_) => holds,
    })
}

/// The names in an expression such as `cart\.shop|pay`, which Grafana writes when several services are chosen. Only a whole
/// value finds a service by its name with its namespace.
fn names_in(regex: &str) -> Option<Vec<Box<str>>> {
    let names = regex.replace("\\.", ".").replace("\\-", "-");
    let is_list = names.contains('.') && names.chars().all(|next| next.is_alphanumeric() || "._-/|".contains(next));
    is_list.then(|| names.split('|').map(Box::from).collect())
}

/// Tempo writes ids without their leading zeros.
fn whole_id(field: &Field, text: &str) -> String {
    match field {
        Field::TraceId => format!("{:0>32}", text.to_ascii_lowercase()),
        Field::SpanId | Field::Record(RecordField::ParentSpanId) => format!("{:0>16}", text.to_ascii_lowercase()),
        _ => text.into(),
    }
}

fn not(filter: Filter) -> Filter {
    Filter::Not(Box::new(filter))
}
