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
    assert!(told.ends_with("similar names: checkout, check\\u{1b}[2J; try: outrigger services 'checkout'"), "{told}");
    assert_eq!(near_services(Some(&no_results(json!({ "near": [] })))), None);
    assert_eq!(near_services(None), None);
}
