//! A rollup as it is stored: distinct values, then the rows that are made of them, then how many records of each piece have which
//! row. Drawn in docs/formats/part.md.

use super::count::{OWN_OF_PART_MAX, OWN_VALUE_BYTES_MAX, ROWS_MAX};
use crate::formats::part::pack::numbers::put_varint;
use crate::formats::part::table::{TABLE_BYTES_MAX, TableReader, packed, unpacked};

/// One combination, by the numbers of what it is made of.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub(super) struct Row {
    pub(super) stream: u32,
    /// Which values the counted columns of the layout have.
    pub(super) own: u32,
    /// Which value the attribute has, from 1; 0 for none.
    pub(super) value: u32,
}

/// Consecutive row groups that are counted together.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct StoredPiece {
    pub(super) groups: u32,
    pub(super) is_unknown: bool,
    /// The width of a slot in seconds; slots begin at multiples of it since 1970. 0 when the whole piece is one slot.
    pub(super) slot_seconds: u32,
    /// Ascending.
    pub(super) slots: Vec<StoredSlot>,
}

/// The counts of a piece within one time slot.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct StoredSlot {
    /// Counted from the slot of the piece's oldest record.
    pub(super) number: u32,
    /// The number of a row, ascending, and how many records have it.
    pub(super) counts: Vec<(u32, u32)>,
}

/// A rollup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct StoredRollup {
    /// For each combination the values of the counted columns, as bytes.
    pub(super) own: Vec<Vec<Box<[u8]>>>,
    /// The attribute's values, as bytes.
    pub(super) values: Vec<Box<[u8]>>,
    pub(super) rows: Vec<Row>,
    pub(super) pieces: Vec<StoredPiece>,
}

impl StoredRollup {
    /// `None` when it is longer than readers accept.
    pub(super) fn encode(&self, zstd_level: i32) -> Option<Vec<u8>> {
        let mut out = Vec::new();
        put_varint(&mut out, self.own.len() as u64);
        put_varint(&mut out, self.own.first().map_or(0, Vec::len) as u64);
        for value in self.own.iter().flatten() {
            put_bytes(&mut out, value);
        }
        put_varint(&mut out, self.values.len() as u64);
        for value in &self.values {
            put_bytes(&mut out, value);
        }
        put_varint(&mut out, self.rows.len() as u64);
        for row in &self.rows {
            put_varint(&mut out, u64::from(row.stream));
        }
        for row in &self.rows {
            put_varint(&mut out, u64::from(row.own));
        }
        for row in &self.rows {
            put_varint(&mut out, u64::from(row.value));
        }
        put_varint(&mut out, self.pieces.len() as u64);
        for piece in &self.pieces {
            put_varint(&mut out, u64::from(piece.groups) << 1 | u64::from(piece.is_unknown));
            put_varint(&mut out, u64::from(piece.slot_seconds));
            put_varint(&mut out, piece.slots.len() as u64);
            for slot in &piece.slots {
                put_varint(&mut out, u64::from(slot.number));
                put_varint(&mut out, slot.counts.len() as u64);
                let mut next = 0;
                for (row, _) in &slot.counts {
                    put_varint(&mut out, u64::from(row - next));
                    next = row + 1;
                }
                for (_, count) in &slot.counts {
                    put_varint(&mut out, u64::from(*count));
                }
            }
        }
        (out.len() <= TABLE_BYTES_MAX).then(|| packed(&out, zstd_level))
    }

    /// Decodes a rollup; `None` for invalid bytes.
    pub(super) fn decode(bytes: &[u8]) -> Option<StoredRollup> {
        let plain = unpacked(bytes)?;
        let mut reader = TableReader(&plain);
        let combinations = reader.count()?;
        let columns = reader.count()?;
        // Combinations without columns take no bytes, so the file's length does not bound their count.
        if combinations > if columns == 0 { 1 } else { OWN_OF_PART_MAX } {
            return None;
        }
        let mut own_values: Vec<Vec<Box<[u8]>>> = Vec::with_capacity(combinations);
        for _ in 0..combinations {
            own_values.push((0..columns).map(|_| reader.text().map(Box::from)).collect::<Option<Vec<_>>>()?);
        }
        let values = (0..reader.count()?).map(|_| reader.text().map(Box::from)).collect::<Option<Vec<_>>>()?;
        if own_values.iter().flatten().any(|value| value.len() > OWN_VALUE_BYTES_MAX) {
            return None;
        }
        let mut rows = vec![Row::default(); reader.count().filter(|count| *count <= ROWS_MAX)?];
        for row in &mut rows {
            row.stream = reader.narrow()?;
        }
        for row in &mut rows {
            row.own = reader.narrow().filter(|number| (*number as usize) < own_values.len())?;
        }
        for row in &mut rows {
            row.value = reader.narrow().filter(|number| *number as usize <= values.len())?;
        }
        let mut pieces = Vec::new();
        for _ in 0..reader.count()? {
            let head = reader.number()?;
            let slot_seconds = reader.narrow()?;
            let slots =
                (0..reader.count()?).map(|_| slot(&mut reader, rows.len())).collect::<Option<Vec<StoredSlot>>>()?;
            if !slots.is_sorted_by(|current, next| current.number < next.number) {
                return None;
            }
            pieces.push(StoredPiece {
                groups: u32::try_from(head >> 1).ok()?,
                is_unknown: head & 1 == 1,
                slot_seconds,
                slots,
            });
        }
        reader.0.is_empty().then_some(StoredRollup { own: own_values, values, rows, pieces })
    }
}

/// Appends bytes after their length.
fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put_varint(out, bytes.len() as u64);
    out.extend(bytes);
}

fn slot(reader: &mut TableReader<'_>, rows: usize) -> Option<StoredSlot> {
    let number = reader.narrow()?;
    let mut counts = vec![(0, 0); reader.count()?];
    let mut next = 0_u32;
    for (row, _) in &mut counts {
        *row = next.checked_add(reader.narrow()?).filter(|row| (*row as usize) < rows)?;
        next = *row + 1;
    }
    for (_, count) in &mut counts {
        *count = reader.narrow()?;
    }
    Some(StoredSlot { number, counts })
}
