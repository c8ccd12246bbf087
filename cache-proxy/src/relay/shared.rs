//! Serving a client over connections that it shares with others.

use super::after::{After, Join, cursor_of};
use super::book::Spoiled;
use super::guest::{Note, Plan};
use super::{NO_MEMORY, NO_SLOT, Next, Relay, SEVERAL_SLOTS, slot_of_request};
use crate::backend::{Cluster, ConnectionSettings, Layout, Node, encode};
use crate::lanes::{Lane, Ticket, To};
use crate::limits::{
    CLUSTER_OWED_MAX, NEAR_GRACE, READ_BYTES, RELAYED_BYTES, SHARED_OWED_MAX, SINGLE_REQUESTS, WRITE_STALLED,
};
use crate::near::{Forget, Near, Waiter, asked, is_kept};
use crate::observed::Asked;
use crate::prefix::KeysIn;
use resp::{Command, OwnedRequest, Parsed, Protocol, Request};
use service::Activity;
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::Instant;

/// What is to be done after looking at requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    /// Read more of them.
    Read,
    /// Earlier ones must be answered first.
    Wait,
    /// Find out which servers there are.
    Learn,
    /// Serve the client in another way, as soon as it is owed nothing.
    Go(Next),
}

/// Where a request goes.
enum Way {
    To(usize),
    /// To each server of a cluster.
    Everywhere(Join),
    /// To the server that a scan has come to, with the cursor there.
    Scan(usize, u64),
    Refused(Vec<u8>),
}

/// A request as the backend is to see it.
#[derive(Clone, Copy)]
struct Sent<'r> {
    command: Option<Command>,
    request: &'r Request<'r>,
    raw: &'r [u8],
    /// Where keys stand in the reply, when their prefix is to be taken off.
    keys: &'r KeysIn,
}

/// A request for a value that may be kept.
struct Wanted<'r> {
    key: &'r [u8],
    asked: &'r [u8],
    raw: &'r [u8],
}

/// A request on its way to one server.
struct Errand {
    place: usize,
    is_read: bool,
    group: u8,
    after: Option<Box<After>>,
    forget: Option<Box<Forget>>,
}

impl Relay {
    /// Until the client leaves, or asks for what needs another connection.
    pub(super) async fn serve_shared(&mut self) -> io::Result<Next> {
        loop {
            let step = self.take_requests();
            self.look_at_login().await;
            if !self.charge() {
                self.book.answer(Instant::now(), NO_MEMORY, None);
                self.input = Vec::new();
                self.is_ending = true;
            }
            let is_owed_nothing = self.book.owed() == 0;
            match step {
                Step::Go(next) if is_owed_nothing => {
                    self.collect();
                    return Ok(next);
                }
                Step::Learn if is_owed_nothing => {
                    self.wait_for_layout().await;
                    continue;
                }
                Step::Wait | Step::Go(_) | Step::Learn | Step::Read => {}
            }
            if self.is_ending && is_owed_nothing {
                self.collect();
                if self.out.is_empty() {
                    return Ok(Next::End);
                }
            }
            let may_read = step == Step::Read && !self.is_ending;
            self.client.note(if is_owed_nothing { Activity::Resting } else { Activity::Working });
            if !poll_fn(|context| self.poll_event(may_read, context)).await? {
                return Ok(Next::End);
            }
        }
    }

    /// Takes the replies that are there.
    fn collect(&mut self) {
        let mut context = Context::from_waker(std::task::Waker::noop());
        let _is_spoiled_later = self.book.poll(&mut context, &mut self.out).is_ready();
    }

