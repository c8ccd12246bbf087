//! The spool: publishes go to a local queue first, and from there to the broker, so that they succeed while it is down.
//!
//! Each tenant has one topic in the local queue. A message there has its envelope, its topic and its ordering key in headers,
//! so the local queue neither delays nor blocks it.
//!
//! Always true: a tenant's messages reach the broker in order, except around a failure, and leave the spool only after the
//! broker's confirm.

use crate::backend::BrokerBackend;
use crate::broker::OutgoingMessage;
use crate::envelope::Envelope;
use crate::limits::{BATCH_MESSAGES, RETRY_PAUSE};
use basics::{MemoryBudget, TenantName, error_chain};
use parking_lot::Mutex;
use queue_backend::limits::{PULL_BYTES_MAX, WAIT_MAX};
use queue_backend::{BackendError, Pull, QueueBackend, Verdicts};
use queue_embedded::EmbeddedQueue;
use queue_engine::{
    Action, DeadLetterSelection, DeadReason, Delivery, HeaderValue, Name, NewMessage, PublishOutcome, PullRequest,
    SubscriptionRef, SubscriptionSettings, TopicPosition,
};
use service::{ProcessContext, Shutdown, Tasks};
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// The name of the local topic, and of its subscription.
pub const SPOOL: &str = "outrigger-spool";
const TOPIC: &str = "outrigger-spool-topic";
const ORDERING_KEY: &str = "outrigger-spool-key";
/// Longer than forwarding one batch may take.
const LEASE: Duration = Duration::from_secs(3_600);

/// Ten years: a message that the broker refuses has no other place.
const REFUSED_KEPT_FOR: Duration = Duration::from_hours(10 * 365 * 24);

/// A local queue in front of a broker.
pub struct Spool {
    local: Arc<EmbeddedQueue>,
    remote: Arc<BrokerBackend>,
    name: Name,
    memory: MemoryBudget,
    /// The tenants that have a task which forwards their messages.
    tenants: Mutex<HashSet<TenantName>>,
    /// Becomes true once the broker has the declared subscriptions, which would miss earlier messages.
    is_declared: watch::Receiver<bool>,
    tasks: Tasks,
    stop: Shutdown,
}

impl Spool {
    /// Starts forwarding what the local queue holds from earlier runs. Must be called inside a runtime.
    pub fn start(
        local: Arc<EmbeddedQueue>,
        remote: Arc<BrokerBackend>,
        is_declared: watch::Receiver<bool>,
        context: &ProcessContext,
    ) -> Arc<Spool> {
        let spool = Arc::new(Spool {
            local,
            remote,
            name: SPOOL.parse().expect("it is a valid name"),
            memory: context.budget.clone(),
            tenants: Mutex::default(),
            is_declared,
            tasks: Tasks::new(),
            stop: Shutdown::new(),
        });
        let topics = spool.local.snapshot().into_iter().filter(|topic| topic.name == spool.name);
        for topic in topics {
            spool.ensure_forwarded(&topic.tenant);
        }
        spool
    }

    /// Stores messages on the local disk, for [`QueueBackend::publish`] at the broker later.
    ///
    /// # Errors
    /// Those of a publish to the embedded queue.
    pub async fn publish(
        self: &Arc<Self>,
        tenant: &TenantName,
        topic: &Name,
        messages: &[NewMessage],
    ) -> Result<Verdicts, BackendError> {
        self.remote.store_once(tenant, topic, messages, |admitted| self.keep(tenant, topic, admitted)).await
    }

