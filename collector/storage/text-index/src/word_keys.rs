//! Words as they are indexed: folded, as 64-bit keys (XXH3), or as texts in an index of words.
//!
//! An *indexed word* is a longest run of word characters, or, in a row of Han, Kana or Hangul, each pair of neighbours;
//! a character of these that stands alone is indexed by itself. Pairs, since single characters are in nearly every
//! text of their script.
//!
//! Always true: when a needle occurs in a reading of a text, each word of [`required_word_keys`] is a key of that text. So a
//! set that lacks one of them proves that the needle occurs nowhere.

use crate::character::{CharacterKind, character_kind};
use crate::fold::fold;
use crate::matcher::Needle;
use crate::plain_text::{LANE_BYTES, PlainText};
use crate::readings::{for_each_other_reading, has_escapes};
use crate::splitter::Split;
use std::ops::Range;
use xxhash_rust::xxh3::xxh3_64;

/// Calls `each` with the key of every indexed word of a text in all of its readings, as often as it occurs. Texts that
/// compare as equal have equal keys, apart from escapes.
pub fn for_each_word_key(text: &str, each: &mut dyn FnMut(u64)) {
    for_each_word_key_as_written(text, each);
    for_each_other_reading(text, &mut |reading| for_each_word_key_as_written(reading, each));
}

/// Like [`for_each_word_key`], for the words that the text's shape lacks: those of its variables, and
/// [`for_each_key_behind_escapes`].
pub fn for_each_key_in_variables(split: Split<'_>, each: &mut dyn FnMut(u64)) {
    for variable in split.variables() {
        for_each_word_key_as_written(variable, each);
    }
    for_each_key_behind_escapes(split, each);
}

/// Calls `each` with two keys for every word that only another reading of the text has, such as `error` in `\nERROR`: its own,
/// and a marked one. A search for a word of letters tests both ([`crate::EscapedWords`]), so false positives are rare.
pub fn for_each_key_behind_escapes(split: Split<'_>, each: &mut dyn FnMut(u64)) {
    if !has_escapes(split.shape.as_bytes()) {
        return;
    }
    let mut written = Vec::with_capacity(split.shape.len() / 2);
    for_each_word_key_as_written(split.shape, &mut |key| written.push(key));
    // A group of a UUID may have no digit. A search may then expect that word in the shape, so it counts as new.
    let pieces = split.variables().flat_map(|variable| variable.split('-'));
    for piece in pieces {
        if piece.bytes().any(|byte| byte.is_ascii_digit()) {
            for_each_word_key_as_written(piece, &mut |key| written.push(key));
        }
    }
    written.sort_unstable();
    for_each_other_reading(split.text(), &mut |reading| {
        for_each_word_key_as_written(reading, &mut |key| {
            if written.binary_search(&key).is_err() {
                each(key);
                each(marked_as_escaped(key));
            }
        });
    });
}

/// The second key of a word behind an escape. A word set uses the high bits of a key, so the two collide independently.
pub(crate) fn marked_as_escaped(key: u64) -> u64 {
    key.rotate_left(u64::BITS / 2)
}

/// Like [`for_each_word_key`], only for the text as written.
pub fn for_each_word_key_as_written(text: &str, each: &mut dyn FnMut(u64)) {
    if text.is_ascii() {
        for_each_ascii_key(text.as_bytes(), each);
        return;
    }
    let folded = fold(text);
    for_each_indexed_word(&folded, &mut |word| each(word_key(&folded[word.range])));
}

/// The keys of every text in which the needle occurs, sorted and distinct. Empty when none is certain: a word at an
/// open end may continue in the text, as may a run of Han, Kana or Hangul at any end.
pub fn required_word_keys(needle: Needle<'_>) -> Vec<u64> {
    let folded = fold(needle.text);
    let mut keys = Vec::new();
    for_each_required_word(&folded, needle.open_ends(), &mut |range| keys.push(word_key(&folded[range])));
    keys.sort_unstable();
    keys.dedup();
    keys
}

