//! A subscription: a cursor, and the messages below it that are not settled.
//!
//! Always true:
//! - every message below the cursor is settled unless it is exactly one of these: alive, a dead letter, or deferred
//!   ([`crate::deferred`]);
//! - the indexes beside the messages say the same as the messages: they are only touched by [`Subscription::put`],
//!   [`Subscription::settle`] and [`Subscription::put_backlog`].

use crate::clocks::{Moment, Now};
use crate::deferred::{Backlog, Cause, Chunk, DeferredMessages, Timers, firsts, past};
use crate::edit::Edit;
use crate::limits::DEAD_PER_SUBSCRIPTION_MAX;
use crate::name::Name;
use crate::open_message::{AT_ONCE, OpenMessage, OpenState};
use crate::settings::SubscriptionSettings;
use basics::{TenantName, Timestamp};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// What happened to its messages since the start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SubscriptionCounts {
    /// Handed out.
    pub delivered: u64,
    /// Of these, not for the first time.
    pub redelivered: u64,
    /// Settled as done.
    pub done: u64,
    /// Became dead letters.
    pub dead_lettered: u64,
    /// Expired before they were settled.
    pub expired: u64,
    /// Dead letters that were given up.
    pub dead_expired: DeadExpired,
}

/// Dead letters that were given up, by the limit that they were beyond.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct DeadExpired {
    /// Older than the subscription keeps them.
    pub age: u64,
    /// More bytes, or more of them, than it keeps.
    pub size: u64,
    /// Dropped with their messages, in a topic that is set to drop its oldest.
    pub dropped: u64,
}

/// A subscription of a topic.
#[derive(Debug)]
pub(crate) struct Subscription {
    pub(crate) tenant: TenantName,
    pub(crate) topic: u32,
    pub(crate) name: Name,
    pub(crate) settings: SubscriptionSettings,
    pub(crate) created_at: Timestamp,
    /// The cursor: the first message that was not looked at.
    pub(crate) next: u64,
    /// How often the cursor was moved by hand: receipts from before do not count.
    pub(crate) epoch: u32,
    pub(crate) counts: SubscriptionCounts,
    /// The highest expired count reported so far, so that the count never decreases.
    pub(crate) expired_reported: u64,
    /// Due messages that pulls have examined since none was due. It is not stored.
    pub(crate) due_streak: usize,
    alive: Alive,
    dead: Dead,
}

/// Open messages that are no dead letters, and deferred messages.
#[derive(Debug, Default)]
pub(crate) struct Alive {
    messages: BTreeMap<u64, OpenMessage>,
    /// Leased, waiting and scheduled messages by when they are handed out.
    due: Timers,
    /// Those that expire, by when.
    expiring: Timers,
    /// The messages that hold a key, by key. Only the messages of a run share one.
    holders: BTreeSet<(u64, u64)>,
    /// Messages that wait for the one before them, by key.
    blocked: BTreeSet<(u64, u64)>,
    leased: InFlight,
    deferred_delayed: DeferredMessages,
    deferred_blocked: DeferredMessages,
    /// By key; none is empty.
    backlogs: BTreeMap<u64, Backlog>,
    /// The first sequence and the key of each backlog whose key no message holds.
    free_backlogs: BTreeSet<(u64, u64)>,
}

impl Alive {
    fn is_held(&self, key: u64) -> bool {
        with_key(&self.holders, key, 0).next().is_some()
    }
}

/// The sequences that an index has for a key, from `first` on.
fn with_key(index: &BTreeSet<(u64, u64)>, key: u64, first: u64) -> impl Iterator<Item = u64> {
    index.range((key, first)..=(key, u64::MAX)).map(|(_, sequence)| *sequence)
}

/// Leased messages.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct InFlight {
    pub(crate) count: usize,
    pub(crate) bytes: u64,
}

impl InFlight {
    fn add(&mut self, message: &OpenMessage) {
        if message.state == OpenState::Leased {
            self.count += 1;
            self.bytes += u64::from(message.bytes);
        }
    }

