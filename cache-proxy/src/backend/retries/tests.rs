use super::*;

#[test]
fn a_tenth_of_the_responses_may_be_retries() {
    let retries = RetryBudget::default();
    let start = Instant::now();
    let taken = |responses, now| (0..1000).filter(|_| retries.take(responses, now)).count();
    assert_eq!(u64::try_from(taken(5_000, start)).unwrap(), RETRIES_ALWAYS, "old responses do not count");
    assert_eq!(taken(5_500, start), 50);
    assert_eq!(taken(5_500, start), 0);
    assert!(taken(5_500, start + RETRY_WINDOW) > 0);
}
