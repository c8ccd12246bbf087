//! The collector's threads: the log writer, the segment preparer, the store writer, maintenance, merges and the publisher.
//!
//! A panic in any of them ends the process with 70; everything acknowledged is in the log and is replayed at the next
//! start. A replay that cannot read the log also ends the process, cleanly, through [`Threads::failed`]: otherwise
//! requests acknowledged in the meantime would wait behind it for ever.

use crate::components::{Components, Workers};
use crate::error::CollectorError;
use crate::share::SharingWorkers;
use alerts::{RulesRunner, Runners, SavedRulesRunner};
use maintenance::{Maintenance, Merger};
use pipeline::{ReplayProgress, ReplayReport, StoreWriter, TelemetryLog};
use replication::Publisher;
use service::StopFlag;
use service::{Shutdown, Tasks, ThreadKind};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;

/// How long idle threads may take to end after a failed start.
const UNDO_DEADLINE: Duration = Duration::from_secs(2);
/// How long a stop tries to publish after the last attempt has failed.
const UNREACHABLE_DEADLINE: Duration = Duration::from_secs(3);

/// The threads, in the order in which they stop.
pub(crate) struct Threads {
    log: Tasks,
    store: Tasks,
    parts: Tasks,
    publisher: Tasks,
    forwarders: Tasks,
    forwarders_stop: Shutdown,
    maintenance_stop: Arc<StopFlag>,
    alerts_stop: Shutdown,
    failed: mpsc::Receiver<CollectorError>,
}

/// The first failure stops the collector, so further ones are not needed.
const FAILURES_MAX: usize = 1;

impl Threads {
    /// Starts all of them, or none.
    pub(crate) async fn start(components: &Components, workers: Workers) -> Result<Threads, CollectorError> {
        let (failure, failed) = mpsc::channel(FAILURES_MAX);
        let threads = Threads::none(failed);
        let publisher_failure = failure.clone();
        let Workers { wal_writer, segment_preparer, store_writer, .. } = workers;
        let log = components.log.clone();
        let started = writer(&threads.log, "wal writer", move || wal_writer.run())
            .and_then(|()| writer(&threads.store, "store writer", move || feed_stores(&store_writer, &log, failure)))
            .and_then(|()| threads.start_maintenance(workers.maintenance, workers.merger))
            .and_then(|()| writer(&threads.log, "wal spares", move || segment_preparer.run()))
            .and_then(|()| {
                components.publisher.clone().map_or(Ok(()), |of| threads.start_publisher(of, publisher_failure))
            });
        for forwarder in workers.forwarders {
            threads.forwarders.spawn("forwarder", forwarder.run(threads.forwarders_stop.clone()));
        }
        let Runners { files, saved, watcher, notifier } = workers.rules;
        let started = started.and_then(|()| {
            threads.parts.spawn("alerts", notifier.run(threads.alerts_stop.clone()));
            let name = "incidents";
            let stop = threads.maintenance_stop.clone();
            let spawned = threads.parts.thread(name, ThreadKind::Worker, move || watcher.run(&stop));
            spawned.map_err(|source| CollectorError::Thread { name, source })?;
            threads.start_rules(files, saved, workers.sharing)
        });
        if started.is_err() {
            components.log.close();
            threads.log.join(UNDO_DEADLINE).await;
            components.log.close_queue();
            threads.store.join(UNDO_DEADLINE).await;
            threads.end_parts();
            threads.parts.join(UNDO_DEADLINE).await;
            if let Some(publisher) = &components.publisher {
                publisher.abort();
            }
            threads.publisher.join(UNDO_DEADLINE).await;
        }
        started.map(|()| threads)
    }

    fn none(failed: mpsc::Receiver<CollectorError>) -> Threads {
        let [log, store, parts, publisher, forwarders] = std::array::from_fn(|_| Tasks::new());
        let forwarders_stop = Shutdown::new();
        let maintenance_stop = Arc::default();
        let alerts_stop = Shutdown::new();
        Threads { log, store, parts, publisher, forwarders, forwarders_stop, maintenance_stop, alerts_stop, failed }
    }

