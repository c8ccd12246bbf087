//! Sidecars and gateways in plain words.

use super::values::duration;
use crate::plural::counted;
use api_types::services::ProxyLayer;
use serde_json::Value;

/// The words for a reason of the API; `None` for anything else.
fn reason(name: &str) -> Option<&'static str> {
    Some(match name {
        "circuit_breaker" => "circuit breaker open",
        "rate_limit" => "rate limit exceeded",
        "unauthorised" => "not authorised",
        "no_healthy_host" => "no healthy host",
        "no_route" => "no route",
        _ => return None,
    })
}

/// Says that a proxy refused a request for this reason.
pub(crate) fn refusal(name: Option<&str>) -> Option<String> {
    Some(format!("refused by the proxy: {}", reason(name?)?))
}

/// Marks the span of a sidecar; empty for any other.
pub(crate) fn span_layer(span: &Value) -> &'static str {
    match span["resource"]["outrigger.proxy"].as_str() {
        Some("inbound") => "[sidecar in] ",
        Some("outbound") => "[sidecar out] ",
        _ => "",
    }
}

/// The count of retries, unless it is 0.
pub(crate) fn retries(count: u64) -> Option<String> {
    (count > 0).then(|| format!("{count} {}", if count == 1 { "retry" } else { "retries" }))
}

/// What the proxy of a service or of a call did, in one line.
pub(crate) fn summary(proxy: &ProxyLayer) -> String {
    let mut facts = vec![counted(proxy.requests, "request")];
    if proxy.p50_nano.is_some() {
        facts.push(format!("p50 {} and p95 {} in the proxy", duration(proxy.p50_nano), duration(proxy.p95_nano)));
    }
    facts.extend(retries(proxy.retries));
    for refused in &proxy.refused {
        facts.extend(reason(&refused.reason).map(|words| format!("{} refused: {words}", refused.requests)));
    }
    if proxy.is_only_source {
        facts.push("only its sidecar reports this service".to_owned());
    }
    facts.join("; ")
}
