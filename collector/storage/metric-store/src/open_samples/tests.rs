use super::*;
use proptest::prelude::*;
use std::collections::BTreeMap;
use testkit::random_cases::cases;

fn unpacked(samples: &[(i64, u64)]) -> Vec<(i64, u64)> {
    let mut open = OpenSamples::new();
    let mut all = Vec::new();
    for (time, bits) in samples {
        open.push(Sample::float(*time, f64::from_bits(*bits)));
    }
    let unpacked = open.unpack(i64::MIN, i64::MAX, &mut Samples::floats(vec![-7], vec![0.5]), &mut |slice| {
        all.extend(slice.times_ms.iter().copied().zip(slice.values.iter().map(|value| value.to_bits())));
        Ok::<(), ()>(())
    });
    unpacked.map(|()| all).unwrap()
}

fn value() -> impl Strategy<Value = u64> {
    prop_oneof![
        4 => (-1_000_000i64..1_000_000, 0u8..4).prop_map(|(number, exponent)| unscaled(number, exponent).to_bits()),
        1 => any::<u64>(),
        1 => Just(model::STALE.to_bits()),
        1 => Just((-0.0f64).to_bits()),
        1 => Just(f64::INFINITY.to_bits()),
    ]
}

proptest! {
    #![proptest_config(cases(256))]

    #[test]
    fn all_bits_come_back_in_the_order_of_time_and_the_last_of_each_time_counts(
        samples in prop::collection::vec((prop_oneof![5 => 0i64..100, 1 => any::<i64>()], value()), 1..60),
    ) {
        let wanted: BTreeMap<i64, u64> = samples.iter().copied().collect();
        prop_assert_eq!(unpacked(&samples), wanted.into_iter().collect::<Vec<_>>());
    }
}

#[test]
fn a_sample_of_a_regular_series_takes_two_bytes_or_less() {
    let mut open = OpenSamples::new();
    for index in 0..1_000i32 {
        open.push(Sample::float(1_700_000_000_000 + i64::from(index) * 15_000, 20.25 + f64::from(index % 3) / 4.0));
    }
    assert!(open.bytes.len() < 2_050, "{} bytes", open.bytes.len());
    assert_eq!(size_of::<OpenSamples>(), 80, "each series with a sample takes it");
}

#[test]
fn ranges_in_ascending_order_have_all_their_samples_however_late_those_came() {
    for lateness in [0, 3, 70, 1_000] {
        let mut open = OpenSamples::new();
        for number in 0..1_000 {
            let time_ms = number - if number % 7 == 0 { lateness } else { 0 };
            open.push(Sample { time_ms, start_ms: 0, value: SampleValue::Float(number as f64) });
        }
        let mut ranges = open.ranges();
        ranges.measure_lateness();
        for first_ms in (-1_000..1_000).step_by(50) {
            let mut found = Samples::default();
            let mut want = Samples::default();
            ranges.unpack::<()>(first_ms, first_ms + 49, &mut found, &mut |_| Ok(())).unwrap();
            open.unpack::<()>(first_ms, first_ms + 49, &mut want, &mut |_| Ok(())).unwrap();
            assert_eq!((found.times_ms, found.values), (want.times_ms, want.values), "{lateness} {first_ms}");
        }
    }
}
