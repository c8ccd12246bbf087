//! Runs the matching records through a sequence of pipes.
//!
//! The records are read once. Each goes through the pipes that look at one row at a time ([`step`]) into the first one
//! that looks at more ([`gather`]); its result is held in memory and goes through the rest. A `where` that only tests
//! the record becomes part of the filter.
//!
//! Always true:
//! - every figure and every order is exact, however the records are spread over parts. Only where that takes too
//!   much memory are the records read again into sketches ([`precision`]), and the result then says so;
//! - memory is charged before it is allocated ([`HeldMemory`]). When memory or time runs out, the result is built from what
//!   was read by then and says so: the newer part of the records or, with several workers, the newer part of each
//!   worker's share. If even that does not fit, it has no rows.
//!
//! The pipes, one file each: [`step`] (`where`, and beside it [`parse`] and [`fields`]), [`stats`], [`top`],
//! [`patterns`], [`sort`] and [`first`], [`context`]. `limit` has no file: it is a number of rows.
//!
//! `stats`, `top` and `sort | limit` work on columns: see [`chunk`].
//!
//! A pipe that groups or sorts is fed by as many workers as are free. [`rule`] has what alerting rules need in addition, and
//! [`sliding`] answers many ranges with one scan.
//!
//! Start at [`pipeline`].

mod best;
mod cell;
mod check;
mod chunk;
mod column;
mod context;
mod fields;
mod first;
mod gather;
mod groups;
mod keys;
mod parse;
mod patterns;
mod precision;
mod rule;
mod sliding;
mod sort;
mod stats;
mod step;
mod summary;
mod tally;
mod top;
mod view;
mod weights;

pub use cell::Cell;
pub(crate) use context::{ContextCollector, Sides};
pub(crate) use parse::Parse;
pub use rule::{Arrivals, GroupTexts, RuleRequest, RuleResult, rule_pipeline};
pub use sliding::{SlidingRequest, sliding};
pub(crate) use view::{Base, Row, View, load_field, load_fields, position_in};

use crate::limits::{CONTEXT_HITS_MAX, ENTRY_BYTES, PATTERNS_DEFAULT, PIPES_GRACE};
use crate::scan::{ArrivalBounds, HeldMemory, Scan, Sources, Window};
use crate::work::Work;
use basics::{Reservation, Timestamp};
use filter::{CutShort, QueryError, QueryGuard, Stop};
use gather::{Target, make_rows, make_sorted_rows};
use groups::Groups;
use model::{Field, Filter, Pipe, Record, TimeRange};
use precision::{Precision, can_be_bounded};
use record_store::Snapshot;
use sort::WantedRows;
use stats::Stats;
use std::collections::HashSet;
use std::sync::Arc;
use step::RowStep;

/// The parameters of the query.
#[derive(Debug, Clone, PartialEq)]
pub struct PipelineRequest {
    /// What must match.
    pub filter: Filter,
    /// The pipes. Without any, the newest records are the result.
    pub pipes: Vec<Pipe>,
    /// When it must have been.
    pub range: TimeRange,
    /// Most rows in the result.
    pub rows_max: usize,
    /// The current time, which ends an open range for rates.
    pub now: Timestamp,
}

/// The result of a pipeline.
#[derive(Debug)]
pub struct PipelineResult {
    /// The rows, in the order that the pipes gave them.
    pub rows: PipelineRows,
    /// True when there are more rows than were asked for.
    pub has_more: bool,
    /// True when quantiles or distinct counts are estimates, within 1 %, or when `top` may lack a value that is about as
    /// rare as its last one.
    pub is_approximate: bool,
    /// How many records were put to the filter.
    pub scanned: u64,
    /// How many of these went into the first pipe that looks at more than one row. Where only the newest are wanted,
    /// reading stops when they are there.
    pub matched: u64,
    /// Why the result is not whole.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
    /// Held as long as the rows are.
    _memory: Option<Reservation>,
}

/// The rows of a result.
#[derive(Debug)]
pub enum PipelineRows {
    /// Whole records.
    Records(Vec<PipelineRecord>),
    /// A table.
    Table {
        /// The column names. They are unique, except that a column that `parse` added to a table may repeat one.
        columns: Vec<Box<str>>,
        /// Each row has one cell per column.
        rows: Vec<Vec<Cell>>,
    },
}

