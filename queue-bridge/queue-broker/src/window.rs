//! The messages of one queue that a replica has fetched and not yet acknowledged: their leases, pauses and ordering keys.
//!
//! It decides only. The session acknowledges the tags of [`Window::take_acks`], and publishes the parcels of
//! [`Window::take_republishes`].
//!
//! Always true:
//! - of the messages with one ordering key only the oldest are leased, by one pull, and they stay here during a retry pause;
//! - a message leaves only by being acknowledged, and one that moves only after [`Window::moved`] confirms its copy.

use crate::envelope::{Envelope, cut};
use crate::leases::{InheritedLeases, Lease, fingerprint};
use crate::limits::{MOVE_ATTEMPTS_MAX, REFUSED_PAUSE_MAX, REFUSED_PAUSE_MIN, RETRY_PAUSE};
use crate::queue::{Destination, Queue};
use basics::Timestamp;
use hashbrown::HashMap;
use queue_engine::limits::{MESSAGE_BYTES_MAX, PULL_MESSAGES_MAX};
use queue_engine::{
    Action, DeadReason, Delivery, KeyOrdering, Message, PageSize, PullRequest, Receipt, SubscriptionCounts,
    SubscriptionSettings, UnsettledMessage,
};
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

/// The memory of a held message beyond its bytes.
const HELD_BYTES: u64 = 320;

/// What both clocks show. Leases and pauses use the steady one, and times in headers the wall clock.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Now {
    pub(crate) wall: Timestamp,
    pub(crate) steady: Duration,
}

/// A message that has to be published elsewhere before it is acknowledged.
#[derive(Debug)]
pub(crate) struct Republish {
    pub(crate) tag: u64,
    pub(crate) message: Message,
    pub(crate) envelope: Envelope,
    pub(crate) destination: Destination,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// It can be leased when its ordering key allows.
    Ready,
    Leased {
        until: Duration,
    },
    /// Ready again, but its last receipt still counts.
    LeaseEnded,
    Pausing {
        until: Duration,
    },
    /// Becomes a parcel at this time.
    Leaving {
        at: Duration,
    },
    /// Its parcel is being published.
    Moving,
}

#[derive(Debug)]
struct HeldMessage {
    message: Message,
    envelope: Envelope,
    /// The hash of its ordering key; 0 if it holds none.
    key: u64,
    state: State,
    deliveries: u32,
    /// The receipt of its last delivery, which may be from an earlier session.
    receipt: Option<Receipt>,
    /// Whether it is being replaced by a copy that the broker has not delivered yet.
    is_renewing: bool,
    /// How often its parcel was not confirmed.
    failed_moves: u8,
}

/// The held messages of one ordering key.
#[derive(Debug, Default)]
struct KeyQueue {
    /// In the order of their delivery.
    tags: VecDeque<u64>,
    leased_count: usize,
}

impl HeldMessage {
    /// Tells whether it is a delayed message that its destination has refused too often in a row.
    fn is_refused(&self) -> bool {
        self.envelope.delayed.is_some() && self.failed_moves >= MOVE_ATTEMPTS_MAX
    }
}

/// The fetched messages of a queue, by their tags.
#[derive(Debug)]
pub(crate) struct Window {
    session: u64,
    queue: Queue,
    pub(crate) settings: SubscriptionSettings,
    pub(crate) counts: SubscriptionCounts,
    held: HashMap<u64, Box<HeldMessage>>,
    /// The messages that a pull can begin with.
    ready: BTreeSet<u64>,
    /// When leases and pauses end.
    timers: BTreeSet<(Duration, u64)>,
    leaving: BTreeSet<(Duration, u64)>,
    by_key: HashMap<u64, KeyQueue>,
    leased_count: usize,
    pub(crate) leased_max: usize,
    pub(crate) inherited: InheritedLeases,
    /// The tags of the messages whose leases began in an earlier session.
    inherited_tags: HashMap<Receipt, u64>,
    acks: Vec<u64>,
    bytes: u64,
}

impl Window {
    pub(crate) fn new(session: u64, queue: Queue, settings: SubscriptionSettings) -> Window {
        Window {
            session,
            queue,
            settings,
            counts: SubscriptionCounts::default(),
            held: HashMap::new(),
            ready: BTreeSet::new(),
            timers: BTreeSet::new(),
            leaving: BTreeSet::new(),
            by_key: HashMap::new(),
            leased_count: 0,
            leased_max: usize::MAX,
            inherited: InheritedLeases::default(),
            inherited_tags: HashMap::new(),
            acks: Vec::new(),
            bytes: 0,
        }
    }

