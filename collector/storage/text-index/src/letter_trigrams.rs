//! The letter trigrams in some texts of a row group: its variables, or the strings among its attributes.
//!
//! A needle of letters with an open end (`*time*`) may occur within a variable (`x1time7`), and a set of whole words
//! cannot rule that out. These bits can: variables are mostly numbers and ids, and attributes are names of few words,
//! so they seldom hold all trigrams of another word.

use crate::error::{StoredError, number_at};
use crate::fold::fold;
use crate::matcher::Needle;

const WHAT: &str = "letter trigrams";
const VERSION: u32 = 2;
const LETTERS: usize = 26;
const TRIGRAMS: usize = LETTERS * LETTERS * LETTERS;
const BITMAP_BYTES: usize = TRIGRAMS.div_ceil(8);
const HEADER_BYTES: usize = 8;

/// A set of trigrams of folded ASCII letters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LetterTrigrams {
    bits: Box<[u8; BITMAP_BYTES]>,
}

impl Default for LetterTrigrams {
    fn default() -> LetterTrigrams {
        LetterTrigrams::new()
    }
}

impl LetterTrigrams {
    /// Memory that a set holds.
    pub const MEMORY_BYTES: usize = BITMAP_BYTES;

    /// The empty set.
    pub fn new() -> LetterTrigrams {
        LetterTrigrams { bits: Box::new([0; BITMAP_BYTES]) }
    }

    /// Adds the trigrams of a text.
    pub fn insert(&mut self, text: &str) {
        if text.is_ascii() {
            for_each_trigram(text.as_bytes(), &mut |trigram| self.set(trigram))
        } else {
            for_each_trigram(fold(text).as_bytes(), &mut |trigram| self.set(trigram))
        }
    }

    /// Adds the trigrams of a word of lower-case ASCII letters and digits, given as a little-endian number.
    #[inline]
    pub(crate) fn insert_short_word(&mut self, word: u128) {
        // Letters have this bit, and digits lack it.
        let letters = word & u128::from_le_bytes([0x40; 16]);
        let mut starts = letters & (letters >> 8) & (letters >> 16);
        while starts != 0 {
            let three = &word.to_le_bytes()[starts.trailing_zeros() as usize / 8..][..3];
            self.set(three.iter().fold(0, |number, letter| number * 26 + u16::from(letter - b'a')));
            starts &= starts - 1;
        }
    }

    #[inline]
    fn set(&mut self, trigram: u16) {
        self.bits[usize::from(trigram / 8)] |= 1 << (trigram % 8);
    }

    /// False when one of the trigrams is in no text that was added.
    pub fn may_hold_all(&self, trigrams: &[u16]) -> bool {
        trigrams
            .iter()
            .all(|trigram| self.bits.get(usize::from(trigram / 8)).is_some_and(|byte| byte & (1 << (trigram % 8)) != 0))
    }

    /// The stored form. Few bits are set, so it is compressed.
    pub fn encode(&self) -> Vec<u8> {
        let version = VERSION.to_le_bytes();
        let packed = zstd::bulk::compress(&self.bits[..], 1).expect("memory takes what is written to it");
        let sum = crc32c::crc32c_append(crc32c::crc32c(&version), &packed);
        [&version[..], &sum.to_le_bytes(), &packed].concat()
    }

    /// Reads the stored form, which must be the whole of `bytes`.
    pub fn read(bytes: &[u8]) -> Result<LetterTrigrams, StoredError> {
        let version = number_at(WHAT, bytes, 0)?;
        if version != VERSION {
            return Err(StoredError::Version { what: WHAT, found: version, known: VERSION });
        }
        let expected = number_at(WHAT, bytes, 4)?;
        let packed = &bytes[HEADER_BYTES..];
        let found = crc32c::crc32c_append(crc32c::crc32c(&bytes[..4]), packed);
        if found != expected {
            return Err(StoredError::Checksum { what: WHAT, offset: 0, expected, found });
        }
        let bits = zstd::bulk::decompress(packed, BITMAP_BYTES).ok().and_then(|bits| bits.try_into().ok());
        Ok(LetterTrigrams { bits: bits.ok_or(StoredError::Damaged { what: WHAT, offset: HEADER_BYTES })? })
    }
}

/// The trigrams of every text in which the needle occurs, sorted and distinct.
pub fn required_trigrams(needle: Needle<'_>) -> Vec<u16> {
    collect_trigrams(&fold(needle.text))
}

/// The letter trigrams of a folded text, sorted, each once.
pub(crate) fn collect_trigrams(folded: &str) -> Vec<u16> {
    let mut trigrams = Vec::new();
    for_each_trigram(folded.as_bytes(), &mut |trigram| trigrams.push(trigram));
    trigrams.sort_unstable();
    trigrams.dedup();
    trigrams
}

fn for_each_trigram(text: &[u8], each: &mut impl FnMut(u16)) {
    // The last letters as a number in base 26, and how many there were in a row.
    let mut number = 0;
    let mut row = 0;
    for byte in text {
        let letter = NUMBERS[usize::from(*byte)];
        if letter == NONE {
            row = 0;
            continue;
        }
        number = number % (26 * 26) * 26 + letter;
        row += 1;
        if row >= 3 {
            each(number);
        }
    }
}

/// No letter.
const NONE: u16 = u16::MAX;

/// The number of each ASCII letter, whatever its case.
const NUMBERS: [u16; 256] = {
    let mut numbers = [NONE; 256];
    let mut letter = 0;
    while letter < 26 {
        numbers[(b'a' as u16 + letter) as usize] = letter;
        numbers[(b'A' as u16 + letter) as usize] = letter;
        letter += 1;
    }
    numbers
};

#[cfg(test)]
mod tests;
