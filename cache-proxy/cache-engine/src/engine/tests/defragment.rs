//! Defragmentation moves values of every kind and changes none. That the pages return to the system is tested end to end.

use super::*;

/// Runs one round, with a command between any two steps, and returns the bytes that it moved.
fn round(table: &mut Table, between: &str) -> u64 {
    let mut defragmenter = Defragmenter::default();
    let mut walk = |defragmenter: &mut Defragmenter| {
        let mut progress = Progress::default();
        while !table.engine.defragment(defragmenter, &mut progress) {
            table.say(1, between);
        }
    };
    walk(&mut defragmenter);
    if defragmenter.begin_moving() {
        walk(&mut defragmenter);
    }
    defragmenter.moved_bytes()
}

#[test]
fn a_round_moves_the_values_in_sparse_pages_and_changes_neither_contents_nor_weights() {
    let value = "x".repeat(2_000);
    for (write, read) in [
        ("set KEY VALUE", "get KEY"),
        ("hset KEY a VALUE b 1", "hgetall KEY"),
        ("rpush KEY a VALUE", "lrange KEY 0 -1"),
        ("sadd KEY VALUE", "smembers KEY"),
        ("zadd KEY 1 VALUE 2 b", "zrange KEY 0 -1 withscores"),
        ("xadd KEY 1-1 a VALUE", "xrange KEY - +"),
    ] {
        let mut table = Table::new(1 << 30);
        let say_to = |table: &mut Table, line: &str, keys: &mut dyn Iterator<Item = usize>| -> Vec<String> {
            keys.map(|key| table.say(1, &line.replace("KEY", &key.to_string()).replace("VALUE", &value))).collect()
        };
        say_to(&mut table, write, &mut (0..4_000));
        assert!(table.engine.take_freed_bytes() < 100_000, "{write}: nothing was replaced");
        say_to(&mut table, "del KEY", &mut (0..4_000).filter(|key| key % 10 != 0));
        assert!(table.engine.take_freed_bytes() > 7_000_000, "{write}");
        let before = (say_to(&mut table, read, &mut (0..4_000).step_by(10)), table.engine.counts().bytes);
        assert!(round(&mut table, "exists 0") > 0, "{write}");
        assert!(
            before == (say_to(&mut table, read, &mut (0..4_000).step_by(10)), table.engine.counts().bytes),
            "{write}"
        );
        say_to(&mut table, "del KEY", &mut (0..4_000).step_by(10));
        assert_eq!(table.engine.counts().bytes, 0, "{write}");
    }
}

#[test]
fn a_large_collection_takes_several_steps_and_may_change_between_them() {
    let mut table = Table::new(1 << 30);
    let elements = " element".repeat(crate::limits::DEFRAGMENT_STEP_EFFORT);
    table.say(1, &format!("rpush jobs{elements}"));
    assert!(!table.engine.defragment(&mut Defragmenter::default(), &mut Progress::default()));
    round(&mut table, "ltrim jobs 0 9");
    assert_eq!(table.say(1, "llen jobs"), ":10");
}
