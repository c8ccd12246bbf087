//! `GET /api/v1/traces/{trace_id}/journey`: the way of a request, place by place, through traces that link to each other too.

use crate::answer_text::Answer;
use crate::error::ApiError;
use crate::limits::{LINKED_TRACES_MAX, TRACE_LOGS_MAX, TRACE_SPANS_MAX};
use crate::logs_search::parse_filter;
use crate::params::snapshot_of;
use crate::question::Question;
use crate::routes::{Access, ApiState};
use crate::traces::parse_trace_id;
use axum::extract::{Path, State};
use basics::{ErrorClass, Timestamp};
use insights::{Step, journey};
use model::{AddedAttribute, Record, Signal, TimeRange, TraceId, Value};
use query::{QueryError, QueryGuard, TracesOrder, TracesRequest};
use serde_json::{Value as Json_, json};
use signals::Snapshot;
use std::collections::BTreeSet;

/// What a trace has to do with the one that was asked for.
#[derive(Clone, Copy)]
enum Relation {
    Asked,
    /// Its spans are linked to: a message was published there, say.
    Before,
    /// It has links to here.
    After,
}

pub(crate) async fn show(
    State(state): State<ApiState>,
    access: Access,
    Path(trace_id): Path<String>,
) -> Result<Answer, ApiError> {
    state.about(Signal::Spans).ask(&access, "journey", trace_id, follow).await
}

fn follow(question: &Question<'_>, trace_id: String) -> Result<Answer, ApiError> {
    let (state, guard) = (&question.state, question.guard);
    let trace_id = parse_trace_id(&trace_id)?;
    let linking = parse_filter(&format!("links:{trace_id}"), state.present(None)?)?;
    let (spans, logs) = (question.snapshot(), snapshot_of(&state.logs.store, question.tenant));
    let asked = query::trace(&spans, trace_id, TRACE_SPANS_MAX, guard)?;
    if asked.records.is_empty() {
        let message = format!("there are no spans of a trace {trace_id}");
        return Err(ApiError::new(ErrorClass::NotFound, message));
    }
    let before = linked_to(&asked.records, trace_id);
    let (first, last) = (asked.records.first(), asked.records.last());
    let moment = |record: Option<&Record>| record.map_or(Timestamp(0), |record| record.position.time);
    let request = TracesRequest {
        filter: linking,
        range: TimeRange { start: moment(first), end: moment(last).saturating_add(AFTER) },
        order: TracesOrder::Newest,
        limit: LINKED_TRACES_MAX,
    };
    let after = query::traces(&spans, &request, guard)?.traces.into_iter().map(|trace| trace.trace_id);
    let after: BTreeSet<TraceId> = after.filter(|id| *id != trace_id && !before.contains(id)).collect();
    let mut shown = Vec::new();
    for id in before {
        shown.extend(one(&spans, &logs, id, Relation::Before, guard)?);
    }
    shown.extend(one(&spans, &logs, trace_id, Relation::Asked, guard)?);
    for id in after {
        shown.extend(one(&spans, &logs, id, Relation::After, guard)?);
    }
    question.json(&json!({ "traces": shown }))
}

/// How long after a trace others are looked for that link to it.
const AFTER: std::time::Duration = std::time::Duration::from_secs(24 * 3_600);

/// The traces that spans of this one are linked to.
fn linked_to(spans: &[Record], own: TraceId) -> BTreeSet<TraceId> {
    let links =
        spans.iter().flat_map(|span| span.added_attributes()).filter(|(added, _)| *added == AddedAttribute::Links);
    let lists = links.filter_map(|(_, value)| if let Value::Array(links) = value { Some(links) } else { None });
    let id = |link: &Value| {
        let Value::Map(link) = link else { return None };
        match link.iter().find(|(name, _)| &**name == "trace_id") {
            Some((_, Value::Str(id))) => id.parse().ok(),
            _ => None,
        }
    };
    lists.flatten().filter_map(id).filter(|id| *id != own).take(LINKED_TRACES_MAX).collect()
}

fn one(
    spans: &Snapshot,
    logs: &Snapshot,
    id: TraceId,
    relation: Relation,
    guard: &QueryGuard,
) -> Result<Option<Json_>, QueryError> {
    let spans = query::trace(spans, id, TRACE_SPANS_MAX, guard)?;
    let logs = query::trace(logs, id, TRACE_LOGS_MAX, guard)?;
    let steps = journey(&spans.records, &logs.records);
    let Some(start) = steps.iter().map(|step| step.start).min() else { return Ok(None) };
    let end = steps.iter().map(|step| step.start.0.saturating_add(step.duration_nanos)).max().unwrap_or(start.0);
    let whole = end.saturating_sub(start.0);
    let relation = match relation {
        Relation::Asked => "asked",
        Relation::Before => "before",
        Relation::After => "after",
    };
    let cut_short = spans.cut_short.into_iter().chain(logs.cut_short).min().map(query::CutShort::name);
    Ok(Some(json!({
        "trace_id": id.to_string(), "relation": relation, "time": start.to_string(), "duration_nano": whole,
        "steps": steps.iter().map(|step| shown(step, start, whole)).collect::<Vec<_>>(), "cut_short": cut_short,
    })))
}

fn shown(step: &Step, start: Timestamp, whole: i64) -> Json_ {
    // Durations of traces are far below 2^53 nanoseconds, which is 104 days.
    #[allow(clippy::cast_precision_loss)]
    let share = if whole > 0 { step.own_nanos as f64 / whole as f64 } else { 0.0 };
    json!({
        "kind": step.kind.name(), "name": step.name, "work": step.work, "depth": step.depth,
        "after_nano": step.start.0.saturating_sub(start.0), "duration_nano": step.duration_nanos, "own_nano": step.own_nanos,
        "share": share, "times": step.times, "errors": step.errors, "logs": step.logs, "warnings": step.warnings,
    })
}
