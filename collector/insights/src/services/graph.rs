//! Which service calls which.
//!
//! A call is the caller's span (client, producer); the span that answers it names it as its parent. A call that no span
//! answers goes to a database, a cache, a queue or an external server, according to the caller's attributes. Messages
//! go through their queue, which the consumer names if it does not say whose message it took. Some gateways have no
//! span for their outgoing calls; the answer then names the gateway's own request as its parent. Calls within a service
//! are not edges.

use super::peers::PeerColumns;
use super::{Figures, Requests, SHOWN_BYTES, ServicesRequest};
use model::{Peer, PeerKind, SpanKind, SpanStatus};
use query::engine::{Accumulator, ENTRY_BYTES, Held, Matches, ParallelAccumulator, Stop, UNNAMED_SERVICE, scan_all};
use query::{CutShort, QueryError, QueryGuard, Work};
use signals::{RecordColumns, Snapshot};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::hash::Hash;

/// What a node is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum NodeKind {
    /// A service that sends spans.
    Service,
    /// A database.
    Database,
    /// A cache.
    Cache,
    /// A queue or topic.
    Queue,
    /// A server that sends no spans.
    External,
}

impl NodeKind {
    /// As in answers.
    pub fn name(self) -> &'static str {
        match self {
            NodeKind::Service => "service",
            NodeKind::Database => "database",
            NodeKind::Cache => "cache",
            NodeKind::Queue => "queue",
            NodeKind::External => "external",
        }
    }
}

impl From<PeerKind> for NodeKind {
    fn from(kind: PeerKind) -> NodeKind {
        match kind {
            PeerKind::Database => NodeKind::Database,
            PeerKind::Cache => NodeKind::Cache,
            PeerKind::Queue => NodeKind::Queue,
            PeerKind::External => NodeKind::External,
        }
    }
}

/// A service or what services call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    /// Its name.
    pub name: Box<str>,
    /// What it is.
    pub kind: NodeKind,
    /// The figures of its requests: all of them for a service, otherwise those that its callers recorded.
    pub figures: Figures,
}

/// Calls from one node to another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edge {
    /// The name of the caller.
    pub from: Box<str>,
    /// The name of the callee.
    pub to: Box<str>,
    /// How the calls went, as the caller saw them.
    pub figures: Figures,
}

/// The graph.
#[derive(Debug, Default)]
pub struct GraphAnswer {
    /// By kind and name.
    pub nodes: Vec<Node>,
    /// By caller and callee.
    pub edges: Vec<Edge>,
    /// How many spans were looked at.
    pub scanned: u64,
    /// Why not all spans were read.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
}

/// Tells a span from all others: the second half of its trace's id, which is always random, and its own.
type SpanKey = (u64, u64);

/// A share of all traces. Each trace is read whole, or not at all.
#[derive(Debug, Clone, Copy)]
struct Share {
    number: u64,
    of: u64,
}

impl Default for Share {
    fn default() -> Self {
        Share { number: 0, of: 1 }
    }
}

impl Share {
    fn has(self, trace_id: &[u8]) -> bool {
        let half = half_of(trace_id).unwrap_or(0);
        let mixed = (half ^ half >> 32).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32;
        mixed % self.of == self.number
    }
}

/// The span of a caller.
#[derive(Debug, Clone, Copy)]
struct Call {
    service: u32,
    /// Number of the peer plus one; 0 for none.
    peer: u32,
    nanos: i64,
    is_error: bool,
}

/// The span of a callee.
#[derive(Debug, Clone, Copy)]
struct Answer {
    own: Option<SpanKey>,
    parent: Option<SpanKey>,
    service: u32,
    /// As that of a call; of consumers only.
    peer: u32,
    nanos: i64,
    is_error: bool,
}

/// Names, each with a number.
#[derive(Debug, Clone)]
struct Numbered<T> {
    numbers: HashMap<T, u32>,
    names: Vec<T>,
}

impl<T> Default for Numbered<T> {
    fn default() -> Self {
        Numbered { numbers: HashMap::new(), names: Vec::new() }
    }
}

impl<T: Hash + Eq + Clone> Numbered<T> {
    fn number_of(&mut self, name: &T) -> u32 {
        if let Some(number) = self.numbers.get(name) {
            return *number;
        }
        let number = u32::try_from(self.names.len()).expect("a query's memory does not hold 2^32 names");
        self.names.push(name.clone());
        self.numbers.insert(name.clone(), number);
        number
    }
}

/// What one worker has seen.
#[derive(Debug, Default)]
struct Seen {
    share: Share,
    services: Numbered<Box<str>>,
    peers: Numbered<Peer>,
    calls: HashMap<SpanKey, Call>,
    answers: Vec<Answer>,
}

