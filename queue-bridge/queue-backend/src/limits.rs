//! Limits that the API and the backends share, and what happens at each of them.

use basics::{KIB, MIB};
use std::time::Duration;

/// Requests and responses up to this length are processed on the event loop, in well under a millisecond. Longer ones use
/// a blocking thread.
pub const INLINE_BYTES_MAX: u64 = 64 * KIB;
/// Longest wait of a pull. A longer one is cut to this.
pub const WAIT_MAX: Duration = Duration::from_secs(30);
/// Bytes of the messages of one pull; one message is always handed out.
pub const PULL_BYTES_MAX: u64 = 16 * MIB;
/// Messages of sampled traces that are tracked at once while consumers hold them. Further ones get no consumer span.
pub(crate) const TRACED_WORK_MAX: usize = 10_000;
