//! `avg_over_time`.

use super::size;
use super::sliding::{SlidingWindow, Summary};
use crate::frame::Frame;
use crate::rows::{GAP, Stretch};
use crate::sum::Sum;

/// The average of some samples; unlike their sum it is never larger than the largest.
#[derive(Clone, Copy)]
struct Mean {
    count: f64,
    mean: Sum,
}

impl Summary for Mean {
    fn join(self, later: Mean) -> Mean {
        let count = self.count + later.count;
        let mean = self.mean.times(self.count / count).plus(later.mean.times(later.count / count));
        Mean { count, mean }
    }
}

/// The sum divided by the number of samples. If the sum overflows, the mean of means, which is less exact.
pub(super) fn average(samples: Stretch<'_>, frame: &Frame) -> Vec<f64> {
    let mut sums = SlidingWindow::new();
    let mut means = SlidingWindow::new();
    frame.map_windows(samples, |window| {
        let low = window.low;
        let high = window.high;
        let average = match sums.over(low, high, |index| Sum::new(samples.values[index])) {
            Some(sum) if sum.is_infinite() => means
                .over(low, high, |index: usize| Mean { count: 1.0, mean: Sum::new(samples.values[index]) })
                .map(|mean| mean.mean.value()),
            sum => sum.map(|sum| sum.value() / size(high - low)),
        };
        average.unwrap_or(GAP)
    })
}
