//! Exceptions, under the attribute names that OpenTelemetry has for them.

use crate::bounds::Allowance;
use crate::crash;
use crate::limits::EXCEPTION_KEYS_CHARGE_BYTES;
use crate::names::Text;
use crate::reader::Texts;
use model::limits::ATTRIBUTE_CHARGE_BYTES;
use model::{AttributeRows, TextColumn, ValueKind, json};
use std::mem::take;
use std::ops::Range;

/// The attributes of an exception.
pub(crate) const KEYS: [&str; 3] = ["exception.type", "exception.message", "exception.stacktrace"];

/// The exceptions of a request.
#[derive(Debug, Default)]
pub(crate) struct Exceptions {
    /// The records that have one, in ascending order.
    rows: Vec<usize>,
    /// One text for each row and each of [`KEYS`]; empty where it is unknown.
    texts: TextColumn,
}

impl Exceptions {
    /// Notes the exception of a record, if it has one and there is room for it.
    pub(crate) fn add(&mut self, row: usize, texts: &Texts, allowance: &mut Allowance) {
        let kind = texts.get(Text::ExceptionType);
        let message = texts.get(Text::ExceptionMessage);
        let stack = texts.get(Text::StackTrace);
        let (kind, message) = match (kind, headline(stack).or_else(|| headline(message))) {
            ("", Some(both)) => both,
            (_, Some((_, from_stack))) if message.is_empty() => (kind, from_stack),
            _ => (kind, message),
        };
        let values = [kind, message, stack];
        let present = values.iter().filter(|value| !value.is_empty());
        let bytes: u64 = present.map(|value| ATTRIBUTE_CHARGE_BYTES + value.len() as u64).sum();
        if bytes > 0 && allowance.take(bytes + if self.rows.is_empty() { EXCEPTION_KEYS_CHARGE_BYTES } else { 0 }) {
            self.rows.push(row);
            for value in &values {
                self.texts.push(value);
            }
        }
    }

    /// Puts each exception after the attributes of its record.
    pub(crate) fn append_to(self, attributes: &mut AttributeRows) {
        if self.rows.is_empty() {
            return;
        }
        let mut old = take(attributes);
        let entries = old.key.len() + self.texts.len();
        let text_bytes = old.text.as_parts().0.len() + self.texts.as_parts().0.len();
        *attributes = AttributeRows {
            keys: take(&mut old.keys),
            ends: Vec::with_capacity(old.ends.len()),
            key: Vec::with_capacity(entries),
            kind: Vec::with_capacity(entries),
            bits: Vec::with_capacity(entries),
            text: TextColumn::with_capacity(entries, text_bytes),
        };
        let mut numbers = [None; KEYS.len()];
        let mut texts = self.texts.iter();
        let mut copied = 0;
        for row in self.rows {
            copy_records(&old, copied..row + 1, attributes);
            copied = row + 1;
            for ((key, number), text) in KEYS.iter().zip(&mut numbers).zip(&mut texts) {
                if text.is_empty() {
                    continue;
                }
                attributes.key.push(*number.get_or_insert_with(|| field_number(key, &mut attributes.keys)));
                attributes.kind.push(ValueKind::Str);
                attributes.bits.push(0);
                attributes.text.push(text);
                if let Some(end) = attributes.ends.last_mut() {
                    *end += 1;
                }
            }
        }
        copy_records(&old, copied..old.ends.len(), attributes);
    }
}

/// Copies the attributes of the next records.
fn copy_records(from: &AttributeRows, records: Range<usize>, to: &mut AttributeRows) {
    if records.is_empty() {
        return;
    }
    let entries = from.entries(records.start).start..from.entries(records.end - 1).end;
    let added = u32::try_from(to.key.len() - entries.start).expect("a request is too short to hold 2^32 attributes");
    to.ends.extend(from.ends.get(records).unwrap_or_default().iter().map(|end| end + added));
    to.key.extend(from.key.get(entries.clone()).unwrap_or_default());
    to.kind.extend(from.kind.get(entries.clone()).unwrap_or_default());
    to.bits.extend(from.bits.get(entries.clone()).unwrap_or_default());
    to.text.extend_from(&from.text, entries);
}

fn field_number(key: &str, keys: &mut Vec<Box<str>>) -> u32 {
    let index = keys.iter().position(|known| **known == *key).unwrap_or_else(|| {
        keys.push(key.into());
        keys.len() - 1
    });
    u32::try_from(index).expect("a request is too short to hold 2^32 keys")
}

/// True for the ways to write that there was no error.
pub(crate) fn is_nothing(text: &str) -> bool {
    matches!(text, "" | "-" | "nil" | "<nil>" | "null" | "None" | "NoneType: None" | "false" | "true")
}

/// The type and the message in `java.io.IOException: disk full`. It is the first line of a stack trace, or in Python
/// the first line without indentation after the frames.
fn headline(stack: &str) -> Option<(&str, &str)> {
    crash::python_headline(stack).or_else(|| {
        let line = stack.lines().next()?;
        let (kind, message) = crash::headline(line)?;
        Some((kind, crash::message_or_below(message, line, stack.get(line.len()..)?)))
    })
}

/// Writes a JSON array of frames with one line for each. A frame is a text, or an object with its parts.
pub(crate) fn push_frames(frames: &str, out: &mut String) {
    json::elements(frames, &mut |frame| {
        if let Some(text) = json::string(frame) {
            json::push_unescaped(text, out);
            return out.push('\n');
        }
        let mut class = "";
        let mut function = "";
        let mut file = "";
        let mut line = "";
        json::members(frame, &mut |key, value| {
            let value = json::string(value).unwrap_or(value);
            match key {
                "class" | "className" => class = value,
                "method" | "methodName" | "func" | "function" | "name" => function = value,
                "file" | "fileName" | "filename" | "source" => file = value,
                "line" | "lineNumber" | "lineno" => line = value,
                _ => {}
            }
        });
        if !function.is_empty() {
            let dot = if class.is_empty() { "" } else { "." };
            for part in &["at ", class, dot, function, "(", file, ":", line, ")\n"] {
                json::push_unescaped(part, out);
            }
        }
    });
}
