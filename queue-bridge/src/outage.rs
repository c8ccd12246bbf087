//! Tells a failing webhook from failing messages, so that an outage costs no attempts and a bad message still becomes a
//! dead letter.
//!
//! An outage begins when several different messages fail with no success since they were sent, and ends with the next
//! success. Bad messages do not count, because they are retried together once the good ones are done. A message is taken
//! for bad when several others have succeeded since it first failed, all at their first try.

use crate::limits::{FAILING_MESSAGES_MAX, OUTAGE_DELAY_MAX, OUTAGE_DELAY_MIN, OUTAGE_MESSAGES, THROTTLE_MESSAGES};
use std::collections::{HashMap, HashSet};
use std::time::Duration;
use tokio::time::Instant;

/// What one webhook has returned recently.
#[derive(Debug, Default)]
pub(crate) struct OutageDetector {
    /// The sequences of messages that have failed and are tried again, with `success_count` at their first failure.
    failing: HashMap<u64, usize>,
    success_count: usize,
    last_success: Option<Instant>,
    /// Messages that have failed since then and are not taken for bad, up to [`THROTTLE_MESSAGES`].
    failed_in_a_row: HashSet<u64>,
    outage_since: Option<Instant>,
    last_outage_end: Option<Instant>,
}

impl OutageDetector {
    pub(crate) fn succeeded(&mut self, sequence: u64, now: Instant) {
        // The webhook was to blame for this message, and so perhaps for the others.
        if self.failing.contains_key(&sequence) {
            self.failing.clear();
        }
        self.failed_in_a_row.clear();
        self.success_count += 1;
        self.last_success = Some(now);
        if self.outage_since.take().is_some() {
            self.last_outage_end = Some(now);
        }
    }

    /// Notes the failure of a request that was sent at `sent`. Returns whether an outage begins with it.
    pub(crate) fn failed(&mut self, sequence: u64, sent: Instant) -> bool {
        if self.failing.len() >= FAILING_MESSAGES_MAX {
            self.failing.clear();
        }
        let successes_since = self.success_count - *self.failing.entry(sequence).or_insert(self.success_count);
        let is_bad = successes_since >= OUTAGE_MESSAGES;
        if !is_bad && !self.is_throttled() && self.last_success.is_none_or(|success| success <= sent) {
            self.failed_in_a_row.insert(sequence);
        }
        let begins = self.outage_since.is_none() && self.failed_in_a_row.len() >= OUTAGE_MESSAGES;
        if begins {
            self.outage_since = Some(sent);
        }
        begins
    }

    /// Forgets a message that is not tried again.
    pub(crate) fn forget(&mut self, sequence: u64) {
        self.failing.remove(&sequence);
    }

    /// How long a message waits whose request, sent at `sent`, has failed; `None` if no outage explains the failure.
    /// The delay grows, so that ever more messages get a turn: the failed ones may be bad after all.
    pub(crate) fn delay(&self, sent: Instant, now: Instant) -> Option<Duration> {
        match self.outage_since {
            Some(since) => Some((now.duration_since(since) / 2).clamp(OUTAGE_DELAY_MIN, OUTAGE_DELAY_MAX)),
            // The success that ended the outage can overtake its last failures.
            None => self.last_outage_end.is_some_and(|end| sent < end).then_some(OUTAGE_DELAY_MIN),
        }
    }

    /// Tells whether so many messages have failed that the webhook should get only a few at a time.
    pub(crate) fn is_throttled(&self) -> bool {
        self.failed_in_a_row.len() >= THROTTLE_MESSAGES
    }
}

#[cfg(test)]
mod tests;
