//! The mean of some values and how far they lie from it, so that two groups of values can be joined: the method of Chan, Golub and LeVeque.

#[derive(Debug, Clone, Copy)]
pub(crate) struct Moments {
    count: f64,
    mean: f64,
    /// The squares of all distances from the mean.
    squares: f64,
}

impl Moments {
    pub(crate) fn from_value(value: f64) -> Moments {
        // 0, or NaN for a value that is not finite.
        Moments { count: 1.0, mean: value, squares: value * 0.0 }
    }

    #[inline]
    pub(crate) fn plus(self, other: Moments) -> Moments {
        let count = self.count + other.count;
        let distance = other.mean - self.mean;
        let mean = self.mean + distance * (other.count / count);
        let squares = self.squares + other.squares + distance * distance * (self.count * other.count / count);
        Moments { count, mean, squares }
    }

    /// The population variance, not that of a sample.
    pub(crate) fn variance(self) -> f64 {
        self.squares / self.count
    }
}
