//! What differs between stores: how their heads and parts are written, merged and opened.

use super::{
    FrozenHead, LivePart, MergeJob, MergeOutcome, MergedPart, PartReadError, SealWriter, Store, StoreCheck, StoreError,
};
use crate::expiry::{FailedTraces, PartExpiry, TenantRetention};
use crate::formats::manifest::{ManifestState, PartEntry};
use crate::formats::part::{MergeFailure, PartError, PartFiles};
use crate::formats::part_format::PartFormat;
use crate::lifecycle::merge_plan::MergePolicy;
use basics::{Disk, ErrorClass, Timestamp};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// One kind of data that a [`Store`] holds. The value carries what its parts share, such as settings and caches.
///
/// A kind writes and reads files; it never commits, deletes or orders parts. *Side files* are its files in the store's
/// directory that belong to no part, such as tombstones. They never change once written.
pub trait PartKind: Sized + Send + Sync {
    /// Recent data in memory.
    type Head: Send + Sync;
    /// State of the caller that is captured at a freeze and stored with the seal.
    type Checkpoint: Send + Sync;
    /// A part that is open for reading.
    type Part: Send + Sync;

    /// The files and versions of its parts.
    const FORMAT: PartFormat;
    /// Which of its parts are merged.
    const MERGE_POLICY: MergePolicy;

    /// Opens a part without reading from the disk.
    fn open_part(&self, disk: &Arc<dyn Disk>, dir: PathBuf, files: PartFiles) -> Self::Part;

    /// Reads every byte of a part. Returns how the part differs from its manifest entry, if it does.
    fn verify(part: &LivePart<Self::Part>) -> Result<Option<String>, PartError>;

    /// Estimates the memory that [`PartKind::write_head`] needs besides the head.
    fn seal_memory_bytes(&self, head: &Self::Head) -> u64;

    /// Writes a frozen head as one part for each tenant and day, and the side files of its checkpoint.
    fn write_head(store: &Store<Self>, frozen: &FrozenHead<Self>, out: &mut SealWriter<'_>) -> Result<(), StoreError>;

    /// Estimates the memory that [`PartKind::write_merged`] needs for these inputs.
    fn merge_memory_bytes(&self, inputs: &[&PartEntry]) -> u64;

    /// Writes the inputs of a merge as one part.
    fn write_merged(store: &Store<Self>, job: &MergeJob<'_, Self::Part>) -> Result<MergedPart, MergeFailure>;

    /// The side files that `state` needs, relative to the store's directory.
    fn side_files(state: &ManifestState) -> Vec<PathBuf>;

    /// Deletes the side files that `state` does not need, when the store is opened.
    fn prepare_side_files(disk: &dyn Disk, dir: &Path, state: &ManifestState) -> Result<(), StoreError>;

    /// Reads the side files and adds what is wrong with them to `check`.
    fn check_side_files(
        disk: &dyn Disk,
        dir: &Path,
        state: &ManifestState,
        check: &mut StoreCheck,
    ) -> Result<(), StoreError>;

    /// Deletes the side files that a committed seal has made obsolete.
    fn after_seal(_disk: &dyn Disk, _dir: &Path, _state: &ManifestState) {}

    /// Damage to a part's index that queries can work around.
    fn index_damage(_part: &Self::Part) -> Option<&str> {
        None
    }

    /// Rewrites one part without its deleted records. `None` when no part needs that.
    fn remove_deleted(
        _store: &Store<Self>,
        _now: Timestamp,
        _is_stopped: &dyn Fn() -> bool,
    ) -> Result<Option<MergeOutcome>, StoreError> {
        Ok(None)
    }

    /// Cheap bounds for when the records of a part expire, if its tenant has several retentions.
    fn estimate_expiry(
        _store: &Store<Self>,
        _part: &Self::Part,
        _retention: &TenantRetention<'_>,
    ) -> Option<PartExpiry> {
        None
    }

    /// Finds the failed traces that may have spans in a part, if they are kept for longer.
    fn failed_traces(
        _store: &Store<Self>,
        _entry: &PartEntry,
        _retention: &TenantRetention<'_>,
    ) -> Result<Option<FailedTraces>, PartReadError> {
        Ok(None)
    }

    /// Reads when the records of a part expire, if its tenant has several retentions.
    fn read_expiry(
        _store: &Store<Self>,
        _part: &Self::Part,
        _retention: &TenantRetention<'_>,
    ) -> Result<PartExpiry, PartReadError> {
        let reason = "this kind of part has one retention for each tenant".to_owned();
        Err(PartReadError::Failed { class: ErrorClass::Internal, reason })
    }

    /// Frees the cached indexes of parts that were merged or have expired.
    fn sweep_cache(&self) {}

    /// Loads the indexes that the next queries are likely to need.
    fn prefetch(_store: &Store<Self>, _is_stopped: &dyn Fn() -> bool) {}
}