/// The key of a word of lower-case ASCII letters and digits.
pub fn key_of_plain_word(word: &[u8]) -> u64 {
    debug_assert!(word.iter().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9')), "such a word is folded as it is");
    key_of_bytes(word)
}

/// The key of a folded word.
pub(crate) fn word_key(word: &str) -> u64 {
    key_of_bytes(word.as_bytes())
}

/// A short word is padded with zeros, so that hashing it does not branch on its length.
#[inline]
fn key_of_bytes(word: &[u8]) -> u64 {
    if word.len() > LANE_BYTES {
        return xxh3_64(word);
    }
    let mut padded = [0; LANE_BYTES];
    padded[..word.len()].copy_from_slice(word);
    xxh3_64(&padded)
}

/// The key of a folded word of at most 16 bytes, given as a little-endian number.
#[inline]
pub(crate) fn key_of_short_word(word: u128) -> u64 {
    xxh3_64(&word.to_le_bytes())
}

/// At which ends the words of a needle may continue.
#[derive(Debug, Clone, Copy)]
pub(crate) struct OpenEnds {
    pub(crate) at_start: bool,
    pub(crate) at_end: bool,
}

/// Calls `each` with the words of a folded needle that are whole in every text in which it occurs.
pub(crate) fn for_each_required_word(needle: &str, open: OpenEnds, each: &mut dyn FnMut(Range<usize>)) {
    for_each_indexed_word(needle, &mut |word| {
        let is_first = word.range.start == 0;
        let is_last = word.range.end == needle.len();
        let is_whole = match word.form {
            Form::Run => !(is_first && open.at_start || is_last && open.at_end),
            Form::Alone => !is_first && !is_last,
            Form::Pair => true,
        };
        if is_whole {
            each(word.range);
        }
    });
}

pub(crate) struct IndexedWord {
    pub(crate) range: Range<usize>,
    pub(crate) form: Form,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    Run,
    /// A character of Han, Kana or Hangul with none beside it.
    Alone,
    /// Two such characters side by side.
    Pair,
}

/// The indexed words of a folded text.
pub(crate) fn for_each_indexed_word(folded: &str, each: &mut dyn FnMut(IndexedWord)) {
    let mut run = None;
    // Where the last character of a row of singles begins, and whether it is in a pair already.
    let mut single: Option<(usize, bool)> = None;
    let end = (folded.len(), CharacterKind::Separator, 0);
    let characters = folded.char_indices().map(|(at, character)| (at, character_kind(character), character.len_utf8()));
    for (at, kind, length) in characters.chain([end]) {
        if kind != CharacterKind::Run
            && let Some(start) = run.take()
        {
            each(IndexedWord { range: start..at, form: Form::Run });
        }
        match (kind, single) {
            (CharacterKind::Single, Some((before, _))) => {
                each(IndexedWord { range: before..at + length, form: Form::Pair });
                single = Some((at, true));
            }
            (CharacterKind::Single, None) => single = Some((at, false)),
            (CharacterKind::Run | CharacterKind::Separator, Some((before, is_paired))) => {
                if !is_paired {
                    each(IndexedWord { range: before..at, form: Form::Alone });
                }
                single = None;
            }
            (CharacterKind::Run | CharacterKind::Separator, None) => {}
        }
        if kind == CharacterKind::Run && run.is_none() {
            run = Some(at);
        }
    }
}

fn for_each_ascii_key(text: &[u8], each: &mut dyn FnMut(u64)) {
    let mut plain = PlainText::default();
    plain.read(text);
    plain.for_each_word(|word| {
        if word.len() <= LANE_BYTES {
            each(key_of_short_word(plain.short_folded(word)))
        } else {
            each(key_of_ascii_word(&text[word]))
        }
    });
}

/// The key of a word of ASCII letters and digits in any case.
pub(crate) fn key_of_ascii_word(word: &[u8]) -> u64 {
    if word.iter().fold(false, |has_capital, byte| has_capital | byte.is_ascii_uppercase()) {
        key_of_bytes(&word.to_ascii_lowercase())
    } else {
        key_of_bytes(word)
    }
}

#[cfg(test)]
mod tests;
