//! Native histograms through the real program: from a real SDK, from spans, to and from a real Prometheus, and by remote
//! write 2.0.

use crate::dashboards::{counts, panel_queries};
use crate::endings::stopped_cleanly;
use codecs::MessageWriter;
use codecs::deflate::deflate;
use codecs::inflate::Coding;
use serde_json::{Value, json};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually};
use tests::environment::{real_input_dir, repository};
use tests::prometheus::Prometheus;

fn start(dir: &Path, collector_yaml: &str) -> OutriggerProcess {
    let mut plan = ProcessPlan::in_dir(dir);
    plan.collector_yaml = collector_yaml.to_owned();
    OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap()
}

fn now() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap()
}

/// 3,000 latencies in no order: most are near `seconds`, and a few take up to 30 times as long.
fn latencies(seconds: f64) -> Vec<f64> {
    let share = |step: u32| f64::from(step * 1_237 % 3_000) / 3_000.0;
    (0..3_000).map(|step| seconds * (0.5 + share(step)) * 20f64.powf(share(step).powi(12))).collect()
}

#[track_caller]
fn assert_near(found: f64, wanted: f64, what: &str) {
    assert!((found / wanted - 1.0).abs() <= 0.02, "{what} is {found} where {wanted} is right");
}

/// The percentiles of a histogram are within 2 % of those of its values.
#[track_caller]
fn check_percentiles(server: &Prometheus, histogram: &str, values: &[f64]) {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    for percent in [50, 95, 99] {
        let query = format!("histogram_quantile(0.{percent}, {histogram})");
        assert_near(server.sum(&query), sorted[sorted.len() * percent / 100 - 1], &query);
    }
}

#[track_caller]
fn check_ledger(process: &OutriggerProcess, rejected: u64) -> u64 {
    let account = || {
        let ledger = get(process.web, "/api/v1/ingest", DEADLINE).unwrap().json().unwrap();
        let account = ledger["accounts"]
            .as_array()
            .unwrap()
            .iter()
            .find(|account| account["signal"] == "metrics" && account["tenant"] == "default")
            .unwrap();
        ["received", "stored"].map(|count| account[count].as_u64().unwrap())
    };
    eventually("the ledger is balanced", || matches!(account(), [received, stored] if received == stored + rejected));
    account()[1]
}

#[test]
fn classic_series_count_each_delta_once_however_seldom_they_come() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let end_ms = now().as_millis();
    // Two of them are a millisecond apart, and all intervals are longer than the short ranges below.
    let points = [400_000, 200_001, 200_000, 0].map(|age_ms| {
        let nanos = |age_ms: u128| ((end_ms - age_ms) * 1_000_000).to_string();
        json!({
            "startTimeUnixNano": nanos(age_ms + 100_000),
            "timeUnixNano": nanos(age_ms),
            "count": 10,
            "sum": 15,
            "positive": { "bucketCounts": [10] },
        })
    });
    let metric =
        json!({ "name": "wait", "exponentialHistogram": { "aggregationTemporality": 1, "dataPoints": points } });
    let request = json!({ "resourceMetrics": [{ "scopeMetrics": [{ "metrics": [metric] }] }] }).to_string();
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let response =
        connection.request("POST", "/v1/metrics", &[("content-type", "application/json")], request.as_bytes());
    assert_eq!(response.unwrap().text(), "{}");
    let ours = Prometheus::at(process.web, None);
    counts(&ours, "histogram_count(increase(wait[10m]))", 40.0);
    for (query, wanted) in [
        ("increase(wait_count[10m])", 40.0),
        ("increase(wait_count[5m])", 30.0),
        ("increase(wait_count[10m] anchored)", 40.0),
        ("increase(wait_sum[1m])", 15.0),
        ("rate(wait_bucket{le='2'}[80s])", 0.125),
        ("irate(wait_count[1m])", 0.1),
    ] {
        assert_eq!(ours.now(query).first().map(|series| series.values[0]), Some(wanted), "{query}");
    }
    stopped_cleanly(process);
}

