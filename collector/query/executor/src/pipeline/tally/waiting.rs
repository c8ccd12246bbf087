//! One worker's queue of texts whose hashes begin alike, waiting to be counted.

use super::BINS;
use super::table::{Hash, HashedKey, Key, Table};
use crate::scan::HeldMemory;
use filter::Stop;

/// Texts that will be counted in one table, one after the other.
#[derive(Debug, Default)]
pub(super) struct PendingTexts {
    /// Each to be counted once.
    notes: Vec<Key>,
    /// The long ones.
    texts: String,
}

/// The initial and the final capacity of a queue. The longer it is, the less often a table is loaded into the
/// processor's caches: with a million texts, a table is as large as a full queue, and each look-up hits the cache.
const NOTES_MIN: usize = if cfg!(test) { 4 } else { 128 };
const NOTES_MAX: usize = if cfg!(test) { 32 } else { 8_192 };
/// Bytes of the long ones among them.
const TEXT_BYTES_MIN: usize = if cfg!(test) { 256 } else { 4 * 1_024 };
const TEXT_BYTES_MAX: usize = 16 * TEXT_BYTES_MIN;
/// A text with a higher count is counted at once instead of being queued.
const TIMES_MAX: u64 = 4;

impl PendingTexts {
    /// Queues a short text once, if it fits.
    #[inline]
    pub(super) fn note_key(&mut self, key: Key) -> bool {
        let has_capacity = self.notes.len() < self.notes.capacity();
        if has_capacity {
            self.notes.push(key);
        }
        has_capacity
    }

    /// Queues a text `count` times, if it fits.
    pub(super) fn note(&mut self, hashed: HashedKey<'_>, count: u64) -> bool {
        let available = (self.notes.capacity() - self.notes.len()) as u64;
        if count > available.min(TIMES_MAX) {
            return false;
        }
        let Some(key) = hashed.note(&mut self.texts) else { return false };
        for _ in 0..count {
            self.notes.push(key);
        }
        true
    }

    /// Counts the queued texts, and then counts or queues this one. On failure it is not added.
    pub(super) fn count_and_put(
        &mut self,
        hashed: HashedKey<'_>,
        count: u64,
        table: &mut Table,
        hash: &Hash,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        if count > TIMES_MAX {
            return table.add(hashed, count, hash, held);
        }
        self.count(table, hash, held)?;
        self.free_capacity(hashed, table.bytes(), held);
        if self.note(hashed, count) { Ok(()) } else { table.add(hashed, count, hash, held) }
    }

    /// Counts the queued texts. On failure the first ones are counted, and the rest stays queued.
    pub(super) fn count(&mut self, table: &mut Table, hash: &Hash, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        if let Err((counted, stop)) = table.add_noted(&self.notes, &self.texts, hash, held) {
            self.notes.drain(..counted);
            return Err(stop);
        }
        self.notes.clear();
        self.texts.clear();
        Ok(())
    }

    /// How many texts are queued.
    pub(super) fn len(&self) -> usize {
        self.notes.len()
    }

    /// Its memory.
    pub(super) fn bytes(&self) -> usize {
        self.notes.capacity() * size_of::<Key>() + self.texts.capacity()
    }

    /// Discards the queued texts and releases their memory.
    pub(super) fn release(&mut self, held: &mut HeldMemory<'_>) {
        held.give_back(self.bytes() as u64);
        *self = PendingTexts::default();
    }

    /// Grows an empty queue to about the size of its table, if memory is free.
    fn free_capacity(&mut self, hashed: HashedKey<'_>, table_bytes: usize, held: &mut HeldMemory<'_>) {
        let wanted = (table_bytes / size_of::<Key>()).clamp(NOTES_MIN, NOTES_MAX);
        // The ends of all queues are written to in turn. If all had the same length, they would map to the same sets of
        // the L1 cache, which hold few lines each.
        let wanted = wanted - wanted * hashed.bin() / (2 * BINS);
        let old = self.notes.capacity();
        if wanted >= 2 * old && held.take_if_free((wanted * size_of::<Key>()) as u64) {
            held.give_back((old * size_of::<Key>()) as u64);
            self.notes = Vec::with_capacity(wanted);
        }
        let wanted = (table_bytes / 2).clamp(TEXT_BYTES_MIN, TEXT_BYTES_MAX);
        let old = self.texts.capacity();
        let is_of_use = hashed.is_long() && hashed.len() <= wanted;
        if is_of_use && wanted >= 2 * old && held.take_if_free(wanted as u64) {
            held.give_back(old as u64);
            self.texts = String::with_capacity(wanted);
        }
    }
}
