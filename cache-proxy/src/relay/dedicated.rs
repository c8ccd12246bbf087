//! The connection that one client has to itself, for what leaves state on the server or waits there: transactions, blocking
//! commands, tracking, subscriptions. The client's task polls it, and keeps it for the next time.
//!
//! Nothing is retried or redirected here, because the state would not follow. In a cluster the keys of a request choose the
//! node, and a transaction stays on the node where it began, unless it only stores values and is split (`split`). A client with
//! tracking has one such connection to every node of a cluster (`tracking`).
//!
//! Start at [`Relay::send_dedicated`].

mod tracking;

use super::Relay;
use super::client_state::{ClientState, Setting};
use super::outgoing::{DispatchFlow, Next, OutgoingRequest};
use super::split::Stores;
use crate::backend::near_cache::Invalidation;
use crate::backend::reply_queue::{ExpectedReply, QueueStatus, ReplyQueue};
use crate::backend::upstream::{BackendConnection, CloseReason, ConnectionUser, InFlight, Message, Recipient, Reply};
use crate::backend::{
    Backend, Cluster, ConnectionSettings, NO_SLOT, Node, SEVERAL_SLOTS, Topology, encode, not_carried_out,
    outcome_unknown,
};
use crate::charge::Charge;
use crate::command::OK;
use crate::limits::{
    DEDICATED_PIPELINE_MAX, DEDICATED_UNSENT_BYTES, MULTIPLEXED_PIPELINE_MAX, RELAYED_BYTES, REQUESTED_BYTES_MAX,
    REQUESTED_BYTES_PER_SENT_BYTE,
};
use crate::rules::prefix::KeysIn;
use basics::MemoryBudget;
use resp::Command;
use std::collections::VecDeque;
use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tracking::Tracking;

const MOVED: &[u8] = b"-TRYAGAIN this key is moving to another cluster node, or has just moved; try again\r\n";
const APART: &[u8] = b"-CROSSSLOT the keys of a transaction must be on one cluster node; give them a common {tag}\r\n";
const QUEUED: &[u8] = b"+QUEUED\r\n";
const ABORTED: &[u8] = b"-EXECABORT Transaction discarded because of previous errors.\r\n";
const ONLY_SUBSCRIPTIONS: &[u8] =
    b"-ERR a subscribed client may only send (P|S)SUBSCRIBE, (P|S)UNSUBSCRIBE, PING and QUIT; use another \
     connection for other commands\r\n";

/// A client's dedicated connection, and what is in progress on it.
#[derive(Default)]
pub(super) struct DedicatedConnection {
    connection: Option<Box<BackendConnection>>,
    /// The client's requests in flight, if any, are on this connection.
    pub(super) is_active: bool,
    /// After `SUBSCRIBE` or `MONITOR`, replies no longer match requests one to one. From then on everything is passed on.
    pub(super) is_subscribed: bool,
    /// The node has refused a write as a replica.
    is_demoted: bool,
    /// In a cluster, `MULTI` is handled here and sent with the first request that needs a node.
    deferred_multi: Option<DeferredMulti>,
    /// Settings that apply once their request has succeeded, by the number of that request.
    settings: VecDeque<(u64, Setting)>,
    /// The near values that the open transaction may change.
    changes: Option<Box<Invalidation>>,
    /// The number of the latest blocking request.
    last_blocking: Option<u64>,
    /// In a cluster, the connections to the other nodes of a client with tracking.
    tracking: Option<Box<Tracking>>,
    /// The number of the latest request that went to several of them. Later ones wait for it.
    last_split: Option<u64>,
    /// The number of the latest request that a node has failed with an error.
    last_error: Option<u64>,
    /// Bytes of requests since nothing was last in flight.
    burst_bytes: usize,
    charge: Charge,
}

#[derive(Default)]
struct DeferredMulti {
    /// Its commands so far, which were handled here too.
    stores: Stores,
    /// A command of the transaction was refused.
    is_spoiled: bool,
}

impl DedicatedConnection {
    pub(super) fn has_capacity(&self, queue: QueueStatus) -> bool {
        queue.pending < DEDICATED_PIPELINE_MAX
            && self.connection.as_ref().is_none_or(|connection| connection.unsent_bytes() < RELAYED_BYTES)
    }

