//! Creates, changes and deletes topics and subscriptions, at the broker and in the catalogue.
//!
//! Always true: what the catalogue lists was created at the broker first.

use super::BrokerBackend;
use crate::catalogue::{Change, Deletion, Subscription, Topic, step_key, subscription_key, topic_key};
use crate::delays::Step;
use crate::limits::{BINDING_KEYS_MAX, DEFINITIONS_PER_TENANT_MAX, DELETION_FINAL_AFTER, NAME_BYTES_MAX};
use crate::names;
use crate::queue::{Destination, Queue};
use basics::TenantName;
use queue_backend::{BackendError, BackendKind, Capability, QueueBackend, SubscriptionChange};
use queue_engine::limits::SUBSCRIPTIONS_PER_TOPIC_MAX;
use queue_engine::{Name, QueueError, SubscriptionRef, SubscriptionSettings, TopicPosition};
use std::sync::Arc;

/// What happens at the broker when a definition is removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Removal {
    Delete,
    /// The broker keeps the topic, queue or group.
    Forget,
}

impl BrokerBackend {
    /// Looks a subscription up in the catalogue.
    pub(super) fn find(&self, subscription: SubscriptionRef<'_>) -> Result<Arc<Subscription>, BackendError> {
        let catalogue = self.catalogue.read();
        match catalogue
            .subscriptions
            .get(&names::queue(subscription))
            .filter(|found| found.id.topic == *subscription.topic)
        {
            Some(found) => Ok(found.clone()),
            None if catalogue.topics.contains_key(&names::topic(subscription.tenant, subscription.topic)) => {
                Err(QueueError::NoSubscription(subscription.subscription.to_string()).into())
            }
            None => Err(QueueError::NoTopic(subscription.topic.to_string()).into()),
        }
    }

    /// The subscriptions that this replica serves.
    pub(super) fn owned_subscriptions(&self) -> Vec<Arc<Subscription>> {
        let mut all: Vec<_> = self.catalogue.read().subscriptions.values().cloned().collect();
        all.retain(|subscription| self.has_started() && self.owns(&subscription.queue.name));
        all
    }

    /// Adds a topic to the catalogue at its first use, and returns its name at the broker.
    pub(super) async fn ensure_topic(&self, tenant: &TenantName, topic: &Name) -> Result<String, BackendError> {
        let name = names::topic(tenant, topic);
        if !self.catalogue.read().topics.contains_key(&name) {
            self.wait_until_started().await?;
            self.require_usable(&name).await?;
            self.define_topic(tenant, topic).await?;
        }
        Ok(name)
    }

    /// Fails if a topic is missing at the broker, and may not be created by using it.
    pub(super) async fn require_usable(&self, topic: &str) -> Result<(), BackendError> {
        if self.shared.creates_on_use || self.broker.has_topic(topic).await? {
            return Ok(());
        }
        Err(BackendError::NotCreated(QueueError::NoTopic(topic.to_owned())))
    }

    /// Creates a topic, unless the catalogue has it.
    pub(super) async fn define_topic(&self, tenant: &TenantName, topic: &Name) -> Result<(), BackendError> {
        let name = names::topic(tenant, topic);
        let key = topic_key(&name);
        let _guard = self.lock(&key).await;
        if self.catalogue.read().topics.contains_key(&name) {
            return Ok(());
        }
        self.admit_definition(tenant, &name)?;
        self.broker.forget_topic(&name);
        self.broker.create_topic(&name).await?;
        let generation = self.catalogue.read().next_generation(&Destination::Topic(name));
        let topic =
            Topic { tenant: tenant.clone(), name: topic.clone(), created_at: self.context.clock.now(), generation };
        self.write(&key, topic.to_change()).await
    }

