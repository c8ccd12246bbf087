//! `tail`: the newest lines and then each that arrives, as messages of a WebSocket.
//!
//! The polling, its limits and its end are those of the native live tail; this file supplies the query and the messages.
//! Records follow in the order of their arrival, so a late one is not missed and `delay_for` is not needed.

use super::params::{Request, invalid};
use super::selection::{self, Reader, stopped};
use super::streams::Streams;
use super::{LokiError, QUERY, START, operation};
use crate::prometheus::{Params, PrometheusError};
use api_core::access::Access;
use api_core::json::value_text;
use api_core::limits::{LIMIT_DEFAULT, LIMIT_MAX, TAIL_BACKLOG_RECORDS, TAIL_CHUNK_BYTES, TAIL_RECORDS};
use api_core::missing::DataGaps;
use api_core::query::hold_regexes;
use api_core::state::{QueryState, Routes};
use api_core::tail;
use api_core::tail::{TailContext, TailPoll, TailProtocol};
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, Method};
use axum::response::Response;
use basics::{Clock, ErrorClass, MemoryBudget, Timestamp};
use bytes::Bytes;
use executor::scanning::Stop;
use executor::{ArrivalCursor, LineSteps, LinesRequest, QueryGuard, TailRequest};
use http_body_util::BodyExt;
use logql::LogQuery;
use model::TimeRange;
use record_store::Snapshot;
use service::ApiError;
use service::server::accept_websocket;
use service::{BoxError, Scope, paid};
use std::io::Write;
use std::sync::Arc;

/// The length of a message without its streams, at most.
const ENVELOPE_BYTES: u64 = 256;

pub(super) fn declare(routes: &mut Routes) {
    let limit = ("limit", "How many stored lines are sent first, the newest since `start`; 100 by default.");
    let operation = operation(Method::GET, "tail", "Loki: live tail", &[QUERY, START, limit])
        .named("loki", "tail_loki")
        .description(
            "Each message has `streams`, and `dropped_entries` with one entry when lines were left out. When the data of another \
             collector begins to be missing, a message names it in `warnings`.",
        )
        .empty(101, "The connection is upgraded to a WebSocket.");
    routes.add(operation, by_get);
}

async fn by_get(
    State(state): State<QueryState>,
    access: Access,
    headers: HeaderMap,
    params: Result<Params, PrometheusError>,
) -> Result<Response, LokiError> {
    access.require(Scope::Query)?;
    let request = Request::new(params.map_err(ApiError::from)?, "", &headers);
    let slot = tail::admit(&state, access.tenant())?;
    let store = state.store.clone();
    let clock = state.clock.clone();
    let (tail, regex_bytes) = state
        .pool
        .run(state.pool.job_spec(access.tenant()), move |guard: &QueryGuard| -> Result<(LokiTail, usize), ApiError> {
            let parsed = selection::parsed(request.query()?)?;
            let logs = selection::log_query(parsed.query)?;
            // What would fail in every poll is refused here, because such a stream would stay silent.
            hold_regexes(&guard.for_series(), parsed.regex_bytes)?;
            let mut reader = Reader::new(store.snapshot_for(None), guard);
            let start = request.range(clock.now())?.start;
            let limit = request.count("limit", LIMIT_DEFAULT)?.min(LIMIT_MAX);
            let plan = reader.plan(&logs, TimeRange::ALL)?;
            reader.lines(&LinesRequest { plan: &plan, range: TimeRange::ALL, limit, is_forward: false })?;
            Ok((LokiTail { logs, start, limit, is_categorized: request.is_categorized, clock }, parsed.regex_bytes))
        })
        .await?;
    let messages = tail::follow(state, access, slot, Arc::new(tail), regex_bytes);
    let response = accept_websocket(&headers, messages.map_err(BoxError::from).boxed_unsync());
    let hint = "tail needs a WebSocket; /api/v1/logs/tail sends server-sent events";
    Ok(response.ok_or_else(|| invalid(hint))?.map(Body::new))
}

/// What one client follows.
struct LokiTail {
    logs: LogQuery,
    /// Stored lines from here on are sent first, up to `limit`.
    start: Timestamp,
    limit: usize,
    is_categorized: bool,
    clock: Arc<dyn Clock>,
}

impl TailProtocol for LokiTail {
    /// The first message: the newest stored lines, oldest first.
    fn begin(&self, snapshot: Snapshot, ctx: &TailContext<'_>) -> TailPoll {
        let TailContext { arrivals, memory, guard } = *ctx;
        let after = ArrivalCursor::at_end(&snapshot, arrivals.now).unwrap_or_default();
        let message = self.first_message(snapshot, guard, memory);
        TailPoll::Begun { after, text: message.or_else(|_| self.message(None, true, memory)).unwrap_or(None) }
    }

