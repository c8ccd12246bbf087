//! The traces of the mixed fleet. A seed draws each service's callees, routes and own attributes.
//!
//! A service calls only services with higher numbers, and its database. One request in 500 fails with an exception.
//!
//! Start at [`FleetTraces::generate`].

use crate::workloads::mixed_fleet::{MixedFleet, NOUNS, PODS, Pod};
use crate::workloads::protobuf::{
    put_bytes, put_fixed64, put_int_attribute, put_nested, put_number, put_text, put_text_attribute,
};
use crate::workloads::random::Random;
use basics::Timestamp;
use model::TimeRange;
use std::collections::BTreeMap;
use std::time::Duration;

/// Traces begin at this many services.
const ENTRY_SERVICES: usize = 3;
const DEPTH_MAX: usize = 4;
const REQUEST_SPANS: u64 = 1_000;
/// No trace takes this long.
const DURATION_MAX: Duration = Duration::from_secs(2);
/// OTLP's numbers for kinds of spans.
const SERVER: u64 = 2;
const CLIENT: u64 = 3;

pub(super) struct FleetTraces {
    services: Vec<Service>,
}

/// Whether the incident is going on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Health {
    Usual,
    Failing,
}

/// The spans of a range of time.
pub(super) struct SpanRequests {
    pub(super) requests: Vec<Vec<u8>>,
    pub(super) count: u64,
    pub(super) first_trace_id: [u8; 16],
}

struct Service {
    host: String,
    callees: Vec<usize>,
    routes: Vec<Route>,
    /// The keys of attributes that only this service has.
    own_keys: Vec<String>,
}

struct Route {
    table: &'static str,
    template: String,
}

/// Where a span is in its trace.
#[derive(Clone, Copy)]
struct SpanFrame {
    pod: Pod,
    id: u64,
    parent: Option<u64>,
    start: Timestamp,
    duration: Duration,
    has_failed: bool,
}

struct TraceWriter<'a> {
    traces: &'a FleetTraces,
    health: Health,
    random: &'a mut Random,
    trace_id: [u8; 16],
    by_pod: BTreeMap<Pod, Vec<u8>>,
    span_count: u64,
}

impl FleetTraces {
    pub(super) fn new(fleet: &MixedFleet, random: &mut Random) -> FleetTraces {
        let mut services: Vec<Service> = Vec::new();
        for number in 0..fleet.service_count() {
            let name = fleet.service_name(number);
            let tables = &NOUNS[..3 + random.pick(10)];
            let routes = tables.iter().map(|table| Route { table, template: format!("/{name}/{table}s/{{id}}") });
            let own_keys = NOUNS[..=random.pick(5)].iter().map(|noun| format!("app.{name}.{noun}")).collect();
            if number >= ENTRY_SERVICES {
                for _ in 0..=random.pick(2) {
                    services[random.pick(number / 3)].callees.push(number);
                }
            }
            let host = format!("{name}.shop.svc.cluster.local");
            services.push(Service { host, callees: Vec::new(), routes: routes.collect(), own_keys });
        }
        FleetTraces { services }
    }

    /// The service of the incident.
    pub(super) fn failing_service(&self) -> usize {
        self.services[0].callees[0]
    }

    /// Spreads whole traces over a range until they have `spans` spans.
    pub(super) fn generate(
        &self,
        fleet: &MixedFleet,
        range: TimeRange,
        spans: u64,
        health: Health,
        random: &mut Random,
    ) -> SpanRequests {
        let first_trace_id = random.bytes16();
        let length = range.end.since(range.start).saturating_sub(DURATION_MAX);
        let mut writer = TraceWriter {
            traces: self,
            health,
            random,
            trace_id: first_trace_id,
            by_pod: BTreeMap::new(),
            span_count: 0,
        };
        let mut requests = Vec::new();
        while writer.span_count < spans {
            let request_end = spans.min(writer.span_count + REQUEST_SPANS);
            while writer.span_count < request_end {
                let share = (writer.span_count as f64 + writer.random.fraction()) / spans as f64;
                let start = range.start.saturating_add(length.mul_f64(share));
                let duration = Duration::from_secs_f64(writer.random.log_normal(0.06)).min(DURATION_MAX);
                let service = writer.random.skewed(ENTRY_SERVICES);
                writer.add_request(service, None, start, duration, 0);
                writer.trace_id = writer.random.bytes16();
            }
            requests.push(fleet.otlp_request(&std::mem::take(&mut writer.by_pod)));
        }
        SpanRequests { requests, count: writer.span_count, first_trace_id }
    }
}

