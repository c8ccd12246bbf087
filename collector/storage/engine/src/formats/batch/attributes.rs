//! Reads the attributes of a batch. How they are stored is described in [`crate::formats::attributes`].

use super::{Batch, Columns, KeyEntries};
use crate::formats::attributes::{AttributeColumn, IN_REST, RestColumn, Strings, downcast};
use crate::limits::KEY_READS_MAX;
use arrow_array::BinaryArray;
use model::{Attributes, ValueKind};

impl Batch {
    /// The columns of a key: none, or one for each type that is frequent.
    pub fn attribute_columns<'a>(&'a self, key: &'a str) -> impl Iterator<Item = AttributeColumn<'a>> {
        let found = self.typed_keys().iter().enumerate().filter(move |(_, typed)| *typed.key == *key);
        found.map(|(number, _)| self.typed_column(number))
    }

    /// The key of each typed column, by number. Reads no column.
    pub fn typed_column_keys(&self) -> impl Iterator<Item = &str> {
        self.typed_keys().iter().map(|typed| &*typed.key)
    }

    /// All columns of strings, whatever their key.
    pub fn string_attribute_columns(&self) -> impl Iterator<Item = Strings<'_>> {
        let numbers = self.typed_keys().iter().enumerate().filter(|(_, typed)| typed.kind == ValueKind::Str);
        numbers.filter_map(|(number, _)| match self.typed_column(number) {
            AttributeColumn::Str(column) => Some(column),
            AttributeColumn::Bool(_) | AttributeColumn::Int(_) | AttributeColumn::Double(_) => None,
        })
    }

    /// All columns of integers and doubles, whatever their key.
    pub fn number_attribute_columns(&self) -> impl Iterator<Item = AttributeColumn<'_>> {
        let numbers = self
            .typed_keys()
            .iter()
            .enumerate()
            .filter(|(_, typed)| matches!(typed.kind, ValueKind::Int | ValueKind::Double));
        numbers.map(|(number, _)| self.typed_column(number))
    }

    /// The attributes without a column of their own.
    pub fn rest(&self) -> RestColumn<'_> {
        RestColumn::new(self.column(self.attribute_layout().rest))
    }

    /// Like [`Batch::rest`], for a caller that looks only for one key, and for the maps and lists that the key leads into.
    ///
    /// The entries of other keys may be missing, so the numbers of entries are valid only in the result.
    pub fn rest_with_key(&self, key: &str) -> RestColumn<'_> {
        let Columns::Stored(stored) = &self.columns else { return self.rest() };
        if self.has_read(self.attribute_layout().rest) {
            return self.rest();
        }
        let mut read_count = 0;
        for slot in &stored.key_entries {
            let entries = slot.get_or_init(|| {
                let is_present = stored.group.may_have_in_list(key);
                let is_read_alone = !is_present || read_count < KEY_READS_MAX;
                let column = if is_read_alone { stored.group.entries_with_key(key) } else { None };
                KeyEntries { key: key.into(), is_present, column }
            });
            read_count += usize::from(entries.is_present);
            if *entries.key == *key {
                let Some(column) = &entries.column else { break };
                return RestColumn::with_only_key(column, &entries.key);
            }
        }
        self.rest()
    }

    /// The attributes of a record as they were sent.
    pub fn attributes(&self, row: usize) -> Attributes {
        let rest = self.rest();
        let mut in_rest = rest.entries(row);
        let order = self.attribute_order(row);
        let mut attributes = Attributes::with_capacity(order.len());
        for number in order {
            if *number == IN_REST {
                // The list has as many entries as `order` names, unless the part is damaged.
                let Some(entry) = in_rest.next() else { continue };
                attributes.push((rest.key(entry).into(), rest.value(entry)));
            } else {
                let number = usize::from(*number);
                let column = self.typed_column(number);
                // A value that `order` names but that is missing also means damage.
                if column.is_present(row) {
                    attributes.push((self.typed_keys()[number].key.clone(), column.value(row)));
                }
            }
        }
        attributes
    }

    /// The columns that hold a record's attributes, in the order sent.
    pub(crate) fn attribute_order(&self, row: usize) -> &[u8] {
        downcast::<BinaryArray>(self.column(self.attribute_layout().order)).value(row)
    }

    /// How many records have a value in a typed column.
    pub(crate) fn typed_count(&self, number: usize) -> usize {
        let column = self.column(self.attribute_layout().first_typed + number);
        column.len() - column.null_count()
    }

    /// The typed column of this number.
    pub fn typed_column(&self, number: usize) -> AttributeColumn<'_> {
        let column = self.column(self.attribute_layout().first_typed + number);
        match self.typed_keys()[number].kind {
            ValueKind::Str => AttributeColumn::Str(Strings::from_column(column)),
            ValueKind::Bool => AttributeColumn::Bool(downcast(column)),
            ValueKind::Int => AttributeColumn::Int(downcast(column)),
            ValueKind::Double => AttributeColumn::Double(downcast(column)),
            ValueKind::Empty | ValueKind::Bytes | ValueKind::Array | ValueKind::Map => {
                unreachable!("only scalars get a column of their own")
            }
        }
    }
}