    fn start_rules(
        &self,
        rules: RulesRunner,
        saved_rules: SavedRulesRunner,
        sharing: Option<SharingWorkers>,
    ) -> Result<(), CollectorError> {
        // A bug in the evaluation of rules must not stop ingestion.
        let name = "rules";
        let stop = self.maintenance_stop.clone();
        let stop_saved = self.maintenance_stop.clone();
        let spawned = self.parts.thread(name, ThreadKind::Worker, move || rules.run(&stop));
        spawned.map_err(|source| CollectorError::Thread { name, source })?;
        let name = "saved-rules";
        let spawned = self.parts.thread(name, ThreadKind::Worker, move || saved_rules.run(&stop_saved));
        spawned.map_err(|source| CollectorError::Thread { name, source })?;
        sharing.map_or(Ok(()), |sharing| self.start_sharing(sharing))
    }

    fn start_publisher(
        &self,
        publisher: Publisher,
        failure: mpsc::Sender<CollectorError>,
    ) -> Result<(), CollectorError> {
        let of_files = publisher.clone();
        writer(&self.publisher, "publish files", move || of_files.run_files())?;
        writer(&self.publisher, "publish log", move || {
            if let Err(error) = publisher.run_log() {
                basics::ignore_error(
                    failure.try_send(error.into()).map_err(|_| "gone"),
                    "the collector is stopping already",
                );
            }
        })
    }

    fn start_sharing(&self, SharingWorkers { entries, leases }: SharingWorkers) -> Result<(), CollectorError> {
        let stop = self.alerts_stop.clone();
        // Without its renewer, a collector would believe for ever that it has a lease, or that another has.
        leases.map_or(Ok(()), |leases| writer(&self.parts, "leases", move || leases.run()))?;
        writer(&self.parts, "shared entries", move || entries.run(&stop))
    }

    fn start_maintenance(&self, maintenance: Maintenance, merger: Merger) -> Result<(), CollectorError> {
        let stop = self.maintenance_stop.clone();
        let merger_stop = self.maintenance_stop.clone();
        writer(&self.parts, "maintenance", move || maintenance.run(&stop))?;
        writer(&self.parts, "merges", move || merger.run(&merger_stop))
    }

    /// Waits until a thread fails. Never returns if none does.
    pub(crate) async fn failed(&mut self) -> CollectorError {
        match self.failed.recv().await {
            Some(error) => error,
            // The replay went well, and its thread dropped the sender.
            None => std::future::pending().await,
        }
    }

    /// Stops forwarding; the remaining requests are sent after the next start.
    pub(crate) async fn stop_forwarders(&self, within: Duration) -> Vec<&'static str> {
        self.forwarders_stop.request();
        self.forwarders.join(within).await
    }

    /// Writes the waiting entries and ends the log's threads. Admission must be stopped first.
    pub(crate) async fn stop_log(&self, components: &Components, within: Duration) -> Vec<&'static str> {
        components.log.close();
        self.log.join(within).await
    }

    /// Makes what was acknowledged searchable, or leaves it to the next replay, and ends the store writer.
    pub(crate) async fn stop_store(&self, components: &Components, within: Duration) -> Vec<&'static str> {
        components.log.close_queue();
        self.store.join(within).await
    }

    /// Stops maintenance and rules. A running merge or rule query is cancelled. A seal that misses the deadline is left
    /// to the next start: its records are in the log.
    pub(crate) async fn stop_parts(&self, within: Duration) -> Vec<&'static str> {
        self.end_parts();
        self.parts.join(within).await
    }

    /// Publishes what is left. What misses the deadline stays in the log and in parts for the next start.
    pub(crate) async fn stop_publisher(&self, components: &Components, within: Duration) -> Vec<&'static str> {
        let Some(publisher) = &components.publisher else { return Vec::new() };
        // A bucket that is away must not hold up the stop.
        let within = if publisher.status().problem.is_some() { within.min(UNREACHABLE_DEADLINE) } else { within };
        publisher.finish(within.mul_f32(0.6)).await;
        let late = self.publisher.join(within.mul_f32(0.3)).await;
        publisher.abort();
        late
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
            basics::ignore_error(sent, "the collector is stopping already");
            return;
        }
    };
    if let ReplayProgress { is_replaying: true, replayed_entries, entries } = log.replay_progress() {
        tracing::info!(replayed_entries, entries, "replay interrupted; the next start repeats it");
        return;
    }
    drop(failure);
    if entries + damages > 0 {
        let took_ms = basics::unsigned_millis(begun.elapsed());
        tracing::info!(entries, records, dropped, damages, took_ms, "log replayed");
    }
    store_writer.run();
}
