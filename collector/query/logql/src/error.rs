//! An error in a query, with its position.

use basics::ErrorClass;

/// Why a text is not a query that can be answered.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("parse error at line {line}, col {column}: {message}")]
pub struct LogqlError {
    /// From 1.
    pub line: usize,
    /// From 1, in characters.
    pub column: usize,
    /// What is wrong there.
    pub message: String,
}

impl LogqlError {
    /// An error at a byte offset of `text`.
    pub fn at(text: &str, offset: usize, message: impl Into<String>) -> LogqlError {
        let before = &text[..text.floor_char_boundary(offset)];
        let column = before.chars().rev().take_while(|character| *character != '\n').count() + 1;
        LogqlError { line: before.matches('\n').count() + 1, column, message: message.into() }
    }

    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        ErrorClass::Invalid
    }
}

/// The message for a construct that is not supported; `example` is a similar query in the search language.
pub(crate) fn unsupported(what: &str, example: &str) -> String {
    format!(
        "{what} is not supported in Outrigger's LogQL; use the native search language with `outrigger query` or \
         /api/v1/logs/query, for example: {example}"
    )
}
