//! Computes the samples of classic series from those of a native histogram.
//!
//! A bound inside an exponential bucket gets a share of it, on the logarithmic scale, as `histogram_fraction` does. That share is
//! taken at the lowest scale of the series: otherwise a count could fall when the scale changes, which would read as a reset.

use model::{
    BucketLayout, NativeHistogram, QueryWatch, ResetHint, STALE, Sample, SampleValue, Samples, SeriesError,
    exponential_bound, exponential_index, is_stale,
};

/// What a classic series shows of a histogram.
#[derive(Debug, Clone, Copy)]
pub(super) enum Statistic {
    /// The observations up to a bound.
    UpTo(f64),
    Count,
    Sum,
}

/// The samples of one histogram.
pub(super) struct Histograms<'s> {
    samples: &'s Samples,
    lowest_scale: i8,
    /// Start times that mark every reset; empty when there are none.
    starts_ms: Vec<i64>,
}

/// Where a bound cuts the buckets of one layout.
#[derive(Clone, Copy)]
struct Cut {
    /// The [`rank`] of the bucket that it cuts.
    rank: i64,
    /// The share of that bucket that is at or below the bound.
    share: f64,
}

impl<'s> Histograms<'s> {
    pub(super) fn new(samples: &'s Samples, watch: &dyn QueryWatch) -> Result<Histograms<'s>, SeriesError> {
        let mut lowest_scale = i8::MAX;
        let mut starts_ms = Vec::with_capacity(samples.times_ms.len());
        let mut before: Option<(Sample<'_>, &NativeHistogram)> = None;
        for sample in samples.iter() {
            let mut start_ms = sample.start_ms;
            if let SampleValue::Histogram(histogram) = sample.value {
                watch.worked(1 + histogram.bucket_count())?;
                if let BucketLayout::Exponential { scale, .. } = histogram.layout {
                    lowest_scale = lowest_scale.min(scale);
                }
                // A float shows a reset only by falling, or by a start after the sample before it.
                if let Some((earlier, of_earlier)) = before
                    && !matches!(histogram.reset_hint, ResetHint::Gauge | ResetHint::Delta)
                    && (of_earlier.reset_hint == ResetHint::Delta || histogram.is_reset_after(of_earlier))
                {
                    let is_marked =
                        (earlier.time_ms + i64::from(earlier.start_ms == 0)..sample.time_ms).contains(&start_ms);
                    start_ms = if is_marked { start_ms } else { earlier.time_ms + 1 };
                }
                before = Some((sample, histogram));
            }
            starts_ms.push(start_ms);
        }
        if starts_ms.iter().all(|start_ms| *start_ms == 0) {
            starts_ms.clear();
        }
        Ok(Histograms { samples, lowest_scale, starts_ms })
    }

    /// The times that all classic series have.
    pub(super) fn without_values(&self) -> Samples {
        Samples {
            times_ms: self.samples.times_ms.clone(),
            starts_ms: self.starts_ms.clone(),
            delta_times_ms: self.samples.iter().filter(is_delta_histogram).map(|sample| sample.time_ms).collect(),
            ..Samples::default()
        }
    }

    /// The values of each figure, whose bounds ascend. A series ends where the histogram does not have its figure.
    pub(super) fn values(&self, stats: &[Statistic], watch: &dyn QueryWatch) -> Result<Vec<Vec<f64>>, SeriesError> {
        let mut all = vec![vec![STALE; self.samples.times_ms.len()]; stats.len()];
        let mut cuts: Option<(BucketLayout, Vec<Option<Cut>>)> = None;
        for (index, histogram) in self.samples.histograms.iter().enumerate() {
            let Some(histogram) = histogram else { continue };
            watch.worked(stats.len() + histogram.bucket_count())?;
            let mut histogram = std::borrow::Cow::Borrowed(&**histogram);
            if matches!(histogram.layout, BucketLayout::Exponential { scale, .. } if scale > self.lowest_scale) {
                histogram.to_mut().reduce_scale(self.lowest_scale);
            }
            let layout = &histogram.layout;
            cuts.take_if(|(known, _)| known != layout);
            let (_, cuts) = cuts.get_or_insert_with(|| {
                (layout.clone(), stats.iter().map(|statistic| cut(layout, *statistic)).collect())
            });
            let negative = histogram.negative.iter().rev().map(|bucket| (-rank(bucket.index), bucket.count));
            let positive = histogram.positive.iter().map(|bucket| (rank(bucket.index), bucket.count));
            let mut buckets = negative.chain([(0, histogram.zero_count)]).chain(positive).peekable();
            let mut below = 0.0;
            for ((statistic, cut), values) in stats.iter().zip(&*cuts).zip(&mut all) {
                values[index] = match (statistic, cut) {
                    (Statistic::Count | Statistic::UpTo(f64::INFINITY), _) => histogram.count,
                    (Statistic::Sum, _) if !histogram.sum.is_nan() => histogram.sum,
                    (Statistic::UpTo(_), Some(cut)) => {
                        while let Some((_, count)) = buckets.next_if(|(rank, _)| *rank < cut.rank) {
                            below += count;
                        }
                        let within = buckets.peek().filter(|(rank, _)| *rank == cut.rank);
                        below + within.map_or(0.0, |(_, count)| count * cut.share)
                    }
                    (Statistic::Sum | Statistic::UpTo(_), _) => continue,
                };
            }
        }
        Ok(all)
    }
}

/// Whether a sample is a histogram of one interval rather than a total.
fn is_delta_histogram(sample: &Sample<'_>) -> bool {
    matches!(sample.value, SampleValue::Histogram(histogram) if histogram.reset_hint == ResetHint::Delta)
}

/// Orders the buckets of both signs by their values: the rank of a negative bucket is negated, and the zero bucket has 0.
fn rank(index: i32) -> i64 {
    (1 << 32) + i64::from(index)
}

/// `None` for a bound that a custom layout does not have.
fn cut(layout: &BucketLayout, statistic: Statistic) -> Option<Cut> {
    let Statistic::UpTo(bound) = statistic else { return None };
    match layout {
        BucketLayout::Custom(bounds) => {
            let index = bounds.partition_point(|other| *other < bound);
            (bounds.get(index) == Some(&bound)).then_some(Cut { rank: rank(i32::try_from(index).ok()?), share: 1.0 })
        }
        BucketLayout::Exponential { .. } if bound.is_infinite() => None,
        BucketLayout::Exponential { zero_threshold, .. } if bound.abs() <= *zero_threshold => {
            Some(Cut { rank: 0, share: if bound < 0.0 { 0.0 } else { 1.0 } })
        }
        BucketLayout::Exponential { scale, .. } => {
            let index = exponential_index(bound.abs(), *scale);
            let lower = layout.bounds(index).0.max(f64::MIN_POSITIVE);
            let upper = exponential_bound(index, *scale);
            let share = if bound.abs() < upper {
                ((bound.abs().log2() - lower.log2()) / (upper.log2() - lower.log2())).clamp(0.0, 1.0)
            } else {
                1.0
            };
            Some(if bound < 0.0 {
                Cut { rank: -rank(index), share: 1.0 - share }
            } else {
                Cut { rank: rank(index), share }
            })
        }
    }
}

/// Continues a stored series with a computed one. Where both have a value, the stored one is exact.
pub(super) fn joined(stored: &Samples, computed: &Samples) -> Samples {
    let is_stored = |time_ms: &i64| stored.times_ms.binary_search(time_ms).is_ok_and(|at| !is_stale(stored.values[at]));
    let delta_times_ms = computed.delta_times_ms.iter().copied().filter(|time_ms| !is_stored(time_ms)).collect();
    let mut all = Samples { delta_times_ms, ..Samples::default() };
    let mut computed = computed.iter().peekable();
    for sample in stored.iter() {
        while let Some(earlier) = computed.next_if(|other| other.time_ms < sample.time_ms) {
            all.push_sample(earlier);
        }
        let has_ended = matches!(sample.value, SampleValue::Float(value) if is_stale(value));
        match computed.next_if(|other| other.time_ms == sample.time_ms) {
            Some(other) if has_ended => all.push_sample(other),
            _ => all.push_sample(sample),
        }
    }
    for later in computed {
        all.push_sample(later);
    }
    all
}
