use super::*;

#[test]
fn durations_and_sizes_are_read_with_their_units() {
    use AmountKind::{Duration, Size};
    for (text, want) in [
        ("12.5s", Some((Duration, 12.5e9))),
        ("900ms", Some((Duration, 9e8))),
        ("0.9s", Some((Duration, 9e8))),
        ("1h2m3.5s", Some((Duration, 3_723.5e9))),
        ("15µs", Some((Duration, 15_000.0))),
        ("900 ms", Some((Duration, 9e8))),
        ("-3ms", Some((Duration, -3e6))),
        ("0.5ns", Some((Duration, 0.5))),
        ("2min", Some((Duration, 120e9))),
        ("1y", Some((Duration, 31_536e12))),
        ("0s", Some((Duration, 0.0))),
        ("3MiB", Some((Size, 3_145_728.0))),
        ("300Mi", Some((Size, 314_572_800.0))),
        ("10 kB", Some((Size, 10_000.0))),
        ("512B", Some((Size, 512.0))),
        ("1 byte", Some((Size, 1.0))),
        ("5", None),
        ("ms", None),
        ("5 apples", None),
        ("5msx", None),
        ("1.s", None),
        ("1MB2kB", None),
        ("123456789012345678901s", None),
        ("", None),
    ] {
        assert_eq!(Amount::parse(text).map(|amount| (amount.kind, amount.quantity)), want, "{text:?}");
    }
}

#[test]
fn what_is_printed_is_read_back() {
    for text in ["12.5s", "900ms", "15µs", "3MiB", "10kB", "512B", "0ns", "5400s", "1.5GB", "-3ms"] {
        let amount = Amount::parse(text).unwrap();
        assert_eq!(Amount::parse(&amount.to_string()), Some(amount), "{text} {amount}");
    }
    assert_eq!(Amount::parse("0.9s").unwrap().to_string(), "900ms");
}
