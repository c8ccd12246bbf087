//! `field="value"`: the field's whole value is this text, character by character.
//!
//! A number is equal by value (`5` to `5.0`), a bool by its name; arrays and maps by their text form, bytes by that or by
//! their base64, which is how they are printed. An array is also equal if one of its elements is.

use super::bitmap::RowBitmap;
use super::index::variable_keys;
use super::memo::Memo;
use super::number::Number;
use super::value_test::{PrefilterResult, ValueTest, WORK_PER_VALUE, element_passes};
use crate::guard::{QueryGuard, Stop};
use arrow_array::{Array, StringArray};
use memchr::{memchr, memmem};
use std::cell::OnceCell;
use std::cmp::Ordering;
use text_index::{Needle, required_word_keys};

/// Strings of up to this average length are counted as scalars are; longer ones count their bytes, one by one.
const SHORT_BYTES_MAX: usize = 64;

/// The whole value.
#[derive(Debug, Clone)]
pub(crate) struct EqualsTest {
    text: Box<str>,
    finder: memmem::Finder<'static>,
    number: Option<Number>,
    /// The bytes that the text names in lower-case hexadecimal digits.
    id: Option<Vec<u8>>,
    /// Words of the text.
    keys: Vec<u64>,
    variable_keys: OnceCell<Vec<u64>>,
    memo: Memo,
}

impl EqualsTest {
    pub(crate) fn new(text: &str) -> EqualsTest {
        let keys = required_word_keys(Needle { text, is_open_start: false, is_open_end: false });
        EqualsTest {
            text: text.into(),
            finder: memmem::Finder::new(text).into_owned(),
            number: Number::parse(text),
            id: decode_digits(text),
            keys,
            variable_keys: OnceCell::new(),
            memo: Memo::default(),
        }
    }

    /// Words of a string that is this text, and of the digits of such an id.
    pub(crate) fn keys(&self) -> &[u64] {
        &self.keys
    }

    fn is_number(&self, number: Number) -> bool {
        self.number.is_some_and(|candidate| candidate.compare(number) == Some(Ordering::Equal))
    }
}

impl ValueTest for EqualsTest {
    fn text(&self, text: &str) -> bool {
        *text == *self.text
    }

    fn bool(&self, flag: bool) -> bool {
        *self.text == *if flag { "true" } else { "false" }
    }

    fn int(&self, number: i64) -> bool {
        self.is_number(Number::Int(number))
    }

    fn double(&self, number: f64) -> bool {
        self.is_number(Number::Double(number))
    }

    fn bytes(&self, text_form: &str, _guard: &QueryGuard) -> Result<bool, Stop> {
        Ok(*text_form == *self.text || base64_part(text_form) == Some(&*self.text))
    }

    fn structured(&self, text_form: &str, guard: &QueryGuard) -> Result<bool, Stop> {
        // Only a number or an escape can be written in another way, so most lists need not be parsed.
        let bytes = text_form.as_bytes();
        if self.number.is_none() && self.finder.find(bytes).is_none() && memchr(b'\\', bytes).is_none() {
            return Ok(false);
        }
        Ok(*text_form == *self.text || element_passes(self, text_form, guard)?)
    }

    fn id(&self, id: &[u8]) -> bool {
        self.id.as_deref() == Some(id)
    }

    fn only_id(&self) -> Option<&[u8]> {
        self.id.as_deref()
    }

    fn only_texts(&self) -> Option<&[Box<str>]> {
        Some(std::slice::from_ref(&self.text))
    }

    fn may_be_in_variables(&self, may_hold_all: &dyn Fn(&[u64]) -> bool) -> bool {
        may_hold_all(self.variable_keys.get_or_init(|| variable_keys(&self.text)))
    }

    fn prefilter_column(
        &self,
        column: &StringArray,
        start: usize,
        candidates: RowBitmap,
        guard: &QueryGuard,
    ) -> Result<PrefilterResult, Stop> {
        if column.value_data().len() > column.len() * SHORT_BYTES_MAX {
            return Ok(PrefilterResult { passed: RowBitmap::EMPTY, open: candidates });
        }
        guard.spend(candidates.count() * WORK_PER_VALUE)?;
        // Ids and names mostly differ at their ends.
        let last = self.text.as_bytes().last();
        Ok(PrefilterResult {
            passed: candidates.retain(|row| {
                let text = column.value(start + row);
                text.as_bytes().last() == last && self.text(text)
            }),
            open: RowBitmap::EMPTY,
        })
    }

    fn memo(&self) -> Option<&Memo> {
        Some(&self.memo)
    }
}

/// What is printed of bytes in their text form.
pub(super) fn base64_part(text_form: &str) -> Option<&str> {
    text_form.strip_prefix("{\"$bytes\":\"")?.strip_suffix("\"}")
}

/// The bytes that a text names in lower-case hexadecimal digits.
pub(super) fn decode_digits(digits: &str) -> Option<Vec<u8>> {
    if digits.bytes().any(|digit| digit.is_ascii_uppercase()) {
        return None;
    }
    hex::decode(digits).ok()
}

#[cfg(test)]
mod tests;
