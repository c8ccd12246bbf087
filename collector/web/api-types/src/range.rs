//! The time range that a response covers.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;

/// A time range; `end` is exclusive.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Range {
    pub end: Time,
    pub start: Time,
}
