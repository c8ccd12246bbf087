//! `outrigger ready`: calls a service's `/readyz`. It is the health check of an image that has no shell and no curl.

use crate::client::connection::ConnectionArgs;
use crate::client::endpoint::{Endpoint, ServiceKind};
use crate::failure::Failure;
use bytes::Bytes;
use serde::Deserialize;
use service::escape::escaped;
use service::health::ReadinessBody;

const ANY_SERVICE: ServiceKind = ServiceKind {
    name: "service",
    url_option: "--url",
    url_examples: "http://127.0.0.1:7070, or port 7071 for the cache-proxy and 7072 for the queue-bridge",
    scopes: "query",
    response_bytes_max: 64 * 1024,
};

/// `outrigger ready`
pub(crate) async fn run(args: ConnectionArgs) -> Result<(), Failure> {
    let endpoint = Endpoint::new(&ANY_SERVICE, &args.resolve())?;
    let response = endpoint.send(endpoint.request("GET", "/readyz"), Bytes::new()).await?;
    let status = response.status();
    let body = endpoint.json(response).await?;
    match ReadinessBody::deserialize(&body).ok().map(state) {
        Some(state) if status.is_success() => crate::terminal::print(&format!("{state}\n")),
        Some(state) => Err(Failure::unavailable(format!("{} is {state}", endpoint.host()))),
        None => Err(endpoint.refusal(status, &body, "")),
    }
}

/// Formats the status, and each reason on a line of its own.
fn state(body: ReadinessBody) -> String {
    let reasons = body.waiting_for.iter().chain(&body.degraded);
    let reasons: String = reasons.map(|(name, reason)| format!("\n  {}: {}", escaped(name), escaped(reason))).collect();
    format!("{}{reasons}", escaped(&body.status))
}
