//! Marks: `POST /api/v1/marks` with a text, such as what was deployed. A mark is a log record with the event name
//! `mark`. It is stored, searched and expired like any other, and drawn on every chart.

use crate::body::{self, ReservedBody};
use crate::error::ReceiveError;
use crate::limits::MARK_BYTES_MAX;
use crate::reply::{ReplyBody, with_message, with_reason};
use crate::state::ReceiverState;
use basics::{ErrorClass, Timestamp};
use bytes::Bytes;
use codecs::inflate::Coding;
use http::header::{ALLOW, CONTENT_TYPE, HeaderValue, RETRY_AFTER};
use http::{Method, Request, Response, StatusCode};
use http_body::Body;
use http_body_util::{BodyExt, Full};
use pipeline::{Format, Telemetry};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use service::openapi::Operation;
use service::{Caller, Scope};
use std::fmt::Display;

/// The path for creating marks.
pub(crate) const PATH: &str = "/api/v1/marks";
/// The name of the event in its record.
const EVENT: &str = "mark";
const EXAMPLE: &str = "send {\"text\": \"checkout 1.8.2\"}; \"service\" and \"time\" are optional";

/// The request body.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Mark {
    /// What happened, such as `checkout 1.8.2`.
    text: String,
    /// The service that it applies to.
    #[serde(default)]
    service: Option<String>,
    /// The deployment environment that it applies to.
    #[serde(default)]
    environment: Option<String>,
    /// In RFC 3339; the current time by default.
    #[serde(default)]
    time: Option<String>,
    /// Says that the service stops on purpose, so that its silence is no finding.
    #[serde(default)]
    shutdown: bool,
}

/// The response body.
#[derive(Debug, Serialize, JsonSchema)]
struct Marked {
    marked: bool,
}

/// Describes the endpoint for the OpenAPI document.
pub fn mark_operation() -> Operation {
    Operation::post(PATH, "Marks an event, such as a deployment, on all charts")
        .named("ingestion", "add_mark")
        .body::<Mark>()
        .json::<Marked>(201, "The mark is stored, as a log record with the event name `mark`.")
        .errors(&[400, 413, 429, 503])
        .needs(Scope::Ingest)
}

/// Answers one request.
pub(crate) async fn handle<B>(shared: &ReceiverState, mut request: Request<B>) -> Response<ReplyBody>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    if request.method() != Method::POST {
        let mut reply = failure(
            StatusCode::METHOD_NOT_ALLOWED,
            ErrorClass::Invalid,
            "use POST to create a mark, and search for event_name:mark to list marks",
        );
        reply.headers_mut().insert(ALLOW, HeaderValue::from_static("POST"));
        return reply;
    }
    let caller = request.extensions_mut().remove::<Caller>();
    let (caller, tenant) = match shared.sender(Telemetry::Logs, caller).await {
        Ok(sender) => sender,
        Err(refusal) => return refused(shared, &refusal),
    };
    let mut allowance = shared.allowance(tenant);
    allowance.body.bytes_max = allowance.body.bytes_max.min(MARK_BYTES_MAX);
    let ReservedBody { plain, reservation, .. } =
        match body::read(request.into_body(), None, Coding::Identity, &allowance).await {
            Ok(body) => body,
            Err(error) => return refused(shared, &ReceiveError::Body(error)),
        };
    let record = match serde_json::from_slice::<Mark>(&plain)
        .map_err(|error| error.to_string())
        .and_then(|mark| record(&mark))
    {
        Ok(record) => Bytes::from(record),
        Err(cause) => return failure(StatusCode::BAD_REQUEST, ErrorClass::Invalid, &format!("{cause}; {EXAMPLE}")),
    };
    let body = ReservedBody { raw: vec![record.clone()], plain: record, reservation };
    match shared.admit(Telemetry::Logs, &caller, tenant, Format::Json, Coding::Identity, body).await {
        Ok(receipt) if receipt.rejected == 0 => reply(StatusCode::CREATED, &json!(Marked { marked: true })),
        Ok(receipt) => failure(StatusCode::BAD_REQUEST, ErrorClass::Invalid, &receipt.message),
        Err(refusal) => refused(shared, &refusal),
    }
}

/// Builds the equivalent OTLP logs request.
fn record(mark: &Mark) -> Result<String, String> {
    if mark.text.trim().is_empty() {
        return Err("the value is empty".to_owned());
    }
    let mut record = json!({
        "eventName": EVENT, "severityNumber": 9, "severityText": "INFO", "body": { "stringValue": mark.text.trim() },
    });
    if mark.shutdown {
        if mark.service.is_none() {
            return Err("a shutdown needs its service".to_owned());
        }
        record["attributes"] = json!([{ "key": model::SHUTDOWN_KEY, "value": { "boolValue": true } }]);
    }
    if let Some(time) = &mark.time {
        let time = Timestamp::parse_rfc3339(time)
            .ok_or_else(|| format!("{time:?} is not a time such as 2026-12-24T18:00:00Z"))?;
        record["timeUnixNano"] = json!(time.0.to_string());
    }
    let mut attributes = vec![json!({ "key": model::MARK_KEY, "value": { "stringValue": "true" } })];
    for (key, value) in [("service.name", &mark.service), (model::ENVIRONMENT_KEYS[0], &mark.environment)] {
        if let Some(value) = value {
            attributes.push(json!({ "key": key, "value": { "stringValue": value } }));
        }
    }
    let logs = json!([{ "logRecords": [record] }]);
    Ok(json!({ "resourceLogs": [{ "resource": { "attributes": attributes }, "scopeLogs": logs }] }).to_string())
}

fn refused(shared: &ReceiverState, refusal: &ReceiveError) -> Response<ReplyBody> {
    let class = refusal.class();
    let status = match class {
        ErrorClass::Invalid => StatusCode::BAD_REQUEST,
        ErrorClass::TooLarge => StatusCode::PAYLOAD_TOO_LARGE,
        ErrorClass::Forbidden => StatusCode::FORBIDDEN,
        ErrorClass::NotFound => StatusCode::NOT_FOUND,
        ErrorClass::Quota => StatusCode::TOO_MANY_REQUESTS,
        ErrorClass::Overloaded | ErrorClass::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        ErrorClass::Corrupt | ErrorClass::Internal => StatusCode::INTERNAL_SERVER_ERROR,
    };
    let mut reply = failure(status, class, &refusal.message());
    if class.is_retryable() {
        reply.headers_mut().insert(RETRY_AFTER, HeaderValue::from(refusal.retry_seconds(&shared.hints)));
    }
    with_reason(reply, refusal.reason())
}

/// An error in the format of the API, which shares this port.
fn failure(status: StatusCode, class: ErrorClass, message: &str) -> Response<ReplyBody> {
    with_message(reply(status, &json!(service::ApiError::new(class, message).into_body())), message)
}

fn reply(status: StatusCode, body: &serde_json::Value) -> Response<ReplyBody> {
    let mut reply = Response::new(Full::new(Bytes::from(body.to_string())).boxed_unsync());
    *reply.status_mut() = status;
    reply.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    reply
}
