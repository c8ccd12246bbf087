//! Which records match, by their sequences: for callers that act on all of them, such as a delete.

use crate::limits::SEQUENCES_PER_RESERVATION;
use crate::scan::{Accumulator, HeldMemory, Matches, ParallelAccumulator, Scan, Window};
use basics::{Reservation, Timestamp};
use filter::{CutShort, QueryError, QueryGuard, Stop};
use model::{CollectorId, Filter, RecordPosition, TimeRange};
use record_store::Snapshot;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The parameters of the query.
#[derive(Debug, Clone, PartialEq)]
pub struct MatchingRequest {
    /// What must match.
    pub filter: Filter,
    /// When it must have been.
    pub range: TimeRange,
    /// Most records to list; `None` only counts them all.
    pub records_max: Option<usize>,
}

/// What was found.
#[derive(Debug, Default)]
pub struct MatchingResult {
    /// The sequences of records that match, by collector, in no order.
    pub sequences: BTreeMap<CollectorId, Vec<u64>>,
    /// The oldest and the newest of the times of all that match.
    pub times: Option<(Timestamp, Timestamp)>,
    /// How many of the scanned records match.
    pub matched: u64,
    /// How many records were put to the filter.
    pub scanned: u64,
    /// More records match than may be listed.
    pub has_more: bool,
    /// Why not everything was scanned.
    pub cut_short: Option<CutShort>,
    /// Held as long as the sequences are.
    memory: Vec<Reservation>,
}

/// Finds all records that match.
///
/// A deadline or a memory limit cuts the result short; cancellation ends it with [`QueryError::Cancelled`]. Every
/// record listed by then does match, but others may too.
pub fn matching(
    snapshot: &Snapshot,
    request: &MatchingRequest,
    guard: &QueryGuard,
) -> Result<MatchingResult, QueryError> {
    let scan = Scan::new(snapshot, &request.filter, Window::from_range(request.range), guard)?;
    let (result, stop) = collect_matches(&scan, request.records_max, guard)?;
    Ok(MatchingResult { cut_short: scan.cut_short(stop)?, ..result })
}

/// Runs the scan. Returns the result without `cut_short`, and why the guard ended the scan, if it did.
pub fn collect_matches(
    scan: &Scan,
    records_max: Option<usize>,
    guard: &QueryGuard,
) -> Result<(MatchingResult, Option<Stop>), QueryError> {
    let limit = Limit { records_max, seen: AtomicUsize::new(0) };
    let (outputs, progress) =
        scan.in_any_order(guard, || Ok(MatchList { limit: &limit, output: MatchingResult::default() }))?;
    let output = outputs.into_iter().reduce(MatchingResult::and).unwrap_or_default();
    Ok((MatchingResult { scanned: progress.scanned, has_more: limit.is_exceeded(), ..output }, progress.stop))
}

/// How many records all workers together may list.
struct Limit {
    records_max: Option<usize>,
    seen: AtomicUsize,
}

impl Limit {
    /// Returns how many of `count` new matches are within the limit.
    fn admit(&self, count: usize) -> usize {
        let before = self.seen.fetch_add(count, Ordering::Relaxed);
        self.records_max.map_or(count, |most| count.min(most.saturating_sub(before)))
    }

    fn is_exceeded(&self) -> bool {
        self.records_max.is_some_and(|most| self.seen.load(Ordering::Relaxed) > most)
    }
}

/// The matches of one worker.
struct MatchList<'a> {
    limit: &'a Limit,
    output: MatchingResult,
}

impl ParallelAccumulator for MatchList<'_> {
    type Output = MatchingResult;

    fn finish(self) -> MatchingResult {
        self.output
    }
}

impl Accumulator for MatchList<'_> {
    fn add(&mut self, matches: &Matches<'_>, _held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let columns = matches.columns();
        let times = columns.times()?;
        let sequences = columns.sequences()?;
        for row in matches.rows().take(self.limit.admit(matches.count())) {
            if self.limit.records_max.is_some() {
                self.output.name(columns.collector(), sequences[row], guard)?;
            }
            self.output.matched += 1;
            self.output.include_time(Timestamp(times[row]));
        }
        Ok(())
    }

    fn wants_more(&mut self, _frontier: Option<RecordPosition>, _guard: &QueryGuard) -> Result<bool, Stop> {
        Ok(!self.limit.is_exceeded())
    }
}

impl MatchingResult {
    /// The sequences of one collector's records.
    pub fn sequences(&self, collector: CollectorId) -> Vec<u64> {
        self.sequences.get(&collector).cloned().unwrap_or_default()
    }

    /// Adds the matches of another worker.
    fn and(mut self, other: MatchingResult) -> MatchingResult {
        self.matched += other.matched;
        if let Some((oldest, newest)) = other.times {
            self.include_time(oldest);
            self.include_time(newest);
        }
        for (collector, others) in other.sequences {
            let sequences = self.sequences.entry(collector).or_default();
            sequences.reserve_exact(others.len());
            sequences.extend(others);
        }
        self.memory.extend(other.memory);
        self
    }

    fn include_time(&mut self, time: Timestamp) {
        let (oldest, newest) = self.times.unwrap_or((time, time));
        self.times = Some((oldest.min(time), newest.max(time)));
    }

    fn name(&mut self, collector: CollectorId, sequence: u64, guard: &QueryGuard) -> Result<(), Stop> {
        let sequences = self.sequences.entry(collector).or_default();
        if sequences.len() == sequences.capacity() {
            let more = sequences.len().max(SEQUENCES_PER_RESERVATION);
            // While a list grows, the old one is there as well; and the store makes a copy of it.
            self.memory.push(guard.reserve((more * size_of::<u64>() * 2) as u64)?);
            sequences.reserve_exact(more);
        }
        sequences.push(sequence);
        Ok(())
    }
}

#[cfg(test)]
mod tests;
