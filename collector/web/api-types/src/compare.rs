//! What sets a selection of records apart, and spans by duration.

use crate::stats::Effort;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;
use std::borrow::Cow;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Compared {
    /// The size of each side.
    pub matched: SideCounts,
    /// The records that the other counts refer to. A large side is sampled evenly over time.
    pub compared: SideCounts,
    /// How many traces those records belong to; a record without a trace counts as one.
    pub independent: SideCounts,
    /// One side has too few independent records for a significant difference.
    pub is_too_few: bool,
    /// The records have more fields than the 2,000 that were compared.
    pub has_more_fields: bool,
    /// With `is_too_few`, instead of the other lists: the values that the whole selection has, the rarest first.
    pub untested: Vec<FieldCondition>,
    /// Most significant first; entries with `explained_by` come last.
    pub differences: Vec<FieldCondition>,
    /// Fields without a difference, each with its most frequent value.
    pub alike: Vec<FieldCondition>,
    /// High-cardinality fields, such as IDs.
    pub unique: Vec<String>,
    /// The lengths of the lists before they were cut.
    pub totals: FieldTotals,
    /// Set when the selection is largely one operation (for logs: one service) and the others are not. Add its `q` to compare like
    /// with like.
    pub main_operation: Option<SelectedOperation>,
    /// With `slowest`: the operations that have slow spans. The first one was compared.
    pub slow_operations: Vec<SlowSpans>,
    /// With `slowest`: a service has more operations than the 1,000 that were examined.
    pub has_more_operations: bool,
    /// Null for logs.
    pub traces: Option<TraceComparison>,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SideCounts {
    pub selected: u64,
    pub others: u64,
}

/// Nanoseconds; null for a side without spans.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SideDurations {
    pub selected: Option<i64>,
    pub others: Option<i64>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct FieldTotals {
    pub differences: usize,
    pub alike: usize,
    pub unique: usize,
    pub untested: usize,
    pub slow_operations: usize,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TraceTotals {
    pub differences: usize,
    pub steps: usize,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct FieldCondition {
    /// The field name in query syntax.
    pub field: String,
    #[schemars(extend("enum" = ["equals", "pattern", "at_least", "below", "present", "absent"]))]
    pub relation: String,
    /// The value, pattern or bound; empty for `present` and `absent`.
    pub value: String,
    /// How many of `compared` meet the condition.
    pub counts: SideCounts,
    /// The condition as a query.
    pub q: String,
    /// The query for everything else.
    pub not_q: String,
    /// `failure`: the field only describes the failures that were selected. `operation`: the difference disappears within each
    /// operation, or for logs each service.
    #[schemars(extend("enum" = ["failure", "operation", null]))]
    pub explained_by: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SelectedOperation {
    pub service: String,
    pub name: Option<String>,
    pub counts: SideCounts,
    pub q: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SlowSpans {
    pub service: String,
    pub name: String,
    pub slow_from_nano: i64,
    pub slow: u64,
    pub spans: u64,
    /// The query for the operation.
    pub q: String,
    /// The query that selects its slow spans.
    pub selected: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TraceComparison {
    /// The median duration of the compared spans.
    pub median_nano: SideDurations,
    /// The slowest, a typical and the newest of the compared spans of the selection.
    pub examples: Vec<SelectedSpan>,
    /// The traces that were read, for `differences` and `steps`.
    pub compared: SideCounts,
    /// What other spans of the selected traces have in common. Counts are of traces.
    pub differences: Vec<FieldCondition>,
    /// The time breakdown of the traces. Of too many steps, those that take longest.
    pub steps: Vec<StepComparison>,
    /// The lengths of these two lists before they were cut.
    pub totals: TraceTotals,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SelectedSpan {
    pub trace_id: String,
    pub time: Time,
    pub duration_nano: i64,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct StepComparison {
    /// As in the journey of a trace.
    pub kind: String,
    pub name: String,
    pub work: String,
    pub depth: u32,
    /// The traces that have this step.
    pub traces: SideCounts,
    /// The median self time, which excludes waiting for other steps.
    pub own_nano: SideDurations,
    /// A selected trace in which it takes that long.
    pub trace_id: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SpanDurations<'a> {
    /// The lower bound of each duration class, from the fastest non-empty class to the slowest, followed by the last upper
    /// bound.
    pub bounds_nano: Vec<i64>,
    /// In time order, without the empty ones.
    pub buckets: Vec<DurationBucket<'a>>,
    pub interval_ms: f64,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct DurationBucket<'a> {
    pub start: Time,
    /// The span count of each duration class.
    pub counts: Cow<'a, [u64]>,
}
