//! An incident file answers as the collector did, holds no secret and nothing of another tenant, and cannot be changed.

use crate::endings::start_ready;
use basics::Timestamp;
use codecs::MessageWriter;
use codecs::deflate::deflate;
use codecs::inflate::Coding;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::time::{SystemTime, UNIX_EPOCH};
use testkit::DEADLINE;
use testkit::http_client::{HttpConnection, get, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};

const SECOND: i64 = 1_000_000_000;
/// Each is planted in a way of its own.
const SECRETS: [&str; 9] = [
    "inresource",
    "inheader",
    "inbodytext",
    "instatus",
    "inevent",
    "inexemplar",
    "onlyinlabel",
    "kimminsu",
    "4111111111111111",
];

/// A collector with an hour of calm traffic, and then 10 minutes of which the last 6 fail.
struct Shop {
    dir: tempfile::TempDir,
    process: OutriggerProcess,
    start: Timestamp,
    end: Timestamp,
}

fn attributes(pairs: &[(&str, &str)]) -> Value {
    pairs.iter().map(|(key, text)| json!({ "key": key, "value": { "stringValue": text } })).collect()
}

fn post(address: SocketAddr, path: &str, token: &str, body: &Value) -> u16 {
    let bearer = format!("Bearer {token}");
    let headers = [("content-type", "application/json"), ("authorization", &bearer)];
    let headers = &headers[..if token.is_empty() { 1 } else { 2 }];
    let mut connection = HttpConnection::connect(address, DEADLINE).unwrap();
    connection.request("POST", path, headers, body.to_string().as_bytes()).unwrap().status
}

fn ask(address: SocketAddr, target: &str) -> Value {
    let response = get(address, target, DEADLINE).unwrap();
    assert_eq!(response.status, 200, "{target}: {}", response.text());
    response.json().unwrap()
}

