//! Counts with their nouns.

use std::fmt::Display;

/// Formats a count and a noun with a regular plural: `1 span`, `2 spans`.
pub(crate) fn counted(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}
