//! Backs up a store that is in use. Its files never change, so the copy consists of hard links.
//!
//! The copy holds what the manifest says at one moment: the parts, the side files and the sealed position. It does not hold
//! the head.

use super::{PartKind, PartStats, Store, StoreDir, StoreError};
use crate::formats::manifest::{Manifest, ManifestState, PartId};
use crate::formats::part_format::PartFormat;
use basics::Disk;
use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

/// What a backup holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct StoreBackup {
    /// Parts, including those in quarantine.
    pub parts: u64,
    /// Records in them.
    pub records: u64,
    /// Bytes of their files.
    pub file_bytes: u64,
    /// Everything before this position of the write-ahead log is in its parts.
    pub sealed: u64,
    /// See [`Store::reached`].
    pub reached: u64,
}

impl<K: PartKind> Store<K> {
    /// Writes a durable copy into `path`, a new directory on the same file system. The caller syncs the parent directory, and
    /// deletes what a failed backup leaves. Seals, merges and queries continue meanwhile.
    pub fn backup(&self, path: &Path) -> Result<StoreBackup, StoreError> {
        let durable =
            self.durable().ok_or_else(|| StoreError::disk("copy", path)(io::ErrorKind::Unsupported.into()))?;
        let from = durable.dir.clone();
        let state = durable.manifest.state().clone();
        let to = StoreDir::new(from.disk.clone(), path);
        // Only the lock keeps side files from being deleted. A part's files stay while the part is held.
        let side_dirs = link_side_files(&from, &to, &K::side_files(&state))?;
        let _held: Vec<_> = self.view().parts.values().cloned().collect();
        drop(durable);
        for dir in &side_dirs {
            to.sync(dir)?;
        }
        link_parts_and_commit(&from, &to, &state, K::FORMAT)
    }
}

/// Returns the directories that got new entries.
fn link_side_files(from: &StoreDir, to: &StoreDir, files: &[PathBuf]) -> Result<BTreeSet<PathBuf>, StoreError> {
    let dirs: BTreeSet<PathBuf> = files.iter().filter_map(|file| Some(to.path.join(file).parent()?.into())).collect();
    for dir in &dirs {
        to.create(dir)?;
    }
    for file in files {
        link(&*to.disk, &from.path.join(file), &to.path.join(file))?;
    }
    Ok(dirs)
}

fn link_parts_and_commit(
    from: &StoreDir,
    to: &StoreDir,
    state: &ManifestState,
    format: PartFormat,
) -> Result<StoreBackup, StoreError> {
    to.create(&to.parts_dir())?;
    for entry in state.parts() {
        link_part(from, to, entry.id, state, format)?;
    }
    to.sync(&to.parts_dir())?;
    Manifest::write_copy(&*to.disk, &to.path, state)?;
    to.sync(&to.path)?;
    let PartStats { parts, records, file_bytes, .. } = PartStats::from_state(state);
    Ok(StoreBackup { parts, records, file_bytes, sealed: state.sealed(), reached: state.reached() })
}

fn link_part(
    from: &StoreDir,
    to: &StoreDir,
    id: PartId,
    state: &ManifestState,
    format: PartFormat,
) -> Result<(), StoreError> {
    let dir = to.part_dir(id);
    to.create(&dir)?;
    // A part may be evicted, or in quarantine for a missing file. The copy then lacks the same files.
    let may_lack_files = from.remote.get().is_some() || !state.is_live(id);
    for (_, name) in [format.data_file, format.index_file] {
        match link(&*to.disk, &from.part_dir(id).join(name), &dir.join(name)) {
            Err(StoreError::Disk { source, .. }) if may_lack_files && source.kind() == io::ErrorKind::NotFound => {}
            result => result?,
        }
    }
    to.sync(&dir)
}

fn link(disk: &dyn Disk, from: &Path, to: &Path) -> Result<(), StoreError> {
    disk.hard_link(from, to).map_err(StoreError::disk("create a hard link to", from))
}

#[cfg(test)]
mod tests;
