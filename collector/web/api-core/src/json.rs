//! Converts shared values to JSON, and writes the ends of streamed responses.

use api_types::range::Range;
use api_types::search::SummaryLine;
use model::TimeRange;
use serde::Serialize;
use service::json::Time;
use std::time::Duration;

/// The media type of responses with one JSON value per line.
pub const NDJSON: &str = "application/x-ndjson";

/// Converts a range.
pub fn to_range(range: TimeRange) -> Range {
    Range { end: Time::new(range.end), start: Time::new(range.start) }
}

/// Converts a duration to milliseconds, rounded to the microsecond.
pub fn milliseconds(time: Duration) -> f64 {
    // Dividing gives the double nearest to three decimals, so no further digits are printed; multiplying does not.
    (time.as_secs_f64() * 1e6).round() / 1e3
}

/// Serializes a small value.
pub fn value_text(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("all maps of answers have strings as keys")
}

/// Returns the end of a streamed object: closes its open list, and appends the fields of `summary`.
pub fn end_after_list(summary: &impl Serialize) -> String {
    value_text(summary).replacen('{', "],", 1)
}

/// Returns the last line of an NDJSON answer. It keeps an incomplete response from passing for a complete one.
pub fn summary_line(summary: &impl Serialize) -> String {
    value_text(&SummaryLine { summary }) + "\n"
}

#[cfg(test)]
mod tests;
