//! Reads JSON bodies and the text form of maps (see [`Value`]) in one pass, without building them.
//!
//! Each level of nesting costs one bit, and no stack.
//!
//! Start at [`members`].

use crate::Value;
use crate::limits::STRUCTURED_BODY_DEPTH_MAX;
use std::borrow::Cow;
use wide::u8x16;

/// White space of JSON.
pub const WHITE: [char; 4] = [' ', '\t', '\n', '\r'];

/// Passes each key (without its quotes) and value of an object to `show`, as they are written.
///
/// `None` if the text turns out not to be exactly one object. The members before the error have been shown by then.
pub fn members<'t>(text: &'t str, show: &mut dyn FnMut(&'t str, &'t str)) -> Option<()> {
    members_while(text, &mut |key, value| {
        show(key, value);
        true
    })
}

/// Like [`members`], but stops with `None` when `show` returns false.
pub fn members_while<'t>(text: &'t str, show: &mut impl FnMut(&'t str, &'t str) -> bool) -> Option<()> {
    let mut walk = Walk { text, at: 0 };
    walk.white();
    walk.object(show)?;
    walk.white();
    (walk.at == text.len()).then_some(())
}

/// Passes each element of an array to `show`, as it is written. `None` if the text does not begin with an array.
pub fn elements<'t>(text: &'t str, show: &mut dyn FnMut(&'t str)) -> Option<()> {
    let mut walk = Walk { text, at: 0 };
    walk.take(b'[')?;
    walk.white();
    while walk.take(b']').is_none() {
        let start = walk.at;
        walk.value()?;
        show(&text[start..walk.at]);
        walk.white();
        walk.at += usize::from(walk.peek() == Some(b','));
        walk.white();
    }
    Some(())
}

/// True for a text that is exactly one value, as [`members`] could pass it on.
pub fn is_value(text: &str) -> bool {
    let mut walk = Walk { text, at: 0 };
    walk.value().is_some() && walk.at == text.len()
}

/// The text between the quotes of a value that is a string, with its escapes.
#[inline]
pub fn string(value: &str) -> Option<&str> {
    value.strip_prefix('"')?.strip_suffix('"')
}

/// Parses a text that is one JSON object.
pub fn whole(text: &str) -> Option<Value> {
    members(text, &mut |_, _| ())?;
    build(text)
}

/// Parses a value that [`members`] passed on, which bounds its nesting.
pub fn build(value: &str) -> Option<Value> {
    Walk { text: value, at: 0 }.build()
}

/// Parses a number as a 64-bit integer, or as a double if that keeps all of its digits. Any other is kept as written,
/// since rounding would change it.
pub fn number(text: &str) -> Value {
    if let Ok(whole) = text.parse() {
        return Value::Int(whole);
    }
    let is_whole = !text.contains(['.', 'e', 'E']);
    let mantissa = text.split(['e', 'E']).next().unwrap_or(text);
    let digits: Vec<u8> = mantissa.bytes().filter(u8::is_ascii_digit).collect();
    let leading = digits.iter().take_while(|digit| **digit == b'0').count();
    let trailing = digits.iter().rev().take_while(|digit| **digit == b'0').count();
    let has_all = !is_whole && digits.len().saturating_sub(leading + trailing) <= DOUBLE_DIGITS;
    let double = text.parse::<f64>().ok().filter(|double| has_all && double.is_finite());
    double.map_or_else(|| Value::Str(text.into()), Value::Double)
}

/// No double has more.
const DOUBLE_DIGITS: usize = 17;

/// A position in a text that may be JSON.
struct Walk<'t> {
    text: &'t str,
    at: usize,
}

impl<'t> Walk<'t> {
    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    fn white(&mut self) {
        while let Some(b' ' | b'\t' | b'\n' | b'\r') = self.peek() {
            self.at += 1;
        }
    }

    fn take(&mut self, byte: u8) -> Option<()> {
        (self.peek() == Some(byte)).then(|| self.at += 1)
    }

