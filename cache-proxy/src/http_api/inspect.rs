//! `/v1/key`: what is stored under one key, of any type.

use super::ApiState;
use super::context::{ApiResult, Parameters, RequestContext};
use super::error::ApiError;
use resp::Command;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::openapi::{Operation, Routes};

/// The last index of a string that is shown, as an argument of `GETRANGE`: 64 KiB.
pub(super) const LAST_SHOWN_INDEX: &[u8] = b"65535";

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct KeyParameters {
    /// The whole key, such as `user:7`.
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

#[derive(Default, Serialize, JsonSchema)]
pub(super) struct KeyDescription {
    /// As `TYPE` names it.
    #[serde(rename = "type")]
    pub(super) kind: String,
    /// Absent if the key does not expire.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ttl_ms: Option<u64>,
    /// The length of a string.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) bytes: Option<i64>,
    /// The first 64 KiB of a string.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) value: Option<String>,
    /// The number of elements of a collection.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) elements: Option<i64>,
}

/// Returns the command that counts the elements of a collection; `None` for strings and for types of modules.
pub(super) fn count_command(kind: &str) -> Option<Command> {
    match kind {
        "hash" => Some(Command::Hlen),
        "list" => Some(Command::Llen),
        "set" => Some(Command::Scard),
        "zset" => Some(Command::Zcard),
        "stream" => Some(Command::Xlen),
        _ => None,
    }
}

pub(super) fn add_routes(routes: &mut Routes<ApiState>) {
    let operation = Operation::get("/v1/key", "Describe one key, of any type")
        .query::<KeyParameters>()
        .json::<KeyResponse>(200, "Its type, its remaining time, and the text of a string or the number of elements.")
        .errors(&[400, 404, 429, 503]);
    routes.add(operation, describe);
}

async fn describe(context: RequestContext, Parameters(KeyParameters { key }): Parameters<KeyParameters>) -> ApiResult {
    if key.is_empty() {
        return Err(ApiError::invalid("name the whole key: ?key=user:7"));
    }
    let stored_key = context.admit(Command::Get, key.as_bytes())?;
    let description = context.keys()?.describe(stored_key).await?.ok_or(ApiError::NotFound)?;
    context.json(&KeyResponse { key, description })
}
