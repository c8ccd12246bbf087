//! The sum of many histograms, for `sum`, `avg` and their `_over_time` forms.
//!
//! Each count is a compensated [`Sum`]. A sum of histograms with disjoint buckets grows with each of them, so every
//! change is charged.

use super::{joined_hint, layout_bounds, work};
use crate::PromqlError;
use crate::meter::Tally;
use crate::notes::remarks::{Operation, Remark, Remarks};
use crate::sum::{FineSum, Sum};
use model::{BoundsMatch, Bucket, BucketLayout, NativeHistogram, ResetHint, coarser_index};

/// Once a number is this large, all are kept multiplied by [`SHRINK`], so that an average does not overflow on the way.
const HUGE: f64 = 1e290;
/// 2^-64, which changes no digits.
const SHRINK: f64 = 1.0 / 18_446_744_073_709_551_616.0;

/// Buckets by ascending index.
type Side = Vec<(i32, Sum)>;

#[derive(Debug, Clone, Default)]
pub(crate) struct Total {
    /// The number of histograms in it.
    added: f64,
    layout: BucketLayout,
    reset_hint: ResetHint,
    /// Count, sum and zero count.
    stats: [FineSum; 3],
    /// Positive and negative buckets.
    sides: [Side; 2],
    is_shrunk: bool,
    seen: NoteReasons,
}

/// The reasons for warnings and infos.
#[derive(Debug, Clone, Copy, Default)]
struct NoteReasons {
    reset: bool,
    not_reset: bool,
    other_bounds: bool,
    mixed_layouts: bool,
}

impl Total {
    pub(crate) fn is_empty(&self) -> bool {
        self.added == 0.0
    }

    /// Its memory outside of the struct.
    pub(crate) fn bytes(&self) -> usize {
        let own_bounds = if self.seen.other_bounds { size_of_val(layout_bounds(&self.layout)) } else { 0 };
        own_bounds + (self.sides[0].capacity() + self.sides[1].capacity()) * size_of::<(i32, Sum)>()
    }

    fn work(&self) -> usize {
        1 + self.sides[0].len() + self.sides[1].len() + layout_bounds(&self.layout).len()
    }

    /// Adds a histogram, and charges the work and the growth.
    pub(crate) fn add(&mut self, histogram: &NativeHistogram, tally: &mut Tally<'_>) -> Result<(), PromqlError> {
        tally.worked(self.work() + work(histogram))?;
        let before = self.bytes();
        let hint = histogram.reset_hint;
        let seen = NoteReasons {
            reset: hint == ResetHint::Reset,
            not_reset: hint == ResetHint::NotReset,
            ..NoteReasons::default()
        };
        self.admit(1.0, &histogram.layout, hint, seen);
        if histogram.count.abs().max(histogram.sum.abs()) > HUGE {
            self.shrink();
        }
        self.merge_histogram(histogram, if self.is_shrunk { SHRINK } else { 1.0 });
        tally.resize(before, self.bytes())
    }

    /// Like [`Total::add`], for all histograms of another total.
    pub(crate) fn join(&mut self, other: &Total, tally: &mut Tally<'_>) -> Result<(), PromqlError> {
        if other.is_empty() {
            return Ok(());
        }
        tally.worked(self.work() + other.work())?;
        let before = self.bytes();
        self.admit(other.added, &other.layout, other.reset_hint, other.seen);
        if other.is_shrunk {
            self.shrink();
        }
        let factor = if self.is_shrunk && !other.is_shrunk { SHRINK } else { 1.0 };
        if self.fits(&other.layout) {
            let sides = [&other.sides[0][..], &other.sides[1][..]];
            let stats = other.stats.map(|sum| sum.times(factor));
            self.merge(&other.layout, stats, sides, |&(index, sum)| (index, sum.times(factor)));
        } else {
            self.merge_histogram(&other.histogram(|number| number), factor);
        }
        tally.resize(before, self.bytes())
    }

    /// The sum. `None`, with a warning, if the layouts cannot be combined.
    pub(crate) fn sum(&self, operation: Operation, remarks: &mut Remarks<'_>) -> Option<NativeHistogram> {
        self.divided(1.0, operation, remarks)
    }

    /// Like [`Total::sum`], for the average.
    pub(crate) fn average(&self, remarks: &mut Remarks<'_>) -> Option<NativeHistogram> {
        self.divided(self.added, Operation::Aggregation, remarks)
    }

    fn divided(&self, divisor: f64, operation: Operation, remarks: &mut Remarks<'_>) -> Option<NativeHistogram> {
        if self.seen.mixed_layouts {
            remarks.add(Remark::MixedLayouts);
            return None;
        }
        if self.seen.other_bounds {
            remarks.add(Remark::BoundsReconciled(operation));
        }
        // A rate adds up the samples around resets on purpose.
        if self.seen.reset && self.seen.not_reset && operation == Operation::Aggregation {
            remarks.add(Remark::ResetsConflict(operation));
        }
        let divisor = if self.is_shrunk { divisor * SHRINK } else { divisor };
        Some(self.histogram(|number| number / divisor))
    }

