//! Client-side caching before a cluster. A server reports changes only over the connection that read the key, so a client
//! with tracking keeps a dedicated connection to every node, and gets the invalidations of all.
//!
//! Always true:
//! - every such connection has tracking switched on before its first request;
//! - when one of them is lost, the client is disconnected, which makes it drop what it has cached;
//! - when slots have moved, the client is told to drop everything.
//!
//! Start at [`Relay::plan_tracking`].

use super::{DedicatedConnection, Owner};
use crate::backend::reply_queue::ExpectedReply;
use crate::backend::rewrite::{Join, Rewrite};
use crate::backend::upstream::{BackendConnection, CloseReason, InFlight, Recipient};
use crate::backend::{Cluster, NO_SLOT, Node, Topology};
use crate::command::OK;
use crate::limits::TRACKING_REQUESTS_MAX;
use crate::relay::Relay;
use crate::relay::client_state::Setting;
use crate::relay::outgoing::{DispatchFlow, Next, OutgoingRequest};
use crate::relay::split::{Part, Parts};
use resp::{Command, Request};
use std::collections::VecDeque;
use std::ops::ControlFlow::{Break, Continue};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::sync::watch;

const INVALIDATE_ALL: &[u8] = b">2\r\n$10\r\ninvalidate\r\n_\r\n";
const NO_REDIRECT: &str = "ERR REDIRECT is not supported with a cluster; connect with RESP3 (HELLO 3), which carries invalidations on the \
 same connection";

type LayoutChange = Pin<Box<dyn Future<Output = watch::Receiver<Arc<Topology>>> + Send>>;

/// What a client with tracking has on a cluster.
pub(super) struct Tracking {
    /// Its `CLIENT TRACKING ON` requests; later ones add prefixes.
    requests: Vec<SwitchOn>,
    /// The number of the last of them, until all nodes have replied to it.
    unsettled: Option<u64>,
    /// A `CLIENT CACHING` that was handled here. It is sent with the next request, whose key chooses the node.
    caching: Option<Vec<u8>>,
    /// The connections to the nodes other than the current one.
    others: Vec<BackendConnection>,
    topology_change: LayoutChange,
}

/// One `CLIENT TRACKING ON`.
struct SwitchOn {
    raw: Vec<u8>,
    /// The word that `CLIENT CACHING` takes in its mode.
    caching_word: Option<&'static str>,
}

impl Tracking {
    /// Returns the bytes of requests to the other nodes that are in memory.
    pub(super) fn buffered_bytes(&self) -> usize {
        self.others.iter().map(BackendConnection::buffered_bytes).sum()
    }
}

fn next_change(mut topologies: watch::Receiver<Arc<Topology>>) -> LayoutChange {
    Box::pin(async move {
        if topologies.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
        topologies
    })
}

impl DedicatedConnection {
    /// Whether the client has tracking on a cluster.
    pub(in crate::relay) fn is_tracking(&self) -> bool {
        self.tracking.is_some()
    }

    /// Returns a `CLIENT CACHING` that applies to the current request.
    pub(in crate::relay) fn take_caching(&mut self) -> Option<Vec<u8>> {
        self.tracking.as_mut()?.caching.take()
    }

    fn end_tracking(&mut self) {
        self.tracking = None;
        self.push_hidden(&[b"CLIENT", b"TRACKING", b"OFF"]);
    }
}

