//! The series of all tenants, and how far they have come in the write-ahead log.

use crate::exposition::{Format, Scrape, lock};
use crate::history::SeriesExemplars;
use crate::limits::{RESERVE_BYTES, SERIES_MAX, SHARE_OF_BUDGET};
use crate::snapshot::{self, Content};
use crate::table::{Family, Table};
use basics::{MemoryBudget, Reservation, SharedBytes, TenantId, Timestamp};
use model::{DecodedMetrics, DecodedRecords, QuestionWatch, SeriesError, SeriesSink};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

/// What an operator may set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FleetSettings {
    /// Most series of a tenant.
    pub series_max: u32,
}

impl Default for FleetSettings {
    fn default() -> Self {
        FleetSettings { series_max: SERIES_MAX }
    }
}

/// The newest values of all series. One thread takes points in; anybody scrapes.
#[derive(Debug)]
pub struct FleetMetrics {
    settings: FleetSettings,
    seed: u64,
    budget: MemoryBudget,
    /// Estimate of what the tables take.
    bytes: AtomicU64,
    /// What is reserved for them.
    memory: Mutex<Option<Reservation>>,
    tables: Mutex<BTreeMap<TenantId, Arc<Mutex<Table>>>>,
    /// The position of the write-ahead log behind the last request that was taken. Held while points are taken in, so that a
    /// snapshot ends at one position.
    next: Mutex<u64>,
}

/// Figures for operators.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct FleetStats {
    /// Series in memory.
    pub series: u64,
    /// Estimate of what they take.
    pub memory_bytes: u64,
    /// Points of new series that there was no room for.
    pub over_limit: u64,
    /// Points whose metric has the name of another kind of metric.
    pub conflicting: u64,
}

/// What is known of a metric.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FamilyView {
    /// As Prometheus has it.
    pub name: Box<str>,
    /// `counter`, `gauge`, `histogram` or `summary`.
    pub kind: &'static str,
    /// The word that the name ends with; empty for none.
    pub unit: Box<str>,
    /// For people.
    pub help: Box<str>,
}

/// A tenant has as many series as it may.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LimitReached {
    /// Whose they are.
    pub tenant: TenantId,
    /// The metric that has most of them.
    pub metric: Box<str>,
    /// Its label with most values.
    pub label: Box<str>,
    /// How many values that has.
    pub values: u64,
}

impl FleetMetrics {
    /// Without any series. `seed` is to be hard to guess: it keeps strangers from choosing names that fall together.
    pub fn new(settings: FleetSettings, budget: MemoryBudget, seed: u64) -> FleetMetrics {
        FleetMetrics {
            settings,
            seed,
            budget,
            bytes: AtomicU64::new(0),
            memory: Mutex::default(),
            tables: Mutex::default(),
            next: Mutex::default(),
        }
    }

    /// Takes points in, and hands the samples that they make on to `sink`. Within [`FleetMetrics::advance`].
    pub fn take(
        &self,
        tenant: TenantId,
        received: Timestamp,
        batch: DecodedMetrics,
        sink: Option<&mut dyn SeriesSink>,
    ) {
        self.change(&self.table(tenant), |table| table.take(batch, received, sink));
    }

    /// Does `work` for the request at `position`: whoever freezes has all of it or nothing.
    pub fn advance(&self, position: u64, work: impl FnOnce()) {
        let mut next = lock(&self.next);
        work();
        *next = (*next).max(position + 1);
    }

    /// Counts spans that came in now, to rates, errors and durations of their services.
    pub fn count_spans(&self, tenant: TenantId, received: Timestamp, batch: &DecodedRecords) {
        self.change(&self.table(tenant), |table| table.count_spans(batch, received));
    }

    /// Hands on what is counted here from spans, and what is known of sources: to be called every quarter of a minute or so.
    pub fn record_own(&self, now: Timestamp, mut sink_of: impl FnMut(TenantId, &mut dyn FnMut(&mut dyn SeriesSink))) {
        self.still(|| {
            for (tenant, table) in self.tables() {
                sink_of(tenant, &mut |sink| self.change(&table, |table| table.record_own(now, sink)));
            }
        });
    }

    /// Begins a scrape. `scraper` names who comes again and again, and is to see what began since its last visit at 0 first.
    pub fn scrape(&self, tenant: TenantId, format: Format, scraper: Option<&str>, now: Timestamp) -> Scrape {
        let table = self.table(tenant);
        let before = scraper.and_then(|scraper| lock(&table).note_visit(scraper, now));
        Scrape::new(table, format, now, before)
    }

