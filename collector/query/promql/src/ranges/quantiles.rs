//! `quantile_over_time` and `mad_over_time`: the samples of a range are kept sorted while it moves.

use crate::PromqlError;
use crate::frame::{Frame, Window};
use crate::meter::Meter;
use crate::quantile::{of_sorted, order};
use crate::rows::{Numbers, Stretch};

#[derive(Default)]
struct Sorted {
    values: Vec<f64>,
    low: usize,
    high: usize,
}

impl Sorted {
    fn move_to(&mut self, window: Window, all: &[f64]) {
        if window.low >= self.high {
            self.values.clear();
            self.values.extend_from_slice(&all[window.low..window.high]);
            self.values.sort_unstable_by(|one, other| order(*one, *other));
        } else {
            for &gone in &all[self.low..window.low] {
                let place = self.place(gone);
                self.values.remove(place);
            }
            for &new in &all[self.high..window.high] {
                let place = self.place(new);
                self.values.insert(place, new);
            }
        }
        (self.low, self.high) = (window.low, window.high);
    }

    fn place(&self, value: f64) -> usize {
        self.values.partition_point(|known| order(*known, value).is_lt())
    }
}

pub(super) fn quantile(
    samples: Stretch<'_>,
    frame: &Frame,
    share: &Numbers,
    meter: &Meter<'_>,
) -> Result<Vec<f64>, PromqlError> {
    let mut sorted = Sorted::default();
    frame.of_whole_ranges(samples, meter, |window| {
        sorted.move_to(window, samples.values);
        of_sorted(share.at(window.step), &sorted.values)
    })
}

/// The median of all distances from the median.
pub(super) fn median_deviation(
    samples: Stretch<'_>,
    frame: &Frame,
    meter: &Meter<'_>,
) -> Result<Vec<f64>, PromqlError> {
    let (mut sorted, mut distances) = (Sorted::default(), Vec::new());
    frame.of_whole_ranges(samples, meter, |window| {
        sorted.move_to(window, samples.values);
        if sorted.values[0].is_nan() {
            return f64::NAN;
        }
        let median = of_sorted(0.5, &sorted.values);
        distances.clear();
        distances.extend(sorted.values.iter().map(|value| (value - median).abs()));
        distances.sort_unstable_by(|one, other| order(*one, *other));
        of_sorted(0.5, &distances)
    })
}
