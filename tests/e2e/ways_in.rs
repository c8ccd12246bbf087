//! Loki push, Elasticsearch, Zipkin, syslog and scraping, with requests that are written here. `shippers` has the real senders.

use crate::endings::{all_spans, balanced, start_ready, stopped_cleanly};
use crate::tokens::{new_token, write_tokens};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use basics::Timestamp;
use serde_json::{Value, json};
use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::path::Path;
use std::process::Command;
use std::time::{SystemTime, UNIX_EPOCH};
use testkit::api_client::search_all;
use testkit::http_client::{HttpConnection, HttpResponse, get, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually, reserve_address};
use tests::prometheus::Prometheus;

pub(crate) const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const PUSH: &str = "/loki/api/v1/push";

pub(crate) fn now() -> Timestamp {
    Timestamp(0).saturating_add(SystemTime::now().duration_since(UNIX_EPOCH).unwrap())
}

/// Starts a collector with these lines of its section.
pub(crate) fn start(dir: &Path, collector_yaml: &str) -> OutriggerProcess {
    start_ready(&ProcessPlan { collector_yaml: format!("  {collector_yaml}\n"), ..ProcessPlan::in_dir(dir) })
}

/// Waits until a search finds this many records, and returns them, the oldest first.
#[track_caller]
pub(crate) fn found(process: &OutriggerProcess, query: &str, count: usize) -> Vec<Value> {
    eventually(&format!("{query} finds {count} records"), || {
        let mut records = search_all(process.web, query).unwrap().records;
        records.reverse();
        assert!(records.len() <= count, "{query}: {records:#?}");
        if records.len() == count { Ok(records) } else { Err(format!("{} so far", records.len())) }
    })
}

/// The addresses of the syslog listeners, in the order of the configuration.
pub(crate) fn syslog_addresses(process: &OutriggerProcess) -> Vec<SocketAddr> {
    let printed =
        eventually("the start text is printed", || Some(process.printed()).filter(|text| text.contains("Ctrl-C")));
    let urls = printed.lines().filter_map(|line| line.trim_start().strip_prefix("syslog ")?.split_whitespace().next());
    urls.map(|url| url.split_once("://").unwrap().1.parse().unwrap()).collect()
}

fn ask(process: &OutriggerProcess, target: &str) -> Value {
    get(process.web, target, DEADLINE).unwrap().json().unwrap()
}

pub(crate) fn request(at: SocketAddr, line: &str, headers: &[(&str, &str)], body: &str) -> HttpResponse {
    let (method, target) = line.split_once(' ').unwrap();
    let headers = [&[("content-type", "application/json")], headers].concat();
    HttpConnection::connect(at, DEADLINE).unwrap().request(method, target, &headers, body.as_bytes()).unwrap()
}

/// A push request with one entry for each time.
fn push(labels: Value, times: &[Timestamp]) -> String {
    let values: Vec<Value> = times.iter().map(|time| json!([time.0.to_string(), "slow", { "order": "7" }])).collect();
    json!({ "streams": [{ "stream": labels, "values": values }] }).to_string()
}

fn account(process: &OutriggerProcess, signal: &str) -> Value {
    let accounts = ask(process, "/api/v1/ingest")["accounts"].take();
    accounts
        .as_array()
        .unwrap()
        .iter()
        .find(|account| account["tenant"] == "default" && account["signal"] == signal)
        .unwrap()
        .clone()
}

