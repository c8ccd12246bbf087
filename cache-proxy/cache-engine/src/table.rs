//! A hash table whose entries keep their slots: the keys of a database, the fields of a hash, the members of a set.
//!
//! Entries are stored in one vector, and a separate index holds their slots. So a scan walks the vector and misses
//! nothing, and picking a random entry is cheap. Small tables are searched without an index.
//!
//! Always true:
//! - a scan sees every entry that exists from its start to its end;
//! - `payload_bytes` is the total weight of keys and values.

use crate::changes::{Element, note_insert, note_remove, read_outcome, write_outcome};
use crate::defragment::{Defragmenter, RemainingIndexes};
use crate::recorder::{RecordedCollection, Recorder};
use crate::weight::{Weigh, allocated};
use fastrand::Rng;
use hashbrown::HashTable;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Up to this many entries, a linear search is as fast as an index lookup.
const UNINDEXED_MAX: usize = 8;
/// A table with more slots than this is compacted when three quarters are free.
const SPARSE_POSITIONS_MIN: usize = 64;
/// The end of the free list.
const NO_POSITION: u32 = u32::MAX;

#[derive(Debug)]
pub(crate) struct Table<V> {
    slots: Vec<Slot<V>>,
    index: HashTable<IndexEntry>,
    is_indexed: bool,
    free: u32,
    len: usize,
    payload_bytes: usize,
    seed: u64,
    /// How often entries have moved. A scan that finds another number begins again.
    generation: u16,
    /// Told of the changes of a hash, a set or a sorted set.
    pub(crate) recorder: Recorder,
}

#[derive(Debug)]
enum Slot<V> {
    Used { key: Box<[u8]>, value: V },
    Free { next: u32 },
}

/// An entry in the index. A part of the hash is kept, so that the index grows without a look at the keys.
#[derive(Debug, Clone, Copy)]
struct IndexEntry {
    slot: u32,
    hash: u32,
}

impl IndexEntry {
    fn spread(hash: u32) -> u64 {
        u64::from(hash).wrapping_mul(0x9E37_79B9_7F4A_7C15)
    }
}

