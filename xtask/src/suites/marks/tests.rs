use super::*;

#[test]
fn a_missing_and_a_misplaced_mark_are_found() {
    let ignored = format!("log::{SUITE_PREFIX}proofs::marked: test\nlog::switched_off: test\n");
    let all = format!("{ignored}log::{SUITE_PREFIX}proofs::unmarked: test\nlog::plain: test\n\n4 tests\n");
    assert_eq!(
        wrongly_marked(&all, &ignored),
        ["log::switched_off".to_string(), format!("log::{SUITE_PREFIX}proofs::unmarked")]
    );
}
