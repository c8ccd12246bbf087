//! Pieces of text that every match of a regular expression contains, for the prefilter and the index.

use regex_syntax::hir::{Class, Hir, HirKind, Look};
use text_index::Needle;

/// What is known of an expression.
#[derive(Debug, Default)]
pub(crate) struct RequiredLiterals {
    pieces: Vec<LiteralPiece>,
}

/// A maximal run of printable ASCII in a literal of the expression. It ends at any character that the text form of
/// values escapes.
#[derive(Debug)]
struct LiteralPiece {
    text: String,
    /// No word character comes directly before it.
    is_word_start: bool,
    /// No word character comes directly after it.
    is_word_end: bool,
    /// It is followed by ASCII or by the end of the text.
    is_settled: bool,
}

impl RequiredLiterals {
    pub(crate) fn from_regex(regex: &str) -> RequiredLiterals {
        // Compiling reports the error of an expression that cannot be parsed.
        let Ok(hir) = regex_syntax::parse(regex) else { return RequiredLiterals::default() };
        let mut pieces = Vec::new();
        collect(&hir, false, &mut pieces);
        RequiredLiterals { pieces }
    }

    /// The longest piece, as it occurs in each match; empty if none is known.
    pub(crate) fn longest(&self) -> &str {
        let longest = self.pieces.iter().rev().max_by_key(|piece| piece.text.len());
        longest.map_or("", |piece| &piece.text)
    }

    /// The distinct needles that occur in every matching text, longest first.
    pub(crate) fn needles(&self) -> Vec<Needle<'_>> {
        let mut needles: Vec<Needle<'_>> = self.pieces.iter().map(LiteralPiece::needle).collect();
        needles.retain(|needle| !needle.text.is_empty());
        needles.sort_by_key(|needle| std::cmp::Reverse(needle.text.len()));
        let mut different: Vec<Needle<'_>> = Vec::new();
        for needle in needles {
            if !different.contains(&needle) {
                different.push(needle);
            }
        }
        different
    }
}

impl LiteralPiece {
    /// An expression sees texts as they were sent, but the index holds composed ones: a combining mark after the piece
    /// may have merged with its last character.
    fn needle(&self) -> Needle<'_> {
        let settled = if self.is_settled { &self.text } else { &self.text[..self.text.len() - 1] };
        Needle { text: settled, is_open_start: !self.is_word_start, is_open_end: !self.is_word_end }
    }
}

/// Adds the pieces of a subexpression. `is_ascii_behind` says that ASCII or the end of the text follows it.
fn collect(hir: &Hir, is_ascii_behind: bool, pieces: &mut Vec<LiteralPiece>) {
    match hir.kind() {
        HirKind::Literal(literal) => collect_runs(&literal.0, is_ascii_behind, pieces),
        HirKind::Capture(capture) => collect(&capture.sub, is_ascii_behind, pieces),
        HirKind::Repetition(repetition) if repetition.min > 0 => collect(&repetition.sub, false, pieces),
        HirKind::Concat(parts) => {
            for (number, part) in parts.iter().enumerate() {
                let is_ascii_behind = parts.get(number + 1).map_or(is_ascii_behind, begins_in_ascii);
                collect(part, is_ascii_behind, pieces);
            }
        }
        HirKind::Empty | HirKind::Class(_) | HirKind::Look(_) | HirKind::Repetition(_) | HirKind::Alternation(_) => {}
    }
}

fn collect_runs(bytes: &[u8], is_ascii_behind: bool, pieces: &mut Vec<LiteralPiece>) {
    let mut end = 0;
    for run in bytes.chunk_by(|left, right| is_unescaped(*left) == is_unescaped(*right)) {
        let start = end;
        end += run.len();
        if !is_unescaped(run[0]) {
            continue;
        }
        // An ASCII character that ends a run is not a word character.
        let before = start.checked_sub(1).map(|before| bytes[before]);
        let behind = bytes.get(end);
        pieces.push(LiteralPiece {
            text: run.iter().map(|byte| char::from(*byte)).collect(),
            is_word_start: before.is_some_and(|byte| byte.is_ascii()),
            is_word_end: behind.is_some_and(u8::is_ascii),
            is_settled: behind.map_or(is_ascii_behind, u8::is_ascii),
        });
    }
}

/// Whether the byte is visible ASCII that needs no escape in a quoted string.
fn is_unescaped(byte: u8) -> bool {
    byte.is_ascii_graphic() && !matches!(byte, b'"' | b'\\')
}

/// True if every match begins with an ASCII character, or is at the end of the text.
fn begins_in_ascii(hir: &Hir) -> bool {
    match hir.kind() {
        HirKind::Literal(literal) => literal.0.first().is_some_and(u8::is_ascii),
        HirKind::Class(Class::Unicode(class)) => class.is_ascii(),
        HirKind::Class(Class::Bytes(class)) => class.is_ascii(),
        HirKind::Look(look) => *look == Look::End,
        HirKind::Capture(capture) => begins_in_ascii(&capture.sub),
        HirKind::Repetition(repetition) => repetition.min > 0 && begins_in_ascii(&repetition.sub),
        HirKind::Concat(parts) => parts.first().is_some_and(begins_in_ascii),
        HirKind::Alternation(parts) => parts.iter().all(begins_in_ascii),
        HirKind::Empty => false,
    }
}
