//! What a finding about spans or metrics says.

use crate::releases::Release;
use crate::shared::SharedValue;
use basics::Timestamp;
use infrastructure::{Facts, ProblemKind};
use insights::{NodeKind, Stats};
use model::gateway::{CLIENT_KEY, ROUTE_KEY};
use model::{ProxyRefusal, TimeRange};
use std::time::Duration;

/// Findings begin together if they are at most this far apart. Rare requests and metrics show trouble late.
/// A shorter time splits one outage into several incidents. A longer one hides a second fault inside the first.
const TOGETHER: Duration = Duration::from_secs(150);

/// The attribute with the id of a message in a queue.
pub(crate) const MESSAGE_ID_KEY: &str = "messaging.message.id";

/// Something that fails, is slow, has stopped or is running out.
#[derive(Debug, Clone, PartialEq)]
pub struct Fault {
    /// Names it without its times, so that it can be recognised in the result for another range.
    pub id: String,
    /// The id of its [`Incident`](super::Incident).
    pub incident: String,
    /// What is wrong. What fails may be slow as well.
    pub kind: FaultKind,
    /// The service that does the work. For a backlog it is the consumer group, and for a target that is down its job.
    pub service: Box<str>,
    /// What the service calls there, where the work is a call that no other span explains; or the queue that it reads.
    pub called: Option<CallTarget>,
    /// The caller, if the trouble is between the two services. Operations, figures and queries are then those of the caller.
    pub caller: Option<Caller>,
    /// Why a proxy refused the work, if it did.
    pub refusal: Option<ProxyRefusal>,
    /// The one value that is affected, if the rest of the work is fine. Figures and queries are then those of its spans.
    pub only: Option<Only>,
    /// The names of the spans.
    pub operations: Vec<Box<str>>,
    /// When the first affected span began.
    pub since: Timestamp,
    /// When the last one did; `None` while the fault continues.
    pub until: Option<Timestamp>,
    /// The number of separate bursts; 1 if it had no pause.
    pub episodes: usize,
    /// All such work in `counted`.
    pub during: FaultStats,
    /// The time of the fault, as far as it is within the examined time and no other fault distorts its figures.
    pub counted: TimeRange,
    /// All such work in `baseline`.
    pub before: FaultStats,
    /// A time before the fault.
    pub baseline: TimeRange,
    /// Its spans stand for different numbers of requests, so the share of affected ones is not a rate.
    pub is_sampled_unevenly: bool,
    /// The duration from which a span counts as slow.
    pub slow_nanos: Option<i64>,
    /// Services that failed or waited because of it, the nearest first.
    pub passed_on_by: Vec<Box<str>>,
    /// A version of the service that was deployed shortly before.
    pub release: Option<Release>,
    /// What the affected spans have in common, unlike others of this work.
    pub shared: Vec<SharedValue>,
    /// What traces or metrics say beyond the figures.
    pub detail: Option<Detail>,
    /// The exception of its failures as `Type: message`, with the message of the latest. Of a chain it is the root cause.
    pub error: Option<Box<str>>,
    /// The database statement that nearly all affected spans run.
    pub statement: Option<Box<str>>,
    /// Identifies why its spans fail; empty if that is not known. Failures without a cause in common are different findings.
    pub causes: Vec<Box<str>>,
    /// The search condition for those causes, which `query` includes if the work fails in other ways too.
    pub cause_condition: String,
    /// Where a fault of a host or of Kubernetes is; `None` for all other kinds.
    pub infrastructure: Option<Facts>,
    /// When it last got clearly worse. Its figures are counted from then.
    pub worsened: Option<Timestamp>,
    /// The query for the affected spans.
    pub query: String,
    /// The query for all such work.
    pub all_query: String,
}

