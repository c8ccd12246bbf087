//! Hash maps whose keys are values, or lists of values.
//!
//! A key is the bytes of its values, each after a tag for its type, padded with zeros to [`SHORT_BYTES`]. Two keys are equal
//! exactly when their values are the same. Keys are never stored.
//!
//! Start at [`in_batches`].

use super::cell::{Cell, CellRef};
use crate::scan::HeldMemory;
use filter::Stop;
use hashbrown::hash_table::Entry;
use hashbrown::{DefaultHashBuilder, HashTable};
use model::Value;
use std::hash::BuildHasher;
use std::hint::black_box;

const MISSING: u8 = 1;
const TIME: u8 = 2;
const DURATION: u8 = 3;
const BOOL: u8 = 4;
const INT: u8 = 5;
const DOUBLE: u8 = 6;
const TRACE_ID: u8 = 7;
const SPAN_ID: u8 = 8;
const STR: u8 = 9;
const TEXT_FORM: u8 = 10;
/// Ends a text. UTF-8 never contains it.
const END: u8 = 0xff;

/// A key of this length is stored in its slot, so a look-up follows no pointer.
const SHORT_BYTES: usize = size_of::<Key>();
/// The key of no values.
pub(super) const EMPTY_KEY: &[u8] = &[0; SHORT_BYTES];
/// A smaller map is likely to be in the processor's caches.
const PREFETCHED_KEYS_MIN: usize = 4_096;
/// Keys are encoded ahead until they take this much.
const BATCH_BYTES: usize = 8 * 1_024;

/// A map that charges its memory. Each map has its own random seed.
#[derive(Debug, Default)]
pub(super) struct KeyMap<V> {
    hasher: DefaultHashBuilder,
    table: HashTable<(Key, V)>,
    long_keys: Vec<Box<[u8]>>,
}

/// A short key, or three words for a long one: [`LONG`], its hash and its index in `long_keys`.
///
/// An enum would be written in unaligned pieces, and each insert would then wait for the cache miss of the one before.
type Key = [[u8; 8]; 3];
/// No key begins like this.
const LONG: [u8; 8] = [END; 8];

impl<V> KeyMap<V> {
    pub(super) fn len(&self) -> usize {
        self.table.len()
    }

    /// Removes all entries, and releases their memory.
    pub(super) fn release(&mut self, held: &mut HeldMemory<'_>) {
        let table = std::mem::take(&mut self.table);
        let long_keys = std::mem::take(&mut self.long_keys);
        let key_bytes: usize = long_keys.iter().map(|key| key.len().next_multiple_of(16)).sum();
        held.give_back((table.allocation_size() + long_keys.capacity() * size_of::<Box<[u8]>>() + key_bytes) as u64);
    }

    /// The entries, in no order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&[u8], &V)> {
        self.table.iter().map(|(key, value)| (key_bytes(key, &self.long_keys), value))
    }

    #[inline(always)]
    pub(super) fn get_mut(&mut self, key: &[u8]) -> Option<&mut V> {
        let hash = hash(&self.hasher, key);
        let found = match <&[u8; SHORT_BYTES]>::try_from(key) {
            Ok(key) => self.table.find_mut(hash, |(known, _)| known.as_flattened() == key),
            Err(_) => self.table.find_mut(hash, |(known, _)| key_bytes(known, &self.long_keys) == key),
        };
        found.map(|(_, value)| value)
    }

    /// Inserts a key that is not in the map.
    pub(super) fn insert_new(&mut self, key: &[u8], value: V, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let rehash = |(key, _): &(Key, V)| match key {
            [LONG, hash, _] => u64::from_ne_bytes(*hash),
            short => hash(&self.hasher, short.as_flattened()),
        };
        if self.table.len() == self.table.capacity() {
            let old = self.table.allocation_size();
            let new_max = (2 * old).max(8 * size_of::<(Key, V)>());
            held.take(new_max as u64)?;
            self.table.reserve(1, rehash);
            held.give_back((old + new_max).saturating_sub(self.table.allocation_size()) as u64);
        }
        let hash = hash(&self.hasher, key);
        let stored = if let (&[first, second, third], []) = key.as_chunks() {
            [first, second, third]
        } else {
            held.reserve(&mut self.long_keys, 1)?;
            held.take(key.len().next_multiple_of(16) as u64)?;
            self.long_keys.push(key.into());
            [LONG, hash.to_ne_bytes(), (self.long_keys.len() as u64 - 1).to_ne_bytes()]
        };
        // Unlike `insert_unique`, this is inlined, so the key goes straight into its slot.
        if let Entry::Vacant(slot) = self.table.entry(hash, |_| false, rehash) {
            slot.insert((stored, value));
        }
        Ok(())
    }
}

impl KeyMap<()> {
    #[inline(always)]
    pub(super) fn insert(&mut self, key: &[u8], held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        if self.get_mut(key).is_some() { Ok(()) } else { self.insert_new(key, (), held) }
    }
}

