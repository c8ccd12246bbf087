//! The seam to a database that holds the records of all collectors in place of parts.
//!
//! The database selects records by a filter as well as it can, and returns them as batches, the newest first. All else is the same
//! as for the head: the scan tests each record, and the query's accumulator takes the matches. A query that aggregates has the database
//! group the records first ([`ExternalPages::count`], [`ExternalPages::summarize`]), and scans those that are left.
//!
//! Start at [`ExternalRecords::select`].

use crate::slot_counts::SlotCounts;
use crate::summary::{GroupSummary, SummaryRequest};
use crate::traffic::Family;
use basics::{TenantId, Timestamp};
use engine::{Batch, ExternalDeleteError};
use model::{CollectorId, Field, Filter, RecordPosition, Signal, Stream, TimeRange};
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

/// In 2020. Some zones had odd offsets in 1970.
const MODERN_TIME: Timestamp = Timestamp(1_600_000_000_000_000_000);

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
    fn streams(&self, range: TimeRange, watch: &dyn FetchWatch) -> Result<Vec<Arc<Stream>>, FetchError>;

    /// The keys of the attributes of the records that began in a range, without those of their streams.
    fn keys(&self, range: TimeRange, watch: &dyn FetchWatch) -> Result<Vec<String>, FetchError>;

    /// Prepares to read at least the selected records; `None` if there are none.
    fn select(&self, selection: Selection<'_>, watch: &dyn FetchWatch) -> Option<Box<dyn ExternalPages>>;

    /// Durably hides records from the snapshots of all collectors, within about a second. `times` covers them. Blocks.
    fn delete(&self, sequences: &BTreeMap<CollectorId, Vec<u64>>, times: TimeRange) -> Result<(), ExternalDeleteError>;

    /// How many deletes apply to these records.
    fn delete_count(&self) -> usize;

    /// Whether even a successful read may give an incomplete result: the commits were stale, a shard was skipped, or an
    /// earlier read of the same snapshot has failed.
    fn is_incomplete(&self) -> bool;
}

/// The records of a selection.
pub trait ExternalPages: Debug + Send + Sync {
    /// The newest records before a position.
    fn page(&self, request: PageRequest, watch: &dyn FetchWatch) -> Result<Page, FetchError>;

    /// The same records, for a scan that reads only their positions and these fields, besides those of the selection's filter. Their
    /// other fields are arbitrary.
    fn keep_fields(&self, fields: &[Field]) -> Box<dyn ExternalPages>;

    /// Counts matches of the selection's filter in groups, and passes the counts to `take` in portions. Only the last portion has
    /// families and a rest. After an error, the portions so far must be discarded, and all records read instead.
    fn count(
        &self,
        grouping: Grouping<'_>,
        evaluate: RecordPredicate<'_>,
        watch: &dyn FetchWatch,
        take: TakeCounts<'_>,
    ) -> Result<(), FetchError>;

    /// Aggregates matches by group and time slot, and passes any number of groups to `take` in portions. Returns the records that it
    /// could not judge or measure, which must be scanned.
    fn summarize(
        &self,
        request: &SummaryRequest,
        slots: &TimeSlots,
        evaluate: RecordPredicate<'_>,
        watch: &dyn FetchWatch,
        take: TakeSummaries<'_>,
    ) -> Result<Option<Box<dyn ExternalPages>>, FetchError>;

    /// Like [`ExternalPages::keep_longest`], for the `count` matches of the lowest rank. A record's rank is the finaliser of SplitMix64
    /// of its sequence, after an exclusive or with the salt of its collector.
    fn keep_sample(
        &self,
        count: usize,
        salts: &BTreeMap<CollectorId, u64>,
        evaluate: RecordPredicate<'_>,
        watch: &dyn FetchWatch,
    ) -> Result<(Box<dyn ExternalPages>, u64), FetchError>;

