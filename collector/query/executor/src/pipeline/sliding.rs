//! The results of one pipeline over a window that moves in equal steps, from one scan.
//!
//! The records are counted into buckets whose width divides both the window and the step. The buckets of each window
//! are added up, and the result goes through the pipes after the `stats`.
//!
//! Always true: each result equals that of [`super::rule_pipeline`] over its window. Only that one falls back to
//! sketches when memory is short.

use super::gather::{self, Target};
use super::groups::Groups;
use super::rule::Arrivals;
use super::stats::Buckets;
use super::step::RowStep;
use super::weights::with_weights;
use super::{PipelineRequest, PipelineRows, PipelineState, Plan, Run, choose, state_rows};
use crate::sampling_probe::has_weights;
use crate::scan::{HeldMemory, Scan, Sources, Window};
use crate::work::Work;
use filter::{CutShort, QueryError, QueryGuard, Stop};
use model::{GroupColumn, Pipe, StatGroup, TimeRange, TimeStep};
use record_store::Snapshot;
use std::collections::BTreeMap;
use std::time::Duration;

/// A pipeline and the windows that it is asked for.
#[derive(Debug, Clone)]
pub struct SlidingRequest {
    /// Its range is the first window. Its first pipe that combines rows must be a `stats` without buckets of time.
    pub first: PipelineRequest,
    /// From one window to the next.
    pub step: Duration,
    /// The number of windows.
    pub count: u32,
    /// Which records count.
    pub arrivals: Arrivals,
    /// A group gets a row in each window that starts at most this long after its last record.
    pub group_retention: Duration,
}

/// Passes the rows of each window to `each`, until that returns false. At most `rows_max + 1` rows are passed.
///
/// Returns why not all windows were answered. No result is built from a part of its records.
pub fn sliding(
    snapshot: &Snapshot,
    request: &SlidingRequest,
    guard: &QueryGuard,
    each: &mut dyn FnMut(&PipelineRows) -> bool,
) -> Result<Option<CutShort>, QueryError> {
    let SlidingRequest { first, step, count, arrivals, group_retention } = request;
    let behind = Plan::new(first)?.rest;
    let mut whole = first.clone();
    whole.range.start = first.range.start.saturating_sub(*group_retention);
    whole.range.end = nth_window(first.range, *step, count.saturating_sub(1)).end;
    whole.pipes.truncate(first.pipes.len() + 1 - behind.len());
    assert!(!behind.is_empty(), "the caller checks that the pipes have a `stats`");
    let Some(Pipe::Stats { groups, .. }) = whole.pipes.last_mut() else {
        panic!("the caller checks that the pipes have a `stats`");
    };
    // No query can name this column.
    groups.push(GroupColumn { by: StatGroup::TimeBucket(time_step(first.range, *step)), name: Some("".into()) });
    let mut weight_group_count = 0;
    if has_weights(snapshot, &whole.filter, whole.range, guard)
        && let Some(weighted) = with_weights(&whole, snapshot.signal())
    {
        whole = weighted.request;
        weight_group_count = weighted.group_count;
    }

    let mut plan = Plan::new(&whole)?;
    let (arrived, stop) = arrivals.conditions(snapshot, guard);
    let mut scan = Scan::from_arrivals(snapshot, &plan.filter, Window::from_range(whole.range), arrived, guard)?;
    let (targets, mut progress) = gather::gather(&mut scan, &mut plan, &whole, guard)?;
    let merged = gather::merge(targets, &mut progress, &scan.sources, guard);
    if let Some(cut_short) = scan.cut_short(Stop::first([progress.stop, stop]))? {
        return Ok(Some(cut_short));
    }
    let Some((Target::Groups(Groups::Stats(mut stats)), mut held)) = merged else { return Ok(Some(CutShort::Memory)) };
    let weighted = stats.apply_weights(weight_group_count, guard, &mut held);
    let regrouped = weighted.and_then(|()| stats.merge_by_text(guard, &mut held));
    let buckets = match regrouped.and_then(|()| Buckets::new(*stats, guard, &mut held)) {
        Ok(buckets) => buckets,
        Err(stop) => return stop.cut_short().map(Some),
    };
    // Mostly a `where` follows and leaves no rows. It is compiled once instead of once per window.
    let steps: Vec<RowStep> = behind[1..].iter().map_while(|pipe| RowStep::new(pipe).ok().flatten()).collect();
    let sources = &scan.sources;
    let pipeline = WindowPipeline {
        snapshot,
        sources,
        plan: &plan,
        buckets: &buckets,
        steps: &steps,
        rest: &behind[steps.len()..],
        rows_max: first.rows_max,
    };
    // The start of the last bucket of each recent group, among the buckets before `noted`.
    let mut last = None;
    let mut recent = BTreeMap::new();
    let mut noted = 0;
    for range in (0..*count).map(|number| nth_window(first.range, *step, number)) {
        let positions = buckets.within(range);
        if !group_retention.is_zero() {
            recent.extend(buckets.groups(noted..positions.start).map(|(start, group)| (group, start)));
            recent.retain(|_, start| *start >= range.start.saturating_sub(*group_retention));
            noted = positions.start;
        }
        let positions = (positions, recent.keys().copied().take(first.rows_max / 2).collect::<Vec<_>>());
        let rows = match last.take().filter(|(known, _)| *known == positions) {
            Some((_, rows)) => rows,
            None => match pipeline.run(range, &positions.1, guard) {
                Ok(rows) => rows,
                Err(stop) => return stop.cut_short().map(Some),
            },
        };
        if !each(&rows) {
            break;
        }
        last = Some((positions, rows));
    }
    Ok(None)
}

