//! `sum`, `min`, `max`, `count`, `group`, `stddev` and `stdvar`.

use super::fold::{Cell, HistogramHandling};
use crate::moments::Moments;
use crate::rows::{GAP, is_gap};
use crate::sum::Sum;

#[derive(Clone)]
pub(super) struct Total(Sum);

impl Cell for Total {
    const EMPTY: Total = Total(Sum::new(GAP));
    const HISTOGRAMS: HistogramHandling = HistogramHandling::Sum;

    fn add(&mut self, value: f64) {
        self.0 = if is_gap(self.0.total()) { Sum::new(value) } else { self.0.plus(Sum::new(value)) };
    }

    fn join(&mut self, later: &Total) {
        if is_gap(self.0.total()) {
            self.0 = later.0;
        } else if !is_gap(later.0.total()) {
            self.0 = self.0.plus(later.0);
        }
    }

    fn result(&self) -> f64 {
        if is_gap(self.0.total()) { GAP } else { self.0.value() }
    }
}

/// Returns `value` if it is more extreme than `known`. Any number replaces NaN, and so a gap.
fn extreme(known: f64, value: f64, is_more_extreme: bool) -> f64 {
    if is_more_extreme || known.is_nan() { value } else { known }
}

#[derive(Clone)]
pub(super) struct Minimum(f64);

impl Cell for Minimum {
    const EMPTY: Minimum = Minimum(GAP);
    const HISTOGRAMS: HistogramHandling = HistogramHandling::Ignore("min");

    fn add(&mut self, value: f64) {
        self.0 = extreme(self.0, value, value < self.0);
    }

    fn join(&mut self, later: &Minimum) {
        if !is_gap(later.0) {
            self.add(later.0);
        }
    }

    fn result(&self) -> f64 {
        self.0
    }
}

#[derive(Clone)]
pub(super) struct Maximum(f64);

impl Cell for Maximum {
    const EMPTY: Maximum = Maximum(GAP);
    const HISTOGRAMS: HistogramHandling = HistogramHandling::Ignore("max");

    fn add(&mut self, value: f64) {
        self.0 = extreme(self.0, value, value > self.0);
    }

    fn join(&mut self, later: &Maximum) {
        if !is_gap(later.0) {
            self.add(later.0);
        }
    }

    fn result(&self) -> f64 {
        self.0
    }
}

#[derive(Clone)]
pub(super) struct Count(u32);

impl Cell for Count {
    const EMPTY: Count = Count(0);
    const HISTOGRAMS: HistogramHandling = HistogramHandling::Count;

    fn add(&mut self, _value: f64) {
        self.0 += 1;
    }

    fn join(&mut self, later: &Count) {
        self.0 += later.0;
    }

    fn result(&self) -> f64 {
        if self.0 == 0 { GAP } else { f64::from(self.0) }
    }
}

/// 1 wherever there is a value.
#[derive(Clone)]
pub(super) struct Presence(bool);

impl Cell for Presence {
    const EMPTY: Presence = Presence(false);
    const HISTOGRAMS: HistogramHandling = HistogramHandling::Count;

    fn add(&mut self, _value: f64) {
        self.0 = true;
    }

    fn join(&mut self, later: &Presence) {
        self.0 |= later.0;
    }

    fn result(&self) -> f64 {
        if self.0 { 1.0 } else { GAP }
    }
}

#[derive(Clone)]
pub(super) struct Variance(Option<Moments>);

impl Cell for Variance {
    const EMPTY: Variance = Variance(None);
    const HISTOGRAMS: HistogramHandling = HistogramHandling::Ignore("stdvar");

    fn add(&mut self, value: f64) {
        self.join(&Variance(Some(Moments::from_value(value))));
    }

    fn join(&mut self, later: &Variance) {
        self.0 = match (self.0, later.0) {
            (Some(known), Some(later)) => Some(known.plus(later)),
            (known, later) => known.or(later),
        };
    }

    fn result(&self) -> f64 {
        self.0.map_or(GAP, Moments::variance)
    }
}

#[derive(Clone)]
pub(super) struct Deviation(Variance);

impl Cell for Deviation {
    const EMPTY: Deviation = Deviation(Variance::EMPTY);
    const HISTOGRAMS: HistogramHandling = HistogramHandling::Ignore("stddev");

    fn add(&mut self, value: f64) {
        self.0.add(value);
    }

    fn join(&mut self, later: &Deviation) {
        self.0.join(&later.0);
    }

    fn result(&self) -> f64 {
        let variance = self.0.result();
        if is_gap(variance) { GAP } else { variance.sqrt() }
    }
}
