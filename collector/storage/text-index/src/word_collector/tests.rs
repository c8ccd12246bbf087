//! The collector against the functions that it is the fast path of.

use super::WordCollector;
use crate::limits::SEALED_SHAPES;
use crate::tests::rich_text;
use crate::{LetterTrigrams, ShapeForms, ShapeTable, Splitter, for_each_key_in_variables, for_each_word_key};
use proptest::collection::vec;
use proptest::prelude::*;
use std::collections::BTreeSet;

fn texts() -> impl Strategy<Value = Vec<String>> {
    let plain = "([a-cA-C0-2]{0,18}|[a-z0-9]{0,70}|[ -~]{1,3}|deadbeef-dead-beef-cafe-abcdefabcdef){0,8}";
    vec(prop_oneof![rich_text(), plain], 0..6)
}

proptest! {
    #![proptest_config(testkit::random_cases::cases(256))]

    #[test]
    fn the_fast_path_collects_the_same_words_and_letters(groups in vec((texts(), texts(), texts()), 1..3)) {
        let mut collector = WordCollector::new();
        let mut splitter = Splitter::new();
        for (values, unshaped, messages) in &groups {
            let mut keys = BTreeSet::new();
            let mut letters = LetterTrigrams::new();
            let mut take = |key| {
                keys.insert(key);
            };
            for text in values {
                collector.add_text(text);
                for_each_word_key(text, &mut take);
                letters.insert(text);
            }
            for text in unshaped {
                collector.add_words(text);
                for_each_word_key(text, &mut take);
            }
            for text in messages {
                let Some(split) = splitter.split(text) else { continue };
                collector.add_variables(split);
                for_each_key_in_variables(split, &mut take);
                for variable in split.variables() {
                    letters.insert(variable);
                }
            }
            prop_assert_eq!(collector.take_letters(), letters);
            prop_assert_eq!(collector.take_keys(), Vec::from_iter(keys));
        }
    }

    #[test]
    fn keys_that_share_most_of_their_bits_are_sorted_and_none_is_lost(keys in vec((0..3_u64, 0..3_u64, 0..3_u64), 0..60)) {
        let keys: Vec<u64> = keys.iter().map(|(high, middle, low)| high << 62 | middle << 41 | low).collect();
        let mut collector = WordCollector::new();
        for key in &keys {
            collector.add_key(*key);
        }
        prop_assert_eq!(collector.take_keys(), Vec::from_iter(BTreeSet::from_iter(keys)));
    }

    #[test]
    fn the_fast_path_gives_variables_the_same_forms(values in vec("(ab|A)?[0-2]{1,9}(ms|b)?", 1..12)) {
        let mut table = ShapeTable::new(SEALED_SHAPES);
        let mut want = ShapeForms::default();
        let mut splitter = Splitter::new();
        for value in &values {
            let split = splitter.split(value).expect("ASCII has a shape");
            prop_assert_eq!(table.take(split), Some(0));
            want.widen(0, split.variables());
            prop_assert_eq!(table.forms(), &want);
        }
    }
}
