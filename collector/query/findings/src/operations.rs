//! The course of each operation over time: its count, failures and durations, and example traces.
//!
//! An operation is a service, a kind of span, a name, and for a call its callee.

mod counts;

use crate::context::FindingsContext;
use crate::episodes::Cell;
use basics::Reservation;
use counts::SpanCounts;
use executor::QueryError;
use insights::grid::CELLS;
use insights::peer_of_class;
use insights::query_text::{equals, for_service, one_of, phrase};
use model::gateway::{NO_ROUTE, ROUTE_KEY};
use model::{AddedAttribute, DUPLICATE_CALL, PROXY_ROLE_KEY, Peer, ProxyRole, ServiceNames, SpanKind, TimeRange};
use record_store::Snapshot;
use record_store::traffic::{Slot, SpanClass, Weight, duration_step, nanos_of_step};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// A span is slow if it takes this many times as long as nearly all spans do in calm times,
const TIMES_SLOWER: i64 = 3;
/// and this much longer. Smaller delays are found when they move a whole percentile.
const SLOWER_NANOS: i64 = 50_000_000;
/// Usual durations are taken from blocks of at least this many consecutive spans: the most that leaves four blocks.
const BLOCK_SPANS: Range<u64> = 3..20;
/// Most names that a query lists; with more, it lists none.
const NAMES_MAX: usize = 16;

/// The service whose spans the queue-bridge and the cache-proxy report.
pub(crate) const OWN_SERVICE: &str = "outrigger";

/// An operation.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct Operation {
    pub(crate) service: Box<str>,
    /// The role of the proxy that reports it.
    pub(crate) proxy: Option<ProxyRole>,
    pub(crate) kind: SpanKind,
    /// What a call goes to, or the queue that a consumer reads.
    pub(crate) peer: Option<Peer>,
    /// Empty for all rare names of a service that has countless ones; the work is then attributed to the service.
    pub(crate) name: Box<str>,
    /// Its name is that of a gateway's route, and not that of its spans.
    pub(crate) is_route: bool,
    /// Another span reports the same call or request.
    pub(crate) is_duplicate: bool,
}

impl Operation {
    pub(crate) fn new(class: &SpanClass, names: &ServiceNames) -> Operation {
        Operation {
            service: names.label(&class.service),
            proxy: class.proxy,
            kind: class.kind,
            peer: peer_of_class(class).map(|(peer, _)| peer),
            name: class.operation().unwrap_or_default().into(),
            is_route: class.route.is_some(),
            is_duplicate: class.uncounted.as_deref() == Some(DUPLICATE_CALL) || class.is_logged(),
        }
    }

    /// The same work under any name.
    pub(crate) fn nameless(&self) -> Operation {
        Operation { name: "".into(), is_route: false, ..self.clone() }
    }

    /// Whether it is the requests to a gateway that match no route. Anyone can send any number of them.
    pub(crate) fn is_unrouted(&self) -> bool {
        self.is_route && *self.name == *NO_ROUTE
    }

    /// Whether its spans are on their way out of the service.
    pub(crate) fn is_outgoing(&self) -> bool {
        self.proxy == Some(ProxyRole::Outbound) || (self.kind.is_call() && self.proxy != Some(ProxyRole::Inbound))
    }

    /// Whether its spans handle a request or a message.
    pub(crate) fn is_request(&self) -> bool {
        self.kind.is_request() && !self.is_outgoing()
    }

    /// Whether the queue-bridge reports it on behalf of the consumers of a topic.
    pub(crate) fn is_delivery(&self) -> bool {
        *self.service == *OWN_SERVICE && self.kind == SpanKind::Consumer
    }

    /// Whether it is the time that messages spend in a topic of the queue-bridge, which is no work of any service.
    pub(crate) fn is_time_in_queue(&self) -> bool {
        self.kind == SpanKind::Internal && *self.service == *OWN_SERVICE && self.name.starts_with("wait in ")
    }

    /// Whether two operations differ only in their names.
    pub(crate) fn is_sibling_of(&self, other: &Operation) -> bool {
        (&self.service, self.proxy, self.kind, &self.peer) == (&other.service, other.proxy, other.kind, &other.peer)
    }
}

