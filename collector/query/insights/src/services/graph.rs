//! Which service calls which, and what their proxies did.
//!
//! A call is the caller's span (client, producer); the span that serves it names it as its parent. A call that no span
//! serves goes to the service at its address or to the one that answered there before, or else to a database, a cache, a queue or an external server, according
//! to the caller's attributes. Messages go through their queue if either side names one, whether the consumer has its
//! producer as its parent or as a link. Calls within a service are not edges, so a service and
//! its sidecar are one node.
//!
//! Spans are paired by [`record_store::traffic`], and [`super::topics`] knows the queue-bridge. This file names the nodes and adds up
//! the links. Start at [`Graph::new`].

use super::topics::{Attribution, Topics, is_of_bridge};
use super::{ProxyStats, Requests, ServicesRequest, Stats};
use crate::OWN_SERVICE;
use crate::limits::ANSWERING_LOOKBACK;
use crate::traffic::{CountScope, Counts, Selection, count};
use basics::Timestamp;
use executor::{CutShort, QueryError, QueryGuard, Work};
use model::gateway::UPSTREAM_KEY;
use model::{Filter, PEER_KEYS, Peer, PeerKind, ProxyRefusal, ProxyRole, ServiceNames, TimeRange};
use record_store::Snapshot;
use record_store::traffic::{AdjustedCount, Durations, Relation, SpanClass, Total, Weight, WeightedDurations};
use std::collections::{BTreeMap, BTreeSet};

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
    /// The name in API responses.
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
    pub stats: Stats,
    /// What its proxy did, if it has one.
    pub proxy: Option<ProxyStats>,
}

/// Calls from one node to another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Edge {
    /// The name of the caller.
    pub from: Box<str>,
    /// The name of the callee.
    pub to: Box<str>,
    /// How the calls went, as the caller saw them. A call counts once, however often a proxy retried it.
    pub stats: Stats,
    /// What the proxies on the way did, if there are any.
    pub proxy: Option<ProxyStats>,
}

/// Calls and messages from one service to another, without the queues between them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Dependency {
    /// The caller or producer.
    pub from: Box<str>,
    /// The callee or consumer.
    pub to: Box<str>,
    /// How many calls and messages there were.
    pub calls: u64,
}

/// The graph.
#[derive(Debug, Default)]
pub struct GraphResult {
    /// By kind and name.
    pub nodes: Vec<Node>,
    /// By caller and callee.
    pub edges: Vec<Edge>,
    /// By caller and callee.
    pub dependencies: Vec<Dependency>,
    /// How many spans were looked at.
    pub scanned: u64,
    /// Why not all spans were read.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
}

/// Finds which service calls which.
pub fn service_graph(
    snapshot: &Snapshot,
    request: &ServicesRequest,
    guard: &QueryGuard,
) -> Result<GraphResult, QueryError> {
    let traffic = count(request.for_snapshot(snapshot), CountScope::Calls, guard)?;
    let names = traffic.names(request.for_snapshot(snapshot), guard);
    let mut graph = Graph::new(&traffic.counts, &names, ServicesByAddress::default());
    if request.range.start > Timestamp::MIN && graph.nodes.iter().any(|((kind, _), tally)| is_down(kind, tally)) {
        let range =
            TimeRange { start: request.range.start.saturating_sub(ANSWERING_LOOKBACK), end: request.range.start };
        let earlier = count(Selection { snapshot, filter: &Filter::All, range }, CountScope::Calls, guard)?;
        graph = Graph::new(&traffic.counts, &names, ServicesByAddress::default().with(&earlier.counts, &names));
    }
    let Graph { mut nodes, edges, queued: mut calls, topics, .. } = graph;
    // The queue-bridge's spans are shown as their topics. A node for Outrigger would only repeat the failures of the consumers.
    if !topics.is_empty() && !edges.keys().any(|(from, to)| &**from == OWN_SERVICE || &**to == OWN_SERVICE) {
        nodes.remove(&(NodeKind::Service, OWN_SERVICE.into()));
    }
    let is_service = |name: &str| nodes.contains_key(&(NodeKind::Service, name.into()));
    for (pair, tally) in &edges {
        let (from, to) = pair;
        if is_service(from) && is_service(to) {
            *calls.entry(pair.clone()).or_default() += tally.requests.durations.count();
        }
    }
    let dependencies =
        calls.into_iter().map(|((from, to), calls)| Dependency { from, to, calls: calls.rounded() }).collect();
    let nodes = nodes.into_iter().map(|((kind, name), tally)| {
        let (stats, proxy) = tally.stats();
        Node { name, kind, stats, proxy }
    });
    let edges = edges.into_iter().map(|((from, to), tally)| {
        let (stats, proxy) = tally.stats();
        Edge { from, to, stats, proxy }
    });
    let scanned = traffic.scanned;
    let cut_short = traffic.cut_short;
    let work = traffic.work;
    Ok(GraphResult { nodes: nodes.collect(), edges: edges.collect(), dependencies, scanned, cut_short, work })
}

