//! `GET /api/v1/traces/search` and `GET /api/v1/traces/{trace_id}`: traces with a matching span, and one whole trace
//! with its logs.

use crate::limits::TRACE_LOGS_MAX;
use api_core::access::Access;
use api_core::limits::{TRACE_SPANS_MAX, TRACES_DEFAULT, TRACES_MAX};
use api_core::missing::DataGaps;
use api_core::params::{FilterParams, Params, flag, given, number, parse_trace_id};
use api_core::query::{QUERY_ERRORS, QueryContext, Selection, add_query};
use api_core::render::{LogRecord, Source, SpanRecord};
use api_core::response::{BufferedResponse, JSON, ResponseWriter, put_list};
use api_core::state::{QueryState, Routes};
use api_core::{json, render};
use api_types::traces::{ClockSkew, RootSpan, Trace, TraceEnd, TraceService, TraceSummary, Traces};
use axum::extract::{Path, State};
use basics::ErrorClass;
use executor::{CutShort, TraceResult, TracesOrder, TracesRequest};
use model::{Stream, TraceId};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::json::Time;
use service::openapi::{Example, Operation};
use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::Arc;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TracesParams {
    #[serde(flatten)]
    filter: FilterParams,
    /// Maximum number of traces in the response.
    #[schemars(with = "Option<usize>", range(min = 1, max = TRACES_MAX), extend("default" = TRACES_DEFAULT))]
    limit: Option<String>,
    /// `slowest` returns the longest matches of the whole range.
    #[schemars(extend("enum" = ["newest", "slowest"], "default" = "newest"))]
    order: Option<String>,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TraceParams {
    /// Lists each resource and scope once, in `sources`; spans refer to them by index.
    #[schemars(with = "Option<bool>")]
    compact: Option<String>,
}

/// `None` without any.
pub(crate) fn clock_skews(skews: &[executor::ClockSkew]) -> Option<Vec<ClockSkew>> {
    (!skews.is_empty()).then(|| skews.iter().map(render_skew).collect())
}

/// Converts a clock skew to its API form.
fn render_skew(skew: &executor::ClockSkew) -> ClockSkew {
    ClockSkew { message: skew.to_string(), offset_nano: skew.offset_nanos, service: skew.service.clone() }
}

const EXAMPLE: Example =
    Example::new("failed", "/api/v1/traces/search?q=status:error", include_str!("examples/traces-search.json"));

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/traces/search", "Traces with a matching span")
        .named("traces", "search_traces")
        .json::<Traces<'_>>(200, "The traces.")
        .examples(&[EXAMPLE])
        .errors(QUERY_ERRORS);
    add_query(routes, operation, "traces", search);

    let operation = Operation::get("/api/v1/traces/{trace_id}", "One trace with its logs, regardless of its age")
        .named("traces", "get_trace")
        .query::<TraceParams>()
        .json::<Trace<SpanRecord<'_>, LogRecord<'_>, Source<'_>>>(
            200,
            "The trace's spans and log records, oldest first.",
        )
        .errors(&[400, 404, 503]);
    routes.add(operation, one);
}

fn search(ctx: &QueryContext<'_>, params: TracesParams) -> Result<BufferedResponse, ApiError> {
    let Selection { filter, range, is_explained, .. } = ctx.select(&params.filter)?;
    let order = match params.order.as_deref() {
        None | Some("newest") => TracesOrder::Newest,
        Some("slowest") => TracesOrder::Slowest,
        Some(_) => return Err(ApiError::parameter("order", "order must be newest or slowest")),
    };
    let limit = number("limit", params.limit.as_deref(), 1..=TRACES_MAX, TRACES_DEFAULT)?;
    let request = TracesRequest { filter, range, order, limit: limit + 1 };
    let response = executor::traces(&ctx.snapshot(), &request, ctx.guard)?;
    let traces =
        response.traces.iter().take(limit).map(|trace| TraceSummary { matched: Some(trace.matched), ..summary(trace) });
    let mut effort = ctx.effort(response.scanned, response.cut_short, is_explained.then_some(&response.work));
    effort.cut_short.sampled = ctx.is_sampled(&request.filter, range);
    ctx.json(&Traces { has_more: response.traces.len() > limit, traces: traces.collect(), effort })
}

