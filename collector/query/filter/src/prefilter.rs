//! Quickly scans many strings for a piece of a term that every match must contain literally.
//!
//! The strings of a column are contiguous, so one pass over their bytes finds the few that are worth the exact matcher
//! of `text-index`. The piece must be present because of three facts about folding, which tests over all of Unicode
//! prove:
//! - ASCII characters fold within ASCII, and only four others ([`LOOKALIKES`]) fold to ASCII; so a run of ASCII in a
//!   folded term occurs in each match in upper or lower case, unless the match uses one of the four;
//! - Hangul syllables fold to themselves, and nothing composes or folds to them but conjoining jamo, which are written
//!   with the byte [`JAMO_LEAD`];
//! - an ASCII text folds to ASCII.
//!
//! If a term is also searched through escapes, a run of its ASCII letters and digits occurs in each text that has the
//! term in any reading ([`text_index::any_reading`]). So that run is the piece for texts with escapes, and the ordinary
//! piece is used elsewhere.
//!
//! The piece has no quote, backslash, white space or control character, so it also occurs in the text form of an array
//! or map whose strings hold it. A text that passes may still not match, except for terms of Hangul syllables alone:
//! they need no word boundaries, so every occurrence matches ([`Sight::Certain`]).

use crate::guard::{QueryGuard, Stop};
use arrow_array::StringArray;
use memchr::{memchr, memmem};
use std::ops::Range;
use text_index::has_escapes;

/// The characters outside ASCII that fold to ASCII, and to what.
const LOOKALIKES: [(&str, u8); 4] = [("\u{17f}", b's'), ("\u{212a}", b'k'), ("\u{37e}", b';'), ("\u{1fef}", b'`')];
/// First byte of the characters from U+1000 to U+1FFF in UTF-8, where all conjoining jamo are.
const JAMO_LEAD: u8 = 0xe1;

/// Looks for a piece of one term.
#[derive(Debug, Clone)]
pub(crate) struct Prefilter {
    piece: PrefilterPiece,
    /// The piece for texts with escapes, if it differs.
    behind_escapes: Option<PrefilterPiece>,
    reads_escapes: bool,
    /// An ASCII text can hold no match.
    needs_more_than_ascii: bool,
    /// The piece is the whole term, and needs no word boundaries.
    is_all: bool,
    /// See [`crate::value_test::ValueTest::piece`]; empty for none.
    pub(crate) unbroken: Box<str>,
}

/// What is known of a text that is visited.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sight {
    /// As a string, it matches.
    Certain,
    /// It may match.
    Possible,
}

#[derive(Debug, Clone)]
enum PrefilterPiece {
    Ascii(AsciiPiece),
    Hangul(Box<memmem::Finder<'static>>),
    /// No piece has to occur literally.
    Nothing,
}

/// A run of printable ASCII, in lower case.
#[derive(Debug, Clone)]
struct AsciiPiece {
    text: Box<[u8]>,
    /// Positions of its rarest bytes, distinct bytes first; repeated if the piece is short.
    rarest: [usize; SIGHTED],
    /// Characters that may stand for one of its own.
    lookalikes: Vec<memmem::Finder<'static>>,
}

impl Prefilter {
    pub(crate) fn new(term: &str) -> Prefilter {
        let folded = text_index::fold(term);
        let ascii =
            longest_run(&folded, |character: char| character.is_ascii_graphic() && !matches!(character, '"' | '\\'));
        let hangul = longest_run(&folded, is_hangul);
        let piece = match (ascii, hangul) {
            (_, hangul) if !hangul.is_empty() => {
                PrefilterPiece::Hangul(Box::new(memmem::Finder::new(hangul.as_bytes()).into_owned()))
            }
            (ascii, _) if !ascii.is_empty() => PrefilterPiece::Ascii(AsciiPiece::new(ascii.as_bytes())),
            _ => PrefilterPiece::Nothing,
        };
        let is_all = !folded.is_empty() && folded.chars().all(is_hangul);
        // White space matches all white space, including ASCII's.
        let needs_more_than_ascii = folded.chars().any(|character| !character.is_ascii() && !character.is_whitespace());
        let run = longest_run(&folded, |character| character.is_ascii_alphanumeric());
        let behind_escapes = match (&piece, run) {
            (PrefilterPiece::Ascii(piece), run) if *piece.text == *run.as_bytes() => None,
            (_, "") => Some(PrefilterPiece::Nothing),
            (_, run) => Some(PrefilterPiece::Ascii(AsciiPiece::new(run.as_bytes()))),
        };
        let unbroken =
            longest_run(&folded, |character| character.is_ascii_alphanumeric() || "._-/@".contains(character)).into();
        Prefilter { piece, behind_escapes, reads_escapes: true, needs_more_than_ascii, is_all, unbroken }
    }

