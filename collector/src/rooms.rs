//! The rooms of the house, connected: log, ingest, store, queries. No socket and no thread is started here.

use crate::caretaker::{Caretaker, Merger, Sealing};
use crate::config::ForwardSettings;
use crate::error::CollectorError;
use crate::metrics_rooms::{self, MetricsSettings, MetricsWorkers, OpenMetrics};
use crate::rules_rooms::{RulesKeeper, RulesPlaces, RulesSettings};
use api::{AlertReceivers, AlertSender, Api, ApiSettings, ApiState, RuleBook, SignalRooms, ViewStore};
use basics::{Clock, Disk, MemoryBudget};
use fleet_metrics::FleetSettings;
use forwarder::{ForwardRoute, ForwardSurroundings, Forwarder};
use ingest::{
    DataBackup, DataPlaces, Ingest, IngestSettings, Ledger, MetricPlaces, Signal, StoreWriter, Telemetry,
    TenantDirectory,
};
use metric_store::{MetricStore, MetricStoreCheck};
use parts::retention::RetentionSettings;
use receivers::OtlpFace;
use signals::{PartSettings, RebuildReport, RecordStore, StoreCheck};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use wal::{Position, Recovery, SegmentPreparer, Wal, WalSettings, WalWriter};

/// Where a signal's write-ahead log lies in the data directory.
fn wal_dir(signal: Signal) -> &'static str {
    match signal {
        Signal::Logs => "wal/logs",
        Signal::Spans => "wal/spans",
    }
}

/// Where its store lies there.
fn store_dir(signal: Signal) -> &'static str {
    match signal {
        Signal::Logs => "logs",
        Signal::Spans => "spans",
    }
}

/// Where destinations' positions lie.
const FORWARD_DIR: &str = "forward";
/// Footers and indexes of a store's parts that are kept in memory take at most this part of the memory budget.
const KEPT_SHARE_OF_BUDGET: u64 = 16;
/// The text of a row group is at most this part of it. Seals and merges hold several groups, which are not charged.
const GROUP_SHARE_OF_BUDGET: u64 = 64;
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
    /// All ways in.
    pub(crate) fn ways_in(&self) -> Vec<WayIn> {
        let records = self.signals().map(|of| WayIn { ingest: of.ingest.clone(), replay_first: of.replay_first });
        let OpenMetrics { ingest, replay_first, .. } = &self.metrics;
        let metrics = WayIn { ingest: ingest.clone(), replay_first: *replay_first };
        records.into_iter().chain([metrics]).collect()
    }

    /// Those of each signal that is kept as records.
    pub(crate) fn signals(&self) -> [&OpenSignal; 2] {
        [&self.logs, &self.spans]
    }
}

/// Where requests of one kind come in.
#[derive(Clone)]
pub(crate) struct WayIn {
    pub(crate) ingest: Arc<Ingest>,
    /// Position of the first entry that a replay reads.
    pub(crate) replay_first: u64,
}

/// The rooms of one signal.
#[derive(Clone)]
pub(crate) struct OpenSignal {
    pub(crate) wal: Wal,
    pub(crate) ingest: Arc<Ingest>,
    pub(crate) store: Arc<RecordStore>,
    pub(crate) retention: RetentionSettings,
    /// Position of the first entry that a replay reads.
    pub(crate) replay_first: u64,
}

impl OpenSignal {
    pub(crate) fn signal(&self) -> Signal {
        self.store.signal()
    }

    fn for_api(&self) -> SignalRooms {
        SignalRooms { store: self.store.clone(), ingest: self.ingest.clone(), retention: self.retention }
    }
}

/// Those of all signals, and of metrics.
pub(crate) struct AllWorkers {
    pub(crate) records: [Workers; 2],
    pub(crate) metrics: MetricsWorkers,
    /// Who evaluates rules, and who tells of alerts.
    pub(crate) rules: (RulesKeeper, AlertSender),
    pub(crate) forwarders: Vec<Forwarder>,
}

