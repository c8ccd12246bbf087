use super::*;

const BUDGET: u64 = 2_048 * MIB;

/// How often the rule collects in a minute, while `used` MiB are in use and `free` more are resident at first.
fn collections(rule: &mut PurgeRule, used: u64, mut free: u64) -> usize {
    let mut passed = Duration::ZERO;
    let mut count = 0;
    while passed < Duration::from_secs(59) {
        let step = rule.decide((used + free) * MIB);
        if step.collects {
            free = 0;
            count += 1;
            rule.note_collected(used * MIB);
        }
        passed += step.pause;
    }
    count
}

#[test]
fn a_small_process_never_collects() {
    assert_eq!(collections(&mut PurgeRule::new(BUDGET, 1_000), 100, 50), 0);
}

#[test]
fn memory_in_use_is_not_collected_in_a_loop() {
    assert_eq!(collections(&mut PurgeRule::new(BUDGET, 1_000), 900, 0), 6);
}

#[test]
fn free_pages_are_returned_at_rest_below_an_earlier_peak() {
    let mut rule = PurgeRule::new(BUDGET, 1_000);
    rule.note_collected(900 * MIB);
    assert!(!rule.decide(800 * MIB).collects, "they may be needed again");
    assert_eq!(collections(&mut rule, 100, 700), 1);
}

#[test]
fn free_pages_are_returned_before_the_peak_rises() {
    let mut rule = PurgeRule::new(BUDGET, 1_000);
    rule.note_collected(640 * MIB);
    let steps = [500, 600, 600, 660].map(|resident| rule.decide(resident * MIB));
    assert_eq!(steps.map(|step| step.collects), [false, false, false, true]);
    assert_eq!(steps.map(|step| step.pause), [CHECK_INTERVAL, PURGE_INTERVAL, CHECK_INTERVAL, PURGE_INTERVAL]);
}

#[test]
fn pages_are_kept_longer_in_a_large_process_but_not_near_the_budget() {
    let delays =
        |usual| [100, 200, 1_100].map(|resident| PurgeRule::new(BUDGET, usual).decide(resident * MIB).delay_ms);
    assert_eq!([1_000, 0, -1].map(delays), [[1_000, 5_000, 0], [0, 0, 0], [-1, -1, 0]]);
    let mut rule = PurgeRule::new(BUDGET, 1_000);
    rule.note_collected(BUDGET + MIB);
    assert_eq!(rule.decide(BUDGET + MIB), PurgeStep { delay_ms: 0, collects: true, pause: PURGE_INTERVAL });
}
