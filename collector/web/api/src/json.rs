//! Values that many answers share, with their JSON form and their schema.

use basics::Timestamp;
use model::{LabelSet, TimeRange};
use executor::CutShort;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Serialize, Serializer};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

/// The media type of answers with one JSON value per line.
pub(crate) const NDJSON: &str = "application/x-ndjson";

/// A value written as a string. JSON readers round 64-bit numbers, so those are written this way too.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Text<T>(pub(crate) T);

impl<T: Display> Serialize for Text<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

impl<T> JsonSchema for Text<T> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Text".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string" })
    }
}

// An RFC 3339 time. A doc comment would become the description of every field of this type.
#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
#[schemars(inline, extend("format" = "date-time"))]
pub(crate) struct Time(Text<Timestamp>);

impl Time {
    pub(crate) fn of(time: Timestamp) -> Time {
        Time(Text(time))
    }

    pub(crate) fn of_unix_ms(time_ms: i64) -> Time {
        Time::of(Timestamp(time_ms.saturating_mul(1_000_000)))
    }
}

/// A time range; `end` is exclusive.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct Range {
    end: Time,
    start: Time,
}

impl Range {
    pub(crate) fn of(range: TimeRange) -> Range {
        Range { end: Time::of(range.end), start: Time::of(range.start) }
    }
}

/// Why the answer is incomplete; null when it is complete. With `memory` and `deadline` it covers the newest records without
/// gaps. With `replaying`, `damaged` and `unreachable` (a part could not be fetched from the bucket) records may be missing
/// anywhere. With `missing` it lacks only the data of the collectors that the field `missing` lists.
#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
#[schemars(extend("enum" = ["replaying", "damaged", "unreachable", "memory", "deadline", "missing", null]))]
pub(crate) struct CutShortReason(pub(crate) Option<&'static str>);

impl CutShortReason {
    pub(crate) fn of(cut_short: Option<CutShort>) -> CutShortReason {
        CutShortReason(cut_short.map(CutShort::name))
    }
}

/// Labels or annotations, in the order of their names.
pub(crate) type Labels<'a> = BTreeMap<&'a str, &'a str>;

pub(crate) fn labels_of(labels: &LabelSet) -> Labels<'_> {
    labels.iter().map(|(name, value)| (&**name, &**value)).collect()
}

pub(crate) fn text_pairs(pairs: &[(String, String)]) -> Labels<'_> {
    pairs.iter().map(|(name, text)| (&**name, &**text)).collect()
}

/// Converts a duration to milliseconds, rounded to the microsecond.
pub(crate) fn milliseconds(time: Duration) -> f64 {
    // Dividing gives the double nearest to three decimals, so no further digits are printed; multiplying does not.
    (time.as_secs_f64() * 1e6).round() / 1e3
}

/// Serializes a small value.
pub(crate) fn text_of(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("all maps of answers have strings as keys")
}

/// Returns the end of a streamed object: closes its open list, and appends the fields of `summary`.
pub(crate) fn end_after_list(summary: &impl Serialize) -> String {
    text_of(summary).replacen('{', "],", 1)
}

/// Returns the last line of an NDJSON answer. It keeps an incomplete answer from passing for a complete one.
pub(crate) fn summary_line(summary: &impl Serialize) -> String {
    format!("{{\"summary\":{}}}\n", text_of(summary))
}

#[cfg(test)]
mod tests;
