//! Each function over sliding ranges gives what it gives for one range at a time, calculated in the plainest way.

use super::over_floats;
use crate::frame::Frame;
use crate::meter::Meter;
use crate::plan::function::OverRange;
use crate::quantile::{from_sorted, order};
use crate::rows::{Grid, Numbers, Stretch, is_gap};
use crate::tests::memory::Patient;
use model::Samples;
use proptest::prelude::*;

const FUNCTIONS: [OverRange; 25] = [
    OverRange::Rate,
    OverRange::Increase,
    OverRange::Delta,
    OverRange::Irate,
    OverRange::Idelta,
    OverRange::Resets,
    OverRange::Changes,
    OverRange::Deriv,
    OverRange::PredictLinear,
    OverRange::Avg,
    OverRange::Sum,
    OverRange::Min,
    OverRange::Max,
    OverRange::Count,
    OverRange::Quantile,
    OverRange::Mad,
    OverRange::Stddev,
    OverRange::Stdvar,
    OverRange::First,
    OverRange::Last,
    OverRange::Present,
    OverRange::TimeOfFirst,
    OverRange::TimeOfLast,
    OverRange::TimeOfMin,
    OverRange::TimeOfMax,
];

/// Seconds ahead for `predict_linear`, a share for `quantile_over_time`.
const NUMBER: f64 = 0.3;

/// The samples of one range, times in seconds, and where the range begins and ends.
struct Plain {
    samples: Vec<(f64, f64)>,
    begin: f64,
    end: f64,
}

impl Plain {
    fn values(&self) -> Vec<f64> {
        self.samples.iter().map(|(_, value)| *value).collect()
    }

    fn pairs(&self) -> impl Iterator<Item = (f64, f64)> {
        self.samples.windows(2).map(|pair| (pair[0].1, pair[1].1))
    }

    fn value(&self, function: OverRange) -> Option<f64> {
        let values = self.values();
        let count = values.len() as f64;
        let first = *self.samples.first()?;
        let last = *self.samples.last()?;
        let mean = values.iter().sum::<f64>() / count;
        let variance = values.iter().map(|value| (value - mean).powi(2)).sum::<f64>() / count;
        let mut sorted = values.clone();
        sorted.sort_by(|left, right| order(*left, *right));
        let numbers: Vec<(f64, f64)> = self.samples.iter().copied().filter(|(_, value)| !value.is_nan()).collect();
        let least =
            numbers.iter().copied().reduce(|left, right| if right.1 <= left.1 { right } else { left }).unwrap_or(last);
        let most =
            numbers.iter().copied().reduce(|left, right| if right.1 >= left.1 { right } else { left }).unwrap_or(last);
        Some(match function {
            OverRange::Rate => self.extended(true)? / (self.end - self.begin),
            OverRange::Increase => self.extended(true)?,
            OverRange::Delta => self.extended(false)?,
            OverRange::Irate | OverRange::Idelta => {
                let [.., before, _] = self.samples[..] else { return None };
                let is_rate = function == OverRange::Irate;
                let change = if is_rate && last.1 < before.1 { last.1 } else { last.1 - before.1 };
                if is_rate { change / (last.0 - before.0) } else { change }
            }
            OverRange::Resets => self.pairs().filter(|(before, value)| value < before).count() as f64,
            OverRange::Changes => {
                self.pairs().filter(|(before, value)| value != before && !(value.is_nan() && before.is_nan())).count()
                    as f64
            }
            OverRange::Deriv => self.line()?.0,
            OverRange::PredictLinear => {
                let (slope, at_end) = self.line()?;
                at_end + slope * NUMBER
            }
            OverRange::Avg => mean,
            OverRange::Sum => values.iter().sum(),
            OverRange::Min => least.1,
            OverRange::Max => most.1,
            OverRange::TimeOfMin => least.0,
            OverRange::TimeOfMax => most.0,
            OverRange::Count => count,
            OverRange::Quantile => from_sorted(NUMBER, &sorted),
            OverRange::Mad if sorted[0].is_nan() => f64::NAN,
            OverRange::Mad => {
                let median = from_sorted(0.5, &sorted);
                let mut distances: Vec<f64> = values.iter().map(|value| (value - median).abs()).collect();
                distances.sort_by(|left, right| order(*left, *right));
                from_sorted(0.5, &distances)
            }
            OverRange::Stddev => variance.sqrt(),
            OverRange::Stdvar => variance,
            OverRange::First => first.1,
            OverRange::Last => last.1,
            OverRange::Present => 1.0,
            OverRange::TimeOfFirst => first.0,
            OverRange::TimeOfLast => last.0,
            OverRange::DoubleExponentialSmoothing => return None,
        })
    }

