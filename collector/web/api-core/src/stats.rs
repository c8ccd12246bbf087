//! What answering a question cost, as JSON.

use crate::missing::Completeness;
use executor::Work;
use schemars::JsonSchema;
use serde::Serialize;

/// The fields that most answers end with.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(description = "")]
pub struct Effort {
    #[serde(flatten)]
    pub(crate) cut_short: Completeness,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) explain: Option<Explanation>,
    /// Records that were examined.
    pub(crate) scanned: u64,
    pub(crate) took_ms: f64,
}

/// With `explain=true`: what was skipped and why, and what was read.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Explanation {
    /// Batches of recent records, which are always examined.
    batches_in_memory: u64,
    bytes_read: BytesRead,
    parts: PartCounts,
    row_groups: RowGroupCounts,
}

/// Bytes read from files for this answer. Cached data is not read again.
#[derive(Debug, Serialize, JsonSchema)]
struct BytesRead {
    index: u64,
    records: u64,
}

#[derive(Debug, Serialize, JsonSchema)]
struct PartCounts {
    /// Parts of the tenant.
    all: u64,
    /// Parts outside the time range, or whose records arrived too early.
    skipped_by_time: u64,
}

#[derive(Debug, Serialize, JsonSchema)]
struct RowGroupCounts {
    /// Row groups of the parts that were not skipped.
    all: u64,
    /// Answered from counts made when they were written, without reading a record.
    counted_in_advance: u64,
    /// Not read because the answer was already full, or was cut short.
    not_reached: u64,
    /// Row groups of which columns were read.
    read: u64,
    /// Of these, the ones whose message texts were not needed: shapes or other columns decided.
    read_without_texts: u64,
    skipped_by_time: u64,
    /// Skipped because their index shows that no word or letters match.
    skipped_by_words: u64,
}

impl Explanation {
    /// Converts the executor's counters.
    pub fn of(work: &Work) -> Explanation {
        let reached = work.groups_outside + work.groups_without_words + work.groups_counted + work.groups_opened;
        Explanation {
            batches_in_memory: work.batches,
            bytes_read: BytesRead { index: work.index_bytes_read, records: work.record_bytes_read },
            parts: PartCounts { all: work.parts, skipped_by_time: work.parts_outside },
            row_groups: RowGroupCounts {
                all: work.groups,
                counted_in_advance: work.groups_counted,
                not_reached: work.groups.saturating_sub(reached),
                read: work.groups_opened,
                read_without_texts: work.groups_opened - work.groups_with_texts,
                skipped_by_time: work.groups_outside,
                skipped_by_words: work.groups_without_words,
            },
        }
    }
}
