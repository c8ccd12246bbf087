//! The idempotency keys of a topic, bounded by age and by count.

use crate::limits::{IDS_PER_TOPIC_MAX, IDS_WINDOW};
use crate::message::{Fingerprint, NewMessage};
use basics::Timestamp;
use std::collections::{HashMap, VecDeque};
use xxhash_rust::xxh3::xxh3_128;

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

/// The keys of all topics, for a backend that does not keep them with its messages.
#[derive(Debug, Default)]
pub struct RecentIds(KnownIds);

/// The idempotency key of a message, with the hash of its payload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct IdempotencyKey(Fingerprint);

impl IdempotencyKey {
    /// `None` for a message without a key.
    pub fn from_message(message: &NewMessage) -> Option<IdempotencyKey> {
        message.fingerprint().map(IdempotencyKey)
    }

    /// The hash of the key alone.
    pub fn id(self) -> u128 {
        self.0.id
    }
}

impl RecentIds {
    /// The earlier use of a key in a topic, with the sequence of its message. `topic` must also tell tenants apart.
    pub fn find(&self, topic: &str, key: IdempotencyKey, now: Timestamp) -> Option<(IdempotencyKey, u64)> {
        let known = self.0.find(key.0.id ^ xxh3_128(topic.as_bytes()), now)?;
        Some((IdempotencyKey(Fingerprint { id: key.0.id, ..known.fingerprint }), known.sequence))
    }

    /// Remembers the key of a stored message. Beyond [`IDS_PER_TOPIC_MAX`] keys in all, the oldest are forgotten.
    pub fn add(&mut self, topic: &str, key: IdempotencyKey, sequence: u64, now: Timestamp) {
        let fingerprint = Fingerprint { id: key.0.id ^ xxh3_128(topic.as_bytes()), ..key.0 };
        self.0.add(KnownId { fingerprint, sequence, at: now });
    }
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
