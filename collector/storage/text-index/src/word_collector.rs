//! Collects the distinct word keys and the letter trigrams of a row group's texts.
//!
//! Always true: the result is that of [`for_each_word_key`], [`for_each_key_in_variables`] and
//! [`LetterTrigrams::insert`]. This is their fast path for ASCII without escapes, which nearly all texts are.

use crate::letter_trigrams::LetterTrigrams;
use crate::plain_text::{LANE_BYTES, PlainText};
use crate::splitter::Split;
use crate::word_keys::{
    for_each_key_behind_escapes, for_each_key_in_variables, for_each_word_key, key_of_ascii_word, key_of_short_word,
};
use std::mem;
use std::ops::Range;

/// Slots of the table of recent keys: 32 KiB, which stay in the processor's cache.
const RECENT: usize = 4096;
/// Bits of a key that one pass of the sort orders by.
const DIGIT_BITS: u32 = 11;
const DIGITS: usize = 1 << DIGIT_BITS;

/// The words and letters of the texts so far. It reuses its buffers.
#[derive(Debug, Default)]
pub struct WordCollector {
    plain: PlainText,
    found: FoundWords,
    /// The keys that were taken last, and scratch space for sorting them.
    sorted: Vec<u64>,
}

#[derive(Debug)]
struct FoundWords {
    /// In order of appearance, with duplicates.
    keys: Vec<u64>,
    /// Keys that are among those, each in the slot that its low bits name. An empty slot holds a number that cannot
    /// belong there.
    recent: Box<[u64; RECENT]>,
    letters: LetterTrigrams,
}

impl WordCollector {
    /// A collector without words.
    pub fn new() -> WordCollector {
        WordCollector::default()
    }

    /// Adds the words and the letters of a text.
    pub fn add_text(&mut self, text: &str) {
        if self.plain.read(text.as_bytes()) && !self.plain.has_escapes() {
            self.plain.for_each_word(|word| self.found.add::<true>(text, &self.plain, word));
            return;
        }
        self.found.letters.insert(text);
        for_each_word_key(text, &mut |key| self.found.add_key(key));
    }

    /// Adds the words of a text, but not its letters.
    pub fn add_words(&mut self, text: &str) {
        if self.plain.read(text.as_bytes()) && !self.plain.has_escapes() {
            self.plain.for_each_word(|word| self.found.add::<false>(text, &self.plain, word));
            return;
        }
        for_each_word_key(text, &mut |key| self.found.add_key(key));
    }

    /// Adds the words and the letters of a message's variables.
    pub fn add_variables(&mut self, split: Split<'_>) {
        let Some(plain) = split.plain else {
            for variable in split.variables() {
                self.found.letters.insert(variable);
            }
            for_each_key_in_variables(split, &mut |key| self.found.add_key(key));
            return;
        };
        for variable in split.ranges {
            self.found.add::<true>(split.text(), plain, variable.clone());
        }
        if plain.has_escapes() {
            for_each_key_behind_escapes(split, &mut |key| self.found.add_key(key));
        }
    }

    /// Adds the key of one word.
    #[inline]
    pub fn add_key(&mut self, key: u64) {
        self.found.add_key(key);
    }

    /// Returns the letters that were added, and forgets them.
    pub fn take_letters(&mut self) -> LetterTrigrams {
        mem::take(&mut self.found.letters)
    }

    /// Returns the keys that were added, sorted and distinct, and forgets them.
    pub fn take_keys(&mut self) -> &[u64] {
        let keys = &mut self.found.keys;
        let scratch = &mut self.sorted;
        // Keys are uniform, so their highest 22 bits order nearly all of them.
        scratch.resize(keys.len(), 0);
        order_by_digit(keys, scratch, u64::BITS - 2 * DIGIT_BITS);
        order_by_digit(scratch, keys, u64::BITS - DIGIT_BITS);
        let share_high_bits = |left: &u64, right: &u64| (left ^ right).leading_zeros() >= 2 * DIGIT_BITS;
        for run in keys.chunk_by_mut(share_high_bits) {
            run.sort_unstable();
        }
        keys.dedup();
        mem::swap(keys, scratch);
        self.found.forget_keys();
        &self.sorted
    }
}

impl Default for FoundWords {
    fn default() -> FoundWords {
        let mut found = FoundWords { keys: Vec::new(), recent: Box::new([0; RECENT]), letters: LetterTrigrams::new() };
        found.forget_keys();
        found
    }
}

impl FoundWords {
    /// Adds a word of a plain text, or the five words of a UUID.
    #[inline(always)]
    fn add<const WITH_LETTERS: bool>(&mut self, text: &str, plain: &PlainText, word: Range<usize>) {
        if word.len() > LANE_BYTES {
            self.add_long(&text[word], WITH_LETTERS);
            return;
        }
        let folded = plain.short_folded(word);
        self.add_key(key_of_short_word(folded));
        if WITH_LETTERS {
            self.letters.insert_short_word(folded);
        }
    }

    #[inline(never)]
    fn add_long(&mut self, text: &str, with_letters: bool) {
        for word in text.as_bytes().split(|byte| *byte == b'-') {
            self.add_key(key_of_ascii_word(word));
        }
        if with_letters {
            self.letters.insert(text);
        }
    }

    #[inline]
    fn add_key(&mut self, key: u64) {
        let slot = &mut self.recent[key_digit(key, 0, RECENT)];
        let is_recent = *slot == key;
        *slot = key;
        // No branch: whether a word repeats is not predictable.
        self.keys.push(key);
        self.keys.truncate(self.keys.len() - usize::from(is_recent));
    }

    fn forget_keys(&mut self) {
        self.keys.clear();
        self.recent.fill(0);
        self.recent[0] = 1;
    }
}

/// One pass of a radix sort: a stable sort by the bits from `shift` on.
fn order_by_digit(keys: &[u64], ordered: &mut [u64], shift: u32) {
    let mut positions = [0_usize; DIGITS];
    for key in keys {
        positions[key_digit(*key, shift, DIGITS)] += 1;
    }
    // Turn the count of each digit into the position of its first key.
    let mut before = 0;
    for position in &mut positions {
        let count = *position;
        *position = before;
        before += count;
    }
    for key in keys {
        let index = &mut positions[key_digit(*key, shift, DIGITS)];
        ordered[*index] = *key;
        *index += 1;
    }
}

/// The bits of a key from `shift` on, below a power of two.
#[inline]
fn key_digit(key: u64, shift: u32, end: usize) -> usize {
    let [low, high, ..] = (key >> shift).to_le_bytes();
    usize::from(u16::from_le_bytes([low, high])) & (end - 1)
}

#[cfg(test)]
mod tests;
