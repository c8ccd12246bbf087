//! Pulling: which messages a consumer gets, and for how long they are its own.
//!
//! Messages that are due come first, then those whose ordering key is free again, then new ones from the cursor on. A
//! message that cannot be handed out yet, since it is delayed or another one with its key is in flight, is noted as open,
//! or deferred when many are open ([`deferring`]). Either way the cursor moves on.
//!
//! [`keys`] decides which message has to wait for another one.
//!
//! Messages may become due as fast as they are taken, so after a long run of them new messages get every second turn.

mod deferring;
mod keys;

use crate::QueueError;
use crate::clocks::Now;
use crate::deferred::{Cause, past};
use crate::edit::Edit;
use crate::engine::{Changes, Engine, SubscriptionRef, UnreadGroup, WhenDurable};
use crate::limits::{
    DUE_STREAK_MAX, DUE_STREAK_PER_REVIEW, LEASE_MAX, OPEN_MESSAGE_BYTES, OPEN_PER_SUBSCRIPTION_MAX, OPEN_SHARE,
    PULL_MESSAGES_MAX, SCAN_STEPS_MAX, SUBSCRIPTIONS_PER_TOPIC_MAX, WAITING_SHARE,
};
use crate::message::Message;
use crate::open_message::{DeadReason, OpenMessage, OpenState};
use crate::receipt::Receipt;
use crate::settings::{KeyOrdering, SubscriptionSettings};
use crate::state::{Next, QueueState};
use crate::subscription::Subscription;
use basics::Timestamp;
use keys::Runs;
use std::time::Duration;

/// The parameters of a pull.
#[derive(Debug, Clone, Copy)]
pub struct PullRequest {
    /// Maximum number of messages.
    pub messages_max: usize,
    /// Maximum bytes; at least one message is always delivered.
    pub bytes_max: u64,
    /// How long the consumer has; `None` for what the subscription says.
    pub lease: Option<Duration>,
}

impl PullRequest {
    /// Validates the request.
    ///
    /// # Errors
    /// When its lease is zero or too long.
    pub fn check(&self) -> Result<(), QueueError> {
        if self.lease.is_some_and(|lease| lease.is_zero() || lease > LEASE_MAX) {
            return Err(QueueError::Invalid("a lease must be between 1 ms and 12 hours".to_owned()));
        }
        Ok(())
    }
}

/// A message leased to a consumer.
#[derive(Debug, Clone)]
pub struct Delivery {
    /// What it is settled with.
    pub receipt: Receipt,
    /// The message.
    pub message: Message,
    /// Which attempt this is; the first is 1.
    pub attempt: u32,
    /// The message becomes a dead letter if this attempt fails.
    pub is_last_attempt: bool,
    /// The end of the lease; no other consumer gets the message before then.
    pub lease_until: Timestamp,
    /// How long it has until it expires; `None` when it does not, as after it was sent back as a dead letter.
    pub expires_in: Option<Duration>,
}

/// The result of a pull.
#[derive(Debug)]
pub enum PullBatch {
    /// Messages that may be delivered once the callback confirms that their leases are durable.
    Messages(Vec<Delivery>),
    /// Nothing to hand out. After `next_due` there may be something again, or as soon as the engine says so.
    Nothing {
        /// Time until the next in-flight, delayed or retrying message is due.
        next_due: Option<Duration>,
    },
    /// This group must be read first; then repeat the pull.
    Unread(UnreadGroup),
    /// Many messages were skipped; repeat the pull.
    Again,
}

/// The number of a subscription, for [`crate::OnReady`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct SubscriptionNumber(pub u32);

impl Engine {
    /// The number of a subscription, which is made when it is missing: it begins with the oldest message that is kept. So is
    /// its topic, since a consumer may start before the first publisher.
    ///
    /// # Errors
    /// When there are too many, or the log refuses.
    pub fn subscribe(&self, subscription: SubscriptionRef<'_>) -> Result<SubscriptionNumber, QueueError> {
        let mut state = self.shared.lock();
        self.shared.topic_for(&mut state, subscription.tenant, subscription.topic, self.shared.now().wall)?;
        match state.subscription_id(&subscription) {
            Ok(id) => Ok(SubscriptionNumber(id)),
            Err(QueueError::NoSubscription(_)) => {
                let settings = SubscriptionSettings::default();
                let id = self.make_subscription(&mut state, subscription, settings, 1, Box::new(|_| ()))?;
                Ok(SubscriptionNumber(id))
            }
            Err(error) => Err(error),
        }
    }

    /// The number of an existing subscription.
    ///
    /// # Errors
    /// When there is none.
    pub fn subscription_number(&self, subscription: SubscriptionRef<'_>) -> Result<SubscriptionNumber, QueueError> {
        self.shared.lock().subscription_id(&subscription).map(SubscriptionNumber)
    }

