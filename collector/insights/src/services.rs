//! The requests of services: how many, how many failed, how long they took, and which service calls which.
//!
//! A *request* is a span that answers others (server, consumer), or one without a parent. Work within a service and its
//! calls to others are not requests. Quantiles are within half a per cent of the exact ones.
//!
//! Start at [`services`] and [`service_graph`].

mod durations;
mod graph;
mod peers;

pub use graph::{Edge, GraphAnswer, Node, NodeKind, service_graph};
pub(crate) use peers::{NamedBy, peer_of};

use basics::Timestamp;
use durations::Durations;
use model::{Field, Filter, SpanKind, SpanStatus, TimeRange};
use query::engine::{Accumulator, ENTRY_BYTES, Held, Matches, ParallelAccumulator, Stop, UNNAMED_SERVICE, scan_all};
use query::{CutShort, QueryError, QueryGuard, Work};
use signals::{RecordColumns, Snapshot};
use std::collections::HashMap;

/// What is asked.
#[derive(Debug, Clone, PartialEq)]
pub struct ServicesRequest {
    /// Which spans count.
    pub filter: Filter,
    /// When they must have begun.
    pub range: TimeRange,
}

/// How requests went.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Figures {
    /// How many there were.
    pub requests: u64,
    /// How many of them failed.
    pub errors: u64,
    /// The median duration in nanoseconds; `None` without requests.
    pub p50_nanos: Option<i64>,
    /// The 95th percentile.
    pub p95_nanos: Option<i64>,
    /// The 99th percentile.
    pub p99_nanos: Option<i64>,
}

/// The requests of a service, or of one of its operations.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupFigures {
    /// The service.
    pub service: Box<str>,
    /// The operation, where these were asked for.
    pub operation: Option<Operation>,
    /// How its requests went.
    pub figures: Figures,
    /// All of its spans, requests or not.
    pub spans: u64,
    /// When the last of them began.
    pub last: Timestamp,
}

/// An operation: the name of spans, and their kind.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Operation {
    /// The name.
    pub name: Box<str>,
    /// The kind.
    pub kind: SpanKind,
}

/// What was found.
#[derive(Debug, Default)]
pub struct ServicesAnswer {
    /// The groups, by service and name.
    pub groups: Vec<GroupFigures>,
    /// How many spans were looked at.
    pub scanned: u64,
    /// Why not all spans were read.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
}

/// How the requests of each service went.
pub fn services(
    snapshot: &Snapshot,
    request: &ServicesRequest,
    guard: &QueryGuard,
) -> Result<ServicesAnswer, QueryError> {
    grouped(snapshot, request, false, guard)
}

/// Matches the records of a service. `unknown_service` also stands for senders without a name.
pub fn of_service(service: &str) -> Filter {
    let named = Filter::Equals { field: Field::Service, value: service.into() };
    match service {
        UNNAMED_SERVICE => Filter::Or(vec![Filter::Not(Box::new(Filter::Exists(Field::Service))), named]),
        _ => named,
    }
}

/// Like [`services`], for each operation of a service. All of its spans count, whatever their kind.
pub fn operations(
    snapshot: &Snapshot,
    service: &str,
    request: &ServicesRequest,
    guard: &QueryGuard,
) -> Result<ServicesAnswer, QueryError> {
    let request = ServicesRequest {
        filter: Filter::And(vec![of_service(service), request.filter.clone()]),
        range: request.range,
    };
    grouped(snapshot, &request, true, guard)
}