pub(crate) fn doctor(process: &OutriggerProcess, dir: &Path) -> String {
    let mut command = Command::new(binary_path());
    let output = command.args(["doctor", "--url", &process.web.to_string()]).current_dir(dir).output().unwrap();
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn pushed_labels_come_back_from_logql_and_survive_a_kill() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    for port in [process.otlp_http, process.web] {
        let body = push(json!({ "job": "varlogs", "app": "shop", "level": "warning" }), &[now()]);
        assert_eq!(request(port, &format!("POST {PUSH}"), &[], &body).status, 204);
    }
    assert_eq!(account(&process, "logs")["received_by_protocol"], json!({ "loki": 2 }));
    process.kill().unwrap();

    let process = start(dir.path(), "");
    found(&process, "service=shop level=warn order=7", 2);
    let series = ask(&process, &format!("/loki/api/v1/series?match[]={}", percent_encoded(r#"{level="warning"}"#)));
    assert_eq!(
        series["data"],
        json!([{ "job": "varlogs", "app": "shop", "level": "warning", "service_name": "shop" }])
    );
    let query = percent_encoded(r#"sum by (level) (count_over_time({job="varlogs"} | order="7" [5m]))"#);
    let counted = ask(&process, &format!("/loki/api/v1/query?query={query}"))["data"]["result"][0].take();
    assert_eq!((&counted["metric"], &counted["value"][1]), (&json!({ "level": "warning" }), &json!("2")));
    stopped_cleanly(process);
}

#[test]
fn requests_of_all_protocols_share_one_store() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let record = json!({ "body": { "stringValue": "slow" } });
    let otlp = json!({ "resourceLogs": [{ "scopeLogs": [{ "logRecords": [record] }] }] }).to_string();
    for _ in 0..2 {
        let pushed = push(json!({ "app": "shop" }), &[now()]);
        let bulk = "{\"index\":{}}\n{\"message\":\"slow\"}\n";
        for (path, body) in [("/v1/logs", &*otlp), (PUSH, &pushed), ("/shop/_bulk", bulk)] {
            assert!(request(process.otlp_http, &format!("POST {path}"), &[], body).status < 300, "{path}");
        }
    }
    found(&process, "slow", 6);
    assert_eq!(account(&process, "logs")["received_by_protocol"], json!({ "otlp": 2, "loki": 2, "elasticsearch": 2 }));
    stopped_cleanly(process);
}

#[test]
fn a_request_with_a_rejected_record_says_so_and_the_rest_is_stored() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let old = Timestamp::from_seconds(1_600_000_000);
    let line = format!("POST {PUSH}");
    let partly = request(process.web, &line, &[], &push(json!({}), &[old, now()]));
    assert!(partly.status == 400 && partly.text().contains("older than the retention"), "{}", partly.text());
    assert_eq!(request(process.web, &line, &[], &push(json!({}), &[old])).status, 400);
    let broken = request(process.web, &line, &[], r#"{"streams":[{"values":[["1","a"],"#);
    assert!(broken.status == 400 && broken.text().contains("cannot read the request as JSON"), "{}", broken.text());

    let documents = format!("{{\"index\":{{}}}}\n{{\"@timestamp\":\"{old}\"}}\n{{\"create\":{{}}}}\nnot JSON\n");
    let response = request(process.web, "PUT /elasticsearch/shop/_bulk", &[], &documents);
    assert_eq!(response.header("x-elastic-product"), Some("Elasticsearch"));
    let response = response.json().unwrap();
    assert_eq!((&response["errors"], &response["items"][0]["index"]["status"]), (&json!(true), &json!(400)));
    assert_eq!(response["items"][1], json!({ "create": { "status": 201 } }));
    let refused = request(process.otlp_http, "POST /_bulk", &[], "{\"a\":1}\n");
    assert_eq!(
        (refused.status, &refused.json().unwrap()["error"]["type"]),
        (400, &json!("illegal_argument_exception"))
    );
    assert!(request(process.web, "POST /_bulk", &[], "").text().contains("must end in /elasticsearch"));

    let span = json!([7, { "traceId": TRACE, "id": "1", "name": "pay", "timestamp": now().0 / 1_000, "duration": 5 }]);
    assert_eq!(request(process.web, "POST /api/v2/spans", &[], &span.to_string()).status, 400);
    assert_eq!(request(process.otlp_http, "POST /api/v2/spans", &[], "{}").status, 400);

    let mut process = process;
    let logs = balanced(&process);
    assert_eq!((logs.stored, logs.rejected, logs.refused_requests, all_spans(&mut process).len()), (2, 3, 2, 1));
    let report = doctor(&process, dir.path());
    assert!(
        report.contains("records were rejected: time is older") && report.contains("elasticsearch 2, loki 3, zipkin 2"),
        "{report}"
    );
    stopped_cleanly(process);
}

#[test]
fn a_sender_waits_out_a_quota_and_is_refused_with_503_only_then() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "quotas: { each_tenant: { records_per_second: 10, burst_records: 10 } }");
    let send = |count: i64| {
        let times: Vec<_> = (0..count).map(|nanos| Timestamp(now().0 - nanos)).collect();
        request(process.web, &format!("POST {PUSH}"), &[], &push(json!({}), &times))
    };
    assert_eq!([send(10).status, send(10).status, send(10).status], [204; 3]);
    assert_eq!(balanced(&process).refused_requests, 0);
    // A request beyond the burst is admitted, and leaves a debt of a minute.
    assert_eq!(send(600).status, 204);
    let refused = send(1);
    assert!(refused.status == 503 && refused.header("retry-after").is_some(), "{}", refused.text());
    assert_eq!(account(&process, "logs")["refused"]["quota"]["requests"], 1);
    stopped_cleanly(process);
}

#[test]
fn the_token_may_be_a_password_or_an_api_key() {
    let dir = tempfile::tempdir().unwrap();
    let sender = new_token("shop", "ingest", &[]);
    let reader = new_token("anna", "query", &[]);
    write_tokens(&dir.path().join("tokens.yaml"), &[&sender, &reader]);
    let more_yaml = "security: { token_file: tokens.yaml }\n".to_owned();
    let process = start_ready(&ProcessPlan { more_yaml, ..ProcessPlan::in_dir(dir.path()) });
    let pair = |token: &str| STANDARD.encode(format!("any:{token}"));
    for (credential, status) in [
        (format!("Basic {}", pair(&sender.secret)), 204),
        (format!("ApiKey {}", pair(&sender.secret)), 204),
        (format!("ApiKey {}", sender.secret), 204),
        (format!("Basic {}", pair(&reader.secret)), 403),
        (format!("Basic {}", STANDARD.encode(format!("{}:", sender.secret))), 401),
    ] {
        for port in [process.otlp_http, process.web] {
            let response =
                request(port, &format!("POST {PUSH}"), &[("authorization", &credential)], &push(json!({}), &[now()]));
            assert_eq!(response.status, status, "{credential}: {}", response.text());
        }
    }
    let refused = request(process.web, "POST /elasticsearch/_bulk", &[], "");
    assert_eq!((refused.status, &refused.json().unwrap()["error"]["type"]), (401, &json!("security_exception")));
    assert!(refused.header("www-authenticate").unwrap().starts_with("Basic "));
    assert_eq!(request(process.web, "GET /elasticsearch", &[], "").status, 401);
}

#[test]
fn syslog_is_received_in_all_framings_and_what_was_written_before_a_stop_is_kept() {
    let dir = tempfile::tempdir().unwrap();
    let listeners = "syslog: [{ protocol: udp, listen: '127.0.0.1:0' }, { protocol: tcp, listen: '127.0.0.1:0' }]";
    let process = start(dir.path(), listeners);
    let [udp, tcp] = syslog_addresses(&process)[..] else { panic!("two listeners") };
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.send_to(format!("<11>1 {} web-1 cart 7 - - failed trace_id={TRACE}", now()).as_bytes(), udp).unwrap();
    found(&process, &format!("service=cart level=error host.name=web-1 trace_id={TRACE}"), 1);
    let mut stream = TcpStream::connect(tcp).unwrap();
    stream.write_all(b"11 <12>counted<12>ended\0<12>two\n lines\n").unwrap();
    let bodies: Vec<_> = found(&process, "level=warn", 3).iter().map(|record| record["body"].clone()).collect();
    assert_eq!(bodies, ["counted", "ended", "two\n lines"]);
    for start in
        ["POST / HTTP/1.1\r\nHost: a", "PUT /a HTTP/1.1", "PRI * HTTP/2.0", "*1\r\n$4\r\nPING", "SSH-2.0-a", "7"]
    {
        assert_eq!(request_to_syslog(tcp, start), 0, "{start}");
    }
    socket.send_to(b"forged:1|c", udp).unwrap();
    eventually("doctor names the other protocols", || {
        let report = doctor(&process, dir.path());
        report.contains("the sender speaks HTTP") && report.contains("must begin with a priority")
    });

    // Equal messages are no retries.
    stream.write_all("<14>again\n".repeat(5_000).as_bytes()).unwrap();
    socket.send_to(b"<14>again", udp).unwrap();
    assert!(process.terminate(DEADLINE).unwrap().success());
    let process = start(dir.path(), "");
    found(&process, "again", 5_001);
    found(&process, "forged", 0);
    stopped_cleanly(process);
}

/// Sends a syslog message as the body of another protocol's request, and returns the length of the response.
fn request_to_syslog(at: SocketAddr, start: &str) -> usize {
    let mut stream = TcpStream::connect(at).unwrap();
    stream.write_all(format!("{start}\r\n\r\n<11>forged\n").as_bytes()).unwrap();
    stream.read_to_end(&mut Vec::new()).unwrap_or(0)
}

#[test]
fn a_list_of_senders_also_applies_to_this_machine() {
    let dir = tempfile::tempdir().unwrap();
    let listener = |allow: &str| format!("{{ protocol: udp, listen: '127.0.0.1:0', allow: [{allow}] }}");
    let process = start(dir.path(), &format!("syslog: [{}, {}]", listener("10.0.0.0/8"), listener("127.0.0.1")));
    let [closed, open] = syslog_addresses(&process)[..] else { panic!("two listeners") };
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.send_to(b"<14>paid, refused", closed).unwrap();
    eventually("doctor names the sender", || doctor(&process, dir.path()).contains("not in the listener's `allow`"));
    socket.send_to(b"<14>paid", open).unwrap();
    assert_eq!(found(&process, "paid", 1)[0]["body"], "paid");
    stopped_cleanly(process);
}

#[test]
fn a_retry_with_whole_seconds_is_stored_once_unless_its_lines_may_be_new() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path(), "");
    let second = now().0 / 1_000_000_000;
    let retried = push(json!({ "app": "a" }), &[second - 2, second - 2, second - 1].map(Timestamp::from_seconds));
    let repeated = push(json!({ "app": "b" }), &[Timestamp::from_seconds(second)]);
    for body in [&retried, &retried, &repeated, &repeated] {
        assert_eq!(request(process.web, &format!("POST {PUSH}"), &[], body).status, 204);
    }
    found(&process, "service=b", 2);
    found(&process, "service=a", 3);
    stopped_cleanly(process);
}

