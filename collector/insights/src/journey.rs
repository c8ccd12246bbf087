//! The path of one request from the gateway to the last consumer: services, their calls to caches, databases and
//! queues, the time that messages waited, and each one's share of the total.
//!
//! A waterfall has a line for each span; a journey has one for each place: five calls of one cache by one service are
//! one step, and so are three attempts of one call.
//!
//! Always true:
//! - a step is listed below the one that called it, in the order in which they began;
//! - a step's own time excludes the work that it waited for, so no time is counted twice among services that wait for
//!   each other.
//!
//! Start at [`journey`].

use crate::services::peer_of;
use basics::Timestamp;
use model::{Level, PeerKind, Record, SpanId, SpanKind, SpanStatus, Value};
use query::engine::UNNAMED_SERVICE;
use std::collections::{BTreeMap, HashMap};

/// Deepest step that is listed; deeper work is attributed to it.
const DEPTH_MAX: u32 = 32;
/// The attribute that names a topic.
const DESTINATION: &str = "messaging.destination.name";

/// One place on the way.
#[derive(Debug, Clone, PartialEq)]
pub struct RequestStep {
    /// What it is.
    pub kind: StepKind,
    /// The service, or what was called: `valkey/0`, `outrigger/orders`.
    pub name: Box<str>,
    /// What was done there first.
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
    /// As in answers.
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
struct Seen<'a> {
    record: &'a Record,
    service: &'a str,
    start: i64,
    end: i64,
    kind: SpanKind,
}

struct Way<'a> {
    spans: Vec<Seen<'a>>,
    children: HashMap<usize, Vec<usize>>,
    roots: Vec<usize>,
    /// Log records and warnings by service.
    logs: HashMap<&'a str, (u32, u32)>,
}

/// Identifies a step among the children of one place: its kind and name.
type StepKey = (StepKind, Box<str>);

#[derive(Default)]
struct Gathered {
    members: Vec<usize>,
    below: Vec<usize>,
}

