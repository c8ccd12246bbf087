//! `conn*refused`: pieces of a text with anything but white space between them.
//!
//! Each piece is searched from all positions where the previous piece may have ended. Only the last such position
//! before an occurrence matters: a gap without white space from an earlier position has none from the later one either.
//! So a piece takes one pass over the text, however often pieces occur.

use super::exact::{is_word, one_space};
use super::occurrences::Occurrences;
use model::Wildcard;
use std::borrow::Cow;
use text_index::{any_reading, fold};

/// A wildcard, ready to be looked for.
#[derive(Debug, Clone)]
pub(crate) struct WildcardMatcher {
    /// Folded, each run of white space as one space.
    pieces: Vec<Occurrences>,
    has_white_space: bool,
    needs_more_than_ascii: bool,
    is_bound_at_start: bool,
    is_bound_at_end: bool,
}

impl WildcardMatcher {
    pub(crate) fn new(wildcard: &Wildcard) -> WildcardMatcher {
        let pieces: Vec<String> = wildcard.pieces.iter().map(|piece| one_space(&fold(piece)).into_owned()).collect();
        let first = pieces.first().and_then(|piece| piece.chars().next());
        let last = pieces.last().and_then(|piece| piece.chars().next_back());
        WildcardMatcher {
            has_white_space: pieces.iter().any(|piece| piece.contains(' ')),
            needs_more_than_ascii: pieces.iter().any(|piece| !piece.is_ascii()),
            is_bound_at_start: !wildcard.is_open_start && first.is_some_and(is_word),
            is_bound_at_end: !wildcard.is_open_end && last.is_some_and(is_word),
            pieces: pieces.iter().map(|piece| Occurrences::new(piece)).collect(),
        }
    }

    /// True when the wildcard occurs in a reading of the text.
    pub(crate) fn is_match(&self, text: &str) -> bool {
        any_reading(text, |reading| self.is_match_as_written(reading))
    }

    fn is_match_as_written(&self, text: &str) -> bool {
        // An ASCII text folds to ASCII, in which nothing else occurs.
        if self.needs_more_than_ascii && text.is_ascii() {
            return false;
        }
        let mut folded = fold(text);
        if self.has_white_space {
            folded = Cow::Owned(one_space(&folded).into_owned());
        }
        let Some((first, others)) = self.pieces.split_first() else { return true };
        let mut ends = Vec::new();
        first.any(&folded, |found| {
            let before = folded[..found.start].chars().next_back();
            if !self.is_bound_at_start || !before.is_some_and(is_word) {
                ends.push(found.end);
            }
            false
        });
        for piece in others {
            if ends.is_empty() {
                return false;
            }
            ends = follow(piece, &folded, &ends);
        }
        ends.iter().any(|end| !self.is_bound_at_end || !folded[*end..].chars().next().is_some_and(is_word))
    }
}

/// Where the piece ends when it begins after one of these ends, without white space between.
fn follow(piece: &Occurrences, text: &str, ends: &[usize]) -> Vec<usize> {
    let mut reached = Vec::new();
    let mut ends = ends.iter().copied().peekable();
    let mut nearest = None;
    let mut examined_to = 0;
    let mut white_end = 0;
    piece.any(text, |found| {
        while let Some(end) = ends.next_if(|end| *end <= found.start) {
            nearest = Some(end);
        }
        for (index, character) in text[examined_to..found.start].char_indices() {
            if character.is_whitespace() {
                white_end = examined_to + index + character.len_utf8();
            }
        }
        examined_to = found.start;
        if nearest.is_some_and(|end| end >= white_end) {
            reached.push(found.end);
        }
        false
    });
    reached
}

#[cfg(test)]
mod tests;
