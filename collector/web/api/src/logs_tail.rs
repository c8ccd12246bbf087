//! `GET /api/v1/logs/tail`: records as they arrive, as server-sent events.
//!
//! Each client polls the store a few times a second for records that arrived after its cursor. The store's writer
//! knows nothing of clients and never waits for one. A slow client gets its backlog in later polls or, if it is too
//! large, the excess is skipped and counted.
//!
//! Always true:
//! - a matching record is sent once or counted as missed, whatever is sealed or merged meanwhile;
//! - a waiting client holds no snapshot, text or thread; its polls take turns with the queries of all tenants;
//! - a stream ends when the process stops or its token no longer permits it, with an event that says so.
//!
//! Loki's tail is the same stream with other messages; see [`Subject`].
//!
//! Start at [`by_get`]; one step of a stream is [`Follower::next`].

use crate::cursor::ArrivalText;
use crate::error::ApiError;
use crate::json::text_of;
use crate::limits::{
    TAIL_BACKLOG_RECORDS, TAIL_CHUNK_BYTES, TAIL_CLIENTS_MAX, TAIL_CLIENTS_PER_TENANT_MAX, TAIL_INTERVAL,
    TAIL_QUIET_MAX, TAIL_RECORDS, TAIL_ROUND_MAX,
};
use crate::loki::LokiTail;
use crate::missing::{Lacks, MissingCollector};
use crate::params::{Params, given, parse_filter, snapshot_of};
use crate::query_pool::Asker;
use crate::question::{QUESTION_ERRORS, hold_regexes};
use crate::render;
use crate::routes::{Access, ApiState, Routes, log_examples, signal_path};
use crate::slots::{Slot, Slots};
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use basics::{ErrorClass, MemoryBudget, Reservation, TenantName};
use bytes::Bytes;
use http_body::Frame;
use model::{Filter, Signal, TimeRange};
use executor::{ArrivalCursor, QueryGuard, TailAnswer, TailRequest};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::openapi::{Example, Operation};
use service::{Scope, Shutdown};
use record_store::Snapshot;
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

/// The connected tail clients.
pub(crate) struct Tails {
    slots: Arc<Slots>,
    stop: Shutdown,
}

impl Tails {
    pub(crate) fn new(stop: Shutdown) -> Tails {
        Tails { slots: Arc::new(Slots::new(TAIL_CLIENTS_MAX, TAIL_CLIENTS_PER_TENANT_MAX)), stop }
    }

