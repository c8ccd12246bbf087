//! Searches, queries with pipes, and exports. `R` is a record, and `C` a cell of a table.
//!
//! The server streams the records and rows itself, and serializes only the summaries.

use crate::completeness::{Completeness, MissingCollector};
use crate::no_results::Nothing;
use crate::stats::Explanation;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Records, newest first.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(rename = "SearchAnswer")]
pub struct SearchResponse<R = Value> {
    pub records: Vec<R>,
    #[serde(flatten)]
    pub summary: SearchSummary,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SearchSummary {
    #[serde(flatten)]
    pub cut_short: Completeness,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub explain: Option<Explanation>,
    /// Matches among the scanned records. The search stops when the response is full, so there may be more.
    pub matched: u64,
    /// The highest sequence in the store when the search ran; pass it as `after` to follow. With a bucket it has one for each
    /// collector; treat it as text. Null when nothing is stored, and during the replay after a restart.
    pub newest_sequence: Option<String>,
    /// The cursor for older records; null when none can follow.
    pub next: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nothing: Option<Nothing>,
    /// Records that were examined.
    pub scanned: u64,
    pub took_ms: f64,
    /// With `count`: all matches in the range. Absent if the count was cut short.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub total: Option<u64>,
}

/// A table or records, depending on the pipes.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(rename = "QueryAnswer")]
pub enum QueryResponse<R = Value, C = Value> {
    Table(QueryTable<C>),
    Records(QueryRecords<R>),
    WithoutPipes(SearchResponse<R>),
}

#[derive(Debug, Deserialize, JsonSchema)]
pub struct QueryTable<C = Value> {
    pub columns: Vec<String>,
    /// One value for each column.
    pub rows: Vec<Vec<C>>,
    #[serde(flatten)]
    pub summary: QuerySummary,
}

#[derive(Debug, Deserialize, JsonSchema)]
pub struct QueryRecords<R = Value> {
    pub records: Vec<R>,
    #[serde(flatten)]
    pub summary: QuerySummary,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct QuerySummary {
    /// Exact figures did not fit the memory. Quantiles and distinct counts are within 1 %, and `top` may lack rare values.
    /// Absent when all figures are exact.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub approximate: bool,
    #[serde(flatten)]
    pub cut_short: Completeness,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub explain: Option<Explanation>,
    /// There are more rows than `limit`.
    pub has_more: bool,
    /// Records that reached the first pipe that combines rows. If only the newest are needed, reading stops once they are found.
    pub matched: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nothing: Option<Nothing>,
    /// Records that were examined.
    pub scanned: u64,
    pub took_ms: f64,
}

/// The last line of an NDJSON export.
#[derive(Debug, Serialize, Deserialize)]
pub struct ExportSummary {
    pub cut_short: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<MissingCollector>,
    pub next: Option<String>,
    pub records: u64,
    pub scanned: u64,
    pub took_ms: f64,
}

/// The last line of an NDJSON response.
#[derive(Debug, Serialize, Deserialize)]
pub struct SummaryLine<T> {
    pub summary: T,
}

impl<R, C> QueryResponse<R, C> {
    /// Returns whether the response is complete.
    pub fn completeness(&self) -> &Completeness {
        match self {
            QueryResponse::Table(QueryTable { summary, .. }) | QueryResponse::Records(QueryRecords { summary, .. }) => {
                &summary.cut_short
            }
            QueryResponse::WithoutPipes(search) => &search.summary.cut_short,
        }
    }

    /// Returns why nothing was found, if that was requested.
    pub fn nothing(&self) -> Option<&Nothing> {
        match self {
            QueryResponse::Table(QueryTable { summary, .. }) | QueryResponse::Records(QueryRecords { summary, .. }) => {
                summary.nothing.as_ref()
            }
            QueryResponse::WithoutPipes(search) => search.summary.nothing.as_ref(),
        }
    }

    /// Returns the records; a table has none.
    pub fn records(&self) -> &[R] {
        match self {
            QueryResponse::Table(_) => &[],
            QueryResponse::Records(QueryRecords { records, .. })
            | QueryResponse::WithoutPipes(SearchResponse { records, .. }) => records,
        }
    }
}
