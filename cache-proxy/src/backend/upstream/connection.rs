//! One connection to a node of the backend: it connects on demand, writes requests, and matches replies to them in order.
//!
//! What a reply or a failure means is up to its [`ConnectionUser`].
//!
//! Always true: a reply is passed on piece by piece, unless it has to be examined; then it is charged to the memory budget.
//!
//! Start at [`BackendConnection::poll`].

use crate::backend::error::BackendError;
use crate::backend::near_cache::Fetch;
use crate::backend::reply_queue::ReplyQueue;
use crate::backend::{Backend, ConnectionSettings, Node};
use crate::charge::Charge;
use crate::limits::{BACKLOG_BYTES, READ_BYTES};
use crate::stream::Stream;
use basics::MemoryBudget;
use resp::{ReplyScanner, ScanOutcome};
use std::collections::VecDeque;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWrite};
use tokio::time::{Instant, Sleep, sleep};

const NO_MEMORY: &str = "the reply does not fit in the remaining memory (memory.budget); the command was executed";
const CLOSED: CloseReason = CloseReason::Broken("closed the connection");

/// Where a reply goes.
#[derive(Debug, Clone)]
pub(crate) enum Recipient {
    /// A client's reply queue, and the number of the request in it.
    Client(Arc<ReplyQueue>, u64),
    /// The near cache, for all clients that wait for the value.
    NearCache(Fetch),
    /// The connection itself, which is checking whether its node is still a primary.
    RoleCheck,
    /// The request only prepares the next one, and its reply is dropped.
    None,
}

/// A request that waits for its reply.
#[derive(Debug, Clone)]
pub(crate) struct InFlight {
    pub(crate) recipient: Recipient,
    /// The length of the request, if the connection keeps it.
    pub(crate) bytes: usize,
    /// The request changes nothing.
    pub(crate) is_read: bool,
    /// The reply is examined or rewritten, so it is not passed on in pieces.
    pub(crate) needs_whole_reply: bool,
    /// The server may wait for any length of time before it replies.
    pub(crate) may_block: bool,
    /// How often the request was sent before.
    pub(crate) resends: u8,
    /// The namespace that it reads; see [`Backend::reads`].
    pub(crate) group: u8,
    /// Which key it is about, if the client's request was split.
    pub(crate) part: Option<u32>,
    /// Its key is known to be on another node than the transaction that it belongs to.
    pub(crate) is_apart: bool,
}

impl InFlight {
    pub(crate) fn new(recipient: Recipient, bytes: usize) -> InFlight {
        InFlight {
            recipient,
            bytes,
            is_read: false,
            needs_whole_reply: false,
            may_block: false,
            resends: 0,
            group: 0,
            part: None,
            is_apart: false,
        }
    }

    /// Passes on a whole reply, or its last piece.
    pub(crate) fn complete(&self, backend: &Backend, reply: &[u8], now: Instant) {
        match (&self.recipient, &backend.near) {
            (Recipient::Client(replies, number), _) => {
                if self.is_read && !reply.starts_with(b"-") {
                    backend.reads.note(self.group, reply);
                }
                match self.part {
                    None => replies.deliver(*number, reply, true, now),
                    Some(part) => replies.deliver_part(*number, part, reply, now),
                }
            }
            (Recipient::NearCache(fetch), Some(near)) => near.deliver(fetch, reply),
            (Recipient::NearCache(_), None) | (Recipient::RoleCheck | Recipient::None, _) => {}
        }
    }

    /// Replies with an error of the proxy.
    pub(crate) fn fail(&self, backend: &Backend, error: &str) {
        match (&self.recipient, &backend.near) {
            (Recipient::Client(replies, number), _) => {
                backend.failed.fetch_add(1, Ordering::Relaxed);
                match self.part {
                    None => replies.fail(*number, error),
                    Some(_) => self.complete(backend, format!("-UNAVAILABLE {error}\r\n").as_bytes(), Instant::now()),
                }
            }
            (Recipient::NearCache(fetch), Some(near)) => near.fail(fetch, error, Instant::now()),
            (Recipient::NearCache(_), None) | (Recipient::RoleCheck | Recipient::None, _) => {}
        }
    }
}

