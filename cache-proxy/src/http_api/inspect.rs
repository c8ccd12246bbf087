//! `/v1/key`: what is stored under one key of any type, in any database, and its deletion.

use super::context::{ApiResult, ApiState, Parameters, RequestContext};
use super::error::ApiError;
use super::key_names::KeyNames;
use super::keys::{Inspection, Keys, Server, context_keys, number_in, text_in, texts_in};
use crate::limits::{SHOWN_ELEMENT_BYTES_MAX, SHOWN_ELEMENTS_MAX};
use axum::response::IntoResponse;
use http::{Method, StatusCode};
use redis::Value;
use resp::Command;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::openapi::{Operation, Routes};
use service::telemetry::AUDIT_TARGET;

/// The last index of a string that is shown, as an argument of `GETRANGE`: 64 KiB.
const LAST_SHOWN_INDEX: &[u8] = b"65535";

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct KeyParameters {
    /// The full key, such as `user:7`.
    #[serde(default)]
    key: String,
    /// The number of the database; by default 0, or that of the backend's URL.
    database: Option<usize>,
    #[serde(default)]
    names: KeyNames,
}

/// A key, without its content.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct KeySummary {
    /// Bytes that are not UTF-8 are replaced, unless `names` is `escaped`.
    pub key: String,
    /// The type, as returned by `TYPE`.
    #[serde(rename = "type")]
    pub kind: String,
    /// Remaining time to live. Absent if the key does not expire.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl_ms: Option<u64>,
    /// The length of a string.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
    /// The number of elements of a collection.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub elements: Option<u64>,
}

/// What is stored under a key. For the types of modules there is no content.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct KeyContent {
    /// Its type and size.
    #[serde(flatten)]
    pub summary: KeySummary,
    /// The first 64 KiB of a string.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// Up to 50 elements of a collection, each text cut at 1 KiB: `[element]` of a list or a set, `[field, value]` of a hash,
    /// `[member, score]` of a sorted set, and `[id, field, value, ...]` of a stream.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entries: Option<Vec<Vec<String>>>,
}

pub(super) fn add_routes(routes: &mut Routes<ApiState>) {
    let operation = Operation::get("/v1/key", "Inspect a key of any type")
        .named("inspection", "inspect_key")
        .query::<KeyParameters>()
        .json::<KeyContent>(200, "The key's type, time to live, size, and the beginning of its content.")
        .errors(&[400, 404, 409, 429, 503]);
    routes.add(operation, describe);
    let operation = Operation::new(Method::DELETE, "/v1/key", "Delete a key of any type")
        .named("inspection", "delete_any_key")
        .query::<KeyParameters>()
        .empty(204, "Deleted.")
        .errors(&[400, 404, 409, 429, 503]);
    routes.add(operation, delete);
}

impl KeyParameters {
    /// Applies the rules of the caller's service, and returns the key as it is stored.
    fn admit(&self, context: &RequestContext, command: Command) -> Result<Vec<u8>, ApiError> {
        if self.key.is_empty() {
            return Err(ApiError::invalid("the full key is required, as in ?key=user:7"));
        }
        context.admit_to_database(self.database)?;
        context.admit(command, &self.names.read(&self.key))
    }
}

