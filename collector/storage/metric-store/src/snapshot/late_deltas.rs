//! Applies the corrections in a total that is added up from deltas, so that late deltas count at their own time.
//!
//! A late delta has a correction that adds it a millisecond before its end, and one that takes it out a millisecond before
//! the total that it joined. The value at a time is the last total plus all corrections before.
//!
//! Always true: the result falls only where the stored totals do.
//!
//! docs/design/metrics-and-queries.md#late-data has the reasons. Start at [`corrected`].

use super::corrections::correction;
use model::{BucketLayout, NativeHistogram, SampleValue, Samples, is_stale};
use std::ops::RangeInclusive;

/// The start of a late delta adds no sample this soon after another one. Senders read their clock twice.
const START_JITTER_MS: i64 = 1_000;

/// Whether a correction is that of [`model::Sample::delta_correction`].
pub(super) fn is_of_delta(correction: &NativeHistogram) -> bool {
    matches!(&correction.layout, BucketLayout::Custom(bounds) if !bounds.is_empty())
}

/// The samples of a range. `stored` reaches back to the total before the range, and on to the last correction that takes
/// out a delta of the range, as far as possible.
pub(super) fn corrected(stored: &Samples, range: RangeInclusive<i64>) -> Samples {
    // All corrections of a series add up to 0, so those that were read tell the sum of the earlier ones.
    let mut moved = (-stored.iter().filter_map(correction).map(|delta| delta.count).sum::<f64>()).max(0.0);
    let mut total = total_before(stored);
    let mut carried = 0.0;
    let mut out = Samples::default();
    let mut last_ms = i64::MIN;
    let mut last_value = f64::MIN;
    for (index, sample) in stored.iter().enumerate() {
        let time_ms = match (correction(sample), sample.value) {
            (Some(delta), _) => {
                moved += delta.count;
                let is_followed = stored.times_ms.get(index + 1) == Some(&(sample.time_ms + 1));
                if is_followed || (delta.count == 0.0 && sample.time_ms <= last_ms.saturating_add(START_JITTER_MS)) {
                    continue;
                }
                sample.time_ms + 1
            }
            (None, SampleValue::Float(next)) if !is_stale(next) => {
                // A total that begins again stays a reset, unless late deltas lead up to it: those would count twice.
                match (next < total, moved > 0.0) {
                    (true, true) => carried += total,
                    (true, false) => {
                        carried = 0.0;
                        last_value = f64::MIN;
                    }
                    (false, _) => {}
                }
                total = next;
                sample.time_ms
            }
            (None, _) => {
                range.contains(&sample.time_ms).then(|| out.push_sample(sample));
                continue;
            }
        };
        // A value that fell by a rounding error would read as a reset.
        last_ms = time_ms;
        last_value = last_value.max(carried + total + moved);
        if range.contains(&time_ms) {
            out.push(time_ms, last_value);
        }
    }
    out
}

/// The total before the first one. After a gap, the first one repeats it.
fn total_before(stored: &Samples) -> f64 {
    let Some(index) = stored.iter().position(is_float_total) else { return 0.0 };
    let taken_out = index.checked_sub(1).and_then(|before| correction(stored.get(before)));
    stored.values[index] + taken_out.map_or(0.0, |delta| delta.count.min(0.0))
}

/// Whether a sample is a number and not a stale marker.
fn is_float_total(sample: model::Sample<'_>) -> bool {
    matches!(sample.value, SampleValue::Float(total) if !is_stale(total))
}
