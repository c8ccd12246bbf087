//! The characters that occur in the string attributes of a row group, column by column. With them a search for a piece
//! of an id skips columns of names, and a search for a word skips columns of numbers.

use crate::formats::attributes::{Strings, downcast};
use crate::formats::batch::Batch;
use arrow_array::types::Int32Type;
use arrow_array::{Array, ArrayRef, DictionaryArray, ListArray, StringArray, StructArray};
use arrow_buffer::BooleanBuffer;
use arrow_schema::DataType;
use model::ValueKind;
use text_index::CharacterSet;

/// The characters of each column; empty for a column without strings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ColumnCharacters {
    /// Of the list of attributes without a column of their own, in their text form.
    pub(crate) rest: CharacterSet,
    /// Of the typed columns, in their order.
    pub(crate) typed: Vec<CharacterSet>,
}

/// The index of the text field in an entry of the list.
const REST_TEXT: usize = 3;
const SET_BYTES: usize = 8;

impl ColumnCharacters {
    /// Collects the characters of a row group that is about to be written, from its list and its typed columns.
    pub(crate) fn new(rest: &ArrayRef, typed: &[ArrayRef]) -> ColumnCharacters {
        let entries = downcast::<StructArray>(downcast::<ListArray>(&**rest).values());
        let typed = typed.iter().map(|column| match column.data_type() {
            // Every dictionary value belongs to some record.
            DataType::Dictionary(..) => texts(downcast(&**downcast::<DictionaryArray<Int32Type>>(&**column).values())),
            DataType::Utf8 => texts(downcast(&**column)),
            _ => CharacterSet::default(),
        });
        ColumnCharacters { rest: texts(downcast(entries.column(REST_TEXT))), typed: typed.collect() }
    }

    /// Rearranges the sets for another part. `positions` maps each column to its number there.
    pub(crate) fn placed(&self, positions: &[u8], count: usize) -> ColumnCharacters {
        let mut typed = vec![CharacterSet::default(); count];
        for (characters, index) in self.typed.iter().zip(positions) {
            if let Some(index) = typed.get_mut(usize::from(*index)) {
                *index = *characters;
            }
        }
        ColumnCharacters { rest: self.rest, typed }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        std::iter::once(&self.rest).chain(&self.typed).flat_map(|set| set.bits().to_le_bytes()).collect()
    }

    /// `None` unless the bytes describe a row group with `typed` typed columns.
    pub(crate) fn decode(bytes: &[u8], typed: usize) -> Option<ColumnCharacters> {
        let (sets, []) = bytes.as_chunks::<SET_BYTES>() else { return None };
        let mut sets = sets.iter().map(|bits| CharacterSet::from_bits(u64::from_le_bytes(*bits)));
        let rest = sets.next()??;
        let typed_sets = sets.collect::<Option<Vec<_>>>()?;
        (typed_sets.len() == typed).then_some(ColumnCharacters { rest, typed: typed_sets })
    }
}

/// The characters of a column's texts, which are contiguous in memory.
fn texts(column: &StringArray) -> CharacterSet {
    let ends = column.value_offsets();
    CharacterSet::from_bytes(&column.value_data()[offset_index(ends.first())..offset_index(ends.last())])
}

/// Converts an Arrow offset to an index. A missing offset is zero.
fn offset_index(end: Option<&i32>) -> usize {
    end.and_then(|end| usize::try_from(*end).ok()).unwrap_or_default()
}

/// A typed column of strings, which is read on first use.
#[derive(Debug, Clone, Copy)]
pub struct StringColumn<'a> {
    batch: &'a Batch,
    number: usize,
}

impl<'a> StringColumn<'a> {
    /// Its distinct strings, without reading which record has which: if none of them matches, the column need not be
    /// read. `None` when the column has no dictionary, or that is unknown.
    pub fn distinct(self) -> Option<&'a StringArray> {
        self.batch.distinct_strings(self.number)
    }

    /// For each record whether its string is one of these. This takes a fraction of the time of reading the column, for
    /// each of the texts. `None` when the column is in memory, or must be read.
    pub fn equal_to(self, texts: &[Box<str>]) -> Option<BooleanBuffer> {
        let index = self.batch.attribute_layout().first_typed + self.number;
        let group = self.batch.group()?;
        if self.batch.has_read(index) {
            return None;
        }
        group.equal_in(group.file_layout().for_batch_column(index), texts)
    }

    /// Its strings, by record.
    pub fn strings(self) -> Strings<'a> {
        Strings::from_column(self.batch.column(self.batch.attribute_layout().first_typed + self.number))
    }
}

impl Batch {
    /// The columns of strings in which each of these folded characters occurs, as far as that is known.
    pub fn string_columns_with(&self, folded: CharacterSet) -> impl Iterator<Item = StringColumn<'_>> {
        let strings = self.typed_keys().iter().enumerate().filter(|(_, typed)| typed.kind == ValueKind::Str);
        let numbers = strings.map(|(number, _)| number).filter(move |number: &usize| {
            self.group().is_none_or(|group| group.may_hold_characters(Some(*number), folded))
        });
        numbers.map(|number| StringColumn { batch: self, number })
    }

    /// The typed column of this number, if it is one of strings.
    pub fn string_column(&self, number: usize) -> Option<StringColumn<'_>> {
        let is_of_strings = self.typed_keys().get(number)?.kind == ValueKind::Str;
        is_of_strings.then_some(StringColumn { batch: self, number })
    }

    /// False when one of these folded characters occurs in no attribute without a column of its own.
    pub fn may_rest_have(&self, folded: CharacterSet) -> bool {
        self.group().is_none_or(|group| group.may_hold_characters(None, folded))
    }
}

#[cfg(test)]
mod tests;
