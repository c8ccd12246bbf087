//! What all detectors share during one search: the examined time, the guard, and the totals of their scans.

use crate::bursts::Bursts;
use crate::episodes::{Episode, LIKELIER};
use crate::operations::TimeSeriesSet;
use crate::request::FindingsRequest;
use basics::Timestamp;
use executor::{CutShort, QueryError, QueryGuard, SearchRequest, SearchResult, Work, search};
use insights::grid::Grid;
use model::{Filter, Present, ServiceNames, Signal, TimeRange};
use record_store::Snapshot;
use std::time::Duration;

/// An episode that reaches the last cell is not over until it has been quiet for this long.
pub(crate) const QUIET_MIN: Duration = Duration::from_secs(3 * 60);
/// No episode is over until it has been quiet for this many times the interval between its cases.
/// If cases arrive at random, a gap of eight mean intervals occurs about once in 3,000 gaps.
pub(crate) const QUIET_CASES: u32 = 8;

/// Up to this many sealed records may be read one by one, which allows cells of seconds in a store's first hour.
pub(crate) const READ_RECORDS_MAX: u64 = 300_000;

/// A search for records covers the time of about this many spans. For a quiet service it would otherwise read them all.
const SEARCHED_SPANS: u64 = 1_000_000;

/// Several queries that share a guard, and their totals so far.
pub(crate) struct FindingsContext<'a> {
    pub(crate) guard: &'a QueryGuard,
    pub(crate) request: &'a FindingsRequest,
    pub(crate) compared_from: Timestamp,
    pub(crate) grid: Grid,
    /// The services of both signals in the window; [`crate::releases::series`] sets them.
    pub(crate) names: ServiceNames,
    /// The log-likelihood ratio that an episode needs.
    pub(crate) likelier_min: f64,
    pub(crate) has_more: bool,
    pub(crate) scanned: u64,
    pub(crate) cut_short: Option<CutShort>,
    pub(crate) work: Work,
}

impl<'a> FindingsContext<'a> {
    pub(crate) fn new(guard: &'a QueryGuard, request: &'a FindingsRequest, grid: Grid) -> FindingsContext<'a> {
        let names = ServiceNames::default();
        let work = Work::default();
        let compared_from = request.range.start;
        let likelier_min = LIKELIER;
        FindingsContext {
            guard,
            request,
            compared_from,
            grid,
            names,
            likelier_min,
            has_more: false,
            scanned: 0,
            cut_short: None,
            work,
        }
    }

    /// Examines another time.
    pub(crate) fn on_grid<T>(&mut self, grid: Grid, work: impl FnOnce(&mut FindingsContext<'a>) -> T) -> T {
        let previous_grid = std::mem::replace(&mut self.grid, grid);
        let result = work(self);
        self.grid = previous_grid;
        result
    }

    /// The time that a search for records covers.
    pub(crate) fn searched(&self, time_series: &TimeSeriesSet) -> Duration {
        let window = self.window();
        let shares = u32::try_from(time_series.spans.div_ceil(SEARCHED_SPANS)).unwrap_or(u32::MAX);
        window.end.since(window.start) / shares.max(1)
    }

    /// All the time that is looked at.
    pub(crate) fn window(&self) -> TimeRange {
        TimeRange { start: self.grid.time(0), end: self.request.range.end }
    }

    /// The time of an episode's cells.
    pub(crate) fn times(&self, episode: Episode) -> TimeRange {
        TimeRange {
            start: self.grid.time(episode.from),
            end: self.grid.time(episode.until).min(self.request.range.end),
        }
    }

    /// The first cell of the range.
    pub(crate) fn range_from(&self) -> usize {
        self.grid.cell(self.request.range.start.0).unwrap_or(0)
    }

    /// Counts the work of a scan. True when its result is usable: if much was not read, all that was read would seem
    /// new.
    pub(crate) fn count(&mut self, scanned: u64, cut_short: Option<CutShort>, work: Work) -> bool {
        self.scanned += scanned;
        self.cut_short = self.cut_short.into_iter().chain(cut_short).min();
        self.work = self.work.and(work);
        match cut_short {
            // Damage is permanent. Rejecting the scan would suppress findings for as long as the part is in the range.
            None | Some(CutShort::Damaged) => true,
            Some(CutShort::Replaying | CutShort::Unreachable | CutShort::Memory | CutShort::Deadline) => false,
        }
    }

    /// True unless the quiet at the end of the range is too long for an episode with `count` cases, or for its pauses. The
    /// last cell may be nearly empty, and is wide if the range is long.
    pub(crate) fn goes_on(
        &self,
        episode: Episode,
        first: Timestamp,
        last: Timestamp,
        count: u64,
        bursts: Bursts,
    ) -> bool {
        let end = self.request.range.end;
        let reaches_end = self.grid.cell(end.0.saturating_sub(1)).is_none_or(|last| last <= episode.until);
        let between = last.since(first) / u32::try_from(count.max(1)).unwrap_or(u32::MAX);
        let quiet = end.since(last);
        (reaches_end && quiet <= QUIET_MIN) || quiet <= between.saturating_mul(QUIET_CASES) || bursts.is_pause(quiet)
    }

    /// Keeps the first findings, up to the requested number.
    pub(crate) fn limit<T>(&mut self, findings: &mut Vec<T>) {
        self.has_more |= findings.len() > self.request.limit;
        findings.truncate(self.request.limit);
    }

    /// Parses a query that this module wrote.
    pub(crate) fn parse(&self, query_text: &str, signal: Signal) -> Option<Filter> {
        let present = Present { signal, ..Present::from(self.request.range.end) };
        let parsed = search_lang::parse(query_text, present);
        debug_assert!(parsed.is_ok(), "{query_text}: {parsed:?}");
        parsed.ok()
    }

    /// The newest records that match and began in the range.
    pub(crate) fn newest(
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
