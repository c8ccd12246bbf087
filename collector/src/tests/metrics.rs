//! Metrics from the request to the scrape, and over a restart.

use super::harness::{Harness, JSON, PROTOBUF, Setup, grpc_frame, post};
use basics::MIB;
use opentelemetry_proto::tonic::collector::metrics::v1::ExportMetricsServiceRequest;
use opentelemetry_proto::tonic::common::v1::{AnyValue, KeyValue, any_value};
use opentelemetry_proto::tonic::logs::v1::LogRecord;
use opentelemetry_proto::tonic::metrics::v1::{
    Gauge, Metric, NumberDataPoint, ResourceMetrics, ScopeMetrics, Sum, metric, number_data_point,
};
use opentelemetry_proto::tonic::resource::v1::Resource;
use prost::Message;
use testkit::eventually_async;
use testkit::faulty_disk::{FaultyDisk, UnsyncedFate};

const EXPORT: &str = "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export";

/// A counter that is sent in steps.
fn step(name: &str, value: i64, time_unix_nano: u64) -> Metric {
    let value = Some(number_data_point::Value::AsInt(value));
    let data_points = vec![NumberDataPoint { time_unix_nano, value, ..NumberDataPoint::default() }];
    let sum = Sum { data_points, aggregation_temporality: 1, is_monotonic: true };
    Metric { name: name.to_owned(), data: Some(metric::Data::Sum(sum)), ..Metric::default() }
}

fn request(metrics: Vec<Metric>) -> Vec<u8> {
    let value = Some(AnyValue { value: Some(any_value::Value::StringValue("shop".to_owned())) });
    let attributes = vec![KeyValue { key: "service.name".to_owned(), value, key_strindex: 0 }];
    let resource = Some(Resource { attributes, ..Resource::default() });
    let scope_metrics = vec![ScopeMetrics { metrics, ..ScopeMetrics::default() }];
    let resource_metrics = vec![ResourceMetrics { resource, scope_metrics, ..ResourceMetrics::default() }];
    ExportMetricsServiceRequest { resource_metrics }.encode_to_vec()
}

fn now() -> u64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap();
    u64::try_from(since.as_nanos()).unwrap()
}

async fn send(collector: &Harness, body: Vec<u8>) {
    let response = collector.otlp(post("/v1/metrics", &[("content-type", PROTOBUF)], body)).await;
    assert_eq!((response.status.as_u16(), response.body.len()), (200, 0));
}

/// Waits until a sample is served.
async fn see(collector: &Harness, sample: &str) {
    eventually_async(&format!("{sample} is served"), async || {
        let text = collector.get_text("/metrics/fleet").await;
        if text.contains(sample) { Ok(()) } else { Err(text) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn metrics_are_served_to_scrapers_as_soon_as_their_sender_hears_yes() {
    let collector = Harness::start();
    send(&collector, request(vec![step("orders", 3, now())])).await;
    let text = collector.get_text("/metrics/fleet").await;
    assert!(text.contains("# TYPE orders_total counter\norders_total{job=\"shop\"} 3\n"), "{text}");
    let response = collector.get_with("/metrics/fleet", "accept", "application/openmetrics-text").await;
    assert!(response.headers()["content-type"].to_str().unwrap().starts_with("application/openmetrics-text"));
    let frame = grpc_frame(&request(vec![step("orders", 4, now())]), false);
    let response = collector.otlp(post(EXPORT, &[("content-type", "application/grpc")], frame)).await;
    assert_eq!(response.grpc_status(), "0");
    see(&collector, "orders_total{job=\"shop\"} 7\n").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_point_is_judged_alone_and_stands_in_the_ledger() {
    let collector = Harness::start();
    let nameless = step("", 1, now());
    let old = step("orders", 1, 5);
    let body = request(vec![step("orders", 3, now()), nameless, old]);
    let response = collector.otlp(post("/v1/metrics", &[("content-type", PROTOBUF)], body)).await;
    let text = String::from_utf8_lossy(&response.body).into_owned();
    assert!(text.contains("1 of 3 points rejected: metric has no name"), "{text}");
    let json =
        br#"{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"load","gauge":{"dataPoints":[{"asDouble":0.5}]}},
        {"name":"h","histogram":{"dataPoints":[{"count":"2","bucketCounts":["1","1"],"explicitBounds":[]}]}}]}]}]}"#;
    let response = collector.otlp(post("/v1/metrics", &[("content-type", JSON)], &json[..])).await;
    assert_eq!(
        (response.status.as_u16(), &response.json()["partialSuccess"]["rejectedDataPoints"]),
        (200, &"1".into())
    );
    let (_, page) = collector.get("/api/v1/ingest").await;
    let accounts = page["accounts"].as_array().unwrap();
    let account = accounts.iter().find(|account| account["signal"] == "metrics").unwrap();
    assert_eq!((account["received"].as_u64(), account["stored"].as_u64()), (Some(5), Some(2)), "{account}");
    assert_eq!(account["rejected"], serde_json::json!({"nameless": 1, "too_old": 1, "bad_buckets": 1}));
}

