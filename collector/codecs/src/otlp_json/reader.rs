//! Pulls values out of JSON text, without a tree.
//!
//! The caller says what it expects next. Containers are walked as `begin_object`, `next_key`, a value, `next_key`, ...
//! until `None`; every value has to be read or skipped before the next key is asked for. `null` is accepted for any
//! value and means its default.
//!
//! A string with escapes is copied. A long copy takes no more memory than the string has bytes in the text.

use super::{base64, number};
use crate::CodecError;
use crate::limits::{JSON_DEPTH_MAX, JSON_GROWN_STRING_BYTES_MAX, JSON_NUMBER_BYTES_MAX, JSON_SKIPPED_DEPTH_MAX};
use model::find_closing_quote;
use std::borrow::Cow;

/// What [`JsonReader::copy_short_runs`] copies at once.
const SHORT_RUN_BYTES: usize = 32;

/// A number as it can be kept.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Number {
    Int(i64),
    /// Too large for 64 bits, or not whole.
    Double(f64),
}

/// A position in the text that a reader can return to, as long as it has not left that container.
#[derive(Clone, Copy)]
pub(crate) struct ReaderPosition {
    at: usize,
    replaced_texts: u32,
}

pub(crate) struct JsonReader<'a> {
    text: &'a [u8],
    at: usize,
    depth: u32,
    /// Nothing was read yet of the innermost container.
    is_first: bool,
    /// Halves of surrogate pairs without the other half.
    replaced_texts: u32,
}

impl<'a> JsonReader<'a> {
    pub(crate) fn new(text: &'a [u8]) -> JsonReader<'a> {
        JsonReader { text, at: 0, depth: 0, is_first: false, replaced_texts: 0 }
    }

    /// Strings in which half a surrogate pair became U+FFFD.
    pub(crate) fn replaced_texts(&self) -> u32 {
        self.replaced_texts
    }

    /// Where the next value begins.
    pub(crate) fn position(&self) -> ReaderPosition {
        ReaderPosition { at: self.at, replaced_texts: self.replaced_texts }
    }

    /// Returns to a position, after a scalar of an unexpected type.
    pub(crate) fn go_back(&mut self, position: ReaderPosition) {
        self.at = position.at;
        self.replaced_texts = position.replaced_texts;
    }

    /// The first character of the next value.
    pub(crate) fn first_character(&mut self) -> Option<u8> {
        self.pass_space();
        self.peek()
    }

    /// Begins an object; `false` for `null`.
    pub(crate) fn begin_object(&mut self) -> Result<bool, CodecError> {
        self.begin(b'{', "expected an object")
    }

    /// Begins an array; `false` for `null`.
    pub(crate) fn begin_array(&mut self) -> Result<bool, CodecError> {
        self.begin(b'[', "expected an array")
    }

    /// The next key of the innermost object; `None` after its end.
    pub(crate) fn next_key(&mut self) -> Result<Option<Cow<'a, [u8]>>, CodecError> {
        if self.is_at_end(b'}', "expected a comma or the end of the object")? {
            return Ok(None);
        }
        if self.peek() != Some(b'"') {
            return Err(self.error("expected a key in quotes"));
        }
        let key = self.quoted()?;
        self.pass_space();
        if self.peek() != Some(b':') {
            return Err(self.error("expected a colon"));
        }
        self.at += 1;
        self.is_first = false;
        Ok(Some(key))
    }

    /// Tells whether the innermost array has another item; its value comes next.
    pub(crate) fn next_item(&mut self) -> Result<bool, CodecError> {
        Ok(!self.is_at_end(b']', "expected a comma or the end of the array")?)
    }

    /// Takes `null` when it comes next.
    pub(crate) fn take_null(&mut self) -> Result<bool, CodecError> {
        self.pass_space();
        if self.peek() != Some(b'n') {
            return Ok(false);
        }
        self.literal(b"null")?;
        Ok(true)
    }

