//! What all detectors share during one search: the examined time, the guard, and the totals of their scans.

use crate::bursts::Bursts;
use crate::cache::{Piece, TenantCache, pieces, record_bytes, stable_length};
use crate::episodes::{Episode, LIKELIER};
use crate::operations::TimeSeriesSet;
use crate::request::FindingsRequest;
use basics::{Reservation, Timestamp};
use executor::scanning::ScanResult;
use executor::{CutShort, QueryError, QueryGuard, SearchRequest, Work, search};
use insights::grid::Grid;
use model::{Filter, Present, Record, ServiceNames, Signal, TimeRange};
use record_store::Snapshot;
use std::any::Any;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// An episode that reaches the last cell is not over until it has been quiet for this long.
pub(crate) const QUIET_MIN: Duration = Duration::from_secs(3 * 60);
/// No episode is over until it has been quiet for this many times the interval between its cases.
/// If cases arrive at random, a gap of eight mean intervals occurs about once in 3,000 gaps.
pub(crate) const QUIET_CASES: u32 = 8;

/// Exporters deliver within this time, so an episode that ended no earlier may well go on.
const CURRENT: Duration = Duration::from_secs(30);

/// Up to this many records may be read one by one, which allows cells of seconds in a store's first hour.
pub(crate) const READ_RECORDS_MAX: u64 = 300_000;

/// A search for records covers the time of about this many spans. For a quiet service it would otherwise read them all.
const SEARCHED_SPANS: u64 = 1_000_000;

/// Several queries that share a guard, and their totals so far.
pub(crate) struct FindingsContext<'a> {
    pub(crate) guard: &'a QueryGuard,
    pub(crate) request: &'a FindingsRequest,
    pub(crate) cache: Option<TenantCache<'a>>,
    pub(crate) compared_from: Timestamp,
    pub(crate) grid: Grid,
    /// The services of both signals in the window; [`crate::releases::series`] sets them.
    pub(crate) names: ServiceNames,
    /// Services, each with a time at which it was deployed.
    pub(crate) deployments: Vec<(Box<str>, Timestamp)>,
    /// Services, each with a time at which a tracked incident was over.
    pub(crate) recoveries: Vec<(Box<str>, Timestamp)>,
    /// The services of the tracked findings that go on.
    pub(crate) tracked_services: BTreeSet<Box<str>>,
    /// A watcher follows the result.
    pub(crate) is_watched: bool,
    /// The log-likelihood ratio that an episode needs.
    pub(crate) likelier_min: f64,
    pub(crate) has_more: bool,
    /// Readers of metrics, which share the context, set this.
    pub(crate) lacks_metrics: AtomicBool,
    pub(crate) scanned: u64,
    pub(crate) cut_short: Option<CutShort>,
    pub(crate) work: Work,
}

