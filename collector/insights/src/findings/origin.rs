//! Where in a trace a failure or a delay began, and which services passed it on.

use super::operations::Operation;
use crate::services::{NamedBy, peer_of};
use model::{Peer, PeerKind, Record, SpanId, SpanStatus, Value};
use query::engine::UNNAMED_SERVICE;
use std::collections::{HashMap, HashSet};
use std::ops::Index;

/// The attributes with the status of an answer.
const STATUS_KEYS: [&str; 2] = ["http.response.status_code", "http.status_code"];
/// Where Envoy says why it answered itself: the circuit breaker is open, or no healthy host is left.
const FLAGS_KEY: &str = "response_flags";
const REFUSED_FLAGS: [&str; 2] = ["UO", "UH"];
/// The attributes in which Envoy names the target of a request.
const CLUSTER_KEYS: [&str; 2] = ["upstream_cluster.name", "upstream_cluster"];

/// A span of a trace, as far as it matters here.
#[derive(Debug, Clone)]
pub(super) struct TraceSpan {
    id: Option<SpanId>,
    parent: Option<SpanId>,
    pub(super) operation: Operation,
    start: i64,
    end: i64,
    is_failed: bool,
    /// What it calls, and the attributes that say so.
    pub(super) peer: Option<(Peer, NamedBy)>,
    /// A gateway or a service mesh refused the call itself, or had no host to answer it.
    pub(super) is_refused: bool,
    /// The callee found a mistake in the call.
    is_callers_fault: bool,
}

/// The spans of a trace, and their children.
#[derive(Debug, Default)]
pub(super) struct TraceSpans {
    all: Vec<TraceSpan>,
    places: HashMap<SpanId, usize>,
    children: HashMap<SpanId, Vec<usize>>,
}

impl TraceSpans {
    pub(super) fn add(&mut self, step: TraceSpan) {
        let place = self.all.len();
        if let Some(id) = step.id {
            self.places.insert(id, place);
        }
        if let Some(parent) = step.parent {
            self.children.entry(parent).or_default().push(place);
        }
        self.all.push(step);
    }

    fn children(&self, of: usize) -> impl Iterator<Item = usize> {
        self.all[of].id.and_then(|id| self.children.get(&id)).into_iter().flatten().copied()
    }

    /// The target of a failed call that has no child span: it failed on its way, or took too long.
    pub(super) fn unanswered(&self, at: usize) -> Option<&(Peer, NamedBy)> {
        let step = &self.all[at];
        let is_elsewhere = |below: usize| self.all[below].operation.service != step.operation.service;
        let is_answered = self.children(at).any(is_elsewhere);
        step.peer.as_ref().filter(|_| step.is_failed && !step.is_callers_fault && !is_answered)
    }

    fn parent(&self, of: usize) -> Option<usize> {
        self.all[of].parent.and_then(|id| self.places.get(&id)).copied()
    }
}

impl Index<usize> for TraceSpans {
    type Output = TraceSpan;

    fn index(&self, place: usize) -> &TraceSpan {
        &self.all[place]
    }
}

/// What is looked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Trouble {
    Failure,
    Delay,
}

/// Where it began.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Origin {
    /// The index of the span among the steps.
    pub(super) step: usize,
    /// The services above that failed too, or waited; the nearest first.
    pub(super) passed_on_by: Vec<Box<str>>,
}

impl TraceSpan {
    pub(super) fn of(record: &Record) -> Option<TraceSpan> {
        let span = record.span?;
        let mut name = String::new();
        record.body.plain_text(&mut name);
        let start = record.position.time.0;
        let status = STATUS_KEYS.iter().find_map(|key| number_of(record.attribute(key)?));
        let is_flagged = record.attribute(FLAGS_KEY).is_some_and(|flags| is_any_of(flags, &REFUSED_FLAGS));
        let peer = if is_flagged { cluster_of(record) } else { None };
        Some(TraceSpan {
            id: record.span_id,
            parent: span.parent_span_id,
            operation: Operation {
                service: record.stream.service().unwrap_or(UNNAMED_SERVICE).into(),
                kind: span.kind,
                name: name.into(),
            },
            start,
            end: start.saturating_add(span.duration_nanos.max(0)),
            is_failed: span.status == SpanStatus::Error,
            peer: peer.or_else(|| peer_of(record).filter(|_| span.kind.is_call())),
            is_refused: is_flagged || status == Some(503),
            is_callers_fault: status.is_some_and(|status| (400..500).contains(&status)),
        })
    }

