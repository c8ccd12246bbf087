//! Decides which spans failed, and which are calls. Services, the graph, findings, journeys, the gate and span metrics all read
//! the result.
//!
//! A span without a status fails if its protocol's status code, an error attribute or an exception says so. It gets the status
//! `error` and [`AddedAttribute::Failure`]. Where several spans report one call, all but one get [`AddedAttribute::Uncounted`].
//! Calls to language models have rules of their own, in [`model_calls`].
//!
//! Always true:
//! - a status that was sent is never changed;
//! - the result depends on this request alone, so a replay gives the same. A call that an earlier request has reported is found by
//!   [`RecentCalls`], whose verdict the entry of the write-ahead log keeps.
//!
//! Start at [`mark`].

mod model_calls;
mod recent_calls;

pub use recent_calls::{OrphanedCalls, RecentCalls, ReportedCalls, mark_duplicates};

use crate::new_attributes::{self, NewAttribute, NewKey};
use basics::TextHash;
use model::{
    AddedAttribute, AddedAttributes, CONNECT_CALL, DUPLICATE_CALL, DecodedRecords, ModelCallReader, Peer, PeerKind,
    SENT_KIND_KEY, SpanKind, SpanStatus, Stream, ValueKind, conventions,
};
use std::collections::HashMap;

/// The codes of gRPC that the semantic conventions count as a server's errors, with their names.
const GRPC_SERVER_ERRORS: [(u64, &str); 6] = [
    (2, "UNKNOWN"),
    (4, "DEADLINE_EXCEEDED"),
    (12, "UNIMPLEMENTED"),
    (13, "INTERNAL"),
    (14, "UNAVAILABLE"),
    (15, "DATA_LOSS"),
];

/// OpenTelemetry's `error.type` for a request that has ended without a status or an exception. Netty's may have been answered.
const UNKNOWN_ERROR_TYPE: &str = "_OTHER";

/// Most statements outside spans that are compared with a later one, because they are still running when it begins.
const RUNNING_ROOTS_MAX: usize = 64;

/// What an attribute says.
#[derive(Debug, Clone, Copy)]
enum Meaning {
    HttpStatus,
    /// Micrometer's class of an HTTP status.
    HttpOutcome,
    GrpcStatus,
    ErrorType,
    /// The boolean of OpenTracing.
    ErrorFlag,
    Statement,
    Peer(PeerKind),
}

fn key_meaning(key: &str) -> Option<Meaning> {
    Some(match key {
        _ if conventions::HTTP_STATUS.contains(&key) => Meaning::HttpStatus,
        conventions::MICROMETER_OUTCOME => Meaning::HttpOutcome,
        _ if conventions::GRPC_STATUS.contains(&key) => Meaning::GrpcStatus,
        "error.type" => Meaning::ErrorType,
        "error" => Meaning::ErrorFlag,
        "db.query.text" | "db.statement" => Meaning::Statement,
        _ => Meaning::Peer(Peer::kind_of_key(key)?),
    })
}

/// What the attributes of a span say.
#[derive(Debug, Default)]
struct Facts<'a> {
    /// Whether the status code of its protocol is an error of the server; `None` if no code decides.
    is_server_error: Option<bool>,
    has_error_attribute: bool,
    /// Its error attribute may only mean that the client has closed the connection.
    may_be_closed: bool,
    statement: &'a str,
    peer: Option<PeerKind>,
}

/// A client or producer span.
#[derive(Debug)]
struct Call<'a> {
    row: usize,
    stream: u32,
    /// Its trace, its own id and that of its parent.
    ids: (&'a [u8; 16], &'a [u8; 8], &'a [u8; 8]),
    start: u64,
    end: u64,
    facts: Facts<'a>,
    is_model_call: bool,
    is_failed: bool,
    uncounted: Option<&'static str>,
}

/// Marks the spans of a request.
pub(crate) fn mark(batch: &mut DecodedRecords) {
    let sent_as_internal = model_calls::make_client_spans(batch);
    let (failures, uncounted) = evaluate(batch);
    for (row, _) in &failures {
        if let Some(status) = batch.spans.status.get_mut(*row) {
            *status = SpanStatus::Error.number();
        }
    }
    let mut marks = Vec::with_capacity(sent_as_internal.len() + failures.len() + uncounted.len());
    for row in sent_as_internal {
        marks.push(NewAttribute::text(row, NewKey::Own(SENT_KIND_KEY), SpanKind::Internal.name()));
    }
    for (row, text) in failures {
        marks.push(NewAttribute::text(row, NewKey::Field(AddedAttribute::Failure), text));
    }
    for (row, text) in uncounted {
        marks.push(NewAttribute::text(row, NewKey::Field(AddedAttribute::Uncounted), text));
    }
    marks.sort_by_key(|mark| mark.row);
    new_attributes::insert(batch, &marks);
}

