//! What holds for log records holds for spans: kept through kills, backed up and checked, deleted for good. And clients of
//! Jaeger read them.

use crate::endings::{all_spans, balanced_spans, spans_kept_whole, stopped_cleanly};
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::Duration;
use testkit::DEADLINE;
use testkit::http_client::{HttpConnection, HttpResponse, get};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use tests::environment::{is_soak, rounds};
use tests::senders::{History, LoadPlan, Senders, start_time};
use tests::span_load::SpanLoad;

/// Recent spans go to parts soon, so that a small load makes some.
fn plan(dir: &Path) -> ProcessPlan {
    let mut plan = ProcessPlan::in_dir(dir).with_segments("1MiB");
    plan.collector_yaml.push_str("  traces: { head_size: 1MiB, head_age: 1s }\n");
    plan
}

fn start(plan: &ProcessPlan) -> OutriggerProcess {
    OutriggerProcess::start_accepting(plan, DEADLINE).unwrap()
}

fn load(name: &str, requests_max: u64) -> LoadPlan {
    let pause = Duration::from_millis(if is_soak() { 20 } else { 2 });
    LoadPlan { name: name.to_owned(), senders: 4, records_per_request: 10, requests_max, pause }
}

/// Sends one trace and gives its id.
fn send_trace(process: &OutriggerProcess, source: &str, spans: u64) -> String {
    let mut load = SpanLoad::new(source, start_time());
    let body = load.request(spans).body;
    assert_eq!(post(process, process.otlp_http, "/v1/traces", &body).status, 200);
    balanced_spans(process);
    load.trace_id(0)
}

fn post(process: &OutriggerProcess, address: std::net::SocketAddr, path: &str, body: &[u8]) -> HttpResponse {
    let mut connection = HttpConnection::connect(address, DEADLINE).unwrap();
    let response = connection.request("POST", path, &[("content-type", "application/json")], body);
    response.unwrap_or_else(|error| panic!("{error}\n{}", process.printed()))
}

#[test]
fn deleted_spans_are_gone_from_everything_that_shows_them_also_after_a_kill() {
    let dir = tempfile::tempdir().unwrap();
    let plan = plan(dir.path());
    let process = start(&plan);
    let gone = send_trace(&process, "gone", 6);
    let kept = send_trace(&process, "kept", 4);
    let query = json!({ "q": format!("trace_id:{gone}") }).to_string();
    let response = post(&process, process.web, "/api/v1/spans/delete", query.as_bytes());
    assert_eq!((response.status, &response.json().unwrap()["deleted"]), (200, &json!(6)), "{}", response.text());
    let check = |process: &mut OutriggerProcess| {
        let spans = all_spans(process);
        assert!(spans.len() == 4 && spans.iter().all(|span| span["trace_id"] == *kept), "{spans:#?}");
        let status = |path: &str| get(process.web, path, DEADLINE).unwrap().status;
        assert_eq!(status(&format!("/api/v1/traces/{gone}")), 404);
        assert_eq!(status(&format!("/api/traces/{gone}")), 404);
        assert_eq!(status(&format!("/api/v1/traces/{kept}")), 200);
    };
    let mut process = process;
    check(&mut process);
    process.kill().unwrap();
    let mut process = start(&plan);
    check(&mut process);
    assert_eq!(balanced_spans(&process).stored, 10, "what was stored stays counted");
    stopped_cleanly(process);
}