    /// Adds a message that the broker has delivered.
    pub(crate) fn add(&mut self, tag: u64, message: Message, mut envelope: Envelope, now: Now) {
        let is_step = self.queue.topic.is_none();
        if !is_step {
            // Any client of the broker can write these headers into a topic.
            envelope.dead = None;
            envelope.delayed = None;
            envelope.generation = self.queue.generation;
        }
        // A delay step only moves messages, and leaves their expiry to the subscription that receives them.
        let is_expired = !is_step && envelope.expires_at.is_some_and(|at| at <= now.wall);
        // Retries and redriven messages have passed the filter before, and are not tested again.
        let is_filtered =
            !envelope.is_requeued && self.settings.filter.as_ref().is_some_and(|filter| !filter.matches(&message));
        let lease = self.inherited.take(&message, &envelope);
        // These messages are acknowledged without a delivery. In a delay step, one without a destination cannot be
        // moved.
        if lease.is_none() && (is_expired || is_filtered || (is_step && envelope.delayed.is_none())) {
            self.counts.expired += u64::from(is_expired);
            self.acks.push(tag);
            return;
        }
        if !is_step && message.stored_len() as u64 > MESSAGE_BYTES_MAX {
            envelope.error = "the message is larger than the 16 MiB that a consumer can pull".to_owned();
            envelope.dead = Some((DeadReason::Refused, now.wall));
        }
        // A message of a delay step waits here until its wake time. A dead letter, or a message that is not due yet, is
        // published elsewhere at once, so that it does not use up the subscription's prefetch.
        let leaves_in = match &envelope.delayed {
            Some((_, wake_at)) => Some(wake_at.since(now.wall)),
            None => (envelope.dead.is_some() || envelope.deliver_at > Some(now.wall)).then_some(Duration::ZERO),
        };
        // A message that is about to leave takes no ordering key, and so blocks no other message.
        let is_unordered = leaves_in.is_some() || self.settings.consumer.ordering == KeyOrdering::Ignored;
        let key = if is_unordered { 0 } else { message.key_hash() };
        if key != 0 {
            self.join_key(key, tag, &envelope);
        }
        self.bytes += HELD_BYTES + message.stored_len() as u64;
        let mut held = HeldMessage {
            message,
            envelope,
            key,
            state: State::Moving,
            deliveries: 0,
            receipt: None,
            is_renewing: false,
            failed_moves: 0,
        };
        let state = match (leaves_in, lease) {
            (Some(time), _) => State::Leaving { at: now.steady.saturating_add(time) },
            (None, Some(lease)) => self.continue_lease(tag, &mut held, &lease, now),
            (None, None) => match self.inherited.key_held_for(key, now.wall) {
                Some(time) => State::Pausing { until: now.steady.saturating_add(time) },
                None => State::Ready,
            },
        };
        self.held.insert(tag, Box::new(held));
        self.set(tag, state);
    }

    /// Adds a message to those of its key. A redriven one goes ahead of the later ones that have not been tried.
    fn join_key(&mut self, key: u64, tag: u64, envelope: &Envelope) {
        let tags = &mut self.by_key.entry(key).or_default().tags;
        let is_overtaken = |other: &&u64| {
            let other = &self.held[*other];
            let is_untried = other.state == State::Ready && other.envelope.attempts == 0;
            envelope.is_requeued && is_untried && other.envelope.sequence > envelope.sequence
        };
        let index = tags.len() - tags.iter().rev().take_while(is_overtaken).count();
        if let Some(overtaken) = tags.get(index) {
            self.ready.remove(overtaken);
        }
        tags.insert(index, tag);
    }

    fn continue_lease(&mut self, tag: u64, held: &mut HeldMessage, lease: &Lease, now: Now) -> State {
        held.deliveries = 1;
        held.envelope.attempts = held.envelope.attempts.max(lease.attempts);
        held.receipt = lease.receipt();
        let until = now.steady.saturating_add(Timestamp(lease.until).since(now.wall));
        let Some(receipt) = held.receipt else { return State::Pausing { until } };
        self.inherited_tags.insert(receipt, tag);
        State::Leased { until }
    }

