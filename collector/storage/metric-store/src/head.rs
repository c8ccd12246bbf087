//! The active series, and their samples since the last seal.
//!
//! A head is frozen at one position of the write-ahead log and never changes afterwards, so a snapshot can keep reading it.
//! [`Head::successor`] takes further samples, and has the same series under the same numbers.
//!
//! Always true:
//! - a series keeps its number while it is in the table, and a number is never reused;
//! - samples are always accepted, because they were acknowledged. Bytes beyond the memory budget show in
//!   [`HeadStats::uncharged_bytes`], and new series are refused, except in a replay;
//! - a query holds the lock for at most a thousand series, the writer for one batch.
//!
//! Start at [`HeadWriter`].

use crate::limits::{CHARGE_BYTES, IDLE_SEALS_MAX, OVERFULL_SHARE, SERIES_AT_ONCE, SERIES_SHARE_OF_BUDGET};
use crate::open_samples::OpenSamples;
use basics::{MemoryBudget, Reservation, SharedBytes, TenantId, TextHash};
use engine::series::{HISTOGRAM_COUNTS, LabelHash};
use hashbrown::HashTable;
use model::limits::{EXEMPLAR_LABEL_BYTES_MAX, HISTOGRAM_BUCKETS_MAX};
use model::{
    BucketLayout, Exemplar, LabelSet, NAME_LABEL, NativeHistogram, Sample, SampleValue, SeriesNumber, SeriesSink,
};
use parking_lot::{RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

/// How far a head had come when a snapshot was taken.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Moment {
    births: u32,
    writes: u32,
}

impl Moment {
    /// Excludes series that were added later, and those whose first sample since the last seal came later.
    fn has(self, slot: &Slot) -> bool {
        is_before(slot.birth, self.births) && (slot.open.is_none() || is_before(slot.first_write, self.writes))
    }
}

/// Whether a counter had this value before it reached `end`.
///
/// The counters wrap around.
fn is_before(count: u32, end: u32) -> bool {
    end.wrapping_sub(count).cast_signed() > 0
}

/// What a head holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct HeadStats {
    /// Series that had a sample recently.
    pub series: u64,
    /// The tenants of these series.
    pub tenants: u64,
    /// Samples and exemplars that are not sealed yet.
    pub samples: u64,
    /// What histograms and exemplars add to their size, in buckets.
    pub buckets: u64,
    /// The approximate memory of all these.
    pub bytes: u64,
    /// The part of it that did not fit into the memory budget.
    pub uncharged_bytes: u64,
}

/// The series and unsealed samples of all tenants.
pub(crate) struct Head {
    table: RwLock<Table>,
}

struct Table {
    slots: Vec<Slot>,
    free: Vec<u32>,
    /// The number of series ever added, which is the birth of the next one.
    births: u32,
    /// The number of batches since the last seal.
    writes: u32,
    by_hash: HashTable<u32>,
    tenants: BTreeMap<TenantId, ByName>,
    /// The sum of [`unshared_bytes`] for each tenant.
    tenant_bytes: BTreeMap<TenantId, u64>,
    /// Interned names and values of labels.
    texts: HashSet<Arc<str>, TextHash>,
    text_bytes: usize,
    label_bytes: usize,
    sample_bytes: usize,
    samples: u64,
    buckets: u64,
    charged: Reservation,
    budget: MemoryBudget,
}

/// The slots of series by the name of their metric.
type ByName = HashMap<Arc<str>, Vec<u32>, TextHash>;

/// A series.
#[derive(Clone)]
pub(crate) struct Slot {
    pub(crate) tenant: TenantId,
    pub(crate) labels: LabelSet,
    pub(crate) hash: u64,
    /// The ordinal of this series among all that were ever added. It tells apart series that use one slot in turn.
    pub(crate) birth: u32,
    /// Which batch brought the first of its samples.
    first_write: u32,
    /// Consecutive seals without a sample.
    idle_seals: u8,
    pub(crate) is_free: bool,
    pub(crate) open: Option<Box<OpenSamples>>,
}

