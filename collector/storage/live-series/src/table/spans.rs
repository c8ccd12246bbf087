//! Rate, errors and duration of services, counted from their spans.
//!
//! The names are those that Grafana's dashboards for traces query. A span counts once, at its end, for as many as its sampling says.
//! How the counts are kept and limited is in `counted.rs`.
//!
//! The requests of a service are its own request spans, and those of its inbound proxy that none of its own answers.
//! The spans of an outbound proxy are only calls. The top span of a gateway is a request, whatever its kind, and
//! so is the root span of a trace. All other spans have the label `is_request="false"`.

mod reader;
mod remote;
mod repeats;
mod tokens;

use crate::calls::{Calls, Edge, Outcome, ProxiedRequest, SIDE_BYTES, Service, Side, SpanKey, key_of};
use crate::labels::cut;
use crate::limits::{ADDRESSES_MAX, COUNTED_SERVICES_MAX, LABEL_BYTES_MAX, PRODUCERS_SHARE};
use crate::numbers;
use crate::table::counted::{CountedMetric, Measurement, OTHER, Tier, WithHistory};
use crate::table::{FamilyKind, Table};
use crate::timing::Timing;
use basics::{TextHash, Timestamp};
use model::{
    DecodedRecords, ENVIRONMENT_LABELS, Peer, PeerKind, PointExemplar, ProxyRole, ServiceId, ServiceNames, SpanKind,
    SpanStatus, Stream,
};
use reader::SpanReader;
use repeats::Repeats;
use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault};
use std::sync::Arc;
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128_with_seed};

const OF_OPERATION: [CountedMetric; 2] = [
    ("traces_spanmetrics_calls_total", FamilyKind::Counter, "Spans by service, name, kind and status."),
    ("traces_spanmetrics_latency", FamilyKind::Histogram, "Duration of spans in seconds."),
];
const OF_EDGE: [CountedMetric; 4] = [
    ("traces_service_graph_request_total", FamilyKind::Counter, "Calls between services."),
    ("traces_service_graph_request_failed_total", FamilyKind::Counter, "Calls that failed."),
    (
        "traces_service_graph_request_server_seconds",
        FamilyKind::Histogram,
        "Duration of calls, measured by the server.",
    ),
    (
        "traces_service_graph_request_client_seconds",
        FamilyKind::Histogram,
        "Duration of calls, measured by the client.",
    ),
];
const REFUSALS: CountedMetric =
    ("traces_proxy_refusals_total", FamilyKind::Counter, "Requests that a service's proxy refused.");
const RETRIES: CountedMetric = ("traces_proxy_retries_total", FamilyKind::Counter, "Retries by a service's proxy.");

/// The slots of the series that are counted from spans, and the recent spans that later ones depend on.
#[derive(Debug, Default)]
pub(crate) struct SpanSeries {
    operations: HashMap<u128, SeriesSlots<2>, BuildHasherDefault<crate::table::PassThroughHasher>>,
    edges: HashMap<Edge, SeriesSlots<4>, TextHash>,
    pub(crate) calls: Calls,
    pub(crate) repeats: Repeats,
    /// What the table is charged for those two.
    charged_bytes: u64,
    /// What is left of the weights of proxies' refusals and retries.
    proxy_carry: Carry,
    /// The services that have sent spans.
    ids: HashSet<ServiceId>,
    names: ServiceNames,
    /// The service that answers at each address that names none; `None` where several do. It gets the calls that fail there.
    answering: HashMap<Box<str>, Option<Box<str>>>,
    /// The names of those that have sent spans themselves, not only through a proxy.
    instrumented: HashSet<Box<str>>,
}

/// The slots of the series of one operation or edge, in the order of their metrics.
#[derive(Debug, Clone, Copy)]
struct SeriesSlots<const COUNT: usize> {
    slots: [u32; COUNT],
    carry: Carry,
}

/// The fraction that rounding has left of the weights so far. Counts stay whole numbers, and are never off by as much as 1.
#[derive(Debug, Clone, Copy, Default)]
struct Carry(f64);

impl Carry {
    /// Starts at a random fraction, so that the errors of many small series cancel out.
    fn from_hash(hash: u64) -> Carry {
        Carry((numbers::from_count(hash % 1_024) + 0.5) / 1_024.0)
    }

    #[inline]
    fn round(&mut self, weight: f64) -> u32 {
        let sum = self.0 + weight;
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "weights are positive, and the cast saturates"
        )]
        let whole = sum as u32;
        self.0 = (sum - f64::from(whole)).min(1.0);
        whole
    }
}

