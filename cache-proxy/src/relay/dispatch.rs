//! The one path of a request: admit, prefix, plan, and then handle it here or choose its connection.
//!
//! A client uses either multiplexed connections or its dedicated one, and changes only while it has no request in flight.
//!
//! Start at [`Relay::take_requests`].

use super::Relay;
use super::client_state::{Plan, Setting};
use super::outgoing::{DispatchFlow, Next, OutgoingRequest};
use crate::backend::reply_queue::ExpectedReply;
use crate::backend::rewrite::Rewrite;
use crate::backend::{Topology, encode, not_carried_out};
use crate::command::{OK, RequestSummary, all_keys};
use crate::limits::RELAYED_BYTES;
use crate::request_reader::{IncomingRequest, PeekOutcome, RequestReader};
use crate::rules::prefix::KeysIn;
use basics::TenantName;
use resp::{Command, parse_integer};
use std::ops::ControlFlow::{Break, Continue};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::time::Instant;

impl Relay {
    /// Dispatches the buffered requests, as far as possible.
    pub(super) fn take_requests(&mut self, reader: &mut RequestReader) -> Next {
        if !self.refresh_topology() {
            return Next::Wait;
        }
        let now = Instant::now();
        let next = loop {
            if self.is_ending {
                break Next::Wait;
            }
            match reader.peek(self.state.identity.trust) {
                PeekOutcome::Incomplete { at_least } => break Next::Read { at_least },
                PeekOutcome::Invalid(error) => self.end_with(&format!("ERR {error}")),
                PeekOutcome::Request(incoming) => {
                    let dispatched = if incoming.request.is_empty() { Continue(()) } else { self.admit(incoming, now) };
                    if matches!(dispatched, Continue(()) | Break(Next::CallUrgently(_))) {
                        self.is_admitted = false;
                        reader.advance();
                    }
                    if let Some(next) = dispatched.break_value().or(self.state.failed_login.take().map(Next::Punish)) {
                        break next;
                    }
                }
            }
        };
        reader.compact();
        next
    }

    /// Adopts a new topology while nothing is in flight, so no request overtakes one that went to another node. Returns `false`
    /// if requests have to wait for that.
    fn refresh_topology(&mut self) -> bool {
        if !self.topologies.has_changed().unwrap_or(false) || self.state.server_state.in_transaction() {
            return true;
        }
        if self.replies.status().pending > 0 {
            return self.dedicated.is_active;
        }
        self.topology = self.topologies.borrow_and_update().clone();
        self.router.forget_connections();
        true
    }

    fn admit(&mut self, incoming: IncomingRequest<'_>, now: Instant) -> DispatchFlow {
        let IncomingRequest { command, request, raw, rest } = incoming;
        let queue = self.replies.status();
        let has_capacity =
            if self.dedicated.is_active { self.dedicated.has_capacity(queue) } else { self.may_multiplex(queue) };
        if !has_capacity || self.out.len() + queue.unsent_bytes >= RELAYED_BYTES {
            return Break(Next::Wait);
        }
        let is_read = command.is_some_and(|command| command.flags().reads());
        if self.is_output_closed && is_read && !self.state.server_state.in_multi {
            // Its reply would be discarded.
            return Continue(());
        }
        self.current = Some(RequestSummary::new(command, &request, now));
        if !std::mem::replace(&mut self.is_admitted, true)
            && let Err(refusal) = self.state.identity.admit(command, &request)
        {
            return self.refuse(&refusal, now);
        }
        let outgoing =
            OutgoingRequest { command, request, raw, rest, keys_in_reply: &KeysIn::Nowhere, arrived: now, queue };
        let Some(prefixed) = self.state.identity.put_prefix_on(command, &request) else { return self.plan(&outgoing) };
        let request = prefixed.request.borrow();
        let keys_in_reply = &prefixed.keys_in_reply;
        self.plan(&OutgoingRequest { request, raw: &encode(request.from(0)), keys_in_reply, ..outgoing })
    }

