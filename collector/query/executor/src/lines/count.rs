//! A range aggregation: for each series and window, a figure over its lines.
//!
//! There are four ways, from the fastest: rollups, where they know the filter and the labels; the columns of the labels,
//! where the plan has no steps; the columns of shredded lines, where they can run the steps; and otherwise the entry of
//! each match. A database first aggregates as many of its lines as it can; see [`summary`](super::summary).
//!
//! A statistic keeps every sample. If those do not fit, the records are read again into a summary for each cell.

use super::cell_samples::{CellSamples, can_be_summarized, list_samples, slide_summaries};
use super::label_columns::{LabelColumns, SelectedMatches};
use super::summary::{Planner, SummaryPlan, measured_samples};
use super::windows::{Cell, Sample, WindowStats, Windows, compute_statistic, slide, slide_samples};
use super::{LineSteps, label_columns, label_keys};
use crate::limits::{ENTRY_BYTES, PIPES_GRACE};
use crate::pipeline::{self, View, load_fields, position_in};
use crate::rollups::{self, CountedGroups};
use crate::scan::{Accumulator, HeldMemory, Matches, ParallelAccumulator, Progress, Scan, SummaryAccumulator, Window};
use crate::work::Work;
use basics::{Reservation, TextHash};
use engine::KeyLocation;
use filter::{CompiledFilter, CutShort, QueryError, QueryGuard, Stop};
use logql::{
    Grouping, Keys, LabelKind, LabelSource, LogQuery, Plan, RangeFunction, Statistic, Unwrapped, stream_labels,
};
use model::{Field, Filter, LabelSet, Level, Severity, TimeRange, UNNAMED_SERVICE};
use record_store::{GroupSummary, RecordColumns, Snapshot, TimeSlots};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

/// The parameters of the query.
#[derive(Debug, Clone)]
pub struct CountRequest<'a> {
    /// The lines.
    pub plan: &'a Plan,
    /// Which labels tell series apart.
    pub grouping: &'a Grouping,
    /// The keys of the labels that it groups by.
    pub keys: &'a Keys,
    /// The figure.
    pub function: RangeFunction,
    /// When.
    pub windows: Windows,
    /// Lines outside of this are not counted, even if a window holds them.
    pub range: TimeRange,
}

/// What was counted.
#[derive(Debug, Default)]
pub struct CountResult {
    /// The series in the order of their labels, each with the number and the value of every window that has lines.
    pub series: Vec<logql::RangeSeries>,
    /// True when some quantiles are estimates, within 1 %.
    pub is_approximate: bool,
    /// How many records were put to the filter.
    pub scanned: u64,
    /// Why some lines were not counted.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
    /// Held as long as the series are.
    pub(super) memory: Vec<Reservation>,
}

/// A range aggregation that has not been planned.
#[derive(Debug, Clone, Copy)]
pub struct RangeRequest<'a> {
    /// The lines.
    pub logs: &'a LogQuery,
    /// Which labels tell series apart.
    pub grouping: &'a Grouping,
    /// The figure.
    pub function: RangeFunction,
    /// When.
    pub windows: Windows,
    /// Lines outside of this are not counted, even if a window holds them.
    pub range: TimeRange,
}