impl<V: Weigh> Table<V> {
    pub(crate) fn new(seed: u64) -> Table<V> {
        Table {
            slots: Vec::new(),
            index: HashTable::new(),
            is_indexed: false,
            free: NO_POSITION,
            len: 0,
            payload_bytes: 0,
            seed,
            generation: 0,
            recorder: Recorder::default(),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// What the entries take in memory, their places included.
    pub(crate) fn bytes(&self) -> usize {
        self.payload_bytes + self.len * (size_of::<Slot<V>>() + size_of::<IndexEntry>() * 2)
    }

    fn hash(&self, key: &[u8]) -> u32 {
        (xxh3_64_with_seed(key, self.seed) >> 32) as u32
    }

    /// The place of a key.
    pub(crate) fn find(&self, key: &[u8]) -> Option<u32> {
        if !self.is_indexed {
            let found = self.slots.iter().position(|slot| matches!(slot, Slot::Used { key: own, .. } if **own == *key));
            return found.and_then(|index| u32::try_from(index).ok());
        }
        let hash = self.hash(key);
        self.index
            .find(IndexEntry::spread(hash), |index| index.hash == hash && self.key_at(index.slot) == Some(key))
            .map(|index| index.slot)
    }

    pub(crate) fn contains(&self, key: &[u8]) -> bool {
        self.find(key).is_some()
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<&V> {
        self.at(self.find(key)?).map(|(_, value)| value)
    }

    fn key_at(&self, index: u32) -> Option<&[u8]> {
        self.at(index).map(|(key, _)| key)
    }

    /// The entry at a place.
    pub(crate) fn at(&self, index: u32) -> Option<(&[u8], &V)> {
        match self.slots.get(index as usize)? {
            Slot::Used { key, value } => Some((key, value)),
            Slot::Free { .. } => None,
        }
    }

    /// The value in a slot. A caller that changes its weight must call [`Table::reweigh`]. The recorder is not told.
    pub(crate) fn at_mut(&mut self, index: u32) -> Option<&mut V> {
        match self.slots.get_mut(index as usize)? {
            Slot::Used { value, .. } => Some(value),
            Slot::Free { .. } => None,
        }
    }

    /// Notes that a value weighed `before` and weighs `after`.
    pub(crate) fn reweigh(&mut self, before: usize, after: usize) {
        self.payload_bytes = self.payload_bytes - before + after;
    }

    /// Adds a key that is not there, and returns its place. The recorder is not told.
    pub(crate) fn attach(&mut self, key: &[u8], value: V) -> u32 {
        self.payload_bytes += allocated(key.len()) + value.weight();
        self.len += 1;
        let slot = Slot::Used { key: key.into(), value };
        let index = match self.slots.get_mut(self.free as usize) {
            Some(free) => {
                let index = self.free;
                if let Slot::Free { next } = free {
                    self.free = *next;
                }
                *free = slot;
                index
            }
            None => {
                self.slots.push(slot);
                u32::try_from(self.slots.len() - 1).expect("four billion entries do not fit into memory")
            }
        };
        if self.is_indexed {
            let hash = self.hash(key);
            self.index_position(IndexEntry { slot: index, hash });
        } else if self.len > UNINDEXED_MAX {
            self.build_index();
        }
        index
    }

    fn index_position(&mut self, index: IndexEntry) {
        self.index.insert_unique(IndexEntry::spread(index.hash), index, |index| IndexEntry::spread(index.hash));
    }

    fn build_index(&mut self) {
        self.index.clear();
        self.is_indexed = true;
        for slot in 0..u32::try_from(self.slots.len()).unwrap_or(NO_POSITION) {
            if let Some(key) = self.key_at(slot) {
                let hash = self.hash(key);
                self.index_position(IndexEntry { slot, hash });
            }
        }
    }

    /// Removes the entry at a place. The recorder is not told.
    pub(crate) fn detach(&mut self, index: u32) -> Option<(Box<[u8]>, V)> {
        let key = self.key_at(index)?;
        if self.is_indexed {
            let hash = self.hash(key);
            if let Ok(found) = self.index.find_entry(IndexEntry::spread(hash), |other| other.slot == index) {
                found.remove();
            }
        }
        let slot = self.slots.get_mut(index as usize)?;
        match std::mem::replace(slot, Slot::Free { next: self.free }) {
            Slot::Free { .. } => None,
            Slot::Used { key, value } => {
                self.free = index;
                self.len -= 1;
                self.payload_bytes -= allocated(key.len()) + value.weight();
                Some((key, value))
            }
        }
    }

    /// Gives memory back when most places are free. Returns where each entry went, when entries have moved.
    pub(crate) fn pack(&mut self) -> Option<Vec<u32>> {
        if self.slots.len() <= SPARSE_POSITIONS_MIN || self.len * 4 > self.slots.len() {
            return None;
        }
        let mut moved = Vec::with_capacity(self.slots.len());
        let mut kept = Vec::with_capacity(self.len);
        for slot in std::mem::take(&mut self.slots) {
            let index = u32::try_from(kept.len()).unwrap_or(NO_POSITION);
            let is_used = matches!(slot, Slot::Used { .. });
            moved.push(if is_used { index } else { NO_POSITION });
            if is_used {
                kept.push(slot);
            }
        }
        self.slots = kept;
        self.free = NO_POSITION;
        self.generation = self.generation.wrapping_add(1);
        self.index = HashTable::new();
        self.is_indexed = false;
        if self.len > UNINDEXED_MAX {
            self.build_index();
        }
        Some(moved)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&[u8], &V)> {
        self.slots.iter().filter_map(|slot| match slot {
            Slot::Used { key, value } => Some((&**key, value)),
            Slot::Free { .. } => None,
        })
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &[u8]> {
        self.iter().map(|(key, _)| key)
    }

    /// The slot of a random entry.
    pub(crate) fn random(&self, rng: &mut Rng) -> Option<u32> {
        const GUESSES: usize = 32;
        if self.is_empty() {
            return None;
        }
        let positions = self.slots.len();
        let mut index = rng.usize(..positions);
        for _ in 0..GUESSES {
            if matches!(self.slots.get(index), Some(Slot::Used { .. })) {
                return u32::try_from(index).ok();
            }
            index = rng.usize(..positions);
        }
        // Hardly any slot is used: take the next one that is.
        let mut all = (index..positions).chain(0..index);
        let used = all.find(|index| matches!(self.slots.get(*index), Some(Slot::Used { .. })))?;
        u32::try_from(used).ok()
    }

    /// Visits about `count` slots from `cursor` on, and returns the next cursor; 0 at the end.
    pub(crate) fn scan<'t>(&'t self, cursor: u64, count: usize, visit: &mut dyn FnMut(&'t [u8], &'t V)) -> u64 {
        const POSITION_BITS: u32 = 40;
        let position = cursor & ((1 << POSITION_BITS) - 1);
        let is_same = cursor >> POSITION_BITS == u64::from(self.generation);
        let begin = if is_same || position == 0 { usize::try_from(position).unwrap_or(usize::MAX) } else { 0 };
        let mut index = begin;
        let mut seen = 0;
        while seen < count {
            match self.slots.get(index) {
                None => return 0,
                Some(Slot::Used { key, value }) => {
                    visit(key, value);
                    seen += 1;
                }
                Some(Slot::Free { .. }) => {}
            }
            index += 1;
        }
        if index >= self.slots.len() {
            return 0;
        }
        (u64::from(self.generation) << POSITION_BITS) | u64::try_from(index).unwrap_or(0)
    }

    /// How many entries move when `count` are added or removed.
    pub(crate) fn moves(&self, count: usize) -> usize {
        let is_growing = self.is_indexed && self.len + count > self.index.capacity();
        let is_packed =
            self.slots.len() > SPARSE_POSITIONS_MIN && self.len.saturating_sub(count) * 4 <= self.slots.len();
        if is_growing || is_packed { self.len } else { 0 }
    }

    /// Shows its allocations to the defragmenter, and returns whether all were shown. `visit` gets each place with its value,
    /// if it has one, and returns whether it is done with it.
    pub(crate) fn relocate(
        &mut self,
        remaining: &mut RemainingIndexes,
        defragmenter: &mut Defragmenter,
        mut visit: impl FnMut(&mut Defragmenter, usize, Option<&mut V>) -> bool,
    ) -> bool {
        let is_done =
            defragmenter.walk(remaining, self.slots.len(), |defragmenter, index| match &mut self.slots[index] {
                Slot::Used { key, value } => {
                    let is_done = visit(defragmenter, index, Some(value));
                    if is_done {
                        defragmenter.visit(key);
                    }
                    is_done
                }
                Slot::Free { .. } => visit(defragmenter, index, None),
            });
        if is_done {
            defragmenter.visit(&mut self.slots);
            defragmenter.visit(&mut self.index);
        }
        is_done
    }

    /// How many places there are, used or not.
    pub(crate) fn positions(&self) -> usize {
        self.slots.len()
    }
}

impl<V: Element> Table<V> {
    /// Sets the value of a key and returns the one before.
    pub(crate) fn insert(&mut self, key: &[u8], value: V) -> Option<V> {
        let Some(index) = self.find(key) else {
            self.insert_new(key, value);
            return None;
        };
        self.replace_at(index, value)
    }

    /// Adds a key that is not there, and returns its place.
    pub(crate) fn insert_new(&mut self, key: &[u8], value: V) -> u32 {
        note_insert(&mut self.recorder, key, &value, None);
        self.attach(key, value)
    }

    /// Sets the value at a place and returns the one before.
    pub(crate) fn replace_at(&mut self, index: u32, new: V) -> Option<V> {
        let Slot::Used { key, value } = self.slots.get_mut(index as usize)? else { return None };
        note_insert(&mut self.recorder, key, &new, Some(value));
        self.payload_bytes = self.payload_bytes - value.weight() + new.weight();
        Some(std::mem::replace(value, new))
    }

    pub(crate) fn remove(&mut self, key: &[u8]) -> Option<V> {
        let index = self.find(key)?;
        self.remove_at(index).map(|(_, value)| value)
    }

    pub(crate) fn remove_at(&mut self, index: u32) -> Option<(Box<[u8]>, V)> {
        let (key, value) = self.detach(index)?;
        note_remove(&mut self.recorder, &key, &value);
        Some((key, value))
    }
}

impl<V: Element> Table<V> {
    /// See [`RecordedCollection::apply`].
    pub(crate) fn apply_change(&mut self, changes: &mut &[u8]) -> Option<()> {
        match read_outcome(changes)? {
            (name, Some(element)) => {
                self.insert(name, element);
            }
            (name, None) => {
                self.remove(name);
                self.pack();
            }
        }
        Some(())
    }

    /// See [`RecordedCollection::copy_piece`].
    pub(crate) fn write_piece(&self, cursor: u128, bytes_max: usize, out: &mut Vec<u8>) -> Option<u128> {
        let end = out.len().saturating_add(bytes_max);
        let mut cursor = u64::try_from(cursor).ok()?;
        loop {
            cursor = self.scan(cursor, 1, &mut |name, element| write_outcome(out, name, Some(element)));
            if cursor == 0 || out.len() >= end {
                return (cursor != 0).then_some(cursor.into());
            }
        }
    }
}

impl<V: Element> RecordedCollection for Table<V> {
    fn recorder(&mut self) -> &mut Recorder {
        &mut self.recorder
    }

    fn apply(&mut self, changes: &mut &[u8]) -> Option<()> {
        self.apply_change(changes)
    }

    fn begin_copy(&mut self) -> Self {
        Table::new(0)
    }

    fn copy_piece(&mut self, cursor: u128, bytes_max: usize, out: &mut Vec<u8>) -> Option<u128> {
        self.write_piece(cursor, bytes_max, out)
    }
}

#[cfg(test)]
mod tests;
