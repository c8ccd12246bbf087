//! Creates, changes, shows, seeks and deletes topics and subscriptions.

use crate::QueueError;
use crate::clocks::Now;
use crate::deferred::Cause;
use crate::edit::Edit;
use crate::engine::{Engine, SubscriptionId, SubscriptionRef, WhenDurable};
use crate::limits::EXAMINED_AT_ONCE;
use crate::message::Message;
use crate::name::Name;
use crate::settings::{SubscriptionSettings, TopicSettings};
use crate::state::QueueState;
use crate::subscription::{Subscription, SubscriptionCounts};
use crate::topic::{Topic, TopicCounts};
use basics::{TenantName, Timestamp};

/// A read-only view of a topic.
#[derive(Debug, Clone)]
pub struct TopicView {
    /// The tenant that owns it.
    pub tenant: TenantName,
    /// Its name.
    pub name: Name,
    /// Its settings.
    pub settings: TopicSettings,
    /// When it was made.
    pub created_at: Timestamp,
    /// Messages that are kept, settled ones among them.
    pub messages: u64,
    /// Their bytes.
    pub bytes: u64,
    /// The sequence of the next message.
    pub next_sequence: u64,
    /// What happened since the start.
    pub counts: TopicCounts,
    /// Its subscriptions.
    pub subscriptions: Vec<SubscriptionView>,
}

/// A read-only view of a subscription.
#[derive(Debug, Clone)]
pub struct SubscriptionView {
    /// Its name.
    pub name: Name,
    /// Its settings.
    pub settings: SubscriptionSettings,
    /// When it was made.
    pub created_at: Timestamp,
    /// Its cursor.
    pub next_sequence: u64,
    /// Messages that are neither settled nor dead, including those in flight. With a filter this is an upper bound.
    pub depth: u64,
    /// Messages leased to consumers.
    pub in_flight: u64,
    /// Dead letters.
    pub dead: u64,
    /// Publish time of the oldest message that is neither settled nor dead.
    pub oldest_at: Option<Timestamp>,
    /// What happened since the start.
    pub counts: SubscriptionCounts,
}

/// Limits on one page of a topic. At least one message is always returned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PageSize {
    /// Maximum number of messages.
    pub messages: usize,
    /// Bytes beyond which no further message is added.
    pub bytes: u64,
}

/// One page of a topic's stored messages.
#[derive(Debug, Clone)]
pub struct Page {
    /// In order.
    pub messages: Vec<Message>,
    /// The sequence of the next message, if there is one.
    pub next: Option<u64>,
}

/// A place in a topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TopicPosition {
    /// The oldest message that is kept.
    Earliest,
    /// After the newest message.
    Latest,
    /// The message with this sequence.
    Sequence(u64),
    /// The first message that was published then or later.
    Time(Timestamp),
}

/// The oldest message of a subscription may be this one on the disk, unless an open one is older.
#[derive(Clone, Copy)]
struct OldestOnDisk {
    topic: u32,
    sequence: u64,
    oldest_open: Option<Timestamp>,
}

/// A view whose `oldest_at` may be too early, until [`Engine::exact`] has read the message.
type Estimate = (SubscriptionView, Option<OldestOnDisk>);

fn estimate_view(topic: &Topic, subscription: &mut Subscription, now: Now) -> Estimate {
    let unseen = topic.unseen_from(subscription.next, now);
    let deferred = Cause::ALL.map(|cause| subscription.deferred(cause));
    let deferred_count: u64 = deferred.iter().map(|deferred| deferred.message_count()).sum();
    let first_deferred = deferred.iter().filter_map(|deferred| deferred.within(0..=u64::MAX).next()).min();
    let oldest_open = subscription.oldest_open();
    let stored = topic.oldest_from(first_deferred.unwrap_or(subscription.next), now);
    let oldest = [oldest_open, stored.map(|(time, _)| time)];
    let on_disk = match stored {
        Some((time, sequence)) if oldest_open.is_none_or(|open| open > time) => sequence,
        _ => None,
    };
    let on_disk = on_disk.map(|sequence| OldestOnDisk { topic: subscription.topic, sequence, oldest_open });
    let mut counts = subscription.counts;
    subscription.expired_reported = subscription.expired_reported.max(counts.expired + unseen.expired);
    counts.expired = subscription.expired_reported;
    let view = SubscriptionView {
        name: subscription.name.clone(),
        settings: subscription.settings.clone(),
        created_at: subscription.created_at,
        next_sequence: subscription.next,
        depth: unseen.waiting + subscription.alive().len() as u64 + deferred_count,
        in_flight: subscription.in_flight(now).count as u64,
        dead: subscription.dead().len() as u64,
        oldest_at: oldest.into_iter().flatten().min(),
        counts,
    };
    (view, on_disk)
}