/// The manifest stores times in nanoseconds, which cover the years 1678 to 2261.
const TIMES_MS: std::ops::Range<i64> = -9_200_000_000_000..9_200_000_000_000;
/// An exemplar takes about as much as this many packed buckets.
const EXEMPLAR_BUCKETS: usize = 64;
const PAIR_BYTES: usize = size_of::<(Arc<str>, Arc<str>)>();
/// The reference counts of an `Arc`.
const ARC_BYTES: usize = 16;
/// The approximate size of a series' entries in the tables by hash and by name.
const INDEX_BYTES: usize = 16;

impl Head {
    pub(crate) fn new(budget: &MemoryBudget) -> Head {
        Head::empty(budget, 0)
    }

    fn empty(budget: &MemoryBudget, births: u32) -> Head {
        let charged = budget.try_reserve(0).expect("nothing always fits");
        let table = Table {
            slots: Vec::new(),
            free: Vec::new(),
            births,
            writes: 0,
            by_hash: HashTable::new(),
            tenants: BTreeMap::new(),
            tenant_bytes: BTreeMap::new(),
            texts: HashSet::default(),
            text_bytes: 0,
            label_bytes: 0,
            sample_bytes: 0,
            samples: 0,
            buckets: 0,
            charged,
            budget: budget.clone(),
        };
        Head { table: RwLock::new(table) }
    }

    fn read(&self) -> RwLockReadGuard<'_, Table> {
        self.table.read()
    }

    fn write(&self) -> RwLockWriteGuard<'_, Table> {
        self.table.write()
    }

    pub(crate) fn stats(&self) -> HeadStats {
        let table = self.read();
        let bytes = table.bytes();
        HeadStats {
            series: table.by_hash.len() as u64,
            tenants: table.tenants.len() as u64,
            samples: table.samples,
            buckets: table.buckets,
            bytes,
            uncharged_bytes: bytes.saturating_sub(table.charged.bytes()),
        }
    }

    /// The head that replaces this one: the same series, except for idle ones, and no samples.
    pub(crate) fn successor(&self) -> Head {
        let mut table = self.write();
        // Only the active table interns texts.
        let mut texts = std::mem::take(&mut table.texts);
        texts.retain(|text| Arc::strong_count(text) > 1);
        let slots = table.slots.iter().map(|slot| Slot {
            labels: slot.labels.clone(),
            idle_seals: if slot.open.is_some() { 0 } else { slot.idle_seals.saturating_add(1) },
            open: None,
            ..*slot
        });
        let slots = slots.collect();
        // The labels are charged to the next table, where their series continue.
        let text_bytes = std::mem::take(&mut table.text_bytes);
        let label_bytes = std::mem::take(&mut table.label_bytes);
        let mut next = Table {
            slots,
            free: table.free.clone(),
            births: table.births,
            writes: 0,
            by_hash: table.by_hash.clone(),
            tenants: table.tenants.clone(),
            tenant_bytes: std::mem::take(&mut table.tenant_bytes),
            text_bytes: texts.iter().map(|text| text_memory_bytes(text)).sum(),
            texts,
            label_bytes,
            sample_bytes: 0,
            samples: 0,
            buckets: 0,
            charged: table.charged.split_off((text_bytes + label_bytes) as u64),
            budget: table.budget.clone(),
        };
        drop(table);
        next.forget_idle();
        next.charge();
        Head { table: RwLock::new(next) }
    }

    /// Like [`Head::successor`], without any series. Their numbers become unknown.
    pub(crate) fn empty_successor(&self) -> Head {
        let table = self.read();
        Head::empty(&table.budget, table.births)
    }

    /// True when its series, or their samples, take more than the series may.
    pub(crate) fn is_overfull(&self) -> bool {
        let table = self.read();
        let SharedBytes { limit, used } = table.series_memory();
        used.max(table.sample_bytes as u64) > limit + limit / OVERFULL_SHARE
    }

    /// Marks what a snapshot taken now contains.
    pub(crate) fn moment(&self) -> Moment {
        let table = self.read();
        Moment { births: table.births, writes: table.writes }
    }

    /// The names of a tenant's metrics, in any order.
    pub(crate) fn metric_names(&self, tenant: TenantId) -> Vec<Arc<str>> {
        self.read().tenants.get(&tenant).into_iter().flat_map(HashMap::keys).cloned().collect()
    }

    /// Calls `each` for the series of some metrics of a tenant, with their slot numbers. Holds the lock for one chunk of
    /// series at a time, including the calls.
    pub(crate) fn each_series<E>(
        &self,
        tenant: TenantId,
        metrics: &[Arc<str>],
        moment: Moment,
        between: &dyn Fn() -> Result<(), E>,
        each: &mut dyn FnMut(u32, &Slot) -> Result<(), E>,
    ) -> Result<(), E> {
        let positions: Vec<u32> = {
            let table = self.read();
            let Some(names) = table.tenants.get(&tenant) else { return Ok(()) };
            metrics.iter().filter_map(|metric| names.get(metric)).flatten().copied().collect()
        };
        for some in positions.chunks(SERIES_AT_ONCE) {
            between()?;
            let table = self.read();
            for index in some {
                let slot = &table.slots[*index as usize];
                if moment.has(slot) {
                    each(*index, slot)?;
                }
            }
        }
        Ok(())
    }

    /// All slots at once. For a frozen head, whose lock no writer waits for.
    pub(crate) fn with_slots<T>(&self, work: impl FnOnce(&[Slot]) -> T) -> T {
        work(&self.read().slots)
    }
}