    /// Looks for a text that each match contains after folding, but which is only part of the test.
    pub(crate) fn from_part(text: &str) -> Prefilter {
        Prefilter { is_all: false, ..Prefilter::new(text) }
    }

    /// Like `of_part`, for tests that see texts only as written.
    pub(crate) fn from_text_as_written(text: &str) -> Prefilter {
        Prefilter { behind_escapes: None, reads_escapes: false, ..Prefilter::from_part(text) }
    }

    /// Visits the texts of a column that may match, in order.
    pub(crate) fn visit(
        &self,
        column: &StringArray,
        texts: Range<usize>,
        guard: &QueryGuard,
        mut visit: impl FnMut(usize, Sight) -> Result<(), Stop>,
    ) -> Result<(), Stop> {
        if texts.is_empty() {
            return Ok(());
        }
        let ends = &column.value_offsets()[texts.start..=texts.end];
        let position = |index: usize| usize::try_from(ends[index]).expect("offsets are not negative");
        let start = position(0);
        let end = position(ends.len() - 1);
        let bytes = &column.value_data()[start..end];
        guard.spend(bytes.len() / BYTES_PER_WORK)?;
        if self.needs_more_than_ascii && bytes.is_ascii() && !(self.reads_escapes && has_escapes(bytes)) {
            return Ok(());
        }
        let (piece, sight) = match &self.behind_escapes {
            Some(piece) if has_escapes(bytes) => (piece, Sight::Possible),
            _ if self.is_all => (&self.piece, Sight::Certain),
            _ => (&self.piece, Sight::Possible),
        };
        if !piece.is_decisive(bytes) {
            return texts.into_iter().try_for_each(|text| visit(text, Sight::Possible));
        }
        let mut index = 0;
        let mut at = start;
        while let Some(found) = piece.find(&bytes[at - start..]) {
            while position(index + 1) <= at + found {
                index += 1;
            }
            // An occurrence that runs into the next text does not count, and no complete one can begin after it in this
            // text.
            if at + found + piece.len() <= position(index + 1) {
                visit(texts.start + index, sight)?;
            }
            index += 1;
            at = position(index);
        }
        Ok(())
    }
}

/// Whether the character is a precomposed Hangul syllable.
fn is_hangul(character: char) -> bool {
    matches!(character, '가'..='힣')
}

/// How much faster the prefilter is than the exact matcher.
const BYTES_PER_WORK: usize = 16;

impl PrefilterPiece {
    /// True when each match within these bytes holds the piece.
    fn is_decisive(&self, bytes: &[u8]) -> bool {
        match self {
            PrefilterPiece::Nothing => false,
            PrefilterPiece::Hangul(_) => memchr(JAMO_LEAD, bytes).is_none(),
            PrefilterPiece::Ascii(piece) => {
                piece.lookalikes.is_empty()
                    || bytes.is_ascii()
                    || piece.lookalikes.iter().all(|lookalike| lookalike.find(bytes).is_none())
            }
        }
    }

    fn len(&self) -> usize {
        match self {
            PrefilterPiece::Nothing => 0,
            PrefilterPiece::Hangul(finder) => finder.needle().len(),
            PrefilterPiece::Ascii(piece) => piece.text.len(),
        }
    }