/// The fields that Grafana's data source for Jaeger reads, with the types that it decodes them into. Others may come beside
/// them.
#[test]
fn grafana_reads_services_traces_and_dependencies_as_from_jaeger() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(&plan(dir.path()));
    let id = send_trace(&process, "shown", 4);
    send_trace(&process, "other", 2);
    let ask = |path: &str| {
        let response = get(process.web, path, DEADLINE).unwrap();
        assert_eq!(response.status, 200, "{path}: {}", response.text());
        let mut response = response.json().unwrap();
        assert!(response["errors"].is_null() && response["total"].is_u64(), "{response}");
        response["data"].take()
    };
    assert_eq!(ask("/api/services"), json!(["shop", "stock"]));
    assert_eq!(ask("/api/services/stock/operations"), json!(["step 2 of 4", "step 3 of 4"]));

    let micros = |seconds: i64| (start_time().0 / 1_000 + seconds * 1_000_000).to_string();
    let from = micros(-600);
    let to = micros(600);
    // With all that its form has.
    let found = ask(&format!(
        "/api/traces?service=stock&operation=step%202%20of%204&tags=%7B%22span.kind%22%3A%22server%22%7D&minDuration=500us\
         &maxDuration=1.2s&limit=20&start={from}&end={to}&lookback=custom"
    ));
    let traces = found.as_array().unwrap();
    assert_eq!(traces.len(), 1, "{found:#}");
    // It may name the time of a trace, in milliseconds.
    let trace = ask(&format!("/api/traces/{id}?start=1&end=2")).as_array_mut().unwrap().remove(0);
    assert_eq!(traces[0], trace);
    check_trace(&trace, &id);

    let now = start_time().0 / 1_000_000 + 120_000;
    let day = 24 * 3_600_000;
    let calls = ask(&format!("/api/dependencies?endTs={now}&lookback={day}"));
    let call = &calls[0];
    assert_eq!((&call["parent"], &call["child"], &call["callCount"]), (&json!("shop"), &json!("stock"), &json!(1)));
    assert_eq!(calls.as_array().unwrap().len(), 1, "{calls}");
    stopped_cleanly(process);
}

fn check_trace(trace: &Value, id: &str) {
    let is_tag = |tag: &Value| tag["key"].is_string() && tag["type"].is_string() && !tag["value"].is_null();
    let are_tags = |tags: &Value| tags.as_array().is_some_and(|tags| tags.iter().all(is_tag));
    assert!(trace["traceID"] == id && trace["warnings"].is_null(), "{trace:#}");
    let spans = trace["spans"].as_array().unwrap();
    assert_eq!(spans.len(), 4);
    for (index, span) in spans.iter().enumerate() {
        assert_eq!(span["traceID"], id);
        assert_eq!(span["operationName"], format!("step {index} of 4"));
        let process = &trace["processes"][span["processID"].as_str().unwrap()];
        assert_eq!(process["serviceName"], if index < 2 { "shop" } else { "stock" });
        assert!(are_tags(&process["tags"]) && are_tags(&span["tags"]), "{trace:#}");
        assert!(span["flags"].is_u64() && span["logs"].is_array(), "{span:#}");
        let steps = i64::try_from(index).unwrap();
        assert_eq!(span["startTime"].as_i64().unwrap() - spans[0]["startTime"].as_i64().unwrap(), steps * 1_000);
        assert_eq!(span["duration"], (8 - 2 * steps) * 1_000);
        let parents: Vec<&Value> = span["references"].as_array().unwrap().iter().collect();
        let wanted = index
            .checked_sub(1)
            .map(|parent| json!({ "refType": "CHILD_OF", "traceID": id, "spanID": spans[parent]["spanID"] }));
        assert_eq!(parents, wanted.iter().collect::<Vec<_>>());
    }
}

