//! Pairs the spans of calls between services: the client's span, and the server's span, which has it as its parent.
//!
//! The two come in different requests, in either order. The first waits a few seconds for the other. Some gateways emit
//! no client spans: the parent of the server's span is then the gateway's own server span.
//!
//! A proxy's span is both sides: it answers its parent and calls its child. Pairs within one service make no edge, so of
//! app, outbound proxy, inbound proxy and app only the pair in the middle counts. The span of a proxy's attempt only
//! forwards its child to its parent, so a call counts once however often it was tried.
//!
//! A message may wait long and reach many consumers. So a producer's span is kept for minutes, and each consumer that names it as its
//! parent or in a link makes a call.
//!
//! With several collectors, the other side may come from [`remote`].

mod remote;

pub(crate) use remote::{RemoteRole, RemoteSide};
pub use remote::{SpanLookup, WantedSpans};

use crate::limits::{CALL_WAIT, MESSAGE_WAIT, WAITING_CALLS_MAX};
use crate::timing::Timing;
use basics::{TextHash, Timestamp};
use model::{Environment, Peer, PeerKind, PointExemplar, ProxyRole, ServiceId, ServiceNames};
use std::collections::hash_map::Entry;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The memory of a kept side, with its key, its place in the order, and free space.
pub(crate) const SIDE_BYTES: u64 = 3 * size_of::<Side>() as u64;

/// The service of a stream.
#[derive(Debug, PartialEq)]
pub(crate) struct Service {
    pub(crate) id: ServiceId,
    /// Its label among the services that were known when the stream arrived.
    pub(crate) label: Arc<str>,
    pub(crate) proxy: Option<ProxyRole>,
    /// Empty without one.
    pub(crate) environment: Arc<str>,
    /// Of the above, without the role.
    pub(crate) hash: u64,
}

impl Service {
    pub(crate) fn new(id: ServiceId, label: Arc<str>, proxy: Option<ProxyRole>, seed: u64) -> Service {
        let texts = [&*label, &id.namespace, &id.k8s_namespace];
        let hash = texts.into_iter().fold(seed, |seed, text| xxh3_64_with_seed(text.as_bytes(), seed));
        Service { id, label, proxy, environment: Arc::default(), hash }
    }

    /// The same service in the environment of a stream.
    pub(crate) fn in_environment(self, environment: &str) -> Service {
        match environment {
            Environment::NONE => self,
            name => Service { environment: name.into(), hash: xxh3_64_with_seed(name.as_bytes(), self.hash), ..self },
        }
    }
}

/// One side of a call.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Side {
    pub(crate) service: Arc<Service>,
    /// True for a call through a queue.
    pub(crate) is_message: bool,
    /// Its span, with the duration in seconds.
    pub(crate) span: PointExemplar,
    pub(crate) is_error: bool,
    /// How many calls its span stands for.
    pub(crate) weight: f64,
    pub(crate) timing: Timing,
    /// For a caller: what its span says about the callee. For a consumer: its queue.
    pub(crate) peer: Option<Peer>,
    /// For an inbound proxy: its span, which is a request of the service unless the service reports that itself.
    pub(crate) request: Option<Box<ProxiedRequest>>,
}

/// What the series of requests need of a span.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ProxiedRequest {
    pub(crate) name: Box<str>,
    pub(crate) status: u8,
}

impl Side {
    /// An outbound proxy answers only the client span of its service. Below any other span it begins a call of its own.
    fn answers(&self, call: &Side) -> bool {
        !self.is_outbound() || call.service.proxy.is_none()
    }

    /// For the side of a caller.
    fn is_producer(&self) -> bool {
        self.is_message && self.service.proxy.is_none()
    }

    fn is_outbound(&self) -> bool {
        self.service.proxy == Some(ProxyRole::Outbound)
    }
}

/// A caller and its callee.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Edge {
    pub(crate) client: Arc<str>,
    pub(crate) server: Arc<str>,
    /// `None` between two services that both send spans.
    pub(crate) connection: Option<&'static str>,
    /// That of the client, or else of the server; empty without one.
    pub(crate) environment: Arc<str>,
}

