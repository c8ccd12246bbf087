//! Slows down guessing: after ten wrong credentials in a minute, the response to each further one is delayed.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::time::Instant;

use crate::limits::{DELAYED_FAILURES_MAX, FAILING_PEERS_MAX, FAILURE_DELAY, FREE_FAILURES_PER_MINUTE};

const WINDOW: Duration = Duration::from_secs(60);

/// The wrong credentials of the last minute, by peer.
#[derive(Debug, Default)]
pub(crate) struct Failures {
    by_peer: Mutex<HashMap<IpAddr, Window>>,
    waiting: AtomicUsize,
}

#[derive(Debug, Clone, Copy)]
struct Window {
    started: Instant,
    failures: u32,
}

impl Failures {
    /// Notes a failure, and waits if its peer is over the limit.
    pub(crate) async fn delay(&self, peer: IpAddr) {
        if !self.note(peer, Instant::now()) {
            return;
        }
        let fits = self.waiting.fetch_add(1, Ordering::Relaxed) < DELAYED_FAILURES_MAX;
        let _waiting = WaitingGuard(&self.waiting);
        if fits {
            tokio::time::sleep(FAILURE_DELAY).await;
        }
    }

    /// Notes a failure; tells whether it has to wait.
    fn note(&self, peer: IpAddr, now: Instant) -> bool {
        let mut by_peer = self.by_peer.lock();
        if by_peer.len() >= FAILING_PEERS_MAX && !by_peer.contains_key(&peer) {
            free_capacity(&mut by_peer, now);
        }
        let window = by_peer.entry(peer).or_insert(Window { started: now, failures: 0 });
        if now.duration_since(window.started) >= WINDOW {
            *window = Window { started: now, failures: 0 };
        }
        window.failures = window.failures.saturating_add(1);
        window.failures > FREE_FAILURES_PER_MINUTE
    }
}

/// Removes expired windows, or the oldest one if none has expired.
fn free_capacity(by_peer: &mut HashMap<IpAddr, Window>, now: Instant) {
    by_peer.retain(|_, window| now.duration_since(window.started) < WINDOW);
    if by_peer.len() < FAILING_PEERS_MAX {
        return;
    }
    let oldest = by_peer.iter().min_by_key(|(_, window)| window.started).map(|(peer, _)| *peer);
    if let Some(oldest) = oldest {
        by_peer.remove(&oldest);
    }
}

struct WaitingGuard<'a>(&'a AtomicUsize);

impl Drop for WaitingGuard<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests;