    pub(super) async fn ensure_step(&self, step: Step) -> Result<(), BackendError> {
        if self.catalogue.read().steps.contains(&step) {
            return Ok(());
        }
        let key = step_key(step);
        let _guard = self.lock(&key).await;
        if !self.catalogue.read().steps.contains(&step) {
            let mut queue = step.queue();
            self.broker.plan_queue(&mut queue).await?;
            self.broker.create_queue(&queue).await?;
            self.write(&key, Change::DelayStep { seconds: step.0 }).await?;
            self.begin_watch(&queue).await;
        }
        Ok(())
    }

    pub(super) async fn define_subscription(
        &self,
        subscription: SubscriptionRef<'_>,
        change: SubscriptionChange,
        start: TopicPosition,
    ) -> Result<(), BackendError> {
        self.wait_until_started().await?;
        let name = names::queue(subscription);
        let _guard = self.lock(&name).await;
        let known = self.find(subscription).ok();
        let mut settings = known.as_ref().map(|known| known.settings.clone()).unwrap_or_default();
        change(&mut settings);
        settings.check()?;
        check_consumer(subscription.tenant, &settings)?;
        let is_new = known.is_none();
        let subscription = match known {
            // Services often declare their subscriptions at each start.
            Some(known) if known.settings == settings => return Ok(()),
            Some(known) => self.update_subscription(&known, settings).await?,
            None => self.create_subscription(subscription, settings, start).await?,
        };
        self.write(&subscription_key(&name), subscription.to_change()).await?;
        if is_new {
            self.begin_watch(&subscription.queue).await;
        }
        Ok(())
    }

    async fn update_subscription(
        &self,
        known: &Subscription,
        settings: SubscriptionSettings,
    ) -> Result<Subscription, BackendError> {
        if settings.consumer.source != known.queue.source {
            let message = "the group or queue of a subscription cannot be changed; create another subscription";
            return Err(QueueError::Invalid(message.to_owned()).into());
        }
        let mut queue = known.queue.clone();
        if settings.consumer.binding_keys != queue.binding_keys {
            if let Some(topic) = &queue.topic
                && queue.takes_backlog
                && self.broker.topic_size(topic).await? > 0
            {
                let message = "the subscription still has messages from before its creation; pull them before you set binding_keys";
                return Err(QueueError::Invalid(message.to_owned()).into());
            }
            queue.binding_keys.clone_from(&settings.consumer.binding_keys);
            // Without keys it takes the unrouted messages, unless another subscription does. The broker's plan can rule that out.
            let topic = queue.topic.as_deref().unwrap_or_default();
            queue.takes_backlog = !self.catalogue.read().subscriptions(topic).any(|other| other.queue.takes_backlog);
            self.broker.plan_queue(&mut queue).await?;
            self.broker.bind_queue(&queue, &known.queue).await?;
        }
        Ok(Subscription { id: known.id.clone(), queue, settings })
    }

    /// Fails if another subscription would share the messages of a new one. A Kafka group can read several topics.
    fn check_source_is_free(&self, queue: &Queue) -> Result<(), QueueError> {
        let installation = &self.shared.installation;
        let source = installation.source(queue);
        for other in self.catalogue.read().subscriptions.values() {
            let is_separate = self.kind() == BackendKind::Kafka && other.queue.topic != queue.topic;
            if !is_separate && installation.source(&other.queue) == source {
                return Err(QueueError::Invalid(format!(
                    "the subscription {} already consumes {source}",
                    other.queue.name
                )));
            }
        }
        Ok(())
    }

