//! The file of a tombstone: which records it hides. Drawn in docs/formats/tombstone.md.

use crate::limits::HIDDEN_RECORDS_MAX;
use crate::manifest::Tombstone;
use crate::store::StoreError;
use basics::{Disk, StateError, StateFormat, StateLayout};
use crc32c::crc32c;
use std::path::Path;

const FORMAT: StateFormat = StateFormat {
    magic: *b"ORTOMBST",
    version: 2,
    bytes_max: 8 * HIDDEN_RECORDS_MAX as u64,
    layout: StateLayout::Single,
};

/// Writes the file durably. `sequences` are ascending. Returns their checksum, by which the manifest identifies the
/// file.
pub(super) fn write(disk: &dyn Disk, path: &Path, sequences: &[u64]) -> Result<u32, StoreError> {
    assert!(!sequences.is_empty() && is_rising(sequences), "a tombstone's sequences rise");
    let bytes: Vec<u8> = sequences.iter().flat_map(|sequence| sequence.to_le_bytes()).collect();
    FORMAT.write(disk, path, &[&bytes])?;
    Ok(crc32c(&bytes))
}

/// Reads the sequences of a tombstone, in ascending order.
pub(super) fn read(disk: &dyn Disk, path: &Path, tombstone: &Tombstone) -> Result<Vec<u64>, StoreError> {
    let unusable = |what: &str| StoreError::Tombstone { path: path.to_path_buf(), what: what.to_owned() };
    let bytes = match FORMAT.read(disk, path) {
        Err(StateError::Damaged { reason, .. }) => return Err(unusable(&reason)),
        found => found?.ok_or_else(|| unusable("it is missing"))?,
    };
    let sequences: Vec<u64> = bytes.as_chunks().0.iter().copied().map(u64::from_le_bytes).collect();
    let found = (crc32c(&bytes), sequences.len() as u64, sequences.first(), sequences.last());
    let expected = (tombstone.crc, tombstone.records, Some(&tombstone.sequence_min), Some(&tombstone.sequence_max));
    if found == expected && is_rising(&sequences) {
        Ok(sequences)
    } else {
        Err(unusable("it belongs to another tombstone"))
    }
}

fn is_rising(sequences: &[u64]) -> bool {
    sequences.is_sorted_by(|left, right| left < right)
}

#[cfg(test)]
mod tests;
