//! Remote write 1.0 and 2.0: `POST /api/v1/write`, by which Prometheus, its agent, vmagent and others forward series.
//!
//! Senders retry a request after a status of 500 and above, and drop it after any other failure. An exceeded quota, 429
//! in OTLP, is therefore 503 here: by default Prometheus drops a request that is answered with 429.

use crate::body::{self, CountedBody};
use crate::error::ReceiveError;
use crate::reply::ReplyBody;
use crate::state::ReceiverState;
use crate::translated::{empty_reply, refused, text_failure};
use bytes::Bytes;
use codecs::inflate::Coding;
use http::header::{ALLOW, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, HeaderName, HeaderValue};
use http::{HeaderMap, Method, Request, Response, StatusCode};
use http_body::Body;
use pipeline::{Format, Receipt, RefuseReason, Telemetry};
use service::Caller;
use std::fmt::Display;

/// The path that Prometheus uses, which all senders are configured for.
pub(crate) const PATH: &str = "/api/v1/write";

const SIGNAL: Telemetry = Telemetry::Metrics;

/// Answers one request.
pub(crate) async fn handle<B>(shared: &ReceiverState, request: Request<B>) -> Response<ReplyBody>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    let format = format_from_headers(request.headers());
    let mut receipt = Receipt::default();
    let mut reply = receive(shared, request, &mut receipt).await;
    // Senders of 2.0 need these in every response. Some of 1.0 log false errors when they get them.
    if format == Ok(Format::RemoteWrite2) {
        let accepted = receipt.received.saturating_sub(receipt.rejected);
        let written = receipt.written;
        for (name, count) in [
            ("x-prometheus-remote-write-samples-written", accepted.saturating_sub(written.histograms)),
            ("x-prometheus-remote-write-histograms-written", written.histograms),
            ("x-prometheus-remote-write-exemplars-written", written.exemplars),
        ] {
            reply.headers_mut().insert(name, count.into());
        }
    }
    reply
}

/// Sets `written` if anything is.
async fn receive<B>(shared: &ReceiverState, mut request: Request<B>, written: &mut Receipt) -> Response<ReplyBody>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    if request.method() != Method::POST {
        let mut reply = text_failure(StatusCode::METHOD_NOT_ALLOWED, "remote write requests must use POST");
        reply.headers_mut().insert(ALLOW, HeaderValue::from_static("POST"));
        return reply;
    }
    let caller = request.extensions_mut().remove::<Caller>();
    let (caller, tenant) = match shared.sender(SIGNAL, caller).await {
        Ok(sender) => sender,
        Err(refusal) => return refused(shared, &refusal, text_failure),
    };
    let headers = request.headers();
    let (format, coding) =
        match format_from_headers(headers).and_then(|format| Ok((format, coding_from_headers(headers)?))) {
            Ok(form) => form,
            Err(message) => {
                shared.refuse(SIGNAL, tenant, RefuseReason::Unsupported);
                return text_failure(StatusCode::UNSUPPORTED_MEDIA_TYPE, message);
            }
        };
    let claimed_bytes = request.headers().get(CONTENT_LENGTH).and_then(|value| value.to_str().ok()?.parse().ok());
    let mut unread = CountedBody::new(request.into_body());
    let body = match body::read(&mut unread, claimed_bytes, coding, &shared.allowance(tenant)).await {
        Ok(body) => body,
        Err(error) => {
            shared.count_unread(SIGNAL, tenant, unread.read_bytes(), &error);
            return refused(shared, &ReceiveError::Body(error), text_failure);
        }
    };
    let receipt = match shared.admit(SIGNAL, &caller, tenant, format, coding, body).await {
        Ok(receipt) => receipt,
        Err(refusal) => return refused(shared, &refusal, text_failure),
    };
    let response = match receipt.rejected {
        0 => empty_reply(StatusCode::NO_CONTENT),
        // The other samples are stored. Senders do not retry after this status, so nothing arrives twice.
        _ => text_failure(StatusCode::BAD_REQUEST, &receipt.message),
    };
    *written = receipt;
    response
}

fn header(headers: &HeaderMap, name: HeaderName) -> &str {
    headers.get(name).map_or("", |value| value.to_str().unwrap_or("?"))
}

/// The version that the content type names. Some senders omit headers whose value is always the same.
fn format_from_headers(headers: &HeaderMap) -> Result<Format, &'static str> {
    let mut parts = header(headers, CONTENT_TYPE).split(';').map(str::trim);
    let is_protobuf =
        parts.next().is_some_and(|name| name.is_empty() || name.eq_ignore_ascii_case("application/x-protobuf"));
    let mut parameters = parts.filter_map(|parameter| parameter.split_once('='));
    let message = parameters.rfind(|(name, _)| name.trim().eq_ignore_ascii_case("proto"));
    match message.map(|(_, value)| value.trim().trim_matches('"')) {
        None | Some("prometheus.WriteRequest") if is_protobuf => Ok(Format::RemoteWrite),
        Some("io.prometheus.write.v2.Request") if is_protobuf => Ok(Format::RemoteWrite2),
        _ => Err("the content type of remote write must be application/x-protobuf, with the parameter \
                  proto=io.prometheus.write.v2.Request for 2.0, and none or proto=prometheus.WriteRequest for 1.0"),
    }
}

fn coding_from_headers(headers: &HeaderMap) -> Result<Coding, &'static str> {
    match header(headers, CONTENT_ENCODING).trim() {
        "" => Ok(Coding::Snappy),
        name if name.eq_ignore_ascii_case("snappy") => Ok(Coding::Snappy),
        name if name.eq_ignore_ascii_case("zstd") => Ok(Coding::Zstd),
        _ => Err("the content encoding of remote write must be snappy or zstd"),
    }
}

#[cfg(test)]
mod tests;