    /// Leaves out matches that are shorter than the `count` longest spans, or than the longest spans of `count` traces. Returns the
    /// other records, and the number of those matches. After an error, all records must be read instead.
    fn keep_longest(
        &self,
        longest: Longest,
        evaluate: RecordPredicate<'_>,
        watch: &dyn FetchWatch,
    ) -> Result<(Box<dyn ExternalPages>, u64), FetchError>;
}

/// Why a read from the database has no result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum FetchError {
    /// The caller has ended the read, through its [`FetchWatch`] or a callback, and knows why.
    #[error("the read was cancelled")]
    Cancelled,
    /// The database is unreachable, has refused the statement, or has sent an invalid response. The cause is in the log.
    #[error("the database has failed")]
    Failed,
    /// The statement or its response exceeds a limit. The records can still be read in pages.
    #[error("the statement or its response is too large")]
    TooLarge,
    /// The database cannot compute this result. The records can still be read in pages.
    #[error("the database cannot compute this result")]
    Unsupported,
}

/// Ends the wait for the database.
pub trait FetchWatch {
    /// The time until the query's deadline; `None` when it must stop. Called often, and may pause the thread.
    fn time_left(&self) -> Option<Duration>;

    /// Notes a statement that has returned.
    fn note_fetch(&self, _sql: &str, _rows: u64, _bytes: u64) {}
}

/// Tells for each record of some batches, in their order, whether it matches a filter.
pub type RecordPredicate<'a> = &'a dyn Fn(&Filter, &[Batch]) -> Result<Vec<bool>, FetchError>;

/// Takes a portion of counts. An error ends the counting.
pub type TakeCounts<'a> = &'a mut dyn FnMut(Counts) -> Result<(), FetchError>;

/// Takes groups, and a batch with one record for each. An error ends the aggregation.
pub type TakeSummaries<'a> = &'a mut dyn FnMut(&Batch, &[GroupSummary]) -> Result<(), FetchError>;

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
    pub evaluate: RecordPredicate<'a>,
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
    /// All older pages are going to be read too.
    pub is_exhaustive: bool,
}

/// Consecutive records of a selection.
#[derive(Debug, Default)]
pub struct Page {
    /// Each has the records of one collector. The same records always give the same batches.
    pub batches: Vec<Batch>,
    /// The position of its oldest record; `None` when no older one follows.
    pub next: Option<RecordPosition>,
}

/// How many of the longest spans are wanted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Longest {
    /// This many spans.
    Spans(usize),
    /// The longest span of each of this many traces.
    Traces(usize),
}

/// What tells counted records apart.
#[derive(Debug, Clone, Copy)]
pub struct Grouping<'a> {
    /// The fields that are read from a group's record. Its other fields are arbitrary.
    pub fields: &'a [Field],
    /// The times that are counted apart.
    pub slots: &'a TimeSlots,
    /// What is needed of spans besides their number.
    pub spans: SpanCounts,
    /// About the most bytes of one group, and of all families.
    pub bytes_max: u64,
}

/// A division of time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TimeSlots {
    /// Slots begin at these few times, in nanoseconds. Without any, all time is one slot.
    At(Vec<i64>),
    /// Slots of a positive width, one of which begins at `origin`; both in nanoseconds.
    Even {
        /// The start of any slot.
        origin: i64,
        /// The width of all.
        width: i64,
    },
}

/// What is counted besides the number of records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SpanCounts {
    /// Only their number.
    Plain,
    /// Their durations, in the buckets of [`Durations`](crate::traffic::Durations).
    Durations,
    /// The same for each class.
    Classes,
    /// The same, and the [`Family`] of each call.
    Calls,
    /// For each class their durations in [steps](crate::traffic::step_of), and the slowest span that may be an example.
    TimeSeriesSet,
    /// For log records: their number for each pattern. The newest record of each group is in [`Counts::rest`], and the scan learns the
    /// pattern from it.
    Patterns,
}

/// Matches that a database has counted.
#[derive(Debug, Default)]
pub struct Counts {
    /// The groups, the largest first.
    pub batches: Vec<CountedBatch>,
    /// For [`SpanCounts::Calls`]. Members name their classes by the place of a group among those of all portions.
    pub families: Vec<Family>,
    /// The records that it could not count, and that must be scanned.
    pub rest: Option<Box<dyn ExternalPages>>,
}

