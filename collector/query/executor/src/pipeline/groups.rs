//! The pipes that make one row of many, behind one type. They take stored records, rollups, or the rows of an earlier pipe.

use super::chunk::{Chunk, ChunkReader, RowBuffer};
use super::patterns::Patterns;
use super::precision::Precision;
use super::sort::WantedRows;
use super::stats::Stats;
use super::tally::Tables;
use super::top::Top;
use super::view::Row;
use crate::limits::PIPES_GRACE;
use crate::rollups::{self, CountedGroups, MatchingRows};
use crate::scan::{HeldMemory, Progress, Scan};
use filter::limits::SLICE_RECORDS;
use filter::{QueryGuard, Stop};
use model::{Field, TimeRange, TimeStep};
use record_store::{SummaryRequest, TimeSlots};
use std::time::Duration;

/// A pipe that makes one row of many.
#[derive(Debug)]
pub(crate) enum Groups {
    Stats(Box<Stats>),
    Top(Box<Top>),
    Patterns(Box<Patterns>),
}

impl Groups {
    pub(crate) fn fields(&self) -> Vec<Field> {
        match self {
            Groups::Stats(stats) => stats.fields(),
            Groups::Top(top) => top.fields(),
            Groups::Patterns(patterns) => patterns.fields(),
        }
    }

    /// Counts strings in tables that all workers share.
    pub(crate) fn counting_in(self, tables: &Tables) -> Groups {
        match self {
            Groups::Top(top) => Groups::Top(Box::new(top.counting_in(tables.clone()))),
            groups @ (Groups::Stats(_) | Groups::Patterns(_)) => groups,
        }
    }

    pub(super) fn with_precision(mut self, precision: &Precision) -> Groups {
        match &mut self {
            Groups::Stats(stats) => stats.is_bounded = !matches!(precision, Precision::Exact),
            Groups::Top(top) => top.precision = precision.clone(),
            Groups::Patterns(_) => {}
        }
        self
    }

    /// Takes out of the scan the row groups that rollups answer, and adds their counts. The result holds no reservation
    /// if nothing was added.
    pub(crate) fn add_rollups(&mut self, scan: &mut Scan, guard: &QueryGuard) -> Progress {
        let mut progress = Progress::default();
        let Some((fields, steps)) = self.counted_by() else { return progress };
        let parts =
            rollups::take(scan, &fields, &TimeSlots::from_steps(&steps), |times| fits_one_bucket(&steps, times), guard);
        if parts.is_empty() {
            return progress;
        }
        let result = HeldMemory::new(&scan.sources, guard).and_then(|mut held| {
            let added = parts.iter().try_for_each(|part| {
                let rows = part.matching(scan.compiled(), guard)?;
                self.add_rollup(part, &rows, &mut progress, guard, &mut held)
            });
            let settled = self.settle(&guard.later(PIPES_GRACE), &mut held);
            progress.memory.push(held.settle());
            added.and(settled)
        });
        Progress { stop: result.err(), ..progress }
    }

    /// Adds the matching rows of one rollup. With buckets of time, each of its slots lies in one bucket.
    fn add_rollup(
        &mut self,
        part: &CountedGroups,
        rows: &MatchingRows,
        progress: &mut Progress,
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        let (fields, steps) = self.counted_by().expect("only then are rollups taken");
        let reader = ChunkReader { steps: &[], fields: &fields };
        let mut totals = vec![0; part.columns().batch().len()];
        let slots: Vec<_> = part.slots().collect();
        let is_one_bucket = |left, right| steps.iter().all(|step| step.start(left) == step.start(right));
        for slots in slots.chunk_by(|current, next| is_one_bucket(current.times.start, next.times.start)) {
            let mut found = Vec::new();
            for slot in slots {
                progress.scanned += slot.records();
                for (row, count) in slot.matches(rows) {
                    if totals[row] == 0 && count > 0 {
                        found.push(row);
                    }
                    totals[row] += count;
                }
            }
            // The rows of a chunk descend.
            found.sort_unstable_by(|left, right| right.cmp(left));
            for found in found.chunks(SLICE_RECORDS) {
                reader.read(part.columns(), found.to_vec(), guard, &mut |mut chunk| {
                    chunk.weights = chunk.rows.iter().map(|row| std::mem::take(&mut totals[*row])).collect();
                    self.add(&chunk.at(slots[0].times.start), &mut progress.matched, guard, held)
                })?;
            }
        }
        Ok(())
    }

