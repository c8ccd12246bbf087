use super::*;

#[test]
fn durations_have_three_figures_and_the_unit_that_fits() {
    let shown: Vec<String> = [
        json!(0),
        json!(999),
        json!(1_234_567),
        json!(250_149_999),
        json!(61_500_000_000i64),
        json!(null),
        json!(-1_700_000),
    ]
    .iter()
    .map(duration)
    .collect();
    assert_eq!(shown, ["0ns", "999ns", "1.23ms", "250ms", "61.5s", "-", "-1.7ms"]);
}

#[test]
fn a_table_shows_shares_of_errors_beside_their_number() {
    let row =
        json!({ "service": "cart\u{1b}[31m", "requests": 200, "errors": 3, "rate_per_s": 1.5, "p50_nano": 1_000_000 });
    let text = table(&SERVICES, &[row]);
    assert!(text.contains("3 (1.5 %)") && text.contains("1ms") && text.contains("requests"), "{text}");
    assert!(!text.contains('\u{1b}'), "{text:?}");
    assert_eq!(table(&SERVICES, &[]), "");
}

#[test]
fn services_whose_names_are_near_are_told() {
    let nothing = json!({ "near": [{ "asked": "chekout", "found": "checkout" }, { "asked": "chekout", "found": "check\u{1b}[2J" }, { "asked": "chekout", "found": "*chekout*" }] });
    let told = near_services(&nothing).unwrap();
    assert!(told.ends_with("similar names: checkout, check\\u{1b}[2J; try: outrigger services 'checkout'"), "{told}");
    assert_eq!(near_services(&json!({ "near": [] })), None);
    assert_eq!(near_services(&Value::Null), None);
}

#[test]
fn a_trace_without_its_root_is_named_by_its_first_span() {
    let shown = |trace: Value| format!("{} {}", trace_service(&trace), trace_name(&trace));
    let span = json!({ "service": "pay", "name": "charge" });
    assert_eq!(shown(json!({ "root": span })), "pay charge");
    assert_eq!(shown(json!({ "root": null, "first": span })), "pay charge (not the root)");
}
