//! Views of topics and subscriptions: the broker's counts, together with what this replica holds and has done.

use super::BrokerBackend;
use crate::broker::QueueCounts;
use crate::catalogue::{Change, Subscription, Topic, subscription_key, topic_ids_key};
use crate::limits::{COUNT_INTERVAL, COUNTS_AT_ONCE};
use crate::losses::LossReason;
use crate::names;
use crate::queue::{Destination, Queue};
use crate::session::Session;
use crate::topic_ids::{TopicIds, TopicWatch};
use crate::window::Republish;
use basics::{Timestamp, ignore_error};
use futures_util::future::{join_all, try_join_all};
use queue_backend::{BackendError, BackendKind};
use queue_engine::{QueueError, SubscriptionCounts, SubscriptionView, TopicCounts, TopicSettings, TopicView};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

/// Retries are counted by the tenth of a second in which they are due.
const RETRY_BUCKET_NANOS: i64 = 100_000_000;

/// What this replica remembers, by the names at the broker.
#[derive(Debug, Default)]
pub(super) struct Counts {
    topics: HashMap<String, TopicStats>,
    queues: HashMap<String, QueueStats>,
    /// By the names of subscriptions and delay steps.
    watches: HashMap<String, TopicWatch>,
    /// Messages in the delay steps that it owns.
    pub(super) delayed: u64,
}

#[derive(Debug, Default)]
pub(super) struct TopicStats {
    pub(super) counts: TopicCounts,
    messages: u64,
    /// When its last successful restoration began.
    pub(super) restored_at: Option<tokio::time::Instant>,
}

#[derive(Debug, Default)]
struct QueueStats {
    /// Whether this replica has found out who declared the queue.
    is_examined: bool,
    /// As last read.
    at_broker: QueueCounts,
    /// Of the sessions that have ended.
    ended: SubscriptionCounts,
    /// Since when the queue is known not to be empty. Without a session, the age of its oldest message cannot be read.
    waiting_since: Option<Timestamp>,
    /// Retries that this replica has sent into the delay ladder, which all subscriptions share.
    retries: BTreeMap<i64, u64>,
}

impl Counts {
    pub(super) fn for_topic(&mut self, name: &str) -> &mut TopicStats {
        self.topics.entry(name.to_owned()).or_default()
    }

    /// Whether the last count found messages that only a consumer protects.
    pub(super) fn needs_consumer(&self, queue: &str) -> bool {
        self.queues.get(queue).is_some_and(|stats| stats.at_broker.needs_consumer)
    }

    pub(super) fn note_end(&mut self, session: &Session) {
        let stats = self.queues.entry(session.queue().name.clone()).or_default();
        session.read(|window, _| {
            stats.ended = sum(stats.ended, window.counts);
            stats.at_broker.waiting += window.len() as u64;
            stats.waiting_since = window.oldest_at().or(stats.waiting_since);
        });
    }

    pub(super) fn note_retries<'p>(
        &mut self,
        queue: &Queue,
        republishes: impl Iterator<Item = &'p Republish>,
        now: Timestamp,
    ) {
        if queue.topic.is_none() {
            return;
        }
        let retries = &mut self.queues.entry(queue.name.clone()).or_default().retries;
        *retries = retries.split_off(&(now.0 / RETRY_BUCKET_NANOS));
        for republish in republishes {
            if !matches!(republish.destination, Destination::Queue(_)) {
                continue;
            }
            let Some(due) = republish.envelope.deliver_at else { continue };
            if due > now {
                *retries.entry(due.0 / RETRY_BUCKET_NANOS).or_default() += 1;
            }
        }
    }
}

fn sum(counts: SubscriptionCounts, other: SubscriptionCounts) -> SubscriptionCounts {
    SubscriptionCounts {
        delivered: counts.delivered + other.delivered,
        redelivered: counts.redelivered + other.redelivered,
        done: counts.done + other.done,
        dead_lettered: counts.dead_lettered + other.dead_lettered,
        expired: counts.expired + other.expired,
        ..counts
    }
}

impl BrokerBackend {
    /// Reads the counts of a subscription from the broker.
    pub(super) async fn count(&self, subscription: &Subscription) -> Result<SubscriptionView, BackendError> {
        let _no_scan = self.lock_dead(&subscription.queue).await;
        // If it was deleted meanwhile, its dead letters would be taken for lost.
        if self.find(subscription.id.as_ref()).is_err() {
            return Ok(uncounted(subscription));
        }
        let at_broker = self.broker.counts(&subscription.queue).await?;
        self.counts.lock().queues.entry(subscription.queue.name.clone()).or_default().at_broker = at_broker;
        Ok(self.last_view(subscription))
    }

