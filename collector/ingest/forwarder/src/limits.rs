//! Limits of forwarding, and what happens when each is reached.

use basics::MIB;
use std::time::Duration;

/// Requests that are read from the log at a time, and their bytes.
pub(crate) const STEP_REQUESTS: usize = 256;
pub(crate) const STEP_BYTES: usize = 8 << 20;
/// How often the log is polled for new requests.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How often the position is saved.
pub(crate) const SAVE_INTERVAL: Duration = Duration::from_secs(2);
/// The first and the longest pause before a request is sent again.
pub(crate) const PAUSE: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(60));
/// Longest wait for a response.
pub(crate) const DEADLINE: Duration = Duration::from_secs(30);
/// Longest wait for a connection.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// How much of a response is read to report its reason.
pub(crate) const RESPONSE_BYTES_MAX: usize = 64 * 1024;
/// Longer reasons are cut.
pub(crate) const REASON_CHARACTERS_MAX: usize = 300;
/// After this many attempts that broke off or failed at the destination, an empty request is sent as a probe. If the
/// probe is accepted, the destination is healthy, and a request that still fails counts as refused.
pub(crate) const ATTEMPTS_BEFORE_PROBE: u32 = 6;
/// Bodies of refused requests that are kept for one signal of one destination. Beyond it the oldest expire.
pub(crate) const KEPT_BYTES_MAX: u64 = 256 * MIB;
/// Most refused requests that are kept, which bounds the memory for their metadata. Beyond it the oldest expire.
pub(crate) const KEPT_REQUESTS_MAX: usize = 10_000;
/// How long they are kept. Data older than the default retention is of no use to the destination either.
pub(crate) const KEPT_FOR: Duration = Duration::from_secs(30 * 24 * 3_600);
/// Refused requests that the API shows of each signal. The others are counted.
pub(crate) const SHOWN_MAX: usize = 100;
