//! Histograms, start times and exemplars: what only they need.

use super::*;
use std::sync::atomic::{AtomicIsize, Ordering};

/// Whole counts in consecutive buckets.
pub(super) fn histogram(reset_hint: ResetHint, counts: &[f64]) -> NativeHistogram {
    let buckets = (-2..).zip(counts).filter(|(_, count)| **count != 0.0);
    let positive = buckets.map(|(index, count)| Bucket { index, count: *count }).collect();
    let count = counts.iter().sum();
    NativeHistogram { reset_hint, count, sum: count / 4.0, positive, ..NativeHistogram::default() }
}

pub(super) fn exemplar(time_ms: i64, value: f64, trace: &str) -> Exemplar {
    Exemplar { time_ms, value, labels: labels(&[("trace_id", trace)]) }
}

/// Ends a query at some bytes.
pub(super) struct LimitedWatch(pub(super) isize, pub(super) AtomicIsize);

impl QueryWatch for LimitedWatch {
    fn worked(&self, _: usize) -> Result<(), SeriesError> {
        Ok(())
    }

    fn holds(&self, bytes: isize) -> Result<(), SeriesError> {
        let is_within = self.1.fetch_add(bytes, Ordering::Relaxed) + bytes <= self.0;
        if is_within { Ok(()) } else { Err(SeriesError::Stopped("memory".to_owned())) }
    }
}

/// Writes the requests with a seal after any of them, and checks the store before and after a merge.
fn check_wherever_stored(requests: &[Request], check: impl Fn(&SeriesSnapshot)) {
    for seals in 0..1 << requests.len() {
        let store = open(&FaultyDisk::new(1)).unwrap();
        for (index, request) in requests.iter().enumerate() {
            write(&store, request);
            if seals >> index & 1 == 1 {
                seal(&store, &requests[..=index]).unwrap();
            }
        }
        check(&store.snapshot(TENANTS[0]));
        merge_all(&store);
        check(&store.snapshot(TENANTS[0]));
    }
}

fn point(number: usize, time_ms: i64, start_ms: i64, value: Value) -> Request {
    Request { tenant: 0, points: vec![(number, time_ms, Point { start_ms, value })], ..Request::default() }
}

#[test]
fn deltas_of_one_time_add_up_and_everything_else_is_replaced() {
    let of = |hint, counts: &[f64]| Value::Histogram(histogram(hint, counts));
    let delta = |counts| of(ResetHint::Delta, counts);
    let counter = |counts| of(ResetHint::Unknown, counts);
    let check = |arrivals: Vec<(i64, Value)>, start_ms, value| {
        let requests: Vec<Request> =
            arrivals.into_iter().map(|(start_ms, value)| point(0, 9, start_ms, value)).collect();
        let wanted = AllSamples::from([(series(0), vec![(9, Point { start_ms, value })])]);
        check_wherever_stored(&requests, |snapshot| assert_eq!(answered(snapshot, &all_time()).unwrap(), wanted));
    };
    check(vec![(5, delta(&[1.0])), (3, delta(&[1.0])), (0, delta(&[0.0, 4.0]))], 3, delta(&[2.0, 4.0]));
    check(vec![(3, counter(&[1.0])), (5, counter(&[7.0]))], 5, counter(&[7.0]));
    check(vec![(3, counter(&[1.0])), (5, delta(&[7.0]))], 5, delta(&[7.0]));
    check(vec![(3, delta(&[1.0])), (0, Value::Float(0))], 0, Value::Float(0));
    check(vec![(0, Value::Float(0)), (3, delta(&[1.0])), (0, Value::Float(0))], 0, Value::Float(0));
}

