//! Reads the traces that may match a query, newest first.
//!
//! Each matching trace has a span that meets a filter of the query. The rarest such filter finds candidates, which are read
//! whole, in batches that grow. So a search that is soon satisfied reads little, and any other reads the range a few times.
//!
//! Only the spans of the result must be in the range. A filter on their relatives or their root is searched [`AROUND`] it.
//!
//! Start at [`each_candidate`].

use super::evaluate::{LeafReader, Leaves, SpanFacts, Trace};
use super::ids::{ChosenTraces, newest};
use super::outline::{Outline, OutlineColumns, repair_ids};
use super::{AROUND, ChosenSpan, TracesOrder, TracesRequest, trace_filter};
use crate::limits::{CANDIDATES_MAX, ENTRY_BYTES, FETCHED_CANDIDATES_MAX, INDEXED_CANDIDATES_MAX, PIPES_GRACE};
use crate::scan::{Accumulator, HeldMemory, Matches, ParallelAccumulator, scan_all};
use basics::{Reservation, Timestamp};
use filter::{CutShort, QueryError, QueryGuard, Stop};
use hashbrown::{HashMap, HashSet};
use model::{BinaryOperator, Field, Filter, RecordField, SpanExpr, Spanset, TimeRange, TraceId};
use record_store::Snapshot;

/// Filters of a query whose rarity is compared.
const FILTERS_COMPARED_MAX: usize = 4;
/// Each batch has this many times the traces of the one before.
const GROWTH: usize = 8;
/// The memory of a span in a list that grows by doubling, and while its trace is evaluated.
const SPAN_BYTES: u64 = 3 * size_of::<(usize, Outline)>() as u64;
/// The memory of an id in a set.
const SEEN_BYTES: u64 = 40;

/// The parameters of a walk over candidates.
pub(super) struct Candidates<'q> {
    pub(super) query: &'q Spanset,
    pub(super) leaves: &'q Leaves<'q>,
    /// The range that a span of the result must overlap. Traces without one may be candidates too.
    pub(super) range: TimeRange,
    /// The size of the first batch.
    pub(super) first_count: usize,
}

/// What a walk took.
#[derive(Debug, Default)]
pub(super) struct WalkResult {
    pub(super) scanned: u64,
    pub(super) cut_short: Option<CutShort>,
}

