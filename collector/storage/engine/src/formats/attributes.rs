//! Stores attributes in columns: one nullable column for each frequent pair of key and type, one list column for the
//! rest.
//!
//! Always true:
//! - nothing is lost or retyped, and the original order is preserved: the column `order` holds, for each record, one
//!   byte for each of its attributes, which names the column of its value ([`IN_REST`] for the next one in the list);
//! - if a record has several attributes with one key, only the first may be in a column; the others are in the list. So
//!   a lookup uses the first in the list when no column of that key has a value;
//! - an integer and a double of one key are two columns.
//!
//! Start at [`AttributeEntries`] for writing, at [`AttributeColumn`] for reading.

pub(crate) mod encode;
mod entries;
mod spellings;
mod strings;
pub(crate) mod typed;

use crate::limits::SEARCHED_KEY_BYTES_MAX;
use arrow_array::{Array, BooleanArray, Float64Array, Int64Array, ListArray, StringArray, StructArray};
use arrow_array::{UInt8Array, UInt64Array};
use arrow_schema::{DataType, Field, Fields};
use memchr::memmem;
use model::{Value, ValueKind};
use std::ops::Range;

pub(crate) use encode::{EncodedColumns, encode};
pub use entries::{AttributeEntries, AttributeEntry};
pub(crate) use spellings::Spellings;
pub use strings::Strings;

/// In the column `order`: the value is in the list.
pub(crate) const IN_REST: u8 = u8::MAX;

/// The values of one key and type; null where a record has none.
#[derive(Debug, Clone, Copy)]
pub enum AttributeColumn<'a> {
    /// Strings.
    Str(Strings<'a>),
    /// Bools.
    Bool(&'a BooleanArray),
    /// Integers.
    Int(&'a Int64Array),
    /// Doubles.
    Double(&'a Float64Array),
}

/// The list column: for each record the attributes without a column of their own, in the order sent.
#[derive(Debug, Clone, Copy)]
pub struct RestColumn<'a> {
    offsets: &'a [i32],
    keys: &'a StringArray,
    kinds: &'a [u8],
    bits: &'a [u64],
    texts: &'a StringArray,
    /// The key of all entries, if only those of one key were read.
    only_key: Option<&'a str>,
}

/// An entry of the list column, and its record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RowEntry {
    /// The number of the record.
    pub row: usize,
    /// The number of the entry.
    pub entry: usize,
}

/// Which column of a batch holds which key and type.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct TypedKey {
    pub(crate) key: Box<str>,
    pub(crate) kind: ValueKind,
}

/// The columns after a batch's own ones, in this order; the typed ones follow.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AttributeLayout {
    pub(crate) order: usize,
    pub(crate) rest: usize,
    pub(crate) first_typed: usize,
}

impl<'a> AttributeColumn<'a> {
    /// True when the record has this attribute with this type.
    #[inline]
    pub fn is_present(&self, row: usize) -> bool {
        self.nulls().is_none_or(|nulls| nulls.is_valid(row))
    }

    /// Which records have a value; `None` for all.
    #[inline]
    pub fn nulls(&self) -> Option<&'a arrow_buffer::NullBuffer> {
        match *self {
            AttributeColumn::Str(column) => column.nulls(),
            AttributeColumn::Bool(column) => column.nulls(),
            AttributeColumn::Int(column) => column.nulls(),
            AttributeColumn::Double(column) => column.nulls(),
        }
    }

    /// The value of a record that has it.
    pub fn value(&self, row: usize) -> Value {
        match self {
            AttributeColumn::Str(column) => Value::Str(column.value(row).into()),
            AttributeColumn::Bool(column) => Value::Bool(column.value(row)),
            AttributeColumn::Int(column) => Value::Int(column.value(row)),
            AttributeColumn::Double(column) => Value::Double(column.value(row)),
        }
    }

    /// The value of a record that has it, as bits and text (see [`AttributeEntry`]).
    pub(crate) fn parts(&self, row: usize) -> (u64, &'a str) {
        match self {
            AttributeColumn::Str(column) => (0, column.value(row)),
            AttributeColumn::Bool(column) => (u64::from(column.value(row)), ""),
            AttributeColumn::Int(column) => (column.value(row).cast_unsigned(), ""),
            AttributeColumn::Double(column) => (column.value(row).to_bits(), ""),
        }
    }
}

impl<'a> RestColumn<'a> {
    /// Panics unless the column is a list of [`rest_entry`].
    pub(crate) fn new(column: &'a dyn Array) -> RestColumn<'a> {
        let list = downcast::<ListArray>(column);
        let columns = downcast::<StructArray>(list.values());
        RestColumn {
            offsets: list.value_offsets(),
            keys: downcast(columns.column(0)),
            kinds: downcast::<UInt8Array>(columns.column(1)).values(),
            bits: downcast::<UInt64Array>(columns.column(2)).values(),
            texts: downcast(columns.column(3)),
            only_key: None,
        }
    }

    /// Like [`RestColumn::new`], for a column whose entries all have this key.
    pub(crate) fn with_only_key(column: &'a dyn Array, key: &'a str) -> RestColumn<'a> {
        RestColumn { only_key: Some(key), ..RestColumn::new(column) }
    }

