use super::*;
use crate::limits::{MESSAGE_WORD_ODDS, VALUE_WORD_ODDS, WORD_SET_BYTES_MAX};
use proptest::prelude::*;
use xxhash_rust::xxh3::xxh3_64;

fn keys(numbers: std::ops::Range<u32>) -> Vec<u64> {
    let mut keys: Vec<u64> = numbers.map(|number| xxh3_64(&number.to_le_bytes())).collect();
    keys.sort_unstable();
    keys
}

fn packed(keys: &[u64], odds: u16) -> WordSet {
    WordSet::read(WordSet::pack(keys, odds, usize::MAX).unwrap()).unwrap()
}

#[test]
fn what_was_put_in_is_found_and_little_else_in_few_bits() {
    for (odds, found, bits) in [(MESSAGE_WORD_ODDS, 1_150..1_350, 8.2), (VALUE_WORD_ODDS, 200..300, 10.5)] {
        let set = packed(&keys(0..20_000), odds);
        assert!(set.may_hold_all(&keys(0..20_000)));
        let others = keys(20_000..120_000).iter().filter(|key| set.may_hold(**key)).count();
        assert!(found.contains(&others), "one of {odds}: {others} of 100,000 absent keys found");
        let of_a_key = set.stored().len() as f64 * 8.0 / 20_000.0;
        assert!(of_a_key < bits, "one of {odds}: {of_a_key} bits a key");
    }
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    /// Also keys that are closer together than real hashes: many in one range, and none in others.
    #[test]
    fn every_key_is_found_whatever_the_keys(
        mut keys in prop::collection::vec(prop_oneof![any::<u64>(), 0..500u64, (0..500u64).prop_map(|key| u64::MAX - key)], 0..600),
        odds in prop_oneof![Just(0u16), Just(1), Just(2), 1..2_000u16, Just(u16::MAX)],
    ) {
        keys.sort_unstable();
        keys.dedup();
        let set = packed(&keys, odds);
        prop_assert!(set.may_hold_all(&keys));
        prop_assert_eq!(WordSet::read(set.stored().to_vec()).unwrap(), set);
    }
}

#[test]
fn an_empty_set_holds_nothing() {
    assert!(![0, 7, u64::MAX].iter().any(|key| packed(&[], 80).may_hold(*key)));
}

#[test]
fn a_later_version_is_named() {
    let mut bytes = WordSet::pack(&[7], 80, usize::MAX).unwrap();
    bytes[8] = 3;
    assert_eq!(
        WordSet::read(bytes).unwrap_err().to_string(),
        "word set has version 3; this program reads only version 2"
    );
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn each_flipped_bit_is_found_and_any_bytes_are_survived() {
        let bytes = WordSet::pack(&keys(0..300), 80, usize::MAX).unwrap();
        for bit in 0..bytes.len() * 8 {
            let mut damaged = bytes.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert!(WordSet::read(damaged.clone()).is_err(), "bit {bit}");
            let sum = checksum(&damaged);
            damaged[12..16].copy_from_slice(&sum.to_le_bytes());
            if let Ok(set) = WordSet::read(damaged) {
                // Whatever it answers, it does.
                assert!(keys(0..300).iter().filter(|key| set.may_hold(**key)).count() <= 300);
            }
        }
        for length in 0..bytes.len() {
            assert!(WordSet::read(bytes[..length].to_vec()).is_err(), "{length} bytes");
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_set_that_would_be_too_large_is_not_made() {
        assert!(WordSet::pack(&keys(0..700_000), VALUE_WORD_ODDS, WORD_SET_BYTES_MAX).is_some());
        assert!(WordSet::pack(&keys(0..900_000), VALUE_WORD_ODDS, WORD_SET_BYTES_MAX).is_none());
    }
}
