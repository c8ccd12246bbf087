//! Counts how often each request runs a statement, in a sample of whole traces.
//!
//! A small range is read completely. Of a large one, a few slices of time are read, and one trace of each of the most expensive
//! statements that these lack.

use super::catalog::{Catalog, StatementColumns};
use super::{Statement, StatementCaller};
use basics::{TextHash, Timestamp};
use executor::scanning::{Accumulator, HeldMemory, Matches, ParallelAccumulator, Stop, scan_all, trace_id_filter};
use executor::{QueryError, QueryGuard};
use model::{Filter, ServiceNames, TimeRange};
use record_store::Snapshot;
use record_store::traffic::{ClassColumns, Classes, Classifier, Detail, Names, pairing_key};
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

/// Up to this many spans are all read.
const WHOLE_SPANS_MAX: u64 = 150_000;
/// Otherwise this many slices are, each with about this many spans and at least this long.
const SLICES: u32 = 4;
const SLICE_SPANS: f64 = 8_000.0;
const SLICE_MIN: Duration = Duration::from_secs(2);
/// Statements whose example trace is read if the slices lack them, and how far from the example its spans may begin.
const EXAMPLES_MAX: usize = 8;
const AROUND_EXAMPLE: Duration = Duration::from_secs(30);
/// Most spans between a statement and its request.
const DEPTH_MAX: usize = 64;
/// Most callers of a statement that are listed.
const CALLERS_MAX: usize = 10;

struct SampledSpan {
    parent: Option<u64>,
    class: u32,
    end: i64,
    statement: Option<u64>,
}

/// For each statement and operation, the number of calls in each request that has any.
type Counts = HashMap<u64, BTreeMap<(Box<str>, Box<str>), Vec<u64>>, TextHash>;

/// Sets the callers of statements. `spans` is about the number of all spans in `range`. Returns whether all of them were read.
pub(super) fn add_callers(
    statements: &mut [Statement],
    snapshot: &Snapshot,
    names: &ServiceNames,
    range: TimeRange,
    spans: u64,
    guard: &QueryGuard,
) -> Result<bool, QueryError> {
    let is_whole = spans <= WHOLE_SPANS_MAX;
    let mut counts = Counts::default();
    let length = range.end.since(range.start);
    let slices: Vec<TimeRange> = if is_whole {
        vec![range]
    } else {
        (0..SLICES)
            .map(|number| {
                let width = length.mul_f64(SLICE_SPANS / spans.max(1) as f64).max(SLICE_MIN).min(length / SLICES);
                let start =
                    range.start.saturating_add(length / (2 * SLICES) * (2 * number + 1)).saturating_sub(width / 2);
                TimeRange { start, end: start.saturating_add(width) }
            })
            .collect()
    };
    let mut is_complete = is_whole;
    for slice in slices {
        let until = if is_whole { Timestamp::MAX } else { slice.end };
        is_complete &= count(&mut counts, snapshot, names, &Filter::All, slice, until, guard)?;
    }
    let lacking = statements.iter().filter(|statement| !is_whole && !counts.contains_key(&statement.id));
    for statement in lacking.take(EXAMPLES_MAX).collect::<Vec<_>>() {
        let Some((time, trace_id)) = statement.example else { continue };
        let around = TimeRange { start: time.saturating_sub(AROUND_EXAMPLE), end: time.saturating_add(AROUND_EXAMPLE) };
        let mut of_trace = Counts::default();
        count(&mut of_trace, snapshot, names, &trace_id_filter(trace_id), around, Timestamp::MAX, guard)?;
        counts.extend(of_trace.remove_entry(&statement.id));
    }
    for statement in statements {
        let callers = counts.remove(&statement.id).into_iter().flatten();
        statement.callers =
            callers.map(|((service, operation), calls)| build_caller(service, operation, calls)).collect();
        statement.callers.sort_by_key(|caller| std::cmp::Reverse((caller.is_n_plus_one(), caller.calls)));
        statement.has_more_callers = statement.callers.len() > CALLERS_MAX;
        statement.callers.truncate(CALLERS_MAX);
    }
    Ok(is_complete)
}