fn grouped(
    snapshot: &Snapshot,
    request: &ServicesRequest,
    by_operation: bool,
    guard: &QueryGuard,
) -> Result<ServicesAnswer, QueryError> {
    let make = || Ok(Groups { by_operation, found: HashMap::new() });
    let scan = scan_all(snapshot, &request.filter, request.range, guard, make)?;
    let mut all: HashMap<Key, GroupCounts> = HashMap::new();
    for (key, counted) in scan.outputs.into_iter().flatten() {
        all.entry(key).or_default().absorb(&counted);
    }
    let mut groups: Vec<GroupFigures> = all
        .into_iter()
        .map(|((service, operation), counted)| GroupFigures {
            service,
            operation,
            figures: counted.requests.figures(),
            spans: counted.spans,
            last: Timestamp(counted.last),
        })
        .collect();
    let name = |group: &GroupFigures| group.operation.as_ref().map(|of| (of.name.clone(), of.kind.number()));
    groups.sort_by_cached_key(|group| (group.service.clone(), name(group)));
    Ok(ServicesAnswer { groups, scanned: scan.scanned, cut_short: scan.cut_short, work: scan.work })
}

type Key = (Box<str>, Option<Operation>);

/// The extra memory of a group when it is shown, as JSON and as text. Span names that contain an id make as many groups
/// as there are spans.
const SHOWN_BYTES: u64 = 1_536;

/// What one worker has counted.
struct Groups {
    by_operation: bool,
    found: HashMap<Key, GroupCounts>,
}

#[derive(Debug, Clone, Default)]
struct GroupCounts {
    requests: Requests,
    spans: u64,
    last: i64,
}

impl GroupCounts {
    fn absorb(&mut self, other: &GroupCounts) {
        self.requests.absorb(&other.requests);
        self.spans += other.spans;
        self.last = self.last.max(other.last);
    }
}

/// Requests, counted.
#[derive(Debug, Clone, Default)]
pub(crate) struct Requests {
    errors: u64,
    durations: Durations,
}

impl Requests {
    /// Counts a request. Returns the additional bytes that it needs.
    pub(crate) fn add(&mut self, nanos: i64, is_error: bool) -> u64 {
        self.errors += u64::from(is_error);
        self.durations.add(nanos)
    }

    pub(crate) fn absorb(&mut self, other: &Requests) {
        self.errors += other.errors;
        self.durations.absorb(&other.durations);
    }

    pub(crate) fn figures(&self) -> Figures {
        Figures {
            requests: self.durations.count(),
            errors: self.errors,
            p50_nanos: self.durations.quantile(0.5),
            p95_nanos: self.durations.quantile(0.95),
            p99_nanos: self.durations.quantile(0.99),
        }
    }
}

impl ParallelAccumulator for Groups {
    type Output = HashMap<Key, GroupCounts>;

    fn finish(self) -> Self::Output {
        self.found
    }
}

impl Accumulator for Groups {
    fn touch(&self, columns: RecordColumns<'_>) {
        let batch = columns.batch();
        batch.times();
        batch.stream_indexes();
        if self.by_operation {
            columns.body();
        }
        if let Some(spans) = columns.spans() {
            spans.durations();
            spans.kinds();
            spans.statuses();
            spans.parent_span_ids();
        }
    }

    fn add(&mut self, matches: &Matches<'_>, held: &mut Held<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let columns = matches.columns();
        let Some(spans) = columns.spans() else { return Ok(()) };
        let batch = columns.batch();
        let (times, durations, streams) = (batch.times(), spans.durations(), batch.stream_indexes());
        guard.spend(matches.count() * 16)?;
        for row in matches.rows() {
            let service = batch.streams()[streams[row] as usize].service().unwrap_or(UNNAMED_SERVICE);
            let kind = spans.kind(row);
            let operation = self.by_operation.then(|| Operation { name: columns.body().value(row).into(), kind });
            let key = (service.into(), operation);
            if !self.found.contains_key(&key) {
                let name = key.1.as_ref().map_or(0, |operation| operation.name.len());
                held.take(ENTRY_BYTES + SHOWN_BYTES + (size_of::<(Key, GroupCounts)>() + service.len() + name) as u64)?;
            }
            let counted = self.found.entry(key).or_default();
            counted.spans += 1;
            counted.last = counted.last.max(times[row]);
            // Of an operation every span counts: its kind says what it is.
            if self.by_operation || kind.is_request() || spans.parent_span_id(row).is_none() {
                let more = counted.requests.add(durations[row], spans.status(row) == SpanStatus::Error);
                if more > 0 {
                    held.take(more)?;
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
