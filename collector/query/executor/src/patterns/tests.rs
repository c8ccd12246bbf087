use super::counts::split_shape;
use super::*;
use crate::pipeline::tests::matching;
use model::Value;
use proptest::prelude::*;
use query_testkit::{NOW, build_guard, build_sealed_snapshot, dataset, exact, range, record, unlimited_guard};
use std::collections::BTreeMap;
use std::time::Duration;
use testkit::generate;
use text_index::Splitter;

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn trends_are_those_of_plain_maps(
        dataset in dataset(), filter in generate::filter(), range in range(), count in 1..6usize, width in 1..9u64,
        slice_records in 1..12usize,
    ) {
        let range = TimeRange { start: range.start.max(Timestamp(-50)), end: range.end.min(Timestamp(80)) };
        prop_assume!(!range.is_empty());
        let bucket = TimeStep::utc(Duration::from_nanos(width));
        let request = PatternsRequest { filter: filter.clone(), range, count, bucket, now: NOW };
        let result = patterns(&dataset.snapshot, &request, &unlimited_guard().in_slices_of(slice_records)).unwrap();
        let mut found = matching(&dataset, &filter);
        found.retain(|record| range.contains(record.position.time));
        prop_assert_eq!(result.matched, found.len() as u64);
        found.retain(|record| record.body != Value::Empty || !record.message().is_empty());
        let mut splitter = Splitter::new();
        let shapes: Vec<String> = found.iter().map(|record| split_shape(&mut splitter, &record.message()).to_owned()).collect();
        let mut distinct: Vec<&str> = shapes.iter().map(String::as_str).collect();
        distinct.sort_by_key(|shape| (std::cmp::Reverse(shapes.iter().filter(|other| other == shape).count()), *shape));
        distinct.dedup();
        let want = text_index::join_shapes(&distinct);
        let group_of = |shape: &str| want.iter().position(|pattern| pattern.shapes.iter().any(|index| distinct[*index] == shape));
        prop_assert_eq!(result.patterns.len(), want.len().min(count));
        prop_assert_eq!(result.has_more, want.len() > count);
        for pattern in &result.patterns {
            let group = group_of(split_shape(&mut splitter, &pattern.example));
            // The newest record first.
            let records: Vec<&Record> = found.iter().zip(&shapes).filter(|(_, shape)| group_of(shape) == group).map(|(record, _)| record).collect();
            prop_assert_eq!(pattern.count, records.len() as u64);
            prop_assert_eq!(exact(pattern.record.as_ref().unwrap()), exact(records[0]));
            let mut trend: BTreeMap<i64, u64> = BTreeMap::new();
            let width = i64::try_from(width).unwrap();
            for record in records {
                *trend.entry(record.position.time.0.div_euclid(width) * width).or_default() += 1;
            }
            let got = result.bucket_starts.iter().map(|start| start.0).zip(pattern.trend.iter().copied());
            prop_assert_eq!(got.filter(|(_, count)| *count > 0).collect::<BTreeMap<i64, u64>>(), trend);
        }
    }
}

#[test]
fn of_each_shape_of_a_part_one_body_is_enough() {
    // More than one slice; the second one holds no shape that is new.
    let records: Vec<Record> =
        (0..300).map(|number| record(&format!("took {number}ms on node-{}", number % 3))).collect();
    let snapshot = build_sealed_snapshot(&records);
    let range = TimeRange { start: NOW, end: Timestamp(NOW.0 + 1) };
    let request = PatternsRequest {
        filter: Filter::All,
        range,
        count: 5,
        bucket: model::TimeStep::utc(Duration::from_secs(1)),
        now: NOW,
    };
    let result = patterns(&snapshot, &request, &unlimited_guard()).unwrap();
    let shown: Vec<(&str, u64, &[u64])> =
        result.patterns.iter().map(|found| (&*found.pattern, found.count, &found.trend[..])).collect();
    assert_eq!(shown, [("took <_> on node-<_>", 300, &[300u64][..])]);
}

#[test]
fn a_result_that_is_cut_short_has_no_half_trends() {
    let records: Vec<Record> = (0..500).map(|number| record(&format!("a{number}"))).collect();
    let snapshot = build_sealed_snapshot(&records);
    let range = TimeRange { start: NOW, end: Timestamp(NOW.0 + 1) };
    let request = PatternsRequest {
        filter: Filter::All,
        range,
        count: 5,
        bucket: model::TimeStep::utc(Duration::from_secs(1)),
        now: NOW,
    };
    for checks in (1..1_500).step_by(3) {
        let result = patterns(&snapshot, &request, &build_guard(checks, 1 << 30)).unwrap();
        match result.cut_short {
            Some(reason) => {
                assert_eq!(reason, CutShort::Deadline);
                assert!(result.patterns.iter().all(|pattern| pattern.trend.is_empty()), "{checks}");
            }
            None => return assert_eq!(result.patterns[0].trend, [500]),
        }
    }
    panic!("the answer is never whole");
}

#[test]
fn messages_within_lines_are_counted_in_a_part_with_too_many_shapes_to_list() {
    let mut chance = testkit::faulty_disk::Chance::new(1);
    let mut records = Vec::new();
    for number in 0..4_000 {
        let words: Vec<&str> = (0..50).map(|_| ["account", "invoice", "parcel"][chance.index(3)]).collect();
        let message = ["order created", "payment was declined"][number % 2];
        let line = format!(r#"{{"msg":"{message}","words":"{}"}}"#, words.join(" "));
        records.push(record(if number % 10 == 0 { "a plain line" } else { &line }));
    }
    let disk = std::sync::Arc::new(testkit::faulty_disk::FaultyDisk::new(1));
    let settings = record_store::PartSettings::SEALED;
    let store = record_store::RecordStore::open_with(model::Signal::Logs, disk, "/logs".as_ref(), settings).unwrap();
    store.append(vec![query_testkit::new_logs(1, &records, None)]);
    store.seal_all().unwrap();
    let snapshot = store.snapshot(query_testkit::TENANT);
    assert!(snapshot.parts()[0].part().groups().unwrap()[0].small_shape_list().is_none());
    // The summaries cannot answer this filter.
    let filter = search_lang::parse("NOT user:*", NOW).unwrap();
    let range = TimeRange { start: NOW, end: Timestamp(NOW.0 + 1) };
    let request = PatternsRequest { filter, range, count: 9, bucket: TimeStep::utc(Duration::from_secs(1)), now: NOW };
    let found = patterns(&snapshot, &request, &unlimited_guard()).unwrap().patterns;
    let counts: Vec<(&str, u64)> = found.iter().map(|pattern| (&*pattern.example, pattern.count)).collect();
    assert_eq!(counts, [("payment was declined", 2_000), ("order created", 1_600), ("a plain line", 400)]);
}
