//! Opens a session at the first pull, leases and settles in it, moves its parcels, and closes it when it is not needed.

use super::BrokerBackend;
use crate::broker::OutgoingMessage;
use crate::catalogue::{Change, Disposition};
use crate::leases::InheritedLeases;
use crate::limits::{BROKER_DEADLINE, MOVE_DEADLINE, OPEN_DEADLINE, RETRY_PAUSE, SESSION_IDLE};
use crate::losses::LossReason;
use crate::names;
use crate::queue::{Destination, Queue};
use crate::session::{Phase, Session};
use crate::window::Republish;
use basics::{Timestamp, ignore_error};
use queue_backend::{BackendError, PullOutcome, QueueBackend};
use queue_engine::{Action, PullRequest, Receipt, SettleOutcome, SubscriptionRef, SubscriptionSettings};
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// How often sessions are compared with the catalogue and the other replicas. Also the longest sleep of a waiting pull.
const SUPERVISE_INTERVAL: Duration = Duration::from_millis(500);

/// How often a settlement checks whether the broker has delivered the message of an inherited lease.
const ARRIVAL_INTERVAL: Duration = Duration::from_millis(20);

/// A session, and since when this replica has claimed its queue.
pub(super) struct Claim {
    pub(super) session: Arc<Session>,
    pub(super) since: Timestamp,
}

impl BrokerBackend {
    pub(super) fn session(&self, queue: &str) -> Option<Arc<Session>> {
        self.sessions.lock().get(queue).map(|claim| claim.session.clone())
    }

    pub(super) fn all_sessions(&self) -> Vec<Arc<Session>> {
        self.sessions.lock().values().map(|claim| claim.session.clone()).collect()
    }

    async fn ensure_session(&self, subscription: SubscriptionRef<'_>) -> Result<Arc<Session>, BackendError> {
        let name = names::queue(subscription);
        if let Some(session) = self.session(&name) {
            return Ok(session);
        }
        // A subscription that is being deleted or moved gets no session meanwhile.
        let _guard = self.lock(&name).await;
        let subscription = self.find(subscription)?;
        self.open_session(&subscription.queue, &subscription.settings)
    }

    /// Waits until the consumer of a session has started, and tells whether it still runs.
    async fn wait_until_open(&self, session: &Session) -> Result<bool, BackendError> {
        let mut phase = session.phase.subscribe();
        let phase = timeout(OPEN_DEADLINE, phase.wait_for(|phase| *phase != Phase::Opening)).await;
        match phase.ok().and_then(Result::ok).as_deref() {
            Some(Phase::Failed(reason)) => Err(self.kind().unavailable(reason)),
            Some(phase) => Ok(*phase == Phase::Open && !session.closing.is_requested()),
            None => {
                let name = self.shared.installation.source(session.queue());
                let reason =
                    format!("the consumer of {name} has not started yet; stop any other program that consumes it");
                Err(self.kind().unavailable(reason))
            }
        }
    }

    pub(super) async fn lease(
        &self,
        subscription: SubscriptionRef<'_>,
        request: PullRequest,
    ) -> Result<PullOutcome, BackendError> {
        let session = self.ensure_session(subscription).await?;
        // Names may contain dots, so `a.b` with `c` and `a` with `b.c` give the same queue name. The catalogue refuses
        // a pull that has reached the session of the other pair.
        if session.queue().topic.as_deref() != Some(&names::topic(subscription.tenant, subscription.topic)) {
            self.find(subscription)?;
        }
        session.touch();
        // Before the consumer runs, an empty window says nothing about the queue.
        let is_open = self.wait_until_open(&session).await?;
        let (deliveries, next_timer) = session.change(|window, now| {
            // A closing session is returning its messages to the broker, so it must not lease them.
            let deliveries = if is_open { window.pull(request, now) } else { Vec::new() };
            (deliveries, window.next_timer().map(|at| at.saturating_sub(now.steady)))
        });
        if !deliveries.is_empty() {
            return Ok(PullOutcome::Found(deliveries));
        }
        // A closing session may still have ready messages, and would wake the pull in a busy loop. The pull gets a
        // notifier that never fires instead, and tries again after the interval.
        let ready = if is_open { session.ready.clone() } else { Arc::default() };
        let next_due = match next_timer {
            Some(time) if is_open => time.min(SUPERVISE_INTERVAL),
            _ => SUPERVISE_INTERVAL,
        };
        Ok(PullOutcome::Nothing { ready, next_due: Some(next_due) })
    }

