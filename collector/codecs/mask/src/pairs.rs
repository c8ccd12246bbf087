//! Finds keys in free text: logfmt, header lines, URL queries, connection strings, command lines, lists and objects as languages
//! print them, XML, and JSON that is cut off or follows other text. [`values`](super::values) finds where their values end.

use crate::slices::{head, run_end, run_start, tail};
use std::ops::Range;

/// A key, and how its value is attached.
pub(crate) struct Pair {
    pub(crate) key: Range<usize>,
    /// The place of `=` or `:`, or of the space or comma between two items.
    pub(crate) separator: usize,
}

/// The opening tag of an XML element.
pub(crate) struct Element {
    /// With its namespace prefix.
    pub(crate) name: Range<usize>,
    /// The place after the tag.
    pub(crate) content: usize,
}

/// The first pair whose separator is at `from` or later.
pub(crate) fn next_pair(text: &[u8], mut from: usize) -> Option<Pair> {
    loop {
        let at = from + memchr::memchr3(b'=', b':', b'-', tail(text, from))?;
        from = at + 1;
        let pair = match tail(text, at) {
            [b'-', ..] => flag_at(text, at),
            // A path of Rust or C++.
            [b':', b':', ..] => {
                from += 1;
                None
            }
            _ => key_before(text, at).map(|key| Pair { key, separator: at }),
        };
        if pair.is_some() {
            return pair;
        }
    }
}

/// The first pair of quoted items, as in `('key', 'value')`, whose comma is at `from` or later.
pub(crate) fn next_tuple(text: &[u8], from: usize) -> Option<Pair> {
    memchr::memchr_iter(b',', tail(text, from)).find_map(|offset| {
        let separator = from + offset;
        let quote = head(text, separator).last().filter(|byte| is_quote(**byte))?;
        let key = run_start(text, separator - 1, is_path_byte)..separator - 1;
        let before = head(text, key.start).strip_suffix(&[*quote])?.trim_ascii_end();
        let is_item = !matches!(before.last(), Some(b':' | b'=' | b'>'));
        let next = tail(text, separator + 1).trim_ascii_start();
        let has_value = matches!(next, [b'"' | b'\'' | b'[', ..] | [b'b' | b'u', b'"' | b'\'', ..]);
        (is_item && has_value && !key.is_empty()).then_some(Pair { key, separator })
    })
}

/// The first opening tag at `from` or later.
pub(crate) fn next_element(text: &[u8], from: usize) -> Option<Element> {
    memchr::memchr_iter(b'<', tail(text, from)).find_map(|offset| {
        let start = from + offset + 1;
        let name = start..run_end(text, start, |byte| is_key_byte(byte) || byte == b':' || !byte.is_ascii());
        let end = run_end(text, name.end, |byte| byte != b'<' && byte != b'>');
        let is_open = !name.is_empty() && text.get(end) == Some(&b'>') && !head(text, end).ends_with(b"/");
        is_open.then_some(Element { name, content: end + 1 })
    })
}

/// The key that an item of a list gives to the next item, as `--key` and `key` do.
pub(crate) fn key_of_item(item: &[u8]) -> Option<&[u8]> {
    let key = tail(item, run_end(item, 0, |byte| byte == b'-'));
    (!key.is_empty() && key.iter().all(|byte| is_path_byte(*byte) || !byte.is_ascii())).then_some(key)
}

/// True for the first key of `{"name": "password", "value": "a"}`.
pub(crate) fn holds_name(key: &[u8]) -> bool {
    ends_with_word(key, "name") || ends_with_word(key, "key")
}

/// True for the second key of `{"name": "password", "value": "a"}`.
pub(crate) fn holds_value(key: &[u8]) -> bool {
    ends_with_word(key, "value") || ends_with_word(key, "values")
}

pub(crate) fn ends_with_word(key: &[u8], word: &str) -> bool {
    tail(key, key.len().saturating_sub(word.len())).eq_ignore_ascii_case(word.as_bytes())
}

pub(crate) fn is_key_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.')
}

pub(crate) fn is_quote(byte: u8) -> bool {
    matches!(byte, b'"' | b'\'' | b'`')
}

impl Pair {
    /// True for `key=value`, and for a member of JSON. Any other colon may follow a mere name, as in `token.go:42`.
    pub(crate) fn is_of_data(&self, text: &[u8]) -> bool {
        let before_quote = head(text, self.key.start).split_last().filter(|(quote, _)| is_quote(**quote));
        text.get(self.separator) == Some(&b'=')
            || before_quote.is_some_and(|(_, before)| matches!(before.trim_ascii_end().last(), Some(b'{' | b',')))
    }

    /// Its value, as far as that can be a key.
    pub(crate) fn value_as_key(&self, text: &[u8]) -> Range<usize> {
        let start = run_end(text, self.separator + 1, |byte| is_quote(byte) || byte == b' ' || byte == b'>');
        start..run_end(text, start, |byte| is_path_byte(byte) || !byte.is_ascii())
    }
}

/// The key of the value that begins at `start`, as in `key=` or `"key": "`.
pub(crate) fn key_of_value(text: &[u8], start: usize) -> Option<&[u8]> {
    let end = run_start(text, start, |byte| byte == b' ' || is_quote(byte));
    head(text, end).last().filter(|separator| matches!(separator, b'=' | b':'))?;
    text.get(key_before(text, end - 1)?)
}

/// Forms write paths as `user[password]`.
fn is_path_byte(byte: u8) -> bool {
    is_key_byte(byte) || byte == b'[' || byte == b']'
}

/// Reads `--key value` or `-key value`, also as two items of a list.
fn flag_at(text: &[u8], at: usize) -> Option<Pair> {
    let before = head(text, at).last().copied();
    let start = at + if tail(text, at).starts_with(b"--") { 2 } else { 1 };
    if before.is_some_and(is_key_byte) || !text.get(start)?.is_ascii_alphabetic() {
        return None;
    }
    let end = run_end(text, start, is_key_byte);
    let separator = end + usize::from(before.is_some_and(is_quote) && text.get(end).copied() == before);
    let next = tail(text, separator + 1).trim_ascii_start();
    let has_value = matches!(text.get(separator)?, b' ' | b'\t' | b',') && !matches!(next, [b'-' | b'=' | b':', ..]);
    has_value.then_some(Pair { key: start..end, separator })
}

fn key_before(text: &[u8], separator: usize) -> Option<Range<usize>> {
    /// Fewer digits in brackets are an index.
    const PROCESS_ID_DIGITS_MIN: usize = 3;
    let end = run_start(text, separator, |byte| matches!(byte, b' ' | b'"' | b'\'' | b']'));
    // Korean may precede a Latin key without a space.
    let is_latin = head(text, run_start(text, end, |byte| byte.is_ascii_digit() || byte == b'[')).last()?.is_ascii();
    let start = run_start(text, end, |byte| is_path_byte(byte) || (!is_latin && !byte.is_ascii()));
    let start = run_end(text, start, |byte| matches!(byte, b'-' | b'[' | b']'));
    let key = text.get(start..end)?;
    // `passwd[812]:` begins a line of syslog, and `PASS:` the result of a test.
    let digits = end - run_start(text, end, |byte| byte.is_ascii_digit());
    let is_label = (digits >= PROCESS_ID_DIGITS_MIN && tail(text, end).starts_with(b"]:"))
        || tail(text, start).starts_with(b"PASS:");
    (!is_label && key.iter().any(|byte| byte.is_ascii_alphabetic() || !byte.is_ascii())).then_some(start..end)
}
