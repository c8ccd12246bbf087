//! What many threads and equal selectors share, and what a query gives back.

use super::memory::{Memory, Patient, histogram};
use crate::rows::{size_of_histograms, size_of_labels};
use crate::{Alone, Engine, PromqlError, Query, Settings, Steps, Value, WorkerThreads};
use model::{FoundSeries, NAME_LABEL, QueryWatch, ResetHint, Samples, SeriesError, SeriesSelection, SeriesSource};
use std::sync::atomic::{AtomicIsize, AtomicUsize, Ordering};
use std::thread;

const STEPS: Steps = Steps { first_ms: 0, last_ms: 600_000, step_ms: 10_000 };

/// Series whose sums depend on the order of the additions, but for the last digits that a sum keeps.
fn many_series(count: u32) -> Memory {
    let mut memory = Memory::default();
    for number in 0..count {
        let values: Vec<f64> =
            (0..60).map(|sample| f64::from(number * 31 + sample) * 0.1 + 1e9 / f64::from(number + 1)).collect();
        let job = format!("job-{}", number % 3);
        memory.add(&[(NAME_LABEL, "x_total"), ("job", &job), ("instance", &number.to_string())], 10_000, &values);
    }
    memory
}

/// Counters `h` and deltas `d`, of two scales and with fractions in their counts, and a reset in each counter.
fn many_histograms(count: i32) -> Memory {
    let mut memory = Memory::default();
    for number in 0..count {
        let job = format!("job-{}", number % 3);
        let instance = number.to_string();
        for (name, hint) in [("h", ResetHint::Unknown), ("d", ResetHint::Delta)] {
            let samples = (0..20).map(|sample| {
                let grown = f64::from(1 + sample % 13) * (0.1 + 1e9 / f64::from(number + 1));
                histogram(if number % 50 == 49 { 2 } else { 3 }, hint, (0..4).map(|index| (number % 7 + index, grown)))
            });
            memory.add_histograms(&[(NAME_LABEL, name), ("job", &job), ("instance", &instance)], 30_000, samples);
        }
    }
    memory
}

struct Several(usize);

impl WorkerThreads for Several {
    fn together(&self, limit: usize, work: &(dyn Fn() + Sync)) {
        thread::scope(|scope| {
            for _ in 0..self.0.min(limit) {
                drop(scope.spawn(work));
            }
        });
    }
}

#[test]
fn a_result_does_not_depend_on_the_number_of_threads() {
    let floats = many_series(500);
    let histograms = many_histograms(200);
    let settings = Settings::default();
    let of_floats =
        ["sum by (job) (rate(x_total[1m]))", "avg(x_total)", "stddev by (job) (x_total)", "topk(3, x_total)"];
    let of_histograms = ["histogram_quantile(0.9, sum by (job) (rate(h[2m])))", "avg(increase(d[2m]))"];
    let queries =
        of_floats.map(|text| (text, &floats)).into_iter().chain(of_histograms.map(|text| (text, &histograms)));
    for (text, memory) in queries {
        let query = Query::parse(text).unwrap();
        let results = [&Alone as &dyn WorkerThreads, &Several(2), &Several(7)].map(|workers| {
            let engine = Engine { source: memory, watch: &Patient, workers, settings: &settings };
            // As text, because the NaN in place of a histogram is not equal to itself.
            format!("{:?}", engine.range(&query, STEPS).unwrap().value)
        });
        assert_eq!(results[0], results[1], "{text}");
        assert_eq!(results[0], results[2], "{text}");
    }
}

#[track_caller]
fn reads(text: &str, want: usize) {
    let memory = many_series(1);
    memory.range(text, STEPS, &Settings::default()).unwrap();
    assert_eq!(memory.reads.load(Ordering::Relaxed), want, "{text}");
}

#[test]
fn equal_selectors_are_read_once() {
    reads("rate(x_total[1m]) / rate(x_total[2m])", 1);
    reads("x_total > 5 and x_total < 10 or max_over_time(x_total[1m])", 1);
    reads("rate(x_total[1m]) / rate(x_total{job=\"job-0\"}[1m])", 2);
    // A week between them would be read for nothing.
    reads("x_total - x_total offset 1w", 2);
}

