//! Lets a database aggregate the records of a scan. The scan then reads only those that the database could not judge.
//!
//! Start at [`Scan::summarize`].

use super::fetched::UNREACHABLE;
use super::{HeldMemory, Matches, ParallelAccumulator, Progress, Scan, ScanResult};
use engine::Batch;
use filter::{QueryError, QueryGuard, RowBitmap, Slice, Stop};
use record_store::{FetchError, GroupSummary, RecordColumns, SummaryRequest, TimeSlots};

/// An accumulator that also takes groups of records.
pub trait SummaryAccumulator: ParallelAccumulator {
    /// Each match stands for the group whose summary has the index of its row. Only the requested fields may be read of it.
    fn add_summaries(
        &mut self,
        matches: &Matches<'_>,
        summaries: &[GroupSummary],
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop>;
}

impl Scan {
    /// Like [`Scan::read_all`], but a database aggregates as many of the records as it can, for the first of the requests that it supports.
    pub fn read_summarized<A: SummaryAccumulator>(
        mut self,
        requests: &[SummaryRequest],
        slots: &TimeSlots,
        guard: &QueryGuard,
        make: impl Fn() -> Result<A, QueryError> + Sync,
    ) -> Result<ScanResult<A::Output>, QueryError> {
        let mut summarized = None;
        let mut first = Progress::default();
        for request in requests {
            (summarized, first) = self.summarize(request, slots, guard, &make)?;
            if summarized.is_some() {
                break;
            }
        }
        let (scanned_outputs, second) = self.in_any_order(guard, make)?;
        let outputs = summarized.into_iter().chain(scanned_outputs).collect();
        let Progress { scanned, stop, memory, .. } = first.and(second);
        Ok(ScanResult { outputs, scanned, cut_short: self.cut_short(stop)?, work: self.sources.work(), memory })
    }

    /// Whether a database has some of the records, and may aggregate them.
    pub(crate) fn can_summarize(&self) -> bool {
        self.sources.countable().is_some()
    }

    /// Removes the records that a database aggregates from the scan, and returns their output if it did.
    pub(crate) fn summarize<A: SummaryAccumulator>(
        &mut self,
        request: &SummaryRequest,
        slots: &TimeSlots,
        guard: &QueryGuard,
        make: impl FnOnce() -> Result<A, QueryError>,
    ) -> Result<(Option<A::Output>, Progress), QueryError> {
        let mut progress = Progress::default();
        let Some(fetched) = self.sources.countable() else { return Ok((None, progress)) };
        let Ok(mut held) = HeldMemory::new(&self.sources, guard) else { return Ok((None, progress)) };
        let mut accumulator = make()?;
        let outcome = fetched.summarize(request, slots, guard, &mut |batch, summaries| {
            progress.scanned += summaries.iter().map(|summary| summary.records).sum::<u64>();
            progress.stop = add_batch(&mut accumulator, batch, summaries, &mut held, guard).err();
            progress.stop.map_or(Ok(()), |_| Err(FetchError::Cancelled))
        });
        let rest = match outcome {
            Ok(rest) => rest,
            Err(_) if progress.scanned == 0 => return Ok((None, Progress::default())),
            // Scanning the records now would count some of them twice.
            Err(_) => {
                progress.stop = progress.stop.or(guard.check().err()).or(Some(UNREACHABLE));
                None
            }
        };
        progress.stop = progress.stop.or(accumulator.flush(&mut held, guard).err());
        progress.memory.push(held.settle());
        self.sources.keep_fetched(rest);
        Ok((Some(accumulator.finish()), progress))
    }
}

fn add_batch(
    accumulator: &mut impl SummaryAccumulator,
    batch: &Batch,
    summaries: &[GroupSummary],
    held: &mut HeldMemory<'_>,
    guard: &QueryGuard,
) -> Result<(), Stop> {
    for start in (0..batch.len()).step_by(guard.slice_records()) {
        let rows = start..batch.len().min(start + guard.slice_records());
        let mask = RowBitmap::first(rows.len()).retain(|index| summaries[start + index].records > 0);
        if !mask.is_empty() {
            let matches = Matches { slice: Slice::new(RecordColumns::from_batch(batch), rows), mask, source: 0 };
            accumulator.add_summaries(&matches, summaries, held, guard)?;
        }
    }
    Ok(())
}