/// A record, and the fields that pipes computed for it.
#[derive(Debug)]
pub struct PipelineRecord {
    /// The record, without the fields that were left out.
    pub record: Record,
    /// The computed fields: names and values.
    pub fields: Vec<(Box<str>, Cell)>,
}

/// A table that one pipe made.
#[derive(Debug)]
pub(crate) struct PipeOutput {
    columns: Vec<Arc<Field>>,
    rows: Vec<Vec<Cell>>,
    is_approximate: bool,
}

/// Rows between two pipes.
#[derive(Debug, Default)]
struct PipelineState {
    /// The columns of a table; `None` while rows are records.
    columns: Option<Vec<Arc<Field>>>,
    rows: Vec<Row>,
    has_more: bool,
    is_approximate: bool,
}

/// Runs a pipeline.
///
/// A deadline or a memory limit cuts the result short; cancellation ends it with [`QueryError::Cancelled`].
pub fn pipeline(
    snapshot: &Snapshot,
    request: &PipelineRequest,
    guard: &QueryGuard,
) -> Result<PipelineResult, QueryError> {
    let input = PipelineInput { snapshot, request, arrived: ArrivalBounds::default(), stop: None, is_weighted: false };
    run(&input, &mut |_, _, _| Ok(()), guard)
}

/// Changes the groups of a `stats` after the scan.
type Regroup<'a> = dyn FnMut(&mut Stats, &QueryGuard, &mut HeldMemory<'_>) -> Result<(), Stop> + 'a;

/// `regroup` applies if the records go into a `stats`.
fn run(input: &PipelineInput<'_>, regroup: &mut Regroup<'_>, guard: &QueryGuard) -> Result<PipelineResult, QueryError> {
    let (mut result, mut next) = run_once(input, Precision::Exact, regroup, guard)?;
    if let Some(precision) = next {
        // The incomplete result holds the memory that the next scan needs.
        let work = result.work;
        drop(result);
        (result, next) = run_once(input, precision, regroup, guard)?;
        result.work = result.work.after(work);
    }
    if let Some(precision) = next {
        let (recounted, _) = run_once(input, precision, regroup, guard)?;
        let work = recounted.work.after(result.work);
        // If time has run out, the counts of the sketch are better than those of a part of the records. They are too low.
        if recounted.cut_short == result.cut_short {
            result = recounted;
        } else {
            result.cut_short = result.cut_short.or(recounted.cut_short);
        }
        result.work = work;
    }
    Ok(result)
}

/// What every scan of a pipeline reads.
struct PipelineInput<'a> {
    snapshot: &'a Snapshot,
    request: &'a PipelineRequest,
    arrived: ArrivalBounds,
    /// Why `arrived` is incomplete.
    stop: Option<Stop>,
    /// Patterns count sampled records by their [`weights`].
    is_weighted: bool,
}