    fn remove(&mut self, message: &OpenMessage) {
        if message.state == OpenState::Leased {
            self.count -= 1;
            self.bytes -= u64::from(message.bytes);
        }
    }
}

#[derive(Debug, Default)]
struct Dead {
    messages: BTreeMap<u64, OpenMessage>,
    by_age: BTreeSet<(Timestamp, u64)>,
    bytes: u64,
}

impl Subscription {
    pub(crate) fn new(
        tenant: TenantName,
        topic: u32,
        name: Name,
        settings: SubscriptionSettings,
        created_at: Timestamp,
        next: u64,
    ) -> Subscription {
        Subscription {
            tenant,
            topic,
            name,
            settings,
            created_at,
            next,
            epoch: 0,
            counts: SubscriptionCounts::default(),
            expired_reported: 0,
            due_streak: 0,
            alive: Alive::default(),
            dead: Dead::default(),
        }
    }

    /// The state of an open message.
    pub(crate) fn get(&self, sequence: u64) -> Option<&OpenMessage> {
        self.alive.messages.get(&sequence).or_else(|| self.dead.messages.get(&sequence))
    }

    pub(crate) fn open_count(&self) -> usize {
        self.alive.messages.len() + self.dead.messages.len()
    }

    /// What counts against the limits on open messages: those, the chunks of deferred messages, and the backlogs.
    pub(crate) fn entry_count(&self) -> usize {
        let chunk_count: usize = Cause::ALL.into_iter().map(|cause| self.deferred(cause).chunks().len()).sum();
        self.open_count() + chunk_count + self.alive.backlogs.len()
    }

    pub(crate) fn deferred(&self, cause: Cause) -> &DeferredMessages {
        match cause {
            Cause::Delayed => &self.alive.deferred_delayed,
            Cause::Blocked => &self.alive.deferred_blocked,
        }
    }

    /// Deferred messages of a range, the delayed ones first.
    pub(crate) fn deferred_within(&self, range: RangeInclusive<u64>) -> impl Iterator<Item = u64> {
        Cause::ALL.into_iter().flat_map(move |cause| self.deferred(cause).within(range.clone()))
    }

    pub(crate) fn put_chunk(&mut self, cause: Cause, chunk: Chunk) {
        match cause {
            Cause::Delayed => self.alive.deferred_delayed.put(chunk),
            Cause::Blocked => self.alive.deferred_blocked.put(chunk),
        }
    }

    pub(crate) fn backlog(&self, key: u64) -> Backlog {
        self.alive.backlogs.get(&key).copied().unwrap_or(Backlog::EMPTY)
    }

    pub(crate) fn put_backlog(&mut self, key: u64, backlog: Backlog) {
        let alive = &mut self.alive;
        if let Some(before) = alive.backlogs.remove(&key) {
            alive.free_backlogs.remove(&(before.first, key));
        }
        if !backlog.is_empty() {
            alive.backlogs.insert(key, backlog);
            if !alive.is_held(key) {
                alive.free_backlogs.insert((backlog.first, key));
            }
        }
    }

    /// The key of the oldest backlog that no message holds up.
    pub(crate) fn first_free_backlog(&self) -> Option<u64> {
        self.alive.free_backlogs.first().map(|(_, key)| *key)
    }

    /// Open messages that are no dead letters.
    pub(crate) fn alive(&self) -> &BTreeMap<u64, OpenMessage> {
        &self.alive.messages
    }

    pub(crate) fn dead(&self) -> &BTreeMap<u64, OpenMessage> {
        &self.dead.messages
    }

    /// Open messages of a range, dead letters last.
    pub(crate) fn open_within(&self, range: RangeInclusive<u64>) -> impl Iterator<Item = (u64, &OpenMessage)> {
        let dead = self.dead.messages.range(range.clone());
        self.alive.messages.range(range).chain(dead).map(|(sequence, open)| (*sequence, open))
    }