#[test]
fn series_with_histograms_are_found_with_their_floats_and_no_others_are() {
    let requests = [
        point(0, 1_000, 0, Value::Histogram(histogram(ResetHint::Unknown, &[1.0]))),
        point(0, 2_000, 0, Value::Float(STALE.to_bits())),
        point(1, 1_000, 500, Value::Float(0)),
        Request { exemplars: vec![(2, exemplar(1_000, 1.0, "a"))], ..Request::default() },
    ];
    check_wherever_stored(&requests, |snapshot| {
        let found = snapshot.find_histograms(&all_time(), &Patient).unwrap();
        assert_eq!(found.iter().map(|found| &found.labels).collect::<Vec<_>>(), [&series(0)]);
        let mut times = Vec::new();
        snapshot
            .read(&all_time(), &found, &Patient, &mut |_, samples: &model::Samples| {
                times.clone_from(&samples.times_ms);
                Ok(())
            })
            .unwrap();
        assert_eq!(times, [1_000, 2_000]);
        assert_eq!(snapshot.histogram_names(&all_time(), &Patient).unwrap().join(" "), "requests_total");
        let later = SeriesSelection { first_ms: 1_001, ..all_time() };
        assert!(snapshot.find_histograms(&later, &Patient).unwrap().is_empty());
        assert!(snapshot.histogram_names(&later, &Patient).unwrap().is_empty());
        assert_eq!(snapshot.find(&all_time(), &Patient).unwrap().len(), 2, "an exemplar is no sample");
    });
}

#[test]
fn a_flood_of_exemplars_leaves_the_outlier_and_one_of_each_magnitude() {
    let usual = |first: i32| (first..first + 300).map(|step| (step, 0.010 + f64::from(step % 50) / 1_000.0));
    let request = |points: Vec<(i32, f64)>| {
        let exemplars = points.into_iter().map(|(step, value)| (0, exemplar(step.into(), value, &format!("t{step}"))));
        Request { exemplars: exemplars.collect(), ..Request::default() }
    };
    let rare = vec![(700, 31.0), (701, 0.001)];
    let requests = [request(usual(0).collect()), request(rare.clone()), request(usual(300).collect()), request(rare)];
    check_wherever_stored(&requests, |snapshot| {
        let all = snapshot.exemplars(&all_time(), &Patient).unwrap();
        let mut millis: Vec<f64> = all[0].1.iter().map(|exemplar| (exemplar.value * 1_000.0).round()).collect();
        millis.sort_by(f64::total_cmp);
        assert_eq!(millis, [1.0, 15.0, 15.0, 31.0, 31.0, 59.0, 59.0, 31_000.0]);
        let spike = SeriesSelection { first_ms: 700, last_ms: 700, ..all_time() };
        assert_eq!(snapshot.exemplars(&spike, &Patient).unwrap(), [(series(0), vec![exemplar(700, 31.0, "t700")])]);
    });
}

#[test]
fn a_histogram_with_too_many_buckets_is_dropped_and_counted() {
    let store = open(&FaultyDisk::new(1)).unwrap();
    let counts = vec![1.0; model::limits::HISTOGRAM_BUCKETS_MAX + 1];
    write(&store, &point(0, 1, 0, Value::Histogram(histogram(ResetHint::Unknown, &counts))));
    assert_eq!((store.refused_samples(), store.head_stats().samples), (1, 0));
}

#[test]
fn rare_buckets_and_changing_scales_come_back_and_cost_little() {
    for (hint, unit) in [(ResetHint::Delta, 1.0), (ResetHint::Gauge, 1.0), (ResetHint::Gauge, 0.5)] {
        // One bucket never returns, and others do after gaps that are shorter and longer than a run bridges.
        let sample = |step: i32| {
            let indexes = [(0, 1), (1, 7), (2, 33), (3, 34), (4, 90), (5 + step * 1_001, 1)];
            let filled = indexes.into_iter().filter(|(_, period)| step % period == 0);
            let positive = filled.map(|(index, _)| Bucket { index, count: f64::from(1 + step % 3) * unit }).collect();
            let layout = BucketLayout::Exponential { scale: i8::try_from(step % 21).unwrap(), zero_threshold: 0.0 };
            let value = Value::Histogram(NativeHistogram { layout, positive, ..histogram(hint, &[]) });
            (0, step.into(), Point { start_ms: 0, value })
        };
        let requests = [Request { points: (0..1_000).map(sample).collect(), ..Request::default() }];
        let store = open(&FaultyDisk::new(1)).unwrap();
        write(&store, &requests[0]);
        seal(&store, &requests).unwrap();
        check_all(&store, &requests);
        let middle = SeriesSelection { first_ms: 67, last_ms: 181, ..all_time() };
        assert_eq!(answered(&store.snapshot(TENANTS[0]), &middle).unwrap(), expected(&requests, 0, &middle));
        assert!(store.lifecycle().part_stats().file_bytes < 15_000, "{:?}", store.lifecycle().part_stats());
    }
}
