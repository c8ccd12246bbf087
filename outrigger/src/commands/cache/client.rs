//! The cache-proxy's HTTP API as the command line uses it.

use crate::client::connection::Connection;
use crate::client::endpoint::{Endpoint, ServiceKind};
use crate::failure::Failure;
use http::StatusCode;
use http_body_util::BodyExt;
use serde_json::Value;
use std::ops::ControlFlow;

const CACHE_PROXY: ServiceKind = ServiceKind {
    name: "cache-proxy",
    url_option: "--url or OUTRIGGER_CACHE_URL",
    url_examples: super::URL_DEFAULT,
    scopes: "cache",
    // The longest string that a cache holds, with its escapes.
    response_bytes_max: 1024 * 1024 * 1024,
};
/// Longest line of a streamed response.
const LINE_BYTES_MAX: usize = 64 * 1024;

/// A connection to one cache-proxy.
pub(super) struct CacheClient(Endpoint);

impl CacheClient {
    pub(super) fn new(connection: &Connection) -> Result<CacheClient, Failure> {
        Endpoint::new(&CACHE_PROXY, connection).map(CacheClient)
    }

    /// Sends parameters to a path, and returns the response if the request succeeded.
    pub(super) async fn post(&self, path: &str, body: &Value) -> Result<Value, Failure> {
        let response = self.0.post(path, body.to_string()).await?;
        self.0.json(self.0.accepted(response).await?).await
    }

    /// Sends a request without a body, and returns the response if it succeeded.
    pub(super) async fn call(&self, method: &str, path: &str) -> Result<Value, Failure> {
        let response = self.0.send(self.0.request(method, path), Default::default()).await?;
        self.0.json(self.0.accepted(response).await?).await
    }

    /// Reads a streamed response line by line, until it ends or `take` stops it.
    pub(super) async fn follow(
        &self,
        path: &str,
        mut take: impl FnMut(&Value) -> Result<ControlFlow<()>, Failure>,
    ) -> Result<(), Failure> {
        let response = self.0.accepted(self.0.post(path, "null").await?).await?;
        let mut body = response.into_body();
        let mut text = Vec::new();
        while let Some(frame) = body.frame().await {
            let frame =
                frame.map_err(|error| Failure::unavailable(format!("the response was interrupted: {error}")))?;
            text.extend_from_slice(frame.data_ref().map_or(&[], |data| data));
            while let Some(end) = text.iter().position(|byte| *byte == b'\n') {
                let line: Vec<u8> = text.drain(..=end).collect();
                let line = serde_json::from_slice(&line).map_err(|_| self.0.not_json(StatusCode::OK))?;
                if take(&line)?.is_break() {
                    return Ok(());
                }
            }
            if text.len() > LINE_BYTES_MAX {
                return Err(self.0.not_json(StatusCode::OK));
            }
        }
        Err(Failure::unavailable(format!("{} closed the stream; it may be shutting down", self.0.host())))
    }
}
