//! Queries Sentinels for the address of a primary. The first Sentinel that knows it decides.

use super::client::RedisClient;
use super::error::BackendError;
use crate::limits::SENTINEL_TIMEOUT;
use crate::stream::Stream;
use redis::{RedisConnectionInfo, Value, from_redis_value};
use tokio::time::timeout;

/// Returns the address of the primary called `name`.
pub(super) async fn primary(sentinels: &[String], name: &str) -> Option<String> {
    for sentinel in sentinels {
        match timeout(SENTINEL_TIMEOUT, query_one(sentinel, name)).await {
            Ok(Ok(Some(address))) => return Some(address),
            Ok(Ok(None)) => tracing::warn!(sentinel = sentinel.as_str(), name, "a Sentinel does not know this name"),
            Ok(Err(_)) | Err(_) => tracing::debug!(sentinel = sentinel.as_str(), "a Sentinel is not responding"),
        }
    }
    None
}

async fn query_one(sentinel: &str, name: &str) -> Result<Option<String>, BackendError> {
    let no_login = RedisConnectionInfo::default().set_skip_set_lib_name();
    let mut client = RedisClient::open(Stream::connect(sentinel, None).await?, &no_login).await?;
    let mut command = redis::cmd("SENTINEL");
    command.arg("GET-MASTER-ADDR-BY-NAME").arg(name);
    Ok(address_in(client.query(command).await?))
}

fn address_in(reply: Value) -> Option<String> {
    let (host, port): (String, u16) = from_redis_value(reply).ok()?;
    Some(join_address(&host, port))
}

/// Joins a host and a port. An IPv6 address gets brackets.
pub(super) fn join_address(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

#[cfg(test)]
mod tests;
