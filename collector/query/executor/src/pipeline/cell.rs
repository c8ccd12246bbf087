//! One value of a row, and the order of values.
//!
//! Two values are the same when they have the same type and text form: `5`, `5.0` and `"5"` all differ. The order is
//! total and depends on nothing else, so groups always come in the same order.

use crate::result;
use basics::Timestamp;
use filter::{Number, QueryGuard, Stop};
use model::{Amount, AmountKind, Value};
use std::cmp::Ordering;

/// One value of a row.
#[derive(Debug, Clone, PartialEq)]
pub enum Cell {
    /// The row has no such field.
    Missing,
    /// A time.
    Time(Timestamp),
    /// How long a span took, in nanoseconds. Elsewhere durations are texts with a unit, which this is equal to.
    Duration(i64),
    /// Any other value.
    Value(Value),
}

/// What decides the order first.
enum Rank<'a> {
    Bool(bool),
    Number(Number),
    Amount(Amount),
    Time(Timestamp),
    Text(&'a str),
    Structured,
    Nothing,
}

impl Rank<'_> {
    fn class(&self) -> u8 {
        match self {
            Rank::Bool(_) => 0,
            Rank::Number(_) => 1,
            Rank::Amount(Amount { kind: AmountKind::Duration, .. }) => 2,
            Rank::Amount(Amount { kind: AmountKind::Size, .. }) => 3,
            Rank::Time(_) => 4,
            Rank::Text(_) => 5,
            Rank::Structured => 6,
            Rank::Nothing => 7,
        }
    }
}

impl Cell {
    /// Bools, then numbers (including numeric strings), durations, sizes, times, strings, everything else, and missing
    /// values.
    pub(crate) fn compare(&self, other: &Cell) -> Ordering {
        let (left, right) = (self.rank(), other.rank());
        let by_rank = match (&left, &right) {
            (Rank::Bool(left), Rank::Bool(right)) => left.cmp(right),
            (Rank::Number(left), Rank::Number(right)) => left.compare(*right).unwrap_or(Ordering::Equal),
            (Rank::Amount(left), Rank::Amount(right)) if left.kind == right.kind => {
                left.quantity.total_cmp(&right.quantity)
            }
            (Rank::Time(left), Rank::Time(right)) => left.cmp(right),
            (Rank::Text(left), Rank::Text(right)) => return left.cmp(right),
            _ => left.class().cmp(&right.class()),
        };
        // Different values must not compare as equal.
        by_rank.then_with(|| self.key().cmp(&other.key()))
    }

    /// True for a value that has no rank when rows are sorted.
    pub(crate) fn is_nothing(&self) -> bool {
        matches!(self, Cell::Missing | Cell::Value(Value::Empty))
    }

    fn rank(&self) -> Rank<'_> {
        match self {
            Cell::Missing | Cell::Value(Value::Empty) => Rank::Nothing,
            Cell::Time(time) => Rank::Time(*time),
            Cell::Duration(nanos) => Rank::Amount(Amount::of_nanos(*nanos)),
            Cell::Value(Value::Bool(flag)) => Rank::Bool(*flag),
            Cell::Value(Value::Str(text)) => match (Number::parse(text), Amount::parse(text)) {
                (Some(number), _) => Rank::Number(number),
                (None, Some(amount)) => Rank::Amount(amount),
                (None, None) => Rank::Text(text),
            },
            Cell::Value(value) => number_of(value).map_or(Rank::Structured, Rank::Number),
        }
    }

    fn key(&self) -> String {
        let mut key = String::new();
        self.write_key(&mut key);
        key
    }

    /// Appends a key that is equal only for the same values, and ends with a byte that occurs nowhere else in it.
    pub(crate) fn write_key(&self, out: &mut String) {
        match self {
            Cell::Missing => out.push('-'),
            Cell::Time(time) => {
                out.push('@');
                out.push_str(&time.0.to_string());
            }
            Cell::Duration(nanos) => {
                out.push('=');
                Value::Str(Amount::of_nanos(*nanos).to_string().into()).write_text_form(out);
            }
            Cell::Value(value) => {
                out.push('=');
                value.write_text_form(out);
            }
        }
        out.push('\0');
    }

    /// Its heap memory.
    pub(crate) fn bytes(&self) -> u64 {
        match self {
            Cell::Missing | Cell::Time(_) | Cell::Duration(_) => 0,
            Cell::Value(value) => result::behind(value),
        }
    }

    /// The amount, if the whole value is one with a unit.
    pub(crate) fn amount(&self) -> Option<Amount> {
        match self {
            Cell::Value(Value::Str(text)) => Amount::parse(text),
            Cell::Duration(nanos) => Some(Amount::of_nanos(*nanos)),
            Cell::Missing | Cell::Time(_) | Cell::Value(_) => None,
        }
    }

    /// The number, also of a numeric string; `None` for NaN.
    pub(crate) fn number(&self) -> Option<Number> {
        match self {
            Cell::Missing | Cell::Time(_) | Cell::Duration(_) => None,
            Cell::Value(Value::Str(text)) => Number::parse(text),
            Cell::Value(value) => number_of(value),
        }
    }
}

/// Reports the work of comparing two rows, so that a sort ends at the deadline and lets other queries run.
pub(crate) fn report_comparison(left: &[Cell], right: &[Cell], guard: &QueryGuard) -> Result<(), Stop> {
    let bytes: u64 = left.iter().chain(right).map(Cell::bytes).sum();
    guard.spend(size_of_val(left).saturating_add(usize::try_from(bytes).unwrap_or(usize::MAX)))
}

fn number_of(value: &Value) -> Option<Number> {
    match value {
        Value::Int(number) => Some(Number::Int(*number)),
        Value::Double(number) if !number.is_nan() => Some(Number::Double(*number)),
        Value::Double(_)
        | Value::Empty
        | Value::Str(_)
        | Value::Bool(_)
        | Value::Bytes(_)
        | Value::Array(_)
        | Value::Map(_) => None,
    }
}
