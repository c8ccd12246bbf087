//! The path of one request from the gateway to the last consumer: services, their calls to caches, databases and
//! queues, the time that messages waited, and each one's share of the total.
//!
//! A waterfall has a line for each span; a journey has one for each place: five calls of one cache by one service are
//! one step, and so are three attempts of one call.
//!
//! Always true:
//! - a step is listed below the one that called it, in the order in which they began;
//! - a step's own time excludes the work that it waited for, so no time is counted twice among services that wait for
//!   each other;
//! - a sidecar is part of its service's step.
//!
//! Start at [`journey`].

use crate::OWN_SERVICE;
use crate::services::{read_proxy_facts, record_peer};
use basics::Timestamp;
use model::{
    AddedAttribute, Level, Peer, PeerKind, ProxyRefusal, ProxyRole, Record, ServiceId, ServiceNames, SpanId, SpanKind,
    SpanStatus, Value,
};
use std::collections::{BTreeMap, HashMap};

/// Deepest step that is listed; deeper work is attributed to it.
const DEPTH_MAX: u32 = 32;
/// A shorter wait in a queue is no step: two clocks may differ by as much.
const WAIT_NANOS_MIN: i64 = 10_000_000;
/// The attribute that names a topic.
const DESTINATION: &str = "messaging.destination.name";

/// One place on the way.
#[derive(Debug, Clone, PartialEq)]
pub struct RequestStep {
    /// What it is.
    pub kind: StepKind,
    /// The service, or what was called: `valkey/0`, `outrigger/orders`.
    pub name: Box<str>,
    /// What was done there: the first request, or of calls one that failed, or else the longest.
    pub work: Box<str>,
    /// How many steps are above it.
    pub depth: u32,
    /// When it began.
    pub start: Timestamp,
    /// From its first beginning to its last end, in nanoseconds.
    pub duration_nanos: i64,
    /// The part of that in which it did not wait for another step.
    pub own_nanos: i64,
    /// How often it was called.
    pub times: u32,
    /// How many of those failed.
    pub errors: u32,
    /// Log records of the service in the trace, those of level warn and above first.
    pub warnings: u32,
    /// All of them.
    pub logs: u32,
    /// What its proxy did; `None` without one.
    pub proxy: Option<StepProxy>,
}

/// The part of a step's sidecar, or of the gateway that it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct StepProxy {
    /// The part of the step's own time that passed in the proxy and on the network behind it, as far as spans tell.
    pub nanos: i64,
    /// How many attempts it repeated.
    pub retries: u32,
    /// Why it refused a request.
    pub refusal: Option<ProxyRefusal>,
}

/// What a step is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum StepKind {
    /// A service that sent spans.
    Service,
    /// A service that took a message.
    Consumer,
    /// A cache that was called.
    Cache,
    /// A database that was called.
    Database,
    /// A queue or topic that got a message.
    Queue,
    /// A message waited in a queue.
    Waiting,
    /// A server that sends no spans.
    External,
}

impl StepKind {
    /// The name in API responses.
    pub fn name(self) -> &'static str {
        match self {
            StepKind::Service => "service",
            StepKind::Consumer => "consumer",
            StepKind::Cache => "cache",
            StepKind::Database => "database",
            StepKind::Queue => "queue",
            StepKind::Waiting => "waiting",
            StepKind::External => "external",
        }
    }
}

/// The steps of a trace, from its spans and the log records that name it.
pub fn journey(spans: &[Record], logs: &[Record]) -> Vec<RequestStep> {
    let way = Way::new(spans, logs);
    let mut steps = Vec::new();
    way.tell(&way.roots, 0, &mut steps);
    steps
}

/// A span as far as a journey needs it.
struct JourneySpan<'a> {
    record: &'a Record,
    /// The label of its service.
    service: Box<str>,
    proxy: Option<ProxyRole>,
    parent: Option<usize>,
    start: i64,
    end: i64,
    kind: SpanKind,
}

