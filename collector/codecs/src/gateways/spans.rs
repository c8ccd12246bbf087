//! Finds the requests among the spans of gateways, each with the spans below it that name its route or pass it on.
//!
//! Those end before the request, so they come in the same export or an earlier one. Start at [`read`].

use super::Gateways;
use super::fields::{Fact, Facts, Key, cut};
use super::known::{KnownGateways, ServiceKey, SpanKey, Verdict};
use super::notes::Note;
use super::paths::is_handled_by;
use super::request::{Attempt, Request};
use super::sources::Place;
use crate::protobuf::MessageWriter;
use basics::{TenantId, TextHash, Timestamp};
use model::conventions::gateways::{ENVOY, GATEWAYS, Gateway, Mark};
use model::gateway::{OUTCOME_KEY, Outcome, RequestSource};
use model::{
    AddedAttribute, AddedAttributes, DecodedRecords, PEER_KEYS, Peer, ProxyRefusal, ProxyRole, SpanKind, SpanStatus,
    TimeRange, ValueKind,
};
use std::borrow::Cow;
use std::collections::HashMap;

/// Most spans between a request and its attempt. It also ends a cycle of parent ids.
const LAYERS_MAX: usize = 32;
/// What Envoy calls a request whose route has no decorator.
const ENVOY_NAMES: [&str; 2] = ["ingress", "egress"];
/// How the names of Envoy's own calls begin, as to an authorisation service.
const ENVOY_CALL: &str = "async ";
/// Spring's handler for all paths that nothing else has.
const RESOURCE_HANDLER: &str = "/**";

/// What the spans below a request say about it.
#[derive(Debug, Clone, Default)]
pub(super) struct Step {
    route: Box<str>,
    /// The last attempt.
    attempt: Option<Attempt>,
    upstream: Box<str>,
    end: Option<Timestamp>,
    /// The time of all attempts.
    nanos: i64,
}

impl Step {
    fn absorb(&mut self, other: &Step) {
        if self.route.is_empty() {
            self.route.clone_from(&other.route);
        }
        if other.end > self.end {
            self.attempt = other.attempt;
            self.upstream.clone_from(&other.upstream);
            self.end = other.end;
        }
        self.nanos = self.nanos.saturating_add(other.nanos);
    }
}

/// The sender of a stream that is a gateway, or whose access log has counted.
#[derive(Debug, Clone, Copy)]
struct Sender {
    service: ServiceKey,
    kind: Option<&'static Gateway>,
    /// It has the role of a gateway, and so one span for a request and its attempts.
    is_proxy: bool,
    logged: Option<TimeRange>,
}

/// A request with the rows of its attempts.
struct Found<'a> {
    row: usize,
    sender: Sender,
    below: Step,
    attempt_rows: Vec<usize>,
    request: Request<'a>,
    verdict: Option<Verdict>,
}

/// The spans of one export.
struct Spans<'a> {
    batch: &'a DecodedRecords,
    senders: Vec<Option<Sender>>,
    keys: Vec<Option<&'a Key>>,
}

pub(super) fn read(gateways: &Gateways, tenant: TenantId, batch: &DecodedRecords, now: Timestamp) -> Vec<u8> {
    let senders = recognise(gateways, tenant, batch, now);
    let are_exported: Vec<bool> =
        batch.streams.iter().map(|stream| stream.gateway() == Some(RequestSource::Spans)).collect();
    if senders.iter().all(Option::is_none) && !are_exported.contains(&true) {
        return Vec::new();
    }
    let spans = Spans { batch, senders, keys: gateways.span_keys.of_batch(&batch.attributes) };
    let (mut found, early_failures) = spans.requests(gateways);
    for found in &mut found {
        found.request = spans.request(found);
    }
    found.sort_by_key(|found| !found.request.attempt.is_made());
    let mut known = gateways.known();
    for found in found.iter_mut().filter(|found| !spans.is_logged(found)) {
        found.verdict = found.sender.kind.map(|kind| known.resolve(found.sender.service, kind, &found.request, now));
    }
    drop(known);
    let mut notes: Vec<Note<'_>> = Vec::new();
    for found in &found {
        spans.add_notes(found, &mut notes);
    }
    for (row, route) in &early_failures {
        notes.push(Note { row: *row, texts: [route, "", "", "", ""], fails: true, ..Note::default() });
    }
    for (row, stream) in batch.stream.iter().enumerate() {
        if are_exported.get(*stream as usize) == Some(&true) && spans.is_exported_error_of_client(row) {
            notes.push(Note { row, is_no_failure: true, ..Note::default() });
        }
    }
    notes.sort_unstable_by_key(|note| note.row);
    let mut written = Vec::new();
    let mut out = MessageWriter::new(&mut written);
    for note in notes {
        note.write(&mut out);
    }
    written
}

