//! What the history counts when several processes write one series.

use crate::limits::{FORGET_AFTER, TWO_WRITERS_SHOWN_FOR, WRITERS_MAX};
use crate::tests::{BEGIN, Fleet, TENANT, exponential, head, histogram, point};
use model::{MetricKind, PointValue, Temporality};
use std::time::Duration;

const COUNTER: MetricKind = MetricKind::Counter(Temporality::Cumulative);
const HOUR_AGO: i64 = -3_600_000;

/// Sends points five seconds apart, each as its start in milliseconds and its value.
fn send(fleet: &Fleet, kind: MetricKind, points: impl IntoIterator<Item = (i64, PointValue)>) {
    for (start_ms, value) in points {
        let since = (fleet.now.get().0 - BEGIN) / 1_000_000 - start_ms;
        let since = Duration::from_millis(u64::try_from(since).unwrap());
        fleet.send(&[head("orders", "", kind)], vec![point(0, value).since(since)]);
        fleet.pass(Duration::from_secs(5));
    }
}

fn count(fleet: &Fleet, points: &[(i64, i64)]) {
    send(fleet, COUNTER, points.iter().map(|(start_ms, total)| (*start_ms, PointValue::Int(*total))));
}

/// Writers that take turns, each as its start and first total. Each counts one more in every round.
fn rounds(writers: &[(i64, i64)], rounds: i64) -> Vec<(i64, i64)> {
    (0..rounds).flat_map(|round| writers.iter().map(move |(start_ms, total)| (*start_ms, total + round))).collect()
}

/// The number of series with this name, and their increase as PromQL adds it up.
fn counted(fleet: &Fleet, name: &str) -> (usize, f64) {
    let history = fleet.history.borrow();
    let named: Vec<_> = history.series.iter().filter(|(labels, ..)| labels.get("__name__") == name).collect();
    let step = |pair: &[f64]| if pair[1] < pair[0] { pair[1] } else { pair[1] - pair[0] };
    (named.len(), named.iter().flat_map(|(_, samples, _)| samples.values.windows(2).map(step)).sum())
}

#[track_caller]
fn check(points: &[(i64, i64)], series: usize, increase: f64) {
    let fleet = Fleet::new();
    count(&fleet, points);
    assert_eq!(counted(&fleet, "orders_total"), (series, increase), "{points:?}");
    // The collector restarts after each point.
    let fleet = Fleet::new();
    for point in points {
        count(&fleet, &[*point]);
        fleet.metrics.restore(&fleet.snapshot().1).unwrap();
    }
    assert_eq!(counted(&fleet, "orders_total"), (series, increase), "with restarts: {points:?}");
}

#[test]
fn two_replicas_count_what_each_has_added_whichever_comes_first() {
    for later_ms in [HOUR_AGO + 60_000, HOUR_AGO - 60_000] {
        check(&rounds(&[(HOUR_AGO, 5_000), (later_ms, 100)], 13), 2, 24.0);
        check(&rounds(&[(HOUR_AGO, 100), (later_ms, 5_000)], 13), 2, 24.0);
    }
    check(&rounds(&[(HOUR_AGO, 5_000), (HOUR_AGO + 200, 100)], 13), 2, 24.0);
}

#[test]
fn replicas_that_start_and_send_together_are_told_apart_under_an_even_load() {
    let fleet = Fleet::new();
    for total in 1..=6 {
        for pause_ms in [200, 9_800] {
            let sent = point(0, PointValue::Int(total)).since(Duration::from_secs(10 * total.unsigned_abs()));
            fleet.send(&[head("orders", "", COUNTER)], vec![sent]);
            fleet.pass(Duration::from_millis(pause_ms));
        }
    }
    assert_eq!(counted(&fleet, "orders_total"), (2, 12.0));
}

#[test]
fn replicas_that_have_just_started_count_from_0() {
    check(&rounds(&[(-30_000, 7), (-10_000, 9), (-50_000, 3)], 3), 3, 19.0 + 6.0);
}

#[test]
fn a_deployment_in_which_the_old_process_sends_once_more_counts_nothing_twice() {
    check(&[(HOUR_AGO, 5_000), (HOUR_AGO, 5_001), (2_000, 3), (HOUR_AGO, 5_002), (2_000, 4)], 2, 6.0);
    // The new process started after the old one's last point, so it takes the series over.
    check(&[(-60_000, 50), (-60_000, 51), (7_000, 3), (-60_000, 52), (7_000, 4), (-60_000, 53)], 2, 56.0);
}

#[test]
fn a_start_that_jitters_moves_along_or_is_corrected_is_one_writer() {
    check(&[(HOUR_AGO, 5), (HOUR_AGO - 2, 6), (HOUR_AGO, 7), (HOUR_AGO - 2, 8)], 1, 3.0);
    check(&[(HOUR_AGO, 5), (HOUR_AGO + 5_000, 6), (HOUR_AGO + 10_000, 7)], 1, 2.0);
    check(&[(HOUR_AGO, 5), (HOUR_AGO, 6), (HOUR_AGO + 30_000, 7)], 1, 2.0);
}

