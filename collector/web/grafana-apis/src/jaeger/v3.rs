//! Jaeger's `/api/v3`: the same queries, with times in RFC 3339 and traces in OTLP's JSON.

use super::{ALL_SPANS, JaegerOperation, Pairs, TracesParams, Version, by_ids, envelope_end, search, with_operations};
use api_core::access::Access;
use api_core::json::value_text;
use api_core::missing::DataGaps;
use api_core::otlp_json::Dialect;
use api_core::query::{QueryContext, add_query};
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use axum::extract::{Path, State};
use basics::Timestamp;
use executor::CutShort;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value as Json;
use service::ApiError;

pub(super) const DIALECT: Dialect = Dialect { warnings_key: "@jaeger@warnings", adjust: |_| {} };

#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
struct Services {
    services: Vec<Box<str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<Incomplete>,
    /// Names the collectors whose spans may be missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
struct Operations<'a> {
    operations: Vec<JaegerOperation<'a>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<Incomplete>,
    /// Names the collectors whose spans may be missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

#[derive(Default, Serialize, JsonSchema)]
#[schemars(inline)]
struct Traces {
    result: TracesData,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<Incomplete>,
    /// Says that a search ended at its limit, and names the collectors whose spans may be missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

#[derive(Default, Serialize, JsonSchema)]
#[schemars(inline)]
#[serde(rename_all = "camelCase")]
struct TracesData {
    /// As in OTLP's JSON.
    resource_spans: Vec<Json>,
}

/// Why the result is incomplete.
#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
#[serde(rename_all = "camelCase")]
struct Incomplete {
    http_code: u16,
    message: String,
}

/// The parameters of `GET /api/v3/traces`.
#[derive(Debug, Clone, JsonSchema)]
struct SearchParams {
    #[serde(rename = "query.service_name")]
    service: Option<String>,
    #[serde(rename = "query.operation_name")]
    operation: Option<String>,
    /// A JSON object of names and values.
    #[serde(rename = "query.attributes")]
    attributes: Option<String>,
    /// RFC 3339.
    #[serde(rename = "query.start_time_min")]
    start: Option<String>,
    #[serde(rename = "query.start_time_max")]
    end: Option<String>,
    #[serde(rename = "query.duration_min")]
    min_duration: Option<String>,
    #[serde(rename = "query.duration_max")]
    max_duration: Option<String>,
    /// Maximum number of traces; also read as `query.num_traces`.
    #[serde(rename = "query.search_depth")]
    limit: Option<String>,
}

impl<'de> Deserialize<'de> for SearchParams {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<SearchParams, D::Error> {
        let pairs = Pairs::deserialize(deserializer)?;
        Ok(SearchParams {
            service: pairs.first("query.service_name"),
            operation: pairs.first("query.operation_name"),
            attributes: pairs.first("query.attributes"),
            start: pairs.first("query.start_time_min"),
            end: pairs.first("query.start_time_max"),
            min_duration: pairs.first("query.duration_min"),
            max_duration: pairs.first("query.duration_max"),
            limit: pairs.first("query.search_depth").or_else(|| pairs.first("query.num_traces")),
        })
    }
}

pub(super) fn declare(routes: &mut Routes) {
    let operation = super::get_operation("/api/v3/services", "Jaeger v3: the services that have spans")
        .named("jaeger", "list_jaeger_services_v3");
    routes.add(operation.json::<Services>(200, "The names."), services);
    let operation = super::get_operation("/api/v3/operations", "Jaeger v3: the operations of a service")
        .named("jaeger", "list_jaeger_operations_v3");
    let operation = operation.json::<Operations<'_>>(200, "The operations.");
    add_query(routes, operation, "jaeger v3 operations", |ctx, params| {
        with_operations(ctx, params, |operations, cut_short| {
            ctx.json(&Operations { operations, error: incomplete(cut_short), warnings: warnings(ctx) })
        })
    });
    let operation = super::get_operation("/api/v3/traces", "Jaeger v3: searches traces")
        .named("jaeger", "search_jaeger_traces_v3")
        .json::<Traces>(200, "The spans of the matching traces.");
    add_query(routes, operation, "jaeger v3 traces", found);
    let operation = super::get_operation("/api/v3/traces/{trace_id}", "Jaeger v3: one trace")
        .named("jaeger", "get_jaeger_trace_v3")
        .json::<Traces>(200, "The spans of the trace.");
    routes.add(operation.errors(&[400, 404]), trace);
}

async fn services(State(state): State<QueryState>, access: Access) -> Result<BufferedResponse, ApiError> {
    state
        .run_query(&access, "jaeger v3 services", (), |ctx: &QueryContext<'_>, ()| {
            let (services, cut_short) = insights::service_labels(&ctx.snapshot(), &ALL_SPANS, ctx.guard)?;
            ctx.json(&Services { services, error: incomplete(cut_short), warnings: warnings(ctx) })
        })
        .await
}

fn found(ctx: &QueryContext<'_>, params: SearchParams) -> Result<BufferedResponse, ApiError> {
    let SearchParams { service, operation, attributes, start, end, min_duration, max_duration, limit } = params;
    let start = parse_time("query.start_time_min", start)?;
    let end = parse_time("query.start_time_max", end)?;
    let tags = attributes.into_iter().collect();
    let params =
        TracesParams { service, operation, tags, limit, min_duration, max_duration, ..TracesParams::default() };
    match search(ctx, &params, start, end, Version::V3)? {
        Some(response) => Ok(response),
        None => ctx.json(&Traces { warnings: warnings(ctx), ..Traces::default() }),
    }
}

/// Parses an optional parameter in RFC 3339 format.
fn parse_time(name: &'static str, text: Option<String>) -> Result<Option<Timestamp>, ApiError> {
    // Grafana does not encode the + of a time zone, so it arrives as a space.
    let parsed = text.map(|text| Timestamp::parse_rfc3339(&text.replace(' ', "+")).ok_or(())).transpose();
    parsed.map_err(|()| ApiError::parameter(name, format!("{name} must be a time such as 2026-12-24T18:00:00Z")))
}

async fn trace(
    State(state): State<QueryState>,
    access: Access,
    Path(id): Path<String>,
) -> Result<BufferedResponse, ApiError> {
    state.run_query(&access, "jaeger v3 trace", id, |ctx, id| by_ids(ctx, &[id], Version::V3)).await
}

fn incomplete(cut_short: Option<CutShort>) -> Option<Incomplete> {
    envelope_end(0, cut_short).errors.map(|[error]| Incomplete { http_code: error.code, message: error.msg })
}

/// A missing collector is not an `error`: clients would then show nothing for as long as it is away.
fn warnings(ctx: &QueryContext<'_>) -> Vec<String> {
    ctx.lacks().text().into_iter().collect()
}

/// The members `error` and `warnings`, each with the comma before it; empty for a complete response.
pub(super) fn last_members(cut_short: Option<CutShort>, lacks: &DataGaps, mut warnings: Vec<String>) -> String {
    let mut members =
        incomplete(cut_short).map(|error| format!(",\"error\":{}", value_text(&error))).unwrap_or_default();
    warnings.extend(lacks.text());
    if !warnings.is_empty() {
        members.push_str(&format!(",\"warnings\":{}", value_text(&warnings)));
    }
    members
}
