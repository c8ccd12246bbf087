//! Bounds the number of pulls that wait for messages, and ends them at shutdown.

use crate::limits::WAITING_PULLS_MAX;
use service::Shutdown;
use tokio::sync::Semaphore;

/// The pulls that wait for messages.
pub(crate) struct Waiters {
    pub(crate) positions: Semaphore,
    /// Ends all waiting at shutdown.
    pub(crate) stop: Shutdown,
}

impl Waiters {
    pub(crate) fn new() -> Waiters {
        Waiters { positions: Semaphore::new(WAITING_PULLS_MAX), stop: Shutdown::new() }
    }

    /// How many pulls wait.
    pub(crate) fn count(&self) -> usize {
        WAITING_PULLS_MAX - self.positions.available_permits()
    }
}
