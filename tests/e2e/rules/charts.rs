//! What users make of a chart: a panel of a dashboard, and a saved rule.

use super::silences::{call, command, each, plan, read, wait_for};
use super::{send, send_errors};
use serde_json::{Value, json};
use std::fs;
use std::process::Command;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use testkit::DEADLINE;
use testkit::http_client::{HttpConnection, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};

const ORDERS: &str = "name: Orders
panels:
  - { title: Gifts, language: logs, kind: table, query: 'level>=error order.type:gift | stats count() by service' }
  - { title: Patterns, language: logs, kind: patterns }
";

fn names(process: &OutriggerProcess) -> Value {
    each(&read(process.web, "/api/v1/dashboards")["dashboards"], |dashboard| {
        dashboard["name"].as_str().unwrap().to_owned()
    })
}

#[test]
fn a_dashboard_is_applied_provisioned_exported_and_kept_across_a_kill() {
    let dir = tempfile::tempdir().unwrap();
    let folder = dir.path().join("provisioned");
    fs::create_dir(&folder).unwrap();
    let collector_yaml = format!("  dashboards: {}\n", json!({ "folder": folder }));
    let plan = ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) }.with_fast_timers();
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let file = dir.path().join("orders.yaml");
    fs::write(&file, ORDERS).unwrap();
    assert_eq!(command(&process, &["dashboards", "apply", file.to_str().unwrap()]), "Orders: created");
    fs::write(folder.join("broken.yaml"), "name: [").unwrap();
    fs::write(folder.join("team.yaml"), "name: Team").unwrap();
    wait_for(&json!(["Orders", "Team"]), || names(&process));
    assert!(read(process.web, "/api/v1/dashboards")["problems"][0].as_str().unwrap().starts_with("broken.yaml:"));

    // The translated query counts what the search counts.
    send_errors(&process, &["gift", "Gift_card", "gifts", "book"].map(|kind| (kind, Duration::from_secs(5))));
    let exported: Value =
        serde_json::from_str(&command(&process, &["dashboards", "export", "Orders", "--format", "grafana"])).unwrap();
    assert_eq!(exported["panels"][1]["type"], "text");
    let logql = exported["panels"][0]["targets"][0]["expr"].as_str().unwrap().replace("$__range", "1h");
    let translated = format!("/loki/api/v1/query?query={}", percent_encoded(&logql));
    wait_for(&json!("2"), || read(process.web, &translated)["data"]["result"][0]["value"][1].clone());
    let search = format!("/api/v1/logs/query?q={}", percent_encoded("level>=error order.type:gift | stats count()"));
    assert_eq!(read(process.web, &search)["rows"], json!([[2]]));

    // Only a request that accepts an older result gets one.
    let shared = || {
        let mut connection = HttpConnection::connect(process.web, DEADLINE).unwrap();
        connection.request("GET", &search, &[("x-outrigger-max-age", "60")], &[]).unwrap().json().unwrap()
    };
    let first = shared();
    send_errors(&process, &[("gift", Duration::from_secs(5))]);
    wait_for(&json!([[3]]), || read(process.web, &search)["rows"].clone());
    assert_eq!(shared(), first);

    let mut connection = HttpConnection::connect(process.web, DEADLINE).unwrap();
    let view = json!({ "name": "gifts", "path": "/ui/logs?q=gift" }).to_string();
    let saved = connection.request("POST", "/api/v1/views", &[("content-type", "application/json")], view.as_bytes());
    assert_eq!(saved.unwrap().status, 200);

    process.kill().unwrap();
    let checked = Command::new(binary_path()).args(["data", "check"]).arg(&plan.data_dir).output().unwrap();
    let report = String::from_utf8_lossy(&checked.stdout);
    assert!(report.contains("dashboards: intact; entries: 1\nviews: intact; entries: 1\n"), "{report}");
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    assert!(command(&process, &["dashboards", "show", "Orders"]).contains("order.type:gift"));
    command(&process, &["dashboards", "delete", "Orders"]);
    wait_for(&json!(["Team"]), || names(&process));
}

