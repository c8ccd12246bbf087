//! Links between the spans of callers and callees, counted by their classes.
//!
//! Every link follows from one span and its parent, or a consumer and a span that it links to. No rule needs a longer chain. A request
//! that passes an application,
//! its sidecar, the callee's sidecar and the callee makes three pairs, and only the middle one joins two services.
//!
//! This file collects the spans that may be parents or children. [`ChildrenByParent`](super::Pairing) pairs them.

use super::ClassifiedRow;
use super::class::{Classes, SpanClass};
use super::classifier::ClassColumns;
use super::durations::Durations;
use crate::columns::{AddedColumn, RecordColumns};
use basics::TextHash;
use engine::{TableReader, TableWriter};
use model::{AddedAttribute, PeerKind, ProxyRole, SpanId, SpanKind, TraceId, Value};
use std::collections::HashMap;
use std::hash::{Hash, Hasher};

/// How the two classes of a [`Link`] are related, and whose durations it counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Relation {
    /// A call, or the span of a proxy, that no span answers. Both classes are its own.
    Unanswered,
    /// A call that another service answers, with the caller's duration. Some gateways have no span for their calls; it is
    /// then their request, with the callee's duration.
    Call,
    /// A further answer to a call, with its own duration.
    Retry,
    /// A message, with the duration of its consumer. The first class is its producer's, or the consumer's own when no
    /// producer was found.
    Message,
    /// A gateway's call that is also its request, because the gateway has no other span for it. Both classes are its own.
    Entry,
    /// A proxy's span and its result. The duration is their difference: the time in the proxy.
    Proxy,
    /// A message whose queue only its consumer names, with the producer's duration. It counts once for all its consumers.
    Published,
    /// A producer and its consumer, where another link already counts the message from its queue.
    Delivered,
}

/// A relation is stored as its index here.
const RELATIONS: [Relation; 8] = [
    Relation::Unanswered,
    Relation::Call,
    Relation::Retry,
    Relation::Message,
    Relation::Entry,
    Relation::Proxy,
    Relation::Published,
    Relation::Delivered,
];

/// Related spans of two classes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Link {
    /// How they are related.
    pub relation: Relation,
    /// The class of the parents.
    pub parent: u32,
    /// The class of the children.
    pub child: u32,
}

/// Hashes all fields at once, because a link is looked up for every pair of spans.
impl Hash for Link {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u128(u128::from(self.parent) << 64 | u128::from(self.child) << 32 | self.relation as u128);
    }
}

impl Link {
    pub(super) fn single(relation: Relation, class: u32) -> Link {
        Link { relation, parent: class, child: class }
    }
}

/// A share of all pairs. A query that lacks the memory for all of them takes one share after another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Share {
    /// Its number, from 0. Spans that need no pairing belong to the first.
    pub number: u64,
    /// How many there are: a power of two.
    pub of: u64,
}

impl Share {
    /// All pairs.
    pub const ALL: Share = Share { number: 0, of: 1 };

    #[inline]
    pub(super) fn has(self, key: u64) -> bool {
        key & (self.of - 1) == self.number
    }
}

/// A span that waits to be paired.
#[derive(Debug, Clone, Copy)]
pub(super) struct OpenSpan {
    /// For a parent its own key, for a child that of its parent.
    pub(super) key: u64,
    pub(super) nanos: i64,
    pub(super) class: u32,
    pub(super) reference: Reference,
}

/// How a child names the span with its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reference {
    /// As its parent. Parents themselves have this value too.
    Parent,
    /// By a link of a consumer. Each link is a message.
    Link,
    /// As the parent of a consumer whose links name other spans.
    ParentBesideLinks,
}

/// A reference is stored as its index here.
const REFERENCES: [Reference; 3] = [Reference::Parent, Reference::Link, Reference::ParentBesideLinks];

/// The links so far, and the spans that are not paired yet.
#[derive(Debug)]
pub struct Calls {
    pub(super) share: Share,
    pub(super) links: HashMap<Link, Durations, TextHash>,
    pub(super) parents: Vec<OpenSpan>,
    pub(super) children: Vec<OpenSpan>,
    link_bytes: u64,
    /// If set, it gets each link with its duration, and nothing is counted.
    pub(super) traced: Option<Vec<(Link, i64)>>,
}

