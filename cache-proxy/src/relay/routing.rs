//! Sends stateless requests over multiplexed connections: chooses the node and the class of connection, or the near cache.
//!
//! A client that could hold up others on such a connection is moved to a dedicated one: after a long request or reply, and for
//! a deep pipeline. There the backend is read no faster than the client reads.
//!
//! Start at [`Relay::send_multiplexed`].

use super::Relay;
use super::outgoing::{DispatchFlow, Next, OutgoingRequest};
use super::split::{Part, Parts, stride};
use crate::backend::near_cache::{Invalidation, NearCache, Waiter, is_kept, reply_key};
use crate::backend::reply_queue::{ExpectedReply, QueueStatus};
use crate::backend::rewrite::{Join, Rewrite, parse_cursor};
use crate::backend::upstream::{Class, InFlight, MultiplexedConnection, Multiplexer, Recipient};
use crate::backend::{Cluster, ConnectionSettings, NO_SLOT, SEVERAL_SLOTS, Topology, encode};
use crate::limits::{
    CLUSTER_PIPELINE_MAX, FIRST_READS_MAX, LAST_READS_MAX, MULTIPLEXED_PIPELINE_MAX, MULTIPLEXED_REQUEST_BYTES_MAX,
    NEAR_GRACE, SINGLE_REQUESTS,
};
use resp::{Command, ParseOutcome, Parser, Protocol, Trust};
use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;
use std::sync::atomic::Ordering;

const TOO_MANY_CONNECTIONS: &str =
    "too many backend connections are being opened at once; the command was not executed";
const TOO_MANY_LAST_READS: &str =
    "UNAVAILABLE too many clients disconnected before their reply; the command was not executed";

/// What one client has learned about its use of multiplexed connections.
pub(super) struct Router {
    multiplexer: Arc<Multiplexer>,
    /// The connections that it has used, by node index and class.
    connections: Vec<[Option<Arc<MultiplexedConnection>>; Class::COUNT]>,
    /// The class and number of its latest request.
    last_sent: Option<(Class, u64)>,
    /// The highest class that it has pipelined behind a lower one.
    mixed_class: Class,
    /// The connection that its requests of [`Class::Read`] use. It changes only while none is in flight.
    read_class: Class,
    /// It has sent a command that reads keys.
    has_read: bool,
    /// Parses the requests behind the current one.
    lookahead: Parser,
    /// Its latest request that may change a near value, and its latest that waits for one.
    last_change: Option<u64>,
    last_near: Option<u64>,
    /// After a deep pipeline: the requests that it must send one at a time before it is multiplexed again.
    singles_left: u32,
    has_long_replies: bool,
    /// Its latest request found a long backlog.
    is_congested: bool,
}

/// Where a request goes.
enum Route {
    /// To the node at this index.
    Node(usize),
    /// To every primary of a cluster.
    All(Join),
    /// To the node that a scan of a cluster has reached, with that node's cursor.
    Scan(usize, u64),
    Refused(&'static str),
}

impl Router {
    pub(super) fn new(multiplexer: Arc<Multiplexer>) -> Router {
        Router {
            multiplexer,
            connections: Vec::new(),
            last_sent: None,
            mixed_class: Class::Read,
            read_class: Class::FirstRead,
            has_read: false,
            lookahead: Parser::default(),
            last_change: None,
            last_near: None,
            singles_left: 0,
            has_long_replies: false,
            is_congested: false,
        }
    }

    /// Must be called when the topology or the client's settings change.
    pub(super) fn forget_connections(&mut self) {
        self.connections.clear();
    }

    pub(super) fn reset(&mut self) {
        self.forget_connections();
        self.singles_left = 0;
    }

    /// Chooses the class of connection for a request; `None` if it must wait.
    ///
    /// Requests in flight together use one class, so they run in order. A client that had to wait because it mixes classes has
    /// its later pipelines scanned, and each is sent whole in the highest class that it needs.
    fn choose_class(&mut self, needed: Class, rest: &[u8], queue: QueueStatus) -> Option<Class> {
        match self.last_sent.filter(|(_, number)| !queue.has_reply(*number)) {
            Some((class, _)) if class >= needed => Some(class),
            Some(_) => {
                self.mixed_class = self.mixed_class.max(needed);
                None
            }
            None => {
                let mut class = needed;
                let mixed_class = self.mixed_class;
                let mut following = self.following(rest).take(CLUSTER_PIPELINE_MAX);
                while class < mixed_class
                    && let Some(command) = following.next()
                {
                    class = class.max(Class::from_command(command));
                }
                Some(class)
            }
        }
    }

