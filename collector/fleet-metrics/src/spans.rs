//! Rate, errors and duration of services, counted from their spans as they arrive.
//!
//! The names are those that Grafana's dashboards for traces query. These counters start at 0 with the process, like
//! those of any process, and are not in snapshots: to a scraper, a total that a crash set back a little would look like
//! a large jump.

use crate::bounds::Bounds;
use crate::calls::{Calls, Edge, Side};
use crate::labels::{cut, push_label};
use crate::limits::LABEL_BYTES_MAX;
use crate::numbers;
use crate::series::{Histogram, Series, SeriesValue};
use crate::table::{Family, FamilyKind, Table};
use basics::Timestamp;
use model::{DecodedRecords, PEER_KEYS, Peer, PointExemplar, SpanKind, SpanStatus, Stream, ValueKind};
use std::collections::HashMap;
use std::hash::BuildHasherDefault;
use std::sync::Arc;
use std::time::Duration;
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128_with_seed};

/// Spans that ended longer ago than this are not counted: a rate describes the present, and they would all count at
/// once.
const LATE: Duration = Duration::from_secs(300);
/// Bounds in seconds, each twice the one before.
const SECONDS: [f64; 14] =
    [0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128, 0.256, 0.512, 1.024, 2.048, 4.096, 8.192, 16.384];
/// The name of a service that sent none.
const UNNAMED: &str = "unknown_service";

/// The slots of the series that are counted here.
#[derive(Debug, Default)]
pub(crate) struct SpanSeries {
    operations: HashMap<u128, Operation, BuildHasherDefault<crate::table::PassThroughHasher>>,
    edges: HashMap<Edge, EdgePlaces>,
    calls: Calls,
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
}

/// What one span adds to its counters.
struct SpanMeasurement {
    seconds: f64,
    exemplar: PointExemplar,
    received: Timestamp,
}

impl Table {
    /// Counts newly received spans.
    pub(crate) fn count_spans(&mut self, batch: &DecodedRecords, received: Timestamp) {
        let service_of = |stream: &Stream| cut(stream.service().unwrap_or(UNNAMED), LABEL_BYTES_MAX).into();
        let services: Vec<Arc<str>> = batch.streams.iter().map(service_of).collect();
        let service_hashes: Vec<u64> =
            services.iter().map(|service| xxh3_64_with_seed(service.as_bytes(), self.seed)).collect();
        let peer_keys: Vec<Option<usize>> =
            batch.attributes.keys.iter().map(|key| PEER_KEYS.iter().position(|known| *known == &**key)).collect();
        let oldest = received.saturating_sub(LATE);
        for row in 0..batch.len() {
            let nanos = batch.spans.duration[row].max(0);
            let end = batch.time_unix_nano[row].saturating_add(nanos.cast_unsigned());
            let is_late = Timestamp::from_unsigned_nanos(end).is_none_or(|end| end.0 != 0 && end < oldest);
            if is_late {
                continue;
            }
            let kind = SpanKind::from_number(batch.spans.kind[row].into());
            let status = batch.spans.status[row];
            let service = &services[batch.stream[row] as usize];
            let seconds = numbers::of_int(nanos) / 1e9;
            let exemplar = PointExemplar {
                time_unix_nano: end,
                value: seconds,
                trace_id: batch.trace_id[row],
                span_id: batch.span_id[row],
            };
            let measured = SpanMeasurement { seconds, exemplar, received };
            let name = cut(batch.body.get(row), LABEL_BYTES_MAX);
            let mut form = Vec::with_capacity(name.len() + 10);
            form.extend_from_slice(&service_hashes[batch.stream[row] as usize].to_le_bytes());
            form.extend_from_slice(&[kind.number(), status]);
            form.extend_from_slice(name.as_bytes());
            let hash = xxh3_128_with_seed(&form, self.seed);
            let known = self.counted.operations.get(&hash).copied();
            let operation = known.or_else(|| {
                let made = self.operation(service, name, kind, status, received)?;
                self.counted.operations.insert(hash, made);
                Some(made)
            });
            if let Some(Operation { calls, latency }) = operation {
                self.count(calls, &measured);
                self.observe(latency, &measured);
            }
            if kind.is_call() || kind.is_request() {
                let peer = if kind.is_call() { peer_of(batch, row, &peer_keys) } else { None };
                let side = Side {
                    service: service.clone(),
                    is_call: kind.is_call(),
                    is_message: matches!(kind, SpanKind::Producer | SpanKind::Consumer),
                    seconds,
                    is_error: status == SpanStatus::Error.number(),
                    peer,
                };
                let own = if kind.is_call() { batch.span_id[row] } else { batch.spans.parent_span_id[row] };
                if !kind.is_call() {
                    self.counted.calls.note_request(&batch.trace_id[row], &batch.span_id[row], service, received);
                }
                let met = self.counted.calls.meet(&batch.trace_id[row], &own, side, received);
                if let Some((call, answer)) = met {
                    self.count_call(call, Some(answer), &measured);
                }
            }
        }
        self.end_waiting(received);
    }

