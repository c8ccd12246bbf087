//! The collector's threads: the writer of the log, the preparer of its segments, the store writer, maintenance and merges.
//!
//! A panic in any of them ends the process with 70: what was acknowledged is in the log and is replayed by the next
//! start. A replay that cannot read the log ends the process too, in order, by [`Threads::failed`]: requests that are
//! acknowledged meanwhile would wait behind it for ever.

use crate::error::CollectorError;
use crate::maintenance::{Maintenance, Merger, StopFlag};
use crate::rooms::{AllWorkers, Rooms};
use ingest::{ReplayProgress, ReplayReport, StoreWriter, TelemetryLog};
use service::{Shutdown, Tasks, ThreadKind};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;

/// How long threads that do nothing yet may take to end.
const UNDO_DEADLINE: Duration = Duration::from_secs(2);

/// The threads, in the order in which they stop.
pub(crate) struct Threads {
    log: Tasks,
    store: Tasks,
    parts: Tasks,
    forwarders: Tasks,
    forwarders_stop: Shutdown,
    maintenance_stop: Arc<StopFlag>,
    alerts_stop: Shutdown,
    failed: mpsc::Receiver<CollectorError>,
}

/// One failure ends the house; another one adds nothing.
const FAILURES_MAX: usize = 1;

impl Threads {
    /// Starts all of them, or none.
    pub(crate) async fn start(rooms: &Rooms, workers: AllWorkers) -> Result<Threads, CollectorError> {
        let (failure, failed) = mpsc::channel(FAILURES_MAX);
        let (log, store, parts) = (Tasks::new(), Tasks::new(), Tasks::new());
        let (forwarders, forwarders_stop) = (Tasks::new(), Shutdown::new());
        let (maintenance_stop, alerts_stop) = (Arc::default(), Shutdown::new());
        let threads = Threads { log, store, parts, forwarders, forwarders_stop, maintenance_stop, alerts_stop, failed };
        let AllWorkers { wal_writer, segment_preparer, store_writer, .. } = workers;
        let log = rooms.log.clone();
        let started = writer(&threads.log, "wal writer", move || wal_writer.run())
            .and_then(|()| writer(&threads.store, "store writer", move || feed_stores(&store_writer, &log, failure)))
            .and_then(|()| threads.start_maintenance(workers.maintenance, workers.merger))
            .and_then(|()| writer(&threads.log, "wal spares", move || segment_preparer.run()));
        for forwarder in workers.forwarders {
            threads.forwarders.spawn("forwarder", forwarder.run(threads.forwarders_stop.clone()));
        }
        let (rules, alerts) = workers.rules;
        let stop = threads.maintenance_stop.clone();
        let started = started.and_then(|()| {
            threads.parts.spawn("alerts", alerts.run(threads.alerts_stop.clone()));
            // A rule that fails for a reason of ours is no reason to take nothing in.
            let name = "rules";
            let spawned = threads.parts.thread(name, ThreadKind::Worker, move || rules.run(&stop));
            spawned.map_err(|source| CollectorError::Thread { name, source })
        });
        if started.is_err() {
            rooms.log.close();
            threads.log.join(UNDO_DEADLINE).await;
            rooms.log.close_queue();
            threads.store.join(UNDO_DEADLINE).await;
            threads.end_parts();
            threads.parts.join(UNDO_DEADLINE).await;
        }
        started.map(|()| threads)
    }

    fn start_maintenance(&self, maintenance: Maintenance, merger: Merger) -> Result<(), CollectorError> {
        let (stop, merger_stop) = (self.maintenance_stop.clone(), self.maintenance_stop.clone());
        writer(&self.parts, "maintenance", move || maintenance.run(&stop))?;
        writer(&self.parts, "merges", move || merger.run(&merger_stop))
    }

    /// Waits until a thread cannot go on. For as long as all can, this waits.
    pub(crate) async fn failed(&mut self) -> CollectorError {
        match self.failed.recv().await {
            Some(error) => error,
            // The replay went well, and its thread dropped the sender.
            None => std::future::pending().await,
        }
    }

    /// Sends nothing on any more: what is left goes after the next start.
    pub(crate) async fn stop_forwarders(&self, within: Duration) -> Vec<&'static str> {
        self.forwarders_stop.request();
        self.forwarders.join(within).await
    }

    /// Writes what waits, and ends the threads of the log. Nothing may be admitted any more.
    pub(crate) async fn stop_log(&self, rooms: &Rooms, within: Duration) -> Vec<&'static str> {
        rooms.log.close();
        self.log.join(within).await
    }

    /// Makes what was acknowledged searchable, or leaves it to the next replay, and ends the store writer.
    pub(crate) async fn stop_store(&self, rooms: &Rooms, within: Duration) -> Vec<&'static str> {
        rooms.log.close_queue();
        self.store.join(within).await
    }

    /// Ends the work on parts and rules. A merge and a question of a rule are given up, and a seal that is not done in time is left to the next start: its
    /// records are in the log.
    pub(crate) async fn stop_parts(&self, within: Duration) -> Vec<&'static str> {
        self.end_parts();
        self.parts.join(within).await
    }

    fn end_parts(&self) {
        self.maintenance_stop.set();
        self.alerts_stop.request();
    }
}

fn writer(tasks: &Tasks, name: &'static str, work: impl FnOnce() + Send + 'static) -> Result<(), CollectorError> {
    tasks.thread(name, ThreadKind::Writer, work).map_err(|source| CollectorError::Thread { name, source })
}

/// The body of the store writer: replays the log, then stores what comes in.
fn feed_stores(store_writer: &StoreWriter, log: &TelemetryLog, failure: mpsc::Sender<CollectorError>) {
    let begun = Instant::now();
    let ReplayReport { entries, records, dropped, damages } = match store_writer.replay() {
        Ok(report) => report,
        Err(source) => {
            let sent = failure.try_send(CollectorError::Replay(source)).map_err(|_| "gone");
            basics::carry_on(sent, "the collector is stopping already");
            return;
        }
    };
    if let ReplayProgress { is_replaying: true, replayed_entries, entries } = log.replay_progress() {
        tracing::info!(replayed_entries, entries, "replay interrupted; the next start begins it anew");
        return;
    }
    drop(failure);
    if entries + damages > 0 {
        let took_ms = u64::try_from(begun.elapsed().as_millis()).unwrap_or(u64::MAX);
        tracing::info!(entries, records, dropped, damages, took_ms, "log replayed");
    }
    store_writer.run();
}