impl<'a> RangeRequest<'a> {
    /// A range aggregation of a metric query, evaluated at the ends of `steps`. Their length is ignored.
    pub fn new(query: &'a logql::RangeQuery, steps: Windows) -> RangeRequest<'a> {
        let first_end = basics::Timestamp(steps.first_end.0.saturating_sub(query.offset_nanos));
        let windows = Windows { first_end, length: query.range, ..steps };
        let range = TimeRange::ALL;
        RangeRequest { logs: &query.logs, grouping: &query.grouping, function: query.function, windows, range }
    }
}

/// Plans a range aggregation for the keys of a snapshot, and runs [`count_lines`].
pub fn count_range(
    snapshot: &Snapshot,
    request: RangeRequest<'_>,
    guard: &QueryGuard,
) -> Result<CountResult, QueryError> {
    count_range_among(snapshot, request, None, guard)
}

/// Like [`count_range`], for the records that also match a filter.
pub(super) fn count_range_among(
    snapshot: &Snapshot,
    request: RangeRequest<'_>,
    among: Option<Filter>,
    guard: &QueryGuard,
) -> Result<CountResult, QueryError> {
    let RangeRequest { logs, grouping, function, windows, range } = request;
    let mut labels = logs.stored_labels();
    if let Grouping::By(names) = grouping {
        labels.extend(names.iter().map(|name| &**name));
    }
    let keys = match label_keys(snapshot, labels, windows.range(), guard) {
        Ok(keys) if keys.has_too_many() => return Err(QueryError::TooManyKeys),
        Ok(keys) => keys,
        Err(stop) => return Ok(CountResult { cut_short: Some(stop.cut_short()?), ..CountResult::default() }),
    };
    let mut plan = logs.plan(&keys);
    if let Some(among) = among {
        plan.filter = Filter::And(vec![plan.filter, among]);
    }
    if matches!(function, RangeFunction::Count | RangeFunction::Rate) {
        plan.keep_steps_for_counting(grouping);
    }
    count_lines(snapshot, &CountRequest { plan: &plan, grouping, keys: &keys, function, windows, range }, guard)
}

/// Computes a range aggregation.
///
/// A deadline or a memory limit cuts the result short; cancellation ends it with [`QueryError::Cancelled`].
pub fn count_lines(
    snapshot: &Snapshot,
    request: &CountRequest<'_>,
    guard: &QueryGuard,
) -> Result<CountResult, QueryError> {
    let (exact, stop) = count_once(snapshot, request, None, guard)?;
    let RangeFunction::OfEach(statistic) = request.function else { return Ok(exact) };
    if stop != Some(Stop::OUT_OF_MEMORY) || !can_be_summarized(statistic) {
        return Ok(exact);
    }
    // The incomplete result holds the memory that the next scan needs.
    let work = exact.work;
    drop(exact);
    let (bounded, _) = count_once(snapshot, request, Some(statistic), guard)?;
    Ok(CountResult { work: bounded.work.and(work), ..bounded })
}

/// Scans the records once. The samples of a `summarized` statistic are not kept. Also returns why the scan stopped.
fn count_once(
    snapshot: &Snapshot,
    request: &CountRequest<'_>,
    summarized: Option<Statistic>,
    guard: &QueryGuard,
) -> Result<(CountResult, Option<Stop>), QueryError> {
    let mut scan = Scan::new(
        snapshot,
        &request.plan.filter,
        Window::from_range(request.windows.range().intersect(request.range)),
        guard,
    )?;
    let mut total = Counter::new(request, summarized)?;
    let counted = total.take_rollups(&mut scan, guard);
    let make = || Counter::new(request, summarized);
    let (of_database, first) = total.summarize(snapshot, &mut scan, guard)?;
    let (mut outputs, second) = scan.in_any_order(guard, make)?;
    outputs.extend(of_database);
    let mut progress = first.and(second);
    scan.sources.close_all();
    let will_repeat = matches!(request.function, RangeFunction::OfEach(statistic) if can_be_summarized(statistic));
    if will_repeat && summarized.is_none() && progress.stop == Some(Stop::OUT_OF_MEMORY) {
        return Ok((CountResult { work: scan.sources.work(), ..CountResult::default() }, progress.stop));
    }
    let mut result = CountResult { scanned: progress.scanned, ..CountResult::default() };
    let late_guard = guard.later(PIPES_GRACE);
    let finished = HeldMemory::new(&scan.sources, guard).and_then(|mut held| {
        let added = counted.iter().try_for_each(|part| {
            result.scanned += total.add_rollup(part, scan.compiled(), &mut held, &late_guard)?;
            Ok(())
        });
        let tables = outputs.into_iter().chain([total.table]);
        let finished = added.and_then(|()| finish(tables, request, &mut result, &mut held, &late_guard));
        progress.memory.push(held.settle());
        finished
    });
    let stop = Stop::first([progress.stop, finished.err()]);
    result.cut_short = scan.cut_short(stop)?;
    Ok((CountResult { work: scan.sources.work(), memory: progress.memory, ..result }, stop))
}

/// Joins the tables of the workers, and adds up the windows.
fn finish(
    tables: impl Iterator<Item = Table>,
    request: &CountRequest<'_>,
    result: &mut CountResult,
    held: &mut HeldMemory<'_>,
    guard: &QueryGuard,
) -> Result<(), Stop> {
    let mut joined: BTreeMap<LabelSet, (Vec<_>, Vec<_>, Vec<_>)> = BTreeMap::new();
    for mut table in tables {
        for (labels, series) in table.series {
            table.lines[series].flush();
            let Lines { cells, samples, summaries, .. } = std::mem::take(&mut table.lines[series]);
            guard.spend(WORK_PER_LINE * (1 + cells.len() + samples.len() + summaries.len()))?;
            // None of its lines had a sample in a window.
            if cells.is_empty() && samples.is_empty() && summaries.is_empty() {
                continue;
            }
            let all = joined.entry(labels).or_default();
            all.0.extend(cells);
            all.1.extend(samples);
            all.2.extend(summaries);
        }
    }
    for (labels, (mut cells, mut samples, mut summaries)) in joined {
        let mut values = Vec::new();
        if let RangeFunction::OfEach(statistic) = request.function {
            // A series has both only if a database has rounded some of its values. One of the two lists is empty after this.
            if !summaries.is_empty() {
                summaries.extend(list_samples(std::mem::take(&mut samples), request.windows));
            }
            slide_summaries(&mut summaries, statistic, guard, |window, found| {
                result.is_approximate |= found.is_approximate;
                push_value(&mut values, request, held, guard, window, WindowStats::from_value(found.value))
            })?;
            slide_samples(&mut samples, request.windows, |window, samples| {
                guard.spend(WORK_PER_LINE * samples.len())?;
                push_value(
                    &mut values,
                    request,
                    held,
                    guard,
                    window,
                    WindowStats::from_value(compute_statistic(statistic, samples, request.windows.bounds(window))),
                )
            })?;
        } else {
            slide(&mut cells, |window, statistic| push_value(&mut values, request, held, guard, window, statistic))?;
        }
        result.series.push((labels, values));
    }
    Ok(())
}

/// Appends a window's value and accounts for its work and memory.
fn push_value(
    values: &mut Vec<(u32, f64)>,
    request: &CountRequest<'_>,
    held: &mut HeldMemory<'_>,
    guard: &QueryGuard,
    window: u32,
    statistic: WindowStats,
) -> Result<(), Stop> {
    guard.spend(WORK_PER_LINE)?;
    held.take(2 * size_of::<(u32, f64)>() as u64)?;
    values.push((window, statistic.value(request.function, request.windows.length)));
    Ok(())
}

/// The cost of counting a line, without its labels.
const WORK_PER_LINE: usize = 32;

/// The series that one worker has seen.
#[derive(Default)]
pub(super) struct Table {
    series: HashMap<LabelSet, usize, TextHash>,
    lines: Vec<Lines>,
    /// The statistic whose samples are summarized instead of kept.
    summarized: Option<Statistic>,
}

/// What is kept of the lines of a series: samples or their summaries for a statistic, and otherwise cells.
#[derive(Default)]
struct Lines {
    cells: HashMap<Cell, WindowStats, TextHash>,
    /// The cell of the last line, and what has not been added to it yet.
    last: Option<(Cell, WindowStats)>,
    samples: Vec<Sample>,
    summaries: HashMap<Cell, CellSamples, TextHash>,
}

impl Table {
    /// The number of the series with these labels. Of two labels with one name the first counts.
    fn series<N: AsRef<str>, V: AsRef<str>>(
        &mut self,
        labels: impl Iterator<Item = (N, V)>,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<usize, Stop> {
        let mut pairs: Vec<(Arc<str>, Arc<str>)> =
            labels.map(|(name, value)| (name.as_ref().into(), value.as_ref().into())).collect();
        pairs.reverse();
        let bytes: u64 = pairs.iter().map(|(name, value)| ENTRY_BYTES + (name.len() + value.len()) as u64).sum();
        guard.spend(usize::try_from(bytes).unwrap_or(usize::MAX))?;
        let labels = LabelSet::new(pairs);
        if let Some(series) = self.series.get(&labels) {
            return Ok(*series);
        }
        held.take(4 * ENTRY_BYTES + bytes)?;
        self.series.insert(labels, self.lines.len());
        self.lines.push(Lines::default());
        Ok(self.lines.len() - 1)
    }

    #[inline(always)]
    fn add(&mut self, series: usize, cell: Cell, value: f64, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let lines = &mut self.lines[series];
        if let Some((_, statistic)) = lines.last.as_mut().filter(|(last, _)| *last == cell) {
            statistic.add(value);
            return Ok(());
        }
        if !lines.cells.contains_key(&cell) {
            held.take(2 * ENTRY_BYTES)?;
        }
        lines.flush();
        lines.last = Some((cell, WindowStats::from_value(value)));
        Ok(())
    }

    /// Adds `count` lines with the same value.
    fn add_repeated(
        &mut self,
        series: usize,
        cell: Cell,
        value: f64,
        count: u64,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        self.add(series, cell, value, held)?;
        if count > 1
            && let Some((_, statistic)) = &mut self.lines[series].last
        {
            *statistic = statistic.and(WindowStats::from_repeated(value, count - 1));
        }
        Ok(())
    }

    fn add_sample(&mut self, series: usize, cell: Cell, sample: Sample, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        if let Some(statistic) = self.summarized {
            return self.cell_samples(series, cell, sample, held)?.add(sample, statistic, held);
        }
        // The list grows by doubling, and is copied when the workers' tables are joined.
        held.take(4 * size_of::<Sample>() as u64)?;
        self.lines[series].samples.push(sample);
        Ok(())
    }

    /// The summary of a cell that `sample` is about to be added to.
    fn cell_samples(
        &mut self,
        series: usize,
        cell: Cell,
        sample: Sample,
        held: &mut HeldMemory<'_>,
    ) -> Result<&mut CellSamples, Stop> {
        let summaries = &mut self.lines[series].summaries;
        if !summaries.contains_key(&cell) {
            held.take(4 * size_of::<CellSamples>() as u64)?;
        }
        Ok(summaries.entry(cell).or_insert_with(|| CellSamples::new(sample)))
    }
}

impl Lines {
    fn flush(&mut self) {
        if let Some((cell, more)) = self.last.take() {
            self.cells.entry(cell).and_modify(|statistic| *statistic = statistic.and(more)).or_insert(more);
        }
    }
}

struct Counter<'a> {
    request: &'a CountRequest<'a>,
    steps: LineSteps,
    columns: Option<LabelColumns>,
    /// The labels that are grouped by.
    sources: Vec<(&'a str, LabelSource)>,
    /// The fields that they are read from.
    fields: Vec<Field>,
    /// How the numbers that a database has measured become samples.
    unwrapped: Option<Unwrapped>,
    table: Table,
}

impl<'a> Counter<'a> {
    fn new(request: &'a CountRequest<'a>, summarized: Option<Statistic>) -> Result<Counter<'a>, QueryError> {
        let (sources, mut fields) = match request.grouping {
            Grouping::By(names) => {
                (names.iter().map(|name| (&**name, request.keys.source(name))).collect(), Vec::new())
            }
            // The scope is part of a stream, so a rollup that knows it knows whole streams.
            Grouping::Streams | Grouping::Without(_) => (Vec::new(), vec![Field::ScopeName]),
        };
        for (_, source) in &sources {
            if let LabelSource::Fields(source_fields) = source {
                fields.extend(source_fields.iter().cloned());
            }
        }
        let needs_lines = matches!(request.function, RangeFunction::Bytes | RangeFunction::BytesRate);
        let columns = label_columns(request.plan, (!needs_lines).then_some(request.grouping))?;
        let table = Table { summarized, ..Table::default() };
        Ok(Counter { request, steps: LineSteps::new(request.plan)?, columns, sources, fields, unwrapped: None, table })
    }

