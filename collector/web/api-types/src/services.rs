//! Requests, errors and durations of services, and the calls between them.

use crate::range::Range;
use crate::stats::Effort;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;
use std::borrow::Cow;
use std::collections::BTreeMap;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ServiceSeries<'a> {
    /// For each service the buckets that have requests, oldest first.
    pub services: BTreeMap<Cow<'a, str>, Vec<ServiceBucket>>,
    /// The same for each operation that serves requests; empty without `service`.
    pub operations: BTreeMap<Cow<'a, str>, Vec<ServiceBucket>>,
    pub interval_ms: f64,
    pub range: Range,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ServiceBucket {
    pub start: Time,
    pub requests: u64,
    pub errors: u64,
    /// Requests that did not fail and took about three times as long as the 99th percentile of their operation in the
    /// fastest period of the range, and at least 10 ms.
    pub slow: u64,
    /// Percentiles are estimates, usually within ten per cent.
    pub p50_nano: i64,
    pub p95_nano: i64,
    pub p99_nano: i64,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Services<'a> {
    pub services: Vec<ServiceStats<'a>>,
    pub range: Range,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ServiceFigures")]
pub struct ServiceStats<'a> {
    pub service: Cow<'a, str>,
    /// All spans, whether requests or not.
    pub spans: u64,
    /// When the last span started.
    pub last_time: Time,
    #[serde(flatten)]
    pub requests: RequestStats,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Operations<'a> {
    pub operations: Vec<OperationStats<'a>>,
    pub range: Range,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "OperationFigures")]
pub struct OperationStats<'a> {
    pub name: Cow<'a, str>,
    /// The name is that of a gateway's route. Its spans have it in `outrigger.route`.
    pub is_route: bool,
    /// The span kind; empty if unspecified.
    pub kind: Cow<'static, str>,
    #[serde(flatten)]
    pub stats: ServiceStats<'a>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ServiceGraph<'a> {
    pub nodes: Vec<GraphNode<'a>>,
    pub edges: Vec<GraphEdge<'a>>,
    pub range: Range,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct GraphNode<'a> {
    pub name: Cow<'a, str>,
    pub kind: NodeKindName,
    #[serde(flatten)]
    pub requests: RequestStats,
}

/// Calls from one node to another, as the caller saw them.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct GraphEdge<'a> {
    pub from: Cow<'a, str>,
    pub to: Cow<'a, str>,
    #[serde(flatten)]
    pub requests: RequestStats,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "RequestFigures")]
pub struct RequestStats {
    pub requests: u64,
    pub errors: u64,
    /// Over the part of the range since the oldest stored span; null while that is under ten seconds.
    pub rate_per_s: Option<f64>,
    /// Percentiles are accurate to half a per cent, and null without requests.
    pub p50_nano: Option<i64>,
    pub p95_nano: Option<i64>,
    pub p99_nano: Option<i64>,
    /// Present where a sidecar or a gateway reports spans.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proxy: Option<ProxyLayer>,
}

/// Figures from a service's proxy, or from the proxies between two services.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ProxyLayer {
    /// Inbound and outbound requests that the proxy handled.
    pub requests: u64,
    /// The number of retries.
    pub retries: u64,
    /// Requests that the proxy refused.
    pub refused: Vec<ProxyRefusals>,
    /// The time in the proxy: its span's duration minus that of the upstream span. Between two services this includes the
    /// network. Null without such a pair.
    pub p50_nano: Option<i64>,
    pub p95_nano: Option<i64>,
    /// The service sends no spans itself, so all its figures come from its sidecar.
    pub is_only_source: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ProxyRefusals {
    #[schemars(extend("enum" = ["circuit_breaker", "rate_limit", "unauthorised", "no_healthy_host", "no_route"]))]
    pub reason: Cow<'static, str>,
    pub requests: u64,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(inline, extend("enum" = ["service", "database", "cache", "queue", "external"]))]
pub struct NodeKindName(pub Cow<'static, str>);
