//! When a refused sender should retry.

use crate::limits::{QUOTA_RETRY_SECONDS_MAX, RETRY_SECONDS_MAX, RETRY_SECONDS_MIN};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Hints are whole seconds, because intermediaries round a fraction of a second down to zero.
///
/// A multiplicative sequence spreads them over the allowed range, so that senders do not retry in step; true randomness
/// would add nothing.
#[derive(Default)]
pub(crate) struct RetryHints {
    assigned: AtomicU64,
}

impl RetryHints {
    pub(crate) fn next_seconds(&self) -> u64 {
        let count = self.assigned.fetch_add(1, Ordering::Relaxed);
        let mixed = count.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 33;
        RETRY_SECONDS_MIN + mixed % (RETRY_SECONDS_MAX - RETRY_SECONDS_MIN + 1)
    }
}

/// The hint for a wait of known length, rounded up to whole seconds so that a sender that follows it is accepted.
///
/// It needs no jitter: a sender that was refused later also retries later.
pub(crate) fn seconds_until(wait: Duration) -> u64 {
    let begun = u64::from(wait.subsec_nanos() > 0);
    wait.as_secs().saturating_add(begun).clamp(RETRY_SECONDS_MIN, QUOTA_RETRY_SECONDS_MAX)
}

#[cfg(test)]
mod tests;
