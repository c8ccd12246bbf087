//! Caches what was read from parts, up to a number of bytes.
//!
//! A reader inserts a value and keeps a weak reference to it. The reference works while the cache holds the value;
//! afterwards the value is read again. A value that is in use stays in memory even after eviction.
//!
//! When the cache is full, unreachable entries are evicted first: those of deleted parts, and duplicates that two
//! threads read at once. Next are the entries that were not used since the last eviction pass, oldest first.

use parking_lot::Mutex;
use std::any::Any;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

/// Holds the values that were read most recently.
#[derive(Debug)]
pub(crate) struct IndexCache {
    bytes_max: u64,
    held: Mutex<Entries>,
}

#[derive(Debug, Default)]
struct Entries {
    entries: VecDeque<Entry>,
    bytes: u64,
    /// Entries added since the last full sweep.
    new: usize,
}

#[derive(Debug)]
struct Entry {
    _value: Arc<dyn Any + Send + Sync>,
    bytes: u64,
    was_used: Arc<AtomicBool>,
}

/// A value that is read again when it is not in memory.
#[derive(Debug)]
pub(crate) struct CachedValue<T> {
    last: Mutex<Last<T>>,
}

/// The value that was read last, and its mark of recent use, which the cache checks.
type Last<T> = (Weak<T>, Arc<AtomicBool>);

impl<T> Default for CachedValue<T> {
    fn default() -> Self {
        CachedValue { last: Mutex::new((Weak::new(), Arc::default())) }
    }
}

/// All entries are swept when this fraction of them is new.
const NEW_SHARE: usize = 4;

impl IndexCache {
    pub(crate) fn new(bytes_max: u64) -> IndexCache {
        IndexCache { bytes_max, held: Mutex::default() }
    }

    /// Inserts an entry, and evicts others when the cache is full.
    fn insert(&self, entry: Entry) {
        let mut held = self.held.lock();
        held.bytes += entry.bytes;
        held.entries.push_back(entry);
        held.new += 1;
        let mut evicted = Vec::new();
        // A full sweep waits until a share of the entries is new, so its amortised cost for each entry is constant.
        if held.bytes > self.bytes_max && held.new * NEW_SHARE >= held.entries.len() {
            held.sweep(&mut evicted);
        }
        // Each entry gets one second chance, so concurrent readers cannot keep this loop running.
        let mut chances = held.entries.len();
        while held.bytes > self.bytes_max {
            let Some(entry) = held.entries.pop_front() else { break };
            if chances > 0 && entry.is_reachable() && entry.was_used.swap(false, Ordering::Relaxed) {
                chances -= 1;
                held.entries.push_back(entry);
                continue;
            }
            held.bytes -= entry.bytes;
            evicted.push(entry);
        }
        // Freeing is slow, so it happens outside the lock.
        drop(held);
        drop(evicted);
    }
}

impl Entries {
    fn sweep(&mut self, evicted: &mut Vec<Entry>) {
        self.new = 0;
        let entries = std::mem::take(&mut self.entries);
        let (alive, dead): (VecDeque<Entry>, VecDeque<Entry>) = entries.into_iter().partition(Entry::is_reachable);
        self.entries = alive;
        self.bytes -= dead.iter().map(|entry| entry.bytes).sum::<u64>();
        evicted.extend(dead);
    }
}

impl Entry {
    /// False once its weak reference is gone, or points to another value.
    fn is_reachable(&self) -> bool {
        Arc::strong_count(&self.was_used) > 1
    }
}

impl<T: Send + Sync + 'static> CachedValue<T> {
    /// Returns the value, and reads it when it is not in memory. `read` also returns its size in bytes.
    ///
    /// Two concurrent callers may both read it; no lock is held while the disk is read.
    pub(crate) fn get<E>(&self, cache: &IndexCache, read: impl FnOnce() -> Result<(T, u64), E>) -> Result<Arc<T>, E> {
        let known = {
            let last = self.last.lock();
            last.0.upgrade().inspect(|_| last.1.store(true, Ordering::Relaxed))
        };
        if let Some(entry) = known {
            return Ok(entry);
        }
        let (entry, bytes) = read()?;
        let entry = Arc::new(entry);
        // Marked from the start, or the marked entries would push it out at once.
        let was_used = Arc::new(AtomicBool::new(true));
        *self.last.lock() = (Arc::downgrade(&entry), was_used.clone());
        cache.insert(Entry { _value: entry.clone(), bytes, was_used });
        Ok(entry)
    }
}

#[cfg(test)]
mod tests;
