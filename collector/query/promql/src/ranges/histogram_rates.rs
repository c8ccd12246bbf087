//! `rate`, `increase`, `delta`, `irate` and `idelta` over ranges that hold only histograms.
//!
//! Resets are found once for each series. A step then costs one subtraction, however many samples its range has.
//!
//! A range that begins with a delta is not extrapolated: each delta counts in full in the range that holds its time.

use super::rates::Reach;
use super::starts::interval_of_delta;
use super::totals::SlidingTotals;
use super::{changes, seconds, within};
use crate::PromqlError;
use crate::frame::Window;
use crate::histograms::total::Total;
use crate::histograms::{add, divided, subtract, times, work};
use crate::meter::{Meter, Tally};
use crate::notes::remarks::{Operation, Remark, Remarks};
use crate::plan::function::OverRange;
use crate::rows::Stretch;
use model::{NativeHistogram, ResetHint};

/// `rate`, `increase` or `delta` of one series.
pub(super) struct Increases<'s, 'm> {
    samples: Stretch<'s>,
    is_counter: bool,
    range_ms: i64,
    /// The unit of the result in seconds.
    per: f64,
    /// The places of the samples after a reset, and those of gauges.
    resets: Vec<usize>,
    gauges: Vec<usize>,
    /// The sums of the samples before resets, without the first sample of a range.
    lost: SlidingTotals<'m>,
    reach: Reach,
}

impl<'s, 'm> Increases<'s, 'm> {
    pub(super) fn new(
        function: OverRange,
        samples: Stretch<'s>,
        windows: &[Window],
        range_ms: i64,
        meter: &'m Meter<'m>,
    ) -> Result<Increases<'s, 'm>, PromqlError> {
        let is_counter = function != OverRange::Delta;
        let per = if function == OverRange::Rate { seconds(range_ms) } else { 1.0 };
        let resets = if is_counter { changes::positions(samples, meter, changes::is_reset)? } else { Vec::new() };
        let gauges =
            (0..samples.values.len()).filter(|&index| samples.histogram(index).is_some_and(is_gauge)).collect();
        let lost = windows.iter().map(|window| within(&resets, window.low + 2..window.high)).collect();
        let lost = SlidingTotals::new(lost, meter);
        let reach = Reach::default();
        Ok(Increases { samples, is_counter, range_ms, per, resets, gauges, lost, reach })
    }

    /// The result of a range with at least one sample.
    pub(super) fn at(
        &mut self,
        window: Window,
        tally: &mut Tally<'_>,
        remarks: &mut Remarks<'_>,
    ) -> Result<Option<NativeHistogram>, PromqlError> {
        let samples = self.samples;
        let first = histogram_at(samples, window.low);
        let last = histogram_at(samples, window.high - 1);
        tally.worked(work(first) + work(last))?;
        let from_zero =
            if self.is_counter { self.reach.since_start(samples, window, self.range_ms, self.per) } else { None };
        if window.high - window.low < 2 {
            return Ok(from_zero.map(|factor| times(to_gauge(last), factor)));
        }
        if self.is_counter && !within(&self.gauges, window.low..window.high).is_empty() {
            remarks.add(Remark::NotCounter);
        }
        let lost = self.lost.at(window.step, |index| histogram_at(samples, self.resets[index] - 1))?;
        let Some(change) = self.change(window, from_zero.is_some(), &lost, remarks) else { return Ok(None) };
        if !(self.is_counter || is_gauge(first) && is_gauge(last)) {
            remarks.add(Remark::NotGauge);
        }
        self.reach.measure(samples, window, self.range_ms, self.per);
        let factor = match from_zero {
            Some(factor) => factor,
            None if self.is_counter => self.reach.for_counter(first.count, change.count, self.per),
            None => self.reach.factor,
        };
        Ok(Some(times(change, factor)))
    }

    /// The observations up to the last sample, since the first one or since its start.
    fn change(
        &self,
        window: Window,
        is_from_zero: bool,
        lost: &Total,
        remarks: &mut Remarks<'_>,
    ) -> Option<NativeHistogram> {
        let first = histogram_at(self.samples, window.low);
        let mut change = to_gauge(histogram_at(self.samples, window.high - 1));
        // A first sample that would be both subtracted and added is left out, so its layout does not matter.
        match (is_from_zero, self.resets.binary_search(&(window.low + 1)).is_ok()) {
            (false, false) => subtract(&mut change, first, remarks)?,
            (true, true) => add(&mut change, first, remarks)?,
            (false, true) | (true, false) => {}
        }
        if !lost.is_empty() {
            add(&mut change, &lost.sum(Operation::Addition, remarks)?, remarks)?;
        }
        Some(change)
    }
}

/// `irate` or `idelta`. The window holds the last two samples of a range, or its only one.
pub(super) fn between_last_two(
    function: OverRange,
    samples: Stretch<'_>,
    window: Window,
    remarks: &mut Remarks<'_>,
) -> Option<NativeHistogram> {
    let is_rate = function == OverRange::Irate;
    let index = window.high - 1;
    let before = histogram_at(samples, window.low);
    let last = histogram_at(samples, index);
    if window.low == index {
        if !is_rate {
            return None;
        }
        return interval_of_delta(samples, index).map(|interval| divided(to_gauge(last), interval));
    }
    if is_rate && (is_gauge(before) || is_gauge(last)) {
        remarks.add(Remark::NotCounter);
    }
    if !(is_rate || is_gauge(before) && is_gauge(last)) {
        remarks.add(Remark::NotGauge);
    }
    let mut change = to_gauge(last);
    if !(is_rate && changes::is_reset(samples, index)) {
        subtract(&mut change, before, remarks)?;
    }
    let elapsed = seconds(samples.times_ms[index] - samples.times_ms[window.low]);
    Some(if is_rate { divided(change, elapsed) } else { change })
}

/// A sample of a range that holds only histograms.
pub(super) fn histogram_at(samples: Stretch<'_>, position: usize) -> &NativeHistogram {
    samples.histogram(position).expect("the range holds only histograms")
}

fn is_gauge(histogram: &NativeHistogram) -> bool {
    histogram.reset_hint == ResetHint::Gauge
}

fn to_gauge(histogram: &NativeHistogram) -> NativeHistogram {
    NativeHistogram { reset_hint: ResetHint::Gauge, ..histogram.clone() }
}
