//! Estimates quantiles within 1 % of their value, with a DDSketch (Masson, Rim and Lee, VLDB 2019).
//!
//! Its memory grows with the logarithm of the range of the numbers: about 2 KiB for each factor of ten.

use crate::scan::HeldMemory;
use filter::{Number, Stop};
use sketches_ddsketch::{Config, DDSketch};
use std::fmt;

/// Rounding an estimate to an integer can double its error, which must stay below 1 %.
const RELATIVE_ERROR: f64 = 0.0049;
/// Enough for the range of all doubles, so that no bins are ever joined.
const BINS_MAX: u32 = 1 << 18;

/// The numbers of one group.
#[derive(Clone)]
pub(crate) struct QuantileSketch {
    finite: DDSketch,
    /// The library takes only finite numbers.
    negative_infinities: usize,
    positive_infinities: usize,
    has_doubles: bool,
    charged_bins: usize,
}

impl QuantileSketch {
    pub(crate) fn new() -> QuantileSketch {
        let finite = DDSketch::new(Config::new(RELATIVE_ERROR, BINS_MAX, f64::MIN_POSITIVE));
        QuantileSketch { finite, negative_infinities: 0, positive_infinities: 0, has_doubles: false, charged_bins: 0 }
    }

    /// Adds a number, which is not NaN.
    pub(crate) fn add(&mut self, number: Number, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        self.insert(number);
        self.charge(held)
    }

    /// Adds a finite number `count` times.
    pub(crate) fn add_repeated(&mut self, number: Number, count: u64, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        match number {
            Number::Int(number) => self.finite.add_with_count(number as f64, count),
            Number::Double(number) => {
                self.has_doubles = true;
                self.finite.add_with_count(number, count);
            }
        }
        self.charge(held)
    }

    /// Like [`QuantileSketch::add`], without charging its memory.
    pub(crate) fn insert(&mut self, number: Number) {
        match number {
            Number::Int(number) => self.finite.add(number as f64),
            Number::Double(f64::NEG_INFINITY) => self.negative_infinities += 1,
            Number::Double(f64::INFINITY) => self.positive_infinities += 1,
            Number::Double(number) => {
                self.has_doubles = true;
                self.finite.add(number);
            }
        }
    }

    pub(crate) fn absorb(&mut self, other: &QuantileSketch, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        self.merge(other);
        self.charge(held)
    }

    /// Like [`QuantileSketch::absorb`], without charging its memory.
    pub(crate) fn merge(&mut self, other: &QuantileSketch) {
        self.finite.merge(&other.finite).expect("all sketches have the same configuration");
        self.negative_infinities += other.negative_infinities;
        self.positive_infinities += other.positive_infinities;
        self.has_doubles |= other.has_doubles;
    }

    pub(crate) fn count(&self) -> usize {
        self.negative_infinities + self.finite.count() + self.positive_infinities
    }

    /// Estimates the number at this index of all numbers in ascending order.
    #[expect(clippy::cast_possible_truncation, reason = "the estimate lies between two integers of 64 bits")]
    pub(crate) fn nth(&self, index: usize) -> Option<Number> {
        let Some(index) = index.checked_sub(self.negative_infinities) else {
            return Some(Number::Double(f64::NEG_INFINITY));
        };
        if index >= self.finite.count() {
            return Some(Number::Double(f64::INFINITY));
        }
        // The library multiplies the share by the last index, and rounds down.
        let share = (index as f64 + 0.5) / (self.finite.count() - 1) as f64;
        let estimate = self.finite.quantile(share.min(1.0)).ok()??;
        let estimate = estimate.clamp(self.finite.min()?, self.finite.max()?);
        if !self.has_doubles {
            return Some(Number::Int(estimate.round() as i64));
        }
        // More than four digits would suggest a precision that the estimate does not have.
        let rounded = format!("{estimate:.3e}").parse().ok().filter(|rounded: &f64| rounded.is_finite());
        Some(Number::Double(rounded.unwrap_or(estimate)))
    }

    /// Charges the bins after they have grown, because the library does not tell beforehand. Their list grows by doubling.
    fn charge(&mut self, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let bins = self.finite.length();
        if bins > self.charged_bins {
            held.take((2 * (bins - self.charged_bins) * size_of::<u64>()) as u64)?;
            self.charged_bins = bins;
        }
        Ok(())
    }
}

impl fmt::Debug for QuantileSketch {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "QuantileSketch({} numbers)", self.count())
    }
}
