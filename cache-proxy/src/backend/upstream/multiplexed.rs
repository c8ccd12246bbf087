//! A connection that the clients of one worker share, run by a task of its own.
//!
//! Requests are kept until they are completed: a cluster may redirect them, and a read is sent again if the connection breaks.
//!
//! Start at [`MultiplexedConnection::run`].

use super::connection::PendingRequest;
use super::{BackendConnection, Class, CloseReason, ConnectionUser, InFlight, Message, Multiplexer, Recipient, Reply};
use crate::backend::{ConnectionSettings, Node, TOO_MANY_REDIRECTS, is_primary_role, not_carried_out, outcome_unknown};
use crate::limits::{BACKLOG_BYTES, REDIRECTS_MAX};
use parking_lot::Mutex;
use resp::{Command, Group, ParseOutcome, Parser, Trust};
use std::collections::{HashSet, VecDeque};
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;
use tokio::time::Instant;

const ROLE: &[u8] = b"*1\r\n$4\r\nROLE\r\n";
const ASKING: &[u8] = b"*1\r\n$6\r\nASKING\r\n";

/// The clients' handle on a multiplexed connection.
#[derive(Debug)]
pub(crate) struct MultiplexedConnection {
    node: Arc<Node>,
    settings: ConnectionSettings,
    class: Class,
    inbox: Mutex<Inbox>,
}

/// Requests that the task has not taken yet.
#[derive(Debug, Default)]
struct Inbox {
    bytes: Vec<u8>,
    in_flight: VecDeque<InFlight>,
    /// Bytes that the task has taken and could not write.
    backlog_bytes: usize,
    /// Requests that the task has taken and that have no reply yet.
    pending: usize,
    waker: Option<Waker>,
}

impl MultiplexedConnection {
    pub(super) fn new(node: Arc<Node>, settings: ConnectionSettings, class: Class) -> MultiplexedConnection {
        MultiplexedConnection { node, settings, class, inbox: Mutex::default() }
    }

    /// Queues a request. Returns `true` if so much is waiting that the client should wait for its replies.
    ///
    /// All callers run on the worker's one thread, so requests that are queued without an `await` between them stay adjacent.
    #[inline]
    pub(crate) fn send(&self, in_flight: InFlight, request: &[u8]) -> bool {
        let mut inbox = self.inbox.lock();
        inbox.bytes.extend_from_slice(request);
        inbox.in_flight.push_back(in_flight);
        let waker = inbox.waker.take();
        let is_congested = inbox.bytes.len() + inbox.backlog_bytes > BACKLOG_BYTES;
        drop(inbox);
        if let Some(waker) = waker {
            waker.wake();
        }
        is_congested
    }

    /// Counts the requests that wait for a reply.
    pub(crate) fn waiting(&self) -> usize {
        let inbox = self.inbox.lock();
        inbox.pending + inbox.in_flight.len()
    }

    /// Relays requests over one connection after the other. Never returns.
    pub(super) async fn run(self: Arc<Self>, multiplexer: Arc<Multiplexer>) {
        let Multiplexer { backend, budget, .. } = &*multiplexer;
        let open = || BackendConnection::new(Arc::clone(backend), Arc::clone(&self.node), budget.clone());
        let mut connection = open();
        loop {
            let mut task =
                Task { handle: &self, multiplexer: &multiplexer, is_checking_role: false, is_demoted: false };
            let closed = poll_fn(|context| task.poll(&mut connection, context)).await;
            let mut old = std::mem::replace(&mut connection, open());
            task.recover(&closed, old.pending(), &mut connection);
        }
    }

    fn empty_inbox_into(&self, connection: &mut BackendConnection, context: &mut Context<'_>) {
        let inbox = &mut *self.inbox.lock();
        inbox.backlog_bytes = connection.unsent_bytes();
        if !inbox.in_flight.is_empty() {
            connection.append(&mut inbox.in_flight, &mut inbox.bytes);
            inbox.bytes.shrink_to(BACKLOG_BYTES);
        }
        inbox.pending = connection.in_flight();
        if inbox.waker.is_none() {
            inbox.waker = Some(context.waker().clone());
        }
    }
}

/// The task of a multiplexed connection, for the lifetime of one socket.
struct Task<'t> {
    handle: &'t MultiplexedConnection,
    multiplexer: &'t Multiplexer,
    is_checking_role: bool,
    /// The node has refused a write as a replica, and a new connection to its address may reach another one.
    is_demoted: bool,
}

