//! Database statements.

use crate::range::Range;
use crate::stats::Effort;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Statements {
    /// By their total time, descending.
    pub statements: Vec<Statement>,
    /// The number of all statements, with those beyond `limit`.
    pub total: usize,
    /// The time of all statements.
    pub total_nano: u64,
    /// `callers` were counted in a sample of the requests. All other figures are always of all spans.
    pub is_sampled: bool,
    pub range: Range,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Statement {
    /// Equal in all responses of one version.
    pub id: String,
    /// Its node in the service graph, such as `postgresql/shop`; empty if the spans name none.
    pub database: Box<str>,
    /// Without comments, with `?` for each value and `(?)` for each list of values.
    pub text: Box<str>,
    pub calls: u64,
    pub errors: u64,
    /// The sum of the durations.
    pub total_nano: u64,
    pub p50_nano: Option<i64>,
    pub p95_nano: Option<i64>,
    /// The busiest first.
    pub services: Vec<StatementService>,
    /// Up to ten operations. Empty if the sample has none of its requests, or if it runs outside requests.
    pub callers: Vec<StatementCaller>,
    /// More operations ran it than `callers` lists.
    pub has_more_callers: bool,
    /// Some caller runs it in a loop.
    pub is_n_plus_one: bool,
    /// The trace and the start of one of its slowest calls.
    pub trace_id: Option<String>,
    pub trace_time: Option<Time>,
    /// The query for its spans.
    pub q: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct StatementService {
    pub service: Box<str>,
    pub calls: u64,
}

/// The requests of one operation that ran a statement.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct StatementCaller {
    pub service: Box<str>,
    /// Empty for rare names.
    pub operation: Box<str>,
    /// How many requests were counted.
    pub requests: u64,
    /// Calls per request.
    pub calls_p50: u64,
    pub calls_p90: u64,
    /// At least 5 calls per request at the median, or 10 at the 90th percentile.
    pub is_n_plus_one: bool,
}
