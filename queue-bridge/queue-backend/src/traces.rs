//! Spans that show a message in its publisher's trace: the publish, the wait, and the consumer's work.
//!
//! A message keeps the `traceparent` that it was published with. The queue's spans are children of that span, so
//! producer, queue time and consumer appear in one trace; the consumer's pull and settle requests are linked.
//!
//! Always true: a message without a sampled trace costs only a header lookup.

use crate::backend::Verdicts;
use crate::limits::TRACED_WORK_MAX;
use crate::trace_headers::{TRACE_PARENT, TRACE_STATE};
use basics::{Clock, TenantName, Timestamp};
use parking_lot::Mutex;
use queue_engine::{Action, Delivery, HeaderValue, Name, NewMessage, Receipt, SubscriptionRef};
use service::telemetry::{SpanKind, SpanReport, TraceContext};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

/// Reports spans, and remembers the messages of sampled traces that consumers have.
pub struct Traces {
    clock: Arc<dyn Clock>,
    pulled: Mutex<HashMap<Receipt, PulledMessage>>,
}

struct PulledMessage {
    work: Work,
    lease_until: Timestamp,
}

/// What is done with a message that was handed out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeliveryStep {
    /// A consumer has it until it settles it.
    Process,
    /// A webhook is called.
    Push,
}

/// The work on one message, until it has ended.
pub struct Work {
    span: SpanReport,
    tenant: TenantName,
    began: Timestamp,
}

impl Work {
    /// Its trace context, for requests made on its behalf.
    pub fn context(&self) -> TraceContext {
        self.span.context()
    }

    /// Reports the span with the message's outcome.
    pub fn end(self, action: &Action, now: Timestamp) {
        let (outcome, error) = match action {
            Action::Ack => ("ack", None),
            Action::Release => ("release", None),
            Action::Postpone { error, .. } => ("release", Some(error)),
            Action::Extend(_) => ("extend", None),
            Action::Nack { error, .. } => ("nack", Some(error)),
            Action::Reject { error, .. } => ("reject", Some(error)),
        };
        let span = self.span.with("outrigger.queue.outcome", outcome);
        let span = match error {
            Some(error) => span.failed(error),
            None => span,
        };
        span.report(&self.tenant, self.began, now);
    }
}

impl Traces {
    /// Starts with no message in the hands of a consumer.
    pub fn new(clock: Arc<dyn Clock>) -> Traces {
        Traces { clock, pulled: Mutex::default() }
    }

    /// Notes messages that were published from `began` on. Those of one request and one trace are one span.
    pub fn published(
        &self,
        tenant: &TenantName,
        topic: &Name,
        messages: &[NewMessage],
        verdicts: &Verdicts,
        began: Timestamp,
    ) {
        let mut by_trace: BTreeMap<(&str, &str), Vec<usize>> = BTreeMap::new();
        for (index, message) in messages.iter().enumerate() {
            if let Some(parent) = text(&message.headers, TRACE_PARENT) {
                let state = text(&message.headers, TRACE_STATE).unwrap_or_default();
                by_trace.entry((parent, state)).or_default().push(index);
            }
        }
        for ((parent, state), members) in by_trace {
            let Some(context) = TraceContext::parse(parent, state).filter(TraceContext::is_sampled) else { continue };
            // The span of the request, if it belongs to the same trace.
            let request = TraceContext::current().filter(|request| is_one_trace(request, &context));
            let Some(span) = topic_span(&request.unwrap_or(context), SpanKind::Producer, "send", topic) else {
                continue;
            };
            let first = members.first().and_then(|index| messages.get(*index));
            let span = match (members.len(), first) {
                (1, Some(message)) => span.with("messaging.message.id", message.id.clone()),
                (count, _) => span.with("messaging.batch.message_count", i64::try_from(count).unwrap_or(i64::MAX)),
            };
            let mut verdicts = members.iter().filter_map(|index| verdicts.get(*index));
            let span = match verdicts.find_map(|verdict| verdict.as_ref().err().map(ToString::to_string)) {
                Some(error) => span.failed(&error),
                None => span,
            };
            span.report(tenant, began, self.clock.now());
        }
    }

