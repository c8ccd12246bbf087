//! Pairs the spans of calls between services: the client's span, and the server's span, which has it as its parent.
//!
//! The two come in different requests, in either order. The first waits a few seconds for the other. Some gateways emit
//! no client spans: the parent of the server's span is then the gateway's own server span.

use crate::limits::{CALL_WAIT, WAITING_CALLS_MAX};
use basics::Timestamp;
use model::{Peer, PeerKind};
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

/// One side of a call.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Side {
    pub(crate) service: Arc<str>,
    /// True for the caller's side.
    pub(crate) is_call: bool,
    /// True for a call through a queue.
    pub(crate) is_message: bool,
    pub(crate) seconds: f64,
    pub(crate) is_error: bool,
    /// For a caller: what its span says about the callee.
    pub(crate) peer: Option<Peer>,
}

/// A caller and its callee.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Edge {
    pub(crate) client: Arc<str>,
    pub(crate) server: Arc<str>,
    /// Empty between two services that both send spans.
    pub(crate) connection: &'static str,
}

impl Edge {
    /// `None` for calls within a service, and for those to an unknown callee.
    pub(crate) fn of(call: &Side, answer: Option<&Side>) -> Option<Edge> {
        let client = call.service.clone();
        if let Some(answer) = answer {
            let connection = if answer.is_message { "messaging_system" } else { "" };
            return (client != answer.service).then(|| Edge { client, server: answer.service.clone(), connection });
        }
        let peer = call.peer.as_ref()?;
        let connection = match peer.kind {
            PeerKind::Database | PeerKind::Cache => "database",
            PeerKind::Queue => "messaging_system",
            PeerKind::External => "virtual_node",
        };
        Some(Edge { client, server: (&*peer.name).into(), connection })
    }
}

/// Identifies a span: the second half of its trace id, which is always random, and its span id.
type SpanKey = (u64, u64);

/// Sides that wait for the other.
#[derive(Debug, Default)]
pub(crate) struct Calls {
    waiting: HashMap<SpanKey, Side>,
    /// When each arrived, oldest first. Still includes sides that were paired.
    order: VecDeque<(Timestamp, SpanKey)>,
    /// The services of requests, by their own spans.
    requests: HashMap<SpanKey, Arc<str>>,
    request_order: VecDeque<(Timestamp, SpanKey)>,
}

fn key_of(trace_id: &[u8; 16], span_id: &[u8; 8]) -> Option<SpanKey> {
    let [.., a, b, c, d, e, f, g, h] = *trace_id;
    let own = u64::from_le_bytes(*span_id);
    (own != 0).then_some((u64::from_le_bytes([a, b, c, d, e, f, g, h]), own))
}

impl Calls {
    /// Adds a side; `span_id` is that of the caller's span. Returns the caller's side and the callee's once both have
    /// arrived.
    pub(crate) fn meet(
        &mut self,
        trace_id: &[u8; 16],
        span_id: &[u8; 8],
        side: Side,
        now: Timestamp,
    ) -> Option<(Side, Side)> {
        let key = key_of(trace_id, span_id)?;
        match self.waiting.get(&key) {
            Some(other) if other.is_call != side.is_call => {
                let other = self.waiting.remove(&key)?;
                return Some(if side.is_call { (side, other) } else { (other, side) });
            }
            // The same span once more, or a second answer.
            Some(_) => return None,
            None => {}
        }
        self.waiting.insert(key, side);
        self.order.push_back((now, key));
        None
    }

    /// Remembers the service of a request, for answers that have it as their parent.
    pub(crate) fn note_request(&mut self, trace_id: &[u8; 16], span_id: &[u8; 8], service: &Arc<str>, now: Timestamp) {
        let Some(key) = key_of(trace_id, span_id) else { return };
        self.requests.insert(key, service.clone());
        self.request_order.push_back((now, key));
    }

    /// Removes the calls whose second side did not arrive in time, and those beyond the limit. Returns the caller's
    /// side, and the callee's if it is known.
    pub(crate) fn ended(&mut self, now: Timestamp) -> Vec<(Side, Option<Side>)> {
        let oldest = now.saturating_sub(CALL_WAIT);
        let mut ended = Vec::new();
        while let Some((since, key)) = self.order.front().copied()
            && (since < oldest || self.order.len() > WAITING_CALLS_MAX)
        {
            self.order.pop_front();
            match self.waiting.remove(&key) {
                Some(call) if call.is_call => ended.push((call, None)),
                Some(answer) => {
                    let Some(service) = self.requests.get(&key).cloned() else { continue };
                    ended.push((Side { service, is_call: true, ..answer.clone() }, Some(answer)));
                }
                None => {}
            }
        }
        // A request is looked up only after an answer has timed out, so it must stay twice as long.
        let oldest = oldest.saturating_sub(CALL_WAIT);
        while let Some((since, key)) = self.request_order.front()
            && (*since < oldest || self.request_order.len() > WAITING_CALLS_MAX)
        {
            self.requests.remove(key);
            self.request_order.pop_front();
        }
        ended
    }
}
