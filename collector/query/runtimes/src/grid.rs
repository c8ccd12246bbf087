//! The times at which all metrics of an inspection are evaluated.

use crate::limits::{MINUTE_MS, SECOND_MS, STEPS_MAX};
use model::{Samples, TimeRange};

/// One value for each time of a [`Grid`].
pub type Values = Vec<Option<f64>>;

/// Equal steps, the last of which is at the end of a range.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Grid {
    /// The first time.
    pub first_ms: i64,
    /// The last time.
    pub last_ms: i64,
    /// The distance between two times.
    pub step_ms: i64,
}

impl Grid {
    pub(crate) fn new(range: TimeRange) -> Grid {
        let last_ms = range.end.as_millis();
        let length_ms = last_ms.saturating_sub(range.start.as_millis()).max(0);
        let unit_ms = if length_ms <= STEPS_MAX * MINUTE_MS { 15 * SECOND_MS } else { MINUTE_MS };
        let units = (length_ms - 1) / (STEPS_MAX * unit_ms) + 1;
        let step_ms = units.max(1) * unit_ms;
        Grid { first_ms: last_ms - length_ms / step_ms * step_ms, last_ms, step_ms }
    }

    /// All times, in order.
    pub fn times(self) -> impl Iterator<Item = i64> {
        (0..).map(move |index| self.first_ms + index * self.step_ms).take_while(move |time| *time <= self.last_ms)
    }

    /// Places the result of a query that was evaluated at these times.
    pub(crate) fn place(self, samples: &Samples) -> Values {
        let mut values: Values = self.times().map(|_| None).collect();
        for (time_ms, value) in samples.times_ms.iter().zip(&samples.values) {
            let index = usize::try_from((time_ms - self.first_ms) / self.step_ms).ok();
            if let Some(slot) = index.and_then(|index| values.get_mut(index))
                && value.is_finite()
            {
                *slot = Some(*value);
            }
        }
        values
    }

    /// The times that have a value, each with it.
    pub(crate) fn points(self, values: &[Option<f64>]) -> Vec<(i64, f64)> {
        self.times().zip(values).filter_map(|(time_ms, value)| Some((time_ms, (*value)?))).collect()
    }

    /// Removes the values whose times fail a test.
    pub(crate) fn retain(self, values: &mut [Option<f64>], is_kept: impl Fn(i64) -> bool) {
        for (time_ms, value) in self.times().zip(values) {
            if !is_kept(time_ms) {
                *value = None;
            }
        }
    }
}

pub(crate) fn latest(values: &[Option<f64>]) -> Option<f64> {
    values.iter().rev().find_map(|value| *value)
}

/// Raises each value of `total` to that of `other`.
pub(crate) fn merge_highest(total: &mut Values, other: &[Option<f64>]) {
    total.resize(other.len(), None);
    for (value, other) in total.iter_mut().zip(other) {
        *value = value.iter().chain(other).copied().reduce(f64::max);
    }
}

/// Converts a value that is a time or a duration in seconds.
#[expect(clippy::cast_possible_truncation, reason = "the value is clamped far below the range of i64")]
pub(crate) fn seconds_to_ms(seconds: f64) -> i64 {
    (seconds.clamp(-4e9, 4e9) * 1e3).round() as i64
}
