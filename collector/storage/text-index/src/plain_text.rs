//! Finds the words of an ASCII text, 64 bytes at a time.
//!
//! Going byte by byte costs a branch misprediction at both ends of each word, and copying or hashing a word of unknown
//! length costs another. So the text is copied once and padded with zeros. Its bytes are then classified with vector
//! instructions, one bit for each, and a short word is a single number.

use crate::readings::ESCAPE;
use crate::splitter::{PLACEHOLDER_BYTE, UUID_BYTES, UUID_GROUP_ENDS, is_of_uuid};
use std::ops::Range;
use wide::i8x16;

/// Bytes that one mask describes.
const BLOCK_BYTES: usize = 64;
/// Bytes that one vector instruction reads, and that [`PlainText::short`] returns.
pub(crate) const LANE_BYTES: usize = 16;

/// A text that is expected to be *plain*: ASCII without the placeholder. It reuses its buffers for the next text.
#[derive(Debug, Default)]
pub(crate) struct PlainText {
    /// The text, then at least [`BLOCK_BYTES`] zeros. Bytes of earlier texts may follow.
    padded: Vec<u8>,
    /// The last block has at least one byte of padding, so every word ends in a block.
    blocks: Vec<Block>,
    has_escapes: bool,
}

/// One bit for each of 64 bytes.
#[derive(Debug, Clone, Copy, Default)]
struct Block {
    /// Letters and digits.
    words: u64,
    digits: u64,
    hyphens: u64,
}

impl PlainText {
    /// Reads a text. Returns false when it is not plain. Bytes beyond ASCII then count as separators.
    #[inline]
    pub(crate) fn read(&mut self, text: &[u8]) -> bool {
        if self.padded.len() < text.len() + BLOCK_BYTES {
            self.padded.resize(text.len() + BLOCK_BYTES, 0);
        }
        self.padded[..text.len()].copy_from_slice(text);
        self.padded[text.len()..][..BLOCK_BYTES].fill(0);
        self.blocks.clear();
        let mut others = i8x16::ZERO;
        let mut escapes = i8x16::ZERO;
        for bytes in &self.padded.as_chunks::<BLOCK_BYTES>().0[..=text.len() / BLOCK_BYTES] {
            let mut block = Block::default();
            for (number, lane) in bytes.as_chunks::<LANE_BYTES>().0.iter().enumerate() {
                let lane = i8x16::from_array(lane.map(u8::cast_signed));
                let bits = |found: i8x16| u64::from(found.to_bitmask()) << (number * LANE_BYTES);
                let digits = within(lane, b'0', b'9');
                block.digits |= bits(digits);
                block.words |= bits(digits | within(lane | all(LOWER_CASE), b'a', b'z'));
                block.hyphens |= bits(lane.simd_eq(all(b'-')));
                // A byte beyond ASCII has its high bit set already.
                others |= lane | lane.simd_eq(all(PLACEHOLDER_BYTE));
                escapes |= lane.simd_eq(all(b'\\')) | lane.simd_eq(all(ESCAPE));
            }
            self.blocks.push(block);
        }
        self.has_escapes = escapes.to_bitmask() != 0;
        others.to_bitmask() == 0
    }

    /// True when the text may have another reading than the one as written.
    pub(crate) fn has_escapes(&self) -> bool {
        self.has_escapes
    }

    /// The text, followed by at least 64 more bytes.
    #[inline]
    pub(crate) fn padded(&self) -> &[u8] {
        &self.padded
    }

    /// At most [`LANE_BYTES`] bytes of the text as a little-endian number.
    #[inline]
    pub(crate) fn short(&self, range: Range<usize>) -> u128 {
        let lane = self.padded[range.start..].first_chunk().expect("the text is padded");
        u128::from_le_bytes(*lane) & FIRST_BYTES[range.len()]
    }

    /// Like [`PlainText::short`] for a word, in lower case.
    #[inline]
    pub(crate) fn short_folded(&self, word: Range<usize>) -> u128 {
        self.short(word.clone()) | (u128::from_le_bytes([LOWER_CASE; LANE_BYTES]) & FIRST_BYTES[word.len()])
    }

