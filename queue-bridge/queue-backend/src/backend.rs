//! The trait that every backend implements.

use crate::capabilities::{BackendKind, Capability};
use crate::error::BackendError;
use async_trait::async_trait;
use basics::{MemoryBudget, TenantName};
use queue_engine::{
    Action, DeadLetter, DeadLetterSelection, Delivery, Name, NewMessage, Page, PageSize, PublishOutcome, PullRequest,
    Receipt, Redriven, SettleOutcome, SubscriptionId, SubscriptionRef, SubscriptionSettings, SubscriptionView,
    TopicPosition, TopicSettings, TopicView, UnsettledMessage,
};
use service::Secret;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;

/// The outcome for each message of a publish, in order.
pub type Verdicts = Vec<Result<PublishOutcome, BackendError>>;
/// Edits the settings of a topic.
pub type TopicChange = Box<dyn FnOnce(&mut TopicSettings) + Send>;
/// Edits the settings of a subscription.
pub type SubscriptionChange = Box<dyn FnOnce(&mut SubscriptionSettings) + Send>;

/// The result of a pull that does not wait.
pub enum PullOutcome {
    /// At least one message, leased to the caller.
    Found(Vec<Delivery>),
    /// No message is available.
    Nothing {
        /// Gets a permit when there may be one.
        ready: Arc<Notify>,
        /// The time after which to pull again even without a permit.
        next_due: Option<Duration>,
    },
}

/// The replica that serves a subscription.
#[derive(Debug, Clone)]
pub enum Owner {
    /// This process.
    Here,
    /// Another one, to which requests are forwarded.
    Replica(Arc<ReplicaAddress>),
}

/// How a replica is called by the others.
#[derive(Debug, Clone)]
pub struct ReplicaAddress {
    /// A random number, drawn at each start.
    pub id: u64,
    /// The host and port of its listener for replicas.
    pub authority: String,
    /// The self-signed certificate of that listener, in PEM.
    pub certificate: String,
    /// The bearer token that the listener requires.
    pub token: Secret<String>,
}

/// A system that holds topics, subscriptions and messages.
///
/// Every call on a subscription must be made at its [`QueueBackend::owner`]. A future may be dropped at any point: the
/// operation then takes effect or does not, and no message is lost.
#[async_trait]
pub trait QueueBackend: Send + Sync {
    /// Which backend this is.
    fn kind(&self) -> BackendKind;

    /// Waits until the backend knows its topics and replicas. Calls on subscriptions must follow it.
    async fn started(&self) -> Result<(), BackendError> {
        Ok(())
    }

    /// Publishes messages to a topic, which is created if it is missing and the settings allow that. An invalid message is refused alone.
    async fn publish(
        &self,
        tenant: &TenantName,
        topic: &Name,
        messages: Arc<[NewMessage]>,
    ) -> Result<Verdicts, BackendError>;

