//! How many spans a sampled span stands for.
//!
//! Spans are counted as they are stored, in classes that know their weight. Weights are applied when figures are made.

use super::durations::Durations;
use std::collections::BTreeMap;
use std::ops::AddAssign;

/// Weights are whole multiples of one part in this many, so that sums do not depend on their order.
const UNIT: u64 = 1 << 16;

/// How many spans one span stands for; see [`model::sampling_weight`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Weight(pub(super) u64);

/// A sum of weights: an estimate of how many spans there were before sampling.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct AdjustedCount(pub u128);

/// Durations of spans with different weights.
#[derive(Debug, Clone, Default)]
pub struct WeightedDurations(BTreeMap<Weight, Durations>);

impl Weight {
    /// The weight of a span that was not sampled.
    pub const ONE: Weight = Weight(UNIT);

    /// The weight that a trace state asks for.
    pub fn from_trace_state(trace_state: &str) -> Weight {
        Weight::from_rate(model::sampling_weight(trace_state))
    }

    /// The weight of a record that was kept as one of `rate`.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "weights are between 1 and 2^24")]
    pub fn from_rate(rate: f64) -> Weight {
        // `max` comes first, because it also replaces a NaN.
        let rate = rate.max(1.0);
        Weight((rate.min(model::SAMPLING_WEIGHT_MAX) * UNIT as f64).round() as u64)
    }

    /// What this many spans stand for.
    pub fn times(self, spans: u64) -> AdjustedCount {
        AdjustedCount(u128::from(self.0) * u128::from(spans))
    }
}

impl AdjustedCount {
    /// The nearest whole number.
    pub fn rounded(self) -> u64 {
        u64::try_from(self.0.saturating_add((UNIT / 2).into()) / u128::from(UNIT)).unwrap_or(u64::MAX)
    }
}

impl AddAssign for AdjustedCount {
    fn add_assign(&mut self, other: AdjustedCount) {
        self.0 = self.0.saturating_add(other.0);
    }
}

impl WeightedDurations {
    /// The durations of the spans with this weight.
    pub fn for_weight(&mut self, weight: Weight) -> &mut Durations {
        self.0.entry(weight).or_default()
    }

    /// Adds other durations.
    pub fn absorb(&mut self, other: &WeightedDurations) {
        for (weight, durations) in &other.0 {
            self.for_weight(*weight).absorb(durations);
        }
    }

    /// How many spans they stand for.
    pub fn count(&self) -> AdjustedCount {
        AdjustedCount(self.0.iter().map(|(weight, durations)| weight.times(durations.count()).0).sum())
    }

    /// Like [`Durations::percentiles`].
    pub fn percentiles<const N: usize>(&self, percents: [u64; N]) -> [Option<i64>; N] {
        Durations::weighted_percentiles(self.0.iter().map(|(weight, durations)| (*weight, durations)), percents)
    }
}
