//! Serving a client over a connection of its own: what a request leaves behind there is found by the next one.
//!
//! A client comes back to shared connections when nothing of it is left behind and nothing is under way. The connection is kept
//! for the next time.

mod placing;

use super::guest::{Note, Plan};
use super::{NO_MEMORY, Next, Relay};
use crate::backend::{BackendError, Layout, Node, encode};
use crate::limits::{OWED_MAX, READ_BYTES, RELAYED_BYTES, SINGLE_REQUESTS, WRITE_STALLED};
use crate::near::Forget;
use crate::observed::Asked;
use crate::prefix::KeysIn;
use crate::wire::Wire;
use bytes::{Buf, BytesMut};
use placing::Refusal;
use resp::{Command, Parsed, ReplyScanner, Request};
use std::collections::VecDeque;
use std::future::{pending, poll_fn};
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Waker};
use tokio::io::{AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadHalf, WriteHalf, split};
use tokio::time::{Instant, sleep_until};

const MOVED: &[u8] = b"-TRYAGAIN the cluster has just moved this key to another server; try again\r\n";
const APART: &[u8] =
    b"-CROSSSLOT the keys of a transaction must lie on one server of the cluster; give them a common {tag}\r\n";

/// A reply that the client has yet to get.
#[derive(Debug)]
enum Owed {
    /// From the backend.
    Backend { note: Note, may_wait: bool, is_unwanted: bool, keys: KeysIn, asked: Asked },
    /// From the backend, and not for the client.
    Nobody,
    /// From here.
    Own(Vec<u8>),
}

/// Which replies a client does not want.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mute {
    None,
    Next,
    All,
}

/// A connection that one client has for itself, and what is under way there.
#[derive(Debug)]
pub(super) struct OwnConnection {
    upstream: Option<(ReadHalf<Wire>, WriteHalf<Wire>)>,
    /// Something was written that may not have left.
    is_unflushed: bool,
    /// The same on the way to the client.
    is_client_unflushed: bool,
    /// Where it goes, or is to go.
    node: Option<Arc<Node>>,
    scanner: ReplyScanner,
    /// For the backend. A long request leaves it piece by piece, which must not move the rest each time.
    pub(super) requests: BytesMut,
    /// From the backend, not looked at yet.
    replies: Vec<u8>,
    owed: VecDeque<Owed>,
    /// `MULTI` was answered, and waits for the first key that says where it goes.
    has_begun: bool,
    /// A command of such a transaction was refused.
    is_spoiled: bool,
    /// What its requests may have changed, to be forgotten before it hears of that.
    changes: Vec<Forget>,
    mute: Mute,
    /// A reply was begun for the client, and has not ended.
    is_inside_reply: bool,
    /// A reply that must be whole, since the prefix of its keys is to be taken off.
    pub(super) partial: Vec<u8>,
    /// The backend has become a replica: look for the primary when nothing is under way.
    is_outdated: bool,
    /// When the backend or the client last took or sent something.
    progress: Instant,
}

impl Default for OwnConnection {
    fn default() -> OwnConnection {
        OwnConnection {
            upstream: None,
            is_unflushed: false,
            is_client_unflushed: false,
            node: None,
            scanner: ReplyScanner::default(),
            requests: BytesMut::new(),
            replies: Vec::new(),
            owed: VecDeque::new(),
            has_begun: false,
            is_spoiled: false,
            changes: Vec::new(),
            mute: Mute::None,
            is_inside_reply: false,
            partial: Vec::new(),
            is_outdated: false,
            progress: Instant::now(),
        }
    }
}

impl OwnConnection {
    /// Gives it up while nothing is under way.
    pub(super) fn forget(&mut self) {
        if self.upstream.is_some() {
            *self = OwnConnection::default();
        }
    }

    /// The connection, for whoever goes on with it alone.
    pub(super) fn take_upstream(&mut self) -> Option<Wire> {
        self.upstream.take().map(|(read, write)| read.unsplit(write))
    }

