//! Kahan summation, which keeps what rounding would lose: `1e100 + 1 - 1e100` is 1.

/// A sum and what its rounding left over.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Sum {
    total: f64,
    rest: f64,
}

impl Sum {
    pub(crate) const fn new(value: f64) -> Sum {
        Sum { total: value, rest: 0.0 }
    }

    #[inline]
    pub(crate) fn plus(self, other: Sum) -> Sum {
        let total = self.total + other.total;
        // What rounding left over, without asking which of the two is larger: the method of Knuth.
        let taken = total - self.total;
        let lost = (self.total - (total - taken)) + (other.total - taken);
        // For an infinite sum the remainder would be NaN.
        let rest = if total.is_infinite() { 0.0 } else { self.rest + other.rest + lost };
        Sum { total, rest }
    }

    pub(crate) fn times(self, factor: f64) -> Sum {
        Sum { total: self.total * factor, rest: self.rest * factor }
    }

    pub(crate) fn value(self) -> f64 {
        self.total + self.rest
    }

    /// Without the rest.
    pub(crate) fn total(self) -> f64 {
        self.total
    }

    pub(crate) fn is_infinite(self) -> bool {
        self.total.is_infinite()
    }
}

/// A sum whose rest is compensated in turn, so that numbers of three magnitudes add up exactly in any order.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct FineSum {
    total: f64,
    rest: Sum,
}

impl FineSum {
    pub(crate) fn from_value(value: f64) -> FineSum {
        FineSum { total: value, rest: Sum::default() }
    }

    pub(crate) fn plus(self, other: FineSum) -> FineSum {
        let Sum { total, rest } = Sum::new(self.total).plus(Sum::new(other.total));
        FineSum { total, rest: self.rest.plus(other.rest).plus(Sum::new(rest)) }
    }

    pub(crate) fn times(self, factor: f64) -> FineSum {
        FineSum { total: self.total * factor, rest: self.rest.times(factor) }
    }

    pub(crate) fn value(self) -> f64 {
        Sum::new(self.total).plus(self.rest).value()
    }
}
