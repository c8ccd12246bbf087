//! Restarts of counters and classic histograms, as the history gets them.

use crate::tests::{Fleet, counter, head, histogram, point};
use model::{MetricKind, PointValue, Temporality};
use std::time::Duration;

const MINUTE: Duration = Duration::from_secs(60);
const JOB: (&str, &str) = ("job", "shop");
/// The start of a process that has run for an hour.
const OLD: i64 = -3_600;

/// Sends one point a minute from second 0 on, each as its start in seconds and its value. The collector restarts
/// between them.
fn send(kind: MetricKind, points: impl IntoIterator<Item = (i64, PointValue)>) -> Fleet {
    let fleet = Fleet::new().with_resource("service.instance.id", "shop-1");
    for (time, (start, value)) in (0..).step_by(60).zip(points) {
        let since = Duration::from_secs(u64::try_from(time - start).unwrap());
        fleet.send(&[head("orders", "", kind)], vec![point(0, value).since(since)]);
        fleet.metrics.restore(&fleet.snapshot().1).unwrap();
        fleet.pass(MINUTE);
    }
    fleet
}

fn count(points: &[(i64, i64)]) -> Fleet {
    let points = points.iter().map(|(start, total)| (*start, PointValue::Int(*total)));
    send(MetricKind::Counter(Temporality::Cumulative), points)
}

/// Checks the seconds at which the history has a 0, and that it has every point too.
#[track_caller]
fn check(points: &[(i64, i64)], want: &[f64]) {
    let samples = count(points).history.borrow().get("orders_total", JOB);
    let zeros: Vec<f64> = samples.iter().filter(|(_, value)| *value == 0.0).map(|(time, _)| *time).collect();
    assert_eq!((&*zeros, samples.len()), (want, points.len() + want.len()), "{samples:?}");
}

#[test]
fn a_restart_with_a_higher_or_equal_count_is_0_at_its_start() {
    check(&[(OLD, 5), (OLD, 10), (90, 15), (90, 16)], &[90.0]);
    check(&[(OLD, 5), (OLD, 10), (90, 10), (150, 10)], &[90.0, 150.0]);
    check(&[(OLD, 10), (30, 15)], &[30.0]);
}

#[test]
fn a_process_that_started_before_the_last_point_of_the_old_one_counts_from_that_point() {
    check(&[(OLD, 5), (OLD, 10), (40, 15)], &[60.001]);
    check(&[(OLD, 5), (OLD, 10), (40, 3)], &[60.001]);
}

#[test]
fn a_start_that_moves_with_each_point_is_believed_once_it_stands_still() {
    check(&[(OLD, 5), (0, 10), (60, 15), (120, 20)], &[]);
    check(&[(OLD, 5), (0, 10), (90, 15), (90, 20)], &[90.0]);
}

#[test]
fn a_steady_sender_may_be_replaced_by_one_that_moves_its_start() {
    check(&[(OLD, 5), (OLD, 10), (90, 15), (120, 20), (180, 25), (240, 30)], &[90.0]);
}

#[test]
fn a_start_that_is_unknown_or_was_corrected_is_no_restart() {
    check(&[(OLD, 5), (OLD, 10), (120, 15), (120, 20)], &[]);
    check(&[(OLD, 5), (60, 10), (60, 15)], &[]);
    check(&[(OLD, 5), (OLD, 10), (OLD + 5, 15)], &[]);
}

#[test]
fn a_histogram_restarts_as_a_whole() {
    let points = [(OLD, [1, 1]), (OLD, [5, 1]), (90, [2, 9])];
    let points = points.map(|(start, counts)| (start, histogram(&[1.0], &counts, 4.0)));
    let history = send(MetricKind::Histogram(Temporality::Cumulative), points).history.into_inner();
    assert_eq!(history.get("orders_bucket", ("le", "1.0"))[2..], [(90.0, 0.0), (120.0, 2.0)]);
    assert_eq!(history.get("orders_bucket", ("le", "+Inf"))[2..], [(90.0, 0.0), (120.0, 11.0)]);
    assert_eq!(history.get("orders_count", JOB)[2..], [(90.0, 0.0), (120.0, 11.0)]);
    assert_eq!(history.get("orders_sum", JOB)[2..], [(90.0, 0.0), (120.0, 4.0)]);
}

#[test]
fn a_sum_that_may_fall_is_not_0_at_a_restart() {
    let points = [OLD, OLD, 90].map(|start| (start, PointValue::Int(7)));
    let history = send(MetricKind::UpDownCounter(Temporality::Cumulative), points).history.into_inner();
    assert_eq!(history.get("orders", JOB), [(0.0, 7.0), (60.0, 7.0), (120.0, 7.0)]);
}

#[test]
fn a_gauge_is_not_0_at_its_start() {
    for kind in [MetricKind::Gauge, MetricKind::UpDownCounter(Temporality::Cumulative)] {
        let history = send(kind, [(-15, PointValue::Int(7))]).history.into_inner();
        assert_eq!(history.get("orders", JOB), [(0.0, 7.0)]);
    }
}

#[test]
fn a_scraper_sees_a_restart_with_a_higher_count_at_0_first() {
    let fleet = count(&[(OLD, 5), (OLD, 10)]);
    let seen = || fleet.scrape_as(crate::Format::Text, Some("prometheus"));
    assert!(seen().ends_with(" 10\n"));
    fleet.pass(MINUTE);
    fleet.send(&[counter("orders", Temporality::Cumulative)], vec![point(0, PointValue::Int(15)).since(MINUTE)]);
    fleet.pass(MINUTE);
    assert!(seen().ends_with(" 0\n"));
    assert!(seen().ends_with(" 15\n"));
}