/// Whether the node is external and most calls to it fail.
///
/// A service that has been down for the whole range looks like an outside server that fails.
fn is_down(kind: &NodeKind, tally: &Tally) -> bool {
    let stats = tally.requests.stats();
    *kind == NodeKind::External && stats.errors * 2 > stats.requests
}

/// The name of a model provider is no address: its SDK also calls self-hosted servers.
fn is_named_by_provider(call: &SpanClass) -> bool {
    PEER_KEYS.into_iter().any(|key| Peer::is_provider_key(key) && call.attribute(key).is_some())
}

type NodeKey = (NodeKind, Box<str>);

/// The service that answers at each address; `None` where several do, as behind a gateway.
#[derive(Debug, Default)]
pub struct ServicesByAddress(BTreeMap<Box<str>, Option<Box<str>>>);

impl ServicesByAddress {
    /// Learns from the calls that were answered.
    pub fn with(mut self, counts: &Counts, names: &ServiceNames) -> ServicesByAddress {
        for (link, _) in counts.calls.links().filter(|(link, _)| link.relation == Relation::Call) {
            let call = &counts.classes()[link.parent];
            let result = &counts.classes()[link.child];
            if let Some((NodeKind::External, address)) = call_target(names, call)
                && call.kind.is_call()
                && !is_named_by_provider(call)
            {
                let service = names.label(&result.service);
                self.0.entry(address).or_insert_with(|| Some(service.clone())).take_if(|known| *known != service);
            }
        }
        self
    }

    /// Like [`call_target`], with the services that were learned.
    pub fn target(&self, names: &ServiceNames, call: &SpanClass) -> Option<NodeKey> {
        let (kind, name) = call_target(names, call)?;
        let service = self
            .0
            .get(&name)
            .cloned()
            .flatten()
            .filter(|service| kind == NodeKind::External && *service != names.label(&call.service));
        Some(service.map_or((kind, name), |service| (NodeKind::Service, service)))
    }
}

/// The counts of nodes and edges.
pub(super) struct Graph<'a> {
    names: &'a ServiceNames,
    answering: ServicesByAddress,
    topics: Topics<'a>,
    /// Services whose SDK states no namespace although its name needs one. Only their sidecars tell their requests apart.
    counted_by_sidecar: BTreeSet<Box<str>>,
    pub(super) nodes: BTreeMap<NodeKey, Tally>,
    edges: BTreeMap<(Box<str>, Box<str>), Tally>,
    /// The messages that went through a queue, by producer and consumer.
    queued: BTreeMap<(Box<str>, Box<str>), AdjustedCount>,
}

/// The durations of some spans, and how many spans each stands for.
#[derive(Clone, Copy)]
struct SampledDurations<'a> {
    durations: &'a Durations,
    weight: Weight,
}

impl SampledDurations<'_> {
    fn count(self) -> AdjustedCount {
        self.weight.times(self.durations.count())
    }

    fn add_to(self, requests: &mut Requests, are_errors: bool) {
        requests.absorb_weighted(self.durations, self.weight, are_errors);
    }
}

