//! `stddev_over_time` and `stdvar_over_time`.

use super::sliding::{SlidingWindow, Summary};
use crate::frame::Frame;
use crate::moments::Moments;
use crate::rows::{GAP, Stretch};

impl Summary for Moments {
    fn join(self, later: Moments) -> Moments {
        self.plus(later)
    }
}

pub(super) fn variance(samples: Stretch<'_>, frame: &Frame, wanted: impl Fn(f64) -> f64) -> Vec<f64> {
    let mut sliding = SlidingWindow::new();
    frame.map_windows(samples, |window| {
        let moments = sliding.over(window.low, window.high, |index| Moments::from_value(samples.values[index]));
        moments.map_or(GAP, |moments: Moments| wanted(moments.variance()))
    })
}
