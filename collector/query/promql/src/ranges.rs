//! Functions that make one value of the samples in a range: `rate(x[5m])`.
//!
//! Each gets a whole series and gives its value at every step. Ranges of neighbouring steps overlap, so a function carries over what it
//! knows from one step to the next: the cost grows with the samples, not with samples times overlap.

mod averages;
mod changes;
mod edges;
mod extremes;
mod histogram_rates;
mod mixed;
mod quantiles;
mod rates;
mod sliding;
mod smoothing;
mod spread;
mod starts;
mod sums;
mod totals;
mod trends;

use crate::PromqlError;
use crate::frame::Frame;
use crate::meter::Meter;
use crate::notes::remarks::Remarks;
use crate::plan::function::OverRange;
use crate::rows::{Grid, Numbers, Stretch, Values};
use std::ops::Range;

pub(crate) use edges::ExtendedRanges;

/// Refuses numbers that a function cannot work with.
pub(crate) fn check(function: OverRange, numbers: &[Numbers], grid: Grid) -> Result<(), PromqlError> {
    if function == OverRange::DoubleExponentialSmoothing {
        smoothing::check(numbers, grid)?;
    }
    Ok(())
}

/// The value of a series at each step. The samples hold no stale markers. Functions that look at all samples of every range tell the
/// meter, since one long series may keep them busy for minutes.
pub(crate) fn evaluate(
    function: OverRange,
    samples: Stretch<'_>,
    frame: &Frame,
    numbers: &[Numbers],
    meter: &Meter<'_>,
    remarks: &mut Remarks<'_>,
) -> Result<Values, PromqlError> {
    if matches!(function, OverRange::Rate | OverRange::Increase) {
        starts::warn_of_overlaps(samples, frame, remarks);
    }
    if samples.histograms.is_empty() {
        over_floats(function, samples, frame, numbers, meter).map(Values::from)
    } else {
        mixed::evaluate(function, samples, frame, numbers, meter, remarks)
    }
}

fn over_floats(
    function: OverRange,
    samples: Stretch<'_>,
    frame: &Frame,
    numbers: &[Numbers],
    meter: &Meter<'_>,
) -> Result<Vec<f64>, PromqlError> {
    Ok(match function {
        OverRange::Rate | OverRange::Increase | OverRange::Delta => rates::over_range(function, samples, frame),
        OverRange::Irate => rates::between_last_two(samples, frame, true),
        OverRange::Idelta => rates::between_last_two(samples, frame, false),
        OverRange::Resets => changes::count(samples, frame, |index| changes::is_float_reset(samples, index)),
        OverRange::Changes => changes::count(samples, frame, |index| changes::is_float_change(samples, index)),
        OverRange::Deriv => trends::slope(samples, frame),
        OverRange::PredictLinear => trends::prediction(samples, frame, &numbers[0]),
        OverRange::DoubleExponentialSmoothing => smoothing::smoothed(samples, frame, &numbers[0], &numbers[1], meter)?,
        OverRange::Avg => averages::average(samples, frame),
        OverRange::Sum => sums::sum(samples, frame),
        OverRange::Min => extremes::value::<false>(samples, frame),
        OverRange::Max => extremes::value::<true>(samples, frame),
        OverRange::TimeOfMin => extremes::time::<false>(samples, frame),
        OverRange::TimeOfMax => extremes::time::<true>(samples, frame),
        OverRange::Quantile => quantiles::quantile(samples, frame, &numbers[0], meter)?,
        OverRange::Mad => quantiles::median_deviation(samples, frame, meter)?,
        OverRange::Stddev => spread::variance(samples, frame, f64::sqrt),
        OverRange::Stdvar => spread::variance(samples, frame, |variance| variance),
        OverRange::Count => frame.map_windows(samples, |window| size(window.high - window.low)),
        OverRange::Present => frame.map_windows(samples, |_| 1.0),
        OverRange::First => frame.map_windows(samples, |window| samples.values[window.low]),
        OverRange::Last => frame.map_windows(samples, |window| samples.values[window.high - 1]),
        OverRange::TimeOfFirst => frame.map_windows(samples, |window| seconds(samples.times_ms[window.low])),
        OverRange::TimeOfLast => frame.map_windows(samples, |window| seconds(samples.times_ms[window.high - 1])),
    })
}

#[expect(clippy::cast_precision_loss, reason = "times are far below 2^53 milliseconds")]
pub(crate) fn seconds(milliseconds: i64) -> f64 {
    milliseconds as f64 / 1e3
}

#[expect(clippy::cast_precision_loss, reason = "no series has 2^53 samples")]
fn size(count: usize) -> f64 {
    count as f64
}

/// The part of an ascending list of places that lies in a range of them.
fn within(positions: &[usize], range: Range<usize>) -> Range<usize> {
    let start = positions.partition_point(|&index| index < range.start);
    start..positions.partition_point(|&index| index < range.end).max(start)
}

#[cfg(test)]
mod tests;
