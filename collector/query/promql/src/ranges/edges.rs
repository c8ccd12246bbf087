//! `anchored` and `smoothed`: the values at the edges of a range come from the samples around them, and nothing is
//! extrapolated.
//!
//! `anchored` takes the last sample up to each edge. `smoothed` interpolates between the samples on both sides, and a
//! counter that was reset between them rises from zero. Neither looks farther from an edge than the lookback.
//!
//! Every result is a weighted sum of differences between samples, so floats and histograms share all but [`sum`].

use super::{changes, seconds, size, within};
use crate::PromqlError;
use crate::frame::{Frame, Window};
use crate::histograms::{add, subtract, times, work};
use crate::meter::{Meter, Size, Tally};
use crate::notes::remarks::{Remark, Remarks};
use crate::plan::Edges;
use crate::plan::function::OverRange;
use crate::rows::{Element, GAP, Stretch, Values, is_gap};
use model::{NativeHistogram, ResetHint, Sample, SampleValue, Samples};
use std::ops::Range;

/// The memory of the lists below for each sample, and for each step, in samples.
const SIZE_PER_SAMPLE: usize = 10;
const SIZE_PER_STEP: usize = 4;

/// The ranges of a selector with a modifier.
#[derive(Clone, Copy)]
pub(crate) struct ExtendedRanges {
    frame: Frame,
    is_smoothed: bool,
    lookback_ms: i64,
}

/// `weight * (plus - minus)`, of the samples at these places.
struct Term {
    plus: usize,
    minus: Option<usize>,
    weight: f64,
}

impl ExtendedRanges {
    /// `None` without a modifier.
    pub(crate) fn new(edges: Edges, frame: Frame, lookback_ms: i64) -> Option<ExtendedRanges> {
        (edges != Edges::Plain).then_some(ExtendedRanges { frame, is_smoothed: edges == Edges::Smoothed, lookback_ms })
    }

    /// The times whose samples are needed.
    pub(crate) fn reach(self) -> Frame {
        self.frame.widened(self.lookback_ms, if self.is_smoothed { self.lookback_ms } else { 0 })
    }

    /// `rate`, `increase`, `delta`, `changes` or `resets`. Here and below, the samples hold no stale markers.
    pub(crate) fn evaluate(
        self,
        function: OverRange,
        samples: Stretch<'_>,
        meter: &Meter<'_>,
        remarks: &mut Remarks<'_>,
    ) -> Result<Values, PromqlError> {
        let _held = meter.borrow(Size { samples: samples.values.len() * SIZE_PER_SAMPLE, bytes: 0 })?;
        let breaks = match function {
            OverRange::Delta => Vec::new(),
            OverRange::Changes => changes::positions(samples, meter, changes::is_change)?,
            _ => changes::positions(samples, meter, changes::is_reset)?,
        };
        let gauges: Vec<usize> =
            (0..samples.histograms.len()).filter(|&at| has_hint(samples, at, ResetHint::Gauge)).collect();
        let switches = changes::positions(samples, meter, is_switch)?;
        let per = if function == OverRange::Rate { seconds(self.frame.range_ms) } else { 1.0 };
        self.each_window(samples, meter, |window, tally| {
            let Some(used) = self.used(samples, window) else { return Ok(Element::Float(GAP)) };
            let first = used.start;
            let last = used.end - 1;
            let breaks = &breaks[within(&breaks, first + 1..used.end)];
            if matches!(function, OverRange::Changes | OverRange::Resets) {
                return Ok(Element::Float(size(breaks.len())));
            }
            if !within(&switches, first + 1..used.end).is_empty() {
                remarks.add(Remark::MixedKinds);
                return Ok(Element::Float(GAP));
            }
            let is_counter = function != OverRange::Delta;
            if is_counter && !within(&gauges, used).is_empty() {
                remarks.add(Remark::NotCounter);
            }
            let are_gauges = has_hint(samples, first, ResetHint::Gauge) && has_hint(samples, last, ResetHint::Gauge);
            if !is_counter && !are_gauges && samples.histogram(first).is_some() {
                remarks.add(Remark::NotGauge);
            }
            // Without an anchor, a delta counts in full, and so does a counter whose start time could be the anchor.
            let start_ms = window.end_ms - self.frame.range_ms;
            let since_ms = samples.start_ms(first);
            let is_new = since_ms != 0 && since_ms > start_ms - self.lookback_ms && since_ms < samples.times_ms[first];
            let is_from_zero = is_counter && first == window.low && (is_new || samples.is_delta(first));
            // One term for each run between resets.
            let mut minus = (!is_from_zero).then_some(first);
            let ends = breaks.iter().map(|index| index - 1).chain([last]);
            let mut terms: Vec<Term> = ends.map(|plus| Term { plus, minus: minus.take(), weight: 1.0 / per }).collect();
            // The parts of the first and the last interval that lie outside the range.
            let outside = |plus: usize, share: f64| Term {
                plus,
                minus: breaks.binary_search(&plus).is_err().then(|| plus - 1),
                weight: -share / per,
            };
            if self.is_smoothed && samples.times_ms[first] < start_ms {
                terms.push(outside(first + 1, share_before(samples, first + 1, start_ms)));
            }
            if last == window.high {
                terms.push(outside(last, 1.0 - share_before(samples, last, window.end_ms)));
            }
            sum(samples, &terms, ResetHint::Gauge, tally, remarks)
        })
    }

