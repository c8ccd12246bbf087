//! Deletes of records and of series.

use crate::completeness::Completeness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;
use std::collections::BTreeMap;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "DeleteAnswer")]
pub struct DeleteResponse {
    #[serde(flatten)]
    pub cut_short: Completeness,
    /// Records deleted by this request.
    pub deleted: u64,
    pub dry_run: bool,
    /// More records match than one request can delete.
    pub has_more: bool,
    /// Matching records that were found.
    pub matched: u64,
    /// The time of the newest match.
    pub newest: Option<Time>,
    /// The time of the oldest match.
    pub oldest: Option<Time>,
    pub took_ms: f64,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "SeriesDeleteAnswer")]
pub struct SeriesDeleteResponse {
    /// Series whose samples in the range were deleted by this request.
    pub deleted: usize,
    pub dry_run: bool,
    /// The labels of the first ten matching series.
    pub examples: Vec<BTreeMap<String, String>>,
    /// Matching series.
    pub matched: usize,
    /// Names that match but are not stored, each with the series to delete instead.
    pub notes: Vec<String>,
    pub took_ms: f64,
}
