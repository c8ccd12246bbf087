//! Whether a response is complete, and whose data it lacks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;

/// The value of `cut_short` when nothing else is wrong with the response.
pub const MISSING: &str = "missing";

/// What [`Completeness::sampled`] means, for people.
pub const SAMPLED: &str =
    "ingestion rules keep only a share of these records, so some are missing, and counts are too low";

/// The fields that say whether a response is complete.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(description = "")]
pub struct Completeness {
    pub cut_short: CutShortReason,
    /// The collectors whose data may be missing. Absent when there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<MissingCollector>,
    /// Ingestion rules have kept only a share of the records that a search is about, so it may lack some, and its counts are those
    /// of the kept ones. Absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sampled: bool,
}

/// Data of another collector that has not reached this one.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct MissingCollector {
    /// The collector's name.
    pub collector: String,
    /// Data received from this time on may be missing; null if any of its data may be.
    pub since: Option<Time>,
}

/// Why the result is incomplete; null when it is complete. With `memory` and `deadline` it covers the newest records without
/// gaps. With `replaying`, `damaged` and `unreachable` (some data could not be fetched from remote storage) records may be missing
/// anywhere. With `missing` it lacks only the data of the collectors that the field `missing` lists.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("enum" = ["replaying", "damaged", "unreachable", "memory", "deadline", "missing", null]))]
pub struct CutShortReason(pub Option<String>);

impl Completeness {
    /// Returns why the response is incomplete; `None` when it is complete.
    pub fn reason(&self) -> Option<&str> {
        self.cut_short.0.as_deref()
    }
}
