//! [`QueueBackend`] for the embedded queue.

use crate::EmbeddedQueue;
use crate::durable::{blocking, callback, durable, durable_off_loop};
use crate::limits::INLINE_RECEIPTS_MAX;
use async_trait::async_trait;
use basics::{MemoryBudget, TenantName};
use queue_backend::limits::INLINE_BYTES_MAX;
use queue_backend::{BackendError, BackendKind, PullOutcome, QueueBackend, SubscriptionChange, TopicChange, Verdicts};
use queue_engine::{
    Action, DeadLetter, DeadLetterSelection, Name, NewMessage, Page, PageSize, PullBatch, PullRequest, QueueError,
    Receipt, Redriven, SettleOutcome, SubscriptionId, SubscriptionRef, SubscriptionView, TopicPosition, TopicView,
    UnsettledMessage,
};
use service::BodyLimits;
use std::sync::Arc;
use std::time::Duration;

/// What encoding a message costs beyond its payload and headers, counted in bytes.
const MESSAGE_BYTES: usize = 256;
/// The same for a header.
const HEADER_BYTES: usize = 64;

fn encoding_work(message: &NewMessage) -> u64 {
    let headers = message.headers.iter().map(|(name, value)| HEADER_BYTES + name.len() + value.bytes().len());
    (MESSAGE_BYTES + message.payload.len() + headers.sum::<usize>()) as u64
}

#[async_trait]
impl QueueBackend for EmbeddedQueue {
    fn kind(&self) -> BackendKind {
        BackendKind::Embedded
    }

    async fn publish(
        &self,
        tenant: &TenantName,
        topic: &Name,
        messages: Arc<[NewMessage]>,
    ) -> Result<Verdicts, BackendError> {
        self.require_usable(tenant, topic)?;
        let (done, waiting) = callback();
        if messages.iter().map(encoding_work).sum::<u64>() <= INLINE_BYTES_MAX {
            self.engine.publish(tenant, topic, &messages, done)?;
        } else {
            let engine = self.engine.clone();
            let tenant = tenant.clone();
            let topic = topic.clone();
            blocking(move || engine.publish(&tenant, &topic, &messages, done)).await?;
        }
        Ok(waiting.await?.into_iter().map(|verdict| verdict.map_err(BackendError::Queue)).collect())
    }

    fn require_subscription(&self, subscription: SubscriptionRef<'_>) -> Result<(), BackendError> {
        Ok(self.engine.subscription_number(subscription).map(drop)?)
    }

    async fn pull(
        &self,
        subscription: SubscriptionRef<'_>,
        request: PullRequest,
        memory: &MemoryBudget,
    ) -> Result<PullOutcome, BackendError> {
        let subscription = self.engine.subscription_number(subscription)?;
        // Made before pulling, so that a wake-up in between leaves a permit.
        let ready = self.waiters.get(subscription.0);
        // Skipping many messages moves to a blocking thread.
        let mut is_long = false;
        // Covers what was read from the disk until the lease is durable.
        let mut read = None;
        loop {
            let (done, waiting) = callback();
            let engine = self.engine.clone();
            let pull = move || engine.pull(subscription, request, done);
            match if is_long { blocking(pull).await? } else { pull()? } {
                PullBatch::Messages(deliveries) => {
                    // There may be more messages for the next waiting pull.
                    ready.notify_one();
                    return match waiting.await {
                        Ok(()) => Ok(PullOutcome::Found(deliveries)),
                        Err(BackendError::WriteLate) => Err(BackendError::LeaseLate),
                        Err(error) => Err(error),
                    };
                }
                PullBatch::Nothing { next_due } => return Ok(PullOutcome::Nothing { ready, next_due }),
                PullBatch::Unread(group) => {
                    drop(read.take());
                    let bytes_max = group.bytes().min(memory.limit_bytes() / 2);
                    read = Some(BodyLimits { budget: memory.clone(), bytes_max }.reserve(bytes_max).await?);
                    let engine = self.engine.clone();
                    blocking(move || engine.read(&group)).await?;
                }
                PullBatch::Again => is_long = true,
            }
        }
    }

    async fn settle(
        &self,
        subscription: SubscriptionRef<'_>,
        actions: Vec<(Receipt, Action)>,
    ) -> Result<Vec<SettleOutcome>, BackendError> {
        if actions.len() <= INLINE_RECEIPTS_MAX {
            return durable(|done| self.engine.settle(subscription, actions, done)).await;
        }
        let engine = self.engine.clone();
        let of = subscription.to_id();
        durable_off_loop(move |done| engine.settle(of.as_ref(), actions, done)).await
    }

    async fn topics(&self, tenant: &TenantName) -> Result<Vec<TopicView>, BackendError> {
        let engine = self.engine.clone();
        let tenant = tenant.clone();
        blocking(move || Ok(engine.topics(Some(&tenant)))).await
    }