#[test]
fn over_its_quota_a_tcp_sender_loses_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let quota = "quotas: { each_tenant: { records_per_second: 5000, burst_records: 100 } }";
    let process = start(dir.path(), &format!("syslog: [{{ protocol: tcp, listen: '127.0.0.1:0' }}]\n  {quota}"));
    let mut stream = TcpStream::connect(syslog_addresses(&process)[0]).unwrap();
    stream.write_all(format!("<14>{}\n", "x".repeat(100)).repeat(10_000).as_bytes()).unwrap();
    drop(stream);
    eventually("all messages are stored", || balanced(&process).stored == 10_000);
    stopped_cleanly(process);
}

#[test]
fn a_listener_that_the_network_reaches_must_name_its_senders() {
    let dir = tempfile::tempdir().unwrap();
    let check = |yaml: &str| {
        fs::write(dir.path().join("outrigger.yaml"), yaml).unwrap();
        let output = Command::new(binary_path()).arg("check").current_dir(dir.path()).output().unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    assert!(check("collector: {syslog: [{protocol: udp, listen: '0.0.0.0:5514'}]}").contains("allow: [10.0.0.0/8]"));
    assert!(
        check("collector: {syslog: [{protocol: udp, listen: '0.0.0.0:5514', allow: [10.0.0.0/8]}]}")
            .contains("is valid")
    );
    assert!(
        check("collector: {syslog: [{protocol: tls, listen: '127.0.0.1:6514'}]}").contains("TLS needs a certificate")
    );
    fs::write(dir.path().join("p.yml"), "scrape_configs:\n- job_name: a\n  consul_sd_configs: []").unwrap();
    assert!(check("collector: {scrape: {files: [p.yml]}}").contains("p.yml:3:3: consul_sd_configs is not supported"));
}

/// Serves the file `page` of a folder at `/metrics/`, to callers that know the password. Without the file it answers 500.
pub(crate) fn exporter(dir: &Path) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let page = dir.join("page");
    let address = listener.local_addr().unwrap();
    let response = move |mut stream: TcpStream| {
        let mut head = vec![0; 4_096];
        let length = stream.read(&mut head)?;
        let head = String::from_utf8_lossy(&head[..length]);
        let (status, body) = match fs::read_to_string(&page) {
            _ if head.starts_with("GET /metrics ") => ("307 Moved\r\nlocation: /metrics/", String::new()),
            _ if !head.contains(&STANDARD.encode("anna:open")) => ("401 Unauthorized", String::new()),
            Ok(page) => ("200 OK\r\ncontent-type: text/plain; version=0.0.4", page),
            Err(_) => ("500 Failed", String::new()),
        };
        write!(stream, "HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len())
    };
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            response(stream).unwrap_or_default();
        }
    });
    address
}