/// The courses of all operations. Those that differ only in their names are neighbours.
#[derive(Debug, Default)]
pub(crate) struct TimeSeriesSet {
    pub(crate) all: BTreeMap<Operation, TimeSeries>,
    /// The stored spans of each cell, and how many of them failed. Empty if they could not be counted.
    pub(crate) totals: Vec<Cell>,
    /// How many spans they have.
    pub(crate) spans: u64,
    _memory: Option<Reservation>,
}

/// The course of an operation.
#[derive(Debug, Default)]
pub(crate) struct TimeSeries {
    /// The cells that have spans, ascending.
    cells: Vec<(usize, Spans)>,
    /// The number of cell 0, counted from 1970.
    first_number: i64,
    /// The conditions that select its peer; senders may name it in several ways.
    peer_conditions: BTreeSet<String>,
    /// The sampling weights of its spans.
    weights: BTreeSet<Weight>,
}

/// A span that shows what happened in a cell.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Example {
    pub(crate) cell: usize,
    /// Its duration.
    pub(crate) nanos: i64,
    pub(crate) trace: [u8; 16],
}

/// The spans of one cell.
#[derive(Debug, Clone, Default)]
struct Spans {
    /// A failed span is left out of durations: a timeout is one failure, and not a delay as well.
    succeeded: Slot,
    /// How many all of them stand for.
    represented: u64,
    failed: u64,
    /// The duration and the trace of a span that failed.
    failed_in: Option<(i64, [u8; 16])>,
}

impl TimeSeriesSet {
    /// Counts the spans of a range in the inquiry's cells. Without any course if they could not all be counted.
    pub(crate) fn read(
        context: &mut FindingsContext<'_>,
        spans: &Snapshot,
        range: TimeRange,
    ) -> Result<TimeSeriesSet, QueryError> {
        let Some(mut counts) = SpanCounts::read(context, spans, range)? else { return Ok(TimeSeriesSet::default()) };
        let mut all: BTreeMap<Operation, TimeSeries> = BTreeMap::new();
        let first_number = context.grid.time(0).0 / context.grid.width();
        let mut totals = vec![Cell::default(); CELLS];
        let mut slots = counts.slots.drain().peekable();
        while let Some(number) = slots.peek().map(|(number, ..)| *number) {
            let class = &counts.classes[number];
            let series = all.entry(Operation::new(class, &context.names)).or_default();
            series.peer_conditions.extend(peer_conditions(class));
            series.first_number = first_number;
            series.weights.insert(class.weight);
            while let Some((_, start, slot)) = slots.next_if(|(next, ..)| *next == number) {
                if let Some(cell) = context.grid.cell(start) {
                    totals[cell] =
                        totals[cell].and(Cell { all: slot.spans, bad: slot.spans * u64::from(class.is_error) });
                    series.cell_mut(cell).add(class, slot);
                }
            }
        }
        Ok(TimeSeriesSet { all, totals, spans: counts.spans, _memory: Some(counts.memory) })
    }

    /// The course of an operation. A rare name may have been counted without it.
    pub(crate) fn get(&self, operation: &Operation) -> Option<&TimeSeries> {
        self.all.get(operation).or_else(|| self.all.get(&operation.nameless()))
    }

