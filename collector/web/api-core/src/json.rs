//! Values that many answers share, with their JSON form and their schema.

use executor::CutShort;
use model::TimeRange;
use schemars::JsonSchema;
use serde::Serialize;
use service::json::Time;
use std::time::Duration;

/// The media type of answers with one JSON value per line.
pub const NDJSON: &str = "application/x-ndjson";

/// A time range; `end` is exclusive.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Range {
    end: Time,
    start: Time,
}

impl Range {
    /// Converts a range.
    pub fn of(range: TimeRange) -> Range {
        Range { end: Time::of(range.end), start: Time::of(range.start) }
    }
}

/// Why the answer is incomplete; null when it is complete. With `memory` and `deadline` it covers the newest records without
/// gaps. With `replaying`, `damaged` and `unreachable` (a part could not be fetched from the bucket) records may be missing
/// anywhere. With `missing` it lacks only the data of the collectors that the field `missing` lists.
#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
#[schemars(extend("enum" = ["replaying", "damaged", "unreachable", "memory", "deadline", "missing", null]))]
pub struct CutShortReason(pub(crate) Option<&'static str>);

impl CutShortReason {
    /// Converts the reason why a query ended early.
    pub fn of(cut_short: Option<CutShort>) -> CutShortReason {
        CutShortReason(cut_short.map(CutShort::name))
    }
}

/// Converts a duration to milliseconds, rounded to the microsecond.
pub fn milliseconds(time: Duration) -> f64 {
    // Dividing gives the double nearest to three decimals, so no further digits are printed; multiplying does not.
    (time.as_secs_f64() * 1e6).round() / 1e3
}

/// Serializes a small value.
pub fn text_of(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("all maps of answers have strings as keys")
}

/// Returns the end of a streamed object: closes its open list, and appends the fields of `summary`.
pub fn end_after_list(summary: &impl Serialize) -> String {
    text_of(summary).replacen('{', "],", 1)
}

/// Returns the last line of an NDJSON answer. It keeps an incomplete answer from passing for a complete one.
pub fn summary_line(summary: &impl Serialize) -> String {
    format!("{{\"summary\":{}}}\n", text_of(summary))
}

#[cfg(test)]
mod tests;
