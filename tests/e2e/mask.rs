//! Secrets that are sent by every protocol and coding are in no file, no forwarded request and no line of the log.

use crate::endings::balanced;
use crate::ways_in::{TRACE, found, now, start, syslog_addresses};
use basics::Timestamp;
use codecs::deflate::deflate;
use codecs::inflate::{Coding, unsnap};
use codecs::otlp::records::RecordLimits;
use model::Telemetry;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::{SystemTime, UNIX_EPOCH};
use testkit::api_client::search_all;
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually};
use tests::environment::require_program;

const RULES: &str = r#"  mask:
    presets: [tokens, passwords, card_numbers, korean_resident_numbers]
    rules:
      - { name: email, patterns: ['[a-z0-9]+@example\.kr'] }
      - { name: idle, fields: [unused] }
      - { name: foreign, fields: [unused], tenants: [lab] }
"#;
const INGESTION_RULES: &str = r#"rules:
  - { name: health, query: "service:shop healthz", steps: [drop] }
  - { name: idle, query: "service:unused", steps: [drop] }
"#;
const CARD: &str = "4111111111111111";
const RESIDENT: &str = "900101-1234567";

/// One request.
struct SentRequest {
    path: String,
    content_type: &'static str,
    coding: Coding,
    body: Vec<u8>,
    /// A word that only this request has, wherever it has a secret.
    secret: String,
}

fn attribute(key: &str, text: &str) -> Value {
    json!({ "key": key, "value": { "stringValue": text } })
}

fn otlp_json(signal: Telemetry, secret: &str, nanos: u128) -> Value {
    let time = nanos.to_string();
    let attributes = json!([
        attribute("http.request.header.authorization", secret),
        attribute("url.full", &format!("https://kim:{secret}@shop/pay?api_key={secret}&card={CARD}")),
        { "key": "user", "value": { "kvlistValue": { "values": [attribute("password", secret)] } } },
    ]);
    let resource = json!({ "attributes": [attribute("service.name", "shop"), attribute("db.password", secret)] });
    let text = format!("주민번호{RESIDENT}인 {secret}@example.kr paid with {CARD}");
    match signal {
        Telemetry::Logs => {
            let line = json!({ "msg": text, "request": json!({ "password": secret, "card": 4_111_111_111_111_111_u64 }).to_string() });
            let record = |time: &str, body: String| json!({ "timeUnixNano": time, "body": { "stringValue": body }, "attributes": attributes });
            let records = [
                record(&time, line.to_string()),
                record(&time, format!("healthz {secret}")),
                record("5", secret.into()),
            ];
            json!({ "resourceLogs": [{ "resource": resource, "scopeLogs": [{ "logRecords": records }] }] })
        }
        Telemetry::Spans => {
            let span = json!({
                "traceId": format!("{nanos:032x}"), "spanId": "00f067aa0ba902b7", "name": format!("GET /?token={secret}"), "kind": 2,
                "startTimeUnixNano": time, "endTimeUnixNano": time, "attributes": attributes, "status": { "code": 2, "message": text },
                "events": [{ "name": "login", "attributes": attributes }], "links": [{ "attributes": attributes }],
            });
            json!({ "resourceSpans": [{ "resource": resource, "scopeSpans": [{ "spans": [span] }] }] })
        }
        Telemetry::Metrics => {
            let exemplars = [json!({ "asInt": "1", "filteredAttributes": attributes })];
            let point = json!({ "timeUnixNano": time, "asInt": "1", "attributes": attributes, "exemplars": exemplars });
            let metrics = [json!({ "name": "logins", "gauge": { "dataPoints": [point] } })];
            json!({ "resourceMetrics": [{ "resource": resource, "scopeMetrics": [{ "metrics": metrics }] }] })
        }
    }
}

fn protobuf(signal: Telemetry, json: &[u8]) -> Vec<u8> {
    let oldest = Timestamp::MIN;
    let newest = Timestamp::MAX;
    let limits = RecordLimits {
        signal,
        records_max: 9,
        record_bytes_max: 1 << 20,
        attributes_max: 9,
        depth_max: 9,
        oldest,
        newest,
    };
    let mut message = Vec::new();
    codecs::otlp_json::to_protobuf(json, &limits, &mut message).unwrap();
    message
}

