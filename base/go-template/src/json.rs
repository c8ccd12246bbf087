//! Writes values as JSON, for templates whose output is JSON.

use super::buffer::TextBuffer;
use super::printf;
use super::value::Value;
use crate::error::RunError;
use crate::limits::DEPTH_MAX;
use basics::Timestamp;

/// Appends a text as it is written between the quotes of a JSON string.
pub(super) fn push_escaped(out: &mut TextBuffer, text: &str) -> Result<(), RunError> {
    text.chars().try_for_each(|letter| match letter {
        '"' | '\\' => out.append(&format!("\\{letter}")),
        '\n' => out.append("\\n"),
        '\0'..='\u{1f}' => out.append(&format!("\\u{:04x}", u32::from(letter))),
        _ => out.append(letter.encode_utf8(&mut [0; 4])),
    })
}

/// Whether JSON is inside a string after this piece of it.
pub(super) fn is_in_string_after(piece: &str, mut is_in_string: bool) -> bool {
    let mut bytes = piece.bytes();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_in_string = !is_in_string,
            b'\\' => {
                bytes.next();
            }
            _ => {}
        }
    }
    is_in_string
}

/// Appends a value as JSON. A number that JSON cannot write is `null`. `depth` starts at 0.
pub fn push_json(out: &mut TextBuffer, value: &Value, depth: usize) -> Result<(), RunError> {
    match value {
        _ if depth > DEPTH_MAX => Err(RunError::Limit(format!("the value is nested more than {DEPTH_MAX} deep"))),
        Value::Text(text) => push_quoted(out, text),
        Value::Time(nanos) => push_quoted(out, &Timestamp(*nanos).to_string()),
        Value::Bool(_) | Value::Int(_) => printf::push_value(out, value),
        Value::Duration(nanos) => out.append(&nanos.to_string()),
        Value::Float(number) if number.is_finite() => printf::push_value(out, value),
        Value::Nil | Value::Float(_) => out.append("null"),
        Value::Labels(_) | Value::Map(_) | Value::List(_) => {
            let is_list = matches!(value, Value::List(_));
            out.append(if is_list { "[" } else { "{" })?;
            for (index, (key, element)) in (0..).map_while(|index| value.entry(index)).enumerate() {
                out.append(if index > 0 { "," } else { "" })?;
                if !is_list {
                    push_quoted(out, key.as_text()?).and_then(|()| out.append(":"))?;
                }
                push_json(out, &element, depth + 1)?;
            }
            out.append(if is_list { "]" } else { "}" })
        }
        Value::Struct(record) => {
            let fields = record.fields.iter().map(|(name, field)| ((*name).into(), field.clone()));
            push_json(out, &Value::Map(fields.collect()), depth + 1)
        }
        Value::Complex(..) => Err(RunError::Invalid(format!("unsupported type: {}", value.type_name()))),
    }
}

/// Appends a JSON string.
fn push_quoted(out: &mut TextBuffer, text: &str) -> Result<(), RunError> {
    out.append("\"")?;
    push_escaped(out, text)?;
    out.append("\"")
}
