//! The rooms of the house, connected: log, ingest, store, queries. No socket and no thread is started here.

use crate::config::ForwardSettings;
use crate::error::CollectorError;
use crate::maintenance::{Maintenance, Merger, Sealing, StorePlan};
use crate::metrics_rooms::{self, MetricsSettings, OpenMetrics};
use crate::rules_rooms::{RulesKeeper, RulesPlaces, RulesSettings};
use api::{AlertReceivers, AlertSender, Api, ApiSettings, ApiState, RuleBook, SignalRooms, ViewStore};
use basics::{Clock, Disk, MemoryBudget};
use fleet_metrics::FleetSettings;
use forwarder::{ForwardRoute, ForwardSurroundings, Forwarder};
use ingest::{
    DataBackup, DataPlaces, Ingest, IngestSettings, Ledger, MetricPlaces, Signal, StoreWriter, Telemetry, TelemetryLog,
    TenantDirectory, WAL_DIR, open_collector_id,
};
use metric_store::MetricStore;
use model::CollectorId;
use parts::retention::RetentionSettings;
use receivers::OtlpFace;
use signals::{PartSettings, RebuildReport, RecordStore, StoreCheck};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use wal::{Recovery, SegmentPreparer, WalSettings, WalWriter};

/// Where the store of a signal lies in the data directory.
fn store_dir(signal: Signal) -> &'static str {
    match signal {
        Signal::Logs => "logs",
        Signal::Spans => "spans",
    }
}

/// Where destinations' positions lie.
const FORWARD_DIR: &str = "forward";
/// Searches keep at most this share of the memory budget for themselves.
const QUERY_SHARE_OF_BUDGET: u64 = 4;

/// What the rooms are built from.
pub(crate) struct RoomSettings {
    pub(crate) data_dir: PathBuf,
    pub(crate) segment_bytes: u64,
    pub(crate) wal_budget_bytes: u64,
    /// Their retention is that of the signal.
    pub(crate) ingest: IngestSettings,
    pub(crate) api: ApiSettings,
    pub(crate) logs: KeepingSettings,
    pub(crate) spans: KeepingSettings,
    pub(crate) metrics: FleetSettings,
    pub(crate) metrics_retention: RetentionSettings,
    pub(crate) rules: RulesSettings,
    pub(crate) forward: Vec<ForwardSettings>,
}

/// How a signal is kept.
#[derive(Debug, Clone, Copy)]
pub(crate) struct KeepingSettings {
    pub(crate) sealing: Sealing,
    /// How long, and how many bytes its parts may take.
    pub(crate) retention: RetentionSettings,
}

impl RoomSettings {
    fn keeping(&self, signal: Signal) -> KeepingSettings {
        match signal {
            Signal::Logs => self.logs,
            Signal::Spans => self.spans,
        }
    }
}

/// What the world hands in.
pub(crate) struct World {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) budget: MemoryBudget,
    /// Tells this log's segments from those of any other (see the format of the log).
    pub(crate) salt_seed: u64,
}

/// The connected rooms.
pub(crate) struct Rooms {
    pub(crate) log: Arc<TelemetryLog>,
    pub(crate) logs: OpenSignal,
    pub(crate) spans: OpenSignal,
    pub(crate) metrics: OpenMetrics,
    pub(crate) otlp: OtlpFace,
    pub(crate) api: Api,
    /// What is sent on, by destination and signal.
    pub(crate) forwarded: Vec<Arc<ForwardRoute>>,
    pub(crate) alert_receivers: AlertReceivers,
}

impl Rooms {
    /// Those of each signal that is kept as records.
    pub(crate) fn signals(&self) -> [&OpenSignal; 2] {
        [&self.logs, &self.spans]
    }
}

/// The rooms of one signal.
#[derive(Clone)]
pub(crate) struct OpenSignal {
    pub(crate) ingest: Arc<Ingest>,
    pub(crate) store: Arc<RecordStore>,
    pub(crate) retention: RetentionSettings,
}

impl OpenSignal {
    pub(crate) fn signal(&self) -> Signal {
        self.store.signal()
    }

    fn for_api(&self) -> SignalRooms {
        SignalRooms { store: self.store.clone(), ingest: self.ingest.clone(), retention: self.retention }
    }
}

