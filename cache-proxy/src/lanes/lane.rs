//! One connection to a server of the backend, shared by clients.
//!
//! Requests go out in the order in which they came, and replies come back in that order, each for the ticket at the front.
//! What was sent is kept until it is answered: a cluster may say that it belongs elsewhere, and a read can be sent again when the
//! connection breaks.
//!
//! Start at [`Lane::run`].

use super::Lanes;
use crate::backend::{ConnectionSettings, Layout, Node, encode};
use crate::limits::{LANE_BYTES, READ_BYTES, REDIRECTS_MAX, UNCHARGED_BYTES};
use crate::near::Fetch;
use crate::relay::Book;
use crate::wire::Wire;
use basics::{MemoryBudget, Reservation};
use resp::{Command, Group, Parsed, Parser, ReplyScanner, Trust};
use std::collections::{HashSet, VecDeque};
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, Sleep, sleep};

/// Whom a reply is for.
#[derive(Debug, Clone)]
pub(crate) enum To {
    /// A client, and the place in its book.
    Client(Arc<Book>, u64),
    /// All that wait for a value which may be kept.
    Near(Fetch),
    /// This connection, which asks whether its server is still a primary.
    Lane,
    /// The request only prepares the next one.
    Nobody,
}

/// Whose reply comes next.
#[derive(Debug, Clone)]
pub(crate) struct Ticket {
    pub(crate) to: To,
    /// Of the request.
    pub(crate) bytes: usize,
    /// The request changes nothing, and may be sent again.
    pub(crate) is_read: bool,
    /// The reply is looked at before the client gets it, so it must be whole.
    pub(crate) is_whole: bool,
    /// How often it was sent before.
    pub(crate) sent: u8,
    /// The namespace that it reads, by its place; see [`Reads`](crate::backend::Backend::reads).
    pub(crate) group: u8,
}

#[derive(Debug, Default)]
struct Inbox {
    bytes: Vec<u8>,
    tickets: Vec<Ticket>,
    waker: Option<Waker>,
}

/// One shared connection.
#[derive(Debug)]
pub(crate) struct Lane {
    node: Arc<Node>,
    settled: ConnectionSettings,
    inbox: Mutex<Inbox>,
}

/// What is under way.
#[derive(Debug)]
struct Flow {
    /// Requests without a reply.
    sent: Vec<u8>,
    /// Where the first of them begins.
    begin: usize,
    /// How much of it is written.
    written: usize,
    waiting: VecDeque<Ticket>,
    scanner: ReplyScanner,
    input: Vec<u8>,
    /// A reply that must be whole, and is not yet.
    partial: Partial,
    /// When the server last said something, or was first asked.
    heard: Instant,
    /// The server is no primary any more: it is left when nothing is under way.
    is_outdated: bool,
    /// It is asked about that.
    is_doubted: bool,
}

/// A reply that is put together of pieces, charged to the memory budget.
#[derive(Debug, Default)]
struct Partial {
    bytes: Vec<u8>,
    held: Option<Reservation>,
    /// There was no memory for it, so the rest is passed over.
    is_dropped: bool,
}

impl Partial {
    fn is_empty(&self) -> bool {
        self.bytes.is_empty() && !self.is_dropped
    }

    fn add(&mut self, piece: &[u8], budget: &MemoryBudget) {
        let bytes = self.bytes.len() + piece.len();
        if bytes > UNCHARGED_BYTES && !self.is_dropped {
            if self.held.is_none() {
                self.held = budget.try_reserve(0);
            }
            let bytes = u64::try_from(bytes).unwrap_or(u64::MAX);
            if !self.held.as_mut().is_some_and(|held| held.try_grow_to(bytes)) {
                *self = Partial { is_dropped: true, ..Partial::default() };
            }
        }
        if !self.is_dropped {
            self.bytes.extend_from_slice(piece);
        }
    }
}

/// Asks a server what it is.
const ROLE: &[u8] = b"*1\r\n$4\r\nROLE\r\n";
const NO_MEMORY: &str =
    "the reply does not fit into the memory that is left (memory.budget); the command was carried out";

