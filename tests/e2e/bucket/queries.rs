//! Each collector answers for all: searches, tails, traces, PromQL and deletes.

use super::{Fleet, ask, count, eventually, send_json, start};
use crate::endings::stopped_cleanly;
use crate::tokens::{Token, new_token, write_tokens};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Instant, SystemTime, UNIX_EPOCH};
use testkit::DEADLINE;
use testkit::http_client::{HttpConnection, get, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

const TRACE: &str = "0af7651916cd43dd8448eb211c80319c";

pub(super) fn now_ns() -> u128 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos()
}

fn resource(service: &str) -> Value {
    json!({ "attributes": [{ "key": "service.name", "value": { "stringValue": service } }] })
}

/// A request with a record for each time and body.
pub(super) fn logs_at<'b>(records: impl IntoIterator<Item = (u128, &'b str)>) -> Value {
    let record =
        |(time, body): (u128, &str)| json!({ "timeUnixNano": time.to_string(), "body": { "stringValue": body } });
    let records: Vec<Value> = records.into_iter().map(record).collect();
    json!({ "resourceLogs": [{ "resource": resource("shop"), "scopeLogs": [{ "logRecords": records }] }] })
}

pub(super) fn send_logs(process: &OutriggerProcess, bodies: &[&str]) {
    send_json(process, "/v1/logs", &logs_at(bodies.iter().map(|body| (now_ns(), *body))));
}

/// A request with the present value of a gauge.
pub(super) fn gauge(name: &str, service: &str, value: u32) -> Value {
    let points = json!([{ "asInt": value.to_string(), "timeUnixNano": now_ns().to_string() }]);
    let metrics = json!([{ "name": name, "gauge": { "dataPoints": points } }]);
    json!({ "resourceMetrics": [{ "resource": resource(service), "scopeMetrics": [{ "metrics": metrics }] }] })
}

/// Posts a body, or gets the path if the body is `null`. Expects success.
#[track_caller]
fn call_as(at: SocketAddr, token: Option<&Token>, path: &str, body: &Value) -> Value {
    let (method, body) = if body.is_null() { ("GET", String::new()) } else { ("POST", body.to_string()) };
    let bearer = token.map(|token| format!("Bearer {}", token.secret));
    let mut headers = vec![("content-type", "application/json")];
    headers.extend(bearer.as_deref().map(|bearer| ("authorization", bearer)));
    let response = testkit::eventually(&format!("{path} is available"), || {
        let mut connection = HttpConnection::connect(at, DEADLINE).unwrap();
        let response = connection.request(method, path, &headers, body.as_bytes()).unwrap();
        // On a busy machine a replica falls behind now and then, and a delete is refused meanwhile.
        if response.status == 503 { Err(response.text()) } else { Ok(response) }
    });
    assert_eq!(response.status, 200, "{path}: {}", response.text());
    response.json().unwrap()
}

#[track_caller]
pub(super) fn post(process: &OutriggerProcess, path: &str, body: &Value) -> Value {
    call_as(process.web, None, path, body)
}

/// The first value of a PromQL query; empty if there is none.
#[track_caller]
fn value(process: &OutriggerProcess, token: Option<&Token>, query: &str) -> String {
    let response =
        call_as(process.web, token, &format!("/api/v1/query?query={}", percent_encoded(query)), &Value::Null);
    response["data"]["result"][0]["value"][1].as_str().unwrap_or_default().to_owned()
}

fn bodies(response: &Value) -> Vec<String> {
    response["records"].as_array().unwrap().iter().map(|one| one["body"].as_str().unwrap().to_owned()).collect()
}

/// The names in `missing`, or `null` for a complete response.
pub(super) fn missing(process: &OutriggerProcess) -> Value {
    let response = ask(process, "/api/v1/logs/search?limit=1");
    assert!(response["missing"].is_null() || response["cut_short"].is_string(), "{response}");
    response["missing"]
        .as_array()
        .map(|all| all.iter().map(|one| one["collector"].clone()).collect())
        .unwrap_or_default()
}

/// Waits until the process finds so many records, and says that nothing is missing.
#[track_caller]
pub(super) fn finds(process: &OutriggerProcess, query: &str, records: usize) {
    let awaited = format!("found {records} records for {query:?}");
    eventually(process, &awaited, || missing(process).is_null() && count(process, query) == records);
}

