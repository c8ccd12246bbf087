//! The tree of a trace's spans, for structural operators. Each operator takes time in proportion to the spans.

use super::outline::Outline;
use model::{Relation, RelationKind, SpanId};

/// Spans are named by their places in the trace.
pub(super) struct Tree {
    /// `None` for a root, and for a span whose parent is missing.
    parents: Vec<Option<usize>>,
    parent_ids: Vec<Option<SpanId>>,
    pub(super) child_counts: Vec<u32>,
    /// Each span comes before its parent. Spans that are their own ancestors are left out.
    upwards: Vec<usize>,
}

impl Tree {
    pub(super) fn new(spans: &[Outline]) -> Tree {
        let mut by_id: Vec<(SpanId, usize)> =
            spans.iter().zip(0..).filter_map(|(span, index)| Some((span.id?, index))).collect();
        by_id.sort_unstable();
        let position_of =
            |id: SpanId| by_id.binary_search_by_key(&id, |(known, _)| *known).ok().map(|found| by_id[found].1);
        let parents: Vec<_> = spans
            .iter()
            .map(|span| if span.parent == span.id { None } else { span.parent.and_then(position_of) })
            .collect();
        let mut child_counts = vec![0; spans.len()];
        for parent in parents.iter().flatten() {
            child_counts[*parent] += 1;
        }
        let mut waiting = child_counts.clone();
        let mut upwards: Vec<usize> = (0..spans.len()).filter(|span| waiting[*span] == 0).collect();
        let mut next = 0;
        while let Some(span) = upwards.get(next) {
            if let Some(parent) = parents[*span] {
                waiting[parent] -= 1;
                if waiting[parent] == 0 {
                    upwards.push(parent);
                }
            }
            next += 1;
        }
        Tree { parents, parent_ids: spans.iter().map(|span| span.parent).collect(), child_counts, upwards }
    }

    /// The result of a structural operator, in any order.
    pub(super) fn related(&self, left: &[usize], relation: Relation, right: &[usize]) -> Vec<usize> {
        let is_related = self.relatives(left, relation.kind);
        let mut spans: Vec<usize> =
            right.iter().copied().filter(|span| is_related[*span] != relation.is_negated).collect();
        if relation.is_union {
            let inverse = match relation.kind {
                RelationKind::Child => RelationKind::Parent,
                RelationKind::Parent => RelationKind::Child,
                RelationKind::Descendant => RelationKind::Ancestor,
                RelationKind::Ancestor => RelationKind::Descendant,
                RelationKind::Sibling => RelationKind::Sibling,
            };
            let is_related = self.relatives(right, inverse);
            spans.extend(left.iter().filter(|span| is_related[**span]));
        }
        spans
    }

    /// For each span, whether it is such a relative of one of these.
    fn relatives(&self, of: &[usize], kind: RelationKind) -> Vec<bool> {
        let mut is_given = vec![false; self.parents.len()];
        let mut found = vec![false; self.parents.len()];
        for span in of {
            is_given[*span] = true;
        }
        let edges = self.upwards.iter().filter_map(|span| Some((*span, self.parents[*span]?)));
        match kind {
            RelationKind::Child => {
                for (span, parent) in edges {
                    found[span] = is_given[parent];
                }
            }
            RelationKind::Parent => {
                for (span, parent) in edges {
                    found[parent] |= is_given[span];
                }
            }
            RelationKind::Descendant => {
                for (span, parent) in edges.rev() {
                    found[span] = is_given[parent] || found[parent];
                }
            }
            RelationKind::Ancestor => {
                for (span, parent) in edges {
                    found[parent] |= is_given[span] || found[span];
                }
            }
            RelationKind::Sibling => {
                // Their parent need not have arrived.
                let mut parents: Vec<SpanId> = of.iter().filter_map(|span| self.parent_ids[*span]).collect();
                parents.sort_unstable();
                for (span, parent) in self.parent_ids.iter().enumerate().filter_map(|(span, id)| Some((span, (*id)?))) {
                    let first = parents.partition_point(|other| *other < parent);
                    found[span] = parents.get(first + usize::from(is_given[span])) == Some(&parent);
                }
            }
        }
        found
    }
}
