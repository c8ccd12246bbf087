//! A finding of either kind, and how urgent it is.

use crate::fault::{DetailKind, Fault, FaultKind, are_similar};
use crate::shared::SharedValue;
use basics::Timestamp;
use infrastructure::{Facts, ObjectKind, ProblemKind};
use model::{Record, TimeRange};
use std::time::Duration;

/// CPU and memory are a finding from this share, if they have grown by this factor.
pub(crate) const FULL_SHARE: f64 = 0.9;

/// Begins the id of the finding of a resolved exception that has returned. The id of its group follows.
pub(crate) const RETURNED_ID_PREFIX: &str = "returned:";

/// A failure is critical when it affects at least this share of the spans. Below that it is a warning.
pub(crate) const CRITICAL_SHARE: f64 = 0.05;
/// Full CPU alone is worth a notification after this long: a process may need all of it to start.
const CPU_LASTS: Duration = Duration::from_secs(5 * 60);

/// The same for a busy runtime or pool. It takes two values of an SDK that reports once a minute.
const BUSY_LASTS: Duration = Duration::from_secs(90);
/// Nobody is woken for a median that grows by fewer nanoseconds.
const NOTICED_NANOS: i64 = 25_000_000;
/// Nor for fewer slow spans than this, if they are also less than this share.
const SPORADIC_SPANS: u64 = 20;
const SPORADIC_SHARE: f64 = 0.02;
/// A finding is seen at most this long after its cause began: in busy work, and at the latest, as in rare work and in metrics.
const SEEN_AFTER_MIN: Duration = Duration::from_secs(15);
const SEEN_AFTER_MAX: Duration = Duration::from_secs(150);
/// In between, it is seen within this many of its mean intervals. Chance exceeds that once in a thousand.
const SEEN_AFTER_CASES: f64 = 7.0;

/// A pattern that is new.
#[derive(Debug, Clone, PartialEq)]
pub struct NewPattern {
    /// Names it without its times.
    pub id: String,
    /// The id of its [`Incident`](super::Incident).
    pub incident: String,
    /// Its level is error or above.
    pub is_error: bool,
    /// What its records report.
    pub source: PatternSource,
    /// The service that logs it.
    pub service: Box<str>,
    /// The pattern, with `<_>` for what varies in it.
    pub pattern: Box<str>,
    /// The pattern with the values that all of its records share, and `…` for the rest. Exceptions and access logs are
    /// described by their fields instead.
    pub message: String,
    /// Its newest record.
    pub record: Option<Record>,
    /// When its first record was.
    pub since: Timestamp,
    /// When its last one was; `None` while it continues.
    pub until: Option<Timestamp>,
    /// How many there were in `counted`.
    pub records: u64,
    /// Its time, as far as that is within the examined time.
    pub counted: TimeRange,
    /// How many there were in `baseline`.
    pub before: u64,
    /// A time before it.
    pub baseline: TimeRange,
    /// What they have in common, unlike others of the service.
    pub shared: Vec<SharedValue>,
    /// The query for its records.
    pub query: String,
}

/// What the records of a pattern report.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum PatternSource {
    /// Anything else.
    #[default]
    Message,
    /// An exception.
    Exception,
    /// A request that a gateway has passed on, and that got an error status.
    Access,
    /// A request for which a gateway got no response.
    Upstream,
    /// An exception that was resolved, and is logged again.
    ReturnedInLogs,
    /// The same for one that only spans report. The query of the pattern is then one for spans.
    ReturnedInSpans,
}

impl PatternSource {
    /// All of them. Their indexes here are stored, so new ones are appended.
    pub const ALL: [PatternSource; 6] = {
        use PatternSource::*;
        [Message, Exception, Access, Upstream, ReturnedInLogs, ReturnedInSpans]
    };

    /// Whether it is an exception that was resolved, and has occurred again.
    pub fn is_returned(self) -> bool {
        matches!(self, PatternSource::ReturnedInLogs | PatternSource::ReturnedInSpans)
    }

    pub(crate) fn is_exception(self) -> bool {
        self == PatternSource::Exception || self.is_returned()
    }
}

/// How urgent a finding is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// It is shown, and nobody is notified.
    Info,
    /// Users may notice it.
    Warning,
    /// Work fails or is not done.
    Critical,
}

impl Severity {
    /// All of them. Their indexes here are stored.
    pub const ALL: [Severity; 3] = [Severity::Info, Severity::Warning, Severity::Critical];

