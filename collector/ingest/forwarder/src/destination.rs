//! Sends requests to a destination and interprets its responses.

use crate::limits::{CONNECT_TIMEOUT, DEADLINE, REASON_CHARACTERS_MAX, RESPONSE_BYTES_MAX};
use basics::{TenantId, error_chain};
use bytes::Bytes;
use codecs::inflate::Coding;
use codecs::otlp::response::PartialSuccess;
use http::header::{AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE, HeaderValue, RETRY_AFTER};
use http::{HeaderMap, Request, StatusCode};
use http_body_util::{BodyExt, Full, Limited};
use pipeline::{Format, SentRequest, Telemetry};
use service::http_client::{HttpClient, is_proxied};
use service::tls::TlsError;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// A remote OTLP endpoint.
pub struct Destination {
    name: String,
    url: String,
    token_file: Option<PathBuf>,
    client: HttpClient,
}

/// Why a destination cannot be set up.
#[derive(Debug, thiserror::Error)]
pub enum DestinationError {
    /// The CA certificates cannot be read.
    #[error(transparent)]
    Tls(#[from] TlsError),
}

/// The outcome of a request.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Taken,
    /// Accepted, except for some of its records.
    TakenInPart(String),
    /// Refused permanently; a retry would not help.
    Refused(String),
    /// Should be retried, after this delay if the destination named one.
    Later(String, Option<Duration>),
    /// Like [`Outcome::Later`], but this request may be the cause: the connection broke, the response timed out, or the
    /// destination had an internal error.
    Failed(String),
}

impl Destination {
    /// The endpoint at `url`, in the form of `OTEL_EXPORTER_OTLP_ENDPOINT` for HTTP. The token file is read for each
    /// request, so the token may change.
    pub fn new(
        name: &str,
        url: &str,
        token_file: Option<PathBuf>,
        ca_file: Option<PathBuf>,
    ) -> Result<Destination, DestinationError> {
        let client = HttpClient::for_url(url, ca_file, CONNECT_TIMEOUT)?;
        Ok(Destination { name: name.to_owned(), url: url.trim_end_matches('/').to_owned(), token_file, client })
    }

    /// Its name in the configuration.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Sends a request exactly as it was received.
    pub(crate) async fn send(&self, signal: Telemetry, request: &SentRequest) -> Outcome {
        let path = endpoint_path(request.format, signal);
        let mut builder =
            Request::post(format!("{}{path}", self.url)).header(CONTENT_TYPE, content_type(request.format));
        if request.format == Format::RemoteWrite2 {
            builder = builder.header("x-prometheus-remote-write-version", "2.0.0");
        }
        if request.is_compressed() {
            builder = builder.header(CONTENT_ENCODING, request.coding.name());
        }
        match self.token_file.as_deref().map(token).transpose() {
            Ok(token) => {
                if let Some(token) = token {
                    builder = builder.header(AUTHORIZATION, token);
                }
            }
            Err(error) => {
                return Outcome::Later(format!("its token cannot be read: {error}"), None);
            }
        }
        let Ok(outgoing) = builder.body(Full::new(request.body.clone())) else {
            return Outcome::Later("its address is invalid".to_owned(), None);
        };
        let proxy_may_respond = outgoing.uri().scheme_str() == Some("http") && is_proxied(outgoing.uri());
        match tokio::time::timeout(DEADLINE, self.client.request(outgoing)).await {
            Ok(Ok(response)) => {
                let (parts, body) = response.into_parts();
                // The status counts even if the body never arrives.
                let body = tokio::time::timeout(DEADLINE, Limited::new(body, RESPONSE_BYTES_MAX).collect()).await;
                let body = match body {
                    Ok(Ok(body)) => body.to_bytes(),
                    Ok(Err(_)) | Err(_) => Bytes::new(),
                };
                match outcome(request.format, parts.status, &parts.headers, &body) {
                    // Some proxies, such as tinyproxy, respond with 500 while the destination is down.
                    Outcome::Refused(reason) if proxy_may_respond && parts.status.is_server_error() => {
                        Outcome::Failed(reason)
                    }
                    outcome => outcome,
                }
            }
            Ok(Err(error)) => {
                let error = error_chain(&error);
                tracing::debug!(destination = &*self.name, error = &*error, "a destination is not responding");
                Outcome::Failed(error)
            }
            Err(_) => Outcome::Failed(format!("no response within {} s", DEADLINE.as_secs())),
        }
    }

