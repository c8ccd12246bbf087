//! `bench metrics-out`: what it costs to take metrics in and to serve them.
//!
//! A collector in default configuration gets 100,000 series by OTLP/HTTP, protobuf, 1,000 points a request, on 4 connections, again
//! and again as their senders would every few seconds. Each point is a counter or gauge with four attributes.
//! - `metrics_admit_cpu_us_per_point`: processor time from socket to durable and served, without the pass that makes the series;
//! - `metrics_kib_per_series`: growth of the process by that first pass;
//! - `metrics_scrape_ms_per_100k`: the whole page, read by a client on loopback; median.
//!
//! Start at [`run`].

use crate::figures::{median, millis};
use crate::load::{Bodies, OverHttp, closed_loop};
use crate::process::{cpu_of, memory_kib_of};
use crate::report::{Report, scratch_dir};
use bytes::Bytes;
use opentelemetry_proto::tonic::collector::metrics::v1::ExportMetricsServiceRequest;
use opentelemetry_proto::tonic::common::v1::{AnyValue, KeyValue, any_value};
use opentelemetry_proto::tonic::metrics::v1::{
    Gauge, Metric, NumberDataPoint, ResourceMetrics, ScopeMetrics, Sum, metric, number_data_point,
};
use opentelemetry_proto::tonic::resource::v1::Resource;
use prost::Message;
use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use testkit::api_client::ledger;
use testkit::http_client;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

/// Instances of services, each with a request of its own.
const INSTANCES: usize = 100;
/// Metrics of an instance.
const METRICS: usize = 20;
/// Points of a metric.
const POINTS: usize = 50;
const SERIES: usize = INSTANCES * METRICS * POINTS;
const CONNECTIONS: usize = 4;
/// Passes over all series that are measured.
const PASSES: usize = 20;
const SCRAPES: usize = 9;
/// Longest wait for anything.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Measures, prints each figure once, and keeps everything.
pub fn run() -> io::Result<()> {
    let dir = scratch_dir()?;
    let mut report = Report::begin("metrics-out", dir.path());
    let bodies = Bodies::of((0..INSTANCES).map(|instance| Bytes::from(request(instance))).collect());
    report.line(&format!(
        "{SERIES} series; requests of {} points, {} bytes each",
        METRICS * POINTS,
        bodies.mean_bytes()
    ));
    let process =
        OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), TIMEOUT).map_err(io::Error::other)?;
    let id = process.id();
    // Connections, buffers and the log's spare segments are there before the first pass.
    let small = Bodies::of(vec![Bytes::from(small_request())]);
    closed_loop(connections(process.otlp_http)?, &small, 2 * INSTANCES)?;
    wait_stored(process.web, 2 * INSTANCES)?;
    let before_kib = memory_kib_of(id)?;
    closed_loop(connections(process.otlp_http)?, &bodies, INSTANCES)?;
    let mut points = 2 * INSTANCES + SERIES;
    wait_stored(process.web, points)?;
    let kib_per_series = memory_kib_of(id)?.saturating_sub(before_kib) as f64 / SERIES as f64;
    report.line(&format!("series made: {kib_per_series:.3} KiB each"));

    let cpu_before = cpu_of(id)?;
    let took = closed_loop(connections(process.otlp_http)?, &bodies, PASSES * INSTANCES)?;
    points += PASSES * SERIES;
    wait_stored(process.web, points)?;
    let cpu = cpu_of(id)?.saturating_sub(cpu_before);
    let cpu_us_per_point = cpu.as_secs_f64() * 1e6 / (PASSES * SERIES) as f64;
    let rate = (PASSES * SERIES) as f64 / took.as_secs_f64();
    report.line(&format!("{PASSES} passes: {rate:.0} points/s at {cpu_us_per_point:.3} us CPU"));

    let mut scrapes = Vec::new();
    for _ in 0..SCRAPES {
        let begun = Instant::now();
        let response = http_client::get(process.web, "/metrics/fleet", TIMEOUT)?;
        scrapes.push(millis(begun.elapsed()));
        let samples = response.body.split(|byte| *byte == b'\n').filter(|line| line.starts_with(b"bench_")).count();
        if response.status != 200 || samples != SERIES {
            return Err(io::Error::other(format!("{} with {samples} of {SERIES} series", response.status)));
        }
    }
    let scrape_ms = median(&scrapes) * 100_000.0 / SERIES as f64;
    process.terminate(TIMEOUT).map_err(io::Error::other)?;
    let figures = [
        ("metrics_admit_cpu_us_per_point", format!("{cpu_us_per_point:.3}")),
        ("metrics_kib_per_series", format!("{kib_per_series:.3}")),
        ("metrics_scrape_ms_per_100k", format!("{scrape_ms:.1}")),
    ];
    report.end(&figures, 0)
}