/// Notes that the services of a batch send spans, and returns the sender of each stream that must be read.
fn recognise(gateways: &Gateways, tenant: TenantId, batch: &DecodedRecords, now: Timestamp) -> Vec<Option<Sender>> {
    let services: Vec<ServiceKey> = batch.streams.iter().map(|stream| ServiceKey::new(tenant, stream)).collect();
    let kinds = marked_streams(batch);
    let mut known = gateways.known();
    for ((stream, service), kind) in batch.streams.iter().zip(&services).zip(kinds) {
        if stream.gateway() != Some(RequestSource::AccessLog) {
            known.sources.note_spans(*service, Place::new(stream), now);
        }
        if kind.is_some() && !stream.is_of_sidecar() {
            known.entry(*service, now).of_spans = kind;
        }
    }
    let senders = batch.streams.iter().zip(services).map(|(stream, service)| {
        let gateway = known.get(service);
        let is_proxy = stream.proxy() == Some(ProxyRole::Gateway);
        let kind = gateway.and_then(|gateway| gateway.of_spans).or(is_proxy.then_some(&ENVOY));
        let logged = known.sources.logged(service, Place::new(stream));
        // Spans that were exported from a collector have been read there.
        let is_read = (kind.is_some() || logged.is_some()) && !stream.is_of_sidecar() && stream.gateway().is_none();
        is_read.then_some(Sender { service, kind, is_proxy, logged })
    });
    senders.collect()
}

/// The kind of gateway that the spans of each stream show.
fn marked_streams(batch: &DecodedRecords) -> Vec<Option<&'static Gateway>> {
    let mut kinds = vec![None; batch.streams.len()];
    for gateway in &GATEWAYS {
        for mark in gateway.spans.iter().filter(|mark| may_have(batch, **mark)) {
            for (row, stream) in batch.stream.iter().enumerate() {
                if let Some(kind @ None) = kinds.get_mut(*stream as usize)
                    && has_mark(batch, row, *mark)
                {
                    *kind = Some(gateway);
                }
            }
        }
    }
    kinds
}

fn may_have(batch: &DecodedRecords, mark: Mark) -> bool {
    match mark {
        Mark::Key(wanted) => batch.attributes.keys.iter().any(|key| **key == *wanted),
        Mark::Scope(start) | Mark::RouteName(start) => {
            batch.streams.iter().any(|stream| stream.scope_name.starts_with(start))
        }
        Mark::Name(_) => true,
    }
}

fn has_mark(batch: &DecodedRecords, row: usize, mark: Mark) -> bool {
    let stream = batch.stream.get(row).and_then(|stream| batch.streams.get(*stream as usize));
    let is_in_scope = |start: &str| stream.is_some_and(|stream| stream.scope_name.starts_with(start));
    let text = |wanted: &str| {
        attributes(batch, row).find(|(key, _)| *key == wanted).map(|(_, entry)| batch.attributes.text.get(entry))
    };
    match mark {
        Mark::Key(key) => text(key).is_some(),
        Mark::Name(start) => batch.body.get(row).starts_with(start),
        Mark::Scope(start) => is_in_scope(start),
        Mark::RouteName(start) => {
            is_in_scope(start)
                && text("http.route").is_some_and(|route| !route.is_empty() && !route.contains(['/', '*', ' ']))
        }
    }
}

