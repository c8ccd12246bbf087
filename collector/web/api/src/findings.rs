//! `GET /api/v1/findings`: what is wrong, where, and since when, without a query.

use crate::limits::FINDINGS_DEFAULT;
use api_core::access::Access;
use api_core::json::range_of;
use api_core::limits::FINDINGS_MAX;
use api_core::params::{Params, RangeParams, closed, flag, given, number};
use api_core::query::QueryContext;
use api_core::render;
use api_core::render::{AnyRecord, LogRecord};
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::findings::{
    Callee, Fault, FaultCaller, FaultFigures, FaultValue, Findings, NewPattern, Release, SharedAttribute,
};
use api_types::services::NodeKindName;
use axum::extract::FromRef;
use axum::extract::State;
use incident::IncidentFile;
use insights::{FindingsRequest, SharedValue};
use model::TimeRange;
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::json::Time;
use service::openapi::{Example, Operation};
use std::sync::Arc;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct FindingsParams {
    #[serde(flatten)]
    time: RangeParams,
    /// Maximum number of findings of each kind; the most significant are kept.
    #[schemars(with = "Option<usize>", range(min = 1, max = FINDINGS_MAX), extend("default" = FINDINGS_DEFAULT))]
    limit: Option<String>,
    /// Adds `explain` to the response: what was skipped and why, and what was read.
    #[schemars(with = "Option<bool>")]
    explain: Option<String>,
}

const EXAMPLE: Example = Example::new("nothing", "/api/v1/findings?since=1h", include_str!("examples/findings.json"));

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Option<Arc<IncidentFile>>: FromRef<S>,
{
    let operation = Operation::get("/api/v1/findings", "Problems detected in a time range")
        .named("analysis", "list_findings")
        .description(
            "The range is compared with an equally long period before it, of at least an hour. Each finding has \
             counts and a query `q` for its records. Problems that also occur in the baseline are not reported. \
             `faults` come from spans, `patterns` from log records, `releases` from both.",
        )
        .json::<Findings<LogRecord<'_>>>(200, "The findings, earliest first; ongoing faults come before the others.")
        .examples(&[EXAMPLE]);
    routes.add(operation.query::<FindingsParams>().errors(&[400, 503]), by_get);
}

async fn by_get(
    State(state): State<QueryState>,
    State(file): State<Option<Arc<IncidentFile>>>,
    access: Access,
    params: Params<FindingsParams>,
) -> Result<BufferedResponse, ApiError> {
    state.run_query(&access, "findings", given(params)?, move |ctx, params| find(ctx, file.as_deref(), params)).await
}

fn find(
    ctx: &QueryContext<'_>,
    file: Option<&IncidentFile>,
    params: FindingsParams,
) -> Result<BufferedResponse, ApiError> {
    let state = &ctx.state;
    let present = state.present(params.time.tz.as_deref())?;
    let range = closed(params.time.range(present)?, params.time.end.is_some(), present.now);
    let limit = number("limit", params.limit.as_deref(), 1..=FINDINGS_MAX, FINDINGS_DEFAULT)?;
    let is_explained = flag("explain", params.explain.as_deref())?;
    answer(ctx, file, range, limit, is_explained)
}

/// Returns the findings of a range: those stored in `file` if one is open, or else those of the stores.
pub(crate) fn answer(
    ctx: &QueryContext<'_>,
    file: Option<&IncidentFile>,
    range: TimeRange,
    limit: usize,
    is_explained: bool,
) -> Result<BufferedResponse, ApiError> {
    let state = &ctx.state;
    if let Some(file) = file {
        return ctx.json(&file.findings_in(range, limit));
    }
    ctx.is_about(range);
    let request = FindingsRequest { range, limit };
    let [logs, spans] = [&state.logs, &state.spans].map(|of| of.store.snapshot_of(ctx.tenant));
    let answer = insights::findings(&logs, &spans, &request, ctx.guard)?;
    ctx.json(&Findings {
        range: range_of(range),
        compared_with: range_of(TimeRange { start: answer.compared_from, end: range.start }),
        faults: answer.faults.iter().map(fault).collect(),
        patterns: answer.patterns.iter().map(pattern).collect(),
        releases: answer.releases.iter().map(release).collect(),
        has_more: answer.has_more,
        effort: ctx.effort(answer.scanned, answer.cut_short, is_explained.then_some(&answer.work)),
    })
}

fn fault(fault: &insights::Fault) -> Fault {
    Fault {
        id: fault.id(),
        kind: fault.kind.name().to_owned(),
        service: fault.service.to_string(),
        calls: fault
            .called
            .as_ref()
            .map(|called| Callee { name: called.name.to_string(), kind: NodeKindName(called.kind.name().into()) }),
        caller: fault
            .caller
            .as_ref()
            .map(|caller| FaultCaller { name: caller.name.to_string(), refused: caller.is_refused }),
        refusal: fault.refusal.map(model::ProxyRefusal::name).map(str::to_owned),
        only: fault.only.as_ref().map(|only| FaultValue {
            field: only.field.to_string(),
            value: only.value.to_string(),
            others: figures(&only.others),
        }),
        operations: fault.operations.to_vec(),
        since: Time::of(fault.since),
        until: fault.until.map(Time::of),
        episodes: fault.episodes,
        during: figures(&fault.during),
        before: figures(&fault.before),
        slow_from_nano: fault.slow_nanos,
        passed_on_by: fault.passed_on_by.to_vec(),
        release: fault.release.as_ref().map(release),
        shared: fault.shared.iter().map(shared).collect(),
        q: fault.query.to_string(),
    }
}

fn figures(of: &insights::FaultFigures) -> FaultFigures {
    FaultFigures {
        spans: of.figures.requests,
        errors: of.figures.errors,
        slow: of.slow,
        p50_nano: of.figures.p50_nanos,
        p95_nano: of.figures.p95_nanos,
    }
}

fn pattern(pattern: &insights::NewPattern) -> NewPattern<AnyRecord<'_>> {
    NewPattern {
        service: pattern.service.to_string(),
        pattern: pattern.pattern.to_string(),
        message: pattern.message.to_string(),
        since: Time::of(pattern.since),
        until: pattern.until.map(Time::of),
        records: pattern.records,
        before: pattern.before,
        shared: pattern.shared.iter().map(shared).collect(),
        record: pattern.record.as_ref().map(render::record),
        q: pattern.query.to_string(),
    }
}

fn shared(shared: &SharedValue) -> SharedAttribute {
    SharedAttribute {
        field: shared.field.to_string(),
        value: shared.value.to_string(),
        records: shared.records,
        of: shared.of,
    }
}

fn release(release: &insights::Release) -> Release {
    Release {
        service: release.service.to_string(),
        version: release.version.to_string(),
        time: Time::of(release.time),
        q: release.query.to_string(),
    }
}

#[cfg(test)]
mod tests;
