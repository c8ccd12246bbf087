//! Tells background threads to stop, and wakes them from their pauses.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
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
        let _guard = self.lock.lock().unwrap_or_else(PoisonError::into_inner);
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
        let guard = self.lock.lock().unwrap_or_else(PoisonError::into_inner);
        drop(self.changed.wait_timeout_while(guard, timeout, |()| !self.is_set()));
        self.is_set()
    }
}
