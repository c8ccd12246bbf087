//! Ingestion rules in a running collector: every way in, reloads, sampling, and the routes that try rules and rank sizes.

mod saved;

use crate::endings::{balanced, balanced_spans, start_ready, stopped_cleanly};
use crate::ways_in::{found, now, replace, syslog_addresses};
use serde_json::{Value, json};
use std::fs;
use std::net::UdpSocket;
use std::path::Path;
use std::process::Command;
use testkit::api_client::search_all;
use testkit::http_client::{HttpConnection, HttpResponse, get, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually};
use tests::prometheus::Prometheus;

const TRANSFERS: &str = r"rules:
  - name: transfers
    query: service=transfer
    steps:
      - parse: 'regex /^(?<level>\d)\^(?<branch>\w+)\^(?<took_ms>\d+)\^(?<message>.*)/'
      - level: { map: { 1: error, 3: info } }
";

/// Starts a collector with these rules, and further lines of its section.
fn start(dir: &Path, rules: &str, more_yaml: &str) -> OutriggerProcess {
    let path = dir.join("ingestion.yaml");
    fs::write(&path, rules).unwrap();
    let collector_yaml = format!("  ingestion_rules: {}\n  {more_yaml}\n", json!(path));
    start_ready(&ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir) }.with_fast_timers())
}

fn post(process: &OutriggerProcess, path: &str, body: &str) -> HttpResponse {
    let mut connection = HttpConnection::connect(process.web, DEADLINE).unwrap();
    connection.request("POST", path, &[("content-type", "application/json")], body.as_bytes()).unwrap()
}

#[track_caller]
fn read(process: &OutriggerProcess, target: &str) -> Value {
    let response = get(process.web, target, DEADLINE).unwrap();
    assert_eq!(response.status, 200, "{target}: {}", response.text());
    response.json().unwrap()
}

fn resource(service: &str) -> Value {
    json!({ "attributes": [{ "key": "service.name", "value": { "stringValue": service } }] })
}

#[track_caller]
fn send_lines(process: &OutriggerProcess, service: &str, lines: &[String]) {
    let records: Vec<Value> = lines.iter().map(|line| json!({ "body": { "stringValue": line } })).collect();
    let request =
        json!({ "resourceLogs": [{ "resource": resource(service), "scopeLogs": [{ "logRecords": records }] }] });
    assert_eq!(post(process, "/v1/logs", &request.to_string()).status, 200);
}

