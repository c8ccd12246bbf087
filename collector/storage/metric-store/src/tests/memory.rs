//! What series take in memory.

use super::*;
use testkit::allocation::{CountingAllocator, measure};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

fn many(number: usize) -> LabelSet {
    labels(&[
        ("__name__", &format!("service_metric_{:02}_total", number % 100)),
        ("cluster", "eu-1"),
        ("container", "main"),
        ("instance", &format!("10.0.0.{}:9100", number / 100)),
        ("job", &format!("job-{}", number % 7)),
        ("namespace", &format!("team-{}", number % 11)),
        ("node", &format!("node-{}", number / 300)),
        ("pod", &format!("service-{:08x}", number / 100)),
        ("service", &format!("service-{}", number % 40)),
        ("version", "1.42.0"),
    ])
}

/// The goal is 1,024 bytes at 100,000 series; here are fewer, and forty samples each, which is what comes between two seals.
#[test]
fn a_series_with_ten_labels_takes_less_than_a_kilobyte() {
    const SERIES: usize = 20_000;
    let disk = FaultyDisk::new(1);
    let store = open(&disk).unwrap();
    let ((), taken) = measure(|| {
        for number in 0..SERIES {
            let labels = many(number);
            store.write(TENANTS[0], |sink| {
                let series = sink.series(&labels).unwrap();
                for step in 0..40i32 {
                    let value = f64::from(step * i32::try_from(number % 90).unwrap()) / 4.0;
                    sink.append(series, 1_700_000_000_000 + i64::from(step) * 15_000, value);
                }
            });
        }
    });
    let stats = store.head_stats();
    let held = taken.held_bytes / SERIES as u64;
    let told = stats.bytes / SERIES as u64;
    assert!(held < 800, "{held} bytes a series");
    assert!(told.abs_diff(held) < held / 5, "{told} bytes are told where {held} are held");
    assert_eq!(stats.uncharged_bytes, 0);
}

#[test]
fn without_room_in_memory_new_series_are_refused_and_samples_are_taken() {
    let disk = FaultyDisk::new(1);
    let budget = MemoryBudget::new(40_000);
    let store = MetricStore::open(Arc::new(disk), Path::new(DIR), SETTINGS, &budget).unwrap();
    let known = store.write(TENANTS[0], |sink| {
        let known: Vec<_> = (0..1_000).map_while(|number| sink.series(&many(number))).collect();
        assert!(known.len() > 10 && known.len() < 1_000, "{}", known.len());
        known
    });
    assert_eq!(store.refused_series(), 1);
    store.write(TENANTS[0], |sink| {
        for series in &known {
            for step in 0..10_000 {
                assert!(sink.append(*series, step * 1_000, 0.1 + 0.2));
            }
        }
    });
    assert!(store.head_stats().uncharged_bytes > 0);
    assert_eq!(store.head_stats().samples, known.len() as u64 * 10_000);
}

#[test]
fn seals_and_merges_reserve_about_what_they_allocate() {
    let dir = tempfile::tempdir().unwrap();
    let budget = MemoryBudget::new(GIB);
    let settings = MetricStoreSettings::default().fit_into(8 << 20);
    let store = MetricStore::open(Arc::new(basics::OsDisk), dir.path(), settings, &budget).unwrap();
    let is_close = |allocated: u64, reserved: u64| allocated <= reserved * 5 / 4 && reserved <= allocated * 3;
    for round in 0..4i32 {
        store.write(TENANTS[0], |sink| {
            for number in 0..3_000 {
                let series = sink.series(&many(number)).unwrap();
                for step in round * 40..(round + 1) * 40 {
                    sink.append(series, i64::from(step) * 15_000, f64::from(step) * number as f64);
                }
            }
        });
        let reserved = store.seal_memory_bytes();
        assert!(store.freeze(u64::from(round.unsigned_abs()) + 1, Vec::new));
        let allocated = measure(|| store.seal().unwrap()).1.peak_bytes;
        assert!(is_close(allocated, reserved), "a seal allocates {allocated} bytes and reserves {reserved}");
    }
    let before = budget.used_bytes();
    let reserved = std::cell::Cell::new(0);
    let note_reserved = || {
        reserved.set(budget.used_bytes() - before);
        false
    };
    let allocated = measure(|| store.lifecycle().merge(LATER, &note_reserved)).1.peak_bytes;
    let reserved = reserved.get();
    assert!(is_close(allocated, reserved), "a merge allocates {allocated} bytes and reserves {reserved}");
}

mod suite_proofs {
    use super::*;

    /// One series of the largest histograms, several times as large as a slice once it is unpacked.
    #[test]
    #[ignore = "suite proofs"]
    fn large_histograms_are_sealed_and_merged_in_slices_and_a_query_ends_at_its_limit() {
        const EACH: i32 = 300;
        let dir = tempfile::tempdir().unwrap();
        let budget = MemoryBudget::new(GIB);
        let settings = MetricStoreSettings::default().fit_into(32 << 20);
        let store = MetricStore::open(Arc::new(basics::OsDisk), dir.path(), settings, &budget).unwrap();
        let at = |step: i32| Arc::new(histograms::histogram(ResetHint::Unknown, &vec![f64::from(step + 1); 4_096]));
        let ask = |first_ms, last_ms| {
            let snapshot = store.snapshot(TENANTS[0]);
            let watch = histograms::LimitedWatch(8 << 20, 0.into());
            let selection = SeriesSelection { first_ms, last_ms, ..all_time() };
            let mut read = Vec::new();
            let (ended, taken) = measure(|| {
                snapshot.read(&selection, &snapshot.find(&selection, &watch)?, &watch, &mut |_, samples| {
                    read.extend(samples.histograms.iter().flatten().cloned());
                    Ok(())
                })
            });
            assert!(taken.peak_bytes < 13 << 20, "a query allocates {} bytes", taken.peak_bytes);
            ended.map(|()| read)
        };
        // The second part has the times between those of the first.
        for round in 0..2 {
            let ((), taken) = measure(|| {
                store.write(TENANTS[0], |sink| {
                    let series = sink.series(&many(0)).unwrap();
                    for step in (0..EACH).rev().map(|step| step * 2 + round) {
                        let value = SampleValue::Histogram(&at(step));
                        sink.append_sample(series, Sample { time_ms: step.into(), start_ms: 0, value });
                    }
                });
            });
            assert!(taken.held_bytes < 2 << 20 && taken.held_bytes < store.head_stats().bytes + 4_096);
            assert!(matches!(ask(0, DAY_MS), Err(SeriesError::Stopped(_))));
            let reserved = store.seal_memory_bytes();
            assert!(store.freeze(u64::from(round.unsigned_abs()) + 1, Vec::new));
            let allocated = measure(|| store.seal().unwrap()).1.peak_bytes;
            assert!(allocated <= reserved, "a seal allocates {allocated} bytes and reserves {reserved}");
        }
        let before = budget.used_bytes();
        let reserved = std::cell::Cell::new(0);
        let note_reserved = || {
            reserved.set(budget.used_bytes() - before);
            false
        };
        let allocated = measure(|| store.lifecycle().merge(LATER, &note_reserved)).1.peak_bytes;
        assert!(allocated <= reserved.get(), "a merge allocates {allocated} bytes and reserves {}", reserved.get());
        assert_eq!((store.lifecycle().part_stats().parts, store.lifecycle().part_stats().records), (1, 600));
        assert!(matches!(ask(0, DAY_MS), Err(SeriesError::Stopped(_))));
        assert_eq!(ask(50, 89).unwrap(), (50..90).map(at).collect::<Vec<_>>());
    }
}
