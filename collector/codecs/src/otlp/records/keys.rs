//! The dictionary of attribute keys of a batch.
//!
//! Records of one program carry the same keys in the same order, so the key that followed last time is compared
//! first; when the guess fails, a cache is checked, and then the index.
//! The index is a tree: no choice of keys makes it slow.

use crate::limits::KEYS_REMEMBERED;
use crate::protobuf::text;
use std::collections::BTreeMap;

/// Numbers keys in order of appearance.
#[derive(Default)]
pub(super) struct KeyTable {
    numbers: BTreeMap<Box<str>, u32>,
    /// The key that followed each key last time, by number of that key plus one; at 0 the first of a record.
    followers: Vec<u32>,
    /// The numbers of recent keys, by [`key_location`]. Allocated when a key is first found in the index.
    recent: Vec<u32>,
    /// The index in `followers` of the previous key.
    last_position: usize,
}

/// No key has this number.
const UNKNOWN: u32 = u32::MAX;

impl KeyTable {
    /// The next key is the first one of a record.
    #[inline]
    pub(super) fn start_record(&mut self) {
        self.last_position = 0;
    }

    /// The number of `key` in `keys`. A new key is appended.
    #[inline]
    pub(super) fn number(&mut self, key: &[u8], keys: &mut Vec<Box<str>>) -> u32 {
        let guess = self.followers.get(self.last_position).copied().unwrap_or(UNKNOWN);
        let index = guess as usize;
        if keys.get(index).is_some_and(|known| is_same_key(known.as_bytes(), key)) {
            self.last_position = index + 1;
            return guess;
        }
        self.look_up(key, keys)
    }

    fn look_up(&mut self, key: &[u8], keys: &mut Vec<Box<str>>) -> u32 {
        let index = key_location(key);
        let recent = self
            .recent
            .get(index)
            .copied()
            .filter(|number| keys.get(*number as usize).is_some_and(|known| is_same_key(known.as_bytes(), key)));
        let number = recent.unwrap_or_else(|| self.search(key, keys));
        if let Some(recent) = self.recent.get_mut(index) {
            *recent = number;
        }
        if self.followers.len() <= keys.len() {
            self.followers.resize(keys.len() + 1, UNKNOWN);
        }
        if let Some(follower) = self.followers.get_mut(self.last_position) {
            *follower = number;
        }
        self.last_position = number as usize + 1;
        number
    }

    fn search(&mut self, key: &[u8], keys: &mut Vec<Box<str>>) -> u32 {
        let key = text::escaped(key);
        if let Some(number) = self.numbers.get(&*key) {
            self.recent.resize(KEYS_REMEMBERED, UNKNOWN);
            return *number;
        }
        let number = u32::try_from(keys.len()).expect("a request is too short to hold 2^32 keys");
        let key: Box<str> = key.into();
        keys.push(key.clone());
        self.numbers.insert(key, number);
        number
    }
}

/// The cache slot of a key. Mixes its length, its first and its last eight bytes, which tells real keys apart.
#[inline]
pub(super) fn key_location(key: &[u8]) -> usize {
    let (first, last) = if key.len() >= 8 {
        (read_word(key.first_chunk()), read_word(key.last_chunk()))
    } else {
        (key.iter().fold(0u64, |word, byte| word << 8 | u64::from(*byte)), 0)
    };
    let mixed = (first ^ last.rotate_left(23) ^ key.len() as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let [high, low, ..] = mixed.to_be_bytes();
    usize::from(u16::from_be_bytes([high, low])) % KEYS_REMEMBERED
}

/// Reads a little-endian word, or zero if there is none.
fn read_word(bytes: Option<&[u8; 8]>) -> u64 {
    bytes.map_or(0, |bytes| u64::from_le_bytes(*bytes))
}

/// Compares two keys. Those of usual lengths are compared inline, by two pieces that may overlap.
#[inline(always)]
pub(super) fn is_same_key(left: &[u8], right: &[u8]) -> bool {
    #[inline(always)]
    fn has_same_ends<const BYTES: usize>(left: &[u8], right: &[u8]) -> bool {
        left.first_chunk::<BYTES>() == right.first_chunk() && left.last_chunk::<BYTES>() == right.last_chunk()
    }
    left.len() == right.len()
        && match left.len() {
            4..8 => has_same_ends::<4>(left, right),
            8..16 => has_same_ends::<8>(left, right),
            16..=32 => has_same_ends::<16>(left, right),
            _ => left == right,
        }
}
