//! Finds the newest traces that meet a [`TraceFilter`], each with some of its matching spans.
//!
//! Candidates are found by a filter that one span of each such trace must match, and are then checked whole. When too
//! few of them pass, older ones follow.
//!
//! Start at [`spansets`].

use super::ids::newest;
use super::summary::{Summarized, TraceSummary};
use super::{TracesOrder, TracesRequest, of_id, summarize};
use crate::limits::{CANDIDATES_MAX, ENTRY_BYTES, PIPES_GRACE, SPANSETS_MAX};
use crate::search::{SearchRequest, search};
use basics::{Reservation, Timestamp};
use filter::{CutShort, QueryError, QueryGuard};
use model::{Comparison, Field, Filter, Record, RecordField, TimeRange, TraceFilter};
use record_store::Snapshot;
use std::collections::HashSet;

/// The parameters of the query.
#[derive(Debug, Clone, PartialEq)]
pub struct SpansetsRequest {
    /// What a trace must meet.
    pub filter: TraceFilter,
    /// The range that one of its matching spans must overlap.
    pub range: TimeRange,
    /// Most traces.
    pub limit: usize,
    /// Most spans of each.
    pub spans_max: usize,
}

/// What was found.
#[derive(Debug, Default)]
pub struct SpansetsResult {
    /// The traces, newest first, each with its first matching spans.
    pub traces: Vec<(TraceSummary, Vec<Record>)>,
    /// How many spans were tested to find candidates.
    pub scanned: u64,
    /// Why the result is incomplete.
    pub cut_short: Option<CutShort>,
    memory: Vec<Reservation>,
}

/// Finds traces. A deadline or a memory limit cuts the result short.
pub fn spansets(
    snapshot: &Snapshot,
    request: &SpansetsRequest,
    guard: &QueryGuard,
) -> Result<SpansetsResult, QueryError> {
    let (mut sets, mut shown) = (Vec::new(), Vec::new());
    let check = Check::of(&request.filter, &mut sets, &mut shown);
    if sets.len() > SPANSETS_MAX {
        return Err(QueryError::FilterTooLarge);
    }
    let (filter, shown) = (check.needed(&sets).unwrap_or(Filter::All), Filter::Or(shown));
    let mut candidates =
        TracesRequest { filter, range: request.range, order: TracesOrder::Newest, limit: request.limit };
    let (mut result, mut seen, mut before) = (SpansetsResult::default(), HashSet::new(), None);
    loop {
        let mut found = newest(snapshot, &candidates, before, guard)?;
        let is_last = found.chosen.len() < candidates.limit;
        before = found.oldest;
        result.scanned += found.scanned;
        let Ok(memory) = guard.reserve(found.chosen.len() as u64 * ENTRY_BYTES) else {
            return Ok(result.cut(Some(CutShort::Memory)));
        };
        result.memory.push(memory);
        found.chosen.retain(|chosen| seen.insert(chosen.trace_id));
        let all = summarize(snapshot, &mut found, (&shown, &sets), guard)?;
        result = result.cut(found.cut_short);
        let wanted = request.limit - result.traces.len();
        for trace in all.into_iter().filter(|trace| check.passes(trace)).take(wanted) {
            result = result.with(snapshot, trace, request.spans_max, guard)?;
        }
        let is_stopped = matches!(found.cut_short, Some(CutShort::Deadline | CutShort::Memory));
        if is_last || is_stopped || result.traces.len() == request.limit {
            return Ok(result);
        }
        candidates.limit = candidates.limit.saturating_mul(8).min(CANDIDATES_MAX);
    }
}

impl SpansetsResult {
    fn cut(self, reason: Option<CutShort>) -> SpansetsResult {
        SpansetsResult { cut_short: self.cut_short.into_iter().chain(reason).min(), ..self }
    }