impl Edge {
    /// `None` for calls within a service, and for those to an unknown callee.
    pub(crate) fn new(call: &Side, callee: Option<&Side>, names: &ServiceNames) -> Option<Edge> {
        let client = call.service.label.clone();
        let named = match callee {
            Some(callee) if call.service.environment.is_empty() => callee,
            _ => call,
        };
        let environment = named.service.environment.clone();
        if let Some(callee) = callee {
            let connection = callee.is_message.then_some("messaging_system");
            let server = callee.service.label.clone();
            return (!call.service.id.may_be(&callee.service.id)).then_some(Edge {
                client,
                server,
                connection,
                environment,
            });
        }
        let peer = call.peer.as_ref()?;
        if peer.kind == PeerKind::External
            && let Some(server) = names.at_address(&peer.name, &call.service.id)
        {
            return (*server != *client).then(|| Edge { client, server: server.into(), connection: None, environment });
        }
        let connection = match peer.kind {
            PeerKind::Database | PeerKind::Cache => "database",
            PeerKind::Queue => "messaging_system",
            PeerKind::External => "virtual_node",
        };
        Some(Edge { client, server: (&*peer.name).into(), connection: Some(connection), environment })
    }

    /// From the queue that a consumer names to that consumer.
    pub(crate) fn from_queue(consumer: &Side) -> Option<Edge> {
        let client = (&*consumer.peer.as_ref()?.name).into();
        let server = consumer.service.label.clone();
        Some(Edge {
            client,
            server,
            connection: Some("messaging_system"),
            environment: consumer.service.environment.clone(),
        })
    }
}

/// Identifies a span: the second half of its trace id, which is always random, and its span id.
pub(crate) type SpanKey = (u64, u64);

/// `None` for a span without an id.
pub(crate) fn key_of(trace_id: &[u8; 16], span_id: &[u8; 8]) -> Option<SpanKey> {
    let [.., a, b, c, d, e, f, g, h] = *trace_id;
    let span_bits = u64::from_le_bytes(*span_id);
    (span_bits != 0).then_some((u64::from_le_bytes([a, b, c, d, e, f, g, h]), span_bits))
}

/// What is known about a call.
#[derive(Debug, PartialEq)]
pub(crate) enum Outcome {
    /// The caller's side and the callee's.
    Answered(Side, Side),
    /// The callee's span did not arrive in time.
    Unanswered(Side),
    /// There was no space to wait for the callee's span.
    Evicted(Side),
    /// A proxy has repeated its call this many times.
    Retried(Side, u32),
    /// A consumer whose producer is not known.
    Received(Side),
}

/// What a side waits as.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Call,
    Callee,
    Consumer,
}

/// What has arrived of one call.
#[derive(Debug, Default)]
struct PendingCall {
    call: Option<Side>,
    callee: Option<Side>,
    /// The call of a proxy that was paired. It stays to count the retries.
    paired: Option<Box<Side>>,
    answers: u32,
    attempts: u32,
}

/// Values that are kept for a while.
#[derive(Debug)]
struct Recent<T> {
    by_key: HashMap<SpanKey, T, TextHash>,
    /// When each arrived, oldest first. Still includes those that were removed.
    order: VecDeque<(Timestamp, SpanKey)>,
}

impl<T> Default for Recent<T> {
    fn default() -> Recent<T> {
        Recent { by_key: HashMap::default(), order: VecDeque::new() }
    }
}

impl<T> Recent<T> {
    fn get_or_insert(&mut self, key: SpanKey, now: Timestamp, make: impl FnOnce() -> T) -> &mut T {
        match self.by_key.entry(key) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                self.order.push_back((now, key));
                entry.insert(make())
            }
        }
    }

    /// Removes the next value that came before `oldest` or is beyond `limit`. Also returns when it came.
    fn expire_next(&mut self, oldest: Timestamp, limit: usize) -> Option<(SpanKey, T, Timestamp)> {
        while let Some((since, key)) = self.order.front().copied()
            && (since < oldest || self.order.len() > limit)
        {
            self.order.pop_front();
            if let Some(value) = self.by_key.remove(&key) {
                return Some((key, value, since));
            }
        }
        None
    }
}

