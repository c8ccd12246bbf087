//! What the queue-bridge knows about a message beyond its content. It travels in headers, so the payload stays as it is.

use crate::queue::{Destination, ReceivedMessage};
use basics::Timestamp;
use queue_backend::new_id;
use queue_engine::limits::ERROR_BYTES_MAX;
use queue_engine::{DeadReason, HeaderValue, Message, NewMessage, When};
use std::sync::atomic::{AtomicU64, Ordering};
use xxhash_rust::xxh3::xxh3_64;

const SEQUENCE: &str = "outrigger-sequence";
const PUBLISHED_AT: &str = "outrigger-published-at";
const DELIVER_AT: &str = "outrigger-deliver-at";
const EXPIRES_AT: &str = "outrigger-expires-at";
const ATTEMPTS: &str = "outrigger-attempts";
const ERROR: &str = "outrigger-error";
const DEAD_REASON: &str = "outrigger-dead-reason";
const DEAD_SINCE: &str = "outrigger-dead-since";
const DESTINATION: &str = "outrigger-destination";
const WAKE_AT: &str = "outrigger-wake-at";
const GENERATION: &str = "outrigger-generation";
const REQUEUED: &str = "outrigger-requeued";
const ADDRESS: &str = "outrigger-address";
const ALL: [&str; 13] = [
    ADDRESS,
    REQUEUED,
    GENERATION,
    SEQUENCE,
    PUBLISHED_AT,
    DELIVER_AT,
    EXPIRES_AT,
    ATTEMPTS,
    ERROR,
    DEAD_REASON,
    DEAD_SINCE,
    DESTINATION,
    WAKE_AT,
];

/// Sequences that can be times. Lower ones were written by an earlier build's export from an embedded queue, and higher ones
/// lose digits in JavaScript.
const SEQUENCES: std::ops::Range<u64> = 1_000_000_000_000_000..1 << 53;

/// The state of a message that has to outlive a replica.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Envelope {
    /// About the microseconds from 1970 to its publish. Two replicas can give the same one to different messages.
    pub sequence: u64,
    /// When it was published, if its sequence does not say so.
    pub published_at: Option<Timestamp>,
    /// The earliest delivery time.
    pub deliver_at: Option<Timestamp>,
    /// When it expires.
    pub expires_at: Option<Timestamp>,
    /// Attempts that have failed.
    pub attempts: u32,
    /// The error of the last one.
    pub error: String,
    /// Whether it is a retry or was redriven, and so has passed its subscription's filter.
    pub is_requeued: bool,
    /// Why it is a dead letter, and since when.
    pub dead: Option<(DeadReason, Timestamp)>,
    /// In a delay step: where it goes in the end, and when it leaves this step.
    pub delayed: Option<(Destination, Timestamp)>,
    /// In a delay step: the generation of that destination. A later one of the same name does not get the message.
    pub generation: u32,
    /// Whether the message came without an id, and so gets another one with each delivery by the broker. Has no header.
    pub has_generated_id: bool,
}

/// How a message relates to the one that its envelope was written for. Other programs copy headers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Provenance {
    /// It is that message, where the queue-bridge published it.
    Original,
    /// It has the same id and payload, but was published at this other address.
    Moved(String),
    /// It has the same id, but another payload.
    Derived,
    /// It has an id of its own, or no address.
    Unrelated,
}

/// Gives out sequences that grow.
#[derive(Debug, Default)]
pub(crate) struct Sequences(AtomicU64);

impl Sequences {
    /// Reserves `count` sequences, and returns the first.
    pub(crate) fn take(&self, count: u64, now: Timestamp) -> u64 {
        let micros = now.0.unsigned_abs() / 1_000;
        let before = self.0.try_update(Ordering::Relaxed, Ordering::Relaxed, |next| Some(next.max(micros) + count));
        before.unwrap_or_default().max(micros)
    }
}

impl Envelope {
    /// The envelope of a message that is published at `now`.
    pub(crate) fn for_new(message: &NewMessage, sequence: u64, now: Timestamp) -> Envelope {
        let deliver_at = message.not_before.map(|when| resolve_time(now, when));
        let expires_at = message.expires_at.map(|when| resolve_time(now, when));
        Envelope { sequence, deliver_at, expires_at, ..Envelope::default() }
    }

    /// Tells whether a header is one of the envelope's. Brokers leave out a publisher's header of such a name.
    pub fn is_own_header(name: &str) -> bool {
        name.starts_with("outrigger-") && ALL.contains(&name)
    }

    /// The header that ties an envelope to one message at one address of the broker.
    pub fn address_header(message: &NewMessage, address: &str) -> (&'static str, String) {
        (ADDRESS, format!("{:x} {:x} {address}", xxh3_64(message.id.as_bytes()), xxh3_64(&message.payload)))
    }

    /// Removes the envelope of a message that was found at `address`, if it was written for another message or address.
    pub fn remove_if_copied(message: &mut NewMessage, address: &str) -> Provenance {
        let Some((_, header)) = message.headers.iter().find(|(name, _)| name == ADDRESS) else {
            return Provenance::Unrelated;
        };
        let mut fields = header.text().unwrap_or_default().splitn(3, ' ');
        let has_same_id = is_hash_of(fields.next(), message.id.as_bytes());
        let has_same_payload = is_hash_of(fields.next(), &message.payload);
        let provenance = match fields.next().unwrap_or_default() {
            _ if !has_same_id => Provenance::Unrelated,
            _ if !has_same_payload => Provenance::Derived,
            written if written == address => return Provenance::Original,
            written => Provenance::Moved(written.to_owned()),
        };
        message.headers.retain(|(name, _)| !Envelope::is_own_header(name));
        provenance
    }