    /// Writes and reads whatever can be. Ready when there is something to look at; `false` at the end of the connection.
    fn poll_event(&mut self, may_read: bool, context: &mut Context<'_>) -> Poll<io::Result<bool>> {
        let mut has_sent = false;
        loop {
            if self.out.is_empty() {
                match self.book.poll(context, &mut self.out) {
                    Poll::Ready(Ok(())) => {}
                    Poll::Ready(Err(spoiled)) => return Poll::Ready(self.end_spoiled(spoiled)),
                    Poll::Pending => {
                        // What TLS keeps back leaves when there is nothing more to write.
                        if let Poll::Ready(Err(error)) = pin!(self.stream.flush()).poll(context) {
                            return Poll::Ready(Err(error));
                        }
                        break;
                    }
                }
            }
            let written = pin!(self.stream.write(&self.out)).poll(context);
            match written {
                Poll::Ready(Ok(0)) => return Poll::Ready(Ok(false)),
                Poll::Ready(Ok(count)) => {
                    if count == self.out.len() {
                        self.out.clear();
                        if self.out.capacity() > RELAYED_BYTES {
                            self.out = Vec::new();
                        }
                    } else {
                        self.out.drain(..count);
                    }
                    self.deaf_since = None;
                    has_sent = true;
                }
                Poll::Ready(Err(error)) => return Poll::Ready(Err(error)),
                Poll::Pending => {
                    self.deaf_since = self.deaf_since.or_else(|| Some(Instant::now()));
                    break;
                }
            }
        }
        if has_sent && self.asked.is_some() && self.book.owed() == 0 {
            self.note_answered(Instant::now());
        }
        // Requests that had to wait may be able to go on.
        if has_sent && !may_read {
            return Poll::Ready(Ok(true));
        }
        if may_read && self.out.len() < RELAYED_BYTES {
            self.input.reserve(READ_BYTES / 4);
            match pin!(self.stream.read_buf(&mut self.input)).poll(context) {
                Poll::Ready(Ok(count)) => return Poll::Ready(Ok(count > 0)),
                Poll::Ready(Err(error)) => return Poll::Ready(Err(error)),
                Poll::Pending => {}
            }
        }
        if self.client.mailbox.poll(context).is_ready() {
            return Poll::Ready(Ok(false));
        }
        self.poll_deadlines(context)
    }

    fn end_spoiled(&mut self, spoiled: Spoiled) -> io::Result<bool> {
        match spoiled {
            Spoiled::HalfReply => Ok(false),
            Spoiled::NoMemory => Err(io::ErrorKind::OutOfMemory.into()),
        }
    }

    /// Ends requests that take too long, and the connection of a client that does not read. A timer that runs down too early is
    /// set anew then, which costs less than to set it for each request.
    fn poll_deadlines(&mut self, context: &mut Context<'_>) -> Poll<io::Result<bool>> {
        loop {
            let limit = self.guest.timeout(self.backend.timeout);
            let reply_by = self.book.oldest().map(|since| since + limit);
            let read_by = self.deaf_since.map(|since| since + WRITE_STALLED);
            let Some(deadline) = reply_by.into_iter().chain(read_by).min() else { return Poll::Pending };
            if self.timer.deadline() > deadline {
                self.timer.as_mut().reset(deadline);
            }
            if self.timer.as_mut().poll(context).is_pending() {
                return Poll::Pending;
            }
            let now = Instant::now();
            if read_by.is_some_and(|read_by| now >= read_by) {
                return Poll::Ready(Ok(false));
            }
            if now >= deadline
                && let Some(before) = now.checked_sub(limit)
            {
                let text =
                    "the backend of the cache did not answer in time; whether the command was carried out is not known";
                let count = self.book.expire(before, text);
                self.backend.failed.fetch_add(u64::try_from(count).unwrap_or_default(), Ordering::Relaxed);
                return Poll::Ready(Ok(true));
            }
            self.timer.as_mut().reset(deadline);
        }
    }

    /// Sends the requests that are there on their ways.
    fn take_requests(&mut self) -> Step {
        let now = Instant::now();
        if self.book.owed() == 0 {
            self.look_at_layout();
        } else if self.layouts.has_changed().unwrap_or(false) {
            return Step::Wait;
        }
        let mut begin = 0;
        let step = loop {
            if self.is_ending {
                break Step::Wait;
            }
            let input = std::mem::take(&mut self.input);
            let bytes = input.get(begin..).unwrap_or_default();
            let parsed = self.parser.parse(bytes, self.guest.trust);
            let step = match parsed {
                Ok(Parsed::Complete { length }) => {
                    let parser = std::mem::take(&mut self.parser);
                    let request = parser.request(bytes);
                    let raw = bytes.get(..length).unwrap_or_default();
                    let step = if request.is_empty() { None } else { self.take_request(&request, raw, now) };
                    self.parser = parser;
                    if step.is_none() {
                        self.is_admitted = false;
                        begin += length;
                    }
                    // A wrong password is answered before the next one is looked at.
                    if self.guest.failed_login.is_some() { step.or(Some(Step::Wait)) } else { step }
                }
                Ok(Parsed::Incomplete { .. }) => Some(Step::Read),
                Err(error) => {
                    self.book.answer(now, format!("-ERR {error}\r\n").as_bytes(), None);
                    self.is_ending = true;
                    Some(Step::Wait)
                }
            };
            self.input = input;
            if let Some(step) = step {
                break step;
            }
        };
        if begin == self.input.len() {
            self.input.clear();
        } else {
            self.input.drain(..begin);
        }
        step
    }