/// Takes samples of one tenant. It holds the head's lock, so it should live for one batch only.
pub(crate) struct HeadWriter<'a> {
    table: RwLockWriteGuard<'a, Table>,
    tenant: TenantId,
    hash: &'a LabelHash,
    /// In a replay: the memory budget of the run that acknowledged the samples.
    pub(crate) replay_budget_bytes: Option<u64>,
    /// The head lasts a moment, so its series are new only to it. They are not refused when the budget is full just then.
    pub(crate) is_brief: bool,
    /// Series that were refused for lack of memory.
    pub(crate) refused_series: u64,
    /// Samples that a part cannot store, because of their time or their number of buckets.
    pub(crate) refused_samples: u64,
}

impl<'a> HeadWriter<'a> {
    pub(crate) fn new(head: &'a Head, tenant: TenantId, hash: &'a LabelHash) -> HeadWriter<'a> {
        let mut table = head.write();
        table.writes = table.writes.wrapping_add(1);
        HeadWriter {
            table,
            tenant,
            hash,
            replay_budget_bytes: None,
            is_brief: false,
            refused_series: 0,
            refused_samples: 0,
        }
    }

    /// The memory that the series of all tenants take, without their samples.
    pub(crate) fn series_bytes(&self) -> u64 {
        self.table.series_memory().used
    }

    fn has_capacity(&mut self) -> bool {
        let all = self.table.series_memory();
        match self.replay_budget_bytes {
            // The series of one request fitted into that run's share, and the head is spilled between requests.
            Some(budget_bytes) => all.used < 2 * all.limit + budget_bytes / SERIES_SHARE_OF_BUDGET,
            None => {
                all.available_for(self.table.tenant_bytes.get(&self.tenant).copied().unwrap_or(0)) > 0
                    && (self.table.charge() || self.is_brief)
            }
        }
    }
}

impl SeriesSink for HeadWriter<'_> {
    fn series(&mut self, labels: &LabelSet) -> Option<SeriesNumber> {
        let hash = self.hash.hash(labels);
        let found = self.table.find(self.tenant, labels, hash);
        let found = found.or_else(|| self.has_capacity().then(|| self.table.add(self.tenant, labels, hash)));
        self.refused_series += u64::from(found.is_none());
        found
    }

    fn append_sample(&mut self, series: SeriesNumber, sample: Sample<'_>) -> bool {
        let buckets = match sample.value {
            SampleValue::Float(_) => Some(0),
            SampleValue::Histogram(histogram) => {
                fits_a_row(histogram).then(|| HISTOGRAM_COUNTS + histogram.bucket_count())
            }
        };
        let Some(buckets) = buckets else {
            self.refused_samples += 1;
            return true;
        };
        if !TIMES_MS.contains(&sample.time_ms) {
            self.refused_samples += 1;
            return true;
        }
        self.table.append(series, buckets, |open| open.push(sample))
    }

    fn append_exemplar(&mut self, series: SeriesNumber, exemplar: &Exemplar) -> bool {
        let label_bytes: usize = exemplar.labels.iter().map(|(name, value)| name.len() + value.len()).sum();
        let is_storable = TIMES_MS.contains(&exemplar.time_ms) && label_bytes <= EXEMPLAR_LABEL_BYTES_MAX;
        if !is_storable {
            return true;
        }
        self.table.append(series, EXEMPLAR_BUCKETS, |open| open.push_exemplar(exemplar))
    }
}

