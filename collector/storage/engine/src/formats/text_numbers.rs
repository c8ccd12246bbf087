//! Numbers texts in order of appearance, optimised for texts that mostly repeat.
//!
//! A row group has each text of its attributes hundreds of times. Hashing all bytes and comparing them with a text
//! elsewhere in memory costs thirty nanoseconds each time. So recent texts are cached by their length and their first
//! and last eight bytes, which cover all of a short text. A miss is looked up in a table whose hash resists chosen
//! collisions.

use basics::TextHash;
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::hash::{Hash, Hasher};

/// Numbers of the distinct texts so far.
#[derive(Debug, Default)]
pub(crate) struct TextNumbers<'a> {
    known: HashMap<Text<'a>, u32, TextHash>,
    /// Allocated when a text first repeats: a column without values, or with few records, does not need it.
    recent: Vec<Recent<'a>>,
}

/// The size of that cache. The ends of a text determine its slot.
const RECENT: usize = 2048;
const _: () = assert!(RECENT.is_power_of_two());

#[derive(Debug, Clone, Copy)]
struct Recent<'a> {
    ends: Ends,
    text: &'a [u8],
    number: u32,
}

/// The length of a text, and its first and last bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Ends {
    length: usize,
    first: u64,
    last: u64,
}

/// No text is this long.
const NOTHING: Ends = Ends { length: usize::MAX, first: 0, last: 0 };
const END_BYTES: usize = 8;

impl<'a> TextNumbers<'a> {
    /// How many there are.
    pub(crate) fn count(&self) -> usize {
        self.known.len()
    }

    /// The number of a text, and whether it is a new one.
    #[inline]
    pub(crate) fn number(&mut self, text: &'a [u8]) -> (u32, bool) {
        let ends = Ends::from_text(text);
        let index = ends.position();
        // The ends cover all of a short text, so no bytes are compared. For two empty texts, whose pointers may dangle,
        // the comparison alone takes about 80 ns on processors with masked loads.
        if let Some(recent) = self.recent.get(index)
            && recent.ends == ends
            && (ends.are_all() || recent.text == text)
        {
            return (recent.number, false);
        }
        self.look_up(text, ends, index)
    }

    fn look_up(&mut self, text: &'a [u8], ends: Ends, index: usize) -> (u32, bool) {
        let next = u32::try_from(self.known.len()).expect("a row group has fewer than 2^32 records");
        let (number, is_new) = match self.known.entry(Text(text)) {
            Entry::Occupied(known) => (*known.get(), false),
            Entry::Vacant(index) => (*index.insert(next), true),
        };
        if self.recent.is_empty() && !is_new {
            self.recent = vec![Recent { ends: NOTHING, text: &[], number: 0 }; RECENT];
        }
        if let Some(recent) = self.recent.get_mut(index) {
            *recent = Recent { ends, text, number };
        }
        (number, is_new)
    }
}

impl Ends {
    #[inline]
    pub(crate) fn from_text(text: &[u8]) -> Ends {
        let (first, last) = match (text.first_chunk::<END_BYTES>(), text.last_chunk::<END_BYTES>()) {
            (Some(first), Some(last)) => (u64::from_le_bytes(*first), u64::from_le_bytes(*last)),
            _ => (short(text), 0),
        };
        Ends { length: text.len(), first, last }
    }

    /// True when they cover the whole text.
    #[inline]
    pub(crate) fn are_all(&self) -> bool {
        self.length <= 2 * END_BYTES
    }

    /// A hash of 16 bits, of these ends of `text` and of its middle. It does not resist chosen collisions.
    #[inline]
    pub(crate) fn hash_with_middle(&self, text: &[u8]) -> usize {
        let middle = text[text.len() / 2..].first_chunk().map_or(0, |middle| u64::from_le_bytes(*middle));
        let [high, low, ..] = [self.first, middle, self.last, 0]
            .into_iter()
            .fold(self.length as u64, |hash: u64, word: u64| {
                (hash.rotate_left(29) ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15)
            })
            .to_be_bytes();
        u16::from_be_bytes([high, low]).into()
    }

    /// The cache slot of a text with these ends.
    #[inline]
    fn position(&self) -> usize {
        let mixed = (self.first ^ self.last.rotate_left(32) ^ self.length as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        usize::try_from(mixed >> (u64::BITS - RECENT.trailing_zeros())).unwrap_or(0)
    }
}

/// All of a text of fewer than eight bytes.
#[inline]
fn short(text: &[u8]) -> u64 {
    match (text.first_chunk::<4>(), text.last_chunk::<4>()) {
        (Some(first), Some(last)) => {
            u64::from(u32::from_le_bytes(*first)) | u64::from(u32::from_le_bytes(*last)) << u32::BITS
        }
        _ => text.iter().fold(0, |short, byte| short << 8 | u64::from(*byte)),
    }
}

/// Hashed by its bytes alone.
#[derive(Debug, PartialEq, Eq)]
struct Text<'a>(&'a [u8]);

impl Hash for Text<'_> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write(self.0);
    }
}

#[cfg(test)]
mod tests;
