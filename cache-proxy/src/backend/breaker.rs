//! The circuit breaker of one node. After a failure, callers fail at once for a short pause; then one caller probes the node.

use crate::limits::{BACKEND_CONNECT_TIMEOUT, BACKEND_PAUSE, BACKEND_PAUSE_MAX};
use parking_lot::Mutex;
use service::Backoff;
use std::time::Duration;
use tokio::time::Instant;

#[derive(Debug, Clone, Copy)]
enum State {
    /// The node replied when it was last tried.
    Closed,
    /// The node failed, and is not tried before `until`.
    Open { until: Instant, pause: Duration },
    /// One caller probes the node.
    HalfOpen { since: Instant },
}

#[derive(Debug)]
struct Circuit {
    state: State,
    /// The pauses since the breaker last opened.
    backoff: Backoff,
    /// A connection has failed since the last success. A mere timeout of a request does not count.
    is_in_outage: bool,
}

impl Circuit {
    /// Returns the first pause of a new outage.
    fn first_pause(&mut self) -> Duration {
        self.backoff.reset();
        self.backoff.next_pause()
    }
}

#[derive(Debug)]
pub(crate) struct Breaker(Mutex<Circuit>);

impl Default for Breaker {
    fn default() -> Breaker {
        let backoff = Backoff::new(BACKEND_PAUSE, BACKEND_PAUSE_MAX);
        Breaker(Mutex::new(Circuit { state: State::Closed, backoff, is_in_outage: false }))
    }
}

impl Breaker {
    /// Tells whether a caller may try the node. That caller must report the result.
    pub(crate) fn admits(&self, now: Instant) -> bool {
        let mut circuit = self.0.lock();
        let may_probe = match circuit.state {
            State::Closed => return true,
            State::Open { until, .. } => now >= until,
            // The probing caller may have been cancelled.
            State::HalfOpen { since } => now >= since + BACKEND_CONNECT_TIMEOUT * 2,
        };
        if may_probe {
            circuit.state = State::HalfOpen { since: now };
        }
        may_probe
    }

    /// Closes the breaker. Returns whether that ends an outage.
    pub(crate) fn note_success(&self) -> bool {
        let mut circuit = self.0.lock();
        circuit.state = State::Closed;
        std::mem::take(&mut circuit.is_in_outage)
    }

    /// Begins a pause, which grows with each failed probe. Jitter keeps the replicas of the proxy from probing together.
    pub(crate) fn note_failure(&self, now: Instant) {
        let mut circuit = self.0.lock();
        let pause = match circuit.state {
            State::Closed => circuit.first_pause(),
            // Requests that were already under way fail one after the other. They are not probes.
            State::Open { pause, .. } => pause,
            State::HalfOpen { .. } => circuit.backoff.next_pause(),
        };
        circuit.state = State::Open { until: now + pause, pause };
        circuit.is_in_outage = true;
    }

    /// Notes a timeout: the next caller probes the node at once, and the others fail until it has replied.
    pub(crate) fn mark_stale(&self, now: Instant) {
        let mut circuit = self.0.lock();
        if matches!(circuit.state, State::Closed) {
            let pause = circuit.first_pause();
            circuit.state = State::Open { until: now, pause };
        }
    }

    pub(crate) fn is_closed(&self) -> bool {
        matches!(self.0.lock().state, State::Closed)
    }
}

#[cfg(test)]
mod tests;
