//! Traces. `S` is a span, `L` a log record, and `O` the resource and scope that a span comes from.
//!
//! The server streams the lists of a [`Trace`] itself.

use crate::completeness::Completeness;
use crate::stats::Effort;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use service::json::Time;
use std::borrow::Cow;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Traces<'a> {
    /// More traces match than the limit allows.
    #[serde(default)]
    pub has_more: bool,
    pub traces: Vec<TraceSummary<'a>>,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TraceSummary<'a> {
    /// Services whose clock differs from that of the root. The times of spans are not corrected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clock_skews: Option<Vec<ClockSkew>>,
    /// From the start of its first span to the end of its last, by the clock of the root.
    pub duration_nano: i64,
    /// Spans that failed.
    pub errors: u64,
    /// Only while `root` is null: its first span, which names the trace instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first: Option<RootSpan<'a>>,
    /// In a search: the spans that match the query.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub matched: Option<u64>,
    /// Its first span without a parent; null while that is missing.
    pub root: Option<RootSpan<'a>>,
    pub services: Vec<TraceService<'a>>,
    pub spans: u64,
    /// When its first span started.
    pub time: Time,
    pub time_unix_nano: String,
    /// 32 hexadecimal digits.
    pub trace_id: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ClockSkew {
    /// Such as "the clock of stock is 5 s behind".
    pub message: String,
    /// An estimate of how far the clock is ahead; negative when it is behind.
    pub offset_nano: i64,
    pub service: Box<str>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RootSpan<'a> {
    pub name: Cow<'a, str>,
    pub service: Cow<'a, str>,
    pub span_id: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TraceService<'a> {
    pub errors: u64,
    pub service: Cow<'a, str>,
    pub spans: u64,
}

#[derive(Debug, Deserialize, JsonSchema)]
pub struct Trace<S = Value, L = Value, O = Value> {
    /// Null if only log records were found.
    pub trace: Option<TraceSummary<'static>>,
    pub spans: Vec<S>,
    pub logs: Vec<L>,
    /// With `compact=true`: the resources and scopes of the spans.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sources: Option<Vec<O>>,
    #[serde(flatten)]
    pub end: TraceEnd,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TraceEnd {
    #[serde(flatten)]
    pub cut_short: Completeness,
    /// The oldest log records are missing.
    pub has_more_logs: bool,
    /// Spans are missing. Roots are kept first, then errors, then the longest.
    pub has_more_spans: bool,
    pub took_ms: f64,
}