/// Shifts the first window by `number` steps.
fn nth_window(first: TimeRange, step: Duration, number: u32) -> TimeRange {
    let shift = step.saturating_mul(number);
    TimeRange { start: first.start.saturating_add(shift), end: first.end.saturating_add(shift) }
}

/// The part of a pipeline that runs once per window, on the buckets of the shared scan.
struct WindowPipeline<'a> {
    snapshot: &'a Snapshot,
    sources: &'a Sources,
    plan: &'a Plan,
    buckets: &'a Buckets,
    steps: &'a [RowStep],
    rest: &'a [Pipe],
    rows_max: usize,
}

impl WindowPipeline<'_> {
    /// Computes the rows of one window.
    fn run(&self, range: TimeRange, expected: &[usize], guard: &QueryGuard) -> Result<PipelineRows, Stop> {
        let WindowPipeline { snapshot, sources, plan, buckets, steps, rest, rows_max } = *self;
        guard.check()?;
        let mut state = PipelineState::default();
        let mut held = HeldMemory::new(sources, guard)?;
        state.become_table(buckets.table(range, expected, guard, &mut held)?);
        for step in steps {
            for mut row in std::mem::take(&mut state.rows) {
                if step.run_on_row(&mut row, guard, &mut held)? {
                    state.rows.push(row);
                }
            }
            choose(&mut state.columns, step);
        }
        let mut run = Run { snapshot, sources, plan, rate_range: Some(range), flaw: None, work: Work::default() };
        run.rest(rest, &mut state, &mut held, guard)?;
        state.rows.truncate(rows_max.saturating_add(1));
        state.settle_columns(&mut held, guard)?;
        Ok(state_rows(state))
    }
}

/// The widest buckets whose borders include those of all windows.
fn time_step(first: TimeRange, step: Duration) -> TimeStep {
    // Buckets that divide a day are counted from 1970.
    let mut width = Duration::from_secs(86_400).as_nanos();
    for mut other in [step.as_nanos(), first.start.0.unsigned_abs().into(), first.end.0.unsigned_abs().into()] {
        while other != 0 {
            let remainder = width % other;
            width = other;
            other = remainder;
        }
    }
    TimeStep::utc(Duration::from_nanos_u128(width))
}

#[cfg(test)]
mod tests;