#[tokio::test(flavor = "multi_thread")]
async fn sums_go_on_where_they_were_after_a_power_cut_with_and_without_a_snapshot() {
    let disk = FaultyDisk::new(11);
    let mut collector = Harness::open(Setup::on(&disk));
    let mut sum = 0;
    for round in 0..6 {
        let body = request(vec![step("orders", 2, now()), step(&format!("round.{round}"), 1, now())]);
        send(&collector, body.clone()).await;
        // An identical request is a retry, and counts once.
        send(&collector, body).await;
        sum += 2;
        see(&collector, &format!("orders_total{{job=\"shop\"}} {sum}\n")).await;
        if round % 2 == 1 {
            collector.save_metrics();
        }
        disk.cut_power(UnsyncedFate::Lost);
        let setup = collector.stop();
        disk.start_again();
        collector = Harness::open(setup);
        see(&collector, &format!("orders_total{{job=\"shop\"}} {sum}\n")).await;
        see(&collector, "round_0_total{job=\"shop\"} 1\n").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn logs_sent_to_the_path_of_metrics_are_reported_where_they_belong() {
    let collector = Harness::start();
    let record = LogRecord { time_unix_nano: now(), ..super::harness::record("hello") };
    let body = super::harness::encoded_request(vec![record]);
    let response = collector.otlp(post("/v1/metrics", &[("content-type", PROTOBUF)], body)).await;
    let text = String::from_utf8_lossy(&response.body).into_owned();
    assert!(response.status == 400 && text.contains("send logs to /v1/logs"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gauge_without_a_value_is_no_zero() {
    let collector = Harness::start();
    let data_points = vec![NumberDataPoint { time_unix_nano: now(), ..NumberDataPoint::default() }];
    let gauge =
        Metric { name: "load".to_owned(), data: Some(metric::Data::Gauge(Gauge { data_points })), ..Metric::default() };
    send(&collector, request(vec![gauge, step("orders", 1, now())])).await;
    see(&collector, "orders_total").await;
    assert!(!collector.get_text("/metrics/fleet").await.contains("load"));
}

/// The log always has a segment, so its size alone is no reason to write all series anew every few seconds.
#[tokio::test(flavor = "multi_thread")]
async fn a_small_log_does_not_make_a_snapshot_of_each_request() {
    let collector = Harness::with_wal_budget(4 * MIB);
    send(&collector, request(vec![step("orders", 1, now())])).await;
    see(&collector, "orders_total").await;
    collector.maintenance.lock().unwrap().run_round(&service::StopFlag::default());
    assert_eq!(collector.components.metrics.history.sealed(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_replaces_or_ends_the_own_series_of_the_earlier_run() {
    let dead_letters = service::MetricDef::gauge("outrigger_queue_dead_letters", "", &["tenant", "topic"]);
    let registry = |topics: &[(&str, f64)]| {
        let registry = service::Registry::new();
        for (topic, count) in topics {
            registry.gauge(&dead_letters, &["default", topic]).set(*count);
        }
        registry
    };
    let collector = Harness::start();
    collector.own_metrics(registry(&[("emptied", 7.0), ("deleted", 8.0)])).write(&mut Default::default());
    collector.move_log_of_metrics();
    collector.save_metrics();

    let collector = Harness::open(collector.stop());
    collector.own_metrics(registry(&[("emptied", 0.0)])).replace_earlier_run(&mut Default::default());
    let found = super::prometheus::ask(&collector, "outrigger_queue_dead_letters").await;
    assert_eq!((found.as_array().unwrap().len(), &found[0]["value"][1]), (1, &"0".into()), "{found}");
}
