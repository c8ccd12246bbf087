//! `GET /api/v1/findings`: what is wrong, where, and since when, without a question.

use crate::answer_text::Answer;
use crate::error::ApiError;
use crate::limits::{FINDINGS_DEFAULT, FINDINGS_MAX};
use crate::logs_search::parse_range;
use crate::params::{Params, closed, flag, given, number, snapshot_of};
use crate::question::Question;
use crate::render;
use crate::routes::{Access, ApiState};
use crate::work;
use axum::extract::State;
use insights::{Fault, FaultFigures, FindingsRequest, NewPattern, Release, Shared};
use query::CutShort;
use serde::Deserialize;
use serde_json::{Value as Json_, json};

/// What a caller may say.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FindingsParams {
    since: Option<String>,
    start: Option<String>,
    end: Option<String>,
    /// Whose days and times without a zone are meant.
    tz: Option<String>,
    limit: Option<String>,
    explain: Option<String>,
}

pub(crate) async fn show(
    State(state): State<ApiState>,
    access: Access,
    params: Params<FindingsParams>,
) -> Result<Answer, ApiError> {
    state.ask(&access, "findings", given(params)?, look).await
}

fn look(question: &Question<'_>, params: FindingsParams) -> Result<Answer, ApiError> {
    let state = &question.state;
    let present = state.present(params.tz.as_deref())?;
    let range = parse_range(params.since.as_deref(), params.start.as_deref(), params.end.as_deref(), present)?;
    let range = closed(range, params.end.is_some(), present.now);
    let limit = number("limit", params.limit.as_deref(), 1..=FINDINGS_MAX, FINDINGS_DEFAULT)?;
    let is_explained = flag("explain", params.explain.as_deref())?;
    let request = FindingsRequest { range, limit };
    let [logs, spans] = [&state.logs, &state.spans].map(|of| snapshot_of(&of.store, question.tenant));
    let answer = insights::findings(&logs, &spans, &request, question.guard)?;
    let mut shown = json!({
        "range": { "start": range.start.to_string(), "end": range.end.to_string() },
        "compared_with": { "start": answer.compared_from.to_string(), "end": range.start.to_string() },
        "faults": answer.faults.iter().map(fault).collect::<Vec<Json_>>(),
        "patterns": answer.patterns.iter().map(pattern).collect::<Vec<Json_>>(),
        "releases": answer.releases.iter().map(release).collect::<Vec<Json_>>(),
        "has_more": answer.has_more,
        "scanned": answer.scanned,
        "cut_short": answer.cut_short.map(CutShort::name),
        "took_ms": question.took_ms(),
    });
    if is_explained {
        shown["explain"] = work::render(&answer.work);
    }
    question.json(&shown)
}

fn fault(fault: &Fault) -> Json_ {
    json!({
        "kind": fault.kind.name(),
        "service": fault.service,
        "calls": fault.called.as_ref().map(|called| json!({ "name": called.name, "kind": called.kind.name() })),
        "caller": fault.caller.as_ref().map(|caller| json!({ "name": caller.name, "refused": caller.is_refused })),
        "operations": fault.operations,
        "since": fault.since.to_string(),
        "until": fault.until.map(|until| until.to_string()),
        "during": figures(&fault.during),
        "before": figures(&fault.before),
        "slow_from_nano": fault.slow_nanos,
        "passed_on_by": fault.passed_on_by,
        "release": fault.release.as_ref().map(release),
        "shared": fault.shared.iter().map(shared).collect::<Vec<Json_>>(),
        "q": fault.query,
    })
}

fn figures(of: &FaultFigures) -> Json_ {
    json!({
        "spans": of.figures.requests,
        "errors": of.figures.errors,
        "slow": of.slow,
        "p50_nano": of.figures.p50_nanos,
        "p95_nano": of.figures.p95_nanos,
    })
}

fn pattern(pattern: &NewPattern) -> Json_ {
    json!({
        "service": pattern.service,
        "pattern": pattern.pattern,
        "message": pattern.message,
        "since": pattern.since.to_string(),
        "until": pattern.until.map(|until| until.to_string()),
        "records": pattern.records,
        "before": pattern.before,
        "shared": pattern.shared.iter().map(shared).collect::<Vec<Json_>>(),
        "record": pattern.record.as_ref().map(render::record),
        "q": pattern.query,
    })
}

fn shared(shared: &Shared) -> Json_ {
    json!({ "field": shared.field, "value": shared.value, "records": shared.records, "of": shared.of })
}

fn release(release: &Release) -> Json_ {
    json!({
        "service": release.service,
        "version": release.version,
        "time": release.time.to_string(),
        "q": release.query,
    })
}

#[cfg(test)]
mod tests;