impl Relay {
    /// Deals with the requests that switch or steer tracking on a cluster; `None` for any other.
    pub(super) fn plan_tracking(
        &mut self,
        outgoing: &OutgoingRequest<'_>,
        setting: Option<&Setting>,
    ) -> Option<DispatchFlow> {
        let OutgoingRequest { command, request, raw, arrived, .. } = *outgoing;
        if let Some(tracking) = &mut self.dedicated.tracking {
            if matches!(setting, Some(Setting::Protocol(version)) if Some(version) != self.state.settings.hello.as_ref())
            {
                return Some(
                    self.refuse("ERR a cluster client cannot change its protocol while tracking is on", arrived),
                );
            }
            let is_caching = command == Some(Command::Client) && request.len() == 3 && request.is_word(1, "caching");
            if is_caching
                && !self.state.server_state.in_multi
                && tracking.requests.last().and_then(|on| on.caching_word).is_some_and(|word| request.is_word(2, word))
            {
                tracking.caching = Some(raw.to_vec());
                return Some(self.replied(OK, arrived));
            }
        }
        let is_on = request.is_word(2, "on");
        let is_off = request.is_word(2, "off") && request.len() == 3;
        if command != Some(Command::Client) || !request.is_word(1, "tracking") {
            return None;
        }
        let requests = self.dedicated.tracking.as_ref().map_or(0, |tracking| tracking.requests.len());
        let refusal = if !is_on && !is_off {
            Some("ERR syntax error")
        } else if self.state.server_state.in_transaction() {
            Some("ERR a cluster client cannot switch tracking during a transaction")
        } else if is_on && self.topology.nodes().is_empty() {
            Some(NO_SLOT)
        } else if is_on && has_option(&request, "redirect") {
            Some(NO_REDIRECT)
        } else if is_on && (requests >= TRACKING_REQUESTS_MAX || raw.len() > crate::limits::CONTROL_BYTES_MAX) {
            Some(
                "LIMIT the tracking prefixes exceed the limit; turn tracking off, then on again with fewer or \
                 shorter prefixes",
            )
        } else {
            None
        };
        if let Some(refusal) = refusal {
            return Some(self.refuse(refusal, arrived));
        }
        if outgoing.queue.pending > 0 {
            return Some(Break(Next::Wait));
        }
        self.state.server_state.note(command, &request);
        if is_off {
            self.dedicated.end_tracking();
            return Some(self.replied(OK, arrived));
        }
        let topology = Arc::clone(&self.topology);
        let topology_change = next_change(self.topologies.clone());
        self.dedicated.tracking.get_or_insert_with(|| {
            Box::new(Tracking {
                requests: Vec::new(),
                unsettled: None,
                caching: None,
                others: Vec::new(),
                topology_change,
            })
        });
        let rewrite = Some(Box::new(Rewrite::join(topology.nodes().len(), Join::Any)));
        let number = self.expect(ExpectedReply { rewrite, ..ExpectedReply::at(arrived) });
        for node in topology.nodes() {
            self.use_node(node);
            let plain = InFlight::new(Recipient::Client(Arc::clone(&self.replies), number), 0);
            self.dedicated.push(InFlight { needs_whole_reply: true, ..plain }, raw);
        }
        self.dedicated.last_split = Some(number);
        if let Some(tracking) = &mut self.dedicated.tracking {
            let caching_word = [("optin", "yes"), ("optout", "no")]
                .into_iter()
                .find(|(mode, _)| has_option(&request, mode))
                .map(|(_, word)| word);
            tracking.requests.push(SwitchOn { raw: raw.to_vec(), caching_word });
            tracking.unsettled = Some(number);
        }
        Some(Continue(()))
    }

    /// Forgets a `CLIENT TRACKING ON` that the nodes have refused, so the client keeps the mode that it had.
    pub(super) fn settle_tracking(&mut self) {
        let Some(tracking) = &mut self.dedicated.tracking else { return };
        let replied = tracking.unsettled.take_if(|number| self.replies.status().has_reply(*number));
        if replied.is_none() || replied != self.dedicated.last_error {
            return;
        }
        tracking.requests.pop();
        if tracking.requests.is_empty() {
            self.dedicated.end_tracking();
            self.state.server_state.has_flags = false;
        }
    }

    /// Makes the connection to a node the current one, and keeps the one that was.
    pub(super) fn use_tracked_node(&mut self, node: &Arc<Node>) {
        let Some(index) = self.connect_tracked(node) else { return };
        let DedicatedConnection { connection, tracking: Some(tracking), .. } = &mut self.dedicated else { return };
        match connection {
            Some(current) => std::mem::swap(&mut **current, &mut tracking.others[index]),
            None => *connection = Some(Box::new(tracking.others.swap_remove(index))),
        }
    }

