//! Pulling: messages with a lease, now or as soon as there are some.

use crate::api_error::ApiError;
use crate::body;
use crate::cloud_events::to_structured;
use crate::durable::blocking;
use crate::limits::{DURABLE_DEADLINE, PULL_BYTES_MAX, PULL_MESSAGES, WAIT_MAX};
use crate::message_json::{MessageBody, MessageFields};
use crate::responses;
use crate::routes::{ApiState, Routes, Target, WRITE_ERRORS, on_subscription};
use axum::extract::{Request, State};
use axum::response::Response;
use basics::{ErrorClass, TenantName, ignore_error};
use http::Method;
use queue_engine::{Action, Delivery, PullRequest, Pulled, SubscriptionNumber};
use schemars::JsonSchema;
use serde::ser::SerializeSeq;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Map, Value};
use service::BodyLimits;
use service::{Caller, Scope};
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::Instant;

/// The parameters of a pull.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct PullBody {
    /// Maximum number of messages, up to 1,000.
    #[schemars(extend("default" = PULL_MESSAGES))]
    max_messages: Option<usize>,
    /// How long to wait if there is no message; 30 seconds at most.
    wait_ms: u64,
    /// How long the messages are leased; the subscription's `lease_ms` when absent.
    lease_ms: Option<u64>,
    format: Format,
}

/// The format of the messages in the response.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum Format {
    #[default]
    Plain,
    /// Each message as `event`, a CloudEvent in structured form.
    CloudEvents,
}

/// The messages leased by a pull.
#[derive(Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct Deliveries<L = Vec<DeliveryBody>> {
    pub messages: L,
}

/// Deliveries, shown one by one as they are written.
struct DeliveryList {
    deliveries: Vec<Delivery>,
    format: Format,
    topic: String,
}

/// A leased message. It has the fields of a message, or with `format: cloudevents` the field `event`.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Delivery")]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct DeliveryBody<M = MessageFields, E = Map<String, Value>> {
    /// The receipt to settle the message with.
    pub receipt: String,
    /// The delivery attempt, starting at 1.
    pub attempt: u32,
    /// No other consumer gets the message before this time.
    #[schemars(extend("format" = "date-time"))]
    pub lease_until: String,
    #[serde(flatten)]
    pub message: Option<M>,
    /// A CloudEvent in structured form.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub event: Option<E>,
}

impl Serialize for DeliveryList {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut list = serializer.serialize_seq(Some(self.deliveries.len()))?;
        for delivery in &self.deliveries {
            let message = &delivery.message;
            list.serialize_element(&DeliveryBody {
                receipt: delivery.receipt.to_string(),
                attempt: delivery.attempt,
                lease_until: delivery.lease_until.to_string(),
                message: (self.format == Format::Plain).then_some(MessageBody(message)),
                event: (self.format == Format::CloudEvents).then(|| to_structured(message, &self.topic)),
            })?;
        }
        list.end()
    }
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = on_subscription(Method::POST, "/pull", "Pull messages")
        .body::<PullBody>()
        .body_is_optional()
        .body_example(r#"{"max_messages": 2, "wait_ms": 1000}"#)
        .json::<Deliveries>(200, "The messages, leased to the caller until they are settled or the lease expires.");
    routes.add(operation.errors(WRITE_ERRORS), pull);
}

/// `POST …/pull`.
async fn pull(State(state): State<ApiState>, target: Target, mut request: Request) -> Result<Response, ApiError> {
    let caller = request.extensions_mut().remove::<Caller>();
    let whole = body::read(request.into_body(), &state.budget).await?;
    let parameters: PullBody = body::json(&whole.bytes)?;
    drop(whole);
    let share = state.shares.of(&target.tenant);
    let request = PullRequest {
        messages_max: parameters.max_messages.unwrap_or(PULL_MESSAGES),
        // A response that can never fit would be refused at every pull.
        bytes_max: PULL_BYTES_MAX.min(share.responses.limit_bytes() / 8),
        lease: parameters.lease_ms.map(Duration::from_millis),
    };
    let wait = Duration::from_millis(parameters.wait_ms).min(WAIT_MAX);
    let subscription = state.engine.subscribe(target.subscription())?;
    let deliveries = messages_for_caller(&state, &target.tenant, subscription, request, wait).await?;
    let bytes = deliveries.iter().map(|delivery| delivery.message.stored_len() as u64).sum();
    let receipts: Vec<_> = deliveries.iter().map(|delivery| (delivery.receipt, Action::Release)).collect();
    state.traces.pulled(target.subscription(), &deliveries);
    let shown = DeliveryList { deliveries, format: parameters.format, topic: target.topic.to_string() };
    let response = if caller.is_some_and(|caller| caller.may_still(Scope::Queue)) {
        responses::json(&share.responses, bytes, Deliveries { messages: shown }).await
    } else {
        Err(ApiError::new(ErrorClass::Forbidden, "forbidden", "the token was revoked while this pull waited"))
    };
    if response.is_err() {
        // They were never delivered, so the next pull gets them and no attempt is counted.
        let released = state.engine.settle(target.subscription(), receipts, Box::new(|_| ()));
        ignore_error(released, "they come back when their lease ends");
    }
    response
}

