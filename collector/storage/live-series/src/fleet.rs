//! The series of all tenants, and their position in the write-ahead log.

mod forget;
mod replay;

use crate::calls::SpanLookup;
use crate::collector_label::with_label;
use crate::exposition::{Format, Scrape};
use crate::limits::{GROWTH_SHARE, RESERVE_BYTES, SERIES_MAX, SHARE_OF_BUDGET};
use crate::snapshot::{self, SnapshotContent, SnapshotError};
use crate::table::collisions::Collision;
use crate::table::counted::{Overflow, WithHistory};
use crate::table::writers::TwoWriters;
use crate::table::{Culprit, LabelChoice, Table};
use crate::timing::LateService;
use basics::{MemoryBudget, Reservation, SharedBytes, TenantId, Timestamp, contain_panic};
use codecs::remote_write::{MetricType, WrittenMetadata};
use model::{DecodedMetrics, DecodedRecords, SeriesSink};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

/// What an operator may set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LiveSeriesSettings {
    /// Most series of a tenant.
    pub series_max: u32,
    /// The attributes of resources that become labels of each series sent by OTLP, besides those that tell resources apart.
    pub resource_labels: Vec<Box<str>>,
    /// The attributes that do not become labels, although they would by default.
    pub resource_labels_excluded: Vec<Box<str>>,
}

impl Default for LiveSeriesSettings {
    fn default() -> Self {
        LiveSeriesSettings { series_max: SERIES_MAX, resource_labels: Vec::new(), resource_labels_excluded: Vec::new() }
    }
}

/// The newest values of all series. One thread adds points; any thread may scrape.
#[derive(Debug)]
pub struct LiveSeries {
    settings: LiveSeriesSettings,
    seed: u64,
    budget: MemoryBudget,
    /// Estimate of what the tables take.
    bytes: AtomicU64,
    /// The series of the largest table, or more until the next eviction.
    most_series: AtomicU64,
    /// See [`LiveSeries::set_replay_budget`]; 0 outside a replay.
    replay_budget_bytes: AtomicU64,
    /// What the tables took after they were last shed.
    shed_bytes: AtomicU64,
    /// What is reserved for the tables.
    memory: Mutex<Option<Reservation>>,
    tables: Mutex<BTreeMap<TenantId, Arc<Mutex<Table>>>>,
    /// The position of the write-ahead log after the last request that was added. Locked while points are added, so
    /// that a snapshot ends at one position.
    next: Mutex<u64>,
    /// See [`LiveSeries::last_totals`].
    last_totals: Mutex<Option<(u64, Timestamp)>>,
    counting_panics: AtomicU64,
    /// The name of this collector, if it is one of several.
    collector: OnceLock<Arc<str>>,
    remote_families: OnceLock<Box<dyn RemoteFamilies>>,
}

/// The metadata that senders gave to other collectors.
pub trait RemoteFamilies: std::fmt::Debug + Send + Sync {
    /// Those of a tenant whose names are wanted, in any order.
    fn families_named(&self, tenant: TenantId, is_wanted: &dyn Fn(&str) -> bool) -> Vec<FamilyView>;
}

/// Figures for operators.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LiveSeriesStats {
    /// Series in memory.
    pub series: u64,
    /// Estimate of what they take.
    pub memory_bytes: u64,
    /// Points of new series that were refused at a limit.
    pub over_limit: u64,
    /// Points whose metric has the name of another kind of metric.
    pub conflicting: u64,
    /// Points whose start time showed that they come from a further writer of their series.
    pub further_writer_points: u64,
    /// Points that were written to a series that another resource writes too.
    pub colliding_points: u64,
    /// Spans, calls and log records that were counted as [`OTHER`](crate::OTHER).
    pub overflowed: u64,
}

/// How a request of spans or log records came in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Arrival {
    /// The tenant.
    pub tenant: TenantId,
    /// When it was first received.
    pub received: Timestamp,
    /// True when an earlier run of the process received it.
    pub is_replayed: bool,
}

