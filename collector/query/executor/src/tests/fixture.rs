//! The fixtures that need the types of this crate. The others are in `query-testkit`.

use crate::{SearchRequest, search};
use model::{Filter, Record, TimeRange};
use query_testkit::{Dataset, check_search, unlimited_guard};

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

/// What a search must find, over all pages.
pub(crate) fn expected_records(dataset: &Dataset, request: &SearchRequest) -> Vec<Record> {
    let is_selected = |record: &&Record| {
        request.range.contains(record.position.time)
            && request.before.is_none_or(|before| record.position < before)
            && (request.after_sequence.as_ref())
                .and_then(|cursor| cursor.after.get(&record.position.collector))
                .is_none_or(|after| record.position.sequence > *after)
            && testkit::naive::matches(&request.filter, record)
    };
    let mut found: Vec<Record> = dataset.records.iter().filter(is_selected).cloned().collect();
    found.sort_by_key(|record| std::cmp::Reverse(record.position));
    found
}