    /// Ends the times of what is answered.
    fn note_answered(&mut self, now: Instant) {
        if let Some(asked) = self.asked.take() {
            self.client.note_time(&self.seconds, &self.tenant_seconds, now.saturating_duration_since(asked));
        }
    }

    /// Sends one request on its way, or says what has to be done first.
    fn take_request(&mut self, request: &Request<'_>, raw: &[u8], now: Instant) -> Option<Step> {
        let owed = self.book.owed();
        // One connection does not reach all servers of a cluster, and knows nothing of values that are kept here.
        let is_cluster = matches!(&*self.layout, Layout::Cluster(_));
        if is_cluster || self.cache.near.is_some() {
            if owed >= if is_cluster { CLUSTER_OWED_MAX } else { SHARED_OWED_MAX } {
                return Some(Step::Wait);
            }
        } else if owed >= SHARED_OWED_MAX || self.singles_left > 0 {
            self.singles_left = SINGLE_REQUESTS;
            return Some(Step::Go(Next::Own));
        }
        // A value that is kept here is answered at once, so it is never owed.
        let unsent = if self.cache.near.is_some() { self.book.unsent_bytes() } else { 0 };
        if self.out.len() + unsent >= RELAYED_BYTES {
            return Some(Step::Wait);
        }
        let command = Command::find(request.arg(0));
        self.at_hand = Some(Asked::of(command, request, now));
        if !self.is_admitted
            && let Err(refusal) = self.guest.admit(command, request, now)
        {
            return self.answer(now, format!("-{refusal}\r\n").as_bytes());
        }
        self.is_admitted = true;
        let Some(prefixed) = self.guest.prefix().and_then(|prefix| prefix.put_on(command, request)) else {
            return self.route(Sent { command, request, raw, keys: &KeysIn::Nowhere }, now, owed);
        };
        let (request, keys) = (prefixed.request.borrow(), &prefixed.keys_in_reply);
        let raw = encode(request.from(0).collect::<Vec<_>>());
        self.route(Sent { command, request: &request, raw: &raw, keys }, now, owed)
    }

    fn route(&mut self, sent: Sent<'_>, now: Instant, owed: usize) -> Option<Step> {
        let Sent { command, request, raw, .. } = sent;
        match self.guest.plan(command, request) {
            Plan::Share if self.is_long(command, request, raw) => Some(Step::Go(Next::Own)),
            Plan::Share => self.share(sent, now, owed),
            Plan::Own(Note::Select(database)) if self.is_selected(&database) => self.answer(now, b"+OK\r\n"),
            Plan::Own(_) => Some(Step::Go(Next::Own)),
            Plan::Pipe => Some(Step::Go(Next::Pipe)),
            Plan::Urgent => Some(Step::Go(Next::Urgent)),
            // What follows is said on another connection, or in another language.
            Plan::Hello(..) | Plan::Name(_) | Plan::Reset if owed > 0 => Some(Step::Wait),
            Plan::Hello(version, words) => {
                if version.is_some() {
                    self.guest.settled.hello = version;
                    self.forget_connections();
                }
                let hello = OwnedRequest::of([b"HELLO".as_slice()]);
                self.share(Sent { request: &hello.borrow(), raw: &words, ..sent }, now, owed)
            }
            Plan::Name(name) => {
                self.guest.settled.name = Some(name);
                self.own.forget();
                self.answer(now, b"+OK\r\n")
            }
            Plan::Reset => {
                self.guest.reset();
                self.forget_connections();
                self.answer(now, b"+RESET\r\n")
            }
            Plan::Answer(reply) => self.answer(now, &reply),
            Plan::End(reply) => {
                self.is_ending = true;
                self.answer(now, &reply)
            }
        }
    }

    fn answer(&mut self, now: Instant, reply: &[u8]) -> Option<Step> {
        self.book.answer(now, reply, self.at_hand.as_ref());
        None
    }

    fn is_selected(&self, database: &[u8]) -> bool {
        match &self.guest.settled.database {
            Some(selected) => selected == database,
            None => self.backend.url.database.to_string().as_bytes() == database,
        }
    }

    /// They were set as the client was before.
    fn forget_connections(&mut self) {
        self.known_lanes.clear();
        self.own.forget();
    }

