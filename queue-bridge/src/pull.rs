//! Pulling: messages with a lease, now or as soon as there are some.

use crate::api_error::ApiError;
use crate::api_state::ApiState;
use crate::cloud_events::to_structured;
use crate::consumers::ConsumerId;
use crate::limits::{PULL_BYTES_MAX, PULL_MESSAGES, WAIT_MAX};
use crate::message_json::{MessageBody, MessageFields, MessageHead};
use crate::operations::{Routes, WRITE_ERRORS, on_subscription};
use crate::responses::Encode;
use crate::settle::{ResultBody, SettlePlan, Settlement};
use crate::target::Target;
use crate::{body, responses, subscribing};
use axum::Extension;
use axum::extract::{Request, State};
use axum::response::Response;
use basics::{ErrorClass, ignore_error};
use http::Method;
use queue_backend::{BackendError, Pull};
use queue_engine::{Action, BatchReceipt, Delivery, Message, PullRequest};
use schemars::JsonSchema;
use serde::ser::{Error as _, SerializeSeq};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Map, Value};
use service::{Caller, Scope};
use std::fmt::Write as _;
use std::io;
use std::time::Duration;

/// About what a delivery's receipt, times and field names add to its message.
const FIELDS_BYTES: u64 = 200;
/// The media type of a response in [`Format::Binary`].
const BINARY_CONTENT_TYPE: &str = "application/vnd.outrigger.messages";

/// The parameters of a pull.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct PullBody {
    /// Maximum number of messages, up to 1,000.
    #[schemars(extend("default" = PULL_MESSAGES))]
    max_messages: Option<usize>,
    /// How long to wait if there is no message; 30 seconds at most.
    #[serde(deserialize_with = "body::or_default")]
    wait_ms: u64,
    /// How long the messages are leased; the subscription's `lease_ms` when absent.
    lease_ms: Option<u64>,
    #[serde(deserialize_with = "body::or_default")]
    format: Format,
    /// Settlements of earlier messages, as for `/settle`. They take effect before the pull, which saves a request.
    #[serde(deserialize_with = "body::or_default")]
    settle: Vec<Settlement>,
}

/// The format of the messages in the response.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum Format {
    #[default]
    Plain,
    /// Each message as `event`, a CloudEvent in structured form.
    CloudEvents,
    /// The response is one line of JSON, in which each message has `data_length` instead of its payload. After a line feed,
    /// the payloads follow in the same order, unchanged. A response without messages is only the JSON.
    Binary,
}

/// The messages leased by a pull.
#[derive(Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct Deliveries<L = Vec<DeliveryBody>> {
    pub messages: L,
    /// One receipt for all of the messages; absent if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub batch_receipt: Option<String>,
    /// The results of `settle` other than `done`; absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unsettled: Vec<ResultBody>,
}

/// Deliveries, shown one by one as they are written.
struct DeliveryList {
    deliveries: Vec<Delivery>,
    format: Format,
    topic: String,
}

/// The fields of a message that a format shows.
#[derive(Serialize)]
#[serde(untagged)]
enum MessageView<'m> {
    Whole(MessageBody<&'m Message>),
    Head(MessageHead<'m>),
}

/// A leased message. It has the fields of a message, or with `format: cloudevents` the field `event`.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Delivery")]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct DeliveryBody<M = MessageFields, E = Map<String, Value>, T = String> {
    /// The receipt to settle the message with.
    pub receipt: T,
    /// The delivery attempt, starting at 1.
    pub attempt: u32,
    /// No other consumer gets the message before this time.
    #[schemars(extend("format" = "date-time"))]
    pub lease_until: T,
    #[serde(flatten)]
    pub message: Option<M>,
    /// A CloudEvent in structured form.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub event: Option<E>,
    /// With `format: binary`: the bytes of the payload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_length: Option<usize>,
}

/// A response in [`Format::Binary`].
struct BinaryDeliveries(Deliveries<DeliveryList>);

impl Encode for BinaryDeliveries {
    const CONTENT_TYPE: &str = BINARY_CONTENT_TYPE;

    fn encode(&self, out: &mut impl io::Write) -> serde_json::Result<()> {
        // Line feeds in strings are escaped, so the first one ends the JSON.
        serde_json::to_writer(&mut *out, &self.0)?;
        out.write_all(b"\n").map_err(serde_json::Error::io)?;
        for delivery in &self.0.messages.deliveries {
            out.write_all(delivery.message.payload_bytes()).map_err(serde_json::Error::io)?;
        }
        Ok(())
    }
}

