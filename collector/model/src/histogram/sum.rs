//! Sums, differences and resets of histograms whose layouts may differ.
//!
//! The result has the finest layout that holds both: the lower scale and the wider zero bucket, or the custom bounds that
//! both have. These are the rules of Prometheus' specification of native histograms.

use super::{Bucket, BucketLayout, NativeHistogram, ResetHint, exponential_bound, join_equal};
use std::borrow::Cow;
use std::sync::Arc;

/// One histogram is exponential and the other has custom bounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("an exponential histogram cannot be combined with one that has custom bounds")]
pub struct MixedLayouts;

/// What happened to custom bounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BoundsMatch {
    /// They were equal, or the histograms are exponential.
    Kept,
    /// They differed, and only those that both had remain.
    Intersected,
}

impl NativeHistogram {
    /// Adds the observations of another histogram. The reset hint stays. After an error nothing has changed.
    pub fn add(&mut self, other: &NativeHistogram) -> Result<BoundsMatch, MixedLayouts> {
        self.add_times(other, 1.0)
    }

    /// Like [`NativeHistogram::add`], but subtracts.
    pub fn subtract(&mut self, other: &NativeHistogram) -> Result<BoundsMatch, MixedLayouts> {
        self.add_times(other, -1.0)
    }

    fn add_times(&mut self, other: &NativeHistogram, factor: f64) -> Result<BoundsMatch, MixedLayouts> {
        let (other, bounds) = self.align_with(other)?;
        self.count += other.count * factor;
        self.sum += other.sum * factor;
        self.zero_count += other.zero_count * factor;
        add_buckets(&mut self.positive, &other.positive, factor);
        add_buckets(&mut self.negative, &other.negative, factor);
        Ok(bounds)
    }

    /// Changes this histogram to the layout that holds both, and returns the other in that layout.
    pub fn align_with<'o>(
        &mut self,
        other: &'o NativeHistogram,
    ) -> Result<(Cow<'o, NativeHistogram>, BoundsMatch), MixedLayouts> {
        if self.layout == other.layout {
            return Ok((Cow::Borrowed(other), BoundsMatch::Kept));
        }
        match (&self.layout, &other.layout) {
            (BucketLayout::Exponential { scale: ours, .. }, BucketLayout::Exponential { scale: theirs, .. }) => {
                let scale = *ours.min(theirs);
                let mut other = other.clone();
                // Each round moves a threshold to the end of a bucket that it then absorbs, so the rounds end.
                while self.layout.zero_threshold() < other.layout.zero_threshold()
                    || other.layout.zero_threshold() < self.layout.zero_threshold()
                {
                    self.widen_zero_bucket(other.layout.zero_threshold());
                    other.widen_zero_bucket(self.layout.zero_threshold());
                }
                self.reduce_scale(scale);
                other.reduce_scale(scale);
                Ok((Cow::Owned(other), BoundsMatch::Kept))
            }
            (BucketLayout::Custom(ours), BucketLayout::Custom(theirs)) => {
                let shared: Arc<[f64]> = ours
                    .iter()
                    .copied()
                    .filter(|bound| theirs.get(theirs.partition_point(|other| other < bound)) == Some(bound))
                    .collect();
                let mut other = other.clone();
                self.keep_bounds(&shared);
                other.keep_bounds(&shared);
                Ok((Cow::Owned(other), BoundsMatch::Intersected))
            }
            (BucketLayout::Exponential { .. }, BucketLayout::Custom(_))
            | (BucketLayout::Custom(_), BucketLayout::Exponential { .. }) => Err(MixedLayouts),
        }
    }

    /// Whether a counter began again at zero between an earlier sample and this one: its hint says so, a count fell, or
    /// its layout became finer. Start times are not looked at.
    pub fn is_reset_after(&self, earlier: &NativeHistogram) -> bool {
        // `NotReset` is not trusted: it refers to the sample that was sent before, which may have been lost.
        if matches!(self.reset_hint, ResetHint::Reset | ResetHint::Delta) || self.count < earlier.count {
            return true;
        }
        if self.layout == earlier.layout {
            return self.has_less_than(earlier);
        }
        let mut aligned = self.clone();
        let Ok((earlier, bounds)) = aligned.align_with(earlier) else { return true };
        (bounds == BoundsMatch::Kept && aligned.layout != self.layout) || aligned.has_less_than(&earlier)
    }

    /// Whether any bucket has less than that of another histogram with the same layout.
    fn has_less_than(&self, other: &NativeHistogram) -> bool {
        self.zero_count < other.zero_count
            || has_smaller_bucket(&self.positive, &other.positive)
            || has_smaller_bucket(&self.negative, &other.negative)
    }

    /// Raises the zero threshold to `threshold`, or to the end of a bucket with observations that it would cut.
    pub fn widen_zero_bucket(&mut self, threshold: f64) {
        let BucketLayout::Exponential { scale, zero_threshold } = &mut self.layout else { return };
        if threshold <= *zero_threshold {
            return;
        }
        *zero_threshold = threshold;
        for buckets in [&mut self.positive, &mut self.negative] {
            let absorbed =
                buckets.partition_point(|bucket| exponential_bound(bucket.index.saturating_sub(1), *scale) < threshold);
            for bucket in buckets.drain(..absorbed) {
                self.zero_count += bucket.count;
                *zero_threshold = zero_threshold.max(exponential_bound(bucket.index, *scale));
            }
        }
    }

    /// Moves the counts into the buckets of some of its custom bounds.
    fn keep_bounds(&mut self, kept: &Arc<[f64]>) {
        for bucket in &mut self.positive {
            let (_, upper) = self.layout.bounds(bucket.index);
            bucket.index = i32::try_from(kept.partition_point(|bound| *bound < upper)).unwrap_or(i32::MAX);
        }
        join_equal(&mut self.positive);
        self.layout = BucketLayout::Custom(kept.clone());
    }
}

