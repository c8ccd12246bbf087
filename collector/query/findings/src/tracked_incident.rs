//! An incident as it is remembered from one search for findings to the next.

mod stored;

use crate::finding::{Finding, Severity};
use basics::Timestamp;
use model::Environment;
use std::cmp::Ordering;
use std::time::Duration;

/// A symptom is followed by itself once it has outlasted the faults of its incident for this long.
const SYMPTOM_OUTLASTS: Duration = Duration::from_secs(5 * 60);

/// An incident that has been open, with its findings as they were last seen.
#[derive(Debug, Clone, PartialEq)]
pub struct TrackedIncident {
    /// See [`Incident::id`](super::Incident::id).
    pub id: String,
    /// The suspect when it was last sent.
    pub service: Box<str>,
    /// Set when environments were examined apart.
    pub environment: Option<Environment>,
    /// The highest severity that it has had since.
    pub severity: Severity,
    /// When it was last opened.
    pub opened: Timestamp,
    /// When it was closed; `None` while it is open.
    pub closed: Option<Timestamp>,
    /// A person closed it, so its findings are the new normal.
    pub is_dismissed: bool,
    /// How often it has come back soon after it was closed.
    pub recurrences: u8,
    /// At least one; the cause first.
    pub findings: Vec<Finding>,
    /// How it was sent before it got worse or its suspect changed, the earliest first.
    pub earlier_notices: Vec<Notice>,
}

/// What receivers know an incident by, apart from its id.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notice {
    /// The suspect.
    pub service: Box<str>,
    /// The severity.
    pub severity: Severity,
}

impl TrackedIncident {
    /// Each time that it was sent since it was opened, the earliest first.
    pub fn notices(&self) -> impl Iterator<Item = Notice> {
        self.earlier_notices.iter().cloned().chain([Notice { service: self.service.clone(), severity: self.severity }])
    }

    /// When its cause began. One that shows only in metrics may be seen later than the spans that it has harmed.
    pub fn since(&self) -> Timestamp {
        let Some(cause) = self.findings.first() else { return self.opened };
        if cause.has_traces() {
            return cause.since();
        }
        let harm = self.findings.iter().filter(|finding| finding.has_traces());
        harm.map(Finding::since).fold(cause.since(), Timestamp::min)
    }

    /// The finding whose headline stands for it. That is its cause, unless a host or workload has recovered while another
    /// fault keeps the incident open.
    pub fn leading_finding(&self) -> Option<&Finding> {
        let cause = self.findings.first()?;
        let has_recovered = cause.infrastructure().is_some() && cause.until().is_some();
        if self.closed.is_some() || !has_recovered {
            return Some(cause);
        }
        self.followed().find(|finding| finding.until().is_none()).or(Some(cause))
    }

    /// When its last finding ended; `None` while it is open.
    pub fn until(&self) -> Option<Timestamp> {
        let closed = self.closed?;
        Some(self.findings.iter().filter_map(Finding::until).max().unwrap_or(closed))
    }

    /// The other services that suffer from it.
    pub fn affects(&self) -> Vec<Box<str>> {
        let mut services: Vec<Box<str>> = Vec::new();
        for name in self.findings.iter().flat_map(Finding::harmed_services) {
            if *name != *self.service && !services.iter().any(|known| **known == *name) {
                services.push(name.into());
            }
        }
        services
    }

    /// Orders two open incidents, the worse one first: those that users can notice, then by severity, then by their harm.
    pub fn cmp_urgency(&self, other: &TrackedIncident) -> Ordering {
        let harm = |incident: &TrackedIncident| incident.findings.iter().map(Finding::harm).sum::<f64>();
        serves_users(&other.environment)
            .cmp(&serves_users(&self.environment))
            .then(other.severity.cmp(&self.severity))
            .then(harm(other).total_cmp(&harm(self)))
    }

    /// The findings whose recovery it waits for. Each check finds the others anew.
    pub(crate) fn followed(&self) -> impl Iterator<Item = &Finding> {
        let faults = || self.findings.iter().filter(|finding| !finding.is_symptom());
        // A symptom that outlasts all faults by far is trouble of its own.
        let faults_end = faults().map(|fault| fault.times().end).max().unwrap_or(Timestamp::MIN);
        self.findings.iter().enumerate().filter_map(move |(index, finding)| {
            let outlasts = finding.active_time().end > faults_end.saturating_add(SYMPTOM_OUTLASTS);
            (index == 0 || !finding.is_symptom() || outlasts || self.is_dismissed).then_some(finding)
        })
    }
}

/// Whether the environment is production or has no name.
pub(crate) fn serves_users(environment: &Option<Environment>) -> bool {
    environment
        .as_ref()
        .is_none_or(|Environment(name)| Environment::is_production(name) || **name == *Environment::NONE)
}
