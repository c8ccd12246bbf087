//! `GET /api/v1/traces/search` and `GET /api/v1/traces/{trace_id}`: traces by what some span of them is, and one whole, with its
//! logs.

use crate::answer_text::{Answer, AnswerText, JSON, Stopped};
use crate::error::ApiError;
use crate::limits::{TRACE_LOGS_MAX, TRACE_SPANS_MAX, TRACES_DEFAULT, TRACES_MAX};
use crate::logs_search::parse_range;
use crate::params::{Params, flag, given, number, snapshot_of};
use crate::question::Question;
use crate::render;
use crate::routes::{Access, ApiState};
use crate::work;
use axum::extract::{Path, State};
use basics::ErrorClass;
use model::{Record, Signal, Stream, TraceId};
use query::{CutShort, TraceAnswer, TraceSummary, TracesOrder, TracesRequest};
use serde::Deserialize;
use serde_json::{Value as Json_, json};
use std::collections::HashMap;
use std::io::Write;
use std::sync::Arc;

/// What a caller may say.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct TracesParams {
    /// What a span of the trace must match.
    #[serde(default)]
    q: String,
    since: Option<String>,
    start: Option<String>,
    end: Option<String>,
    /// Whose days and times without a zone are meant.
    tz: Option<String>,
    limit: Option<String>,
    /// `newest` or `slowest`.
    order: Option<String>,
    explain: Option<String>,
}

pub(crate) async fn search(
    State(state): State<ApiState>,
    access: Access,
    params: Params<TracesParams>,
) -> Result<Answer, ApiError> {
    state.about(Signal::Spans).ask(&access, "traces", given(params)?, found).await
}

fn found(question: &Question<'_>, params: TracesParams) -> Result<Answer, ApiError> {
    let present = question.state.present(params.tz.as_deref())?;
    let request = TracesRequest {
        filter: question.filter(&params.q, present)?,
        range: parse_range(params.since.as_deref(), params.start.as_deref(), params.end.as_deref(), present)?,
        order: match params.order.as_deref() {
            None | Some("newest") => TracesOrder::Newest,
            Some("slowest") => TracesOrder::Slowest,
            Some(_) => return Err(ApiError::parameter("order", "order is newest or slowest")),
        },
        limit: number("limit", params.limit.as_deref(), 1..=TRACES_MAX, TRACES_DEFAULT)?,
    };
    let is_explained = flag("explain", params.explain.as_deref())?;
    let answer = query::traces(&question.snapshot(), &request, question.guard)?;
    let traces = answer.traces.iter().map(|trace| {
        let mut shown = summary(trace);
        shown["matched"] = json!(trace.matched);
        shown
    });
    let mut shown = json!({
        "traces": traces.collect::<Vec<Json_>>(),
        "scanned": answer.scanned,
        "took_ms": question.took_ms(),
        "cut_short": answer.cut_short.map(CutShort::name),
    });
    if is_explained {
        shown["explain"] = work::render(&answer.work);
    }
    question.json(&shown)
}

/// A trace in one line.
fn summary(trace: &TraceSummary) -> Json_ {
    let root = trace.root.as_ref().map(
        |root| json!({ "service": root.service, "name": root.name, "span_id": root.span_id.map(|id| id.to_string()) }),
    );
    let services = trace
        .services
        .iter()
        .map(|share| json!({ "service": share.service, "spans": share.spans, "errors": share.errors }));
    json!({
        "trace_id": trace.trace_id.to_string(),
        "time": trace.start.to_string(),
        "time_unix_nano": trace.start.0.to_string(),
        "duration_nano": trace.end.0.saturating_sub(trace.start.0),
        "root": root,
        "spans": trace.spans,
        "errors": trace.errors,
        "services": services.collect::<Vec<Json_>>(),
    })
}

/// The id of a trace as people and programs write it. Some leave out zeros at its beginning.
pub(crate) fn parse_trace_id(text: &str) -> Result<TraceId, ApiError> {
    let digits = text.trim();
    let padded = if digits.is_empty() { String::new() } else { format!("{digits:0>32}") };
    padded.parse().map_err(|_| {
        ApiError::new(ErrorClass::Invalid, format!("{text:?} is no trace id; it has up to 32 hexadecimal digits"))
    })
}

/// What a caller may say about the answer.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct TraceParams {
    /// Resources and scopes stand in a list of their own, since thousands of spans share a few.
    compact: Option<String>,
}

/// The streams of an answer, each once.
#[derive(Default)]
struct Sources<'r> {
    places: HashMap<*const Stream, usize>,
    first_records: Vec<&'r Record>,
}

