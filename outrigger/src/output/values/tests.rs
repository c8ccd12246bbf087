use super::*;

#[test]
fn durations_have_three_figures_and_the_unit_that_fits() {
    let shown =
        [Some(0), Some(999), Some(1_234_567), Some(250_149_999), Some(61_500_000_000i64), None, Some(-1_700_000)]
            .map(duration);
    assert_eq!(shown, ["0ns", "999ns", "1.23ms", "250ms", "61.5s", "-", "-1.7ms"]);
}

#[test]
fn computed_values_are_rounded_and_logged_ones_stay() {
    let shown = ["43.95403828197946ms", "1.234567s", "1.5s", "15m", "10.0001.2", "3.14159"].map(rounded_duration);
    assert_eq!(shown, ["44ms", "1.23s", "1.5s", "15m", "10.0001.2", "3.14159"]);
    let shown = ["3.3333333333333335", "0.00012345678901234", "37.566535", "9007199254740993"];
    let shown = shown.map(|text| rounded_number(&text.parse().unwrap()));
    assert_eq!(shown, ["3.333", "0.000123", "37.566535", "9007199254740993"]);
}
