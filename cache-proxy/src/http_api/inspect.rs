//! `/v1/key`: what is stored under one key, of any type.

use super::context::{ApiResult, ApiState, Parameters, RequestContext};
use super::error::ApiError;
use super::key_description::KeyDescription;
use super::keys::keys_of;
use resp::Command;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::openapi::{Operation, Routes};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct KeyParameters {
    /// The full key, such as `user:7`.
    #[serde(default)]
    key: String,
}

/// What is stored under a key.
#[derive(Serialize, JsonSchema)]
struct KeyResponse {
    key: String,
    #[serde(flatten)]
    description: KeyDescription,
}

pub(super) fn add_routes(routes: &mut Routes<ApiState>) {
    let operation = Operation::get("/v1/key", "Inspect a key of any type")
        .named("inspection", "inspect_key")
        .query::<KeyParameters>()
        .json::<KeyResponse>(200, "The key's type, time to live, and string value or element count.")
        .errors(&[400, 404, 429, 503]);
    routes.add(operation, describe);
}

async fn describe(context: RequestContext, Parameters(KeyParameters { key }): Parameters<KeyParameters>) -> ApiResult {
    if key.is_empty() {
        return Err(ApiError::invalid("the full key is required, as in ?key=user:7"));
    }
    let stored_key = context.admit(Command::Get, key.as_bytes())?;
    let description = keys_of(&context)?.describe(stored_key).await?.ok_or(ApiError::NotFound)?;
    context.json(&KeyResponse { key, description })
}
