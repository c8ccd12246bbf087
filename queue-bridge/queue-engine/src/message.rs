//! A stored message: one byte string, identical in the log, in memory and in a part.
//!
//! docs/formats/queue.md describes it. It is encoded once, on the publisher's thread; the engine only fills in the
//! topic and the sequence. Fields are read in place.
//!
//! Always true: a [`Message`] has been validated from end to end, so its fields can be read.

use crate::QueueError;
use crate::bytes_at::{Reader, length_u32};
use crate::clocks::{Moment, Now, When};
use crate::expiries::{Expiries, rounded, ttl_precision};
use crate::limits::{FIELD_BYTES_MAX, HEADERS_BYTES_MAX, HEADERS_MAX, PAYLOAD_BYTES_MAX};
use basics::{ByteSize, Timestamp};
use bytes::Bytes;
use std::time::Duration;
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

/// Fixed fields before the first text.
const FIXED_BYTES: usize = 56;
const SEQUENCE_AT: usize = 4;
const TOPIC_AT: usize = 12;
const FLAG_ID_IS_KEY: u8 = 1;
/// The message has an earliest delivery time, or an expiry time. Without the following flag, the time is on the wall
/// clock.
const FLAG_DELAYED: u8 = 2;
const FLAG_DELAYED_STEADY: u8 = 4;
const FLAG_EXPIRES: u8 = 8;
const FLAG_EXPIRES_STEADY: u8 = 16;
/// The header that names the source of a CloudEvent.
const SOURCE: &str = "ce-source";

/// What a header's value is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HeaderValue {
    /// A text.
    Text(String),
    /// Bytes that are not UTF-8, which a header of Kafka may hold.
    Bytes(Vec<u8>),
    /// A value of AMQP 0-9-1 that is no text: its type letter and its bytes, passed on unchanged.
    Amqp {
        /// The letter of its type.
        tag: u8,
        /// Its bytes as the protocol writes them.
        bytes: Vec<u8>,
    },
}

/// A message to publish.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewMessage {
    /// Its id.
    pub id: String,
    /// The id was chosen by the publisher: a second message with it, soon after, is the same message.
    pub is_id_idempotent: bool,
    /// Messages with one key are in flight one after the other.
    pub ordering_key: Option<String>,
    /// What the payload is.
    pub content_type: String,
    /// Names and values, in order.
    pub headers: Vec<(String, HeaderValue)>,
    /// The payload.
    pub payload: Bytes,
    /// The earliest delivery time.
    pub not_before: Option<When>,
    /// The expiry time. A duration starts when the message is published, regardless of its delay.
    pub expires_at: Option<When>,
}

/// Messages of one publish, encoded one behind the other.
#[derive(Debug)]
pub(crate) struct EncodedMessages {
    bytes: Vec<u8>,
}

/// What is remembered of a message whose id is an idempotency key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Fingerprint {
    pub(crate) id: u128,
    /// Tells whether a repeat is the same message. Headers are left out: a repeat has a trace of its own.
    pub(crate) payload: u64,
}

impl Fingerprint {
    /// Ids of CloudEvents differ within their source only.
    fn new(source: &str, id: &str, payload: &[u8]) -> Fingerprint {
        let name = [source.as_bytes(), &[0], id.as_bytes()].concat();
        Fingerprint { id: xxh3_128(&name), payload: xxh3_64(payload) }
    }
}

/// Name, type and bytes of a header.
type StoredHeader<'m> = (&'m str, u8, &'m [u8]);

/// Reads the headers of a message in place. It ends early at one that is damaged.
struct StoredHeaders<'m> {
    reader: Reader<'m>,
    left: usize,
}

impl<'m> Iterator for StoredHeaders<'m> {
    type Item = StoredHeader<'m>;

    fn next(&mut self) -> Option<StoredHeader<'m>> {
        self.left = self.left.checked_sub(1)?;
        let name_length = usize::from(self.reader.u16()?);
        let tag = self.reader.u8()?;
        let _reserved = self.reader.u8()?;
        let length = usize::try_from(self.reader.u32()?).ok()?;
        let name = std::str::from_utf8(self.reader.take(name_length)?).ok()?;
        Some((name, tag, self.reader.take(length)?))
    }
}

