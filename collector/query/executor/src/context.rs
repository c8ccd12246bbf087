//! The context of one record: the records before and after it, in its stream or among all.
//!
//! The time span around the record is widened until there are enough on either side, so the amount read does not depend
//! on the record's age. All records of a span that was read are known, so the nearest in it are the nearest of all.

use crate::SearchRequest;
use crate::pipeline::{ContextCollector, Row, Sides};
use crate::scan::{HeldMemory, Scan};
use crate::search::search;
use crate::work::Work;
use basics::Reservation;
use filter::{CutShort, QueryError, QueryGuard, Stop};
use model::{Filter, Record, RecordPosition, TimeRange};
use record_store::Snapshot;
use std::time::Duration;

/// The parameters of the query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ContextRequest {
    /// The record.
    pub position: RecordPosition,
    /// Most records before it.
    pub before: usize,
    /// Most records after it.
    pub after: usize,
    /// Only records of its stream (resource and scope), else of all.
    pub is_of_stream: bool,
}

/// What was found.
#[derive(Debug, Default)]
pub struct ContextResult {
    /// The record; `None` when there is none at the position.
    pub record: Option<Record>,
    /// The records before it, newest first.
    pub before: Vec<Record>,
    /// The records after it, newest first.
    pub after: Vec<Record>,
    /// Why more records may exist farther away. The returned ones are the nearest, except with `replaying` and
    /// `damaged`.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
    /// Held as long as the records are.
    memory: Option<Reservation>,
}

/// The first span that is read on either side.
const FIRST_SPAN: Duration = Duration::from_secs(1);
/// The factor by which the span grows.
const GROWTH: u32 = 16;

/// Finds the records around a record.
///
/// A deadline or a memory limit cuts the result short; cancellation ends it with [`QueryError::Cancelled`].
pub fn context(snapshot: &Snapshot, request: &ContextRequest, guard: &QueryGuard) -> Result<ContextResult, QueryError> {
    let position = request.position;
    let found = SearchRequest {
        filter: Filter::All,
        range: TimeRange { start: position.time, end: position.time.saturating_add(Duration::from_nanos(1)) },
        limit: 1,
        before: Some(position.successor()),
        after_sequence: None,
    };
    let mut found = search(snapshot, &found, guard)?;
    let mut result = ContextResult { cut_short: found.cut_short, work: found.work, ..ContextResult::default() };
    let record = found.records.pop().filter(|record| record.position == position);
    let Some(record) = record else { return Ok(result) };
    if let Err(stop) = widen(snapshot, request, &record, &mut result, guard) {
        let stopped = Some(stop.cut_short()?);
        result.cut_short = result.cut_short.into_iter().chain(stopped).min();
    }
    result.record = Some(record);
    Ok(result)
}

fn widen(
    snapshot: &Snapshot,
    request: &ContextRequest,
    record: &Record,
    result: &mut ContextResult,
    guard: &QueryGuard,
) -> Result<(), Stop> {
    let whole = snapshot.times();
    let time = record.position.time;
    let mut back = FIRST_SPAN;
    let mut forth = FIRST_SPAN;
    loop {
        let range = TimeRange {
            start: time.saturating_sub(back),
            end: time.saturating_add(forth).saturating_add(Duration::from_nanos(1)),
        };
        let scan = Scan::unfiltered(snapshot, range, guard);
        let sources = &scan.sources;
        let sides = Sides { before: request.before, after: request.after };
        let hit = Row { position: Some(record.position), record: Some(record.clone()), made: Vec::new(), bytes: 0 };
        let around = HeldMemory::new(sources, guard).and_then(|mut held| {
            let rows = ContextCollector::new(vec![hit], sides, request.is_of_stream).read(&scan, &mut held, guard)?;
            Ok((rows, held.settle()))
        });
        result.cut_short = result.cut_short.into_iter().chain(sources.flaw()).min();
        result.work = result.work.and(sources.work());
        let (rows, memory) = around?;
        let records = rows.into_iter().filter_map(|row| row.record);
        let (after, not_after): (Vec<Record>, Vec<Record>) =
            records.partition(|found| found.position > record.position);
        result.after = after;
        result.before = not_after.into_iter().filter(|found| found.position < record.position).collect();
        result.memory = Some(memory);
        let is_back_done = result.before.len() >= request.before || range.start <= whole.start;
        let is_forth_done = result.after.len() >= request.after || range.end >= whole.end;
        if is_back_done && is_forth_done {
            return Ok(());
        }
        if !is_back_done {
            back = back.saturating_mul(GROWTH);
        }
        if !is_forth_done {
            forth = forth.saturating_mul(GROWTH);
        }
    }
}

#[cfg(test)]
mod tests;
