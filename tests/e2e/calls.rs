//! Requests that the tests of the bucket and of ClickHouse send to a process, and waits for what it shows.

use crate::tokens::Token;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::time::{SystemTime, UNIX_EPOCH};
use testkit::DEADLINE;
use testkit::api_client::search_all;
use testkit::http_client::{HttpConnection, get, percent_encoded};
use testkit::outrigger_process::OutriggerProcess;

/// Waits until `holds`. A failure says which process was waited for.
#[track_caller]
pub(crate) fn eventually(process: &OutriggerProcess, awaited: &str, holds: impl FnMut() -> bool) {
    testkit::eventually(&format!("the process at {} has {awaited}", process.web), holds);
}

/// The number of log records that match now.
#[track_caller]
pub(crate) fn count(process: &OutriggerProcess, query: &str) -> usize {
    search_all(process.web, query).unwrap_or_else(|error| panic!("{error}\n{}", process.printed())).records.len()
}

/// The response to a `GET` of the API, which must succeed.
#[track_caller]
pub(crate) fn ask(process: &OutriggerProcess, target: &str) -> Value {
    let response = get(process.web, target, DEADLINE).unwrap();
    assert_eq!(response.status, 200, "{target}: {}\n{}", response.text(), process.printed());
    response.json().unwrap()
}

/// Sends OTLP as JSON to a path such as `/v1/metrics`, and expects a yes.
#[track_caller]
pub(crate) fn send_json(process: &OutriggerProcess, path: &str, request: &Value) {
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let headers = [("content-type", "application/json")];
    let response = connection.request("POST", path, &headers, request.to_string().as_bytes()).unwrap();
    assert_eq!(response.status, 200, "{}\n{}", response.text(), process.printed());
}

pub(crate) fn now_ns() -> u128 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos()
}

pub(crate) fn resource(service: &str) -> Value {
    json!({ "attributes": [{ "key": "service.name", "value": { "stringValue": service } }] })
}

/// A request with a record for each time and body.
pub(crate) fn logs_at<'b>(records: impl IntoIterator<Item = (u128, &'b str)>) -> Value {
    let records: Vec<Value> = records
        .into_iter()
        .map(|(time, body)| json!({ "timeUnixNano": time.to_string(), "body": { "stringValue": body } }))
        .collect();
    json!({ "resourceLogs": [{ "resource": resource("shop"), "scopeLogs": [{ "logRecords": records }] }] })
}

pub(crate) fn send_logs(process: &OutriggerProcess, bodies: &[&str]) {
    send_json(process, "/v1/logs", &logs_at(bodies.iter().map(|body| (now_ns(), *body))));
}

/// A request with the present value of a gauge.
pub(crate) fn gauge(name: &str, service: &str, value: u32) -> Value {
    let points = json!([{ "asInt": value.to_string(), "timeUnixNano": now_ns().to_string() }]);
    let metrics = json!([{ "name": name, "gauge": { "dataPoints": points } }]);
    json!({ "resourceMetrics": [{ "resource": resource(service), "scopeMetrics": [{ "metrics": metrics }] }] })
}

/// Posts a body, or gets the path if the body is `null`. Expects success.
#[track_caller]
pub(crate) fn call_as(at: SocketAddr, token: Option<&Token>, path: &str, body: &Value) -> Value {
    let (method, body) = if body.is_null() { ("GET", String::new()) } else { ("POST", body.to_string()) };
    let bearer = token.map(|token| format!("Bearer {}", token.secret));
    let mut headers = vec![("content-type", "application/json")];
    headers.extend(bearer.as_deref().map(|bearer| ("authorization", bearer)));
    let response = testkit::eventually(&format!("{path} is available"), || {
        let mut connection = HttpConnection::connect(at, DEADLINE).unwrap();
        let response = connection.request(method, path, &headers, body.as_bytes()).unwrap();
        // A delete is refused while a collector is behind.
        if response.status == 503 { Err(response.text()) } else { Ok(response) }
    });
    assert_eq!(response.status, 200, "{path}: {}", response.text());
    response.json().unwrap()
}

#[track_caller]
pub(crate) fn post(process: &OutriggerProcess, path: &str, body: &Value) -> Value {
    call_as(process.web, None, path, body)
}

/// The first value of a PromQL query; empty if there is none.
#[track_caller]
pub(crate) fn value(process: &OutriggerProcess, token: Option<&Token>, query: &str) -> String {
    let response =
        call_as(process.web, token, &format!("/api/v1/query?query={}", percent_encoded(query)), &Value::Null);
    response["data"]["result"][0]["value"][1].as_str().unwrap_or_default().to_owned()
}

pub(crate) fn bodies(response: &Value) -> Vec<String> {
    response["records"].as_array().unwrap().iter().map(|record| record["body"].as_str().unwrap().to_owned()).collect()
}

/// The names in `missing`, or `null` for a complete response.
pub(crate) fn missing(process: &OutriggerProcess) -> Value {
    let response = ask(process, "/api/v1/logs/search?limit=1");
    assert!(response["missing"].is_null() || response["cut_short"].is_string(), "{response}");
    response["missing"]
        .as_array()
        .map(|all| all.iter().map(|entry| entry["collector"].clone()).collect())
        .unwrap_or_default()
}

/// Waits until the process finds so many records, and says that nothing is missing.
#[track_caller]
pub(crate) fn finds(process: &OutriggerProcess, query: &str, records: usize) {
    let awaited = format!("found {records} records for {query:?}");
    eventually(process, &awaited, || missing(process).is_null() && count(process, query) == records);
}

/// Waits until the process lists a collector in this state.
#[track_caller]
pub(crate) fn sees(process: &OutriggerProcess, name: &str, state: &str) {
    eventually(process, &format!("seen {name} as {state}"), || {
        let listed = ask(process, "/api/v1/collectors")["collectors"].take();
        listed.as_array().unwrap().iter().any(|entry| entry["name"] == name && entry["state"] == state)
    });
}
