//! What a person has decided about a group of exceptions. [`crate::triage`] draws the consequences for findings.

use basics::Timestamp;
use insights::ExceptionGroup;

/// A person's decision about a group of exceptions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Triage {
    /// See [`ExceptionGroup::id`].
    pub group: u64,
    /// What was decided.
    pub decision: Decision,
    /// When it was decided.
    pub time: Timestamp,
    /// By whom; may be empty.
    pub by: String,
    /// The service of the group, for listing it when it does not occur.
    pub service: String,
    /// Its title, for the same purpose.
    pub title: String,
}

/// What was decided about a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Decision {
    /// It should not occur again.
    Resolved {
        /// The fix is not deployed yet, so these versions may still throw it.
        old_versions: Vec<Box<str>>,
        /// When it occurred again, once that has been reported.
        returned: Option<Timestamp>,
    },
    /// It is of no interest.
    Ignored {
        /// `None` for ever.
        until: Option<Timestamp>,
    },
}

/// Where a group stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TriageState {
    /// No decision is in effect.
    Open,
    /// It was resolved, and has occurred again.
    Returned,
    /// It was resolved, and is not known to have occurred again.
    Resolved,
    /// It is ignored.
    Ignored,
}

impl TriageState {
    /// The name in API responses.
    pub fn name(self) -> &'static str {
        match self {
            TriageState::Open => "open",
            TriageState::Returned => "returned",
            TriageState::Resolved => "resolved",
            TriageState::Ignored => "ignored",
        }
    }
}

impl Triage {
    /// The state at `now`, given the occurrences of the group in some range, if it has any.
    pub fn state(&self, group: Option<&ExceptionGroup>, now: Timestamp) -> TriageState {
        match &self.decision {
            Decision::Ignored { until } if until.is_none_or(|until| now < until) => TriageState::Ignored,
            Decision::Ignored { .. } => TriageState::Open,
            Decision::Resolved { returned: Some(_), .. } => TriageState::Returned,
            Decision::Resolved { old_versions, .. } => {
                let has_returned = group.is_some_and(|group| has_returned(group, self.time, old_versions));
                if has_returned { TriageState::Returned } else { TriageState::Resolved }
            }
        }
    }
}

/// Whether a group has occurred after it was resolved, and not only in the versions that lack the fix.
fn has_returned(group: &ExceptionGroup, resolved: Timestamp, old_versions: &[Box<str>]) -> bool {
    if old_versions.is_empty() {
        return group.occurrences.last().is_some_and(|(last, _)| *last > resolved);
    }
    let mut versions = group.versions.iter().zip(&group.versions_last_seen);
    versions.any(|(version, last)| *last > resolved && !old_versions.contains(version))
}
