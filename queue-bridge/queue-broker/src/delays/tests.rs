use super::*;

const START: Timestamp = Timestamp(1_800_000_000_000_000_000);

/// The steps that a delay goes through when each owner is `late` in moving it, and when it arrives.
fn climb(delay: Duration, late: Duration) -> (Vec<u64>, Duration) {
    let mut envelope = Envelope { deliver_at: Some(START.saturating_add(delay)), ..Envelope::default() };
    let mut now = START;
    let mut steps = Vec::new();
    while let Some(Step(seconds)) = next_step(&mut envelope, &Destination::Topic("orders".to_owned()), now) {
        steps.push(seconds);
        now = envelope.delayed.as_ref().map_or(now, |(_, wake_at)| wake_at.saturating_add(late)).max(now);
    }
    assert_eq!(envelope, Envelope::default(), "it arrives without the headers of the ladder");
    (steps, now.since(START))
}

#[test]
fn a_message_arrives_on_time_by_a_way_that_depends_only_on_its_delay() {
    for (millis, wanted) in
        [(0, &[][..]), (10, &[0]), (4_000, &[0]), (30_000, &[16, 4, 4, 4, 0]), (600_000, &[256, 256, 64, 16, 4, 0])]
    {
        let delay = Duration::from_millis(millis);
        assert_eq!(climb(delay, Duration::ZERO), (wanted.to_vec(), delay));
        assert_eq!(climb(delay, Duration::from_millis(700)).0, wanted, "lateness does not add up");
    }
    let year = Duration::from_secs(365 * 86_400);
    assert!(matches!(climb(year, Duration::ZERO), (steps, arrived) if steps.len() < 500 && arrived == year));
}