impl QueueState {
    /// All topics, without reading a message. The oldest time of a subscription may be too early.
    pub(crate) fn estimated_views(&mut self, now: Now) -> Vec<TopicView> {
        let ids: Vec<u32> = self.topics.keys().copied().collect();
        let mut views = Vec::new();
        for (view, estimates) in ids.into_iter().filter_map(|id| self.view(id, now)) {
            views.push(TopicView { subscriptions: estimates.into_iter().map(|(view, _)| view).collect(), ..view });
        }
        views
    }

    /// The view lacks its subscriptions, which come with it.
    fn view(&mut self, topic: u32, now: Now) -> Option<(TopicView, Vec<Estimate>)> {
        let topic = self.topics.get(&topic)?;
        let mut subscriptions = Vec::with_capacity(topic.subscriptions.len());
        for id in topic.subscriptions.values() {
            subscriptions.extend(self.subscriptions.get_mut(id).map(|of| estimate_view(topic, of, now)));
        }
        let view = TopicView {
            tenant: topic.tenant.clone(),
            name: topic.name.clone(),
            settings: topic.settings.clone(),
            created_at: topic.created_at,
            messages: topic.count(),
            bytes: topic.stored_bytes + topic.recent_bytes,
            next_sequence: topic.next,
            counts: topic.counts,
            subscriptions: Vec::new(),
        };
        Some((view, subscriptions))
    }
}

impl Engine {
    /// Blocks on the disk. If that fails, the estimate stays.
    fn exact(&self, estimate: Estimate) -> SubscriptionView {
        let (mut view, on_disk) = estimate;
        if let Some(OldestOnDisk { topic, sequence, oldest_open }) = on_disk
            && let Ok(Some(message)) = self.fetch_from(topic, sequence)
        {
            view.oldest_at = oldest_open.into_iter().chain([message.published_at()]).min();
        }
        view
    }

    fn exact_topic(&self, view: TopicView, subscriptions: Vec<Estimate>) -> TopicView {
        TopicView {
            subscriptions: subscriptions.into_iter().map(|subscription| self.exact(subscription)).collect(),
            ..view
        }
    }

    /// The topics of one tenant, or of all. Each view is consistent in itself; the lock is released between topics. May block on
    /// the disk, as [`Engine::topic`] and [`Engine::subscription`] may.
    pub fn topics(&self, tenant: Option<&TenantName>) -> Vec<TopicView> {
        let now = self.shared.now();
        let mut views = Vec::new();
        let mut from = 0;
        'all: loop {
            let mut state = self.shared.lock();
            let mut examined = 0;
            while examined < EXAMINED_AT_ONCE {
                let Some((id, topic)) = state.topics.range(from..).next() else { break 'all };
                let id = *id;
                let is_meant = tenant.is_none_or(|tenant| topic.tenant == *tenant);
                examined += 1 + if is_meant { topic.subscriptions.len() } else { 0 };
                if is_meant && let Some(view) = state.view(id, now) {
                    views.push(view);
                }
                from = id + 1;
            }
        }
        views.into_iter().map(|(view, estimates)| self.exact_topic(view, estimates)).collect()
    }

    /// The subscriptions that carry a note from the API, each with its note.
    pub fn noted_subscriptions(&self) -> Vec<(SubscriptionId, String)> {
        let state = self.shared.lock();
        let noted = state.subscriptions.values().filter(|subscription| !subscription.settings.note.is_empty());
        let noted = noted.filter_map(|subscription| {
            let topic = state.topics.get(&subscription.topic)?;
            let of = SubscriptionRef { tenant: &topic.tenant, topic: &topic.name, subscription: &subscription.name };
            Some((of.to_id(), subscription.settings.note.clone()))
        });
        noted.collect()
    }

