//! What a person has seen is found, though the text holds colour codes, or went through JSON or logfmt: in the head and in
//! parts.

use super::fixture::search_request;
use crate::matching::collect_matches;
use crate::scan::{Scan, Window};
use crate::search;
use model::{Record, TimeRange, Value};
use query_testkit::{NOW, build_sealed_snapshot, build_snapshot, record, record_with, text, unlimited_guard};
use record_store::Snapshot;

fn found(snapshot: &Snapshot, compiled: &str) -> usize {
    let filter = search_lang::parse(compiled, NOW).unwrap_or_else(|error| panic!("{compiled}: {error}"));
    let result = search(snapshot, &search_request(filter), &unlimited_guard()).unwrap();
    assert_eq!(result.cut_short, None, "{compiled}");
    result.records.len()
}

/// The one record, among others that are alike but for the escapes, is found by these queries, and by none of those.
#[track_caller]
fn check(sought: Record, finding: &[&str], others: &[&str]) {
    let plain = (0..30).map(|number| record(&format!("request {number} took {}ms on node-{}", number * 7, number % 5)));
    let records: Vec<Record> = std::iter::once(sought).chain(plain).collect();
    for (index, snapshot) in [("head", build_snapshot(&records)), ("part", build_sealed_snapshot(&records))] {
        for compiled in finding {
            assert_eq!(found(&snapshot, compiled), 1, "{compiled} in the {index}, {:?}", records[0]);
        }
        for compiled in others {
            assert_eq!(found(&snapshot, compiled), 0, "{compiled} in the {index}, {:?}", records[0]);
        }
    }
}

