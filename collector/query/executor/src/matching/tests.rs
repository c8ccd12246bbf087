use super::*;
use crate::tests::fixture::search_request;
use crate::{HistogramRequest, PipelineRequest, PipelineRows, SearchRequest, histogram, pipeline, search};
use model::Record;
use proptest::prelude::*;
use query_testkit::{NOW, TENANT, build_guard, build_snapshot, record, store_with_parts, unlimited_guard};
use record_store::{NewRecords, RecordStore};
use std::time::Duration;
use testkit::decoded_records::to_log_batch;
use testkit::generate;

fn parse_filter(query: &str) -> Filter {
    search_lang::parse(query, NOW).unwrap()
}

fn request(query: &str, records_max: Option<usize>) -> MatchingRequest {
    MatchingRequest { filter: parse_filter(query), range: TimeRange::ALL, records_max }
}

#[test]
fn it_names_each_record_that_matches_and_no_other() {
    let records: Vec<Record> = (0..50).map(|index| record(if index % 7 == 0 { "disk full" } else { "fine" })).collect();
    let snapshot = build_snapshot(&records);
    let result = matching(&snapshot, &request("disk", Some(100)), &unlimited_guard()).unwrap();
    let found = search(&snapshot, &search_request(parse_filter("disk")), &unlimited_guard()).unwrap();
    let mut want: Vec<u64> = found.records.iter().map(|record| record.position.sequence).collect();
    let mut named = result.sequences(model::CollectorId(0));
    want.sort_unstable();
    named.sort_unstable();
    assert_eq!((named.len(), named), (8, want));
    assert_eq!((result.matched, result.scanned, result.has_more, result.cut_short), (8, 50, false, None));
    assert_eq!(result.times, Some((NOW, NOW)));
    let counted = matching(&snapshot, &request("disk", None), &unlimited_guard()).unwrap();
    assert_eq!((counted.matched, counted.sequences(model::CollectorId(0)).len(), counted.has_more), (8, 0, false));
}

#[test]
fn at_its_limit_it_says_that_there_are_more() {
    let snapshot = build_snapshot(&(0..20).map(|_| record("x")).collect::<Vec<_>>());
    let exactly = matching(&snapshot, &request("x", Some(20)), &unlimited_guard()).unwrap();
    assert_eq!((exactly.sequences(model::CollectorId(0)).len(), exactly.has_more), (20, false));
    let fewer = matching(&snapshot, &request("x", Some(19)), &unlimited_guard()).unwrap();
    assert_eq!((fewer.sequences(model::CollectorId(0)).len(), fewer.has_more), (19, true));
}

#[test]
fn without_time_or_memory_it_is_cut_short() {
    let snapshot = build_snapshot(&(0..3_000).map(|_| record("x")).collect::<Vec<_>>());
    let late = matching(&snapshot, &request("x", Some(10_000)), &build_guard(2, 1 << 40)).unwrap();
    assert_eq!(late.cut_short, Some(CutShort::Deadline));
    let poor = matching(&snapshot, &request("x", Some(10_000)), &build_guard(1 << 30, 20_000)).unwrap();
    assert_eq!(poor.cut_short, Some(CutShort::Memory));
    assert!(poor.sequences(model::CollectorId(0)).len() < 3_000);
}

/// What happens to a store between two looks at it.
#[derive(Debug, Clone)]
enum Step {
    Append(Vec<Record>),
    Seal,
    Delete(Filter),
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => proptest::collection::vec(generate::log_record(), 1..12).prop_map(Step::Append),
        2 => Just(Step::Seal),
        2 => generate::filter().prop_map(Step::Delete),
    ]
}

/// The naive model: records, and those that were deleted are not among them.
#[derive(Default)]
struct Model {
    records: Vec<Record>,
    next: u64,
}

impl Model {
    fn append(&mut self, store: &RecordStore, mut records: Vec<Record>) {
        self.next += 1;
        for (ordinal, record) in (0u64..).zip(&mut records) {
            // Time 0 would mean "not given".
            record.position.time = Timestamp(record.position.time.0 + 1);
            record.position.sequence = self.next << 20 | ordinal;
            record.observed = record.position.time;
        }
        let batch = to_log_batch(&records);
        let position = self.next;
        store.append(vec![NewRecords {
            tenant: TENANT,
            position,
            received: NOW,
            batch,
            ordinals: None,
            reservation: None,
        }]);
        self.records.extend(records);
    }
}

/// Checks that search, histogram and pipes all agree with the model.
fn check(store: &RecordStore, model: &Model, filter: &Filter) {
    let snapshot = store.snapshot(TENANT);
    let mut want: Vec<Record> =
        model.records.iter().filter(|record| testkit::naive::matches(filter, record)).cloned().collect();
    want.sort_by_key(|record| std::cmp::Reverse(record.position));
    let searched =
        search(&snapshot, &SearchRequest { limit: 7, ..search_request(filter.clone()) }, &unlimited_guard()).unwrap();
    let shown = |records: &[Record]| -> Vec<u64> { records.iter().map(|record| record.position.sequence).collect() };
    assert_eq!(shown(&searched.records), shown(&want[..want.len().min(7)]));
    let range = TimeRange { start: Timestamp(0), end: Timestamp(1_000) };
    let bars =
        HistogramRequest { filter: filter.clone(), range, bucket: model::TimeStep::utc(Duration::from_nanos(10)) };
    assert_eq!(histogram(&snapshot, &bars, &unlimited_guard()).unwrap().matched, want.len() as u64);
    let (_, pipes) = search_lang::parse_pipeline("* | stats count() as n", NOW).unwrap();
    let piped = PipelineRequest { filter: filter.clone(), pipes, range: TimeRange::ALL, rows_max: 10, now: NOW };
    let piped = pipeline(&snapshot, &piped, &unlimited_guard()).unwrap();
    assert_eq!(piped.matched, want.len() as u64);
    assert!(matches!(piped.rows, PipelineRows::Table { .. }));
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(200))]

    #[test]
    fn what_was_deleted_is_in_no_result_and_all_else_is(
        steps in proptest::collection::vec(step(), 1..14), wanted in generate::filter(),
    ) {
        let store = store_with_parts();
        let mut model = Model::default();
        for step in steps {
            match step {
                Step::Append(records) => model.append(&store, records),
                Step::Seal => {
                    if store.freeze() {
                        store.seal().unwrap();
                    }
                }
                Step::Delete(filter) => {
                    let request = MatchingRequest { filter, range: TimeRange::ALL, records_max: Some(10_000) };
                    let found = matching(&store.snapshot(TENANT), &request, &unlimited_guard()).unwrap();
                    prop_assert!(found.cut_short.is_none() && !found.has_more);
                    model.records.retain(|record| !testkit::naive::matches(&request.filter, record));
                    if let Some(times) = found.times {
                        store.hide(TENANT, found.sequences(model::CollectorId(0)), times, NOW).unwrap();
                    }
                }
            }
            check(&store, &model, &Filter::All);
            check(&store, &model, &wanted);
        }
    }
}
