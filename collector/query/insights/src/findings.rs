//! Finds what is wrong, where, and since when, without further input.
//!
//! Only counted facts are reported. The range is compared with an equally long time before it, and at least an hour; a
//! problem that was there all along, or has no calm time to be compared with, is not a finding. If time or memory ran
//! out before everything was counted, there are no findings of that kind, and the result says why.
//!
//! - [`Fault`]: work that fails or is slow, at its origin: the deepest span that failed or took the time. Services that
//!   only waited for it or passed it on are listed with it. It may be limited to one value of an attribute ([`values`]), or
//!   recur in [`bursts`].
//! - [`NewPattern`]: messages of level warn or above that were not there before, or were far fewer.
//! - [`Release`]: a `service.version` that comes after another one of its service.
//!
//! Start at [`findings`]. [`episodes`] explains how an episode is told from chance.

mod bursts;
mod described;
mod draft;
mod episodes;
mod faults;
mod measured;
mod messages;
mod operations;
mod origin;
pub(crate) mod query_text;
mod releases;
mod shared;
mod values;

pub use faults::{Called, Caller, Fault, FaultFigures, FaultKind, Only};
pub use messages::NewPattern;
pub use releases::Release;
pub(crate) use releases::first_seen;
pub use shared::SharedValue;

use basics::Timestamp;
use bursts::Bursts;
use episodes::{Episode, Grid};
use executor::{CutShort, QueryError, QueryGuard, SearchRequest, SearchResult, Work, search};
use model::{Filter, Present, ServiceNames, Signal, TimeRange};
use record_store::Snapshot;
use releases::Course;
use std::time::Duration;

/// A range is compared with at least this much time before it: a fault would soon fill a shorter time, and look normal.
const COMPARED_MIN: Duration = Duration::from_secs(3_600);

/// Up to this many sealed records may be read one by one, which allows cells of seconds in a store's first hour.
const READ_RECORDS_MAX: u64 = 300_000;

/// The parameters of a search for findings.
#[derive(Debug, Clone, PartialEq)]
pub struct FindingsRequest {
    /// The range to examine. It must have an end.
    pub range: TimeRange,
    /// Most findings of each kind: the clearest ones.
    pub limit: usize,
}

/// What was found.
#[derive(Debug, Default)]
pub struct FindingsResult {
    /// The start of the time that the range is compared with.
    pub compared_from: Timestamp,
    /// Where work fails or is slow: ongoing faults, then those that are over, then brief ones; of each the earliest first.
    pub faults: Vec<Fault>,
    /// Messages that are new, the earliest first.
    pub patterns: Vec<NewPattern>,
    /// Versions that came in the range, the earliest first.
    pub releases: Vec<Release>,
    /// There may be more findings than the limit: weaker candidates were not examined.
    pub has_more: bool,
    /// How many records and spans were looked at.
    pub scanned: u64,
    /// Why findings may be missing.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
}

/// Several queries that share a guard, and their totals so far.
struct Inquiry<'a> {
    guard: &'a QueryGuard,
    request: &'a FindingsRequest,
    grid: Grid,
    /// The services of both signals in the window; [`releases::course`] sets them.
    names: ServiceNames,
    has_more: bool,
    scanned: u64,
    cut_short: Option<CutShort>,
    work: Work,
}

/// Finds what is wrong.
///
/// A deadline or a memory limit cuts the result short; cancellation ends it with [`QueryError::Cancelled`].
pub fn findings(
    logs: &Snapshot,
    spans: &Snapshot,
    request: &FindingsRequest,
    guard: &QueryGuard,
) -> Result<FindingsResult, QueryError> {
    let range = request.range;
    let compared_from = range.start.saturating_sub(range.end.since(range.start).max(COMPARED_MIN));
    // A fault may begin within the first minutes of data.
    let known_from = compared_from.max(oldest(logs).min(oldest(spans))).min(range.end);
    // Time after the last record would only widen the cells.
    let known_until = newest(logs).max(newest(spans)).max(known_from).max(range.start).min(range.end);
    let known = TimeRange { start: known_from, end: known_until };
    let is_large = sealed_records(logs, known) + sealed_records(spans, known) > READ_RECORDS_MAX;
    let grid = if is_large { Grid::over_summaries(known) } else { Grid::over(known) };
    let mut inquiry = Inquiry::new(guard, request, grid);
    let Course { releases, logged } = releases::course(&mut inquiry, logs, spans)?;
    let faults = faults::faults(&mut inquiry, spans, &releases)?;
    let patterns = messages::new_patterns(&mut inquiry, logs, &logged)?;
    let mut releases: Vec<Release> = releases.into_iter().filter(|release| range.contains(release.time)).collect();
    releases.reverse();
    inquiry.limit(&mut releases);
    releases.reverse();
    let Inquiry { has_more, scanned, cut_short, work, .. } = inquiry;
    Ok(FindingsResult { compared_from, faults, patterns, releases, has_more, scanned, cut_short, work })
}

