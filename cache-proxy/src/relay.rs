//! Serves one Redis client in front of a backend. Requests and replies are passed on as bytes.
//!
//! Every request takes one path, in `dispatch`: it is admitted, prefixed and planned, and then sent over a multiplexed connection
//! (`routing`) or over the client's own (`dedicated`). Every reply returns through the client's [`ReplyQueue`]. If a connection to
//! the backend breaks, its requests get errors and the client stays connected, unless it had state on the server.
//!
//! Always true:
//! - each request has one reply, in order, whether it comes from the backend or from the proxy;
//! - a request never overtakes an earlier one of its client, unless a cluster keeps their keys on different nodes;
//! - a reply that has begun is completed, or the client is disconnected;
//! - a bounded number of bytes waits in each direction, apart from what is charged to the memory budget.
//!
//! Start at [`Relay::run`].

mod client_state;
mod dedicated;
mod dispatch;
mod reply_queue;
mod rewrite;
mod routing;

use crate::backend::{Backend, Layout, outcome_unknown};
use crate::cache::Cache;
use crate::clients::Client;
use crate::credentials::punish;
use crate::limits::{HOT_KEYS_SAMPLED, RELAYED_BYTES, WRITE_STALLED};
use crate::observed::{Asked, Sampler};
use crate::request_reader::{NO_MEMORY_FOR_REQUEST, RequestReader};
use crate::upstream::Multiplexer;
use crate::wire::Wire;
use basics::{MemoryBudget, TenantName};
use client_state::ClientState;
use dedicated::Dedicated;
use dispatch::Next;
#[cfg(test)]
pub(crate) use reply_queue::Expected;
pub(crate) use reply_queue::ReplyQueue;
use routing::Router;
use service::Activity;
use service::metrics::Histogram;
use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, Waker};
use tokio::io::{AsyncReadExt, AsyncWrite};
use tokio::sync::watch;
use tokio::time::{Instant, Sleep, sleep};

pub(crate) struct Relay {
    stream: Wire,
    client: Arc<Client>,
    cache: Arc<Cache>,
    backend: Arc<Backend>,
    /// The client's share of the memory for requests and replies.
    budget: MemoryBudget,
    state: ClientState,
    layouts: watch::Receiver<Arc<Layout>>,
    layout: Arc<Layout>,
    router: Router,
    dedicated: Dedicated,
    replies: Arc<ReplyQueue>,
    /// Replies that have left the queue and are not written yet.
    out: Vec<u8>,
    /// The request that is being dispatched, for the sampler.
    current: Option<Asked>,
    /// The current request was admitted before it had to wait, and must not count against a rate limit twice.
    is_admitted: bool,
    /// No more requests are taken, and the connection closes after the last reply.
    is_ending: bool,
    /// Requests until the next one whose key is counted, and a seed for the gap after that.
    until_counted: u64,
    counted: u64,
    /// When the oldest multiplexed request of the current burst arrived.
    burst_since: Option<Instant>,
    seconds: Histogram,
    tenant_seconds: Histogram,
    timer: Pin<Box<Sleep>>,
    /// When the client stopped reading its pending replies.
    stalled_since: Option<Instant>,
}

impl Relay {
    pub(crate) fn new(
        stream: Wire,
        client: Arc<Client>,
        cache: Arc<Cache>,
        multiplexer: Arc<Multiplexer>,
        seconds: Histogram,
    ) -> Relay {
        let (backend, budget) = (Arc::clone(&multiplexer.backend), cache.budget().fair_share());
        let mut layouts = backend.layout();
        let layout = layouts.borrow_and_update().clone();
        Relay {
            stream,
            state: ClientState::new(&cache, &client),
            replies: Arc::new(ReplyQueue::new(budget.clone(), Some(Sampler::new(&cache.observed, &client)))),
            until_counted: client.id % HOT_KEYS_SAMPLED,
            counted: client.id,
            tenant_seconds: cache.tenants.get(&TenantName::default_tenant()).seconds.clone(),
            timer: Box::pin(sleep(backend.timeout)),
            client,
            cache,
            backend,
            budget,
            layouts,
            layout,
            router: Router::new(multiplexer),
            dedicated: Dedicated::default(),
            out: Vec::new(),
            current: None,
            is_admitted: false,
            is_ending: false,
            burst_since: None,
            seconds,
            stalled_since: None,
        }
    }

    /// Serves the client until either side ends the connection.
    pub(crate) async fn run(mut self) {
        if let Err(error) = self.serve().await {
            tracing::debug!(error = ?error, "a connection to the cache has ended");
        }
        // A blocked command must not take a job while the TLS connection is closing.
        self.dedicated = Dedicated::default();
        self.stream.close().await;
    }

    async fn serve(&mut self) -> io::Result<()> {
        let mut reader = RequestReader::default();
        loop {
            let wanted_bytes = self.dispatch_all(&mut reader).await;
            let has_room = wanted_bytes.is_none_or(|bytes| reader.make_room(bytes, &self.budget));
            let is_charged = has_room && self.dedicated.charge(&self.budget);
            if !is_charged && !self.is_ending {
                reader = RequestReader::default();
                self.end_with(NO_MEMORY_FOR_REQUEST);
            }
            let is_answered = self.replies.status().pending == 0;
            if self.is_ending && is_answered && !self.has_unsent_replies() {
                return Ok(());
            }
            let is_resting = is_answered && !self.dedicated.is_active;
            self.client.note(if is_resting { Activity::Resting } else { Activity::Working });
            let mut input = wanted_bytes.filter(|_| !self.is_ending).map(|_| reader.buffer());
            if !poll_fn(|context| self.poll_event(input.as_deref_mut(), context)).await? {
                return Ok(());
            }
        }
    }