/// Runs a command against the collector, and returns whether it succeeded and all that it printed.
fn run(process: &OutriggerProcess, dir: &Path, arguments: &str) -> (bool, String) {
    let mut command = Command::new(binary_path());
    command.args(arguments.split(' ')).args(["--url", &process.web.to_string()]);
    let output = command.current_dir(dir).output().unwrap();
    (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn a_rule_parses_every_way_in_before_masking_and_is_not_applied_again_at_a_replay() {
    let dir = tempfile::tempdir().unwrap();
    let more = "mask: { presets: [passwords] }\n  syslog: [{ protocol: udp, listen: '127.0.0.1:0' }]";
    let process = start(dir.path(), TRANSFERS, more);
    let line = |way: &str| format!("1^{way}^3012^no answer for password=hunter2");
    send_lines(&process, "transfer", &[line("otlp"), "another format".to_owned()]);
    let push =
        json!({ "streams": [{ "stream": { "app": "transfer" }, "values": [[now().0.to_string(), line("loki")]] }] });
    assert_eq!(post(&process, "/loki/api/v1/push", &push.to_string()).status, 204);
    let document = json!({ "message": line("bulk"), "agent": { "ephemeral_id": "1" } });
    assert_eq!(
        post(&process, "/elasticsearch/transfer/_bulk", &format!("{{\"create\":{{}}}}\n{document}\n")).status,
        200
    );
    let datagram = format!("<14>1 - web-1 transfer - - - {}", line("syslog"));
    UdpSocket::bind("127.0.0.1:0").unwrap().send_to(datagram.as_bytes(), syslog_addresses(&process)[0]).unwrap();
    fs::write(dir.path().join("transfer.log"), line("file")).unwrap();
    assert!(run(&process, dir.path(), "send transfer.log").0);

    let parsed = found(&process, "level=error took_ms>3000 branch in (otlp, loki, bulk, syslog, file)", 5);
    for record in &parsed {
        assert_eq!(record["body"], "no answer for password=[masked]");
        assert!(record["attributes"]["log.record.original"].as_str().unwrap().starts_with("1^"), "{record}");
    }
    found(&process, "hunter2", 0);
    found(&process, "\"another format\" -branch:*", 1);
    let (_, printed) = run(&process, dir.path(), "ingestion rules");
    let words: Vec<&str> = printed.split_whitespace().collect();
    assert!(words.join(" ").contains("transfers logs 6 0 1 transfers failed because the pattern"), "{printed}");
    process.kill().unwrap();

    let process = start(dir.path(), "rules: [{ name: all, query: service=transfer, steps: [drop] }]", "");
    assert_eq!(found(&process, "branch:*", 5), parsed);
    stopped_cleanly(process);
}

#[test]
fn a_changed_file_takes_effect_and_a_broken_one_does_not() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "rules: []", "");
    let path = dir.path().join("ingestion.yaml");
    replace(&path, TRANSFERS);
    eventually("the rule is loaded", || {
        send_lines(&process, "transfer", &["3^B017^7^accepted".to_owned()]);
        !search_all(process.web, "branch=B017").unwrap().records.is_empty()
    });
    replace(&path, &TRANSFERS.replace("error", "loud"));
    eventually("the error is shown", || {
        let (has_succeeded, printed) = run(&process, dir.path(), "ingestion rules");
        !has_succeeded && printed.contains("line 6, column")
    });
    assert!(
        get(process.web, "/metrics", DEADLINE).unwrap().text().contains("outrigger_ingestion_rules_load_failures 1")
    );
    send_lines(&process, "transfer", &["1^B022^7^no answer".to_owned()]);
    found(&process, "level=error branch=B022", 1);
    replace(&path, "rules: []");
    eventually("the error is gone", || read(&process, "/api/v1/ingest")["rules_error"].is_null());
    assert!(!run(&process, dir.path(), "ingestion rules").1.contains("transfers"));
    stopped_cleanly(process);
}

#[test]
fn sampling_keeps_traces_with_their_logs_and_the_figures_of_services_right() {
    check_sampling("");
}

