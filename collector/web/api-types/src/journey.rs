//! The path of a request, step by step.

use crate::completeness::Completeness;
use crate::traces::ClockSkew;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Journey {
    /// More traces are linked than are shown.
    #[serde(default)]
    pub has_more: bool,
    pub traces: Vec<JourneyTrace>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct JourneyTrace {
    /// Services whose clock differs from that of the root. The steps are corrected for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clock_skews: Option<Vec<ClockSkew>>,
    #[serde(flatten)]
    pub cut_short: Completeness,
    pub duration_nano: i64,
    /// The trace has more spans or log records than the steps account for.
    #[serde(default)]
    pub has_more: bool,
    pub relation: Relation,
    pub steps: Vec<JourneyStep>,
    /// When its first step started.
    pub time: Time,
    pub trace_id: String,
}

/// How a trace relates to the requested one.
#[derive(Debug, Clone, Copy, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Relation {
    /// It is the requested trace.
    Asked,
    /// The requested trace links to it: for example, it published the message.
    Before,
    /// It links to the requested trace.
    After,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct JourneyStep {
    /// From the start of the trace to the start of this step.
    pub after_nano: i64,
    /// The number of steps above it.
    pub depth: u32,
    /// From its first start to its last end.
    pub duration_nano: i64,
    /// Calls that failed.
    pub errors: u32,
    #[schemars(extend("enum" = ["service", "consumer", "cache", "database", "queue", "waiting", "external"]))]
    pub kind: String,
    /// Log records of the service in the trace.
    pub logs: u32,
    /// The service, or what was called: `valkey/0`, `outrigger/orders`.
    pub name: Box<str>,
    /// Self time: the duration, excluding time spent waiting for other steps.
    pub own_nano: i64,
    /// Figures from the step's sidecar, or from the step itself if it is a gateway.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proxy: Option<JourneyProxy>,
    /// `own_nano` as a share of the trace's duration.
    pub share: f64,
    /// How often it was called.
    pub times: u32,
    /// Log records of level warn or above.
    pub warnings: u32,
    /// Its first operation.
    pub work: Box<str>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct JourneyProxy {
    /// The part of the step's self time spent in the proxy and the network behind it.
    pub own_nano: i64,
    /// Why the proxy refused a request.
    #[schemars(extend("enum" = ["circuit_breaker", "rate_limit", "unauthorised", "no_healthy_host", "no_route"]))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<String>,
    /// The number of retries.
    pub retries: u32,
}