    /// One topic.
    ///
    /// # Errors
    /// When there is none.
    pub fn topic(&self, tenant: &TenantName, name: &Name) -> Result<TopicView, QueueError> {
        let now = self.shared.now();
        let mut state = self.shared.lock();
        let id = state.topic_id(tenant, name)?;
        let view = state.view(id, now);
        drop(state);
        view.map(|(view, estimates)| self.exact_topic(view, estimates))
            .ok_or_else(|| QueueError::NoTopic(name.to_string()))
    }

    /// Tells whether a topic exists.
    pub fn has_topic(&self, tenant: &TenantName, name: &Name) -> bool {
        self.shared.lock().topic_id(tenant, name).is_ok()
    }

    /// Creates a topic with these settings, or applies them to the existing one.
    ///
    /// # Errors
    /// When there are too many, or the log refuses.
    pub fn set_topic(
        &self,
        tenant: &TenantName,
        name: &Name,
        settings: TopicSettings,
        done: WhenDurable,
    ) -> Result<(), QueueError> {
        self.change_topic(tenant, name, |of| *of = settings, done)
    }

    /// Changes the settings of a topic, which is made with the default ones when it is missing.
    ///
    /// # Errors
    /// As [`Engine::set_topic`].
    pub fn change_topic(
        &self,
        tenant: &TenantName,
        name: &Name,
        change: impl FnOnce(&mut TopicSettings),
        done: WhenDurable,
    ) -> Result<(), QueueError> {
        let now = self.shared.now().wall;
        let mut state = self.shared.lock();
        let known = state.topic_id(tenant, name).ok().and_then(|id| state.topics.get(&id));
        let mut settings = known.map(|topic| topic.settings.clone()).unwrap_or_default();
        change(&mut settings);
        self.shared.make_topic(&mut state, tenant, name, settings, now, done).map(drop)
    }

    /// Deletes a topic, its messages and its subscriptions.
    ///
    /// # Errors
    /// When there is none, or the log refuses.
    pub fn delete_topic(&self, tenant: &TenantName, name: &Name, done: WhenDurable) -> Result<(), QueueError> {
        let mut state = self.shared.lock();
        let id = state.topic_id(tenant, name)?;
        self.shared.change(&mut state, Edit::TopicGone { id }, done)
    }

    /// One subscription.
    ///
    /// # Errors
    /// When there is none.
    pub fn subscription(&self, subscription_ref: SubscriptionRef<'_>) -> Result<SubscriptionView, QueueError> {
        let now = self.shared.now();
        let mut guard = self.shared.lock();
        let state = &mut *guard;
        let subscription = state.subscription_id(&subscription_ref)?;
        let subscription = state.subscriptions.get_mut(&subscription);
        let found = subscription.and_then(|found| Some(estimate_view(state.topics.get(&found.topic)?, found, now)));
        drop(guard);
        found
            .map(|view| self.exact(view))
            .ok_or_else(|| QueueError::NoSubscription(subscription_ref.subscription.to_string()))
    }

    /// Creates a subscription with these settings that starts at `next`, or applies them to the existing one. A missing
    /// topic is created, as by a pull.
    ///
    /// # Errors
    /// When there are too many, a setting is invalid, or the log refuses.
    pub fn set_subscription(
        &self,
        subscription: SubscriptionRef<'_>,
        settings: SubscriptionSettings,
        next: u64,
        done: WhenDurable,
    ) -> Result<(), QueueError> {
        self.change_subscription(subscription, |of| *of = settings, next, done)
    }

    /// Changes the settings of a subscription, which is made with the default ones when it is missing.
    ///
    /// # Errors
    /// As [`Engine::set_subscription`].
    pub fn change_subscription(
        &self,
        subscription: SubscriptionRef<'_>,
        change: impl FnOnce(&mut SubscriptionSettings),
        next: u64,
        done: WhenDurable,
    ) -> Result<(), QueueError> {
        let now = self.shared.now().wall;
        let mut state = self.shared.lock();
        let known = state.subscription_id(&subscription).ok().and_then(|id| state.subscriptions.get(&id));
        let mut settings = known.map(|known| known.settings.clone()).unwrap_or_default();
        change(&mut settings);
        settings.check()?;
        self.shared.topic_for(&mut state, subscription.tenant, subscription.topic, now)?;
        let id = self.make_subscription(&mut state, subscription, settings, next, done)?;
        drop(state);
        // A higher limit on messages in flight lets waiting pulls continue.
        (self.shared.on_ready)(id);
        Ok(())
    }

