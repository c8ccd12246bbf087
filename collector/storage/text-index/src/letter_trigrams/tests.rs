use super::*;
use crate::matcher::Matcher;
use proptest::prelude::*;

fn build_trigrams(variables: &[&str]) -> LetterTrigrams {
    let mut trigrams = LetterTrigrams::new();
    for variable in variables {
        trigrams.insert(variable);
    }
    trigrams
}

#[test]
fn letters_in_a_row_are_found_in_any_case() {
    let trigrams = build_trigrams(&["x1TIMEout7", "4ab", "9\u{212a}elvin"]);
    for word in ["time", "timeout", "eou", "ab", "1ti", "kelvin"] {
        assert!(trigrams.may_hold_all(&collect_trigrams(word)), "{word}");
    }
    for word in ["times", "xti", "tab", "out7out"] {
        let is_held = trigrams.may_hold_all(&collect_trigrams(word));
        assert_eq!(is_held, word == "out7out", "{word}");
    }
}

#[test]
fn they_are_read_as_they_were_written_and_each_flipped_bit_is_found() {
    let trigrams = build_trigrams(&["abc1", "zzz2", "aaa3"]);
    let bytes = trigrams.encode();
    assert_eq!(LetterTrigrams::read(&bytes).unwrap(), trigrams);
    for bit in 0..bytes.len() * 8 {
        let mut damaged = bytes.clone();
        damaged[bit / 8] ^= 1 << (bit % 8);
        assert!(LetterTrigrams::read(&damaged).is_err(), "bit {bit}");
    }
    assert!(LetterTrigrams::read(&bytes[..bytes.len() - 1]).is_err());
    assert!(LetterTrigrams::read(&[]).is_err());
}

proptest! {
    #![proptest_config(testkit::random_cases::cases(256))]

    /// A text in which a needle occurs holds the needle's letters, whatever composes or folds in either.
    #[test]
    fn a_text_that_holds_a_needle_holds_its_letters(
        before in "[a-zA-Z é\u{301}ǅß]{0,4}", needle in "[a-dA-D é\u{301}ǅß]{1,7}", after in "[a-zA-Z é\u{301}ǅß]{0,4}",
    ) {
        let text = format!("{before}{needle}{after}");
        let needle = Needle { text: &needle, is_open_start: true, is_open_end: true };
        let mut letters = LetterTrigrams::new();
        letters.insert(&text);
        if Matcher::new(needle).is_match(&text) {
            prop_assert!(letters.may_hold_all(&required_trigrams(needle)));
        }
    }
}