impl<'a> Way<'a> {
    fn new(records: &'a [Record], logs: &'a [Record]) -> Way<'a> {
        let service_of = |record: &'a Record| record.stream.service().unwrap_or(UNNAMED_SERVICE);
        let seen = |record: &'a Record| {
            let span = record.span?;
            let start = record.position.time.0;
            let end = start.saturating_add(span.duration_nanos.max(0));
            Some(Seen { record, service: service_of(record), start, end, kind: span.kind })
        };
        let spans: Vec<Seen<'a>> = records.iter().filter_map(seen).collect();
        let places: HashMap<SpanId, usize> =
            spans.iter().enumerate().filter_map(|(place, span)| Some((span.record.span_id?, place))).collect();
        let (mut children, mut roots) = (HashMap::<usize, Vec<usize>>::new(), Vec::new());
        for (place, span) in spans.iter().enumerate() {
            let parent =
                span.record.span.and_then(|span| places.get(&span.parent_span_id?)).filter(|parent| **parent != place);
            match parent {
                Some(parent) => children.entry(*parent).or_default().push(place),
                None => roots.push(place),
            }
        }
        let mut counted = HashMap::<&str, (u32, u32)>::new();
        for log in logs {
            let (all, warnings) = counted.entry(service_of(log)).or_default();
            *all += 1;
            *warnings += u32::from(log.severity.level().is_some_and(|level| level >= Level::Warn));
        }
        Way { spans, children, roots, logs: counted }
    }

    fn below(&self, place: usize) -> &[usize] {
        self.children.get(&place).map_or(&[], Vec::as_slice)
    }

    /// The step that a span belongs to; `None` for work within its service.
    fn place_of(&self, place: usize, of: Option<&str>) -> Option<StepKey> {
        let span = &self.spans[place];
        if let Some(topic) = waited_in(span.record) {
            return Some((StepKind::Waiting, topic.into()));
        }
        let is_elsewhere = of != Some(span.service);
        if span.kind == SpanKind::Consumer {
            return Some((StepKind::Consumer, span.service.into()));
        }
        if is_elsewhere || span.kind == SpanKind::Server {
            return Some((StepKind::Service, span.service.into()));
        }
        // The callee's span describes the call better.
        let is_answered = self.below(place).iter().any(|child| self.spans[*child].service != span.service);
        if !span.kind.is_call() || is_answered {
            return None;
        }
        let (peer, _) = peer_of(span.record)?;
        let kind = match peer.kind {
            PeerKind::Database => StepKind::Database,
            PeerKind::Cache => StepKind::Cache,
            PeerKind::Queue => StepKind::Queue,
            PeerKind::External => StepKind::External,
        };
        Some((kind, peer.name))
    }

    /// Finds the steps among spans and their descendants within the same service.
    fn gather(&self, spans: &[usize], of: Option<&str>, found: &mut BTreeMap<StepKey, Gathered>) {
        let mut left: Vec<usize> = spans.to_vec();
        while let Some(place) = left.pop() {
            match self.place_of(place, of) {
                Some(step) => {
                    let gathered = found.entry(step).or_default();
                    gathered.members.push(place);
                    gathered.below.extend(self.below(place));
                }
                None => left.extend(self.below(place)),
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
        let mut found: Vec<(StepKey, Gathered)> = found.into_iter().collect();
        found.sort_by_key(|(_, gathered)| gathered.members.iter().map(|member| self.spans[*member].start).min());
        for ((kind, name), Gathered { members, below }) in found {
            let service = self.spans[members[0]].service;
            let inner = if kind == StepKind::Waiting { None } else { Some(service) };
            steps.push(self.step(kind, name, depth, &members, &below));
            self.tell_of(&below, inner, depth + 1, steps);
        }
    }

    fn step(&self, kind: StepKind, name: Box<str>, depth: u32, members: &[usize], below: &[usize]) -> RequestStep {
        let spans = || members.iter().map(|member| &self.spans[*member]);
        let first = spans().min_by_key(|span| span.start).expect("a step has a span");
        let end = spans().map(|span| span.end).max().unwrap_or(first.end);
        // Only work in other places counts as waiting.
        let mut elsewhere = BTreeMap::new();
        self.gather(below, Some(first.service), &mut elsewhere);
        // The sender does not wait while its message is in a queue.
        elsewhere.retain(|(kind, _), _| !matches!(kind, StepKind::Waiting | StepKind::Consumer));
        let waits = elsewhere.values().flat_map(|gathered| &gathered.members).map(|member| &self.spans[*member]);
        let waits: Vec<(i64, i64)> = waits.map(|span| (span.start, span.end)).collect();
        let own = covered(spans().map(|span| (span.start, span.end)).collect(), &waits);
        let (logs, warnings) = match kind {
            StepKind::Service | StepKind::Consumer => self.logs.get(first.service).copied().unwrap_or_default(),
            StepKind::Cache | StepKind::Database | StepKind::Queue | StepKind::Waiting | StepKind::External => (0, 0),
        };
        let is_error = |span: &&Seen<'_>| span.record.span.is_some_and(|span| span.status == SpanStatus::Error);
        RequestStep {
            kind,
            name,
            work: match &first.record.body {
                Value::Str(work) => work.clone(),
                _ => Box::default(),
            },
            depth,
            start: Timestamp(first.start),
            duration_nanos: end.saturating_sub(first.start),
            own_nanos: own,
            times: u32::try_from(members.len()).unwrap_or(u32::MAX),
            errors: u32::try_from(spans().filter(is_error).count()).unwrap_or(u32::MAX),
            warnings,
            logs,
        }
    }
}

/// The topic that a message waited in, when the span is about that.
fn waited_in(record: &Record) -> Option<&str> {
    let is_waiting = record.span?.kind == SpanKind::Internal
        && matches!(&record.body, Value::Str(name) if name.starts_with("wait in "));
    match record.attribute(DESTINATION).filter(|_| is_waiting)? {
        Value::Str(topic) => Some(topic),
        _ => None,
    }
}

/// How much time some stretches cover that `without` does not.
fn covered(mut stretches: Vec<(i64, i64)>, without: &[(i64, i64)]) -> i64 {
    let total = |stretches: &mut Vec<(i64, i64)>| {
        stretches.sort_unstable();
        let (mut sum, mut reached) = (0i64, i64::MIN);
        for (start, end) in stretches.iter() {
            sum = sum.saturating_add(end.saturating_sub((*start).max(reached)).max(0));
            reached = reached.max(*end);
        }
        sum
    };
    let whole = total(&mut stretches);
    let (first, last) =
        (stretches.first().map_or(0, |one| one.0), stretches.iter().map(|one| one.1).max().unwrap_or(0));
    let mut waited: Vec<(i64, i64)> =
        without.iter().map(|(start, end)| ((*start).clamp(first, last), (*end).clamp(first, last))).collect();
    whole.saturating_sub(total(&mut waited)).max(0)
}

#[cfg(test)]
mod tests;
