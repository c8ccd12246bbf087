//! Tells background threads to stop, and wakes them from their pauses.

use parking_lot::{Condvar, Mutex};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// A flag that is set once and that threads can wait for.
#[derive(Debug, Default)]
pub struct StopFlag {
    is_set: Arc<AtomicBool>,
    /// Held while the flag is set, so that a waiter cannot miss the notification.
    lock: Mutex<()>,
    changed: Condvar,
}

impl StopFlag {
    /// Sets the flag, and wakes all waiting threads.
    pub fn set(&self) {
        let _guard = self.lock.lock();
        self.is_set.store(true, Ordering::Release);
        self.changed.notify_all();
    }

    /// Whether the flag has been set.
    pub fn is_set(&self) -> bool {
        self.is_set.load(Ordering::Acquire)
    }

    /// The flag itself, for work that only polls it.
    pub fn flag(&self) -> Arc<AtomicBool> {
        self.is_set.clone()
    }

    /// Waits until the flag is set or `timeout` has passed; true when it is set.
    pub fn wait(&self, timeout: Duration) -> bool {
        self.changed.wait_while_for(&mut self.lock.lock(), |()| !self.is_set(), timeout);
        self.is_set()
    }
}
