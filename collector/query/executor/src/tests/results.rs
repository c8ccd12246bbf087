use super::fixture::{expected_records, search_request};
use crate::{CutShort, QueryGuard, SearchRequest, SearchResult, search};
use basics::Timestamp;
use model::{Filter, Record, RecordPosition, Term, TextTarget, TimeRange};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;
use query_testkit::{Dataset, build_guard, build_snapshot, dataset, exact, range, record, unlimited_guard};
use testkit::generate;

/// A place at a record or beside it: where the ends of a query's range are told apart.
fn position_near(dataset: &Dataset, index: Index, shift: u64) -> RecordPosition {
    let Some(last) = dataset.records.len().checked_sub(1) else {
        return RecordPosition { time: Timestamp(5), sequence: 1 << 20, collector: model::CollectorId(0) };
    };
    let position = dataset.records[index.index(last + 1)].position;
    // The last shift gives the same time and sequence at another collector.
    if shift == 3 {
        position.successor()
    } else {
        RecordPosition { sequence: position.sequence + shift - 1, ..position }
    }
}

fn dataset_and_request() -> impl Strategy<Value = (Dataset, SearchRequest)> {
    let filter = prop_oneof![4 => generate::filter(), 1 => Just(Filter::All)];
    let before = proptest::option::weighted(0.3, (any::<Index>(), 0..4u64));
    let after = proptest::option::weighted(0.3, (any::<Index>(), 0..3u64));
    (dataset(), filter, range(), 1..9usize, before, after).prop_map(|(dataset, filter, range, limit, before, after)| {
        let before = before.map(|(index, shift)| position_near(&dataset, index, shift));
        let after_sequence = after.map(|(index, shift)| {
            crate::ArrivalCursor::after(model::CollectorId(0), position_near(&dataset, index, shift).sequence)
        });
        (dataset, SearchRequest { filter, range, limit, before, after_sequence })
    })
}

/// All pages of a search, each under a guard of its own.
fn all_pages(
    dataset: &Dataset,
    request: &SearchRequest,
    slice_records: usize,
    guard: impl Fn() -> QueryGuard,
    mut check_at: impl FnMut(&SearchResult),
) -> Vec<Record> {
    let mut request = request.clone();
    let mut found = Vec::new();
    for _ in 0..2_000 {
        let result = search(&dataset.snapshot, &request, &guard().in_slices_of(slice_records)).unwrap();
        check_at(&result);
        found.extend(result.records);
        match result.next {
            Some(next) => request.before = Some(next),
            None => return found,
        }
    }
    panic!("the pages do not end");
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn every_record_that_matches_is_found_once_and_in_order(
        (dataset, request) in dataset_and_request(), slice_records in 1..12usize,
    ) {
        let want = expected_records(&dataset, &request);
        let mut pages = Vec::new();
        let found = all_pages(&dataset, &request, slice_records, unlimited_guard, |result| {
            assert_eq!(result.cut_short, None);
            assert!(result.scanned >= result.matched && result.matched >= result.records.len() as u64, "{result:?}");
            pages.push(result.records.len());
        });
        prop_assert_eq!(exact(&found), exact(&want), "{:?}", request);
        let last = pages.pop().unwrap_or_default();
        prop_assert!(pages.iter().all(|page| *page == request.limit) && last <= request.limit, "{pages:?}, {last}");
    }

    /// One store gets many simple queries, so that each operator meets each kind of value often.
    #[test]
    fn every_operator_is_judged_like_the_reference(dataset in dataset(), filters in vec(generate::simple_filter(), 24)) {
        for filter in filters {
            let request = search_request(filter);
            let result = search(&dataset.snapshot, &request, &unlimited_guard()).unwrap();
            prop_assert_eq!(exact(&result.records), exact(&expected_records(&dataset, &request)), "{:?}", request.filter);
            prop_assert_eq!(result.matched, result.records.len() as u64);
            prop_assert_eq!(result.next, None);
            prop_assert!(result.scanned <= dataset.records.len() as u64);
        }
    }

}

