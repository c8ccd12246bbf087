//! What the collector knows about a request to an API gateway, whichever gateway has reported it.
//!
//! Admission writes these attributes. [`crate::conventions::gateways`] says where the gateways put the facts.

/// The resource attribute of a gateway's spans. It holds the name of a [`RequestSource`].
pub const GATEWAY_KEY: &str = "outrigger.gateway";
/// The route of a request, and of the attempts to pass it on.
pub const ROUTE_KEY: &str = "outrigger.route";
/// The name of a request's [`Outcome`].
pub const OUTCOME_KEY: &str = "outrigger.outcome";
/// The server that a request was meant for.
pub const UPSTREAM_KEY: &str = "outrigger.upstream";
/// The sender of a request.
pub const CLIENT_KEY: &str = "outrigger.client";
/// The nanoseconds for which a request waited for its upstream.
pub const UPSTREAM_TIME_KEY: &str = "outrigger.upstream_time_ns";
/// The rest of its nanoseconds.
pub const GATEWAY_TIME_KEY: &str = "outrigger.gateway_time_ns";

/// The route of requests that match none.
pub const NO_ROUTE: &str = "(no route)";

/// How a gateway has reported a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum RequestSource {
    /// With a span.
    Spans,
    /// With a line of its access log, of which the collector has made a span.
    AccessLog,
}

impl RequestSource {
    /// As in attributes and responses.
    pub fn name(self) -> &'static str {
        match self {
            RequestSource::Spans => "spans",
            RequestSource::AccessLog => "access_log",
        }
    }

    /// The source with this name.
    pub fn named(name: &str) -> Option<RequestSource> {
        [RequestSource::Spans, RequestSource::AccessLog].into_iter().find(|source| source.name() == name)
    }
}

/// What has become of a request to a gateway.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Outcome {
    /// It got the response of its upstream, or one that the gateway serves itself. That may be a 404.
    Served,
    /// The upstream answered with a status from 500.
    UpstreamFailed,
    /// The upstream could not be reached, or did not answer in time.
    UpstreamUnreachable,
    /// A circuit breaker kept it from its upstream. A fallback may have answered it.
    BreakerOpen,
    /// Its upstream failed, and a fallback answered it.
    Fallback,
    /// It exceeded a rate limit.
    RateLimited,
    /// Its client was not known, or not allowed.
    Unauthorised,
    /// No route matched.
    NoRoute,
    /// The client closed the connection before the response.
    ClientGaveUp,
    /// The gateway failed before it had passed the request on.
    GatewayFailed,
}

impl Outcome {
    /// All of them.
    pub const ALL: [Outcome; 10] = [
        Outcome::Served,
        Outcome::UpstreamFailed,
        Outcome::UpstreamUnreachable,
        Outcome::BreakerOpen,
        Outcome::Fallback,
        Outcome::RateLimited,
        Outcome::Unauthorised,
        Outcome::NoRoute,
        Outcome::ClientGaveUp,
        Outcome::GatewayFailed,
    ];
    /// Those with which a client is turned away for what it is or does.
    pub const REFUSALS: [Outcome; 2] = [Outcome::RateLimited, Outcome::Unauthorised];

    /// As in attributes, labels and responses.
    pub fn name(self) -> &'static str {
        match self {
            Outcome::Served => "served",
            Outcome::UpstreamFailed => "upstream_failed",
            Outcome::UpstreamUnreachable => "upstream_unreachable",
            Outcome::BreakerOpen => "breaker_open",
            Outcome::Fallback => "fallback",
            Outcome::RateLimited => "rate_limited",
            Outcome::Unauthorised => "unauthorised",
            Outcome::NoRoute => "no_route",
            Outcome::ClientGaveUp => "client_gave_up",
            Outcome::GatewayFailed => "gateway_failed",
        }
    }

    /// The outcome with this name.
    pub fn named(name: &str) -> Option<Outcome> {
        Outcome::ALL.into_iter().find(|outcome| outcome.name() == name)
    }

    /// Whether the upstream is to blame.
    pub fn is_fault_of_upstream(self) -> bool {
        matches!(self, Outcome::UpstreamFailed | Outcome::UpstreamUnreachable | Outcome::Fallback)
    }
}
