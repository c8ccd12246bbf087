//! Plain texts against looking at each byte.

use super::PlainText;
use crate::readings::has_escapes;
use crate::splitter::PLACEHOLDER_BYTE;
use proptest::prelude::*;

proptest! {
    #![proptest_config(testkit::random_cases::cases(256))]

    #[test]
    fn words_are_found_across_blocks_whatever_was_read_before(
        texts in prop::collection::vec("([a-zA-Z]{0,140}|[a-z0-9]{0,70}|[ -~]{1,3}|[\\x00-\\x7f]|é){0,8}", 1..4),
    ) {
        let mut plain = PlainText::default();
        for text in texts.iter().map(String::as_bytes) {
            prop_assert_eq!(plain.read(text), text.is_ascii() && !text.contains(&PLACEHOLDER_BYTE));
            prop_assert_eq!(plain.has_escapes(), has_escapes(text));
            let mut words = Vec::new();
            let mut variables = Vec::new();
            plain.for_each_word(|word| words.push(&text[word]));
            plain.for_each_variable(|word| variables.push(&text[word]));
            let mut want: Vec<_> = text.split(|byte| !byte.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
            prop_assert_eq!(&words, &want);
            want.retain(|word| word.iter().any(u8::is_ascii_digit));
            prop_assert_eq!(&variables, &want);
        }
    }
}
