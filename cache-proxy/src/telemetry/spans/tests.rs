use super::*;

#[test]
fn while_everything_fails_only_some_of_it_has_spans() {
    let spans = Spans::new(String::new(), Arc::new(service::SystemClock::new()));
    let now = Instant::now();
    let made = |now| (0..1_000).filter(|_| spans.has_capacity(now)).count();
    assert_eq!(made(now), usize::try_from(NOTABLE_SPANS_PER_SECOND).unwrap());
    assert_eq!(made(now + Duration::from_secs(1)), usize::try_from(NOTABLE_SPANS_PER_SECOND).unwrap());
}
