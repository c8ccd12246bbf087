//! Which names a tenant has, and which sources contribute each.
//!
//! Always true:
//! - a name is held once, and exactly as long as some source lists it;
//! - no kind has more than [`names_max`] names: the oldest sources lose theirs first, so new names always get in;
//! - the memory is reserved; when it runs out, the oldest sources are evicted and read again later.

use super::{Name, NameKind};
use crate::limits::{NAME_BYTES_MAX, NAME_ENTRY_BYTES, SOURCE_BYTES, names_max};
use basics::{MemoryBudget, Reservation, Timestamp};
use engine::Batch;
use model::{CollectorId, Signal, Telemetry};
use record_store::PartId;
use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::{Arc, Weak};

/// Something that contributes names. `deleted` is a hash of the deleted records that it may hold, so a delete makes it
/// another source.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum SourceId {
    Batch {
        address: usize,
        deleted: u64,
    },
    Part {
        signal: Signal,
        collector: CollectorId,
        id: PartId,
        deleted: u64,
    },
    /// The newest records in a database. `period` changes as further ones arrive.
    External {
        signal: Signal,
        period: i64,
    },
    Families,
    History,
    Bridge(NameKind, Box<str>),
}

impl SourceId {
    pub(super) fn has_records(&self) -> bool {
        matches!(self, SourceId::Batch { .. } | SourceId::Part { .. } | SourceId::External { .. })
    }
}

/// What is known of a source besides its names.
#[derive(Debug)]
pub(super) struct Source {
    pub(super) signal: Option<Telemetry>,
    /// The time of its newest record.
    pub(super) newest: Timestamp,
    /// The kinds of which it has more names than are listed.
    pub(super) truncated: Vec<NameKind>,
    /// Keeps another batch from getting the address that identifies this one.
    pub(super) _batch: Weak<Batch>,
}

impl Source {
    /// A source that describes the present, and is evicted last.
    pub(super) fn current(signal: Option<Telemetry>) -> Source {
        Source { signal, newest: Timestamp(i64::MAX), truncated: Vec::new(), _batch: Weak::new() }
    }
}

/// A name over all sources.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Totals {
    /// By signal; the last one counts bridges.
    sources: [u32; 4],
    records: [u64; 4],
}

fn signal_slot(signal: Option<Telemetry>) -> usize {
    signal.map_or(Telemetry::ALL.len(), |signal| signal as usize)
}

impl Totals {
    pub(super) fn and(mut self, other: Totals) -> Totals {
        for slot in 0..self.sources.len() {
            self.sources[slot] += other.sources[slot];
            self.records[slot] += other.records[slot];
        }
        self
    }

    pub(super) fn occurs_in(&self, signal: Telemetry) -> bool {
        self.sources[signal_slot(Some(signal))] > 0
    }

    /// In one signal, or in all.
    pub(super) fn records(&self, signal: Option<Telemetry>) -> u64 {
        signal.map_or_else(|| self.records.iter().sum(), |signal| self.records[signal_slot(Some(signal))])
    }
}

/// A name, and how many records of one source have it.
type Entry = (Arc<Name>, u64);

/// See the module.
pub(super) struct Catalog {
    sources: HashMap<SourceId, (Source, Vec<Entry>)>,
    table: NameTable,
    index_bytes: u64,
    budget: MemoryBudget,
    memory: Option<Reservation>,
    has_evicted: bool,
}

#[derive(Default)]
struct NameTable {
    totals: HashMap<Arc<Name>, Totals>,
    count_by_kind: [usize; NameKind::ALL.len()],
    bytes: u64,
}

impl Catalog {
    pub(super) fn new(budget: MemoryBudget) -> Catalog {
        let (sources, table) = Default::default();
        Catalog { sources, table, index_bytes: 0, budget, memory: None, has_evicted: false }
    }

    pub(super) fn contains(&self, id: &SourceId) -> bool {
        self.sources.contains_key(id)
    }

    pub(super) fn totals(&self, name: &Name) -> Option<Totals> {
        self.table.totals.get(name).copied()
    }

    pub(super) fn names(&self) -> Vec<Arc<Name>> {
        self.table.totals.keys().cloned().collect()
    }

    /// True when these distinct names are all that it has.
    pub(super) fn has_exactly(&self, names: &[Arc<Name>]) -> bool {
        names.len() == self.table.totals.len() && names.iter().all(|name| self.table.totals.contains_key(name))
    }

    /// Values are a selection in any case, so they never count as truncated.
    pub(super) fn is_truncated(&self, kind: NameKind) -> bool {
        kind != NameKind::Value && self.sources.values().any(|(source, _)| source.truncated.contains(&kind))
    }

    /// True when a source was evicted for lack of memory since the last call.
    pub(super) fn take_eviction(&mut self) -> bool {
        std::mem::take(&mut self.has_evicted)
    }

