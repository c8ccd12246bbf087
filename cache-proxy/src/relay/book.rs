//! What one client is owed: a place for each of its requests, in order, into which whoever has the reply puts it.
//!
//! Always true:
//! - replies leave in the order of the requests, wherever they come from and in whatever order;
//! - each request has one reply: what comes after its time was over, or a second time, is dropped;
//! - a reply of which half has left is ended, or the client is disconnected.

use super::after::After;
use crate::limits::UNCHARGED_BYTES;
use crate::near::Forget;
use crate::observed::{Asked, Outcome, Witness};
use basics::{MemoryBudget, Reservation};
use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use tokio::time::Instant;

/// Why a client cannot be served any longer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Spoiled {
    /// Half a reply has left, and the rest is not going to come.
    HalfReply,
    /// There is no memory for its replies.
    NoMemory,
}

#[derive(Debug)]
struct Place {
    since: Instant,
    reply: Vec<u8>,
    is_done: bool,
    after: Option<Box<After>>,
    /// Bytes that it keeps until all servers have answered.
    joined: usize,
    /// For whoever looks on.
    asked: Option<Asked>,
    /// What is to be forgotten before the reply leaves.
    forget: Option<Box<Forget>>,
}

#[derive(Debug, Default)]
struct Inner {
    /// What can leave.
    out: Vec<u8>,
    /// The number of the first place.
    first: u64,
    places: VecDeque<Place>,
    /// Bytes in the places, which wait for the replies before them.
    waiting: usize,
    /// Some of the reply of the first place has gone to `out`.
    is_inside: bool,
    spoiled: Option<Spoiled>,
    has_long_replies: bool,
    held: Option<Reservation>,
    waker: Option<Waker>,
}

/// The places of one client.
#[derive(Debug)]
pub(crate) struct Book {
    budget: MemoryBudget,
    witness: Option<Witness>,
    inner: Mutex<Inner>,
}

impl Book {
    pub(crate) fn new(budget: MemoryBudget, witness: Option<Witness>) -> Book {
        Book { budget, witness, inner: Mutex::default() }
    }

    /// Opens a place for the reply to the next request, and returns its number.
    pub(crate) fn expect(
        &self,
        since: Instant,
        after: Option<Box<After>>,
        forget: Option<Box<Forget>>,
        asked: Option<Asked>,
    ) -> u64 {
        let mut inner = self.lock();
        inner.places.push_back(Place { since, reply: Vec::new(), is_done: false, after, joined: 0, asked, forget });
        inner.first + u64::try_from(inner.places.len()).unwrap_or_default() - 1
    }

    /// Answers the next request at once.
    pub(crate) fn answer(&self, since: Instant, reply: &[u8], asked: Option<&Asked>) {
        self.show(asked, reply, since);
        self.answer_unseen(since, reply);
    }

    /// The same with a value that is kept here.
    pub(crate) fn answer_near(&self, since: Instant, reply: &[u8], asked: Option<&Asked>) {
        if let (Some(witness), Some(asked)) = (&self.witness, asked) {
            witness.count(Outcome::NearHit);
            witness.note(asked, Outcome::NearHit, since, witness.picks());
        }
        self.answer_unseen(since, reply);
    }

    fn answer_unseen(&self, since: Instant, reply: &[u8]) {
        let mut inner = self.lock();
        if inner.places.is_empty() {
            inner.out.extend_from_slice(reply);
        } else {
            inner.waiting += reply.len();
            let reply = reply.to_vec();
            let place = Place { since, reply, is_done: true, after: None, joined: 0, asked: None, forget: None };
            inner.places.push_back(place);
        }
        if reply.len() > UNCHARGED_BYTES {
            self.settle(inner);
        }
    }

    /// Lets a witness see what came of a request.
    pub(super) fn show(&self, asked: Option<&Asked>, reply: &[u8], now: Instant) {
        if let (Some(witness), Some(asked)) = (&self.witness, asked) {
            let outcome = Outcome::of(asked.command(), reply);
            witness.count(outcome);
            witness.note(asked, outcome, now, witness.picks());
        }
    }

    /// Puts a reply, or the next piece of it, into its place.
    pub(crate) fn deliver(&self, number: u64, piece: &[u8], is_complete: bool, now: Instant) {
        let mut inner = self.lock();
        let Some(index) = number.checked_sub(inner.first).and_then(|index| usize::try_from(index).ok()) else { return };
        let is_first = index == 0;
        let Inner { out, places, is_inside, waiting, .. } = &mut *inner;
        let Some(place) = places.get_mut(index).filter(|place| !place.is_done) else { return };
        if let Some(after) = &mut place.after {
            // Such replies come whole.
            let reply = after.take(piece);
            *waiting -= std::mem::replace(&mut place.joined, after.held_bytes());
            *waiting += place.joined;
            if let Some(reply) = reply {
                self.show(place.asked.as_ref(), &reply, now);
                *waiting = *waiting + reply.len() - std::mem::take(&mut place.joined);
                (place.reply, place.is_done) = (reply, true);
            }
            place.forget_changed();
            return self.settle(inner);
        }
        if is_complete {
            // What it says of the request stands at its beginning, and that may have left.
            let has_begun = if is_first { *is_inside } else { !place.reply.is_empty() };
            self.show(place.asked.as_ref(), if has_begun { b"" } else { piece }, now);
        }
        if is_first {
            out.extend_from_slice(piece);
            *is_inside = !is_complete;
            place.is_done = is_complete;
        } else {
            *waiting += piece.len();
            place.reply.extend_from_slice(piece);
            place.is_done = is_complete;
        }
        place.forget_changed();
        self.settle(inner);
    }

