//! Converts messages between AMQP 0-9-1 and the queue. Nothing is normalised: a header keeps its type.
//!
//! String values become plain headers. Other values keep their type letter and bytes. AMQP properties with no
//! equivalent in the queue travel as headers with the prefix `amqp-`. CloudEvents attributes are read with every prefix
//! in use, and written with `ce-`.
//!
//! The tests contain what real clients send, byte for byte.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use basics::Timestamp;
use lapin::BasicProperties;
use lapin::types::{AMQPValue, FieldTable, LongString, ShortString, generation, parsing};
use queue_engine::limits::FIELD_BYTES_MAX;
use queue_engine::{HeaderValue, NewMessage, When};
use serde_json::{Map, Number, Value};
use std::io::Cursor;
use std::time::Duration;

/// Identifies a returned message. It is a string, because clients truncate numbers.
pub(crate) const SEQUENCE_HEADER: &str = "outrigger-sequence";
pub(crate) const ORDERING_KEY: &str = "outrigger-ordering-key";
/// The ordering key of a CloudEvent.
const PARTITION_KEY: &str = "ce-partitionkey";
const EVENT_PREFIXES: [&str; 2] = ["cloudEvents:", "cloudEvents_"];
const EVENT_PREFIX: &str = "ce-";
/// Longest non-string value: above the limit for all headers of a message, so that none is silently dropped.
const VALUE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Nesting of lists and tables that are shown as JSON.
const JSON_DEPTH_MAX: usize = 16;
const CORRELATION_ID: &str = "amqp-correlation-id";
const REPLY_TO: &str = "amqp-reply-to";
const KIND: &str = "amqp-type";
const APP_ID: &str = "amqp-app-id";
const CONTENT_ENCODING: &str = "amqp-content-encoding";
const PRIORITY: &str = "amqp-priority";
/// Seconds since 1970.
const TIMESTAMP: &str = "amqp-timestamp";
/// Received but never sent: a broker refuses a user that is not the connection's own.
const USER_ID: &str = "amqp-user-id";
/// The routing key of a message. It is no header at the broker, where it goes into the publish itself.
pub const ROUTING_KEY: &str = "amqp-routing-key";
/// Headers with which a publisher names additional queues. The broker has already applied them.
pub(crate) const COPIES: [&str; 2] = ["CC", "BCC"];
/// The longest `expiration` in milliseconds. A broker closes the channel at a longer one.
const EXPIRATION_MS_MAX: u128 = u32::MAX as u128;

/// A message that came from the broker with this routing key. Its id is empty if it has none.
pub(crate) fn read_message(properties: &BasicProperties, routing_key: &str, payload: Vec<u8>) -> NewMessage {
    let mut headers = read_headers(properties, routing_key);
    let message_id = properties.message_id().as_ref().map(ShortString::as_str).filter(|id| !id.is_empty());
    // Clients that use CloudEvents but not message ids set only the event's id.
    NewMessage {
        id: message_id
            .or_else(|| headers.iter().find(|(name, _)| name == "ce-id")?.1.text())
            .filter(|id| id.len() <= FIELD_BYTES_MAX)
            .unwrap_or_default()
            .to_owned(),
        is_id_idempotent: false,
        ordering_key: take_ordering_key(&mut headers),
        content_type: properties.content_type().as_ref().map(|text| text.as_str().to_owned()).unwrap_or_default(),
        headers,
        payload: payload.into(),
        not_before: None,
        expires_at: expires_at(properties),
    }
}

/// The headers of a message that came from the broker with this routing key.
fn read_headers(properties: &BasicProperties, routing_key: &str) -> Vec<(String, HeaderValue)> {
    let texts = [
        (CORRELATION_ID, properties.correlation_id()),
        (REPLY_TO, properties.reply_to()),
        (KIND, properties.kind()),
        (APP_ID, properties.app_id()),
        (CONTENT_ENCODING, properties.content_encoding()),
    ];
    let texts = texts.into_iter().filter_map(|(name, text)| Some((name, text.as_ref()?.as_str().to_owned())));
    let others = [
        (PRIORITY, properties.priority().map(|priority| priority.to_string())),
        (TIMESTAMP, properties.timestamp().map(|seconds| seconds.to_string())),
        (USER_ID, properties.user_id().as_ref().map(|user| user.as_str().to_owned())),
        (ROUTING_KEY, (!routing_key.is_empty()).then(|| routing_key.to_owned())),
    ];
    let others = others.into_iter().filter_map(|(name, text)| Some((name, text?)));
    let mut headers: Vec<(String, HeaderValue)> =
        texts.chain(others).map(|(name, text)| (name.to_owned(), HeaderValue::Text(text))).collect();
    let header_count = headers.len();
    for (name, value) in properties.headers().iter().flat_map(|table| table.inner()) {
        let is_own = headers.iter().take(header_count).any(|(other, _)| other == name.as_str());
        if let (false, Some(value)) = (is_own || name.as_str() == SEQUENCE_HEADER, stored(value)) {
            headers.push((event_name(name.as_str()), value));
        }
    }
    headers
}

