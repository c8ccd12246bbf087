//! Dictionary encoding: the distinct values of a column, and an index into them for each value.

use super::values::{Kind, Values};
use crate::formats::part::column_values::LENGTH_BYTES;
use crate::formats::text_numbers::TextNumbers;
use arrow_array::types::Int32Type;
use arrow_array::{Array, DictionaryArray, StringArray};
use basics::TextHash;
use parquet::errors::{ParquetError, Result};
use std::collections::HashMap;

/// A column as dictionary indexes.
pub(super) struct NumberedColumn {
    /// One for each non-null value.
    pub(super) numbers: Vec<u32>,
    /// How many distinct values there are.
    pub(super) count: usize,
    /// The distinct values, laid out plainly.
    pub(super) bytes: Vec<u8>,
}

impl NumberedColumn {
    /// Sorts a dictionary of texts or doubles. Neighbours are then alike, so it compresses better.
    pub(super) fn sort(&mut self, values: &Values<'_>) {
        let mut entries = Vec::with_capacity(self.count);
        if matches!(values.kind, Kind::Texts(_)) {
            let mut rest = &self.bytes[..];
            while let Some(length) = rest.first_chunk() {
                let (entry, behind) = rest.split_at(LENGTH_BYTES + u32::from_le_bytes(*length) as usize);
                entries.push((entry, entries.len()));
                rest = behind;
            }
            entries.sort_unstable_by_key(|(entry, _)| &entry[LENGTH_BYTES..]);
        } else {
            let (doubles, _) = self.bytes.as_chunks::<{ size_of::<f64>() }>();
            entries.extend(doubles.iter().map(|double| double.as_slice()).zip(0..));
            entries.sort_unstable_by_key(|(entry, _)| entry.first_chunk().copied().map(u64::from_le_bytes));
        }
        assert_eq!(entries.len(), self.count, "only texts and doubles are sorted");
        let mut bytes = Vec::with_capacity(self.bytes.len());
        let mut renumbered = vec![0; self.count];
        for ((entry, old), new) in entries.into_iter().zip(0..) {
            bytes.extend(entry);
            renumbered[old] = new;
        }
        self.bytes = bytes;
        for number in &mut self.numbers {
            *number = renumbered[*number as usize];
        }
    }
}

/// Numbers the values in order of appearance; `None` when the dictionary would exceed `bytes_max`, unless the column
/// already has one.
pub(super) fn numbered(values: &Values<'_>, bytes_max: usize) -> Result<Option<NumberedColumn>> {
    Ok(match values.kind {
        Kind::Texts(texts) => by_text(values, bytes_max, |row| texts.value(row).as_bytes()),
        Kind::Binaries(binaries) => by_text(values, bytes_max, |row| binaries.value(row)),
        Kind::Distinct(distinct, texts) => Some(by_key(values, distinct, texts)?),
        Kind::Numbers(_) => by_number(values, bytes_max),
        Kind::Fixed(ids) => by_text(values, bytes_max, |row| ids.value(row)).map(|numbered| {
            // Values of a fixed width have no length prefix.
            let prefixed = numbered.bytes.chunks_exact(numbered.bytes.len().div_ceil(numbered.count.max(1)).max(1));
            NumberedColumn { bytes: prefixed.flat_map(|id| &id[LENGTH_BYTES..]).copied().collect(), ..numbered }
        }),
        Kind::Flags(_) => None,
    })
}

/// Each distinct text is looked up once, however many records have it; two may be the same.
fn by_key(values: &Values<'_>, distinct: &DictionaryArray<Int32Type>, texts: &StringArray) -> Result<NumberedColumn> {
    let mut table = Table::default();
    let mut numbers_of = vec![NO_NUMBER; texts.len()];
    let mut is_whole = true;
    let mut number = |key: i32| {
        let number = renumber(key, texts, &mut numbers_of, &mut table);
        is_whole &= number.is_some();
        number.unwrap_or(0)
    };
    let keys = distinct.keys().values();
    let numbers = match values.nulls() {
        None => keys.iter().map(|key| number(*key)).collect(),
        Some(nulls) => nulls.valid_indices().map(|row| number(keys[row])).collect(),
    };
    if !is_whole {
        return Err(ParquetError::General("a value is missing from the dictionary".to_owned()));
    }
    Ok(table.numbered(numbers))
}

/// Returns the number in `table` of the text with this key, if there is such a text. `known` caches the results.
#[inline]
fn renumber<'a>(key: i32, texts: &'a StringArray, known: &mut [u32], table: &mut Table<'a>) -> Option<u32> {
    let key = usize::try_from(key).ok()?;
    let number = known.get_mut(key)?;
    if *number == NO_NUMBER {
        if !texts.is_valid(key) {
            return None;
        }
        *number = table.number(texts.value(key).as_bytes());
    }
    Some(*number)
}

fn by_text<'v>(values: &Values<'v>, bytes_max: usize, value: impl Fn(usize) -> &'v [u8]) -> Option<NumberedColumn> {
    let mut table = Table::default();
    let mut numbers = Vec::with_capacity(values.len());
    for row in values.there(0..values.len()) {
        numbers.push(table.number(value(row)));
        if table.bytes.len() > bytes_max {
            return None;
        }
    }
    Some(table.numbered(numbers))
}

fn by_number(values: &Values<'_>, bytes_max: usize) -> Option<NumberedColumn> {
    let there = values.numbers();
    let (Some(first), Some(most)) = (there.first(), there.iter().max()) else {
        return Some(NumberedColumn { numbers: Vec::new(), count: 0, bytes: Vec::new() });
    };
    let mut distinct = 0;
    let mut bytes = Vec::new();
    let mut take = |value: u64| {
        values.put_numbers(&[value], &mut bytes);
        distinct += 1;
        distinct - 1
    };
    let numbers: Vec<u32> = if there.iter().all(|value| value == first) {
        vec![take(*first); there.len()]
    } else if let Some(positions) = usize::try_from(*most).ok().filter(|most| *most < POSITIONS_MAX) {
        let mut numbers_of = vec![NO_NUMBER; positions + 1];
        there
            .iter()
            .map(|value| {
                let number = &mut numbers_of[usize::try_from(*value).unwrap_or(positions)];
                if *number == NO_NUMBER {
                    *number = take(*value);
                }
                *number
            })
            .collect()
    } else {
        let mut known: HashMap<u64, u32, TextHash> = HashMap::default();
        there.iter().map(|value| *known.entry(*value).or_insert_with(|| take(*value))).collect()
    };
    let count = usize::try_from(distinct).ok()?;
    (bytes.len() <= bytes_max).then_some(NumberedColumn { numbers, count, bytes })
}

/// Numbers below this one are looked up in a direct-indexed table.
const POSITIONS_MAX: usize = 1 << 16;
const NO_NUMBER: u32 = u32::MAX;

/// Distinct texts, numbered in order of appearance.
#[derive(Default)]
struct Table<'a> {
    known: TextNumbers<'a>,
    bytes: Vec<u8>,
}

impl<'a> Table<'a> {
    fn number(&mut self, text: &'a [u8]) -> u32 {
        let (number, is_new) = self.known.number(text);
        if is_new {
            super::values::put_text(text, &mut self.bytes);
        }
        number
    }

    fn numbered(self, numbers: Vec<u32>) -> NumberedColumn {
        NumberedColumn { numbers, count: self.known.count(), bytes: self.bytes }
    }
}