/// The memory of a link without its buckets.
const LINK_BYTES: u64 = 2 * size_of::<(Link, Durations)>() as u64;
/// Each stored link repeats the keys of its two classes. This is enough for some 20,000 links.
const LINK_KEYS_BYTES_MAX: usize = 4 << 20;
/// What pairing adds to the memory of a child.
const PAIRED_CHILD_BYTES: usize = 40;

/// The columns that [`Calls::add`] needs beyond those of the classifier. All are in memory.
#[derive(Debug)]
pub struct CallColumns<'a> {
    pub(super) trace_ids: &'a [[u8; 16]],
    span_ids: &'a [[u8; 8]],
    links: AddedColumn<'a>,
}

impl<'a> CallColumns<'a> {
    /// Reads the columns; `None` for a batch of log records.
    pub fn read(columns: RecordColumns<'a>) -> Option<CallColumns<'a>> {
        let spans = columns.spans()?;
        Some(CallColumns {
            trace_ids: columns.trace_ids().value_data().as_chunks().0,
            span_ids: columns.span_ids().value_data().as_chunks().0,
            links: spans.added(AddedAttribute::Links),
        })
    }
}

impl Calls {
    /// Collects the spans of a share.
    pub fn new(share: Share) -> Calls {
        Calls {
            share,
            links: HashMap::default(),
            parents: Vec::new(),
            children: Vec::new(),
            link_bytes: 0,
            traced: None,
        }
    }

    /// Adds spans.
    pub fn add(
        &mut self,
        columns: &ClassColumns<'_>,
        ids: &CallColumns<'_>,
        classes: &Classes,
        rows: &[ClassifiedRow],
    ) {
        let ClassColumns { durations, parent_ids, .. } = *columns;
        let CallColumns { trace_ids, span_ids, links } = ids;
        let is_first_share = self.share.number == 0;
        for (row, class) in rows.iter().copied() {
            let span_class = &classes[class];
            let nanos = durations[row];
            let trace_id = &trace_ids[row];
            let own = if may_be_parent(span_class) { pairing_key(trace_id, &span_ids[row]) } else { None };
            if let Some(key) = own.filter(|key| self.share.has(*key)) {
                self.parents.push(OpenSpan { key, nanos, class, reference: Reference::Parent });
            }
            let is_call = (span_class.kind.is_call() && span_class.uncounted.is_none()) || span_class.proxy.is_some();
            if is_first_share && is_call && !(own.is_some() && awaits_callee(span_class)) {
                self.count(Link::single(Relation::Unanswered, class), nanos);
            }
            if !span_class.kind.is_request() && span_class.proxy.is_none() {
                continue;
            }
            let linked = match links.text(row) {
                Some(text) if span_class.kind == SpanKind::Consumer => linked_keys(text),
                _ => Vec::new(),
            };
            let parent = pairing_key(trace_id, &parent_ids[row]).filter(|key| !linked.contains(key));
            if parent.is_none() && linked.is_empty() && is_first_share {
                self.count_without_parent(span_class, OpenSpan { key: 0, nanos, class, reference: Reference::Parent });
            }
            let as_parent = if linked.is_empty() { Reference::Parent } else { Reference::ParentBesideLinks };
            let by_links = linked.into_iter().map(|key| (key, Reference::Link));
            for (key, reference) in parent.map(|key| (key, as_parent)).into_iter().chain(by_links) {
                if self.share.has(key) {
                    self.children.push(OpenSpan { key, nanos, class, reference });
                }
            }
        }
    }

    /// Adds the spans and links of another worker, whose classes have these numbers here.
    pub fn absorb(&mut self, mut other: Calls, numbers: &[u32]) {
        for (link, durations) in &other.links {
            let link = Link { parent: numbers[link.parent as usize], child: numbers[link.child as usize], ..*link };
            self.link_bytes += self.durations(link).absorb(durations);
        }
        for (target, spans) in [(&mut self.parents, &mut other.parents), (&mut self.children, &mut other.children)] {
            for span in spans.iter_mut() {
                span.class = numbers[span.class as usize];
            }
            if target.len() < spans.len() {
                std::mem::swap(target, spans);
            }
            target.reserve_exact(spans.len());
            target.append(spans);
        }
    }