    /// `x smoothed`: the value at the end of each range. The frame's ranges are empty.
    pub(crate) fn interpolate(
        self,
        samples: Stretch<'_>,
        meter: &Meter<'_>,
        remarks: &mut Remarks<'_>,
    ) -> Result<Values, PromqlError> {
        self.each_window(samples, meter, |window, tally| {
            match window
                .high
                .checked_sub(1)
                .filter(|&before: &usize| samples.times_ms[before] > window.end_ms - self.lookback_ms)
            {
                Some(before) => self.value_at(samples, before, window.end_ms, tally, remarks),
                None => Ok(Element::Float(GAP)),
            }
        })
    }

    /// The result to `x[5m] smoothed` by itself: the samples of the first range, and one on each of its edges.
    pub(crate) fn samples(
        self,
        samples: Stretch<'_>,
        meter: &Meter<'_>,
        remarks: &mut Remarks<'_>,
    ) -> Result<Samples, PromqlError> {
        let end_ms = self.frame.end_ms(0);
        let mut found = None;
        self.frame.each_window(samples, |window| found = self.used(samples, window).map(|used| (used.start, window)));
        let mut extended = Samples::default();
        let Some((first, window)) = found else { return Ok(extended) };
        let inner = (window.low..window.high).map(|index| (index, samples.times_ms[index]));
        let inner = inner.filter(|(_, time_ms)| *time_ms < end_ms);
        let edges = [(first, end_ms - self.frame.range_ms), (window.high - 1, end_ms)];
        for (before, time_ms) in [edges[0]].into_iter().chain(inner).chain([edges[1]]) {
            match self.value_at(samples, before, time_ms, &mut meter.tally(), remarks)? {
                Element::Float(value) if is_gap(value) => {}
                Element::Float(value) => extended.push(time_ms, value),
                Element::Histogram(histogram) => {
                    extended.push_sample(Sample { time_ms, start_ms: 0, value: SampleValue::Histogram(&histogram) });
                }
            }
        }
        Ok(extended)
    }

    /// The value at a time that is before the sample after `before`.
    fn value_at(
        self,
        samples: Stretch<'_>,
        before: usize,
        time_ms: i64,
        tally: &mut Tally<'_>,
        remarks: &mut Remarks<'_>,
    ) -> Result<Element, PromqlError> {
        let after = before + 1;
        if !self.is_bridged(samples, after, time_ms) {
            return Ok(samples.get(before).value.into());
        }
        if is_switch(samples, after) {
            remarks.add(Remark::MixedKinds);
            return Ok(Element::Float(GAP));
        }
        let is_counter = [before, after].into_iter().any(|index| samples.histogram(index).is_some_and(is_cumulative));
        let kept = if is_counter && changes::is_reset(samples, after) { 0.0 } else { 1.0 };
        let weight = share_before(samples, after, time_ms);
        let rise = Term { plus: after, minus: (kept > 0.0).then_some(before), weight };
        let terms = [Term { plus: before, minus: None, weight: kept }, rise];
        sum(samples, &terms, if is_counter { ResetHint::Unknown } else { ResetHint::Gauge }, tally, remarks)
    }