    /// What a rollup must provide: the fields that are read, and the time buckets; `None` if each record is needed.
    fn counted_by(&self) -> Option<(Vec<Field>, Vec<TimeStep>)> {
        match self {
            Groups::Stats(stats) if stats.counts_rows() => Some((stats.fields_beside_steps(), stats.steps().collect())),
            Groups::Top(top) => Some((top.fields(), Vec::new())),
            Groups::Stats(_) | Groups::Patterns(_) => None,
        }
    }

    /// What a database has to compute for this pipe; `None` if it needs each record.
    pub(super) fn summary_request(&self) -> Option<(SummaryRequest, TimeSlots)> {
        match self {
            Groups::Stats(stats) => {
                Some((stats.summary_request(), TimeSlots::from_steps(&Vec::from_iter(stats.steps()))))
            }
            Groups::Top(top) => {
                Some((SummaryRequest { fields: top.fields(), ..SummaryRequest::default() }, TimeSlots::ONE))
            }
            Groups::Patterns(_) => None,
        }
    }

    /// Adds a chunk, and counts the records that were added. Patterns take no chunks.
    pub(super) fn add(
        &mut self,
        chunk: &Chunk<'_>,
        added: &mut u64,
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        match self {
            Groups::Stats(stats) => stats.add(chunk, None, added, guard, held),
            Groups::Top(top) => top.add(chunk, guard, held).map(|()| *added += chunk.weights.iter().sum::<u64>()),
            Groups::Patterns(_) => unreachable!("patterns need each record"),
        }
    }

    /// Adds the rows of an earlier pipe, and releases their memory.
    pub(crate) fn add_rows(
        &mut self,
        rows: Vec<Row>,
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        let fields = self.fields();
        let mut buffer = RowBuffer::new(&fields);
        for (number, mut row) in rows.into_iter().enumerate() {
            if let Groups::Patterns(patterns) = self {
                patterns.add(&row.view(), guard, held)?;
            } else {
                buffer.push(number, &row.view(), guard, &mut |chunk| self.add(&chunk, &mut 0, guard, held))?;
            }
            held.give_back(row.bytes);
        }
        buffer.flush(&mut |chunk| self.add(&chunk, &mut 0, guard, held))
    }

    /// Counts the pending values; a failure loses some of them. A worker must call this before another one absorbs it.
    pub(crate) fn settle(&mut self, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        match self {
            Groups::Top(top) => top.settle(guard, held),
            Groups::Stats(_) | Groups::Patterns(_) => Ok(()),
        }
    }

    /// Adds what another worker counted for the same pipe.
    pub(crate) fn absorb(&mut self, other: Groups, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        match (self, other) {
            (Groups::Stats(stats), Groups::Stats(other)) => stats.absorb(*other, guard, held),
            (Groups::Top(top), Groups::Top(other)) => top.absorb(*other, guard, held),
            (Groups::Patterns(patterns), Groups::Patterns(other)) => patterns.absorb(*other, guard, held),
            (Groups::Stats(_) | Groups::Top(_) | Groups::Patterns(_), _) => {
                unreachable!("all workers count for one pipe")
            }
        }
    }

    pub(super) fn finish(
        self,
        wanted: WantedRows<'_>,
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<super::PipeOutput, Stop> {
        match self {
            Groups::Stats(stats) => stats.finish(wanted, guard, held),
            Groups::Top(top) => top.finish(guard, held),
            Groups::Patterns(patterns) => patterns.finish(guard, held),
        }
    }
}

/// Whether the range lies within one bucket of every step.
fn fits_one_bucket(steps: &[model::TimeStep], times: TimeRange) -> bool {
    let last = times.end.saturating_sub(Duration::from_nanos(1));
    steps.iter().all(|step| step.start(times.start) == step.start(last))
}