/// Something that the server sends without a request.
pub(crate) enum Message<'m> {
    Whole(&'m [u8]),
    /// Only while [`ConnectionUser::streams_messages`].
    Piece {
        bytes: &'m [u8],
        is_last: bool,
    },
    /// There was no memory for it.
    Dropped,
}

/// The user of a connection: the task of a multiplexed connection, or the one client of a dedicated one.
pub(crate) trait ConnectionUser {
    /// Whether requests are kept until they are completed, so that they can be sent again.
    const KEEPS_REQUESTS: bool;

    /// The settings for a new connection.
    fn settings(&self) -> &ConnectionSettings;

    /// How long the server may be silent while a request waits.
    fn timeout(&self) -> Duration;

    /// Whether to read from the server. While this is `false`, its silence does not count.
    fn wants_replies(&self) -> bool {
        true
    }

    /// Whether everything that arrives is a message, and not only RESP3 pushes.
    fn is_subscribed(&self) -> bool {
        false
    }

    /// Whether messages are taken in pieces.
    fn streams_messages(&self) -> bool {
        false
    }

    /// Takes a message. An error closes the connection.
    fn on_message(&mut self, message: Message<'_>) -> Result<(), CloseReason>;

    /// Takes the end of a reply; errors are always whole. `request` is empty unless [`ConnectionUser::KEEPS_REQUESTS`].
    fn on_reply(&mut self, in_flight: InFlight, request: &[u8], reply: Reply<'_>);
}

/// A whole reply, or its last piece.
#[derive(Clone, Copy)]
pub(crate) struct Reply<'r> {
    pub(crate) bytes: &'r [u8],
    pub(crate) is_error: bool,
    pub(crate) received: Instant,
}

/// Why a connection is no longer usable.
#[derive(Debug)]
pub(crate) enum CloseReason {
    /// It was never established, so nothing was sent.
    NotConnected(BackendError),
    TimedOut,
    /// The text completes "the backend of the cache ...".
    Broken(&'static str),
}

impl CloseReason {
    /// Completes "the backend of the cache ...".
    pub(crate) fn event(&self) -> &'static str {
        match self {
            CloseReason::NotConnected(_) => "is unavailable",
            CloseReason::TimedOut => "did not respond in time",
            CloseReason::Broken(event) => event,
        }
    }
}

/// A request that has no reply when its connection closes.
pub(crate) struct PendingRequest<'r> {
    pub(crate) in_flight: InFlight,
    /// Empty unless [`ConnectionUser::KEEPS_REQUESTS`].
    pub(crate) request: &'r [u8],
    /// False only if the request is known not to have left.
    pub(crate) is_sent: bool,
    /// A part of its reply has arrived.
    pub(crate) is_begun: bool,
}

type ConnectFuture = Pin<Box<dyn Future<Output = Result<(Stream, u64), BackendError>> + Send>>;

enum State {
    /// Nothing has had to be sent yet.
    Idle,
    Connecting(ConnectFuture),
    /// With the [`Backend::failovers`] at which it was opened.
    Open(Stream, u64),
}

/// One connection. After [`CloseReason`], its user fails the requests in [`BackendConnection::pending`] and drops it.
pub(crate) struct BackendConnection {
    backend: Arc<Backend>,
    pub(crate) node: Arc<Node>,
    budget: MemoryBudget,
    state: State,
    /// Wakes the user of an open connection when its primary is replaced.
    failover: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
    output: Vec<u8>,
    /// Where the first byte of `output` that is still needed is.
    begin: usize,
    /// How much of `output` is written.
    written: usize,
    in_flight: VecDeque<InFlight>,
    scanner: ReplyScanner,
    input: Vec<u8>,
    partial: PartialReply,
    /// When the current silence of the server began; `None` while no reply is due.
    silent_since: Option<Instant>,
    timer: Pin<Box<Sleep>>,
}