impl<'r> Sources<'r> {
    /// Replaces resource and scope of a record with their place in the list.
    fn take_from(&mut self, record: &'r Record, shown: &mut Json_) {
        take_source(shown);
        let place = *self.places.entry(Arc::as_ptr(&record.stream)).or_insert_with(|| {
            self.first_records.push(record);
            self.first_records.len() - 1
        });
        shown["source"] = json!(place);
    }
}

/// Takes resource and scope out of a rendered record.
fn take_source(shown: &mut Json_) -> Json_ {
    let names = ["resource", "resource_repeated", "scope"].into_iter();
    names.filter_map(|name| Some((name, shown.as_object_mut()?.remove(name)?))).collect()
}

/// What belongs to a trace.
struct Whole {
    spans: TraceAnswer,
    logs: TraceAnswer,
}

pub(crate) async fn one(
    State(state): State<ApiState>,
    access: Access,
    Path(trace_id): Path<String>,
    params: Params<TraceParams>,
) -> Result<Answer, ApiError> {
    state.ask(&access, "trace", (trace_id, given(params)?), whole).await
}

fn whole(question: &Question<'_>, (trace_id, params): (String, TraceParams)) -> Result<Answer, ApiError> {
    let (state, guard) = (&question.state, question.guard);
    let is_compact = flag("compact", params.compact.as_deref())?;
    let digits = trace_id.trim().len();
    let trace_id = parse_trace_id(&trace_id)?;
    let spans = query::trace(&snapshot_of(&state.spans.store, question.tenant), trace_id, TRACE_SPANS_MAX, guard)?;
    let logs = query::trace(&snapshot_of(&state.logs.store, question.tenant), trace_id, TRACE_LOGS_MAX, guard)?;
    let whole = Whole { spans, logs };
    if whole.spans.records.is_empty() && whole.logs.records.is_empty() && whole.cut_short().is_none() {
        let message = match digits {
            // Some senders have ids of half the length.
            16 | 32 => format!(
                "there is no trace {trace_id}: it may not have been sampled, may be older than the retention, or may \
                 still be on its way"
            ),
            _ => format!("there is no such trace; an id has 32 digits, and this one has {digits}"),
        };
        return Err(ApiError::new(ErrorClass::NotFound, message));
    }
    write(trace_id, whole, is_compact, question.text(), || question.took_ms())
}

impl Whole {
    fn cut_short(&self) -> Option<CutShort> {
        self.spans.cut_short.into_iter().chain(self.logs.cut_short).min()
    }
}

/// `trace`, then `spans` and `logs` by time, then everything else.
fn write(
    trace_id: TraceId,
    whole: Whole,
    is_compact: bool,
    mut text: AnswerText<'_>,
    took: impl FnOnce() -> f64,
) -> Result<Answer, ApiError> {
    let trace = TraceSummary::of(trace_id, &whole.spans.records).map(|trace| summary(&trace));
    let begin = json!({ "trace": trace }).to_string();
    let begin = begin.strip_suffix('}').unwrap_or(&begin);
    let mut sources = is_compact.then(Sources::default);
    put(&mut text, &format!("{begin},\"spans\":["), &whole.spans.records, &mut sources)?;
    put(&mut text, "],\"logs\":[", &whole.logs.records, &mut None)?;
    if let Some(sources) = sources {
        text.piece(|text| text.write_all(b"],\"sources\":["))?;
        for (place, record) in sources.first_records.into_iter().enumerate() {
            put_one(&mut text, place, &take_source(&mut render::record(record)))?;
        }
    }
    let rest = json!({
        "has_more_spans": whole.spans.has_more,
        "has_more_logs": whole.logs.has_more,
        "took_ms": took(),
        "cut_short": whole.cut_short().map(CutShort::name),
    });
    let rest = rest.to_string();
    drop(whole);
    let end = format!("],{}", rest.strip_prefix('{').unwrap_or(&rest));
    Ok(text.into_answer(JSON, end))
}

fn put<'r>(
    text: &mut AnswerText<'_>,
    begin: &str,
    records: &'r [Record],
    sources: &mut Option<Sources<'r>>,
) -> Result<(), ApiError> {
    text.piece(|text| text.write_all(begin.as_bytes()))?;
    for (place, record) in records.iter().enumerate() {
        let mut shown = render::record(record);
        if let Some(sources) = sources {
            sources.take_from(record, &mut shown);
        }
        put_one(text, place, &shown)?;
    }
    Ok(())
}

fn put_one(text: &mut AnswerText<'_>, place: usize, shown: &Json_) -> Result<(), Stopped> {
    text.piece(|text| {
        text.write_all(if place > 0 { b"," } else { b"" })?;
        Ok(serde_json::to_writer(&mut *text, shown)?)
    })
}