/// Whether any bucket counts less than the same bucket of `other`. Both lists are sorted by index.
fn has_smaller_bucket(buckets: &[Bucket], other: &[Bucket]) -> bool {
    let mut buckets = buckets.iter().peekable();
    other.iter().any(|other| {
        while buckets.next_if(|bucket| bucket.index < other.index).is_some() {}
        buckets.next_if(|bucket| bucket.index == other.index).map_or(0.0, |bucket| bucket.count) < other.count
    })
}

fn add_buckets(buckets: &mut Vec<Bucket>, other: &[Bucket], factor: f64) {
    // The samples of one series mostly fill the same buckets.
    if buckets.len() == other.len() && buckets.iter().zip(other).all(|(bucket, other)| bucket.index == other.index) {
        for (bucket, other) in buckets.iter_mut().zip(other) {
            bucket.count += other.count * factor;
        }
        buckets.retain(|bucket| bucket.count != 0.0);
        return;
    }
    if other.len() <= IN_PLACE_BUCKETS_MAX && other.len() < buckets.len() {
        for bucket in other {
            add_in_place(buckets, bucket.index, bucket.count * factor);
        }
        return;
    }
    let mut merged = Vec::with_capacity(buckets.len().max(other.len()));
    let mut rest = buckets.iter().copied().peekable();
    for bucket in other {
        merged.extend(std::iter::from_fn(|| rest.next_if(|existing| existing.index < bucket.index)));
        let before = rest.next_if(|existing| existing.index == bucket.index).map_or(0.0, |existing| existing.count);
        let count = before + bucket.count * factor;
        if count != 0.0 {
            merged.push(Bucket { index: bucket.index, count });
        }
    }
    merged.extend(rest);
    *buckets = merged;
}

/// Up to this many buckets are searched one by one, which costs less than copying all of a larger histogram.
const IN_PLACE_BUCKETS_MAX: usize = 16;

fn add_in_place(buckets: &mut Vec<Bucket>, index: i32, count: f64) {
    match buckets.binary_search_by_key(&index, |bucket| bucket.index) {
        Ok(index) if buckets[index].count + count == 0.0 => {
            buckets.remove(index);
        }
        Ok(index) => buckets[index].count += count,
        Err(_) if count == 0.0 => {}
        Err(position) => buckets.insert(position, Bucket { index, count }),
    }
}
