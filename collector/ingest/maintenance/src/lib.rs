//! The thread that maintains all stores: seals their heads, releases the write-ahead log, quarantines damaged parts and expires
//! old ones. Merges run on a second thread ([`Merger`]), so that a seal never waits for one.
//!
//! Always true:
//! - the stores take turns, so a due seal waits for at most one seal of each other store;
//! - all due heads are frozen before any seal starts, so a store that waits for its turn already slows its senders;
//! - the thread runs one seal at a time, which bounds the memory for seals (docs/design/write-path.md#seals-and-merges).
//!   [`part_workers`] lends it the other cores.
//!
//! Start at [`Maintenance::run_round`]; [`SealPolicy::is_due`] decides when to seal. [`Retention`] says how long data is kept, and
//! [`Expiry`] as of which time.

mod expiry;
mod helper_threads;
mod merger;
mod retention;
mod sealing;
mod stores;

pub use expiry::{ExpiringStore, Expiry, HeldData, HoldReason, OverdueData, StoredRun};
pub use helper_threads::part_workers;
pub use merger::Merger;
pub use retention::{ConfiguredRetention, Retention};
pub use sealing::SealPolicy;
pub use stores::{MaintainedMetrics, MaintainedStore};

use basics::{Clock, Timestamp, error_chain};
use engine::retention::RetentionSettings;
use engine::{ExpiryReport, PartId, SealReport, StoreError};
use pipeline::{LogConsumer, Telemetry};
use sealing::HeadHistory;
use service::{StopFlag, timers};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use wal::Position;

/// The pause between two rounds.
const ROUND_INTERVAL: Duration = Duration::from_millis(100);
/// The pause before a failed seal, merge or trim is retried.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// How often retention is applied.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(60);

/// A store and the rules for maintaining it.
#[derive(Clone)]
pub struct StorePlan {
    /// What it stores.
    pub signal: Telemetry,
    /// The store.
    pub store: Arc<dyn MaintainedStore>,
    /// Its position in the write-ahead log.
    pub log: LogConsumer,
    /// When its head is sealed.
    pub sealing: SealPolicy,
    /// When its parts expire.
    pub retention: RetentionSettings,
}

/// The body of the thread.
pub struct Maintenance {
    stores: Vec<StoreSchedule>,
    expiry: Arc<Expiry>,
    clock: Arc<dyn Clock>,
    expire_at: Duration,
}

/// What is due for one store, and when.
struct StoreSchedule {
    plan: StorePlan,
    clock: Arc<dyn Clock>,
    head: HeadHistory,
    /// The position that was last released after the replay.
    released: Option<u64>,
    release_at: Duration,
    seal_at: Duration,
    /// Parts whose damaged index was logged.
    logged_indexes: BTreeSet<PartId>,
}

impl Maintenance {
    /// Creates the maintenance of these stores. Merges remove no expired records before its first round.
    pub fn new(plans: &[StorePlan], clock: &Arc<dyn Clock>, expiry: Arc<Expiry>) -> Maintenance {
        for plan in plans {
            plan.store.lifecycle().split_as_of(Timestamp::MIN);
        }
        let stores = plans.iter().map(|plan| StoreSchedule::new(plan.clone(), clock.clone())).collect();
        Maintenance { stores, expiry, clock: clock.clone(), expire_at: Duration::ZERO }
    }

    /// Maintains the stores on the calling thread, until `stop` is set.
    pub fn run(mut self, stop: &StopFlag) {
        while !stop.wait(self.pause()) {
            self.run_round(stop);
        }
        self.seal_unlogged();
        self.expiry.end();
    }

    /// The pause before the next round. It ends early when a head is expected to be full: a flood adds a fifth of a head in 100 ms.
    fn pause(&self) -> Duration {
        let full_in = self.stores.iter().filter_map(|schedule| schedule.head.full_in).min();
        full_in.map_or(ROUND_INTERVAL, |full_in| full_in.clamp(ROUND_INTERVAL / 10, ROUND_INTERVAL))
    }

    /// Does what is due for each store.
    pub fn run_round(&mut self, stop: &StopFlag) {
        self.expire_if_due();
        for turn in 0..self.stores.len() {
            if stop.is_set() {
                return;
            }
            self.stores[turn].tidy();
            for store in &mut self.stores {
                store.freeze_if_due();
            }
            self.stores[turn].seal_if_frozen();
        }
    }

    fn expire_if_due(&mut self) {
        self.expiry.maintain();
        let now = self.clock.monotonic();
        let is_confirmed = self.expiry.take_confirmation();
        if now < self.expire_at && !is_confirmed {
            return;
        }
        self.expire_at = now + timers::scaled(EXPIRY_INTERVAL);
        self.expiry.log_new_holds();
        self.expiry.log_replayed_removals();
        for schedule in &self.stores {
            schedule.expire(self.expiry.time_for(schedule.plan.signal));
        }
    }

    /// Seals the heads that a replay could not restore.
    pub fn seal_unlogged(&mut self) {
        for schedule in &mut self.stores {
            if schedule.plan.store.has_unlogged_data() && !schedule.plan.store.is_replaying() {
                // The first seal is for a head that is frozen already.
                schedule.seal();
                schedule.plan.store.freeze();
                schedule.seal();
            }
        }
    }
}

