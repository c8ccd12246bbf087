//! Tells the other collectors how far this one has come, and learns what they have stored.
//!
//! An idle collector sends two statements: its heartbeat, and one read of all small tables. The commits are read more often only while
//! queries ask for that, with [`Presence::refresh_if_old`].

use crate::attempts::WriterStats;
use crate::limits::{
    HEARTBEAT_INTERVAL, OVERDUE, POLL_INTERVAL, REFRESH_INTERVAL, REFRESH_WAIT_MAX, SAMPLES_PER_POLL_MAX,
    SHORT_POLL_INTERVAL,
};
use basics::{TenantId, TenantName, Timestamp, error_chain};
use clickhouse_store::{ClickHouseError, ClickHouseStore, Client, Documents, Heartbeat};
use engine::{DataGap, MissingData};
use model::{CollectorId, Telemetry};
use parking_lot::Mutex;
use pipeline::Ingest;
use service::Shutdown;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// This collector among the others.
#[derive(Clone)]
pub struct Presence {
    /// The connection to ClickHouse.
    pub client: Client,
    /// The store whose commits are refreshed.
    pub store: ClickHouseStore,
    /// The admission of any signal, for its clock and its tenants.
    pub ingest: Arc<Ingest>,
    /// The id of this collector.
    pub collector: CollectorId,
    /// What people call it. No other collector may have this name.
    pub name: String,
    /// The statistics of its writers.
    pub writers: Vec<Arc<WriterStats>>,
    /// Gets the collectors whose records are overdue.
    pub missing: Arc<MissingData>,
    /// The heartbeats that were last read, with that of this collector.
    pub known: Arc<Mutex<Vec<Heartbeat>>>,
    /// Its attempts to update rollups that have failed.
    pub rollup_failures: Arc<AtomicU64>,
    /// Gets the versions of the shared documents.
    pub documents: Documents,
    /// What the clones share about the reads in the background.
    pub polls: Arc<PollState>,
}

/// The state of the background reads of a [`Presence`].
#[derive(Debug, Default)]
pub struct PollState {
    /// A query waits for newer commits.
    refresh_wanted: Notify,
    /// Whether the last read of the commits has failed. It is sent after each read.
    is_failing: watch::Sender<bool>,
    /// A query has waited in vain, and no read has been quick since.
    is_slow: AtomicBool,
    /// When the heartbeats were last compared with the clock, in nanoseconds.
    judged_at: AtomicI64,
    descriptions_checksum: AtomicU64,
    /// The time in the last heartbeat of this collector that all shards have.
    announced: Mutex<Option<Timestamp>>,
}

impl Presence {
    /// Reads the commits of all collectors once.
    pub async fn refresh(&self) -> Result<(), ClickHouseError> {
        self.store.refresh(&|name| self.tenant_id(name)).await
    }

    /// Makes new snapshots show what was committed until half a second ago. It waits up to a second for that, and not at all while
    /// ClickHouse fails or is slower than that. Concurrent callers share one read.
    pub async fn refresh_if_old(&self) {
        let began = Instant::now();
        let is_fresh = || self.store.is_fresh(REFRESH_INTERVAL + began.elapsed());
        if is_fresh() {
            return;
        }
        let mut reads = self.polls.is_failing.subscribe();
        self.polls.refresh_wanted.notify_one();
        if self.polls.is_slow.load(Relaxed) {
            return;
        }
        let refreshed = reads.wait_for(|is_failing| *is_failing || is_fresh());
        if timeout(REFRESH_WAIT_MAX, refreshed).await.is_err() {
            self.polls.is_slow.store(true, Relaxed);
        }
    }

    /// The time in a collector's last heartbeat. It changes every few seconds while that collector stores its data.
    pub fn last_heartbeat(&self, collector: CollectorId) -> Option<Timestamp> {
        if collector == self.collector {
            return *self.polls.announced.lock();
        }
        let known = self.known.lock();
        known.iter().find(|other| other.collector == collector).map(|other| other.complete_until)
    }

    /// Changes when any collector has published a description of a metric.
    pub(crate) fn descriptions_checksum(&self) -> u64 {
        self.polls.descriptions_checksum.load(Relaxed)
    }

