//! A store of any kind, as the threads that maintain it see it.

use super::{ExpiryReport, HeldStore, MergeOutcome, PartKind, PartStats, RemoteParts, SealReport, Store, StoreError};
use crate::expiry::RetentionRules;
use crate::formats::manifest::{ManifestState, PartEntry, PartId};
use crate::lifecycle::retention::RetentionSettings;
use basics::Timestamp;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The methods of [`Store`] that do not depend on its kind, as a trait object.
pub trait Lifecycle: Sync {
    /// See [`Store::sealed`].
    fn sealed(&self) -> u64;
    /// See [`Store::is_frozen`].
    fn is_frozen(&self) -> bool;
    /// See [`Store::seal`].
    fn seal(&self) -> Result<Option<SealReport>, StoreError>;
    /// See [`Store::merge`].
    fn merge(&self, now: Timestamp, is_stopped: &dyn Fn() -> bool) -> Result<MergeOutcome, StoreError>;
    /// See [`Store::retain_by`].
    fn retain_by(&self, rules: RetentionRules);
    /// See [`Store::split_as_of`].
    fn split_as_of(&self, time: Timestamp);
    /// See [`Store::expire`].
    fn expire(&self, settings: RetentionSettings, now: Timestamp) -> Result<ExpiryReport, StoreError>;
    /// See [`Store::remove_parts`].
    fn remove_parts(&self, parts: &[PartId]) -> Result<(), StoreError>;
    /// See [`Store::quarantine_damaged`].
    fn quarantine_damaged(&self) -> Vec<Result<(PartId, String), StoreError>>;
    /// See [`Store::damaged_indexes`].
    fn damaged_indexes(&self) -> Vec<(PartId, String)>;
    /// See [`Store::newest_part`].
    fn newest_part(&self) -> Option<PartId>;
    /// See [`Store::part_stats`].
    fn part_stats(&self) -> PartStats;
    /// See [`PartKind::sweep_cache`].
    fn sweep_cache(&self);
    /// See [`PartKind::prefetch`].
    fn prefetch(&self, is_stopped: &dyn Fn() -> bool);
    /// What was wrong with one of the manifest's two copies when the store was opened. Opening has repaired it.
    fn manifest_repair(&self) -> Option<&str>;
    /// What its manifest says. Does not wait for a seal.
    fn manifest(&self) -> Arc<ManifestState>;
    /// See [`Store::quarantine`].
    fn quarantine(&self, part: PartId, reason: &str) -> Result<bool, StoreError>;
    /// See [`Store::read_through`].
    fn read_through(&self, remote: Arc<dyn RemoteParts>);
    /// See [`Store::hold`].
    fn hold(&self) -> Result<HeldStore, StoreError>;
    /// See [`Store::local_parts`].
    fn local_parts(&self) -> Result<Vec<Arc<PartEntry>>, StoreError>;
    /// See [`Store::evict`].
    fn evict(&self, parts: &BTreeSet<PartId>);
    /// See [`Store::limit_local_bytes`].
    fn limit_local_bytes(&self, bytes: u64);
    /// See [`Store::take_replaced`].
    fn take_replaced(&self) -> Vec<(PartId, String)>;
}

impl<K: PartKind + 'static> Lifecycle for Store<K> {
    fn sealed(&self) -> u64 {
        Store::sealed(self)
    }

    fn is_frozen(&self) -> bool {
        Store::is_frozen(self)
    }

    fn seal(&self) -> Result<Option<SealReport>, StoreError> {
        Store::seal(self)
    }

    fn merge(&self, now: Timestamp, is_stopped: &dyn Fn() -> bool) -> Result<MergeOutcome, StoreError> {
        Store::merge(self, now, is_stopped)
    }

    fn retain_by(&self, rules: RetentionRules) {
        Store::retain_by(self, rules);
    }

    fn split_as_of(&self, time: Timestamp) {
        Store::split_as_of(self, time);
    }

    fn expire(&self, settings: RetentionSettings, now: Timestamp) -> Result<ExpiryReport, StoreError> {
        Store::expire(self, settings, now)
    }

    fn remove_parts(&self, parts: &[PartId]) -> Result<(), StoreError> {
        Store::remove_parts(self, parts)
    }

    fn quarantine_damaged(&self) -> Vec<Result<(PartId, String), StoreError>> {
        Store::quarantine_damaged(self)
    }

    fn damaged_indexes(&self) -> Vec<(PartId, String)> {
        Store::damaged_indexes(self)
    }

    fn newest_part(&self) -> Option<PartId> {
        Store::newest_part(self)
    }

    fn part_stats(&self) -> PartStats {
        Store::part_stats(self)
    }

    fn prefetch(&self, is_stopped: &dyn Fn() -> bool) {
        K::prefetch(self, is_stopped);
    }

    fn sweep_cache(&self) {
        self.kind().sweep_cache();
    }

    fn manifest_repair(&self) -> Option<&str> {
        self.manifest_repair.as_deref()
    }

    fn manifest(&self) -> Arc<ManifestState> {
        self.state()
    }

    fn quarantine(&self, part: PartId, reason: &str) -> Result<bool, StoreError> {
        Store::quarantine(self, part, reason)
    }

    fn read_through(&self, remote: Arc<dyn RemoteParts>) {
        Store::read_through(self, remote);
    }

    fn hold(&self) -> Result<HeldStore, StoreError> {
        Store::hold(self)
    }

    fn local_parts(&self) -> Result<Vec<Arc<PartEntry>>, StoreError> {
        Store::local_parts(self)
    }

    fn evict(&self, parts: &BTreeSet<PartId>) {
        Store::evict(self, parts);
    }

    fn limit_local_bytes(&self, bytes: u64) {
        Store::limit_local_bytes(self, bytes);
    }

    fn take_replaced(&self) -> Vec<(PartId, String)> {
        Store::take_replaced(self)
    }
}
