//! Builds and connects the collector's components: log, ingest, stores, queries. No socket or thread is started here.

mod metrics;
mod retention;

use crate::config::ForwardSettings;
use crate::error::CollectorError;
use alerts::{AlertReceivers, RuleRegistry, RulesResources, RulesRunner, RulesSettings, Runners};
use api::NameIndexes;
use api::{Api, ApiState, ViewStore};
use api_core::state::SignalStore;
use api_core::state::{MetricStores, QueryState};
use basics::{Clock, Disk, DiskFloor, MemoryBudget, TenantName};
use dashboard_api::{DashboardStore, SharedResults};
use engine::retention::RetentionSettings;
use forwarder::{ForwardResources, ForwardRoute, Forwarder};
use ingestion_api::IngestionRuleStore;
use live_series::LiveSeriesSettings;
use maintenance::{ConfiguredRetention, Expiry, Maintenance, Merger, SealPolicy, StorePlan};
use metric_store::MetricStore;
use metrics::MetricsSettings;
use model::CollectorId;
use pipeline::{
    DataBackup, Ingest, IngestSettings, Ledger, MetricBackupSource, RecordBackupSource, Signal, StoreWriter, Telemetry,
    TelemetryLog, TenantDirectory, WAL_DIR, open_collector_id,
};
use receivers::Receiver;
use record_store::{PartSettings, RebuildReport, RecordStore, StoreCheck};
use scheduler::QuerySettings;
use service::tenant_file::ReadError;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use wal::{Recovery, SegmentPreparer, WalSettings, WalWriter};

pub(crate) use metrics::{MetricComponents, STORE_DIR as METRICS_DIR};
pub(crate) use retention::DirectoryRetention;

/// The directory of a signal's store, relative to the data directory.
pub(crate) fn store_dir(signal: Signal) -> &'static str {
    match signal {
        Signal::Logs => "logs",
        Signal::Spans => "spans",
    }
}

/// The directory that holds the positions of forwarding destinations.
const FORWARD_DIR: &str = "forward";
/// The cache of findings takes at most this share of the memory budget.
const FINDINGS_SHARE_OF_BUDGET: u64 = 32;
/// Searches keep at most this share of the memory budget for themselves.
const QUERY_SHARE_OF_BUDGET: u64 = 4;

/// The settings that the components are built from.
pub(crate) struct ComponentSettings {
    pub(crate) data_dir: PathBuf,
    pub(crate) segment_bytes: u64,
    pub(crate) wal_budget_bytes: u64,
    /// The retention in it is replaced by that of each signal.
    pub(crate) ingest: IngestSettings,
    pub(crate) api: QuerySettings,
    pub(crate) application_packages: Arc<[Box<str>]>,
    pub(crate) logs: SealPolicy,
    pub(crate) spans: SealPolicy,
    pub(crate) metrics: LiveSeriesSettings,
    pub(crate) retention: BTreeMap<Telemetry, ConfiguredRetention>,
    pub(crate) rules: RulesSettings,
    pub(crate) forward: Vec<ForwardSettings>,
}

impl ComponentSettings {
    fn sealing(&self, signal: Signal) -> SealPolicy {
        match signal {
            Signal::Logs => self.logs,
            Signal::Spans => self.spans,
        }
    }
}

/// The disk, clock and memory that the components use.
pub(crate) struct Resources {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) budget: MemoryBudget,
    /// Distinguishes this log's segments from those of any other (see the format of the log).
    pub(crate) salt_seed: u64,
}

/// The connected components.
pub(crate) struct Components {
    pub(crate) log: Arc<TelemetryLog>,
    pub(crate) logs: RecordComponents,
    pub(crate) spans: RecordComponents,
    pub(crate) metrics: MetricComponents,
    pub(crate) expiry: Arc<Expiry>,
    pub(crate) otlp: Receiver,
    pub(crate) api: Api,
    /// The forwarding routes, one per destination and signal.
    pub(crate) forwarded: Vec<Arc<ForwardRoute>>,
    pub(crate) alert_receivers: AlertReceivers,
    pub(crate) book: Arc<RuleRegistry>,
    pub(crate) views: Arc<ViewStore>,
    pub(crate) ingestion_rules: Arc<IngestionRuleStore>,
    pub(crate) dashboards: Arc<DashboardStore>,
    /// What answers lack of other collectors.
    pub(crate) missing: Arc<engine::MissingData>,
    /// Only with a bucket.
    pub(crate) publisher: Option<replication::Publisher>,
}

impl Components {
    /// The components of each signal that is stored as records.
    pub(crate) fn signals(&self) -> [&RecordComponents; 2] {
        [&self.logs, &self.spans]
    }
}