    /// Its headers.
    pub fn headers(&self) -> impl Iterator<Item = (&'static str, String)> {
        let destination = self.delayed.as_ref().map(|(destination, _)| match destination {
            Destination::Topic(name) => format!("topic:{name}"),
            Destination::Queue(name) | Destination::DeadLetters(name) => format!("queue:{name}"),
        });
        [
            (SEQUENCE, Some(self.sequence.to_string())),
            (PUBLISHED_AT, format_time(self.published_at)),
            (DELIVER_AT, format_time(self.deliver_at)),
            (EXPIRES_AT, format_time(self.expires_at)),
            (ATTEMPTS, (self.attempts > 0).then(|| self.attempts.to_string())),
            (ERROR, (!self.error.is_empty()).then(|| self.error.clone())),
            (REQUEUED, self.is_requeued.then(|| "true".to_owned())),
            (DEAD_REASON, self.dead.map(|(reason, _)| reason.name().to_owned())),
            (DEAD_SINCE, format_time(self.dead.map(|(_, since)| since))),
            (DESTINATION, destination),
            (GENERATION, (self.generation > 0 && self.delayed.is_some()).then(|| self.generation.to_string())),
            (WAKE_AT, format_time(self.delayed.as_ref().map(|(_, at)| *at))),
        ]
        .into_iter()
        .filter_map(|(name, text)| Some((name, text?)))
    }

    /// Takes the envelope out of the headers. A value that cannot be read counts as absent, and the sequence as 0.
    pub fn take_from(headers: &mut Vec<(String, HeaderValue)>) -> Envelope {
        let envelope = Envelope::from_headers(headers);
        headers.retain(|(name, _)| !Envelope::is_own_header(name));
        envelope
    }

    fn from_headers(headers: &[(String, HeaderValue)]) -> Envelope {
        let text = |wanted: &str| headers.iter().find(|(name, _)| name == wanted)?.1.text();
        let time = |name: &str| Timestamp::parse_rfc3339(text(name)?);
        let reason =
            text(DEAD_REASON).and_then(|name| DeadReason::ALL.into_iter().find(|reason| reason.name() == name));
        let destination = text(DESTINATION).and_then(|text| match text.split_once(':')? {
            ("topic", name) => Some(Destination::Topic(name.to_owned())),
            ("queue", name) => Some(Destination::Queue(name.to_owned())),
            _ => None,
        });
        let sequence = text(SEQUENCE).and_then(|text| text.parse().ok()).filter(|found| SEQUENCES.contains(found));
        Envelope {
            sequence: sequence.unwrap_or(0),
            published_at: time(PUBLISHED_AT),
            deliver_at: time(DELIVER_AT),
            expires_at: time(EXPIRES_AT),
            attempts: text(ATTEMPTS).and_then(|text| text.parse().ok()).unwrap_or(0),
            error: cut(text(ERROR).unwrap_or_default()),
            is_requeued: text(REQUEUED) == Some("true"),
            dead: reason.zip(time(DEAD_SINCE)),
            delayed: destination.zip(time(WAKE_AT)),
            generation: text(GENERATION).and_then(|text| text.parse().ok()).unwrap_or(0),
            has_generated_id: false,
        }
    }

    /// Like [`Envelope::take_from`]. A native client's message gets the times that the broker has delivered it with.
    pub fn take_from_message(message: &mut NewMessage, published_at: Option<Timestamp>, now: Timestamp) -> Envelope {
        let mut envelope = Envelope::take_from(&mut message.headers);
        if envelope.sequence == 0 {
            envelope.published_at = envelope.published_at.or(published_at);
            envelope.expires_at = envelope.expires_at.or(Envelope::for_new(message, 0, now).expires_at);
        }
        envelope
    }

    /// Splits what a broker delivered. A native client's message gets a sequence, and an id if it has none.
    pub(crate) fn open(received: ReceivedMessage, sequences: &Sequences, now: Timestamp) -> (Message, Envelope) {
        let ReceivedMessage { mut message, published_at, .. } = received;
        let mut envelope = Envelope::take_from_message(&mut message, published_at, now);
        if envelope.sequence == 0 {
            envelope.sequence = sequences.take(1, now);
        }
        if message.id.is_empty() {
            message.id = new_id(now);
            envelope.has_generated_id = true;
        }
        let of_sequence = Timestamp::from_unsigned_nanos(envelope.sequence.saturating_mul(1_000)).unwrap_or(now);
        (Message::from_broker(message, envelope.sequence, envelope.published_at.unwrap_or(of_sequence)), envelope)
    }
}

fn is_hash_of(hex: Option<&str>, bytes: &[u8]) -> bool {
    hex.is_some_and(|hex| u64::from_str_radix(hex, 16) == Ok(xxh3_64(bytes)))
}

/// Formats an optional time as the value of a header.
fn format_time(at: Option<Timestamp>) -> Option<String> {
    at.map(|at| at.to_string())
}

/// Converts a relative time to an absolute one.
fn resolve_time(now: Timestamp, when: When) -> Timestamp {
    match when {
        When::In(time) => now.saturating_add(time),
        When::At(at) => at,
    }
}

/// The beginning of an error text, as much as is kept.
pub(crate) fn cut(error: &str) -> String {
    error.get(..error.floor_char_boundary(ERROR_BYTES_MAX)).unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests;