/// Sends a record for each combination of a service, a level, an attribute and a body, each of which may be missing.
fn send_combinations(process: &OutriggerProcess) -> usize {
    let text = |key: &str, value: &str| json!({ "key": key, "value": { "stringValue": value } });
    let nanos = (SystemTime::now().duration_since(UNIX_EPOCH).unwrap() - Duration::from_secs(5)).as_nanos().to_string();
    let mut records = Vec::new();
    for severity in [0, 9, 17] {
        for attributes in [vec![], vec![text("user", "anna")], vec![text("user", "jun"), text("size", "7")]] {
            for body in ["paid late", r#"{"code":503,"user":"anna"}"#, r#"{"code":200}"#] {
                let body = json!({ "stringValue": body });
                records.push(
                    json!({ "timeUnixNano": nanos, "severityNumber": severity, "attributes": attributes, "body": body }),
                );
            }
        }
    }
    let resources = [
        vec![],
        vec![text("service.name", "cart"), text("k8s.namespace.name", "shop")],
        vec![text("service.name", "cart"), text("k8s.namespace.name", "admin")],
        vec![text("service.name", "mail")],
    ];
    let count = resources.len() * records.len();
    let logs =
        resources.map(|all| json!({ "resource": { "attributes": all }, "scopeLogs": [{ "logRecords": records }] }));
    let body = json!({ "resourceLogs": logs }).to_string();
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let response = connection.request("POST", "/v1/logs", &[("content-type", "application/json")], body.as_bytes());
    assert_eq!(response.unwrap().status, 200);
    count
}

/// The last column of a search's rows, sorted.
fn searched_values(process: &OutriggerProcess, query: &str) -> Vec<String> {
    let result = read(process.web, &format!("/api/v1/logs/query?q={}", percent_encoded(query)));
    let rows = result["rows"].as_array().unwrap();
    let mut values: Vec<String> = rows.iter().map(|row| row.as_array().unwrap().last().unwrap().to_string()).collect();
    values.sort();
    values
}

#[test]
fn exported_searches_of_logs_give_the_results_of_their_panels() {
    const QUERIES: [&str; 12] = [
        "NOT level:* | stats count()",
        "level:* NOT user:* | stats count() by level",
        "NOT service:* | stats count()",
        "service:* level>=warn | stats count() by service",
        "service:cart.shop | stats count()",
        "NOT service:cart.shop | stats count()",
        "service=cart.admin OR user=jun | stats count()",
        "user=anna body.code>=500 | stats count()",
        "late NOT (service=mail OR level=error) | stats count() by user",
        "size>5 | stats max(size) by service",
        "* | top 5 user",
        "service=cart | top 5 level",
    ];
    let dir = tempfile::tempdir().unwrap();
    let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
    let count = send_combinations(&process);
    wait_for(&json!([count.to_string()]), || json!(searched_values(&process, "* | stats count()")));
    let panels = QUERIES.map(|query| json!({ "title": query, "language": "logs", "kind": "table", "query": query }));
    let file = dir.path().join("all.yaml");
    fs::write(&file, json!({ "name": "All", "panels": panels }).to_string()).unwrap();
    command(&process, &["dashboards", "apply", file.to_str().unwrap()]);
    let exported: Value =
        serde_json::from_str(&command(&process, &["dashboards", "export", "All", "--format", "grafana"])).unwrap();
    for (index, query) in QUERIES.into_iter().enumerate() {
        let logql = exported["panels"][index]["targets"][0]["expr"].as_str().expect(query).replace("$__range", "1h");
        let result = read(process.web, &format!("/loki/api/v1/query?query={}", percent_encoded(&logql)));
        let series = result["data"]["result"].as_array().unwrap();
        let mut values: Vec<&str> = series.iter().map(|series| series["value"][1].as_str().unwrap()).collect();
        values.sort_unstable();
        assert_eq!(values, searched_values(&process, query), "{query} as {logql}");
    }
}