/// A pair is seen as often as its rarer span is. But a call that names its target is counted without its result too.
fn call_weight(relation: Relation, parent: &SpanClass, child: &SpanClass) -> Weight {
    let names_target = parent.peer.is_some() || parent.proxy.is_some();
    if relation == Relation::Call && names_target { parent.weight } else { parent.weight.max(child.weight) }
}

fn calls_redis(call: &SpanClass) -> bool {
    call.peer.as_ref().is_some_and(|peer| peer.kind == PeerKind::Cache && !peer.name.starts_with("memcached"))
}

/// Whether the cache-proxy reported a command outside any trace. Its spans within a trace are of HTTP clients, which name no cache.
fn is_cache_proxy_span(call: &SpanClass) -> bool {
    &*call.service.name == OWN_SERVICE && call.is_root && calls_redis(call)
}

/// The counts of a node or an edge.
#[derive(Debug, Default)]
pub(super) struct Tally {
    requests: Requests,
    /// Attempts that a proxy reported as repeated. Each follows a failed attempt, which then was not the call's outcome.
    repeated_attempts: AdjustedCount,
    proxy: Option<ProxyTally>,
    /// All spans of a service, and when the last one began.
    pub(super) spans: AdjustedCount,
    pub(super) last: Option<i64>,
    /// The service itself, and not only its sidecar, reports spans.
    has_own_spans: bool,
}

#[derive(Debug, Default)]
struct ProxyTally {
    requests: AdjustedCount,
    retries: AdjustedCount,
    refused: BTreeMap<ProxyRefusal, AdjustedCount>,
    time: WeightedDurations,
}

