//! What is wrong, where, and since when. `R` is a log record.
//!
//! Incident files store this response, so a field that is added must be optional when it is read.

use crate::range::Range;
use crate::services::NodeKindName;
use crate::stats::Effort;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use service::json::Time;

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Findings<R = Value> {
    pub range: Range,
    pub compared_with: Range,
    /// Failures and slowdowns, each attributed to the service where it originates.
    pub faults: Vec<Fault>,
    /// Messages of level warn or above that are new, or were far rarer before.
    pub patterns: Vec<NewPattern<R>>,
    /// Each `service.version` that appeared in the range after another version of its service.
    pub releases: Vec<Release>,
    /// There may be more than `limit` findings of some kind.
    pub has_more: bool,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Fault {
    /// Identifies the fault by kind and location. The ID is stable across time ranges, and a recurrence has the same ID.
    pub id: String,
    #[schemars(extend("enum" = ["failure", "delay"]))]
    pub kind: String,
    pub service: String,
    /// The dependency that the service calls, if that dependency has no span with more detail.
    pub calls: Option<Callee>,
    /// The caller, if the fault is about calls for which the service has no span. `operations`, `during`, `before` and `q`
    /// then refer to the caller's spans.
    pub caller: Option<FaultCaller>,
    /// Why a proxy refused the requests; null if none did.
    #[schemars(extend("enum" = ["circuit_breaker", "rate_limit", "unauthorised", "no_healthy_host", "no_route", null]))]
    pub refusal: Option<String>,
    /// The one value of an attribute that is affected, if the other spans of these operations are fine. `during`, `before` and
    /// `q` then refer to the spans with that value. `before` has no spans if the value is a new version or instance.
    pub only: Option<FaultValue>,
    /// The names of the spans.
    pub operations: Vec<Box<str>>,
    pub since: Time,
    /// When the last affected span started; null while the fault continues.
    pub until: Option<Time>,
    /// The number of separate bursts; 1 if the fault had no pause.
    pub episodes: usize,
    /// All such spans since the fault started.
    pub during: FaultFigures,
    /// All such spans before it, from the start of `compared_with`: the baseline.
    pub before: FaultFigures,
    /// The threshold for slow spans; null if the fault has only errors.
    pub slow_from_nano: Option<i64>,
    /// Other services that failed or slowed down as a result, nearest first.
    pub passed_on_by: Vec<Box<str>>,
    /// A version of the service that appeared at most 15 minutes earlier.
    pub release: Option<Release>,
    pub shared: Vec<SharedAttribute>,
    /// The query for the affected spans.
    pub q: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Callee {
    pub name: String,
    pub kind: NodeKindName,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct FaultCaller {
    pub name: String,
    /// Some calls were refused on the way, by a proxy or with 503. `refusal` has the reason, if a proxy gave one.
    pub refused: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct FaultValue {
    /// The key of an attribute of the spans or their resource.
    pub field: String,
    pub value: String,
    /// The spans of the same operations without that value, since the fault started. Among many millions of spans, this and
    /// `before` cover only the latest part of their time.
    pub others: FaultFigures,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct FaultFigures {
    pub spans: u64,
    pub errors: u64,
    /// Spans that took at least `slow_from_nano`.
    pub slow: u64,
    pub p50_nano: Option<i64>,
    pub p95_nano: Option<i64>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct NewPattern<R = Value> {
    pub service: String,
    /// With `<_>` for the parts that can vary.
    pub pattern: String,
    /// The pattern with the values that all its records share, and `…` for the rest.
    pub message: String,
    pub since: Time,
    /// The time of its last record; null while it continues.
    pub until: Option<Time>,
    pub records: u64,
    /// Earlier records, from the start of `compared_with`.
    pub before: u64,
    pub shared: Vec<SharedAttribute>,
    /// The newest record.
    pub record: Option<R>,
    /// The query for its records.
    pub q: String,
}

/// An attribute value that nearly all records of a finding share, while other records of the service have another.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct SharedAttribute {
    pub field: String,
    pub value: String,
    /// Records that have the value.
    pub records: u64,
    /// Records that were sampled: the newest ones.
    pub of: u64,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Release {
    pub service: String,
    pub version: String,
    /// The time of its first record or span.
    pub time: Time,
    /// The query for its records and spans.
    pub q: String,
}
