//! What people are told about senders: by the list of advice, and where a search or a query finds nothing.

use super::harness::{Harness, JSON, encoded, post};
use super::prometheus::{ask, now_ms};
use serde_json::{Value, json};

const TRACE: &str = "0af7651916cd43dd8448eb211c80319c";

fn attributes(pairs: &Value) -> Value {
    pairs
        .as_object()
        .unwrap()
        .iter()
        .map(|(key, value)| {
            let value = if value.is_string() { json!({ "stringValue": value }) } else { json!({ "intValue": value }) };
            json!({ "key": key, "value": value })
        })
        .collect()
}

fn nanos(ago_ms: i64) -> String {
    format!("{}000000", now_ms() - ago_ms)
}

async fn send(collector: &Harness, path: &str, body: &Value) {
    let response = collector.otlp(post(path, &[("content-type", JSON)], body.to_string())).await;
    assert_eq!((response.status.as_u16(), response.json()), (200, json!({})));
    collector.wait_until_stored().await;
}

async fn send_logs(collector: &Harness, service: &str, count: usize, record: Value) {
    let resource = json!({ "attributes": attributes(&json!({ "service.name": service })) });
    let scope = json!({ "logRecords": vec![record; count] });
    send(collector, "/v1/logs", &json!({ "resourceLogs": [{ "resource": resource, "scopeLogs": [scope] }] })).await;
}

async fn send_spans(collector: &Harness, resource: Value, own_attributes: Value) {
    let span = |number: u8| {
        json!({ "traceId": TRACE, "spanId": format!("{number:016x}"), "name": "GET", "kind": 2, "attributes": attributes(&own_attributes),
                "startTimeUnixNano": nanos(9_000), "endTimeUnixNano": nanos(8_000) })
    };
    let scope = json!({ "spans": (1..=20).map(span).collect::<Value>() });
    let spans = json!({ "resource": { "attributes": attributes(&resource) }, "scopeSpans": [scope] });
    send(collector, "/v1/traces", &json!({ "resourceSpans": [spans] })).await;
}

async fn send_metric(collector: &Harness, metric: Value) {
    let resource = json!({ "attributes": attributes(&json!({ "service.name": "shop" })) });
    let metrics = json!({ "resource": resource, "scopeMetrics": [{ "metrics": [metric] }] });
    send(collector, "/v1/metrics", &json!({ "resourceMetrics": [metrics] })).await;
}

fn problems(advice: &Value) -> Vec<String> {
    advice
        .as_array()
        .unwrap()
        .iter()
        .map(|entry| format!("{} {} {}", entry["problem"], entry["service"], entry["count"]).replace('"', ""))
        .collect()
}

async fn advice(collector: &Harness) -> Vec<String> {
    let (status, response) = collector.get("/api/v1/ingest/advice").await;
    assert_eq!((status.as_u16(), &response["cut_short"]), (200, &Value::Null), "{response}");
    problems(&response["advice"])
}

async fn why(collector: &Harness, signal: &str, query: &str) -> Vec<String> {
    let (_, response) = collector.get(&format!("/api/v1/{signal}/search?why=true&q={}", encoded(query))).await;
    problems(&response["nothing"]["advice"])
}