    fn share(&mut self, sent: Sent<'_>, now: Instant, owed: usize) -> Option<Step> {
        let Sent { command, request, raw, keys } = sent;
        let is_read = command.is_some_and(|command| command.flags().reads());
        let forget = self.cache.near.as_ref().and_then(|near| Forget::of(near, command, request)).map(Box::new);
        if forget.is_some() && self.last_near.is_some_and(|number| !self.book.is_answered(number)) {
            // The value that it asked for before is on its way over another connection.
            return Some(Step::Wait);
        }
        if self.asked.is_none() {
            self.asked = Some(now);
        }
        let layout = Arc::clone(&self.layout);
        let way = match &*layout {
            Layout::Unknown => return Some(Step::Learn),
            Layout::Away(reason) => {
                self.backend.failed.fetch_add(1, Ordering::Relaxed);
                let text = format!(
                    "-UNAVAILABLE the backend of the cache cannot be used: {reason}; the command was not carried out\r\n"
                );
                return self.answer(now, text.as_bytes());
            }
            Layout::One(_) => Way::To(0),
            Layout::Cluster(cluster) => way_in(cluster, command, request),
        };
        let is_cluster = matches!(&*layout, Layout::Cluster(_));
        let is_keyless =
            is_cluster && (!matches!(&way, Way::To(_)) || matches!(slot_of_request(command, request), Ok(None)));
        // On one server it would come after all earlier requests: a message, say, after the change that it tells of.
        if is_keyless && owed > 0 && !matches!(&way, Way::Refused(_)) {
            return Some(Step::Wait);
        }
        let after = match command {
            Some(Command::Hello | Command::Info) if is_cluster => Some(Box::new(After::Alone)),
            _ => None,
        };
        if !matches!(&way, Way::Refused(_)) {
            self.count_key(command, request, now);
        }
        match way {
            Way::Refused(reply) => self.answer(now, &reply),
            Way::To(place) => {
                let after = self.without_prefix(keys, after);
                if let Some(near) = self.cache.near.clone()
                    && command.is_some_and(is_kept)
                    && near.keeps(request.arg(1))
                    && self.may_use_near()
                {
                    let asked = asked(command, raw);
                    return self.send_near(&near, place, now, Wanted { key: request.arg(1), asked, raw });
                }
                let group = if is_read { self.backend.reads.group_of(request.arg(1)) } else { 0 };
                self.send(Errand { place, is_read, group, after, forget }, now, raw, owed)
            }
            Way::Scan(place, cursor) => {
                let Layout::Cluster(cluster) = &*layout else { return Some(Step::Learn) };
                let cursor = cursor.to_string();
                let words: Vec<&[u8]> =
                    [request.arg(0), cursor.as_bytes()].into_iter().chain(request.from(2)).collect();
                let after = Some(Box::new(After::Scan { place, servers: cluster.nodes().len() }));
                let after = self.without_prefix(keys, after);
                let errand = Errand { place, is_read, group: 0, after, forget: None };
                self.send(errand, now, &encode(words), owed)
            }
            Way::Everywhere(how) => {
                let Layout::Cluster(cluster) = &*layout else { return Some(Step::Learn) };
                let servers = cluster.nodes().len();
                let after = self.without_prefix(keys, Some(Box::new(After::join(servers, how))));
                let number = self.book.expect(now, after, forget, self.at_hand);
                for place in 0..servers {
                    match self.lane(place) {
                        Some(lane) => lane.send(self.ticket(number, raw, is_read, true), raw),
                        None => self.book.fail(number, TOO_MANY_LANES),
                    }
                }
                None
            }
        }
    }

    /// What is done with a reply, and after that the prefix taken off the keys in it.
    fn without_prefix(&self, keys: &KeysIn, after: Option<Box<After>>) -> Option<Box<After>> {
        match self.guest.prefix() {
            Some(prefix) if *keys != KeysIn::Nowhere => {
                let prefix = Arc::clone(prefix);
                Some(Box::new(After::Prefixed { prefix, keys: keys.clone(), first: after }))
            }
            _ => after,
        }
    }

    fn ticket(&self, number: u64, raw: &[u8], is_read: bool, is_whole: bool) -> Ticket {
        Ticket {
            to: To::Client(Arc::clone(&self.book), number),
            bytes: raw.len(),
            is_read,
            is_whole,
            sent: 0,
            group: 0,
        }
    }

    /// Sends a request to one server.
    fn send(&mut self, errand: Errand, now: Instant, raw: &[u8], owed: usize) -> Option<Step> {
        let Errand { place, is_read, group, after, forget } = errand;
        let Some(lane) = self.lane(place) else {
            return self.answer(now, format!("-UNAVAILABLE {TOO_MANY_LANES}\r\n").as_bytes());
        };
        if owed > 0 && lane.is_crowded() {
            return Some(Step::Wait);
        }
        let is_whole = after.is_some();
        let has_changed = forget.is_some();
        let number = self.book.expect(now, after, forget, self.at_hand);
        if has_changed {
            self.last_change = Some(number);
        }
        lane.send(Ticket { group, ..self.ticket(number, raw, is_read, is_whole) }, raw);
        None
    }

