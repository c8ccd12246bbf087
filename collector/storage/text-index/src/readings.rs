//! The readings of a text: as written, and with its escapes resolved. This is the one place that knows escapes.
//!
//! A line that a terminal shows in red holds colour codes, and a text that went through JSON or logfmt holds `\n`, `\"` and
//! `\u0026`. The people who search have seen neither. But `C:\new\table` is written alike and means what it says, and nothing
//! in a text tells which it is. So a text has several *readings*, and a term occurs in it when it occurs in one of them:
//! - the text as written;
//! - the text with each escape as the character that it stands for, and without colour codes;
//! - the same done to that reading again, since JSON may be nested in JSON, up to [`READINGS_MAX`] in all.
//!
//! Where a colour code separates two word characters it leaves a space, as a word boundary; otherwise nothing.
//! A sequence before a combining mark is neither code nor escape: the mark may compose with its last character.
//!
//! Always true, and the index relies on it: a reading has no run of ASCII letters and digits that does not occur in the text
//! as written. So an escape that stands for one of these is left alone, and nothing joins two of them. Nor does an escape
//! stand for `-` or `_`.
//!
//! Start at [`any_reading`].

use crate::character::{CharacterKind, character_kind};
use crate::splitter::PLACEHOLDER;
use memchr::{memchr, memchr2};
use std::borrow::Cow;
use unicode_normalization::char::canonical_combining_class;

/// Which readings of a text count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Readings {
    /// All of them.
    All,
    /// The text as written.
    First,
}

/// Most readings of a text.
const READINGS_MAX: usize = 4;

pub(crate) const ESCAPE: u8 = 0x1b;
/// The combining class that only U+0345 has.
const IOTA_BELOW: u8 = 240;

/// True when one of the text's readings passes the test. The text as written is tried first.
#[inline]
pub fn any_reading(text: &str, mut test: impl FnMut(&str) -> bool) -> bool {
    test(text) || has_escapes(text.as_bytes()) && any_other(text, &mut test)
}

/// Calls `each` with the readings of a text other than the text as written.
#[inline]
pub(crate) fn for_each_other_reading(text: &str, each: &mut dyn FnMut(&str)) {
    if has_escapes(text.as_bytes()) {
        any_other(text, &mut |reading| {
            each(reading);
            false
        });
    }
}

/// False when these concatenated texts have no reading but the first, as most do.
#[inline]
pub fn has_escapes(texts: &[u8]) -> bool {
    memchr2(b'\\', ESCAPE, texts).is_some()
}

#[cold]
fn any_other(text: &str, test: &mut dyn FnMut(&str) -> bool) -> bool {
    let mut reading = Cow::Borrowed(text);
    for _ in 1..READINGS_MAX {
        let Some(next) = next_reading(&reading) else { return false };
        if test(&next) {
            return true;
        }
        reading = Cow::Owned(next);
    }
    false
}

/// `None` when there is nothing to resolve.
fn next_reading(text: &str) -> Option<String> {
    let resolved = resolved(text);
    match without_codes(resolved.as_deref().unwrap_or(text)) {
        Some(plain) => Some(plain),
        None => resolved,
    }
}

/// The text with its escapes resolved; `None` when it has none.
fn resolved(text: &str) -> Option<String> {
    let mut out = String::new();
    let mut copied = 0;
    let mut from = 0;
    while let Some(found) = memchr(b'\\', &text.as_bytes()[from..]) {
        let start = from + found;
        match escape(&text[start + 1..]).filter(|(_, bytes)| !begins_with_mark(&text[start + 1 + bytes..])) {
            Some((character, bytes)) => {
                out.push_str(&text[copied..start]);
                out.push(character);
                copied = start + 1 + bytes;
                from = copied;
            }
            None => from = start + 1,
        }
    }
    if copied == 0 {
        return None;
    }
    out.push_str(&text[copied..]);
    Some(out)
}

/// The character that the text after a backslash stands for, and the length of the escape in bytes.
fn escape(behind: &str) -> Option<(char, usize)> {
    match behind.as_bytes().first()? {
        b'n' => Some(('\n', 1)),
        b'r' => Some(('\r', 1)),
        b't' => Some(('\t', 1)),
        b'b' => Some(('\u{8}', 1)),
        b'f' => Some(('\u{c}', 1)),
        byte @ (b'"' | b'\'' | b'/' | b'\\') => Some((char::from(*byte), 1)),
        b'u' => by_number(behind).filter(|(character, _)| may_be_written_so(*character)),
        b'x' => {
            let number = hexadecimal(behind.get(1..3)?)?;
            // From 128 on it could be a byte of UTF-8 or a character of Latin-1, which is ambiguous.
            let character = char::from_u32(number).filter(char::is_ascii)?;
            may_be_written_so(character).then_some((character, 3))
        }
        b'e' if behind.as_bytes().get(1) == Some(&b'[') => Some((char::from(ESCAPE), 1)),
        b'0' if behind.starts_with("033[") => Some((char::from(ESCAPE), 3)),
        _ => None,
    }
}

