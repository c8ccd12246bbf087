//! `GET /api/v1/logs/tail`: records as they arrive, as server-sent events.
//!
//! [`api_core::tail`] polls the store. This file supplies the filter and the events.

use crate::records::paths::{log_examples, signal_path};
use api_core::access::Access;
use api_core::cursor::CursorCodec;
use api_core::json::value_text;
use api_core::limits::{
    TAIL_BACKLOG_RECORDS, TAIL_CHUNK_BYTES, TAIL_CLIENTS_MAX, TAIL_CLIENTS_PER_TENANT_MAX, TAIL_QUIET_MAX, TAIL_RECORDS,
};
use api_core::missing::DataGaps;
use api_core::params::{Params, given, parse_filter};
use api_core::query::{QUERY_ERRORS, hold_regexes};
use api_core::state::{QueryState, Routes};
use api_core::tail::{TailContext, TailPoll, TailProtocol};
use api_core::{render, tail};
use api_types::tail::{TailBegin, TailEnd, TailMissed, TailMissing};
use axum::extract::State;
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use basics::{MemoryBudget, Reservation};
use bytes::Bytes;
use executor::{ArrivalCursor, QueryGuard, TailRequest, TailResult};
use model::{Filter, Signal};
use record_store::Snapshot;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::ApiError;
use service::Scope;
use service::openapi::{Example, Operation};
use std::sync::Arc;

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TailParams {
    /// The query, in the search language. Empty matches every record.
    #[serde(default)]
    q: String,
    /// Starts after this `id`, or `newest_sequence` of a search, instead of now; `start` starts at the first stored record.
    after: Option<String>,
    /// The time zone for dates and times in the query that have no offset, such as `Asia/Seoul`. Defaults to UTC.
    tz: Option<String>,
}

/// The data of the events that are not records.
#[derive(Serialize)]
#[serde(untagged)]
enum Event {
    Begin(TailBegin),
    Missed(TailMissed),
    Missing(TailMissing),
    End(TailEnd),
}

const EVENT_STREAM: &str = "text/event-stream";
const EXAMPLE: Example =
    Example::new("from the beginning", "/api/v1/logs/tail?q=timeout&after=start", include_str!("../examples/tail.txt"));

pub(crate) fn declare(routes: &mut Routes, signal: Signal) {
    let description = format!(
        "Each record is a `message` event with the record as `data` and its sequence as `id`; with ClickHouse, `id` has a \
         sequence for each collector, and any collector can continue from it. The other events are:\n\n\
         - `begin`, with `after`: where the stream starts.\n\
         - `missed`, with `reason` and `records`: how many matches were left out because the reader was too slow or query \
         memory was short; null if they could not be counted.\n\
         - `missing`, with `missing` as in a search: the collectors whose records may be late or lost. It is sent when that list \
         changes, also to an empty one.\n\
         - `end`, with `reason`: `stopping` when the collector stops, `revoked` when the token no longer permits it.\n\n\
         A comment is sent at least every {} seconds. A reader that reconnects with `Last-Event-ID`, as browsers do, gets each \
         record once. At most {TAIL_CLIENTS_MAX} clients follow at once, {TAIL_CLIENTS_PER_TENANT_MAX} per tenant.",
        TAIL_QUIET_MAX.as_secs()
    );
    let operation = Operation::get(&signal_path(signal, "tail"), "Records as they arrive, as server-sent events")
        .named("search", &format!("tail_{}", signal.name()))
        .description(&description)
        .query::<TailParams>()
        .header("Last-Event-ID", "The `id` of the last event received; overrides `after`.")
        .text(200, EVENT_STREAM, "The stream; it ends with the process.")
        .examples(log_examples(signal, &[EXAMPLE]))
        .errors(QUERY_ERRORS);
    routes.add(operation, by_get);
}