fn remote_write(secret: &str, nanos: u128) -> Vec<u8> {
    let field = |number: u8, bytes: &[u8]| [&[number << 3 | 2, u8::try_from(bytes.len()).unwrap()][..], bytes].concat();
    let label = |name: &str, value: &str| field(1, &[field(1, name.as_bytes()), field(2, value.as_bytes())].concat());
    let time = (0..7).map(|group| {
        u8::try_from((nanos / 1_000_000) >> (7 * group) & 0x7f).unwrap() | if group < 6 { 0x80 } else { 0 }
    });
    let sample: Vec<u8> = [9].into_iter().chain(1_f64.to_le_bytes()).chain([16]).chain(time).collect();
    field(1, &[label("__name__", "logins"), label("token", secret), field(2, &sample)].concat())
}

fn requests() -> Vec<SentRequest> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos();
    let mut all: Vec<SentRequest> = Vec::new();
    let next = |count: usize| {
        (format!("hunter{}{}x", char::from(b'a' + u8::try_from(count / 10).unwrap()), count % 10), now - count as u128)
    };
    let signals = [
        (Telemetry::Logs, "logs", "logs.v1.Logs"),
        (Telemetry::Spans, "traces", "trace.v1.Trace"),
        (Telemetry::Metrics, "metrics", "metrics.v1.Metrics"),
    ];
    for (signal, name, service) in signals {
        for coding in Coding::ALL {
            for content_type in ["application/json", "application/x-protobuf", "application/grpc"] {
                let (secret, nanos) = next(all.len());
                let json = otlp_json(signal, &secret, nanos).to_string().into_bytes();
                let body = if content_type == "application/json" { json } else { protobuf(signal, &json) };
                let path = match content_type {
                    "application/grpc" => format!("/opentelemetry.proto.collector.{service}Service/Export"),
                    _ => format!("/v1/{name}"),
                };
                all.push(SentRequest { path, content_type, coding, body, secret });
            }
        }
    }
    for coding in [Coding::Snappy, Coding::Zstd] {
        let (secret, nanos) = next(all.len());
        let body = remote_write(&secret, nanos);
        all.push(SentRequest {
            path: "/api/v1/write".into(),
            content_type: "application/x-protobuf",
            coding,
            body,
            secret,
        });
    }
    all
}

fn send(process: &OutriggerProcess, request: &SentRequest) {
    let SentRequest { path, content_type, coding, .. } = request;
    let body = deflate(*coding, &request.body).unwrap_or_else(|| request.body.clone());
    if *content_type != "application/grpc" {
        let headers = [("content-type", *content_type), ("content-encoding", coding.name())];
        let response =
            HttpConnection::connect(process.otlp_http, DEADLINE).unwrap().request("POST", path, &headers, &body);
        let response = response.unwrap();
        return assert!(response.status < 300, "{path}: {}", response.text());
    }
    let mut file = tempfile::NamedTempFile::new().unwrap();
    let length = u32::try_from(body.len()).unwrap().to_be_bytes();
    file.write_all(&[&[u8::from(*coding != Coding::Identity)][..], &length, &body].concat()).unwrap();
    require_program("curl");
    let mut curl = Command::new("curl");
    curl.args([
        "-s",
        "-D-",
        "-o/dev/null",
        "--http2-prior-knowledge",
        "-H",
        "content-type: application/grpc",
        "-H",
        "te: trailers",
    ]);
    curl.args([
        "-H",
        &format!("grpc-encoding: {}", coding.name()),
        "--data-binary",
        &format!("@{}", file.path().display()),
    ]);
    let told = curl.arg(format!("http://{}{path}", process.otlp_grpc)).output().unwrap().stdout;
    let told = String::from_utf8_lossy(&told);
    // A failure has its status in the headers. curl may stop before the trailers of a success.
    assert!(
        told.starts_with("HTTP/2 200") && !told.replace("grpc-status: 0", "").contains("grpc-status"),
        "{path}: {told}"
    );
}

