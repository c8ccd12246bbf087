//! `double_exponential_smoothing`, the method of Holt: older samples count less and less, and a trend is carried on.

use crate::PromqlError;
use crate::frame::Frame;
use crate::meter::Meter;
use crate::rows::{GAP, Grid, Numbers, Stretch};

pub(super) fn check(numbers: &[Numbers], grid: Grid) -> Result<(), PromqlError> {
    for (number, name) in numbers.iter().zip(["smoothing", "trend"]) {
        let wrong = (0..grid.count).map(|step| number.at(step)).find(|factor| !(*factor > 0.0 && *factor < 1.0));
        if let Some(factor) = wrong {
            let message = format!("invalid {name} factor {factor}: it must be greater than 0 and less than 1");
            return Err(PromqlError::Evaluation(message));
        }
    }
    Ok(())
}

/// Each range starts afresh, so the cost is the total length of all ranges.
pub(super) fn smoothed(
    samples: Stretch<'_>,
    frame: &Frame,
    smoothing: &Numbers,
    trend: &Numbers,
    meter: &Meter<'_>,
) -> Result<Vec<f64>, PromqlError> {
    frame.for_whole_ranges(samples, meter, |window| {
        let range = &samples.values[window.low..window.high];
        if range.len() < 2 { GAP } else { smooth(range, smoothing.at(window.step), trend.at(window.step)) }
    })
}

fn smooth(range: &[f64], smoothing: f64, trend: f64) -> f64 {
    let mut before = 0.0;
    let mut level = range[0];
    let mut direction = range[1] - range[0];
    for (index, &value) in range.iter().enumerate().skip(1) {
        if index > 1 {
            direction = trend * (level - before) + (1.0 - trend) * direction;
        }
        before = level;
        level = smoothing * value + (1.0 - smoothing) * (level + direction);
    }
    level
}
