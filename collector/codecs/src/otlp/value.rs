//! OTLP's AnyValue: sized in validation, read in a decode.
//!
//! A message that occurs twice where one is expected is merged, as protobuf demands: lists grow, and the last scalar
//! wins. Reading therefore always merges into a value that is there already.

use super::schema::{any_value, key_value, value_list};
use crate::limits::VALUE_DEPTH_MAX;
use crate::protobuf::{Fields, Malformation, text};
use model::Value;

/// What surveying values has found so far.
#[derive(Debug, Default)]
pub(super) struct Weight {
    /// Upper estimate of the bytes of all texts and text forms.
    pub(super) text_bytes: u64,
    /// Values, nested ones included.
    pub(super) nodes: u64,
    /// Something was nested deeper than allowed; it was not looked into.
    pub(super) is_too_deep: bool,
    /// Texts in which something is not UTF-8.
    pub(super) replaced_texts: u32,
    /// References into a string table that logs do not have.
    pub(super) string_indexes: u32,
}

/// The longest text form of an integer or bool, with a comma.
const INT_TEXT_BYTES: u64 = 22;
/// The longest text form of a double, with a comma.
const DOUBLE_TEXT_BYTES: u64 = 32;
/// The text form of bytes besides their base64, or of a list or missing value besides what is in it.
const FRAME_TEXT_BYTES: u64 = 16;
/// What a byte that is not UTF-8 takes as an escape.
const REPLACEMENT_BYTES: u64 = text::ESCAPE_BYTES as u64;

/// The body of a log record before it is decoded.
#[derive(Debug, Clone, Copy)]
pub(crate) enum BodyBytes<'a> {
    /// A string, which may not be UTF-8.
    Text(&'a [u8]),
    /// The protobuf of a map, a list or bytes.
    Nested(&'a [u8]),
    Other,
}

impl<'a> BodyBytes<'a> {
    /// Looks into an AnyValue.
    #[inline]
    pub(crate) fn new(message: &'a [u8]) -> BodyBytes<'a> {
        match find_scalar(message) {
            Ok(Some(Scalar::Str(text))) => BodyBytes::Text(text),
            Ok(Some(Scalar::Empty | Scalar::Bool(_) | Scalar::Int(_) | Scalar::Double(_))) | Err(_) => BodyBytes::Other,
            Ok(None) => BodyBytes::Nested(message),
        }
    }
}

impl Weight {
    /// Weighs a string that is kept as it is.
    #[inline]
    pub(super) fn add_text(&mut self, bytes: &[u8]) {
        self.text_bytes = self.text_bytes.saturating_add(self.kept_bytes(bytes));
    }

    /// Weighs a string that is written in quotes, with escapes.
    pub(super) fn add_quoted(&mut self, bytes: &[u8]) {
        let escaped = bytes.iter().filter(|byte| **byte < 0x20 || **byte == b'"' || **byte == b'\\').count() as u64;
        let kept = self.kept_bytes(bytes);
        self.text_bytes = self.text_bytes.saturating_add(kept + escaped * 5 + FRAME_TEXT_BYTES);
    }

    #[inline]
    fn kept_bytes(&mut self, bytes: &[u8]) -> u64 {
        if is_ascii(bytes) { bytes.len() as u64 } else { self.checked_bytes(bytes) }
    }

    fn checked_bytes(&mut self, bytes: &[u8]) -> u64 {
        let length = bytes.len() as u64;
        if text::checked(bytes).is_some() {
            return length;
        }
        self.replaced_texts = self.replaced_texts.saturating_add(1);
        length * REPLACEMENT_BYTES
    }

    /// Weighs the value in `message`, which is `depth` levels deep (1 = outermost).
    #[inline(always)]
    pub(super) fn add_value(&mut self, message: &[u8], depth: u32, depth_max: u32) -> Result<(), Malformation> {
        if depth == 1
            && depth_max > 0
            && let Some(text) = common_string(message)
        {
            self.nodes += 1;
            self.add_text(text);
            return Ok(());
        }
        self.walk_value(message, depth, depth_max)
    }

    fn walk_value(&mut self, message: &[u8], depth: u32, depth_max: u32) -> Result<(), Malformation> {
        if depth > depth_max.min(VALUE_DEPTH_MAX) {
            self.is_too_deep = true;
            return Ok(());
        }
        self.nodes += 1;
        let is_nested = depth > 1;
        if is_nested {
            self.text_bytes += FRAME_TEXT_BYTES;
        }
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                any_value::STRING if is_nested => self.add_quoted(field.bytes()?),
                any_value::STRING => self.add_text(field.bytes()?),
                any_value::BOOL | any_value::INT => {
                    field.varint()?;
                    self.text_bytes += INT_TEXT_BYTES;
                }
                any_value::DOUBLE => {
                    field.fixed64()?;
                    self.text_bytes += DOUBLE_TEXT_BYTES;
                }
                any_value::ARRAY => self.add_array(field.bytes()?, depth + 1, depth_max)?,
                any_value::KVLIST => self.add_entries(field.bytes()?, depth + 1, depth_max)?,
                any_value::BYTES => {
                    self.text_bytes += field.bytes()?.len() as u64 * 4 / 3 + FRAME_TEXT_BYTES + 4;
                }
                any_value::STRING_STRINDEX => {
                    field.varint()?;
                    self.string_indexes = self.string_indexes.saturating_add(1);
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn add_array(&mut self, message: &[u8], depth: u32, depth_max: u32) -> Result<(), Malformation> {
        self.text_bytes += FRAME_TEXT_BYTES;
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            if field.number == value_list::VALUES {
                self.add_value(field.bytes()?, depth, depth_max)?;
            }
        }
        Ok(())
    }

    fn add_entries(&mut self, message: &[u8], depth: u32, depth_max: u32) -> Result<(), Malformation> {
        self.text_bytes += FRAME_TEXT_BYTES;
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            if field.number == value_list::VALUES {
                self.add_entry(field.bytes()?, depth, depth_max)?;
            }
        }
        Ok(())
    }

    /// Weighs an entry of a map, whose value is `depth` levels deep.
    pub(super) fn add_entry(&mut self, message: &[u8], depth: u32, depth_max: u32) -> Result<(), Malformation> {
        self.nodes += 1;
        self.text_bytes += FRAME_TEXT_BYTES;
        let key = self.add_key_value(message, depth, depth_max)?;
        self.add_quoted(key);
        Ok(())
    }

    /// Weighs the value of a KeyValue; its key is returned unweighed, since keys of records are kept once.
    #[inline(always)]
    pub(super) fn add_key_value<'a>(
        &mut self,
        message: &'a [u8],
        depth: u32,
        depth_max: u32,
    ) -> Result<&'a [u8], Malformation> {
        if let Some((key, value)) = common_key_value(message) {
            self.add_value(value, depth, depth_max)?;
            return Ok(key);
        }
        self.walk_key_value(message, depth, depth_max)
    }

    fn walk_key_value<'a>(&mut self, message: &'a [u8], depth: u32, depth_max: u32) -> Result<&'a [u8], Malformation> {
        let mut key: &[u8] = &[];
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                key_value::KEY => key = field.bytes()?,
                key_value::VALUE => self.add_value(field.bytes()?, depth, depth_max)?,
                key_value::KEY_STRINDEX => {
                    field.varint()?;
                    self.string_indexes = self.string_indexes.saturating_add(1);
                }
                _ => {}
            }
        }
        Ok(key)
    }
}

