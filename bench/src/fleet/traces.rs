//! The traces of 60 services in three tiers behind a gateway, and what the responses about them must be.
//!
//! Any trace can be made again from its number alone. It is a tree of [`Hop`]s; [`super::written`] turns each hop into
//! the spans of its services and their sidecars.
//!
//! Start at [`FleetTraces::new`].

use super::portion::FleetRecords;
use super::{Counts, FleetPageSettings, HOUR, INCIDENT, LEAD, with_lead, written};
use crate::harness::load::{Batches, OTLP_TRACES, Route};
use crate::workloads::random::Random;
use basics::Timestamp;
use model::{Signal, TimeRange};
use std::collections::BTreeMap;
use std::ops::Range;

/// The services of each tier, by number. Those of one tier call those of the next; the first is the gateway.
const TIERS: [Range<usize>; 4] = [0..1, 1..13, 13..37, 37..61];
/// The service of the incident.
pub(super) const FAILING: usize = 40;
/// The instances of each service.
pub(super) const INSTANCES: usize = 3;
/// The routes of each service.
pub(super) const ROUTES: usize = 6;
/// How many services each service calls, except the gateway, which calls all of the first tier.
const CALLEES: usize = 4;
/// One request in this many fails by itself, usually and during the incident.
const FAILS_IN: usize = 500;
const FAILS_IN_INCIDENT: usize = 2;
/// No trace takes this long, and none begins this shortly before either end of the hour.
const LONGEST_NANOS: i64 = 2_000_000_000;
/// Exporters send at least this often, and sooner when the whole fleet has this many spans.
const EXPORT_SECONDS: u64 = 10;
const EXPORT_SPANS: u64 = 20_000;

const ROLES: [&str; 12] = [
    "cart", "checkout", "catalog", "stock", "pricing", "payment", "fraud", "shipping", "mail", "users", "search",
    "media",
];
const KINDS: [&str; 5] = ["web", "api", "rules", "store", "worker"];
const NAMESPACES: [&str; 4] = ["shop", "finance", "platform", "logistics"];

/// The traces of the hour and of the minutes before it.
pub(super) struct FleetTraces {
    pub(super) hour: TimeRange,
    pub(super) has_sidecars: bool,
    pub(super) known: ExpectedResults,
    count: u64,
    spans: u64,
}

/// What the responses about the hour must be.
#[derive(Default)]
pub(super) struct ExpectedResults {
    pub(super) spans_in_hour: u64,
    /// By service.
    pub(super) requests: Counts,
    /// By caller and callee.
    pub(super) calls: Counts,
}

/// One request to a service.
#[derive(Debug, Clone, Copy)]
pub(super) struct Hop {
    /// The index of the calling hop; `None` at the gateway.
    pub(super) caller: Option<usize>,
    pub(super) service: usize,
    pub(super) instance: usize,
    pub(super) route: usize,
    /// The ids of its spans are derived from this.
    pub(super) id: u64,
    /// In nanoseconds, as the caller sees it.
    pub(super) start: i64,
    pub(super) duration: i64,
    pub(super) has_failed: bool,
    /// The service has a span for a function of its own.
    pub(super) has_function: bool,
}

/// A trace; each hop comes after its caller.
pub(super) struct Trace {
    pub(super) id: [u8; 16],
    pub(super) hops: Vec<Hop>,
}

pub(super) fn service_name(service: usize) -> String {
    match service.checked_sub(1) {
        None => "istio-ingressgateway".to_owned(),
        Some(number) => format!("{}-{}", ROLES[number % ROLES.len()], KINDS[number / ROLES.len()]),
    }
}

pub(super) fn service_namespace(service: usize) -> &'static str {
    if service == 0 { "istio-system" } else { NAMESPACES[service % NAMESPACES.len()] }
}

/// The version of a service at a time. The failing service is released when its incident begins.
pub(super) fn version_at(service: usize, time: i64, hour: TimeRange) -> &'static str {
    if is_in_incident(service, time, hour) { "3.15.0" } else { "3.14.1" }
}

fn is_in_incident(service: usize, time: i64, hour: TimeRange) -> bool {
    service == FAILING && time >= hour.end.saturating_sub(INCIDENT).0
}