    /// Whether the backend has closed it meanwhile, or sent what nobody asked for.
    pub(super) fn is_stale(&mut self) -> bool {
        let Some((read, _)) = &mut self.upstream else { return false };
        let (mut byte, mut context) = ([0], Context::from_waker(Waker::noop()));
        pin!(read.read(&mut byte)).poll(&mut context).is_ready()
    }
}

/// What is to be done after looking at requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    GoOn,
    Learn,
    Go(Next),
}

impl Relay {
    /// Until the client leaves, or nothing of it is left behind in the connection.
    pub(super) async fn serve_own(&mut self) -> io::Result<Next> {
        if self.own.is_stale() {
            self.own.forget();
        }
        self.own.is_client_unflushed = self.stream.is_encrypted();
        loop {
            let step = self.take_own_requests();
            self.look_at_login().await;
            match step {
                Step::GoOn => {}
                Step::Learn => {
                    self.wait_for_layout().await;
                    continue;
                }
                Step::Go(next) => return Ok(next),
            }
            if !self.charge() && !self.own.partial.is_empty() {
                self.lose("sent a reply that does not fit into the memory that is left (memory.budget)");
            } else if !self.charge() {
                self.input = Vec::new();
                self.own.owed.push_back(Owed::Own(NO_MEMORY.to_vec()));
                self.is_ending = true;
                self.pay_own();
            }
            if self.own.is_outdated && self.own.owed.iter().all(|owed| matches!(owed, Owed::Own(_))) {
                self.own.is_outdated = false;
                self.lose("has become a replica");
            }
            if !self.own.requests.is_empty() && self.own.upstream.is_none() {
                self.connect().await;
            }
            if self.is_ending && self.own.owed.is_empty() && self.out.is_empty() && !self.own.is_client_unflushed {
                return Ok(Next::End);
            }
            if !self.step().await? {
                return Ok(Next::End);
            }
        }
    }

    /// Reads or writes whatever can be. `false` at the end of the connection.
    async fn step(&mut self) -> io::Result<bool> {
        let has_unsent = !self.out.is_empty() || self.own.is_client_unflushed;
        self.deaf_since = if has_unsent { self.deaf_since.or_else(|| Some(Instant::now())) } else { None };
        let deaf_until = self.deaf_since.map(|since| since + WRITE_STALLED);
        let Relay { stream, client, input, out, own, .. } = self;
        let OwnConnection { upstream, requests, replies, owed, progress, is_unflushed, is_client_unflushed, .. } = own;
        let (mut from_client, mut to_client) = split(stream);
        let (from_backend, to_backend) = match upstream {
            Some((read, write)) => (Some(read), Some(write)),
            None => (None, None),
        };
        // While the client takes no replies, those of the backend are not read: then it is not the one that is late.
        let is_waiting = out.len() < RELAYED_BYTES
            && matches!(owed.front(), Some(Owed::Nobody | Owed::Backend { may_wait: false, .. }));
        let deadline = *progress + self.guest.timeout(self.backend.timeout);
        let may_read = !self.is_ending && requests.len() < RELAYED_BYTES && owed.len() < OWED_MAX;
        let may_listen = out.len() < RELAYED_BYTES;
        tokio::select! {
            read = from_client.read_buf(input), if may_read => Ok(read? > 0),
            written = write_or_flush(&mut to_client, out), if has_unsent => {
                *is_client_unflushed = !out.is_empty();
                out.drain(..written?);
                (*progress, self.deaf_since) = (Instant::now(), None);
                Ok(true)
            }
            read = read_some(from_backend, replies), if may_listen => {
                *progress = Instant::now();
                match read {
                    Ok(1..) => self.pass_replies(),
                    Ok(0) | Err(_) => self.lose("closed the connection"),
                }
                Ok(true)
            }
            written = write_some(to_backend, requests), if !requests.is_empty() || *is_unflushed => {
                match written {
                    Ok(written) => {
                        // What TLS keeps back leaves when there is nothing more to write.
                        *is_unflushed = !requests.is_empty();
                        requests.advance(written);
                        *progress = Instant::now();
                    }
                    Err(_) => self.lose("closed the connection"),
                }
                Ok(true)
            }
            () = sleep_until(deadline), if is_waiting => {
                self.lose("did not answer in time");
                Ok(true)
            }
            () = sleep_until(deaf_until.unwrap_or(deadline)), if deaf_until.is_some() => Ok(false),
            () = poll_fn(|context| client.mailbox.poll(context)) => Ok(false),
        }
    }

