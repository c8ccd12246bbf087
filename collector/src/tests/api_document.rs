//! The OpenAPI document: each example is sent and must be answered as written, and real responses must fit their schemas.
//!
//! An example has `x-target`, and `x-body` where it is posted. What differs from run to run (times, sequences, durations,
//! bytes) is compared by its kind only.

use super::harness::{Harness, JSON, PROTOBUF, attribute, encoded_request, post, record, text};
use super::prometheus;
use basics::Clock;
use opentelemetry_proto::tonic::logs::v1::LogRecord;
use serde_json::{Map, Value, json};
use service::SystemClock;
use std::fmt::Write;
use testkit::openapi::{errors, naming_errors, resolved};

const TRACE_ID: &str = "4bf92f3577b34da6a3ce929d0e0e4736";

/// What varies, by its key.
const VARIABLE: [&str; 18] = [
    "id",
    "time",
    "time_unix_nano",
    "observed_time",
    "sequence",
    "newest_sequence",
    "next",
    "start",
    "bucket_starts",
    "trend",
    "last_before",
    "first_after",
    "took_ms",
    "scanned",
    "buckets",
    "last_time",
    "rate_per_s",
    "end",
];

/// Four records of the last hour, two of them in a part.
async fn stored() -> Harness {
    let collector = Harness::start();
    let second = 1_000_000_000;
    let base = (SystemClock::new().now().0.cast_unsigned() / second - 1_800) * second;
    let at = |seconds: u64, severity: i32, body: &str, user: &str| LogRecord {
        time_unix_nano: base + seconds * second,
        severity_number: severity,
        attributes: vec![attribute("user", text(user))],
        ..record(body)
    };
    let halves = [
        vec![at(1, 13, "payment timeout, took 900ms", "anna"), at(2, 9, "order shipped", "bob")],
        vec![at(3, 17, "disk full on node-3", "bob"), at(4, 13, "payment timeout, took 1200ms", "anna")],
    ];
    for records in halves {
        assert_eq!(collector.post(&[("content-type", PROTOBUF)], encoded_request(records)).await.status, 200);
        collector.wait_until_stored().await;
        if collector.account().await["stored"] == 2 {
            collector.seal_head();
        }
    }
    assert_eq!(collector.otlp(post("/v1/traces", &[("content-type", JSON)], spans(base))).await.status, 200);
    collector.wait_for_spans().await;
    collector
}

/// A trace of two services, of which the second failed.
fn spans(base: u64) -> String {
    let attributes = json!([{ "key": "attempt", "value": { "intValue": "1" } }]);
    let span = |id: &str, parent: &str, kind: u8, status: u8, start: u64, end: u64| {
        let time = |millis: u64| (base + millis * 1_000_000).to_string();
        json!({
            "traceId": TRACE_ID, "spanId": id, "parentSpanId": parent, "name": "pay", "kind": kind,
            "startTimeUnixNano": time(start), "endTimeUnixNano": time(end), "status": { "code": status },
            "events": [{ "timeUnixNano": time(start), "name": "tried", "attributes": attributes, "droppedAttributesCount": 1 }],
            "links": [{
                "traceId": "f".repeat(32), "spanId": id, "traceState": "a=b", "attributes": attributes,
                "droppedAttributesCount": 1, "flags": 1,
            }],
        })
    };
    let of = |service: &str, spans: Vec<Value>| {
        let name = json!([{ "key": "service.name", "value": { "stringValue": service } }]);
        json!({ "resource": { "attributes": name }, "scopeSpans": [{ "spans": spans }] })
    };
    let gateway =
        vec![span("00000000000000a1", "", 2, 0, 0, 250), span("00000000000000a2", "00000000000000a1", 3, 0, 1, 249)];
    let bank = vec![span("00000000000000b1", "00000000000000a2", 2, 2, 10, 240)];
    json!({ "resourceSpans": [of("gateway", gateway), of("bank", bank)] }).to_string()
}

