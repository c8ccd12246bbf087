//! The series that rules record take the way of all samples.

use super::silences::read;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};
use testkit::http_client::{HttpConnection, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually};

const RULES: &str = "groups:
  - name: recorded
    interval: 1s
    rules:
      - { record: clock, expr: time() }
      - { record: lag, expr: time() - clock }
      - { record: 'took:sum', expr: sum(took) }
";

fn plan(dir: &Path, more_yaml: &str) -> ProcessPlan {
    let path = dir.join("rules.yml");
    fs::write(&path, RULES).unwrap();
    let collector_yaml = format!("  rules: {{ files: [{}] }}\n  {more_yaml}\n", json!(path));
    ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir) }.with_fast_timers()
}

/// The result of an instant query.
fn ask(process: &OutriggerProcess, query: &str) -> Value {
    read(process.web, &format!("/api/v1/query?query={}", percent_encoded(query)))["data"]["result"].take()
}

/// Sends a native histogram with a gap between its buckets, and negative ones.
fn send_histogram(process: &OutriggerProcess) {
    let nanos = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos().to_string();
    let point = json!({
        "timeUnixNano": nanos, "scale": 2, "count": "10", "sum": 12.5, "zeroCount": "1",
        "positive": { "offset": -3, "bucketCounts": ["1", "2", "0", "0", "3"] },
        "negative": { "offset": 4, "bucketCounts": ["3"] },
    });
    let metric =
        json!({ "name": "took", "exponentialHistogram": { "aggregationTemporality": 2, "dataPoints": [point] } });
    let body = json!({ "resourceMetrics": [{ "scopeMetrics": [{ "metrics": [metric] }] }] }).to_string();
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let response =
        connection.request("POST", "/v1/metrics", &[("content-type", "application/json")], body.as_bytes()).unwrap();
    assert_eq!(response.status, 200, "{}", response.text());
}

/// `store_yaml` has further lines of the collector's section.
pub(crate) fn check_kill(store_yaml: &str) {
    let dir = tempfile::tempdir().unwrap();
    let plan = plan(dir.path(), store_yaml);
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    send_histogram(&process);
    let histogram = eventually("the histogram is recorded", || ask(&process, "took:sum").get(0).cloned());
    assert_eq!(histogram["histogram"][1], ask(&process, "took")[0]["histogram"][1]);
    let samples = eventually("three samples", || {
        ask(&process, "clock[5m]")[0]["values"].as_array().filter(|samples| samples.len() >= 3).cloned()
    });
    process.kill().unwrap();

    fs::write(dir.path().join("rules.yml"), "groups: []").unwrap();
    let mut process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    process.wait_replayed(DEADLINE).unwrap();
    eventually("the samples are back", || {
        let found = ask(&process, "clock[5m]");
        if found[0]["values"].as_array().is_some_and(|all| all.starts_with(&samples)) {
            Ok(())
        } else {
            Err(found.to_string())
        }
    });
    assert_eq!(ask(&process, "last_over_time(took:sum[5m])")[0]["histogram"][1], histogram["histogram"][1]);
    assert_eq!(ask(&process, "max_over_time(lag[5m])")[0]["value"][1], "0", "a rule sees the rule before it");
}

#[test]
fn recorded_series_survive_a_kill() {
    check_kill("");
}

#[test]
fn recorded_series_are_counted_and_not_forwarded() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let central = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dirs[0].path()), DEADLINE).unwrap();
    let forward = format!("forward: [{{ name: central, endpoint: \"http://{}\" }}]", central.otlp_http);
    let edge = OutriggerProcess::start_accepting(&plan(dirs[1].path(), &forward), DEADLINE).unwrap();
    eventually("a sample is recorded", || ask(&edge, "clock").get(0).cloned());
    send_histogram(&edge);
    eventually("a later request is forwarded", || ask(&central, "took").get(0).cloned());
    assert_eq!(ask(&central, "clock"), json!([]));
    let ledger = read(edge.web, "/api/v1/ingest").to_string();
    assert!(ledger.contains(r#""received_by_protocol":{"otlp":1,"rule":"#), "{ledger}");
}
