//! `min_over_time`, `max_over_time`, and when they were.

use super::seconds;
use super::sliding::{SlidingWindow, Summary};
use crate::frame::Frame;
use crate::rows::{GAP, Stretch};

/// The largest or smallest value, and its position if that is needed.
#[derive(Clone, Copy)]
struct Extreme<const IS_MAX: bool, P> {
    value: f64,
    position: P,
}

impl<const IS_MAX: bool, P: Copy> Summary for Extreme<IS_MAX, P> {
    /// Anything wins against NaN, and the last of equal values wins.
    fn join(self, later: Self) -> Self {
        let wins = if IS_MAX { later.value >= self.value } else { later.value <= self.value };
        if wins || self.value.is_nan() { later } else { self }
    }
}

pub(super) fn value<const IS_MAX: bool>(samples: Stretch<'_>, frame: &Frame) -> Vec<f64> {
    extremes(
        samples,
        frame,
        |index: usize| Extreme::<IS_MAX, ()> { value: samples.values[index], position: () },
        |extreme| extreme.value,
    )
}

/// In seconds.
pub(super) fn time<const IS_MAX: bool>(samples: Stretch<'_>, frame: &Frame) -> Vec<f64> {
    extremes(
        samples,
        frame,
        |index: usize| Extreme::<IS_MAX, usize> { value: samples.values[index], position: index },
        |extreme| seconds(samples.times_ms[extreme.position]),
    )
}

fn extremes<const IS_MAX: bool, P: Copy>(
    samples: Stretch<'_>,
    frame: &Frame,
    value_at: impl Fn(usize) -> Extreme<IS_MAX, P>,
    wanted: impl Fn(Extreme<IS_MAX, P>) -> f64,
) -> Vec<f64> {
    let mut sliding = SlidingWindow::new();
    frame.map_windows(samples, |window| sliding.over(window.low, window.high, &value_at).map_or(GAP, &wanted))
}
