//! Lets a request wait for a similar one, whose result it then finds in a cache.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A lock for each key that is in use.
#[derive(Debug, Default)]
pub struct KeyedLocks(Mutex<HashMap<String, Weak<Semaphore>>>);

impl KeyedLocks {
    /// Waits until no other caller holds the lock of a key; `None` after the timeout.
    pub async fn lock(&self, key: String, timeout: Duration) -> Option<OwnedSemaphorePermit> {
        tokio::time::timeout(timeout, self.semaphore(key).acquire_owned()).await.ok()?.ok()
    }

    fn semaphore(&self, key: String) -> Arc<Semaphore> {
        let mut all = self.0.lock();
        all.retain(|_, semaphore| semaphore.strong_count() > 0);
        let semaphore = all.get(&key).and_then(Weak::upgrade).unwrap_or_else(|| Arc::new(Semaphore::new(1)));
        all.insert(key, Arc::downgrade(&semaphore));
        semaphore
    }
}