/// What is wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FaultKind {
    /// Spans fail.
    Failure,
    /// Spans take long.
    Delay,
    /// Requests get a client error, such as 401 or 429.
    Refusals,
    /// Messages wait long for their consumer.
    Wait,
    /// Requests lack a call, a span or a log line that they used to have.
    Missing,
    /// A service handles no more requests or messages.
    Silence,
    /// Far fewer requests arrive.
    Traffic,
    /// Messages pile up in a queue.
    Backlog,
    /// A target cannot be scraped.
    Down,
    /// An instance uses much of its CPU limit.
    Cpu,
    /// An instance is near its memory limit.
    Memory,
    /// A heap is nearly full after garbage collection.
    Heap,
    /// An instance spends much of its time in garbage collection.
    Gc,
    /// Requests wait for a connection of a pool.
    Pool,
    /// An instance has far more threads or goroutines than usual.
    Threads,
    /// Nearly all request threads of an instance are busy, or its event loop is.
    Workers,
    /// Some instances of a service have stopped handling requests, and others go on.
    Instance,
    /// Messages have become dead letters.
    DeadLetters,
    /// A consumer takes messages and settles none.
    Unsettled,
    /// The metrics of an instance say that a circuit breaker is open.
    Breaker,
    /// A host, a node, a workload or a volume has a fault.
    Infrastructure(ProblemKind),
}

impl FaultKind {
    /// All of them. Their indexes here are stored, so new ones are appended.
    pub const ALL: [FaultKind; 30] = {
        use FaultKind::*;
        [
            Failure,
            Delay,
            Refusals,
            Wait,
            Missing,
            Silence,
            Traffic,
            Backlog,
            Down,
            Cpu,
            Memory,
            Heap,
            Gc,
            Pool,
            Threads,
            Workers,
            Instance,
            DeadLetters,
            Unsettled,
            Infrastructure(ProblemKind::OutOfMemory),
            Infrastructure(ProblemKind::CrashLoop),
            Infrastructure(ProblemKind::Rollout),
            Infrastructure(ProblemKind::Unavailable),
            Infrastructure(ProblemKind::NodeNotReady),
            Infrastructure(ProblemKind::NodePressure),
            Infrastructure(ProblemKind::Disk),
            Infrastructure(ProblemKind::Volume),
            Infrastructure(ProblemKind::HostCpu),
            Infrastructure(ProblemKind::HostMemory),
            Breaker,
        ]
    };

    /// The name in API responses.
    pub fn name(self) -> &'static str {
        match self {
            FaultKind::Failure => "failure",
            FaultKind::Delay => "delay",
            FaultKind::Refusals => "refusals",
            FaultKind::Wait => "wait",
            FaultKind::Missing => "missing",
            FaultKind::Silence => "silence",
            FaultKind::Traffic => "traffic",
            FaultKind::Backlog => "backlog",
            FaultKind::Down => "down",
            FaultKind::Cpu => "cpu",
            FaultKind::Memory => "memory",
            FaultKind::Heap => "heap",
            FaultKind::Gc => "gc",
            FaultKind::Pool => "pool",
            FaultKind::Threads => "threads",
            FaultKind::Workers => "workers",
            FaultKind::Instance => "instance",
            FaultKind::DeadLetters => "dead_letters",
            FaultKind::Unsettled => "unsettled",
            FaultKind::Breaker => "breaker",
            FaultKind::Infrastructure(kind) => kind.name(),
        }
    }

    /// Whether an instance runs out of something by itself, which is a cause and never an effect.
    pub(crate) fn is_saturation(self) -> bool {
        matches!(self, FaultKind::Cpu | FaultKind::Memory | FaultKind::Heap | FaultKind::Gc)
    }

    /// Whether work piles up in an instance or is turned away, as it is whenever anything is slow.
    pub(crate) fn is_congestion(self) -> bool {
        matches!(self, FaultKind::Pool | FaultKind::Threads | FaultKind::Workers | FaultKind::Breaker)
    }

    /// Whether it is about the state of a queue, which its consumer causes.
    pub(crate) fn is_of_queue(self) -> bool {
        matches!(self, FaultKind::Backlog | FaultKind::Wait | FaultKind::DeadLetters | FaultKind::Unsettled)
    }

    /// Whether its query picks the bad spans out of all its work.
    pub fn has_bad_spans(self) -> bool {
        matches!(self, FaultKind::Failure | FaultKind::Delay | FaultKind::Refusals)
    }
}

/// What traces or metrics say about a fault. [`DetailKind`] gives the meaning of the other fields; unused ones are empty or 0.
#[derive(Debug, Clone, PartialEq)]
pub struct Detail {
    /// What it is about.
    pub kind: DetailKind,
    /// Names of exceptions, spans, callees or instances.
    pub names: Vec<Box<str>>,
    /// A figure during the fault.
    pub value: f64,
    /// The same figure before it.
    pub before: f64,
    /// The query behind `value`.
    pub query: String,
}

