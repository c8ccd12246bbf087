//! `SendMessage` and `SendMessageBatch`: publishes to the topic of a queue.

use super::attributes::{Attributes, GROUP_HEADER, SentAttributes, body_digest, message_uuid};
use super::batch::{self, Batch};
use super::call::{Call, short_response};
use super::error::{ErrorKind, SqsError, required, within};
use super::queue_name::QueueName;
use super::queues::check_unambiguous;
use super::trace_header::{self, PYTHON_ATTRIBUTE, SYSTEM_ATTRIBUTE};
use crate::access::Right;
use crate::api_error::ApiError;
use crate::body::{self, WholeBody};
use crate::limits::{SQS_DELAY_SECONDS_MAX, SQS_MESSAGE_BYTES_MAX, SQS_SEND_BYTES_MAX};
use crate::publish::publish_durably;
use crate::responses::off_loop;
use axum::response::Response;
use basics::Timestamp;
use http::HeaderMap;
use queue_backend::trace_headers::{TRACE_HEADERS, TRACE_PARENT, trace_name};
use queue_backend::{BackendError, new_id};
use queue_engine::{HeaderValue, NewMessage, QueueError, When};
use serde::Deserialize;
use serde_json::{Value, json};
use service::Body;
use sha2::{Digest, Sha256};
use std::time::Duration;

/// The attribute in which Spring names the media type of a body.
const CONTENT_TYPE_ATTRIBUTE: &str = "contentType";
/// The longest id of a group, and of a deduplication.
const TOKEN_BYTES_MAX: usize = 128;

/// The parameters of `SendMessage`, or an entry of a batch.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Entry {
    id: Option<String>,
    queue_url: Option<String>,
    message_body: Option<String>,
    delay_seconds: Option<i64>,
    message_attributes: SentAttributes,
    message_system_attributes: SentAttributes,
    message_deduplication_id: Option<String>,
    message_group_id: Option<String>,
}

/// A message that has been checked.
pub(super) struct Prepared {
    message: NewMessage,
    /// Its id and its digests.
    result: Value,
    /// Its size as SQS counts it.
    bytes: usize,
}

/// The entries of a batch, each checked, with their ids.
pub(super) struct PreparedBatch {
    queue: QueueName,
    ids: Vec<String>,
    prepared: Vec<Result<Prepared, SqsError>>,
}

/// What all messages of a request share.
pub(super) struct Context {
    pub(super) now: Timestamp,
    /// The trace context of the request, as headers of a message.
    pub(super) trace: Vec<(String, HeaderValue)>,
}

pub(super) async fn one(call: &Call<'_>, incoming: Body) -> Result<Response, SqsError> {
    let ((queue, prepared), _whole) = read(call, incoming, parse_one).await?;
    let result = publish(call, &queue, vec![Ok(prepared)]).await?.remove(0)?;
    Ok(short_response(&result))
}

pub(super) async fn batch(call: &Call<'_>, incoming: Body) -> Result<Response, SqsError> {
    let (PreparedBatch { queue, ids, prepared }, _whole) = read(call, incoming, parse_batch).await?;
    if prepared.iter().flatten().map(|prepared| prepared.bytes).sum::<usize>() > SQS_MESSAGE_BYTES_MAX {
        let message = format!("the messages of a batch may have {SQS_MESSAGE_BYTES_MAX} bytes together");
        return Err(SqsError::new(ErrorKind::BatchRequestTooLong, message));
    }
    Ok(short_response(&batch::results(ids, publish(call, &queue, prepared).await?)))
}

pub(super) fn parse_one(bytes: &[u8], context: &Context) -> Result<(QueueName, Prepared), SqsError> {
    let mut entry: Entry = body::json(bytes)?;
    let queue = QueueName::from_url(entry.queue_url.take())?;
    let prepared = entry.prepare(&queue, context)?;
    Ok((queue, prepared))
}

