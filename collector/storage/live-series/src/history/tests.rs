//! What a store of the history is given.

use crate::LiveSeriesSettings;
use crate::tests::{Fleet, counter, head, point};
use model::{HistogramPoint, MetricKind, PointValue, Stream, Temporality, Value, is_stale};
use std::time::Duration;

const MINUTE: Duration = Duration::from_secs(60);
const JOB: (&str, &str) = ("job", "shop");

#[test]
fn a_counter_that_began_just_now_is_0_at_its_start_and_then_what_was_sent() {
    let fleet = Fleet::new();
    let orders = [counter("orders", Temporality::Cumulative)];
    fleet.send(&orders, vec![point(0, PointValue::Int(3)).since(Duration::from_secs(10))]);
    fleet.pass(MINUTE);
    fleet.send(&orders, vec![point(0, PointValue::Int(7)).since(Duration::from_secs(70))]);
    assert_eq!(fleet.history.borrow().get("orders_total", JOB), [(-10.0, 0.0), (0.0, 3.0), (60.0, 7.0)]);
}

#[test]
fn steps_are_added_up() {
    let fleet = Fleet::new();
    let orders = [counter("orders", Temporality::Delta)];
    for _ in 0..3 {
        fleet.send(&orders, vec![point(0, PointValue::Int(2)).since(MINUTE)]);
        fleet.pass(MINUTE);
    }
    assert_eq!(fleet.history.borrow().get("orders_total", JOB), [(-60.0, 0.0), (0.0, 2.0), (60.0, 4.0), (120.0, 6.0)]);
}

#[test]
fn only_totals_that_this_collector_adds_up_get_its_name() {
    let fleet = Fleet::new();
    fleet.metrics.label_totals("b");
    let heads = [counter("orders", Temporality::Delta), counter("visits", Temporality::Cumulative)];
    fleet.send(&heads, [0, 1].map(|metric| point(metric, PointValue::Int(2)).with("collector", "theirs")).into());
    let history = fleet.history.borrow();
    assert_eq!(history.get("orders_total", ("collector", "b")), [(0.0, 2.0)]);
    assert_eq!(history.get("orders_total", ("exported_collector", "theirs")), [(0.0, 2.0)]);
    assert_eq!(history.get("visits_total", ("collector", "theirs")), [(0.0, 2.0)]);
}

#[test]
fn a_histogram_is_one_series_for_each_line_of_a_scrape() {
    let fleet = Fleet::new();
    let time = [head("time", "s", MetricKind::Histogram(Temporality::Cumulative))];
    let histogram = HistogramPoint { count: 6, sum: Some(4.5), bounds: vec![0.5, 1.0], counts: vec![1, 2, 3] };
    fleet.send(&time, vec![point(0, PointValue::Histogram(Box::new(histogram)))]);
    let history = fleet.history.borrow();
    for (bound, count) in [("0.5", 1.0), ("1.0", 3.0), ("+Inf", 6.0)] {
        assert_eq!(history.get("time_seconds_bucket", ("le", bound)), [(0.0, count)]);
    }
    assert_eq!(history.get("time_seconds_sum", JOB), [(0.0, 4.5)]);
    assert_eq!(history.get("time_seconds_count", JOB), [(0.0, 6.0)]);
}

#[test]
fn a_series_that_says_it_has_no_value_ends_there() {
    let fleet = Fleet::new();
    let pool = [head("pool", "", MetricKind::Gauge)];
    fleet.send(&pool, vec![point(0, PointValue::Double(5.0))]);
    fleet.pass(MINUTE);
    fleet.send(&pool, vec![point(0, PointValue::Missing)]);
    let samples = fleet.history.borrow().get("pool", JOB);
    assert_eq!((samples[0], samples[1].0), ((0.0, 5.0), 60.0));
    assert!(is_stale(samples[1].1), "{samples:?}");
}

#[test]
fn a_late_histogram_with_other_buckets_ends_nothing() {
    let fleet = Fleet::new();
    let time = [head("time", "s", MetricKind::Histogram(Temporality::Cumulative))];
    let histogram = |bound: f64, count: u64| {
        let histogram = HistogramPoint { count, sum: None, bounds: vec![bound], counts: vec![count, 0] };
        point(0, PointValue::Histogram(Box::new(histogram)))
    };
    for count in [2, 3] {
        fleet.send(&time, vec![histogram(0.5, count)]);
        fleet.pass(MINUTE);
    }
    fleet.send(&time, vec![histogram(1.0, 1).late(Duration::from_secs(90))]);
    fleet.send(&time, vec![histogram(0.5, 4)]);
    let history = fleet.history.borrow();
    let bucket = |bound| history.get("time_seconds_bucket", ("le", bound));
    assert_eq!(bucket("0.5"), [(0.0, 2.0), (60.0, 3.0), (120.0, 4.0)]);
    assert_eq!(bucket("1.0"), [(30.0, 1.0)]);
}