/// An endpoint that refuses everything, so that each forwarded request is also kept in the data directory.
fn destination() -> (SocketAddr, Arc<Mutex<Vec<Vec<u8>>>>) {
    let socket = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = socket.local_addr().unwrap();
    let bodies = Arc::<Mutex<Vec<Vec<u8>>>>::default();
    let taken = bodies.clone();
    std::thread::spawn(move || {
        for stream in socket.incoming() {
            let mut reader = BufReader::new(stream.unwrap());
            let head: Vec<String> =
                reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
            let header = |name: &str| head.iter().find_map(|line| line.strip_prefix(name)).unwrap_or_default();
            let mut body = vec![0; header("content-length: ").parse().unwrap_or(0)];
            reader.read_exact(&mut body).unwrap();
            let is_snappy = header("content-encoding: ") == "snappy";
            taken.lock().unwrap().push(if is_snappy { unsnap(&body, 1 << 20).unwrap() } else { body });
            reader.get_mut().write_all(b"HTTP/1.1 400 No\r\ncontent-length: 0\r\nconnection: close\r\n\r\n").unwrap();
        }
    });
    (address, bodies)
}

/// The bytes, and all that begins like gzip or zstd in them, decompressed.
fn unpacked(bytes: &[u8]) -> String {
    let mut all = bytes.to_vec();
    let used = bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0);
    for rest in (0..used).map(|at| &bytes[at..]) {
        // What was decompressed before an error counts too.
        let _is_whole = match rest {
            [0x1f, 0x8b, 8, ..] => flate2::read::GzDecoder::new(rest).read_to_end(&mut all).is_ok(),
            [0x28, 0xb5, 0x2f, 0xfd, ..] => {
                zstd::Decoder::new(rest).unwrap().single_frame().read_to_end(&mut all).is_ok()
            }
            _ => true,
        };
    }
    String::from_utf8_lossy(&all).into_owned()
}

/// Adds the text of each file to that of its top folder.
fn read_files(root: &Path, dir: &Path, locations: &mut BTreeMap<String, String>) {
    for path in std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            read_files(root, &path, locations);
        } else {
            let top = path.strip_prefix(root).unwrap().iter().next().unwrap().to_string_lossy().into_owned();
            locations.entry(top).or_default().push_str(&unpacked(&std::fs::read(&path).unwrap()));
        }
    }
}

/// Sends all requests, and again after a crash. Returns the secrets that each place has.
fn leaks(rules: &str, check: impl Fn(&OutriggerProcess)) -> BTreeMap<String, BTreeSet<String>> {
    let dir = tempfile::tempdir().unwrap();
    let (address, forwarded) = destination();
    let requests = requests();
    let collector_yaml =
        format!("{rules}  forward: [{{ name: far, endpoint: \"http://{address}\", tenants: [default] }}]\n");
    let plan = ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) }.with_segments("1MiB");
    let mut process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    for request in &requests {
        send(&process, request);
    }
    process.wait_until("forwarded all", DEADLINE, || Ok(forwarded.lock().unwrap().len() >= requests.len())).unwrap();
    check(&process);
    let before = balanced(&process);
    process.kill().unwrap();
    let mut locations = BTreeMap::new();
    read_files(&plan.data_dir, &plan.data_dir, &mut locations);

    let mut process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    process.wait_replayed(DEADLINE).unwrap();
    for request in &requests {
        send(&process, request);
    }
    let after = balanced(&process);
    assert_eq!((after.received, after.stored, after.dropped), (before.received, before.stored, before.dropped));
    let ledger = get(process.web, "/api/v1/ingest", DEADLINE).unwrap().json().unwrap();
    let retries: u64 =
        ledger["accounts"].as_array().unwrap().iter().map(|account| account["retries"].as_u64().unwrap()).sum();
    assert_eq!(retries, requests.len() as u64);
    let names = get(process.web, "/api/v1/names?q=hunter", DEADLINE).unwrap();
    assert_eq!(names.status, 200, "{}", names.text());
    locations.insert("names".into(), names.text());
    // A backup seals all stores.
    let mut backup = Command::new(binary_path());
    backup.args(["data", "backup"]).arg(dir.path().join("backup")).arg("--data-dir").arg(&plan.data_dir);
    let backup = backup.args(["--url", &format!("http://{}", process.web)]).output().unwrap();
    assert!(backup.status.success(), "{}", String::from_utf8_lossy(&backup.stderr));
    assert!(process.terminate(DEADLINE).unwrap().success());
    read_files(&plan.data_dir, &plan.data_dir, &mut locations);
    locations.insert("log".into(), std::fs::read_to_string(dir.path().join("outrigger.log")).unwrap());
    locations.insert("forwarded".into(), forwarded.lock().unwrap().iter().map(|body| unpacked(body)).collect());

    let secrets: Vec<&str> = requests.iter().map(|request| &*request.secret).chain([CARD, RESIDENT]).collect();
    let found = |text: &str| {
        secrets.iter().filter(|secret| text.contains(**secret)).map(|secret| (*secret).to_owned()).collect()
    };
    let locations = locations.into_iter().map(|(location, text)| (location, found(&text)));
    locations.filter(|(_, found): &(_, BTreeSet<_>)| !found.is_empty()).collect()
}