/// The bodies of all threads, and what the recovery of the log found.
pub(crate) struct AllWorkers {
    pub(crate) wal_writer: WalWriter,
    pub(crate) segment_preparer: SegmentPreparer,
    pub(crate) store_writer: StoreWriter,
    pub(crate) recovery: Recovery,
    pub(crate) maintenance: Maintenance,
    pub(crate) merger: Merger,
    /// Who evaluates rules, and who tells of alerts.
    pub(crate) rules: (RulesKeeper, AlertSender),
    pub(crate) forwarders: Vec<Forwarder>,
}

/// Reads all that the stores of a data directory hold, which nobody may use meanwhile, and changes nothing. `None` for a
/// signal of which there is none.
///
/// # Errors
/// When what a store should hold is not known.
pub fn check_data(
    disk: &Arc<dyn Disk>,
    data_dir: &Path,
) -> Result<Vec<(Telemetry, Option<StoreCheck>)>, CollectorError> {
    let check = |signal: Signal| {
        let found = RecordStore::check(signal, disk, &data_dir.join(store_dir(signal)));
        let signal = Telemetry::from(signal);
        Ok((signal, found.map_err(|source| CollectorError::Store { signal, source })?))
    };
    let mut found = Signal::ALL.into_iter().map(check).collect::<Result<Vec<_>, CollectorError>>()?;
    let metrics = MetricStore::check(disk, &data_dir.join(metrics_rooms::STORE_DIR))?;
    found.push((Telemetry::Metrics, metrics));
    Ok(found)
}

/// Makes damaged indexes anew in the stores of a data directory, which nobody may use meanwhile. `None` for a signal of which
/// there is none.
///
/// # Errors
/// When the disk does not let it, or what a store should hold is not known.
pub fn rebuild_indexes(
    disk: &Arc<dyn Disk>,
    data_dir: &Path,
) -> Result<Vec<(Signal, Option<RebuildReport>)>, CollectorError> {
    let rebuild = |signal| {
        let done = RecordStore::rebuild_indexes(signal, disk, &data_dir.join(store_dir(signal)));
        Ok((signal, done.map_err(|source| CollectorError::Store { signal: signal.into(), source })?))
    };
    Signal::ALL.into_iter().map(rebuild).collect()
}

