//! Settling: what a consumer says about the messages it was handed.

use crate::QueueError;
use crate::clocks::Now;
use crate::engine::{Changes, Engine, SubscriptionRef, WhenDurable};
use crate::limits::{ERROR_BYTES_MAX, LEASE_MAX};
use crate::open_message::{AT_ONCE, DeadReason, OpenMessage, OpenState};
use crate::pull::release_key;
use crate::receipt::Receipt;
use crate::state::QueueState;
use crate::subscription::Subscription;
use std::time::Duration;

/// How a message is settled.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// It is done, and never handed out again.
    Ack,
    /// It failed: another attempt after the pause of the subscription, or this one. After the last attempt it is a dead
    /// letter.
    Nack {
        /// How long to wait instead.
        delay: Option<Duration>,
        /// What went wrong.
        error: String,
    },
    /// It was not tried: handed out again at once, and not counted as an attempt.
    Release,
    /// It failed through no fault of its own: handed out again after a pause, and not counted as an attempt.
    Postpone {
        /// The pause.
        delay: Duration,
        /// What went wrong.
        error: String,
    },
    /// Extends the lease to this long from now.
    Extend(Duration),
    /// No attempt will help: it is a dead letter.
    Reject {
        /// What is wrong with it.
        error: String,
        /// The reason recorded with the dead letter.
        reason: DeadReason,
    },
}

impl Action {
    /// Validates the action.
    ///
    /// # Errors
    /// When its lease or its delay is too long.
    pub fn check(&self) -> Result<(), QueueError> {
        match self {
            Action::Extend(time) | Action::Nack { delay: Some(time), .. } | Action::Postpone { delay: time, .. }
                if *time > LEASE_MAX =>
            {
                Err(QueueError::Invalid("a lease or a delay may be at most 12 hours".to_owned()))
            }
            _ => Ok(()),
        }
    }
}

/// What became of one receipt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SettleOutcome {
    /// The action was applied.
    Done,
    /// The message is settled or was handed out again since; nothing has changed.
    LeaseLost,
    /// Another queue made this delivery; nothing has changed.
    Foreign,
}

impl Engine {
    /// Settles messages. The outcome counts once `done` is called with `Ok`.
    ///
    /// # Errors
    /// When there is no such subscription, or the log refuses.
    pub fn settle(
        &self,
        subscription: SubscriptionRef<'_>,
        actions: Vec<(Receipt, Action)>,
        done: WhenDurable,
    ) -> Result<Vec<SettleOutcome>, QueueError> {
        let now = self.shared.now();
        for (_, action) in &actions {
            action.check()?;
        }
        let mut state = self.shared.lock();
        let id = state.subscription_id(&subscription)?;
        let mut changes = Changes::new(&mut state, id);
        let settled = actions.into_iter().map(|(receipt, action)| {
            if receipt.subscription == id && settle_one(&mut changes, receipt, action, now) {
                SettleOutcome::Done
            } else if is_own(changes.state, receipt) {
                SettleOutcome::LeaseLost
            } else {
                SettleOutcome::Foreign
            }
        });
        let settled: Vec<SettleOutcome> = settled.collect();
        changes.log(&self.shared, done)?;
        drop(state);
        // Settling may unblock messages that wait for the same key, or make these messages due again.
        (self.shared.on_ready)(id);
        Ok(settled)
    }
}

impl Engine {
    /// Releases every in-flight message of a subscription whose only consumer restarts. They are redelivered at once,
    /// in order, without counting as an attempt. Returns how many.
    ///
    /// # Errors
    /// When there is no such subscription, or the log refuses.
    pub fn take_back(&self, subscription: SubscriptionRef<'_>, done: WhenDurable) -> Result<usize, QueueError> {
        let mut state = self.shared.lock();
        let id = state.subscription_id(&subscription)?;
        let mut changes = Changes::new(&mut state, id);
        let open = changes.subscription().into_iter().flat_map(|of| of.alive());
        let in_flight = open.filter(|(_, open)| open.state == OpenState::Leased);
        let in_flight: Vec<(u64, OpenMessage)> = in_flight.map(|(at, open)| (*at, open.clone())).collect();
        let count = in_flight.len();
        for (sequence, open) in in_flight {
            let attempts = open.attempts.saturating_sub(1);
            changes.open(sequence, OpenMessage { state: OpenState::Waiting, due: AT_ONCE, attempts, ..open });
        }
        changes.log(&self.shared, done)?;
        drop(state);
        (self.shared.on_ready)(id);
        Ok(count)
    }
}