/// The records in the parts that overlap a range.
fn sealed_records(snapshot: &Snapshot, range: TimeRange) -> u64 {
    let parts = snapshot.parts().iter().filter(|part| !part.time_range().intersect(range).is_empty());
    parts.map(|part| part.entry().records).sum()
}

/// The time of the oldest record, or before it.
fn oldest(snapshot: &Snapshot) -> Timestamp {
    let in_memory = snapshot.batches().iter().map(|batch| batch.time_range().start);
    let in_parts = snapshot.parts().iter().map(|part| part.time_range().start);
    in_memory.chain(in_parts).min().unwrap_or(Timestamp::MAX)
}

/// The time of the newest record, or after it.
fn newest(snapshot: &Snapshot) -> Timestamp {
    let in_memory = snapshot.batches().iter().map(|batch| batch.time_range().end);
    let in_parts = snapshot.parts().iter().map(|part| part.time_range().end);
    in_memory.chain(in_parts).max().unwrap_or(Timestamp::MIN)
}

/// An episode that reaches the last cell is not over until it has been quiet for this long.
const QUIET_MIN: Duration = Duration::from_secs(3 * 60);
/// No episode is over until it has been quiet for this many times the interval between its cases.
const QUIET_CASES: u32 = 8;

impl<'a> Inquiry<'a> {
    fn new(guard: &'a QueryGuard, request: &'a FindingsRequest, grid: Grid) -> Inquiry<'a> {
        let (names, work) = (ServiceNames::default(), Work::default());
        Inquiry { guard, request, grid, names, has_more: false, scanned: 0, cut_short: None, work }
    }

    /// All the time that is looked at.
    fn window(&self) -> TimeRange {
        TimeRange { start: self.grid.time_of(0), end: self.request.range.end }
    }

    /// The time of an episode's cells.
    fn times_of(&self, episode: Episode) -> TimeRange {
        TimeRange {
            start: self.grid.time_of(episode.from),
            end: self.grid.time_of(episode.until).min(self.request.range.end),
        }
    }

    /// The first cell of the range.
    fn range_from(&self) -> usize {
        self.grid.cell_of(self.request.range.start.0).unwrap_or(0)
    }

    /// Counts the work of a scan. True when its result is usable: if much was not read, all that was read would seem
    /// new.
    fn count(&mut self, scanned: u64, cut_short: Option<CutShort>, work: Work) -> bool {
        self.scanned += scanned;
        self.cut_short = self.cut_short.into_iter().chain(cut_short).min();
        self.work = self.work.and(work);
        match cut_short {
            None | Some(CutShort::Damaged) => true,
            Some(CutShort::Replaying | CutShort::Unreachable | CutShort::Memory | CutShort::Deadline) => false,
        }
    }

    /// True unless the quiet at the end of the range is too long for an episode with `count` cases, or for its pauses. The
    /// last cell may be nearly empty, and is wide if the range is long.
    fn goes_on(&self, episode: Episode, (first, last): (Timestamp, Timestamp), count: u64, bursts: Bursts) -> bool {
        let end = self.request.range.end;
        let reaches_end = self.grid.cell_of(end.0.saturating_sub(1)).is_none_or(|last| last <= episode.until);
        let between = last.since(first) / u32::try_from(count.max(1)).unwrap_or(u32::MAX);
        let quiet = end.since(last);
        (reaches_end && quiet <= QUIET_MIN) || quiet <= between.saturating_mul(QUIET_CASES) || bursts.is_pause(quiet)
    }

    /// Keeps the first findings, up to the requested number.
    fn limit<T>(&mut self, findings: &mut Vec<T>) {
        self.has_more |= findings.len() > self.request.limit;
        findings.truncate(self.request.limit);
    }

    /// Parses a query that this module wrote.
    fn parse(&self, query_text: &str, signal: Signal) -> Option<Filter> {
        let present = Present { signal, ..Present::from(self.request.range.end) };
        let parsed = search_lang::parse(query_text, present);
        debug_assert!(parsed.is_ok(), "{query_text}: {parsed:?}");
        parsed.ok()
    }

    /// The newest records that match and began in the range.
    fn newest(
        &mut self,
        snapshot: &Snapshot,
        filter: Filter,
        range: TimeRange,
        limit: usize,
    ) -> Result<SearchResult, QueryError> {
        let request = SearchRequest { filter, range, limit, before: None, after_sequence: None };
        let mut found = search(snapshot, &request, self.guard)?;
        found.records.retain(|record| range.contains(record.position.time));
        self.count(found.scanned, found.cut_short, found.work);
        Ok(found)
    }
}

#[cfg(test)]
mod tests;
