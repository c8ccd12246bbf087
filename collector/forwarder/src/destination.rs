//! Who gets requests, and what their answers mean.

use crate::limits::{ANSWER_BYTES_MAX, DEADLINE, REASON_CHARACTERS_MAX};
use basics::{TenantId, error_chain};
use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE, HeaderValue, RETRY_AFTER};
use http::{HeaderMap, Request, StatusCode};
use http_body_util::{BodyExt, Full, Limited};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use ingest::{Format, SentRequest, Telemetry};
use rustls::{ClientConfig, RootCertStore};
use service::tls::{ClientTlsFiles, TlsError, client_config};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;
use wire::inflate::Coding;
use wire::otlp::response::PartialSuccess;

/// An OTLP endpoint elsewhere.
pub struct Destination {
    name: String,
    url: String,
    token_file: Option<PathBuf>,
    client: Client<HttpsConnector<HttpConnector>, Full<Bytes>>,
}

/// Why there is no destination.
#[derive(Debug, thiserror::Error)]
pub enum DestinationError {
    /// The authorities cannot be read.
    #[error(transparent)]
    Tls(#[from] TlsError),
}

/// What came of a request.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Taken,
    /// Taken, but for some of its records.
    TakenInPart(String),
    /// Sent again it would be refused again.
    Refused(String),
    /// To be sent again, after so long if the other side said so.
    Later(String, Option<Duration>),
    /// As [`Outcome::Later`], but it may be this request that the other side cannot take: the connection broke, nothing was answered in
    /// time, or something failed over there.
    Failed(String),
}

impl Destination {
    /// The endpoint at `url`, as `OTEL_EXPORTER_OTLP_ENDPOINT` has it for HTTP. The token in a file is read for each request, so that it
    /// may change.
    pub fn new(
        name: &str,
        url: &str,
        token_file: Option<PathBuf>,
        ca_file: Option<PathBuf>,
    ) -> Result<Destination, DestinationError> {
        let tls = if url.starts_with("https://") {
            client_config(&ClientTlsFiles { ca: ca_file, identity: None })?
        } else {
            // Never used: who speaks no TLS need have no authorities.
            ClientConfig::builder().with_root_certificates(RootCertStore::empty()).with_no_client_auth()
        };
        let connector = HttpsConnectorBuilder::new().with_tls_config(tls).https_or_http().enable_http1().build();
        let client = Client::builder(TokioExecutor::new()).pool_max_idle_per_host(2).build(connector);
        Ok(Destination { name: name.to_owned(), url: url.trim_end_matches('/').to_owned(), token_file, client })
    }

    /// As the configuration has it.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Sends a request as it came.
    pub(crate) async fn send(&self, signal: Telemetry, request: &SentRequest) -> Outcome {
        let path = path_of(request.format, signal);
        let mut asked = Request::post(format!("{}{path}", self.url)).header(CONTENT_TYPE, content_type(request.format));
        if request.is_compressed() {
            asked = asked.header(CONTENT_ENCODING, request.coding.name());
        }
        match self.token_file.as_deref().map(token).transpose() {
            Ok(token) => {
                if let Some(token) = token {
                    asked = asked.header(AUTHORIZATION, token);
                }
            }
            Err(error) => {
                return Outcome::Later(format!("its token cannot be read: {error}"), None);
            }
        }
        let Ok(asked) = asked.body(Full::new(request.body.clone())) else {
            return Outcome::Later("its address is invalid".to_owned(), None);
        };
        match tokio::time::timeout(DEADLINE, self.client.request(asked)).await {
            Ok(Ok(answer)) => {
                let (parts, body) = answer.into_parts();
                // Its status counts, whether the rest comes or not.
                let body = tokio::time::timeout(DEADLINE, Limited::new(body, ANSWER_BYTES_MAX).collect()).await;
                let body = match body {
                    Ok(Ok(body)) => body.to_bytes(),
                    Ok(Err(_)) | Err(_) => Bytes::new(),
                };
                outcome(request.format, parts.status, &parts.headers, &body)
            }
            Ok(Err(error)) => {
                let error = error_chain(&error);
                tracing::debug!(destination = &*self.name, error = &*error, "a destination does not answer");
                Outcome::Failed(error)
            }
            Err(_) => Outcome::Failed(format!("no answer within {} s", DEADLINE.as_secs())),
        }
    }

