//! The idempotency keys of a topic, bounded by age and by count.

use crate::limits::{IDS_PER_TOPIC_MAX, IDS_WINDOW};
use crate::message::Fingerprint;
use basics::Timestamp;
use std::collections::{HashMap, VecDeque};

/// A key that was used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct KnownId {
    pub(crate) fingerprint: Fingerprint,
    pub(crate) sequence: u64,
    pub(crate) at: Timestamp,
}

/// Keys, indexed by value and in order of use.
#[derive(Debug, Default)]
pub(crate) struct KnownIds {
    by_id: HashMap<u128, KnownId>,
    in_order: VecDeque<(Timestamp, u128)>,
    /// Keys removed from the front, so that a key's index, counted from the first ever added, is stable.
    pruned: u64,
}

impl KnownIds {
    /// The message that used a key within the window.
    pub(crate) fn find(&self, id: u128, now: Timestamp) -> Option<KnownId> {
        self.by_id.get(&id).filter(|known| known.at.saturating_add(IDS_WINDOW) > now).copied()
    }

    /// Remembers a key, and prunes the others.
    pub(crate) fn add(&mut self, known: KnownId) {
        if self.by_id.get(&known.fingerprint.id) == Some(&known) {
            return;
        }
        self.by_id.insert(known.fingerprint.id, known);
        self.in_order.push_back((known.at, known.fingerprint.id));
        // Prunes two for each one added, so that the backlog of expired keys shrinks.
        self.prune(known.at, IDS_PER_TOPIC_MAX, 2);
    }

    pub(crate) fn count(&self) -> usize {
        self.in_order.len()
    }

    /// Frees the memory of forgotten keys, when most of it is unused.
    pub(crate) fn shrink(&mut self) {
        if self.in_order.capacity() > 3 * self.count() {
            self.in_order.shrink_to_fit();
            self.by_id.shrink_to_fit();
        }
    }

    /// Forgets up to `count_max` keys that have expired or are the oldest beyond `kept_max`. Tells whether none of those is left.
    pub(crate) fn prune(&mut self, now: Timestamp, kept_max: usize, count_max: usize) -> bool {
        let oldest_kept = now.saturating_sub(IDS_WINDOW);
        for _ in 0..count_max {
            let is_full = self.in_order.len() > kept_max;
            let Some((at, id)) = self.in_order.pop_front_if(|(at, _)| is_full || *at <= oldest_kept) else {
                return true;
            };
            self.pruned += 1;
            // A key that was used again since is remembered for its later use.
            if self.by_id.get(&id).is_some_and(|known| known.at == at) {
                self.by_id.remove(&id);
            }
        }
        false
    }

    /// Forgets a key whose message was never stored.
    pub(crate) fn undo(&mut self, id: u128, sequence: u64) {
        if self.by_id.get(&id).is_some_and(|known| known.sequence == sequence) {
            self.by_id.remove(&id);
        }
    }

    /// Up to `count` keys from an index on, and the next index if there are more.
    pub(crate) fn some_from(&self, index: u64, count: usize) -> (impl Iterator<Item = &KnownId>, Option<u64>) {
        let at = usize::try_from(index.saturating_sub(self.pruned)).unwrap_or(usize::MAX).min(self.in_order.len());
        let end = at.saturating_add(count).min(self.in_order.len());
        let keys = self.in_order.range(at..end);
        let keys = keys.filter_map(|(at, id)| self.by_id.get(id).filter(|known| known.at == *at));
        (keys, (end < self.in_order.len()).then(|| self.pruned + end as u64))
    }
}