    /// Adds a stored table of links; `None` for invalid bytes.
    pub fn absorb_links(&mut self, table: &[u8], classes: &mut Classes) -> Option<()> {
        let table = &mut TableReader(table);
        while !table.0.is_empty() {
            let relation = *RELATIONS.get(table.narrow()? as usize)?;
            let link = Link { relation, parent: classes.read(table)?, child: classes.read(table)? };
            self.link_bytes += self.durations(link).absorb_encoded(table)?;
        }
        Some(())
    }

    /// Adds a stored table of open children; `None` for invalid bytes.
    pub fn absorb_children(&mut self, table: &[u8], classes: &mut Classes) -> Option<()> {
        read_open(table, classes, |span, _, _| {
            if self.share.has(span.key) {
                self.children.push(span);
            }
        })
    }

    /// Continues with the next share, after the spans of this one were paired. The links are kept.
    pub fn begin_share(&mut self, share: Share) {
        self.share = share;
        self.parents = Vec::new();
        self.children = Vec::new();
    }

    /// The links that have spans, in no order.
    pub fn links(&self) -> impl Iterator<Item = (Link, &Durations)> {
        self.links.iter().map(|(link, durations)| (*link, durations)).filter(|(_, durations)| durations.count() > 0)
    }

    /// Forgets the links that count the spans of other classes.
    pub fn retain(&mut self, is_kept: impl Fn(u32) -> bool) {
        self.links.retain(|link, _| is_kept(if link.relation == Relation::Message { link.child } else { link.parent }));
    }

    /// How many links there are.
    pub fn link_count(&self) -> usize {
        self.links.len()
    }

    /// The memory that it holds, and that pairing will take.
    pub fn memory_bytes(&self) -> u64 {
        let spans = (self.parents.capacity() + self.children.capacity()) * size_of::<OpenSpan>();
        self.link_bytes
            + self.links.len() as u64 * LINK_BYTES
            + (spans + self.children.len() * PAIRED_CHILD_BYTES) as u64
    }

    #[inline]
    pub(super) fn count(&mut self, link: Link, nanos: i64) {
        match &mut self.traced {
            Some(traced) => traced.push((link, nanos)),
            None => self.count_many(link, nanos, 1),
        }
    }

    #[inline]
    pub(super) fn count_many(&mut self, link: Link, nanos: i64, spans: u64) {
        self.link_bytes += self.durations(link).add_many(nanos, spans);
    }

    /// Counts a child whose parent is unknown, or says nothing about it.
    pub(super) fn count_without_parent(&mut self, span_class: &SpanClass, child: OpenSpan) {
        let OpenSpan { class, nanos, reference, .. } = child;
        if span_class.kind == SpanKind::Consumer
            && span_class.has_peer(PeerKind::Queue)
            && reference != Reference::ParentBesideLinks
        {
            self.count(Link::single(Relation::Message, class), nanos);
        } else if is_gateway_call(span_class) {
            self.count(Link::single(Relation::Entry, class), nanos);
        }
    }

    /// `None` when the links are too many to be stored.
    pub(super) fn encode_links(&self, classes: &Classes) -> Option<Vec<u8>> {
        let mut links: Vec<(Link, &Durations)> = self.links().collect();
        let key_bytes = links.iter().map(|(link, _)| classes.key_bytes(link.parent) + classes.key_bytes(link.child));
        if key_bytes.sum::<usize>() > LINK_KEYS_BYTES_MAX {
            return None;
        }
        links.sort_unstable_by_key(|(link, _)| *link);
        let mut table = TableWriter::default();
        for (link, durations) in links {
            table.number(RELATIONS.iter().position(|relation| *relation == link.relation).unwrap_or(0) as u64);
            classes.write(link.parent, &mut table);
            classes.write(link.child, &mut table);
            durations.encode(&mut table);
        }
        Some(table.0)
    }

