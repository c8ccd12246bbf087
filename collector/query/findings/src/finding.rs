//! A finding of either kind, and how urgent it is.

use crate::fault::{Fault, FaultKind};
use crate::shared::SharedValue;
use basics::Timestamp;
use model::{Record, TimeRange};
use std::time::Duration;

/// CPU and memory are a finding from this share, if they have grown by this factor.
pub(crate) const FULL_SHARE: f64 = 0.9;

/// A failure is critical when it affects at least this share of the spans. Below that it is a warning.
const CRITICAL_SHARE: f64 = 0.05;
/// Full CPU alone is worth a notification after this long: a process may need all of it to start.
const CPU_LASTS: Duration = Duration::from_secs(5 * 60);

/// A pattern that is new.
#[derive(Debug, Clone, PartialEq)]
pub struct NewPattern {
    /// Names it without its times.
    pub id: String,
    /// The id of its [`Incident`](super::Incident).
    pub incident: String,
    /// Its level is error or above.
    pub is_error: bool,
    /// The service that logs it.
    pub service: Box<str>,
    /// The pattern, with `<_>` for what varies in it.
    pub pattern: Box<str>,
    /// The pattern with the values that all of its records share, and `…` for the rest.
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

    /// How urgent it is by itself.
    pub fn severity(&self) -> Severity {
        let fault = match self {
            Finding::Pattern(pattern) => return if pattern.is_error { Severity::Warning } else { Severity::Info },
            Finding::Fault(fault) => fault,
        };
        let value = fault.detail.as_ref().map_or(0.0, |detail| detail.value);
        match fault.kind {
            FaultKind::Failure
                if fault.during.affected as f64 >= CRITICAL_SHARE * fault.during.stats.requests as f64 =>
            {
                Severity::Critical
            }
            FaultKind::Silence | FaultKind::Backlog | FaultKind::Down => Severity::Critical,
            // Any deployment or feature flag changes what requests do.
            FaultKind::Missing => Severity::Info,
            FaultKind::Cpu if value < FULL_SHARE || fault.counted.end.since(fault.since) < CPU_LASTS => Severity::Info,
            FaultKind::Failure
            | FaultKind::Delay
            | FaultKind::Refusals
            | FaultKind::Wait
            | FaultKind::Traffic
            | FaultKind::Cpu
            | FaultKind::Memory => Severity::Warning,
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
            FaultKind::Silence => lost,
            FaultKind::Traffic => lost / 10.0,
            FaultKind::Backlog => value,
            // A target may send no spans at all, so each minute counts as at least ten requests.
            FaultKind::Down | FaultKind::Cpu | FaultKind::Memory => spans.max(length_seconds(fault.counted) / 6.0),
        }
    }
}

/// Returns the length of a range in seconds, at least 1 so that it can be a divisor.
pub(crate) fn length_seconds(range: TimeRange) -> f64 {
    range.end.since(range.start).as_secs_f64().max(1.0)
}