    /// Bounds the replies that a client has requested and not read. The server builds them at once, while its other clients wait.
    fn may_request_more(&self, outgoing: &OutgoingRequest<'_>) -> bool {
        let QueueStatus { pending, completed, reply_bytes, .. } = outgoing.queue;
        // Slow start: reads are assumed to have long replies, and less so with each reply that has arrived.
        let window = usize::try_from(completed * 4).unwrap_or(usize::MAX).saturating_add(MULTIPLEXED_PIPELINE_MAX);
        let reply_bytes = if outgoing.is_read() { reply_bytes.max(REQUESTED_BYTES_MAX / window) } else { reply_bytes };
        let allowed_bytes =
            REQUESTED_BYTES_MAX.saturating_add(self.burst_bytes.saturating_mul(REQUESTED_BYTES_PER_SENT_BYTE));
        pending.saturating_mul(reply_bytes) <= allowed_bytes
    }

    /// Charges a long request until it is written. Returns `false` if the budget refuses.
    pub(super) fn charge(&mut self, budget: &MemoryBudget) -> bool {
        let bytes = self.connection.as_ref().map_or(0, |connection| connection.buffered_bytes());
        let bytes = bytes + self.deferred_multi.as_ref().map_or(0, |multi| multi.stores.bytes);
        let bytes = bytes + self.tracking.as_ref().map_or(0, |tracking| tracking.buffered_bytes());
        self.charge.set(if bytes > RELAYED_BYTES * 2 { bytes } else { 0 }, budget)
    }

    /// Tells whether the connection leads to a former primary. It takes no more requests, and closes after its last reply.
    fn is_outdated(&self) -> bool {
        self.connection.as_ref().is_some_and(|connection| connection.is_outdated())
    }

    fn push(&mut self, in_flight: InFlight, request: &[u8]) {
        if let Some(connection) = &mut self.connection {
            connection.push(in_flight, request);
        }
    }

    /// Sends a request of the proxy, whose reply the client does not get.
    fn push_hidden(&mut self, words: &[&[u8]]) {
        self.push(InFlight::new(Recipient::None, 0), &encode(words.iter().copied()));
    }
}

impl Relay {
    /// Sends a request over the dedicated connection. `setting` is what it changes if it succeeds.
    pub(super) fn send_dedicated(&mut self, outgoing: &OutgoingRequest<'_>, setting: Option<Setting>) -> DispatchFlow {
        let OutgoingRequest { command, request, raw, .. } = *outgoing;
        if self.dedicated.is_outdated() {
            return Break(Next::Wait);
        }
        if outgoing.queue.pending == 0 {
            self.dedicated.burst_bytes = 0;
        } else if !self.dedicated.is_active
            || !self.dedicated.may_request_more(outgoing)
            || self.dedicated.last_split.is_some_and(|number| !outgoing.queue.has_reply(number))
        {
            return Break(Next::Wait);
        }
        self.dedicated.is_active = true;
        let is_queued = self.state.server_state.in_multi;
        if is_queued && setting.is_some() && self.is_cluster() {
            let error = "ERR a cluster client cannot change its connection's settings during a transaction";
            return self.refuse(error, outgoing.arrived);
        }
        if self.is_cluster()
            && let Some(dispatched) = self.plan_tracking(outgoing, setting.as_ref())
        {
            return dispatched;
        }
        if let Break(dispatched) = self.choose_node(outgoing) {
            return dispatched;
        }
        if command == Some(Command::Wait) {
            // WAIT covers the writes of its own connection, and the client's may have used another. A message is replicated
            // after all of them.
            self.dedicated.push_hidden(&[b"PUBLISH", b"outrigger:wait", b""]);
        }
        self.count_key(outgoing);
        self.dedicated.burst_bytes += raw.len();
        let forget = self.changes_at_reply(outgoing);
        let keys = self.state.keys_in_reply(command, outgoing.keys_in_reply);
        let rewrite = self.without_prefix(&keys, None);
        self.state.server_state.note(command, &request);
        let needs_whole_reply = rewrite.is_some();
        let is_read = outgoing.is_read();
        let number = self.expect(ExpectedReply { rewrite, forget, ..ExpectedReply::at(outgoing.arrived) });
        match setting {
            Some(_) if is_queued => self.state.server_state.has_unknown_settings = true,
            Some(setting) => {
                self.dedicated.settings.push_back((number, setting));
                self.router.forget_connections();
            }
            None => {}
        }
        let may_block = outgoing.may_block();
        if may_block {
            self.dedicated.last_blocking = Some(number);
        }
        let group = if is_read { self.backend.reads.group(request.arg(1)) } else { 0 };
        let plain = InFlight::new(Recipient::Client(Arc::clone(&self.replies), number), 0);
        let is_apart = self.state.server_state.in_transaction() && self.is_for_another_node(outgoing);
        self.dedicated.push(InFlight { is_read, needs_whole_reply, may_block, group, is_apart, ..plain }, raw);
        Continue(())
    }