/// A stored message. Clones share its bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message(Bytes);

impl NewMessage {
    /// Returns its length in bytes as it is stored.
    ///
    /// # Errors
    /// When a field, the headers or the payload exceed their limit.
    pub fn check(&self) -> Result<u64, QueueError> {
        let texts = [
            ("id", self.id.as_str()),
            ("ordering key", self.ordering_key.as_deref().unwrap_or_default()),
            ("content type", &self.content_type),
        ];
        let names = self.headers.iter().map(|(name, _)| ("header name", name.as_str()));
        if let Some((what, _)) = texts.into_iter().chain(names).find(|(_, text)| text.len() > FIELD_BYTES_MAX) {
            return Err(QueueError::Invalid(format!("the {what} is longer than {FIELD_BYTES_MAX} bytes")));
        }
        if self.id.is_empty() {
            return Err(QueueError::Invalid("the id is empty; omit it to have one generated".to_owned()));
        }
        if self.headers.len() > HEADERS_MAX {
            return Err(QueueError::Invalid(format!("a message may have at most {HEADERS_MAX} headers")));
        }
        let headers: usize = self.headers.iter().map(|(name, value)| 8 + name.len() + value.bytes().len()).sum();
        if headers as u64 > HEADERS_BYTES_MAX {
            let limit = ByteSize(HEADERS_BYTES_MAX);
            return Err(QueueError::Invalid(format!("the headers of a message may total at most {limit}")));
        }
        if self.payload.len() as u64 > PAYLOAD_BYTES_MAX {
            return Err(QueueError::too_large(self.payload.len() as u64));
        }
        let texts: usize = texts.iter().map(|(_, text)| text.len()).sum();
        Ok((FIXED_BYTES + texts + headers + self.payload.len()) as u64)
    }

    /// What is remembered of it, when its id is an idempotency key.
    pub(crate) fn fingerprint(&self) -> Option<Fingerprint> {
        let source = self.headers.iter().find_map(|(name, value)| match value {
            HeaderValue::Text(text) if name.eq_ignore_ascii_case(SOURCE) => Some(text.as_str()),
            HeaderValue::Text(_) | HeaderValue::Bytes(_) | HeaderValue::Amqp { .. } => None,
        });
        self.is_id_idempotent.then(|| Fingerprint::new(source.unwrap_or_default(), &self.id, &self.payload))
    }
}

impl HeaderValue {
    fn tag(&self) -> u8 {
        match self {
            HeaderValue::Text(_) => 0,
            HeaderValue::Bytes(_) => 1,
            HeaderValue::Amqp { tag, .. } => *tag,
        }
    }

    /// The value, if it is a text.
    pub fn text(&self) -> Option<&str> {
        match self {
            HeaderValue::Text(text) => Some(text),
            HeaderValue::Bytes(_) | HeaderValue::Amqp { .. } => None,
        }
    }

    /// The value without its type.
    pub fn bytes(&self) -> &[u8] {
        match self {
            HeaderValue::Text(text) => text.as_bytes(),
            HeaderValue::Bytes(bytes) | HeaderValue::Amqp { bytes, .. } => bytes,
        }
    }
}

/// A time as it is stored, and the flags that go with it.
fn placed(when: Option<When>, now: Now, flag: u8, steady_flag: u8) -> (Timestamp, u8) {
    match when.map(|when| when.from(now)) {
        None => (Timestamp::default(), 0),
        Some(Moment::Wall(at)) => (at, flag),
        Some(Moment::Steady(at)) => (at, flag | steady_flag),
    }
}

impl EncodedMessages {
    /// Allocates for messages of this total size.
    pub(crate) fn with_capacity(bytes: u64) -> EncodedMessages {
        EncodedMessages { bytes: Vec::with_capacity(usize::try_from(bytes).unwrap_or(0)) }
    }