    /// Replaces a waiting message by a copy at the end of its queue, which starts the broker's count of deliveries again.
    /// A message with an ordering key has to keep its position.
    pub(crate) fn renew(&mut self, tag: u64, now: Now) {
        if let Some(held) = self.held.get_mut(&tag)
            && held.key == 0
            && held.state == State::Ready
        {
            held.is_renewing = true;
            self.set(tag, State::Leaving { at: now.steady });
        }
    }

    pub(crate) fn is_renewing(&self) -> bool {
        self.held.values().any(|held| held.is_renewing)
    }

    /// What the next session needs to continue the leases, pauses and attempts of this one.
    pub(crate) fn leases(&self, now: Now) -> Vec<Lease> {
        let mut leases = Vec::new();
        for held in self.in_order().filter(|held| held.deliveries > 0) {
            let (until, receipt) = match held.state {
                State::Leased { until } => (until, held.receipt),
                State::LeaseEnded => (now.steady, held.receipt),
                State::Pausing { until } => (until, None),
                State::Ready if held.envelope.attempts > 0 => (now.steady, None),
                State::Ready | State::Leaving { .. } | State::Moving => continue,
            };
            leases.push(Lease {
                fingerprint: fingerprint(&held.message, &held.envelope),
                receipt: receipt.map(|receipt| receipt.to_string()),
                until: now.wall.saturating_add(until.saturating_sub(now.steady)).0,
                attempts: held.envelope.attempts,
                key: (held.envelope.is_requeued && held.key != 0).then_some(held.key),
            });
        }
        leases.extend(self.inherited.iter().cloned());
        leases
    }

    /// Leases the oldest messages that are ready.
    pub(crate) fn pull(&mut self, request: PullRequest, now: Now) -> Vec<Delivery> {
        self.end_timers(now);
        let lease = request.lease.unwrap_or(self.settings.lease);
        let mut deliveries = Vec::with_capacity(self.ready.len().min(request.messages_max));
        let mut bytes = 0;
        let mut next_of_run = None;
        // The byte limit is tested before a message is added and never for the first, so a large one is still
        // delivered.
        while deliveries.len() < request.messages_max.clamp(1, PULL_MESSAGES_MAX)
            && (deliveries.is_empty() || bytes < request.bytes_max)
            && self.leased_count < self.leased_max
            && let Some(tag) = next_of_run.take().or_else(|| self.ready.first().copied())
        {
            let Some(delivery) = self.lease(tag, lease, now) else { continue };
            // A message that has failed before goes alone, so that it cannot use up the attempts of those behind it.
            if self.settings.consumer.ordering == KeyOrdering::Runs && delivery.attempt == 1 {
                next_of_run = self.next_of_run(tag);
            }
            bytes += delivery.message.stored_len() as u64;
            deliveries.push(delivery);
        }
        deliveries
    }

    /// The message that can be leased together with `tag`, which is the last of its key's run so far.
    fn next_of_run(&self, tag: u64) -> Option<u64> {
        let queue = self.by_key.get(&self.held.get(&tag)?.key)?;
        let next = *queue.tags.get(queue.leased_count)?;
        let held = self.held.get(&next)?;
        (held.state == State::Ready && held.envelope.attempts == 0).then_some(next)
    }

    /// Leases a message; `None` if it expires or becomes a dead letter instead.
    fn lease(&mut self, tag: u64, duration: Duration, now: Now) -> Option<Delivery> {
        let held = self.held.get_mut(&tag).expect("the indexes list only held messages");
        let envelope = &mut held.envelope;
        if envelope.expires_at.is_some_and(|at| at <= now.wall) {
            self.counts.expired += 1;
            self.remove(tag);
            return None;
        }
        // A last attempt whose lease expires is never settled, so its message becomes a dead letter here.
        if envelope.attempts >= self.settings.attempts_max {
            if envelope.error.is_empty() {
                "its lease ended".clone_into(&mut envelope.error);
            }
            self.give_up(tag, DeadReason::AttemptsUsed, now);
            return None;
        }
        self.counts.delivered += 1;
        self.counts.redelivered += u64::from(held.deliveries > 0 || envelope.attempts > 0);
        // An attempt is counted when it begins, so a message that crashes its consumers also runs out of attempts.
        // The separate count of deliveries is never taken back, and makes all earlier receipts invalid.
        envelope.attempts += 1;
        held.deliveries = held.deliveries.wrapping_add(1);
        let receipt = Receipt::from_session(self.session, tag, held.deliveries);
        held.receipt = Some(receipt);
        let delivery = Delivery {
            receipt,
            message: held.message.clone(),
            attempt: envelope.attempts,
            is_last_attempt: envelope.attempts >= self.settings.attempts_max,
            lease_until: now.wall.saturating_add(duration),
            expires_in: envelope.expires_at.map(|at| at.since(now.wall)),
        };
        self.set(tag, State::Leased { until: now.steady.saturating_add(duration) });
        Some(delivery)
    }

