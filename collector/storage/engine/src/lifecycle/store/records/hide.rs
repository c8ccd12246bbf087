//! Hides deleted records at once, whether they are in the head or in parts.
//!
//! Their sequences are written to a tombstone file and synced; one commit of the manifest then hides them. Later
//! [`super::removal`] rewrites the parts without them and drops the tombstone.

use super::tombstone_file;
use crate::formats::hidden::HiddenSequences;
use crate::formats::manifest::{ManifestState, Tombstone, TombstoneId};
use crate::lifecycle::store::tombstones::{file_path, refuse_too_many};
use crate::lifecycle::store::{PartStore, StoreError};
use basics::{Disk, TenantId, Timestamp};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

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
        let Some(first) = sequences.first().copied() else { return Ok(0) };
        let Some(last) = sequences.last().copied() else { return Ok(0) };
        let Some(mut durable) = self.durable() else {
            let hidden = self.hidden_with(tenant, &sequences, TombstoneId(1));
            self.view_mut().hidden.insert(tenant, hidden);
            return Ok(sequences.len() as u64);
        };
        refuse_too_many(sequences.len(), durable.manifest.state())?;
        let id = durable.next_tombstone_id()?;
        let content = tombstone_file::encode_sequences(&sequences);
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
            crc: crc32c::crc32c(&content),
        };
        // This is slow for many records, so it runs before readers are locked out.
        let hidden = self.hidden_with(tenant, &sequences, id);
        self.add_tombstone(&mut durable, tombstone, &content, &|view| {
            view.hidden.insert(tenant, hidden.clone());
        })?;
        Ok(sequences.len() as u64)
    }

    fn hidden_with(&self, tenant: TenantId, sequences: &[u64], id: TombstoneId) -> Arc<HiddenSequences> {
        let known = self.view().hidden(tenant);
        Arc::new(known.and(sequences, id))
    }

    /// Deleted records that may still be stored, over all tenants.
    pub fn hidden_records(&self) -> u64 {
        self.state().hidden_records()
    }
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
        .map(|tenant| read_hidden_sequences(disk, store_dir, state, tenant).map(|hidden| (tenant, Arc::new(hidden))))
        .collect()
}

pub(super) fn read_hidden_sequences(
    disk: &dyn Disk,
    store_dir: &Path,
    state: &ManifestState,
    tenant: TenantId,
) -> Result<HiddenSequences, StoreError> {
    let mut sequences = Vec::new();
    let mut newest = TombstoneId(0);
    for tombstone in state.tombstones().filter(|tombstone| tombstone.tenant == tenant) {
        sequences.extend(tombstone_file::read(disk, &file_path(store_dir, tombstone.id), tombstone)?);
        newest = newest.max(tombstone.id);
    }
    Ok(HiddenSequences::new(sequences, newest))
}

#[cfg(test)]
mod tests;
