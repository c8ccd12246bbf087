//! The table of series that are written to, and their samples since the last seal.
//!
//! A head is frozen at one position of the write-ahead log and never changes afterwards; [`Head::successor`] is the one that takes
//! what comes, and has the same series under the same numbers. So whoever holds a head keeps all that was in it.
//!
//! Always true:
//! - a series has one number as long as the table has it; the number of one that has left is never that of another;
//! - samples are always taken: their senders have heard yes. What has no room in the memory budget shows in
//!   [`HeadStats::uncharged_bytes`], and new series are refused;
//! - whoever asks holds the lock for a thousand series at most, whoever appends for one batch.
//!
//! Start at [`HeadWriter`].

use crate::limits::{CHARGE_BYTES, IDLE_SEALS_MAX, SERIES_AT_ONCE, SERIES_SHARE_OF_BUDGET};
use crate::open_samples::OpenSamples;
use basics::{MemoryBudget, Reservation, SharedBytes, TenantId, TextHash};
use hashbrown::HashTable;
use model::{LabelSet, NAME_LABEL, SeriesNumber, SeriesSink};
use parts::series::LabelHash;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

/// How far a head had come when a snapshot was taken.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Moment {
    births: u32,
    writes: u32,
}

impl Moment {
    /// Series that came later are in no answer, nor are the samples of one that had none since the last seal.
    fn has(self, slot: &Slot) -> bool {
        // The counts may begin anew after four billion.
        let is_before = |count: u32, end: u32| end.wrapping_sub(count).cast_signed() > 0;
        is_before(slot.birth, self.births) && (slot.open.is_none() || is_before(slot.first_write, self.writes))
    }
}

/// What is in memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct HeadStats {
    /// Series that are written to, or were lately.
    pub series: u64,
    /// Samples that are in no part yet.
    pub samples: u64,
    /// Bytes of all that, about.
    pub bytes: u64,
    /// Those of them that the memory budget had no room for.
    pub uncharged_bytes: u64,
}

/// See the module.
pub(crate) struct Head {
    table: RwLock<Table>,
}

struct Table {
    slots: Vec<Slot>,
    free: Vec<u32>,
    /// How many series there ever were, which is the birth of the next one.
    births: u32,
    /// How many batches there were since the last seal.
    writes: u32,
    by_hash: HashTable<u32>,
    tenants: BTreeMap<TenantId, ByName>,
    /// The sum of [`unshared_bytes`] for each tenant.
    tenant_bytes: BTreeMap<TenantId, u64>,
    /// Names and values of labels, each held once.
    texts: HashSet<Arc<str>, TextHash>,
    text_bytes: usize,
    label_bytes: usize,
    sample_bytes: usize,
    samples: u64,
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
    /// The number of this series among all there ever were: a slot is given to another one when its own has left.
    pub(crate) birth: u32,
    /// Which batch brought the first of its samples.
    first_write: u32,
    /// Seals in a row without a sample.
    idle_seals: u8,
    pub(crate) is_free: bool,
    pub(crate) open: Option<Box<OpenSamples>>,
}

/// Parts tell their times in nanoseconds, as all of the house: from the year 1678 to 2261.
const TIMES_MS: std::ops::Range<i64> = -9_200_000_000_000..9_200_000_000_000;
const PAIR_BYTES: usize = size_of::<(Arc<str>, Arc<str>)>();
/// Counts of references stand in front of what they count.
const ARC_BYTES: usize = 16;
/// A series in the tables by hash and by name, about.
const INDEX_BYTES: usize = 16;

impl Head {
    pub(crate) fn new(budget: &MemoryBudget) -> Head {
        let charged = budget.try_reserve(0).expect("nothing always fits");
        let table = Table {
            slots: Vec::new(),
            free: Vec::new(),
            births: 0,
            writes: 0,
            by_hash: HashTable::new(),
            tenants: BTreeMap::new(),
            tenant_bytes: BTreeMap::new(),
            texts: HashSet::default(),
            text_bytes: 0,
            label_bytes: 0,
            sample_bytes: 0,
            samples: 0,
            charged,
            budget: budget.clone(),
        };
        Head { table: RwLock::new(table) }
    }

