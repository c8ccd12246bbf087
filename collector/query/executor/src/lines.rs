//! LogQL over records: the lines of a log query, and the figures of a range aggregation.
//!
//! `logql` divides a query into a filter, which the scan applies as it does any other, and steps on the entry of each match.
//! Records are only built for queries that have such steps, and only where the columns of shredded lines cannot decide them.
//!
//! Always true: a limit applies to the lines that pass every step, and a result that is cut short has no gaps.
//!
//! Start at [`lines`] and [`count_lines`]; [`label_keys`] prepares their plans.

mod cell_samples;
mod count;
mod keys;
mod label_columns;
mod label_sources;
mod summary;
mod weighted;
mod windows;

pub use count::{CountRequest, CountResult, RangeRequest, count_lines, count_range};
pub use keys::label_keys;
pub use weighted::count_weighted_range;
pub use windows::Windows;

use crate::limits::{FORWARD_SHARES, RESPONSE_COPIES};
use crate::newest::Newest;
use crate::result::bytes_at_most;
use crate::scan::{Accumulator, FoundRecord, HeldMemory, Matches, ParallelAccumulator, Scan, Window};
use crate::search::{SearchResult, materialise};
use basics::Timestamp;
use filter::{QueryError, QueryGuard, RowFilter, RowValues, Stop};
use label_columns::{LabelColumns, SelectedMatches};
use logql::{Change, Entry, Grouping, LabelSteps, Plan, Step};
use model::{Field, Record, RecordPosition, TimeRange, Value};
use record_store::Snapshot;
use std::collections::BinaryHeap;

/// The parameters of the query.
#[derive(Debug, Clone)]
pub struct LinesRequest<'p> {
    /// The query.
    pub plan: &'p Plan,
    /// When it must have been.
    pub range: TimeRange,
    /// Most records in the result; at least one.
    pub limit: usize,
    /// The oldest records instead of the newest.
    pub is_forward: bool,
}

/// Finds the newest or the oldest records whose entries pass the plan, in that order. `next` and `matched` are not set.
pub fn lines(snapshot: &Snapshot, request: &LinesRequest<'_>, guard: &QueryGuard) -> Result<SearchResult, QueryError> {
    if request.is_forward {
        return oldest_lines(snapshot, request, guard);
    }
    let scan = Scan::new(snapshot, &request.plan.filter, Window::from_range(request.range), guard)?;
    let mut newest = NewestLines {
        steps: LineSteps::new(request.plan)?,
        columns: label_columns(request.plan, None)?,
        newest: Newest::new(request.limit),
    };
    let progress = scan.newest_first(&mut newest, guard);
    let (found, _memory) = newest.newest.into_sorted(progress.stopped_at());
    build_result(&scan, &found, progress.scanned, progress.stop, guard)
}

/// A scan cannot read oldest first. So growing shares of the range are read in any order, until one holds enough lines.
fn oldest_lines(
    snapshot: &Snapshot,
    request: &LinesRequest<'_>,
    guard: &QueryGuard,
) -> Result<SearchResult, QueryError> {
    let TimeRange { start, end } = request.range;
    let mut scanned = 0;
    for share in FORWARD_SHARES {
        let range = TimeRange { start, end: start.saturating_add(end.since(start) / share) };
        let scan = Scan::new(snapshot, &request.plan.filter, Window::from_range(range), guard)?;
        let (outputs, progress) = scan.in_any_order(guard, || {
            Ok(OldestLines {
                steps: LineSteps::new(request.plan)?,
                columns: label_columns(request.plan, None)?,
                limit: request.limit,
                found: BinaryHeap::new(),
            })
        })?;
        scanned += progress.scanned;
        let mut found: Vec<FoundRecord> = outputs.into_iter().flatten().collect();
        if progress.stop.is_some() || found.len() >= request.limit || share == 1 {
            found.sort_unstable();
            // After a stop, an older line may be missing before any of them.
            found.truncate(if progress.stop.is_some() { 0 } else { request.limit });
            return build_result(&scan, &found, scanned, progress.stop, guard);
        }
    }
    unreachable!("the last share is the whole range")
}

fn build_result(
    scan: &Scan,
    found: &[FoundRecord],
    scanned: u64,
    stop: Option<Stop>,
    guard: &QueryGuard,
) -> Result<SearchResult, QueryError> {
    let mut result = SearchResult::default();
    let built = materialise(&scan.sources, found, &mut result, &guard.later(crate::limits::PIPES_GRACE));
    result.cut_short = scan.cut_short(stop.or(built.err()))?;
    result.scanned = scanned;
    result.work = scan.sources.work();
    Ok(result)
}

/// The steps of a plan, compiled. They have caches, so each worker has its own.
#[derive(Debug)]
pub struct LineSteps {
    steps: Vec<LineStep>,
    /// What is charged for the one record and entry that exist at a time.
    scratch_bytes: u64,
    /// What `now` is in templates.
    now: std::cell::OnceCell<Timestamp>,
}

#[derive(Debug)]
enum LineStep {
    Filter(RowFilter),
    Change(Change),
}

impl LineSteps {
    /// Fails when a filter is too large.
    pub fn new(plan: &Plan) -> Result<LineSteps, QueryError> {
        let steps = plan.steps.iter().map(|step| match step {
            Step::Filter(filter) => RowFilter::compile(filter).map(LineStep::Filter),
            Step::Change(change) => Ok(LineStep::Change(change.clone())),
        });
        Ok(LineSteps { steps: steps.collect::<Result<_, _>>()?, scratch_bytes: 0, now: Default::default() })
    }

