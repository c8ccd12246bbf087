//! Converts between messages and Kafka's records, and publishes them.
//!
//! The ordering key is the record's key. Content type and CloudEvents follow the Kafka binding of CloudEvents: the headers
//! `content-type` and `ce_…`.

use super::Kafka;
use super::clients::Reporter;
use crate::layout::Purpose;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use basics::Timestamp;
use bytes::Bytes;
use queue_broker::limits::BATCH_MESSAGES;
use queue_broker::names::INTERNAL_STEM;
use queue_broker::{Envelope, OutgoingMessage, Provenance, ReceivedMessage};
use queue_engine::{HeaderValue, NewMessage};
use rdkafka::Message;
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::message::{BorrowedMessage, Header, Headers, OwnedHeaders};
use rdkafka::producer::{DeliveryFuture, FutureProducer, FutureRecord};
use service::clock::random_u64;
use std::borrow::Cow;
use std::sync::atomic::Ordering;
use std::time::Duration;

const ID: &str = "outrigger-id";
const CONTENT_TYPE: &str = "content-type";
/// What Spring calls it. Spring reads no other header, and assumes [`SPRING_DEFAULT_TYPE`] without it.
const SPRING_CONTENT_TYPE: &str = "contentType";
const SPRING_DEFAULT_TYPE: &str = "application/json";
/// The ordering key of a dead letter, whose record has a key of its own.
const ORDERING_KEY: &str = "outrigger-ordering-key";
/// `true` if the record has no value, rather than an empty one.
const TOMBSTONE: &str = "kafka-tombstone";
/// `base64` if the record's key is not UTF-8.
const KEY_ENCODING: &str = "kafka-key-encoding";
const EVENT_PREFIX: &str = "ce-";
const KAFKA_EVENT_PREFIX: &str = "ce_";

