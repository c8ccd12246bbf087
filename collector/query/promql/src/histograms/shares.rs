//! Quantiles, fractions and the variance of a native histogram.
//!
//! Observations are taken to be spread evenly on a logarithmic axis inside an exponential bucket, and evenly on a linear one
//! inside the zero bucket and between custom bounds.

use crate::notes::remarks::{Remark, Remarks};
use crate::sum::Sum;
use model::{Bucket, BucketLayout, BucketRange, NativeHistogram};

/// A bucket whose bounds are not calculated yet. They cost far more than its count, and most are only passed.
#[derive(Clone, Copy)]
pub(super) enum Slot {
    Negative(Bucket),
    Zero(f64),
    Positive(Bucket),
}

impl Slot {
    /// All buckets, from the lowest values to the highest.
    fn all(histogram: &NativeHistogram) -> impl DoubleEndedIterator<Item = Slot> + '_ {
        let negative = histogram.negative.iter().rev().copied().map(Slot::Negative);
        let zero = (histogram.zero_count > 0.0).then_some(Slot::Zero(histogram.zero_count));
        negative.chain(zero).chain(histogram.positive.iter().copied().map(Slot::Positive))
    }

    fn count(self) -> f64 {
        match self {
            Slot::Negative(bucket) | Slot::Positive(bucket) => bucket.count,
            Slot::Zero(count) => count,
        }
    }

    /// The zero bucket ends at 0 if all other buckets have one sign.
    pub(super) fn range(self, histogram: &NativeHistogram) -> BucketRange {
        let (lower, upper) = match self {
            Slot::Positive(bucket) => histogram.layout.bounds(bucket.index),
            Slot::Negative(bucket) => {
                let (lower, upper) = histogram.layout.bounds(bucket.index);
                (-upper, -lower)
            }
            Slot::Zero(_) => {
                let threshold = histogram.layout.zero_threshold();
                match (histogram.negative.is_empty(), histogram.positive.is_empty()) {
                    (true, false) => (0.0, threshold),
                    (false, true) => (-threshold, 0.0),
                    _ => (0.0 - threshold, threshold),
                }
            }
        };
        BucketRange { lower, upper, count: self.count() }
    }
}

/// How observations are spread inside a bucket.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Axis {
    Linear,
    Logarithmic,
}

impl Axis {
    pub(super) fn new(layout: &BucketLayout, range: BucketRange) -> Axis {
        let holds_zero = range.lower <= 0.0 && range.upper >= 0.0;
        if holds_zero || is_custom(layout) { Axis::Linear } else { Axis::Logarithmic }
    }

    fn position(self, value: f64) -> f64 {
        match self {
            Axis::Linear => value,
            Axis::Logarithmic => value.abs().log2(),
        }
    }

    /// The share of a bucket's observations below a value inside of it.
    pub(super) fn share_below(self, range: BucketRange, value: f64) -> f64 {
        let lower = self.position(range.lower);
        (self.position(value) - lower) / (self.position(range.upper) - lower)
    }

    /// The inverse of [`Axis::share_below`].
    fn value_at(self, range: BucketRange, share: f64) -> f64 {
        let lower = self.position(range.lower);
        let position = lower + (self.position(range.upper) - lower) * share;
        match self {
            Axis::Linear => position,
            Axis::Logarithmic => position.exp2().copysign(range.lower),
        }
    }

    /// The value that stands for the observations between two others.
    pub(super) fn middle(self, lower: f64, upper: f64) -> f64 {
        match self {
            Axis::Linear => (lower + upper) / 2.0,
            Axis::Logarithmic => (lower.abs().sqrt() * upper.abs().sqrt()).copysign(lower),
        }
    }
}

fn is_custom(layout: &BucketLayout) -> bool {
    matches!(layout, BucketLayout::Custom(_))
}

/// The observations that are not NaN. Only a sum of NaN allows for any that are.
fn counted(histogram: &NativeHistogram) -> f64 {
    if histogram.sum.is_nan() { Slot::all(histogram).map(Slot::count).sum::<f64>() + 0.0 } else { histogram.count }
}

