//! The count of a pattern is the number of records that its search finds, in the list of patterns and in the finder.

use crate::endings::{start_ready, stopped_cleanly};
use crate::ways_in::found;
use serde_json::{Value, json};
use testkit::DEADLINE;
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

fn send(process: &OutriggerProcess, lines: &[String]) {
    let records: Vec<Value> = lines.iter().map(|line| json!({ "body": { "stringValue": line } })).collect();
    let request = json!({ "resourceLogs": [{ "scopeLogs": [{ "logRecords": records }] }] }).to_string();
    let mut connection = HttpConnection::connect(process.web, DEADLINE).unwrap();
    let headers = [("content-type", "application/json")];
    assert_eq!(connection.request("POST", "/v1/logs", &headers, request.as_bytes()).unwrap().status, 200);
    found(process, "*", lines.len());
}

#[test]
fn lines_of_one_statement_are_one_pattern_and_its_search_leaves_out_a_longer_one() {
    let dir = tempfile::tempdir().unwrap();
    let process = start_ready(&ProcessPlan::in_dir(dir.path()));
    let mut lines = Vec::new();
    for name in ["cmake", "curl", "git", "make", "libc6:amd64", "python3-yaml"] {
        lines.push(format!("Unpacking {name} (1.2-3) ..."));
    }
    for name in ["libudev1:amd64", "libgtk-3-0"] {
        lines.push(format!("Unpacking {name} (2.5~b1) over (2.4) ..."));
    }
    lines.push("Unpacking ninja (1.11~b1) ...".to_owned());
    send(&process, &lines);

    let listed = get(process.web, "/api/v1/logs/patterns", DEADLINE).unwrap().json().unwrap()["patterns"].take();
    let listed = listed.as_array().unwrap();
    let counts: Vec<&Value> = listed.iter().map(|pattern| &pattern["count"]).collect();
    assert_eq!(counts, [7, 2], "{listed:#?}");
    found(&process, listed[0]["q"].as_str().unwrap(), 7);
    found(&process, listed[1]["q"].as_str().unwrap(), 2);
    stopped_cleanly(process);
}

#[test]
fn the_search_of_a_pattern_leaves_out_a_message_that_has_a_word_in_the_place_of_its_value() {
    let dir = tempfile::tempdir().unwrap();
    let process = start_ready(&ProcessPlan::in_dir(dir.path()));
    send(&process, &["payment 17", "payment 18", "payment failed"].map(str::to_owned));
    // The other pattern is not even listed.
    let listed = get(process.web, "/api/v1/logs/patterns?limit=1", DEADLINE).unwrap().json().unwrap();
    assert_eq!(listed["patterns"][0]["count"], 2);
    found(&process, listed["patterns"][0]["q"].as_str().unwrap(), 2);
    stopped_cleanly(process);
}

#[test]
fn long_messages_that_differ_late_or_have_no_spaces_get_searches_of_their_own() {
    let dir = tempfile::tempdir().unwrap();
    let process = start_ready(&ProcessPlan::in_dir(dir.path()));
    let late = |word: &str| format!("{}{word} {}", "same start ".repeat(30), "same end ".repeat(100));
    send(&process, &[late("left"), late("right"), "key:value,".repeat(150), "short".to_owned()]);
    let listed = get(process.web, "/api/v1/logs/patterns", DEADLINE).unwrap().json().unwrap();
    let listed = listed["patterns"].as_array().unwrap();
    assert_eq!(listed.len(), 4);
    for pattern in listed {
        found(&process, pattern["q"].as_str().unwrap(), 1);
    }
    stopped_cleanly(process);
}
