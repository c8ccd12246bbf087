//! What admission has decided about the spans of gateways, as the entry of the write-ahead log keeps it.
//!
//! The format is drawn in docs/formats/ingest-entry.md. Start at [`annotate`].

use crate::new_attributes::{self, NewAttribute, NewKey, NewValue};
use crate::protobuf::{Fields, Malformation, MessageWriter, text};
use model::gateway::{
    CLIENT_KEY, GATEWAY_KEY, GATEWAY_TIME_KEY, OUTCOME_KEY, ROUTE_KEY, RequestSource, UPSTREAM_KEY, UPSTREAM_TIME_KEY,
};
use model::limits::{ATTRIBUTE_CHARGE_BYTES, KEY_CHARGE_BYTES, NODE_CHARGE_BYTES};
use model::{
    AddedAttribute, AddedAttributes, DecodedRecords, LOGGED_REQUEST, NO_FAILURE, PROXY_REFUSAL_KEY, SpanStatus, Value,
};

const NOTE: u32 = 1;
const ROW: u32 = 1;
/// The first of the fields for [`TEXT_KEYS`].
const TEXTS: u32 = 2;
const UPSTREAM_NANOS: u32 = 7;
const FAILS: u32 = 8;
const IS_LOGGED: u32 = 9;
const IS_NO_FAILURE: u32 = 10;

/// The attributes for [`Note::texts`].
const TEXT_KEYS: [&str; 5] = [ROUTE_KEY, OUTCOME_KEY, UPSTREAM_KEY, CLIENT_KEY, PROXY_REFUSAL_KEY];
/// The texts, two times, and one mark.
const ATTRIBUTES_MAX: u64 = TEXT_KEYS.len() as u64 + 3;
/// The longest key or mark.
const NAME_BYTES_MAX: u64 = 32;
/// The value of [`AddedAttribute::Failure`] for an attempt that only the outcome of its request shows to have failed.
const FAILED_BY_OUTCOME: &str = "outcome";

/// The decision about one span.
#[derive(Debug, Default)]
pub(super) struct Note<'a> {
    pub(super) row: usize,
    /// The values of [`TEXT_KEYS`]. An empty one is left out.
    pub(super) texts: [&'a str; TEXT_KEYS.len()],
    pub(super) upstream_nanos: Option<i64>,
    /// It has no status, and has failed.
    pub(super) fails: bool,
    /// It was sent as an error, but its client is the cause.
    pub(super) is_no_failure: bool,
    /// Its request was counted from the access log.
    pub(super) is_logged: bool,
}

impl<'a> Note<'a> {
    /// Notes must be written in the order of their rows.
    pub(super) fn write(&self, out: &mut MessageWriter<'_>) {
        let open = out.begin_about(NOTE, 64);
        out.varint(ROW, self.row as u64);
        for (number, text) in (TEXTS..).zip(self.texts).filter(|(_, text)| !text.is_empty()) {
            out.bytes(number, text.as_bytes());
        }
        if let Some(nanos) = self.upstream_nanos {
            out.varint(UPSTREAM_NANOS, nanos.cast_unsigned());
        }
        for (number, is_set) in [(FAILS, self.fails), (IS_LOGGED, self.is_logged), (IS_NO_FAILURE, self.is_no_failure)]
        {
            if is_set {
                out.varint(number, 1);
            }
        }
        out.end_short(open);
    }

    fn read(message: &'a [u8]) -> Result<Note<'a>, Malformation> {
        let mut note = Note::default();
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                ROW => note.row = usize::try_from(field.varint()?).unwrap_or(usize::MAX),
                UPSTREAM_NANOS => note.upstream_nanos = Some(field.varint()?.cast_signed()),
                FAILS => note.fails = true,
                IS_LOGGED => note.is_logged = true,
                IS_NO_FAILURE => note.is_no_failure = true,
                number => {
                    if let Some(slot) = note.texts.get_mut(number.saturating_sub(TEXTS) as usize) {
                        *slot = text::checked(field.bytes()?).unwrap_or("");
                    }
                }
            }
        }
        Ok(note)
    }
}

