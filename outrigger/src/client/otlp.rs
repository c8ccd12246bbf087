//! Where commands send OTLP, and how long they wait when it is refused.

use super::connection::{ConnectionArgs, OtlpArgs, URL_DEFAULT};
use super::endpoint::{Endpoint, ServiceKind};
use crate::failure::Failure;
use bytes::Bytes;
use collector::client::Status;
use http::{HeaderMap, header};
use serde_json::{Value, json};
use std::time::Duration;

/// The default address for OTLP over HTTP.
pub(crate) const OTLP_DEFAULT: &str = "http://127.0.0.1:4318";

const OTLP_RECEIVER: ServiceKind = ServiceKind {
    name: "collector",
    url_option: "--otlp",
    url_examples: OTLP_DEFAULT,
    scopes: "ingest,query",
    response_bytes_max: 1024 * 1024,
};
const COLLECTOR: ServiceKind = ServiceKind { url_option: "--url", url_examples: URL_DEFAULT, ..OTLP_RECEIVER };
/// The advice after a 404.
pub(crate) const NO_OTLP_HERE: &str =
    "\n  this URL does not accept OTLP over HTTP; check its path, or name the OTLP endpoint with --otlp";

/// The default pause before a retry, and the longest one.
const PAUSE: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// Where a command sends its telemetry: to the collector's URL, unless the user has named another.
pub(crate) async fn otlp_endpoint(connection: &ConnectionArgs, otlp: &OtlpArgs) -> Result<Endpoint, Failure> {
    if let Some(separate) = connection.resolve_otlp(otlp) {
        return Endpoint::new(&OTLP_RECEIVER, &separate);
    }
    let endpoint = Endpoint::new(&COLLECTOR, &connection.resolve())?;
    // Uploads are retried for minutes, so a wrong address is reported here. Any response will do.
    endpoint.send(endpoint.request("GET", "/healthz"), Bytes::new()).await?;
    Ok(endpoint)
}

/// How long the server asks the sender to wait.
pub(crate) fn pause_after(headers: &HeaderMap) -> Duration {
    let seconds = headers.get(header::RETRY_AFTER).and_then(|value| value.to_str().ok()?.trim().parse().ok());
    seconds.map_or(PAUSE, Duration::from_secs).clamp(PAUSE, PAUSE_MAX)
}

/// The body of an error response as JSON, also if it is in protobuf.
pub(crate) fn refusal_from_body(body: &[u8]) -> Value {
    let in_protobuf = Status::from_protobuf(body).map(|status| json!({ "message": status.message }));
    serde_json::from_slice(body).or(in_protobuf).unwrap_or_default()
}

#[cfg(test)]
mod tests;