    async fn create_subscription(
        &self,
        subscription: SubscriptionRef<'_>,
        settings: SubscriptionSettings,
        start: TopicPosition,
    ) -> Result<Subscription, BackendError> {
        if !matches!(start, TopicPosition::Earliest | TopicPosition::Latest) {
            self.check_position(start)?;
        }
        let name = names::queue(subscription);
        if let Some(other) = self.catalogue.read().subscriptions.get(&name) {
            let subscription = &other.id.subscription;
            let topic = &other.id.topic;
            return Err(QueueError::Invalid(format!(
                "the subscription {subscription} of the topic {topic} already has the name {name} at the broker; choose another name"
            ))
            .into());
        }
        self.admit_definition(subscription.tenant, &name)?;
        let topic = names::topic(subscription.tenant, subscription.topic);
        self.require_usable(&topic).await?;
        let others: Vec<bool> =
            self.catalogue.read().subscriptions(&topic).map(|subscription| subscription.queue.takes_backlog).collect();
        if others.len() >= SUBSCRIPTIONS_PER_TOPIC_MAX {
            return Err(
                QueueError::TooMany { what: "subscriptions of a topic", limit: SUBSCRIPTIONS_PER_TOPIC_MAX }.into()
            );
        }
        let takes_backlog = start == TopicPosition::Earliest && !others.contains(&true);
        let generation = self.catalogue.read().next_generation(&Destination::Queue(name.clone()));
        let mut queue = Queue {
            name,
            topic: Some(topic),
            takes_backlog,
            generation,
            source: settings.consumer.source.clone(),
            binding_keys: settings.consumer.binding_keys.clone(),
            is_managed: false,
            created_at: self.context.clock.now(),
        };
        self.check_source_is_free(&queue)?;
        self.broker.plan_queue(&mut queue).await?;
        self.broker.check_takeover(&queue).await?;
        self.check_start(&queue, start).await?;
        self.ensure_topic(subscription.tenant, subscription.topic).await?;
        let subscription = Subscription { id: subscription.to_id(), queue, settings };
        self.broker.create_queue(&subscription.queue).await?;
        // A new group starts with the oldest message by itself, and one of native consumers keeps its place.
        if start != TopicPosition::Earliest && self.kind().supports(Capability::Seeking) {
            self.broker.seek(&subscription.queue, start).await?;
        }
        Ok(subscription)
    }

    /// Fails if `start` would move a group that a new subscription takes over, whether by `group` or by its default name.
    async fn check_start(&self, queue: &Queue, start: TopicPosition) -> Result<(), BackendError> {
        if start == TopicPosition::Earliest || !self.kind().supports(Capability::Seeking) {
            return Ok(());
        }
        if queue.source.is_none() && !self.broker.has_position(queue).await? {
            return Ok(());
        }
        let group = self.shared.installation.source(queue);
        let message = format!(
            "the group {group} continues at its offsets, and `start` could skip its messages; omit `start`, and seek the \
             subscription afterwards"
        );
        Err(QueueError::Invalid(message).into())
    }

    /// Fails unless the broker can move a subscription there.
    pub(super) fn check_position(&self, position: TopicPosition) -> Result<(), BackendError> {
        match position {
            _ if !self.kind().supports(Capability::Seeking) => Err(self.kind().unsupported(Capability::Seeking)),
            TopicPosition::Sequence(_) => Err(self.kind().unsupported(Capability::SequencePositions)),
            TopicPosition::Earliest | TopicPosition::Latest | TopicPosition::Time(_) => Ok(()),
        }
    }

    fn admit_definition(&self, tenant: &TenantName, name: &str) -> Result<(), QueueError> {
        let bytes_max = NAME_BYTES_MAX - self.shared.installation.added_bytes_max();
        if name.len() > bytes_max {
            let message =
                format!("with a broker, tenant, topic and subscription may have {bytes_max} characters together");
            return Err(QueueError::Invalid(message));
        }
        if self.catalogue.read().count_for(tenant) >= DEFINITIONS_PER_TENANT_MAX {
            return Err(QueueError::TooMany { what: "topics and subscriptions", limit: DEFINITIONS_PER_TENANT_MAX });
        }
        Ok(())
    }