impl SpanSeries {
    /// Forgets the slots of evicted series.
    pub(crate) fn sweep(&mut self, is_there: impl Fn(u32) -> bool) {
        self.operations.retain(|_, positions| positions.slots.into_iter().all(&is_there));
        self.edges.retain(|_, positions| positions.slots.into_iter().all(&is_there));
    }

    /// Notes a service that has sent spans, itself or through a proxy.
    fn learn(&mut self, id: &ServiceId, proxy: Option<ProxyRole>) {
        if !self.ids.contains(id) {
            if self.ids.len() >= COUNTED_SERVICES_MAX {
                (self.ids, self.names, self.instrumented) = Default::default();
            }
            self.ids.insert(id.clone());
            self.names.add(id);
        }
        if proxy.is_none() && !self.instrumented.contains(&id.name) {
            self.instrumented.insert(id.name.clone());
        }
    }
}

fn service_id(stream: &Stream) -> ServiceId {
    let ServiceId { name, namespace, k8s_namespace } = stream.service_id();
    let name = cut(&name, LABEL_BYTES_MAX).into();
    let namespace = cut(&namespace, LABEL_BYTES_MAX).into();
    let k8s_namespace = cut(&k8s_namespace, LABEL_BYTES_MAX).into();
    ServiceId { name, namespace, k8s_namespace }
}

/// In nanoseconds since 1970.
fn span_end(batch: &DecodedRecords, row: usize) -> u64 {
    batch.time_unix_nano[row].saturating_add(batch.spans.duration[row].max(0).cast_unsigned())
}

/// What one span adds to a histogram.
#[derive(Clone, Copy)]
struct SpanMeasurement {
    /// With the duration in seconds.
    span: PointExemplar,
    is_error: bool,
    weight: f64,
    timing: Timing,
    received: Timestamp,
}

impl SpanMeasurement {
    fn new(side: &Side, received: Timestamp) -> SpanMeasurement {
        SpanMeasurement { span: side.span, is_error: side.is_error, weight: side.weight, timing: side.timing, received }
    }

    #[inline]
    fn rounded(&self, carry: &mut Carry) -> Measurement {
        let SpanMeasurement { span, is_error, weight, timing, received } = *self;
        Measurement { span, is_error, weight: carry.round(weight), timing, received }
    }
}

/// What tells the series of a service's spans apart.
#[derive(Clone, Copy)]
struct OperationKey<'a> {
    name: &'a str,
    kind: SpanKind,
    status: u8,
    is_request: bool,
    /// Both are empty unless a gateway has sent the span.
    route: &'a str,
    outcome: &'a str,
}

impl OperationKey<'_> {
    /// A request that a proxy reports.
    fn proxied(name: &str, status: u8) -> OperationKey<'_> {
        OperationKey { name, kind: SpanKind::Server, status, is_request: true, route: "", outcome: "" }
    }
}

/// A span that is being counted.
struct CountedSpan<'a> {
    spans: &'a SpanReader<'a>,
    row: usize,
    service: &'a Arc<Service>,
    kind: SpanKind,
    status: u8,
    name: &'a str,
    measured: SpanMeasurement,
}

impl<'a> CountedSpan<'a> {
    #[inline]
    fn at(
        spans: &'a SpanReader<'a>,
        row: usize,
        service: &'a Arc<Service>,
        timing: Timing,
        received: Timestamp,
    ) -> CountedSpan<'a> {
        let batch = spans.batch;
        let status = spans.batch.spans.status[row];
        let span = PointExemplar {
            time_unix_nano: span_end(batch, row),
            value: numbers::from_int(batch.spans.duration[row].max(0)) / 1e9,
            trace_id: batch.trace_id[row],
            span_id: batch.span_id[row],
        };
        let is_error = status == SpanStatus::Error.number();
        let weight = spans.weight(row);
        CountedSpan {
            spans,
            row,
            service,
            kind: SpanKind::from_number(batch.spans.kind[row].into()),
            status,
            name: cut(batch.body.get(row), LABEL_BYTES_MAX),
            measured: SpanMeasurement { span, is_error, weight, timing, received },
        }
    }

    /// Envoy's own calls, as to an authorisation service, are ordinary client spans.
    fn proxy_role(&self) -> Option<ProxyRole> {
        if self.name.starts_with("async ") { None } else { self.service.proxy }
    }

    fn side(&self) -> Side {
        Side {
            service: self.service.clone(),
            is_message: matches!(self.kind, SpanKind::Producer | SpanKind::Consumer),
            span: self.measured.span,
            is_error: self.measured.is_error,
            weight: self.measured.weight,
            timing: self.measured.timing,
            peer: None,
            request: None,
        }
    }

    /// Of the span, and of its parent.
    fn keys(&self) -> [Option<SpanKey>; 2] {
        let batch = self.spans.batch;
        [&batch.span_id, &batch.spans.parent_span_id].map(|ids| key_of(&batch.trace_id[self.row], &ids[self.row]))
    }
}