#[test]
fn a_word_behind_a_colour_code_is_found() {
    check(
        record("\u{1b}[31mERROR\u{1b}[0m disk full"),
        &["ERROR", "error", "'ERROR'", "body:ERROR", "\"ERROR disk\"", "ERR*", "E*ROR", "disk", "*ERROR*"],
        &["WARN", "\"disk ERROR\"", "'error'", "ERROR47"],
    );
    check(
        record("\u{1b}[1;38;5;208mWARN42\u{1b}[m\u{1b}[36mpool\u{1b}[0m=\u{1b}[1mmain\u{1b}(B\u{1b}[m"),
        &["WARN42", "pool", "\"pool=main\"", "body:\"warn42 pool\""],
        &["WARN4", "poolmain"],
    );
    check(
        record_with(&[("state", text("\u{1b}[32mfine\u{1b}[0m"))]),
        &["fine", "state:fine", "state:'fine'", "state:fi*"],
        &["state=fine", "other:fine"],
    );
    check(
        record(r#"{"msg":"\u001b[31mFATAL\u001b[0m bye"}"#),
        &["FATAL", "body.msg:FATAL", "\"FATAL bye\""],
        &["ATAL"],
    );
    check(record("\x1b[32mlvl\x1b[0m=info \x1b[36muser\x1b[0m=anna"), &["body.user=anna", "anna"], &["body.user=info"]);
    check(record(r"\x1b[33mslow\x1b[0m query"), &["slow", "\"slow query\""], &["low"]);
}

#[test]
fn the_name_of_an_exception_in_json_is_found() {
    let trace =
        r#"{"message":"job failed","exc_info":"Traceback:\n  File \"a.py\"\nValueError: bad port\n\tat Main.run"}"#;
    check(
        record(trace),
        &["ValueError", "'ValueError'", "body:ValueError", "body.exc_info:ValueError", "\"a.py\"", "at", "Value*"],
        &["KeyError", "body.message:ValueError", "File7"],
    );
    check(
        record(trace),
        &["\"File \\\"a.py\\\"\"", "\"Traceback: File\"", "\"port at Main\"", "'ValueError: bad'"],
        &[],
    );
    check(
        record(r#"level=error err="dial\nCaused by: timeout\r\ngoroutine7 stuck""#),
        &["\"Caused by\"", "goroutine7", "body.err:goroutine7", "\"timeout goroutine7\""],
        &["goroutine"],
    );
    check(
        record_with(&[("stack", text(r"first\nFetchError: reset\t4711ms"))]),
        &["FetchError", "stack:FetchError", "stack:4711ms", "4711ms", "\"reset 4711ms\""],
        &["stack:4711"],
    );
    let within = vec![("a".into(), Value::Array(vec![text(r"x\nOSError")]))];
    check(record_with(&[("deep", Value::Map(within))]), &["OSError", "deep:OSError"], &["SError"]);
    check(record(r#"{"log":"{\"msg\":\"a\\nIOError\"}"}"#), &["IOError", "body.log:IOError"], &["OError"]);
}

#[test]
fn a_word_behind_an_escape_is_found_though_a_uuid_has_it_too() {
    check(
        record(r"node-23\ncafe in 3f2504e0-cafe-11d3-9a0c-0305e82c3301"),
        &["\"23 cafe in\"", "\"node-23 cafe\""],
        &[],
    );
}

#[test]
fn coloured_messages_are_read_only_where_an_escape_hides_the_word() {
    // The variables hold all letters of both words, so only the row groups' words can tell.
    let mut records: Vec<Record> =
        (0..40).map(|number| record(&format!("\u{1b}[36mqueue\u{1b}[0m sent {number}timeoutrefused"))).collect();
    records.extend([record("timeout 1"), record("\u{1b}[31mrefused\u{1b}[0m 2")]);
    let snapshot = build_sealed_snapshot(&records);
    for (compiled, groups) in [("timeout", 0), ("refused", 1)] {
        let filter = search_lang::parse(compiled, NOW).unwrap();
        let window = Window::from_range(TimeRange::ALL);
        let scan = Scan::new(&snapshot, &filter, window, &query_testkit::unlimited_guard()).unwrap();
        let (result, _) = collect_matches(&scan, None, &unlimited_guard()).unwrap();
        assert_eq!((result.matched, scan.sources.work().groups_with_texts), (1, groups), "{compiled}");
    }
}

#[test]
fn an_escape_stands_for_its_character() {
    check(
        record(r#"{"url":"/cart?a=1\u0026item=42","who":"Jos\u00e9 \ud83d\ude00"}"#),
        &["item", "\"item=42\"", "\"a=1&item=42\"", "josé", "body.who:José", "😀"],
        &["jose", "\"a=1item\""],
    );
    check(record(r#"GET "\/api\/v1\/users""#), &["/api/v1", "users", "api/v1/users"], &["/api/v2"]);
    check(record(r#"{"say":"he said \"stop it\" twice"}"#), &[r#""said \"stop it\" twice""#, "stop"], &["top"]);
    check(record_with(&[("place", text(r"\uac80\uc0c9"))]), &["검색", "place:검색"], &["검사"]);
}

#[test]
fn a_path_of_windows_is_found_by_what_people_type() {
    let queries = ["new", "table5", r"C:\new\table5", r"\new\table5", r"new\table5", "temp", r"C:\new\*"];
    check(record(r"opened C:\new\table5 in temp"), &queries, &["newtable5", "tab"]);
    check(record(r#"{"file":"C:\\new\\table5","in":"temp"}"#), &queries, &["tab"]);
    check(record_with(&[("file", text(r"C:\new\table5 in temp"))]), &queries, &["tab"]);
}

#[test]
fn bytes_are_found_as_they_are_printed() {
    let raw = record_with(&[("raw", Value::Bytes(vec![1, 2, 3].into()))]);
    check(raw, &["raw=AQID", "raw:AQID", "raw in (AQID, b)", "raw:AQ*"], &["raw=aqid", "raw=AQ", "AQID", "raw:AQ"]);
    check(Record { body: Value::Bytes(vec![255; 3].into()), ..record("") }, &["body=\"////\"", "body:\"////\""], &[]);
}
