//! Lets a replay take all acknowledged points, although the limits may be lower than when they came.
//!
//! A point needs its series in the table to reach the history. So the tables may exceed their limits during a request, and are
//! shed between requests.

use super::LiveSeries;
use crate::limits::{GROWTH_SHARE, SHARE_OF_BUDGET};
use std::sync::atomic::Ordering;

impl LiveSeries {
    /// Lets the tables take the series that a run with this memory budget has acknowledged. Meanwhile the caller must call
    /// [`LiveSeries::shed_if_overfull`] after each request. `None` restores the limits, and sheds the series beyond them.
    pub fn set_replay_budget(&self, budget_bytes: Option<u64>) {
        self.replay_budget_bytes.store(budget_bytes.unwrap_or(0), Ordering::Relaxed);
        if budget_bytes.is_none() {
            self.shed();
        }
    }

    /// Evicts series when the tables have outgrown their memory. A pass visits every series, so it waits for growth since the last.
    pub fn shed_if_overfull(&self) {
        let allowed_bytes = self.share_bytes().max(self.shed_bytes.load(Ordering::Relaxed));
        if self.bytes.load(Ordering::Relaxed) > allowed_bytes + self.share_bytes() / GROWTH_SHARE {
            self.shed();
        }
    }

    /// The memory limit of all tables during a replay: what that run allowed, beside what shedding leaves.
    pub(super) fn replay_limit_bytes(&self) -> Option<u64> {
        let share = self.replay_budget_bytes.load(Ordering::Relaxed) / SHARE_OF_BUDGET;
        (share > 0).then(|| share + share / GROWTH_SHARE + 2 * self.share_bytes())
    }

    /// Shrinks all tables by the same fraction.
    fn shed(&self) {
        let share = self.share_bytes();
        let used = self.bytes.load(Ordering::Relaxed);
        // Growing histograms may take more than the share in any run.
        let kept_percent = if used > share + share / GROWTH_SHARE { share * 100 / used } else { 100 };
        for (_, table) in self.tables() {
            self.change(&table, |table| table.shed(table.bytes * kept_percent / 100));
        }
        self.shed_bytes.store(self.bytes.load(Ordering::Relaxed), Ordering::Relaxed);
    }
}
