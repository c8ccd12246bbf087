//! Makes a span of each line in the access log of a gateway that sends none.
//!
//! A line needs a status, a path and a duration. Start at [`read`].

use super::Gateways;
use super::fields::{Fact, Facts, cut};
use super::known::{ServiceKey, Verdict, hash};
use super::notes::split_time;
use super::request::{Attempt, Request};
use super::sources::Place;
use crate::limits::{GATEWAY_SPANS_LAPSE, GATEWAY_TEXT_BYTES_MAX};
use crate::otlp::schema::{export_request, resource, resource_records, scope_records, span, span_link, span_status};
use crate::protobuf::MessageWriter;
use crate::proxies::{is_gateway_cluster, is_gateway_name, is_named_as_sidecar};
use crate::translation::Attributes;
use basics::{TenantId, Timestamp};
use model::conventions::HTTP_STATUS;
use model::conventions::gateways::{GATEWAYS, Gateway, OTHER_GATEWAY, is_gateway_product};
use model::gateway::{CLIENT_KEY, GATEWAY_KEY, OUTCOME_KEY, Outcome, ROUTE_KEY, RequestSource, UPSTREAM_KEY};
use model::{
    DecodedRecords, PROXY_REFUSAL_KEY, PROXY_ROLE_KEY, ProxyRefusal, ProxyRole, SAMPLE_RATE_KEY, SpanKind, SpanStatus,
    Stream, TimeRange, Value, ValueKind,
};
use regex::bytes::Regex;
use std::borrow::Cow;
use std::ops::RangeInclusive;
use std::sync::{Arc, LazyLock};

/// The ids, times and keys of a span, and the messages around them.
const SPAN_BYTES: usize = 512;
/// The same for an attribute of a resource.
const RESOURCE_ATTRIBUTE_BYTES: usize = 64;
/// A longer method is whatever a scanner has sent in its place.
const METHOD_BYTES_MAX: usize = 16;

/// Finds the keys that only the JSON of a gateway has, also within a string.
static LINE_KEYS: LazyLock<Regex> = LazyLock::new(|| {
    let keys = GATEWAYS.iter().flat_map(|gateway| gateway.line_keys);
    let names: Vec<&str> = keys.filter_map(|key| key.rsplit('.').next()).collect();
    Regex::new(&format!(r#""(?:{})\\?""#, names.join("|"))).expect("the keys are words")
});

/// A line of an access log.
#[derive(Debug)]
struct Line<'a> {
    row: usize,
    stream: usize,
    service: ServiceKey,
    /// The gateway whose fields it has.
    kind: Option<&'static Gateway>,
    method: Cow<'a, str>,
    start: Timestamp,
    /// Its route has the name of the listener, and it was not passed on.
    is_of_listener: bool,
    has_gateway_cluster: bool,
    request: Request<'a>,
}

/// The sender of a stream.
#[derive(Debug, Clone, Copy)]
struct Sender {
    place: Place,
    /// The hash of the name of its container.
    container: u64,
    is_gateway: bool,
    /// Its names are those of a sidecar, and nothing says that it is a gateway.
    seems_sidecar: bool,
}

impl Sender {
    fn new(stream: &Stream, is_gateway: bool) -> Sender {
        let container = stream.resource_text_by(&["k8s.container.name", "container.name"]).unwrap_or_default();
        let has_sidecar_name = is_named_as_sidecar(stream.service().unwrap_or_default(), container);
        let seems_sidecar = has_sidecar_name && !is_declared_gateway(stream);
        Sender { place: Place::new(stream), container: hash(container), is_gateway, seems_sidecar }
    }
}

/// The requests in the access logs of one batch.
#[derive(Debug)]
pub struct LoggedRequests<'a> {
    batch: &'a DecodedRecords,
    /// By stream and row.
    lines: Vec<(Line<'a>, Verdict)>,
}

pub(super) fn read<'a>(
    gateways: &Gateways,
    tenant: TenantId,
    batch: &'a DecodedRecords,
    now: Timestamp,
    stored: &dyn Fn(TimeRange) -> Vec<Arc<Stream>>,
) -> Option<LoggedRequests<'a>> {
    let keys = gateways.line_keys.of_batch(&batch.attributes);
    let services: Vec<ServiceKey> = batch.streams.iter().map(|stream| ServiceKey::new(tenant, stream)).collect();
    let are_gateways = gateway_streams(gateways, batch, &services);
    // One search of all lines spares the other services a second reading of their JSON.
    let has_marks =
        keys.iter().flatten().any(|key| key.marks_gateway()) || LINE_KEYS.is_match(batch.body.as_parts().0.as_bytes());
    if !has_marks && !are_gateways.contains(&true) {
        return None;
    }
    let is_sidecar =
        |stream: &Stream| stream.is_of_sidecar() || stream.resource_text(PROXY_ROLE_KEY) == Some("sidecar");
    let are_sidecars: Vec<bool> = batch.streams.iter().map(is_sidecar).collect();
    let has_marked_line = |row: usize| LINE_KEYS.is_match(batch.body.get(row).as_bytes());
    let mut lines = Vec::new();
    for (row, stream) in batch.stream.iter().map(|stream| *stream as usize).enumerate() {
        let (Some(service), Some(false)) = (services.get(stream), are_sidecars.get(stream)) else { continue };
        let is_gateway = are_gateways.get(stream) == Some(&true);
        if !is_gateway && !has_marks {
            continue;
        }
        let mut facts = Facts::from_attributes(&batch.attributes, row, &keys);
        let body = batch.body.get(row);
        if body.starts_with('{') && (is_gateway || has_marked_line(row)) {
            facts.add_json(body, &gateways.line_keys);
        }
        lines.extend(Line::new(batch, row, *service, &facts, now));
    }
    let first_end = lines.iter().map(Line::end).min()?.min(now);
    if gateways.known().sources.must_recall(tenant) {
        for stream in stored(TimeRange { start: first_end.saturating_sub(GATEWAY_SPANS_LAPSE), end: first_end }) {
            gateways.note_stored(tenant, &stream, first_end);
        }
    }
    let senders: Vec<Sender> =
        batch.streams.iter().zip(are_gateways).map(|(stream, is_gateway)| Sender::new(stream, is_gateway)).collect();
    let lines = resolve(gateways, lines, &senders, now);
    (!lines.is_empty()).then_some(LoggedRequests { batch, lines })
}