#[test]
fn exemplars_go_to_their_counter_or_to_the_bucket_of_their_value() {
    let fleet = Fleet::new();
    let heads = [head("time", "s", MetricKind::Histogram(Temporality::Delta)), counter("orders", Temporality::Delta)];
    let histogram = HistogramPoint { count: 2, sum: None, bounds: vec![0.5, 1.0], counts: vec![0, 1, 1] };
    let time = point(0, PointValue::Histogram(Box::new(histogram))).traced(0.7).traced(3.0);
    fleet.send(&heads, vec![time, point(1, PointValue::Int(1)).traced(1.0)]);
    let history = fleet.history.borrow();
    let values = |name, label| history.find(name, label).1.iter().map(|exemplar| exemplar.value).collect::<Vec<_>>();
    let buckets = ["0.5", "1.0", "+Inf"].map(|bound| values("time_seconds_bucket", ("le", bound)));
    assert_eq!(buckets, [vec![], vec![0.7], vec![3.0]]);
    let [exemplar] = history.find("orders_total", JOB).1 else { panic!("{history:?}") };
    assert_eq!(
        (exemplar.labels.get("trace_id"), exemplar.labels.get("span_id")),
        (&*"ab".repeat(16), "0202020202020202")
    );
    assert_eq!(exemplar.time_ms, fleet.now.get().0 / 1_000_000, "without a time of its own it has that of its point");
}

/// Every 15 seconds one instance sends with each of these versions, the collector restarts, and `target_info` is
/// recorded. Checks its series as version and samples: `1` for a value, `x` for a stale marker, `-` for none.
#[track_caller]
fn check_target_info(rounds: &[&[&str]], want: &[(&str, &str)]) {
    let fleet = Fleet::new();
    for versions in rounds {
        for version in *versions {
            let resource = [("service.name", "shop"), ("service.instance.id", "shop-0"), ("service.version", version)];
            let resource = resource.into_iter().map(|(key, text)| (key.into(), Value::Str(text.into()))).collect();
            let stream = Stream { resource, ..Stream::default() };
            let orders = counter("orders", Temporality::Delta);
            fleet.send_from(stream, &[orders], vec![point(0, PointValue::Int(1))]);
            fleet.metrics.restore(&fleet.snapshot().1).unwrap();
        }
        fleet.metrics.record_own(fleet.now.get(), |_, work| work(&mut *fleet.history.borrow_mut()));
        fleet.pass(Duration::from_secs(15));
    }
    let history = fleet.history.borrow();
    let count = history.series.iter().filter(|(labels, ..)| labels.get("__name__") == "target_info").count();
    assert_eq!(count, want.len(), "{history:?}");
    for (version, want) in want {
        let samples = history.get("target_info", ("service_version", version));
        let mark = |time: u32| match samples.iter().find(|sample| sample.0 == f64::from(time)) {
            Some((_, value)) if is_stale(*value) => 'x',
            Some(_) => '1',
            None => '-',
        };
        assert_eq!((0..).step_by(15).take(rounds.len()).map(mark).collect::<String>(), *want, "{version}");
    }
}

#[test]
fn target_info_of_the_old_version_ends_when_that_of_the_new_one_begins() {
    check_target_info(&[&["a"], &[], &["b"], &[]], &[("a", "11x-"), ("b", "--11")]);
}

#[test]
fn target_info_follows_a_rollback() {
    check_target_info(&[&["a"], &["b"], &["a"]], &[("a", "1x1"), ("b", "-1x")]);
    check_target_info(&[&["a"], &["b", "a"], &["b", "c"]], &[("a", "11x"), ("c", "--1")]);
}

#[test]
fn target_info_ends_when_its_source_has_no_attributes_left() {
    check_target_info(&[&["a"], &[""], &[], &["b"]], &[("a", "1x--"), ("b", "---1")]);
}

/// The bytes are those of version 4, which has no identity for its sources and no evicted series.
#[test]
fn a_series_from_before_resources_had_labels_ends_when_its_successor_begins() {
    let settings =
        LiveSeriesSettings { resource_labels_excluded: vec!["shard".into()], ..LiveSeriesSettings::default() };
    let before = Fleet::with(settings).with_resource("shard", "a");
    let heads = [head("depth", "", MetricKind::Gauge)];
    before.send(&heads, vec![point(0, PointValue::Int(5))]);
    before.record();
    let mut bytes = before.snapshot().1;
    bytes[8] = 4;
    let info = br#"shard="a""#;
    let identity_at = bytes.windows(info.len()).position(|window| window == info).unwrap() + info.len() + 13;
    bytes.drain(identity_at..identity_at + 4);
    bytes.truncate(bytes.len() - 20);
    bytes.extend([0; 4]);
    bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());

    let after = Fleet::new().with_resource("shard", "a");
    after.metrics.restore(&bytes).unwrap();
    after.history.replace(before.history.take());
    after.pass(Duration::from_secs(15));
    after.send(&heads, vec![point(0, PointValue::Int(6))]);
    after.record();
    assert_eq!(after.samples("depth"), [r#"depth{job="shop",shard="a"} 6"#]);
    assert_eq!(after.samples("target_info"), [r#"target_info{job="shop",shard="a"} 1"#]);
    let history = after.history.borrow();
    let ended = history.get("depth", ("shard", ""));
    assert!(matches!(ended[..], [_, (15.0, value)] if is_stale(value)), "{ended:?}");
    assert!(history.get("target_info", ("shard", "a")).ends_with(&[(15.0, 1.0)]));
}
