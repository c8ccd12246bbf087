//! All records that match, newest first, handed over one by one as they are found.
//!
//! What is held is bounded by how far row groups overlap in time, not by how much matches: a record is handed over as
//! soon as nothing newer can be unread. Clustered row groups overlap too much for that, so
//! their records are found and picked a page at a time.

use crate::found_rows::FoundRows;
use crate::limits::{EXPORT_PAGE_RECORDS_MAX, FOUND_PER_RESERVATION, GROUP_RECORD_BYTES, PICKED_SHARE, PIPES_GRACE};
use crate::newest::Newest;
use crate::pipeline::{Cell, View, load_field};
use crate::scan::{Accumulator, FoundRecord, HeldMemory, Matches, Scan, Sources, Window};
use engine::Batch;
use filter::{CutShort, QueryError, QueryGuard, Stop};
use model::{Field, Filter, Record, RecordPosition, TimeRange};
use record_store::{RecordColumns, Snapshot};
use std::collections::BinaryHeap;
use std::ops::ControlFlow;

/// The parameters of the query.
#[derive(Debug, Clone, PartialEq)]
pub struct ExportRequest {
    /// What must match.
    pub filter: Filter,
    /// When it must have been.
    pub range: TimeRange,
    /// Only records strictly before this position: `next` of an earlier result.
    pub before: Option<RecordPosition>,
    /// The fields that are wanted; `None` for whole records.
    pub columns: Option<Vec<Field>>,
}

/// One record that is handed over.
#[derive(Debug)]
pub enum ExportRow {
    /// The record, whole.
    Record(Record),
    /// The fields that are wanted of it.
    Cells(Vec<Cell>),
}

/// Why the consumer takes no more rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExportEnd {
    /// It has enough, including the last row.
    Enough,
    /// It could not take the last row; a continued export begins with it.
    Refused,
}

/// How far an export got.
#[derive(Debug, Default)]
pub struct ExportResult {
    /// How many records were handed over.
    pub records: u64,
    /// How many records were put to the filter.
    pub scanned: u64,
    /// Why it ended early.
    pub cut_short: Option<CutShort>,
    /// Where to continue: strictly before this position. `None` when nothing can follow.
    pub next: Option<RecordPosition>,
}

/// Hands over all records that match. It ends early when `take` breaks, with `next` after the last record that it took.
///
/// A deadline or a memory limit cuts it short; cancellation ends it with [`QueryError::Cancelled`].
pub fn export(
    snapshot: &Snapshot,
    request: &ExportRequest,
    guard: &QueryGuard,
    take: &mut dyn FnMut(ExportRow) -> ControlFlow<ExportEnd>,
) -> Result<ExportResult, QueryError> {
    let mut result = ExportResult { next: request.before, ..ExportResult::default() };
    loop {
        let before = result.next;
        let scan = Scan::new(snapshot, &request.filter, Window { before, ..Window::from_range(request.range) }, guard)?;
        let mut exporter = Exporter {
            sources: &scan.sources,
            columns: request.columns.as_deref(),
            take,
            pending: BinaryHeap::new(),
            records: 0,
            is_over: false,
        };
        let Step { scanned, stop, next } = match page_records(&scan.sources, guard) {
            Some(records) => exporter.export_page(&scan, records, guard),
            None => exporter.export_all(&scan, guard),
        };
        result.records += exporter.records;
        result.scanned += scanned;
        result.cut_short = result.cut_short.into_iter().chain(scan.cut_short(stop)?).min();
        // The frontier of a row group that was not opened can be `before` itself, which a continuation must not include.
        result.next = next.map(|next| before.map_or(next, |before| next.min(before)));
        if exporter.is_over || stop.is_some() || next.is_none() {
            return Ok(result);
        }
    }
}

/// How many records of clustered row groups fit into a quarter of the memory; `None` without such row groups.
fn page_records(sources: &Sources, guard: &QueryGuard) -> Option<usize> {
    let clustered = sources.stored().filter(|(_, group)| group.is_clustered());
    let text_bytes = clustered.map(|(_, group)| group.text_bytes() / group.records() as u64).max()?;
    let fitting = guard.free_bytes() / 4 / (text_bytes * PICKED_SHARE + GROUP_RECORD_BYTES);
    Some(usize::try_from(fitting).unwrap_or(usize::MAX).clamp(1, EXPORT_PAGE_RECORDS_MAX))
}

/// How far one scan of an export got.
struct Step {
    scanned: u64,
    stop: Option<Stop>,
    next: Option<RecordPosition>,
}

struct Exporter<'a> {
    sources: &'a Sources,
    columns: Option<&'a [Field]>,
    take: &'a mut dyn FnMut(ExportRow) -> ControlFlow<ExportEnd>,
    /// Matches that wait because an unread record may be newer.
    pending: BinaryHeap<FoundRecord>,
    /// How many records were handed over.
    records: u64,
    /// True when `take` wants no more.
    is_over: bool,
}