impl BackendConnection {
    /// `budget` is charged for replies that are needed whole.
    pub(crate) fn new(backend: Arc<Backend>, node: Arc<Node>, budget: MemoryBudget) -> BackendConnection {
        BackendConnection {
            timer: Box::pin(sleep(backend.timeout)),
            backend,
            node,
            budget,
            state: State::Idle,
            failover: None,
            output: Vec::new(),
            begin: 0,
            written: 0,
            in_flight: VecDeque::new(),
            scanner: ReplyScanner::default(),
            input: Vec::new(),
            partial: PartialReply::default(),
            silent_since: None,
        }
    }

    /// Queues a request.
    pub(crate) fn push(&mut self, in_flight: InFlight, request: &[u8]) {
        self.in_flight.push_back(in_flight);
        self.push_untracked(request);
    }

    /// Queues a request of a subscriber, whose replies are not counted.
    pub(crate) fn push_untracked(&mut self, request: &[u8]) {
        self.output.extend_from_slice(request);
    }

    /// Queues many requests, and leaves both arguments empty.
    pub(super) fn append(&mut self, in_flight: &mut VecDeque<InFlight>, requests: &mut Vec<u8>) {
        if self.in_flight.is_empty() && self.output.is_empty() {
            std::mem::swap(&mut self.in_flight, in_flight);
            std::mem::swap(&mut self.output, requests);
        } else {
            self.in_flight.append(in_flight);
            self.output.append(requests);
        }
    }

    /// Tells whether no request waits for a reply.
    pub(crate) fn is_idle(&self) -> bool {
        self.in_flight.is_empty()
    }

    /// Counts the requests that wait for a reply.
    pub(super) fn in_flight(&self) -> usize {
        self.in_flight.len()
    }

    /// Tells whether the oldest request is one that the server replies to without waiting.
    pub(crate) fn is_reply_due(&self) -> bool {
        self.in_flight.front().is_some_and(|first| !first.may_block)
    }

    /// Tells whether the primary has changed since the connection was opened.
    pub(crate) fn is_outdated(&self) -> bool {
        matches!(self.state, State::Open(_, failovers) if failovers != self.backend.failovers())
    }

    pub(crate) fn unsent_bytes(&self) -> usize {
        self.output.len() - self.written
    }

    /// Returns the bytes of requests that are in memory.
    pub(crate) fn buffered_bytes(&self) -> usize {
        self.output.len()
    }

    /// Connects, writes and reads. Ready after progress that the user may want to act on.
    pub(crate) fn poll<U: ConnectionUser>(
        &mut self,
        context: &mut Context<'_>,
        user: &mut U,
    ) -> Poll<Result<(), CloseReason>> {
        ready!(self.poll_connected(context, user))?;
        let State::Open(stream, _) = &mut self.state else { return Poll::Pending };
        let written_before = self.written;
        write(stream, &self.output, &mut self.written, context)?;
        // On a multiplexed connection new requests keep coming, so only replies count as a sign of life.
        let has_drained = self.written > written_before && !U::KEEPS_REQUESTS;
        self.input.reserve(READ_BYTES);
        let wants_replies = user.wants_replies();
        let read = if wants_replies { pin!(stream.read_buf(&mut self.input)).poll(context) } else { Poll::Pending };
        if has_drained {
            self.begin = self.written;
            self.silent_since = None;
            self.drop_finished_requests();
        }
        match read {
            Poll::Ready(Ok(1..)) => Poll::Ready(self.dispatch_replies(user)),
            Poll::Ready(Ok(0) | Err(_)) => Poll::Ready(Err(CLOSED)),
            Poll::Pending if has_drained || self.poll_failover(context).is_ready() => Poll::Ready(Ok(())),
            Poll::Pending => self.poll_timeout(context, wants_replies.then(|| user.timeout())).map(Err),
        }
    }

