//! Removes expired records from parts that also have others, by splitting those parts. [`Store::expire`] removes whole parts.
//!
//! Nothing about retention is stored. What a part holds is estimated from its rollup after each start, and read from its records
//! before a split, so changed rules apply to all data. A split is a merge with one input and several outputs, and commits like one.

use super::{MergeOutcome, PartKind, PartReadError, Store, StoreError};
use crate::expiry::{ExpiryWindow, PartExpiry, RetentionClass, RetentionRules, TenantRetention};
use crate::formats::manifest::{PartEntry, PartId};
use crate::lifecycle::merge_plan::{Merge, MergeReason};
use crate::lifecycle::retention::RetainedPart;
use basics::Timestamp;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

impl<K: PartKind> Store<K> {
    /// Sets the rules, once. Without them no part is split, and only the retention given to [`Store::expire`] counts.
    pub fn retain_by(&self, rules: RetentionRules) {
        assert!(self.retention.set(rules).is_ok(), "a store gets its rules once");
    }

    /// Lets merges remove only the records that have expired at `time`, whatever later time they are given.
    pub fn split_as_of(&self, time: Timestamp) {
        self.split_time_max.store(time.0, Ordering::Relaxed);
    }

    /// The time as of which a merge at `now` removes expired records.
    pub(super) fn split_time(&self, now: Timestamp) -> Timestamp {
        now.min(Timestamp(self.split_time_max.load(Ordering::Relaxed)))
    }

    /// Estimates when the records of each new part expire. False when the caller asked to stop.
    pub(super) fn estimate_expiries(&self, is_stopped: &dyn Fn() -> bool) -> bool {
        let Some(rules) = self.retention.get() else { return true };
        let new: Vec<_> = self.view().all_parts().filter(|part| part.expiry().is_none()).cloned().collect();
        for part in new {
            if is_stopped() {
                return false;
            }
            let retention = rules.for_tenant(part.entry().tenant);
            if retention.is_uniform() {
                part.exact_expiry.get_or_init(|| any_of(part.entry(), &retention));
            } else {
                let estimate = K::estimate_expiry(self, part.part(), &retention);
                part.estimated_expiry.get_or_init(|| estimate.unwrap_or_else(|| any_of(part.entry(), &retention)));
            }
        }
        true
    }

    /// Splits the part whose records expired first. `None` when no part is due.
    pub(super) fn remove_expired(
        &self,
        now: Timestamp,
        is_stopped: &dyn Fn() -> bool,
    ) -> Result<Option<MergeOutcome>, StoreError> {
        let Some(rules) = self.retention.get() else { return Ok(None) };
        // A part with a damaged index waits for a rebuild, or until all its records have expired.
        let mut due: Vec<_> = self
            .view()
            .all_parts()
            .filter(|part| {
                part.expiry().is_some_and(|expiry| expiry.is_due(now)) && K::index_damage(part.part()).is_none()
            })
            .cloned()
            .collect();
        due.sort_by_key(|part| part.expiry().map(PartExpiry::first));
        for part in due {
            if is_stopped() {
                return Ok(Some(MergeOutcome::Stopped));
            }
            let mut retention = rules.for_tenant(part.entry().tenant);
            let unread = |error: PartReadError| StoreError::Unread { part: part.id(), what: error.to_string() };
            retention.failed = K::failed_traces(self, part.entry(), &retention).map_err(unread)?;
            let expiry = &match part.exact_expiry.get() {
                Some(expiry) if retention.failed.is_none() => expiry.clone(),
                _ => match K::read_expiry(self, part.part(), &retention) {
                    // More traces may have failed since an earlier reading, and the windows must hold their spans too.
                    Ok(read) => read.and(part.exact_expiry.get_or_init(|| read.clone())),
                    Err(PartReadError::Damaged(reason)) => {
                        return self.quarantine_input(part.id(), reason).map(Some);
                    }
                    Err(error) => return Err(unread(error)),
                },
            };
            if expiry.is_due(now) {
                let windows: Vec<ExpiryWindow<'_>> = expiry
                    .windows(now)
                    .into_iter()
                    .map(|expiries| ExpiryWindow { expiries, retention: &retention, part: expiry })
                    .collect();
                let windows: Vec<_> = windows.iter().map(Some).collect();
                let pick = |parts: &[_]| Merge::for_one(part.id(), parts, MergeReason::Expired);
                return self.merge_into(&pick, &windows, is_stopped).map(Some);
            }
        }
        Ok(None)
    }

    /// The slice in which each part begins to expire, if that is soon.
    pub(super) fn expiry_slices(&self, now: Timestamp) -> BTreeMap<PartId, Timestamp> {
        self.view().all_parts().filter_map(|part| Some((part.id(), part.expiry()?.slice(now)?))).collect()
    }

    /// Calls `each` with every part, also those in quarantine, and with what is known of its records. A part that was not examined
    /// yet has the longest retention of its tenant.
    pub(super) fn each_retained(&self, each: &mut dyn FnMut(RetainedPart, Option<&PartExpiry>)) {
        let (state, live): (_, BTreeMap<_, _>) = {
            let view = self.view();
            (view.state.clone(), view.all_parts().map(|part| (part.id(), part.clone())).collect())
        };
        for entry in state.parts() {
            let expiry = live.get(&entry.id).and_then(|part| part.expiry());
            let keep = match expiry {
                Some(expiry) => Some(expiry.last().since(entry.time_max)),
                None => self.retention.get().map(|rules| rules.for_tenant(entry.tenant).longest()),
            };
            each(RetainedPart { keep, ..RetainedPart::from(&**entry) }, expiry);
        }
    }
}

/// Assumes that a part has records of each retention at all its times.
fn any_of(entry: &PartEntry, retention: &TenantRetention<'_>) -> PartExpiry {
    let mut expiry = PartExpiry::default();
    for keep in retention.keeps() {
        let records = if keep == retention.longest() { entry.records } else { 0 };
        expiry.add(keep, RetentionClass { records, time_min: entry.time_min, time_max: entry.time_max });
    }
    expiry
}

#[cfg(test)]
mod tests;
