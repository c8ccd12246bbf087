//! Finds messages that wait long: the time from the end of a producer's span to the start of its consumer's.
//!
//! That compares two clocks, so only a wait of a second more counts.

use crate::context::FindingsContext;
use crate::episodes::{Cell, shift};
use crate::evidence::Evidence;
use crate::fault::{CallTarget, Detail, DetailKind, Fault, FaultKind};
use crate::measured::counted;
use crate::operations::{Operation, rounded_up};
use crate::related::RelatedFinding;
use crate::sample::Sample;
use basics::Timestamp;
use executor::QueryError;
use insights::grid::CELLS;
use model::{Peer, SpanKind, TimeRange};
use std::collections::BTreeMap;

/// A wait is long from this many times the usual 90th percentile, and this much more.
const TIMES_LONGER: i64 = 3;
/// The absolute margin keeps a small clock skew between producer and consumer from counting as a wait.
const LONGER_NANOS: i64 = 1_000_000_000;
/// The share of messages that must wait long.
const SHARE_MIN: f64 = 0.5;

pub(crate) fn long_waits(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
) -> Result<Vec<RelatedFinding>, QueryError> {
    let sample = evidence.sample;
    let mut found = Vec::new();
    let mut by_queue: BTreeMap<(&str, &Option<Peer>), Vec<&Operation>> = BTreeMap::new();
    // The queue-bridge's spans mix all subscriptions of a topic. Its metrics show the backlog of each.
    for operation in
        sample.operations.iter().filter(|operation| operation.kind == SpanKind::Consumer && !operation.is_delivery())
    {
        by_queue.entry((&operation.service, &operation.peer)).or_default().push(operation);
    }
    for ((service, queue), mut operations) in by_queue {
        operations.sort();
        let waits = collect_waits(sample, &operations, context.window());
        // The baseline is the first quarter of the messages, and at least five, so that a lasting delay does not become
        // the norm.
        let Some(usual) = percentile(&waits[..waits.len().div_ceil(4).max(5).min(waits.len())], 90) else { continue };
        let long = rounded_up(usual.saturating_mul(TIMES_LONGER).max(usual.saturating_add(LONGER_NANOS)));
        let cell_of = |(at, _): &(usize, i64)| context.grid.cell(sample.spans[*at].start).unwrap_or(0);
        let mut cells = vec![Cell::default(); CELLS];
        for wait in &waits {
            cells[cell_of(wait)] = cells[cell_of(wait)].and(Cell { all: 1, bad: u64::from(wait.1 >= long) });
        }
        let Some((episode, _)) = shift(cells, context.range_from(), SHARE_MIN, context.likelier_min) else { continue };
        let from = waits.partition_point(|wait| cell_of(wait) < episode.from);
        let until = waits.partition_point(|wait| cell_of(wait) < episode.until);
        let late: Vec<usize> =
            waits[from..until].iter().filter(|(_, nanos)| *nanos >= long).map(|(at, _)| *at).collect();
        let start_of = |at: &usize| Timestamp(sample.spans[*at].start);
        let Some((since, last)) = late.first().map(start_of).zip(late.last().map(start_of)) else { continue };
        let [value, before] =
            [&waits[from..until], &waits[..from]].map(|waits| percentile(waits, 50).unwrap_or(0) as f64);
        // The wait has ended only once three messages have followed the episode.
        let fault = Fault {
            called: queue.clone().map(|queue| CallTarget { name: queue.name, kind: queue.kind.into() }),
            operations: operations.iter().map(|operation| operation.name.clone()).collect(),
            until: if waits.len() - until >= 3 { Some(last) } else { None },
            detail: Some(Detail { value, before, ..DetailKind::Wait.describe([]) }),
            ..Fault::new(FaultKind::Wait, service, evidence.time_series.query(operations.iter().copied()), since)
        };
        // One batch that is worked off at once is no fault.
        if last.since(since).as_secs() >= 10
            && let Some(fault) = counted(context, evidence, fault)?
        {
            found.push(RelatedFinding::from_requests(fault, late.iter().map(|at| &sample.spans[*at])));
        }
    }
    Ok(found)
}

/// The median wait of a service's sampled messages in a range, in nanoseconds; `None` with fewer than three.
pub(crate) fn median_wait(sample: &Sample, fault: &Fault, range: TimeRange) -> Option<i64> {
    let waits = collect_waits(
        sample,
        &sample.operations.iter().filter(|operation| is_affected_consumer(fault, operation)).collect::<Vec<_>>(),
        range,
    );
    if waits.len() >= 3 { percentile(&waits, 50) } else { None }
}

/// Whether the operation is one of the consumers that the fault names.
fn is_affected_consumer(fault: &Fault, operation: &Operation) -> bool {
    operation.kind == SpanKind::Consumer
        && operation.service == fault.service
        && fault.operations.contains(&operation.name)
}

/// The spans of consumers with their waits, the earliest first.
fn collect_waits(sample: &Sample, operations: &[&Operation], range: TimeRange) -> Vec<(usize, i64)> {
    let spans = operations.iter().flat_map(|operation| sample.spans(operation, range)).copied();
    let spans = spans.filter(|at| sample.spans[*at].is_in_slice && !sample.spans[*at].is_scheduled);
    let mut waits: Vec<(usize, i64)> = spans
        .filter_map(|at| {
            Some((at, sample.spans[at].start.saturating_sub(sample.spans[sample.producer(at)?].end()).max(0)))
        })
        .collect();
    waits.sort_by_key(|(at, _)| sample.spans[*at].start);
    // A message that is delivered again has waited for its retry, on purpose.
    let mut seen = std::collections::HashSet::new();
    waits.retain(|(at, _)| seen.insert((sample.producer(*at), sample.number(*at))));
    waits
}

fn percentile(waits: &[(usize, i64)], percent: usize) -> Option<i64> {
    let mut nanos: Vec<i64> = waits.iter().map(|(_, nanos)| *nanos).collect();
    nanos.sort_unstable();
    nanos.get(nanos.len() * percent / 100).copied()
}