impl<'a> Graph<'a> {
    /// `answering` is what is known from another time.
    pub(super) fn new(counts: &Counts, names: &'a ServiceNames, answering: ServicesByAddress) -> Graph<'a> {
        let classes = counts.classes();
        let passed_on = counts.calls.links().filter(|(link, _)| link.relation == Relation::Proxy);
        let passed_on = passed_on.map(|(link, _)| (&classes[link.parent], &classes[link.child]));
        let labels = passed_on
            .filter(|(proxy, _)| proxy.proxy == Some(ProxyRole::Inbound))
            .map(|(proxy, service)| (names.label(&proxy.service), names.label(&service.service)));
        let counted_by_sidecar = labels.filter(|(proxy, service)| proxy != service).map(|(proxy, _)| proxy).collect();
        let mut graph = Graph {
            names,
            answering: answering.with(counts, names),
            topics: Topics::new(counts, names),
            counted_by_sidecar,
            nodes: BTreeMap::new(),
            edges: BTreeMap::new(),
            queued: BTreeMap::new(),
        };
        for (class, total) in counts.totals.iter() {
            graph.add_spans(&classes[class], total);
            graph.add_consumed(&classes[class], total);
        }
        // The cache-proxy samples the commands that instrumented clients report too. Both together would show one cache as two.
        let mut callers = counts.calls.links().map(|(link, _)| &classes[link.parent]);
        let has_cache_clients = callers.any(|call| calls_redis(call) && &*call.service.name != OWN_SERVICE);
        for (link, durations) in counts.calls.links() {
            let parent = &classes[link.parent];
            let child = &classes[link.child];
            let durations = SampledDurations { durations, weight: call_weight(link.relation, parent, child) };
            let is_own = &*child.service.name == OWN_SERVICE;
            match link.relation {
                _ if parent.is_logged() => {}
                Relation::Unanswered if has_cache_clients && is_cache_proxy_span(parent) => {}
                Relation::Unanswered if is_of_bridge(parent) => graph.add_publish(parent, durations),
                Relation::Unanswered => graph.add_unanswered(parent, durations),
                Relation::Call if is_of_bridge(parent) => graph.add_message(parent, child, durations),
                _ if is_of_bridge(child) => {}
                // The deliveries of a message have the same parent as its request, and make that look like a retry.
                Relation::Retry if is_own && parent.proxy.is_none() => graph.add_own_call(parent, child, durations),
                Relation::Call if is_own => graph.add_own_call(parent, child, durations),
                Relation::Call | Relation::Retry | Relation::Message if graph.topics.consumed_by(child).is_some() => {
                    graph.add_queued(parent, child, durations.count());
                }
                Relation::Call => graph.add_call(parent, child, durations),
                Relation::Retry => graph.add_retry(parent, child, durations.count()),
                Relation::Message => graph.add_message(parent, child, durations),
                Relation::Published => graph.add_published(parent, child, durations),
                Relation::Delivered => graph.add_queued(parent, child, durations.count()),
                Relation::Entry => graph.add_request_of_proxy(child, durations),
                Relation::Proxy => graph.add_time_in_proxy(parent, child, durations),
            }
        }
        graph
    }

    fn add_spans(&mut self, class: &SpanClass, total: &Total) {
        let is_counted = class.is_inbound_request() && self.counted_by_sidecar.contains(&self.label(class));
        let node = self.service(class);
        let spans = class.weight.times(total.spans);
        node.spans += spans;
        node.last = node.last.max(Some(total.last));
        node.has_own_spans |= is_counted || matches!(class.proxy, None | Some(ProxyRole::Gateway));
        if is_counted || class.is_request() {
            node.requests.absorb_weighted(&total.durations, class.weight, class.is_error);
        }
        if class.proxy.is_none() || class.is_logged() {
            return;
        }
        let proxy = node.proxy();
        proxy.requests += if class.is_request() { spans } else { AdjustedCount(0) };
        proxy.retries += if class.facts.is_retry { spans } else { AdjustedCount(0) };
        proxy.refuse(class, spans);
        if class.facts.refusal.is_some()
            && let Some(target) = self.answering.target(self.names, class)
        {
            self.edge(self.label(class), target).proxy().refuse(class, spans);
        }
    }

    /// Counts the spans of a consumer whose messages were published over the queue-bridge's HTTP API.
    fn add_consumed(&mut self, class: &SpanClass, total: &Total) {
        let Some(topic) = self.topics.consumed_by(class).map(Box::<str>::from) else { return };
        self.nodes.entry((NodeKind::Queue, topic.clone())).or_default();
        let edge = self.edge(topic, (NodeKind::Service, self.label(class)));
        edge.requests.absorb_weighted(&total.durations, class.weight, class.is_error);
    }

    /// Counts the queue-bridge's spans for the publishes to a topic.
    fn add_publish(&mut self, publish: &SpanClass, durations: SampledDurations<'_>) {
        let Some(topic) = &publish.peer else { return };
        match self.topics.publisher(&topic.name) {
            Attribution::Node(service) => self.add_to_queue(service.into(), topic.name.clone(), publish, durations),
            Attribution::Counted => {}
            Attribution::Unknown => self.add_unanswered(publish, durations),
        }
    }

    /// Counts calls that Outrigger has answered.
    fn add_own_call(&mut self, call: &SpanClass, result: &SpanClass, durations: SampledDurations<'_>) {
        match self.topics.target(call) {
            Attribution::Node(topic) => self.add_to_queue(self.label(call), topic.into(), call, durations),
            Attribution::Counted => {}
            Attribution::Unknown => self.add_call(call, result, durations),
        }
    }

    fn add_to_queue(&mut self, from: Box<str>, queue: Box<str>, call: &SpanClass, durations: SampledDurations<'_>) {
        let queue = (NodeKind::Queue, queue);
        self.nodes.entry(queue.clone()).or_default().add_call(call, durations);
        self.edge(from, queue).add_call(call, durations);
    }

    fn add_unanswered(&mut self, call: &SpanClass, durations: SampledDurations<'_>) {
        if call.proxy == Some(ProxyRole::Inbound) {
            return self.add_request_of_proxy(call, durations);
        }
        self.add_outbound(call, durations.count());
        let Some(mut target) = self.answering.target(self.names, call) else { return };
        if let (NodeKind::Queue, Some(queue)) = (target.0, &call.peer) {
            target.1 = self.topics.node_name(queue);
        }
        if target.0 != NodeKind::Service {
            self.nodes.entry(target.clone()).or_default().add_call(call, durations);
        }
        self.edge(self.label(call), target).add_call(call, durations);
    }

    fn add_call(&mut self, call: &SpanClass, result: &SpanClass, durations: SampledDurations<'_>) {
        self.add_outbound(call, durations.count());
        let Some(edge) = self.edge_between(call, result) else { return };
        // Without a span for the call, the result tells how it went.
        let is_call_span = call.kind.is_call() || call.proxy.is_some();
        let tells_outcome = is_call_span && call.proxy != Some(ProxyRole::Inbound);
        edge.add_call(if tells_outcome && !(call.is_not_found && result.is_error) { call } else { result }, durations);
        if result.proxy == Some(ProxyRole::Inbound) {
            edge.proxy().refuse(result, durations.count());
        }
    }

    fn add_retry(&mut self, call: &SpanClass, result: &SpanClass, count: AdjustedCount) {
        if call.proxy.is_some() {
            self.service(call).proxy().retries += count;
        }
        let has_proxy = call.proxy.is_some() || result.proxy.is_some();
        if let Some(edge) = self.edge_between(call, result)
            && has_proxy
        {
            edge.proxy().retries += count;
            if result.proxy == Some(ProxyRole::Inbound) {
                edge.proxy().refuse(result, count);
            }
        }
    }

    fn add_message(&mut self, producer: &SpanClass, consumer: &SpanClass, durations: SampledDurations<'_>) {
        let names_queue = [producer, consumer].into_iter().find(|span| span.has_peer(PeerKind::Queue));
        let edge = match names_queue.and_then(|span| span.peer.as_ref()) {
            Some(queue) => {
                self.add_queued(producer, consumer, durations.count());
                let queue = self.topics.node_name(queue);
                self.nodes.entry((NodeKind::Queue, queue.clone())).or_default();
                Some(self.edge(queue, (NodeKind::Service, self.label(consumer))))
            }
            None => self.edge_between(producer, consumer),
        };
        if let Some(edge) = edge {
            durations.add_to(&mut edge.requests, consumer.is_error);
        }
    }

    fn add_published(&mut self, producer: &SpanClass, consumer: &SpanClass, durations: SampledDurations<'_>) {
        let Some(queue) = &consumer.peer else { return };
        self.add_to_queue(self.label(producer), self.topics.node_name(queue), producer, durations);
    }

    fn add_queued(&mut self, producer: &SpanClass, consumer: &SpanClass, count: AdjustedCount) {
        if let Some(pair) = self.labels_across(producer, consumer)
            && !is_of_bridge(producer)
        {
            *self.queued.entry(pair).or_default() += count;
        }
    }

    /// Counts requests that only a proxy reported.
    fn add_request_of_proxy(&mut self, span: &SpanClass, durations: SampledDurations<'_>) {
        if !span.facts.is_retry {
            let is_counted = self.counted_by_sidecar.contains(&self.label(span));
            let node = self.service(span);
            if !is_counted {
                durations.add_to(&mut node.requests, span.is_error);
            }
            node.proxy().requests += durations.count();
        }
    }

    fn add_outbound(&mut self, call: &SpanClass, count: AdjustedCount) {
        if call.proxy == Some(ProxyRole::Outbound) && !call.facts.is_retry {
            self.service(call).proxy().requests += count;
        }
    }

    fn add_time_in_proxy(&mut self, proxy: &SpanClass, result: &SpanClass, durations: SampledDurations<'_>) {
        let of_node = self.service(proxy).proxy();
        of_node.time.for_weight(durations.weight).absorb(durations.durations);
        if proxy.proxy == Some(ProxyRole::Inbound) && !proxy.facts.is_retry {
            of_node.requests += durations.count();
        }
        if let Some(edge) = self.edge_between(proxy, result) {
            edge.proxy().time.for_weight(durations.weight).absorb(durations.durations);
        }
    }

    fn label(&self, class: &SpanClass) -> Box<str> {
        self.names.label(&class.service)
    }

    fn service(&mut self, class: &SpanClass) -> &mut Tally {
        self.nodes.entry((NodeKind::Service, self.label(class))).or_default()
    }

    fn edge(&mut self, from: Box<str>, to: NodeKey) -> &mut Tally {
        self.nodes.entry(to.clone()).or_default();
        self.edges.entry((from, to.1)).or_default()
    }

    /// `None` within a service.
    fn edge_between(&mut self, from: &SpanClass, to: &SpanClass) -> Option<&mut Tally> {
        self.labels_across(from, to).map(|(from, to)| self.edge(from, (NodeKind::Service, to)))
    }

    /// `None` within a service.
    fn labels_across(&self, from: &SpanClass, to: &SpanClass) -> Option<(Box<str>, Box<str>)> {
        let is_within = from.service.may_be(&to.service);
        let from = self.label(from);
        let to = self.label(to);
        (!is_within && from != to).then_some((from, to))
    }
}

/// The node that a call names as its target, unless that is the caller itself.
pub fn call_target(names: &ServiceNames, call: &SpanClass) -> Option<NodeKey> {
    let (kind, name) = match (call.proxy, &call.peer) {
        (Some(ProxyRole::Inbound), _) | (None, None) => return None,
        (Some(ProxyRole::Outbound | ProxyRole::Gateway), peer) => {
            // A request that has no route names any host that its client made up.
            let host = call.facts.upstream.as_ref().or(peer.as_ref().map(|peer| &peer.name));
            // Envoy names a cluster for each request that it does not answer itself.
            let is_direct = call.outcome.is_some()
                && call.attribute("response_flags").is_some()
                && call.attribute(UPSTREAM_KEY).is_none();
            if is_direct || call.facts.refusal == Some(ProxyRefusal::NoRoute) {
                return None;
            }
            (PeerKind::External, host?)
        }
        (None, Some(peer)) => (peer.kind, &peer.name),
    };
    match names.at_address(name, &call.service) {
        Some(service) if kind == PeerKind::External => {
            (service != names.label(&call.service)).then_some((NodeKind::Service, service))
        }
        _ => Some((kind.into(), name.clone())),
    }
}

impl Tally {
    fn proxy(&mut self) -> &mut ProxyTally {
        self.proxy.get_or_insert_default()
    }