/// Scans the records once. Also returns the precision with which another scan would give a better result.
fn run_once(
    input: &PipelineInput<'_>,
    precision: Precision,
    regroup: &mut Regroup<'_>,
    guard: &QueryGuard,
) -> Result<(PipelineResult, Option<Precision>), QueryError> {
    let PipelineInput { snapshot, request, stop, is_weighted, .. } = *input;
    let mut plan = Plan { precision, is_weighted, ..Plan::new(request)? };
    let mut scan =
        Scan::from_arrivals(snapshot, &plan.filter, Window::from_range(request.range), input.arrived.clone(), guard)?;
    let (targets, mut progress) = gather::gather(&mut scan, &mut plan, request, guard)?;
    progress.stop = Stop::first([progress.stop, stop]);
    if progress.stop == Some(Stop::Cancelled) {
        return Err(QueryError::Cancelled);
    }
    plan.choose_fields_early()?;
    let rate_range = rate_range(scan.range(), request.now);
    let mut run = Run { snapshot, sources: &scan.sources, plan: &plan, rate_range, flaw: None, work: Work::default() };
    let mut state = PipelineState { columns: plan.columns.clone(), ..PipelineState::default() };
    let mut memory = None;
    let late_guard = guard.later(PIPES_GRACE);
    let may_bound = matches!(plan.precision, Precision::Exact) && plan.rest.first().is_some_and(can_be_bounded);
    // Exact values that did not fit are not worth merging.
    let is_abandoned = may_bound && progress.stop == Some(Stop::OUT_OF_MEMORY);
    let mut next = None;
    if !is_abandoned
        && let Some((mut target, mut held)) = gather::merge(targets, &mut progress, &scan.sources, &late_guard)
    {
        if let Target::Groups(Groups::Top(top)) = &target
            && progress.stop.is_none()
        {
            next = top.candidates().map(|candidates| Precision::Recount(Arc::new(candidates)));
        }
        let regrouped = match &mut target {
            Target::Groups(Groups::Stats(stats)) => regroup(stats, &late_guard, &mut held),
            Target::Groups(_) | Target::Sort(_) | Target::First(_) | Target::Newest(_) => Ok(()),
        };
        let made =
            regrouped.and_then(|()| run.first_rows(target, progress.stopped_at(), &mut state, &mut held, &late_guard));
        let rest = made.and_then(|()| run.rest(&plan.rest, &mut state, &mut held, &late_guard));
        state.has_more |= state.rows.len() > request.rows_max;
        state.rows.truncate(request.rows_max);
        if let Err(stop) = rest.and_then(|()| state.settle_columns(&mut held, &late_guard)) {
            // Rows that did not go through every pipe cannot be returned.
            progress.stop.get_or_insert(Stop::CutShort(stop.cut_short()?));
            state.rows = Vec::new();
            state.columns.clone_from(&plan.columns);
            run.columns_of_rest(&plan.rest, &mut state);
        }
        memory = Some(held.settle());
    }
    if may_bound && progress.stop == Some(Stop::OUT_OF_MEMORY) {
        next = Some(Precision::Bounded);
    }
    let result = PipelineResult {
        has_more: state.has_more,
        is_approximate: state.is_approximate,
        rows: state_rows(state),
        scanned: progress.scanned,
        matched: progress.matched,
        cut_short: scan.cut_short(progress.stop)?.into_iter().chain(run.flaw).min(),
        work: scan.sources.work().and(run.work),
        _memory: memory,
    };
    Ok((result, next))
}

/// The pipes of a request, taken apart.
struct Plan {
    /// Includes each `where` that only tests the record.
    filter: Filter,
    steps: Vec<RowStep>,
    /// The pipes that the scan runs as `steps`.
    step_pipes: Vec<Pipe>,
    /// The table that the steps make.
    columns: Option<Vec<Arc<Field>>>,
    /// The first pipe that looks at more than one row, and those after it.
    rest: Vec<Pipe>,
    /// One more than is shown, which tells whether there are more.
    rows_max: usize,
    precision: Precision,
    is_weighted: bool,
}

impl Plan {
    fn new(request: &PipelineRequest) -> Result<Plan, QueryError> {
        let mut plan = Plan {
            filter: request.filter.clone(),
            steps: Vec::new(),
            step_pipes: Vec::new(),
            columns: None,
            rest: Vec::new(),
            rows_max: request.rows_max.saturating_add(1),
            precision: Precision::Exact,
            is_weighted: false,
        };
        let mut pipes = request.pipes.iter();
        for pipe in pipes.by_ref() {
            match (pipe, RowStep::new(pipe)?) {
                (Pipe::Where(filter), _) if plan.steps.is_empty() => {
                    let all = std::mem::replace(&mut plan.filter, Filter::All);
                    plan.filter = Filter::And(vec![all, filter.clone()]);
                }
                (_, Some(step)) => {
                    choose(&mut plan.columns, &step);
                    plan.steps.push(step);
                    plan.step_pipes.push(pipe.clone());
                }
                (_, None) => {
                    plan.rest.push(pipe.clone());
                    break;
                }
            }
        }
        plan.rest.extend(pipes.cloned());
        check::check(request)?;
        Ok(plan)
    }

    /// After the scan: makes the `fields` of `sort | limit | fields` a step, so that no other column of the result is read.
    fn choose_fields_early(&mut self) -> Result<(), QueryError> {
        if let [Pipe::Sort(_), Pipe::Limit(_), pipe @ Pipe::Fields(_), ..] = &self.rest[..]
            && let Some(step) = RowStep::new(pipe)?
        {
            choose(&mut self.columns, &step);
            self.steps.push(step);
            self.rest.remove(2);
        }
        Ok(())
    }
}

/// What a step does to the columns of a table.
fn choose(columns: &mut Option<Vec<Arc<Field>>>, step: &RowStep) {
    let RowStep::Fields(choice) = step else { return };
    match (choice.columns(), columns) {
        (Some(chosen), columns) => *columns = Some(chosen.to_vec()),
        (None, Some(columns)) => columns.retain(|field| !choice.left_out().contains(field)),
        (None, None) => {}
    }
}