/// The metadata of a metric.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FamilyView {
    /// Its name in Prometheus.
    pub name: Box<str>,
    /// `counter`, `gauge`, `histogram` or `summary`; from remote write also the other types of OpenMetrics.
    pub kind: &'static str,
    /// The word that the name ends with; empty for none.
    pub unit: Box<str>,
    /// Its help text.
    pub help: Box<str>,
}

impl FamilyView {
    /// A `kind` that OpenMetrics does not have becomes `unknown`.
    pub fn new(name: &str, kind: &str, unit: &str, help: &str) -> FamilyView {
        let kinds = (1..).map(MetricType::from_number).take_while(|known| *known != MetricType::Unknown);
        let kind = kinds.map(MetricType::name).find(|known| *known == kind).unwrap_or(MetricType::Unknown.name());
        FamilyView { name: name.into(), kind, unit: unit.into(), help: help.into() }
    }
}

/// A tenant has reached its limit of series.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LimitReached {
    /// The tenant.
    pub tenant: TenantId,
    /// The metric with the most series.
    pub metric: Box<str>,
    /// Its label with most values.
    pub label: Box<str>,
    /// How many values that has.
    pub values: u64,
}

impl LiveSeries {
    /// Starts without any series. `seed` must be hard to guess: it keeps attackers from choosing names whose hashes
    /// collide.
    pub fn new(settings: LiveSeriesSettings, budget: MemoryBudget, seed: u64) -> LiveSeries {
        LiveSeries {
            settings,
            seed,
            budget,
            bytes: AtomicU64::new(0),
            most_series: AtomicU64::new(0),
            replay_budget_bytes: AtomicU64::new(0),
            shed_bytes: AtomicU64::new(0),
            memory: Mutex::default(),
            tables: Mutex::default(),
            next: Mutex::default(),
            last_totals: Mutex::default(),
            counting_panics: AtomicU64::new(0),
            collector: OnceLock::new(),
            remote_families: OnceLock::new(),
        }
    }

    /// Gives the label `collector` to the totals that are added up here, in the history. Otherwise the totals of several
    /// collectors would overwrite each other. Call it before the first point.
    pub fn label_totals(&self, collector: &str) {
        self.collector.get_or_init(|| collector.into());
    }

    /// Includes the metadata of other collectors in [`LiveSeries::families`].
    pub fn include_families(&self, remote_families: Box<dyn RemoteFamilies>) {
        self.remote_families.get_or_init(|| remote_families);
    }

    /// Adds points, and passes the resulting samples to `sink`. Returns the rows that were dropped at a limit of the
    /// tables or of `sink`. Call it within [`LiveSeries::advance`].
    pub fn take(
        &self,
        tenant: TenantId,
        received: Timestamp,
        batch: DecodedMetrics,
        sink: Option<&mut dyn SeriesSink>,
    ) -> Vec<usize> {
        let choice =
            LabelChoice { included: &self.settings.resource_labels, excluded: &self.settings.resource_labels_excluded };
        self.change(&self.table(tenant), |table| table.take(batch, choice, self.collector.get(), received, sink))
    }

    /// How many series any tenant may still add. It never waits for a writer.
    pub fn available_series(&self) -> u64 {
        u64::from(self.settings.series_max).saturating_sub(self.most_series.load(Ordering::Relaxed))
    }

    /// The memory that any tenant may still take for new series. It never waits for a writer.
    pub fn available_bytes(&self) -> u64 {
        let limit = self.share_bytes();
        SharedBytes { limit, used: self.bytes.load(Ordering::Relaxed) }.available_for(limit)
    }

