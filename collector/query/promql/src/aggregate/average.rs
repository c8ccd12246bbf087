//! `avg`.

use super::fold::{Cell, HistogramHandling};
use crate::rows::GAP;
use crate::sum::Sum;

/// The sum and the number of values, until the sum is too large for a number: from then on their mean.
#[derive(Clone)]
pub(super) struct Average {
    sum: Sum,
    count: f64,
    is_mean: bool,
}

impl Average {
    fn mean(&self) -> Sum {
        if self.is_mean { self.sum } else { self.sum.times(1.0 / self.count) }
    }
}

impl Cell for Average {
    const EMPTY: Average = Average { sum: Sum::new(0.0), count: 0.0, is_mean: false };
    const HISTOGRAMS: HistogramHandling = HistogramHandling::Average;

    fn add(&mut self, value: f64) {
        self.join(&Average { sum: Sum::new(value), count: 1.0, is_mean: false });
    }

    fn join(&mut self, later: &Average) {
        if self.count == 0.0 || later.count == 0.0 {
            if self.count == 0.0 {
                *self = later.clone();
            }
            return;
        }
        let count = self.count + later.count;
        let sum = self.sum.plus(later.sum);
        if self.is_mean || later.is_mean || sum.is_infinite() {
            let mean = self.mean().times(self.count / count).plus(later.mean().times(later.count / count));
            *self = Average { sum: mean, count, is_mean: true };
        } else {
            *self = Average { sum, count, is_mean: false };
        }
    }

    fn result(&self) -> f64 {
        match self.count {
            0.0 => GAP,
            _ if self.is_mean => self.sum.value(),
            count => self.sum.value() / count,
        }
    }
}
