//! `sum_over_time`.

use super::sliding::{SlidingWindow, Summary};
use crate::frame::Frame;
use crate::rows::{GAP, Stretch};
use crate::sum::Sum;

impl Summary for Sum {
    fn join(self, later: Sum) -> Sum {
        self.plus(later)
    }
}

pub(super) fn sum(samples: Stretch<'_>, frame: &Frame) -> Vec<f64> {
    let mut sums = SlidingWindow::new();
    frame.map_windows(samples, |window| {
        let sum = sums.over(window.low, window.high, |index| Sum::new(samples.values[index]));
        sum.map_or(GAP, Sum::value)
    })
}