/// The value that a share of the observations is below. NaN observations count as higher than all others.
pub(crate) fn quantile(share: f64, histogram: &NativeHistogram, remarks: &mut Remarks<'_>) -> f64 {
    if share < 0.0 {
        return f64::NEG_INFINITY;
    }
    if share > 1.0 {
        return f64::INFINITY;
    }
    if share.is_nan() || histogram.count == 0.0 {
        return f64::NAN;
    }
    // Counting from the nearer end adds up fewer rounding errors.
    let is_upward = share < 0.5 || histogram.sum.is_nan();
    let rank = histogram.count * if is_upward { share } else { 1.0 - share };
    let (slot, passed) =
        if is_upward { reach(Slot::all(histogram), rank) } else { reach(Slot::all(histogram).rev(), rank) };
    let passed = passed.min(histogram.count);
    let mut range = slot.map_or(BucketRange { lower: 0.0, upper: 0.0, count: 0.0 }, |slot| slot.range(histogram));
    if is_custom(&histogram.layout) {
        match (range.lower, range.upper) {
            (f64::NEG_INFINITY, ..=0.0) => return range.upper,
            (f64::NEG_INFINITY, _) => range.lower = 0.0,
            (_, f64::INFINITY) => return range.lower,
            _ => {}
        }
    }
    if passed < rank {
        if histogram.sum.is_nan() {
            remarks.add(Remark::QuantileIsNan);
            return f64::NAN;
        }
        return range.upper;
    }
    if counted(histogram) < histogram.count {
        remarks.add(Remark::QuantileIsSkewed);
    }
    let below = if is_upward { rank - (passed - range.count) } else { passed - rank };
    Axis::new(&histogram.layout, range).value_at(range, below / range.count)
}

/// The bucket that reaches a rank, or else the last one, and the observations up to and including it.
fn reach(slots: impl Iterator<Item = Slot>, rank: f64) -> (Option<Slot>, f64) {
    let mut reached = None;
    let mut passed = 0.0;
    for slot in slots {
        reached = Some(slot);
        passed += slot.count();
        if passed >= rank {
            break;
        }
    }
    (reached, passed)
}

/// The share of observations from `lower` to `upper`.
pub(crate) fn fraction(lower: f64, upper: f64, histogram: &NativeHistogram, remarks: &mut Remarks<'_>) -> f64 {
    if histogram.count == 0.0 || lower.is_nan() || upper.is_nan() {
        return f64::NAN;
    }
    if lower >= upper {
        return 0.0;
    }
    let counted = counted(histogram);
    if counted < histogram.count {
        remarks.add(Remark::FractionExcludesNan);
    }
    let rank = |value: f64| rank_in_histogram(value, histogram).map_or(counted, |rank| rank.min(counted));
    (rank(upper) - rank(lower)) / histogram.count
}

/// The observations below a value; `None` if all buckets are.
fn rank_in_histogram(value: f64, histogram: &NativeHistogram) -> Option<f64> {
    let mut passed = 0.0;
    for slot in Slot::all(histogram) {
        let mut range = slot.range(histogram);
        // The first of the custom buckets begins at 0 if it ends above, as for quantiles.
        if is_custom(&histogram.layout) && range.lower == f64::NEG_INFINITY && range.upper > 0.0 {
            range.lower = 0.0;
        }
        if value <= range.lower {
            return Some(passed);
        }
        if value < range.upper {
            // A bucket without a lower bound cannot be divided, so it counts whole.
            let is_open = range.lower == f64::NEG_INFINITY;
            let share = if is_open { 1.0 } else { Axis::new(&histogram.layout, range).share_below(range, value) };
            return Some(passed + range.count * share);
        }
        passed += range.count;
    }
    None
}

/// The variance, with each observation in the middle of its bucket.
pub(crate) fn variance(histogram: &NativeHistogram) -> f64 {
    let mean = histogram.sum / histogram.count;
    let squares = Slot::all(histogram).map(|slot| {
        let range = slot.range(histogram);
        let middle = match slot {
            Slot::Zero(_) => 0.0,
            Slot::Negative(_) | Slot::Positive(_) => {
                Axis::new(&histogram.layout, range).middle(range.lower, range.upper)
            }
        };
        Sum::new(range.count * (middle - mean) * (middle - mean))
    });
    squares.fold(Sum::default(), Sum::plus).value() / histogram.count
}
