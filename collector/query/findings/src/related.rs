//! Decides whether one finding may be the reason for another.
//!
//! Findings are on one path if they hit the same sampled traces. In those traces the cause comes first: a service logs its error
//! before its caller fails, and is slow before its caller gives up. Findings without traces are related by their services,
//! instances and queues, and by their starts.
//!
//! Start at [`RelatedFinding::explains`].

mod platform;

use crate::fault::{DetailKind, Fault, FaultKind, begin_together};
use crate::finding::{Finding, NewPattern, PatternSource, Severity};
use crate::operations::{Operation, spread};
use crate::sample::{Sample, SampledSpan};
use basics::{TextHash, Timestamp};
use model::gateway::RequestSource;
use model::{SpanKind, TimeRange};
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::time::Duration;

/// An effect may show for this long after its cause has ended: requests time out, and metrics are sampled late.
pub(crate) const AFTERMATH: Duration = Duration::from_secs(60);
/// Hardly any gateway or client gives up sooner.
const TIMEOUT_NANOS_MIN: i64 = 1_000_000_000;
/// Bad spans that are followed up to the queues that they came from.
const FOLLOWED_MAX: usize = 12;
/// Parts of the types and messages of exceptions that a lack of time, memory, threads or connections causes, in lower case.
const EXHAUSTION_WORDS: [&str; 10] = [
    "timeout",
    "timed out",
    "deadline",
    "cancel",
    "memory",
    "pool",
    "connection",
    "rejected",
    "too many",
    "broken pipe",
];

/// A finding, with what relates it to others.
#[derive(Debug)]
pub(crate) struct RelatedFinding {
    pub(crate) finding: Finding,
    /// The sampled traces that it hits, each with the earliest time at which it shows there.
    pub(crate) hits: HashMap<u64, i64, TextHash>,
    /// The instances that it is about, or that report its bad spans, each with a count.
    pub(crate) instances: BTreeMap<u64, usize>,
    /// The queues that it is about, or whose messages it hits.
    queues: BTreeSet<Box<str>>,
    /// The nodes of targets that are down, as far as their labels name them.
    pub(crate) nodes: BTreeSet<Box<str>>,
    /// The queue-bridge reports its spans on behalf of a consumer.
    pub(crate) is_delivery: bool,
    /// Its spans were made of an access log, so they share no trace with any other.
    pub(crate) is_logged: bool,
    /// When its incident was closed after a recovery.
    pub(crate) closed: Option<Timestamp>,
}

impl From<Finding> for RelatedFinding {
    fn from(finding: Finding) -> RelatedFinding {
        let read = finding.fault().filter(|fault| !fault.kind.has_bad_spans()).and_then(|fault| fault.called.as_ref());
        let queues = read.map(|queue| queue_name(&queue.name)).into_iter().collect();
        RelatedFinding {
            finding,
            hits: HashMap::default(),
            instances: BTreeMap::new(),
            queues,
            nodes: BTreeSet::new(),
            is_delivery: false,
            is_logged: false,
            closed: None,
        }
    }
}

impl From<Fault> for RelatedFinding {
    fn from(fault: Fault) -> RelatedFinding {
        Finding::Fault(Box::new(fault)).into()
    }
}

impl RelatedFinding {
    /// A finding with its traces, each with a time at which it shows there.
    pub(crate) fn hitting(finding: Finding, hits: impl Iterator<Item = (u64, i64)>) -> RelatedFinding {
        let mut found = RelatedFinding::from(finding);
        for (trace, time) in hits {
            _ = found.hits.entry(trace).and_modify(|known| *known = time.min(*known)).or_insert(time);
        }
        found
    }

