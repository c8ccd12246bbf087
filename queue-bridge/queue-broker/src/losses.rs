//! Counts and logs the messages that a broker has removed before they were delivered.
//!
//! Always true: a loss has proof, such as an offset below the start of a log, or a queue that is gone. What only suggests one is
//! reported as unexplained.

use crate::limits::LOSS_SOURCES_MAX;
use basics::{Clock, Timestamp};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Why the broker no longer has some messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum LossReason {
    /// They were beyond the retention of a topic or a stream, or an operator deleted them.
    Retention,
    /// Unexplained: a compacted topic has gaps, which transactions leave too.
    Compaction,
    /// Unexplained: a queue has fewer messages than were counted into it.
    Shortfall,
    /// Unexplained: an exchange was created again, and had no bindings for a moment.
    Unbound,
    /// Unexplained: a queue of unrouted messages is gone, and may have been drained before.
    Unrouted,
    /// Their topic or queue was deleted, or expired.
    Deleted,
    /// They were retries of a subscription that was deleted, while its queue or group stayed.
    Unsubscribed,
}

impl LossReason {
    /// Tells whether it proves a loss.
    pub fn is_proof(self) -> bool {
        match self {
            LossReason::Retention | LossReason::Deleted | LossReason::Unsubscribed => true,
            LossReason::Compaction | LossReason::Shortfall | LossReason::Unbound | LossReason::Unrouted => false,
        }
    }

    /// Its name in metrics and logs.
    pub fn name(self) -> &'static str {
        match self {
            LossReason::Retention => "retention",
            LossReason::Compaction => "compaction",
            LossReason::Shortfall => "shortfall",
            LossReason::Unbound => "unbound",
            LossReason::Unrouted => "unrouted",
            LossReason::Deleted => "deleted",
            LossReason::Unsubscribed => "unsubscribed",
        }
    }
}

/// What one source has lost for one reason, since the replica started.
#[derive(Debug, Clone, Copy, Default)]
pub struct Loss {
    /// The messages that are known to be lost. A deleted topic or queue may have received more since it was last counted.
    pub count: u64,
    /// When the last loss was noticed.
    pub noticed_at: Timestamp,
}

/// The losses that one replica has noticed. Clones share them.
#[derive(Clone)]
pub struct Losses {
    clock: Arc<dyn Clock>,
    totals: Arc<Mutex<BTreeMap<(String, LossReason), Loss>>>,
}

impl Losses {
    /// Starts without losses.
    pub fn new(clock: Arc<dyn Clock>) -> Losses {
        Losses { clock, totals: Arc::default() }
    }

    /// Reports a loss in a subscription or an internal queue. A `count` of 0 means that the number is unknown.
    pub fn report(&self, source: &str, reason: LossReason, count: u64) {
        let text = match reason {
            LossReason::Compaction | LossReason::Shortfall | LossReason::Unbound | LossReason::Unrouted => {
                "some messages cannot be accounted for; `outrigger doctor` says what to set so that a loss can be proven"
            }
            LossReason::Retention | LossReason::Deleted => {
                "the broker has removed messages before they were processed; check its retention and policies"
            }
            LossReason::Unsubscribed => "messages that waited for a deleted subscription were dropped",
        };
        if reason.is_proof() {
            tracing::error!(source, reason = reason.name(), known_count = count, "{text}");
        } else {
            tracing::warn!(source, reason = reason.name(), known_count = count, "{text}");
        }
        let mut totals = self.totals.lock();
        let mut key = (source.to_owned(), reason);
        if totals.len() >= LOSS_SOURCES_MAX && !totals.contains_key(&key) {
            key.0 = "other".to_owned();
        }
        let loss = totals.entry(key).or_default();
        loss.count += count;
        loss.noticed_at = self.clock.now();
    }

    /// The totals by source and reason.
    pub fn totals(&self) -> BTreeMap<(String, LossReason), Loss> {
        self.totals.lock().clone()
    }
}