impl Shop {
    fn start() -> Shop {
        let dir = tempfile::tempdir().unwrap();
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs().cast_signed();
        let end = (now / 60 - 2) * 60 * SECOND;
        let resource = json!({ "attributes": attributes(&[("service.name", "shop"), ("db.password", "inresource")]) });
        let mut spans = Vec::new();
        let mut logs = Vec::new();
        let mut points = Vec::new();
        let mut histograms = Vec::new();
        for step in 1..=840 {
            let time = end - step * 5 * SECOND;
            let fails = step <= 72;
            let at = time.to_string();
            let until = (time + 5 * SECOND).to_string();
            let trace = format!("{step:032x}");
            let user = if fails { "kimminsu@example.kr" } else { "lee@example.kr" };
            let secrets = attributes(&[("user.email", user), ("http.request.header.authorization", "inheader")]);
            let event =
                json!({ "timeUnixNano": at, "name": "retry", "attributes": attributes(&[("api_key", "inevent")]) });
            spans.push(json!({
                "traceId": trace, "spanId": format!("{step:016x}"), "name": "POST /orders", "kind": 2, "attributes": secrets,
                "startTimeUnixNano": at, "endTimeUnixNano": (time + SECOND / 10).to_string(), "events": [event],
                "status": if fails { json!({ "code": 2, "message": "password=instatus" }) } else { json!({}) },
            }));
            let failure = format!("no mail to {user} with card 4111111111111111 and token=inbodytext");
            let (level, body) = if fails { (17, failure.as_str()) } else { (9, "order placed") };
            logs.push(json!({ "timeUnixNano": at, "severityNumber": level, "traceId": trace, "body": { "stringValue": body } }));
            let labels = attributes(&[("user.email", if step % 2 == 0 { "onlyinlabel1" } else { "onlyinlabel2" })]);
            let exemplar = json!({ "timeUnixNano": at, "asDouble": 1, "traceId": trace });
            points.insert(
                0,
                json!({ "timeUnixNano": at, "asDouble": step, "attributes": labels, "exemplars": [exemplar] }),
            );
            let buckets = json!({ "offset": -2, "bucketCounts": [1, 0, step] });
            histograms.insert(0, json!({
                "startTimeUnixNano": at, "timeUnixNano": until, "count": step + 1, "sum": step, "scale": 1, "positive": buckets,
            }));
        }
        // The trace of the last request ends after the range.
        spans.push(json!({
            "traceId": format!("{:032x}", 1), "spanId": "f".repeat(16), "parentSpanId": format!("{:016x}", 1), "name": "mail",
            "startTimeUnixNano": (end + SECOND).to_string(), "endTimeUnixNano": (end + 2 * SECOND).to_string(),
        }));
        let record = |text| json!({ "timeUnixNano": (end - SECOND).to_string(), "body": { "stringValue": text } });
        logs.push(record("erasedline"));
        let alert =
            attributes(&[("alertname", "OrdersFail"), ("alertstate", "firing"), ("user.email", "onlyinlabel1")]);
        let firing = json!({ "timeUnixNano": (end - SECOND).to_string(), "asDouble": 1, "attributes": alert });
        let metrics = json!([
            { "name": "carts", "description": "Open carts", "gauge": { "dataPoints": points } },
            { "name": "ALERTS", "gauge": { "dataPoints": [firing] } },
            { "name": "waits", "exponentialHistogram": { "aggregationTemporality": 1, "dataPoints": histograms } },
        ]);
        let of_logs =
            |logs: Value| json!({ "resourceLogs": [{ "resource": resource, "scopeLogs": [{ "logRecords": logs }] }] });
        send_as_another_tenant(dir.path(), &of_logs(json!([record("othertenant")])));
        let mut process = OutriggerProcess::start_accepting(&storing_secrets(dir.path()), DEADLINE).unwrap();
        process.wait_replayed(DEADLINE).unwrap();
        for (path, body) in [
            ("/v1/traces", json!({ "resourceSpans": [{ "resource": resource, "scopeSpans": [{ "spans": spans }] }] })),
            (
                "/v1/metrics",
                json!({ "resourceMetrics": [{ "resource": resource, "scopeMetrics": [{ "metrics": metrics }] }] }),
            ),
            ("/v1/logs", of_logs(logs.into())),
        ] {
            assert_eq!(post(process.otlp_http, path, "", &body), 200, "{path}");
        }
        let web = process.web;
        send_exemplar(web, end / 1_000_000 - 1);
        process
            .wait_until("stored", DEADLINE, || Ok(ask(web, "/api/v1/query_exemplars?query=up")["data"][0].is_object()))
            .unwrap();
        let deleted = outrigger(
            dir.path(),
            &["delete", "logs", "erasedline", "--since", "1h", "--yes", "--url", &format!("http://{web}")],
        );
        assert!(deleted.status.success(), "{deleted:?}");
        Shop { dir, process, start: Timestamp(end - 600 * SECOND), end: Timestamp(end) }
    }

    /// Returns what the command printed.
    fn save(&self, name: &str, options: &[&str]) -> String {
        let url = format!("http://{}", self.process.web);
        let start = self.start.to_string();
        let end = self.end.to_string();
        let common = ["incident", "save", name, "--url", &url, "--since", &start, "--until", &end];
        let saved = outrigger(self.dir.path(), &[&common, options].concat());
        assert!(saved.status.success(), "{saved:?}");
        String::from_utf8(saved.stdout).unwrap()
    }
}

/// Only a token can act for another tenant, so this runs a collector of its own on the data directory.
fn send_as_another_tenant(dir: &Path, logs: &Value) {
    let made = outrigger(dir, &["token", "new", "--tenant", "lab"]);
    let tokens = dir.join("tokens.yaml");
    std::fs::write(&tokens, made.stderr).unwrap();
    let more_yaml = format!("security: {{ token_file: \"{}\" }}\n", tokens.display());
    let process = start_ready(&ProcessPlan { more_yaml, ..ProcessPlan::in_dir(dir) });
    assert_eq!(post(process.otlp_http, "/v1/logs", String::from_utf8(made.stdout).unwrap().trim(), logs), 200);
    process.terminate(DEADLINE).unwrap();
}