impl Task<'_> {
    fn poll(&mut self, connection: &mut BackendConnection, context: &mut Context<'_>) -> Poll<CloseReason> {
        loop {
            if !connection.is_outdated() && !self.is_demoted {
                self.handle.empty_inbox_into(connection, context);
            } else if connection.is_idle() {
                return Poll::Ready(CloseReason::Broken("switched to a new primary"));
            }
            if let Err(closed) = std::task::ready!(connection.poll(context, self)) {
                return Poll::Ready(closed);
            }
        }
    }

    /// Fails the requests of a closed connection. Reads move to the `next` one, once, while the retry budget lasts.
    fn recover(&self, closed: &CloseReason, pending: Vec<PendingRequest<'_>>, next: &mut BackendConnection) {
        let backend = &*self.multiplexer.backend;
        if let CloseReason::NotConnected(error) = closed {
            let text = not_carried_out(error);
            for request in &pending {
                request.in_flight.fail(backend, &text);
            }
            return;
        }
        // A healthy server may hold back writes and scripts, and may be flooded by clients that have left.
        if matches!(closed, CloseReason::TimedOut) && matches!(self.handle.class, Class::FirstRead | Class::Read) {
            self.handle.node.note_timeout();
        }
        if let Some(near) = backend.near.as_ref()
            && self.handle.settings.is_tracking
        {
            near.note_lost(Instant::now());
        }
        backend.mark_topology_stale();
        let event = closed.event();
        let sent = outcome_unknown(event);
        let unsent =
            format!("the cache backend {event} before the command was sent to it; the command was not executed");
        // A read must not be repeated after a later write of its client, so the requests are visited from the last.
        let mut failed_clients = HashSet::new();
        let mut retried = Vec::new();
        for PendingRequest { in_flight, request, is_sent, is_begun } in pending.into_iter().rev() {
            let client = match &in_flight.recipient {
                Recipient::Client(replies, _) => Some(Arc::as_ptr(replies)),
                Recipient::NearCache(_) | Recipient::RoleCheck | Recipient::None => None,
            };
            let is_overtaken = client.is_some_and(|client| failed_clients.contains(&client));
            if in_flight.is_read && in_flight.resends == 0 && !is_begun && !is_overtaken && backend.take_retry() {
                retried.push((InFlight { resends: 1, ..in_flight }, request));
            } else {
                failed_clients.extend(client);
                in_flight.fail(backend, if is_sent { &sent } else { &unsent });
            }
        }
        for (in_flight, request) in retried.into_iter().rev() {
            next.push(in_flight, request);
        }
    }

    /// Follows a redirect of the cluster. Returns `false` if the error is none.
    fn redirect(&self, in_flight: &InFlight, request: &[u8], error: &[u8]) -> bool {
        let backend = &self.multiplexer.backend;
        let handle = self.handle;
        let Some(redirect) = backend.redirect(&handle.node, &error[1..], || !may_forge_errors(request)) else {
            return false;
        };
        let redirect = if in_flight.resends < REDIRECTS_MAX { redirect.ok() } else { None };
        let target = redirect.and_then(|redirect| {
            Some((self.multiplexer.connection(&redirect.node, &handle.settings, handle.class)?, redirect.is_ask))
        });
        let Some((target, is_ask)) = target else {
            in_flight.fail(backend, TOO_MANY_REDIRECTS);
            return true;
        };
        if is_ask {
            target.send(InFlight::new(Recipient::None, ASKING.len()), ASKING);
        }
        target.send(InFlight { resends: in_flight.resends + 1, ..in_flight.clone() }, request);
        true
    }
}

impl ConnectionUser for Task<'_> {
    const KEEPS_REQUESTS: bool = true;

    fn settings(&self) -> &ConnectionSettings {
        &self.handle.settings
    }

    fn timeout(&self) -> Duration {
        self.multiplexer.backend.timeout
    }

    fn on_message(&mut self, message: Message<'_>) -> Result<(), CloseReason> {
        match (&self.multiplexer.backend.near, message) {
            (Some(near), Message::Whole(message)) => near.hear(message),
            // The keys that it named are not known.
            (Some(near), Message::Dropped | Message::Piece { .. }) => near.forget_all(),
            (None, _) => {}
        }
        Ok(())
    }

    fn on_reply(&mut self, in_flight: InFlight, request: &[u8], reply: Reply<'_>) {
        let backend = &self.multiplexer.backend;
        if matches!(in_flight.recipient, Recipient::RoleCheck) {
            self.is_checking_role = false;
            if !is_primary_role(reply.bytes) {
                backend.note_failover();
            }
            return;
        }
        if reply.is_error {
            let is_read_only = reply.bytes.starts_with(b"-READONLY");
            self.is_demoted |= is_read_only && !backend.may_fail_over();
            // The node is queried, because a script can return the same error.
            if is_read_only && backend.may_fail_over() && !self.is_checking_role {
                self.is_checking_role = true;
                let check = InFlight { needs_whole_reply: true, ..InFlight::new(Recipient::RoleCheck, ROLE.len()) };
                self.handle.send(check, ROLE);
            }
            if self.redirect(&in_flight, request, reply.bytes) {
                return;
            }
        }
        in_flight.complete(backend, reply.bytes, reply.received);
    }
}

/// Tells whether the client can choose the text of an error reply to this request, as it can with scripts and modules.
fn may_forge_errors(request: &[u8]) -> bool {
    let mut parser = Parser::default();
    let Ok(ParseOutcome::Complete { .. }) = parser.parse(request, Trust::Known) else { return true };
    Command::find(parser.request(request).arg(0)).is_none_or(|command| command.group() == Group::Scripts)
}