    /// Adds a message that was checked, published at `now`.
    pub(crate) fn push(&mut self, message: &NewMessage, now: Now) {
        let begin = self.bytes.len();
        let out = &mut self.bytes;
        let key = message.ordering_key.as_deref().unwrap_or_default();
        let (not_before, delay_flags) = placed(message.not_before, now, FLAG_DELAYED, FLAG_DELAYED_STEADY);
        let (expires_at, expiry_flags) = placed(message.expires_at, now, FLAG_EXPIRES, FLAG_EXPIRES_STEADY);
        let flags = delay_flags | expiry_flags | if message.is_id_idempotent { FLAG_ID_IS_KEY } else { 0 };
        let life = message.expires_at.map_or(Duration::ZERO, |when| when.from(now).after(now));
        out.extend_from_slice(&[0; 16]);
        out.extend_from_slice(&now.wall.0.to_le_bytes());
        out.extend_from_slice(&not_before.0.to_le_bytes());
        out.extend_from_slice(&expires_at.0.to_le_bytes());
        out.extend_from_slice(&[flags, ttl_precision(life), 0, 0]);
        for length in [message.id.len(), key.len(), message.content_type.len(), message.headers.len()] {
            let length = u16::try_from(length).expect("a checked message has short texts");
            out.extend_from_slice(&length.to_le_bytes());
        }
        out.extend_from_slice(&[0; 4]);
        for text in [&message.id, key, &message.content_type] {
            out.extend_from_slice(text.as_bytes());
        }
        for (name, value) in &message.headers {
            out.extend_from_slice(&length_u32(name.len()).to_le_bytes()[..2]);
            out.extend_from_slice(&[value.tag(), 0]);
            out.extend_from_slice(&length_u32(value.bytes().len()).to_le_bytes());
            out.extend_from_slice(name.as_bytes());
            out.extend_from_slice(value.bytes());
        }
        out.extend_from_slice(&message.payload);
        let length = length_u32(out.len() - begin);
        out[begin..begin + 4].copy_from_slice(&length.to_le_bytes());
    }

    /// Gives the messages their topic and their sequences, one for each. Those without a sequence are left out.
    pub(crate) fn position(self, topic: u32, sequences: impl Iterator<Item = Option<u64>>) -> Bytes {
        let mut bytes = self.bytes;
        let mut from = 0;
        let mut to = 0;
        for sequence in sequences {
            let length = length_of_first(&bytes[from..]).expect("each sequence has its message");
            if let Some(sequence) = sequence {
                if to < from {
                    bytes.copy_within(from..from + length, to);
                }
                bytes[to + SEQUENCE_AT..to + TOPIC_AT].copy_from_slice(&sequence.to_le_bytes());
                bytes[to + TOPIC_AT..to + TOPIC_AT + 4].copy_from_slice(&topic.to_le_bytes());
                to += length;
            }
            from += length;
        }
        assert_eq!(from, bytes.len(), "each message has its sequence");
        // A copy, because the space of duplicates would stay in memory uncounted.
        if to < from { Bytes::copy_from_slice(&bytes[..to]) } else { Bytes::from(bytes) }
    }
}

fn length_of_first(messages: &[u8]) -> Option<usize> {
    usize::try_from(Reader(messages).u32()?).ok()
}

impl Message {
    /// Encodes a message that a broker holds, without its delay and its expiry.
    ///
    /// Any client of the broker may have published it, so texts are cut to [`FIELD_BYTES_MAX`] instead of refused.
    pub fn from_broker(mut message: NewMessage, sequence: u64, published_at: Timestamp) -> Message {
        message.headers.truncate(u16::MAX.into());
        let names = message.headers.iter_mut().map(|(name, _)| name);
        let mut length = FIXED_BYTES + message.payload.len();
        for text in names.chain([&mut message.id, &mut message.content_type]).chain(&mut message.ordering_key) {
            text.truncate(text.floor_char_boundary(FIELD_BYTES_MAX));
            length += text.len();
        }
        length += message.headers.iter().map(|(_, value)| 8 + value.bytes().len()).sum::<usize>();
        let mut encoded = EncodedMessages::with_capacity(length as u64);
        let now = Now { wall: published_at, steady: published_at };
        encoded.push(&NewMessage { not_before: None, expires_at: None, ..message }, now);
        Message(encoded.position(0, std::iter::once(Some(sequence))))
    }

