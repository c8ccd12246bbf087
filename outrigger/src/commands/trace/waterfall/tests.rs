use super::*;
use crate::tests::fixtures::{completed, response, trace_summary};
use serde_json::json;

fn whole(fields: Value) -> Trace {
    response(completed(json!({ "logs": [], "has_more_logs": false, "has_more_spans": false }), fields))
}

fn span(id: &str, parent: &str, service: &str, start: i64, length: i64) -> Value {
    json!({
        "span_id": id, "parent_span_id": parent, "service": service, "name": "do", "time_unix_nano": start.to_string(),
        "duration_nano": length,
    })
}

#[test]
fn spans_stand_below_their_parents_and_logs_below_their_spans() {
    let mut failed = span("c", "b", "bank", 300, 500);
    failed["status"] = json!("error");
    failed["status_message"] = json!("card declined");
    let summary =
        json!({ "spans": 4, "errors": 1, "duration_nano": 1000, "root": { "service": "gateway", "name": "do" } });
    let response = json!({
        "trace": trace_summary(summary),
        "spans": [span("a", "", "gateway", 0, 1000), span("b", "a", "pay", 100, 800), failed, span("d", "gone", "late", 900, 1)],
        "logs": [{ "span_id": "c", "body": "limit reached", "time": "2026-12-22T10:00:00Z", "level": "error" }],
    });
    let text = drawn(&whole(response), 80);
    let lines: Vec<&str> = text.lines().collect();
    assert!(lines[0].contains("4 spans, 1 failed, 1 log record "), "{text}");
    assert!(lines[1].starts_with("gateway do") && lines[2].starts_with("  pay do"), "{text}");
    assert!(lines[3].starts_with("    ! bank do") && lines[4].contains("card declined"), "{text}");
    assert!(lines[5].starts_with("      2026") && lines[5].contains("limit reached"), "{text}");
    assert!(lines[6].starts_with("late do"), "what lacks its parent begins at the left: {text}");
    let bars: Vec<usize> = [1, 2, 3].map(|line| lines[line].matches('█').count()).into();
    assert!(bars[0] > bars[1] && bars[1] > bars[2] && bars[2] > 0, "{bars:?}");
    assert!(lines[6].ends_with('▏'));
}

#[test]
fn parents_in_a_circle_and_spans_without_ids_are_drawn_once() {
    let response = json!({ "trace": null, "spans": [
        span("a", "b", "x", 0, 1), span("b", "a", "x", 0, 1), span("", "", "x", 0, 1), span("c", "c", "x", 0, 1),
    ], "logs": [] });
    let text = drawn(&whole(response), 80);
    assert_eq!(text.lines().count(), 5, "{text}");
}

#[test]
fn a_wrong_clock_is_named_below_the_headline() {
    let skew =
        json!({ "message": "the clock of stock is 5 s behind", "offset_nano": -5_000_000_000i64, "service": "stock" });
    let trace = trace_summary(json!({ "clock_skews": [skew] }));
    let text = drawn(&whole(json!({ "trace": trace, "spans": [span("a", "", "shop", 0, 1)] })), 80);
    assert_eq!(text.lines().nth(1), Some("the clock of stock is 5 s behind"));
}
