//! Limits of insights, and what happens at them.

use std::time::Duration;

/// The graph looks this far before its range for the service that answered at an address where most calls fail.
pub(crate) const ANSWERING_LOOKBACK: Duration = Duration::from_secs(3_600);
