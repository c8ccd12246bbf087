use super::*;
use crate::terminal::text::{is_harmful, json_line};
use serde_json::json;

fn plain(record: &Value, columns: Option<usize>) -> String {
    let mut out = String::new();
    View { palette: Palette::Plain, columns, shows_bodies: false }.render(record, &mut out);
    out
}

#[test]
fn a_record_is_one_line_with_its_columns() {
    let record = json!({
        "time": "2026-11-24T10:30:00.5Z", "level": "warn", "service": "checkout", "body": "slow",
        "attributes": { "ms": 1200, "path": "/a b" }, "trace_id": "4bf9",
    });
    assert_eq!(
        plain(&record, None),
        "2026-11-24T10:30:00.500Z WARN  checkout slow ms=1200 path=\"/a b\" trace_id=4bf9\n"
    );
}

#[test]
fn a_long_text_is_wrapped_under_itself_and_nothing_is_lost() {
    let record = json!({ "time": "2026-11-24T10:30:00Z", "level": "info", "service": "s", "body": "검색".repeat(20) });
    let shown = plain(&record, Some(60));
    for line in shown.lines() {
        assert!(width(line) <= 60, "{line:?}");
    }
    let joined: String = shown.chars().filter(|character| "검색".contains(*character)).collect();
    assert_eq!(joined, "검색".repeat(20));
}

#[test]
fn no_character_of_a_record_reaches_the_terminal_with_power() {
    // Beyond the first plane, harmless characters are only sampled.
    let is_tried = |character: &char| u32::from(*character) <= 0xffff || is_harmful(*character);
    let all = '\0'..=char::MAX;
    let hostile: String = all.clone().filter(is_tried).chain(all.step_by(101)).collect();
    let record = json!({ "time": hostile, "level": hostile, "service": hostile, "body": hostile, "attributes": { hostile.clone(): hostile }, "trace_id": hostile });
    let lines = [plain(&record, None), json_line(&record, true)];
    for line in lines {
        // The only line breaks are those before indented lines.
        let body = line.strip_suffix('\n').unwrap().replace("\n    ", "");
        assert!(!body.chars().any(is_harmful), "a harmful character is left");
        assert!(!body.contains(['\x1b', '\u{9b}', '\n', '\r', '\u{202e}']));
    }
}

#[test]
fn json_for_a_terminal_is_still_the_same_record() {
    let record = json!({ "body": "a\u{9b}31m\u{202e}b\u{e0041}" });
    let line = json_line(&record, true);
    assert_eq!(serde_json::from_str::<Value>(&line).unwrap(), record);
}

#[test]
fn levels_have_colours_on_a_terminal_only() {
    let record = json!({ "time": "2026-11-24T10:30:00Z", "level": "error", "body": "x" });
    let mut out = String::new();
    View { palette: Palette::Ansi, columns: None, shows_bodies: false }.render(&record, &mut out);
    assert!(out.contains("\x1b[31mERROR\x1b[0m"), "{out:?}");
    assert!(!plain(&record, None).contains('\x1b'));
}

#[test]
fn colour_codes_of_a_sender_are_left_out_for_people_and_kept_in_json() {
    let body = "\x1b[31m\x1b[1;4mWARNING\x1b[0m: disk\x1b[m full\x1b[2J";
    let record = json!({ "time": "2026-11-24T10:30:00Z", "level": "warn", "service": "s", "body": body, "attributes": { "a": "\x1b[32mok\x1b[0m" } });
    assert!(plain(&record, None).ends_with(" s WARNING: disk full\\u{1b}[2J a=ok\n"), "{}", plain(&record, None));
    assert_eq!(serde_json::from_str::<Value>(&json_line(&record, true)).unwrap(), record);
    // What is left when one code is taken out is no code.
    assert_eq!(escaped(&uncoloured("\x1b\x1b[0m[31mx")), "\\u{1b}[31mx");
}

#[test]
fn a_structured_line_shows_its_message_unless_bodies_are_requested() {
    let record = json!({
        "body": "level=warn msg=late", "message": "late",
        "attributes": { "kubernetes": { "pod_name": "cart-0" } }, "resource": { "k8s.pod.name": "cart-0" },
    });
    for (shows_bodies, want) in [(false, "- late\n"), (true, "- level=warn msg=late\n")] {
        let mut out = String::new();
        View { palette: Palette::Plain, columns: None, shows_bodies }.render(&record, &mut out);
        assert!(out.ends_with(want), "{out}");
    }
}

#[test]
fn a_stack_trace_has_its_lines_and_none_of_them_looks_like_a_record() {
    let record = json!({
        "time": "2026-11-24T10:30:00Z", "level": "error", "service": "pay", "body": "failed\r\n2026-11-24 INFO forged\n",
        "attributes": { "exception.stacktrace": "java.io.IOException: gone\n\tat a.B.c(B.java:7)\n", "order": 7 },
    });
    let wanted = "\
2026-11-24T10:30:00.000Z ERROR pay failed order=7
    2026-11-24 INFO forged
    exception.stacktrace:
    java.io.IOException: gone
        at a.B.c(B.java:7)
";
    assert_eq!(plain(&record, None), wanted);
}
