//! What gateways have sent so far: their kinds and their routes.
//!
//! It is kept in memory only. After a restart, the first requests teach it again.

use super::paths::{Growth, Paths};
use super::request::{Attempt, Request};
use super::sources::Sources;
use super::spans::Step;
use crate::limits::{ALL_ROUTES_MAX, GATEWAY_ORPHANS_MAX, GATEWAYS_MAX, LIMITER_GAP_MAX, ROUTES_MAX, ROUTES_MIN};
use basics::{TenantId, TextHash, Timestamp};
use model::conventions::gateways::Gateway;
use model::gateway::{NO_ROUTE, Outcome};
use model::{ProxyRefusal, Stream};
use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

/// The route of requests whose own is beyond the limit.
const OTHER_ROUTES: &str = "(other)";

/// A service of a tenant. Its routes are taken to be alike in all its places.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct ServiceKey(pub(super) TenantId, u64);

impl ServiceKey {
    pub(super) fn new(tenant: TenantId, stream: &Stream) -> ServiceKey {
        ServiceKey(tenant, hash(stream.service().unwrap_or_default()))
    }
}

/// Stands for a name that need not be shown. It is 0 for an empty one.
pub(super) fn hash(name: &str) -> u64 {
    if name.is_empty() { 0 } else { BuildHasherDefault::<DefaultHasher>::new().hash_one(name) }
}

/// Tells a span of a gateway from all others.
pub(super) type SpanKey = (ServiceKey, [u8; 16], [u8; 8]);

/// All gateways.
#[derive(Debug, Default)]
pub(super) struct KnownGateways {
    gateways: HashMap<ServiceKey, KnownGateway, TextHash>,
    pub(super) sources: Sources,
    /// The steps whose requests have not come yet, by their missing ancestor. The newer generation is the first.
    orphans: [HashMap<SpanKey, Step, TextHash>; 2],
    /// The routes and segments of all gateways.
    route_count: usize,
}

/// One gateway.
#[derive(Debug, Default)]
pub(super) struct KnownGateway {
    /// Its kind, as its spans show it.
    pub(super) of_spans: Option<&'static Gateway>,
    /// Its kind, as its access log shows it.
    pub(super) of_lines: Option<&'static Gateway>,
    /// The hash of the container that writes that log. The service's other containers may log requests too.
    pub(super) container: u64,
    /// Some line has named the attempt of its request, so a line without one had none.
    pub(super) logs_attempts: bool,
    /// When a request was last passed to each upstream, if the gateway's limiter is told by that.
    passed: HashMap<u64, Timestamp, TextHash>,
    paths: Paths,
    routes: HashSet<Box<str>, TextHash>,
    last_seen: Option<Timestamp>,
}

/// What is decided about a request.
#[derive(Debug)]
pub(super) struct Verdict {
    pub(super) route: String,
    /// Empty if it is not known.
    pub(super) upstream: String,
    pub(super) outcome: Outcome,
    pub(super) refusal: Option<ProxyRefusal>,
}

impl KnownGateways {
    pub(super) fn get(&self, service: ServiceKey) -> Option<&KnownGateway> {
        self.gateways.get(&service)
    }

    /// The gateway of a service, which is added if it is new.
    pub(super) fn entry(&mut self, service: ServiceKey, now: Timestamp) -> &mut KnownGateway {
        if self.gateways.len() >= GATEWAYS_MAX && !self.gateways.contains_key(&service) {
            let oldest = self.gateways.iter().min_by_key(|(_, gateway)| gateway.last_seen).map(|(key, _)| *key);
            let forgotten = oldest.and_then(|oldest| self.gateways.remove(&oldest));
            self.route_count -= forgotten.map_or(0, |gateway| gateway.route_count());
        }
        let gateway = self.gateways.entry(service).or_default();
        gateway.last_seen = Some(now);
        gateway
    }

