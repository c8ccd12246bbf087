//! Applies the corrections in a series of running totals, so that late spans and log records count at their own time.
//!
//! The result is an ordinary counter. It has a sample wherever a total is stored. Where none is, because the series did not exist
//! yet or the collector was down, it has one at the end of each slot near a correction.
//!
//! Always true: the result never falls, even where the stored totals begin again at 0.
//!
//! docs/design/metrics-and-queries.md#late-data has the reasons. Start at [`corrected`].

use super::signed;
use crate::limits::{CORRECTION_REACH_MS, TOTALS_APART_MS_MAX};
use model::{
    BucketLayout, NativeHistogram, QueryWatch, ResetHint, Sample, SampleValue, Samples, SeriesError, is_stale,
};
use std::borrow::Cow;
use std::sync::Arc;

const SLOT_MS: i64 = Sample::CORRECTION_SLOT_MS;
/// No sample is added this close to a stored total, so that `irate` has an interval to divide by.
const BESIDE_TOTAL_MS: i64 = 5_000;
/// The memory of a sample in the lists of [`Samples`], which may be half empty.
const LISTED_BYTES: usize = 48;

/// What a sample corrects the total by, if it is a correction.
pub(super) fn correction<'s>(sample: Sample<'s>) -> Option<&'s NativeHistogram> {
    match sample.value {
        SampleValue::Histogram(delta) if delta.reset_hint == ResetHint::Delta => {
            (sample.start_ms == Sample::CORRECTION_START_MS).then_some(delta)
        }
        SampleValue::Histogram(_) | SampleValue::Float(_) => None,
    }
}

/// The first correction among some samples.
pub(super) fn first_correction(samples: &Samples) -> Option<&NativeHistogram> {
    let index = samples.starts_ms.iter().position(|start_ms| *start_ms == Sample::CORRECTION_START_MS)?;
    correction(samples.get(index))
}

/// Whether a correction belongs to a series of floats.
pub(super) fn is_of_counter(correction: &NativeHistogram) -> bool {
    matches!(correction.layout, BucketLayout::Custom(_))
}

/// The samples of a range with its corrections applied, and the bytes that were charged for them.
///
/// `first` is the first correction. `later_count` is the sum of a counter's corrections after the range.
pub(super) fn corrected(
    stored: &Samples,
    first: &NativeHistogram,
    later_count: f64,
    first_ms: i64,
    last_ms: i64,
    watch: &dyn QueryWatch,
) -> Result<(Samples, usize), SeriesError> {
    let zero = NativeHistogram { reset_hint: ResetHint::Unknown, ..first.emptied() };
    let mut totals = stored.iter().filter(|sample| sample_total(*sample, &zero).is_some()).peekable();
    let value = value_before(stored, &zero, later_count, watch)?;
    let mut out =
        CorrectedSamples { value, shown: None, samples: Samples::default(), free_ms: first_ms, bytes: 0, watch };
    if let Some(total) = totals.peek().filter(|total| total.time_ms.saturating_sub(first_ms) <= TOTALS_APART_MS_MAX) {
        // The total before it is just outside the range.
        out.free_ms = total.time_ms;
    }
    let mut previous = None::<Cow<'_, NativeHistogram>>;
    let mut step = zero.clone();
    for (index, sample) in stored.iter().enumerate() {
        let time_ms = sample.time_ms;
        if let Some(total) = sample_total(sample, &zero) {
            totals.next();
            watch.worked(1 + total.bucket_count())?;
            let mut step = std::mem::replace(&mut step, zero.clone());
            if let Some(previous) = &previous {
                add(&mut step, &total);
                if !total.is_reset_after(previous) {
                    basics::ignore_error(step.subtract(previous), "a series has one kind of layout");
                }
                out.add(&step);
            }
            out.push(time_ms)?;
            let apart_ms = totals.peek().map_or(last_ms, |next| next.time_ms).saturating_sub(time_ms);
            out.free_ms = time_ms + if apart_ms > TOTALS_APART_MS_MAX { BESIDE_TOTAL_MS } else { apart_ms + 1 };
            previous = Some(total);
        } else if let Some(correction) = correction(sample) {
            let end_ms = totals.peek().map_or(last_ms, |total| total.time_ms - BESIDE_TOTAL_MS);
            let lead_ms = if out.value.count > 0.0 { CORRECTION_REACH_MS } else { SLOT_MS };
            out.fill(time_ms - lead_ms, end_ms.min(time_ms - 1))?;
            if correction.count < 0.0 {
                add(&mut step, correction);
                continue;
            }
            watch.worked(1 + out.value.bucket_count())?;
            out.add(correction);
            let next_ms = stored.times_ms.get(index + 1).map_or(i64::MAX, |next_ms| next_ms - 1);
            out.fill(time_ms, end_ms.min(next_ms).min(time_ms + CORRECTION_REACH_MS))?;
        } else {
            out.samples.push_sample(sample);
            out.free_ms = out.free_ms.max(time_ms + 1);
        }
    }
    Ok((out.samples, out.bytes))
}

