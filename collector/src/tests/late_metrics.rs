//! Points that arrive late or out of order give the rates of punctual ones.

use super::harness::{Harness, JSON, encoded, post};
use super::prometheus::now_ms;
use serde_json::{Value, json};

/// The growth in each interval of 30 s.
const GROWTH: [u64; 11] = [30, 30, 60, 30, 0, 90, 30, 30, 15, 30, 30];
const ORDERS: [(&str, [usize; 11]); 5] = [
    ("punctual", [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]),
    ("newest first", [8, 9, 10, 0, 1, 2, 3, 4, 5, 6, 7]),
    ("reversed", [10, 9, 8, 7, 6, 5, 4, 3, 2, 1, 0]),
    ("one retried", [0, 1, 2, 3, 4, 6, 7, 8, 9, 10, 5]),
    ("shuffled", [3, 0, 7, 1, 10, 5, 2, 9, 4, 8, 6]),
];

/// Sends one point of a counter, a histogram and an exponential histogram.
async fn send(collector: &Harness, job: &str, is_delta: bool, start_ms: i64, number: usize) {
    let time = |number: usize| ((start_ms + 30_000 * i64::try_from(number).unwrap()) * 1_000_000).to_string();
    let (first, temporality) = if is_delta { (number, 1) } else { (0, 2) };
    let count: u64 = GROWTH[first..=number].iter().sum();
    let data = |mut point: Value| {
        point["startTimeUnixNano"] = time(first).into();
        point["timeUnixNano"] = time(number + 1).into();
        json!({ "aggregationTemporality": temporality, "dataPoints": [point] })
    };
    let mut sum = data(json!({ "asInt": count }));
    sum["isMonotonic"] = true.into();
    let buckets = [count / 3, count - count / 3];
    let metrics = json!([
        { "name": "orders", "sum": sum },
        { "name": "wait", "histogram": data(json!({ "count": count, "sum": count * 2, "explicitBounds": [1], "bucketCounts": buckets })) },
        { "name": "size", "exponentialHistogram": data(json!({ "count": count, "sum": count * 2, "positive": { "bucketCounts": buckets } })) },
    ]);
    let resource = json!({ "attributes": [{ "key": "service.name", "value": { "stringValue": job } }] });
    let body = json!({ "resourceMetrics": [{ "resource": resource, "scopeMetrics": [{ "metrics": metrics }] }] });
    let response = collector.otlp(post("/v1/metrics", &[("content-type", JSON)], body.to_string())).await;
    assert_eq!((response.status.as_u16(), &*response.body), (200, &b"{}"[..]));
}

/// The values at the end of each interval from the fourth on.
async fn values(collector: &Harness, query: &str, start_ms: i64) -> Vec<f64> {
    let first = start_ms / 1_000 + 120;
    let last = start_ms / 1_000 + 330;
    let target = format!("/api/v1/query_range?start={first}&end={last}&step=30&query={}", encoded(query));
    let (status, found) = collector.get(&target).await;
    assert_eq!(status, 200, "{found}");
    let points = found["data"]["result"][0]["values"].as_array().into_iter().flatten();
    points.map(|point| (point[1].as_str().unwrap().parse::<f64>().unwrap() * 1e3).round() / 1e3).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn counters_and_histograms_have_the_same_rates_in_any_order_and_at_any_delay() {
    let collector = Harness::start();
    let mut jobs = Vec::new();
    for (minutes, is_delta) in [(6, true), (6, false), (40, true), (40, false)] {
        let start_ms = (now_ms() / 1_000 - minutes * 60) * 1_000;
        for (order, numbers) in ORDERS {
            let job = format!("{order}, {minutes} minutes ago, delta {is_delta}");
            for number in numbers {
                send(&collector, &job, is_delta, start_ms, number).await;
            }
            jobs.push((job, start_ms, is_delta));
        }
    }
    // A window of 90 s holds three points: two intervals between totals, or three deltas of an exponential histogram.
    let rates = |intervals: usize, share: f64| -> Vec<f64> {
        let mean = |growth: &[u64]| growth.iter().sum::<u64>() as f64 / growth.len() as f64;
        GROWTH[4 - intervals..]
            .windows(intervals)
            .map(|growth| (mean(growth) / 30.0 * share * 1e3).round() / 1e3)
            .collect()
    };
    for location in ["memory", "parts"] {
        collector.wait_until_stored().await;
        let mut wrong = Vec::new();
        for (job, start_ms, is_delta) in &jobs {
            for (query, wanted) in [
                ("rate(orders_total{JOB}[90s])", rates(2, 1.0)),
                ("rate(wait_sum{JOB}[90s])", rates(2, 2.0)),
                (r#"rate(wait_bucket{JOB, le="1.0"}[90s])"#, rates(2, 1.0 / 3.0)),
                ("histogram_count(rate(size{JOB}[90s]))", rates(2 + usize::from(*is_delta), 1.0)),
            ] {
                let query = query.replace("JOB", &format!("job={job:?}"));
                let found = values(&collector, &query, *start_ms).await;
                wrong.extend((found != wanted).then(|| format!("{query} in {location}: {found:?}, not {wanted:?}")));
            }
            // The first point counts too.
            let query = format!(
                "max_over_time(orders_total{{job={job:?}}}[1h]) - min_over_time(orders_total{{job={job:?}}}[1h])"
            );
            let all = values(&collector, &query, *start_ms).await.pop();
            wrong.extend((all != Some(375.0)).then(|| format!("{query} in {location}: {all:?}")));
        }
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));
        collector.save_metrics();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn deltas_without_start_times_have_the_same_rates_in_any_order() {
    let collector = Harness::start();
    let start_ms = (now_ms() / 1_000 - 600) * 1_000;
    for (order, numbers) in ORDERS {
        for number in numbers {
            let time_ms = start_ms + 30_000 * i64::try_from(number + 1).unwrap();
            let attributes = json!([{ "key": "order", "value": { "stringValue": order } }]);
            let point = json!({ "asInt": GROWTH[number], "timeUnixNano": format!("{time_ms}000000"), "attributes": attributes });
            let sum = json!({ "aggregationTemporality": 1, "isMonotonic": true, "dataPoints": [point] });
            let scope = json!({ "metrics": [{ "name": "orders", "sum": sum }] });
            let body = json!({ "resourceMetrics": [{ "scopeMetrics": [scope] }] });
            let response = collector.otlp(post("/v1/metrics", &[("content-type", JSON)], body.to_string())).await;
            assert_eq!(response.status.as_u16(), 200);
        }
    }
    for location in ["memory", "parts"] {
        collector.wait_until_stored().await;
        for query in ["rate(orders_total{order='#'}[90s])", "increase(orders_total{order='#'}[10m])"] {
            let punctual = values(&collector, &query.replace('#', "punctual"), start_ms).await;
            assert_eq!(punctual.len(), 8);
            for (order, _) in ORDERS {
                let query = query.replace('#', order);
                assert_eq!(values(&collector, &query, start_ms).await, punctual, "{query} in {location}");
            }
        }
        collector.save_metrics();
    }
}