    /// The name in API responses and labels.
    pub fn name(self) -> &'static str {
        match self {
            Severity::Info => "info",
            Severity::Warning => "warning",
            Severity::Critical => "critical",
        }
    }
}

/// A finding of either kind.
#[derive(Debug, Clone, PartialEq)]
pub enum Finding {
    /// About spans or metrics.
    Fault(Box<Fault>),
    /// About log records.
    Pattern(Box<NewPattern>),
}

impl Finding {
    /// Its fault, if it is one.
    pub fn fault(&self) -> Option<&Fault> {
        match self {
            Finding::Fault(fault) => Some(fault),
            Finding::Pattern(_) => None,
        }
    }

    /// Where it is, if it is a fault of a host or of Kubernetes.
    pub fn infrastructure(&self) -> Option<&Facts> {
        self.fault()?.infrastructure.as_ref()
    }

    /// The id of its group, if it reports that a resolved exception has returned.
    pub fn returned_group(&self) -> Option<u64> {
        let digits = self.id().strip_prefix(RETURNED_ID_PREFIX)?.split(':').next()?;
        u64::from_str_radix(digits, 16).ok()
    }

    /// Whether it is a fault that traces can illustrate.
    pub fn has_traces(&self) -> bool {
        self.fault().is_some_and(|fault| fault.kind.has_bad_spans())
    }

    /// Its service, and those that it is passed on to. The finding of a host is named after that host, which is no service.
    pub(crate) fn harmed_services(&self) -> impl Iterator<Item = &str> {
        let is_of_host = self.infrastructure().is_some_and(|facts| facts.object.kind == ObjectKind::Host);
        let own = (!is_of_host).then(|| self.service());
        let passed_on_by = self.fault().into_iter().flat_map(|fault| &fault.passed_on_by);
        own.into_iter().chain(passed_on_by.map(|name| &**name))
    }

    /// Its id, its incident's id and its end.
    pub(crate) fn state(&mut self) -> (&mut String, &mut String, &mut Option<Timestamp>) {
        match self {
            Finding::Fault(fault) => (&mut fault.id, &mut fault.incident, &mut fault.until),
            Finding::Pattern(pattern) => (&mut pattern.id, &mut pattern.incident, &mut pattern.until),
        }
    }

    fn facts(&self) -> (&str, &str, &str, Timestamp, Option<Timestamp>) {
        match self {
            Finding::Fault(fault) => (&fault.id, &fault.incident, &fault.service, fault.since, fault.until),
            Finding::Pattern(pattern) => {
                (&pattern.id, &pattern.incident, &pattern.service, pattern.since, pattern.until)
            }
        }
    }

    /// Names it without its times.
    pub fn id(&self) -> &str {
        self.facts().0
    }

    /// The id of its incident.
    pub fn incident(&self) -> &str {
        self.facts().1
    }

    /// The service that it blames.
    pub fn service(&self) -> &str {
        self.facts().2
    }

    /// When it began.
    pub fn since(&self) -> Timestamp {
        self.facts().3
    }

    /// When it ended; `None` while it continues.
    pub fn until(&self) -> Option<Timestamp> {
        self.facts().4
    }

    pub(crate) fn times(&self) -> TimeRange {
        TimeRange {
            start: self.since(),
            end: self.until().map_or(Timestamp::MAX, |last| Timestamp(last.0.saturating_add(1))),
        }
    }

    /// Like [`Finding::times`], but without the calm time in which its end is not certain yet.
    pub(crate) fn active_time(&self) -> TimeRange {
        let counted = match self {
            Finding::Fault(fault) => fault.counted,
            Finding::Pattern(pattern) => pattern.counted,
        };
        if self.until().is_some() { self.times() } else { TimeRange { start: self.since(), end: counted.end } }
    }

    /// How much later than its cause it may seem to have begun.
    pub(crate) fn start_margin(&self) -> Duration {
        let (cases, time) = match self {
            Finding::Pattern(pattern) => (pattern.records, pattern.counted),
            Finding::Fault(fault) if fault.kind.has_bad_spans() => (fault.during.affected, fault.counted),
            Finding::Fault(fault) if matches!(fault.kind, FaultKind::Silence | FaultKind::Instance) => {
                (fault.before.affected, fault.baseline)
            }
            Finding::Fault(_) => return SEEN_AFTER_MAX,
        };
        let wait = Duration::from_secs_f64(SEEN_AFTER_CASES * length_seconds(time) / cases.max(1) as f64);
        wait.saturating_add(SEEN_AFTER_MIN).min(SEEN_AFTER_MAX)
    }

