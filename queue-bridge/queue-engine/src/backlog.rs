//! Shows the messages that a subscription has not settled, without leasing any.

use crate::administration::PageSize;
use crate::deferred::Cause;
use crate::engine::{Engine, SubscriptionRef};
use crate::error::QueueError;
use crate::limits::EXAMINED_AT_ONCE;
use crate::message::Message;
use crate::open_message::OpenState;
use std::collections::BTreeMap;

/// A message that is neither settled nor a dead letter.
#[derive(Debug, Clone)]
pub struct UnsettledMessage {
    /// The message.
    pub message: Message,
    /// A consumer has it.
    pub is_leased: bool,
    /// How often it was tried.
    pub attempts: u32,
}

impl Engine {
    /// The oldest unsettled messages of a subscription. Blocks on the disk.
    ///
    /// With a filter, only a limited number of messages are tested, so the list may end early.
    ///
    /// # Errors
    /// When there is no such subscription, or the disk fails.
    pub fn peek(
        &self,
        subscription: SubscriptionRef<'_>,
        limit: PageSize,
    ) -> Result<Vec<UnsettledMessage>, QueueError> {
        let now = self.shared.now();
        let (topic, mut next, filter, mut behind) = {
            let state = self.shared.lock();
            let found = state.subscriptions.get(&state.subscription_id(&subscription)?);
            let found = found.ok_or_else(|| QueueError::NoSubscription(subscription.subscription.to_string()))?;
            let open = found.alive().iter().take(limit.messages);
            let open = open.map(|(sequence, entry)| {
                (*sequence, (entry.state == OpenState::Leased && entry.due > now.steady, entry.attempts))
            });
            let deferred = Cause::ALL
                .into_iter()
                .flat_map(|cause| found.deferred(cause).within(0..=u64::MAX).take(limit.messages));
            let behind: BTreeMap<u64, (bool, u32)> =
                deferred.map(|sequence| (sequence, (false, 0))).chain(open).collect();
            (found.topic, found.next, found.settings.filter.clone(), behind)
        };
        let mut messages = Vec::new();
        let mut bytes = 0;
        for _ in 0..limit.messages + EXAMINED_AT_ONCE {
            if messages.len() >= limit.messages || bytes >= limit.bytes {
                break;
            }
            let taken = behind.pop_first();
            let Some(message) = self.fetch_from(topic, taken.map_or(next, |(sequence, _)| sequence))? else { break };
            let is_due = match taken {
                Some((sequence, _)) => message.sequence() == sequence,
                None => {
                    next = message.sequence() + 1;
                    !message.is_expired(now) && filter.as_ref().is_none_or(|filter| filter.matches(&message))
                }
            };
            if is_due {
                let (is_leased, attempts) = taken.map_or((false, 0), |(_, state)| state);
                bytes += message.bytes().len() as u64;
                messages.push(UnsettledMessage { message, is_leased, attempts });
            }
        }
        Ok(messages)
    }
}
