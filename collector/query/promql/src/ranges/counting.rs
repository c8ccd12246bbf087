//! Functions that look at how many samples there are, or at one of them.

use super::size;
use crate::frame::{Frame, Window};
use crate::rows::{GAP, Stretch};

/// `count_over_time`.
pub(super) fn count(samples: Stretch<'_>, frame: &Frame) -> Vec<f64> {
    over_one_series(samples, frame, |window| size(window.high - window.low))
}

/// The value of a range that has samples.
pub(super) fn over_one_series(samples: Stretch<'_>, frame: &Frame, wanted: impl Fn(Window) -> f64) -> Vec<f64> {
    let mut values = Vec::with_capacity(frame.grid.count);
    frame.each_window(samples, |window| {
        values.push(if window.low == window.high { GAP } else { wanted(window) });
    });
    values
}
