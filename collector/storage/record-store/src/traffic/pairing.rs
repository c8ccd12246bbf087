//! Pairs children with their parents, within a piece of a part and across pieces.
//!
//! The children are indexed, and the parents pass by once. When a piece is summarized, the spans that may have a partner
//! elsewhere stay *open*: they are stored one by one, and a query pairs them. An open parent is already counted as
//! unanswered, so a query that finds no child for it has nothing to do.
//!
//! Start at [`ChildrenByParent::offer`].

use super::calls::{Calls, Link, OpenSpan, Reference, Relation, awaits_callee, is_gateway_call, read_open, write_open};
use super::class::{Classes, SpanClass};
use basics::TextHash;
use model::{PeerKind, ProxyRole, SpanKind};
use std::collections::{HashMap, HashSet};

/// The children of [`Calls`], by the key of their parent.
#[derive(Debug)]
pub struct ChildrenByParent<'a> {
    calls: &'a mut Calls,
    children: Vec<OpenSpan>,
    /// The last child of each parent, and for each child the one before.
    last: HashMap<u64, u32, TextHash>,
    before: Vec<u32>,
    is_paired: Vec<bool>,
}

const NO_CHILD: u32 = u32::MAX;

/// What became of a parent.
#[derive(Debug, Clone, Copy, Default)]
struct Outcome {
    is_answered: bool,
    /// A result failed, so a retry may follow.
    has_failed_callee: bool,
    /// It has a child of another service.
    is_linked: bool,
}

