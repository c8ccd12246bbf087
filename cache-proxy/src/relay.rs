//! One client before a backend: bytes are passed on as they are, both ways.
//!
//! Requests are only looked at for what they need; replies for where they end. Most requests go over connections that clients
//! share. What leaves something behind in a connection, or waits there, goes over one of the client's own (a transaction, a
//! blocking command, tracking). The client keeps its connection when one to the backend breaks: what was under way is answered
//! with an error, and the next request finds a new one, set as the old one was.
//!
//! Always true:
//! - each request has one reply, in order, whether it comes from the backend or from here;
//! - a request never overtakes an earlier one of its client on another connection, unless a cluster keeps their keys apart;
//! - a reply that was begun is ended, or the client is disconnected;
//! - at most a bounded number of bytes waits in either direction, but for what is charged to the memory budget.
//!
//! Start at [`Relay::run`].

mod after;
mod book;
mod guest;
mod own;
mod pipe;
mod shared;

use crate::backend::{Backend, Layout};
use crate::cache::Cache;
use crate::clients::Client;
use crate::credentials::punish;
use crate::lanes::{Lane, Lanes};
use crate::limits::{BACKEND_CONNECT_TIMEOUT, HOT_KEYS_SAMPLED, READ_BYTES, RELAYED_BYTES, SHARED_BYTES_MAX};
use crate::observed::{Asked, Witness, first_key, pause};
use crate::wire::Wire;
use basics::{Reservation, TenantName};
pub(crate) use book::Book;
use guest::Guest;
use own::OwnConnection;
use resp::{Command, Parsed, Parser, Request};
use service::Activity;
use service::metrics::Histogram;
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::watch;
use tokio::time::{Instant, Sleep, sleep, timeout};

const NO_MEMORY: &[u8] =
    b"-OOM the request does not fit into the memory that is left (memory.budget); try again later\r\n";
const SEVERAL_SLOTS: &[u8] =
    b"-CROSSSLOT the keys of this command lie in several slots of the cluster; send one command for \
                               each key, or give the keys a common {tag}\r\n";
const NO_SLOT: &[u8] = b"-CLUSTERDOWN no server of the cluster has the slot of this key\r\n";

/// What comes next for a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Next {
    /// Requests over shared connections.
    Shared,
    /// Requests over a connection of its own.
    Own,
    /// The request at hand, over a connection that nothing else waits on.
    Urgent,
    /// From here on replies cannot be counted: pass on everything.
    Pipe,
    End,
}

pub(crate) struct Relay {
    stream: Wire,
    client: Arc<Client>,
    cache: Arc<Cache>,
    backend: Arc<Backend>,
    guest: Guest,
    lanes: Arc<Lanes>,
    /// Those it has used, by the places of their servers.
    known_lanes: Vec<Option<Arc<Lane>>>,
    layouts: watch::Receiver<Arc<Layout>>,
    layout: Arc<Layout>,
    parser: Parser,
    /// From the client, not looked at yet.
    input: Vec<u8>,
    /// Memory that a long request takes.
    held: Option<Reservation>,
    /// For the client.
    out: Vec<u8>,
    /// What it is owed over shared connections.
    book: Arc<Book>,
    /// The last request that changes what may be kept here, and the last that waits for it.
    last_change: Option<u64>,
    last_near: Option<u64>,
    /// The request that is looked at, for whoever looks on.
    at_hand: Option<Asked>,
    /// Requests until the next whose key is counted.
    until_counted: u64,
    counted: u64,
    /// When the requests under way came, and where it is counted how long they take.
    asked: Option<Instant>,
    seconds: Histogram,
    tenant_seconds: Histogram,
    own: OwnConnection,
    is_ending: bool,
    /// Requests that it has yet to send one by one before it shares connections again: it asked for much at once.
    singles_left: u32,
    /// The request at hand was let in by the rules of its service; it may have to wait for its turn.
    is_admitted: bool,
    timer: Pin<Box<Sleep>>,
    /// Since when the client has taken no byte of what is there for it.
    deaf_since: Option<Instant>,
}

impl Relay {
    pub(crate) fn new(
        stream: Wire,
        client: Arc<Client>,
        cache: Arc<Cache>,
        lanes: Arc<Lanes>,
        seconds: Histogram,
    ) -> Relay {
        let backend = Arc::clone(&lanes.backend);
        let mut layouts = backend.layout();
        let layout = layouts.borrow_and_update().clone();
        Relay {
            stream,
            guest: Guest::new(&cache, &client),
            book: Arc::new(Book::new(cache.budget().fair_share(), Some(Witness::new(&cache.observed, &client)))),
            at_hand: None,
            until_counted: client.id % HOT_KEYS_SAMPLED,
            counted: client.id,
            client,
            tenant_seconds: cache.tenants.get(&TenantName::default_tenant()).seconds.clone(),
            cache,
            timer: Box::pin(sleep(backend.timeout)),
            backend,
            lanes,
            known_lanes: Vec::new(),
            layouts,
            layout,
            parser: Parser::default(),
            input: Vec::with_capacity(READ_BYTES),
            held: None,
            out: Vec::new(),
            last_change: None,
            last_near: None,
            asked: None,
            seconds,
            own: OwnConnection::default(),
            is_ending: false,
            singles_left: 0,
            is_admitted: false,
            deaf_since: None,
        }
    }