/// Like the standard library's, which tests a short text byte by byte.
#[inline]
fn is_ascii(bytes: &[u8]) -> bool {
    let Some(last) = bytes.last_chunk::<8>() else { return bytes.is_ascii() };
    let all = bytes.as_chunks().0.iter().fold(u64::from_le_bytes(*last), |all, word| all | u64::from_le_bytes(*word));
    all & 0x8080_8080_8080_8080 == 0
}

/// A KeyValue, borrowed from its request.
#[cfg_attr(test, derive(Debug, PartialEq))]
pub(super) struct KeyValue<'a> {
    pub(super) key: &'a [u8],
    /// The message of the value, when there is one.
    pub(super) value: Option<&'a [u8]>,
    /// The value was sent in several pieces, and `value` is only the first of them.
    pub(super) is_split: bool,
}

impl<'a> KeyValue<'a> {
    #[inline]
    pub(super) fn find(message: &'a [u8]) -> Result<KeyValue<'a>, Malformation> {
        if let Some((key, value)) = common_key_value(message) {
            return Ok(KeyValue { key, value: Some(value), is_split: false });
        }
        KeyValue::walk(message)
    }

    fn walk(message: &'a [u8]) -> Result<KeyValue<'a>, Malformation> {
        let mut found = KeyValue { key: &[], value: None, is_split: false };
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                key_value::KEY => found.key = field.bytes()?,
                key_value::VALUE if found.value.is_none() => found.value = Some(field.bytes()?),
                key_value::VALUE => found.is_split = true,
                _ => {}
            }
        }
        Ok(found)
    }
}

/// The fast path for a KeyValue that is written as all senders write it: key and value, once each, in this order, and
/// nothing else. The result equals that of walking its fields and takes a third of the time; such pairs are two thirds
/// of a request.
#[inline]
fn common_key_value(message: &[u8]) -> Option<(&[u8], &[u8])> {
    let (key, rest) = take_bytes(message, key_value::KEY)?;
    let (value, rest) = take_bytes(rest, key_value::VALUE)?;
    rest.is_empty().then_some((key, value))
}