impl StoreSchedule {
    fn new(plan: StorePlan, clock: Arc<dyn Clock>) -> StoreSchedule {
        if let Some(reason) = plan.store.lifecycle().manifest_repair() {
            tracing::warn!(
                signal = plan.store.name(),
                reason,
                "one of the two copies of the manifest was unusable and has been rewritten from the other; no data was \
                 lost; check the disk unless the machine crashed"
            );
        }
        StoreSchedule {
            plan,
            clock,
            head: HeadHistory::default(),
            released: None,
            release_at: Duration::ZERO,
            seal_at: Duration::ZERO,
            logged_indexes: BTreeSet::new(),
        }
    }

    /// Does the short tasks that are due.
    fn tidy(&mut self) {
        let now = self.clock.monotonic();
        for quarantined in self.plan.store.lifecycle().quarantine_damaged() {
            match quarantined {
                Ok((part, reason)) => self.plan.note_quarantine(part, &reason),
                Err(error) => self.plan.log_failure(&error, "a damaged part could not be quarantined"),
            }
        }
        self.log_damaged_indexes();
        // The previous run or a backup may have sealed without trimming. The replay reads those entries first, to detect retries.
        let is_unreleased = self.released != Some(self.plan.store.lifecycle().sealed());
        if is_unreleased && now >= self.release_at && !self.plan.store.is_replaying() {
            self.release();
        }
        self.plan.store.run_own_tasks();
    }

    /// Logs each part once.
    fn log_damaged_indexes(&mut self) {
        let damaged = self.plan.store.lifecycle().damaged_indexes();
        self.logged_indexes.retain(|logged| damaged.iter().any(|(part, _)| part == logged));
        for (part, reason) in damaged {
            if self.logged_indexes.insert(part) {
                tracing::warn!(
                    signal = self.plan.store.name(),
                    part = part.0,
                    reason = reason.as_str(),
                    "the index of a part is damaged; searches read its records instead, which takes longer; stop the \
                     process and run `outrigger data rebuild-index`"
                );
            }
        }
    }

    fn freeze_if_due(&mut self) {
        let StorePlan { store, log, sealing, .. } = &self.plan;
        if store.lifecycle().is_frozen() {
            return;
        }
        let Some(memory_bytes) = store.unsealed_bytes() else {
            self.head = HeadHistory::default();
            return;
        };
        let stats = self.head.observe(memory_bytes, self.clock.monotonic(), sealing);
        let seal_bytes = memory_bytes + store.seal_overhead_bytes();
        if sealing.is_due(&stats, log.is_holding_back(seal_bytes)) && store.freeze() {
            self.head = HeadHistory::default();
        }
    }

    fn seal_if_frozen(&mut self) {
        if self.plan.store.lifecycle().is_frozen() && self.clock.monotonic() >= self.seal_at {
            self.seal();
        }
    }

    fn seal(&mut self) {
        let signal = self.plan.store.name();
        let begun = self.clock.monotonic();
        match self.plan.store.lifecycle().seal() {
            Ok(None) => {}
            Ok(Some(SealReport { records, parts, file_bytes, sealed, is_only_own })) => {
                let took_ms = millis_since(&*self.clock, begun);
                // Logging a seal of our own log records would cause another such seal, and so on for ever.
                if is_only_own {
                    tracing::debug!(
                        signal,
                        records,
                        parts,
                        file_bytes,
                        sealed,
                        took_ms,
                        "self-telemetry written to parts"
                    );
                } else {
                    tracing::info!(signal, records, parts, file_bytes, sealed, took_ms, "records written to parts");
                }
                self.release();
            }
            Err(error) => {
                self.seal_at = self.clock.monotonic() + RETRY_INTERVAL;
                let what = "records could not be written to parts; they stay in memory and in the write-ahead log";
                self.plan.log_failure(&error, what);
            }
        }
    }

    fn release(&mut self) {
        let sealed = self.plan.store.lifecycle().sealed();
        let is_replaying = self.plan.store.is_replaying();
        match self.plan.log.release(Position(sealed)) {
            Ok(()) => self.released = (!is_replaying).then_some(sealed),
            Err(error) => {
                self.release_at = self.clock.monotonic() + RETRY_INTERVAL;
                let signal = self.plan.store.name();
                let causes = error_chain(&error);
                tracing::warn!(signal, error = causes.as_str(), "the write-ahead log could not be trimmed");
            }
        }
    }

    fn expire(&self, time: Timestamp) {
        let parts = self.plan.store.lifecycle();
        parts.split_as_of(time);
        match parts.expire(self.plan.retention, time) {
            Ok(ExpiryReport { aged: 0, surplus: 0, .. }) => {}
            Ok(ExpiryReport { aged, surplus, records, file_bytes, waiting }) => {
                let signal = self.plan.store.name();
                tracing::info!(signal, aged, surplus, records, file_bytes, waiting, "parts expired");
            }
            Err(error) => self.plan.log_failure(&error, "expired parts could not be removed"),
        }
    }
}

impl StorePlan {
    fn note_quarantine(&self, part: PartId, reason: &str) {
        self.log.note_loss();
        tracing::error!(
            signal = self.store.name(),
            part = part.0,
            reason,
            "a part of the store is damaged; it is excluded from queries, and its files are kept"
        );
    }

    fn log_failure(&self, error: &StoreError, what: &'static str) {
        let causes = error_chain(error);
        tracing::warn!(signal = self.store.name(), error = causes.as_str(), "{what}");
    }
}

fn millis_since(clock: &dyn Clock, begun: Duration) -> u64 {
    basics::unsigned_millis(clock.monotonic().saturating_sub(begun))
}

#[cfg(test)]
mod tests;