    /// Serves the client until either side ends the connection.
    pub(crate) async fn run(mut self) {
        self.serve().await;
        self.stream.close().await;
    }

    async fn serve(&mut self) {
        let mut next = Ok(Next::Shared);
        loop {
            next = match next {
                Ok(Next::Shared) => self.serve_shared().await,
                Ok(Next::Own) => {
                    self.client.note(Activity::Working);
                    self.serve_own().await
                }
                Ok(Next::Urgent) => Ok(self.ask_urgently().await),
                Ok(Next::Pipe) => {
                    self.client.note(Activity::Working);
                    self.pipe().await.map(|()| Next::End)
                }
                Ok(Next::End) => return,
                Err(error) => {
                    tracing::debug!(error = ?error, "a connection to the cache has ended");
                    return;
                }
            };
        }
    }

    /// Answers the request at hand, whatever other requests wait for.
    async fn ask_urgently(&mut self) -> Next {
        let Ok(Parsed::Complete { length }) = self.parser.parse(&self.input, self.guest.trust) else {
            return Next::End;
        };
        let request = self.parser.request(&self.input).to_owned();
        self.input.drain(..length);
        self.is_admitted = false;
        let words: Vec<&[u8]> = request.borrow().from(0).collect();
        let reply = self.backend.call_urgently(&words).await;
        self.book.answer(Instant::now(), &reply, self.at_hand.as_ref());
        Next::Shared
    }

    /// Lets a client wait that has sent a wrong password.
    async fn look_at_login(&mut self) {
        if let Some(refusal) = self.guest.failed_login.take() {
            punish(&self.cache.auth, &self.client, refusal).await;
        }
    }

    /// Takes note of what is new about the servers. To be called when nothing of this client is under way, so that a request
    /// never overtakes one that was sent elsewhere.
    fn look_at_layout(&mut self) {
        if self.layouts.has_changed().unwrap_or(false) {
            self.layout = self.layouts.borrow_and_update().clone();
            self.known_lanes.clear();
        }
    }

    /// Counts one request in some by its key. Those of other databases than the usual one are left out, since keys are told
    /// without one.
    fn count_key(&mut self, command: Option<Command>, request: &Request<'_>, now: Instant) {
        if self.until_counted > 0 {
            self.until_counted -= 1;
            return;
        }
        self.counted = self.counted.wrapping_add(1);
        self.until_counted = pause(self.counted, HOT_KEYS_SAMPLED);
        if self.guest.settled.database.is_none()
            && let Some(key) = first_key(command, request)
        {
            self.cache.observed.hot.count(key, now);
        }
    }

    /// Whether others would have to wait for this request or its reply. What asks all servers of a cluster is shared anyway.
    fn is_long(&self, command: Option<Command>, request: &Request<'_>, raw: &[u8]) -> bool {
        let is_for_all =
            || matches!(&*self.layout, Layout::Cluster(_)) && !matches!(slot_of_request(command, request), Ok(Some(_)));
        (raw.len() > SHARED_BYTES_MAX || self.book.has_long_replies()) && !is_for_all()
    }

    /// Waits until somebody knows which servers there are, for a moment.
    async fn wait_for_layout(&mut self) {
        let known = self.layouts.wait_for(|layout| !matches!(**layout, Layout::Unknown));
        let is_known = timeout(BACKEND_CONNECT_TIMEOUT, known).await.is_ok_and(|known| known.is_ok());
        self.look_at_layout();
        self.layout = self.layouts.borrow_and_update().clone();
        if !is_known {
            self.layout = Arc::new(Layout::Away("it does not answer".to_owned()));
        }
    }

    /// Charges what a long request takes. Without room the client hears it, and is disconnected. `false` then.
    fn charge(&mut self) -> bool {
        if self.input.is_empty() {
            self.parser.shrink();
        }
        let bytes = self.input.len() + self.parser.held_bytes() + self.own.requests.len() + self.own.partial.len();
        if bytes <= RELAYED_BYTES * 2 {
            if self.held.take().is_some() {
                self.input.shrink_to(READ_BYTES);
                self.own.requests = bytes::BytesMut::from(&*self.own.requests);
            }
            return true;
        }
        if self.held.is_none() {
            self.held = self.cache.budget().fair_share().try_reserve(0);
        }
        let bytes = u64::try_from(bytes).unwrap_or(u64::MAX);
        self.is_ending || self.held.as_mut().is_some_and(|held| held.try_grow_to(bytes))
    }
}

/// The slot that a request belongs to; `None` when any server will do.
fn slot_of_request(command: Option<Command>, request: &Request<'_>) -> Result<Option<u16>, resp::SeveralSlots> {
    match command {
        Some(command) => command.slot(request),
        // Commands of modules have their key in front.
        None => Ok(request.get(1).map(resp::slot_of)),
    }
}