/// Groups of records, each with a record that stands for it.
#[derive(Debug)]
pub struct CountedBatch {
    /// One record for each group.
    pub records: Batch,
    /// The groups, in the same order.
    pub groups: Vec<CountedGroup>,
}

/// Matches that are alike.
#[derive(Debug, Default)]
pub struct CountedGroup {
    /// The key of their class without its name, if classes are counted; see [`SpanMarks`](crate::traffic::SpanMarks).
    pub class: Box<[u8]>,
    /// Their roles in pairing, for [`SpanCounts::Calls`].
    pub roles: u8,
    /// For [`SpanCounts::Patterns`], the collector and the sequence of the newest one.
    pub newest: Option<(CollectorId, u64)>,
    /// The time slots that have any of them, in no order. A slot may come in several pieces.
    pub slots: Vec<SlotCounts>,
}

impl TimeSlots {
    /// All time as one slot.
    pub const ONE: TimeSlots = TimeSlots::At(Vec::new());

    /// The widest slots that end wherever steps of any of these widths from `origin` do.
    pub fn dividing(origin: Timestamp, widths: impl IntoIterator<Item = Duration>) -> TimeSlots {
        match widths.into_iter().map(|width| width.as_nanos()).fold(0, greatest_common_divisor) {
            0 => TimeSlots::ONE,
            width => i64::try_from(width)
                .map_or_else(|_| TimeSlots::At(vec![origin.0]), |width| TimeSlots::Even { origin: origin.0, width }),
        }
    }

    /// The widest slots that end wherever one of these steps does.
    pub fn from_steps(steps: &[model::TimeStep]) -> TimeSlots {
        // The days of all time zones begin at quarters of an hour.
        let of_zones = steps.iter().any(|step| !step.is_even()).then_some(Duration::from_secs(15 * 60));
        // A fixed offset can be any number of minutes.
        let offsets = steps.iter().map(|step| Duration::from_nanos(step.start(MODERN_TIME).0.unsigned_abs()));
        TimeSlots::dividing(Timestamp(0), steps.iter().map(|step| step.width).chain(of_zones).chain(offsets))
    }
}

/// Runs Euclid's algorithm. Zero is the neutral element.
fn greatest_common_divisor(mut left: u128, mut right: u128) -> u128 {
    while right > 0 {
        let remainder = left % right;
        left = right;
        right = remainder;
    }
    left
}

impl Counts {
    /// Each group with the columns of its record, and its row there.
    pub fn groups(&self) -> impl Iterator<Item = (crate::RecordColumns<'_>, usize, &CountedGroup)> {
        self.batches.iter().flat_map(|batch| {
            batch
                .groups
                .iter()
                .enumerate()
                .map(|(row, group)| (crate::RecordColumns::from_batch(&batch.records), row, group))
        })
    }

    /// How many records were counted.
    pub fn records(&self) -> u64 {
        self.groups().flat_map(|(_, _, group)| &group.slots).map(|slot| slot.records).sum()
    }

    /// The memory that it holds.
    pub fn memory_bytes(&self) -> u64 {
        let counts =
            self.groups().map(|(_, _, group)| group_bytes(group)).chain(self.families.iter().map(family_bytes));
        counts.sum::<usize>() as u64 + self.batches.iter().map(|batch| batch.records.memory_bytes()).sum::<u64>()
    }
}

/// Returns the memory of a family's members and durations.
fn family_bytes(family: &Family) -> usize {
    size_of_val(&family.members[..]) + size_of_val(&family.durations[..])
}

/// Returns the memory of a group with its class and slots.
fn group_bytes(group: &CountedGroup) -> usize {
    size_of::<CountedGroup>() + group.class.len() + group.slots.iter().map(slot_bytes).sum::<usize>()
}

/// Returns the memory of a slot with its durations.
fn slot_bytes(slot: &SlotCounts) -> usize {
    size_of::<SlotCounts>() + size_of_val(&slot.durations[..])
}