/// Waits until the process follows a collector in this state.
#[track_caller]
pub(super) fn sees(process: &OutriggerProcess, name: &str, state: &str) {
    eventually(process, &format!("seen {name} as {state}"), || {
        let listed = ask(process, "/api/v1/collectors")["collectors"].take();
        listed.as_array().unwrap().iter().any(|one| one["name"] == name && one["state"] == state)
    });
}

mod suite_bucket {
    use super::*;

    #[test]
    fn pages_tails_and_traces_cover_both_collectors() {
        let fleet = Fleet::new();
        let both = [fleet.start("a", ""), fleet.start("b", "")];
        let mut tail = TcpStream::connect(both[0].web).unwrap();
        tail.set_read_timeout(Some(DEADLINE)).unwrap();
        tail.write_all(b"GET /api/v1/logs/tail?q=service%3Dshop HTTP/1.0\r\nhost: localhost\r\n\r\n").unwrap();
        let mut events = BufReader::new(tail).lines().map(Result::unwrap);
        assert!(events.any(|line| line == "event: begin"));
        sees(&both[0], "b", "live");

        // Both have records of the same times, so the cursor must also tell the collectors apart.
        let (time, mut sent) = (now_ns(), Vec::new());
        for (process, name) in both.iter().zip(["a", "b"]) {
            let bodies: Vec<String> = (0..10).map(|number| format!("{name}{number}")).collect();
            send_json(
                process,
                "/v1/logs",
                &logs_at((0..).zip(&bodies).map(|(place, body)| (time + place / 4, &**body))),
            );
            sent.extend(bodies);
        }
        both.iter().for_each(|process| finds(process, "service=shop", 20));
        let (search, mut paged, mut cursor) = ("/api/v1/logs/search?q=service%3Dshop", Vec::new(), String::new());
        for process in both.iter().cycle().take(20) {
            let page = ask(process, &format!("{search}&limit=3{cursor}"));
            paged.extend(bodies(&page));
            let Some(next) = page["next"].as_str() else { break };
            cursor = format!("&cursor={}", percent_encoded(next));
        }
        assert_eq!(paged, bodies(&ask(&both[1], search)));
        paged.sort();
        assert_eq!(paged, sent);

        let begun = Instant::now();
        let data = events.take_while(|_| begun.elapsed() < DEADLINE);
        let data = data.filter_map(|line| serde_json::from_str::<Value>(line.strip_prefix("data: ")?).ok());
        let mut tailed: Vec<String> = data.filter_map(|one| Some(one["body"].as_str()?.to_owned())).take(20).collect();
        tailed.sort();
        assert_eq!(tailed, sent);

        for (process, (id, parent)) in
            both.iter().zip([("00000000000000a1", ""), ("00000000000000b1", "00000000000000a1")])
        {
            let (begin, end) = (now_ns().to_string(), (now_ns() + 1000).to_string());
            let span = json!({ "traceId": TRACE, "spanId": id, "parentSpanId": parent, "name": "pay", "kind": 2,
                "startTimeUnixNano": begin, "endTimeUnixNano": end });
            let spans = json!([{ "resource": resource("till"), "scopeSpans": [{ "spans": [span] }] }]);
            send_json(process, "/v1/traces", &json!({ "resourceSpans": spans }));
        }
        for process in &both {
            eventually(process, "shown both spans", || {
                ask(process, &format!("/api/v1/traces/{TRACE}"))["spans"].as_array().map(Vec::len) == Some(2)
            });
            let calls = "sum(traces_spanmetrics_calls_total{service=\"till\"})";
            eventually(process, "counted both spans", || value(process, None, calls) == "2");
        }
    }