impl Ticket {
    /// A question of the connection itself.
    fn of_lane(request: &[u8]) -> Ticket {
        Ticket { to: To::Lane, bytes: request.len(), is_read: false, is_whole: true, sent: 0, group: 0 }
    }

    fn deliver(&self, lanes: &Lanes, reply: &[u8], is_complete: bool, now: Instant) {
        match (&self.to, &lanes.near) {
            (To::Client(book, number), _) => book.deliver(*number, reply, is_complete, now),
            (To::Near(fetch), Some(near)) => near.deliver(fetch, reply),
            (To::Near(_), None) | (To::Lane | To::Nobody, _) => {}
        }
    }

    fn fail(&self, lanes: &Lanes, error: &str) {
        match (&self.to, &lanes.near) {
            (To::Client(book, number), _) => {
                lanes.backend.failed.fetch_add(1, Ordering::Relaxed);
                book.fail(*number, error);
            }
            (To::Near(fetch), Some(near)) => near.fail(fetch, error, Instant::now()),
            (To::Near(_), None) | (To::Lane | To::Nobody, _) => {}
        }
    }
}

impl Flow {
    fn new() -> Flow {
        Flow {
            sent: Vec::new(),
            begin: 0,
            written: 0,
            waiting: VecDeque::new(),
            scanner: ReplyScanner::default(),
            input: Vec::with_capacity(READ_BYTES),
            partial: Partial::default(),
            heard: Instant::now(),
            is_outdated: false,
            is_doubted: false,
        }
    }

    /// Ends the request at the front, and returns it with its ticket.
    fn end_first(&mut self) -> Option<(Ticket, std::ops::Range<usize>)> {
        let ticket = self.waiting.pop_front()?;
        let range = self.begin..self.begin + ticket.bytes;
        self.begin = range.end;
        Some((ticket, range))
    }

    /// Drops what is answered, now and then, so that not each reply moves the rest.
    fn forget_answered(&mut self) {
        if self.begin == self.sent.len() {
            self.sent.clear();
            (self.begin, self.written) = (0, 0);
            if self.sent.capacity() > LANE_BYTES {
                self.sent = Vec::new();
            }
        } else if self.begin > LANE_BYTES {
            self.sent.drain(..self.begin);
            self.written -= self.begin;
            self.begin = 0;
        }
    }
}

impl Lane {
    pub(super) fn new(node: Arc<Node>, settled: ConnectionSettings) -> Lane {
        Lane { node, settled, inbox: Mutex::default() }
    }

    /// Sends a request when its turn comes.
    pub(crate) fn send(&self, ticket: Ticket, request: &[u8]) {
        self.put(std::slice::from_ref(&ticket), request);
    }

    /// Sends requests that belong together.
    pub(crate) fn put(&self, tickets: &[Ticket], requests: &[u8]) {
        let mut inbox = self.lock();
        inbox.bytes.extend_from_slice(requests);
        inbox.tickets.extend_from_slice(tickets);
        let waker = inbox.waker.take();
        drop(inbox);
        if let Some(waker) = waker {
            waker.wake();
        }
    }

    /// Whether so much waits here that clients are to send one request at a time.
    pub(crate) fn is_crowded(&self) -> bool {
        self.lock().bytes.len() > LANE_BYTES
    }

    /// Carries requests to the server, over one connection after the other.
    pub(super) async fn run(self: Arc<Self>, lanes: Arc<Lanes>) {
        let backend = Arc::clone(&lanes.backend);
        loop {
            poll_fn(|context| self.poll_inbox(context)).await;
            match backend.connect(&self.node, &self.settled).await {
                Ok((mut stream, _)) => {
                    let mut flow = Flow::new();
                    let reason = self.serve(&mut stream, &mut flow, &lanes).await;
                    if let Some(near) = lanes.near.as_ref().filter(|_| self.settled.is_tracking) {
                        near.note_lost(Instant::now());
                    }
                    if !flow.is_outdated || !flow.waiting.is_empty() {
                        backend.doubt_layout();
                        self.give_up(flow, &lanes, reason);
                    }
                }
                Err(error) => {
                    let text =
                        format!("the backend of the cache cannot be used: {error}; the command was not carried out");
                    let tickets = {
                        let mut inbox = self.lock();
                        inbox.bytes.clear();
                        std::mem::take(&mut inbox.tickets)
                    };
                    tickets.iter().for_each(|ticket| ticket.fail(&lanes, &text));
                }
            }
        }
    }

