//! A query as it was read.

use crate::change::Change;
use model::{Comparison, InterruptibleRegex, IpRange, Literal};
use std::time::Duration;

/// A query, and what its regular expressions cost.
#[derive(Debug, Clone)]
pub struct ParsedQuery {
    /// The query.
    pub query: Query,
    /// The memory to reserve while it runs, estimated.
    pub regex_bytes: usize,
}

/// The two kinds of queries.
#[derive(Debug, Clone)]
pub enum Query {
    /// Asks for lines.
    Logs(LogQuery),
    /// Asks for numbers.
    Metric(MetricQuery),
}

/// A selector and its stages. The default selects every record.
#[derive(Debug, Clone, Default)]
pub struct LogQuery {
    /// The labels that the selector names.
    pub selected_labels: Vec<Box<str>>,
    /// The matchers of the selector come first.
    pub(crate) stages: Vec<Stage>,
}

impl LogQuery {
    /// The labels to which the selector gives one value, with that value.
    pub fn equalities(&self) -> impl Iterator<Item = (&str, &str)> {
        let matchers = match self.stages.first() {
            Some(Stage::Filter(Condition::And(matchers))) => &matchers[..],
            _ => &[],
        };
        matchers.iter().filter_map(|matcher| match matcher {
            Condition::Label(name, Test::OneOf(values)) if values.len() == 1 => Some((&**name, &*values[0])),
            _ => None,
        })
    }
}

/// An expression over range aggregations.
#[derive(Debug, Clone)]
pub struct MetricQuery {
    /// The expression as PromQL, in which the metric `_N` stands for the range aggregation of index N. Other matchers than the name
    /// are to be ignored. Its tokens are where they were in the LogQL, as far as there is room.
    pub promql: String,
    /// The range aggregations.
    pub ranges: Vec<RangeQuery>,
}

/// A figure over the lines of a window that ends at each step: `count_over_time({…}[5m])`.
#[derive(Debug, Clone)]
pub struct RangeQuery {
    /// The lines.
    pub logs: LogQuery,
    /// The figure.
    pub function: RangeFunction,
    /// The length of the window, above 0.
    pub range: Duration,
    /// How long before its step a window ends; negative for after.
    pub offset_nanos: i64,
    /// Which labels tell series apart. It is that of an enclosing `sum`, where that gives the same result.
    pub grouping: Grouping,
}

/// What is computed over a window.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum RangeFunction {
    /// The number of lines.
    Count,
    /// Lines per second.
    Rate,
    /// The bytes of the lines.
    Bytes,
    /// Those bytes per second.
    BytesRate,
    /// The sum of the unwrapped values.
    Sum,
    /// That sum per second.
    SumRate,
    /// Their mean.
    Average,
    /// The least of them.
    Min,
    /// The greatest of them.
    Max,
    /// A figure that needs each of them.
    OfEach(Statistic),
}

/// What is computed from all unwrapped values of a window.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Statistic {
    /// That of the oldest line.
    First,
    /// That of the newest line.
    Last,
    /// The variance of the population.
    Variance,
    /// Its square root.
    Deviation,
    /// A quantile from 0 to 1, interpolated between the two nearest values.
    Quantile(f64),
    /// The increase per second of a counter, with its resets, extrapolated as in PromQL's `rate`. It is 0 for one value.
    CounterRate,
}

impl RangeFunction {
    /// True when the figure of several series together is the sum of their figures.
    pub fn is_additive(self) -> bool {
        !matches!(self, RangeFunction::Average | RangeFunction::Min | RangeFunction::Max | RangeFunction::OfEach(_))
    }
}

/// The labels of a series.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Grouping {
    /// Only these.
    By(Vec<Box<str>>),
    /// All but these.
    Without(Vec<Box<str>>),
    /// Those of the stream; see [`stream_labels`](crate::stream_labels).
    Streams,
}

#[derive(Debug, Clone)]
pub(crate) enum Stage {
    Filter(Condition),
    Change(Change),
}

#[derive(Debug, Clone)]
pub(crate) enum Condition {
    And(Vec<Condition>),
    Or(Vec<Condition>),
    Not(Box<Condition>),
    /// A regular expression that is found in the line.
    Line(Box<str>),
    /// An address in the line.
    LineIp(IpRange),
    Label(Box<str>, Test),
}

/// A test of a label's value. A missing label has the empty value.
#[derive(Debug, Clone)]
pub(crate) enum Test {
    OneOf(Vec<Box<str>>),
    /// Anchored at both ends.
    Regex(InterruptibleRegex),
    Compare(Comparison, Literal),
    Ip(IpRange),
}

impl Test {
    /// Applies a test of text to a value that is known without a record. Such a value is no number and no address.
    pub(crate) fn passes(&self, value: &str) -> bool {
        match self {
            Test::OneOf(values) => values.iter().any(|wanted| **wanted == *value),
            Test::Regex(regex) => regex.plain().is_match(value),
            Test::Compare(..) | Test::Ip(_) => false,
        }
    }
}

impl Condition {
    pub(crate) fn negated_if(self, is_negated: bool) -> Condition {
        if is_negated { Condition::Not(Box::new(self)) } else { self }
    }

    /// Adds the names of the labels that it tests.
    pub(crate) fn labels<'c>(&'c self, names: &mut Vec<&'c str>) {
        match self {
            Condition::And(parts) | Condition::Or(parts) => {
                for part in parts {
                    part.labels(names);
                }
            }
            Condition::Not(inner) => inner.labels(names),
            Condition::Line(_) | Condition::LineIp(_) => {}
            Condition::Label(name, _) => names.push(name),
        }
    }
}
