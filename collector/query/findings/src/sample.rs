//! A sample of whole traces with their log lines, for everything that counts by operation cannot show.
//!
//! A small store is read completely. Of a large one, a few short slices of time are read, closer together towards the end, and
//! then the failed spans of the latest episodes and the traces of some examples.
//!
//! Always true:
//! - rates are taken from slices only, since examples were chosen for being bad;
//! - a span that reaches beyond its slice is not `is_whole`, since its children may be missing.
//!
//! Start at [`Sample::read`]. [`tree`] has the relations between spans.

mod lines;
mod spans;
mod tree;

pub(crate) use lines::{SampledLine, shape_key};
pub(crate) use spans::{Instance, STATUS_KEYS, SampledSpan, StatusCode};

use crate::cache::stable_length;
use crate::cause::Cause;
use crate::context::FindingsContext;
use crate::episodes::{Cell, whole};
use crate::operations::{Example, Operation, TimeSeriesSet, spread};
use crate::sources::FindingsSources;
use basics::{Reservation, TextHash, Timestamp};
use executor::QueryError;
use executor::scanning::trace_id_filter;
use insights::grid::{CELLS, Grid};
use model::{Filter, Signal, SpanKind, TimeRange, TraceId};
use record_store::Snapshot;
use record_store::traffic::{Classes, SpanClass};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

/// Up to this many spans are all read. Two log records count as one span.
const WHOLE_SPANS_MAX: u64 = 200_000;
/// The spans of a slice: half a row group.
const SLICE_SPANS: f64 = 8_000.0;
/// A shorter slice has few whole traces.
const SLICE_MIN: Duration = Duration::from_secs(2);
/// The slices end this many cells before the end.
const SLICE_DISTANCES: [usize; 6] = [0, 1, 3, 10, 30, 90];
/// The other spans and the log lines of a request may still be on their way for this long.
const SETTLE: Duration = Duration::from_secs(15);
/// The spans of an example's trace are looked for this long before and after it, in case clocks differ.
const AROUND_EXAMPLE: Duration = Duration::from_secs(30);
/// The producers of this many messages of an operation are looked for, this far back, when they are not in a slice.
const PRODUCERS_MAX: usize = 12;
const PRODUCER_LOOKBACK: Duration = Duration::from_secs(30 * 60);
/// Consumers whose producers are looked for, unless a watcher looks.
const CONSUMERS_MAX: usize = 4;

/// Which spans a read selects.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    /// All of its time.
    Slice,
    /// All of some traces.
    Traces,
    /// Those that failed.
    Failures,
}

/// Stands for no span.
const NONE: u32 = u32::MAX;

/// Spans and log lines. A span is named by its index in `spans`.
#[derive(Debug, Default)]
pub(crate) struct Sample {
    pub(crate) spans: Vec<SampledSpan>,
    pub(crate) lines: Vec<SampledLine>,
    /// For each [`SampledLine::statement`], the first of its texts in alphabetical order, which is the same on every store.
    pub(crate) statements: HashMap<u64, Box<str>, TextHash>,
    /// The instances that have sent the spans.
    pub(crate) instances: HashMap<u64, Instance>,
    causes: spans::Causes,
    /// The times of which all failed spans were read.
    failures_read: Vec<TimeRange>,
    /// The times that were read completely, ascending.
    pub(crate) slices: Vec<TimeRange>,
    /// All of the examined time was read.
    pub(crate) is_complete: bool,
    /// Requests that ended later may lack spans or lines.
    pub(crate) settled: i64,
    pub(crate) operations: Vec<Operation>,
    numbers: HashMap<Operation, usize>,
    /// The spans of each operation, the earliest first.
    by_operation: Vec<Vec<usize>>,
    classes: Classes,
    /// The operation of each class.
    of_class: Vec<usize>,
    by_key: HashMap<u64, u32, TextHash>,
    tree: tree::Tree,
    memory: Vec<Reservation>,
}

