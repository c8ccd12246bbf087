//! `/regex/`: checks that a regular expression is valid, and small enough to run.
//!
//! It is checked here so that an error has a location. The evaluator compiles it again under the same limits: the size
//! of the program is only estimated here, and never underestimated.

use crate::error::SearchLangError;
use crate::scanner::{SlashedRegex, quote};
use model::limits::{REGEX_BYTES_MAX, REGEX_COST_MAX, REGEX_PROGRAM_BYTES_MAX};
use regex_syntax::hir::{Class, Hir, HirKind};
use regex_syntax::utf8::Utf8Sequences;

/// The cost of a query's regular expressions.
#[derive(Debug, Default)]
pub(crate) struct Cost {
    /// See [`model::regex_cost`].
    work: u64,
    /// Memory while they run, estimated.
    pub(crate) bytes: usize,
}

/// Checks an expression that a query searches for. If it is invalid, the error suggests searching for it as text.
pub(crate) fn check_searched(slashed: &SlashedRegex, cost: &mut Cost) -> Result<(), SearchLangError> {
    let Err(mut error) = check(slashed, cost) else { return Ok(()) };
    if error.suggestion.is_some() || slashed.text.len() > REGEX_BYTES_MAX {
        error.message = wording::search::with_quoting_advice(error.message);
    }
    Err(error)
}

/// Checks an expression and adds it to the `cost` of its query. Returns its named groups in order.
pub(crate) fn check(slashed: &SlashedRegex, cost: &mut Cost) -> Result<Vec<Box<str>>, SearchLangError> {
    if slashed.text.len() > REGEX_BYTES_MAX {
        let message = wording::search::regex_too_long(REGEX_BYTES_MAX);
        return Err(SearchLangError::new(slashed.span.clone(), message));
    }
    cost.work += model::regex_cost(&slashed.text);
    if cost.work > REGEX_COST_MAX {
        let message = wording::search::regexes_too_costly();
        return Err(SearchLangError::new(slashed.span.clone(), message));
    }
    let parsed = regex_syntax::ParserBuilder::new().nest_limit(NESTING_MAX).build().parse(&slashed.text);
    let hir = match parsed {
        Ok(hir) => hir,
        Err(regex_syntax::Error::Parse(error)) => {
            let location = error.span().start.offset..error.span().end.offset;
            return Err(regex_error(slashed, error.kind()).at(slashed.span(location)));
        }
        Err(regex_syntax::Error::Translate(error)) => {
            let location = error.span().start.offset..error.span().end.offset;
            return Err(regex_error(slashed, error.kind()).at(slashed.span(location)));
        }
        Err(other) => return Err(regex_error(slashed, &other)),
    };
    let program = program_bytes(&hir);
    if program > REGEX_PROGRAM_BYTES_MAX {
        let message = wording::search::regex_too_large();
        return Err(SearchLangError::new(slashed.span.clone(), message));
    }
    // A program for each direction, and a table with a slot for each group in each state.
    cost.bytes += CACHE_BYTES + program * (2 + hir.properties().explicit_captures_len() / 8);
    let mut names = Vec::new();
    named_groups(&hir, &mut names);
    Ok(names)
}

/// Builds an error that suggests searching for the expression as text.
fn regex_error(slashed: &SlashedRegex, cause: &dyn std::fmt::Display) -> SearchLangError {
    let text = quote(&format!("/{}/", slashed.text));
    SearchLangError::new(slashed.span.clone(), wording::search::invalid_regex(cause)).suggest(text)
}

/// Deepest nesting of an expression: its parser recurses that deep.
const NESTING_MAX: u32 = 50;

/// Removes the suggestion to search for the expression as text, where it is not searched for.
pub(crate) fn without_suggestion(mut error: SearchLangError) -> SearchLangError {
    error.suggestion = None;
    error
}

/// Estimates the size of the program, erring on the high side: a state for each byte, a tree of states for each class,
/// and a copy for each repetition.
fn program_bytes(hir: &Hir) -> usize {
    match hir.kind() {
        HirKind::Empty | HirKind::Look(_) => STATE_BYTES,
        HirKind::Literal(literal) => literal.0.len().saturating_add(1).saturating_mul(STATE_BYTES),
        HirKind::Class(Class::Bytes(_)) => STATE_BYTES * 2,
        HirKind::Class(Class::Unicode(class)) => {
            let sequences =
                class.iter().map(|range| Utf8Sequences::new(range.start(), range.end()).count()).sum::<usize>();
            sequences.saturating_mul(SEQUENCE_BYTES).saturating_add(STATE_BYTES * 2)
        }
        HirKind::Repetition(repetition) => {
            let times = repetition.max.unwrap_or(repetition.min.saturating_add(1));
            let times = usize::try_from(times).unwrap_or(usize::MAX);
            program_bytes(&repetition.sub).saturating_add(STATE_BYTES * 2).saturating_mul(times.max(1))
        }
        HirKind::Capture(capture) => program_bytes(&capture.sub).saturating_add(STATE_BYTES * 4),
        HirKind::Concat(parts) | HirKind::Alternation(parts) => {
            parts.iter().map(program_bytes).fold(STATE_BYTES * 2, usize::saturating_add)
        }
    }
}

/// The assumed size of an expression's cache while it reads texts.
const CACHE_BYTES: usize = 256 * 1024;
const STATE_BYTES: usize = 64;
/// For each sequence of ranges of bytes that a class falls into. Measured: 65 to 100.
const SEQUENCE_BYTES: usize = 100;

fn named_groups(hir: &Hir, names: &mut Vec<Box<str>>) {
    match hir.kind() {
        HirKind::Empty | HirKind::Look(_) | HirKind::Literal(_) | HirKind::Class(_) => {}
        HirKind::Repetition(repetition) => named_groups(&repetition.sub, names),
        HirKind::Capture(capture) => {
            names.extend(capture.name.clone());
            named_groups(&capture.sub, names);
        }
        HirKind::Concat(parts) | HirKind::Alternation(parts) => {
            for part in parts {
                named_groups(part, names);
            }
        }
    }
}
