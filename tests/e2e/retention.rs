//! Retention by service, level and tenant, on records that were stored under another configuration.

mod held;

use crate::endings::balanced;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};
use testkit::DEADLINE;
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};

const RULES: &str = r#"  logs:
    head_age: 1s
    retention: 7d
    retention_rules:
      - { tenants: [lab], retention: 1h }
      - { levels: [trace, debug], retention: 3d }
      - { services: ["*gateway"], retention: 730d }
"#;

/// Sends one record for each service, level and age in days. Returns the response.
fn send(process: &OutriggerProcess, ages: &[u64]) -> Value {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let of_service = |service: &str| {
        let records: Vec<Value> = ages.iter().flat_map(|age| [(age, "debug"), (age, "info")]).map(|(age, level)| {
            let time = format!("{}000000000", now - age * 86_400);
            json!({ "timeUnixNano": time, "severityText": level, "body": { "stringValue": format!("{service} {level} {age}") } })
        }).collect();
        let resource = json!({ "attributes": [{ "key": "service.name", "value": { "stringValue": service } }] });
        json!({ "resource": resource, "scopeLogs": [{ "logRecords": records }] })
    };
    let body = json!({ "resourceLogs": [of_service("shop"), of_service("gateway")] }).to_string();
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    connection
        .request("POST", "/v1/logs", &[("content-type", "application/json")], body.as_bytes())
        .unwrap()
        .json()
        .unwrap()
}

#[track_caller]
fn wait_for(process: &mut OutriggerProcess, wanted: &[&str]) {
    let web = process.web;
    let mut found = BTreeSet::new();
    let waited = process.wait_until("expired the records", DEADLINE, || {
        let response = get(web, "/api/v1/logs/search?since=1000d&limit=100", DEADLINE)?.json()?;
        let records = response["records"].as_array().cloned().unwrap_or_default();
        found = records.iter().map(|record| record["body"].as_str().unwrap().to_owned()).collect();
        Ok(found == wanted.iter().map(|body| (*body).to_owned()).collect())
    });
    assert!(waited.is_ok(), "{found:?}\n{}", process.printed());
}

#[test]
fn new_rules_expire_stored_records_by_service_and_level() {
    let dir = tempfile::tempdir().unwrap();
    let plan = ProcessPlan::in_dir(dir.path()).with_small_heads();
    let mut process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    assert_eq!(send(&process, &[1, 5, 20]), json!({}));
    let web = process.web;
    process
        .wait_until("sealed the records", DEADLINE, || {
            Ok(get(web, "/api/v1/ingest", DEADLINE)?.json()?["parts"]["records"].as_u64() >= Some(12))
        })
        .unwrap();
    assert!(process.terminate(DEADLINE).unwrap().success());

    let plan = ProcessPlan { collector_yaml: RULES.to_owned(), ..plan };
    let mut process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let mut kept = vec![
        "shop debug 1",
        "shop info 1",
        "gateway debug 1",
        "gateway info 1",
        "shop info 5",
        "gateway info 5",
        "gateway info 20",
    ];
    wait_for(&mut process, &kept);
    // Only records that no rule would keep are rejected.
    assert_eq!(send(&process, &[700, 731])["partialSuccess"]["rejectedLogRecords"], "4");
    kept.push("gateway info 700");
    wait_for(&mut process, &kept);
    let account = balanced(&process);
    assert_eq!((account.received, account.stored), (20, 16));

    let mut doctor = Command::new(binary_path());
    let told =
        doctor.args(["doctor", "--url", &format!("http://{}", process.web)]).current_dir(dir.path()).output().unwrap();
    let told = String::from_utf8_lossy(&told.stdout);
    for line in [
        "logs: 3d for level trace or debug",
        "logs: 730d for service *gateway",
        "logs: 7d for all others",
        "spans: 30d",
    ] {
        assert!(told.contains(line), "{line} is not in {told}");
    }
    assert!(process.terminate(DEADLINE).unwrap().success());
}

#[test]
fn check_refuses_rules_that_apply_to_all_records_or_to_none() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("outrigger.yaml");
    let rules = ["levels: [debug], services: [shop], ", "", "levels: [loud], "];
    let rules = rules.map(|conditions| format!("      - {{ {conditions}retention: 9d }}\n")).concat();
    std::fs::write(&path, format!("collector:\n{RULES}{rules}")).unwrap();
    let output = Command::new(binary_path()).arg("check").arg("--config").arg(&path).output().unwrap();
    let told = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert_eq!(output.status.code(), Some(78), "{told}");
    for mistake in ["3 errors", "retention_rules[1] matches all its records first", "has no condition", "[5].levels[0]"]
    {
        assert!(told.contains(mistake), "{mistake} is not in {told}");
    }
}

#[test]
fn a_failed_trace_is_kept_whole_although_its_spans_are_in_several_parts() {
    let dir = tempfile::tempdir().unwrap();
    let with = |keys: &str| ProcessPlan {
        collector_yaml: format!("  traces: {{ head_age: 1s{keys} }}\n"),
        ..ProcessPlan::in_dir(dir.path())
    };
    let mut process = OutriggerProcess::start_accepting(&with(""), DEADLINE).unwrap();
    // Parts end at midnight.
    let midnight = (SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() / 86_400 - 10) * 86_400;
    let span = |(name, trace, second, status): (&str, u8, u64, u8)| {
        let time = format!("{second}000000000");
        let trace = format!("{trace:032x}");
        let id = format!("{second:016x}");
        json!({ "name": name, "traceId": trace, "spanId": id, "startTimeUnixNano": time, "endTimeUnixNano": time, "status": { "code": status } })
    };
    let spans = [
        ("parent", 1, midnight - 5, 0),
        ("healthy parent", 2, midnight - 4, 0),
        ("failed", 1, midnight + 1, 2),
        ("healthy child", 2, midnight + 2, 1),
        ("child", 1, midnight + 3, 0),
        ("too old", 3, midnight - 15 * 86_400, 2),
    ];
    let body = json!({ "resourceSpans": [{ "scopeSpans": [{ "spans": spans.map(span) }] }] }).to_string();
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    connection.request("POST", "/v1/traces", &[("content-type", "application/json")], body.as_bytes()).unwrap();
    let wait_for = |process: &mut OutriggerProcess, wanted: &[&str]| {
        let web = process.web;
        let mut names = Vec::new();
        let waited = process.wait_until("kept these spans", DEADLINE, || {
            let found = get(web, "/api/v1/spans/search?since=100d", DEADLINE)?.json()?;
            names = found["records"].as_array().into_iter().flatten().map(|span| span["name"].clone()).collect();
            Ok(names == wanted)
        });
        assert!(waited.is_ok(), "{names:?}");
    };
    wait_for(&mut process, &["child", "healthy child", "failed", "healthy parent", "parent", "too old"]);
    let log = dir.path().join("outrigger.log");
    process
        .wait_until("sealed the spans", DEADLINE, || {
            Ok(std::fs::read_to_string(&log)?.contains("written to parts signal=spans"))
        })
        .unwrap();
    // Each start examines the parts anew.
    for _ in 0..2 {
        assert!(process.terminate(DEADLINE).unwrap().success());
        let plan = with(", retention: 7d, retention_rules: [{ levels: [error], retention: 20d }]");
        process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        wait_for(&mut process, &["child", "failed", "parent"]);
    }
}
