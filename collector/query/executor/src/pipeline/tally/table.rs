//! A hash table of texts and their counts.
//!
//! Most texts are short, and a short one is its own [`Key`], stored in the table: finding it takes one memory access
//! and a comparison of two words. The key of a longer text holds its hash and its offset.

use crate::scan::HeldMemory;
use basics::{Reservation, TextHash};
use filter::Stop;
use std::hint::black_box;

/// Texts, each with its count. All operations on one table must use the same [`Hash`].
#[derive(Debug, Default)]
pub(super) struct Table {
    /// A table with open addressing. Its length is a power of two, and at least a quarter of it is free.
    slots: Vec<Slot>,
    used: usize,
    /// The highest count.
    most: u64,
    /// The long texts, concatenated.
    texts: String,
    /// The memory of all of it.
    memory: Option<Reservation>,
}

/// A key and its count; zeros in a free slot. A new table of structs would have to be initialized, whereas the
/// allocator knows that fresh memory is zero.
type Slot = [u64; 3];
const LOW: usize = 0;
const HIGH: usize = 1;
const COUNT: usize = 2;

/// A text in two words.
///
/// A short one holds its bytes, then zeros, then its length plus one. A long one has its hash in `low`; `high` has its
/// offset among other texts (32 bits), its length (24 bits) and [`LONG`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Key {
    low: u64,
    high: u64,
}

const SHORT_BYTES_MAX: usize = 15;
const KIND_SHIFT: u32 = 56;
const LENGTH_SHIFT: u32 = 32;
const LENGTH_MAX: u64 = (1 << (KIND_SHIFT - LENGTH_SHIFT)) - 1;
const LONG: u64 = 0xFF;
/// Kind and length of a long text.
const LONG_MASK: u64 = !0 << LENGTH_SHIFT;

/// What keys are hashed with.
#[derive(Debug)]
pub(super) struct Hash {
    long: TextHash,
    seeds: [u64; 3],
}

/// A key, and the hash that chooses its table and its slot there.
#[derive(Debug, Clone, Copy)]
pub(super) struct HashedKey<'a> {
    /// A long text has no offset yet.
    key: Key,
    hash: u64,
    text: &'a str,
}

const SLOTS_MIN: usize = 64;
const TEXT_BYTES_MIN: usize = 1_024;
/// How many memory locations are prefetched at a time.
const REACH: usize = 128;

impl Default for Hash {
    fn default() -> Self {
        let long = TextHash::default();
        // The seeds are as unpredictable as the hash of texts.
        let seeds = ["low", "high", "both"].map(|name| long.hash(name));
        Hash { long, seeds }
    }
}

impl Hash {
    /// Hashes a text for counting; `None` if it is too long.
    #[inline]
    pub(super) fn hash<'a>(&self, text: &'a str) -> Option<HashedKey<'a>> {
        if let Some(key) = Key::from_short(text.as_bytes()) {
            return Some(HashedKey { key, hash: self.for_key(key), text });
        }
        let length = u64::try_from(text.len()).ok().filter(|length| *length <= LENGTH_MAX)?;
        let hash = self.long.hash(text);
        let key = Key { low: hash, high: LONG << KIND_SHIFT | length << LENGTH_SHIFT };
        Some(HashedKey { key, hash, text })
    }

    /// The key of a short text, and the number of its table; `None` for a long one.
    #[inline]
    pub(super) fn for_short(&self, text: &str) -> Option<(Key, usize)> {
        let key = Key::from_short(text.as_bytes())?;
        Some((key, bin(self.for_key(key))))
    }

    /// The hash of a text by its key.
    #[inline]
    fn for_key(&self, key: Key) -> u64 {
        if key.is_long() {
            return key.low;
        }
        let [low, high, both] = self.seeds;
        folded(folded(key.low ^ low, key.high ^ high), both)
    }
}

/// Both halves of the product of two numbers in one.
#[inline]
#[expect(clippy::cast_possible_truncation, reason = "the other half is there as well")]
fn folded(left: u64, right: u64) -> u64 {
    let product = u128::from(left).wrapping_mul(u128::from(right));
    product as u64 ^ (product >> u64::BITS) as u64
}

impl Key {
    #[inline]
    fn from_short(bytes: &[u8]) -> Option<Key> {
        let length = bytes.len();
        // The last bytes may overlap the first ones, which are the same then.
        let (low, high) = match length {
            8 => (u64::from_le_bytes(*bytes.first_chunk()?), 0),
            9..=SHORT_BYTES_MAX => {
                let first = u64::from_le_bytes(*bytes.first_chunk()?);
                let last = u64::from_le_bytes(*bytes.last_chunk()?);
                (first, last >> ((16 - length) * 8))
            }
            4..8 => {
                let first = u64::from(u32::from_le_bytes(*bytes.first_chunk()?));
                let last = u64::from(u32::from_le_bytes(*bytes.last_chunk()?));
                (first | last << ((length - 4) * 8), 0)
            }
            1..4 => {
                let at = |index: usize| u64::from(bytes[index]) << (index * 8);
                (at(0) | at(length / 2) | at(length - 1), 0)
            }
            0 => (0, 0),
            _ => return None,
        };
        Some(Key { low, high: high | (length as u64 + 1) << KIND_SHIFT })
    }