/// Whether each stream is a gateway's, by its name, its role or its earlier lines.
fn gateway_streams(gateways: &Gateways, batch: &DecodedRecords, services: &[ServiceKey]) -> Vec<bool> {
    let known = gateways.known();
    let is_known = |service: &ServiceKey| known.get(*service).is_some_and(|gateway| gateway.of_lines.is_some());
    let mut are_gateways: Vec<bool> = services.iter().map(is_known).collect();
    drop(known);
    for (stream, is_gateway) in batch.streams.iter().zip(&mut are_gateways) {
        *is_gateway |= is_declared_gateway(stream);
    }
    are_gateways
}

/// Whether the name or the role of a stream says that it is a gateway's.
fn is_declared_gateway(stream: &Stream) -> bool {
    let name = stream.service().unwrap_or_default();
    is_gateway_product(name) || is_gateway_name(name) || stream.proxy() == Some(ProxyRole::Gateway)
}

/// Decides about the lines that count.
fn resolve<'a>(
    gateways: &Gateways,
    mut lines: Vec<Line<'a>>,
    senders: &[Sender],
    now: Timestamp,
) -> Vec<(Line<'a>, Verdict)> {
    let mut known = gateways.known();
    for line in &mut lines {
        let Some((kind, sender)) = line.kind.zip(senders.get(line.stream)) else { continue };
        // Such a line counts only if another one shows that its container is a gateway.
        if kind.may_be_sidecar && sender.seems_sidecar && !line.has_gateway_cluster {
            line.kind = None;
            continue;
        }
        let gateway = known.entry(line.service, now);
        gateway.of_lines = Some(kind);
        gateway.container = sender.container;
        gateway.logs_attempts |= line.request.attempt.is_made();
        if kind.limits_alike && gateway.is_limited(&line.request, line.end()) {
            line.request.stated = Some(Outcome::RateLimited);
        }
    }
    lines.sort_by_key(|line| line.is_of_listener || !line.request.attempt.is_made());
    let mut resolved = Vec::with_capacity(lines.len());
    for mut line in lines {
        let Some(sender) = senders.get(line.stream) else { continue };
        let gateway = known.get(line.service);
        let kind = match (line.kind, gateway.and_then(|gateway| Some((gateway.of_lines?, gateway.container)))) {
            (Some(kind), _) => kind,
            (None, Some((kind, container))) if container == sender.container => kind,
            (None, None) if sender.is_gateway => &OTHER_GATEWAY,
            (None, _) => continue,
        };
        if line.request.attempt == Attempt::Unknown && gateway.is_some_and(|gateway| gateway.logs_attempts) {
            line.request.attempt = Attempt::NotMade;
        }
        // HAProxy names its listener as the backend of a request that it has found none for. A `listen` section is both.
        if line.is_of_listener && !gateway.is_some_and(|gateway| gateway.has_route(&line.request.route)) {
            line.request.lose_route();
        }
        if known.sources.counts_line(line.service, sender.place, line.end(), now) {
            let verdict = known.resolve(line.service, kind, &line.request, now);
            resolved.push((line, verdict));
        }
    }
    drop(known);
    resolved.sort_unstable_by_key(|(line, _)| (line.stream, line.row));
    resolved
}