    /// Lists the commands of the complete requests in `rest`.
    fn following<'r>(&'r mut self, mut rest: &'r [u8]) -> impl Iterator<Item = Option<Command>> {
        std::iter::from_fn(move || {
            // A long request ends the pipeline on a multiplexed connection anyway.
            let bytes = rest.get(..MULTIPLEXED_REQUEST_BYTES_MAX).unwrap_or(rest);
            match self.lookahead.parse(bytes, Trust::Known) {
                Ok(ParseOutcome::Complete { length }) => {
                    rest = &rest[length..];
                    return Some(Command::find(self.lookahead.request(bytes).arg(0)));
                }
                _ if bytes.is_empty() => {}
                _ => self.lookahead = Parser::default(),
            }
            None
        })
    }

    /// Tells whether a request begins a pipeline that is too deep. The lengths rule that out without parsing in most cases.
    fn begins_deep_pipeline(&mut self, outgoing: &OutgoingRequest<'_>) -> bool {
        outgoing.queue.pending == 0
            && outgoing.rest.len() >= outgoing.raw.len() * MULTIPLEXED_PIPELINE_MAX
            && self.following(outgoing.rest).nth(MULTIPLEXED_PIPELINE_MAX - 1).is_some()
    }

    #[inline]
    fn connection(
        &mut self,
        topology: &Topology,
        settings: &ConnectionSettings,
        index: usize,
        class: Class,
    ) -> Option<&MultiplexedConnection> {
        if self.connections.len() <= index {
            self.connections.resize(index + 1, Default::default());
        }
        let known = &mut self.connections[index][class as usize];
        if known.is_none() {
            *known = self.multiplexer.connection(topology.nodes().get(index)?, settings, class);
        }
        known.as_deref()
    }
}

impl Relay {
    /// Tells whether the client may have one more multiplexed request in flight.
    pub(super) fn may_multiplex(&mut self, queue: QueueStatus) -> bool {
        self.router.has_long_replies |= queue.has_long_replies;
        let limit = if self.is_cluster() { CLUSTER_PIPELINE_MAX } else { MULTIPLEXED_PIPELINE_MAX };
        if queue.pending >= limit && self.may_dedicate_pipelines() {
            self.router.singles_left = SINGLE_REQUESTS;
        }
        queue.pending < limit
    }

    /// Tells whether a stateless request goes over the client's dedicated connection.
    pub(super) fn prefers_dedicated(&mut self, outgoing: &OutgoingRequest<'_>) -> bool {
        let is_pipelined = outgoing.queue.pending > 0;
        if self.dedicated.is_tracking() && !self.state.server_state.exists_besides_flags() {
            // A request without a key may be for all nodes, and has nothing to track.
            return !matches!(outgoing.slot(), Ok(None));
        }
        if self.router.singles_left > 0 {
            self.router.singles_left = if is_pipelined { SINGLE_REQUESTS } else { self.router.singles_left - 1 };
        } else if self.may_dedicate_pipelines() && self.router.begins_deep_pipeline(outgoing) {
            self.router.singles_left = SINGLE_REQUESTS;
        }
        if self.router.singles_left > 0 || self.state.server_state.exists() {
            return true;
        }
        if self.router.has_long_replies || outgoing.raw.len() > MULTIPLEXED_REQUEST_BYTES_MAX {
            // A request without a slot may be for all nodes of a cluster, which one connection does not reach.
            return !self.is_cluster() || matches!(outgoing.slot(), Ok(Some(_)));
        }
        // Following the requests in flight saves a round trip.
        self.dedicated.is_active && is_pipelined && !self.is_cluster()
    }

    /// Sends a request that needs no state on the server.
    #[inline]
    pub(super) fn send_stateless(&mut self, outgoing: &OutgoingRequest<'_>) -> DispatchFlow {
        if outgoing.queue.pending == 0 {
            self.choose_read_class(outgoing);
        }
        let is_last_read = self.router.read_class == Class::LastRead && outgoing.is_read();
        if is_last_read && !self.dedicated.is_active && !self.state.server_state.exists() {
            return self.send_last_read(outgoing);
        }
        self.send_by_route(outgoing)
    }

