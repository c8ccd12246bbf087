//! An incident as it is remembered from one search for findings to the next.

mod stored;

use crate::finding::{Finding, Severity};
use basics::Timestamp;

/// An incident that has been open, with its findings as they were last seen.
#[derive(Debug, Clone, PartialEq)]
pub struct TrackedIncident {
    /// See [`Incident::id`](super::Incident::id).
    pub id: String,
    /// The suspect when it was opened.
    pub service: Box<str>,
    /// Set when environments were examined apart.
    pub environment: Option<model::Environment>,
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
}