    /// Where the piece begins first.
    fn find(&self, bytes: &[u8]) -> Option<usize> {
        match self {
            PrefilterPiece::Nothing => (!bytes.is_empty()).then_some(0),
            PrefilterPiece::Hangul(finder) => finder.find(bytes),
            PrefilterPiece::Ascii(piece) => piece.find(bytes),
        }
    }
}

/// Positions that the fast loop compares. In texts full of digits and ids, two would match too often.
const SIGHTED: usize = 4;
/// Bytes compared at once: a loop of this length without a branch becomes vector instructions.
const LANES: usize = 64;
/// Merges upper and lower case. It also merges pairs of other bytes, which the second comparison tells apart.
const CASE: u8 = 0x20;

impl AsciiPiece {
    fn new(text: &[u8]) -> AsciiPiece {
        let mut positions: Vec<usize> = (0..text.len()).collect();
        positions.sort_by_key(|index| std::cmp::Reverse(rarity(text[*index])));
        // A repeated byte is hardly more selective than one of them.
        let mut seen = [false; 1 << u8::BITS];
        let (mut different, equal): (Vec<usize>, Vec<usize>) =
            positions.into_iter().partition(|index| !std::mem::replace(&mut seen[usize::from(text[*index])], true));
        different.extend(equal);
        let lookalikes = LOOKALIKES.iter().filter(|(_, ascii)| text.contains(ascii));
        AsciiPiece {
            text: text.into(),
            rarest: std::array::from_fn(|number| different[number % different.len()]),
            lookalikes: lookalikes.map(|(character, _)| memmem::Finder::new(character.as_bytes())).collect(),
        }
    }

    fn find(&self, bytes: &[u8]) -> Option<usize> {
        match self.text.len() {
            0 | 1 => self.find_by::<1>(bytes),
            2 | 3 => self.find_by::<2>(bytes),
            _ => self.find_by::<SIGHTED>(bytes),
        }
    }

    /// Compares `N` positions of the piece, and the whole piece where all of them match.
    fn find_by<const N: usize>(&self, bytes: &[u8]) -> Option<usize> {
        let starts = (bytes.len() + 1).checked_sub(self.text.len())?;
        let wanted: [u8; N] = std::array::from_fn(|number| self.text[self.rarest[number]] | CASE);
        let columns: [&[u8]; N] = std::array::from_fn(|number| &bytes[self.rarest[number]..][..starts]);
        let mut start = 0;
        while start + LANES <= starts {
            let lanes: [&[u8; LANES]; N] = std::array::from_fn(|number| {
                columns[number][start..start + LANES].first_chunk().expect("it is that long")
            });
            if is_met(&lanes, &wanted)
                && let Some(found) = self.find_exactly(bytes, start..start + LANES)
            {
                return Some(found);
            }
            start += LANES;
        }
        self.find_exactly(bytes, start..starts)
    }

    fn find_exactly(&self, bytes: &[u8], mut starts: Range<usize>) -> Option<usize> {
        let [first, second, ..] = self.rarest;
        let want_first = self.text[first] | CASE;
        let want_second = self.text[second] | CASE;
        starts.find(|start| {
            bytes[start + first] | CASE == want_first
                && bytes[start + second] | CASE == want_second
                && bytes[*start..start + self.text.len()].eq_ignore_ascii_case(&self.text)
        })
    }
}

/// True when all lanes have the wanted byte at the same position. It has no branch, so that it becomes vector
/// instructions.
fn is_met<const N: usize>(lanes: &[&[u8; LANES]; N], wanted: &[u8; N]) -> bool {
    let mut any = false;
    for index in 0..LANES {
        let mut is_met = true;
        for (lane, wanted) in lanes.iter().zip(wanted) {
            is_met &= lane[index] | CASE == *wanted;
        }
        any |= is_met;
    }
    any
}

/// The longest run of such characters; the first of several.
fn longest_run(text: &str, belongs: impl Fn(char) -> bool) -> &str {
    let runs = text.split(|character| !belongs(character));
    runs.rev().max_by_key(|run| run.len()).unwrap_or("")
}

/// The commonest bytes of log lines, commonest first, by rough count; all others are rarer.
const COMMON: &[u8] = b"eotairnsl0 c1d2upm-/.=:hf3gb54_6978vy,kwx";

fn rarity(byte: u8) -> usize {
    COMMON.iter().position(|common| *common == byte).unwrap_or(COMMON.len())
}

#[cfg(test)]
mod tests;
