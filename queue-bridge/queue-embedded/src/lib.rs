//! The embedded queue as a backend: `queue-engine`, with the threads that it needs and a way to await its writes.
//!
//! Always true: no call blocks the event loop on the disk.
//!
//! Start at [`EmbeddedQueue::open`].

mod backend;
mod durable;
mod error;
mod limits;
mod threads;
mod waiters;

pub use error::OpenError;

use parking_lot::Mutex;
use queue_backend::BackendError;
use queue_engine::{
    Engine, EngineContext, EngineSettings, OpenReport, OpenedEngine, SubscriptionRef, SubscriptionSettings,
};
use service::{DataLock, ExpiryClock, MaintenanceLock, ProcessContext, StoredData};
use std::sync::Arc;
use threads::Threads;
use waiters::Waiters;

/// The embedded queue, with its threads running. [`queue_backend::QueueBackend::stop`] ends them.
pub struct EmbeddedQueue {
    engine: Engine,
    /// Whether a publish or a new subscription creates its topic. It is on after [`EmbeddedQueue::open`].
    pub creates_on_use: bool,
    waiters: Arc<Waiters>,
    /// Taken when it stops.
    running: Mutex<Option<(Threads, DataLock)>>,
}

impl EmbeddedQueue {
    /// Locks the directory of `settings`, recovers its data and starts the threads. Blocks on the disk.
    ///
    /// # Errors
    /// When any of these fails; nothing is left running.
    pub fn open(settings: EngineSettings, context: &ProcessContext) -> Result<EmbeddedQueue, OpenError> {
        let lock = DataLock::take(&settings.dir)?;
        let maintenance = MaintenanceLock::open(&settings.dir)?;
        let waiters = Arc::new(Waiters::default());
        let woken = waiters.clone();
        let engine_context = EngineContext {
            disk: context.disk.clone(),
            clock: context.clock.clone(),
            budget: context.budget.clone(),
            salt_seed: context.salt_seed,
            run_id: service::clock::random_u64(),
            on_ready: Box::new(move |subscription| woken.wake(subscription)),
        };
        let dir = settings.dir.clone();
        let no_backup = maintenance.hold();
        let OpenedEngine { engine, wal_writer, segment_preparer, report } =
            queue_engine::open(settings, engine_context)?;
        drop(no_backup);
        log_opened(&report);
        let shortest_retention = SubscriptionSettings::default().dead_kept_for;
        let data = StoredData { shortest_retention, newest: engine.newest_overdue_death() };
        let expiry_clock = Arc::new(ExpiryClock::open(context.disk.clone(), &dir, engine.steady_clock(), data));
        engine.end_retention_by(expiry_clock.clone());
        let health = context.health.clone();
        let threads = Threads::start(engine.clone(), wal_writer, segment_preparer, health, maintenance, expiry_clock)?;
        Ok(EmbeddedQueue { engine, creates_on_use: true, waiters, running: Mutex::new(Some((threads, lock))) })
    }

    /// The engine, for its figures and for calls that need not be awaited.
    pub fn engine(&self) -> &Engine {
        &self.engine
    }

    /// Releases every leased message of a subscription whose only consumer restarts, so that they come first again.
    ///
    /// # Errors
    /// When there is no such subscription, or the log fails.
    pub async fn take_back(&self, subscription: SubscriptionRef<'_>) -> Result<(), BackendError> {
        durable::durable(|done| self.engine.take_back(subscription, done)).await.map(drop)
    }
}

fn log_opened(report: &OpenReport) {
    let OpenReport { recovery, entries, lost_entries, damaged_parts } = report;
    if *entries > 0 {
        tracing::info!(entries, live_bytes = recovery.live_bytes, "queue read back");
    }
    if *lost_entries > 0 {
        tracing::error!(lost_entries, "the write-ahead log of the queue is damaged, acknowledged entries are lost");
    }
    for part in damaged_parts {
        tracing::error!(part = part.as_str(), "a part of the queue is missing or truncated; its messages are skipped");
    }
}
