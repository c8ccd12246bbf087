use super::*;

#[test]
fn who_holds_most_beyond_its_part_gives_way() {
    let shared = SharedMemory::new(MemoryBudget::new(1 << 30), 800, true);
    let mut large = shared.join();
    let mut small = shared.join();
    let mut new = shared.join();
    assert!(large.try_grow_to(600), "while there is room, one may take nearly all");
    assert!(small.try_grow_to(200));
    assert!(!large.try_grow_to(601), "it makes room among its own keys");
    assert!(new.try_grow_to(50), "a new one is served at once, on the overdraft");
    assert_eq!((large.debt(), small.debt()), (50, 0));
    large.shrink_to(550);
    assert_eq!(large.debt(), 0);
    assert!(!small.try_grow_to(300), "beyond its part, a third of all");
}

#[test]
fn all_together_never_hold_more_than_the_limit_and_the_overdraft() {
    let shared = SharedMemory::new(MemoryBudget::new(1 << 30), 800, true);
    let mut large = shared.join();
    assert!(large.try_grow_to(800));
    let mut others: Vec<Share> = (0..50).map(|_| shared.join()).collect();
    let served = others.iter_mut().filter_map(|other| other.try_grow_to(10).then_some(())).count();
    assert!(served > 5, "{served}");
    assert!(shared.keys.used_bytes() <= 900, "{}", shared.keys.used_bytes());
    drop(others);
    assert_eq!(shared.keys.used_bytes(), 800);
}