    /// A fault with its bad spans. A failure shows at the end of its span, and a delay as soon as the span is slow.
    pub(crate) fn from_spans(
        fault: Fault,
        sample: &Sample,
        operations: &BTreeSet<Operation>,
        is_bad: &dyn Fn(usize) -> bool,
    ) -> RelatedFinding {
        let slow = if fault.kind == FaultKind::Delay { fault.slow_nanos } else { None };
        let spans = operations.iter().flat_map(|operation| sample.spans(operation, fault.counted));
        let hit = |span: &SampledSpan| (span.trace(), slow.map_or(span.end(), |slow| span.start.saturating_add(slow)));
        // Other findings cannot hit a trace of which only the failed spans were read.
        let is_sampled = |span: &SampledSpan| span.is_in_slice || span.is_whole;
        let bad: Vec<usize> = spans.copied().filter(|at| is_bad(*at) && is_sampled(&sample.spans[*at])).collect();
        let mut found =
            RelatedFinding::hitting(Finding::Fault(Box::new(fault)), bad.iter().map(|at| hit(&sample.spans[*at])));
        found.is_logged = bad.first().is_some_and(|at| sample.class(*at).gateway == Some(RequestSource::AccessLog));
        if found.is_logged {
            found.hits.clear();
        }
        for at in &bad {
            *found.instances.entry(sample.spans[*at].instance).or_default() += 1;
        }
        for at in spread(bad, FOLLOWED_MAX) {
            let consumer = [at]
                .into_iter()
                .chain(sample.ancestors(at))
                .find(|above| sample.class(*above).kind == SpanKind::Consumer);
            let queue = consumer.and_then(|consumer| sample.operation(consumer).peer.as_ref());
            found.queues.extend(queue.map(|queue| queue_name(&queue.name)));
        }
        found.is_delivery = operations.iter().any(Operation::is_delivery);
        found
    }

    /// A fault whose detail may name instances.
    pub(crate) fn from_instances(fault: Fault, sample: &Sample) -> RelatedFinding {
        let names = fault.detail.as_ref().map_or(&[][..], |detail| &detail.names);
        let named =
            sample.instances.iter().filter(|(_, instance)| instance.names.iter().any(|name| names.contains(name)));
        RelatedFinding { instances: named.map(|(key, _)| (*key, 1)).collect(), ..fault.into() }
    }

