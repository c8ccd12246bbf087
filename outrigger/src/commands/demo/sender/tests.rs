use super::*;
use serde_json::json;

#[test]
fn what_was_rejected_is_read_as_a_number_or_a_text() {
    assert_eq!(rejected(Path::Traces, &json!({})), 0);
    assert_eq!(rejected(Path::Traces, &json!({ "partialSuccess": { "rejectedSpans": "3" } })), 3);
    assert_eq!(rejected(Path::Logs, &json!({ "partialSuccess": { "rejectedLogRecords": 2 } })), 2);
}
