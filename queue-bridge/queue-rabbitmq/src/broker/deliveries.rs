//! Converts what the broker delivers, from queues and from streams of dead letters.

use super::copies::COPY_OF;
use crate::properties::{ROUTING_KEY, SEQUENCE_HEADER, read_message, read_sequence};
use basics::Timestamp;
use lapin::message::Delivery;
use lapin::types::{AMQPValue, FieldTable};
use queue_broker::names::INTERNAL_STEM;
use queue_broker::{Envelope, Provenance, ReceivedMessage};
use queue_engine::{DeadReason, HeaderValue};

pub(super) const STREAM_OFFSET: &str = "x-stream-offset";
/// How often a quorum queue has taken a message back, under the names of different versions.
const RETURN_COUNTS: [&str; 2] = ["x-delivery-count", "x-acquired-count"];
/// A stream drops headers that are lists or tables. So there, they are strings that begin with this and their type letter.
const PACKED_PREFIX: &[u8] = b"outrigger-amqp:";
/// The type letters of lists, tables and decimals, and of bytes, which a stream returns as a string.
const PACKED_TAGS: &[u8] = b"AFDx";

pub(super) fn header<'d>(delivery: &'d Delivery, name: &str) -> Option<&'d AMQPValue> {
    delivery.properties.headers().as_ref()?.inner().get(name)
}

/// How often the message has returned to its quorum queue.
pub(super) fn return_count(delivery: &Delivery) -> i64 {
    if !delivery.redelivered {
        return 0;
    }
    RETURN_COUNTS.iter().filter_map(|name| header(delivery, name)?.as_long_long_int()).max().unwrap_or(0)
}

/// The address for which an envelope is written: a topic, or the router with the name of a queue.
pub(super) fn address(exchange: &str, routing_key: &str) -> String {
    if exchange.starts_with(INTERNAL_STEM) { format!("{exchange}/{routing_key}") } else { exchange.to_owned() }
}

/// Converts a delivery from an internal queue. Its routing key is left out when it only names the topic or the queue.
pub(super) fn received(tag: u64, delivery: Delivery) -> ReceivedMessage {
    let Delivery { exchange, routing_key, properties, data, .. } = delivery;
    let key = publishers_key(exchange.as_str(), routing_key.as_str());
    let mut message = read_message(&properties, key.unwrap_or_default(), data);
    message
        .headers
        .retain(|(name, _)| !RETURN_COUNTS.contains(&name.as_str()) && name != STREAM_OFFSET && name != COPY_OF);
    let sequence = read_sequence(&properties).map(|sequence| HeaderValue::Text(sequence.to_string()));
    message.headers.extend(sequence.map(|sequence| (SEQUENCE_HEADER.to_owned(), sequence)));
    // A publisher's `timestamp` has whole seconds, and some clients write milliseconds there.
    let seconds = properties.timestamp().and_then(|seconds| u32::try_from(seconds).ok());
    let published_at = seconds.map(|at| Timestamp::from_seconds(at.into()));
    ReceivedMessage { tag, message, published_at, needs_renewal: false }
}

/// Converts a delivery from a subscription's queue, to which other programs may publish copies of our headers.
pub(super) fn received_by_subscription(tag: u64, delivery: Delivery) -> ReceivedMessage {
    let address = address(delivery.exchange.as_str(), delivery.routing_key.as_str());
    let mut received = received(tag, delivery);
    match Envelope::remove_if_copied(&mut received.message, &address) {
        Provenance::Derived => received.message.id.clear(),
        Provenance::Moved(_) => unpack_headers(&mut received.message.headers),
        Provenance::Original | Provenance::Unrelated => {}
    }
    received
}

fn publishers_key<'k>(exchange: &str, routing_key: &'k str) -> Option<&'k str> {
    let is_internal = exchange.is_empty() || exchange.starts_with(INTERNAL_STEM);
    (!is_internal && exchange != routing_key).then_some(routing_key)
}

