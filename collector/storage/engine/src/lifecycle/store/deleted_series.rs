//! Hides deleted series at once, and later removes their samples from parts.
//!
//! A tombstone applies to the parts that exist when it is committed, so the caller seals its head first. No replay can then
//! bring a deleted sample back, and later samples of the series stay.
//!
//! Start at [`Store::hide_series`].

use super::tombstones::{self, REMOVE_AFTER};
use super::{LivePart, MergeOutcome, PartKind, Store, StoreError, View};
use crate::formats::manifest::{ManifestState, PartEntry, Tombstone, TombstoneId};
use crate::formats::series::{PartDeletes, SeriesPart, SeriesTombstone};
use crate::lifecycle::merge_plan::{Merge, MergeReason};
use crate::limits::{HIDDEN_PER_DELETE_MAX, HIDDEN_RECORDS_MAX, SERIES_TOMBSTONES_WAITING};
use basics::{Disk, ErrorClass, TenantId, Timestamp, error_chain};
use std::path::Path;
use std::sync::Arc;

/// The series of one delete.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeletedSeries {
    /// Their tenant.
    pub tenant: TenantId,
    /// The [`stored_hash`](crate::formats::series::stored_hash) of each, in any order.
    pub series: Vec<u128>,
    /// The time of the first sample to delete.
    pub time_min: Timestamp,
    /// The time of the last one.
    pub time_max: Timestamp,
    /// The time of the delete.
    pub now: Timestamp,
}

/// The tombstones of a store of series.
#[derive(Debug, Clone, Default)]
pub struct SeriesTombstones(Arc<[Arc<SeriesTombstone>]>);

impl SeriesTombstones {
    /// Reads those that a manifest names.
    pub fn read(disk: &dyn Disk, dir: &Path, state: &ManifestState) -> Result<SeriesTombstones, StoreError> {
        state
            .tombstones()
            .map(|entry| {
                let bytes = tombstones::read(disk, &tombstones::file_path(dir, entry.id), entry)?;
                let series = bytes.as_chunks().0.iter().copied().map(u128::from_le_bytes).collect();
                Ok(Arc::new(SeriesTombstone { entry: Tombstone::clone(entry), series }))
            })
            .collect::<Result<_, _>>()
            .map(SeriesTombstones)
    }

    /// Those that may hide samples of a part.
    pub fn for_part(&self, part: &LivePart<SeriesPart>) -> PartDeletes {
        let applicable = self
            .0
            .iter()
            .filter(|tombstone| tombstone.applies_to(part.entry()) && !part.is_free_of(tombstone.entry.id));
        PartDeletes(applicable.cloned().collect())
    }
}

impl<K: PartKind<Part = SeriesPart>> Store<K> {
    /// Reads the tombstones of a store that was just opened.
    pub fn with_tombstones(self) -> Result<Store<K>, StoreError> {
        if let Some(mut durable) = self.durable() {
            let state = self.state();
            self.view_mut().deleted_series = SeriesTombstones::read(&*durable.dir.disk, &durable.dir.path, &state)?;
            // A tombstone also covers the ids of merges that never committed. New parts must not get those.
            let covered = state.tombstones().map(|tombstone| tombstone.sequence_max.saturating_add(1));
            durable.next_part_id = covered.fold(durable.next_part_id, u64::max);
        }
        Ok(self)
    }

    /// Fails if [`Store::hide_series`] would now refuse this many series.
    pub fn check_capacity_to_hide(&self, series: usize) -> Result<(), StoreError> {
        tombstones::refuse_too_many(series, &self.state())
    }

    /// Hides what the parts hold of some series from all later snapshots, also after a crash. After an error nothing is hidden,
    /// unless the manifest is in doubt.
    pub fn hide_series(&self, deleted: DeletedSeries) -> Result<(), StoreError> {
        let DeletedSeries { tenant, mut series, time_min, time_max, now } = deleted;
        series.sort_unstable();
        series.dedup();
        let Some(mut durable) = self.durable() else { return Ok(()) };
        if series.is_empty() {
            return Ok(());
        }
        let state = self.state();
        tombstones::refuse_too_many(series.len(), &state)?;
        let bytes: Vec<u8> = series.iter().flat_map(|hash| hash.to_le_bytes()).collect();
        let entry = Tombstone {
            id: durable.next_tombstone_id()?,
            tenant,
            time_min,
            time_max,
            sequence_min: 0,
            sequence_max: durable.next_part_id - 1,
            created_at: now,
            records: series.len() as u64,
            settled_at: state.sealed(),
            crc: crc32c::crc32c(&bytes),
        };
        let new = Arc::new(SeriesTombstone { entry: entry.clone(), series });
        let all = SeriesTombstones(self.view().deleted_series.0.iter().cloned().chain([new]).collect());
        self.add_tombstone(&mut durable, entry, &bytes, &|view| view.deleted_series = all.clone())
    }

