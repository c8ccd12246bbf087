//! What the history gets of native histograms.

use super::{Growth, Native};
use crate::limits::{PENDING_DURATIONS_MAX, SPAN_BUCKETS_MAX, SPAN_SCALE};
use crate::tests::{BEGIN, Fleet, SpanRow, TENANT, exponential, head, native_point, point, spans};
use basics::Timestamp;
use model::{
    DecodedMetrics, HistogramPoint, MetricHead, MetricKind, PointValue, ResetHint, SampleValue, Stream, Temporality,
    exponential_index, is_stale,
};
use std::time::Duration;

const JOB: (&str, &str) = ("job", "shop");
const MINUTE: Duration = Duration::from_secs(60);

fn wait(temporality: Temporality) -> [MetricHead; 1] {
    [head("wait", "", MetricKind::Histogram(temporality))]
}

/// The samples of `wait` as `COUNT START..TIME`, in seconds and in the order of their arrival.
fn stored(fleet: &Fleet, label: (&str, &str)) -> Vec<String> {
    let seconds = |time_ms: i64| ((time_ms - BEGIN / 1_000_000) as f64 / 1e3).to_string();
    let history = fleet.history.borrow();
    history
        .find("wait", label)
        .0
        .iter()
        .map(|sample| {
            let start = if sample.start_ms == 0 { String::new() } else { seconds(sample.start_ms) };
            let value = match sample.value {
                SampleValue::Histogram(delta) if delta.reset_hint == ResetHint::Delta => format!("+{}", delta.count),
                SampleValue::Histogram(total) => total.count.to_string(),
                SampleValue::Float(value) => if is_stale(value) { "stale" } else { "float" }.to_owned(),
            };
            format!("{value} {start}..{}", seconds(sample.time_ms))
        })
        .collect()
}

/// Sends `(count, start, time)` in seconds; a count of 0 is no value. It must not matter whether starts are in
/// microseconds, or whether the collector restarts between points.
#[track_caller]
fn check(temporality: Temporality, points: &[(u32, i64, i64)], want: &[&str]) {
    for (start_unit, restarts) in [(1, false), (1_000, false), (1, true)] {
        let fleet = Fleet::new();
        for (count, start, time) in points {
            let [start, time] = [start, time].map(|seconds| BEGIN + seconds * 1_000_000_000);
            fleet.now.set(fleet.now.get().max(Timestamp(time)));
            let histogram = PointValue::Exponential(Box::new(exponential(12, &[(7, *count)])));
            let resource = vec![("service.instance.id".into(), model::Value::Str("one".into()))];
            let mut batch = DecodedMetrics {
                streams: vec![Stream { resource, ..Stream::default() }],
                metrics: wait(temporality).to_vec(),
                metric: vec![0],
                start_unix_nano: vec![start.cast_unsigned() / start_unit],
                time_unix_nano: vec![time.cast_unsigned()],
                value: vec![if *count == 0 { PointValue::Missing } else { histogram }],
                ..DecodedMetrics::default()
            };
            batch.attributes.ends.push(0);
            fleet.metrics.take(TENANT, fleet.now.get(), batch, Some(&mut *fleet.history.borrow_mut()));
            if restarts {
                fleet.metrics.restore(&fleet.snapshot().1).unwrap();
            }
        }
        assert_eq!(stored(&fleet, ("job", "")), want, "{start_unit} {restarts}");
    }
}

#[track_caller]
fn check_totals(points: &[(u32, i64, i64)], want: &[&str]) {
    check(Temporality::Cumulative, points, want);
}

#[test]
fn a_histogram_is_one_series_as_it_was_sent() {
    let fleet = Fleet::new();
    let sent = exponential(20, &[(-3_000_000, 1), (5, 2)]);
    fleet.send(&wait(Temporality::Cumulative), vec![native_point(sent.clone()).traced(0.5)]);
    let history = fleet.history.borrow();
    let (samples, exemplars) = history.find("wait", JOB);
    assert_eq!((history.series.len(), exemplars.len()), (1, 1));
    assert_eq!(samples.histograms, [Some(sent.into())]);
}

