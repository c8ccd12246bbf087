//! A replica with the subscription `billing` of the topic `orders`, called as the API calls it.

use super::simulated_broker::SimulatedBroker;
use crate::{BrokerBackend, BrokerContext, BrokerSettings, Installation, Losses};
use basics::{Clock, MIB, MemoryBudget, OsDisk, TenantName, Timestamp};
use queue_backend::{BackendError, Pull, QueueBackend, ReplicaAddress};
use queue_engine::{Action, DeadReason, Delivery, Name, NewMessage, PageSize, PullRequest, SettleOutcome};
use queue_engine::{SubscriptionRef, SubscriptionSettings, TopicPosition};
use service::auth::Auth;
use service::{ConnectionPlan, Connections, Guard, Health, ProcessContext, Registry, Secret, Server, Shutdown};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The name of the subscription at the broker.
pub(super) const QUEUE: &str = "orders.billing";
pub(super) const MEMORY_BYTES: u64 = 8 * MIB;
pub(super) const EVERYTHING: PageSize = PageSize { messages: 1_000, bytes: u64::MAX };
/// Up to 100 messages, with the subscription's lease.
pub(super) const REQUEST: PullRequest = PullRequest { messages_max: 100, bytes_max: u64::MAX, lease: None };

/// Follows the paused clock of tokio.
struct PausedClock(Instant);

impl Clock for PausedClock {
    fn now(&self) -> Timestamp {
        Timestamp::from_seconds(1_800_000_000).saturating_add(self.monotonic())
    }

    fn monotonic(&self) -> Duration {
        self.0.elapsed()
    }
}

pub(super) struct Replica {
    pub(super) broker: SimulatedBroker,
    pub(super) backend: Arc<BrokerBackend>,
    pub(super) context: ProcessContext,
    pub(super) tenant: TenantName,
    pub(super) topic: Name,
    subscription: Name,
}

impl Replica {
    /// Starts the only replica of a new broker, and creates the subscription.
    pub(super) async fn start(settings: SubscriptionSettings) -> Replica {
        let replica = Replica::connect(SimulatedBroker::default(), context(), 1).await;
        replica.subscribe(settings).await;
        replica
    }

    /// Starts a further replica of the same broker.
    pub(super) async fn start_another(&self, id: u64) -> Replica {
        Replica::connect(self.broker.clone(), self.context.clone(), id).await
    }

    async fn connect(broker: SimulatedBroker, context: ProcessContext, id: u64) -> Replica {
        let token = Secret::new(String::new());
        let address = ReplicaAddress { id, authority: String::new(), certificate: String::new(), token };
        let losses = Losses::new(context.clock.clone());
        let shared = BrokerContext { installation: Installation::default(), creates_on_use: true, losses };
        let settings = BrokerSettings { address, prefetch: 100, is_needed: true, shared, unnamed_user: None };
        let backend = BrokerBackend::start(Arc::new(broker.clone()), settings, &context);
        backend.started().await.unwrap();
        Replica {
            broker,
            backend,
            context,
            tenant: TenantName::default_tenant(),
            topic: "orders".parse().unwrap(),
            subscription: "billing".parse().unwrap(),
        }
    }

    /// The same replica, called with other names.
    pub(super) fn with_names(&self, topic: &str, subscription: &str) -> Replica {
        Replica {
            broker: self.broker.clone(),
            backend: self.backend.clone(),
            context: self.context.clone(),
            tenant: self.tenant.clone(),
            topic: topic.parse().unwrap(),
            subscription: subscription.parse().unwrap(),
        }
    }