    /// Writes admitted messages to the local disk.
    async fn keep(
        self: &Arc<Self>,
        tenant: &TenantName,
        topic: &Name,
        admitted: Vec<Result<OutgoingMessage<'_>, BackendError>>,
    ) -> Result<Verdicts, BackendError> {
        let mut wrapped = Vec::with_capacity(admitted.len());
        let mut keep = |outgoing: OutgoingMessage<'_>| {
            wrapped.push(wrap(&outgoing, topic));
            PublishOutcome { sequence: outgoing.envelope.sequence, is_duplicate: false }
        };
        let mut verdicts: Verdicts = admitted.into_iter().map(|outgoing| outgoing.map(&mut keep)).collect();
        self.ensure_forwarded(tenant);
        let stored = self.local.publish(tenant, &self.name, wrapped.into()).await?;
        for (verdict, stored) in verdicts.iter_mut().filter(|verdict| verdict.is_ok()).zip(stored) {
            if let Err(error) = stored {
                *verdict = Err(error);
            }
        }
        Ok(verdicts)
    }

    /// Messages that wait for the broker, and those that it has refused for good. May block.
    pub fn waiting_and_refused(&self) -> (u64, u64) {
        let topics = self.local.snapshot().into_iter().filter(|topic| topic.name == self.name);
        let views = topics.flat_map(|topic| topic.subscriptions);
        views.fold((0, 0), |(waiting, refused), view| (waiting + view.depth, refused + view.dead))
    }

    /// Stops forwarding, and returns the names of the tasks that missed the deadline. What is left is sent after the next start.
    pub async fn stop(&self, within: Duration) -> Vec<&'static str> {
        self.stop.request();
        self.tasks.join(within).await
    }

    fn ensure_forwarded(self: &Arc<Self>, tenant: &TenantName) {
        if self.tenants.lock().insert(tenant.clone()) {
            self.tasks.spawn("forwarder of the queue's spool", self.clone().keep_forwarding(tenant.clone()));
        }
    }

    async fn keep_forwarding(self: Arc<Self>, tenant: TenantName) {
        let of = SubscriptionRef { tenant: &tenant, topic: &self.name, subscription: &self.name };
        let mut is_declared = self.is_declared.clone();
        tokio::select! {
            Ok(_) = is_declared.wait_for(|is_declared| *is_declared) => {}
            () = self.stop.requested() => return,
        }
        let mut is_new = true;
        while !self.stop.is_requested() {
            let Err(error) = self.forward(of, &mut is_new).await else { continue };
            let tenant = tenant.as_str();
            let error = error_chain(&error);
            tracing::warn!(tenant, error = error.as_str(), "messages wait in the spool until the broker accepts them");
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Forwards until shutdown or a failure.
    async fn forward(&self, of: SubscriptionRef<'_>, is_new: &mut bool) -> Result<(), BackendError> {
        if *is_new {
            self.local.change_topic(of.tenant, of.topic, Box::new(|topic| topic.retention = Duration::ZERO)).await?;
            self.local.change_subscription(of, Box::new(keep_refused), TopicPosition::Earliest).await?;
            // The operator may have raised the limit that they exceeded.
            self.local.redrive(of, DeadLetterSelection::All).await?;
            *is_new = false;
        }
        self.local.take_back(of).await?;
        let request =
            PullRequest { messages_max: BATCH_MESSAGES.into(), bytes_max: PULL_BYTES_MAX, lease: Some(LEASE) };
        let pull = Pull { backend: self.local.as_ref(), of, request, memory: &self.memory, stop: &self.stop };
        while !self.stop.is_requested() {
            let deliveries = pull.within(WAIT_MAX).await?;
            for run in deliveries.chunk_by(|left, right| left.message.header(TOPIC) == right.message.header(TOPIC)) {
                self.forward_run(of, run).await?;
            }
        }
        Ok(())
    }

    /// Forwards messages of one topic.
    async fn forward_run(&self, subscription: SubscriptionRef<'_>, run: &[Delivery]) -> Result<(), BackendError> {
        let topic = run.first().and_then(|first| first.message.header(TOPIC)).unwrap_or_default();
        let messages: Vec<(NewMessage, Envelope)> = run.iter().map(unwrap).collect();
        let admitted =
            messages.iter().map(|(message, envelope)| Ok(OutgoingMessage { message, envelope: envelope.clone() }));
        let published = match topic.parse::<Name>() {
            Ok(topic) => self.remote.publish_admitted(subscription.tenant, &topic, admitted.collect()).await,
            Err(error) => Err(error.into()),
        };
        let outcomes: Vec<Result<(), &BackendError>> = match &published {
            Ok(verdicts) => verdicts.iter().map(|verdict| verdict.as_ref().map(drop)).collect(),
            Err(error) => vec![Err(error); run.len()],
        };
        let mut actions = Vec::with_capacity(run.len());
        let mut failure = Ok(());
        for (delivery, outcome) in run.iter().zip(outcomes) {
            match outcome {
                Ok(()) => actions.push((delivery.receipt, Action::Ack)),
                // It stays leased, and is taken back with the messages after it.
                Err(error) if is_temporary(error) => failure = Err(error.repeated(self.remote.kind())),
                Err(error) => {
                    let id = delivery.message.id();
                    let error = error.to_string();
                    tracing::error!(
                        topic,
                        id,
                        error = error.as_str(),
                        "a spooled message was refused, and is tried again at the next start"
                    );
                    actions.push((delivery.receipt, Action::Reject { error, reason: DeadReason::Refused }));
                }
            }
        }
        self.local.settle(subscription, actions).await?;
        failure
    }
}

/// Whether a message should stay in the spool after this error.
fn is_temporary(error: &BackendError) -> bool {
    error.class().is_retryable() && error.code() != "too_many"
}

/// Keeps refused messages as dead letters, without a size limit.
fn keep_refused(settings: &mut SubscriptionSettings) {
    settings.dead_kept_for = REFUSED_KEPT_FOR;
    settings.dead_bytes_max = u64::MAX;
}

fn wrap(outgoing: &OutgoingMessage<'_>, topic: &Name) -> NewMessage {
    let mut message =
        NewMessage { is_id_idempotent: false, not_before: None, expires_at: None, ..outgoing.message.clone() };
    message.headers.retain(|(name, _)| !is_reserved_header(name));
    let key = message.ordering_key.take().map(|key| (ORDERING_KEY, key));
    let internal = outgoing.envelope.headers().chain([(TOPIC, topic.to_string())]).chain(key);
    message.headers.extend(internal.map(|(name, text)| (name.to_owned(), HeaderValue::Text(text))));
    message
}

/// Whether the envelope or the spool uses this header.
fn is_reserved_header(name: &str) -> bool {
    Envelope::is_own_header(name) || name.to_ascii_lowercase().starts_with(SPOOL)
}

fn unwrap(delivery: &Delivery) -> (NewMessage, Envelope) {
    let mut message = delivery.message.to_new();
    message.ordering_key = delivery.message.header(ORDERING_KEY).map(str::to_owned);
    message.headers.retain(|(name, _)| name != TOPIC && name != ORDERING_KEY);
    let envelope = Envelope::take_from(&mut message.headers);
    (message, envelope)
}