    fn plan(&mut self, outgoing: &OutgoingRequest<'_>) -> DispatchFlow {
        if self.dedicated.is_subscribed {
            return self.send_subscribed(outgoing);
        }
        let now = outgoing.arrived;
        let is_quiet = outgoing.queue.pending == 0;
        let is_dedicated = self.dedicated.is_active || self.state.server_state.exists();
        let plan = self.state.plan(outgoing.command, &outgoing.request);
        if (self.is_input_closed || self.is_output_closed) && (outgoing.may_block() || matches!(plan, Plan::Subscribe))
        {
            // It would take a job along, or wait for ever.
            self.is_ending = true;
            return Continue(());
        }
        match plan {
            // A subscriber may change its node, and the transaction would not follow.
            Plan::Subscribe if self.state.server_state.in_transaction() && self.is_cluster() => {
                self.refuse("ERR a cluster client cannot subscribe during a transaction", now)
            }
            Plan::Stateless => self.send_stateless(outgoing),
            Plan::Stateful(Some(Setting::Database(database))) if !is_dedicated && self.is_selected(&database) => {
                self.replied(OK, now)
            }
            Plan::Stateful(setting) => self.send_dedicated(outgoing, setting),
            Plan::Hello { version, named_request, .. } if is_dedicated => self
                .send_dedicated(&OutgoingRequest { raw: &named_request, ..*outgoing }, version.map(Setting::Protocol)),
            Plan::SetName(name) if is_dedicated => self.send_dedicated(outgoing, Some(Setting::Name(name))),
            Plan::Urgent if self.state.server_state.in_multi => self.send_dedicated(outgoing, None),
            // The requests after these use other connections.
            Plan::Hello { .. } | Plan::SetName(_) | Plan::Reset | Plan::Urgent | Plan::Subscribe if !is_quiet => {
                Break(Next::Wait)
            }
            Plan::Hello { version, request, .. } => {
                if let Some(version) = version {
                    self.change_settings(Setting::Protocol(version));
                }
                self.send_multiplexed(&OutgoingRequest { raw: &request, ..*outgoing })
            }
            Plan::SetName(name) => {
                self.change_settings(Setting::Name(name));
                self.replied(OK, now)
            }
            Plan::Reset => {
                self.state.reset();
                self.router.reset();
                self.dedicated = Default::default();
                self.replied(b"+RESET\r\n", now)
            }
            Plan::Urgent => Break(Next::CallUrgently(outgoing.request.to_owned())),
            Plan::Subscribe => self.subscribe(outgoing),
            Plan::Reply(reply) => self.replied(&reply, now),
            Plan::Silence => Continue(()),
            Plan::End(reply) => {
                self.is_ending = true;
                self.replied(reply, now)
            }
        }
    }

    /// Changes a setting while nothing is in flight. The connections that were used so far have the old one.
    fn change_settings(&mut self, setting: Setting) {
        setting.apply(&mut self.state.settings);
        self.router.forget_connections();
        self.dedicated = Default::default();
    }

    fn is_selected(&self, database: &[u8]) -> bool {
        match &self.state.settings.database {
            Some(selected) => selected == database,
            None => self.backend.url.database.to_string().as_bytes() == database,
        }
    }

    /// Replies to the current request without the backend.
    pub(super) fn respond(&mut self, reply: &[u8], now: Instant) {
        // `CLIENT CACHING` holds for one command or transaction, even one that no server sees.
        if self.dedicated.is_tracking()
            && !self.state.server_state.in_multi
            && self.current.as_ref().and_then(RequestSummary::command) != Some(Command::Client)
        {
            self.dedicated.take_caching();
        }
        if self.state.take_mute() {
            self.replies.observe(self.current.as_ref(), reply, now);
        } else {
            self.replies.respond(now, reply, self.current.as_ref());
        }
    }

    pub(super) fn replied(&mut self, reply: &[u8], now: Instant) -> DispatchFlow {
        self.respond(reply, now);
        Continue(())
    }

    /// Replies to the current request with an error, which also fails the transaction that it is part of.
    pub(super) fn refuse(&mut self, error: &str, now: Instant) -> DispatchFlow {
        if self.dedicated.is_subscribed {
            tracing::warn!(peer = %self.client.peer, refusal = error, "connection to the cache closed");
            self.is_ending = true;
            return Continue(());
        }
        self.spoil_transaction();
        self.replied(format!("-{error}\r\n").as_bytes(), now)
    }

    /// Deals with a request while the topology has no nodes.
    pub(super) fn without_nodes(&mut self, topology: &Topology, now: Instant) -> DispatchFlow {
        let Topology::Unreachable(reason) = topology else { return Break(Next::LearnTopology) };
        self.backend.failed.fetch_add(1, Ordering::Relaxed);
        // The rest of the transaction would run outside it as soon as a node responds.
        self.is_ending |=
            matches!(self.current.as_ref().and_then(RequestSummary::command), Some(Command::Multi | Command::Watch));
        self.refuse(&format!("UNAVAILABLE {}", not_carried_out(reason)), now)
    }

    /// Adds a slot for the reply to the current request, and returns its number.
    #[inline]
    pub(super) fn expect(&mut self, expected: ExpectedReply) -> u64 {
        self.replies.expect(ExpectedReply { is_muted: self.state.take_mute(), ..expected }, self.current.as_ref())
    }

    /// Extends a rewrite by the removal of the service's prefix from the keys in the reply.
    pub(super) fn without_prefix(&self, keys: &KeysIn, first: Option<Box<Rewrite>>) -> Option<Box<Rewrite>> {
        match self.state.identity.prefix() {
            Some(prefix) if *keys != KeysIn::Nowhere => {
                Some(Box::new(Rewrite::Prefixed { prefix: Arc::clone(prefix), keys: keys.clone(), first }))
            }
            _ => first,
        }
    }

    /// Counts the keys of a sample of the requests.
    pub(super) fn count_key(&mut self, outgoing: &OutgoingRequest<'_>) {
        if !self.key_sampler.picks() {
            return;
        }
        let selected = self.state.settings.database.as_deref().and_then(parse_integer);
        let database = selected.and_then(|number| usize::try_from(number).ok()).unwrap_or(self.backend.url.database);
        let tenant = self.cache.tenants.get(&TenantName::default_tenant());
        let mut keys = all_keys(outgoing.command, &outgoing.request).into_iter().map(<[u8]>::to_vec);
        self.key_sampler.count(&tenant.hot, database, &mut keys, outgoing.arrived);
    }
}
