//! Hides deleted records at once, whether they are in the head or in parts.
//!
//! Their sequences are written to a tombstone file and synced; one commit of the manifest then hides them. Later
//! [`super::removal`] rewrites the parts without them and drops the tombstone.

use super::tombstone_file;
use crate::hidden::HiddenSequences;
use crate::limits::{HIDDEN_PER_DELETE_MAX, HIDDEN_RECORDS_MAX};
use crate::manifest::{Edit, ManifestState, Tombstone, TombstoneId};
use crate::store::{PartStore, StoreError, list_where};
use basics::{Disk, TenantId, Timestamp, carry_on};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

const TOMBSTONES_DIR: &str = "tombstones";

/// The records of one delete.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeletedRecords {
    /// Their tenant.
    pub tenant: TenantId,
    /// Their sequences, in any order.
    pub sequences: Vec<u64>,
    /// The oldest of their times.
    pub time_min: Timestamp,
    /// The newest of their times.
    pub time_max: Timestamp,
    /// The position of the write-ahead log after the last of them.
    pub next: u64,
    /// The time of the delete.
    pub now: Timestamp,
}

impl PartStore {
    /// Hides records from all later snapshots, also after a crash, and returns their number. After an error none is hidden,
    /// unless the manifest is in doubt: then they may be hidden after a restart.
    pub fn hide(&self, deleted: DeletedRecords) -> Result<u64, StoreError> {
        let DeletedRecords { tenant, mut sequences, .. } = deleted;
        sequences.sort_unstable();
        sequences.dedup();
        let (Some(first), Some(last)) = (sequences.first().copied(), sequences.last().copied()) else { return Ok(0) };
        let Some(mut durable) = self.durable() else {
            let hidden = self.hidden_with(tenant, &sequences, TombstoneId(1));
            self.view_mut().hidden.insert(tenant, hidden);
            return Ok(sequences.len() as u64);
        };
        refuse_too_many(sequences.len(), durable.manifest.state())?;
        // A commit that is in doubt may have used the next id, and its file.
        durable.manifest.settle()?;
        let id = TombstoneId(durable.manifest.state().next_tombstone_id());
        let path = path_of(&durable.dir.path, id);
        let committed = tombstone_file::write(&*durable.dir.disk, &path, &sequences).and_then(|crc| {
            let tombstone = Tombstone {
                id,
                tenant,
                time_min: deleted.time_min,
                time_max: deleted.time_max,
                sequence_min: first,
                sequence_max: last,
                created_at: deleted.now,
                records: sequences.len() as u64,
                settled_at: deleted.next,
                crc,
            };
            // This is slow for many records, so it runs before readers are locked out.
            let hidden = self.hidden_with(tenant, &sequences, id);
            let edits = [Edit::AddTombstone(tombstone)];
            self.commit(&mut durable, &edits, &|view| drop(view.hidden.insert(tenant, hidden.clone())))
        });
        // If the commit is in doubt, the manifest may name the file after a restart.
        if committed.is_err() && !durable.manifest.is_in_doubt() {
            carry_on(durable.dir.disk.remove_file(&path), "the next start deletes what the manifest does not name");
        }
        committed.map(|_| sequences.len() as u64)
    }

    fn hidden_with(&self, tenant: TenantId, sequences: &[u64], id: TombstoneId) -> Arc<HiddenSequences> {
        let known = self.view().hidden_of(tenant);
        Arc::new(known.and(sequences, id))
    }

    /// Deleted records that may still be stored, over all tenants.
    pub fn hidden_records(&self) -> u64 {
        self.state().hidden_records()
    }
}

fn refuse_too_many(records: usize, state: &ManifestState) -> Result<(), StoreError> {
    if records > HIDDEN_PER_DELETE_MAX {
        return Err(StoreError::TooManyDeleted { records, limit: HIDDEN_PER_DELETE_MAX });
    }
    let hidden = state.hidden_records();
    if hidden.saturating_add(records as u64) > HIDDEN_RECORDS_MAX as u64 {
        return Err(StoreError::TooManyHidden { hidden, limit: HIDDEN_RECORDS_MAX });
    }
    Ok(())
}

/// Reads the records that the tombstones of a store hide, by tenant.
pub(super) fn read_hidden(
    disk: &dyn Disk,
    store_dir: &Path,
    state: &ManifestState,
) -> Result<BTreeMap<TenantId, Arc<HiddenSequences>>, StoreError> {
    let tenants: BTreeSet<TenantId> = state.tombstones().map(|tombstone| tombstone.tenant).collect();
    tenants
        .into_iter()
        .map(|tenant| read_hidden_of(disk, store_dir, state, tenant).map(|hidden| (tenant, Arc::new(hidden))))
        .collect()
}

pub(super) fn read_hidden_of(
    disk: &dyn Disk,
    store_dir: &Path,
    state: &ManifestState,
    tenant: TenantId,
) -> Result<HiddenSequences, StoreError> {
    let (mut sequences, mut newest) = (Vec::new(), TombstoneId(0));
    for tombstone in state.tombstones().filter(|tombstone| tombstone.tenant == tenant) {
        sequences.extend(tombstone_file::read(disk, &path_of(store_dir, tombstone.id), tombstone)?);
        newest = newest.max(tombstone.id);
    }
    Ok(HiddenSequences::new(sequences, newest))
}

/// Tombstone files that the manifest does not name: their delete was not committed, or their tombstone was dropped.
pub(super) fn orphans(disk: &dyn Disk, store_dir: &Path, state: &ManifestState) -> Result<Vec<PathBuf>, StoreError> {
    let named: BTreeSet<String> = state.tombstones().map(|tombstone| file_name(tombstone.id)).collect();
    list_where(disk, &store_dir.join(TOMBSTONES_DIR), &|entry| !entry.is_dir && !named.contains(&entry.name))
}

/// Creates the directory of tombstones and deletes its orphans.
pub(super) fn prepare_dir(disk: &dyn Disk, store_dir: &Path, state: &ManifestState) -> Result<(), StoreError> {
    let dir = store_dir.join(TOMBSTONES_DIR);
    disk.create_dir_all(&dir).map_err(StoreError::disk("create", &dir))?;
    for path in orphans(disk, store_dir, state)? {
        disk.remove_file(&path).map_err(StoreError::disk("remove", &path))?;
    }
    Ok(())
}

pub(super) fn path_of(store_dir: &Path, id: TombstoneId) -> PathBuf {
    store_dir.join(TOMBSTONES_DIR).join(file_name(id))
}

fn file_name(id: TombstoneId) -> String {
    format!("{:016x}", id.0)
}

#[cfg(test)]
mod tests;
