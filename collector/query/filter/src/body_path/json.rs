//! Finds the values at a path in a JSON object, without building the object.
//!
//! One walk checks that the whole text is one object, and notes where the values of the keys on the path begin. The
//! walk then continues within such a value.
//!
//! The text form of a map (see [`model::Value`]) is read by the same walk: its keys have one more `$` before a `$`.

use super::Path;
use model::json::{self, unescaped};
use model::{Value, path};
use std::borrow::Cow;
use std::cmp::Reverse;

/// The origin of the JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Syntax {
    /// Written by a sender.
    Json,
    /// Our own text form.
    TextForm,
}

/// A value.
#[derive(Debug, PartialEq)]
pub(super) enum JsonValue<'t> {
    Null,
    Bool(bool),
    Str(Cow<'t, str>),
    /// A number as it is written.
    Number(&'t str),
    /// An array or object as it is written.
    Nested(&'t str),
    /// What the path names within a list.
    Within(Vec<Value>),
}

/// The values at the path: several if a key is repeated, and none if the text is not one JSON object.
pub(super) fn find<'t>(text: &'t str, path: &Path<'_>, syntax: Syntax) -> Vec<JsonValue<'t>> {
    within(text, path, 0, syntax)
}

/// `from` is the first name of the path that is looked for here.
fn within<'t>(object: &'t str, path: &Path<'_>, from: usize, syntax: Syntax) -> Vec<JsonValue<'t>> {
    let start = if from == 0 { 0 } else { path.ends[from - 1] + 1 };
    let wanted = &path.text[start..];
    // The members on the path, each with the last name that its key covers.
    let mut members: Vec<(usize, &'t str)> = Vec::new();
    let walked = json::members(object, &mut |key, value| {
        if let Some(length) = key_length(key, wanted, syntax)
            && let Some(index) = path.ends[from..path.name_count].iter().position(|end| end - start == length)
        {
            members.push((from + index, value));
        }
    });
    let mut values = Vec::new();
    if walked.is_none() {
        return values;
    }
    // The longest key that leads to a value wins.
    members.sort_by_key(|(name, _)| Reverse(*name));
    for of_key in members.chunk_by(|current, next| current.0 == next.0) {
        for &(name, value) in of_key {
            match value.as_bytes().first() {
                _ if name + 1 == path.name_count => values.extend(found(value)),
                Some(b'{') => values.extend(within(value, path, name + 1, syntax)),
                Some(b'[') => values.extend(in_list(value, &path.text[path.ends[name] + 1..], syntax)),
                _ => {}
            }
        }
        if !values.is_empty() {
            break;
        }
    }
    values
}

/// The value at the rest of a path within a list. Lists are rare, so this one is parsed into a value.
fn in_list<'t>(list: &str, path: &str, syntax: Syntax) -> Option<JsonValue<'t>> {
    let list = match syntax {
        Syntax::Json => json::build(list)?,
        Syntax::TextForm => Value::parse_text_form(list)?,
    };
    let values: Vec<Value> = path::values_at(&list, path).into_iter().cloned().collect();
    (!values.is_empty()).then_some(JsonValue::Within(values))
}

/// The length of a key, without its quotes and escapes, when the path begins with it.
fn key_length(key: &str, wanted: &str, syntax: Syntax) -> Option<usize> {
    let key = unescaped(key);
    let key = match (syntax, key.strip_prefix('$')) {
        (Syntax::Json, _) | (_, None) => &*key,
        (Syntax::TextForm, Some(sent)) if sent.starts_with('$') => sent,
        // Bytes or a double, not a map.
        (Syntax::TextForm, Some(_)) => return None,
    };
    wanted.starts_with(key).then_some(key.len())
}

/// The value that a text from a file is. Its nesting is checked, because building a value recurses.
pub(super) fn checked(text: &str) -> Option<JsonValue<'_>> {
    json::is_value(text).then(|| found(text))?
}

fn found(value: &str) -> Option<JsonValue<'_>> {
    Some(match value.as_bytes().first()? {
        b'n' => JsonValue::Null,
        b't' => JsonValue::Bool(true),
        b'f' => JsonValue::Bool(false),
        b'"' => JsonValue::Str(unescaped(value.get(1..value.len() - 1)?)),
        b'{' | b'[' => JsonValue::Nested(value),
        _ => JsonValue::Number(value),
    })
}

/// Converts a valid array or object to the text form of [`Value`].
pub(super) fn text_form(text: &str) -> Cow<'_, str> {
    plain_list(text).unwrap_or_else(|| json::build(text).map(|value| value.to_string()).unwrap_or_default().into())
}

/// An integer of this many digits fits into 64 bits.
const INTEGER_DIGITS_MAX: usize = 18;

/// The text form of a list of integers and of strings without escapes, which differs from JSON only in spaces.
pub(super) fn plain_list(text: &str) -> Option<Cow<'_, str>> {
    let mut compact = String::new();
    let mut copied = 0;
    let mut is_quoted = false;
    let mut digits = 0;
    for (offset, byte) in text.strip_prefix('[')?.bytes().enumerate() {
        match byte {
            b'\\' | ..b' ' => return None,
            b'"' => is_quoted = !is_quoted,
            _ if is_quoted => {}
            b',' | b']' => digits = 0,
            b'0'..=b'9' if digits < INTEGER_DIGITS_MAX => digits += 1,
            b' ' => {
                // Offsets count from the byte after the bracket.
                compact.push_str(&text[copied..=offset]);
                copied = offset + 2;
            }
            _ => return None,
        }
    }
    Some(if copied == 0 { Cow::Borrowed(text) } else { Cow::Owned(compact + &text[copied..]) })
}
