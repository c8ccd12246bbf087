//! Wakes the pulls that wait for a subscription.

use crate::limits::IDLE_WAKERS_MAX;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;
use tokio::sync::Notify;

/// Wakers, by the number of their subscription.
#[derive(Default)]
pub(crate) struct Waiters(Mutex<HashMap<u32, Arc<Notify>>>);

impl Waiters {
    /// What wakes the pulls of a subscription.
    pub(crate) fn get(&self, subscription: u32) -> Arc<Notify> {
        let mut all = self.0.lock();
        if all.len() >= IDLE_WAKERS_MAX && !all.contains_key(&subscription) {
            all.retain(|_, notify| Arc::strong_count(notify) > 1);
        }
        all.entry(subscription).or_default().clone()
    }

    /// Wakes a pull of the subscription, when one waits.
    pub(crate) fn wake(&self, subscription: u32) {
        if let Some(notify) = self.0.lock().get(&subscription) {
            notify.notify_one();
        }
    }
}
