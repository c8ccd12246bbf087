//! Native histograms: one sample that holds a whole distribution.
//!
//! The model is that of Prometheus' native histograms, which also holds OpenTelemetry's exponential ones without loss.
//!
//! Always true:
//! - the buckets of one sign ascend by index, each index occurs once, and no bucket is empty;
//! - counts are not cumulative. They are floats, because rates and differences are histograms too;
//! - a histogram with custom bounds has only positive buckets and no zero bucket.
//!
//! Not done here: quantiles and the other functions of PromQL, and any wire or disk format.
//!
//! Start at [`NativeHistogram`].

mod sum;

pub use sum::{BoundsMatch, MixedLayouts};

use std::ops::RangeInclusive;
use std::sync::Arc;

/// The scales that OpenTelemetry allows. Prometheus has only -4 to 8.
pub const HISTOGRAM_SCALES: RangeInclusive<i8> = -10..=20;

/// Counts of observations by bucket.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct NativeHistogram {
    /// How it relates to the sample before it.
    pub reset_hint: ResetHint,
    /// Where its buckets begin and end.
    pub layout: BucketLayout,
    /// The number of observations. It exceeds the total of the buckets if some were NaN.
    pub count: f64,
    /// The sum of the observations; NaN when it is not known.
    pub sum: f64,
    /// The observations within the zero threshold.
    pub zero_count: f64,
    /// The buckets above the zero threshold, or all buckets between custom bounds.
    pub positive: Vec<Bucket>,
    /// The buckets below the zero threshold, indexed by absolute value.
    pub negative: Vec<Bucket>,
}

/// A bucket that is not empty.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Bucket {
    /// Its place in the [`BucketLayout`].
    pub index: i32,
    /// The observations in it.
    pub count: f64,
}

/// The boundaries of buckets.
#[derive(Debug, Clone, PartialEq)]
pub enum BucketLayout {
    /// With `base = 2^(2^-scale)`, bucket `i` holds absolute values above `base^(i-1)` up to `base^i`. This is the index
    /// of Prometheus; that of OpenTelemetry is one lower.
    Exponential {
        /// One of [`HISTOGRAM_SCALES`]. Prometheus calls it the schema.
        scale: i8,
        /// Absolute values up to this one are in the zero bucket.
        zero_threshold: f64,
    },
    /// Ascending upper bounds, without `+Inf`. Bucket `i` ends at bound `i`; the one after the last bound has no end.
    Custom(Arc<[f64]>),
}

impl Default for BucketLayout {
    fn default() -> BucketLayout {
        BucketLayout::Exponential { scale: 0, zero_threshold: 0.0 }
    }
}

/// What is known about a histogram and the sample before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum ResetHint {
    /// A counter; a reset shows only in its counts or its start time.
    #[default]
    Unknown,
    /// A counter that began again at zero.
    Reset,
    /// A counter that continues.
    NotReset,
    /// A gauge: counts go up and down.
    Gauge,
    /// Only the observations since its start time. Each delta counts in full, and deltas of one time add up.
    Delta,
}

/// A bucket by its boundaries.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct BucketRange {
    /// Included in a negative bucket and in the zero bucket.
    pub lower: f64,
    /// Included, except in a negative bucket of an exponential layout.
    pub upper: f64,
    /// The observations in it.
    pub count: f64,
}

