//! Classic buckets for native histograms, for scrapers that take no others.
//!
//! A scraper stores each bucket as a series, and `sum by (le)` is right only where series have the same bounds. So:
//! - all series of a family have the same bounds, and each is a bound of their own buckets, so that counts are exact;
//! - the range covers whole doublings and only grows, so that bounds rarely change;
//! - the first bound is the lower edge of the range, so that a quantile is not spread from 0.
//!
//! Start at [`ClassicRange::cover`].

use crate::bounds::Bounds;
use crate::limits::{CLASSIC_BUCKETS_MAX, CLASSIC_SCALE_MAX};
use crate::native::Native;
use crate::numbers;
use crate::series::Histogram;
use model::{Bucket, HISTOGRAM_SCALES, coarser_index, exponential_bound};
use std::ops::Range;
use std::sync::Arc;

/// Bounds are powers of two from and to these, at any scale. Values beyond count in the outermost buckets.
const EXPONENTS: (i32, i32) = (-960, 960);
/// At this scale the buckets of both signs cover all of [`EXPONENTS`].
const SCALE_MIN: i8 = -6;

/// The values that the native histograms of a family have had.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ClassicRange {
    /// The lowest scale of a series.
    scale: i8,
    /// For negative and for positive values, the powers of two below and above their absolute values.
    exponents: [Option<(i32, i32)>; 2],
}

/// The bounds of a range.
pub(crate) struct ClassicView {
    scale: i8,
    /// For negative and for positive values, the indexes of the buckets that end at a bound.
    indexes: [Range<i32>; 2],
    bounds: Arc<Bounds>,
}

impl Default for ClassicRange {
    fn default() -> ClassicRange {
        ClassicRange { scale: *HISTOGRAM_SCALES.end(), exponents: [None; 2] }
    }
}

impl ClassicRange {
    /// Grows to hold the buckets of a series.
    pub(crate) fn cover(&mut self, native: &Native) {
        let histogram = &native.histogram;
        let sides = [
            index_range(&histogram.negative),
            native.pending_buckets().map(|(index, _)| index).fold(index_range(&histogram.positive), widen_range),
        ];
        for (exponents, ends) in self.exponents.iter_mut().zip(sides) {
            let Some((first, last)) = ends else { continue };
            self.scale = self.scale.min(native.scale());
            // The lower edge is rounded down, which is rounding its mirror image up.
            let low = rescaled(first.saturating_neg().saturating_add(1), native.scale(), 0).saturating_neg();
            let [low, high] = [low, rescaled(last, native.scale(), 0)].map(|end| end.clamp(EXPONENTS.0, EXPONENTS.1));
            *exponents = Some(exponents.map_or((low, high), |known| (known.0.min(low), known.1.max(high))));
        }
    }

    /// The finest bounds that are not too many.
    pub(crate) fn view(&self) -> ClassicView {
        let mut scales = (SCALE_MIN..=self.scale.min(CLASSIC_SCALE_MAX)).rev();
        let scale = scales.find(|scale| self.buckets_at(*scale) <= CLASSIC_BUCKETS_MAX).unwrap_or(SCALE_MIN);
        let indexes = self.indexes_at(scale);
        let negative = indexes[0].clone().rev().map(|index| -exponential_bound(index, scale));
        let positive = indexes[1].clone().map(|index| exponential_bound(index, scale));
        let values: Vec<f64> = negative.chain([0.0]).chain(positive).collect();
        ClassicView { scale, indexes, bounds: Arc::new(Bounds::new(&values)) }
    }

    /// Counts the buckets that both sides need at a scale.
    fn buckets_at(&self, scale: i8) -> i32 {
        self.indexes_at(scale).iter().map(|range| (range.end - range.start - 1).max(0)).sum::<i32>()
    }

    /// Returns the bucket indexes that each side covers at a scale.
    fn indexes_at(&self, scale: i8) -> [Range<i32>; 2] {
        self.exponents.map(|exponents| {
            exponents.map_or(0..0, |(low, high): (i32, i32)| -rescaled(-low, 0, scale)..rescaled(high, 0, scale) + 1)
        })
    }
}

/// Extends an inclusive range so that it contains `index`.
fn widen_range(ends: Option<(i32, i32)>, index: i32) -> Option<(i32, i32)> {
    Some(ends.map_or((index, index), |(first, last)| (first.min(index), last.max(index))))
}

/// Returns the indexes of the first and the last bucket.
fn index_range(buckets: &[Bucket]) -> Option<(i32, i32)> {
    buckets.first().zip(buckets.last()).map(|(first, last)| (first.index, last.index))
}

impl ClassicView {
    /// The counts of a series between these bounds. Its zero bucket counts at the bound 0.
    pub(crate) fn histogram(&self, native: &Native) -> Histogram {
        let [negative, positive] = &self.indexes;
        let histogram = &native.histogram;
        let zero = negative.len();
        let mut counts = vec![0u64; self.bounds.values.len() + 1];
        let mut add = |index: usize, count: f64| counts[index] = counts[index].saturating_add(numbers::to_count(count));
        for bucket in &histogram.negative {
            // It ends where the bucket before it ends on the positive side.
            let index = rescaled(bucket.index, native.scale(), self.scale);
            add(steps_between(index, negative.end).min(zero), bucket.count);
        }
        add(zero, histogram.zero_count);
        for bucket in &histogram.positive {
            let index = rescaled(bucket.index, native.scale(), self.scale);
            add(zero + 1 + steps_between(positive.start, index).min(positive.len()), bucket.count);
        }
        let mut classic = Histogram {
            bounds: self.bounds.clone(),
            counts: counts.into(),
            count: numbers::to_count(histogram.count),
            sum: Some(histogram.sum).filter(|sum| !sum.is_nan()),
            exemplars: Vec::new(),
        };
        for kept in &native.exemplars {
            classic.keep_exemplar(kept.exemplar);
        }
        classic
    }
}

/// Returns how far `to` lies above `from`, or zero.
fn steps_between(from: i32, to: i32) -> usize {
    usize::try_from(i64::from(to) - i64::from(from)).unwrap_or(0)
}

/// The index of the first bound of another scale that is not below the bound `index`.
fn rescaled(index: i32, from: i8, to: i8) -> i32 {
    let steps = from.abs_diff(to);
    if from >= to { coarser_index(index, steps) } else { index.saturating_mul(1 << steps) }
}
