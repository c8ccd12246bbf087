//! Keeps what searches for findings have read, so that the next one reads only what is new. The watcher and all pages share it.
//!
//! Parts and batches never change. An entry is therefore named by its query, its time, and the parts or batches that it was read
//! from, and is never out of date: after a seal or a merge it is just not found again.
//!
//! Always true:
//! - a result is the same with and without the cache;
//! - a snapshot with deleted, damaged or missing records does not use it. Of records in a database it keeps only the whole
//!   results of [`crate::recent`], which expire by their age;
//! - its memory is reserved. When that is used up, the least recently used entries are evicted, but never those of the running
//!   search: each search reads in the same order, so it would always evict what the next one needs first.
//!
//! Start at [`pieces`].

use basics::{MemoryBudget, Reservation, TenantId, Timestamp};
use engine::Batch;
use model::{Environment, Record, Signal, TimeRange, Value};
use parking_lot::Mutex;
use record_store::Snapshot;
use std::any::{Any, TypeId};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

/// Batches are read together in runs of at least this many records: long ones first, since each piece has a fixed cost, and then short
/// ones, since the rest is read by every search.
const RUN_RECORDS: [usize; 2] = [64_000, 4_000];
/// More parts than this are read together.
const PARTS_MAX: usize = 64;
/// An entry is evicted when it has not been used for this long. After a costly search, the watcher rests for minutes.
const UNUSED_MAX: Duration = Duration::from_secs(10 * 60);
/// The memory of an entry apart from its key and its value.
const ENTRY_BYTES: u64 = 256;

/// What searches for findings have read, for all tenants.
pub struct FindingsCache {
    memory: MemoryBudget,
    entries: Mutex<Entries>,
}

type Entries = HashMap<(TenantId, TypeId, Key), Entry>;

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
    memory: Reservation,
}

/// Names what was read.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default)]
pub(crate) struct Key {
    /// It names a whole result, and not a read.
    pub(crate) is_of_result: bool,
    pub(crate) query: String,
    pub(crate) environment: Option<Environment>,
    /// The time, and the sequences and the number of records of each part and of all batches together.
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
        let mut entries = entries.lock();
        let lacking = (memory.used_bytes() + bytes + spare).saturating_sub(memory.limit_bytes());
        if lacking > 0 {
            evict(&mut entries, lacking, self.now);
        }
        if memory.free_bytes() >= bytes + spare
            && let Some(memory) = memory.try_reserve(bytes)
        {
            entries.insert((self.tenant, TypeId::of::<T>(), key), Entry { value, used: self.now, memory });
        }
    }
}

/// Evicts the least recently used entries that take `bytes` together. Evicts none if those from before `now` take less.
fn evict(entries: &mut Entries, bytes: u64, now: Timestamp) {
    let mut bytes_by_use: BTreeMap<Timestamp, u64> = BTreeMap::new();
    for entry in entries.values().filter(|entry| entry.used < now) {
        *bytes_by_use.entry(entry.used).or_default() += entry.memory.bytes();
    }
    let mut lacking = bytes;
    for (used, held) in bytes_by_use {
        if held < lacking {
            lacking -= held;
            continue;
        }
        // These may be the entries of the previous search, so no more of them are evicted than necessary.
        entries.retain(|_, entry| {
            if entry.used == used && lacking > 0 {
                lacking = lacking.saturating_sub(entry.memory.bytes());
                return false;
            }
            entry.used >= used
        });
        return;
    }
}

impl Piece {
    /// All of a snapshot, to be read without the cache.
    pub(crate) fn uncached(snapshot: &Snapshot, range: TimeRange) -> Piece {
        Piece { snapshot: snapshot.clone(), range, extent: None }
    }

    /// All records of a snapshot in a range.
    fn whole(snapshot: &Snapshot, range: TimeRange) -> Piece {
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
        // Batches are in the order of their sequences, so the first and the last one name those between them too.
        let mut batches = snapshot.batches().iter().filter(|batch| !batch.time_range().intersect(range).is_empty());
        let records: usize = batches.clone().map(|batch| batch.len()).sum();
        if let Some(first) = batches.next() {
            let last = batches.next_back().unwrap_or(first);
            extent.extend([first.sequence_range().start, last.sequence_range().end, records as u64]);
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
    let parts: Vec<_> = parts.cloned().collect();
    let together = if parts.len() > PARTS_MAX { parts.len() } else { 1 };
    let mut complete: Vec<Snapshot> = parts.chunks(together).map(|parts| snapshot.restricted_to(&[], parts)).collect();
    let mut rest = snapshot.batches();
    for records in RUN_RECORDS {
        while let Some((run, later)) = run_length(rest, records).map(|length| rest.split_at(length)) {
            if run.iter().any(|batch| !batch.time_range().intersect(range).is_empty()) {
                complete.push(snapshot.restricted_to(run, &[]));
            }
            rest = later;
        }
    }
    let mut all: Vec<Piece> =
        complete.iter().map(|piece| Piece::whole(piece, piece.times().intersect(range))).collect();
    let growing = snapshot.restricted_to(rest, &[]);
    all.push(Piece::uncached(&growing, growing.times().intersect(range)));
    all.retain(|piece| !piece.range.is_empty());
    all
}

/// How many of the first batches it takes to have this many records; `None` if all have fewer.
fn run_length(batches: &[Arc<Batch>], records: usize) -> Option<usize> {
    let mut total = 0;
    for (index, batch) in batches.iter().enumerate() {
        total += batch.len();
        if total >= records {
            return Some(index + 1);
        }
    }
    None
}

/// Rounds an estimated length up, by at most a quarter. The estimate changes with every record, and so would the range that is read.
pub(crate) fn stable_length(length: Duration) -> Duration {
    let Ok(millis) = u64::try_from(length.as_nanos().div_ceil(1_000_000)) else { return length };
    let step = 1 << millis.checked_ilog2().unwrap_or(0).saturating_sub(2);
    millis.checked_next_multiple_of(step).map_or(length, Duration::from_millis)
}

/// Rounds the start of a moving range down to a multiple of `step`, so that the piece that it cuts through is seldom read again.
pub(crate) fn stable_start(start: Timestamp, step: Duration) -> Timestamp {
    let step = i64::try_from(step.as_nanos()).unwrap_or(1).max(1);
    Timestamp(start.0.saturating_sub(start.0.rem_euclid(step)))
}

/// Whether the parts and batches of a snapshot say all about its records.
pub(crate) fn is_cacheable(snapshot: &Snapshot) -> bool {
    let is_whole = snapshot.quarantined().is_empty() && !snapshot.is_replaying() && !snapshot.has_external();
    is_whole && matches!(snapshot.collectors(), [only] if only.hidden.is_empty())
}

/// How many records a snapshot has; `None` if some are in a database.
pub(crate) fn local_records(snapshot: &Snapshot) -> Option<u64> {
    let sealed: u64 = snapshot.parts().iter().map(|part| part.entry().records).sum();
    let in_memory: usize = snapshot.batches().iter().map(|batch| batch.len()).sum();
    (!snapshot.has_external()).then_some(sealed + in_memory as u64)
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
