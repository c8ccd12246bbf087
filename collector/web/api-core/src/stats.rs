//! Converts the executor's counters for `explain=true`.

use api_types::stats::{BytesRead, ClickHouseReads, Explanation, PartCounts, RowGroupCounts, SqlStatement};
use executor::{Fetches, Work};

/// Converts the executor's counters.
pub fn build_explanation(work: &Work, Fetches { count, rows, bytes, statements }: Fetches) -> Explanation {
    let sql = statements.into_iter().map(|(sql, rows)| SqlStatement { sql, rows }).collect();
    let reached = work.groups_outside + work.groups_without_words + work.groups_counted + work.groups_opened;
    Explanation {
        batches_in_memory: work.batches,
        bytes_read: BytesRead { index: work.index_bytes_read, records: work.record_bytes_read },
        clickhouse: (count > 0).then_some(ClickHouseReads { statements: count, rows, bytes, sql }),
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