    /// Adds a trace, and reads its first matches.
    fn with(
        mut self,
        snapshot: &Snapshot,
        trace: Summarized,
        spans_max: usize,
        guard: &QueryGuard,
    ) -> Result<SpansetsResult, QueryError> {
        let matches = &trace.matches[..trace.matches.len().min(spans_max)];
        let values = matches.iter().map(|span| span.arrival.0.to_string().into()).collect();
        let wanted = Filter::OneOf { field: Field::Record(RecordField::Sequence), values };
        let (start, last) =
            matches.first().zip(matches.last()).map_or((0, -1), |(first, last)| (first.start, last.start));
        let request = SearchRequest {
            filter: Filter::And(vec![of_id(trace.summary.trace_id), wanted]),
            range: TimeRange { start: Timestamp(start), end: Timestamp(last.saturating_add(1)) },
            // Each collector may have a span of this trace with one of the sequences.
            limit: matches.len() * snapshot.collectors().len(),
            before: None,
            after_sequence: None,
        };
        let mut found = search(snapshot, &request, &guard.later(PIPES_GRACE))?;
        self.memory.extend(found.take_memory());
        found.records.reverse();
        found.records.retain_mut(|record| {
            let outline = matches.iter().find(|span| span.is_of(record));
            outline.map(|span| record.span_id = span.id).is_some()
        });
        self.traces.push((trace.summary, found.records));
        Ok(self.cut(found.cut_short))
    }
}

/// A [`TraceFilter`] whose filters on spans are numbered.
enum Check {
    HasSpan(usize),
    Duration(Comparison, i64),
    And(Vec<Check>),
    Or(Vec<Check>),
    Not(Box<Check>),
}

impl Check {
    /// Appends the filters on spans to `sets`, and those whose matches are shown to `shown`.
    fn of(filter: &TraceFilter, sets: &mut Vec<Filter>, shown: &mut Vec<Filter>) -> Check {
        let mut each = |parts: &[TraceFilter]| parts.iter().map(|part| Check::of(part, sets, shown)).collect();
        let set = match filter {
            TraceFilter::And(parts) => return Check::And(each(parts)),
            TraceFilter::Or(parts) => return Check::Or(each(parts)),
            TraceFilter::Not(inner) => return Check::Not(Box::new(Check::of(inner, sets, shown))),
            TraceFilter::Duration(comparison, nanos) => return Check::Duration(*comparison, *nanos),
            TraceFilter::Spans(filter) => {
                shown.push(filter.clone());
                filter.clone()
            }
            TraceFilter::Root(filter) => {
                let has_parent = Filter::Exists(Field::Record(RecordField::ParentSpanId));
                Filter::And(vec![Filter::Not(Box::new(has_parent)), filter.clone()])
            }
        };
        sets.push(set);
        Check::HasSpan(sets.len() - 1)
    }

    /// A filter that some span of each passing trace matches; `None` when that would be every span.
    fn needed(&self, sets: &[Filter]) -> Option<Filter> {
        match self {
            Check::HasSpan(set) => Some(&sets[*set]).filter(|filter| **filter != Filter::All).cloned(),
            Check::And(parts) => parts.iter().find_map(|part| part.needed(sets)),
            Check::Or(parts) => parts.iter().map(|part| part.needed(sets)).collect::<Option<_>>().map(Filter::Or),
            Check::Duration(..) | Check::Not(_) => None,
        }
    }

    fn passes(&self, trace: &Summarized) -> bool {
        match self {
            Check::HasSpan(set) => trace.sets >> set & 1 == 1,
            Check::Duration(comparison, nanos) => {
                let order = trace.summary.end.0.saturating_sub(trace.summary.start.0).cmp(nanos);
                match comparison {
                    Comparison::Less => order.is_lt(),
                    Comparison::LessOrEqual => order.is_le(),
                    Comparison::Greater => order.is_gt(),
                    Comparison::GreaterOrEqual => order.is_ge(),
                }
            }
            Check::And(parts) => parts.iter().all(|part| part.passes(trace)),
            Check::Or(parts) => parts.iter().any(|part| part.passes(trace)),
            Check::Not(inner) => !inner.passes(trace),
        }
    }
}