impl FleetTraces {
    /// Plans the traces, and counts them.
    pub(super) fn new(settings: &FleetPageSettings, hour: TimeRange) -> FleetTraces {
        const SAMPLE: u64 = 10_000;
        let has_sidecars = settings.has_sidecars;
        let known = ExpectedResults::default();
        let mut traces = FleetTraces { hour, has_sidecars, known, count: SAMPLE, spans: 0 };
        let sampled: u64 = (0..SAMPLE).map(|number| traces.spans(&traces.trace(number))).sum();
        traces.count = with_lead(settings.spans) * SAMPLE / sampled;
        let mut counts: BTreeMap<(Option<usize>, usize), [u64; 2]> = BTreeMap::new();
        for number in 0..traces.count {
            let trace = traces.trace(number);
            let spans = traces.spans(&trace);
            traces.spans += spans;
            if trace.hops[0].start < hour.start.0 {
                continue;
            }
            traces.known.spans_in_hour += spans;
            for hop in &trace.hops {
                let caller = hop.caller.map(|caller| trace.hops[caller].service);
                let [requests, errors] = counts.entry((caller, hop.service)).or_default();
                *requests += 1;
                *errors += u64::from(hop.has_failed);
            }
        }
        for ((caller, service), counts) in counts {
            let requests = traces.known.requests.entry(vec![service_name(service)]).or_default();
            *requests = [requests[0] + counts[0], requests[1] + counts[1]];
            traces.known.calls.extend(caller.map(|caller| (vec![service_name(caller), service_name(service)], counts)));
        }
        traces
    }

    fn spans(&self, trace: &Trace) -> u64 {
        let mut spans = 0;
        written::for_each_span(trace, self.has_sidecars, &mut |_| spans += 1);
        spans
    }

    fn trace(&self, number: u64) -> Trace {
        let mut random = Random::new(number.wrapping_mul(0x2545_f491_4f6c_dd1d));
        let index = (number as f64 + random.fraction()) / self.count as f64;
        let mut start = self.start().saturating_add((HOUR + LEAD).mul_f64(index)).0;
        // A trace is wholly within the hour or wholly outside, so that its calls are counted without doubt.
        if [self.hour.start, self.hour.end].iter().any(|end| (end.0 - LONGEST_NANOS..=end.0).contains(&start)) {
            start -= LONGEST_NANOS;
        }
        let id = random.bytes16();
        let mut hops = Vec::with_capacity(8);
        // From 20 ms to 1.3 s; short ones are far more frequent.
        let duration = scaled(20_000_000, 2f64.powf(random.fraction() * random.fraction() * 6.0));
        self.add_hop(&mut hops, 0, 0, None, start / 1_000 * 1_000..start / 1_000 * 1_000 + duration, &mut random);
        Trace { id, hops }
    }

    /// Adds the request to a service of a tier, and the calls that it makes. True when it fails.
    fn add_hop(
        &self,
        hops: &mut Vec<Hop>,
        tier: usize,
        service: usize,
        caller: Option<usize>,
        times: Range<i64>,
        random: &mut Random,
    ) -> bool {
        let fails_in = if is_in_incident(service, times.start, self.hour) { FAILS_IN_INCIDENT } else { FAILS_IN };
        let index = hops.len();
        let start = times.start;
        let duration = times.end - times.start;
        hops.push(Hop {
            caller,
            service,
            instance: random.pick(INSTANCES),
            route: random.skewed(ROUTES),
            id: random.next(),
            start,
            duration,
            has_failed: tier > 0 && random.pick(fails_in) == 0,
            has_function: tier > 0 && random.pick(2) == 0,
        });
        let Some(callees) = TIERS.get(tier + 1) else { return hops[index].has_failed };
        let calls = if tier == 0 { 1 } else { random.pick(3) };
        for call in 0..calls {
            let callee = match tier {
                0 => random.pick(callees.len()),
                _ => (service * 2 + random.skewed(CALLEES)) % callees.len(),
            };
            let begins = start + scaled(duration, 0.1 + 0.4 * call as f64);
            let times = begins..begins + scaled(duration, 0.15 + 0.2 * random.fraction());
            let has_failed = self.add_hop(hops, tier + 1, callees.start + callee, Some(index), times, random);
            hops[index].has_failed |= has_failed;
        }
        hops[index].has_failed
    }
}

/// A multiple of some nanoseconds, in whole microseconds.
fn scaled(nanos: i64, factor: f64) -> i64 {
    #[expect(clippy::cast_possible_truncation, reason = "at most some seconds")]
    let micros = (nanos as f64 * factor / 1_000.0) as i64;
    micros * 1_000
}

impl Batches for FleetTraces {
    const SIGNAL: Signal = Signal::Spans;
    const ROUTE: Route = OTLP_TRACES;

    fn start(&self) -> Timestamp {
        self.hour.start.saturating_sub(LEAD)
    }

    fn records(&self) -> u64 {
        self.spans
    }

    fn batches(&self) -> u64 {
        ((HOUR + LEAD).as_secs() / EXPORT_SECONDS).max(self.spans / EXPORT_SPANS)
    }

    fn batch(&self, number: u64) -> Vec<Vec<u8>> {
        let first_of = |batch: u64| self.count * batch / self.batches();
        written::requests(self, (first_of(number)..first_of(number + 1)).map(|number| self.trace(number)))
    }
}

impl FleetRecords for FleetTraces {
    fn records_before(&self, batch: u64) -> u64 {
        let later = self.count * batch / self.batches()..self.count;
        self.spans - later.map(|number| self.spans(&self.trace(number))).sum::<u64>()
    }
}