/// Sides that wait for the other.
#[derive(Debug, Default)]
pub(crate) struct Calls {
    /// By the caller's span. Boxed, so that the table fits into the processor's cache.
    waiting: Recent<Box<PendingCall>>,
    /// The services of requests, by their own spans.
    requests: Recent<Arc<Service>>,
    /// The parents of proxies' attempts.
    attempts: Recent<SpanKey>,
    /// The sides of producers, by their own spans.
    producers: Recent<Side>,
    /// Consumers that came first, by the span of their producer.
    consumers: Recent<Vec<Side>>,
    consumer_count: usize,
    /// The callees that came from other collectors, by their own spans. A later lookup may find them again.
    remote_callees: Recent<()>,
}

impl Calls {
    /// Adds the caller's side, by its own span.
    pub(crate) fn call(&mut self, key: SpanKey, side: Side, now: Timestamp) -> Option<Outcome> {
        let waiting = self.waiting.get_or_insert(key, now, Box::default);
        // The same span may come once more.
        if waiting.paired.is_none() {
            waiting.call.get_or_insert(side);
        }
        self.pair(key)
    }

    /// Adds the callee's side, by its parent.
    pub(crate) fn add_callee(&mut self, parent: SpanKey, side: Side, now: Timestamp) -> Option<Outcome> {
        let key = self.attempts.by_key.get(&parent).copied().unwrap_or(parent);
        let waiting = self.waiting.get_or_insert(key, now, Box::default);
        waiting.answers = waiting.answers.saturating_add(u32::from(!side.is_outbound()));
        if waiting.paired.is_none() && waiting.callee.as_ref().is_none_or(Side::is_outbound) {
            waiting.callee = Some(side);
        }
        self.pair(key)
    }

    /// Adds a producer's side, by its own span.
    pub(crate) fn produce(&mut self, key: SpanKey, side: Side, now: Timestamp) -> Vec<Outcome> {
        self.producers.get_or_insert(key, now, || Side { peer: None, ..side.clone() });
        let Some(consumers) = self.consumers.by_key.remove(&key) else {
            return self.call(key, side, now).into_iter().collect();
        };
        self.consumer_count -= consumers.len();
        self.waiting.by_key.remove(&key);
        consumers.into_iter().map(|consumer| Outcome::Answered(side.clone(), consumer)).collect()
    }

    /// Adds a consumer's side, by a span that may be its producer's.
    pub(crate) fn consume(&mut self, key: SpanKey, side: Side, now: Timestamp) -> Option<Outcome> {
        // After a restart a producer is known only while it waits.
        if let Some(producer) = self.waiting.by_key.get(&key).and_then(|waiting| waiting.call.as_ref())
            && producer.is_producer()
        {
            self.producers.get_or_insert(key, now, || producer.clone());
            self.waiting.by_key.remove(&key);
        }
        if let Some(producer) = self.producers.by_key.get(&key) {
            return Some(Outcome::Answered(producer.clone(), side));
        }
        if self.consumer_count < WAITING_CALLS_MAX {
            self.consumer_count += 1;
            self.consumers.get_or_insert(key, now, || Vec::with_capacity(1)).push(side);
        }
        None
    }

    /// The memory of what is kept for messages.
    pub(crate) fn message_bytes(&self) -> u64 {
        (self.producers.order.len() + self.consumer_count) as u64 * SIDE_BYTES
    }

    /// All sides that wait, in no order.
    pub(crate) fn waiting_sides(&self) -> impl Iterator<Item = (Role, SpanKey, &Side)> {
        let pairs = self.waiting.by_key.iter().flat_map(|(key, waiting)| {
            let sides = [(Role::Call, &waiting.call), (Role::Callee, &waiting.callee)];
            sides.into_iter().filter_map(|(role, side)| Some((role, *key, side.as_ref()?)))
        });
        let consumers = self.consumers.by_key.iter();
        pairs.chain(consumers.flat_map(|(key, sides)| sides.iter().map(|side| (Role::Consumer, *key, side))))
    }

