//! New arrivals: the records after a sequence, in the order of their arrival.
//!
//! A snapshot holds all records up to its newest sequence, each once, whatever is sealed or merged meanwhile. So a
//! caller that always continues after the last answer's `next` gets every record once. When the backlog is too large to
//! follow, the older records are left out and counted.

use crate::answer::AnswerMemory;
use crate::limits::FOUND_PER_RESERVATION;
use crate::scan::{Accumulator, Held, Matches, ParallelAccumulator, Scan, Sources, Window};
use basics::Reservation;
use evaluate::{CutShort, QueryError, QueryGuard, Stop};
use model::{Filter, Record, TimeRange};
use signals::{RecordColumns, Snapshot};
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// What is asked.
#[derive(Debug, Clone, PartialEq)]
pub struct TailRequest {
    /// What must match.
    pub filter: Filter,
    /// Only records of a higher sequence; `None` for all.
    pub after: Option<u64>,
    /// Most records in one answer.
    pub records_max: usize,
    /// When more than this many match, only the latest are returned, over as many answers as needed.
    pub backlog_max: usize,
}

/// What arrived.
#[derive(Debug, Default)]
pub struct TailAnswer {
    /// The records, in the order of their arrival.
    pub records: Vec<Record>,
    /// How many matching records are left out for good.
    pub missed: u64,
    /// The `after` for the next request. With `cut_short` it is past everything the store held: the records up to it
    /// were not searched, and the number missed is unknown.
    pub next: Option<u64>,
    /// True when more records are already waiting.
    pub has_more: bool,
    /// True when a part that may hold new arrivals is damaged; the number missed is unknown.
    pub has_damage: bool,
    /// Why the records could not be searched.
    pub cut_short: Option<CutShort>,
    /// Held as long as the records are; `None` in an answer that a caller builds itself.
    pub memory: Option<Reservation>,
}

/// The highest sequence in a snapshot, after which a tail begins. It is unknown during a replay.
pub fn newest_sequence(snapshot: &Snapshot) -> Option<u64> {
    if snapshot.is_replaying() {
        return None;
    }
    let in_memory = snapshot.batches().iter().map(|batch| batch.sequence_range().end);
    let in_parts = snapshot.parts().iter().map(|part| part.sequence_range().end);
    in_memory.chain(in_parts).max().map(|behind| behind.saturating_sub(1))
}

/// Finds new arrivals. A snapshot is not searched during a replay.
pub fn tail(snapshot: &Snapshot, request: &TailRequest, guard: &QueryGuard) -> Result<TailAnswer, QueryError> {
    let mut answer = TailAnswer { next: request.after, ..TailAnswer::default() };
    let newest = newest_sequence(snapshot).filter(|newest| request.after.is_none_or(|after| *newest > after));
    let Some(newest) = newest else { return Ok(answer) };
    let window = Window { after_sequence: request.after, ..Window::of(TimeRange::ALL) };
    let scan = Scan::new(snapshot, &request.filter, window)?;
    answer.next = Some(newest);
    let make = || Ok(Backlog { places: BinaryHeap::new(), places_max: request.backlog_max });
    let (outputs, progress) = scan.in_any_order(guard, make)?;
    let read = progress.result().and_then(|()| {
        let mut places: Vec<ArrivalPlace> = outputs.into_iter().flatten().map(|Reverse(place)| place).collect();
        places.sort_unstable();
        let backlog = &places[places.len().saturating_sub(request.backlog_max)..];
        answer.missed = progress.matched - backlog.len() as u64;
        materialise(&scan.sources, backlog, request.records_max, &mut answer, guard)
    });
    answer.cut_short = read.err().map(Stop::cut_short).transpose()?;
    answer.has_damage = scan.sources.has_damage();
    Ok(answer)
}

/// Where a record is, by its sequence.
type ArrivalPlace = (u64, usize, usize);

/// The matches of one worker that arrived last. Older ones must be counted too, so no order of reading would save work.
struct Backlog {
    places: BinaryHeap<Reverse<ArrivalPlace>>,
    places_max: usize,
}

impl ParallelAccumulator for Backlog {
    type Output = BinaryHeap<Reverse<ArrivalPlace>>;

    fn finish(self) -> Self::Output {
        self.places
    }
}

impl Accumulator for Backlog {
    fn touch(&self, columns: RecordColumns<'_>) {
        columns.batch().sequences();
    }

    fn add(&mut self, matches: &Matches<'_>, held: &mut Held<'_>, _guard: &QueryGuard) -> Result<(), Stop> {
        let sequences = matches.columns().batch().sequences();
        for row in matches.rows() {
            if self.places.len() == self.places.capacity() && self.places.len() < self.places_max {
                let more = FOUND_PER_RESERVATION.max(self.places.len());
                held.take((more * size_of::<ArrivalPlace>() * 2) as u64)?;
                self.places.reserve_exact(more);
            }
            self.places.push(Reverse((sequences[row], matches.source, row)));
            if self.places.len() > self.places_max {
                self.places.pop();
            }
        }
        Ok(())
    }
}

/// Builds the first records. One that does not fit into memory comes with the next answer; if it is the only one, it
/// counts as missed.
fn materialise(
    sources: &Sources,
    backlog: &[ArrivalPlace],
    records_max: usize,
    answer: &mut TailAnswer,
    guard: &QueryGuard,
) -> Result<(), Stop> {
    let mut memory = AnswerMemory::new(guard)?;
    let newest = answer.next;
    answer.has_more = backlog.len() > records_max;
    for (sequence, source, row) in backlog.iter().copied().take(records_max) {
        let batch = sources.batch(source, guard)?;
        let columns = RecordColumns::of(&batch);
        match memory.expect(&columns, row, guard) {
            Err(Stop::OUT_OF_MEMORY) if answer.records.is_empty() => {
                answer.missed += 1;
                answer.next = Some(sequence);
                answer.has_more = true;
                return Ok(());
            }
            Err(Stop::OUT_OF_MEMORY) => {
                answer.has_more = true;
                break;
            }
            Err(stop) => return Err(stop),
            Ok(()) => {}
        }
        let record = columns.record(row);
        if !sources.is_damaged(source, &batch) {
            memory.charge(&record);
            answer.records.push(record);
        }
        answer.next = Some(sequence);
    }
    if !answer.has_more {
        answer.next = newest;
    }
    answer.memory = Some(memory.settle());
    Ok(())
}

#[cfg(test)]
mod tests;