    /// The next message: the lines that arrived after a cursor.
    fn poll(&self, snapshot: &Snapshot, after: &ArrivalCursor, ctx: &TailContext<'_>) -> Result<TailPoll, ApiError> {
        let TailContext { memory, guard, .. } = *ctx;
        match self.lines_after(snapshot, after, memory, guard) {
            // The keys of these records make the plan too large. Every later poll would meet them and fail too.
            Err(error) if error.class() == ErrorClass::Invalid => {
                let text = self.message(None, true, memory)?;
                Ok(TailPoll::Arrived { text, next: after.past(snapshot), has_more: false })
            }
            poll => poll,
        }
    }

    /// Loki's protocol cannot take a warning back.
    fn missing(&self, lacks: &DataGaps) -> Option<String> {
        lacks.text().map(|text| format!(r#"{{"streams":[],"warnings":{}}}"#, value_text(&[text])))
    }
}

impl LokiTail {
    fn lines_after(
        &self,
        snapshot: &Snapshot,
        after: &ArrivalCursor,
        memory: &MemoryBudget,
        guard: &QueryGuard,
    ) -> Result<TailPoll, ApiError> {
        // Planned for each poll, since new records may bring new keys.
        let plan = Reader::new(after.arrivals_in(snapshot, guard).map_err(stopped)?, guard)
            .plan(&self.logs, TimeRange::ALL)?;
        let steps = LineSteps::new(&plan)?;
        let request = TailRequest {
            filter: plan.filter,
            after: after.clone(),
            records_max: TAIL_RECORDS,
            backlog_max: TAIL_BACKLOG_RECORDS,
        };
        let found = executor::tail(snapshot, &request, guard)?;
        let mut has_dropped = found.missed > 0 || found.flaw.is_some() || found.cut_short.is_some();
        let mut passed = found.start;
        let mut next = found.next;
        let mut has_more = found.has_more;
        let mut streams = Streams::new(self.is_categorized, guard).map_err(stopped)?;
        for record in &found.records {
            let is_added = streams.add(record, &steps, guard).is_ok();
            has_dropped |= !is_added;
            passed.pass(record.position);
            if !is_added || streams.bytes >= TAIL_CHUNK_BYTES as u64 {
                next = passed;
                has_more = true;
                break;
            }
        }
        Ok(TailPoll::Arrived { text: self.message(Some(&streams), has_dropped, memory)?, next, has_more })
    }

    /// `None` when there is nothing to say.
    fn message(
        &self,
        streams: Option<&Streams>,
        has_dropped: bool,
        memory: &MemoryBudget,
    ) -> Result<Option<Bytes>, ApiError> {
        let streams = streams.filter(|streams| streams.lines > 0);
        if streams.is_none() && !has_dropped {
            return Ok(None);
        }
        let bytes = ENVELOPE_BYTES + streams.map_or(0, |streams| streams.bytes);
        let reservation = memory.try_reserve(bytes).ok_or_else(|| stopped(Stop::OUT_OF_MEMORY))?;
        let mut text = Vec::with_capacity(usize::try_from(bytes).unwrap_or_default());
        self.write_message(&mut text, streams, has_dropped).expect("writing to a Vec does not fail");
        Ok(Some(paid(text.into(), reservation)))
    }

    /// Writes a message as JSON.
    fn write_message(&self, text: &mut Vec<u8>, streams: Option<&Streams>, has_dropped: bool) -> std::io::Result<()> {
        write!(text, r#"{{{}"streams":"#, streams.map_or("", Streams::flags))?;
        match streams {
            Some(streams) => streams.write(text)?,
            None => text.write_all(b"[]")?,
        }
        if has_dropped {
            write!(text, r#","dropped_entries":[{{"labels":{{}},"timestamp":"{}"}}]"#, self.clock.now().0)?;
        }
        text.write_all(b"}")
    }

    /// Builds the message that opens a tail, from the newest stored lines.
    fn first_message(
        &self,
        snapshot: Snapshot,
        guard: &QueryGuard,
        memory: &MemoryBudget,
    ) -> Result<Option<Bytes>, ApiError> {
        let mut reader = Reader::new(snapshot, guard);
        let range = TimeRange { start: self.start, end: Timestamp::MAX };
        let plan = reader.plan(&self.logs, range)?;
        let found = reader.lines(&LinesRequest { plan: &plan, range, limit: self.limit, is_forward: false })?;
        let steps = LineSteps::new(&plan)?;
        let mut streams = Streams::new(self.is_categorized, guard).map_err(stopped)?;
        let added = found.records.iter().rev().try_for_each(|record| streams.add(record, &steps, guard));
        self.message(Some(&streams), found.cut_short.is_some() || added.is_err(), memory)
    }
}
