//! Which runs of failures count as an outage.

use super::*;
use std::ops::Range;

/// Messages 0 to 199 fail, some succeed, and 100 to 199 fail again. Tells whether that is an outage.
fn is_outage_after(successes: Range<u64>) -> bool {
    let mut detector = OutageDetector::default();
    let now = Instant::now();
    assert_eq!((0..200).filter(|sequence| detector.failed(*sequence, now)).count(), 1);
    assert!(detector.is_throttled());
    for sequence in successes {
        detector.succeeded(sequence, now);
    }
    assert!(!detector.is_throttled() && detector.delay(now, now).is_none());
    (100..200).any(|sequence| detector.failed(sequence, now))
}

#[test]
fn an_outage_continues_after_a_short_recovery() {
    for successes in [0..1, 0..50, 200..201] {
        assert!(is_outage_after(successes.clone()), "{successes:?}");
    }
}

#[test]
fn messages_that_fail_while_new_ones_succeed_are_no_outage() {
    assert!(!is_outage_after(200..205));
}

#[test]
fn a_failure_that_arrives_after_the_recovery_still_belongs_to_the_outage() {
    let mut detector = OutageDetector::default();
    let start = Instant::now();
    let at = |seconds| start + Duration::from_secs(seconds);
    assert!((0..20).any(|sequence| detector.failed(sequence, start)));
    detector.succeeded(0, at(2));
    assert!(detector.delay(at(1), at(4)).is_some());
    assert!(detector.delay(at(3), at(4)).is_none());
}