/// `store_yaml` is the line of the collector's section that chooses its store.
pub(crate) fn check_sampling(store_yaml: &str) {
    const REQUESTS: u32 = 3_000;
    let dir = tempfile::tempdir().unwrap();
    let rules = "rules: [{ name: fifth, signal: [logs, traces], query: service=shop, steps: [keep: 20%] }]";
    let process = start(dir.path(), rules, store_yaml);
    let mut random = fastrand::Rng::with_seed(76);
    let mut spans = Vec::new();
    let mut lines = Vec::new();
    let start = now().0 - 1_000_000_000;
    for number in 0..REQUESTS {
        let trace = format!("{:032x}", random.u128(..));
        let took_nanos = if number % 10 == 0 { 900_000_000 } else { 10_000_000 };
        spans.push(json!({
            "traceId": trace, "spanId": "1".repeat(16), "name": "pay", "kind": 2, "status": { "code": 2 * u8::from(number % 4 == 1) },
            "startTimeUnixNano": start.to_string(), "endTimeUnixNano": (start + took_nanos).to_string(),
        }));
        lines.push(format!("level=info msg=paid trace_id={trace}"));
    }
    let request = json!({ "resourceSpans": [{ "resource": resource("shop"), "scopeSpans": [{ "spans": spans }] }] });
    assert_eq!(post(&process, "/v1/traces", &request.to_string()).status, 200);
    send_lines(&process, "shop", &lines);
    send_lines(&process, "bank", &["paid".to_owned()]);

    let kept = balanced_spans(&process).stored;
    assert_eq!(balanced(&process).stored, kept + 1);
    let trace_ids = |records: &[Value]| -> std::collections::BTreeSet<String> {
        records.iter().map(|record| record["trace_id"].to_string()).collect()
    };
    let mut process = process;
    // On ClickHouse, stored records are visible a moment later.
    eventually("the spans are visible", || crate::endings::all_spans(&mut process).len() as u64 == kept);
    let kept_logs = found(&process, "service=shop", kept.try_into().unwrap());
    assert_eq!(trace_ids(&kept_logs), trace_ids(&crate::endings::all_spans(&mut process)));

    let services = read(&process, "/api/v1/services");
    let shop = services["services"].as_array().unwrap().iter().find(|service| service["service"] == "shop").unwrap();
    let metrics = Prometheus::at(process.web, None);
    let counters = [r#"traces_spanmetrics_calls_total{service="shop"}"#, r#"log_records_total{service="shop"}"#];
    for counter in counters {
        eventually(counter, || Some(metrics.sum(counter)).filter(|sum| (sum - 5.0 * kept as f64).abs() < 0.5));
    }
    for (name, truth) in [("requests", 3e3), ("errors", 750.0), ("p50_nano", 1e7), ("p95_nano", 9e8)] {
        assert!((shop[name].as_f64().unwrap() / truth - 1.0).abs() < 0.2, "{name}: {shop}");
    }

    let is_sampled = |route: &str, query: &str| {
        read(&process, &format!("/api/v1/{route}?q={}", percent_encoded(query)))["sampled"] == true
    };
    assert!(is_sampled("logs/search", "service=shop order=7") && is_sampled("traces/search", "service=shop"));
    assert!(is_sampled("logs/query", "* | stats count()") && !is_sampled("logs/search", "service=bank"));
    assert!(run(&process, dir.path(), "logs service=shop").1.contains("keep only a share"));
    stopped_cleanly(process);
}

#[test]
fn an_alert_says_when_it_counts_sampled_records() {
    const ALERTS: &str = r#"groups:
  - name: sales
    interval: 1s
    rules:
      - { alert: ShopSearch, search: service=shop }
      - { alert: BankSearch, search: service=bank }
      - { alert: ShopLogQL, expr: 'sum(count_over_time({service_name="shop"}[5m])) > 0' }
      - { alert: BankLogQL, expr: 'sum(count_over_time({service_name="bank"}[5m])) > 0' }
"#;
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("alerts.yml");
    fs::write(&path, ALERTS).unwrap();
    let rules = "rules: [{ name: half, query: service=shop, steps: [keep: 50%] }]";
    let process = start(dir.path(), rules, &format!("rules: {{ files: [{}] }}", json!(path)));
    let lines: Vec<String> = (0..100).map(|number| format!("order {number} paid")).collect();
    send_lines(&process, "shop", &lines);
    send_lines(&process, "bank", &lines);

    let alerts = eventually("four alerts", || {
        let response = read(&process, "/api/v1/alerts");
        response["data"]["alerts"].as_array().filter(|alerts| alerts.len() == 4).cloned()
    });
    for alert in alerts {
        let is_of_shop = alert["labels"]["alertname"].as_str().unwrap().starts_with("Shop");
        assert_eq!(alert["annotations"]["sampled"].is_string(), is_of_shop, "{alert}");
    }
    stopped_cleanly(process);
}

#[test]
fn the_rule_that_doctor_shows_reads_the_levels_by_every_way_in_and_a_replay_keeps_them() {
    let without_rules = tempfile::tempdir().unwrap();
    let dir = tempfile::tempdir().unwrap();
    let process = start(without_rules.path(), "rules: []", "");
    send_levels_in_a_column(&process);
    found(&process, "NOT level:*", 91);
    let (_, printed) = run(&process, without_rules.path(), "doctor");
    let advice = read(&process, "/api/v1/ingest/advice");
    let unread = advice["advice"].as_array().unwrap().iter().filter(|advice| advice["problem"] == "unread_level");
    let rules: Vec<&str> = unread.map(|advice| advice["name"].as_str().unwrap()).collect();
    assert!(rules.len() == 3 && rules.iter().all(|rule| printed.contains(rule)), "{rules:?} in {printed}");
    stopped_cleanly(process);

    let process = start(dir.path(), &format!("rules: [{}]", rules.join(", ")), "");
    send_levels_in_a_column(&process);
    check_levels(&process);
    process.kill().unwrap();
    let process = start(dir.path(), "rules: []", "");
    check_levels(&process);
    stopped_cleanly(process);
}

fn send_levels_in_a_column(process: &OutriggerProcess) {
    let line =
        |number: usize| format!("31.12.26 10:00:{number:02};till-3;{};order {number}", ["I", "D", "E"][number % 3]);
    let lines: Vec<String> = (0..30).map(line).collect();
    send_lines(process, "otlp", &lines);
    let values: Vec<Value> = lines.iter().map(|line| json!([now().0.to_string(), line])).collect();
    let push = json!({ "streams": [{ "stream": { "app": "loki" }, "values": values }] });
    assert_eq!(post(process, "/loki/api/v1/push", &push.to_string()).status, 204);
    let from_filebeat = |line: &String| json!({ "message": line, "agent": { "ephemeral_id": "1" } });
    let documents = lines.iter().map(|line| format!("{{\"create\":{{}}}}\n{}\n", from_filebeat(line)));
    assert_eq!(post(process, "/elasticsearch/bulk/_bulk", &documents.collect::<String>()).status, 200);
    send_lines(process, "otlp", &[line(32)]);
}

#[track_caller]
fn check_levels(process: &OutriggerProcess) {
    for (service, errors) in [("otlp", 11), ("loki", 10), ("bulk", 10)] {
        found(process, &format!("service={service} level=error"), errors);
        found(process, &format!("service={service} level=debug"), 10);
    }
}

#[test]
fn the_rule_that_is_offered_for_the_largest_pattern_selects_its_records_and_can_be_tried() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "rules: []", "");
    let mut random = fastrand::Rng::with_seed(76);
    // The frequent lines are all alike, and so cost less than the rare ones.
    let large: Vec<String> = (0..200).map(|_| format!("cart's token is {:032x}", random.u128(..))).collect();
    send_lines(&process, "cart", &large);
    send_lines(&process, "cart", &vec!["heartbeat".to_owned(); 300]);
    send_lines(&process, "bank", &["paid".to_owned()]);
    found(&process, "*", 501);

    let usage = read(&process, "/api/v1/ingest/usage");
    let largest = &usage["patterns"][0];
    assert_eq!((&usage["services"][0]["service"], &largest["records"]), (&json!("cart"), &json!(200)), "{usage}");
    found(&process, largest["query"].as_str().unwrap(), 200);
    fs::write(dir.path().join("draft.yaml"), largest["rule"].as_str().unwrap()).unwrap();
    let (has_succeeded, printed) = run(&process, dir.path(), "ingestion try draft.yaml");
    for part in ["Tried on 200 of 200 matching records", "! dropped by sample-cart", "+ outrigger.sample_rate"] {
        assert!(has_succeeded && printed.contains(part), "{part}:\n{printed}");
    }
    let refused = post(&process, "/api/v1/ingest/preview", &json!({ "rules": "rules: [{ name: a }]" }).to_string());
    assert!(refused.status == 400 && refused.text().contains("line 1, column"), "{}", refused.text());
    assert_eq!(balanced(&process).stored, 501);
    stopped_cleanly(process);
}
