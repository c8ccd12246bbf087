//! The retry budget: a tenth of the completed requests, so that a recovering server does not get twice its load.

use crate::limits::{RETRIES_ALWAYS, RETRY_WINDOW};
use parking_lot::Mutex;
use tokio::time::Instant;

#[derive(Debug, Clone, Copy)]
struct Window {
    since: Instant,
    /// Requests that were completed before it.
    responses: u64,
    retried: u64,
}

#[derive(Debug, Default)]
pub(crate) struct RetryBudget(Mutex<Option<Window>>);

impl RetryBudget {
    /// Takes one retry out of the budget, if there is one; `responses` is how many requests were completed ever.
    pub(crate) fn take(&self, responses: u64, now: Instant) -> bool {
        let mut window = self.0.lock();
        let current = match *window {
            Some(current) if now < current.since + RETRY_WINDOW => current,
            _ => Window { since: now, responses, retried: 0 },
        };
        let is_allowed = current.retried < RETRIES_ALWAYS + responses.saturating_sub(current.responses) / 10;
        *window = Some(Window { retried: current.retried + u64::from(is_allowed), ..current });
        is_allowed
    }
}

#[cfg(test)]
mod tests;
