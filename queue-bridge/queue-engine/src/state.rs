//! All topics and subscriptions, and how an edit changes them.
//!
//! Always true:
//! - what [`QueueState::apply`] does depends on the edits alone, so a replay ends where the process was;
//! - an edit about something that is not there changes nothing: its topic was deleted, or a failed write took it back.

use crate::clocks::StoredClocks;
use crate::edit::Edit;
use crate::group_cache::GroupCache;
use crate::ids::KnownId;
use crate::limits::{DEFINITION_BYTES, RUNS_MAX};
use crate::message::Message;
use crate::name::Name;
use crate::part::Part;
use crate::shares::Shares;
use crate::subscription::{Alive, Subscription};
use crate::topic::{MessageLocation, Topic};
use basics::{TenantName, Timestamp};
use bytes::Bytes;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// All topics and subscriptions.
#[derive(Debug)]
pub(crate) struct QueueState {
    pub(crate) topics: BTreeMap<u32, Topic>,
    /// The numbers of topics. Nested, so that a look-up needs no owned key.
    pub(crate) names: BTreeMap<TenantName, BTreeMap<Name, u32>>,
    pub(crate) subscriptions: BTreeMap<u32, Subscription>,
    pub(crate) next_topic: u32,
    pub(crate) next_subscription: u32,
    pub(crate) next_part: u64,
    /// Of messages in memory.
    pub(crate) recent_bytes: u64,
    /// Idempotency keys added since maintenance last enforced their limit. Until then they count like recent messages.
    pub(crate) new_id_count: u64,
    /// What all subscriptions count against the limit on open messages.
    pub(crate) open: Shares,
    /// Bytes that topics and subscriptions count for.
    pub(crate) definitions: Shares,
    pub(crate) cache: GroupCache,
    /// Deleted items, kept until they can be freed outside the lock: they may hold millions of messages.
    pub(crate) remains: Vec<Remains>,
    pub(crate) clocks: StoredClocks,
    /// The ids of the latest starts, oldest first.
    pub(crate) run_ids: VecDeque<u64>,
    /// Parts of topics that were deleted, until a checkpoint removes their files.
    pub(crate) orphans: Vec<Arc<Part>>,
    /// Changes that the log took and failed to write, by the number of their entry. At most what may wait in the log.
    /// The id of this start waits here too, until there is an entry to write.
    pub(crate) unwritten: BTreeMap<u64, Bytes>,
    /// Entries that the log took and failed to write.
    pub(crate) failed_entries: u64,
    entries: u64,
}

/// Something that was deleted.
#[derive(Debug)]
#[expect(dead_code, reason = "it is only freed")]
pub(crate) enum Remains {
    Topic(Box<Topic>),
    Subscription(Box<Subscription>),
    Open(Box<Alive>),
    Messages(VecDeque<Message>),
}

/// The first message from somewhere on.
pub(crate) enum Next {
    Message(Message),
    /// In a group that has to be read first.
    Unread(Arc<Part>, usize),
    End,
}

impl QueueState {
    pub(crate) fn new() -> QueueState {
        QueueState {
            topics: BTreeMap::new(),
            names: BTreeMap::new(),
            subscriptions: BTreeMap::new(),
            next_topic: 1,
            next_subscription: 1,
            next_part: 1,
            recent_bytes: 0,
            new_id_count: 0,
            open: Shares::default(),
            definitions: Shares::default(),
            cache: GroupCache::default(),
            remains: Vec::new(),
            clocks: StoredClocks::default(),
            run_ids: VecDeque::new(),
            orphans: Vec::new(),
            unwritten: BTreeMap::new(),
            failed_entries: 0,
            entries: 0,
        }
    }

    /// A number for an entry of the log; each is higher than the one before.
    pub(crate) fn next_entry(&mut self) -> u64 {
        self.entries += 1;
        self.entries
    }

    /// Bytes of all parts.
    pub(crate) fn stored_bytes(&self) -> u64 {
        self.topics.values().map(|topic| topic.stored_bytes).sum()
    }

    /// Tells whether a part is still one of its topic.
    pub(crate) fn is_present(&self, part: &Part) -> bool {
        let topic = self.topics.get(&part.topic);
        topic.is_some_and(|topic| topic.parts.get(&part.first()).is_some_and(|present| present.id == part.id))
    }

    /// The first message of a topic from `sequence` on.
    pub(crate) fn next_message(&mut self, topic: u32, mut sequence: u64) -> Next {
        loop {
            let Some(found) = self.topics.get(&topic).map(|topic| topic.find_from(sequence)) else { return Next::End };
            let (part, index) = match found {
                MessageLocation::Recent(message) => return Next::Message(message),
                MessageLocation::End => return Next::End,
                MessageLocation::Stored(part, index) => (part, index),
            };
            let Some(messages) = self.cache.get(part.id, index) else { return Next::Unread(part, index) };
            let at = messages.partition_point(|message| message.sequence() < sequence);
            match messages.get(at) {
                Some(message) => return Next::Message(message.clone()),
                // Missing at the end of its group.
                None => sequence = part.groups.get(index).map_or(u64::MAX, |group| group.last.saturating_add(1)),
            }
        }
    }

