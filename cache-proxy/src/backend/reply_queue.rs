//! The replies of one client: a slot for each request in flight, filled by whichever connection has the reply.
//!
//! Always true:
//! - replies leave in the order of the requests, in whatever order they arrive;
//! - each request has one reply: one that arrives after its timeout, or a second time, is dropped;
//! - a reply that has begun to leave is completed, or the client is disconnected.

use super::near_cache::Invalidation;
use super::rewrite::Rewrite;
use crate::charge::Charge;
use crate::command::{Outcome, RequestSummary};
use crate::limits::UNCHARGED_BYTES;
use crate::telemetry::Sampler;
use basics::MemoryBudget;
use parking_lot::{Mutex, MutexGuard};
use std::collections::VecDeque;
use std::io;
use std::task::{Context, Poll, Waker};
use tokio::time::Instant;

/// Why a client cannot be served any longer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ReplyError {
    #[error("a reply was only partly sent and cannot be completed")]
    HalfReply,
    #[error("there is no memory for its replies")]
    NoMemory,
}

impl From<ReplyError> for io::Error {
    fn from(spoiled: ReplyError) -> io::Error {
        io::Error::other(spoiled)
    }
}

/// What is known of a reply before it arrives.
#[derive(Debug)]
pub(crate) struct ExpectedReply {
    /// When its timeout begins.
    pub(crate) since: Instant,
    pub(crate) rewrite: Option<Box<Rewrite>>,
    /// Near values to forget before the reply leaves.
    pub(crate) forget: Option<Box<Invalidation>>,
    /// The client does not want this reply.
    pub(crate) is_muted: bool,
}

impl ExpectedReply {
    pub(crate) fn at(since: Instant) -> ExpectedReply {
        ExpectedReply { since, rewrite: None, forget: None, is_muted: false }
    }
}

/// A snapshot of a queue.
#[derive(Debug, Clone, Copy)]
pub(crate) struct QueueStatus {
    /// The number of the first request without a reply.
    pub(crate) completed: u64,
    /// Requests whose replies are not ready to leave.
    pub(crate) pending: usize,
    /// Bytes that are ready to leave.
    pub(crate) unsent_bytes: usize,
    /// The length of the longest recent reply, as an estimate of those to come.
    pub(crate) reply_bytes: usize,
    /// So much has arrived at once that other clients should not have to wait behind this one.
    pub(crate) has_long_replies: bool,
}

impl QueueStatus {
    pub(crate) fn has_reply(self, number: u64) -> bool {
        number < self.completed
    }
}

#[derive(Debug)]
struct Slot {
    expected: ExpectedReply,
    /// The request, for the sampler.
    summary: Option<RequestSummary>,
    /// What has arrived while earlier replies are missing.
    reply: Vec<u8>,
    is_done: bool,
}

#[derive(Debug, Default)]
struct Inner {
    /// Bytes that are ready to leave.
    out: Vec<u8>,
    /// The number of the first slot.
    first: u64,
    slots: VecDeque<Slot>,
    /// Push messages that wait for the end of a reply.
    messages: Vec<u8>,
    /// Bytes in the slots, in their rewrites, and in `messages`.
    waiting_bytes: usize,
    /// `out` ends inside a reply or message.
    is_inside: bool,
    /// What has arrived of the current reply, and the length of the longest recent one, which fades with each reply.
    arriving_bytes: usize,
    reply_bytes: usize,
    spoiled: Option<ReplyError>,
    has_long_replies: bool,
    charge: Charge,
    waker: Option<Waker>,
}

/// The replies of one client, in order.
#[derive(Debug)]
pub(crate) struct ReplyQueue {
    budget: MemoryBudget,
    sampler: Option<Sampler>,
    inner: Mutex<Inner>,
}

impl ReplyQueue {
    pub(crate) fn new(budget: MemoryBudget, sampler: Option<Sampler>) -> ReplyQueue {
        ReplyQueue { budget, sampler, inner: Mutex::default() }
    }

    /// Adds a slot for the reply to the next request, and returns its number.
    #[inline]
    pub(crate) fn expect(&self, expected: ExpectedReply, summary: Option<&RequestSummary>) -> u64 {
        let mut inner = self.inner.lock();
        inner.waiting_bytes += expected.rewrite.as_ref().map_or(0, |rewrite| rewrite.held_bytes());
        inner.slots.push_back(Slot { expected, summary: summary.copied(), reply: Vec::new(), is_done: false });
        inner.first + inner.slots.len() as u64 - 1
    }

    /// Replies to the next request at once.
    pub(crate) fn respond(&self, since: Instant, reply: &[u8], summary: Option<&RequestSummary>) {
        self.observe(summary, reply, since);
        self.append(since, reply);
    }

    /// Like [`ReplyQueue::respond`], with a value from the near cache.
    pub(crate) fn respond_near(&self, since: Instant, reply: &[u8], summary: Option<&RequestSummary>) {
        if let Some(sampler) = &self.sampler
            && let Some(summary) = summary
        {
            sampler.count(Outcome::NearHit);
            sampler.note(summary, Outcome::NearHit, since, sampler.picks());
        }
        self.append(since, reply);
    }

