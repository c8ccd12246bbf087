//! Tells the other collectors how far this one has come, and learns what they have stored.

use crate::attempts::WriterStats;
use crate::limits::{HEARTBEAT_INTERVAL, NEAREST_HEARTBEAT_READS_MAX, OVERDUE, REFRESH_INTERVAL};
use basics::{TenantId, TenantName, Timestamp, error_chain};
use clickhouse_store::{ClickHouseError, ClickHouseStore, Client, Heartbeat};
use engine::{DataGap, MissingData};
use model::CollectorId;
use parking_lot::Mutex;
use pipeline::Ingest;
use service::Shutdown;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;
use tokio::time::Instant;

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
}

impl Presence {
    /// Reads the commits of all collectors once.
    pub async fn refresh(&self) -> Result<(), ClickHouseError> {
        self.store.refresh(&|name| self.tenant_id(name)).await
    }

    /// A tenant may have sent data only to other collectors. It needs a local id before it can be queried here.
    fn tenant_id(&self, name: &TenantName) -> Option<TenantId> {
        let tenants = self.ingest.tenants();
        let id = tenants.find(name).map_or_else(|| tokio::task::block_in_place(|| tenants.ensure(name)), Ok);
        id.inspect_err(|error| tracing::error!(tenant = %name, error = error_chain(error), "cannot add a tenant")).ok()
    }

    /// Says once how far this collector has come.
    pub async fn announce(&self) -> Result<(), ClickHouseError> {
        self.heartbeat().publish(&self.client).await
    }

    /// Waits until the commits that were read cover all that any collector has acknowledged so far, or until it counts as overdue.
    pub async fn catch_up(&self) {
        // The deadline is for a collector that has restarted and reports no progress. Any other collector either passes
        // the present time or becomes overdue before then.
        let now = self.ingest.now();
        let end = Instant::now() + OVERDUE + HEARTBEAT_INTERVAL;
        // The list may lack a collector that has just started, and is empty just after the start of this one.
        self.learn_heartbeats(Heartbeat::read_all(&self.client).await.ok());
        loop {
            // This updates the entry of this collector. The entries of the others are refreshed by `run`.
            self.report_overdue();
            if Instant::now() >= end || !self.known.lock().iter().any(|other| self.is_awaited(now, other)) {
                break;
            }
            tokio::time::sleep(REFRESH_INTERVAL / 5).await;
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

    /// Reads the commits, and waits until the other collectors have done so too, unless they fail.
    pub async fn spread(&self) {
        // The others send no confirmation. A refresh that is already running may miss the commit, so the wait covers
        // two intervals, and a margin for the reads themselves.
        let (refreshed, ()) =
            tokio::join!(self.refresh(), tokio::time::sleep(2 * REFRESH_INTERVAL + Duration::from_millis(200)));
        basics::ignore_error(refreshed, "snapshots soon report that they are incomplete");
    }

    /// Whether results report a collector as missing.
    pub fn is_overdue(&self, collector: &Heartbeat) -> bool {
        collector.complete_until < self.ingest.now().saturating_sub(OVERDUE)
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
            () = self.keep_reporting_overdue() => {}
        }
    }

    async fn keep_refreshing(&self) {
        let mut was_failing = false;
        loop {
            tokio::time::sleep(REFRESH_INTERVAL).await;
            let refreshed = self.store.poll(&|name| self.tenant_id(name)).await;
            let is_first_failure = !was_failing;
            was_failing = refreshed.is_err();
            if is_first_failure && let Err(error) = refreshed {
                let error = error_chain(&error);
                tracing::warn!(
                    error,
                    "cannot read the commits in ClickHouse; results are incomplete until that succeeds"
                );
            }
        }
    }

    async fn keep_announcing(&self) {
        // After a start the writers catch up within moments, and the others should learn that soon.
        let mut pause = REFRESH_INTERVAL;
        loop {
            tokio::time::sleep(std::mem::replace(&mut pause, HEARTBEAT_INTERVAL)).await;
            basics::ignore_error(self.announce().await, "the others report this collector as overdue");
        }
    }

    async fn keep_reporting_overdue(&self) {
        let mut stored = Vec::new();
        for round in (0..NEAREST_HEARTBEAT_READS_MAX).cycle() {
            // A server that was taken out of the cluster gets no further heartbeats. Only a read of the others reveals that.
            let known = if round == 0 { &[][..] } else { &stored };
            let all = Heartbeat::read_again(&self.client, known).await.ok();
            stored = all.clone().unwrap_or(stored);
            self.learn_heartbeats(all);
            self.report_overdue();
            tokio::time::sleep(HEARTBEAT_INTERVAL / 2).await;
        }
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
