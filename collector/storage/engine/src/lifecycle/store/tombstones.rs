//! The files of tombstones, and their entries in the manifest. Records and series differ only in what a file lists. Drawn in
//! docs/formats/tombstone.md.

use super::{Durable, PartKind, Store, StoreError, View, list_where};
use crate::formats::manifest::{Edit, ManifestState, Tombstone, TombstoneId};
use crate::limits::{HIDDEN_PER_DELETE_MAX, HIDDEN_RECORDS_MAX};
use basics::{Disk, StateError, StateFormat, StateLayout, ignore_error};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

const TOMBSTONES_DIR: &str = "tombstones";
pub(super) const FILE_BYTES_MAX: u64 = 8 * HIDDEN_RECORDS_MAX as u64;
pub(super) const FORMAT: StateFormat =
    StateFormat { magic: *b"ORTOMBST", version: 2, bytes_max: FILE_BYTES_MAX, layout: StateLayout::Single };

/// A removal waits this long after the delete, unless much is hidden.
pub(crate) const REMOVE_AFTER: Duration = Duration::from_secs(60);

impl Durable {
    /// The id of the next tombstone.
    pub(super) fn next_tombstone_id(&mut self) -> Result<TombstoneId, StoreError> {
        // A commit that is in doubt may have used the next id, and its file.
        self.manifest.settle()?;
        Ok(TombstoneId(self.manifest.state().next_tombstone_id()))
    }
}

impl<K: PartKind> Store<K> {
    /// Writes the file of a tombstone durably, then commits it together with the effect of `also`.
    pub(super) fn add_tombstone(
        &self,
        durable: &mut Durable,
        tombstone: Tombstone,
        content: &[u8],
        also: &dyn Fn(&mut View<K>),
    ) -> Result<(), StoreError> {
        let path = file_path(&durable.dir.path, tombstone.id);
        let written = FORMAT.write(&*durable.dir.disk, &path, &[content]).map_err(StoreError::from);
        let committed = written.and_then(|()| self.commit(durable, &[Edit::AddTombstone(tombstone)], also));
        // If the commit is in doubt, the manifest may name the file after a restart.
        if committed.is_err() && !durable.manifest.is_in_doubt() {
            ignore_error(durable.dir.disk.remove_file(&path), "the next start deletes what the manifest does not name");
        }
        committed.map(drop)
    }

    /// Drops tombstones together with the effect of `also`, then deletes their files.
    pub(super) fn drop_tombstones(
        &self,
        durable: &mut Durable,
        ids: &[TombstoneId],
        also: &dyn Fn(&mut View<K>),
    ) -> Result<(), StoreError> {
        if !ids.is_empty() {
            self.commit(durable, &ids.iter().copied().map(Edit::DropTombstone).collect::<Vec<_>>(), also)?;
        }
        for id in ids {
            let path = file_path(&durable.dir.path, *id);
            ignore_error(durable.dir.disk.remove_file(&path), "the next start deletes what the manifest does not name");
        }
        Ok(())
    }
}

pub(super) fn refuse_too_many(records: usize, state: &ManifestState) -> Result<(), StoreError> {
    if records > HIDDEN_PER_DELETE_MAX {
        return Err(StoreError::TooManyDeleted { records, limit: HIDDEN_PER_DELETE_MAX });
    }
    let hidden = state.hidden_records();
    if hidden.saturating_add(records as u64) > HIDDEN_RECORDS_MAX as u64 {
        return Err(StoreError::TooManyHidden { hidden, limit: HIDDEN_RECORDS_MAX });
    }
    Ok(())
}

/// The content of a tombstone's file, which has the checksum that the manifest names.
pub(super) fn read(disk: &dyn Disk, path: &Path, tombstone: &Tombstone) -> Result<Vec<u8>, StoreError> {
    let bytes = match FORMAT.read(disk, path) {
        Err(StateError::Damaged { reason, .. }) => return Err(unusable_file(path, &reason)),
        found => found?.ok_or_else(|| unusable_file(path, "it is missing"))?,
    };
    if crc32c::crc32c(&bytes) == tombstone.crc {
        Ok(bytes)
    } else {
        Err(unusable_file(path, "it belongs to another tombstone"))
    }
}

/// Builds the error for a tombstone file that cannot be used.
fn unusable_file(path: &Path, what: &str) -> StoreError {
    StoreError::Tombstone { path: path.to_path_buf(), what: what.to_owned() }
}

/// The files of the tombstones that a manifest names, relative to the store's directory.
pub fn tombstone_files(state: &ManifestState) -> Vec<PathBuf> {
    state.tombstones().map(|tombstone| file_path(Path::new(""), tombstone.id)).collect()
}

/// Tombstone files that the manifest does not name: their delete was not committed, or their tombstone was dropped.
pub fn orphan_tombstones(disk: &dyn Disk, store_dir: &Path, state: &ManifestState) -> Result<Vec<PathBuf>, StoreError> {
    let named: BTreeSet<String> = state.tombstones().map(|tombstone| file_name(tombstone.id)).collect();
    list_where(disk, &store_dir.join(TOMBSTONES_DIR), &|entry| !entry.is_dir && !named.contains(&entry.name))
}

/// Creates the directory of tombstones and deletes its orphans.
pub fn prepare_tombstones(disk: &dyn Disk, store_dir: &Path, state: &ManifestState) -> Result<(), StoreError> {
    let dir = store_dir.join(TOMBSTONES_DIR);
    disk.create_dir_all(&dir).map_err(StoreError::disk("create", &dir))?;
    for path in orphan_tombstones(disk, store_dir, state)? {
        disk.remove_file(&path).map_err(StoreError::disk("remove", &path))?;
    }
    Ok(())
}

pub(super) fn file_path(store_dir: &Path, id: TombstoneId) -> PathBuf {
    store_dir.join(TOMBSTONES_DIR).join(file_name(id))
}

fn file_name(id: TombstoneId) -> String {
    format!("{:016x}", id.0)
}
