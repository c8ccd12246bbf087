//! Decides as of which time each store expires, and holds expiry back where it could be an accident.
//!
//! Two things hold it back, until a command confirms:
//! - the clock has jumped, and data ages only while the process runs ([`ExpiryClock`]);
//! - a store has data far older than the default, and no setting has ever said how long to keep it. Nothing in it expires by age.
//!
//! Size limits always apply. Start at [`Expiry::time_for`].

use crate::retention::Retention;
use basics::{ByteSize, Clock, Disk, TenantId, Timestamp, error_chain};
use engine::expiry::RetentionRules;
use engine::manifest::ManifestState;
use parking_lot::Mutex;
use pipeline::Telemetry;
use service::config::ConfigDuration;
use service::{ExpiryClock, StoredData};
use std::collections::BTreeSet;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Data counts as far older than the default from this much beyond it. Expiry itself is at most a day late, after a stop.
const FAR_BEYOND: Duration = Duration::from_secs(2 * 86_400);
/// The pause before the retention is saved again after a failure.
const SAVE_RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// The expiry of all stores of a data directory.
pub struct Expiry {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    wall: Arc<dyn Clock>,
    clock: Arc<ExpiryClock>,
    stores: Vec<ExpiringStore>,
    retention: Mutex<Retention>,
    /// When to save the retention; `None` once it is saved.
    save_at: Mutex<Option<Duration>>,
    /// The signals whose hold was logged.
    logged: Mutex<BTreeSet<Telemetry>>,
    has_new_confirmation: AtomicBool,
}

/// A store, as far as expiry needs it.
pub struct ExpiringStore {
    /// What it stores.
    pub signal: Telemetry,
    /// Its rules.
    pub rules: RetentionRules,
    /// Returns its current list of parts.
    pub manifest: Box<dyn Fn() -> Arc<ManifestState> + Send + Sync>,
    /// Returns the batches that are still in memory.
    pub unsealed: Box<dyn Fn() -> Vec<StoredRun> + Send + Sync>,
}

/// A part, or a batch in memory.
#[derive(Debug, Clone, Copy)]
pub struct StoredRun {
    /// Whose records it has.
    pub tenant: TenantId,
    /// The time of its oldest record.
    pub time_min: Timestamp,
    /// No record is later.
    pub time_max: Timestamp,
    /// Its size.
    pub bytes: u64,
}

/// The parts and batches of one store that may hold data beyond its retention.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OverdueData {
    /// The store.
    pub signal: Telemetry,
    /// The time of the oldest record.
    pub oldest: Timestamp,
    /// Later records are not overdue.
    pub until: Timestamp,
    /// The size of the parts. They may also have records that stay.
    pub bytes: u64,
}

/// Overdue data that is kept until a confirmation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HeldData {
    /// What is kept.
    pub data: OverdueData,
    /// Why it is kept.
    pub reason: HoldReason,
}

/// Why overdue data is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HoldReason {
    /// The data is far older than the default, and its retention was never set.
    UnknownRetention,
    /// The clock is this far beyond the time that the process has seen pass.
    ClockJump(Duration),
}

impl Expiry {
    /// Opens the expiry clock in `dir`, and writes nothing.
    pub fn open(
        disk: Arc<dyn Disk>,
        dir: PathBuf,
        wall: Arc<dyn Clock>,
        retention: Retention,
        stores: Vec<ExpiringStore>,
    ) -> Expiry {
        let mut newest = None;
        for store in &stores {
            newest = newest.max((store.manifest)().parts().map(|part| part.time_max).max());
        }
        let data = StoredData { shortest_retention: retention.keeps().min().unwrap_or_default(), newest };
        Expiry {
            clock: Arc::new(ExpiryClock::open(disk.clone(), &dir, wall.clone(), data)),
            disk,
            dir,
            wall,
            stores,
            retention: Mutex::new(retention),
            save_at: Mutex::new(Some(Duration::ZERO)),
            logged: Mutex::default(),
            has_new_confirmation: AtomicBool::new(false),
        }
    }

