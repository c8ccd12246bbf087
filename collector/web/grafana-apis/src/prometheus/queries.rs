//! `query` and `query_range`.

use super::error::PrometheusError;
use super::otel_names::with_series;
use super::params::Params;
use super::{response, run_query};
use crate::limits::{LOOKBACK_MS, RANGE_STEPS_MAX, STEPS_USUAL};
use api_core::access::Access;
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::QueryState;
use axum::extract::State;
use basics::Timestamp;
use model::QueryWatch;
use promql::{Engine, PromqlError, Query, Settings, Steps, Value};

/// `GET` and `POST /api/v1/query`
pub(crate) async fn instant(
    State(state): State<QueryState>,
    access: Access,
    params: Params,
) -> Result<BufferedResponse, PrometheusError> {
    run_query(&state, &access, "instant query", params, |ctx: &QueryContext<'_>, params: &Params| {
        let now = ctx.state.clock.now();
        let time_ms = params.time("time", now)?.unwrap_or(now.as_millis());
        ctx.is_about_times_until(Timestamp(time_ms.saturating_mul(1_000_000)));
        answered(ctx, params, None, |engine, query| engine.instant(query, time_ms))
    })
    .await
}

/// `GET` and `POST /api/v1/query_range`
pub(crate) async fn range(
    State(state): State<QueryState>,
    access: Access,
    params: Params,
) -> Result<BufferedResponse, PrometheusError> {
    run_query(&state, &access, "range query", params, evaluate_range).await
}

/// Validates the range and step, and evaluates the query at each step.
fn evaluate_range(ctx: &QueryContext<'_>, params: &Params) -> Result<BufferedResponse, PrometheusError> {
    let now = ctx.state.clock.now();
    let first_ms = params.needed_time("start", now)?;
    let last_ms = params.needed_time("end", now)?;
    if last_ms < first_ms {
        return Err(PrometheusError::parameter("end", "end must not be before start"));
    }
    let step_ms = params.duration("step")?.unwrap_or_else(|| usual_step(last_ms.saturating_sub(first_ms)));
    if last_ms.saturating_sub(first_ms) / step_ms > RANGE_STEPS_MAX {
        let message = format!("a series can have at most {RANGE_STEPS_MAX} points; choose a longer step");
        return Err(PrometheusError::parameter("step", message));
    }
    let steps = Steps { first_ms, last_ms, step_ms };
    ctx.is_about_times_until(Timestamp(last_ms.saturating_mul(1_000_000)));
    answered(ctx, params, Some(step_ms), |engine, query| engine.range(query, steps))
}

/// A step that gives as many points as a chart has room for, in whole seconds.
fn usual_step(length_ms: i64) -> i64 {
    (length_ms / STEPS_USUAL / 1_000).max(1) * 1_000
}

/// Reads the query under the settings that the caller may choose.
pub(super) fn read(
    params: &Params,
    step_ms: Option<i64>,
    watch: &dyn QueryWatch,
) -> Result<(Query, Settings), PrometheusError> {
    let defaults = Settings::default();
    let settings = Settings {
        lookback_ms: params.duration("lookback_delta")?.unwrap_or(LOOKBACK_MS),
        subquery_step_ms: step_ms.unwrap_or(defaults.subquery_step_ms).max(1_000),
        ..defaults
    };
    let query = Query::parse_under(params.query()?, watch);
    let query = query.map_err(|error| PrometheusError::from(error).in_parameter("query"))?;
    Ok((query, settings))
}

/// Reads a query, evaluates it, and writes its response.
fn answered(
    ctx: &QueryContext<'_>,
    params: &Params,
    step_ms: Option<i64>,
    evaluate: impl FnOnce(&Engine<'_>, &Query) -> Result<promql::QueryOutput, PromqlError>,
) -> Result<BufferedResponse, PrometheusError> {
    let state = &ctx.state;
    // What it holds is charged until the response is written.
    let limits = ctx.guard.for_series();
    let (query, settings) = read(params, step_ms, &limits)?;
    let mut response = with_series(state, ctx.tenant, |source| {
        Ok(evaluate(&Engine { source, watch: &limits, workers: &limits, settings: &settings }, &query)?)
    })?;
    if state.metrics.ingest.is_replaying() {
        response.warnings.push(wording::storage::samples_replaying().into());
    }
    response.warnings.extend(ctx.lacks().text());
    let is_empty = match &response.value {
        Value::Vector(points) => points.is_empty(),
        Value::Matrix(series) => series.is_empty(),
        Value::Scalar { .. } | Value::Text { .. } => false,
    };
    if is_empty && response.samples_read == 0 {
        response.infos.extend(super::hints::for_empty_result(ctx, &query.selectors()));
    }
    Ok(response::write(&response, ctx.text())?)
}
