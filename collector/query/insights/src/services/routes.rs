//! The routes of a gateway: their requests by outcome, where the time goes, the state of their breakers, and their clients.
//!
//! Requests and their durations are counted as operations are, from summaries. Those know no clients and no split of the time, so
//! these come from `stats`, which counts stored spans without their sampling weights.
//!
//! Start at [`routes`].

use super::{Requests, Stats, service_filter};
use crate::traffic::{CountScope, Selection, count};
use basics::Timestamp;
use executor::{Cell, CutShort, PipelineRequest, PipelineRows, QueryError, QueryGuard, Work, pipeline};
use model::gateway::{
    CLIENT_KEY, GATEWAY_TIME_KEY, OUTCOME_KEY, Outcome, ROUTE_KEY, RequestSource, UPSTREAM_KEY, UPSTREAM_TIME_KEY,
};
use model::{Field, Filter, GroupColumn, Pipe, StatColumn, StatFunction, StatGroup, TimeRange, Value};
use record_store::Snapshot;
use record_store::traffic::{AdjustedCount, SpanClass, Total};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};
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
        Some(client) => {
            Filter::And(vec![filter.clone(), Filter::Equals { field: field(CLIENT_KEY), value: client.into() }])
        }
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
    let mut routes: BTreeMap<&str, RouteStats> =
        tallies.into_iter().map(|(route, tally)| (route, tally.finish(route))).collect();
    let filter = Filter::And(vec![service_filter(service), Filter::Exists(field(OUTCOME_KEY)), filter]);
    let mut grouper = Grouper { snapshot, filter, range, guard, result: &mut result };
    let columns =
        [GATEWAY_TIME_KEY, UPSTREAM_TIME_KEY].map(|key| StatFunction::Quantile { share: 0.95, field: field(key) });
    grouper.each_row(&[ROUTE_KEY], columns.into(), &mut |row| {
        if let Some(route) = routes.get_mut(text(&row[0])) {
            route.gateway_p95_nanos = whole(&row[1]);
            route.upstream_p95_nanos = whole(&row[2]);
        }
    })?;
    let mut clients: HashMap<Box<str>, BTreeMap<&str, ClientCounts>> = HashMap::new();
    grouper.each_row(&[ROUTE_KEY, CLIENT_KEY, OUTCOME_KEY], vec![StatFunction::Count(None)], &mut |row| {
        let Some((route, _)) = routes.get_key_value(text(&row[0])) else { return };
        if text(&row[1]).is_empty() {
            return;
        }
        let counts = clients.entry(text(&row[1]).into()).or_default().entry(route).or_default();
        let requests = whole(&row[3]).unwrap_or(0).unsigned_abs();
        counts.requests += requests;
        if Outcome::named(text(&row[2])).is_some_and(|outcome| Outcome::REFUSALS.contains(&outcome)) {
            counts.refused += requests;
        }
    })?;
    result.client_count = clients.len();
    for (client, by_route) in &clients {
        let mut all = ClientCounts::default();
        for (route, counts) in by_route {
            all.requests += counts.requests;
            all.refused += counts.refused;
            if let Some(route) = routes.get_mut(route) {
                keep_first(&mut route.clients, ROUTE_CLIENTS_MAX, client, *counts, |counts| (counts.requests, 0));
            }
        }
        keep_first(&mut result.clients, CLIENTS_MAX, client, all, |counts| (counts.refused, counts.requests));
    }
    result.routes = routes.into_values().collect();
    result.routes.sort_by_key(|route| Reverse(route.stats.requests));
    Ok(result)
}

#[derive(Debug, Clone, Copy, Default)]
struct ClientCounts {
    requests: u64,
    refused: u64,
}

/// Adds a client to a ranking, if it is among the first. A higher weight comes first, and then the name decides.
fn keep_first(
    ranking: &mut Vec<ClientStats>,
    count_max: usize,
    client: &str,
    counts: ClientCounts,
    weight: fn(ClientCounts) -> (u64, u64),
) {
    let index = ranking.partition_point(|other| {
        let others = ClientCounts { requests: other.requests, refused: other.refused };
        (Reverse(weight(others)), &*other.client) < (Reverse(weight(counts)), client)
    });
    if index < count_max {
        ranking
            .insert(index, ClientStats { client: client.into(), requests: counts.requests, refused: counts.refused });
        ranking.truncate(count_max);
    }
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

/// Groups the requests of a gateway, and adds what that takes to a result.
struct Grouper<'a> {
    snapshot: &'a Snapshot,
    filter: Filter,
    range: TimeRange,
    guard: &'a QueryGuard,
    result: &'a mut RoutesResult,
}

impl Grouper<'_> {
    /// A row has a cell for each key, and then one for each function.
    fn each_row(
        &mut self,
        keys: &[&str],
        functions: Vec<StatFunction>,
        each: &mut dyn FnMut(&[Cell]),
    ) -> Result<(), QueryError> {
        let groups = keys.iter().map(|key| GroupColumn { by: StatGroup::Field(field(key)), name: None }).collect();
        let columns = functions.into_iter().map(|function| StatColumn { function, name: None }).collect();
        let pipes = vec![Pipe::Stats { columns, groups }];
        let request = PipelineRequest {
            filter: self.filter.clone(),
            pipes,
            range: self.range,
            rows_max: usize::MAX,
            now: self.range.end,
        };
        let found = pipeline(self.snapshot, &request, self.guard)?;
        self.result.cut_short = self.result.cut_short.or(found.cut_short);
        self.result.work = self.result.work.and(found.work);
        let PipelineRows::Table { rows, .. } = &found.rows else { unreachable!("`stats` makes a table") };
        for row in rows {
            each(row);
        }
        Ok(())
    }
}

fn field(key: &str) -> Field {
    Field::Attribute(key.into())
}

fn text(cell: &Cell) -> &str {
    if let Cell::Value(Value::Str(text)) = cell { text } else { "" }
}

#[expect(clippy::cast_possible_truncation, reason = "nanoseconds need no fraction, and the cast saturates")]
fn whole(cell: &Cell) -> Option<i64> {
    match cell {
        Cell::Value(Value::Int(number)) => Some(*number),
        Cell::Value(Value::Double(number)) if number.is_finite() => Some(*number as i64),
        Cell::Value(_) | Cell::Missing | Cell::Time(_) | Cell::Duration(_) => None,
    }
}
