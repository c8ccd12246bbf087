//! How API gateways are recognised, and where they put the facts of a request. A further gateway is a row in [`GATEWAYS`], and its
//! names in [`OF_SPANS`] and [`OF_ACCESS_LOGS`].

use super::HTTP_STATUS;
use crate::gateway::{CLIENT_KEY, Outcome, ROUTE_KEY, UPSTREAM_KEY};

/// Something by which spans are recognised.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mark {
    /// They have this attribute.
    Key(&'static str),
    /// Their name begins with this.
    Name(&'static str),
    /// The name of their scope begins with this.
    Scope(&'static str),
    /// The same, and their `http.route` is a name instead of a path.
    RouteName(&'static str),
}

/// A kind of gateway.
#[derive(Debug, PartialEq, Eq)]
pub struct Gateway {
    /// A service is this gateway if one of its spans has one of these marks.
    pub spans: &'static [Mark],
    /// The client spans with which it passes a request on. Without any, a span does not say whether that happened.
    pub attempts: &'static [Mark],
    /// A service is this gateway if a line of its access log has one of these fields.
    pub line_keys: &'static [&'static str],
    /// Further keys of a request's duration, which other programs write in other units. Each has the nanoseconds of its unit.
    pub durations: &'static [(&'static str, u32)],
    /// The status of an attempt is always the upstream's. Other gateways write 502 or 504 where there was no response.
    pub tells_answers: bool,
    /// It sends no span for an attempt that was cancelled, so one without a status has failed.
    pub omits_cancelled_attempts: bool,
    /// It also runs as a sidecar, and then writes the same lines.
    pub may_be_sidecar: bool,
    /// What a 503 means that it has sent without an attempt.
    pub unavailable: Outcome,
    /// Its rate limiter sends the same 503. A limiter lets some requests through, which tells the two apart.
    pub limits_alike: bool,
    /// It has handlers of its own, whose paths replace the route in its spans, and forwards to them as a fallback.
    pub has_fallbacks: bool,
}

/// A gateway of which nothing is known but that it is one.
pub const OTHER_GATEWAY: Gateway = Gateway {
    spans: &[],
    attempts: &[],
    line_keys: &[],
    durations: &[],
    tells_answers: false,
    omits_cancelled_attempts: false,
    may_be_sidecar: false,
    unavailable: Outcome::UpstreamUnreachable,
    limits_alike: false,
    has_fallbacks: false,
};

/// Envoy, which also sends as Istio and Envoy Gateway. The rules for [proxies](crate::ProxyRole) recognise its spans.
pub const ENVOY: Gateway = Gateway {
    attempts: &[Mark::Name("router ")],
    line_keys: &["response_flags"],
    durations: &[("duration", MILLISECOND)],
    tells_answers: true,
    may_be_sidecar: true,
    ..OTHER_GATEWAY
};

const SPRING: Gateway =
    Gateway { tells_answers: true, unavailable: Outcome::BreakerOpen, has_fallbacks: true, ..OTHER_GATEWAY };
const SPRING_ROUTE: &str = "spring.cloud.gateway.route.id";
const AGENT_ROUTE: &str = "spring-cloud-gateway.route.id";

