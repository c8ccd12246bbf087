//! Compares the traces of the sampled spans: what their other spans have in common, and where their time goes.
//!
//! The traces of the other side are taken from the operations that the selection has, so that like meets like.

use super::ranking::{self, KnownFacts};
use super::table::{Table, Unit};
use super::{CompareResult, Comparison, Relation, SIDES, Side, Sides};
use crate::limits::{COMPARED_STEPS_MAX, COMPARED_TRACE_SPANS_MAX, COMPARED_TRACES, TRACE_MARGIN};
use basics::Timestamp;
use executor::scanning::{scrambled, trace_id_filter};
use executor::{QueryError, QueryGuard, SearchRequest};
use insights::{RequestStep, StepKind, journey};
use model::{Filter, Record, Signal, TimeRange, TraceId};
use record_store::Snapshot;
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, HashSet};

/// The durations and the traces of two sets of spans.
#[derive(Debug, Default, PartialEq)]
pub struct ComparedTraces {
    /// The median duration of the sampled spans.
    pub median_nanos: Sides<Option<i64>>,
    /// The slowest, a typical and the newest of the sampled spans of the selection.
    pub examples: Option<[ExampleTrace; 3]>,
    /// Counts traces in which any span meets a condition. What the spans themselves show is not repeated.
    pub elsewhere: Comparison,
    /// The steps of the selected traces, in the order in which they begin.
    pub steps: Vec<ComparedStep>,
    /// How many such steps there are. Of too many, `steps` has those that take longest.
    pub step_count: usize,
}

/// A selected span.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ExampleTrace {
    /// Its trace.
    pub trace_id: TraceId,
    /// When it began.
    pub time: Timestamp,
    /// How long it took.
    pub duration_nanos: i64,
}

/// A step of a journey, over the traces of both sides.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ComparedStep {
    /// What it is.
    pub kind: StepKind,
    /// The service, or what was called.
    pub name: Box<str>,
    /// What was done there.
    pub work: Box<str>,
    /// How many steps are above it.
    pub depth: u32,
    /// How many traces have it.
    pub traces: Sides<u64>,
    /// The median of the time in which it did not wait for another step, in the traces that have it.
    pub own_nanos: Sides<Option<i64>>,
    /// A selected trace in which that time is the median.
    pub example: TraceId,
}

/// One step of one trace.
struct Visit {
    own_nanos: i64,
    /// Its place in the journey.
    position: usize,
    trace_id: TraceId,
}

type Steps = BTreeMap<(u32, StepKind, Box<str>, Box<str>), Sides<Vec<Visit>>>;

pub(super) fn compare(
    snapshot: &Snapshot,
    spans: &Table,
    known: &KnownFacts,
    result: &mut CompareResult,
    guard: &QueryGuard,
) -> Result<ComparedTraces, QueryError> {
    let by_duration = Sides { selected: Side::Selected, others: Side::Others }.map(|side| {
        let mut units: Vec<&Unit> = spans.units.iter().filter(|unit| unit.side == side).collect();
        units.sort_by_key(|unit| (unit.duration_nanos, unit.time, unit.trace_id));
        units
    });
    let examples = examples(&by_duration.selected);
    let median_nanos = by_duration.map(|units| median(&units).map(|unit| unit.duration_nanos));

    let mut table = Table::new(Signal::Spans)?;
    let mut steps = Steps::new();
    for (side, mut chosen) in SIDES.into_iter().zip(choose(spans)) {
        // Fewer traces are read when they are long.
        while !chosen.is_empty() && result.cut_short.is_none_or(|reason| !reason_ends_query(reason)) {
            let mut found = executor::search(snapshot, &request_for(&chosen), guard)?;
            result.note(found.scanned, found.cut_short, found.work);
            if found.next.is_some() {
                chosen.truncate(chosen.len() / 4);
                continue;
            }
            let mut traces: HashMap<Option<TraceId>, Vec<Record>> = HashMap::new();
            for span in found.records.drain(..).rev() {
                traces.entry(span.trace_id).or_default().push(span);
            }
            for (trace_id, unit) in chosen.drain(..) {
                let Some(trace) = traces.get(&Some(trace_id)) else { continue };
                if let Err(stop) = table.add_trace(unit, trace, guard) {
                    result.note(0, Some(stop.cut_short()?), executor::Work::default());
                    return Ok(ComparedTraces { median_nanos, examples, ..ComparedTraces::default() });
                }
                add_steps(&mut steps, side, trace_id, journey(trace, &[]));
            }
        }
    }
    let mut elsewhere = ranking::evaluate(&table, known);
    elsewhere.differences.retain(|found| {
        let mut of_records = result.records.differences.iter().filter(|difference| difference.field == found.field);
        let is_repeated =
            of_records.any(|of_records| of_records.query == found.query || found.relation != Relation::Equals);
        found.explained_by.is_none() && !is_repeated
    });
    let (steps, step_count) = compared_steps(steps, elsewhere.compared.selected);
    Ok(ComparedTraces { median_nanos, examples, elsewhere, steps, step_count })
}