    /// The entries of consecutive records that have this key, in order.
    pub fn find_key(&self, rows: Range<usize>, key: &str) -> Vec<RowEntry> {
        let mut row = rows.start;
        let all = self.entries_of_rows(rows);
        let entries: Vec<usize> = if self.only_key == Some(key) {
            all.collect()
        } else if key.is_empty() || key.len() > SEARCHED_KEY_BYTES_MAX {
            all.filter(|entry| self.key(*entry) == key).collect()
        } else {
            self.search_keys(all, key)
        };
        let mut found = Vec::with_capacity(entries.len());
        for entry in entries {
            while entry_index(self.offsets[row + 1]) <= entry {
                row += 1;
            }
            found.push(RowEntry { row, entry });
        }
        found
    }

    /// The entries that have a key, which is not empty. One search through the bytes of all keys is quicker than a comparison
    /// for each.
    fn search_keys(&self, entries: Range<usize>, key: &str) -> Vec<usize> {
        let mut found = Vec::new();
        let finder = memmem::Finder::new(key);
        let start = |entry: usize| entry_index(self.keys.value_offsets()[entry]);
        let bytes = &self.keys.value_data()[..start(entries.end)];
        let mut entry = entries.start;
        while let Some(distance) = finder.find(&bytes[start(entry)..]) {
            let position = start(entry) + distance;
            while start(entry + 1) <= position {
                entry += 1;
            }
            // The bytes may also be a part of a longer key, or span two keys.
            if start(entry) == position && start(entry + 1) == position + key.len() {
                found.push(entry);
            }
            entry += 1;
        }
        found
    }

    /// How many entries all records have here.
    pub fn len(&self) -> usize {
        self.kinds.len()
    }

    /// True when no record has anything here.
    pub fn is_empty(&self) -> bool {
        self.kinds.is_empty()
    }

    /// The entries of a record.
    pub fn entries(&self, row: usize) -> Range<usize> {
        entry_index(self.offsets[row])..entry_index(self.offsets[row + 1])
    }

    /// The entries of consecutive records.
    pub fn entries_of_rows(&self, rows: Range<usize>) -> Range<usize> {
        entry_index(self.offsets[rows.start])..entry_index(self.offsets[rows.end])
    }

    /// True when a record has an entry.
    #[inline]
    pub fn has_entries(&self, row: usize) -> bool {
        self.offsets[row] != self.offsets[row + 1]
    }

    /// The key of an entry.
    pub fn key(&self, entry: usize) -> &'a str {
        self.keys.value(entry)
    }

    /// The type of an entry's value.
    pub fn kind(&self, entry: usize) -> ValueKind {
        ValueKind::from_byte(self.kinds[entry]).expect("encode writes known kinds")
    }

    /// The plain text of a string, the text form of bytes, arrays and maps, else empty.
    pub fn text(&self, entry: usize) -> &'a str {
        self.texts.value(entry)
    }

    /// [`RestColumn::text`] for all entries.
    pub fn texts(&self) -> &'a StringArray {
        self.texts
    }

    /// The value of an entry.
    pub fn value(&self, entry: usize) -> Value {
        let bits = self.bits[entry];
        match self.kind(entry) {
            ValueKind::Empty => Value::Empty,
            ValueKind::Str => Value::Str(self.text(entry).into()),
            ValueKind::Bool => Value::Bool(bits != 0),
            ValueKind::Int => Value::Int(bits.cast_signed()),
            ValueKind::Double => Value::Double(f64::from_bits(bits)),
            ValueKind::Bytes | ValueKind::Array | ValueKind::Map => from_text_form(self.text(entry)),
        }
    }

    pub(crate) fn parts(&self, entry: usize) -> (u64, &'a str) {
        (self.bits[entry], self.text(entry))
    }
}

/// Parses the text form that a decoder wrote. Only a file from another writer can hold a text that does not parse; it
/// is returned as a string rather than lost.
fn from_text_form(text: &str) -> Value {
    Value::parse_text_form(text).unwrap_or_else(|| Value::Str(text.into()))
}

/// An entry of the list column, named as the specification of Parquet names the elements of lists.
pub(crate) fn rest_entry() -> Field {
    Field::new("element", DataType::Struct(rest_fields()), false)
}

/// The fields of an entry in the list column.
pub(crate) fn rest_fields() -> Fields {
    Fields::from(vec![
        Field::new("key", DataType::Utf8, false),
        Field::new("kind", DataType::UInt8, false),
        Field::new("bits", DataType::UInt64, false),
        Field::new("text", DataType::Utf8, false),
    ])
}

pub(crate) fn entry_index(offset: i32) -> usize {
    usize::try_from(offset).expect("offsets are not negative")
}

/// Casts a column to the type of its field.
pub(crate) fn downcast<T: Array + 'static>(column: &dyn Array) -> &T {
    column.as_any().downcast_ref().expect("a column has the type of its field")
}

#[cfg(test)]
mod tests;