    /// What senders have said of the metrics that they send, by name.
    pub fn families(&self, tenant: TenantId) -> Vec<FamilyView> {
        let table = self.table(tenant);
        let table = lock(&table);
        let view = |family: &Family| FamilyView {
            name: family.name.clone(),
            kind: family.kind.name(),
            unit: family.unit.clone(),
            help: family.help.clone(),
        };
        let mut families: Vec<FamilyView> = table.families.iter().map(|(_, family)| view(family)).collect();
        families.sort_unstable_by(|one, other| one.name.cmp(&other.name));
        families
    }

    /// The newest examples in a range of milliseconds, of the metrics whose name `is_meant`. The caller matches their labels: writers
    /// wait for the lock that this takes.
    ///
    /// # Errors
    /// When `watch` has no memory for them.
    pub fn exemplars(
        &self,
        tenant: TenantId,
        range_ms: RangeInclusive<i64>,
        is_meant: &dyn Fn(&str) -> bool,
        watch: &dyn QuestionWatch,
    ) -> Result<Vec<SeriesExemplars>, SeriesError> {
        lock(&self.table(tenant)).exemplars(&range_ms, is_meant, watch)
    }

    /// Forgets what nobody has sent for long, and returns who has reached the ceiling since the last time.
    pub fn tend(&self, now: Timestamp) -> Vec<LimitReached> {
        let mut reached = Vec::new();
        for (tenant, table) in self.tables() {
            self.change(&table, |table| {
                table.end_waiting(now);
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

    /// Figures over all tenants.
    pub fn stats(&self) -> FleetStats {
        let mut stats = FleetStats::default();
        for (_, table) in self.tables() {
            let table = lock(&table);
            stats.series += table.series.len() as u64;
            stats.memory_bytes += table.bytes;
            stats.over_limit += table.left_out.over_limit;
            stats.conflicting += table.left_out.conflicting;
        }
        stats
    }

    /// The position of the write-ahead log behind the last request that was taken.
    pub fn next(&self) -> u64 {
        *lock(&self.next)
    }

    /// Writes samples that no request brought, while nobody freezes.
    pub fn still<T>(&self, work: impl FnOnce() -> T) -> T {
        let _next = lock(&self.next);
        work()
    }

    /// Has somebody freeze what came before one position of the write-ahead log, and hands out all that senders said up to there, as
    /// bytes.
    pub fn freeze<T>(&self, freeze: impl FnOnce(u64, &dyn Fn() -> Vec<u8>) -> T) -> T {
        let next = lock(&self.next);
        let newest = || snapshot::write(*next, self.tables().iter().map(|(tenant, table)| (*tenant, lock(table))));
        freeze(*next, &newest)
    }

    /// Takes over what [`FleetMetrics::freeze`] of an earlier life has handed out. Returns its position.
    ///
    /// # Errors
    /// What is wrong with the bytes; nothing of them is taken then.
    pub fn restore(&self, bytes: &[u8]) -> Result<u64, &'static str> {
        let Content { position, tables } = snapshot::read(bytes, self.seed, self.settings.series_max)?;
        let mut next = lock(&self.next);
        let tables = tables.into_iter().map(|(tenant, table)| (tenant, Arc::new(Mutex::new(table))));
        *lock(&self.tables) = tables.collect();
        let bytes = self.tables().iter().map(|(_, table)| lock(table).bytes).sum();
        self.bytes.store(bytes, Ordering::Relaxed);
        *next = position;
        Ok(position)
    }

    fn table(&self, tenant: TenantId) -> Arc<Mutex<Table>> {
        let new = || Arc::new(Mutex::new(Table::new(self.seed, self.settings.series_max)));
        lock(&self.tables).entry(tenant).or_insert_with(new).clone()
    }

    fn tables(&self) -> Vec<(TenantId, Arc<Mutex<Table>>)> {
        lock(&self.tables).iter().map(|(tenant, table)| (*tenant, table.clone())).collect()
    }

    /// Changes a table, and tells it how much memory there is for new series.
    fn change(&self, table: &Mutex<Table>, change: impl FnOnce(&mut Table)) {
        let limit = if self.may_grow() { self.budget.limit_bytes() / SHARE_OF_BUDGET } else { 0 };
        let mut table = lock(table);
        let before = table.bytes;
        table.bytes_max = before + SharedBytes { limit, used: self.bytes.load(Ordering::Relaxed) }.room_for(before);
        change(&mut table);
        if table.bytes >= before {
            self.bytes.fetch_add(table.bytes - before, Ordering::Relaxed);
        } else {
            self.bytes.fetch_sub(before - table.bytes, Ordering::Relaxed);
        }
    }

    /// Charges what the tables take, and tells whether there is room for more.
    fn may_grow(&self) -> bool {
        let wanted = self.bytes.load(Ordering::Relaxed) + RESERVE_BYTES;
        let mut memory = lock(&self.memory);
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