/// The known gateways. The first that fits counts.
pub static GATEWAYS: [Gateway; 12] = [
    ENVOY,
    // Spring Cloud Gateway with Micrometer.
    Gateway {
        spans: &[Mark::Key(SPRING_ROUTE)],
        attempts: &[Mark::Key(SPRING_ROUTE)],
        omits_cancelled_attempts: true,
        ..SPRING
    },
    // Spring Cloud Gateway with the Java agent.
    Gateway {
        spans: &[Mark::Key(AGENT_ROUTE), Mark::RouteName("io.opentelemetry.netty")],
        attempts: &[Mark::Scope("io.opentelemetry.reactor-netty")],
        ..SPRING
    },
    // Traefik.
    Gateway {
        spans: &[Mark::Scope("github.com/traefik")],
        attempts: &[Mark::Name("ReverseProxy"), Mark::Name("reverse-proxy")],
        line_keys: &["RouterName", "entryPointName"],
        unavailable: Outcome::BreakerOpen,
        ..OTHER_GATEWAY
    },
    // Kong.
    Gateway {
        spans: &[Mark::Scope("kong-"), Mark::Key("kong.request.id")],
        attempts: &[Mark::Name("kong.balancer")],
        line_keys: &["latencies.kong"],
        ..OTHER_GATEWAY
    },
    // APISIX.
    Gateway {
        spans: &[Mark::Key("apisix.route_id")],
        line_keys: &["apisix_latency"],
        durations: &[("latency", MILLISECOND)],
        ..OTHER_GATEWAY
    },
    // HAProxy.
    Gateway {
        line_keys: &["termination_state"],
        tells_answers: true,
        unavailable: Outcome::GatewayFailed,
        ..OTHER_GATEWAY
    },
    // Envoy's text, which has no flags for a request that was answered.
    Gateway { line_keys: &["upstream_service_time"], ..ENVOY },
    // AWS's Application Load Balancer.
    Gateway { line_keys: &["elb"], ..OTHER_GATEWAY },
    // ingress-nginx.
    Gateway { line_keys: &["proxy_upstream_name"], limits_alike: true, ..OTHER_GATEWAY },
    // nginx. 503 is the default status of `limit_req`.
    Gateway {
        spans: &[Mark::Scope("nginx")],
        line_keys: &["upstream_addr", "upstream_status", "upstream_response_time", "proxy_host", "urt"],
        durations: &[("rt", SECOND)],
        unavailable: Outcome::RateLimited,
        ..OTHER_GATEWAY
    },
    // Any program that names its routes in our way.
    Gateway {
        spans: &[Mark::Key(ROUTE_KEY)],
        attempts: &[Mark::Key("server.address")],
        tells_answers: true,
        ..OTHER_GATEWAY
    },
];

/// Whether the name of a service says that it is a gateway, even if its access log names no upstream.
pub fn is_gateway_product(service: &str) -> bool {
    const PRODUCTS: [&str; 7] = ["nginx", "haproxy", "traefik", "kong", "apisix", "contour", "ingress"];
    service.split(['-', '_', '.']).any(|word| PRODUCTS.contains(&word))
}

const SECOND: u32 = 1_000_000_000;
const MILLISECOND: u32 = 1_000_000;

/// The keys for each fact of a request, the best first. A time has the nanoseconds of its unit.
#[derive(Debug)]
pub struct RequestKeys {
    /// The name of the route.
    pub route: &'static [&'static str],
    /// The HTTP method.
    pub method: &'static [&'static str],
    /// The path, also within a URL or a request line.
    pub path: &'static [&'static str],
    /// The status that the client got.
    pub status: &'static [&'static str],
    /// Words from [`FLAGS`], with commas between them.
    pub flags: &'static [&'static str],
    /// The client as the gateway knows it.
    pub consumer: &'static [&'static str],
    /// What precedes the name of a request header.
    pub header_prefixes: &'static [&'static str],
    /// The client's address.
    pub address: &'static [&'static str],
    /// The name of the upstream.
    pub upstream: &'static [&'static str],
    /// The address of the upstream, which shows that the request was passed on.
    pub upstream_address: &'static [&'static str],
    /// The status of the upstream, which shows the same.
    pub upstream_status: &'static [&'static str],
    /// The listener, which HAProxy writes in place of a backend that it did not find.
    pub listener: &'static [&'static str],
    /// When the request began.
    pub start: &'static [&'static str],
    /// How long it took.
    pub duration: &'static [(&'static str, u32)],
    /// How long its upstream took.
    pub upstream_time: &'static [(&'static str, u32)],
}

/// The attributes of spans.
pub const OF_SPANS: RequestKeys = RequestKeys {
    route: &[
        ROUTE_KEY,
        SPRING_ROUTE,
        AGENT_ROUTE,
        "traefik.router.name",
        "apisix.route_name",
        "route_name",
        "http.route",
        "uri",
    ],
    method: &[],
    path: &["url.path", "http.target", "http.url", "url.full", "http.uri"],
    status: &HTTP_STATUS,
    flags: &["response_flags", "exception"],
    consumer: &[CLIENT_KEY, "enduser.id", "apisix.consumer_name"],
    header_prefixes: &["http.request.header."],
    address: &[
        "client.address",
        "http.client_ip",
        "peer.address",
        "network.peer.address",
        "net.sock.peer.addr",
        "net.peer.ip",
    ],
    upstream: &[UPSTREAM_KEY, "upstream_cluster", "apisix.service_name"],
    upstream_address: &[],
    upstream_status: &[],
    listener: &[],
    start: &[],
    duration: &[],
    upstream_time: &[],
};