    /// The open session that has, or inherits, the leases of a subscription; `None` if there are none.
    async fn session_with_leases(
        &self,
        subscription: SubscriptionRef<'_>,
    ) -> Result<Option<Arc<Session>>, BackendError> {
        let name = &self.find(subscription)?.queue.name;
        if let Some(session) = self.session(name)
            && session.closing.is_requested()
        {
            ignore_error(timeout(OPEN_DEADLINE, session.ended()).await, "the client is told to retry below");
        }
        if self.session(name).is_none() && !self.has_leases(name) {
            return Ok(None);
        }
        let session = self.ensure_session(subscription).await?;
        session.mark_used();
        if self.wait_until_open(&session).await? { Ok(Some(session)) } else { Err(BackendError::NotOwner) }
    }

    pub(super) async fn settle_in_session(
        &self,
        subscription: SubscriptionRef<'_>,
        actions: Vec<(Receipt, Action)>,
    ) -> Result<Vec<SettleOutcome>, BackendError> {
        let Some(session) = self.session_with_leases(subscription).await? else {
            return Ok(vec![SettleOutcome::LeaseLost; actions.len()]);
        };
        let tags = apply_actions(&session, actions).await?;
        // A retry or a dead letter is reported as settled only after the broker has confirmed its copy. Until then, a
        // failover would bring the message back unchanged.
        let is_moving = |tag: &Option<u64>| tag.is_some_and(|tag| session.read(|window, _| window.is_moving(tag)));
        let mut moving: Vec<_> =
            session.read(|window, _| tags.iter().filter(|tag| tag.is_some_and(|tag| window.is_moving(tag))).collect());
        let all_moved = async {
            while !moving.is_empty() {
                // The waiter is created before the check, so a confirm between the two is not missed.
                let moved = session.moved.notified();
                moving.retain(|tag| is_moving(tag));
                if moving.is_empty() {
                    break;
                }
                tokio::select! {
                    () = moved => {}
                    () = session.closed() => break,
                }
            }
        };
        timeout(MOVE_DEADLINE, all_moved)
            .await
            .map_err(|_| self.kind().unconfirmed("a retry or a dead letter is still being sent"))?;
        // A message that did not move before the session ended comes again as it was.
        let is_done = |tag: &Option<u64>| tag.is_some() && (moving.is_empty() || !is_moving(tag));
        Ok(tags.iter().map(|tag| if is_done(tag) { SettleOutcome::Done } else { SettleOutcome::LeaseLost }).collect())
    }

    fn open_session(&self, queue: &Queue, settings: &SubscriptionSettings) -> Result<Arc<Session>, BackendError> {
        let this = self.this.upgrade().ok_or(BackendError::NotOwner)?;
        if !self.owns(&queue.name) {
            return Err(BackendError::NotOwner);
        }
        let mut sessions = self.sessions.lock();
        // The check is made under the lock. A shutdown then either finds the new session and closes it, or prevents it
        // from opening.
        if self.leaving.is_requested() {
            return Err(BackendError::NotOwner);
        }
        let claim = sessions.entry(queue.name.clone()).or_insert_with(|| {
            let session = Arc::new(Session::new(queue.clone(), settings.clone(), self.context.clone()));
            let since = self.suspended.lock().get(&queue.name).map(|claim| claim.since);
            let inherited = InheritedLeases::new(self.take_leases(queue));
            session.change(|window, _| window.inherited = inherited);
            self.tasks.spawn("consumer of a queue", this.run_session(session.clone()));
            // The claim is announced at once, to shorten the time in which replicas disagree about the owner.
            self.announce.notify_one();
            Claim { session, since: since.unwrap_or_else(|| self.context.clock.now()) }
        });
        Ok(claim.session.clone())
    }

    /// Closes the session of a queue, and waits until its messages are back at the broker.
    pub(super) async fn close_session(&self, queue: &str) {
        let Some(session) = self.session(queue) else { return };
        session.closing.request();
        ignore_error(timeout(OPEN_DEADLINE, session.ended()).await, "the next call to the broker fails instead");
    }