/// The notes up to the first that cannot be read.
fn read(notes: &[u8]) -> impl Iterator<Item = Note<'_>> {
    let mut fields = Fields::new(notes);
    std::iter::from_fn(move || Note::read(fields.next().ok()??.bytes().ok()?).ok())
}

/// The most that [`annotate`] adds to the memory of a batch.
pub fn charge(batch: &DecodedRecords, notes: &[u8]) -> u64 {
    let of_note = ATTRIBUTES_MAX * ATTRIBUTE_CHARGE_BYTES + NAME_BYTES_MAX;
    let of_keys = (ATTRIBUTES_MAX + 1) * (KEY_CHARGE_BYTES + NAME_BYTES_MAX);
    let of_streams = batch.streams.len() as u64 * (NODE_CHARGE_BYTES + NAME_BYTES_MAX);
    read(notes).count() as u64 * of_note + notes.len() as u64 + of_keys + of_streams
}

/// Gives spans what [`Gateways::read_spans`](super::Gateways::read_spans) has noted about them.
pub fn annotate(batch: &mut DecodedRecords, notes: &[u8]) {
    let sent_keys = &batch.attributes.keys;
    let numbers = TEXT_KEYS.map(|key| sent_keys.iter().position(|sent| **sent == *key));
    let mut new = Vec::new();
    let mut are_noted = vec![false; batch.streams.len()];
    for note in read(notes) {
        let row = note.row;
        let (Some(stream), Some(nanos)) = (batch.stream.get(row), batch.spans.duration.get(row)) else { break };
        if let Some(is_noted) = are_noted.get_mut(*stream as usize) {
            *is_noted = true;
        }
        let rows = &batch.attributes;
        let is_sent = |number: usize| {
            rows.entries(row).any(|entry| rows.key.get(entry).is_some_and(|key| *key as usize == number))
        };
        for ((key, text), number) in TEXT_KEYS.into_iter().zip(note.texts).zip(numbers) {
            if !text.is_empty() && !number.is_some_and(is_sent) {
                new.push(NewAttribute::text(row, NewKey::Own(key), text));
            }
        }
        if let Some(upstream_nanos) = note.upstream_nanos {
            for (key, nanos) in split_time(*nanos, upstream_nanos) {
                new.push(NewAttribute { row, key: NewKey::Own(key), value: NewValue::Int(nanos) });
            }
        }
        // A mark must be the last attribute of its span, and this one is.
        if batch.spans.added.get(row).is_some_and(|added| AddedAttributes(*added).has(AddedAttribute::Uncounted)) {
            continue;
        }
        let Some(status) = batch.spans.status.get_mut(row) else { break };
        if note.is_logged {
            new.push(NewAttribute::text(row, NewKey::Field(AddedAttribute::Uncounted), LOGGED_REQUEST));
        } else if note.fails && *status == SpanStatus::Unset.number() {
            *status = SpanStatus::Error.number();
            new.push(NewAttribute::text(row, NewKey::Field(AddedAttribute::Failure), FAILED_BY_OUTCOME));
        } else if note.is_no_failure {
            *status = SpanStatus::Unset.number();
            new.push(NewAttribute::text(row, NewKey::Field(AddedAttribute::Failure), NO_FAILURE));
        }
    }
    new_attributes::insert(batch, &new);
    for (stream, _) in
        batch.streams.iter_mut().zip(are_noted).filter(|(stream, is_noted)| *is_noted && stream.gateway().is_none())
    {
        stream.resource.push((GATEWAY_KEY.into(), Value::Str(RequestSource::Spans.name().into())));
    }
}

/// Divides the time of a request between its upstream and its gateway.
pub(super) fn split_time(nanos: i64, upstream_nanos: i64) -> [(&'static str, i64); 2] {
    let nanos = nanos.max(0);
    let upstream_nanos = upstream_nanos.clamp(0, nanos);
    [(UPSTREAM_TIME_KEY, upstream_nanos), (GATEWAY_TIME_KEY, nanos - upstream_nanos)]
}
