//! `/regex/`: a regular expression in a text as it was sent.
//!
//! Time is linear in the text and in the size of the expression, which is limited where it is compiled. A long search
//! checks the guard on its way: see [`model::InterruptibleRegex`].

mod automaton;
mod literal;

pub(crate) use automaton::Automaton;
pub(crate) use literal::RequiredLiterals;

use crate::error::QueryError;
use model::limits::{REGEX_BYTES_MAX, REGEX_PROGRAM_BYTES_MAX};
use regex::{Regex, RegexBuilder};

/// Compiles an expression; one that is too long or too large is refused like an invalid one.
pub fn compile(text: &str) -> Result<Regex, QueryError> {
    if text.len() > REGEX_BYTES_MAX {
        return Err(QueryError::RegexRefused);
    }
    RegexBuilder::new(text)
        .size_limit(REGEX_PROGRAM_BYTES_MAX)
        .dfa_size_limit(REGEX_PROGRAM_BYTES_MAX)
        .build()
        .map_err(|_| QueryError::RegexRefused)
}

#[cfg(test)]
mod tests;
