//! Caches what was read from parts, up to a number of bytes.
//!
//! A reader inserts a value and keeps a weak reference to it. The reference works while the cache holds the value;
//! afterwards the value is read again. A value that is in use stays in memory even after eviction.
//!
//! When the cache is full, unreachable entries are evicted first: those of deleted parts, and duplicates that two
//! threads read at once. Next are the entries that were not used since the last eviction pass, oldest first.
//! Maintenance also evicts the unreachable ones earlier, with [`IndexCache::sweep`].
//!
//! *Bulky* values, such as word sets, have a queue of their own, and are evicted first. One search of a month reads
//! gigabytes of them, and would otherwise evict the small values that every query needs.

use parking_lot::Mutex;
use std::any::Any;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

/// Holds the values that were read most recently.
#[derive(Debug)]
pub(crate) struct IndexCache {
    bytes_max: u64,
    held: Mutex<Queues>,
}

#[derive(Debug, Default)]
struct Queues {
    small: Entries,
    bulky: Entries,
}

/// The queue of a value.
#[derive(Debug, Clone, Copy)]
enum Size {
    Small,
    Bulky,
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
/// Small values cannot push bulky ones out of this fraction of the cache.
const BULKY_SHARE: u64 = 4;

impl IndexCache {
    pub(crate) fn new(bytes_max: u64) -> IndexCache {
        IndexCache { bytes_max, held: Mutex::default() }
    }

    /// Evicts the unreachable entries, however much space is free.
    pub(crate) fn sweep(&self) {
        // Dropping the contents of a part makes its sections unreachable, which takes a second pass.
        for _ in 0..2 {
            let mut evicted = Vec::new();
            let mut held = self.held.lock();
            held.small.sweep(&mut evicted);
            held.bulky.sweep(&mut evicted);
            // Freeing is slow, so it happens outside the lock.
            drop(held);
            if evicted.is_empty() {
                return;
            }
        }
    }

    /// Inserts an entry, and evicts others when the cache is full.
    fn insert(&self, entry: Entry, size: Size) {
        let mut held = self.held.lock();
        let Queues { small, bulky } = &mut *held;
        match size {
            Size::Small => small.push(entry),
            Size::Bulky => bulky.push(entry),
        }
        let mut evicted = Vec::new();
        if small.bytes + bulky.bytes > self.bytes_max {
            small.sweep_if_due(&mut evicted);
            bulky.sweep_if_due(&mut evicted);
            bulky.shrink_to(self.bytes_max.saturating_sub(small.bytes).max(self.bytes_max / BULKY_SHARE), &mut evicted);
            small.shrink_to(self.bytes_max - bulky.bytes, &mut evicted);
        }
        // Freeing is slow, so it happens outside the lock.
        drop(held);
        drop(evicted);
    }
}

impl Entries {
    fn push(&mut self, entry: Entry) {
        self.bytes += entry.bytes;
        self.entries.push_back(entry);
        self.new += 1;
    }

    fn shrink_to(&mut self, bytes_max: u64, evicted: &mut Vec<Entry>) {
        // Each entry gets one second chance, so concurrent readers cannot keep this loop running.
        let mut chances = self.entries.len();
        while self.bytes > bytes_max {
            let Some(entry) = self.entries.pop_front() else { break };
            if chances > 0 && entry.is_reachable() && entry.was_used.swap(false, Ordering::Relaxed) {
                chances -= 1;
                self.entries.push_back(entry);
                continue;
            }
            self.bytes -= entry.bytes;
            evicted.push(entry);
        }
    }

    /// Evicts the unreachable entries once a share of all is new, so the amortised cost for each entry is constant.
    fn sweep_if_due(&mut self, evicted: &mut Vec<Entry>) {
        if self.new * NEW_SHARE >= self.entries.len() {
            self.sweep(evicted);
        }
    }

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
        self.get_sized(cache, Size::Small, read)
    }

    /// Like [`CachedValue::get`], for a value that is evicted before the others.
    pub(crate) fn get_bulky<E>(
        &self,
        cache: &IndexCache,
        read: impl FnOnce() -> Result<(T, u64), E>,
    ) -> Result<Arc<T>, E> {
        self.get_sized(cache, Size::Bulky, read)
    }

    fn get_sized<E>(
        &self,
        cache: &IndexCache,
        size: Size,
        read: impl FnOnce() -> Result<(T, u64), E>,
    ) -> Result<Arc<T>, E> {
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
        cache.insert(Entry { _value: entry.clone(), bytes, was_used }, size);
        Ok(entry)
    }
}

#[cfg(test)]
mod tests;
