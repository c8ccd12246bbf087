//! Alerts on logs: silence, backlogs, groups of mixed types, and Loki's rule files.

use super::*;

/// Starts a collector with one group of rules, which are evaluated every second.
fn start(dir: &Path, rules: &str) -> OutriggerProcess {
    let path = dir.join("rules.yml");
    fs::write(&path, format!("groups:\n  - name: g\n    interval: 1s\n    rules:{rules}")).unwrap();
    let plan = ProcessPlan {
        collector_yaml: format!("  rules: {}\n", json!({ "files": [path] })),
        ..ProcessPlan::in_dir(dir)
    };
    OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap()
}

/// Sends lines of a service, each with its age in seconds and the value of its attribute `code`.
fn send(process: &OutriggerProcess, service: &str, lines: &[(&str, u64, Value)]) {
    let resource = json!({ "attributes": [{ "key": "service.name", "value": { "stringValue": service } }] });
    let records: Value = lines.iter().map(|(line, age, code)| {
        let time = SystemTime::now().duration_since(UNIX_EPOCH).unwrap() - Duration::from_secs(*age);
        let code = if code.is_string() { json!({ "stringValue": code }) } else { json!({ "intValue": code }) };
        json!({ "timeUnixNano": time.as_nanos().to_string(), "body": { "stringValue": line }, "attributes": [{ "key": "code", "value": code }] })
    }).collect();
    let body =
        json!({ "resourceLogs": [{ "resource": resource, "scopeLogs": [{ "logRecords": records }] }] }).to_string();
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let response = connection.request("POST", "/v1/logs", &[("content-type", "application/json")], body.as_bytes());
    assert_eq!(response.unwrap().status, 200);
}

/// The summaries of the firing alerts.
fn firing(process: &OutriggerProcess) -> Vec<String> {
    let alerts = get(process.web, "/api/v1/alerts", DEADLINE).unwrap().json().unwrap()["data"]["alerts"].take();
    let alerts = alerts.as_array().unwrap().iter().filter(|alert| alert["state"] == "firing");
    let mut summaries: Vec<_> =
        alerts.map(|alert| alert["annotations"]["summary"].as_str().unwrap().to_owned()).collect();
    summaries.sort();
    summaries
}

#[track_caller]
fn wait_for(process: &OutriggerProcess, wanted: &[&str]) {
    eventually("these alerts fire", || {
        Some(firing(process)).filter(|found| found == wanted).ok_or_else(|| firing(process))
    });
}

#[test]
fn a_search_fires_without_records_and_for_a_group_that_has_fallen_silent() {
    const RULES: &str = r#"
      - alert: Few
        search: service=a | stats count() as n | where n < 2
        annotations: { summary: "few: {{ $value }}" }
      - alert: Silent
        search: beat | stats avg(code), count() as n by service | where n == 0
        window: 1m
        annotations: { summary: "silent: {{ $labels.service }}" }
      - { record: "beats:count", search: "beat | stats count() by service", window: 1m }
      - { alert: Recorded, expr: "beats:count == 0", annotations: { summary: "recorded: {{ $labels.service }}" } }
"#;
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), RULES);
    wait_for(&process, &["few: 0"]);
    send(&process, "a", &[("beat", 0, json!(1)), ("beat", 0, json!(2))]);
    send(&process, "b", &[("beat", 56, json!(1))]);
    wait_for(&process, &["recorded: b", "silent: b"]);
    // The stored records tell a new process which groups there were.
    assert!(process.terminate(DEADLINE).unwrap().success());
    let process = start(dir.path(), &RULES.replace("silent:", "still silent:"));
    wait_for(&process, &["recorded: b", "still silent: b"]);
    send(&process, "b", &[("beat", 0, json!(1))]);
    send(&process, "backlog", &[("beat", 600, json!(1))]);
    wait_for(&process, &["recorded: backlog", "still silent: backlog"]);
}

#[test]
fn a_backlog_fires_only_if_one_of_its_own_windows_exceeds_the_threshold() {
    const RULES: &str = r#"
      - alert: Errors
        search: failed | stats count() as n by service | where n > 10
        window: 1m
        annotations: { summary: "{{ $labels.service }}: {{ $value }}" }
      - { alert: Pattern, search: 'failed | patterns | where count > 10', window: 1m, annotations: { summary: pattern } }
      - { alert: Running, expr: vector(1), annotations: { summary: running } }
"#;
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), RULES);
    wait_for(&process, &["running"]);
    send(&process, "steady", &(1..=60).map(|minute| ("failed", minute * 60 + 5, json!(1))).collect::<Vec<_>>());
    send(&process, "burst", &(0..12).map(|code| ("failed", 1_800, json!(code))).collect::<Vec<_>>());
    wait_for(&process, &["burst: 12", "pattern", "running"]);
}

#[test]
fn a_number_and_the_same_number_as_text_are_one_group() {
    const RULES: &str = r#"
      - alert: Codes
        search: "* | stats count() as n by code | where n > 2"
        annotations: { summary: "{{ $labels.code }}: {{ $value }}" }
"#;
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), RULES);
    send(&process, "a", &[json!(500), json!("500"), json!(500), json!("500"), json!(404)].map(|code| ("x", 0, code)));
    wait_for(&process, &["500: 4"]);
}

#[test]
fn a_rule_file_of_loki_is_checked_run_and_tested_on_the_past() {
    const RULES: &str = r#"
      - alert: ErrorShare
        expr: |
          sum by (service_name) (rate({service_name=~"c.+"} |= "error" [5m]))
            /
          sum by (service_name) (rate({service_name=~"c.+"}[5m]))
            > 0.05
        for: 1s
        annotations: { summary: "{{ $labels.service_name }}: {{ $value | humanizePercentage }}" }
      - record: cart:lines:count5m
        expr: sum(count_over_time({service_name="cart"}[5m]))
      - { alert: Lines, expr: "cart:lines:count5m > 3", annotations: { summary: "{{ $value }} lines" } }
      - { alert: Gone, expr: 'absent_over_time({service_name="pay"}[5m])', annotations: { summary: "no {{ $labels.service_name }}" } }
"#;
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), RULES);
    send(&process, "cart", &["error", "a", "b", "c"].map(|line| (line, 30, json!(1))));
    send(&process, "checkout", &[("fine", 30, json!(1))]);
    wait_for(&process, &["4 lines", "cart: 25%", "no pay"]);
    let mut check = Command::new(binary_path());
    check
        .args(["check", "--since", "10m", "--url", &format!("http://{}", process.web)])
        .arg(dir.path().join("rules.yml"));
    let checked = check.output().unwrap();
    let told = String::from_utf8_lossy(&[checked.stdout, checked.stderr].concat()).into_owned();
    assert!(checked.status.success() && told.contains("ErrorShare (group g): 1 fired"), "{told}");
}
