//! Turns a row of histograms into lists and back.
//!
//! Counts are stored bucket by bucket, as *runs*: the counts of one bucket in consecutive samples. The differences within a
//! run are the observations of one interval, which are small numbers. Each run continues where the previous one ended, so
//! no jump widens the packed differences.

use crate::formats::series::lists::{GroupLists, LISTS, List, RowKind};
use crate::formats::series::{scaled, unscaled};
use model::{Bucket, BucketLayout, NativeHistogram, ResetHint};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// A row ends with the histogram that brings it to this many counts. Reading one sample unpacks its whole row.
pub const ROW_COUNTS: usize = 1 << 16;
/// The memory of a histogram, in buckets. It bounds rows of histograms that have few.
pub const HISTOGRAM_COUNTS: usize = 12;
/// A run continues across this many samples in which its bucket is empty. A new run would cost as much.
const GAP_MAX: usize = 32;
/// The slots of the cache of runs. Histograms mostly have at most 160 buckets on a side.
const RECENT_RUNS: usize = 512;

/// The reset hints by their number in a file.
pub const RESET_HINTS: [ResetHint; 5] =
    [ResetHint::Unknown, ResetHint::Reset, ResetHint::NotReset, ResetHint::Gauge, ResetHint::Delta];

const NEGATIVE: i64 = -1;
const ZERO: i64 = 0;
const POSITIVE: i64 = 1;
/// The run of `count`. Among whole numbers it holds only what the buckets lack, which is usually nothing.
const TOTAL: i64 = 2;

/// A side and an index.
type BucketKey = (i64, i32);

struct Run {
    key: BucketKey,
    first: usize,
    counts: Vec<f64>,
}

/// The number of a reset hint in a file.
pub fn hint_number(hint: ResetHint) -> u8 {
    (0..).zip(RESET_HINTS).find(|(_, other)| *other == hint).map_or(0, |(number, _)| number)
}

/// Adds the first histograms of `samples` that fit into one row. Returns them, and the kind of the row.
pub(crate) fn put_row<'h>(
    samples: &'h [Option<Arc<NativeHistogram>>],
    lists: &mut GroupLists,
) -> (Vec<&'h NativeHistogram>, RowKind) {
    let first = samples[0].as_deref().expect("a row of histograms begins with one");
    let mut row = Vec::new();
    let mut runs = Runs::default();
    for sample in samples {
        let Some(histogram) = sample.as_deref() else { break };
        if !share_row(first, histogram) {
            break;
        }
        runs.add(row.len(), histogram);
        row.push(histogram);
        if runs.counts + row.len() * HISTOGRAM_COUNTS >= ROW_COUNTS {
            break;
        }
    }
    put_runs(runs.all, &row, lists);
    lists.extend(List::Hints, row.iter().map(|histogram| hint_number(histogram.reset_hint).into()));
    let kind = match &first.layout {
        BucketLayout::Exponential { zero_threshold, .. } => {
            lists.extend_doubles(List::Bounds, &[*zero_threshold]);
            RowKind::Exponential
        }
        BucketLayout::Custom(bounds) => {
            lists.extend_doubles(List::Bounds, bounds);
            RowKind::CustomBounds
        }
    };
    let scales = row.iter().filter_map(|histogram| match histogram.layout {
        BucketLayout::Exponential { scale, .. } => Some(scale.into()),
        BucketLayout::Custom(_) => None,
    });
    lists.extend(List::Scales, scales);
    (row, kind)
}

/// Whether two lists of bounds have the same bits.
pub fn are_same_bounds(left: &[f64], right: &[f64]) -> bool {
    std::ptr::eq(left, right) || left.iter().map(|bound| bound.to_bits()).eq(right.iter().map(|bound| bound.to_bits()))
}

