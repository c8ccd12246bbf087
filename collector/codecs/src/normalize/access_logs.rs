//! Makes attributes of the fields in the line of an access log.
//!
//! They are written into the request, rather than derived when it is decoded, so that rules can change them and masking can find
//! them by their names.
//!
//! Always true:
//! - an attribute that was sent is kept;
//! - nothing is taken from a field that is going to be masked as a whole.

use super::MaskedFields;
use crate::otlp::edit::{Changes, FieldValue, SentRecord};
use crate::otlp::value::BodyBytes;
use crate::protobuf::text;
use log_parser::access::RequestLine;
use memchr::memmem::Finder;
use model::{LineSyntax, MESSAGE_KEYS, Value, ValueKind, message_in_body};
use std::borrow::Cow;
use std::sync::LazyLock;

/// A record with these attributes has been read already, and a rule may have removed others since.
const READ_KEYS: [&str; 2] = ["status", "protocol"];
/// The key of the line in the wrapper of a runtime or an agent.
const WRAPPED_KEY: &str = "log";

/// The end of a quoted request, and the same within a JSON string.
static END: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("\" "));
static ESCAPED_END: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("\\\" "));

/// False for a body that certainly has no line of an access log. It allocates nothing.
#[inline]
pub(crate) fn may_be_in(body: BodyBytes<'_>) -> bool {
    match body {
        BodyBytes::Text(line) if LineSyntax::new(line) == LineSyntax::Json => has_request_ending_in(line, &ESCAPED_END),
        BodyBytes::Text(line) if memchr::memchr(b'"', line).is_some() => {
            text::checked(line).is_none_or(|line| RequestLine::find(line).is_some())
        }
        BodyBytes::Nested(message) => has_request_ending_in(message, &END),
        BodyBytes::Text(_) | BodyBytes::Other => false,
    }
}

/// Whether a quote closes before a status or after a version of HTTP. `end` is that quote with its space.
fn has_request_ending_in(bytes: &[u8], end: &Finder<'_>) -> bool {
    end.find_iter(bytes).any(|start| {
        let after = bytes.get(start + end.needle().len()..).unwrap_or_default();
        let before = bytes.get(..start).unwrap_or_default();
        let has_status = matches!(after, [b'1'..=b'5', b'0'..=b'9', b'0'..=b'9', b' ', ..] | [b'0', b' ', ..]);
        has_status || matches!(before, [.., b'P', b'/', _, b'.', _] | [.., b'P', b'/', _])
    })
}

/// Adds the fields of a record's line, which may be the message of a structured body.
pub(super) fn add_fields<'a>(record: SentRecord<'a>, masked: MaskedFields<'_>, changes: &mut Changes<'a>) {
    if !may_be_in(record.body_bytes()) || READ_KEYS.iter().all(|key| record.attribute(key).is_some()) {
        return;
    }
    let Some(body) = record.body().map(FieldValue::into_text) else { return };
    if LineSyntax::new(body.as_bytes()) != LineSyntax::Json {
        return match body {
            Cow::Borrowed(line) => add_from_line(line, &Cow::Borrowed, record, changes),
            Cow::Owned(line) => add_from_line(&line, &copy, record, changes),
        };
    }
    let is_masked = MESSAGE_KEYS.into_iter().chain([WRAPPED_KEY]).any(|key| masked(key).is_some());
    if !is_masked && let Some(line) = message_in_body(ValueKind::Str, &body) {
        add_from_line(&line, &copy, record, changes);
    }
}

/// `keep` makes a piece of the line last as long as the request.
fn add_from_line<'l, 'a>(
    line: &'l str,
    keep: &dyn Fn(&'l str) -> Cow<'a, str>,
    record: SentRecord<'a>,
    changes: &mut Changes<'a>,
) {
    let Some(fields) = RequestLine::find(line).map(|request| request.fields()) else { return };
    let numbers = fields.numbers.into_iter().map(|(key, value)| (key.into(), FieldValue::Other(Value::Int(value))));
    let texts = fields.texts.into_iter().map(|(key, value)| (keep(key), FieldValue::Text(keep(value))));
    for (key, value) in numbers.chain(texts) {
        if changes.attributes.get(&key).is_none() && record.attribute(&key).is_none() {
            changes.attributes.set(key, Some(value));
        }
    }
}

fn copy<'a>(text: &str) -> Cow<'a, str> {
    Cow::Owned(text.to_owned())
}
