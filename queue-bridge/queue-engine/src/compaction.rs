//! Decides which parts of a topic are deleted, shrunk or merged; [`crate::checkpoint`] does the work.
//!
//! A whole part is needed while a cursor is before its end, or while its messages may be replayed. After that only open
//! and deferred messages are needed, including dead letters: a part without any is freed, and one with few is rewritten
//! with only those. One old dead letter therefore retains nothing but itself. Other expired messages are never needed,
//! wherever the cursors are: they are not written to parts, and a part with many is rewritten without them.

use crate::clocks::Now;
use crate::limits::{EXPIRED_SHARE, PART_BYTES, SMALL_PART_BYTES, SMALL_PARTS_MERGED};
use crate::message::Message;
use crate::part::{Group, Part};
use crate::settings::Overflow;
use crate::subscription::Subscription;
use crate::topic::Topic;
use basics::Timestamp;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// Something to do about parts.
#[derive(Debug)]
pub(crate) enum Job {
    /// The part is no longer needed.
    Free(Arc<Part>),
    /// Its topic is full and set to drop its oldest messages, needed or not.
    Drop(Arc<Part>),
    /// These become one, with the messages named here, or all of them.
    Rewrite { parts: Vec<Arc<Part>>, kept: Option<KeptMessages> },
}

/// The messages that a rewrite keeps.
#[derive(Debug)]
pub(crate) struct KeptMessages {
    open: BTreeSet<u64>,
    /// If set, also all that had not expired at this time.
    unexpired_at: Option<Now>,
}

impl KeptMessages {
    pub(crate) fn contains(&self, message: &Message) -> bool {
        self.open.contains(&message.sequence()) || self.unexpired_at.is_some_and(|now| !message.is_expired(now))
    }
}

/// A topic under evaluation for compaction.
pub(crate) struct CompactionInput<'s> {
    pub(crate) topic: &'s Topic,
    pub(crate) subscriptions: Vec<&'s Subscription>,
    pub(crate) now: Now,
    /// The time by which settled messages expire. It is behind the wall clock after a jump.
    pub(crate) replay_time: Timestamp,
    /// Messages in memory behind this one are left where they are.
    pub(crate) sealed_to: u64,
    /// The queue is running out of disk space, so messages kept only for replay are deleted.
    pub(crate) is_short_of_space: bool,
}