impl<'a> Line<'a> {
    /// `None` for a record that is no line of an access log.
    fn new(
        batch: &DecodedRecords,
        row: usize,
        service: ServiceKey,
        facts: &Facts<'a>,
        now: Timestamp,
    ) -> Option<Line<'a>> {
        let nanos = facts.duration()?;
        let status = facts.status().filter(|status| *status < 600)?;
        // Istio's sidecars write the format of its gateways.
        if !facts.has(Fact::Path) || facts.text(Fact::Upstream).starts_with("inbound") {
            return None;
        }
        let kind = facts.gateway.and_then(|index| GATEWAYS.get(index));
        let mut request = Request { nanos, ..Request::new(facts) };
        let upstream_nanos = facts.nanos(Fact::UpstreamTime);
        // Traefik has a time of 0 without an attempt.
        // nginx writes a time only for an attempt, though it may be 0.000.
        let is_timed = upstream_nanos > Some(0) || facts.text(Fact::UpstreamTime).contains('.');
        let is_made = facts.has(Fact::UpstreamAddress) || facts.has(Fact::UpstreamStatus) || is_timed;
        let tells_answers = kind.is_some_and(|kind| kind.tells_answers);
        request.attempt = match request.stated {
            Some(outcome) if outcome.is_fault_of_upstream() => Attempt::Unanswered,
            None if tells_answers && (is_made || upstream_nanos.is_some()) => Attempt::Answered(status),
            _ if is_made => Attempt::Made,
            _ => Attempt::Unknown,
        };
        if request.attempt.is_made() {
            request.upstream_nanos = upstream_nanos;
        }
        let is_of_listener = !is_made && facts.has(Fact::Listener) && facts.text(Fact::Listener) == request.route;
        let times = [batch.time_unix_nano.get(row), batch.observed_time_unix_nano.get(row)];
        let written = times.into_iter().flatten().find(|time| **time != 0).map_or(now.0, |time| time.cast_signed());
        // Envoy and HAProxy give a line the time at which its request began.
        let start = if tells_answers { written } else { written.saturating_sub(nanos) };
        let start = stated_start(facts).unwrap_or(Timestamp(start));
        let stream = *batch.stream.get(row)? as usize;
        let method = facts.text(Fact::Method);
        let has_gateway_cluster = is_gateway_cluster(&facts.text(Fact::Upstream));
        Some(Line { row, stream, service, kind, method, start, is_of_listener, has_gateway_cluster, request })
    }

    fn end(&self) -> Timestamp {
        Timestamp(self.start.0.saturating_add(self.request.nanos))
    }
}

/// Reads a time in RFC 3339, or in milliseconds since 1970.
fn stated_start(facts: &Facts<'_>) -> Option<Timestamp> {
    let text = facts.text(Fact::Start);
    match text.parse() {
        Ok(millis) => Some(Timestamp::from_millis(millis)),
        Err(_) => chrono::DateTime::parse_from_rfc3339(&text).ok()?.timestamp_nanos_opt().map(Timestamp),
    }
}