    /// Applies an action, and returns the message's tag; `None` if the receipt is not that of its current lease.
    pub(crate) fn settle(&mut self, receipt: Receipt, action: Action, now: Now) -> Option<u64> {
        let tag = match receipt.in_session(self.session) {
            Some((tag, _)) => tag,
            None => *self.inherited_tags.get(&receipt)?,
        };
        // A receipt stays valid after its lease has expired, until the message is delivered again. So the work of a
        // slow consumer is not repeated needlessly.
        let held = self
            .held
            .get_mut(&tag)
            .filter(|held| matches!(held.state, State::Leased { .. } | State::LeaseEnded))
            .filter(|held| held.receipt == Some(receipt))?;
        let envelope = &mut held.envelope;
        if let Action::Nack { error, .. } | Action::Postpone { error, .. } | Action::Reject { error, .. } = &action {
            envelope.error = cut(error);
        }
        // These actions do not count as attempts, so the one that the pull counted is taken back.
        if matches!(action, Action::Release | Action::Postpone { .. }) {
            envelope.attempts = envelope.attempts.saturating_sub(1);
        }
        // The backoff's jitter comes from the sequence. The multiplier spreads consecutive sequences, so messages that
        // failed together are not retried together.
        let attempts = envelope.attempts;
        let lot = envelope.sequence.wrapping_mul(0x9e37_79b9);
        match action {
            Action::Ack => {
                self.counts.done += 1;
                self.remove(tag);
            }
            Action::Nack { .. } if attempts >= self.settings.attempts_max => {
                self.give_up(tag, DeadReason::AttemptsUsed, now);
            }
            Action::Nack { delay, .. } => self.retry(tag, delay.unwrap_or(self.settings.backoff(attempts, lot)), now),
            Action::Postpone { delay, .. } => self.retry(tag, delay, now),
            Action::Release => self.set(tag, State::Ready),
            Action::Extend(lease) => self.set(tag, State::Leased { until: now.steady.saturating_add(lease) }),
            Action::Reject { reason, .. } => self.give_up(tag, reason, now),
        }
        Some(tag)
    }

    /// The messages that are due to be published elsewhere, in order. Each needs a call of [`Window::moved`].
    pub(crate) fn take_republishes(&mut self, now: Now) -> Vec<Republish> {
        let mut tags: Vec<u64> = self.leaving.range(..=(now.steady, u64::MAX)).map(|(_, tag)| *tag).collect();
        // Tags follow the broker's order of delivery, which the copies must keep even if their due times differ.
        tags.sort_unstable();
        for tag in &tags {
            self.set(*tag, State::Moving);
        }
        tags.into_iter().filter_map(|tag| self.plan_republish(now, tag)).collect()
    }

    /// Chooses the destination and envelope for the copy of a held message.
    fn plan_republish(&self, now: Now, tag: u64) -> Option<Republish> {
        let held = self.held.get(&tag)?;
        let HeldMessage { message, envelope, .. } = held.as_ref();
        // A message of a delay step continues to its destination. Any other goes to this subscription's dead
        // letters or its own queue, never to the topic, whose other subscriptions would get it twice.
        let destination = match (&envelope.dead, &envelope.delayed) {
            (_, Some((destination, _))) => destination.clone(),
            (Some(_), None) => Destination::DeadLetters(self.queue.name.clone()),
            (None, None) => Destination::Queue(self.queue.name.clone()),
        };
        let is_requeued = matches!(destination, Destination::Queue(_));
        let mut envelope = Envelope { is_requeued, ..envelope.clone() };
        // All tenants share a step, so a message that its destination keeps refusing goes back up the ladder.
        if held.is_refused() {
            // The pause is the message's age, so it doubles each time. That keeps it short when the cause was an
            // outage that ended while the ladder was tried.
            let pause = now.wall.since(message.published_at()).clamp(REFUSED_PAUSE_MIN, REFUSED_PAUSE_MAX);
            envelope.delayed = Some((destination.clone(), now.wall));
            envelope.deliver_at = envelope.deliver_at.max(Some(now.wall.saturating_add(pause)));
        }
        Some(Republish { tag, message: message.clone(), envelope, destination })
    }

