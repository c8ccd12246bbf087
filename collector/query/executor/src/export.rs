//! All records that match, newest first, handed over one by one as they are found.
//!
//! What is held is bounded by how far row groups overlap in time, not by how much matches: a record is handed over as
//! soon as nothing newer can be unread.

use crate::limits::FOUND_PER_RESERVATION;
use crate::pipeline::{Cell, View, load_field};
use crate::scan::{Accumulator, FoundRecord, HeldMemory, Matches, Scan, Sources, Window};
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
    let scan = Scan::new(
        snapshot,
        &request.filter,
        Window { before: request.before, ..Window::from_range(request.range) },
        guard,
    )?;
    let mut exporter = Exporter {
        sources: &scan.sources,
        columns: request.columns.as_deref(),
        take,
        pending: BinaryHeap::new(),
        records: 0,
        is_over: false,
    };
    let progress = scan.newest_first(&mut exporter, guard);
    let stop = progress.result().and_then(|()| exporter.hand_over(None, guard)).err();
    let newest_left = exporter.pending.peek().map(|found| found.position).max(progress.frontier);
    let next = newest_left.map(RecordPosition::successor);
    Ok(ExportResult {
        records: exporter.records,
        scanned: progress.scanned,
        cut_short: scan.cut_short(stop)?,
        // The frontier of a row group that was not opened can be `before` itself, which a continuation must not include.
        next: next.map(|next| request.before.map_or(next, |before| next.min(before))),
    })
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
    /// Hands over the pending records that are newer than every unread one.
    fn hand_over(&mut self, frontier: Option<RecordPosition>, guard: &QueryGuard) -> Result<(), Stop> {
        while !self.is_over
            && let Some(found) = self.pending.peek().copied()
        {
            if frontier.is_some_and(|frontier| found.position <= frontier) {
                return Ok(());
            }
            let row = self.row(found, guard)?;
            let taken = row.map_or(ControlFlow::Continue(()), |row| {
                self.records += 1;
                (self.take)(row)
            });
            self.is_over = taken.is_break();
            if taken == ControlFlow::Break(ExportEnd::Refused) {
                self.records -= 1;
                return Ok(());
            }
            self.pending.pop();
        }
        Ok(())
    }

    /// `None` when its part is damaged.
    fn row(&self, found: FoundRecord, guard: &QueryGuard) -> Result<Option<ExportRow>, Stop> {
        let batch = self.sources.batch(found.source, guard)?;
        let columns = RecordColumns::from_batch(&batch);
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
        Ok((!self.sources.is_damaged(found.source, &batch)).then_some(row))
    }
}

#[cfg(test)]
mod tests;
