//! All mistakes of a file, in file order.

use std::fmt;

use basics::ErrorClass;

use crate::escape::escaped;
use crate::limits::{CONFIG_MISTAKES_MAX, HIDDEN_TEXTS_MAX};
use crate::secret::shown_within;

/// A location in a text, counted from 1 in characters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Location {
    /// The line.
    pub line: usize,
    /// The column.
    pub column: usize,
}

/// One mistake.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mistake {
    /// Its location; `None` if it concerns the whole file.
    pub place: Option<Location>,
    /// The path of the key, for example `collector.wal.budget`; empty for the file as a whole.
    pub key: String,
    /// What is wrong.
    pub message: String,
    /// What would be right.
    pub allowed: String,
}

/// Every mistake of a file. None of them repeats a secret: addresses are cut, and values of variables are shown as the file
/// writes them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mistakes {
    file: String,
    listed: Vec<Mistake>,
    unlisted: usize,
    /// Texts that no message may repeat, and what is shown instead.
    hidden: Vec<(String, String)>,
}

impl Mistakes {
    pub(crate) fn new(file: &str) -> Mistakes {
        Mistakes { file: file.to_owned(), listed: Vec::new(), unlisted: 0, hidden: Vec::new() }
    }

    pub(crate) fn of_file(file: &str, message: impl Into<String>, allowed: impl Into<String>) -> Mistakes {
        let mut mistakes = Mistakes::new(file);
        mistakes.push(Mistake { place: None, key: String::new(), message: message.into(), allowed: allowed.into() });
        mistakes
    }

    pub(crate) fn note(&mut self, place: Location, key: &str, message: impl Into<String>, allowed: impl Into<String>) {
        self.push(Mistake {
            place: Some(place),
            key: key.to_owned(),
            message: message.into(),
            allowed: allowed.into(),
        });
    }

    /// Replaces `secret` with another text in all later messages.
    pub(crate) fn hide(&mut self, secret: &str, shown: &str) {
        let is_new = secret != shown && !self.hidden.iter().any(|(hidden, _)| hidden == secret);
        if is_new && self.hidden.len() < HIDDEN_TEXTS_MAX {
            self.hidden.push((secret.to_owned(), shown.to_owned()));
        }
    }

    fn without_secrets(&self, message: &str) -> String {
        let mut message = message.to_owned();
        for (secret, shown) in &self.hidden {
            // Messages quote values, and quoting escapes some characters.
            message = message.replace(&format!("{secret:?}"), &format!("{shown:?}")).replace(secret, shown);
        }
        shown_within(&message).into_owned()
    }

    fn push(&mut self, mut mistake: Mistake) {
        if self.listed.len() < CONFIG_MISTAKES_MAX {
            mistake.message = self.without_secrets(&mistake.message);
            mistake.key = shown_within(&mistake.key).into_owned();
            self.listed.push(mistake);
        } else {
            self.unlisted += 1;
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.listed.is_empty()
    }

    /// Tells whether a key or one below it is mistaken.
    pub(crate) fn is_mistaken(&self, key: &str) -> bool {
        let is_below =
            |found: &str| found.strip_prefix(key).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']));
        self.listed.iter().any(|mistake| is_below(&mistake.key))
    }

    pub(crate) fn in_order(mut self) -> Mistakes {
        self.listed.sort_by_key(|mistake| mistake.place);
        self
    }

    /// Rewords each mistake.
    pub(crate) fn reworded(mut self, reword: impl FnMut(&mut Mistake)) -> Mistakes {
        self.listed.iter_mut().for_each(reword);
        self
    }

    /// The mistakes in the order of the file.
    pub fn list(&self) -> &[Mistake] {
        &self.listed
    }

    /// Who must act: the author of the file.
    pub fn class(&self) -> ErrorClass {
        ErrorClass::Invalid
    }
}

impl std::error::Error for Mistakes {}

/// One line per mistake: `file:line:column: key: what is wrong; allowed: what would be right`.
impl fmt::Display for Mistakes {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, mistake) in self.listed.iter().enumerate() {
            if index > 0 {
                writeln!(out)?;
            }
            write!(out, "{}:", escaped(&self.file))?;
            if let Some(Location { line, column }) = mistake.place {
                write!(out, "{line}:{column}:")?;
            }
            if !mistake.key.is_empty() {
                write!(out, " {}:", escaped(&mistake.key))?;
            }
            write!(out, " {}; allowed: {}", escaped(&mistake.message), escaped(&mistake.allowed))?;
        }
        if self.unlisted > 0 {
            write!(out, "\n{}: and {} more", escaped(&self.file), self.unlisted)?;
        }
        Ok(())
    }
}
