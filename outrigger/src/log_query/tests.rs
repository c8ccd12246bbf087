use super::*;

fn plain(response: &QueryResponse, columns: Option<usize>) -> String {
    shown(response, "", Signal::Logs, &View::plain(columns))
}
use crate::terminal::text::fitted;
use crate::tests::fixtures::{no_results, response};

#[track_caller]
fn check(json: Value, columns: Option<usize>, want: &[&str]) {
    let text = plain(&response(json), columns);
    assert_eq!(text.lines().collect::<Vec<_>>(), want);
}

#[test]
fn a_table_is_aligned_with_numbers_at_the_right() {
    let response = json!({ "columns": ["service", "n"], "rows": [["shop", 12], [null, 3]] });
    check(response, None, &["service   n", "shop     12", "-         3"]);
}

#[test]
fn a_table_without_values_is_followed_by_the_reason() {
    let unknown = json!([{ "name": "usr", "near": ["user"] }]);
    let line = "no record in this range has the field usr (similar: user)";
    assert_eq!(
        why_nothing(&no_results(json!({ "conditions": [], "unknown_fields": unknown }))),
        format!("note: {line}\n")
    );
    let of_query =
        json!({ "conditions": [{ "q": "usr:x", "matched": 0, "is_more": false }], "unknown_fields": unknown });
    assert_eq!(
        why_nothing(&no_results(of_query)),
        "no records found\n  nothing in this range matches usr:x\n  no record in this range has the field usr\n"
    );
    assert!(why_nothing(&no_results(json!({ "conditions": [], "unknown_fields": [] }))).contains("widen --since"));
}

#[test]
fn a_table_fits_the_terminal() {
    let json = json!({ "columns": ["pattern", "count"], "rows": [["x".repeat(50), 1]] });
    check(json.clone(), Some(20), &["pattern        count", "xxxxxxxxxxxx…      1"]);
    assert_eq!(plain(&response(json.clone()), None).lines().nth(1).map(str::len), Some(57), "elsewhere nothing is cut");
}

#[test]
fn a_cell_of_any_length_is_shown_whole_or_fits() {
    let long = "x".repeat(400_000);
    let json = json!({ "columns": ["body", "n"], "rows": [[long, 1], ["short", 2]] });
    let text = plain(&response(json.clone()), None);
    let lines: Vec<&str> = text.lines().collect();
    assert!(lines[1] == format!("{long}  1") && lines[2].len() < 300, "{} {}", lines[1].len(), lines[2].len());
    assert!(plain(&response(json.clone()), Some(80)).lines().all(|line| line.chars().count() <= 80));
    assert_eq!(fitted("a", 100_000).len(), 100_000);
}

#[test]
fn what_a_sender_wrote_cannot_command_the_terminal_in_a_table() {
    let json = json!({ "columns": ["a\u{1b}[2J"], "rows": [["\u{202e}x\ny"]] });
    check(json.clone(), None, &["a\\u{1b}[2J", "\\u{202e}x\\ny"]);
    let lines = json_lines(&response(json.clone()), true);
    assert!(lines.lines().count() == 1 && !lines.contains(['\u{1b}', '\u{202e}']), "{lines:?}");
}

#[test]
fn records_show_what_pipes_made_of_them() {
    let record = json!({ "time": "2026-11-24T10:30:00Z", "body": "x", "attributes": { "a": 1 }, "fields": { "b": 2 } });
    let text = plain(&response(json!({ "records": [record] })), None);
    assert!(text.ends_with("x a=1 b=2\n"), "{text}");
}

#[test]
fn only_a_bar_that_begins_a_word_is_a_pipe() {
    assert_eq!(
        ["a | stats count()", "a | stat", "a|b", "\"a | b\"", "a"].map(has_pipes),
        [true, true, false, false, false]
    );
}

#[test]
fn promql_is_told_from_a_search() {
    let promql = ["rate(http_requests[5m])", "up{job=\"a\"}", "sum by (job) (up)", "http_requests_total"];
    assert_eq!(promql.map(resembles_promql), [true; 4]);
    assert_eq!(["[error] timeout", "* | stats sum(n)", "count exceeded"].map(resembles_promql), [false; 3]);
}
