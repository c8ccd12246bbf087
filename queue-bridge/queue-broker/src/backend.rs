//! [`QueueBackend`] for a broker: one replica, with its view of the catalogue and of the others, and its sessions.

mod counts;
mod dead_letters;
mod definitions;
mod duplicates;
mod evictions;
mod handover;
mod logs;
mod publishing;
mod sessions;

pub use logs::read_workload;

use crate::broker::{Broker, BrokerContext};
use crate::catalogue::Catalogue;
use crate::limits::PULL_WAIT_MIN;
use crate::losses::Losses;
use crate::names;
use crate::replicas::Replicas;
use crate::session::SessionContext;
use async_trait::async_trait;
use basics::{MemoryBudget, TenantName};
use definitions::Removal;
use parking_lot::{Mutex, RwLock};
use queue_backend::{
    BackendError, BackendKind, Capability, Owner, PullOutcome, QueueBackend, ReplicaAddress, SubscriptionChange,
    TopicChange, Verdicts,
};
use queue_engine::{
    Action, DeadLetter, DeadLetterSelection, Name, NewMessage, Page, PageSize, PullRequest, Receipt, Redriven,
    SettleOutcome, SubscriptionId, SubscriptionRef, SubscriptionView, TopicPosition, TopicView, UnsettledMessage,
};
use service::{Health, ProcessContext, Shutdown, Tasks};
use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::{Notify, oneshot, watch};

/// The settings of one replica.
#[derive(Clone)]
pub struct BrokerSettings {
    /// The address at which the other replicas reach it.
    pub address: ReplicaAddress,
    /// How many unsettled messages of one subscription it fetches.
    pub prefetch: u16,
    /// Whether the readiness of the process depends on the broker.
    pub is_needed: bool,
    /// What it shares with the broker's client.
    pub shared: BrokerContext,
    /// Its user at the broker, if the installation has no name. It then refuses a catalogue that another user has made.
    pub unnamed_user: Option<String>,
}

/// One replica of a queue-bridge whose messages a broker holds. [`QueueBackend::stop`] ends its tasks.
pub struct BrokerBackend {
    this: Weak<BrokerBackend>,
    broker: Arc<dyn Broker>,
    address: ReplicaAddress,
    shared: BrokerContext,
    unnamed_user: Option<String>,
    context: SessionContext,
    health: Option<Health>,
    catalogue: RwLock<Catalogue>,
    /// Records that are being written, by their nonces. Each gets its offset when it is read back.
    awaited: Mutex<HashMap<u64, oneshot::Sender<u64>>>,
    replicas: Mutex<Replicas>,
    startup: watch::Sender<logs::Startup>,
    /// Wakes the announcer before its time.
    announce: Notify,
    /// Wakes the tasks that wait for other replicas.
    heard: Notify,
    sessions: Mutex<HashMap<String, sessions::Claim>>,
    suspended: Mutex<HashMap<String, handover::SuspendedClaim>>,
    counts: Mutex<counts::Counts>,
    recent_ids: Mutex<queue_engine::RecentIds>,
    /// One lock for each name that is being created, changed, deleted or scanned.
    locks: Mutex<HashMap<String, Weak<tokio::sync::Mutex<()>>>>,
    tasks: Tasks,
    /// Comes before `stop`: sessions end, while the logs are still read and written.
    leaving: Shutdown,
    stop: Shutdown,
}

impl BrokerBackend {
    /// Starts a replica. It connects in the background; until then requests wait, and then fail with a retry hint. Must be
    /// called inside a runtime.
    pub fn start(broker: Arc<dyn Broker>, settings: BrokerSettings, context: &ProcessContext) -> Arc<BrokerBackend> {
        let BrokerSettings { address, prefetch, is_needed, shared, unnamed_user } = settings;
        let memory = context.budget.share(context.budget.limit_bytes() / 4);
        let backend = Arc::new_cyclic(|this| BrokerBackend {
            this: this.clone(),
            broker,
            replicas: Mutex::new(Replicas::new(address.id)),
            address,
            shared,
            unnamed_user,
            context: SessionContext { clock: context.clock.clone(), sequences: Arc::default(), memory, prefetch },
            health: is_needed.then(|| context.health.clone()),
            catalogue: RwLock::default(),
            awaited: Mutex::default(),
            startup: watch::Sender::default(),
            announce: Notify::new(),
            heard: Notify::new(),
            sessions: Mutex::default(),
            suspended: Mutex::default(),
            counts: Mutex::default(),
            recent_ids: Mutex::default(),
            locks: Mutex::default(),
            tasks: Tasks::new(),
            leaving: Shutdown::new(),
            stop: Shutdown::new(),
        });
        backend.report_health();
        backend.spawn("reader of the queue's catalogue", backend.clone().follow_catalogue());
        backend.spawn("reader of the queue's replicas", backend.clone().follow_replicas());
        backend.spawn("announcer of the queue-bridge", backend.clone().keep_announcing());
        backend.spawn("supervisor of the queue's sessions", backend.clone().supervise_sessions());
        backend.spawn("counter of the queue's messages", backend.clone().keep_counting());
        backend.spawn("rescuer of the queue's evicted messages", backend.clone().keep_rescuing());
        backend
    }