    fn poll_inbox(&self, context: &mut Context<'_>) -> Poll<()> {
        let mut inbox = self.lock();
        if !inbox.tickets.is_empty() {
            return Poll::Ready(());
        }
        inbox.waker = Some(context.waker().clone());
        Poll::Pending
    }

    /// Sends and receives until the connection is of no use; says why.
    async fn serve(&self, stream: &mut Wire, flow: &mut Flow, lanes: &Arc<Lanes>) -> &'static str {
        let limit = lanes.backend.timeout;
        let mut timer = Box::pin(sleep(limit));
        loop {
            let read = poll_fn(|context| {
                if let Err(reason) = self.write(stream, flow, context) {
                    return Poll::Ready(Err(reason));
                }
                flow.input.reserve(READ_BYTES);
                let reading = pin!(stream.read_buf(&mut flow.input));
                match reading.poll(context) {
                    Poll::Ready(Ok(1..)) => Poll::Ready(Ok(())),
                    Poll::Ready(Ok(0) | Err(_)) => Poll::Ready(Err("closed the connection")),
                    Poll::Pending => {
                        if is_late(flow, timer.as_mut(), limit, context) {
                            // One request finds out whether it is there; the others do not wait for that.
                            self.node.breaker.doubt(Instant::now());
                            return Poll::Ready(Err("did not answer in time"));
                        }
                        Poll::Pending
                    }
                }
            });
            if let Err(reason) = read.await {
                return reason;
            }
            flow.heard = Instant::now();
            if let Err(reason) = self.hand_out(flow, lanes) {
                return reason;
            }
            if flow.is_outdated && flow.waiting.is_empty() {
                return "has become a replica";
            }
        }
    }

    /// Writes what clients have brought.
    fn write(&self, stream: &mut Wire, flow: &mut Flow, context: &mut Context<'_>) -> Result<(), &'static str> {
        loop {
            if !flow.is_outdated {
                self.empty_inbox(flow, context);
            }
            let rest = flow.sent.get(flow.written..).unwrap_or_default();
            if rest.is_empty() {
                return match pin!(stream.flush()).poll(context) {
                    Poll::Ready(Err(_)) => Err("closed the connection"),
                    Poll::Ready(Ok(())) | Poll::Pending => Ok(()),
                };
            }
            match pin!(stream.write(rest)).poll(context) {
                Poll::Ready(Ok(count @ 1..)) => flow.written += count,
                Poll::Ready(Ok(0) | Err(_)) => return Err("closed the connection"),
                Poll::Pending => return Ok(()),
            }
        }
    }

    fn empty_inbox(&self, flow: &mut Flow, context: &mut Context<'_>) {
        let mut inbox = self.lock();
        if inbox.tickets.is_empty() {
            if !inbox.waker.as_ref().is_some_and(|waker| waker.will_wake(context.waker())) {
                inbox.waker = Some(context.waker().clone());
            }
            return;
        }
        if flow.waiting.is_empty() {
            flow.heard = Instant::now();
        }
        if flow.sent.is_empty() {
            std::mem::swap(&mut flow.sent, &mut inbox.bytes);
        } else {
            flow.sent.append(&mut inbox.bytes);
        }
        flow.waiting.extend(inbox.tickets.drain(..));
    }

    /// Brings the replies that are there to whom they are for.
    fn hand_out(&self, flow: &mut Flow, lanes: &Arc<Lanes>) -> Result<(), &'static str> {
        let input = std::mem::take(&mut flow.input);
        let mut rest = input.as_slice();
        let mut answered = 0;
        while !rest.is_empty() {
            let scanned = flow.scanner.scan(rest).map_err(|_| "sent what is no reply of Redis")?;
            let (piece, behind) = rest.split_at(scanned.length);
            rest = behind;
            if scanned.mark == b'>' {
                flow.partial.add(piece, &lanes.budget);
                if scanned.is_complete {
                    let message = std::mem::take(&mut flow.partial);
                    match &lanes.near {
                        // Nobody knows which keys it was about.
                        Some(near) if message.is_dropped => near.forget_all(),
                        Some(near) => near.hear(&message.bytes),
                        None => {}
                    }
                }
                continue;
            }
            let ticket = flow.waiting.front().ok_or("sent a reply that nobody asked for")?;
            let is_error = scanned.mark == b'-';
            if (ticket.is_whole || is_error) && !scanned.is_complete {
                flow.partial.add(piece, &lanes.budget);
                continue;
            }
            let whole = if flow.partial.is_empty() {
                None
            } else {
                flow.partial.add(piece, &lanes.budget);
                Some(std::mem::take(&mut flow.partial))
            };
            let reply = whole.as_ref().map_or(piece, |whole| &whole.bytes);
            if !scanned.is_complete {
                ticket.deliver(lanes, reply, false, flow.heard);
                continue;
            }
            let Some((ticket, range)) = flow.end_first() else { break };
            answered += 1;
            if whole.as_ref().is_some_and(|whole| whole.is_dropped) {
                ticket.fail(lanes, NO_MEMORY);
                continue;
            }
            if matches!(ticket.to, To::Lane) {
                flow.is_doubted = false;
                flow.is_outdated |= !reply.windows(8).any(|part| part == b"\r\nmaster");
                continue;
            }
            if is_error {
                let request = flow.sent.get(range).unwrap_or_default();
                if reply.starts_with(b"-READONLY") && lanes.backend.may_fail_over() && !flow.is_doubted {
                    // The server is asked, since a script can say the same.
                    flow.is_doubted = true;
                    self.send(Ticket::of_lane(ROLE), ROLE);
                }
                if self.send_elsewhere(&ticket, request, reply, lanes) {
                    continue;
                }
            }
            if ticket.is_read && !is_error && matches!(ticket.to, To::Client(..)) {
                lanes.backend.reads.note(ticket.group, reply);
            }
            ticket.deliver(lanes, reply, true, flow.heard);
        }
        lanes.backend.answered.fetch_add(answered, Ordering::Relaxed);
        flow.forget_answered();
        flow.input = input;
        flow.input.clear();
        Ok(())
    }

    /// Follows a cluster that says where a request belongs. One server on its own never says that, but a script there can: it
    /// would bring the password of the backend to any address.
    fn send_elsewhere(&self, ticket: &Ticket, request: &[u8], error: &[u8], lanes: &Arc<Lanes>) -> bool {
        let is_asking = error.starts_with(b"-ASK ");
        if !is_asking && !error.starts_with(b"-MOVED ") {
            return false;
        }
        if !is_asking {
            lanes.backend.doubt_layout();
        }
        let layout = lanes.backend.layout().borrow().clone();
        let cluster = match &*layout {
            Layout::One(_) => return false,
            Layout::Cluster(cluster) => Some(cluster),
            Layout::Unknown | Layout::Away(_) => None,
        };
        let text = std::str::from_utf8(error).unwrap_or_default();
        let Some(address) = text.split_ascii_whitespace().nth(2) else { return false };
        let slot = text.split_ascii_whitespace().nth(1).and_then(|slot| slot.parse().ok());
        if let (Some(near), Some(slot), false) = (&lanes.near, slot, is_asking) {
            near.note_moved(slot);
        }
        let own_host = self.node.address.as_deref().and_then(|own| own.rsplit_once(':')).map_or("", |(host, _)| host);
        let address = if address.starts_with(':') { format!("{own_host}{address}") } else { address.to_owned() };
        let known = cluster.and_then(|cluster| {
            cluster.nodes().iter().find(|node| node.address.as_deref() == Some(&*address)).cloned()
        });
        // A server that is new in the cluster has no slots yet, and is known by such answers alone.
        let new = || {
            let mut node = Node::default();
            node.address = Some(address.clone());
            Arc::new(node)
        };
        let node = known.or_else(|| (cluster.is_some() && !may_say_anything(request)).then(new));
        let node = node.filter(|_| ticket.sent < REDIRECTS_MAX);
        let lane = node.and_then(|node| lanes.lane(&node, &self.settled));
        let Some(lane) = lane else {
            ticket.fail(lanes, "the cluster sends this command from server to server; try again later");
            return true;
        };
        let again = Ticket { sent: ticket.sent + 1, ..ticket.clone() };
        if is_asking {
            let asking = encode([b"ASKING".as_slice()]);
            let first =
                Ticket { to: To::Nobody, bytes: asking.len(), is_read: false, is_whole: false, sent: 0, group: 0 };
            lane.put(&[first, again], &[&asking, request].concat());
        } else {
            lane.send(again, request);
        }
        true
    }

    /// Answers what was under way when the connection broke. Reads are sent again, once, while the budget for that lasts.
    fn give_up(&self, mut flow: Flow, lanes: &Lanes, reason: &str) {
        let backend = &lanes.backend;
        let text = format!("the backend of the cache {reason}; whether the command was carried out is not known");
        let unwritten = format!(
            "the backend of the cache {reason} before the command was sent to it; the command was not carried out"
        );
        let is_begun = !flow.partial.is_empty() || !flow.scanner.is_between_replies();
        // A read behind which the same client has written would see what it must not see yet.
        let mut writers = HashSet::new();
        let mut retried = Vec::new();
        let mut end = flow.sent.len();
        while let Some(ticket) = flow.waiting.pop_back() {
            let begin = end - ticket.bytes;
            let client = match &ticket.to {
                To::Client(book, _) => Some(Arc::as_ptr(book)),
                To::Near(_) | To::Lane | To::Nobody => None,
            };
            let is_first = flow.waiting.is_empty() && is_begun;
            let has_written = client.is_some_and(|client| writers.contains(&client));
            let may_retry = ticket.is_read && ticket.sent == 0 && !is_first && !has_written;
            if may_retry && backend.take_retry() {
                retried.push((Ticket { sent: 1, ..ticket.clone() }, begin..end));
            } else {
                writers.extend(client);
                ticket.fail(lanes, if begin >= flow.written { &unwritten } else { &text });
            }
            end = begin;
        }
        if retried.is_empty() {
            return;
        }
        // They were sent before what waits now.
        let mut inbox = self.lock();
        let mut bytes = Vec::new();
        let mut tickets = Vec::new();
        for (ticket, range) in retried.into_iter().rev() {
            bytes.extend_from_slice(flow.sent.get(range).unwrap_or_default());
            tickets.push(ticket);
        }
        bytes.append(&mut inbox.bytes);
        tickets.append(&mut inbox.tickets);
        (inbox.bytes, inbox.tickets) = (bytes, tickets);
    }

    fn lock(&self) -> MutexGuard<'_, Inbox> {
        self.inbox.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Whether an error that answers this request can be in the words of a client: scripts choose theirs, and so may modules.
fn may_say_anything(request: &[u8]) -> bool {
    let mut parser = Parser::default();
    let Ok(Parsed::Complete { .. }) = parser.parse(request, Trust::Known) else { return true };
    Command::find(parser.request(request).arg(0)).is_none_or(|command| command.group() == Group::Scripts)
}

/// Whether the server is silent for too long although it was asked. The timer is only set anew when it has run down.
fn is_late(flow: &Flow, mut timer: Pin<&mut Sleep>, limit: std::time::Duration, context: &mut Context<'_>) -> bool {
    while !flow.waiting.is_empty() && timer.as_mut().poll(context).is_ready() {
        let deadline = flow.heard + limit;
        if Instant::now() >= deadline {
            return true;
        }
        timer.as_mut().reset(deadline);
    }
    false
}
