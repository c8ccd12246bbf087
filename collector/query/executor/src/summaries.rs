//! Answers from the summaries that were computed when a part was written.
//!
//! A piece of a part is offered to the query when all of its records are within the range and none was deleted. The
//! row groups of an accepted piece are removed from the scan. All other records are read as usual: those of the head,
//! at the edges of the range, and in pieces without a usable summary.
//!
//! Not done here: applying the filter to a summary. The query accepts a piece only if it can do that.
//!
//! Start at [`scan_with_summaries`].

use crate::scan::{ParallelAccumulator, Progress, Scan, ScanResult};
use basics::Reservation;
use engine::{Part, PieceSummary};
use filter::{QueryError, QueryGuard, Stop};
use model::{Environment, Stream, TimeRange};
use std::sync::Arc;

/// A piece of a part that has a summary. Cheap to clone; it can be read as long as the snapshot is held.
#[derive(Debug, Clone)]
pub struct SummarizedPiece {
    pub(crate) summary: PieceSummary,
    /// The scan's number for its first row group.
    pub(crate) first_source: usize,
    pub(crate) collector: model::CollectorId,
    is_mixed: bool,
}

/// A table of a summary. It is charged to the query's memory as long as it is held.
#[derive(Debug)]
pub struct SummaryTable {
    /// What the summarizer returned.
    pub bytes: Vec<u8>,
    _memory: Reservation,
}

impl SummarizedPiece {
    /// The times of its records.
    pub fn times(&self) -> TimeRange {
        self.summary.times()
    }

    /// How many records it has.
    pub fn records(&self) -> u64 {
        self.summary.records()
    }

    /// Identifies its part during this query.
    pub fn part_key(&self) -> usize {
        self.summary.part_key()
    }

    /// The streams of its whole part, by the numbers that the summarizer saw. All pieces of a part share this list.
    pub fn streams(&self) -> &Arc<[Arc<Stream>]> {
        self.summary.streams()
    }

    /// True when its summary has this table.
    pub fn has_table(&self, number: usize) -> bool {
        self.summary.table_bytes(number).is_some()
    }

    /// True when it may hold records of other environments than the snapshot's.
    pub fn is_mixed(&self) -> bool {
        self.is_mixed
    }

    /// Reads a table from disk; `None` when it is missing or damaged, or the piece [is mixed](SummarizedPiece::is_mixed).
    pub fn table(&self, number: usize, guard: &QueryGuard) -> Result<Option<SummaryTable>, Stop> {
        if self.is_mixed { Ok(None) } else { self.table_of_all_environments(number, guard) }
    }

    /// Like [`SummarizedPiece::table`], for a caller that leaves out other environments itself.
    pub fn table_of_all_environments(&self, number: usize, guard: &QueryGuard) -> Result<Option<SummaryTable>, Stop> {
        guard.check()?;
        let Some(bytes) = self.summary.table_bytes(number) else { return Ok(None) };
        // Twice, because the compressed bytes are held while they are unpacked.
        let mut memory = guard.reserve(bytes * 2)?;
        let Ok(table) = self.summary.read_table(number) else { return Ok(None) };
        memory.shrink_to(bytes);
        Ok(Some(SummaryTable { bytes: table, _memory: memory }))
    }
}

/// Like [`Scan::read_all`], but first offers each summarized piece to `accept`, on the caller's thread.
///
/// The records of an accepted piece count as scanned and reach no accumulator. `accept` must keep nothing of a piece
/// that it declines. When it fails, nothing is scanned: the result is cut short and has no outputs.
pub fn scan_with_summaries<A: ParallelAccumulator>(
    mut scan: Scan,
    guard: &QueryGuard,
    mut accept: impl FnMut(&SummarizedPiece) -> Result<bool, Stop>,
    make: impl Fn() -> Result<A, QueryError> + Sync,
) -> Result<ScanResult<A::Output>, QueryError> {
    let taken = take(&mut scan, guard, &mut accept);
    let (outputs, read) = match taken.stop {
        None => scan.in_any_order(guard, make)?,
        Some(_) => (Vec::new(), Progress::default()),
    };
    let Progress { scanned, stop, memory, .. } = taken.and(read);
    Ok(ScanResult { outputs, scanned, cut_short: scan.cut_short(stop)?, work: scan.sources.work(), memory })
}

/// Whether a part may hold records outside an environment.
pub(crate) fn is_mixed(part: &Part, environment: Option<&Environment>) -> bool {
    environment.is_some_and(|environment| {
        !part.streams().is_ok_and(|streams| streams.iter().all(|stream| environment.has(stream)))
    })
}

/// Removes the pieces that `accept` accepts from a scan.
pub(crate) fn take(
    scan: &mut Scan,
    guard: &QueryGuard,
    accept: &mut dyn FnMut(&SummarizedPiece) -> Result<bool, Stop>,
) -> Progress {
    let range = scan.range();
    let mut progress = Progress::default();
    scan.sources.take_groups(|part, groups| {
        let mut numbers = Vec::new();
        let is_mixed = is_mixed(part, scan.environment.as_ref());
        // The records of a part whose list of pieces is damaged are read.
        for summary in part.summaries().unwrap_or_default() {
            let is_within = groups.times(summary.groups()).is_some_and(|times| range.intersect(times) == times);
            if !is_within || progress.stop.is_some() {
                continue;
            }
            let piece = SummarizedPiece {
                first_source: groups.source(summary.groups().start),
                collector: part.collector(),
                summary,
                is_mixed,
            };
            match guard.check().and_then(|()| accept(&piece)) {
                Ok(true) => {
                    progress.scanned += piece.records();
                    numbers.extend(piece.summary.groups());
                }
                Ok(false) => {}
                Err(stop) => progress.stop = Some(stop),
            }
        }
        numbers
    });
    progress
}