    /// Open messages from `sequence` on, in order.
    pub(crate) fn open_from(&self, sequence: u64) -> impl Iterator<Item = (u64, &OpenMessage)> {
        let mut alive = self.alive.messages.range(sequence..).peekable();
        let mut dead = self.dead.messages.range(sequence..).peekable();
        let merged = std::iter::from_fn(move || match (alive.peek(), dead.peek()) {
            (Some((living, _)), Some((letter, _))) if letter < living => dead.next(),
            (Some(_), _) => alive.next(),
            (None, _) => dead.next(),
        });
        merged.map(|(sequence, open)| (*sequence, open))
    }

    /// The edits that make the subscription, without its open messages.
    pub(crate) fn restated(&self, id: u32) -> impl Iterator<Item = Edit> {
        let made = Edit::Subscription {
            id,
            topic: self.topic,
            next: self.next,
            name: self.name.clone(),
            created_at: self.created_at,
            settings: self.settings.clone(),
        };
        let seek = Edit::Seek { subscription: id, next: self.next, epoch: self.epoch };
        let chunks = Cause::ALL.into_iter().flat_map(move |cause| {
            self.deferred(cause).chunks().map(move |&chunk| Edit::Chunk { subscription: id, cause, chunk })
        });
        let backlogs = self.alive.backlogs.iter();
        let backlogs = backlogs.map(move |(&key, &backlog)| Edit::Backlog { subscription: id, key, backlog });
        [made, seek].into_iter().chain(chunks).chain(backlogs)
    }

    /// Messages leased to consumers. Those with an expired lease wait for the next pull, though they are still marked
    /// as leased.
    pub(crate) fn in_flight(&self, now: Now) -> InFlight {
        let mut in_flight = self.alive.leased;
        for (_, sequence) in past(&self.alive.due, now) {
            in_flight.remove(&self.alive.messages[&sequence]);
        }
        in_flight
    }

    /// When the next lease or pause ends.
    pub(crate) fn next_timer(&self, now: Now) -> Option<Moment> {
        let later = self.alive.due.range((Moment::Steady(now.steady), u64::MAX)..(Moment::Wall(Timestamp::MIN), 0));
        later.map(|(at, _)| *at).next()
    }

    /// Records the state of a message.
    pub(crate) fn put(&mut self, sequence: u64, message: OpenMessage) {
        self.settle(sequence);
        if message.is_dead() {
            self.dead.by_age.insert((message.due, sequence));
            self.dead.bytes += u64::from(message.bytes);
            self.dead.messages.insert(sequence, message);
            return;
        }
        let alive = &mut self.alive;
        if message.state == OpenState::Blocked {
            alive.blocked.insert((message.key, sequence));
        } else {
            alive.due.insert((message.due(), sequence));
        }
        alive.leased.add(&message);
        if message.holds_key() {
            alive.holders.insert((message.key, sequence));
            if let Some(backlog) = alive.backlogs.get(&message.key) {
                alive.free_backlogs.remove(&(backlog.first, message.key));
            }
        }
        alive.expiring.extend(message.expires.map(|at| (at, sequence)));
        alive.messages.insert(sequence, message);
    }

    /// Forgets a message.
    pub(crate) fn settle(&mut self, sequence: u64) {
        if let Some(message) = self.dead.messages.remove(&sequence) {
            self.dead.by_age.remove(&(message.due, sequence));
            self.dead.bytes -= u64::from(message.bytes);
        }
        let alive = &mut self.alive;
        let Some(message) = alive.messages.remove(&sequence) else { return };
        if message.state == OpenState::Blocked {
            alive.blocked.remove(&(message.key, sequence));
        } else {
            alive.due.remove(&(message.due(), sequence));
        }
        alive.leased.remove(&message);
        if message.holds_key() && alive.holders.remove(&(message.key, sequence)) && !alive.is_held(message.key) {
            alive.free_backlogs.extend(alive.backlogs.get(&message.key).map(|backlog| (backlog.first, message.key)));
        }
        if let Some(at) = message.expires {
            alive.expiring.remove(&(at, sequence));
        }
    }

    /// The earliest of the open messages that are due, and since when it is.
    pub(crate) fn first_due(&self, now: Now) -> Option<(Moment, u64)> {
        past(&self.alive.due, now).next()
    }