fn connections(address: SocketAddr) -> io::Result<Vec<OverHttp>> {
    (0..CONNECTIONS).map(|_| OverHttp::to(address, "/v1/metrics")).collect()
}

/// Waits until the server returns `points` points.
fn wait_stored(web: SocketAddr, points: usize) -> io::Result<()> {
    let give_up = Instant::now() + TIMEOUT;
    while Instant::now() < give_up {
        let accounts = ledger(web, None)?;
        let account = accounts.iter().find(|account| account.tenant == "default" && account.signal == "metrics");
        if account.is_some_and(|account| account.stored >= points as u64) {
            return Ok(());
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    Err(io::Error::other(format!("{points} points are not there in time")))
}

fn request(instance: usize) -> Vec<u8> {
    let metrics = (0..METRICS).map(|metric| one_metric(instance, metric, POINTS)).collect();
    encoded(&format!("service-{}", instance % 20), &format!("instance-{instance}"), metrics)
}

/// One series of its own.
fn small_request() -> Vec<u8> {
    encoded(
        "warm-up",
        "0",
        vec![one_metric(0, 0, 1)].into_iter().map(|one| Metric { name: "warm.up".into(), ..one }).collect(),
    )
}

fn encoded(service: &str, instance: &str, metrics: Vec<Metric>) -> Vec<u8> {
    let attributes = vec![
        text("service.name", service),
        text("service.instance.id", instance),
        text("host.name", "node-7.eu.example"),
        text("telemetry.sdk.language", "java"),
    ];
    let resource = Some(Resource { attributes, ..Resource::default() });
    let scope_metrics = vec![ScopeMetrics { metrics, ..ScopeMetrics::default() }];
    let resource_metrics = vec![ResourceMetrics { resource, scope_metrics, ..ResourceMetrics::default() }];
    ExportMetricsServiceRequest { resource_metrics }.encode_to_vec()
}

fn one_metric(instance: usize, metric: usize, points: usize) -> Metric {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let time_unix_nano = u64::try_from(now.as_nanos()).unwrap_or(0);
    let point = |number: usize| NumberDataPoint {
        attributes: vec![
            text("http.request.method", ["GET", "POST"][number % 2]),
            text("http.route", &format!("/api/orders/{}", number / 2)),
            text("http.response.status_code", "200"),
            text("network.protocol.version", "1.1"),
        ],
        start_time_unix_nano: time_unix_nano - 60_000_000_000,
        time_unix_nano,
        value: Some(number_data_point::Value::AsDouble((instance * 1_000 + metric * 50 + number) as f64 / 4.0)),
        ..NumberDataPoint::default()
    };
    let data_points = (0..points).map(point).collect();
    let data = if metric.is_multiple_of(2) {
        metric::Data::Sum(Sum { data_points, aggregation_temporality: 2, is_monotonic: true })
    } else {
        metric::Data::Gauge(Gauge { data_points })
    };
    Metric { name: format!("bench.metric.{metric}"), unit: "By".to_owned(), data: Some(data), ..Metric::default() }
}

fn text(key: &str, value: &str) -> KeyValue {
    let value = Some(AnyValue { value: Some(any_value::Value::StringValue(value.to_owned())) });
    KeyValue { key: key.to_owned(), value, key_strindex: 0 }
}
