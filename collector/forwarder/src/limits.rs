//! Ceilings of what goes on to other endpoints, with what happens there.

use basics::MIB;
use std::time::Duration;

/// Requests that are read from the log at a time, and their bytes.
pub(crate) const STEP_REQUESTS: usize = 256;
pub(crate) const STEP_BYTES: usize = 8 << 20;
/// How often is looked for new ones.
pub(crate) const LOOK_INTERVAL: Duration = Duration::from_millis(250);
/// How often the position is written down.
pub(crate) const SAVE_INTERVAL: Duration = Duration::from_secs(2);
/// The first and the longest pause before a request is sent again.
pub(crate) const PAUSE: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(60));
/// Longest wait for an answer.
pub(crate) const DEADLINE: Duration = Duration::from_secs(30);
/// What is read of an answer, to tell people why.
pub(crate) const ANSWER_BYTES_MAX: usize = 64 * 1024;
/// Longer reasons are cut.
pub(crate) const REASON_CHARACTERS_MAX: usize = 300;
/// After so many attempts that broke off or failed over there, an empty request is sent in between. When that one is taken, the destination
/// is well, and a request that still fails is refused.
pub(crate) const ATTEMPTS_BEFORE_PROBE: u32 = 6;
/// Bodies of refused requests that are kept for one signal of one destination. Beyond it the oldest expire.
pub(crate) const KEPT_BYTES_MAX: u64 = 256 * MIB;
/// Refused requests that are kept, which bounds the memory for what is known of them. Beyond it the oldest expire.
pub(crate) const KEPT_REQUESTS_MAX: usize = 10_000;
/// For how long: what is older than the store keeps records by default is of no use over there either.
pub(crate) const KEPT_FOR: Duration = Duration::from_secs(30 * 24 * 3_600);
/// Refused requests that the API shows of each signal. The others are counted.
pub(crate) const SHOWN_MAX: usize = 100;
