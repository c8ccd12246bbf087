//! Rules count a sampled record as the number of records that it stands for.

use super::silences::{call, read};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually};

/// Each rule is named after the value that it must have.
const RULES: &str = r#"groups:
  - name: sampled
    interval: 1s
    rules:
      - { alert: Count1150, search: 'service=shop | stats count() as n | where n > 500' }
      - { alert: Grouped1150, search: '* | stats count() as n by service | where n > 500' }
      - { alert: Chosen1150, search: '* | fields service | stats count() as n by service | where n > 500' }
      - { alert: Parsed1150, search: 'service=shop | parse logfmt | where items>0 | stats count() as n' }
      - { alert: Top1150, search: '* | top 1 by service' }
      - { alert: Patterns1150, search: 'service=shop | patterns | where count > 500' }
      - { alert: Sum2600, search: 'service=shop | stats sum(body.items)' }
      - { alert: Rate2.3, search: 'service=shop | stats rate()', window: 500s }
      - { alert: Max5, search: 'service=shop | stats max(body.items)' }
      - { alert: Unsampled300, search: service=bank }
      - { alert: Spans130, signal: traces, search: 'service=shop | stats count() as n by name | where n > 100' }
      - { alert: Lines1150, expr: 'sum by (service_name) (count_over_time({service_name=~".+"}[5m])) > 500' }
      - { alert: LineRate2.3, expr: 'sum(rate({service_name="shop"} |= "paid" [500s]))' }
      - { alert: LineSum2600, expr: 'sum(sum_over_time({service_name="shop"} | logfmt | unwrap items [5m]))' }
"#;
const RULE_COUNT: usize = 14;

fn post(process: &OutriggerProcess, path: &str, body: &Value) {
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let headers = [("content-type", "application/json")];
    let response = connection.request("POST", path, &headers, body.to_string().as_bytes()).unwrap();
    assert_eq!(response.status, 200, "{}", response.text());
}

fn resource(service: &str) -> Value {
    json!({ "attributes": [{ "key": "service.name", "value": { "stringValue": service } }] })
}

/// A time that the last steps of a backtest have in their windows.
fn moments_ago() -> String {
    (SystemTime::now().duration_since(UNIX_EPOCH).unwrap() - Duration::from_secs(20)).as_nanos().to_string()
}

/// Sends lines as another collector forwards them. Each kind has its count, its rate and its items.
fn send_lines(process: &OutriggerProcess, service: &str, kinds: &[(usize, f64, u32)]) {
    let nanos = moments_ago();
    let mut records = Vec::new();
    for (count, rate, items) in kinds {
        let mut record = json!({ "timeUnixNano": nanos, "body": { "stringValue": format!("msg=paid items={items}") } });
        if *rate > 1.0 {
            record["attributes"] = json!([{ "key": "outrigger.sample_rate", "value": { "doubleValue": rate } }]);
        }
        records.extend(vec![record; *count]);
    }
    let of_service = json!({ "resource": resource(service), "scopeLogs": [{ "logRecords": records }] });
    post(process, "/v1/logs", &json!({ "resourceLogs": [of_service] }));
}

/// Sends ten spans that are all kept, and thirty that stand for four each.
fn send_spans(process: &OutriggerProcess) {
    let nanos = moments_ago();
    let spans = (1..=40).map(|number| {
        let state = if number <= 10 { String::new() } else { format!("shop=1,ot=rv:{number:014x};th:c") };
        json!({
            "traceId": format!("{number:032x}"), "spanId": "1".repeat(16), "name": "pay", "traceState": state,
            "startTimeUnixNano": nanos, "endTimeUnixNano": nanos,
        })
    });
    let of_shop = json!({ "resource": resource("shop"), "scopeSpans": [{ "spans": Vec::from_iter(spans) }] });
    post(process, "/v1/traces", &json!({ "resourceSpans": [of_shop] }));
}

/// The alerts whose value is not the one in their name.
fn wrong_values(alerts: &[Value]) -> BTreeMap<String, f64> {
    let mut wrong = BTreeMap::new();
    for alert in alerts {
        let name = alert["labels"]["alertname"].as_str().unwrap();
        let want: f64 = name.trim_start_matches(char::is_alphabetic).parse().unwrap();
        let value: f64 = alert["value"].as_str().unwrap().parse().unwrap();
        if (value - want).abs() > 0.01 {
            wrong.insert(name.to_owned(), value);
        }
    }
    wrong
}

/// The collector has no ingestion rules of its own. `store_yaml` has further lines of its section.
pub(crate) fn check_weights(store_yaml: &str) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("alerts.yml");
    let collector_yaml = format!("  rules: {{ files: [{}], interval: 1s }}\n  {store_yaml}\n", json!(path));
    let plan = ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) }.with_fast_timers();
    fs::write(&path, "groups: []").unwrap();
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    send_lines(&process, "shop", &[(100, 10.0, 2), (30, 100.0 / 30.0, 5), (50, 1.0, 2)]);
    send_lines(&process, "bank", &[(300, 1.0, 1)]);
    send_spans(&process);
    // After a stop, the records are in parts or in the database.
    assert!(process.terminate(DEADLINE).unwrap().success());
    fs::write(&path, RULES).unwrap();
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let saved = json!({ "name": "Saved1150", "signal": "logs", "q": "service=shop", "above": 500 });
    assert_eq!(call(process.web, None, "/api/v1/rules/saved/add", &saved).0, 200);

    let alerts = eventually("an alert of each rule", || {
        let alerts = read(process.web, "/api/v1/alerts")["data"]["alerts"].as_array()?.clone();
        (alerts.len() == RULE_COUNT + 1).then_some(alerts)
    });
    assert_eq!(wrong_values(&alerts), BTreeMap::new());

    // A backtest reaches the same values.
    let files = json!([{ "name": "alerts.yml", "text": RULES }]);
    let mut alerts = Vec::new();
    // A slow backtest answers with some of the rules.
    while alerts.len() < RULE_COUNT {
        let request = json!({ "files": files, "since": "1m", "first": alerts.len() });
        let (status, checked) = call(process.web, None, "/api/v1/rules/check", &request);
        assert!(status == 200 && checked["rules"][0].is_object(), "{checked}");
        for rule in checked["rules"].as_array().unwrap() {
            let mut alert = rule["alerts"].as_array().unwrap().last().unwrap_or_else(|| panic!("{rule}")).clone();
            alert["labels"]["alertname"] = rule["name"].clone();
            alerts.push(alert);
        }
    }
    assert_eq!(wrong_values(&alerts), BTreeMap::new());
}

#[test]
fn rules_count_sampled_records_by_their_weights() {
    check_weights("");
}