#[test]
fn clients_of_jaeger_find_old_services_with_slashes_in_both_versions_of_the_api() {
    let dir = tempfile::tempdir().unwrap();
    let mut plan = ProcessPlan::in_dir(dir.path()).with_segments("1MiB");
    plan.collector_yaml.push_str("  traces: { head_size: 1MiB, head_age: 2s }\n");
    let mut process = start(&plan);
    let week_ago = start_time().0 - 7 * 24 * 3_600_000_000_000;
    let attribute = |key: &str, value: Value| json!({ "key": key, "value": value });
    let span = |trace: u8, b: &str| {
        json!({
            "traceId": format!("{trace:032x}"), "spanId": "00000000000000a1", "parentSpanId": "00000000000000a0",
            "name": "weekly", "kind": 2, "flags": 1, "droppedAttributesCount": 0,
            "startTimeUnixNano": week_ago.to_string(), "endTimeUnixNano": (week_ago + 5).to_string(),
            "attributes": [attribute("a", json!({ "intValue": "1" })), attribute("b", json!({ "stringValue": b }))],
            "status": { "code": 2, "message": "no stock" },
            "events": [{
                "timeUnixNano": week_ago.to_string(), "name": "tried", "droppedAttributesCount": 0,
                "attributes": [attribute("last", json!({ "boolValue": true }))],
            }],
        })
    };
    let resource = json!({ "attributes": [attribute("service.name", json!({ "stringValue": "shop/cart" }))] });
    let body = json!({ "resourceSpans": [{ "resource": resource, "scopeSpans": [{ "spans": [span(1, "x"), span(2, "y")] }] }] });
    assert_eq!(post(&process, process.otlp_http, "/v1/traces", body.to_string().as_bytes()).status, 200);
    balanced_spans(&process);
    let web = process.web;
    let check = || {
        let ask = |path: &str| {
            let response = get(web, path, DEADLINE).unwrap();
            assert_eq!(response.status, 200, "{path}: {}", response.text());
            response.json().unwrap()
        };
        assert_eq!(ask("/api/services")["data"], json!(["shop/cart"]));
        assert_eq!(ask("/api/services/shop%2Fcart/operations")["data"], json!(["weekly"]));
        assert_eq!(ask("/api/v1/services/shop%2fcart/operations?since=8d")["operations"][0]["name"], "weekly");
        assert_eq!(ask("/api/v1/label/a%2Fb/values")["data"], json!([]));
        for path in ["/ui/a%2Fb", "/api/services/..%2F..%2Fmetrics/operations", "/api/services%2Fa/operations"] {
            assert_eq!(get(web, path, DEADLINE).unwrap().status, 400, "{path}");
        }
        for (query, total) in [
            ("tag=a:1&tag=b:x", 1),
            ("tag=b:y&tag=b:x", 0),
            ("tags=%7B%22b%22:%22y%22%7D&tags=%7B%22a%22:1%7D", 1),
            ("service=shop/cart&service=other", 2),
            ("traceID=1&traceID=2&traceID=01&traceID=3", 2),
        ] {
            assert_eq!(ask(&format!("/api/traces?start=1&{query}"))["total"], total, "{query}");
        }
        let listed = ask("/api/v1/traces/search?since=8d");
        assert_eq!(
            (&listed["traces"][0]["root"], &listed["traces"][0]["first"]["name"]),
            (&Value::Null, &json!("weekly"))
        );

        assert_eq!(ask("/api/v3/services"), json!({ "services": ["shop/cart"] }));
        let operations = json!({ "operations": [{ "name": "weekly", "spanKind": "server" }] });
        assert_eq!(ask("/api/v3/operations?service=shop%2Fcart"), operations);
        let trace = ask("/api/v3/traces/2");
        let found = &trace["result"]["resourceSpans"][0];
        assert_eq!((&found["resource"], &found["scopeSpans"][0]["spans"]), (&resource, &json!([span(2, "y")])));
        let search = "/api/v3/traces?query.start_time_min=2020-01-01T00:00:00+09:00&query.attributes=%7B%22b%22:";
        assert_eq!(ask(&format!("{search}%22y%22%7D")), trace);
        assert_eq!(ask(&format!("{search}%22z%22%7D")), json!({ "result": { "resourceSpans": [] } }));
    };
    check();
    let parts = plan.data_dir.join("spans/parts");
    process.wait_until("written spans to parts", DEADLINE, || Ok(fs::read_dir(&parts)?.next().is_some())).unwrap();
    check();
    stopped_cleanly(process);
}

mod suite_proofs {
    use super::*;

