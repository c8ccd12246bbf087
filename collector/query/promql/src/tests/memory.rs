//! Series in memory, for tests.

use crate::{Alone, Engine, PromqlError, Query, QueryOutput, Settings, Steps};
use model::{Bucket, BucketLayout, NativeHistogram, ResetHint, Sample, SampleValue};
use model::{FoundSeries, LabelSet, QueryWatch, Samples, SeriesError, SeriesSelection, SeriesSource, StepWindows};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

#[derive(Default)]
pub(super) struct Memory {
    pub(super) series: Vec<(LabelSet, Samples)>,
    /// How often series were read.
    pub(super) reads: AtomicUsize,
}

/// Nothing is too much.
pub(crate) struct Patient;

impl QueryWatch for Patient {
    fn worked(&self, _samples: usize) -> Result<(), SeriesError> {
        Ok(())
    }

    fn holds(&self, _bytes: isize) -> Result<(), SeriesError> {
        Ok(())
    }
}

pub(super) fn labels(pairs: &[(&str, &str)]) -> LabelSet {
    LabelSet::new(pairs.iter().map(|&(name, value)| (Arc::from(name), Arc::from(value))).collect())
}

/// An exponential histogram with these indexes and counts.
pub(super) fn histogram(
    scale: i8,
    reset_hint: ResetHint,
    buckets: impl Iterator<Item = (i32, f64)>,
) -> NativeHistogram {
    let positive: Vec<Bucket> = buckets.map(|(index, count)| Bucket { index, count }).collect();
    let count = positive.iter().map(|bucket| bucket.count).sum();
    let layout = BucketLayout::Exponential { scale, zero_threshold: 0.0 };
    NativeHistogram { reset_hint, layout, count, sum: count * 1.5, positive, ..NativeHistogram::default() }
}

impl Memory {
    /// Like `add`, for histograms.
    pub(super) fn add_histograms(
        &mut self,
        pairs: &[(&str, &str)],
        interval_ms: i64,
        histograms: impl Iterator<Item = NativeHistogram>,
    ) {
        let mut samples = Samples::default();
        for (index, histogram) in (0..).zip(histograms.map(Arc::new)) {
            samples.push_sample(Sample {
                time_ms: index * interval_ms,
                start_ms: 0,
                value: SampleValue::Histogram(&histogram),
            });
        }
        self.series.push((labels(pairs), samples));
        self.series.sort_by(|left, right| left.0.cmp(&right.0));
    }

    /// One series with a value each `interval_ms` from 0 on.
    pub(super) fn add(&mut self, pairs: &[(&str, &str)], interval_ms: i64, values: &[f64]) {
        let times_ms = (0..).map(|index| index * interval_ms).take(values.len()).collect();
        self.series.push((labels(pairs), Samples::floats(times_ms, values.to_vec())));
        self.series.sort_by(|left, right| left.0.cmp(&right.0));
    }

    pub(super) fn engine<'a>(&'a self, settings: &'a Settings) -> Engine<'a> {
        Engine { source: self, watch: &Patient, workers: &Alone, settings }
    }

    pub(super) fn instant(&self, text: &str, time_ms: i64, settings: &Settings) -> Result<QueryOutput, PromqlError> {
        self.engine(settings).instant(&Query::parse(text)?, time_ms)
    }

    pub(super) fn range(&self, text: &str, steps: Steps, settings: &Settings) -> Result<QueryOutput, PromqlError> {
        self.engine(settings).range(&Query::parse(text)?, steps)
    }
}

impl SeriesSource for Memory {
    fn find(&self, selection: &SeriesSelection, _watch: &dyn QueryWatch) -> Result<Vec<FoundSeries>, SeriesError> {
        let fits =
            |labels: &LabelSet| selection.matchers.iter().all(|matcher| matcher.matches(labels.get(&matcher.name)));
        let found = self.series.iter().enumerate().filter(|(_, (labels, _))| fits(labels));
        Ok(found.map(|(index, (labels, _))| FoundSeries { labels: labels.clone(), position: index as u64 }).collect())
    }

    fn read(
        &self,
        selection: &SeriesSelection,
        series: &[FoundSeries],
        _watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        for (index, found) in series.iter().enumerate() {
            self.reads.fetch_add(1, Ordering::Relaxed);
            let (_, all) = &self.series[usize::try_from(found.position).unwrap()];
            let mut samples = Samples::default();
            let wanted = all.iter().filter(|sample| (selection.first_ms..=selection.last_ms).contains(&sample.time_ms));
            for sample in wanted {
                samples.push_sample(sample);
            }
            each(index, &samples)?;
        }
        Ok(())
    }

    fn read_steps(
        &self,
        selection: &SeriesSelection,
        windows: StepWindows,
        series: &[FoundSeries],
        watch: &dyn QueryWatch,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError>,
    ) -> Result<(), SeriesError> {
        // It leaves out all that it may, so each range query of these tests proves that the engine needs no more.
        self.read(selection, series, watch, &mut |index, all| {
            let mut samples = Samples::default();
            for (position, sample) in all.iter().enumerate() {
                let until_end_ms = (windows.end_ms - sample.time_ms).rem_euclid(windows.step_ms);
                let is_newest = all.times_ms.get(position + 1).is_none_or(|next| *next > sample.time_ms + until_end_ms);
                if until_end_ms < windows.length_ms && (is_newest || !windows.needs_only_newest) {
                    samples.push_sample(sample);
                }
            }
            each(index, &samples)
        })
    }
}