#[test]
fn a_total_that_has_just_begun_is_empty_at_its_start() {
    check_totals(&[(3, 0, 10), (7, 0, 70)], &["0 ..0", "3 0..10", "7 0..70"]);
    check_totals(&[(3, -9_000, 10)], &["3 -9000..10"]);
}

#[test]
fn a_restart_is_told_by_its_start_even_with_a_higher_count() {
    let before = ["0 ..0", "3 0..10", "10 0..70"];
    let after =
        |point, want: [&str; 2]| check_totals(&[(3, 0, 10), (10, 0, 70), point], &[&before[..], &want].concat());
    after((15, 80, 130), ["0 ..80", "15 80..130"]);
    after((2, 80, 130), ["0 ..80", "2 80..130"]);
    // The new process started before the old one had sent its last point.
    after((15, 65, 125), ["0 ..70.001", "15 70.001..125"]);
    check_totals(&[(10, 0, 60), (15, 90, 150)], &["0 ..0", "10 0..60", "0 ..90", "15 90..150"]);
}

#[test]
fn a_start_that_moves_with_each_point_is_no_restart() {
    let want = ["0 ..0", "3 0..60", "5 0..120", "8 0..180"];
    check_totals(&[(3, 0, 60), (5, 60, 120), (8, 120, 180)], &want);
    check_totals(&[(3, 0, 60), (5, 119, 120), (8, 170, 180)], &want);
    check_totals(&[(3, 60, 60), (5, 120, 120)], &["3 60..60", "5 60..120"]);
    // Its restart shows in the count.
    check_totals(&[(3, 0, 60), (5, 60, 120), (1, 150, 180)], &[&want[..3], &["0 ..150", "1 150..180"]].concat());
}

#[test]
fn a_start_that_moved_and_then_stands_still_was_a_restart() {
    let want = ["0 ..0", "3 0..60", "5 0..120", "0 ..60.001", "8 0..180"];
    check_totals(&[(3, 0, 60), (5, 60, 120), (8, 60, 180)], &want);
}

#[test]
fn a_late_point_is_stored_at_its_own_time() {
    check_totals(&[(3, 0, 60), (8, 0, 180), (5, 0, 120)], &["0 ..0", "3 0..60", "8 0..180", "5 0..120"]);
    check(Temporality::Delta, &[(3, 0, 60), (8, 120, 180), (5, 60, 120)], &["+3 0..60", "+8 120..180", "+5 60..120"]);
}

#[test]
fn a_point_without_a_value_is_a_stale_marker_and_no_restart() {
    check_totals(&[(3, 0, 60), (0, 0, 120), (5, 0, 180)], &["0 ..0", "3 0..60", "stale ..120", "5 0..180"]);
    check(Temporality::Delta, &[(3, 0, 60), (0, 60, 120)], &["+3 0..60", "stale ..120"]);
}

#[test]
fn scrapers_get_the_total_of_deltas_whatever_their_scales() {
    let fleet = Fleet::new();
    for delta in [exponential(3, &[(8, 2)]), exponential(0, &[(2, 5)])] {
        fleet.send(&wait(Temporality::Delta), vec![native_point(delta)]);
    }
    fleet.send(&wait(Temporality::Delta), vec![point(0, PointValue::Missing)]);
    let counts: Vec<String> =
        fleet.samples("wait_bucket").iter().map(|line| line.replace("wait_bucket{job=\"shop\",le=", "")).collect();
    assert_eq!(counts, ["\"0.0\"} 0", "\"1.0\"} 0", "\"2.0\"} 2", "\"4.0\"} 7", "\"+Inf\"} 7"]);
}

