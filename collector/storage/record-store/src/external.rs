//! The seam to a database that holds the records of all collectors in place of parts.
//!
//! The database selects records by a filter as well as it can, and returns them as batches, the newest first. All else is the same
//! as for the head: the scan tests each record, and the query's accumulator takes the matches.
//!
//! Start at [`ExternalRecords::select`].

use basics::{TenantId, Timestamp};
use engine::Batch;
use model::{CollectorId, Filter, RecordPosition, Signal, Stream, TimeRange};
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

/// A database with the records of all collectors.
pub trait ExternalStore: Debug + Send + Sync {
    /// The records of a tenant at this moment. Does not wait for the database.
    fn records(&self, signal: Signal, tenant: TenantId) -> Arc<dyn ExternalRecords>;
}

/// The records of one tenant and signal at one moment. A method with a [`FetchWatch`] may block until that ends it.
pub trait ExternalRecords: Debug + Send + Sync {
    /// For each collector, a sequence that none of its records here exceeds, and that all its later ones do.
    fn newest_sequences(&self) -> BTreeMap<CollectorId, u64>;

    /// Covers the times of all records; `None` without any.
    fn times(&self) -> Option<TimeRange>;

    /// The same, without the records of these collectors up to these sequences.
    fn after(&self, sequences: &BTreeMap<CollectorId, u64>) -> Arc<dyn ExternalRecords>;

    /// The streams with records that overlap a range, and possibly others.
    fn streams(&self, range: TimeRange, watch: &dyn FetchWatch) -> Vec<Arc<Stream>>;

    /// The keys of the attributes of the records that began in a range, without those of their streams.
    fn keys(&self, range: TimeRange, watch: &dyn FetchWatch) -> Vec<String>;

    /// Prepares to read at least the selected records; `None` if there are none.
    fn select(&self, selection: Selection<'_>, watch: &dyn FetchWatch) -> Option<Box<dyn ExternalPages>>;

    /// True once any read has failed or lacked a part of the database.
    fn is_incomplete(&self) -> bool;
}

/// The records of a selection.
pub trait ExternalPages: Debug + Send + Sync {
    /// The newest records before a position. `None` if the watch has ended the read, or if it has failed.
    fn page(&self, request: PageRequest, watch: &dyn FetchWatch) -> Option<Page>;
}

/// Ends the wait for the database.
pub trait FetchWatch {
    /// The time until the query's deadline; `None` when it must stop. Called often, and may pause the thread.
    fn time_left(&self) -> Option<Duration>;
}

/// Tells for each record of some batches, in their order, whether it matches a filter; `None` if the query must stop.
pub type Judge<'a> = &'a dyn Fn(&Filter, &[Batch]) -> Option<Vec<bool>>;

/// The records that a scan wants.
#[derive(Clone, Copy)]
pub struct Selection<'a> {
    /// What they must match.
    pub filter: &'a Filter,
    /// When they began.
    pub range: TimeRange,
    /// Only records that began at this time or later, and spans that were still running then.
    pub since: Timestamp,
    /// The scan's own evaluation of filters.
    pub judge: Judge<'a>,
}

/// Which records a page has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PageRequest {
    /// Only records strictly before this position.
    pub before: Option<RecordPosition>,
    /// Most records.
    pub records_max: usize,
    /// About the most bytes of records. A page has at least one record, if there is any.
    pub bytes_max: u64,
}

/// Consecutive records of a selection.
#[derive(Debug, Default)]
pub struct Page {
    /// Each has the records of one collector. The same records always give the same batches.
    pub batches: Vec<Batch>,
    /// The position of its oldest record; `None` when no older one follows.
    pub next: Option<RecordPosition>,
}