/// Takes the ordering key out of the headers of a message from the broker; an event keeps its `partitionkey`. A key that
/// is too long is cut, which at worst orders more messages than it has to.
fn take_ordering_key(headers: &mut Vec<(String, HeaderValue)>) -> Option<String> {
    let mut key = find_header_text(headers, ORDERING_KEY).or_else(|| find_header_text(headers, PARTITION_KEY))?;
    key.truncate(key.floor_char_boundary(FIELD_BYTES_MAX));
    headers.retain(|(name, _)| name != ORDERING_KEY);
    Some(key)
}

/// Returns the first header with this name, as text.
fn find_header_text(headers: &[(String, HeaderValue)], wanted: &str) -> Option<String> {
    attribute_text(headers.iter().find(|(name, _)| name == wanted)?.1.clone())
}

/// When a message expires: the broker has milliseconds as a text, counted anew in each queue.
fn expires_at(properties: &BasicProperties) -> Option<When> {
    let millis = properties.expiration().as_ref()?.as_str().parse().ok()?;
    Some(When::In(Duration::from_millis(millis)))
}

/// An attribute of a CloudEvent as the specification writes it as text, whatever type its header has; `None` for lists and tables.
pub fn attribute_text(value: HeaderValue) -> Option<String> {
    let value = match value {
        HeaderValue::Text(text) => return Some(text),
        HeaderValue::Bytes(_) | HeaderValue::Amqp { .. } => restored(value)?,
    };
    match value {
        AMQPValue::Boolean(value) => Some(value.to_string()),
        AMQPValue::ShortShortInt(value) => Some(value.to_string()),
        AMQPValue::ShortShortUInt(value) => Some(value.to_string()),
        AMQPValue::ShortInt(value) => Some(value.to_string()),
        AMQPValue::ShortUInt(value) => Some(value.to_string()),
        AMQPValue::LongInt(value) => Some(value.to_string()),
        AMQPValue::LongUInt(value) => Some(value.to_string()),
        AMQPValue::LongLongInt(value) => Some(value.to_string()),
        AMQPValue::Float(value) => Some(value.to_string()),
        AMQPValue::Double(value) => Some(value.to_string()),
        AMQPValue::Timestamp(seconds) => Some(Timestamp::from_seconds(i64::try_from(seconds).ok()?).to_string()),
        AMQPValue::ByteArray(bytes) => Some(STANDARD.encode(bytes.as_slice())),
        _ => None,
    }
}

/// A non-string value as JSON; `None` if JSON has no equivalent.
pub fn value_json(value: HeaderValue) -> Option<Value> {
    to_json(&restored(value)?, JSON_DEPTH_MAX)
}

fn to_json(value: &AMQPValue, depth: usize) -> Option<Value> {
    let depth = depth.checked_sub(1)?;
    match value {
        AMQPValue::Boolean(value) => Some((*value).into()),
        AMQPValue::ShortShortInt(value) => Some((*value).into()),
        AMQPValue::ShortShortUInt(value) => Some((*value).into()),
        AMQPValue::ShortInt(value) => Some((*value).into()),
        AMQPValue::ShortUInt(value) => Some((*value).into()),
        AMQPValue::LongInt(value) => Some((*value).into()),
        AMQPValue::LongUInt(value) => Some((*value).into()),
        AMQPValue::LongLongInt(value) => Some((*value).into()),
        AMQPValue::Float(value) => parse_json_number(&value.to_string()),
        AMQPValue::Double(value) => parse_json_number(&value.to_string()),
        AMQPValue::DecimalValue(value) => parse_json_number(&format!("{}e-{}", value.value, value.scale)),
        AMQPValue::Timestamp(seconds) => Some((*seconds).into()),
        AMQPValue::LongString(text) => std::str::from_utf8(text.as_bytes()).ok().map(Value::from),
        AMQPValue::FieldArray(values) => values.as_slice().iter().map(|value| to_json(value, depth)).collect(),
        AMQPValue::FieldTable(table) => {
            let fields = table.inner().iter().map(|(name, value)| Some((name.to_string(), to_json(value, depth)?)));
            fields.collect::<Option<Map<String, Value>>>().map(Value::Object)
        }
        AMQPValue::Void => Some(Value::Null),
        _ => None,
    }
}

/// Parses a decimal number; JSON has no form for NaN or infinity.
///
/// Converted through text, so that the 32-bit float 1.1 stays 1.1 instead of its nearest 64-bit value.
fn parse_json_number(text: &str) -> Option<Value> {
    Number::from_f64(text.parse().ok()?).map(Value::Number)
}

fn event_name(name: &str) -> String {
    let attribute = EVENT_PREFIXES.into_iter().find_map(|prefix| name.strip_prefix(prefix));
    attribute.map_or_else(|| name.to_owned(), |attribute| format!("{EVENT_PREFIX}{attribute}"))
}

