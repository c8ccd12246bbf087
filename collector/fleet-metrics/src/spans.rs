//! Rate, errors and duration of services, counted from their spans as they arrive.
//!
//! The names are those that Grafana's dashboards for traces query. These counters start at 0 with the process, like
//! those of any process, and are not in snapshots: to a scraper, a total that a crash set back a little would look like
//! a large jump.
//!
//! The requests of a service are its own request spans, and those of its inbound proxy that none of its own answers.
//! The spans of an outbound proxy are only calls. The top span of a gateway is a request, whatever its kind, and
//! so is the root span of a trace. All other spans have the label `is_request="false"`.

mod reader;

use crate::calls::{Calls, Edge, Outcome, ProxiedRequest, Service, Side, SpanKey, key_of};
use crate::history::millis;
use crate::labels::{cut, push_label};
use crate::limits::{COUNTED_SERVICES_MAX, LABEL_BYTES_MAX};
use crate::native::{KeptExemplar, Native};
use crate::numbers;
use crate::series::{Series, SeriesValue};
use crate::table::{Family, FamilyKind, Table};
use basics::Timestamp;
use model::{
    DecodedRecords, Peer, PeerKind, PointExemplar, ProxyRefusal, ProxyRole, ServiceId, ServiceNames, SpanKind,
    SpanStatus, Stream,
};
use reader::SpanReader;
use std::collections::{HashMap, HashSet};
use std::hash::BuildHasherDefault;
use std::sync::Arc;
use std::time::Duration;
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128_with_seed};

/// Spans that ended longer ago than this are not counted: a rate describes the present, and they would all count at
/// once.
const LATE: Duration = Duration::from_secs(300);

/// The slots of the series that are counted here.
#[derive(Debug, Default)]
pub(crate) struct SpanSeries {
    operations: HashMap<u128, Operation, BuildHasherDefault<crate::table::PassThroughHasher>>,
    edges: HashMap<Edge, EdgePlaces>,
    calls: Calls,
    /// The services that have sent spans.
    ids: HashSet<ServiceId>,
    names: ServiceNames,
    /// The names of those that have sent spans themselves, not only through a proxy.
    instrumented: HashSet<Box<str>>,
    /// The source of series that have none of their own.
    source: Option<u32>,
}

#[derive(Debug, Clone, Copy)]
struct Operation {
    calls: u32,
    latency: u32,
}

#[derive(Debug, Clone, Copy)]
struct EdgePlaces {
    requests: u32,
    failed: u32,
    server: u32,
    client: u32,
}

impl SpanSeries {
    /// Forgets the slots of evicted series.
    pub(crate) fn sweep(&mut self, is_there: impl Fn(u32) -> bool) {
        self.operations.retain(|_, operation| is_there(operation.calls) && is_there(operation.latency));
        self.edges.retain(|_, places| {
            [places.requests, places.failed, places.server, places.client].into_iter().all(&is_there)
        });
        self.source = None;
    }

    /// Notes the service of a stream, and returns its id.
    fn learn(&mut self, stream: &Stream) -> ServiceId {
        let ServiceId { name, namespace, k8s_namespace } = stream.service_id();
        let [name, namespace, k8s_namespace] =
            [name, namespace, k8s_namespace].map(|text| cut(&text, LABEL_BYTES_MAX).into());
        let id = ServiceId { name, namespace, k8s_namespace };
        if !self.ids.contains(&id) {
            if self.ids.len() >= COUNTED_SERVICES_MAX {
                (self.ids, self.names, self.instrumented) = Default::default();
            }
            self.ids.insert(id.clone());
            self.names.add(&id);
        }
        if stream.proxy().is_none() && !self.instrumented.contains(&id.name) {
            self.instrumented.insert(id.name.clone());
        }
        id
    }
}

/// What one span adds to a histogram.
#[derive(Clone, Copy)]
struct SpanMeasurement {
    /// With the duration in seconds.
    span: PointExemplar,
    is_error: bool,
    received: Timestamp,
}

/// What tells the series of a service's spans apart.
#[derive(Clone, Copy)]
struct OperationKey<'a> {
    name: &'a str,
    kind: SpanKind,
    status: u8,
    is_request: bool,
}

