//! The index of messages covers the records of all collectors.

use super::Fleet;
use crate::calls::*;
use crate::endings::stopped_cleanly;
use serde_json::json;
use testkit::outrigger_process::OutriggerProcess;

const HOUR_NANOS: u128 = 3_600_000_000_000;

/// Waits until a complete response has these messages, each written as `count text`.
#[track_caller]
fn check(process: &OutriggerProcess, text: &str, want: &[&str]) {
    testkit::eventually(&format!("{text} finds {want:?}"), || {
        let response = ask(process, &format!("/api/v1/names?kind=message&q={text}"));
        let messages = response["messages"].as_array().unwrap().iter();
        let found: Vec<String> =
            messages.map(|hit| format!("{} {}", hit["count"], hit["text"].as_str().unwrap())).collect();
        if found == want && response["cut_short"].is_null() { Ok(()) } else { Err(response.to_string()) }
    });
}

#[test]
#[ignore = "suite clickhouse"]
fn messages_are_counted_once_however_late_they_arrive_and_go_with_a_delete() {
    let fleet = Fleet::for_one_server();
    let [a, b] = ["a", "b"].map(|name| fleet.start(name));
    let hours_ago = |hours: u128| (now_ns() - hours * HOUR_NANOS, "charge 17 failed");
    send_json(&a, "/v1/logs", &logs_at([0, 1, 7, 30].map(hours_ago)));
    finds(&b, "charge", 4);
    check(&b, "charges+failure", &["4 charge <_> failed"]);

    send_json(&a, "/v1/logs", &logs_at([hours_ago(20)]));
    send_logs(&b, &["charge 18 failed"]);
    let attributes = json!([{ "key": "exception.type", "value": { "stringValue": "LedgerLocked" } }]);
    let logged = json!([{ "logRecords": [{ "body": { "stringValue": "unhandled" }, "attributes": attributes }] }]);
    send_json(&a, "/v1/logs", &json!({ "resourceLogs": [{ "resource": resource("books"), "scopeLogs": logged }] }));
    for process in [&a, &b] {
        finds(process, "charge", 6);
        check(process, "charges+failure", &["6 charge <_> failed"]);
        check(process, "locking", &["1 LedgerLocked"]);
    }
    assert_eq!(post(&a, "/api/v1/logs/delete", &json!({ "q": "charge 17" }))["deleted"], 5);
    check(&b, "charges+failure", &["1 charge <_> failed"]);
    stopped_cleanly(a);
    stopped_cleanly(b);
}
