//! `/v1/tail`: commands as they are completed, one JSON object a line, until either side ends the response.

use super::context::{ApiResult, ApiState, Parameters, RequestContext};
use super::error::ApiError;
use crate::limits::TAILS_MAX;
use crate::telemetry::Filter;
use axum::body::Body;
use axum::response::IntoResponse;
use http::{Method, header};
use resp::Command;
use schemars::JsonSchema;
use serde::Deserialize;
use service::openapi::{Operation, Routes};

const JSON_LINES: &str = "application/x-ndjson";

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TailParameters {
    /// Only commands of this service.
    service: Option<String>,
    /// Only keys that start with `NAMESPACE:`.
    namespace: Option<String>,
    /// Only this command, such as `get`.
    command: Option<String>,
}

pub(super) fn add_routes(routes: &mut Routes<ApiState>, method: &Method, id_suffix: &str) {
    let lines = "One JSON object per line: time, service, command, key, outcome, took_us. left_out counts the commands \
     omitted by rate limiting.";
    let operation = Operation::new(method.clone(), "/v1/tail", "Stream completed RESP and HTTP commands")
        .named("inspection", &format!("tail_commands{id_suffix}"))
        .query::<TailParameters>()
        .text(200, JSON_LINES, lines)
        .errors(&[400, 429]);
    routes.add(operation, tail);
}

async fn tail(context: RequestContext, Parameters(parameters): Parameters<TailParameters>) -> ApiResult {
    let command = non_empty(parameters.command).map(|name| name.to_ascii_lowercase());
    if let Some(name) = command.as_ref().filter(|name| Command::find(name.as_bytes()).is_none()) {
        return Err(ApiError::invalid(format_args!("{name:?} is not a Redis 7.0 command")));
    }
    context.admit_to_all_keys()?;
    let filter = Filter { service: non_empty(parameters.service), namespace: non_empty(parameters.namespace), command };
    let lines = context.cache.telemetry.tail.begin(&context.caller, filter);
    let lines =
        lines.ok_or_else(|| ApiError::TooOften(format!("{TAILS_MAX} tails are already open; try again later")))?;
    Ok(([(header::CONTENT_TYPE, JSON_LINES)], Body::new(lines)).into_response())
}

/// Treats an empty parameter as missing.
fn non_empty(text: Option<String>) -> Option<String> {
    text.filter(|text| !text.is_empty())
}