    /// Takes out the requests without a reply, in order.
    pub(crate) fn pending(&mut self) -> Vec<PendingRequest<'_>> {
        let mut begin = self.begin;
        let mut is_begun = !self.scanner.is_between_replies();
        let output = &self.output;
        let written = self.written;
        let pending = self.in_flight.drain(..).map(|in_flight| {
            let request = &output[begin..begin + in_flight.bytes];
            let is_sent = in_flight.bytes == 0 || begin < written;
            begin += in_flight.bytes;
            PendingRequest { in_flight, request, is_sent, is_begun: std::mem::take(&mut is_begun) }
        });
        pending.collect()
    }

    fn poll_connected(
        &mut self,
        context: &mut Context<'_>,
        user: &impl ConnectionUser,
    ) -> Poll<Result<(), CloseReason>> {
        if matches!(self.state, State::Idle) && !self.output.is_empty() {
            let backend = Arc::clone(&self.backend);
            let node = Arc::clone(&self.node);
            let settings = user.settings().clone();
            self.state = State::Connecting(Box::pin(async move { backend.connect(&node, &settings).await }));
        }
        if let State::Connecting(connecting) = &mut self.state {
            let connected = ready!(connecting.as_mut().poll(context));
            self.state = State::Idle;
            let (stream, failovers) = connected.map_err(CloseReason::NotConnected)?;
            self.state = State::Open(stream, failovers);
            if self.node.address.is_none() {
                self.failover = Some(Box::pin(Arc::clone(&self.backend).wait_for_failover(failovers)));
            }
        }
        Poll::Ready(Ok(()))
    }

    /// Ready once, when the connection has become outdated.
    fn poll_failover(&mut self, context: &mut Context<'_>) -> Poll<()> {
        self.failover
            .take_if(|failover| failover.as_mut().poll(context).is_ready())
            .map_or(Poll::Pending, |_| Poll::Ready(()))
    }

    /// Ready when the server has been silent for too long. The timer is reset only when it fires early, not for each request.
    fn poll_timeout(&mut self, context: &mut Context<'_>, timeout: Option<Duration>) -> Poll<CloseReason> {
        let timeout = match timeout {
            Some(timeout) if self.is_reply_due() => timeout,
            _ => {
                self.silent_since = None;
                return Poll::Pending;
            }
        };
        let deadline = *self.silent_since.get_or_insert_with(Instant::now) + timeout;
        if self.timer.deadline() > deadline {
            self.timer.as_mut().reset(deadline);
        }
        loop {
            ready!(self.timer.as_mut().poll(context));
            if Instant::now() >= deadline {
                return Poll::Ready(CloseReason::TimedOut);
            }
            self.timer.as_mut().reset(deadline);
        }
    }

    /// Passes on what was read.
    fn dispatch_replies(&mut self, user: &mut impl ConnectionUser) -> Result<(), CloseReason> {
        let mut input = std::mem::take(&mut self.input);
        let now = Instant::now();
        let waiting = self.in_flight.len();
        let mut rest = input.as_slice();
        while !rest.is_empty() {
            let scanned = self.scanner.scan(rest).map_err(|_| CloseReason::Broken("sent an invalid reply"))?;
            let (piece, behind) = rest.split_at(scanned.length);
            rest = behind;
            if scanned.mark == b'>' || user.is_subscribed() {
                self.dispatch_message(user, piece, scanned)?;
            } else {
                self.dispatch_reply(user, piece, scanned, now)?;
            }
        }
        self.backend.responses.fetch_add((waiting - self.in_flight.len()) as u64, Ordering::Relaxed);
        self.silent_since = None;
        self.drop_finished_requests();
        input.clear();
        self.input = input;
        Ok(())
    }

    fn dispatch_message(
        &mut self,
        user: &mut impl ConnectionUser,
        piece: &[u8],
        scanned: ScanOutcome,
    ) -> Result<(), CloseReason> {
        if user.streams_messages() && self.partial.is_empty() {
            return user.on_message(Message::Piece { bytes: piece, is_last: scanned.is_complete });
        }
        self.partial.add(piece, &self.budget);
        if !scanned.is_complete {
            return Ok(());
        }
        let message = std::mem::take(&mut self.partial);
        user.on_message(if message.is_dropped { Message::Dropped } else { Message::Whole(&message.bytes) })
    }

    fn dispatch_reply(
        &mut self,
        user: &mut impl ConnectionUser,
        piece: &[u8],
        scanned: ScanOutcome,
        received: Instant,
    ) -> Result<(), CloseReason> {
        let first = self.in_flight.front().ok_or(CloseReason::Broken("sent a reply without a request"))?;
        let is_error = scanned.mark == b'-';
        if !scanned.is_complete {
            if first.needs_whole_reply || is_error {
                self.partial.add(piece, &self.budget);
            } else if let Recipient::Client(replies, number) = &first.recipient {
                replies.deliver(*number, piece, false, received);
            }
            return Ok(());
        }
        let Some(in_flight) = self.in_flight.pop_front() else { return Ok(()) };
        let request = &self.output[self.begin..self.begin + in_flight.bytes];
        self.begin += in_flight.bytes;
        if self.partial.is_empty() {
            user.on_reply(in_flight, request, Reply { bytes: piece, is_error, received });
            return Ok(());
        }
        self.partial.add(piece, &self.budget);
        match std::mem::take(&mut self.partial) {
            PartialReply { is_dropped: true, .. } => in_flight.fail(&self.backend, NO_MEMORY),
            whole => user.on_reply(in_flight, request, Reply { bytes: &whole.bytes, is_error, received }),
        }
        Ok(())
    }

    /// Drops requests that are no longer needed, but seldom enough that the rest is not moved again and again.
    fn drop_finished_requests(&mut self) {
        // A server may refuse a request before it has read all of it.
        let finished = self.begin.min(self.written);
        if finished == self.output.len() {
            self.output.clear();
            if self.output.capacity() > BACKLOG_BYTES {
                self.output = Vec::new();
            }
        } else if finished > BACKLOG_BYTES.max(self.output.len() / 2) {
            self.output.drain(..finished);
        } else {
            return;
        }
        self.begin -= finished;
        self.written -= finished;
    }
}

