//! Series that are counted from spans and log records agree with what the spans and records themselves say.

use crate::dashboards::{counts, panel_queries};
use crate::endings::stopped_cleanly;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use testkit::DEADLINE;
use testkit::http_client::{HttpConnection, get, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use tests::environment::repository;
use tests::prometheus::Prometheus;

fn now() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap()
}

pub(crate) fn api(process: &OutriggerProcess, path: &str) -> Value {
    get(process.web, path, DEADLINE).unwrap().json().unwrap()
}

/// After `outrigger demo`: the dashboard's rates and p95 are those of `outrigger services`, for each quarter of the past hour.
pub(crate) fn check_past_hour(process: &OutriggerProcess) {
    let ours = Prometheus::at(process.web, None);
    let dashboard = panel_queries(&repository().join("dashboards/services.json"));
    let of_dashboard = |beginning: &str| {
        dashboard
            .iter()
            .map(|panel_query| &panel_query.expression)
            .find(|expression| expression.starts_with(beginning) && expression.contains("[4m]"))
            .unwrap()
            .replace("[4m]", "[735s]")
    };
    let rate = of_dashboard("sum by (service) (rate(traces_spanmetrics_calls_total");
    let p95 = of_dashboard("histogram_quantile(0.95, sum by (service) (rate(traces_spanmetrics_latency");
    let last = now().as_secs() / 15 * 15 - 60;
    for end in (0..4).map(|quarter| last - quarter * 720) {
        // The first sample in the range is the end of the slot before these twelve minutes.
        let services = api(process, &format!("/api/v1/services?start={}&end={end}", end - 720));
        let services = services["services"].as_array().unwrap_or_else(|| panic!("{services}"));
        assert!(services.len() > 3, "{services:?}");
        let ask = |query: &str| ours.ask(&format!("query?time={end}&query={}", percent_encoded(query)));
        // Between fast and slow requests, one span at the edge of the range can move a percentile far.
        let responses =
            [rate.clone(), p95.replace("0.95", "0.945"), p95.replace("0.95", "0.955")].map(|query| ask(&query));
        let busy: Vec<&Value> = services.iter().filter(|row| row["requests"].as_u64() > Some(1_000)).collect();
        assert!(busy.len() > 1, "{services:?}");
        for row in busy {
            let [rate, low, high] = responses.each_ref().map(|response| {
                let found = response["result"]
                    .as_array()
                    .unwrap()
                    .iter()
                    .find(|series| series["metric"]["service"] == row["service"]);
                found.unwrap_or_else(|| panic!("{row} is not in {response}"))["value"][1]
                    .as_str()
                    .unwrap()
                    .parse::<f64>()
                    .unwrap()
            });
            let [requests, p95] = ["requests", "p95_nano"].map(|statistic| row[statistic].as_f64().unwrap());
            assert!((rate * 720.0 / requests - 1.0).abs() < 0.02, "{rate} a second for {row}");
            assert!((low * 0.98..high * 1.02).contains(&(p95 / 1e9)), "{low} to {high} for {row}");
        }
    }
}

/// A span as a resource of its own. `more` has its links or attributes.
fn span(service: &str, kind: u8, trace: u8, id: u8, parent: u8, more: &Value, end: Duration) -> Value {
    let mut span = json!({
        "traceId": format!("{trace:032x}"),
        "spanId": format!("{id:016x}"),
        "parentSpanId": if parent == 0 { String::new() } else { format!("{parent:016x}") },
        "name": "work",
        "kind": kind,
        "startTimeUnixNano": (end - Duration::from_millis(5)).as_nanos().to_string(),
        "endTimeUnixNano": end.as_nanos().to_string(),
    });
    span.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    json!({ "resource": { "attributes": [text("service.name", service)] }, "scopeSpans": [{ "spans": [span] }] })
}

fn text(key: &str, value: &str) -> Value {
    json!({ "key": key, "value": { "stringValue": value } })
}

fn send(process: &OutriggerProcess, spans: &[Value]) {
    let request = json!({ "resourceSpans": spans }).to_string();
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let response =
        connection.request("POST", "/v1/traces", &[("content-type", "application/json")], request.as_bytes());
    assert_eq!(response.unwrap().text(), "{}");
}

#[test]
fn the_graph_jaeger_and_the_series_have_the_same_edges_also_after_a_crash() {
    let dir = tempfile::tempdir().unwrap();
    let plan = ProcessPlan::in_dir(dir.path()).with_fast_timers();
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let end = now() - Duration::from_secs(600);
    let link = |trace: u8, id: u8| json!({ "traceId": format!("{trace:032x}"), "spanId": format!("{id:016x}") });
    let plain = json!({});
    let kafka = [text("messaging.system", "kafka"), text("messaging.destination.name", "orders")];
    let spans = [
        span("web", 3, 1, 1, 0, &plain, end),
        span("order", 2, 1, 2, 1, &plain, end),
        span("order", 3, 1, 3, 2, &json!({ "attributes": [text("db.system", "postgresql")] }), end),
        span("order", 4, 1, 4, 2, &json!({ "attributes": kafka }), end),
        span("billing", 5, 2, 5, 0, &json!({ "attributes": kafka, "links": [link(1, 4)] }), end),
        span("mail", 5, 1, 6, 4, &json!({ "attributes": kafka }), end),
        span("stock", 4, 3, 7, 0, &plain, end),
        span("web", 4, 4, 8, 0, &plain, end),
        span("audit", 5, 5, 9, 0, &json!({ "links": [link(3, 7), link(4, 8)] }), end),
    ];
    // Consumers before their producers, and a retry that was regrouped.
    send(&process, &spans[4..]);
    send(&process, &spans[..6]);
    drop(process);
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();

    let pairs = |list: &Value, from: &str, to: &str| -> BTreeSet<String> {
        let name = |edge: &Value, pointer: &str| edge.pointer(pointer).unwrap().as_str().unwrap().to_owned();
        list.as_array().unwrap().iter().map(|edge| format!("{} {}", name(edge, from), name(edge, to))).collect()
    };
    let with = |more: &[&str]| -> BTreeSet<String> {
        ["web order", "stock audit", "web audit"].iter().chain(more).map(|edge| (*edge).to_owned()).collect()
    };
    let ours = Prometheus::at(process.web, None);
    counts(&ours, "traces_service_graph_request_total", 6.0);
    counts(&ours, "traces_spanmetrics_calls_total", 9.0);
    let series = ours.ask(&format!("query?time={}&query=traces_service_graph_request_total", end.as_secs() + 30));
    let wanted = with(&["order billing", "order mail", "order postgresql"]);
    assert_eq!(pairs(&series["result"], "/metric/client", "/metric/server"), wanted);
    // Jaeger knows only services, and the graph draws a queue that has a name.
    let dependencies = api(&process, &format!("/api/dependencies?endTs={}&lookback=3600000", now().as_millis()));
    assert_eq!(pairs(&dependencies["data"], "/parent", "/child"), with(&["order billing", "order mail"]));
    let wanted = with(&["order kafka/orders", "kafka/orders billing", "kafka/orders mail", "order postgresql"]);
    assert_eq!(pairs(&api(&process, "/api/v1/services/graph?since=1h")["edges"], "/from", "/to"), wanted);
    stopped_cleanly(process);
}
