//! Formats single values: durations, numbers and names.

use crate::terminal::text::escaped;
use basics::quantity::parse_duration;

/// Characters of an id that a list shows, and that select an entry.
pub(crate) const SHOWN_ID_LENGTH: usize = 8;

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

/// Rounds a duration that a query has computed, such as `43.95403828197946ms`. Any other text stays.
pub(crate) fn rounded_duration(text: &str) -> String {
    const DECIMALS_MAX: usize = 3;
    let (_, fraction) = text.split_once('.').unwrap_or_default();
    let is_long = fraction.bytes().take_while(u8::is_ascii_digit).count() > DECIMALS_MAX;
    let nanos = parse_duration(text).ok().and_then(|length| i64::try_from(length.as_nanos()).ok());
    if is_long && nanos.is_some() { duration(nanos) } else { text.to_owned() }
}

/// Rounds a number that a query has computed, such as an average. Programs log fewer decimals, so their numbers stay.
pub(crate) fn rounded_number(number: &serde_json::Number) -> String {
    const LOGGED_DECIMALS_MAX: usize = 9;
    const SHOWN_DECIMALS: usize = 3;
    let text = number.to_string();
    let Some((whole, fraction)) = text.split_once('.') else { return text };
    if fraction.len() <= LOGGED_DECIMALS_MAX || fraction.contains('e') {
        return text;
    }
    let is_small = whole.trim_start_matches('-') == "0";
    let zeros = if is_small { fraction.bytes().take_while(|digit| *digit == b'0').count() } else { 0 };
    format!("{:.*}", zeros + SHOWN_DECIMALS, number.as_f64().unwrap_or_default())
}

#[cfg(test)]
mod tests;
