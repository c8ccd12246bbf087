//! The requests of API gateways, from their spans and their access logs to routes, the graph, span metrics and the commands.

use crate::calls::{ask, now_ns, resource, send_json};
use crate::endings::{balanced, balanced_spans, start_ready, stopped_cleanly};
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;
use testkit::http_client::percent_encoded;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually};

fn plan(dir: &Path) -> ProcessPlan {
    ProcessPlan { collector_yaml: "  gateways: { client_header: X-Client-Id }\n".into(), ..ProcessPlan::in_dir(dir) }
}

/// Each route as `ROUTE: COUNT OUTCOME, …`.
#[track_caller]
pub(crate) fn has_routes(process: &OutriggerProcess, parameters: &str, wanted: &[&str]) -> Value {
    eventually("the routes are counted", || {
        let found = ask(process, &format!("/api/v1/services/routes?{parameters}"));
        let shown = found["routes"].as_array().unwrap().iter().map(|route| {
            let outcomes = route["outcomes"].as_array().unwrap().iter();
            let outcomes: Vec<String> =
                outcomes.map(|count| format!("{} {}", count["requests"], count["outcome"].as_str().unwrap())).collect();
            format!("{}: {}", route["route"].as_str().unwrap(), outcomes.join(", "))
        });
        let shown: Vec<String> = shown.collect();
        if shown == wanted { Ok(found) } else { Err(format!("{shown:?}")) }
    })
}

fn span(number: u32, kind: u8, name: &str, millis: u128, attributes: &[(&str, &str)]) -> Value {
    let attributes: Vec<Value> =
        attributes.iter().map(|(key, value)| json!({ "key": key, "value": { "stringValue": value } })).collect();
    let end = now_ns() - 1_000_000_000;
    json!({
        "traceId": format!("{number:032x}"), "spanId": format!("{:016x}", 10 * number + u32::from(kind)),
        "parentSpanId": if kind == 3 { format!("{:016x}", 10 * number + 2) } else { String::new() },
        "name": name, "kind": kind, "attributes": attributes,
        "startTimeUnixNano": (end - millis * 1_000_000).to_string(), "endTimeUnixNano": end.to_string(),
    })
}

/// The spans of Spring Cloud Gateway with Micrometer: four served requests, one to a dead upstream, and two that were limited.
pub(crate) fn send_spring_requests(process: &OutriggerProcess) {
    let requests =
        [("catalog", "200"); 4].into_iter().chain([("stock", "500"), ("catalog", "429"), ("catalog", "429")]);
    for (number, (route, status)) in (1..).zip(requests) {
        let client = if status == "429" { "crawler" } else { "shop" };
        let path = format!("/{route}/{number}");
        let outcome = if status == "500" { "SERVER_ERROR" } else { "SUCCESS" };
        let own = [
            ("http.url", &*path),
            ("status", status),
            ("outcome", outcome),
            ("http.request.header.x-client-id", client),
        ];
        let target = format!("http://{route}.shop.svc:8080");
        let answer = if status == "200" { "200" } else { "UNKNOWN" };
        let attempt = [
            ("spring.cloud.gateway.route.id", route),
            ("spring.cloud.gateway.route.uri", &target),
            ("http.uri", "http://gateway/"),
            ("http.status_code", answer),
        ];
        let attempt = (status != "429").then(|| span(number, 3, "HTTP GET", 40, &attempt));
        let both: Vec<Value> = attempt.into_iter().chain([span(number, 2, "http get", 50, &own)]).collect();
        // An attempt ends first, and so may come in an earlier export.
        for export in both.chunks(if number == 1 { 2 } else { 1 }) {
            let spans = json!([{ "resource": resource("gateway"), "scopeSpans": [{ "spans": export }] }]);
            send_json(process, "/v1/traces", &json!({ "resourceSpans": spans }));
        }
    }
}

pub(crate) const SPRING_ROUTES: [&str; 2] = ["catalog: 4 served, 2 rate_limited", "stock: 1 upstream_unreachable"];

