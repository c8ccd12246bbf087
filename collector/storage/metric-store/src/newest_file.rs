//! The file of newest values: the caller's state at the position up to which samples are in parts. Drawn in
//! docs/formats/series-part.md.
//!
//! It is named after the position and written before the manifest commits that position. Whichever position is valid after a crash,
//! its file exists.

use crate::MetricStoreError;
use basics::{Disk, StateError, StateFormat, StateLayout, ignore_error};
use engine::StoreError;
use std::path::{Path, PathBuf};

const PREFIX: &str = "newest-";
const FORMAT: StateFormat =
    StateFormat { magic: *b"ORNEWEST", version: 2, bytes_max: 4 << 30, layout: StateLayout::Single };

pub(crate) fn file_path(dir: &Path, position: u64) -> PathBuf {
    dir.join(format!("{PREFIX}{position:016x}"))
}

/// Writes the file of a position and makes it durable, its name included.
pub(crate) fn write(disk: &dyn Disk, dir: &Path, position: u64, bytes: &[u8]) -> Result<(), StoreError> {
    Ok(FORMAT.write(disk, &file_path(dir, position), &[bytes, &position.to_le_bytes()])?)
}

/// Reads the file of a position. Position 0, before the first seal, has none.
pub(crate) fn read(disk: &dyn Disk, dir: &Path, position: u64) -> Result<Option<Vec<u8>>, MetricStoreError> {
    if position == 0 {
        return Ok(None);
    }
    let path = file_path(dir, position);
    let mut bytes = match FORMAT.read(disk, &path) {
        Err(StateError::Damaged { reason, .. }) => return Err(unusable_file(&path, &reason)),
        found => found.map_err(StoreError::from)?.ok_or_else(|| unusable_file(&path, "it is missing"))?,
    };
    let content = bytes
        .strip_suffix(&position.to_le_bytes())
        .ok_or_else(|| unusable_file(&path, "it belongs to another position"))?;
    bytes.truncate(content.len());
    Ok(Some(bytes))
}

/// Builds the error for a file of newest values that cannot be used.
fn unusable_file(path: &Path, what: &str) -> MetricStoreError {
    MetricStoreError::Newest { path: path.to_path_buf(), what: what.to_owned() }
}

/// Removes the files of all positions but one.
pub(crate) fn remove_others(disk: &dyn Disk, dir: &Path, position: u64) {
    let kept = file_path(dir, position);
    let Some(found) = ignore_error(disk.list(dir), "old files only take space until the next seal") else { return };
    for entry in found.into_iter().filter(|entry| !entry.is_dir && entry.name.starts_with(PREFIX)) {
        let path = dir.join(entry.name);
        if path != kept {
            ignore_error(disk.remove_file(&path), "it only takes space until the next seal");
        }
    }
}
