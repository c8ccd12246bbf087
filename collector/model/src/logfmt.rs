//! Finds a key in a logfmt line, or all of them.

use memchr::memchr;
use std::borrow::Cow;

/// The value of a key.
#[derive(Debug, PartialEq)]
pub enum Word<'t> {
    /// No value.
    Bare,
    /// A quoted value, unescaped.
    Quoted(Cow<'t, str>),
    /// A value without quotes.
    Plain(&'t str),
}

/// The values of a key, in their order; none if the text is not a logfmt line. Prose is rejected at its first word
/// that can be neither a key nor a pair, or at its end.
pub fn find<'t>(text: &'t str, wanted: &str) -> Vec<Word<'t>> {
    let mut found = Vec::new();
    let walked = walk(text, &mut |key, value| {
        if key == wanted {
            found.push(value.read());
        }
    });
    if walked.is_some() { found } else { Vec::new() }
}

/// Passes each key of a logfmt line and its value to `show`, in order; `None` if the text turns out not to be logfmt.
pub fn walk<'t>(text: &'t str, show: &mut dyn FnMut(&'t str, RawValue<'t>)) -> Option<()> {
    let line = text.trim();
    // Every logfmt line has a pair, and a text that looks like JSON is not logfmt.
    if line.starts_with('{') {
        return None;
    }
    memchr(b'=', line.as_bytes())?;
    let mut rest = line;
    let mut pairs = 0usize;
    let mut bare_keys = 0usize;
    while !rest.is_empty() {
        rest = after_colours(rest);
        let (key, behind) = rest.split_at(key_length(rest)?);
        let behind = after_colours(behind);
        let (value, behind) = match behind.strip_prefix('=') {
            None => (RawValue::Nothing, behind),
            Some(value) => match value.strip_prefix('"') {
                Some(quoted) => {
                    let length = quoted_length(quoted)?;
                    (RawValue::Quoted(&quoted[..length]), &quoted[length + 1..])
                }
                None => {
                    // A line break ends the value, and is refused below.
                    let length = value.bytes().position(|byte| matches!(byte, b' ' | b'\t' | b'\n' | b'\r'));
                    let (value, behind) = value.split_at(length.unwrap_or(value.len()));
                    (RawValue::Plain(value), behind)
                }
            },
        };
        if let RawValue::Nothing = value {
            bare_keys += 1;
        } else {
            pairs += 1;
        }
        show(key, value);
        rest = behind.trim_start_matches([' ', '\t']);
        if rest.len() == behind.len() && !rest.is_empty() {
            return None;
        }
    }
    (pairs > bare_keys).then_some(())
}

/// The value of a key, as written.
#[derive(Debug, Clone, Copy)]
pub enum RawValue<'t> {
    /// No value.
    Nothing,
    /// The text between the quotes, with its escapes.
    Quoted(&'t str),
    /// A value without quotes.
    Plain(&'t str),
}

impl<'t> RawValue<'t> {
    /// Resolves its escapes.
    pub fn read(self) -> Word<'t> {
        match self {
            RawValue::Nothing => Word::Bare,
            RawValue::Plain(value) => Word::Plain(value),
            RawValue::Quoted(value) => Word::Quoted(unescaped(value)),
        }
    }
}

/// Skips the sequences with which a console logger colours its keys.
#[inline]
fn after_colours(mut text: &str) -> &str {
    while let Some(parameters) = text.strip_prefix("\x1b[")
        && let Some(rest) =
            parameters.trim_start_matches(|next: char| next.is_ascii_digit() || next == ';').strip_prefix('m')
    {
        text = rest;
    }
    text
}

fn key_length(text: &str) -> Option<usize> {
    let length = text
        .find(|next: char| next.is_whitespace() || next.is_control() || matches!(next, '=' | '"'))
        .unwrap_or(text.len());
    (length > 0).then_some(length)
}

/// The length up to the closing quote. A line cannot contain a line break.
fn quoted_length(text: &str) -> Option<usize> {
    let mut is_escaped = false;
    for (index, byte) in text.bytes().enumerate() {
        match byte {
            b'\n' | b'\r' => return None,
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => return Some(index),
            _ => {}
        }
    }
    None
}

fn unescaped(written: &str) -> Cow<'_, str> {
    if !written.contains('\\') {
        return Cow::Borrowed(written);
    }
    let mut out = String::with_capacity(written.len());
    push_unescaped(written, &mut out);
    Cow::Owned(out)
}