    /// Tells whether the topology puts a request's key on another node than that of the connection.
    fn is_for_another_node(&self, outgoing: &OutgoingRequest<'_>) -> bool {
        let Topology::Cluster(cluster) = &*self.topology else { return false };
        let Some(connection) = &self.dedicated.connection else { return false };
        let index = outgoing.slot().unwrap_or_default().and_then(|slot| cluster.position(slot));
        index.and_then(|index| cluster.nodes().get(index)).is_some_and(|node| node.address != connection.node.address)
    }

    /// Sends the request that makes the client a subscriber. Nothing else is in flight.
    pub(super) fn subscribe(&mut self, outgoing: &OutgoingRequest<'_>) -> DispatchFlow {
        if self
            .dedicated
            .connection
            .as_ref()
            .is_some_and(|connection| !connection.is_idle() || connection.is_outdated())
        {
            return Break(Next::Wait);
        }
        let topology = Arc::clone(&self.topology);
        // In a cluster, channels without a slot are on the first node, where messages are published too.
        let index = match (&*topology, outgoing.slot()) {
            (Topology::Cluster(cluster), Ok(Some(slot))) => cluster.position(slot).unwrap_or_default(),
            _ => 0,
        };
        let Some(node) = topology.nodes().get(index) else { return self.without_nodes(&topology, outgoing.arrived) };
        self.use_node(node);
        if self.dedicated.connection.as_ref().is_some_and(|connection| !connection.is_idle()) {
            // A new connection switches tracking on first, and that reply must not pass for a message.
            return Break(Next::Wait);
        }
        self.dedicated.is_active = true;
        self.dedicated.is_subscribed = true;
        self.send_subscribed(outgoing)
    }

    /// Passes on a request of a subscriber.
    pub(super) fn send_subscribed(&mut self, outgoing: &OutgoingRequest<'_>) -> DispatchFlow {
        let identity = &self.state.identity;
        if identity.rules.is_some() && matches!(outgoing.command, Some(Command::Auth | Command::Hello | Command::Reset))
        {
            return self.refuse("a login while subscribed", outgoing.arrived);
        }
        if identity.prefix().is_some() && !outgoing.command.is_some_and(is_for_subscribers) {
            // Its reply could not be told from a message, so the prefix could not be removed.
            return self.replied(ONLY_SUBSCRIPTIONS, outgoing.arrived);
        }
        if let Some(connection) = &mut self.dedicated.connection {
            connection.push_untracked(outgoing.raw);
        }
        Continue(())
    }

    /// Tells whether the client waits for something that may never come.
    pub(super) fn is_blocked(&self) -> bool {
        self.dedicated.is_subscribed
            || self.dedicated.last_blocking.is_some_and(|number| !self.replies.status().has_reply(number))
    }

    /// Makes the open transaction fail, because one of its commands was refused here.
    pub(super) fn spoil_transaction(&mut self) {
        match &mut self.dedicated.deferred_multi {
            Some(multi) => multi.is_spoiled = true,
            // The server refuses an unknown command, and its transaction with it.
            None if self.state.server_state.in_multi => self.dedicated.push_hidden(&[b"outrigger:refused"]),
            None => {}
        }
    }