/// An export of lines of ingress-nginx, for requests with these paths and statuses.
pub(crate) fn access_log(service: &str, requests: &[(&str, u16)]) -> Value {
    let lines = requests.iter().map(|(path, status)| {
        let request =
            format!(r#"10.0.0.7 - - [09/Jan/2027:10:00:00 +0000] "GET {path} HTTP/1.1" {status} 5 "-" "curl""#);
        let body = format!("{request} 80 0.020 [shop-pay-80] [] 10.0.0.9:8080 5 0.015 {status} 3f2a");
        json!({ "timeUnixNano": (now_ns() - 1_000_000_000).to_string(), "body": { "stringValue": body } })
    });
    let lines: Vec<Value> = lines.collect();
    json!({ "resourceLogs": [{ "resource": resource(service), "scopeLogs": [{ "logRecords": lines }] }] })
}

fn edges(process: &OutriggerProcess) -> Vec<String> {
    let graph = ask(process, "/api/v1/services/graph");
    let edges = graph["edges"].as_array().unwrap().iter();
    edges.map(|edge| format!("{} {}/{}", edge["to"].as_str().unwrap(), edge["errors"], edge["requests"])).collect()
}

#[track_caller]
fn has_metric(process: &OutriggerProcess, query: &str, wanted: &str) {
    eventually(&format!("{query} is {wanted}"), || {
        let found = ask(process, &format!("/api/v1/query?query={}", percent_encoded(query)));
        if found["data"]["result"][0]["value"][1] == wanted { Ok(()) } else { Err(found.to_string()) }
    });
}

#[test]
fn the_spans_of_a_gateway_are_counted_by_route_also_after_a_crash_and_a_seal() {
    let dir = tempfile::tempdir().unwrap();
    let plan = plan(dir.path());
    let check = |process: &OutriggerProcess| {
        let found = has_routes(process, "service=gateway", &SPRING_ROUTES);
        assert_eq!(found["sources"], json!(["spans"]));
        assert_eq!(found["clients"][0], json!({ "client": "crawler", "requests": 2, "refused": 2 }));
        let catalog = &found["routes"][0];
        assert_eq!(
            (&catalog["gateway_p95_nano"], &catalog["upstream_p95_nano"]),
            (&json!(10_049_900), &json!(40_099_800))
        );
        assert_eq!(edges(process), ["catalog.shop.svc:8080 0/4", "stock.shop.svc:8080 1/1"]);
        has_routes(process, "service=gateway&client=crawler", &["catalog: 2 rate_limited"]);
        let operations = ask(process, "/api/v1/services/gateway/operations");
        let served =
            operations["operations"].as_array().unwrap().iter().filter(|operation| operation["kind"] == "server");
        assert_eq!(served.map(|operation| &operation["name"]).collect::<Vec<_>>(), ["catalog", "stock"]);
        let q = percent_encoded(&format!("{} http.response.status_code=429", found["q"].as_str().unwrap()));
        assert_eq!(ask(process, &format!("/api/v1/spans/search?q={q}"))["records"].as_array().unwrap().len(), 2);
    };
    let process = start_ready(&plan);
    send_spring_requests(&process);
    check(&process);
    has_metric(&process, r#"sum(traces_spanmetrics_calls_total{span_name="http get"})"#, "7");
    has_metric(&process, r#"sum(traces_spanmetrics_calls_total{route="catalog", outcome="rate_limited"})"#, "2");
    process.kill().unwrap();

    let process = start_ready(&plan);
    check(&process);
    stopped_cleanly(process);

    let process = start_ready(&plan);
    // The stored spans say that the lines of an agent's backlog do not count.
    send_json(&process, "/v1/logs", &access_log("gateway", &[("/catalog/1", 200)]));
    balanced_spans(&process);
    check(&process);
    let url = format!("http://{}", process.web);
    let output = Command::new(binary_path()).args(["services", "gateway", "--routes", "--url", &url]).output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    assert!(
        printed.contains("4 served, 2 rate_limited") && printed.contains("clients: 2; counted from: spans"),
        "{printed}"
    );
    balanced_spans(&process);
    assert!(process.terminate(DEADLINE).unwrap().success());
}

#[test]
fn an_access_log_alone_gives_routes_edges_and_span_metrics_and_a_retry_adds_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let plan = plan(dir.path());
    let process = start_ready(&plan);
    let request = access_log("web", &[("/pay/7?token=secret", 200), ("/pay/8", 200), ("/pay/9", 502)]);
    send_json(&process, "/v1/logs", &request);
    send_json(&process, "/v1/logs", &request);
    let wanted = ["/pay/{id}: 2 served, 1 upstream_unreachable"];
    let found = has_routes(&process, "service=web", &wanted);
    assert_eq!(found["sources"], json!(["access_log"]));
    assert_eq!(found["routes"][0]["upstream_p95_nano"], 15_049_900);
    assert_eq!(edges(&process), ["shop-pay-80 1/3"]);
    has_metric(&process, r#"sum(traces_spanmetrics_calls_total{route="/pay/{id}", is_request!="false"})"#, "3");
    assert!(!ask(&process, "/api/v1/spans/search").to_string().contains("token"));
    balanced(&process);
    balanced_spans(&process);
    process.kill().unwrap();

    let process = start_ready(&plan);
    has_routes(&process, "service=web", &wanted);
    stopped_cleanly(process);
}

/// A gateway's request that was sent as an error for its 404, and two of a client of which one in four is sampled.
#[track_caller]
pub(crate) fn check_sent_errors_and_sampling(process: &OutriggerProcess) {
    let request = |number, status, client| {
        let own = [("outrigger.route", "pay"), ("http.response.status_code", status), ("outrigger.client", client)];
        span(number, 2, "GET", 50, &own)
    };
    let mut spans = [request(21, "404", "shop"), request(22, "429", "crawler"), request(23, "200", "crawler")];
    spans[0]["status"] = json!({ "code": 2 });
    spans[1]["traceState"] = json!("ot=th:c");
    spans[2]["traceState"] = json!("ot=th:c");
    let export = json!([{ "resource": resource("edge"), "scopeSpans": [{ "spans": spans }] }]);
    send_json(process, "/v1/traces", &json!({ "resourceSpans": export }));
    let found = has_routes(process, "service=edge", &["pay: 5 served, 4 rate_limited"]);
    assert_eq!(found["routes"][0]["errors"], 0);
    assert_eq!(found["routes"][0]["upstream_p95_nano"], Value::Null);
    assert_eq!(found["clients"][0], json!({ "client": "crawler", "requests": 8, "refused": 4 }));

    let searched = |q: &str| ask(process, &format!("/api/v1/spans/search?q={}", percent_encoded(q)))["records"].clone();
    assert_eq!(searched("service:edge status:error"), json!([]));
    assert_eq!(searched("service:edge outrigger.failure=none").as_array().unwrap().len(), 1);
    let jaeger = ask(process, &format!("/api/traces?service=edge&tags={}", percent_encoded(r#"{"error":"true"}"#)));
    assert_eq!(jaeger["data"].as_array().unwrap().len(), 1);
    assert!(jaeger.to_string().contains(r#""key":"error""#));
    for (status, wanted) in [("error", 1), ("unset", 2), ("ok", 0)] {
        let q = percent_encoded(&format!(r#"{{ resource.service.name = "edge" && status = {status} }}"#));
        let traces = ask(process, &format!("/tempo/api/search?q={q}"));
        assert_eq!(traces["traces"].as_array().unwrap().len(), wanted, "{status}");
    }
}

#[test]
fn a_404_that_was_sent_as_an_error_is_no_failure_and_clients_count_by_their_sampling() {
    let dir = tempfile::tempdir().unwrap();
    let plan = plan(dir.path());
    let process = start_ready(&plan);
    check_sent_errors_and_sampling(&process);
    process.kill().unwrap();

    let process = start_ready(&plan);
    assert_eq!(has_routes(&process, "service=edge", &["pay: 5 served, 4 rate_limited"])["routes"][0]["errors"], 0);
    stopped_cleanly(process);
}

mod suite_gateways {
    use std::process::Command;
    use testkit::outrigger_process::binary_path;
    use tests::environment::{is_soak, repository, series_seed};

    #[test]
    #[ignore = "suite gateways"]
    fn each_fault_behind_a_real_gateway_is_notified_with_its_route_and_all_requests_are_counted() {
        let mut command = Command::new("python3");
        command.arg("-B").arg(repository().join("tests/real-input/gateways/run.py"));
        command.arg(binary_path()).arg(testkit::real_input_dir());
        command.arg(format!("--seed={}", series_seed("OUTRIGGER_GATEWAYS_SEED", 8)));
        if is_soak() {
            command.arg("--calm=900");
        }
        assert!(command.status().unwrap().success(), "the run has failed; its first line has the seed that repeats it");
    }
}
