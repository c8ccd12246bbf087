//! The data that a search for findings reads.

use crate::cache::TenantCache;
use crate::decision::Triage;
use crate::finding::PatternSource;
use crate::tracked_incident::TrackedIncident;
use basics::Timestamp;
use insights::newest;
use model::SeriesSource;
use record_store::Snapshot;

/// The data of a tenant.
#[derive(Clone, Copy)]
pub struct FindingsSources<'a> {
    /// Its log records.
    pub logs: &'a Snapshot,
    /// Its spans.
    pub spans: &'a Snapshot,
    /// Its metrics.
    pub metrics: Option<&'a dyn SeriesSource>,
    /// Its incidents that are open, or were lately.
    pub tracked: &'a [TrackedIncident],
    /// What its people have decided about groups of exceptions.
    pub triage: &'a [Triage],
    /// Set for a look that a [`Watcher`](crate::Watcher) follows. Only such a look ends tracked findings.
    pub watch: Option<Watch>,
    /// What earlier searches have read.
    pub cache: Option<TenantCache<'a>>,
}

/// What a watcher knows beyond the data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Watch {
    /// Data has been arriving as it was made. The time since its end is then a silence, and not the end of an import.
    pub is_live: bool,
}

impl<'a> FindingsSources<'a> {
    /// Log records and spans, without metrics and without tracked incidents.
    pub fn new(logs: &'a Snapshot, spans: &'a Snapshot) -> FindingsSources<'a> {
        FindingsSources { logs, spans, metrics: None, tracked: &[], triage: &[], watch: None, cache: None }
    }

    /// The records that the query of a pattern is for.
    pub(crate) fn snapshot_of(&self, source: PatternSource) -> &'a Snapshot {
        if source == PatternSource::ReturnedInSpans { self.spans } else { self.logs }
    }

    /// The time of the newest log record or span, or after it.
    pub fn newest(&self) -> Timestamp {
        newest(self.logs).max(newest(self.spans))
    }
}

impl std::fmt::Debug for FindingsSources<'_> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("FindingsSources").field("watch", &self.watch).finish_non_exhaustive()
    }
}