/// The components of logs or of spans.
#[derive(Clone)]
pub(crate) struct RecordComponents {
    pub(crate) ingest: Arc<Ingest>,
    pub(crate) store: Arc<RecordStore>,
    pub(crate) retention: RetentionSettings,
}

impl RecordComponents {
    pub(crate) fn signal(&self) -> Signal {
        self.store.signal()
    }

    fn for_api(&self) -> SignalStore {
        SignalStore { store: self.store.clone(), ingest: self.ingest.clone(), retention: self.retention }
    }
}

/// The bodies of all threads, and what the recovery of the log found.
pub(crate) struct Workers {
    pub(crate) wal_writer: WalWriter,
    pub(crate) segment_preparer: SegmentPreparer,
    pub(crate) store_writer: StoreWriter,
    pub(crate) recovery: Recovery,
    pub(crate) maintenance: Maintenance,
    pub(crate) merger: Merger,
    /// The threads that evaluate rules, and the task that sends alerts.
    pub(crate) rules: Runners,
    pub(crate) forwarders: Vec<Forwarder>,
    /// Only with a bucket or ClickHouse.
    pub(crate) sharing: Option<crate::share::SharingWorkers>,
}

/// Reads and verifies all stores of a data directory without changing anything. The directory must not be in use. A
/// signal without a store gives `None`.
///
/// # Errors
/// When the list of a store's parts cannot be read.
pub fn check_data(
    disk: &Arc<dyn Disk>,
    data_dir: &Path,
) -> Result<Vec<(Telemetry, Option<StoreCheck>)>, CollectorError> {
    let mut found = Signal::ALL
        .into_iter()
        .map(|signal| {
            let found = RecordStore::check(signal, disk, &data_dir.join(store_dir(signal)));
            let signal = Telemetry::from(signal);
            Ok((signal, found.map_err(|source| CollectorError::Store { signal, source })?))
        })
        .collect::<Result<Vec<_>, CollectorError>>()?;
    let metrics = MetricStore::check(disk, &data_dir.join(metrics::STORE_DIR))?;
    found.push((Telemetry::Metrics, metrics));
    Ok(found)
}

/// Returns DuckDB SQL that creates a view for each signal of a tenant; `None` for an unknown tenant. See [`record_store::sql_view`].
pub fn sql_views(
    disk: &Arc<dyn Disk>,
    data_dir: &Path,
    tenant: &TenantName,
    fields: &[String],
) -> Result<Option<String>, CollectorError> {
    let Some(tenant) = TenantDirectory::open(disk.clone(), data_dir)?.find(tenant) else { return Ok(None) };
    let mut statements = vec![record_store::SQL_MACROS.to_owned()];
    for signal in Signal::ALL {
        let view = record_store::sql_view(signal, disk, &data_dir.join(store_dir(signal)), tenant, fields);
        statements.push(view.map_err(|source| CollectorError::Store { signal: signal.into(), source })?);
    }
    Ok(Some(statements.join("\n")))
}

/// Verifies the files of alerting, dashboards, saved views and ingestion rules. Gives the name of each, and its number of entries or its damage.
pub fn check_alerting_files(disk: &dyn Disk, data_dir: &Path) -> Vec<(&'static str, Result<usize, ReadError>)> {
    let mut files = RuleRegistry::check(disk, data_dir);
    files.push(DashboardStore::check(disk, data_dir));
    files.push(ViewStore::check(disk, data_dir));
    files.push(IngestionRuleStore::check(disk, data_dir));
    files
}

/// Rebuilds damaged indexes in the stores of a data directory, which must not be in use. A signal without a store gives
/// `None`.
///
/// # Errors
/// When the disk fails, or the list of a store's parts cannot be read.
pub fn rebuild_indexes(
    disk: &Arc<dyn Disk>,
    data_dir: &Path,
) -> Result<Vec<(Signal, Option<RebuildReport>)>, CollectorError> {
    Signal::ALL
        .into_iter()
        .map(|signal| {
            let done = RecordStore::rebuild_indexes(signal, disk, &data_dir.join(store_dir(signal)));
            Ok((signal, done.map_err(|source| CollectorError::Store { signal: signal.into(), source })?))
        })
        .collect()
}