    /// The operations of a service.
    pub(crate) fn for_service<'a>(&'a self, service: &'a str) -> impl Iterator<Item = (&'a Operation, &'a TimeSeries)> {
        let name = "".into();
        let kind = SpanKind::Unspecified;
        let first = Operation {
            service: service.into(),
            proxy: None,
            kind,
            peer: None,
            name,
            is_route: false,
            is_duplicate: false,
        };
        self.all.range(first..).take_while(move |(operation, _)| *operation.service == *service)
    }

    /// The operations that report the requests of a service: its own, or else those of its sidecar.
    pub(crate) fn requests<'a>(&'a self, service: &'a str) -> Vec<&'a Operation> {
        let requests =
            || self.for_service(service).map(|(operation, _)| operation).filter(|operation| operation.is_request());
        let proxy = requests().map(|operation| operation.proxy).min().flatten();
        requests().filter(|operation| operation.proxy == proxy).collect()
    }

    /// The query for all requests of a service. Empty without any.
    pub(crate) fn requests_query(&self, service: &str) -> String {
        let requests = self.requests(service).into_iter();
        let nameless: Vec<_> = requests.map(|request| Operation { peer: None, ..request.nameless() }).collect();
        self.query(&nameless)
    }

    /// The query for the spans of some operations, which one service reports in one way. Empty without any.
    pub(crate) fn query<'a>(&self, operations: impl IntoIterator<Item = &'a Operation>) -> String {
        let operations: Vec<&Operation> = operations.into_iter().collect();
        let Some(first) = operations.first() else { return String::new() };
        let names: BTreeSet<&str> = operations.iter().map(|operation| &*operation.name).collect();
        let kinds: BTreeSet<&str> = operations.iter().map(|operation| operation.kind.name()).collect();
        let mut conditions = vec![for_service(&first.service)];
        if !kinds.contains("") {
            conditions.push(one_of("kind", kinds.iter().copied()));
        }
        let others = || self.for_service(&first.service).map(|(operation, _)| operation);
        if names.len() <= NAMES_MAX && !names.contains("") {
            let has_routes = others().any(|other| other.is_route && other.kind == first.kind);
            conditions.push(name_condition(&operations, has_routes));
        }
        conditions.extend(first.proxy.map(|role| equals(PROXY_ROLE_KEY, role.name())));
        // A sidecar reports under the name of its service, so its spans would count each request twice.
        if first.proxy.is_none() && others().any(|other| other.proxy.is_some()) {
            conditions.push(format!("NOT {PROXY_ROLE_KEY}:*"));
        }
        let is_namesake = |other: &&Operation| other.kind == first.kind && names.contains(&*other.name);
        // A consumer's name usually says which queue it reads.
        let needs_peer = !first.is_request() || others().filter(is_namesake).any(|other| !operations.contains(&other));
        if needs_peer && operations.iter().all(|operation| operation.peer.is_some()) {
            let time_series = operations.iter().filter_map(|operation| self.get(operation));
            let ways: BTreeSet<&str> =
                time_series.flat_map(|series| &series.peer_conditions).map(String::as_str).collect();
            let any = ways.iter().copied().collect::<Vec<_>>().join(") OR (");
            if !ways.is_empty() {
                conditions.push(if ways.len() == 1 { any } else { format!("(({any}))") });
            }
        }
        if !first.is_duplicate && others().filter(is_namesake).any(|other| other.is_duplicate) {
            conditions.push(format!("NOT {}", equals(AddedAttribute::Uncounted.key(), DUPLICATE_CALL)));
        }
        conditions.join(" ")
    }
}

/// Selects operations by their routes or names. The spans of a gateway's routes may have the name of another operation.
fn name_condition(operations: &[&Operation], has_routes: bool) -> String {
    let names = |is_route: bool| -> BTreeSet<&str> {
        operations.iter().filter(|operation| operation.is_route == is_route).map(|operation| &*operation.name).collect()
    };
    let routes = names(true);
    let others = names(false);
    let by_route = one_of(ROUTE_KEY, routes.iter().copied());
    let mut by_name = one_of("name", others.iter().copied());
    if has_routes {
        by_name = format!("{by_name} NOT {ROUTE_KEY}:*");
    }
    match (routes.is_empty(), others.is_empty()) {
        (true, _) => by_name,
        (false, true) => by_route,
        (false, false) => format!("({by_route} OR ({by_name}))"),
    }
}

fn peer_conditions(class: &SpanClass) -> Option<String> {
    let (_, named_by) = peer_of_class(class)?;
    (!named_by.is_empty())
        .then(|| named_by.iter().map(|(key, value)| peer_condition(key, value)).collect::<Vec<_>>().join(" "))
}

/// Writes the search condition for an attribute that names a peer.
///
/// A class has only the beginning of a URL, and of a destination with a routing key.
fn peer_condition(key: &str, value: &str) -> String {
    if key.contains("url") || key.ends_with("uri") || value.ends_with(':') {
        phrase(key, value)
    } else {
        equals(key, value)
    }
}