/// A stored total in the form of `zero`. `None` for a correction, a stale marker, or a value of another type.
fn sample_total<'s>(sample: Sample<'s>, zero: &NativeHistogram) -> Option<Cow<'s, NativeHistogram>> {
    match sample.value {
        SampleValue::Float(count) if is_of_counter(zero) && !is_stale(count) => {
            Some(Cow::Owned(NativeHistogram { count, ..zero.clone() }))
        }
        SampleValue::Histogram(total) if !is_of_counter(zero) && correction(sample).is_none() => {
            Some(Cow::Borrowed(total))
        }
        SampleValue::Float(_) | SampleValue::Histogram(_) => None,
    }
}

/// The value at the start of the range. What the corrections take out beyond what they add was added before it.
fn value_before(
    stored: &Samples,
    zero: &NativeHistogram,
    later_count: f64,
    watch: &dyn QueryWatch,
) -> Result<NativeHistogram, SeriesError> {
    let mut value = NativeHistogram { count: 0.0 - later_count, ..zero.clone() };
    for correction in stored.iter().filter_map(correction) {
        watch.worked(1 + value.bucket_count())?;
        basics::ignore_error(value.subtract(correction), "a series has one kind of layout");
    }
    value.positive.retain(|bucket| bucket.count > 0.0);
    value.zero_count = value.zero_count.max(0.0);
    if is_of_counter(zero) {
        value.count = value.count.max(0.0);
    } else {
        value.count = value.positive.iter().fold(value.zero_count, |count, bucket| count + bucket.count);
        value.sum = value.sum.max(0.0);
    }
    let Some(index) = stored.iter().position(|sample| sample_total(sample, zero).is_some()) else { return Ok(value) };
    if let Some(total) = sample_total(stored.get(index), zero) {
        add(&mut value, &total);
    }
    let taken_out = stored.iter().take(index).filter_map(correction).filter(|correction| correction.count < 0.0);
    for correction in taken_out {
        add(&mut value, correction);
    }
    value.sum = if value.count > 0.0 { value.sum.max(0.0) } else { 0.0 };
    Ok(value)
}

fn add(sum: &mut NativeHistogram, more: &NativeHistogram) {
    basics::ignore_error(sum.add(more), "a series has one kind of layout");
}

/// The result so far.
struct CorrectedSamples<'w> {
    value: NativeHistogram,
    /// The copy of `value` that samples share.
    shown: Option<Arc<NativeHistogram>>,
    samples: Samples,
    /// No sample is added before this time.
    free_ms: i64,
    bytes: usize,
    watch: &'w dyn QueryWatch,
}

impl CorrectedSamples<'_> {
    fn add(&mut self, step: &NativeHistogram) {
        if step.count > 0.0 {
            let sum = self.value.sum;
            add(&mut self.value, step);
            // A sum that fell by a rounding error would read as a reset.
            self.value.sum = self.value.sum.max(sum);
            self.shown = None;
        }
    }

    /// Adds a sample at the end of each slot from `first_ms` to `last_ms`.
    fn fill(&mut self, first_ms: i64, last_ms: i64) -> Result<(), SeriesError> {
        let mut time_ms = (first_ms.max(self.free_ms).div_euclid(SLOT_MS) + 1) * SLOT_MS - 1;
        while time_ms <= last_ms {
            self.push(time_ms)?;
            self.free_ms = time_ms + 1;
            time_ms += SLOT_MS;
        }
        Ok(())
    }

    fn push(&mut self, time_ms: i64) -> Result<(), SeriesError> {
        let is_counter = is_of_counter(&self.value);
        let bytes = LISTED_BYTES + if is_counter || self.shown.is_some() { 0 } else { self.value.bytes() };
        self.watch.holds(signed(bytes))?;
        self.bytes += bytes;
        let value = if is_counter {
            SampleValue::Float(self.value.count)
        } else {
            SampleValue::Histogram(self.shown.get_or_insert_with(|| Arc::new(self.value.clone())))
        };
        self.samples.push_sample(Sample { time_ms, start_ms: 0, value });
        Ok(())
    }
}