    fn histogram(&self, of: impl Fn(f64) -> f64) -> NativeHistogram {
        let [count, sum, zero_count] = self.stats.map(|sum| of(sum.value()));
        let [positive, negative] = self.sides.each_ref().map(|side| {
            let mut buckets: Vec<_> =
                side.iter().map(|&(index, sum)| Bucket { index, count: of(sum.value()) }).collect();
            buckets.retain(|bucket| bucket.count != 0.0);
            buckets
        });
        let reset_hint = self.reset_hint;
        let layout = self.layout.clone();
        NativeHistogram { reset_hint, layout, count, sum, zero_count, positive, negative }
    }

    /// Takes in everything about more histograms except their numbers.
    fn admit(&mut self, added: f64, layout: &BucketLayout, reset_hint: ResetHint, seen: NoteReasons) {
        if self.is_empty() {
            self.layout = layout.clone();
            self.reset_hint = reset_hint;
        }
        self.added += added;
        self.reset_hint = joined_hint(self.reset_hint, reset_hint);
        self.seen.reset |= seen.reset;
        self.seen.not_reset |= seen.not_reset;
        self.seen.other_bounds |= seen.other_bounds;
        self.seen.mixed_layouts |= seen.mixed_layouts;
    }

    fn shrink(&mut self) {
        if !self.is_shrunk {
            self.is_shrunk = true;
            for (_, sum) in self.sides.iter_mut().flatten() {
                *sum = sum.times(SHRINK);
            }
            self.stats = self.stats.map(|sum| sum.times(SHRINK));
        }
    }

    /// Whether a layout differs from its own in nothing but the scale.
    fn fits(&self, layout: &BucketLayout) -> bool {
        match (&self.layout, layout) {
            (BucketLayout::Exponential { .. }, BucketLayout::Exponential { zero_threshold, .. }) => {
                self.layout.zero_threshold() == *zero_threshold
            }
            (left, right) => left == right,
        }
    }

    fn merge_histogram(&mut self, histogram: &NativeHistogram, factor: f64) {
        if self.fits(&histogram.layout) {
            return self.merge_fitting(histogram, factor);
        }
        // Another zero threshold or other bounds are rare, so the compensation so far is rounded in.
        let mut own_histogram = self.histogram(|number| number);
        let Ok((aligned, bounds)) = own_histogram.align_with(histogram) else {
            self.seen.mixed_layouts = true;
            return;
        };
        self.seen.other_bounds |= bounds == BoundsMatch::Intersected;
        self.layout = own_histogram.layout.clone();
        self.stats = Default::default();
        self.sides = Default::default();
        self.merge_fitting(&own_histogram, 1.0);
        self.merge_fitting(&aligned, factor);
    }

    fn merge_fitting(&mut self, histogram: &NativeHistogram, factor: f64) {
        let stats =
            [histogram.count, histogram.sum, histogram.zero_count].map(|number| FineSum::from_value(number * factor));
        let sides = [&histogram.positive[..], &histogram.negative[..]];
        self.merge(&histogram.layout, stats, sides, |bucket| (bucket.index, Sum::new(bucket.count * factor)));
    }

    /// Adds numbers whose layout [`Total::fits`].
    fn merge<B>(
        &mut self,
        layout: &BucketLayout,
        stats: [FineSum; 3],
        sides: [&[B]; 2],
        read: impl Fn(&B) -> (i32, Sum),
    ) {
        let mut steps = 0;
        if let BucketLayout::Exponential { scale: layout_scale, .. } = &mut self.layout
            && let BucketLayout::Exponential { scale, .. } = layout
        {
            if scale < layout_scale {
                for side in &mut self.sides {
                    let finer = std::mem::take(side);
                    merge_side(side, finer.into_iter(), layout_scale.abs_diff(*scale));
                }
                *layout_scale = *scale;
            }
            steps = scale.abs_diff(*layout_scale);
        }
        for (total, more) in self.stats.iter_mut().zip(stats) {
            *total = total.plus(more);
        }
        for (total, more) in self.sides.iter_mut().zip(sides) {
            merge_side(total, more.iter().map(&read), steps);
        }
    }
}

/// Adds buckets whose scale is higher by `steps`. It allocates only if some of them are new.
fn merge_side(side: &mut Side, more: impl Iterator<Item = (i32, Sum)>, steps: u8) {
    if side.is_empty() && steps == 0 {
        *side = more.collect();
        return;
    }
    let mut new = Side::new();
    let mut position = 0;
    for (index, sum) in more {
        let index = coarser_index(index, steps);
        while side.get(position).is_some_and(|known| known.0 < index) {
            position += 1;
        }
        match side.get_mut(position).filter(|known| known.0 == index).or_else(|| new.last_mut()) {
            Some(known) if known.0 == index => known.1 = known.1.plus(sum),
            _ => new.push((index, sum)),
        }
    }
    if !new.is_empty() {
        side.reserve_exact(new.len());
        side.append(&mut new);
        // A stable sort merges two sorted runs in one pass.
        side.sort_by_key(|bucket| bucket.0);
    }
}
