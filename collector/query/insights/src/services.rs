//! The requests of services: how many, how many failed, how long they took, and which service calls which.
//!
//! A *request* is a span that serves a caller (server, consumer), or work without a parent. Work within a service and its
//! calls to others are not requests. A sidecar's span is one only if the service itself reports none for it. Quantiles
//! are within half a per cent of the exact ones. A sampled span counts for as many as its trace state says.
//!
//! Start at [`services`] and [`service_graph`].

mod graph;
mod peers;
mod routes;
mod series;
mod topics;

pub use graph::{Dependency, Edge, GraphResult, Node, NodeKind, service_graph};
pub use graph::{ServicesByAddress, call_target};
pub use peers::peer_of_class;
pub(crate) use peers::{read_proxy_facts, record_peer};
pub use routes::{BreakerState, ClientStats, RouteStats, RoutesRequest, RoutesResult, routes};
pub use series::{SeriesResult, SeriesShape, ServiceBucket, service_series};

use crate::traffic::{CountScope, Selection, Senders, count};
use basics::Timestamp;
use executor::{CutShort, QueryError, QueryGuard, Work};
use graph::Graph;
use model::{Field, Filter, ProxyRefusal, SpanKind, TimeRange, UNNAMED_SERVICE};
use record_store::Snapshot;
use record_store::traffic::{AdjustedCount, Durations, Weight, WeightedDurations};
use std::collections::BTreeMap;

/// The parameters of a service query.
#[derive(Debug, Clone, PartialEq)]
pub struct ServicesRequest {
    /// Which spans count.
    pub filter: Filter,
    /// The range that they must overlap.
    pub range: TimeRange,
}

impl ServicesRequest {
    fn for_snapshot<'a>(&'a self, snapshot: &'a Snapshot) -> Selection<'a> {
        Selection { snapshot, filter: &self.filter, range: self.range }
    }
}

/// How requests went.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Stats {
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

/// What the proxy of a service did, or the proxies between two services.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ProxyStats {
    /// Requests that it handled: to its service, and from it.
    pub requests: u64,
    /// Repeated attempts.
    pub retries: u64,
    /// Requests that the proxy refused, by reason.
    pub refused: Vec<(ProxyRefusal, u64)>,
    /// The median of the time in the proxy: its span less the span that serves it. `None` without such a pair.
    pub p50_nanos: Option<i64>,
    /// The 95th percentile of that time.
    pub p95_nanos: Option<i64>,
    /// The service sends no spans itself.
    pub is_only_source: bool,
}

/// The requests of a service, or of one of its operations.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupStats {
    /// The service.
    pub service: Box<str>,
    /// The operation, where these were requested.
    pub operation: Option<Operation>,
    /// How its requests went.
    pub stats: Stats,
    /// What the proxy of a service did.
    pub proxy: Option<ProxyStats>,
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
    /// The name is that of a gateway's route, and its spans have other names.
    pub is_route: bool,
    /// The kind.
    pub kind: SpanKind,
}

/// What was found.
#[derive(Debug, Default)]
pub struct ServicesResult {
    /// The groups, by service and name.
    pub groups: Vec<GroupStats>,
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
) -> Result<ServicesResult, QueryError> {
    let senders = Senders::new(snapshot, request.range, guard);
    // Only pairs of spans tell which requests of a proxy its service has reported too.
    let traffic = count(
        request.for_snapshot(snapshot),
        if senders.has_proxies { CountScope::Calls } else { CountScope::Requests },
        guard,
    )?;
    let names = traffic.names(request.for_snapshot(snapshot), guard);
    let nodes = Graph::new(&traffic.counts, &names, ServicesByAddress::default()).nodes;
    let mut groups = Vec::new();
    for ((_kind, service), tally) in nodes {
        let Some(last) = tally.last else { continue };
        let (stats, proxy) = tally.stats();
        let spans = tally.spans.rounded();
        groups.push(GroupStats { service, operation: None, stats, proxy, spans, last: Timestamp(last) });
    }
    let scanned = traffic.scanned;
    let cut_short = traffic.cut_short;
    let work = traffic.work;
    Ok(ServicesResult { groups, scanned, cut_short, work })
}

/// The part of a range for which there may be spans: rates are computed from its length.
pub fn time_with_data(snapshot: &Snapshot, range: TimeRange, guard: &QueryGuard) -> TimeRange {
    TimeRange { start: crate::environments::known_from(&[snapshot], range, guard).max(range.start), ..range }
}

/// The labels of the services that have spans, in order. It never pairs spans, so it is cheap over long ranges.
pub fn service_labels(
    snapshot: &Snapshot,
    request: &ServicesRequest,
    guard: &QueryGuard,
) -> Result<(Vec<Box<str>>, Option<CutShort>), QueryError> {
    let traffic = count(request.for_snapshot(snapshot), CountScope::Requests, guard)?;
    let nodes = Graph::new(
        &traffic.counts,
        &traffic.names(request.for_snapshot(snapshot), guard),
        ServicesByAddress::default(),
    )
    .nodes;
    let mut labels = Vec::new();
    for ((_kind, service), tally) in nodes {
        if tally.last.is_some() {
            labels.push(service);
        }
    }
    Ok((labels, traffic.cut_short))
}

