//! The thread that merges the parts of all stores. It runs one merge at a time, and the stores take turns. For a store with nothing
//! to merge it prefetches the indexes of the newest parts.

use super::{RETRY_INTERVAL, StopFlag, StorePlan, millis_since};
use basics::Clock;
use engine::{MergeOutcome, MergeReport, PartId};
use std::sync::Arc;
use std::time::Duration;

/// How often a store without work is polled again.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);
/// Indexes are prefetched when no part was written for this long. While parts keep coming, most are merged before a query reads them.
const QUIET: Duration = Duration::from_secs(3);
/// How often the cached indexes of deleted parts are freed. A merge frees those of its inputs at once, unless a query holds them.
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);

/// The body of the thread.
pub struct Merger {
    stores: Vec<MergeSchedule>,
}

struct MergeSchedule {
    plan: StorePlan,
    clock: Arc<dyn Clock>,
    /// After a failure, when to try again.
    retry_at: Duration,
    newest_part: Option<PartId>,
    prefetch_at: Option<Duration>,
    sweep_at: Duration,
}

impl Merger {
    /// Creates the merger of these stores.
    pub fn new(plans: &[StorePlan], clock: &Arc<dyn Clock>) -> Merger {
        let stores = plans.iter().map(|plan| MergeSchedule {
            plan: plan.clone(),
            clock: clock.clone(),
            retry_at: Duration::ZERO,
            newest_part: None,
            prefetch_at: None,
            sweep_at: Duration::ZERO,
        });
        Merger { stores: stores.collect() }
    }

    /// Merges parts on the calling thread, until `stop` is set.
    pub fn run(mut self, stop: &StopFlag) {
        let mut pause = IDLE_INTERVAL;
        while !stop.wait(pause) {
            pause = if self.run_round(stop) { Duration::ZERO } else { IDLE_INTERVAL };
        }
    }

    /// Runs the most urgent merge of each store. True when there may be more to merge.
    pub(super) fn run_round(&mut self, stop: &StopFlag) -> bool {
        let mut has_more = false;
        for schedule in &mut self.stores {
            has_more |= schedule.merge(stop);
        }
        has_more
    }
}

impl MergeSchedule {
    /// True when there may be more to merge.
    fn merge(&mut self, stop: &StopFlag) -> bool {
        let begun = self.clock.monotonic();
        // A merge would slow down the replay, which users are waiting for.
        if self.plan.store.is_replaying() || begun < self.retry_at {
            return false;
        }
        let outcome = self.plan.store.lifecycle().merge(self.clock.now(), &|| stop.is_set());
        match &outcome {
            Ok(MergeOutcome::Merged(report)) => self.log_merge(report, begun),
            Ok(MergeOutcome::Damaged { part, reason }) => self.plan.note_quarantine(*part, reason),
            Ok(MergeOutcome::Idle) => self.prefetch_if_quiet(stop),
            Ok(MergeOutcome::Overtaken | MergeOutcome::Postponed | MergeOutcome::Stopped) => {}
            Err(error) => {
                self.retry_at = self.clock.monotonic() + RETRY_INTERVAL;
                self.plan.log_failure(error, "parts could not be merged; they are left unchanged");
            }
        }
        if begun >= self.sweep_at || matches!(outcome, Ok(MergeOutcome::Merged(_))) {
            self.sweep_at = begun + SWEEP_INTERVAL;
            self.plan.store.lifecycle().sweep_cache();
        }
        matches!(outcome, Ok(MergeOutcome::Merged(_) | MergeOutcome::Damaged { .. } | MergeOutcome::Overtaken))
    }

    fn prefetch_if_quiet(&mut self, stop: &StopFlag) {
        let parts = self.plan.store.lifecycle();
        let now = self.clock.monotonic();
        let newest_part = parts.newest_part();
        if newest_part != self.newest_part {
            self.newest_part = newest_part;
            self.prefetch_at = Some(now + QUIET);
        } else if self.prefetch_at.take_if(|at| now >= *at).is_some() {
            parts.prefetch(&|| stop.is_set());
        }
    }

    fn log_merge(&self, report: &MergeReport, begun: Duration) {
        let MergeReport { tenant, day, parts, records, deleted, bytes_before, bytes_after, reason } = *report;
        let tenant = tenant.to_string();
        tracing::info!(
            signal = self.plan.store.name(),
            tenant = tenant.as_str(),
            day,
            parts,
            records,
            deleted,
            bytes_before,
            bytes_after,
            reason = ?reason,
            took_ms = millis_since(&*self.clock, begun),
            "parts merged"
        );
    }
}