impl<'a> ChildrenByParent<'a> {
    /// Pairs the spans that were added one by one. Stored parents may follow.
    pub fn begin(calls: &'a mut Calls, classes: &Classes) -> ChildrenByParent<'a> {
        let mut pairing = ChildrenByParent::index(calls);
        for parent in std::mem::take(&mut pairing.calls.parents) {
            pairing.offer_new(parent, classes);
        }
        pairing
    }

    /// True when some child still lacks its parent.
    pub fn wants_parents(&self) -> bool {
        self.is_paired.contains(&false)
    }

    /// True when an inbound proxy may be the parent of such a child. Outbound proxies are its children too, but say nothing.
    pub fn wants_inbound_parents(&self, classes: &Classes) -> bool {
        let calls_directly =
            self.calls.links().any(|(link, _)| link.relation == Relation::Call && is_inbound(classes, link.parent));
        self.unpaired().any(|child| {
            let span_class = &classes[child.class];
            span_class.proxy.is_none()
                || (is_inbound(classes, child.class) && (span_class.kind.is_call() || calls_directly))
        })
    }

    /// Pairs the parents of a stored table; `None` for invalid bytes.
    pub fn offer_table(&mut self, table: &[u8], classes: &mut Classes) -> Option<()> {
        read_open(table, classes, |parent, was_answered, classes| {
            if self.offer(parent, was_answered, classes).is_answered
                && !was_answered
                && let Some(counted) = self.calls.links.get_mut(&Link::single(Relation::Unanswered, parent.class))
            {
                counted.remove(parent.nanos);
            }
        })
    }

    /// Pairs a parent that was counted with an earlier child.
    pub(super) fn offer_answered(&mut self, parent: OpenSpan, classes: &Classes) {
        self.offer(parent, true, classes);
    }

    /// Counts the children that have no parent.
    pub fn finish(self, classes: &Classes) {
        for (child, _) in self.children.iter().zip(&self.is_paired).filter(|(_, is_paired)| !**is_paired) {
            self.calls.count_without_parent(&classes[child.class], *child);
        }
    }

    /// The tables of a piece: links, open children, open parents, and open parents of inbound proxies.
    pub(super) fn summarize(mut calls: Calls, classes: &Classes) -> Option<[Vec<u8>; 4]> {
        let parents = std::mem::take(&mut calls.parents);
        let mut pairing = ChildrenByParent::index(&mut calls);
        let outcomes: Vec<Outcome> = parents.iter().map(|parent| pairing.offer_new(*parent, classes)).collect();
        let children = write_open(pairing.unpaired().map(|child| (*child, false)).collect(), classes);
        let has_call_spans = services_with_call_spans(&calls, classes);
        let mut open: [Vec<(OpenSpan, bool)>; 2] = Default::default();
        for (mut parent, outcome) in parents.into_iter().zip(outcomes) {
            let span_class = &classes[parent.class];
            let is_open = if awaits_callee(span_class) {
                !outcome.is_answered
                    || span_class.kind == SpanKind::Producer
                    || (outcome.has_failed_callee && span_class.proxy != Some(ProxyRole::Inbound))
            } else {
                // Its duration is not needed. A message may have any number of consumers.
                parent.nanos = 0;
                span_class.kind.is_call() || !(outcome.is_linked || has_call_spans[parent.class as usize])
            };
            if is_open {
                open[usize::from(span_class.proxy == Some(ProxyRole::Inbound))].push((parent, outcome.is_answered));
            }
        }
        let [parents, inbound] = open.map(|spans| write_open(spans, classes));
        Some([calls.encode_links(classes)?, children, parents, inbound])
    }

    fn index(calls: &'a mut Calls) -> ChildrenByParent<'a> {
        let children = std::mem::take(&mut calls.children);
        let mut last = HashMap::with_capacity_and_hasher(children.len(), TextHash::default());
        let before = children.iter().zip(0..).map(|(child, index)| last.insert(child.key, index).unwrap_or(NO_CHILD));
        let before = before.collect();
        ChildrenByParent { calls, is_paired: vec![false; children.len()], children, last, before }
    }

    fn unpaired(&self) -> impl Iterator<Item = &OpenSpan> {
        self.children.iter().zip(&self.is_paired).filter(|(_, is_paired)| !**is_paired).map(|(child, _)| child)
    }

    /// Pairs a parent that is not counted yet.
    fn offer_new(&mut self, parent: OpenSpan, classes: &Classes) -> Outcome {
        let outcome = self.offer(parent, false, classes);
        let span_class = &classes[parent.class];
        if !outcome.is_answered && awaits_callee(span_class) && span_class.uncounted.is_none() {
            self.calls.count(Link::single(Relation::Unanswered, parent.class), parent.nanos);
        }
        outcome
    }

    /// Counts the links of a parent with its children.
    #[inline]
    fn offer(&mut self, parent: OpenSpan, was_answered: bool, classes: &Classes) -> Outcome {
        let mut outcome = Outcome { is_answered: was_answered, ..Outcome::default() };
        let mut index = self.last.get(&parent.key).copied().unwrap_or(NO_CHILD);
        if self.is_paired.get(index as usize) == Some(&true) {
            // The parent was sent twice, and its children are counted already.
            return Outcome { is_answered: awaits_callee(&classes[parent.class]), ..outcome };
        }
        if classes[parent.class].proxy.is_some() {
            self.put_success_first(index, classes);
        }
        let mut answered_by: Option<&SpanClass> = None;
        while let Some(child) = self.children.get(index as usize).copied() {
            self.is_paired[index as usize] = true;
            let span_class = &classes[child.class];
            // A mirrored request is answered by another service, and is no retry.
            let is_repeat = outcome.is_answered && answered_by.is_none_or(|first| first.is_of_service_of(span_class));
            let is_callee = if is_message(&classes[parent.class], span_class) {
                self.link_message(parent, child, outcome, classes)
            } else if child.reference == Reference::Link {
                self.calls.count_without_parent(span_class, child);
                false
            } else {
                self.link(parent, child, is_repeat, classes)
            };
            if is_callee {
                outcome.is_answered = true;
                outcome.has_failed_callee |= span_class.is_error;
                answered_by = answered_by.or(Some(span_class));
            }
            outcome.is_linked |=
                child.reference != Reference::Link && !classes[parent.class].is_of_service_of(span_class);
            index = self.before[index as usize];
        }
        outcome
    }

    /// Lets a successful attempt answer a proxy in place of the failed one at `first`, whichever was read last. The proxy's own time is
    /// measured against that attempt.
    fn put_success_first(&mut self, first: u32, classes: &Classes) {
        let Some(failed) = self.children.get(first as usize).map(|child| &classes[child.class]) else { return };
        if !failed.is_error {
            return;
        }
        let mut index = self.before[first as usize];
        while let Some(child) = self.children.get(index as usize) {
            let attempt = &classes[child.class];
            if !attempt.is_error && attempt.is_of_service_of(failed) && attempt.proxy == failed.proxy {
                return self.children.swap(first as usize, index as usize);
            }
            index = self.before[index as usize];
        }
    }

    /// Counts a producer and one of its consumers. True when that answers the producer.
    fn link_message(&mut self, parent: OpenSpan, child: OpenSpan, so_far: Outcome, classes: &Classes) -> bool {
        let link = |relation| Link { relation, parent: parent.class, child: child.class };
        let names_queue = classes[child.class].has_peer(PeerKind::Queue);
        let is_callee = awaits_callee(&classes[parent.class]);
        let is_counted = names_queue && child.reference == Reference::ParentBesideLinks;
        self.calls.count(link(if is_counted { Relation::Delivered } else { Relation::Message }), child.nanos);
        if names_queue && is_callee && !so_far.is_answered {
            self.calls.count(link(Relation::Published), parent.nanos);
        }
        is_callee
    }

    /// Counts one pair. True when the child answers the parent.
    fn link(&mut self, parent: OpenSpan, child: OpenSpan, is_repeat: bool, classes: &Classes) -> bool {
        let above = &classes[parent.class];
        let below = &classes[child.class];
        let link = |relation| Link { relation, parent: parent.class, child: child.class };
        let calls = &mut *self.calls;
        if !above.kind.is_call() && below.kind == SpanKind::Consumer && below.has_peer(PeerKind::Queue) {
            calls.count_without_parent(below, child);
            return false;
        }
        let is_within = above.is_of_service_of(below);
        if is_gateway_call(below) && !(is_within && above.proxy == below.proxy) {
            calls.count_without_parent(below, child);
        }
        let is_callee = match above.proxy {
            // An application without spans passes the id of the inbound proxy on to its own calls.
            Some(ProxyRole::Inbound) => is_within && below.proxy != Some(ProxyRole::Outbound),
            Some(ProxyRole::Outbound | ProxyRole::Gateway) | None => awaits_callee(above),
        };
        match (is_within, is_callee, is_repeat) {
            (true, _, _) => {}
            (false, false, _) => calls.count(link(Relation::Call), child.nanos),
            (false, true, false) => calls.count(link(Relation::Call), parent.nanos),
            (false, true, true) => calls.count(link(Relation::Retry), child.nanos),
        }
        // Two spans of one proxy, for the request and for an attempt to pass it on, count as one.
        let is_one_proxy = is_within && above.proxy == below.proxy;
        if is_callee && !is_repeat && above.proxy.is_some() && !is_one_proxy {
            calls.count(link(Relation::Proxy), parent.nanos.max(0) - child.nanos.max(0));
        }
        is_callee
    }
}

/// Whether the spans of a class come from the inbound side of a proxy.
fn is_inbound(classes: &Classes, class: u32) -> bool {
    classes[class].proxy == Some(ProxyRole::Inbound)
}

/// True when a span receives a message that another one sent.
fn is_message(sender: &SpanClass, receiver: &SpanClass) -> bool {
    let names_queue = sender.kind.is_call() && sender.has_peer(PeerKind::Queue);
    (names_queue && receiver.is_request()) || (sender.kind, receiver.kind) == (SpanKind::Producer, SpanKind::Consumer)
}

/// For each class, whether its service reports its calls as spans. Callees then name these as their parents, so the
/// service's requests need not stay open.
fn services_with_call_spans(calls: &Calls, classes: &Classes) -> Vec<bool> {
    let all = || (0..).take(classes.len()).map(|class| &classes[class]);
    let mut services: HashSet<&str> = all().filter(|of| of.kind.is_call()).map(|of| &*of.service.name).collect();
    for (link, _) in calls.links() {
        if link.relation == Relation::Call && !awaits_callee(&classes[link.parent]) {
            services.remove(&*classes[link.parent].service.name);
        }
    }
    all().map(|of| services.contains(&*of.service.name)).collect()
}
