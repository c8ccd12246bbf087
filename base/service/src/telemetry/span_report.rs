//! Spans that a service reports itself, for steps that begin in the past or outlive their request: the time of a
//! message in its queue, the work of a consumer between two requests.
//!
//! Work within a request needs none of this: there, `tracing::info_span!` creates a child of the request's span.
//!
//! Always true: a span is only created under a sampled parent, so callers that do not trace pay nothing for it.

use std::borrow::Cow;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use basics::{TenantName, Timestamp};
use opentelemetry::trace::{Link, SpanContext, SpanId, SpanKind as OtelKind, Status};
use opentelemetry::{InstrumentationScope, KeyValue, Value};
use opentelemetry_sdk::trace::SpanData;

use super::quiet::is_quiet;
use super::span_export::{SpanOutlet, TENANT};
use super::trace_context::TraceContext;
use crate::clock::random_u64;

/// The role of a span in its trace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SpanKind {
    /// A step of our own.
    Internal,
    /// A request to another service.
    Client,
    /// A message on its way to a queue.
    Producer,
    /// The work on a message.
    Consumer,
}

/// A span that is about to be reported.
#[derive(Debug)]
#[must_use = "a span is reported by `report`"]
pub struct SpanReport {
    span: SpanData,
}

impl SpanReport {
    /// A span below `parent`; `None` when its trace is not sampled, or spans go nowhere. `name` is one of few: no ids.
    pub fn below(parent: &TraceContext, kind: SpanKind, name: impl Into<Cow<'static, str>>) -> Option<SpanReport> {
        if !parent.is_sampled() || is_quiet() || outlet().is_none() {
            return None;
        }
        let TraceContext(parent) = parent;
        let own_id = SpanId::from(random_u64().max(1));
        let state = parent.trace_state().clone();
        let span = SpanData {
            span_context: SpanContext::new(parent.trace_id(), own_id, parent.trace_flags(), false, state),
            parent_span_id: parent.span_id(),
            parent_span_is_remote: parent.is_remote(),
            span_kind: match kind {
                SpanKind::Internal => OtelKind::Internal,
                SpanKind::Client => OtelKind::Client,
                SpanKind::Producer => OtelKind::Producer,
                SpanKind::Consumer => OtelKind::Consumer,
            },
            name: name.into(),
            start_time: UNIX_EPOCH,
            end_time: UNIX_EPOCH,
            attributes: Vec::new(),
            dropped_attributes_count: 0,
            events: opentelemetry_sdk::trace::SpanEvents::default(),
            links: opentelemetry_sdk::trace::SpanLinks::default(),
            status: Status::Unset,
            instrumentation_scope: InstrumentationScope::builder("outrigger").build(),
        };
        Some(SpanReport { span })
    }

    /// Its own context, for child spans.
    pub fn context(&self) -> TraceContext {
        TraceContext(self.span.span_context.clone())
    }

    /// Adds an attribute.
    pub fn with(mut self, key: &'static str, value: impl Into<Value>) -> SpanReport {
        self.span.attributes.push(KeyValue::new(key, value));
        self
    }

    /// Links it to a span of another trace, or of the same one.
    pub fn linked_to(mut self, other: &TraceContext) -> SpanReport {
        self.span.links.links.push(Link::with_context(other.0.clone()));
        self
    }

    /// Marks it as failed.
    pub fn failed(mut self, why: &str) -> SpanReport {
        self.span.status = Status::error(why.to_owned());
        self
    }

    /// Reports it as part of the tenant's trace. Never waits: if the queue is full, it is dropped and counted.
    pub fn report(self, tenant: &TenantName, began: Timestamp, ended: Timestamp) {
        let mut span = self.span;
        span.attributes.push(KeyValue::new(TENANT, tenant.as_str().to_owned()));
        span.start_time = system_time(began);
        span.end_time = system_time(ended.max(began));
        if let Some(outlet) = outlet() {
            outlet.put(span);
        }
    }
}

/// The outlet of the current subscriber, if spans are exported.
fn outlet() -> Option<SpanOutlet> {
    let found = tracing::dispatcher::get_default(|dispatch| dispatch.downcast_ref::<SpanOutlet>().cloned());
    found.filter(SpanOutlet::is_open)
}

fn system_time(at: Timestamp) -> SystemTime {
    UNIX_EPOCH + Duration::from_nanos(u64::try_from(at.0).unwrap_or(0))
}
