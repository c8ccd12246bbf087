//! Headers that carry the trace context of W3C. Senders write their names in any case: Go's HTTP headers give `Traceparent`.

/// The trace id and the parent span.
pub const TRACE_PARENT: &str = "traceparent";
/// Vendor-specific trace data.
pub const TRACE_STATE: &str = "tracestate";
/// Their names as the specification writes them.
pub const TRACE_HEADERS: [&str; 3] = [TRACE_PARENT, TRACE_STATE, "baggage"];

/// The specified name of a trace header, whatever its case; `None` for every other header.
pub fn trace_name(name: &str) -> Option<&'static str> {
    TRACE_HEADERS.into_iter().find(|trace_header| trace_header.eq_ignore_ascii_case(name))
}