impl Accumulator for Exporter<'_> {
    /// Adds all matches or none: after a failure the slice counts as unread.
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, _guard: &QueryGuard) -> Result<(), Stop> {
        let positions = matches.positions()?;
        let length = self.pending.len();
        let capacity = self.pending.capacity();
        if length + matches.count() > capacity {
            let more = FOUND_PER_RESERVATION.max(length).max(matches.count());
            held.take(((length + more - capacity) * size_of::<FoundRecord>()) as u64)?;
            self.pending.reserve_exact(more);
        }
        self.pending.extend(matches.rows().map(|row| positions.found(row)));
        Ok(())
    }

    fn wants_more(&mut self, frontier: Option<RecordPosition>, guard: &QueryGuard) -> Result<bool, Stop> {
        self.hand_over(frontier, guard)?;
        Ok(!self.is_over)
    }
}

impl Exporter<'_> {
    fn export_all(&mut self, scan: &Scan, guard: &QueryGuard) -> Step {
        scan.sources.never_narrow();
        let progress = scan.newest_first(self, guard);
        let stop = progress.result().and_then(|()| self.hand_over(None, guard)).err();
        let newest_left = self.pending.peek().map(|found| found.position).max(progress.frontier);
        Step { scanned: progress.scanned, stop, next: newest_left.map(RecordPosition::successor) }
    }

    /// Hands over the newest `limit` records.
    fn export_page(&mut self, scan: &Scan, limit: usize, guard: &QueryGuard) -> Step {
        let mut newest = Newest::new(limit);
        let progress = scan.newest_first(&mut newest, guard);
        let (found, _memory) = newest.into_sorted(progress.stopped_at());
        scan.sources.close_all();
        // What was found before the deadline is still handed over, or the next step would begin at the same record.
        let mut rest = found.as_slice();
        let offered = self.offer_all(&mut rest, &guard.later(PIPES_GRACE));
        let next = match (rest.first(), found.get(limit - 1)) {
            (Some(left), _) => Some(left.position.successor()),
            (None, Some(last)) => Some(last.position),
            (None, None) => progress.stopped_at().map(RecordPosition::successor),
        };
        Step { scanned: progress.scanned, stop: progress.stop.or(offered.err()), next }
    }

    /// Offers the records in order, and leaves those in `rest` that were not taken.
    fn offer_all(&mut self, rest: &mut &[FoundRecord], guard: &QueryGuard) -> Result<(), Stop> {
        let mut rows = FoundRows::new(self.sources, rest);
        while !self.is_over
            && let Some((found, older)) = rest.split_first()
        {
            let (batch, row) = rows.open(found, guard)?;
            if self.offer(&batch, FoundRecord { row, ..*found }, guard)? {
                *rest = older;
            }
        }
        Ok(())
    }

    /// Hands over the pending records that are newer than every unread one.
    fn hand_over(&mut self, frontier: Option<RecordPosition>, guard: &QueryGuard) -> Result<(), Stop> {
        while !self.is_over
            && let Some(found) = self.pending.peek().copied()
        {
            if frontier.is_some_and(|frontier| found.position <= frontier) {
                return Ok(());
            }
            let batch = self.sources.batch(found.source, guard)?;
            if self.offer(&batch, found, guard)? {
                self.pending.pop();
            }
        }
        Ok(())
    }

    /// Passes a record of a batch to the consumer. Returns false if it was refused.
    fn offer(&mut self, batch: &Batch, found: FoundRecord, guard: &QueryGuard) -> Result<bool, Stop> {
        let Some(row) = self.row(batch, found, guard)? else { return Ok(true) };
        let response = (self.take)(row);
        self.is_over = response.is_break();
        let is_taken = response != ControlFlow::Break(ExportEnd::Refused);
        self.records += u64::from(is_taken);
        Ok(is_taken)
    }

    /// `None` when its part is damaged.
    fn row(&self, batch: &Batch, found: FoundRecord, guard: &QueryGuard) -> Result<Option<ExportRow>, Stop> {
        let columns = RecordColumns::from_batch(batch);
        let row = match self.columns {
            None => {
                let bytes = crate::result::bytes_at_most(&columns, found.row);
                guard.spend(usize::try_from(bytes).unwrap_or(usize::MAX))?;
                ExportRow::Record(columns.record(found.row))
            }
            Some(fields) => {
                for field in fields {
                    load_field(columns, field);
                }
                let view = View::stored(columns, found.row);
                let cells: Result<Vec<Cell>, Stop> = fields.iter().map(|field| view.value(field, guard)).collect();
                ExportRow::Cells(cells?)
            }
        };
        Ok((!self.sources.is_damaged(found.source, batch)).then_some(row))
    }
}

#[cfg(test)]
mod tests;