    /// Tells whether the broker is reachable.
    pub fn is_connected(&self) -> bool {
        self.replicas.lock().is_connected(self.context.clock.monotonic())
    }

    /// How many replicas run, with this one.
    pub fn replica_count(&self) -> usize {
        self.replicas.lock().count()
    }

    /// Messages in the steps of the delay ladder that this replica owns.
    pub fn delayed_count(&self) -> u64 {
        self.counts.lock().delayed
    }

    /// The messages that the broker has removed before they were delivered.
    pub fn losses(&self) -> &Losses {
        &self.shared.losses
    }

    /// Runs a task until it ends or the replica stops.
    fn spawn(&self, name: &'static str, work: impl Future<Output = ()> + Send + 'static) {
        let stop = self.stop.clone();
        self.tasks.spawn(name, async move {
            tokio::select! {
                () = work => {}
                () = stop.requested() => {}
            }
        });
    }

    async fn lock(&self, name: &str) -> tokio::sync::OwnedMutexGuard<()> {
        self.mutex(name).lock_owned().await
    }

    fn mutex(&self, name: &str) -> Arc<tokio::sync::Mutex<()>> {
        let mut locks = self.locks.lock();
        locks.retain(|_, lock| lock.strong_count() > 0);
        let lock = locks.get(name).and_then(Weak::upgrade).unwrap_or_default();
        locks.insert(name.to_owned(), Arc::downgrade(&lock));
        lock
    }

    fn owner_for(&self, queue: &str) -> Owner {
        let claimed_at = match self.sessions.lock().get(queue) {
            Some(claim) => Some(claim.since.0),
            None => self.suspended.lock().get(queue).map(|claim| claim.since.0),
        };
        self.replicas.lock().owner(queue, claimed_at)
    }

    fn catch_up_time(&self) -> Duration {
        self.replicas.lock().catch_up_time(self.context.clock.monotonic())
    }

    fn owns(&self, queue: &str) -> bool {
        matches!(self.owner_for(queue), Owner::Here)
    }
}

#[async_trait]
impl QueueBackend for BrokerBackend {
    fn kind(&self) -> BackendKind {
        self.broker.kind()
    }

    async fn started(&self) -> Result<(), BackendError> {
        let catch_up_time = self.catch_up_time();
        if !catch_up_time.is_zero() {
            tokio::time::sleep(catch_up_time).await;
        }
        self.wait_until_started().await
    }

    async fn publish(
        &self,
        tenant: &TenantName,
        topic: &Name,
        messages: Arc<[NewMessage]>,
    ) -> Result<Verdicts, BackendError> {
        self.store_once(tenant, topic, &messages, |admitted| self.publish_admitted(tenant, topic, admitted)).await
    }

    fn require_subscription(&self, subscription: SubscriptionRef<'_>) -> Result<(), BackendError> {
        self.find(subscription).map(drop)
    }

    async fn pull(
        &self,
        subscription: SubscriptionRef<'_>,
        request: PullRequest,
        _: &MemoryBudget,
    ) -> Result<PullOutcome, BackendError> {
        request.check()?;
        self.lease(subscription, request).await
    }

    fn wait_min(&self) -> Duration {
        PULL_WAIT_MIN
    }

    async fn settle(
        &self,
        subscription: SubscriptionRef<'_>,
        actions: Vec<(Receipt, Action)>,
    ) -> Result<Vec<SettleOutcome>, BackendError> {
        for (_, action) in &actions {
            action.check()?;
        }
        self.settle_in_session(subscription, actions).await
    }

    async fn topics(&self, tenant: &TenantName) -> Result<Vec<TopicView>, BackendError> {
        self.views(|topic| topic.tenant == *tenant).await
    }

    async fn topic(&self, tenant: &TenantName, name: &Name) -> Result<TopicView, BackendError> {
        let mut views = self.views(|topic| topic.tenant == *tenant && topic.name == *name).await?;
        Ok(views.pop().ok_or_else(|| queue_engine::QueueError::NoTopic(name.to_string()))?)
    }

    async fn change_topic(&self, tenant: &TenantName, topic: &Name, _: TopicChange) -> Result<(), BackendError> {
        self.wait_until_started().await?;
        let name = names::topic(tenant, topic);
        if self.catalogue.read().topics.contains_key(&name) {
            return self.broker.create_topic(&name).await;
        }
        self.define_topic(tenant, topic).await
    }

    async fn delete_topic(&self, tenant: &TenantName, topic: &Name) -> Result<(), BackendError> {
        self.remove_topic(tenant, topic, Removal::Delete).await
    }

    async fn forget_topic(&self, tenant: &TenantName, topic: &Name) -> Result<(), BackendError> {
        self.remove_topic(tenant, topic, Removal::Forget).await
    }