impl JourneySpan<'_> {
    fn is_uncounted(&self) -> bool {
        self.record.span.is_some_and(|span| span.added.has(AddedAttribute::Uncounted))
    }
}

struct Way<'a> {
    spans: Vec<JourneySpan<'a>>,
    children: HashMap<usize, Vec<usize>>,
    roots: Vec<usize>,
    /// Log records and warnings by service.
    logs: HashMap<Box<str>, (u32, u32)>,
}

/// Identifies a step among the children of one place: its kind and name.
type StepKey = (StepKind, Box<str>);

#[derive(Default)]
struct GatheredStep {
    members: Vec<usize>,
    below: Vec<usize>,
}

impl<'a> Way<'a> {
    fn new(records: &'a [Record], logs: &'a [Record]) -> Way<'a> {
        let ids: Vec<ServiceId> = records.iter().chain(logs).map(|record| record.stream.service_id()).collect();
        let names: ServiceNames = ids.iter().collect();
        let mut spans: Vec<JourneySpan<'a>> = records
            .iter()
            .zip(&ids)
            .filter_map(|(record, id)| {
                let span = record.span?;
                let start = record.position.time.0;
                let end = start.saturating_add(span.duration_nanos.max(0));
                let service = names.label(id);
                let proxy = record.stream.proxy();
                Some(JourneySpan { record, service, proxy, parent: None, start, end, kind: span.kind })
            })
            .collect();
        let positions: HashMap<SpanId, usize> =
            spans.iter().enumerate().filter_map(|(index, span)| Some((span.record.span_id?, index))).collect();
        let mut children = HashMap::<usize, Vec<usize>>::new();
        let mut roots = Vec::new();
        for index in 0..spans.len() {
            let parent = spans[index].record.span.and_then(|span| positions.get(&span.parent_span_id?).copied());
            let Some(parent) = parent.filter(|parent| *parent != index) else {
                roots.push(index);
                continue;
            };
            children.entry(parent).or_default().push(index);
            spans[index].parent = Some(parent);
            // An SDK that states no namespace is in that of its sidecar.
            let name = spans[index].record.stream.service();
            if name == Some(&spans[index].service) && name == spans[parent].record.stream.service() {
                spans[index].service = spans[parent].service.clone();
            }
        }
        let mut counted = HashMap::<Box<str>, (u32, u32)>::new();
        for (log, id) in logs.iter().zip(&ids[records.len()..]) {
            let (all, warnings) = counted.entry(names.label(id)).or_default();
            *all += 1;
            *warnings += u32::from(log.severity.level().is_some_and(|level| level >= Level::Warn));
        }
        Way { spans, children, roots, logs: counted }
    }

    fn below(&self, index: usize) -> &[usize] {
        self.children.get(&index).map_or(&[], Vec::as_slice)
    }

    /// The step that a span belongs to; `None` for work within its service.
    fn position(&self, index: usize, of: Option<&str>) -> Option<StepKey> {
        let span = &self.spans[index];
        if let Some(topic) = waited_in(span.record) {
            return Some((StepKind::Waiting, topic.into()));
        }
        if span.kind == SpanKind::Consumer {
            return Some((StepKind::Consumer, span.service.clone()));
        }
        let is_behind_sidecar = span.parent.is_some_and(|parent| self.spans[parent].proxy == Some(ProxyRole::Inbound));
        let is_outbound = span.proxy == Some(ProxyRole::Outbound);
        // A client of SQS sends no trace with its request, so the queue-bridge's publish is right below the client's span.
        let is_publish = span.kind == SpanKind::Producer && span.record.stream.service() == Some(OWN_SERVICE);
        let is_entered = of != Some(&span.service) && !is_publish;
        if is_entered || (span.kind == SpanKind::Server && !is_outbound && !is_behind_sidecar) {
            return Some((StepKind::Service, span.service.clone()));
        }
        let is_call = is_outbound || (span.kind.is_call() && span.proxy != Some(ProxyRole::Inbound));
        // A span around or within the one that counts is part of the same call.
        let is_nested = span.parent.iter().chain(self.below(index)).any(|other| self.spans[*other].kind.is_call());
        if !is_call || (span.is_uncounted() && is_nested) {
            return None;
        }
        let (proxies, is_served) = self.way_out(index);
        // The callee's span describes the call better.
        if is_served {
            return None;
        }
        let upstream = proxies.iter().find_map(|proxy| read_proxy_facts(self.spans[*proxy].record).upstream);
        let named = record_peer(span.record);
        let peer = match upstream {
            Some(name) if named.as_ref().is_none_or(|peer| peer.kind == PeerKind::External) => {
                Peer { kind: PeerKind::External, name }
            }
            _ => named?,
        };
        let kind = match peer.kind {
            PeerKind::Database => StepKind::Database,
            PeerKind::Cache => StepKind::Cache,
            PeerKind::Queue => StepKind::Queue,
            PeerKind::External => StepKind::External,
        };
        Some((kind, peer.name))
    }

    /// The spans of the caller's proxy that a call went through, and whether another service served it.
    fn way_out(&self, call: usize) -> (Vec<usize>, bool) {
        let service = &self.spans[call].service;
        let mut way = vec![call];
        // A proxy has a span for the request, and below it one for each attempt.
        let mut level = 0..1;
        for _ in 0..3 {
            let below: Vec<usize> = way[level].iter().flat_map(|index| self.below(*index)).copied().collect();
            let is_callee =
                |child: &JourneySpan<'_>| child.service != *service || child.proxy == Some(ProxyRole::Inbound);
            if below.iter().any(|child| is_callee(&self.spans[*child])) {
                return (Vec::new(), true);
            }
            let first = way.len();
            way.extend(below.into_iter().filter(|child| self.spans[*child].proxy.is_some()));
            level = first..way.len();
        }
        way.retain(|index| self.spans[*index].proxy.is_some());
        (way, false)
    }

    /// The spans of a step: its members, and their descendants that belong to no other step.
    fn within(&self, members: &[usize], kind: StepKind) -> Vec<usize> {
        let mut all = members.to_vec();
        let mut next = 0;
        while let Some(index) = all.get(next).copied() {
            let service = &self.spans[index].service;
            all.extend(self.below(index).iter().filter(|child: &&usize| match kind {
                StepKind::Service | StepKind::Consumer => self.position(**child, Some(service)).is_none(),
                StepKind::Cache | StepKind::Database | StepKind::Queue | StepKind::Waiting | StepKind::External => {
                    self.is_outbound_of(**child, service)
                }
            }));
            next += 1;
        }
        all
    }

    fn is_outbound_of(&self, index: usize, service: &str) -> bool {
        self.spans[index].proxy == Some(ProxyRole::Outbound) && *self.spans[index].service == *service
    }

    fn proxy(&self, spans: &[usize]) -> Option<StepProxy> {
        let mut found: Option<StepProxy> = None;
        for index in spans.iter().filter(|index| self.spans[**index].proxy.is_some()) {
            let span = &self.spans[*index];
            let proxy = found.get_or_insert_default();
            proxy.refusal = proxy.refusal.or_else(|| read_proxy_facts(span.record).refusal);
            // What a service without an SDK calls is not what its sidecar waited for.
            let children = self
                .below(*index)
                .iter()
                .map(|child| &self.spans[*child])
                .filter(|child| span.proxy != Some(ProxyRole::Inbound) || child.proxy != Some(ProxyRole::Outbound));
            let passed_on: Vec<(i64, i64)> = children.map(|child| (child.start, child.end)).collect();
            if let Some(retries) = passed_on.len().checked_sub(1) {
                proxy.nanos = proxy.nanos.saturating_add(covered(vec![(span.start, span.end)], &passed_on));
                proxy.retries = proxy.retries.saturating_add(u32::try_from(retries).unwrap_or(u32::MAX));
            }
        }
        found
    }

    /// Finds the steps among spans and their descendants within the same service.
    fn gather(&self, spans: &[usize], of: Option<&str>, found: &mut BTreeMap<StepKey, GatheredStep>) {
        let mut left: Vec<usize> = spans.to_vec();
        while let Some(index) = left.pop() {
            match self.position(index, of) {
                Some(step) => {
                    let is_work = matches!(step.0, StepKind::Service | StepKind::Consumer);
                    let gathered = found.entry(step).or_default();
                    gathered.members.push(index);
                    // The proxy's spans of an unanswered call belong to that call.
                    let service = &self.spans[index].service;
                    let below =
                        self.below(index).iter().filter(|child| is_work || !self.is_outbound_of(**child, service));
                    gathered.below.extend(below);
                }
                None => left.extend(self.below(index)),
            }
        }
    }

    fn tell(&self, spans: &[usize], depth: u32, steps: &mut Vec<RequestStep>) {
        self.tell_of(spans, None, depth, steps);
    }

    fn tell_of(&self, spans: &[usize], of: Option<&str>, depth: u32, steps: &mut Vec<RequestStep>) {
        if depth > DEPTH_MAX {
            return;
        }
        let mut found = BTreeMap::new();
        self.gather(spans, of, &mut found);
        let has_wait = found.keys().any(|(kind, _)| *kind == StepKind::Waiting);
        let mut found: Vec<(StepKey, GatheredStep)> = found.into_iter().collect();
        found.sort_by_key(|(_, gathered)| gathered.members.iter().map(|member| self.spans[*member].start).min());
        for ((kind, name), GatheredStep { members, below }) in found {
            let service = &*self.spans[members[0]].service;
            let inner = if kind == StepKind::Waiting { None } else { Some(service) };
            if kind == StepKind::Consumer && !has_wait {
                steps.extend(self.wait_before(&members, depth));
            }
            steps.push(self.step(kind, name, depth, &members, &below));
            self.tell_of(&below, inner, depth + 1, steps);
        }
    }

    /// The time from the end of a producer to the start of its first consumer.
    fn wait_before(&self, consumers: &[usize], depth: u32) -> Option<RequestStep> {
        let first = consumers.iter().map(|index| &self.spans[*index]).min_by_key(|span| span.start)?;
        let producer = first.parent.map(|parent| &self.spans[parent]).filter(|span| span.kind == SpanKind::Producer)?;
        let nanos = Some(first.start.saturating_sub(producer.end)).filter(|nanos| *nanos >= WAIT_NANOS_MIN)?;
        Some(RequestStep {
            kind: StepKind::Waiting,
            name: record_peer(first.record)
                .or_else(|| record_peer(producer.record))
                .map_or_else(|| first.service.clone(), |queue| queue.name),
            work: Box::default(),
            depth,
            start: Timestamp(producer.end),
            duration_nanos: nanos,
            own_nanos: nanos,
            times: 1,
            errors: 0,
            warnings: 0,
            logs: 0,
            proxy: None,
        })
    }

    fn step(&self, kind: StepKind, name: Box<str>, depth: u32, members: &[usize], below: &[usize]) -> RequestStep {
        let spans = || members.iter().map(|member| &self.spans[*member]);
        let first = spans().min_by_key(|span| span.start).expect("a step has a span");
        let end = spans().map(|span| span.end).max().unwrap_or(first.end);
        // Only work in other places counts as waiting.
        let mut elsewhere = BTreeMap::new();
        self.gather(below, Some(&first.service), &mut elsewhere);
        // The sender does not wait while its message is in a queue.
        elsewhere.retain(|(kind, _), _| !matches!(kind, StepKind::Waiting | StepKind::Consumer));
        let waits = elsewhere.values().flat_map(|gathered| &gathered.members).map(|member| &self.spans[*member]);
        let waits: Vec<(i64, i64)> = waits.map(|span| (span.start, span.end)).collect();
        let covered_time = covered(spans().map(|span| (span.start, span.end)).collect(), &waits);
        let (logs, warnings) = match kind {
            StepKind::Service | StepKind::Consumer => self.logs.get(&first.service).copied().unwrap_or_default(),
            StepKind::Cache | StepKind::Database | StepKind::Queue | StepKind::Waiting | StepKind::External => (0, 0),
        };
        let within = self.within(members, kind);
        // A service names a request better than its sidecar does, and knows better whether it failed.
        let own_requests = within
            .iter()
            .map(|index| &self.spans[*index])
            .filter(|span| span.proxy.is_none() && span.kind == SpanKind::Server);
        let counted = || spans().filter(|span| !span.is_uncounted());
        let is_call = !matches!(kind, StepKind::Service | StepKind::Consumer);
        let telling = if is_call {
            counted().max_by_key(|span| (has_failed(span), span.end - span.start, -span.start))
        } else {
            None
        };
        // Waiting for a connection is worth naming if it took most of the time.
        let longest = spans().filter(|span| is_call && span.is_uncounted()).max_by_key(|span| span.end - span.start);
        let longest = longest.filter(|longest| {
            telling.is_some_and(|span| !has_failed(span) && (longest.end - longest.start) / 2 > span.end - span.start)
        });
        let named = own_requests.clone().min_by_key(|span| span.start).or(longest).or(telling).unwrap_or(first);
        let errors =
            counted().filter(|span| has_failed(span)).count().max(own_requests.filter(|span| has_failed(span)).count());
        RequestStep {
            kind,
            name,
            work: match &named.record.body {
                Value::Str(work) => work.clone(),
                _ => Box::default(),
            },
            depth,
            start: Timestamp(first.start),
            duration_nanos: end.saturating_sub(first.start),
            own_nanos: covered_time,
            times: u32::try_from(counted().count().max(1)).unwrap_or(u32::MAX),
            errors: u32::try_from(errors).unwrap_or(u32::MAX),
            warnings,
            logs,
            proxy: self.proxy(&within),
        }
    }
}