/// The value with what varies replaced by its kind.
fn steady(key: &str, value: &Value) -> Value {
    match value {
        Value::Object(entries) if key == "bytes_read" => {
            Value::Object(entries.keys().map(|key| (key.clone(), json!("number"))).collect())
        }
        Value::Object(entries) => {
            Value::Object(entries.iter().map(|(key, value)| (key.clone(), steady(key, value))).collect::<Map<_, _>>())
        }
        Value::Array(values) if VARIABLE.contains(&key) => json!(if values.is_empty() { "nothing" } else { "list" }),
        Value::Array(values) => Value::Array(values.iter().map(|value| steady("", value)).collect()),
        Value::Null => Value::Null,
        Value::Number(_) if VARIABLE.contains(&key) => json!("number"),
        Value::String(_) if VARIABLE.contains(&key) => json!("text"),
        other => other.clone(),
    }
}

/// A stream or lines, line by line.
fn steady_lines(text: &str) -> Vec<Value> {
    text.lines()
        .map(|line| match line.strip_prefix("data: ").unwrap_or(line) {
            json if json.starts_with('{') => steady("", &serde_json::from_str(json).unwrap()),
            id if id.starts_with("id: ") => json!("id"),
            other => json!(other),
        })
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_example_is_answered_as_it_says() {
    let collector = stored().await;
    let (_, document) = collector.get("/api/v1/openapi.json").await;
    let disk = collector.record("disk").await;
    let id = disk["id"].as_str().unwrap();
    let mut checked = 0;
    let mut wrong = String::new();
    let mut seen_paths = std::collections::BTreeSet::new();
    for (path, methods) in document["paths"].as_object().unwrap() {
        for operation in methods.as_object().unwrap().values() {
            let ok = &operation["responses"]["200"];
            // What is only begun has no response yet.
            for (kind, content) in ok["content"].as_object().into_iter().flatten() {
                for (name, example) in content["examples"].as_object().into_iter().flatten() {
                    checked += 1;
                    seen_paths.insert(path.clone());
                    let target = example["x-target"].as_str().unwrap().replace("{id of disk}", id);
                    let label = format!("{path} {name}");
                    assert!(target.starts_with(path.as_str()), "{label} is an example of another path");
                    match kind.as_str() {
                        "application/json" => {
                            let (status, response) = match example.get("x-body") {
                                Some(body) => collector.ask_by_post(&target, body).await,
                                None => collector.get(&target).await,
                            };
                            assert_eq!(status, 200, "{label}: {response}");
                            for error in errors(&document, &content["schema"], &response, &label) {
                                writeln!(wrong, "{error}").unwrap();
                            }
                            if steady("", &response) != steady("", &example["value"]) {
                                writeln!(wrong, "EXAMPLE\t{path}\t{name}\t{response}").unwrap();
                            }
                        }
                        "text/event-stream" => {
                            let text = collector.first_frames(&target, 2).await;
                            if steady_lines(&text) != steady_lines(example["value"].as_str().unwrap_or_default()) {
                                writeln!(wrong, "EXAMPLE\t{path}\t{name}\t{}", json!(text)).unwrap();
                            }
                        }
                        _ => {
                            let text = collector.get_text(&target).await;
                            if steady_lines(&text) != steady_lines(example["value"].as_str().unwrap_or_default()) {
                                writeln!(wrong, "EXAMPLE\t{path}\t{name}\t{}", json!(text)).unwrap();
                            }
                        }
                    }
                }
            }
        }
    }
    assert!(wrong.is_empty(), "the document does not say what is answered:\n{wrong}");
    let without: Vec<&String> = document["paths"]
        .as_object()
        .unwrap()
        .iter()
        // Operations that change state have their own tests.
        .filter(|(path, item)| path.contains("/logs/") && item["get"].is_object() && !seen_paths.contains(*path))
        .map(|(path, _)| path)
        .collect();
    assert!(checked >= 18 && without.is_empty(), "{checked} examples, none of {without:?}");
}

/// The query strings with which a path is requested. Together they reach each form of the responses that are streamed.
fn query_strings(path: &str, ids: &[String; 2]) -> Vec<String> {
    let now = prometheus::now_ms() / 1_000;
    let range = format!("query=up&start={}&end={now}", now - 600);
    let id = format!("id={}", ids[usize::from(path.contains("/spans/"))]);
    let texts: &[&str] = match path.trim_start_matches("/prometheus") {
        "/api/v1/query" => &["query=up", "query=up[5m]", "query=1", "query=%22text%22", "query=rate(up[5m])"],
        "/api/v1/query_range" | "/api/v1/query_exemplars" => &[&range],
        "/loki/api/v1/query" => &["query=count_over_time(%7B%7D%5B1d%5D)", "query=1"],
        "/loki/api/v1/query_range" => &["query=%7B%7D&since=1d", "query=rate(%7B%7D%5B1h%5D)&since=1d"],
        _ if path.starts_with("/loki/") => &["since=1d"],
        "/api/v1/series" => &["match[]=up"],
        "/api/v1/labels" => &["", "limit=1"],
        "/api/v1/traces/{trace_id}" => &["", "compact=true"],
        "/api/operations" | "/api/v3/operations" | "/api/traces" => &["service=bank"],
        _ if path.starts_with("/tempo/api/metrics/") => &["q=%7B%7D|rate()+by+(name)&since=1d"],
        "/tempo/api/search" => &["q=%7Bstatus=error%7D"],
        _ if path.ends_with("/search") && !path.contains("/traces/") => &["explain=true", "q=absent+usr:anna&why=true"],
        _ if path.ends_with("/query") => {
            &["", "q=*|top+5+service&explain=true", "q=absent|limit+5&why=true", "q=*|limit+5"]
        }
        _ if path.ends_with("/field-values") => &["field=service&explain=true"],
        "/api/v1/spans/compare" => &["selected=status:error&explain=true", "slowest=true"],
        "/api/v1/gate" => &["service=bank", "service=bank&since=-1h"],
        "/api/v1/dashboards/show" => &["name=Shop"],
        "/api/v1/dashboards/export" => &["name=Shop", "name=Shop&format=grafana"],
        "/api/v1/diff/side" | "/api/v1/services/runtime" | "/api/v1/services/routes" => &["service=bank"],
        "/api/v1/slos/budget" => &["name=bank-available"],
        "/api/v1/infrastructure/details" => &["host=node-1", "service=bank"],
        "/api/v1/logs/compare" => &["selected=level:error"],
        _ if path.ends_with("/context") => &[&id],
        _ => &[""],
    };
    texts.iter().map(|text| text.replace('|', "%7C")).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_json_response_fits_the_schema_of_its_operation() {
    let collector = stored().await;
    let samples = [(prometheus::now_ms() - 120_000, 1.0), (prometheus::now_ms() - 60_000, 2.0)];
    prometheus::write(&collector, &prometheus::series(&[("__name__", "up"), ("job", "shop")], &samples)).await;
    for name in ["node_memory_MemTotal_bytes", "node_memory_MemAvailable_bytes"] {
        let labels = [("__name__", name), ("instance", "node-1")];
        prometheus::write(&collector, &prometheus::series(&labels, &samples)).await;
    }
    prometheus::ask(&collector, "up").await;
    let document = crate::openapi_document();
    assert_eq!(naming_errors(&document), [""; 0]);
    let check = |method: &str, path: &str, want: u16, (status, body): (http::StatusCode, Value)| {
        assert_eq!(status, want, "{method} {path}: {body}");
        let response = resolved(&document, &document["paths"][path][method]["responses"][status.as_str()]);
        let schema = &response["content"]["application/json"]["schema"];
        assert!(!schema.is_null(), "{method} {path} does not declare {status}");
        assert_eq!(errors(&document, schema, &body, path), [""; 0]);
    };
    let view = json!({ "name": "errors", "path": "/ui/logs?q=level:error" });
    check("post", "/api/v1/views", 200, collector.ask_by_post("/api/v1/views", &view).await);
    let pin =
        json!({ "name": "Shop", "panel": { "title": "Up", "language": "promql", "kind": "chart", "query": "up" } });
    check("post", "/api/v1/dashboards/pin", 200, collector.ask_by_post("/api/v1/dashboards/pin", &pin).await);
    let silence =
        json!({ "matchers": [{ "name": "job", "value": "shop" }], "for": "1h", "reason": "why", "by": "mina" });
    check("post", "/api/v1/silences/add", 200, collector.ask_by_post("/api/v1/silences/add", &silence).await);
    check("get", "/api/v1/silences", 200, collector.get("/api/v1/silences").await);
    let rule = json!({ "name": "Errors", "signal": "logs", "q": "level:error", "above": 0, "window_minutes": 5 });
    check("post", "/api/v1/rules/saved/add", 200, collector.ask_by_post("/api/v1/rules/saved/add", &rule).await);
    let change = json!({ "name": "Errors", "rule": rule });
    let path = "/api/v1/rules/saved/change";
    check("post", path, 200, collector.ask_by_post(path, &change).await);
    check("get", "/api/v1/rules/saved", 200, collector.get("/api/v1/rules/saved").await);
    let slo = json!({ "name": "bank-available", "service": "bank", "objective": 99.9 });
    check("post", "/api/v1/slos/add", 200, collector.ask_by_post("/api/v1/slos/add", &slo).await);
    let delete = json!({ "q": "*", "dry_run": true });
    check("post", "/api/v1/logs/delete", 200, collector.ask_by_post("/api/v1/logs/delete", &delete).await);
    let delete = json!({ "q": "up", "dry_run": true });
    check("post", "/api/v1/metrics/delete", 200, collector.ask_by_post("/api/v1/metrics/delete", &delete).await);
    let rules = "groups: [{ name: g, rules: [{ alert: Up, expr: up }, { alert: Any, search: '*' }] }]";
    let files = json!({ "files": [{ "name": "r.yml", "text": rules }] });
    check("post", "/api/v1/rules/check", 200, collector.ask_by_post("/api/v1/rules/check", &files).await);
    check("get", "/api/v1/logs/search", 400, collector.get("/api/v1/logs/search?q=level:eror").await);
    check("get", "/api/v1/query", 400, collector.get("/api/v1/query").await);

    let span = collector.get("/api/v1/spans/search").await.1["records"][0].clone();
    let ids = [collector.record("disk").await, span].map(|record| record["id"].as_str().unwrap().to_owned());
    let mut checked = 0;
    for (path, methods) in document["paths"].as_object().unwrap() {
        // Bridges, forwarding, sessions and targets are answered outside the router that this harness has.
        let is_routed = !["/api/v1/caches", "/api/v1/queues", "/api/v1/forward", "/api/v1/session", "/api/v1/targets"]
            .iter()
            .any(|begin| path.starts_with(begin));
        // Only the server of an incident file describes one.
        let is_routed = is_routed && path != "/api/v1/incident";
        if !is_routed || methods["get"]["responses"]["200"]["content"]["application/json"].is_null() {
            continue;
        }
        let target = path
            .replace("{trace_id}", TRACE_ID)
            .replace("{service}", "bank")
            .replace("{tag}", "name")
            .replace("{name}", "job");
        for query in query_strings(path, &ids) {
            check("get", path, 200, collector.get(&format!("{target}?{query}")).await);
            checked += 1;
        }
    }
    assert!(checked >= 70, "{checked} requests");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_tail_of_spans_understands_the_fields_of_spans() {
    let collector = stored().await;
    let frames = collector.first_frames("/api/v1/spans/tail?q=status:error&after=start", 2).await;
    assert!(frames.contains("\"span_id\":\"00000000000000b1\""), "{frames}");
}
