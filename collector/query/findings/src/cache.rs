//! Keeps what searches for findings have read, so that the next one reads only what is new. The watcher and all pages share it.
//!
//! Parts and batches never change. An entry is therefore named by its query, its time, and the parts or batches that it was read
//! from, and is never out of date: after a seal or a merge it is just not found again.
//!
//! Always true:
//! - a result is the same with and without the cache;
//! - a snapshot with deleted, damaged or missing records, or with records in a database, does not use it;
//! - its memory is reserved. When that is used up, nothing is added until unused entries expire. Each search reads in the same
//!   order, so evicting the least recently used entry would always evict the one that is needed next.
//!
//! Start at [`pieces`].

use basics::{MemoryBudget, Reservation, TenantId, Timestamp};
use model::{Environment, Record, Signal, TimeRange, Value};
use parking_lot::Mutex;
use record_store::Snapshot;
use std::any::{Any, TypeId};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

/// Batches are read together until they have this many records, since each read has a fixed cost.
const PIECE_RECORDS: usize = 2_000;
/// An entry is evicted when it has not been used for this long.
const UNUSED_MAX: Duration = Duration::from_secs(2 * 60);
/// The memory of an entry apart from its key and its value.
const ENTRY_BYTES: u64 = 256;

/// What searches for findings have read, for all tenants.
pub struct FindingsCache {
    memory: MemoryBudget,
    entries: Mutex<HashMap<(TenantId, TypeId, Key), Entry>>,
}

/// The entries of one tenant.
#[derive(Clone, Copy)]
pub struct TenantCache<'a> {
    cache: &'a FindingsCache,
    tenant: TenantId,
    now: Timestamp,
}

struct Entry {
    value: Arc<dyn Any + Send + Sync>,
    used: Timestamp,
    _memory: Reservation,
}

/// Names what was read.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default)]
pub(crate) struct Key {
    /// It names a whole result, and not a read.
    pub(crate) is_of_result: bool,
    pub(crate) query: String,
    pub(crate) environment: Option<Environment>,
    /// The time, and for each part or batch its sequences and its number of records.
    pub(crate) extent: Vec<u64>,
}

/// A part of a snapshot that is read by itself.
pub(crate) struct Piece {
    pub(crate) snapshot: Snapshot,
    /// The time that is read, within that of its records.
    pub(crate) range: TimeRange,
    /// Names its records; `None` if they cannot be named, or are about to get more.
    extent: Option<Vec<u64>>,
}

impl FindingsCache {
    /// An empty cache that may use all of `memory`.
    pub fn new(memory: MemoryBudget) -> FindingsCache {
        FindingsCache { memory, entries: Mutex::default() }
    }

    /// The entries of a tenant, for one search at `now`. Also evicts the unused entries of all tenants.
    pub fn for_tenant(&self, tenant: TenantId, now: Timestamp) -> TenantCache<'_> {
        self.entries.lock().retain(|_, entry| now.since(entry.used) < UNUSED_MAX);
        TenantCache { cache: self, tenant, now }
    }
}

impl TenantCache<'_> {
    pub(crate) fn get<T: Any + Send + Sync>(&self, key: &Key) -> Option<Arc<T>> {
        let mut entries = self.cache.entries.lock();
        let entry = entries.get_mut(&(self.tenant, TypeId::of::<T>(), key.clone()))?;
        entry.used = self.now;
        entry.value.clone().downcast().ok()
    }

    /// Keeps a value that takes `bytes`, unless there is no room for it.
    pub(crate) fn put<T: Any + Send + Sync>(&self, key: Key, value: Arc<T>, bytes: u64) {
        let bytes = bytes + ENTRY_BYTES + (key.query.len() + size_of_val(&key.extent[..])) as u64;
        let FindingsCache { memory, entries } = self.cache;
        // Results are small and save the most, so reads leave an eighth for them.
        let spare = if key.is_of_result { 0 } else { memory.limit_bytes() / 8 };
        if memory.free_bytes() >= bytes + spare
            && let Some(reservation) = memory.try_reserve(bytes)
        {
            let entry = Entry { value, used: self.now, _memory: reservation };
            entries.lock().insert((self.tenant, TypeId::of::<T>(), key), entry);
        }
    }
}

