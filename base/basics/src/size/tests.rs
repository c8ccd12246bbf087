use super::*;

#[test]
fn a_size_prints_as_it_is_written() {
    for text in ["64MiB", "1GiB", "3B", "1025B", "4KiB", "2TiB"] {
        assert_eq!(text.parse::<ByteSize>().unwrap().to_string(), text);
    }
    assert_eq!("10 MB".parse::<ByteSize>(), Ok(ByteSize(10_000_000)));
}

#[test]
fn a_wrong_size_says_what_is_allowed() {
    let message = "64 megs".parse::<ByteSize>().unwrap_err().to_string();
    assert!(message.contains("MiB"), "{message}");
    assert_eq!("MiB".parse::<ByteSize>(), Err(ByteSizeError::Malformed));
    assert_eq!("99999999999 TiB".parse::<ByteSize>(), Err(ByteSizeError::TooLarge));
}

#[test]
fn a_size_needs_a_unit_only_if_it_has_a_fraction() {
    for (text, want) in [("1.5Gi", Some(1536 * MIB)), (" 18446744073709551615 ", Some(u64::MAX)), ("0.5", None)] {
        assert_eq!(text.parse().ok(), want.map(ByteSize), "{text}");
    }
}

#[test]
fn a_rounded_size_has_at_most_one_decimal() {
    for (bytes, want) in [(GIB, "1GiB"), (12_455_405_158, "11.6GiB"), (1_000 * KIB, "1000KiB"), (0, "0B")] {
        assert_eq!(ByteSize(bytes).rounded(), want);
    }
}
