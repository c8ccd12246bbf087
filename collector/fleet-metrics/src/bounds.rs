//! Buckets of histograms. Series with equal bounds share them, along with the texts that scrapes show.
//!
//! The text formats of Prometheus have no exponential histograms, so those become buckets between powers of a base.
//! Their range only grows during the life of a series: a bucket that was shown once stays.

use crate::limits::{BOUNDS_KEPT, EXPONENTIAL_BUCKETS_MAX, EXPONENTIAL_SCALE_MAX};
use crate::numbers;
use model::ExponentialPoint;
use std::collections::HashMap;
use std::sync::Arc;

/// Upper bounds of buckets, ascending; there is one more bucket above the last.
#[derive(Debug, PartialEq)]
pub(crate) struct Bounds {
    pub(crate) values: Box<[f64]>,
    /// As written in the label `le`.
    pub(crate) texts: Box<[Box<str>]>,
}

impl Bounds {
    fn new(values: &[f64]) -> Bounds {
        let text = |bound: &f64| {
            let mut text = String::new();
            numbers::push_bound(&mut text, *bound);
            text.into_boxed_str()
        };
        Bounds { values: values.into(), texts: values.iter().map(text).collect() }
    }

    /// The bucket that counts `value`.
    pub(crate) fn bucket_of(&self, value: f64) -> usize {
        self.values.partition_point(|bound| *bound < value)
    }
}

/// All bounds in use, and some that are not swept yet.
#[derive(Debug, Default)]
pub(crate) struct BoundsTable {
    known: HashMap<Vec<u64>, Arc<Bounds>>,
    /// How many bounds there are in all.
    count: usize,
    /// How many remained after the last sweep.
    count_in_use: usize,
}

impl BoundsTable {
    /// Interns these bounds.
    pub(crate) fn shared(&mut self, values: &[f64]) -> Arc<Bounds> {
        let bits: Vec<u64> = values.iter().map(|value| value.to_bits()).collect();
        if let Some(known) = self.known.get(&bits) {
            return known.clone();
        }
        // A sender that changes its bounds with each point would fill the memory with them.
        if self.count > 2 * self.count_in_use.max(BOUNDS_KEPT) {
            self.sweep();
        }
        self.count += values.len();
        let new = Arc::new(Bounds::new(values));
        self.known.insert(bits, new.clone());
        new
    }

    /// Drops those that no series has any more.
    pub(crate) fn sweep(&mut self) {
        self.known.retain(|_, bounds| Arc::strong_count(bounds) > 1);
        self.count = self.known.keys().map(Vec::len).sum();
        self.count_in_use = self.count;
    }
}

/// The buckets of an exponential histogram as they are shown: one up to 0, `buckets` from index `first` on, and one for what no
/// double can bound.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Spread {
    scale: i32,
    first: i64,
    buckets: usize,
}

/// Below this scale one bucket holds all doubles above 1.
const SCALE_MIN: i32 = -10;

impl Spread {
    /// Scale, first index and number of buckets, for a snapshot.
    pub(crate) fn into_parts(self) -> (i32, i64, u32) {
        (self.scale, self.first, u32::try_from(self.buckets).unwrap_or(0))
    }

    /// The inverse of [`Spread::into_parts`]; `None` for invalid values.
    pub(crate) fn from_parts(scale: i32, first: i64, buckets: u32) -> Option<Spread> {
        let buckets = usize::try_from(buckets).ok()?;
        let is_valid = (SCALE_MIN..=EXPONENTIAL_SCALE_MAX).contains(&scale)
            && first.unsigned_abs() <= 4_096
            && buckets <= EXPONENTIAL_BUCKETS_MAX;
        is_valid.then_some(Spread { scale, first, buckets })
    }

    /// Upper ends of its buckets but the last.
    pub(crate) fn bounds(self) -> Vec<f64> {
        let mut bounds = vec![0.0];
        let exponent = f64::from(-self.scale).exp2();
        let indexes = (self.first..).take(self.buckets);
        bounds.extend(indexes.map(|index| (numbers::of_int(index + 1) * exponent).exp2()));
        bounds
    }