    /// Keeps the metadata of a remote write request. Call it within [`LiveSeries::advance`].
    pub fn describe(&self, tenant: TenantId, received: Timestamp, metadata: &[WrittenMetadata<'_>]) {
        if !metadata.is_empty() {
            self.change(&self.table(tenant), |table| {
                for sent in metadata {
                    table.describe(sent, received);
                }
            });
        }
    }

    /// Runs `work` for the request at `position`. A freeze sees all of it or nothing.
    pub fn advance<T>(&self, position: u64, work: impl FnOnce() -> T) -> T {
        let mut next = self.next.lock();
        let result = work();
        *next = (*next).max(position + 1);
        result
    }

    /// Adds spans to the rates, errors and durations of their services. Late ones go to `history` at once. Call it within
    /// [`LiveSeries::advance`].
    pub fn count_spans(&self, arrival: Arrival, batch: &DecodedRecords, history: WithHistory<'_>) {
        self.count_arrival(arrival, history, |table, history| table.count_spans(batch, arrival.received, history));
    }

    /// Like [`LiveSeries::count_spans`], for log records.
    pub fn count_logs(&self, arrival: Arrival, batch: &DecodedRecords, history: WithHistory<'_>) {
        self.count_arrival(arrival, history, |table, history| table.count_logs(batch, arrival.received, history));
    }

    /// The spans that a tenant's waiting calls need, and that other collectors may have. Pass those to [`LiveSeries::needed_sides`].
    pub fn span_lookups(&self, tenant: TenantId, now: Timestamp) -> Vec<SpanLookup> {
        let table = self.tables.lock().get(&tenant).cloned();
        table.map_or_else(Vec::new, |table| table.lock().counted.calls.lookups(now))
    }

    /// Encodes what waiting calls need of other collectors' spans, for [`LiveSeries::count_remote`]; `None` if they need nothing.
    pub fn needed_sides(&self, tenant: TenantId, spans: &DecodedRecords) -> Option<Vec<u8>> {
        let sides = self.table(tenant).lock().needed_sides(spans);
        (!sides.is_empty()).then(|| snapshot::write_remote(&sides))
    }

    /// Counts the calls that the result of [`LiveSeries::needed_sides`] completes. Other bytes complete none. Call it within
    /// [`LiveSeries::advance`].
    pub fn count_remote(&self, arrival: Arrival, sides: &[u8], history: WithHistory<'_>) {
        self.count_arrival(arrival, history, |table, history| table.count_remote(sides, arrival.received, history));
    }

    fn count_arrival(
        &self,
        arrival: Arrival,
        history: WithHistory<'_>,
        count: impl FnOnce(&mut Table, WithHistory<'_>),
    ) {
        let history: WithHistory<'_> = &mut |write| history(&mut |sink| with_label(self.collector.get(), sink, write));
        self.count(&self.table(arrival.tenant), |table| {
            table.begin_counting(arrival.received, arrival.is_replayed, history);
            count(table, history);
        });
    }

    /// Call it after the last replayed request, and before the first new one. Until then scrapers see no counted series.
    pub fn end_replay(&self, now: Timestamp, sink_of: impl FnMut(TenantId, &mut dyn FnMut(&mut dyn SeriesSink))) {
        self.write_all(now, sink_of, |table, sink| {
            with_label(self.collector.get(), sink, &mut |sink| table.end_replay(now, sink))
        });
    }

    /// Passes the totals of counted series, and the information about sources, to the history. Call it about every
    /// [`RECORD_EVERY`](crate::limits::RECORD_EVERY).
    pub fn record_own(&self, now: Timestamp, sink_of: impl FnMut(TenantId, &mut dyn FnMut(&mut dyn SeriesSink))) {
        self.write_all(now, sink_of, |table, sink| {
            with_label(self.collector.get(), sink, &mut |sink| table.record_counted(now, sink));
            table.record_sources(now, sink);
        });
    }

    /// The position of the write-ahead log and the time at which this process last recorded the totals of counted series.
    pub fn last_totals(&self) -> Option<(u64, Timestamp)> {
        *self.last_totals.lock()
    }

    fn write_all(
        &self,
        now: Timestamp,
        mut sink_of: impl FnMut(TenantId, &mut dyn FnMut(&mut dyn SeriesSink)),
        write: impl Fn(&mut Table, &mut dyn SeriesSink),
    ) {
        let next = self.next.lock();
        for (tenant, table) in self.tables() {
            sink_of(tenant, &mut |sink| self.count(&table, |table| write(table, sink)));
        }
        *self.last_totals.lock() = Some((*next, now));
    }

    /// The services of a tenant that had data counted as [`OTHER`](crate::OTHER) within the last hour, the largest count first.
    pub fn overflows(&self, tenant: TenantId) -> Vec<Overflow> {
        self.table(tenant).lock().counting.shares.overflows()
    }

    /// The overflows that began since the last call.
    pub fn find_overflows(&self, now: Timestamp) -> Vec<(TenantId, Overflow)> {
        self.tables()
            .into_iter()
            .flat_map(|(tenant, table)| {
                let new = table.lock().counting.shares.new_overflows(now);
                new.into_iter().map(move |overflow| (tenant, overflow))
            })
            .collect()
    }

    /// The services that were found to stay late since the last call.
    pub fn new_late_services(&self) -> Vec<(TenantId, LateService)> {
        self.tables()
            .into_iter()
            .flat_map(|(tenant, table)| {
                let new = std::mem::take(&mut table.lock().counting.lags.late_services);
                new.into_iter().map(move |late| (tenant, late))
            })
            .collect()
    }

    /// Begins a scrape. `scraper` identifies a recurring client, which first sees 0 for each series that started since
    /// its previous scrape.
    pub fn scrape(&self, tenant: TenantId, format: Format, scraper: Option<&str>, now: Timestamp) -> Scrape {
        let table = self.table(tenant);
        let before = scraper.and_then(|scraper| table.lock().note_scrape(scraper, now));
        Scrape::new(table, format, now, before)
    }

    /// The metadata that senders gave for their metrics, by name.
    pub fn families(&self, tenant: TenantId) -> Vec<FamilyView> {
        self.families_named(tenant, &|_| true)
    }

    /// Like [`LiveSeries::families`], for some names. The texts of the others are not copied while ingestion waits.
    pub fn families_named(&self, tenant: TenantId, is_wanted: &dyn Fn(&str) -> bool) -> Vec<FamilyView> {
        let mut families = self.own_families_named(tenant, is_wanted);
        families.extend(
            self.remote_families
                .get()
                .into_iter()
                .flat_map(|remote_families| remote_families.families_named(tenant, is_wanted)),
        );
        first_of_each_name(families)
    }

    /// The metadata that senders gave to this collector, for each tenant.
    pub fn own_families(&self) -> Vec<(TenantId, Vec<FamilyView>)> {
        self.tables()
            .into_iter()
            .map(|(tenant, _)| (tenant, first_of_each_name(self.own_families_named(tenant, &|_| true))))
            .collect()
    }

    /// Those of OTLP come first, so that they win where remote write has the same name.
    fn own_families_named(&self, tenant: TenantId, is_wanted: &dyn Fn(&str) -> bool) -> Vec<FamilyView> {
        let table = self.table(tenant);
        let table = table.lock();
        let sent = table.families.iter().map(|(_, family)| family).filter(|family| is_wanted(&family.name));
        let mut families: Vec<FamilyView> = sent
            .map(|family| FamilyView {
                name: family.name.clone(),
                kind: family.kind.name(),
                unit: family.unit.clone(),
                help: family.help.clone(),
            })
            .collect();
        let written = table.described.iter().filter(|(name, _)| is_wanted(name));
        families.extend(written.map(|(name, described)| FamilyView {
            name: name.clone(),
            kind: described.kind.name(),
            unit: described.unit.clone(),
            help: described.help.clone(),
        }));
        families
    }

    /// Evicts idle series, and returns the tenants that have reached the limit since the last call.
    pub fn tend(&self, now: Timestamp) -> Vec<LimitReached> {
        let mut reached = Vec::new();
        let most_series = self.tables().iter().map(|(_, table)| table.lock().series.len()).max();
        self.most_series.store(most_series.unwrap_or(0) as u64, Ordering::Relaxed);
        for (tenant, table) in self.tables() {
            self.change(&table, |table| {
                table.sweep(now);
                let culprit = table.find_culprit().cloned();
                reached.extend(culprit.map(|culprit| LimitReached {
                    tenant,
                    metric: culprit.metric,
                    label: culprit.label,
                    values: culprit.values,
                }));
            });
        }
        reached
    }

    /// The jobs of a tenant whose replicas write the same series.
    pub fn two_writers(&self, tenant: TenantId) -> Vec<TwoWriters> {
        self.table(tenant).lock().writers.jobs().cloned().collect()
    }

    /// Those of all tenants that no earlier call has returned.
    pub fn new_two_writers(&self) -> Vec<(TenantId, TwoWriters)> {
        self.tables()
            .into_iter()
            .flat_map(|(tenant, table)| table.lock().writers.updates().into_iter().map(move |found| (tenant, found)))
            .collect()
    }

    /// The jobs of a tenant in which different resources have recently written the same series.
    pub fn collisions(&self, tenant: TenantId) -> Vec<Collision> {
        self.table(tenant).lock().collisions.by_job.values().cloned().collect()
    }

    /// The largest metric of a tenant, while its new series are being left out.
    pub fn limit_reached(&self, tenant: TenantId) -> Option<LimitReached> {
        let Culprit { metric, label, values } = self.table(tenant).lock().culprit.clone()?;
        Some(LimitReached { tenant, metric, label, values })
    }

    /// Figures over all tenants.
    pub fn stats(&self) -> LiveSeriesStats {
        let mut stats = LiveSeriesStats::default();
        for (_, table) in self.tables() {
            let table = table.lock();
            stats.series += table.series.len() as u64;
            stats.memory_bytes += table.bytes;
            stats.over_limit += table.left_out.over_limit;
            stats.conflicting += table.left_out.conflicting;
            stats.further_writer_points += table.writers.points;
            stats.colliding_points += table.collisions.points;
            stats.overflowed += table.counting.shares.overflowed;
        }
        stats
    }

    /// The position of the write-ahead log after the last request that was added.
    pub fn next(&self) -> u64 {
        *self.next.lock()
    }

    /// Runs `work`, which writes samples that belong to no request, and blocks freezes meanwhile.
    pub fn still<T>(&self, work: impl FnOnce() -> T) -> T {
        let _next = self.next.lock();
        work()
    }

    /// Calls `freeze` with the current position of the write-ahead log, and a function that serialises all that senders
    /// sent up to there.
    pub fn freeze<T>(&self, freeze: impl FnOnce(u64, &dyn Fn() -> Vec<u8>) -> T) -> T {
        let next = self.next.lock();
        freeze(*next, &|| snapshot::write(*next, self.tables().iter().map(|(tenant, table)| (*tenant, table.lock()))))
    }

    /// Restores the bytes that [`LiveSeries::freeze`] produced in an earlier run. Returns their position.
    ///
    /// # Errors
    /// What is wrong with the bytes; nothing is restored then.
    pub fn restore(&self, bytes: &[u8]) -> Result<u64, SnapshotError> {
        let SnapshotContent { position, tables } = snapshot::read(bytes, self.seed, self.settings.series_max)?;
        let mut next = self.next.lock();
        let tables = tables.into_iter().map(|(tenant, table)| (tenant, Arc::new(Mutex::new(table))));
        *self.tables.lock() = tables.collect();
        let bytes = self.tables().iter().map(|(_, table)| table.lock().bytes).sum();
        self.bytes.store(bytes, Ordering::Relaxed);
        *next = position;
        Ok(position)
    }

    fn table(&self, tenant: TenantId) -> Arc<Mutex<Table>> {
        self.tables
            .lock()
            .entry(tenant)
            .or_insert_with(|| Arc::new(Mutex::new(Table::new(self.seed, self.settings.series_max))))
            .clone()
    }

    fn tables(&self) -> Vec<(TenantId, Arc<Mutex<Table>>)> {
        self.tables.lock().iter().map(|(tenant, table)| (*tenant, table.clone())).collect()
    }

    /// Like [`LiveSeries::change`], for counts. A panic costs the rest of them, never the process or the records that were counted.
    fn count(&self, table: &Mutex<Table>, count: impl FnOnce(&mut Table)) {
        self.change(table, |table| {
            if contain_panic(|| count(table)).is_none() {
                self.counting_panics.fetch_add(1, Ordering::Relaxed);
            }
        });
    }

    /// How often counting has panicked since the last call, and left counts out.
    pub fn new_counting_panics(&self) -> u64 {
        self.counting_panics.swap(0, Ordering::Relaxed)
    }

    /// Changes a table, and tells it how much memory there is for new series.
    fn change<T>(&self, table: &Mutex<Table>, change: impl FnOnce(&mut Table) -> T) -> T {
        let share = self.share_bytes();
        let limit = if self.may_grow() { share } else { 0 };
        let mut table = table.lock();
        let before = table.bytes;
        let used = self.bytes.load(Ordering::Relaxed);
        table.bytes_max = before + SharedBytes { limit, used }.available_for(before);
        // A lowered scale stays, so a moment in which requests hold all memory is no reason for it.
        table.growth_bytes_max =
            before + SharedBytes { limit: share + share / GROWTH_SHARE, used }.available_for(before);
        table.share_bytes = share;
        let replay_limit = self.replay_limit_bytes();
        table.is_replaying = replay_limit.is_some();
        if let Some(limit) = replay_limit {
            table.bytes_max = before + limit.saturating_sub(used);
            table.growth_bytes_max = table.bytes_max;
        }
        let result = change(&mut table);
        self.most_series.fetch_max(table.series.len() as u64, Ordering::Relaxed);
        if table.bytes >= before {
            self.bytes.fetch_add(table.bytes - before, Ordering::Relaxed);
        } else {
            self.bytes.fetch_sub(before - table.bytes, Ordering::Relaxed);
        }
        result
    }

    /// The memory for the series of all tenants.
    fn share_bytes(&self) -> u64 {
        self.budget.limit_bytes() / SHARE_OF_BUDGET
    }

    /// Charges the memory of the tables, and returns whether they may grow.
    fn may_grow(&self) -> bool {
        // Totals from a run with more memory stay uncharged beyond this, or they would leave nothing for requests.
        let charged_max = self.share_bytes() + self.share_bytes() / GROWTH_SHARE;
        let wanted = self.bytes.load(Ordering::Relaxed).min(charged_max) + RESERVE_BYTES;
        let mut memory = self.memory.lock();
        match &mut *memory {
            Some(held) if held.bytes() >= wanted => {
                if held.bytes() > wanted + 4 * RESERVE_BYTES {
                    held.shrink_to(wanted);
                }
                true
            }
            Some(held) => held.try_grow_to(wanted + RESERVE_BYTES),
            None => {
                *memory = self.budget.try_reserve(wanted + RESERVE_BYTES);
                memory.is_some()
            }
        }
    }
}

fn first_of_each_name(mut families: Vec<FamilyView>) -> Vec<FamilyView> {
    families.sort_by(|left, right| left.name.cmp(&right.name));
    families.dedup_by(|later, earlier| later.name == earlier.name);
    families
}