    /// Notes that a message is handed out: its waiting is over, and the work on it begins. `None` when its trace is not sampled.
    pub fn handed_out(
        &self,
        subscription: SubscriptionRef<'_>,
        delivery: &Delivery,
        step: DeliveryStep,
    ) -> Option<Work> {
        let message = &delivery.message;
        let parent = message.header(TRACE_PARENT)?;
        let context = TraceContext::parse(parent, message.header(TRACE_STATE).unwrap_or_default())?;
        let began = self.clock.now();
        let name = match step {
            DeliveryStep::Process => "process",
            DeliveryStep::Push => "push",
        };
        let waited = topic_span(&context, SpanKind::Internal, "wait in", subscription.topic)?;
        describe_delivery(subscription, delivery, waited).report(subscription.tenant, message.published_at(), began);
        let span = describe_delivery(
            subscription,
            delivery,
            topic_span(&context, SpanKind::Consumer, name, subscription.topic)?,
        );
        Some(Work { span, tenant: subscription.tenant.clone(), began })
    }

    /// Notes the messages of a pull; their work ends when they are settled, or with their lease.
    pub fn pulled(&self, subscription: SubscriptionRef<'_>, deliveries: &[Delivery]) {
        for delivery in deliveries {
            let Some(mut work) = self.handed_out(subscription, delivery, DeliveryStep::Process) else { continue };
            if let Some(request) = TraceContext::current() {
                work.span = work.span.linked_to(&request);
            }
            let mut pulled = self.pulled.lock();
            // Beyond it, messages have no span of their consumer.
            if pulled.len() < TRACED_WORK_MAX {
                pulled.insert(delivery.receipt, PulledMessage { work, lease_until: delivery.lease_until });
            }
        }
    }

    /// Tells whether no consumer has a message of a sampled trace.
    pub fn are_idle(&self) -> bool {
        self.pulled.lock().is_empty()
    }

    /// Records how a consumer settled its messages.
    pub fn settled<'a>(&self, actions: impl Iterator<Item = (Receipt, &'a Action)>) {
        let mut pulled = self.pulled.lock();
        let now = self.clock.now();
        let request = TraceContext::current();
        for (receipt, action) in actions {
            if let Action::Extend(lease) = action {
                if let Some(known) = pulled.get_mut(&receipt) {
                    known.lease_until = now.saturating_add(*lease);
                }
                continue;
            }
            let Some(PulledMessage { mut work, .. }) = pulled.remove(&receipt) else { continue };
            if let Some(request) = &request {
                work.span = work.span.linked_to(request);
            }
            work.end(action, now);
        }
    }

    /// Reports the work of consumers that never settled their messages.
    pub fn end_leases(&self) {
        let now = self.clock.now();
        let mut pulled = self.pulled.lock();
        for (_, PulledMessage { work, lease_until }) in pulled.extract_if(|_, known| known.lease_until <= now) {
            let error = "its lease ended before it was settled".to_owned();
            work.end(&Action::Nack { delay: None, error }, lease_until);
        }
    }
}

/// Adds the attributes that identify a delivery.
fn describe_delivery(subscription: SubscriptionRef<'_>, delivery: &Delivery, span: SpanReport) -> SpanReport {
    span.with("messaging.message.id", delivery.message.id().to_owned())
        .with("messaging.destination.subscription.name", subscription.subscription.as_str().to_owned())
        .with("outrigger.queue.attempt", i64::from(delivery.attempt))
}

/// A span about a topic, named and described as OpenTelemetry does it for messaging.
fn topic_span(parent: &TraceContext, kind: SpanKind, operation: &'static str, topic: &Name) -> Option<SpanReport> {
    let span = SpanReport::below(parent, kind, format!("{operation} {topic}"))?;
    let span = span.with("messaging.system", "outrigger").with("messaging.operation.name", operation);
    Some(span.with("messaging.destination.name", topic.as_str().to_owned()))
}

fn text<'m>(headers: &'m [(String, HeaderValue)], wanted: &str) -> Option<&'m str> {
    headers.iter().filter(|(name, _)| name.eq_ignore_ascii_case(wanted)).find_map(|(_, value)| value.text())
}

fn is_one_trace(context: &TraceContext, other: &TraceContext) -> bool {
    // The version and the id of the trace.
    const ID_END: usize = 35;
    context.trace_parent().get(..ID_END) == other.trace_parent().get(..ID_END)
}