/// A few series show that all of them are too much to keep, so each selector reads for itself.
#[test]
fn series_that_are_too_much_to_keep_are_not_read_for_nothing() {
    let memory = many_series(100);
    let settings = Settings { samples_max: 20_000, ..Settings::default() };
    memory.range("sum(rate(x_total[1m])) / sum(increase(x_total[1m]))", STEPS, &settings).unwrap();
    assert_eq!(memory.reads.load(Ordering::Relaxed), 100 + 100 + 8);
}

#[test]
fn equal_selectors_have_the_results_that_they_have_alone() {
    let memory = many_series(5);
    let value = |text: &str| memory.range(text, STEPS, &Settings::default()).unwrap().value;
    assert_eq!(
        value("increase(x_total[3m]) + 0 * x_total"),
        value("increase(x_total[3m]) + 0 * (x_total or vector(1))")
    );
    let Value::Matrix(series) = value("rate(x_total[1m]) == rate(x_total[1m] offset 0s)") else { panic!("no matrix") };
    assert_eq!(series.len(), 5);
}

/// A source that charges a mebibyte for each sample, and notes the most that it has passed on at once.
struct Heavy(Memory, AtomicUsize);

impl SeriesSource for Heavy {
    fn find(&self, selection: &SeriesSelection, watch: &dyn QueryWatch) -> Result<Vec<FoundSeries>, SeriesError> {
        self.0.find(selection, watch)
    }

    fn read(
        &self,
        selection: &SeriesSelection,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        self.0.read(selection, series, watch, &mut |index, samples| {
            for _ in &samples.times_ms {
                watch.holds(1 << 20)?;
            }
            self.1.fetch_max(samples.times_ms.len(), Ordering::Relaxed);
            each(index, samples)?;
            samples.times_ms.iter().try_for_each(|_| watch.holds(-(1 << 20)))
        })
    }
}

#[test]
fn large_series_are_read_in_slices_with_the_same_results() {
    let mut memory = many_histograms(3);
    for (bound, length) in [("1", 5), ("2", 20), ("+Inf", 20)] {
        let values: Vec<f64> = (0..length).map(|sample| f64::from(sample % 7)).collect();
        memory.add(&[(NAME_LABEL, "c_bucket"), ("le", bound)], 30_000, &values);
    }
    let heavy = Heavy(memory, AtomicUsize::new(0));
    let settings = Settings { lookback_ms: 40_000, ..Settings::default() };
    for text in [
        "h",
        "resets(h[70s] offset 1m)",
        "histogram_count(increase(d[1m])) / histogram_sum(increase(d[1m]))",
        "rate(c_bucket[70s])",
        "increase(c_bucket[20s] anchored)",
        "quantile_over_time(time() / 600, c_bucket[1m])",
        "max_over_time(c_bucket[5m:20s])",
    ] {
        let query = Query::parse(text).unwrap();
        let [whole, sliced] = [&heavy.0 as &dyn SeriesSource, &heavy].map(|source| {
            let watch = Strict { held: AtomicIsize::new(0), worked: AtomicUsize::new(0), worked_max: usize::MAX };
            let engine = Engine { source, watch: &watch, workers: &Alone, settings: &settings };
            let value = engine.range(&query, STEPS).unwrap().value;
            assert!(watch.held.into_inner() < 1 << 20, "{text}");
            format!("{value:?}")
        });
        assert_eq!(whole, sliced, "{text}");
        assert!((1..=8).contains(&heavy.1.swap(0, Ordering::Relaxed)), "{text}");
    }
}

/// Tracks the memory held, and stops a query that does too much work.
struct Strict {
    held: AtomicIsize,
    worked: AtomicUsize,
    worked_max: usize,
}

impl QueryWatch for Strict {
    fn worked(&self, samples: usize) -> Result<(), SeriesError> {
        let worked = self.worked.fetch_add(samples, Ordering::Relaxed) + samples;
        if worked > self.worked_max { Err(SeriesError::Stopped("the query took too long".to_owned())) } else { Ok(()) }
    }