/// Passes each candidate to `each`, until that returns false. A trace of which some spans could not be read is not passed.
pub(super) fn each_candidate(
    snapshot: &Snapshot,
    candidates: &Candidates<'_>,
    guard: &QueryGuard,
    each: &mut dyn FnMut(ChosenSpan, &Trace<'_>) -> Result<bool, Stop>,
) -> Result<WalkResult, QueryError> {
    let mut walked = WalkResult::default();
    let (mut request, mut found) = rarest(snapshot, candidates, &mut walked, guard)?;
    let mut seen = HashSet::new();
    let mut memory = Vec::new();
    loop {
        let is_last = found.chosen.len() < request.limit;
        found.chosen.retain(|chosen| seen.insert(chosen.trace_id));
        let batch = read(snapshot, &found.chosen, candidates.leaves, guard)?;
        walked.cut_short = [walked.cut_short, found.cut_short, batch.cut_short].into_iter().flatten().min();
        if is_exhausted(batch.cut_short) {
            return Ok(walked);
        }
        let bytes_per_trace =
            batch.memory.iter().map(Reservation::bytes).sum::<u64>() / found.chosen.len().max(1) as u64;
        let passed = batch.pass(&found.chosen, candidates.leaves, each);
        match passed.and_then(|wants_more| Ok((wants_more, guard.reserve(found.chosen.len() as u64 * SEEN_BYTES)?))) {
            Ok((true, more)) if !is_last && !is_exhausted(found.cut_short) => memory.push(more),
            Ok(_) => return Ok(walked),
            Err(stop) => return Ok(WalkResult { cut_short: Some(stop.cut_short()?), ..walked }),
        }
        let fitting =
            usize::try_from(guard.free_bytes() / 3 / (bytes_per_trace + 3 * ENTRY_BYTES)).unwrap_or(usize::MAX);
        let count_max = if snapshot.has_external() { FETCHED_CANDIDATES_MAX } else { CANDIDATES_MAX };
        request.limit = request.limit.saturating_mul(GROWTH).min(fitting).clamp(1, count_max);
        found = newest(snapshot, &request, found.oldest, guard)?;
        walked.scanned += found.scanned;
    }
}

/// Whether the query ran out of time or memory.
fn is_exhausted(reason: Option<CutShort>) -> bool {
    matches!(reason, Some(CutShort::Deadline | CutShort::Memory))
}

/// The filter that is expected to find the fewest candidates, with its first batch.
fn rarest(
    snapshot: &Snapshot,
    candidates: &Candidates<'_>,
    walked: &mut WalkResult,
    guard: &QueryGuard,
) -> Result<(TracesRequest, ChosenTraces), QueryError> {
    let Candidates { query, range, first_count: limit, .. } = *candidates;
    let around = TimeRange { start: range.start.saturating_sub(AROUND), end: range.end.saturating_add(AROUND) };
    let mut filters = needed(query);
    filters.truncate(FILTERS_COMPARED_MAX);
    if !filters.iter().any(|needed| needed.is_of_result) {
        filters.push(RequiredFilter { filter: Filter::All, is_of_result: true });
    }
    let earliest = earliest_time(snapshot);
    let mut best: Option<(f64, TracesRequest, ChosenTraces)> = None;
    for RequiredFilter { filter, is_of_result } in filters {
        let range = if is_of_result { range } else { around };
        let request = TracesRequest { filter, range, order: TracesOrder::Newest, limit };
        let found = newest(snapshot, &request, None, guard)?;
        walked.scanned += found.scanned;
        if found.chosen.len() < limit {
            return Ok((request, found));
        }
        let batches = batches_until(range.start.max(earliest), &found.chosen);
        if best.as_ref().is_none_or(|(fewest, ..)| batches < *fewest) {
            best = Some((batches, request, found));
        }
    }
    let (_, request, found) = best.expect("there was a filter");
    Ok((request, found))
}

/// No span began before this. A database may have spans of any time.
fn earliest_time(snapshot: &Snapshot) -> Timestamp {
    if snapshot.has_external() {
        return Timestamp::MIN;
    }
    let parts = snapshot.parts().iter().map(|part| part.time_range().start);
    parts.chain(snapshot.batches().iter().map(|batch| batch.time_range().start)).min().unwrap_or(Timestamp::MIN)
}

/// Estimates how many batches like this one it takes to get back to `start`.
fn batches_until(start: Timestamp, batch: &[ChosenSpan]) -> f64 {
    let Some(newest) = batch.first() else { return 0.0 };
    let Some(oldest) = batch.last() else { return 0.0 };
    let newest = Timestamp(newest.time);
    newest.since(start).as_secs_f64() / newest.since(Timestamp(oldest.time)).as_secs_f64().max(1e-9)
}

/// A filter that some span of every matching trace meets.
pub(super) struct RequiredFilter {
    pub(super) filter: Filter,
    /// That span is in the result.
    is_of_result: bool,
}

fn needed(query: &Spanset) -> Vec<RequiredFilter> {
    match query {
        Spanset::Select(condition) => needed_for(condition),
        Spanset::Related(_, relation, right) if relation.is_negated => needed(right),
        Spanset::Related(left, relation, right) if !relation.is_union => {
            let relatives = needed(left).into_iter().map(|needed| RequiredFilter { is_of_result: false, ..needed });
            relatives.chain(needed(right)).collect()
        }
        Spanset::And(left, right) | Spanset::Related(left, _, right) => both(needed(left), needed(right)),
        Spanset::Or(left, right) => either(needed(left), needed(right)),
        Spanset::Pipeline(stages) => stages.iter().flat_map(needed).collect(),
        Spanset::By(..) | Spanset::Coalesce | Spanset::Test(_) => Vec::new(),
    }
}

/// Like [`needed`]. Unless the condition is about the root, the span for which it holds meets them all.
pub(super) fn needed_for(condition: &SpanExpr) -> Vec<RequiredFilter> {
    match condition {
        SpanExpr::Matches(Filter::All) => Vec::new(),
        SpanExpr::Matches(filter) => require_of_result(filter.clone()),
        SpanExpr::RootMatches(filter) => {
            let has_parent = Filter::Exists(Field::Record(RecordField::ParentSpanId));
            let filter = Filter::And(vec![Filter::Not(Box::new(has_parent)), filter.clone()]);
            vec![RequiredFilter { filter, is_of_result: false }]
        }
        SpanExpr::Binary(left, BinaryOperator::Or, right) => either(needed_for(left), needed_for(right)),
        SpanExpr::Binary(left, BinaryOperator::And, right) => both(needed_for(left), needed_for(right)),
        // A comparison is false, and a calculation missing, if an attribute in it is missing.
        SpanExpr::Binary(left, _, right) => {
            let operands = [&**left, &**right].into_iter().filter(|side: &&SpanExpr| match side {
                SpanExpr::Binary(_, operator, _) => operator.is_arithmetic(),
                other => matches!(other, SpanExpr::Field(_)),
            });
            let all: Vec<Filter> = operands.flat_map(needed_for).map(|needed| needed.filter).collect();
            if all.is_empty() { Vec::new() } else { require_of_result(Filter::And(all)) }
        }
        SpanExpr::Field(field @ (Field::Attribute(_) | Field::Scoped(..))) => {
            require_of_result(Filter::Exists(field.clone()))
        }
        SpanExpr::Constant(_) | SpanExpr::Field(_) | SpanExpr::RootField(_) | SpanExpr::Not(_) => Vec::new(),
        SpanExpr::TraceDuration | SpanExpr::ChildCount | SpanExpr::Aggregate(..) => Vec::new(),
    }
}

/// Requires the spans of the result to match a filter.
fn require_of_result(filter: Filter) -> Vec<RequiredFilter> {
    vec![RequiredFilter { filter, is_of_result: true }]
}

fn both(mut left: Vec<RequiredFilter>, right: Vec<RequiredFilter>) -> Vec<RequiredFilter> {
    left.extend(right);
    left
}

fn either(left: Vec<RequiredFilter>, right: Vec<RequiredFilter>) -> Vec<RequiredFilter> {
    let (Some(left), Some(right)) = (left.into_iter().next(), right.into_iter().next()) else { return Vec::new() };
    let is_of_result = left.is_of_result && right.is_of_result;
    vec![RequiredFilter { filter: Filter::Or(vec![left.filter, right.filter]), is_of_result }]
}

/// The spans of some traces.
#[derive(Default)]
struct Batch {
    /// Each with the place of its trace.
    spans: Vec<(usize, Outline)>,
    facts: SpanFacts,
    cut_short: Option<CutShort>,
    memory: Vec<Reservation>,
}

fn read(
    snapshot: &Snapshot,
    chosen: &[ChosenSpan],
    leaves: &Leaves<'_>,
    guard: &QueryGuard,
) -> Result<Batch, QueryError> {
    let Some(newest) = chosen.first() else { return Ok(Batch::default()) };
    let Some(oldest) = chosen.last() else { return Ok(Batch::default()) };
    let start = Timestamp(oldest.time).saturating_sub(AROUND);
    let end = Timestamp(newest.time).saturating_add(AROUND);
    let positions: HashMap<[u8; 16], usize> = chosen.iter().map(|span| span.trace_id).zip(0..).collect();
    let filter = filter_for(snapshot, chosen);
    // Traces that were found in time are checked even after the deadline.
    let scan = scan_all(snapshot, &filter, TimeRange { start, end }, &guard.later(PIPES_GRACE), || {
        Ok(Gatherer { positions: &positions, reader: leaves.reader()?, batch: Batch::default() })
    })?;
    let mut all = Batch { cut_short: scan.cut_short, memory: scan.memory, ..Batch::default() };
    for Batch { mut spans, facts, .. } in scan.outputs {
        let before = u32::try_from(all.facts.len()).unwrap_or(u32::MAX);
        for (_, span) in &mut spans {
            span.position += before;
        }
        all.spans.append(&mut spans);
        all.facts.append(facts);
    }
    Ok(all)
}

/// A filter that all spans of these traces match.
fn filter_for(snapshot: &Snapshot, chosen: &[ChosenSpan]) -> Filter {
    if chosen.len() <= INDEXED_CANDIDATES_MAX {
        return Filter::Or(chosen.iter().filter_map(|span| trace_filter(&span.trace_id)).collect());
    }
    if !snapshot.has_external() {
        return Filter::All;
    }
    // A database would otherwise send every span of two days.
    let ids = chosen.iter().filter_map(|span| TraceId::new(span.trace_id));
    Filter::OneOf { field: Field::TraceId, values: ids.map(|id| id.to_string().into()).collect() }
}

impl Batch {
    /// Returns whether `each` wants more.
    fn pass(
        mut self,
        chosen: &[ChosenSpan],
        leaves: &Leaves<'_>,
        each: &mut dyn FnMut(ChosenSpan, &Trace<'_>) -> Result<bool, Stop>,
    ) -> Result<bool, Stop> {
        self.spans.sort_unstable_by_key(|(trace, _)| *trace);
        let mut rest = self.spans.into_iter().peekable();
        let mut spans = Vec::new();
        while let Some(trace) = rest.peek().map(|(trace, _)| *trace) {
            spans.clear();
            spans.extend(std::iter::from_fn(|| rest.next_if(|(of, _)| *of == trace)).map(|(_, span)| span));
            repair_ids(&mut spans);
            if !each(chosen[trace], &Trace::new(&spans, leaves, &self.facts))? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

struct Gatherer<'a> {
    positions: &'a HashMap<[u8; 16], usize>,
    reader: LeafReader<'a>,
    batch: Batch,
}

impl Accumulator for Gatherer<'_> {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let columns = matches.columns();
        let first = matches.slice.rows().start;
        guard.spend(matches.count() * size_of::<[u8; 16]>())?;
        let ids = columns.trace_ids()?;
        let trace_of = |row: usize| self.positions.get(&ids[first + row]).copied();
        let rows = matches.mask.retain(|row| trace_of(row).is_some());
        if rows.is_empty() {
            return Ok(());
        }
        let Some(outlines) = OutlineColumns::read(matches)? else { return Ok(()) };
        held.take(rows.count() as u64 * SPAN_BYTES)?;
        let positions = u32::try_from(self.batch.facts.len()).map_err(|_| Stop::OUT_OF_MEMORY)?..;
        let bytes = self.reader.read(matches, rows, &mut self.batch.facts, guard)?;
        let outline = |(row, position)| Outline { position, ..outlines.outline(first + row) };
        self.batch.spans.extend(rows.rows().filter_map(trace_of).zip(rows.rows().zip(positions).map(outline)));
        held.take(bytes)
    }
}

impl ParallelAccumulator for Gatherer<'_> {
    type Output = Batch;

    fn finish(self) -> Batch {
        self.batch
    }
}
