//! Success means stored: each protocol and command says what became of a record, or keeps it with a mark.

use crate::calls::{ask, logs_at, now_ns, send_json, send_logs};
use crate::endings::{all_spans, balanced, balanced_spans, stopped_cleanly};
use crate::ways_in::{TRACE, found, now, request, start, syslog_addresses};
use serde_json::{Map, Value, json};
use std::io::Write;
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;
use testkit::http_client::percent_encoded;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually};

const SYSLOG: &str = "syslog: [{ protocol: tcp, listen: '127.0.0.1:0' }]";

/// The text of the pieces of a line, and their marks.
pub(crate) fn joined(records: &[Value]) -> (String, Vec<String>) {
    let text = records.iter().map(|record| record["body"].as_str().unwrap()).collect();
    let marks = records.iter().map(|record| record["attributes"]["outrigger.split"].as_str().unwrap().to_owned());
    (text, marks.collect())
}

/// More attributes than a record may have.
fn many_attributes() -> Map<String, Value> {
    (0..2_000).map(|index| (format!("k{index}"), json!("v"))).collect()
}

/// The status of each item of a bulk request with these documents.
fn bulk_statuses(process: &OutriggerProcess, documents: &[Value]) -> Vec<u64> {
    let body: String = documents.iter().map(|document| format!("{{\"index\":{{}}}}\n{document}\n")).collect();
    let response = request(process.otlp_http, "POST /shop/_bulk", &[], &body).json().unwrap();
    let items = response["items"].as_array().unwrap();
    let statuses: Vec<u64> = items.iter().map(|item| item["index"]["status"].as_u64().unwrap()).collect();
    assert_eq!(response["errors"], statuses.contains(&400));
    statuses
}

#[test]
fn the_item_of_each_rejected_document_fails_also_in_a_retry_after_a_restart() {
    let time = now().to_string();
    let ahead = now().saturating_add(Duration::from_secs(3 * 86_400)).to_string();
    // Records are grouped by service, and a crash after a line of JSON becomes a record of its own. Both change their order.
    let crash = "{\"msg\":\"served\"}\npanic: no card";
    let documents = [
        json!({ "@timestamp": time, "service": "a", "message": crash, "agent": { "ephemeral_id": "1" } }),
        json!({ "@timestamp": time, "service": "b", "message": "x".repeat(1_200_000) }),
        json!({ "@timestamp": time, "service": "a", "message": "usual" }),
        json!({ "@timestamp": "2020-01-01T00:00:00Z", "service": "a" }),
        json!({ "@timestamp": time, "service": "b", "message": "healthz" }),
        json!({ "@timestamp": ahead, "service": "c" }),
        json!({ "@timestamp": time, "service": "b", "message": "usual" }),
    ];
    let want = [201, 400, 201, 400, 201, 400, 201];
    for (yaml, stored) in [("", 5), ("ingestion_rules: rules.yaml\n  mask: { presets: [tokens] }", 4)] {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("rules.yaml"), "rules: [{ name: probes, query: healthz, steps: [drop] }]")
            .unwrap();
        let process = start(dir.path(), yaml);
        assert_eq!(bulk_statuses(&process, &documents), want);
        assert_eq!(bulk_statuses(&process, &documents), want);
        process.kill().unwrap();
        let process = start(dir.path(), yaml);
        assert_eq!(bulk_statuses(&process, &documents), want);
        assert_eq!(balanced(&process).stored, stored);
        stopped_cleanly(process);
    }
}

#[test]
fn a_retry_is_stored_when_the_retention_has_come_to_cover_its_rejected_document() {
    let dir = tempfile::tempdir().unwrap();
    let old = now().saturating_sub(Duration::from_secs(100 * 86_400));
    let documents = [json!({ "@timestamp": now().to_string() }), json!({ "@timestamp": old.to_string(), "a": "late" })];
    let process = start(dir.path(), "");
    assert_eq!(bulk_statuses(&process, &documents), [201, 400]);
    stopped_cleanly(process);
    let process = start(dir.path(), "logs: { retention: 365d }");
    assert_eq!(bulk_statuses(&process, &documents), [201, 201]);
    balanced(&process);
    assert!(ask(&process, "/api/v1/logs/search?q=late&since=200d")["records"][0].is_object());
    stopped_cleanly(process);
}