/// Pulls for an API caller, and waits for messages if a waiting slot is free.
async fn messages_for_caller(
    state: &ApiState,
    tenant: &TenantName,
    subscription: SubscriptionNumber,
    request: PullRequest,
    wait: Duration,
) -> Result<Vec<Delivery>, ApiError> {
    let found = next_messages(state, tenant, subscription, request, Duration::ZERO).await?;
    if !found.is_empty() || wait.is_zero() {
        return Ok(found);
    }
    let Ok(place) = state.waiters.places.try_acquire() else { return Ok(found) };
    let found = next_messages(state, tenant, subscription, request, wait).await;
    drop(place);
    found
}

/// Pulls from a subscription, and waits if it has no messages. Internal consumers call this directly: there is one per
/// subscription, so they need no waiting slot.
pub(crate) async fn next_messages(
    state: &ApiState,
    tenant: &TenantName,
    subscription: SubscriptionNumber,
    request: PullRequest,
    wait: Duration,
) -> Result<Vec<Delivery>, ApiError> {
    let end = Instant::now() + wait;
    let wakener = state.waiters.of(subscription.0);
    loop {
        // Subscribe before pulling, so that a wake-up in between is not missed.
        let mut woken = std::pin::pin!(wakener.notified());
        woken.as_mut().enable();
        let next_due = match pull_now(state, tenant, subscription, request).await? {
            PullOutcome::Found(deliveries) => {
                // There may be more messages for the next waiting pull.
                wakener.notify_one();
                return Ok(deliveries);
            }
            PullOutcome::Nothing(next_due) => next_due,
        };
        if Instant::now() >= end || state.waiters.stop.is_requested() {
            return Ok(Vec::new());
        }
        let due = next_due.map(|due| Instant::now() + due.max(Duration::from_millis(1)));
        let until = due.map_or(end, |due| due.min(end));
        tokio::select! {
            () = woken => {}
            () = tokio::time::sleep_until(until) => {}
            () = state.waiters.stop.requested() => {}
        }
    }
}

/// Messages, or the time until the next one is due.
pub(crate) enum PullOutcome {
    Found(Vec<Delivery>),
    Nothing(Option<Duration>),
}

/// Pulls without waiting for messages.
pub(crate) async fn pull_now(
    state: &ApiState,
    tenant: &TenantName,
    subscription: SubscriptionNumber,
    request: PullRequest,
) -> Result<PullOutcome, ApiError> {
    // Skipping many messages moves to a blocking thread.
    let mut is_long = false;
    // Covers what was read from the disk until the lease is durable.
    let mut read = None;
    loop {
        let (sender, receiver) = oneshot::channel();
        let done = move |outcome| {
            ignore_error(sender.send(outcome).map_err(|_| "gone"), "the consumer has gone; its lease will end");
        };
        let engine = state.engine.clone();
        let pull = move || engine.pull(subscription, request, Box::new(done));
        match if is_long { blocking(pull).await? } else { pull()? } {
            Pulled::Messages(deliveries) => {
                let outcome = tokio::time::timeout(DURABLE_DEADLINE, receiver).await;
                return match outcome {
                    Ok(Ok(outcome)) => outcome.map(|()| PullOutcome::Found(deliveries)).map_err(ApiError::from),
                    Ok(Err(_)) | Err(_) => Err(late()),
                };
            }
            Pulled::Nothing { next_due } => return Ok(PullOutcome::Nothing(next_due)),
            Pulled::Unread(group) => {
                drop(read.take());
                let budget = state.shares.of(tenant).responses.clone();
                let bytes_max = group.bytes().min(budget.limit_bytes() / 2);
                read = Some(BodyLimits { budget, bytes_max }.reserve(bytes_max).await?);
                let engine = state.engine.clone();
                blocking(move || engine.read(&group)).await?;
            }
            Pulled::Again => is_long = true,
        }
    }
}

fn late() -> ApiError {
    let message = "the disk write timed out; the messages will be redelivered when their lease expires";
    ApiError::new(ErrorClass::Unavailable, "disk_failed", message)
}