    /// Opens the connection to a node if there is none. Returns its index among the others; `None` for the current one.
    fn connect_tracked(&mut self, node: &Arc<Node>) -> Option<usize> {
        let DedicatedConnection { connection: current, tracking: Some(tracking), .. } = &mut self.dedicated else {
            return None;
        };
        let is_to_node = |connection: &BackendConnection| connection.node.address == node.address;
        if current.as_deref().is_some_and(is_to_node) {
            return None;
        }
        tracking.others.iter().position(is_to_node).or_else(|| {
            let mut new = BackendConnection::new(Arc::clone(&self.backend), Arc::clone(node), self.budget.clone());
            for on in &tracking.requests {
                new.push(InFlight::new(Recipient::None, 0), &on.raw);
            }
            tracking.others.push(new);
            Some(tracking.others.len() - 1)
        })
    }

    /// Sends the parts of a split request, each over the connection that tracks its key. Nothing else is in flight.
    pub(in crate::relay) fn send_tracked_parts(
        &mut self,
        cluster: &Cluster,
        outgoing: &OutgoingRequest<'_>,
        Parts { parts, rewrite, forget }: Parts,
    ) -> DispatchFlow {
        let caching = self.dedicated.take_caching();
        self.dedicated.is_active = true;
        let number =
            self.expect(ExpectedReply { rewrite: Some(rewrite), forget, ..ExpectedReply::at(outgoing.arrived) });
        self.dedicated.last_split = Some(number);
        let current = self.dedicated.connection.as_ref().map(|connection| Arc::clone(&connection.node));
        for (index, Part { node, request, group }) in (0..).zip(&parts) {
            self.use_tracked_node(&cluster.nodes()[*node]);
            if let Some(caching) = &caching {
                self.dedicated.push(InFlight::new(Recipient::None, 0), caching);
            }
            let plain = InFlight::new(Recipient::Client(Arc::clone(&self.replies), number), 0);
            let is_read = outgoing.is_read();
            let group = *group;
            self.dedicated
                .push(InFlight { is_read, needs_whole_reply: true, part: Some(index), group, ..plain }, request);
        }
        // Keys that the client watches stay on their node.
        if let Some(node) = current {
            self.use_tracked_node(&node);
        }
        Continue(())
    }

    /// Does the I/O of the connections to the other nodes, and follows the topology. Ready after progress.
    pub(super) fn poll_tracking(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let Some(tracking) = &mut self.dedicated.tracking else { return Poll::Pending };
        if let Poll::Ready(mut topologies) = tracking.topology_change.as_mut().poll(context) {
            let topology = topologies.borrow_and_update().clone();
            tracking.topology_change = next_change(topologies);
            // A new primary must report changes to the prefixes of BCAST although nothing is read from it.
            for node in topology.nodes() {
                _ = self.connect_tracked(node);
            }
            if self.state.settings.hello.as_deref() == Some(b"3") {
                self.replies.push_between(INVALIDATE_ALL);
            }
            return Poll::Ready(());
        }
        let wants_replies = self.out.len() + self.replies.status().unsent_bytes < crate::limits::DEDICATED_UNSENT_BYTES;
        let mut owner = Owner {
            backend: &self.backend,
            replies: &self.replies,
            state: &mut self.state,
            settings: &mut VecDeque::new(),
            is_demoted: &mut false,
            last_error: &mut self.dedicated.last_error,
            is_subscribed: false,
            is_one_of_several: true,
            wants_replies,
        };
        let mut progress = Poll::Pending;
        let count = tracking.others.len();
        tracking.others.retain_mut(|connection| {
            let Poll::Ready(outcome) = connection.poll(context, &mut owner) else { return true };
            progress = Poll::Ready(());
            let Err(closed) = outcome else { return true };
            super::fail_pending(&self.backend, connection, &closed);
            false
        });
        if tracking.others.len() < count {
            self.is_ending = true;
            // A blocked client would stay connected, and trust its values, for as long as it waits.
            if self.is_blocked() {
                self.recover(&CloseReason::Broken("lost a node that sends invalidations to this client"));
            }
        }
        progress
    }
}

/// Whether `CLIENT TRACKING` has this option, other than as the value of a `PREFIX`.
fn has_option(request: &Request<'_>, word: &str) -> bool {
    (3..request.len()).any(|index| request.is_word(index, word) && !request.is_word(index - 1, "prefix"))
}