impl Table {
    /// Counts the spans of a request.
    pub(crate) fn count_spans(&mut self, batch: &DecodedRecords, received: Timestamp, history: WithHistory<'_>) {
        let ids: Vec<ServiceId> = batch.streams.iter().map(service_id).collect();
        for (id, stream) in ids.iter().zip(&batch.streams) {
            self.counted.learn(id, stream.proxy());
        }
        let services: Vec<Arc<Service>> = ids
            .into_iter()
            .zip(&batch.streams)
            .map(|(id, stream)| self.service(id, stream.proxy(), stream.environment()))
            .collect();
        let spans = &SpanReader::new(batch, &services);
        let hashes = services.iter().map(|service| (service.hash, &*service.label)).collect();
        let lags =
            self.counting.lags.for_streams(hashes, &batch.stream, |row| end_time(batch, received, row), received);
        let available_bytes = self.growth_bytes_max.saturating_sub(self.bytes);
        let are_new = self.counted.repeats.note(batch, self.seed, available_bytes, received);
        for row in (0..batch.len()).filter(|row| are_new[*row] && !spans.is_logged(*row)) {
            let stream = batch.stream[row] as usize;
            let span = CountedSpan::at(
                spans,
                row,
                &services[stream],
                lags[stream].timing(end_time(batch, received, row)),
                received,
            );
            match span.proxy_role() {
                Some(role) => self.count_proxy_span(&span, role),
                None => self.count_own_span(&span),
            }
            if self.has_many_late() {
                self.flush_late(history);
            }
        }
        self.end_waiting(received, history);
    }

    fn service(&self, id: ServiceId, proxy: Option<ProxyRole>, environment: &str) -> Arc<Service> {
        let label = cut(&self.counted.names.label(&id), LABEL_BYTES_MAX).into();
        Arc::new(Service::new(id, label, proxy, self.seed).in_environment(cut(environment, LABEL_BYTES_MAX)))
    }

    /// Charges the table for the recent spans that it remembers.
    pub(crate) fn charge_recent_spans(&mut self) {
        let bytes = self.counted.repeats.bytes() + self.counted.calls.message_bytes();
        self.bytes = (self.bytes + bytes).saturating_sub(std::mem::replace(&mut self.counted.charged_bytes, bytes));
    }

    fn count_own_span(&mut self, span: &CountedSpan<'_>) {
        let [span_key, parent] = span.keys();
        let now = span.measured.received;
        let is_request = span.kind.is_request_as(parent.is_none() && span.service.proxy.is_none());
        let [route, outcome] = span.spans.route_and_outcome(span.row);
        let key = OperationKey { name: span.name, kind: span.kind, status: span.status, is_request, route, outcome };
        self.count_operation(span.service, key, &span.measured);
        if let Some(call) = span.spans.model_call(span.row) {
            self.count_tokens(span, &call);
        }
        let calls = &mut self.counted.calls;
        let outcome = match span.kind {
            SpanKind::Client => span_key.and_then(|span_key| calls.call(span_key, calling_side(span), now)),
            SpanKind::Server => {
                span_key.inspect(|span_key| calls.note_request(*span_key, span.service, now));
                parent.and_then(|parent| calls.add_callee(parent, span.side(), now))
            }
            SpanKind::Producer => {
                let outcomes =
                    span_key.map(|span_key| calls.produce(span_key, calling_side(span), now)).unwrap_or_default();
                for outcome in outcomes {
                    self.count_outcome(outcome, now);
                }
                return;
            }
            SpanKind::Consumer => return self.count_consumer(span),
            SpanKind::Unspecified | SpanKind::Internal => None,
        };
        if let Some(outcome) = outcome {
            self.count_outcome(outcome, now);
        }
    }

