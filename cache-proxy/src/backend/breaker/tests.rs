use super::*;

#[test]
fn after_a_failure_one_caller_tries_the_server_and_the_others_follow() {
    let breaker = Breaker::default();
    let start = Instant::now();
    let after = |millis| start + Duration::from_millis(millis);
    assert!(breaker.admits(start) && breaker.admits(start));
    breaker.note_failure(start);
    assert!(!breaker.admits(after(199)));
    assert!(breaker.admits(after(200)), "one tries it");
    assert!(!breaker.admits(after(200)), "the others do not wait for that");
    breaker.note_failure(after(300));
    assert!(!breaker.admits(after(499)));
    assert!(breaker.admits(after(700)));
    assert!(!breaker.is_closed());
    breaker.note_success();
    assert!(breaker.admits(after(700)) && breaker.admits(after(700)));
}

#[test]
fn failed_probes_lengthen_the_pause_and_a_new_outage_starts_with_a_short_one() {
    let breaker = Breaker::default();
    let mut now = Instant::now();
    breaker.note_failure(now);
    for _ in 0..6 {
        now += BACKEND_PAUSE_MAX;
        assert!(breaker.admits(now));
        breaker.note_failure(now);
    }
    let shortest = BACKEND_PAUSE_MAX / 2;
    assert!(!breaker.admits(now + shortest - Duration::from_millis(1)));

    breaker.note_success();
    for _ in 0..10 {
        breaker.note_failure(now);
    }
    assert!(breaker.admits(now + BACKEND_PAUSE), "requests that fail together count as one failure");
}

#[test]
fn only_the_first_success_after_a_failure_ends_an_outage() {
    let breaker = Breaker::default();
    breaker.mark_stale(Instant::now());
    assert!(!breaker.note_success());
    breaker.note_failure(Instant::now());
    assert!(breaker.note_success());
    assert!(!breaker.note_success());
}

#[test]
fn a_cancelled_probe_blocks_the_next_one_only_briefly() {
    let breaker = Breaker::default();
    let start = Instant::now();
    breaker.mark_stale(start);
    assert!(breaker.admits(start) && !breaker.admits(start));
    assert!(breaker.admits(start + BACKEND_CONNECT_TIMEOUT * 2));
}
