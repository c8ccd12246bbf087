use super::*;
use std::sync::atomic::AtomicUsize;

#[test]
fn no_more_than_the_limit_is_ever_given() {
    let budget = MemoryBudget::new(100);
    let mut first = budget.try_reserve(60).unwrap();
    assert!(budget.try_reserve(41).is_none());
    assert!(!first.try_grow_to(101));
    assert!(first.try_grow_to(100));
    first.shrink_to(10);
    assert_eq!(budget.used_bytes(), 10);
    drop(first);
    assert_eq!(budget.used_bytes(), 0);
    assert!(budget.try_reserve(u64::MAX).is_none());
}

#[test]
fn a_share_counts_against_the_whole() {
    let whole = MemoryBudget::new(100);
    let share = whole.share(80);
    let _held = whole.try_reserve(50).unwrap();
    assert!(share.try_reserve(60).is_none(), "the whole is full");
    assert_eq!(share.used_bytes(), 0, "a failed attempt leaves no trace");
    let _part = share.try_reserve(50).unwrap();
    assert_eq!(whole.used_bytes(), 100);
}

#[test]
fn waiters_are_told_when_bytes_come_back() {
    let calls = Arc::new(AtomicUsize::new(0));
    let seen = calls.clone();
    let budget = MemoryBudget::with_release_hook(10, move || {
        seen.fetch_add(1, Ordering::Relaxed);
    });
    let share = budget.share(10);
    drop(share.try_reserve(10));
    assert_eq!(calls.load(Ordering::Relaxed), 1);
}

#[test]
fn threads_never_overshoot() {
    let budget = MemoryBudget::new(1000);
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                for _ in 0..1000 {
                    let held = budget.try_reserve(300);
                    assert!(budget.used_bytes() <= 1000);
                    drop(held);
                }
            });
        }
    });
    assert_eq!(budget.used_bytes(), 0);
}

#[test]
fn what_is_split_off_is_held_and_given_back_on_its_own() {
    let budget = MemoryBudget::new(100);
    let mut whole = budget.try_reserve(80).unwrap();
    let part = whole.split_off(30);
    assert_eq!((whole.bytes(), part.bytes(), budget.used_bytes()), (50, 30, 80));
    drop(whole);
    assert_eq!(budget.used_bytes(), 30);
    let mut part = part;
    assert_eq!(part.split_off(1000).bytes(), 30);
}

#[test]
fn a_fair_share_leaves_room_for_those_that_have_little() {
    let whole = MemoryBudget::new(800);
    let [greedy, other, modest] = [(); 3].map(|()| whole.fair_share());
    assert!(greedy.try_reserve(701).is_none());
    let _most = greedy.try_reserve(700).unwrap();
    assert!(greedy.try_reserve(1).is_none());
    assert!(other.try_reserve(51).is_none());
    let _half = other.try_reserve(50).unwrap();
    let _little = modest.try_reserve(25).unwrap();
    assert_eq!(whole.used_bytes(), 775);
    assert!(greedy.try_reserve(0).is_some(), "an empty reservation always succeeds");
}

#[test]
fn one_holder_of_two_overlapping_shares_leaves_room_in_both() {
    let whole = MemoryBudget::new(1_000);
    let kinds = [whole.share(750), whole.share(500)];
    let mut held = Vec::new();
    for kind in &kinds {
        let greedy = kind.fair_share();
        held.extend(std::iter::from_fn(|| greedy.try_reserve(1)));
    }
    assert!(kinds.iter().all(|kind| kind.fair_share().try_reserve(20).is_some()), "beside {} bytes", held.len());
}

#[test]
fn optional_memory_stays_out_of_the_spared_part_and_its_lack_is_no_refusal() {
    let share = MemoryBudget::new(800).fair_share().share(u64::MAX);
    let mut held = share.try_reserve(100).unwrap();
    assert_eq!(share.free_bytes(), 600);
    assert!(!held.grow_if_free_to(701) && held.grow_if_free_to(700));
    assert_eq!(share.refused_bytes(), 0);
}

#[test]
fn a_holder_that_grows_until_it_is_refused_leaves_room_for_small_requests() {
    let budget = MemoryBudget::new(64 * MIB).with_headroom();
    let mut keys = budget.share(64 * MIB).try_reserve(0).unwrap();
    while keys.try_grow_to(keys.bytes() + KIB) {}
    assert_eq!((keys.bytes(), budget.free_bytes()), (63 * MIB, 0));
    assert!(budget.fair_share().try_reserve(Reservation::SMALL_BYTES).is_some());
    assert!(budget.fair_share().try_reserve(Reservation::SMALL_BYTES + 1).is_none());
}