#[test]
fn a_pipeline_that_would_remove_data_is_refused_and_other_setup_is_acknowledged() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    for (line, body, status) in [
        ("PUT /_ingest/pipeline/scrub", r#"{"processors":[{"remove":{"field":"password"}}]}"#, 400),
        ("GET /_ingest/pipeline/scrub", "", 404),
        ("PUT /_ingest/pipeline/geo", r#"{"processors":[{"geoip":{"field":"ip"}}]}"#, 200),
        ("GET /_ingest/pipeline/filebeat-8.19.0-nginx-access-pipeline", "", 200),
        ("GET /_ingest/pipeline/winlogbeat-8.19.0-routing", "", 200),
        ("PUT /_index_template/logs", "{}", 200),
        ("PUT /_ilm/policy/logs", r#"{"policy":{"phases":{"delete":{"actions":{"delete":{}}}}}}"#, 200),
    ] {
        let response = request(process.otlp_http, line, &[], body);
        assert_eq!(response.status, status, "{line}: {}", response.text());
    }
    stopped_cleanly(process);
}

#[test]
fn a_loki_entry_that_does_not_fit_is_split_or_truncated_once() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let second = now().0 / 1_000_000_000;
    let time = |earlier: i64| format!("{}000000000", second - earlier);
    let line = "주문 완료 ".repeat(90_000);
    let values = json!([
        [time(3), line, { "order": "7" }],
        [time(2), "many", many_attributes()],
        [time(1), "large", { "dump": "x".repeat(2_000_000), "order": "8" }],
    ]);
    let body = json!({ "streams": [{ "stream": { "app": "shop" }, "values": values }] }).to_string();
    for _ in 0..2 {
        assert_eq!(request(process.otlp_http, "POST /loki/api/v1/push", &[], &body).status, 204);
    }
    let (text, marks) = joined(&found(&process, "service=shop order=7", 3));
    assert!(text == line && marks == ["first", "middle", "last"], "{marks:?}");
    found(&process, "many outrigger.truncated=true k0=v", 1);
    found(&process, "large outrigger.truncated=true order=8", 1);
    assert_eq!(balanced(&process).stored, 5);
    stopped_cleanly(process);
}

#[test]
fn a_zipkin_span_that_does_not_fit_is_truncated() {
    let dir = tempfile::tempdir().unwrap();
    let mut process = start(dir.path(), "");
    let time = now().0 / 1_000;
    let large = "x".repeat(2_000_000);
    let events: Vec<Value> = (0..2_000).map(|_| json!({ "timestamp": time, "value": "y".repeat(1_000) })).collect();
    let spans = json!([
        { "traceId": TRACE, "id": "1", "name": "pay", "timestamp": time, "tags": { "error": large, "order": "7" } },
        { "traceId": TRACE, "id": "2", "name": "pay", "timestamp": time, "tags": many_attributes() },
        { "traceId": TRACE, "id": "3", "name": "pay", "timestamp": time, "annotations": events },
    ]);
    assert_eq!(request(process.otlp_http, "POST /api/v2/spans", &[], &spans.to_string()).status, 202);
    assert_eq!(balanced_spans(&process).stored, 3);
    let spans = all_spans(&mut process);
    assert!(spans.len() == 3 && spans.iter().all(|span| span["attributes"]["outrigger.truncated"] == true));
    let query = percent_encoded("order=7 status=error");
    assert!(ask(&process, &format!("/api/v1/spans/search?q={query}"))["records"][0].is_object());
    stopped_cleanly(process);
}

#[test]
fn no_syslog_message_is_rejected() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), SYSLOG);
    let mut stream = TcpStream::connect(syslog_addresses(&process)[0]).unwrap();
    let long = "가".repeat(200_000);
    let data: String = (0..2_000).map(|index| format!(" k{index}=\"v\"")).collect();
    writeln!(stream, "<14>1 2001-01-01T00:00:00Z switch-1 - - - - clock behind").unwrap();
    writeln!(stream, "<14>1 2100-01-01T00:00:00Z switch-1 - - - - clock ahead").unwrap();
    writeln!(stream, "<14>1 - web-1 cart - - [a{data}] many").unwrap();
    writeln!(stream, "<14>{long}").unwrap();
    write!(stream, "{} <14>{long}", long.len() + 4).unwrap();
    drop(stream);
    assert_eq!(found(&process, "clock", 2)[0]["attributes"]["syslog.timestamp"], "2001-01-01T00:00:00Z");
    found(&process, "service=cart many", 1);
    let (text, marks) = joined(&found(&process, "outrigger.split:*", 4));
    assert!(text == long.repeat(2) && marks == ["first", "last", "first", "last"], "{marks:?}");
    assert_eq!(balanced(&process).rejected, 0);
    stopped_cleanly(process);
}

