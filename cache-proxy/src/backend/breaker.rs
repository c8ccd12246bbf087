//! The circuit breaker of one node. After a failure, callers fail at once for a short pause; then one caller probes the node.

use crate::limits::{BACKEND_CONNECT_TIMEOUT, BACKEND_PAUSE, BACKEND_PAUSE_MAX};
use parking_lot::Mutex;
use std::time::Duration;
use tokio::time::Instant;

#[derive(Debug, Clone, Copy, Default)]
enum State {
    /// The node replied when it was last tried.
    #[default]
    Closed,
    /// The node failed, and is not tried before `until`.
    Open { until: Instant, pause: Duration },
    /// One caller probes the node.
    HalfOpen { since: Instant, pause: Duration },
}

#[derive(Debug, Default)]
pub(crate) struct Breaker(Mutex<State>);

impl Breaker {
    /// Tells whether a caller may try the node. That caller must report the result.
    pub(crate) fn admits(&self, now: Instant) -> bool {
        let mut state = self.0.lock();
        match *state {
            State::Closed => true,
            State::Open { until, pause } if now >= until => {
                *state = State::HalfOpen { since: now, pause };
                true
            }
            // The probing caller may have been cancelled.
            State::HalfOpen { since, pause } if now >= since + BACKEND_CONNECT_TIMEOUT * 2 => {
                *state = State::HalfOpen { since: now, pause };
                true
            }
            State::Open { .. } | State::HalfOpen { .. } => false,
        }
    }

    pub(crate) fn note_success(&self) {
        *self.0.lock() = State::Closed;
    }

    /// Begins a pause, which doubles with each failed probe.
    pub(crate) fn note_failure(&self, now: Instant) {
        let mut state = self.0.lock();
        let pause = match *state {
            State::Closed => BACKEND_PAUSE,
            State::Open { pause, .. } => pause,
            State::HalfOpen { pause, .. } => (pause * 2).min(BACKEND_PAUSE_MAX),
        };
        *state = State::Open { until: now + pause, pause };
    }

    /// Notes a timeout: the next caller probes the node at once, and the others fail until it has replied.
    pub(crate) fn mark_stale(&self, now: Instant) {
        let mut state = self.0.lock();
        if matches!(*state, State::Closed) {
            *state = State::Open { until: now, pause: BACKEND_PAUSE };
        }
    }

    pub(crate) fn is_closed(&self) -> bool {
        matches!(*self.0.lock(), State::Closed)
    }
}

#[cfg(test)]
mod tests;
