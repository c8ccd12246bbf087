//! The listener and memory metrics at `/metrics`, whichever services run in the process.
//!
//! Connections are counted by [`Server`](crate::Server) anyway and read on demand. Only the duration of requests is measured as they
//! pass, by [`RequestMetrics`].

use std::time::Duration;

use http::{HeaderMap, StatusCode};

use crate::metrics::{Counter, Histogram, Registry, SECONDS_BOUNDS};

/// Bucket bounds for event loop stalls, in seconds.
const STALL_BOUNDS: &[f64] = &[0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0];

crate::define_metrics! {
    /// Every metric of listeners and memory; docs/reference/metrics.md lists them.
    pub enum Metric {
        Connections = gauge("outrigger_connections", "Open connections.", &[]),
        AcceptedConnections = counter("outrigger_accepted_connections_total", "Connections served.", &[]),
        ClosedConnections = counter(
            "outrigger_closed_connections_total",
            "Connections closed by the server: made_room (evicted for a new one at the limit), over_cap, deadline or failed_handshake.",
            &["reason"],
        ),
        Requests = counter(
            "outrigger_requests_total",
            "Requests handled, by listener and status class.",
            &["listener", "status"],
        ),
        RequestSeconds = histogram(
            "outrigger_request_seconds",
            "Time from the end of the request headers to the start of the response.",
            &["listener"],
            SECONDS_BOUNDS,
        ),
        FrontRefusedRequests = counter(
            "outrigger_access_denied_requests_total",
            "Requests refused before they reached a handler: host, origin, credentials, scope.",
            &[],
        ),
        HandlerPanics = counter(
            "outrigger_handler_panics_total",
            "Requests that caused a panic. Any value above 0 indicates a bug.",
            &[],
        ),
        EventLoopStallSeconds = histogram(
            "outrigger_event_loop_stall_seconds",
            "Stalls of at least 0.1 s in an event loop or one of its workers.",
            &["loop"],
            STALL_BOUNDS,
        ),
        MemoryLimitBytes = gauge("outrigger_memory_limit_bytes", "The memory budget of the process.", &[]),
        MemoryReservedBytes = gauge(
            "outrigger_memory_reserved_bytes",
            "Memory reserved from the budget by requests, records and queries.",
            &[],
        ),
    }
}

/// Counts and times the requests of one listener.
#[derive(Debug, Clone)]
pub struct RequestMetrics {
    seconds: Histogram,
    /// 2xx, 3xx, 4xx, 5xx.
    responses: [Counter; 4],
}

const STATUS_CLASSES: [&str; 4] = ["2xx", "3xx", "4xx", "5xx"];

impl RequestMetrics {
    /// Creates the metrics of the listener with this name.
    pub fn new(registry: &Registry, listener: &str) -> RequestMetrics {
        let seconds = registry.histogram(&Metric::RequestSeconds.def(), &[listener]);
        let responses = STATUS_CLASSES.map(|class| registry.counter(&Metric::Requests.def(), &[listener, class]));
        RequestMetrics { seconds, responses }
    }

    /// Counts a response by its status, or by the HTTP equivalent of a gRPC status in its header.
    pub fn note(&self, status: StatusCode, headers: &HeaderMap, took: Duration) {
        self.seconds.observe(took.as_secs_f64());
        let [ok, moved, refused, failed] = &self.responses;
        let counter = match refusal_status(status, headers) {
            300..=399 => moved,
            400..=499 => refused,
            500..=599 => failed,
            _ => ok,
        };
        counter.inc();
    }
}

/// The status, or the HTTP equivalent of a gRPC status in the header. (gRPC answers everything with 200; a refusal has
/// no body, so its status is in the header.)
fn refusal_status(status: StatusCode, headers: &HeaderMap) -> u16 {
    match headers.get("grpc-status").map(http::HeaderValue::as_bytes) {
        None | Some(b"0") => status.as_u16(),
        // UNKNOWN, INTERNAL, UNAVAILABLE, DATA_LOSS.
        Some(b"2" | b"13" | b"14" | b"15") => 500,
        Some(_) => 400,
    }
}

#[cfg(test)]
mod tests;
