//! Pulls that wait for messages.
//!
//! A publish wakes one of them. A pull that gets messages wakes the next, until one finds nothing, so a thousand idle
//! consumers cost a publish no more than one does.

use crate::limits::WAITING_PULLS_MAX;
use parking_lot::Mutex;
use service::Shutdown;
use std::collections::HashMap;
use std::sync::Arc;
use tokio::sync::{Notify, Semaphore};

/// Entries beyond which those without a waiting pull are cleared away.
const IDLE_ENTRIES_MAX: usize = 1_024;

/// Waiting pulls, by subscription.
pub(crate) struct Waiters {
    by_subscription: Mutex<HashMap<u32, Arc<Notify>>>,
    pub(crate) places: Semaphore,
    /// Ends all waiting at shutdown.
    pub(crate) stop: Shutdown,
}

impl Waiters {
    pub(crate) fn new() -> Waiters {
        let places = Semaphore::new(WAITING_PULLS_MAX);
        Waiters { by_subscription: Mutex::default(), places, stop: Shutdown::new() }
    }

    /// What wakes the pulls of a subscription.
    pub(crate) fn of(&self, subscription: u32) -> Arc<Notify> {
        let mut all = self.by_subscription.lock();
        if all.len() >= IDLE_ENTRIES_MAX && !all.contains_key(&subscription) {
            all.retain(|_, notify| Arc::strong_count(notify) > 1);
        }
        all.entry(subscription).or_default().clone()
    }

    /// Wakes a pull of the subscription, when one waits.
    pub(crate) fn wake(&self, subscription: u32) {
        let all = self.by_subscription.lock();
        if let Some(notify) = all.get(&subscription) {
            notify.notify_one();
        }
    }

    /// How many pulls wait.
    pub(crate) fn count(&self) -> usize {
        WAITING_PULLS_MAX - self.places.available_permits()
    }
}
