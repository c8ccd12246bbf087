//! Counts of records, computed when their part is written: by stream and the counted columns of the layout, and by
//! service, these columns and the value of one attribute.
//!
//! A query that needs nothing else (how many records a service has, of which levels, the most frequent routes) reads a
//! few thousand rows instead of all records. A row looks like a record ([`Rollup::batch`]), so the code that filters
//! records filters it too.
//!
//! Always true:
//! - a piece of a rollup counts each record of its row groups once, or is marked as not counted;
//! - all of it is derived from the records: where it is missing, damaged or was too large, records are read;
//! - a merge counts again, so that no trace of deleted records remains.
//!
//! Start at [`RollupCounter`] for writing, at [`Part::rollup`] for reading.
//!
//! [`Part::rollup`]: crate::Part::rollup

mod count;
mod keys;
mod stored;

use crate::formats::attributes::TypedKey;
use crate::formats::batch::Batch;
use crate::formats::layout::Layout;
use crate::formats::part::group_facts::{self, GroupFacts};
use arrow_array::types::Int32Type;
use arrow_array::{
    ArrayRef, BooleanArray, DictionaryArray, Float64Array, Int32Array, Int64Array, StringArray, UInt8Array,
};
use arrow_schema::DataType;
use basics::Timestamp;
use model::{Stream, TimeRange, ValueKind};
use std::ops::Range;
use std::sync::Arc;
use stored::{StoredPiece, StoredRollup, StoredSlot};

pub(crate) use count::{CountedColumns, RollupCounter, StoredCounts};
pub(crate) use keys::OtherKeys;

/// Precomputed counts of records.
#[derive(Debug)]
pub struct Rollup {
    batch: Batch,
    pieces: Vec<RollupPiece>,
}

/// Consecutive row groups that were counted together.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RollupPiece {
    /// The row groups, by number in the part.
    pub groups: Range<usize>,
    /// The records by time, oldest first. `None` when they were not counted.
    pub slots: Option<Vec<RollupSlot>>,
}

/// How many records of one time slot each row stands for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RollupSlot {
    /// A range that contains their times.
    pub times: TimeRange,
    /// Rows of the rollup's batch, ascending, each with its number of records.
    pub counts: Vec<(u32, u32)>,
}

/// Where a part stores the values of an attribute key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyLocation {
    /// In streams alone, if anywhere: no record has it itself.
    Streams,
    /// In the typed column of this number and nowhere else, streams included.
    Column(usize),
    /// In several places, or unknown: each record must be checked.
    Anywhere,
}

impl Rollup {
    /// The rows: a batch whose records have the stream, the counted columns and the attribute of the rollup. All other
    /// columns are empty and meaningless.
    pub fn batch(&self) -> &Batch {
        &self.batch
    }

    /// All row groups of the part, in order.
    pub fn pieces(&self) -> &[RollupPiece] {
        &self.pieces
    }

    /// What it takes in memory.
    pub fn memory_bytes(&self) -> u64 {
        let slots = self.pieces.iter().filter_map(|piece| piece.slots.as_ref()).flatten();
        let entries: usize = slots.clone().map(|slot| slot.counts.len()).sum();
        let lists = self.pieces.len() * size_of::<RollupPiece>() + slots.count() * size_of::<RollupSlot>();
        self.batch.memory_bytes() + (entries * size_of::<(u32, u32)>() + lists) as u64
    }

    /// Reads the stored form; `None` for bytes that are not those of this part.
    pub(crate) fn decode(
        bytes: &[u8],
        layout: &Layout,
        typed: Option<&TypedKey>,
        streams: &Arc<[Arc<Stream>]>,
        groups: &[GroupFacts],
    ) -> Option<Rollup> {
        let table = StoredRollup::decode(bytes)?;
        let counted: Vec<usize> = layout.counted().collect();
        if table.rows.is_empty() || table.own.iter().any(|values| values.len() != counted.len()) {
            return None;
        }
        if table.rows.iter().any(|row| row.stream as usize >= streams.len()) {
            return None;
        }
        let mut pieces = Vec::with_capacity(table.pieces.len());
        let mut first = 0;
        for piece in &table.pieces {
            let end = first + piece.groups as usize;
            let slot_groups = groups.get(first..end)?;
            let slots = if piece.is_unknown { None } else { Some(piece_slots(piece, slot_groups)?) };
            pieces.push(RollupPiece { groups: first..end, slots });
            first = end;
        }
        if first != groups.len() {
            return None;
        }
        let own_columns = counted.iter().enumerate().map(|(index, column)| {
            let values = table.rows.iter().map(|row| &*table.own[row.own as usize][index]);
            own_column(layout, *column, values).map(|values| (*column, values))
        });
        let own_columns = own_columns.collect::<Option<Vec<_>>>()?;
        let typed = match typed {
            None => None,
            Some(key) => Some((key.clone(), typed_column(key.kind, &table)?)),
        };
        let numbers = table.rows.iter().map(|row| row.stream).collect();
        Some(Rollup { batch: Batch::from_rows(layout, streams.clone(), numbers, own_columns, typed), pieces })
    }
}