    fn last_view(&self, subscription: &Subscription) -> SubscriptionView {
        let session = self.session(&subscription.queue.name);
        let (held, in_flight, oldest_held, counts) = session
            .map(|session| {
                session.read(|window, now| {
                    (window.len() as u64, window.leased_count(now), window.oldest_at(), window.counts)
                })
            })
            .unwrap_or_default();
        let now = self.context.clock.now();
        let mut all = self.counts.lock();
        let stats = all.queues.entry(subscription.queue.name.clone()).or_default();
        let retrying: u64 = stats.retries.range(now.0 / RETRY_BUCKET_NANOS..).map(|(_, count)| count).sum();
        let depth = stats.at_broker.waiting + held + retrying;
        stats.waiting_since = (depth > 0).then(|| oldest_held.or(stats.waiting_since).unwrap_or(now));
        SubscriptionView {
            depth,
            in_flight,
            dead: stats.at_broker.dead,
            oldest_at: stats.waiting_since,
            counts: sum(stats.ended, counts),
            ..uncounted(subscription)
        }
    }

    /// Reads the counts of some topics, and of those of their subscriptions that this replica owns.
    pub(super) async fn views(&self, is_wanted: impl Fn(&Topic) -> bool) -> Result<Vec<TopicView>, BackendError> {
        self.wait_until_started().await?;
        let topics: Vec<Topic> =
            self.catalogue.read().topics.values().filter(|topic| is_wanted(topic)).cloned().collect();
        let mut views = Vec::with_capacity(topics.len());
        for some in topics.chunks(COUNTS_AT_ONCE) {
            views.extend(try_join_all(some.iter().map(|topic| self.view(topic))).await?);
        }
        Ok(views)
    }

    async fn view(&self, topic: &Topic) -> Result<TopicView, BackendError> {
        let name = names::topic(&topic.tenant, &topic.name);
        let messages = self.broker.topic_size(&name).await?;
        self.counts.lock().for_topic(&name).messages = messages;
        let all: Vec<_> = self.catalogue.read().subscriptions(&name).cloned().collect();
        let mut views = Vec::new();
        for subscription in all {
            views.push(if self.owns(&subscription.queue.name) {
                self.count(&subscription).await?
            } else {
                uncounted(&subscription)
            });
        }
        Ok(self.topic_view(topic, views))
    }

    fn topic_view(&self, topic: &Topic, subscriptions: Vec<SubscriptionView>) -> TopicView {
        let mut all = self.counts.lock();
        let TopicStats { counts, messages, .. } = *all.for_topic(&names::topic(&topic.tenant, &topic.name));
        let Topic { tenant, name, created_at, .. } = topic.clone();
        let settings = TopicSettings::default();
        TopicView { tenant, name, settings, created_at, messages, bytes: 0, next_sequence: 0, counts, subscriptions }
    }

    pub(super) fn last_views(&self) -> Vec<TopicView> {
        let mut owned: HashMap<Option<String>, Vec<SubscriptionView>> = HashMap::new();
        for subscription in self.owned_subscriptions() {
            owned.entry(subscription.queue.topic.clone()).or_default().push(self.last_view(&subscription));
        }
        let topics = self.catalogue.read().topics.clone();
        topics
            .into_iter()
            .map(|(name, topic)| self.topic_view(&topic, owned.remove(&Some(name)).unwrap_or_default()))
            .collect()
    }

    /// Counts a subscription, and restores the bindings that others may have removed.
    async fn maintain(&self, subscription: &Subscription) -> Result<(), BackendError> {
        let bound = self.bind_again(subscription).await;
        let current = self.find(subscription.id.as_ref())?;
        self.count(&current).await?;
        self.watch_topics(&current.queue).await?;
        bound
    }

    /// Reports the topics that a queue has lost before this replica owned it. The queue has just been counted.
    async fn watch_topics(&self, queue: &Queue) -> Result<(), BackendError> {
        let current = self.broker.topic_ids(queue, COUNT_INTERVAL / 2).await?;
        let recorded = self.catalogue.read().topic_ids(queue);
        let comparison = self.counts.lock().watches.entry(queue.name.clone()).or_default().compare(&recorded, &current);
        for topic in &comparison.lost {
            let source = if queue.topic.as_ref() == Some(topic) { &queue.name } else { topic };
            self.losses().report(source, LossReason::Deleted, 0);
        }
        self.record_topic_ids(queue, comparison.ids).await
    }

