use super::*;
use crate::tests::fixtures::no_results;
use serde_json::json;

#[test]
fn why_nothing_was_found_is_reported_in_sentences() {
    let nothing = no_results(json!({
        "conditions": [
            { "q": "timeuot", "matched": 0, "is_more": false },
            { "q": "user:anna", "matched": 1_000, "is_more": true },
            { "q": "level>=error", "matched": 1, "is_more": false },
        ],
        "without": [],
        "near": [{ "condition": "timeuot", "asked": "timeuot", "found": "timeout", "q": "timeout user:anna" }],
        "last_before": "2026-11-24T10:30:00Z",
        "first_after": null,
        "cut_short": "deadline",
    }));
    let text = describe(Some(&nothing));
    assert_eq!(
        text.lines().collect::<Vec<_>>(),
        [
            "no records found",
            "  nothing in this range matches timeuot",
            "  more than 1000 records match user:anna",
            "  1 record matches level>=error",
            "  timeout is similar to timeuot; try: timeout user:anna",
            "  the last match before this range was at 2026-11-24T10:30:00Z; widen --since, or use --start",
            "  some of these checks timed out",
        ]
    );
}

#[test]
fn fields_that_no_record_has_are_named_in_one_line() {
    let nothing = no_results(json!({
        "conditions": [{ "q": "usr:anna", "matched": 0, "is_more": false }],
        "unknown_fields": [{ "name": "usr", "near": ["user", "usr_id"] }, { "name": "x\u{1b}", "near": [] }],
    }));
    let line = "no record in this range has the field usr (similar: user, usr_id), or x\\u{1b}";
    assert_eq!(unknown_fields(&nothing).as_deref(), Some(line));
    let line = "no record in this range has the field usr, or x\\u{1b}";
    assert_eq!(
        describe(Some(&nothing)),
        format!("no records found\n  nothing in this range matches usr:anna\n  {line}\n")
    );
    assert_eq!(unknown_fields(&no_results(json!({ "unknown_fields": [] }))), None);
    assert_eq!(unknown_fields(&no_results(json!({}))), None);
}

#[test]
fn what_stands_in_the_store_cannot_command_the_terminal() {
    let nothing = no_results(json!({ "conditions": [], "near": [{ "asked": "a", "found": "\u{1b}[2J", "q": null }] }));
    assert!(!describe(Some(&nothing)).contains('\u{1b}'));
}

#[test]
fn without_a_response_to_that_there_is_advice() {
    assert!(describe(None).contains("widen --since"));
    assert!(describe(Some(&no_results(json!({ "conditions": [] })))).contains("widen --since"));
}

#[test]
fn the_id_of_a_trace_leads_to_the_trace() {
    let id = "4bf92f3577b34da6a3ce929d0e0e4736";
    let told_of =
        |q: &str| describe(Some(&no_results(json!({ "conditions": [{ "q": q, "matched": 0, "is_more": false }] }))));
    for q in [id, &format!("\"{id}\"")] {
        assert!(
            told_of(q).contains(&format!("try: outrigger trace {id}, or outrigger logs trace_id:{id}")),
            "{}",
            told_of(q)
        );
    }
    assert!(!told_of(&format!("trace_id={id}")).contains("looks like a trace ID"), "the query already names the field");
}
