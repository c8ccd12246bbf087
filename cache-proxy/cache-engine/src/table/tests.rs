use super::*;

#[test]
fn a_scan_sees_every_entry_that_stays_while_others_come_and_go() {
    let mut table: Table<()> = Table::new(7);
    let name = |number: usize| format!("key:{number}").into_bytes();
    for number in 0..5_000 {
        assert!(table.insert(&name(number), ()).is_none());
    }
    let mut cursor = 0;
    let mut round = 0;
    let mut seen = std::collections::BTreeSet::new();
    loop {
        cursor = table.scan(cursor, 100, &mut |key, ()| {
            seen.insert(key.to_vec());
        });
        if cursor == 0 {
            break;
        }
        // Every tenth stays; nearly all others go, which packs the table.
        for number in (round * 400..(round + 1) * 400).filter(|number| number % 10 != 0) {
            table.remove(&name(number));
        }
        table.pack();
        round += 1;
        assert!(round < 200, "a scan ends");
    }
    assert!((0..5_000).step_by(10).all(|number| seen.contains(&name(number))));
    assert!((0..5_000).step_by(10).all(|number| table.contains(&name(number))));
}

#[test]
fn what_comes_and_goes_leaves_no_weight_behind() {
    let mut table: Table<Box<[u8]>> = Table::new(7);
    for round in 0..3 {
        for number in 0..500u32 {
            table.insert(&number.to_le_bytes(), vec![1; round * 100].into());
        }
    }
    assert!(table.bytes() > 500 * 200);
    for number in 0..500u32 {
        assert!(table.remove(&number.to_le_bytes()).is_some());
    }
    assert_eq!((table.len(), table.bytes()), (0, 0));
}
