//! What start times say about a counter: where it began again although its value did not fall.

use super::{seconds, within};
use crate::frame::Frame;
use crate::notes::remarks::{Remark, Remarks};
use crate::rows::Stretch;

/// Whether the sample at `position` counts from a time that is not before the previous sample.
pub(super) fn is_restart(samples: Stretch<'_>, position: usize) -> bool {
    let start_ms = samples.start_ms(position);
    let before_ms = samples.times_ms[position - 1];
    // A counter with an unknown start takes its first sample as the start, and a delta takes the previous one.
    has_known_start(samples, position)
        && (start_ms > before_ms || start_ms == before_ms && has_known_start(samples, position - 1))
}

/// Whether a sample has a known start time.
///
/// A start at the sample's own time is how OpenTelemetry says that it is not known.
fn has_known_start(samples: Stretch<'_>, index: usize) -> bool {
    samples.start_ms(index) != 0 && samples.start_ms(index) < samples.times_ms[index]
}

/// The seconds that a sample covers, if it is a delta with a start time.
pub(super) fn interval_of_delta(samples: Stretch<'_>, position: usize) -> Option<f64> {
    let start_ms = samples.start_ms(position);
    let time_ms = samples.times_ms[position];
    (samples.is_delta(position) && start_ms != 0 && start_ms < time_ms)
        .then(|| seconds(time_ms.saturating_sub(start_ms)))
}

/// Warns if a range has a sample with a new start time that is before the previous sample. Deltas may overlap: they
/// come from several writers.
pub(super) fn warn_of_overlaps(samples: Stretch<'_>, frame: &Frame, remarks: &mut Remarks<'_>) {
    let positions: Vec<usize> = (1..samples.starts_ms.len())
        .filter(|&index| {
            let start_ms = samples.starts_ms[index];
            let is_new = start_ms != 0 && start_ms != samples.starts_ms[index - 1];
            is_new && start_ms < samples.times_ms[index - 1] && !samples.is_delta(index)
        })
        .collect();
    if positions.is_empty() {
        return;
    }
    frame.each_window(samples, |window| {
        if !within(&positions, window.low + 1..window.high).is_empty() {
            remarks.add(Remark::StartOverlaps);
        }
    });
}