    async fn topic(&self, tenant: &TenantName, topic: &Name) -> Result<TopicView, BackendError> {
        let engine = self.engine.clone();
        let tenant = tenant.clone();
        let topic = topic.clone();
        blocking(move || engine.topic(&tenant, &topic)).await
    }

    async fn change_topic(&self, tenant: &TenantName, topic: &Name, change: TopicChange) -> Result<(), BackendError> {
        durable(|done| self.engine.change_topic(tenant, topic, change, done)).await
    }

    async fn delete_topic(&self, tenant: &TenantName, topic: &Name) -> Result<(), BackendError> {
        durable(|done| self.engine.delete_topic(tenant, topic, done)).await
    }

    async fn browse(
        &self,
        tenant: &TenantName,
        topic: &Name,
        from: u64,
        limit: PageSize,
    ) -> Result<Page, BackendError> {
        let engine = self.engine.clone();
        let tenant = tenant.clone();
        let topic = topic.clone();
        blocking(move || engine.browse(&tenant, &topic, from, limit)).await
    }

    async fn subscription(&self, subscription: SubscriptionRef<'_>) -> Result<SubscriptionView, BackendError> {
        let engine = self.engine.clone();
        let of = subscription.to_id();
        blocking(move || engine.subscription(of.as_ref())).await
    }

    async fn peek(
        &self,
        subscription: SubscriptionRef<'_>,
        limit: PageSize,
    ) -> Result<Vec<UnsettledMessage>, BackendError> {
        let engine = self.engine.clone();
        let of = subscription.to_id();
        blocking(move || engine.peek(of.as_ref(), limit)).await
    }

    async fn purge(&self, subscription: SubscriptionRef<'_>) -> Result<(), BackendError> {
        self.seek(subscription, TopicPosition::Latest).await
    }

    async fn change_subscription(
        &self,
        subscription: SubscriptionRef<'_>,
        change: SubscriptionChange,
        start: TopicPosition,
    ) -> Result<(), BackendError> {
        self.require_usable(subscription.tenant, subscription.topic)?;
        let next = match self.sequence(subscription, start).await {
            // The topic is created with the subscription, and has no messages yet.
            Err(BackendError::Queue(QueueError::NoTopic(_))) => 1,
            found => found?,
        };
        durable(|done| self.engine.change_subscription(subscription, change, next, done)).await
    }

    async fn delete_subscription(&self, subscription: SubscriptionRef<'_>) -> Result<(), BackendError> {
        durable(|done| self.engine.delete_subscription(subscription, done)).await
    }

    async fn seek(&self, subscription: SubscriptionRef<'_>, to: TopicPosition) -> Result<(), BackendError> {
        let next = self.sequence(subscription, to).await?;
        durable(|done| self.engine.seek(subscription, next, done)).await
    }

    async fn dead_letters(
        &self,
        subscription: SubscriptionRef<'_>,
        from: u64,
        limit: PageSize,
    ) -> Result<(Vec<DeadLetter>, Option<u64>), BackendError> {
        let engine = self.engine.clone();
        let of = subscription.to_id();
        blocking(move || engine.dead_letters(of.as_ref(), from, limit)).await
    }

    async fn redrive(
        &self,
        subscription: SubscriptionRef<'_>,
        selection: DeadLetterSelection,
    ) -> Result<Redriven, BackendError> {
        let engine = self.engine.clone();
        let of = subscription.to_id();
        durable_off_loop(move |done| engine.redrive(of.as_ref(), &selection, done)).await
    }

    async fn delete_dead(
        &self,
        subscription: SubscriptionRef<'_>,
        selection: DeadLetterSelection,
    ) -> Result<usize, BackendError> {
        let engine = self.engine.clone();
        let of = subscription.to_id();
        durable_off_loop(move |done| engine.delete_dead(of.as_ref(), &selection, done)).await
    }

    fn noted_subscriptions(&self) -> Vec<(SubscriptionId, String)> {
        self.engine.noted_subscriptions()
    }

    fn snapshot(&self) -> Vec<TopicView> {
        self.engine.topics(None)
    }

    async fn stop(&self, within: Duration) -> Vec<&'static str> {
        let Some((threads, _lock)) = self.running.lock().take() else { return Vec::new() };
        threads.stop(within).await
    }
}

impl EmbeddedQueue {
    /// Fails if a topic is missing, and may not be created by using it.
    fn require_usable(&self, tenant: &TenantName, topic: &Name) -> Result<(), BackendError> {
        if self.creates_on_use || self.engine.has_topic(tenant, topic) {
            return Ok(());
        }
        Err(BackendError::NotCreated(QueueError::NoTopic(topic.to_string())))
    }

    async fn sequence(&self, subscription: SubscriptionRef<'_>, position: TopicPosition) -> Result<u64, BackendError> {
        let engine = self.engine.clone();
        let of = subscription.to_id();
        blocking(move || engine.sequence(&of.tenant, &of.topic, position)).await
    }
}