    fn is_long(self) -> bool {
        self.high >> KIND_SHIFT == LONG
    }

    /// The key with another offset; `None` if that is too large.
    fn beginning_at(self, start: usize) -> Option<Key> {
        let start = u64::from(u32::try_from(start).ok()?);
        Some(Key { low: self.low, high: self.high & LONG_MASK | start })
    }

    fn length(self) -> usize {
        let kind = self.high >> KIND_SHIFT;
        let length = if kind == LONG { (self.high >> LENGTH_SHIFT) & LENGTH_MAX } else { kind - 1 };
        usize::try_from(length).expect("it is in memory")
    }

    /// The long text at its offset in `texts`.
    fn long_text(self, texts: &str) -> &str {
        let start = usize::try_from(self.high & !LONG_MASK).expect("it is in memory");
        &texts[start..start + self.length()]
    }
}

impl HashedKey<'_> {
    /// The first bits of the hash, which are not used within a table.
    pub(super) fn bin(&self) -> usize {
        bin(self.hash)
    }

    pub(super) fn len(&self) -> usize {
        self.text.len()
    }

    pub(super) fn is_long(&self) -> bool {
        self.key.is_long()
    }

    /// A key that outlives the borrowed text; a long text is appended to `texts`, within its capacity.
    #[inline]
    pub(super) fn note(&self, texts: &mut String) -> Option<Key> {
        if !self.key.is_long() {
            return Some(self.key);
        }
        let has_capacity = self.text.len() <= texts.capacity() - texts.len();
        let key = self.key.beginning_at(texts.len())?;
        if !has_capacity {
            return None;
        }
        texts.push_str(self.text);
        Some(key)
    }
}

/// A text as it is stored in a table.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StoredText<'a> {
    key: Key,
    texts: &'a str,
}

/// A buffer for a text that is stored in a slot.
pub(crate) type TextBuffer = [u8; 16];

impl<'a> StoredText<'a> {
    /// Its length in bytes.
    pub(crate) fn len(&self) -> usize {
        self.key.length()
    }

    /// The text, assembled in `buffer` if necessary.
    pub(crate) fn text(self, buffer: &'a mut TextBuffer) -> &'a str {
        if self.key.is_long() {
            return self.key.long_text(self.texts);
        }
        buffer[..8].copy_from_slice(&self.key.low.to_le_bytes());
        buffer[8..].copy_from_slice(&self.key.high.to_le_bytes());
        std::str::from_utf8(&buffer[..self.len()]).expect("it was a text")
    }
}

impl Table {
    /// The highest count in it, zero when it is empty.
    pub(super) fn most(&self) -> u64 {
        self.most
    }

    /// The texts and their counts, in no order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (StoredText<'_>, u64)> {
        let taken = self.slots.iter().filter(|slot| slot[COUNT] > 0);
        taken
            .map(|slot| (StoredText { key: Key { low: slot[LOW], high: slot[HIGH] }, texts: &self.texts }, slot[COUNT]))
    }

    /// Its memory.
    pub(super) fn bytes(&self) -> usize {
        self.slots.len() * size_of::<Slot>() + self.texts.capacity()
    }

    /// Its memory with one more text.
    pub(super) fn bytes_with(&self, hashed: HashedKey<'_>) -> usize {
        let slots = if self.is_full() { self.slots.len() * 2 } else { self.slots.len() };
        let text_bytes = if hashed.is_long() { hashed.len() } else { 0 };
        slots * size_of::<Slot>() + self.texts.len() + text_bytes
    }

    /// Counts a text. On failure nothing is counted.
    #[inline]
    pub(super) fn add(
        &mut self,
        hashed: HashedKey<'_>,
        count: u64,
        hash: &Hash,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        if hashed.is_long() {
            self.add_long(hashed.key, hashed.text, count, hash, held)
        } else {
            self.add_short(hashed.key, hashed.hash, count, hash, held)
        }
    }

    /// Counts queued texts, once each; `texts` holds the long ones. A failure reports how many were counted.
    pub(super) fn add_noted(
        &mut self,
        noted: &[Key],
        texts: &str,
        hash: &Hash,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), (usize, Stop)> {
        if noted.len() * 4 >= self.slots.len() {
            // Most of the table will be needed, and it loads fastest in order. Two slots are smaller than a cache line.
            black_box(self.slots.iter().step_by(2).fold(0, |seen, slot| seen ^ slot[HIGH]));
        }
        let mut hashes = [0; REACH];
        for (turn, noted) in noted.chunks(REACH).enumerate() {
            self.reach_for(noted, hash, &mut hashes);
            for (number, (key, key_hash)) in noted.iter().zip(hashes).enumerate() {
                let added = if key.is_long() {
                    self.add_long(*key, key.long_text(texts), 1, hash, held)
                } else {
                    self.add_short(*key, key_hash, 1, hash, held)
                };
                added.map_err(|stop| (turn * REACH + number, stop))?;
            }
        }
        Ok(())
    }

