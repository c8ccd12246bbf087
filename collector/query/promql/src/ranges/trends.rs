//! `deriv` and `predict_linear`: the straight line that lies nearest to the samples.

use super::seconds;
use super::sliding::{SlidingWindow, Summary};
use crate::frame::{Frame, Window};
use crate::rows::{GAP, Numbers, Stretch};

/// Points around their centre, so that lines of two groups can be joined without the rounding errors of large times.
#[derive(Clone, Copy)]
struct Line {
    count: f64,
    /// Seconds after the first sample of the series.
    time: f64,
    value: f64,
    times_squared: f64,
    times_by_values: f64,
}

impl Line {
    fn slope(self) -> f64 {
        self.times_by_values / self.times_squared
    }

    fn at(self, time: f64) -> f64 {
        self.value + self.slope() * (time - self.time)
    }
}

impl Summary for Line {
    fn join(self, later: Line) -> Line {
        let count = self.count + later.count;
        let time = later.time - self.time;
        let value = later.value - self.value;
        let share = later.count / count;
        let weight = self.count * share;
        Line {
            count,
            time: self.time + time * share,
            value: self.value + value * share,
            times_squared: self.times_squared + later.times_squared + time * time * weight,
            times_by_values: self.times_by_values + later.times_by_values + time * value * weight,
        }
    }
}

/// Per second.
pub(super) fn slope(samples: Stretch<'_>, frame: &Frame) -> Vec<f64> {
    lines(samples, frame, |line, _| line.slope())
}

/// The value `ahead` seconds after each step.
pub(super) fn prediction(samples: Stretch<'_>, frame: &Frame, ahead: &Numbers) -> Vec<f64> {
    let first_ms = frame.first_ms();
    lines(samples, frame, |line, window| {
        line.at(seconds(frame.grid.time(window.step) - first_ms) + ahead.at(window.step))
    })
}

fn lines(samples: Stretch<'_>, frame: &Frame, wanted: impl Fn(Line, Window) -> f64) -> Vec<f64> {
    let mut sliding = SlidingWindow::new();
    frame.map_windows(samples, |window| {
        let line = sliding.over(window.low, window.high, |index| line_at(samples, index, frame.first_ms()));
        // One point has no direction.
        match line {
            Some(line) if window.high - window.low > 1 => wanted(line, window),
            _ => GAP,
        }
    })
}

/// Builds the regression state of a single sample. The origin of time must not depend on the samples, since a source may leave some out.
fn line_at(samples: Stretch<'_>, index: usize, origin_ms: i64) -> Line {
    Line {
        count: 1.0,
        time: seconds(samples.times_ms[index] - origin_ms),
        value: samples.values[index],
        times_squared: 0.0,
        // 0, or NaN if the value is infinite: then there is no line.
        times_by_values: samples.values[index] * 0.0,
    }
}