    /// Adds one of the [`Calls::waiting_sides`] of an earlier run. None of those make a pair.
    pub(crate) fn restore(&mut self, role: Role, key: SpanKey, side: Side, now: Timestamp) {
        match role {
            Role::Call => self.call(key, side, now),
            Role::Callee => self.add_callee(key, side, now),
            Role::Consumer => self.consume(key, side, now),
        };
    }

    /// Adds an attempt of a proxy. What answers it answers its parent.
    pub(crate) fn attempt(&mut self, key: SpanKey, parent: SpanKey, now: Timestamp) -> Option<Outcome> {
        if self.attempts.by_key.contains_key(&key) {
            return None;
        }
        self.attempts.get_or_insert(key, now, || parent);
        let waiting = self.waiting.get_or_insert(parent, now, Box::default);
        waiting.attempts = waiting.attempts.saturating_add(1);
        let callee = self.waiting.by_key.remove(&key)?.callee?;
        self.add_callee(parent, callee, now)
    }

    /// Remembers the service of a request, for answers that have it as their parent.
    pub(crate) fn note_request(&mut self, key: SpanKey, service: &Arc<Service>, now: Timestamp) {
        self.requests.get_or_insert(key, now, || service.clone());
    }

    fn pair(&mut self, key: SpanKey) -> Option<Outcome> {
        let waiting = self.waiting.by_key.get_mut(&key)?;
        if !waiting.callee.as_ref()?.answers(waiting.call.as_ref()?) {
            return None;
        }
        let (call, callee) = waiting.call.take().zip(waiting.callee.take())?;
        match call.service.proxy {
            Some(_) => waiting.paired = Some(Box::new(call.clone())),
            None => {
                self.waiting.by_key.remove(&key);
            }
        }
        Some(Outcome::Answered(call, callee))
    }

    /// Removes the calls that have waited long enough, and those beyond the limit.
    pub(crate) fn ended(&mut self, now: Timestamp, producers_max: usize) -> Vec<Outcome> {
        let oldest = now.saturating_sub(CALL_WAIT);
        let mut ended = Vec::new();
        while let Some((key, waiting, since)) = self.waiting.expire_next(oldest, WAITING_CALLS_MAX) {
            let PendingCall { call, callee, paired, answers, attempts } = *waiting;
            let caller = paired.as_deref().or(call.as_ref());
            let tries = match caller.and_then(|caller| caller.service.proxy) {
                None => 0,
                // Its children may be the calls of a service that passes the trace on and reports nothing.
                Some(ProxyRole::Inbound) => attempts,
                Some(ProxyRole::Outbound | ProxyRole::Gateway) => attempts.max(answers),
            };
            if tries > 1
                && let Some(proxy) = caller
            {
                ended.push(Outcome::Retried(proxy.clone(), tries - 1));
            }
            match (call, callee) {
                (Some(call), _) if since < oldest => ended.push(Outcome::Unanswered(call)),
                (Some(call), _) => ended.push(Outcome::Evicted(call)),
                (None, Some(callee)) => {
                    let Some(service) = self.requests.by_key.get(&key).cloned() else { continue };
                    ended.push(Outcome::Answered(Side { service, ..callee.clone() }, callee));
                }
                (None, None) => {}
            }
        }
        // A request is looked up only after a callee's span has timed out, so it must stay twice as long.
        while self.requests.expire_next(oldest.saturating_sub(CALL_WAIT), WAITING_CALLS_MAX).is_some() {}
        while self.attempts.expire_next(oldest, WAITING_CALLS_MAX).is_some() {}
        while self.remote_callees.expire_next(oldest, WAITING_CALLS_MAX).is_some() {}
        while self.producers.expire_next(now.saturating_sub(MESSAGE_WAIT), producers_max).is_some() {}
        while let Some((_, consumers, _)) = self.consumers.expire_next(oldest, WAITING_CALLS_MAX / 2) {
            self.consumer_count -= consumers.len();
            ended.extend(consumers.into_iter().filter(|side| side.peer.is_some()).map(Outcome::Received));
        }
        ended
    }
}
