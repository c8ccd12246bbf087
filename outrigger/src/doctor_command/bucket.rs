//! Asks a running collector whether its data reaches the bucket.

use super::Finding;
use crate::connection::Connection;
use crate::endpoint::Endpoint;
use crate::logs_command::client::COLLECTOR;
use crate::logs_command::view::escaped;
use bytes::Bytes;
use serde_json::Value;

/// Nothing when no collector answers, or its readiness does not mention the bucket.
pub(super) async fn check(connection: &Connection) -> Vec<Finding> {
    let readiness = readiness(connection).await.unwrap_or_default();
    let reason = ["waiting_for", "degraded"].iter().find_map(|section| readiness[section]["bucket"].as_str());
    let advice = "check the store and the way to it; the collector catches up by itself, and `outrigger_unpublished_bytes` shows how far";
    reason.map(|reason| Finding::bad(escaped(reason), advice)).into_iter().collect()
}

/// The body is the same with status 503.
async fn readiness(connection: &Connection) -> Option<Value> {
    let endpoint = Endpoint::new(&COLLECTOR, connection).ok()?;
    let response = endpoint.send(endpoint.request("GET", "/readyz"), Bytes::new()).await.ok()?;
    endpoint.json(response).await.ok()
}