    /// Admits a client, or says why not.
    pub(crate) fn admit(&self, tenant: &TenantName) -> Result<Slot, ApiError> {
        if self.stop.is_requested() {
            return Err(ApiError::new(ErrorClass::Unavailable, "the collector is stopping; try again soon"));
        }
        self.slots.take(tenant).ok_or_else(|| {
            let message = format!(
                "at most {TAIL_CLIENTS_MAX} clients can follow at once, {TAIL_CLIENTS_PER_TENANT_MAX} per tenant; close one, or poll /api/v1/logs/search with after"
            );
            ApiError::new(ErrorClass::Overloaded, message)
        })
    }
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TailParams {
    /// The query, in the search language. Empty matches every record.
    #[serde(default)]
    q: String,
    /// Starts after this `id`, or `newest_sequence` of a search, instead of now; `start` starts at the first stored record.
    after: Option<String>,
}

/// The data of the events that are not records.
#[derive(Serialize)]
#[serde(untagged)]
enum Event {
    Begin { after: Option<String> },
    Missed { reason: &'static str, records: Option<u64> },
    Missing { missing: Vec<MissingCollector> },
    End { reason: &'static str },
}

const EVENT_STREAM: &str = "text/event-stream";
const EXAMPLE: Example =
    Example::new("from the beginning", "/api/v1/logs/tail?q=timeout&after=start", include_str!("examples/tail.txt"));

pub(crate) fn declare(routes: &mut Routes, signal: Signal) {
    let description = format!(
        "Each record is a `message` event with the record as `data` and its sequence as `id`; with a bucket, `id` has a \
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
        .description(&description)
        .query::<TailParams>()
        .header("Last-Event-ID", "The `id` of the last event received; overrides `after`.")
        .text(200, EVENT_STREAM, "The stream; it ends with the process.")
        .examples(log_examples(signal, &[EXAMPLE]))
        .errors(QUESTION_ERRORS);
    routes.add(operation, by_get);
}

async fn by_get(
    State(state): State<ApiState>,
    access: Access,
    headers: HeaderMap,
    params: Params<TailParams>,
) -> Result<Response, ApiError> {
    access.require(Scope::Query)?;
    let params = given(params)?;
    // A reconnecting browser sends its last position, which is later than the one the page first asked for.
    let last_event = headers.get("last-event-id").map(|value| value.to_str().unwrap_or("not text"));
    let arrivals = ArrivalText::of(&state);
    let start = match (last_event.filter(|id| !id.is_empty()), params.after.as_deref()) {
        (Some(id), _) => Start::Behind(arrivals.read("Last-Event-ID", id)?),
        (None, Some("start")) => Start::First,
        (None, Some(after)) => Start::Behind(arrivals.read("after", after)?),
        (None, None) => Start::Now,
    };
    let slot = state.tails.admit(access.tenant())?;
    let (text, present) = (params.q, state.present(None)?);
    let read = move |guard: &QueryGuard| {
        let (filter, regex_bytes) = (parse_filter(&text, present)?, search_lang::regex_bytes(&text, present));
        // Refused here, because a stream whose polls never get their memory would stay silent.
        hold_regexes(&guard.for_series(), regex_bytes).map(|()| (filter, regex_bytes))
    };
    let (filter, regex_bytes) = state.pool.run(state.pool.asker(access.tenant()), read).await?;
    let body = follow(state, access, slot, Subject::Events(Arc::new(filter), start), regex_bytes);
    let headers = [
        (header::CONTENT_TYPE, EVENT_STREAM),
        (header::CACHE_CONTROL, "no-store"),
        // Tells proxies not to buffer events.
        (header::HeaderName::from_static("x-accel-buffering"), "no"),
    ];
    Ok((headers, body).into_response())
}

/// Starts a client's stream. Each frame of the body is a whole message, or whole events.
pub(crate) fn follow(state: ApiState, access: Access, slot: Slot, subject: Subject, regex_bytes: usize) -> Body {
    let (after, quiet) = (ArrivalCursor::default(), Duration::ZERO);
    let (has_begun, has_ended, lacks) = (false, false, Lacks::default());
    let follower = Follower { state, access, slot, subject, regex_bytes, after, quiet, has_begun, has_ended, lacks };
    Body::new(TailBody { step: Some(Box::pin(follower.next())) })
}

/// What a client follows, and in which protocol.
#[derive(Clone)]
pub(crate) enum Subject {
    /// The matches of a filter, as server-sent events.
    Events(Arc<Filter>, Start),
    /// A LogQL query, as the messages of Loki's WebSocket, which has its own pings and its own end.
    Loki(Arc<LokiTail>),
}

impl Subject {
    /// The message that names the missing collectors. Loki's protocol cannot take a warning back.
    fn tell_of(&self, lacks: &Lacks) -> Option<String> {
        match self {
            Subject::Events(..) => Some(event(None, &Event::Missing { missing: lacks.listed() })),
            Subject::Loki(_) => lacks.text().map(|text| format!(r#"{{"streams":[],"warnings":{}}}"#, text_of(&[text]))),
        }
    }
}

/// Where a stream begins.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Start {
    /// After the newest record stored when the stream begins.
    Now,
    /// With the first record that is stored.
    First,
    Behind(ArrivalCursor),
}

/// One client's stream.
struct Follower {
    state: ApiState,
    access: Access,
    slot: Slot,
    subject: Subject,
    /// Reserved during each poll.
    regex_bytes: usize,
    has_begun: bool,
    after: ArrivalCursor,
    /// How long nothing was sent.
    quiet: Duration,
    has_ended: bool,
    /// What the client was last told to be missing.
    lacks: Lacks,
}

/// The result of a poll.
pub(crate) enum TailPoll {
    /// Records from before a restart are being replayed.
    Replaying,
    Begun {
        after: ArrivalCursor,
        text: Option<Bytes>,
    },
    Arrived {
        text: Option<Bytes>,
        next: ArrivalCursor,
        has_more: bool,
    },
}

type Step = Pin<Box<dyn Future<Output = Option<(Follower, Bytes)>> + Send>>;

impl Follower {
    /// Waits for the next piece of the stream; `None` is its end.
    async fn next(mut self) -> Option<(Follower, Bytes)> {
        let stop = self.state.tails.stop.clone();
        loop {
            if self.has_ended {
                return None;
            }
            if stop.is_requested() {
                return self.ended("stopping");
            }
            let lacks = self.state.lacks(TimeRange::ALL);
            if self.has_begun && !lacks.names_the_same_as(&self.lacks) {
                self.lacks = lacks;
                if let Some(text) = self.subject.tell_of(&self.lacks) {
                    return Some((self, text.into()));
                }
            }
            let look = self.look().await;
            // Checked after the poll, which may have waited for other queries.
            if !self.access.may_still(Scope::Query) {
                self.access.tell_revoked("live tail");
                return self.ended("revoked");
            }
            match look {
                TailPoll::Replaying => {}
                TailPoll::Begun { after, text } => {
                    (self.after, self.has_begun) = (after, true);
                    if let Some(text) = text {
                        return Some((self, text));
                    }
                }
                TailPoll::Arrived { text, next, has_more } => {
                    self.after = next;
                    if let Some(text) = text {
                        self.quiet = Duration::ZERO;
                        return Some((self, text));
                    }
                    if has_more {
                        continue;
                    }
                }
            }
            if self.quiet >= TAIL_QUIET_MAX && matches!(self.subject, Subject::Events(..)) {
                self.quiet = Duration::ZERO;
                // A comment with the stream's position, so a client that reconnects resumes from there.
                let id = id_line(ArrivalText::of(&self.state).write(&self.after));
                return Some((self, format!(":\n{id}\n").into()));
            }
            self.quiet += TAIL_INTERVAL;
            tokio::select! {
                () = stop.requested() => {}
                () = tokio::time::sleep(TAIL_INTERVAL) => {}
            }
        }
    }

    fn ended(mut self, reason: &'static str) -> Option<(Follower, Bytes)> {
        self.has_ended = true;
        let text = event(ArrivalText::of(&self.state).write(&self.after), &Event::End { reason });
        matches!(self.subject, Subject::Events(..)).then(|| (self, text.into()))
    }

    async fn look(&self) -> TailPoll {
        let tenant = self.state.ingest.tenants().find(&self.slot.tenant);
        let (store, has_begun, after) = (self.state.store.clone(), self.has_begun, self.after.clone());
        let pool = &self.state.pool;
        let (subject, memory) = (self.subject.clone(), pool.text_memory(&self.slot.tenant));
        let (regex_bytes, arrivals) = (self.regex_bytes, ArrivalText::of(&self.state));
        let work = move |guard: &QueryGuard| {
            let regexes = guard.for_series();
            hold_regexes(&regexes, regex_bytes)?;
            let snapshot = snapshot_of(&store, tenant);
            match subject {
                _ if snapshot.is_replaying() || store.is_replaying() => Ok(TailPoll::Replaying),
                Subject::Events(_, start) if !has_begun => Ok(begun(&snapshot, start, arrivals)),
                Subject::Events(filter, _) => {
                    let (filter, records_max, backlog_max) = ((*filter).clone(), TAIL_RECORDS, TAIL_BACKLOG_RECORDS);
                    let request = TailRequest { filter, after, records_max, backlog_max };
                    Ok(arrived(executor::tail(&snapshot, &request, guard)?, arrivals, memory))
                }
                Subject::Loki(tail) if !has_begun => Ok(tail.begin(snapshot, arrivals.now, &memory, guard)),
                Subject::Loki(tail) => tail.arrived(&snapshot, &after, &memory, guard),
            }
        };
        let asker = Asker { within: TAIL_ROUND_MAX, ..pool.asker(&self.slot.tenant) };
        // If there is no turn now, or the poll fails, the next poll covers these records.
        let nothing = |_| TailPoll::Arrived { text: None, next: self.after.clone(), has_more: false };
        pool.run(asker, work).await.unwrap_or_else(nothing)
    }
}

fn begun(snapshot: &Snapshot, start: Start, arrivals: ArrivalText) -> TailPoll {
    let end = ArrivalCursor::at_end(snapshot, arrivals.now).unwrap_or_default();
    let after = match start {
        Start::Now => end,
        Start::First => ArrivalCursor::default(),
        Start::Behind(mut after) => {
            // The client cannot have seen an unstored sequence of this collector: it meant another store, or this one has lost
            // all its data. It may well have seen more of other collectors.
            let own = snapshot.collectors()[0].id;
            if let Some((after, newest)) =
                after.after.get_mut(&own).zip(end.after.get(&own).filter(|newest| **newest > 0))
            {
                *after = *newest.min(after);
            }
            after
        }
    };
    let id = arrivals.write(&after);
    TailPoll::Begun { after, text: Some(event(id.clone(), &Event::Begin { after: id }).into()) }
}

/// Writes what arrived as events, as much as one chunk takes.
fn arrived(answer: TailAnswer, arrivals: ArrivalText, memory: MemoryBudget) -> TailPoll {
    let mut text = Text { bytes: Vec::new(), memory: memory.try_reserve(0) };
    if let Some(reason) = answer.cut_short {
        text.put(&event(arrivals.write(&answer.next), &Event::Missed { reason: reason.name(), records: None }));
        return TailPoll::Arrived { text: text.into_bytes(), next: answer.next, has_more: answer.has_more };
    }
    if let Some(flaw) = answer.flaw {
        text.put(&event(None, &Event::Missed { reason: flaw.name(), records: None }));
    }
    if answer.missed > 0 {
        text.put(&event(None, &Event::Missed { reason: "too_slow", records: Some(answer.missed) }));
    }
    let (mut next, last) = (answer.start, answer.records.len().saturating_sub(1));
    for (index, record) in answer.records.iter().enumerate() {
        let before = next.clone();
        next.pass(record.position);
        let shown = format!("{}data: {}\n\n", id_line(arrivals.write(&next)), text_of(&render::record(record)));
        if !text.put(&shown) {
            // There is no memory for it now. The next poll sends it or, if that is too late, counts it as missed.
            return TailPoll::Arrived { text: text.into_bytes(), next: before, has_more: false };
        }
        if text.bytes.len() >= TAIL_CHUNK_BYTES && index < last {
            return TailPoll::Arrived { text: text.into_bytes(), next, has_more: true };
        }
    }
    TailPoll::Arrived { text: text.into_bytes(), next: answer.next, has_more: answer.has_more }
}

/// Formats an event; `id` is the place up to which its reader is then complete.
fn event(id: Option<String>, event: &Event) -> String {
    let name = match event {
        Event::Begin { .. } => "begin",
        Event::Missed { .. } => "missed",
        Event::Missing { .. } => "missing",
        Event::End { .. } => "end",
    };
    format!("event: {name}\n{}data: {}\n\n", id_line(id), text_of(event))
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
        let has_room = self.memory.as_mut().is_some_and(|memory| memory.try_grow_to(wanted));
        if has_room {
            self.bytes.extend_from_slice(text.as_bytes());
        }
        has_room
    }

    fn into_bytes(self) -> Option<Bytes> {
        (!self.bytes.is_empty()).then(|| Bytes::from_owner(self))
    }
}

/// The stream as a body: each frame is the outcome of one step.
struct TailBody {
    step: Option<Step>,
}

impl http_body::Body for TailBody {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(mut self: Pin<&mut Self>, ctx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let Some(step) = &mut self.step else { return Poll::Ready(None) };
        match step.as_mut().poll(ctx) {
            Poll::Pending => Poll::Pending,
            Poll::Ready(None) => {
                self.step = None;
                Poll::Ready(None)
            }
            Poll::Ready(Some((follower, bytes))) => {
                self.step = Some(Box::pin(follower.next()));
                Poll::Ready(Some(Ok(Frame::data(bytes))))
            }
        }
    }
}

#[cfg(test)]
mod tests;
