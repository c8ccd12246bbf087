use super::*;
use http::HeaderValue;
use serde_json::json;

#[test]
fn what_was_rejected_is_read_as_a_number_or_a_text() {
    assert_eq!(rejected(Path::Traces, &json!({})), 0);
    assert_eq!(rejected(Path::Traces, &json!({ "partialSuccess": { "rejectedSpans": "3" } })), 3);
    assert_eq!(rejected(Path::Logs, &json!({ "partialSuccess": { "rejectedLogRecords": 2 } })), 2);
}

#[test]
fn the_server_says_when_to_come_back_within_reason() {
    let after = |text: &'static str| {
        pause_after(&HeaderMap::from_iter([(header::RETRY_AFTER, HeaderValue::from_static(text))])).as_secs()
    };
    assert_eq!(after("5"), 5);
    assert_eq!(after("0"), 1);
    assert_eq!(after("86400"), 30);
    assert_eq!(after("Fri, 31 Dec 1999 23:59:59 GMT"), 1);
    assert_eq!(pause_after(&HeaderMap::new()), PAUSE);
}
