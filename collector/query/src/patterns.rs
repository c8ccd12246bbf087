//! The patterns of the matching records: the count of each, its newest record, and its trend over time.
//!
//! The pipe `patterns` counts; then the records are read a second time for the patterns that are shown. Two bodies have
//! the same pattern exactly when the pipe says so, because the shape of the pipe's example is what is looked up.
//!
//! Within a part, shapes have numbers: one body is split for each number, and the other bodies are not read.

use crate::answer::AnswerMemory;
use crate::histogram::Grid;
use crate::limits::ENTRY_BYTES;
use crate::newest::FoundRecord;
use crate::pipeline::{Cell, PipelineRequest, PipelineRows, pipeline};
use crate::scan::{Accumulator, Held, Matches, ParallelAccumulator, Scan, Sources, Window};
use crate::work::Work;
use arrow_array::Array;
use basics::{Reservation, Timestamp};
use evaluate::{CutShort, QueryError, QueryGuard, Stop};
use model::{Filter, Pipe, Record, TimeRange, TimeStep, Value, ValueKind};
use signals::{RecordColumns, Snapshot};
use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use text_index::Splitter;

/// What is asked.
#[derive(Debug, Clone, PartialEq)]
pub struct PatternsRequest {
    /// What must match.
    pub filter: Filter,
    /// The time range, which the trends cover too.
    pub range: TimeRange,
    /// Most patterns in the answer.
    pub count: usize,
    /// The width of the trends' buckets.
    pub bucket: TimeStep,
    /// The present.
    pub now: Timestamp,
}

/// What was found.
#[derive(Debug, Default)]
pub struct PatternsAnswer {
    /// The patterns, the most frequent ones first.
    pub patterns: Vec<PatternFacts>,
    /// When each bucket of the trends begins: where its step does, empty ones included. Empty when the
    /// trends are missing.
    pub bucket_starts: Vec<Timestamp>,
    /// True when there are more patterns.
    pub has_more: bool,
    /// How many records were put to the filter.
    pub scanned: u64,
    /// How many of these match, including those without a body.
    pub matched: u64,
    /// Why only some of the records were counted. Trends and example records may then be missing.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
    /// Held as long as the patterns are.
    memory: Vec<Reservation>,
}

/// One pattern.
#[derive(Debug)]
pub struct PatternFacts {
    /// The shape, with `<_>` for what varies in it.
    pub pattern: Box<str>,
    /// How many records have it.
    pub count: u64,
    /// The newest body of it.
    pub example: Box<str>,
    /// The record of that body.
    pub record: Option<Record>,
    /// How many in each bucket.
    pub trend: Vec<u64>,
}

/// Finds the patterns of the records that match.
///
/// A deadline or a memory ceiling cuts the answer short; cancellation ends it with [`QueryError::Cancelled`].
pub fn patterns(
    snapshot: &Snapshot,
    request: &PatternsRequest,
    guard: &QueryGuard,
) -> Result<PatternsAnswer, QueryError> {
    let grid = Grid::new(request.range, request.bucket)?;
    let counted = PipelineRequest {
        filter: request.filter.clone(),
        pipes: vec![Pipe::Patterns { count: Some(u32::try_from(request.count).unwrap_or(u32::MAX).saturating_add(1)) }],
        range: request.range,
        rows_max: request.count,
        now: request.now,
    };
    let counted = pipeline(snapshot, &counted, guard)?;
    let mut answer = PatternsAnswer {
        has_more: counted.has_more,
        scanned: counted.scanned,
        matched: counted.matched,
        cut_short: counted.cut_short,
        work: counted.work,
        ..PatternsAnswer::default()
    };
    answer.memory.extend(counted.memory);
    if let PipelineRows::Table { rows, .. } = counted.rows {
        answer.patterns = rows.into_iter().filter_map(facts).collect();
    }
    if matches!(counted.cut_short, Some(CutShort::Deadline | CutShort::Memory)) {
        return Ok(answer);
    }
    let scan = Scan::new(snapshot, &request.filter, Window::of(request.range))?;
    let shapes = Shapes::new(&answer.patterns);
    let (outputs, progress) = scan.in_any_order(guard, || Ok(Trends::new(&shapes, &grid, answer.patterns.len())))?;
    let stop = progress.result().and_then(|()| add_trends(&scan.sources, &outputs, &grid, &mut answer, guard)).err();
    answer.cut_short = answer.cut_short.into_iter().chain(scan.cut_short(stop)?).min();
    if stop.is_some() {
        // Half a trend is a wrong one.
        answer.bucket_starts = Vec::new();
        answer.patterns.iter_mut().for_each(|pattern| pattern.trend = Vec::new());
    }
    answer.work = answer.work.and(scan.sources.work());
    Ok(answer)
}

/// A row of the pipe's table.
fn facts(row: Vec<Cell>) -> Option<PatternFacts> {
    let mut cells = row.into_iter();
    match (cells.next()?, cells.next()?, cells.next()?) {
        (Cell::Value(Value::Str(pattern)), Cell::Value(Value::Int(count)), Cell::Value(Value::Str(example))) => {
            let count = u64::try_from(count).unwrap_or_default();
            Some(PatternFacts { pattern, count, example, record: None, trend: Vec::new() })
        }
        _ => None,
    }
}

