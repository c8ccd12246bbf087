//! Serves one Redis client in front of a backend. Requests and replies are passed on as bytes.
//!
//! Every request takes one path, in `relay::dispatch`: it is admitted, prefixed and planned, and then sent over a multiplexed connection
//! (`routing`) or over the client's own (`dedicated`). Every reply returns through the client's [`ReplyQueue`]. If a connection to
//! the backend breaks, its requests get errors and the client stays connected, unless it had state on the server.
//!
//! Always true:
//! - each request has one reply, in order, whether it comes from the backend or from the proxy;
//! - a request never overtakes an earlier one of its client, unless a cluster keeps their keys on different nodes;
//! - a command of a transaction never runs outside it;
//! - the writes of a client that has left are carried out, up to its first blocking command;
//! - a reply that has begun is completed, or the client is disconnected;
//! - a bounded number of bytes waits in each direction, apart from what is charged to the memory budget.
//!
//! Start at [`Relay::run`].

mod client_state;
mod dedicated;
mod dispatch;
mod outgoing;
mod routing;
mod split;

use crate::backend::reply_queue::ReplyQueue;
use crate::backend::upstream::Multiplexer;
use crate::backend::{Backend, Topology, outcome_unknown};
use crate::cache::Cache;
use crate::command::RequestSummary;
use crate::credentials::punish;
use crate::limits::{RELAYED_BYTES, WRITE_STALLED};
use crate::request_reader::{NO_MEMORY_FOR_REQUEST, REQUEST_TOO_SLOW, RequestReader};
use crate::stream::Stream;
use crate::telemetry::{KeySampler, Sampler};
use crate::tenants::clients::Client;
use basics::{MemoryBudget, TenantName};
use client_state::ClientState;
use dedicated::DedicatedConnection;
use outgoing::Next;
use resp::Trust;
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
    stream: Stream,
    client: Arc<Client>,
    cache: Arc<Cache>,
    backend: Arc<Backend>,
    /// The client's share of the memory for requests and replies.
    budget: MemoryBudget,
    state: ClientState,
    topologies: watch::Receiver<Arc<Topology>>,
    topology: Arc<Topology>,
    router: Router,
    dedicated: DedicatedConnection,
    replies: Arc<ReplyQueue>,
    /// Replies that have left the queue and are not written yet.
    out: Vec<u8>,
    /// The request that is being dispatched, for the sampler.
    current: Option<RequestSummary>,
    /// The current request was admitted before it had to wait, and must not count against a rate limit twice.
    is_admitted: bool,
    /// No more requests are taken, and the connection closes after the last reply.
    is_ending: bool,
    /// The client has sent its last byte. Its requests may still be in the buffer.
    is_input_closed: bool,
    /// A write to the client has failed, so its replies are discarded.
    is_output_closed: bool,
    key_sampler: KeySampler,
    /// When the oldest multiplexed request of the current burst arrived.
    burst_since: Option<Instant>,
    seconds: Histogram,
    tenant_seconds: Histogram,
    timer: Pin<Box<Sleep>>,
    /// When the client stopped reading its pending replies.
    stalled_since: Option<Instant>,
}

/// What the client is read for.
#[derive(Clone, Copy)]
enum Reading {
    /// The rest of a request of at least this length.
    Request { at_least: usize },
    /// Requests behind one that has to wait.
    Ahead,
}

impl Relay {
    pub(crate) fn new(
        stream: Stream,
        client: Arc<Client>,
        cache: Arc<Cache>,
        multiplexer: Arc<Multiplexer>,
        seconds: Histogram,
    ) -> Relay {
        let backend = Arc::clone(&multiplexer.backend);
        let budget = cache.budget().fair_share();
        let mut topologies = backend.topology();
        let topology = topologies.borrow_and_update().clone();
        Relay {
            stream,
            state: ClientState::new(&cache, &client),
            replies: Arc::new(ReplyQueue::new(budget.clone(), Some(Sampler::new(&cache.telemetry, &client)))),
            key_sampler: KeySampler::default(),
            tenant_seconds: cache.tenants.get(&TenantName::default_tenant()).seconds.clone(),
            timer: Box::pin(sleep(backend.timeout)),
            client,
            cache,
            backend,
            budget,
            topologies,
            topology,
            router: Router::new(multiplexer),
            dedicated: DedicatedConnection::default(),
            out: Vec::new(),
            current: None,
            is_admitted: false,
            is_ending: false,
            is_input_closed: false,
            is_output_closed: false,
            burst_since: None,
            seconds,
            stalled_since: None,
        }
    }

