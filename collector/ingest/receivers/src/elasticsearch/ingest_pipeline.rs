//! `PUT /_ingest/pipeline/NAME`. No pipeline is ever run, so one is acknowledged only if it would hide nothing.
//!
//! Otherwise its author would believe that a secret is removed, while it is stored. Processors are listed by what is known to be
//! harmless: a script, or the processor of a plugin, may do anything.
//!
//! Source: "Ingest processor reference" in Elasticsearch's documentation.

use super::{failure, json_reply};
use crate::body;
use crate::error::ReceiveError;
use crate::headers::{coding_from_headers, content_length};
use crate::limits::INGEST_PIPELINE_BYTES_MAX;
use crate::reply::{ReplyBody, with_reason};
use crate::state::ReceiverState;
use bytes::Bytes;
use http::{Request, Response, StatusCode};
use http_body::Body;
use pipeline::{RefuseReason, Telemetry};
use serde_json::{Value, json};
use service::Caller;
use std::fmt::Display;

/// The processors that only add fields, or change the form of a value.
const HARMLESS: [&str; 29] = [
    "append",
    "bytes",
    "community_id",
    "convert",
    "csv",
    "date",
    "date_index_name",
    "dissect",
    "dot_expander",
    "enrich",
    "geoip",
    "grok",
    "ip_location",
    "join",
    "json",
    "kv",
    "lowercase",
    "network_direction",
    "registered_domain",
    "rename",
    "reroute",
    "sort",
    "split",
    "terminate",
    "trim",
    "uppercase",
    "uri_parts",
    "urldecode",
    "user_agent",
];
/// Words in a value that `set` writes over a secret.
const MASK_WORDS: [&str; 11] =
    ["***", "xxx", "redact", "mask", "hidden", "remov", "filtered", "scrub", "censor", "anonym", "omitted"];
/// Words in the name of a field whose value `set` would only overwrite to hide it.
const SECRET_WORDS: [&str; 7] = ["passw", "secret", "token", "authorization", "cookie", "credential", "api_key"];

/// True for the path of one pipeline.
pub(super) fn is_path(path: &str) -> bool {
    let names: Vec<&str> = path.trim_matches('/').splitn(4, '/').collect();
    matches!(names[..], ["_ingest", "pipeline", name] if name != "_simulate")
}

/// Acknowledges or refuses the definition of a pipeline.
pub(super) async fn receive<B>(
    shared: &ReceiverState,
    mut request: Request<B>,
) -> Result<Response<ReplyBody>, ReceiveError>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    let (_, tenant) = shared.sender(Telemetry::Logs, request.extensions_mut().remove::<Caller>()).await?;
    let coding = coding_from_headers(request.headers()).ok_or(ReceiveError::Coding)?;
    let claimed_bytes = content_length(request.headers());
    let mut allowance = shared.allowance(tenant);
    allowance.body.bytes_max = allowance.body.bytes_max.min(INGEST_PIPELINE_BYTES_MAX);
    let body = body::read(request.into_body(), claimed_bytes, coding, &allowance).await.map_err(ReceiveError::Body)?;
    let Some(message) = refusal(&body.plain) else {
        return Ok(json_reply(StatusCode::OK, json!({ "acknowledged": true }).to_string()));
    };
    Ok(with_reason(failure(StatusCode::BAD_REQUEST, &message), RefuseReason::Unsupported.name()))
}

/// Why a definition is refused; `None` if it is harmless.
fn refusal(definition: &[u8]) -> Option<String> {
    let Ok(pipeline @ Value::Object(_)) = serde_json::from_slice(definition) else {
        return Some("an ingest pipeline must be a JSON object".to_owned());
    };
    let name = hiding_among(&pipeline["processors"]).or_else(|| hiding_among(&pipeline["on_failure"]))?;
    Some(format!(
        "ingest pipelines are never run, and the processor `{name:.40}` could remove or mask data; use ingestion rules \
         (collector.ingestion_rules) or masking (collector.mask) instead"
    ))
}

/// The name of the first processor that could remove or mask data, in a list of processors or in a single one.
fn hiding_among(processors: &Value) -> Option<&str> {
    if let Value::Array(list) = processors {
        return list.iter().find_map(hiding_among);
    }
    processors.as_object()?.iter().find_map(|(name, options)| {
        if hides(name, options) {
            return Some(name.as_str());
        }
        hiding_among(&options["processor"]).or_else(|| hiding_among(&options["on_failure"]))
    })
}

fn hides(name: &str, options: &Value) -> bool {
    match name {
        // Its own processor decides.
        "foreach" => false,
        "set" => options["override"] != false && is_mask(options),
        // A hash in the place of its input is a pseudonym.
        "fingerprint" => options["fields"].as_array().is_some_and(|fields| fields.contains(&options["target_field"])),
        _ => !HARMLESS.contains(&name),
    }
}

/// Whether the options of `set` look like those that overwrite a secret, such as `{"field": "card", "value": "****"}`.
fn is_mask(options: &Value) -> bool {
    let field = options["field"].as_str().unwrap_or("").to_ascii_lowercase();
    if SECRET_WORDS.iter().any(|word| field.contains(word)) {
        return true;
    }
    match options.get("value") {
        Some(Value::Null) => true,
        Some(Value::String(value)) => {
            let value = value.to_ascii_lowercase();
            !value.contains(char::is_alphanumeric) || MASK_WORDS.iter().any(|word| value.contains(word))
        }
        Some(_) | None => false,
    }
}

#[cfg(test)]
mod tests;