    fn add_call(&mut self, call: &SpanClass, durations: SampledDurations<'_>) {
        let count = durations.count();
        let is_error = call.is_error && !call.is_not_found;
        if call.facts.is_retry {
            self.repeated_attempts += count;
            self.requests.errors += if is_error { count } else { AdjustedCount(0) };
            self.proxy().retries += count;
        } else {
            durations.add_to(&mut self.requests, is_error);
        }
        if call.proxy.is_some() && !call.facts.is_retry {
            self.proxy().requests += count;
        }
    }

    pub(super) fn stats(&self) -> (Stats, Option<ProxyStats>) {
        let stats = self.requests.stats();
        let errors = stats.errors.saturating_sub(self.repeated_attempts.rounded()).min(stats.requests);
        let proxy = self.proxy.as_ref().map(|proxy| {
            let [p50_nanos, p95_nanos] = proxy.time.percentiles([50, 95]);
            ProxyStats {
                // Where only the callee has a sidecar, the caller's spans count the calls that pass it.
                requests: if proxy.requests.0 == 0 { stats.requests } else { proxy.requests.rounded() },
                retries: proxy.retries.rounded(),
                refused: proxy.refused.iter().map(|(reason, count)| (*reason, count.rounded())).collect(),
                p50_nanos,
                p95_nanos,
                is_only_source: self.spans.0 > 0 && !self.has_own_spans,
            }
        });
        (Stats { errors, ..stats }, proxy)
    }
}

impl ProxyTally {
    fn refuse(&mut self, class: &SpanClass, count: AdjustedCount) {
        if let Some(reason) = class.facts.refusal {
            *self.refused.entry(reason).or_default() += count;
        }
    }
}
