//! Sends a batch over OTLP until the collector has acknowledged it.

use super::batch::Request;
use super::otlp_file::Signal;
use crate::client::endpoint::Endpoint;
use crate::client::otlp::{NO_OTLP_HERE, pause_after, refusal_from_body};
use crate::failure::Failure;
use bytes::Bytes;
use collector::client::PartialSuccess;
use http::header::{CONTENT_ENCODING, CONTENT_TYPE, USER_AGENT};
use http::{HeaderMap, StatusCode};
use indicatif::ProgressBar;
use serde_json::Value;
use std::time::{Duration, Instant};

/// How long the upload of one batch is retried while the collector is unavailable, if all inputs are finite files.
const GIVE_UP_AFTER: Duration = Duration::from_secs(120);

pub(super) struct Uploader {
    endpoint: Endpoint,
    destination: String,
    /// Set for pipes and followed files, whose uploads are retried indefinitely.
    never_gives_up: bool,
}

/// What became of the records of a batch.
#[derive(Debug, Default)]
pub(super) struct UploadResult {
    pub(super) records: u64,
    pub(super) rejection: PartialSuccess,
    /// The batch was a request in a file, and not lines.
    pub(super) is_of_file: bool,
}

impl Uploader {
    pub(super) fn new(endpoint: Endpoint, tenant: Option<&str>, never_gives_up: bool) -> Uploader {
        let destination = format!("{} {}", collector_name(endpoint.url()), tenant.unwrap_or(""));
        Uploader { endpoint, destination, never_gives_up }
    }

    /// The URL and the tenant.
    pub(super) fn destination(&self) -> &str {
        &self.destination
    }

    /// A retry has the same bytes, so the collector stores them once.
    pub(super) async fn upload(
        &self,
        request: Option<&Request>,
        progress: &ProgressBar,
    ) -> Result<UploadResult, Failure> {
        let Some(&Request { ref body, records, json_signal }) = request else { return Ok(UploadResult::default()) };
        let begun = Instant::now();
        let mut is_first = true;
        loop {
            let mut headers = HeaderMap::new();
            let failure = match self.attempt(body.clone(), json_signal, &mut headers).await {
                Ok(rejection) => {
                    return Ok(UploadResult { records: records as u64, rejection, is_of_file: json_signal.is_some() });
                }
                Err(failure) => failure,
            };
            // Only temporary failures are retried. Any other ends the command before this batch's positions are saved,
            // so the next run reads the lines of a followed file again.
            if !failure.is_unavailable() || !self.never_gives_up && begun.elapsed() >= GIVE_UP_AFTER {
                return Err(failure);
            }
            if is_first {
                is_first = false;
                progress.suspend(|| eprintln!("warning: {}; retrying", failure.message.lines().next().unwrap_or("")));
            }
            tokio::time::sleep(pause_after(&headers)).await;
        }
    }

    /// Sets `headers` to those of the response.
    async fn attempt(
        &self,
        body: Bytes,
        json_signal: Option<&Signal>,
        headers: &mut HeaderMap,
    ) -> Result<PartialSuccess, Failure> {
        let request = match json_signal {
            Some(signal) => self.endpoint.request("POST", signal.path).header(CONTENT_TYPE, "application/json"),
            None => self.endpoint.request("POST", "/v1/logs").header(CONTENT_TYPE, "application/x-protobuf"),
        };
        let request = request.header(CONTENT_ENCODING, "zstd");
        let response =
            self.endpoint.send(request.header(USER_AGENT, format!("outrigger-send/{}", crate::VERSION)), body).await?;
        let status = response.status();
        headers.clone_from(response.headers());
        let body = self.endpoint.bytes(response).await?;
        if status == StatusCode::OK {
            return Ok(match json_signal {
                Some(signal) => rejection_in_json(&body, signal),
                None => PartialSuccess::from_protobuf(&body),
            });
        }
        let advice = match status {
            StatusCode::NOT_FOUND => NO_OTLP_HERE,
            StatusCode::PAYLOAD_TOO_LARGE => {
                "\n  `outrigger send` needs a collector.otlp.request_size of at least 4MiB, and a proxy must allow as much"
            }
            _ => "",
        };
        let failure = self.endpoint.refusal(status, &refusal_from_body(&body), advice);
        let is_temporary = matches!(status, StatusCode::TOO_MANY_REQUESTS | StatusCode::REQUEST_TIMEOUT);
        Err(if is_temporary { Failure::unavailable(failure.message) } else { failure })
    }
}

fn rejection_in_json(response: &[u8], signal: &Signal) -> PartialSuccess {
    let response: Value = serde_json::from_slice(response).unwrap_or_default();
    let partial = &response["partialSuccess"];
    // 64-bit integers are strings in OTLP/JSON.
    let count = &partial[signal.rejected_key];
    let rejected = count.as_u64().or_else(|| count.as_str()?.parse().ok()).unwrap_or(0);
    PartialSuccess { rejected, message: partial["errorMessage"].as_str().unwrap_or("").into() }
}

/// Names a collector in the saved positions. The usual ports of one host are one collector, so files are not sent again when the
/// user changes from one port to the other.
fn collector_name(url: &str) -> String {
    match url.strip_suffix(":7070").or_else(|| url.strip_suffix(":4318")) {
        Some(host) => format!("{host}:4318").replace("://localhost:", "://127.0.0.1:"),
        None => url.to_owned(),
    }
}

#[cfg(test)]
mod tests;
