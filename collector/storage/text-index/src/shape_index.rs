//! The stored shapes of a part: their texts in order, and an index of their words.
//!
//! A shape's number is its position in the order of the texts (by byte). The texts are stored in compressed blocks of
//! 256; each block, of texts or of words, has a checksum that is verified whenever it is read, so damage is found
//! before it can mislead a search. Laid out in docs/formats/shape-index.md.
//!
//! Start at [`ShapeIndex::encode`], then [`ShapeIndex::open`].

mod front_coding;
mod layout;
mod list;

use crate::error::StoredError;
use crate::limits::{FRONT_CODED_SHAPES_PER_BLOCK, MERGED_SHAPES, SHAPE_BYTES_MAX};
use crate::shape_forms::ShapeForms;
use crate::shape_matcher::{EscapedWords, NeedleSet, ShapeMatcher, ShapeVerdict};
use crate::shape_text::ShapeText;
use crate::word_index::{self, ESCAPED};
use layout::{Layout, PackedRange, Unpacker};
pub use list::ShapeList;

const WHAT: &str = "block of shapes";
const WHAT_WORDS: &str = "block of words";

/// Makes the checksums of arbitrary bytes valid, for fuzzing.
#[cfg(any(test, feature = "fuzz"))]
pub(crate) fn repair_checksums(bytes: &mut [u8]) {
    layout::repair_checksums(bytes);
}

/// The stored form, opened. Blocks are unpacked on demand and not cached; a frequent caller keeps a [`ShapeList`].
#[derive(Debug)]
pub struct ShapeIndex {
    bytes: Vec<u8>,
    layout: Layout,
}

/// The numbers of shapes, ascending, by their verdict for a search. The texts of all other shapes do not match.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ShapeResult {
    /// Each of their texts matches.
    pub always: Vec<u32>,
    /// Their texts may match, and only with the help of variables for these needles.
    pub depends: Vec<(u32, NeedleSet)>,
}

impl ShapeResult {
    fn take(&mut self, number: u32, verdict: ShapeVerdict) {
        match verdict {
            ShapeVerdict::Always => self.always.push(number),
            ShapeVerdict::Depends(needles) => self.depends.push((number, needles)),
            ShapeVerdict::Never => {}
        }
    }
}

impl ShapeIndex {
    /// The stored form of texts, which are in order, each once, without digits, and within the limits that
    /// [`crate::ShapeTable`] keeps.
    pub fn encode(texts: &[&str], zstd_level: i32) -> Vec<u8> {
        assert!(texts.is_sorted_by(|left, right| left < right), "shapes are stored in order, each once");
        assert!(texts.iter().all(|text| text.len() <= SHAPE_BYTES_MAX), "no shape is longer than a table takes");
        layout::encode(texts, word_index::encode(texts), zstd_level)
    }

    /// Opens the stored form: checks its head, and the rest when it is read.
    pub fn open(bytes: Vec<u8>) -> Result<ShapeIndex, StoredError> {
        let layout = Layout::read(&bytes)?;
        Ok(ShapeIndex { bytes, layout })
    }

    /// How many shapes there are.
    pub fn count(&self) -> u32 {
        self.layout.count
    }

    /// Bytes of all texts, unpacked.
    pub fn text_bytes(&self) -> usize {
        self.layout.blocks.iter().map(|block| block.plain_bytes).sum()
    }

    /// The text of a number; `None` when there is no such shape.
    pub fn text(&self, number: u32) -> Result<Option<String>, StoredError> {
        let mut found = None;
        if number < self.layout.count {
            self.for_some(&[number], &mut |_, text| found = Some(text.to_owned()))?;
        }
        Ok(found)
    }

    /// Calls `each` with all shapes in the order of their numbers.
    pub fn for_each(&self, each: &mut dyn FnMut(u32, &str)) -> Result<(), StoredError> {
        let mut first = 0;
        let mut unpacker = Unpacker::new(&self.bytes);
        for block in &self.layout.blocks {
            let texts = unpack_block(&mut unpacker, block)?;
            for (number, text) in (first..).zip(texts.iter()) {
                each(number, text);
            }
            first += u32::try_from(texts.count()).unwrap_or(u32::MAX);
        }
        Ok(())
    }

    /// Unpacks all texts, for callers that search more than once.
    pub fn unpack(&self) -> Result<ShapeList, StoredError> {
        let mut list = ShapeList::with_capacity(self.text_bytes());
        self.for_each(&mut |_, text| list.push(text))?;
        Ok(list)
    }

