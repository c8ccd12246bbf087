//! `rate`, `increase` and `delta`, and `irate` and `idelta`, which look at the last two samples only.
//!
//! Samples seldom lie on the ends of a range. So what happened between the first and the last is extended to the ends, if they are near
//! enough: as Prometheus does, and with its limits. A counter whose start time is in the range counts from zero at that
//! time instead, and a range that begins with a delta is not extrapolated.

use super::changes::is_float_reset;
use super::sliding::SlidingWindow;
use super::starts::interval_of_delta;
use super::{seconds, size};
use crate::frame::{Frame, Window};
use crate::plan::function::OverRange;
use crate::rows::{GAP, Stretch};
use crate::sum::Sum;

pub(super) fn over_range(function: OverRange, samples: Stretch<'_>, frame: &Frame) -> Vec<f64> {
    let is_counter = function != OverRange::Delta;
    let per = if function == OverRange::Rate { seconds(frame.range_ms) } else { 1.0 };
    let has_starts = is_counter && samples.has_starts();
    let mut resets = Resets::at(if is_counter { reset_positions(samples) } else { Vec::new() }, samples.values);
    let mut reach = Reach::default();
    frame.map_windows(samples, |window| {
        if has_starts && let Some(factor) = reach.since_start(samples, window, frame.range_ms, per) {
            return (samples.values[window.high - 1] + resets.lost_in(window)) * factor;
        }
        if window.high - window.low < 2 {
            return GAP;
        }
        let first = samples.values[window.low];
        let last = samples.values[window.high - 1];
        let change = last - first + resets.lost_in(window);
        reach.measure(samples, window, frame.range_ms, per);
        change * if is_counter { reach.for_counter(first, change, per) } else { reach.factor }
    })
}

/// How far a range is extrapolated beyond its samples.
#[derive(Default)]
pub(super) struct Reach {
    /// What everything below depends on: the distance of the samples from both ends of the range, and their number. Where samples are
    /// regular it is the same at every step.
    gaps_ms: (i64, i64),
    count: usize,
    /// From the first sample to the last, in seconds.
    covered: f64,
    /// How much is added at either end.
    before: f64,
    after: f64,
    /// The extrapolated time divided by the covered time, and by the unit of the result.
    pub(super) factor: f64,
}

impl Reach {
    #[inline]
    pub(super) fn measure(&mut self, samples: Stretch<'_>, window: Window, range_ms: i64, per: f64) {
        let first_ms = samples.times_ms[window.low];
        let last_ms = samples.times_ms[window.high - 1];
        let gaps_ms = (first_ms - (window.end_ms - range_ms), window.end_ms - last_ms);
        let count = window.high - window.low;
        if (gaps_ms, count) == (self.gaps_ms, self.count) {
            return;
        }
        let covered = seconds(last_ms - first_ms);
        let between_samples = covered / size(count - 1);
        // A larger gap at an end means that the series begins or ends there.
        let near = between_samples * 1.1;
        let added = |gap_ms: i64| if seconds(gap_ms) >= near { between_samples / 2.0 } else { seconds(gap_ms) };
        let before = added(gaps_ms.0);
        let after = added(gaps_ms.1);
        *self = Reach { gaps_ms, count, covered, before, after, factor: (covered + before + after) / covered / per };
    }

    /// The factor for the increase since zero, if the first sample is a delta or its start time is in the range.
    pub(super) fn since_start(&mut self, samples: Stretch<'_>, window: Window, range_ms: i64, per: f64) -> Option<f64> {
        if window.low < window.high && samples.is_delta(window.low) {
            return Some(1.0 / per);
        }
        let start_ms = samples.start_ms(window.low);
        let is_inside = start_ms != 0 && start_ms > window.end_ms - range_ms;
        if window.low == window.high || !is_inside || start_ms >= samples.times_ms[window.low] {
            return None;
        }
        // One sample has no interval to extrapolate by.
        if window.high - window.low == 1 {
            return Some(1.0 / per);
        }
        self.measure(samples, window, range_ms, per);
        let covered = seconds(samples.times_ms[window.high - 1] - start_ms);
        Some((covered + self.after) / covered / per)
    }

    /// A counter was never below 0, so it is not extended to before it was 0.
    #[inline]
    pub(super) fn for_counter(&self, first: f64, change: f64, per: f64) -> f64 {
        // Without a division it is nearly always clear that this was long before.
        if !(change > 0.0 && first >= 0.0) || self.covered * first > self.before * change * 1.000_001 {
            return self.factor;
        }
        let before = self.before.min(self.covered * (first / change));
        (self.covered + before + self.after) / self.covered / per
    }
}

/// Where a counter was reset, and its value before that.
struct Resets {
    positions: Vec<usize>,
    lost: Vec<f64>,
    low: usize,
    high: usize,
    sums: SlidingWindow<Sum>,
}

/// The places of the samples after a reset.
fn reset_positions(samples: Stretch<'_>) -> Vec<usize> {
    let values = samples.values;
    // Most series never fall, and that is seen fastest without stopping at the first fall.
    let pairs = values.iter().zip(values.get(1..).unwrap_or_default());
    if !pairs.fold(false, |known, (before, value)| known | (value < before)) && !samples.has_starts() {
        return Vec::new();
    }
    (1..values.len()).filter(|&index| is_float_reset(samples, index)).collect()
}

impl Resets {
    fn at(positions: Vec<usize>, values: &[f64]) -> Resets {
        let lost = positions.iter().map(|index| values[index - 1]).collect();
        Resets { positions, lost, low: 0, high: 0, sums: SlidingWindow::new() }
    }

    fn lost_in(&mut self, window: Window) -> f64 {
        if self.positions.is_empty() {
            return 0.0;
        }
        self.high += self.positions[self.high..].iter().take_while(|&&index| index < window.high).count();
        // At the first sample of a range nothing is lost: what was before it does not count.
        self.low += self.positions[self.low..self.high].iter().take_while(|&&index| index <= window.low).count();
        self.sums.over(self.low, self.high, |index| Sum::new(self.lost[index])).map_or(0.0, Sum::value)
    }
}

/// `irate` per second, which counts from zero after a reset, and `idelta`.
pub(super) fn between_last_two(samples: Stretch<'_>, frame: &Frame, is_rate: bool) -> Vec<f64> {
    frame.map_windows(samples, |window| {
        if window.high - window.low < 2 {
            let interval = if is_rate { interval_of_delta(samples, window.low) } else { None };
            return interval.map_or(GAP, |interval| samples.values[window.low] / interval);
        }
        let before = samples.values[window.high - 2];
        let last = samples.values[window.high - 1];
        let change = if is_rate && is_float_reset(samples, window.high - 1) { last } else { last - before };
        let elapsed = seconds(samples.times_ms[window.high - 1] - samples.times_ms[window.high - 2]);
        if is_rate { change / elapsed } else { change }
    })
}