    /// Makes a subscription whose cursor stands at `next`, or changes the settings of the one that is there.
    pub(crate) fn make_subscription(
        &self,
        state: &mut QueueState,
        subscription: SubscriptionRef<'_>,
        settings: SubscriptionSettings,
        next: u64,
        done: WhenDurable,
    ) -> Result<u32, QueueError> {
        settings.check()?;
        let topic = state.topic_id(subscription.tenant, subscription.topic)?;
        let known = state.subscription_id(&subscription).ok();
        let count = state.topics.get(&topic).map_or(0, |topic| topic.subscriptions.len());
        if known.is_none() && count >= SUBSCRIPTIONS_PER_TOPIC_MAX {
            return Err(QueueError::TooMany { what: "subscriptions of a topic", limit: SUBSCRIPTIONS_PER_TOPIC_MAX });
        }
        let before = known.and_then(|id| state.subscriptions.get(&id)).map_or(0, |known| known.settings.memory_bytes());
        self.shared.admit_definition(state, subscription.tenant, settings.memory_bytes().saturating_sub(before))?;
        let id = known.unwrap_or(state.next_subscription);
        let name = subscription.subscription.clone();
        let created_at = self.shared.now().wall;
        let edit = Edit::Subscription { id, topic, next, name, created_at, settings };
        self.shared.change(state, edit, done)?;
        Ok(id)
    }

    /// Hands out messages. They may be shown to the consumer once `done` is called with `Ok`; it is called for
    /// [`PullBatch::Messages`] only.
    ///
    /// # Errors
    /// When there is no such subscription, or the log refuses.
    pub fn pull(
        &self,
        subscription: SubscriptionNumber,
        request: PullRequest,
        done: WhenDurable,
    ) -> Result<PullBatch, QueueError> {
        request.check()?;
        let now = self.shared.now();
        let mut state = self.shared.lock();
        let known = state.subscriptions.get(&subscription.0).ok_or_else(gone)?;
        let lease_until = now.steady.saturating_add(request.lease.unwrap_or(known.settings.lease));
        let Some(request) = within_limits(request, known, now) else {
            return Ok(PullBatch::Nothing { next_due: known.next_timer(now).map(|due| due.after(now)) });
        };
        let mut selection = Selection {
            ordering: known.settings.consumer.ordering,
            runs: Runs::default(),
            id: subscription.0,
            run_id: self.shared.run_id,
            topic: known.topic,
            request,
            now,
            lease_until,
            open_max: self.shared.settings.table_bytes_max / OPEN_MESSAGE_BYTES,
            changes: Changes::new(&mut state, subscription.0),
            deliveries: Vec::new(),
            bytes: 0,
        };
        let stopped = selection.run();
        let Selection { changes, deliveries, .. } = selection;
        if !deliveries.is_empty() {
            changes.log(&self.shared, done)?;
            return Ok(PullBatch::Messages(deliveries));
        }
        if !changes.is_empty() {
            changes.log(&self.shared, Box::new(|_| ()))?;
        }
        Ok(match stopped {
            Stop::Unread(group) => PullBatch::Unread(group),
            Stop::Scanned => PullBatch::Again,
            Stop::End => {
                let of = state.subscriptions.get(&subscription.0);
                let next_due = of.into_iter().flat_map(|of| of.next_due(now)).map(|due| due.after(now)).min();
                PullBatch::Nothing { next_due }
            }
        })
    }
}

/// Lowers a request to what the subscription may still have in flight; `None` if that is nothing.
fn within_limits(mut request: PullRequest, subscription: &Subscription, now: Now) -> Option<PullRequest> {
    let limits = &subscription.settings.consumer;
    if limits.in_flight_max.is_none() && limits.in_flight_bytes_max.is_none() {
        return Some(request);
    }
    let in_flight = subscription.in_flight(now);
    let free_count = limits.in_flight_max.map_or(usize::MAX, usize::from).saturating_sub(in_flight.count);
    let free_bytes = limits.in_flight_bytes_max.unwrap_or(u64::MAX).saturating_sub(in_flight.bytes);
    request.messages_max = request.messages_max.min(free_count);
    request.bytes_max = request.bytes_max.min(free_bytes);
    (free_count > 0 && free_bytes > 0).then_some(request)
}

fn gone() -> QueueError {
    QueueError::NoSubscription("it was deleted".to_owned())
}

/// Why no more messages are looked at.
enum Stop {
    End,
    Scanned,
    Unread(UnreadGroup),
}

/// One pull while it chooses.
struct Selection<'s> {
    id: u32,
    run_id: u64,
    topic: u32,
    request: PullRequest,
    ordering: KeyOrdering,
    runs: Runs,
    now: Now,
    lease_until: Timestamp,
    /// Open messages of all tenants.
    open_max: u64,
    changes: Changes<'s>,
    deliveries: Vec<Delivery>,
    bytes: u64,
}