/// What a [`Detail`] is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DetailKind {
    /// The fault is about exceptions of these types.
    Exception,
    /// The requests got these status codes.
    Status,
    /// The time is spent in this span of the service.
    Span,
    /// The service waits longer for all these callees, whose own spans are as fast as before.
    Callees,
    /// Each request makes this call `value` times, by sampled traces.
    Repeats,
    /// Requests lack these calls or spans. `value` is the share of sampled requests that have the first, and `query` finds it.
    MissingSpans,
    /// Requests lack these log lines. `value` is the share of sampled requests that have the first.
    MissingLines,
    /// `value` is the median wait of sampled messages, in nanoseconds.
    Wait,
    /// `value` calls or messages were sent to the service meanwhile, and `query` finds their spans.
    Sent,
    /// `value` is the latest result of the PromQL `query` during the fault, for this instance or queue.
    Metric,
    /// This step is no slower, but more requests have it. `value` is their share of the sampled ones, and `query` finds the step.
    Frequent,
    /// These `value` instances have stopped, of `before` that were running.
    Instances,
    /// The consumer kept messages until their leases expired.
    ExpiredLeases,
    /// The failures are attempts at the messages with these ids.
    Messages,
}

impl DetailKind {
    /// All of them. Their indexes here are stored, so new ones are appended.
    pub const ALL: [DetailKind; 14] = {
        use DetailKind::*;
        [
            Exception,
            Status,
            Span,
            Callees,
            Repeats,
            MissingSpans,
            MissingLines,
            Wait,
            Sent,
            Metric,
            Frequent,
            Instances,
            ExpiredLeases,
            Messages,
        ]
    };

    /// The name in API responses.
    pub fn name(self) -> &'static str {
        match self {
            DetailKind::Exception => "exception",
            DetailKind::Status => "status",
            DetailKind::Span => "span",
            DetailKind::Callees => "callees",
            DetailKind::Repeats => "repeats",
            DetailKind::MissingSpans => "missing_spans",
            DetailKind::MissingLines => "missing_lines",
            DetailKind::Wait => "wait",
            DetailKind::Sent => "sent",
            DetailKind::Metric => "metric",
            DetailKind::Frequent => "frequent",
            DetailKind::Instances => "instances",
            DetailKind::ExpiredLeases => "expired_leases",
            DetailKind::Messages => "messages",
        }
    }

    /// A detail that has only names.
    pub(crate) fn describe(self, names: impl IntoIterator<Item = Box<str>>) -> Detail {
        Detail { kind: self, names: names.into_iter().collect(), value: 0.0, before: 0.0, query: String::new() }
    }
}

/// The value of an attribute that a fault is limited to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Only {
    /// The key of the attribute, on the span or its resource.
    pub field: Box<str>,
    /// Its value.
    pub value: Box<str>,
    /// The same work without that value, since the fault began.
    pub others: FaultStats,
}

/// A database, cache, queue or server that a service calls.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CallTarget {
    /// Its name.
    pub name: Box<str>,
    /// What it is.
    pub kind: NodeKind,
}

/// A service whose calls to another one get no response, or take longer than the other's spans.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    /// Its name.
    pub name: Box<str>,
    /// Some were refused on their way: a circuit breaker is open, or no host is available.
    pub is_refused: bool,
}

/// How work went. Stored spans are counted, as in a search.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct FaultStats {
    /// How many spans, how many of them failed, how long they took. Of a fault about an exception, only its failures count.
    pub stats: Stats,
    /// How many were slow. Of a failure, only its failed spans count.
    pub slow: u64,
    /// How many the fault's query finds.
    pub affected: u64,
}

impl Fault {
    /// A fault that affects all the spans of a query, and is not counted yet.
    pub fn new(kind: FaultKind, service: &str, all_query: String, since: Timestamp) -> Fault {
        let no_time = TimeRange { start: since, end: since };
        Fault {
            id: String::new(),
            incident: String::new(),
            kind,
            service: service.into(),
            called: None,
            caller: None,
            refusal: None,
            only: None,
            operations: Vec::new(),
            since,
            until: None,
            episodes: 1,
            during: FaultStats::default(),
            counted: no_time,
            before: FaultStats::default(),
            baseline: no_time,
            is_sampled_unevenly: false,
            slow_nanos: None,
            passed_on_by: Vec::new(),
            release: None,
            shared: Vec::new(),
            detail: None,
            error: None,
            statement: None,
            causes: Vec::new(),
            cause_condition: String::new(),
            infrastructure: None,
            worsened: None,
            query: all_query.clone(),
            all_query,
        }
    }