    /// Does the I/O of the dedicated connection. Ready after progress.
    #[inline]
    pub(super) fn poll_dedicated(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if !self.dedicated.is_tracking() {
            return self.poll_current(context);
        }
        let others = self.poll_tracking(context);
        let current = self.poll_current(context);
        self.settle_tracking();
        if current.is_ready() { current } else { others }
    }

    #[inline]
    fn poll_current(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let is_one_of_several = self.dedicated.is_tracking();
        let DedicatedConnection {
            connection: Some(connection), settings, is_subscribed, is_demoted, last_error, ..
        } = &mut self.dedicated
        else {
            return Poll::Pending;
        };
        let is_replaced = *is_demoted || connection.is_outdated();
        let closed = if is_replaced && !connection.is_reply_due() {
            CloseReason::Broken("switched to a new primary")
        } else {
            let backend = &*self.backend;
            let replies = &*self.replies;
            let state = &mut self.state;
            let wants_replies = self.out.len() + replies.status().unsent_bytes < DEDICATED_UNSENT_BYTES;
            let is_subscribed = *is_subscribed;
            let mut owner = Owner {
                backend,
                replies,
                state,
                settings,
                is_demoted,
                last_error,
                is_subscribed,
                is_one_of_several,
                wants_replies,
            };
            let Err(closed) = ready!(connection.poll(context, &mut owner)) else { return Poll::Ready(()) };
            closed
        };
        self.recover(&closed);
        Poll::Ready(())
    }

    /// Fails the requests of a closed connection. A client whose state was lost with it is disconnected, or it would not know.
    fn recover(&mut self, closed: &CloseReason) {
        let Some(mut connection) = self.dedicated.connection.take() else { return };
        let error = fail_pending(&self.backend, &mut connection, closed);
        self.dedicated.settings.clear();
        self.dedicated.is_demoted = false;
        match closed {
            CloseReason::NotConnected(_) if self.dedicated.is_subscribed => {
                self.end_with(&format!("UNAVAILABLE {error}"))
            }
            // The rest of a transaction may be on its way, and must not run without its beginning.
            CloseReason::NotConnected(_) => {
                self.is_ending |= self.state.server_state.in_transaction() || self.dedicated.is_tracking();
            }
            CloseReason::TimedOut | CloseReason::Broken(_) => {
                self.is_ending |= self.dedicated.is_subscribed || self.state.server_state.exists();
            }
        }
    }

    /// Returns the near values to forget before the client gets this reply. Queued commands change them only at `EXEC`.
    fn changes_at_reply(&mut self, outgoing: &OutgoingRequest<'_>) -> Option<Box<Invalidation>> {
        let near = self.backend.near.as_ref()?;
        if matches!(outgoing.command, Some(Command::Exec | Command::Discard)) {
            return self.dedicated.changes.take();
        }
        let forget = Box::new(Invalidation::new(near, outgoing.command, &outgoing.request)?);
        if !self.state.server_state.in_multi {
            return Some(forget);
        }
        // If the server has refused MULTI, the command runs at once.
        self.dedicated.changes.get_or_insert_with(|| Box::new(Invalidation::nothing(near))).add(&forget);
        Some(forget)
    }

    /// Points the connection at the node for a request. `Break` has the result of a request that is not sent now.
    fn choose_node(&mut self, outgoing: &OutgoingRequest<'_>) -> ControlFlow<DispatchFlow> {
        if matches!(*self.topology, Topology::One(_)) && self.dedicated.connection.is_some() {
            return Continue(());
        }
        let topology = Arc::clone(&self.topology);
        match &*topology {
            Topology::Unknown | Topology::Unreachable(_) => Break(self.without_nodes(&topology, outgoing.arrived)),
            Topology::One(node) => {
                self.use_node(node);
                Continue(())
            }
            Topology::Cluster(cluster) => self.choose_cluster_node(cluster, outgoing),
        }
    }