async fn describe(context: RequestContext, Parameters(parameters): Parameters<KeyParameters>) -> ApiResult {
    let stored = parameters.admit(&context, Command::Get)?;
    let keys = context_keys(&context)?;
    let inspection = Inspection::new(parameters.database, Server::Key(stored.clone()));
    let summary = summaries(&*keys, &inspection, std::slice::from_ref(&stored), parameters.names)
        .await?
        .pop()
        .ok_or(ApiError::NotFound)?;
    let count = SHOWN_ELEMENTS_MAX.to_string();
    let last = (SHOWN_ELEMENTS_MAX - 1).to_string();
    let count = count.as_bytes();
    let last = last.as_bytes();
    let (command, arguments): (Command, &[&[u8]]) = match summary.kind.as_str() {
        "string" => (Command::Getrange, &[b"0", LAST_SHOWN_INDEX]),
        "list" => (Command::Lrange, &[b"0", last]),
        "set" => (Command::Sscan, &[b"0", b"COUNT", count]),
        "hash" => (Command::Hscan, &[b"0", b"COUNT", count]),
        "zset" => (Command::Zrange, &[b"0", last, b"WITHSCORES"]),
        "stream" => (Command::Xrange, &[b"-", b"+", b"COUNT", count]),
        _ => {
            return context.json(&KeyContent {
                summary: KeySummary { key: parameters.key, ..summary },
                value: None,
                entries: None,
            });
        }
    };
    context.admit(command, &parameters.names.read(&parameters.key))?;
    let reply = keys.inspect(inspection.with(command, &[&[stored.as_slice()], arguments].concat())).await?.remove(0);
    let value = (command == Command::Getrange).then(|| text_in(&reply));
    let entries = value.is_none().then(|| command_entries(command, &reply));
    context.json(&KeyContent { summary: KeySummary { key: parameters.key, ..summary }, value, entries })
}

fn command_entries(command: Command, reply: &Value) -> Vec<Vec<String>> {
    if let Command::Xrange = command
        && let Value::Array(entries) = reply
    {
        return entries.iter().map(|entry| truncate_elements(&texts_in(entry))).collect();
    }
    // A scan returns its cursor first.
    let texts = texts_in(reply);
    let skipped = usize::from(matches!(command, Command::Sscan | Command::Hscan));
    let width = if matches!(command, Command::Hscan | Command::Zrange) { 2 } else { 1 };
    texts.get(skipped..).unwrap_or_default().chunks(width).take(SHOWN_ELEMENTS_MAX).map(truncate_elements).collect()
}

/// Cuts each element to the size limit, at a character boundary.
fn truncate_elements(texts: &[String]) -> Vec<String> {
    texts.iter().map(|text| text[..text.floor_char_boundary(SHOWN_ELEMENT_BYTES_MAX)].to_owned()).collect()
}

/// Describes keys that are all in one place, in two round trips. Those that do not exist are left out.
pub(super) async fn summaries(
    keys: &dyn Keys,
    at: &Inspection,
    names: &[Vec<u8>],
    written: KeyNames,
) -> Result<Vec<KeySummary>, ApiError> {
    let types = names.iter().fold(at.clone(), |all, key| all.with(Command::Type, &[key]).with(Command::Pttl, &[key]));
    let mut found = Vec::new();
    let mut sizes = at.clone();
    for (key, replies) in names.iter().zip(keys.inspect(types).await?.chunks(2)) {
        let kind = text_in(&replies[0]);
        let command = match kind.as_str() {
            "none" => continue,
            "string" => Command::Strlen,
            "hash" => Command::Hlen,
            "list" => Command::Llen,
            "set" => Command::Scard,
            "zset" => Command::Zcard,
            "stream" => Command::Xlen,
            _ => Command::Type,
        };
        sizes = sizes.with(command, &[key]);
        let key = written.write(key);
        found.push(KeySummary { key, kind, ttl_ms: number_in(&replies[1]), bytes: None, elements: None });
    }
    for (summary, size) in found.iter_mut().zip(keys.inspect(sizes).await?) {
        *(if summary.kind == "string" { &mut summary.bytes } else { &mut summary.elements }) = number_in(&size);
    }
    Ok(found)
}

async fn delete(context: RequestContext, Parameters(parameters): Parameters<KeyParameters>) -> ApiResult {
    let stored = parameters.admit(&context, Command::Del)?;
    if !context_keys(&context)?.unlink(parameters.database, stored).await? {
        return Err(ApiError::NotFound);
    }
    let tenant = context.caller.tenant.as_str();
    let caller = &*context.caller.name;
    let database = parameters.database;
    // A key may hold a session id, so only its namespace is logged.
    let namespace = parameters.key.split_once(':').map_or("", |(namespace, _)| namespace);
    tracing::info!(target: AUDIT_TARGET, tenant, caller, database, namespace, "cache key deleted");
    Ok(StatusCode::NO_CONTENT.into_response())
}