    /// The same message to publish again, without a delay, an expiry or an idempotency key.
    pub fn to_new(&self) -> NewMessage {
        NewMessage {
            id: self.id().to_owned(),
            is_id_idempotent: false,
            ordering_key: self.ordering_key().map(str::to_owned),
            content_type: self.content_type().to_owned(),
            headers: self.headers(),
            payload: self.payload(),
            not_before: None,
            expires_at: None,
        }
    }

    /// The messages that [`EncodedMessages::position`] returned.
    pub(crate) fn each_placed(mut bytes: Bytes) -> impl Iterator<Item = Message> {
        std::iter::from_fn(move || length_of_first(&bytes).map(|length| Message(bytes.split_to(length))))
    }

    /// Takes the first message of `bytes`; `None` when there is no whole one.
    pub(crate) fn split_from(bytes: &mut Bytes) -> Option<Message> {
        let length = length_of_first(bytes)?;
        if length < FIXED_BYTES || length > bytes.len() {
            return None;
        }
        let message = Message(bytes.split_to(length));
        message.is_valid().then_some(message)
    }

    /// All messages of `bytes`, which hold nothing else.
    pub(crate) fn all_of(mut bytes: Bytes) -> Option<Vec<Message>> {
        let mut messages = Vec::new();
        while !bytes.is_empty() {
            messages.push(Message::split_from(&mut bytes)?);
        }
        Some(messages)
    }

    /// A copy that does not keep the rest of its batch or group in memory.
    pub(crate) fn detached(&self) -> Message {
        Message(Bytes::copy_from_slice(&self.0))
    }

    pub(crate) fn bytes(&self) -> &Bytes {
        &self.0
    }

    fn fixed<const N: usize>(&self, at: usize) -> [u8; N] {
        let field = self.0.get(at..at + N).and_then(|bytes| bytes.try_into().ok());
        field.expect("a message has its fixed fields")
    }

    /// Its place in its topic.
    pub fn sequence(&self) -> u64 {
        u64::from_le_bytes(self.fixed(SEQUENCE_AT))
    }

    pub(crate) fn topic(&self) -> u32 {
        u32::from_le_bytes(self.fixed(TOPIC_AT))
    }

    /// When it was published.
    pub fn published_at(&self) -> Timestamp {
        Timestamp(i64::from_le_bytes(self.fixed(16)))
    }

    fn moment(&self, at: usize, flag: u8, steady_flag: u8) -> Option<Moment> {
        let [flags] = self.fixed::<1>(40);
        let time = Timestamp(i64::from_le_bytes(self.fixed(at)));
        let moment = if flags & steady_flag == 0 { Moment::Wall(time) } else { Moment::Steady(time) };
        (flags & flag != 0).then_some(moment)
    }

    /// The earliest delivery time.
    pub(crate) fn not_before(&self) -> Option<Moment> {
        self.moment(24, FLAG_DELAYED, FLAG_DELAYED_STEADY)
    }

    /// The expiry time.
    pub(crate) fn expires(&self) -> Option<Moment> {
        self.moment(32, FLAG_EXPIRES, FLAG_EXPIRES_STEADY)
    }

    pub(crate) fn is_expired(&self, now: Now) -> bool {
        self.expires().is_some_and(|until| until.is_past(now))
    }

    /// The expiry time, rounded up to the precision with which the message is counted.
    pub(crate) fn expires_rounded(&self) -> Option<Moment> {
        let [precision] = self.fixed(41);
        self.expires().map(|until| rounded(until, precision))
    }

    /// Counts it among those that expire, if it does.
    pub(crate) fn count_into(&self, expiries: &mut Expiries) {
        if let Some(until) = self.expires_rounded() {
            expiries.put(until, 1);
        }
    }

    pub(crate) fn is_id_idempotent(&self) -> bool {
        let [flags] = self.fixed(40);
        flags & FLAG_ID_IS_KEY != 0
    }

