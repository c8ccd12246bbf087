//! The index of names, through the API and `outrigger find`.

use crate::endings::{start_ready, stopped_cleanly};
use crate::tokens::{Token, new_token, write_tokens};
use serde_json::{Value, json};
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use testkit::http_client::{self, HttpConnection, HttpResponse, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually};

fn request(at: SocketAddr, method: &str, path: &str, token: &Token, body: &Value) -> HttpResponse {
    let bearer = format!("Bearer {}", token.secret);
    let headers = [("content-type", "application/json"), ("authorization", &bearer)];
    let body = if body.is_null() { String::new() } else { body.to_string() };
    HttpConnection::connect(at, DEADLINE).unwrap().request(method, path, &headers, body.as_bytes()).unwrap()
}

#[track_caller]
fn send(at: SocketAddr, method: &str, path: &str, token: &Token, body: &Value) {
    let response = request(at, method, path, token, body);
    assert!(response.status < 300, "{path}: {}", response.text());
}

/// Asks until a complete response has these names, each written as `kind name`.
#[track_caller]
fn check(process: &OutriggerProcess, token: &Token, text: &str, want: &[&str]) {
    let path = format!("/api/v1/names?q={}", percent_encoded(text));
    eventually(&format!("{text} finds {want:?}"), || {
        let response = request(process.web, "GET", &path, token, &Value::Null).json().unwrap();
        let found: Vec<String> = response["names"]
            .as_array()
            .into_iter()
            .flatten()
            .map(|hit| format!("{} {}", hit["kind"].as_str().unwrap(), hit["name"].as_str().unwrap()))
            .collect();
        let is_right = found == want && response["cut_short"].is_null() && response["error"].is_null();
        if is_right { Ok(()) } else { Err(response.to_string()) }
    });
}