async fn by_get(
    State(state): State<QueryState>,
    access: Access,
    headers: HeaderMap,
    params: Params<TailParams>,
) -> Result<Response, ApiError> {
    access.require(Scope::Query)?;
    let params = given(params)?;
    // A reconnecting browser sends its last position, which is later than the one the web UI first asked for.
    let last_event = headers.get("last-event-id").map(|value| value.to_str().unwrap_or("not text"));
    let arrivals = CursorCodec::from_state(&state);
    let start = match (last_event.filter(|id| !id.is_empty()), params.after.as_deref()) {
        (Some(id), _) => Start::Behind(arrivals.read("Last-Event-ID", id)?),
        (None, Some("start")) => Start::First,
        (None, Some(after)) => Start::Behind(arrivals.read("after", after)?),
        (None, None) => Start::Now,
    };
    let slot = tail::admit(&state, access.tenant())?;
    let text = params.q;
    let present = state.present(params.tz.as_deref())?;
    let (filter, regex_bytes) = state
        .pool
        .run(state.pool.job_spec(access.tenant()), move |guard: &QueryGuard| {
            let filter = parse_filter(&text, present)?;
            let regex_bytes = search_lang::regex_bytes(&text, present);
            // Refused here, because a stream whose polls never get their memory would stay silent.
            hold_regexes(&guard.for_series(), regex_bytes).map(|()| (filter, regex_bytes))
        })
        .await?;
    let body = tail::follow(state, access, slot, Arc::new(EventStream { filter, start }), regex_bytes);
    let headers = [
        (header::CONTENT_TYPE, EVENT_STREAM),
        (header::CACHE_CONTROL, "no-store"),
        // Tells proxies not to buffer events.
        (header::HeaderName::from_static("x-accel-buffering"), "no"),
    ];
    Ok((headers, body).into_response())
}

/// The matches of a filter, as server-sent events.
struct EventStream {
    filter: Filter,
    start: Start,
}

impl TailProtocol for EventStream {
    fn begin(&self, snapshot: Snapshot, ctx: &TailContext<'_>) -> TailPoll {
        begun(&snapshot, self.start.clone(), ctx.arrivals)
    }

    fn poll(&self, snapshot: &Snapshot, after: &ArrivalCursor, ctx: &TailContext<'_>) -> Result<TailPoll, ApiError> {
        let filter = self.filter.clone();
        let after = after.clone();
        let request = TailRequest { filter, after, records_max: TAIL_RECORDS, backlog_max: TAIL_BACKLOG_RECORDS };
        let response = executor::tail(snapshot, &request, ctx.guard)?;
        Ok(arrived(request.after, response, ctx.arrivals, ctx.memory.clone()))
    }

    fn missing(&self, lacks: &DataGaps) -> Option<String> {
        Some(event(None, &Event::Missing(TailMissing { missing: lacks.listed() })))
    }

    /// A comment with the stream's position, so a client that reconnects resumes from there.
    fn heartbeat(&self, id: Option<String>) -> Option<String> {
        Some(format!(":\n{}\n", id_line(id)))
    }

    fn end(&self, id: Option<String>, reason: &'static str) -> Option<String> {
        Some(event(id, &Event::End(TailEnd { reason: reason.to_owned() })))
    }
}

/// Where a stream begins.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Start {
    /// After the newest record stored when the stream begins.
    Now,
    /// With the first record that is stored.
    First,
    Behind(ArrivalCursor),
}

fn begun(snapshot: &Snapshot, start: Start, arrivals: CursorCodec) -> TailPoll {
    let end = ArrivalCursor::at_end(snapshot, arrivals.now).unwrap_or_default();
    let after = match start {
        Start::Now => end,
        Start::First => ArrivalCursor::default(),
        Start::Behind(mut after) => {
            // The client cannot have seen an unstored sequence of this collector: it meant another store, or this one has lost
            // all its data. It may well have seen more of other collectors.
            let this_collector = snapshot.collectors()[0].id;
            if let Some((after, newest)) =
                after.after.get_mut(&this_collector).zip(end.after.get(&this_collector).filter(|newest| **newest > 0))
            {
                *after = *newest.min(after);
            }
            after
        }
    };
    let id = arrivals.write(&after);
    TailPoll::Begun { after, text: Some(event(id.clone(), &Event::Begin(TailBegin { after: id })).into()) }
}