    /// Counts calls of which only one side has come in time.
    pub(crate) fn end_waiting(&mut self, now: Timestamp) {
        for (call, answer) in self.counted.calls.ended(now) {
            let exemplar = PointExemplar { time_unix_nano: 0, value: 0.0, trace_id: [0; 16], span_id: [0; 8] };
            let measured = SpanMeasurement { seconds: call.seconds, exemplar, received: now };
            self.count_call(call, answer, &measured);
        }
    }

    fn operation(
        &mut self,
        service: &str,
        name: &str,
        kind: SpanKind,
        status: u8,
        received: Timestamp,
    ) -> Option<Operation> {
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
        let labels = [("service", service), ("span_kind", kind), ("span_name", name), ("status_code", status)];
        let calls =
            family("traces_spanmetrics_calls_total", FamilyKind::Counter, "Spans by service, name, kind and status.");
        let latency = family("traces_spanmetrics_latency", FamilyKind::Histogram, "Duration of spans in seconds.");
        Some(Operation {
            calls: self.counted_series(calls, &labels, received)?,
            latency: self.counted_series(latency, &labels, received)?,
        })
    }

    fn count_call(&mut self, call: Side, answer: Option<Side>, measured: &SpanMeasurement) {
        let Some(edge) = Edge::of(&call, answer.as_ref()) else { return };
        let known = self.counted.edges.get(&edge).copied();
        let Some(places) = known.or_else(|| self.edge(&edge, measured.received)) else { return };
        self.counted.edges.insert(edge, places);
        self.count(places.requests, measured);
        if call.is_error || answer.as_ref().is_some_and(|answer| answer.is_error) {
            self.count(places.failed, measured);
        }
        self.observe(places.client, &SpanMeasurement { seconds: call.seconds, ..*measured });
        let seconds = answer.map_or(call.seconds, |answer| answer.seconds);
        self.observe(places.server, &SpanMeasurement { seconds, ..*measured });
    }

    fn edge(&mut self, edge: &Edge, received: Timestamp) -> Option<EdgePlaces> {
        let labels = [("client", &*edge.client), ("connection_type", edge.connection), ("server", &*edge.server)];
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
        let bounds = self.bounds.shared(&SECONDS);
        let born = self.shown(received);
        let series = self.series.get_mut(place)?;
        if series.value == SeriesValue::Ended {
            (series.born, series.seen, series.is_repeated) = (born, received, false);
            series.value = match kind {
                FamilyKind::Histogram => SeriesValue::Histogram(Box::new(empty(bounds))),
                FamilyKind::Gauge | FamilyKind::Counter | FamilyKind::Summary => SeriesValue::Number(0.0, None),
            };
            self.bytes += series.bytes();
        }
        Some(place)
    }

    fn count(&mut self, place: u32, measured: &SpanMeasurement) {
        if let Some(Series { seen, value: SeriesValue::Number(count, _), .. }) = self.series.get_mut(place) {
            *seen = measured.received;
            *count += 1.0;
        }
    }

    fn observe(&mut self, place: u32, measured: &SpanMeasurement) {
        if let Some(Series { seen, value: SeriesValue::Histogram(histogram), .. }) = self.series.get_mut(place) {
            *seen = measured.received;
            histogram.observe(measured.seconds);
            if measured.exemplar.trace_id != [0; 16] {
                histogram.keep_exemplar(PointExemplar { value: measured.seconds, ..measured.exemplar });
            }
        }
    }
}

fn family(name: &str, kind: FamilyKind, help: &str) -> Family {
    let unit = if name.ends_with("_seconds") { "seconds" } else { "" };
    Family { name: name.into(), kind, unit: unit.into(), help: help.into(), is_counted: true, series: Vec::new() }
}

fn empty(bounds: Arc<Bounds>) -> Histogram {
    let counts = vec![0; bounds.values.len() + 1].into();
    Histogram { bounds, counts, count: 0, sum: Some(0.0), spread: None, exemplars: Vec::new() }
}

/// What a caller's span says about the callee.
fn peer_of(batch: &DecodedRecords, row: usize, keys: &[Option<usize>]) -> Option<Peer> {
    let mut found: [Option<Box<str>>; PEER_KEYS.len()] = Default::default();
    let rows = &batch.attributes;
    for entry in rows.entries(row) {
        if let Some(number) = keys[rows.key[entry] as usize]
            && rows.kind[entry] == ValueKind::Str
        {
            let text = cut(rows.text.get(entry), LABEL_BYTES_MAX);
            found[number] = Some(text).filter(|text| !text.is_empty()).map(Box::from);
        }
    }
    Peer::named_by(&mut found)
}
