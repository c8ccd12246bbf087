use super::*;

/// Makes a request on a connection, and returns whether it was picked.
fn request(sampler: &mut KeySampler, hot: &HotKeys, key: &str, now: Instant) -> bool {
    let is_picked = sampler.picks();
    if is_picked {
        sampler.count(hot, 0, &mut [key.into()].into_iter(), now);
    }
    is_picked
}

fn rates(hot: &HotKeys, limit: usize, now: Instant) -> Vec<(String, f64)> {
    let most = hot.most(limit, now).into_iter();
    most.map(|found| (String::from_utf8(found.key.into()).unwrap(), found.requests_per_second)).collect()
}

#[test]
fn under_load_few_requests_are_picked_and_the_rates_of_long_and_short_connections_hold() {
    fastrand::seed(103);
    let hot = HotKeys::default();
    let began = Instant::now();
    let mut long = KeySampler::default();
    let mut picked = 0;
    // 50,000 requests a second for 20 seconds.
    for round in 0..100_000 {
        let now = began + Duration::from_micros(200 * round);
        request(&mut KeySampler::default(), &hot, "short", now);
        for key in ["long", "long"] {
            picked += u32::from(request(&mut long, &hot, key, now));
        }
        for number in 0..7 {
            picked += u32::from(request(&mut long, &hot, &format!("rare:{round}:{number}"), now));
        }
    }
    let found = rates(&hot, 2, began + 20 * SECOND);
    for (found, want) in found.iter().zip([("long", 10_000.0), ("short", 5_000.0)]) {
        assert!(found.0 == want.0 && (found.1 / want.1 - 1.0).abs() < 0.15, "{found:?}");
    }
    assert!(picked < 15_000, "{picked}");
    assert!(hot.periods.lock().as_ref().unwrap().current.len() <= HOT_KEYS_MAX);
}

#[test]
fn a_quiet_cache_counts_every_request_and_forgets_it_after_two_periods() {
    let hot = HotKeys::default();
    let began = Instant::now();
    let mut sampler = KeySampler::default();
    for second in 0..50 {
        let keys: &[&str] = if second < 5 { &["steady", "steady", "early"] } else { &["steady", "steady"] };
        for key in keys {
            request(&mut sampler, &hot, key, began + second * SECOND);
        }
    }
    assert_eq!(rates(&hot, 9, began + 50 * SECOND), [("steady".to_owned(), 2.0), ("early".to_owned(), 0.1)]);
    assert_eq!(rates(&hot, 9, began + 70 * SECOND), [("steady".to_owned(), 1.0)]);
    assert_eq!(rates(&hot, 9, began + 90 * SECOND), []);
}

#[test]
fn a_cache_that_is_quiet_after_a_burst_counts_a_single_request() {
    fastrand::seed(103);
    let hot = HotKeys::default();
    let began = Instant::now();
    let mut loader = KeySampler::default();
    for _ in 0..100_000 {
        request(&mut loader, &hot, "burst", began);
    }
    let later = began + 20 * SECOND;
    request(&mut KeySampler::default(), &hot, "single", later);
    assert_eq!(rates(&hot, 9, later).last(), Some(&("single".to_owned(), 0.05)));
}