/// Writes what arrived after a cursor as events, as much as one chunk takes.
fn arrived(after: ArrivalCursor, response: TailResult, arrivals: CursorCodec, memory: MemoryBudget) -> TailPoll {
    let mut text = Text { bytes: Vec::new(), memory: memory.try_reserve(0) };
    let gaps = gap_events(&response, arrivals);
    if !gaps.is_empty() && !text.put(&gaps) {
        // The stream passes a gap only once its reader is told.
        return TailPoll::Arrived { text: None, next: after, has_more: false };
    }
    if response.cut_short.is_some() {
        return TailPoll::Arrived { text: text.into_bytes(), next: response.next, has_more: response.has_more };
    }
    let mut next = response.start;
    let last = response.records.len().saturating_sub(1);
    for (index, record) in response.records.iter().enumerate() {
        let before = next.clone();
        next.pass(record.position);
        let shown = format!("{}data: {}\n\n", id_line(arrivals.write(&next)), value_text(&render::record(record)));
        if !text.put(&shown) {
            // There is no memory for it now. The next poll sends it or, if that is too late, counts it as missed.
            return TailPoll::Arrived { text: text.into_bytes(), next: before, has_more: false };
        }
        if text.bytes.len() >= TAIL_CHUNK_BYTES && index < last {
            return TailPoll::Arrived { text: text.into_bytes(), next, has_more: true };
        }
    }
    TailPoll::Arrived { text: text.into_bytes(), next: response.next, has_more: response.has_more }
}

/// Writes the events for the records that are left out. Their ids keep a reader that reconnects from counting a gap twice.
fn gap_events(response: &TailResult, arrivals: CursorCodec) -> String {
    if let Some(reason) = response.cut_short {
        let missed = TailMissed { reason: reason.name().to_owned(), records: None };
        return event(arrivals.write(&response.next), &Event::Missed(missed));
    }
    let mut text = String::new();
    if let Some(flaw) = response.flaw {
        let missed = TailMissed { reason: flaw.name().to_owned(), records: None };
        text.push_str(&event(None, &Event::Missed(missed)));
    }
    if response.missed > 0 {
        let missed = TailMissed { reason: "too_slow".to_owned(), records: Some(response.missed) };
        // Without records, the gap includes one that did not fit into memory, which `start` precedes.
        let end = if response.records.is_empty() { &response.next } else { &response.start };
        text.push_str(&event(arrivals.write(end), &Event::Missed(missed)));
    }
    text
}

/// Formats an event; `id` is the place up to which its reader is then complete.
fn event(id: Option<String>, event: &Event) -> String {
    let name = match event {
        Event::Begin(_) => "begin",
        Event::Missed(_) => "missed",
        Event::Missing(_) => "missing",
        Event::End(_) => "end",
    };
    format!("event: {name}\n{}data: {}\n\n", id_line(id), value_text(event))
}

fn id_line(id: Option<String>) -> String {
    id.map(|id| format!("id: {id}\n")).unwrap_or_default()
}

/// A chunk of the stream, charged until it is sent.
struct Text {
    bytes: Vec<u8>,
    memory: Option<Reservation>,
}

impl AsRef<[u8]> for Text {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Text {
    /// Appends a text when there is memory for it.
    fn put(&mut self, text: &str) -> bool {
        let wanted = (self.bytes.len() + text.len()) as u64;
        let has_capacity = self.memory.as_mut().is_some_and(|memory| memory.try_grow_to(wanted));
        if has_capacity {
            self.bytes.extend_from_slice(text.as_bytes());
        }
        has_capacity
    }

    fn into_bytes(self) -> Option<Bytes> {
        (!self.bytes.is_empty()).then(|| Bytes::from_owner(self))
    }
}

#[cfg(test)]
mod tests;