impl TimeSeries {
    fn cell_mut(&mut self, cell: usize) -> &mut Spans {
        let is_next = self.cells.last().is_none_or(|(last, _)| *last < cell);
        let index = if is_next { self.cells.len() } else { self.index_from(cell) };
        if self.cells.get(index).is_none_or(|(known, _)| *known != cell) {
            self.cells.insert(index, (cell, Spans::default()));
        }
        &mut self.cells[index].1
    }

    /// The index in `cells` of this cell, or of the next one that has spans.
    fn index_from(&self, cell: usize) -> usize {
        self.cells.partition_point(|(known, _)| *known < cell)
    }

    fn within(&self, cells: Range<usize>) -> &[(usize, Spans)] {
        self.cells.get(self.index_from(cells.start)..self.index_from(cells.end)).unwrap_or_default()
    }

    /// Whether its spans stand for different numbers of requests.
    pub(crate) fn is_sampled_unevenly(&self) -> bool {
        self.weights.len() > 1
    }

    /// The first cell that has spans.
    pub(crate) fn begins(&self) -> usize {
        self.cells.first().map_or(CELLS, |(cell, _)| *cell)
    }

    /// The cell after the last one before `cell` that has spans: trouble that shows in `cell` may have begun there.
    pub(crate) fn quiet_from(&self, cell: usize) -> usize {
        self.within(0..cell).last().map_or(cell, |(last, _)| last + 1)
    }

    /// The cells that have spans, each with the number of requests that these stand for and with their stored number.
    pub(crate) fn counts(&self) -> impl Iterator<Item = (usize, u64, u64)> {
        self.cells.iter().map(|(cell, spans)| (*cell, spans.represented, spans.stored()))
    }

    /// Estimates how many spans succeeded in a time, as if they were spread evenly over each cell.
    pub(crate) fn successes(&self, context: &FindingsContext<'_>, time: TimeRange) -> f64 {
        self.cells.iter().map(|(cell, spans)| spans.succeeded.spans as f64 * context.cell_share(*cell, time)).sum()
    }

    /// How many failed.
    pub(crate) fn failures(&self) -> Vec<Cell> {
        self.series(|spans| spans.failed)
    }

    /// How many of those that succeeded were slower than `nanos`.
    pub(crate) fn slower_than(&self, nanos: i64) -> Vec<Cell> {
        let first = duration_step(nanos);
        let mut cells = self.series(|spans| {
            spans.succeeded.steps.iter().rev().take_while(|(step, _)| *step >= first).map(|(_, count)| count).sum()
        });
        for (cell, spans) in &self.cells {
            cells[*cell].all -= spans.failed;
        }
        cells
    }

    /// Bad spans count once, since only these are evidence. Good ones may be a thinner sample, so they count for more.
    fn series(&self, bad: impl Fn(&Spans) -> u64) -> Vec<Cell> {
        let lightest = self.weights.first().map_or(1, |weight| weight.times(1).rounded().max(1));
        let mut cells = vec![Cell::default(); CELLS];
        for (cell, spans) in &self.cells {
            let all = if self.is_sampled_unevenly() { spans.represented / lightest } else { 0 };
            cells[*cell] = Cell { all: all.max(spans.stored()), bad: bad(spans) };
        }
        cells
    }

    /// The usual percentiles in nanoseconds: those of the calmest quarter of the time, so that an episode does not count itself as
    /// usual. What was usual once stays so, or a lasting episode would become the norm. `None` if there is too little data.
    pub(crate) fn usual<const N: usize>(&self, percents: [u64; N]) -> Option<[i64; N]> {
        let total: u64 = self.cells.iter().map(|(_, spans)| spans.succeeded.spans).sum();
        let block_spans = (total / 4).clamp(BLOCK_SPANS.start, BLOCK_SPANS.end);
        let mut pooled = Slot::default();
        let mut so_far = [const { Vec::new() }; N];
        let mut usual = [i64::MAX; N];
        // Cells are pooled into blocks with enough spans for a percentile. After each block, take the lower quartile of
        // the blocks so far. The lowest of these is the result, so later slow blocks cannot raise it.
        for (_, spans) in &self.cells {
            let mut block = &spans.succeeded;
            if pooled.spans > 0 || block.spans < block_spans {
                pooled.absorb(block);
                block = &pooled;
            }
            if block.spans < block_spans {
                continue;
            }
            for ((percent, so_far), usual) in percents.iter().zip(&mut so_far).zip(&mut usual) {
                let nanos = percentile(block, *percent);
                so_far.insert(so_far.partition_point(|other| *other < nanos), nanos);
                *usual = so_far[so_far.len() / 4].min(*usual);
            }
            pooled.spans = 0;
            pooled.steps.clear();
        }
        (usual[0] < i64::MAX).then_some(usual)
    }