fn build_caller(service: Box<str>, operation: Box<str>, mut calls: Vec<u64>) -> StatementCaller {
    calls.sort_unstable();
    let calls_p50 = calls[(calls.len() * 50).div_ceil(100) - 1];
    let calls_p90 = calls[(calls.len() * 90).div_ceil(100) - 1];
    StatementCaller {
        service,
        operation,
        requests: calls.len() as u64,
        calls: calls.iter().sum(),
        calls_p50,
        calls_p90,
    }
}

/// Counts the requests that begin in a range and end before `until`. False, with nothing counted, if not all could be read.
fn count(
    counts: &mut Counts,
    snapshot: &Snapshot,
    names: &ServiceNames,
    filter: &Filter,
    range: TimeRange,
    until: Timestamp,
    guard: &QueryGuard,
) -> Result<bool, QueryError> {
    let scan = scan_all(snapshot, filter, range, guard, || Ok(Reader::new()))?;
    if scan.cut_short.is_some() {
        return Ok(false);
    }
    let mut classes = Classes::default();
    let mut spans = HashMap::<u64, SampledSpan, TextHash>::default();
    for (classifier, read) in scan.outputs {
        let numbers = classes.absorb(&classifier.classes);
        spans.extend(
            read.into_iter().map(|(key, span)| (key, SampledSpan { class: numbers[span.class as usize], ..span })),
        );
    }
    let mut by_request: HashMap<(u64, u64), u64, TextHash> = HashMap::default();
    for (span, statement) in spans.values().filter_map(|span| Some((span, span.statement?))) {
        let parent_of = |span: &SampledSpan| spans.get_key_value(&span.parent?);
        let mut above = std::iter::successors(parent_of(span), |(_, span)| parent_of(span)).take(DEPTH_MAX);
        if let Some((key, _)) = above
            .find(|(_, ancestor)| classes[ancestor.class].is_request())
            .filter(|(_, ancestor)| ancestor.end <= until.0)
        {
            *by_request.entry((statement, *key)).or_default() += 1;
        }
    }
    for ((statement, request), calls) in by_request {
        let class = &classes[spans[&request].class];
        let operation = (names.label(&class.service), class.name.clone().unwrap_or_default());
        counts.entry(statement).or_default().entry(operation).or_default().push(calls);
    }
    Ok(true)
}

struct Reader {
    classifier: Classifier,
    catalog: Catalog,
    spans: Vec<(u64, SampledSpan)>,
}

impl Reader {
    fn new() -> Reader {
        let classifier = Classifier::new(Detail { names: Names::Frequent, has_attributes: false });
        Reader { classifier, catalog: Catalog::default(), spans: Vec::new() }
    }
}

impl ParallelAccumulator for Reader {
    type Output = (Classifier, Vec<(u64, SampledSpan)>);

    fn finish(self) -> Self::Output {
        (self.classifier, self.spans)
    }
}

impl Accumulator for Reader {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let columns = matches.columns();
        let known_bytes = self.classifier.memory_bytes();
        let Some(class_columns) = columns.read(|columns| self.classifier.read_columns(columns))? else { return Ok(()) };
        let ClassColumns { times, durations, parent_ids, .. } = class_columns;
        let trace_ids = columns.trace_ids()?;
        let span_ids = columns.span_ids()?;
        let statements = columns.read(StatementColumns::new)?;
        guard.spend(matches.count() * 128)?;
        let rows = self.classifier.classify(&class_columns, matches.rows());
        held.take(
            (rows.len() * 4 * size_of::<(u64, SampledSpan)>()) as u64
                + 2 * (self.classifier.memory_bytes() - known_bytes),
        )?;
        for (row, class) in rows {
            let Some(key) = pairing_key(&trace_ids[row], &span_ids[row]) else { continue };
            let statement =
                self.catalog.number(&statements, row, held, guard)?.map(|number| self.catalog.entries[number].id);
            let end = times[row].saturating_add(durations[row]);
            let parent = pairing_key(&trace_ids[row], &parent_ids[row]);
            self.spans.push((key, SampledSpan { parent, class, end, statement }));
        }
        Ok(())
    }
}