/// Loads the slots of keys that are about to be looked up. The loop that reads them is short, so its cache misses overlap.
pub(super) fn prefetch<'a, V: 'a>(keys: impl Iterator<Item = (&'a KeyMap<V>, &'a [u8])>) {
    let mut slots = Vec::with_capacity(keys.size_hint().0);
    for (map, key) in keys {
        if map.len() >= PREFETCHED_KEYS_MIN
            && let Some(slot) = map.table.find(hash(&map.hasher, key), |_| true)
        {
            slots.push(slot);
        }
    }
    black_box(slots.iter().fold(0, |seen, (key, _)| seen ^ key[0][0] ^ key[2][0]));
}

/// Encodes the cells of each of `numbers`, and passes the numbers with their keys to `each`, some at a time.
#[inline(never)]
pub(super) fn in_batches<'a, C: IntoIterator<Item = &'a CellRef<'a>>>(
    mut numbers: impl Iterator<Item = usize>,
    cells: impl Fn(usize) -> C,
    mut each: impl FnMut(&[(usize, &[u8])]) -> Result<(), Stop>,
) -> Result<(), Stop> {
    let mut bytes = Vec::with_capacity(2 * BATCH_BYTES);
    let mut keys = Vec::with_capacity(BATCH_BYTES / SHORT_BYTES);
    loop {
        while bytes.len() < BATCH_BYTES
            && let Some(number) = numbers.next()
        {
            let start = bytes.len();
            for cell in cells(number) {
                encode(cell, &mut bytes);
            }
            keys.push((number, start..bytes.len().max(start + SHORT_BYTES)));
            bytes.extend_from_slice(&[0; SHORT_BYTES]);
        }
        if keys.is_empty() {
            return Ok(());
        }
        each(&keys.drain(..).map(|(number, key)| (number, &bytes[key])).collect::<Vec<_>>())?;
        bytes.clear();
    }
}

/// The values of a key.
pub(super) fn decode(mut key: &[u8]) -> impl Iterator<Item = Cell> {
    std::iter::from_fn(move || {
        let key = &mut key;
        let cell = match *key.split_off_first()? {
            MISSING => CellRef::Missing,
            TIME => CellRef::Time(i64::from_le_bytes(take(key)?)),
            DURATION => CellRef::Duration(i64::from_le_bytes(take(key)?)),
            BOOL => CellRef::Bool(take(key)? != [0]),
            INT => CellRef::Int(i64::from_le_bytes(take(key)?)),
            DOUBLE => CellRef::Double(f64::from_le_bytes(take(key)?)),
            TRACE_ID => CellRef::TraceId(take(key)?),
            SPAN_ID => CellRef::SpanId(take(key)?),
            STR => CellRef::Str(take_text(key)?),
            TEXT_FORM => {
                let text = take_text(key)?;
                return Some(Cell::Value(Value::parse_text_form(text).unwrap_or_else(|| Value::Str(text.into()))));
            }
            _ => return None,
        };
        Some(cell.to_cell())
    })
}

#[inline(always)]
fn hash(hasher: &DefaultHashBuilder, key: &[u8]) -> u64 {
    match (key.len(), key.first_chunk(), key.last_chunk()) {
        (SHORT_BYTES, Some(first), Some(last)) => {
            hasher.hash_one((u128::from_le_bytes(*first), u64::from_le_bytes(*last)))
        }
        _ => hasher.hash_one(key),
    }
}

fn key_bytes<'a>(key: &'a Key, long_keys: &'a [Box<[u8]>]) -> &'a [u8] {
    match key {
        [LONG, _, index] => &long_keys[usize::try_from(u64::from_ne_bytes(*index)).expect("it was an index")],
        short => short.as_flattened(),
    }
}

#[inline(always)]
fn encode(cell: &CellRef<'_>, key: &mut Vec<u8>) {
    match *cell {
        CellRef::Missing => key.push(MISSING),
        CellRef::Time(nanos) => put(key, TIME, nanos.to_le_bytes()),
        CellRef::Duration(nanos) => put(key, DURATION, nanos.to_le_bytes()),
        CellRef::Bool(flag) => put(key, BOOL, [flag.into()]),
        CellRef::Int(number) => put(key, INT, number.to_le_bytes()),
        CellRef::Double(number) if number.is_nan() => put(key, DOUBLE, f64::NAN.to_le_bytes()),
        CellRef::Double(number) => put(key, DOUBLE, number.to_le_bytes()),
        CellRef::TraceId(id) => put(key, TRACE_ID, id),
        CellRef::SpanId(id) => put(key, SPAN_ID, id),
        CellRef::Str(text) => put_text(key, STR, text),
        CellRef::Other(value) => put_text(key, TEXT_FORM, &value.to_string()),
    }
}

#[inline(always)]
fn put<const BYTES: usize>(key: &mut Vec<u8>, tag: u8, bytes: [u8; BYTES]) {
    key.push(tag);
    key.extend_from_slice(&bytes);
}

#[inline(always)]
fn put_text(key: &mut Vec<u8>, tag: u8, text: &str) {
    key.push(tag);
    key.extend_from_slice(text.as_bytes());
    key.push(END);
}

fn take<const BYTES: usize>(key: &mut &[u8]) -> Option<[u8; BYTES]> {
    key.split_off(..BYTES)?.try_into().ok()
}

fn take_text<'k>(key: &mut &'k [u8]) -> Option<&'k str> {
    let length = key.iter().position(|byte| *byte == END)?;
    str::from_utf8(&key.split_off(..=length)?[..length]).ok()
}