    /// Applies an edit.
    pub(crate) fn apply(&mut self, edit: Edit) {
        match edit {
            Edit::Topic { id, next, tenant, name, created_at, settings } => {
                if let Some(other) = self.topic_id(&tenant, &name).ok().filter(|other| *other != id) {
                    self.remove_topic(other);
                }
                if !self.topics.contains_key(&id) {
                    self.definitions.resize(&tenant, 0, DEFINITION_BYTES);
                }
                let topic =
                    self.topics.entry(id).or_insert_with(|| Topic::new(tenant.clone(), name.clone(), created_at));
                topic.next = topic.next.max(next);
                topic.settings = settings;
                self.names.entry(tenant).or_default().insert(name, id);
                self.next_topic = self.next_topic.max(id + 1);
            }
            Edit::TopicGone { id } => self.remove_topic(id),
            Edit::Subscription { id, topic, next, name, created_at, settings } => {
                self.next_subscription = self.next_subscription.max(id + 1);
                let Some(owner) = self.topics.get_mut(&topic) else { return };
                let replaced = owner.subscriptions.insert(name.clone(), id).filter(|other| *other != id);
                let tenant = owner.tenant.clone();
                let before = self.subscriptions.get(&id).map_or(0, |known| known.settings.memory_bytes());
                self.definitions.resize(&tenant, before, settings.memory_bytes());
                if let Some(other) = replaced {
                    self.forget_subscription(other);
                }
                match self.subscriptions.get_mut(&id) {
                    Some(known) => known.settings = settings,
                    None => {
                        let new = Subscription::new(tenant, topic, name, settings, created_at, next);
                        self.subscriptions.insert(id, new);
                    }
                }
            }
            Edit::SubscriptionGone { id } => {
                let topic = self.subscriptions.get(&id).and_then(|gone| self.topics.get_mut(&gone.topic));
                if let Some(topic) = topic {
                    topic.subscriptions.retain(|_, other| *other != id);
                }
                self.forget_subscription(id);
            }
            Edit::Cursor { subscription, next } => self.with_subscription(subscription, |of| of.next = next),
            Edit::Open { subscription, sequence, message } => {
                self.with_subscription(subscription, |of| of.put(sequence, message))
            }
            Edit::Settled { subscription, sequence } => self.with_subscription(subscription, |of| of.settle(sequence)),
            Edit::Seek { subscription, next, epoch } => {
                let mut forgotten = None;
                self.with_subscription(subscription, |of| forgotten = Some(of.seek(next, epoch)));
                self.remains.extend(forgotten.map(Box::new).map(Remains::Open));
            }
            Edit::Part(part) => {
                self.next_part = self.next_part.max(part.id + 1);
                if let Some(topic) = self.topics.get_mut(&part.topic) {
                    topic.next = topic.next.max(part.last() + 1);
                    topic.add_part(part);
                }
            }
            Edit::Id { topic, known } => {
                if let Some(topic) = self.topics.get_mut(&topic) {
                    topic.ids.add(known);
                }
            }
            Edit::Ids { topic, subscription, part } => {
                self.next_topic = self.next_topic.max(topic);
                self.next_subscription = self.next_subscription.max(subscription);
                self.next_part = self.next_part.max(part);
            }
            Edit::Clocks(clocks) => self.clocks = clocks,
            Edit::Run { id } => {
                if !self.run_ids.contains(&id) {
                    self.run_ids.push_back(id);
                }
                if self.run_ids.len() > RUNS_MAX {
                    self.run_ids.pop_front();
                }
            }
            Edit::Chunk { subscription, cause, chunk } => {
                self.with_subscription(subscription, |of| of.put_chunk(cause, chunk))
            }
            Edit::Backlog { subscription, key, backlog } => {
                self.with_subscription(subscription, |of| of.put_backlog(key, backlog))
            }
        }
    }

    /// Changes a subscription and keeps count of what is open.
    fn with_subscription(&mut self, subscription: u32, change: impl FnOnce(&mut Subscription)) {
        if let Some(subscription) = self.subscriptions.get_mut(&subscription) {
            let before = subscription.entry_count();
            change(subscription);
            self.open.resize(&subscription.tenant, before as u64, subscription.entry_count() as u64);
        }
    }

    fn forget_subscription(&mut self, id: u32) {
        if let Some(gone) = self.subscriptions.remove(&id) {
            self.open.resize(&gone.tenant, gone.entry_count() as u64, 0);
            self.definitions.resize(&gone.tenant, gone.settings.memory_bytes(), 0);
            self.remains.push(Remains::Subscription(Box::new(gone)));
        }
    }

    fn remove_topic(&mut self, id: u32) {
        let Some(topic) = self.topics.remove(&id) else { return };
        self.recent_bytes -= topic.recent_bytes;
        self.definitions.resize(&topic.tenant, DEFINITION_BYTES, 0);
        self.orphans.extend(topic.parts.values().cloned());
        for subscription in topic.subscriptions.values() {
            self.forget_subscription(*subscription);
        }
        if let Some(names) = self.names.get_mut(&topic.tenant).filter(|names| names.get(&topic.name) == Some(&id)) {
            names.remove(&topic.name);
            if names.is_empty() {
                self.names.remove(&topic.tenant);
            }
        }
        self.remains.push(Remains::Topic(Box::new(topic)));
    }

    /// Adds a logged message to memory, unless its topic is gone or the message is already there.
    pub(crate) fn add_message(&mut self, message: Message) {
        let Some(topic) = self.topics.get_mut(&message.topic()) else { return };
        let sequence = message.sequence();
        let is_known = topic.recent.back().is_some_and(|last| last.sequence() >= sequence)
            || topic.parts.values().next_back().is_some_and(|part| part.last() >= sequence);
        if is_known {
            return;
        }
        if let Some(fingerprint) = message.fingerprint() {
            let at = Timestamp(message.published_at().0.saturating_add(self.clocks.ahead));
            topic.ids.add(KnownId { fingerprint, sequence, at });
        }
        topic.next = topic.next.max(sequence + 1);
        self.recent_bytes += message.bytes().len() as u64;
        topic.push_recent(message);
    }
}
