//! Lists, redrives and deletes dead letters. They remain ordinary messages of their topic and are not copied.

use crate::QueueError;
use crate::administration::PageSize;
use crate::engine::{Changes, Engine, SubscriptionRef, WhenDurable};
use crate::limits::{CHANGED_AT_ONCE, SELECTED_MAX};
use crate::message::Message;
use crate::open_message::{AT_ONCE, DeadReason, OpenMessage, OpenState};
use crate::pull::release_key;
use basics::Timestamp;
use std::collections::BTreeSet;

/// A message that a subscription gave up.
#[derive(Debug, Clone)]
pub struct DeadLetter {
    /// The message.
    pub message: Message,
    /// Why it is a dead letter.
    pub reason: DeadReason,
    /// The error reported by the last consumer.
    pub error: String,
    /// How often it was tried.
    pub attempts: u32,
    /// When it became a dead letter.
    pub dead_since: Timestamp,
}

/// The result of a redrive.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Redriven {
    /// Dead letters that are handed out again.
    pub count: usize,
    /// How many of them had a time to live, which no longer applies.
    pub without_ttl: usize,
}

/// Which dead letters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DeadLetterSelection {
    /// All of them.
    All,
    /// All with this reason.
    Reason(DeadReason),
    /// These, by their sequences; at most [`SELECTED_MAX`].
    Sequences(Vec<u64>),
}

impl Engine {
    /// Dead letters from `from` on, in the order of their sequences, and the sequence of the next one, when there is one.
    /// Blocks on the disk.
    ///
    /// # Errors
    /// When there is no such subscription, or the disk fails.
    pub fn dead_letters(
        &self,
        subscription_ref: SubscriptionRef<'_>,
        from: u64,
        limit: PageSize,
    ) -> Result<(Vec<DeadLetter>, Option<u64>), QueueError> {
        let state = self.shared.lock();
        let id = state.subscription_id(&subscription_ref)?;
        let Some(subscription) = state.subscriptions.get(&id) else {
            return Err(QueueError::NoSubscription(subscription_ref.subscription.to_string()));
        };
        let topic = subscription.topic;
        // One more than the page holds tells where the next page begins.
        let dead = subscription.dead().range(from..).take(limit.messages.saturating_add(1));
        let found: Vec<(u64, OpenMessage)> = dead.map(|(sequence, open)| (*sequence, open.clone())).collect();
        // The bodies are read from the disk without the lock.
        drop(state);

        let now = self.shared.now();
        let mut letters = Vec::with_capacity(found.len());
        let mut bytes = 0;
        for (sequence, open) in found {
            if letters.len() >= limit.messages || bytes >= limit.bytes {
                return Ok((letters, Some(sequence)));
            }
            let message = self.fetch_from(topic, sequence)?.filter(|message| message.sequence() == sequence);
            if let Some(message) = message
                && let OpenState::Dead(reason) = open.state
            {
                bytes += message.bytes().len() as u64;
                let error = open.error.into();
                let attempts = open.attempts;
                let dead_since = now.shown(open.due);
                letters.push(DeadLetter { message: message.detached(), reason, error, attempts, dead_since });
            }
        }
        Ok((letters, None))
    }

    /// Redelivers dead letters as if they had never been tried. They no longer expire, since a redrive requests their
    /// delivery. Blocks if there are many.
    ///
    /// # Errors
    /// When there is no such subscription, or the log refuses; some may have been redriven by then.
    pub fn redrive(
        &self,
        subscription: SubscriptionRef<'_>,
        selection: &DeadLetterSelection,
        done: WhenDurable,
    ) -> Result<Redriven, QueueError> {
        let mut redriven = Redriven::default();
        let count_and_reset = |open: OpenMessage| {
            redriven.count += 1;
            redriven.without_ttl += usize::from(open.expires.is_some());
            Some(reset_for_redrive(open))
        };
        self.change_dead(subscription, selection, count_and_reset, done)?;
        Ok(redriven)
    }

    /// Deletes dead letters. Returns how many. Blocks while there are many.
    ///
    /// # Errors
    /// As [`Engine::redrive`].
    pub fn delete_dead(
        &self,
        subscription: SubscriptionRef<'_>,
        selection: &DeadLetterSelection,
        done: WhenDurable,
    ) -> Result<usize, QueueError> {
        let mut count = 0;
        let count_and_delete = |_| {
            count += 1;
            None
        };
        self.change_dead(subscription, selection, count_and_delete, done)?;
        Ok(count)
    }

    /// Changes dead letters in sequence order, in batches, releasing the lock in between.
    ///
    /// `change` returns the new state of a message, or `None` to delete it.
    fn change_dead(
        &self,
        subscription: SubscriptionRef<'_>,
        selection: &DeadLetterSelection,
        mut change: impl FnMut(OpenMessage) -> Option<OpenMessage>,
        done: WhenDurable,
    ) -> Result<(), QueueError> {
        let wanted: Option<BTreeSet<u64>> = match selection {
            DeadLetterSelection::Sequences(sequences) if sequences.len() > SELECTED_MAX => {
                return Err(QueueError::Invalid(format!("a request may select at most {SELECTED_MAX} dead letters")));
            }
            DeadLetterSelection::Sequences(sequences) => Some(sequences.iter().copied().collect()),
            DeadLetterSelection::All | DeadLetterSelection::Reason(_) => None,
        };
        let is_selected = |sequence: u64, open: &OpenMessage| match selection {
            DeadLetterSelection::All => true,
            DeadLetterSelection::Reason(reason) => open.state == OpenState::Dead(*reason),
            DeadLetterSelection::Sequences(_) => wanted.as_ref().is_some_and(|wanted| wanted.contains(&sequence)),
        };
        let mut from = 0;
        let mut end = None;
        loop {
            let mut state = self.shared.lock();
            let id = state.subscription_id(&subscription)?;
            let Some(subscription) = state.subscriptions.get(&id) else { return Ok(()) };
            // Messages that become dead letters meanwhile are left for the next request.
            let end = *end.get_or_insert_with(|| subscription.dead().last_key_value().map_or(0, |(last, _)| *last));
            let examined = subscription.dead().range(from..end + 1).take(CHANGED_AT_ONCE);
            let examined: Vec<(u64, OpenMessage)> = examined.map(|(at, open)| (*at, open.clone())).collect();
            let is_last = examined.len() < CHANGED_AT_ONCE;
            from = examined.last().map_or(from, |(last, _)| last + 1);
            let mut changes = Changes::new(&mut state, id);
            let mut keys = BTreeSet::new();
            for (sequence, open) in examined {
                if !is_selected(sequence, &open) {
                    continue;
                }
                keys.insert(open.key);
                match change(open) {
                    Some(message) => changes.open(sequence, message),
                    None => changes.settle(sequence),
                }
            }
            for key in keys {
                release_key(&mut changes, key);
            }
            if is_last {
                // The log writes in order: once this is durable, all before it is.
                changes.log(&self.shared, done)?;
                drop(state);
                (self.shared.on_ready)(id);
                return Ok(());
            }
            if !changes.is_empty() {
                changes.log(&self.shared, Box::new(|_| ()))?;
            }
        }
    }
}

/// Makes a dead letter deliverable at once, without its attempts, expiry time and error.
fn reset_for_redrive(open: OpenMessage) -> OpenMessage {
    // Messages with a key go one after the other, the lowest sequence first.
    let state = if open.key == 0 { OpenState::Waiting } else { OpenState::Blocked };
    OpenMessage { state, due: AT_ONCE, attempts: 0, expires: None, error: "".into(), ..open }
}