    fn choose_cluster_node(&mut self, cluster: &Cluster, outgoing: &OutgoingRequest<'_>) -> ControlFlow<DispatchFlow> {
        let now = outgoing.arrived;
        let in_transaction = self.state.server_state.in_transaction();
        if holds_for_one_node(outgoing) {
            let name = String::from_utf8_lossy(outgoing.request.arg(0)).to_ascii_uppercase();
            let error = format!("ERR {name} is not supported with a cluster: it would apply to only one node");
            return Break(self.refuse(&error, now));
        }
        let slot = match outgoing.slot() {
            Err(_) if !in_transaction => return Break(self.refuse(SEVERAL_SLOTS, now)),
            slot => slot.unwrap_or_default(),
        };
        if let Some(dispatched) = self.defer_transaction(cluster, outgoing) {
            return Break(dispatched);
        }
        let slot = self.dedicated.deferred_multi.as_ref().and_then(|multi| multi.stores.slot()).or(slot);
        let current = self.dedicated.connection.as_ref();
        // The node of a transaction refuses keys that it does not have.
        let stays = (in_transaction && self.dedicated.deferred_multi.is_none()) || slot.is_none();
        if current.is_none() || !stays {
            let Some(node) =
                slot.map_or(Some(0), |slot| cluster.position(slot)).and_then(|index| cluster.nodes().get(index))
            else {
                return Break(self.refuse(NO_SLOT, now));
            };
            if current.is_some_and(|connection| connection.node.address != node.address && !connection.is_idle()) {
                return Break(Break(Next::Wait));
            }
            self.use_node(node);
        }
        if let Some(caching) = self.dedicated.take_caching() {
            self.dedicated.push(InFlight::new(Recipient::None, 0), &caching);
        }
        if let Some(multi) = self.dedicated.deferred_multi.take() {
            self.dedicated.push_hidden(&[b"MULTI"]);
            let requests = multi.stores.borrow();
            self.dedicated.changes = self.changes(&requests);
            for (_, request) in requests {
                self.dedicated.push(InFlight::new(Recipient::None, 0), &encode(request.from(0)));
            }
            if multi.is_spoiled {
                self.spoil_transaction();
            }
        }
        Continue(())
    }

    /// Deals with the requests of a transaction that needs no node yet; `None` if this request needs one.
    fn defer_transaction(&mut self, cluster: &Cluster, outgoing: &OutgoingRequest<'_>) -> Option<DispatchFlow> {
        let command = outgoing.command?;
        let request = &outgoing.request;
        let reply = match (command, &mut self.dedicated.deferred_multi) {
            (Command::Multi, None) if !self.state.server_state.in_transaction() => OK,
            (_, None) => return None,
            (Command::Discard, _) if request.len() == 1 => OK,
            // The server discards the transaction.
            (Command::Exec, _) if request.len() > 1 => return None,
            (Command::Exec, Some(multi)) if multi.is_spoiled => ABORTED,
            (Command::Exec, Some(multi)) if multi.stores.slot().is_none() => b"*0\r\n",
            (Command::Exec, Some(multi)) if !multi.stores.has_several_slots() => return None,
            (Command::Exec, _) if outgoing.queue.pending > 0 => return Some(Break(Next::Wait)),
            (Command::Exec, _) => b"",
            (_, Some(multi)) => match multi.stores.add(command, request) {
                true => QUEUED,
                // The node would refuse some of the stores, and the client would not see why.
                false if !multi.is_spoiled && multi.stores.has_several_slots() => {
                    multi.is_spoiled = true;
                    APART
                }
                false => return None,
            },
        };
        self.state.keys_in_reply(outgoing.command, &KeysIn::Nowhere);
        self.state.server_state.note(outgoing.command, request);
        if command == Command::Multi {
            self.dedicated.deferred_multi = Some(DeferredMulti::default());
        }
        Some(match self.dedicated.deferred_multi.take_if(|_| !self.state.server_state.in_multi) {
            Some(multi) if reply.is_empty() => self.send_by_key(cluster, outgoing, &multi.stores.borrow()),
            Some(_) | None => self.replied(reply, outgoing.arrived),
        })
    }

    fn use_node(&mut self, node: &Arc<Node>) {
        if self.dedicated.is_tracking() {
            self.use_tracked_node(node);
        } else if self.dedicated.connection.as_ref().is_none_or(|connection| connection.node.address != node.address) {
            let connection = BackendConnection::new(Arc::clone(&self.backend), Arc::clone(node), self.budget.clone());
            self.dedicated.connection = Some(Box::new(connection));
        }
    }
}

