//! Truncates a translated record that validation would reject for its size or for the number of its attributes.
//!
//! Each text is cut at [`TRUNCATED_TEXT_BYTES_MAX`]. If that is not enough, the last attributes and events are left out.
//!
//! Start at [`log_attributes`] and [`span`].

use super::piece::whole_characters;
use crate::limits::{ATTRIBUTES_MAX, LINE_BYTES_MAX, RECORD_BYTES_MAX, TRUNCATED_TEXT_BYTES_MAX};
use crate::otlp::schema::{any_value, key_value, log_record, span, span_event};
use crate::protobuf::{Fields, MessageWriter};

/// The attribute of a record that has lost something.
const TRUNCATED: &str = "outrigger.truncated";
/// Leaves space for the marks of a truncated and of a split record.
const KEPT_ATTRIBUTES_MAX: u32 = ATTRIBUTES_MAX - 2;
/// No further attribute or event is begun after this much.
const KEPT_BYTES: usize = 256 * 1024;
/// The attributes that fit beside a piece of a line, with its times and its mark.
const BESIDE_PIECE_BYTES: usize = LINE_BYTES_MAX - 1024;

const _: () = assert!(KEPT_BYTES + 4 * TRUNCATED_TEXT_BYTES_MAX <= BESIDE_PIECE_BYTES);
const _: () = assert!((LINE_BYTES_MAX + BESIDE_PIECE_BYTES) as u64 + 1024 <= RECORD_BYTES_MAX);

/// The messages of a record that translations write.
#[derive(Debug, Clone, Copy)]
enum Message {
    LogAttributes,
    Span,
    Event,
    KeyValue,
    /// A message without nested ones: a value, or a status.
    Flat,
}

/// What a field of a message holds.
enum Content {
    Attribute,
    Event,
    Nested,
    Scalar,
}

impl Message {
    fn content(self, number: u32) -> Content {
        match (self, number) {
            (Message::LogAttributes, _)
            | (Message::Span, span::ATTRIBUTES)
            | (Message::Event, span_event::ATTRIBUTES) => Content::Attribute,
            (Message::Span, span::EVENTS) => Content::Event,
            (Message::Span, span::STATUS) | (Message::KeyValue, key_value::VALUE) => Content::Nested,
            (Message::Span | Message::Event | Message::KeyValue | Message::Flat, _) => Content::Scalar,
        }
    }
}

/// The attributes of a log record after the first `skipped`, truncated and marked unless they fit beside a piece of its line.
pub(super) fn log_attributes(record: &[u8], skipped: usize) -> Vec<u8> {
    let mut attributes = Vec::with_capacity(record.len());
    let mut count = 0;
    let mut fields = Fields::new(record);
    while let Ok(Some(field)) = fields.next_numbered(log_record::ATTRIBUTES) {
        if count >= skipped {
            MessageWriter::new(&mut attributes).bytes(field.number, field.bytes().unwrap_or_default());
        }
        count += 1;
    }
    if attributes.len() <= BESIDE_PIECE_BYTES && count < ATTRIBUTES_MAX as usize {
        return attributes;
    }
    let mut truncated = Vec::new();
    let mut out = MessageWriter::new(&mut truncated);
    copy(&attributes, Message::LogAttributes, KEPT_BYTES, &mut out);
    write_mark(log_record::ATTRIBUTES, &mut out);
    truncated
}

/// Writes the fields of a span, truncated and marked.
pub(super) fn span(record: &[u8], out: &mut MessageWriter<'_>) {
    copy(record, Message::Span, out.len() + KEPT_BYTES, out);
    write_mark(span::ATTRIBUTES, out);
}

/// Copies the fields of a message. No attribute or event is begun once `out` has the length `end`.
fn copy(written: &[u8], message: Message, end: usize, out: &mut MessageWriter<'_>) {
    let mut attribute_count = 0;
    let mut fields = Fields::new(written);
    let mut field_start = 0;
    while let Ok(Some(field)) = fields.next() {
        let field_end = written.len() - fields.left();
        let whole_field = written.get(field_start..field_end).unwrap_or_default();
        field_start = field_end;
        let Ok(value) = field.bytes() else {
            out.raw(whole_field);
            continue;
        };
        let nested = match message.content(field.number) {
            Content::Attribute | Content::Event if out.len() >= end || out.is_full() => continue,
            Content::Attribute if attribute_count == KEPT_ATTRIBUTES_MAX => continue,
            Content::Attribute => {
                attribute_count += 1;
                Message::KeyValue
            }
            Content::Event => Message::Event,
            Content::Nested => Message::Flat,
            Content::Scalar => {
                out.bytes(field.number, whole_characters(value, TRUNCATED_TEXT_BYTES_MAX));
                continue;
            }
        };
        let open = out.begin_about(field.number, value.len().min(TRUNCATED_TEXT_BYTES_MAX));
        copy(value, nested, end, out);
        out.end_short(open);
    }
}

fn write_mark(number: u32, out: &mut MessageWriter<'_>) {
    let pair = out.begin_about(number, 0);
    out.bytes(key_value::KEY, TRUNCATED.as_bytes());
    let value = out.begin_about(key_value::VALUE, 0);
    out.varint(any_value::BOOL, 1);
    out.end_short(value);
    out.end_short(pair);
}