/// The scale may change within a row, because senders of deltas choose it anew for each.
fn share_row(histogram: &NativeHistogram, other: &NativeHistogram) -> bool {
    let has_same_bounds = match (&histogram.layout, &other.layout) {
        (BucketLayout::Custom(left), BucketLayout::Custom(right)) => are_same_bounds(left, right),
        (BucketLayout::Exponential { zero_threshold, .. }, BucketLayout::Exponential { zero_threshold: other, .. }) => {
            zero_threshold.to_bits() == other.to_bits()
        }
        (BucketLayout::Custom(_), BucketLayout::Exponential { .. })
        | (BucketLayout::Exponential { .. }, BucketLayout::Custom(_)) => false,
    };
    has_same_bounds && (histogram.reset_hint == ResetHint::Delta) == (other.reset_hint == ResetHint::Delta)
}

/// The runs of a row that is being written.
#[derive(Default)]
struct Runs {
    all: Vec<Run>,
    /// The latest run of each bucket.
    latest: BTreeMap<BucketKey, usize>,
    /// A cache of `latest`, by the low bits of the bucket's index.
    recent: Vec<usize>,
    counts: usize,
}

impl Runs {
    fn add(&mut self, index: usize, histogram: &NativeHistogram) {
        let negative = histogram.negative.iter().map(|bucket| ((NEGATIVE, bucket.index), bucket.count));
        let positive = histogram.positive.iter().map(|bucket| ((POSITIVE, bucket.index), bucket.count));
        let cells = negative.chain([((ZERO, 0), histogram.zero_count)]).chain(positive);
        self.recent.resize(RECENT_RUNS, usize::MAX);
        for (key, count) in cells.filter(|(_, count)| count.to_bits() != 0) {
            let side_start = usize::from(key.0 != POSITIVE) * RECENT_RUNS / 2;
            let slot = (key.1.cast_unsigned() as usize).wrapping_add(side_start) % RECENT_RUNS;
            let recent = Some(self.recent[slot]).filter(|run| self.all.get(*run).is_some_and(|run| run.key == key));
            let known = recent.or_else(|| self.latest.get(&key).copied());
            let number = known
                .filter(|run| index <= self.all[*run].first + self.all[*run].counts.len() + GAP_MAX)
                .unwrap_or_else(|| {
                    self.latest.insert(key, self.all.len());
                    self.all.push(Run { key, first: index, counts: Vec::new() });
                    self.all.len() - 1
                });
            let run = &mut self.all[number];
            self.counts += index + 1 - run.first - run.counts.len();
            run.counts.resize(index - run.first, 0.0);
            run.counts.push(count);
            self.recent[slot] = number;
        }
    }
}

fn put_runs(mut runs: Vec<Run>, row: &[&NativeHistogram], lists: &mut GroupLists) {
    runs.sort_unstable_by_key(|run| (run.key, run.first));
    let totals: Vec<f64> = row.iter().map(|histogram| histogram.count).collect();
    let remainders = remainders(&runs, &totals);
    let is_whole = remainders.is_some();
    let counts = remainders.unwrap_or(totals);
    if counts.iter().any(|count| count.to_bits() != 0) {
        runs.push(Run { key: (TOTAL, 0), first: 0, counts });
    }
    let is_delta = row[0].reset_hint == ResetHint::Delta;
    for Run { key: (side, index), first, counts } in &runs {
        lists.push(List::RunSides, *side);
        lists.push(List::RunIndexes, (*index).into());
        lists.push(List::RunFirsts, signed_index(*first));
        lists.push(List::RunLengths, signed_index(counts.len()));
        if !is_whole {
            lists.extend_doubles(List::FloatCounts, counts);
            continue;
        }
        let mut last = lists.last(List::Counts);
        let base = if is_delta { 0 } else { whole_count(&counts[0]) }.wrapping_sub(last);
        lists.push(List::RunBases, base);
        let numbers = counts.iter().map(whole_count).map(|count| {
            last = if is_delta { last.wrapping_add(count) } else { count.wrapping_sub(base) };
            last
        });
        lists.extend(List::Counts, numbers);
    }
}

/// Returns a count as an integer, or zero if it is not one.
fn whole_count(count: &f64) -> i64 {
    scaled(*count, 0).unwrap_or_default()
}

/// Converts an index to the type that lists store.
fn signed_index(index: usize) -> i64 {
    (index as u64).cast_signed()
}

