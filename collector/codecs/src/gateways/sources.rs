//! Decides whether a request counts by its span or by its line, so that it counts once.
//!
//! Always true: the requests that ended in a [logged](Sources::logged) time count by their lines, and all others by their spans.

use super::known::{ServiceKey, hash};
use crate::limits::{GATEWAY_CLOCK_SLACK, GATEWAY_SPANS_LAPSE, PLACES_MAX, TRACED_SERVICES_MAX};
use basics::{TenantId, TextHash, Timestamp};
use model::{ENVIRONMENT_KEYS, Stream, TimeRange};
use std::collections::{HashMap, HashSet};
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);
/// A line from further ahead has a wrong time, and says nothing about the spans until then.
const AHEAD_MAX: Duration = Duration::from_secs(60);

/// Where a service runs: the hashes of its environment, cluster and namespace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Place([u64; 3]);

impl Place {
    pub(super) fn new(stream: &Stream) -> Place {
        let keys = [&ENVIRONMENT_KEYS[..], &["k8s.cluster.name"], &["k8s.namespace.name"]];
        Place(keys.map(|keys| hash(stream.resource_text_by(keys).unwrap_or_default())))
    }

    /// Whether nothing tells two places apart. An agent and an SDK may not state the same things.
    fn may_be(self, other: Place) -> bool {
        self.0.into_iter().zip(other.0).all(|(ours, others)| ours == others || ours == 0 || others == 0)
    }
}

/// A value for each place of each service.
type ByPlace<T> = HashMap<ServiceKey, Vec<(Place, T)>, TextHash>;

#[derive(Debug, Default)]
pub(super) struct Sources {
    /// When the last span was sent.
    traced: ByPlace<Timestamp>,
    logged: ByPlace<TimeRange>,
    /// The tenants whose stored spans have been looked at.
    recalled: HashSet<TenantId, TextHash>,
}

impl Sources {
    /// True the first time for each tenant. Its stored spans must then be noted, since they were sent before the start.
    pub(super) fn must_recall(&mut self, tenant: TenantId) -> bool {
        self.recalled.insert(tenant)
    }

    /// Whether a tenant has sent a line of an access log.
    pub(super) fn has_access_logs(&self, tenant: TenantId) -> bool {
        self.recalled.contains(&tenant)
    }

    /// The time whose requests count by their lines.
    pub(super) fn logged(&self, service: ServiceKey, place: Place) -> Option<TimeRange> {
        values(&self.logged, service, place).max_by_key(|logged| logged.end)
    }

    /// Notes that a service sends spans. From then on they count instead of its access log.
    pub(super) fn note_spans(&mut self, service: ServiceKey, place: Place, time: Timestamp) {
        let last = slot(&mut self.traced, service, place, time);
        *last = time.max(*last);
    }

    /// Whether a line counts whose request ended at `end`. If so, the span of that request will not.
    pub(super) fn counts_line(&mut self, service: ServiceKey, place: Place, end: Timestamp, now: Timestamp) -> bool {
        let last_span = values(&self.traced, service, place).max();
        if last_span.is_some_and(|last| end.since(last) < GATEWAY_SPANS_LAPSE) {
            return self.logged(service, place).is_some_and(|logged| logged.contains(end));
        }
        if end.since(now) > AHEAD_MAX {
            return true;
        }
        let ends = possible_ends(end);
        let logged = slot(&mut self.logged, service, place, ends);
        // Spans have counted since the earlier lines.
        if last_span.is_some_and(|last| logged.start <= last) {
            *logged = ends;
        }
        *logged = TimeRange { start: logged.start.min(ends.start), end: logged.end.max(ends.end) };
        true
    }
}

/// When the span may end of a request whose line has this end. nginx writes whole seconds.
fn possible_ends(end: Timestamp) -> TimeRange {
    if end.0 % 1_000_000_000 == 0 {
        return TimeRange { start: end, end: end.saturating_add(SECOND) };
    }
    TimeRange { start: end.saturating_sub(GATEWAY_CLOCK_SLACK), end: end.saturating_add(GATEWAY_CLOCK_SLACK) }
}

/// The values of all places that may be this one.
fn values<T: Copy>(all: &ByPlace<T>, service: ServiceKey, place: Place) -> impl Iterator<Item = T> {
    let places = all.get(&service).into_iter().flatten();
    places.filter(move |(known, _)| known.may_be(place)).map(|(_, value)| *value)
}

/// The value of exactly this place, which is `first` if the place is new.
fn slot<T>(all: &mut ByPlace<T>, service: ServiceKey, place: Place, first: T) -> &mut T {
    if all.len() >= TRACED_SERVICES_MAX {
        all.clear();
    }
    let places = all.entry(service).or_default();
    let index = places.iter().position(|(known, _)| *known == place).unwrap_or_else(|| {
        if places.len() >= PLACES_MAX {
            places.remove(0);
        }
        places.push((place, first));
        places.len() - 1
    });
    &mut places.get_mut(index).expect("the place was found or added").1
}
