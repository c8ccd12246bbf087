//! Limits of insights, and what happens at them.

use std::time::Duration;

/// The graph looks this far before its range for the service that answered at an address where most calls fail.
pub(crate) const ANSWERING_LOOKBACK: Duration = Duration::from_secs(3_600);

/// The sample from which sizes are estimated. A group with a twentieth of the records is then within about 10 %.
pub(crate) const USAGE_RECORDS: usize = 2_000;
/// How much of a message decides its pattern there.
pub(crate) const USAGE_SHAPE_BYTES_MAX: usize = 512;
