use super::*;

#[test]
fn a_length_of_time_has_at_most_three_decimals() {
    for nanos in (1..2_000_000_000).step_by(999_983) {
        let shown = value_text(&milliseconds(Duration::from_nanos(nanos)));
        assert!(shown.split_once('.').unwrap().1.len() <= 3, "{shown}");
    }
    assert_eq!(milliseconds(Duration::from_nanos(499_577)).to_string(), "0.5");
    assert_eq!(milliseconds(Duration::from_micros(1_234)).to_string(), "1.234");
}
