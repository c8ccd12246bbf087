//! Formats single values: times, durations, names, and words for a shell.

use crate::terminal::text::escaped;
use service::json::Time;

/// Characters of an id that a list shows, and that select an entry.
pub(crate) const SHOWN_ID_LENGTH: usize = 8;

/// A time to the second.
pub(crate) fn second(time: Time) -> String {
    let time = time.to_string();
    time.split_once('.').map_or_else(|| time.clone(), |(whole, _)| format!("{whole}Z"))
}

/// Quotes a word for a shell.
pub(crate) fn quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// An escaped text, or a dash for an empty one.
pub(crate) fn text(text: &str) -> String {
    if text.is_empty() { "-".to_owned() } else { escaped(text) }
}

/// A duration with three significant digits.
pub(crate) fn duration(nanos: impl Into<Option<i64>>) -> String {
    let Some(nanos) = nanos.into() else { return "-".to_owned() };
    let digits = nanos.unsigned_abs().checked_ilog10().unwrap_or(0);
    let step = 10i64.pow(digits.saturating_sub(2));
    let rounded = nanos.saturating_add(nanos.signum() * step / 2) / step * step;
    let units = [("s", 1_000_000_000), ("ms", 1_000_000), ("µs", 1_000), ("ns", 1)];
    let (unit, size) = units.into_iter().find(|(_, size)| rounded.abs() >= *size).unwrap_or(("ns", 1));
    // Three digits convert to a double exactly.
    format!("{}{unit}", rounded as f64 / size as f64)
}

#[cfg(test)]
mod tests;