/// Writes as much as the stream takes, from `written` on, and flushes when all is written.
fn write(stream: &mut Stream, bytes: &[u8], written: &mut usize, context: &mut Context<'_>) -> Result<(), CloseReason> {
    while *written < bytes.len() {
        match Pin::new(&mut *stream).poll_write(context, &bytes[*written..]) {
            Poll::Ready(Ok(count @ 1..)) => *written += count,
            Poll::Ready(Ok(0) | Err(_)) => return Err(CLOSED),
            Poll::Pending => return Ok(()),
        }
    }
    match Pin::new(stream).poll_flush(context) {
        Poll::Ready(Err(_)) => Err(CLOSED),
        Poll::Ready(Ok(())) | Poll::Pending => Ok(()),
    }
}

/// A reply that is assembled from pieces.
#[derive(Default)]
struct PartialReply {
    bytes: Vec<u8>,
    charge: Charge,
    /// There was no memory for it, so the rest is discarded.
    is_dropped: bool,
}

impl PartialReply {
    fn is_empty(&self) -> bool {
        self.bytes.is_empty() && !self.is_dropped
    }

    fn add(&mut self, piece: &[u8], budget: &MemoryBudget) {
        if !self.is_dropped && self.charge.set(self.bytes.len() + piece.len(), budget) {
            self.bytes.extend_from_slice(piece);
        } else {
            *self = PartialReply { is_dropped: true, ..PartialReply::default() };
        }
    }
}