impl LoggedRequests<'_> {
    /// The most that [`LoggedRequests::write`] appends.
    pub fn bytes_max(&self) -> usize {
        let mut bytes = 0;
        for lines in self.lines.chunk_by(|left, right| left.0.stream == right.0.stream) {
            let resource = self.resource(lines);
            bytes += SPAN_BYTES
                + resource.map(|(key, text)| RESOURCE_ATTRIBUTE_BYTES + key.len() + text.len()).sum::<usize>();
            for (line, verdict) in lines {
                let Request { path, client, .. } = &line.request;
                bytes += SPAN_BYTES + 2 * verdict.route.len() + verdict.upstream.len() + path.len() + client.len();
            }
        }
        bytes
    }

    /// Appends an OTLP request with a span for each line within `times`.
    ///
    /// `seed` tells the record in a row from all others. Its copies must have the same, so that they add no span.
    pub fn write(&self, seed: &dyn Fn(usize) -> u128, times: &RangeInclusive<Timestamp>, request: &mut Vec<u8>) {
        let mut out = MessageWriter::new(request);
        for lines in self.lines.chunk_by(|left, right| left.0.stream == right.0.stream) {
            let outer = out.begin(export_request::RESOURCES);
            let open = out.begin(resource_records::RESOURCE);
            let mut attributes = Attributes::new(&mut out, resource::ATTRIBUTES);
            for (key, text) in self.resource(lines) {
                attributes.text(key, text);
            }
            out.end(open);
            let scope = out.begin(resource_records::SCOPES);
            for (line, verdict) in lines.iter().filter(|(line, _)| times.contains(&line.start)) {
                let open = out.begin_about(scope_records::RECORDS, SPAN_BYTES);
                self.write_span(line, verdict, seed(line.row), &mut out);
                out.end_short(open);
            }
            out.end(scope);
            out.end(outer);
        }
    }

    /// The attributes for the spans of some lines of one stream.
    fn resource(&self, lines: &[(Line<'_>, Verdict)]) -> impl Iterator<Item = (&str, &str)> {
        let stream = lines.first().and_then(|(line, _)| self.batch.streams.get(line.stream));
        let sent = stream.into_iter().flat_map(|stream| &stream.resource).filter_map(|(key, value)| match value {
            Value::Str(text) if ![PROXY_ROLE_KEY, GATEWAY_KEY].contains(&&**key) => Some((&**key, &**text)),
            _ => None,
        });
        sent.chain([(PROXY_ROLE_KEY, ProxyRole::Gateway.name()), (GATEWAY_KEY, RequestSource::AccessLog.name())])
    }

    fn write_span(&self, line: &Line<'_>, verdict: &Verdict, seed: u128, out: &mut MessageWriter<'_>) {
        let request = &line.request;
        // Any odd factor spreads the seed over both halves of the id.
        let id = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835).to_be_bytes();
        out.bytes(span::TRACE_ID, &id);
        out.bytes(span::SPAN_ID, id.split_at(8).0);
        if let Some(state) = self.trace_state(line.row) {
            out.bytes(span::TRACE_STATE, state.as_bytes());
        }
        let name = out.begin_about(span::NAME, GATEWAY_TEXT_BYTES_MAX / 2);
        if (1..=METHOD_BYTES_MAX).contains(&line.method.len())
            && line.method.bytes().all(|byte| byte.is_ascii_uppercase())
        {
            out.raw(line.method.as_bytes());
            out.raw(b" ");
        }
        out.raw(verdict.route.as_bytes());
        out.end_short(name);
        out.varint(span::KIND, SpanKind::Server.number().into());
        out.fixed64(span::START_TIME_UNIX_NANO, line.start.0.cast_unsigned());
        out.fixed64(span::END_TIME_UNIX_NANO, line.end().0.cast_unsigned());
        let status = request.status.unwrap_or(0);
        let mut attributes = Attributes::new(out, span::ATTRIBUTES);
        attributes.text("url.path", &request.path);
        attributes.int(HTTP_STATUS[0], status.into());
        attributes.text(ROUTE_KEY, cut(&verdict.route));
        attributes.text(OUTCOME_KEY, verdict.outcome.name());
        attributes.text(UPSTREAM_KEY, &verdict.upstream);
        attributes.text(CLIENT_KEY, &request.client);
        attributes.text(PROXY_REFUSAL_KEY, verdict.refusal.map_or("", ProxyRefusal::name));
        for (key, nanos) in request.upstream_nanos.into_iter().flat_map(|nanos| split_time(request.nanos, nanos)) {
            attributes.int(key, nanos);
        }
        self.write_link(line.row, out);
        // nginx and HAProxy refuse with a status that would count as a failure.
        let code = match verdict.outcome {
            Outcome::UpstreamFailed | Outcome::UpstreamUnreachable => SpanStatus::Error,
            Outcome::RateLimited | Outcome::NoRoute | Outcome::ClientGaveUp if status >= 500 => SpanStatus::Ok,
            _ if status >= 500 => SpanStatus::Error,
            _ => return,
        };
        let open = out.begin_about(span::STATUS, 2);
        out.varint(span_status::CODE, code.number().into());
        out.end_short(open);
    }

    /// Links a span to the trace that its line names. It is no part of that trace, whose spans would not know its id.
    fn write_link(&self, row: usize, out: &mut MessageWriter<'_>) {
        let Some((trace_id, span_id)) = self.batch.trace_id.get(row).zip(self.batch.span_id.get(row)) else { return };
        if *trace_id != [0; 16] {
            let open = out.begin_about(span::LINKS, 28);
            out.bytes(span_link::TRACE_ID, trace_id);
            out.bytes(span_link::SPAN_ID, span_id);
            out.end_short(open);
        }
    }

    /// The sampling threshold for a line that a rule has kept in place of several.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the share is between 0 and 1")]
    fn trace_state(&self, row: usize) -> Option<String> {
        let rows = &self.batch.attributes;
        let key_at = |entry: usize| rows.keys.get(*rows.key.get(entry)? as usize).map(|key| &**key);
        let mut doubles = rows.entries(row).filter(|entry| rows.kind.get(*entry) == Some(&ValueKind::Double));
        let entry = doubles.find(|entry| key_at(*entry) == Some(SAMPLE_RATE_KEY))?;
        let rate = f64::from_bits(*rows.bits.get(entry)?);
        if !rate.is_finite() || rate <= 1.0 {
            return None;
        }
        let threshold = ((1.0 - 1.0 / rate) * 2f64.powi(56)) as u64;
        Some(format!("ot=th:{threshold:014x}"))
    }
}