/// Replaces a file so that it is whole at any moment.
pub(crate) fn replace(path: &Path, text: &str) {
    fs::write(path.with_extension("next"), text).unwrap();
    fs::rename(path.with_extension("next"), path).unwrap();
}

#[test]
fn series_end_when_they_leave_their_page_or_their_target_leaves() {
    let dir = tempfile::tempdir().unwrap();
    let page = dir.path().join("page");
    let targets = dir.path().join("targets.json");
    replace(&page, "# HELP orders_total Orders.\n# TYPE orders_total counter\norders_total{shop=\"a\"} 7\ncarts 2\n");
    let exporter = exporter(dir.path());
    let nothing = reserve_address().unwrap();
    replace(&targets, &json!([{ "targets": [exporter, nothing] }]).to_string());
    let job = "{job_name: shop, scrape_interval: 1s, basic_auth: {username: anna, password: open}, file_sd_configs: [{files: [targets.json]}]}";
    replace(&dir.path().join("prometheus.yml"), &format!("scrape_configs: [{job}]"));
    let process = start(dir.path(), "scrape: { files: [prometheus.yml] }");
    let api = Prometheus::at(process.web, None);
    let has = |query: &str, count: usize| {
        eventually(&format!("{query} has {count} series"), || api.now(query).len() == count)
    };

    has(&format!(r#"orders_total{{job="shop",instance="{exporter}",shop="a"}} == 7"#), 1);
    has(&format!(r#"up{{instance="{exporter}"}} == 1 or up{{instance="{nothing}"}} == 0"#), 2);
    assert_eq!(ask(&process, "/api/v1/metadata?metric=orders_total")["data"]["orders_total"][0]["type"], "counter");
    eventually("doctor names the target that is down", || {
        let report = doctor(&process, dir.path());
        report.contains(&format!("http://{nothing}/metrics of job shop is down"))
            && report.contains("1 of 2 targets up")
    });
    replace(&page, "carts 3\n");
    has("orders_total or carts", 1);
    replace(&page, "carts 4\n<html>\n");
    has("carts or up == 1", 0);
    let errors = || ask(&process, "/api/v1/targets")["data"]["activeTargets"][0]["lastError"].take();
    eventually("the error is listed", || errors() == "line 2: expected a number after the series");
    assert!(api.now("max_over_time(carts[5m]) == 4").is_empty());
    replace(&targets, "[]");
    has(r#"{job="shop"}"#, 0);
    stopped_cleanly(process);
}