impl Sample {
    /// Reads the slices, with further ones in the cells `wanted`. The sample is empty if they could not all be read.
    pub(crate) fn read(
        context: &mut FindingsContext<'_>,
        sources: FindingsSources<'_>,
        time_series: &TimeSeriesSet,
        log_records: u64,
        wanted: &[usize],
    ) -> Result<Sample, QueryError> {
        let settled = context.guard.now().saturating_sub(SETTLE);
        let is_complete = time_series.spans + log_records / 2 <= WHOLE_SPANS_MAX.min(affordable_spans(context));
        let slices = if is_complete {
            vec![context.window()]
        } else {
            slices(context, time_series, log_records, wanted, settled)
        };
        let mut sample = Sample { is_complete, settled: settled.0, ..Sample::default() };
        if !time_series.all.is_empty() {
            for slice in &slices {
                if !sample.add_spans(context, sources.spans, &Filter::All, *slice, Extent::Slice)? {
                    return Ok(Sample::default());
                }
            }
        }
        // Without some of the lines, the others would seem to be all there is.
        if log_records > 0 && !time_series.all.is_empty() {
            for slice in &slices {
                if !lines::add(&mut sample, context, sources.logs, *slice)? {
                    sample.lines.clear();
                    break;
                }
            }
        }
        sample.slices = slices;
        sample.link();
        sample.add_producers(context, sources.spans)?;
        Ok(sample)
    }

    /// Adds all failed spans of some times.
    pub(crate) fn add_failures(
        &mut self,
        context: &mut FindingsContext<'_>,
        spans: &Snapshot,
        times: &[TimeRange],
    ) -> Result<(), QueryError> {
        if self.is_complete || times.is_empty() {
            return Ok(());
        }
        let Some(failed) = context.parse("status:error", Signal::Spans) else { return Ok(()) };
        for range in times {
            if self.add_spans(context, spans, &failed, *range, Extent::Failures)? {
                self.failures_read.push(*range);
            }
        }
        self.link();
        Ok(())
    }

    /// Whether it has every failed span of a time.
    pub(crate) fn has_all_failures(&self, time: TimeRange) -> bool {
        self.is_complete || self.failures_read.iter().any(|read| read.start <= time.start && time.end <= read.end)
    }

    /// Why a span failed; `None` if it did not.
    pub(crate) fn cause(&self, at: usize) -> Option<&Cause> {
        if !self.class(at).is_error {
            return None;
        }
        Some(self.spans[at].cause.map_or(&Cause::Unknown, |index| &self.causes.list[usize::from(index)]))
    }