    /// Whether two findings may have begun in the same moment.
    pub(crate) fn begins_with(&self, other: &Finding) -> bool {
        self.since().since(other.since()) <= self.start_margin()
            && other.since().since(self.since()) <= other.start_margin()
    }

    /// Whether it may accompany any fault, as a backlog does, or the line that a framework logs for each failed request.
    pub(crate) fn is_symptom(&self) -> bool {
        self.fault().is_none_or(|fault| {
            matches!(fault.kind, FaultKind::Missing | FaultKind::Traffic)
                || fault.kind == FaultKind::Infrastructure(ProblemKind::Unavailable)
                || fault.kind.is_of_queue()
                || fault.kind.is_congestion()
        })
    }

    /// Whether it is a gateway's report about the services behind it.
    pub(crate) fn is_of_gateway(&self) -> bool {
        matches!(self, Finding::Pattern(pattern) if matches!(pattern.source, PatternSource::Access | PatternSource::Upstream))
    }

    /// Whether two findings are about the same kind of trouble in the same place, apart from their times.
    pub(crate) fn is_same_as(&self, other: &Finding) -> bool {
        if let Some((ours, other)) = self.infrastructure().zip(other.infrastructure()) {
            return ours.is_same_as(other);
        }
        match (self, other) {
            (Finding::Fault(ours), Finding::Fault(other)) => {
                let subjects = [DetailKind::Instances, DetailKind::Messages]
                    .into_iter()
                    .find_map(|kind| ours.detail(kind).zip(other.detail(kind)));
                ours.location() == other.location()
                    && ours.shares_operation(other)
                    && ours.shares_cause(other)
                    && subjects.is_none_or(|(ours, other)| ours.names.iter().any(|name| other.names.contains(name)))
            }
            (Finding::Pattern(left), Finding::Pattern(right))
                if left.source.is_returned() && right.source.is_returned() =>
            {
                self.returned_group() == other.returned_group()
            }
            // A pattern changes as more shapes join it.
            (Finding::Pattern(ours), Finding::Pattern(other)) => {
                ours.service == other.service && (ours.pattern == other.pattern || ours.since == other.since)
            }
            (Finding::Fault(_), Finding::Pattern(_)) | (Finding::Pattern(_), Finding::Fault(_)) => false,
        }
    }

    /// Whether `later` is this trouble again, after a pause. Another set of routes, step, statement or version is another cause.
    pub(crate) fn is_repeated_by(&self, later: &Finding) -> bool {
        let Some((ours, other)) = self.fault().zip(later.fault()) else { return self.is_same_as(later) };
        if ours.infrastructure.is_some() {
            return self.is_same_as(later);
        }
        let shared = ours.operations.iter().filter(|name| other.operations.contains(name)).count();
        let is_call = ours.called.is_some() || ours.caller.is_some();
        let has_same_work = is_call || are_similar(shared, ours.operations.len().max(other.operations.len()));
        let has_same_statement =
            ours.statement.as_ref().zip(other.statement.as_ref()).is_none_or(|(ours, other)| ours == other);
        let [own_detail, other_detail] = [ours, other].map(|fault| fault.detail.as_ref().map(|detail| detail.kind));
        let is_new_version = other.release.as_ref().is_some_and(|release| release.time > ours.since);
        self.is_same_as(later)
            && has_same_work
            && has_same_statement
            && own_detail == other_detail
            && ours.is_unanswered() == other.is_unanswered()
            && !is_new_version
    }

