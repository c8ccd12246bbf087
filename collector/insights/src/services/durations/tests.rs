use super::*;

#[test]
fn a_bucket_holds_its_middle_and_numbers_within_half_a_per_cent_of_it() {
    for nanos in (0..300).chain((8..63).flat_map(|bits| [1 << bits, (1 << bits) + 1, (1 << (bits + 1)) - 1])) {
        let middle = middle_of(bucket_of(nanos));
        assert_eq!(bucket_of(middle), bucket_of(nanos), "{nanos}");
        assert!(middle.abs_diff(nanos) <= nanos / 200, "{nanos} became {middle}");
    }
    assert!(bucket_of(u64::MAX) < 8_000);
}

#[test]
fn quantiles_are_those_of_all_that_was_counted() {
    let (mut left, mut right) = (Durations::default(), Durations::default());
    assert_eq!(left.quantile(0.5), None);
    for nanos in 1..=100 {
        if nanos % 3 == 0 {
            left.add(nanos)
        } else {
            right.add(nanos)
        };
    }
    left.absorb(&right);
    assert_eq!((left.count(), left.quantile(0.5), left.quantile(0.95)), (100, Some(50), Some(95)));
    assert_eq!((left.quantile(0.0), left.quantile(1.0)), (Some(1), Some(100)));
    left.add(-5);
    assert_eq!(left.quantile(0.0), Some(0));
}