/// Drops all samples. Its number is that of no series, and not the highest, by which writers remember a refusal.
pub(crate) struct MutedSink;

impl SeriesSink for MutedSink {
    fn series(&mut self, _: &LabelSet) -> Option<SeriesNumber> {
        Some(SeriesNumber(u64::MAX - 1))
    }

    fn append_sample(&mut self, _: SeriesNumber, _: Sample<'_>) -> bool {
        true
    }

    fn append_exemplar(&mut self, _: SeriesNumber, _: &Exemplar) -> bool {
        true
    }
}

fn fits_a_row(histogram: &NativeHistogram) -> bool {
    let has_many_bounds =
        matches!(&histogram.layout, BucketLayout::Custom(bounds) if bounds.len() > HISTOGRAM_BUCKETS_MAX);
    histogram.bucket_count() <= HISTOGRAM_BUCKETS_MAX && !has_many_bounds
}

impl Drop for HeadWriter<'_> {
    fn drop(&mut self) {
        self.table.charge();
    }
}

/// Mixes in the tenant: equal labels of two tenants are two series.
fn placed(tenant: TenantId, hash: u64) -> u64 {
    hash.wrapping_add(u64::from(tenant.0).wrapping_mul(0x9e37_79b9_7f4a_7c15))
}

fn number(slot: u32, birth: u32) -> SeriesNumber {
    SeriesNumber(u64::from(birth) << u32::BITS | u64::from(slot))
}

impl Table {
    fn bytes(&self) -> u64 {
        let slots = self.slots.capacity() * size_of::<Slot>();
        (slots + self.text_bytes + self.label_bytes + self.sample_bytes) as u64
    }

    /// Reserves the table's memory, in steps. False when the budget cannot cover it.
    fn charge(&mut self) -> bool {
        let bytes = self.bytes();
        bytes <= self.charged.bytes()
            || self.charged.try_grow_to(bytes.next_multiple_of(CHARGE_BYTES))
            || self.charged.try_grow_to(bytes)
    }

    fn find(&self, tenant: TenantId, labels: &LabelSet, hash: u64) -> Option<SeriesNumber> {
        let slot = *self.by_hash.find(placed(tenant, hash), |index| {
            let slot = &self.slots[*index as usize];
            slot.hash == hash && slot.tenant == tenant && slot.labels == *labels
        })?;
        Some(number(slot, self.slots[slot as usize].birth))
    }

    /// What the series take without their samples, and what they may take.
    fn series_memory(&self) -> SharedBytes {
        let used = (self.by_hash.len() * size_of::<Slot>() + self.text_bytes + self.label_bytes) as u64;
        SharedBytes { limit: self.budget.limit_bytes() / SERIES_SHARE_OF_BUDGET, used }
    }

