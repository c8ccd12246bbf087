use super::EntryMap;
use proptest::prelude::*;

proptest! {
    #[test]
    fn the_map_answers_like_a_list_of_positions(
        positions in proptest::collection::btree_set(1u64..700, 0..120),
        forgotten in 0u64..700,
    ) {
        let mut map = EntryMap::default();
        for position in &positions {
            map.add(*position, 10);
        }
        map.forget_before(forgotten);
        prop_assert_eq!(map.entries(), positions.len() as u64);
        for wanted in forgotten..770 {
            prop_assert_eq!(map.first_from(wanted), positions.range(wanted..).next().copied());
            prop_assert_eq!(map.entries_before(wanted), positions.range(..wanted).count() as u64);
            prop_assert_eq!(map.bytes_from(wanted), 10 * positions.range(wanted..).count() as u64);
        }
    }
}