    /// The lowest and the highest index whose bucket has an upper end above 0 that a double can hold.
    fn limits(scale: i32) -> (i64, i64) {
        let scaled = |exponent: i64| if scale >= 0 { exponent << scale } else { exponent >> -scale };
        (-scaled(1074), scaled(1024) - 2)
    }

    fn coarser(self, scale: i32) -> (i64, i64) {
        let shift = self.scale - scale;
        let last = self.first + i64::try_from(self.buckets).unwrap_or(0) - 1;
        (coarse(self.first, shift), coarse(last, shift))
    }
}

/// The index of a bucket in a scale that is `steps` coarser.
fn coarse(index: i64, steps: i32) -> i64 {
    index >> steps.clamp(0, 63)
}

/// The counts of a spread: values up to 0, each bucket, and values above all buckets.
pub(crate) type SpreadCounts = Vec<u64>;

/// Puts a point into buckets whose range holds that of `before` too. With `adds` the counts of `before` are added.
pub(crate) fn spread(point: &ExponentialPoint, before: Option<(Spread, &[u64])>, adds: bool) -> (Spread, SpreadCounts) {
    let own_scale = point.scale.clamp(SCALE_MIN, i32::from(i8::MAX));
    let counted = || {
        let indexes = i64::from(point.positive.offset)..;
        let counts = indexes.zip(&point.positive.counts).filter(|(_, count)| **count > 0);
        // The point is coarser than the lowest scale, which only distinguishes values below and above 1.
        counts.map(|(index, count)| (if point.scale < SCALE_MIN { index.clamp(-1, 0) } else { index }, *count))
    };
    let mut scale = own_scale.min(EXPONENTIAL_SCALE_MAX);
    if let Some((before, _)) = before {
        scale = scale.min(before.scale);
    }
    let (first, last, scale) = loop {
        let (lowest, highest) = Spread::limits(scale);
        let own = counted().map(|(index, _)| coarse(index, own_scale - scale)).filter(|index| *index <= highest);
        let old = before.filter(|(before, _)| before.buckets > 0).map(|(before, _)| before.coarser(scale));
        let range = own.map(|index| (index, index)).chain(old).fold(None, |range, (low, high)| match range {
            None => Some((low, high)),
            Some((first, last)) => Some((low.min(first), high.max(last))),
        });
        let Some((first, last)) = range else { break (0, -1, scale) };
        // The highest bucket of a finer scale ends above all doubles in a coarser one.
        let (first, last) = (first.clamp(lowest, highest), last.clamp(lowest, highest));
        let is_narrow = last - first < i64::try_from(EXPONENTIAL_BUCKETS_MAX).unwrap_or(i64::MAX);
        if is_narrow || scale == SCALE_MIN {
            break (first, last, scale);
        }
        scale -= 1;
    };
    let buckets = usize::try_from(last - first + 1).unwrap_or(0);
    let mut counts = vec![0u64; buckets + 2];
    let place_of = |index: i64| usize::try_from(index - first + 1).unwrap_or(1).clamp(1, buckets + 1);
    let mut add = |place: usize, count: u64| counts[place] = counts[place].saturating_add(count);
    add(0, point.negative.counts.iter().fold(point.zero_count, |sum, count| sum.saturating_add(*count)));
    for (index, count) in counted() {
        add(place_of(coarse(index, own_scale - scale).max(first)), count);
    }
    if let Some((before, old)) = before.filter(|_| adds)
        && let [low, rest @ .., beyond] = old
    {
        add(0, *low);
        add(buckets + 1, *beyond);
        for (index, count) in (before.first..).zip(rest) {
            add(place_of(coarse(index, before.scale - scale).max(first)), *count);
        }
    }
    (Spread { scale, first, buckets }, counts)
}

#[cfg(test)]
mod tests;