/// Refuses duplicate column names.
fn check_columns<'a>(fields: impl Iterator<Item = &'a Field>) -> Result<(), QueryError> {
    let mut names: Vec<String> = fields.map(Field::column_name).collect();
    let count = names.len();
    names.sort_unstable();
    names.dedup();
    if names.len() < count { Err(QueryError::ColumnTwice) } else { Ok(()) }
}

/// The time that rates are counted over; a range without a beginning has none.
fn rate_range(range: TimeRange, now: Timestamp) -> Option<TimeRange> {
    let end = if range.end == Timestamp::MAX { now } else { range.end };
    (range.start > Timestamp::MIN && range.start < end).then_some(TimeRange { start: range.start, end })
}

/// The groups that a pipe counts in; `None` for one that does not group.
fn groups_for_pipe(pipe: &Pipe, rate_range: Option<TimeRange>) -> Result<Option<Groups>, QueryError> {
    Ok(Some(match pipe {
        Pipe::Stats { columns, groups } => Groups::Stats(Box::new(Stats::new(columns, groups, rate_range)?)),
        Pipe::Top { count, field } => {
            Groups::Top(Box::new(top::Top::new(field, usize::try_from(*count).unwrap_or(usize::MAX))?))
        }
        Pipe::Patterns { count } => {
            let count = count.and_then(|count| usize::try_from(count).ok());
            Groups::Patterns(Box::new(patterns::Patterns::new(count.unwrap_or(PATTERNS_DEFAULT))))
        }
        Pipe::Where(_)
        | Pipe::Fields(_)
        | Pipe::Sort(_)
        | Pipe::Limit(_)
        | Pipe::Context { .. }
        | Pipe::Parse { .. } => return Ok(None),
    }))
}

struct Run<'a> {
    snapshot: &'a Snapshot,
    sources: &'a Sources,
    plan: &'a Plan,
    rate_range: Option<TimeRange>,
    /// True when a scan for the context of records met damage.
    flaw: Option<CutShort>,
    /// The work of the scans for context.
    work: Work,
}

impl Run<'_> {
    /// The rows that come out of the first pipe that looks at more than one.
    fn first_rows(
        &mut self,
        target: Target,
        frontier: Option<model::RecordPosition>,
        state: &mut PipelineState,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        let Run { sources, plan, .. } = *self;
        match target {
            Target::Groups(groups) => {
                state.become_table(groups.finish(WantedRows::by(&plan.rest[1..], plan.rows_max), guard, held)?)
            }
            Target::Sort(sorter) => state.rows = sorter.finish(guard)?,
            Target::First(first) => {
                state.rows = make_sorted_rows(sources, &plan.steps, first.into_sorted(guard, held)?, held, guard)?
            }
            Target::Newest(newest) => {
                let has_left_out = newest.has_left_out();
                let (found, found_memory) = newest.into_sorted(frontier);
                state.rows = make_rows(sources, &plan.steps, &found, held, guard)?;
                drop(found_memory);
                if let Some(Pipe::Context { before, after }) = plan.rest.first() {
                    state.has_more |= has_left_out;
                    self.context(sides(*before, *after), state, held, guard)?;
                }
            }
        }
        Ok(())
    }

    fn context(
        &mut self,
        sides: Sides,
        state: &mut PipelineState,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        let mut hits = std::mem::take(&mut state.rows);
        if hits.len() > CONTEXT_HITS_MAX {
            hits.sort_by_key(|row| std::cmp::Reverse(row.position));
            hits.truncate(CONTEXT_HITS_MAX);
            state.has_more = true;
        }
        // The second scan needs the memory of the row groups that the first one left open.
        self.sources.close_all();
        let scan = Scan::unfiltered(self.snapshot, TimeRange::ALL, guard);
        let around = ContextCollector::new(hits, sides, true).read(&scan, held, guard);
        self.flaw = self.flaw.or(scan.flaw());
        // The first scan counts all bytes that this thread reads.
        self.work = self.work.and(Work { index_bytes_read: 0, record_bytes_read: 0, ..scan.sources.work() });
        state.rows = around?;
        Ok(())
    }

    /// Runs the pipes after the first one that looks at more than one row.
    fn rest(
        &mut self,
        rest: &[Pipe],
        state: &mut PipelineState,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        for (number, pipe) in rest.iter().enumerate().skip(1) {
            guard.check()?;
            // Pipes were checked before anything was read.
            let groups = groups_for_pipe(pipe, self.rate_range).ok().flatten();
            if let Some(mut groups) = groups {
                groups.add_rows(std::mem::take(&mut state.rows), guard, held)?;
                state.become_table(groups.finish(WantedRows::default(), guard, held)?);
            } else if let Ok(Some(step)) = RowStep::new(pipe) {
                for mut row in std::mem::take(&mut state.rows) {
                    if step.run_on_row(&mut row, guard, held)? {
                        state.rows.push(row);
                    } else {
                        held.give_back(row.bytes);
                    }
                }
                choose(&mut state.columns, &step);
            } else {
                match pipe {
                    Pipe::Sort(keys) => {
                        state.rows = sort::sort(std::mem::take(&mut state.rows), keys, guard, held)?;
                    }
                    Pipe::Limit(count) => {
                        state.rows.truncate(usize::try_from(*count).unwrap_or(usize::MAX));
                    }
                    Pipe::Context { before, after } => self.context(sides(*before, *after), state, held, guard)?,
                    Pipe::Stats { .. }
                    | Pipe::Top { .. }
                    | Pipe::Patterns { .. }
                    | Pipe::Where(_)
                    | Pipe::Parse { .. }
                    | Pipe::Fields(_) => debug_assert!(false, "pipe {number} was run above"),
                }
            }
        }
        Ok(())
    }

    /// The columns that the result would have had.
    fn columns_of_rest(&self, rest: &[Pipe], state: &mut PipelineState) {
        for pipe in rest {
            if let Ok(Some(step)) = RowStep::new(pipe) {
                choose(&mut state.columns, &step);
            }
            let columns = match groups_for_pipe(pipe, self.rate_range) {
                Ok(Some(Groups::Stats(stats))) => stats.columns().to_vec(),
                Ok(Some(Groups::Top(top))) => top.columns().to_vec(),
                Ok(Some(Groups::Patterns(_))) => patterns::columns(),
                Ok(None) | Err(_) => continue,
            };
            state.columns = Some(columns);
        }
    }
}

