//! The strings of a typed column.
//!
//! Where strings repeat, a batch has the distinct ones, and an index into them for each record. So a predicate is
//! evaluated once for each distinct string.

use super::downcast;
use arrow_array::types::Int32Type;
use arrow_array::{Array, DictionaryArray, Int32Array, StringArray};
use arrow_buffer::NullBuffer;

/// The strings of a typed column; null where a record has none.
#[derive(Debug, Clone, Copy)]
pub enum Strings<'a> {
    /// One for each record.
    Each(&'a StringArray),
    /// The distinct strings, and an index into them for each record. Some of them may belong to no record.
    Distinct {
        /// By record.
        numbers: &'a Int32Array,
        /// By number.
        values: &'a StringArray,
    },
}

impl<'a> Strings<'a> {
    /// Wraps a column of either representation.
    pub(crate) fn from_column(column: &'a dyn Array) -> Strings<'a> {
        match column.as_any().downcast_ref::<DictionaryArray<Int32Type>>() {
            Some(column) => Strings::Distinct { numbers: column.keys(), values: downcast(&**column.values()) },
            None => Strings::Each(downcast(column)),
        }
    }

    /// Which records have a string.
    #[inline]
    pub fn nulls(&self) -> Option<&'a NullBuffer> {
        match *self {
            Strings::Each(column) => column.nulls(),
            Strings::Distinct { numbers, .. } => numbers.nulls(),
        }
    }

    /// True when the record has a string.
    #[inline]
    pub fn is_valid(&self, row: usize) -> bool {
        self.nulls().is_none_or(|nulls| nulls.is_valid(row))
    }

    /// The strings that [`Strings::code`] indexes.
    #[inline]
    pub fn texts(&self) -> &'a StringArray {
        let (Strings::Each(texts) | Strings::Distinct { values: texts, .. }) = *self;
        texts
    }

    /// The index of the string of a record that has one. Records with the same index have the same string.
    #[inline]
    pub fn code(&self, row: usize) -> usize {
        match *self {
            Strings::Each(_) => row,
            Strings::Distinct { numbers, .. } => position(numbers.value(row)),
        }
    }

    /// The string of a record that has one.
    #[inline]
    pub fn value(&self, row: usize) -> &'a str {
        match *self {
            Strings::Each(column) => column.value(row),
            Strings::Distinct { numbers, values } => values.value(position(numbers.value(row))),
        }
    }
}

impl Strings<'_> {
    /// Bytes of the texts of the first `records` records.
    pub(crate) fn text_bytes(&self, records: usize) -> u64 {
        (0..records).filter(|row| self.is_valid(*row)).map(|row| self.value(row).len() as u64).sum()
    }
}

/// A record's index into the distinct strings. The reader of the file has checked its bounds.
#[inline]
fn position(number: i32) -> usize {
    usize::try_from(number).expect("places are counted from zero")
}
