use super::*;
use std::cell::Cell;

/// Runs tenants that always have work, with turns of these lengths. Returns each one's milliseconds within 100 s.
fn busy_ms<const N: usize>(turns_ms: [u64; N]) -> [u64; N] {
    let names: Vec<TenantName> = (0..N).map(|index| format!("tenant{index}").parse().unwrap()).collect();
    let now = Cell::new(Duration::ZERO);
    let mut rests = Rests::default();
    let mut busy_ms = [0; N];
    while now.get() < Duration::from_secs(100) {
        let turn = |name: &TenantName| {
            let index = names.iter().position(|candidate| candidate == name).unwrap();
            now.set(now.get() + Duration::from_millis(turns_ms[index]));
            busy_ms[index] += turns_ms[index];
            Some(Duration::ZERO)
        };
        let pause = rests.take_turns(names.clone(), || now.get(), turn);
        now.set(now.get() + pause);
    }
    busy_ms
}

#[test]
fn a_tenant_has_a_fifth_of_the_thread_whether_its_searches_are_slow_or_quick() {
    assert_eq!([busy_ms([5_000]), busy_ms([4])], [[20_000]; 2]);
    let [slow, quick] = busy_ms([5_000, 4]);
    assert!(slow <= 20_000 && quick > 15_000, "{slow} {quick}");
}

#[test]
fn more_busy_tenants_than_the_thread_can_serve_share_it_evenly() {
    assert_eq!(busy_ms([1_000; 10]), [10_000; 10]);
}

#[test]
fn the_thread_sleeps_while_no_rule_is_due() {
    let names = vec![TenantName::default_tenant()];
    let pause = |due| Rests::default().take_turns(names.clone(), || Duration::ZERO, |_| due);
    let dues = [None, Some(Duration::from_secs(60)), Some(POLL_INTERVAL / 2)];
    assert_eq!(dues.map(pause), [POLL_INTERVAL, POLL_INTERVAL, POLL_INTERVAL / 2]);
}