    fn extended(&self, is_counter: bool) -> Option<f64> {
        if self.samples.len() < 2 {
            return None;
        }
        let first = self.samples[0];
        let last = self.samples[self.samples.len() - 1];
        let mut change = last.1 - first.1;
        if is_counter {
            change += self.pairs().filter(|(before, value)| value < before).map(|(before, _)| before).sum::<f64>();
        }
        let covered = last.0 - first.0;
        let between = covered / (self.samples.len() - 1) as f64;
        let reach = |gap: f64| if gap >= between * 1.1 { between / 2.0 } else { gap };
        let mut before = reach(first.0 - self.begin);
        if is_counter && change > 0.0 && first.1 >= 0.0 {
            before = before.min(covered * first.1 / change);
        }
        Some(change * (covered + before + reach(self.end - last.0)) / covered)
    }

    /// The slope of the nearest line, and its value at the end of the range.
    fn line(&self) -> Option<(f64, f64)> {
        if self.samples.len() < 2 {
            return None;
        }
        let count = self.samples.len() as f64;
        let time = self.samples.iter().map(|(time, _)| time).sum::<f64>() / count;
        let value = self.values().iter().sum::<f64>() / count;
        let products = self.samples.iter().map(|(at, of)| (at - time) * (of - value)).sum::<f64>();
        let squares = self.samples.iter().map(|(at, _)| (at - time).powi(2)).sum::<f64>();
        let slope = products / squares;
        Some((slope, value + slope * (self.end - time)))
    }
}

fn samples() -> impl Strategy<Value = Samples> {
    let value = prop_oneof![
        20 => (0..200i32).prop_map(f64::from),
        5 => (-1_000..1_000i32).prop_map(|value| f64::from(value) / 7.0),
        1 => Just(f64::NAN),
    ];
    // Regular samples, and others.
    let gap = prop_oneof![3 => Just(15_000i64), 1 => 1..60_000i64];
    proptest::collection::vec((gap, value), 0..60).prop_map(|items| {
        let mut samples = Samples::default();
        let mut time = 0;
        for (gap, value) in items {
            time += gap;
            samples.push(time, value);
        }
        samples
    })
}

fn is_near(left: f64, right: f64) -> bool {
    left == right
        || left.is_nan() && right.is_nan()
        || (left - right).abs() <= 1e-7 * (1.0 + left.abs().max(right.abs()))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn sliding_ranges_give_what_each_range_gives_by_itself(
        samples in samples(),
        first_ms in -60_000..400_000i64,
        step_ms in prop_oneof![Just(15_000i64), Just(60_000i64), 1..200_000i64],
        range_ms in prop_oneof![Just(300_000i64), 1..600_000i64],
        count in 1..40usize,
    ) {
        let frame = Frame::behind(Grid { first_ms, step_ms, count }, range_ms);
        let meter = Meter::new(&Patient, usize::MAX);
        for function in FUNCTIONS {
            let got = over_floats(function, Stretch::from_samples(&samples), &frame, &[Numbers::Same(NUMBER)], &meter).unwrap();
            prop_assert_eq!(got.len(), count);
            for (step, got) in got.into_iter().enumerate() {
                let end_ms = first_ms + step_ms * i64::try_from(step).unwrap();
                let pairs = samples.times_ms.iter().zip(&samples.values);
                let inside = pairs.filter(|(time, _)| **time > end_ms - range_ms && **time <= end_ms);
                let plain = Plain {
                    samples: inside.map(|(&time, &value)| (time as f64 / 1e3, value)).collect(),
                    begin: (end_ms - range_ms) as f64 / 1e3,
                    end: end_ms as f64 / 1e3,
                };
                match plain.value(function) {
                    None => prop_assert!(is_gap(got), "{:?} at step {}: {} instead of nothing", function, step, got),
                    Some(want) => prop_assert!(is_near(got, want) && !is_gap(got), "{:?} at step {}: {} instead of {}", function, step, got, want),
                }
            }
        }
    }
}