/// Merges the trends of the workers, and reads the newest record of each pattern.
fn add_trends(
    sources: &Sources,
    outputs: &[Vec<Trend>],
    grid: &Grid,
    answer: &mut PatternsAnswer,
    guard: &QueryGuard,
) -> Result<(), Stop> {
    let mut held = Held::new(sources, guard)?;
    held.take((answer.patterns.len() as u64 + 1).saturating_mul(grid.count() as u64 * size_of::<u64>() as u64))?;
    answer.bucket_starts = grid.starts().collect();
    let mut memory = AnswerMemory::new(guard)?;
    for (place, pattern) in answer.patterns.iter_mut().enumerate() {
        pattern.trend = vec![0; grid.count()];
        let mut newest = None;
        for trend in outputs.iter().map(|trends| &trends[place]) {
            pattern.trend.iter_mut().zip(&trend.counts).for_each(|(sum, count)| *sum += count);
            newest = newest.max(trend.newest);
        }
        let Some(found) = newest else { continue };
        let batch = sources.batch(found.source, guard)?;
        let columns = RecordColumns::of(&batch);
        memory.expect(&columns, found.row, guard)?;
        let record = columns.record(found.row);
        if !sources.is_damaged(found.source, &batch) {
            memory.charge(&record);
            pattern.record = Some(record);
        }
    }
    answer.memory.push(memory.settle());
    answer.memory.push(held.settle());
    Ok(())
}

/// Maps a part and a shape number to the index of its pattern; `None` for one that is not shown.
type PlacesByNumber = HashMap<(usize, u32), Option<usize>>;

/// Maps bodies to patterns, for all workers.
struct Shapes {
    /// The patterns that are shown, by shape.
    shown: HashMap<Box<str>, usize>,
    /// Shared, so that a worker reads no bodies for a number that another one has resolved.
    by_number: Mutex<PlacesByNumber>,
}

impl Shapes {
    fn new(patterns: &[PatternFacts]) -> Shapes {
        let mut splitter = Splitter::new();
        let mut shown = HashMap::new();
        for (place, pattern) in patterns.iter().enumerate() {
            shown.insert(shape_of(&mut splitter, &pattern.example).into(), place);
        }
        Shapes { shown, by_number: Mutex::default() }
    }

    fn by_number(&self) -> MutexGuard<'_, PlacesByNumber> {
        self.by_number.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// One worker's records of one pattern.
#[derive(Clone, Default)]
struct Trend {
    /// By bucket; empty until the first record.
    counts: Vec<u64>,
    newest: Option<FoundRecord>,
}

/// One worker's trends of the patterns that are shown.
struct Trends<'a> {
    shapes: &'a Shapes,
    grid: &'a Grid,
    splitter: Splitter,
    /// The entries of [`Shapes::by_number`] that this worker has used; they need no lock.
    by_number: PlacesByNumber,
    by_place: Vec<Trend>,
}

impl<'a> Trends<'a> {
    fn new(shapes: &'a Shapes, grid: &'a Grid, pattern_count: usize) -> Trends<'a> {
        let by_place = vec![Trend::default(); pattern_count];
        Trends { shapes, grid, splitter: Splitter::new(), by_number: HashMap::new(), by_place }
    }

    /// The index of a record's pattern, if it is shown. `number` identifies its shape, if it has one.
    fn place_of(
        &mut self,
        matches: &Matches<'_>,
        row: usize,
        number: Option<(usize, u32)>,
        held: &mut Held<'_>,
        guard: &QueryGuard,
    ) -> Result<Option<usize>, Stop> {
        if let Some(place) = number.and_then(|number| self.by_number.get(&number)) {
            return Ok(*place);
        }
        let known = number.and_then(|number| self.shapes.by_number().get(&number).copied());
        let place = match known {
            Some(place) => place,
            None if matches.columns().body_kind(row) == ValueKind::Empty => return Ok(None),
            None => {
                let text = matches.columns().body().value(row);
                guard.spend(text.len())?;
                self.shapes.shown.get(shape_of(&mut self.splitter, text)).copied()
            }
        };
        if let Some(number) = number
            && !matches.is_damaged()
        {
            held.take(2 * ENTRY_BYTES)?;
            self.by_number.insert(number, place);
            self.shapes.by_number().insert(number, place);
        }
        Ok(place)
    }
}

impl ParallelAccumulator for Trends<'_> {
    type Output = Vec<Trend>;

    fn finish(self) -> Vec<Trend> {
        self.by_place
    }
}

impl Accumulator for Trends<'_> {
    fn touch(&self, columns: RecordColumns<'_>) {
        columns.batch().shapes();
    }

    fn add(&mut self, matches: &Matches<'_>, held: &mut Held<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let batch = matches.columns().batch();
        let numbers = batch.group().zip(batch.shapes());
        let mut placed = Vec::new();
        for row in matches.rows() {
            guard.spend(1)?;
            let numbered = numbers.filter(|(_, shapes)| shapes.is_valid(row));
            let number = numbered.map(|(group, shapes)| (group.part_key(), shapes.value(row)));
            placed.extend(self.place_of(matches, row, number, held, guard)?.map(|place| (matches.found(row), place)));
        }
        if matches.is_damaged() {
            return Ok(());
        }
        for (found, place) in placed {
            let trend = &mut self.by_place[place];
            if trend.newest.is_none() {
                held.take((self.grid.count() * size_of::<u64>()) as u64)?;
                trend.counts = vec![0; self.grid.count()];
            }
            if let Some(count) =
                self.grid.index_of(found.position.time.0).and_then(|bucket| trend.counts.get_mut(bucket))
            {
                *count += 1;
            }
            trend.newest = trend.newest.max(Some(found));
        }
        Ok(())
    }
}

/// The shape of a body, or the whole body if it has none, as in the pipe.
fn shape_of<'a>(splitter: &'a mut Splitter, text: &'a str) -> &'a str {
    match splitter.split(text) {
        Some(split) => split.shape,
        None => text,
    }
}

#[cfg(test)]
mod tests;