    /// Serves the client until either side ends the connection.
    pub(crate) async fn run(mut self) {
        if let Err(error) = self.serve().await {
            tracing::debug!(error = ?error, "cache connection closed");
        }
        // A blocked command must not take a job while the TLS connection is closing.
        self.dedicated = DedicatedConnection::default();
        self.stream.close().await;
    }

    async fn serve(&mut self) -> io::Result<()> {
        let mut reader = RequestReader::default();
        loop {
            let reading = self.dispatch_all(&mut reader).await;
            if self.is_ending {
                reader = RequestReader::default();
            }
            let wanted_bytes = reading.map(|reading| match reading {
                Reading::Request { at_least } => at_least,
                Reading::Ahead => 0,
            });
            let has_capacity = wanted_bytes.is_none_or(|bytes| reader.free_capacity(bytes, &self.budget));
            let is_charged = has_capacity && self.dedicated.charge(&self.budget);
            if !is_charged && !self.is_ending {
                self.end_with(NO_MEMORY_FOR_REQUEST);
                continue;
            }
            let has_reply = self.replies.status().pending == 0;
            if self.is_ending && has_reply && !self.has_unsent_replies() {
                return Ok(());
            }
            let is_resting = has_reply && !self.dedicated.is_active;
            self.client.note(if is_resting { Activity::Resting } else { Activity::Working });
            let is_waiting = !matches!(reading, Some(Reading::Request { .. }));
            let deadline = if is_waiting { None } else { reader.deadline() };
            let mut input = reading.map(|_| reader.buffer());
            let event = poll_fn(|context| self.poll_event(input.as_deref_mut(), is_waiting, context));
            let outcome = match deadline {
                Some(deadline) => tokio::time::timeout_at(deadline, event).await,
                None => Ok(event.await),
            };
            match outcome {
                Ok(Ok(true)) => {}
                Ok(Ok(false)) => return Ok(()),
                Ok(Err(error)) => return Err(error),
                Err(_elapsed) => self.end_with(REQUEST_TOO_SLOW),
            }
        }
    }

    /// Dispatches requests until I/O is needed. Returns `None` if the client is not to be read.
    async fn dispatch_all(&mut self, reader: &mut RequestReader) -> Option<Reading> {
        loop {
            match self.take_requests(reader) {
                Next::Read { .. } if self.is_input_closed => self.is_ending = true,
                Next::Read { at_least } => return Some(Reading::Request { at_least }),
                Next::Wait => return self.reads_ahead(reader).then_some(Reading::Ahead),
                Next::LearnTopology => self.topology = self.backend.wait_for_topology().await,
                Next::Punish(refusal) => {
                    punish(&self.cache.auth, &self.client, refusal).await;
                    // Sending the refusal resumes dispatching.
                    if self.has_unsent_replies() {
                        return None;
                    }
                }
                Next::CallUrgently(request) => {
                    let words: Vec<&[u8]> = request.borrow().from(0).collect();
                    let reply = if self.state.identity.only_adds_notifications(&request.borrow()) {
                        self.backend.add_notifications(words[3]).await
                    } else {
                        self.backend.call_urgently(&words, self.state.settings.hello.as_deref()).await
                    };
                    self.respond(&reply, Instant::now());
                }
            }
        }
    }

    /// Tells whether to read the client although no request can be dispatched.
    fn reads_ahead(&self, reader: &RequestReader) -> bool {
        // Many clients read nothing until they have written a whole pipeline. Only the memory budget bounds this.
        let may_be_writing = self.stalled_since.is_some() && self.state.identity.trust != Trust::Anonymous;
        // The departure of a blocked client must be noticed, or it would take a job along.
        let may_leave = self.is_blocked() && !self.is_ending && reader.len() < RELAYED_BYTES;
        !self.is_input_closed && (may_be_writing || may_leave)
    }