/// Appends a quoted value with its escapes resolved. The text never grows.
///
/// The escapes are those of JSON, and of the string literals of Go, Rust, Python and Ruby. A writer that uses them also
/// escapes each backslash. So one unknown escape shows that the backslashes of a value are its own, as in `C:\Users\new`.
pub fn push_unescaped(written: &str, out: &mut String) {
    let has_own_backslashes = has_unknown_escape(written);
    let mut rest = written;
    while let Some(backslash) = memchr(b'\\', rest.as_bytes()) {
        out.push_str(&rest[..backslash]);
        rest = &rest[backslash..];
        // A quote must be escaped by any writer, and a path is unlikely to have `\u` with four digits.
        let is_kept = has_own_backslashes && !rest[1..].starts_with(['"', 'u']);
        let resolved = if is_kept { None } else { character_escape(rest).or_else(|| encoded_character(rest)) };
        match resolved {
            Some((character, length)) => {
                out.push(character);
                rest = &rest[length..];
            }
            None => {
                let length = if rest.starts_with(r"\\") { 2 } else { 1 };
                out.push_str(&rest[..length]);
                rest = &rest[length..];
            }
        }
    }
    out.push_str(rest);
}

fn has_unknown_escape(written: &str) -> bool {
    let mut rest = written;
    while let Some(backslash) = memchr(b'\\', rest.as_bytes()) {
        rest = &rest[backslash..];
        let length = match character_escape(rest) {
            Some((_, length)) => length,
            None if byte_escape(rest).is_some() => BYTE_ESCAPE_LENGTH,
            None => return true,
        };
        rest = &rest[length..];
    }
    false
}

/// The character of the escape that a text begins with, and the length of that escape.
fn character_escape(text: &str) -> Option<(char, usize)> {
    let character = match text.as_bytes().get(1..)? {
        [b'a', ..] => '\x07',
        [b'b', ..] => '\x08',
        [b'f', ..] => '\x0c',
        [b'n', ..] => '\n',
        [b'r', ..] => '\r',
        [b't', ..] => '\t',
        [b'v', ..] => '\x0b',
        [b'e', b'[', ..] => '\x1b',
        [b'0', b'0'..=b'7', b'0'..=b'7', ..] => return None,
        [b'0', ..] => '\0',
        [escaped @ (b'"' | b'\'' | b'/' | b'\\' | b'#'), ..] => char::from(*escaped),
        [b'U', ..] => return Some((char::from_u32(number(text.get(2..10)?, 16)?)?, 10)),
        [b'u', b'{', digits @ ..] => {
            let count = digits.iter().take(7).position(|byte| *byte == b'}')?;
            return Some((char::from_u32(number(&text[3..3 + count], 16)?)?, count + 4));
        }
        [b'u', ..] => {
            number(text.get(2..6)?, 16)?;
            let (character, behind) = crate::json::code_point(&text[2..]);
            return Some((character, text.len() - behind.len()));
        }
        _ => return None,
    };
    Some((character, 2))
}

/// The length of `\xc3` and of `\303`.
const BYTE_ESCAPE_LENGTH: usize = 4;

/// The byte of the escape that a text begins with.
fn byte_escape(text: &str) -> Option<u8> {
    let digits = text.get(..BYTE_ESCAPE_LENGTH)?.strip_prefix('\\')?;
    let byte = match digits.strip_prefix('x') {
        Some(hexadecimal) => number(hexadecimal, 16)?,
        None => number(digits, 8)?,
    };
    u8::try_from(byte).ok()
}

/// The character whose UTF-8 is escaped at the start of a text, and the length of those escapes. Other bytes have no
/// character, so their escapes stay.
fn encoded_character(text: &str) -> Option<(char, usize)> {
    let mut bytes = [0; 4];
    for index in 0..bytes.len() {
        bytes[index] = byte_escape(&text[index * BYTE_ESCAPE_LENGTH..])?;
        if let Ok(decoded) = str::from_utf8(&bytes[..=index]) {
            return Some((decoded.chars().next()?, (index + 1) * BYTE_ESCAPE_LENGTH));
        }
    }
    None
}

/// Unlike `from_str_radix`, this takes no sign.
fn number(digits: &str, radix: u32) -> Option<u32> {
    if digits.starts_with('+') { None } else { u32::from_str_radix(digits, radix).ok() }
}
