//! The patterns of the matching records: the count of each, its newest record, and its trend over time.
//!
//! Records are counted by the shape of their message (see `text-index`), or by the whole message if it has none. A pattern is
//! one shape, or several that are [`joined`]. A record with neither a body nor a message has no pattern. The counts are the same as those of the pipe `patterns`.
//!
//! One pass counts all patterns by bucket, mostly from summaries ([`counts`]). Then only the newest record of each
//! pattern that is shown is read.

mod counts;
mod joined;
mod tally;

pub use counts::{PatternGrouping, count_patterns};
pub use joined::group_shapes;
pub use joined::{JoinedPattern, has_spaced_variables, join_patterns};
pub use tally::{CountedPattern, PatternCell};

use crate::found_rows::FoundRows;
use crate::histogram::Grid;
use crate::limits::{PATTERN_SHAPES_MAX, PIPES_GRACE, TREND_BUCKETS_AT_ONCE};
use crate::result::ResultMemory;
use crate::scan::{FoundRecord, Scan, Sources, Window};
use crate::work::Work;
use basics::{Reservation, Timestamp};
use filter::{CutShort, QueryError, QueryGuard, Stop};
use model::{Filter, Record, RecordPosition, TimeRange, TimeStep};
use record_store::{RecordColumns, Snapshot, TimeSlots};
use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;
use tally::NewestRecord;
use text_index::PLACEHOLDER;

/// Most patterns beyond those of a result that it still names, and the longest of them. Each is compared with all listed ones.
const UNLISTED_PATTERNS_MAX: usize = 1_000;
const UNLISTED_PATTERN_BYTES_MAX: usize = 256;

/// The parameters of the query.
#[derive(Debug, Clone, PartialEq)]
pub struct PatternsRequest {
    /// What must match.
    pub filter: Filter,
    /// The time range, which the trends cover too.
    pub range: TimeRange,
    /// Most patterns in the result.
    pub count: usize,
    /// The width of the trends' buckets.
    pub bucket: TimeStep,
    /// The present.
    pub now: Timestamp,
}

/// What was found.
#[derive(Debug, Default)]
pub struct PatternsResult {
    /// The patterns, the most frequent ones first.
    pub patterns: Vec<PatternFacts>,
    /// When each bucket of the trends begins: where its step does, empty ones included. Empty when the
    /// trends are missing.
    pub bucket_starts: Vec<Timestamp>,
    /// True when there are more patterns.
    pub has_more: bool,
    /// The texts of the most frequent of those, with [`PLACEHOLDER`]. The search for a listed pattern has to exclude them.
    pub unlisted: Vec<Arc<str>>,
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
    /// Its text, with `<_>` for what varies in it.
    pub pattern: Box<str>,
    /// The most frequent of the shapes that it joins, each with its count; empty if it is one shape.
    pub shapes: Vec<(Box<str>, u64)>,
    /// How many shapes it joins.
    pub shape_count: usize,
    /// Whether one of its variables can hold white space.
    pub has_spaced_variables: bool,
    /// How many records have it.
    pub count: u64,
    /// The message of its newest record; empty when that record could not be read.
    pub example: Box<str>,
    /// That record.
    pub record: Option<Record>,
    /// How many in each bucket.
    pub trend: Vec<u64>,
}

/// Finds the patterns of the records that match.
///
/// A deadline or a memory limit cuts the result short; cancellation ends it with [`QueryError::Cancelled`].
pub fn patterns(
    snapshot: &Snapshot,
    request: &PatternsRequest,
    guard: &QueryGuard,
) -> Result<PatternsResult, QueryError> {
    let grid = Grid::new(request.range, request.bucket)?;
    let bucket_of = |time| grid.index(time);
    let slots = &TimeSlots::from_steps(&[request.bucket]);
    let one_slot = TimeSlots::ONE;
    let by_bucket = PatternGrouping { is_by_service: false, cell_of: &bucket_of, slots, only: None };
    let is_one_pass = grid.count() <= TREND_BUCKETS_AT_ONCE;
    let grouping =
        if is_one_pass { by_bucket } else { PatternGrouping { cell_of: &|_| Some(0), slots: &one_slot, ..by_bucket } };
    let mut scan = Scan::new(snapshot, &request.filter, Window::from_range(request.range), guard)?;
    let (counted, mut progress) = counts::count(&mut scan, snapshot.signal(), grouping, guard)?;
    let mut shown = join_patterns(counted, guard);
    let mut result = PatternsResult {
        has_more: shown.len() > request.count,
        scanned: progress.scanned,
        matched: progress.matched,
        ..PatternsResult::default()
    };
    shown.sort_by_cached_key(|pattern| (Reverse(pattern.all.count()), pattern.all.shape.clone()));
    let unlisted = shown.iter().skip(request.count).map(|pattern| &pattern.all.shape);
    let short = unlisted.filter(|text| text.len() <= UNLISTED_PATTERN_BYTES_MAX);
    result.unlisted = short.take(UNLISTED_PATTERNS_MAX).cloned().collect();
    let unlisted_bytes: usize = result.unlisted.iter().map(|text| text.len()).sum();
    shown.truncate(request.count);
    shown.shrink_to_fit();
    for memory in &mut progress.memory {
        memory.shrink_to((shown.iter().map(pattern_bytes).sum::<usize>() + unlisted_bytes) as u64);
    }
    result.memory.append(&mut progress.memory);
    result.patterns = shown.iter().map(facts).collect();
    // What was counted in time gets its examples.
    let later = progress.stop.map(|_| guard.later(PIPES_GRACE));
    let examples = add_examples(&scan.sources, &shown, &mut result, later.as_ref().unwrap_or(guard));
    let stop = Stop::first([progress.stop, examples.err()]);
    result.cut_short = scan.cut_short(stop)?;
    result.work = scan.sources.work();
    // Half a trend is a wrong one.
    if stop.is_some() {
        return Ok(result);
    }
    if is_one_pass {
        add_trends(&shown, None, &grid, &mut result, guard)?;
        return Ok(result);
    }
    let shapes: Vec<&str> = shown.iter().flat_map(|pattern| &pattern.shapes).map(|(shape, _)| &**shape).collect();
    let only_shown = PatternGrouping { only: Some(&shapes), ..by_bucket };
    let counted = count_patterns(snapshot, &request.filter, request.range, only_shown, guard)?;
    result.cut_short = result.cut_short.into_iter().chain(counted.cut_short).min();
    result.work = result.work.and(counted.work);
    if !matches!(counted.cut_short, Some(CutShort::Deadline | CutShort::Memory)) {
        add_trends(&shown, Some(&counted.outputs), &grid, &mut result, guard)?;
    }
    Ok(result)
}