    #[test]
    fn promql_covers_both_collectors_and_keeps_tenants_apart_that_they_number_differently() {
        let fleet = Fleet::new();
        let [shop, bank] = ["shop", "bank"].map(|name| new_token(name, "ingest,query", &[name]));
        let file = fleet.dir.path().join("tokens.yaml");
        write_tokens(&file, &[&shop, &bank]);
        let [a, b] = ["a", "b"].map(|name| {
            let more_yaml = format!("security: {{ token_file: {} }}\n", json!(file));
            let process = OutriggerProcess::start(&ProcessPlan { more_yaml, ..fleet.plan(name, "") }).unwrap();
            let is_ready = || get(process.web, "/readyz", DEADLINE).is_ok_and(|response| response.status == 200);
            eventually(&process, "become ready", is_ready);
            process
        });
        let send = |process: &OutriggerProcess, token, service, length: u32| {
            call_as(process.otlp_http, Some(token), "/v1/metrics", &gauge("queue.length", service, length));
            call_as(process.otlp_http, Some(token), "/v1/logs", &logs_at([(now_ns(), &*length.to_string())]));
        };
        // Each meets its tenants before it can learn them from the other.
        fleet.cut("b");
        send(&a, &shop, "one", 1);
        send(&a, &bank, "one", 10);
        send(&b, &bank, "two", 20);
        send(&b, &shop, "two", 2);
        fleet.mend("b");
        for process in [&a, &b] {
            for (token, sum, newest_first) in [(&shop, "3", ["2", "1"]), (&bank, "30", ["20", "10"])] {
                eventually(process, "summed both", || value(process, Some(token), "sum(queue_length)") == sum);
                let search = || call_as(process.web, Some(token), "/api/v1/logs/search", &Value::Null);
                eventually(process, "found the records of one tenant", || bodies(&search()) == newest_first);
            }
        }
    }

    #[test]
    fn a_request_that_is_repeated_at_the_other_collector_is_found_once() {
        let fleet = Fleet::new();
        let (a, b) = (fleet.start("a", ""), fleet.start("b", ""));
        let [seen, unseen] = ["seen", "hidden"].map(|body| logs_at([(now_ns(), body)]));
        send_json(&a, "/v1/logs", &seen);
        finds(&b, "seen", 1);
        send_json(&b, "/v1/logs", &seen);
        fleet.cut("b");
        send_json(&a, "/v1/logs", &unseen);
        send_json(&b, "/v1/logs", &unseen);
        fleet.mend("b");
        [&a, &b].into_iter().for_each(|process| send_logs(process, &["last"]));
        for process in [&a, &b] {
            finds(process, "last", 2);
            finds(process, "hidden", 1);
            assert_eq!(count(process, "seen"), 1);
        }
    }