    /// Adds or replaces a source. Returns false when it, or another one, was evicted for lack of memory.
    pub(super) fn insert(&mut self, id: SourceId, mut source: Source, mut names: Vec<(Name, u64)>) -> bool {
        names
            .retain(|(name, _)| (1..=NAME_BYTES_MAX).contains(&name.text.len()) && name.parent.len() <= NAME_BYTES_MAX);
        names.sort_by_key(|(name, records)| (name.kind, Reverse(*records)));
        let mut entries = Vec::with_capacity(names.len());
        let mut count_by_kind = [0; NameKind::ALL.len()];
        for (name, records) in names {
            let count = &mut count_by_kind[name.kind as usize];
            if *count < names_max(name.kind) {
                entries.push(self.table.add(name, records, source.signal));
            } else if *count == names_max(name.kind) {
                source.truncated.push(name.kind);
            }
            *count += 1;
        }
        entries.shrink_to_fit();
        self.remove(&id);
        self.sources.insert(id, (source, entries));
        for kind in NameKind::ALL {
            self.enforce_limit(kind);
        }
        self.reserve_memory()
    }

    /// Drops the sources that `is_kept` rejects.
    pub(super) fn retain(&mut self, is_kept: impl Fn(&SourceId) -> bool) {
        let gone: Vec<SourceId> = self.sources.keys().filter(|id| !is_kept(id)).cloned().collect();
        for id in &gone {
            self.remove(id);
        }
        self.reserve_memory();
    }

    /// Charges an index in the place of the previous one. Returns false when there is no memory for it.
    pub(super) fn charge_index(&mut self, bytes: u64) -> bool {
        self.index_bytes = bytes;
        let fits = self.reserve_memory() || !self.sources.is_empty();
        if !fits {
            self.index_bytes = 0;
            self.memory = None;
        }
        fits
    }

    fn remove(&mut self, id: &SourceId) {
        if let Some((source, entries)) = self.sources.remove(id) {
            for entry in &entries {
                self.table.subtract(entry, source.signal);
            }
        }
    }

    fn enforce_limit(&mut self, kind: NameKind) {
        if !is_over_limit(kind, &self.table) {
            return;
        }
        let mut oldest_first: Vec<_> = self.sources.values_mut().collect();
        oldest_first.sort_by_key(|(source, _)| source.newest);
        for (source, entries) in oldest_first {
            // Entries are ordered by kind, the rarest names of a kind last.
            let end = entries.partition_point(|(name, _)| name.kind <= kind);
            let mut start = end;
            while is_over_limit(kind, &self.table) && start > 0 && entries[start - 1].0.kind == kind {
                start -= 1;
                self.table.subtract(&entries[start], source.signal);
            }
            if start < end {
                entries.drain(start..end);
                entries.shrink_to_fit();
                source.truncated.retain(|other| *other != kind);
                source.truncated.push(kind);
            }
        }
    }

    /// Makes the reservation as large as what is held. Returns false when that took evictions, or failed.
    fn reserve_memory(&mut self) -> bool {
        let mut fits_at_once = true;
        loop {
            let bytes = self.table.bytes + self.sources.len() as u64 * SOURCE_BYTES + self.index_bytes;
            self.memory = self.memory.take().or_else(|| self.budget.try_reserve(0));
            if let Some(memory) = &mut self.memory
                && memory.try_grow_to(bytes)
            {
                memory.shrink_to(bytes);
                return fits_at_once;
            }
            fits_at_once = false;
            self.has_evicted = true;
            let oldest = self.sources.iter().min_by_key(|(_, (source, _))| source.newest);
            let Some(oldest) = oldest.map(|(id, _)| id.clone()) else { return false };
            self.remove(&oldest);
        }
    }
}

/// Whether the table has too many names of this kind.
fn is_over_limit(kind: NameKind, table: &NameTable) -> bool {
    table.count_by_kind[kind as usize] > names_max(kind)
}

impl NameTable {
    fn add(&mut self, name: Name, records: u64, signal: Option<Telemetry>) -> Entry {
        let name = match self.totals.get_key_value(&name) {
            Some((known, _)) => known.clone(),
            None => {
                self.count_by_kind[name.kind as usize] += 1;
                self.bytes += name_bytes(&name);
                Arc::new(name)
            }
        };
        let totals = self.totals.entry(name.clone()).or_default();
        totals.sources[signal_slot(signal)] += 1;
        totals.records[signal_slot(signal)] += records;
        self.bytes += size_of::<Entry>() as u64;
        (name, records)
    }

    fn subtract(&mut self, entry: &Entry, signal: Option<Telemetry>) {
        let (name, records) = entry;
        let totals = self.totals.get_mut(name).expect("every entry of a source was added");
        totals.sources[signal_slot(signal)] -= 1;
        totals.records[signal_slot(signal)] -= records;
        self.bytes -= size_of::<Entry>() as u64;
        if totals.sources == [0; 4] {
            self.totals.remove(name);
            self.count_by_kind[name.kind as usize] -= 1;
            self.bytes -= name_bytes(name);
        }
    }
}

fn name_bytes(name: &Name) -> u64 {
    let entry_bytes = NAME_ENTRY_BYTES + (name.text.len() + name.parent.len() + name.help.len()) as u64;
    // The index holds a second name with the label of the service.
    name.service.as_ref().map_or(entry_bytes, |id| {
        2 * (entry_bytes + (id.name.len() + id.namespace.len() + id.k8s_namespace.len()) as u64)
    })
}
