//! Converts between W3C's `traceparent` and AWS's trace header, in which the Java agent carries the context of SQS messages.
//!
//! `00-5759e988bd862e3fe1be46a994272793-53995c3f42cd8ad8-01` is
//! `Root=1-5759e988-bd862e3fe1be46a994272793;Parent=53995c3f42cd8ad8;Sampled=1`.

use service::telemetry::TraceContext;

/// The name of AWS's header among the system attributes of a message.
pub(super) const SYSTEM_ATTRIBUTE: &str = "AWSTraceHeader";
/// The message attribute in which OpenTelemetry's instrumentation of boto3 carries `traceparent`.
pub(super) const PYTHON_ATTRIBUTE: &str = "otel.traceparent";

/// `None` for a header without a valid trace and parent.
pub(super) fn to_trace_parent(header: &str) -> Option<String> {
    let value = |wanted: &str| header.split(';').find_map(|pair| pair.trim().strip_prefix(wanted)?.strip_prefix('='));
    let trace_id = value("Root")?.strip_prefix("1-")?.replacen('-', "", 1);
    let flags = if value("Sampled") == Some("1") { "01" } else { "00" };
    let context = TraceContext::parse(&format!("00-{trace_id}-{}-{flags}", value("Parent")?), "")?;
    Some(context.trace_parent())
}

/// `None` for an invalid `traceparent`.
pub(super) fn from_trace_parent(trace_parent: &str) -> Option<String> {
    let context = TraceContext::parse(trace_parent, "")?;
    let checked = context.trace_parent();
    let mut fields = checked.split('-').skip(1);
    let (time, rest) = fields.next()?.split_at_checked(8)?;
    Some(format!("Root=1-{time}-{rest};Parent={};Sampled={}", fields.next()?, u8::from(context.is_sampled())))
}
