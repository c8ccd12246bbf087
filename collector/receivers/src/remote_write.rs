//! Remote write 1.0: `POST /api/v1/write`, by which Prometheus, its agent, vmagent and others forward series.
//!
//! Senders retry a request after a status of 500 and above, and drop it after any other failure. An exceeded quota, 429
//! in OTLP, is therefore 503 here: by default Prometheus drops a request that is answered with 429.

use crate::body::{self, CountedBody};
use crate::otlp_receiver::{ReceiveError, ReceiverState, ReplyBody};
use crate::refused_requests::{with_message, with_reason};
use basics::ErrorClass;
use bytes::Bytes;
use http::header::{ALLOW, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, HeaderValue, RETRY_AFTER};
use http::{HeaderMap, Method, Request, Response, StatusCode};
use http_body::Body;
use http_body_util::{BodyExt, Full};
use ingest::{Format, RefuseReason, Telemetry};
use service::Caller;
use std::fmt::Display;
use wire::inflate::Coding;

/// The path that Prometheus uses, which all senders are configured for.
pub const PATH: &str = "/api/v1/write";

const SIGNAL: Telemetry = Telemetry::Metrics;

/// Answers one request.
pub(crate) async fn handle<B>(shared: &ReceiverState, mut request: Request<B>) -> Response<ReplyBody>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    if request.method() != Method::POST {
        let mut reply =
            failure(StatusCode::METHOD_NOT_ALLOWED, "remote write is a POST request of Prometheus or an agent");
        reply.headers_mut().insert(ALLOW, HeaderValue::from_static("POST"));
        return reply;
    }
    let caller = request.extensions_mut().remove::<Caller>();
    let (caller, tenant) = match shared.sender_of(SIGNAL, caller).await {
        Ok(sender) => sender,
        Err(refusal) => return refused(shared, &refusal),
    };
    let coding = match coding_of(request.headers()) {
        Ok(coding) => coding,
        Err(message) => {
            shared.refuse(SIGNAL, tenant, RefuseReason::Unsupported);
            return failure(StatusCode::UNSUPPORTED_MEDIA_TYPE, message);
        }
    };
    let claimed_bytes = request.headers().get(CONTENT_LENGTH).and_then(|value| value.to_str().ok()?.parse().ok());
    let mut unread = CountedBody::new(request.into_body());
    let body = match body::read(&mut unread, claimed_bytes, coding, &shared.allowance(tenant)).await {
        Ok(body) => body,
        Err(error) => {
            shared.count_unread(SIGNAL, tenant, unread.read_bytes(), &error);
            return refused(shared, &ReceiveError::Body(error));
        }
    };
    match shared.admit(SIGNAL, (&caller, tenant), Format::RemoteWrite, coding, body).await {
        Ok(receipt) if receipt.rejected == 0 => reply(StatusCode::NO_CONTENT, String::new()),
        // The other samples are stored. Senders do not retry after this status, so nothing arrives twice.
        Ok(receipt) => failure(StatusCode::BAD_REQUEST, &receipt.message),
        Err(refusal) => refused(shared, &refusal),
    }
}

/// The compression of a version 1.0 body. Some senders omit headers whose value is always the same.
fn coding_of(headers: &HeaderMap) -> Result<Coding, &'static str> {
    let text = |name| headers.get(name).map_or("", |value: &HeaderValue| value.to_str().unwrap_or("?"));
    let mut parts = text(CONTENT_TYPE).split(';').map(str::trim);
    let is_protobuf =
        parts.next().is_some_and(|name| name.is_empty() || name.eq_ignore_ascii_case("application/x-protobuf"));
    let is_first = parts.all(|parameter| match parameter.split_once('=') {
        Some((name, value)) if name.trim().eq_ignore_ascii_case("proto") => value.trim() == "prometheus.WriteRequest",
        _ => true,
    });
    if !is_protobuf || !is_first {
        return Err("this collector takes remote write 1.0: the content type must be application/x-protobuf, \
                    with no proto parameter but prometheus.WriteRequest");
    }
    match text(CONTENT_ENCODING).trim() {
        "" => Ok(Coding::Snappy),
        name if name.eq_ignore_ascii_case("snappy") => Ok(Coding::Snappy),
        name if name.eq_ignore_ascii_case("zstd") => Ok(Coding::Zstd),
        _ => Err("the content encoding of remote write must be snappy or zstd"),
    }
}

fn refused(shared: &ReceiverState, refusal: &ReceiveError) -> Response<ReplyBody> {
    let class = refusal.class();
    let status = match class {
        ErrorClass::Invalid => StatusCode::BAD_REQUEST,
        ErrorClass::TooLarge => StatusCode::PAYLOAD_TOO_LARGE,
        ErrorClass::Forbidden => StatusCode::FORBIDDEN,
        ErrorClass::NotFound => StatusCode::NOT_FOUND,
        ErrorClass::Quota | ErrorClass::Overloaded | ErrorClass::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        ErrorClass::Corrupt | ErrorClass::Internal => StatusCode::INTERNAL_SERVER_ERROR,
    };
    let mut reply = failure(status, &refusal.message());
    if class.is_retryable() {
        reply.headers_mut().insert(RETRY_AFTER, HeaderValue::from(refusal.retry_seconds(&shared.hints)));
    }
    with_reason(reply, refusal.reason())
}

/// Senders print the first line of an answer into their logs.
fn failure(status: StatusCode, message: &str) -> Response<ReplyBody> {
    with_message(reply(status, format!("{message}\n")), message)
}

fn reply(status: StatusCode, text: String) -> Response<ReplyBody> {
    let mut reply = Response::new(Full::new(Bytes::from(text)).boxed_unsync());
    *reply.status_mut() = status;
    if status != StatusCode::NO_CONTENT {
        reply.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
    }
    reply
}

#[cfg(test)]
mod tests;