    /// False when [`ShapeIndex::find`] can do as well without the forms of variables, which may take long to read.
    pub fn needs_forms(&self, matcher: &ShapeMatcher, escaped: EscapedWords) -> bool {
        matcher.reads_variables() || escaped == EscapedWords::Possible || self.layout.words.is_empty()
    }

    /// Judges all shapes, with the forms of their variables where they are known. The verdicts hold for the texts that
    /// `escaped` is true of.
    pub fn find(
        &self,
        matcher: &ShapeMatcher,
        escaped: EscapedWords,
        forms: Option<&ShapeForms>,
    ) -> Result<ShapeResult, StoredError> {
        let mut result = ShapeResult::default();
        let forms_of = |number| forms.and_then(|forms| forms.get(number));
        if matcher.is_only_in_variables() {
            for number in 0..self.count() {
                result.take(number, matcher.verdict_of_variables(forms_of(number)));
            }
            return Ok(result);
        }
        let mut evaluate =
            |number, text: &str| result.take(number, matcher.verdict(ShapeText::new(text, forms_of(number))));
        let Some(mut with_words) = self.numbers_with_all(&matcher.words())? else {
            self.for_each(&mut evaluate)?;
            return Ok(result);
        };
        let mut undecided = match escaped {
            EscapedWords::Absent => Vec::new(),
            EscapedWords::Possible => self.numbers_with_all(&[ESCAPED])?.unwrap_or_default(),
        };
        undecided.retain(|number| with_words.binary_search(number).is_err());
        if !matcher.is_one_word() {
            undecided.append(&mut with_words);
            undecided.sort();
        }
        self.for_some(&undecided, &mut evaluate)?;
        result.always.append(&mut with_words);
        result.always.sort();
        Ok(result)
    }

    /// The shapes that hold all of these folded words, ascending; `None` without words, or without an index of them.
    fn numbers_with_all(&self, words: &[&str]) -> Result<Option<Vec<u32>>, StoredError> {
        let blocks = &self.layout.words;
        if blocks.is_empty() {
            return Ok(None);
        }
        let mut unpacker = Unpacker::new(&self.bytes);
        let mut found: Option<Vec<u32>> = None;
        for word in words {
            let block = &blocks[word_index::word_block(word, blocks.len())];
            let numbers = word_index::numbers_with(&unpacker.unpack(WHAT_WORDS, block)?, word, self.count());
            let mut numbers = numbers.ok_or(StoredError::Damaged { what: WHAT_WORDS, offset: block.offset })?;
            if let Some(before) = found.take() {
                let mut before = before.into_iter().peekable();
                numbers.retain(|number| {
                    while before.next_if(|other| other < number).is_some() {}
                    before.peek() == Some(number)
                });
            }
            if found.insert(numbers).is_empty() {
                break;
            }
        }
        Ok(found)
    }

    /// Calls `each` with the shapes of these numbers, which are ascending and below the count.
    pub fn for_some(&self, numbers: &[u32], each: &mut dyn FnMut(u32, &str)) -> Result<(), StoredError> {
        let mut unpacker = Unpacker::new(&self.bytes);
        let per_block = self.layout.shapes_per_block;
        for wanted in numbers.chunk_by(|a, b| shape_position(a) / per_block == shape_position(b) / per_block) {
            let Some(block) =
                wanted.first().and_then(|number| self.layout.blocks.get(shape_position(number) / per_block))
            else {
                continue;
            };
            let texts = unpack_block(&mut unpacker, block)?;
            for number in wanted {
                if let Some(text) = texts.get(shape_position(number) % per_block) {
                    each(*number, text);
                }
            }
        }
        Ok(())
    }
}

/// Converts the number of a shape to an index.
fn shape_position(number: &u32) -> usize {
    usize::try_from(*number).unwrap_or(usize::MAX)
}

fn unpack_block(unpacker: &mut Unpacker<'_>, block: &PackedRange) -> Result<ShapeList, StoredError> {
    let texts = ShapeList::from_block(unpacker.unpack(WHAT, block)?, block.entries);
    texts.ok_or(StoredError::Damaged { what: WHAT, offset: block.offset })
}

const _: () = assert!(FRONT_CODED_SHAPES_PER_BLOCK * (SHAPE_BYTES_MAX + 1) < MERGED_SHAPES.text_bytes_max);

#[cfg(test)]
mod tests;