    fn count_consumer(&mut self, span: &CountedSpan<'_>) {
        let [span_key, parent] = span.keys();
        let now = span.measured.received;
        let calls = &mut self.counted.calls;
        span_key.inspect(|span_key| calls.note_request(*span_key, span.service, now));
        // Only one side names the queue, so that the span makes one call from it at most.
        let mut queue = span.spans.peer(span.row).filter(|peer| peer.kind == PeerKind::Queue);
        let mut side = || Side { peer: queue.take(), ..span.side() };
        let links = span.spans.links(span.row).into_iter().filter(|link| Some(*link) != parent);
        let mut outcomes: Vec<Outcome> = links.filter_map(|link| calls.consume(link, side(), now)).collect();
        outcomes.extend(match parent {
            Some(parent) => calls.consume(parent, side(), now).or_else(|| calls.add_callee(parent, span.side(), now)),
            None => Some(Outcome::Received(side())),
        });
        for outcome in outcomes {
            self.count_outcome(outcome, now);
        }
    }

    fn count_proxy_span(&mut self, span: &CountedSpan<'_>, role: ProxyRole) {
        let [span_key, parent] = span.keys();
        let now = span.measured.received;
        if let Some(span_key) = span_key
            && let Some(parent) = parent
            && span.spans.is_attempt(span.row, role)
        {
            let outcome = self.counted.calls.attempt(span_key, parent, now);
            if let Some(outcome) = outcome {
                self.count_outcome(outcome, now);
            }
            return;
        }
        let facts = span.spans.proxy_facts(span.row);
        if let Some(refusal) = facts.refusal {
            self.count_of_proxy(REFUSALS, span.service, refusal.name(), &span.measured);
        }
        let upstream = facts.upstream.map(|name| Peer { kind: PeerKind::External, name });
        let call = match role {
            ProxyRole::Inbound => {
                let request = ProxiedRequest { name: span.name.into(), status: span.status };
                Side { request: Some(Box::new(request)), ..span.side() }
            }
            ProxyRole::Outbound => Side { peer: upstream.or_else(|| span.spans.peer(span.row)), ..span.side() },
            ProxyRole::Gateway => {
                let [route, outcome] = span.spans.route_and_outcome(span.row);
                let key = OperationKey { route, outcome, ..OperationKey::proxied(span.name, span.status) };
                self.count_operation(span.service, key, &span.measured);
                Side { peer: upstream, ..span.side() }
            }
        };
        let calls = &mut self.counted.calls;
        let above = parent.and_then(|parent| calls.add_callee(parent, span.side(), now));
        let below = match span_key {
            Some(span_key) => calls.call(span_key, call, now),
            None => Some(Outcome::Unanswered(call)),
        };
        for outcome in above.into_iter().chain(below) {
            self.count_outcome(outcome, now);
        }
    }

    /// Counts calls of which only one side has come in time.
    pub(crate) fn end_waiting(&mut self, now: Timestamp, history: WithHistory<'_>) {
        let producers_max = usize::try_from(self.share_bytes / PRODUCERS_SHARE / SIDE_BYTES).unwrap_or(usize::MAX);
        for outcome in self.counted.calls.ended(now, producers_max) {
            self.count_outcome(outcome, now);
            if self.has_many_late() {
                self.flush_late(history);
            }
        }
        self.flush_late(history);
        self.charge_recent_spans();
    }

    fn count_outcome(&mut self, outcome: Outcome, received: Timestamp) {
        let (call, callee_side, is_reported) = match outcome {
            Outcome::Answered(call, callee_side) => {
                let is_own = call.service.id.may_be(&callee_side.service.id);
                (call, Some(callee_side), is_own)
            }
            Outcome::Unanswered(call) => (call, None, false),
            // A service that sends spans has most likely reported this request too.
            Outcome::Evicted(call) => {
                let is_instrumented = self.counted.instrumented.contains(&call.service.id.name);
                (call, None, is_instrumented)
            }
            Outcome::Retried(call, retries) => {
                let weight = call.weight * f64::from(retries);
                let measured = SpanMeasurement { weight, ..SpanMeasurement::new(&call, received) };
                return self.count_of_proxy(RETRIES, &call.service, "", &measured);
            }
            Outcome::Received(consumer) => {
                let measured = SpanMeasurement::new(&consumer, received);
                if let Some(edge) = Edge::from_queue(&consumer) {
                    self.count_edge(edge, &measured, consumer.span);
                }
                return;
            }
        };
        if let Some(request) = call.request.as_ref()
            && !is_reported
        {
            let key = OperationKey::proxied(&request.name, request.status);
            self.count_operation(&call.service, key, &SpanMeasurement::new(&call, received));
        }
        self.count_call(&call, callee_side.as_ref(), received);
    }