    /// The entry of a record after all steps; `None` if one of them rejects it.
    pub fn entry<'r>(&self, record: &'r Record, guard: &QueryGuard) -> Result<Option<Entry<'r>>, Stop> {
        let mut entry = Entry::from_record(record);
        entry.now = *self.now.get_or_init(|| guard.now());
        for step in &self.steps {
            match step {
                LineStep::Filter(compiled) => {
                    if !compiled.matches(&TextRow { line: &entry.line, label: &|name| entry.label(name) }, guard)? {
                        return Ok(None);
                    }
                }
                LineStep::Change(change) => {
                    change.apply(&mut entry, &|work| guard.spend(work))?;
                    guard.spend(entry.bytes())?;
                }
            }
        }
        Ok(Some(entry))
    }

    /// Builds the record of a match.
    fn record(
        &mut self,
        matches: &Matches<'_>,
        row: usize,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<Record, Stop> {
        let bytes = matches.columns().read(|columns| bytes_at_most(&columns, row))?;
        guard.spend(usize::try_from(bytes).unwrap_or(usize::MAX))?;
        let needed = bytes * RESPONSE_COPIES + logql::limits::MADE_BYTES_MAX as u64;
        held.take(needed.saturating_sub(self.scratch_bytes))?;
        self.scratch_bytes = self.scratch_bytes.max(needed);
        Ok(matches.columns().record(row)?)
    }

    /// Whether a match passes every step.
    fn passes(
        &mut self,
        matches: &Matches<'_>,
        row: usize,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<bool, Stop> {
        if !self.steps.iter().any(|step| matches!(step, LineStep::Filter(_))) {
            return Ok(true);
        }
        let record = self.record(matches, row, held, guard)?;
        Ok(self.entry(&record, guard)?.is_some())
    }
}

/// A line and its labels as the filter of a step sees them.
struct TextRow<'e> {
    line: &'e str,
    label: &'e dyn Fn(&str) -> &'e str,
}

impl RowValues for TextRow<'_> {
    fn values(&self, field: &Field, _guard: &QueryGuard) -> Result<Vec<Value>, Stop> {
        let text = match field {
            Field::Attribute(name) => Some((self.label)(name)).filter(|value| !value.is_empty()),
            _ => (*field == Field::Body).then_some(self.line),
        };
        Ok(text.map(|text| Value::Str(text.into())).into_iter().collect())
    }

    fn own_values(&self) -> Vec<Value> {
        Vec::new()
    }

    fn time(&self) -> Option<Timestamp> {
        None
    }

    fn severity(&self) -> Option<u8> {
        None
    }
}

/// The steps of a plan that can run on columns, if it has any.
fn label_columns(plan: &Plan, grouping: Option<&Grouping>) -> Result<Option<LabelColumns>, QueryError> {
    LabelSteps::new(plan, grouping).map(LabelColumns::new).transpose()
}

/// The matches that may pass every step, ascending, each with whether it is known to.
fn candidates(
    columns: Option<&mut LabelColumns>,
    matches: &Matches<'_>,
    held: &mut HeldMemory<'_>,
    guard: &QueryGuard,
) -> Result<Vec<(usize, bool)>, Stop> {
    let are_all_filters = columns.as_ref().is_some_and(|columns| columns.steps.has_all_filters);
    let selected =
        columns.map_or_else(|| Ok(SelectedMatches::all(matches)), |columns| columns.select(matches, held, guard))?;
    let passed = selected.passed.iter().map(|row| (*row, are_all_filters));
    let mut rows: Vec<_> = passed.chain(selected.undecided.iter().map(|row| (*row, false))).collect();
    rows.sort();
    Ok(rows)
}

struct NewestLines {
    steps: LineSteps,
    columns: Option<LabelColumns>,
    newest: Newest,
}

impl Accumulator for NewestLines {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        if self.steps.steps.is_empty() {
            return self.newest.add(matches, held, guard);
        }
        let rows = candidates(self.columns.as_mut(), matches, held, guard)?;
        if rows.is_empty() {
            return Ok(());
        }
        let positions = matches.positions()?;
        for (row, passes) in rows.into_iter().rev() {
            let found = positions.found(row);
            let is_new_enough = self.floor().is_none_or(|floor| found.position > floor);
            if is_new_enough && (passes || self.steps.passes(matches, row, held, guard)?) {
                self.newest.offer(found, guard)?;
            }
        }
        Ok(())
    }

    fn floor(&self) -> Option<RecordPosition> {
        self.newest.floor()
    }
}

/// The oldest lines that one worker has found, with the newest of them on top.
struct OldestLines {
    steps: LineSteps,
    columns: Option<LabelColumns>,
    limit: usize,
    found: BinaryHeap<FoundRecord>,
}

impl Accumulator for OldestLines {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let rows = candidates(self.columns.as_mut(), matches, held, guard)?;
        if rows.is_empty() {
            return Ok(());
        }
        let positions = matches.positions()?;
        for (row, passes) in rows {
            let found = positions.found(row);
            let is_full = self.found.len() >= self.limit;
            let is_too_new = is_full && self.found.peek().is_some_and(|newest| found > *newest);
            if is_too_new || !(passes || self.steps.passes(matches, row, held, guard)?) {
                continue;
            }
            if is_full {
                self.found.pop();
            } else {
                // The heap grows by doubling, and is copied when the workers' results are joined.
                held.take(3 * size_of::<FoundRecord>() as u64)?;
            }
            self.found.push(found);
        }
        Ok(())
    }
}

impl ParallelAccumulator for OldestLines {
    type Output = BinaryHeap<FoundRecord>;

    fn finish(self) -> Self::Output {
        self.found
    }
}

#[cfg(test)]
mod tests;