impl OperationKey<'_> {
    /// A request that a proxy reports.
    fn proxied(name: &str, status: u8) -> OperationKey<'_> {
        OperationKey { name, kind: SpanKind::Server, status, is_request: true }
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

impl CountedSpan<'_> {
    fn side(&self) -> Side {
        Side {
            service: self.service.clone(),
            is_message: matches!(self.kind, SpanKind::Producer | SpanKind::Consumer),
            span: self.measured.span,
            is_error: self.measured.is_error,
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
    /// Counts newly received spans.
    pub(crate) fn count_spans(&mut self, batch: &DecodedRecords, received: Timestamp) {
        let ids: Vec<ServiceId> = batch.streams.iter().map(|stream| self.counted.learn(stream)).collect();
        let service_of = |(id, stream): (ServiceId, &Stream)| {
            let label: Arc<str> = cut(&self.counted.names.label(&id), LABEL_BYTES_MAX).into();
            let texts = [&*label, &id.namespace, &id.k8s_namespace];
            let hash = texts.into_iter().fold(self.seed, |seed, text| xxh3_64_with_seed(text.as_bytes(), seed));
            Arc::new(Service { id, label, proxy: stream.proxy(), hash })
        };
        let services: Vec<Arc<Service>> = ids.into_iter().zip(&batch.streams).map(service_of).collect();
        let spans = &SpanReader::of(batch, &services);
        let oldest = received.saturating_sub(LATE);
        for row in 0..batch.len() {
            let nanos = batch.spans.duration[row].max(0);
            let end = batch.time_unix_nano[row].saturating_add(nanos.cast_unsigned());
            let is_late = Timestamp::from_unsigned_nanos(end).is_none_or(|end| end.0 != 0 && end < oldest);
            if is_late {
                continue;
            }
            let seconds = numbers::of_int(nanos) / 1e9;
            let exemplar = PointExemplar {
                time_unix_nano: end,
                value: seconds,
                trace_id: batch.trace_id[row],
                span_id: batch.span_id[row],
            };
            let status = batch.spans.status[row];
            let span = CountedSpan {
                spans,
                row,
                service: &services[batch.stream[row] as usize],
                kind: SpanKind::from_number(batch.spans.kind[row].into()),
                status,
                name: cut(batch.body.get(row), LABEL_BYTES_MAX),
                measured: SpanMeasurement { span: exemplar, is_error: status == SpanStatus::Error.number(), received },
            };
            match span.service.proxy {
                // Envoy's own calls, as to an authorisation service, are ordinary client spans.
                Some(role) if !span.name.starts_with("async ") => self.count_proxy_span(&span, role),
                Some(_) | None => self.count_own_span(&span),
            }
        }
        self.end_waiting(received);
    }

    fn count_own_span(&mut self, span: &CountedSpan<'_>) {
        let ([own, parent], now) = (span.keys(), span.measured.received);
        let is_request = span.kind.is_request() || (parent.is_none() && span.service.proxy.is_none());
        let key = OperationKey { name: span.name, kind: span.kind, status: span.status, is_request };
        self.count_operation(span.service, key, &span.measured);
        let calls = &mut self.counted.calls;
        let outcome = if span.kind.is_call() {
            own.and_then(|own| calls.call(own, Side { peer: span.spans.peer(span.row), ..span.side() }, now))
        } else if span.kind.is_request() {
            own.inspect(|own| calls.note_request(*own, span.service, now));
            parent.and_then(|parent| calls.answer(parent, span.side(), now))
        } else {
            None
        };
        outcome.into_iter().for_each(|outcome| self.count_outcome(outcome, now));
    }

    fn count_proxy_span(&mut self, span: &CountedSpan<'_>, role: ProxyRole) {
        let ([own, parent], now) = (span.keys(), span.measured.received);
        if let (Some(own), Some(parent)) = (own, parent)
            && span.spans.is_attempt(span.row, role)
        {
            let outcome = self.counted.calls.attempt(own, parent, now);
            return outcome.into_iter().for_each(|outcome| self.count_outcome(outcome, now));
        }
        let facts = span.spans.proxy_facts(span.row);
        if let Some(refusal) = facts.refusal {
            self.count_refusal(span.service, refusal, now);
        }
        let upstream = facts.upstream.map(|name| Peer { kind: PeerKind::External, name });
        let call = match role {
            ProxyRole::Inbound => {
                let request = ProxiedRequest { name: span.name.into(), status: span.status };
                Side { request: Some(Box::new(request)), ..span.side() }
            }
            ProxyRole::Outbound => Side { peer: upstream.or_else(|| span.spans.peer(span.row)), ..span.side() },
            ProxyRole::Gateway => {
                self.count_operation(span.service, OperationKey::proxied(span.name, span.status), &span.measured);
                Side { peer: upstream, ..span.side() }
            }
        };
        let calls = &mut self.counted.calls;
        let above = parent.and_then(|parent| calls.answer(parent, span.side(), now));
        let below = match own {
            Some(own) => calls.call(own, call, now),
            None => Some(Outcome::Unanswered(call)),
        };
        above.into_iter().chain(below).for_each(|outcome| self.count_outcome(outcome, now));
    }

    /// Counts calls of which only one side has come in time.
    pub(crate) fn end_waiting(&mut self, now: Timestamp) {
        for outcome in self.counted.calls.ended(now) {
            self.count_outcome(outcome, now);
        }
    }

    fn count_outcome(&mut self, outcome: Outcome, received: Timestamp) {
        let (call, answer, is_reported) = match outcome {
            Outcome::Answered(call, answer) => {
                let is_own = call.service.id.may_be(&answer.service.id);
                (call, Some(answer), is_own)
            }
            Outcome::Unanswered(call) => (call, None, false),
            // A service that sends spans has most likely reported this request too.
            Outcome::Evicted(call) => {
                let is_instrumented = self.counted.instrumented.contains(&call.service.id.name);
                (call, None, is_instrumented)
            }
            Outcome::Retried(service, retries) => return self.count_retries(&service, retries, received),
        };
        if let Some(request) = call.request.as_ref().filter(|_| !is_reported) {
            let measured = SpanMeasurement { span: call.span, is_error: call.is_error, received };
            self.count_operation(&call.service, OperationKey::proxied(&request.name, request.status), &measured);
        }
        self.count_call(&call, answer.as_ref(), received);
    }

    fn count_refusal(&mut self, service: &Service, refusal: ProxyRefusal, received: Timestamp) {
        let family =
            family("traces_proxy_refusals_total", FamilyKind::Counter, "Requests that a service's proxy refused.");
        if let Some(place) =
            self.counted_series(family, &[("reason", refusal.name()), ("service", &service.label)], received)
        {
            self.add(place, 1, received);
        }
    }

    fn count_retries(&mut self, service: &Service, retries: u32, received: Timestamp) {
        let family =
            family("traces_proxy_retries_total", FamilyKind::Counter, "Attempts that a service's proxy repeated.");
        if let Some(place) = self.counted_series(family, &[("service", &service.label)], received) {
            self.add(place, retries, received);
        }
    }

    fn count_operation(&mut self, service: &Service, key: OperationKey<'_>, measured: &SpanMeasurement) {
        let facts = u32::from_le_bytes([key.kind.number(), key.status, key.is_request.into(), 0]);
        let hash = xxh3_128_with_seed(key.name.as_bytes(), service.hash ^ u64::from(facts));
        let known = self.counted.operations.get(&hash).copied();
        let operation = known.or_else(|| {
            let made = self.operation(service, key, measured.received)?;
            self.counted.operations.insert(hash, made);
            Some(made)
        });
        if let Some(Operation { calls, latency }) = operation {
            self.add(calls, 1, measured.received);
            self.observe(latency, measured);
        }
    }

    fn operation(&mut self, service: &Service, key: OperationKey<'_>, received: Timestamp) -> Option<Operation> {
        let OperationKey { name, kind, status, is_request } = key;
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
            ("is_request", if is_request { "" } else { "false" }),
            ("k8s_namespace_name", &*service.id.k8s_namespace),
            ("service", &service.label),
            ("service_namespace", &service.id.namespace),
            ("span_kind", kind),
            ("span_name", name),
            ("status_code", status),
        ];
        let calls =
            family("traces_spanmetrics_calls_total", FamilyKind::Counter, "Spans by service, name, kind and status.");
        let latency = family("traces_spanmetrics_latency", FamilyKind::Histogram, "Duration of spans in seconds.");
        Some(Operation {
            calls: self.counted_series(calls, &labels, received)?,
            latency: self.counted_series(latency, &labels, received)?,
        })
    }

    fn count_call(&mut self, call: &Side, answer: Option<&Side>, received: Timestamp) {
        let Some(edge) = Edge::of(call, answer, &self.counted.names) else { return };
        let known = self.counted.edges.get(&edge).copied();
        let Some(places) = known.or_else(|| self.edge(&edge, received)) else { return };
        if known.is_none() {
            self.counted.edges.insert(edge, places);
        }
        self.add(places.requests, 1, received);
        // The answer to a proxy may be that of an attempt which it then repeated with success.
        let is_error = call.is_error || (call.service.proxy.is_none() && answer.is_some_and(|answer| answer.is_error));
        if is_error {
            self.add(places.failed, 1, received);
        }
        self.observe(places.client, &SpanMeasurement { span: call.span, is_error, received });
        self.observe(places.server, &SpanMeasurement { span: answer.unwrap_or(call).span, is_error, received });
    }

    fn edge(&mut self, edge: &Edge, received: Timestamp) -> Option<EdgePlaces> {
        let labels =
            [("client", &*edge.client), ("connection_type", edge.connection.unwrap_or("")), ("server", &*edge.server)];
        let mut series =
            |name: &str, kind: FamilyKind, help: &str| self.counted_series(family(name, kind, help), &labels, received);
        Some(EdgePlaces {
            requests: series("traces_service_graph_request_total", FamilyKind::Counter, "Calls between services.")?,
            failed: series("traces_service_graph_request_failed_total", FamilyKind::Counter, "Calls that failed.")?,
            server: series(
                "traces_service_graph_request_server_seconds",
                FamilyKind::Histogram,
                "Duration of calls as the called service saw them.",
            )?,
            client: series(
                "traces_service_graph_request_client_seconds",
                FamilyKind::Histogram,
                "Duration of calls as the caller saw them.",
            )?,
        })
    }

    /// Finds or creates a counted series, which starts at 0.
    fn counted_series(&mut self, family: Family, labels: &[(&str, &str)], received: Timestamp) -> Option<u32> {
        let source = self.counted.source.unwrap_or_else(|| self.unlabelled_source(received));
        self.counted.source = Some(source);
        let mut text = String::new();
        labels
            .iter()
            .filter(|(_, value)| !value.is_empty())
            .for_each(|(name, value)| push_label(&mut text, name, value));
        let kind = family.kind;
        let place = self.series_of(family, source, text.into())?;
        let born = self.shown(received);
        let series = self.series.get_mut(place)?;
        if series.value == SeriesValue::Ended {
            let before = series.bytes();
            (series.born, series.since_ms, series.seen, series.is_repeated) = (born, millis(born), received, false);
            series.value = match kind {
                FamilyKind::Histogram => SeriesValue::Native(Box::new(Native::for_spans())),
                FamilyKind::Gauge | FamilyKind::Counter | FamilyKind::Summary => SeriesValue::Number(0.0, None),
            };
            self.bytes += series.bytes() - before;
        }
        Some(place)
    }

    fn add(&mut self, place: u32, more: u32, received: Timestamp) {
        if let Some(Series { seen, value: SeriesValue::Number(count, _), .. }) = self.series.get_mut(place) {
            *seen = received;
            *count += f64::from(more);
        }
    }

    fn observe(&mut self, place: u32, measured: &SpanMeasurement) {
        let growth = self.growth();
        if let Some(Series { seen, value: SeriesValue::Native(native), .. }) = self.series.get_mut(place) {
            let (SpanMeasurement { span, is_error, received }, before) = (*measured, native.bytes());
            *seen = received;
            native.observe(span.value, growth);
            if span.trace_id != [0; 16] {
                native.keep_exemplar(KeptExemplar { exemplar: span, is_failed: is_error, is_recorded: false });
            }
            self.bytes = (self.bytes + native.bytes() as u64).saturating_sub(before as u64);
        }
    }
}

fn family(name: &str, kind: FamilyKind, help: &str) -> Family {
    let unit = if name.ends_with("_seconds") { "seconds" } else { "" };
    Family { is_counted: true, ..Family::new(name.into(), kind, unit.into(), help.into()) }
}

#[cfg(test)]
mod tests;