    async fn browse(&self, _: &TenantName, _: &Name, _: u64, _: PageSize) -> Result<Page, BackendError> {
        Err(self.kind().unsupported(Capability::Browsing))
    }

    async fn subscription(&self, subscription: SubscriptionRef<'_>) -> Result<SubscriptionView, BackendError> {
        self.count(&*self.find(subscription)?).await
    }

    async fn peek(
        &self,
        subscription: SubscriptionRef<'_>,
        limit: PageSize,
    ) -> Result<Vec<UnsettledMessage>, BackendError> {
        // Starting a session would take the queue from its native consumers.
        let session = self.session(&self.find(subscription)?.queue.name);
        Ok(session.map(|session| session.read(|window, now| window.peek(limit, now))).unwrap_or_default())
    }

    async fn purge(&self, subscription: SubscriptionRef<'_>) -> Result<(), BackendError> {
        let subscription = self.find(subscription)?;
        let _guard = self.lock(&subscription.queue.name).await;
        self.close_session(&subscription.queue.name).await;
        if self.session(&subscription.queue.name).is_some_and(|session| session.closing.is_requested()) {
            return Err(self.kind().unavailable("it has not taken back the messages in flight, so nothing was purged"));
        }
        self.broker.purge(&subscription.queue).await?;
        self.take_leases(&subscription.queue);
        Ok(())
    }

    async fn change_subscription(
        &self,
        subscription: SubscriptionRef<'_>,
        change: SubscriptionChange,
        start: TopicPosition,
    ) -> Result<(), BackendError> {
        self.define_subscription(subscription, change, start).await
    }

    async fn delete_subscription(&self, subscription: SubscriptionRef<'_>) -> Result<(), BackendError> {
        let subscription = self.find(subscription)?;
        self.broker.check_deletion(&subscription.queue).await?;
        self.remove_subscription(&subscription, Removal::Delete).await
    }

    async fn forget_subscription(&self, subscription: SubscriptionRef<'_>) -> Result<(), BackendError> {
        self.remove_subscription(&*self.find(subscription)?, Removal::Forget).await
    }

    async fn seek(&self, subscription: SubscriptionRef<'_>, to: TopicPosition) -> Result<(), BackendError> {
        self.check_position(to)?;
        let subscription = self.find(subscription)?;
        let _guard = self.lock(&subscription.queue.name).await;
        self.close_session(&subscription.queue.name).await;
        self.broker.seek(&subscription.queue, to).await?;
        self.take_leases(&subscription.queue);
        Ok(())
    }

    async fn dead_letters(
        &self,
        subscription: SubscriptionRef<'_>,
        from: u64,
        limit: PageSize,
    ) -> Result<(Vec<DeadLetter>, Option<u64>), BackendError> {
        self.list_dead(&self.find(subscription)?.queue, from, limit).await
    }

    async fn redrive(
        &self,
        subscription: SubscriptionRef<'_>,
        selection: DeadLetterSelection,
    ) -> Result<Redriven, BackendError> {
        self.take_dead(&self.find(subscription)?.queue, &selection, dead_letters::Fate::Redrive).await
    }

    async fn delete_dead(
        &self,
        subscription: SubscriptionRef<'_>,
        selection: DeadLetterSelection,
    ) -> Result<usize, BackendError> {
        let deleted = self.take_dead(&self.find(subscription)?.queue, &selection, dead_letters::Fate::Delete).await?;
        Ok(deleted.count)
    }

    fn noted_subscriptions(&self) -> Vec<(SubscriptionId, String)> {
        let noted = self
            .owned_subscriptions()
            .into_iter()
            .filter(|owned_subscription| !owned_subscription.settings.note.is_empty());
        noted.map(|subscription| (subscription.id.clone(), subscription.settings.note.clone())).collect()
    }

    fn snapshot(&self) -> Vec<TopicView> {
        self.last_views()
    }

    fn owner(&self, subscription: SubscriptionRef<'_>) -> Owner {
        self.owner_for(&names::queue(subscription))
    }

    fn report_unreachable(&self, replica: u64) {
        self.replicas.lock().report_unreachable(replica, self.context.clock.monotonic());
    }

    async fn stop(&self, within: Duration) -> Vec<&'static str> {
        // Sessions send their last acknowledgements and end before the others are told to take over.
        let end = tokio::time::Instant::now() + within * 3 / 4;
        self.leaving.request();
        basics::ignore_error(
            tokio::time::timeout(within / 5, self.finish_renewals()).await,
            "the next owner renews them",
        );
        for claim in self.sessions.lock().values() {
            claim.session.closing.request();
        }
        self.hand_over_leases(within / 2).await;
        self.stop.request();
        let late = self.tasks.join(end - tokio::time::Instant::now()).await;
        let leaving = async {
            basics::ignore_error(self.announce_once().await, "the others notice the silence");
            self.broker.close().await;
        };
        basics::ignore_error(tokio::time::timeout(within / 4, leaving).await, "the others notice the silence");
        late
    }
}
