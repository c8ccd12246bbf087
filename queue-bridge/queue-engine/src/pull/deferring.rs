//! How a pull defers messages that have to wait, and opens them when their turn comes. See [`crate::deferred`].
//!
//! A review or a search can be interrupted by a group that has to be read. Each records how far it came, because the
//! cache may be too small for all the groups that it needs.

use super::{Selection, Stop, release_key};
use crate::deferred::{Backlog, Cause, Chunk, Earliest};
use crate::limits::SCAN_STEPS_MAX;
use crate::message::Message;
use crate::open_message::{OpenMessage, OpenState};

impl Selection<'_> {
    /// Keeps a new message until its time has come.
    pub(super) fn delay(&mut self, message: &Message, open: OpenMessage) {
        if self.is_crowded() { self.defer(Cause::Delayed, message) } else { self.note(message.sequence(), open) }
    }

    /// Keeps a message until those before it with its key are settled.
    pub(super) fn block(&mut self, message: &Message, open: OpenMessage) {
        let sequence = message.sequence();
        let key = open.key;
        let Ok(subscription) = self.view() else { return };
        let backlog = subscription.backlog(key);
        let is_open = subscription.get(sequence).is_some();
        // An open message would overtake the deferred ones before it.
        let should_defer = backlog.first < sequence || self.is_crowded();
        // A bit cannot count attempts.
        if open.deliveries > 0 || !should_defer {
            return self.note(sequence, OpenMessage { state: OpenState::Blocked, ..open });
        }
        self.defer(Cause::Blocked, message);
        self.changes.put_backlog(key, Backlog { first: backlog.first.min(sequence), last: backlog.last.max(sequence) });
        if is_open {
            self.settle(sequence, key);
        }
    }

    /// Defers an open message that waits, or ends the pull if there is none. Messages can fill the limit that were opened
    /// under a higher one, such as before a restart with less memory.
    pub(super) fn free_capacity(&mut self) -> Result<(), Stop> {
        let (sequence, open) = self.view()?.last_deferrable().ok_or(Stop::End)?;
        match self.message_at(sequence)? {
            Some(message) if open.state == OpenState::Blocked => self.block(&message, open),
            Some(message) => {
                self.defer(Cause::Delayed, &message);
                self.changes.settle(sequence);
            }
            None => self.settle(sequence, open.key),
        }
        Ok(())
    }

    fn defer(&mut self, cause: Cause, message: &Message) {
        let Ok(subscription) = self.view() else { return };
        let mut chunk = subscription.deferred(cause).chunk(message.sequence());
        chunk.insert(message.sequence());
        let due = if cause == Cause::Delayed { message.not_before() } else { None };
        chunk.due.include(due);
        chunk.expires.include(message.expires_rounded());
        self.changes.put_chunk(cause, chunk);
    }

    /// Opens the delayed messages of a chunk that are due, and notes when the others are. Returns the steps it cost.
    pub(super) fn review_delayed(&mut self, mut chunk: Chunk) -> Result<usize, Stop> {
        let from = std::mem::take(&mut chunk.review_from);
        if from == 0 {
            chunk.due = Earliest::NEVER;
        }
        let mut steps = 0;
        let mut outcome = Ok(());
        for sequence in chunk.sequences_from(from) {
            let may_open = self.may_open_deferred();
            if may_open {
                outcome = self.review_one(&mut chunk, sequence);
            }
            if !may_open || outcome.is_err() {
                chunk.review_from = sequence;
                break;
            }
            steps += 1;
        }
        self.changes.put_chunk(Cause::Delayed, chunk);
        outcome.map(|()| steps)
    }

    fn review_one(&mut self, chunk: &mut Chunk, sequence: u64) -> Result<(), Stop> {
        match self.message_at(sequence)?.map(|message| self.opened(&message)) {
            Some(open) if !open.due().is_past(self.now) => chunk.due.include(Some(open.due())),
            Some(open) => {
                chunk.remove(sequence);
                self.note(sequence, open);
            }
            None => chunk.remove(sequence),
        }
        Ok(())
    }

    /// Looks for the first deferred message with a key among those of all keys, and opens it. Returns the steps it cost.
    pub(super) fn search_backlog(&mut self, key: u64) -> Result<usize, Stop> {
        let mut backlog = self.view()?.backlog(key);
        let mut steps = 0;
        let mut found = Ok(None);
        while steps < SCAN_STEPS_MAX {
            let Some(sequence) = self.view()?.deferred(Cause::Blocked).within(backlog.first..=backlog.last).next()
            else {
                backlog = Backlog::EMPTY;
                break;
            };
            backlog.first = sequence;
            let is_of_key = |message: Option<Message>| message.is_none_or(|message| message.key_hash() == key);
            found = self.message_at(sequence).map(|message| is_of_key(message).then_some(sequence));
            if !matches!(found, Ok(None)) {
                break;
            }
            backlog.first += 1;
            steps += 1;
        }
        self.changes.put_backlog(key, backlog);
        if let Some(sequence) = found? {
            self.open_blocked(sequence)?;
        }
        Ok(steps)
    }

    /// Opens a blocked message that is the first deferred one of its key, or forgets it if it is missing.
    pub(super) fn open_blocked(&mut self, sequence: u64) -> Result<(), Stop> {
        let message = self.message_at(sequence)?;
        let mut chunk = self.view()?.deferred(Cause::Blocked).chunk(sequence);
        chunk.remove(sequence);
        self.changes.put_chunk(Cause::Blocked, chunk);
        let Some(message) = message else { return Ok(()) };
        let key = message.key_hash();
        let open = OpenMessage::new(&message);
        let backlog = Backlog { first: sequence + 1, ..self.view()?.backlog(key) };
        self.changes.put_backlog(key, backlog);
        self.note(sequence, OpenMessage { state: OpenState::Blocked, ..open });
        release_key(&mut self.changes, key);
        Ok(())
    }
}