impl NativeHistogram {
    /// The buckets that are not empty, from the lowest values to the highest. No bucket reaches into the zero bucket.
    pub fn ranges(&self) -> impl DoubleEndedIterator<Item = BucketRange> + '_ {
        let threshold = self.layout.zero_threshold();
        let negative = self.negative.iter().rev().map(|bucket| {
            let (lower, upper) = self.layout.bounds(bucket.index);
            BucketRange { lower: -upper, upper: -lower, count: bucket.count }
        });
        let zero = BucketRange { lower: 0.0 - threshold, upper: threshold, count: self.zero_count };
        let positive = self.positive.iter().map(|bucket| {
            let (lower, upper) = self.layout.bounds(bucket.index);
            BucketRange { lower, upper, count: bucket.count }
        });
        negative.chain(Some(zero).filter(|zero| zero.count != 0.0)).chain(positive)
    }

    /// The number of buckets, without the zero bucket.
    pub fn bucket_count(&self) -> usize {
        self.positive.len() + self.negative.len()
    }

    /// Its memory, with the `Arc` that usually holds it. Custom bounds are shared, and not counted.
    pub fn bytes(&self) -> usize {
        let buckets = self.positive.capacity() + self.negative.capacity();
        2 * size_of::<usize>() + size_of::<NativeHistogram>() + buckets * size_of::<Bucket>()
    }

    /// The same layout without observations.
    #[must_use]
    pub fn emptied(&self) -> NativeHistogram {
        NativeHistogram { reset_hint: self.reset_hint, layout: self.layout.clone(), ..NativeHistogram::default() }
    }

    /// Joins neighbouring buckets until the scale is at most `scale_max`. Custom bounds stay as they are.
    pub fn reduce_scale(&mut self, scale_max: i8) {
        let BucketLayout::Exponential { scale, .. } = &mut self.layout else { return };
        if *scale <= scale_max {
            return;
        }
        let steps = scale.abs_diff(scale_max);
        *scale = scale_max;
        for buckets in [&mut self.positive, &mut self.negative] {
            for bucket in buckets.iter_mut() {
                bucket.index = coarser_index(bucket.index, steps);
            }
            join_equal(buckets);
        }
    }

    /// Lowers the scale until there are at most `buckets_max` buckets, or the scale is the lowest.
    pub fn reduce_buckets(&mut self, buckets_max: usize) {
        while let BucketLayout::Exponential { scale, .. } = self.layout
            && scale > *HISTOGRAM_SCALES.start()
            && self.bucket_count() > buckets_max
        {
            self.reduce_scale(scale - 1);
        }
    }
}

impl BucketLayout {
    /// The zero threshold; 0 for custom bounds.
    pub fn zero_threshold(&self) -> f64 {
        match self {
            BucketLayout::Exponential { zero_threshold, .. } => *zero_threshold,
            BucketLayout::Custom(_) => 0.0,
        }
    }

    /// The lower and upper bound of a positive bucket. One that the zero threshold cuts begins there.
    pub fn bounds(&self, index: i32) -> (f64, f64) {
        match self {
            BucketLayout::Exponential { scale, zero_threshold } => {
                let upper = exponential_bound(index, *scale);
                let lower = exponential_bound(index.saturating_sub(1), *scale);
                (if upper > *zero_threshold { lower.max(*zero_threshold) } else { lower }, upper)
            }
            BucketLayout::Custom(bounds) => {
                (custom_bound(bounds, index.saturating_sub(1)), custom_bound(bounds, index))
            }
        }
    }
}

/// Returns the upper bound of a custom bucket, which is infinite outside the list.
fn custom_bound(bounds: &[f64], index: i32) -> f64 {
    match usize::try_from(index) {
        Ok(index) => bounds.get(index).copied().unwrap_or(f64::INFINITY),
        Err(_) => f64::NEG_INFINITY,
    }
}

/// The upper bound of an exponential bucket. The bucket that holds the largest float ends there; the next is for infinity.
pub fn exponential_bound(index: i32, scale: i8) -> f64 {
    let exponent = f64::from(index) * 2f64.powi(-i32::from(scale));
    if exponent == f64::from(f64::MAX_EXP) {
        return f64::MAX;
    }
    // Two factors, so that the bounds of all doublings have the same digits.
    let whole = exponent.floor();
    (exponent - whole).exp2() * whole.exp2()
}

/// The exponential bucket of a finite value above 0.
pub fn exponential_index(value: f64, scale: i8) -> i32 {
    #[expect(clippy::cast_possible_truncation, reason = "at most 1,074 doublings of 2^20 buckets")]
    let index = (value.log2() * 2f64.powi(scale.into())).ceil() as i32;
    // The logarithm may be rounded across a bound.
    if value > exponential_bound(index, scale) {
        return index.saturating_add(1);
    }
    if value <= exponential_bound(index.saturating_sub(1), scale) { index.saturating_sub(1) } else { index }
}

/// The index of a bucket at a scale that is lower by `steps`.
pub fn coarser_index(index: i32, steps: u8) -> i32 {
    (index.saturating_sub(1) >> steps.min(31)) + 1
}

/// Adds up neighbours with one index, and removes empty buckets.
fn join_equal(buckets: &mut Vec<Bucket>) {
    buckets.dedup_by(|later, earlier| {
        let is_equal = later.index == earlier.index;
        if is_equal {
            earlier.count += later.count;
        }
        is_equal
    });
    buckets.retain(|bucket| bucket.count != 0.0);
}

#[cfg(test)]
mod tests;
