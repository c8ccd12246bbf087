//! All errors of a file, in file order.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use basics::ErrorClass;

use crate::escape::escaped;
use crate::limits::CONFIG_ERRORS_MAX;
use crate::secret::shown_within;

/// A location in a text, counted from 1 in characters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Location {
    /// The line.
    pub line: usize,
    /// The column.
    pub column: usize,
}

/// One error.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ValidationError {
    /// Its location; `None` if it concerns the whole file.
    pub location: Option<Location>,
    /// The path of the key, for example `collector.wal.budget`; empty for the file as a whole.
    pub key: String,
    /// What is wrong.
    pub message: String,
    /// What would be right.
    pub allowed: String,
}

/// Every error of a file. None of them repeats a secret: addresses and values that may hold one are cut, and variables are
/// shown by name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ValidationErrors {
    file: String,
    listed: Vec<ValidationError>,
    unlisted: usize,
    /// Texts that no message may repeat, and what is shown instead. The size of the file limits them.
    hidden: BTreeMap<String, String>,
    /// Values that may be passwords under the wrong key. Messages may have the same words, so only their quotations are hidden.
    words: BTreeSet<String>,
}

impl ValidationErrors {
    pub(crate) fn new(file: &str) -> ValidationErrors {
        ValidationErrors {
            file: file.to_owned(),
            listed: Vec::new(),
            unlisted: 0,
            hidden: BTreeMap::new(),
            words: BTreeSet::new(),
        }
    }

    pub(crate) fn from_file(file: &str, message: impl Into<String>, allowed: impl Into<String>) -> ValidationErrors {
        let mut errors = ValidationErrors::new(file);
        errors.push(ValidationError {
            location: None,
            key: String::new(),
            message: message.into(),
            allowed: allowed.into(),
        });
        errors
    }

    pub(crate) fn note(
        &mut self,
        location: Location,
        key: &str,
        message: impl Into<String>,
        allowed: impl Into<String>,
    ) {
        self.push(ValidationError {
            location: Some(location),
            key: key.to_owned(),
            message: message.into(),
            allowed: allowed.into(),
        });
    }

    /// Replaces `secret` with another text in all later messages.
    pub(crate) fn hide(&mut self, secret: &str, shown: &str) {
        if secret != shown {
            self.hidden.insert(secret.to_owned(), shown.to_owned());
        }
    }

    /// Keeps all later messages from quoting this value.
    pub(crate) fn hide_word(&mut self, word: &str) {
        self.words.insert(format!("{word:?}"));
    }

    /// What messages show instead of a hidden text.
    pub(crate) fn shown_for(&self, text: &str) -> Option<&str> {
        self.hidden.get(text).map(String::as_str)
    }

    fn without_secrets(&self, message: &str) -> String {
        let mut message = message.to_owned();
        // Replacing a secret within a longer one would leave the rest of that one.
        let mut hidden = Vec::from_iter(&self.hidden);
        hidden.sort_by_key(|(secret, _)| Reverse(secret.len()));
        for (secret, shown) in hidden {
            // Messages quote values, and quoting escapes some characters.
            message = message.replace(&format!("{secret:?}"), &format!("{shown:?}")).replace(secret, shown);
        }
        // A misspelling of an allowed word is no password, and neither is a name that two entries have.
        if !message.contains("did you mean") && !message.contains(" twice") {
            for quoted in &self.words {
                message = message.replace(quoted, "\"…\"");
            }
        }
        shown_within(&message).into_owned()
    }

    fn push(&mut self, mut error: ValidationError) {
        if self.listed.len() < CONFIG_ERRORS_MAX {
            error.message = self.without_secrets(&error.message);
            error.key = shown_within(&error.key).into_owned();
            self.listed.push(error);
        } else {
            self.unlisted += 1;
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.listed.is_empty()
    }

    /// Tells whether a key or one below it is invalid.
    pub(crate) fn is_invalid(&self, key: &str) -> bool {
        self.listed.iter().any(|error| is_within(key, &error.key))
    }

    pub(crate) fn in_order(mut self) -> ValidationErrors {
        self.listed.sort_by_key(|error| error.location);
        self
    }

    /// Rewords each error.
    pub(crate) fn reworded(mut self, mut reword: impl FnMut(&mut ValidationError)) -> ValidationErrors {
        for error in &mut self.listed {
            reword(error);
        }
        self
    }

    /// The errors in the order of the file.
    pub fn list(&self) -> &[ValidationError] {
        &self.listed
    }

    /// Who must act: the author of the file.
    pub fn class(&self) -> ErrorClass {
        ErrorClass::Invalid
    }
}

/// Whether `found` is `key` or a key nested in it.
fn is_within(key: &str, found: &str) -> bool {
    found.strip_prefix(key).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
}

impl std::error::Error for ValidationErrors {}

/// One line per error: `file:line:column: key: what is wrong; allowed: what would be right`.
impl fmt::Display for ValidationErrors {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, error) in self.listed.iter().enumerate() {
            if index > 0 {
                writeln!(out)?;
            }
            write!(out, "{}:", escaped(&self.file))?;
            if let Some(Location { line, column }) = error.location {
                write!(out, "{line}:{column}:")?;
            }
            if !error.key.is_empty() {
                write!(out, " {}:", escaped(&error.key))?;
            }
            write!(out, " {}; allowed: {}", escaped(&error.message), escaped(&error.allowed))?;
        }
        if self.unlisted > 0 {
            write!(out, "\n{}: and {} more", escaped(&self.file), self.unlisted)?;
        }
        Ok(())
    }
}