fn stored(value: &AMQPValue) -> Option<HeaderValue> {
    if let AMQPValue::LongString(text) = value
        && let Ok(text) = std::str::from_utf8(text.as_bytes())
    {
        return Some(HeaderValue::Text(text.to_owned()));
    }
    // The library writes into a given length only; most values are numbers.
    [64, 4 * 1024, VALUE_BYTES_MAX].into_iter().find_map(|length| {
        let mut buffer = vec![0; length];
        let written = generation::gen_value(value)(Cursor::new(&mut buffer[..]).into()).ok()?;
        let length = usize::try_from(written.into_inner().1).ok()?;
        let (tag, bytes) = buffer.get(..length)?.split_first()?;
        Some(HeaderValue::Amqp { tag: *tag, bytes: bytes.to_vec() })
    })
}

fn restored(value: HeaderValue) -> Option<AMQPValue> {
    match value {
        HeaderValue::Text(text) => Some(AMQPValue::LongString(LongString::from(text))),
        HeaderValue::Bytes(bytes) => Some(AMQPValue::ByteArray(bytes.into())),
        HeaderValue::Amqp { tag, bytes } => {
            let whole: Vec<u8> = std::iter::once(tag).chain(bytes).collect();
            parsing::parse_value(&whole[..]).ok().map(|(_, value)| value)
        }
    }
}

/// What the properties of a message are made from.
pub(crate) struct PropertySource<'m> {
    pub(crate) id: &'m str,
    pub(crate) content_type: &'m str,
    pub(crate) headers: Vec<(String, HeaderValue)>,
    pub(crate) sequence: u64,
    /// How long it has until it expires.
    pub(crate) expires_in: Option<Duration>,
    /// Whether its routing key and user travel as headers, because the message is moved to a queue by the queue's name.
    pub(crate) keeps_routing_key: bool,
}

/// The properties of a message that goes to the broker.
pub(crate) fn message_properties(message: PropertySource<'_>) -> BasicProperties {
    let mut properties =
        BasicProperties::default().with_delivery_mode(2).with_message_id(ShortString::truncated(message.id));
    if !message.content_type.is_empty() {
        properties = properties.with_content_type(ShortString::truncated(message.content_type));
    }
    let expiration = message.expires_in.map(|time| time.as_millis()).filter(|millis| *millis <= EXPIRATION_MS_MAX);
    if let Some(millis) = expiration {
        properties = properties.with_expiration(ShortString::truncated(millis.to_string()));
    }
    // With the property, a message would overtake earlier ones of its key. So its priority stays a header.
    let is_ordered = message.headers.iter().any(|(name, _)| name == ORDERING_KEY);
    let mut table = FieldTable::default();
    for (name, value) in message.headers {
        if let HeaderValue::Text(text) = &value {
            match (name.as_str(), text.parse(), text.parse()) {
                (PRIORITY, Ok(priority), _) if !is_ordered => {
                    properties = properties.with_priority(priority);
                    continue;
                }
                (TIMESTAMP, _, Ok(seconds)) => {
                    properties = properties.with_timestamp(seconds);
                    continue;
                }
                (ROUTING_KEY | USER_ID, _, _) if !message.keeps_routing_key => continue,
                _ => {}
            }
        }
        properties = match (name.as_str(), &value) {
            (CORRELATION_ID, HeaderValue::Text(text)) => properties.with_correlation_id(ShortString::truncated(text)),
            (REPLY_TO, HeaderValue::Text(text)) => properties.with_reply_to(ShortString::truncated(text)),
            (KIND, HeaderValue::Text(text)) => properties.with_type(ShortString::truncated(text)),
            (APP_ID, HeaderValue::Text(text)) => properties.with_app_id(ShortString::truncated(text)),
            (CONTENT_ENCODING, HeaderValue::Text(text)) => {
                properties.with_content_encoding(ShortString::truncated(text))
            }
            (_, _) => {
                if let Ok(name) = ShortString::try_new(name)
                    && let Some(value) = restored(value)
                {
                    table.insert(name, value);
                }
                properties
            }
        };
    }
    if table.contains_key("ce-type") && !table.contains_key("ce-id") {
        // An event that came by HTTP has its id as the message's.
        table.insert("ce-id".into(), AMQPValue::LongString(message.id.to_owned().into()));
    }
    let sequence = message.sequence.to_string();
    table.insert(SEQUENCE_HEADER.into(), AMQPValue::LongString(sequence.into()));
    properties.with_headers(table)
}

/// The sequence of a returned message.
pub(crate) fn read_sequence(properties: &BasicProperties) -> Option<u64> {
    match properties.headers().as_ref()?.inner().get(SEQUENCE_HEADER)? {
        AMQPValue::LongString(text) => std::str::from_utf8(text.as_bytes()).ok()?.parse().ok(),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
