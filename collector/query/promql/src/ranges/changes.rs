//! `changes` and `resets`. Each test here compares the sample at a place with the one before it.

use super::size;
use super::starts::is_restart;
use crate::PromqlError;
use crate::frame::Frame;
use crate::histograms::{self, is_same, work};
use crate::meter::Meter;
use crate::plan::function::OverRange;
use crate::rows::Stretch;

/// NaN after NaN is not a change.
#[inline]
pub(super) fn is_float_change(samples: Stretch<'_>, position: usize) -> bool {
    let before = samples.values[position - 1];
    let value = samples.values[position];
    value != before && !(value.is_nan() && before.is_nan())
}

#[inline]
pub(super) fn is_float_reset(samples: Stretch<'_>, position: usize) -> bool {
    samples.values[position] < samples.values[position - 1]
        || samples.has_starts() && (samples.is_delta(position) || is_restart(samples, position))
}

/// A switch between floats and histograms is a change.
pub(super) fn is_change(samples: Stretch<'_>, position: usize) -> bool {
    match (samples.histogram(position - 1), samples.histogram(position)) {
        (None, None) => is_float_change(samples, position),
        (Some(before), Some(later)) => !is_same(before, later),
        _ => true,
    }
}

/// A switch between floats and histograms is a reset.
pub(super) fn is_reset(samples: Stretch<'_>, position: usize) -> bool {
    match (samples.histogram(position - 1), samples.histogram(position)) {
        (None, None) => is_float_reset(samples, position),
        (Some(before), Some(later)) => is_restart(samples, position) || histograms::is_reset(before, later),
        _ => true,
    }
}

/// The places in a series with histograms where a test holds.
pub(super) fn positions(
    samples: Stretch<'_>,
    meter: &Meter<'_>,
    holds: fn(Stretch<'_>, usize) -> bool,
) -> Result<Vec<usize>, PromqlError> {
    let mut positions = Vec::new();
    let mut tally = meter.tally();
    for index in 1..samples.values.len() {
        tally.worked(samples.histogram(index).map_or(1, work))?;
        if holds(samples, index) {
            positions.push(index);
        }
    }
    Ok(positions)
}

/// `changes` or `resets` of a series with histograms.
pub(super) fn over_any(
    function: OverRange,
    samples: Stretch<'_>,
    frame: &Frame,
    meter: &Meter<'_>,
) -> Result<Vec<f64>, PromqlError> {
    let positions = positions(samples, meter, if function == OverRange::Resets { is_reset } else { is_change })?;
    Ok(count(samples, frame, |index| positions.binary_search(&index).is_ok()))
}

/// Counts the samples of each range, except its first, for whose place `is_counted` holds.
pub(super) fn count(samples: Stretch<'_>, frame: &Frame, is_counted: impl Fn(usize) -> bool) -> Vec<f64> {
    let mut counted = 0;
    let mut until = Vec::with_capacity(samples.values.len());
    until.extend(samples.values.first().map(|_| 0));
    for index in 1..samples.values.len() {
        counted += usize::from(is_counted(index));
        until.push(counted);
    }
    frame.map_windows(samples, |window| size(until[window.high - 1] - until[window.low]))
}
