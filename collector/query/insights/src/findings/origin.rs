//! Where in a trace a failure or a delay began, and which services passed it on.
//!
//! A proxy's span for a request stands for its attempts too, so trouble that begins in an attempt is attributed to it.

use super::operations::Operation;
use crate::services::{NamedBy, peer_of, proxy_facts_of};
use model::{
    Peer, PeerKind, ProxyRefusal, ProxyRole, Record, ServiceId, ServiceNames, SpanId, SpanKind, SpanStatus, Value,
};
use std::collections::{HashMap, HashSet};
use std::ops::Index;

/// The attributes with the status of a result.
const STATUS_KEYS: [&str; 2] = ["http.response.status_code", "http.status_code"];
/// The attributes in which a proxy names the target of a request.
const UPSTREAM_KEYS: [&str; 4] = ["upstream_cluster", "server.address", "http.authority", "http.host"];

/// A span of a trace, as far as it matters here.
#[derive(Debug, Clone)]
pub(super) struct TraceSpan {
    id: Option<SpanId>,
    parent: Option<SpanId>,
    pub(super) operation: Operation,
    pub(super) service: ServiceId,
    start: i64,
    end: i64,
    is_failed: bool,
    /// What it calls, and the attributes that say so.
    pub(super) peer: Option<(Peer, NamedBy)>,
    /// A gateway or a service mesh refused the call itself, or had no host to serve it.
    pub(super) is_refused: bool,
    /// Why its proxy refused it, as far as the span says so.
    refusal: Option<ProxyRefusal>,
    /// The callee found an error in the call.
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
        let is_served = self.callee_spans(at).next().is_some();
        step.peer.as_ref().filter(|_| step.is_failed && !step.is_callers_fault && !is_served)
    }

    /// The spans of other services that serve a call, directly or behind the spans of the caller's proxy.
    fn callee_spans(&self, at: usize) -> impl Iterator<Item = usize> {
        let service = &self.all[at].operation.service;
        let is_elsewhere = move |place: &usize| self.all[*place].operation.service != *service;
        let through_proxy = move |place: usize| {
            let is_own_proxy = !is_elsewhere(&place) && self.all[place].operation.proxy.is_some();
            [place].into_iter().chain(self.children(place).filter(move |_| is_own_proxy))
        };
        self.children(at).flat_map(through_proxy).flat_map(through_proxy).filter(is_elsewhere)
    }

    /// Why a proxy refused a call. Also returns the callee's service if it was the callee's proxy.
    pub(super) fn refusal(&self, at: usize) -> Option<(ProxyRefusal, Option<&str>)> {
        let of_callee = |result: usize| Some((self.all[result].refusal?, Some(&*self.all[result].operation.service)));
        let of_sidecar = |child: usize| {
            self.all[child].refusal.filter(|_| self.all[child].operation.proxy == Some(ProxyRole::Outbound))
        };
        let own = self.all[at].refusal.or_else(|| self.children(at).find_map(of_sidecar));
        own.map(|refusal| (refusal, None)).or_else(|| self.callee_spans(at).find_map(of_callee))
    }

    /// The proxy's span for the whole request, if this is one of its attempts.
    fn request_of_attempt(&self, at: usize) -> Option<usize> {
        let (own, parent) = (&self.all[at].operation, self.parent(at)?);
        let above = &self.all[parent].operation;
        (own.proxy.is_some() && own.kind.is_call() && (own.proxy, &own.service) == (above.proxy, &above.service))
            .then_some(parent)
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
    pub(super) fn of(record: &Record, names: &ServiceNames) -> Option<TraceSpan> {
        let span = record.span?;
        let mut name = String::new();
        record.body.plain_text(&mut name);
        let start = record.position.time.0;
        let status = STATUS_KEYS.iter().find_map(|key| number_of(record.attribute(key)?));
        let (service, proxy, facts) = (record.stream.service_id(), record.stream.proxy(), proxy_facts_of(record));
        let named = || peer_of(record).filter(|_| span.kind.is_call() || proxy == Some(ProxyRole::Outbound));
        let peer = match proxy {
            Some(ProxyRole::Inbound) => None,
            None if facts.refusal.is_none() => named(),
            // A request that has no route names any host that its client made up.
            _ if facts.refusal == Some(ProxyRefusal::NoRoute) => None,
            Some(ProxyRole::Outbound | ProxyRole::Gateway) | None => {
                facts.upstream.map(|host| upstream(record, host)).or_else(named)
            }
        };
        Some(TraceSpan {
            id: record.span_id,
            parent: span.parent_span_id,
            operation: Operation { service: names.label(&service), proxy, kind: span.kind, name: name.into() },
            start,
            end: start.saturating_add(span.duration_nanos.max(0)),
            is_failed: span.status == SpanStatus::Error,
            service,
            peer,
            is_refused: facts.refusal.is_some() || status == Some(503),
            refusal: facts.refusal,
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

/// The host that a proxy was to call, with the attribute that names it.
fn upstream(record: &Record, host: Box<str>) -> (Peer, NamedBy) {
    let named_by = UPSTREAM_KEYS.into_iter().find_map(|key| match record.attribute(key)? {
        Value::Str(value) if !value.is_empty() => Some((key, value.clone())),
        _ => None,
    });
    (Peer { kind: PeerKind::External, name: host }, named_by.into_iter().collect())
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
            && (step.operation.proxy, step.operation.kind) == (operation.proxy, operation.kind)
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
    let at = steps
        .request_of_attempt(at)
        .filter(|request| trouble == Trouble::Delay || steps[*request].is_failed)
        .unwrap_or(at);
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

/// The nearest and the outermost request that failed or waited because of a span.
pub(super) fn requests_above(steps: &TraceSpans, from: usize, trouble: Trouble) -> Vec<Origin> {
    let is_request = |above: &usize| matches!(steps[*above].operation.kind, SpanKind::Server | SpanKind::Consumer);
    let mut requests = hit_above(steps, from, trouble).into_iter().filter(is_request);
    let ends = [requests.next(), requests.next_back()].into_iter().flatten();
    ends.map(|step| Origin { step, passed_on_by: passed_on_by(steps, step, trouble) }).collect()
}

fn passed_on_by(steps: &TraceSpans, from: usize, trouble: Trouble) -> Vec<Box<str>> {
    let mut services: Vec<Box<str>> = Vec::new();
    for above in hit_above(steps, from, trouble) {
        let service = &steps[above].operation.service;
        if *service != steps[from].operation.service && !services.contains(service) {
            services.push(service.clone());
        }
    }
    services
}

/// The ancestors of a span that failed too, or waited for it; the nearest first.
fn hit_above(steps: &TraceSpans, from: usize, trouble: Trouble) -> Vec<usize> {
    let mut hit = Vec::new();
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
        hit.push(above);
        at = above;
    }
    hit
}

#[cfg(test)]
mod tests;