fn summary(trace: &executor::TraceSummary) -> TraceSummary<'_> {
    let services = trace.services.iter();
    TraceSummary {
        clock_skews: clock_skews(&trace.clock_skews),
        duration_nano: trace.end.0.saturating_sub(trace.start.0),
        errors: trace.errors,
        first: trace.first.as_ref().map(root_span),
        matched: None,
        root: trace.root.as_ref().map(root_span),
        services: services
            .map(|service| TraceService {
                errors: service.errors,
                service: Cow::Borrowed(&service.service),
                spans: service.spans,
            })
            .collect(),
        spans: trace.spans,
        time: Time::new(trace.start),
        time_unix_nano: trace.start.0.to_string(),
        trace_id: trace.trace_id.to_string(),
    }
}

fn root_span(span: &executor::RootSpan) -> RootSpan<'_> {
    RootSpan {
        name: Cow::Borrowed(&span.name),
        service: Cow::Borrowed(&span.service),
        span_id: span.span_id.map(|id| id.to_string()),
    }
}

/// The streams of a response, each once.
#[derive(Default)]
struct Sources<'r> {
    indexes: HashMap<*const Stream, usize>,
    streams: Vec<&'r Stream>,
}

impl<'r> Sources<'r> {
    fn index(&mut self, stream: &'r Arc<Stream>) -> usize {
        *self.indexes.entry(Arc::as_ptr(stream)).or_insert_with(|| {
            self.streams.push(stream);
            self.streams.len() - 1
        })
    }
}

/// What belongs to a trace.
struct WholeTrace {
    lacks: DataGaps,
    spans: TraceResult,
    logs: TraceResult,
}

async fn one(
    State(state): State<QueryState>,
    access: Access,
    Path(trace_id): Path<String>,
    params: Params<TraceParams>,
) -> Result<BufferedResponse, ApiError> {
    let input = (trace_id, given(params)?);
    state.run_query(&access, "trace", input, |ctx, (trace_id, params)| whole(ctx, trace_id, params)).await
}

fn whole(ctx: &QueryContext<'_>, trace_id: String, params: TraceParams) -> Result<BufferedResponse, ApiError> {
    let state = &ctx.state;
    let guard = ctx.guard;
    let is_compact = flag("compact", params.compact.as_deref())?;
    let digits = trace_id.trim().len();
    let trace_id = parse_trace_id(&trace_id)?;
    let spans = executor::trace(&state.spans.store.snapshot_for(ctx.tenant), trace_id, TRACE_SPANS_MAX, guard)?;
    let mut logs =
        executor::trace_logs(&state.logs.store.snapshot_for(ctx.tenant), trace_id, &spans, TRACE_LOGS_MAX, guard)?;
    spans.adopt_logs(&mut logs.records);
    let lacks = ctx.lacks().near(spans.records.iter().chain(&logs.records));
    let whole = WholeTrace { spans, logs, lacks };
    if whole.spans.records.is_empty() && whole.logs.records.is_empty() && whole.cut_short().is_none() {
        let message = match digits {
            // Some senders have ids of half the length.
            16 | 32 => wording::query::trace_not_found(trace_id),
            _ => wording::query::trace_id_too_short(digits),
        };
        return Err(ApiError::new(ErrorClass::NotFound, whole.lacks.after(message)));
    }
    write(trace_id, whole, is_compact, ctx.text(), || ctx.took_ms())
}

impl WholeTrace {
    fn cut_short(&self) -> Option<CutShort> {
        self.spans.cut_short.into_iter().chain(self.logs.cut_short).min()
    }
}

/// `trace`, then `spans` and `logs` by time, then everything else.
fn write(
    trace_id: TraceId,
    whole: WholeTrace,
    is_compact: bool,
    mut text: ResponseWriter<'_>,
    took: impl FnOnce() -> f64,
) -> Result<BufferedResponse, ApiError> {
    let trace = executor::TraceSummary::new(trace_id, &whole.spans.records);
    let begin = format!("{{\"trace\":{},\"spans\":[", json::value_text(&trace.as_ref().map(summary)));
    let mut sources = Sources::default();
    let labels = render::ServiceLabels::from_records(whole.spans.records.iter());
    let spans = whole.spans.records.iter().map(|span| {
        if is_compact {
            labels.apply(span, render::compact_record(span, sources.index(&span.stream)))
        } else {
            labels.apply(span, render::record(span))
        }
    });
    put_list(&mut text, &begin, spans)?;
    put_list(&mut text, "],\"logs\":[", whole.logs.records.iter().map(render::record))?;
    if is_compact {
        put_list(&mut text, "],\"sources\":[", sources.streams.into_iter().map(render::source))?;
    }
    let end = TraceEnd {
        cut_short: whole.lacks.with(whole.cut_short()),
        has_more_logs: whole.logs.has_more,
        has_more_spans: whole.spans.has_more,
        took_ms: took(),
    };
    Ok(text.finish(JSON, json::end_after_list(&end)))
}