/// Publishes in order, and waits until all replicas that are in sync have each message.
pub(super) async fn publish(
    kafka: &Kafka,
    topic: &str,
    purpose: Purpose,
    messages: &[OutgoingMessage<'_>],
) -> Vec<KafkaResult<()>> {
    if kafka.producers.is_down.load(Ordering::Relaxed) {
        return vec![Err(KafkaError::Global(RDKafkaErrorCode::AllBrokersDown)); messages.len()];
    }
    let rules = kafka.topics.rules(topic, Duration::MAX).await;
    let producer = kafka.producers.with_batch_limit(rules.map_or(u64::MAX, |rules| rules.message_bytes_max()));
    let mut outcomes = send_all(&producer, topic, purpose, &Vec::from_iter(messages)).await;
    if outcomes.iter().any(is_batch_refused) {
        let rules = kafka.topics.rules(topic, Duration::ZERO).await;
        fail_overtaken(messages, &mut outcomes, rules.map_or(u64::MAX, |rules| rules.message_bytes_max()));
    }
    // Kafka refuses a whole batch for its size or for one record, and a batch can mix requests. So these are sent alone.
    let refused = messages.iter().zip(&mut outcomes).filter(|(_, outcome)| is_batch_refused(outcome));
    let (again, refusals): (Vec<_>, Vec<_>) = refused.unzip();
    if !again.is_empty() {
        let sent = send_all(&kafka.producers.with_batch_limit(1), topic, purpose, &again).await;
        for (refusal, outcome) in refusals.into_iter().zip(sent) {
            *refusal = outcome;
        }
    }
    outcomes
}

/// Fails the refused messages that a stored one of their key has overtaken. Sending them again would hide that from the publisher.
fn fail_overtaken(messages: &[OutgoingMessage<'_>], outcomes: &mut [KafkaResult<()>], bytes_max: u64) {
    let mut stored_keys = std::collections::HashSet::new();
    for (outgoing, outcome) in messages.iter().zip(outcomes).rev() {
        let Some(key) = &outgoing.message.ordering_key else { continue };
        let fits = (outgoing.message.payload.len() as u64) < bytes_max;
        if outcome.is_ok() {
            stored_keys.insert(key);
        } else if fits && is_batch_refused(outcome) && stored_keys.contains(key) {
            *outcome = Err(KafkaError::MessageProduction(RDKafkaErrorCode::GaplessGuarantee));
        }
    }
}

fn is_batch_refused(outcome: &KafkaResult<()>) -> bool {
    use RDKafkaErrorCode::{InvalidDifferentRecord, InvalidRecord, MessageBatchTooLarge, MessageSizeTooLarge};
    let code = outcome.as_ref().err().and_then(KafkaError::rdkafka_error_code);
    matches!(code, Some(MessageSizeTooLarge | MessageBatchTooLarge | InvalidRecord | InvalidDifferentRecord))
}

async fn send_all(
    producer: &FutureProducer<Reporter>,
    topic: &str,
    purpose: Purpose,
    messages: &[&OutgoingMessage<'_>],
) -> Vec<KafkaResult<()>> {
    let mut failure: Option<KafkaError> = None;
    let mut sent = Vec::with_capacity(messages.len());
    for (index, outgoing) in messages.iter().enumerate() {
        let sending = failure.clone().map_or_else(|| send(producer, topic, purpose, outgoing), Err);
        // Later messages must not overtake one that its publisher has to send again.
        if let Err(error @ KafkaError::MessageProduction(RDKafkaErrorCode::QueueFull)) = &sending {
            failure = Some(error.clone());
        }
        sent.push(sending);
        if (index + 1) % usize::from(BATCH_MESSAGES) == 0 {
            tokio::task::yield_now().await;
        }
    }
    // The last is awaited first, so that the task is woken about once.
    let mut outcomes = Vec::with_capacity(sent.len());
    for sending in sent.into_iter().rev() {
        outcomes.push(confirmed(sending).await);
    }
    outcomes.reverse();
    outcomes
}

pub(super) async fn confirmed(sending: KafkaResult<DeliveryFuture>) -> KafkaResult<()> {
    sending?.await.map_err(|_| KafkaError::Canceled)?.map(drop).map_err(|(error, _)| error)
}

pub(super) fn lacks_topic(outcome: &KafkaResult<()>) -> bool {
    use RDKafkaErrorCode::{UnknownPartition, UnknownTopic, UnknownTopicOrPartition};
    let code = outcome.as_ref().err().and_then(KafkaError::rdkafka_error_code);
    matches!(code, Some(UnknownTopic | UnknownTopicOrPartition | UnknownPartition))
}

fn send(
    producer: &FutureProducer<Reporter>,
    topic: &str,
    purpose: Purpose,
    outgoing: &OutgoingMessage<'_>,
) -> KafkaResult<DeliveryFuture> {
    let OutgoingMessage { message, envelope } = outgoing;
    let mut headers = OwnedHeaders::new_with_capacity(4 + message.headers.len());
    let is_event = message.headers.iter().any(|(name, _)| name == "ce-type");
    headers = with_header(headers, if is_event { "ce_id" } else { ID }, message.id.as_bytes());
    if !message.content_type.is_empty() {
        headers = with_header(headers, CONTENT_TYPE, message.content_type.as_bytes());
        if message.content_type != SPRING_DEFAULT_TYPE
            && message.headers.iter().all(|(name, _)| name != SPRING_CONTENT_TYPE)
        {
            headers = with_header(headers, SPRING_CONTENT_TYPE, message.content_type.as_bytes());
        }
    }
    let internal = envelope.headers().chain([Envelope::address_header(message, topic)]);
    headers = internal.fold(headers, |headers, (name, text)| with_header(headers, name, text.as_bytes()));
    for (name, value) in message.headers.iter().filter(|(name, _)| !is_reserved_header(is_event, name)) {
        // In a publisher's topic, the record itself says what these headers say.
        if purpose == Purpose::Messages && [TOMBSTONE, KEY_ENCODING].contains(&name.as_str()) {
            continue;
        }
        let name = name
            .strip_prefix(EVENT_PREFIX)
            .map_or(Cow::from(name), |rest| format!("{KAFKA_EVENT_PREFIX}{rest}").into());
        headers = with_header(headers, &name, value.bytes());
    }
    let mut key = message.ordering_key.as_deref().filter(|key| !key.is_empty()).map(Cow::from);
    if purpose == Purpose::Compacted {
        headers = key.iter().fold(headers, |headers, key| with_header(headers, ORDERING_KEY, key.as_bytes()));
        key = Some(format!("{:x}-{:x}", envelope.sequence, random_u64()).into());
    }
    let mut record = FutureRecord::<[u8], [u8]>::to(topic).payload(&message.payload).headers(headers);
    record.key = key.as_deref().map(str::as_bytes);
    if purpose != Purpose::Messages {
        // A prepared topic may have more partitions, but order and the readers need one.
        return producer.send_result(record.partition(0)).map_err(|(error, _)| error);
    }
    let is_binary_key = header_text(message, KEY_ENCODING) == Some("base64");
    let binary_key = if is_binary_key { record.key.and_then(|key| STANDARD.decode(key).ok()) } else { None };
    record.key = binary_key.as_deref().or(record.key);
    if message.payload.is_empty() && header_text(message, TOMBSTONE) == Some("true") {
        record.payload = None;
    }
    producer.send_result(record).map_err(|(error, _)| error)
}

fn header_text<'m>(message: &'m NewMessage, wanted: &str) -> Option<&'m str> {
    message.headers.iter().find(|(name, _)| name == wanted)?.1.text()
}

/// Whether the bridge writes this header itself, in place of the publisher's.
fn is_reserved_header(is_event: bool, name: &str) -> bool {
    Envelope::is_own_header(name) || [ID, ORDERING_KEY, CONTENT_TYPE].contains(&name) || (is_event && name == "ce-id")
}

/// Appends a header whose value is not null.
fn with_header(headers: OwnedHeaders, key: &str, value: &[u8]) -> OwnedHeaders {
    headers.insert(Header { key, value: Some(value) })
}

/// Converts a record. One of a native client without an id gets its place as the id, which stays the same in a redelivery.
pub(super) fn received(tag: u64, record: &BorrowedMessage<'_>, purpose: Purpose) -> ReceivedMessage {
    let mut headers = Vec::new();
    if let Some(all) = record.headers() {
        for index in 0..all.count() {
            // The library panics at a name that is not UTF-8, which then costs only that header.
            let Some(header) = basics::contain_panic(|| all.try_get(index)).flatten() else { continue };
            let name = header
                .key
                .strip_prefix(KAFKA_EVENT_PREFIX)
                .map_or_else(|| header.key.to_owned(), |rest| format!("{EVENT_PREFIX}{rest}"));
            let value = String::from_utf8(header.value.unwrap_or_default().to_vec());
            headers.push((name, value.map_or_else(|error| HeaderValue::Bytes(error.into_bytes()), HeaderValue::Text)));
        }
    }
    let id = take_text_header(&mut headers, ID)
        .or_else(|| take_text_header(&mut headers, "ce-id"))
        .filter(|id| !id.is_empty());
    let content_type = take_text_header(&mut headers, CONTENT_TYPE)
        .or_else(|| Some(take_text_header(&mut headers, SPRING_CONTENT_TYPE)?.trim_matches('"').to_owned()));
    let record_key = if purpose == Purpose::Compacted { None } else { record.key() };
    let record_key =
        record_key.map(|key| std::str::from_utf8(key).map_or_else(|_| STANDARD.encode(key), str::to_owned));
    let header_key = take_text_header(&mut headers, ORDERING_KEY);
    if record.payload().is_none() {
        headers.push((TOMBSTONE.to_owned(), HeaderValue::Text("true".to_owned())));
    }
    if header_key.is_none() && record.key().is_some_and(|key| std::str::from_utf8(key).is_err()) {
        headers.push((KEY_ENCODING.to_owned(), HeaderValue::Text("base64".to_owned())));
    }
    headers.retain(|(name, value)| {
        name != SPRING_CONTENT_TYPE || value.text().is_none_or(|text| Some(text) != content_type.as_deref())
    });
    let mut message = NewMessage {
        id: id.unwrap_or_default(),
        is_id_idempotent: false,
        ordering_key: header_key.or(record_key),
        content_type: content_type.unwrap_or_default(),
        headers,
        payload: Bytes::copy_from_slice(record.payload().unwrap_or_default()),
        not_before: None,
        expires_at: None,
    };
    if purpose == Purpose::Messages {
        match Envelope::remove_if_copied(&mut message, record.topic()) {
            Provenance::Original | Provenance::Unrelated => {}
            // A dead letter that was moved back by hand is still the same message.
            Provenance::Moved(origin) if origin.starts_with(INTERNAL_STEM) => {}
            Provenance::Moved(_) | Provenance::Derived => {
                message.id = take_text_header(&mut message.headers, "ce-id").unwrap_or_default();
            }
        }
    }
    if message.id.is_empty() {
        // Offsets start again in a topic that is created again, so they alone would repeat ids.
        let millis = record.timestamp().to_millis().unwrap_or(0);
        message.id = format!("{}-{}-{}-{millis:x}", record.topic(), record.partition(), record.offset());
    }
    let published_at = record.timestamp().to_millis().map(Timestamp::from_millis);
    ReceivedMessage { tag, message, published_at, needs_renewal: false }
}

/// Removes the first text header with this name and returns its value.
fn take_text_header(headers: &mut Vec<(String, HeaderValue)>, wanted: &str) -> Option<String> {
    let index = headers.iter().position(|(name, value)| name == wanted && value.text().is_some())?;
    match headers.remove(index).1 {
        HeaderValue::Text(text) => Some(text),
        HeaderValue::Bytes(_) | HeaderValue::Amqp { .. } => None,
    }
}
