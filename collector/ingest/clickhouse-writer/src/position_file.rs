//! The position of one signal's writer in the write-ahead log, with the commit that led there
//! ([format](../../../../docs/formats/clickhouse.md)).

use crate::limits::COMMIT_BYTES_MAX;
use basics::{Disk, StateError, StateFile, StateFormat, StateLayout, sync_ancestors};
use clickhouse_store::Commit;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub(crate) const DIR: &str = "clickhouse";
const FORMAT: StateFormat = StateFormat {
    magic: *b"ORCHWPOS",
    version: 1,
    bytes_max: 8 + COMMIT_BYTES_MAX,
    layout: StateLayout::Mirrored { spare_bytes: 0 },
};

/// Whether the collector of a data directory has used ClickHouse.
pub fn has_written(disk: &dyn Disk, data_dir: &Path) -> bool {
    disk.list(&data_dir.join(DIR)).is_ok()
}

pub(crate) struct PositionFile {
    file: StateFile,
    pub(crate) path: PathBuf,
}

impl PositionFile {
    /// Creates the directory of the file.
    pub(crate) fn open(disk: Arc<dyn Disk>, data_dir: &Path, name: &str) -> Result<PositionFile, StateError> {
        let dir = data_dir.join(DIR);
        disk.create_dir_all(&dir).map_err(|source| StateError::Disk { action: "create", path: dir.clone(), source })?;
        sync_ancestors(&*disk, &dir)?;
        let path = dir.join(name);
        Ok(PositionFile { file: StateFile::new(disk, path.clone(), FORMAT), path })
    }

    /// `None` without a file.
    pub(crate) fn read(&mut self) -> Result<Option<(u64, Commit)>, StateError> {
        let Some(state) = self.file.read()? else { return Ok(None) };
        let (position, commit) =
            state.split_first_chunk().ok_or_else(|| StateError::damaged(&self.path, "it has no position"))?;
        Ok(Some((u64::from_le_bytes(*position), Commit(commit.to_vec()))))
    }

    pub(crate) fn write(&mut self, position: u64, commit: &Commit) -> Result<(), StateError> {
        self.file.write(&[&position.to_le_bytes()[..], &commit.0].concat())
    }
}
