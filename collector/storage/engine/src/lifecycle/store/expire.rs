//! Expires parts by age and by total size.

use super::{Durable, PartKind, Store, StoreError};
use crate::formats::manifest::{Edit, PartId};
use crate::lifecycle::retention::{LeavingPart, RetainedPart, RetentionReason, RetentionSettings, leaving};
use basics::Timestamp;

/// What a call of [`Store::expire`] removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ExpiryReport {
    /// Parts whose records were all too old.
    pub aged: u64,
    /// Parts beyond the size limit.
    pub surplus: u64,
    /// Records in all of them.
    pub records: u64,
    /// Bytes of their files.
    pub file_bytes: u64,
    /// Parts that are due, but stay until the merge that reads them has ended.
    pub waiting: u64,
}

impl<K: PartKind> Store<K> {
    /// Removes old parts, and the oldest ones beyond the size limit. Later snapshots do not have them; their files are deleted
    /// with the last snapshot that does.
    ///
    /// Parts in quarantine are left to the operator. Their bytes count towards the limit.
    pub fn expire(&self, settings: RetentionSettings, now: Timestamp) -> Result<ExpiryReport, StoreError> {
        let Some(mut durable) = self.durable() else { return Ok(ExpiryReport::default()) };
        let mut parts = Vec::new();
        self.each_retained(&mut |part, _| parts.push(part));
        let (edits, report) = durable.plan_expiry(parts, settings, now);
        if !edits.is_empty() {
            let expired = self.commit(&mut durable, &edits, &|_| {})?;
            drop(durable);
            drop(expired);
        }
        Ok(report)
    }

    /// Removes parts whose data is elsewhere, as far as they are still here. No merge may run.
    pub fn remove_parts(&self, parts: &[PartId]) -> Result<(), StoreError> {
        let Some(mut durable) = self.durable() else { return Ok(()) };
        let edits = Vec::from_iter(
            parts.iter().copied().filter(|id| durable.manifest.state().is_live(*id)).map(Edit::RemovePart),
        );
        let removed = (!edits.is_empty()).then(|| self.commit(&mut durable, &edits, &|_| {})).transpose()?;
        drop(durable);
        drop(removed);
        Ok(())
    }
}

impl Durable {
    fn plan_expiry(
        &self,
        parts: Vec<RetainedPart>,
        settings: RetentionSettings,
        now: Timestamp,
    ) -> (Vec<Edit>, ExpiryReport) {
        let state = self.manifest.state();
        let (parts, quarantined): (Vec<_>, Vec<_>) = parts.into_iter().partition(|part| state.is_live(part.id));
        let quarantined_bytes = quarantined.iter().fold(0_u64, |sum, part| sum.saturating_add(part.bytes));
        let bytes_max = settings.bytes_max.map(|bytes_max| bytes_max.saturating_sub(quarantined_bytes));
        let mut edits = Vec::new();
        let mut report = ExpiryReport::default();
        for LeavingPart { id, reason } in leaving(&parts, RetentionSettings { bytes_max, ..settings }, now) {
            // The merge would bring its records back.
            if self.being_merged.contains(&id) {
                report.waiting += 1;
                continue;
            }
            match reason {
                RetentionReason::Age => report.aged += 1,
                RetentionReason::Bytes => report.surplus += 1,
            }
            report.records += state.part(id).map_or(0, |entry| entry.records);
            report.file_bytes += state.part(id).map_or(0, |entry| entry.file_bytes());
            edits.push(Edit::RemovePart(id));
        }
        (edits, report)
    }
}

#[cfg(test)]
mod tests;