    #[test]
    fn a_killed_collector_is_named_as_missing_and_a_stopped_one_is_not() {
        let fleet = Fleet::new();
        let [a, killed, stopped] = ["a", "killed", "stopped"].map(|name| fleet.start(name, ""));
        send_logs(&killed, &["kept"]);
        finds(&a, "kept", 1);
        send_logs(&stopped, &["kept"]);
        stopped_cleanly(stopped);
        finds(&a, "kept", 2);
        killed.kill().unwrap();
        sees(&a, "killed", "silent");
        eventually(&a, "named only the killed collector", || missing(&a) == json!(["killed"]));
        assert_eq!(count(&a, "kept"), 2);
        assert!(ask(&a, "/api/v1/query?query=up")["warnings"].to_string().contains("collector killed"));
        let rule = json!({ "name": "Fails", "signal": "logs", "q": "declined", "above": 0, "window_minutes": 60 });
        post(&a, "/api/v1/rules/saved/add", &rule);
        let health = || ask(&a, "/api/v1/rules")["data"]["groups"][0]["rules"][0]["lastError"].to_string();
        eventually(&a, "said that the rule lacks data", || {
            health().contains("killed may be missing: alerts will not resolve")
        });
        for list in ["services", "operations?service=shop", "traces?query.service_name=shop"] {
            let response = ask(&a, &format!("/api/v3/{list}"));
            assert!(
                response["warnings"].to_string().contains("collector killed") && response["error"].is_null(),
                "{response}"
            );
        }
        eventually(&a, "said that names are missing", || ask(&a, "/api/v1/names?q=shop")["cut_short"] == "missing");
        let mut tail = TcpStream::connect(a.web).unwrap();
        tail.set_read_timeout(Some(DEADLINE)).unwrap();
        tail.write_all(b"GET /api/v1/logs/tail?q=none HTTP/1.0\r\nhost: localhost\r\n\r\n").unwrap();
        let begun = Instant::now();
        let mut lines = BufReader::new(tail).lines().map(Result::unwrap).take_while(|_| begun.elapsed() < DEADLINE);
        assert!(lines.any(|line| line == "event: missing") && lines.next().unwrap().contains("\"killed\""));
        let mut socket = TcpStream::connect(a.web).unwrap();
        socket.set_read_timeout(Some(DEADLINE)).unwrap();
        let request = "GET /loki/api/v1/tail?query=%7B%7D HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\n\
            upgrade: websocket\r\nsec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\nsec-websocket-version: 13\r\n\r\n";
        socket.write_all(request.as_bytes()).unwrap();
        let bytes = std::io::Read::bytes(BufReader::new(socket)).map(Result::unwrap);
        let (mut bytes, mut heard) = (bytes.take_while(|_| begun.elapsed() < DEADLINE), Vec::new());
        while !heard.ends_with(br#"{"streams":[],"warnings":["data from collector killed"#) {
            heard.push(bytes.next().expect("Loki's tail names the collector"));
        }
        let _back = fleet.start("killed", "");
        finds(&a, "kept", 2);
        assert!(lines.any(|line| line == r#"data: {"missing":[]}"#));
    }

    #[test]
    fn deletes_hold_on_both_collectors_also_while_the_owner_is_away() {
        let fleet = Fleet::new();
        let plan = fleet.plan("b", "").with_small_heads();
        let (a, b) = (fleet.start("a", ""), start(&plan));
        for (process, service, length) in [(&a, "one", 1), (&b, "two", 2)] {
            send_logs(process, &["early", "late", "kept"]);
            for name in ["early", "late", "kept"] {
                send_json(process, "/v1/metrics", &gauge(name, service, length));
            }
        }
        let sum = |process: &OutriggerProcess, name: &str| value(process, None, &format!("sum({name})"));
        for process in [&a, &b] {
            finds(process, "service=shop", 6);
            eventually(process, "summed both", || sum(process, "kept") == "3");
        }

        assert_eq!(post(&a, "/api/v1/logs/delete", &json!({ "q": "service=shop early" }))["deleted"], 2);
        assert_eq!(count(&a, "service=shop early"), 0);
        assert_eq!(post(&a, "/api/v1/metrics/delete", &json!({ "q": "early" }))["deleted"], 2);
        for process in [&a, &b] {
            finds(process, "service=shop", 4);
            eventually(process, "deleted the series", || sum(process, "early").is_empty());
        }

        stopped_cleanly(b);
        sees(&a, "b", "stopped");
        let response = post(&a, "/api/v1/logs/delete", &json!({ "q": "service=shop late" }));
        assert_eq!((&response["deleted"], &response["pending"]), (&json!(2), &json!(["b"])));
        assert_eq!(count(&a, "service=shop late"), 0);
        assert_eq!(post(&a, "/api/v1/metrics/delete", &json!({ "q": "late" }))["pending"], json!(["b"]));
        assert_eq!(sum(&a, "late"), "");
        let reader = fleet.start_reader("reader");
        finds(&reader, "service=shop", 2);
        eventually(&reader, "hidden the series", || sum(&reader, "kept") == "3" && sum(&reader, "late").is_empty());

        let b = start(&plan);
        for process in [&a, &b, &reader] {
            eventually(process, "deleted the series", || {
                sum(process, "kept") == "3" && sum(process, "late").is_empty()
            });
            finds(process, "service=shop", 2);
        }
    }

    #[test]
    fn the_host_of_an_adopted_collector_applies_its_deletes() {
        let fleet = Fleet::new();
        let (a, b) = (fleet.start("a", ""), fleet.start("b", ""));
        send_logs(&b, &["gone", "kept"]);
        ["gone", "kept"].into_iter().for_each(|name| send_json(&b, "/v1/metrics", &gauge(name, "two", 2)));
        stopped_cleanly(b);
        sees(&a, "b", "stopped");
        finds(&a, "service=shop", 2);
        assert_eq!(post(&a, "/api/v1/logs/delete", &json!({ "q": "service=shop gone" }))["pending"], json!(["b"]));
        assert_eq!(post(&a, "/api/v1/metrics/delete", &json!({ "q": "gone" }))["pending"], json!(["b"]));
        post(&a, "/api/v1/collectors/adopt", &json!({ "name": "b" }));
        let values = || ["gone", "kept"].map(|name| value(&a, None, name));
        eventually(&a, "deleted the series", || values() == ["", "2"]);
        finds(&a, "service=shop", 1);
    }
}