    pub(super) async fn remove_subscription(
        &self,
        subscription: &Subscription,
        removal: Removal,
    ) -> Result<(), BackendError> {
        let Queue { name, generation, .. } = &subscription.queue;
        let _guard = self.lock(name).await;
        let deletion = Deletion {
            generation: *generation,
            is_kept: removal == Removal::Forget || self.broker.keeps_source(&subscription.queue),
            final_at: self.context.clock.now().saturating_add(DELETION_FINAL_AFTER).0,
        };
        self.write(&subscription_key(name), Change::SubscriptionDeleted { name: name.clone(), deletion }).await?;
        self.close_session(name).await;
        // A restoration of the topic that is under way would create the queue again.
        drop(self.lock(&topic_key(subscription.queue.topic.as_deref().unwrap_or_default())).await);
        let _no_count = self.lock_dead(&subscription.queue).await;
        let deleted = match removal {
            Removal::Delete => self.broker.delete_queue(&subscription.queue).await,
            Removal::Forget => self.broker.release_queue(&subscription.queue).await,
        };
        if deleted.is_err() {
            // Otherwise the client's retry would find nothing to delete, and the queue would keep growing.
            let restored = self.write(&subscription_key(name), subscription.to_change()).await;
            basics::ignore_error(restored, "the first error is reported");
        }
        deleted
    }

    pub(super) async fn remove_topic(
        &self,
        tenant: &TenantName,
        topic: &Name,
        removal: Removal,
    ) -> Result<(), BackendError> {
        self.wait_until_started().await?;
        let name = names::topic(tenant, topic);
        let generation = self.catalogue.read().topics.get(&name).map(|found| found.generation);
        let generation = generation.ok_or_else(|| QueueError::NoTopic(topic.to_string()))?;
        let subscriptions: Vec<_> = self.catalogue.read().subscriptions(&name).cloned().collect();
        // Whatever the broker may refuse comes first, so that a refusal changes nothing.
        for subscription in &subscriptions {
            self.broker.check_deletion(&subscription.queue).await?;
        }
        if removal == Removal::Delete {
            self.broker.delete_topic(&name).await?;
        }
        // All at once, before their sessions take the missing topic for a loss.
        let removals = subscriptions.iter().map(|subscription| self.remove_subscription(subscription, Removal::Delete));
        for outcome in futures_util::future::join_all(removals).await {
            outcome?;
        }
        let key = topic_key(&name);
        let _guard = self.lock(&key).await;
        // A session or a publish may have created it again meanwhile. A failure leaves it listed for the retry.
        if removal == Removal::Delete {
            self.broker.delete_topic(&name).await?;
        }
        let is_kept = removal == Removal::Forget;
        if is_kept && self.kind() == BackendKind::RabbitMq && self.broker.topic_size(&name).await? > 0 {
            tracing::warn!(
                topic = name.as_str(),
                "a forgotten topic keeps its unrouted messages for a later subscription"
            );
        } else {
            self.broker.release_topic(&name).await?;
        }
        let deletion = Deletion { generation, is_kept, final_at: 0 };
        self.write(&key, Change::TopicDeleted { name, deletion }).await
    }
}

/// Validates the settings that only brokers have.
fn check_consumer(tenant: &TenantName, settings: &SubscriptionSettings) -> Result<(), QueueError> {
    let consumer = &settings.consumer;
    let problem = if consumer.binding_keys.len() > BINDING_KEYS_MAX {
        format!("a subscription may have at most {BINDING_KEYS_MAX} binding keys")
    } else if consumer.source.as_deref() == Some("") {
        "the name of the group or queue is empty".to_owned()
    } else if !consumer.source.iter().chain(&consumer.binding_keys).all(|name| is_broker_name(name)) {
        format!("a group, queue or binding key may have at most {NAME_BYTES_MAX} bytes, and no control characters")
    } else {
        return consumer.source.as_ref().map_or(Ok(()), |source| names::check_source(tenant, source));
    };
    Err(QueueError::Invalid(problem))
}

fn is_broker_name(name: &str) -> bool {
    name.len() <= NAME_BYTES_MAX && !name.contains(char::is_control)
}
