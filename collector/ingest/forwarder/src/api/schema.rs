//! The responses of the forwarding API, and its operations in the OpenAPI document.

use super::FORWARD_PATH;
use schemars::JsonSchema;
use serde::Serialize;
use service::Scope;
use service::openapi::Operation;

#[derive(Serialize, JsonSchema)]
pub(super) struct ForwardStatus {
    /// One for each signal and destination of `collector.forward`.
    pub(super) routes: Vec<ForwardRouteStatus>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct ForwardRouteStatus {
    pub(super) destination: String,
    #[schemars(extend("enum" = ["logs", "spans", "metrics"]))]
    pub(super) signal: &'static str,
    /// Requests that are not sent yet.
    pub(super) waiting: u64,
    /// Why the last attempt failed.
    pub(super) waiting_for: Option<String>,
    /// Requests sent since start-up. `refused`, `skipped` and `expired` cover the same period.
    pub(super) sent: u64,
    pub(super) refused: u64,
    /// Requests that the write-ahead log could not keep any longer.
    pub(super) skipped: u64,
    /// Refused requests that were not sent again in time.
    pub(super) expired: u64,
    /// Refused requests that are kept now.
    pub(super) kept: usize,
    /// The 100 most recent refused alerts.
    pub(super) kept_requests: Vec<KeptRequest>,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct KeptRequest {
    pub(super) position: u64,
    pub(super) tenant: String,
    #[schemars(extend("format" = "date-time"))]
    pub(super) time: String,
    pub(super) reason: String,
    pub(super) bytes: u64,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct RetriedRequests {
    pub(super) retried: usize,
}

/// Lists the operations that [`ForwardApi`](super::ForwardApi) answers.
pub fn operations() -> [Operation; 2] {
    let status = Operation::get(FORWARD_PATH, "Lists forwarding destinations and their refused requests")
        .named("ingestion", "get_forwarding_status")
        .description("Refused requests are kept in the data directory for 30 days, up to 256 MiB per route.")
        .json::<ForwardStatus>(200, "All routes.");
    let retry = Operation::post(&format!("{FORWARD_PATH}/retry"), "Retries the refused requests of a destination")
        .named("ingestion", "retry_forwarding")
        .description(
            "The requests are sent after those in flight. A request that is refused again is kept, with the new \
             reason.",
        )
        .query_parameter("destination", "Required: a name from `collector.forward`.")
        .json::<RetriedRequests>(202, "The requests are queued.")
        .errors(&[400]);
    [status, retry].map(|operation| operation.needs(Scope::Admin))
}