/// Only remote write stores other labels of an exemplar than its ids.
fn send_exemplar(web: SocketAddr, time_ms: i64) {
    let message = |write: &dyn Fn(&mut MessageWriter<'_>)| {
        let mut bytes = Vec::new();
        write(&mut MessageWriter::new(&mut bytes));
        bytes
    };
    let field = |number, bytes: &[u8]| message(&|out| out.bytes(number, bytes));
    let label = |name: &str, value: &str| field(1, &[field(1, name.as_bytes()), field(2, value.as_bytes())].concat());
    let time = |number| message(&|out| out.varint(number, time_ms.cast_unsigned()));
    let exemplar = [label("token", "inexemplar"), time(3)].concat();
    let request = field(1, &[label("__name__", "up"), field(2, &time(2)), field(3, &exemplar)].concat());
    let headers = [("content-type", "application/x-protobuf"), ("content-encoding", "snappy")];
    let mut connection = HttpConnection::connect(web, DEADLINE).unwrap();
    let sent = connection.request("POST", "/api/v1/write", &headers, &deflate(Coding::Snappy, &request).unwrap());
    assert_eq!(sent.unwrap().status, 204);
}

fn outrigger(dir: &Path, arguments: &[&str]) -> Output {
    Command::new(binary_path()).current_dir(dir).args(arguments).output().unwrap()
}

/// A running `outrigger incident open`.
struct OpenIncident {
    child: Child,
    web: SocketAddr,
    view: String,
}