/// Tells whether this queue may have made a delivery. A restored copy knows the start that it was copied from, but
/// not the deliveries that the original made afterwards.
fn is_own(state: &QueueState, receipt: Receipt) -> bool {
    state.run_ids.iter().rev().any(|id| *id == receipt.run_id)
        && state.subscriptions.get(&receipt.subscription).is_none_or(|subscription| was_issued(receipt, subscription))
}

/// Whether the subscription can have made the delivery that a receipt names.
fn was_issued(receipt: Receipt, subscription: &Subscription) -> bool {
    match subscription.get(receipt.sequence) {
        _ if receipt.epoch != subscription.epoch => receipt.epoch < subscription.epoch,
        Some(open) if open.deliveries == receipt.delivery => open.run_id == receipt.run_id,
        Some(open) => receipt.delivery < open.deliveries,
        None => receipt.sequence < subscription.next,
    }
}

/// Applies an action; `false` if the receipt is not that of the message's current lease.
fn settle_one(changes: &mut Changes<'_>, receipt: Receipt, action: Action, now: Now) -> bool {
    let Receipt { sequence, delivery, epoch, run_id, .. } = receipt;
    let Some(subscription) = changes.subscription() else { return false };
    let open = if subscription.epoch == epoch { subscription.get(sequence) } else { None };
    let Some(open) = open else { return false };
    if open.state != OpenState::Leased || open.deliveries != delivery || open.run_id != run_id {
        return false;
    }
    let open = open.clone();
    let key = open.key;
    let settings = &subscription.settings;
    let next = match action {
        Action::Ack => {
            subscription.counts.done += 1;
            None
        }
        Action::Nack { error, .. } if open.attempts >= settings.attempts_max => Some(OpenMessage {
            state: OpenState::Dead(DeadReason::AttemptsUsed),
            due: now.steady,
            error: cut(&error),
            ..open
        }),
        Action::Nack { delay, error } => {
            let pause = delay.unwrap_or_else(|| settings.backoff(open.attempts, sequence.wrapping_mul(0x9e37_79b9)));
            let due = if pause.is_zero() { AT_ONCE } else { now.steady.saturating_add(pause) };
            Some(OpenMessage { state: OpenState::Waiting, due, error: cut(&error), ..open })
        }
        Action::Release => {
            let attempts = open.attempts.saturating_sub(1);
            Some(OpenMessage { state: OpenState::Waiting, due: AT_ONCE, attempts, ..open })
        }
        Action::Postpone { delay, error } => {
            let due = now.steady.saturating_add(delay);
            let attempts = open.attempts.saturating_sub(1);
            Some(OpenMessage { state: OpenState::Waiting, due, attempts, error: cut(&error), ..open })
        }
        Action::Extend(lease) => Some(OpenMessage { due: now.steady.saturating_add(lease), ..open }),
        Action::Reject { error, reason } => {
            Some(OpenMessage { state: OpenState::Dead(reason), due: now.steady, error: cut(&error), ..open })
        }
    };
    subscription.counts.dead_lettered += u64::from(next.as_ref().is_some_and(OpenMessage::is_dead));
    match next {
        Some(message) => changes.open(sequence, message),
        None => changes.settle(sequence),
    }
    release_key(changes, key);
    true
}

/// The beginning of an error text, as much as is kept.
fn cut(error: &str) -> Box<str> {
    error.get(..error.floor_char_boundary(ERROR_BYTES_MAX)).unwrap_or_default().into()
}
