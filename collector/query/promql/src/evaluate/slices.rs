//! Reads series that are too large to hold at once in slices of time. A week of one native histogram can take hundreds of
//! megabytes, while a step needs only the samples of its own range.
//!
//! Only the source knows the size of a series. So a read is stopped when it takes too much, and repeated with fewer steps.
//!
//! Start at [`Slices::read`].

use crate::PromqlError;
use crate::evaluate::Evaluator;
use crate::frame::Frame;
use crate::limits::{RANGES_PER_SLICE_MIN, SLICE_BYTES};
use crate::meter::{Size, signed};
use crate::rows::{GAP, Stretch, Values, size_of_histograms};
use model::{FoundSeries, LabelSet, QueryWatch, Samples, SeriesError, SeriesSelection, StepWindows};
use std::sync::atomic::{AtomicBool, AtomicIsize, Ordering};

/// Turns samples into a value for each step of the whole frame.
type Sampler<'e> = &'e (dyn Fn(&LabelSet, Stretch<'_>) -> Result<Values, PromqlError> + Sync);
/// Takes the values of a series.
type Take<'e, T> = &'e (dyn Fn(&mut T, &LabelSet, Values) -> Result<(), PromqlError> + Sync);

/// What is done with the series of a selector whose steps can be calculated apart.
pub(crate) struct Slices<'e, T> {
    pub(crate) frame: Frame,
    pub(crate) sample: Sampler<'e>,
    pub(crate) take: Take<'e, T>,
}

impl<T> Slices<'_, T> {
    /// Passes series to `whole` until one is too large, and the others to `take`, in their order.
    pub(crate) fn read(
        &self,
        evaluator: &Evaluator<'_>,
        selection: &SeriesSelection,
        series: &[FoundSeries],
        result: &mut T,
        whole: &dyn Fn(&mut T, &LabelSet, Stretch<'_>) -> Result<(), PromqlError>,
    ) -> Result<(), PromqlError> {
        let count = self.frame.grid.count;
        let mut done = 0;
        evaluator.read(selection, self.frame.windows(), series, self.bytes_max(count), &mut |index, samples| {
            done = index + 1;
            whole(result, &series[index].labels, Stretch::from_samples(samples))
        })?;
        let mut steps = count.div_ceil(2);
        for group in series[done..].chunk_by(|current, next| are_buckets_of_one(&current.labels, &next.labels)) {
            let mut held = evaluator.meter.borrow(Size { samples: group.len() * count, bytes: 0 })?;
            let mut all: Vec<Values> = group.iter().map(|_| Values::from(vec![GAP; count])).collect();
            let mut first = 0;
            while first < count {
                let range = first..count.min(first + steps);
                let frame = self.frame.for_steps(range.clone());
                let slice =
                    SeriesSelection { first_ms: frame.first_ms(), last_ms: frame.last_ms(), ..selection.clone() };
                let is_read = evaluator.read(
                    &slice,
                    frame.windows(),
                    group,
                    self.bytes_max(range.len()),
                    &mut |index, samples| {
                        let values = (self.sample)(&group[index].labels, Stretch::from_samples(samples))?;
                        let series = &mut all[index];
                        series.floats[range.clone()].copy_from_slice(&values.floats[range.clone()]);
                        if let Some(histograms) = values.histograms.get(range.clone()) {
                            let added = count - series.histograms.len() + size_of_histograms(histograms);
                            held.grow(Size { samples: added, bytes: 0 })?;
                            series.histograms.resize(count, None);
                            series.histograms[range.clone()].clone_from_slice(histograms);
                        }
                        Ok(())
                    },
                )?;
                (first, steps) = if is_read { (range.end, steps) } else { (first, range.len().div_ceil(2)) };
            }
            // `take` charges the histograms of a row itself.
            drop(held);
            let _held = evaluator.meter.borrow(Size { samples: group.len() * count, bytes: 0 })?;
            for (series, values) in group.iter().zip(all) {
                (self.take)(result, &series.labels, values)?;
            }
        }
        Ok(())
    }

    /// What a read of so many steps may take. Slices overlap by one range, so short ones are not halved again.
    fn bytes_max(&self, steps: usize) -> usize {
        let length_ms = self.frame.end_ms(steps - 1) - self.frame.end_ms(0);
        if length_ms / RANGES_PER_SLICE_MIN > self.frame.range_ms { SLICE_BYTES } else { usize::MAX }
    }
}

/// A source may compute such series from one native histogram, which it then reads once for all of them.
fn are_buckets_of_one(set: &LabelSet, other: &LabelSet) -> bool {
    set.len() == other.len() && set.iter().zip(other.iter()).all(|(left, right)| left == right || &*left.0 == "le")
}

/// Stops a read that takes more than some bytes.
struct CappedWatch<'w> {
    watch: &'w dyn QueryWatch,
    bytes_max: isize,
    held: AtomicIsize,
    is_full: AtomicBool,
}

impl QueryWatch for CappedWatch<'_> {
    fn worked(&self, samples: usize) -> Result<(), SeriesError> {
        self.watch.worked(samples)
    }

    fn holds(&self, bytes: isize) -> Result<(), SeriesError> {
        if self.held.load(Ordering::Relaxed).saturating_add(bytes) > self.bytes_max {
            self.is_full.store(true, Ordering::Relaxed);
            return Err(SeriesError::Stopped(String::new()));
        }
        self.held.fetch_add(bytes, Ordering::Relaxed);
        self.watch.holds(bytes)
    }
}

impl Evaluator<'_> {
    /// Passes the index and the samples of each series to `each`. Stops and returns false where the source needs more
    /// than `bytes_max`. With `windows`, samples that none of those needs may be missing.
    pub(super) fn read(
        &self,
        selection: &SeriesSelection,
        windows: Option<StepWindows>,
        series: &[FoundSeries],
        bytes_max: usize,
        each: &mut dyn FnMut(usize, &Samples) -> Result<(), PromqlError>,
    ) -> Result<bool, PromqlError> {
        let watch = self.engine.watch;
        let bytes_max = signed(bytes_max);
        let capped = CappedWatch { watch, bytes_max, held: AtomicIsize::new(0), is_full: AtomicBool::new(false) };
        let mut failure = None;
        let take: &mut dyn FnMut(usize, &Samples) -> Result<(), SeriesError> = &mut |index, samples| {
            self.meter.read(samples.values.len());
            each(index, samples).map_err(|error| {
                failure = Some(error);
                SeriesError::Stopped(String::new())
            })
        };
        let outcome = match windows {
            Some(windows) => self.engine.source.read_steps(selection, windows, series, &capped, take),
            None => self.engine.source.read(selection, series, &capped, take),
        };
        if let Some(failure) = failure {
            return Err(failure);
        }
        if capped.is_full.into_inner() {
            watch.holds(-capped.held.into_inner())?;
            return Ok(false);
        }
        outcome?;
        Ok(true)
    }
}