/// The attributes of a line of an access log, and the paths in its JSON.
pub const OF_ACCESS_LOGS: RequestKeys = RequestKeys {
    route: &[ROUTE_KEY, "route_name", "route.name", "RouterName", "route", "route_id", "backend", "target_group"],
    method: &["method", "request_method", "request.method", "RequestMethod", "http.request.method"],
    path: &["url.path", "path", "request_uri", "request.uri", "RequestPath", "x-envoy-origin-path", "uri", "request"],
    status: &[HTTP_STATUS[0], "status", "response_code", "DownstreamStatus", "response.status"],
    flags: &["response_flags", "termination_state", "limit_req_status"],
    consumer: &[CLIENT_KEY, "consumer.username", "consumer.custom_id", "consumer_name"],
    header_prefixes: &["http.request.header.", "request.headers.", "request_", "http_", ""],
    address: &["client_ip", "remote_addr", "ClientHost", "downstream_remote_address", "client.address"],
    upstream: &[
        UPSTREAM_KEY,
        "upstream_cluster",
        "proxy_upstream_name",
        "proxy_host",
        "ServiceName",
        "service.host",
        "backend",
        "target_group",
    ],
    upstream_address: &["upstream_addr", "upstream_host", "ServiceAddr", "upstream", "server"],
    upstream_status: &["upstream_status"],
    listener: &["frontend"],
    start: &["StartUTC", "start_time", "started_at"],
    duration: &[
        ("request_time", SECOND),
        ("duration_ms", MILLISECOND),
        ("Duration", 1),
        ("latencies.request", MILLISECOND),
    ],
    upstream_time: &[
        ("upstream_response_time", SECOND),
        ("urt", SECOND),
        ("upstream_service_time", MILLISECOND),
        ("x-envoy-upstream-service-time", MILLISECOND),
        ("OriginDuration", 1),
        ("latencies.proxy", MILLISECOND),
        ("upstream_latency", MILLISECOND),
    ],
};

/// What gateways write for a value that they do not have.
pub const PLACEHOLDERS: [&str; 8] = ["", "-", "-1", "<NOSRV>", "UNKNOWN", "NOT_FOUND", "REDIRECTION", "none"];

/// The words with which a gateway says why a request has failed, each with what it means.
pub const FLAGS: [(&str, Outcome); 28] = [
    // Envoy's response flags.
    ("UO", Outcome::BreakerOpen),
    ("RL", Outcome::RateLimited),
    ("UAEX", Outcome::Unauthorised),
    ("NR", Outcome::NoRoute),
    ("NC", Outcome::NoRoute),
    ("UH", Outcome::UpstreamUnreachable),
    ("UF", Outcome::UpstreamUnreachable),
    ("UT", Outcome::UpstreamUnreachable),
    ("UC", Outcome::UpstreamUnreachable),
    ("UR", Outcome::UpstreamUnreachable),
    ("DF", Outcome::UpstreamUnreachable),
    ("UMSDR", Outcome::UpstreamUnreachable),
    ("UPE", Outcome::UpstreamFailed),
    ("RLSE", Outcome::GatewayFailed),
    ("NFCF", Outcome::GatewayFailed),
    // HAProxy's termination states. Two letters for cookies may follow.
    ("SC", Outcome::UpstreamUnreachable),
    ("sC", Outcome::UpstreamUnreachable),
    ("SH", Outcome::UpstreamUnreachable),
    ("sH", Outcome::UpstreamUnreachable),
    ("sQ", Outcome::UpstreamUnreachable),
    ("PH", Outcome::UpstreamFailed),
    ("CR", Outcome::ClientGaveUp),
    ("CQ", Outcome::ClientGaveUp),
    ("CC", Outcome::ClientGaveUp),
    ("CH", Outcome::ClientGaveUp),
    // nginx's `$limit_req_status`.
    ("REJECTED", Outcome::RateLimited),
    // The exceptions of Spring Cloud Gateway. Its load balancer throws the first if it has no instance.
    ("NotFoundException", Outcome::UpstreamUnreachable),
    ("CallNotPermittedException", Outcome::BreakerOpen),
];

/// Envoy's flags for a request without a response that it has ended itself: by a reset, a time limit, or for overload.
pub const RESET_FLAGS: [&str; 4] = ["LR", "SI", "DT", "OM"];