pub(super) fn parse_batch(bytes: &[u8], context: &Context) -> Result<PreparedBatch, SqsError> {
    let mut batch: Batch<Entry> = body::json(bytes)?;
    let queue = QueueName::from_url(batch.queue_url.take())?;
    let (ids, entries) = batch.take_entries(|entry| entry.id.as_deref())?;
    let prepared = entries.into_iter().map(|entry| entry.prepare(&queue, context)).collect();
    Ok(PreparedBatch { queue, ids, prepared })
}

/// Reads and parses a body. Also returns the reservation, which must be held until the messages are stored.
async fn read<T: Send + 'static>(
    call: &Call<'_>,
    incoming: Body,
    parse: fn(&[u8], &Context) -> Result<T, SqsError>,
) -> Result<(T, WholeBody), SqsError> {
    let share = call.state().shares.for_tenant(&call.caller.tenant);
    let whole = body::read_long(incoming, &share.memory, SQS_SEND_BYTES_MAX).await?;
    let context = Context { now: call.state().clock.now(), trace: request_trace(call.headers()) };
    let bytes = whole.bytes.clone();
    let parsed = off_loop(bytes.len() as u64, move || parse(&bytes, &context)).await??;
    Ok((parsed, whole))
}

/// The trace context in the HTTP headers of a request, in W3C's form or else in AWS's.
fn request_trace(headers: &HeaderMap) -> Vec<(String, HeaderValue)> {
    let text = |name: &str| headers.get(name)?.to_str().ok();
    if text(TRACE_PARENT).is_some() {
        let present = TRACE_HEADERS.into_iter().filter_map(|name| Some((name, text(name)?)));
        return present.map(|(name, text)| (name.to_owned(), HeaderValue::Text(text.to_owned()))).collect();
    }
    let parent = text("x-amzn-trace-id").and_then(trace_header::to_trace_parent);
    parent.map(|parent| (TRACE_PARENT.to_owned(), HeaderValue::Text(parent))).into_iter().collect()
}

/// Publishes the valid messages, and returns a result for each entry.
async fn publish(
    call: &Call<'_>,
    queue: &QueueName,
    entries: Vec<Result<Prepared, SqsError>>,
) -> Result<Vec<Result<Value, SqsError>>, SqsError> {
    call.state().services.require(call.caller, Right::Publish, &queue.topic, None)?;
    check_unambiguous(call, queue).await?;
    let mut messages: Vec<NewMessage> = Vec::new();
    let mut results: Vec<Result<Value, SqsError>> = Vec::new();
    for entry in entries {
        results.push(entry.map(|Prepared { message, result, .. }| {
            messages.push(message);
            result
        }));
    }
    if messages.is_empty() {
        return Ok(results);
    }
    let verdicts = publish_durably(call.state(), &call.caller.tenant, &queue.topic, messages.into()).await?;
    for (result, verdict) in results.iter_mut().filter(|result| result.is_ok()).zip(verdicts) {
        let sequence = match verdict {
            Ok(outcome) => outcome.sequence,
            // SQS takes another body with a known id for a duplicate.
            Err(BackendError::Queue(QueueError::IdReused)) => 0,
            Err(error) => {
                *result = Err(ApiError::from(error).into());
                continue;
            }
        };
        if queue.is_fifo
            && let Ok(result) = result
        {
            result["SequenceNumber"] = sequence.to_string().into();
        }
    }
    Ok(results)
}

