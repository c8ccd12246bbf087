//! Metrics as real senders wrote them, and what a scraper then sees. What it means for users stands in docs/reference/senders.md.
//!
//! `metric_senders/` holds one request a file: Python SDK 1.45 with a limit of three series, JavaScript SDK 3.1 over JSON,
//! Micrometer 1.18 and Envoy 1.40. Only their times are made anew, since a point of last year is rejected.

use super::harness::{Harness, JSON, PROTOBUF, post, read};
use std::time::{SystemTime, UNIX_EPOCH};

/// All requests here were sent within this time, in nanoseconds since 1970.
const SENT: std::ops::Range<u64> = 1_797_960_000_000_000_000..1_797_964_000_000_000_000;

fn now() -> u64 {
    u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos()).unwrap()
}

/// The request with every time that it holds set to now, in the unit that it is in.
fn sent_now(request: &[u8]) -> Vec<u8> {
    let mut sent = request.to_vec();
    let mut at = 0;
    while let Some(word) = sent.get(at..at + 8) {
        let time = u64::from_le_bytes(word.try_into().unwrap());
        if let Some(unit) = [1, 1_000].into_iter().find(|unit| SENT.contains(&time.saturating_mul(*unit))) {
            sent[at..at + 8].copy_from_slice(&(now() / unit).to_le_bytes());
        }
        at += 1;
    }
    sent
}

/// What a scraper sees of a request, without help texts and buckets.
async fn seen(content_type: &str, request: Vec<u8>) -> Vec<String> {
    let collector = Harness::start();
    let response = collector.otlp(post("/v1/metrics", &[("content-type", content_type)], request)).await;
    assert_eq!(response.status.as_u16(), 200);
    assert!(matches!(&*response.body, b"" | b"{}"), "{:?}", response.body);
    let text = collector.get_text("/metrics/fleet").await;
    let samples = text.lines().filter(|line| !line.starts_with("# ") && !line.contains("_bucket{"));
    samples.filter(|line| !line.starts_with("target_info")).map(str::to_owned).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn series_that_python_folds_are_marked_and_a_gauge_that_is_no_number_keeps_its_value() {
    let source = "instance=\"8223ebcb-43fa-453d-9daa-368a8a3d94d1\",job=\"unknown_service:python\"";
    let seen = seen(PROTOBUF, sent_now(include_bytes!("metric_senders/python.bin"))).await;
    let wanted = [
        "orders_total{SOURCE,customer=\"0\",otel_scope_name=\"orders\"} 1",
        "orders_total{SOURCE,customer=\"1\",otel_scope_name=\"orders\"} 1",
        "orders_total{SOURCE,customer=\"2\",otel_scope_name=\"orders\"} 1",
        "orders_total{SOURCE,otel_metric_overflow=\"true\",otel_scope_name=\"orders\"} 2",
        "pool_usage_ratio{SOURCE,otel_scope_name=\"orders\"} 0.5",
        "queue_wait_milliseconds_sum{SOURCE,otel_scope_name=\"orders\"} 12",
        "queue_wait_milliseconds_count{SOURCE,otel_scope_name=\"orders\"} 1",
    ];
    assert_eq!(seen, wanted.map(|line| line.replace("SOURCE", source)));
}

#[tokio::test(flavor = "multi_thread")]
async fn javascript_has_the_names_of_other_languages_and_what_is_no_number_is_not_shown() {
    let request = include_str!("metric_senders/javascript.json");
    let mut pieces = request.split("UnixNano\":\"");
    let mut sent = pieces.next().unwrap().to_owned();
    for piece in pieces {
        sent.push_str(&format!("UnixNano\":\"{}{}", now(), &piece[19..]));
    }
    let wanted = [
        "pool_big_ratio{SOURCE} 100000000000000000000",
        "pool_usage_ratio{SOURCE} 0.5",
        "queue_wait_milliseconds_sum{SOURCE} 12",
        "queue_wait_milliseconds_count{SOURCE} 1",
        "sent_bytes_total{SOURCE} 10",
    ];
    let source = "job=\"unknown_service:node\",otel_scope_name=\"x\"";
    assert_eq!(seen(JSON, sent.into_bytes()).await, wanted.map(|line| line.replace("SOURCE", source)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_timer_of_micrometer_has_a_mean_and_one_bucket_for_everything() {
    let seen = seen(PROTOBUF, sent_now(include_bytes!("metric_senders/micrometer.bin"))).await;
    let wanted = [
        "checkout_time_max_milliseconds{job=\"unknown_service\",route=\"/pay\"} 300",
        "checkout_time_milliseconds_sum{job=\"unknown_service\",route=\"/pay\"} 300",
        "checkout_time_milliseconds_count{job=\"unknown_service\",route=\"/pay\"} 1",
        "orders_total{job=\"unknown_service\"} 3",
    ];
    assert_eq!(seen, wanted);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_requests_of_an_envoy_are_growth_though_it_gives_its_start_in_microseconds() {
    let collector = Harness::start();
    let send = async |request: &[u8]| {
        let response = collector.otlp(post("/v1/metrics", &[("content-type", PROTOBUF)], sent_now(request))).await;
        assert_eq!(response.status.as_u16(), 200);
    };
    let scrape = async || {
        let response = collector.get_with("/metrics/fleet", "x-prometheus-scrape-timeout-seconds", "10").await;
        String::from_utf8_lossy(&read(response).await.body).into_owned()
    };
    send(include_bytes!("metric_senders/micrometer.bin")).await;
    scrape().await;
    send(include_bytes!("metric_senders/envoy.bin")).await;
    let requests =
        "envoy_http_downstream_rq_total{instance=\"edge-1\",job=\"edge\",envoy_http_conn_manager_prefix=\"edge\"}";
    for wanted in [0, 1] {
        let seen = scrape().await;
        assert!(seen.contains(&format!("{requests} {wanted}\n")), "{wanted} is not there:\n{seen}");
    }
}
