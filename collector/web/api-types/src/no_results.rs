//! Why a query found nothing.

use crate::completeness::CutShortReason;
use crate::ingestion::Advice;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;

/// With `why=true`: why nothing was found.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Nothing {
    /// Problems of senders that may be the reason.
    pub advice: Vec<Advice>,
    /// The conditions that must all hold, each counted alone in the range.
    pub conditions: Vec<CountedQuery>,
    pub cut_short: CutShortReason,
    /// The oldest match after the range.
    pub first_after: Option<Time>,
    /// The newest match before the range.
    pub last_before: Option<Time>,
    /// Words, values and fields in the newest records of the range that resemble one without matches.
    pub near: Vec<NearMatch>,
    /// Fields of the query or its pipes that no record in the range has.
    pub unknown_fields: Vec<UnknownField>,
    /// If each condition matches alone: the query without each of them.
    pub without: Vec<CountedQuery>,
    /// The words that the query looks for in texts. `/api/v1/names?kind=message` finds the messages that resemble them.
    pub words: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Counted")]
pub struct CountedQuery {
    /// Counting stopped, so there may be more.
    pub is_more: bool,
    pub matched: u64,
    /// The query; null if the search language cannot express it.
    pub q: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct NearMatch {
    pub asked: Box<str>,
    /// The condition that contains `asked`.
    pub condition: Option<String>,
    pub found: Box<str>,
    /// The whole query with `found` in place of `asked`.
    pub q: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct UnknownField {
    pub name: String,
    /// Existing fields with similar names.
    pub near: Vec<Box<str>>,
}
