//! What a query cost.

use crate::completeness::Completeness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The fields that most responses end with.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(description = "")]
pub struct Effort {
    #[serde(flatten)]
    pub cut_short: Completeness,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub explain: Option<Explanation>,
    /// Records that were examined.
    pub scanned: u64,
    pub took_ms: f64,
}

/// With `explain=true`: what was skipped and why, and what was read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Explanation {
    /// Batches of recent records, which are always examined.
    pub batches_in_memory: u64,
    pub bytes_read: BytesRead,
    /// Absent if nothing was read from ClickHouse.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clickhouse: Option<ClickHouseReads>,
    pub parts: PartCounts,
    pub row_groups: RowGroupCounts,
}

/// What was fetched from ClickHouse: records, or counts of them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClickHouseReads {
    /// How many statements were run.
    pub statements: u64,
    pub rows: u64,
    pub bytes: u64,
    /// The first 24 distinct statements.
    pub sql: Vec<SqlStatement>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SqlStatement {
    /// With placeholders for its values.
    pub sql: String,
    /// The rows that it returned, in all its runs.
    pub rows: u64,
}

/// Bytes read from files for this response. Cached data is not read again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BytesRead {
    pub index: u64,
    pub records: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PartCounts {
    /// Parts of the tenant.
    pub all: u64,
    /// Parts outside the time range, or whose records arrived too early.
    pub skipped_by_time: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RowGroupCounts {
    /// Row groups of the parts that were not skipped.
    pub all: u64,
    /// Served from precomputed counts, without reading records.
    pub counted_in_advance: u64,
    /// Not read because the response was already full, or was cut short.
    pub not_reached: u64,
    /// Row groups of which columns were read.
    pub read: u64,
    /// Of these, the ones whose message texts were not needed: shapes or other columns decided.
    pub read_without_texts: u64,
    pub skipped_by_time: u64,
    /// Skipped because their index shows that no word, stream or field name matches.
    pub skipped_by_words: u64,
}