/// `u0026`, `u{26}`, and the pair `ud83d\ude00`.
fn by_number(behind: &str) -> Option<(char, usize)> {
    if let Some(inner) = behind.strip_prefix("u{") {
        let end = inner.bytes().take(7).position(|byte| byte == b'}').filter(|digits| *digits > 0)?;
        let digits = &inner[..end];
        return Some((char::from_u32(hexadecimal(digits)?)?, digits.len() + 3));
    }
    let first = hexadecimal(behind.get(1..5)?)?;
    if let Some(character) = char::from_u32(first) {
        return Some((character, 5));
    }
    let second = hexadecimal(behind.get(5..)?.strip_prefix("\\u")?.get(..4)?)?;
    let halves = [first, second].map(|half| u16::try_from(half).unwrap_or_default());
    let character = char::decode_utf16(halves).next()?.ok()?;
    Some((character, 11))
}

fn hexadecimal(digits: &str) -> Option<u32> {
    let are_digits = digits.bytes().all(|byte| byte.is_ascii_hexdigit());
    are_digits.then(|| u32::from_str_radix(digits, 16).ok())?
}

/// False for characters that writers never escape and that would add ASCII letters or digits to the text.
fn may_be_written_so(character: char) -> bool {
    !character.is_ascii_alphanumeric()
        && !matches!(character, '-' | '_' | PLACEHOLDER)
        // These two fold to `s` and `k`.
        && !matches!(character, '\u{17f}' | '\u{212a}')
}

/// The text without colour codes and other terminal sequences; `None` when it has none.
fn without_codes(text: &str) -> Option<String> {
    let mut out = String::new();
    let mut copied = 0;
    let mut from = 0;
    while let Some(found) = memchr(ESCAPE, &text.as_bytes()[from..]) {
        let start = from + found;
        match code_bytes(&text.as_bytes()[start + 1..]).filter(|bytes| !begins_with_mark(&text[start + 1 + bytes..])) {
            Some(bytes) => {
                push_apart(&mut out, &text[copied..start], copied > 0);
                copied = start + 1 + bytes;
                from = copied;
            }
            None => from = start + 1,
        }
    }
    if copied == 0 {
        return None;
    }
    push_apart(&mut out, &text[copied..], true);
    Some(out)
}

/// Length of the code after an escape character: `[31m`, or `(B`, which ends what `tput` began.
fn code_bytes(behind: &[u8]) -> Option<usize> {
    match behind {
        [b'[', rest @ ..] => {
            let parameters = rest.iter().take_while(|byte| matches!(byte, 0x20..=0x3f)).count();
            rest.get(parameters).filter(|end| matches!(end, 0x40..=0x7e)).map(|_| parameters + 2)
        }
        [b'(' | b')', b'0' | b'A' | b'B', ..] => Some(2),
        _ => None,
    }
}

/// U+0345 does not count: to a search it is the letter iota.
fn begins_with_mark(text: &str) -> bool {
    let classes = text.chars().map(canonical_combining_class);
    classes.take_while(|class| *class != 0).any(|class| class != IOTA_BELOW)
}

/// Appends a piece, with a space before it where a code separated two word characters.
fn push_apart(out: &mut String, piece: &str, is_behind_code: bool) {
    if is_behind_code
        && continues_word(out.chars().rev().find(is_base_character))
        && continues_word(piece.chars().next())
    {
        out.push(' ');
    }
    out.push_str(piece);
}

/// Whether a character counts as a letter rather than a combining mark.
///
/// The marks after a letter may come in any order, so the letter decides.
fn is_base_character(character: &char) -> bool {
    matches!(canonical_combining_class(*character), 0 | IOTA_BELOW)
}

/// Whether there is a character, and it joins its neighbours into a word.
fn continues_word(character: Option<char>) -> bool {
    character.is_some_and(|it| character_kind(it) == CharacterKind::Run)
}

#[cfg(test)]
mod tests;
