//! Chooses the values of `le` for the histograms of one name.
//!
//! Custom bounds are shown as they are. Exponential histograms get the first of these that exists:
//! 1. the bounds of stored classic series of that name, so that both can be added up while a fleet changes over;
//! 2. the bound that the selector names, as objectives such as `le="0.3"` do;
//! 3. the edges of all buckets that any of them fills, at the finest scale that the limit allows.

use super::{is_on_bound, signed};
use crate::limits::{CLASSIC_BOUNDS, CLASSIC_SERIES_TARGET, CLASSIC_SLICE_MS, CLASSIC_SLICES_MAX};
use crate::snapshot::SeriesSnapshot;
use model::{
    BucketLayout, FoundSeries, HISTOGRAM_SCALES, LabelMatcher, LabelTest, NativeHistogram, QueryWatch, Samples,
    SeriesError, SeriesSelection, SeriesSource,
};
use std::collections::BTreeSet;
use std::sync::Arc;

/// A zero threshold below this one only keeps buckets from being endless, and is shown as 0.
const NEGLIGIBLE_THRESHOLD: f64 = 1e-30;
/// The memory of a bound with its text.
const BOUND_BYTES: usize = 64;

/// The upper bound of a classic bucket.
#[derive(Clone)]
pub(super) struct Bound {
    pub(super) value: f64,
    pub(super) text: Arc<str>,
}

/// The bounds of each histogram that `selection` matches, ascending. `stored` are those of the stored series it matches.
pub(super) fn read_bounds<'t>(
    snapshot: &SeriesSnapshot,
    of_histograms: &SeriesSelection,
    histograms: &[FoundSeries],
    selection: &SeriesSelection,
    stored: impl Iterator<Item = &'t Arc<str>>,
    watch: &dyn QueryWatch,
) -> Result<Vec<Arc<[Bound]>>, SeriesError> {
    let most = (CLASSIC_SERIES_TARGET / histograms.len()).clamp(*CLASSIC_BOUNDS.start(), *CLASSIC_BOUNDS.end());
    let mut filled = FilledBuckets { all: None, most };
    // For each histogram: whether it was ever exponential, and the bits of its custom bounds.
    let mut layouts: Vec<(bool, BTreeSet<u64>)> = vec![Default::default(); histograms.len()];
    for slice in split_selection(of_histograms) {
        watch.worked(histograms.len())?;
        snapshot.read(&slice, histograms, watch, &mut |number, samples| {
            note_layouts(&mut layouts, &mut filled, watch, number, samples)
        })?;
    }
    let matchers: Vec<&LabelMatcher> = selection.matchers.iter().filter(|matcher| is_on_bound(matcher)).collect();
    let stored: BTreeSet<&Arc<str>> = stored.collect();
    let named = matchers.iter().find_map(|matcher| match &matcher.test {
        LabelTest::Equal(text) if !matcher.is_negated => Some(&**text),
        LabelTest::Equal(_) | LabelTest::Pattern(_) => None,
    });
    let shared: Vec<Bound> = match named {
        _ if !stored.is_empty() => stored.into_iter().filter_map(|text| Bound::parse(text)).collect(),
        Some(text) => Bound::parse(text).into_iter().collect(),
        // A pattern such as `1|2\.5` or `0\.[1-5]` names numbers that are seldom the edge of a bucket.
        None if matchers.iter().any(|matcher| !matcher.is_negated) => {
            let usual = filled.edges().into_iter().chain(round_numbers()).map(Bound::from_value);
            usual.chain(matchers.iter().flat_map(|matcher| numbers_in(matcher)).take(*CLASSIC_BOUNDS.end())).collect()
        }
        None => filled.edges().into_iter().map(Bound::from_value).collect(),
    };
    let of_exponential = select_bounds(&matchers, watch, shared.clone())?;
    layouts
        .into_iter()
        .map(|(is_exponential, custom)| {
            if custom.is_empty() {
                return Ok(if is_exponential { of_exponential.clone() } else { Arc::default() });
            }
            // The shared ones come first, so that their spelling is kept: `1` or `1.0`.
            let shared =
                shared.iter().filter(|bound| is_exponential || custom.contains(&bound.value.to_bits())).cloned();
            select_bounds(
                &matchers,
                watch,
                shared.chain(custom.iter().map(|bits| Bound::from_value(f64::from_bits(*bits)))).collect(),
            )
        })
        .collect()
}

/// Returns the bounds that pass all matchers, sorted and without duplicates.
fn select_bounds(
    matchers: &[&LabelMatcher],
    watch: &dyn QueryWatch,
    mut bounds: Vec<Bound>,
) -> Result<Arc<[Bound]>, SeriesError> {
    watch.worked(bounds.len() * matchers.len() * BOUND_BYTES)?;
    bounds.retain(|bound| matchers.iter().all(|matcher| matcher.matches(&bound.text)));
    bounds.sort_by(|left, right| left.value.total_cmp(&right.value));
    bounds.dedup_by(|later, earlier| later.value == earlier.value);
    Ok(bounds.into())
}