    /// Sends a request whole, or split if a cluster keeps its keys apart.
    #[inline]
    fn send_by_route(&mut self, outgoing: &OutgoingRequest<'_>) -> DispatchFlow {
        if self.is_cluster()
            && !self.state.server_state.in_multi
            && let Some(command) = outgoing.command
            && stride(outgoing.command, &outgoing.request).is_some()
            && outgoing.slot().is_err()
            && let Topology::Cluster(cluster) = &*Arc::clone(&self.topology)
        {
            return self.send_split(cluster, outgoing, command);
        }
        if self.prefers_dedicated(outgoing) {
            self.send_dedicated(outgoing, None)
        } else {
            self.send_multiplexed(outgoing)
        }
    }

    /// Sends the parts of a split request. Nothing else of this client is in flight.
    pub(super) fn send_multiplexed_parts(&mut self, outgoing: &OutgoingRequest<'_>, parts: Parts) -> DispatchFlow {
        let Parts { parts, rewrite, forget } = parts;
        self.begin_multiplexed(outgoing)?;
        let (number, class) = self.expect_multiplexed(outgoing, Some(rewrite), forget)?;
        let is_read = outgoing.is_read();
        for (index, Part { node, request, group }) in (0..).zip(&parts) {
            let plain = InFlight::new(Recipient::Client(Arc::clone(&self.replies), number), request.len());
            let in_flight = InFlight { is_read, needs_whole_reply: true, group: *group, part: Some(index), ..plain };
            match self.router.connection(&self.topology, &self.state.settings, *node, class) {
                Some(connection) => self.router.is_congested = connection.send(in_flight, request),
                None => in_flight.fail(&self.backend, TOO_MANY_CONNECTIONS),
            }
        }
        Continue(())
    }

    /// Leaves the dedicated connection, and returns the near values that the request may change.
    #[inline]
    fn begin_multiplexed(&mut self, outgoing: &OutgoingRequest<'_>) -> ControlFlow<Next, Option<Box<Invalidation>>> {
        let OutgoingRequest { command, request, queue, arrived, .. } = *outgoing;
        if self.dedicated.is_active {
            if queue.pending > 0 {
                return Break(Next::Wait);
            }
            self.dedicated.is_active = false;
            self.dedicated.take_caching();
            self.replies.forget_long_replies();
        }
        let forget =
            self.backend.near.as_ref().and_then(|near| Invalidation::new(near, command, &request)).map(Box::new);
        if forget.is_some() && self.router.last_near.is_some_and(|number| !queue.has_reply(number)) {
            // An earlier read of this client is in flight on the near cache's connection.
            return Break(Next::Wait);
        }
        self.burst_since.get_or_insert(arrived);
        Continue(forget)
    }

    pub(super) fn send_multiplexed(&mut self, outgoing: &OutgoingRequest<'_>) -> DispatchFlow {
        let OutgoingRequest { command, request, queue, arrived, .. } = *outgoing;
        let forget = self.begin_multiplexed(outgoing)?;
        let route = match &*self.topology {
            Topology::Unknown | Topology::Unreachable(_) => {
                return self.without_nodes(&Arc::clone(&self.topology), arrived);
            }
            Topology::One(_) => Route::Node(0),
            Topology::Cluster(cluster) => match route_in(cluster, outgoing) {
                refused @ Route::Refused(_) => refused,
                // On a single server it would run after all earlier requests: a message, say, after the change that it announces.
                _ if queue.pending > 0 && !matches!(outgoing.slot(), Ok(Some(_))) => return Break(Next::Wait),
                route => route,
            },
        };
        let nodes = self.topology.nodes().len();
        match route {
            Route::Refused(error) => self.refuse(error, arrived),
            Route::Node(index) => {
                if let Some(near) = self.near_for(outgoing) {
                    return self.send_near(&near, index, outgoing);
                }
                let is_about_server = self.is_cluster() && matches!(command, Some(Command::Hello | Command::Info));
                self.send(index..index + 1, outgoing, is_about_server.then(|| Box::new(Rewrite::Alone)), forget)
            }
            Route::Scan(index, cursor) => {
                let cursor = cursor.to_string();
                let words: Vec<&[u8]> =
                    [request.arg(0), cursor.as_bytes()].into_iter().chain(request.from(2)).collect();
                let rewrite = Box::new(Rewrite::Scan { position: index, servers: nodes });
                self.send(
                    index..index + 1,
                    &OutgoingRequest { raw: &encode(words), ..*outgoing },
                    Some(rewrite),
                    forget,
                )
            }
            Route::All(join) => self.send(0..nodes, outgoing, Some(Box::new(Rewrite::join(nodes, join))), forget),
        }
    }

