//! Proxies as a layer of their service: which way a proxy's span goes, and what it says about its request.
//!
//! Start at [`ProxyFacts::from_values`].

use crate::gateway::{Outcome, UPSTREAM_KEY};

/// The resource attribute that holds the name of a [`ProxyRole`].
pub const PROXY_ROLE_KEY: &str = "outrigger.proxy";
/// The attribute of a span that holds the name of a [`ProxyRefusal`].
pub const PROXY_REFUSAL_KEY: &str = "outrigger.proxy.refusal";

/// The part that a proxy plays in a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum ProxyRole {
    /// A sidecar passes a request to its service.
    Inbound,
    /// A sidecar passes a call of its service to another one.
    Outbound,
    /// A proxy that is a service itself.
    Gateway,
}

impl ProxyRole {
    /// All of them.
    pub const ALL: [ProxyRole; 3] = [ProxyRole::Inbound, ProxyRole::Outbound, ProxyRole::Gateway];

    /// As in attributes and answers.
    pub fn name(self) -> &'static str {
        match self {
            ProxyRole::Inbound => "inbound",
            ProxyRole::Outbound => "outbound",
            ProxyRole::Gateway => "gateway",
        }
    }
}

/// Why a proxy answered a request itself, instead of passing it on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum ProxyRefusal {
    /// A circuit breaker was open.
    CircuitBreaker,
    /// A rate limit was exceeded.
    RateLimit,
    /// The request was not authorised.
    Unauthorised,
    /// The callee had no healthy host.
    NoHealthyHost,
    /// No route matched.
    NoRoute,
}

impl ProxyRefusal {
    /// All of them. Their indexes here are stored, so new ones are appended.
    pub const ALL: [ProxyRefusal; 5] = [
        ProxyRefusal::CircuitBreaker,
        ProxyRefusal::RateLimit,
        ProxyRefusal::Unauthorised,
        ProxyRefusal::NoHealthyHost,
        ProxyRefusal::NoRoute,
    ];

    /// As in responses and labels.
    pub fn name(self) -> &'static str {
        match self {
            ProxyRefusal::CircuitBreaker => "circuit_breaker",
            ProxyRefusal::RateLimit => "rate_limit",
            ProxyRefusal::Unauthorised => "unauthorised",
            ProxyRefusal::NoHealthyHost => "no_healthy_host",
            ProxyRefusal::NoRoute => "no_route",
        }
    }

    /// The refusal with this name.
    pub fn named(name: &str) -> Option<ProxyRefusal> {
        ProxyRefusal::ALL.into_iter().find(|refusal| refusal.name() == name)
    }

    /// The refusal with which a gateway has itself brought about this outcome.
    pub fn with_outcome(outcome: Outcome) -> Option<ProxyRefusal> {
        match outcome {
            Outcome::BreakerOpen => Some(ProxyRefusal::CircuitBreaker),
            Outcome::RateLimited => Some(ProxyRefusal::RateLimit),
            Outcome::Unauthorised => Some(ProxyRefusal::Unauthorised),
            Outcome::NoRoute => Some(ProxyRefusal::NoRoute),
            Outcome::Served
            | Outcome::UpstreamFailed
            | Outcome::UpstreamUnreachable
            | Outcome::Fallback
            | Outcome::ClientGaveUp
            | Outcome::GatewayFailed => None,
        }
    }

    /// The refusal among Envoy's response flags, such as `UF,UO`.
    pub fn from_flags(flags: &str) -> Option<ProxyRefusal> {
        flags.split(',').find_map(|flag| match flag.trim() {
            "UO" => Some(ProxyRefusal::CircuitBreaker),
            "RL" => Some(ProxyRefusal::RateLimit),
            "UAEX" => Some(ProxyRefusal::Unauthorised),
            "UH" => Some(ProxyRefusal::NoHealthyHost),
            "NR" | "NC" => Some(ProxyRefusal::NoRoute),
            _ => None,
        })
    }
}

/// The attributes of a proxy's span that are read. Their index in this list is their number. Each has few values.
pub const PROXY_KEYS: [&str; 9] = [
    "response_flags",
    "upstream_cluster",
    "retry.count",
    PROXY_REFUSAL_KEY,
    "error.reason",
    UPSTREAM_KEY,
    "server.address",
    "http.authority",
    "http.host",
];

/// What a proxy's span says about its request.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct ProxyFacts {
    /// Why the proxy refused it. Only the span of the whole request says so, not those of its attempts.
    pub refusal: Option<ProxyRefusal>,
    /// The host that it was meant for, such as `stock.shop.svc.cluster.local`.
    pub upstream: Option<Box<str>>,
    /// The span is a repeated attempt of a call.
    pub is_retry: bool,
}

impl ProxyFacts {
    /// Reads the values of [`PROXY_KEYS`], numbers as their text. Empty means missing.
    pub fn from_values(values: &[&str; PROXY_KEYS.len()]) -> ProxyFacts {
        let [flags, cluster, retries, refusal, reset_reason, upstream, hosts @ ..] = *values;
        // Envoy repeats the flags on the attempt that it did not make, and gives only that span a reason.
        let from_flags = if reset_reason.is_empty() { ProxyRefusal::from_flags(flags) } else { None };
        ProxyFacts {
            refusal: ProxyRefusal::named(refusal).or(from_flags),
            upstream: host_of_cluster(cluster)
                .or_else(|| [upstream].into_iter().chain(hosts).find(|host| !host.is_empty()).map(Box::from)),
            is_retry: !matches!(retries, "" | "0"),
        }
    }
}

/// The host behind one of Envoy's clusters. Any other name is returned as it is.
pub fn host_of_cluster(cluster: &str) -> Option<Box<str>> {
    // Istio ends the name that a cluster has in statistics with a semicolon.
    let cluster = cluster.trim_end_matches(';');
    let mut pieces = cluster.split('/');
    // Envoy Gateway names a cluster after its route, which is usually named after its service.
    if let (Some("httproute" | "grpcroute"), Some(namespace), Some(route)) =
        (pieces.next(), pieces.next(), pieces.next())
    {
        return Some(format!("{route}.{namespace}").into());
    }
    let host = cluster.rsplit('|').next().unwrap_or(cluster);
    let is_none = matches!(host, "" | "-" | "BlackHoleCluster") || host.contains("PassthroughCluster");
    (!is_none).then(|| host.into())
}

#[cfg(test)]
mod tests;