    /// A tenant may have sent data only to other collectors. It needs a local id before it can be queried here.
    fn tenant_id(&self, name: &TenantName) -> Option<TenantId> {
        let tenants = self.ingest.tenants();
        let id = tenants.find(name).map_or_else(|| tokio::task::block_in_place(|| tenants.ensure(name)), Ok);
        id.inspect_err(|error| tracing::error!(tenant = %name, error = error_chain(error), "cannot add a tenant")).ok()
    }

    /// Says once how far this collector has come.
    pub async fn announce(&self) -> Result<(), ClickHouseError> {
        let heartbeat = self.heartbeat();
        heartbeat.publish(&self.client).await?;
        *self.polls.announced.lock() = Some(heartbeat.complete_until);
        Ok(())
    }

    /// Waits until the commits that were read cover all that any collector has acknowledged so far, or until it counts as overdue.
    pub async fn catch_up(&self) {
        // The deadline is for a collector that has restarted and reports no progress. Any other collector either passes
        // the present time or becomes overdue before then.
        let now = self.ingest.now();
        let end = Instant::now() + OVERDUE + HEARTBEAT_INTERVAL;
        loop {
            // The known list may lack a collector that has just started, and is empty just after the start of this one.
            self.learn_heartbeats(Heartbeat::read_all(&self.client).await.ok());
            self.report_overdue();
            if Instant::now() >= end || !self.known.lock().iter().any(|other| self.is_awaited(now, other)) {
                break;
            }
            sleep(REFRESH_INTERVAL / 2).await;
        }
        // The commits are read last. A heartbeat follows the commits that it reports, so this read includes them.
        basics::ignore_error(self.refresh().await, "snapshots soon report that they are incomplete");
    }

    /// Whether another collector is still expected to store what it received before `now`.
    ///
    /// A collector that has just restarted does not know yet how far it has come.
    fn is_awaited(&self, now: Timestamp, other: &Heartbeat) -> bool {
        other.complete_until == Timestamp::MIN || (other.complete_until < now && !self.is_overdue(other))
    }

    /// Reads the commits, and waits until the queries of other collectors see them too, unless those fail to read them.
    pub async fn spread(&self) {
        // The others send no confirmation. Their queries accept commits of one interval ago.
        let pause = sleep(REFRESH_INTERVAL);
        let (refreshed, ()) = tokio::join!(self.refresh(), pause);
        basics::ignore_error(refreshed, "snapshots soon report that they are incomplete");
    }

    /// Whether results report a collector as missing.
    pub fn is_overdue(&self, collector: &Heartbeat) -> bool {
        // The heartbeats of the others grow old between two reads, which says nothing about them.
        let is_own = collector.collector == self.collector;
        let time = if is_own { self.ingest.now() } else { Timestamp(self.polls.judged_at.load(Relaxed)) };
        collector.complete_until < time.saturating_sub(OVERDUE)
    }

    /// Whether the data of this collector is overdue.
    pub fn is_behind(&self) -> bool {
        self.is_overdue(&self.heartbeat())
    }

    /// Refreshes and announces until `shutdown`. Failures show in results.
    pub async fn run(self, shutdown: Shutdown) {
        tokio::select! {
            () = shutdown.requested() => {}
            () = self.keep_refreshing() => {}
            () = self.keep_announcing() => {}
            () = self.keep_polling() => {}
        }
    }

    async fn keep_refreshing(&self) {
        loop {
            self.polls.refresh_wanted.notified().await;
            if self.store.is_fresh(REFRESH_INTERVAL) {
                // Another read has come in between. Not all of them wake the waiting queries.
                self.polls.is_failing.send_replace(false);
                continue;
            }
            let began = Instant::now();
            self.note_refresh(self.store.refresh_cheaply(&|name| self.tenant_id(name)).await, began);
            sleep_until(began + REFRESH_INTERVAL).await;
        }
    }

    /// Wakes the queries that wait for commits.
    fn note_refresh(&self, result: Result<(), ClickHouseError>, began: Instant) {
        if began.elapsed() < REFRESH_WAIT_MAX {
            self.polls.is_slow.store(false, Relaxed);
        }
        let was_failing = self.polls.is_failing.send_replace(result.is_err());
        if !was_failing && let Err(error) = result {
            let error = error_chain(&error);
            tracing::warn!(error, "cannot read the commits in ClickHouse; results are incomplete until that succeeds");
        }
    }

