//! The verdict on a deployment, and the changes between two sides of a service.

use crate::range::Range;
use crate::stats::Effort;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use service::json::Time;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Gate {
    #[schemars(extend("enum" = ["no_worse", "worse", "inconclusive"]))]
    pub verdict: String,
    /// Why it is inconclusive.
    #[schemars(extend("enum" = ["not_seen", "no_version", "no_canary", "too_little_traffic", "silent", "unclear", "too_early", "cut_short", null]))]
    pub reason: Option<String>,
    /// The verdict as a sentence.
    pub summary: String,
    /// True once the version is clearly worse, or the `for` period has elapsed.
    pub is_final: bool,
    /// The evaluation time.
    pub at: Time,
    /// The `since` parameter as an absolute time, for polling.
    pub since: Option<Time>,
    /// Null if there was nothing to compare.
    pub compared: Option<Compared>,
    /// Worst first.
    pub changes: Vec<Change>,
    /// More changes exist than are listed.
    pub has_more: bool,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "GateSides")]
pub struct Compared {
    /// When the new version first appeared.
    pub since: Time,
    /// Both versions ran at the same time. Otherwise the old side is the time before.
    pub is_beside: bool,
    pub new: Side,
    pub old: Side,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "GateSide")]
pub struct Side {
    pub version: Option<String>,
    pub range: Range,
    /// Its stored requests, or its log records if it has no requests.
    pub observations: u64,
    /// The query for its records and spans.
    pub q: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "GateChange")]
pub struct Change {
    #[schemars(extend("enum" = ["failures", "callers", "calls_per_request", "duration", "message", "new_call", "vanished_call"]))]
    pub kind: String,
    /// `unclear`: the evidence is weak, or a callee may be the cause. `elsewhere`: others have the same problem.
    #[schemars(extend("enum" = ["worse", "unclear", "elsewhere", "neutral", "better"]))]
    pub effect: String,
    pub operation: Option<String>,
    /// The callee, or the caller for the kind `callers`.
    pub peer: Option<String>,
    /// A share, nanoseconds, calls per request, or messages per request, according to the kind.
    #[serde(deserialize_with = "nan_if_null")]
    pub new: f64,
    #[serde(deserialize_with = "nan_if_null")]
    pub old: f64,
    /// The change as a sentence. It quotes telemetry.
    pub text: String,
    /// The query for its log records if the kind is `message`, and otherwise for its spans.
    pub q: String,
    /// The side whose time and collector `q` is for.
    #[schemars(extend("enum" = ["new", "old"]))]
    pub side: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SideAnswer")]
pub struct SideResponse {
    pub range: Range,
    /// Its stored requests, or its log records if it has no requests.
    pub observations: u64,
    #[serde(rename = "figures")]
    pub stats: SideStats,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SideFigures")]
pub struct SideStats {
    /// The query for its records and spans.
    pub q: String,
    /// Its log records; counted only if it has no requests.
    pub records: u64,
    pub steps: Vec<SideStep>,
}

/// How many observations were stored, and how many they stand for.
pub type ObservationCounts = (u64, f64);

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SideStep {
    #[schemars(extend("enum" = ["request", "own", "call", "warning", "error"]))]
    pub role: String,
    pub operation: Box<str>,
    pub callee: Box<str>,
    /// The name of a call, or the shape of a message.
    pub name: Box<str>,
    /// How many observations were stored, and how many they stand for.
    pub all: ObservationCounts,
    pub failed: ObservationCounts,
    /// The observations that did not fail, by their duration.
    pub nanos: Vec<(i64, ObservationCounts)>,
    /// The same, by the number of calls in a request.
    pub calls: Vec<(i64, ObservationCounts)>,
}

/// The `figures` of two responses of `GET /api/v1/diff/side`.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DiffSides {
    pub new: SideStats,
    pub old: SideStats,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Diff {
    /// Worst first.
    pub changes: Vec<Change>,
    /// More changes exist than are listed.
    pub has_more: bool,
}

/// A number that is not finite is written as null.
fn nan_if_null<'de, D: Deserializer<'de>>(deserializer: D) -> Result<f64, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or(f64::NAN))
}