/// Rows, each with the value of its mark.
type MarkedRows = Vec<(usize, &'static str)>;

/// The spans that failed without a status, and those that are not counted as calls.
fn evaluate(batch: &DecodedRecords) -> (MarkedRows, MarkedRows) {
    let models = ModelCallReader::new(&batch.attributes);
    let (failures, mut calls) = read_spans(batch, models.as_ref());
    mark_nested(batch, &mut calls);
    if let Some(models) = &models {
        model_calls::mark(batch, models, &mut calls);
    }
    mark_siblings(&mut calls);
    mark_roots(batch, &mut calls);
    (failures, calls.iter().filter_map(|call| Some((call.row, call.uncounted?))).collect())
}

/// The spans that failed without a status, and the calls of all senders but proxies.
fn read_spans<'a>(batch: &'a DecodedRecords, models: Option<&ModelCallReader<'_>>) -> (MarkedRows, Vec<Call<'a>>) {
    let meanings: Vec<Option<Meaning>> = batch.attributes.keys.iter().map(|key| key_meaning(key)).collect();
    let is_proxy: Vec<bool> = batch.streams.iter().map(|stream| stream.proxy().is_some()).collect();
    let is_sidecar: Vec<bool> = batch.streams.iter().map(Stream::is_of_sidecar).collect();
    let mut failures = Vec::new();
    let mut calls = Vec::new();
    let spans = &batch.spans;
    let ids = batch.trace_id.iter().zip(&batch.span_id).zip(&spans.parent_span_id);
    let times = batch.time_unix_nano.iter().zip(&spans.duration);
    let columns = spans.kind.iter().zip(&spans.status).zip(&batch.stream).zip(ids).zip(times);
    for (row, ((((kind, status), stream), ((trace, span_id), parent)), (start, nanos))) in columns.enumerate() {
        let kind = SpanKind::from_number((*kind).into());
        // Frameworks record one exception on each of their layers, also where it is handled further up.
        if kind == SpanKind::Internal && *parent != [0; 8] {
            continue;
        }
        let mut facts = read_facts(batch, &meanings, row);
        // A sidecar's connection is closed by a caller that has timed out, which is a failure.
        if facts.may_be_closed && kind == SpanKind::Server && is_sidecar.get(*stream as usize) == Some(&false) {
            facts.has_error_attribute = false;
        }
        let failure = if *status == SpanStatus::Unset.number() { find_failure(batch, row, &facts) } else { None };
        failures.extend(failure.map(|reason| (row, reason)));
        if kind.is_call() && is_proxy.get(*stream as usize) == Some(&false) {
            let is_failed = failure.is_some() || *status == SpanStatus::Error.number();
            // When no connection can be had, that attempt is all that is left of the call.
            let is_connect = facts.peer == Some(PeerKind::Database) && !is_failed && is_connect(batch.body.get(row));
            let end = start.saturating_add_signed(*nanos);
            let uncounted = is_connect.then_some(CONNECT_CALL);
            calls.push(Call {
                row,
                stream: *stream,
                ids: (trace, span_id, parent),
                start: *start,
                end,
                facts,
                is_model_call: models.is_some_and(|models| models.read(row).is_some()),
                is_failed,
                uncounted,
            });
        }
    }
    (failures, calls)
}