    fn length_at(&self, at: usize) -> usize {
        usize::from(u16::from_le_bytes(self.fixed(at)))
    }

    fn text(&self, from: usize, length: usize) -> &str {
        self.0.get(from..from + length).and_then(|bytes| std::str::from_utf8(bytes).ok()).unwrap_or_default()
    }

    /// Its id.
    pub fn id(&self) -> &str {
        self.text(FIXED_BYTES, self.length_at(44))
    }

    /// Messages with one key are in flight one after the other.
    pub fn ordering_key(&self) -> Option<&str> {
        let length = self.length_at(46);
        (length > 0).then(|| self.text(FIXED_BYTES + self.length_at(44), length))
    }

    /// What the payload is.
    pub fn content_type(&self) -> &str {
        self.text(FIXED_BYTES + self.length_at(44) + self.length_at(46), self.length_at(48))
    }

    /// Where its texts end and its headers begin.
    fn texts_end(&self) -> usize {
        FIXED_BYTES + self.length_at(44) + self.length_at(46) + self.length_at(48)
    }

    fn stored_headers(&self) -> StoredHeaders<'_> {
        StoredHeaders { reader: Reader(self.0.get(self.texts_end()..).unwrap_or_default()), left: self.length_at(50) }
    }

    /// Whether its texts and headers are complete, and are UTF-8 where they have to be.
    fn is_valid(&self) -> bool {
        let has_texts =
            self.0.get(FIXED_BYTES..self.texts_end()).is_some_and(|texts| std::str::from_utf8(texts).is_ok());
        has_texts && self.stored_headers().count() == self.length_at(50)
    }

    /// Names and values, in order.
    pub fn headers(&self) -> Vec<(String, HeaderValue)> {
        self.stored_headers().map(|(name, tag, bytes)| (name.to_owned(), decode_header_value(tag, bytes))).collect()
    }

    /// Names and bytes of the headers that are texts, in order, and the length of everything before the payload.
    pub(crate) fn texts(&self) -> (Vec<(&str, &[u8])>, usize) {
        let texts = self.stored_headers().filter(|(_, tag, _)| *tag == 0).map(|(name, _, bytes)| (name, bytes));
        (texts.collect(), self.0.len() - self.payload_bytes().len())
    }

    /// The text of a header, whatever the case of its name.
    pub fn header(&self, name: &str) -> Option<&str> {
        let (_, _, bytes) =
            self.stored_headers().find(|(other, tag, _)| *tag == 0 && other.eq_ignore_ascii_case(name))?;
        std::str::from_utf8(bytes).ok()
    }

    /// Its length as it is stored, with all of its fields.
    pub fn stored_len(&self) -> usize {
        self.0.len()
    }

    /// The payload.
    pub fn payload(&self) -> Bytes {
        self.0.slice_ref(self.payload_bytes())
    }

    /// Like [`Message::payload`], borrowed.
    pub fn payload_bytes(&self) -> &[u8] {
        let mut headers = self.stored_headers();
        while headers.next().is_some() {}
        headers.reader.0
    }

    /// A hash of its ordering key; 0 if it has none.
    pub fn key_hash(&self) -> u64 {
        // 0 means no key; one key in 2^64 shares the hash 1 with another, which only orders them.
        self.ordering_key().map_or(0, |key| xxh3_64(key.as_bytes()).max(1))
    }

    /// As [`NewMessage::fingerprint`].
    pub(crate) fn fingerprint(&self) -> Option<Fingerprint> {
        let source = self.header(SOURCE).unwrap_or_default();
        self.is_id_idempotent().then(|| Fingerprint::new(source, self.id(), &self.payload()))
    }
}

/// Decodes a stored header value by its type tag.
fn decode_header_value(tag: u8, bytes: &[u8]) -> HeaderValue {
    match tag {
        0 => HeaderValue::Text(String::from_utf8_lossy(bytes).into_owned()),
        1 => HeaderValue::Bytes(bytes.to_vec()),
        tag => HeaderValue::Amqp { tag, bytes: bytes.to_vec() },
    }
}
