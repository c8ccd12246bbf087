//! The id of the collector that owns a data directory. It is drawn at the first start, and is part of the id of every record.

use basics::{Disk, StateError, StateFormat, StateLayout};
use model::CollectorId;
use std::path::Path;

/// The name of the file in the data directory.
pub(crate) const COLLECTOR_ID_FILE: &str = "collector-id";

const FORMAT: StateFormat =
    StateFormat { magic: *b"ORCOLLID", version: 1, bytes_max: 4, layout: StateLayout::Mirrored { spare_bytes: 0 } };

/// Reads the id of a data directory. A directory without one gets an id made of `random`.
///
/// # Errors
/// When the disk refuses, or both copies in the file are damaged.
pub fn open_collector_id(disk: &dyn Disk, data_dir: &Path, random: u64) -> Result<CollectorId, StateError> {
    if let Some(id) = read_collector_id(disk, data_dir)? {
        return Ok(id);
    }
    // The same random number salts the write-ahead log, and ids are public, so only a hash of it is used.
    let [bytes @ .., _, _, _, _] = xxhash_rust::xxh3::xxh3_64(&random.to_le_bytes()).to_le_bytes();
    let id = CollectorId(u32::from_le_bytes(bytes));
    write_collector_id(disk, data_dir, id).map(|()| id)
}

/// Reads the id of a data directory; `None` when it has none yet.
pub fn read_collector_id(disk: &dyn Disk, data_dir: &Path) -> Result<Option<CollectorId>, StateError> {
    let path = data_dir.join(COLLECTOR_ID_FILE);
    let Some(state) = FORMAT.read(disk, &path)? else { return Ok(None) };
    let bytes = state.try_into().map_err(|_| StateError::damaged(&path, "it contains no id"))?;
    Ok(Some(CollectorId(u32::from_le_bytes(bytes))))
}

/// Gives a data directory its id, durably.
pub fn write_collector_id(disk: &dyn Disk, data_dir: &Path, id: CollectorId) -> Result<(), StateError> {
    FORMAT.write(disk, &data_dir.join(COLLECTOR_ID_FILE), &[&id.0.to_le_bytes()])
}

#[cfg(test)]
mod tests;