    /// Sends an error after the pending replies, and then closes the connection.
    fn end_with(&mut self, error: &str) {
        self.replies.respond(Instant::now(), format!("-{error}\r\n").as_bytes(), None);
        self.is_ending = true;
    }

    fn has_unsent_replies(&mut self) -> bool {
        // A spoiled queue has nothing more to send.
        let _is_spoiled = self.replies.poll(&mut Context::from_waker(Waker::noop()), &mut self.out).is_ready();
        !self.out.is_empty()
    }

    /// Does all I/O that is possible. Ready when requests may be able to go on; `false` at the end of the connection.
    /// `is_waiting` means that they wait for something other than input.
    fn poll_event(
        &mut self,
        input: Option<&mut Vec<u8>>,
        is_waiting: bool,
        context: &mut Context<'_>,
    ) -> Poll<io::Result<bool>> {
        let has_relayed = self.poll_dedicated(context).is_ready();
        let was_stalled = self.stalled_since.is_some();
        let has_sent = self.write_replies(context)?;
        if self.is_output_closed && self.is_blocked() {
            return Poll::Ready(Ok(false));
        }
        if has_sent
            && let Some(since) = self.burst_since
            && self.replies.status().pending == 0
        {
            self.burst_since = None;
            self.client.note_time(&self.seconds, &self.tenant_seconds, since.elapsed());
        }
        let has_stalled = !was_stalled && self.stalled_since.is_some();
        let may_continue = has_relayed || has_stalled || (has_sent && (is_waiting || self.dedicated.is_active));
        if let Some(input) = input
            && let Poll::Ready(read) = pin!(self.stream.read_buf(input)).poll(context)
        {
            // A client that has only closed its sending side still gets the replies that will come soon.
            self.is_input_closed = !matches!(read, Ok(1..));
            return Poll::Ready(Ok(!self.is_input_closed || !self.is_blocked()));
        }
        if self.client.mailbox.poll(context).is_ready() {
            return Poll::Ready(Ok(false));
        }
        if may_continue { Poll::Ready(Ok(true)) } else { self.poll_deadlines(context).map(Ok) }
    }

    /// Writes replies until there are none or the client takes no more. Tells whether any byte was written or discarded.
    fn write_replies(&mut self, context: &mut Context<'_>) -> io::Result<bool> {
        let mut has_sent = false;
        loop {
            if self.out.is_empty() && self.replies.poll(context, &mut self.out)?.is_pending() {
                // TLS may hold bytes back until it is flushed.
                self.is_output_closed |= matches!(Pin::new(&mut self.stream).poll_flush(context), Poll::Ready(Err(_)));
                return Ok(has_sent);
            }
            let written = if self.is_output_closed {
                Poll::Ready(Ok(0))
            } else {
                Pin::new(&mut self.stream).poll_write(context, &self.out)
            };
            match written {
                Poll::Ready(Ok(count @ 1..)) => {
                    self.out.drain(..count);
                }
                Poll::Ready(Ok(0) | Err(_)) => {
                    self.is_output_closed = true;
                    self.out.clear();
                }
                Poll::Pending => {
                    self.stalled_since.get_or_insert_with(Instant::now);
                    return Ok(has_sent);
                }
            }
            if self.out.is_empty() && self.out.capacity() > RELAYED_BYTES {
                self.out = Vec::new();
            }
            self.stalled_since = None;
            has_sent = true;
        }
    }

    /// Fails multiplexed requests that take too long; `false` if the client has stopped reading for too long. The timer is reset
    /// only when it fires early, not for each request.
    fn poll_deadlines(&mut self, context: &mut Context<'_>) -> Poll<bool> {
        let timeout = self.state.timeout(self.backend.timeout);
        // A dedicated connection has a timeout of its own, which knows of blocking commands.
        let reply_by = match self.replies.oldest() {
            Some(since) if !self.dedicated.is_active => Some(since + timeout),
            _ => None,
        };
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
                let expired = self.replies.expire(now - timeout, &outcome_unknown("did not respond in time"));
                self.backend.failed.fetch_add(expired as u64, Ordering::Relaxed);
                return Poll::Ready(true);
            }
            self.timer.as_mut().reset(deadline);
        }
    }
}