/// The bodies of a signal's threads, and what the recovery of its log found.
pub(crate) struct Workers {
    pub(crate) wal_writer: WalWriter,
    pub(crate) segment_preparer: SegmentPreparer,
    pub(crate) store_writer: StoreWriter,
    pub(crate) caretaker: Caretaker,
    pub(crate) merger: Merger,
    pub(crate) recovery: Recovery,
    /// The first entry that is to be read.
    pub(crate) replay_first: Position,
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
    let metrics = metrics.map(|MetricStoreCheck { mut parts, newest }| {
        parts.damaged_tombstones.extend(newest);
        parts
    });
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

/// What the signals share.
struct Shared {
    disk: Arc<dyn Disk>,
    clock: Arc<dyn Clock>,
    /// For everything but searches.
    intake: MemoryBudget,
    salt_seed: u64,
    tenants: Arc<TenantDirectory>,
    ledger: Arc<Ledger>,
}

/// Opens what is on disk and connects the rooms. What is not in parts is missing until the store writers have replayed.
pub(crate) fn open(settings: RoomSettings, world: World) -> Result<(Rooms, AllWorkers), CollectorError> {
    let World { disk, clock, budget, salt_seed } = world;
    // Searches have memory of their own: whatever fills the rest must stay searchable.
    let query_memory_bytes = settings.api.query_memory_bytes.min(budget.limit_bytes() / QUERY_SHARE_OF_BUDGET);
    let shared = Shared {
        tenants: Arc::new(TenantDirectory::open(disk.clone(), &settings.data_dir)?),
        ledger: Arc::new(Ledger::new()),
        intake: budget.share(budget.limit_bytes() - query_memory_bytes),
        disk,
        clock,
        salt_seed,
    };
    let Shared { disk, clock, intake, .. } = &shared;
    let kept = metrics_rooms::open_kept(disk, &settings.data_dir, settings.metrics, intake, salt_seed)?;
    let (logs, logs_workers) = open_signal(Signal::Logs, &settings, &shared, &budget, None)?;
    let (spans, mut spans_workers) = open_signal(Signal::Spans, &settings, &shared, &budget, Some(&logs.ingest))?;
    spans_workers.store_writer = StoreWriter::counting_spans(spans.ingest.clone(), spans.store.clone(), kept.0.clone());
    let metrics_settings = MetricsSettings {
        data_dir: &settings.data_dir,
        segment_bytes: settings.segment_bytes,
        wal_budget_bytes: settings.wal_budget_bytes,
        ingest: settings.ingest.clone(),
        retention: settings.metrics_retention,
        memory_bytes: budget.limit_bytes(),
        salt_seed,
    };
    let (metrics, metrics_workers) =
        metrics_rooms::open(&metrics_settings, disk, clock, kept, |wal, ingest_settings| {
            let (ledger, tenants) = (shared.ledger.clone(), shared.tenants.clone());
            let (clock, intake) = (clock.clone(), intake.clone());
            Ingest::new(Telemetry::Metrics, wal, ledger, tenants, clock, intake, ingest_settings)
                .with_quotas_of(&logs.ingest)
        })?;
    let otlp = OtlpFace::new(logs.ingest.clone(), spans.ingest.clone(), metrics.ingest.clone());
    let query_settings = ApiSettings { query_memory_bytes, ..settings.api };
    let places = [&logs, &spans].map(|open| DataPlaces {
        ingest: open.ingest.clone(),
        store: open.store.clone(),
        store_dir: store_dir(open.signal()),
        wal_dir: wal_dir(open.signal()),
    });
    let (mut forwarders, mut forwarded) = (Vec::new(), Vec::new());
    for ForwardSettings { destination, signals, tenants } in settings.forward {
        let destination = Arc::new(destination?);
        for signal in signals {
            let ingest = match signal {
                Telemetry::Logs => &logs.ingest,
                Telemetry::Spans => &spans.ingest,
                Telemetry::Metrics => &metrics.ingest,
            };
            let dir = settings.data_dir.join(FORWARD_DIR);
            let surroundings =
                ForwardSurroundings { disk: shared.disk.clone(), dir: &dir, clock: shared.clock.clone() };
            let forwarder = Forwarder::new(surroundings, ingest.clone(), destination.clone(), tenants.clone());
            forwarded.push(forwarder.route());
            forwarders.push(forwarder);
        }
    }
    let views = Arc::new(ViewStore::open(shared.disk.clone(), &settings.data_dir));
    let backup = Arc::new(DataBackup::new(shared.disk, settings.data_dir, places.into()).with_metrics(MetricPlaces {
        ingest: metrics.ingest.clone(),
        fleet: metrics.fleet.clone(),
        history: metrics.history.clone(),
        store_dir: metrics_rooms::STORE_DIR,
        wal_dir: metrics_rooms::WAL_DIR,
    }));
    let book = Arc::new(RuleBook::new(settings.rules.tenant.clone()));
    let places = RulesPlaces {
        fleet: metrics.fleet.clone(),
        history: metrics.history.clone(),
        ingest: metrics.ingest.clone(),
        tenants: shared.tenants.clone(),
        clock: shared.clock.clone(),
        budget: budget.clone(),
    };
    let rules = RulesKeeper::new(settings.rules, places, book.clone());
    let alert_receivers = rules.1.receivers();
    let state = ApiState::new(logs.for_api(), spans.for_api(), shared.clock, &budget, query_settings);
    let api = Api::new(
        state
            .with_backup(backup)
            .with_views(views)
            .with_metrics(metrics.fleet.clone())
            .with_series(metrics.history.clone(), metrics.ingest.clone())
            .with_rules(book, alert_receivers.clone()),
    );
    let workers = AllWorkers { records: [logs_workers, spans_workers], metrics: metrics_workers, rules, forwarders };
    Ok((Rooms { logs, spans, metrics, otlp, api, forwarded, alert_receivers }, workers))
}

/// Opens one signal. What a tenant may send is counted over it and `other` together.
fn open_signal(
    signal: Signal,
    settings: &RoomSettings,
    shared: &Shared,
    budget: &MemoryBudget,
    other: Option<&Ingest>,
) -> Result<(OpenSignal, Workers), CollectorError> {
    let Shared { disk, clock, intake, salt_seed, tenants, ledger } = shared;
    let wal_settings = WalSettings {
        segment_bytes: settings.segment_bytes,
        budget_bytes: settings.wal_budget_bytes,
        ..WalSettings::new(settings.data_dir.join(wal_dir(signal)))
    };
    let opened = wal::open(disk.clone(), wal_settings, *salt_seed);
    let wal::Opened { wal, writer, preparer, recovery } =
        opened.map_err(|source| CollectorError::Log { signal: signal.into(), source })?;
    let kept_bytes = PartSettings::SEALED.kept_bytes.min(budget.limit_bytes() / KEPT_SHARE_OF_BUDGET);
    let group_text_bytes = PartSettings::SEALED.group_text_bytes.min(budget.limit_bytes() / GROUP_SHARE_OF_BUDGET);
    let part_settings = PartSettings { kept_bytes, group_text_bytes, ..PartSettings::SEALED };
    let dir = settings.data_dir.join(store_dir(signal));
    let store = RecordStore::open_with(signal, disk.clone(), &dir, part_settings);
    let store = Arc::new(store.map_err(|source| CollectorError::Store { signal: signal.into(), source })?);
    // A position that is given a second time would be taken for one that is in parts, or deleted.
    let reached = store.parts().reached();
    if recovery.next.0 < reached {
        return Err(CollectorError::LogBehindStore {
            signal: signal.into(),
            log_next: recovery.next.0,
            sealed: reached,
        });
    }
    for (tenant, records) in store.parts().ledger_bases() {
        ledger.begin_with(tenant, signal.into(), records);
    }
    let KeepingSettings { sealing, retention } = settings.keeping(signal);
    let sealing = sealing.fit_into(budget.limit_bytes(), settings.wal_budget_bytes);
    let ingest_settings = IngestSettings { retention: retention.keep, ..settings.ingest.clone() };
    let (ledger, tenants, intake) = (ledger.clone(), tenants.clone(), intake.clone());
    let mut ingest = Ingest::new(signal, wal.clone(), ledger, tenants, clock.clone(), intake, ingest_settings);
    if let Some(other) = other {
        ingest = ingest.with_quotas_of(other);
    }
    let ingest = ingest.paced_by(store.clone(), sealing.head_bytes);
    let ingest = Arc::new(ingest.remembering_retries(disk.clone(), &settings.data_dir));
    store.set_replaying(true);
    ingest.expect_replay();
    let workers = Workers {
        wal_writer: writer,
        segment_preparer: preparer,
        store_writer: StoreWriter::new(ingest.clone(), store.clone()),
        caretaker: Caretaker::new(store.clone(), wal.clone(), ingest.clone(), clock.clone(), sealing, retention),
        merger: Merger::new(store.clone(), clock.clone()),
        // Entries that are in parts and not trimmed are read too: retries of them are known by nothing else.
        replay_first: recovery.first,
        recovery,
    };
    let replay_first = workers.replay_first.0;
    Ok((OpenSignal { wal, ingest, store, retention, replay_first }, workers))
}
