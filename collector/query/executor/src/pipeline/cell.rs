//! One value of a row, and the order of values.
//!
//! Two values are the same when they have the same type and text form: `5`, `5.0` and `"5"` all differ. The order is
//! total and depends on nothing else, so groups always come in the same order.

use crate::result;
use basics::Timestamp;
use filter::{Number, QueryGuard, Stop};
use model::{Amount, AmountKind, Field, RecordField, SpanId, TraceId, Value};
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

/// A borrowed [`Cell`]. An id is equal to its text, which is printed only when it is needed.
#[derive(Debug, Clone, Copy)]
// A wide tag aligns the ids, so that a value is copied in whole words.
#[repr(u64)]
pub(super) enum CellRef<'a> {
    Missing,
    Time(i64),
    Duration(i64),
    Bool(bool),
    Int(i64),
    Double(f64),
    Str(&'a str),
    TraceId([u8; 16]),
    SpanId([u8; 8]),
    /// The empty value, bytes, a list or a map.
    Other(&'a Value),
}

/// What decides the order first.
enum Rank<'a> {
    Bool(bool),
    Number(Number),
    Amount(Amount),
    Time(i64),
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
    pub(super) fn from_count(count: u64) -> Cell {
        Cell::Value(Value::Int(i64::try_from(count).unwrap_or(i64::MAX)))
    }

    #[inline]
    pub(super) fn borrowed(&self) -> CellRef<'_> {
        match self {
            Cell::Missing => CellRef::Missing,
            Cell::Time(time) => CellRef::Time(time.0),
            Cell::Duration(nanos) => CellRef::Duration(*nanos),
            Cell::Value(value) => CellRef::from_value(value),
        }
    }

    /// See [`CellRef::compare`].
    pub(crate) fn compare(&self, other: &Cell) -> Ordering {
        self.borrowed().compare(&other.borrowed())
    }

    /// Its heap memory.
    pub(crate) fn bytes(&self) -> u64 {
        self.borrowed().bytes() as u64
    }
}

impl<'a> CellRef<'a> {
    #[inline]
    pub(super) fn from_value(value: &'a Value) -> CellRef<'a> {
        match value {
            Value::Bool(flag) => CellRef::Bool(*flag),
            Value::Int(number) => CellRef::Int(*number),
            Value::Double(number) => CellRef::Double(*number),
            Value::Str(text) => CellRef::Str(text),
            Value::Empty | Value::Bytes(_) | Value::Array(_) | Value::Map(_) => CellRef::Other(value),
        }
    }

    /// Turns a printed id back into the form in which the field is stored, so that both have the same key.
    pub(super) fn in_form_of(self, field: &Field) -> CellRef<'a> {
        let CellRef::Str(text) = self else { return self };
        let id = match field {
            Field::TraceId => text.parse().map(|id: TraceId| CellRef::TraceId(*id.bytes())),
            Field::SpanId | Field::Record(RecordField::ParentSpanId) => {
                text.parse().map(|id: SpanId| CellRef::SpanId(*id.bytes()))
            }
            _ => return self,
        };
        match id {
            Ok(id) if !text.bytes().any(|byte| byte.is_ascii_uppercase()) => id,
            _ => self,
        }
    }

    pub(super) fn to_cell(self) -> Cell {
        Cell::Value(match self {
            CellRef::Missing => return Cell::Missing,
            CellRef::Time(nanos) => return Cell::Time(Timestamp(nanos)),
            CellRef::Duration(nanos) => return Cell::Duration(nanos),
            CellRef::Bool(flag) => Value::Bool(flag),
            CellRef::Int(number) => Value::Int(number),
            CellRef::Double(number) => Value::Double(number),
            CellRef::Str(text) => Value::Str(text.into()),
            CellRef::TraceId(id) => Value::Str(format!("{:032x}", u128::from_be_bytes(id)).into()),
            CellRef::SpanId(id) => Value::Str(format!("{:016x}", u64::from_be_bytes(id)).into()),
            CellRef::Other(value) => value.clone(),
        })
    }

