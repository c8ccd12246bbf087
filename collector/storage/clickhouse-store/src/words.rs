//! The words of records and of terms, in the form that ClickHouse's text index has.
//!
//! ClickHouse splits at every ASCII character that is no letter or digit, and knows neither Unicode nor escapes. For plain texts its
//! words are ours. A record with any other text brings its words along, with spaces between them.

use crate::limits::TERM_WORDS_MAX;
use model::{Literal, Term, Value, ValueKind};
use std::cmp::Reverse;
use text_index::{any_reading, compose, fold, has_escapes, part_kept_by_folding, words};

/// What every record that matches a condition has among its words.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct RequiredWords {
    /// Whole words.
    pub(crate) words: Vec<String>,
    /// Texts within words.
    pub(crate) pieces: Vec<String>,
}

/// Whether ClickHouse finds the words of a text by itself.
pub(crate) fn is_plain(text: &str) -> bool {
    text.is_ascii() && !has_escapes(text.as_bytes())
}

/// Appends the words of all readings of a value's text, and of the strings within it.
pub(crate) fn push_words(out: &mut String, kind: ValueKind, text: &str) {
    any_reading(text, |reading| {
        for word in words(&fold(reading)) {
            out.extend([word, " "]);
        }
        false
    });
    if matches!(kind, ValueKind::Array | ValueKind::Map)
        && !is_plain(text)
        && let Some(value) = &Value::parse_text_form(text)
    {
        push_inner_words(out, value);
    }
}

fn push_inner_words(out: &mut String, value: &Value) {
    match value {
        Value::Str(text) if !is_plain(text) => push_words(out, ValueKind::Str, text),
        Value::Array(values) => {
            for value in values {
                push_inner_words(out, value);
            }
        }
        Value::Map(entries) => {
            for (_, value) in entries {
                push_inner_words(out, value);
            }
        }
        // The text form has a plain string as it is, unless it escapes a line break or the like.
        Value::Str(text) if text.contains(char::is_control) => push_words(out, ValueKind::Str, text),
        Value::Str(_) | Value::Empty | Value::Bool(_) | Value::Int(_) | Value::Double(_) | Value::Bytes(_) => {}
    }
}

impl RequiredWords {
    /// For a term whose case is ignored.
    pub(crate) fn from_term(term: &Term) -> RequiredWords {
        // A number also matches other spellings of itself, so no word can be required.
        if !term.is_open_start && !term.is_open_end && is_respelled_number(&term.text) {
            return RequiredWords::default();
        }
        let folded = fold(&term.text);
        let mut needed = RequiredWords::default();
        for word in words(&folded) {
            // A word at an open end of the term may be part of a longer word, so the index cannot look it up.
            let word_range = word.as_bytes().as_ptr_range();
            let all = folded.as_bytes().as_ptr_range();
            let is_open = (term.is_open_start && word_range.start == all.start)
                || (term.is_open_end && word_range.end == all.end);
            if is_open { &mut needed.pieces } else { &mut needed.words }.push(word.to_owned());
        }
        // Requiring fewer words only selects more records, which the scan then tests.
        needed.words.sort_by_key(|word| Reverse(word.len()));
        needed.words.truncate(TERM_WORDS_MAX);
        needed
    }

    /// For a term whose case counts.
    pub(crate) fn from_exact(term: &Term) -> RequiredWords {
        if is_respelled_number(&term.text) {
            return RequiredWords::default();
        }
        let composed = compose(&term.text);
        // No mark can join a letter at a closed end, because a mark continues the word.
        let kept = if composed.is_ascii() && !term.is_open_end { &composed } else { part_kept_by_folding(&composed) };
        let is_cut = kept.len() < composed.len();
        RequiredWords::from_term(&Term {
            text: kept.into(),
            is_open_start: term.is_open_start || is_cut,
            is_open_end: term.is_open_end || is_cut,
        })
    }

    /// For a whole value.
    pub(crate) fn from_value(value: &str) -> RequiredWords {
        RequiredWords::from_term(&Term { text: value.into(), is_open_start: false, is_open_end: false })
    }

    /// For the pieces of a wildcard.
    pub(crate) fn from_pieces(pieces: &[Box<str>]) -> RequiredWords {
        let mut all = RequiredWords::default();
        for piece in pieces.iter().take(TERM_WORDS_MAX / 2) {
            let required =
                RequiredWords::from_term(&Term { text: (&**piece).into(), is_open_start: true, is_open_end: true });
            all.words.extend(required.words);
            all.pieces.extend(required.pieces);
        }
        all
    }
}

/// Whether a text equals a number that may be stored with other words, as `1e3` equals 1000.
pub(crate) fn is_respelled_number(text: &str) -> bool {
    match Literal::number(text) {
        Some(Literal::Int(whole)) => whole.unsigned_abs() >= 1 << 53 || whole.to_string() != text,
        Some(Literal::Number(number)) => number.fract() == 0.0 || Value::Double(number).to_string() != text,
        _ => false,
    }
}
