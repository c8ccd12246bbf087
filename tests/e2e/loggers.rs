//! What real loggers print, as a real OpenTelemetry Collector sent it from the kubelet's files (tests/real-input/loggers).
//!
//! The requests are replayed with other times: the successes throughout the last two hours, the failures in the last minutes.

use crate::endings::{balanced, stopped_cleanly};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::time::{SystemTime, UNIX_EPOCH};
use testkit::DEADLINE;
use testkit::api_client::search_all;
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use tests::environment::repository;

const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const FAILED: &str = "payment \"card\" failed for order 4711 <결제>";
/// How often the two failures of each logger are sent.
const ROUNDS: usize = 10;

/// Each logger is a Deployment.
fn loggers() -> BTreeSet<String> {
    let pods = repository().join("tests/real-input/loggers/pods").read_dir().unwrap();
    let name = |folder: String| folder.strip_prefix("shop_").unwrap().split_once("-7d9f8b6c5-").unwrap().0.to_owned();
    pods.map(|pod| name(pod.unwrap().file_name().into_string().unwrap())).collect()
}

/// The recorded resources with the records that `is_wanted` accepts, each once for every age in seconds.
fn request(is_wanted: impl Fn(&str) -> bool, ages: &[u64]) -> Value {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let mut resources = Vec::new();
    let requests = fs::read_to_string(repository().join("tests/real-input/loggers/collector-requests.jsonl")).unwrap();
    for line in requests.lines() {
        resources.append(serde_json::from_str::<Value>(line).unwrap()["resourceLogs"].as_array_mut().unwrap());
    }
    for scope in resources.iter_mut().flat_map(|resource| resource["scopeLogs"].as_array_mut().unwrap()) {
        let records = scope["logRecords"].as_array().unwrap().iter();
        let wanted = records.filter(|record| is_wanted(record["body"]["stringValue"].as_str().unwrap()));
        let at = |record: &Value, age: u64| {
            let mut record = record.clone();
            record["timeUnixNano"] = json!(format!("{}000000000", now - age));
            record["observedTimeUnixNano"] = record["timeUnixNano"].clone();
            record
        };
        scope["logRecords"] = wanted.flat_map(|record| ages.iter().map(move |age| at(record, *age))).collect();
    }
    json!({ "resourceLogs": resources })
}

#[track_caller]
fn send(process: &OutriggerProcess, path: &str, request: &Value) {
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let response =
        connection.request("POST", path, &[("content-type", "application/json")], request.to_string().as_bytes());
    assert_eq!(response.unwrap().text(), "{}");
}

fn collect_services(records: &Value) -> BTreeSet<String> {
    records.as_array().unwrap().iter().map(|record| record["service"].as_str().unwrap().to_owned()).collect()
}

#[track_caller]
fn check_results(process: &OutriggerProcess) {
    let found = |query: &str| Value::from(search_all(process.web, query).unwrap().records);
    let ask = |target: &str| get(process.web, target, DEADLINE).unwrap().json().unwrap();
    let all_but = |is_other: &dyn Fn(&str) -> bool| -> BTreeSet<String> {
        loggers().into_iter().filter(|name| !is_other(name)).collect()
    };
    let is_plain = |name: &str| name.ends_with("-text") || name == "nginx-combined";
    let is_access_log = |name: &str| name.starts_with("nginx") || name.starts_with("lograge");

    let errors = found("level:error k8s.namespace.name=shop k8s.node.name=node-1");
    assert_eq!(collect_services(&errors), loggers());
    assert_eq!(errors.as_array().unwrap().len(), loggers().len() * 2 * ROUNDS);
    let findings = ask("/api/v1/findings?since=1h&limit=50");
    assert_eq!(collect_services(&findings["patterns"]), loggers(), "{findings}");
    for finding in findings["patterns"].as_array().unwrap() {
        let records = found(finding["q"].as_str().unwrap());
        assert_eq!(finding["records"], records.as_array().unwrap().len(), "{}", finding["q"]);
    }
    let of_zap = findings["patterns"].as_array().unwrap().iter().find(|finding| finding["service"] == "zap").unwrap();
    assert_eq!(of_zap["pattern"], FAILED.replace("4711", "<_>"));

    let with_message = found(&format!("message={}", json!(FAILED)));
    // These two append the error to the message.
    let appends = |name: &str| ["winston", "log4j-google"].contains(&name);
    assert_eq!(
        collect_services(&with_message),
        all_but(&|name| is_plain(name) || is_access_log(name) || appends(name))
    );
    assert!(
        with_message.as_array().unwrap().iter().all(|record| record["message"] == FAILED && record["body"] != FAILED)
    );
    assert_eq!(
        collect_services(&found("exception.message=\"card expired\"")),
        all_but(&|name| name.starts_with("nginx") || ["klog-text", "rails-text"].contains(&name))
    );
    let trace = ask(&format!("/api/v1/traces/{TRACE}"));
    assert_eq!(collect_services(&trace["logs"]), all_but(&is_plain), "{}", trace["trace"]);

    // The agent joined a line that the runtime had split, and the lines of stack traces.
    assert_eq!(
        collect_services(&found("level:warn message:\"basket is large\" body.basket:article")),
        BTreeSet::from(["pino".to_owned()])
    );
    let joined = collect_services(&found("level:error body:/(?s)failed.*\\n.*card expired/"));
    assert_eq!(joined, ["log4j-text", "logback-text", "python-text"].map(str::to_owned).into());
    // The event of a pod belongs to that pod's service.
    assert_eq!(found("service=pino level:warn Back-off").as_array().unwrap().len(), ROUNDS);
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn the_errors_of_every_logger_are_found_in_memory_after_a_replay_and_in_parts() {
        let dir = tempfile::tempdir().unwrap();
        let plan = ProcessPlan::in_dir(dir.path());
        let process = OutriggerProcess::start_accepting(&plan.clone().without_sealing(), DEADLINE).unwrap();
        let is_success = |body: &str| body.contains("order accepted") || body.contains("/pay/1");
        send(&process, "/v1/logs", &request(is_success, &(1..24).map(|step| step * 300).collect::<Vec<_>>()));
        send(
            &process,
            "/v1/logs",
            &request(|body| !is_success(body), &(0..ROUNDS as u64).map(|round| 60 + round * 5).collect::<Vec<_>>()),
        );
        let start = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos().to_string();
        let span = json!({ "traceId": TRACE, "spanId": "00f067aa0ba902b7", "name": "pay", "startTimeUnixNano": start, "endTimeUnixNano": start });
        send(&process, "/v1/traces", &json!({ "resourceSpans": [{ "scopeSpans": [{ "spans": [span] }] }] }));
        crate::endings::balanced_spans(&process);
        check_results(&process);
        process.kill().unwrap();

        let mut process = OutriggerProcess::start_accepting(&plan.clone().without_sealing(), DEADLINE).unwrap();
        process.wait_replayed(DEADLINE).unwrap();
        check_results(&process);
        process.kill().unwrap();

        let mut process = OutriggerProcess::start_accepting(&plan.with_small_heads(), DEADLINE).unwrap();
        process.wait_replayed(DEADLINE).unwrap();
        let web = process.web;
        process
            .wait_until("sealed its head", DEADLINE, || {
                Ok(get(web, "/metrics", DEADLINE)?.text().contains("outrigger_head_records{signal=\"logs\"} 0\n"))
            })
            .unwrap();
        balanced(&process);
        check_results(&process);
        stopped_cleanly(process);
    }
}