fn sides(before: u32, after: u32) -> Sides {
    Sides { before: usize::try_from(before).unwrap_or(usize::MAX), after: usize::try_from(after).unwrap_or(usize::MAX) }
}

impl PipelineState {
    /// What was charged for the rows covers this form of them.
    fn become_table(&mut self, made: PipeOutput) {
        self.is_approximate |= made.is_approximate;
        let columns = made.columns;
        self.rows = made
            .rows
            .into_iter()
            .map(|cells: Vec<Cell>| Row {
                position: None,
                record: None,
                made: columns.iter().cloned().zip(cells).collect(),
                bytes: 0,
            })
            .collect();
        self.columns = Some(columns);
    }
}

impl PipelineState {
    /// Adds the fields that `parse` extracted to a table's columns, in order of first appearance, and charges the
    /// cells: each row then has one for each column.
    fn settle_columns(&mut self, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let Some(columns) = &mut self.columns else { return Ok(()) };
        let mut known: HashSet<Arc<Field>> = columns.iter().cloned().collect();
        for row in &self.rows {
            guard.spend(row.made.len())?;
            for (field, _) in &row.made {
                if !known.contains(field) {
                    held.take(ENTRY_BYTES)?;
                    known.insert(field.clone());
                    columns.push(field.clone());
                }
            }
        }
        held.take((self.rows.len() as u64).saturating_mul(columns.len() as u64 * size_of::<Cell>() as u64))
    }
}

/// The result's form of the rows.
fn state_rows(state: PipelineState) -> PipelineRows {
    let Some(columns) = state.columns else {
        let rows = state.rows.into_iter().filter_map(|row| {
            let fields = row.made.into_iter().map(|(field, cell)| (field.column_name().into(), cell)).collect();
            Some(PipelineRecord { record: row.record?, fields })
        });
        return PipelineRows::Records(rows.collect());
    };
    let rows =
        state.rows.into_iter().map(|row| columns.iter().map(|field| fields::find_cell(&row.made, field)).collect());
    let rows = rows.collect();
    PipelineRows::Table { columns: columns.iter().map(|field| field.column_name().into()).collect(), rows }
}

#[cfg(test)]
pub(crate) mod tests;
