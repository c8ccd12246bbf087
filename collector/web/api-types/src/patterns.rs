//! Patterns of messages. `R` is a record.

use crate::stats::Effort;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use service::json::Time;
use std::borrow::Cow;

/// Patterns with their counts. Trends and records may be missing when the response is cut short.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Patterns<'a, R = Value> {
    /// When each bucket starts, empty ones included.
    pub bucket_starts: Vec<Time>,
    /// There are more patterns than `limit`.
    pub has_more: bool,
    pub interval_ms: f64,
    pub matched: u64,
    pub patterns: Vec<Pattern<'a, R>>,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Pattern<'a, R = Value> {
    pub count: u64,
    /// The newest message with this pattern.
    pub example: Cow<'a, str>,
    pub pattern: Cow<'a, str>,
    /// Narrows the request's search to the records of this pattern.
    #[serde(default)]
    pub q: String,
    /// The record of that message.
    pub record: Option<R>,
    /// How many shapes the pattern joins.
    pub shape_count: usize,
    /// The 20 most frequent of those shapes; empty if there is only one.
    pub shapes: Vec<Shape<'a>>,
    /// The count in each bucket.
    pub trend: Cow<'a, [u64]>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Shape<'a> {
    pub count: u64,
    pub shape: Cow<'a, str>,
}