/// The text of a value that is a string and nothing else.
#[inline]
fn common_string(message: &[u8]) -> Option<&[u8]> {
    let (text, rest) = take_bytes(message, any_value::STRING)?;
    rest.is_empty().then_some(text)
}

/// The bytes of the field that `message` begins with, when it has this number, and the bytes after it; `None` also when
/// its length takes more than two bytes.
#[inline]
fn take_bytes(message: &[u8], number: u32) -> Option<(&[u8], &[u8])> {
    let ([key, length], rest) = message.split_first_chunk::<2>()?;
    if u32::from(*key) != number << 3 | WIRE_BYTES {
        return None;
    }
    if *length < 0x80 {
        return rest.split_at_checked(usize::from(*length));
    }
    let (more, rest) = rest.split_first().filter(|(more, _)| **more < 0x80)?;
    rest.split_at_checked(usize::from(*length & 0x7f) | usize::from(*more) << 7)
}

/// The wire type of strings and messages.
const WIRE_BYTES: u32 = 2;

/// A value without anything nested in it, borrowed from its request.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Scalar<'a> {
    Empty,
    Str(&'a [u8]),
    Bool(bool),
    Int(i64),
    Double(f64),
}

/// The value in `message` when it is a scalar; `None` for bytes, arrays and key-value lists.
#[inline]
pub(crate) fn find_scalar(message: &[u8]) -> Result<Option<Scalar<'_>>, Malformation> {
    if let Some(text) = common_string(message) {
        return Ok(Some(Scalar::Str(text)));
    }
    walk_scalar(message)
}

fn walk_scalar(message: &[u8]) -> Result<Option<Scalar<'_>>, Malformation> {
    let mut found = Scalar::Empty;
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            any_value::STRING => found = Scalar::Str(field.bytes()?),
            any_value::BOOL => found = Scalar::Bool(field.varint()? != 0),
            any_value::INT => found = Scalar::Int(field.varint()?.cast_signed()),
            any_value::DOUBLE => found = Scalar::Double(f64::from_bits(field.fixed64()?)),
            any_value::ARRAY | any_value::KVLIST | any_value::BYTES => return Ok(None),
            _ => {}
        }
    }
    Ok(Some(found))
}

/// Reads the value in `message`, which is `depth` levels deep (1 = outermost), into what was read before.
pub(super) fn merge_value(value: &mut Value, message: &[u8], depth: u32) -> Result<(), Malformation> {
    if depth > VALUE_DEPTH_MAX {
        return Err(Malformation::ValuesTooDeep);
    }
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            any_value::STRING => *value = Value::Str(text::owned(field.bytes()?)),
            any_value::BOOL => *value = Value::Bool(field.varint()? != 0),
            any_value::INT => *value = Value::Int(field.varint()?.cast_signed()),
            any_value::DOUBLE => *value = Value::Double(f64::from_bits(field.fixed64()?)),
            any_value::ARRAY => merge_array(value, field.bytes()?, depth + 1)?,
            any_value::KVLIST => merge_entries(value, field.bytes()?, depth + 1)?,
            any_value::BYTES => *value = Value::Bytes(field.bytes()?.into()),
            _ => {}
        }
    }
    Ok(())
}

fn merge_array(value: &mut Value, message: &[u8], depth: u32) -> Result<(), Malformation> {
    let mut values = match std::mem::replace(value, Value::Empty) {
        Value::Array(values) => values,
        _ => Vec::new(),
    };
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        if field.number == value_list::VALUES {
            let mut item = Value::Empty;
            merge_value(&mut item, field.bytes()?, depth)?;
            values.push(item);
        }
    }
    *value = Value::Array(values);
    Ok(())
}

fn merge_entries(value: &mut Value, message: &[u8], depth: u32) -> Result<(), Malformation> {
    let mut entries = match std::mem::replace(value, Value::Empty) {
        Value::Map(entries) => entries,
        _ => Vec::new(),
    };
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        if field.number == value_list::VALUES {
            entries.push(read_key_value(field.bytes()?, depth)?);
        }
    }
    *value = Value::Map(entries);
    Ok(())
}

/// Reads a KeyValue whose value is `depth` levels deep.
pub(super) fn read_key_value(message: &[u8], depth: u32) -> Result<(Box<str>, Value), Malformation> {
    let mut key: &[u8] = &[];
    let mut value = Value::Empty;
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            key_value::KEY => key = field.bytes()?,
            key_value::VALUE => merge_value(&mut value, field.bytes()?, depth)?,
            _ => {}
        }
    }
    Ok((text::owned(key), value))
}

#[cfg(test)]
mod tests;
