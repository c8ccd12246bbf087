//! The message of a log record: the sentence that its logger was called with.
//!
//! A plain body is its own message. A body that is JSON, logfmt or a map has the message under one of [`MESSAGE_KEYS`],
//! possibly within the wrapper of a container runtime or agent. A record without a body may have it in an attribute,
//! or be an exception or another event.
//!
//! The message is derived when it is read, so it takes no space in memory or on disk. A plain body is recognised by its
//! first word.
//!
//! Start at [`message_in_body`].

use crate::json;
use crate::limits::FIRST_KEY_BYTES_MAX;
use crate::logfmt::{self, Word};
use crate::value::ValueKind;
use std::borrow::Cow;

/// The keys under which loggers write the message, the most preferred first. In JSON the first of `message` and
/// `msg` counts.
pub const MESSAGE_KEYS: [&str; 11] = [
    "formattedMessage",
    "message",
    "msg",
    "@m",
    "@message",
    "RenderedMessage",
    "Message",
    "short_message",
    "@mt",
    "MessageTemplate",
    "event",
];

/// The attributes with the type and the text of an exception.
pub const EXCEPTION_KEYS: [&str; 2] = ["exception.type", "exception.message"];

/// The message of a record without a body: one of [`MESSAGE_KEYS`], else its exception, else the name of its event.
///
/// `attribute` returns the text of an attribute, unless that is empty.
pub fn message_without_body<'a>(
    attribute: &dyn Fn(&str) -> Option<Cow<'a, str>>,
    event_name: &'a str,
) -> Option<Cow<'a, str>> {
    MESSAGE_KEYS
        .into_iter()
        .find_map(attribute)
        .or_else(|| match EXCEPTION_KEYS.map(attribute) {
            [Some(kind), Some(text)] => Some(Cow::Owned(format!("{kind}: {text}"))),
            [kind, text] => kind.or(text),
        })
        .or_else(|| (!event_name.is_empty()).then_some(Cow::Borrowed(event_name)))
}

/// Most wrappers around a line that are opened: Docker's within an agent's.
pub const WRAPPERS_MAX: usize = 2;

/// How a line is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LineSyntax {
    /// It begins like a JSON object.
    Json,
    /// It begins with `key=`.
    Logfmt,
    /// Anything else.
    Plain,
}

impl LineSyntax {
    /// Judges a line by its beginning.
    #[inline]
    pub fn new(line: &[u8]) -> LineSyntax {
        let line = line.trim_ascii_start();
        let key_length = line
            .iter()
            .take(FIRST_KEY_BYTES_MAX)
            .take_while(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.' | b'-' | b'@'))
            .count();
        match (key_length, line.get(key_length)) {
            (0, Some(b'{')) => LineSyntax::Json,
            (1.., Some(b'=')) => LineSyntax::Logfmt,
            _ => LineSyntax::Plain,
        }
    }
}

/// The message within a body of this kind and text; `None` when the body is its own message.
///
/// JSON that breaks off, as a truncated line does, has the members before the break.
#[inline]
pub fn message_in_body(kind: ValueKind, text: &str) -> Option<Cow<'_, str>> {
    matches!(kind, ValueKind::Str | ValueKind::Map).then(|| in_line(text, 0))?
}

fn in_line(line: &str, depth: usize) -> Option<Cow<'_, str>> {
    match LineSyntax::new(line.as_bytes()) {
        LineSyntax::Json => in_object(line, depth),
        LineSyntax::Logfmt => in_pairs(line),
        LineSyntax::Plain => None,
    }
}

/// The most preferred candidate so far, with its index in [`MESSAGE_KEYS`].
struct Best<T>(Option<(usize, T)>);

impl<T> Best<T> {
    #[inline]
    fn offer(&mut self, key: &str, value: impl FnOnce() -> Option<T>) {
        let better = self.0.as_ref().map_or(MESSAGE_KEYS.len(), |(rank, _)| *rank);
        if let Some(rank) = MESSAGE_KEYS.iter().position(|known| *known == key).filter(|rank| *rank < better)
            && let Some(value) = value()
        {
            self.0 = Some((rank, value));
        }
    }
}

fn in_object(object: &str, depth: usize) -> Option<Cow<'_, str>> {
    let mut best = Best(None);
    let mut log = None;
    let mut nested = None;
    let mut is_wrapper = false;
    json::members_while(object, &mut |key, value| {
        match key {
            "log" => log = json::string(value),
            // Fluent Bit's parsed line, the fields of Rust's `tracing`, and loguru's record.
            "log_processed" | "fields" | "record" => nested = Some(value),
            "stream" => is_wrapper = matches!(value, "\"stdout\"" | "\"stderr\""),
            _ => best.offer(key, || json::string(value).filter(|text| !text.is_empty())),
        }
        !(matches!(key, "message" | "msg")
            && best.0.is_some_and(|(rank, text)| MESSAGE_KEYS[rank] == key && is_sentence(text)))
    });
    let message = best.0.map(|(_, written)| json::unescaped(written));
    if depth >= WRAPPERS_MAX || message.is_some() && !is_wrapper {
        return message;
    }
    let line = match message {
        Some(line) => line,
        None => nested.and_then(|nested| in_object(nested, depth + 1)).or_else(|| log.map(json::unescaped))?,
    };
    Some(match line {
        Cow::Borrowed(line) => unwrapped(line, depth + 1),
        Cow::Owned(line) => Cow::Owned(unwrapped(&line, depth + 1).into_owned()),
    })
}

/// Whether a text has no structure that could hold another message.
///
/// The usual keys end the search, unless their text may be a template of Logback or the line in a wrapper.
fn is_sentence(text: &str) -> bool {
    !text.contains('{') && LineSyntax::new(text.as_bytes()) == LineSyntax::Plain
}

/// The message of a line that a wrapper held.
fn unwrapped(line: &str, depth: usize) -> Cow<'_, str> {
    in_line(line, depth).unwrap_or(Cow::Borrowed(line.trim_end_matches(['\n', '\r'])))
}

fn in_pairs(line: &str) -> Option<Cow<'_, str>> {
    let mut best = Best(None);
    logfmt::walk(line, &mut |key, value| {
        best.offer(key, || {
            let text = match value.read() {
                Word::Bare => return None,
                Word::Quoted(text) => text,
                Word::Plain(text) => Cow::Borrowed(text),
            };
            (!text.is_empty()).then_some(text)
        });
    })?;
    best.0.map(|(_, text)| text)
}

#[cfg(test)]
mod tests;