impl Serialize for DeliveryList {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut list = serializer.serialize_seq(Some(self.deliveries.len()))?;
        let mut receipt = String::new();
        // The leases of one pull usually end together.
        let mut lease_until = None;
        let mut lease_text = String::new();
        for delivery in &self.deliveries {
            receipt.clear();
            write!(receipt, "{}", delivery.receipt).map_err(S::Error::custom)?;
            if lease_until != Some(delivery.lease_until) {
                lease_until = Some(delivery.lease_until);
                lease_text = delivery.lease_until.to_string();
            }
            let message = &delivery.message;
            list.serialize_element(&DeliveryBody {
                receipt: &receipt,
                attempt: delivery.attempt,
                lease_until: &lease_text,
                message: match self.format {
                    Format::Plain => Some(MessageView::Whole(MessageBody(message))),
                    Format::Binary => Some(MessageView::Head(MessageHead(message))),
                    Format::CloudEvents => None,
                },
                event: (self.format == Format::CloudEvents).then(|| to_structured(message, &self.topic)),
                data_length: (self.format == Format::Binary).then(|| message.payload_bytes().len()),
            })?;
        }
        list.end()
    }
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = on_subscription(Method::POST, "/pull", "Pull messages")
        .named("messages", "pull_messages")
        .body::<PullBody>()
        .body_is_optional()
        .body_example(r#"{"max_messages": 2, "wait_ms": 1000}"#)
        .json::<Deliveries>(200, "The messages, leased to the caller until they are settled or the lease expires.");
    routes.add(operation.errors(WRITE_ERRORS), pull);
}

/// `POST …/pull`.
async fn pull(
    State(state): State<ApiState>,
    Extension(caller): Extension<Caller>,
    target: Target,
    mut request: Request,
) -> Result<Response, ApiError> {
    // The replica that has forwarded a pull says who made it.
    let consumer = request.extensions_mut().remove::<ConsumerId>();
    let consumer = consumer.unwrap_or_else(|| ConsumerId::new(&caller, request.headers()));
    let mut whole = body::read(request.into_body(), &state.budget).await?;
    let parameters: PullBody = body::json(&whole.bytes)?;
    let plan = if parameters.settle.is_empty() { None } else { Some(SettlePlan::new(parameters.settle)?) };
    let share = state.shares.for_tenant(&target.tenant);
    let request = PullRequest {
        messages_max: parameters.max_messages.unwrap_or(PULL_MESSAGES),
        // A response that can never fit would be refused at every pull.
        bytes_max: PULL_BYTES_MAX.min(share.responses.limit_bytes() / 8),
        lease: parameters.lease_ms.map(Duration::from_millis),
    };
    // An invalid pull must neither create its subscription nor settle anything.
    request.check().map_err(BackendError::from)?;
    let backend = state.backend.as_ref();
    let of = target.subscription();
    subscribing::ensure(&state, &caller, of).await?;
    let mut unsettled = Vec::new();
    if let Some(plan) = plan {
        whole.charge(plan.batch_bytes())?;
        unsettled.extend(plan.apply(&state, &target).await?.into_iter().filter(|result| !result.is_done()));
    }
    drop(whole);
    // The consumer learns of failed settlements at once.
    let wait =
        if unsettled.is_empty() { Duration::from_millis(parameters.wait_ms).min(WAIT_MAX) } else { Duration::ZERO };
    let key = (of.to_id(), consumer);
    state.consumers.note(&key, 0, state.clock.now());
    let pull = Pull { backend, of, request, memory: &share.responses, stop: &state.waiters.stop };
    let deliveries = wait_in_a_slot(&state, &pull, wait.max(backend.wait_min())).await?;
    state.consumers.note(&key, deliveries.len(), state.clock.now());
    let bytes = deliveries.iter().map(|delivery| FIELDS_BYTES + delivery.message.stored_len() as u64).sum();
    let batch = BatchReceipt::new(deliveries.iter().map(|delivery| delivery.receipt).collect());
    let batch_receipt = batch.as_ref().map(BatchReceipt::to_string);
    state.traces.pulled(target.subscription(), &deliveries);
    let is_binary = parameters.format == Format::Binary && !deliveries.is_empty();
    let shown = DeliveryList { deliveries, format: parameters.format, topic: target.topic.to_string() };
    let content = Deliveries { messages: shown, batch_receipt, unsettled };
    let response = if !caller.may_still(Scope::Queue) {
        Err(ApiError::new(ErrorClass::Forbidden, "forbidden", "the token was revoked while this pull waited"))
    } else if is_binary {
        responses::encoded(&share.responses, bytes, BinaryDeliveries(content)).await
    } else {
        responses::json(&share.responses, bytes, content).await
    };
    if response.is_err() {
        // They were never delivered, so the next pull gets them and no attempt is counted.
        let releases =
            batch.iter().flat_map(BatchReceipt::receipts).map(|receipt| (*receipt, Action::Release)).collect();
        ignore_error(backend.settle(of, releases).await, "they come back when their lease ends");
    }
    response
}

/// Pulls, and waits for messages if one of the places for waiting pulls is free.
async fn wait_in_a_slot(state: &ApiState, pull: &Pull<'_>, wait: Duration) -> Result<Vec<Delivery>, ApiError> {
    let found = pull.within(Duration::ZERO).await?;
    if !found.is_empty() || wait.is_zero() {
        return Ok(found);
    }
    let Ok(_position) = state.waiters.positions.try_acquire() else { return Ok(found) };
    Ok(pull.within(wait).await?)
}
