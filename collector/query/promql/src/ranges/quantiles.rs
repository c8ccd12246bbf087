//! `quantile_over_time` and `mad_over_time`: the samples of a range are kept sorted while it moves.

use crate::PromqlError;
use crate::frame::{Frame, Window};
use crate::meter::Meter;
use crate::quantile::{from_sorted, order};
use crate::rows::{Numbers, Stretch};

#[derive(Default)]
struct SortedValues {
    values: Vec<f64>,
    low: usize,
    high: usize,
}

impl SortedValues {
    fn move_to(&mut self, window: Window, all: &[f64]) {
        if window.low >= self.high {
            self.values.clear();
            self.values.extend_from_slice(&all[window.low..window.high]);
            self.values.sort_unstable_by(|left, right| order(*left, *right));
        } else {
            for &gone in &all[self.low..window.low] {
                let index = self.position(gone);
                self.values.remove(index);
            }
            for &new in &all[self.high..window.high] {
                let index = self.position(new);
                self.values.insert(index, new);
            }
        }
        self.low = window.low;
        self.high = window.high;
    }

    fn position(&self, value: f64) -> usize {
        self.values.partition_point(|known| order(*known, value).is_lt())
    }
}

pub(super) fn quantile(
    samples: Stretch<'_>,
    frame: &Frame,
    share: &Numbers,
    meter: &Meter<'_>,
) -> Result<Vec<f64>, PromqlError> {
    let mut sorted = SortedValues::default();
    frame.for_whole_ranges(samples, meter, |window| {
        sorted.move_to(window, samples.values);
        from_sorted(share.at(window.step), &sorted.values)
    })
}

/// The median of all distances from the median.
pub(super) fn median_deviation(
    samples: Stretch<'_>,
    frame: &Frame,
    meter: &Meter<'_>,
) -> Result<Vec<f64>, PromqlError> {
    let mut sorted = SortedValues::default();
    let mut distances = Vec::new();
    frame.for_whole_ranges(samples, meter, |window| {
        sorted.move_to(window, samples.values);
        if sorted.values[0].is_nan() {
            return f64::NAN;
        }
        let median = from_sorted(0.5, &sorted.values);
        distances.clear();
        distances.extend(sorted.values.iter().map(|value| (value - median).abs()));
        distances.sort_unstable_by(|left, right| order(*left, *right));
        from_sorted(0.5, &distances)
    })
}