/// Opens the data on disk and connects the components. Data that is not in parts is missing until the store writer has
/// replayed the log.
pub(crate) fn open(settings: ComponentSettings, resources: Resources) -> Result<(Components, Workers), CollectorError> {
    let Resources { disk, clock, budget, salt_seed } = resources;
    // Searches have their own memory, so data stays searchable when it fills the rest of the budget.
    let query_memory_bytes = settings.api.query_memory_bytes.min(budget.limit_bytes() / QUERY_SHARE_OF_BUDGET);
    let ingestion = budget.share(budget.limit_bytes() - query_memory_bytes).with_headroom();
    let findings_memory = budget.share(budget.limit_bytes() / FINDINGS_SHARE_OF_BUDGET);
    let tenants = Arc::new(TenantDirectory::open(disk.clone(), &settings.data_dir)?);
    let retention = DirectoryRetention::read(
        &settings.retention,
        tenants.clone(),
        disk.clone(),
        &settings.data_dir,
        clock.clone(),
    )?;
    let wal::OpenedLog { wal, writer, preparer, recovery } = open_log(&disk, &settings, salt_seed)?;
    let log = Arc::new(TelemetryLog::new(wal, clock.clone()).remembering_retries(disk.clone(), &settings.data_dir));
    let id = open_collector_id(&*disk, &settings.data_dir, salt_seed).map_err(CollectorError::Id)?;
    let ledger = Arc::new(Ledger::new());
    let admission = Ingest::new(Signal::Logs, log.clone(), ledger, tenants.clone(), ingestion, settings.ingest.clone());
    let (logs, logs_plan) = open_signal(id, Signal::Logs, &settings, &disk, &budget, &admission, &retention)?;
    let (spans, spans_plan) = open_signal(id, Signal::Spans, &settings, &disk, &budget, &admission, &retention)?;
    logs.ingest.derive_spans_into(spans.ingest.clone());
    let metrics_settings = MetricsSettings {
        data_dir: &settings.data_dir,
        fleet: settings.metrics.clone(),
        retention: retention.settings(Telemetry::Metrics),
        rules: retention.rules(Telemetry::Metrics),
        memory_bytes: budget.limit_bytes(),
        salt_seed,
    };
    let (metrics, metrics_plan) = metrics::open(&metrics_settings, &disk, &clock, &admission)?;
    let plans = [logs_plan, spans_plan, metrics_plan];
    let expiry = Arc::new(retention.expiry(&[logs.store.clone(), spans.store.clone()], metrics.history.clone()));
    let maintenance = Maintenance::new(&plans, &clock, expiry.clone());
    let merger = Merger::new(&plans, &clock);
    let store_writer = StoreWriter::new(log.clone())
        .with_records(logs.ingest.clone(), logs.store.clone())
        .with_records(spans.ingest.clone(), spans.store.clone())
        .with_metrics(metrics.ingest.clone(), metrics.fleet.clone(), metrics.history.clone())
        .with_counts(metrics.fleet.clone(), metrics.history.clone());
    store_writer.remember_last_verdicts();
    let otlp = Receiver::new(logs.ingest.clone(), spans.ingest.clone(), metrics.ingest.clone());
    let query_settings = QuerySettings { query_memory_bytes, ..settings.api };
    let positions = [&logs, &spans]
        .map(|open| RecordBackupSource { store: open.store.clone(), store_dir: store_dir(open.signal()) });
    let mut forwarders = Vec::new();
    let mut forwarded = Vec::new();
    for ForwardSettings { destination, signals, tenants: forwarded_tenants } in settings.forward {
        let destination = Arc::new(destination?);
        for signal in signals {
            let ingest = match signal {
                Telemetry::Logs => &logs.ingest,
                Telemetry::Spans => &spans.ingest,
                Telemetry::Metrics => &metrics.ingest,
            };
            let dir = settings.data_dir.join(FORWARD_DIR);
            let context =
                ForwardResources { disk: disk.clone(), dir: &dir, clock: clock.clone(), expiry_clock: expiry.clock() };
            let forwarder = Forwarder::new(context, ingest.clone(), destination.clone(), forwarded_tenants.clone());
            forwarded.push(forwarder.route());
            forwarders.push(forwarder);
        }
    }
    let views = Arc::new(ViewStore::open(disk.clone(), &settings.data_dir));
    let active_rules = admission.active_rules().clone();
    let ingestion_rules = Arc::new(IngestionRuleStore::open(disk.clone(), &settings.data_dir, active_rules));
    let dashboards = Arc::new(DashboardStore::open(disk.clone(), &settings.data_dir));
    let shared_results = Arc::new(SharedResults::new(clock.clone(), &budget));
    let metric_source = MetricBackupSource {
        fleet: metrics.fleet.clone(),
        history: metrics.history.clone(),
        store_dir: metrics::STORE_DIR,
    };
    let data_dir = settings.data_dir;
    let external_labels = settings.rules.external.labels.clone();
    let backup =
        Arc::new(DataBackup::new(disk.clone(), data_dir.clone(), log.clone(), positions.into(), metric_source));
    let book = Arc::new(RuleRegistry::open(
        settings.rules.tenant.clone(),
        external_labels,
        &disk,
        &data_dir,
        clock.clone(),
        findings_memory,
    ));
    book.incidents.expire_by(expiry.clock());
    let positions = RulesResources {
        disk,
        data_dir,
        fleet: metrics.fleet.clone(),
        history: metrics.history.clone(),
        ingest: metrics.ingest.clone(),
        logs: logs.store.clone(),
        spans: spans.store.clone(),
        first_sequence: record_store::first_sequence_at(recovery.next.0),
        tenants,
        clock: clock.clone(),
        budget: budget.clone(),
    };
    let external_url = settings.rules.external.url.clone();
    let rules = RulesRunner::with_others(settings.rules, positions, book.clone());
    let alert_receivers = rules.notifier.receivers();
    let metric_stores = MetricStores {
        latest: metrics.fleet.clone(),
        history: metrics.history.clone(),
        ingest: metrics.ingest.clone(),
    };
    let query = QueryState::new(logs.for_api(), spans.for_api(), metric_stores, clock, &budget, query_settings);
    let missing = query.missing.clone();
    let state = ApiState {
        names: Arc::new(NameIndexes::new(&budget, query.stop.clone())),
        query,
        backup,
        expiry: expiry.clone(),
        rules: book.clone(),
        alert_receivers: alert_receivers.clone(),
        views: views.clone(),
        ingestion_rules: ingestion_rules.clone(),
        dashboards: dashboards.clone(),
        shared_results,
        external_url: external_url.into(),
        incident: None,
        collectors: None,
    };
    let api = Api::new(state, crate::openapi::openapi_document);
    let workers = Workers {
        wal_writer: writer,
        segment_preparer: preparer,
        store_writer,
        recovery,
        maintenance,
        merger,
        rules,
        forwarders,
        sharing: None,
    };
    let publisher = None;
    let components = Components {
        log,
        logs,
        spans,
        metrics,
        expiry,
        otlp,
        api,
        forwarded,
        alert_receivers,
        book,
        views,
        ingestion_rules,
        dashboards,
        missing,
        publisher,
    };
    Ok((components, workers))
}

