//! `GET /api/v1/traces/{trace_id}/journey`: the path of a request, step by step, including linked traces.

use crate::limits::{LINKED_TRACES_MAX, TRACE_LOGS_MAX};
use crate::traces::clock_skews;
use api_core::access::Access;
use api_core::limits::TRACE_SPANS_MAX;
use api_core::missing::DataGaps;
use api_core::params::{parse_filter, parse_trace_id};
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::journey::{Journey, JourneyProxy, JourneyStep, JourneyTrace, Relation};
use axum::extract::{Path, State};
use basics::{ErrorClass, Timestamp};
use executor::{QueryError, QueryGuard, TracesOrder, TracesRequest};
use insights::{RequestStep, journey};
use model::{AddedAttribute, ProxyRefusal, Record, TimeRange, TraceId, Value};
use record_store::Snapshot;
use service::ApiError;
use service::json::Time;
use service::openapi::Operation;
use std::collections::BTreeSet;

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/traces/{trace_id}/journey", "The path of a request, step by step")
        .named("traces", "get_trace_journey")
        .json::<Journey>(200, "The trace, the traces that it links to, and the traces that link to it.")
        .errors(&[400, 404, 503]);
    routes.add(operation, show);
}

async fn show(
    State(state): State<QueryState>,
    access: Access,
    Path(trace_id): Path<String>,
) -> Result<BufferedResponse, ApiError> {
    state.run_query(&access, "journey", trace_id, follow).await
}

fn follow(ctx: &QueryContext<'_>, trace_id: String) -> Result<BufferedResponse, ApiError> {
    let state = &ctx.state;
    let guard = ctx.guard;
    let trace_id = parse_trace_id(&trace_id)?;
    let linking = parse_filter(&format!("links:{trace_id}"), state.present(None)?)?;
    let [logs, spans] = state.limited_to(None).snapshots(ctx.tenant);
    let requested = executor::trace(&spans, trace_id, TRACE_SPANS_MAX, guard)?;
    if requested.records.is_empty() {
        let message = ctx.lacks().after(format!("no spans found for trace {trace_id}"));
        return Err(ApiError::new(ErrorClass::NotFound, message));
    }
    let before = linked_to(&requested.records, trace_id);
    let first = requested.records.first();
    let last = requested.records.last();
    let request = TracesRequest {
        filter: linking,
        range: TimeRange { start: time_or_epoch(first), end: time_or_epoch(last).saturating_add(AFTER) },
        order: TracesOrder::Newest,
        // The trace itself may be among them.
        limit: LINKED_TRACES_MAX + 2,
    };
    let linking = executor::traces(&spans, &request, guard)?;
    let after = linking.traces.iter().map(|trace| trace.trace_id);
    let after: BTreeSet<TraceId> = after.filter(|id| *id != trace_id && !before.contains(id)).collect();
    let has_more = before.len().max(after.len()) > LINKED_TRACES_MAX
        || linking.traces.len() == request.limit
        || linking.cut_short.is_some();
    let mut shown = Vec::new();
    for id in before.into_iter().take(LINKED_TRACES_MAX) {
        shown.extend(one(&spans, &logs, id, Relation::Before, ctx.lacks(), guard)?);
    }
    shown.extend(one(&spans, &logs, trace_id, Relation::Asked, ctx.lacks(), guard)?);
    for id in after.into_iter().take(LINKED_TRACES_MAX) {
        shown.extend(one(&spans, &logs, id, Relation::After, ctx.lacks(), guard)?);
    }
    ctx.json(&Journey { has_more, traces: shown })
}

/// Returns the record's time, or 1970 if there is no record.
fn time_or_epoch(record: Option<&Record>) -> Timestamp {
    record.map_or(Timestamp(0), |record| record.position.time)
}

/// How far past the end of a trace to search for traces that link to it.
const AFTER: std::time::Duration = std::time::Duration::from_secs(24 * 3_600);

/// The traces that spans of this one are linked to.
fn linked_to(spans: &[Record], this_trace: TraceId) -> BTreeSet<TraceId> {
    let links =
        spans.iter().flat_map(|span| span.added_attributes()).filter(|(added, _)| *added == AddedAttribute::Links);
    let lists = links.filter_map(|(_, value)| if let Value::Array(links) = value { Some(links) } else { None });
    lists.flatten().filter_map(linked_trace_id).filter(|id| *id != this_trace).collect()
}

/// Reads the ID of the trace that a span link points to.
fn linked_trace_id(link: &Value) -> Option<TraceId> {
    let Value::Map(link) = link else { return None };
    match link.iter().find(|(name, _)| &**name == "trace_id") {
        Some((_, Value::Str(id))) => id.parse().ok(),
        _ => None,
    }
}

fn one(
    spans: &Snapshot,
    logs: &Snapshot,
    id: TraceId,
    relation: Relation,
    lacks: DataGaps,
    guard: &QueryGuard,
) -> Result<Option<JourneyTrace>, QueryError> {
    let mut spans = executor::trace(spans, id, TRACE_SPANS_MAX, guard)?;
    spans.correct_clocks();
    let logs = executor::trace_logs(logs, id, &spans, TRACE_LOGS_MAX, guard)?;
    let steps = journey(&spans.records, &logs.records);
    let Some(start) = steps.iter().map(|step| step.start).min() else { return Ok(None) };
    let end = steps.iter().map(|step| step.start.0.saturating_add(step.duration_nanos)).max().unwrap_or(start.0);
    let whole = end.saturating_sub(start.0);
    Ok(Some(JourneyTrace {
        clock_skews: clock_skews(&spans.clock_skews),
        cut_short: lacks.near(&spans.records).with(spans.cut_short.into_iter().chain(logs.cut_short).min()),
        duration_nano: whole,
        has_more: spans.has_more || logs.has_more,
        relation,
        steps: steps.into_iter().map(|step| shown(step, start, whole)).collect(),
        time: Time::new(start),
        trace_id: id.to_string(),
    }))
}

fn shown(step: RequestStep, start: Timestamp, whole: i64) -> JourneyStep {
    // Durations of traces are far below 2^53 nanoseconds, which is 104 days.
    let share = if whole > 0 { step.own_nanos as f64 / whole as f64 } else { 0.0 };
    JourneyStep {
        after_nano: step.start.0.saturating_sub(start.0),
        depth: step.depth,
        duration_nano: step.duration_nanos,
        errors: step.errors,
        kind: step.kind.name().to_owned(),
        logs: step.logs,
        name: step.name,
        own_nano: step.own_nanos,
        proxy: step.proxy.map(|proxy| JourneyProxy {
            own_nano: proxy.nanos,
            refused: proxy.refusal.map(ProxyRefusal::name).map(str::to_owned),
            retries: proxy.retries,
        }),
        share,
        times: step.times,
        warnings: step.warnings,
        work: step.work,
    }
}