    /// Looks at the requests that are there.
    fn take_own_requests(&mut self) -> Step {
        let mut begin = 0;
        let mut step = Step::GoOn;
        while !self.is_ending && self.own.owed.len() < OWED_MAX && self.own.requests.len() < RELAYED_BYTES {
            let input = std::mem::take(&mut self.input);
            let bytes = input.get(begin..).unwrap_or_default();
            let parsed = self.parser.parse(bytes, self.guest.trust);
            let mut is_taken = false;
            match parsed {
                Ok(Parsed::Complete { length }) => {
                    let parser = std::mem::take(&mut self.parser);
                    let request = parser.request(bytes);
                    if self.own.owed.is_empty() {
                        self.own.progress = Instant::now();
                    }
                    let raw = bytes.get(..length).unwrap_or_default();
                    let refused = if request.is_empty() { None } else { self.take_own_request(&request, raw) };
                    is_taken = refused.is_none();
                    self.is_admitted &= !is_taken;
                    step = refused.unwrap_or(Step::GoOn);
                    self.parser = parser;
                    begin += if is_taken { length } else { 0 };
                }
                Ok(Parsed::Incomplete { .. }) => {}
                Err(error) => {
                    self.own.owed.push_back(Owed::Own(format!("-ERR {error}\r\n").into_bytes()));
                    self.is_ending = true;
                }
            }
            self.input = input;
            if !is_taken || self.guest.failed_login.is_some() {
                break;
            }
        }
        self.input.drain(..begin);
        self.pay_own();
        step
    }

    /// Passes a request on, or says what has to be done first.
    fn take_own_request(&mut self, request: &Request<'_>, raw: &[u8]) -> Option<Step> {
        let command = Command::find(request.arg(0));
        let asked = Asked::of(command, request, Instant::now());
        if !self.is_admitted
            && let Err(refusal) = self.guest.admit(command, request, Instant::now())
        {
            self.spoil_transaction();
            return self.answer_own(&asked, format!("-{refusal}\r\n").into_bytes());
        }
        self.is_admitted = true;
        if command == Some(Command::Client) && request.arg(1).eq_ignore_ascii_case(b"reply") {
            self.mute(request.arg(2));
            return None;
        }
        let Some(prefixed) = self.guest.prefix().and_then(|prefix| prefix.put_on(command, request)) else {
            return self.pass_on(command, request, raw, KeysIn::Nowhere, asked);
        };
        let request = prefixed.request.borrow();
        let raw = encode(request.from(0).collect::<Vec<_>>());
        self.pass_on(command, &request, &raw, prefixed.keys_in_reply, asked)
    }

    /// Answers a request from here.
    fn answer_own(&mut self, asked: &Asked, reply: Vec<u8>) -> Option<Step> {
        self.book.show(Some(asked), &reply, Instant::now());
        self.owe(Owed::Own(reply));
        None
    }

