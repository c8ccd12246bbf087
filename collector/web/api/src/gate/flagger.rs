//! `POST /api/v1/gate/flagger`: the gate as a webhook of Flagger, which reads only the status.

use super::{GateParams, evaluated, respond, summary, verdict_labels};
use api_core::access::Access;
use api_core::limits::BODY_BYTES_MAX;
use api_core::query::{QUERY_ERRORS, QueryContext};
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::gate::Gate;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use basics::ErrorClass;
use http::StatusCode;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};
use service::ApiError;
use service::openapi::Operation;

/// Flagger's webhook payload. Its other fields, such as `namespace` and `phase`, are not needed.
#[derive(Debug, Deserialize, JsonSchema)]
struct FlaggerCall {
    /// The name of the Canary. It is the service unless `metadata` names one.
    name: String,
    /// The parameters of `GET /api/v1/gate`, and `succeed_on`: the verdict that returns 200, `no_worse` or `worse`.
    metadata: Option<Map<String, Value>>,
}

pub(super) fn declare(routes: &mut Routes) {
    let operation = Operation::post("/api/v1/gate/flagger", "The deployment gate as a Flagger webhook")
        .named("analysis", "check_gate_for_flagger")
        .description(
            "A hook of the type `rollback` sets `succeed_on: worse`, since Flagger rolls back when that hook succeeds.",
        )
        .body::<FlaggerCall>()
        .json::<Gate>(200, "The verdict matches `succeed_on`, by default `no_worse`.")
        .text(412, "text/plain", "The verdict does not match; Flagger shows this text in its events.")
        .errors(QUERY_ERRORS);
    routes.add(operation, called);
}

async fn called(State(state): State<QueryState>, access: Access, request: Request) -> Result<Response, ApiError> {
    let body = state.read_body(&access, request.into_body(), BODY_BYTES_MAX).await?;
    let FlaggerCall { name, metadata } = serde_json::from_slice(&body).map_err(invalid_payload)?;
    let mut metadata = metadata.unwrap_or_default();
    let wanted = match metadata.remove("succeed_on") {
        None => "no_worse",
        Some(given) => ["no_worse", "worse"]
            .into_iter()
            .find(|verdict| given == *verdict)
            .ok_or_else(|| ApiError::parameter("succeed_on", "succeed_on must be no_worse or worse"))?,
    };
    metadata.entry("service").or_insert(name.into());
    let params: GateParams = serde_json::from_value(metadata.into()).map_err(invalid_payload)?;
    match state
        .run_query(&access, "flagger", (params, wanted), |ctx, (params, wanted)| found(ctx, params, wanted))
        .await
    {
        Err(other) if other.class() == ErrorClass::NotFound => {
            Ok((StatusCode::PRECONDITION_FAILED, other.into_parts().1).into_response())
        }
        result => result.map(IntoResponse::into_response),
    }
}

/// Reports a webhook body that cannot be deserialized.
fn invalid_payload(error: serde_json::Error) -> ApiError {
    ApiError::new(ErrorClass::Invalid, format!("invalid Flagger webhook payload: {error}"))
}

/// The response if it has the wanted verdict, and else [`ErrorClass::NotFound`].
fn found(ctx: &QueryContext<'_>, params: GateParams, wanted: &str) -> Result<BufferedResponse, ApiError> {
    let evaluated = evaluated(ctx, &params)?;
    if verdict_labels(evaluated.1.verdict).0 == wanted {
        return respond(ctx, &evaluated);
    }
    let first = evaluated.1.changes.first().map(|change| format!(": {}", change.text)).unwrap_or_default();
    Err(ApiError::new(ErrorClass::NotFound, ctx.lacks().after(summary(&evaluated) + &first)))
}
