//! Errors in a query, worded so that its author can fix them.

use basics::ErrorClass;
use std::fmt;
use std::ops::Range;
use wording::Wording;

/// An error in a query, and where it is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SearchLangError {
    /// The invalid bytes of the query. Both ends are character boundaries; empty only in an empty query.
    pub span: Range<usize>,
    /// What is wrong with them.
    pub message: Wording,
    /// A possible replacement for them.
    pub suggestion: Option<String>,
    is_too_long: bool,
}

impl SearchLangError {
    pub(crate) fn new(span: Range<usize>, message: impl Into<Wording>) -> SearchLangError {
        SearchLangError { span, message: message.into(), suggestion: None, is_too_long: false }
    }

    pub(crate) fn too_long(span: Range<usize>, message: impl Into<Wording>) -> SearchLangError {
        SearchLangError { is_too_long: true, ..SearchLangError::new(span, message) }
    }

    pub(crate) fn suggest(self, suggestion: impl Into<String>) -> SearchLangError {
        SearchLangError { suggestion: Some(suggestion.into()), ..self }
    }

    /// Narrows the error to a more exact span.
    pub(crate) fn at(self, span: Range<usize>) -> SearchLangError {
        if span.is_empty() { self } else { SearchLangError { span, ..self } }
    }

    /// The message, and the suggestion as a query.
    pub fn into_wording(self) -> Wording {
        match self.suggestion {
            Some(suggestion) => wording::search::with_suggestion(suggestion, self.message),
            None => self.message,
        }
    }

    /// Who must act: the sender, always.
    pub fn class(&self) -> ErrorClass {
        if self.is_too_long { ErrorClass::TooLarge } else { ErrorClass::Invalid }
    }
}

impl fmt::Display for SearchLangError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.clone().into_wording().fmt(out)
    }
}

impl std::error::Error for SearchLangError {}
