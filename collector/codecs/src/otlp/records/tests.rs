#![allow(clippy::indexing_slicing)]

use super::RejectReason;
use super::keys::KeyTable;
use std::collections::BTreeSet;

#[test]
fn every_reason_has_a_name_of_its_own() {
    let names: BTreeSet<&str> = RejectReason::ALL.into_iter().map(RejectReason::name).collect();
    let messages: BTreeSet<&str> = RejectReason::ALL.into_iter().map(RejectReason::message).collect();
    assert_eq!((names.len(), messages.len()), (RejectReason::ALL.len(), RejectReason::ALL.len()));
}

#[test]
fn keys_keep_their_number_whatever_the_order_of_records() {
    let mut table = KeyTable::default();
    let mut keys = Vec::new();
    for record in [&["a", "b", "c"][..], &["a", "c", "b"], &["b"], &[], &["c", "c", "a", "a"], &["", "b", ""]] {
        table.start_record();
        for key in record {
            let number = table.number(key.as_bytes(), &mut keys) as usize;
            assert_eq!(&*keys[number], *key);
        }
    }
    let keys: Vec<&str> = keys.iter().map(|key| &**key).collect();
    assert_eq!(keys, ["a", "b", "c", ""]);
}

#[test]
fn keys_that_are_not_utf_8_are_replaced_and_found_again() {
    let mut table = KeyTable::default();
    let mut keys = Vec::new();
    for _ in 0..3 {
        table.start_record();
        assert_eq!(table.number(b"k\xff", &mut keys), 0);
    }
    assert_eq!(&*keys[0], "k%FF");
}

#[test]
fn keys_of_any_length_differ_by_any_byte() {
    for length in 0..40 {
        let key = vec![b'k'; length];
        assert!(super::keys::is_same_key(&key, &key.clone()));
        for index in 0..length {
            let other: Vec<u8> = (0..length).map(|at| if at == index { b'x' } else { b'k' }).collect();
            assert!(!super::keys::is_same_key(&key, &other), "byte {index} of {length}");
        }
    }
}
