//! `GET /api/v1/services`, `…/services/{service}/operations` and `…/services/graph`: how requests went, and who calls whom.

use crate::answer_text::Answer;
use crate::error::ApiError;
use crate::logs_search::parse_range;
use crate::params::{Params, closed, flag, given};
use crate::question::Question;
use crate::routes::{Access, ApiState};
use crate::work;
use axum::extract::{Path, State};
use insights::{Figures, GroupFigures, ServicesRequest};
use model::{Signal, TimeRange};
use query::{CutShort, QueryError, Work};
use serde::Deserialize;
use serde_json::{Value as Json_, json};
use signals::Snapshot;

/// What a caller may say.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ServicesParams {
    /// Which spans count.
    #[serde(default)]
    q: String,
    since: Option<String>,
    start: Option<String>,
    end: Option<String>,
    /// Whose days and times without a zone are meant.
    tz: Option<String>,
    explain: Option<String>,
}

pub(crate) async fn all(
    State(state): State<ApiState>,
    access: Access,
    params: Params<ServicesParams>,
) -> Result<Answer, ApiError> {
    let work = |question: &Question<'_>, params| {
        answer(question, &params, |snapshot, request, seconds| {
            let answer = insights::services(snapshot, request, question.guard)?;
            let services: Vec<Json_> = answer.groups.iter().map(|group| shown_group(group, seconds)).collect();
            Ok((json!({ "services": services }), answer.scanned, answer.cut_short, answer.work))
        })
    };
    state.about(Signal::Spans).ask(&access, "services", given(params)?, work).await
}

pub(crate) async fn operations(
    State(state): State<ApiState>,
    access: Access,
    Path(service): Path<String>,
    params: Params<ServicesParams>,
) -> Result<Answer, ApiError> {
    let work = |question: &Question<'_>, (service, params): (String, _)| {
        answer(question, &params, |snapshot, request, seconds| {
            let answer = insights::operations(snapshot, &service, request, question.guard)?;
            let operations = answer.groups.iter().map(|group| {
                let mut shown = shown_group(group, seconds);
                if let Some(operation) = &group.operation {
                    shown["name"] = json!(operation.name);
                    shown["kind"] = json!(operation.kind.name());
                }
                shown
            });
            let operations: Vec<Json_> = operations.collect();
            Ok((json!({ "operations": operations }), answer.scanned, answer.cut_short, answer.work))
        })
    };
    state.about(Signal::Spans).ask(&access, "operations", (service, given(params)?), work).await
}

pub(crate) async fn graph(
    State(state): State<ApiState>,
    access: Access,
    params: Params<ServicesParams>,
) -> Result<Answer, ApiError> {
    let work = |question: &Question<'_>, params| {
        answer(question, &params, |snapshot, request, seconds| {
            let graph = insights::service_graph(snapshot, request, question.guard)?;
            let nodes = graph.nodes.iter().map(|node| {
                let mut shown = figures(&node.figures, seconds);
                shown["name"] = json!(node.name);
                shown["kind"] = json!(node.kind.name());
                shown
            });
            let edges = graph.edges.iter().map(|edge| {
                let mut shown = figures(&edge.figures, seconds);
                shown["from"] = json!(edge.from);
                shown["to"] = json!(edge.to);
                shown
            });
            let shown = json!({ "nodes": nodes.collect::<Vec<Json_>>(), "edges": edges.collect::<Vec<Json_>>() });
            Ok((shown, graph.scanned, graph.cut_short, graph.work))
        })
    };
    state.about(Signal::Spans).ask(&access, "graph", given(params)?, work).await
}

/// What was found, how many spans were looked at, why not all, and what it took.
type Found = (Json_, u64, Option<CutShort>, Work);

fn answer(
    question: &Question<'_>,
    params: &ServicesParams,
    look: impl FnOnce(&Snapshot, &ServicesRequest, f64) -> Result<Found, QueryError>,
) -> Result<Answer, ApiError> {
    let present = question.state.present(params.tz.as_deref())?;
    let filter = question.filter(&params.q, present)?;
    let range = parse_range(params.since.as_deref(), params.start.as_deref(), params.end.as_deref(), present)?;
    let range = closed(range, params.end.is_some(), present.now);
    let is_explained = flag("explain", params.explain.as_deref())?;
    let request = ServicesRequest { filter, range };
    let (mut shown, scanned, cut_short, took) = look(&question.snapshot(), &request, seconds_of(range))?;
    shown["range"] = json!({ "start": range.start.to_string(), "end": range.end.to_string() });
    shown["scanned"] = json!(scanned);
    shown["took_ms"] = json!(question.took_ms());
    shown["cut_short"] = json!(cut_short.map(CutShort::name));
    if is_explained {
        shown["explain"] = work::render(&took);
    }
    question.json(&shown)
}

fn seconds_of(range: TimeRange) -> f64 {
    range.end.since(range.start).as_secs_f64()
}

fn shown_group(group: &GroupFigures, seconds: f64) -> Json_ {
    let mut shown = figures(&group.figures, seconds);
    shown["service"] = json!(group.service);
    shown["spans"] = json!(group.spans);
    shown["last_time"] = json!(group.last.to_string());
    shown
}

fn figures(figures: &Figures, seconds: f64) -> Json_ {
    let Figures { requests, errors, p50_nanos, p95_nanos, p99_nanos } = *figures;
    // Counts of spans are far below 2^53.
    let rate = if seconds > 0.0 { requests as f64 / seconds } else { 0.0 };
    json!({
        "requests": requests,
        "errors": errors,
        "rate_per_s": rate,
        "p50_nano": p50_nanos,
        "p95_nano": p95_nanos,
        "p99_nano": p99_nanos,
    })
}
