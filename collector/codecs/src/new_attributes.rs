//! Inserts attributes into decoded spans, for what the collector has found out about them.

use model::{AddedAttribute, AddedAttributes, AttributeRows, DecodedRecords, TextColumn, ValueKind};

/// An attribute for the span in `row`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NewAttribute<'t> {
    pub(crate) row: usize,
    pub(crate) key: NewKey,
    pub(crate) value: NewValue<'t>,
}

/// The value of a new attribute.
#[derive(Debug, Clone, Copy)]
pub(crate) enum NewValue<'t> {
    Text(&'t str),
    Int(i64),
}

impl<'t> NewAttribute<'t> {
    /// An attribute whose value is a string.
    pub(crate) fn text(row: usize, key: NewKey, text: &'t str) -> NewAttribute<'t> {
        NewAttribute { row, key, value: NewValue::Text(text) }
    }

    fn text_bytes(&self) -> usize {
        match self.value {
            NewValue::Text(text) => text.len(),
            NewValue::Int(_) => 0,
        }
    }
}

/// The key of a new attribute, which also decides its place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NewKey {
    /// It follows the attributes that were sent, and is shown among them.
    Own(&'static str),
    /// It follows the span's other fields, so it must come after them in [`AddedAttribute::ALL`].
    Field(AddedAttribute),
}

/// Inserts attributes, which are sorted by row and then by place. This copies all attributes of the batch, unless `new` is empty.
pub(crate) fn insert(batch: &mut DecodedRecords, new: &[NewAttribute<'_>]) {
    if new.is_empty() {
        return;
    }
    let mut sent = std::mem::take(&mut batch.attributes);
    let entries = sent.key.len() + new.len();
    let text_bytes = sent.text.as_parts().0.len() + new.iter().map(NewAttribute::text_bytes).sum::<usize>();
    let rows = &mut batch.attributes;
    *rows = AttributeRows {
        keys: std::mem::take(&mut sent.keys),
        ends: Vec::with_capacity(sent.ends.len()),
        key: Vec::with_capacity(entries),
        kind: Vec::with_capacity(entries),
        bits: Vec::with_capacity(entries),
        text: TextColumn::with_capacity(entries, text_bytes),
    };
    let mut values = sent.key.iter().zip(&sent.kind).zip(&sent.bits).zip(sent.text.iter());
    let mut new = new.iter().peekable();
    let mut numbers = Vec::new();
    for (row, added) in batch.spans.added.iter_mut().enumerate() {
        let fields = AddedAttributes(*added).count();
        for (count, are_fields) in [(sent.entries(row).len().saturating_sub(fields), false), (fields, true)] {
            for (((key, kind), bits), text) in values.by_ref().take(count) {
                push(rows, *key, *kind, *bits, text);
            }
            while let Some(attribute) =
                new.next_if(|attribute| attribute.row == row && (are_fields || matches!(attribute.key, NewKey::Own(_))))
            {
                let key = field_number(attribute.key, &mut rows.keys, &mut numbers);
                match attribute.value {
                    NewValue::Text(text) => push(rows, key, ValueKind::Str, 0, text),
                    NewValue::Int(number) => push(rows, key, ValueKind::Int, number.cast_unsigned(), ""),
                }
                if let NewKey::Field(field) = attribute.key {
                    *added = AddedAttributes(*added).with(field).0;
                }
            }
        }
        rows.ends.push(narrow(rows.key.len()));
    }
}

/// The number of a key in `keys`, where it is added if need be. `known` has the few that were looked up before.
fn field_number(key: NewKey, keys: &mut Vec<Box<str>>, known: &mut Vec<(NewKey, u32)>) -> u32 {
    if let Some((_, number)) = known.iter().find(|(other, _)| *other == key) {
        return *number;
    }
    let text = match key {
        NewKey::Own(text) => text,
        NewKey::Field(field) => field.key(),
    };
    let number = narrow(keys.iter().position(|other| **other == *text).unwrap_or_else(|| {
        keys.push(text.into());
        keys.len() - 1
    }));
    known.push((key, number));
    number
}

fn push(rows: &mut AttributeRows, key: u32, kind: ValueKind, bits: u64, text: &str) {
    rows.key.push(key);
    rows.kind.push(kind);
    rows.bits.push(bits);
    rows.text.push(text);
}

fn narrow(number: usize) -> u32 {
    u32::try_from(number).expect("a request is too short to hold 2^32 attributes")
}
