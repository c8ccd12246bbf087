//! Responses say whether a result is complete, where a query is invalid, and why a result is empty.

use super::harness::{
    Harness, JSON, PROTOBUF, Setup, TokenHolder, api_settings, attribute, caller, encoded, encoded_request, post,
    record, request, text,
};
use basics::{Clock, MIB};
use http::StatusCode;
use opentelemetry_proto::tonic::logs::v1::LogRecord;
use prost::Message;
use scheduler::QuerySettings;
use serde_json::{Value, json};
use service::{Caller, Scope, SystemClock};
use std::collections::{BTreeMap, BTreeSet};

const MINUTE: u64 = 60_000_000_000;

fn now() -> u64 {
    SystemClock::new().now().0.cast_unsigned()
}

/// A record of this time.
fn at(nanos: u64, body: &str) -> LogRecord {
    LogRecord { time_unix_nano: nanos, ..record(body) }
}

async fn send(collector: &Harness, records: Vec<LogRecord>) {
    assert_eq!(collector.post(&[("content-type", PROTOBUF)], encoded_request(records)).await.status, 200);
}

fn bodies(response: &Value) -> Vec<String> {
    response["records"].as_array().unwrap().iter().map(|record| record["body"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn counts_of_other_tenants_are_for_admin() {
    let collector = Harness::start();
    send(&collector, vec![record("one"), record("two")]).await;
    collector.wait_until_stored().await;
    collector.seal_head();
    let (_, all) = collector.get("/api/v1/ingest").await;
    assert_eq!((&all["parts"]["records"], all["wal"].is_object()), (&json!(2), true), "{all}");
    let caller = TokenHolder::new(&[Scope::Query]).caller;
    let other = Caller { tenant: "other".parse().unwrap(), ..caller.clone() };
    for (caller, records) in [(caller, 2), (other, 0)] {
        let (status, page) = collector.get_as(caller, "/api/v1/ingest").await;
        assert_eq!(status, 200);
        assert!(page["wal"].is_null(), "{page}");
        assert_eq!(page["replay"], json!({ "is_replaying": false }));
        for of_signal in [&page, &page["spans"]] {
            assert_eq!(
                (&of_signal["parts"]["bytes_per_day"], &of_signal["parts"]["days_left"]),
                (&Value::Null, &Value::Null)
            );
        }
        assert_eq!(
            (&page["parts"]["records"], &page["spans"]["parts"]["records"]),
            (&json!(records), &json!(0)),
            "{page}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_says_cut_short_until_the_replay_is_done() {
    let collector = Harness::start();
    send(&collector, vec![record("before the restart")]).await;
    collector.wait_until_stored().await;
    let collector = Harness::open_held(collector.stop());
    for path in ["/api/v1/logs/search?q=restart", "/api/v1/logs/histogram?q=restart"] {
        let (status, response) = collector.get(path).await;
        assert_eq!((status.as_u16(), &response["cut_short"]), (200, &json!("replaying")), "{path}");
    }
    let (_, page) = collector.get("/api/v1/ingest").await;
    assert_eq!(page["replay"]["is_replaying"], true);
    // Requests are taken all the same, and stand behind what is replayed.
    send(&collector, vec![record("during the restart")]).await;
    let (_, response) = collector.get("/api/v1/logs/search?q=restart").await;
    assert_eq!((bodies(&response).len(), &response["cut_short"]), (0, &json!("replaying")));
    assert_eq!(response["newest_sequence"], Value::Null, "nobody knows before the replay is done");
    collector.begin_replay();
    assert_eq!(collector.found("restart").await, ["during the restart", "before the restart"]);
    let (_, page) = collector.get("/api/v1/ingest").await;
    assert_eq!(page["replay"]["is_replaying"], false);
}

/// An error is answered with its place in the text, and with what may be meant.
#[track_caller]
fn check_error(response: &(StatusCode, Value), query: &str, location: &str, suggestion: Option<&str>) {
    let (status, body) = response;
    assert_eq!(status.as_u16(), 400, "{body}");
    let error = &body["error"];
    assert_eq!((&error["class"], &error["parameter"]), (&json!("invalid"), &json!("q")), "{error}");
    let end = |name: &str| usize::try_from(error["span"][name].as_u64().unwrap()).unwrap();
    assert_eq!(&query[end("start")..end("end")], location, "{error}");
    assert_eq!(error.get("suggestion").and_then(Value::as_str), suggestion, "{error}");
    assert!(!error["message"].as_str().unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invalid_query_is_answered_with_its_place_and_a_suggestion() {
    let collector = Harness::start();
    for (query, location, suggestion) in [
        ("검색 level:eror", "eror", Some("error")),
        ("a \"never closed", "\"never closed", Some("\"never closed\"")),
        ("code:[400 TO", "[400 TO", None),
        ("trace_id:4bf9", "4bf9", Some("4bf9*")),
    ] {
        let search = collector.get(&format!("/api/v1/logs/search?q={}", encoded(query))).await;
        let histogram = collector.get(&format!("/api/v1/logs/histogram?q={}", encoded(query))).await;
        assert_eq!(search, histogram);
        let suggestion = suggestion.or(search.1["error"]["suggestion"].as_str());
        check_error(&search, query, location, suggestion);
        let posted = collector.search_by_post(&json!({ "q": query })).await;
        assert_eq!(posted, search);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invalid_parameter_is_named() {
    let collector = Harness::start();
    for (path, parameter) in [
        ("/api/v1/logs/search?limit=0", "limit"),
        ("/api/v1/logs/search?limit=5001", "limit"),
        ("/api/v1/logs/search?limit=many", "limit"),
        ("/api/v1/logs/search?cursor=yesterday", "cursor"),
        ("/api/v1/logs/search?after=-1", "after"),
        ("/api/v1/logs/search?start=soon", "start"),
        ("/api/v1/logs/search?since=1h&start=0", "since"),
        ("/api/v1/logs/search?start=20&end=10", "end"),
        ("/api/v1/logs/search?format=xml", "format"),
        ("/api/v1/logs/histogram?interval=often", "interval"),
        ("/api/v1/logs/histogram?since=30d&interval=1s", "interval"),
    ] {
        let (status, response) = collector.get(path).await;
        assert_eq!((status.as_u16(), &response["error"]["parameter"]), (400, &json!(parameter)), "{path}: {response}");
    }
    let (status, response) = collector.get("/api/v1/logs/search?qurey=x").await;
    assert_eq!(status, 400);
    assert!(response["error"]["message"].as_str().unwrap().contains("qurey"), "{response}");
    assert_eq!(collector.get("/api/v1/log/search").await.0, 404);
    let (status, response) = collector.search_by_post(&json!({ "q": 5 })).await;
    assert_eq!((status.as_u16(), &response["error"]["class"]), (400, &json!("invalid")));
    let (status, response) = collector.search_by_post(&json!({ "q": "x".repeat(100_000) })).await;
    assert_eq!((status.as_u16(), &response["error"]["class"]), (413, &json!("too_large")));
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_there_is_an_empty_response_and_no_error() {
    let collector = Harness::start();
    collector.wait_until_stored().await;
    let empty =
        json!({ "records": [], "scanned": 0, "matched": 0, "cut_short": null, "next": null, "newest_sequence": null });
    let without_time = |(status, mut response): (StatusCode, Value)| {
        assert_eq!(status, 200);
        assert!(response["took_ms"].take().as_f64().unwrap() >= 0.0);
        response.as_object_mut().unwrap().remove("took_ms");
        response
    };
    assert_eq!(without_time(collector.get("/api/v1/logs/search?q=anything").await), empty);
    send(&collector, vec![record("of default")]).await;
    collector.wait_until_stored().await;
    let stranger = Caller { tenant: "nobody".parse().unwrap(), ..caller() };
    assert_eq!(without_time(collector.get_as(stranger.clone(), "/api/v1/logs/search").await), empty);
    let (_, histogram) = collector.get_as(stranger, "/api/v1/logs/histogram").await;
    assert_eq!((&histogram["matched"], &histogram["cut_short"]), (&json!(0), &Value::Null));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tenant_finds_its_own_records_only() {
    let collector = Harness::start();
    let shop = Caller { tenant: "shop".parse().unwrap(), ..caller() };
    let body = encoded_request(vec![record("of the shop")]);
    let sent = collector.otlp_as(Some(shop.clone()), post("/v1/logs", &[("content-type", PROTOBUF)], body)).await;
    assert_eq!(sent.status, 200);
    send(&collector, vec![record("of default")]).await;
    assert_eq!(collector.found("").await, ["of default"]);
    let (_, response) = collector.get_as(shop, "/api/v1/logs/search").await;
    assert_eq!(bodies(&response), ["of the shop"]);
}

/// Reads all pages of a query from a cursor on, doing something between two of them.
async fn pages(
    collector: &Harness,
    query: &str,
    cursor: Option<&str>,
    mut between: impl AsyncFnMut(&Harness),
) -> Vec<(String, String)> {
    let mut records = Vec::new();
    let mut cursor = cursor.map_or(String::new(), |cursor| format!("&cursor={}", encoded(cursor)));
    loop {
        let (status, response) = collector.get(&format!("/api/v1/logs/search?{query}&limit=40{cursor}")).await;
        assert_eq!(status, 200, "{response}");
        for record in response["records"].as_array().unwrap() {
            let field = |name: &str| record[name].as_str().unwrap().to_owned();
            records.push((field("sequence"), field("body")));
        }
        let Some(next) = response["next"].as_str() else { return records };
        cursor = format!("&cursor={}", encoded(next));
        between(collector).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_have_neither_gap_nor_repetition_while_records_come() {
    let collector = Harness::start();
    // Few times, so that a page ends among records of one time; and out of order.
    let start = now() - 10 * MINUTE;
    for request in 0..10u64 {
        let time = |number: u64| start + (7 * (request + number) % 5) * MINUTE;
        send(&collector, (0..25).map(|number| at(time(number), &format!("old {request}.{number}"))).collect()).await;
    }
    collector.wait_until_stored().await;
    let mut newer = 0;
    let read = pages(&collector, "q=old&since=1h", None, async |collector: &Harness| {
        newer += 1;
        send(collector, vec![at(now(), &format!("old but newer {newer}")), at(start, "new but early")]).await;
        collector.wait_until_stored().await;
    })
    .await;
    let distinct: BTreeSet<&String> = read.iter().map(|(sequence, _)| sequence).collect();
    assert_eq!(distinct.len(), read.len(), "none twice");
    let of_the_beginning = read.iter().filter(|(_, body)| body.starts_with("old ") && !body.contains("newer")).count();
    assert_eq!(of_the_beginning, 250, "none missing");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cursor_stays_good_over_a_restart() {
    let collector = Harness::start();
    let start = now() - 10 * MINUTE;
    for request in 0..5u64 {
        send(
            &collector,
            (0..30).map(|number| at(start + number % 3 * MINUTE, &format!("{request}.{number}"))).collect(),
        )
        .await;
    }
    collector.wait_until_stored().await;
    let whole = pages(&collector, "since=1h", None, async |_| ()).await;
    assert_eq!(whole.len(), 150);
    let (_, first) = collector.get("/api/v1/logs/search?since=1h&limit=70").await;
    let cursor = first["next"].as_str().unwrap().to_owned();
    let collector = Harness::open(collector.stop());
    collector.wait_until_stored().await;
    let rest = pages(&collector, "since=1h", Some(&cursor), async |_| ()).await;
    let first = bodies(&first);
    let all: Vec<&String> = first.iter().chain(rest.iter().map(|(_, body)| body)).collect();
    assert_eq!(all, whole.iter().map(|(_, body)| body).collect::<Vec<_>>());
}

#[tokio::test(flavor = "multi_thread")]
async fn following_gives_what_arrived_later_whatever_its_time() {
    let collector = Harness::start();
    send(&collector, vec![record("first")]).await;
    let last = collector.record("first").await["sequence"].as_str().unwrap().to_owned();
    send(&collector, vec![at(now() - 30 * MINUTE, "late")]).await;
    collector.wait_until_stored().await;
    let (_, response) = collector.get(&format!("/api/v1/logs/search?after={last}")).await;
    assert_eq!(bodies(&response), ["late"]);
    // What was there is told apart from what comes by the store, not by the records of a response.
    let (_, response) = collector.get("/api/v1/logs/search?q=nothing").await;
    let newest = response["newest_sequence"].as_str().unwrap().to_owned();
    let (_, response) = collector.get(&format!("/api/v1/logs/search?after={newest}")).await;
    assert_eq!((bodies(&response).len(), response["newest_sequence"].as_str()), (0, Some(newest.as_str())));
    send(&collector, vec![at(now() - 40 * MINUTE, "later")]).await;
    collector.wait_until_stored().await;
    let (_, response) = collector.get(&format!("/api/v1/logs/search?after={newest}")).await;
    assert_eq!(bodies(&response), ["later"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_histogram_agrees_with_the_search() {
    let collector = Harness::start();
    let start = (now() / MINUTE - 20) * MINUTE;
    let levels = [(9, "info"), (13, "warn"), (17, "error"), (0, "none")];
    let records = (0..400u64).map(|number| {
        let severity_number = levels[(number % 4) as usize].0;
        let body = if number % 3 == 0 { "payment timeout" } else { "payment done" };
        LogRecord { severity_number, ..at(start + number * 7 % 600 * 1_000_000_000, body) }
    });
    for request in records.collect::<Vec<_>>().chunks(90) {
        send(&collector, request.to_vec()).await;
    }
    collector.wait_until_stored().await;
    for query in ["", "timeout", "level>=warn", "payment -timeout", "level:error timeout", "nothing"] {
        let range = format!("q={}&start={start}&end={}", encoded(query), start + 15 * MINUTE);
        let (status, histogram) = collector.get(&format!("/api/v1/logs/histogram?{range}&interval=1m")).await;
        assert_eq!(status, 200, "{histogram}");
        let (_, search) = collector.get(&format!("/api/v1/logs/search?{range}&limit=5000")).await;
        let mut counted: BTreeMap<String, BTreeMap<String, u64>> = BTreeMap::new();
        for record in search["records"].as_array().unwrap() {
            let nanos: u64 = record["time_unix_nano"].as_str().unwrap().parse().unwrap();
            let minute = basics::Timestamp((nanos / MINUTE * MINUTE).cast_signed()).to_string();
            let level = record["level"].as_str().unwrap_or("none").to_owned();
            *counted.entry(minute).or_default().entry(level).or_default() += 1;
        }
        let mut told = BTreeMap::new();
        for bucket in histogram["buckets"].as_array().unwrap() {
            let levels: BTreeMap<String, u64> = serde_json::from_value(bucket["levels"].clone()).unwrap();
            assert_eq!(bucket["count"], levels.values().sum::<u64>());
            if !levels.is_empty() {
                told.insert(bucket["start"].as_str().unwrap().to_owned(), levels);
            }
        }
        assert_eq!(told, counted, "{query}");
        assert_eq!(histogram["matched"], search["records"].as_array().unwrap().len(), "{query}");
        assert_eq!((&histogram["cut_short"], &search["cut_short"]), (&Value::Null, &Value::Null));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_response_without_memory_for_all_says_so_and_where_it_goes_on() {
    let api = QuerySettings { query_memory_bytes: MIB, ..api_settings() };
    let collector = Harness::open(Setup { api, ..Setup::default() });
    for number in 0..40 {
        send(&collector, vec![record(&format!("{number} {}", "long ".repeat(10_000)))]).await;
    }
    collector.wait_until_stored().await;
    let mut seen = Vec::new();
    let mut cursor = String::new();
    let mut is_cut_short = false;
    for _ in 0..60 {
        let (status, response) = collector.get(&format!("/api/v1/logs/search?limit=40{cursor}")).await;
        assert_eq!(status, 200);
        is_cut_short |= response["cut_short"] == "memory";
        let found = bodies(&response);
        assert!(!found.is_empty() || response["next"].is_null(), "no page without progress: {}", response["cut_short"]);
        seen.extend(found.iter().map(|body| body.split(' ').next().unwrap().to_owned()));
        let Some(next) = response["next"].as_str() else { break };
        cursor = format!("&cursor={}", encoded(next));
    }
    assert!(is_cut_short);
    assert_eq!(seen, (0..40).rev().map(|number| number.to_string()).collect::<Vec<_>>());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_response_that_nobody_reads_stays_in_the_memory_budget() {
    let collector = Harness::start();
    for number in 0..10 {
        send(&collector, vec![record(&format!("{number} {}", "long ".repeat(20_000)))]).await;
    }
    collector.wait_until_stored().await;
    let before = collector.used_memory_in_all();
    let mut body = collector.get_unread("/api/v1/logs/search").await.into_body();
    assert!(collector.used_memory_in_all() >= before + 1_000_000, "a megabyte of text waits for its reader");
    let mut last = None;
    while let Some(frame) = http_body_util::BodyExt::frame(&mut body).await {
        last = Some(frame.unwrap().into_data().unwrap()).filter(|bytes| bytes.len() > 1_000).or(last);
    }
    drop(body);
    assert!(collector.used_memory_in_all() > before, "what the server still writes is charged");
    drop(last);
    assert_eq!(collector.used_memory_in_all(), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_response_that_grows_by_its_escapes_stays_within_the_memory_of_queries() {
    let api = QuerySettings { query_memory_bytes: 4 * MIB, ..api_settings() };
    let collector = Harness::open(Setup { api, ..Setup::default() });
    for number in 0..12 {
        // Six characters of JSON for each of the text.
        send(&collector, vec![record(&format!("{number} {}", "\u{1}".repeat(100_000)))]).await;
    }
    collector.wait_until_stored().await;
    let before = collector.used_memory_in_all();
    let mut seen = Vec::new();
    let mut cursor = String::new();
    for _ in 0..12 {
        let body = collector.get_unread(&format!("/api/v1/logs/search{cursor}")).await.into_body();
        assert!(collector.used_memory_in_all() <= before + 4 * MIB);
        let text = http_body_util::BodyExt::collect(body).await.unwrap().to_bytes();
        assert!(text.len() as u64 <= 4 * MIB, "{} bytes", text.len());
        let response: Value = serde_json::from_slice(&text).unwrap();
        seen.extend(bodies(&response).iter().map(|body| body.split(' ').next().unwrap().to_owned()));
        let Some(next) = response["next"].as_str() else { break };
        assert_eq!(response["cut_short"], "memory");
        cursor = format!("?cursor={}", encoded(next));
    }
    assert_eq!(seen, (0..12).rev().map(|number| number.to_string()).collect::<Vec<_>>());
    assert_eq!(collector.used_memory_in_all(), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_line_of_a_response_in_lines_says_whether_it_is_whole() {
    let collector = Harness::start();
    send(&collector, vec![record("one"), record("two")]).await;
    collector.wait_until_stored().await;
    let text = collector.get_text("/api/v1/logs/search?format=ndjson").await;
    let lines: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(lines.len(), 3);
    assert_eq!((&lines[0]["body"], &lines[1]["body"]), (&json!("two"), &json!("one")));
    assert_eq!((&lines[2]["summary"]["matched"], &lines[2]["summary"]["cut_short"]), (&json!(2), &Value::Null));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_is_shown_as_it_was_sent() {
    let collector = Harness::start();
    let mut message = request(vec![LogRecord {
        severity_text: "Attention".to_owned(),
        attributes: vec![attribute("k", text("v"))],
        ..at(now(), "shown \u{1b}[31m\u{0}")
    }]);
    message.resource_logs[0].resource.as_mut().unwrap().attributes.push(attribute("host.name", text("node-1")));
    assert_eq!(collector.post(&[("content-type", PROTOBUF)], message.encode_to_vec()).await.status, 200);
    let record = collector.record("shown").await;
    assert_eq!(record["body"], "shown \u{1b}[31m\u{0}");
    assert_eq!((&record["severity_text"], &record["service"]), (&json!("Attention"), &json!("shop")));
    assert_eq!((&record["attributes"], &record["resource"]["host.name"]), (&json!({ "k": "v" }), &json!("node-1")));
    assert!(collector.post(&[("content-type", JSON)], "{}").await.status.is_success());
}

#[tokio::test(flavor = "multi_thread")]
async fn lokis_patterns_say_that_they_are_cut() {
    let collector = Harness::start();
    // Each line has other words, so no two have one pattern.
    let word = |number: usize| {
        String::from_iter([number / 20, number % 20].map(|digit| char::from(b"bcdfghjklmnpqrstvwxz"[digit])))
    };
    let line = |number: usize| {
        record(&["un", "re", "pre", "out"].map(|start| format!("{start}{}ing", word(number))).join(" "))
    };
    for (numbers, is_cut) in [(0..300, false), (300..301, true)] {
        assert_eq!(collector.export(&encoded_request(numbers.map(line).collect()), None).await.status, 200);
        collector.wait_until_stored().await;
        let (_, response) = collector.get("/loki/api/v1/patterns?query=%7B%7D").await;
        assert_eq!(response["data"].as_array().unwrap().len(), 300);
        assert_eq!(response["warnings"][0].is_string(), is_cut);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn stored_lines_with_many_fields_can_be_counted_with_little_query_memory() {
    let api = QuerySettings { query_memory_bytes: 8 * MIB, ..api_settings() };
    let collector = Harness::open(Setup { api, ..Setup::default() });
    let padding = "word ".repeat(200);
    let lines = (0..2_000).map(|number| format!(r#"{{"took":{number},"f{}":1,"text":"{padding}"}}"#, number % 500));
    send(&collector, lines.map(|line| record(&line)).collect()).await;
    collector.wait_until_stored().await;
    collector.seal_head();
    let query = encoded("| stats count(body.took), max(body.took)");
    let (_, response) = collector.get(&format!("/api/v1/logs/query?q={query}")).await;
    assert_eq!(response["cut_short"], Value::Null);
    assert_eq!(response["rows"], json!([[2_000, 1_999]]));
}
