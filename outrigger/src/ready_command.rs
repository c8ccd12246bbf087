//! `outrigger ready`: asks a service's `/readyz`. It is the health check of an image that has no shell and no curl.

use crate::connection::ConnectionArgs;
use crate::endpoint::{Endpoint, ServiceKind};
use crate::failure::Failure;
use bytes::Bytes;
use serde_json::Value;
use service::escape::escaped;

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
    let answer = endpoint.json(response).await?;
    match state(&answer) {
        Some(state) if status.is_success() => crate::print(&format!("{state}\n")),
        Some(state) => Err(Failure::unavailable(format!("{} is {state}", endpoint.host()))),
        None => Err(endpoint.refusal(status, &answer, "")),
    }
}

/// The state of a service, with a line for each reason. `None` if this is not a response of `/readyz`.
fn state(response: &Value) -> Option<String> {
    let mut lines = vec![response["status"].as_str()?.to_owned()];
    let reasons = ["waiting_for", "degraded"].into_iter().filter_map(|key| response[key].as_object()).flatten();
    lines.extend(reasons.map(|(name, why)| format!("  {name}: {}", why.as_str().unwrap_or_default())));
    Some(lines.iter().map(|line| escaped(line).to_string()).collect::<Vec<_>>().join("\n"))
}
