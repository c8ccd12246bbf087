//! Lets a database pair spans without knowing the rules.
//!
//! Each span is stored with its class and its roles ([`SpanMarker`]). The database gathers every parent with its children into a
//! family, and counts the families that have the same classes in the same order. [`ChildrenByParent`] then runs once for each such [`Family`],
//! with a symbol in place of each duration, which shows whose durations each link counts.
//!
//! Start at [`Calls::add_family`].

use super::calls::{Calls, Link, OpenSpan, Reference, Relation, Share, awaits_callee, linked_spans, may_be_parent};
use super::class::Classes;
use super::classifier::{Classifier, Detail, Names};
use super::pairing::ChildrenByParent;
use crate::columns::RecordColumns;
use engine::Batch;
use model::{AddedAttribute, PeerKind, SpanKind};

/// The bits of [`SpanMarks::roles`]. They are stored.
pub mod role {
    /// It may be a parent.
    pub const PARENT: u8 = 1;
    /// It may be the child of its parent.
    pub const CHILD: u8 = 2;
    /// It may send a message, so links from other traces may name it.
    pub const SENDER: u8 = 4;
    /// It is of a proxy, whose own time is counted.
    pub const PROXY: u8 = 8;
    /// It is a consumer with links.
    pub const LINKED: u8 = 16;
    /// It is a call that no span can answer.
    pub const UNANSWERED: u8 = 32;
    /// It would be a child, but names no other span.
    pub(super) const ORPHAN: u8 = 64;
}

/// See [`span_key`].
pub const FAMILY_KEY_FACTOR: u64 = 0x9e37_79b9_7f4a_7c15;
/// The symbol for the duration of a parent. That of a child is its place among the members.
const PARENT_SYMBOL: i64 = 1 << 40;

/// Finds what is stored with each span.
#[derive(Debug)]
pub struct SpanMarker(Classifier);

/// What a database needs to count a span.
#[derive(Debug)]
pub struct SpanMarks<'a> {
    /// The key of its class, with attributes and without its name.
    pub class: &'a [u8],
    /// The bits of [`role`].
    pub roles: u8,
    /// The keys of the spans that a consumer links to; see [`FAMILY_KEY_FACTOR`].
    pub links: Vec<u64>,
}

/// How a span belongs to a family.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Membership {
    /// The family has its key. Only a span that was sent twice makes a second one.
    Parent,
    /// The family has its key, and it was counted with an earlier child. It is ignored beside a [`Membership::Parent`].
    AnsweredParent,
    /// It names that key as its parent.
    Child,
    /// It names that key in a link.
    Linked,
    /// It names that key as its parent, and others in links.
    ChildBesideLinks,
}

/// Families that differ only in their durations.
#[derive(Debug, Clone, Default)]
pub struct Family {
    /// Their spans in order of time, each as a number for its class, and its place.
    pub members: Vec<(usize, Membership)>,
    /// The index of a member, a rounded duration in nanoseconds, and how often the member had it. If the parent is a proxy, the index
    /// plus the number of members stands for the parent's duration less that of the member.
    pub durations: Vec<(usize, i64, u64)>,
}

impl Default for SpanMarker {
    fn default() -> SpanMarker {
        SpanMarker(Classifier::new(Detail { names: Names::None, has_attributes: true }))
    }
}

impl SpanMarker {
    /// The memory that it holds.
    pub fn memory_bytes(&self) -> u64 {
        self.0.memory_bytes()
    }