    /// Sends a request without records, which every healthy endpoint accepts.
    pub(crate) async fn accepts_empty_request(&self, signal: Telemetry, format: Format) -> bool {
        let (coding, body) = match format {
            Format::Protobuf => (Coding::Identity, Bytes::new()),
            Format::Json => (Coding::Identity, Bytes::from_static(b"{}")),
            // An empty snappy block.
            Format::RemoteWrite | Format::RemoteWrite2 => (Coding::Snappy, Bytes::from_static(&[0])),
        };
        let nothing = SentRequest { position: 0, tenant: TenantId::DEFAULT, format, coding, body };
        self.send(signal, &nothing).await == Outcome::Taken
    }
}

/// The path for a format and signal.
pub(crate) fn endpoint_path(format: Format, signal: Telemetry) -> &'static str {
    match (format, signal) {
        (Format::RemoteWrite | Format::RemoteWrite2, _) => "/api/v1/write",
        (Format::Protobuf | Format::Json, Telemetry::Logs) => "/v1/logs",
        (Format::Protobuf | Format::Json, Telemetry::Spans) => "/v1/traces",
        (Format::Protobuf | Format::Json, Telemetry::Metrics) => "/v1/metrics",
    }
}

pub(crate) fn content_type(format: Format) -> &'static str {
    match format {
        Format::Json => "application/json",
        Format::Protobuf | Format::RemoteWrite => "application/x-protobuf",
        Format::RemoteWrite2 => "application/x-protobuf;proto=io.prometheus.write.v2.Request",
    }
}

/// Follows the protocol: some statuses are retryable, and the destination may say when to retry.
fn outcome(format: Format, status: StatusCode, headers: &HeaderMap, body: &[u8]) -> Outcome {
    match status.as_u16() {
        // A receiver of 1.0 that ignores the content type finds no series in the request, and answers that all is well.
        200..=299 if format == Format::RemoteWrite2 && !headers.keys().any(is_written_count) => Outcome::Refused(
            format!("{status} without the counts of remote write 2.0; the destination supports only 1.0"),
        ),
        200..=299 => {
            let partial = match format {
                Format::Json => partial_success(body),
                Format::Protobuf => PartialSuccess::from_protobuf(body),
                Format::RemoteWrite | Format::RemoteWrite2 => PartialSuccess::default(),
            };
            match partial.rejected {
                0 => Outcome::Taken,
                rejected => {
                    Outcome::TakenInPart(format!("{rejected} of its records were rejected: {}", partial.message))
                }
            }
        }
        // Many OTLP endpoints do not support remote write, and that must not block the other metrics.
        404 | 405 if format.is_remote_write() => Outcome::Refused(describe_response(status, body)),
        // A wrong token or address is not the request's fault. All requests wait until an operator fixes it; redirects
        // are not followed.
        300..=399 | 401..=405 | 407 | 408 | 429 | 503 => {
            let seconds = headers.get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
            Outcome::Later(describe_response(status, body), seconds.map(Duration::from_secs))
        }
        502 | 504 => Outcome::Failed(describe_response(status, body)),
        // These statuses are permanent in OTLP, but retryable in remote write.
        500..=599 if format.is_remote_write() => Outcome::Failed(describe_response(status, body)),
        _ => Outcome::Refused(describe_response(status, body)),
    }
}

/// Describes a response by its status and the start of its body.
fn describe_response(status: StatusCode, body: &[u8]) -> String {
    let text: String = String::from_utf8_lossy(body).chars().take(REASON_CHARACTERS_MAX).collect();
    format!("{status} {text}").trim_end().to_owned()
}

fn is_written_count(header: &http::HeaderName) -> bool {
    header.as_str().starts_with("x-prometheus-remote-write-") && header.as_str().ends_with("-written")
}

/// The partial success in a JSON response; empty if the response has none.
fn partial_success(response: &[u8]) -> PartialSuccess {
    let response: serde_json::Value = serde_json::from_slice(response).unwrap_or_default();
    let partial = &response["partialSuccess"];
    // The protocol encodes counts as strings, but not every server does.
    let rejected = ["rejectedLogRecords", "rejectedSpans", "rejectedDataPoints"]
        .into_iter()
        .find_map(|name| partial[name].as_u64().or_else(|| partial[name].as_str()?.parse().ok()));
    PartialSuccess {
        rejected: rejected.unwrap_or_default(),
        message: partial["errorMessage"].as_str().unwrap_or_default().to_owned(),
    }
}

fn token(path: &Path) -> io::Result<HeaderValue> {
    let text = std::fs::read_to_string(path)?;
    let mut value = HeaderValue::from_str(&format!("Bearer {}", text.trim()))
        .map_err(|_| io::Error::new(io::ErrorKind::InvalidData, "the file contains no token"))?;
    value.set_sensitive(true);
    Ok(value)
}

#[cfg(test)]
mod tests;