impl Piece {
    /// All of a snapshot, to be read without the cache.
    pub(crate) fn uncached(snapshot: &Snapshot, range: TimeRange) -> Piece {
        Piece { snapshot: snapshot.clone(), range, extent: None }
    }

    /// All records of a snapshot in a range.
    pub(crate) fn whole(snapshot: &Snapshot, range: TimeRange) -> Piece {
        if !is_cacheable(snapshot) {
            return Piece::uncached(snapshot, range);
        }
        let mut extent = vec![
            u64::from(snapshot.signal() == Signal::Spans),
            range.start.0.cast_unsigned(),
            range.end.0.cast_unsigned(),
        ];
        for part in snapshot.parts().iter().filter(|part| !part.time_range().intersect(range).is_empty()) {
            extent.extend([part.sequence_range().start, part.sequence_range().end, part.entry().records]);
        }
        for batch in snapshot.batches().iter().filter(|batch| !batch.time_range().intersect(range).is_empty()) {
            extent.extend([batch.sequence_range().start, batch.sequence_range().end, batch.len() as u64]);
        }
        Piece { snapshot: snapshot.clone(), range, extent: Some(extent) }
    }

    /// Names the result of a query on it.
    pub(crate) fn key(&self, query: &str) -> Option<Key> {
        Some(Key {
            is_of_result: false,
            extent: self.extent.clone()?,
            query: query.to_owned(),
            environment: self.snapshot.environment().cloned(),
        })
    }
}

/// Splits the records of a range into pieces: each part, and each run of batches. Only those at its ends change when it moves.
pub(crate) fn pieces(snapshot: &Snapshot, range: TimeRange) -> Vec<Piece> {
    if !is_cacheable(snapshot) {
        return vec![Piece::uncached(snapshot, range)];
    }
    let parts = snapshot.parts().iter().filter(|part| !part.time_range().intersect(range).is_empty());
    let mut complete: Vec<Snapshot> =
        parts.map(|part| snapshot.restricted_to(&[], std::slice::from_ref(part))).collect();
    let batches = snapshot.batches();
    let mut from = 0;
    let mut records = 0;
    for (index, batch) in batches.iter().enumerate() {
        records += batch.len();
        if records >= PIECE_RECORDS {
            complete.push(snapshot.restricted_to(&batches[from..=index], &[]));
            from = index + 1;
            records = 0;
        }
    }
    let mut all: Vec<Piece> =
        complete.iter().map(|piece| Piece::whole(piece, piece.times().intersect(range))).collect();
    let growing = snapshot.restricted_to(&batches[from..], &[]);
    all.push(Piece::uncached(&growing, growing.times().intersect(range)));
    all.retain(|piece| !piece.range.is_empty());
    all
}

/// Whether the parts and batches of a snapshot say all about its records.
pub(crate) fn is_cacheable(snapshot: &Snapshot) -> bool {
    let is_whole = snapshot.quarantined().is_empty() && !snapshot.is_replaying() && !snapshot.has_external();
    is_whole && matches!(snapshot.collectors(), [only] if only.hidden.is_empty())
}

/// Estimates the memory of a record, without its stream, which it shares.
pub(crate) fn record_bytes(record: &Record) -> u64 {
    (size_of::<Record>() + value_bytes(&record.body) + entries_bytes(&record.attributes)) as u64
}

fn entries_bytes(entries: &[(Box<str>, Value)]) -> usize {
    size_of_val(entries) + entries.iter().map(|(key, value)| key.len() + value_bytes(value)).sum::<usize>()
}

fn value_bytes(value: &Value) -> usize {
    match value {
        Value::Str(text) => text.len(),
        Value::Bytes(bytes) => bytes.len(),
        Value::Array(items) => size_of_val(&items[..]) + items.iter().map(value_bytes).sum::<usize>(),
        Value::Map(entries) => entries_bytes(entries),
        Value::Empty | Value::Bool(_) | Value::Int(_) | Value::Double(_) => 0,
    }
}