    /// Fails with the error for its topic or for itself, unless a subscription exists.
    fn require_subscription(&self, subscription: SubscriptionRef<'_>) -> Result<(), BackendError>;

    /// Leases the messages that are available now. `memory` is charged for what has to be read first.
    async fn pull(
        &self,
        subscription: SubscriptionRef<'_>,
        request: PullRequest,
        memory: &MemoryBudget,
    ) -> Result<PullOutcome, BackendError>;

    /// How long a pull has to wait so that it does not miss a message whose publish has just been confirmed.
    fn wait_min(&self) -> Duration {
        Duration::ZERO
    }

    /// Settles messages, and returns one result for each receipt.
    async fn settle(
        &self,
        subscription: SubscriptionRef<'_>,
        actions: Vec<(Receipt, Action)>,
    ) -> Result<Vec<SettleOutcome>, BackendError>;

    /// The topics of a tenant. Only the owner of a subscription knows its counts; elsewhere they are 0.
    async fn topics(&self, tenant: &TenantName) -> Result<Vec<TopicView>, BackendError>;

    /// One topic, as in [`QueueBackend::topics`].
    async fn topic(&self, tenant: &TenantName, topic: &Name) -> Result<TopicView, BackendError>;

    /// Changes the settings of a topic, which is created if it is missing. The caller refuses settings that the backend does
    /// not support, here and for subscriptions.
    async fn change_topic(&self, tenant: &TenantName, topic: &Name, change: TopicChange) -> Result<(), BackendError>;

    /// Deletes a topic with its messages and subscriptions.
    async fn delete_topic(&self, tenant: &TenantName, topic: &Name) -> Result<(), BackendError>;

    /// Deletes a topic's subscriptions and stops listing it. The broker keeps the topic for its other users.
    async fn forget_topic(&self, _tenant: &TenantName, _topic: &Name) -> Result<(), BackendError> {
        Err(self.kind().unsupported(Capability::Forgetting))
    }

    /// Reads a topic from the sequence `from` on, without consuming it.
    async fn browse(&self, tenant: &TenantName, topic: &Name, from: u64, limit: PageSize)
    -> Result<Page, BackendError>;

    /// One subscription.
    async fn subscription(&self, subscription: SubscriptionRef<'_>) -> Result<SubscriptionView, BackendError>;

    /// The oldest unsettled messages of a subscription, as far as [`Capability::Peeking`] goes. None is
    /// leased.
    async fn peek(
        &self,
        subscription: SubscriptionRef<'_>,
        limit: PageSize,
    ) -> Result<Vec<UnsettledMessage>, BackendError>;

    /// Drops the unsettled messages of a subscription, which ends its leases. Dead letters stay.
    async fn purge(&self, subscription: SubscriptionRef<'_>) -> Result<(), BackendError>;

    /// Changes the settings of a subscription. A missing one is created with its topic, and begins at `start`.
    async fn change_subscription(
        &self,
        subscription: SubscriptionRef<'_>,
        change: SubscriptionChange,
        start: TopicPosition,
    ) -> Result<(), BackendError>;

    /// Deletes a subscription with its dead letters.
    async fn delete_subscription(&self, subscription: SubscriptionRef<'_>) -> Result<(), BackendError>;

    /// Stops serving a subscription. The broker keeps its queue or group, and its dead letters.
    async fn forget_subscription(&self, _subscription: SubscriptionRef<'_>) -> Result<(), BackendError> {
        Err(self.kind().unsupported(Capability::Forgetting))
    }

    /// Moves a subscription, which ends its leases. Dead letters stay.
    async fn seek(&self, subscription: SubscriptionRef<'_>, to: TopicPosition) -> Result<(), BackendError>;

    /// Dead letters from the sequence `from` on, and the `from` of the next page if there is one.
    async fn dead_letters(
        &self,
        subscription: SubscriptionRef<'_>,
        from: u64,
        limit: PageSize,
    ) -> Result<(Vec<DeadLetter>, Option<u64>), BackendError>;

    /// Returns dead letters to their subscription, without their attempts and their expiry.
    async fn redrive(
        &self,
        subscription: SubscriptionRef<'_>,
        selection: DeadLetterSelection,
    ) -> Result<Redriven, BackendError>;

    /// Deletes dead letters, and returns how many.
    async fn delete_dead(
        &self,
        subscription: SubscriptionRef<'_>,
        selection: DeadLetterSelection,
    ) -> Result<usize, BackendError>;

    /// The subscriptions of this replica that have a note in their settings, each with the note. May block.
    fn noted_subscriptions(&self) -> Vec<(SubscriptionId, String)>;

    /// The topics of all tenants for metrics, with only the subscriptions that this replica owns. May block, but never
    /// waits for the network: counts from a broker are some seconds old.
    fn snapshot(&self) -> Vec<TopicView>;

    /// The replica that serves a subscription, whether or not it exists.
    fn owner(&self, _of: SubscriptionRef<'_>) -> Owner {
        Owner::Here
    }

    /// Reports that a replica accepts no connection, so that its subscriptions move sooner.
    fn report_unreachable(&self, _replica: u64) {}

    /// Stops, and returns the names of the tasks that missed the deadline.
    async fn stop(&self, within: Duration) -> Vec<&'static str>;
}
