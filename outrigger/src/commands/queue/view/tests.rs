use super::*;
use crate::tests::fixtures::{TIME, completed};
use serde_json::json;

#[test]
fn topics_are_a_table_with_what_waits_in_them() {
    let billing = json!({
        "name": "billing", "depth": 5, "in_flight": 2, "dead_letters": 1, "oldest_age_ms": 7_300_000,
        "created_at": TIME, "next_sequence": 1, "max_attempts": 1, "lease_ms": 1, "backoff_min_ms": 1,
        "backoff_max_ms": 1, "dead_letter_retention_ms": 1, "dead_letter_max_bytes": 1,
    });
    let rest = json!({ "created_at": TIME, "bytes": 0, "next_sequence": 1, "retention_ms": 0, "overflow": "refuse" });
    let shown = topics(&[
        completed(rest.clone(), json!({ "name": "orders", "messages": 9, "subscriptions": [billing] })),
        completed(rest, json!({ "name": "mails", "messages": 3, "subscriptions": [] })),
    ]);
    let wanted = "\
topic   subscription  waiting  in flight  dead  oldest
orders  billing             3          2     1      2h
mails   -                   3          -     -       -
";
    assert_eq!(shown, wanted);
}

#[test]
fn what_a_consumer_said_cannot_move_the_cursor_of_a_terminal() {
    let letter = json!({ "sequence": 7, "reason": "rejected", "attempts": 2, "error": "\u{1b}[2J" });
    let rest = json!({ "id": "a", "dead_since": TIME, "published_at": TIME, "content_type": "text/plain" });
    let shown = dead_letters(&[completed(rest, letter)]);
    assert!(shown.contains("rejected") && !shown.contains('\u{1b}'), "{shown}");
}
