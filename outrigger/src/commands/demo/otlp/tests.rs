use super::super::shop::{Emitted, Shop};
use super::*;

#[test]
fn a_body_names_the_sender_and_holds_real_times() {
    let mut shop = Shop::new(1, 4);
    let mut emitted = Emitted::default();
    assert!(shop.open_until(1_000_000_000, &mut emitted));
    let opened = Timestamp(1_700_000_000_000_000_000);
    let body = spans(&emitted.spans, opened);
    let resource = &body["resourceSpans"][0];
    assert_eq!(
        resource["resource"]["attributes"][0],
        json!({ "key": "service.name", "value": { "stringValue": "gateway" } })
    );
    let root = &resource["scopeSpans"][0]["spans"][0];
    let start = opened.0 + emitted.spans[0].start;
    assert_eq!(root["startTimeUnixNano"], json!(start.to_string()));
    assert_eq!(root["traceId"].as_str().map(str::len), Some(32));
    assert_eq!(root.get("parentSpanId"), None);
    let sent: usize = body["resourceSpans"]
        .as_array()
        .unwrap()
        .iter()
        .map(|resource| resource["scopeSpans"][0]["spans"].as_array().unwrap().len())
        .sum();
    assert_eq!(sent, emitted.spans.len());
    let record = &records(&emitted.records, opened)["resourceLogs"][0]["scopeLogs"][0]["logRecords"][0];
    assert_eq!(record["spanId"].as_str().map(str::len), Some(16));
}

#[test]
fn numbers_are_texts_as_otlp_has_them() {
    let shown = attributes(&[("http.response.status_code", json!(200)), ("http.route", json!("/cart"))]);
    assert_eq!(shown[0]["value"], json!({ "intValue": "200" }));
    assert_eq!(shown[1]["value"], json!({ "stringValue": "/cart" }));
}