#[test]
fn saved_rules_fire_on_promql_and_on_a_statistic_with_an_alert_for_each_group() {
    let dir = tempfile::tempdir().unwrap();
    let process = OutriggerProcess::start_accepting(&plan(dir.path(), json!({})), DEADLINE).unwrap();
    send(&process, 3);
    let kinds: Vec<String> = (10..25).map(|number| format!("type{number}")).collect();
    send_errors(&process, &kinds.iter().map(|kind| (kind.as_str(), Duration::from_secs(5))).collect::<Vec<_>>());
    let rules = [
        json!({ "name": "Long", "signal": "metrics", "q": "queue_length", "above": 5 }),
        json!({ "name": "Short", "signal": "metrics", "q": "queue_length / 10", "below": 0.5, "unit": "ratio", "environment": "qa" }),
        json!({ "name": "Types", "signal": "logs", "q": "* | stats count() by order.type", "above": 0 }),
    ];
    for rule in &rules {
        let (status, response) = call(process.web, None, "/api/v1/rules/saved/add", rule);
        assert_eq!(status, 200, "{response}");
    }
    let mut want: Vec<String> =
        kinds.iter().map(|kind| format!("{kind}: The value is 1, above the threshold of 0")).collect();
    want.insert(0, "qa: The value is 30%, below the threshold of 50%".to_owned());
    wait_for(&json!(want), || {
        each(&read(process.web, "/api/v1/alerts")["data"]["alerts"], |alert| {
            let subject = alert["labels"]["order_type"].as_str().or(alert["labels"]["environment"].as_str());
            format!("{}: {}", subject.unwrap_or_default(), alert["annotations"]["summary"].as_str().unwrap_or_default())
        })
    });
}

#[test]
fn a_saved_rule_with_too_many_groups_alerts_on_the_worst_and_counts_the_others() {
    let dir = tempfile::tempdir().unwrap();
    let process = OutriggerProcess::start_accepting(&plan(dir.path(), json!({})), DEADLINE).unwrap();
    // The worst group comes last by name.
    let mut kinds: Vec<String> = (0..1_200).map(|number| format!("type{number}")).collect();
    kinds.extend(vec!["worst".to_owned(); 3]);
    send_errors(&process, &kinds.iter().map(|kind| (kind.as_str(), Duration::from_secs(5))).collect::<Vec<_>>());
    let rule = json!({ "name": "Types", "signal": "logs", "q": "* | stats count() by order.type", "above": 0 });
    assert_eq!(call(process.web, None, "/api/v1/rules/saved/add", &rule).0, 200);
    let alerts = testkit::eventually("the alerts", || {
        read(process.web, "/api/v1/alerts")["data"]["alerts"].as_array().filter(|alerts| !alerts.is_empty()).cloned()
    });
    assert!(alerts.iter().any(|alert| alert["labels"]["order_type"] == "worst"));
    let rest = alerts.iter().find(|alert| alert["labels"]["outrigger_overflow"] == "true").unwrap();
    assert!(rest["annotations"]["summary"].as_str().unwrap().starts_with("At least 201 more series"), "{rest}");
    assert_eq!(alerts.len(), 1_001);
}

#[test]
fn a_search_with_more_groups_than_a_result_has_rows_still_alerts_on_the_worst() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("rules.yml");
    fs::write(&path, "groups: [{ name: g, rules: [{ alert: Types, search: '* | stats count() by order.type' }] }]")
        .unwrap();
    let process = OutriggerProcess::start_accepting(&plan(dir.path(), json!({ "files": [path] })), DEADLINE).unwrap();
    let mut kinds: Vec<String> = (0..10_100).map(|number| format!("type{number}")).collect();
    kinds.extend(vec!["worst".to_owned(); 3]);
    send_errors(&process, &kinds.iter().map(|kind| (kind.as_str(), Duration::ZERO)).collect::<Vec<_>>());
    let query = percent_encoded(r#"count(ALERTS{order_type="worst"} or ALERTS{outrigger_overflow="true"})"#);
    let count = || read(process.web, &format!("/api/v1/query?query={query}"))["data"]["result"][0]["value"][1].clone();
    wait_for(&json!("2"), count);
}