/// Whether the span's status is an error.
fn has_failed(span: &JourneySpan<'_>) -> bool {
    span.record.span.is_some_and(|span| span.status == SpanStatus::Error)
}

/// The topic that a message waited in, when the span is about that.
fn waited_in(record: &Record) -> Option<&str> {
    let is_waiting = record.span?.kind == SpanKind::Internal
        && matches!(&record.body, Value::Str(name) if name.starts_with("wait in "));
    if !is_waiting {
        return None;
    }
    match record.attribute(DESTINATION)? {
        Value::Str(topic) => Some(topic),
        _ => None,
    }
}

/// How much time some stretches cover that `without` does not.
pub fn covered(mut stretches: Vec<(i64, i64)>, without: &[(i64, i64)]) -> i64 {
    let whole = union_length(&mut stretches);
    let first = stretches.first().map_or(0, |stretch| stretch.0);
    let last = stretches.iter().map(|stretch| stretch.1).max().unwrap_or(0);
    let mut waited: Vec<(i64, i64)> =
        without.iter().map(|(start, end)| ((*start).clamp(first, last), (*end).clamp(first, last))).collect();
    whole.saturating_sub(union_length(&mut waited)).max(0)
}

/// Sorts the stretches and measures them, counting overlaps once.
fn union_length(stretches: &mut [(i64, i64)]) -> i64 {
    stretches.sort_unstable();
    let mut sum = 0i64;
    let mut reached = i64::MIN;
    for (start, end) in stretches.iter() {
        sum = sum.saturating_add(end.saturating_sub((*start).max(reached)).max(0));
        reached = reached.max(*end);
    }
    sum
}

#[cfg(test)]
mod tests;
