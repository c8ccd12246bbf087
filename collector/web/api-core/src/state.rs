//! The state that every query needs: the stores, the query pool and the clock.
//!
//! A family of routes that needs more takes it as a further `State`, through axum's `FromRef`.

use crate::keyed_locks::KeyedLocks;
use crate::limits::{
    DISK_CHANGES_MAX, EXPORTS_MAX, EXPORTS_PER_TENANT_MAX, TAIL_CLIENTS_MAX, TAIL_CLIENTS_PER_TENANT_MAX,
};
use crate::other_collectors::OtherCollectors;
use crate::params::present;
use crate::response::BufferedResponse;
use basics::{Clock, ErrorClass, MemoryBudget, TenantId};
use live_series::LiveSeries;
use metric_store::MetricStore;
use model::{Environment, Present, Signal};
use pipeline::Ingest;
use record_store::{MissingData, RecordStore, RetentionSettings, Snapshot};
use scheduler::{QueryPool, QuerySettings, Slots};
use service::ApiError;
use service::Shutdown;
use std::sync::Arc;

/// A route table. Most handlers need only the [`QueryState`].
pub type Routes<S = QueryState> = service::openapi::Routes<S>;

/// The store and the ingestion of one signal.
#[derive(Clone)]
pub struct SignalStore {
    /// The store that is queried.
    pub store: Arc<RecordStore>,
    /// Its ingestion, whose ledger is shown.
    pub ingest: Arc<Ingest>,
    /// The retention, for estimating when the disk is full.
    pub retention: RetentionSettings,
}

/// The stores and the ingestion of metrics.
#[derive(Clone)]
pub struct MetricStores {
    /// The latest value of each series.
    pub latest: Arc<LiveSeries>,
    /// All samples.
    pub history: Arc<MetricStore>,
    /// Their ingestion, whose ledger is shown.
    pub ingest: Arc<Ingest>,
}

/// The state of the handlers that run queries. Clones share everything.
#[derive(Clone)]
pub struct QueryState {
    /// The store of the signal that the route is about; see [`QueryState::about`].
    pub store: Arc<RecordStore>,
    /// The ingestion of that signal.
    pub ingest: Arc<Ingest>,
    /// The environment that the request is limited to; see [`QueryState::limited_to`].
    pub environment: Option<Environment>,
    /// Log records.
    pub logs: SignalStore,
    /// Spans.
    pub spans: SignalStore,
    /// Metrics.
    pub metrics: MetricStores,
    /// Runs the queries.
    pub pool: Arc<QueryPool<BufferedResponse>>,
    /// The source of "now" in queries.
    pub clock: Arc<dyn Clock>,
    /// The data of other collectors that has not arrived yet.
    pub missing: Arc<MissingData>,
    /// Only with ClickHouse.
    pub other_collectors: Option<Arc<dyn OtherCollectors>>,
    /// Ends live tails and exports.
    pub stop: Shutdown,
    /// One slot for each export that is being read.
    pub exports: Arc<Slots>,
    /// Held by the searches for findings that are running on ClickHouse.
    pub findings_locks: Arc<KeyedLocks>,
    pub(crate) tails: Arc<Slots>,
    pub(crate) disk_changes: Arc<Slots>,
}

impl QueryState {
    /// Creates the state for routes about log records. Queries reserve their memory from `budget`.
    pub fn new(
        logs: SignalStore,
        spans: SignalStore,
        metrics: MetricStores,
        clock: Arc<dyn Clock>,
        budget: &MemoryBudget,
        settings: QuerySettings,
    ) -> QueryState {
        QueryState {
            store: logs.store.clone(),
            ingest: logs.ingest.clone(),
            environment: None,
            logs,
            spans,
            metrics,
            pool: Arc::new(QueryPool::new(clock.clone(), budget, settings)),
            clock,
            missing: Arc::default(),
            other_collectors: None,
            findings_locks: Arc::default(),
            stop: Shutdown::new(),
            exports: Arc::new(Slots::new(EXPORTS_MAX, EXPORTS_PER_TENANT_MAX)),
            tails: Arc::new(Slots::new(TAIL_CLIENTS_MAX, TAIL_CLIENTS_PER_TENANT_MAX)),
            disk_changes: Arc::new(Slots::new(DISK_CHANGES_MAX, DISK_CHANGES_MAX / 2)),
        }
    }

    /// Returns the state for routes about a signal.
    pub fn about(&self, signal: Signal) -> QueryState {
        let SignalStore { store, ingest, .. } = match signal {
            Signal::Logs => self.logs.clone(),
            Signal::Spans => self.spans.clone(),
        };
        QueryState { store, ingest, ..self.clone() }
    }

    /// Returns the state for a request about one environment, or about all.
    pub fn limited_to(&self, environment: Option<&Environment>) -> QueryState {
        QueryState { environment: environment.cloned(), ..self.clone() }
    }

    /// Whether a series is in the request's environment. One that names none is in all.
    pub fn shows(&self, labels: &model::LabelSet) -> bool {
        self.environment.as_ref().and_then(|environment| environment.has_series(labels)).unwrap_or(true)
    }

    /// The log records and the spans of a tenant, in the environment of the request.
    pub fn snapshots(&self, tenant: Option<TenantId>) -> [Snapshot; 2] {
        [&self.logs, &self.spans].map(|of| of.store.snapshot_for(tenant).in_environment(self.environment.as_ref()))
    }

    /// The context in which a query is parsed; `zone` as the caller wrote it.
    pub fn present(&self, zone: Option<&str>) -> Result<Present, ApiError> {
        present(self.clock.now(), self.store.signal(), zone)
    }

    /// Fails once the collector has begun to stop.
    pub fn require_running(&self) -> Result<(), ApiError> {
        if self.stop.is_requested() {
            return Err(ApiError::new(ErrorClass::Unavailable, "the collector is stopping; try again soon"));
        }
        Ok(())
    }

    /// Lets new snapshots have what other collectors have just stored. Without this call, they may lack the last few seconds.
    pub async fn prepare_query(&self) {
        if let Some(other_collectors) = &self.other_collectors {
            other_collectors.refresh().await;
        }
    }

    /// Waits until a delete would find all that any collector has acknowledged.
    pub async fn prepare_delete(&self) {
        if let Some(other_collectors) = &self.other_collectors {
            other_collectors.catch_up().await;
        }
    }

    /// Waits until a delete applies on all collectors.
    pub async fn finish_delete(&self) {
        if let Some(other_collectors) = &self.other_collectors {
            other_collectors.spread().await;
        }
    }
}