/// The keys of a span's attributes, each with its entry.
fn attributes(batch: &DecodedRecords, row: usize) -> impl Iterator<Item = (&str, usize)> {
    let rows = &batch.attributes;
    rows.entries(row).filter_map(|entry| Some((&**rows.keys.get(*rows.key.get(entry)? as usize)?, entry)))
}

impl<'a> Spans<'a> {
    fn sender(&self, row: usize) -> Option<Sender> {
        *self.senders.get(*self.batch.stream.get(row)? as usize)?
    }

    fn kind(&self, row: usize) -> SpanKind {
        SpanKind::from_number(self.batch.spans.kind.get(row).copied().unwrap_or(0).into())
    }

    fn nanos(&self, row: usize) -> i64 {
        self.batch.spans.duration.get(row).copied().unwrap_or(0).max(0)
    }

    fn end(&self, row: usize) -> Timestamp {
        let start = self.batch.time_unix_nano.get(row).copied().unwrap_or(0);
        Timestamp(start.cast_signed().saturating_add(self.nanos(row)))
    }

    fn facts(&self, row: usize) -> Facts<'a> {
        Facts::from_attributes(&self.batch.attributes, row, &self.keys)
    }

    /// The key of a span, or of its parent, by the column of ids.
    fn key(&self, row: usize, ids: &[[u8; 8]]) -> Option<SpanKey> {
        Some((self.sender(row)?.service, *self.batch.trace_id.get(row)?, *ids.get(row).filter(|id| **id != [0; 8])?))
    }

    fn is_attempt(&self, row: usize, sender: Sender) -> bool {
        let marks = sender.kind.map_or(&[][..], |kind| kind.attempts);
        self.kind(row) == SpanKind::Client && marks.iter().any(|mark| has_mark(self.batch, row, *mark))
    }

    fn is_request(&self, row: usize, sender: Sender) -> bool {
        // On an outbound listener, Envoy's only span for a request is a client span.
        let is_only_span = || {
            let is_own_call = self.is_attempt(row, sender) || self.batch.body.get(row).starts_with(ENVOY_CALL);
            !is_own_call && has_mark(self.batch, row, Mark::Key("response_flags"))
        };
        self.kind(row) == SpanKind::Server || (sender.is_proxy && self.kind(row) == SpanKind::Client && is_only_span())
    }

    fn is_logged(&self, found: &Found<'_>) -> bool {
        found.sender.logged.is_some_and(|logged| logged.contains(self.end(found.row)))
    }

    fn is_sent_error(&self, row: usize) -> bool {
        let added = AddedAttributes(self.batch.spans.added.get(row).copied().unwrap_or(0));
        self.batch.spans.status.get(row) == Some(&SpanStatus::Error.number()) && !added.has(AddedAttribute::Failure)
    }

    /// An export has the outcome of a request, but the status that its span was sent with.
    fn is_exported_error_of_client(&self, row: usize) -> bool {
        if !self.is_sent_error(row) {
            return false;
        }
        let entry = attributes(self.batch, row).find(|(key, _)| *key == OUTCOME_KEY);
        let outcome = entry.and_then(|(_, entry)| Outcome::named(self.batch.attributes.text.get(entry)));
        let request = Request { is_sent_error: true, ..Request::new(&self.facts(row)) };
        outcome.is_some_and(|outcome| request.is_error_of_client(outcome))
    }

    /// Whether an attempt has failed, whatever has become of its request.
    fn has_surely_failed(&self, row: usize) -> bool {
        let kind = self.sender(row).and_then(|sender| sender.kind);
        kind.is_some_and(|kind| kind.omits_cancelled_attempts) && self.facts(row).status().is_none()
    }

    /// The requests, with what the spans below them say. The steps of requests that are missing are remembered.
    ///
    /// Also returns the row and the route of each attempt that has failed, and whose request is missing.
    fn requests(&self, gateways: &Gateways) -> (Vec<Found<'a>>, Vec<(usize, Box<str>)>) {
        let mut found: Vec<Found<'a>> = Vec::new();
        let mut early_failures: Vec<(usize, Box<str>)> = Vec::new();
        // For each span its row, and for a request its index.
        let mut places: HashMap<SpanKey, (usize, Option<usize>), TextHash> = HashMap::default();
        let mut steps: Vec<(SpanKey, Step, Option<usize>)> = Vec::new();
        for row in 0..self.batch.len() {
            let Some(sender) = self.sender(row) else { continue };
            let index = self.is_request(row, sender).then_some(found.len());
            if index.is_some() {
                let request = Request::default();
                found.push(Found {
                    row,
                    sender,
                    below: Step::default(),
                    attempt_rows: Vec::new(),
                    request,
                    verdict: None,
                });
            } else if let Some(step) = self.step(row, sender)
                && let Some(parent) = self.key(row, &self.batch.spans.parent_span_id)
            {
                let attempt_row = step.attempt.map(|_| row);
                steps.push((parent, step, attempt_row));
            }
            places.extend(self.key(row, &self.batch.span_id).map(|key| (key, (row, index))));
        }
        let mut known = gateways.known();
        steps.extend(places.keys().filter_map(|key| Some((*key, known.orphan(key)?.clone(), None))));
        for (mut ancestor, step, attempt_row) in steps {
            for _ in 0..LAYERS_MAX {
                let Some((row, index)) = places.get(&ancestor) else {
                    if let Some(row) = attempt_row.filter(|row| self.has_surely_failed(*row)) {
                        early_failures.push((row, step.route.clone()));
                    }
                    remember(&mut known, ancestor, step);
                    break;
                };
                if let Some(request) = index.and_then(|index| found.get_mut(index)) {
                    request.below.absorb(&step);
                    request.attempt_rows.extend(attempt_row);
                    break;
                }
                let Some(parent) = self.key(*row, &self.batch.spans.parent_span_id) else { break };
                ancestor = parent;
            }
        }
        (found, early_failures)
    }

    /// What a span that is no request says about the one above it.
    fn step(&self, row: usize, sender: Sender) -> Option<Step> {
        let kind = sender.kind?;
        let is_attempt = self.is_attempt(row, sender);
        if !is_attempt && self.kind(row) != SpanKind::Internal {
            return None;
        }
        let facts = self.facts(row);
        let route = facts.text(Fact::Route);
        // The path of a handler or of an upstream is no route.
        let route: Box<str> = if route.starts_with('/') { Box::default() } else { cut(&route).into() };
        if !is_attempt {
            return (!route.is_empty()).then(|| Step { route, ..Step::default() });
        }
        let is_failed = self.batch.spans.status.get(row) == Some(&SpanStatus::Error.number());
        let attempt = match facts.status().filter(|status| *status != 0) {
            Some(status) if kind.tells_answers => Attempt::Answered(status),
            None if kind.tells_answers || is_failed => Attempt::Unanswered,
            Some(_) | None => Attempt::Made,
        };
        let upstream = self.peer(row).map(|peer| cut(&peer.name).into()).unwrap_or_default();
        Some(Step { route, attempt: Some(attempt), upstream, end: Some(self.end(row)), nanos: self.nanos(row) })
    }

    fn peer(&self, row: usize) -> Option<Peer> {
        let rows = &self.batch.attributes;
        let mut found: [Option<Box<str>>; PEER_KEYS.len()] = Default::default();
        for (key, entry) in attributes(self.batch, row) {
            let Some(number) = PEER_KEYS.iter().position(|known| *known == key) else { continue };
            *found.get_mut(number)? = match rows.kind.get(entry)? {
                ValueKind::Str => Some(rows.text.get(entry)).filter(|text| !text.is_empty()).map(Box::from),
                ValueKind::Int if Peer::is_numeric(number) => Some(rows.bits.get(entry)?.to_string().into()),
                _ => None,
            };
        }
        Peer::named_by(&mut found)
    }

    fn request(&self, found: &Found<'_>) -> Request<'a> {
        let Found { row, sender, ref below, .. } = *found;
        let Some(kind) = sender.kind else { return Request::default() };
        let facts = self.facts(row);
        let mut request = Request::new(&facts);
        request.is_sent_error = self.is_sent_error(row);
        request.nanos = self.nanos(row);
        request.upstream_nanos = below.attempt.map(|_| below.nanos);
        request.attempt =
            below.attempt.unwrap_or(if kind.attempts.is_empty() { Attempt::Unknown } else { Attempt::NotMade });
        if kind.has_fallbacks && request.route.starts_with('/') {
            request.is_forwarded = !is_handled_by(&request.path, &request.route);
            if request.is_forwarded || request.route == RESOURCE_HANDLER {
                request.route = Cow::Borrowed("");
            }
        }
        if !below.route.is_empty() {
            request.route = Cow::Owned(below.route.to_string());
        }
        if request.upstream.is_empty() {
            request.upstream = Cow::Owned(below.upstream.to_string());
        }
        if *kind == ENVOY {
            self.complete_envoy(row, &mut request);
        }
        request
    }

    /// Envoy's flags say whether it has passed a request on. It names its route by a decorator, or not at all.
    fn complete_envoy(&self, row: usize, request: &mut Request<'a>) {
        if !has_mark(self.batch, row, Mark::Key("response_flags")) {
            request.attempt = Attempt::Unknown;
            return;
        }
        request.attempt = match (request.stated, request.status) {
            (None, Some(status)) if !request.upstream.is_empty() => Attempt::Answered(status),
            (Some(outcome), _) if outcome.is_fault_of_upstream() => Attempt::Unanswered,
            _ => Attempt::NotMade,
        };
        let name = self.batch.body.get(row);
        if request.route.is_empty() && request.stated != Some(Outcome::NoRoute) {
            let is_decorated = !ENVOY_NAMES.contains(&name.split(' ').next().unwrap_or(name));
            request.route = if is_decorated { Cow::Borrowed(cut(name)) } else { request.upstream.clone() };
        }
    }

    fn add_notes<'n>(&self, found: &'n Found<'_>, notes: &mut Vec<Note<'n>>) {
        let Found { row, request, attempt_rows, .. } = found;
        if self.is_logged(found) {
            let rows = attempt_rows.iter().chain([row]);
            return notes.extend(rows.map(|row| Note { row: *row, is_logged: true, ..Note::default() }));
        }
        let Some(Verdict { route, upstream, outcome, refusal }) = &found.verdict else { return };
        let texts: [&str; _] =
            [route, outcome.name(), upstream, &request.client, refusal.map_or("", ProxyRefusal::name)];
        let is_no_failure = request.is_error_of_client(*outcome);
        notes.push(Note { row: *row, texts, upstream_nanos: request.upstream_nanos, is_no_failure, ..Note::default() });
        // A proxy's attempts are counted with its request.
        if found.sender.is_proxy {
            return;
        }
        for row in attempt_rows.iter().copied() {
            let is_last_of_failure = outcome.is_fault_of_upstream() && Some(self.end(row)) == found.below.end;
            let fails = self.has_surely_failed(row) || (is_last_of_failure && self.facts(row).status().is_none());
            notes.push(Note { row, texts: [route, "", "", "", ""], fails, ..Note::default() });
        }
    }
}

/// Adds a step to those that wait for the same span.
fn remember(known: &mut KnownGateways, ancestor: SpanKey, mut step: Step) {
    if let Some(earlier) = known.orphan(&ancestor) {
        step.absorb(earlier);
    }
    known.remember_orphan(ancestor, step);
}