    /// The clock by which other stored data expires.
    pub fn clock(&self) -> Arc<dyn Clock> {
        self.clock.clone()
    }

    /// Saves the retention, and logs what this start removes. Returns the lines that the operator should see at the start.
    pub fn begin(&self) -> Vec<String> {
        let mut notes = Vec::new();
        let retention = self.retention.lock().clone();
        for store in &self.stores {
            let signal = store.signal.name();
            let kept = &retention.signals[&store.signal];
            if kept.is_inherited {
                let default = ConfigDuration(kept.policy.default);
                let rules = if kept.policy.rules.is_empty() { "" } else { ", with retention rules" };
                notes.push(format!("{signal} are kept for {default}{rules}, as the data directory remembers"));
            }
            if kept.is_shortened
                && let Some(removed) = store.overdue(self.time_for(store.signal))
            {
                removed.log_removal();
                notes.push(format!("the configured retention removes {removed}"));
            }
        }
        notes.extend(self.held().iter().map(|held| format!("{held}; {}", held.reason.advice())));
        self.maintain();
        notes
    }

    /// The time as of which a store expires.
    pub fn time_for(&self, signal: Telemetry) -> Timestamp {
        let is_unknown = self.stores.iter().any(|store| store.signal == signal && self.is_retention_unknown(store));
        if is_unknown { Timestamp::MIN } else { self.clock.now() }
    }

    /// What a confirmation would remove.
    pub fn held(&self) -> Vec<HeldData> {
        let mut held = Vec::new();
        for store in &self.stores {
            let reason = if self.is_retention_unknown(store) {
                HoldReason::UnknownRetention
            } else if let Some(ahead) = self.clock.behind() {
                HoldReason::ClockJump(ahead)
            } else {
                continue;
            };
            held.extend(store.overdue(self.wall.now()).map(|data| HeldData { data, reason }));
        }
        held
    }

    /// Accepts the clock and the retention as they are, and returns what that removes. Blocks for the disk.
    pub fn confirm(&self) -> Vec<HeldData> {
        let held = self.held();
        self.clock.confirm();
        for retention in self.retention.lock().signals.values_mut() {
            retention.is_confirmed = true;
        }
        *self.save_at.lock() = Some(Duration::ZERO);
        self.maintain();
        self.logged.lock().clear();
        self.has_new_confirmation.store(true, Ordering::Release);
        held
    }

    /// True once after each confirmation.
    pub(crate) fn take_confirmation(&self) -> bool {
        self.has_new_confirmation.swap(false, Ordering::Acquire)
    }

    /// Saves the retention and the clock, as far as that is due.
    pub(crate) fn maintain(&self) {
        self.clock.maintain(&|| self.retention.lock().keeps().max().unwrap_or_default());
        let now = self.wall.monotonic();
        let mut save_at = self.save_at.lock();
        if save_at.take_if(|at| *at <= now).is_none() {
            return;
        }
        let retention = self.retention.lock().clone();
        if let Err(error) = retention.save(&*self.disk, &self.dir) {
            tracing::warn!(error = error_chain(&error), "cannot save the retention; this is retried");
            *save_at = Some(now + SAVE_RETRY_INTERVAL);
        }
    }

    /// Saves the time at which this run ends.
    pub(crate) fn end(&self) {
        self.clock.save();
    }

    /// Warns once of each store whose expiry is held back.
    pub(crate) fn log_new_holds(&self) {
        for held in self.held() {
            if self.logged.lock().insert(held.data.signal) {
                tracing::warn!(held = %held, advice = held.reason.advice(), "expiry is held back");
            }
        }
    }