    /// Reports the outcome of a request to the sampler.
    pub(crate) fn observe(&self, summary: Option<&RequestSummary>, reply: &[u8], now: Instant) {
        if let Some(sampler) = &self.sampler
            && let Some(summary) = summary
        {
            let outcome = Outcome::new(summary.command(), reply);
            sampler.count(outcome);
            sampler.note(summary, outcome, now, sampler.picks());
        }
    }

    /// Puts a reply, or its next piece, into its slot.
    pub(crate) fn deliver(&self, number: u64, piece: &[u8], is_complete: bool, now: Instant) {
        let mut inner = self.inner.lock();
        let Some(index) = inner.index(number) else { return };
        inner.measure(piece.len(), is_complete);
        let Inner { out, slots, is_inside, waiting_bytes, .. } = &mut *inner;
        let slot = &mut slots[index];
        let rewritten;
        let piece = match &mut slot.expected.rewrite {
            None => piece,
            // Such replies arrive whole, one from each node that was queried.
            Some(rewrite) => {
                *waiting_bytes -= rewrite.held_bytes();
                let Some(reply) = rewrite.take(piece) else {
                    *waiting_bytes += rewrite.held_bytes();
                    return self.release(inner);
                };
                rewritten = reply;
                &rewritten
            }
        };
        if is_complete {
            // The outcome is in the first bytes, which may have left already.
            let has_begun = if index == 0 { *is_inside } else { !slot.reply.is_empty() };
            self.observe(slot.summary.as_ref(), if has_begun { b"" } else { piece }, now);
            slot.finish();
        }
        match index {
            _ if slot.expected.is_muted => {}
            0 => {
                out.extend_from_slice(piece);
                *is_inside = !is_complete;
            }
            _ => {
                *waiting_bytes += piece.len();
                slot.reply.extend_from_slice(piece);
            }
        }
        self.release(inner);
    }

    /// Takes the whole reply to one part of a split request.
    pub(crate) fn deliver_part(&self, number: u64, part: u32, reply: &[u8], now: Instant) {
        let mut inner = self.inner.lock();
        let Some(index) = inner.index(number) else { return };
        let Some(Rewrite::Split(split)) = inner.slots[index].expected.rewrite.as_deref_mut() else { return };
        let held_before = split.held_bytes();
        let is_last = split.put(part as usize, reply);
        let added_bytes = split.held_bytes() - held_before;
        inner.waiting_bytes += added_bytes;
        self.release(inner);
        if is_last {
            self.deliver(number, b"", true, now);
        }
    }

    /// Adds a whole message from one of several connections. It waits for the end of a reply that has begun: it must not land
    /// inside one, nor overtake the value that it invalidates.
    pub(crate) fn push_between(&self, message: &[u8]) {
        let mut inner = self.inner.lock();
        inner.waiting_bytes += message.len();
        inner.messages.extend_from_slice(message);
        self.release(inner);
    }

    /// Adds a push message, or its next piece, between two replies of a dedicated connection.
    pub(crate) fn push_message(&self, piece: &[u8], is_complete: bool) {
        let mut inner = self.inner.lock();
        inner.out.extend_from_slice(piece);
        inner.is_inside = !is_complete;
        self.release(inner);
    }

    /// Replies to a request whose reply will not come with an error.
    pub(crate) fn fail(&self, number: u64, error: &str) {
        let mut inner = self.inner.lock();
        if let Some(index) = inner.index(number) {
            self.fail_slot(&mut inner, index, error);
            self.release(inner);
        }
    }

    /// Fails the requests that were made up to some time, and returns how many.
    pub(crate) fn expire(&self, before: Instant, error: &str) -> usize {
        let mut inner = self.inner.lock();
        let is_late = |slot: &Slot| slot.expected.since <= before && !slot.is_done;
        let late: Vec<usize> = (0..inner.slots.len()).filter(|index| is_late(&inner.slots[*index])).collect();
        for index in &late {
            self.fail_slot(&mut inner, *index, error);
        }
        self.release(inner);
        late.len()
    }

    /// Ready with replies appended to `out`, or with the reason why there will be no more.
    pub(crate) fn poll(&self, context: &mut Context<'_>, out: &mut Vec<u8>) -> Poll<Result<(), ReplyError>> {
        let mut inner = self.inner.lock();
        if let Some(spoiled) = inner.spoiled {
            return Poll::Ready(Err(spoiled));
        }
        if !inner.out.is_empty() {
            if out.is_empty() {
                std::mem::swap(out, &mut inner.out);
            } else {
                out.append(&mut inner.out);
            }
            // The memory stays charged until the client comes back for more.
            return Poll::Ready(Ok(()));
        }
        let waiting_bytes = inner.waiting_bytes;
        if !inner.charge.set(waiting_bytes, &self.budget) {
            return Poll::Ready(Err(ReplyError::NoMemory));
        }
        if !inner.waker.as_ref().is_some_and(|waker| waker.will_wake(context.waker())) {
            inner.waker = Some(context.waker().clone());
        }
        Poll::Pending
    }

