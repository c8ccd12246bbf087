//! Calculations with native histograms, by the rules of Prometheus' specification of them.
//!
//! Nothing here knows series or steps. The caller charges the [`work`] of each histogram that it passes in.

pub(crate) mod shares;
pub(crate) mod total;
pub(crate) mod trim;

use crate::notes::remarks::{Operation, Remark, Remarks};
use crate::number;
use model::{BoundsMatch, Bucket, BucketLayout, MixedLayouts, NativeHistogram, ResetHint};
use std::fmt::Write;
use std::sync::Arc;

/// The custom bounds of a layout; none if it is exponential.
pub(crate) fn layout_bounds(layout: &BucketLayout) -> &[f64] {
    match layout {
        BucketLayout::Exponential { .. } => &[],
        BucketLayout::Custom(bounds) => bounds,
    }
}

/// The cost of one pass over a histogram, in samples.
pub(crate) fn work(histogram: &NativeHistogram) -> usize {
    1 + histogram.bucket_count() + layout_bounds(&histogram.layout).len()
}

/// Whether a counter began again between two samples. Nothing continues a delta.
pub(crate) fn is_reset(before: &NativeHistogram, later: &NativeHistogram) -> bool {
    before.reset_hint == ResetHint::Delta || later.is_reset_after(before)
}

/// Whether layout and all numbers are identical. NaN equals NaN, and the reset hint does not count.
pub(crate) fn is_same(histogram: &NativeHistogram, other: &NativeHistogram) -> bool {
    total_bits(histogram) == total_bits(other)
        && histogram.layout == other.layout
        && histogram.positive.iter().map(bucket_bits).eq(other.positive.iter().map(bucket_bits))
        && histogram.negative.iter().map(bucket_bits).eq(other.negative.iter().map(bucket_bits))
}

/// Returns a bucket's index and the bits of its count.
fn bucket_bits(bucket: &Bucket) -> (i32, u64) {
    (bucket.index, bucket.count.to_bits())
}

/// Returns the totals as bits, so that NaN equals itself.
fn total_bits(histogram: &NativeHistogram) -> [u64; 3] {
    [histogram.count, histogram.sum, histogram.zero_count].map(f64::to_bits)
}

/// Adds `other`, and keeps the reset hint. `None`, with a warning, if the layouts cannot be combined.
pub(crate) fn add(histogram: &mut NativeHistogram, other: &NativeHistogram, remarks: &mut Remarks<'_>) -> Option<()> {
    noted(histogram.add(other), Operation::Addition, remarks)
}

/// Like [`add`], but subtracts.
pub(crate) fn subtract(
    histogram: &mut NativeHistogram,
    other: &NativeHistogram,
    remarks: &mut Remarks<'_>,
) -> Option<()> {
    noted(histogram.subtract(other), Operation::Subtraction, remarks)
}

fn noted(outcome: Result<BoundsMatch, MixedLayouts>, operation: Operation, remarks: &mut Remarks<'_>) -> Option<()> {
    match outcome {
        Ok(BoundsMatch::Kept) => {}
        Ok(BoundsMatch::Intersected) => remarks.add(Remark::BoundsReconciled(operation)),
        Err(MixedLayouts) => remarks.add(Remark::MixedLayouts),
    }
    outcome.ok().map(drop)
}

/// Multiplies all counts and the sum. A negative factor makes a gauge.
pub(crate) fn times(histogram: NativeHistogram, factor: f64) -> NativeHistogram {
    scaled(histogram, factor, |number| number * factor)
}

/// Like [`times`], but divides. Division by zero leaves no buckets.
pub(crate) fn divided(mut histogram: NativeHistogram, divisor: f64) -> NativeHistogram {
    if divisor == 0.0 {
        histogram.positive = Vec::new();
        histogram.negative = Vec::new();
    }
    scaled(histogram, divisor, |number| number / divisor)
}

fn scaled(mut histogram: NativeHistogram, operand: f64, of: impl Fn(f64) -> f64) -> NativeHistogram {
    histogram.count = of(histogram.count);
    histogram.sum = of(histogram.sum);
    if matches!(histogram.layout, BucketLayout::Exponential { .. }) {
        histogram.zero_count = of(histogram.zero_count);
    }
    for buckets in [&mut histogram.positive, &mut histogram.negative] {
        buckets.retain_mut(|bucket| {
            bucket.count = of(bucket.count);
            bucket.count != 0.0
        });
    }
    if operand < 0.0 {
        histogram.reset_hint = ResetHint::Gauge;
    }
    histogram
}

/// The reset hint of a sum.
pub(crate) fn joined_hint(hint: ResetHint, other: ResetHint) -> ResetHint {
    match (hint, other) {
        _ if hint == other => hint,
        (ResetHint::Gauge, _) | (_, ResetHint::Gauge) => ResetHint::Gauge,
        _ => ResetHint::Unknown,
    }
}

/// The value of a step as a sample of a new series, such as that of a subquery or a recording rule.
///
/// Steps repeat and skip stored samples. So a hint about the sample before no longer holds, and deltas no longer add up.
pub fn resampled(histogram: &Arc<NativeHistogram>) -> Arc<NativeHistogram> {
    let reset_hint = match histogram.reset_hint {
        ResetHint::Unknown | ResetHint::Gauge => return histogram.clone(),
        ResetHint::Reset | ResetHint::NotReset => ResetHint::Unknown,
        ResetHint::Delta => ResetHint::Gauge,
    };
    Arc::new(NativeHistogram { reset_hint, ..(**histogram).clone() })
}

/// `{count:3, sum:4.5, (0.5,1]:1, (1,2]:2}`, as Prometheus writes it into labels.
pub(crate) fn text(histogram: &NativeHistogram) -> String {
    let mut text = format!("{{count:{}, sum:{}", number::short(histogram.count), number::short(histogram.sum));
    for range in histogram.ranges() {
        let (has_lower, has_upper) = included_bounds(&histogram.layout, range);
        let open = if has_lower { '[' } else { '(' };
        let close = if has_upper { ']' } else { ')' };
        let lower = number::short(range.lower);
        let upper = number::short(range.upper);
        let count = number::short(range.count);
        write!(text, ", {open}{lower},{upper}{close}:{count}").expect("a String takes everything");
    }
    text + "}"
}

/// Whether a bucket includes its lower bound, and its upper bound.
pub fn included_bounds(layout: &BucketLayout, range: model::BucketRange) -> (bool, bool) {
    match layout {
        BucketLayout::Exponential { .. } => (range.lower <= 0.0, range.upper >= 0.0),
        BucketLayout::Custom(_) => (range.lower == f64::NEG_INFINITY, true),
    }
}
