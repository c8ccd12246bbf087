//! Sorts that fail half way.

use super::*;

#[test]
fn a_sort_stops_at_the_first_error_and_keeps_every_element() {
    let mut numbers: Vec<u32> = (0..1_000).map(|number| number * 7 % 1_000).collect();
    let mut calls = 0;
    let result = try_sort_by(&mut numbers, |left, right| {
        calls += 1;
        if calls < 2_000 { Ok(left.cmp(right)) } else { Err("deadline") }
    });
    assert_eq!((result, calls), (Err("deadline"), 2_000));
    assert_eq!(try_sort_unstable_by(&mut numbers, |left, right| Ok::<_, ()>(left.cmp(right))), Ok(()));
    assert!(numbers.into_iter().eq(0..1_000));
}

#[test]
fn a_panic_of_the_comparison_stays_a_panic() {
    assert!(catch_unwind(|| try_sort_by::<_, ()>(&mut [2, 1], |_, _| panic!("a bug"))).is_err());
}