    async fn run_session(self: Arc<Self>, session: Arc<Session>) {
        // Moving stops with the consumer, because an original can no longer be acknowledged after that.
        let outcome = tokio::select! {
            outcome = self.broker.consume(&session) => outcome,
            never = self.move_republishes(&session) => match never {},
        };
        let queue = session.queue().name.as_str();
        let was_open = *session.phase.borrow() == Phase::Open;
        if let Err(error) = &outcome {
            let error = error.reason();
            let held = session.held_count();
            tracing::warn!(
                queue,
                error = error.as_str(),
                held,
                "a consumer of the broker ended; its messages are delivered again"
            );
        }
        if let Err(error) = &outcome
            && !was_open
        {
            // It stays for a moment, so that pulls get its error instead of each trying to connect.
            session.phase.send_replace(Phase::Failed(error.reason()));
            ignore_error(timeout(RETRY_PAUSE, self.stop.requested()).await, "the pause is over");
        }
        session.closing.request();
        // The session is removed before its end is signalled, so a caller that waits for the end no longer finds it.
        self.counts.lock().note_end(&session);
        self.suspend(&session);
        self.sessions.lock().remove(queue);
        session.phase.send_if_modified(|phase| {
            let has_failed = matches!(phase, Phase::Failed(_));
            if !has_failed {
                *phase = Phase::Ended;
            }
            !has_failed
        });
        session.ready.notify_waiters();
        self.announce.notify_one();
    }

    /// Publishes a session's retries, dead letters and delayed messages when they are due.
    async fn move_republishes(&self, session: &Session) -> Infallible {
        loop {
            let republishes = session.change(|window, now| window.take_republishes(now));
            if republishes.is_empty() {
                let wait = session.read(|window, now| window.next_republish().map(|at| at.saturating_sub(now.steady)));
                ignore_error(
                    timeout(wait.unwrap_or(SESSION_IDLE), session.republishes.notified()).await,
                    "a parcel is due",
                );
                continue;
            }
            let outcomes = self.send_republishes(&republishes).await;
            if let Some((republish, Err(error))) =
                republishes.iter().zip(&outcomes).find(|(_, outcome)| outcome.is_err())
            {
                let error = error.reason();
                tracing::warn!(
                    destination = republish.destination.name(),
                    id = republish.message.id(),
                    error = error.as_str(),
                    "a retry, dead letter or delayed message was not stored, and is sent again"
                );
            }
            let confirmed = republishes.iter().zip(&outcomes).filter(|(_, outcome)| outcome.is_ok());
            self.counts.lock().note_retries(
                session.queue(),
                confirmed.map(|(republish, _)| republish),
                self.context.clock.now(),
            );
            // Only a confirmed copy lets the original be acknowledged. A crash in between duplicates the message, but
            // cannot lose it.
            session.change(|window, now| {
                for (republish, outcome) in republishes.iter().zip(outcomes) {
                    window.moved(republish.tag, outcome.is_ok(), now);
                }
            });
            session.moved.notify_waiters();
        }
    }

    /// A delayed message that is dropped, because its topic or subscription was deleted meanwhile, counts as sent.
    pub(super) async fn send_republishes(&self, republishes: &[Republish]) -> Vec<Result<(), BackendError>> {
        let missing_topics = match self.examine_deleted(republishes).await {
            Ok(topics) => topics,
            Err(error) => return republishes.iter().map(|_| Err(error.repeated(self.kind()))).collect(),
        };
        let now = self.context.clock.now();
        // `None` stands for the outcome of a message that is sent below.
        let mut outcomes = Vec::with_capacity(republishes.len());
        let mut wanted = Vec::new();
        let mut lost_counts: BTreeMap<&str, u64> = BTreeMap::new();
        for republish in republishes {
            let Republish { message, destination, .. } = republish;
            let mut envelope = republish.envelope.clone();
            // Its original is still in the subscription's queue, and stays there in case that is kept.
            if envelope.delayed.is_none() && !self.has_destination(republish) {
                outcomes.push(Some(Err(self.kind().unavailable("the subscription is being deleted"))));
                continue;
            }
            let mut disposition = self.catalogue.read().disposition(destination, &envelope, now);
            if disposition == Disposition::Send && missing_topics.contains(destination) {
                disposition = Disposition::Lose;
            }
            match disposition {
                Disposition::Send => {}
                Disposition::Postpone(until) => envelope.deliver_at = envelope.deliver_at.max(Some(until)),
                Disposition::Discard | Disposition::Lose => {
                    if disposition == Disposition::Lose {
                        *lost_counts.entry(destination.name()).or_default() += 1;
                    }
                    outcomes.push(Some(Ok(())));
                    continue;
                }
            }
            outcomes.push(None);
            wanted.push((message.to_new(), envelope, destination));
        }
        for (name, count) in lost_counts {
            self.losses().report(name, LossReason::Unsubscribed, count);
        }
        let sending = wanted.iter().map(|(message, envelope, destination)| {
            (OutgoingMessage { message, envelope: envelope.clone() }, *destination)
        });
        let mut sent = self.send(sending.collect()).await.into_iter();
        outcomes.into_iter().map(|known| known.or_else(|| sent.next()).unwrap_or(Err(BackendError::Internal))).collect()
    }