    /// The spans of an operation that failed in a range, the earliest first, each with its cause.
    pub(crate) fn failures(
        &self,
        operation: &Operation,
        range: TimeRange,
    ) -> impl Iterator<Item = (usize, &Cause)> + use<'_> {
        self.spans(operation, range).iter().filter_map(|at| Some((*at, self.cause(*at)?)))
    }

    /// The failures of an operation that `is_counted` selects, cell by cell. Where they were not all read, every failure counts.
    pub(crate) fn failure_cells(
        &self,
        context: &FindingsContext<'_>,
        operation: &Operation,
        mut cells: Vec<Cell>,
        is_counted: &dyn Fn(&Cause) -> bool,
    ) -> Vec<Cell> {
        for (at, cause) in self.failures(operation, TimeRange::ALL) {
            if !is_counted(cause)
                && let Some(cell) = context.grid.cell(self.spans[at].start)
                && self.has_all_failures(context.cell_times(cell..cell + 1))
            {
                cells[cell].bad = cells[cell].bad.saturating_sub(1);
            }
        }
        cells
    }

    /// Adds the traces of examples.
    ///
    /// Each is looked for only around its own time: the filters of ids err now and then, so that a search for many ids in
    /// all the time would read a share of all spans.
    pub(crate) fn add_examples(
        &mut self,
        context: &mut FindingsContext<'_>,
        spans: &Snapshot,
        examples: &[Example],
    ) -> Result<(), QueryError> {
        let mut by_times: BTreeMap<(Timestamp, Timestamp), Vec<Filter>> = BTreeMap::new();
        for example in examples {
            // Rounded, so that the examples of one cell share a search.
            let took = Duration::from_nanos(example.nanos.unsigned_abs());
            let margin =
                AROUND_EXAMPLE * u32::try_from(1 + took.as_secs() / AROUND_EXAMPLE.as_secs() * 4).unwrap_or(u32::MAX);
            let start = context.grid.time(example.cell).saturating_sub(margin);
            let end = context.grid.time(example.cell + 1).saturating_add(margin);
            by_times.entry((start, end)).or_default().extend(TraceId::new(example.trace).map(trace_id_filter));
        }
        for ((start, end), of_any) in by_times {
            self.add_spans(context, spans, &Filter::Or(of_any), TimeRange { start, end }, Extent::Traces)?;
        }
        if !examples.is_empty() {
            self.link();
        }
        Ok(())
    }

    /// Messages that wait long were sent before their slice. Looks up the producers of consumers that have lost them lately.
    fn add_producers(&mut self, context: &mut FindingsContext<'_>, spans: &Snapshot) -> Result<(), QueryError> {
        let Some(recent) = self.slices.iter().nth_back(1).map(|slice| slice.start) else { return Ok(()) };
        let consumers = (0..self.operations.len()).filter(|index| self.operations[*index].kind == SpanKind::Consumer);
        let orphans = consumers
            .filter_map(|operation| {
                let all = self.by_operation[operation].iter().copied();
                let (late, early): (Vec<usize>, Vec<usize>) = all.partition(|at| self.spans[*at].start >= recent.0);
                let orphans: Vec<usize> = late.iter().copied().filter(|at| self.producer(*at).is_none()).collect();
                // A consumer whose earlier messages had no producer either is probably not linked to one, and is not worth
                // a search.
                let were_paired = early.iter().any(|at| self.producer(*at).is_some());
                (were_paired && orphans.len() * 2 > late.len()).then(|| spread(orphans, PRODUCERS_MAX))
            })
            .take(context.followed_max(CONSUMERS_MAX))
            .flatten();
        let of_any: Vec<Filter> =
            orphans.filter_map(|at| TraceId::new(self.spans[at].trace_id)).map(trace_id_filter).collect();
        if !of_any.is_empty() {
            let range = TimeRange { start: recent.saturating_sub(PRODUCER_LOOKBACK), ..context.window() };
            self.add_spans(context, spans, &Filter::Or(of_any), range, Extent::Traces)?;
            self.link();
        }
        Ok(())
    }

    /// Adds the spans that a filter selects. False if they could not all be read.
    fn add_spans(
        &mut self,
        context: &mut FindingsContext<'_>,
        snapshot: &Snapshot,
        filter: &Filter,
        range: TimeRange,
        extent: Extent,
    ) -> Result<bool, QueryError> {
        let name = format!("{filter:?}");
        let mut pieces = Vec::new();
        for piece in context.pieces(snapshot, range) {
            let Some(readers) = context.cached(&piece, &name, |context| spans::read(context, &piece, filter))? else {
                return Ok(false);
            };
            let bytes = readers.iter().map(|read| read.held).sum();
            let Some(memory) = context.reserve(bytes)? else { return Ok(false) };
            self.memory.push(memory);
            pieces.push(readers);
        }
        self.by_key.reserve(pieces.iter().flat_map(|readers| readers.iter()).map(|read| read.spans.len()).sum());
        for read in pieces.iter().flat_map(|readers| readers.iter()) {
            let classes = self.classes.absorb(&read.classifier.classes);
            let causes: Vec<Option<u16>> =
                read.causes.list.iter().cloned().map(|cause| self.causes.index(cause)).collect();
            self.instances.extend(read.instances.clone());
            for mut span in read.spans.iter().copied() {
                span.class = classes[span.class as usize];
                span.cause = span.cause.and_then(|number| causes[usize::from(number)]);
                span.is_in_slice = extent == Extent::Slice;
                span.is_whole = match extent {
                    Extent::Slice => span.end() <= range.end.0 || self.is_complete,
                    Extent::Traces => true,
                    Extent::Failures => false,
                };
                let next = u32::try_from(self.spans.len()).expect("the sample is limited");
                // An example's trace may repeat spans of a slice. The first copy is kept, so it still counts for rates,
                // and becomes whole.
                match span.key.map_or(next, |key| *self.by_key.entry(key).or_insert(next)) {
                    known if known < next => self.spans[known as usize].is_whole |= span.is_whole,
                    _ => self.spans.push(span),
                }
            }
        }
        let classes = (0..).take(self.classes.len()).skip(self.of_class.len());
        let operations = Vec::from_iter(classes.map(|class| Operation::new(&self.classes[class], &context.names)));
        // Their numbers break ties, so they must not depend on the order in which a store delivers spans.
        for operation in BTreeSet::from_iter(&operations) {
            if !self.numbers.contains_key(operation) {
                self.numbers.insert(operation.clone(), self.operations.len());
                self.operations.push(operation.clone());
            }
        }
        self.of_class.extend(operations.iter().map(|operation| self.numbers[operation]));
        Ok(true)
    }

    /// The class of a span.
    pub(crate) fn class(&self, at: usize) -> &SpanClass {
        &self.classes[self.spans[at].class]
    }

    /// The index of a span's operation in `operations`.
    pub(crate) fn number(&self, at: usize) -> usize {
        self.of_class[self.spans[at].class as usize]
    }

    /// The operation of a span.
    pub(crate) fn operation(&self, at: usize) -> &Operation {
        &self.operations[self.number(at)]
    }

    /// The spans of an operation that began in a range, the earliest first.
    pub(crate) fn spans(&self, operation: &Operation, range: TimeRange) -> &[usize] {
        let all = self.numbers.get(operation).map_or(&[][..], |number| &self.by_operation[*number]);
        let from = all.partition_point(|at| self.spans[*at].start < range.start.0);
        let until = all.partition_point(|at| self.spans[*at].start < range.end.0);
        &all[from..until.max(from)]
    }

    /// The span with a key.
    pub(crate) fn span_with(&self, key: u64) -> Option<usize> {
        self.by_key.get(&key).map(|at| *at as usize)
    }

    /// The first cell in which something may have begun that the sample first shows in `cell`.
    pub(crate) fn unseen_from(&self, context: &FindingsContext<'_>, cell: usize) -> usize {
        if self.is_complete {
            return cell;
        }
        let before = self.slices.iter().rev().find(|slice| slice.end <= context.grid.time(cell));
        before.and_then(|slice| context.grid.cell(slice.end.0)).unwrap_or(cell)
    }
}

