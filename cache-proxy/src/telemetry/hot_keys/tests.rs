use super::*;
use std::time::Duration;

#[test]
fn a_key_that_is_requested_often_is_found_among_any_number_of_others() {
    let hot = HotKeys::default();
    let now = Instant::now();
    for round in 0..50_000u32 {
        hot.count(format!("rare:{round}").as_bytes(), now);
        if round % 20 == 0 {
            hot.count(b"hot", now);
        }
    }
    let found = hot.most(3, now);
    assert_eq!(found[0].0, b"hot", "{found:?}");
    assert!(hot.lock().keys.len() <= HOT_KEYS_MAX);
}

#[test]
fn what_was_hot_yesterday_is_not_today() {
    let hot = HotKeys::default();
    let begun = Instant::now();
    for _ in 0..100 {
        hot.count(b"old", begun);
    }
    let later = begun + HOT_KEYS_FADE * 3;
    for _ in 0..20 {
        hot.count(b"new", later);
    }
    let found = hot.most(9, later);
    assert_eq!(found, [(b"new".to_vec(), 20 * HOT_KEYS_SAMPLED), (b"old".to_vec(), 12 * HOT_KEYS_SAMPLED)]);
    assert!(hot.most(9, later + Duration::from_secs(86_400)).is_empty());
}