    /// Decides about a request. Those that were passed on must come first, since the others may need their routes.
    pub(super) fn resolve(
        &mut self,
        service: ServiceKey,
        kind: &Gateway,
        request: &Request<'_>,
        now: Timestamp,
    ) -> Verdict {
        let count_max = if self.route_count < ALL_ROUTES_MAX { ROUTES_MAX } else { ROUTES_MIN };
        let gateway = self.entry(service, now);
        let before = gateway.route_count();
        let verdict = gateway.resolve(kind, request, count_max);
        let added = gateway.route_count() - before;
        self.route_count += added;
        verdict
    }

    pub(super) fn orphan(&self, ancestor: &SpanKey) -> Option<&Step> {
        self.orphans.iter().find_map(|generation| generation.get(ancestor))
    }

    pub(super) fn remember_orphan(&mut self, ancestor: SpanKey, step: Step) {
        let [newer, older] = &mut self.orphans;
        if newer.len() >= GATEWAY_ORPHANS_MAX {
            *older = std::mem::take(newer);
        }
        newer.insert(ancestor, step);
    }
}

impl KnownGateway {
    fn route_count(&self) -> usize {
        self.paths.len() + self.routes.len()
    }

    /// Whether a request has had this route.
    pub(super) fn has_route(&self, route: &str) -> bool {
        self.routes.contains(route)
    }

    /// Whether a request is a 503 of the rate limiter, by the requests before it. They must come in the order of their times.
    pub(super) fn is_limited(&mut self, request: &Request<'_>, end: Timestamp) -> bool {
        let upstream = hash(&request.upstream);
        if request.attempt.is_made() {
            if self.passed.len() >= ROUTES_MAX {
                self.passed.clear();
            }
            self.passed.insert(upstream, end);
            return false;
        }
        request.status == Some(503)
            && self.passed.get(&upstream).is_some_and(|last| end.since(*last) <= LIMITER_GAP_MAX)
    }

    fn resolve(&mut self, kind: &Gateway, request: &Request<'_>, count_max: usize) -> Verdict {
        let is_lost = request.status == Some(404) || request.stated == Some(Outcome::NoRoute);
        let growth = match request.attempt {
            _ if is_lost || self.paths.len() >= count_max => Growth::None,
            Attempt::NotMade => Growth::Half,
            Attempt::Unknown | Attempt::Made | Attempt::Answered(_) | Attempt::Unanswered => Growth::All,
        };
        let template = self.paths.template(&request.path, growth);
        let named = self.bounded(&request.route, count_max);
        let may_learn = growth == Growth::All || (!is_lost && self.paths.is_proxied(&template));
        // A fallback's span may have lost the route of its attempt.
        if request.attempt.is_made() && may_learn && !(request.is_forwarded && named.is_empty()) {
            self.paths.learn(&template, named, &request.upstream);
        }
        let is_proxied = self.paths.is_proxied(&template);
        let outcome = request.outcome(kind, is_proxied);
        let target = self.paths.target(&template).filter(|target| named.is_empty() || *target.route == *named);
        // A template with a star has paths of all kinds, so it does not say that a lost one once had a route.
        let is_unknown = outcome == Outcome::NoRoute && (!is_proxied || template.ends_with('*'));
        let upstream = match target {
            _ if matches!(outcome, Outcome::NoRoute | Outcome::GatewayFailed) => "",
            Some(target) if request.upstream.is_empty() => &target.upstream,
            _ => &*request.upstream,
        };
        let upstream = upstream.to_owned();
        let route = match target {
            _ if is_unknown => NO_ROUTE.to_owned(),
            _ if !named.is_empty() => named.to_owned(),
            Some(target) if !target.route.is_empty() => target.route.to_string(),
            _ => template,
        };
        let is_own_response = request.stated.is_some() || request.attempt == Attempt::NotMade;
        let refusal = if is_own_response { ProxyRefusal::with_outcome(outcome) } else { None };
        Verdict { route, upstream, outcome, refusal }
    }

    /// Returns the name of a route, unless it is one too many.
    fn bounded<'a>(&mut self, route: &'a str, count_max: usize) -> &'a str {
        if route.is_empty() || self.routes.contains(route) {
            return route;
        }
        if self.routes.len() >= count_max {
            return OTHER_ROUTES;
        }
        self.routes.insert(route.into());
        route
    }
}
