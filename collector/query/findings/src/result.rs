//! The result of a search for findings.

use crate::fault::Fault;
use crate::finding::{Finding, NewPattern};
use crate::incidents::Incident;
use crate::releases::Release;
use basics::Timestamp;
use executor::{CutShort, Work};

/// What was found.
#[derive(Debug, Default)]
pub struct FindingsResult {
    /// The start of the time that the range is compared with.
    pub compared_from: Timestamp,
    /// Ongoing incidents first, then critical ones, then by their harm.
    pub incidents: Vec<Incident>,
    /// The findings about spans and metrics, in the order of their incidents; of each the cause first.
    pub faults: Vec<Fault>,
    /// Messages that are new, in that order too.
    pub patterns: Vec<NewPattern>,
    /// Versions that came in the range, the earliest first.
    pub releases: Vec<Release>,
    /// There may be more findings than the limit: weaker candidates were not examined.
    pub has_more: bool,
    /// Some metric had too many series for the memory, so its faults are missing.
    pub lacks_metrics: bool,
    /// How many records and spans were looked at.
    pub scanned: u64,
    /// Why findings may be missing.
    pub cut_short: Option<CutShort>,
    /// The environments whose own findings are complete, even if those of another are cut short.
    pub finished: Vec<model::Environment>,
    /// What it took.
    pub work: Work,
}

impl FindingsResult {
    /// Damage does not pass, so waiting for a better result would blind a watcher.
    pub(crate) fn is_usable(&self) -> bool {
        self.cut_short.is_none_or(|reason| reason == CutShort::Damaged)
    }

    /// The findings of an incident, its cause first.
    pub fn findings(&self, incident: &Incident) -> Vec<Finding> {
        let faults = self
            .faults
            .iter()
            .filter(|fault| fault.incident == incident.id)
            .map(|fault| Finding::Fault(Box::new(fault.clone())));
        let patterns = self.patterns.iter().filter(|pattern| pattern.incident == incident.id);
        let mut all: Vec<Finding> =
            faults.chain(patterns.map(|pattern| Finding::Pattern(Box::new(pattern.clone())))).collect();
        all.sort_by_key(|finding| finding.id() != incident.finding);
        all
    }
}