    fn holds(&self, bytes: isize) -> Result<(), SeriesError> {
        let before = self.held.fetch_add(bytes, Ordering::Relaxed);
        assert!(before + bytes >= 0, "more was given back than held");
        Ok(())
    }
}

fn strict(worked_max: usize) -> Strict {
    Strict { held: AtomicIsize::new(0), worked: AtomicUsize::new(0), worked_max }
}

#[test]
fn a_query_holds_its_result_and_nothing_else_when_it_is_done() {
    let mut memory = many_series(200);
    memory.series.splice(..0, many_histograms(70).series);
    let settings = Settings::default();
    let queries = [
        "x_total",
        "sum by (job) (rate(x_total[1m]))",
        "sum(rate({__name__=~\"x.*\"}[1m]))",
        "avg(x_total) by (instance) + on(instance) group_right x_total",
        "x_total and on(job) topk(1, x_total) or x_total unless x_total",
        "topk(2, x_total) + x_total",
        "quantile(0.5, x_total)",
        "count_values(\"v\", x_total > 1e8)",
        "limitk(3, x_total)",
        "absent(x_total) or absent(y)",
        "label_replace(x_total, \"a\", \"b\", \"job\", \".*\")",
        "max_over_time(sum(x_total)[1m:10s])",
        "rate(x_total[1m]) / increase(x_total[1m])",
        "info(x_total)",
        "sum(x_total @ 60)",
        "-h or d @ 60",
        "sum by (job) (rate(h[2m])) / 2 + avg by (job) (increase(d[2m]))",
        "histogram_quantile(0.9, rate(h[2m])) * histogram_count(rate(h[2m]))",
        "sum_over_time(d[2m:20s])",
        "topk(1, h) or max(d) or sort(h) or sum by (job) ({job=~\".+\"})",
        "label_replace(h == h, \"a\", \"b\", \"job\", \".*\")",
        "info(h)",
    ];
    for text in queries {
        let watch = strict(usize::MAX);
        let engine = Engine { source: &memory, watch: &watch, workers: &Alone, settings: &settings };
        let result = engine.range(&Query::parse(text).unwrap(), STEPS).unwrap();
        let Value::Matrix(series) = result.value else { panic!("no matrix") };
        let size = |series: &crate::Series| {
            16 * series.samples.values.len()
                + 8 * size_of_histograms(&series.samples.histograms)
                + size_of_labels(&series.labels)
        };
        let held = usize::try_from(watch.held.into_inner()).unwrap();
        assert_eq!(held, series.iter().map(size).sum::<usize>(), "{text}");
    }
}

#[test]
fn the_work_of_a_rate_of_histograms_does_not_grow_with_its_range() {
    let mut memory = Memory::default();
    for (name, hint) in [("h", ResetHint::Unknown), ("d", ResetHint::Delta)] {
        let samples =
            (0..600).map(|sample| histogram(3, hint, (0..100).map(|index| (index, f64::from(1 + sample % 50)))));
        memory.add_histograms(&[(NAME_LABEL, name)], 1_000, samples);
    }
    let settings = Settings::default();
    let steps = Steps { step_ms: 1_000, ..STEPS };
    for text in ["rate(h[5m])", "rate(d[5m])", "sum_over_time(d[5m])"] {
        // Twenty passes over each sample; a range has up to 300 of them.
        let watch = strict(20 * 600 * 100);
        let engine = Engine { source: &memory, watch: &watch, workers: &Alone, settings: &settings };
        engine.range(&Query::parse(text).unwrap(), steps).unwrap();
    }
}

#[test]
fn a_query_that_takes_too_long_is_ended_with_the_reason() {
    let memory = many_series(200);
    let settings = Settings::default();
    for text in ["sum(x_total)", "quantile_over_time(0.5, x_total[5m])", "x_total + x_total"] {
        let watch = strict(1_000);
        let engine = Engine { source: &memory, watch: &watch, workers: &Several(2), settings: &settings };
        let error = engine.range(&Query::parse(text).unwrap(), STEPS).unwrap_err();
        assert!(
            matches!(&error, PromqlError::Stopped(reason) if reason == "the query took too long"),
            "{text}: {error:?}"
        );
    }
}