    /// Dispatches requests until I/O is needed. Returns the known length of the next request if the client is to be read.
    async fn dispatch_all(&mut self, reader: &mut RequestReader) -> Option<usize> {
        loop {
            match self.take_requests(reader) {
                Next::Read { at_least } => return Some(at_least),
                // A blocked client is read on, or its departure would go unnoticed and it would take a job along.
                Next::Wait => return (self.is_blocked() && reader.len() < RELAYED_BYTES).then_some(0),
                Next::LearnLayout => self.layout = self.backend.wait_for_layout().await,
                Next::Punish(refusal) => {
                    punish(&self.cache.auth, &self.client, refusal).await;
                    // Sending the refusal resumes dispatching.
                    if self.has_unsent_replies() {
                        return None;
                    }
                }
                Next::CallUrgently(request) => {
                    let words: Vec<&[u8]> = request.borrow().from(0).collect();
                    let reply = self.backend.call_urgently(&words).await;
                    self.answer(&reply, Instant::now());
                }
            }
        }
    }

    /// Sends an error after the pending replies, and then closes the connection.
    fn end_with(&mut self, error: &str) {
        self.replies.answer(Instant::now(), format!("-{error}\r\n").as_bytes(), None);
        self.is_ending = true;
    }

    fn has_unsent_replies(&mut self) -> bool {
        // A spoiled queue has nothing more to send.
        let _is_spoiled = self.replies.poll(&mut Context::from_waker(Waker::noop()), &mut self.out).is_ready();
        !self.out.is_empty()
    }

    /// Does all I/O that is possible. Ready when requests may be able to go on; `false` at the end of the connection.
    fn poll_event(&mut self, input: Option<&mut Vec<u8>>, context: &mut Context<'_>) -> Poll<io::Result<bool>> {
        let has_relayed = self.poll_dedicated(context).is_ready();
        let has_sent = self.write_replies(context)?;
        if has_sent
            && let Some(since) = self.burst_since
            && self.replies.status().pending == 0
        {
            self.burst_since = None;
            self.client.note_time(&self.seconds, &self.tenant_seconds, since.elapsed());
        }
        let may_go_on = has_relayed || (has_sent && (input.is_none() || self.dedicated.is_active));
        if let Some(input) = input.filter(|_| !self.is_ending)
            && let Poll::Ready(count) = pin!(self.stream.read_buf(input)).poll(context)?
        {
            // A client that has only closed its sending side still gets the replies that will come soon.
            self.is_ending = count == 0;
            return Poll::Ready(Ok(count > 0 || !self.is_blocked()));
        }
        if self.client.mailbox.poll(context).is_ready() {
            return Poll::Ready(Ok(false));
        }
        if may_go_on { Poll::Ready(Ok(true)) } else { self.poll_deadlines(context).map(Ok) }
    }

    /// Writes replies until there are none or the client takes no more. Tells whether any byte was written.
    fn write_replies(&mut self, context: &mut Context<'_>) -> io::Result<bool> {
        let mut has_sent = false;
        loop {
            if self.out.is_empty() && self.replies.poll(context, &mut self.out)?.is_pending() {
                // TLS may hold bytes back until it is flushed.
                let _is_flushed = Pin::new(&mut self.stream).poll_flush(context)?.is_ready();
                return Ok(has_sent);
            }
            match Pin::new(&mut self.stream).poll_write(context, &self.out)? {
                Poll::Ready(0) => return Err(io::ErrorKind::WriteZero.into()),
                Poll::Ready(count) => drop(self.out.drain(..count)),
                Poll::Pending => {
                    self.stalled_since.get_or_insert_with(Instant::now);
                    return Ok(has_sent);
                }
            }
            if self.out.is_empty() && self.out.capacity() > RELAYED_BYTES {
                self.out = Vec::new();
            }
            (self.stalled_since, has_sent) = (None, true);
        }
    }

    /// Fails multiplexed requests that take too long; `false` if the client has stopped reading for too long. The timer is reset
    /// only when it fires early, not for each request.
    fn poll_deadlines(&mut self, context: &mut Context<'_>) -> Poll<bool> {
        let timeout = self.state.timeout(self.backend.timeout);
        // A dedicated connection has a timeout of its own, which knows of blocking commands.
        let reply_by = self.replies.oldest().filter(|_| !self.dedicated.is_active).map(|since| since + timeout);
        let read_by = self.stalled_since.map(|since| since + WRITE_STALLED);
        let Some(deadline) = reply_by.into_iter().chain(read_by).min() else { return Poll::Pending };
        if self.timer.deadline() > deadline {
            self.timer.as_mut().reset(deadline);
        }
        loop {
            std::task::ready!(self.timer.as_mut().poll(context));
            let now = Instant::now();
            if read_by.is_some_and(|read_by| now >= read_by) {
                return Poll::Ready(false);
            }
            if now >= deadline {
                let expired = self.replies.expire(now - timeout, &outcome_unknown("did not answer in time"));
                self.backend.failed.fetch_add(expired as u64, Ordering::Relaxed);
                return Poll::Ready(true);
            }
            self.timer.as_mut().reset(deadline);
        }
    }
}
