//! Connects the stores to ClickHouse, and starts and stops the tasks that write there. Also opens the stores for a move.

use crate::components::{Components, DirectoryRetention, METRICS_DIR, store_dir};
use crate::config::{ClickHouseConfig, CollectorConfig};
use crate::error::CollectorError;
use crate::share::Storage;
use api::KnownCollectors;
use api_core::other_collectors::OtherCollectors;
use api_types::collectors::{Collector, Collectors};
use basics::{Disk, ErrorClass, GIB, MemoryBudget, Timestamp, error_chain};
use clickhouse_store::{ClickHouseStore, Client, Documents, Heartbeat};
use clickhouse_writer::{
    Descriptions, MetricSources, MoveProgress, Mover, Presence, SampleWriter, Writer, WriterError, WriterResources,
    apply_series_deletes, build_rollups, has_written, is_moving, recall_traced_services, start_call_pairing,
    watch_traced_services,
};
use metric_store::{MetricStore, MetricStoreSettings};
use model::CollectorId;
use pipeline::{Signal, Telemetry, TenantDirectory, open_collector_id};
use record_store::{PartSettings, RecordStore};
use service::{BoxFuture, ProcessContext, Shutdown, Tasks};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::time::{Instant, timeout, timeout_at};

/// A later start waits this long for ClickHouse before it accepts requests without it.
const START_TIMEOUT: Duration = Duration::from_secs(3);

/// The tasks that write to ClickHouse and read its commits.
pub(crate) struct InClickHouse {
    pub(crate) presence: Presence,
    /// Until they are started.
    writers: Option<(Vec<Writer>, SampleWriter)>,
    descriptions: Descriptions,
    sources: MetricSources,
    spans: Arc<RecordStore>,
    rollup_threshold: u64,
    tasks: Tasks,
    shutdown: Shutdown,
}

impl InClickHouse {
    /// Must precede the replay. On the first start ClickHouse must be reachable; later, records wait for it in the log.
    pub(crate) async fn connect(
        config: Option<&ClickHouseConfig>,
        components: &mut Components,
        context: &ProcessContext,
    ) -> Result<Option<InClickHouse>, CollectorError> {
        let ProcessContext { disk, data_dir, clock, .. } = context;
        if is_moving(&**disk, data_dir) {
            return Err(CollectorError::HalfMoved);
        }
        let has_written = has_written(&**disk, data_dir);
        let Some(config) = config else {
            return if has_written {
                Err(CollectorError::NoClickHouse { data_dir: data_dir.clone() })
            } else {
                Ok(None)
            };
        };
        let client = Client::new(config.settings()).map_err(WriterError::from)?;
        let prepared =
            timeout(if has_written { START_TIMEOUT } else { Duration::MAX }, clickhouse_store::prepare(&client)).await;
        let is_reachable = matches!(prepared, Ok(Ok(())));
        match prepared {
            Ok(Err(error)) if !has_written || error.class() != ErrorClass::Unavailable => {
                return Err(WriterError::from(error).into());
            }
            Ok(Err(error)) => tracing::warn!(error = error_chain(&error), "starting without ClickHouse"),
            Err(_) => tracing::warn!("starting without ClickHouse, which does not answer"),
            Ok(Ok(())) => {}
        }
        let store = ClickHouseStore::new(client.clone(), clock.clone());
        let mut writers = Vec::new();
        for of in components.signals() {
            let writer =
                Writer::open(WriterResources { client: &client, disk, data_dir }, of.ingest.clone(), &of.store).await?;
            let checked = if is_reachable { timeout(START_TIMEOUT, writer.check_position()).await.ok() } else { None };
            // Otherwise the writer checks before its first insert.
            if let Some(Err(error @ WriterError::LogBehind { .. })) = checked {
                return Err(error.into());
            }
            of.store.continue_in(Arc::new(store.clone()), writer.position());
            writers.push(writer);
        }
        let collector = components.logs.store.collector();
        let crate::components::MetricComponents { ingest, fleet, history } = components.metrics.clone();
        let sources = MetricSources { ingest, fleet, history, collector, clock: clock.clone() };
        let samples =
            SampleWriter::open(WriterResources { client: &client, disk, data_dir }, store.clone(), sources.clone())?;
        let descriptions = Descriptions::new(sources.ingest.tenants().clone());
        let presence = Presence {
            name: service::machine::host_name()
                .map_or_else(|| collector.to_string(), |host| format!("{host}-{collector}")),
            ingest: components.logs.ingest.clone(),
            writers: writers.iter().map(Writer::stats).chain([samples.stats()]).collect(),
            known: Arc::default(),
            rollup_failures: Arc::default(),
            documents: Documents::new(client.clone()),
            polls: Arc::default(),
            missing: components.missing.clone(),
            client,
            store,
            collector,
        };
        tracing::info!(collector = presence.name, url = config.url, "storing in ClickHouse");
        sources.fleet.label_totals(&presence.name);
        sources.fleet.include_families(Box::new(descriptions.clone()));
        let others = Arc::new(Others(presence.clone()));
        components.api.configure(|state| {
            state.query.other_collectors = Some(others.clone());
            state.collectors = Some(others.clone());
        });
        let shutdown = Shutdown::new();
        if is_reachable {
            let first = timeout(START_TIMEOUT, async { tokio::join!(presence.announce(), presence.refresh()) });
            basics::ignore_error(first.await, "both are repeated");
            recall_traced_services(&presence.ingest, &components.spans.store, START_TIMEOUT, &shutdown);
        }
        let writers = Some((writers, samples));
        let tasks = Tasks::new();
        Ok(Some(InClickHouse {
            presence,
            writers,
            descriptions,
            sources,
            spans: components.spans.store.clone(),
            rollup_threshold: config.rollup_threshold,
            tasks,
            shutdown,
        }))
    }

