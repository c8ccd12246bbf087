use super::*;

#[test]
fn the_speedup_is_a_whole_number_within_its_limit_and_1_by_default() {
    assert_eq!(parse_speedup(None).unwrap(), 1);
    for (text, factor) in [("", 1), ("1", 1), ("20", 20), ("100", 100)] {
        assert_eq!(parse_speedup(Some(text.as_ref())).unwrap(), factor);
    }
    for text in ["0", "-2", "1.5", "101", "fast"] {
        let message = parse_speedup(Some(text.as_ref())).unwrap_err().to_string();
        assert!(message.starts_with(&format!("OUTRIGGER_TIMER_SPEEDUP is \"{text}\"")), "{message}");
    }
}
