//! Keeps the series of a replay within the memory budget, without dropping a point.
//!
//! The run that acknowledged the points may have had more memory, or a higher limit of series. So the stores take all that such a run
//! could hold. Between requests, the table of newest values is shed, and the head of the history is written to disk.

use crate::store_queue::StoreQueue;
use crate::written_series::WrittenSeriesCache;
use basics::error_chain;
use live_series::LiveSeries;
use metric_store::{MetricStore, MetricStoreError};
use std::time::Duration;

/// The pause before a failed seal is retried.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// The stores of metrics during a replay.
pub(super) struct Spill<'a> {
    fleet: &'a LiveSeries,
    history: &'a MetricStore,
    written: &'a WrittenSeriesCache,
    /// The largest memory budget that an entry has named so far.
    budget_bytes: u64,
    has_spilled: bool,
}

impl<'a> Spill<'a> {
    pub(super) fn new(fleet: &'a LiveSeries, history: &'a MetricStore, written: &'a WrittenSeriesCache) -> Spill<'a> {
        Spill { fleet, history, written, budget_bytes: 0, has_spilled: false }
    }

    /// Lets the stores take what a run with this memory budget has acknowledged.
    pub(super) fn allow(&mut self, budget_bytes: u64) {
        self.budget_bytes = self.budget_bytes.max(budget_bytes);
        self.fleet.set_replay_budget(Some(self.budget_bytes));
        self.history.set_replay_budget(Some(self.budget_bytes));
    }

    /// Brings the stores back within their memory. Call it after each request.
    pub(super) fn free_capacity(&mut self, queue: &StoreQueue) {
        self.fleet.shed_if_overfull();
        if self.history.is_overfull() {
            self.spill(queue);
        }
    }

    /// Writes the head to disk if it holds memory beyond the budget. Returns whether that freed any.
    pub(super) fn free_uncharged(&mut self, queue: &StoreQueue) -> bool {
        let before = self.history.head_stats().uncharged_bytes;
        if before > 0 {
            self.spill(queue);
        }
        self.history.head_stats().uncharged_bytes < before
    }

    /// Restores the limits.
    pub(super) fn finish(mut self, queue: &StoreQueue) {
        self.fleet.set_replay_budget(None);
        self.history.set_replay_budget(None);
        // The series of the last requests would otherwise keep out those that the table has kept.
        if self.has_spilled {
            self.spill(queue);
        }
    }

    /// Waits until the disk takes the head or the queue is closed: the memory would not hold the rest of the replay.
    fn spill(&mut self, queue: &StoreQueue) {
        self.has_spilled = true;
        while let Err(error) = self.seal() {
            tracing::warn!(error = %error_chain(&error), "replay is paused until metrics can be written to disk");
            if queue.pause(RETRY_PAUSE) {
                return;
            }
        }
        self.written.clear();
    }

    fn seal(&self) -> Result<(), MetricStoreError> {
        // First finish a seal that failed earlier.
        self.history.seal()?;
        self.fleet.freeze(|next, newest| self.history.spill(next, newest));
        self.history.seal().map(drop)
    }
}