    fn read(&self) -> RwLockReadGuard<'_, Table> {
        self.table.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, Table> {
        self.table.write().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn stats(&self) -> HeadStats {
        let table = self.read();
        let bytes = table.bytes();
        HeadStats {
            series: table.by_hash.len() as u64,
            samples: table.samples,
            bytes,
            uncharged_bytes: bytes.saturating_sub(table.charged.bytes()),
        }
    }

    /// A head with the same series and no samples, to take the place of this one. Series that had none for long are not in it.
    pub(crate) fn successor(&self) -> Head {
        let mut table = self.write();
        // Only a table that is written to needs them.
        let mut texts = std::mem::take(&mut table.texts);
        texts.retain(|text| Arc::strong_count(text) > 1);
        let slots = table.slots.iter().map(|slot| Slot {
            labels: slot.labels.clone(),
            idle_seals: if slot.open.is_some() { 0 } else { slot.idle_seals.saturating_add(1) },
            open: None,
            ..*slot
        });
        let slots = slots.collect();
        // Series go on in the next table, and their labels count there.
        let (text_bytes, label_bytes) = (std::mem::take(&mut table.text_bytes), std::mem::take(&mut table.label_bytes));
        let mut next = Table {
            slots,
            free: table.free.clone(),
            births: table.births,
            writes: 0,
            by_hash: table.by_hash.clone(),
            tenants: table.tenants.clone(),
            tenant_bytes: std::mem::take(&mut table.tenant_bytes),
            text_bytes: texts.iter().map(|text| text_bytes_of(text)).sum(),
            texts,
            label_bytes,
            sample_bytes: 0,
            samples: 0,
            charged: table.charged.split_off((text_bytes + label_bytes) as u64),
            budget: table.budget.clone(),
        };
        drop(table);
        next.forget_idle();
        next.charge();
        Head { table: RwLock::new(next) }
    }

    /// What is there is in a snapshot taken now.
    pub(crate) fn moment(&self) -> Moment {
        let table = self.read();
        Moment { births: table.births, writes: table.writes }
    }

    /// Hands out the series of a tenant, those of one metric or all, and the slots they have. The lock is held for some of them at a
    /// time, and for as long as `each` takes.
    pub(crate) fn each_series<E>(
        &self,
        tenant: TenantId,
        metric: Option<&str>,
        moment: Moment,
        between: &dyn Fn() -> Result<(), E>,
        each: &mut dyn FnMut(u32, &Slot) -> Result<(), E>,
    ) -> Result<(), E> {
        let places: Vec<u32> = {
            let table = self.read();
            let Some(names) = table.tenants.get(&tenant) else { return Ok(()) };
            match metric {
                Some(metric) => names.get(metric).cloned().unwrap_or_default(),
                None => names.values().flatten().copied().collect(),
            }
        };
        for some in places.chunks(SERIES_AT_ONCE) {
            between()?;
            let table = self.read();
            for place in some {
                let slot = &table.slots[*place as usize];
                if moment.has(slot) {
                    each(*place, slot)?;
                }
            }
        }
        Ok(())
    }

    /// All slots, of a head that is frozen: nobody waits for the lock then.
    pub(crate) fn with_slots<T>(&self, work: impl FnOnce(&[Slot]) -> T) -> T {
        work(&self.read().slots)
    }
}

/// Takes samples of one tenant. Holds the head's lock, so there is one for a batch and not for longer.
pub(crate) struct HeadWriter<'a> {
    table: RwLockWriteGuard<'a, Table>,
    tenant: TenantId,
    hash: &'a LabelHash,
    /// Series that there was no room for.
    pub(crate) refused_series: u64,
    /// Samples of a time that no part can tell.
    pub(crate) refused_samples: u64,
}

impl<'a> HeadWriter<'a> {
    pub(crate) fn new(head: &'a Head, tenant: TenantId, hash: &'a LabelHash) -> HeadWriter<'a> {
        let mut table = head.write();
        table.writes = table.writes.wrapping_add(1);
        HeadWriter { table, tenant, hash, refused_series: 0, refused_samples: 0 }
    }
}

impl SeriesSink for HeadWriter<'_> {
    fn series(&mut self, labels: &LabelSet) -> Option<SeriesNumber> {
        let hash = self.hash.of(labels);
        let found = self.table.find(self.tenant, labels, hash).or_else(|| self.table.add(self.tenant, labels, hash));
        self.refused_series += u64::from(found.is_none());
        found
    }

    fn append(&mut self, series: SeriesNumber, time_ms: i64, value: f64) -> bool {
        if !TIMES_MS.contains(&time_ms) {
            self.refused_samples += 1;
            return true;
        }
        self.table.append(series, time_ms, value)
    }
}

impl Drop for HeadWriter<'_> {
    fn drop(&mut self) {
        self.table.charge();
    }
}