    /// Records the topics of a new queue at once, since the replica may stop before it first counts the queue.
    pub(super) async fn begin_watch(&self, queue: &Queue) {
        let recorded = async {
            let ids = self.broker.topic_ids(queue, Duration::ZERO).await?;
            self.record_topic_ids(queue, ids).await
        };
        ignore_error(recorded.await, "its owner records them after the next count");
    }

    async fn record_topic_ids(&self, queue: &Queue, ids: TopicIds) -> Result<(), BackendError> {
        if self.catalogue.read().topic_ids(queue) == ids {
            return Ok(());
        }
        let change = Change::TopicIds { name: queue.name.clone(), created_at: queue.created_at.0, ids };
        self.write(&topic_ids_key(&queue.name), change).await
    }

    async fn bind_again(&self, subscription: &Subscription) -> Result<(), BackendError> {
        let name = &subscription.queue.name;
        let _guard = self.lock(name).await;
        let mut current = Subscription::clone(&*self.find(subscription.id.as_ref())?);
        // The definitions of earlier versions do not say who declared their queues.
        let is_examined = self.counts.lock().queues.get(name).is_some_and(|stats| stats.is_examined);
        if self.broker.kind() == BackendKind::RabbitMq && !current.queue.is_managed && !is_examined {
            match self.broker.plan_queue(&mut current.queue).await {
                // What a new subscription would be refused for must not keep an existing one unbound.
                Err(BackendError::Queue(QueueError::Invalid(_))) => {}
                planned => planned?,
            }
            if current.queue.is_managed {
                self.write(&subscription_key(name), current.to_change()).await?;
            }
            self.counts.lock().queues.entry(name.clone()).or_default().is_examined = true;
        }
        self.broker.bind_queue(&current.queue, &current.queue).await
    }

    /// Counts the messages that no queue was bound for, and warns when there are new ones that no subscription takes.
    async fn count_unrouted(&self) -> Result<(), BackendError> {
        let topics = Vec::from_iter(self.catalogue.read().topics.keys().cloned());
        for topic in &topics {
            let count = self.broker.topic_size(topic).await?;
            let previous = std::mem::replace(&mut self.counts.lock().for_topic(topic).messages, count);
            let is_taken =
                self.catalogue.read().subscriptions(topic).any(|subscription| subscription.queue.takes_backlog);
            if count > previous && !is_taken {
                tracing::warn!(
                    topic = topic.as_str(),
                    count,
                    "messages match no binding, and wait for a subscription; check their routing keys"
                );
            }
        }
        Ok(())
    }

    /// Keeps the counts for metrics fresh.
    pub(super) async fn keep_counting(self: Arc<Self>) {
        loop {
            tokio::time::sleep(COUNT_INTERVAL).await;
            for some in self.owned_subscriptions().chunks(COUNTS_AT_ONCE) {
                for counted in join_all(some.iter().map(|subscription| self.maintain(subscription))).await {
                    ignore_error(counted, "the earlier counts stay, and the outage is logged elsewhere");
                }
            }
            if self.broker.kind() == BackendKind::RabbitMq {
                ignore_error(
                    self.count_unrouted().await,
                    "the earlier counts stay, and the outage is logged elsewhere",
                );
            }
            let steps = self.catalogue.read().steps.clone();
            let mut delayed = 0;
            for session in steps.into_iter().filter_map(|step| self.session(&step.queue().name)) {
                let at_broker = self.broker.counts(session.queue()).await.unwrap_or_default();
                delayed += at_broker.waiting + session.held_count() as u64;
                ignore_error(self.watch_topics(session.queue()).await, "they are compared after the next count");
            }
            // What a replica has seen as an earlier owner says nothing about the messages that came since.
            let mut disowned = Vec::from_iter(self.counts.lock().watches.keys().cloned());
            disowned.retain(|name| !self.owns(name));
            let catalogue = self.catalogue.read();
            let mut counts = self.counts.lock();
            counts.delayed = delayed;
            counts.topics.retain(|name, _| catalogue.topics.contains_key(name));
            counts.queues.retain(|name, _| catalogue.subscriptions.contains_key(name));
            counts.watches.retain(|name, _| catalogue.queue(name).is_some() && !disowned.contains(name));
        }
    }
}

fn uncounted(subscription: &Subscription) -> SubscriptionView {
    SubscriptionView {
        name: subscription.id.subscription.clone(),
        settings: subscription.settings.clone(),
        created_at: subscription.queue.created_at,
        next_sequence: 0,
        depth: 0,
        in_flight: 0,
        dead: 0,
        oldest_at: None,
        counts: SubscriptionCounts::default(),
    }
}
