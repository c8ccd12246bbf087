//! The positions in the log at which records were deleted. A record that is sent again after a delete is no copy.
//!
//! Always true: a replay finds the same delete before each entry as the first run did, so it drops the same records.

use basics::{Disk, StateError, StateFormat, StateLayout};
use model::Signal;
use std::path::{Path, PathBuf};

/// Older deletes are forgotten.
const DELETES_MAX: usize = 4_096;
const FORMAT: StateFormat = StateFormat {
    magic: *b"OTRCOPYD",
    version: 1,
    bytes_max: (DELETES_MAX * size_of::<u64>()) as u64,
    layout: StateLayout::Single,
};

/// The deletes of one signal, each as the position of the first entry after it.
#[derive(Debug, Default)]
pub(crate) struct Deletes(Vec<u64>);

impl Deletes {
    pub(crate) fn read(disk: &dyn Disk, data_dir: &Path, signal: Signal) -> Result<Deletes, StateError> {
        let bytes = FORMAT.read(disk, &path(data_dir, signal))?.unwrap_or_default();
        Ok(Deletes(bytes.as_chunks().0.iter().copied().map(u64::from_le_bytes).collect()))
    }

    pub(crate) fn write(&self, disk: &dyn Disk, data_dir: &Path, signal: Signal) -> Result<(), StateError> {
        let positions: Vec<[u8; size_of::<u64>()]> = self.0.iter().copied().map(u64::to_le_bytes).collect();
        basics::ignore_error(disk.create_dir_all(&data_dir.join(super::DIR)), "writing the file fails too");
        FORMAT.write(disk, &path(data_dir, signal), &[positions.as_flattened()])
    }

    pub(crate) fn add(&mut self, position: u64) {
        // After a restore, the log may be behind earlier deletes.
        self.0.retain(|earlier| *earlier < position);
        self.0.push(position);
        self.0.drain(..self.0.len().saturating_sub(DELETES_MAX));
    }

    /// The first entry after the last delete before this entry; 0 if there is none.
    pub(crate) fn last_before(&self, position: u64) -> u64 {
        self.0.iter().copied().rfind(|delete| *delete <= position).unwrap_or(0)
    }
}

fn path(data_dir: &Path, signal: Signal) -> PathBuf {
    data_dir.join(super::DIR).join(format!("{}-deletes", signal.name()))
}