fn read_facts<'a>(batch: &'a DecodedRecords, meanings: &[Option<Meaning>], row: usize) -> Facts<'a> {
    let rows = &batch.attributes;
    let mut facts = Facts::default();
    for entry in rows.entries(row) {
        let Some(Some(meaning)) = rows.key.get(entry).and_then(|key| meanings.get(*key as usize)) else { continue };
        let text = rows.text.get(entry);
        let number = || match rows.kind.get(entry) {
            Some(ValueKind::Int | ValueKind::Bool) => rows.bits.get(entry).copied(),
            _ => text.parse().ok(),
        };
        match *meaning {
            Meaning::HttpStatus => {
                // Envoy has this status, and `error=true`, if it has sent no response.
                facts.may_be_closed |= number() == Some(0);
                let status = number().filter(|status| (100..600).contains(status));
                // gRPC reports its errors within a response of 200.
                facts.is_server_error = facts.is_server_error.max(status.map(|status| status >= 500));
            }
            Meaning::HttpOutcome if matches!(text, "SERVER_ERROR" | "CLIENT_ERROR" | "SUCCESS" | "REDIRECTION") => {
                facts.is_server_error = facts.is_server_error.max(Some(text == "SERVER_ERROR"));
            }
            // Python leaves the code at 0 when a handler raises, so that code decides nothing.
            Meaning::GrpcStatus if number() != Some(0) && text != "OK" => {
                let is_error = GRPC_SERVER_ERRORS.iter().any(|(code, name)| number() == Some(*code) || text == *name);
                facts.is_server_error = facts.is_server_error.max(Some(is_error));
            }
            Meaning::ErrorType => {
                facts.has_error_attribute |= !text.is_empty();
                facts.may_be_closed |= text == UNKNOWN_ERROR_TYPE;
            }
            Meaning::ErrorFlag => {
                let is_true = rows.kind.get(entry) == Some(&ValueKind::Bool) && number() == Some(1);
                facts.has_error_attribute |= is_true || text == "true";
            }
            Meaning::Statement => facts.statement = text,
            // A database is named before a queue, and a queue before a server.
            Meaning::Peer(kind) => facts.peer = Some(facts.peer.map_or(kind, |known| known.min(kind))),
            Meaning::HttpOutcome | Meaning::GrpcStatus => {}
        }
    }
    facts
}

