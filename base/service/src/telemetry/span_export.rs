//! Passes spans into the outboxes of their destinations, from `tracing` through OpenTelemetry's SDK or straight from a
//! service.
//!
//! Our own collector gets spans that belong to a tenant, each in that tenant, where the rest of its trace is. A
//! configured endpoint gets all.

use std::collections::BTreeMap;
use std::time::Duration;

use basics::TenantName;
use opentelemetry::{Context, KeyValue, trace::Span as _, trace::TraceContextExt};
use opentelemetry_otlp::SpanExporter;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{Span, SpanData, SpanExporter as _, SpanProcessor};
use tracing::Subscriber;
use tracing_subscriber::Layer;

use super::endpoint::Endpoint;
use super::filter::UNTRACED_TARGET;
use super::health::SendHealth;
use super::outbox::{Inbox, Outbox};
use crate::limits::EXPORT_DELAY;

/// The attribute that names a span's tenant.
pub(crate) const TENANT: &str = "tenant";

/// The tenant of a request, stored in its span's context for the child spans.
pub(crate) struct CallersTenant(pub(crate) TenantName);

/// Puts each finished span into the outboxes. It is a layer only so that services can find it in the current
/// subscriber, like everything else about telemetry.
#[derive(Debug, Clone, Default)]
pub(crate) struct SpanOutlet {
    pub(crate) own: Option<Outbox<SpanData>>,
    pub(crate) endpoint: Option<Outbox<SpanData>>,
}

impl<S: Subscriber> Layer<S> for SpanOutlet {}

impl SpanOutlet {
    /// Tells whether spans go anywhere.
    pub(crate) fn is_open(&self) -> bool {
        self.own.is_some() || self.endpoint.is_some()
    }

    pub(crate) fn put(&self, span: SpanData) {
        let local = match &self.own {
            Some(local) if span_tenant(&span).is_some() => Some(local),
            _ => None,
        };
        match (local, &self.endpoint) {
            (Some(local), Some(endpoint)) => {
                local.put(span.clone());
                endpoint.put(span);
            }
            (Some(only), None) | (None, Some(only)) => only.put(span),
            (None, None) => {}
        }
    }
}

impl SpanProcessor for SpanOutlet {
    /// Spans within a request belong to its caller's tenant.
    fn on_start(&self, span: &mut Span, context: &Context) {
        let is_below_ours = !context.span().span_context().is_remote();
        if is_below_ours && let Some(CallersTenant(tenant)) = context.get() {
            span.set_attribute(KeyValue::new(TENANT, tenant.as_str().to_owned()));
        }
    }

    fn on_end(&self, span: SpanData) {
        self.put(span);
    }

    /// The outboxes are flushed by [`Telemetry`](super::Telemetry), which can wait.
    fn force_flush(&self) -> OTelSdkResult {
        Ok(())
    }

    fn shutdown_with_timeout(&self, _timeout: Duration) -> OTelSdkResult {
        Ok(())
    }
}

/// The tenant of a span; `None` for traces that go to the configured endpoint only.
fn span_tenant(span: &SpanData) -> Option<String> {
    match attribute_text(span, "target") {
        Some(target) if target == UNTRACED_TARGET => None,
        Some(_) | None => attribute_text(span, TENANT).map(std::borrow::Cow::into_owned),
    }
}

/// Returns the first attribute with this key, as text.
fn attribute_text<'s>(span: &'s SpanData, key: &str) -> Option<std::borrow::Cow<'s, str>> {
    span.attributes.iter().find(|pair| pair.key.as_str() == key).map(|pair| pair.value.as_str())
}

/// Sends spans to a configured endpoint until their outbox is gone.
pub(crate) async fn send_spans(inbox: Inbox<SpanData>, exporter: SpanExporter, health: SendHealth) {
    let exporter = &exporter;
    let health = &health;
    inbox
        .drain(EXPORT_DELAY, |batch| async move {
            let count = batch.len();
            let outcome = exporter.export(batch).await;
            health.note(outcome.map_err(|error| error.to_string()), count);
        })
        .await;
}

/// Sends spans to our own collector, each to its tenant, until their outbox is gone.
pub(crate) async fn send_spans_home(inbox: Inbox<SpanData>, home: Endpoint, resource: Resource, health: SendHealth) {
    let home = &home;
    let resource = &resource;
    let health = &health;
    inbox
        .drain(EXPORT_DELAY, |batch| async move {
            let mut by_tenant: BTreeMap<String, Vec<SpanData>> = BTreeMap::new();
            for span in batch {
                by_tenant.entry(span_tenant(&span).unwrap_or_default()).or_default().push(span);
            }
            for (tenant, spans) in by_tenant {
                let count = spans.len();
                let outcome = match home.for_tenant(&tenant).and_then(|home| home.span_exporter(resource)) {
                    Ok(exporter) => exporter.export(spans).await.map_err(|error| error.to_string()),
                    Err(error) => Err(error.to_string()),
                };
                health.note(outcome, count);
            }
        })
        .await;
}