    /// Warns once of the records that a shorter setting removes, and that the replay has brought back since [`Expiry::begin`].
    pub(crate) fn log_replayed_removals(&self) {
        for store in &self.stores {
            let is_shortened = self.retention.lock().signals[&store.signal].is_shortened;
            if is_shortened && let Some(removed) = store.overdue_among(&(store.unsealed)(), self.time_for(store.signal))
            {
                removed.log_removal();
                self.retention.lock().signals.entry(store.signal).and_modify(|kept| kept.is_shortened = false);
            }
        }
    }

    fn is_retention_unknown(&self, store: &ExpiringStore) -> bool {
        let retention = self.retention.lock();
        let kept = &retention.signals[&store.signal];
        if kept.is_confirmed {
            return false;
        }
        // Admission has rejected anything this old since then, so only an earlier, longer retention explains it.
        // The first start may have had a clock that was ahead.
        let since = retention.remembered_since.min(self.wall.now());
        let far_older = since.saturating_sub(kept.policy.default + FAR_BEYOND);
        drop(retention);
        store.runs().iter().any(|run| run.time_min < far_older)
    }
}

impl ExpiringStore {
    /// Its batches and parts. Batches are read first, so that one that is sealed meanwhile is not missed.
    fn runs(&self) -> Vec<StoredRun> {
        let mut runs = (self.unsealed)();
        let manifest = (self.manifest)();
        for part in manifest.parts().filter(|part| manifest.is_live(part.id)) {
            let bytes = part.file_bytes();
            runs.push(StoredRun { tenant: part.tenant, time_min: part.time_min, time_max: part.time_max, bytes });
        }
        runs
    }

    /// What may be beyond its retention at `now`.
    fn overdue(&self, now: Timestamp) -> Option<OverdueData> {
        self.overdue_among(&self.runs(), now)
    }

    fn overdue_among(&self, runs: &[StoredRun], now: Timestamp) -> Option<OverdueData> {
        let mut overdue: Option<OverdueData> = None;
        for run in runs {
            let kept_from = now.saturating_sub(self.rules.for_tenant(run.tenant).shortest());
            if run.time_min >= kept_from {
                continue;
            }
            let until = run.time_max.min(kept_from);
            let all = overdue.get_or_insert(OverdueData { signal: self.signal, oldest: run.time_min, until, bytes: 0 });
            all.oldest = all.oldest.min(run.time_min);
            all.until = all.until.max(until);
            all.bytes += run.bytes;
        }
        overdue
    }
}

impl OverdueData {
    fn log_removal(self) {
        let OverdueData { signal, oldest, until, bytes } = self;
        tracing::warn!(signal = signal.name(), %oldest, %until, bytes, "the configured retention removes stored data");
    }
}

impl HoldReason {
    /// What the operator can do.
    pub fn advice(self) -> &'static str {
        match self {
            HoldReason::UnknownRetention => {
                "set the retention, or run `outrigger data confirm-expiry` to apply the default"
            }
            HoldReason::ClockJump(_) => "correct the clock, or run `outrigger data confirm-expiry` if it is right",
        }
    }
}

impl fmt::Display for OverdueData {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let size = ByteSize(self.bytes).rounded();
        let oldest = whole_seconds(self.oldest);
        let until = whole_seconds(self.until);
        write!(out, "up to {size} of {} from {oldest} to {until}", self.signal.name())
    }
}

impl fmt::Display for HeldData {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} are kept beyond their retention, because ", self.data)?;
        match self.reason {
            HoldReason::UnknownRetention => out.write_str("they are far older than the default"),
            HoldReason::ClockJump(ahead) => {
                let hours = ahead.as_secs().div_ceil(3_600);
                let shown_hours = if hours > 72 { hours / 24 * 24 } else { hours };
                let shown = ConfigDuration(Duration::from_secs(shown_hours * 3_600));
                write!(out, "the clock has jumped by {shown}, or the server was off for that long")
            }
        }
    }
}

fn whole_seconds(time: Timestamp) -> Timestamp {
    Timestamp(time.0 - time.0.rem_euclid(1_000_000_000))
}