/// The memory of a call or an answer.
const SPAN_BYTES: u64 = 128;

/// The numbers of shares to try. Shares are read one after another; more are used when the spans of one do not fit into
/// memory.
const SHARES: [u64; 4] = [1, 4, 16, 64];

/// Finds who calls whom.
pub fn service_graph(
    snapshot: &Snapshot,
    request: &ServicesRequest,
    guard: &QueryGuard,
) -> Result<GraphAnswer, QueryError> {
    let mut answer = GraphAnswer::default();
    for of in SHARES {
        let work = std::mem::take(&mut answer.work);
        answer = in_shares(snapshot, request, of, guard)?;
        answer.work = answer.work.and(work);
        if answer.cut_short != Some(CutShort::Memory) {
            break;
        }
    }
    Ok(answer)
}

fn in_shares(
    snapshot: &Snapshot,
    request: &ServicesRequest,
    of: u64,
    guard: &QueryGuard,
) -> Result<GraphAnswer, QueryError> {
    let (mut graph, mut answer) = (Graph::default(), GraphAnswer::default());
    for number in 0..of {
        let make = || Ok(Seen { share: Share { number, of }, ..Seen::default() });
        let scan = scan_all(snapshot, &request.filter, request.range, guard, make)?;
        let is_stopped = matches!(scan.cut_short, Some(CutShort::Memory | CutShort::Deadline));
        answer.scanned = answer.scanned.max(scan.scanned);
        answer.cut_short = answer.cut_short.into_iter().chain(scan.cut_short).min();
        answer.work = answer.work.and(scan.work);
        // Calls whose answers were not read would get the wrong target, so they count only if there is nothing better.
        if number == 0 || !is_stopped {
            let mut all = Seen::default();
            scan.outputs.into_iter().for_each(|seen| all.absorb(seen));
            graph.add(&all);
        }
        if is_stopped {
            break;
        }
    }
    (answer.nodes, answer.edges) = graph.into_lists();
    Ok(answer)
}

/// What is known so far.
#[derive(Debug, Default)]
struct Graph {
    nodes: BTreeMap<(NodeKind, Box<str>), Requests>,
    edges: BTreeMap<(Box<str>, Box<str>), Requests>,
}

impl Seen {
    /// The spans of one worker are numbered anew; the first worker's stay as they are.
    fn absorb(&mut self, other: Seen) {
        if self.services.names.is_empty() {
            *self = other;
            return;
        }
        let services: Vec<u32> = other.services.names.iter().map(|name| self.services.number_of(name)).collect();
        let peers: Vec<u32> = other.peers.names.iter().map(|peer| self.peers.number_of(peer) + 1).collect();
        let peer = |number: u32| number.checked_sub(1).map_or(0, |number| peers[number as usize]);
        self.calls.extend(other.calls.into_iter().map(|(key, call)| {
            (key, Call { service: services[call.service as usize], peer: peer(call.peer), ..call })
        }));
        self.answers.extend(other.answers.into_iter().map(|answer| Answer {
            service: services[answer.service as usize],
            peer: peer(answer.peer),
            ..answer
        }));
    }

    /// The services of requests that others name as their parent.
    fn callers_without_calls(&self) -> HashMap<SpanKey, u32> {
        let parents = self.answers.iter().filter_map(|answer| answer.parent);
        let named: HashSet<SpanKey> = parents.filter(|key| !self.calls.contains_key(key)).collect();
        let callers = self.answers.iter().filter_map(|answer| Some((answer.own?, answer.service)));
        callers.filter(|(key, _)| named.contains(key)).collect()
    }

    fn peer_of(&self, number: u32) -> Option<&Peer> {
        self.peers.names.get(number.checked_sub(1)? as usize)
    }

    /// The number of what a span names, plus one; 0 for nothing.
    fn number_of_peer(&mut self, peer: Option<Peer>, held: &mut Held<'_>) -> Result<u32, Stop> {
        let Some(peer) = peer else { return Ok(0) };
        if !self.peers.numbers.contains_key(&peer) {
            held.take(SHOWN_BYTES + 2 * (ENTRY_BYTES + peer.name.len() as u64))?;
        }
        Ok(self.peers.number_of(&peer) + 1)
    }
}

