//! An index from words to the shapes that hold them.
//!
//! Shapes are numbered in the order of their texts, so those with a word mostly follow each other, and a word's shapes
//! are stored as runs of numbers. Words are divided among small blocks by their keys: a lookup unpacks one block,
//! whatever the size of the part, and nothing needs to be cached. Words are stored and compared in full, so the result
//! is exact. There are no positions; a phrase is checked on the texts.
//!
//! A text with escapes gets an extra word, [`ESCAPED`], which no other text has.
//!
//! The caller packs and verifies the blocks. Laid out in docs/formats/shape-index.md.

use crate::fold::fold;
use crate::limits::{WORD_BLOCK_BYTES, WORD_BLOCK_BYTES_MAX, WORD_BLOCKS_MAX, WORD_INDEX_WORDS_MAX};
use crate::readings::has_escapes;
use crate::word_keys::{for_each_indexed_word, word_key};
use basics::TextHash;
use std::collections::HashMap;
use std::ops::Range;

/// Cannot collide with a word: a word has no backslash.
pub(crate) const ESCAPED: &str = "\\";

/// The shapes of one word, while they are collected.
#[derive(Default)]
struct Postings {
    /// The finished runs, as they are stored.
    stored: Vec<u8>,
    /// Where the last finished run ends.
    stored_end: u32,
    open: Range<u32>,
}

impl Postings {
    /// Numbers never descend.
    fn add(&mut self, number: u32) {
        if number > self.open.end {
            self.finish_run();
            self.open.start = number;
        }
        self.open.end = number + 1;
    }

    fn finish_run(&mut self) {
        let Some(more) = (self.open.end - self.open.start).checked_sub(1) else { return };
        put_number(&mut self.stored, (self.open.start - self.stored_end) << 1 | u32::from(more > 0));
        if more > 0 {
            put_number(&mut self.stored, more);
        }
        self.stored_end = self.open.end;
    }
}

/// The unpacked blocks for these texts; a text's number is its index. There are none when the texts have too many distinct
/// words: they are scanned then.
pub(crate) fn encode(texts: &[&str]) -> Vec<Vec<u8>> {
    let mut positions: HashMap<Box<str>, usize, TextHash> = HashMap::default();
    let mut postings: Vec<Postings> = Vec::new();
    for (number, text) in (0..).zip(texts) {
        for_each_word(text, &mut |word| {
            let index = positions.get(word).copied().unwrap_or_else(|| {
                positions.insert(word.into(), postings.len());
                postings.push(Postings::default());
                postings.len() - 1
            });
            postings[index].add(number);
        });
        if postings.len() > WORD_INDEX_WORDS_MAX {
            return Vec::new();
        }
    }
    for posting in &mut postings {
        posting.finish_run();
    }
    let mut words: Vec<(&str, &[u8])> =
        positions.iter().map(|(word, index)| (&**word, &postings[*index].stored[..])).collect();
    words.sort_unstable();
    let bytes: usize = words.iter().map(|(word, runs)| word.len() + runs.len()).sum();
    let count = bytes.div_ceil(WORD_BLOCK_BYTES).min(WORD_BLOCKS_MAX);
    let mut blocks = vec![Vec::new(); count];
    for (word, runs) in words {
        let block = &mut blocks[word_block(word, count)];
        for piece in [word.as_bytes(), runs] {
            put_number(block, u32::try_from(piece.len()).expect("shapes are few and short"));
            block.extend_from_slice(piece);
        }
    }
    if blocks.iter().all(|block| block.len() <= WORD_BLOCK_BYTES_MAX) { blocks } else { Vec::new() }
}

/// Which of `count` blocks holds a folded word. There is at least one.
pub(crate) fn word_block(word: &str, count: usize) -> usize {
    usize::try_from(word_key(word) % count as u64).unwrap_or_default()
}

/// The ascending numbers of the texts that hold a folded word, out of `count` texts. `None` when the block is malformed.
pub(crate) fn numbers_with(mut block: &[u8], word: &str, count: u32) -> Option<Vec<u32>> {
    let mut numbers = Vec::new();
    while !block.is_empty() {
        let block_piece = take_piece(&mut block)?;
        let mut runs = take_piece(&mut block)?;
        if block_piece != word.as_bytes() {
            continue;
        }
        let mut end: u32 = 0;
        while !runs.is_empty() {
            let code = take_number(&mut runs)?;
            let more = if code & 1 == 1 { take_number(&mut runs)? } else { 0 };
            let start = end.checked_add(code >> 1)?;
            end = start.checked_add(more).filter(|last| *last < count)? + 1;
            numbers.extend(start..end);
        }
        break;
    }
    Some(numbers)
}

/// Calls `each` with the folded words of a text as written.
fn for_each_word(text: &str, each: &mut impl FnMut(&str)) {
    if has_escapes(text.as_bytes()) {
        each(ESCAPED);
    }
    let folded = fold(text);
    if !folded.is_ascii() {
        for_each_indexed_word(&folded, &mut |word| each(&folded[word.range]));
        return;
    }
    let mut start = 0;
    for run in folded.as_bytes().split(|byte| !byte.is_ascii_alphanumeric()) {
        if !run.is_empty() {
            each(&folded[start..start + run.len()]);
        }
        start += run.len() + 1;
    }
}

/// Appends a number in groups of seven bits, lowest first (LEB128).
fn put_number(out: &mut Vec<u8>, mut number: u32) {
    while number >= 0x80 {
        out.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    out.push(number.to_le_bytes()[0]);
}

fn take_number(bytes: &mut &[u8]) -> Option<u32> {
    let mut number = 0;
    for shift in [0, 7, 14, 21] {
        let byte = *bytes.split_off_first()?;
        number |= u32::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

fn take_piece<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = take_number(bytes)? as usize;
    bytes.split_off(..length)
}

#[cfg(test)]
mod tests;
