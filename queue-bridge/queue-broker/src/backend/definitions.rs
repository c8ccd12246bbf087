//! Creates, changes and deletes topics and subscriptions, at the broker and in the catalogue.
//!
//! Always true: what the catalogue lists was created at the broker first.

use super::BrokerBackend;
use crate::broker::{Destination, Queue};
use crate::catalogue::{Change, Subscription};
use crate::delays::Step;
use crate::limits::{DEFINITIONS_PER_TENANT_MAX, NAME_BYTES_MAX};
use crate::names::{self, INTERNAL_BYTES_MAX};
use basics::TenantName;
use queue_backend::{BackendError, Capability, QueueBackend, SubscriptionChange};
use queue_engine::limits::SUBSCRIPTIONS_PER_TOPIC_MAX;
use queue_engine::{Name, QueueError, SubscriptionRef, SubscriptionSettings, TopicPosition};
use std::sync::Arc;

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

    /// Creates a topic unless it exists, and returns its name at the broker.
    pub(super) async fn ensure_topic(&self, tenant: &TenantName, topic: &Name) -> Result<String, BackendError> {
        let name = names::topic(tenant, topic);
        if self.catalogue.read().topics.contains_key(&name) {
            return Ok(name);
        }
        self.wait_until_started().await?;
        let key = topic_key(&name);
        let _guard = self.lock(&key).await;
        if !self.catalogue.read().topics.contains_key(&name) {
            self.admit_definition(tenant, &name)?;
            self.broker.create_topic(&name).await?;
            let created_at = self.context.clock.now().0;
            let generation = self.catalogue.read().next_generation(&Destination::Topic(name.clone()));
            let tenant = tenant.to_string();
            let topic = topic.to_string();
            self.write(&key, Change::Topic { tenant, topic, created_at, generation }).await?;
        }
        Ok(name)
    }

    pub(super) async fn ensure_step(&self, step: Step) -> Result<(), BackendError> {
        if self.catalogue.read().steps.contains(&step) {
            return Ok(());
        }
        let key = format!("step/{}", step.0);
        let _guard = self.lock(&key).await;
        if !self.catalogue.read().steps.contains(&step) {
            self.broker.create_queue(&step.queue()).await?;
            self.write(&key, Change::DelayStep { seconds: step.0 }).await?;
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
        let subscription = match known {
            // Services often declare their subscriptions at each start.
            Some(known) if known.settings == settings => return Ok(()),
            Some(known) => Subscription { settings, ..Subscription::clone(&known) },
            None => self.create_subscription(subscription, settings, start).await?,
        };
        self.write(&subscription_key(&name), subscription.to_change()).await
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
        let topic = self.ensure_topic(subscription.tenant, subscription.topic).await?;
        let others: Vec<bool> =
            self.catalogue.read().subscriptions(&topic).map(|subscription| subscription.queue.takes_backlog).collect();
        if others.len() >= SUBSCRIPTIONS_PER_TOPIC_MAX {
            return Err(
                QueueError::TooMany { what: "subscriptions of a topic", limit: SUBSCRIPTIONS_PER_TOPIC_MAX }.into()
            );
        }
        let takes_backlog = start == TopicPosition::Earliest && !others.contains(&true);
        let generation = self.catalogue.read().next_generation(&Destination::Queue(name.clone()));
        let mut queue = Queue { name, topic: Some(topic), takes_backlog, generation };
        self.broker.plan_queue(&mut queue).await?;
        let subscription =
            Subscription { id: subscription.to_id(), queue, created_at: self.context.clock.now(), settings };
        self.broker.create_queue(&subscription.queue).await?;
        // A new group starts with the oldest message by itself, and one of native consumers keeps its place.
        if start != TopicPosition::Earliest && self.kind().supports(Capability::Seeking) {
            self.broker.seek(&subscription.queue, start).await?;
        }
        Ok(subscription)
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
        let bytes_max = NAME_BYTES_MAX - INTERNAL_BYTES_MAX;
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

    pub(super) async fn remove_subscription(&self, subscription: &Subscription) -> Result<(), BackendError> {
        let Queue { name, generation, .. } = &subscription.queue;
        let _guard = self.lock(name).await;
        self.write(
            &subscription_key(name),
            Change::SubscriptionDeleted { name: name.clone(), generation: *generation },
        )
        .await?;
        self.close_session(name).await;
        let deleted = self.broker.delete_queue(&subscription.queue).await;
        if deleted.is_err() {
            // Otherwise the client's retry would find nothing to delete, and the queue would keep growing.
            let restored = self.write(&subscription_key(name), subscription.to_change()).await;
            basics::ignore_error(restored, "the first error is reported");
        }
        deleted
    }

    pub(super) async fn remove_topic(&self, tenant: &TenantName, topic: &Name) -> Result<(), BackendError> {
        self.wait_until_started().await?;
        let name = names::topic(tenant, topic);
        let generation = self.catalogue.read().topics.get(&name).map(|found| found.generation);
        let generation = generation.ok_or_else(|| QueueError::NoTopic(topic.to_string()))?;
        let subscriptions: Vec<_> = self.catalogue.read().subscriptions(&name).cloned().collect();
        for subscription in subscriptions {
            self.remove_subscription(&subscription).await?;
        }
        let key = topic_key(&name);
        let _guard = self.lock(&key).await;
        // Deleted first here: a publish in between creates it again, while a failure leaves it listed for the retry.
        self.broker.delete_topic(&name).await?;
        self.write(&key, Change::TopicDeleted { name, generation }).await
    }
}

fn topic_key(name: &str) -> String {
    format!("topic/{name}")
}

fn subscription_key(name: &str) -> String {
    format!("subscription/{name}")
}
