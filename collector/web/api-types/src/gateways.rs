//! The routes and the clients of an API gateway.

use crate::range::Range;
use crate::services::RequestStats;
use crate::stats::Effort;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct GatewayRoutes<'a> {
    /// Those with most requests first. Empty for a service that is no gateway.
    pub routes: Vec<GatewayRoute<'a>>,
    /// What the figures come from. There are two if the gateway has begun or stopped to send spans within the range.
    pub sources: Vec<RequestSourceName>,
    /// The 20 with most refusals, and then with most requests.
    pub clients: Vec<GatewayClient<'a>>,
    pub client_count: u64,
    /// The search for all of these requests, among spans.
    pub q: String,
    pub range: Range,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct GatewayRoute<'a> {
    /// Its name, or the template of its paths.
    pub route: Cow<'a, str>,
    /// Up to five.
    pub upstreams: Vec<Cow<'a, str>>,
    #[serde(flatten)]
    pub requests: RequestStats,
    /// Only those that occurred.
    pub outcomes: Vec<OutcomeCount>,
    /// The time in the gateway, and that of its upstream. Both are null if the gateway does not report the upstream's time.
    pub gateway_p95_nano: Option<i64>,
    pub upstream_p95_nano: Option<i64>,
    /// `open` at the end of the range, or `recovered` since. Null if no circuit breaker has refused a request.
    #[schemars(extend("enum" = ["open", "recovered", null]))]
    pub breaker: Option<Cow<'static, str>>,
    /// The three with most requests.
    pub clients: Vec<GatewayClient<'a>>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct OutcomeCount {
    #[schemars(extend("enum" = [
        "served", "upstream_failed", "upstream_unreachable", "breaker_open", "fallback", "rate_limited", "unauthorised", "no_route",
        "client_gave_up", "gateway_failed"
    ]))]
    pub outcome: Cow<'static, str>,
    pub requests: u64,
}

/// Stored spans are counted, as in a search.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct GatewayClient<'a> {
    pub client: Cow<'a, str>,
    pub requests: u64,
    /// Requests that were rate-limited or not authorised.
    pub refused: u64,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(inline, extend("enum" = ["spans", "access_log"]))]
pub struct RequestSourceName(pub Cow<'static, str>);
