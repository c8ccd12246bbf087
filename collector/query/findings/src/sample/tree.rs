//! The relations between the spans of a sample: parents and children, requests, callees, and the time that a span took by itself.
//!
//! Clocks are compared only within a service. Between services, durations are.

use super::{NONE, Sample};
use crate::cause::Cause;
use crate::operations::Operation;
use insights::covered;
use model::{SpanKind, TimeRange};
use std::collections::BTreeMap;

/// Most spans that one walk visits, since spans may be each other's parents.
const WALK_MAX: usize = 2_000;
/// Most ancestors of a span that are looked at.
const DEPTH_MAX: usize = 128;
/// The calls beside a span are looked for if it has this much time to explain, in nanoseconds.
const BESIDE_NANOS_MIN: i64 = 5_000_000;
/// Some SDKs round the start of a span to this, so a step may seem to begin after its request has ended.
const CLOCK_STEP_NANOS: i64 = 1_000_000;
/// Calls that are looked at to learn which service answers them.
const ANSWERS_MAX: usize = 20;

/// For each span, the indexes of its relatives, or [`NONE`].
#[derive(Debug, Default)]
pub(super) struct Tree {
    parents: Vec<u32>,
    first_children: Vec<u32>,
    next_siblings: Vec<u32>,
}

fn index(link: u32) -> Option<usize> {
    (link != NONE).then_some(link as usize)
}

impl Sample {
    /// Builds the tree and the lists by operation.
    pub(super) fn link(&mut self) {
        let count = self.spans.len();
        let mut tree =
            Tree { parents: vec![NONE; count], first_children: vec![NONE; count], next_siblings: vec![NONE; count] };
        for (span, at) in self.spans.iter().zip(0u32..) {
            if let Some(parent) = span.parent_key.and_then(|key| self.by_key.get(&key)).filter(|parent| **parent != at)
            {
                tree.parents[at as usize] = *parent;
                tree.next_siblings[at as usize] = std::mem::replace(&mut tree.first_children[*parent as usize], at);
            }
        }
        let mut by_operation = std::mem::take(&mut self.by_operation);
        by_operation.resize(self.operations.len(), Vec::new());
        let sorted_lengths: Vec<usize> = by_operation.iter().map(Vec::len).collect();
        for at in self.tree.parents.len()..count {
            by_operation[self.number(at)].push(at);
        }
        // Workers deliver spans in any order, and findings must be repeatable.
        for (spans, sorted) in by_operation.iter_mut().zip(sorted_lengths) {
            if spans.len() > sorted {
                spans.sort_by_cached_key(|at| (self.spans[*at].start, self.spans[*at].key));
            }
        }
        self.tree = tree;
        self.by_operation = by_operation;
        self.inherit_causes();
    }

    /// Gives a failed request without a cause that of its step. Express records an exception only on the span of its handler.
    ///
    /// Steps are matched by trace and time, because the sample may lack the layers in between that did not fail.
    fn inherit_causes(&mut self) {
        let mut failed: Vec<usize> = (0..self.spans.len()).filter(|at| self.class(*at).is_error).collect();
        failed.sort_by_cached_key(|at| (self.spans[*at].trace_id, self.spans[*at].start, self.spans[*at].key));
        let mut inherited = Vec::new();
        for trace in failed.chunk_by(|left, right| self.spans[*left].trace_id == self.spans[*right].trace_id) {
            for request in trace.iter().copied() {
                if self.spans[request].cause.is_none() && self.operation(request).is_request() {
                    inherited.extend(self.cause_of_step(request, trace).map(|cause| (request, cause.clone())));
                }
            }
        }
        for (request, cause) in inherited {
            self.spans[request].cause = self.causes.index(Cause::InStep(Box::new(cause)));
        }
    }

    /// The exception of a request's last step among the `failed` spans of its trace. `None` if a call has failed, which says more.
    fn cause_of_step(&self, request: usize, failed: &[usize]) -> Option<&Cause> {
        let span = &self.spans[request];
        let later = &failed[failed.partition_point(|at| self.spans[*at].start < span.start)..];
        let meanwhile = later
            .iter()
            .copied()
            .take(DEPTH_MAX)
            .filter(|at| self.spans[*at].start <= span.end().saturating_add(CLOCK_STEP_NANOS));
        let within = meanwhile.filter(|at| self.is_one_service(*at, request));
        if within.clone().any(|at| self.operation(at).is_outgoing()) {
            return None;
        }
        let steps = within.filter(|at| self.class(*at).kind == SpanKind::Internal);
        steps.filter_map(|at| self.cause(at)).rfind(|cause| cause.exception().is_some())
    }

    pub(crate) fn parent(&self, of: usize) -> Option<usize> {
        index(self.tree.parents[of])
    }

    /// The nearest first.
    pub(crate) fn ancestors(&self, of: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(self.parent(of), |at| self.parent(*at)).take_while(move |at| *at != of).take(DEPTH_MAX)
    }