    fn count_of_proxy(&mut self, metric: CountedMetric, service: &Service, reason: &str, measured: &SpanMeasurement) {
        let mut series = |service: &str, tier: Tier| {
            self.counted_series([metric], &[("reason", reason), ("service", service)], tier, measured.received)
        };
        if let Some([index]) = series(&service.label, Tier::Service).or_else(|| series(OTHER, Tier::Rest)) {
            let measured = measured.rounded(&mut self.counted.proxy_carry);
            self.count_in(index, &measured);
        }
    }

    fn count_operation(&mut self, service: &Service, key: OperationKey<'_>, measured: &SpanMeasurement) {
        if self.count_operation_in(Tier::Named, service, key, measured).is_some() {
            return;
        }
        let rest = OperationKey { name: OTHER, route: if key.route.is_empty() { "" } else { OTHER }, ..key };
        let now = measured.received;
        if let Some(count) = self.count_operation_in(Tier::Service, service, rest, measured) {
            return self.counting.shares.overflow(&service.label, "span_name", key.name, count, now);
        }
        let others = Service::new(ServiceId::default(), OTHER.into(), None, self.seed);
        if let Some(count) = self.count_operation_in(Tier::Rest, &others, rest, measured) {
            self.counting.shares.overflow(OTHER, "service", &service.label, count, now);
        }
    }

    /// Returns how many were counted; `None` when the operation gets no series.
    #[inline]
    fn count_operation_in(
        &mut self,
        tier: Tier,
        service: &Service,
        key: OperationKey<'_>,
        measured: &SpanMeasurement,
    ) -> Option<u32> {
        let facts = u32::from_le_bytes([key.kind.number(), key.status, key.is_request.into(), 0]);
        let mut seed = service.hash ^ u64::from(facts);
        if !key.route.is_empty() {
            seed = xxh3_64_with_seed(key.outcome.as_bytes(), xxh3_64_with_seed(key.route.as_bytes(), seed));
        }
        let hash = xxh3_128_with_seed(key.name.as_bytes(), seed);
        let positions = match self.counted.operations.get_mut(&hash) {
            Some(positions) => positions,
            None => {
                let slots = self.operation(tier, service, key, measured.received)?;
                let carry = Carry::from_hash(self.counted.operations.hasher().hash_one(hash));
                self.counted.operations.entry(hash).or_insert(SeriesSlots { slots, carry })
            }
        };
        let slots = positions.slots;
        let measured = measured.rounded(&mut positions.carry);
        for index in slots {
            self.count_in(index, &measured);
        }
        Some(measured.weight)
    }

    fn operation(
        &mut self,
        tier: Tier,
        service: &Service,
        key: OperationKey<'_>,
        received: Timestamp,
    ) -> Option<[u32; 2]> {
        let OperationKey { name, kind, status, is_request, route, outcome } = key;
        let kind = match kind {
            SpanKind::Unspecified => "SPAN_KIND_UNSPECIFIED",
            SpanKind::Internal => "SPAN_KIND_INTERNAL",
            SpanKind::Server => "SPAN_KIND_SERVER",
            SpanKind::Client => "SPAN_KIND_CLIENT",
            SpanKind::Producer => "SPAN_KIND_PRODUCER",
            SpanKind::Consumer => "SPAN_KIND_CONSUMER",
        };
        let status = match SpanStatus::from_number(status.into()) {
            SpanStatus::Ok => "STATUS_CODE_OK",
            SpanStatus::Error => "STATUS_CODE_ERROR",
            SpanStatus::Unset => "STATUS_CODE_UNSET",
        };
        let labels = [
            (ENVIRONMENT_LABELS[0], &*service.environment),
            ("is_request", if is_request { "" } else { "false" }),
            ("k8s_namespace_name", &*service.id.k8s_namespace),
            ("outcome", outcome),
            ("route", route),
            ("service", &service.label),
            // This tells a service that is named `cart.api` from the service `cart` in the namespace `api`.
            ("service_name", if service.id.name.contains('.') { cut(&service.id.name, LABEL_BYTES_MAX) } else { "" }),
            ("service_namespace", &service.id.namespace),
            ("span_kind", kind),
            ("span_name", name),
            ("status_code", status),
        ];
        self.counted_series(OF_OPERATION, &labels, tier, received)
    }