    /// Records whether the broker has confirmed a parcel. If not, it is sent again after a pause.
    pub(crate) fn moved(&mut self, tag: u64, is_confirmed: bool, now: Now) {
        if !is_confirmed {
            let Some(held) = self.held.get_mut(&tag) else { return };
            // A full queue or broker needs its consumers, so the original is delivered instead.
            if held.is_renewing {
                held.is_renewing = false;
                return self.set(tag, State::Ready);
            }
            // When the ladder fails too, the broker is down and the destination is not to blame. So the count starts again.
            held.failed_moves = if held.is_refused() { 0 } else { held.failed_moves.saturating_add(1) };
            // The ladder is tried at once. After a pause the broker might be back, and the message would wait needlessly.
            let pause = if held.is_refused() { Duration::ZERO } else { RETRY_PAUSE };
            return self.set(tag, State::Leaving { at: now.steady.saturating_add(pause) });
        }
        self.counts.dead_lettered += u64::from(self.held.get(&tag).is_some_and(|held| held.envelope.dead.is_some()));
        self.remove(tag);
    }

    /// Removes the waiting messages that have expired.
    pub(crate) fn expire(&mut self, now: Now) {
        self.end_timers(now);
        self.inherited.remove_obsolete(now.wall);
        let mut tags: Vec<u64> =
            self.held.iter().filter(|(_, held)| should_expire(held, now)).map(|(tag, _)| *tag).collect();
        tags.sort_unstable();
        self.counts.expired += tags.len() as u64;
        for tag in tags {
            self.remove(tag);
        }
    }

    /// The tags to acknowledge at the broker.
    pub(crate) fn take_acks(&mut self) -> Vec<u64> {
        std::mem::take(&mut self.acks)
    }

    pub(crate) fn has_acks(&self) -> bool {
        !self.acks.is_empty()
    }

    pub(crate) fn has_ready(&self) -> bool {
        !self.ready.is_empty() && self.leased_count < self.leased_max
    }

    /// When the next lease or pause ends, on the steady clock.
    pub(crate) fn next_timer(&self) -> Option<Duration> {
        self.timers.first().map(|(at, _)| *at)
    }

    /// When the next parcel is due, on the steady clock.
    pub(crate) fn next_republish(&self) -> Option<Duration> {
        self.leaving.first().map(|(at, _)| *at)
    }

    /// Tells whether a message still waits for the confirm of its copy.
    pub(crate) fn is_moving(&self, tag: u64) -> bool {
        self.held.get(&tag).is_some_and(|held| matches!(held.state, State::Leaving { .. } | State::Moving))
    }

    /// Tells whether giving all messages back would forget nothing: no lease, no pause, no attempt.
    pub(crate) fn is_untouched(&self) -> bool {
        // Attempts that arrived in a header survive a redelivery. Those that were counted here exist only in memory.
        self.held
            .values()
            .all(|held| held.state == State::Ready && (held.deliveries == 0 || held.envelope.attempts == 0))
    }

    pub(crate) fn len(&self) -> usize {
        self.held.len()
    }

