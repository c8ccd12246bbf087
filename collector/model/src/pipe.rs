//! Pipes: a chain of steps that process the matching records.
//!
//! The first pipe takes the records, and each further one takes the output of the previous. Columns that a pipe creates
//! (`count`, a name after `as`, the groups of a regular expression) are named like attributes: a later pipe refers to
//! them with [`Field::Attribute`], and they shadow an attribute with that key.

use crate::filter::{Field, Filter};
use crate::zone::TimeStep;

/// One step.
#[derive(Debug, Clone, PartialEq)]
pub enum Pipe {
    /// Keeps what matches.
    Where(Filter),
    /// Aggregates over the whole input, or over each group of it.
    Stats {
        /// At least one.
        columns: Vec<StatColumn>,
        /// What to group by; without any, the input is one group.
        groups: Vec<GroupColumn>,
    },
    /// The most frequent values of a field, with their counts.
    Top {
        /// How many.
        count: u32,
        /// The field.
        field: Field,
    },
    /// The shapes of the bodies, with their counts and an example.
    Patterns {
        /// How many; `None` leaves it to the caller.
        count: Option<u32>,
    },
    /// Which fields are shown.
    Fields(Vec<ChosenField>),
    /// Sorts by the first key, and ties by the next.
    Sort(Vec<SortKey>),
    /// Keeps at most this many rows.
    Limit(u64),
    /// Adds the records around each record in its stream.
    Context {
        /// Records before it.
        before: u32,
        /// Records after it.
        after: u32,
    },
    /// Extracts fields from a text.
    Parse {
        /// How it is read.
        syntax: ParseSyntax,
        /// Which text; `None` = the body.
        from: Option<Field>,
    },
}

/// An aggregate, and the name of its column.
#[derive(Debug, Clone, PartialEq)]
pub struct StatColumn {
    /// The aggregate function.
    pub function: StatFunction,
    /// Its name; `None` = the function's own, as it is written.
    pub name: Option<Box<str>>,
}

/// An aggregate over a group of records.
#[derive(Debug, Clone, PartialEq)]
pub enum StatFunction {
    /// How many records there are, or how many that have the field.
    Count(Option<Field>),
    /// How many different values.
    CountDistinct(Field),
    /// The sum of the values that are numbers.
    Sum(Field),
    /// Their mean.
    Average(Field),
    /// The least number.
    Min(Field),
    /// The greatest number.
    Max(Field),
    /// The number that this share of them is below.
    Quantile {
        /// From 0 to 1.
        share: f64,
        /// The field.
        field: Field,
    },
    /// Records per second of the queried range.
    Rate,
}

impl StatColumn {
    /// The field that refers to the aggregate's column.
    pub fn column(&self) -> Field {
        Field::Attribute(self.name.clone().unwrap_or_else(|| self.function.name().into()))
    }
}

impl StatFunction {
    /// The function as it is written, which is the name of its column.
    pub fn name(&self) -> String {
        match self {
            StatFunction::Count(None) => "count()".to_owned(),
            StatFunction::Count(Some(field)) => format!("count({})", field.column_name()),
            StatFunction::CountDistinct(field) => format!("count_distinct({})", field.column_name()),
            StatFunction::Sum(field) => format!("sum({})", field.column_name()),
            StatFunction::Average(field) => format!("avg({})", field.column_name()),
            StatFunction::Min(field) => format!("min({})", field.column_name()),
            StatFunction::Max(field) => format!("max({})", field.column_name()),
            StatFunction::Quantile { share, field } => {
                let short = [(0.5f64, "p50"), (0.95, "p95"), (0.99, "p99")];
                match short.iter().find(|(known, _)| known.to_bits() == share.to_bits()) {
                    Some((_, short)) => format!("{short}({})", field.column_name()),
                    None => format!("quantile({share:?}, {})", field.column_name()),
                }
            }
            StatFunction::Rate => "rate()".to_owned(),
        }
    }
}

impl ChosenField {
    /// The field that refers to its column.
    pub fn column(&self) -> Field {
        match &self.name {
            Some(name) => Field::Attribute(name.clone()),
            None => self.field.clone(),
        }
    }
}

/// A grouping key, and the name of its column.
#[derive(Debug, Clone, PartialEq)]
pub struct GroupColumn {
    /// The key.
    pub by: StatGroup,
    /// Its name; `None` = that of the field.
    pub name: Option<Box<str>>,
}

impl GroupColumn {
    /// The field that refers to the group's column.
    pub fn column(&self) -> Field {
        match (&self.name, &self.by) {
            (Some(name), _) => Field::Attribute(name.clone()),
            (None, StatGroup::Field(field)) => field.clone(),
            (None, StatGroup::TimeBucket(_)) => Field::Time,
        }
    }
}

/// What records are grouped by.
#[derive(Debug, Clone, PartialEq)]
pub enum StatGroup {
    /// The value of a field.
    Field(Field),
    /// The record's time in steps.
    TimeBucket(TimeStep),
}

/// A field that is shown or left out.
#[derive(Debug, Clone, PartialEq)]
pub struct ChosenField {
    /// The field.
    pub field: Field,
    /// The name of its column; `None` = that of the field.
    pub name: Option<Box<str>>,
    /// True for `-c`: all but this.
    pub is_left_out: bool,
}

/// One key of a sort.
#[derive(Debug, Clone, PartialEq)]
pub struct SortKey {
    /// The field.
    pub field: Field,
    /// Greatest first.
    pub is_descending: bool,
}

/// How fields are extracted from a text.
#[derive(Debug, Clone, PartialEq)]
pub enum ParseSyntax {
    /// A regular expression whose named groups are the fields.
    Regex(Box<str>),
    /// One JSON object.
    Json,
    /// A logfmt line.
    Logfmt,
}
