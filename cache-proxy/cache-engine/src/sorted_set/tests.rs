use super::*;
use proptest::prelude::*;

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    /// Held against a plain sorted list.
    #[test]
    fn members_are_in_the_order_of_their_scores(changes in proptest::collection::vec((0u16..900, -5i8..5, any::<bool>()), 0..4000)) {
        let mut set = SortedSet::new(1);
        let mut plain: std::collections::BTreeMap<Vec<u8>, f64> = std::collections::BTreeMap::new();
        for (member, score, is_removed) in changes {
            let member = member.to_string().into_bytes();
            let score = f64::from(score);
            if is_removed {
                prop_assert_eq!(set.remove(&member), plain.remove(&member));
            } else {
                prop_assert_eq!(set.insert(&member, score), plain.insert(member, score));
            }
        }
        let mut want: Vec<(Vec<u8>, f64)> = plain.into_iter().collect();
        want.sort_by(|left, right| compare(left.1, &left.0, right.1, &right.0));
        let got: Vec<(Vec<u8>, f64)> = set.iter().map(|(member, score)| (member.to_vec(), score)).collect();
        prop_assert_eq!(&got, &want);
        for (rank, (member, _)) in want.iter().enumerate().step_by(17) {
            prop_assert_eq!(set.rank(member), Some(rank));
            let range: Vec<Vec<u8>> = set.range(rank, rank + 3).map(|(member, _)| member.to_vec()).collect();
            let wanted: Vec<Vec<u8>> = want.iter().skip(rank).take(3).map(|(member, _)| member.clone()).collect();
            prop_assert_eq!(range, wanted);
        }
    }
}