    /// A fault that shows at the end of these requests.
    pub(crate) fn from_requests<'a>(fault: Fault, requests: impl Iterator<Item = &'a SampledSpan>) -> RelatedFinding {
        RelatedFinding::hitting(Finding::Fault(Box::new(fault)), requests.map(|span| (span.trace(), span.end())))
    }

    /// A pattern with the keys of its shapes.
    pub(crate) fn from_lines(pattern: NewPattern, sample: &Sample, shapes: &HashSet<u64>) -> RelatedFinding {
        let times = pattern.counted;
        let service = pattern.service.clone();
        let lines = sample.lines.iter().filter(|line| {
            line.trouble.is_some_and(|shape| shapes.contains(&shape)) && times.contains(Timestamp(line.time))
        });
        let spans = lines.filter_map(|line| Some((sample.span_with(line.span_key)?, line.time)));
        let hits = spans
            .filter(|(at, _)| sample.operation(*at).service == service)
            .map(|(at, time)| (sample.spans[at].trace(), time));
        RelatedFinding::hitting(Finding::Pattern(Box::new(pattern)), hits)
    }

    /// Whether it shows in a sampled trace.
    pub(crate) fn hits_trace(&self, trace: u64) -> bool {
        self.hits.contains_key(&trace)
    }

    /// Another finding that hits the same traces.
    pub(crate) fn with(self, finding: Finding) -> RelatedFinding {
        RelatedFinding { finding, ..self }
    }

    pub(crate) fn fault(&self) -> Option<&Fault> {
        self.finding.fault()
    }

    pub(crate) fn pattern(&self) -> Option<&NewPattern> {
        match &self.finding {
            Finding::Fault(_) => None,
            Finding::Pattern(pattern) => Some(pattern),
        }
    }

    pub(crate) fn kind(&self) -> Option<FaultKind> {
        self.fault().map(|fault| fault.kind)
    }

    pub(crate) fn is_delay(&self) -> bool {
        self.kind() == Some(FaultKind::Delay)
    }

    pub(crate) fn is_saturation(&self) -> bool {
        self.kind().is_some_and(FaultKind::is_saturation)
    }

    pub(crate) fn has_detail(&self, kind: DetailKind) -> bool {
        self.fault().is_some_and(|fault| fault.detail(kind).is_some())
    }

    /// Whether two findings are one incident.
    pub(crate) fn is_with(&self, other: &RelatedFinding) -> bool {
        self.explains(other) || other.explains(self) || self.has_common_cause(other)
    }

    /// Whether it may be the reason for another finding.
    pub(crate) fn explains(&self, other: &RelatedFinding) -> bool {
        if let Some(facts) = self.finding.infrastructure() {
            return self.underlies(facts, other);
        }
        // Nothing that a service reports explains a fault of the infrastructure.
        if other.finding.infrastructure().is_some() {
            return false;
        }
        // High CPU or memory use is always treated as a cause. Only a full heap explains the collections in it.
        let is_collected = self.kind() == Some(FaultKind::Heap) && other.is_saturation();
        if !self.reaches(other) || (other.is_saturation() && !is_collected) {
            return false;
        }
        if other.finding.is_of_gateway() && other.hits.is_empty() {
            return self.is_seen_by_gateway(other)
                && other.finding.since().since(self.finding.since()) <= other.finding.start_margin() + AFTERMATH;
        }
        let is_same_service = self.finding.service() == other.finding.service();
        let is_together = begin_together(self.finding.since(), other.finding.since());
        // The pair is (cause, effect), and `None` is a log pattern. The first matching arm decides. Findings from
        // metrics and findings of absent work have no traces, so the rules for their kinds come before the comparison
        // of traces.
        match (self.kind(), other.kind()) {
            // Memory fills long before anything fails. In a crash loop, only its latest peak is a finding.
            (Some(FaultKind::Memory | FaultKind::Heap), _) => {
                let is_loop = other.fault().is_some_and(|fault| fault.episodes > 1);
                (is_together || is_loop || self.finding.since() <= other.finding.since()) && self.starves(other)
            }
            // A target that has not answered for a while does not report new trouble.
            (Some(FaultKind::Down), _)
                if other.finding.since().since(self.finding.since()) > other.finding.start_margin() =>
            {
                false
            }
            (Some(FaultKind::Cpu | FaultKind::Gc | FaultKind::Down), _) => is_together && self.starves(other),
            (Some(FaultKind::Instance), _) => is_same_service && self.loses(other),
            // A drop in traffic causes nothing, and trouble in spans or logs does not explain a lost instance.
            (Some(FaultKind::Traffic), _) | (_, Some(FaultKind::Down | FaultKind::Instance)) => false,
            // A consumer that has resumed was only late, and the wait of its messages already reports that.
            (Some(FaultKind::Wait), Some(FaultKind::Silence)) => {
                is_together && is_same_service && other.finding.until().is_some()
            }
            (Some(FaultKind::Silence), Some(FaultKind::Wait)) if is_together && self.finding.until().is_some() => false,
            (_, Some(kind)) if kind.is_of_queue() => self.holds_up(other),
            (_, Some(kind)) if kind.is_congestion() => is_together && self.congests(other),
            (Some(kind), None) if kind.is_congestion() => is_together && is_same_service && other.may_be_exhaustion(),
            (Some(kind), _) if kind.is_congestion() || kind.is_of_queue() => false,
            (Some(FaultKind::Silence), Some(_)) => false,
            (Some(FaultKind::Silence), None) => is_together && is_same_service,
            // A service that does not respond or settle is already blamed for that. Its silence is the same outage.
            (_, Some(FaultKind::Silence)) => {
                let is_unanswered = is_same_service && self.fault().is_some_and(|fault| fault.caller.is_some());
                let is_unsettled = self.is_delivery
                    && !self.has_detail(DetailKind::Messages)
                    && (is_same_service || self.shares_queue(other));
                let is_in_time = self.finding.since().since(other.finding.since()) <= self.finding.start_margin();
                is_together && is_in_time && (is_unanswered || is_unsettled)
            }
            // An explained drop in traffic is left out, so a merely informational finding would hide a warning.
            (Some(FaultKind::Missing), Some(FaultKind::Traffic)) => false,
            (Some(_), Some(FaultKind::Traffic)) => is_together && (is_same_service || self.is_passed_on_by(other)),
            // A warning may be logged in any request, for any reason. Sharing traces with a finding does not make it
            // the cause, unless that finding is only a missing step.
            (None, _) if self.finding.severity() == Severity::Info && other.kind() != Some(FaultKind::Missing) => false,
            _ if other.blocks(self) => false,
            _ if self.blocks(other) => true,
            _ if self.hits.is_empty() || other.hits.is_empty() => self.explains_without_traces(other),
            (Some(FaultKind::Failure), None) => self.is_logged_as(other),
            // A slow step is in most traces of its route, and so in those of any other fault there.
            (Some(FaultKind::Delay), _) if !self.finding.begins_with(&other.finding) && !other.may_be_exhaustion() => {
                false
            }
            _ => is_together && self.precedes_in_traces(other),
        }
    }

    /// Whether two findings share a cause although neither explains the other.
    fn has_common_cause(&self, other: &RelatedFinding) -> bool {
        let is_same_service = self.finding.service() == other.finding.service();
        let is_together = begin_together(self.finding.since(), other.finding.since());
        let Some((ours, others)) = self.fault().zip(other.fault()) else {
            return is_same_service && is_together && self.finding.is_of_gateway() && other.finding.is_of_gateway();
        };
        if ours.infrastructure.is_some() || others.infrastructure.is_some() {
            return false;
        }
        // The targets of a lost node are down before Kubernetes says so.
        if is_together && !self.nodes.is_disjoint(&other.nodes) {
            return true;
        }
        // Several callers of one dependency; one service as seen by different callers; one version; one step of several routes.
        let is_same_callee = ours.called.is_some() && ours.called == others.called && !is_same_service;
        let is_seen_by_caller = is_same_service && (ours.caller.is_some() || others.caller.is_some());
        let is_same_release = ours.release.is_some() && ours.release == others.release;
        let is_same_cache =
            is_same_service && self.has_detail(DetailKind::Frequent) && other.has_detail(DetailKind::Frequent);
        let is_same_kind = ours.kind == others.kind;
        // A callee fails some calls and is slow in the others.
        let is_same_work =
            is_same_service && ours.called == others.called && !is_same_kind && ours.shares_operation(others);
        let are_exhausted = is_same_service && !is_same_kind && self.may_be_exhaustion() && other.may_be_exhaustion();
        let is_same_place = (is_same_kind && (is_same_callee || is_same_release || is_same_cache))
            || (ours.kind.has_bad_spans()
                && others.kind.has_bad_spans()
                && (is_seen_by_caller || is_same_work || are_exhausted));
        // A circuit breaker opens some time after the failures began.
        let is_refused =
            [ours, others].iter().any(|fault| fault.caller.as_ref().is_some_and(|caller| caller.is_refused));
        let is_same_route =
            ours.is_of_routes() && ours.reporter() == others.reporter() && ours.shares_operation(others);
        let is_tripped = is_same_route && others.is_of_routes() && (ours.is_of_breaker() || others.is_of_breaker());
        ours.refines(others)
            || (is_tripped && is_together)
            || others.refines(ours)
            || (is_same_place && (self.finding.begins_with(&other.finding) || (is_refused && is_together)))
    }

    /// Whether an effect overlaps it. Symptoms may also follow shortly after it, and anything may follow an exhausted instance.
    fn reaches(&self, effect: &RelatedFinding) -> bool {
        let mut time = self.finding.active_time();
        if effect.finding.is_symptom() || self.is_saturation() || effect.kind() == Some(FaultKind::Silence) {
            time.end = time.end.saturating_add(AFTERMATH);
        }
        time.start <= effect.finding.active_time().end.saturating_add(self.finding.start_margin())
            && effect.finding.since() <= time.end
    }

    /// Whether a gateway would log this pattern for it.
    fn is_seen_by_gateway(&self, other: &RelatedFinding) -> bool {
        let Some((fault, pattern)) = self.fault().zip(other.pattern()) else { return false };
        let fits = match fault.kind {
            FaultKind::Delay => {
                pattern.source == PatternSource::Upstream && fault.during.stats.p95_nanos >= Some(TIMEOUT_NANOS_MIN)
            }
            FaultKind::Refusals => !pattern.is_error,
            kind => matches!(
                kind,
                FaultKind::Failure | FaultKind::Silence | FaultKind::Instance | FaultKind::Down | FaultKind::Heap
            ),
        };
        fits && self.queues.is_empty()
    }

    fn is_passed_on_by(&self, other: &RelatedFinding) -> bool {
        self.fault().is_some_and(|fault| fault.passed_on_by.iter().any(|service| **service == *other.finding.service()))
    }

    /// Whether a lack of time or of a resource may be its reason. A bug in the code or a change in what requests do has another.
    fn may_be_exhaustion(&self) -> bool {
        let error = match &self.finding {
            Finding::Pattern(pattern) if pattern.source.is_exception() => Some(&*pattern.message),
            Finding::Pattern(_) => None,
            Finding::Fault(_) if self.has_detail(DetailKind::Frequent) || self.has_detail(DetailKind::Repeats) => {
                return false;
            }
            // A gateway refuses by the rules of a route.
            Finding::Fault(fault) if fault.kind == FaultKind::Refusals && fault.is_of_routes() => return false,
            Finding::Fault(fault) if fault.kind == FaultKind::Delay => return fault.called.is_none(),
            Finding::Fault(fault) if fault.caller.is_some() => None,
            Finding::Fault(fault) => fault.error.as_deref(),
        };
        error.map(str::to_lowercase).is_none_or(|error| EXHAUSTION_WORDS.iter().any(|word| error.contains(word)))
    }

    /// Whether this saturated or unreachable instance explains trouble of its service. That includes the slow calls that the
    /// service makes, although their findings may blame the callees.
    fn starves(&self, other: &RelatedFinding) -> bool {
        let service = self.finding.service();
        let is_reported_there = other.fault().is_none_or(|fault| fault.reporter() == service);
        let is_slow_call =
            other.is_delay() && is_reported_there && other.fault().is_some_and(|fault| fault.detail.is_none());
        if !is_slow_call && (other.finding.service() != service || !other.may_be_exhaustion()) {
            return false;
        }
        // Trouble that healthy instances have too has another cause.
        let all: usize = other.instances.values().sum();
        let there: usize = if self.instances.is_empty() {
            // Spans do not have the addresses of scraped targets, but these cannot be more instances than they are.
            let targets = self.fault().and_then(|fault| fault.detail.as_ref()).map_or(0, |detail| detail.names.len());
            let mut counts: Vec<usize> = other.instances.values().copied().collect();
            counts.sort_unstable();
            counts.into_iter().rev().take(targets).sum()
        } else {
            self.instances.keys().filter_map(|key| other.instances.get(key)).sum()
        };
        !is_reported_there || there * 4 >= all * 3
    }

    /// Whether this stop of an instance explains trouble of its service.
    fn loses(&self, other: &RelatedFinding) -> bool {
        let is_unanswered =
            other.fault().is_some_and(|fault| fault.caller.is_some() || fault.kind == FaultKind::Traffic);
        let is_there =
            !other.instances.is_empty() && other.instances.keys().all(|key| self.instances.contains_key(key));
        (is_unanswered || is_there) && begin_together(self.finding.since(), other.finding.since())
    }

    /// Whether it is trouble of the consumer of a queue. A backlog is named after its consumer group or its queue, which may differ
    /// from the name of the service.
    fn holds_up(&self, queue: &RelatedFinding) -> bool {
        let is_same_service = self.finding.service() == queue.finding.service();
        let is_together = begin_together(self.finding.since(), queue.finding.since());
        if queue.fault().is_some_and(|fault| fault.dead_letter().is_some()) {
            return queue.hits.keys().any(|trace| self.hits_trace(*trace));
        }
        // Two subscriptions of one topic have nothing to do with each other.
        if self.is_delivery && queue.kind() != Some(FaultKind::Wait) {
            return is_same_service;
        }
        if self.kind().is_some_and(|kind| kind.is_of_queue() && kind != FaultKind::Wait)
            && queue.kind() != Some(FaultKind::Wait)
        {
            return is_same_service && self.shares_queue(queue);
        }
        if self.shares_queue(queue) { is_same_service || is_together } else { is_same_service && is_together }
    }

    fn shares_queue(&self, other: &RelatedFinding) -> bool {
        !self.queues.is_disjoint(&other.queues)
    }

    /// Whether it keeps the threads or the connections of a service busy.
    fn congests(&self, other: &RelatedFinding) -> bool {
        let is_there = self.finding.service() == other.finding.service() || self.is_passed_on_by(other);
        // A breaker opens for failures too, and its gateway's spans may report the same.
        if other.kind() == Some(FaultKind::Breaker) {
            let is_earlier = self.finding.since() <= other.finding.since();
            let is_trouble = is_earlier && (self.is_delay() || self.kind() == Some(FaultKind::Failure));
            return is_there && (is_trouble || self.fault().is_some_and(Fault::is_of_breaker));
        }
        let is_waiting = self.is_delay() || self.kind().is_some_and(FaultKind::is_congestion);
        is_there && (is_waiting || (self.kind() == Some(FaultKind::Failure) && self.may_be_exhaustion()))
    }

    /// Whether it is what keeps a service from answering. The spans of a service that hangs end after those of its callers, or never.
    fn blocks(&self, other: &RelatedFinding) -> bool {
        let Some((ours, others)) = self.fault().zip(other.fault()) else { return false };
        let is_waiting = ours.kind == FaultKind::Delay || ours.is_unanswered();
        is_waiting
            && others.is_unanswered()
            && *ours.reporter() == *others.service
            && self.finding.begins_with(&other.finding)
    }

    /// Without traces to compare, a fault explains the log patterns of its own service, and the findings of the callers that it
    /// affects. A caller's finding about one of its own dependencies has another cause.
    fn explains_without_traces(&self, other: &RelatedFinding) -> bool {
        let is_same_service = self.finding.service() == other.finding.service();
        match other.fault() {
            Some(effect) => {
                self.is_passed_on_by(other) && effect.called.is_none() && self.finding.begins_with(&other.finding)
            }
            None => {
                let is_in_time = begin_together(self.finding.since(), other.finding.since())
                    || other.finding.since() < self.finding.since();
                self.kind().is_some() && (is_same_service || self.is_passed_on_by(other)) && is_in_time
            }
        }
    }

    /// Whether these failures are logged with a pattern. That may have begun with an earlier fault, and be shared with others.
    fn is_logged_as(&self, other: &RelatedFinding) -> bool {
        // Where spans name no exception, a later one in the logs is the only sign of a second fault.
        let is_later = other.finding.since().since(self.finding.since()) > other.finding.start_margin();
        let is_exception = other.pattern().is_some_and(|pattern| pattern.source.is_exception());
        let is_same_service = self.finding.service() == other.finding.service();
        if is_later && is_exception && is_same_service && !self.has_detail(DetailKind::Exception) {
            return false;
        }
        let (shared, earlier) = self.compare_traces(other);
        shared * 2 >= other.hits.len().min(self.hits.len()) && (is_same_service || earlier * 2 > shared)
    }

    /// Whether it shows in at least half of the effect's traces, and comes first in most of those. Within one service the order is
    /// not tested, so two findings there may explain each other.
    fn precedes_in_traces(&self, other: &RelatedFinding) -> bool {
        let (shared, earlier) = self.compare_traces(other);
        shared * 2 >= other.hits.len() && (earlier * 2 > shared || self.finding.service() == other.finding.service())
    }

    /// Counts the traces that both hit, and those of them in which this finding shows first.
    fn compare_traces(&self, other: &RelatedFinding) -> (usize, usize) {
        let shared = other.hits.iter().filter_map(|(trace, time)| Some((self.hits.get(trace)?, time)));
        shared.fold((0, 0), |(count, earlier), (ours, others)| (count + 1, earlier + usize::from(ours <= others)))
    }
}

/// The name of a queue as metrics have it. Spans name it with its broker.
fn queue_name(name: &str) -> Box<str> {
    name.rsplit('/').next().unwrap_or(name).into()
}

/// The time from the start of the earliest of these findings to their last sign of trouble.
pub(crate) fn active_time<'a>(findings: impl Iterator<Item = &'a Finding>) -> Option<TimeRange> {
    findings
        .map(Finding::active_time)
        .reduce(|all, time| TimeRange { start: all.start.min(time.start), end: all.end.max(time.end) })
}
