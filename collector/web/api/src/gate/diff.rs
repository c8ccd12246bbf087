//! `GET /api/v1/diff/side` counts what one side of a service did, and `POST /api/v1/diff` compares two such answers. They may
//! come from different collectors, which need not reach each other.

use super::{add_environment, parse_field, parse_name, parse_service, render_changes, with_sources};
use crate::limits::{DIFF_BODY_BYTES_MAX, DIFF_STEPS_MAX, GATE_CHANGES_MAX};
use api_core::access::Access;
use api_core::json::to_range;
use api_core::params::{RangeParams, closed};
use api_core::query::{QUERY_ERRORS, QueryContext, add_query};
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::gate::{Diff, DiffSides, ObservationCounts, SideResponse, SideStats, SideStep};
use axum::extract::{Request, State};
use basics::ErrorClass;
use gate::{Count, Histogram, Profile, Side, Step, StepRole, StepTally};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::openapi::Operation;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SideParams {
    /// The service.
    #[schemars(with = "String")]
    service: Option<String>,
    /// Only this version.
    version: Option<String>,
    /// The attribute that holds the version, by default `service.version`.
    field: Option<String>,
    #[serde(flatten)]
    time: RangeParams,
}

const ROLES: [(StepRole, &str); 5] = [
    (StepRole::Request, "request"),
    (StepRole::Own, "own"),
    (StepRole::Call, "call"),
    (StepRole::Warning, "warning"),
    (StepRole::Error, "error"),
];

pub(super) fn declare(routes: &mut Routes) {
    let side = Operation::get("/api/v1/diff/side", "Summarises a service over a time range, for a comparison")
        .named("analysis", "summarize_service")
        .json::<SideResponse>(200, "Counts of the service's requests, calls and log messages.");
    add_query(routes, side, "diff side", count);
    let diff = Operation::post("/api/v1/diff", "Compares two summaries of a service")
        .named("analysis", "compare_service_summaries")
        .body::<DiffSides>()
        .json::<Diff>(200, "The significant changes.")
        .errors(QUERY_ERRORS);
    routes.add(diff, async |State(state): State<QueryState>, access: Access, request: Request| {
        let body = state.read_body(&access, request.into_body(), DIFF_BODY_BYTES_MAX).await?;
        state.run_query(&access, "diff", body, |ctx, body| compare(ctx, &body)).await
    });
}

fn count(ctx: &QueryContext<'_>, params: SideParams) -> Result<BufferedResponse, ApiError> {
    let present = ctx.state.present(params.time.tz.as_deref())?;
    let range = closed(params.time.range(present)?, params.time.end.is_some(), present.now);
    let service = parse_service(params.service.as_deref())?;
    let field = parse_field(params.field.as_deref())?;
    let mut side = Side::new(&service, &field, parse_name("version", params.version.as_deref())?.as_deref(), range);
    ctx.is_about(range);
    let (profile, effort) = with_sources(ctx, |sources| {
        gate::profile(sources, &side).inspect(|_| add_environment(sources, range, [&mut side.query]))
    })?;
    let observations = profile.observations();
    let steps = profile.steps.into_iter().map(|(Step { role, operation, callee, name }, tally)| SideStep {
        role: ROLES.iter().filter(|(known, _)| *known == role).map(|(_, name)| *name).collect(),
        operation,
        callee,
        name,
        all: encode_count(tally.all),
        failed: encode_count(tally.failed),
        nanos: encode_histogram(tally.nanos),
        calls: encode_histogram(tally.calls),
    });
    ctx.json(&SideResponse {
        range: to_range(range),
        observations,
        stats: SideStats { q: side.query, records: profile.records, steps: steps.collect() },
        effort: ctx.effort(effort.scanned, effort.cut_short, None),
    })
}

/// Lists each value of a histogram with its count.
fn encode_histogram(histogram: Histogram) -> Vec<(i64, ObservationCounts)> {
    histogram.into_iter().map(|(value, count)| (value, encode_count(count))).collect()
}

/// Converts a count to its API form.
fn encode_count(count: Count) -> ObservationCounts {
    (count.seen, count.weight)
}

fn compare(ctx: &QueryContext<'_>, body: &[u8]) -> Result<BufferedResponse, ApiError> {
    let DiffSides { new, old } = serde_json::from_slice(body).map_err(|error| invalid(&error.to_string()))?;
    let changes = gate::diff(&render_profile(&new)?, &render_profile(&old)?, [&new.q, &old.q]);
    ctx.json(&Diff { changes: render_changes(&changes), has_more: changes.len() > GATE_CHANGES_MAX })
}

fn invalid(why: &str) -> ApiError {
    ApiError::new(ErrorClass::Invalid, format!("invalid diff request: {why}"))
}

fn render_profile(stats: &SideStats) -> Result<Profile, ApiError> {
    // The query is repeated in every change.
    if stats.steps.len() > DIFF_STEPS_MAX || stats.q.len() > 8 * names::NAME_BYTES_MAX {
        return Err(invalid(&format!("a side can have at most {DIFF_STEPS_MAX} steps, and a short query")));
    }
    let steps = stats.steps.iter().map(|step| {
        let (role, _) =
            ROLES.into_iter().find(|(_, name)| *name == step.role).ok_or_else(|| invalid("unknown role"))?;
        let nanos = decode_histogram(&step.nanos);
        let calls = decode_histogram(&step.calls);
        let tally = StepTally { all: decode_count(step.all), failed: decode_count(step.failed), nanos, calls };
        Ok((
            Step { role, operation: step.operation.clone(), callee: step.callee.clone(), name: step.name.clone() },
            tally,
        ))
    });
    Ok(Profile { steps: steps.collect::<Result<_, ApiError>>()?, records: stats.records })
}

/// Reverses `encode_histogram`.
fn decode_histogram(listed: &[(i64, ObservationCounts)]) -> Histogram {
    listed.iter().map(|(value, counted)| (*value, decode_count(*counted))).collect()
}

/// Reads a count from its API form; a negative weight becomes zero.
fn decode_count(counts: ObservationCounts) -> Count {
    let (seen, weight) = counts;
    Count { seen, weight: weight.max(0.0) }
}
