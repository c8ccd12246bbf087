//! Sends OTLP over HTTP as an exporter should: it retries refused requests when the server says, and counts rejected
//! records.

use crate::client::endpoint::Endpoint;
use crate::client::otlp::{NO_OTLP_HERE, pause_after, refusal_from_body};
use crate::failure::Failure;
use bytes::Bytes;
use collector::client::PartialSuccess;
use http::StatusCode;
use http::header::CONTENT_TYPE;
use serde_json::Value;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long one request is retried before it counts as refused.
const TIMEOUT: Duration = Duration::from_secs(120);

/// The outcome of what was sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Counts {
    /// Accepted by the server.
    pub(super) taken: u64,
    /// Rejected individually, or still refused when the retries ended.
    pub(super) refused: u64,
}

/// A client for one OTLP address.
pub(super) struct Sender(pub(super) Endpoint);

/// An encoded request.
pub(super) struct Body {
    bytes: Bytes,
    content_type: &'static str,
}

const PROTOBUF: &str = "application/x-protobuf";

impl Body {
    pub(super) fn json(body: &Value) -> Body {
        Body { bytes: body.to_string().into(), content_type: "application/json" }
    }

    pub(super) fn protobuf(body: Vec<u8>) -> Body {
        Body { bytes: body.into(), content_type: PROTOBUF }
    }
}

/// Which signal a request carries.
#[derive(Debug, Clone, Copy)]
pub(super) enum Path {
    Traces,
    Logs,
    Metrics,
}

impl Path {
    fn text(self) -> &'static str {
        match self {
            Path::Traces => "/v1/traces",
            Path::Logs => "/v1/logs",
            Path::Metrics => "/v1/metrics",
        }
    }

    /// The field of the response that counts rejected records.
    fn rejected(self) -> &'static str {
        match self {
            Path::Traces => "rejectedSpans",
            Path::Logs => "rejectedLogRecords",
            Path::Metrics => "rejectedDataPoints",
        }
    }
}

impl Sender {
    /// Sends a request that holds `count` spans, records or samples.
    pub(super) async fn send(&self, path: Path, body: Body, count: usize) -> Result<Counts, Failure> {
        let count = count as u64;
        if count == 0 {
            return Ok(Counts::default());
        }
        let timeout = Instant::now() + TIMEOUT;
        loop {
            let request = self.0.request("POST", path.text()).header(CONTENT_TYPE, body.content_type);
            let response = self.0.send(request, body.bytes.clone()).await?;
            let status = response.status();
            let pause = pause_after(response.headers());
            match status {
                StatusCode::OK => {
                    let rejected = if body.content_type == PROTOBUF {
                        PartialSuccess::from_protobuf(&self.0.bytes(response).await?).rejected
                    } else {
                        rejected(path, &self.0.json(response).await?)
                    };
                    let refused = rejected.min(count);
                    return Ok(Counts { taken: count - refused, refused });
                }
                StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => {
                    if Instant::now() + pause > timeout {
                        return Ok(Counts { taken: 0, refused: count });
                    }
                    sleep(pause).await;
                }
                _ => {
                    let advice = if status == StatusCode::NOT_FOUND { NO_OTLP_HERE } else { "" };
                    let reason = refusal_from_body(&self.0.bytes(response).await.unwrap_or_default());
                    return Err(self.0.refusal(status, &reason, advice));
                }
            }
        }
    }
}

/// How many records of a request the server rejected. 64-bit integers are strings in OTLP/JSON.
fn rejected(path: Path, response: &Value) -> u64 {
    let count = &response["partialSuccess"][path.rejected()];
    count.as_u64().or_else(|| count.as_str()?.parse().ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests;
