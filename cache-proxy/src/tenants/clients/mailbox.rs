//! Messages waiting for a client: published messages, invalidations, and the reply that it is blocked on.
//!
//! The mailbox is filled and emptied into the client's replies while the engine is locked, so a client gets everything
//! in the order in which it happened. Its contents are charged to the memory budget.

use crate::limits::{MAIL_BYTES_MAX, UNCHARGED_BYTES};
use basics::{MemoryBudget, Reservation};
use cache_engine::PushMessage;
use parking_lot::{Mutex, MutexGuard};
use std::task::{Context, Poll, Waker};

/// What was in a mailbox.
#[derive(Debug)]
pub(crate) struct Mail {
    /// The reply that the client waits for was among it.
    pub(crate) has_reply: bool,
    /// The connection is to end.
    pub(crate) is_closed: bool,
    /// The memory that it takes, to be kept until it is sent.
    pub(crate) held: Option<Reservation>,
}

#[derive(Debug, Default)]
struct Inner {
    bytes: Vec<u8>,
    held: Option<Reservation>,
    has_reply: bool,
    is_closed: bool,
    waker: Option<Waker>,
}

impl Inner {
    fn has_capacity(&mut self, bytes: usize, budget: &MemoryBudget) -> bool {
        if bytes <= UNCHARGED_BYTES {
            return true;
        }
        if self.held.is_none() {
            self.held = budget.try_reserve(0);
        }
        let bytes = u64::try_from(bytes).unwrap_or(u64::MAX);
        self.held.as_mut().is_some_and(|held| held.try_grow_to(bytes))
    }
}

#[derive(Debug, Default)]
pub(crate) struct Mailbox {
    inner: Mutex<Inner>,
}

impl Mailbox {
    /// Adds a message. If the client has too many unread ones, or there is no memory for them, its connection is
    /// closed.
    pub(crate) fn put(&self, message: &PushMessage, budget: &MemoryBudget) {
        let mut inner = self.inner.lock();
        if inner.is_closed {
            return;
        }
        let bytes = inner.bytes.len() + message.bytes.len();
        // A reply holds an element that has left its list, however long that is.
        if message.is_overflow() || (bytes > MAIL_BYTES_MAX && !message.is_reply) || !inner.has_capacity(bytes, budget)
        {
            inner.is_closed = true;
            inner.bytes = Vec::new();
            inner.held = None;
        } else {
            inner.bytes.extend_from_slice(&message.bytes);
            inner.has_reply |= message.is_reply;
        }
        wake(inner);
    }

    /// Closes the connection when it next polls the mailbox.
    pub(crate) fn close(&self) {
        let mut inner = self.inner.lock();
        inner.is_closed = true;
        wake(inner);
    }

    /// Moves all that came to the end of `out`.
    pub(crate) fn empty_into(&self, out: &mut Vec<u8>) -> Mail {
        let mut inner = self.inner.lock();
        let has_reply = std::mem::take(&mut inner.has_reply);
        let mail = Mail { has_reply, is_closed: inner.is_closed, held: inner.held.take() };
        if !inner.bytes.is_empty() {
            if out.is_empty() {
                std::mem::swap(out, &mut inner.bytes);
            } else {
                out.append(&mut inner.bytes);
            }
        }
        mail
    }

    /// Ready when the connection is to end.
    pub(crate) fn poll_closed(&self, context: &mut Context<'_>) -> Poll<()> {
        let mut inner = self.inner.lock();
        if inner.is_closed {
            return Poll::Ready(());
        }
        inner.waker = Some(context.waker().clone());
        Poll::Pending
    }

    /// Ready when something has come.
    pub(crate) fn poll(&self, context: &mut Context<'_>) -> Poll<()> {
        let mut inner = self.inner.lock();
        if inner.is_closed || !inner.bytes.is_empty() {
            return Poll::Ready(());
        }
        if !inner.waker.as_ref().is_some_and(|waker| waker.will_wake(context.waker())) {
            inner.waker = Some(context.waker().clone());
        }
        Poll::Pending
    }
}

/// Wakes the connection after the lock is given back, since that is the first thing it takes.
fn wake(mut inner: MutexGuard<'_, Inner>) {
    let waker = inner.waker.take();
    drop(inner);
    if let Some(waker) = waker {
        waker.wake();
    }
}

#[cfg(test)]
mod tests;