    fn needs_entries(&self) -> bool {
        !self.request.plan.steps.is_empty() || matches!(self.request.grouping, Grouping::Without(_))
    }

    fn counts_lines(&self) -> bool {
        matches!(self.request.function, RangeFunction::Count | RangeFunction::Rate)
    }

    fn slots(&self) -> TimeSlots {
        let windows = self.request.windows;
        // An instant query has a step too, which would divide its one window for nothing.
        let step = if windows.count > 1 { windows.step } else { windows.length };
        TimeSlots::dividing(windows.range().end, [step, windows.length])
    }

    /// Removes from the scan the lines that a database aggregates, and returns their table if it did.
    fn summarize(
        &self,
        snapshot: &Snapshot,
        scan: &mut Scan,
        guard: &QueryGuard,
    ) -> Result<(Option<Table>, Progress), QueryError> {
        // `take_rollups` has the database count lines that need no entries.
        if (self.counts_lines() && !self.needs_entries()) || !scan.can_summarize() {
            return Ok(Default::default());
        }
        let Some(planner) = Planner::new(snapshot, self.request, guard) else { return Ok(Default::default()) };
        if let Some(fields) = planner.fields() {
            scan.sources.keep_fields(&fields);
        }
        for SummaryPlan { request, steps, unwrapped } in planner.plans() {
            let steps = LineSteps::new(&Plan { filter: Filter::All, steps })?;
            let counter = Counter { steps, unwrapped, ..Counter::new(self.request, self.table.summarized)? };
            let (table, progress) = scan.summarize(&request, &self.slots(), guard, || Ok(counter))?;
            if table.is_some() {
                return Ok((table, progress));
            }
        }
        Ok(Default::default())
    }

