//! Functions over ranges for a series that has histograms, and perhaps floats too.
//!
//! Its floats are evaluated as a series of their own. That is the result at steps whose range has no histogram, and at
//! all steps for the functions that ignore histograms.

use super::histogram_rates::{Increases, between_last_two, histogram_at};
use super::totals::SlidingTotals;
use super::{changes, over_floats, within};
use crate::PromqlError;
use crate::frame::{Frame, Window};
use crate::histograms::work;
use crate::meter::{Meter, Size};
use crate::notes::remarks::{Operation, Remark, Remarks};
use crate::plan::function::OverRange;
use crate::rows::{Element, GAP, Numbers, Stretch, Values};

/// The memory of the lists below for each sample, and for each step, in samples.
const SIZE_PER_SAMPLE: usize = 6;
const SIZE_PER_STEP: usize = 7;

/// What a function does with a range of histograms.
enum Method<'s, 'm> {
    Increase(Box<Increases<'s, 'm>>),
    Total(Box<SlidingTotals<'m>>),
    LastTwo,
    One,
    Ignore,
}

pub(super) fn evaluate(
    function: OverRange,
    samples: Stretch<'_>,
    frame: &Frame,
    numbers: &[Numbers],
    meter: &Meter<'_>,
    remarks: &mut Remarks<'_>,
) -> Result<Values, PromqlError> {
    let size = samples.values.len() * SIZE_PER_SAMPLE + frame.grid.count * SIZE_PER_STEP;
    let _held = meter.borrow(Size { samples: size, bytes: 0 })?;
    let mut windows = Vec::with_capacity(frame.grid.count);
    frame.each_window(samples, |window| windows.push(narrowed(function, window)));
    let mut method = match function {
        OverRange::Count | OverRange::Present | OverRange::TimeOfFirst | OverRange::TimeOfLast => {
            return over_floats(function, samples, frame, numbers, meter).map(Values::from);
        }
        OverRange::Resets | OverRange::Changes => {
            return changes::over_any(function, samples, frame, meter).map(Values::from);
        }
        OverRange::Rate | OverRange::Increase | OverRange::Delta => {
            Method::Increase(Box::new(Increases::new(function, samples, &windows, frame.range_ms, meter)?))
        }
        OverRange::Sum | OverRange::Avg => Method::Total(Box::new(SlidingTotals::new(
            windows.iter().map(|window| window.low..window.high).collect(),
            meter,
        ))),
        OverRange::Irate | OverRange::Idelta => Method::LastTwo,
        OverRange::First | OverRange::Last => Method::One,
        _ => Method::Ignore,
    };
    let is_float = |index: usize| samples.histogram(index).is_none();
    let float_positions: Vec<usize> = (0..samples.values.len()).filter(|&index| is_float(index)).collect();
    let floats = over_floats(function, Stretch::from_samples(&samples.filtered(is_float)), frame, numbers, meter)?;
    Values::collect(meter, windows.len(), |step, tally| {
        let window = windows[step];
        let float_count = within(&float_positions, window.low..window.high).len();
        Ok(match &mut method {
            _ if float_count == window.high - window.low => Element::Float(floats[step]),
            Method::Ignore => {
                if float_count > 0 {
                    remarks.add(Remark::IgnoredInRange);
                }
                Element::Float(floats[step])
            }
            _ if float_count > 0 => {
                remarks.add(Remark::MixedKinds);
                Element::Float(GAP)
            }
            Method::Increase(increases) => increases.at(window, tally, remarks)?.into(),
            Method::Total(totals) => match totals.at(step, |index| histogram_at(samples, index))? {
                total if function == OverRange::Avg => total.average(remarks).into(),
                total => total.sum(Operation::Aggregation, remarks).into(),
            },
            Method::LastTwo => {
                tally.worked((window.low..window.high).map(|index| work(histogram_at(samples, index))).sum())?;
                between_last_two(function, samples, window, remarks).into()
            }
            Method::One => samples.get(window.low).value.into(),
        })
    })
}

/// The samples of a range that a function looks at.
fn narrowed(function: OverRange, window: Window) -> Window {
    match function {
        OverRange::Irate | OverRange::Idelta => keep_last(window, 2),
        OverRange::Last => keep_last(window, 1),
        OverRange::First => Window { high: window.high.min(window.low + 1), ..window },
        _ => window,
    }
}

/// Narrows a window to its last `count` samples.
fn keep_last(window: Window, count: usize) -> Window {
    Window { low: window.low.max(window.high.saturating_sub(count)), ..window }
}
