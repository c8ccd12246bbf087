//! Keeps repeated work to a fraction of the time: cheap work runs at every search, expensive work less often.

use crate::limits::PAUSE_PER_WORK;
use std::time::Duration;

/// When the work may run again, on the monotonic clock.
#[derive(Debug, Default)]
pub(super) struct Throttle {
    next: Duration,
}

impl Throttle {
    pub(super) fn is_due(&self, now: Duration) -> bool {
        now >= self.next
    }

    /// Notes that the work ran from `started` until `now`.
    pub(super) fn finished(&mut self, started: Duration, now: Duration, pause_max: Duration) {
        self.next = now + (now.saturating_sub(started) * PAUSE_PER_WORK).min(pause_max);
    }
}
