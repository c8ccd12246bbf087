use super::*;

#[test]
fn a_duration_is_a_sum_of_numbers_with_units() {
    for (text, want_ms) in [
        ("1y", Ok(31_536_000_000u64)),
        ("1w1d", Ok(691_200_000)),
        ("30min1h", Ok(5_400_000)),
        ("1.05 s", Ok(1_050)),
        ("1µs", Ok(1)),
        ("18446744073709551615ms", Ok(u64::MAX)),
        ("18446744073709551615s", Err(QuantityError::TooLarge)),
        ("18446744073709551615y", Err(QuantityError::TooLarge)),
        ("0", Err(QuantityError::NoUnit)),
        ("1h30", Err(QuantityError::NoUnit)),
        ("1mo", Err(QuantityError::UnknownUnit("mo"))),
    ] {
        assert_eq!(parse_duration_ms(text), want_ms, "{text}");
    }
    for text in ["", "s", "-1s", "1.s", ".5s", "1,5s", "1s "] {
        assert_eq!(parse_duration(text), Err(QuantityError::Malformed), "{text}");
    }
}

#[test]
fn the_strict_mode_accepts_only_what_prometheus_accepts() {
    assert_eq!(parse_strict_duration("0"), Ok(Duration::ZERO));
    assert_eq!(parse_strict_duration("1y2w3d4h5m6s7ms"), Ok(Duration::from_millis(33_019_506_007)));
    for text in ["", "1.5h", "30m1h", "1h1h", "5min", "1us", "1 h", "h"] {
        assert!(parse_strict_duration(text).is_err(), "{text}");
    }
    // PromQL reads this as a number.
    assert_eq!(parse_strict_duration(&"9".repeat(50)), Err(QuantityError::NoUnit));
}