/// Converts a record of a stream of dead letters; `None` if the broker moved it there because its publisher's expiry had passed.
pub(super) fn dead_letter(offset: u64, delivery: Delivery) -> Option<ReceivedMessage> {
    let address = address(delivery.exchange.as_str(), delivery.routing_key.as_str());
    let death = header(&delivery, "x-death").and_then(|deaths| Death::new(deaths.as_array()?.as_slice().first()?));
    let mut received = received(offset, delivery);
    let message = &mut received.message;
    let is_ours = Envelope::remove_if_copied(&mut message.clone(), &address) == Provenance::Original;
    let death = match death {
        Some(death) if !is_ours => death,
        Some(_) | None => {
            unpack_headers(&mut message.headers);
            return Some(received);
        }
    };
    if Envelope::remove_if_copied(message, &self::address(&death.exchange, &death.routing_key)) == Provenance::Derived {
        message.id.clear();
    }
    let mut envelope = Envelope::take_from(&mut message.headers);
    // The broker's time is cut to seconds, and its clock may be a little behind ours.
    let latest = Timestamp::from_seconds(death.seconds + 2);
    if death.reason == "expired" && envelope.expires_at.is_some_and(|at| at <= latest) {
        return None;
    }
    message.headers.retain(|(name, _)| {
        name != "x-death" && !name.starts_with("x-first-death-") && !name.starts_with("x-last-death-")
    });
    if let Some(key) = publishers_key(&death.exchange, &death.routing_key) {
        message.headers.push((ROUTING_KEY.to_owned(), HeaderValue::Text(key.to_owned())));
    }
    // Dead letters are selected by their sequence, so a native client's message needs the same one in each listing.
    if envelope.sequence == 0 {
        envelope.sequence = death.seconds.unsigned_abs().saturating_mul(1_000_000).saturating_add(offset % 1_000_000);
    }
    if message.id.is_empty() {
        message.id = format!("evicted-{}", envelope.sequence);
    }
    if envelope.delayed.is_none() {
        envelope.dead = Some((DeadReason::Refused, Timestamp::from_seconds(death.seconds)));
        envelope.error = format!("RabbitMQ removed it from its queue ({}); check the queue's policies", death.reason);
    }
    message.headers.extend(envelope.headers().map(|(name, text)| (name.to_owned(), HeaderValue::Text(text))));
    Some(received)
}

/// Why and when the broker has dead-lettered a message, and where that had been published.
struct Death {
    reason: String,
    /// Since 1970.
    seconds: i64,
    exchange: String,
    routing_key: String,
}

impl Death {
    fn new(entry: &AMQPValue) -> Option<Death> {
        let fields = entry.as_field_table().map(FieldTable::inner)?;
        Some(Death {
            reason: fields.get("reason")?.as_long_string()?.to_string(),
            seconds: u32::try_from(fields.get("time")?.as_timestamp()?).ok()?.into(),
            exchange: fields.get("exchange")?.as_long_string()?.to_string(),
            routing_key: fields.get("routing-keys")?.as_array()?.as_slice().first()?.as_long_string()?.to_string(),
        })
    }
}

/// Wraps the headers that a stream would drop or change.
pub(super) fn pack_headers(headers: &mut [(String, HeaderValue)]) {
    for (_, value) in headers {
        if let HeaderValue::Amqp { tag, bytes } = value
            && PACKED_TAGS.contains(tag)
        {
            *value = HeaderValue::Bytes([PACKED_PREFIX, &[*tag], bytes].concat());
        }
    }
}

fn unpack_headers(headers: &mut [(String, HeaderValue)]) {
    for (_, value) in headers {
        let content = match &*value {
            // Such a value begins with its length.
            HeaderValue::Amqp { bytes, .. } => bytes.get(4..).unwrap_or_default(),
            HeaderValue::Text(_) | HeaderValue::Bytes(_) => value.bytes(),
        };
        if let Some([tag, bytes @ ..]) = content.strip_prefix(PACKED_PREFIX)
            && PACKED_TAGS.contains(tag)
        {
            *value = HeaderValue::Amqp { tag: *tag, bytes: bytes.to_vec() };
        }
    }
}
