//! Tokens go only where they were told to, and nothing that the program prints holds a secret.

use crate::endings::start_ready;
use crate::ways_in::{TRACE, found, start};
use serde_json::json;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex};
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually, reserve_address};

const MARKER: &str = "quokkajinx";

/// Whether a command succeeded, and all that it printed.
fn run(dir: &Path, line: &str, variables: &[(&str, &str)]) -> (bool, String) {
    let mut command = Command::new(binary_path());
    let output = command.args(line.split(' ')).envs(variables.iter().copied()).current_dir(dir).output().unwrap();
    (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

/// A server that passes the path, the headers and the body of each request to `respond`, and remembers the paths.
fn serve(
    respond: impl Fn(&str, &str, &[(&str, &str)], &[u8]) -> (String, Vec<u8>) + Send + 'static,
) -> (SocketAddr, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let paths = Arc::new(Mutex::new(Vec::new()));
    let seen = paths.clone();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut reader = BufReader::new(stream.unwrap());
            let lines = reader.by_ref().lines().map(Result::unwrap);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            let Some(first) = head.first() else { continue };
            let words: Vec<&str> = first.split(' ').collect();
            let mut headers: Vec<(&str, &str)> = head.iter().filter_map(|line| line.split_once(": ")).collect();
            let length = headers.iter().find(|(name, _)| *name == "content-length");
            let mut body = vec![0; length.map_or(0, |(_, length)| length.parse().unwrap())];
            reader.read_exact(&mut body).unwrap();
            headers.retain(|(name, _)| !["host", "content-length"].contains(name));
            seen.lock().unwrap().push(words[1].to_owned());
            let (status, body) = respond(words[0], words[1], &headers, &body);
            let head = format!("HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n", body.len());
            reader.get_mut().write_all(&[head.into_bytes(), body].concat()).unwrap();
        }
    });
    (address, paths)
}

/// Runs a command whose `--url` is a proxy in front of `process`, and checks that its log records pass through the proxy.
#[track_caller]
fn deliver_through_a_proxy(process: &OutriggerProcess, dir: &Path, command: &str, variables: &[(&str, &str)]) {
    let web = process.web;
    let (proxy, paths) = serve(move |method, path, headers, body| {
        let path = path.strip_prefix("/outrigger").unwrap();
        let response = HttpConnection::connect(web, DEADLINE).unwrap().request(method, path, headers, body).unwrap();
        (format!("{} OK", response.status), response.body)
    });
    let (is_done, printed) = run(dir, &format!("{command} --url http://{proxy}/outrigger"), variables);
    assert!(is_done, "{printed}");
    let paths = paths.lock().unwrap();
    assert!(paths.iter().any(|path| path == "/outrigger/v1/logs"), "{command}: {paths:?}");
}

#[test]
fn send_delivers_through_the_one_address_of_a_proxy() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    std::fs::write(dir.path().join("mill.log"), "INFO ground\n").unwrap();
    // An option outranks a variable.
    let elsewhere = format!("http://{}", process.otlp_http);
    deliver_through_a_proxy(&process, dir.path(), "send mill.log", &[("OUTRIGGER_OTLP_URL", &elsewhere)]);
    found(&process, "service:mill ground", 1);
}

#[test]
fn no_command_follows_a_redirect() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("mill.log"), "INFO ground\n").unwrap();
    let (other, reached) = serve(|_, _, _, _| ("200 OK".to_owned(), b"{}".to_vec()));
    let (first, _) = serve(move |_, _, _, _| (format!("307 Moved\r\nlocation: http://{other}/{MARKER}"), Vec::new()));
    for command in [
        "send mill.log",
        "demo --once --rate 1",
        "mark a",
        "logs a",
        "services",
        "cache stats",
        "queue topics",
        "incident save a.incident",
        "silence list",
    ] {
        let (is_done, printed) = run(dir.path(), &format!("{command} --url http://{first}"), &[]);
        assert!(!is_done && printed.contains(&format!("redirects to http://{other}")), "{command}: {printed}");
        assert!(!printed.contains(MARKER), "{command}: {printed}");
    }
    assert_eq!(*reached.lock().unwrap(), [""; 0]);
}

#[test]
fn no_error_of_the_command_line_shows_a_secret() {
    let dir = tempfile::tempdir().unwrap();
    let mut leaks = Vec::new();
    for (line, variable) in [
        ("logs a --url https://kim:SECRET@127.0.0.1:9", ""),
        ("logs a --url http://kim:SECRET", ""),
        ("logs a --url ftp://127.0.0.1/SECRET", ""),
        ("data backup out --url http://127.0.0.1:9/?token=SECRET", ""),
        ("logs a --token-file otr_SECRET", ""),
        ("logs a --password=SECRET", ""),
        ("logs a otr_SECRET", ""),
        ("ready https://kim:SECRET@127.0.0.1:9", ""),
        ("data fetch --bucket s3://kim:SECRET@logs", ""),
        ("send --help", "OUTRIGGER_OTLP_URL=https://kim:SECRET@a.example"),
        ("services", "OUTRIGGER_TOKEN_FILE=SECRET"),
        (
            "services --url https://127.0.0.1:9 --certificate-file a.pem",
            "OUTRIGGER_KEY_FILE=-----BEGIN KEY-----\nSECRET",
        ),
    ] {
        let variable = variable.replace("SECRET", MARKER);
        let (_, printed) = run(dir.path(), &line.replace("SECRET", MARKER), variable.split_once('=').as_slice());
        if printed.is_empty() || printed.contains(MARKER) {
            leaks.push(format!("{line}: {printed}"));
        }
    }
    assert!(leaks.is_empty(), "{}", leaks.join("\n"));
}