    /// Ends a request whose reply is not going to come, with an error.
    pub(crate) fn fail(&self, number: u64, error: &str) {
        let mut inner = self.lock();
        let Some(index) = number.checked_sub(inner.first).and_then(|index| usize::try_from(index).ok()) else { return };
        let Inner { places, waiting, is_inside, spoiled, .. } = &mut *inner;
        if index == 0 && *is_inside {
            *spoiled = Some(Spoiled::HalfReply);
        } else if let Some(place) = places.get_mut(index).filter(|place| !place.is_done) {
            place.fail(error, waiting);
            self.show(place.asked.as_ref(), &place.reply, Instant::now());
        }
        self.settle(inner);
    }

    /// Ends the requests that were made before some time. Returns how many.
    pub(crate) fn expire(&self, before: Instant, error: &str) -> usize {
        let mut inner = self.lock();
        if inner.is_inside && inner.places.front().is_some_and(|place| place.since <= before) {
            inner.spoiled = Some(Spoiled::HalfReply);
        }
        let Inner { places, waiting, .. } = &mut *inner;
        let late = places.iter_mut().filter(|place| place.since <= before && !place.is_done);
        let now = Instant::now();
        let count = late
            .map(|place| {
                place.fail(error, waiting);
                self.show(place.asked.as_ref(), &place.reply, now);
            })
            .count();
        self.settle(inner);
        count
    }

    /// Moves what can leave out of the places, and wakes the client.
    fn settle(&self, mut inner: MutexGuard<'_, Inner>) {
        while let Some(place) = inner.places.front_mut() {
            let reply = std::mem::take(&mut place.reply);
            let is_done = place.is_done;
            inner.waiting -= reply.len();
            if !reply.is_empty() {
                inner.out.extend_from_slice(&reply);
                inner.is_inside = !is_done;
            }
            if !is_done {
                break;
            }
            inner.places.pop_front();
            inner.first += 1;
        }
        inner.has_long_replies |= inner.out.len() > UNCHARGED_BYTES;
        let bytes = inner.out.len() + inner.waiting;
        if bytes > UNCHARGED_BYTES {
            if inner.held.is_none() {
                inner.held = self.budget.try_reserve(0);
            }
            let bytes = u64::try_from(bytes).unwrap_or(u64::MAX);
            if !inner.held.as_mut().is_some_and(|held| held.try_grow_to(bytes)) {
                inner.spoiled = Some(Spoiled::NoMemory);
                inner.out = Vec::new();
                inner.places.clear();
                inner.waiting = 0;
            }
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

    /// Ready with replies in `out`, or with the reason why there are not going to be any more.
    pub(crate) fn poll(&self, context: &mut Context<'_>, out: &mut Vec<u8>) -> Poll<Result<(), Spoiled>> {
        let mut inner = self.lock();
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
        let waiting = u64::try_from(inner.waiting).unwrap_or(u64::MAX);
        if inner.waiting <= UNCHARGED_BYTES {
            inner.held = None;
        } else if let Some(held) = &mut inner.held {
            held.shrink_to(waiting);
        }
        if !inner.waker.as_ref().is_some_and(|waker| waker.will_wake(context.waker())) {
            inner.waker = Some(context.waker().clone());
        }
        Poll::Pending
    }

    /// The bytes of replies that can leave.
    pub(crate) fn unsent_bytes(&self) -> usize {
        self.lock().out.len()
    }

    /// How many replies are to come.
    pub(crate) fn owed(&self) -> usize {
        self.lock().places.len()
    }

    /// Whether the reply to this request has left.
    pub(crate) fn is_answered(&self, number: u64) -> bool {
        number < self.lock().first
    }

    /// When the oldest request was made that has no reply yet.
    pub(crate) fn oldest(&self) -> Option<Instant> {
        self.lock().places.front().map(|place| place.since)
    }

    /// Whether this client was sent so much at once that others should not have to wait for it.
    pub(crate) fn has_long_replies(&self) -> bool {
        self.lock().has_long_replies
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Place {
    /// Before the client hears that something has changed, nobody finds what was there before.
    fn forget_changed(&mut self) {
        if let Some(forget) = self.forget.take_if(|_| self.is_done) {
            forget.run();
        }
    }

    fn fail(&mut self, error: &str, waiting: &mut usize) {
        let reply = format!("-UNAVAILABLE {error}\r\n").into_bytes();
        *waiting = *waiting + reply.len() - self.reply.len() - std::mem::take(&mut self.joined);
        self.reply = reply;
        self.is_done = true;
        // It may have been carried out all the same.
        self.forget_changed();
    }
}

#[cfg(test)]
mod tests;
