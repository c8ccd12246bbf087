//! Publishing: one message as a plain request body or as a CloudEvent, or many at once.

use crate::api_error::ApiError;
use crate::api_state::ApiState;
use crate::body::{self, WholeBody};
use crate::bounded_json::{List, Object};
use crate::cloud_events::{self, BinaryEvent, PREFIX};
use crate::limits::BODY_BYTES_MAX;
use crate::message_json::{CONTENT_ENCODING, is_json};
use crate::operations::{Routes, WRITE_ERRORS, on_topic};
use crate::responses::{boxed, off_loop, unwritable};
use crate::target::{MESSAGES, Target};
use axum::extract::{Request, State};
use axum::response::Response;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use basics::{TenantName, Timestamp};
use bytes::Bytes;
use http::{HeaderMap, Method, StatusCode, header};
use queue_backend::trace_headers::{TRACE_HEADERS, trace_name};
use queue_backend::{Verdicts, new_id};
use queue_engine::limits::{HEADERS_MAX, PUBLISH_MESSAGES_MAX};
use queue_engine::{HeaderValue, Name, NewMessage, PublishOutcome, When};
use queue_rabbitmq::properties::ROUTING_KEY;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use service::api_error::ErrorDetails;
use service::config::ConfigDuration;
use service::openapi::JSON;
use service::{Body, ResponseBody, full};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The prefix of other request headers that travel with the message.
const HEADER_PREFIX: &str = "outrigger-header-";

/// The memory of a parsed message without its texts.
const MESSAGE_BYTES: usize = 256;
/// The memory of a parsed header without its texts.
const HEADER_BYTES: usize = 64;
/// Up to this many request headers are searched one by one.
const SCANNED_HEADERS_MAX: usize = 12;

/// A message that was stored.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct Stored {
    pub id: String,
    /// The message's position in the topic. With a broker, about the microseconds since 1970.
    pub sequence: u64,
    /// Whether a message with the same idempotency key was already stored.
    pub duplicate: bool,
    /// True if the message is in the spool, and the broker does not have it yet; absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub spooled: bool,
}

/// The result for one message of a batch.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(untagged)]
enum Outcome {
    Stored(Stored),
    Refused(Refused),
}

/// A message that was not stored.
#[derive(Debug, Serialize, JsonSchema)]
struct Refused {
    id: String,
    error: ErrorDetails,
}

/// One result for each message, in order.
#[derive(Debug, Serialize, JsonSchema)]
struct Outcomes {
    results: Vec<Outcome>,
}

#[derive(JsonSchema)]
#[schemars(untagged, inline)]
#[expect(dead_code, reason = "describes the two responses of `one` with status 200")]
enum RepeatedOrBatch {
    Repeated(Stored),
    Batch(Outcomes),
}

/// Any JSON object.
#[derive(JsonSchema)]
struct JsonPayload {}

/// Any bytes.
#[derive(JsonSchema)]
#[schemars(extend("format" = "binary"))]
#[expect(dead_code, reason = "describes a request body")]
struct BinaryPayload(String);