/// What the cache keeps of a [`ScanResult`].
#[derive(Clone)]
struct ScannedPiece<T> {
    outputs: Vec<T>,
    scanned: u64,
    cut_short: Option<CutShort>,
    bytes: u64,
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
            cache: None,
            compared_from,
            grid,
            names,
            deployments: Vec::new(),
            recoveries: Vec::new(),
            tracked_services: BTreeSet::new(),
            is_watched: false,
            likelier_min,
            has_more: false,
            lacks_metrics: AtomicBool::new(false),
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
        stable_length(window.end.since(window.start) / shares.max(1))
    }

    /// All the time that is looked at.
    pub(crate) fn window(&self) -> TimeRange {
        TimeRange { start: self.grid.time(0), end: self.request.range.end }
    }

    /// The time of an episode's cells.
    pub(crate) fn times(&self, episode: Episode) -> TimeRange {
        self.cell_times(episode.from..episode.until)
    }

    /// The time of some cells.
    pub(crate) fn cell_times(&self, cells: std::ops::Range<usize>) -> TimeRange {
        TimeRange { start: self.grid.time(cells.start), end: self.grid.time(cells.end).min(self.request.range.end) }
    }

    /// The part of a cell that lies within a time, from 0 to 1.
    pub(crate) fn cell_share(&self, cell: usize, time: TimeRange) -> f64 {
        let whole = self.cell_times(cell..cell + 1);
        let part = whole.intersect(time);
        if part.is_empty() { 0.0 } else { part.end.since(part.start).div_duration_f64(whole.end.since(whole.start)) }
    }

    /// Whether an episode lasts into the last two cells. Limits must not cut it in favour of clearer ones that are over.
    pub(crate) fn is_current(&self, episode: Episode) -> bool {
        episode.until >= self.grid.last_cell() || self.grid.end().since(self.grid.time(episode.until)) <= CURRENT
    }

    /// Whether trouble of a service before a pause cannot be one finding with trouble after it.
    pub(crate) fn has_boundary(&self, service: &str, pause: TimeRange) -> bool {
        self.deployments.iter().chain(&self.recoveries).any(|(name, time)| **name == *service && pause.contains(*time))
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

    /// Notes that some metric had too many series to be read.
    pub(crate) fn note_unread_metric(&self) {
        self.lacks_metrics.store(true, Ordering::Relaxed);
    }

    /// Keeps the first findings, up to the requested number.
    pub(crate) fn limit<T>(&mut self, findings: &mut Vec<T>) {
        self.has_more |= findings.len() > self.request.limit;
        findings.truncate(self.request.limit);
    }

    /// Keeps the candidates that are examined, of which the worst come first: as many as were requested, and at least
    /// `count_min`. Those of a service with a tracked finding are left out first, since that finding stays in the result anyway.
    pub(crate) fn keep_examined<T>(&mut self, candidates: &mut Vec<T>, count_min: usize, service: impl Fn(&T) -> &str) {
        let count = count_min.max(self.request.limit);
        if candidates.len() > count {
            self.has_more = true;
            candidates.sort_by_key(|candidate| self.tracked_services.contains(service(candidate)));
            candidates.truncate(count);
        }
    }

    /// How many weak signs of a kind are followed. A person who waits for the result gets `usual`, and a watcher all that it requests.
    pub(crate) fn followed_max(&self, usual: usize) -> usize {
        if self.is_watched { usual.max(self.request.limit) } else { usual }
    }

    /// Parses a query that this module wrote.
    pub(crate) fn parse(&self, query_text: &str, signal: Signal) -> Option<Filter> {
        let present = Present { signal, ..Present::from(self.request.range.end) };
        let parsed = search_lang::parse(query_text, present);
        debug_assert!(parsed.is_ok(), "{query_text}: {parsed:?}");
        parsed.ok()
    }

    /// Reserves memory. `None` if there is none, which cuts the result short.
    pub(crate) fn reserve(&mut self, bytes: u64) -> Result<Option<Reservation>, QueryError> {
        match self.guard.reserve(bytes) {
            Ok(memory) => Ok(Some(memory)),
            Err(stop) => {
                self.count(0, Some(stop.cut_short()?), Work::default());
                Ok(None)
            }
        }
    }

    /// Splits a snapshot into the pieces whose results the cache keeps.
    pub(crate) fn pieces(&self, snapshot: &Snapshot, range: TimeRange) -> Vec<Piece> {
        if self.cache.is_some() { pieces(snapshot, range) } else { vec![Piece::uncached(snapshot, range)] }
    }

    /// Takes the result of a query on a piece from the cache, or else calls `read`, which returns it with its bytes. `None` if it
    /// could not all be read.
    pub(crate) fn cached<T: Any + Send + Sync>(
        &mut self,
        piece: &Piece,
        query: &str,
        read: impl FnOnce(&mut FindingsContext<'a>) -> Result<Option<(T, u64)>, QueryError>,
    ) -> Result<Option<Arc<T>>, QueryError> {
        let entry = self.cache.zip(piece.key(query));
        if let Some(known) = entry.as_ref().and_then(|(cache, key)| cache.get(key)) {
            return Ok(Some(known));
        }
        let Some((value, bytes)) = read(self)? else { return Ok(None) };
        let value = Arc::new(value);
        if let Some((cache, key)) = entry
            && self.cut_short.is_none()
        {
            cache.put(key, value.clone(), bytes);
        }
        Ok(Some(value))
    }

    /// Scans a range piece by piece, and returns the outputs of all. `None` if it could not all be read.
    ///
    /// `query` must name all that the outputs depend on, apart from the piece. The caller counts the scanned records.
    pub(crate) fn scan<T: Any + Clone + Send + Sync>(
        &mut self,
        snapshot: &Snapshot,
        range: TimeRange,
        query: &str,
        scan: &dyn Fn(&Piece) -> Result<ScanResult<T>, QueryError>,
    ) -> Result<Option<ScanResult<T>>, QueryError> {
        let pieces = self.pieces(snapshot, range);
        let mut all =
            ScanResult { outputs: Vec::new(), scanned: 0, cut_short: None, work: Work::default(), memory: Vec::new() };
        let mut affordable = self.guard.free_bytes() / 4;
        for piece in &pieces {
            let read = self.cached(piece, query, |context| {
                let ScanResult { outputs, scanned, cut_short, work, memory } = scan(piece)?;
                let bytes = memory.iter().map(Reservation::bytes).sum();
                let read = ScannedPiece { outputs, scanned, cut_short, bytes };
                Ok(context.count(0, cut_short, work).then_some((read, bytes)))
            })?;
            let Some(read) = read else { return Ok(None) };
            // Each piece repeats the groups of the others. Where these are many, one scan of everything takes less memory.
            if read.bytes > affordable && pieces.len() > 1 {
                drop((all, read));
                let whole = scan(&Piece::uncached(snapshot, range))?;
                return Ok(self.count(0, whole.cut_short, whole.work).then_some(whole));
            }
            affordable = affordable.saturating_sub(read.bytes);
            let Some(memory) = self.reserve(read.bytes)? else { return Ok(None) };
            all.memory.push(memory);
            all.scanned += read.scanned;
            all.cut_short = all.cut_short.or(read.cut_short);
            all.outputs.extend(Arc::unwrap_or_clone(read).outputs);
        }
        Ok(Some(all))
    }

    /// The newest records that match a query and began in the range.
    pub(crate) fn newest(
        &mut self,
        snapshot: &Snapshot,
        query_text: &str,
        range: TimeRange,
        limit: usize,
    ) -> Result<Vec<Record>, QueryError> {
        let mut pieces = self.pieces(snapshot, range);
        pieces.sort_by_key(|piece| Reverse(piece.range.end));
        let mut newest: Vec<Record> = Vec::new();
        for piece in &pieces {
            // The times of pieces may overlap, so only the records after this one are certain.
            let certain = newest.partition_point(|record| record.position.time >= piece.range.end);
            if certain >= limit {
                break;
            }
            newest.extend(self.newest_of_piece(piece, query_text, limit)?.iter().take(limit - certain).cloned());
            newest.sort_by_key(|record| Reverse(record.position));
            newest.truncate(limit);
        }
        Ok(newest)
    }

    fn newest_of_piece(
        &mut self,
        piece: &Piece,
        query_text: &str,
        limit: usize,
    ) -> Result<Arc<Vec<Record>>, QueryError> {
        let snapshot = &piece.snapshot;
        let range = piece.range;
        let found = self.cached(piece, &format!("{limit} {query_text}"), |context| {
            let Some(filter) = context.parse(query_text, snapshot.signal()) else { return Ok(None) };
            let request = SearchRequest { filter, range, limit, before: None, after_sequence: None };
            let mut found = search(snapshot, &request, context.guard)?;
            found.records.retain(|record| range.contains(record.position.time));
            context.count(found.scanned, found.cut_short, found.work);
            let bytes = found.records.iter().map(record_bytes).sum();
            Ok(Some((found.records, bytes)))
        })?;
        Ok(found.unwrap_or_default())
    }
}