/// One set of labels is another series for another tenant, and stands at another place.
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

    /// Has the memory budget know what is held, in steps. True when it has room for that.
    fn charge(&mut self) -> bool {
        let bytes = self.bytes();
        bytes <= self.charged.bytes()
            || self.charged.try_grow_to(bytes.next_multiple_of(CHARGE_BYTES))
            || self.charged.try_grow_to(bytes)
    }

    fn find(&self, tenant: TenantId, labels: &LabelSet, hash: u64) -> Option<SeriesNumber> {
        let is_it = |slot: &Slot| slot.hash == hash && slot.tenant == tenant && slot.labels == *labels;
        let slot = *self.by_hash.find(placed(tenant, hash), |slot| is_it(&self.slots[*slot as usize]))?;
        Some(number(slot, self.slots[slot as usize].birth))
    }

    fn add(&mut self, tenant: TenantId, labels: &LabelSet, hash: u64) -> Option<SeriesNumber> {
        let used = (self.by_hash.len() * size_of::<Slot>() + self.text_bytes + self.label_bytes) as u64;
        let all = SharedBytes { limit: self.budget.limit_bytes() / SERIES_SHARE_OF_BUDGET, used };
        if all.room_for(self.tenant_bytes.get(&tenant).copied().unwrap_or(0)) == 0 || !self.charge() {
            return None;
        }
        *self.tenant_bytes.entry(tenant).or_default() += unshared_bytes(labels);
        let pairs = labels.iter().map(|(name, value)| (self.text(name), self.text(value))).collect();
        let labels = LabelSet::new(pairs);
        let birth = self.births;
        self.births = self.births.wrapping_add(1);
        let new = Slot { tenant, labels, hash, birth, first_write: 0, idle_seals: 0, is_free: false, open: None };
        let place = match self.free.pop() {
            Some(place) => {
                self.slots[place as usize] = new;
                place
            }
            None => {
                let place = u32::try_from(self.slots.len()).expect("memory ends long before four billion series");
                self.slots.push(new);
                place
            }
        };
        let slots = &self.slots;
        let slot = &slots[place as usize];
        let placed_slot = |place: &u32| placed(slots[*place as usize].tenant, slots[*place as usize].hash);
        self.by_hash.insert_unique(placed(tenant, hash), place, placed_slot);
        let names = self.tenants.entry(tenant).or_default();
        match names.get_mut(slot.labels.get(NAME_LABEL)) {
            Some(of_name) => of_name.push(place),
            None => {
                let name = slot.labels.value(NAME_LABEL).cloned().unwrap_or_default();
                names.insert(name, vec![place]);
            }
        }
        self.label_bytes += label_bytes(&slot.labels);
        Some(number(place, birth))
    }

    /// The one copy of a text.
    fn text(&mut self, text: &Arc<str>) -> Arc<str> {
        if let Some(known) = self.texts.get(&**text) {
            return known.clone();
        }
        self.text_bytes += text_bytes_of(text);
        self.texts.insert(text.clone());
        text.clone()
    }

    fn append(&mut self, SeriesNumber(number): SeriesNumber, time_ms: i64, value: f64) -> bool {
        let (birth, place) = (number >> u32::BITS, number & u64::from(u32::MAX));
        let slot = usize::try_from(place).ok().and_then(|place| self.slots.get_mut(place));
        let Some(slot) = slot.filter(|slot| !slot.is_free && u64::from(slot.birth) == birth) else { return false };
        match &mut slot.open {
            Some(open) if open.is_repeated(time_ms, value) => return true,
            Some(open) => {
                let before = open.heap_bytes();
                open.push(time_ms, value);
                self.sample_bytes += open.heap_bytes() - before;
            }
            none => {
                let open = none.insert(Box::new(OpenSamples::new(time_ms, value)));
                self.sample_bytes += size_of::<OpenSamples>() + open.heap_bytes();
                // The first batch has the number 1, and what it brings is in a snapshot taken after it.
                slot.first_write = self.writes.wrapping_sub(1);
            }
        }
        self.samples += 1;
        true
    }

    /// Has series go that had no sample for long.
    fn forget_idle(&mut self) {
        let mut has_gone = false;
        for place in 0..self.slots.len() {
            let slot = &mut self.slots[place];
            if slot.is_free || slot.idle_seals <= IDLE_SEALS_MAX {
                continue;
            }
            let place = u32::try_from(place).expect("a slot's number has 32 bits");
            self.label_bytes -= label_bytes(&slot.labels);
            self.tenant_bytes.entry(slot.tenant).and_modify(|bytes| *bytes -= unshared_bytes(&slot.labels));
            slot.is_free = true;
            slot.labels = LabelSet::default();
            if let Ok(found) = self.by_hash.find_entry(placed(slot.tenant, slot.hash), |other| *other == place) {
                found.remove();
            }
            self.free.push(place);
            has_gone = true;
        }
        if has_gone {
            let slots = &self.slots;
            for names in self.tenants.values_mut() {
                names.retain(|_, places| {
                    places.retain(|place| !slots[*place as usize].is_free);
                    !places.is_empty()
                });
            }
            self.tenants.retain(|_, names| !names.is_empty());
        }
    }
}

/// With its place among all of them.
fn text_bytes_of(text: &str) -> usize {
    text.len() + ARC_BYTES * 2
}

/// What a series would take if it shared no text with another.
fn unshared_bytes(labels: &LabelSet) -> u64 {
    let texts: usize = labels.iter().map(|(name, value)| text_bytes_of(name) + text_bytes_of(value)).sum();
    (size_of::<Slot>() + label_bytes(labels) + texts) as u64
}

fn label_bytes(labels: &LabelSet) -> usize {
    labels.len() * PAIR_BYTES + ARC_BYTES + INDEX_BYTES
}