    /// What the other collectors call this one.
    pub(crate) fn name(&self) -> &str {
        &self.presence.name
    }

    pub(crate) fn storage(&self) -> Storage {
        Storage::ClickHouse(Box::new(self.presence.clone()), Handle::current())
    }

    pub(crate) fn start(&mut self) {
        let Some((records, samples)) = self.writers.take() else { return };
        for writer in records {
            self.tasks.spawn("clickhouse writer", writer.run(self.shutdown.clone()));
        }
        self.tasks.spawn("clickhouse writer", samples.run(self.shutdown.clone()));
        let descriptions = self.descriptions.clone();
        let sources = self.sources.clone();
        let presence = self.presence.clone();
        let shutdown = self.shutdown.clone();
        self.tasks.spawn("clickhouse descriptions and deletes", async move {
            tokio::select! {
                () = descriptions.run(&presence, &sources) => {}
                () = apply_series_deletes(&presence, &sources.fleet) => {}
                () = shutdown.requested() => {}
            }
        });
        self.tasks.spawn(
            "clickhouse rollups",
            build_rollups(self.presence.clone(), self.rollup_threshold, self.shutdown.clone()),
        );
        start_call_pairing(&self.tasks, &self.presence, &self.sources, &self.shutdown);
        let traced = watch_traced_services(self.presence.ingest.clone(), self.spans.clone(), self.shutdown.clone());
        self.tasks.spawn("clickhouse traced services", traced);
        self.tasks.spawn("clickhouse presence", self.presence.clone().run(self.shutdown.clone()));
    }

    /// Stores what is left, and says so. What misses the deadline stays in the log for the next start.
    pub(crate) async fn stop(&self, within: Duration) -> Vec<&'static str> {
        let end = Instant::now() + within;
        self.shutdown.request();
        let late = self.tasks.join(within.mul_f32(0.7)).await;
        let announced = timeout_at(end, self.presence.announce()).await;
        basics::ignore_error(announced, "the others report this collector as overdue until it is back");
        late
    }
}

/// All collectors, as the API asks them.
struct Others(Presence);

