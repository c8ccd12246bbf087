//! Entry point for fuzzing: no text may panic, hang, or have a result that no query may have.

use crate::{Alone, Engine, PromqlError, Query, Settings, Steps, Value};
use model::{Bucket, BucketLayout, NativeHistogram, ResetHint, Sample, SampleValue};
use model::{FoundSeries, LabelSet, QueryWatch, Samples, SeriesError, SeriesSelection, SeriesSource, is_stale};
use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicIsize, AtomicUsize, Ordering};

/// Reads any bytes as a query and evaluates it over a few series.
pub fn promql(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    for are_names_dropped_late in [false, true] {
        let settings = Settings { are_names_dropped_late, ..Settings::default() };
        match Query::parse(&text) {
            Ok(query) => evaluate(&query, &settings),
            Err(PromqlError::Text { position, message }) => {
                assert!(!message.is_empty(), "a mistake is said");
                assert!(position.is_none_or(|index| text.is_char_boundary(index.offset)), "{position:?} is no place");
            }
            Err(error) => panic!("reading evaluates nothing: {error:?}"),
        }
    }
}

fn evaluate(query: &Query, settings: &Settings) {
    let dataset = Dataset::new();
    let watch = WorkLimit::default();
    let engine = Engine { source: &dataset, watch: &watch, workers: &Alone, settings };
    if let Ok(result) = engine.instant(query, 400_000) {
        check(&result.value);
    }
    let watch = WorkLimit::default();
    let steps = Steps { first_ms: -60_000, last_ms: 600_000, step_ms: 70_000 };
    if let Ok(result) = (Engine { watch: &watch, ..engine }).range(query, steps) {
        check(&result.value);
    }
}

fn check(value: &Value) {
    let (labels, values): (Vec<&LabelSet>, Vec<f64>) = match value {
        Value::Scalar { value, .. } => (Vec::new(), vec![*value]),
        Value::Text { .. } => (Vec::new(), Vec::new()),
        Value::Vector(points) => points.iter().map(|point| (&point.labels, point.value)).unzip(),
        Value::Matrix(series) => {
            assert!(series.iter().all(|series| !series.samples.values.is_empty()), "a series has samples");
            let values = series.iter().flat_map(|series| series.samples.values.iter().copied());
            (series.iter().map(|series| &series.labels).collect(), values.collect())
        }
    };
    assert!(!values.iter().any(|value| is_stale(*value)), "a stale marker is no value");
    let different: HashSet<&LabelSet> = labels.iter().copied().collect();
    assert_eq!(different.len(), labels.len(), "labels tell series apart");
}

/// Two counters, a classic histogram, the info series of their source, and native histograms.
struct Dataset(Vec<(LabelSet, Samples)>);

impl Dataset {
    fn new() -> Dataset {
        let series: [(&[(&str, &str)], f64); 7] = [
            (&[("__name__", "a_total"), ("job", "x"), ("instance", "1")], 1.5),
            (&[("__name__", "a_total"), ("job", "x"), ("instance", "2")], 2.5),
            (&[("__name__", "b"), ("job", "x"), ("instance", "1")], -3.0),
            (&[("__name__", "h_bucket"), ("job", "x"), ("le", "0.1")], 1.0),
            (&[("__name__", "h_bucket"), ("job", "x"), ("le", "1")], 3.0),
            (&[("__name__", "h_bucket"), ("job", "x"), ("le", "+Inf")], 4.0),
            (&[("__name__", "target_info"), ("job", "x"), ("instance", "1"), ("v", "2")], 0.0),
        ];
        let series = series.map(|(pairs, slope)| {
            let labels = pairs.iter().map(|&(name, value)| (name.into(), value.into())).collect();
            let mut samples = Samples::default();
            for sample in (0..20u8).filter(|sample| *sample != 7) {
                let value = if sample == 13 { f64::NAN } else { slope * f64::from(sample % 11) };
                samples.push(i64::from(sample) * 30_000, value);
            }
            (LabelSet::new(labels), samples)
        });
        let native = ["counter", "delta", "custom", "mixed"].map(|kind| {
            let pairs = [("__name__", "h"), ("job", "x"), ("kind", kind)];
            (LabelSet::new(pairs.map(|(name, value)| (name.into(), value.into())).into()), native_samples(kind))
        });
        Dataset(series.into_iter().chain(native).collect())
    }
}