/// How many spans one read may add: it takes at most a quarter of the free query memory.
pub(crate) fn affordable_spans(context: &FindingsContext<'_>) -> u64 {
    context.guard.free_bytes() / (4 * spans::SPAN_BYTES)
}

/// Chooses the cell that is about `distance` before the last of `busy`. A distant one stays the same for several cells, so that its
/// slice is found in the cache.
fn cell_near(grid: Grid, busy: &[usize], distance: usize) -> Option<&usize> {
    let later = &busy[busy.len().saturating_sub(distance + 1)..];
    // The number with the most trailing zeros stays the choice for as long as possible.
    let near = later.iter().take((distance / 3).min(busy.len() / 12).max(1));
    near.max_by_key(|cell| (grid.time(**cell).0 / grid.width()).trailing_zeros())
}

/// Each slice is at the end of its cell, and is as long as [`SLICE_SPANS`] take there.
fn slices(
    context: &FindingsContext<'_>,
    time_series: &TimeSeriesSet,
    log_records: u64,
    wanted: &[usize],
    settled: Timestamp,
) -> Vec<TimeRange> {
    let mut counts = [0u64; CELLS];
    for (cell, _, stored) in time_series.all.values().flat_map(|series| series.counts()) {
        counts[cell] += stored;
    }
    let grid = context.grid;
    let end = context.grid.end().min(settled);
    // Distances count only cells with spans, so that no slice is wasted on a gap in the data.
    let busy: Vec<usize> = (0..CELLS).filter(|cell| counts[*cell] > 0 && grid.time(*cell) < end).collect();
    let per_span = 1.0 + log_records as f64 / 2.0 / time_series.spans.max(1) as f64;
    let spaced = SLICE_DISTANCES.iter().filter_map(|distance| cell_near(grid, &busy, *distance));
    let mut slices: Vec<TimeRange> = spaced
        .chain(wanted)
        .map(|cell| {
            // The last cell is not full yet.
            let usual = counts[*cell].max(counts[cell.saturating_sub(1)]) as f64 * per_span;
            let length = Duration::from_nanos(whole(grid.width() as f64 * SLICE_SPANS / usual.max(1.0)));
            let length = stable_length(length).max(SLICE_MIN);
            let end = grid.time(cell + 1).min(end);
            TimeRange { start: end.saturating_sub(length), end }.intersect(context.window())
        })
        .filter(|slice| !slice.is_empty())
        .collect();
    slices.sort_by_key(|slice| slice.start);
    slices.dedup_by(|next, known| {
        let is_one = next.start <= known.end;
        known.end = if is_one { known.end.max(next.end) } else { known.end };
        is_one
    });
    slices
}