fn reason_ends_query(reason: executor::CutShort) -> bool {
    matches!(reason, executor::CutShort::Deadline | executor::CutShort::Memory)
}

fn median<T>(sorted: &[T]) -> Option<&T> {
    sorted.get(sorted.len().saturating_sub(1) / 2)
}

fn examples(by_duration: &[&Unit]) -> Option<[ExampleTrace; 3]> {
    let all: Vec<ExampleTrace> = by_duration
        .iter()
        .filter_map(|unit: &&Unit| {
            Some(ExampleTrace { trace_id: unit.trace_id?, time: unit.time, duration_nanos: unit.duration_nanos })
        })
        .collect();
    Some([*all.last()?, *median(&all)?, *all.iter().max_by_key(|example| example.time)?])
}

/// An even sample of the traces of each side, each with one of its sampled spans. No trace is on both sides.
fn choose(spans: &Table) -> [Vec<(TraceId, Unit)>; 2] {
    let operation_sizes = spans.operation_sizes();
    let comparable = spans.units.iter().filter(|unit| operation_sizes[unit.operation].selected > 0);
    let mut units: Vec<(TraceId, Unit)> = comparable.filter_map(|unit| Some((unit.trace_id?, *unit))).collect();
    units.sort_by_cached_key(|(trace_id, unit)| {
        let rank = trace_id.to_string().bytes().fold(0, |rank, byte| scrambled(rank ^ u64::from(byte)));
        (unit.side == Side::Others, rank, unit.time, Reverse(unit.duration_nanos))
    });
    let mut seen = HashSet::new();
    units.retain(|(trace_id, _)| seen.insert(*trace_id));
    SIDES.map(|side| units.iter().filter(|(_, unit)| unit.side == side).take(COMPARED_TRACES).copied().collect())
}

fn request_for(chosen: &[(TraceId, Unit)]) -> SearchRequest {
    let times = chosen.iter().map(|(_, unit)| unit.time);
    let start = times.clone().min().unwrap_or(Timestamp::MIN).saturating_sub(TRACE_MARGIN);
    let end = times.max().unwrap_or(Timestamp::MAX).saturating_add(TRACE_MARGIN);
    let filter = Filter::Or(chosen.iter().map(|(trace_id, _)| trace_id_filter(*trace_id)).collect());
    let range = TimeRange { start, end };
    let limit = COMPARED_TRACE_SPANS_MAX;
    SearchRequest { filter, range, limit, before: None, after_sequence: None }
}

fn add_steps(steps: &mut Steps, side: Side, trace_id: TraceId, journey: Vec<RequestStep>) {
    for (position, step) in journey.into_iter().enumerate() {
        let visits = steps.entry((step.depth, step.kind, step.name, step.work)).or_default().get_mut(side);
        match visits.last_mut().filter(|visit| visit.trace_id == trace_id) {
            Some(visit) => visit.own_nanos = visit.own_nanos.saturating_add(step.own_nanos),
            None => visits.push(Visit { own_nanos: step.own_nanos, position, trace_id }),
        }
    }
}

/// The steps that at least a tenth of the selected traces have; of too many, those that take longest. Also the number of all.
fn compared_steps(steps: Steps, selected_traces: u64) -> (Vec<ComparedStep>, usize) {
    let compared = steps.into_iter().filter_map(|(key, mut visits)| {
        let (depth, kind, name, work) = key;
        for side in SIDES {
            visits.get_mut(side).sort_by_key(|visit| visit.own_nanos);
        }
        let visits = Sides { selected: &visits.selected, others: &visits.others };
        let typical = median(visits.selected)?;
        let traces = visits.map(|visits| visits.len() as u64);
        let own_nanos = visits.map(|visits| median(visits).map(|visit| visit.own_nanos));
        let step = ComparedStep { kind, name, work, depth, traces, own_nanos, example: typical.trace_id };
        (traces.selected * 10 >= selected_traces).then_some((typical.position, step))
    });
    let mut compared: Vec<(usize, ComparedStep)> = compared.collect();
    compared.sort_by_key(|(_, step)| Reverse(step.own_nanos.selected));
    let count = compared.len();
    compared.truncate(COMPARED_STEPS_MAX);
    compared.sort_by_key(|(index, step)| (*index, step.depth));
    (compared.into_iter().map(|(_, step)| step).collect(), count)
}
