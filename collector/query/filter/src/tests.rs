//! Operators are tested through a search, in memory and in a part, so that their use of the index is covered too.

use executor::{SearchRequest, search};
use model::{Filter, Record, TimeRange};
use query_testkit::{check_search, unlimited_guard};

pub(crate) fn search_request(filter: Filter) -> SearchRequest {
    SearchRequest { filter, range: TimeRange::ALL, limit: 10_000, before: None, after_sequence: None }
}

/// Checks which of the records a query finds, by their indexes.
#[track_caller]
pub(crate) fn check(query: &str, records: &[Record], want: &[usize]) {
    check_search(query, records, want, |snapshot, filter| {
        search(snapshot, &search_request(filter), &unlimited_guard()).unwrap().records
    });
}
