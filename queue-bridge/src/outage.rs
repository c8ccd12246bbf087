//! Tells a failing webhook from failing messages, so that an outage costs no attempts and a bad message still becomes a
//! dead letter.
//!
//! An outage begins when several messages fail for the first time with no success since they were sent, and ends with
//! the next success. Repeated failures prove nothing: bad messages are retried together once the good ones are done.

use crate::limits::{FAILING_MESSAGES_MAX, OUTAGE_DELAY_MAX, OUTAGE_DELAY_MIN, OUTAGE_MESSAGES, THROTTLE_MESSAGES};
use std::collections::HashSet;
use std::time::Duration;
use tokio::time::Instant;

/// What one webhook has answered recently.
#[derive(Debug, Default)]
pub(crate) struct OutageDetector {
    /// The sequences of messages that have failed and are tried again.
    failing: HashSet<u64>,
    last_success: Option<Instant>,
    /// Messages that have failed for the first time since then.
    first_failure_count: usize,
    outage_since: Option<Instant>,
}

impl OutageDetector {
    pub(crate) fn succeeded(&mut self, sequence: u64, now: Instant) {
        self.forget(sequence);
        (self.last_success, self.first_failure_count, self.outage_since) = (Some(now), 0, None);
    }

    /// Notes the failure of a request that was sent at `sent`. Returns whether an outage begins with it.
    pub(crate) fn failed(&mut self, sequence: u64, sent: Instant) -> bool {
        if self.failing.len() >= FAILING_MESSAGES_MAX {
            self.failing.clear();
        }
        if self.failing.insert(sequence) && self.last_success.is_none_or(|success| success <= sent) {
            self.first_failure_count += 1;
        }
        let begins = self.outage_since.is_none() && self.first_failure_count >= OUTAGE_MESSAGES;
        if begins {
            self.outage_since = Some(sent);
        }
        begins
    }

    /// Forgets a message that is not tried again.
    pub(crate) fn forget(&mut self, sequence: u64) {
        self.failing.remove(&sequence);
    }

    /// How long a failed message waits; `None` outside an outage. The delay grows, so that ever more messages get a
    /// turn: the failed ones may be bad after all.
    pub(crate) fn delay(&self, now: Instant) -> Option<Duration> {
        self.outage_since.map(|since| (now.duration_since(since) / 2).clamp(OUTAGE_DELAY_MIN, OUTAGE_DELAY_MAX))
    }

    /// Tells whether so many messages have failed that the webhook should get only a few at a time.
    pub(crate) fn is_throttled(&self) -> bool {
        self.first_failure_count >= THROTTLE_MESSAGES
    }
}