/// The slots of a piece of these row groups; `None` unless their counts add up to the number of records.
fn piece_slots(piece: &StoredPiece, groups: &[GroupFacts]) -> Option<Vec<RollupSlot>> {
    let records: u64 = groups.iter().map(|group| u64::from(group.records)).sum();
    let counts = piece.slots.iter().flat_map(|slot| &slot.counts);
    if counts.map(|(_, count)| u64::from(*count)).sum::<u64>() != records {
        return None;
    }
    let (all, _) = group_facts::ranges(groups)?;
    let nanos = i64::from(piece.slot_seconds) * NANOS_PER_SECOND;
    piece
        .slots
        .iter()
        .map(|slot| Some(RollupSlot { times: slot_times(all, nanos, slot)?, counts: slot.counts.clone() }))
        .collect()
}

/// Returns the part of `all` that a slot covers. A width of zero means a single slot.
fn slot_times(all: TimeRange, nanos: i64, slot: &StoredSlot) -> Option<TimeRange> {
    match nanos {
        0 => Some(all),
        _ => {
            let start = all.start.0.div_euclid(nanos).checked_add(i64::from(slot.number))?.checked_mul(nanos)?;
            Some(TimeRange { start: Timestamp(start), end: Timestamp(start.saturating_add(nanos)) }.intersect(all))
        }
    }
}

const NANOS_PER_SECOND: i64 = 1_000_000_000;

/// A counted column of the layout.
fn own_column<'a>(layout: &Layout, column: usize, mut values: impl Iterator<Item = &'a [u8]>) -> Option<ArrayRef> {
    Some(match layout.own().nth(column)?.0.data_type() {
        DataType::UInt8 => {
            let bytes = values.map(|value| if let [byte] = value { Some(*byte) } else { None });
            Arc::new(UInt8Array::from(bytes.collect::<Option<Vec<u8>>>()?))
        }
        DataType::Utf8 => {
            let texts: Option<Vec<&str>> = values.by_ref().map(|value| std::str::from_utf8(value).ok()).collect();
            Arc::new(StringArray::from(texts?))
        }
        _ => return None,
    })
}

/// The column of the attribute.
fn typed_column(kind: ValueKind, table: &StoredRollup) -> Option<ArrayRef> {
    let values = table.rows.iter().map(|row| row.value.checked_sub(1).map(|number| &*table.values[number as usize]));
    Some(match kind {
        ValueKind::Str => {
            // With a dictionary, because a value has a row for each service and level.
            let texts: Option<Vec<&str>> = table.values.iter().map(|value| std::str::from_utf8(value).ok()).collect();
            let numbers: Int32Array = table
                .rows
                .iter()
                .map(|row| row.value.checked_sub(1).and_then(|number| i32::try_from(number).ok()))
                .collect();
            Arc::new(DictionaryArray::<Int32Type>::try_new(numbers, Arc::new(StringArray::from(texts?))).ok()?)
        }
        ValueKind::Int => Arc::new(Int64Array::from(decode_numbers(values, i64::from_le_bytes)?)),
        ValueKind::Double => Arc::new(Float64Array::from(decode_numbers(values, f64::from_le_bytes)?)),
        ValueKind::Bool => Arc::new(BooleanArray::from_iter(values.map(|value| value.map(|value| value == [1])))),
        ValueKind::Empty | ValueKind::Bytes | ValueKind::Array | ValueKind::Map => return None,
    })
}

/// Decodes nullable numbers of eight bytes. Returns `None` if a value has another length.
fn decode_numbers<'a, T>(
    values: impl Iterator<Item = Option<&'a [u8]>>,
    decode: fn([u8; 8]) -> T,
) -> Option<Vec<Option<T>>> {
    let mut numbers = Vec::new();
    for value in values {
        match value {
            Some(bytes) => numbers.push(Some(decode(bytes.try_into().ok()?))),
            None => numbers.push(None),
        }
    }
    Some(numbers)
}

#[cfg(test)]
mod tests;