#[test]
fn a_second_writer_whose_start_jitters_has_one_series() {
    let fleet = Fleet::new();
    let other_ms = HOUR_AGO - 60_000;
    count(&fleet, &[(HOUR_AGO, 5), (other_ms, 90), (HOUR_AGO, 6), (other_ms + 3, 91), (other_ms - 2, 92)]);
    assert_eq!(counted(&fleet, "orders_total"), (2, 3.0));
}

#[test]
fn histograms_and_sums_that_may_fall_are_told_apart_and_deltas_add_up() {
    let turns = rounds(&[(HOUR_AGO, 5_000), (HOUR_AGO + 60_000, 100)], 3);
    let sent = |kind: MetricKind, value: fn(u32) -> PointValue| {
        let fleet = Fleet::new();
        send(&fleet, kind, turns.iter().map(|(start_ms, total)| (*start_ms, value(u32::try_from(*total).unwrap()))));
        fleet
    };
    let of_histograms = MetricKind::Histogram(Temporality::Cumulative);
    let classic = sent(of_histograms, |total| histogram(&[1.0], &[total.into(), 0], 1.0));
    assert_eq!(counted(&classic, "orders_count"), (2, 4.0));
    let native = sent(of_histograms, |total| PointValue::Exponential(Box::new(exponential(3, &[(1, total)]))));
    assert_eq!(counted(&native, "orders").0, 2);
    let number = |total: u32| PointValue::Int(total.into());
    assert_eq!(counted(&sent(MetricKind::UpDownCounter(Temporality::Cumulative), number), "orders"), (2, 4.0));
    assert_eq!(counted(&sent(MetricKind::Counter(Temporality::Delta), number), "orders_total").0, 1);
}

#[test]
fn writers_beyond_the_limit_are_left_out_and_counted() {
    let fleet = Fleet::new();
    let writers = (0..).map(|writer| (HOUR_AGO - writer * 60_000, 5)).take(WRITERS_MAX + 3).collect::<Vec<_>>();
    count(&fleet, &writers);
    assert_eq!((counted(&fleet, "orders_total").0, fleet.metrics.stats().over_limit), (WRITERS_MAX + 1, 2));
}

#[test]
fn a_job_is_named_while_its_replicas_take_turns_and_not_for_a_deployment() {
    let fleet = Fleet::new();
    count(&fleet, &[(HOUR_AGO, 50), (HOUR_AGO, 51), (2_000, 1), (2_000, 2), (2_000, 3)]);
    assert_eq!(fleet.metrics.two_writers(TENANT), []);
    count(&fleet, &[(HOUR_AGO, 52), (2_000, 4)]);
    let found = fleet.metrics.two_writers(TENANT);
    assert_eq!(found.iter().map(|found| (&*found.job, &*found.metric)).collect::<Vec<_>>(), [("shop", "orders_total")]);
    assert_eq!((fleet.metrics.new_two_writers().len(), fleet.metrics.new_two_writers().len()), (1, 0));
    fleet.pass(TWO_WRITERS_SHOWN_FOR);
    fleet.metrics.tend(fleet.now.get());
    assert_eq!(fleet.metrics.two_writers(TENANT), []);
}

#[test]
fn an_instance_that_moves_its_start_along_may_restart() {
    let fleet = Fleet::new().with_resource("service.instance.id", "shop-1");
    count(&fleet, &(HOUR_AGO..).step_by(5_000).zip([5, 6, 7, 1, 2, 3, 4]).collect::<Vec<_>>());
    assert_eq!(counted(&fleet, "orders_total"), (1, 6.0));
}

#[test]
fn a_sum_that_may_fall_keeps_its_series_when_its_start_is_corrected() {
    let fleet = Fleet::new();
    let points = [HOUR_AGO, HOUR_AGO, HOUR_AGO + 30_000].map(|start_ms| (start_ms, PointValue::Int(7)));
    send(&fleet, MetricKind::UpDownCounter(Temporality::Cumulative), points);
    assert_eq!(counted(&fleet, "orders"), (1, 0.0));
}

#[test]
fn a_writer_keeps_its_series_however_long_ago_the_first_one_ended() {
    let fleet = Fleet::new();
    count(&fleet, &[(HOUR_AGO, 5_000), (HOUR_AGO, 5_001), (2_000, 3)]);
    let wait = || {
        fleet.pass(FORGET_AFTER / 2);
        fleet.metrics.tend(fleet.now.get());
    };
    for total in 4..=7 {
        wait();
        count(&fleet, &[(2_000, total)]);
    }
    assert_eq!(counted(&fleet, "orders_total"), (2, 8.0));
    for _ in 0..3 {
        wait();
    }
    assert_eq!(fleet.metrics.stats().series, 0);
}
