//! Finds a backend's most requested keys in bounded memory.
//!
//! A sample of the requests is counted. When there are too many keys, each loses one count and those at zero are
//! removed (Misra and Gries, 1982), so a key with more than its share of all requests is never lost. Old counts decay.

use crate::limits::{HOT_KEY_BYTES_MAX, HOT_KEYS_FADE, HOT_KEYS_MAX, HOT_KEYS_SAMPLED};
use parking_lot::{Mutex, MutexGuard};
use std::collections::HashMap;
use tokio::time::Instant;

#[derive(Debug, Default)]
struct Counts {
    keys: HashMap<Box<[u8]>, u64>,
    faded: Option<Instant>,
}

#[derive(Debug, Default)]
pub(crate) struct HotKeys(Mutex<Counts>);

impl HotKeys {
    /// Counts a request that was picked out of [`HOT_KEYS_SAMPLED`].
    pub(crate) fn count(&self, key: &[u8], now: Instant) {
        if key.len() > HOT_KEY_BYTES_MAX {
            return;
        }
        let mut counts = self.lock();
        counts.fade(now);
        if let Some(count) = counts.keys.get_mut(key) {
            *count += 1;
            return;
        }
        if counts.keys.len() >= HOT_KEYS_MAX {
            counts.keys.retain(|_, count| {
                *count -= 1;
                *count > 0
            });
            return;
        }
        counts.keys.insert(key.into(), 1);
    }

    /// The most requested keys, with their approximate recent counts.
    pub(crate) fn most(&self, limit: usize, now: Instant) -> Vec<(Vec<u8>, u64)> {
        let mut counts = self.lock();
        counts.fade(now);
        let mut found: Vec<_> =
            counts.keys.iter().map(|(key, count)| (key.to_vec(), count * HOT_KEYS_SAMPLED)).collect();
        drop(counts);
        found.sort_by(|(left, more), (right, less)| less.cmp(more).then_with(|| left.cmp(right)));
        found.truncate(limit);
        found
    }

    fn lock(&self) -> MutexGuard<'_, Counts> {
        self.0.lock()
    }
}

impl Counts {
    /// Halves the counts for each half-life that has passed.
    fn fade(&mut self, now: Instant) {
        let since = *self.faded.get_or_insert(now);
        let times = now.saturating_duration_since(since).as_secs() / HOT_KEYS_FADE.as_secs();
        if times == 0 {
            return;
        }
        let times = u32::try_from(times).unwrap_or(u32::MAX);
        self.faded = Some(since + HOT_KEYS_FADE * times);
        self.keys.retain(|_, count| {
            *count = count.checked_shr(times).unwrap_or(0);
            *count > 0
        });
    }
}

#[cfg(test)]
mod tests;
