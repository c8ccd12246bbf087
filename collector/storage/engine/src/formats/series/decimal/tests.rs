use super::*;
use proptest::prelude::*;
use testkit::random_cases::cases;

#[test]
fn only_what_gives_every_bit_back_is_a_decimal() {
    assert_eq!(scaled(20.25, 2), Some(2025));
    assert_eq!(scaled(20.25, 1), None);
    assert_eq!(scaled(-0.1, 1), Some(-1));
    assert_eq!(scaled(0.1 + 0.2, 9), None, "0.30000000000000004 is another value than 0.3");
    assert_eq!(scaled(0.0, 0), Some(0));
    assert_eq!(scaled(-0.0, 0), None, "zero has a sign");
    for value in [f64::NAN, f64::INFINITY, f64::NEG_INFINITY, f64::MAX, 1e16, model::STALE] {
        assert_eq!(scaled(value, 0), None, "{value}");
    }
}

proptest! {
    #![proptest_config(cases(2_000))]

    #[test]
    fn any_value_is_given_back_or_refused(bits in any::<u64>(), exponent in 0..=EXPONENT_MAX) {
        if let Some(number) = scaled(f64::from_bits(bits), exponent) {
            prop_assert_eq!(unscaled(number, exponent).to_bits(), bits);
        }
    }

    #[test]
    fn what_is_written_with_few_digits_is_a_decimal(number in -99_999_999_999i64..99_999_999_999, exponent in 0..=EXPONENT_MAX) {
        let text = format!("{number}e-{exponent}");
        prop_assert_eq!(scaled(text.parse().unwrap(), exponent), Some(number));
    }
}