/// Opens what is on disk and connects the rooms. What is not in parts is missing until the store writers have replayed.
pub(crate) fn open(settings: RoomSettings, world: World) -> Result<(Rooms, AllWorkers), CollectorError> {
    let World { disk, clock, budget, salt_seed } = world;
    // Searches have memory of their own: whatever fills the rest must stay searchable.
    let query_memory_bytes = settings.api.query_memory_bytes.min(budget.limit_bytes() / QUERY_SHARE_OF_BUDGET);
    let intake = budget.share(budget.limit_bytes() - query_memory_bytes);
    let tenants = Arc::new(TenantDirectory::open(disk.clone(), &settings.data_dir)?);
    let wal::Opened { wal, writer, preparer, recovery } = open_log(&disk, &settings, salt_seed)?;
    let log = Arc::new(TelemetryLog::new(wal, clock.clone()).remembering_retries(disk.clone(), &settings.data_dir));
    let id = open_collector_id(&*disk, &settings.data_dir, salt_seed).map_err(CollectorError::Id)?;
    let ledger = Arc::new(Ledger::new());
    let admission = Ingest::new(Signal::Logs, log.clone(), ledger, tenants.clone(), intake, settings.ingest.clone());
    let (logs, logs_plan) = open_signal(id, Signal::Logs, &settings, &disk, &budget, &admission)?;
    let (spans, spans_plan) = open_signal(id, Signal::Spans, &settings, &disk, &budget, &admission)?;
    let metrics_settings = MetricsSettings {
        data_dir: &settings.data_dir,
        fleet: settings.metrics,
        retention: settings.metrics_retention,
        memory_bytes: budget.limit_bytes(),
        salt_seed,
    };
    let (metrics, metrics_plan) = metrics_rooms::open(&metrics_settings, &disk, &clock, &admission)?;
    let plans = [logs_plan, spans_plan, metrics_plan];
    let (maintenance, merger) = (Maintenance::new(&plans, &clock), Merger::new(&plans, &clock));
    let store_writer = StoreWriter::new(log.clone())
        .with_records(logs.ingest.clone(), logs.store.clone())
        .with_records(spans.ingest.clone(), spans.store.clone())
        .with_metrics(metrics.ingest.clone(), metrics.fleet.clone(), metrics.history.clone());
    let otlp = OtlpFace::new(logs.ingest.clone(), spans.ingest.clone(), metrics.ingest.clone());
    let query_settings = ApiSettings { query_memory_bytes, ..settings.api };
    let places =
        [&logs, &spans].map(|open| DataPlaces { store: open.store.clone(), store_dir: store_dir(open.signal()) });
    let (mut forwarders, mut forwarded) = (Vec::new(), Vec::new());
    for ForwardSettings { destination, signals, tenants: forwarded_tenants } in settings.forward {
        let destination = Arc::new(destination?);
        for signal in signals {
            let ingest = match signal {
                Telemetry::Logs => &logs.ingest,
                Telemetry::Spans => &spans.ingest,
                Telemetry::Metrics => &metrics.ingest,
            };
            let dir = settings.data_dir.join(FORWARD_DIR);
            let surroundings = ForwardSurroundings { disk: disk.clone(), dir: &dir, clock: clock.clone() };
            let forwarder =
                Forwarder::new(surroundings, ingest.clone(), destination.clone(), forwarded_tenants.clone());
            forwarded.push(forwarder.route());
            forwarders.push(forwarder);
        }
    }
    let views = Arc::new(ViewStore::open(disk.clone(), &settings.data_dir));
    let metric_places = MetricPlaces {
        fleet: metrics.fleet.clone(),
        history: metrics.history.clone(),
        store_dir: metrics_rooms::STORE_DIR,
    };
    let backup = Arc::new(DataBackup::new(disk, settings.data_dir, log.clone(), places.into(), metric_places));
    let book = Arc::new(RuleBook::new(settings.rules.tenant.clone()));
    let places = RulesPlaces {
        fleet: metrics.fleet.clone(),
        history: metrics.history.clone(),
        ingest: metrics.ingest.clone(),
        tenants,
        clock: clock.clone(),
        budget: budget.clone(),
    };
    let rules = RulesKeeper::new(settings.rules, places, book.clone());
    let alert_receivers = rules.1.receivers();
    let state = ApiState::new(logs.for_api(), spans.for_api(), clock, &budget, query_settings);
    let api = Api::new(
        state
            .with_backup(backup)
            .with_views(views)
            .with_metrics(metrics.fleet.clone())
            .with_series(metrics.history.clone(), metrics.ingest.clone())
            .with_rules(book, alert_receivers.clone()),
        crate::openapi_document,
    );
    let workers = AllWorkers {
        wal_writer: writer,
        segment_preparer: preparer,
        store_writer,
        recovery,
        maintenance,
        merger,
        rules,
        forwarders,
    };
    Ok((Rooms { log, logs, spans, metrics, otlp, api, forwarded, alert_receivers }, workers))
}

fn open_log(disk: &Arc<dyn Disk>, settings: &RoomSettings, salt_seed: u64) -> Result<wal::Opened, CollectorError> {
    let dir = settings.data_dir.join(WAL_DIR);
    // A new log beside those of an earlier build would silently leave out what they hold.
    if disk.list(&dir.join(Signal::Logs.name())).is_ok() {
        return Err(CollectorError::EarlierBuild { data_dir: settings.data_dir.clone() });
    }
    let (segment_bytes, budget_bytes) = (settings.segment_bytes, settings.wal_budget_bytes);
    let wal_settings = WalSettings { segment_bytes, budget_bytes, ..WalSettings::new(dir) };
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
    settings: &RoomSettings,
    disk: &Arc<dyn Disk>,
    budget: &MemoryBudget,
    admission: &Ingest,
) -> Result<(OpenSignal, StorePlan), CollectorError> {
    let part_settings = PartSettings::SEALED.fit_into(budget.limit_bytes());
    let dir = settings.data_dir.join(store_dir(signal));
    let store = RecordStore::open_for(id, signal, disk.clone(), &dir, part_settings)
        .map(|store| store.charging(admission.budget()));
    let store = Arc::new(store.map_err(|source| CollectorError::Store { signal: signal.into(), source })?);
    check_log_covers(admission.log(), signal.into(), store.parts().reached())?;
    for (tenant, records) in store.parts().ledger_bases() {
        admission.ledger().begin_with(tenant, signal.into(), records);
    }
    let KeepingSettings { sealing, retention } = settings.keeping(signal);
    let sealing = sealing.fit_into(budget.limit_bytes());
    let ingest = Arc::new(admission.sibling(signal, retention.keep).paced_by(store.clone(), sealing.head_bytes));
    let plan = StorePlan { store: store.clone(), log: ingest.consumer(), sealing, retention };
    Ok((OpenSignal { ingest, store, retention }, plan))
}
