//! Decides what is kept where samples of one series have the same time, and which of its exemplars are kept.
//!
//! Heads, merges and queries all use these rules, so a result does not depend on where its samples are stored.

use model::limits::HISTOGRAM_BUCKETS_MAX;
use model::{Exemplar, NativeHistogram, ResetHint, Sample, SampleValue, Samples};
use std::cmp::Reverse;
use std::sync::Arc;

/// Exemplars are thinned out within windows of this length. A day is a whole number of them.
const EXEMPLAR_WINDOW_MS: i64 = 300_000;
/// Most exemplars of a series in one window. Each takes about 35 bytes.
const WINDOW_EXEMPLARS_MAX: usize = 12;
/// Most of those whose values are within one power of two. That is all that a counter or a classic bucket gets.
const DOUBLING_EXEMPLARS_MAX: usize = 2;

/// Sorts samples that are in order of arrival by time, and leaves one for each time.
pub fn put_in_order(samples: &mut Samples) {
    if samples.times_ms.is_sorted_by(|current, next| current < next) {
        return;
    }
    let arrived = std::mem::take(samples);
    let mut order: Vec<usize> = (0..arrived.times_ms.len()).collect();
    order.sort_by_key(|index| arrived.times_ms[*index]);
    for index in order {
        push_arrival(samples, arrived.get(index));
    }
}

/// Adds a sample that is not earlier than the last one. At the same time it replaces that one, unless both are deltas:
/// those add up.
pub fn push_arrival(samples: &mut Samples, sample: Sample<'_>) {
    if samples.times_ms.last() != Some(&sample.time_ms) {
        return samples.push_sample(sample);
    }
    let last = samples.times_ms.len() - 1;
    let earlier = samples.get(last);
    // An empty correction only asks for a sample at about this time.
    let is_empty = matches!(sample.value, SampleValue::Histogram(delta) if delta.count == 0.0);
    if is_empty && sample.start_ms == Sample::CORRECTION_START_MS && matches!(earlier.value, SampleValue::Float(_)) {
        return;
    }
    let start_ms = [earlier.start_ms, sample.start_ms].into_iter().filter(|start_ms| *start_ms != 0).min().unwrap_or(0);
    let sum = sum_of_deltas(earlier.value, sample.value).map(Arc::new);
    samples.truncate(last);
    samples.push_sample(sum.as_ref().map_or(sample, |sum| Sample {
        start_ms,
        value: SampleValue::Histogram(sum),
        ..sample
    }));
}

fn sum_of_deltas(earlier: SampleValue<'_>, later: SampleValue<'_>) -> Option<NativeHistogram> {
    let SampleValue::Histogram(earlier) = earlier else { return None };
    let SampleValue::Histogram(later) = later else { return None };
    if earlier.reset_hint != ResetHint::Delta || later.reset_hint != ResetHint::Delta {
        return None;
    }
    let mut sum = NativeHistogram::clone(earlier);
    sum.add(later).ok()?;
    sum.reduce_buckets(HISTOGRAM_BUCKETS_MAX);
    Some(sum).filter(|sum| sum.bucket_count() <= HISTOGRAM_BUCKETS_MAX)
}

/// The window in which an exemplar competes with others.
pub fn exemplar_window(time_ms: i64) -> i64 {
    time_ms.div_euclid(EXEMPLAR_WINDOW_MS)
}

/// True when [`thin_exemplars`] would drop `exemplar` beside these of its window. False does not mean that it would keep it.
pub fn is_outranked(exemplar: &Exemplar, others: &[Exemplar]) -> bool {
    let better = others.iter().filter(|other| doubling(other) == doubling(exemplar) && size(other) < size(exemplar));
    better.count() >= DOUBLING_EXEMPLARS_MAX
}

/// The sign is the lowest bit, so that magnitudes are compared first.
fn size(exemplar: &Exemplar) -> Reverse<u64> {
    Reverse(exemplar.value.to_bits().rotate_left(1))
}

fn doubling(exemplar: &Exemplar) -> u64 {
    exemplar.value.abs().to_bits() >> (f64::MANTISSA_DIGITS - 1)
}

/// Keeps a few exemplars of each window, and sorts them by time.
///
/// The largest value of each power of two comes first, from the highest down; second ones fill what room is left. The result
/// is the same whether exemplars are thinned out at once or in any steps.
pub fn thin_exemplars(exemplars: &mut Vec<Exemplar>) {
    exemplars.sort_by(|left, right| {
        (exemplar_window(left.time_ms), size(left), &left.labels, left.time_ms).cmp(&(
            exemplar_window(right.time_ms),
            size(right),
            &right.labels,
            right.time_ms,
        ))
    });
    // A sender repeats an exemplar until it has a newer one, and may leave its time to the receiver.
    exemplars.dedup_by(|later, first| {
        (exemplar_window(later.time_ms), size(later), &later.labels)
            == (exemplar_window(first.time_ms), size(first), &first.labels)
    });
    let mut kept = Vec::new();
    for of_window in
        exemplars.chunk_by(|current, next| exemplar_window(current.time_ms) == exemplar_window(next.time_ms))
    {
        let doublings = || of_window.chunk_by(|current, next| doubling(current) == doubling(next));
        let ranked = (0..DOUBLING_EXEMPLARS_MAX).flat_map(|rank| doublings().filter_map(move |alike| alike.get(rank)));
        kept.extend(ranked.take(WINDOW_EXEMPLARS_MAX).cloned());
    }
    kept.sort_by_key(|exemplar| exemplar.time_ms);
    *exemplars = kept;
}