impl CompactionInput<'_> {
    /// The lowest cursor. A topic without subscriptions keeps its messages for a future one.
    fn cursor(&self) -> u64 {
        self.subscriptions.iter().map(|subscription| subscription.next).min().unwrap_or(0)
    }

    fn is_replayable(&self, published_at: Timestamp) -> bool {
        !self.is_short_of_space && published_at.saturating_add(self.topic.settings.retention) > self.replay_time
    }

    /// What is to be done about the parts, and the messages in memory that have to be stored in new ones. While the topic is
    /// over its limit, nothing is kept for a replay alone; the oldest messages go first.
    pub(crate) fn decide(&self) -> (Vec<Job>, Vec<Message>) {
        let (jobs, mut excess) = self.jobs();
        // All messages in memory may have been published since `sealed_to` was taken.
        let first = self.topic.recent.front().map_or(self.sealed_to, Message::sequence).min(self.sealed_to);
        let cursor = self.cursor();
        let open = self.open_within(first..=self.sealed_to);
        let mut messages = Vec::new();
        for message in self.topic.recent.iter().take_while(|message| message.sequence() <= self.sealed_to) {
            let sequence = message.sequence();
            let is_reachable = sequence >= cursor || (excess == 0 && self.is_replayable(message.published_at()));
            if open.contains(&sequence) || (!message.is_expired(self.now) && is_reachable) {
                messages.push(message.clone());
            } else {
                excess = excess.saturating_sub(message.bytes().len() as u64);
            }
        }
        (jobs, messages)
    }

    /// The messages of a range that are open or deferred in any subscription.
    fn open_within(&self, range: RangeInclusive<u64>) -> BTreeSet<u64> {
        let open = self.subscriptions.iter().flat_map(|subscription| subscription.open_within(range.clone()));
        let deferred = self.subscriptions.iter().flat_map(|subscription| subscription.deferred_within(range.clone()));
        open.map(|(sequence, _)| sequence).chain(deferred).collect()
    }

    /// What is to be done about the parts, and the bytes that the topic is over its limit afterwards.
    fn jobs(&self) -> (Vec<Job>, u64) {
        let mut jobs = Vec::new();
        let bytes = self.topic.stored_bytes + self.topic.recent_bytes + self.topic.wanted_bytes;
        let mut excess = self.topic.settings.bytes_max.map_or(0, |most| bytes.saturating_sub(most));
        let drops = excess > 0 && self.topic.settings.overflow == Overflow::DropOldest;
        // Live messages are dropped only for the excess that expired ones do not cover.
        let mut live_excess = if drops { excess.saturating_sub(self.reclaimable_bytes()) } else { 0 };
        let mut small: Vec<Arc<Part>> = Vec::new();
        for part in self.topic.parts.values() {
            let job = self
                .without_passed(part, excess > 0)
                .or_else(|| (live_excess > 0).then(|| Job::Drop(part.clone())))
                .or_else(|| self.without_expired(part, excess > 0));
            let Some(job) = job else {
                if part.bytes() < SMALL_PART_BYTES && !part.has_damage() {
                    small.push(part.clone());
                } else {
                    merge(&mut small, &mut jobs);
                }
                continue;
            };
            merge(&mut small, &mut jobs);
            if matches!(job, Job::Free(_) | Job::Drop(_)) {
                excess = excess.saturating_sub(part.bytes());
                live_excess = live_excess.saturating_sub(part.bytes().saturating_sub(self.expired_bytes(part, true)));
            }
            jobs.push(job);
        }
        merge(&mut small, &mut jobs);
        (jobs, excess)
    }

    /// Frees or shrinks a part of which only the open messages are needed.
    fn without_passed(&self, part: &Arc<Part>, is_over: bool) -> Option<Job> {
        let is_passed = part.last() < self.cursor() && (is_over || !self.is_replayable(part.ends_at));
        if is_passed || part.run().unseen(0, self.now).waiting == 0 {
            let open = self.open_within(part.first()..=part.last());
            if open.is_empty() {
                return Some(Job::Free(part.clone()));
            }
            if open.len() as u64 * 2 <= part.count() && !part.has_damage() {
                return Some(Job::Rewrite {
                    parts: vec![part.clone()],
                    kept: Some(KeptMessages { open, unexpired_at: None }),
                });
            }
        }
        None
    }

    /// Rewrites a part without its expired messages, if that is worthwhile.
    fn without_expired(&self, part: &Arc<Part>, is_over: bool) -> Option<Job> {
        (self.expired_bytes(part, is_over) > 0).then(|| {
            let kept =
                KeptMessages { open: self.open_within(part.first()..=part.last()), unexpired_at: Some(self.now) };
            Job::Rewrite { parts: vec![part.clone()], kept: Some(kept) }
        })
    }

    /// Estimates the bytes of expired messages that a topic over its limit frees.
    fn reclaimable_bytes(&self) -> u64 {
        let recent = self.topic.recent.iter().filter(|message| message.is_expired(self.now));
        let stored = self.topic.parts.values().map(|part| self.expired_bytes(part, true));
        recent.map(|message| message.bytes().len() as u64).chain(stored).sum()
    }

    /// Estimates the bytes that a rewrite without expired messages frees; 0 if they are too few for one.
    fn expired_bytes(&self, part: &Part, is_over: bool) -> u64 {
        let expired_count = part.run().unseen(0, self.now).expired;
        if expired_count == 0 || part.has_damage() {
            return 0;
        }
        // Leased, dead and redriven messages stay although they have expired, and must not cause one rewrite after the other.
        let open =
            self.subscriptions.iter().flat_map(|subscription| subscription.open_within(part.first()..=part.last()));
        let staying: BTreeSet<u64> = open
            .filter(|(_, open)| open.expires.map_or(open.deliveries > 0, |until| until.is_past(self.now)))
            .map(|(sequence, _)| sequence)
            .collect();
        let freed_count = expired_count.saturating_sub(staying.len() as u64);
        let bytes =
            part.groups.iter().map(|group| self.expired_group_bytes(group)).sum::<u64>().saturating_mul(freed_count)
                / expired_count;
        let worthwhile_bytes = match (is_over || self.is_short_of_space, part.bytes() < SMALL_PART_BYTES) {
            (true, true) => 0,
            (true, false) => part.bytes() / EXPIRED_SHARE,
            (false, _) => part.bytes() / 2,
        };
        if bytes >= worthwhile_bytes { bytes } else { 0 }
    }

    /// Estimates a group's expired bytes, assuming messages of equal size.
    fn expired_group_bytes(&self, group: &Group) -> u64 {
        u64::from(group.bytes) * group.expiries.past(self.now) / u64::from(group.count.max(1))
    }
}

/// Merges small neighbours when there are enough of them.
fn merge(small: &mut Vec<Arc<Part>>, jobs: &mut Vec<Job>) {
    let parts = std::mem::take(small);
    let bytes: u64 = parts.iter().map(|part| part.bytes()).sum();
    if parts.len() >= SMALL_PARTS_MERGED && bytes <= PART_BYTES {
        jobs.push(Job::Rewrite { parts, kept: None });
    }
}