    /// When the next message is due. Deferred messages that are due already wait for room, not for a time.
    pub(crate) fn next_due(&self, now: Now) -> impl Iterator<Item = Moment> {
        let deferred = firsts(self.alive.deferred_delayed.due()).filter(move |due| !due.is_past(now));
        firsts(&self.alive.due).chain(deferred)
    }

    /// A delayed or blocked message that has never been handed out. Looks only at the ends of the indexes, and is for
    /// callers that found no message due.
    pub(crate) fn last_deferrable(&self) -> Option<(u64, OpenMessage)> {
        let alive = &self.alive;
        let last_steady = alive.due.range(..(Moment::Wall(Timestamp::MIN), 0)).next_back();
        let delayed = alive.due.last().into_iter().chain(last_steady).map(|(_, sequence)| *sequence);
        delayed.chain(alive.blocked.last().map(|(_, sequence)| *sequence)).find_map(|sequence| {
            let open = alive.messages.get(&sequence).filter(|open| open.deliveries == 0)?;
            Some((sequence, open.clone()))
        })
    }

    /// Up to `count_max` expired messages that are not leased.
    pub(crate) fn expired(&self, now: Now, count_max: usize) -> Vec<u64> {
        past(&self.alive.expiring, now)
            .map(|(_, sequence)| sequence)
            .filter(|sequence| self.is_unleased(now, *sequence))
            .take(count_max)
            .collect()
    }

    /// Whether a message is open and has no running lease.
    pub(crate) fn is_unleased(&self, now: Now, sequence: u64) -> bool {
        let open = self.alive.messages.get(&sequence);
        open.is_some_and(|open| open.state != OpenState::Leased || open.due().is_past(now))
    }

    /// When the newest dead letter died that is too old at `now`.
    pub(crate) fn newest_overdue_death(&self, now: Timestamp) -> Option<Timestamp> {
        let deaths = self.dead.by_age.iter().map(|(since, _)| *since);
        deaths.take_while(|since| since.saturating_add(self.settings.dead_kept_for) <= now).last()
    }

    /// Up to `count_max` dead letters beyond the subscription's limits, oldest first, and whether each is too old.
    pub(crate) fn excess_dead(&self, now: Timestamp, count_max: usize) -> Vec<(u64, bool)> {
        let mut bytes = self.dead.bytes;
        let mut count = self.dead.messages.len();
        let excess = self.dead.by_age.iter().map_while(|(since, sequence)| {
            let is_old = since.saturating_add(self.settings.dead_kept_for) <= now;
            let is_large = bytes > self.settings.dead_bytes_max || count > DEAD_PER_SUBSCRIPTION_MAX;
            bytes -= self.dead.messages.get(sequence).map_or(0, |open| u64::from(open.bytes));
            count -= 1;
            (is_old || is_large).then_some((*sequence, is_old))
        });
        excess.take(count_max).collect()
    }

    /// The messages that hold a key, from the sequence `first` on.
    pub(crate) fn holders(&self, key: u64, first: u64) -> impl Iterator<Item = u64> {
        with_key(&self.alive.holders, key, first)
    }

    /// The first open message that waits for a key.
    pub(crate) fn first_blocked(&self, key: u64) -> Option<u64> {
        with_key(&self.alive.blocked, key, 0).next()
    }

    /// The first message that waits for this key, as it is once it is released; `None` while another one holds the key.
    pub(crate) fn released(&self, key: u64) -> Option<(u64, OpenMessage)> {
        if key == 0 || self.alive.is_held(key) {
            return None;
        }
        let sequence = self.first_blocked(key)?;
        let open = self.alive.messages.get(&sequence)?.clone();
        Some((sequence, OpenMessage { state: OpenState::Waiting, due: AT_ONCE, ..open }))
    }

    /// Moves the cursor and forgets everything but dead letters; gives what was forgotten.
    pub(crate) fn seek(&mut self, next: u64, epoch: u32) -> Alive {
        self.next = next;
        self.epoch = epoch;
        std::mem::take(&mut self.alive)
    }

    /// When the oldest message was published that is open and no dead letter.
    pub(crate) fn oldest_open(&self) -> Option<Timestamp> {
        self.alive.messages.values().next().map(|open| open.published_at)
    }
}
