//! What start times say about a counter: where it began again although its value did not fall.

use super::{seconds, within};
use crate::frame::Frame;
use crate::notes::remarks::{Remark, Remarks};
use crate::rows::Stretch;

/// Whether the sample at `place` counts from a time that is not before the previous sample.
pub(super) fn is_restart(samples: Stretch<'_>, place: usize) -> bool {
    let (start_ms, before_ms) = (samples.start_ms(place), samples.times_ms[place - 1]);
    // A start at the sample's own time is how OpenTelemetry says that it is not known.
    let is_known = |place: usize| samples.start_ms(place) != 0 && samples.start_ms(place) < samples.times_ms[place];
    // A counter with an unknown start takes its first sample as the start, and a delta takes the previous one.
    is_known(place) && (start_ms > before_ms || start_ms == before_ms && is_known(place - 1))
}

/// The seconds that a sample covers, if it is a delta with a start time.
pub(super) fn interval_of_delta(samples: Stretch<'_>, place: usize) -> Option<f64> {
    let (start_ms, time_ms) = (samples.start_ms(place), samples.times_ms[place]);
    (samples.is_delta(place) && start_ms != 0 && start_ms < time_ms).then(|| seconds(time_ms.saturating_sub(start_ms)))
}

/// Warns if a range has a sample with a new start time that is before the previous sample. Deltas may overlap: they
/// come from several writers.
pub(super) fn warn_of_overlaps(samples: Stretch<'_>, frame: &Frame, remarks: &mut Remarks<'_>) {
    let overlaps = |&place: &usize| {
        let start_ms = samples.starts_ms[place];
        let is_new = start_ms != 0 && start_ms != samples.starts_ms[place - 1];
        is_new && start_ms < samples.times_ms[place - 1] && !samples.is_delta(place)
    };
    let places: Vec<usize> = (1..samples.starts_ms.len()).filter(overlaps).collect();
    if places.is_empty() {
        return;
    }
    frame.each_window(samples, |window| {
        if !within(&places, window.low + 1..window.high).is_empty() {
            remarks.add(Remark::StartOverlaps);
        }
    });
}
