use super::{push_bound, push_value};

#[track_caller]
fn check(value: f64, want: &str, want_bound: &str) {
    let mut shown = String::new();
    let mut bound = String::new();
    push_value(&mut shown, value);
    push_bound(&mut bound, value);
    assert_eq!((&*shown, &*bound), (want, want_bound));
    if !value.is_nan() {
        assert_eq!(shown.parse::<f64>(), Ok(value));
    }
}

#[test]
fn numbers_are_short_and_exact() {
    check(0.0, "0", "0.0");
    check(17.0, "17", "17.0");
    check(-2.5, "-2.5", "-2.5");
    check(0.1, "0.1", "0.1");
    check(9_007_199_254_740_991.0, "9007199254740991", "9007199254740991");
    check(1e300, "1e300", "1e300");
    check(2.5e-9, "2.5e-9", "2.5e-9");
    check(f64::INFINITY, "+Inf", "+Inf");
    check(f64::NEG_INFINITY, "-Inf", "-Inf");
    check(f64::NAN, "NaN", "NaN");
}