/// Estimates the memory that a pattern needs in the result.
///
/// The counts of all other patterns are gone. A shape is held twice, the second time with `<_>`.
fn pattern_bytes(pattern: &JoinedPattern) -> usize {
    let JoinedPattern { all, shapes } = pattern;
    let shapes = shapes.iter().map(|(shape, _)| shape.len() * 2 + size_of::<(Box<str>, u64)>() * 2).sum::<usize>();
    size_of::<PatternFacts>() * 2 + all.shape.len() * 4 + size_of_val(all.cells.as_slice()) * 2 + shapes
}

fn facts(JoinedPattern { all, shapes }: &JoinedPattern) -> PatternFacts {
    let listed = shapes.iter().take(if shapes.len() > 1 { PATTERN_SHAPES_MAX } else { 0 });
    PatternFacts {
        pattern: display_shape(&all.shape),
        shapes: listed.map(|(shape, count)| (display_shape(shape), *count)).collect(),
        shape_count: shapes.len(),
        has_spaced_variables: has_spaced_variables(&all.shape, shapes.iter().map(|(shape, _)| &**shape)),
        count: all.count(),
        example: "".into(),
        record: None,
        trend: Vec::new(),
    }
}

/// Writes a shape with `<_>` for each variable.
fn display_shape(shape: &str) -> Box<str> {
    Box::from(shape.replace(PLACEHOLDER, "<_>"))
}

/// Reads the newest record of each pattern, row group by row group.
fn add_examples(
    sources: &Sources,
    shown: &[JoinedPattern],
    output: &mut PatternsResult,
    guard: &QueryGuard,
) -> Result<(), Stop> {
    let found: Vec<FoundRecord> = shown
        .iter()
        .map(|pattern| {
            let NewestRecord { time, sequence, collector, source, row } = pattern.all.newest;
            let position = RecordPosition { time: Timestamp(time), sequence, collector };
            FoundRecord { position, source, row }
        })
        .collect();
    let mut rows = FoundRows::new(sources, &found);
    let mut in_order: Vec<(&FoundRecord, &mut PatternFacts)> = found.iter().zip(&mut output.patterns).collect();
    in_order.sort_unstable_by_key(|(found, _)| found.source);
    let mut memory = ResultMemory::new(guard)?;
    let result = in_order.into_iter().try_for_each(|(found, pattern)| {
        let (batch, row) = rows.open(found, guard)?;
        rows.close_others();
        let columns = RecordColumns::from_batch(&batch);
        memory.expect(&columns, row, guard)?;
        let record = columns.record(row);
        let message = columns.message(row);
        if !sources.is_damaged(found.source, &batch) {
            memory.charge(&record);
            pattern.example = message.into();
            pattern.record = Some(record);
        }
        Ok(())
    });
    output.memory.push(memory.settle());
    result
}

/// Fills the trends of the patterns that are shown from their own cells, or from the counts of shapes by bucket. Does nothing if
/// memory is short.
fn add_trends(
    shown: &[JoinedPattern],
    by_bucket: Option<&[CountedPattern]>,
    grid: &Grid,
    result: &mut PatternsResult,
    guard: &QueryGuard,
) -> Result<(), QueryError> {
    match guard.reserve((shown.len() as u64 + 1).saturating_mul((grid.count() * size_of::<u64>()) as u64)) {
        Ok(memory) => result.memory.push(memory),
        Err(stop) => {
            result.cut_short = result.cut_short.into_iter().chain([stop.cut_short()?]).min();
            return Ok(());
        }
    }
    result.bucket_starts = grid.starts().collect();
    let by_shape: HashMap<&str, &[PatternCell]> =
        by_bucket.into_iter().flatten().map(|counted| (&*counted.shape, counted.cells.as_slice())).collect();
    for (pattern, counted) in result.patterns.iter_mut().zip(shown) {
        pattern.trend = vec![0; grid.count()];
        let of_shapes = counted.shapes.iter().filter_map(|(shape, _)| by_shape.get(&**shape).copied()).flatten();
        let of_pattern = if by_bucket.is_none() { counted.all.cells.as_slice() } else { &[] };
        for cell in of_shapes.chain(of_pattern) {
            if let Some(count) = pattern.trend.get_mut(cell.cell) {
                *count += cell.count;
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
