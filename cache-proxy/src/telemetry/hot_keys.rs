//! Finds a tenant's most requested keys in bounded memory and time, for the embedded cache and for a backend.
//!
//! A quiet cache counts every request. As the rate grows, one in 2, 4 and so on is picked at random and counted that many
//! times. A request that is not picked costs its connection one subtraction. When there are too many keys, all lose the median
//! count and half are removed (Misra and Gries, 1982), so a key with a large share of the requests is never lost.
//!
//! Start at [`KeySampler::picks`] and [`HotKeys::most`].

use crate::limits::{
    HOT_KEY_BYTES_MAX, HOT_KEYS_MAX, HOT_KEYS_ONE_IN_MAX, HOT_KEYS_PER_REQUEST_MAX, HOT_KEYS_PERIOD,
    HOT_KEYS_SAMPLES_PER_SECOND,
};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use tokio::time::Instant;

const SECOND: Duration = Duration::from_secs(1);

/// The requests for each key of each database, in one period.
type KeyCounts = HashMap<(usize, Box<[u8]>), u64>;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct HotKeys {
    /// `None` before the first request.
    periods: Mutex<Option<Periods>>,
    /// One in two to the power of this is picked.
    halvings: AtomicU32,
}

#[derive(Debug)]
struct Periods {
    current: KeyCounts,
    began: Instant,
    /// The period before it; `None` after a period without requests.
    previous: Option<KeyCounts>,
    /// How many keys were counted since a time, which decides on the share that is picked.
    samples: u32,
    samples_since: Instant,
}

/// A key and its recent requests, estimated.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct RequestedKey {
    pub(crate) database: usize,
    pub(crate) key: Box<[u8]>,
    pub(crate) requests: u64,
    pub(crate) requests_per_second: f64,
}

/// Picks requests of one connection.
#[derive(Debug, Default)]
pub(crate) struct KeySampler {
    /// The requests before the next one that is picked.
    skipped: u64,
    /// How many requests that one stands for; 0 until the connection's first request.
    weight: u64,
}

impl KeySampler {
    /// Whether [`KeySampler::count`] must be called for this request. Call it once for each request.
    #[inline]
    pub(crate) fn picks(&mut self) -> bool {
        if self.skipped == 0 {
            return true;
        }
        self.skipped -= 1;
        false
    }

    /// Counts the keys of a picked request, as they are stored.
    #[cold]
    pub(crate) fn count(
        &mut self,
        hot: &HotKeys,
        database: usize,
        keys: &mut dyn Iterator<Item = Vec<u8>>,
        now: Instant,
    ) {
        // The first request of a connection must be as unlikely to count as any other.
        if self.weight == 0 {
            hot.notice_quiet(now);
            self.draw(hot);
            if !self.picks() {
                return;
            }
        }
        for key in keys.take(HOT_KEYS_PER_REQUEST_MAX).filter(|key| key.len() <= HOT_KEY_BYTES_MAX) {
            hot.add(database, key.into(), self.weight, now);
        }
        self.draw(hot);
    }

    /// Geometric gaps give each request the same chance, however short its connection is and in whichever order it repeats commands.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the gap is rounded down, and not negative"
    )]
    fn draw(&mut self, hot: &HotKeys) {
        self.weight = 1 << hot.halvings.load(Ordering::Relaxed);
        let chance = 1.0 / self.weight as f64;
        self.skipped = ((1.0 - fastrand::f64()).ln() / (1.0 - chance).ln()) as u64;
    }
}

impl HotKeys {
    /// Counts the keys of a request that comes without a [`KeySampler`].
    pub(crate) fn count(&self, database: usize, keys: &mut dyn Iterator<Item = Vec<u8>>, now: Instant) {
        KeySampler::default().count(self, database, keys, now);
    }

    /// The most requested keys of the last one or two periods.
    pub(crate) fn most(&self, limit: usize, now: Instant) -> Vec<RequestedKey> {
        let mut locked = self.periods.lock();
        let Some(periods) = locked.as_mut() else { return Vec::new() };
        periods.advance(now);
        let mut counts = periods.current.clone();
        let mut covered = now.saturating_duration_since(periods.began);
        if let Some(previous) = &periods.previous {
            covered += HOT_KEYS_PERIOD;
            for (key, count) in previous {
                *counts.entry(key.clone()).or_default() += count;
            }
        }
        drop(locked);
        let mut counts: Vec<_> = counts.into_iter().collect();
        counts.sort_unstable_by(|left, right| right.1.cmp(&left.1).then_with(|| left.0.cmp(&right.0)));
        let seconds = covered.max(SECOND).as_secs_f64();
        let mut most = Vec::new();
        for ((database, key), requests) in counts.into_iter().take(limit) {
            most.push(RequestedKey { database, key, requests, requests_per_second: requests as f64 / seconds });
        }
        most
    }

    fn add(&self, database: usize, key: Box<[u8]>, weight: u64, now: Instant) {
        let mut locked = self.periods.lock();
        let periods = locked.get_or_insert_with(|| Periods::new(now));
        periods.advance(now);
        if periods.previous.is_none() && periods.current.is_empty() {
            periods.began = now;
        }
        *periods.current.entry((database, key)).or_default() += weight;
        if periods.current.len() > HOT_KEYS_MAX {
            drop_rarer_half(&mut periods.current);
        }
        periods.samples += 1;
        self.adapt(periods, now);
    }

    /// After a burst, few requests are picked, so samples alone would be slow to show that the cache is quiet again.
    fn notice_quiet(&self, now: Instant) {
        if let Some(periods) = self.periods.lock().as_mut() {
            self.adapt(periods, now);
        }
    }

    /// Halves the share that is picked when samples come too fast, and doubles it for each second in which they were few.
    fn adapt(&self, periods: &mut Periods, now: Instant) {
        let elapsed = now.saturating_duration_since(periods.samples_since);
        let mut halvings = self.halvings.load(Ordering::Relaxed);
        if periods.samples >= HOT_KEYS_SAMPLES_PER_SECOND {
            halvings = (halvings + 1).min(HOT_KEYS_ONE_IN_MAX.ilog2());
        } else if elapsed < SECOND {
            return;
        } else if u64::from(periods.samples) / elapsed.as_secs() < u64::from(HOT_KEYS_SAMPLES_PER_SECOND / 4) {
            halvings = halvings.saturating_sub(u32::try_from(elapsed.as_secs()).unwrap_or(u32::MAX));
        }
        self.halvings.store(halvings, Ordering::Relaxed);
        periods.samples = 0;
        periods.samples_since = now;
    }
}

impl Periods {
    fn new(now: Instant) -> Periods {
        Periods { current: KeyCounts::new(), began: now, previous: None, samples: 0, samples_since: now }
    }

    fn advance(&mut self, now: Instant) {
        let elapsed = now.saturating_duration_since(self.began);
        if elapsed < HOT_KEYS_PERIOD {
            return;
        }
        let ended = std::mem::take(&mut self.current);
        if elapsed < 2 * HOT_KEYS_PERIOD && !ended.is_empty() {
            self.previous = Some(ended);
            self.began += HOT_KEYS_PERIOD;
        } else {
            self.previous = None;
            self.began = now;
        }
    }
}

fn drop_rarer_half(counts: &mut KeyCounts) {
    let mut all: Vec<u64> = counts.values().copied().collect();
    let median = *all.select_nth_unstable(counts.len() / 2).1;
    counts.retain(|_, count| {
        *count = count.saturating_sub(median);
        *count > 0
    });
}

#[cfg(test)]
mod tests;