    /// The memory of its messages.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(crate) fn leased_count(&self, now: Now) -> u64 {
        self.held.values().filter(|held| matches!(held.state, State::Leased { until } if until > now.steady)).count()
            as u64
    }

    /// Its first messages.
    pub(crate) fn peek(&self, limit: PageSize, now: Now) -> Vec<UnsettledMessage> {
        let mut bytes = 0;
        self.in_order()
            .take(limit.messages)
            .take_while(|held| {
                let is_below = bytes < limit.bytes;
                bytes += held.message.stored_len() as u64;
                is_below
            })
            .map(|held| UnsettledMessage {
                message: held.message.clone(),
                is_leased: matches!(held.state, State::Leased { until } if until > now.steady),
                attempts: held.envelope.attempts,
            })
            .collect()
    }

    /// Its messages in the order of their arrival.
    fn in_order(&self) -> impl Iterator<Item = &HeldMessage> {
        let mut all = Vec::from_iter(&self.held);
        all.sort_unstable_by_key(|(tag, _)| **tag);
        all.into_iter().map(|(_, held)| held.as_ref())
    }

    /// When its oldest message was published.
    pub(crate) fn oldest_at(&self) -> Option<Timestamp> {
        self.held.values().map(|held| held.message.published_at()).min()
    }

    fn retry(&mut self, tag: u64, pause: Duration, now: Now) {
        let Some(held) = self.held.get_mut(&tag) else { return };
        // A retry with an ordering key waits in memory and keeps blocking its key. In the delay ladder, later messages
        // would overtake it. Other retries wait at the broker, where they do not use up the prefetch.
        if held.key != 0 {
            return self.set(tag, State::Pausing { until: now.steady.saturating_add(pause) });
        }
        held.envelope.deliver_at = Some(now.wall.saturating_add(pause));
        self.set(tag, State::Leaving { at: now.steady });
    }

    fn give_up(&mut self, tag: u64, reason: DeadReason, now: Now) {
        if let Some(held) = self.held.get_mut(&tag) {
            held.envelope.dead = Some((reason, now.wall));
            held.envelope.deliver_at = None;
        }
        // The message keeps its ordering key until the broker has confirmed the dead letter. If the session ends before
        // that, the message is delivered again, and must still be ahead of the others with its key.
        self.set(tag, State::Leaving { at: now.steady });
    }

    fn end_timers(&mut self, now: Now) {
        while let Some(&(_, tag)) = self.timers.first().filter(|(at, _)| *at <= now.steady) {
            let was_leased = self.held.get(&tag).is_some_and(|held| matches!(held.state, State::Leased { .. }));
            self.set(tag, if was_leased { State::LeaseEnded } else { State::Ready });
        }
    }

    /// Changes the state of a message, and the indexes with it.
    fn set(&mut self, tag: u64, state: State) {
        let Some(held) = self.held.get_mut(&tag) else { return };
        let key = held.key;
        let previous = std::mem::replace(&mut held.state, state);
        match previous {
            State::Ready | State::LeaseEnded => {
                self.ready.remove(&tag);
            }
            State::Leased { until } | State::Pausing { until } => {
                self.timers.remove(&(until, tag));
            }
            State::Leaving { at } => {
                self.leaving.remove(&(at, tag));
            }
            State::Moving => {}
        }
        match state {
            State::Ready | State::LeaseEnded if key == 0 => {
                self.ready.insert(tag);
            }
            State::Leased { until } | State::Pausing { until } => {
                self.timers.insert((until, tag));
            }
            State::Leaving { at } => {
                self.leaving.insert((at, tag));
            }
            State::Ready | State::LeaseEnded | State::Moving => {}
        }
        let begun = usize::from(matches!(state, State::Leased { .. }));
        let ended = usize::from(matches!(previous, State::Leased { .. }));
        self.leased_count = self.leased_count + begun - ended;
        if let Some(queue) = self.by_key.get_mut(&key) {
            queue.leased_count = queue.leased_count + begun - ended;
            self.update_key(key);
        }
    }

    /// Lets pulls take the oldest message of a key while no message of that key is leased.
    fn update_key(&mut self, key: u64) {
        let Some(queue) = self.by_key.get(&key) else { return };
        let Some(&oldest) = queue.tags.front() else {
            self.by_key.remove(&key);
            return;
        };
        if queue.leased_count == 0 && matches!(self.held[&oldest].state, State::Ready | State::LeaseEnded) {
            self.ready.insert(oldest);
        } else {
            self.ready.remove(&oldest);
        }
    }

    /// Acknowledges a message, and releases the next one with its key.
    fn remove(&mut self, tag: u64) {
        // No index lists this state, so the change removes the message from all of them.
        self.set(tag, State::Moving);
        let Some(held) = self.held.remove(&tag) else { return };
        self.bytes -= HELD_BYTES + held.message.stored_len() as u64;
        self.acks.push(tag);
        let Some(queue) = self.by_key.get_mut(&held.key) else { return };
        // It is usually the first. A later one can expire, or be settled ahead of its run.
        if let Some(index) = queue.tags.iter().position(|other| *other == tag) {
            queue.tags.remove(index);
        }
        self.update_key(held.key);
    }
}

/// Whether a waiting message is past its expiry time.
fn should_expire(held: &HeldMessage, now: Now) -> bool {
    // A leased message may still be settled, and one that is leaving is removed when its copy is confirmed.
    let is_waiting = !matches!(held.state, State::Leased { .. } | State::Leaving { .. } | State::Moving);
    is_waiting && held.envelope.expires_at.is_some_and(|at| at <= now.wall)
}

#[cfg(test)]
mod tests;