impl OpenIncident {
    fn from_file(file: &Path) -> OpenIncident {
        let temporary = tempfile::tempdir().unwrap();
        let mut command = Command::new(binary_path());
        command.args(["incident", "open"]).arg(file).env("TMPDIR", temporary.path()).stdout(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let mut lines = BufReader::new(child.stdout.as_mut().unwrap()).lines().map(Result::unwrap);
        let link = lines.find_map(|line| Some(line.strip_prefix("open     http://")?.to_owned())).expect("a link");
        let (web, view) = link.split_at(link.find('/').unwrap());
        let opened = OpenIncident { child, web: web.parse().unwrap(), view: view.to_owned() };
        assert_eq!(temporary.path().read_dir().unwrap().count(), 0, "nothing can be left behind");
        opened
    }
}

impl Drop for OpenIncident {
    fn drop(&mut self) {
        basics::ignore_error(self.child.kill().and_then(|()| self.child.wait()), "it has ended already");
    }
}

/// Removes what differs between two collectors: the ids of records, and the effort.
fn comparable(mut response: Value) -> Value {
    match &mut response {
        Value::Object(entries) => {
            entries.retain(|key, _| {
                !["id", "sequence", "newest_sequence", "next", "took_ms", "scanned"].contains(&key.as_str())
            });
            for value in entries.values_mut() {
                *value = comparable(value.take());
            }
        }
        Value::Array(items) => {
            for value in items.iter_mut() {
                *value = comparable(value.take());
            }
        }
        _ => {}
    }
    response
}

#[test]
fn a_file_answers_as_the_collector_did_and_is_read_only() {
    let shop = Shop::start();
    shop.save("plain.incident", &["--keep-secrets"]);
    let opened = OpenIncident::from_file(&shop.dir.path().join("plain.incident"));
    let range = format!("start={}&end={}", shop.start, shop.end);
    assert_eq!(opened.view, format!("/ui/services?{range}"));
    let chart = |query| format!("/api/v1/query_range?query={}&step=60&{range}", percent_encoded(query));
    for (target, expected) in [
        (format!("/api/v1/logs/search?limit=1000&{range}"), "order placed"),
        (format!("/api/v1/spans/search?limit=1000&{range}"), "inevent"),
        (format!("/api/v1/traces/{:032x}", 1), "\"mail\""),
        (format!("/api/v1/findings?{range}"), "\"failure\""),
        (chart("carts"), "onlyinlabel2"),
        (chart("rate(waits[5m])"), "buckets"),
        (format!("/api/v1/query_exemplars?query=up&{range}"), "inexemplar"),
        ("/api/v1/metadata?metric=carts".to_owned(), "Open carts"),
    ] {
        let [original, saved] = [shop.process.web, opened.web].map(|web| comparable(ask(web, &target)));
        assert!(original.to_string().contains(expected), "{target}: {original}");
        assert_eq!(saved, original, "{target}");
    }
    // The present is the end of the file.
    assert_eq!(ask(opened.web, "/api/v1/logs/search?since=1m")["records"].as_array().unwrap().len(), 12);
    let changes = ["logs/delete", "views", "dashboards/pin", "write", "marks", "silences/add"];
    for path in changes.map(|change| format!("/api/v1/{change}")).iter().map(String::as_str) {
        assert_eq!(post(opened.web, path, "", &json!({})), 403, "{path}");
    }
    assert_eq!(post(opened.web, "/api/v1/logs/search", "", &json!({})), 200);
}

#[test]
fn no_byte_of_a_file_holds_a_secret() {
    let shop = Shop::start();
    let texts = ["--about", "orders of kimminsu@example.kr fail", "--view", "/ui/logs?q=kimminsu%40example.kr"];
    let found_in = |name: &str| {
        let archive = zstd::decode_all(&*std::fs::read(shop.dir.path().join(name)).unwrap()).unwrap();
        let archive = String::from_utf8_lossy(&archive).into_owned();
        SECRETS
            .into_iter()
            .chain(["erasedline", "othertenant"])
            .filter(|word| archive.contains(word))
            .collect::<Vec<_>>()
    };
    shop.save("plain.incident", &[&texts[..], &["--keep-secrets"]].concat());
    assert_eq!(found_in("plain.incident"), SECRETS);
    let printed = shop.save("orders.incident", &[&texts[..], &["--mask", "user.email"]].concat());
    assert_eq!(found_in("orders.incident"), [""; 0]);
    assert!(printed.contains("card_numbers (72)") && printed.contains("their values elsewhere (72)"), "{printed}");
    let file = shop.dir.path().join("orders.incident");
    if std::env::var_os("UPDATE_EXPECT").is_some() && !std::fs::exists(sample()).unwrap() {
        std::fs::copy(&file, sample()).unwrap();
    }
    check_orders(&file);
}

#[test]
fn a_chosen_value_is_masked_in_every_shape_and_other_numbers_stay() {
    let mut shop = Shop::start();
    let time = (shop.end.0 - SECOND).to_string();
    let line = |text: &str| json!({ "timeUnixNano": time, "body": { "stringValue": text } });
    let field =
        |key: &str, value: Value| json!({ "timeUnixNano": time, "attributes": [{ "key": key, "value": value }] });
    let diagnosis = json!({ "level": "error", "msg": "private diagnosis ".repeat(9) }).to_string();
    let mut logs = vec![
        field("customer", json!({ "kvlistValue": { "values": attributes(&[("name", "Park Jisoo")]) } })),
        field("order.id", json!({ "intValue": "48213377" })),
        field("order.id", json!({ "doubleValue": 59_324_488 })),
        field("order.id", json!({ "stringValue": "1000" })),
        field("ref", json!({ "intValue": "48213377" })),
        line(&format!("order.id={} level=info", &shop.end.to_string()[..4])),
        line("level=info customer=inlogfmt"),
        line("hello Park Jisoo, inlogfmt, /s?n=Park+Jisoo, 59324488, 48213377, o_1000_1000 in 21000 ms"),
    ];
    let earlier = |number: i64| (shop.end.0 - SECOND - number * SECOND / 10).to_string();
    logs.extend((0..60).map(|number| json!({ "timeUnixNano": earlier(number), "body": { "stringValue": diagnosis } })));
    let resource = json!({ "attributes": attributes(&[("service.name", "clinic")]) });
    let request = json!({ "resourceLogs": [{ "resource": resource, "scopeLogs": [{ "logRecords": logs }] }] });
    assert_eq!(post(shop.process.otlp_http, "/v1/logs", "", &request), 200);
    let search = "/api/v1/logs/search?q=service:clinic&limit=100&since=1h";
    let web = shop.process.web;
    shop.process.wait_until("stored", DEADLINE, || Ok(ask(web, search)["records"][67].is_object())).unwrap();
    let dir = &shop.dir;
    let view = format!("/ui/logs?start={}&q=Bearer+intheview0123456789", shop.start);
    shop.save("clinic.incident", &["--mask", "customer,order.id,msg", "--view", &view]);

    let opened = OpenIncident::from_file(&dir.path().join("clinic.incident"));
    let [records, findings] = [search, "/api/v1/findings"].map(|target| ask(opened.web, target));
    let all = format!("{records} {findings} {}", opened.view);
    for secret in ["Jisoo", "inlogfmt", "48213377", "59324488", "_1000", "diagnosis", "intheview"] {
        assert!(!all.contains(secret), "{secret}: {all}");
    }
    assert!(all.contains(" in 21000 ms") && all.contains(&format!("?start={}&", shop.start)), "{all}");
    let patterns = findings["patterns"].as_array().unwrap();
    let pattern = patterns.iter().find(|pattern| pattern["service"] == "clinic").unwrap();
    assert!(Timestamp::parse_rfc3339(pattern["record"]["time"].as_str().unwrap()).is_some(), "{pattern}");
    // The order has one tag in its field, in another field and in the sentence.
    let tag = records["records"].as_array().unwrap().iter().find_map(|record| record["attributes"]["ref"].as_str());
    assert_eq!(all.matches(tag.unwrap()).count(), 3, "{all}");

    // A link to nowhere passes the first check, like a file that appears during the download.
    std::os::unix::fs::symlink("nowhere", dir.path().join("taken.incident")).unwrap();
    let url = format!("http://{}", opened.web);
    let refused = outrigger(dir.path(), &["incident", "save", "taken.incident", "--url", &url]);
    assert!(String::from_utf8_lossy(&refused.stderr).contains("taken.incident already exists"), "{refused:?}");
    assert!(dir.path().read_dir().unwrap().all(|entry| entry.unwrap().path().extension() != Some("partial".as_ref())));
}

#[test]
fn a_value_is_followed_from_every_place_where_its_field_is_masked() {
    let dir = tempfile::tempdir().unwrap();
    let mut process = start_ready(&ProcessPlan::in_dir(dir.path()));
    let time = (SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos() - 60_000_000_000).to_string();
    let lines = [
        r#"INFO signup {"email":"secret1@example.com"}"#,
        "signup email=secret2@example.com, plan=pro",
        "GET /signup?plan=a&email=secret3%40example.com 200",
        "Email: secret4@example.com has signed up",
        "<user><email>secret5@example.com</email></user>",
    ];
    let sentences = (1..=8).map(|number| format!("no mail to secret{number}@example.com today"));
    let logs = lines.map(str::to_owned).into_iter().chain(sentences);
    let logs: Value = logs.map(|text| json!({ "timeUnixNano": time, "body": { "stringValue": text } })).collect();
    let event = json!({ "timeUnixNano": time, "attributes": attributes(&[("email", "secret6@example.com")]) });
    let words = ["--email", "secret7@example.com"].map(|word| json!({ "stringValue": word }));
    let span = json!({
        "traceId": "1".repeat(32), "spanId": "1".repeat(16), "name": "signup", "startTimeUnixNano": time, "endTimeUnixNano": time,
        "events": [event], "attributes": [{ "key": "arguments", "value": { "arrayValue": { "values": words } } }],
        "status": { "code": 2, "message": "unknown email=secret8@example.com." },
    });
    for (path, body) in [
        ("/v1/traces", json!({ "resourceSpans": [{ "scopeSpans": [{ "spans": [span] }] }] })),
        ("/v1/logs", json!({ "resourceLogs": [{ "scopeLogs": [{ "logRecords": logs }] }] })),
    ] {
        assert_eq!(post(process.otlp_http, path, "", &body), 200, "{path}");
    }
    let web = process.web;
    process
        .wait_until("stored", DEADLINE, || Ok(ask(web, "/api/v1/logs/search?since=1h")["records"][12].is_object()))
        .unwrap();

    let file = get(web, "/api/v1/incident/file?mask=email&keep_secrets=true", DEADLINE).unwrap();
    let archive = String::from_utf8_lossy(&zstd::decode_all(&*file.body).unwrap()).into_owned();
    let leaked: Vec<u8> = (1..=8).filter(|number| archive.contains(&format!("secret{number}"))).collect();
    assert!(leaked.is_empty(), "{leaked:?}");
    assert!(archive.matches("] today").count() >= 8 && archive.contains("plan=pro"), "{archive}");
}

#[test]
fn a_secret_that_a_preset_has_found_is_masked_wherever_else_it_occurs() {
    let dir = tempfile::tempdir().unwrap();
    let mut process = start_ready(&storing_secrets(dir.path()));
    let time = (SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos() - 60_000_000_000).to_string();
    let long = "k9".repeat(150);
    let secrets = ["hunter2", "opensesame", "dbw0rd!x", "mF9B5f41JqM", "s3ss10nid77", &long];
    let lines = [
        "login user=kim password=hunter2".to_owned(),
        r#"{"credentials":{"user":"kim","key":"opensesame"}}"#.to_owned(),
        "connecting to postgres://kim:dbw0rd!x@db/shop".to_owned(),
        format!("refresh_token={long} secret=test"),
        "kim ran a test with the Bearer scheme in a dark room".to_owned(),
    ];
    let headers = attributes(&[("authorization", "Bearer mF9B5f41JqM"), ("cookie", "theme=dark; sid=s3ss10nid77")]);
    let sentences = secrets.map(|secret| format!("the server rejected {secret} today"));
    let logs: Value = sentences
        .iter()
        .chain(&lines)
        .map(|text| json!({ "timeUnixNano": time, "body": { "stringValue": text }, "attributes": headers }))
        .collect();
    let body = json!({ "resourceLogs": [{ "scopeLogs": [{ "logRecords": logs }] }] });
    assert_eq!(post(process.otlp_http, "/v1/logs", "", &body), 200);
    let web = process.web;
    process
        .wait_until("stored", DEADLINE, || Ok(ask(web, "/api/v1/logs/search?since=1h")["records"][10].is_object()))
        .unwrap();

    let file = get(web, "/api/v1/incident/file", DEADLINE).unwrap();
    let archive = String::from_utf8_lossy(&zstd::decode_all(&*file.body).unwrap()).into_owned();
    let leaked: Vec<&str> = secrets.into_iter().filter(|secret| archive.contains(&secret[..7])).collect();
    assert!(leaked.is_empty(), "{leaked:?}");
    assert!(archive.contains(&lines[4]), "short words are not followed: {archive}");
}

/// A collector that stores credentials, so that the incident file has to mask them.
fn storing_secrets(dir: &Path) -> ProcessPlan {
    ProcessPlan { collector_yaml: "  mask: { credentials: false }\n".to_owned(), ..ProcessPlan::in_dir(dir) }
}

fn sample() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("formats/incident-1/orders.incident")
}

