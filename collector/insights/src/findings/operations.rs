//! The course of each operation over time: its count, failures and durations, and example traces.
//!
//! An operation is a service, a kind of span and a name.

use super::episodes::{CELLS, Cell, Grid};
use model::{SpanKind, SpanStatus};
use query::QueryGuard;
use query::engine::{Accumulator, ENTRY_BYTES, Held, Matches, ParallelAccumulator, Stop, UNNAMED_SERVICE};
use signals::RecordColumns;
use std::collections::{BTreeMap, HashMap};

/// An operation.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Operation {
    pub(super) service: Box<str>,
    pub(super) kind: SpanKind,
    /// Empty for all of those beyond [`OPERATIONS_MAX`].
    pub(super) name: Box<str>,
}

/// Most operations that one worker tells apart. Names that contain an id are countless; the work is then attributed to
/// the service.
const OPERATIONS_MAX: usize = 4_096;
/// A span is slow if it takes this many times as long as nearly all spans do in calm times,
const TIMES_SLOWER: i64 = 3;
/// and this much longer: a delay that users cannot feel is not a fault.
const SLOWER_NANOS: i64 = 50_000_000;
/// A cell with fewer spans has no usable quantile.
const SPANS_FOR_QUANTILE: u64 = 3;

/// The course of an operation.
#[derive(Debug, Default)]
pub(super) struct Course {
    cells: BTreeMap<usize, Spans>,
}

/// The spans of one cell.
#[derive(Debug, Clone, Default)]
struct Spans {
    all: u64,
    failed: u64,
    /// How often which duration was seen, by [`step_of`].
    durations: BTreeMap<u8, u64>,
    /// The trace of a span that failed, and of the slowest.
    failed_in: Option<[u8; 16]>,
    slowest: Option<(i64, [u8; 16])>,
}

/// The memory of a cell, and of each duration in it.
const SPANS_BYTES: u64 = 256;
const STEP_BYTES: u64 = 32;

impl Course {
    pub(super) fn absorb(&mut self, other: Course) {
        for (cell, spans) in other.cells {
            let own = self.cells.entry(cell).or_default();
            own.all += spans.all;
            own.failed += spans.failed;
            spans.durations.iter().for_each(|(step, count)| *own.durations.entry(*step).or_default() += count);
            own.failed_in = own.failed_in.or(spans.failed_in);
            own.slowest = own.slowest.max(spans.slowest);
        }
    }

    /// How many failed.
    pub(super) fn failures(&self) -> Vec<Cell> {
        self.series(|spans| spans.failed)
    }

    /// How many were slower than `nanos`.
    pub(super) fn slower_than(&self, nanos: i64) -> Vec<Cell> {
        let first = step_of(nanos);
        self.series(|spans| spans.durations.range(first..).map(|(_, count)| count).sum())
    }

    fn series(&self, bad: impl Fn(&Spans) -> u64) -> Vec<Cell> {
        let cell = |cell| self.cells.get(&cell).map_or_else(Cell::default, |of| Cell { all: of.all, bad: bad(of) });
        (0..CELLS).map(cell).collect()
    }

    /// The duration from which a span is slow. It is based on the calmest quarter of the time, so that an episode does
    /// not count itself as usual. What was usual once stays so, or a lasting episode would become the norm. `None` if
    /// there is too little data.
    pub(super) fn slow_nanos(&self) -> Option<i64> {
        let mut so_far: Vec<u8> = Vec::new();
        let calmest = |step: u8| {
            so_far.insert(so_far.partition_point(|other| *other < step), step);
            so_far[so_far.len() / 4]
        };
        let usual = nanos_of(self.cells.values().filter_map(Spans::nearly_all).map(calmest).min()?);
        let slow = usual.saturating_mul(TIMES_SLOWER).max(usual.saturating_add(SLOWER_NANOS));
        Some(rounded_up(slow))
    }

    /// Traces of failed, or of the slowest, spans in some cells, spread over them.
    pub(super) fn examples(&self, cells: std::ops::Range<usize>, of_failed: bool, most: usize) -> Vec<[u8; 16]> {
        let of_cell = |spans: &Spans| if of_failed { spans.failed_in } else { spans.slowest.map(|(_, trace)| trace) };
        let all: Vec<[u8; 16]> = self.cells.range(cells).filter_map(|(_, spans)| of_cell(spans)).collect();
        let step = all.len().div_ceil(most).max(1);
        all.into_iter().step_by(step).collect()
    }
}

impl Spans {
    /// The step of the 95th percentile.
    fn nearly_all(&self) -> Option<u8> {
        let wanted = (self.all * 95).div_ceil(100);
        let mut seen = 0;
        let reached = self.durations.iter().find(|(_, count)| {
            seen += **count;
            seen >= wanted
        });
        reached.map(|(step, _)| *step).filter(|_| self.all >= SPANS_FOR_QUANTILE)
    }
}