/// Runs a line in a shell that knows the binary and the token.
#[track_caller]
fn run(line: &str, token_file: &Path) -> String {
    let path = format!("{}:{}", binary_path().parent().unwrap().display(), std::env::var("PATH").unwrap());
    let mut command = Command::new("sh");
    command.args(["-euc", line]).env("PATH", path).env("OUTRIGGER_TOKEN_FILE", token_file).stdin(Stdio::null());
    let output = command.output().unwrap();
    assert!(output.status.success(), "{line}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn send_telemetry(process: &OutriggerProcess, token: &Token) {
    let now = (SystemTime::now().duration_since(UNIX_EPOCH).unwrap() - Duration::from_secs(30)).as_nanos().to_string();
    let pair = |key: &str, value: &str| json!({ "key": key, "value": { "stringValue": value } });
    let resource = json!({ "attributes": [pair("service.name", "refunds")] });
    let log = |body: &str, key: &str, value: &str| json!({ "body": { "stringValue": body }, "attributes": [pair(key, value)] });
    let records = [log("paid back", "refund.reason", "배송 지연"), log("leak", "passport", "M1234")];
    let logs = json!({ "resourceLogs": [{ "resource": resource, "scopeLogs": [{ "logRecords": records }] }] });
    let span = json!({
        "traceId": "4bf92f3577b34da6a3ce929d0e0e4736", "spanId": "00f067aa0ba902b7", "name": "POST /refund",
        "startTimeUnixNano": now, "endTimeUnixNano": now,
    });
    let spans = json!({ "resourceSpans": [{ "resource": resource, "scopeSpans": [{ "spans": [span] }] }] });
    let metric = json!({
        "name": "refund.backlog", "description": "Customers who wait for their money",
        "gauge": { "dataPoints": [{ "timeUnixNano": now, "asInt": "4711" }] },
    });
    let metrics = json!({ "resourceMetrics": [{ "resource": resource, "scopeMetrics": [{ "metrics": [metric] }] }] });
    for (path, body) in [("/v1/logs", logs), ("/v1/traces", spans), ("/v1/metrics", metrics)] {
        send(process.otlp_http, "POST", path, token, &body);
    }
}

#[test]
fn names_come_and_go_with_the_data_and_are_shown_only_to_their_tenant_and_scope() {
    let dir = tempfile::tempdir().unwrap();
    let [file, token_file] = ["tokens.yaml", "owner.token"].map(|name| dir.path().join(name));
    let owner = new_token("owner", "ingest,query,queue,cache,admin", &["shop"]);
    let [reader, stranger] =
        [new_token("reader", "query", &["shop"]), new_token("stranger", "query,queue,cache", &["bank"])];
    let member = new_token("member", "query,queue,cache", &["shop"]);
    write_tokens(&file, &[&owner, &member, &reader, &stranger]);
    std::fs::write(&token_file, &owner.secret).unwrap();
    let mut plan = ProcessPlan::in_dir(dir.path());
    plan.more_yaml = format!(
        "cache: {{ resp: {{ listen: \"127.0.0.1:0\" }}, http: {{ listen: \"127.0.0.1:0\" }}, \
         namespaces: [{{ name: refund-limits }}, {{ name: vault }}] }}\n\
         queue: {{ http: {{ listen: \"127.0.0.1:0\" }} }}\nsecurity: {{ token_file: \"{}\" }}\n",
        file.display()
    );
    let process = start_ready(&plan);
    let cache = process.cache_http();
    let queue = process.queue_http();
    check(&process, &member, "refund", &[]);
    send_telemetry(&process, &owner);
    send(queue, "POST", "/api/v1/queue/topics/refund-requests/messages", &owner, &json!("hello"));
    send(cache, "PUT", "/v1/cache/refund-limits/7", &owner, &json!(1));

    let service = "service refunds";
    let metric = "metric refund_backlog";
    let field = "field refund.reason";
    let topic = "topic refund-requests";
    let namespace = "namespace refund-limits";
    let operation = "operation POST /refund";
    check(&process, &owner, "refund", &[service, namespace, metric, topic, field, operation]);
    check(&process, &reader, "refund", &[service, metric, field, operation]);
    check(&process, &stranger, "refund", &[]);
    send(queue, "POST", "/api/v1/queue/topics/vault-keys/messages", &stranger, &json!("hello"));
    send(cache, "PUT", "/v1/cache/vault/7", &stranger, &json!(1));
    check(&process, &stranger, "vault", &["namespace vault", "topic vault-keys"]);
    // An admin sees the namespaces of all tenants, and that must not reach others through the index that they share.
    check(&process, &owner, "vault", &["namespace vault"]);
    let response = request(process.web, "GET", "/api/v1/names?q=vault", &member, &Value::Null).json().unwrap();
    assert_eq!(response["names"], json!([]));
    check(&process, &member, "limits", &[namespace]);
    check(&process, &reader, "custmers money", &[metric]);
    check(&process, &reader, "베송 ㅈ", &["value 배송 지연"]);
    let status =
        |query: &str| request(process.web, "GET", &format!("/api/v1/names?{query}"), &reader, &Value::Null).status;
    let too_long = format!("q={}", "a".repeat(257));
    assert_eq!(["kind=topic", "kind=thing", "limit=0", &too_long].map(status), [403, 400, 400, 400]);

    // The command that `find` prints for a name shows its data.
    let url = format!("--url http://{}", process.web);
    for (text, shown) in
        [("refnuds", "paid back"), ("post refund", "4bf92f35"), ("backlog", "4711"), ("배송", "paid back")]
    {
        let table = run(&format!("outrigger find {url} {text}"), &token_file);
        let command = table.lines().nth(1).and_then(|line| Some(&line[line.find("outrigger ")?..]));
        let opened = run(command.unwrap_or_else(|| panic!("{text}: {table}")), &token_file);
        assert!(opened.replace(',', "").contains(shown), "{table}\n{opened}");
    }
    let response: Value =
        serde_json::from_str(&run(&format!("outrigger find {url} --json -k topic"), &token_file)).unwrap();
    assert_eq!([&response["names"][0]["name"], &response["names"][0]["parent"]], ["refund-requests", "local"]);

    let listed = run(&format!("outrigger find {url} --kind message leaking"), &token_file);
    let [text, facts, command] = listed.lines().collect::<Vec<_>>()[..] else { panic!("{listed}") };
    assert!(text == "leak" && facts.starts_with("  refunds, 1 record, last at "), "{listed}");
    assert!(run(command, &token_file).contains("leak"));
    let messages = |token: &Token| {
        request(process.web, "GET", "/api/v1/names?q=leaks", token, &Value::Null).json().unwrap()["messages"].take()
    };
    assert_eq!(messages(&reader)[0]["query"]["q"], "service=refunds message:\"leak\"");
    assert_eq!(messages(&stranger), json!([]));

    check(&process, &reader, "passport", &["field passport"]);
    run(&format!("outrigger delete logs {url} --since 1h --yes leak"), &token_file);
    let response = request(process.web, "GET", "/api/v1/names?q=passport", &reader, &Value::Null).json().unwrap();
    assert_eq!(response["names"], json!([]), "deleted names are gone at once");
    assert_eq!(messages(&reader), json!([]));

    process.kill().unwrap();
    let process = start_ready(&plan);
    check(&process, &reader, "refund", &[service, metric, field, operation]);
    check(&process, &reader, "passport", &[]);
    assert_eq!(process.terminate(DEADLINE).unwrap().code(), Some(0));
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn a_bridge_that_never_answers_is_named_and_does_not_hold_up_searches() {
        let dir = tempfile::tempdir().unwrap();
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut plan = ProcessPlan::in_dir(dir.path());
        plan.collector_yaml =
            format!("  bridges:\n    queues: [{{ name: silent, url: \"http://{}\" }}]\n", silent.local_addr().unwrap());
        let process = start_ready(&plan);
        let search = || {
            let response = http_client::get(process.web, "/api/v1/names?kind=topic", DEADLINE).unwrap().json().unwrap();
            assert_eq!(
                (&response["cut_short"], &response["missing_bridges"]),
                (&json!("bridge"), &json!(["queue-bridge silent"]))
            );
            response["took_ms"].as_f64().unwrap()
        };
        assert!(search() < 5_000.0, "the first search does not wait for the deadline of bridges");
        let fastest = std::iter::repeat_with(search).take(10).fold(f64::INFINITY, f64::min);
        assert!(fastest < 100.0, "later ones do not wait at all: {fastest} ms");
        stopped_cleanly(process);
    }
}
