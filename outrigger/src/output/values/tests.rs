use super::*;

#[test]
fn durations_have_three_figures_and_the_unit_that_fits() {
    let shown =
        [Some(0), Some(999), Some(1_234_567), Some(250_149_999), Some(61_500_000_000i64), None, Some(-1_700_000)]
            .map(duration);
    assert_eq!(shown, ["0ns", "999ns", "1.23ms", "250ms", "61.5s", "-", "-1.7ms"]);
}