    /// Reads the slots where texts will be looked up, independently of each other, so that the cache misses overlap.
    fn reach_for(&self, noted: &[Key], hash: &Hash, hashes: &mut [u64; REACH]) {
        let mask = self.slots.len().saturating_sub(1);
        let mut seen = 0;
        for (key, key_hash) in noted.iter().zip(hashes) {
            *key_hash = hash.for_key(*key);
            seen ^= self.slots.get(position(*key_hash, mask)).map_or(0, |slot| slot[HIGH]);
        }
        black_box(seen);
    }

    #[inline]
    fn add_short(
        &mut self,
        key: Key,
        key_hash: u64,
        count: u64,
        hash: &Hash,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        if self.is_full() {
            self.grow(hash, held)?;
        }
        let mask = self.slots.len() - 1;
        let mut index = position(key_hash, mask);
        loop {
            let slot = &mut self.slots[index];
            if slot[LOW] == key.low && slot[HIGH] == key.high {
                slot[COUNT] += count;
                self.most = self.most.max(slot[COUNT]);
                return Ok(());
            }
            if slot[COUNT] == 0 {
                *slot = [key.low, key.high, count];
                self.used += 1;
                self.most = self.most.max(count);
                return Ok(());
            }
            index = (index + 1) & mask;
        }
    }

    fn add_long(
        &mut self,
        key: Key,
        text: &str,
        count: u64,
        hash: &Hash,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        if self.is_full() {
            self.grow(hash, held)?;
        }
        let mask = self.slots.len() - 1;
        let mut index = position(key.low, mask);
        loop {
            let slot = &mut self.slots[index];
            if slot[COUNT] == 0 {
                break;
            }
            let known = Key { low: slot[LOW], high: slot[HIGH] };
            let may_be = known.low == key.low && known.high & LONG_MASK == key.high & LONG_MASK;
            if may_be && known.long_text(&self.texts) == text {
                slot[COUNT] += count;
                self.most = self.most.max(slot[COUNT]);
                return Ok(());
            }
            index = (index + 1) & mask;
        }
        let key = key.beginning_at(self.texts.len()).ok_or(Stop::OUT_OF_MEMORY)?;
        self.free_capacity(text.len(), held)?;
        self.slots[index] = [key.low, key.high, count];
        self.texts.push_str(text);
        self.used += 1;
        self.most = self.most.max(count);
        Ok(())
    }

    fn is_full(&self) -> bool {
        self.used * 4 >= self.slots.len() * 3
    }

    /// Doubles the table.
    #[cold]
    fn grow(&mut self, hash: &Hash, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let count = (self.slots.len() * 2).max(SLOTS_MIN);
        self.charge(count * size_of::<Slot>(), held)?;
        let mut slots: Vec<Slot> = vec![[0; 3]; count];
        for slot in self.slots.iter().filter(|slot| slot[COUNT] > 0) {
            let mut index = position(hash.for_key(Key { low: slot[LOW], high: slot[HIGH] }), count - 1);
            while slots[index][COUNT] > 0 {
                index = (index + 1) & (count - 1);
            }
            slots[index] = *slot;
        }
        self.slots = slots;
        self.settle_charge();
        Ok(())
    }

    fn free_capacity(&mut self, bytes: usize, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let needed = self.texts.len() + bytes;
        if needed > self.texts.capacity() {
            let old = self.texts.capacity();
            let new = needed.max(old + old / 2).max(TEXT_BYTES_MIN);
            self.charge(new, held)?;
            self.texts.reserve_exact(new - self.texts.len());
            self.settle_charge();
        }
        Ok(())
    }

    /// Reserves memory that is about to be allocated, on top of the current amount.
    fn charge(&mut self, bytes: usize, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        held.take(bytes as u64)?;
        let taken = held.split(bytes as u64);
        match &mut self.memory {
            Some(memory) => memory.absorb(taken),
            none => *none = Some(taken),
        }
        Ok(())
    }

    /// Releases the reservation for freed memory.
    fn settle_charge(&mut self) {
        let bytes = self.bytes() as u64;
        if let Some(memory) = &mut self.memory {
            memory.shrink_to(bytes);
        }
    }
}

/// The number of the table of a text.
#[inline]
fn bin(hash: u64) -> usize {
    usize::from(hash.to_be_bytes()[0])
}

/// The first slot to probe, under a mask.
#[inline]
#[expect(clippy::cast_possible_truncation, reason = "the first bits choose the table")]
fn position(hash: u64, mask: usize) -> usize {
    hash as usize & mask
}
