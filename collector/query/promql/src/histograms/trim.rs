//! `h </ x` and `h >/ x`: a histogram without its observations above or below a value.
//!
//! The bucket that holds the value is divided as `histogram_fraction` would divide it. If anything is removed, the sum is
//! estimated from the middles of the remaining buckets.

use super::shares::{Axis, Slot};
use crate::plan::Trim;
use model::{Bucket, BucketLayout, BucketRange, NativeHistogram};

pub(crate) fn trimmed(histogram: &NativeHistogram, trim: Trim, limit: f64) -> NativeHistogram {
    let mut trimmer = Trimmer { histogram, trim, limit, count: 0.0, sum: 0.0, is_changed: false };
    let positive = trimmer.trim_side(&histogram.positive, Slot::Positive);
    let negative = trimmer.trim_side(&histogram.negative, Slot::Negative);
    let zero_count = if histogram.zero_count > 0.0 {
        trimmer.trim_bucket(Slot::Zero(histogram.zero_count))
    } else {
        histogram.zero_count
    };
    let Trimmer { count, sum, is_changed, .. } = trimmer;
    if !is_changed {
        return histogram.clone();
    }
    NativeHistogram { count, sum, zero_count, positive, negative, ..histogram.emptied() }
}

/// Trims the buckets of a histogram and adds up what remains.
struct Trimmer<'a> {
    histogram: &'a NativeHistogram,
    trim: Trim,
    limit: f64,
    count: f64,
    sum: f64,
    is_changed: bool,
}

impl Trimmer<'_> {
    /// Returns the count that remains of one bucket.
    fn trim_bucket(&mut self, slot: Slot) -> f64 {
        let range = slot.range(self.histogram);
        let (share, middle) = remainder(&self.histogram.layout, range, self.trim, self.limit);
        let kept = if share == 0.0 { 0.0 } else { range.count * share };
        self.count += kept;
        self.sum += kept * middle;
        self.is_changed |= kept != range.count;
        kept
    }

    /// Trims the buckets of one sign, and drops the empty ones.
    fn trim_side(&mut self, buckets: &[Bucket], slot: fn(Bucket) -> Slot) -> Vec<Bucket> {
        let kept = buckets.iter().map(|&bucket| Bucket { count: self.trim_bucket(slot(bucket)), ..bucket });
        kept.filter(|bucket| bucket.count != 0.0).collect()
    }
}

/// The share of a bucket that remains, and the value that stands for its observations.
fn remainder(layout: &BucketLayout, mut range: BucketRange, trim: Trim, limit: f64) -> (f64, f64) {
    const NOTHING: (f64, f64) = (0.0, 0.0);
    let axis = Axis::new(layout, range);
    let (is_whole, is_cut) = match trim {
        Trim::Upper => (range.upper <= limit, range.lower < limit),
        Trim::Lower => (range.lower >= limit, range.upper > limit),
    };
    // A zero bucket without width is at the limit. As in Prometheus, only `>/` keeps it.
    if !is_cut && (!is_whole || trim == Trim::Upper && range.lower == range.upper) {
        return NOTHING;
    }
    match (range.lower, range.upper) {
        (f64::NEG_INFINITY, f64::INFINITY) => return if is_whole { (1.0, 0.0) } else { NOTHING },
        // The observations of an open bucket may be infinitely far out, so a limit inside of it removes all or none.
        (f64::NEG_INFINITY, ..=0.0) if is_whole || trim == Trim::Upper => {
            return (1.0, if is_whole { range.upper } else { limit });
        }
        (_, f64::INFINITY) if is_whole || trim == Trim::Lower => {
            return (1.0, if is_whole { range.lower } else { limit });
        }
        (_, f64::INFINITY) => return NOTHING,
        (f64::NEG_INFINITY, _) if !is_whole && limit < 0.0 => return NOTHING,
        // A first bucket with a positive bound begins at 0.
        (f64::NEG_INFINITY, _) => range.lower = 0.0,
        _ => {}
    }
    match trim {
        _ if is_whole => (1.0, axis.middle(range.lower, range.upper)),
        Trim::Upper => (axis.share_below(range, limit), axis.middle(range.lower, limit)),
        Trim::Lower => (1.0 - axis.share_below(range, limit), axis.middle(limit, range.upper)),
    }
}
