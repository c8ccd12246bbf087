//! A sum of doubles that keeps the rounding error of each addition (Knuth's TwoSum).
//!
//! Records arrive in another order from memory than from parts, and from one worker than from four. With twice the bits of a double,
//! the rounded result is the same in any order, unless the values span more than about fifteen orders of magnitude. Unlike the exact
//! sum of `stats`, this one allocates nothing, so that each window of each series can have one.

/// A sum so far.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct CompensatedSum {
    rounded: f64,
    /// What the additions to `rounded` have lost.
    error: f64,
}

impl CompensatedSum {
    pub(crate) const fn new(value: f64) -> CompensatedSum {
        CompensatedSum { rounded: value, error: 0.0 }
    }

    #[inline]
    pub(crate) fn plus(self, other: CompensatedSum) -> CompensatedSum {
        let rounded = self.rounded + other.rounded;
        let added = rounded - self.rounded;
        let lost = (self.rounded - (rounded - added)) + (other.rounded - added);
        CompensatedSum { rounded, error: self.error + other.error + lost }
    }

    pub(crate) fn total(self) -> f64 {
        // The error of an infinite sum is NaN.
        if self.rounded.is_finite() { self.rounded + self.error } else { self.rounded }
    }
}