    #[inline]
    fn durations(&mut self, link: Link) -> &mut Durations {
        self.links.entry(link).or_default()
    }
}

/// A call to a database or a cache leads there whether or not a span answers it, so it is paired only as a producer.
#[inline]
pub(super) fn may_be_parent(span: &SpanClass) -> bool {
    let is_paired_call = span.kind == SpanKind::Producer || !calls_storage(span);
    span.proxy.is_some() || if span.kind.is_call() { is_paired_call } else { span.is_request() }
}

#[inline]
fn calls_storage(span: &SpanClass) -> bool {
    span.has_peer(PeerKind::Database) || span.has_peer(PeerKind::Cache)
}

/// The distinct keys of the spans that the text form of a list of links names; see [`pairing_key`].
pub fn linked_keys(links: &str) -> Vec<u64> {
    let mut keys =
        Vec::from_iter(linked_spans(links).iter().filter_map(|(trace, span)| pairing_key(trace.bytes(), span.bytes())));
    keys.sort_unstable();
    keys.dedup();
    keys
}

pub(super) fn linked_spans(links: &str) -> Vec<(TraceId, SpanId)> {
    let Some(Value::Array(links)) = Value::parse_text_form(links) else { return Vec::new() };
    links
        .iter()
        .filter_map(|link| {
            let Value::Map(fields) = link else { return None };
            Some((link_text(fields, "trace_id")?.parse().ok()?, link_text(fields, "span_id")?.parse().ok()?))
        })
        .collect()
}

/// Returns a field of a link if it is a string.
fn link_text<'a>(fields: &'a [(Box<str>, Value)], wanted: &str) -> Option<&'a str> {
    match fields.iter().find(|(name, _)| **name == *wanted)? {
        (_, Value::Str(text)) => Some(text),
        _ => None,
    }
}

/// True for a parent that counts as [`Relation::Unanswered`] unless a child answers it. A message always goes to its queue.
#[inline]
pub(super) fn awaits_callee(span: &SpanClass) -> bool {
    span.proxy.is_some() || (span.kind.is_call() && !span.has_peer(PeerKind::Queue) && !calls_storage(span))
}

pub(super) fn is_gateway_call(span: &SpanClass) -> bool {
    span.proxy == Some(ProxyRole::Gateway) && span.kind.is_call()
}

/// Tells a span from all others by the second half of its trace id, which is random even where ids have only 64 bits, and
/// by its own id. `None` without an id. Keys are stored, so this mix (the finalizer of SplitMix64) is part of the format.
#[inline]
pub fn pairing_key(trace_id: &[u8], span_id: &[u8]) -> Option<u64> {
    let span = Some(u64::from_le_bytes(*span_id.first_chunk()?)).filter(|span| *span != 0)?;
    Some(mix_bits(mix_bits(u64::from_le_bytes(*trace_id.last_chunk()?)) ^ span))
}

/// Scrambles a number with the finalizer of SplitMix64.
fn mix_bits(mut bits: u64) -> u64 {
    bits = (bits ^ bits >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ bits >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ bits >> 31
}

/// Writes open spans, each with whether it is answered, in runs of one class: first all keys, then all durations.
pub(super) fn write_open(mut spans: Vec<(OpenSpan, bool)>, classes: &Classes) -> Vec<u8> {
    let run_of = |(span, is_answered): &(OpenSpan, bool)| (span.class, span.reference, *is_answered);
    spans.sort_by_key(run_of);
    let mut table = TableWriter::default();
    for run in spans.chunk_by(|left, right| run_of(left) == run_of(right)) {
        classes.write(run[0].0.class, &mut table);
        table.number(2 * run[0].0.reference as u64 + u64::from(run[0].1));
        table.number(run.len() as u64);
        for (span, _) in run {
            table.0.extend(span.key.to_le_bytes());
        }
        for (span, _) in run {
            table.number(span.nanos.max(0).cast_unsigned());
        }
    }
    table.0
}

/// Reads what [`write_open`] wrote; `None` for invalid bytes.
#[inline]
pub(super) fn read_open(
    table: &[u8],
    classes: &mut Classes,
    mut take: impl FnMut(OpenSpan, bool, &Classes),
) -> Option<()> {
    let table = &mut TableReader(table);
    while !table.0.is_empty() {
        let class = classes.read(table)?;
        let state = table.narrow()? as usize;
        let count = table.count()?;
        let reference = *REFERENCES.get(state / 2)?;
        let is_answered = state % 2 == 1;
        for key in table.bytes(count * size_of::<u64>())?.as_chunks().0 {
            let nanos = i64::try_from(table.number()?).ok()?;
            take(OpenSpan { key: u64::from_le_bytes(*key), nanos, class, reference }, is_answered, classes);
        }
    }
    Some(())
}
