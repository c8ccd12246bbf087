//! The routes of a gateway: their requests by outcome, where the time goes, the state of their breakers, and their clients.
//!
//! Requests and their durations are counted as operations are, from summaries. Those know no clients and no split of the time, so
//! one scan reads these [`details`]. A sampled span counts for as many as its trace state says.
//!
//! Start at [`routes`].

mod details;

use super::{Requests, Stats, service_filter};
use crate::traffic::{CountScope, Selection, count};
use basics::Timestamp;
use details::{ClientCounts, Details};
use executor::{CutShort, QueryError, QueryGuard, Work};
use model::gateway::{CLIENT_KEY, Outcome, RequestSource, UPSTREAM_KEY};
use model::{Field, Filter, TimeRange};
use record_store::Snapshot;
use record_store::traffic::{AdjustedCount, SpanClass, Total};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A breaker is open if it has refused a request this shortly before the last one of its route. It lets some through as trials.
const STILL_OPEN: Duration = Duration::from_secs(10);
/// The clients that are named for a route, and for the whole gateway.
const ROUTE_CLIENTS_MAX: usize = 3;
const CLIENTS_MAX: usize = 20;
/// Most upstreams that are named for a route. They may be the addresses of pods.
const UPSTREAMS_MAX: usize = 5;

/// Which requests are counted.
#[derive(Debug, Clone, Copy)]
pub struct RoutesRequest<'a> {
    /// The gateway.
    pub service: &'a str,
    /// Only the requests of this client.
    pub client: Option<&'a str>,
    /// A further condition.
    pub filter: &'a Filter,
    /// The time range.
    pub range: TimeRange,
}

/// What the requests of a route show of its circuit breaker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BreakerState {
    /// It was refusing requests at the end of the range.
    Open,
    /// It has refused some earlier in the range.
    Recovered,
}

/// The requests of one client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientStats {
    /// Its name or address.
    pub client: Box<str>,
    /// How many it has sent.
    pub requests: u64,
    /// How many of them had one of [`Outcome::REFUSALS`].
    pub refused: u64,
}

/// The requests of one route.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RouteStats {
    /// Its name, or the template of its paths.
    pub route: Box<str>,
    /// The servers that it leads to.
    pub upstreams: Vec<Box<str>>,
    /// How its requests went.
    pub stats: Stats,
    /// The outcomes that it has had, each with its requests.
    pub outcomes: Vec<(Outcome, u64)>,
    /// The 95th percentile of the time in the gateway, among the requests that say how long their upstream took.
    pub gateway_p95_nanos: Option<i64>,
    /// The same for the time of the upstream.
    pub upstream_p95_nanos: Option<i64>,
    /// `None` if no breaker has refused a request.
    pub breaker: Option<BreakerState>,
    /// Those with most requests.
    pub clients: Vec<ClientStats>,
}

/// What was found.
#[derive(Debug, Default)]
pub struct RoutesResult {
    /// Those with most requests first. Empty for a service that is no gateway.
    pub routes: Vec<RouteStats>,
    /// How the requests were reported. There are two if the gateway has changed its way within the range.
    pub sources: BTreeSet<RequestSource>,
    /// Those with most refusals, and then those with most requests.
    pub clients: Vec<ClientStats>,
    /// How many clients there are.
    pub client_count: usize,
    /// How many spans were looked at.
    pub scanned: u64,
    /// Why not all spans were read.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
}

/// The counts of one route.
#[derive(Debug, Default)]
struct Tally {
    requests: Requests,
    outcomes: BTreeMap<Outcome, AdjustedCount>,
    upstreams: BTreeSet<Box<str>>,
    /// When the last request began, and the last that a breaker refused.
    last: Option<i64>,
    last_broken: Option<i64>,
}

