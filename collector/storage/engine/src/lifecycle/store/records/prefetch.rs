//! Loads the indexes of the newest parts before a query needs them.
//!
//! A search for a rare word reads the index of every part that may hold it. Loading those from the disk takes several times as
//! long as the rest of the search. Only the newest day is loaded, so that the memory of an idle process does not grow with its
//! retention.

use crate::lifecycle::store::{LivePart, PartStore};
use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

/// A part is loaded if it ends less than this before the newest one does.
const PREFETCHED_TIME: Duration = Duration::from_secs(24 * 3_600);

impl PartStore {
    /// Loads the indexes of the newest parts, as many as fit the cache. Calls `is_stopped` before each part. Evicted
    /// parts are left to the queries that need them.
    pub(super) fn prefetch(&self, is_stopped: &dyn Fn() -> bool) {
        let mut parts: Vec<Arc<LivePart>> = self.view().all_parts().cloned().collect();
        parts.sort_by_key(|part| Reverse(part.time_range().end));
        let Some(newest) = parts.first().map(|part| part.time_range().end) else { return };
        parts.retain(|part| newest.since(part.time_range().end) < PREFETCHED_TIME);
        // The rest of the cache is for queries on older parts.
        let mut free_bytes = self.kind.settings.kept_bytes / 8 * 7;
        for part in parts.iter().filter(|part| !part.is_remote()) {
            if part.part().index_bytes() > free_bytes || is_stopped() {
                return;
            }
            free_bytes = free_bytes.saturating_sub(part.prefetch());
        }
    }
}

impl LivePart {
    /// Loads its index and returns the memory that takes. Only the first call reads, even if it fails.
    fn prefetch(&self) -> u64 {
        *self
            .prefetched_bytes
            .get_or_init(|| self.part().read_ahead().inspect_err(|error| self.report_damage(error)).unwrap_or_default())
    }
}

#[cfg(test)]
mod tests;
