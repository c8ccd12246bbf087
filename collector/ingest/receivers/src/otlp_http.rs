//! OTLP over HTTP: `POST /v1/logs`, `/v1/traces` and `/v1/metrics`, protobuf or JSON.
//!
//! Every response with a status of 400 and above carries a `google.rpc.Status` in the request's own format, JSON when
//! the request names none (OTLP specification, "OTLP/HTTP Response").

use crate::body::{self, BodyError, CountedBody};
use crate::error::ReceiveError;
use crate::headers::{coding_from_headers, content_length};
use crate::reply::{ReplyBody, with_message, with_reason};
use crate::state::{BodyEncoding, ReceiverState};
use basics::ErrorClass;
use bytes::Bytes;
use codecs::otlp::response::{self, Detail, FieldViolation, PartialSuccess, Status};
use http::header::{ALLOW, CONTENT_TYPE, HeaderValue, RETRY_AFTER, USER_AGENT, WWW_AUTHENTICATE};
use http::{HeaderMap, Method, Request, Response, StatusCode};
use http_body::Body;
use http_body_util::{BodyExt, Full};
use pipeline::{Format, Protocol, Receipt, RefuseReason, Submission, Telemetry};
use service::{Caller, CollectError};
use std::fmt::Display;

const PROTOBUF: &str = "application/x-protobuf";
const JSON: &str = "application/json";
/// How the user agent of `outrigger send` begins.
const SEND_AGENT: &[u8] = b"outrigger-send/";

