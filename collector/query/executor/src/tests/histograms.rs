use crate::{CutShort, HistogramRequest, HistogramResult, QueryError, histogram};
use basics::Timestamp;
use model::{Filter, Level, Severity, TimeRange};
use proptest::prelude::*;
use query_testkit::{Dataset, build_guard, build_snapshot, dataset, range, record, unlimited_guard};
use std::collections::BTreeMap;
use std::time::Duration;
use testkit::{generate, naive};

type Counts = BTreeMap<(i64, Option<Level>), u64>;

fn naive_counts(dataset: &Dataset, request: &HistogramRequest, width: i64) -> Counts {
    let mut counts = Counts::new();
    for record in &dataset.records {
        let time = record.position.time;
        if request.range.contains(time) && naive::matches(&request.filter, record) {
            *counts.entry((time.0.div_euclid(width) * width, record.severity.level())).or_default() += 1;
        }
    }
    counts
}

fn counts(result: &HistogramResult) -> Counts {
    let each = result.buckets.iter().flat_map(|bucket| {
        assert_eq!(bucket.levels().map(|(_, count)| count).sum::<u64>(), bucket.count);
        bucket.levels().map(|(level, count)| ((bucket.start.0, level), count))
    });
    each.filter(|(_, count)| *count > 0).collect()
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn every_record_that_matches_is_counted_once_in_its_bucket(
        dataset in dataset(), filter in generate::filter(), range in range(), width in 1..9i64, slice_records in 1..12usize,
    ) {
        // All time has more buckets than a histogram.
        let range = range.intersect(TimeRange { start: Timestamp(-3), end: Timestamp(40) });
        let request = HistogramRequest { filter, range, bucket: model::TimeStep::utc(Duration::from_nanos(width.unsigned_abs())) };
        let result = histogram(&dataset.snapshot, &request, &unlimited_guard().in_slices_of(slice_records)).unwrap();
        let want = naive_counts(&dataset, &request, width);
        prop_assert_eq!(counts(&result), want.clone());
        prop_assert_eq!(result.matched, want.values().sum::<u64>());
        prop_assert_eq!(result.cut_short, None);
        let starts: Vec<i64> = result.buckets.iter().map(|bucket| bucket.start.0).collect();
        let all: Vec<i64> = (-20..40).filter(|start| start % width == 0).filter(|start| *start < range.end.0 && *start + width > range.start.0 && !range.is_empty()).collect();
        prop_assert_eq!(starts, all);
    }
}

fn request(start: i64, end: i64, width: u64) -> HistogramRequest {
    let range = TimeRange { start: Timestamp(start), end: Timestamp(end) };
    HistogramRequest { filter: Filter::All, range, bucket: model::TimeStep::utc(Duration::from_nanos(width)) }
}

#[test]
fn buckets_begin_at_multiples_of_their_width_and_empty_ones_are_there() {
    let mut record = record("x");
    record.position.time = Timestamp(25);
    record.severity = Severity(18);
    let result = histogram(&build_snapshot(&[record]), &request(13, 41, 10), &unlimited_guard()).unwrap();
    let shown: Vec<(i64, u64)> = result.buckets.iter().map(|bucket| (bucket.start.0, bucket.count)).collect();
    assert_eq!(shown, [(10, 0), (20, 1), (30, 0), (40, 0)]);
    assert_eq!(result.buckets[1].levels().find(|(_, count)| *count > 0), Some((Some(Level::Error), 1)));
    let without = HistogramResult::without_records(&request(13, 41, 10), &unlimited_guard()).unwrap();
    assert_eq!(without.buckets.len(), 4);
}

#[test]
fn the_ends_of_time_are_survived() {
    let snapshot = build_snapshot(&[record("x")]);
    let day = 86_400_000_000_000;
    let whole = request(i64::MIN, i64::MAX, day * 365);
    let result = histogram(&snapshot, &whole, &unlimited_guard()).unwrap();
    assert_eq!((result.matched, result.buckets[0].start), (1, Timestamp::MIN));
    let widest = HistogramRequest { bucket: model::TimeStep::utc(Duration::MAX), ..whole };
    assert_eq!(histogram(&snapshot, &widest, &unlimited_guard()).unwrap().matched, 1);
}

#[test]
fn what_cannot_be_counted_is_refused() {
    let snapshot = build_snapshot(&[record("x")]);
    let ask = |request| histogram(&snapshot, &request, &unlimited_guard()).map(|result| result.matched);
    assert_eq!(ask(request(0, 10, 0)), Err(QueryError::BucketWithoutWidth));
    assert_eq!(ask(request(0, 20_001, 1)), Err(QueryError::TooManyBuckets { buckets: 20_001 }));
    assert_eq!(ask(request(0, 20_000, 1)), Ok(0));
    assert_eq!(ask(request(5, 5, 1)), Ok(0));
}

#[test]
fn a_histogram_that_is_cut_short_says_so() {
    let snapshot = build_snapshot(&[record("x")]);
    let now = query_testkit::NOW.0;
    let ask = |guard| histogram(&snapshot, &request(now - 5, now + 5, 1), &guard).unwrap();
    let late = ask(build_guard(1, 1 << 30));
    assert_eq!((late.cut_short, late.matched, late.buckets.len()), (Some(CutShort::Deadline), 0, 10));
    assert_eq!(ask(build_guard(1 << 30, 10)).cut_short, Some(CutShort::Memory));
}
