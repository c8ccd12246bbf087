//! Asks a running collector whether its data reaches the bucket.

use super::Finding;
use crate::connection::Connection;
use crate::endpoint::Endpoint;
use crate::logs_command::client::{COLLECTOR, decode};
use crate::logs_command::view::escaped;
use bytes::Bytes;
use service::health::ReadinessBody;

/// Nothing when no collector responds, or its readiness does not mention the bucket.
pub(super) async fn check(connection: &Connection) -> Vec<Finding> {
    let readiness = readiness(connection).await.unwrap_or_default();
    let reason = readiness.waiting_for.get("bucket").or_else(|| readiness.degraded.get("bucket"));
    let advice = "check the object store and the network; the collector catches up automatically, and \
     `outrigger_unpublished_bytes` shows the backlog";
    reason.map(|reason| Finding::fail(escaped(reason), advice)).into_iter().collect()
}

/// The body is the same with status 503.
async fn readiness(connection: &Connection) -> Option<ReadinessBody> {
    let endpoint = Endpoint::new(&COLLECTOR, connection).ok()?;
    let response = endpoint.send(endpoint.request("GET", "/readyz"), Bytes::new()).await.ok()?;
    endpoint.json(response).await.and_then(decode).ok()
}
