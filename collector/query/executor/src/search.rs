//! The newest records that match.

use crate::arrivals::ArrivalCursor;
use crate::found_rows::FoundRows;
use crate::limits::FIRST_REMOTE_PARTS;
use crate::newest::Newest;
use crate::result::ResultMemory;
use crate::scan::{ArrivalBounds, FoundRecord, Scan, Sources, Window};
use crate::work::Work;
use basics::{Reservation, Timestamp};
use filter::{CompiledFilter, CutShort, QueryError, QueryGuard, Stop};
use model::{Filter, Record, RecordPosition, TimeRange};
use record_store::{RecordColumns, Snapshot};
use std::cmp::Reverse;

/// The parameters of the query.
#[derive(Debug, Clone, PartialEq)]
pub struct SearchRequest {
    /// What must match.
    pub filter: Filter,
    /// When it must have been. A span must overlap it.
    pub range: TimeRange,
    /// Most records in the result.
    pub limit: usize,
    /// Only records strictly before this position: `next` of an earlier result.
    pub before: Option<RecordPosition>,
    /// Only records that arrived later, whatever their time.
    pub after_sequence: Option<ArrivalCursor>,
}

/// What was found.
#[derive(Debug, Default)]
pub struct SearchResult {
    /// The newest records that match, newest first, without gaps.
    pub records: Vec<Record>,
    /// How many records were put to the filter.
    pub scanned: u64,
    /// How many of these match. The search stops when the result is full, so this is no count of all that match.
    pub matched: u64,
    /// Why the result is not whole.
    pub cut_short: Option<CutShort>,
    /// Where the next page begins: strictly before this position. `None` when nothing can follow. After a full page it
    /// is the last record's position; after an early end it is where the search stopped.
    pub next: Option<RecordPosition>,
    /// What it took.
    pub work: Work,
    /// Held as long as the records are.
    memory: Option<Reservation>,
}

impl SearchResult {
    /// Adds the result about the times before its own.
    fn append(&mut self, mut older: SearchResult) {
        if self.records.is_empty() {
            self.records = older.records;
        } else {
            self.records.append(&mut older.records);
        }
        self.scanned += older.scanned;
        self.matched += older.matched;
        self.cut_short = self.cut_short.into_iter().chain(older.cut_short).min();
        self.next = older.next;
        self.work = self.work.and(older.work);
        match (&mut self.memory, older.memory) {
            (Some(memory), Some(more)) => memory.absorb(more),
            (memory, more) => *memory = memory.take().or(more),
        }
    }

    /// Takes the records' reservation, for callers that keep the records longer than this answer.
    pub(crate) fn take_memory(&mut self) -> Option<Reservation> {
        self.memory.take()
    }
}

/// Finds the newest records that match.
///
/// A deadline or a memory limit cuts the result short; cancellation ends it with [`QueryError::Cancelled`].
pub fn search(snapshot: &Snapshot, request: &SearchRequest, guard: &QueryGuard) -> Result<SearchResult, QueryError> {
    let mut result = SearchResult::default();
    if request.limit == 0 {
        CompiledFilter::compile(&request.filter)?;
        result.cut_short = CutShort::first(snapshot.is_replaying(), None, None);
        return Ok(result);
    }
    let (after, stop) =
        request.after_sequence.as_ref().map(|cursor| cursor.bounds(snapshot, guard)).unwrap_or_default();
    result.cut_short = stop.map(Stop::cut_short).transpose()?;
    let mut rest = Window { before: request.before, ..Window::overlapping(request.range) };
    for start in stage_starts(snapshot, &rest).into_iter().map(Some).chain([None]) {
        let stage = Window { range: TimeRange { start: start.unwrap_or(rest.range.start), ..rest.range }, ..rest };
        let arrived = ArrivalBounds { after: after.clone(), ..ArrivalBounds::default() };
        let scan = Scan::from_arrivals(snapshot, &request.filter, stage, arrived, guard)?;
        result.append(find_newest(&scan, request.limit - result.records.len(), guard)?);
        let Some(start) = start else { break };
        if result.next.is_some() {
            break;
        }
        if result.records.len() == request.limit {
            result.next = result.records.last().map(|last| last.position);
            break;
        }
        rest.range.end = start;
    }
    Ok(result)
}

/// Divides a window into stages, the newest first, so that a search fetches old parts from the bucket only when the newer
/// ones do not fill its page. The last stage reaches back to the start of the window, and is not listed.
fn stage_starts(snapshot: &Snapshot, window: &Window) -> Vec<Timestamp> {
    let candidates =
        snapshot.parts().iter().filter(|part| window.may_hold_times(part.time_range(), part.entry().extent()));
    let mut ends: Vec<Timestamp> =
        candidates.filter(|part| part.is_remote()).map(|part| part.time_range().end).collect();
    ends.sort_unstable_by_key(|end| Reverse(*end));
    let counts = std::iter::successors(Some(FIRST_REMOTE_PARTS), |count| count.checked_mul(4));
    counts.map_while(|count| ends.get(count).copied()).filter(|end| window.range.contains(*end)).collect()
}

fn find_newest(scan: &Scan, limit: usize, guard: &QueryGuard) -> Result<SearchResult, QueryError> {
    let mut result = SearchResult::default();
    let mut newest = Newest::new(limit);
    scan.sources.expect(limit);
    let progress = scan.newest_first(&mut newest, guard);
    result.scanned = progress.scanned;
    result.matched = progress.matched;
    let mut stopped = progress.stop.map(Stop::cut_short).transpose()?;
    let frontier = progress.stopped_at();
    let may_follow = newest.has_left_out() || progress.is_unfinished;
    let (found, found_memory) = newest.into_sorted(frontier);
    result.next = match (found.last(), frontier) {
        (Some(last), _) if found.len() == limit => may_follow.then_some(last.position),
        (_, Some(frontier)) => Some(frontier.successor()),
        (Some(last), None) if may_follow => Some(last.position),
        (_, None) => None,
    };
    if let Err(stop) = materialise(&scan.sources, &found, &mut result, guard) {
        stopped = Some(stop.cut_short()?);
        let reached = result.records.last().map(|record| record.position);
        result.next = reached.or_else(|| found.first().map(|first| first.position.successor()));
    }
    drop(found_memory);
    result.cut_short = scan.cut_short(stopped.map(Stop::CutShort))?;
    result.work = scan.sources.work();
    Ok(result)
}

/// Builds the records, newest first, as far as memory and time allow.
pub(crate) fn materialise(
    sources: &Sources,
    found: &[FoundRecord],
    output: &mut SearchResult,
    guard: &QueryGuard,
) -> Result<(), Stop> {
    let mut memory = ResultMemory::new(guard)?;
    let mut rows = FoundRows::new(sources, found);
    let result = found.iter().try_for_each(|found| {
        let (batch, row) = rows.open(found, guard)?;
        let columns = RecordColumns::from_batch(&batch);
        memory.expect(&columns, row, guard).or_else(|stop| {
            // Open row groups may hold the missing memory.
            sources.close_all();
            rows.close_others();
            if stop == Stop::OUT_OF_MEMORY { memory.expect(&columns, row, guard) } else { Err(stop) }
        })?;
        if let Ok(record) = sources.record(found.source, columns, row) {
            memory.charge(&record);
            output.records.push(record);
        }
        Ok(())
    });
    output.memory = Some(memory.settle());
    result
}