    #[inline]
    pub(crate) fn status(&self) -> QueueStatus {
        let inner = self.inner.lock();
        let completed = inner.first;
        let pending = inner.slots.len();
        let has_long_replies = inner.has_long_replies;
        QueueStatus {
            completed,
            pending,
            unsent_bytes: inner.out.len(),
            reply_bytes: inner.reply_bytes,
            has_long_replies,
        }
    }

    /// Returns when the oldest request without a reply was made.
    pub(crate) fn oldest(&self) -> Option<Instant> {
        self.inner.lock().slots.front().map(|slot| slot.expected.since)
    }

    /// Long replies on a dedicated connection have held up no other client.
    pub(crate) fn forget_long_replies(&self) {
        self.inner.lock().has_long_replies = false;
    }

    fn append(&self, since: Instant, reply: &[u8]) {
        let mut inner = self.inner.lock();
        if !inner.slots.is_empty() {
            inner.waiting_bytes += reply.len();
            inner.slots.push_back(Slot {
                expected: ExpectedReply::at(since),
                summary: None,
                reply: reply.to_vec(),
                is_done: true,
            });
        } else if !inner.is_inside {
            // Only the last error of a subscriber can meet half a message, and is left out then.
            inner.out.extend_from_slice(reply);
        }
        if reply.len() > UNCHARGED_BYTES {
            self.release(inner);
        }
    }

    fn fail_slot(&self, inner: &mut Inner, index: usize, error: &str) {
        if index == 0 && inner.is_inside {
            inner.spoiled = Some(ReplyError::HalfReply);
        }
        let slot = &mut inner.slots[index];
        let mut reply = format!("-UNAVAILABLE {error}\r\n").into_bytes();
        if let Some(Rewrite::Split(split)) = slot.expected.rewrite.as_deref() {
            reply = split.joined(&reply);
        }
        self.observe(slot.summary.as_ref(), &reply, Instant::now());
        inner.waiting_bytes -=
            slot.reply.len() + slot.expected.rewrite.take().map_or(0, |rewrite| rewrite.held_bytes());
        slot.reply = if slot.expected.is_muted { Vec::new() } else { reply };
        inner.waiting_bytes += slot.reply.len();
        // The request may have been carried out all the same.
        slot.finish();
    }

    /// Moves what can leave out of the slots, charges what is held, and wakes the client.
    fn release(&self, mut inner: MutexGuard<'_, Inner>) {
        while let Some(slot) = inner.slots.front_mut() {
            let reply = std::mem::take(&mut slot.reply);
            let is_done = slot.is_done;
            if !reply.is_empty() {
                inner.waiting_bytes -= reply.len();
                inner.out.extend_from_slice(&reply);
                inner.is_inside = !is_done;
            }
            if !is_done {
                break;
            }
            inner.slots.pop_front();
            inner.first += 1;
        }
        if !inner.messages.is_empty() && !inner.is_inside && !inner.slots.front().is_some_and(Slot::is_split) {
            let messages = std::mem::take(&mut inner.messages);
            inner.waiting_bytes -= messages.len();
            inner.out.extend_from_slice(&messages);
        }
        inner.has_long_replies |= inner.out.len() > UNCHARGED_BYTES;
        let bytes = inner.out.len() + inner.waiting_bytes;
        if !inner.charge.grow_to(bytes, &self.budget) {
            *inner = Inner {
                spoiled: Some(ReplyError::NoMemory),
                first: inner.first,
                waker: inner.waker.take(),
                ..Inner::default()
            };
        }
        if inner.out.is_empty() && inner.spoiled.is_none() {
            return;
        }
        let waker = inner.waker.take();
        drop(inner);
        if let Some(waker) = waker {
            waker.wake();
        }
    }
}

impl Inner {
    fn measure(&mut self, piece_bytes: usize, is_complete: bool) {
        self.arriving_bytes += piece_bytes;
        if is_complete {
            self.reply_bytes -= self.reply_bytes / 16;
        }
        self.reply_bytes = self.reply_bytes.max(self.arriving_bytes);
        if is_complete {
            self.arriving_bytes = 0;
        }
    }

    /// Finds the slot of a request that has no reply yet.
    fn index(&self, number: u64) -> Option<usize> {
        let index = usize::try_from(number.checked_sub(self.first)?).ok()?;
        self.slots.get(index).is_some_and(|slot| !slot.is_done).then_some(index)
    }
}

impl Slot {
    fn is_split(&self) -> bool {
        matches!(self.expected.rewrite.as_deref(), Some(Rewrite::Split(_)))
    }

    /// No client may find an old near value once this one has heard of the change.
    fn finish(&mut self) {
        self.is_done = true;
        if let Some(forget) = self.expected.forget.take() {
            forget.run();
        }
    }
}

#[cfg(test)]
mod tests;