/// Counts the requests of a gateway by route and client.
pub fn routes(snapshot: &Snapshot, request: RoutesRequest<'_>, guard: &QueryGuard) -> Result<RoutesResult, QueryError> {
    let RoutesRequest { service, client, filter, range } = request;
    let filter = match client {
        Some(client) => Filter::And(vec![
            filter.clone(),
            Filter::Equals { field: Field::Attribute(CLIENT_KEY.into()), value: client.into() },
        ]),
        None => filter.clone(),
    };
    let traffic = count(Selection { snapshot, filter: &filter, range }, CountScope::Operations(service), guard)?;
    let mut result = RoutesResult {
        scanned: traffic.scanned,
        cut_short: traffic.cut_short,
        work: traffic.work,
        ..RoutesResult::default()
    };
    let mut tallies: BTreeMap<&str, Tally> = BTreeMap::new();
    for (class, total) in traffic.counts.totals.iter() {
        let class = &traffic.counts.classes()[class];
        if let Some((route, outcome)) = class.route.as_deref().zip(class.outcome) {
            tallies.entry(route).or_default().add(class, outcome, total);
            result.sources.extend(class.gateway);
        }
    }
    if tallies.is_empty() {
        return Ok(result);
    }
    let names: Vec<&str> = tallies.keys().copied().collect();
    let mut routes: Vec<RouteStats> = tallies.into_iter().map(|(route, tally)| tally.finish(route)).collect();
    let filter = Filter::And(vec![service_filter(service), filter]);
    let scan = details::read(Selection { snapshot, filter: &filter, range }, &names, guard)?;
    result.cut_short = result.cut_short.or(scan.cut_short);
    result.work = result.work.and(scan.work);
    let Details { times, clients } = scan.outputs.into_iter().reduce(Details::merged).unwrap_or_default();
    for (route, times) in routes.iter_mut().zip(times) {
        [route.gateway_p95_nanos, route.upstream_p95_nanos] = times.map(|durations| durations.percentiles([95])[0]);
    }
    result.client_count = clients.len();
    for (client, by_route) in &clients {
        let mut all = ClientCounts::default();
        for (route, counts) in by_route {
            all.add(*counts);
            keep_first(&mut routes[*route].clients, ROUTE_CLIENTS_MAX, client, *counts, |requests, _| (requests, 0));
        }
        keep_first(&mut result.clients, CLIENTS_MAX, client, all, |requests, refused| (refused, requests));
    }
    routes.sort_by_key(|route| Reverse(route.stats.requests));
    result.routes = routes;
    Ok(result)
}

/// Adds a client to a ranking, if it is among the first. A higher weight of its requests and refusals comes first, and then the name
/// decides.
fn keep_first(
    ranking: &mut Vec<ClientStats>,
    count_max: usize,
    client: &str,
    counts: ClientCounts,
    weight: impl Fn(u64, u64) -> (u64, u64),
) {
    let requests = counts.requests();
    let refused = counts.refused();
    let rank = (Reverse(weight(requests, refused)), client);
    let is_before = |other: &ClientStats| (Reverse(weight(other.requests, other.refused)), &*other.client) < rank;
    if ranking.get(count_max - 1).is_some_and(is_before) {
        return;
    }
    let index = ranking.partition_point(is_before);
    ranking.insert(index, ClientStats { client: client.into(), requests, refused });
    ranking.truncate(count_max);
}

impl Tally {
    fn add(&mut self, class: &SpanClass, outcome: Outcome, total: &Total) {
        self.requests.absorb_weighted(&total.durations, class.weight, class.is_error);
        *self.outcomes.entry(outcome).or_default() += class.weight.times(total.spans);
        self.upstreams.extend(class.attribute(UPSTREAM_KEY).map(Box::from));
        self.last = self.last.max(Some(total.last));
        if outcome == Outcome::BreakerOpen {
            self.last_broken = self.last_broken.max(Some(total.last));
        }
    }

    fn finish(self, route: &str) -> RouteStats {
        let breaker = self.last.zip(self.last_broken).map(|(last, broken)| {
            if Timestamp(last).since(Timestamp(broken)) <= STILL_OPEN {
                BreakerState::Open
            } else {
                BreakerState::Recovered
            }
        });
        RouteStats {
            route: route.into(),
            upstreams: self.upstreams.into_iter().take(UPSTREAMS_MAX).collect(),
            stats: self.requests.stats(),
            outcomes: self.outcomes.into_iter().map(|(outcome, count)| (outcome, count.rounded())).collect(),
            gateway_p95_nanos: None,
            upstream_p95_nanos: None,
            breaker,
            clients: Vec::new(),
        }
    }
}