/// The content of a publish request: one message, or a batch of events.
enum PublishContent {
    One(Arc<[NewMessage; 1]>),
    Many(Vec<NewMessage>),
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = on_topic(Method::POST, MESSAGES, "Publish a message")
        .named("messages", "publish_message")
        .description(
            "The body is the payload, of any media type. With `ce-…` headers it is a CloudEvent in binary form. With the \
             media type `application/cloudevents+json` it is one in structured form, and with \
             `application/cloudevents-batch+json` a list of them.",
        )
        .header("idempotency-key", "A second message with this key within ten minutes is a duplicate.")
        .header("outrigger-ordering-key", "Messages with the same key are in flight one at a time.")
        .header("outrigger-routing-key", "RabbitMQ's routing key. Consumers get it as the header `amqp-routing-key`.")
        .header("outrigger-delay", "Delays delivery by this duration, such as `30s`.")
        .header("outrigger-deliver-at", "The earliest delivery time, in RFC 3339 format.")
        .header("outrigger-ttl", "Time to live once the message is due, such as `1h`.")
        .header("outrigger-header-NAME", "Delivered with the message as the header NAME.")
        .header("content-encoding", "Delivered with the message, whose payload stays compressed.")
        .header("traceparent", "Delivered with the message, like `tracestate` and `baggage`.")
        // Generated clients fail with more: openapi-python-client at `*/*`, and at a body that is a list or any value;
        // @hey-api/openapi-ts labels every message with the first type that ends in `json`.
        .body::<JsonPayload>()
        .body_as::<BinaryPayload>("application/octet-stream")
        .body_example(r#"{"order": 1017}"#)
        .json::<Stored>(201, "The message is stored durably.")
        .json::<Stored>(
            202,
            "With `queue.backend.spool`: the message is on the local disk, and goes to the broker next.",
        )
        .json::<RepeatedOrBatch>(
            200,
            "The message is a duplicate. For a batch of CloudEvents, the result of each event.",
        );
    routes.add(operation.errors(WRITE_ERRORS).errors(&[409]), routed_one);

    let operation = on_topic(Method::POST, "/messages/batch", "Publish a batch of messages")
        .named("messages", "publish_batch")
        .body::<Batch<'_>>()
        .body_example(r#"{"messages": [{"data": {"order": 1018}}, {"data": "plain", "content_type": "text/plain"}]}"#)
        .json::<Outcomes>(200, "Each message is stored or refused on its own.");
    routes.add(operation.errors(WRITE_ERRORS), batch);
}

/// `POST …/messages` as the router calls it, for names that are percent-encoded.
async fn routed_one(
    State(state): State<ApiState>,
    target: Target,
    request: Request,
) -> Result<Response<ResponseBody>, ApiError> {
    let (parts, incoming) = request.into_parts();
    one(&state, target, parts.headers, Body::new(incoming)).await
}

/// `POST …/messages`.
pub(crate) async fn one(
    state: &ApiState,
    target: Target,
    headers: HeaderMap,
    incoming: Body,
) -> Result<Response<ResponseBody>, ApiError> {
    let mut whole = body::read_long(incoming, &state.shares.for_tenant(&target.tenant).memory, BODY_BYTES_MAX).await?;
    let now = state.clock.now();
    let work = parsing_work(&headers, &whole);
    let (content, whole) =
        off_loop(work, move || PublishContent::read(&headers, &mut whole, now).map(|content| (content, whole)))
            .await??;
    let message = match content {
        PublishContent::Many(messages) => {
            return Box::pin(publish_many(state, &target, messages, whole)).await.map(boxed);
        }
        PublishContent::One(message) => message,
    };
    let verdict = publish_durably(state, &target.tenant, &target.topic, message.clone()).await?.pop();
    let PublishOutcome { sequence, is_duplicate } =
        verdict.ok_or_else(|| ApiError::invalid("no message was sent"))??;
    let spooled = state.spool.is_some();
    let status = match (is_duplicate, spooled) {
        (true, _) => StatusCode::OK,
        (false, true) => StatusCode::ACCEPTED,
        (false, false) => StatusCode::CREATED,
    };
    let stored = Stored { id: message[0].id.clone(), sequence, duplicate: is_duplicate, spooled };
    let mut response = Response::new(full(serde_json::to_vec(&stored).map_err(unwritable)?));
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, const { http::HeaderValue::from_static(JSON) });
    Ok(response)
}

/// Estimates the bytes that parsing touches. Each message of a batch may get a copy of the request's headers.
fn parsing_work(headers: &HeaderMap, whole: &WholeBody) -> u64 {
    let header_bytes: usize = headers.iter().map(|(name, value)| name.as_str().len() + value.len()).sum();
    (whole.bytes.len() * (1 + header_bytes / MESSAGE_BYTES)) as u64
}

/// The memory of a parsed message without its payload.
fn overhead_bytes(message: &NewMessage) -> u64 {
    let headers = message.headers.iter().map(|(name, value)| HEADER_BYTES + name.len() + value.bytes().len());
    (MESSAGE_BYTES + message.ordering_key.as_ref().map_or(0, String::len) + headers.sum::<usize>()) as u64
}

/// Reserves that memory, and as much again for the stored form.
fn charged(message: NewMessage, whole: &mut WholeBody) -> Result<NewMessage, ApiError> {
    whole.charge(2 * overhead_bytes(&message)).map(|()| message)
}

impl PublishContent {
    fn read(headers: &HeaderMap, whole: &mut WholeBody, now: Timestamp) -> Result<PublishContent, ApiError> {
        let body = whole.bytes.clone();
        let content_type = header_text(headers, header::CONTENT_TYPE.as_str())?.unwrap_or_default();
        let essence = content_type.split(';').next().unwrap_or_default().trim();
        let mut finished = |event: BinaryEvent| {
            let mut message = message_from_event(event, headers)?;
            add_options(&mut message, headers, now)?;
            charged(message, whole)
        };
        match essence {
            _ if essence.eq_ignore_ascii_case("application/cloudevents-batch+json") => {
                let List::<&RawValue, PUBLISH_MESSAGES_MAX>(events) =
                    serde_json::from_slice(&body).map_err(body::misunderstood)?;
                let messages = events.iter().map(|raw| finished(cloud_events::from_structured(raw.get())?));
                Ok(PublishContent::Many(messages.collect::<Result<Vec<_>, ApiError>>()?))
            }
            _ if essence.eq_ignore_ascii_case("application/cloudevents+json") => {
                let text = std::str::from_utf8(&body).map_err(|_| ApiError::invalid("the event is not UTF-8"))?;
                Ok(PublishContent::One(Arc::new([finished(cloud_events::from_structured(text)?)?])))
            }
            _ => {
                let attributes = cloud_events::attributes_from_headers(headers)?;
                let content_type =
                    if content_type.is_empty() { "application/octet-stream".to_owned() } else { content_type };
                Ok(PublishContent::One(Arc::new([finished(BinaryEvent { attributes, content_type, data: body })?])))
            }
        }
    }
}

/// Builds a message from a CloudEvent or from a plain request.
fn message_from_event(event: BinaryEvent, headers: &HeaderMap) -> Result<NewMessage, ApiError> {
    let BinaryEvent { mut attributes, content_type, data } = event;
    let id = attributes.remove("id");
    let ordering_key = attributes.get("partitionkey").cloned();
    let expires_at = attributes.get("expirytime").map(|text| time("expirytime", text)).transpose()?;
    let mut travelling = Vec::new();
    for name in TRACE_HEADERS {
        // An event's own trace context takes precedence over that of its request.
        let of_request = if attributes.contains_key(name) { None } else { header_text(headers, name)? };
        travelling.extend(of_request.map(|text| (name.to_owned(), HeaderValue::Text(text))));
    }
    for name in headers.keys().filter_map(|name| name.as_str().strip_prefix(HEADER_PREFIX)) {
        let text = header_text(headers, &format!("{HEADER_PREFIX}{name}"))?.unwrap_or_default();
        travelling.push((name.to_owned(), HeaderValue::Text(text)));
    }
    // The payload stays as it was sent, so its consumer has to know that it is compressed.
    if let Some(coding) = header_text(headers, CONTENT_ENCODING)?
        && !travelling.iter().any(|(name, _)| name == CONTENT_ENCODING)
        && !coding.eq_ignore_ascii_case("identity")
    {
        travelling.push((CONTENT_ENCODING.to_owned(), HeaderValue::Text(coding)));
    }
    travelling.extend(attributes.into_iter().map(|(name, text)| {
        if TRACE_HEADERS.contains(&name.as_str()) {
            (name, HeaderValue::Text(text))
        } else {
            (format!("{PREFIX}{name}"), HeaderValue::Text(text))
        }
    }));
    Ok(NewMessage {
        is_id_idempotent: id.is_some(),
        id: id.unwrap_or_default(),
        ordering_key,
        content_type,
        headers: travelling,
        payload: data,
        not_before: None,
        expires_at: expires_at.map(When::At),
    })
}

/// Applies the options in a request's headers to its message, or to each event of its batch.
fn add_options(message: &mut NewMessage, headers: &HeaderMap, now: Timestamp) -> Result<(), ApiError> {
    if message.id.is_empty()
        && let Some(key) = header_text(headers, "idempotency-key")?
    {
        message.id = key.trim_matches('"').to_owned();
        message.is_id_idempotent = true;
    }
    if let Some(key) = header_text(headers, "outrigger-ordering-key")? {
        message.ordering_key = Some(key);
    }
    let at = header_text(headers, "outrigger-deliver-at")?;
    let options = Options {
        routing_key: header_text(headers, "outrigger-routing-key")?,
        delay: duration_header(headers, "outrigger-delay")?,
        deliver_at: at.map(|text| time("outrigger-deliver-at", &text)).transpose()?,
        ttl: duration_header(headers, "outrigger-ttl")?,
    };
    options.apply(message, now)
}

/// Parses an optional header with a value such as `30s`.
fn duration_header(headers: &HeaderMap, name: &str) -> Result<Option<Duration>, ApiError> {
    let Some(text) = header_text(headers, name)? else { return Ok(None) };
    let parsed = text.parse::<ConfigDuration>();
    parsed.map(|duration| Some(duration.0)).map_err(|error| ApiError::invalid(format!("{name}: {error}, such as 30s")))
}

/// Where and when a message is to be handed out.
struct Options {
    routing_key: Option<String>,
    delay: Option<Duration>,
    deliver_at: Option<Timestamp>,
    ttl: Option<Duration>,
}

impl Options {
    fn apply(self, message: &mut NewMessage, now: Timestamp) -> Result<(), ApiError> {
        if self.delay.is_some() && self.deliver_at.is_some() {
            return Err(ApiError::invalid("a message may have a delay or a time, not both"));
        }
        // A time to live begins when the message may be handed out.
        let (not_before, expires_at) = match (self.delay, self.deliver_at) {
            (Some(delay), _) => (Some(When::In(delay)), self.ttl.map(|ttl| When::In(delay.saturating_add(ttl)))),
            (None, Some(at)) => (Some(When::At(at)), self.ttl.map(|ttl| When::At(at.max(now).saturating_add(ttl)))),
            (None, None) => (None, self.ttl.map(When::In)),
        };
        if let Some(key) = self.routing_key {
            message.headers.retain(|(name, _)| name != ROUTING_KEY);
            message.headers.push((ROUTING_KEY.to_owned(), HeaderValue::Text(key)));
        }
        message.not_before = not_before;
        message.expires_at = expires_at.or(message.expires_at);
        if message.id.is_empty() {
            message.id = new_id(now);
        }
        Ok(())
    }
}

fn time(name: &str, text: &str) -> Result<Timestamp, ApiError> {
    Timestamp::parse_rfc3339(text)
        .ok_or_else(|| ApiError::invalid(format!("{name} must be a time such as 2026-12-24T18:00:00Z")))
}

fn header_text(headers: &HeaderMap, name: &str) -> Result<Option<String>, ApiError> {
    // Most publishes have a few headers and none of the options, and comparing names is cheaper than parsing and hashing one.
    let value = if headers.len() <= SCANNED_HEADERS_MAX {
        headers.iter().find(|(other, _)| other.as_str() == name).map(|(_, value)| value)
    } else {
        headers.get(name)
    };
    let Some(value) = value else { return Ok(None) };
    let text = std::str::from_utf8(value.as_bytes());
    text.map(|text| Some(text.to_owned())).map_err(|_| ApiError::invalid(format!("the header {name} is not UTF-8")))
}

// The payloads borrow from the request.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Batch<'b> {
    #[schemars(with = "Vec<BatchMessage<'b>>", length(max = PUBLISH_MESSAGES_MAX))]
    #[serde(borrow)]
    messages: List<BatchMessage<'b>, PUBLISH_MESSAGES_MAX>,
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct BatchMessage<'b> {
    /// A second message with this key within ten minutes is a duplicate.
    idempotency_key: Option<String>,
    /// Messages with the same key are in flight one at a time.
    ordering_key: Option<String>,
    /// RabbitMQ's routing key. Consumers get it as the header `amqp-routing-key`.
    routing_key: Option<String>,
    /// The media type of the payload.
    content_type: Option<String>,
    // Parsed after the messages before it have been charged.
    #[schemars(with = "Option<BTreeMap<String, String>>")]
    #[serde(borrow)]
    headers: Option<&'b RawValue>,
    /// The payload: JSON, or a string if `content_type` is not JSON.
    #[schemars(with = "Option<Value>")]
    #[serde(borrow)]
    data: Option<&'b RawValue>,
    /// The payload, if it is neither JSON nor text.
    data_base64: Option<String>,
    /// Delays delivery by this many milliseconds.
    delay_ms: Option<u64>,
    /// The earliest delivery time, in RFC 3339 format.
    deliver_at: Option<String>,
    /// Time to live once the message is due.
    ttl_ms: Option<u64>,
}

