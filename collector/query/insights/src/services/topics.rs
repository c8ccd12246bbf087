//! Finds the publishers and consumers of the queue-bridge's topics, so that the graph leads through a topic and not through Outrigger.
//!
//! A client of SQS names its queue, as in `aws_sqs/orders.billing`. A client of the HTTP API names none. But the bridge's span for a
//! delivery has the publisher's request as its parent, and so has the consumer's span.
//!
//! Always true: a call or a consumer that could belong to several topics is attributed to none.
//!
//! Start at [`Topics::new`].

use crate::OWN_SERVICE;
use crate::traffic::Counts;
use model::{Peer, PeerKind, ServiceNames, SpanKind};
use record_store::traffic::{Relation, SpanClass};
use std::collections::{BTreeMap, BTreeSet};

/// What the name of a topic's node begins with.
const NODE_PREFIX: &str = "outrigger/";
/// The spellings of SQS in `messaging.system`.
const SQS_SYSTEMS: [&str; 3] = ["aws_sqs", "aws.sqs", "AmazonSQS"];

/// The spans of one service that have one peer.
type Party = (Box<str>, Option<Peer>);

/// The topics, by the names of their nodes.
pub(super) struct Topics<'a> {
    names: &'a ServiceNames,
    /// The publishers of each topic that the bridge has a span for.
    publishers: BTreeMap<Box<str>, BTreeSet<Party>>,
    /// The topics of each publisher that uses the HTTP API.
    published: BTreeMap<Party, BTreeSet<Box<str>>>,
    /// The topic of each consumer of such a publisher; `None` if that is uncertain.
    consumed: BTreeMap<Party, Option<Box<str>>>,
}

/// Where the edge of some spans of a publish leads, or begins.
pub(super) enum Attribution<'t> {
    /// At this node.
    Node(&'t str),
    /// Other spans already make the edge.
    Counted,
    /// At Outrigger itself.
    Unknown,
}

/// Whether the bridge has reported the span for a topic: a publish, or a delivery.
pub(super) fn is_of_bridge(span: &SpanClass) -> bool {
    &*span.service.name == OWN_SERVICE && span.has_peer(PeerKind::Queue)
}

impl<'a> Topics<'a> {
    pub(super) fn new(counts: &Counts, names: &'a ServiceNames) -> Topics<'a> {
        let classes = counts.classes();
        let mut topics =
            Topics { names, publishers: BTreeMap::new(), published: BTreeMap::new(), consumed: BTreeMap::new() };
        let links =
            || counts.calls.links().map(|(link, _)| (link.relation, &classes[link.parent], &classes[link.child]));
        for (_, _, child) in links().filter(|(_, _, child)| is_of_bridge(child)) {
            topics.publishers.extend(child.peer.iter().map(|peer| (peer.name.clone(), BTreeSet::new())));
        }
        if topics.publishers.is_empty() {
            return topics;
        }
        for (_, parent, child) in links() {
            topics.add_publisher(parent, child);
        }
        for (relation, parent, child) in links() {
            topics.add_consumer(relation, parent, child);
        }
        topics
    }

    /// Whether the bridge has reported no delivery.
    pub(super) fn is_empty(&self) -> bool {
        self.publishers.is_empty()
    }

    fn party(&self, span: &SpanClass) -> Party {
        (self.names.label(&span.service), span.peer.clone())
    }

    fn add_publisher(&mut self, parent: &SpanClass, child: &SpanClass) {
        if !parent.kind.is_call() || is_of_bridge(parent) {
            return;
        }
        let names_queue = parent.has_peer(PeerKind::Queue);
        let topic = match (&parent.peer, &child.peer) {
            (Some(queue), _) if names_queue && parent.kind == SpanKind::Producer => self.node_name(queue),
            (_, Some(topic)) if is_of_bridge(child) => topic.name.clone(),
            _ => return,
        };
        let party = self.party(parent);
        let Some(publishers) = self.publishers.get_mut(&topic) else { return };
        publishers.insert(party.clone());
        if !names_queue {
            self.published.entry(party).or_default().insert(topic);
        }
    }

    fn add_consumer(&mut self, relation: Relation, parent: &SpanClass, child: &SpanClass) {
        if child.kind != SpanKind::Consumer || is_of_bridge(child) {
            return;
        }
        let named = child.peer.as_ref().filter(|peer| peer.kind == PeerKind::Queue).map(|peer| self.node_name(peer));
        let topic = match (self.published.get(&self.party(parent)), named) {
            (Some(topics), Some(named)) => topics.get(&named).cloned(),
            (Some(topics), None) => only(topics).cloned(),
            // Another source of messages makes it uncertain, unless the consumer names its queue itself.
            (None, None) if relation != Relation::Unanswered => None,
            (None, _) => return,
        };
        let party = self.party(child);
        self.consumed.entry(party).or_insert_with(|| topic.clone()).take_if(|known| Some(&*known) != topic.as_ref());
    }

    /// The node of a queue: `outrigger/orders` for `aws_sqs/orders.billing.fifo`, if the bridge has that topic.
    pub(super) fn node_name(&self, queue: &Peer) -> Box<str> {
        let name = queue.name.split_once('/').filter(|(system, _)| SQS_SYSTEMS.contains(system));
        let Some((_, name)) = name else { return queue.name.clone() };
        let name = name.strip_suffix(".fifo").unwrap_or(name);
        let topic = name.rsplit_once('.').map_or(name, |(topic, _)| topic);
        let node: Box<str> = format!("{NODE_PREFIX}{topic}").into();
        if self.publishers.contains_key(&node) { node } else { queue.name.clone() }
    }

    /// The topic that all spans of a consumer are for. Its links have the durations of the publisher's requests, and so are not used.
    pub(super) fn consumed_by(&self, span: &SpanClass) -> Option<&str> {
        if self.consumed.is_empty() || span.kind != SpanKind::Consumer {
            return None;
        }
        self.consumed.get(&self.party(span))?.as_deref()
    }

    /// The service that has made the publishes which the bridge reports for a topic.
    pub(super) fn publisher(&self, topic: &str) -> Attribution<'_> {
        let Some(publishers) = self.publishers.get(topic) else { return Attribution::Unknown };
        match only(publishers) {
            Some(party) if self.published.contains_key(party) => Attribution::Node(&party.0),
            _ if !publishers.is_empty() && self.are_told_apart(publishers) => Attribution::Counted,
            _ => Attribution::Unknown,
        }
    }

    /// The topic that a call to Outrigger is for.
    pub(super) fn target(&self, call: &SpanClass) -> Attribution<'_> {
        let Some(topics) = self.published.get(&self.party(call)) else { return Attribution::Unknown };
        if topics.iter().all(|topic| self.publishers[topic].len() == 1) {
            return Attribution::Counted;
        }
        match only(topics) {
            Some(topic) if self.are_told_apart(&self.publishers[topic]) => Attribution::Node(topic),
            _ => Attribution::Unknown,
        }
    }

    /// Whether the spans of each of these publishers are all for one topic.
    fn are_told_apart(&self, publishers: &BTreeSet<Party>) -> bool {
        publishers.iter().all(|party| self.published.get(party).is_none_or(|topics| topics.len() == 1))
    }
}

fn only<T: Ord>(all: &BTreeSet<T>) -> Option<&T> {
    if all.len() == 1 { all.first() } else { None }
}
