use super::*;
use crate::tests::fixtures::{TIME, response};
use serde_json::json;

#[test]
fn a_message_from_telemetry_cannot_leave_its_place_in_any_format() {
    let text = "100%0A\r\n::add-mask::x ##[error]y `![i](http://e)` </failure>\u{1b}[2J";
    let change = json!({
        "effect": "worse", "kind": "message", "text": text, "q": "a>) b", "new": null, "old": 0, "side": "new",
    });
    let side = json!({ "range": { "start": TIME, "end": TIME }, "observations": 1, "q": "" });
    let gate = response(json!({
        "verdict": "worse", "summary": "pay 2 is worse", "changes": [change], "is_final": true, "at": TIME,
        "compared": { "since": TIME, "is_beside": false, "new": side, "old": side },
    }));
    let connection = Connection { url: "http://h:1".into(), environment: Some("eu 1".into()), ..Connection::default() };
    let report = Report::from_gate(&gate, &connection);

    let commands = report.shown(Format::Github);
    assert_eq!(commands.lines().count(), 2, "{commands}");
    assert!(commands.lines().all(|line| line.starts_with("::error title=outrigger gate::")), "{commands}");
    assert!(commands.contains("100%250A") && !commands.contains(['\r', '\u{1b}']), "{commands}");
    // A runner finds commands of the older form anywhere in a line of plain output.
    assert!(!report.shown(Format::Text).contains("##["));
    let item = report.markdown().lines().find(|line| line.starts_with("- ")).unwrap().to_owned();
    assert!(item.starts_with("- [worse](<http://h:1/ui/logs?q=a%3E%29%20b&env=eu%201&"), "{item}");
    assert_eq!(item.matches('`').count(), 2, "{item}");
    assert_eq!(report.junit("pay").matches("</failure>").count(), 1);
}

#[test]
fn json_keeps_its_meaning_but_forges_no_command() {
    let response = serde_json::json!({ "text": "###[error]a ##vso[task.complete] \\##[b" });
    let line = json(&response);
    assert!(!line.contains("##[") && !line.contains("##vso["), "{line}");
    assert_eq!(serde_json::from_str::<Value>(&line).unwrap(), response);
}
