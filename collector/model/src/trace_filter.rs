//! Conditions on a whole trace, built from filters on its spans.

use crate::filter::{Comparison, Filter};

/// A condition on a trace.
#[derive(Debug, Clone, PartialEq)]
pub enum TraceFilter {
    /// Some span matches. Answers show these spans.
    Spans(Filter),
    /// A span without a parent matches.
    Root(Filter),
    /// The nanoseconds from its first start to its last end have this relation to the number.
    Duration(Comparison, i64),
    /// All of them hold; empty = every trace.
    And(Vec<TraceFilter>),
    /// Any of them holds.
    Or(Vec<TraceFilter>),
    /// The inner one does not hold.
    Not(Box<TraceFilter>),
}
