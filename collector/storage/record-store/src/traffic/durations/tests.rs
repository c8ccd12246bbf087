use super::*;
use proptest::prelude::*;

fn durations_from_nanos(nanos: &[i64]) -> Durations {
    let mut durations = Durations::default();
    for nanos in nanos {
        durations.add(*nanos);
    }
    durations
}

#[test]
fn every_duration_of_a_bucket_is_within_half_a_per_cent_of_its_middle() {
    assert_eq!(duration_bucket(i64::MAX), BUCKETS - 1);
    for bucket in 0..BUCKETS {
        let last = i64::try_from(bucket_start(bucket + 1) - 1).unwrap_or(i64::MAX);
        for nanos in [i64::try_from(bucket_start(bucket)).unwrap(), last] {
            assert_eq!(duration_bucket(nanos), bucket, "{nanos}");
            assert!((bucket_middle(bucket) - nanos).abs() <= nanos / 200, "{nanos} became {}", bucket_middle(bucket));
        }
    }
}

#[test]
fn percentiles_are_those_of_all_that_was_counted() {
    assert_eq!(Durations::default().percentiles([50]), [None]);
    let (thirds, others): (Vec<i64>, Vec<i64>) = (1..=100).partition(|nanos| nanos % 3 == 0);
    let mut all = durations_from_nanos(&thirds);
    all.absorb(&durations_from_nanos(&others));
    assert_eq!((all.count(), all.percentiles([0, 50, 95, 100])), (100, [1, 50, 95, 100].map(Some)));
    all.add(-5);
    assert_eq!(all.percentiles([0]), [Some(0)]);
}

proptest! {
    #[test]
    fn counts_from_a_round_duration_are_exact_after_storing_and_removing(
        nanos in prop::collection::vec((0..40u32, 0..4_000i64).prop_map(|(shift, nanos)| nanos << shift), 0..1_200),
        removed in 0..600usize,
        from in (10..100i64, 0..12u32).prop_map(|(digits, zeros)| digits * 10i64.pow(zeros)),
    ) {
        let mut table = TableWriter::default();
        durations_from_nanos(&nanos).encode(&mut table);
        let mut read = Durations::default();
        prop_assert!(read.absorb_encoded(&mut TableReader(&table.0)).is_some());
        let (removed, kept) = nanos.split_at(removed.min(nanos.len()));
        for nanos in removed {
            read.remove(*nanos);
        }
        prop_assert_eq!(read.buckets(), durations_from_nanos(kept).buckets());
        prop_assert_eq!(read.count(), kept.len() as u64);
        prop_assert_eq!(read.count_from(from), kept.iter().filter(|nanos| **nanos >= from).count() as u64);
    }
}