/// Runs a command against the collector, and returns its exit code and its notes.
fn run(process: &OutriggerProcess, arguments: &[&str]) -> (i32, String) {
    let output =
        Command::new(binary_path()).args(arguments).args(["--url", &process.web.to_string()]).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8(output.stderr).unwrap())
}

#[test]
fn a_result_that_is_cut_short_has_its_own_exit_code_and_one_at_its_limit_has_not() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "logs: { head_age: 1s }");
    let lines: Vec<String> = (0..80).map(|index| format!("{index} {}", "x".repeat(100_000))).collect();
    send_logs(&process, &lines.iter().map(String::as_str).collect::<Vec<_>>());
    for arguments in [["query", "*", "-n", "1"], ["logs", "", "-n", "1"]] {
        assert_eq!(run(&process, &arguments).0, 0);
    }
    eventually("the lines are sealed", || process.printed().contains("records written to parts"));
    stopped_cleanly(process);

    // Their row group does not fit this memory.
    let process = start(dir.path(), "query: { memory: 8MiB }");
    for arguments in [
        &["query", "* | stats count() by body"][..],
        &["query", "* | stats count() by body", "--json"],
        &["logs", "--json"],
        &["logs", "--format", "csv"],
    ] {
        let (code, notes) = run(&process, arguments);
        assert!(code == 3 && notes.contains("collector.query.memory"), "{arguments:?}: {code} {notes}");
    }
    let first = ask(&process, "/api/v1/logs/search?q=");
    let second = ask(&process, &format!("/api/v1/logs/search?q=&cursor={}", first["next"].as_str().unwrap()));
    assert_eq!((&second["cut_short"], &second["next"]), (&json!("memory"), &Value::Null));
    stopped_cleanly(process);
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn a_request_that_the_memory_never_holds_is_refused_for_good() {
        let dir = tempfile::tempdir().unwrap();
        let more_yaml = "memory: { budget: 128MiB }\n".to_owned();
        let plan = ProcessPlan { more_yaml, ..ProcessPlan::in_dir(dir.path()) };
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        let line = "x".repeat(1_000);
        send_json(&process, "/v1/logs", &logs_at((0..10_000).map(|_| (now_ns(), line.as_str()))));
        let body = logs_at((0..17_000).map(|_| (now_ns(), line.as_str()))).to_string();
        let response = request(process.otlp_http, "POST /v1/logs", &[], &body);
        assert!(response.status == 413 && response.text().contains("memory.budget"), "{}", response.text());
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite limits"]
    fn a_long_syslog_message_stays_whole_while_others_hold_the_memory() {
        let dir = tempfile::tempdir().unwrap();
        let collector_yaml = format!("  {SYSLOG}\n");
        let more_yaml = "memory: { budget: 64MiB }\n".to_owned();
        let plan = ProcessPlan { collector_yaml, more_yaml, ..ProcessPlan::in_dir(dir.path()) };
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        let address = syslog_addresses(&process)[0];
        // This one begins first, so its time would be up before the others release their memory.
        let mut stream = TcpStream::connect(address).unwrap();
        stream.write_all(b"<14>ready\0<14>whole ").unwrap();
        found(&process, "ready", 1);
        let mut stalled = Vec::new();
        for _ in 0..8 {
            let mut other = TcpStream::connect(address).unwrap();
            write!(other, "<14>holding\0<14>{}", "y".repeat(10_000)).unwrap();
            stalled.push(other);
        }
        found(&process, "holding", 8);
        writeln!(stream, "{}", "x".repeat(100_000)).unwrap();
        assert_eq!(found(&process, "whole", 1)[0]["body"].as_str().unwrap().len(), 100_006);
        drop(stalled);
        stopped_cleanly(process);
    }
}