    /// Confirms that the destinations of some messages were deleted. Returns the forgotten topics among them that the broker lacks,
    /// which a publish would create again.
    async fn examine_deleted(&self, republishes: &[Republish]) -> Result<Vec<Destination>, BackendError> {
        let orphans = republishes.iter().filter(|republish| !self.has_destination(republish));
        let deleted = BTreeSet::from_iter(orphans.map(|republish| &republish.destination));
        let mut missing_topics = Vec::new();
        if deleted.is_empty() {
            return Ok(missing_topics);
        }
        // This replica may not have read the latest definitions yet, and a dropped message cannot be recovered. Reading
        // back a marker proves that the catalogue is current.
        self.write("marker", Change::Marker).await?;
        for destination in deleted {
            let is_forgotten = self.catalogue.read().is_forgotten(destination);
            if let Destination::Topic(topic) = destination
                && is_forgotten
                && !self.broker.has_topic(topic).await?
            {
                missing_topics.push(destination.clone());
            }
        }
        Ok(missing_topics)
    }

    /// Whether the message's destination has not been deleted.
    fn has_destination(&self, republish: &Republish) -> bool {
        !self.catalogue.read().is_deleted(&republish.destination, republish.envelope.generation)
    }

    pub(super) async fn supervise_sessions(self: Arc<Self>) {
        loop {
            sleep(SUPERVISE_INTERVAL).await;
            self.reconcile_sessions();
            self.expire_suspended();
            self.report_health();
            let sessions = self.all_sessions();
            // Delay steps are left out: they get no pulls, and must stay open to move their messages.
            for session in sessions.iter().filter(|session| session.queue().topic.is_some()) {
                session.change(|window, now| window.expire(now));
                if session.is_idle() {
                    session.closing.request();
                }
            }
        }
    }

    /// Gives sessions their latest settings, closes those of deleted or lost queues, and opens those that need no pull.
    pub(super) fn reconcile_sessions(&self) {
        let sessions = self.all_sessions();
        for session in sessions {
            let queue = session.queue();
            let subscription = self.catalogue.read().subscriptions.get(&queue.name).cloned();
            // The comparison includes the generation, so a subscription that was deleted and created again gets a new
            // session.
            if !self.owns(&queue.name)
                || (queue.topic.is_some()
                    && subscription.as_ref().is_none_or(|subscription| {
                        subscription.queue != *queue || subscription.settings.consumer != session.consumer
                    }))
            {
                session.closing.request();
            } else if let Some(subscription) = subscription {
                session.change(|window, _| window.settings.clone_from(&subscription.settings));
            }
        }
        if !self.catch_up_time().is_zero() {
            return;
        }
        // No pull opens a delay step, so its owner does that here. A starting replica has not heard the others yet, and
        // would claim every step.
        let steps = if self.has_started() { self.catalogue.read().steps.clone() } else { Default::default() };
        for step in steps {
            ignore_error(self.open_session(&step.queue(), &SubscriptionSettings::default()), "another replica owns it");
        }
        // Only a consumer keeps a policy from deleting an unused queue.
        for subscription in self.owned_subscriptions() {
            let queue = &subscription.queue;
            let needs_consumer = queue.is_managed || self.counts.lock().needs_consumer(&queue.name);
            if needs_consumer
                && self.session(&queue.name).is_none()
                && self.is_connected()
                && let Ok(_guard) = self.mutex(&queue.name).try_lock_owned()
            {
                ignore_error(self.open_session(queue, &subscription.settings), "another replica owns it by now");
            }
        }
    }
}

/// Settles leases, and returns the tag of each message whose receipt was valid. An inherited lease first has to wait until the
/// broker has delivered its message again.
async fn apply_actions(session: &Session, actions: Vec<(Receipt, Action)>) -> Result<Vec<Option<u64>>, BackendError> {
    let mut tags = vec![None; actions.len()];
    let mut pending = Vec::from_iter(actions.into_iter().enumerate());
    let deadline = Instant::now() + BROKER_DEADLINE;
    while !session.closing.is_requested() {
        let is_late = Instant::now() > deadline;
        session.change(|window, now| {
            for (index, (receipt, action)) in std::mem::take(&mut pending) {
                if !window.inherited.contains(receipt) {
                    tags[index] = window.settle(receipt, action, now);
                } else if is_late {
                    window.inherited.remove(receipt);
                } else {
                    pending.push((index, (receipt, action)));
                }
            }
        });
        if pending.is_empty() {
            return Ok(tags);
        }
        sleep(ARRIVAL_INTERVAL).await;
    }
    Err(BackendError::NotOwner)
}