    /// Deletes a subscription with its dead letters.
    ///
    /// # Errors
    /// When there is none, or the log refuses.
    pub fn delete_subscription(&self, subscription: SubscriptionRef<'_>, done: WhenDurable) -> Result<(), QueueError> {
        let mut state = self.shared.lock();
        let id = state.subscription_id(&subscription)?;
        self.shared.change(&mut state, Edit::SubscriptionGone { id }, done)
    }

    /// Moves the cursor of a subscription to `next`, so that messages are handed out again or passed over. Dead letters stay.
    ///
    /// # Errors
    /// When there is no such subscription, or the log refuses.
    pub fn seek(&self, subscription: SubscriptionRef<'_>, next: u64, done: WhenDurable) -> Result<(), QueueError> {
        let now = self.shared.now();
        let mut state = self.shared.lock();
        let subscription = state.subscription_id(&subscription)?;
        let found = state.subscriptions.get(&subscription);
        let (before, epoch, topic) = found.map_or((next, 0, 0), |of| (of.next, of.epoch.wrapping_add(1), of.topic));
        self.shared.change(&mut state, Edit::Seek { subscription, next, epoch }, done)?;
        // Expired messages were already reported: wherever the cursor moves, they are neither forgotten nor counted
        // twice.
        let expired_from = |from| state.topics.get(&topic).map_or(0, |topic| topic.unseen_from(from, now).expired);
        let then = expired_from(before);
        let from_now = expired_from(next);
        if let Some(of) = state.subscriptions.get_mut(&subscription) {
            of.counts.expired = (of.counts.expired + then).saturating_sub(from_now);
        }
        drop(state);
        (self.shared.on_ready)(subscription);
        Ok(())
    }

    /// Messages of a topic from `from` on, settled or not; nothing is consumed. Blocks on the disk.
    ///
    /// # Errors
    /// When there is no such topic, or the disk fails.
    pub fn browse(&self, tenant: &TenantName, topic: &Name, from: u64, limit: PageSize) -> Result<Page, QueueError> {
        let id = self.shared.lock().topic_id(tenant, topic)?;
        let mut next = from;
        let mut bytes = 0;
        let mut messages = Vec::new();
        while let Some(message) = self.fetch_from(id, next)? {
            if messages.len() >= limit.messages || bytes >= limit.bytes {
                return Ok(Page { messages, next: Some(message.sequence()) });
            }
            next = message.sequence() + 1;
            bytes += message.bytes().len() as u64;
            messages.push(message);
        }
        Ok(Page { messages, next: None })
    }

    /// The sequence of a place in a topic; blocks on the disk.
    ///
    /// # Errors
    /// When there is no such topic, or the disk fails.
    pub fn sequence(&self, tenant: &TenantName, topic: &Name, position: TopicPosition) -> Result<u64, QueueError> {
        let (id, begin, end) = {
            let state = self.shared.lock();
            let id = state.topic_id(tenant, topic)?;
            let topic = state.topics.get(&id).ok_or_else(|| QueueError::NoTopic(topic.to_string()))?;
            let begin = match position {
                TopicPosition::Time(at) => topic.before(at),
                TopicPosition::Earliest | TopicPosition::Latest | TopicPosition::Sequence(_) => 1,
            };
            (id, begin, topic.next)
        };
        match position {
            TopicPosition::Earliest => Ok(self.fetch_from(id, 1)?.map_or(end, |message| message.sequence())),
            TopicPosition::Latest => Ok(end),
            TopicPosition::Sequence(sequence) => Ok(sequence.clamp(1, end)),
            TopicPosition::Time(at) => {
                let mut next = begin;
                while let Some(message) = self.fetch_from(id, next)? {
                    if message.published_at() >= at {
                        return Ok(message.sequence());
                    }
                    next = message.sequence() + 1;
                }
                Ok(end)
            }
        }
    }
}