    #[test]
    #[ignore = "suite proofs"]
    fn a_trace_of_50_100_spans_keeps_its_root_and_warns() {
        let dir = tempfile::tempdir().unwrap();
        // Without optimisation, a busy machine can take longer than the usual timeout.
        let collector_yaml = "  query: { timeout: 120s }\n".to_owned();
        let process = start(&ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) });
        let first = start_time().0;
        let span = |id: i64| {
            json!({
                "traceId": format!("{:032x}", 7), "spanId": format!("{id:016x}"), "name": "step",
                "parentSpanId": if id == 1 { "" } else { "0000000000000001" },
                "startTimeUnixNano": (first + id).to_string(), "endTimeUnixNano": (first + 2 * id).to_string(),
            })
        };
        for request in 0..10 {
            let spans: Vec<Value> = (1..=5_010).map(|id| span(request * 5_010 + id)).collect();
            let body = json!({ "resourceSpans": [{ "scopeSpans": [{ "spans": spans }] }] }).to_string();
            assert_eq!(post(&process, process.otlp_http, "/v1/traces", body.as_bytes()).status, 200);
        }
        balanced_spans(&process);
        let response = get(process.web, "/api/traces/7", DEADLINE).unwrap().json().unwrap();
        let trace = &response["data"][0];
        assert_eq!(trace["spans"].as_array().map(Vec::len), Some(50_000), "{}", response["errors"]);
        assert_eq!(trace["spans"][0]["spanID"], "0000000000000001");
        assert!(trace["warnings"][0].as_str().unwrap().contains("only 50000 spans"), "{}", trace["warnings"]);
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite proofs"]
    fn no_acknowledged_span_is_lost_by_a_kill_under_load() {
        let dir = tempfile::tempdir().unwrap();
        let plan = plan(dir.path());
        let history = History::default();
        for round in 0..rounds(5, 100) {
            let process = start(&plan);
            let senders = Senders::start_spans(process.otlp_http, &load(&format!("life{round}"), u64::MAX), &history);
            if round % 3 != 2 {
                history.wait_for_more(30);
            }
            // At times the replay of the earlier lives still runs.
            thread::sleep(Duration::from_millis(if round % 3 == 2 { 30 } else { 300 + 700 * (round as u64 % 2) }));
            process.kill().unwrap();
            senders.stop();
            let mut process = start(&plan);
            println!("kill {round}: {}", spans_kept_whole(&mut process, &history.so_far()));
            process.kill().unwrap();
        }
        assert!(history.acknowledged_count() > 100, "too little was sent to prove anything");
        let mut process = start(&plan);
        spans_kept_whole(&mut process, &history.so_far());
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite proofs"]
    fn spans_are_in_a_backup_and_damage_to_them_is_named() {
        let dir = tempfile::tempdir().unwrap();
        let plan = plan(dir.path());
        let mut process = start(&plan);
        let history = History::default();
        Senders::start_spans(process.otlp_http, &load("kept", 25), &history).join();
        spans_kept_whole(&mut process, &history.so_far());
        // Some of them are in parts by now, others in the log alone.
        let parts = plan.data_dir.join("spans/parts");
        process.wait_until("written spans to parts", DEADLINE, || Ok(fs::read_dir(&parts)?.next().is_some())).unwrap();
        Senders::start_spans(process.otlp_http, &load("late", 1), &history).join();

        let backup = dir.path().join("backup");
        let run = |arguments: &[&str]| Command::new(binary_path()).args(arguments).output().unwrap();
        let data = plan.data_dir.to_str().unwrap();
        let to = backup.to_str().unwrap();
        let made = run(&["data", "backup", to, "--data-dir", data, "--url", &format!("http://{}", process.web)]);
        assert!(made.status.success(), "{made:?}");
        process.kill().unwrap();

        let mut process = start(&ProcessPlan { data_dir: backup.clone(), ..plan.clone() });
        spans_kept_whole(&mut process, &history.so_far());
        stopped_cleanly(process);
        assert!(run(&["data", "check", to]).status.success());
        let part =
            fs::read_dir(backup.join("spans/parts")).unwrap().next().unwrap().unwrap().path().join("records.parquet");
        let mut bytes = fs::read(&part).unwrap();
        let middle = bytes.len() / 2;
        bytes[middle] ^= 0x10;
        fs::write(&part, bytes).unwrap();
        let checked = run(&["data", "check", to]);
        let told = String::from_utf8_lossy(&checked.stdout).into_owned() + &String::from_utf8_lossy(&checked.stderr);
        assert_eq!(checked.status.code(), Some(65), "{told}");
        assert!(told.contains("spans/parts"), "{told}");
    }
}