    /// Reads an object, and passes its top-level keys (as written, without quotes) and values to `show`.
    #[inline]
    fn object(&mut self, show: &mut impl FnMut(&'t str, &'t str) -> bool) -> Option<()> {
        self.take(b'{')?;
        self.white();
        if self.take(b'}').is_some() {
            return Some(());
        }
        loop {
            let key = self.key()?;
            let start = self.at;
            // Most values are strings.
            if self.peek() == Some(b'"') { self.string().map(drop) } else { self.value() }?;
            show(key, &self.text[start..self.at]).then_some(())?;
            self.white();
            if self.take(b',').is_none() {
                return self.take(b'}');
            }
            self.white();
        }
    }

    /// Reads a key and the colon after it, up to the value.
    #[inline(always)]
    fn key(&mut self) -> Option<&'t str> {
        let key = self.string()?;
        self.white();
        self.take(b':')?;
        self.white();
        Some(key)
    }

    /// Reads a value of any kind.
    fn value(&mut self) -> Option<()> {
        // One bit for each enclosing array or object, set for an object. The object being walked already counts as one
        // level.
        let mut kinds = 0u128;
        let mut depth = 0usize;
        loop {
            match self.peek()? {
                b'{' | b'[' => {
                    let is_object = self.peek() == Some(b'{');
                    self.at += 1;
                    depth += 1;
                    if depth >= STRUCTURED_BODY_DEPTH_MAX {
                        return None;
                    }
                    kinds = kinds << 1 | u128::from(is_object);
                    self.white();
                    if self.take(if is_object { b'}' } else { b']' }).is_some() {
                        kinds >>= 1;
                        depth -= 1;
                    } else {
                        if is_object {
                            self.key()?;
                        }
                        continue;
                    }
                }
                b'"' => {
                    self.string()?;
                }
                b't' => self.word("true")?,
                b'f' => self.word("false")?,
                b'n' => self.word("null")?,
                _ => self.number()?,
            }
            // A value has ended; the enclosing ones may end too.
            loop {
                if depth == 0 {
                    return Some(());
                }
                self.white();
                let is_object = kinds & 1 == 1;
                if self.take(b',').is_some() {
                    self.white();
                    if is_object {
                        self.key()?;
                    }
                    break;
                }
                self.take(if is_object { b'}' } else { b']' })?;
                kinds >>= 1;
                depth -= 1;
            }
        }
    }

    fn word(&mut self, word: &str) -> Option<()> {
        self.text[self.at..].starts_with(word).then(|| self.at += word.len())
    }

    fn number(&mut self) -> Option<()> {
        self.at += usize::from(self.peek() == Some(b'-'));
        if self.take(b'0').is_none() {
            self.digits()?;
        }
        if self.take(b'.').is_some() {
            self.digits()?;
        }
        if let Some(b'e' | b'E') = self.peek() {
            self.at += 1;
            self.at += usize::from(matches!(self.peek(), Some(b'+' | b'-')));
            self.digits()?;
        }
        Some(())
    }

    fn digits(&mut self) -> Option<()> {
        let start = self.at;
        while let Some(b'0'..=b'9') = self.peek() {
            self.at += 1;
        }
        (self.at > start).then_some(())
    }

    /// Reads a string, and returns the text between its quotes.
    #[inline(always)]
    fn string(&mut self) -> Option<&'t str> {
        self.take(b'"')?;
        let start = self.at;
        let bytes = self.text.as_bytes();
        let mut end = start + plain_length(&bytes[start..])?;
        while bytes[end] != b'"' {
            end += escape_length(&bytes[end..])?;
            end += plain_length(&bytes[end..])?;
        }
        self.at = end + 1;
        Some(&self.text[start..end])
    }
}

/// Reads the string that `text` begins with. Returns its value, and the text after it.
pub(crate) fn leading_string(text: &str) -> Option<(Cow<'_, str>, &str)> {
    let mut walk = Walk { text, at: 0 };
    Some((unescaped(walk.string()?), &text[walk.at..]))
}

/// The length of the escape that `bytes` begin with.
fn escape_length(bytes: &[u8]) -> Option<usize> {
    match bytes {
        [b'\\', b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't', ..] => Some(2),
        [b'\\', b'u', digits @ ..] if digits.get(..4)?.iter().all(u8::is_ascii_hexdigit) => Some(6),
        _ => None,
    }
}

