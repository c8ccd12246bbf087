//! Scores the documents of all segments for a query.
//!
//! A document need not have every word. Each word adds its rarity, as in BM25, times the quality of its match. Of two documents
//! with the same words the shorter one wins, and then the one with more records.
//!
//! Start at [`rank`].

use super::catalog::WordingCatalog;
use super::segment::{Document, Segment};
use super::terms::{Analyzer, QueryWord};
use crate::limits::MESSAGE_CANDIDATES_MAX;
use crate::name_index::NameIndexError;
use std::cmp::Ordering;

/// How well a word matches when only the name of the service has it.
const SERVICE_QUALITY: f32 = 0.7;
/// A document must match this share of the query's words,
const COVERAGE_MIN: f32 = 0.25;
/// and reach this share of the best score.
const SCORE_SHARE_MIN: f32 = 0.5;
/// Less than a whole word, but more than the pairs of syllables between the nouns of a compound.
const MISSING_WEIGHT_MAX: f32 = 0.95;
/// Each word of a document lowers its score by about this share, up to [`LENGTH_WORDS_MAX`] words.
const LENGTH_PENALTY: f32 = 0.015;
const LENGTH_WORDS_MAX: usize = 30;

/// A document that matches and has records.
pub(super) struct Candidate<'a> {
    pub(super) document: &'a Document,
    pub(super) has_all_words: bool,
    score: f32,
    count: u64,
}

/// The documents that match.
#[derive(Default)]
pub(super) struct Candidates<'a> {
    /// The best first.
    pub(super) best: Vec<Candidate<'a>>,
    /// True when further ones were cut off.
    pub(super) has_more: bool,
}

/// How one document matches the words so far.
#[derive(Clone, Copy, Default)]
struct Tally {
    score: f32,
    coverage: f32,
    /// The weight of the words that it has.
    matched_weight: f32,
    /// The name of the service alone makes no match.
    has_text_match: bool,
}

impl Tally {
    /// Returns 0 for a document that does not match. `total_weight` is that of all words of the query.
    fn final_score(&self, document: &Document, total_weight: f32) -> f32 {
        if !self.has_text_match || self.coverage < COVERAGE_MIN * total_weight {
            return 0.0;
        }
        self.score / (1.0 + LENGTH_PENALTY * document.word_count.min(LENGTH_WORDS_MAX) as f32)
    }
}

/// Finds the best documents for a text.
pub(super) fn rank<'a>(
    segments: &'a [Segment],
    catalog: &WordingCatalog,
    text: &str,
) -> Result<Candidates<'a>, NameIndexError> {
    let words = Analyzer::new().query_words(text);
    if words.is_empty() {
        return Ok(Candidates::default());
    }
    let mut tallies = vec![Tally::default(); segments.iter().map(|segment| segment.documents.len()).sum()];
    for word in &words {
        add_word(segments, word, &mut tallies)?;
    }
    let total_weight: f32 = words.iter().map(|word| word.weight).sum();
    let documents = || segments.iter().flat_map(|segment| &segment.documents).zip(&tallies);
    // Counting the records of a document costs far more than its score, so it comes last in both passes.
    let mut top_score = 0.0;
    for (document, tally) in documents() {
        let score = tally.final_score(document, total_weight);
        if score > top_score && catalog.occurrences(&document.wordings).count > 0 {
            top_score = score;
        }
    }
    let mut best = Vec::new();
    for (document, tally) in documents() {
        let score = tally.final_score(document, total_weight);
        if score == 0.0 || score < SCORE_SHARE_MIN * top_score {
            continue;
        }
        let count = catalog.occurrences(&document.wordings).count;
        if count > 0 {
            let has_all_words = total_weight - tally.matched_weight < MISSING_WEIGHT_MAX;
            best.push(Candidate { document, has_all_words, score, count });
        }
    }
    let has_more = best.len() > MESSAGE_CANDIDATES_MAX;
    if has_more {
        best.select_nth_unstable_by(MESSAGE_CANDIDATES_MAX, best_first);
        best.truncate(MESSAGE_CANDIDATES_MAX);
    }
    best.sort_unstable_by(best_first);
    Ok(Candidates { best, has_more })
}

/// `tallies` has the documents of all segments, one segment after the other.
fn add_word(segments: &[Segment], word: &QueryWord, tallies: &mut [Tally]) -> Result<(), NameIndexError> {
    let is_known = segments.iter().any(|segment| segment.vocabulary.has(word));
    let mut qualities = vec![0.0; tallies.len()];
    let mut start = 0;
    for segment in segments {
        let end = start + segment.documents.len();
        segment.match_texts(word, is_known, &mut qualities[start..end])?;
        for (tally, quality) in tallies[start..end].iter_mut().zip(&qualities[start..end]) {
            tally.has_text_match |= *quality > 0.0;
        }
        segment.match_services(word, SERVICE_QUALITY, &mut qualities[start..end])?;
        start = end;
    }
    let match_count = qualities.iter().filter(|quality| **quality > 0.0).count();
    let rarity = (1.0 + tallies.len() as f32 / match_count.max(1) as f32).ln();
    for (tally, quality) in tallies.iter_mut().zip(qualities) {
        if quality > 0.0 {
            tally.score += word.weight * quality * rarity;
            tally.coverage += word.weight * quality;
            tally.matched_weight += word.weight;
        }
    }
    Ok(())
}

fn best_first(left: &Candidate<'_>, right: &Candidate<'_>) -> Ordering {
    let by_score = right.score.total_cmp(&left.score);
    by_score.then(right.count.cmp(&left.count)).then(left.document.wordings[0].cmp(&right.document.wordings[0]))
}