#[test]
fn the_bare_name_of_a_classic_histogram_draws_its_percentiles() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let points = [(180, 10), (120, 20), (60, 30)].map(|(age_s, count)| {
        let time = (now() - Duration::from_secs(age_s)).as_nanos().to_string();
        json!({ "timeUnixNano": time, "count": count, "explicitBounds": [1, 2], "bucketCounts": [0, count, 0] })
    });
    let metric = json!({ "name": "wait", "histogram": { "aggregationTemporality": 2, "dataPoints": points } });
    let request = json!({ "resourceMetrics": [{ "scopeMetrics": [{ "metrics": [metric] }] }] }).to_string();
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    connection.request("POST", "/v1/metrics", &[("content-type", "application/json")], request.as_bytes()).unwrap();
    counts(&Prometheus::at(process.web, None), "wait_count", 30.0);
    let drawn = crate::demo::run(&format!("outrigger metrics wait --url {}", process.web));
    for (share, value) in [("0.5", "1.5"), ("0.95", "1.95"), ("0.99", "1.99")] {
        let label = format!("quantile=\"{share}\"");
        assert!(drawn.lines().any(|line| line.contains(&label) && line.contains(value)), "{drawn}");
    }
    stopped_cleanly(process);
}

/// A request of remote write 2.0: a counter with an exemplar, a histogram with custom bounds, and one that does not add up.
fn second_version(time_ms: u64) -> Vec<u8> {
    fn nested(out: &mut MessageWriter<'_>, number: u32, write: impl FnOnce(&mut MessageWriter<'_>)) {
        let open = out.begin_about(number, 0);
        write(out);
        out.end_short(open);
    }
    let mut body = Vec::new();
    let out = &mut MessageWriter::new(&mut body);
    let symbols = ["", "__name__", "orders_total", "wait", "token", "hunter2", "trace_id", "abcd", "Orders so far."];
    for symbol in &symbols {
        out.bytes(4, symbol.as_bytes());
    }
    nested(out, 5, |out| {
        out.bytes(1, &[1, 2, 4, 5]);
        nested(out, 2, |out| {
            out.fixed64(1, 7f64.to_bits());
            out.varint(2, time_ms);
            out.varint(3, time_ms - 5_000);
        });
        for value in [7, 99] {
            nested(out, 4, |out| {
                out.bytes(1, &[6, value]);
                out.varint(3, time_ms);
            });
        }
        out.bytes(5, &[8, 1, 24, 8]);
    });
    nested(out, 5, |out| {
        out.bytes(1, &[1, 3]);
        for count in [4, 5] {
            nested(out, 3, |out| {
                out.varint(1, count);
                out.zigzag(4, -53);
                // Four observations between 1 and 3.
                out.bytes(11, &[8, 2, 16, 1]);
                out.zigzag(12, 4);
                out.varint(15, time_ms);
                for bound in &[1f64, 3.0] {
                    out.fixed64(16, bound.to_bits());
                }
            });
        }
    });
    deflate(Coding::Snappy, &body).unwrap()
}

/// The status, and the counts of samples, histograms and exemplars.
fn write(process: &OutriggerProcess, message: &str, body: &[u8]) -> (u16, String, String) {
    let content_type = format!("application/x-protobuf;proto={message}");
    let mut connection = HttpConnection::connect(process.web, DEADLINE).unwrap();
    let headers = [("content-type", &*content_type), ("content-encoding", "snappy")];
    let response = connection.request("POST", "/api/v1/write", &headers, body).unwrap();
    let count = |name| response.header(&format!("x-prometheus-remote-write-{name}-written")).unwrap_or("-").to_owned();
    (response.status, ["samples", "histograms", "exemplars"].map(count).join(" "), response.text())
}

