//! The limits of series: what a sender is told, and what a restart with other limits keeps.

use super::harness::{Harness, JSON, Setup, post};
use super::prometheus::{ask, now_ms, series, write};
use basics::{GIB, MIB};
use live_series::LiveSeriesSettings;
use pipeline::{AccountView, Telemetry};
use serde_json::{Value, json};
use std::ops::Range;

/// It holds about 2,000 series.
const SMALL_BYTES: u64 = 4 * MIB;

/// How series are sent.
#[derive(Debug, Clone, Copy)]
enum Form {
    Gauge,
    Delta,
    Histogram,
    RemoteWrite,
}

impl Form {
    const ALL: [Form; 4] = [Form::Gauge, Form::Delta, Form::Histogram, Form::RemoteWrite];

    /// Sends a point of value 1 for each id. Returns how many the response calls dropped.
    async fn send(self, collector: &Harness, ids: Range<u32>, time_ms: i64) -> u64 {
        let points = |fields: Value| -> Vec<Value> {
            ids.clone()
                .map(|id| {
                    let mut point = fields.clone();
                    point["timeUnixNano"] = format!("{time_ms}000000").into();
                    point["attributes"] = json!([{ "key": "id", "value": { "intValue": id } }]);
                    point
                })
                .collect()
        };
        let metric = match self {
            Form::Gauge => json!({ "name": "g", "gauge": { "dataPoints": points(json!({ "asInt": 1 })) } }),
            Form::Delta => {
                json!({ "name": "g", "sum": { "aggregationTemporality": 1, "dataPoints": points(json!({ "asInt": 1 })) } })
            }
            Form::Histogram => {
                let points = points(json!({ "count": 1, "bucketCounts": [1] }));
                json!({ "name": "g", "histogram": { "aggregationTemporality": 2, "dataPoints": points } })
            }
            Form::RemoteWrite => {
                let gauge = |id: u32| series(&[("__name__", "g"), ("id", &id.to_string())], &[(time_ms, 1.0)]);
                let (status, message) = write(collector, &ids.flat_map(gauge).collect::<Vec<u8>>()).await;
                assert_eq!(status, if message.is_empty() { 204 } else { 400 }, "{message}");
                return message.split(' ').next().unwrap().parse().unwrap_or(0);
            }
        };
        let body = json!({ "resourceMetrics": [{ "scopeMetrics": [{ "metrics": [metric] }] }] }).to_string();
        let response = collector.otlp(post("/v1/metrics", &[("content-type", JSON)], body)).await;
        assert_eq!(response.status, 200, "{:?}", response.body);
        response.json()["partialSuccess"]["rejectedDataPoints"].as_str().map_or(0, |count| count.parse().unwrap())
    }

    /// The sum of the newest values in the history.
    async fn total(self, collector: &Harness) -> u64 {
        let name = if matches!(self, Form::Histogram) { "g_count" } else { "g" };
        ask(collector, &format!("sum({name})")).await[0]["value"][1].as_str().unwrap().parse().unwrap()
    }
}

/// The points that the ledger counts as stored, and as dropped at a limit.
async fn stored_and_dropped(collector: &Harness) -> (u64, u64) {
    collector.wait_until_stored().await;
    let view = collector.components.metrics.ingest.ledger().view();
    let accounts = || view.iter().filter(|((_, signal), _)| *signal == Telemetry::Metrics).map(|(_, account)| account);
    let dropped = |account: &AccountView| account.dropped.get("series_limit").copied().unwrap_or(0);
    (accounts().map(|account| account.stored).sum(), accounts().map(dropped).sum())
}