    fn pass_on(
        &mut self,
        command: Option<Command>,
        request: &Request<'_>,
        raw: &[u8],
        keys: KeysIn,
        asked: Asked,
    ) -> Option<Step> {
        let is_quiet = self.own.owed.is_empty();
        let may_wait = command.is_some_and(|command| command.flags().blocks() || command == Command::Wait);
        let (note, bytes) = match self.guest.plan(command, request) {
            Plan::Share => {
                self.singles_left = match self.singles_left {
                    0 => 0,
                    _ if !is_quiet => SINGLE_REQUESTS,
                    left => left - 1,
                };
                let may_share = !self.guest.bound.is_any() && self.singles_left == 0;
                if may_share && !self.is_long(command, request, raw) {
                    if is_quiet {
                        return Some(Step::Go(Next::Shared));
                    }
                    if matches!(&*self.layout, Layout::Cluster(_)) {
                        return Some(Step::GoOn);
                    }
                }
                (Note::Nothing, None)
            }
            Plan::Own(note) => (note, None),
            Plan::Name(name) => (Note::Name(name), None),
            Plan::Hello(version, words) => (version.map_or(Note::Nothing, Note::Hello), Some(words)),
            // Earlier requests get their replies first; this one is looked at again then.
            Plan::Pipe => return Some(if is_quiet { Step::Go(Next::Pipe) } else { Step::GoOn }),
            Plan::Urgent if self.guest.bound.in_transaction => (Note::Nothing, None),
            Plan::Urgent => return Some(if is_quiet { Step::Go(Next::Urgent) } else { Step::GoOn }),
            Plan::Reset => return Some(if is_quiet { self.begin_anew() } else { Step::GoOn }),
            Plan::Answer(reply) => return self.answer_own(&asked, reply),
            Plan::End(reply) => {
                self.own.owed.push_back(Owed::Own(reply));
                self.is_ending = true;
                return None;
            }
        };
        match self.find_node(command, request) {
            Ok(()) => {}
            Err(Refusal::Later(step)) => return Some(step),
            Err(Refusal::Answer(reply)) => {
                if reply.first() == Some(&b'-') {
                    self.spoil_transaction();
                } else {
                    // A transaction begins here before it does at a server.
                    self.guest.put_off(command, KeysIn::Nowhere);
                }
                return self.answer_own(&asked, reply);
            }
        }
        if command == Some(Command::Wait) {
            // The server waits for what this connection has written, and that may have gone over another one. A message to
            // nobody stands behind all of it.
            self.own.requests.extend_from_slice(&encode([b"PUBLISH".as_slice(), b"outrigger:wait", b""]));
            self.own.owed.push_back(Owed::Nobody);
        }
        self.own.changes.extend(self.cache.near.as_ref().and_then(|near| Forget::of(near, command, request)));
        self.guest.bind(command, request);
        self.own.requests.extend_from_slice(bytes.as_deref().unwrap_or(raw));
        self.count_key(command, request, asked.at());
        let keys = if self.guest.prefix().is_some() { self.guest.put_off(command, keys) } else { keys };
        self.owe(Owed::Backend { note, may_wait, is_unwanted: false, keys, asked });
        None
    }

    /// A command between `MULTI` and `EXEC` was refused here, so the transaction must not be carried out without it.
    fn spoil_transaction(&mut self) {
        if self.own.has_begun {
            self.own.is_spoiled = true;
        } else if self.guest.bound.in_transaction {
            // The server refuses what it does not know, and the transaction with it.
            self.own.requests.extend_from_slice(&encode([b"outrigger:refused".as_slice()]));
            self.own.owed.push_back(Owed::Nobody);
        }
    }

    /// `CLIENT REPLY`: answers only when replies are wanted from here on.
    fn mute(&mut self, wish: &[u8]) {
        let is_word = |word: &str| wish.eq_ignore_ascii_case(word.as_bytes());
        self.own.mute = match self.own.mute {
            _ if is_word("off") => Mute::All,
            Mute::None if is_word("skip") => Mute::Next,
            mute if is_word("skip") => mute,
            _ => Mute::None,
        };
        self.guest.bound.is_muted = self.own.mute != Mute::None;
        if is_word("on") {
            self.own.owed.push_back(Owed::Own(b"+OK\r\n".to_vec()));
        } else if !is_word("off") && !is_word("skip") {
            self.own.owed.push_back(Owed::Own(b"-ERR syntax error\r\n".to_vec()));
        }
    }

