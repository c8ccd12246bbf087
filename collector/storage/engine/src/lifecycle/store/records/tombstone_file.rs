//! The file of a tombstone: which records it hides. Drawn in docs/formats/tombstone.md.

use crate::formats::manifest::Tombstone;
use crate::lifecycle::store::{StoreError, tombstones};
use basics::Disk;
use std::path::Path;

/// The content of the file. `sequences` are ascending.
pub(super) fn encode_sequences(sequences: &[u64]) -> Vec<u8> {
    assert!(!sequences.is_empty() && is_rising(sequences), "a tombstone's sequences rise");
    sequences.iter().flat_map(|sequence| sequence.to_le_bytes()).collect()
}

/// Reads the sequences of a tombstone, in ascending order.
pub(super) fn read(disk: &dyn Disk, path: &Path, tombstone: &Tombstone) -> Result<Vec<u64>, StoreError> {
    let bytes = tombstones::read(disk, path, tombstone)?;
    let sequences: Vec<u64> = bytes.as_chunks().0.iter().copied().map(u64::from_le_bytes).collect();
    let found = (sequences.len() as u64, sequences.first(), sequences.last());
    let expected = (tombstone.records, Some(&tombstone.sequence_min), Some(&tombstone.sequence_max));
    if found == expected && is_rising(&sequences) {
        Ok(sequences)
    } else {
        Err(StoreError::Tombstone { path: path.to_path_buf(), what: "it belongs to another tombstone".to_owned() })
    }
}

fn is_rising(sequences: &[u64]) -> bool {
    sequences.is_sorted_by(|left, right| left < right)
}

#[cfg(test)]
mod tests;