#[test]
fn remote_write_2_is_counted_stored_replayed_masked_and_forwarded() {
    const SECOND: &str = "io.prometheus.write.v2.Request";
    for mask in ["", "  mask: { presets: [tokens] }\n"] {
        let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let central = start(dirs[0].path(), "");
        let forward = format!(
            "  forward: [{{ name: central, endpoint: \"http://{}\", signals: [metrics] }}]\n",
            central.otlp_http
        );
        let yaml = format!("{mask}{forward}");
        let body = second_version(u64::try_from(now().as_millis()).unwrap());
        let check_stored = |process: &OutriggerProcess| {
            let server = Prometheus::at(process.web, None);
            counts(&server, "histogram_quantile(0.5, wait)", 2.0);
            let [orders] = &server.now("orders_total")[..] else { panic!("one series") };
            assert_eq!((&orders.values[..], orders.labels["token"] == "hunter2"), (&[7.0][..], mask.is_empty()));
            assert!(server.sum("increase(orders_total[1m])") >= 7.0, "the start time makes one sample enough");
            assert_eq!(server.exemplar_traces("orders_total"), ["abcd"]);
            let metadata = json!([{ "type": "counter", "help": "Orders so far.", "unit": "" }]);
            assert_eq!(server.ask("metadata")["orders_total"], metadata);
        };
        let check_result = |process: &OutriggerProcess| {
            let (status, written, text) = write(process, SECOND, &body);
            assert_eq!((status, &*written), (400, "1 1 1"));
            assert!(text.contains("1 of 3") && text.contains("do not add up"), "{text}");
        };
        let edge = start(dirs[1].path(), &yaml);
        check_result(&edge);
        check_result(&edge);
        assert_eq!(check_ledger(&edge, 1), 2, "a retry is stored once");
        check_stored(&edge);
        check_stored(&central);
        for (message, body, wanted) in [
            (SECOND, &[0][..], (204, "0 0 0")),
            (SECOND, b"no snappy", (400, "0 0 0")),
            ("prometheus.WriteRequest", &[0], (204, "- - -")),
            ("io.prometheus.write.v3.Request", &[0], (415, "- - -")),
        ] {
            let (status, written, _) = write(&edge, message, body);
            assert_eq!((status, &*written), wanted, "{message}");
        }
        edge.kill().unwrap();
        // The first start replays the log, and the second reads what the first has sealed.
        for _ in 0..2 {
            let edge = start(dirs[1].path(), &yaml);
            check_stored(&edge);
            check_result(&edge);
            stopped_cleanly(edge);
        }
        stopped_cleanly(central);
    }
}

mod suite_prometheus {
    use super::*;

