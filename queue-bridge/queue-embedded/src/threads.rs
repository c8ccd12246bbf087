//! The threads of the queue: the write-ahead log's writer and segment preparer, and maintenance.
//!
//! A panic in any of them ends the process with 70: what was acknowledged is in the log and is there after the next start.

use crate::error::OpenError;
use basics::error_chain;
use queue_engine::Engine;
use service::{ExpiryClock, Health, MaintenanceLock, Tasks, ThreadKind};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;
use wal::{SegmentPreparer, WalState, WalWriter};

/// How often maintenance checks the files and the clock.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The part of the process that is not ready while the log cannot be written.
const HEALTH_PART: &str = "queue";
const LOG_FAILS: &str = "its write-ahead log cannot be written";

/// The threads, in the order in which they stop.
pub(crate) struct Threads {
    engine: Engine,
    log: Tasks,
    maintenance: Tasks,
    /// Dropping it signals the thread to stop.
    stop: SyncSender<()>,
}

impl Threads {
    pub(crate) fn start(
        engine: Engine,
        wal_writer: WalWriter,
        segment_preparer: SegmentPreparer,
        health: Health,
        lock: MaintenanceLock,
        expiry_clock: Arc<ExpiryClock>,
    ) -> Result<Threads, OpenError> {
        let log = Tasks::new();
        let maintenance = Tasks::new();
        let (stop, stopped) = sync_channel(1);
        let maintained = engine.clone();
        writer(&log, "queue wal writer", move || wal_writer.run())?;
        writer(&log, "queue wal spares", move || segment_preparer.run())?;
        writer(&maintenance, "queue maintenance", move || {
            maintain(&maintained, &health, &lock, &expiry_clock, &stopped)
        })?;
        Ok(Threads { engine, log, maintenance, stop })
    }

    /// Finishes a running checkpoint, writes what is queued, and stops the threads; returns those that were late.
    pub(crate) async fn stop(self, within: Duration) -> Vec<&'static str> {
        drop(self.stop);
        let mut late = self.maintenance.join(within / 2).await;
        self.engine.close();
        late.extend(self.log.join(within / 2).await);
        late
    }
}

fn writer(tasks: &Tasks, name: &'static str, work: impl FnOnce() + Send + 'static) -> Result<(), OpenError> {
    tasks.thread(name, ThreadKind::Writer, work).map_err(|source| OpenError::Thread { name, source })
}

fn maintain(
    engine: &Engine,
    health: &Health,
    lock: &MaintenanceLock,
    expiry_clock: &ExpiryClock,
    stopped: &Receiver<()>,
) {
    let mut logged = None;
    while stopped.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        if let Some(_no_backup) = lock.try_hold() {
            expiry_clock.maintain(&|| engine.longest_retention());
            if let Err(error) = engine.maintain() {
                tracing::warn!(error = error_chain(&error).as_str(), "a queue checkpoint failed and will be retried");
            }
        }
        let log = engine.log_stats().state;
        match log {
            WalState::ReadOnly => health.wait_for(HEALTH_PART, LOG_FAILS),
            WalState::Ok | WalState::Refusing { .. } => health.ready(HEALTH_PART),
        }
        let refuses_for = match log {
            WalState::ReadOnly => Some(LOG_FAILS),
            _ if engine.is_disk_full() => Some("the disk is nearly full"),
            WalState::Refusing { .. } => Some("its write-ahead log is full"),
            WalState::Ok => None,
        };
        log_change(&mut logged, refuses_for);
    }
    if let Some(_no_backup) = lock.try_hold() {
        expiry_clock.save();
    }
}

/// Logs each change of state once, instead of each publish that is refused meanwhile.
fn log_change(logged: &mut Option<&'static str>, refuses_for: Option<&'static str>) {
    match (std::mem::replace(logged, refuses_for), refuses_for) {
        (before, Some(reason)) if before != refuses_for => {
            tracing::warn!(reason, "the queue is refusing publishes; consumers can continue");
        }
        (Some(reason), None) => tracing::info!(reason, "the queue accepts publishes again"),
        (_, _) => {}
    }
}

#[cfg(test)]
mod tests;