    fn count_call(&mut self, call: &Side, callee_side: Option<&Side>, received: Timestamp) {
        let Some(mut edge) = Edge::new(call, callee_side, &self.counted.names) else { return };
        if let Some(address) = call.peer.as_ref().filter(|peer| peer.kind == PeerKind::External).map(|peer| &peer.name)
        {
            let is_full = self.counted.answering.len() >= ADDRESSES_MAX;
            match (self.counted.answering.get_mut(address), callee_side) {
                (Some(known), Some(_)) => _ = known.take_if(|known| **known != *edge.server),
                (None, Some(_)) if !is_full => {
                    _ = self.counted.answering.insert(address.clone(), Some((*edge.server).into()))
                }
                (Some(Some(known)), None) if edge.connection.is_some() => {
                    edge = Edge { server: (**known).into(), connection: None, ..edge }
                }
                _ => {}
            }
        }
        let callee = callee_side.unwrap_or(call);
        let measured = SpanMeasurement {
            // Behind a proxy, the callee's span may be a failed attempt that the proxy then retried successfully.
            is_error: call.is_error || (call.service.proxy.is_none() && callee.is_error),
            // Both spans were sampled only as often as the rarer one.
            weight: call.weight.max(callee.weight),
            // A message may have waited long for its consumer.
            timing: if callee.is_message { callee.timing } else { call.timing },
            ..SpanMeasurement::new(call, received)
        };
        self.count_edge(edge, &measured, callee.span);
    }

    /// `measured` has the caller's span.
    fn count_edge(&mut self, edge: Edge, measured: &SpanMeasurement, callee_span: PointExemplar) {
        if self.count_edge_in(Tier::Named, &edge, measured, callee_span).is_some() {
            return;
        }
        let rest = Edge { server: OTHER.into(), ..edge.clone() };
        let now = measured.received;
        if let Some(count) = self.count_edge_in(Tier::Service, &rest, measured, callee_span) {
            return self.counting.shares.overflow(&edge.client, "server", &edge.server, count, now);
        }
        if let Some(count) = self.count_edge_in(
            Tier::Rest,
            &Edge { client: OTHER.into(), environment: Arc::default(), ..rest },
            measured,
            callee_span,
        ) {
            self.counting.shares.overflow(OTHER, "service", &edge.client, count, now);
        }
    }

    /// Returns how many were counted; `None` when the edge gets no series.
    fn count_edge_in(
        &mut self,
        tier: Tier,
        edge: &Edge,
        measured: &SpanMeasurement,
        callee_span: PointExemplar,
    ) -> Option<u32> {
        let positions = match self.counted.edges.get_mut(edge) {
            Some(positions) => positions,
            None => {
                let connection = edge.connection.unwrap_or("");
                let labels = [
                    ("client", &*edge.client),
                    ("connection_type", connection),
                    (ENVIRONMENT_LABELS[0], &edge.environment),
                    ("server", &*edge.server),
                ];
                let slots = self.counted_series(OF_EDGE, &labels, tier, measured.received)?;
                let carry = Carry::from_hash(self.counted.edges.hasher().hash_one(edge));
                self.counted.edges.entry(edge.clone()).or_insert(SeriesSlots { slots, carry })
            }
        };
        let [requests, failed, server, client] = positions.slots;
        let measured = measured.rounded(&mut positions.carry);
        self.count_in(requests, &measured);
        // Without failures the series must still exist, and last as long as the others.
        self.count_in(failed, &Measurement { weight: if measured.is_error { measured.weight } else { 0 }, ..measured });
        self.count_in(client, &measured);
        self.count_in(server, &Measurement { span: callee_span, ..measured });
        Some(measured.weight)
    }
}

/// Returns the calling side of a span, with the peer that it names.
fn calling_side(span: &CountedSpan<'_>) -> Side {
    Side { peer: span.spans.peer(span.row), ..span.side() }
}

/// Returns when a span ended, or when it was received if it has no valid end.
fn end_time(batch: &DecodedRecords, received: Timestamp, row: usize) -> Timestamp {
    Timestamp::from_unsigned_nanos(span_end(batch, row)).filter(|end| end.0 != 0).unwrap_or(received)
}

#[cfg(test)]
mod tests;