    fn took(&self) -> i64 {
        self.end.saturating_sub(self.start)
    }

    /// How much of it passed while another span ran.
    fn shared_with(&self, other: &TraceSpan) -> i64 {
        self.end.min(other.end).saturating_sub(self.start.max(other.start)).max(0)
    }
}

fn number_of(value: &Value) -> Option<i64> {
    match value {
        Value::Int(number) => Some(*number),
        Value::Str(text) => text.parse().ok(),
        _ => None,
    }
}

fn is_any_of(flags: &Value, wanted: &[&str]) -> bool {
    matches!(flags, Value::Str(flags) if flags.split(',').any(|flag| wanted.contains(&flag.trim())))
}

/// The upstream that a proxy was to call.
fn cluster_of(record: &Record) -> Option<(Peer, NamedBy)> {
    CLUSTER_KEYS.iter().find_map(|key| match record.attribute(key)? {
        Value::Str(name) if !name.is_empty() => {
            Some((Peer { kind: PeerKind::External, name: name.clone() }, vec![(*key, name.clone())]))
        }
        _ => None,
    })
}

/// Follows trouble from an operation to where it began. `None` when the trace has no such trouble there.
///
/// `is_unusual` tells whether work went worse than at other times: work that always fails, or always takes that long,
/// is not a cause.
pub(super) fn origin(
    steps: &TraceSpans,
    operation: &Operation,
    trouble: Trouble,
    is_unusual: impl Fn(&Operation) -> bool,
) -> Option<Origin> {
    let is_meant = |step: &&TraceSpan| {
        step.operation.service == operation.service
            && step.operation.kind == operation.kind
            && (operation.name.is_empty() || step.operation.name == operation.name)
    };
    let meant = steps.all.iter().enumerate().filter(|(_, step)| is_meant(step));
    let mut at = match trouble {
        Trouble::Failure => meant.filter(|(_, step)| step.is_failed).map(|(place, _)| place).next()?,
        Trouble::Delay => meant.max_by_key(|(_, step)| step.took()).map(|(place, _)| place)?,
    };
    // Spans may be each other's parents.
    let mut passed = HashSet::from([at]);
    while let Some(next) = deeper(steps, at, trouble, &is_unusual).filter(|next| passed.insert(*next)) {
        at = next;
    }
    Some(Origin { step: at, passed_on_by: passed_on_by(steps, at, trouble) })
}

/// The child that the trouble came from.
fn deeper(steps: &TraceSpans, at: usize, trouble: Trouble, is_unusual: impl Fn(&Operation) -> bool) -> Option<usize> {
    let parent = &steps[at];
    let mut children: Vec<usize> = match trouble {
        Trouble::Failure => steps.children(at).filter(|child| steps[*child].is_failed).collect(),
        Trouble::Delay => {
            let children: Vec<usize> = steps.children(at).collect();
            let waited: i64 = children.iter().map(|child| parent.shared_with(&steps[*child])).sum();
            if waited > parent.took() / 2 { children } else { Vec::new() }
        }
    };
    children.sort_by_key(|child| match trouble {
        // The last one first: earlier failures were retried.
        Trouble::Failure => -steps[*child].end,
        Trouble::Delay => -parent.shared_with(&steps[*child]),
    });
    children.into_iter().find(|child| is_unusual(&steps[*child].operation))
}

fn passed_on_by(steps: &TraceSpans, from: usize, trouble: Trouble) -> Vec<Box<str>> {
    let mut services: Vec<Box<str>> = Vec::new();
    let mut passed = HashSet::from([from]);
    let mut at = from;
    while let Some(above) = steps.parent(at).filter(|above| passed.insert(*above)) {
        let is_hit = match trouble {
            Trouble::Failure => steps[above].is_failed,
            // Much of it was spent waiting for this.
            Trouble::Delay => steps[above].shared_with(&steps[from]) > steps[above].took() / 4,
        };
        if !is_hit {
            break;
        }
        let service = &steps[above].operation.service;
        if *service != steps[from].operation.service && !services.contains(service) {
            services.push(service.clone());
        }
        at = above;
    }
    services
}

#[cfg(test)]
mod tests;
