//! What a query asks a database to aggregate, and what it gets back; see [`ExternalPages::summarize`](crate::ExternalPages::summarize).

use model::{DerivedField, Field, Filter, TimeRange};

/// The bits after the point that each further piece of [`Numbers::sum`] holds.
pub const SUM_PIECE_BITS: i32 = 50;

/// How records are grouped, and what is computed for each group.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct SummaryRequest {
    /// The fields that are read from a group's record. Its time is that of one of the group; its other fields are arbitrary.
    pub fields: Vec<Field>,
    /// Further fields that tell groups apart. The body of a group's record is then a JSON object with a member for each that it has.
    pub derived_groups: Vec<DerivedField>,
    /// The fields that hide the attributes of their names from `conditions` and `measures`.
    pub derived: Vec<DerivedField>,
    /// Only matches that also pass these are aggregated.
    pub conditions: Vec<Filter>,
    /// Whether spans without a parent are in other groups than those with one.
    pub separates_roots: bool,
    /// Whether that record has the time, the duration and the trace of the group's slowest span.
    pub wants_slowest: bool,
    /// Whether that record's database statement may have other literals than those of its group, and the command of a cache any text.
    pub ignores_literals: bool,
    /// The numeric fields, each with what is needed of it.
    pub measures: Vec<Measure>,
}

/// A computation over the numbers of a field. Durations of spans are in nanoseconds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Measure {
    /// The field.
    pub field: Field,
    /// What is computed.
    pub aggregation: Aggregation,
}

/// What [`Numbers`] has.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Aggregation {
    /// The exact sum.
    Sum,
    /// The sum of the lengths of the body, in bytes.
    Length,
    /// The least and the greatest, as two values.
    Extremes,
    /// All values. Those of a large group are rounded by up to 0.2 %.
    Values,
    /// The values, rounded down to the buckets of [`Durations`](crate::traffic::Durations).
    DurationBuckets,
    /// The values, rounded down to these ascending bounds. Lower ones become the first.
    Classes(Vec<i64>),
}

/// Matches that are alike, within one time slot.
#[derive(Debug)]
pub struct GroupSummary {
    /// From the first one to just after the last one.
    pub times: TimeRange,
    /// How many there are; 0 if the group is to be ignored.
    pub records: u64,
    /// One for each measure.
    pub numbers: Vec<Numbers>,
}

/// What all records of a group have in a measured field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NumberKind {
    /// Nothing that reads as a number, a duration or a size.
    Missing,
    /// An integer that a double holds exactly.
    Int,
    /// A finite double.
    Double,
    /// A text with a unit of time. Its number is in nanoseconds.
    Duration,
    /// A text with a unit of size. Its number is in bytes.
    Size,
}

/// The result of a [`Measure`].
#[derive(Debug)]
pub struct Numbers {
    /// The type of the numbers.
    pub kind: NumberKind,
    /// The sum of the whole parts, and those of the first and second [`SUM_PIECE_BITS`] after the point.
    pub sum: [i128; 3],
    /// Each with its number of records, in no order.
    pub values: Vec<(f64, u64)>,
    /// Whether [`Aggregation::Values`] had to round.
    pub is_rounded: bool,
}

impl Measure {
    /// A computation over the durations of spans.
    pub fn for_duration(aggregation: Aggregation) -> Measure {
        Measure { field: Field::Record(model::RecordField::Duration), aggregation }
    }
}

impl Numbers {
    /// Values that stand for those of `records` records, each with its count. Those of a sum have only its count and its total.
    #[expect(clippy::cast_precision_loss, reason = "the total is rounded to a double")]
    pub fn weighted_values(&self, records: u64) -> Vec<(f64, u64)> {
        if !self.values.is_empty() {
            return self.values.clone();
        }
        let unit = 2_f64.powi(-SUM_PIECE_BITS);
        let [whole, first, second] = self.sum.map(|piece| piece as f64);
        let mut values = vec![(whole + (first + second * unit) * unit, 1)];
        if records > 1 {
            values.push((0.0, records - 1));
        }
        values
    }

    /// The values of a field of integers, each with its number of records.
    #[expect(clippy::cast_possible_truncation, reason = "the values are whole, and below 2^53")]
    pub fn integers(&self) -> impl Iterator<Item = (i64, u64)> {
        self.values.iter().map(|(value, count)| (*value as i64, *count))
    }
}
