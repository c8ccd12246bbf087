//! Queries Sentinels for the address of a primary. The first Sentinel that knows it decides.

use super::error::BackendError;
use super::{SetupRequest, encode, error_words, handshake, login_request};
use crate::config::backend_url::BackendUrl;
use crate::limits::SENTINEL_TIMEOUT;
use crate::stream::Stream;
use redis::{Value, from_redis_value, parse_redis_value};
use tokio_rustls::TlsConnector;

/// Returns the address of the primary called `name`.
///
/// # Errors
/// The reason why the first Sentinel that replied has named none, or else why the last did not reply.
pub(super) async fn primary(
    sentinels: &[BackendUrl],
    tls: Option<&TlsConnector>,
    name: &str,
) -> Result<String, BackendError> {
    let mut refusal: Option<String> = None;
    let mut silence = String::new();
    for sentinel in sentinels {
        let address = sentinel.address.as_str();
        let error = match super::within(SENTINEL_TIMEOUT, query_one(sentinel, tls, name)).await {
            Ok(reply) if reply.starts_with(b"-") => error_words(&reply),
            Ok(reply) => match parse_redis_value(&reply).ok().and_then(address_in) {
                Some(primary) => return Ok(primary),
                None => "it does not know this name".to_owned(),
            },
            Err(BackendError::Login(error)) => error,
            Err(error) => {
                tracing::debug!(sentinel = address, "a Sentinel is not responding");
                silence = format!("{address}: {error}");
                continue;
            }
        };
        tracing::warn!(sentinel = address, name, error, "a Sentinel has not named the primary");
        refusal.get_or_insert_with(|| format!("{address}: {error}"));
    }
    Err(BackendError::NoPrimary(refusal.unwrap_or(silence)))
}

/// Returns the Sentinel's reply. One without a password would refuse the login, so it is sent only when it is required.
async fn query_one(sentinel: &BackendUrl, tls: Option<&TlsConnector>, name: &str) -> Result<Vec<u8>, BackendError> {
    let tls = if sentinel.is_encrypted { tls } else { None };
    let mut stream = Stream::connect(&sentinel.address, tls).await?;
    let query =
        || SetupRequest::internal(encode([b"SENTINEL".as_slice(), b"GET-MASTER-ADDR-BY-NAME", name.as_bytes()]));
    let reply = handshake(&mut stream, &[query()]).await?;
    match login_request(sentinel) {
        Some(login) if reply.starts_with(b"-NOAUTH") || reply.starts_with(b"-NOPERM") => {
            handshake(&mut stream, &[login, query()]).await
        }
        _ => Ok(reply),
    }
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