    /// A string, as bytes that are UTF-8 when the text is.
    pub(crate) fn string(&mut self) -> Result<Cow<'a, [u8]>, CodecError> {
        if self.take_null()? {
            return Ok(Cow::Borrowed(&[]));
        }
        if self.peek() != Some(b'"') {
            return Err(self.error("expected a string"));
        }
        self.quoted()
    }

    /// The text of a string, and the JSON of any other value. Escapes are resolved in `buffer`.
    pub(crate) fn text<'b>(&mut self, buffer: &'b mut Vec<u8>) -> Result<&'b [u8], CodecError>
    where
        'a: 'b,
    {
        if self.first_character() != Some(b'"') {
            return self.raw_value();
        }
        buffer.clear();
        Ok(self.quoted_in(buffer)?.unwrap_or(buffer))
    }

    /// A value of any kind, as it is written.
    pub(crate) fn raw_value(&mut self) -> Result<&'a [u8], CodecError> {
        self.pass_space();
        let start = self.at;
        self.skip_value()?;
        Ok(self.text.get(start..self.at).unwrap_or_default())
    }

    /// Bytes in base64.
    pub(crate) fn base64(&mut self) -> Result<Vec<u8>, CodecError> {
        let start = self.at;
        let text = self.string()?;
        base64::decode(&text).ok_or_else(|| self.error_at(start, "expected base64"))
    }

    /// `true` or `false`, in quotes too.
    pub(crate) fn bool(&mut self) -> Result<bool, CodecError> {
        if self.take_null()? {
            return Ok(false);
        }
        match self.peek() {
            Some(b't') => self.literal(b"true").map(|()| true),
            Some(b'f') => self.literal(b"false").map(|()| false),
            Some(b'"') => match &*self.quoted()? {
                b"true" => Ok(true),
                b"false" => Ok(false),
                _ => Err(self.error("expected true or false")),
            },
            _ => Err(self.error("expected true or false")),
        }
    }

    /// A number, or one in quotes.
    pub(crate) fn number(&mut self) -> Result<Number, CodecError> {
        let start = self.at;
        let token = self.number_or_string()?;
        let whole = number::integer(&token).and_then(|number| i64::try_from(number).ok()).map(Number::Int);
        let number = whole.or_else(|| number::double(&token).map(Number::Double));
        number.ok_or_else(|| self.error_at(start, "expected a number within the range of doubles"))
    }

    /// A number, `true` or `false`, as it is written.
    pub(crate) fn unquoted(&mut self) -> Result<&'a [u8], CodecError> {
        match self.first_character() {
            Some(b't') => self.literal(b"true").map(|()| &b"true"[..]),
            Some(b'f') => self.literal(b"false").map(|()| &b"false"[..]),
            _ => {
                let start = self.at;
                let token = self.number_token()?;
                if number::is_well_formed(token) { Ok(token) } else { Err(self.error_at(start, "expected a number")) }
            }
        }
    }

    pub(crate) fn u64(&mut self) -> Result<u64, CodecError> {
        let (start, number) = self.integer()?;
        u64::try_from(number).map_err(|_| self.error_at(start, "the number is not an unsigned 64-bit integer"))
    }

    pub(crate) fn u32(&mut self) -> Result<u32, CodecError> {
        let (start, number) = self.integer()?;
        u32::try_from(number).map_err(|_| self.error_at(start, "the number is not an unsigned 32-bit integer"))
    }

    pub(crate) fn i32(&mut self) -> Result<i32, CodecError> {
        let (start, number) = self.integer()?;
        i32::try_from(number).map_err(|_| self.error_at(start, "the number does not fit in 32 bits"))
    }

    /// A double; NaN and the infinities are written as strings.
    pub(crate) fn double(&mut self) -> Result<f64, CodecError> {
        if self.take_null()? {
            return Ok(0.0);
        }
        let start = self.at;
        let token = self.number_or_string()?;
        let number = match &*token {
            b"NaN" => Some(f64::NAN),
            b"Infinity" => Some(f64::INFINITY),
            b"-Infinity" => Some(f64::NEG_INFINITY),
            other => number::double(other),
        };
        number.ok_or_else(|| self.error_at(start, "expected a number within the range of doubles"))
    }

    /// Skips a value of any kind, without recursion: an unknown field may be nested deeply.
    pub(crate) fn skip_value(&mut self) -> Result<(), CodecError> {
        // The brackets that are still to come, innermost last.
        let mut open: Vec<u8> = Vec::new();
        loop {
            match self.first_character() {
                Some(bracket @ (b'{' | b'[')) => {
                    if open.len() == JSON_SKIPPED_DEPTH_MAX {
                        return Err(self.error("objects and arrays are nested too deeply"));
                    }
                    let end = if bracket == b'{' { b'}' } else { b']' };
                    self.at += 1;
                    if self.first_character() == Some(end) {
                        self.at += 1;
                    } else {
                        open.push(end);
                        self.skip_key(end)?;
                        continue;
                    }
                }
                _ => self.skip_scalar()?,
            }
            if self.skip_ends(&mut open)? {
                return Ok(());
            }
        }
    }

    /// After a skipped value, skips the ends of containers and the next comma. True when no container is open.
    fn skip_ends(&mut self, open: &mut Vec<u8>) -> Result<bool, CodecError> {
        while let Some(end) = open.last().copied() {
            match self.first_character() {
                Some(b',') => {
                    self.at += 1;
                    self.skip_key(end)?;
                    return Ok(false);
                }
                Some(byte) if byte == end => {
                    self.at += 1;
                    open.pop();
                }
                _ if end == b'}' => return Err(self.error("expected a comma or the end of the object")),
                _ => return Err(self.error("expected a comma or the end of the array")),
            }
        }
        Ok(true)
    }

    /// Skips a key and its colon, when the container that ends with `end` is an object.
    fn skip_key(&mut self, end: u8) -> Result<(), CodecError> {
        if end != b'}' {
            return Ok(());
        }
        if self.first_character() != Some(b'"') {
            return Err(self.error("expected a key in quotes"));
        }
        self.quoted()?;
        if self.first_character() != Some(b':') {
            return Err(self.error("expected a colon"));
        }
        self.at += 1;
        Ok(())
    }

    fn skip_scalar(&mut self) -> Result<(), CodecError> {
        match self.peek() {
            Some(b'"') => self.quoted().map(|_| ()),
            Some(b't') => self.literal(b"true"),
            Some(b'f') => self.literal(b"false"),
            Some(b'n') => self.literal(b"null"),
            Some(b'-' | b'0'..=b'9') => {
                // Any length is accepted, since its value is not needed.
                let rest = self.text.get(self.at..).unwrap_or_default();
                let token = rest.get(..number::length(rest)).unwrap_or_default();
                if !number::is_well_formed(token) {
                    return Err(self.error("expected a number"));
                }
                self.at += token.len();
                Ok(())
            }
            _ => Err(self.error("expected a value")),
        }
    }

    /// Checks that nothing but white space is left.
    pub(crate) fn end(&mut self) -> Result<(), CodecError> {
        self.pass_space();
        if self.peek().is_none() { Ok(()) } else { Err(self.error("unexpected text after the end of the object")) }
    }

    /// An error at the position that was read last.
    pub(crate) fn error(&self, problem: &'static str) -> CodecError {
        self.error_at(self.at, problem)
    }

    fn error_at(&self, at: usize, problem: &'static str) -> CodecError {
        CodecError::Json { at, field: String::new(), problem }
    }

    fn begin(&mut self, bracket: u8, problem: &'static str) -> Result<bool, CodecError> {
        if self.take_null()? {
            return Ok(false);
        }
        if self.peek() != Some(bracket) {
            return Err(self.error(problem));
        }
        if self.depth == JSON_DEPTH_MAX {
            return Err(self.error("objects and arrays are nested too deeply"));
        }
        self.at += 1;
        self.depth += 1;
        self.is_first = true;
        Ok(true)
    }

    /// Consumes the bracket that ends the innermost container, or the comma before what comes next in it.
    fn is_at_end(&mut self, bracket: u8, problem: &'static str) -> Result<bool, CodecError> {
        self.pass_space();
        let was_first = std::mem::replace(&mut self.is_first, false);
        match self.peek() {
            Some(byte) if byte == bracket => {
                self.at += 1;
                self.depth -= 1;
                Ok(true)
            }
            Some(b',') if !was_first => {
                self.at += 1;
                self.pass_space();
                Ok(false)
            }
            Some(_) if was_first => Ok(false),
            _ => Err(self.error(problem)),
        }
    }

    /// An integer as a number or a string, and where it began.
    fn integer(&mut self) -> Result<(usize, i128), CodecError> {
        if self.take_null()? {
            return Ok((self.at, 0));
        }
        let start = self.at;
        let token = self.number_or_string()?;
        let number = number::integer(&token).ok_or_else(|| self.error_at(start, "expected a whole number"))?;
        Ok((start, number))
    }

    fn number_or_string(&mut self) -> Result<Cow<'a, [u8]>, CodecError> {
        self.pass_space();
        if self.peek() == Some(b'"') {
            let start = self.at;
            let token = self.quoted()?;
            if token.len() > JSON_NUMBER_BYTES_MAX {
                return Err(self.error_at(start, "the number has too many digits"));
            }
            return Ok(token);
        }
        self.number_token().map(Cow::Borrowed)
    }

    fn number_token(&mut self) -> Result<&'a [u8], CodecError> {
        let rest = self.text.get(self.at..).unwrap_or_default();
        let length = number::length(rest);
        if length > JSON_NUMBER_BYTES_MAX {
            return Err(self.error("the number has too many digits"));
        }
        let token = rest.get(..length).filter(|token| !token.is_empty());
        let token = token.ok_or_else(|| self.error("expected a number"))?;
        self.at += length;
        Ok(token)
    }

    /// The string whose opening quote comes next.
    fn quoted(&mut self) -> Result<Cow<'a, [u8]>, CodecError> {
        let mut string = Vec::new();
        Ok(self.quoted_in(&mut string)?.map_or(Cow::Owned(string), Cow::Borrowed))
    }

    /// Like [`JsonReader::quoted`], but a string with escapes is appended to `string` instead of being returned.
    fn quoted_in(&mut self, string: &mut Vec<u8>) -> Result<Option<&'a [u8]>, CodecError> {
        self.at += 1;
        let mut start = self.at;
        let mut stop = self.pass_plain()?;
        if stop == b'"' {
            self.at += 1;
            return Ok(Some(self.text.get(start..self.at - 1).unwrap_or_default()));
        }
        let mut is_replaced = false;
        let mut grown_bytes_max = JSON_GROWN_STRING_BYTES_MAX;
        loop {
            let plain = self.text.get(start..self.at).unwrap_or_default();
            if string.len() + plain.len() > grown_bytes_max {
                string.reserve_exact(plain.len() + self.bytes_before_quote() + SHORT_RUN_BYTES);
                grown_bytes_max = usize::MAX;
            }
            string.extend_from_slice(plain);
            self.at += 1;
            if stop == b'"' {
                break;
            }
            is_replaced |= self.escape(string)?;
            self.copy_short_runs(string, grown_bytes_max);
            start = self.at;
            stop = self.pass_plain()?;
        }
        self.replaced_texts = self.replaced_texts.saturating_add(u32::from(is_replaced));
        Ok(None)
    }

    /// The rest of the current string as it is written, which is never shorter than its value.
    #[cold]
    fn bytes_before_quote(&self) -> usize {
        let rest = self.text.get(self.at..).unwrap_or_default();
        find_closing_quote(rest, 0, b'"').unwrap_or(rest.len())
    }

    /// Copies short texts between escaped quotes, which are most of a JSON line within a string. A copy of fixed length needs no call.
    #[inline]
    fn copy_short_runs(&mut self, string: &mut Vec<u8>, bytes_max: usize) {
        while string.len() <= bytes_max
            && let Some(window) = self.text.get(self.at..).and_then(<[u8]>::first_chunk::<SHORT_RUN_BYTES>)
            && let Some(plain) = model::json::plain_length(window)
            && let Some([b'\\', b'"', ..]) = window.get(plain..)
        {
            let end = string.len() + plain;
            string.extend_from_slice(window);
            string.truncate(end);
            string.push(b'"');
            self.at += plain + 2;
        }
    }

    /// Skips unescaped characters up to a quote or backslash, which is returned.
    #[inline]
    fn pass_plain(&mut self) -> Result<u8, CodecError> {
        let rest = self.text.get(self.at..).unwrap_or_default();
        let plain = model::json::plain_length(rest).unwrap_or(rest.len());
        self.at += plain;
        match rest.get(plain) {
            Some(stop @ (b'"' | b'\\')) => Ok(*stop),
            Some(_) => Err(self.error("unescaped control character in a string")),
            None => Err(self.error("unterminated string")),
        }
    }

    /// Appends the character of the escape whose backslash was just read; returns whether it had to be replaced.
    fn escape(&mut self, string: &mut Vec<u8>) -> Result<bool, CodecError> {
        let byte = self.peek().ok_or_else(|| self.error("unterminated string"))?;
        self.at += 1;
        let plain = match byte {
            b'"' | b'\\' | b'/' => byte,
            b'b' => 0x08,
            b'f' => 0x0c,
            b'n' => b'\n',
            b'r' => b'\r',
            b't' => b'\t',
            b'u' => return self.unicode_escape(string),
            _ => return Err(self.error_at(self.at - 1, "unknown escape in a string")),
        };
        string.push(plain);
        Ok(false)
    }

    /// `\uXXXX`, and the second half of a pair when the first one asks for it. A half alone becomes U+FFFD.
    fn unicode_escape(&mut self, string: &mut Vec<u8>) -> Result<bool, CodecError> {
        let unit = self.four_digits()?;
        let is_first_half = (0xd800..0xdc00).contains(&unit);
        let code = if is_first_half { self.second_half(unit)? } else { Some(unit) };
        let character = code.and_then(char::from_u32);
        let mut buffer = [0; 4];
        string.extend_from_slice(character.unwrap_or(char::REPLACEMENT_CHARACTER).encode_utf8(&mut buffer).as_bytes());
        Ok(character.is_none())
    }

    /// The code point of a pair, when the second half follows; else nothing is taken.
    fn second_half(&mut self, first: u32) -> Result<Option<u32>, CodecError> {
        let before = self.at;
        if self.text.get(self.at..).is_none_or(|rest| !rest.starts_with(b"\\u")) {
            return Ok(None);
        }
        self.at += 2;
        let second = self.four_digits()?;
        if !(0xdc00..0xe000).contains(&second) {
            self.at = before;
            return Ok(None);
        }
        Ok(Some(0x1_0000 + ((first - 0xd800) << 10) + (second - 0xdc00)))
    }

    fn four_digits(&mut self) -> Result<u32, CodecError> {
        let digits = self.text.get(self.at..).and_then(|rest| rest.first_chunk::<4>());
        let mut unit = 0;
        for digit in digits.ok_or_else(|| self.error("unterminated string"))? {
            let digit = char::from(*digit).to_digit(16);
            unit = unit << 4 | digit.ok_or_else(|| self.error("expected four hexadecimal digits"))?;
        }
        self.at += 4;
        Ok(unit)
    }

    fn literal(&mut self, word: &'static [u8]) -> Result<(), CodecError> {
        if self.text.get(self.at..).is_none_or(|rest| !rest.starts_with(word)) {
            return Err(self.error("expected a value"));
        }
        self.at += word.len();
        Ok(())
    }

    fn pass_space(&mut self) {
        while let Some(b' ' | b'\t' | b'\n' | b'\r') = self.peek() {
            self.at += 1;
        }
    }

    fn peek(&self) -> Option<u8> {
        self.text.get(self.at).copied()
    }
}

#[cfg(test)]
mod tests;
