//! A command whose keys lie in several slots of a cluster, sent as one command for each key.
//!
//! One for each key, not for each slot: a server refuses several keys while their slot moves, but redirects a single one.
//!
//! A transaction that only stores values ([`Stores`]) is split too. Frameworks send it in place of an `MSET` with expiry times.
//!
//! [`Split`] joins the replies.
//!
//! Start at [`Relay::send_split`].

use super::Relay;
use super::outgoing::{DispatchFlow, Next, OutgoingRequest};
use crate::backend::near_cache::Invalidation;
use crate::backend::rewrite::Rewrite;
use crate::backend::split_reply::Split;
use crate::backend::{Cluster, NO_SLOT, encode};
use crate::limits::{SPLIT_BYTES_MAX, SPLIT_KEYS_MAX};
use resp::{Command, OwnedRequest, Request, key_slot};
use std::ops::ControlFlow::Break;

/// The command for one key.
pub(super) struct Part {
    /// The index of its node.
    pub(super) node: usize,
    pub(super) request: Vec<u8>,
    /// See [`Backend::reads`](crate::backend::Backend::reads).
    pub(super) group: u8,
}

/// A request, split.
pub(super) struct Parts {
    pub(super) parts: Vec<Part>,
    pub(super) rewrite: Box<Rewrite>,
    pub(super) forget: Option<Box<Invalidation>>,
}

/// The commands of an open transaction, while all of them only store values or set expiry times.
#[derive(Default)]
pub(super) struct Stores {
    requests: Vec<(Command, OwnedRequest)>,
    pub(super) bytes: usize,
    keys: usize,
}

/// How many arguments belong to each key; `None` if the request cannot be split. The server reports a wrong count.
pub(super) fn stride(command: Option<Command>, request: &Request<'_>) -> Option<usize> {
    match command? {
        Command::Mget | Command::Del | Command::Unlink | Command::Exists | Command::Touch => Some(1),
        Command::Mset => (request.len() % 2 == 1).then_some(2),
        _ => None,
    }
}

impl Stores {
    /// Keeps a request if it is of this kind and fits. Conditions such as `NX` build locks, which need a real transaction.
    pub(super) fn add(&mut self, command: Command, request: &Request<'_>) -> bool {
        let keys = match (command, request.len()) {
            (Command::Mset, length @ 3..) if length % 2 == 1 => length / 2,
            (Command::Set, 5) if request.is_word(3, "ex") || request.is_word(3, "px") => 1,
            (Command::Setex | Command::Psetex, 4) | (Command::Set | Command::Expire | Command::Pexpire, 3) => 1,
            _ => return false,
        };
        if self.keys + keys > SPLIT_KEYS_MAX || self.bytes + request.payload_bytes() > SPLIT_BYTES_MAX {
            return false;
        }
        let request = request.to_owned();
        self.keys += keys;
        self.bytes += request.held_bytes();
        self.requests.push((command, request));
        true
    }

    pub(super) fn borrow(&self) -> Vec<(Command, Request<'_>)> {
        self.requests.iter().map(|(command, request)| (*command, request.borrow())).collect()
    }

    /// The slot of the first key.
    pub(super) fn slot(&self) -> Option<u16> {
        self.requests.first().map(|(_, request)| key_slot(request.borrow().arg(1)))
    }

    pub(super) fn has_several_slots(&self) -> bool {
        let first = self.slot();
        self.requests.iter().any(|(command, request)| command.slot(&request.borrow()).ok() != Some(first))
    }
}

impl Relay {
    /// Sends a request for which [`stride`] has a value.
    pub(super) fn send_split(
        &mut self,
        cluster: &Cluster,
        outgoing: &OutgoingRequest<'_>,
        command: Command,
    ) -> DispatchFlow {
        let OutgoingRequest { request, raw, arrived, .. } = *outgoing;
        if request.len() / stride(Some(command), &request).unwrap_or(1) > SPLIT_KEYS_MAX || raw.len() > SPLIT_BYTES_MAX
        {
            let error = format!(
                "LIMIT a command over several slots of a cluster takes at most {SPLIT_KEYS_MAX} keys and {} MiB; send \
                 several commands",
                SPLIT_BYTES_MAX >> 20
            );
            return self.refuse(&error, arrived);
        }
        // One at a time bounds what a client can put on the shared connections, and none is built twice.
        if outgoing.queue.pending > 0 {
            return Break(Next::Wait);
        }
        self.send_by_key(cluster, outgoing, &[(command, request)])
    }

    /// Sends one command, or those of the transaction that `outgoing` executes. Nothing else is in flight.
    pub(super) fn send_by_key(
        &mut self,
        cluster: &Cluster,
        outgoing: &OutgoingRequest<'_>,
        requests: &[(Command, Request<'_>)],
    ) -> DispatchFlow {
        let prefix_bytes = self.state.identity.prefix().map_or(0, |prefix| prefix.with(b"").len());
        let mut split =
            if outgoing.command == Some(Command::Exec) { Split::for_transaction() } else { Split::default() };
        let mut parts = Vec::new();
        for (command, request) in requests {
            let stride = stride(Some(*command), request).unwrap_or(request.len());
            let positions = (1..request.len()).step_by(stride);
            for index in positions.clone() {
                let key = request.arg(index);
                let Some(node) = cluster.position(key_slot(key)) else { return self.refuse(NO_SLOT, outgoing.arrived) };
                let words: Vec<&[u8]> = [request.arg(0)].into_iter().chain(request.from(index).take(stride)).collect();
                parts.push(Part { node, request: encode(words), group: self.backend.reads.group(key) });
            }
            split.add(*command, positions.map(|index| request.arg(index).get(prefix_bytes..).unwrap_or_default()));
        }
        let parts = Parts { parts, rewrite: Box::new(Rewrite::Split(split)), forget: self.changes(requests) };
        if self.dedicated.is_tracking() {
            self.send_tracked_parts(cluster, outgoing, parts)
        } else {
            self.send_multiplexed_parts(outgoing, parts)
        }
    }

    /// The near values that requests may change.
    pub(super) fn changes(&self, requests: &[(Command, Request<'_>)]) -> Option<Box<Invalidation>> {
        let near = self.backend.near.as_ref()?;
        let each = requests.iter().filter_map(|(command, request)| Invalidation::new(near, Some(*command), request));
        each.map(Box::new).reduce(|mut all, more| {
            all.add(&more);
            all
        })
    }
}