    #[test]
    #[ignore = "suite prometheus"]
    fn percentiles_of_an_sdk_are_within_2_percent_here_in_a_scraping_prometheus_and_after_its_remote_write() {
        let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let [edge, central] = [0, 1].map(|index| start(dirs[index].path(), ""));
        let config = json!({
            "global": { "scrape_interval": "1s" },
            "remote_write": [{
                "url": format!("http://{}/api/v1/write", central.web),
                "send_native_histograms": true,
                "send_exemplars": true,
                "queue_config": { "batch_send_deadline": "200ms" },
                "metadata_config": { "send_interval": "1s" },
            }],
            "scrape_configs": [{
                "job_name": "fleet",
                "metrics_path": "/metrics/fleet",
                "honor_labels": true,
                "static_configs": [{ "targets": [edge.web.to_string()] }],
            }],
        });
        let config = config.to_string();
        let prometheus = Prometheus::with_config(dirs[0].path(), &config, "native-histograms,exemplar-storage");

        // The first export has all slow requests, and a finer scale than the later ones.
        let mut values = latencies(0.09);
        values.sort_by(|left, right| right.total_cmp(left));
        let mut sdk = Command::new(real_input_dir().join("venv/bin/python"));
        sdk.arg(repository().join("tests/real-input/python-service/latencies.py"))
            .arg(format!("http://{}", edge.otlp_http));
        let mut sdk = sdk.stdin(Stdio::piped()).spawn().expect("`cargo xtask test prometheus` installs the SDK");
        serde_json::to_writer(sdk.stdin.take().unwrap(), &[&values[..200], &values[200..1_000], &values[1_000..]])
            .unwrap();
        assert!(sdk.wait().unwrap().success());

        let [ours, written] = [&edge, &central].map(|process| Prometheus::at(process.web, None));
        counts(&ours, "histogram_count(latency_seconds{job='cumulative'})", 3_000.0);
        counts(&ours, "histogram_count(sum_over_time(latency_seconds{job='delta'}[5m]))", 3_000.0);
        for job in ["cumulative", "delta"] {
            let series = format!("latency_seconds{{job='{job}'}}");
            check_percentiles(&ours, &format!("increase({series}[5m])"), &values);
            for server in [&prometheus, &written] {
                counts(server, &format!("histogram_count({series})"), 3_000.0);
                check_percentiles(server, &format!("increase({series}[5m])"), &values);
                assert_near(server.sum(&format!("histogram_sum({series})")), values.iter().sum(), "the sum");
            }
            for server in [&ours, &prometheus, &written] {
                eventually("an exemplar is stored", || !server.exemplar_traces(&series).is_empty());
            }
        }
        eventually("the metadata is stored", || {
            written.ask("metadata")["latency_seconds"][0]["help"] == "Time to answer."
        });
        drop(prometheus);
        for process in [edge, central] {
            check_ledger(&process, 0);
            stopped_cleanly(process);
        }
    }
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn the_dashboard_of_services_names_the_percentiles_of_outrigger_services() {
        let dir = tempfile::tempdir().unwrap();
        let plan = ProcessPlan::in_dir(dir.path()).with_fast_timers();
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        // Service, role of its proxy, kind, the group of the parent, and typical seconds. Some groups are no requests.
        let groups = [
            ("web", "", 2, None, 0.09),
            ("web", "", 1, Some(0), 2.0),
            ("web", "", 3, Some(0), 0.7),
            ("cart", "inbound", 2, Some(2), 0.5),
            ("cart", "", 2, Some(3), 0.004),
            ("mail", "", 5, Some(0), 0.02),
            ("mail", "", 1, None, 1.5),
            ("mail", "", 2, None, 0.8),
            ("mail", "", 4, None, 0.1),
            ("cron", "", 1, None, 0.3),
            ("cron", "", 3, None, 0.6),
        ];
        let end = now().as_nanos();
        let resource_spans = (0u64..).zip(groups).map(|(group, (service, role, kind, parent, seconds))| {
            let attributes =
                [("service.name", service), ("outrigger.proxy", role)].into_iter().filter(|(_, text)| !text.is_empty());
            let attributes: Vec<Value> =
                attributes.map(|(key, text)| json!({ "key": key, "value": { "stringValue": text } })).collect();
            let spans: Vec<Value> = (0..)
                .zip(latencies(seconds))
                .map(|(number, seconds)| {
                    let id = |group: u64| format!("{:016x}", (group + 1) << 32 | number);
                    json!({
                        "traceId": format!("{:032x}", number + 1),
                        "spanId": id(group),
                        "parentSpanId": parent.map(id).unwrap_or_default(),
                        "name": "work",
                        "kind": kind,
                        "startTimeUnixNano": (end - Duration::from_secs_f64(seconds).as_nanos()).to_string(),
                        "endTimeUnixNano": end.to_string(),
                    })
                })
                .collect();
            json!({ "resource": { "attributes": attributes }, "scopeSpans": [{ "spans": spans }] })
        });
        let request = json!({ "resourceSpans": resource_spans.collect::<Vec<_>>() }).to_string();
        let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
        let response =
            connection.request("POST", "/v1/traces", &[("content-type", "application/json")], request.as_bytes());
        assert_eq!(response.unwrap().text(), "{}");

        let ours = Prometheus::at(process.web, None);
        counts(&ours, "histogram_count(traces_spanmetrics_latency{is_request!='false'})", 18_000.0);
        // A large request is acknowledged before it is stored, and its spans are counted before they can be searched.
        let services = eventually("the spans are stored", || {
            let services = get(process.web, "/api/v1/services?since=10m", DEADLINE).unwrap().json().unwrap();
            if services["services"].as_array().unwrap().is_empty() { Err(services) } else { Ok(services) }
        });
        let dashboard = panel_queries(&repository().join("dashboards/services.json"));
        for (share, statistic) in [("0.5", "p50_nano"), ("0.95", "p95_nano")] {
            let beginning = format!("histogram_quantile({share}, sum by (service) (rate(traces_spanmetrics_latency");
            let found =
                ours.now(&dashboard.iter().find(|panel| panel.expression.starts_with(&beginning)).unwrap().expression);
            assert_eq!(found.len(), 4, "{found:?}");
            for series in found {
                let name = &series.labels["service"];
                let row = services["services"].as_array().unwrap().iter().find(|row| row["service"] == **name).unwrap();
                assert_near(
                    series.values[0] * 1e9,
                    row[statistic].as_f64().unwrap(),
                    &format!("{statistic} of {name}"),
                );
            }
        }
        let edge = "rate(traces_service_graph_request_client_seconds{client='web',server='cart'}[5m])";
        check_percentiles(&ours, edge, &latencies(0.7));
        assert!(!ours.exemplar_traces("traces_spanmetrics_latency{service='web'}").is_empty());
        stopped_cleanly(process);
    }
}