fn check_orders(file: &Path) {
    let opened = OpenIncident::from_file(file);
    let summary = ask(opened.web, "/api/v1/incident");
    assert_eq!(summary["about"], "orders of [masked] fail");
    assert_eq!(summary["alerts"][0]["labels"]["alertname"], "OrdersFail");
    assert_eq!(ask(opened.web, "/api/v1/logs/search?q=mail&limit=1000")["records"].as_array().unwrap().len(), 72);
    assert_eq!(ask(opened.web, "/api/v1/findings")["faults"][0]["during"]["errors"], 72);
    // Series that differ only in a masked label stay apart.
    assert_eq!(ask(opened.web, "/api/v1/query?query=count(carts)")["data"]["result"][0]["value"][1], "2");
}

#[test]
fn the_sample_of_format_1_opens() {
    check_orders(&sample());
}

#[test]
fn half_a_file_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let whole = std::fs::read(sample()).unwrap();
    std::fs::write(dir.path().join("half.incident"), &whole[..whole.len() / 2]).unwrap();
    for command in ["show", "open"] {
        let refused = outrigger(dir.path(), &["incident", command, "half.incident"]);
        assert_eq!(refused.status.code(), Some(65));
        assert!(String::from_utf8_lossy(&refused.stderr).contains("incomplete or damaged"), "{refused:?}");
    }
}