fn with_series_max(series_max: u32, setup: Setup) -> Setup {
    Setup { metrics: LiveSeriesSettings { series_max, ..LiveSeriesSettings::default() }, ..setup }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restart_with_a_lower_limit_of_series_keeps_points_and_the_totals_of_deltas() {
    for (form, total, series) in [(Form::Gauge, 100, 10), (Form::Delta, 150, 100)] {
        let collector = Harness::start();
        let time_ms = now_ms() - 10_000;
        form.send(&collector, 0..50, time_ms).await;
        collector.wait_until_stored().await;
        collector.save_metrics();
        form.send(&collector, 0..100, time_ms + 1_000).await;
        let collector = Harness::open(with_series_max(10, collector.stop()));
        assert_eq!((form.total(&collector).await, collector.components.metrics.fleet.stats().series), (total, series));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retry_and_a_replay_reach_the_verdict_that_the_sender_heard() {
    let mut collector = Harness::open(with_series_max(150, Setup::default()));
    let time_ms = now_ms();
    for _ in 0..2 {
        for (ids, dropped) in [(0..100, 0), (50..250, 100), (50..250, 100), (0..150, 0), (149..151, 1)] {
            assert_eq!(Form::Gauge.send(&collector, ids, time_ms).await, dropped);
        }
        assert_eq!((stored_and_dropped(&collector).await, Form::Gauge.total(&collector).await), ((351, 101), 150));
        collector = Harness::open(with_series_max(1_000, collector.stop()));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retry_during_the_replay_is_told_of_the_dropped_points() {
    let collector = Harness::open(with_series_max(10, Setup::default()));
    let time_ms = now_ms();
    assert_eq!(Form::Gauge.send(&collector, 0..50, time_ms).await, 40);
    let collector = Harness::open_held(collector.stop());
    assert_eq!(Form::Gauge.send(&collector, 0..50, time_ms).await, 40);
    collector.begin_replay();
    assert_eq!(stored_and_dropped(&collector).await, (10, 40));
}

#[tokio::test(flavor = "multi_thread")]
async fn points_that_are_acknowledged_during_a_replay_are_kept_whatever_the_limit() {
    let collector = Harness::start();
    let time_ms = now_ms();
    Form::Gauge.send(&collector, 0..50, time_ms).await;
    let collector = Harness::open_held(with_series_max(10, collector.stop()));
    assert_eq!(Form::Gauge.send(&collector, 50..100, time_ms).await, 0);
    collector.begin_replay();
    assert_eq!((stored_and_dropped(&collector).await, Form::Gauge.total(&collector).await), ((100, 0), 100));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_delta_that_is_reported_as_dropped_is_in_no_total() {
    let collector = Harness::with_memory(SMALL_BYTES);
    let time_ms = now_ms() - 600_000;
    // Remote write fills the history, and leaves the table of newest values empty.
    for first in (1_000..5_000).step_by(200) {
        Form::RemoteWrite.send(&collector, first..first + 200, time_ms).await;
    }
    assert_eq!(Form::Delta.send(&collector, 0..10, now_ms() - 1_000).await, 10);
    collector.save_metrics();
    let collector = Harness::open(Setup { memory_bytes: GIB, ..collector.stop() });
    assert_eq!(Form::Delta.send(&collector, 0..10, now_ms()).await, 0);
    collector.wait_until_stored().await;
    assert_eq!(Form::Delta.total(&collector).await, 10);
}

/// Sends a point of the counter `c_total` for each id, and for every tenth one of the histogram `h`. `temporality` is 1 for deltas
/// and 2 for totals.
async fn send_counts(collector: &Harness, ids: Range<u32>, temporality: u8, value: i64, times_ms: Range<i64>) {
    let point = |id: u32, field: &str| {
        json!({
            field: value,
            "startTimeUnixNano": format!("{}000000", times_ms.start),
            "timeUnixNano": format!("{}000000", times_ms.end),
            "attributes": [{ "key": "id", "value": { "intValue": id } }],
        })
    };
    let points: Vec<Value> = ids.clone().map(|id| point(id, "asInt")).collect();
    let sum = json!({ "aggregationTemporality": temporality, "isMonotonic": true, "dataPoints": points });
    let points: Vec<Value> = ids.step_by(10).map(|id| point(id, "count")).collect();
    let histogram = json!({ "aggregationTemporality": temporality, "dataPoints": points });
    let metrics = json!([{ "name": "c", "sum": sum }, { "name": "h", "histogram": histogram }]);
    let body = json!({ "resourceMetrics": [{ "scopeMetrics": [{ "metrics": metrics }] }] });
    let response = collector.otlp(post("/v1/metrics", &[("content-type", JSON)], body.to_string())).await;
    assert_eq!((response.status.as_u16(), response.json()), (200, json!({})));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replay_with_a_lower_limit_gives_no_reset_to_a_counter_that_moves_its_start() {
    let collector = Harness::start();
    let first_ms = now_ms() - 100_000;
    for round in 0..4 {
        let start_ms = first_ms + 10_000 * round;
        send_counts(&collector, 0..50, 2, 100 + round, start_ms..start_ms + 10_000).await;
        if round == 1 {
            collector.wait_until_stored().await;
            collector.save_metrics();
        }
    }
    let collector = Harness::open(with_series_max(10, collector.stop()));
    collector.wait_until_stored().await;
    assert_eq!(ask(&collector, "sum(c_total)").await[0]["value"][1], "5150");
    assert_eq!(ask(&collector, "sum(resets(c_total[5m]))").await[0]["value"][1], "0");
    assert_eq!(ask(&collector, "sum(resets(h_count[5m]))").await[0]["value"][1], "0");
}

mod suite_proofs {
    use super::*;
    use pipeline::IngestSettings;
    use std::time::Duration;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "suite proofs"]
    async fn totals_of_deltas_keep_to_a_smaller_budget_and_lose_no_increase() {
        let collector = Harness::start();
        let first_ms = now_ms() - 100_000;
        // The third round is late.
        for round in [0, 2, 1] {
            let start_ms = first_ms + 10_000 * round;
            for first in (0..5_000).step_by(2_500) {
                send_counts(&collector, first..first + 2_500, 1, 1 + round, start_ms..start_ms + 10_000).await;
            }
        }
        // Each request needs more than the whole budget.
        let ingest = IngestSettings { replay_memory_wait: Duration::ZERO, ..IngestSettings::default() };
        let small = Harness::open(Setup { memory_bytes: SMALL_BYTES, ingest, ..collector.stop() });
        assert_eq!(stored_and_dropped(&small).await, (16_500, 0));
        assert!(small.components.metrics.fleet.stats().memory_bytes < SMALL_BYTES / 2);
        small.save_metrics();
        let large = Harness::open(Setup { memory_bytes: GIB, ..small.stop() });
        send_counts(&large, 0..5_000, 1, 4, first_ms + 30_000..first_ms + 40_000).await;
        large.wait_until_stored().await;
        assert_eq!(ask(&large, "sum(increase(c_total[5m] anchored))").await[0]["value"][1], "50000");
        assert_eq!(ask(&large, "sum(increase(h_count[5m] anchored))").await[0]["value"][1], "5000");
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "suite proofs"]
    async fn a_restart_with_less_memory_keeps_every_acknowledged_point() {
        for form in Form::ALL {
            let collector = Harness::start();
            let time_ms = now_ms() - 10_000;
            for (ids, later_ms) in [(0..1_000, 0), (1_000..5_000, 0), (0..1_000, 1_000)] {
                assert_eq!(form.send(&collector, ids, time_ms + later_ms).await, 0);
            }
            let small = Harness::open(Setup { memory_bytes: SMALL_BYTES, ..collector.stop() });
            assert_eq!(stored_and_dropped(&small).await, (6_000, 0), "{form:?}");
            assert!(small.components.metrics.history.head_stats().bytes < SMALL_BYTES / 2, "{form:?}");
            assert!(small.components.metrics.fleet.stats().memory_bytes < SMALL_BYTES / 2, "{form:?}");
            small.save_metrics();
            let large = Harness::open(Setup { memory_bytes: GIB, ..small.stop() });
            assert_eq!(form.total(&large).await, if matches!(form, Form::Delta) { 6_000 } else { 5_000 }, "{form:?}");
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "suite proofs"]
    async fn points_beyond_the_memory_for_series_are_counted_and_their_sender_is_reported() {
        for form in Form::ALL {
            let collector = Harness::with_memory(SMALL_BYTES);
            let time_ms = now_ms();
            let mut told = 0;
            for first in (0..4_000).step_by(200) {
                told += form.send(&collector, first..first + 200, time_ms).await;
            }
            assert!(told > 0, "{form:?}");
            assert_eq!(stored_and_dropped(&collector).await, (4_000 - told, told), "{form:?}");
            let collector = Harness::open(Setup { memory_bytes: GIB, ..collector.stop() });
            assert_eq!(stored_and_dropped(&collector).await, (4_000 - told, told), "{form:?}");
            assert_eq!(form.total(&collector).await, 4_000 - told, "{form:?}");
        }
    }
}
