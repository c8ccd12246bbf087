use super::*;
use std::collections::BTreeSet;

const FIRST: Duration = Duration::from_secs(1);
const MAX: Duration = Duration::from_secs(12);

#[test]
fn pauses_double_up_to_the_maximum_and_start_again_after_a_reset() {
    let mut backoff = Backoff::new(FIRST, MAX);
    for _ in 0..100 {
        assert_eq!(backoff.next_pause(), FIRST);
        for nominal in [2, 4, 8, 12, 12, 12].map(Duration::from_secs) {
            let pause = backoff.next_pause();
            assert!((nominal / 2..=nominal).contains(&pause), "{pause:?} for {nominal:?}");
        }
        backoff.reset();
    }
}

#[test]
fn clients_that_fail_together_do_not_retry_together() {
    let mut pauses = BTreeSet::new();
    for _ in 0..100 {
        let pause = Backoff::new(FIRST, MAX).with_first_pause_jittered().next_pause();
        assert!((FIRST / 2..=FIRST).contains(&pause), "{pause:?}");
        pauses.insert(pause);
    }
    assert!(pauses.len() > 50, "{pauses:?}");
}

#[test]
fn equal_bounds_give_a_fixed_interval() {
    let mut backoff = Backoff::new(FIRST, FIRST);
    for _ in 0..10 {
        assert_eq!(backoff.next_pause(), FIRST);
    }
}
