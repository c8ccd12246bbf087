//! Values that many JSON bodies share, with their schemas.

use basics::Timestamp;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::{self, Display};

/// A value written as a string. JSON readers round 64-bit numbers, so those are written this way too.
#[derive(Debug, Clone, Copy)]
pub struct Text<T>(pub T);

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

/// An RFC 3339 time.
#[derive(Debug, Clone, Copy, Serialize, JsonSchema)]
// A description would be repeated at every field of this type.
#[schemars(inline, description = "", extend("format" = "date-time"))]
pub struct Time(Text<Timestamp>);

impl Time {
    /// Wraps a timestamp.
    pub fn new(time: Timestamp) -> Time {
        Time(Text(time))
    }

    /// Converts milliseconds since 1970.
    pub fn from_unix_ms(time_ms: i64) -> Time {
        Time::new(Timestamp(time_ms.saturating_mul(1_000_000)))
    }

    /// Returns the timestamp.
    pub fn timestamp(self) -> Timestamp {
        self.0.0
    }
}

impl Display for Time {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.timestamp().fmt(formatter)
    }
}

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Time, D::Error> {
        let text = String::deserialize(deserializer)?;
        Timestamp::parse_rfc3339(&text).map(Time::new).ok_or_else(|| D::Error::custom("expected an RFC 3339 time"))
    }
}

/// Labels or annotations, in the order of their names.
pub type Labels<'a> = BTreeMap<Cow<'a, str>, Cow<'a, str>>;

/// Sorts pairs of a name and a value.
pub fn labels_from_pairs<'a, S: AsRef<str> + 'a>(pairs: impl Iterator<Item = &'a (S, S)>) -> Labels<'a> {
    pairs.map(|(name, value)| (name.as_ref().into(), value.as_ref().into())).collect()
}