/// Fails the requests of a closed connection with an error, and returns its text.
fn fail_pending(backend: &Backend, connection: &mut BackendConnection, closed: &CloseReason) -> String {
    let error = match closed {
        CloseReason::NotConnected(error) => not_carried_out(error).into(),
        CloseReason::TimedOut | CloseReason::Broken(_) => outcome_unknown(closed.event()),
    };
    for request in &connection.pending() {
        request.in_flight.fail(backend, &error);
    }
    error
}

/// The client as the user of its connection, for one poll.
struct Owner<'o> {
    backend: &'o Backend,
    replies: &'o ReplyQueue,
    state: &'o mut ClientState,
    settings: &'o mut VecDeque<(u64, Setting)>,
    is_demoted: &'o mut bool,
    last_error: &'o mut Option<u64>,
    is_subscribed: bool,
    /// The client has connections to other nodes too.
    is_one_of_several: bool,
    wants_replies: bool,
}

impl ConnectionUser for Owner<'_> {
    const KEEPS_REQUESTS: bool = false;

    fn settings(&self) -> &ConnectionSettings {
        &self.state.settings
    }

    fn timeout(&self) -> Duration {
        self.state.timeout(self.backend.timeout)
    }

    fn wants_replies(&self) -> bool {
        self.wants_replies
    }

    fn is_subscribed(&self) -> bool {
        self.is_subscribed
    }

    /// Any other client may get replies of the proxy, which must not land inside a message.
    fn streams_messages(&self) -> bool {
        self.is_subscribed && self.state.identity.prefix().is_none()
    }

    fn on_message(&mut self, message: Message<'_>) -> Result<(), CloseReason> {
        match (message, self.state.identity.prefix()) {
            (Message::Piece { bytes, is_last }, _) => self.replies.push_message(bytes, is_last),
            (Message::Whole(bytes), prefix) => {
                let stripped = prefix.map(|prefix| prefix.take_off(&KeysIn::Message, bytes));
                let bytes = stripped.as_deref().unwrap_or(bytes);
                if self.is_one_of_several {
                    self.replies.push_between(bytes)
                } else {
                    self.replies.push_message(bytes, true)
                }
            }
            (Message::Dropped, _) => {
                return Err(CloseReason::Broken(
                    "sent a message that does not fit in the remaining memory (memory.budget)",
                ));
            }
        }
        Ok(())
    }

    fn on_reply(&mut self, in_flight: InFlight, _request: &[u8], reply: Reply<'_>) {
        if let Recipient::Client(_, number) = in_flight.recipient
            && let Some((_, setting)) = self.settings.pop_front_if(|(pending, _)| *pending == number)
            && !reply.is_error
        {
            setting.apply(&mut self.state.settings);
        }
        let mut bytes = reply.bytes;
        if reply.is_error {
            if let Recipient::Client(_, number) = in_flight.recipient {
                *self.last_error = Some(number);
            }
            if bytes.starts_with(b"-READONLY") {
                *self.is_demoted = true;
                self.backend.mark_topology_stale();
            }
            if bytes.starts_with(b"-MOVED ") || bytes.starts_with(b"-ASK ") {
                self.backend.mark_topology_stale();
                bytes = if in_flight.is_apart { APART } else { MOVED };
            }
        }
        in_flight.complete(self.backend, bytes, reply.received);
    }
}

/// Tells whether a command would leave on one node what its client expects of all: a login, or replicated writes.
fn holds_for_one_node(outgoing: &OutgoingRequest<'_>) -> bool {
    match outgoing.command {
        Some(Command::Wait | Command::Auth) => true,
        Some(Command::Hello) => outgoing.request.from(2).any(|word| word.eq_ignore_ascii_case(b"auth")),
        _ => false,
    }
}

fn is_for_subscribers(command: Command) -> bool {
    matches!(command, Command::Ping | Command::Quit)
        || matches!(command, Command::Subscribe | Command::Psubscribe | Command::Ssubscribe)
        || matches!(command, Command::Unsubscribe | Command::Punsubscribe | Command::Sunsubscribe)
}