    /// The newest tombstone that may still hide samples in a live part of a tenant.
    pub fn newest_series_tombstone(&self, tenant: TenantId) -> Option<TombstoneId> {
        let view = self.view();
        view.parts(tenant).iter().filter_map(|part| Some(view.deleted_series.for_part(part).0.last()?.entry.id)).max()
    }

    /// Rewrites one part that holds deleted samples. If none is due, drops the obsolete tombstones and returns `None`.
    /// Tombstones up to `hurried` are due at once.
    pub fn remove_deleted_series(
        &self,
        now: Timestamp,
        hurried: TombstoneId,
        is_stopped: &dyn Fn() -> bool,
    ) -> Result<Option<MergeOutcome>, StoreError> {
        let (all, parts): (_, Vec<_>) = match &*self.view() {
            view if view.deleted_series.0.is_empty() => return Ok(None),
            view => (view.deleted_series.clone(), view.all_parts().cloned().collect()),
        };
        let are_many =
            all.0.len() > SERIES_TOMBSTONES_WAITING || self.state().hidden_records() > HIDDEN_RECORDS_MAX as u64 / 2;
        let is_due = |Tombstone { id, created_at, .. }: &Tombstone| {
            are_many || *id <= hurried || created_at.saturating_add(REMOVE_AFTER) <= now
        };
        for part in parts {
            let deletes = all.for_part(&part);
            let is_due = deletes.0.iter().any(|tombstone| is_due(&tombstone.entry));
            let Some(newest) = deletes.0.last() else { continue };
            if !is_due {
                continue;
            }
            if is_stopped() {
                return Ok(Some(MergeOutcome::Stopped));
            }
            match part.part().holds_deleted(&deletes) {
                Ok(false) => part.note_free_up_to(newest.entry.id),
                Ok(true) => {
                    let pick = |parts: &[_]| Merge::for_one(part.id(), parts, MergeReason::Deleted);
                    return self.merge_picked(&pick, is_stopped).map(Some);
                }
                Err(error) if error.class() == ErrorClass::Corrupt => {
                    let reason = error_chain(&error);
                    return self.quarantine_input(part.id(), reason).map(Some);
                }
                Err(error) => return Err(StoreError::Unread { part: part.id(), what: error_chain(&error) }),
            }
        }
        self.drop_series_tombstones().map(|()| None)
    }

    fn drop_series_tombstones(&self) -> Result<(), StoreError> {
        let Some(mut durable) = self.durable() else { return Ok(()) };
        let (needed, obsolete): (Vec<_>, Vec<_>) = {
            let view = self.view();
            view.deleted_series.0.iter().cloned().partition(|tombstone| is_tombstone_needed(&view, tombstone))
        };
        let left = SeriesTombstones(needed.into());
        let ids = obsolete.iter().map(|tombstone| tombstone.entry.id);
        self.drop_tombstones(&mut durable, &ids.collect::<Vec<_>>(), &|view| view.deleted_series = left.clone())
    }
}

/// Whether any part may still hold samples that a tombstone deletes.
///
/// The manifest lists the parts in quarantine, which keep their samples; the view does not.
fn is_tombstone_needed<K: PartKind<Part = SeriesPart>>(view: &View<K>, tombstone: &SeriesTombstone) -> bool {
    let live = view.parts(tombstone.entry.tenant);
    let is_free =
        |entry: &PartEntry| live.iter().any(|part| part.id() == entry.id && part.is_free_of(tombstone.entry.id));
    view.state.parts().any(|entry| tombstone.applies_to(entry) && !is_free(entry))
}

const _: () = assert!((HIDDEN_PER_DELETE_MAX * size_of::<u128>()) as u64 <= tombstones::FILE_BYTES_MAX);