impl Selection<'_> {
    fn run(&mut self) -> Stop {
        let mut steps = 0;
        while steps < SCAN_STEPS_MAX {
            if self.deliveries.len() >= self.request.messages_max.clamp(1, PULL_MESSAGES_MAX)
                || (!self.deliveries.is_empty() && self.bytes >= self.request.bytes_max)
            {
                return Stop::End;
            }
            match self.step() {
                Ok(more) => steps += 1 + more,
                Err(stop) => return stop,
            }
        }
        Stop::Scanned
    }

    /// Examines what comes next. Returns the steps it cost beyond those of a plain message.
    fn step(&mut self) -> Result<usize, Stop> {
        if self.view()?.due_streak >= DUE_STREAK_MAX {
            return self.step_ahead_of_due();
        }
        let subscription = self.view()?;
        let due_streak = subscription.due_streak;
        let due = subscription.first_due(self.now);
        let delayed = subscription.deferred(Cause::Delayed);
        let first_delayed = past(delayed.due(), self.now).next();
        if let Some((since, first)) = first_delayed
            && due.is_none_or(|open| (since, first) < open)
            && self.may_open_deferred()
        {
            let chunk = delayed.chunk(first);
            return self.review_delayed(chunk).inspect(|_| self.set_due_streak(due_streak + DUE_STREAK_PER_REVIEW));
        }
        if let Some((_, sequence)) = due {
            let key = subscription.get(sequence).map_or(0, |open| open.key);
            match self.message_at(sequence)? {
                Some(message) => self.hand_out_again(message),
                None => self.settle(sequence, key),
            }
            self.set_due_streak(due_streak + 1);
            return Ok(0);
        }
        if due_streak > 0 {
            self.set_due_streak(0);
            return Ok(0);
        }
        if let Some(key) = self.runs.growing.pop_front() {
            return self.continue_run(key).map(|()| 0);
        }
        let subscription = self.view()?;
        // In order while there is room, which needs no search.
        let first_blocked = subscription.deferred(Cause::Blocked).within(0..=u64::MAX).next();
        if let Some(sequence) = first_blocked
            && !self.is_crowded()
        {
            return self.open_blocked(sequence).map(|()| 0);
        }
        if let Some(key) = subscription.first_free_backlog()
            && self.may_open_deferred()
        {
            return self.search_backlog(key);
        }
        if self.is_full(subscription.entry_count(), 1) {
            return self.free_capacity().map(|()| 0);
        }
        let cursor = subscription.next;
        let message = self.message_from(cursor)?.ok_or(Stop::End)?;
        Ok(self.hand_out_new(message))
    }

    /// Examines the message after the cursor although others are due. Their turn returns once one is handed out, or none can be.
    fn step_ahead_of_due(&mut self) -> Result<usize, Stop> {
        let subscription = self.view()?;
        let delivery_count = self.deliveries.len();
        let next =
            if self.is_full(subscription.entry_count(), 1) { None } else { self.message_from(subscription.next)? };
        // A delayed message must not overtake those with its key that became due earlier.
        let is_past = |message: &Message| message.not_before().is_some_and(|time| time.is_past(self.now));
        let next = next.filter(|message| message.ordering_key().is_none() || !is_past(message));
        let steps = next.map(|message| self.hand_out_new(message));
        if steps.is_none() || self.deliveries.len() > delivery_count {
            self.set_due_streak(DUE_STREAK_MAX - 1);
        }
        Ok(steps.unwrap_or(0))
    }

    fn set_due_streak(&mut self, due_streak: usize) {
        if let Some(subscription) = self.subscription() {
            subscription.due_streak = due_streak;
        }
    }

    fn view(&self) -> Result<&Subscription, Stop> {
        self.changes.state.subscriptions.get(&self.id).ok_or(Stop::End)
    }

    fn subscription(&mut self) -> Option<&mut Subscription> {
        self.changes.subscription()
    }

    /// Tells whether `count` open messages reach one `share`th of what the subscription may have.
    fn is_full(&self, count: usize, share: u64) -> bool {
        let state = &self.changes.state;
        let count = count as u64 * share;
        // Subscriptions with few open messages continue, so that one subscription's dead letters do not stop the others.
        let few = (self.open_max / 4 / state.subscriptions.len() as u64).max(OPEN_SHARE as u64);
        let is_admitted =
            |subscription: &Subscription| state.open.admits(&subscription.tenant, 1, self.open_max / share);
        count >= OPEN_PER_SUBSCRIPTION_MAX as u64 || (count >= few && !self.view().is_ok_and(is_admitted))
    }

    /// Tells whether messages that have to wait are deferred, to leave room for those that do not.
    fn is_crowded(&self) -> bool {
        self.view().is_ok_and(|of| self.is_full(of.entry_count(), WAITING_SHARE))
    }

    /// Chunks do not count here: if they filled the limit, none of them could ever be emptied.
    fn may_open_deferred(&self) -> bool {
        self.view().is_ok_and(|of| !self.is_full(of.open_count(), 1))
    }

    /// The first message of the topic from `sequence` on.
    fn message_from(&mut self, sequence: u64) -> Result<Option<Message>, Stop> {
        match self.changes.state.next_message(self.topic, sequence) {
            Next::Unread(part, index) => Err(Stop::Unread(UnreadGroup { part, index })),
            Next::Message(message) => Ok(Some(message)),
            Next::End => Ok(None),
        }
    }

    /// `None` if the message was dropped to make room, or is damaged.
    fn message_at(&mut self, sequence: u64) -> Result<Option<Message>, Stop> {
        Ok(self.message_from(sequence)?.filter(|message| message.sequence() == sequence))
    }

    fn hand_out_again(&mut self, message: Message) {
        let sequence = message.sequence();
        let now = self.now;
        let Some(open) = self.view().ok().and_then(|subscription| subscription.get(sequence).cloned()) else { return };
        let is_blocked = self.is_blocked(sequence, &open);
        let Some(subscription) = self.subscription() else { return };
        if open.expires.is_some_and(|until| until.is_past(now)) {
            subscription.counts.expired += 1;
            self.settle(sequence, open.key);
        } else if is_blocked {
            let key = open.key;
            self.block(&message, open);
            // It may have been the last message of a run to hold the key.
            release_key(&mut self.changes, key);
        } else if open.attempts >= subscription.settings.attempts_max {
            subscription.counts.dead_lettered += 1;
            let key = open.key;
            let error = if open.error.is_empty() { "its lease ended".into() } else { open.error.clone() };
            let state = OpenState::Dead(DeadReason::AttemptsUsed);
            self.note(sequence, OpenMessage { state, due: now.steady, error, ..open });
            release_key(&mut self.changes, key);
        } else {
            self.hand_out(message, open);
        }
    }

    /// Examines the message after the cursor. Returns the steps it cost beyond those of a plain message.
    fn hand_out_new(&mut self, message: Message) -> usize {
        let sequence = message.sequence();
        let now = self.now;
        self.changes.move_cursor(sequence + 1);
        let Some(subscription) = self.subscription() else { return 0 };
        // After a replay: it has been a dead letter since.
        if subscription.get(sequence).is_some() {
            return 0;
        }
        if message.is_expired(now) {
            subscription.counts.expired += 1;
            return 0;
        }
        let (is_wanted, steps) = match &subscription.settings.filter {
            Some(filter) => filter.admits(&message),
            None => (true, 0),
        };
        if !is_wanted {
            return steps;
        }
        let open = self.opened(&message);
        if !open.due().is_past(now) {
            self.delay(&message, open);
        } else if self.is_blocked(sequence, &open) {
            self.block(&message, open);
        } else {
            self.hand_out(message, open);
        }
        steps
    }

    fn hand_out(&mut self, message: Message, open: OpenMessage) {
        let sequence = message.sequence();
        let now = self.now;
        let leased = OpenMessage {
            state: OpenState::Leased,
            due: self.lease_until,
            attempts: open.attempts.saturating_add(1),
            deliveries: open.deliveries.wrapping_add(1),
            run_id: self.run_id,
            ..open
        };
        let Some(subscription) = self.subscription() else { return };
        subscription.counts.delivered += 1;
        subscription.counts.redelivered += u64::from(leased.deliveries > 1);
        let epoch = subscription.epoch;
        let attempts_max = subscription.settings.attempts_max;
        self.bytes += message.bytes().len() as u64;
        self.deliveries.push(Delivery {
            receipt: Receipt {
                subscription: self.id,
                sequence,
                delivery: leased.deliveries,
                epoch,
                run_id: self.run_id,
            },
            message,
            attempt: leased.attempts,
            is_last_attempt: leased.attempts >= attempts_max,
            lease_until: now.shown(leased.due),
            expires_in: leased.expires.map(|until| until.after(now)),
        });
        self.note_run(sequence, &leased);
        self.note(sequence, leased);
    }

    fn note(&mut self, sequence: u64, message: OpenMessage) {
        self.changes.open(sequence, message);
    }

    fn settle(&mut self, sequence: u64, key: u64) {
        self.changes.settle(sequence);
        release_key(&mut self.changes, key);
    }
}

/// Releases the next message with a key, when no other one holds it.
pub(crate) fn release_key(changes: &mut Changes<'_>, key: u64) {
    if let Some((sequence, message)) = changes.subscription().and_then(|of| of.released(key)) {
        changes.open(sequence, message);
    }
}