    pub(super) fn is_cluster(&self) -> bool {
        matches!(*self.topology, Topology::Cluster(_))
    }

    /// One connection does not reach all nodes of a cluster, and does not use the near cache.
    fn may_dedicate_pipelines(&self) -> bool {
        matches!(*self.topology, Topology::One(_)) && self.backend.near.is_none()
    }

    /// Chooses the class of connection, and adds the slot for the reply. Returns the slot's number and the class.
    #[inline]
    fn expect_multiplexed(
        &mut self,
        outgoing: &OutgoingRequest<'_>,
        rewrite: Option<Box<Rewrite>>,
        forget: Option<Box<Invalidation>>,
    ) -> ControlFlow<Next, (u64, Class)> {
        let queue = outgoing.queue;
        // Slow start: a new client has few reads in flight until its replies have turned out to be short.
        if outgoing.is_read() && queue.pending as u64 >= FIRST_READS_MAX + queue.completed {
            return Break(Next::Wait);
        }
        let needed = Class::from_command(outgoing.command);
        let Some(class) = self.router.choose_class(needed, outgoing.rest, queue) else { return Break(Next::Wait) };
        if queue.pending > 0 && self.router.is_congested {
            return Break(Next::Wait);
        }
        self.router.has_read |= outgoing.is_read();
        self.count_key(outgoing);
        let is_change = forget.is_some();
        let number = self.expect(ExpectedReply { rewrite, forget, ..ExpectedReply::at(outgoing.arrived) });
        self.router.last_sent = Some((class, number));
        if is_change {
            self.router.last_change = Some(number);
        }
        Continue((number, if class == Class::Read { self.router.read_class } else { class }))
    }

    /// Chooses the connection for the reads of a burst, so that clients that come and go do not hold up those that stay.
    #[inline]
    fn choose_read_class(&mut self, outgoing: &OutgoingRequest<'_>) {
        // A client that has waited for its replies before, and sends one request, is spared the check.
        let may_leave = !outgoing.rest.is_empty() || (self.router.read_class != Class::Read && outgoing.is_read());
        self.router.read_class = if may_leave && self.stream.is_closed_by_peer() {
            Class::LastRead
        } else if self.router.has_read {
            Class::Read
        } else {
            Class::FirstRead
        };
    }

    /// Sends a read of a client that has closed its side. It gets one reply at a time, because only a write shows whether it has left.
    #[cold]
    fn send_last_read(&mut self, outgoing: &OutgoingRequest<'_>) -> DispatchFlow {
        if outgoing.queue.pending > 0 || self.has_unsent_replies() {
            return Break(Next::Wait);
        }
        if self.stream.is_reset() {
            self.is_output_closed = true;
            return Continue(());
        }
        let is_full = (0..self.topology.nodes().len()).any(|index| {
            let connection = self.router.connection(&self.topology, &self.state.settings, index, Class::LastRead);
            connection.is_some_and(|connection| connection.waiting() >= LAST_READS_MAX)
        });
        if is_full {
            return self.refuse(TOO_MANY_LAST_READS, outgoing.arrived);
        }
        self.send_by_route(outgoing)
    }

    /// Sends a request to the nodes at these indexes.
    fn send(
        &mut self,
        nodes: std::ops::Range<usize>,
        outgoing: &OutgoingRequest<'_>,
        rewrite: Option<Box<Rewrite>>,
        forget: Option<Box<Invalidation>>,
    ) -> DispatchFlow {
        let OutgoingRequest { request, raw, .. } = *outgoing;
        let is_read = outgoing.is_read();
        let rewrite = self.without_prefix(outgoing.keys_in_reply, rewrite);
        let needs_whole_reply = rewrite.is_some();
        let (number, class) = self.expect_multiplexed(outgoing, rewrite, forget)?;
        let group = if is_read { self.backend.reads.group(request.arg(1)) } else { 0 };
        for index in nodes {
            let Some(connection) = self.router.connection(&self.topology, &self.state.settings, index, class) else {
                self.backend.failed.fetch_add(1, Ordering::Relaxed);
                self.replies.fail(number, TOO_MANY_CONNECTIONS);
                break;
            };
            let plain = InFlight::new(Recipient::Client(Arc::clone(&self.replies), number), raw.len());
            self.router.is_congested = connection.send(InFlight { is_read, needs_whole_reply, group, ..plain }, raw);
        }
        Continue(())
    }

