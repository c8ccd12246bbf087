//! `changes` and `resets`.

use super::size;
use crate::evaluate::frame::Frame;
use crate::rows::{GAP, Stretch};

/// NaN after NaN is not a change.
pub(super) fn is_change(before: f64, value: f64) -> bool {
    value != before && !(value.is_nan() && before.is_nan())
}

/// Counts the samples of each range for which `is_counted` holds with their predecessor.
pub(super) fn count(samples: Stretch<'_>, frame: &Frame, is_counted: impl Fn(f64, f64) -> bool) -> Vec<f64> {
    let mut counted = 0;
    let mut until = Vec::with_capacity(samples.values.len());
    until.extend(samples.values.first().map(|_| 0));
    for pair in samples.values.windows(2) {
        counted += usize::from(is_counted(pair[0], pair[1]));
        until.push(counted);
    }
    let mut values = Vec::with_capacity(frame.grid.count);
    frame.each_window(samples, |window| {
        let is_empty = window.low == window.high;
        values.push(if is_empty { GAP } else { size(until[window.high - 1] - until[window.low]) });
    });
    values
}