    /// The size of what it borrows.
    #[inline]
    pub(super) fn bytes(&self) -> usize {
        match self {
            CellRef::Str(text) => text.len(),
            CellRef::Other(value) => usize::try_from(result::behind(value)).expect("it is in memory"),
            _ => 0,
        }
    }

    /// True for a value that has no rank when rows are sorted.
    #[inline]
    pub(super) fn is_nothing(&self) -> bool {
        matches!(self, CellRef::Missing | CellRef::Other(Value::Empty))
    }

    /// Bools, then numbers (including numeric strings), durations, sizes, times, strings, everything else, and missing
    /// values.
    #[inline(always)]
    pub(super) fn compare(&self, other: &CellRef<'_>) -> Ordering {
        match (self, other) {
            (CellRef::Int(left), CellRef::Int(right))
            | (CellRef::Time(left), CellRef::Time(right))
            | (CellRef::Duration(left), CellRef::Duration(right)) => left.cmp(right),
            (CellRef::Double(left), CellRef::Double(right)) if !left.is_nan() && !right.is_nan() => {
                left.total_cmp(right)
            }
            _ => self.compare_ranks(other),
        }
    }

    fn compare_ranks(&self, other: &CellRef<'_>) -> Ordering {
        if matches!((self, other), (CellRef::Str(left), CellRef::Str(right)) if left == right) {
            return Ordering::Equal;
        }
        let (Some(left), Some(right)) = (self.rank(), other.rank()) else {
            return self.to_cell().compare(&other.to_cell());
        };
        let by_rank = match (&left, &right) {
            (Rank::Bool(left), Rank::Bool(right)) => return left.cmp(right),
            (Rank::Number(left), Rank::Number(right)) => left.compare(*right).unwrap_or(Ordering::Equal),
            (Rank::Amount(left), Rank::Amount(right)) if left.kind == right.kind => {
                left.quantity.total_cmp(&right.quantity)
            }
            (Rank::Time(left), Rank::Time(right)) => return left.cmp(right),
            (Rank::Text(left), Rank::Text(right)) => return left.cmp(right),
            _ => left.class().cmp(&right.class()),
        };
        // Different values must not compare as equal.
        by_rank.then_with(|| self.text_form().cmp(&other.text_form()))
    }

    /// `None` for an id, whose text may read as a number.
    #[inline]
    fn rank(&self) -> Option<Rank<'a>> {
        Some(match *self {
            CellRef::Missing | CellRef::Other(Value::Empty) => Rank::Nothing,
            CellRef::Time(nanos) => Rank::Time(nanos),
            CellRef::Duration(nanos) => Rank::Amount(Amount::from_nanos(nanos)),
            CellRef::Bool(flag) => Rank::Bool(flag),
            CellRef::Int(number) => Rank::Number(Number::Int(number)),
            CellRef::Double(number) if !number.is_nan() => Rank::Number(Number::Double(number)),
            CellRef::Double(_) | CellRef::Other(_) => Rank::Structured,
            CellRef::Str(text) => match Number::parse(text) {
                Some(number) => Rank::Number(number),
                None => Amount::parse(text).map_or(Rank::Text(text), Rank::Amount),
            },
            CellRef::TraceId(_) | CellRef::SpanId(_) => return None,
        })
    }

    fn text_form(self) -> Option<String> {
        match self.to_cell() {
            Cell::Missing | Cell::Time(_) => None,
            Cell::Duration(nanos) => Some(format!("\"{}\"", Amount::from_nanos(nanos))),
            Cell::Value(value) => Some(value.to_string()),
        }
    }
}

/// Reports the work of comparing two rows, so that a sort ends at the deadline and lets other queries run.
pub(crate) fn report_comparison(left: &[Cell], right: &[Cell], guard: &QueryGuard) -> Result<(), Stop> {
    let bytes: u64 = left.iter().chain(right).map(Cell::bytes).sum();
    guard.spend(size_of_val(left).saturating_add(usize::try_from(bytes).unwrap_or(usize::MAX)))
}