impl OtherCollectors for Others {
    fn name_for(&self, collector: CollectorId) -> Option<String> {
        self.0
            .known
            .lock()
            .iter()
            .find(|heartbeat| heartbeat.collector == collector)
            .map(|heartbeat| heartbeat.name.clone())
    }

    fn refresh(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.0.refresh_if_old())
    }

    fn catch_up(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.0.catch_up())
    }

    fn spread(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.0.spread())
    }
}

impl KnownCollectors for Others {
    fn collectors(&self) -> Collectors {
        let mut collectors =
            Vec::from_iter(self.0.known.lock().iter().map(|heartbeat| describe_collector(&self.0, heartbeat)));
        collectors.sort_by(|left, right| left.name.cmp(&right.name));
        Collectors { collectors }
    }
}

/// Describes the state of a collector from its last heartbeat.
fn describe_collector(presence: &Presence, heartbeat: &Heartbeat) -> Collector {
    let state = match heartbeat.complete_until {
        Timestamp::MAX => "stopped",
        _ if presence.is_overdue(heartbeat) => "behind",
        _ => "live",
    };
    let stored_until = Some(heartbeat.complete_until).filter(|time| ![Timestamp::MIN, Timestamp::MAX].contains(time));
    let is_self = heartbeat.collector == presence.collector;
    let stored_until = stored_until.map(service::json::Time::new);
    Collector { name: heartbeat.name.clone(), is_self, state: state.to_owned(), stored_until }
}

/// Moves the parts of a data directory, which must not be in use, into ClickHouse, and removes them. It blocks, and needs a runtime with
/// several threads. What is not in parts stays in the write-ahead log, from where the collector stores it at its next start.
///
/// # Errors
/// When ClickHouse or the disk fails, or a part is damaged. A further call continues the move.
pub fn move_to_clickhouse(
    config: &CollectorConfig,
    clickhouse: &ClickHouseConfig,
    disk: &Arc<dyn Disk>,
    data_dir: &Path,
    runtime: &Handle,
    report: &dyn Fn(MoveProgress),
) -> Result<(), CollectorError> {
    let client = &Client::new(clickhouse.settings()).map_err(WriterError::from)?;
    runtime.block_on(clickhouse_store::prepare(client)).map_err(WriterError::from)?;
    // The budget only sizes the memory of queries, and a move runs none.
    let settings = config.component_settings(data_dir.to_owned(), 0)?;
    let tenants = Arc::new(TenantDirectory::open(disk.clone(), data_dir)?);
    let collector = open_collector_id(&**disk, data_dir, service::clock::random_u64()).map_err(CollectorError::Id)?;
    let mover = Mover {
        resources: WriterResources { client, disk, data_dir },
        tenants: &tenants,
        collector,
        now: basics::Clock::now(&service::SystemClock::new()),
        runtime,
        report,
    };
    let mut records = Vec::new();
    for signal in Signal::ALL {
        let dir = data_dir.join(store_dir(signal));
        let store = RecordStore::open_for(collector, signal, disk.clone(), &dir, PartSettings::SEALED);
        records.push(Arc::new(store.map_err(|source| CollectorError::Store { signal: signal.into(), source })?));
    }
    let dir = data_dir.join(METRICS_DIR);
    let metrics =
        Arc::new(MetricStore::open(disk.clone(), &dir, MetricStoreSettings::default(), &MemoryBudget::new(GIB))?);
    let clock = Arc::new(service::SystemClock::new());
    let retention = DirectoryRetention::read(&settings.retention, tenants.clone(), disk.clone(), data_dir, clock)?;
    // ClickHouse would expire such data at once.
    if let Some(held) = retention.expiry(&records, metrics.clone()).held().first() {
        return Err(CollectorError::ExpiryHeld { held: held.to_string() });
    }
    for store in &records {
        mover.move_records(store, &retention.rules(store.signal().into()))?;
    }
    Ok(mover.move_samples(&metrics, &retention.rules(Telemetry::Metrics))?)
}
