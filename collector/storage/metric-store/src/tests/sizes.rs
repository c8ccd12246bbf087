//! What histograms take on disk.

use super::*;
use model::{SeriesSink, exponential_bound, exponential_index};
use std::collections::BTreeSet;
use std::f64::consts::TAU;

const SCALE: i8 = 5;
const STEPS: i64 = 480;
/// Enough that the fixed size of a part counts little.
const SERIES: usize = 8;

/// The counts of latencies by bucket, and their sum.
type Interval = (BTreeMap<i32, f64>, f64);

/// Log-normal latencies, about `requests` in each interval of 15 seconds.
fn intervals(seed: usize, requests: usize) -> Vec<Interval> {
    let mut state = 0x9e37_79b9_7f4a_7c15_u64.wrapping_mul(seed as u64 + 1);
    let mut uniform = move || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        ((state >> 11) + 1) as f64 / (1u64 << 53) as f64
    };
    (0..STEPS)
        .map(|_| {
            let mut counts = BTreeMap::new();
            let mut sum = 0.0;
            for _ in 0..2 * requests {
                let seconds = 0.09 * (0.6 * (-2.0 * uniform().ln()).sqrt() * (TAU * uniform()).cos()).exp();
                if uniform() < 0.5 {
                    *counts.entry(exponential_index(seconds, SCALE)).or_default() += 1.0;
                    sum += seconds;
                }
            }
            (counts, sum)
        })
        .collect()
}

/// The size of a part with what `write` makes of each series.
fn measure_bytes(all: &[Vec<Interval>], write: impl Fn(&mut dyn SeriesSink, &str, &[Interval])) -> f64 {
    let disk = Arc::new(FaultyDisk::new(1));
    let settings = MetricStoreSettings::default();
    let store = MetricStore::open(disk, Path::new(DIR), settings, &MemoryBudget::new(GIB)).unwrap();
    for (number, intervals) in all.iter().enumerate() {
        store.write(TENANTS[0], |sink| write(sink, &format!("/{number}"), intervals));
    }
    seal(&store, &[Request::default()]).unwrap();
    store.lifecycle().part_stats().file_bytes as f64
}

fn write_native(sink: &mut dyn SeriesSink, route: &str, intervals: &[Interval], reset_hint: ResetHint) {
    let series = sink.series(&labels(&[("__name__", "latency"), ("route", route)])).unwrap();
    let layout = BucketLayout::Exponential { scale: SCALE, zero_threshold: 0.0 };
    let mut total = NativeHistogram { reset_hint, layout, ..NativeHistogram::default() };
    let mut start_ms = 1;
    for (step, (counts, sum)) in (1..).zip(intervals) {
        let positive = counts.iter().map(|(index, count)| Bucket { index: *index, count: *count }).collect();
        total.add(&NativeHistogram { count: counts.values().sum(), sum: *sum, positive, ..total.emptied() }).unwrap();
        let time_ms = step * 15_000;
        let value = SampleValue::Histogram(&Arc::new(total.clone()));
        sink.append_sample(series, Sample { time_ms, start_ms, value });
        if reset_hint == ResetHint::Delta {
            total = total.emptied();
            start_ms = time_ms;
        }
    }
}

fn write_classic(sink: &mut dyn SeriesSink, route: &str, intervals: &[Interval], indexes: &BTreeSet<i32>) {
    let mut write = |name: &str, bound: &str, increases: &[f64]| {
        let series = sink.series(&labels(&[("__name__", name), ("le", bound), ("route", route)])).unwrap();
        let mut total = 0.0;
        for (step, increase) in (1..).zip(increases) {
            total += increase;
            sink.append(series, step * 15_000, total);
        }
    };
    write("latency_sum", "", &intervals.iter().map(|(_, sum)| *sum).collect::<Vec<_>>());
    let mut up_to = vec![0.0; intervals.len()];
    for index in indexes {
        for (up_to, (counts, _)) in up_to.iter_mut().zip(intervals) {
            *up_to += counts.get(index).unwrap_or(&0.0);
        }
        write("latency_bucket", &format!("{:.6}", exponential_bound(*index, SCALE)), &up_to);
    }
}

mod suite_proofs {
    use super::*;

    #[test]
    #[ignore = "suite proofs"]
    fn a_native_histogram_takes_at_most_35_percent_of_its_classic_buckets() {
        for requests in [15, 150] {
            let all: Vec<Vec<Interval>> = (0..SERIES).map(|seed| intervals(seed, requests)).collect();
            // The classic series of one histogram share their bounds.
            let indexes = all.iter().flatten().flat_map(|(counts, _)| counts.keys()).copied().collect();
            let classic = measure_bytes(&all, |sink, route, intervals| write_classic(sink, route, intervals, &indexes));
            for hint in [ResetHint::Unknown, ResetHint::Delta] {
                let native = measure_bytes(&all, |sink, route, intervals| write_native(sink, route, intervals, hint));
                assert!(native / classic <= 0.35, "{requests} requests, {hint:?}: {native} bytes for {classic}");
            }
        }
    }
}