impl Entry {
    fn prepare(self, queue: &QueueName, context: &Context) -> Result<Prepared, SqsError> {
        let body = required(self.message_body, "MessageBody")?;
        check_characters(&body)?;
        let attributes = Attributes::from_request(self.message_attributes)?;
        let system = Attributes::from_request(self.message_system_attributes)?;
        if system.names().any(|name| name != SYSTEM_ATTRIBUTE) {
            return Err(SqsError::invalid(format!("the only system attribute that can be sent is {SYSTEM_ATTRIBUTE}")));
        }
        let bytes = body.len() + attributes.bytes();
        if bytes > SQS_MESSAGE_BYTES_MAX {
            return Err(SqsError::invalid(format!("a message may have {SQS_MESSAGE_BYTES_MAX} bytes, not {bytes}")));
        }
        let delay_seconds = within(self.delay_seconds.unwrap_or(0), 0..=SQS_DELAY_SECONDS_MAX, "DelaySeconds")?;
        let group = checked_token(self.message_group_id, "MessageGroupId")?;
        let deduplication_id = checked_token(self.message_deduplication_id, "MessageDeduplicationId")?;
        let mut headers = trace_headers(&attributes, &system, context);
        let (id, ordering_key) = if queue.is_fifo {
            if delay_seconds > 0 {
                return Err(SqsError::invalid("a message for a FIFO queue cannot have DelaySeconds"));
            }
            let id = deduplication_id.unwrap_or_else(|| hex::encode(Sha256::digest(&body)));
            (id, Some(required(group, "MessageGroupId")?))
        } else {
            if deduplication_id.is_some() {
                return Err(SqsError::invalid("MessageDeduplicationId needs a queue whose name ends with .fifo"));
            }
            headers.extend(group.map(|group| (GROUP_HEADER.to_owned(), HeaderValue::Text(group))));
            (new_id(context.now), None)
        };
        let mut result = json!({ "MessageId": message_uuid(&id), "MD5OfMessageBody": body_digest(&body) });
        for (name, digested) in [("MD5OfMessageAttributes", &attributes), ("MD5OfMessageSystemAttributes", &system)] {
            if let Some(digest) = digested.digest() {
                result[name] = digest.into();
            }
        }
        let content_type = attributes.text(CONTENT_TYPE_ATTRIBUTE).unwrap_or("text/plain").to_owned();
        attributes.write_headers(&mut headers);
        let message = NewMessage {
            id,
            is_id_idempotent: queue.is_fifo,
            ordering_key,
            content_type,
            headers,
            payload: body.into(),
            not_before: (delay_seconds > 0).then(|| When::In(Duration::from_secs(delay_seconds))),
            expires_at: None,
        };
        Ok(Prepared { message, result, bytes })
    }
}

/// The headers that put a message into a trace. Its own context takes precedence over that of its request.
fn trace_headers(attributes: &Attributes, system: &Attributes, context: &Context) -> Vec<(String, HeaderValue)> {
    let is_sent = |header: &str| attributes.names().any(|name| trace_name(name) == Some(header));
    if is_sent(TRACE_PARENT) {
        return Vec::new();
    }
    let of_python = attributes.text(PYTHON_ATTRIBUTE).map(str::to_owned);
    match of_python.or_else(|| trace_header::to_trace_parent(system.text(SYSTEM_ATTRIBUTE)?)) {
        Some(parent) => vec![(TRACE_PARENT.to_owned(), HeaderValue::Text(parent))],
        None => context.trace.iter().filter(|(name, _)| !is_sent(name)).cloned().collect(),
    }
}

/// SQS takes the characters of XML.
fn check_characters(body: &str) -> Result<(), SqsError> {
    let is_refused = |character: &char| matches!(character, '\0'..='\x08' | '\x0b' | '\x0c' | '\x0e'..='\x1f' | '\u{fffe}' | '\u{ffff}');
    let Some(character) = body.chars().find(is_refused) else { return Ok(()) };
    let message =
        format!("the body has the character U+{:04X}; encode it, for example as base64", u32::from(character));
    Err(SqsError::new(ErrorKind::InvalidMessageContents, message))
}

fn checked_token(token: Option<String>, parameter: &str) -> Result<Option<String>, SqsError> {
    if token.as_ref().is_some_and(|token| !(1..=TOKEN_BYTES_MAX).contains(&token.len())) {
        return Err(SqsError::invalid(format!("{parameter} must have 1 to {TOKEN_BYTES_MAX} bytes")));
    }
    Ok(token)
}