/// A signal that an OTLP path names.
enum Target {
    Taken(Telemetry),
    /// An OTLP signal that this collector does not accept.
    NotTaken(&'static str),
}

/// The three paths of the specification, and the aliases under which other products are configured.
fn target_from_path(path: &str) -> Option<Target> {
    match path {
        "/v1/logs" | "/otlp/v1/logs" => Some(Target::Taken(Telemetry::Logs)),
        "/v1/traces" | "/otlp/v1/traces" => Some(Target::Taken(Telemetry::Spans)),
        // The last is the OTLP path of Prometheus.
        "/v1/metrics" | "/otlp/v1/metrics" | "/api/v1/otlp/v1/metrics" => Some(Target::Taken(Telemetry::Metrics)),
        "/v1development/profiles" => Some(Target::NotTaken("profiles")),
        _ => None,
    }
}

pub(crate) fn is_path(path: &str) -> bool {
    target_from_path(path).is_some()
}

/// Which status a class of error gets. Retry-After goes with every retryable class and with no other.
fn status_for_class(class: ErrorClass) -> StatusCode {
    match class {
        ErrorClass::Invalid => StatusCode::BAD_REQUEST,
        ErrorClass::TooLarge => StatusCode::PAYLOAD_TOO_LARGE,
        ErrorClass::Forbidden => StatusCode::FORBIDDEN,
        ErrorClass::NotFound => StatusCode::NOT_FOUND,
        ErrorClass::Quota => StatusCode::TOO_MANY_REQUESTS,
        ErrorClass::Overloaded | ErrorClass::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        ErrorClass::Corrupt | ErrorClass::Internal => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

/// The `google.rpc.Code` that goes into the body beside an HTTP status.
fn rpc_code_for_status(status: StatusCode) -> i32 {
    match status.as_u16() {
        400 | 405 | 415 | 431 => 3,
        401 => 16,
        403 => 7,
        404 => 12,
        413 | 429 => 8,
        408 | 503 => 14,
        _ => 13,
    }
}

/// Answers one request.
pub(crate) async fn handle<B>(shared: &ReceiverState, mut request: Request<B>) -> Response<ReplyBody>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    let format = format_from_headers(request.headers());
    let reply_format = format.unwrap_or(Format::Json);
    let signal = match target_from_path(request.uri().path()) {
        None => {
            if let Some(reply) = crate::zipkin::refuse_version_1(request.uri().path()) {
                return reply;
            }
            let mut message = format!(
                "unknown path {}; send logs to /v1/logs, traces to /v1/traces and metrics to /v1/metrics",
                request.uri().path()
            );
            // Exporters only post: this is a person with a browser.
            if request.method() == Method::GET {
                message.push_str(". The web UI is at collector.http.listen (port 7070 by default)");
            }
            return failure(StatusCode::NOT_FOUND, reply_format, &message, None);
        }
        Some(Target::NotTaken(signal)) => {
            let message = format!("this collector does not accept {signal}; disable that exporter");
            return failure(StatusCode::NOT_FOUND, reply_format, &message, None);
        }
        Some(Target::Taken(signal)) => signal,
    };
    if request.method() != Method::POST {
        let mut reply = failure(StatusCode::METHOD_NOT_ALLOWED, reply_format, "OTLP requests must use POST", None);
        reply.headers_mut().insert(ALLOW, HeaderValue::from_static("POST"));
        return reply;
    }
    let caller = request.extensions_mut().remove::<Caller>();
    let (caller, tenant) = match shared.sender(signal, caller).await {
        Ok(sender) => sender,
        Err(refusal) => return refused(shared, reply_format, &refusal),
    };
    let Some(format) = format else {
        shared.refuse(signal, tenant, RefuseReason::Unsupported);
        let message = format!("the content type must be {PROTOBUF} or {JSON}; with curl: -H 'content-type: {JSON}'");
        return failure(StatusCode::UNSUPPORTED_MEDIA_TYPE, reply_format, &message, None);
    };
    let Some(coding) = coding_from_headers(request.headers()) else {
        shared.refuse(signal, tenant, RefuseReason::Unsupported);
        let message = "the content encoding must be none, gzip or zstd";
        return failure(StatusCode::UNSUPPORTED_MEDIA_TYPE, reply_format, message, None);
    };
    let claimed_bytes = content_length(request.headers());
    let is_file = request.headers().get(USER_AGENT).is_some_and(|agent| agent.as_bytes().starts_with(SEND_AGENT));
    let submission =
        Submission { protocol: if is_file { Protocol::File } else { Protocol::Otlp }, is_last_attempt: true };
    let mut unread = CountedBody::new(request.into_body());
    let body = match body::read(&mut unread, claimed_bytes, coding, &shared.allowance(tenant)).await {
        Ok(body) => body,
        Err(error) => {
            shared.count_unread(signal, tenant, unread.read_bytes(), &error);
            return refused(shared, format, &ReceiveError::Body(error));
        }
    };
    match shared.admit_as(submission, signal, &caller, tenant, BodyEncoding { format, coding }, body).await {
        Ok(receipt) => success(signal, format, &receipt),
        Err(refusal) => refused(shared, format, &refusal),
    }
}

/// A refusal by the server itself, with the status that it chose.
pub(crate) fn refused_by_server(refusal: &service::Refusal, headers: &HeaderMap) -> Response<ReplyBody> {
    let format = format_from_headers(headers).unwrap_or(Format::Json);
    let mut reply = failure(refusal.status(), format, &refusal.to_string(), None);
    if refusal.status() == StatusCode::UNAUTHORIZED {
        reply.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    reply
}

fn format_from_headers(headers: &HeaderMap) -> Option<Format> {
    let value = headers.get(CONTENT_TYPE)?.to_str().ok()?;
    let essence = value.split(';').next()?.trim();
    if essence.eq_ignore_ascii_case(PROTOBUF) {
        Some(Format::Protobuf)
    } else if essence.eq_ignore_ascii_case(JSON) {
        Some(Format::Json)
    } else {
        None
    }
}

fn success(signal: Telemetry, format: Format, receipt: &Receipt) -> Response<ReplyBody> {
    let partial = PartialSuccess { rejected: u64::from(receipt.rejected), message: receipt.message.clone() };
    let body = match format {
        Format::Protobuf | Format::RemoteWrite | Format::RemoteWrite2 => response::success_protobuf(&partial),
        Format::Json => response::success_json(signal, &partial).into_bytes(),
    };
    reply(StatusCode::OK, format, body)
}

fn refused(shared: &ReceiverState, format: Format, refusal: &ReceiveError) -> Response<ReplyBody> {
    with_reason(refusal_reply(shared, format, refusal), refusal.reason())
}

fn refusal_reply(shared: &ReceiverState, format: Format, refusal: &ReceiveError) -> Response<ReplyBody> {
    let class = refusal.class();
    let message = refusal.message();
    let status = match refusal {
        // HTTP has a separate status for this, which allows the same request to be repeated.
        ReceiveError::Body(BodyError::Collect(CollectError::Incomplete(_))) => StatusCode::REQUEST_TIMEOUT,
        _ => status_for_class(class),
    };
    if class.is_retryable() {
        let seconds = refusal.retry_seconds(&shared.hints);
        let mut reply = failure(status, format, &message, None);
        reply.headers_mut().insert(RETRY_AFTER, HeaderValue::from(seconds));
        return reply;
    }
    let detail = (class == ErrorClass::Invalid).then(|| {
        Detail::BadRequest(vec![FieldViolation { field: refusal.field().to_owned(), description: message.clone() }])
    });
    failure(status, format, &message, detail)
}

/// A response that carries a `google.rpc.Status`.
fn failure(status: StatusCode, format: Format, message: &str, detail: Option<Detail>) -> Response<ReplyBody> {
    let details = detail.into_iter().collect();
    let rpc_status = Status { code: rpc_code_for_status(status), message: message.to_owned(), details };
    let body = match format {
        Format::Protobuf | Format::RemoteWrite | Format::RemoteWrite2 => rpc_status.to_protobuf(),
        Format::Json => rpc_status.to_json().into_bytes(),
    };
    with_message(reply(status, format, body), message)
}

fn reply(status: StatusCode, format: Format, body: Vec<u8>) -> Response<ReplyBody> {
    let mut reply = Response::new(Full::new(Bytes::from(body)).boxed_unsync());
    *reply.status_mut() = status;
    let content_type = match format {
        Format::Protobuf | Format::RemoteWrite | Format::RemoteWrite2 => HeaderValue::from_static(PROTOBUF),
        Format::Json => HeaderValue::from_static(JSON),
    };
    reply.headers_mut().insert(CONTENT_TYPE, content_type);
    reply
}

#[cfg(test)]
mod tests;