    /// Sends a request without records, which every endpoint takes that is well.
    pub(crate) async fn takes_nothing(&self, signal: Telemetry, format: Format) -> bool {
        let (coding, body) = match format {
            Format::Protobuf => (Coding::Identity, Bytes::new()),
            Format::Json => (Coding::Identity, Bytes::from_static(b"{}")),
            // A block of snappy that holds nothing.
            Format::RemoteWrite => (Coding::Snappy, Bytes::from_static(&[0])),
        };
        let nothing = SentRequest { position: 0, tenant: TenantId::DEFAULT, format, coding, body };
        self.send(signal, &nothing).await == Outcome::Taken
    }
}

/// Where an endpoint takes a request.
pub(crate) fn path_of(format: Format, signal: Telemetry) -> &'static str {
    match (format, signal) {
        (Format::RemoteWrite, _) => "/api/v1/write",
        (Format::Protobuf | Format::Json, Telemetry::Logs) => "/v1/logs",
        (Format::Protobuf | Format::Json, Telemetry::Spans) => "/v1/traces",
        (Format::Protobuf | Format::Json, Telemetry::Metrics) => "/v1/metrics",
    }
}

pub(crate) fn content_type(format: Format) -> &'static str {
    match format {
        Format::Json => "application/json",
        Format::Protobuf | Format::RemoteWrite => "application/x-protobuf",
    }
}

/// As the protocol has it: some statuses may be repeated, and the other side may say when.
fn outcome(format: Format, status: StatusCode, headers: &HeaderMap, body: &[u8]) -> Outcome {
    let reason = || {
        let text: String = String::from_utf8_lossy(body).chars().take(REASON_CHARACTERS_MAX).collect();
        format!("{status} {text}").trim_end().to_owned()
    };
    match status.as_u16() {
        200..=299 => {
            let partial = match format {
                Format::Json => partial_success(body),
                Format::Protobuf => PartialSuccess::from_protobuf(body),
                Format::RemoteWrite => PartialSuccess::default(),
            };
            match partial.rejected {
                0 => Outcome::Taken,
                rejected => {
                    Outcome::TakenInPart(format!("{rejected} of its records were rejected: {}", partial.message))
                }
            }
        }
        // Many endpoints of OTLP take no remote write, which must not hold up the other metrics.
        404 | 405 if format == Format::RemoteWrite => Outcome::Refused(reason()),
        // A wrong token or address is no fault of a request. All wait until an operator mends it; redirects are not followed.
        300..=399 | 401..=405 | 407 | 408 | 429 | 503 => {
            let seconds = headers.get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
            Outcome::Later(reason(), seconds.map(Duration::from_secs))
        }
        502 | 504 => Outcome::Failed(reason()),
        // OTLP takes these for a refusal, and remote write for a failure that passes.
        500..=599 if format == Format::RemoteWrite => Outcome::Failed(reason()),
        _ => Outcome::Refused(reason()),
    }
}

/// What a response in JSON says beside its success; nothing when it is no such response.
fn partial_success(response: &[u8]) -> PartialSuccess {
    let response: serde_json::Value = serde_json::from_slice(response).unwrap_or_default();
    let partial = &response["partialSuccess"];
    // The protocol writes counts as texts; not everybody does.
    let count = |name: &str| partial[name].as_u64().or_else(|| partial[name].as_str()?.parse().ok());
    let rejected = ["rejectedLogRecords", "rejectedSpans", "rejectedDataPoints"].into_iter().find_map(count);
    PartialSuccess {
        rejected: rejected.unwrap_or_default(),
        message: partial["errorMessage"].as_str().unwrap_or_default().to_owned(),
    }
}

fn token(path: &Path) -> io::Result<HeaderValue> {
    let text = std::fs::read_to_string(path)?;
    let mut value = HeaderValue::from_str(&format!("Bearer {}", text.trim()))
        .map_err(|_| io::Error::new(io::ErrorKind::InvalidData, "it holds no token"))?;
    value.set_sensitive(true);
    Ok(value)
}

#[cfg(test)]
mod tests;