/// Why a span without a status has failed. A status code decides alone: a handler that answers "not found" may raise for that.
fn find_failure(batch: &DecodedRecords, row: usize, facts: &Facts<'_>) -> Option<&'static str> {
    match facts.is_server_error {
        Some(is_error) => is_error.then_some("status_code"),
        None if facts.has_error_attribute => Some("error_attribute"),
        None => has_exception(batch, row).then_some("exception"),
    }
}

fn has_exception(batch: &DecodedRecords, row: usize) -> bool {
    let added = AddedAttributes(batch.spans.added.get(row).copied().unwrap_or(0));
    if !added.has(AddedAttribute::Events) {
        return false;
    }
    let from_end = added.iter().skip_while(|field| *field != AddedAttribute::Events).count();
    let events = batch.attributes.entries(row).nth_back(from_end - 1).map(|entry| batch.attributes.text.get(entry));
    events.is_some_and(|events| events.contains(r#""name":"exception""#))
}

fn is_connect(name: &str) -> bool {
    let last_word = name.rsplit(['.', '-', '_', '/']).next().unwrap_or(name);
    !name.contains(' ') && last_word.eq_ignore_ascii_case("connect")
}

/// Of a call within a call, the span that names a database or a queue counts. Otherwise the inner one does: the callee answers it.
fn mark_nested(batch: &DecodedRecords, calls: &mut [Call<'_>]) {
    let with_id = calls.iter().enumerate().filter(|(_, call)| *call.ids.1 != [0; 8]);
    let positions: HashMap<u128, usize, TextHash> =
        with_id.map(|(at, call)| (span_key(call.ids.0, call.ids.1), at)).collect();
    for at in calls
        .iter()
        .enumerate()
        .filter_map(|(at, inner)| find_duplicate(batch, calls, &positions, at, inner))
        .collect::<Vec<_>>()
    {
        if let Some(call) = calls.get_mut(at) {
            call.uncounted = call.uncounted.or(Some(DUPLICATE_CALL));
        }
    }
}

/// If a call is nested in another call of its service, returns the index of the one that must not be counted.
fn find_duplicate(
    batch: &DecodedRecords,
    calls: &[Call<'_>],
    positions: &HashMap<u128, usize, TextHash>,
    at: usize,
    inner: &Call<'_>,
) -> Option<usize> {
    let above = *positions.get(&span_key(inner.ids.0, inner.ids.2)).filter(|above| **above != at)?;
    let outer = calls.get(above).filter(|outer| calling_service(batch, outer) == calling_service(batch, inner))?;
    // A driver may run statements while it connects.
    let is_run_at_connect = outer.uncounted == Some(CONNECT_CALL) && !inner.facts.statement.is_empty();
    if inner.uncounted.is_some() || outer.is_model_call || is_run_at_connect {
        return None;
    }
    match nested_duplicate(outer.facts.peer, inner.facts.peer)? {
        Nested::Inner => Some(at),
        Nested::Outer => Some(above),
    }
}

/// One of two calls of which one is the child of the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Nested {
    Outer,
    Inner,
}

/// The one that is not counted, given what each calls. `None` if they are two calls.
fn nested_duplicate(outer: Option<PeerKind>, inner: Option<PeerKind>) -> Option<Nested> {
    match (outer, inner) {
        (Some(PeerKind::Database | PeerKind::Cache), _) => Some(Nested::Inner),
        // A job queue that is kept in a cache calls both.
        (_, Some(PeerKind::Database | PeerKind::Cache)) => None,
        (Some(PeerKind::Queue), _) | (Some(PeerKind::External), None) => Some(Nested::Inner),
        (Some(PeerKind::External) | None, _) => Some(Nested::Outer),
    }
}

/// Returns the name of the service that made a call.
fn calling_service<'a>(batch: &'a DecodedRecords, call: &Call<'_>) -> Option<&'a str> {
    batch.streams.get(call.stream as usize).and_then(|stream| stream.service())
}

/// Combines both ids of a span into one number.
fn span_key(trace: &[u8; 16], span: &[u8; 8]) -> u128 {
    u128::from_le_bytes(*trace) ^ u128::from(u64::from_le_bytes(*span))
}

/// An ORM and its driver may each report a statement, side by side. The outer span counts.
fn mark_siblings(calls: &mut [Call<'_>]) {
    let mut queries: Vec<&mut Call<'_>> =
        calls.iter_mut().filter(|call| !call.facts.statement.is_empty() && call.uncounted.is_none()).collect();
    if queries.windows(2).all(|pair| matches!(pair, [one, next] if one.stream == next.stream)) {
        return;
    }
    queries.sort_unstable_by_key(|call| (call.ids.2, call.ids.0, call.start, std::cmp::Reverse(call.end), call.row));
    let mut before: Option<&Call<'_>> = None;
    for inner in queries {
        let is_duplicate = before.is_some_and(|outer| {
            (outer.ids.0, outer.ids.2) == (inner.ids.0, inner.ids.2) && repeats_statement(outer, inner)
        });
        if is_duplicate {
            inner.uncounted = Some(DUPLICATE_CALL);
        } else {
            before = Some(inner);
        }
    }
}

/// Outside any span, the ORM and the driver each begin a trace. Only their process and their times connect them, and threads may run
/// one statement at the same time. So each outer span has one duplicate at most.
fn mark_roots(batch: &DecodedRecords, calls: &mut [Call<'_>]) {
    let mut queries: Vec<&mut Call<'_>> = calls
        .iter_mut()
        .filter(|call| *call.ids.2 == [0; 8] && !call.facts.statement.is_empty() && call.uncounted.is_none())
        .collect();
    queries.sort_unstable_by_key(|call| (call.start, std::cmp::Reverse(call.end), call.row));
    let mut running: Vec<&Call<'_>> = Vec::new();
    for inner in queries {
        running.retain(|outer| outer.end >= inner.start);
        let around = running
            .iter()
            .enumerate()
            .filter(|(_, outer)| repeats_statement(outer, inner) && are_libraries_of_one_process(batch, outer, inner));
        match around.min_by_key(|(_, outer)| outer.end).map(|(index, _)| index) {
            Some(index) => {
                running.swap_remove(index);
                inner.uncounted = Some(DUPLICATE_CALL);
            }
            None if running.len() < RUNNING_ROOTS_MAX => running.push(inner),
            None => {}
        }
    }
}

/// Whether another stream reports the statement of `outer` within its time. `inner` must not have begun before it.
fn repeats_statement(outer: &Call<'_>, inner: &Call<'_>) -> bool {
    outer.stream != inner.stream
        && inner.end <= outer.end
        && is_one_statement(outer.facts.statement, inner.facts.statement)
}

/// One of them may have a comment appended.
fn is_one_statement(statement: &str, other: &str) -> bool {
    statement.starts_with(other) || other.starts_with(statement)
}

fn are_libraries_of_one_process(batch: &DecodedRecords, call: &Call<'_>, other: &Call<'_>) -> bool {
    let streams = batch.streams.get(call.stream as usize).zip(batch.streams.get(other.stream as usize));
    streams.is_some_and(|(left, right)| left.scope_name != right.scope_name && left.resource == right.resource)
}