/// The offset of the first quote, backslash or control character.
///
/// Tests 16 bytes at a time, inline: most strings are shorter than `memchr` takes to start.
#[inline]
pub fn plain_length(bytes: &[u8]) -> Option<usize> {
    let (lanes, rest) = bytes.as_chunks::<16>();
    for (index, lane) in lanes.iter().enumerate() {
        let lane = u8x16::from(*lane);
        let is_control = lane.min(u8x16::splat(b' ' - 1)).simd_eq(lane);
        let found = (lane.simd_eq(u8x16::splat(b'"')) | lane.simd_eq(u8x16::splat(b'\\')) | is_control).to_bitmask();
        if found != 0 {
            return Some(index * 16 + found.trailing_zeros() as usize);
        }
    }
    Some(lanes.len() * 16 + rest.iter().position(|byte| matches!(byte, b'"' | b'\\' | ..b' '))?)
}

/// Resolves the escapes of a key or a [`string`] that [`members`] passed on.
pub fn unescaped(written: &str) -> Cow<'_, str> {
    if !written.contains('\\') {
        return Cow::Borrowed(written);
    }
    let mut out = String::with_capacity(written.len());
    push_unescaped(written, &mut out);
    Cow::Owned(out)
}

/// Like [`unescaped`], for a caller that has a buffer. The text never grows.
pub fn push_unescaped(written: &str, out: &mut String) {
    let mut rest = written;
    while let Some(backslash) = memchr::memchr(b'\\', rest.as_bytes()) {
        out.push_str(&rest[..backslash]);
        let mut characters = rest[backslash + 1..].chars();
        match characters.next() {
            Some('b') => out.push('\u{8}'),
            Some('f') => out.push('\u{c}'),
            Some('n') => out.push('\n'),
            Some('r') => out.push('\r'),
            Some('t') => out.push('\t'),
            Some('u') => {
                let (character, behind) = code_point(characters.as_str());
                out.push(character);
                characters = behind.chars();
            }
            Some(other) => out.push(other),
            None => {}
        }
        rest = characters.as_str();
    }
    out.push_str(rest);
}

/// The character of `XXXX`, or of the surrogate pair `XXXX\uXXXX`, and the text after it.
pub(crate) fn code_point(text: &str) -> (char, &str) {
    let behind = text.get(4..).unwrap_or("");
    let Some(first) = code_unit(text) else { return (char::REPLACEMENT_CHARACTER, behind) };
    let second = behind.strip_prefix("\\u").and_then(code_unit);
    if let 0xd800..0xdc00 = first
        && let Some(second @ 0xdc00..0xe000) = second
    {
        let code = 0x10000 + ((first - 0xd800) << 10) + (second - 0xdc00);
        return (char::from_u32(code).unwrap_or(char::REPLACEMENT_CHARACTER), behind.get(6..).unwrap_or(""));
    }
    (char::from_u32(first).unwrap_or(char::REPLACEMENT_CHARACTER), behind)
}

/// Reads a UTF-16 code unit from four hexadecimal digits.
fn code_unit(text: &str) -> Option<u32> {
    text.get(..4).and_then(|digits| u32::from_str_radix(digits, 16).ok())
}

impl Walk<'_> {
    fn build(&mut self) -> Option<Value> {
        self.white();
        let start = self.at;
        let value = match self.peek()? {
            b'[' => {
                self.at += 1;
                let mut values = Vec::new();
                self.white();
                while self.take(b']').is_none() {
                    values.push(self.build()?);
                    self.white();
                    self.at += usize::from(self.peek() == Some(b','));
                }
                Value::Array(values)
            }
            b'{' => {
                self.at += 1;
                let mut entries = Vec::new();
                self.white();
                while self.take(b'}').is_none() {
                    let key = unescaped(self.key()?).into();
                    entries.push((key, self.build()?));
                    self.white();
                    self.at += usize::from(self.peek() == Some(b','));
                    self.white();
                }
                Value::Map(entries)
            }
            _ => {
                self.value()?;
                match &self.text[start..self.at] {
                    "null" => Value::Empty,
                    "true" => Value::Bool(true),
                    "false" => Value::Bool(false),
                    written => {
                        string(written).map_or_else(|| number(written), |text| Value::Str(unescaped(text).into()))
                    }
                }
            }
        };
        Some(value)
    }
}