impl TraceWriter<'_> {
    /// Adds the server span of a request, and all spans below it. True when the request fails.
    fn add_request(
        &mut self,
        service: usize,
        parent: Option<u64>,
        start: Timestamp,
        duration: Duration,
        depth: usize,
    ) -> bool {
        let Service { callees, routes, own_keys, .. } = &self.traces.services[service];
        let is_in_incident = self.health == Health::Failing && service == self.traces.failing_service();
        let throws = self.random.pick(if is_in_incident { 2 } else { 500 }) == 0;
        let pod = Pod::new(service, start, self.random.pick(PODS));
        let mut frame = SpanFrame { pod, id: self.random.next() | 1, parent, start, duration, has_failed: throws };
        let route = &routes[self.random.skewed(routes.len())];
        let item = self.random.next() % 200_000;
        if self.random.pick(2) == 0 {
            self.add_statement(frame, route, item);
        }
        let calls = if callees.is_empty() || depth == DEPTH_MAX { 0 } else { 1 + self.random.pick(2) };
        for call in 0..calls {
            let callee = callees[self.random.skewed(callees.len())];
            let client = self.child(frame, call + 1);
            frame.has_failed |= self.add_call(client, callee, depth);
        }
        self.add_span(frame, &format!("GET {}", route.template), SERVER, |out| {
            put_http_attributes(out, frame);
            put_text_attribute(out, 9, "http.route", &route.template);
            put_text_attribute(out, 9, "url.path", &route.template.replace("{id}", &item.to_string()));
            for (key, shift) in own_keys.iter().zip((8..).step_by(8)) {
                put_int_attribute(out, 9, key, (frame.id >> shift) % 100);
            }
            if throws {
                put_nested(out, 11, |event| put_exception(event, start, route, item));
            }
        });
        frame.has_failed
    }

    fn add_call(&mut self, mut client: SpanFrame, callee: usize, depth: usize) -> bool {
        let received = client.start.saturating_add(client.duration / 50);
        client.has_failed = self.add_request(callee, Some(client.id), received, client.duration * 19 / 20, depth + 1);
        let host = &self.traces.services[callee].host;
        self.add_span(client, "GET", CLIENT, |out| {
            put_http_attributes(out, client);
            put_text_attribute(out, 9, "server.address", host);
            put_int_attribute(out, 9, "server.port", 8080);
        });
        client.has_failed
    }

    fn add_statement(&mut self, request: SpanFrame, route: &Route, item: u64) {
        // A quarter of the services write their values into their statements.
        let value = if request.pod.service % 4 == 1 { item.to_string() } else { "?".to_owned() };
        let statement = format!("SELECT id, name, updated_at FROM {}s WHERE id = {value}", route.table);
        let frame = self.child(request, 0);
        self.add_span(frame, &format!("SELECT {}s", route.table), CLIENT, |out| {
            put_text_attribute(out, 9, "db.system.name", "postgresql");
            put_text_attribute(out, 9, "db.namespace", "shop");
            put_text_attribute(out, 9, "db.query.text", &statement);
        });
    }

    /// A child in the first, second or last third of its parent.
    fn child(&mut self, parent: SpanFrame, third: usize) -> SpanFrame {
        SpanFrame {
            pod: parent.pod,
            id: self.random.next() | 1,
            parent: Some(parent.id),
            start: parent.start.saturating_add(parent.duration.mul_f64(0.02 + 0.32 * third as f64)),
            duration: parent.duration.mul_f64(0.15 + 0.15 * self.random.fraction()),
            has_failed: false,
        }
    }

    fn add_span(&mut self, frame: SpanFrame, name: &str, kind: u64, put_rest: impl FnOnce(&mut Vec<u8>)) {
        self.span_count += 1;
        put_nested(self.by_pod.entry(frame.pod).or_default(), 2, |out| {
            put_bytes(out, 1, &self.trace_id);
            put_bytes(out, 2, &frame.id.to_be_bytes());
            if let Some(parent) = frame.parent {
                put_bytes(out, 4, &parent.to_be_bytes());
            }
            put_text(out, 5, name);
            put_number(out, 6, kind);
            put_fixed64(out, 7, frame.start.0.cast_unsigned());
            put_fixed64(out, 8, frame.start.saturating_add(frame.duration).0.cast_unsigned());
            put_rest(out);
            if frame.has_failed {
                put_nested(out, 15, |status| put_number(status, 3, 2));
            }
        });
    }
}

fn put_http_attributes(out: &mut Vec<u8>, frame: SpanFrame) {
    put_text_attribute(out, 9, "http.request.method", "GET");
    put_int_attribute(out, 9, "http.response.status_code", if frame.has_failed { 500 } else { 200 });
}

fn put_exception(event: &mut Vec<u8>, time: Timestamp, route: &Route, item: u64) {
    let kind = "java.lang.IllegalStateException";
    let message = format!("{} {item} is locked", route.table);
    let library = "\n\tat org.apache.catalina.core.FilterChain.doFilter(FilterChain.java:166)".repeat(30);
    let stack = format!("{kind}: {message}\n\tat shop.{}.Controller.get(Controller.java:41){library}", route.table);
    put_fixed64(event, 1, time.0.cast_unsigned());
    put_text(event, 2, "exception");
    put_text_attribute(event, 3, "exception.type", kind);
    put_text_attribute(event, 3, "exception.message", &message);
    put_text_attribute(event, 3, "exception.stacktrace", &stack);
}