    /// Whether a value at this time is interpolated between the sample at `after` and the one before it.
    fn is_bridged(self, samples: Stretch<'_>, after: usize, time_ms: i64) -> bool {
        let is_near = samples.times_ms.get(after).is_some_and(|&next| next <= time_ms + self.lookback_ms);
        self.is_smoothed && is_near && samples.times_ms[after - 1] < time_ms
    }

    /// The samples of a range with those that its edges need; `None` if it has no value.
    fn used(self, samples: Stretch<'_>, window: Window) -> Option<Range<usize>> {
        let first = window
            .low
            .checked_sub(1)
            .filter(|&anchor| samples.times_ms[anchor] > window.end_ms - self.frame.range_ms - self.lookback_ms)
            .unwrap_or(window.low);
        let has_next = first < window.high && self.is_bridged(samples, window.high, window.end_ms);
        Some(first..window.high + usize::from(has_next)).filter(|used| used.end > window.low)
    }

    fn each_window(
        self,
        samples: Stretch<'_>,
        meter: &Meter<'_>,
        mut value: impl FnMut(Window, &mut Tally<'_>) -> Result<Element, PromqlError>,
    ) -> Result<Values, PromqlError> {
        let _held = meter.borrow(Size { samples: self.frame.grid.count * SIZE_PER_STEP, bytes: 0 })?;
        let mut windows = Vec::with_capacity(self.frame.grid.count);
        self.frame.each_window(samples, |window| windows.push(window));
        Values::collect(meter, windows.len(), |step, tally| value(windows[step], tally))
    }
}

/// Whether the histogram is neither a gauge nor a delta.
///
/// Floats do not say whether they are counters, so they are taken for gauges.
fn is_cumulative(histogram: &NativeHistogram) -> bool {
    !matches!(histogram.reset_hint, ResetHint::Gauge | ResetHint::Delta)
}

/// Whether the sample is a histogram with this reset hint.
fn has_hint(samples: Stretch<'_>, index: usize, hint: ResetHint) -> bool {
    samples.histogram(index).is_some_and(|found| found.reset_hint == hint)
}

/// Whether a histogram follows a float, or a float a histogram.
fn is_switch(samples: Stretch<'_>, position: usize) -> bool {
    samples.histogram(position - 1).is_some() != samples.histogram(position).is_some()
}

/// The share of the interval before the sample at `after` that has passed at this time.
fn share_before(samples: Stretch<'_>, after: usize, time_ms: i64) -> f64 {
    let before_ms = samples.times_ms[after - 1];
    seconds(time_ms - before_ms) / seconds(samples.times_ms[after] - before_ms)
}

/// The terms are all of floats or all of histograms. A gap, with a warning, if their buckets cannot be combined.
fn sum(
    samples: Stretch<'_>,
    terms: &[Term],
    reset_hint: ResetHint,
    tally: &mut Tally<'_>,
    remarks: &mut Remarks<'_>,
) -> Result<Element, PromqlError> {
    tally.worked(terms.iter().map(|term| samples.histogram(term.plus).map_or(1, work)).sum())?;
    let Some(first) = samples.histogram(terms[0].plus) else {
        return Ok(Element::Float(terms.iter().map(|term| float_difference(samples, term) * term.weight).sum()));
    };
    let total = terms.iter().try_fold(NativeHistogram { reset_hint, ..first.emptied() }, |mut total, term| {
        let mut difference = samples.histogram(term.plus)?.clone();
        if let Some(minus) = term.minus {
            subtract(&mut difference, samples.histogram(minus)?, remarks)?;
        }
        add(&mut total, &times(difference, term.weight), remarks).map(|()| total)
    });
    Ok(total.into())
}

/// Computes a term over float samples, before its weight is applied.
fn float_difference(samples: Stretch<'_>, term: &Term) -> f64 {
    samples.values[term.plus] - term.minus.map_or(0.0, |at| samples.values[at])
}
