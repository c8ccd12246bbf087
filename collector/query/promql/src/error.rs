//! Why a query has no result.

use basics::ErrorClass;
use model::SeriesError;
use std::fmt;

/// Why a query has no result.
#[derive(Debug, thiserror::Error)]
pub enum PromqlError {
    /// The text is not a valid query. Prometheus calls that `bad_data`.
    #[error("{}parse error: {message}", Prefix(*position))]
    Text {
        /// Where in the text, when that is known.
        position: Option<Location>,
        /// What is wrong there.
        message: String,
    },
    /// The series that were found do not allow the calculation. Prometheus calls that `execution`.
    #[error("{0}")]
    Evaluation(String),
    /// A limit ended the query, and the text names it.
    #[error("{0}")]
    Stopped(String),
    /// The source could not read what it stores.
    #[error("{0}")]
    Damaged(String),
}

/// A location in the text of a query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Location {
    /// From the beginning of the text, in bytes.
    pub offset: usize,
    /// From 1 on.
    pub line: usize,
    /// From 1 on, in bytes, as Prometheus counts.
    pub column: usize,
}

impl Location {
    pub(crate) fn in_text(text: &str, offset: usize) -> Location {
        let before = &text.as_bytes()[..offset.min(text.len())];
        let line = before.iter().filter(|&&byte| byte == b'\n').count() + 1;
        let column = before.iter().rev().take_while(|&&byte| byte != b'\n').count() + 1;
        Location { offset, line, column }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}:{}", self.line, self.column)
    }
}

struct Prefix(Option<Location>);

impl fmt::Display for Prefix {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(index) => write!(out, "{index}: "),
            None => Ok(()),
        }
    }
}

impl PromqlError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            PromqlError::Text { .. } | PromqlError::Evaluation(_) => ErrorClass::Invalid,
            PromqlError::Stopped(_) => ErrorClass::TooLarge,
            PromqlError::Damaged(_) => ErrorClass::Corrupt,
        }
    }
}

impl From<SeriesError> for PromqlError {
    fn from(error: SeriesError) -> PromqlError {
        match error {
            SeriesError::Stopped(limit) => PromqlError::Stopped(limit),
            SeriesError::Damaged(what) => PromqlError::Damaged(what),
        }
    }
}