    /// The duration from which a span is slow.
    pub(crate) fn slow_nanos(&self) -> Option<i64> {
        self.usual([95]).map(|[usual]| slow_from(usual))
    }

    /// A percentile of the spans of some cells in nanoseconds, and how many spans these are. `None` without any.
    pub(crate) fn percentile(&self, cells: Range<usize>, percent: u64) -> Option<(i64, u64)> {
        let mut all = Slot::default();
        for (_, spans) in self.within(cells) {
            all.absorb(&spans.succeeded);
        }
        (all.spans > 0).then(|| (percentile(&all, percent), all.spans))
    }

    /// Spans that took `slow_nanos` or more, or else failed ones, spread over some cells.
    pub(crate) fn examples(&self, cells: Range<usize>, slow_nanos: Option<i64>, limit: usize) -> Vec<Example> {
        let examples = self.within(cells).iter().filter_map(|(cell, spans)| {
            let (nanos, trace) = match slow_nanos {
                Some(slow) => {
                    spans.succeeded.example.filter(|(nanos, _)| duration_step(*nanos) >= duration_step(slow))?
                }
                None => spans.failed_in?,
            };
            Some(Example { cell: *cell, nanos, trace })
        });
        // The roundest numbers are evenly spaced, and stay the choice while an episode grows. So their traces are read only once.
        let mut examples: Vec<Example> = examples.collect();
        examples.sort_by_key(|example| {
            Reverse(self.first_number.saturating_add_unsigned(example.cell as u64).trailing_zeros())
        });
        examples.truncate(limit);
        examples.sort_by_key(|example| example.cell);
        examples
    }
}

impl Spans {
    fn add(&mut self, class: &SpanClass, slot: Slot) {
        self.represented += class.weight.times(slot.spans).rounded();
        if class.is_error {
            self.failed += slot.spans;
            self.failed_in = self.failed_in.max(slot.example);
        } else if self.succeeded.spans == 0 {
            self.succeeded = slot;
        } else {
            self.succeeded.absorb(&slot);
        }
    }

    fn stored(&self) -> u64 {
        self.succeeded.spans + self.failed
    }
}

/// The duration from which a span is slow, given the usual 95th percentile.
pub(crate) fn slow_from(usual: i64) -> i64 {
    let usual = nanos_of_step(duration_step(usual));
    rounded_up(usual.saturating_mul(TIMES_SLOWER).max(usual.saturating_add(SLOWER_NANOS)))
}

/// Interpolated within its step.
fn percentile(spans: &Slot, percent: u64) -> i64 {
    let mut rank = (spans.spans * percent).div_ceil(100).max(1);
    for (step, count) in &spans.steps {
        if rank <= *count {
            let from = nanos_of_step(*step);
            let until = nanos_of_step(step.saturating_add(1));
            let within = (until - from).unsigned_abs().saturating_mul(2 * rank - 1) / (2 * count);
            return from.saturating_add_unsigned(within);
        }
        rank -= count;
    }
    0
}

/// At most `limit` items, evenly spaced, from the middle of each space.
pub(crate) fn spread<T>(all: Vec<T>, limit: usize) -> Vec<T> {
    let step = all.len().div_ceil(limit).max(1);
    all.into_iter().skip(step / 2).step_by(step).collect()
}

/// Rounds up to two significant digits, as a person would write it.
pub(crate) fn rounded_up(nanos: i64) -> i64 {
    let stats = nanos.checked_ilog10().unwrap_or(0).saturating_sub(1);
    let step = 10i64.pow(stats);
    nanos.saturating_add(step - 1) / step * step
}

#[cfg(test)]
mod tests;
