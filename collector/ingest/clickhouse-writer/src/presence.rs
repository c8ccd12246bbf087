//! Tells the other collectors how far this one has come, and learns what they have stored.

use crate::limits::{HEARTBEAT_INTERVAL, OVERDUE, REFRESH_INTERVAL};
use crate::writer::WriterStats;
use basics::{TenantName, Timestamp, error_chain};
use clickhouse_store::{ClickHouseError, ClickHouseStore, Client, Heartbeat};
use engine::{Missing, MissingData};
use model::CollectorId;
use pipeline::Ingest;
use service::Shutdown;
use std::sync::Arc;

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
    /// The figures of its writers.
    pub writers: Vec<Arc<WriterStats>>,
    /// Gets the collectors whose records are overdue.
    pub missing: Arc<MissingData>,
}

impl Presence {
    /// Reads the commits of all collectors once.
    pub async fn refresh(&self) -> Result<(), ClickHouseError> {
        let tenants = self.ingest.tenants();
        let id_of = |name: &TenantName| {
            let added = || tokio::task::block_in_place(|| tenants.ensure(name));
            let id = tenants.find(name).map_or_else(added, Ok);
            id.inspect_err(|error| tracing::error!(tenant = %name, error = error_chain(error), "cannot add a tenant"))
                .ok()
        };
        self.store.refresh(&id_of).await
    }

    /// Says once how far this collector has come.
    pub async fn announce(&self) -> Result<(), ClickHouseError> {
        self.heartbeat().publish(&self.client).await
    }

    /// Repeats both until `shutdown`. Failures show in results.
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
            let refreshed = self.refresh().await;
            if let (false, Err(error)) = (std::mem::replace(&mut was_failing, refreshed.is_err()), refreshed) {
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
        let mut known: Vec<Heartbeat> = Vec::new();
        loop {
            if let Ok(all) = Heartbeat::read_all(&self.client).await {
                let gone = known.iter().filter(|old| all.iter().all(|new| new.name != old.name));
                gone.for_each(|old| self.missing.clear(Some(&old.name)));
                known = all;
            }
            known.retain(|other| other.collector != self.collector);
            known.push(self.heartbeat());
            let due = self.ingest.now().saturating_sub(OVERDUE);
            for Heartbeat { name, complete_until, .. } in &known {
                let since = Some(*complete_until).filter(|time| *time > Timestamp::MIN);
                match *complete_until < due {
                    true => self.missing.set(Missing { collector: Some(name.as_str().into()), since }),
                    false => self.missing.clear(Some(name)),
                }
            }
            tokio::time::sleep(HEARTBEAT_INTERVAL / 2).await;
        }
    }

    fn heartbeat(&self) -> Heartbeat {
        let complete_until = self.writers.iter().map(|writer| writer.complete_until()).min().unwrap_or(Timestamp::MAX);
        Heartbeat { collector: self.collector, name: self.name.clone(), complete_until }
    }
}