/// Notes whether the samples of a series have exponential buckets, and which custom bounds they use.
fn note_layouts(
    layouts: &mut [(bool, BTreeSet<u64>)],
    filled: &mut FilledBuckets,
    watch: &dyn QueryWatch,
    number: usize,
    samples: &Samples,
) -> Result<(), SeriesError> {
    let (is_exponential, custom) = &mut layouts[number];
    let mut before = None;
    for histogram in samples.histograms.iter().flatten() {
        match &histogram.layout {
            BucketLayout::Exponential { .. } => {
                *is_exponential = true;
                watch.worked(filled.add(histogram))?;
            }
            BucketLayout::Custom(bounds) if before != Some(bounds) => {
                let known = custom.len();
                custom.extend(bounds.iter().chain([&f64::INFINITY]).map(|bound| bound.to_bits()));
                watch.holds(signed((custom.len() - known) * BOUND_BYTES))?;
                watch.worked(bounds.len())?;
                before = Some(bounds);
            }
            BucketLayout::Custom(_) => {}
        }
    }
    Ok(())
}

/// Cuts the range of a selection, because a series is held whole while it is read. A range without bounds stays whole.
fn split_selection(whole: &SeriesSelection) -> impl Iterator<Item = SeriesSelection> {
    let length_ms = match whole.last_ms.checked_sub(whole.first_ms) {
        Some(length_ms) if whole.first_ms > 0 => CLASSIC_SLICE_MS.max(length_ms / CLASSIC_SLICES_MAX),
        _ => i64::MAX,
    };
    std::iter::successors(Some(slice_from(whole, length_ms, whole.first_ms)), move |slice: &SeriesSelection| {
        (slice.last_ms < whole.last_ms).then(|| slice_from(whole, length_ms, slice.last_ms + 1))
    })
}

/// Narrows a selection to the slice that begins at `first_ms`.
fn slice_from(whole: &SeriesSelection, length_ms: i64, first_ms: i64) -> SeriesSelection {
    SeriesSelection { first_ms, last_ms: whole.last_ms.min(first_ms.saturating_add(length_ms)), ..whole.clone() }
}

impl Bound {
    /// A whole number ends in `.0`, as in Prometheus 3.
    fn from_value(value: f64) -> Bound {
        Bound { value, text: if value == f64::INFINITY { "+Inf".into() } else { format!("{value:?}").into() } }
    }

    fn parse(text: &str) -> Option<Bound> {
        Some(Bound { value: text.parse().ok().filter(|value: &f64| !value.is_nan())?, text: text.into() })
    }
}

/// The numbers that are written out in a pattern, in its spelling.
fn numbers_in(matcher: &LabelMatcher) -> Vec<Bound> {
    let LabelTest::Pattern(pattern) = &matcher.test else { return Vec::new() };
    let pattern = pattern.plain();
    let text = pattern.as_str().replace("[.]", ".").replace('\\', "");
    let words = text.split(|letter: char| !letter.is_ascii_digit() && !".e+-".contains(letter));
    words.filter_map(Bound::parse).filter(|bound| pattern.is_match(&bound.text)).collect()
}

/// Numbers of up to two digits that people choose as bounds, from 0.0001 to 9,500,000.
fn round_numbers() -> impl Iterator<Item = f64> {
    (-5..=5)
        .flat_map(|exponent| (10..100).step_by(5).filter_map(move |digits| format!("{digits}e{exponent}").parse().ok()))
}

/// The buckets that any of the exponential histograms fills.
struct FilledBuckets {
    all: Option<NativeHistogram>,
    /// The most edges.
    most: usize,
}

impl FilledBuckets {
    /// Returns the number of buckets that it looked at.
    fn add(&mut self, histogram: &NativeHistogram) -> usize {
        let all = self.all.get_or_insert_with(|| histogram.emptied());
        all.add(histogram).expect("both are exponential");
        // The counts of gauges must not cancel each other out.
        for bucket in all.positive.iter_mut().chain(&mut all.negative) {
            bucket.count = f64::INFINITY;
        }
        let work = all.bucket_count() + histogram.bucket_count();
        all.reduce_buckets(self.most);
        work
    }

    /// Ascending, with `+Inf`.
    fn edges(&mut self) -> Vec<f64> {
        let Some(all) = &mut self.all else { return Vec::new() };
        loop {
            let mut edges: Vec<f64> = all.ranges().flat_map(|range| [range.lower, range.upper]).collect();
            // Without negative values, the zero bucket begins at 0.
            edges.retain(|edge| *edge >= 0.0 || !all.negative.is_empty());
            for edge in edges.iter_mut().filter(|edge| edge.abs() == all.layout.zero_threshold()) {
                *edge = if edge.abs() < NEGLIGIBLE_THRESHOLD { 0.0 } else { *edge };
            }
            edges.push(f64::INFINITY);
            edges.dedup();
            if edges.len() <= self.most || !halve(all) {
                return edges;
            }
        }
    }
}

/// Joins each two buckets. False at the lowest scale.
fn halve(histogram: &mut NativeHistogram) -> bool {
    let BucketLayout::Exponential { scale, .. } = histogram.layout else { return false };
    histogram.reduce_scale((scale - 1).max(*HISTOGRAM_SCALES.start()));
    scale > *HISTOGRAM_SCALES.start()
}
