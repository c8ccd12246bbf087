//! Builds a native histogram from the buckets of a sender, for OTLP and remote write alike.
//!
//! Always true:
//! - it never holds more than one bucket beyond [`HISTOGRAM_BUCKETS_MAX`], however many are sent;
//! - the scale is the sender's, unless that is above the highest or the buckets are too many;
//! - each bucket is one that a double can fall into.
//!
//! Start at [`HistogramBuilder`].

use crate::otlp::records::RejectReason;
use model::limits::HISTOGRAM_BUCKETS_MAX;
use model::{Bucket, BucketLayout, HISTOGRAM_SCALES, NativeHistogram};

/// A finer scale would have more buckets than there are doubles.
const SENT_SCALE_MAX: i32 = 52;
/// The smallest double above 0 is 2 to this power.
const EXPONENT_MIN: i64 = -1_074;
/// All finite doubles are below 2 to this power.
const EXPONENT_MAX: i64 = 1_024;

/// The side of 0 that a bucket is on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sign {
    Positive,
    Negative,
}

/// Collects buckets. Those of one sign must come in ascending order.
pub(crate) struct HistogramBuilder {
    histogram: NativeHistogram,
    sent_scale: i32,
    /// The first rule that was broken.
    fault: Option<RejectReason>,
}

impl HistogramBuilder {
    pub(crate) fn exponential(sent_scale: i32, zero_threshold: f64) -> HistogramBuilder {
        let (lowest, highest) = HISTOGRAM_SCALES.into_inner();
        let scale = i8::try_from(sent_scale).unwrap_or(highest).clamp(lowest, highest);
        let is_valid =
            (lowest.into()..=SENT_SCALE_MAX).contains(&sent_scale) && (0.0..f64::INFINITY).contains(&zero_threshold);
        HistogramBuilder::new(BucketLayout::Exponential { scale, zero_threshold }, sent_scale, is_valid)
    }

    pub(crate) fn custom(bounds: Vec<f64>) -> HistogramBuilder {
        let is_valid = bounds.len() < HISTOGRAM_BUCKETS_MAX
            && bounds.is_sorted_by(|current, next| current < next)
            && bounds.last().is_none_or(|last| *last < f64::INFINITY);
        HistogramBuilder::new(BucketLayout::Custom(bounds.into()), 0, is_valid)
    }

    fn new(layout: BucketLayout, sent_scale: i32, is_valid: bool) -> HistogramBuilder {
        let histogram = NativeHistogram { layout, ..NativeHistogram::default() };
        HistogramBuilder { histogram, sent_scale, fault: (!is_valid).then_some(RejectReason::HistogramLayout) }
    }

    /// Rejects the histogram, unless it already has a fault.
    pub(crate) fn reject(&mut self, reason: RejectReason) {
        self.fault.get_or_insert(reason);
    }

    /// Adds a bucket by its index in Prometheus at the sender's scale.
    pub(crate) fn push(&mut self, sign: Sign, index: i64, count: f64) {
        if count == 0.0 || self.fault.is_some() {
            return;
        }
        if count < 0.0 {
            return self.reject(RejectReason::HistogramCounts);
        }
        let Some(index) = self.stored_index(sign, index) else { return self.reject(RejectReason::HistogramBuckets) };
        let buckets = match sign {
            Sign::Positive => &mut self.histogram.positive,
            Sign::Negative => &mut self.histogram.negative,
        };
        match buckets.last_mut() {
            Some(last) if last.index == index => last.count += count,
            Some(_) | None => buckets.push(Bucket { index, count }),
        }
        self.histogram.reduce_buckets(HISTOGRAM_BUCKETS_MAX);
    }

    /// The index at the current scale; `None` for a bucket that the layout does not have.
    fn stored_index(&self, sign: Sign, index: i64) -> Option<i32> {
        let (index, lowest, highest) = match &self.histogram.layout {
            BucketLayout::Exponential { scale, .. } => {
                let scale = i32::from(*scale);
                let index = ((index - 1) >> (self.sent_scale - scale)) + 1;
                // The bucket after that of the largest double counts infinity.
                (index, power_index(scale, EXPONENT_MIN), power_index(scale, EXPONENT_MAX) + 1)
            }
            BucketLayout::Custom(_) if sign == Sign::Negative => return None,
            BucketLayout::Custom(bounds) => (index, 0, i64::try_from(bounds.len()).ok()?),
        };
        if (lowest..=highest).contains(&index) { i32::try_from(index).ok() } else { None }
    }

    /// The histogram with its buckets, and without its totals.
    pub(crate) fn finish(mut self) -> Result<NativeHistogram, RejectReason> {
        self.histogram.positive.shrink_to_fit();
        self.histogram.negative.shrink_to_fit();
        self.fault.map_or(Ok(self.histogram), Err)
    }
}

/// Returns the index of the bucket that holds two to the power of `exponent`.
fn power_index(scale: i32, exponent: i64) -> i64 {
    if scale >= 0 { exponent << scale } else { exponent >> -scale }
}

/// Exact up to 2^53, and the nearest double beyond.
#[allow(clippy::cast_precision_loss)]
pub(crate) fn as_count(count: u64) -> f64 {
    count as f64
}
