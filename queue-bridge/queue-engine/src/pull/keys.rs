//! Decides whether a message has to wait for another one with its ordering key.
//!
//! Always true:
//! - the messages of a key that are leased at one time were leased by one pull, in order;
//! - a message that has failed is leased alone, so that it cannot use up the attempts of those behind it.

use super::{Selection, Stop};
use crate::message::Message;
use crate::open_message::OpenMessage;
use crate::settings::KeyOrdering;
use std::collections::{HashMap, VecDeque};

/// The runs of one pull: several messages of a key, with [`KeyOrdering::Runs`].
#[derive(Debug, Default)]
pub(super) struct Runs {
    /// The last sequence of each run, by its key.
    ends: HashMap<u64, u64>,
    /// The keys of the runs that have grown, and may continue with a blocked message.
    pub(super) growing: VecDeque<u64>,
}

impl Selection<'_> {
    /// The state of a message that has never been handed out.
    pub(super) fn opened(&self, message: &Message) -> OpenMessage {
        let open = OpenMessage::new(message);
        if self.ordering == KeyOrdering::Ignored { OpenMessage { key: 0, ..open } } else { open }
    }

    /// Tells whether a message has to wait for another one with its key.
    pub(super) fn is_blocked(&self, sequence: u64, open: &OpenMessage) -> bool {
        let key = open.key;
        let Ok(subscription) = self.view() else { return false };
        if key == 0 {
            return false;
        }
        // A message that was handed out before has passed those that are deferred.
        if open.deliveries == 0 && subscription.backlog(key).first < sequence {
            return true;
        }
        if let Some(end) = self.runs.ends.get(&key) {
            let mut waiting = subscription.holders(key, end + 1).take(1).chain(subscription.first_blocked(key));
            return open.attempts > 0 || sequence < *end || waiting.any(|other| other < sequence);
        }
        if !open.holds_key() {
            return subscription.holders(key, 0).next().is_some();
        }
        // The rest of an earlier run continues with its first message, once all its leases have ended.
        let has_turn =
            |other: u64| other == sequence || (other > sequence && subscription.is_unleased(self.now, other));
        if !subscription.holders(key, 0).all(has_turn) {
            return true;
        }
        // A retry stays ahead of a message that was redriven meanwhile.
        let is_retry = open.attempts > 0 && self.ordering != KeyOrdering::Runs;
        !is_retry && subscription.first_blocked(key).is_some_and(|first| first < sequence)
    }

    /// Notes a message that is being leased.
    pub(super) fn note_run(&mut self, sequence: u64, leased: &OpenMessage) {
        if self.ordering == KeyOrdering::Runs && leased.key != 0 && leased.attempts == 1 {
            self.runs.ends.insert(leased.key, sequence);
            self.runs.growing.push_back(leased.key);
        }
    }

    /// Leases the first blocked message of a key, if it can join that key's run.
    pub(super) fn continue_run(&mut self, key: u64) -> Result<(), Stop> {
        let subscription = self.view()?;
        let Some(sequence) = subscription.first_blocked(key) else { return Ok(()) };
        if subscription.get(sequence).is_some_and(|open| self.is_blocked(sequence, open)) {
            return Ok(());
        }
        match self.message_at(sequence)? {
            Some(message) => self.hand_out_again(message),
            None => self.settle(sequence, key),
        }
        Ok(())
    }
}
