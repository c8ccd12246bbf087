//! Turns the comparison of an attribute with a constant into a filter.
//!
//! As in Tempo, a regular expression must match the whole value, and `!=` and `!~` need the attribute to exist.

use super::attribute::Subject;
use super::status::with_sent_status;
use super::token::Token;
use super::unsupported;
use crate::error::SearchLangError;
use crate::regex::{self, Cost};
use crate::scanner::SlashedRegex;
use model::{
    Amount, AmountKind, Comparison, Field, Filter, Literal, RecordField, SpanExpr, SpanKind, SpanStatus, TextTarget,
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
    pub(super) fn from_token(token: &Token<'_>) -> Option<Operator> {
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

/// `None` for a subject that no filter knows.
pub(super) fn compare(
    subject: &Subject,
    operator: Operator,
    value: Token<'_>,
    span: Range<usize>,
    cost: &mut Cost,
) -> Result<Option<SpanExpr>, SearchLangError> {
    let no_duration = || SearchLangError::new(span.clone(), "expected a duration such as 100ms or 1.5s");
    Ok(Some(match subject {
        Subject::Span(field @ Field::Record(RecordField::Duration)) => {
            let quantity = duration(&value).ok_or_else(no_duration)?;
            let literal = Literal::Amount(Amount { kind: AmountKind::Duration, quantity });
            SpanExpr::Matches(
                ordered(operator, |comparison| Filter::Compare {
                    field: field.clone(),
                    comparison,
                    literal: literal.clone(),
                })
                .ok_or_else(no_duration)?,
            )
        }
        Subject::TraceDuration => return duration(&value).map(|_| None).ok_or_else(no_duration),
        Subject::ChildCount => return Ok(None),
        Subject::Span(field) => SpanExpr::Matches(on_field(field, operator, &value, &span, cost)?),
        Subject::Root(field) => SpanExpr::RootMatches(on_field(field, operator, &value, &span, cost)?),
        Subject::NestedSetParent => match (operator, value) {
            (Operator::Compare(Comparison::Less), Token::Word("0")) | (Operator::Equal, Token::Word("-1")) => {
                SpanExpr::Matches(not(Filter::Exists(Field::Record(RecordField::ParentSpanId))))
            }
            _ => return Err(unsupported(span, NESTED_SETS)),
        },
    }))
}

pub(super) const NESTED_SETS: &str = "nested sets, other than `nestedSetParent < 0`,";

/// Nanoseconds, which is also the unit of a plain number.
fn duration(value: &Token<'_>) -> Option<f64> {
    let Token::Word(word) = value else { return None };
    let amount = Amount::parse(word).filter(|amount| amount.kind == AmountKind::Duration);
    amount.map(|amount| amount.quantity).or_else(|| word.parse().ok().filter(|nanos: &f64| nanos.is_finite()))
}

/// A comparison of values that only have an order; `None` for a regular expression.
fn ordered(operator: Operator, compared: impl Fn(Comparison) -> Filter) -> Option<Filter> {
    match operator {
        Operator::Compare(comparison) => Some(compared(comparison)),
        Operator::Equal => {
            Some(Filter::And(vec![compared(Comparison::GreaterOrEqual), compared(Comparison::LessOrEqual)]))
        }
        Operator::NotEqual => Some(Filter::Or(vec![compared(Comparison::Less), compared(Comparison::Greater)])),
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
    // Every span has a status message too, which may be empty.
    let is_message = matches!(field, Field::Attribute(key) if &**key == "status_message");
    // A number is compared with a duration as nanoseconds.
    let nanos = if Literal::number(text).is_none() { duration(value) } else { None };
    let holds = match (operator, value, &keywords) {
        (Operator::Equal | Operator::NotEqual, Token::Text(_), _) if is_message && text.is_empty() => {
            not(exists.clone())
        }
        (Operator::Equal | Operator::NotEqual, Token::Word("nil"), _) => {
            let exists = if keywords.is_some() { Filter::All } else { exists };
            return Ok(if operator == Operator::Equal { not(exists) } else { exists });
        }
        (Operator::Equal | Operator::NotEqual, _, Some((unset, _))) if text == *unset => not(exists.clone()),
        (Operator::Equal | Operator::NotEqual, _, Some((unset, names))) if !names[1..].contains(&text) => {
            return Err(invalid(&format!("expected one of {unset}, {}", names[1..].join(", "))));
        }
        (Operator::Equal | Operator::NotEqual, ..) => {
            let equal = |value: String| Filter::Equals { field: field.clone(), value: value.into() };
            match nanos {
                Some(nanos) => Filter::Or(vec![equal(text.into()), equal(nanos.to_string())]),
                None => equal(whole_id(field, text)),
            }
        }
        (Operator::Matches | Operator::MatchesNot, Token::Text(_), _) => {
            // Checked alone, so that it cannot close the group that anchors it.
            let slashed = SlashedRegex { text: text.into(), span: span.clone(), bared: Vec::new() };
            regex::check(&slashed, cost).map_err(|error| invalid(&error.message))?;
            let regex =
                Filter::Regex { target: TextTarget::Field(field.clone()), regex: format!("^(?s:{text})$").into() };
            match names_in(text) {
                Some(values) if *field == Field::Service => {
                    Filter::Or(vec![regex, Filter::OneOf { field: Field::Service, values }])
                }
                _ => regex,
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
            let compared = |literal| Filter::Compare { field: field.clone(), comparison, literal };
            match nanos {
                Some(nanos) => Filter::Or(vec![compared(literal), compared(Literal::Number(nanos))]),
                None => compared(literal),
            }
        }
        (Operator::Compare(_), ..) => return Err(invalid("status and kind can only be compared with = or !=")),
    };
    let holds = match (field, &holds) {
        (Field::Record(RecordField::Status), Filter::Regex { regex, .. }) => {
            let regex = ::regex::Regex::new(regex).map_err(|error| invalid(&error.to_string()))?;
            with_sent_status(|name| regex.is_match(name))
        }
        (Field::Record(RecordField::Status), _) => with_sent_status(|name| name == text),
        _ => holds,
    };
    Ok(match operator {
        Operator::NotEqual | Operator::MatchesNot if keywords.is_some() || is_message => not(holds),
        Operator::NotEqual if is_of_events_or_links(field) => {
            Filter::Or(vec![Filter::And(vec![exists, not(holds)]), has_other_value(field, value, text)])
        }
        Operator::NotEqual | Operator::MatchesNot => Filter::And(vec![exists, not(holds)]),
        Operator::Equal | Operator::Matches | Operator::Compare(_) => holds,
    })
}

fn is_of_events_or_links(field: &Field) -> bool {
    matches!(field, Field::Attribute(key) if key.starts_with("events.") || key.starts_with("links."))
}

/// The spans in which one of the values of a field differs from a constant, even if another equals it.
fn has_other_value(field: &Field, value: &Token<'_>, text: &str) -> Filter {
    let literal = match (value, Literal::number(text)) {
        (Token::Text(_), _) => Literal::Text(whole_id(field, text).into()),
        (_, Some(number)) => number,
        (Token::Word("true"), None) => return Filter::Equals { field: field.clone(), value: "false".into() },
        (Token::Word("false"), None) => return Filter::Equals { field: field.clone(), value: "true".into() },
        (_, None) => Amount::parse(text).map_or_else(|| Literal::Text(text.into()), Literal::Amount),
    };
    let compared = |comparison| Filter::Compare { field: field.clone(), comparison, literal: literal.clone() };
    Filter::Or(vec![compared(Comparison::Less), compared(Comparison::Greater)])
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
    let digits = match field {
        Field::TraceId => 32,
        Field::Attribute(key) if &**key == "links.trace_id" => 32,
        Field::SpanId | Field::Record(RecordField::ParentSpanId) => 16,
        Field::Attribute(key) if &**key == "links.span_id" => 16,
        _ => return text.into(),
    };
    format!("{:0>digits$}", text.to_ascii_lowercase())
}

fn not(filter: Filter) -> Filter {
    Filter::Not(Box::new(filter))
}