#[test]
fn a_sender_that_changes_to_exponential_buckets_ends_its_classic_series() {
    let fleet = Fleet::new();
    let classic = HistogramPoint { count: 1, sum: None, bounds: vec![1.0], counts: vec![1, 0] };
    fleet.send(&wait(Temporality::Cumulative), vec![point(0, PointValue::Histogram(Box::new(classic)))]);
    fleet.pass(MINUTE);
    fleet.send(&wait(Temporality::Cumulative), vec![native_point(exponential(0, &[(0, 1)]))]);
    assert_eq!(stored(&fleet, JOB), ["1 ..60"]);
    assert!(is_stale(fleet.history.borrow().get("wait_count", JOB)[1].1));
}

#[test]
fn histograms_that_grow_do_not_fill_the_memory() {
    let fleet = Fleet::new();
    let wide: Vec<(i32, u32)> = (0..4_000).map(|index| (index, 1)).collect();
    for buckets in [&wide[..1], &wide] {
        let points = (0..1_000).map(|user| native_point(exponential(10, buckets)).with("user", &user.to_string()));
        fleet.send(&wait(Temporality::Cumulative), points.collect());
    }
    let stats = fleet.metrics.stats();
    assert!(stats.series == 1_000 && stats.memory_bytes < 28 << 20, "{stats:?}");
    assert_eq!(
        fleet.history.borrow().find("wait", ("user", "999")).0.histograms[1],
        Some(exponential(10, &wide).into())
    );
}

#[test]
fn durations_are_counted_in_their_buckets_until_those_are_too_many() {
    let mut native = Native::for_spans();
    let durations = [0.090, 0.125, 1e-9, 86_400.0];
    for seconds in durations.iter().chain(&[0.0]) {
        native.observe(*seconds, 1, Growth::Allowed);
    }
    native.settle(Growth::Allowed);
    let mut want = durations.map(|seconds| exponential_index(seconds, SPAN_SCALE));
    want.sort_unstable();
    assert_eq!(native.histogram.positive.iter().map(|bucket| bucket.index).collect::<Vec<_>>(), want);
    assert_eq!((native.histogram.count, native.histogram.zero_count), (5.0, 1.0));
    for step in 0..3_000 {
        native.observe(1e-6 * 1.005f64.powi(step), 1, Growth::Allowed);
    }
    assert!(native.pending.capacity() <= PENDING_DURATIONS_MAX);
    native.settle(Growth::Allowed);
    assert_eq!((native.scale(), native.histogram.ranges().map(|range| range.count).sum()), (SPAN_SCALE - 1, 3_005.0));
    assert!(native.histogram.positive.capacity() <= SPAN_BUCKETS_MAX);
}

#[test]
fn failed_and_slow_spans_become_the_exemplars() {
    let fleet = Fleet::new();
    let record = |calls: &[(u8, i64)]| {
        fleet.pass(Duration::from_secs(20));
        let mut given = Vec::new();
        for (id, (status, millis)) in (1..).step_by(2).zip(calls.iter().copied()) {
            given.push(SpanRow { stream: 0, name: "pay", kind: 3, status, id, parent: 99, millis });
            given.push(SpanRow { stream: 1, name: "POST", kind: 2, status: 0, id: id + 1, parent: id, millis: 1 });
        }
        fleet.count(&spans(&["web", "bank"], &given, fleet.now.get()));
        fleet.record();
        let history = fleet.history.borrow();
        let (_, exemplars) = history.find("traces_service_graph_request_client_seconds", ("client", "web"));
        exemplars.iter().map(|exemplar| exemplar.value).collect::<Vec<_>>()
    };
    assert_eq!(record(&[(0, 70), (0, 120), (0, 80), (2, 20), (0, 30), (0, 900)]), [0.02, 0.9, 0.12]);
    assert_eq!(record(&[(0, 70), (0, 600), (0, 5)])[3..], [0.6], "the others wait");
    assert_eq!(record(&[])[4..], [0.07]);
}