    async fn keep_announcing(&self) {
        // After a start or an outage the writers catch up within moments, and the others should learn that soon.
        let mut next = Instant::now() + REFRESH_INTERVAL;
        loop {
            sleep_until(next).await;
            let began = Instant::now();
            let is_late = self.is_overdue_after(HEARTBEAT_INTERVAL + SHORT_POLL_INTERVAL, &self.heartbeat());
            let is_announced = self.announce().await.is_ok();
            next = began + if is_announced && !is_late { HEARTBEAT_INTERVAL } else { SHORT_POLL_INTERVAL };
        }
    }

    async fn keep_polling(&self) {
        let mut earlier_samples = 0;
        loop {
            let began = Instant::now();
            self.note_refresh(self.poll().await, began);
            let samples = self.stored_samples();
            let has_many_samples = samples - earlier_samples > SAMPLES_PER_POLL_MAX;
            earlier_samples = samples;
            let is_any_late = self.known.lock().iter().any(|other| self.is_overdue_after(POLL_INTERVAL, other));
            let is_urgent = has_many_samples || is_any_late || *self.polls.is_failing.borrow();
            sleep_until(began + if is_urgent { SHORT_POLL_INTERVAL } else { POLL_INTERVAL }).await;
        }
    }

    async fn poll(&self) -> Result<(), ClickHouseError> {
        let Ok(mut tables) = self.store.read_small_tables().await else { return self.poll_separately().await };
        self.documents.learn(tables.versions.take());
        self.polls.descriptions_checksum.store(tables.descriptions_checksum, Relaxed);
        self.learn_heartbeats(Some(std::mem::take(&mut tables.heartbeats)));
        self.report_overdue();
        self.store.refresh_from(tables, &|name| self.tenant_id(name)).await
    }

    /// One unreadable table must not keep the others from being read. Documents then read their versions themselves.
    async fn poll_separately(&self) -> Result<(), ClickHouseError> {
        self.documents.learn(None);
        // In an outage, the next reads take their whole timeout too.
        self.report_overdue();
        let (heartbeats, refreshed) = tokio::join!(Heartbeat::read_all(&self.client), self.refresh());
        self.learn_heartbeats(heartbeats.ok());
        self.report_overdue();
        refreshed
    }

    fn stored_samples(&self) -> u64 {
        let writers = self.writers.iter().filter(|writer| writer.signal == Telemetry::Metrics);
        writers.map(|writer| writer.records.load(Relaxed)).sum()
    }

    /// Whether a collector will be overdue after some time, unless it has a newer heartbeat by then.
    fn is_overdue_after(&self, time: Duration, collector: &Heartbeat) -> bool {
        collector.complete_until < self.ingest.now().saturating_add(time).saturating_sub(OVERDUE)
    }

    /// After a failed read, the earlier heartbeats stay and become overdue.
    fn learn_heartbeats(&self, all: Option<Vec<Heartbeat>>) {
        if let Some(all) = all {
            let mut known = self.known.lock();
            // A collector that an operator has removed from the table must not stay listed as missing.
            let gone = known.iter().filter(|old| all.iter().all(|new| new.name != old.name));
            for old in gone {
                self.missing.clear(&old.name);
            }
            *known = all;
        }
    }

    fn report_overdue(&self) {
        let mut known = self.known.lock();
        self.polls.judged_at.store(self.ingest.now().0, Relaxed);
        // This collector's entry comes from its writers. The stored one is older, and cannot be updated in an outage.
        known.retain(|other| other.collector != self.collector);
        known.push(self.heartbeat());
        for heartbeat in &*known {
            let since = Some(heartbeat.complete_until).filter(|time| *time > Timestamp::MIN);
            if self.is_overdue(heartbeat) {
                self.missing.set(DataGap { collector: heartbeat.name.as_str().into(), since });
            } else {
                self.missing.clear(&heartbeat.name);
            }
        }
    }

    fn heartbeat(&self) -> Heartbeat {
        // A collector is only as complete as its slowest writer.
        let complete_until = self.writers.iter().map(|writer| writer.complete_until()).min().unwrap_or(Timestamp::MAX);
        Heartbeat { collector: self.collector, name: self.name.clone(), complete_until }
    }
}