    /// Calls `each` with every longest run of letters and digits.
    #[inline]
    pub(crate) fn for_each_word(&self, each: impl FnMut(Range<usize>)) {
        self.for_each_run(|block| block.words, each);
    }

    /// Calls `each` with every word that has a digit.
    #[inline]
    pub(crate) fn for_each_variable(&self, each: impl FnMut(Range<usize>)) {
        self.for_each_run(|block| block.digits, each);
    }

    /// Calls `each` with the words that have a marked byte.
    #[inline]
    fn for_each_run(&self, marks: impl Fn(&Block) -> u64, mut each: impl FnMut(Range<usize>)) {
        // Where the word began that reaches into this block, and whether it had a mark.
        let mut open_start = 0;
        let mut is_open_marked = false;
        for (block, at) in self.blocks.iter().zip((0..).step_by(BLOCK_BYTES)) {
            // Adding a mark to a run of ones carries into the bit behind the run.
            let (sum, carries) = block.words.carrying_add(marks(block), is_open_marked);
            let start_behind = |gaps: u64| match gaps {
                0 => open_start,
                _ => at + BLOCK_BYTES - gaps.leading_zeros() as usize,
            };
            let mut ends = sum & !block.words;
            while ends != 0 {
                let below = !ends & (ends - 1);
                each(start_behind(!block.words & below)..at + ends.trailing_zeros() as usize);
                ends &= ends - 1;
            }
            open_start = start_behind(!block.words);
            is_open_marked = carries;
        }
    }

    /// Makes each UUID one word with a digit.
    #[inline]
    pub(crate) fn join_uuids(&mut self) {
        let mut free = 0;
        for number in 0..self.blocks.len() {
            let next = self.blocks.get(number + 1).map_or(0, |block| block.hyphens);
            let hyphens = u128::from(self.blocks[number].hyphens) | u128::from(next) << BLOCK_BYTES;
            let mut starts = UUID_GROUP_ENDS[..4].iter().fold(u128::from(u64::MAX), |all, end| all & (hyphens >> end));
            while starts != 0 {
                let start = number * BLOCK_BYTES + starts.trailing_zeros() as usize;
                if start >= free && self.is_uuid_at(start) {
                    self.blocks[number].digits |= 1 << (start % BLOCK_BYTES);
                    for hyphen in UUID_GROUP_ENDS[..4].iter().map(|end| start + end) {
                        self.blocks[hyphen / BLOCK_BYTES].words |= 1 << (hyphen % BLOCK_BYTES);
                    }
                    free = start + UUID_BYTES;
                }
                starts &= starts - 1;
            }
        }
    }

    fn is_uuid_at(&self, start: usize) -> bool {
        is_of_uuid(&self.padded[start..][..UUID_BYTES], 0)
            && !self.padded[start + UUID_BYTES].is_ascii_alphanumeric()
            && (start == 0 || !self.padded[start - 1].is_ascii_alphanumeric())
    }
}

/// The bit that a lower-case letter has and its capital lacks. Digits have it too.
const LOWER_CASE: u8 = 0x20;

/// For each length, the mask of the first bytes of a little-endian number.
const FIRST_BYTES: [u128; LANE_BYTES + 1] = {
    let mut masks = [0; LANE_BYTES + 1];
    let mut length = 1;
    while length <= LANE_BYTES {
        masks[length] = masks[length - 1] << 8 | 0xff;
        length += 1;
    }
    masks
};

#[inline]
fn all(byte: u8) -> i8x16 {
    i8x16::splat(byte.cast_signed())
}

/// The bytes from `least` to `most`. Bytes beyond ASCII are negative, and so below both.
#[inline]
fn within(lane: i8x16, least: u8, most: u8) -> i8x16 {
    lane.simd_gt(all(least - 1)) & lane.simd_lt(all(most + 1))
}

#[cfg(test)]
mod tests;