#[test]
fn the_start_text_the_log_check_and_doctor_show_no_secret_of_a_valid_configuration() {
    let dir = tempfile::tempdir().unwrap();
    let unreachable = reserve_address().unwrap();
    let rules = "groups: [{ name: a, interval: 1s, rules: [{ alert: Always, expr: vector(1) }] }]";
    std::fs::write(dir.path().join("rules.yml"), rules).unwrap();
    let collector_yaml = format!(
        "  rules:\n    files: [{:?}]\n    alertmanagers: ['http://{unreachable}/{MARKER}']\n    \
         webhooks: ['http://{unreachable}/{MARKER}?key={MARKER}']\n    chats: [{{ format: slack, url: 'http://{unreachable}/{MARKER}' }}]\n  \
         forward: [{{ name: central, endpoint: 'http://{unreachable}/{MARKER}' }}]\n  \
         bridges: {{ caches: [{{ name: shop, url: 'http://{unreachable}/{MARKER}' }}] }}\n",
        dir.path().join("rules.yml"),
    );
    let bridges = format!(
        "cache: {{ backend: {{ url: 'redis://kim:{MARKER}@{unreachable}' }} }}\nqueue: {{ backend: {{ url: 'amqp://kim:{MARKER}@{unreachable}' }} }}\n"
    );
    std::fs::write(dir.path().join("all.yaml"), format!("collector:\n{collector_yaml}{bridges}")).unwrap();
    let process = start_ready(&ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) });
    std::fs::write(dir.path().join("mill.log"), "INFO ground\n").unwrap();
    let url = format!("--url http://{}", process.web);
    assert!(run(dir.path(), &format!("send mill.log {url}"), &[]).0);
    eventually("all receivers have failed", || process.printed().matches("cannot deliver alerts").count() >= 3);

    let (is_valid, mut shown) = run(dir.path(), "check --config all.yaml", &[]);
    assert!(is_valid, "{shown}");
    shown += &run(dir.path(), &format!("doctor --config all.yaml {url}"), &[]).1;
    for path in ["/api/v1/forward", "/api/v1/alerts/receivers", "/api/v1/caches", "/readyz", "/metrics"] {
        shown += &get(process.web, path, DEADLINE).unwrap().text();
    }
    shown += &process.printed();
    let leaks: Vec<&str> = shown.lines().filter(|line| line.contains(MARKER)).collect();
    assert!(leaks.is_empty(), "{leaks:#?}");
}

#[test]
fn a_field_is_masked_although_a_protocol_has_flattened_it() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "mask: { presets: [tokens], rules: [{ name: home, fields: [address] }] }");
    let micros = crate::ways_in::now().0 / 1_000;
    let shipped = json!({ "message": "paid", "agent": { "ephemeral_id": "1" }, "address": { "street": MARKER } });
    let entry = json!([format!("{micros}001"), "paid", { "credentials_key": MARKER }]);
    let pushed = json!({ "streams": [{ "stream": { "address_street": MARKER }, "values": [entry] }] });
    let annotation = json!({ "timestamp": micros, "value": json!({ "address": { "street": MARKER } }).to_string() });
    let span = json!({ "traceId": TRACE, "id": "1".repeat(16), "name": "pay", "timestamp": micros, "annotations": [annotation] });
    for (path, body) in [("/shop/_doc", shipped), ("/loki/api/v1/push", pushed), ("/api/v2/spans", json!([span]))] {
        let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
        let headers = [("content-type", "application/json")];
        let response = connection.request("POST", path, &headers, body.to_string().as_bytes()).unwrap();
        assert!(response.status < 300, "{path}: {}", response.text());
    }
    let records = json!(found(&process, "paid", 2)).to_string();
    let trace = eventually("the span is stored", || {
        let response = get(process.web, &format!("/api/v1/traces/{TRACE}"), DEADLINE).unwrap();
        Some(response.text()).filter(|text| text.contains("street"))
    });
    assert!(!records.contains(MARKER) && !trace.contains(MARKER), "{records}\n{trace}");
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn demo_delivers_through_the_one_address_of_a_proxy() {
        let dir = tempfile::tempdir().unwrap();
        let process = start(dir.path(), "");
        deliver_through_a_proxy(&process, dir.path(), "demo --once --rate 1", &[]);
        let services = get(process.web, "/api/v1/services", DEADLINE).unwrap().text();
        assert!(services.contains("checkout"), "{services}");
    }
}