    /// Removes from the scan the row groups whose rollups answer the request.
    fn take_rollups(&self, scan: &mut Scan, guard: &QueryGuard) -> Vec<CountedGroups> {
        if !self.counts_lines() || self.needs_entries() {
            return Vec::new();
        }
        let windows = self.request.windows;
        let slots = self.slots();
        let of_streams = (*self.request.grouping == Grouping::Streams).then_some(Field::ScopeName);
        let fields =
            Vec::from_iter(self.fields.iter().cloned().chain([Field::Service, Field::Level]).chain(of_streams));
        rollups::take(scan, &fields, &slots, |times| windows.only_cell(times).is_some(), guard)
    }

    /// Adds the matches of a rollup, and returns how many records it covers.
    #[expect(clippy::cast_precision_loss, reason = "a slot has fewer than 2^32 records of a row")]
    fn add_rollup(
        &mut self,
        part: &CountedGroups,
        compiled: &CompiledFilter,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<u64, Stop> {
        let rows = part.matching(compiled, guard)?;
        let mut series_of_rows = vec![None; part.columns().batch().len()];
        let mut scanned = 0;
        for slot in part.slots() {
            scanned += slot.records();
            let Some(cell) = self.request.windows.cell(slot.times.start.0) else { continue };
            for (row, count) in slot.matches(&rows) {
                guard.spend(WORK_PER_LINE)?;
                let series = match series_of_rows[row] {
                    Some(series) => series,
                    None => *series_of_rows[row].insert(self.series_of_row(part.columns(), row, held, guard)?),
                };
                self.table.add(series, cell, count as f64, held)?;
            }
        }
        Ok(scanned)
    }

    fn series_of_row(
        &mut self,
        columns: RecordColumns<'_>,
        row: usize,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<usize, Stop> {
        let batch = columns.batch();
        let stream = &batch.streams()[batch.stream_indexes()[row] as usize];
        let level = Severity(columns.severity()[row]).level();
        if *self.request.grouping == Grouping::Streams {
            return self.table.series(stream_labels(stream), held, guard);
        }
        let mut labels = Vec::with_capacity(self.sources.len());
        for (name, source) in &self.sources {
            let mut text = String::new();
            match source {
                LabelSource::Service => text.push_str(stream.service().unwrap_or(UNNAMED_SERVICE)),
                LabelSource::Level => text.push_str(level.map_or(logql::UNKNOWN_LEVEL, Level::name)),
                LabelSource::Fields(fields) => {
                    for field in fields {
                        if text.is_empty()
                            && let pipeline::Cell::Value(value) = View::stored(columns, row).value(field, guard)?
                        {
                            value.plain_text(&mut text);
                        }
                    }
                }
            }
            labels.push((name, text));
        }
        self.table.series(labels.into_iter(), held, guard)
    }

    #[expect(clippy::cast_precision_loss, reason = "a slice has fewer than 2^52 bytes")]
    fn add_columns(
        &mut self,
        matches: &Matches<'_>,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        let windows = self.request.windows;
        let times = matches.columns().times()?;
        let streams = matches.columns().stream_indexes()?;
        let severities = matches.columns().severity()?;
        let columns = load_fields(matches, &self.fields)?;
        let batch = columns.batch();
        let are_of_streams = self.fields.iter().all(|field| match field {
            Field::Attribute(key) => position_in(batch, key) == KeyLocation::Streams,
            _ => *field == Field::ScopeName,
        });
        guard.spend(matches.count() * WORK_PER_LINE)?;
        let bodies =
            matches.columns().read(|columns| (!self.counts_lines()).then(|| columns.bodies(matches.slice.rows())))?;
        // Sorted so that rows with the same labels follow each other, and among them the rows of a cell.
        let alike = |row: usize| (streams[row], severities[row], if are_of_streams { 0 } else { row });
        let mut rows: Vec<_> =
            matches.rows().filter_map(|row| Some((alike(row), windows.cell(times[row])?, row))).collect();
        rows.sort_unstable();
        for of_series in rows.chunk_by(|left, right| left.0 == right.0) {
            let series = self.series_of_row(columns, of_series[0].2, held, guard)?;
            columns.check()?;
            for of_cell in of_series.chunk_by(|left, right| left.1 == right.1) {
                let value = match &bodies {
                    None => of_cell.len(),
                    Some(bodies) => of_cell.iter().map(|(.., row)| bodies.texts.value(row - bodies.first).len()).sum(),
                };
                self.table.add(series, of_cell[0].1, value as f64, held)?;
            }
        }
        Ok(())
    }

    /// Adds the matches of a plan with steps.
    fn add_steps(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let counts_lines = self.counts_lines();
        let Some(columns) = &mut self.columns else {
            return self.add_entries(matches, &SelectedMatches::all(matches).undecided, &[], held, guard);
        };
        let selected = columns.select(matches, held, guard)?;
        if columns.steps.grouped.is_none() || selected.passed.is_empty() {
            return self.add_entries(matches, &[selected.passed, selected.undecided].concat(), &[], held, guard);
        }
        let cells = matches.columns().read(|stored| self.request.windows.cells(stored.batch()))?;
        let needs_positions = matches!(self.request.function, RangeFunction::OfEach(_));
        let positions = if needs_positions { Some(matches.positions()?) } else { None };
        guard.spend(selected.passed.len() * WORK_PER_LINE)?;
        let values = if counts_lines { vec![Some(1.0); selected.passed.len()] } else { columns.samples(&selected) };
        let series = columns.series(&selected, |labels| self.table.series(labels, held, guard))?;
        for ((&row, value), series) in selected.passed.iter().zip(values).zip(series) {
            let Some((value, cell)) = value.zip(cells(row)) else { continue };
            match &positions {
                Some(positions) => self.table.add_sample(series, cell, (positions.at(row), value), held)?,
                None => self.table.add(series, cell, value, held)?,
            }
        }
        self.add_entries(matches, &selected.undecided, &[], held, guard)
    }

    #[expect(clippy::cast_precision_loss, reason = "a line has fewer than 2^52 bytes")]
    fn add_entries(
        &mut self,
        matches: &Matches<'_>,
        rows: &[usize],
        summaries: &[GroupSummary],
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        let CountRequest { grouping, function, windows, .. } = self.request;
        for &row in rows {
            let Some(cell) = windows.cell(matches.columns().times()?[row]) else { continue };
            let record = self.steps.record(matches, row, held, guard)?;
            let Some(entry) = self.steps.entry(&record, guard)? else { continue };
            let value = match function {
                RangeFunction::Count | RangeFunction::Rate => Some(1.0),
                RangeFunction::Bytes | RangeFunction::BytesRate => Some(entry.line.len() as f64),
                RangeFunction::Sum
                | RangeFunction::SumRate
                | RangeFunction::Average
                | RangeFunction::Min
                | RangeFunction::Max
                | RangeFunction::OfEach(_) => entry.sample,
            };
            let summary = summaries.get(row);
            let measured = summary.filter(|summary| !summary.numbers.is_empty());
            let samples = match (measured, value) {
                (Some(summary), _) => &measured_samples(summary, self.unwrapped)[..],
                (None, Some(value)) => &[(value, summary.map_or(1, |summary| summary.records))],
                (None, None) => &[],
            };
            if samples.is_empty() {
                continue;
            }
            let labels = entry.labels().filter(|(name, _, kind)| match grouping {
                Grouping::By(names) => names.iter().any(|kept| **kept == **name),
                Grouping::Without(names) => names.iter().all(|left_out| **left_out != **name),
                Grouping::Streams => *kind == LabelKind::Stream,
            });
            let series = self.table.series(labels.map(|(name, value, _)| (name, value)), held, guard)?;
            let is_rounded = measured.is_some_and(|summary| summary.numbers[0].is_rounded);
            for &(value, count) in samples {
                let sample = (record.position, value);
                match function {
                    RangeFunction::OfEach(_) if is_rounded => {
                        self.table.cell_samples(series, cell, sample, held)?.add_rounded(value, count, held)?;
                    }
                    RangeFunction::OfEach(_) => {
                        for _ in 0..count {
                            guard.spend(WORK_PER_LINE)?;
                            self.table.add_sample(series, cell, sample, held)?;
                        }
                    }
                    _ => self.table.add_repeated(series, cell, value, count, held)?,
                }
            }
        }
        Ok(())
    }
}

impl Accumulator for Counter<'_> {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        if self.needs_entries() { self.add_steps(matches, held, guard) } else { self.add_columns(matches, held, guard) }
    }
}

impl SummaryAccumulator for Counter<'_> {
    fn add_summaries(
        &mut self,
        matches: &Matches<'_>,
        summaries: &[GroupSummary],
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        if self.needs_entries() {
            return self.add_entries(matches, &Vec::from_iter(matches.rows()), summaries, held, guard);
        }
        let times = matches.columns().times()?;
        let columns = load_fields(matches, &self.fields)?;
        for row in matches.rows() {
            let Some(cell) = self.request.windows.cell(times[row]) else { continue };
            let series = self.series_of_row(columns, row, held, guard)?;
            for (bytes, count) in measured_samples(&summaries[row], None) {
                self.table.add_repeated(series, cell, bytes, count, held)?;
            }
        }
        Ok(())
    }
}

impl ParallelAccumulator for Counter<'_> {
    type Output = Table;

    fn finish(self) -> Table {
        self.table
    }
}