    /// Notes that a reply is to come; nobody's when the client does not want it.
    fn owe(&mut self, owed: Owed) {
        let is_muted = self.own.mute != Mute::None;
        if self.own.mute == Mute::Next {
            self.own.mute = Mute::None;
            self.guest.bound.is_muted = false;
        }
        match owed {
            Owed::Own(_) if is_muted => {}
            Owed::Backend { note, may_wait, keys, asked, .. } => {
                self.own.owed.push_back(Owed::Backend { note, may_wait, is_unwanted: is_muted, keys, asked });
            }
            owed => self.own.owed.push_back(owed),
        }
    }

    fn begin_anew(&mut self) -> Step {
        self.own = OwnConnection::default();
        self.singles_left = 0;
        self.guest.reset();
        self.known_lanes.clear();
        // It is answered there, and finds nothing left to forget.
        Step::Go(Next::Shared)
    }

    /// Sends the replies of our own whose turn it is.
    fn pay_own(&mut self) {
        while let Some(Owed::Own(reply)) = self.own.owed.front() {
            self.out.extend_from_slice(reply);
            self.own.owed.pop_front();
        }
    }

    /// Passes on what the backend has sent.
    fn pass_replies(&mut self) {
        let mut begin = 0;
        while begin < self.own.replies.len() {
            let rest = self.own.replies.get(begin..).unwrap_or_default();
            let is_begin = self.own.scanner.is_between_replies();
            let is_error = is_begin && rest.first() == Some(&b'-');
            if is_error && !rest.contains(&b'\n') {
                // An error is looked at as a whole.
                break;
            }
            let Ok(scanned) = self.own.scanner.scan(rest) else {
                self.own.is_inside_reply = true;
                self.own.replies.clear();
                return self.lose("sent what is no reply of Redis");
            };
            let mut piece = rest.get(..scanned.length).unwrap_or_default();
            if is_error {
                self.own.is_outdated |= piece.starts_with(b"-READONLY") && self.backend.may_fail_over();
                if piece.starts_with(b"-MOVED ") || piece.starts_with(b"-ASK ") {
                    self.backend.doubt_layout();
                    piece = if self.guest.bound.in_transaction { APART } else { MOVED };
                }
            }
            let is_push = scanned.mark == b'>';
            let is_unwanted =
                matches!(self.own.owed.front(), Some(Owed::Nobody | Owed::Backend { is_unwanted: true, .. }));
            let keys = match self.own.owed.front() {
                _ if is_push => &KeysIn::Message,
                Some(Owed::Backend { keys, .. }) => keys,
                _ => &KeysIn::Nowhere,
            };
            let prefix = self.guest.prefix().filter(|_| *keys != KeysIn::Nowhere);
            if let Some(prefix) = prefix {
                self.own.partial.extend_from_slice(piece);
                if scanned.is_complete && (is_push || !is_unwanted) {
                    self.out.extend_from_slice(&prefix.take_off(keys, &self.own.partial));
                }
                if scanned.is_complete {
                    self.own.partial = Vec::new();
                }
            } else if is_push || !is_unwanted {
                self.out.extend_from_slice(piece);
            }
            begin += scanned.length;
            self.own.is_inside_reply = !scanned.is_complete && prefix.is_none();
            if scanned.is_complete && !is_push {
                self.backend.answered.fetch_add(1, Ordering::Relaxed);
                if let Some(Owed::Backend { asked, .. }) = self.own.owed.front() {
                    // A reply of which the beginning has left is no miss and no error.
                    let told = if is_begin { piece } else { b"" };
                    self.book.show(Some(asked), told, self.own.progress);
                    if scanned.mark != b'-' && asked.command().is_some_and(|command| command.flags().reads()) {
                        self.backend.reads.note(self.backend.reads.group_of(asked.key()), told);
                    }
                }
                // Which reply it was does not matter: forgetting too often is no harm.
                self.own.changes.iter().for_each(Forget::run);
                if let Some(Owed::Backend { note, .. }) = self.own.owed.pop_front()
                    && scanned.mark != b'-'
                    && !matches!(note, Note::Nothing)
                {
                    self.guest.settle(note);
                    // Shared connections were set as the client was before.
                    self.known_lanes.clear();
                }
                self.pay_own();
            }
        }
        if self.own.owed.is_empty() && !self.guest.bound.in_transaction {
            self.own.changes.clear();
        }
        self.own.replies.drain(..begin);
        if self.own.replies.capacity() > RELAYED_BYTES && self.own.replies.is_empty() {
            self.own.replies = Vec::new();
        }
    }

