//! The pipes that make one row of many, behind one type. They take single rows, whole columns, or rollups.

use super::cell::Cell;
use super::patterns::Patterns;
use super::stats::Stats;
use super::step::all_fields_of_filter;
use super::tally::Tables;
use super::top::Top;
use super::view::View;
use crate::limits::PIPES_GRACE;
use crate::rollups::{self, CountedGroups, MatchingRows};
use crate::scan::{Held, Progress, Scan};
use filter::{QueryGuard, RowBitmap, Stop};
use model::{Field, Filter, TimeRange, TimeStep};
use record_store::RecordColumns;
use std::sync::Arc;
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

    /// Takes out of the scan the row groups that rollups answer, and adds their counts. The result holds no reservation
    /// if nothing was added.
    pub(crate) fn add_rollups(&mut self, scan: &mut Scan, filter: &Filter, guard: &QueryGuard) -> Progress {
        let mut progress = Progress::default();
        let Some((mut fields, steps)) = self.counted_by() else { return progress };
        let Some(of_filter) = all_fields_of_filter(filter) else { return progress };
        fields.extend(of_filter);
        let is_one = |times: TimeRange| {
            let last = times.end.saturating_sub(Duration::from_nanos(1));
            steps.iter().all(|step| step.start_of(times.start) == step.start_of(last))
        };
        let parts = rollups::take(scan, &fields, is_one, guard);
        if parts.is_empty() {
            return progress;
        }
        let result = Held::new(&scan.sources, guard).and_then(|mut held| {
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
        held: &mut Held<'_>,
    ) -> Result<(), Stop> {
        let has_buckets = matches!(self, Groups::Stats(stats) if stats.steps().next().is_some());
        let mut totals = vec![0; part.columns().batch().len()];
        let time = Arc::new(Field::Time);
        for slot in part.slots() {
            progress.scanned += slot.records();
            for (row, count) in slot.matches(rows) {
                progress.matched += count;
                if has_buckets {
                    let mut view = View::stored(part.columns(), row);
                    view.make(time.clone(), Cell::Time(slot.times.start));
                    self.add_alike(&view, count, guard, held)?;
                } else {
                    totals[row] += count;
                }
            }
        }
        self.add_counted(part.columns(), &totals, guard, held)
    }

    /// What a rollup must provide: the fields that are read, and the time buckets; `None` if each record is needed.
    fn counted_by(&self) -> Option<(Vec<Field>, Vec<TimeStep>)> {
        match self {
            Groups::Stats(stats) if stats.counts_rows() => Some((stats.fields_beside_steps(), stats.steps().collect())),
            Groups::Top(top) => Some((top.fields(), Vec::new())),
            Groups::Stats(_) | Groups::Patterns(_) => None,
        }
    }

    /// Adds a row that stands for many records; only if rollups may be used.
    fn add_alike(&mut self, view: &View<'_>, rows: u64, guard: &QueryGuard, held: &mut Held<'_>) -> Result<(), Stop> {
        match self {
            Groups::Stats(stats) => stats.add(view, rows, guard, held),
            Groups::Top(top) => top.add(view, rows, guard, held),
            Groups::Patterns(_) => unreachable!("patterns need each record"),
        }
    }

    /// Adds the rows of a rollup, each with its number of records; only if rollups may be used.
    fn add_counted(
        &mut self,
        columns: RecordColumns<'_>,
        counts: &[u64],
        guard: &QueryGuard,
        held: &mut Held<'_>,
    ) -> Result<(), Stop> {
        match self {
            Groups::Stats(stats) => stats.add_counted(columns, counts, guard, held),
            Groups::Top(top) => top.add_counted(columns, counts, guard, held),
            Groups::Patterns(_) => unreachable!("patterns need each record"),
        }
    }

    pub(crate) fn add(&mut self, view: &View<'_>, guard: &QueryGuard, held: &mut Held<'_>) -> Result<(), Stop> {
        match self {
            Groups::Stats(stats) => stats.add(view, 1, guard, held),
            Groups::Top(top) => top.add(view, 1, guard, held),
            Groups::Patterns(patterns) => patterns.add(view, guard, held),
        }
    }

    /// Counts records that no pipe has changed, all at a time. False when they must be added one by one.
    pub(crate) fn add_stored(
        &mut self,
        columns: RecordColumns<'_>,
        first: usize,
        records: RowBitmap,
        guard: &QueryGuard,
        held: &mut Held<'_>,
    ) -> Result<bool, Stop> {
        match self {
            Groups::Top(top) => top.add_stored(columns, first, records, guard, held),
            Groups::Stats(stats) => stats.add_stored(columns, first, records, guard, held),
            Groups::Patterns(_) => Ok(false),
        }
    }

    /// Counts the pending values; a failure loses some of them. A worker must call this before another one absorbs it.
    pub(crate) fn settle(&mut self, guard: &QueryGuard, held: &mut Held<'_>) -> Result<(), Stop> {
        match self {
            Groups::Top(top) => top.settle(guard, held),
            Groups::Stats(_) | Groups::Patterns(_) => Ok(()),
        }
    }

    /// Adds what another worker counted for the same pipe.
    pub(crate) fn absorb(&mut self, other: Groups, guard: &QueryGuard, held: &mut Held<'_>) -> Result<(), Stop> {
        match (self, other) {
            (Groups::Stats(stats), Groups::Stats(other)) => stats.absorb(*other, guard, held),
            (Groups::Top(top), Groups::Top(other)) => top.absorb(*other, guard, held),
            (Groups::Patterns(patterns), Groups::Patterns(other)) => patterns.absorb(*other, guard, held),
            (Groups::Stats(_) | Groups::Top(_) | Groups::Patterns(_), _) => {
                unreachable!("all workers count for one pipe")
            }
        }
    }

    pub(crate) fn finish(self, guard: &QueryGuard, held: &mut Held<'_>) -> Result<super::Made, Stop> {
        match self {
            Groups::Stats(stats) => stats.finish(guard, held),
            Groups::Top(top) => top.finish(guard, held),
            Groups::Patterns(patterns) => patterns.finish(held),
        }
    }
}