    /// How urgent it is by itself.
    pub fn severity(&self) -> Severity {
        let fault = match self {
            Finding::Pattern(pattern) => return if pattern.is_error { Severity::Warning } else { Severity::Info },
            Finding::Fault(fault) => fault,
        };
        let value = fault.detail.as_ref().map_or(0.0, |detail| detail.value);
        let lasts = fault.counted.end.since(fault.since);
        match fault.kind {
            // The attempts at one message are many spans, and yet all other messages are fine.
            FaultKind::Failure if fault.detail(DetailKind::Messages).is_some() => Severity::Warning,
            FaultKind::Failure
                if fault.during.affected as f64 >= CRITICAL_SHARE * fault.during.stats.requests.max(1) as f64 =>
            {
                Severity::Critical
            }
            FaultKind::Silence | FaultKind::Backlog | FaultKind::Down | FaultKind::Instance | FaultKind::Unsettled => {
                Severity::Critical
            }
            FaultKind::Infrastructure(_) if fault.infrastructure.as_ref().is_some_and(Facts::is_critical) => {
                Severity::Critical
            }
            // Any deployment or feature flag changes what requests do.
            FaultKind::Missing => Severity::Info,
            FaultKind::Cpu if value < FULL_SHARE || lasts < CPU_LASTS => Severity::Info,
            FaultKind::Delay if is_unnoticed(fault) || is_sporadic(fault) => Severity::Info,
            FaultKind::Heap | FaultKind::Gc | FaultKind::Pool | FaultKind::Workers | FaultKind::Breaker
                if lasts < BUSY_LASTS =>
            {
                Severity::Info
            }
            // Threads have no known limit, and a pool of them grows with the load.
            FaultKind::Threads => Severity::Info,
            FaultKind::Failure
            | FaultKind::Delay
            | FaultKind::Refusals
            | FaultKind::Wait
            | FaultKind::Traffic
            | FaultKind::Cpu
            | FaultKind::Memory
            | FaultKind::Heap
            | FaultKind::Gc
            | FaultKind::Pool
            | FaultKind::Workers
            | FaultKind::Breaker
            | FaultKind::DeadLetters
            | FaultKind::Infrastructure(_) => Severity::Warning,
        }
    }

    /// Roughly, the number of failed requests that would be as bad. A request that takes a second longer counts as one.
    pub(crate) fn harm(&self) -> f64 {
        let fault = match self {
            Finding::Pattern(pattern) => return pattern.records as f64 * if pattern.is_error { 1.0 } else { 0.1 },
            Finding::Fault(fault) => fault,
        };
        let during = &fault.during;
        let before = &fault.before;
        let spans = during.stats.requests as f64;
        // Only the excess over the baseline is harm: affected spans beyond the usual share, or requests that are
        // missing from the usual rate.
        let additional =
            (during.affected as f64 - spans * before.affected as f64 / before.stats.requests.max(1) as f64).max(0.0);
        let lost = (before.stats.requests as f64 / length_seconds(fault.baseline) * length_seconds(fault.counted)
            - spans)
            .max(0.0);
        let (value, usual) = fault.detail.as_ref().map_or((0.0, 0.0), |detail| (detail.value, detail.before));
        match fault.kind {
            FaultKind::Failure => additional,
            FaultKind::Delay => {
                // The bounds keep a small delay from counting as nothing, and a long timeout from outweighing more than
                // three failures.
                let added = during.stats.p95_nanos.unwrap_or(0) - before.stats.p95_nanos.unwrap_or(0);
                additional * (added as f64 / 1e9).clamp(0.01, 3.0)
            }
            FaultKind::Refusals => additional / 2.0,
            FaultKind::Wait => spans / 2.0,
            FaultKind::Missing => spans * (usual - value) / 2.0,
            FaultKind::Silence | FaultKind::Instance => lost,
            FaultKind::Traffic => lost / 10.0,
            FaultKind::Backlog | FaultKind::DeadLetters | FaultKind::Unsettled | FaultKind::Pool => value,
            FaultKind::Threads => 0.0,
            // A target may send no spans at all, so each minute counts as at least ten requests.
            FaultKind::Down
            | FaultKind::Infrastructure(_)
            | FaultKind::Cpu
            | FaultKind::Memory
            | FaultKind::Heap
            | FaultKind::Gc
            | FaultKind::Workers
            | FaultKind::Breaker => spans.max(length_seconds(fault.counted) / 6.0),
        }
    }
}

/// Whether quick requests are only slightly slower, for no known reason, as they are while a new JVM warms up.
fn is_unnoticed(fault: &Fault) -> bool {
    let medians = fault.during.stats.p50_nanos.zip(fault.before.stats.p50_nanos);
    fault.called.is_none()
        && fault.detail.is_none()
        && fault.slow_nanos.is_some_and(|slow| slow < 2 * NOTICED_NANOS)
        && medians.is_some_and(|(now, before)| now - before < NOTICED_NANOS)
}

/// Whether only a handful of many spans were slow, as after a few unrelated stalls of a machine.
fn is_sporadic(fault: &Fault) -> bool {
    let slow = fault.during.affected;
    slow < SPORADIC_SPANS && (slow as f64) < SPORADIC_SHARE * fault.during.stats.requests as f64
}

/// Returns the length of a range in seconds, at least 1 so that it can be a divisor.
pub(crate) fn length_seconds(range: TimeRange) -> f64 {
    range.end.since(range.start).as_secs_f64().max(1.0)
}
