//! How much worse failures and durations must get before findings and the gate report them.

/// Failures matter from twice the old share, and half a percentage point more.
pub const FAILURE_MARGIN: (f64, f64) = (2.0, 0.005);
/// A duration matters if one of these quantiles grows by its factor, and by [`SLOWER_NANOS_MIN`].
pub const SLOWER_MARGINS: [(f64, f64); 3] = [(0.5, 1.5), (0.9, 2.0), (0.99, 3.0)];
/// The least growth of a duration that matters.
pub const SLOWER_NANOS_MIN: i64 = 10_000_000;
