//! Asks a running collector whether its data reaches the bucket or ClickHouse.

use super::Finding;
use crate::client::api::{COLLECTOR, decode};
use crate::client::connection::Connection;
use crate::client::endpoint::Endpoint;
use crate::terminal::text::escaped;
use bytes::Bytes;
use service::health::ReadinessBody;

/// Each with its key in the readiness, its title, and the advice.
const STORAGES: [(&str, &str, &str); 2] = [
    (
        "bucket",
        "bucket",
        "check the object store and the network; the collector catches up automatically, and `outrigger_unpublished_bytes` shows the \
         backlog",
    ),
    ("clickhouse", "ClickHouse", "check its servers and the network; the collector catches up automatically"),
];

/// The title and the finding of a storage that fails. `None` also when no collector responds.
pub(super) async fn check(connection: &Connection) -> Option<(&'static str, Finding)> {
    let readiness = readiness(connection).await?;
    STORAGES.into_iter().find_map(|(key, title, advice)| {
        let reason = readiness.waiting_for.get(key).or_else(|| readiness.degraded.get(key))?;
        Some((title, Finding::fail(escaped(reason), advice)))
    })
}

/// The body is the same with status 503.
async fn readiness(connection: &Connection) -> Option<ReadinessBody> {
    let endpoint = Endpoint::new(&COLLECTOR, connection).ok()?;
    let response = endpoint.send(endpoint.request("GET", "/readyz"), Bytes::new()).await.ok()?;
    endpoint.json(response).await.and_then(decode).ok()
}
