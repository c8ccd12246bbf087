use super::*;
use crate::tests::fixtures::{TIME, completed, no_results};
use serde_json::json;

#[test]
fn a_table_shows_shares_of_errors_beside_their_number() {
    let row =
        json!({ "service": "cart\u{1b}[31m", "requests": 200, "errors": 3, "rate_per_s": 1.5, "p50_nano": 1_000_000 });
    let row = service_row(completed(json!({ "spans": 200, "last_time": TIME }), row));
    let text = stats_table(&["service"], &[row]);
    assert!(text.contains("3 (1.5%)") && text.contains("1ms") && text.contains("requests"), "{text}");
    assert!(!text.contains('\u{1b}'), "{text:?}");
    assert_eq!(stats_table(&["service"], &[]), "");
}

#[test]
fn services_whose_names_are_near_are_reported() {
    let nothing = json!({ "near": [{ "asked": "chekout", "found": "checkout" }, { "asked": "chekout", "found": "check\u{1b}[2J" }, { "asked": "chekout", "found": "*chekout*" }] });
    let told = near_services(Some(&no_results(nothing))).unwrap();
    assert!(told.ends_with("similar names: checkout, check\\u{1b}[2J; try: outrigger services checkout"), "{told}");
    assert_eq!(near_services(Some(&no_results(json!({ "near": [] })))), None);
    assert_eq!(near_services(None), None);
}

#[test]
fn instances_show_their_figures_against_the_limits_and_leave_out_what_none_measures() {
    let unmeasured = json!({ "values": [] });
    let instance = json!({
        "name": "web-1:8080", "id": "a", "q": "", "version": "1.4.0", "first_time": TIME, "last_time": TIME,
        "is_running": true, "requests": 200, "errors": 3, "p95_nano": 2_000_000, "threads": 41.0,
        "heap": { "used": 100_663_296.0, "limit": 134_217_728.0, "values": [] },
        "pool": { "used": 6.0, "limit": 6.0, "values": [] }, "memory": unmeasured,
    });
    let text = runtime::instance_table(&[completed(json!({}), instance)]);
    let words: Vec<&str> = text.split_whitespace().collect();
    assert_eq!(
        words.join(" "),
        "instance version requests errors p95 heap threads pool web-1:8080 1.4.0 200 3 (1.5%) 2ms 96/128Mi 41 6/6"
    );
}