impl Graph {
    fn add(&mut self, seen: &Seen) {
        let Graph { nodes, edges } = self;
        let service = |number: u32| (NodeKind::Service, seen.services.names[number as usize].clone());
        let mut answered: HashSet<SpanKey> = HashSet::new();
        let callers = seen.callers_without_calls();
        for answer in &seen.answers {
            let (kind, to) = service(answer.service);
            nodes.entry((kind, to.clone())).or_default().add(answer.nanos, answer.is_error);
            let call = answer.parent.and_then(|key| Some((key, seen.calls.get(&key)?)));
            let queue = seen.peer_of(call.map_or(answer.peer, |(_, call)| call.peer));
            match (queue.filter(|peer| peer.kind == PeerKind::Queue), call) {
                // The way to the queue is counted with the calls.
                (Some(queue), _) => {
                    nodes.entry((queue.kind.into(), queue.name.clone())).or_default();
                    edges.entry((queue.name.clone(), to)).or_default().add(answer.nanos, answer.is_error);
                }
                (None, Some((key, call))) => {
                    answered.insert(key);
                    let (_, from) = service(call.service);
                    if from != to {
                        edges.entry((from, to)).or_default().add(call.nanos, call.is_error);
                    }
                }
                (None, None) => {
                    let Some(from) = answer.parent.and_then(|key| callers.get(&key)) else { continue };
                    if *from != answer.service {
                        edges.entry((service(*from).1, to)).or_default().add(answer.nanos, answer.is_error);
                    }
                }
            }
        }
        for (key, call) in &seen.calls {
            let (kind, from) = service(call.service);
            // A service that only calls others is one all the same.
            nodes.entry((kind, from.clone())).or_default();
            let Some(peer) = seen.peer_of(call.peer).filter(|_| !answered.contains(key)) else { continue };
            nodes.entry((peer.kind.into(), peer.name.clone())).or_default().add(call.nanos, call.is_error);
            edges.entry((from, peer.name.clone())).or_default().add(call.nanos, call.is_error);
        }
    }

    fn into_lists(self) -> (Vec<Node>, Vec<Edge>) {
        let nodes = self.nodes.into_iter();
        let nodes = nodes.map(|((kind, name), requests)| Node { name, kind, figures: requests.figures() });
        let edges = self.edges.into_iter();
        let edges = edges.map(|((from, to), requests)| Edge { from, to, figures: requests.figures() });
        (nodes.collect(), edges.collect())
    }
}

fn key_of(trace_id: &[u8], span_id: &[u8]) -> Option<SpanKey> {
    let trace = half_of(trace_id)?;
    let span = u64::from_le_bytes(*span_id.first_chunk::<8>()?);
    (span != 0).then_some((trace, span))
}

/// Some systems have ids of 64 bits, and send zeros before them.
fn half_of(trace_id: &[u8]) -> Option<u64> {
    trace_id.last_chunk::<8>().map(|half| u64::from_le_bytes(*half))
}

impl ParallelAccumulator for Seen {
    type Output = Seen;

    fn finish(self) -> Seen {
        self
    }
}

impl Accumulator for Seen {
    fn touch(&self, columns: RecordColumns<'_>) {
        let batch = columns.batch();
        batch.stream_indexes();
        batch.rest();
        PeerColumns::of(batch);
        columns.trace_ids();
        columns.span_ids();
        if let Some(spans) = columns.spans() {
            spans.durations();
            spans.kinds();
            spans.statuses();
            spans.parent_span_ids();
        }
    }

    fn add(&mut self, matches: &Matches<'_>, held: &mut Held<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let columns = matches.columns();
        let Some(spans) = columns.spans() else { return Ok(()) };
        let batch = columns.batch();
        let peers = PeerColumns::of(batch);
        guard.spend(matches.count() * 64)?;
        for row in matches.rows() {
            let (kind, parent) = (spans.kind(row), spans.parent_span_ids().value(row));
            let is_request = kind.is_request() || parent.iter().all(|byte| *byte == 0);
            let trace_id = columns.trace_ids().value(row);
            if !(is_request || kind.is_call()) || !self.share.has(trace_id) {
                continue;
            }
            let stream = &batch.streams()[batch.stream_indexes()[row] as usize];
            let name: Box<str> = stream.service().unwrap_or(UNNAMED_SERVICE).into();
            if !self.services.numbers.contains_key(&name) {
                held.take(SHOWN_BYTES + 2 * (ENTRY_BYTES + name.len() as u64))?;
            }
            let service = self.services.number_of(&name);
            let (nanos, is_error) = (spans.durations()[row], spans.status(row) == SpanStatus::Error);
            held.take(SPAN_BYTES)?;
            let own = key_of(trace_id, columns.span_ids().value(row));
            let names_peer = kind.is_call() || kind == SpanKind::Consumer;
            let peer = self.number_of_peer(names_peer.then(|| peers.peer(row)).flatten(), held)?;
            if is_request {
                let peer = if kind == SpanKind::Consumer { peer } else { 0 };
                self.answers.push(Answer { own, parent: key_of(trace_id, parent), service, peer, nanos, is_error });
            }
            if let Some(key) = own.filter(|_| kind.is_call()) {
                self.calls.insert(key, Call { service, peer, nanos, is_error });
            }
        }
        Ok(())
    }
}
