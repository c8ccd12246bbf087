//! Builds one typed column of a batch in memory.
//!
//! Strings that repeat get a dictionary. They are then hashed once, while the request is still in the processor's cache, and
//! the head, the seal and queries work on their numbers.

use super::AttributeEntry;
use crate::formats::text_numbers::Ends;
use arrow_array::builder::{ArrayBuilder, StringBuilder};
use arrow_array::types::Int32Type;
use arrow_array::{ArrayRef, BooleanArray, DictionaryArray, Float64Array, Int32Array, Int64Array};
use arrow_buffer::{BooleanBufferBuilder, NullBuffer};
use model::ValueKind;
use std::sync::Arc;

/// A value, and the row of its record.
pub(crate) type Cell<'a> = (usize, &'a AttributeEntry<'a>);

/// For fewer strings a dictionary takes more memory than it saves.
const DICTIONARY_VALUES_MIN: usize = 64;
/// A dictionary is given up when it has more strings than this, plus a third of those that were seen.
const DISTINCT_AT_FIRST: usize = 48;
/// It is also given up when a look-up passes this many slots, so that chosen collisions cost little.
const PROBES_MAX: usize = 12;

/// The column of `records` records. The rows of the cells ascend.
pub(crate) fn typed_column(kind: ValueKind, records: usize, cells: &[Cell<'_>]) -> ArrayRef {
    match kind {
        ValueKind::Bool => {
            Arc::new(BooleanArray::new(spread(records, cells, |bits| bits != 0).into(), nulls(records, cells)))
        }
        ValueKind::Int => {
            Arc::new(Int64Array::new(spread(records, cells, u64::cast_signed).into(), nulls(records, cells)))
        }
        ValueKind::Double => {
            Arc::new(Float64Array::new(spread(records, cells, f64::from_bits).into(), nulls(records, cells)))
        }
        ValueKind::Str | ValueKind::Empty | ValueKind::Bytes | ValueKind::Array | ValueKind::Map => {
            with_dictionary(records, cells).unwrap_or_else(|| plain(records, cells))
        }
    }
}

fn nulls(records: usize, cells: &[Cell<'_>]) -> Option<NullBuffer> {
    (cells.len() < records).then(|| {
        let mut valid = BooleanBufferBuilder::new(records);
        valid.append_n(records, false);
        for (row, _) in cells {
            valid.set_bit(*row, true);
        }
        NullBuffer::new(valid.finish())
    })
}

fn spread<T: Copy + Default>(records: usize, cells: &[Cell<'_>], of_bits: impl Fn(u64) -> T) -> Vec<T> {
    let mut values = vec![T::default(); records];
    for (row, entry) in cells {
        values[*row] = of_bits(entry.bits);
    }
    values
}

fn plain(records: usize, cells: &[Cell<'_>]) -> ArrayRef {
    let mut texts = StringBuilder::with_capacity(records, cells.iter().map(|(_, entry)| entry.text.len()).sum());
    for (row, entry) in cells {
        pad_to(&mut texts, *row);
        texts.append_value(entry.text);
    }
    pad_to(&mut texts, records);
    Arc::new(texts.finish())
}

/// Appends nulls until `row` is the next row.
fn pad_to(texts: &mut StringBuilder, row: usize) {
    if texts.len() < row {
        texts.append_nulls(row - texts.len());
    }
}

/// `None` when the strings are few, or too many of them differ.
fn with_dictionary(records: usize, cells: &[Cell<'_>]) -> Option<ArrayRef> {
    if cells.len() < DICTIONARY_VALUES_MIN {
        return None;
    }
    // Each slot has a number plus one, or 0. At most a quarter of them are used.
    let mut slots = vec![0u16; (4 * (DISTINCT_AT_FIRST + cells.len() / 3)).next_power_of_two()];
    let mask = slots.len() - 1;
    let mut distinct: Vec<(Ends, &str)> = Vec::with_capacity(DISTINCT_AT_FIRST);
    let mut numbers = vec![0; records];
    for (seen, (row, entry)) in cells.iter().enumerate() {
        let text = entry.text;
        let ends = Ends::from_text(entry.text.as_bytes());
        let first = ends.hash_with_middle(text.as_bytes());
        let mut probes = (0..PROBES_MAX).map(|probe| (first + probe * (probe + 1) / 2) & mask);
        // Probing ends at a free slot, or at the slot of the same text.
        let slot = probes.find(|slot| {
            let Some(number) = slots[*slot].checked_sub(1) else { return true };
            let (known_ends, known) = &distinct[usize::from(number)];
            *known_ends == ends && (ends.are_all() || *known == text)
        })?;
        if slots[slot] == 0 {
            if distinct.len() >= DISTINCT_AT_FIRST + seen / 3 {
                return None;
            }
            distinct.push((ends, text));
            slots[slot] = u16::try_from(distinct.len()).ok()?;
        }
        numbers[*row] = i32::from(slots[slot]) - 1;
    }
    let mut values = StringBuilder::with_capacity(distinct.len(), distinct.iter().map(|(_, text)| text.len()).sum());
    for (_, text) in &distinct {
        values.append_value(text);
    }
    let numbers = Int32Array::new(numbers.into(), nulls(records, cells));
    Some(Arc::new(DictionaryArray::<Int32Type>::new(numbers, Arc::new(values.finish()))))
}