/// For each sample the observations that are in no bucket. `None` unless all counts are whole numbers.
fn remainders(runs: &[Run], totals: &[f64]) -> Option<Vec<f64>> {
    let mut rest: Vec<i64> = totals.iter().map(|total| scaled(*total, 0)).collect::<Option<_>>()?;
    for run in runs {
        for (rest, count) in rest[run.first..].iter_mut().zip(&run.counts) {
            *rest = rest.checked_sub(scaled(*count, 0)?)?;
        }
    }
    rest.into_iter().map(|rest| scaled(rest as f64, 0).map(|_| rest as f64)).collect()
}

/// The histograms at the places `wanted` of a row, whose sums are given. `None` when the lists contradict each other.
pub(crate) fn read_row(
    lists: &[&[u64]; LISTS],
    kind: RowKind,
    wanted: Range<usize>,
    sums: &[f64],
) -> Option<Vec<NativeHistogram>> {
    let list = |list: List| lists[list as usize];
    let mut row = empty_histograms(lists, kind, wanted.clone(), sums)?;
    let is_delta = row.first()?.reset_hint == ResetHint::Delta;
    let is_whole = list(List::FloatCounts).is_empty();
    let mut cells = list(if is_whole { List::Counts } else { List::FloatCounts });
    let mut totals = vec![0i64; row.len()];
    let mut previous = ((i64::MIN, 0), 0);
    for (number, side) in list(List::RunSides).iter().enumerate() {
        let first = usize::try_from(*list(List::RunFirsts).get(number)?).ok()?;
        let length = usize::try_from(*list(List::RunLengths).get(number)?).ok()?;
        let key = (side.cast_signed(), i32::try_from(list(List::RunIndexes).get(number)?.cast_signed()).ok()?);
        if (key, first) < previous {
            return None;
        }
        let run = cells.split_off(..length)?;
        let end = first.checked_add(length)?;
        previous = (key, end);
        let base = if is_whole { *list(List::RunBases).get(number)? } else { 0 };
        for index in first.max(wanted.start)..end.min(wanted.end) {
            let cell = index - first;
            let at = index - wanted.start;
            let before = if is_delta && cell > 0 { run[cell - 1] } else { base.wrapping_neg() };
            let whole = run[cell].wrapping_sub(before).cast_signed();
            totals[at] = totals[at].wrapping_add(whole);
            let count = if is_whole { unscaled(whole, 0) } else { f64::from_bits(run[cell]) };
            match key.0 {
                _ if count.to_bits() == 0 => {}
                NEGATIVE => row[at].negative.push(Bucket { index: key.1, count }),
                ZERO => row[at].zero_count = count,
                POSITIVE => row[at].positive.push(Bucket { index: key.1, count }),
                TOTAL => row[at].count = count,
                _ => return None,
            }
        }
    }
    for (histogram, total) in row.iter_mut().zip(totals) {
        histogram.positive.shrink_to_fit();
        histogram.negative.shrink_to_fit();
        if is_whole {
            histogram.count = unscaled(total, 0);
        }
    }
    Some(row)
}

fn empty_histograms(
    lists: &[&[u64]; LISTS],
    kind: RowKind,
    wanted: Range<usize>,
    sums: &[f64],
) -> Option<Vec<NativeHistogram>> {
    let bounds: Arc<[f64]> = lists[List::Bounds as usize].iter().copied().map(f64::from_bits).collect();
    // Most runs span their row, so this is the usual number of buckets.
    let buckets = lists[List::Counts as usize].len().div_ceil(lists[List::Hints as usize].len().max(1));
    let histograms = wanted.zip(sums).map(|(index, sum)| {
        let reset_hint = *RESET_HINTS.get(usize::try_from(*lists[List::Hints as usize].get(index)?).ok()?)?;
        let layout = if kind == RowKind::CustomBounds {
            BucketLayout::Custom(bounds.clone())
        } else {
            BucketLayout::Exponential {
                scale: i8::try_from(lists[List::Scales as usize].get(index)?.cast_signed()).ok()?,
                zero_threshold: *bounds.first()?,
            }
        };
        let positive = Vec::with_capacity(buckets);
        Some(NativeHistogram { reset_hint, layout, sum: *sum, positive, ..NativeHistogram::default() })
    });
    histograms.collect()
}