    async fn connect(&mut self) {
        let node = self.own.node.clone().unwrap_or_default();
        match self.backend.connect(&node, &self.guest.settled).await {
            Ok((stream, _)) => {
                self.own.upstream = Some(split(stream));
                self.own.progress = Instant::now();
            }
            Err(error) => self.refuse(&error),
        }
    }

    /// Answers requests that were never sent.
    fn refuse(&mut self, error: &BackendError) {
        let text = format!("the backend of the cache cannot be used: {error}; the command was not carried out");
        // A transaction that has not begun is none.
        self.guest.bound.in_transaction = false;
        self.answer_all(&text);
    }

    /// Gives up the connection to the backend, and answers what was under way.
    fn lose(&mut self, what: &str) {
        self.own.upstream = None;
        self.own.is_unflushed = false;
        self.own.scanner = ReplyScanner::default();
        self.own.replies.clear();
        self.own.partial = Vec::new();
        // Half a reply cannot be taken back, and a transaction or a watch is gone without the client knowing.
        self.is_ending |= self.own.is_inside_reply || self.guest.bound.is_any();
        if self.own.is_inside_reply {
            self.own.owed.clear();
            self.own.requests.clear();
            return;
        }
        self.answer_all(&format!("the backend of the cache {what}; whether the command was carried out is not known"));
    }

    fn answer_all(&mut self, text: &str) {
        self.own.requests.clear();
        for owed in std::mem::take(&mut self.own.owed) {
            match owed {
                Owed::Own(reply) => self.out.extend_from_slice(&reply),
                Owed::Nobody | Owed::Backend { is_unwanted: true, .. } => {}
                Owed::Backend { asked, .. } => {
                    self.book.show(Some(&asked), b"-UNAVAILABLE", Instant::now());
                    self.backend.failed.fetch_add(1, Ordering::Relaxed);
                    self.out.extend_from_slice(format!("-UNAVAILABLE {text}\r\n").as_bytes());
                }
            }
        }
    }
}

async fn read_some(half: Option<&mut ReadHalf<Wire>>, buffer: &mut Vec<u8>) -> io::Result<usize> {
    match half {
        Some(half) => {
            buffer.reserve(READ_BYTES);
            half.read_buf(buffer).await
        }
        None => pending().await,
    }
}

async fn write_some(half: Option<&mut WriteHalf<Wire>>, bytes: &[u8]) -> io::Result<usize> {
    match half {
        Some(half) => write_or_flush(half, bytes).await,
        None => pending().await,
    }
}

/// Writes some of the bytes; without any, what TLS keeps back.
async fn write_or_flush(to: &mut (impl AsyncWrite + Unpin), bytes: &[u8]) -> io::Result<usize> {
    if bytes.is_empty() { to.flush().await.map(|()| 0) } else { to.write(bytes).await }
}