    /// Returns the near cache if it may serve this request. It may not while the client has a change in flight, which it must
    /// see, and not for other databases than the default one, because invalidations do not name a database.
    fn near_for(&self, outgoing: &OutgoingRequest<'_>) -> Option<Arc<NearCache>> {
        let near = self.backend.near.as_ref()?;
        let may_serve = outgoing.command.is_some_and(is_kept)
            && near.keeps(outgoing.request.arg(1))
            && self.state.settings.database.is_none()
            && self.router.last_change.is_none_or(|number| outgoing.queue.has_reply(number));
        may_serve.then(|| Arc::clone(near))
    }

    /// Replies from the near cache, or waits for the one fetch that serves all clients that miss this value.
    fn send_near(&mut self, near: &NearCache, index: usize, outgoing: &OutgoingRequest<'_>) -> DispatchFlow {
        let OutgoingRequest { command, request, raw, arrived, .. } = *outgoing;
        let key = request.arg(1);
        let reply_key = reply_key(command, raw);
        let protocol = if self.state.settings.hello.as_deref() == Some(b"3") { Protocol::Three } else { Protocol::Two };
        self.count_key(outgoing);
        if let Some(reply) = near.get(key, reply_key, protocol, arrived) {
            self.replies.respond_near(arrived, &reply, self.current.as_ref());
            return Continue(());
        }
        let tracking = ConnectionSettings { hello: Some(b"3".to_vec()), is_tracking: true, ..Default::default() };
        let node = self.topology.nodes().get(index);
        let Some(connection) = node.and_then(|node| self.router.multiplexer.connection(node, &tracking, Class::Read))
        else {
            return self.refuse(&format!("UNAVAILABLE {TOO_MANY_CONNECTIONS}"), arrived);
        };
        let number = self.expect(ExpectedReply::at(arrived + NEAR_GRACE));
        self.router.last_near = Some(number);
        if let Some(fetch) =
            near.wait(key, reply_key, arrived, Waiter { replies: Arc::clone(&self.replies), number, protocol })
        {
            let pttl = encode([b"PTTL".as_slice(), key]);
            for (fetch, request) in [(fetch.clone(), raw), (fetch.time(), &pttl)] {
                let plain = InFlight::new(Recipient::NearCache(fetch), request.len());
                connection.send(InFlight { is_read: true, needs_whole_reply: true, ..plain }, request);
            }
        }
        Continue(())
    }
}

/// Decides where a request goes in a cluster.
fn route_in(cluster: &Cluster, outgoing: &OutgoingRequest<'_>) -> Route {
    let is_word = |word: &str| outgoing.request.arg(1).eq_ignore_ascii_case(word.as_bytes());
    match outgoing.command {
        Some(Command::Dbsize) => Route::All(Join::Sum),
        Some(Command::Keys) => Route::All(Join::List),
        Some(Command::Flushall | Command::Flushdb) => Route::All(Join::Any),
        Some(Command::Script) if is_word("load") || is_word("flush") => Route::All(Join::Any),
        Some(Command::Function) if ["load", "delete", "flush", "restore"].into_iter().any(is_word) => {
            Route::All(Join::Any)
        }
        Some(Command::Scan) => match parse_cursor(outgoing.request.arg(1)) {
            Some((index, cursor)) if index < cluster.nodes().len() => Route::Scan(index, cursor),
            _ => Route::Refused("ERR invalid cursor"),
        },
        Some(Command::Cluster | Command::Readonly | Command::Readwrite | Command::Asking) => {
            Route::Refused("ERR This instance has cluster support disabled")
        }
        _ => match outgoing.slot() {
            Err(_) => Route::Refused(SEVERAL_SLOTS),
            Ok(None) => Route::Node(0),
            Ok(Some(slot)) => cluster.position(slot).map_or(Route::Refused(NO_SLOT), Route::Node),
        },
    }
}

#[cfg(test)]
mod tests;