    /// The children that a span may wait for: all but the consumers of its messages, and their time in the queue.
    pub(crate) fn children(&self, of: usize) -> impl Iterator<Item = usize> {
        let all = std::iter::successors(index(self.tree.first_children[of]), |at| index(self.tree.next_siblings[*at]));
        all.filter(|child| self.class(*child).kind != SpanKind::Consumer && !self.operation(*child).is_time_in_queue())
    }

    /// A span and those descendants that are reached through spans for which `is_entered` holds.
    pub(crate) fn walk(&self, from: usize, is_entered: impl Fn(usize) -> bool) -> Vec<usize> {
        let mut all = vec![from];
        let mut next = 0;
        while let Some(at) = all.get(next).copied()
            && all.len() < WALK_MAX
        {
            all.extend(self.children(at).filter(|child| *child != from && is_entered(*child)).take(WALK_MAX));
            next += 1;
        }
        all
    }

    /// The span that sent a consumer's message.
    pub(crate) fn producer(&self, of: usize) -> Option<usize> {
        let linked = self.spans[of].link_key.and_then(|key| self.span_with(key));
        linked.into_iter().chain(self.parent(of)).find(|at| self.class(*at).kind == SpanKind::Producer)
    }

    pub(crate) fn is_one_service(&self, left: usize, right: usize) -> bool {
        self.operation(left).service == self.operation(right).service
    }

    /// The span of the request that a span is part of, within its service. That may be the span itself.
    pub(crate) fn request(&self, of: usize) -> usize {
        let mut at = of;
        for above in self.ancestors(of) {
            if self.operation(at).is_request() || !self.is_one_service(at, above) {
                break;
            }
            at = above;
        }
        at
    }

    /// The spans of other services that serve a call, directly or behind further spans of the caller and its proxy.
    pub(crate) fn answers(&self, call: usize) -> Vec<usize> {
        let way_out =
            self.walk(call, |at: usize| self.is_one_service(at, call) && self.operation(at).is_outgoing()).into_iter();
        way_out.flat_map(|at| self.children(at)).filter(|child| !self.is_one_service(*child, call)).collect()
    }

    /// The service that answers the calls of an operation, or else other calls of its service to the same peer.
    pub(crate) fn answering(&self, operation: &Operation) -> Option<Box<str>> {
        let siblings = self.operations.iter().filter(|other| other.peer.is_some() && other.is_sibling_of(operation));
        [operation].into_iter().chain(siblings).find_map(|operation| {
            let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
            let calls = self.spans(operation, TimeRange::ALL).iter().filter(|at| !self.class(**at).is_error);
            for response in calls.take(ANSWERS_MAX).filter_map(|call| self.answers(*call).pop()) {
                *counts.entry(&self.operation(response).service).or_default() += 1;
            }
            // Several services may be behind one gateway.
            if counts.len() > 1 {
                return None;
            }
            counts.pop_first().map(|(service, _)| Box::from(service))
        })
    }

    /// The calls of a span's request that run during the span without being below it. Some frameworks have the span that waits
    /// for a call as its sibling.
    pub(crate) fn calls_beside(&self, at: usize) -> Vec<usize> {
        let request = self.request(at);
        let span = &self.spans[at];
        if request == at || span.nanos < BESIDE_NANOS_MIN || self.operation(at).is_outgoing() {
            return Vec::new();
        }
        let calls = self
            .walk(request, |other: usize| {
                other != at && self.is_one_service(other, at) && !self.operation(other).is_outgoing()
            })
            .into_iter()
            .flat_map(|inner| self.children(inner));
        calls
            .filter(|call| self.operation(*call).is_outgoing())
            .filter(|call| self.spans[*call].start < span.end() && span.start < self.spans[*call].end())
            .filter(|call| !self.ancestors(at).any(|above| above == *call))
            .collect()
    }

    /// The part of a span's duration in which it did not wait for another span, in nanoseconds. For a call that is the time on the
    /// way to the callee and back.
    pub(crate) fn own_nanos(&self, at: usize) -> i64 {
        let span = &self.spans[at];
        let operation = self.operation(at);
        let is_passed_on = operation.is_outgoing() || operation.proxy.is_some();
        // The callee has another clock, so durations are subtracted here instead of comparing start and end times.
        if is_passed_on {
            // A driver's steps within a call, such as opening a socket, are part of the way.
            let inner = self
                .children(at)
                .filter(|child| self.class(*child).kind != SpanKind::Internal || !self.is_one_service(at, *child))
                .fold(0i64, |sum, child| sum.saturating_add(self.spans[child].nanos));
            return span.nanos.saturating_sub(inner).max(0);
        }
        // Children may run in parallel, so the union of their times is subtracted, not the sum.
        let mut waited: Vec<(i64, i64)> = self.children(at).map(|at| self.span_bounds(at)).collect();
        if covered(vec![self.span_bounds(at)], &waited) >= BESIDE_NANOS_MIN {
            waited.extend(self.calls_beside(at).into_iter().map(|at| self.span_bounds(at)));
        }
        covered(vec![self.span_bounds(at)], &waited)
    }

    /// Returns the start and end of a span.
    fn span_bounds(&self, at: usize) -> (i64, i64) {
        (self.spans[at].start, self.spans[at].end())
    }
}
