use super::*;

const NOW: Timestamp = Timestamp(1_800_000_000_000_000_000);

#[test]
fn values_are_written_as_go_writes_them() {
    let cases = [
        (0.0, "0"),
        (-0.0, "-0"),
        (3.0, "3"),
        (0.1, "0.1"),
        (1e20, "100000000000000000000"),
        (1e21, "1e+21"),
        (-1.5e300, "-1.5e+300"),
        (1e-7, "1e-07"),
        (0.000_001, "0.000001"),
        (f64::NAN, "NaN"),
        (f64::NEG_INFINITY, "-Inf"),
    ];
    for (value, expected) in cases {
        let mut text = String::new();
        push_value(&mut text, value);
        assert_eq!(text, expected);
    }
}

#[test]
fn times_are_seconds_in_and_out() {
    let cases = [(1_000, "1"), (1_001, "1.001"), (1_500, "1.500"), (-500, "-0.500"), (0, "0")];
    for (time_ms, expected) in cases {
        let mut text = String::new();
        push_time(&mut text, time_ms);
        assert_eq!(text, expected);
    }
    assert_eq!(time_ms("1800000000.25", NOW), Some(1_800_000_000_250));
    assert_eq!(time_ms("2027-01-15T08:00:00Z", NOW), Some(1_800_000_000_000));
    assert_eq!(time_ms("-292273086-05-16T16:47:06Z", NOW), Some(i64::MIN / 2));
    assert_eq!(time_ms("1e300", NOW), Some(i64::MAX / 2));
    assert_eq!(["", "soon", "NaN"].map(|text| time_ms(text, NOW)), [None; 3]);
}

#[test]
fn lengths_of_time_are_seconds_or_have_units() {
    let cases = [("15", Some(15_000)), ("0.5", Some(500)), ("1h30m", Some(5_400_000)), ("1d", Some(86_400_000))];
    for (text, expected) in cases {
        assert_eq!(duration_ms(text), expected, "{text}");
    }
    for text in ["", "0", "-5", "5x", "m", "NaN", "99999999999999999999d"] {
        assert_eq!(duration_ms(text), None, "{text}");
    }
}
