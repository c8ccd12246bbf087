//! Deletes the samples and exemplars of series within a range of time.
//!
//! A delete finds its series, seals the head, and then hides them in all parts with one tombstone. The write-ahead log is never
//! replayed from before a seal, so deleted samples cannot come back. The merge thread rewrites the parts later.

use crate::{MetricStore, MetricStoreError, SeriesSnapshot};
use basics::{TenantId, Timestamp};
use engine::DeletedSeries;
use engine::series::stored_hash;
use model::{LabelMatcher, LabelSet, QueryWatch, SeriesError, SeriesSelection};
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

/// What to delete.
#[derive(Debug, Clone)]
pub struct SeriesDelete {
    /// The tenant of the series.
    pub tenant: TenantId,
    /// A series must satisfy all matchers of one of them.
    pub selectors: Vec<Vec<LabelMatcher>>,
    /// The first time, in milliseconds.
    pub first_ms: i64,
    /// The last time, inclusive.
    pub last_ms: i64,
}

/// Takes the position of the write-ahead log and a function for the newest values, as [`MetricStore::freeze`] does.
pub type FreezeNow<'a> = &'a dyn Fn(u64, &dyn Fn() -> Vec<u8>) -> bool;

impl SeriesDelete {
    /// Each selector with the range.
    pub fn selections(&self) -> impl Iterator<Item = SeriesSelection> {
        let SeriesDelete { first_ms, last_ms, .. } = *self;
        self.selectors.iter().map(move |matchers| SeriesSelection { matchers: matchers.clone(), first_ms, last_ms })
    }

    fn series_in(
        &self,
        snapshot: &mut SeriesSnapshot,
        watch: &dyn QueryWatch,
    ) -> Result<BTreeSet<LabelSet>, SeriesError> {
        let mut series = BTreeSet::new();
        snapshot.quarantined.clear();
        for selection in self.selections().filter(|selection| selection.first_ms <= selection.last_ms) {
            series.extend(snapshot.stored_series(&selection, watch)?);
        }
        Ok(series)
    }
}

impl MetricStore {
    /// The series that a delete would affect. Parts in quarantine are not searched.
    pub fn matching(&self, delete: &SeriesDelete, watch: &dyn QueryWatch) -> Result<BTreeSet<LabelSet>, SeriesError> {
        delete.series_in(&mut self.snapshot(delete.tenant), watch)
    }

    /// Durably deletes everything that matches and was written before the call, and returns the series. After an error
    /// nothing is deleted, unless the manifest or the database is in doubt. A database must have been sent all that is to be deleted.
    ///
    /// `between_writes` calls its argument while no thread writes, and returns its result. The newest values are asked for only
    /// after the search and the limits have passed, so that is when the caller drops those of the series.
    pub fn delete(
        &self,
        delete: &SeriesDelete,
        now: Timestamp,
        between_writes: &dyn Fn(FreezeNow<'_>) -> bool,
        watch: &dyn QueryWatch,
    ) -> Result<BTreeSet<LabelSet>, MetricStoreError> {
        let mut snapshot = self.snapshot(delete.tenant);
        let series = delete.series_in(&mut snapshot, watch)?;
        self.store.check_capacity_to_hide(series.len())?;
        if let Some(external) = &snapshot.external {
            external.delete(&series, delete.first_ms, delete.last_ms)?;
            // The caller drops the newest values when it is asked for them.
            between_writes(&|_, newest| !newest().is_empty());
        } else {
            let freeze: FreezeNow<'_> = &|next, newest| self.freeze_now(next, newest);
            // A freeze fails only while an earlier head waits for its seal.
            while !between_writes(freeze) {
                watch.worked(0)?;
                self.seal()?;
            }
            self.seal()?;
        }
        let time_min = Timestamp(delete.first_ms.saturating_mul(1_000_000));
        let time_max = Timestamp(delete.last_ms.saturating_mul(1_000_000));
        let hashes = series.iter().map(stored_hash).collect();
        self.store.hide_series(DeletedSeries { tenant: delete.tenant, series: hashes, time_min, time_max, now })?;
        Ok(series)
    }

    /// Makes the next merges remove a tenant's deleted samples from disk without the usual delay. False when none is left.
    pub fn hurry_removal(&self, tenant: TenantId) -> bool {
        let Some(newest) = self.store.newest_series_tombstone(tenant) else { return false };
        self.store.kind().hurried.fetch_max(newest.0, Ordering::Relaxed);
        true
    }
}