#[test]
fn check_reports_each_error_in_the_rules_with_its_place() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("outrigger.yaml");
    let config = r#"collector:
  mask:
    presets: [passwrods]
    rules:
      - name: a
        fields: ["*"]
        patterns:
          - "ok"
          - "(?=x)"
          - "x*"
        tenants: [Shop]
      - name: a
    drop: [{ name: b, query: healthz }]
"#;
    std::fs::write(&path, config).unwrap();
    let output = Command::new(binary_path()).arg("check").arg("--config").arg(&path).output().unwrap();
    let told = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert_eq!(output.status.code(), Some(78), "{told}");
    let errors = [
        (3, "presets[0]"),
        (6, "fields[0]"),
        (9, "patterns[1]"),
        (10, "patterns[2]"),
        (11, "tenants[0]"),
        (12, "rules[1].name"),
        (13, "collector.mask.drop: unknown key"),
    ];
    for (line, key) in errors {
        assert!(
            told.lines().any(|candidate| candidate.contains(&format!(":{line}:")) && candidate.contains(key)),
            "{key}: {told}"
        );
    }
}

#[test]
fn credentials_are_masked_on_every_way_in_unless_that_is_turned_off() {
    for mask in ["{}", "{ presets: [card_numbers] }", "{ credentials: false }"] {
        let dir = tempfile::tempdir().unwrap();
        let syslog = "syslog: [{ listen: '127.0.0.1:0', protocol: tcp }]";
        let process = start(dir.path(), &format!("mask: {mask}\n  {syslog}"));
        let line = "paid /login?password=hunter2 time_to_first_token=1532 NoCredentials: Unable to locate";
        let nanos = now().0;
        let attributes = [attribute("authorization", "Bearer hunter2")];
        let record = json!({ "body": { "stringValue": line }, "attributes": attributes });
        let span = json!({ "traceId": TRACE, "id": "1".repeat(16), "name": "pay", "timestamp": nanos / 1_000, "tags": { "db.password": "hunter2" } });
        for (path, body) in [
            ("/v1/logs", json!({ "resourceLogs": [{ "scopeLogs": [{ "logRecords": [record] }] }] })),
            (
                "/loki/api/v1/push",
                json!({ "streams": [{ "stream": { "app": "shop" }, "values": [[nanos.to_string(), line]] }] }),
            ),
            ("/shop/_doc", json!({ "message": line })),
            ("/api/v2/spans", json!([span])),
        ] {
            let body = body.to_string().into_bytes();
            let content_type = "application/json";
            send(
                &process,
                &SentRequest { path: path.into(), content_type, coding: Coding::Gzip, body, secret: String::new() },
            );
        }
        writeln!(TcpStream::connect(syslog_addresses(&process)[0]).unwrap(), "<14>1 - web shop - - - {line}").unwrap();
        let file = dir.path().join("shop.log");
        std::fs::write(&file, format!("{line}\n")).unwrap();
        let sent = Command::new(binary_path()).arg("send").arg(file).args(["--url", &process.web.to_string()]).output();
        assert!(sent.unwrap().status.success());

        let mut stored: Vec<String> = found(&process, "paid", 5).iter().map(Value::to_string).collect();
        assert!(
            stored.iter().all(|record| record.contains(" time_to_first_token=1532 NoCredentials: Unable to locate"))
        );
        stored.push(eventually("the span is stored", || {
            let trace = get(process.web, &format!("/api/v1/traces/{TRACE}"), DEADLINE).unwrap().text();
            trace.contains("db.password").then_some(trace)
        }));
        for text in stored {
            assert_eq!(text.contains("hunter2"), mask.contains("false"), "{mask}: {text}");
        }
    }
}