/// Histograms with resets, start times, the lowest and the highest scale, and buckets at the ends of the floats.
fn native_samples(kind: &str) -> Samples {
    let mut samples = Samples::default();
    for sample in 0..20u8 {
        let time_ms = i64::from(sample) * 30_000;
        let count = f64::from(1 + sample % 11);
        let (layout, indexes, reset_hint) = match (kind, sample % 4) {
            ("mixed", 0) => {
                samples.push(time_ms, if sample == 8 { model::STALE } else { count });
                continue;
            }
            ("mixed", 1) => (exponential(-10, 0.0), [-1, 1, 2], ResetHint::Gauge),
            ("mixed", 2) | ("custom", _) => {
                (BucketLayout::Custom([-1.0, f64::from(sample / 8)].into()), [0, 1, 2], ResetHint::Unknown)
            }
            ("delta", _) => (exponential(20, 0.0), [-1_074 << 20, sample.into(), 1_024 << 20], ResetHint::Delta),
            _ => (exponential(3 - i8::from(sample > 5), f64::from(sample / 9)), [9, 10, 30], ResetHint::NotReset),
        };
        let positive = indexes.map(|index| Bucket { index, count }).to_vec();
        let (negative, zero_count) =
            if matches!(layout, BucketLayout::Custom(_)) { (Vec::new(), 0.0) } else { (positive.clone(), count) };
        let sum = if sample == 13 { f64::NAN } else { count };
        let count = count * 3.0 + zero_count * 4.0;
        let histogram = Arc::new(NativeHistogram { reset_hint, layout, count, sum, zero_count, positive, negative });
        let start_ms = if kind == "delta" { time_ms - 45_000 } else { time_ms / 200_000 * 200_000 };
        samples.push_sample(Sample { time_ms, start_ms, value: SampleValue::Histogram(&histogram) });
    }
    samples
}

/// Builds an exponential bucket layout.
fn exponential(scale: i8, zero_threshold: f64) -> BucketLayout {
    BucketLayout::Exponential { scale, zero_threshold }
}

impl SeriesSource for Dataset {
    fn find(&self, selection: &SeriesSelection, _: &dyn QueryWatch) -> Result<Vec<FoundSeries>, SeriesError> {
        let mut found = Vec::new();
        for (position, (labels, _)) in (0..).zip(&self.0) {
            if selection.matchers.iter().all(|matcher| matcher.matches(labels.get(&matcher.name))) {
                found.push(FoundSeries { labels: labels.clone(), position });
            }
        }
        Ok(found)
    }

    fn read(
        &self,
        _: &SeriesSelection,
        series: &[FoundSeries],
        _: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        for (index, found) in series.iter().enumerate() {
            let position = usize::try_from(found.position).expect("places are counted from 0");
            each(index, &self.0[position].1)?;
        }
        Ok(())
    }
}

/// Ends a query that would keep the fuzzer waiting.
#[derive(Default)]
struct WorkLimit {
    worked: AtomicUsize,
    held: AtomicIsize,
}

impl QueryWatch for WorkLimit {
    fn worked(&self, samples: usize) -> Result<(), SeriesError> {
        match self.worked.fetch_add(samples, Ordering::Relaxed) {
            0..2_000_000 => Ok(()),
            _ => Err(SeriesError::Stopped("too much work".to_owned())),
        }
    }

    fn holds(&self, bytes: isize) -> Result<(), SeriesError> {
        match self.held.fetch_add(bytes, Ordering::Relaxed).saturating_add(bytes) {
            ..16_000_000 => Ok(()),
            _ => Err(SeriesError::Stopped("too much memory".to_owned())),
        }
    }
}