#[tokio::test(flavor = "multi_thread")]
async fn each_sender_is_told_what_it_lacks_and_an_empty_search_hears_what_may_be_its_reason() {
    let collector = Harness::start();
    let info = json!({ "severityNumber": 9 });
    let traced = json!({ "severityNumber": 9, "traceId": TRACE });
    send_logs(&collector, "", 5, info.clone()).await;
    send_logs(&collector, "tiny", 3, json!({})).await;
    send_logs(&collector, "batch", 20, json!({})).await;
    send_logs(&collector, "behind-dotnet", 21, traced.clone()).await;
    send_logs(&collector, "healthy", 20, traced).await;
    send_logs(&collector, "module", 22, info).await;
    let failed = json!({ "severityNumber": 9, "attributes": attributes(&json!({ "DownstreamStatus": 503 })) });
    send_logs(&collector, "traefik", 2, failed).await;
    let of_node = |service: &str| json!({ "service.name": service, "telemetry.sdk.language": "nodejs" });
    send_spans(&collector, of_node("healthy"), json!({ "http.request.method": "GET", "http.route": "/cart" })).await;
    send_spans(&collector, of_node("module"), json!({ "http.request.method": "GET" })).await;
    send_spans(&collector, json!({ "service.name": "front", "webengine.name": "Caddy" }), json!({})).await;
    for is_sealed in [false, true] {
        if is_sealed {
            collector.seal_head();
        }
        let want = [
            "no_service  5",
            "no_level batch 20",
            "failures_as_info traefik 2",
            "no_trace_id module 22",
            "not_instrumented batch 20",
            "not_sampled behind-dotnet 21",
            "no_route module 20",
            "status_before_failure front 20",
        ];
        assert_eq!(advice(&collector).await, want);
        assert_eq!(why(&collector, "logs", "level>=error").await, want[1..3]);
        assert_eq!(why(&collector, "logs", "level>=error service:traefik").await, [want[2]]);
        assert_eq!(why(&collector, "logs", &format!("trace_id:{TRACE} service:module")).await, [want[3]]);
        assert_eq!(why(&collector, "spans", "service:behind-dotnet").await, [want[5]]);
        assert_eq!(why(&collector, "spans", "http.route:/orders").await, [want[6]]);
        assert_eq!(why(&collector, "spans", "status:error").await, [want[7]]);
        assert!(why(&collector, "logs", "timeout").await.is_empty());
        assert!(why(&collector, "spans", "status:error service:healthy").await.is_empty());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_without_logs_is_named_once_another_sends_them_through_its_sdk() {
    let collector = Harness::start();
    let with_sdk = |service: &str| json!({ "service.name": service, "telemetry.sdk.name": "opentelemetry" });
    for service in ["web", "worker"] {
        send_spans(&collector, with_sdk(service), json!({})).await;
    }
    assert_eq!(advice(&collector).await, [""; 0]);
    let resource = json!({ "attributes": attributes(&with_sdk("web")) });
    let scope = json!({ "logRecords": vec![json!({ "severityNumber": 9 }); 20] });
    send(&collector, "/v1/logs", &json!({ "resourceLogs": [{ "resource": resource, "scopeLogs": [scope] }] })).await;
    assert_eq!(advice(&collector).await, ["no_logs worker 20"]);

    for language in ["go", "python"] {
        let mut resource = with_sdk(language);
        resource["telemetry.sdk.language"] = json!(language);
        send_spans(&collector, resource, json!({})).await;
    }
    let (_, response) = collector.get("/api/v1/ingest/advice").await;
    for (index, word) in ["otelslog", "Celery", "outrigger send"].into_iter().enumerate() {
        assert!(response["advice"][index]["remedy"].as_str().unwrap().contains(word), "{response}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn replicas_without_an_id_have_their_true_increase_and_are_named() {
    let collector = Harness::start();
    let now = now_ms();
    let at = |ago_ms: i64| format!("{}000000", now - ago_ms);
    for round in 0..=12 {
        for (total, started_ms, offset_ms) in [(5_000, 7_200_000, 3_000), (100, 3_600_000, 0)] {
            let time = at((12 - round) * 10_000 + offset_ms);
            let point = json!({ "asInt": total + round, "startTimeUnixNano": at(started_ms), "timeUnixNano": time });
            let sum = json!({ "aggregationTemporality": 2, "isMonotonic": true, "dataPoints": [point] });
            send_metric(&collector, json!({ "name": "two.orders", "sum": sum })).await;
        }
    }
    // Without the extrapolation of `increase`.
    let query = "sum(max_over_time(two_orders_total[5m]) - min_over_time(two_orders_total[5m])) + sum(resets(two_orders_total[5m]))";
    assert_eq!(ask(&collector, query).await[0]["value"][1], "24");
    assert_eq!(advice(&collector).await, ["two_writers shop 0"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_metric_that_is_requested_by_its_scraped_name_points_to_the_name_it_has() {
    let collector = Harness::start();
    let points = json!([{ "asInt": 3, "timeUnixNano": nanos(1_000) }]);
    let sum = json!({ "aggregationTemporality": 2, "isMonotonic": true, "dataPoints": points });
    send_metric(
        &collector,
        json!({ "name": "traefik_open_connections", "unit": "1", "gauge": { "dataPoints": points } }),
    )
    .await;
    send_metric(&collector, json!({ "name": "envoy.cluster.upstream_rq_xx", "sum": sum })).await;
    send_metric(&collector, json!({ "name": "k6_http_req_failed.total", "sum": sum })).await;
    for (query, meant) in [
        ("traefik_open_connections", Some("traefik_open_connections_ratio")),
        ("sum(rate(envoy_cluster_upstream_rq_xx[5m]))", Some("envoy_cluster_upstream_rq_xx_total")),
        ("traefik_open_connections_ratio{job='other'}", None),
        ("traefik_open", None),
    ] {
        let (_, response) = collector.get(&format!("/api/v1/query?query={}", encoded(query))).await;
        let named =
            response["infos"][0].as_str().and_then(|info| info.strip_prefix("did you mean ")?.split('?').next());
        assert_eq!(named, meant, "{response}");
    }
    assert_eq!(advice(&collector).await, ["failed_counts_all  0"]);
}

/// Moves the times of recorded exports by the same amount.
fn shift(json: &mut Value, by: i64) {
    match json {
        Value::Array(items) => {
            for item in items.iter_mut() {
                shift(item, by);
            }
        }
        Value::Object(fields) => {
            for (key, value) in fields.iter_mut() {
                if key.ends_with("UnixNano") {
                    *value = (value.as_str().unwrap().parse::<i64>().unwrap() + by).to_string().into();
                } else {
                    shift(value, by);
                }
            }
        }
        _ => {}
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn recorded_senders_of_misleading_data_are_named() {
    /// A second after the newest time in the recordings.
    const RECORDED_MS: i64 = 1_798_612_380_000;
    for (name, signal, wanted) in [
        ("forked-workers", "metrics", "forked_workers web 2"),
        ("composite-sampler", "traces", "composite_sampler web 1"),
        ("exponential-zeros", "metrics", "coarse_histogram worker 0"),
        ("pg-pools", "metrics", "negative_connections web 0"),
    ] {
        let collector = Harness::start();
        let by = (now_ms() - RECORDED_MS) * 1_000_000;
        let path = format!("{}/../tests/real-input/recorded/{name}.{signal}.jsonl", env!("CARGO_MANIFEST_DIR"));
        for (number, line) in std::fs::read_to_string(path).unwrap().lines().enumerate() {
            if number == 1 && name != "pg-pools" {
                assert_eq!(advice(&collector).await, [""; 0], "the first export of {name} is sound");
            }
            let mut export: Value = serde_json::from_str(line).unwrap();
            shift(&mut export, by);
            send(&collector, &format!("/v1/{signal}"), &export).await;
        }
        assert_eq!(advice(&collector).await, [wanted]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sender_with_levels_in_an_unusual_place_is_given_the_rule_that_reads_them() {
    let send_lines = async |collector: &Harness| {
        let line = |number: usize| format!("07:59:00|till|{}|order {number}", ["I", "I", "W", "E"][number % 4]);
        let records: Value = (0..40).map(|number| json!({ "body": { "stringValue": line(number) } })).collect();
        let resource = json!({ "attributes": attributes(&json!({ "service.name": "kim's till" })) });
        let logs = json!({ "resource": resource, "scopeLogs": [{ "logRecords": records }] });
        send(collector, "/v1/logs", &json!({ "resourceLogs": [logs] })).await;
    };
    let collector = Harness::start();
    send_lines(&collector).await;
    assert!(collector.found("level:error").await.is_empty());
    let (_, response) = collector.get("/api/v1/ingest/advice").await;
    let unread = response["advice"].as_array().unwrap().iter().find(|advice| advice["problem"] == "unread_level");
    let rule = unread.unwrap_or_else(|| panic!("{response}"))["name"].as_str().unwrap();
    let setup = super::harness::Setup::default();
    let rules = ingest_rules::parse_rules(&format!("rules: [{rule}]"), &|_| true).unwrap();
    setup.ingest.rules.replace(rules);
    let with_rule = Harness::open(setup);
    send_lines(&with_rule).await;
    assert_eq!(with_rule.found("level:error").await.len(), 10, "{rule}");
    assert!(advice(&with_rule).await.iter().all(|advice| !advice.contains("level")));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_is_told_that_its_access_log_lacks_the_duration_and_nothing_once_it_has_one() {
    let collector = Harness::start();
    let line = r#"10.0.0.7 - - [09/Jan/2027:10:00:00 +0000] "GET /pay/7 HTTP/1.1" 200 2 "-" "curl""#;
    let record = |line: &str| json!({ "timeUnixNano": nanos(9_000), "body": { "stringValue": line } });
    send_logs(&collector, "nginx", 20, record(line)).await;
    let timed = format!("{line} request_time=0.004");
    send_logs(&collector, "nginx-timed", 20, record(&timed)).await;
    assert_eq!(advice(&collector).await, ["no_duration nginx 20"]);
}
