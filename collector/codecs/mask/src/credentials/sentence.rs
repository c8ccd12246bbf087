//! Tells a key and its value from two neighbours in a sentence, a path or a line of code.

use super::shapes::names_secret;
use crate::harmless::is_one_of;
use crate::pairs::{Pair, ends_with_word, is_key_byte, is_quote};
use crate::slices::{head, run_end, run_start, tail};
use crate::values::{begins_member, begins_pair};
use std::ops::Range;

/// After `failed to read password:` or `rotated secret:` comes a cause or a name.
const ACTIONS: [&str; 24] = [
    "reset",
    "resetting",
    "change",
    "changed",
    "changing",
    "update",
    "updated",
    "updating",
    "created",
    "creating",
    "deleted",
    "deleting",
    "rotated",
    "rotating",
    "reading",
    "getting",
    "fetching",
    "loading",
    "loaded",
    "checking",
    "verifying",
    "hashing",
    "missing",
    "forgot",
];
/// The words after a flag that a sentence names, as in `use --password or --key`.
const FLAG_NEIGHBOURS: [&str; 12] =
    ["and", "or", "to", "for", "with", "was", "flag", "flags", "options", "argument", "parameter", "instead"];
/// The endings of words that end a sentence, such as `interrupted` and `successful`.
const ENDINGS: [&str; 8] = ["ed", "ing", "ion", "ly", "ful", "able", "ent", "ure"];
/// A shorter word at the end of a sentence is more likely a name.
const LAST_WORD_BYTES_MIN: usize = 8;

/// How surely a value belongs to its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Evidence {
    /// As in `password=a` and `"password": "a"`.
    Strong,
    /// As in `wrong password: a for kim`. The value itself must look like a secret.
    Weak,
    /// As in `/etc/passwd: a` and `password=self.password`.
    None,
}

/// Judges a pair in free text.
pub(super) fn evidence(text: &[u8], pair: &Pair, value: Range<usize>) -> Evidence {
    let before = head(text, pair.key.start);
    let between = text.get(pair.key.end..value.start).unwrap_or_default();
    let is_colon = text.get(pair.separator) == Some(&b':');
    if is_colon && !between.first().copied().is_some_and(is_quote) && names_something_else(before) {
        return Evidence::None;
    }
    let word = text.get(value.clone()).unwrap_or_default();
    if between.last().copied().is_some_and(is_quote) {
        // The quote may end a text that ends with the key, as in `input("Password: ")`.
        let is_closing = !between.first().copied().is_some_and(is_quote) && matches!(word, [b',' | b')' | b' ', ..]);
        return if is_closing { Evidence::None } else { Evidence::Strong };
    }
    if is_code(word, tail(text, value.end)) || between.ends_with(b"== ") || between == b"= " {
        return Evidence::None;
    }
    if between == b" = " && matches!(word, [b'[', b'\'' | b'"', ..]) {
        return Evidence::Strong;
    }
    // An assignment in a stack trace is indented, and that in a file of settings is not.
    if between == b" = " && (before.ends_with(b" ") || word.iter().any(|byte| b"_.([".contains(byte))) {
        return if word.iter().any(|byte| b"([".contains(byte)) { Evidence::None } else { Evidence::Weak };
    }
    let is_member = is_colon && between.first().copied().is_some_and(is_quote);
    if text.get(pair.separator) == Some(&b'=') || is_member {
        return Evidence::Strong;
    }
    // A block of YAML, unless it is the text of the key: `secret:` is followed by `secretName: a`.
    if between.contains(&b'\n') && word.contains(&b' ') {
        return Evidence::None;
    }
    if matches!(word, [b'|' | b'>', ..]) && word.contains(&b'\n') {
        return Evidence::Strong;
    }
    let is_in_sentence =
        is_colon && matches!(before, [.., last, b' '] if last.is_ascii_alphanumeric() || !last.is_ascii());
    let is_plain = word.iter().all(u8::is_ascii_lowercase)
        && !ENDINGS.iter().any(|end| ends_with_word(word, end))
        && !is_one_of(word, &FLAG_NEIGHBOURS);
    // Go prints `{Password:letmein}`, but `passwd:shell` is a name.
    let is_joined = between == b":" && !text.get(pair.key.start).is_some_and(u8::is_ascii_uppercase);
    let is_long_enough = !is_in_sentence || word.len() >= LAST_WORD_BYTES_MIN;
    if is_plain && !is_joined && is_long_enough && is_last(text, value.end) { Evidence::Strong } else { Evidence::Weak }
}

/// True before the key in `/etc/passwd:`, `arn:aws:secret:`, `failed to read password:` and `rotated secret:`.
fn names_something_else(before: &[u8]) -> bool {
    if matches!(before, [.., b'/' | b'\\'] | [.., b'0'..=b'9' | b'a'..=b'z' | b':', b':']) {
        return true;
    }
    let Some(words) = before.strip_suffix(b" ") else { return false };
    let start = run_start(words, words.len(), |byte| byte.is_ascii_alphabetic());
    is_one_of(tail(words, start), &ACTIONS) || ends_with_word(head(words, start), " to ")
}

/// True for an expression in a stack trace or in SQL, such as `self.secret`, `u.password`, or `db_password` before a comma.
fn is_code(word: &[u8], after: &[u8]) -> bool {
    let is_name = word.iter().all(|byte| byte.is_ascii_alphabetic() || b"_.".contains(byte));
    let is_argument = matches!(after.first(), Some(b',' | b')'));
    let is_member = ["self.", "this.", "process.env.", "os.", "request.", "settings."]
        .iter()
        .any(|start| word.starts_with(start.as_bytes()));
    // The closing bracket of a call is not part of the value.
    let name_end = run_end(word, 0, |byte| byte.is_ascii_alphabetic() || b"_.".contains(&byte));
    let is_call = name_end > 0 && word.get(name_end) == Some(&b'(') && after.starts_with(b")");
    is_member || is_call || (is_name && names_secret(word) && (word.contains(&b'.') || is_argument))
}

/// True if no further word of a sentence follows: the line ends, or the next pair or flag begins.
fn is_last(text: &[u8], end: usize) -> bool {
    let next = run_end(text, end, |byte| b",; ".contains(&byte));
    let key_end = run_end(text, next, is_key_byte);
    matches!(text.get(next), None | Some(b'\n' | b'\r' | b'}' | b')' | b']' | b'"' | b'-'))
        || begins_pair(text, next)
        || begins_member(text, next)
        || (key_end > next && text.get(key_end) == Some(&b':'))
}