    /// The service whose spans show the work.
    pub(crate) fn reporter(&self) -> &str {
        self.caller.as_ref().map_or(&self.service, |caller| &caller.name)
    }

    /// Whether its operations are the routes of a gateway.
    pub fn is_of_routes(&self) -> bool {
        [format!("{ROUTE_KEY}="), format!("{ROUTE_KEY} in ")].iter().any(|condition| self.all_query.contains(condition))
    }

    /// Whether a gateway's circuit breaker is open.
    pub(crate) fn is_of_breaker(&self) -> bool {
        self.refusal == Some(ProxyRefusal::CircuitBreaker) && self.is_of_routes()
    }

    /// The client that has sent most of its refused requests.
    pub(crate) fn client(&self) -> Option<&str> {
        let is_client = |shared: &&SharedValue| self.kind == FaultKind::Refusals && *shared.field == *CLIENT_KEY;
        self.shared.iter().find(is_client).map(|shared| &*shared.value)
    }

    /// Its detail, if that is of this kind.
    pub(crate) fn detail(&self, kind: DetailKind) -> Option<&Detail> {
        self.detail.as_ref().filter(|detail| detail.kind == kind)
    }

    /// Its kind and its place, from which its id is made.
    pub(crate) fn location(&self) -> String {
        // The service of a workload becomes known only with its first record.
        if let Some(facts) = &self.infrastructure {
            let part = if facts.kind.is_of_space() { format!(":{}", facts.part) } else { String::new() };
            return format!("{}:{}{part}", self.kind.name(), facts.object.path());
        }
        let mut parts = vec![self.kind.name().to_owned(), self.service.to_string()];
        parts.extend(self.called.as_ref().map(|called| format!("to:{}", called.name)));
        parts.extend(self.caller.as_ref().map(|caller| format!("from:{}", caller.name)));
        parts.extend(self.only.as_ref().map(|only| format!("{}={}", only.field, only.value)));
        parts.join(":")
    }

    /// Whether it is another fault, limited to one value.
    pub(crate) fn refines(&self, other: &Fault) -> bool {
        self.only.is_some()
            && other.only.is_none()
            && (self.kind, &self.service, &self.called, self.reporter())
                == (other.kind, &other.service, &other.called, other.reporter())
            && self.shares_operation(other)
            && self.shares_cause(other)
            && begin_together(self.since, other.since)
    }

    /// Whether two faults may have one cause. One that names none may have any.
    pub(crate) fn shares_cause(&self, other: &Fault) -> bool {
        self.causes.is_empty()
            || other.causes.is_empty()
            || self.causes.iter().any(|cause| other.causes.contains(cause))
    }

    /// The id of the message that has become a dead letter, if there is only one and spans name it.
    pub(crate) fn dead_letter(&self) -> Option<&str> {
        if self.kind != FaultKind::DeadLetters {
            return None;
        }
        self.shared.iter().find(|shared| *shared.field == *MESSAGE_ID_KEY).map(|shared| &*shared.value)
    }

    /// Whether its calls fail only after a long wait for a service.
    pub fn is_unanswered(&self) -> bool {
        let is_slow = self.during.slow * 2 > self.during.affected;
        self.kind == FaultKind::Failure && is_slow && self.caller.as_ref().is_some_and(|caller| !caller.is_refused)
    }

    /// Whether two faults have an operation in common. One that names none is about all.
    pub(crate) fn shares_operation(&self, other: &Fault) -> bool {
        [self, other].iter().any(|fault| fault.operations.is_empty())
            || self.operations.iter().any(|name| other.operations.contains(name))
    }
}

pub(crate) fn begin_together(timestamp: Timestamp, other: Timestamp) -> bool {
    distance(timestamp, other) <= TOGETHER
}

/// The time between two moments, in either order.
pub(crate) fn distance(timestamp: Timestamp, other: Timestamp) -> Duration {
    timestamp.since(other).max(other.since(timestamp))
}

/// Whether two sets of operations are the same work, given how many they share and how many the larger one has. A short fault
/// may miss the rare ones.
pub(crate) fn are_similar(shared: usize, larger: usize) -> bool {
    shared * 4 >= larger * 3
}
