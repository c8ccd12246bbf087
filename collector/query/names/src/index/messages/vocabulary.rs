//! Finds the terms of a segment that a word of a query may mean.
//!
//! tantivy's fuzzy queries do not tell which term matched, and ranking needs that. They also build an automaton for each
//! word, whereas a comparison of the sets of letters rules out almost every term in a nanosecond.
//!
//! Start at [`Vocabulary::similar_terms`].

use super::terms::QueryWord;
use crate::limits::SIMILAR_TERMS_MAX;
use memchr::memmem;
use std::collections::BTreeSet;

/// How well a term matches, where the word as it was typed has 1.
const STEM_QUALITY: f32 = 0.95;
const TYPO_QUALITY: f32 = 0.7;
const TWO_TYPOS_QUALITY: f32 = 0.55;
const INFIX_QUALITY: f32 = 0.6;

/// Shorter texts would match too many terms.
const PREFIX_BYTES_MIN: usize = 3;
const PART_BYTES_MIN: usize = 4;
const TYPO_BYTES_MIN: usize = 4;
const TWO_TYPOS_BYTES_MIN: usize = 8;

/// All terms of a segment, in order.
pub(super) struct Vocabulary {
    /// Each term is followed by a space.
    text: String,
    entries: Vec<TermEntry>,
}

struct TermEntry {
    start: usize,
    end: usize,
    letters: u64,
}

/// A term, and how well it matches a word, from 0 to 1.
pub(super) type SimilarTerm<'a> = (&'a str, f32);

impl Vocabulary {
    pub(super) fn new(terms: &BTreeSet<&str>) -> Vocabulary {
        let mut text = String::with_capacity(terms.iter().map(|term| term.len() + 1).sum());
        let mut entries = Vec::with_capacity(terms.len());
        for term in terms {
            entries.push(TermEntry { start: text.len(), end: text.len() + term.len(), letters: letter_set(term) });
            text.push_str(term);
            text.push(' ');
        }
        Vocabulary { text, entries }
    }

    /// True when some message has the word, in any form.
    pub(super) fn has(&self, word: &QueryWord) -> bool {
        self.find(&word.term).is_some() || self.find(&word.stem).is_some()
    }

    /// Lists the best terms for a word. Typing errors are considered only for a word that no segment has.
    pub(super) fn similar_terms(&self, word: &QueryWord, is_known: bool) -> Vec<SimilarTerm<'_>> {
        let mut similar: Vec<SimilarTerm<'_>> = Vec::new();
        similar.extend(self.find(&word.term).map(|term| (term, 1.0)));
        similar.extend(self.find(&word.stem).map(|term| (term, STEM_QUALITY)));
        self.add_longer(&word.stem, &mut similar);
        self.add_shorter(&word.term, &mut similar);
        self.add_containing(&word.stem, &mut similar);
        if word.term != word.stem {
            self.add_longer(&word.term, &mut similar);
        }
        if !is_known {
            self.add_misspelt(&word.term, &mut similar);
            if word.term != word.stem {
                self.add_misspelt(&word.stem, &mut similar);
            }
        }
        // Each term is listed once, with its best quality.
        similar.sort_unstable_by(|left, right| left.0.cmp(right.0).then(right.1.total_cmp(&left.1)));
        similar.dedup_by_key(|(term, _)| *term);
        similar.sort_by(|left, right| right.1.total_cmp(&left.1));
        similar.truncate(SIMILAR_TERMS_MAX);
        similar
    }

    fn term(&self, entry: &TermEntry) -> &str {
        &self.text[entry.start..entry.end]
    }

    /// The terms from `text` on.
    fn terms_from(&self, text: &str) -> impl Iterator<Item = &str> {
        let first = self.entries.partition_point(|entry| self.term(entry) < text);
        self.entries[first..].iter().map(|entry| self.term(entry))
    }

    fn find(&self, text: &str) -> Option<&str> {
        self.terms_from(text).next().filter(|term| *term == text)
    }

    /// `auth` finds `authentication`.
    fn add_longer<'a>(&'a self, text: &str, similar: &mut Vec<SimilarTerm<'a>>) {
        if text.len() >= PREFIX_BYTES_MIN {
            let longer = self.terms_from(text).take_while(|term| term.starts_with(text));
            similar.extend(longer.map(|term| (term, prefix_quality(text, term))));
        }
    }

    /// `failure` finds `fail`, which the stemmer leaves apart.
    fn add_shorter<'a>(&'a self, text: &str, similar: &mut Vec<SimilarTerm<'a>>) {
        let shorter = (PART_BYTES_MIN..text.len()).filter_map(|end| self.find(text.get(..end)?));
        similar.extend(shorter.map(|term| (term, prefix_quality(term, text))));
    }

    /// `refus` finds `econnrefused`.
    fn add_containing<'a>(&'a self, text: &str, similar: &mut Vec<SimilarTerm<'a>>) {
        if text.len() < PART_BYTES_MIN {
            return;
        }
        for at in memmem::find_iter(self.text.as_bytes(), text).take(SIMILAR_TERMS_MAX) {
            let entry = &self.entries[self.entries.partition_point(|entry| entry.end <= at)];
            similar.push((self.term(entry), INFIX_QUALITY));
        }
    }

    fn add_misspelt<'a>(&'a self, text: &str, similar: &mut Vec<SimilarTerm<'a>>) {
        if text.len() < TYPO_BYTES_MIN {
            return;
        }
        let typos_max = if text.len() < TWO_TYPOS_BYTES_MIN { 1 } else { 2 };
        let letters = letter_set(text);
        for entry in &self.entries {
            // One error changes the length by one at most. It adds at most one letter to the set, and removes at most one.
            if (entry.end - entry.start).abs_diff(text.len()) > typos_max
                || has_more_bits(entry.letters & !letters, typos_max)
                || has_more_bits(letters & !entry.letters, typos_max)
            {
                continue;
            }
            let term = self.term(entry);
            // A word that is wrong at both ends is more likely another word.
            if term.bytes().next() != text.bytes().next() && term.bytes().next_back() != text.bytes().next_back() {
                continue;
            }
            match strsim::osa_distance(text, term) {
                1 => similar.push((term, TYPO_QUALITY)),
                2 if typos_max == 2 => similar.push((term, TWO_TYPOS_QUALITY)),
                _ => {}
            }
        }
    }
}

/// The more of the longer text the prefix covers, the better it matches.
fn prefix_quality(prefix: &str, whole: &str) -> f32 {
    0.5 + 0.4 * prefix.len() as f32 / whole.len() as f32
}

/// Is faster than `count_ones`, for which the default target has no instruction.
fn has_more_bits(mut bits: u64, count: usize) -> bool {
    for _ in 0..count {
        bits &= bits.wrapping_sub(1);
    }
    bits != 0
}

/// One bit for each letter of ASCII. Other bytes share those bits.
fn letter_set(text: &str) -> u64 {
    text.bytes().fold(0, |set, byte| set | (1 << (byte % 64)))
}