fn open_log(
    disk: &Arc<dyn Disk>,
    settings: &ComponentSettings,
    salt_seed: u64,
) -> Result<wal::OpenedLog, CollectorError> {
    let dir = settings.data_dir.join(WAL_DIR);
    let segment_bytes = settings.segment_bytes;
    let budget_bytes = settings.wal_budget_bytes;
    let wal_settings = WalSettings {
        segment_bytes,
        budget_bytes,
        reserve_bytes: DiskFloor::NEW_TELEMETRY.0,
        gives_up_spares: true,
        ..WalSettings::new(dir)
    };
    wal::open(disk.clone(), wal_settings, salt_seed).map_err(CollectorError::Log)
}

/// Fails if the log would give out a position below `reached` again: its records would count as sealed or deleted.
pub(crate) fn check_log_covers(log: &TelemetryLog, signal: Telemetry, reached: u64) -> Result<(), CollectorError> {
    let log_next = log.kept().end;
    if log_next < reached { Err(CollectorError::LogBehindStore { signal, log_next, sealed: reached }) } else { Ok(()) }
}

/// Opens the store of logs or spans. Its admission shares log, ledger and quotas with `admission`.
fn open_signal(
    id: CollectorId,
    signal: Signal,
    settings: &ComponentSettings,
    disk: &Arc<dyn Disk>,
    budget: &MemoryBudget,
    admission: &Ingest,
    retention: &DirectoryRetention,
) -> Result<(RecordComponents, StorePlan), CollectorError> {
    let sizes = PartSettings::SEALED.fit_into(budget.limit_bytes()).fit_into_queries(settings.api.query_memory_bytes);
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let part_settings = PartSettings { workers: maintenance::part_workers(cores), ..sizes };
    let dir = settings.data_dir.join(store_dir(signal));
    let store = RecordStore::open_for(id, signal, disk.clone(), &dir, part_settings).map(|store| {
        store.charging(admission.budget()).with_application_packages(settings.application_packages.clone())
    });
    let store = Arc::new(store.map_err(|source| CollectorError::Store { signal: signal.into(), source })?);
    check_log_covers(admission.log(), signal.into(), store.parts().reached())?;
    for (tenant, records) in store.parts().ledger_bases() {
        admission.ledger().begin_with(tenant, signal.into(), records);
    }
    let sealing = settings.sealing(signal).fit_into(budget.limit_bytes());
    let rules = retention.rules(signal.into());
    let retention = retention.settings(signal.into());
    store.parts().lifecycle().retain_by(rules.clone());
    let ingest = Arc::new(admission.sibling(signal, rules).paced_by(store.clone(), sealing.head_bytes));
    let plan = StorePlan { signal: signal.into(), store: store.clone(), log: ingest.consumer(), sealing, retention };
    Ok((RecordComponents { ingest, store, retention }, plan))
}