/// `POST …/messages/batch`.
async fn batch(State(state): State<ApiState>, target: Target, request: Request) -> Result<Response, ApiError> {
    let (parts, incoming) = request.into_parts();
    let mut whole = body::read_long(incoming, &state.shares.for_tenant(&target.tenant).memory, BODY_BYTES_MAX).await?;
    let now = state.clock.now();
    let bytes = whole.bytes.clone();
    let work = parsing_work(&parts.headers, &whole);
    let (messages, whole) = off_loop(work, move || {
        let mut trace = Vec::new();
        for name in TRACE_HEADERS {
            trace.extend(header_text(&parts.headers, name)?.map(|text| (name.to_owned(), HeaderValue::Text(text))));
        }
        let text = if bytes.trim_ascii().is_empty() { b"{}" } else { &bytes[..] };
        let Batch { messages } = serde_json::from_slice(text).map_err(body::misunderstood)?;
        let messages = messages.0.into_iter().map(|message| charged(message.read(&bytes, &trace, now)?, &mut whole));
        messages.collect::<Result<Vec<_>, ApiError>>().map(|messages| (messages, whole))
    })
    .await??;
    publish_many(&state, &target, messages, whole).await
}

impl BatchMessage<'_> {
    /// The message, in the trace of its request unless it has one of its own.
    fn read(self, body: &Bytes, trace: &[(String, HeaderValue)], now: Timestamp) -> Result<NewMessage, ApiError> {
        let (content_type, payload) = self.payload(body)?;
        // The engine refuses a message with too many.
        let Object::<String, HEADERS_MAX>(sent_headers) =
            body::json(self.headers.map_or("", RawValue::get).as_bytes())?;
        let has_trace = sent_headers.keys().any(|name| trace_name(name).is_some());
        let mut headers: Vec<_> =
            sent_headers.into_iter().map(|(name, text)| (name, HeaderValue::Text(text))).collect();
        if !has_trace {
            headers.extend_from_slice(trace);
        }
        let mut message = NewMessage {
            is_id_idempotent: self.idempotency_key.is_some(),
            id: self.idempotency_key.unwrap_or_default(),
            ordering_key: self.ordering_key,
            content_type,
            headers,
            payload,
            not_before: None,
            expires_at: None,
        };
        let options = Options {
            routing_key: self.routing_key,
            delay: self.delay_ms.map(Duration::from_millis),
            deliver_at: self.deliver_at.map(|text| time("deliver_at", &text)).transpose()?,
            ttl: self.ttl_ms.map(Duration::from_millis),
        };
        options.apply(&mut message, now)?;
        Ok(message)
    }

    /// The payload: raw JSON, the text of a string if the content type is not JSON, or bytes.
    fn payload(&self, body: &Bytes) -> Result<(String, Bytes), ApiError> {
        match (&self.data, &self.data_base64) {
            (Some(_), Some(_)) => Err(ApiError::invalid("a message may have data or data_base64, not both")),
            (None, None) => Ok((self.content_type_or("application/octet-stream"), Bytes::new())),
            (None, Some(text)) => {
                let bytes = STANDARD.decode(text);
                let bytes = bytes.map_err(|error| ApiError::invalid(format!("data_base64 is not base64: {error}")))?;
                Ok((self.content_type_or("application/octet-stream"), bytes.into()))
            }
            (Some(raw), None) => {
                let content_type = self.content_type_or("application/json");
                let text = if is_json(&content_type) { None } else { serde_json::from_str::<String>(raw.get()).ok() };
                Ok((content_type, text.map_or_else(|| body.slice_ref(raw.get().as_bytes()), Bytes::from)))
            }
        }
    }

    /// Returns the content type that the publisher gave, or else `default`.
    fn content_type_or(&self, default: &str) -> String {
        self.content_type.clone().unwrap_or_else(|| default.to_owned())
    }
}

