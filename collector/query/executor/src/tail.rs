//! New arrivals: the records after a cursor, those of each collector in the order of their arrival.
//!
//! A snapshot holds all records of a collector up to its newest sequence, each once, whatever is sealed or merged meanwhile. So a
//! caller that always continues after the last answer's `next` gets every record once. When the backlog is too large to
//! follow, the older records are left out and counted.

use crate::arrivals::ArrivalCursor;
use crate::found_rows::FoundRows;
use crate::limits::FOUND_PER_RESERVATION;
use crate::result::ResultMemory;
use crate::scan::{
    Accumulator, ArrivalBounds, FoundRecord, HeldMemory, Matches, ParallelAccumulator, Scan, Sources, Window,
};
use basics::Reservation;
use filter::{CutShort, QueryError, QueryGuard, Stop};
use model::{CollectorId, Filter, Record, RecordPosition, TimeRange};
use record_store::{RecordColumns, Snapshot};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

/// The parameters of the query.
#[derive(Debug, Clone, PartialEq)]
pub struct TailRequest {
    /// What must match.
    pub filter: Filter,
    /// Only records that arrived later.
    pub after: ArrivalCursor,
    /// Most records in one result.
    pub records_max: usize,
    /// When more than this many match, only the latest are returned, over as many answers as needed.
    pub backlog_max: usize,
}

/// What arrived.
#[derive(Debug, Default)]
pub struct TailResult {
    /// The records, in the order of their arrival.
    pub records: Vec<Record>,
    /// The place before the first record, and after those that are left out. For callers that take only some records.
    pub start: ArrivalCursor,
    /// How many matching records are left out for good.
    pub missed: u64,
    /// The `after` for the next request. With `cut_short` it is past everything the store held: the records up to it
    /// were not searched, and the number missed is unknown.
    pub next: ArrivalCursor,
    /// True when more records are already waiting.
    pub has_more: bool,
    /// Why a part that may hold new arrivals could not be read; the number missed is unknown.
    pub flaw: Option<CutShort>,
    /// Why the records could not be searched.
    pub cut_short: Option<CutShort>,
    /// Held as long as the records are; `None` in a result that a caller builds itself.
    pub memory: Option<Reservation>,
}

/// Finds new arrivals. A snapshot is not searched during a replay.
pub fn tail(snapshot: &Snapshot, request: &TailRequest, guard: &QueryGuard) -> Result<TailResult, QueryError> {
    let next = if snapshot.is_replaying() { request.after.clone() } else { request.after.past(snapshot) };
    let mut result = TailResult { start: next.clone(), next, ..TailResult::default() };
    if result.next == request.after {
        return Ok(result);
    }
    let (after, stop) = request.after.bounds(snapshot, guard);
    let arrived = ArrivalBounds { after, ..ArrivalBounds::default() };
    let scan = Scan::from_arrivals(snapshot, &request.filter, Window::from_range(TimeRange::ALL), arrived, guard)?;
    let (outputs, progress) =
        scan.in_any_order(guard, || Ok(Backlog { positions: BTreeMap::new(), positions_max: request.backlog_max }))?;
    let read = Stop::first([stop, progress.stop]).map_or(Ok(()), Err).and_then(|()| {
        let positions = merged(outputs, request.backlog_max);
        result.missed = progress.matched - positions.len() as u64;
        materialise(&scan.sources, &positions, request.records_max, &mut result, guard)
    });
    result.cut_short = read.err().map(Stop::cut_short).transpose()?;
    result.flaw = scan.flaw();
    Ok(result)
}

/// A record, ordered by its sequence.
type ArrivalPosition = Reverse<(u64, FoundRecord)>;

/// The matches of one worker that arrived last, by collector. Older ones must be counted too, so no order of reading would
/// save work.
struct Backlog {
    positions: BTreeMap<CollectorId, BinaryHeap<ArrivalPosition>>,
    positions_max: usize,
}

impl ParallelAccumulator for Backlog {
    type Output = BTreeMap<CollectorId, BinaryHeap<ArrivalPosition>>;

    fn finish(self) -> Self::Output {
        self.positions
    }
}

impl Accumulator for Backlog {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, _guard: &QueryGuard) -> Result<(), Stop> {
        let positions = matches.positions()?;
        let indexes = self.positions.entry(matches.columns().collector()).or_default();
        for row in matches.rows() {
            if indexes.len() == indexes.capacity() && indexes.len() < self.positions_max {
                let more = FOUND_PER_RESERVATION.max(indexes.len());
                held.take((more * size_of::<ArrivalPosition>() * 2) as u64)?;
                indexes.reserve_exact(more);
            }
            let found = positions.found(row);
            indexes.push(Reverse((found.position.sequence, found)));
            if indexes.len() > self.positions_max {
                indexes.pop();
            }
        }
        Ok(())
    }
}

/// The last `count` matches of all workers. Those of one collector stay in the order of their arrival; between collectors
/// the times of the records decide.
fn merged(outputs: Vec<<Backlog as ParallelAccumulator>::Output>, count: usize) -> Vec<FoundRecord> {
    let mut queues: BTreeMap<CollectorId, Vec<FoundRecord>> = BTreeMap::new();
    for (collector, positions) in outputs.into_iter().flatten() {
        queues.entry(collector).or_default().extend(positions.into_iter().map(|Reverse((_, found))| found));
    }
    for queue in queues.values_mut() {
        queue.sort_unstable_by_key(|found| found.position.sequence);
    }
    let mut positions: Vec<FoundRecord> =
        std::iter::from_fn(|| queues.values_mut().max_by_key(|queue| queue.last().copied())?.pop())
            .take(count)
            .collect();
    positions.reverse();
    positions
}

/// Builds the first records. One that does not fit into memory comes with the next answer; if it is the only one, it
/// counts as missed.
fn materialise(
    sources: &Sources,
    backlog: &[FoundRecord],
    records_max: usize,
    output: &mut TailResult,
    guard: &QueryGuard,
) -> Result<(), Stop> {
    let mut memory = ResultMemory::new(guard)?;
    let mut next = output.next.clone();
    for RecordPosition { sequence, collector, .. } in backlog.iter().rev().map(|found| found.position) {
        match sequence.checked_sub(1) {
            Some(before) => next.after.insert(collector, before),
            None => next.after.remove(&collector),
        };
    }
    let start = next.clone();
    let mut has_more = backlog.len() > records_max;
    let first = &backlog[..backlog.len().min(records_max)];
    let mut rows = FoundRows::new(sources, first);
    for found in first {
        let FoundRecord { position, source, .. } = *found;
        let (batch, row) = rows.open(found, guard)?;
        let columns = RecordColumns::from_batch(&batch);
        match memory.expect(&columns, row, guard) {
            Err(Stop::OUT_OF_MEMORY) => {
                if output.records.is_empty() {
                    output.missed += 1;
                    next.pass(position);
                }
                has_more = true;
                break;
            }
            result => result?,
        }
        if let Ok(record) = sources.record(source, columns, row) {
            memory.charge(&record);
            output.records.push(record);
        }
        next.pass(position);
    }
    if has_more {
        output.next = next;
    }
    output.start = start;
    output.has_more = has_more;
    output.memory = Some(memory.settle());
    Ok(())
}

#[cfg(test)]
mod tests;
