//! Finds the newest traces that match a [`Spanset`] query, each with some of its matching spans.
//!
//! Start at [`spansets`].

use super::candidates::{Candidates, each_candidate};
use super::evaluate::{Leaves, Set, Trace};
use super::ids::ChosenTraces;
use super::outline::Outline;
use super::summary::TraceSummary;
use super::{summarize, trace_id_filter};
use crate::limits::{ENTRY_BYTES, PIPES_GRACE, SPANSET_SPANS_MAX};
use crate::search::{SearchRequest, search};
use basics::{Reservation, Timestamp};
use filter::{CutShort, QueryError, QueryGuard};
use model::{Field, Filter, Record, RecordField, Spanset, TimeRange, Value};
use record_store::Snapshot;

/// The parameters of the query.
#[derive(Debug, Clone, PartialEq)]
pub struct SpansetsRequest {
    /// What a trace must meet.
    pub query: Spanset,
    /// The range that one of its matching spans must overlap.
    pub range: TimeRange,
    /// Most traces.
    pub limit: usize,
    /// Most spans of each span set.
    pub spans_max: usize,
}

/// What was found.
#[derive(Debug, Default)]
pub struct SpansetsResult {
    /// The traces, newest first, each with its first span sets.
    pub traces: Vec<(TraceSummary, Vec<MatchedSet>)>,
    /// A trace has more span sets than are listed.
    pub has_more_sets: bool,
    /// How many spans were tested to find candidates.
    pub scanned: u64,
    /// Why the result is incomplete.
    pub cut_short: Option<CutShort>,
    memory: Vec<Reservation>,
}

/// A span set that a query has left.
#[derive(Debug)]
pub struct MatchedSet<Span = Record> {
    /// Its first spans.
    pub spans: Vec<Span>,
    /// The number of all its spans.
    pub matched: u64,
    /// The values of `by` and of aggregates, under their texts in the query.
    pub attributes: Vec<(Box<str>, Value)>,
}

/// Finds traces. A deadline or a memory limit cuts the result short.
pub fn spansets(
    snapshot: &Snapshot,
    request: &SpansetsRequest,
    guard: &QueryGuard,
) -> Result<SpansetsResult, QueryError> {
    let SpansetsRequest { query, range, limit, spans_max } = request;
    let leaves = Leaves::new(query, std::iter::empty())?;
    let candidates = Candidates { query, leaves: &leaves, range: *range, first_count: *limit };
    let mut chosen = Vec::new();
    let mut outlines = Vec::new();
    let mut result = SpansetsResult::default();
    let late_guard = guard.later(PIPES_GRACE);
    let walked = each_candidate(snapshot, &candidates, guard, &mut |candidate, trace| {
        let sets = trace.sets(query, &late_guard)?;
        let overlaps = |span: &Outline| span.start < range.end.0 && span.end() >= range.start.0;
        if !sets.iter().flat_map(|set| &set.spans).any(|span| overlaps(&trace.spans[*span])) {
            return Ok(true);
        }
        result.has_more_sets |= sets.len() > SPANSET_SPANS_MAX;
        let sets = shown(sets, trace, *spans_max);
        result.memory.push(late_guard.reserve(sets.iter().map(set_bytes).sum())?);
        chosen.push(candidate);
        outlines.push((candidate.trace_id, sets));
        Ok(chosen.len() < *limit)
    })?;
    let scanned = walked.scanned;
    let cut_short = walked.cut_short;
    let work = Default::default();
    let mut found = ChosenTraces { chosen, oldest: None, scanned, cut_short, work };
    let summaries = summarize(snapshot, &mut found, &Filter::All, guard)?;
    result.scanned = scanned;
    result.cut_short = found.cut_short;
    let mut outlines = outlines.into_iter();
    for summary in summaries {
        let Some((_, sets)) = outlines.find(|(id, _)| id == summary.trace_id.bytes()) else { break };
        result.add(snapshot, summary, sets, &late_guard)?;
    }
    Ok(result)
}

/// The first sets, with [`SPANSET_SPANS_MAX`] spans in all.
fn shown(sets: Vec<Set>, trace: &Trace<'_>, spans_max: usize) -> Vec<MatchedSet<Outline>> {
    let spans_max = spans_max.min(SPANSET_SPANS_MAX / sets.len().clamp(1, SPANSET_SPANS_MAX));
    sets.into_iter()
        .take(SPANSET_SPANS_MAX)
        .map(|Set { spans, attributes }| MatchedSet {
            spans: spans.iter().take(spans_max).map(|span| trace.spans[*span].clone()).collect(),
            matched: spans.len() as u64,
            attributes,
        })
        .collect()
}

fn set_bytes(set: &MatchedSet<Outline>) -> u64 {
    let attributes =
        set.attributes.iter().map(|(name, value)| ENTRY_BYTES + name.len() as u64 + crate::result::behind(value));
    ENTRY_BYTES + size_of_val(&set.spans[..]) as u64 + attributes.sum::<u64>()
}

impl SpansetsResult {
    /// Adds a trace, and reads the spans that are shown.
    fn add(
        &mut self,
        snapshot: &Snapshot,
        summary: TraceSummary,
        sets: Vec<MatchedSet<Outline>>,
        guard: &QueryGuard,
    ) -> Result<(), QueryError> {
        let spans = || sets.iter().flat_map(|set| &set.spans);
        let values = spans().map(|span| span.arrival.0.to_string().into()).collect();
        let wanted = Filter::OneOf { field: Field::Record(RecordField::Sequence), values };
        let starts = spans().map(|span| span.start);
        let (start, last) = starts.clone().min().zip(starts.max()).unwrap_or((0, -1));
        let request = SearchRequest {
            filter: Filter::And(vec![trace_id_filter(summary.trace_id), wanted]),
            range: TimeRange { start: Timestamp(start), end: Timestamp(last.saturating_add(1)) },
            // Each collector may have a span of this trace with one of the sequences.
            limit: spans().count() * snapshot.collectors().len(),
            before: None,
            after_sequence: None,
        };
        let mut found = search(snapshot, &request, guard)?;
        self.memory.extend(found.take_memory());
        self.cut_short = self.cut_short.into_iter().chain(found.cut_short).min();
        let matched = sets.iter().map(|set| set.matched).sum();
        self.traces.push((
            TraceSummary { matched, ..summary },
            sets.into_iter()
                .map(|MatchedSet { spans, matched, attributes }: MatchedSet<Outline>| MatchedSet {
                    spans: spans.iter().filter_map(|span| find_record(&found.records, span)).collect(),
                    matched,
                    attributes,
                })
                .collect(),
        ));
        Ok(())
    }
}

/// Copies a span's record, with the id that its outline has.
fn find_record(records: &[Record], span: &Outline) -> Option<Record> {
    records.iter().find(|record| span.is_of(record)).map(|record| Record { span_id: span.id, ..record.clone() })
}