    /// Whether this client may be given values that are kept: not while a change of its own is under way, which it must see,
    /// and only those of the database where the backend's clients begin, since changes are told without one.
    fn may_use_near(&self) -> bool {
        self.guest.settled.database.is_none() && self.last_change.is_none_or(|number| self.book.is_answered(number))
    }

    /// Answers with the value that is kept, or waits for it with all that ask for it now.
    fn send_near(&mut self, near: &Arc<Near>, place: usize, now: Instant, wanted: Wanted<'_>) -> Option<Step> {
        let Wanted { key, asked, raw } = wanted;
        let is_new = self.guest.settled.hello.as_deref() == Some(b"3");
        let protocol = if is_new { Protocol::Three } else { Protocol::Two };
        if let Some(reply) = near.get(key, asked, protocol, now) {
            self.book.answer_near(now, &reply, self.at_hand.as_ref());
            return None;
        }
        let settled =
            ConnectionSettings { hello: Some(b"3".to_vec()), is_tracking: true, ..ConnectionSettings::default() };
        let Some(lane) = self.node(place).and_then(|node| self.lanes.lane(&node, &settled)) else {
            return self.answer(now, format!("-UNAVAILABLE {TOO_MANY_LANES}\r\n").as_bytes());
        };
        let number = self.book.expect(now + NEAR_GRACE, None, None, self.at_hand);
        self.last_near = Some(number);
        let waiter = Waiter { book: Arc::clone(&self.book), number, protocol };
        if let Some(fetch) = near.wait(key, asked, now, waiter) {
            let time = encode([b"PTTL".as_slice(), key]);
            let ticket =
                |fetch, bytes| Ticket { to: To::Near(fetch), bytes, is_read: true, is_whole: true, sent: 0, group: 0 };
            let tickets = [ticket(fetch.clone(), raw.len()), ticket(fetch.time(), time.len())];
            lane.put(&tickets, &[raw, &time].concat());
        }
        None
    }

    fn node(&self, place: usize) -> Option<Arc<Node>> {
        match &*self.layout {
            Layout::One(node) => Some(Arc::clone(node)),
            Layout::Cluster(cluster) => cluster.nodes().get(place).cloned(),
            Layout::Unknown | Layout::Away(_) => None,
        }
    }

    /// The shared connection to the server at a place.
    fn lane(&mut self, place: usize) -> Option<Arc<Lane>> {
        if let Some(Some(lane)) = self.known_lanes.get(place) {
            return Some(Arc::clone(lane));
        }
        let lane = self.lanes.lane(&self.node(place)?, &self.guest.settled)?;
        if self.known_lanes.len() <= place {
            self.known_lanes.resize(place + 1, None);
        }
        if let Some(known) = self.known_lanes.get_mut(place) {
            *known = Some(Arc::clone(&lane));
        }
        Some(lane)
    }
}

const TOO_MANY_LANES: &str = "too many connections to the backend begin at once; the command was not carried out";

/// Where a request goes in a cluster.
fn way_in(cluster: &Cluster, command: Option<Command>, request: &Request<'_>) -> Way {
    let is_word = |place: usize, word: &str| request.arg(place).eq_ignore_ascii_case(word.as_bytes());
    match command {
        Some(Command::Dbsize) => return Way::Everywhere(Join::Sum),
        Some(Command::Keys) => return Way::Everywhere(Join::List),
        Some(Command::Flushall | Command::Flushdb) => return Way::Everywhere(Join::Any),
        Some(Command::Script) if is_word(1, "load") || is_word(1, "flush") => return Way::Everywhere(Join::Any),
        Some(Command::Function) if ["load", "delete", "flush", "restore"].iter().any(|word| is_word(1, word)) => {
            return Way::Everywhere(Join::Any);
        }
        Some(Command::Scan) => {
            return match cursor_of(request.arg(1)) {
                Some((place, cursor)) if place < cluster.nodes().len() => Way::Scan(place, cursor),
                _ => Way::Refused(b"-ERR invalid cursor\r\n".to_vec()),
            };
        }
        Some(Command::Cluster | Command::Readonly | Command::Readwrite | Command::Asking) => {
            return Way::Refused(b"-ERR This instance has cluster support disabled\r\n".to_vec());
        }
        _ => {}
    }
    match slot_of_request(command, request) {
        Err(_) => Way::Refused(SEVERAL_SLOTS.to_vec()),
        Ok(None) => Way::To(0),
        Ok(Some(slot)) => cluster.place(slot).map_or_else(|| Way::Refused(NO_SLOT.to_vec()), Way::To),
    }
}