/// The labels of those senders in a range whose name alone does not tell them apart.
pub fn qualified_services(
    snapshot: &Snapshot,
    range: TimeRange,
    guard: &QueryGuard,
) -> BTreeMap<model::ServiceId, Box<str>> {
    let Senders { names, ids, .. } = Senders::new(snapshot, range, guard);
    let labelled = ids.into_iter().map(|id| (names.label(&id), id));
    labelled.filter(|(label, id)| *label != id.name).map(|(label, id)| (id, label)).collect()
}

/// Matches the records of a service. `unknown_service` also stands for senders without a name.
pub fn service_filter(service: &str) -> Filter {
    let named = Filter::Equals { field: Field::Service, value: service.into() };
    match service {
        UNNAMED_SERVICE => Filter::Or(vec![Filter::Not(Box::new(Filter::Exists(Field::Service))), named]),
        _ => named,
    }
}

/// The service, the name, whether that is a route, and the number of the span's kind.
type OperationKey<'a> = (Box<str>, &'a str, bool, u8);

/// Like [`services`], for each operation of a service. All of its spans count, whatever their kind.
pub fn operations(
    snapshot: &Snapshot,
    service: &str,
    request: &ServicesRequest,
    guard: &QueryGuard,
) -> Result<ServicesResult, QueryError> {
    let traffic = count(request.for_snapshot(snapshot), CountScope::Operations(service), guard)?;
    let names = Senders::new(snapshot, request.range, guard).names;
    let mut found: BTreeMap<OperationKey<'_>, (Requests, i64)> = BTreeMap::new();
    for (class, total) in traffic.counts.totals.iter() {
        let class = &traffic.counts.classes()[class];
        if class.is_logged() {
            continue;
        }
        let key =
            (names.label(&class.service), class.operation().unwrap_or(""), class.route.is_some(), class.kind.number());
        let (requests, last) = found.entry(key).or_insert((Requests::default(), total.last));
        requests.absorb_weighted(&total.durations, class.weight, class.is_error);
        *last = total.last.max(*last);
    }
    let groups = found.into_iter().map(|(key, counted)| {
        let (service, name, is_route, kind) = key;
        let (requests, last) = counted;
        let operation = Some(Operation { name: name.into(), is_route, kind: SpanKind::from_number(kind.into()) });
        let stats = requests.stats();
        GroupStats { service, operation, stats, proxy: None, spans: stats.requests, last: Timestamp(last) }
    });
    let scanned = traffic.scanned;
    let cut_short = traffic.cut_short;
    let work = traffic.work;
    Ok(ServicesResult { groups: groups.collect(), scanned, cut_short, work })
}

/// Requests, counted.
#[derive(Debug, Clone, Default)]
pub struct Requests {
    errors: AdjustedCount,
    durations: WeightedDurations,
}

impl Requests {
    /// Counts a request. Returns the additional bytes that it needs.
    #[inline]
    pub fn add(&mut self, nanos: i64, is_error: bool) -> u64 {
        self.add_weighted(nanos, Weight::ONE, is_error)
    }

    /// Like [`Requests::add`], for a sampled request.
    #[inline]
    pub fn add_weighted(&mut self, nanos: i64, weight: Weight, is_error: bool) -> u64 {
        self.errors += weight.times(is_error.into());
        self.durations.for_weight(weight).add(nanos)
    }

    /// Like [`Requests::add_weighted`], for `count` spans of one duration.
    pub fn add_repeated(&mut self, nanos: i64, count: u64, weight: Weight, is_error: bool) -> u64 {
        self.errors += weight.times(count * u64::from(is_error));
        self.durations.for_weight(weight).add_many(nanos, count)
    }

    /// Counts requests that all failed, or all did not.
    pub fn absorb(&mut self, durations: &Durations, are_errors: bool) {
        self.absorb_weighted(durations, Weight::ONE, are_errors);
    }

    /// Like [`Requests::absorb`], for sampled requests.
    fn absorb_weighted(&mut self, durations: &Durations, weight: Weight, are_errors: bool) {
        self.errors += weight.times(if are_errors { durations.count() } else { 0 });
        self.durations.for_weight(weight).absorb(durations);
    }

    /// Adds the counts of another worker.
    pub fn and(&mut self, other: &Requests) {
        self.errors += other.errors;
        self.durations.absorb(&other.durations);
    }

    /// The counts and percentiles so far.
    pub fn stats(&self) -> Stats {
        let [p50_nanos, p95_nanos, p99_nanos] = self.durations.percentiles([50, 95, 99]);
        Stats {
            requests: self.durations.count().rounded(),
            errors: self.errors.rounded(),
            p50_nanos,
            p95_nanos,
            p99_nanos,
        }
    }
}

#[cfg(test)]
mod tests;