    fn add(&mut self, tenant: TenantId, labels: &LabelSet, hash: u64) -> SeriesNumber {
        *self.tenant_bytes.entry(tenant).or_default() += unshared_bytes(labels);
        let pairs = labels.iter().map(|(name, value)| (self.text(name), self.text(value))).collect();
        let labels = LabelSet::new(pairs);
        let birth = self.births;
        self.births = self.births.wrapping_add(1);
        let new = Slot { tenant, labels, hash, birth, first_write: 0, idle_seals: 0, is_free: false, open: None };
        let index = match self.free.pop() {
            Some(index) => {
                self.slots[index as usize] = new;
                index
            }
            None => {
                let index = u32::try_from(self.slots.len()).expect("memory ends long before four billion series");
                self.slots.push(new);
                index
            }
        };
        let slots = &self.slots;
        let slot = &slots[index as usize];
        self.by_hash.insert_unique(placed(tenant, hash), index, |index: &u32| {
            placed(slots[*index as usize].tenant, slots[*index as usize].hash)
        });
        let names = self.tenants.entry(tenant).or_default();
        match names.get_mut(slot.labels.get(NAME_LABEL)) {
            Some(of_name) => of_name.push(index),
            None => {
                let name = slot.labels.value(NAME_LABEL).cloned().unwrap_or_default();
                names.insert(name, vec![index]);
            }
        }
        self.label_bytes += label_bytes(&slot.labels);
        number(index, birth)
    }

    /// Interns a text.
    fn text(&mut self, text: &Arc<str>) -> Arc<str> {
        if let Some(known) = self.texts.get(&**text) {
            return known.clone();
        }
        self.text_bytes += text_memory_bytes(text);
        self.texts.insert(text.clone());
        text.clone()
    }

    /// The slot of a series; `None` when the number is not known.
    #[inline]
    fn position(&self, SeriesNumber(number): SeriesNumber) -> Option<u32> {
        let birth = number >> u32::BITS;
        let index = u32::try_from(number & u64::from(u32::MAX)).ok()?;
        let slot = self.slots.get(index as usize)?;
        (!slot.is_free && u64::from(slot.birth) == birth).then_some(index)
    }

    /// Lets `push` add to a series; it says whether that now holds one more. False when the number is not known.
    fn append(&mut self, series: SeriesNumber, buckets: usize, push: impl FnOnce(&mut OpenSamples) -> bool) -> bool {
        let Some(index) = self.position(series) else { return false };
        let slot = &mut self.slots[index as usize];
        let open = slot.open.get_or_insert_with(|| {
            self.sample_bytes += size_of::<OpenSamples>();
            // Batches are numbered from 1; a snapshot taken after a batch contains it.
            slot.first_write = self.writes.wrapping_sub(1);
            Box::new(OpenSamples::new())
        });
        let before = open.heap_bytes();
        if push(open) {
            self.samples += 1;
            self.buckets += buckets as u64;
        }
        self.sample_bytes = self.sample_bytes + open.heap_bytes() - before;
        true
    }

    /// Evicts series that have been idle for too long.
    fn forget_idle(&mut self) {
        let mut has_gone = false;
        for index in 0..self.slots.len() {
            let slot = &mut self.slots[index];
            if slot.is_free || slot.idle_seals <= IDLE_SEALS_MAX {
                continue;
            }
            let index = u32::try_from(index).expect("a slot's number has 32 bits");
            self.label_bytes -= label_bytes(&slot.labels);
            self.tenant_bytes.entry(slot.tenant).and_modify(|bytes| *bytes -= unshared_bytes(&slot.labels));
            slot.is_free = true;
            slot.labels = LabelSet::default();
            if let Ok(found) = self.by_hash.find_entry(placed(slot.tenant, slot.hash), |other| *other == index) {
                found.remove();
            }
            self.free.push(index);
            has_gone = true;
        }
        if has_gone {
            let slots = &self.slots;
            for names in self.tenants.values_mut() {
                names.retain(|_, positions| {
                    positions.retain(|index| !slots[*index as usize].is_free);
                    !positions.is_empty()
                });
            }
            self.tenants.retain(|_, names| !names.is_empty());
        }
    }
}

/// Includes its entry in the set of interned texts.
fn text_memory_bytes(text: &str) -> usize {
    text.len() + ARC_BYTES * 2
}

/// What a series would take if it shared no text with another.
fn unshared_bytes(labels: &LabelSet) -> u64 {
    let texts: usize = labels.iter().map(|(name, value)| text_memory_bytes(name) + text_memory_bytes(value)).sum();
    (size_of::<Slot>() + label_bytes(labels) + texts) as u64
}

fn label_bytes(labels: &LabelSet) -> usize {
    labels.len() * PAIR_BYTES + ARC_BYTES + INDEX_BYTES
}
