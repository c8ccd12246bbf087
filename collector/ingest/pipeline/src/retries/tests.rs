use super::*;
use std::time::Duration;

const NOW: Timestamp = Timestamp(1_800_000_000_000_000_000);

fn key(number: u64) -> RequestKey {
    RequestKey::new(TenantId(16), Telemetry::Logs, &number.to_le_bytes())
}

fn known(position: u64, received_at: Timestamp) -> KnownRequest {
    KnownRequest {
        masked_key: None,
        position,
        received_at,
        receipt: Receipt { received: 1, rejected: 0, message: String::new(), ..Receipt::default() },
    }
}

fn waiter() -> Waiter {
    Waiter { done: Box::new(|_| ()), bytes: 1 }
}

fn is_first(retries: &Retries, key: RequestKey, now: Timestamp) -> bool {
    matches!(retries.look_up(key, now, waiter()), RetryStatus::First { .. })
}

#[test]
fn a_request_is_known_for_ten_minutes() {
    let retries = Retries::default();
    retries.remember(key(1), known(1, NOW));
    assert!(!is_first(&retries, key(1), NOW.saturating_add(RETRY_WINDOW)));
    assert!(is_first(&retries, key(1), NOW.saturating_add(RETRY_WINDOW + Duration::from_nanos(1))));
    assert!(
        is_first(&retries, RequestKey::new(TenantId(17), Telemetry::Logs, &1u64.to_le_bytes()), NOW),
        "another tenant's"
    );
}

#[test]
fn at_the_limit_the_oldest_are_forgotten() {
    let retries = Retries::default();
    for number in 0..RETRIES_MAX as u64 + 10 {
        retries.remember(key(number), known(number, Timestamp(NOW.0 + i64::try_from(number).unwrap())));
    }
    assert_eq!(retries.lock().own.known.len(), RETRIES_MAX);
    assert_eq!(retries.lock().own.by_time.len(), RETRIES_MAX);
    assert!(is_first(&retries, key(9), NOW) && !is_first(&retries, key(10), NOW));
    let long = "x".repeat(4_096);
    for number in 0..2_000 {
        let receipt = Receipt { received: 1, rejected: 0, message: long.clone(), ..Receipt::default() };
        retries.remember(
            key(1 << 40 | number),
            KnownRequest { receipt, ..known(1 << 40, NOW.saturating_add(RETRY_WINDOW)) },
        );
    }
    assert_eq!(retries.lock().own.message_bytes, RETRY_MESSAGE_BYTES_MAX, "no message beyond the ceiling is kept");
}

#[test]
fn no_more_than_some_wait_for_one_response() {
    let retries = Retries::default();
    assert!(matches!(retries.begin(key(1), NOW, waiter()), RetryStatus::First { may_be_duplicate: false, .. }));
    for _ in 0..RETRY_WAITERS_MAX {
        assert!(matches!(retries.begin(key(1), NOW, waiter()), RetryStatus::Waits));
    }
    assert!(matches!(retries.look_up(key(1), NOW, waiter()), RetryStatus::Crowded { .. }));
    assert_eq!(retries.end(key(1), None).len(), RETRY_WAITERS_MAX);
    assert!(is_first(&retries, key(1), NOW), "the log did not take it");
}

#[test]
fn an_entry_repeats_only_what_stands_before_it_and_came_shortly_before() {
    let retries = Retries::default();
    retries.remember(key(1), known(5, NOW));
    assert!(!retries.is_repeat(key(1), 5, NOW), "itself");
    assert!(!retries.is_repeat(key(1), 4, NOW), "what stands behind it");
    assert!(!retries.is_repeat(key(1), 6, NOW.saturating_add(2 * RETRY_WINDOW)));
    assert!(retries.is_repeat(key(1), 7, NOW.saturating_add(RETRY_WINDOW)));
    let (_, repeats) = retries.kept(6, NOW.saturating_add(9 * RETRY_WINDOW));
    assert_eq!(repeats, [7], "also when nobody knows any more what it repeats");
    assert!(retries.kept(8, NOW).1.is_empty());
}

#[test]
fn all_requests_of_trimmed_entries_are_saved_however_many_they_are() {
    let retries = Retries::default();
    for number in 0..2_500 {
        retries.remember(key(number), known(number, NOW));
    }
    let (requests, _) = retries.kept(2_400, NOW);
    assert_eq!(requests.len(), 2_400);
}

#[test]
fn only_the_entries_that_repeat_another_are_listed_as_repeats() {
    let retries = Retries::default();
    retries.remember(key(1), known(1, NOW));
    assert!(retries.is_repeat(key(1), 5, NOW));
    assert!(!retries.is_repeat(key(2), 6, NOW));
    assert_eq!(retries.repeats_within(&(0..10)), [5]);
    assert!(retries.repeats_within(&(6..7)).is_empty());
}
