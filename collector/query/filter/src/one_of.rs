//! `field in (a, b)`: the field's whole value is one of many, found in one look-up however many there are.
//!
//! Each value means the same as after `=`, see `equals.rs`.

use super::equals::{base64_part, decode_digits};
use super::index::variable_keys;
use super::memo::Memo;
use super::number::Number;
use super::value_test::{ValueTest, element_passes};
use crate::guard::{QueryGuard, Stop};
use crate::limits::FEW_VALUES_MAX;
use std::cell::OnceCell;
use std::collections::HashSet;
use text_index::{Needle, required_word_keys};

/// The values.
#[derive(Debug, Clone)]
pub(crate) struct OneOfTest {
    texts: HashSet<Box<str>>,
    numbers: HashSet<NumberKey>,
    /// The bytes that texts name in lower-case hexadecimal digits.
    ids: HashSet<Vec<u8>>,
    in_bools: [bool; 2],
    /// The values, and the words of each; `None` for more than [`FEW_VALUES_MAX`].
    few: Option<Few>,
    memo: Memo,
}

#[derive(Debug, Clone)]
struct Few {
    texts: Vec<Box<str>>,
    keys: Vec<Vec<u64>>,
    variable_keys: OnceCell<Vec<Vec<u64>>>,
}

/// A key that is the same for numbers of equal value, whether integer or double.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum NumberKey {
    Int(i64),
    /// The bits of a double that is no integer of 64 bits.
    Double(u64),
}

impl OneOfTest {
    pub(crate) fn new(values: &[Box<str>]) -> OneOfTest {
        let has = |text: &str| values.iter().any(|value| **value == *text);
        OneOfTest {
            few: (values.len() <= FEW_VALUES_MAX).then(|| Few {
                texts: values.to_vec(),
                keys: values
                    .iter()
                    .map(|text| required_word_keys(Needle { text, is_open_start: false, is_open_end: false }))
                    .collect(),
                variable_keys: OnceCell::new(),
            }),
            texts: values.iter().cloned().collect(),
            numbers: values.iter().filter_map(|value| number_key(Number::parse(value)?)).collect(),
            ids: values.iter().filter_map(|value| decode_digits(value)).collect(),
            in_bools: [has("false"), has("true")],
            memo: Memo::default(),
        }
    }

    /// The words of each value; `None` when there are too many values to look them up in an index.
    pub(crate) fn keys(&self) -> Option<&[Vec<u64>]> {
        self.few.as_ref().map(|few| few.keys.as_slice())
    }

    fn number(&self, number: Number) -> bool {
        number_key(number).is_some_and(|key| self.numbers.contains(&key))
    }
}

/// `None` for NaN, which equals nothing.
fn number_key(number: Number) -> Option<NumberKey> {
    match number {
        Number::Int(number) => Some(NumberKey::Int(number)),
        Number::Double(number) if number.is_nan() => None,
        Number::Double(number) => Some(match number.is_finite().then(|| format!("{number:.0}").parse()) {
            Some(Ok(whole)) if number.fract() == 0.0 => NumberKey::Int(whole),
            _ => NumberKey::Double(number.to_bits()),
        }),
    }
}

impl ValueTest for OneOfTest {
    fn text(&self, text: &str) -> bool {
        self.texts.contains(text)
    }

    fn bool(&self, flag: bool) -> bool {
        self.in_bools[usize::from(flag)]
    }

    fn int(&self, number: i64) -> bool {
        self.memo.int(number, || self.number(Number::Int(number)))
    }

    fn double(&self, number: f64) -> bool {
        self.number(Number::Double(number))
    }

    fn bytes(&self, text_form: &str, _guard: &QueryGuard) -> Result<bool, Stop> {
        Ok(self.texts.contains(text_form) || base64_part(text_form).is_some_and(|printed| self.texts.contains(printed)))
    }

    fn structured(&self, text_form: &str, guard: &QueryGuard) -> Result<bool, Stop> {
        Ok(self.texts.contains(text_form) || element_passes(self, text_form, guard)?)
    }

    fn id(&self, id: &[u8]) -> bool {
        self.ids.contains(id)
    }

    fn only_texts(&self) -> Option<&[Box<str>]> {
        self.few.as_ref().map(|few| few.texts.as_slice())
    }

    fn may_be_in_variables(&self, may_hold_all: &dyn Fn(&[u64]) -> bool) -> bool {
        let Some(few) = &self.few else { return true };
        let keys = few.variable_keys.get_or_init(|| few.texts.iter().map(|text| variable_keys(text)).collect());
        keys.iter().any(|keys| may_hold_all(keys))
    }

    fn memo(&self) -> Option<&Memo> {
        Some(&self.memo)
    }
}

#[cfg(test)]
mod tests;