/// Durations in steps, four per doubling.
fn step_of(nanos: i64) -> u8 {
    let nanos = u64::try_from(nanos).unwrap_or(0).max(4);
    let doubles = u64::BITS - 1 - nanos.leading_zeros();
    let quarter = (nanos >> (doubles - 2)) & 3;
    u8::try_from(u64::from(doubles) * 4 + quarter).expect("64 bits have 256 quarters")
}

/// Where a step begins.
fn nanos_of(step: u8) -> i64 {
    let (doubles, quarter) = (u32::from(step) / 4, u64::from(step) % 4);
    let nanos = (4 + quarter).checked_shl(doubles.saturating_sub(2)).unwrap_or(u64::MAX);
    i64::try_from(nanos).unwrap_or(i64::MAX)
}

/// Rounds up to two significant digits, as a person would write it.
fn rounded_up(nanos: i64) -> i64 {
    let figures = nanos.checked_ilog10().unwrap_or(0).saturating_sub(1);
    let step = 10i64.pow(figures);
    nanos.saturating_add(step - 1) / step * step
}

/// What one worker has seen.
pub(super) struct Operations {
    grid: Grid,
    places: HashMap<Operation, usize>,
    courses: Vec<Course>,
}

impl Operations {
    pub(super) fn new(grid: Grid) -> Operations {
        Operations { grid, places: HashMap::new(), courses: Vec::new() }
    }

    fn place_of(&mut self, mut operation: Operation, held: &mut Held<'_>) -> Result<usize, Stop> {
        if self.places.len() >= OPERATIONS_MAX && !self.places.contains_key(&operation) {
            operation.name = "".into();
        }
        if let Some(place) = self.places.get(&operation) {
            return Ok(*place);
        }
        held.take(2 * ENTRY_BYTES + (operation.service.len() + operation.name.len()) as u64)?;
        self.places.insert(operation, self.courses.len());
        self.courses.push(Course::default());
        Ok(self.courses.len() - 1)
    }
}

impl ParallelAccumulator for Operations {
    type Output = Vec<(Operation, Course)>;

    fn finish(mut self) -> Self::Output {
        let courses = &mut self.courses;
        self.places.into_iter().map(|(operation, place)| (operation, std::mem::take(&mut courses[place]))).collect()
    }
}

impl Accumulator for Operations {
    fn touch(&self, columns: RecordColumns<'_>) {
        let batch = columns.batch();
        batch.times();
        batch.stream_indexes();
        columns.body();
        columns.trace_ids();
        if let Some(spans) = columns.spans() {
            spans.durations();
            spans.kinds();
            spans.statuses();
        }
    }

    fn add(&mut self, matches: &Matches<'_>, held: &mut Held<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let columns = matches.columns();
        let Some(spans) = columns.spans() else { return Ok(()) };
        let batch = columns.batch();
        let (times, durations, streams) = (batch.times(), spans.durations(), batch.stream_indexes());
        guard.spend(matches.count() * 32)?;
        // A slice has few operations, and each is looked up once by its whole name.
        let mut known: HashMap<(u32, u8, &str), usize> = HashMap::new();
        for row in matches.rows() {
            let Some(cell) = self.grid.cell_of(times[row]) else { continue };
            let (stream, kind, name) = (streams[row], spans.kinds()[row], columns.body().value(row));
            let place = match known.get(&(stream, kind, name)) {
                Some(place) => *place,
                None => {
                    let service = batch.streams()[stream as usize].service().unwrap_or(UNNAMED_SERVICE);
                    let operation = Operation { service: service.into(), kind: spans.kind(row), name: name.into() };
                    let place = self.place_of(operation, held)?;
                    known.insert((stream, kind, name), place);
                    place
                }
            };
            let cells = &mut self.courses[place].cells;
            if !cells.contains_key(&cell) {
                held.take(SPANS_BYTES)?;
            }
            let of_cell = cells.entry(cell).or_default();
            let trace_id: [u8; 16] = columns.trace_ids().value(row).try_into().expect("the column is that wide");
            of_cell.all += 1;
            if spans.status(row) == SpanStatus::Error {
                of_cell.failed += 1;
                of_cell.failed_in = Some(trace_id);
            }
            of_cell.slowest = of_cell.slowest.max(Some((durations[row], trace_id)));
            let step = step_of(durations[row]);
            if !of_cell.durations.contains_key(&step) {
                held.take(STEP_BYTES)?;
            }
            *of_cell.durations.entry(step).or_default() += 1;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
