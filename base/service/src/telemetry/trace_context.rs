//! The W3C trace context: `traceparent` and `tracestate`.

use http::HeaderMap;
use opentelemetry::trace::{SpanContext, SpanId, TraceContextExt, TraceFlags, TraceId, TraceState};
use tracing_opentelemetry::OpenTelemetrySpanExt;

use crate::clock::random_u64;

/// Longest `tracestate` that is passed on, as the W3C recommends.
const TRACE_STATE_BYTES_MAX: usize = 512;

/// A position in a trace.
#[derive(Debug, Clone, PartialEq)]
pub struct TraceContext(pub(crate) SpanContext);

impl TraceContext {
    /// Reads `traceparent` and `tracestate`; `None` if the former does not follow the W3C format. An unusable
    /// `tracestate` is left out.
    pub fn parse(trace_parent: &str, trace_state: &str) -> Option<TraceContext> {
        let (trace_id, span_id, flags) = parse_trace_parent(trace_parent)?;
        let state = if trace_state.len() <= TRACE_STATE_BYTES_MAX {
            trace_state.parse().unwrap_or_default()
        } else {
            TraceState::NONE
        };
        Some(TraceContext(SpanContext::new(trace_id, span_id, flags, true, state)))
    }

    /// The beginning of a trace of our own, for spans of callers whose protocol carries none. Spans below it are kept.
    pub fn begin() -> TraceContext {
        let id = (u128::from(random_u64()) << 64) | u128::from(random_u64().max(1));
        let flags = TraceFlags::SAMPLED;
        TraceContext(SpanContext::new(TraceId::from(id), SpanId::INVALID, flags, false, TraceState::NONE))
    }

    /// Like [`TraceContext::begin`], for a trace that stands for `count` like it. Its state has OpenTelemetry's sampling threshold.
    pub fn begin_one_in(count: u64) -> TraceContext {
        const ALL: u64 = 1 << 56;
        let threshold = format!("th:{:014x}", ALL - ALL / count.max(1));
        let state = TraceState::from_key_value([("ot", threshold)]).unwrap_or_default();
        let TraceContext(begun) = TraceContext::begin();
        TraceContext(SpanContext::new(begun.trace_id(), SpanId::INVALID, begun.trace_flags(), false, state))
    }

    /// The caller's trace context, from the headers of its request.
    pub(crate) fn from_headers(headers: &HeaderMap) -> Option<TraceContext> {
        let mut found = headers.get_all("traceparent").iter();
        let parent = found.next()?.to_str().ok()?;
        if found.next().is_some() {
            return None;
        }
        let state = headers.get("tracestate").and_then(|state| state.to_str().ok()).unwrap_or_default();
        TraceContext::parse(parent, state)
    }

    /// The span of the request that is being answered; `None` when it has none, or its trace is not sampled.
    pub fn current() -> Option<TraceContext> {
        let span = tracing::Span::current();
        if span.is_disabled() {
            return None;
        }
        let context = span.context().span().span_context().clone();
        (context.is_valid() && context.is_sampled()).then_some(TraceContext(context))
    }

    /// Tells whether the originator of the trace wants its spans kept.
    pub fn is_sampled(&self) -> bool {
        self.0.is_sampled()
    }

    /// The header `traceparent` for requests that are made from here.
    pub fn trace_parent(&self) -> String {
        format!("00-{}-{}-{:02x}", self.0.trace_id(), self.0.span_id(), self.0.trace_flags().to_u8())
    }
}

/// `00-<32 hex>-<16 hex>-<2 hex>` of the W3C, strictly; a later version may have more behind it.
fn parse_trace_parent(text: &str) -> Option<(TraceId, SpanId, TraceFlags)> {
    let mut parts = text.trim().split('-');
    let version = hex(parts.next()?, 2)?;
    let trace_id = hex(parts.next()?, 32)?;
    let span_id = hex(parts.next()?, 16)?;
    let flags = hex(parts.next()?, 2)?;
    let is_known = if version == 0 { parts.next().is_none() } else { version < 0xff };
    if !is_known || trace_id == 0 || span_id == 0 {
        return None;
    }
    let flags = TraceFlags::new(u8::try_from(flags).ok()?) & TraceFlags::SAMPLED;
    Some((TraceId::from(trace_id), SpanId::from(u64::try_from(span_id).ok()?), flags))
}

/// Parses exactly `digits` lower-case hex digits.
fn hex(text: &str, digits: usize) -> Option<u128> {
    let is_hex = text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
    if text.len() == digits && is_hex { u128::from_str_radix(text, 16).ok() } else { None }
}

#[cfg(test)]
mod tests;
