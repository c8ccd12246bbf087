use crate::limits::TOOL_DATA_BYTES_MAX;
use crate::shorten::{Shortener, size};
use serde_json::{Value, json};

#[test]
fn our_figures_are_shortened_and_those_of_services_are_not() {
    let span = json!({
        "id": "1_2_3", "time": "2026-01-02T03:04:05.678912345Z", "duration_nano": 1_234_567, "share": 0.123_456_7,
        "status": null, "resource": { "host.name": "a", "k8s.pod.name": "b", "service.version": "1" },
        "attributes": { "id": 9_007_199_254_740_993_u64, "wait_nano": 5, "price": 1234.5678, "time": "1.23456Z", "none": null },
    });
    let mut shortener = Shortener::default();
    let wanted = json!({
        "time": "2026-01-02T03:04:05.678Z", "duration_ms": 1.235, "share": 0.1235,
        "resource": { "k8s.pod.name": "b", "service.version": "1" }, "attributes": span["attributes"],
    });
    assert_eq!(shortener.record(&span), wanted);
    assert!(!shortener.has_cut());
}

#[test]
fn a_huge_record_stays_small_and_says_so() {
    let wide: Value = (0..5_000).map(|index| (format!("{index}{}", "k".repeat(200)), "값".repeat(300))).collect();
    let deep = (0..100).fold(json!("end"), |inner, _| json!([inner, wide["0"], "x".repeat(999)]));
    let events: Value =
        (0..500).map(|_| json!({ "name": "n".repeat(9_000), "attributes": { "a": "b".repeat(9_000) } })).collect();
    let mut shortener = Shortener::default();
    let shown = shortener.record(&json!({ "attributes": wide, "body": deep, "events": events }));
    assert!(size(&shown) < TOOL_DATA_BYTES_MAX * 3 / 2, "{}", size(&shown));
    assert!(shortener.has_cut() && shown["attributes"]["…"].as_str().unwrap().ends_with(" more"));
}

#[test]
fn text_that_people_cannot_see_does_not_reach_the_model() {
    let tags: String = "hello".chars().filter_map(|sign| char::from_u32(0xe0000 + u32::from(sign))).collect();
    let shown = Shortener::default().record(&json!({ "body": format!("paid{tags}\nok"), "attributes": { tags: 1 } }));
    assert_eq!(shown, json!({ "body": "paid\u{fffd}\nok", "attributes": { "\u{fffd}": 1 } }));
}