    /// Calls `each` with the row and the marks of every span. The rules are those of [`Calls::add`].
    pub fn mark(&mut self, batch: &Batch, each: &mut dyn FnMut(usize, SpanMarks<'_>)) {
        let columns = RecordColumns::from_batch(batch);
        let Some(spans) = columns.spans() else { return };
        let trace_ids = columns.trace_ids();
        let span_ids = columns.span_ids();
        let parent_ids = spans.parent_span_ids();
        let all_links = spans.added(AddedAttribute::Links);
        let Some(class_columns) = self.0.read_columns(columns) else { return };
        for (row, class) in self.0.classify(&class_columns, 0..batch.len()) {
            let span_class = &self.0.classes[class];
            let trace_id = trace_ids.value(row);
            let linked = match all_links.text(row) {
                Some(text) if span_class.kind == SpanKind::Consumer => linked_spans(text),
                _ => Vec::new(),
            };
            let mut links =
                Vec::from_iter(linked.iter().filter_map(|(trace, span)| family_key(trace.bytes(), span.bytes())));
            links.sort_unstable();
            links.dedup();
            let is_parent = may_be_parent(span_class) && family_key(trace_id, span_ids.value(row)).is_some();
            let is_call = (span_class.kind.is_call() && span_class.uncounted.is_none()) || span_class.proxy.is_some();
            let may_be_child = span_class.kind.is_request() || span_class.proxy.is_some();
            let has_parent = family_key(trace_id, parent_ids.value(row)).is_some_and(|key| !links.contains(&key));
            let is_sender = span_class.kind == SpanKind::Producer
                || (span_class.kind.is_call() && span_class.has_peer(PeerKind::Queue));
            let roles = [
                (role::PARENT, is_parent),
                (role::CHILD, may_be_child && has_parent),
                (role::SENDER, is_sender),
                (role::PROXY, span_class.proxy.is_some()),
                (role::LINKED, !links.is_empty()),
                (role::UNANSWERED, is_call && !(is_parent && awaits_callee(span_class))),
                (role::ORPHAN, may_be_child && !has_parent && links.is_empty()),
            ];
            let roles = roles.into_iter().filter(|(_, has)| *has).map(|(bit, _)| bit).sum();
            each(row, SpanMarks { class: self.0.classes.key(class), roles, links });
        }
    }
}

impl Calls {
    /// Adds what counted spans of one class and these roles are without any other span.
    pub fn add_unpaired(&mut self, class: u32, roles: u8, durations: &[(i64, u64)], classes: &Classes) {
        let traced = traced(|calls| {
            if roles & role::UNANSWERED != 0 {
                calls.count(Link::single(Relation::Unanswered, class), 0);
            }
            if roles & role::ORPHAN != 0 {
                calls.count_without_parent(
                    &classes[class],
                    OpenSpan { key: 0, nanos: 0, class, reference: Reference::Parent },
                );
            }
        });
        for (link, _) in traced {
            for (nanos, spans) in durations {
                self.count_many(link, *nanos, *spans);
            }
        }
    }

    /// Adds the links of families. `numbers` has the class for each number in their members.
    pub fn add_family(&mut self, family: &Family, numbers: &[u32], classes: &Classes) {
        let traced = traced(|calls| {
            let mut answered = None;
            for (index, (class, position)) in (0..).zip(&family.members) {
                let span = |nanos, reference| OpenSpan { key: 0, nanos, class: numbers[*class], reference };
                match position {
                    Membership::Parent => calls.parents.push(span(PARENT_SYMBOL, Reference::Parent)),
                    Membership::AnsweredParent => answered = Some(span(PARENT_SYMBOL, Reference::Parent)),
                    Membership::Child => calls.children.push(span(index, Reference::Parent)),
                    Membership::Linked => calls.children.push(span(index, Reference::Link)),
                    Membership::ChildBesideLinks => calls.children.push(span(index, Reference::ParentBesideLinks)),
                }
            }
            let mut pairing = ChildrenByParent::begin(calls, classes);
            if let Some(parent) = answered {
                pairing.offer_answered(parent, classes);
            }
            pairing.finish(classes);
        });
        let mut links: Vec<Vec<Link>> = vec![Vec::new(); 2 * family.members.len()];
        for (link, symbol) in traced {
            let index = match symbol {
                PARENT_SYMBOL => family.members.iter().position(|(_, index)| *index == Membership::Parent),
                _ if symbol > PARENT_SYMBOL / 2 => {
                    usize::try_from(PARENT_SYMBOL - symbol).ok().map(|child| family.members.len() + child)
                }
                _ => usize::try_from(symbol).ok(),
            };
            // An answered parent has no duration, so a late child that is no retry cannot be counted.
            if let Some(index) = index {
                links[index].push(link);
            }
        }
        for (index, nanos, spans) in &family.durations {
            for link in links.get(*index).into_iter().flatten() {
                self.count_many(*link, *nanos, *spans);
            }
        }
    }
}

/// The links that `work` counts, each with its duration.
fn traced(work: impl FnOnce(&mut Calls)) -> Vec<(Link, i64)> {
    let mut calls = Calls::new(Share::ALL);
    calls.traced = Some(Vec::new());
    work(&mut calls);
    calls.traced.unwrap_or_default()
}

/// `None` without a span id.
fn family_key(trace_id: &[u8], span_id: &[u8]) -> Option<u64> {
    let span = Some(u64::from_le_bytes(*span_id.first_chunk()?)).filter(|span| *span != 0)?;
    Some(span_key(u64::from_le_bytes(*trace_id.last_chunk()?), span))
}

/// The key of a span in a database, from the last 8 bytes of its trace id and from its own id, both little-endian.
pub fn span_key(trace: u64, span: u64) -> u64 {
    // Ids that count up from 1 differ only in their last bytes. Those are the highest here, and a product would not spread them.
    let trace = if trace.trailing_zeros() >= 32 { trace.swap_bytes() } else { trace };
    trace.wrapping_mul(FAMILY_KEY_FACTOR).wrapping_add(span)
}
