//! Reads attributes that hold text or integers, without copying them.

use engine::{AttributeColumn, Batch, KeyLocation, RestColumn};
use model::{Value, ValueKind};

/// The columns of a batch that hold some attributes.
pub(crate) struct TextAttributes<'a, const N: usize> {
    keys: [&'static str; N],
    /// Each with the index of its key.
    typed: Vec<(usize, AttributeColumn<'a>)>,
    /// `None` when the index shows that it has none of the keys.
    rest: Option<RestColumn<'a>>,
}

impl<'a, const N: usize> TextAttributes<'a, N> {
    /// Reads the columns.
    pub(crate) fn new(batch: &'a Batch, keys: [&'static str; N]) -> TextAttributes<'a, N> {
        let mut typed = Vec::new();
        for (number, key) in keys.into_iter().enumerate() {
            typed.extend(batch.attribute_columns(key).map(|column| (number, column)));
        }
        let needs_rest = keys.iter().any(|key| matches!(batch.key_location(key), Some(KeyLocation::Anywhere) | None));
        TextAttributes { keys, typed, rest: needs_rest.then(|| batch.rest()) }
    }

    /// The text of each attribute of a record; empty where it has none.
    pub(crate) fn texts(&self, row: usize) -> [&'a str; N] {
        let mut found = [""; N];
        for (number, column) in self.typed.iter().filter(|(_, column)| column.is_present(row)) {
            if let AttributeColumn::Str(texts) = column {
                found[*number] = texts.value(row);
            }
        }
        let Some(rest) = &self.rest else { return found };
        for entry in rest.entries(row).filter(|entry| rest.kind(*entry) == ValueKind::Str) {
            let number = self.keys.iter().position(|key| *key == rest.key(entry));
            if let Some(number) = number.filter(|number| found[*number].is_empty()) {
                found[number] = rest.text(entry);
            }
        }
        found
    }

    /// The integer of each attribute of a record.
    pub(crate) fn integers(&self, row: usize) -> [Option<i64>; N] {
        let mut found = [None; N];
        for (number, column) in self.typed.iter().filter(|(_, column)| column.is_present(row)) {
            if let AttributeColumn::Int(integers) = column {
                found[*number] = Some(integers.value(row));
            }
        }
        let Some(rest) = &self.rest else { return found };
        for entry in rest.entries(row).filter(|entry| rest.kind(*entry) == ValueKind::Int) {
            if let Some(number) = self.keys.iter().position(|key| *key == rest.key(entry))
                && let Value::Int(integer) = rest.value(entry)
            {
                found[number].get_or_insert(integer);
            }
        }
        found
    }
}