proptest! {
    // Each case reads a world hundreds of times.
    #![proptest_config(testkit::random_cases::costly_cases(128))]

    /// The records of a result that a deadline cut are a beginning without gaps, and the next one goes on there.
    #[test]
    fn pages_that_time_cuts_short_lose_and_double_nothing(
        (dataset, request) in dataset_and_request(), slice_records in 1..4usize, checks in 2..6u64,
    ) {
        let found = all_pages(&dataset, &request, slice_records, || build_guard(checks, 1 << 30), |result| {
            assert!(matches!(result.cut_short, None | Some(CutShort::Deadline)));
            assert!(result.cut_short.is_none() || result.next.is_some(), "{result:?}");
            assert!(result.cut_short.is_some() || result.next.is_none() || result.records.len() == request.limit);
        });
        prop_assert_eq!(exact(&found), exact(&expected_records(&dataset, &request)), "{:?}", request);
    }

    #[test]
    fn pages_that_memory_cuts_short_lose_and_double_nothing(
        (dataset, request) in dataset_and_request(), memory_bytes in 100_000..200_000u64,
    ) {
        let request = SearchRequest { limit: request.limit * 8, ..request };
        let found = all_pages(&dataset, &request, 3, || build_guard(1 << 30, memory_bytes), |result| {
            assert!(matches!(result.cut_short, None | Some(CutShort::Memory)));
        });
        prop_assert_eq!(exact(&found), exact(&expected_records(&dataset, &request)), "{:?}", request);
    }
}

fn bodies(result: &SearchResult) -> Vec<String> {
    result.records.iter().map(|record| format!("{:?}", record.body)).collect()
}

#[test]
fn a_search_stops_when_nothing_newer_can_follow() {
    let records: Vec<Record> = (0..10_000)
        .map(|index| {
            let mut record = record(&format!("line {index}"));
            record.position.time = Timestamp(1 + index);
            record
        })
        .collect();
    let snapshot = build_snapshot(&records);
    let term = Term { text: "line".into(), is_open_start: false, is_open_end: false };
    let filter = Filter::Text { target: TextTarget::Anywhere, term };
    let request = SearchRequest { limit: 2, ..search_request(filter) };
    let result = search(&snapshot, &request, &unlimited_guard()).unwrap();
    assert_eq!(bodies(&result), [r#"Str("line 9999")"#, r#"Str("line 9998")"#]);
    assert!(result.scanned < 2_000, "{} records scanned", result.scanned);
    assert_eq!(result.next, result.records.last().map(|record| record.position));
}

#[test]
fn times_in_the_filter_keep_the_search_from_reading_the_rest() {
    let records: Vec<Record> = (0..5_000)
        .map(|index| {
            let mut record = record("x");
            record.position.time = Timestamp(1 + index);
            record
        })
        .collect();
    let compare = |comparison, time| Filter::Compare {
        field: model::Field::Time,
        comparison,
        literal: model::Literal::Time(Timestamp(time)),
    };
    let filter =
        Filter::And(vec![compare(model::Comparison::Greater, 10), compare(model::Comparison::LessOrEqual, 20)]);
    let result = search(&build_snapshot(&records), &search_request(filter), &unlimited_guard()).unwrap();
    assert_eq!((result.scanned, result.matched), (10, 10));
}

#[test]
fn a_limit_of_zero_finds_nothing_and_any_other_is_no_reason_to_reserve() {
    let snapshot = build_snapshot(&[record("a"), record("b")]);
    let request = |limit| SearchRequest { limit, ..search_request(Filter::All) };
    let result = search(&snapshot, &request(0), &unlimited_guard()).unwrap();
    assert_eq!((result.records.len(), result.next), (0, None));
    let result = search(&snapshot, &request(usize::MAX), &build_guard(1 << 30, 1 << 20)).unwrap();
    assert_eq!((result.records.len(), result.next, result.cut_short), (2, None, None));
}

#[test]
fn a_range_leaves_out_its_end() {
    let mut records = [record("a"), record("b"), record("c")];
    for (record, time) in records.iter_mut().zip([5, 6, 7]) {
        record.position.time = Timestamp(time);
    }
    let range = TimeRange { start: Timestamp(5), end: Timestamp(7) };
    let request = SearchRequest { range, ..search_request(Filter::All) };
    let result = search(&build_snapshot(&records), &request, &unlimited_guard()).unwrap();
    assert_eq!(bodies(&result), [r#"Str("b")"#, r#"Str("a")"#]);
}

#[test]
fn following_finds_exactly_what_arrived_later_whatever_its_time() {
    let mut records = vec![record("a"), record("b"), record("c")];
    for (record, time) in records.iter_mut().zip([9, 5, 7]) {
        record.position.time = Timestamp(time);
    }
    let snapshot = build_snapshot(&records);
    let first = 1 << 20;
    for (after, want) in [(first - 1, 3), (first, 2), (first + 1, 1), (first + 2, 0)] {
        let request = SearchRequest {
            after_sequence: Some(crate::ArrivalCursor::after(model::CollectorId(0), after)),
            ..search_request(Filter::All)
        };
        let result = search(&snapshot, &request, &unlimited_guard()).unwrap();
        assert_eq!((result.records.len(), result.scanned, result.next), (want, want as u64, None), "after {after}");
    }
}
