//! Messages as JSON.
//!
//! A JSON payload appears in `data` byte for byte, so that numbers keep their digits. Other text appears there as a
//! string, and everything else in `data_base64`. Payloads are written in place, without a copy.

use base64::Engine as _;
use base64::display::Base64Display;
use base64::engine::general_purpose::STANDARD;
use queue_backend::trace_headers::trace_name;
use queue_engine::{HeaderValue, Message};
use queue_rabbitmq::properties::value_json;
use schemars::JsonSchema;
use serde::Deserialize;
use serde::ser::{Serialize, SerializeMap, Serializer};
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use std::borrow::Borrow;

/// The header of a message whose payload is compressed.
pub(crate) const CONTENT_ENCODING: &str = "content-encoding";

/// Writes an owned or borrowed message with the fields of [`MessageFields`].
#[derive(Debug, Clone, Copy)]
pub(crate) struct MessageBody<M>(pub(crate) M);

/// Like [`MessageBody`], without the payload.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MessageHead<'m>(pub(crate) &'m Message);

/// A message of a topic.
#[derive(Deserialize, JsonSchema)]
#[schemars(rename = "Message")]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct MessageFields {
    /// The publisher's idempotency key or CloudEvent id, or else a UUID.
    pub id: String,
    /// The message's position in the topic. With a broker, about the microseconds since 1970.
    pub sequence: u64,
    #[schemars(extend("format" = "date-time"))]
    pub published_at: String,
    /// The media type of the payload.
    pub content_type: String,
    /// Messages with the same key are in flight one at a time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ordering_key: Option<String>,
    /// `traceparent`, CloudEvents attributes as `ce-…`, and the publisher's own headers. A value that is not text is an
    /// object with `base64`. From AMQP it also has `amqp_type` and, if JSON can express it, `value`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub headers: Option<Map<String, Value>>,
    /// The payload: JSON as it was sent, or text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<Value>,
    /// The payload, if it is neither JSON nor text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_base64: Option<String>,
}

/// Writes a payload as `data` or `data_base64`, as in CloudEvents.
pub(crate) fn write_data<M: SerializeMap>(map: &mut M, message: &Message) -> Result<(), M::Error> {
    let payload = message.payload_bytes();
    let text = simdutf8::basic::from_utf8(payload).ok();
    if let Some(text) = text
        && is_json(message.content_type())
        && let Ok(raw) = serde_json::from_str::<&RawValue>(text.trim())
    {
        return map.serialize_entry("data", raw);
    }
    match text.filter(|text| is_readable(text)) {
        Some(text) => map.serialize_entry("data", text),
        None => map.serialize_entry("data_base64", &Base64(payload)),
    }
}

/// Valid UTF-8 is not always text: with many control characters, JSON would make it six times as long.
fn is_readable(text: &str) -> bool {
    let controls = text.bytes().filter(|byte| *byte < b' ' && !matches!(byte, b'\t' | b'\n' | b'\r'));
    !text.contains('\0') && controls.count() <= 64 + text.len() / 16
}

struct Base64<'b>(&'b [u8]);

impl Serialize for Base64<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&Base64Display::new(self.0, &STANDARD))
    }
}

/// Tells whether a content type is JSON, whatever its parameters.
pub(crate) fn is_json(content_type: &str) -> bool {
    if content_type == "application/json" {
        return true;
    }
    let kind = content_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
    kind == "application/json" || kind == "text/json" || kind.ends_with("+json")
}

impl<M: Borrow<Message>> Serialize for MessageBody<M> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        write_metadata(&mut map, self.0.borrow())?;
        write_data(&mut map, self.0.borrow())?;
        map.end()
    }
}

impl Serialize for MessageHead<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        write_metadata(&mut map, self.0)?;
        map.end()
    }
}

/// Writes all fields of a message except its payload.
fn write_metadata<M: SerializeMap>(map: &mut M, message: &Message) -> Result<(), M::Error> {
    map.serialize_entry("id", message.id())?;
    map.serialize_entry("sequence", &message.sequence())?;
    map.serialize_entry("published_at", &message.published_at().to_string())?;
    map.serialize_entry("content_type", message.content_type())?;
    if let Some(key) = message.ordering_key() {
        map.serialize_entry("ordering_key", key)?;
    }
    let headers = message.headers().into_iter().map(|(name, value)| (public_header_name(name), header_json(value)));
    let headers: Map<String, Value> = headers.collect();
    if !headers.is_empty() {
        map.serialize_entry("headers", &headers)?;
    }
    Ok(())
}

/// Gives a trace header its standard name, and leaves others unchanged.
///
/// Consumers look up `traceparent`, however it was written.
fn public_header_name(name: String) -> String {
    trace_name(&name).map_or(name, str::to_owned)
}

/// A header's value: a string, or an AMQP value with its type letter and, if there is one, its JSON equivalent.
fn header_json(value: HeaderValue) -> Value {
    match value {
        HeaderValue::Text(text) => Value::String(text),
        HeaderValue::Bytes(bytes) => json!({ "base64": STANDARD.encode(bytes) }),
        HeaderValue::Amqp { tag, bytes } => {
            let mut shown = json!({ "amqp_type": char::from(tag).to_string(), "base64": STANDARD.encode(&bytes) });
            if let Some(value) = value_json(HeaderValue::Amqp { tag, bytes }) {
                shown["value"] = value;
            }
            shown
        }
    }
}
