//! Converts between messages and Kafka's records, and publishes them.
//!
//! The ordering key is the record's key. Content type and CloudEvents follow the Kafka binding of CloudEvents: the headers
//! `content-type` and `ce_…`.

use super::clients::{Producers, Reporter};
use super::topics::Purpose;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use basics::Timestamp;
use bytes::Bytes;
use queue_broker::limits::BATCH_MESSAGES;
use queue_broker::{Envelope, OutgoingMessage, ReceivedMessage};
use queue_engine::{HeaderValue, NewMessage};
use rdkafka::Message;
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::message::{BorrowedMessage, Header, Headers, OwnedHeaders};
use rdkafka::producer::{DeliveryFuture, FutureProducer, FutureRecord};
use service::clock::random_u64;
use std::borrow::Cow;
use std::sync::atomic::Ordering;

const ID: &str = "outrigger-id";
const CONTENT_TYPE: &str = "content-type";
/// What Spring calls it. Spring reads no other header, and assumes [`SPRING_DEFAULT_TYPE`] without it.
const SPRING_CONTENT_TYPE: &str = "contentType";
const SPRING_DEFAULT_TYPE: &str = "application/json";
/// The ordering key of a dead letter, whose record has a key of its own.
const ORDERING_KEY: &str = "outrigger-ordering-key";
const EVENT_PREFIX: &str = "ce-";
const KAFKA_EVENT_PREFIX: &str = "ce_";

/// Publishes in order, and waits until all replicas that are in sync have each message.
pub(super) async fn publish(
    producers: &Producers,
    topic: &str,
    purpose: Purpose,
    messages: &[OutgoingMessage<'_>],
) -> Vec<KafkaResult<()>> {
    let mut failure =
        producers.is_down.load(Ordering::Relaxed).then_some(KafkaError::Global(RDKafkaErrorCode::AllBrokersDown));
    let producer = producers.messages.get();
    let mut sent = Vec::with_capacity(messages.len());
    for (index, outgoing) in messages.iter().enumerate() {
        let sending = failure.clone().map_or_else(|| send(&producer, topic, purpose, outgoing), Err);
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
    headers = envelope.headers().fold(headers, |headers, (name, text)| with_header(headers, name, text.as_bytes()));
    for (name, value) in message.headers.iter().filter(|(name, _)| !is_reserved_header(is_event, name)) {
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
    let record = FutureRecord {
        key: key.as_deref(),
        ..FutureRecord::<str, [u8]>::to(topic).payload(&message.payload).headers(headers)
    };
    producer.send_result(record).map_err(|(error, _)| error)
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
    let ordering_key = take_text_header(&mut headers, ORDERING_KEY).or(record_key);
    headers.retain(|(name, value)| {
        name != SPRING_CONTENT_TYPE || value.text().is_none_or(|text| Some(text) != content_type.as_deref())
    });
    let message = NewMessage {
        id: id.unwrap_or_else(|| format!("{}-{}-{}", record.topic(), record.partition(), record.offset())),
        is_id_idempotent: false,
        ordering_key,
        content_type: content_type.unwrap_or_default(),
        headers,
        payload: Bytes::copy_from_slice(record.payload().unwrap_or_default()),
        not_before: None,
        expires_at: None,
    };
    ReceivedMessage { tag, message, published_at: record.timestamp().to_millis().map(Timestamp::from_millis) }
}

/// Removes the first text header with this name and returns its value.
fn take_text_header(headers: &mut Vec<(String, HeaderValue)>, wanted: &str) -> Option<String> {
    let index = headers.iter().position(|(name, value)| name == wanted && value.text().is_some())?;
    headers.remove(index).1.text().map(str::to_owned)
}