async fn publish_many(
    state: &ApiState,
    target: &Target,
    mut messages: Vec<NewMessage>,
    whole: WholeBody,
) -> Result<Response, ApiError> {
    let now = state.clock.now();
    for message in messages.iter_mut().filter(|message| message.id.is_empty()) {
        message.id = new_id(now);
    }
    let ids: Vec<String> = messages.iter().map(|message| message.id.clone()).collect();
    let verdicts = publish_durably(state, &target.tenant, &target.topic, messages.into()).await?;
    let spooled = state.spool.is_some();
    let results = ids.into_iter().zip(verdicts).map(|(id, verdict)| match verdict {
        Ok(PublishOutcome { sequence, is_duplicate }) => {
            Outcome::Stored(Stored { id, sequence, duplicate: is_duplicate, spooled })
        }
        Err(error) => Outcome::Refused(Refused { id, error: ApiError::from(error).into_reason() }),
    });
    whole.respond(Outcomes { results: results.collect() }).await
}

/// Publishes, and waits until the messages are durable.
pub(crate) async fn publish_durably(
    state: &ApiState,
    tenant: &TenantName,
    topic: &Name,
    messages: Arc<[NewMessage]>,
) -> Result<Verdicts, ApiError> {
    let began = state.clock.now();
    let verdicts = match &state.spool {
        Some(spool) => Box::pin(spool.publish(tenant, topic, &messages)).await?,
        None => {
            state.declared().await?;
            state.backend.publish(tenant, topic, messages.clone()).await?
        }
    };
    state.traces.published(tenant, topic, &messages, &verdicts, began);
    Ok(verdicts)
}

const _: () = assert!(BODY_BYTES_MAX > queue_engine::limits::PUBLISH_BYTES_MAX);
