//! Pulls that wait for messages.
//!
//! A backend wakes one waiting pull. A pull that gets messages wakes the next, until one finds nothing, so a thousand idle
//! consumers cost a publish no more than one does.

use crate::backend::{PullOutcome, QueueBackend};
use crate::error::BackendError;
use basics::MemoryBudget;
use queue_engine::{Delivery, PullRequest, SubscriptionRef};
use service::Shutdown;
use std::time::Duration;
use tokio::time::Instant;

/// A pull from an existing subscription.
pub struct Pull<'p> {
    /// Where the subscription is.
    pub backend: &'p dyn QueueBackend,
    /// The subscription.
    pub of: SubscriptionRef<'p>,
    /// How much to lease, and for how long.
    pub request: PullRequest,
    /// Is charged for what has to be read.
    pub memory: &'p MemoryBudget,
    /// Ends the wait early.
    pub stop: &'p Shutdown,
}

impl Pull<'_> {
    /// Returns messages as soon as there are some. Returns none after `wait`, at shutdown, or when the subscription has
    /// moved to another replica.
    ///
    /// # Errors
    /// Those of [`QueueBackend::pull`].
    pub async fn within(&self, wait: Duration) -> Result<Vec<Delivery>, BackendError> {
        let end = Instant::now() + wait;
        loop {
            let (ready, next_due) = match self.backend.pull(self.of, self.request, self.memory).await {
                Ok(PullOutcome::Found(deliveries)) => return Ok(deliveries),
                Ok(PullOutcome::Nothing { ready, next_due }) => (ready, next_due),
                Err(BackendError::NotOwner) => return Ok(Vec::new()),
                Err(error) => return Err(error),
            };
            if Instant::now() >= end || self.stop.is_requested() {
                return Ok(Vec::new());
            }
            let due = next_due.map(|due| Instant::now() + due.max(Duration::from_millis(1)));
            // A wake-up since the pull has left a permit.
            tokio::select! {
                () = ready.notified() => {}
                () = tokio::time::sleep_until(due.map_or(end, |due| due.min(end))) => {}
                () = self.stop.requested() => {}
            }
        }
    }
}
