//! The span of a request: in the trace of its caller, who may see in it how long we took and how it ended.

use http::StatusCode;
use http::request::Parts;
use opentelemetry::Context;
use opentelemetry::trace::TraceContextExt;
use tracing::Span;
use tracing_opentelemetry::OpenTelemetrySpanExt;

use super::filter::UNTRACED_TARGET;
use super::quiet::is_quiet;
use super::span_export::CallersTenant;
use super::trace_context::TraceContext;
use crate::caller::Caller;

/// A target has to be known when the code is built, so there is one of these for each.
macro_rules! request_span {
    ($target:expr, $request:expr, $caller:expr) => {
        tracing::info_span!(
            target: $target,
            "request",
            otel.kind = "server",
            otel.name = tracing::field::Empty,
            otel.status_code = tracing::field::Empty,
            http.request.method = $request.method.as_str(),
            http.response.status_code = tracing::field::Empty,
            url.path = $request.uri.path(),
            tenant = $caller.tenant.as_str(),
        )
    };
}

/// Begins the span of a request that was let in; none when spans go nowhere, or when it carries our own telemetry.
pub(crate) fn begin(request: &Parts, caller: &Caller) -> Span {
    if caller.is_own() || is_quiet() {
        return Span::none();
    }
    let parent = TraceContext::from_headers(&request.headers);
    let span = if parent.as_ref().is_some_and(TraceContext::is_sampled) {
        request_span!(module_path!(), request, caller)
    } else {
        request_span!(UNTRACED_TARGET, request, caller)
    };
    if span.is_disabled() {
        return span;
    }
    span.record("otel.name", format!("{} {}", request.method, request.uri.path()));
    if let Some(TraceContext(parent)) = parent {
        let context = Context::new().with_value(CallersTenant(caller.tenant.clone()));
        // Fails only where no spans are exported, and then there is no trace to join.
        drop(span.set_parent(context.with_remote_span_context(parent)));
    }
    span
}

/// Notes how the request ended.
pub(crate) fn end(span: &Span, method: &http::Method, status: StatusCode) {
    if span.is_disabled() {
        return;
    }
    // Signed, because the layer below writes unsigned numbers as text.
    span.record("http.response.status_code", i64::from(status.as_u16()));
    if status == StatusCode::NOT_FOUND {
        // There are countless unknown paths, but span names must be few.
        span.record("otel.name", method.as_str());
    }
    if status.is_server_error() {
        span.record("otel.status_code", "ERROR");
    }
}
