use super::*;

const LIMIT: Load = Load { count: 1_000, bytes: 64 << 20 };

/// Fills the pool from one partition, and returns how many messages it took.
fn fill(shares: &mut Shares, index: usize, bytes: u64) -> u64 {
    let mut count = 0;
    while shares.capacity().is_some() {
        shares.add(index, bytes);
        count += 1;
    }
    count
}

#[test]
fn each_partition_gets_room_while_the_others_are_stalled() {
    for (partition_count, bytes) in [(2, 0), (7, 100), (4, 500_000), (6, 500_000), (8, 500_000), (200, 1_000)] {
        let mut shares = Shares::new(LIMIT);
        shares.assign(partition_count);
        let mut total = 0;
        for index in 0..partition_count {
            let count = fill(&mut shares, index, bytes);
            assert!(count > 0, "partition {index} of {partition_count}");
            assert_eq!(shares.review(Demand::Starved), [index]);
            total += count;
        }
        assert!(total <= 3 * LIMIT.count && total * bytes <= LIMIT.bytes, "{total} of {bytes} bytes");
    }
}

#[test]
fn a_partition_is_paused_only_while_consumers_wait_for_it() {
    let mut shares = Shares::new(LIMIT);
    shares.assign(2);
    assert_eq!(fill(&mut shares, 0, 1), 1_000);
    for (settled_count, demand, paused) in [(600, Demand::Starved, 0), (5, Demand::Met, 0), (5, Demand::Starved, 1)] {
        for _ in 0..settled_count {
            shares.settle(0, 1);
        }
        fill(&mut shares, 0, 1);
        assert_eq!(shares.review(demand).len(), paused);
    }
    for _ in 0..100 {
        assert!(shares.resume().is_empty());
        shares.settle(0, 1);
    }
    assert_eq!(shares.resume(), [0]);
}

#[test]
fn a_session_without_memory_pauses_everything_until_it_has_some() {
    let mut shares = Shares::new(LIMIT);
    shares.assign(2);
    shares.add(0, 1);
    shares.review(Demand::OutOfMemory);
    assert!(shares.are_all_paused());
    assert_eq!(shares.resume(), [0, 1]);
}