mod suite_sdks {
    use super::*;

    #[test]
    #[ignore = "suite sdks"]
    fn by_default_no_credential_is_written_or_forwarded() {
        let mut found = leaks("", |_| {});
        // The requests of logs and spans also have their secret in a sentence, and all have a card number.
        let metrics: Vec<String> = requests().into_iter().skip(18).take(9).map(|request| request.secret).collect();
        found.retain(|_, secrets| metrics.iter().any(|secret| secrets.contains(secret)));
        assert_eq!(found, BTreeMap::new());
    }

    #[test]
    #[ignore = "suite sdks"]
    fn no_secret_is_written_or_forwarded() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("ingestion-rules.yaml");
        std::fs::write(&file, INGESTION_RULES).unwrap();
        let rules = format!("{RULES}  ingestion_rules: {}\n", file.display());
        let found = leaks(&rules, |process| {
            let account = balanced(process);
            assert_eq!((account.received, account.stored, account.rejected, account.dropped), (27, 9, 9, 9));
            let records = search_all(process.web, "service:shop paid").unwrap().records;
            let line: Value = serde_json::from_str(records[0]["body"].as_str().unwrap()).unwrap();
            let request = json!({ "password": "[masked]", "card": "[masked]" }).to_string();
            assert_eq!(line, json!({ "msg": "주민번호[masked]인 [masked] paid with [masked]", "request": request }));
            let metrics = get(process.web, "/metrics", DEADLINE).unwrap().text();
            for line in [
                "outrigger_masked_values_total{tenant=\"default\",signal=\"spans\",rule=\"email\"} 9",
                "outrigger_rule_dropped_records_total{tenant=\"default\",signal=\"logs\",rule=\"health\"} 9",
            ] {
                assert!(metrics.lines().any(|candidate| candidate == line), "{line} is not in {metrics}");
            }
            // Rules that have matched nothing are listed too, but only for their signal.
            let ledger = get(process.web, "/api/v1/ingest", DEADLINE).unwrap().json().unwrap();
            let of = |signal: &str| {
                let mut accounts = ledger["accounts"].as_array().unwrap().iter();
                accounts.find(|account| account["tenant"] == "default" && account["signal"] == signal).unwrap()
            };
            assert_eq!(of("logs")["dropped_by_rule"], json!({ "health": 9, "idle": 0 }));
            assert_eq!(of("spans")["dropped_by_rule"], json!({}));
            assert_eq!([&of("spans")["masked"]["email"], &of("spans")["masked"]["idle"]], [9, 0]);
            assert_eq!(of("spans")["masked"].get("foreign"), None);
            let series = || get(process.web, "/api/v1/query?query=count(logins)", DEADLINE).unwrap().json().unwrap();
            assert_eq!(
                series()["data"]["result"][0]["value"][1],
                "11",
                "series that differ only in secrets stay apart"
            );
        });
        assert_eq!(found, BTreeMap::new());
    }

    #[test]
    #[ignore = "suite sdks"]
    fn without_masking_the_same_search_finds_the_secrets() {
        let found = leaks("  mask: { credentials: false }\n", |_| {});
        let count = |location: &str| found.get(location).map_or(0, BTreeSet::len);
        assert_eq!([count("wal"), count("forward"), count("forwarded")], [31; 3], "{found:?}");
        assert!(count("logs") >= 9 && count("spans") >= 9 && count("metrics") >= 9, "{found:?}");
    }
}