    pub(super) fn subscription(&self) -> SubscriptionRef<'_> {
        SubscriptionRef { tenant: &self.tenant, topic: &self.topic, subscription: &self.subscription }
    }

    pub(super) fn now(&self) -> Timestamp {
        self.context.clock.now()
    }

    /// Creates or changes the subscription.
    pub(super) async fn subscribe(&self, settings: SubscriptionSettings) {
        let change = Box::new(|current: &mut SubscriptionSettings| *current = settings);
        self.backend.change_subscription(self.subscription(), change, TopicPosition::Earliest).await.unwrap();
    }

    pub(super) async fn try_publish(&self, message: NewMessage) -> Result<(), BackendError> {
        let mut verdicts = self.backend.publish(&self.tenant, &self.topic, Arc::new([message])).await?;
        verdicts.remove(0).map(drop)
    }

    pub(super) async fn publish(&self, ids: &[&str]) {
        for id in ids {
            self.try_publish(message(id)).await.unwrap();
        }
    }

    /// Waits up to `wait` for messages.
    pub(super) async fn try_pull(&self, request: PullRequest, wait: Duration) -> Result<Vec<Delivery>, BackendError> {
        let stop = Shutdown::new();
        let memory = &self.context.budget;
        Pull { backend: &*self.backend, of: self.subscription(), request, memory, stop: &stop }.within(wait).await
    }

    /// Waits up to a second for messages, and checks their ids.
    pub(super) async fn pull(&self, expected_ids: &[&str]) -> Vec<Delivery> {
        let deliveries = self.try_pull(REQUEST, Duration::from_secs(1)).await.unwrap();
        assert_eq!(ids(&deliveries), expected_ids);
        deliveries
    }

    pub(super) async fn try_settle(&self, actions: &[(&Delivery, Action)]) -> Result<Vec<SettleOutcome>, BackendError> {
        let actions = actions.iter().map(|(delivery, action)| (delivery.receipt, action.clone())).collect();
        self.backend.settle(self.subscription(), actions).await
    }

    pub(super) async fn settle(&self, delivery: &Delivery, action: Action) -> SettleOutcome {
        self.try_settle(&[(delivery, action)]).await.unwrap().remove(0)
    }

    pub(super) async fn dead_letter_ids(&self) -> Vec<String> {
        let (letters, _) = self.backend.dead_letters(self.subscription(), 0, EVERYTHING).await.unwrap();
        letters.iter().map(|letter| letter.message.id().to_owned()).collect()
    }

    pub(super) async fn stop(&self) {
        let late_tasks = self.backend.stop(Duration::from_secs(10)).await;
        assert!(late_tasks.is_empty(), "{late_tasks:?}");
    }
}

pub(super) fn message(id: &str) -> NewMessage {
    NewMessage {
        id: id.to_owned(),
        is_id_idempotent: false,
        ordering_key: None,
        content_type: String::new(),
        headers: Vec::new(),
        payload: id.as_bytes().to_vec().into(),
        not_before: None,
        expires_at: None,
    }
}

pub(super) fn ids(deliveries: &[Delivery]) -> Vec<&str> {
    deliveries.iter().map(|delivery| delivery.message.id()).collect()
}

pub(super) fn nack(delay_seconds: u64) -> Action {
    Action::Nack { delay: Some(Duration::from_secs(delay_seconds)), error: "failed".to_owned() }
}

pub(super) fn reject() -> Action {
    Action::Reject { error: "invalid".to_owned(), reason: DeadReason::Rejected }
}

/// Lets time pass on the paused clock, while the replica's tasks run.
pub(super) async fn wait(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

fn context() -> ProcessContext {
    let budget = MemoryBudget::new(MEMORY_BYTES);
    let registry = Registry::new();
    let plan = ConnectionPlan { per_port: 1, page: 1, cache_clients: 1 };
    ProcessContext {
        disk: Arc::new(OsDisk),
        clock: Arc::new(PausedClock(Instant::now())),
        server: Server::within(&budget, &plan, &registry),
        cache_clients: Connections::new(1, 1),
        budget,
        salt_seed: 7,
        data_dir: "unused".into(),
        auth: Arc::new(Auth::new(None, Vec::new())),
        guard: Guard::default(),
        tls: None,
        health: Health::new(),
        registry,
    }
}
