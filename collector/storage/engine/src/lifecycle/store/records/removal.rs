//! Removes deleted records from parts, then drops their tombstones.
//!
//! A part with deleted records is rewritten without them, or removed if it has no others. The rewrite is delayed so that
//! consecutive deletes share it. A tombstone is dropped when all earlier records are sealed and no part holds one of its own.
//!
//! A part in quarantine keeps its records, so the tombstones that may cover them stay too.

use super::Records;
use super::hide::read_hidden_sequences;
use crate::formats::hidden::HiddenSequences;
use crate::formats::manifest::{PartId, Tombstone, TombstoneId};
use crate::lifecycle::merge_plan::{Merge, MergeReason};
use crate::lifecycle::store::tombstones::REMOVE_AFTER;
use crate::lifecycle::store::{LivePart, MergeOutcome, PartReadError, PartStore, StoreError, View};
use crate::limits::HIDDEN_RECORDS_MAX;
use basics::{TenantId, Timestamp, ignore_error};
use std::collections::BTreeSet;
use std::sync::Arc;

impl PartStore {
    /// Rewrites one part that holds deleted records. If there is none, drops the obsolete tombstones and returns `None`.
    pub(super) fn remove_deleted(
        &self,
        now: Timestamp,
        is_stopped: &dyn Fn() -> bool,
    ) -> Result<Option<MergeOutcome>, StoreError> {
        for (tenant, hidden) in self.tenants_due_for_removal(now) {
            let parts = self.view().parts(tenant);
            let newest = TombstoneId(hidden.newest());
            for part in parts.iter() {
                // A part with a damaged index waits for a rebuild; its deleted records stay hidden.
                if part.is_free_of(newest) || part.part().index_damage().is_some() {
                    continue;
                }
                if is_stopped() {
                    return Ok(Some(MergeOutcome::Stopped));
                }
                match holds_deleted_record(part, &hidden) {
                    Ok(false) => part.note_free_of(&hidden),
                    Ok(true) => {
                        return self
                            .merge_picked(&|parts| Merge::for_one(part.id(), parts, MergeReason::Deleted), is_stopped)
                            .map(Some);
                    }
                    Err(PartReadError::Damaged(reason)) => {
                        return self.quarantine_input(part.id(), reason).map(Some);
                    }
                    Err(error) => return Err(StoreError::Unread { part: part.id(), what: error.to_string() }),
                }
            }
        }
        self.drop_obsolete()?;
        Ok(None)
    }

    /// The tenants whose deletes are old enough.
    fn tenants_due_for_removal(&self, now: Timestamp) -> Vec<(TenantId, Arc<HiddenSequences>)> {
        let view = self.view();
        let are_many = view.state.hidden_records() > HIDDEN_RECORDS_MAX as u64 / 2;
        let due = view
            .state
            .tombstones()
            .filter(|tombstone| are_many || tombstone.created_at.saturating_add(REMOVE_AFTER) <= now);
        let tenants: BTreeSet<TenantId> = due.map(|tombstone| tombstone.tenant).collect();
        tenants.into_iter().filter_map(|tenant| Some((tenant, view.hidden.get(&tenant)?.clone()))).collect()
    }

    fn drop_obsolete(&self) -> Result<(), StoreError> {
        // Usually there are none; then there is no need to wait for a seal.
        if self.state().tombstones().len() == 0 {
            return Ok(());
        }
        let Some(mut durable) = self.durable() else { return Ok(()) };
        let obsolete: Vec<(TombstoneId, TenantId)> = {
            let view = self.view();
            let obsolete = view.state.tombstones().filter(|tombstone| view.is_obsolete(tombstone));
            obsolete.map(|tombstone| (tombstone.id, tombstone.tenant)).collect()
        };
        let ids: Vec<TombstoneId> = obsolete.iter().map(|(id, _)| *id).collect();
        let tenants: BTreeSet<TenantId> = obsolete.iter().map(|(_, tenant)| *tenant).collect();
        self.drop_tombstones(&mut durable, &ids, &|_| {})?;
        let disk = &*durable.dir.disk;
        let dir = &durable.dir.path;
        for tenant in tenants {
            let remaining = read_hidden_sequences(disk, dir, durable.manifest.state(), tenant);
            let harmless = "the old set also hides sequences that no record has, until the next tombstone is dropped";
            let Some(hidden) = ignore_error(remaining, harmless) else { continue };
            if hidden.is_empty() {
                self.view_mut().hidden.remove(&tenant);
            } else {
                self.view_mut().hidden.insert(tenant, Arc::new(hidden));
            }
        }
        Ok(())
    }
}

impl View<Records> {
    /// True when no record of the tombstone is stored or can be replayed. The caller holds the writers' lock.
    fn is_obsolete(&self, tombstone: &Tombstone) -> bool {
        let parts = self.parts(tombstone.tenant);
        let is_free = |id: PartId| parts.iter().any(|part| part.id() == id && part.is_free_of(tombstone.id));
        // The manifest lists the parts in quarantine; the view does not.
        let mut overlapping = self.state.parts().filter(|part| {
            part.tenant == tombstone.tenant
                && part.sequence_min <= tombstone.sequence_max
                && tombstone.sequence_min <= part.sequence_max
        });
        self.state.sealed() >= tombstone.settled_at && overlapping.all(|part| is_free(part.id))
    }
}

/// True when a part holds a deleted record.
fn holds_deleted_record(part: &LivePart, hidden: &HiddenSequences) -> Result<bool, PartReadError> {
    if !hidden.meets(part.sequence_range()) {
        return Ok(false);
    }
    for group in part.part().groups()? {
        if !hidden.meets(group.sequence_range()) {
            continue;
        }
        let batch = group.open();
        let count = hidden.count_among(batch.sequences());
        if let Some(damage) = batch.damage() {
            return Err(damage.into());
        }
        if count > 0 {
            return Ok(true);
        }
    }
    Ok(false)
}
