//! The queue-bridge's HTTP API as the command line uses it.

use crate::client::api::decode;
use crate::client::connection::Connection;
use crate::client::endpoint::{Endpoint, ServiceKind};
use crate::failure::Failure;
use serde::de::DeserializeOwned;
use serde_json::Value;

const QUEUE_BRIDGE: ServiceKind = ServiceKind {
    name: "queue-bridge",
    url_option: "--url or OUTRIGGER_QUEUE_URL",
    url_examples: super::URL_DEFAULT,
    scopes: "queue",
    // More than a full page of messages in base64.
    response_bytes_max: 64 * 1024 * 1024,
};
const PREFIX: &str = "/api/v1/queue";

/// A connection to one queue-bridge.
pub(super) struct QueueClient(Endpoint);

/// One request.
pub(super) struct Call<'a> {
    pub(super) method: &'static str,
    /// Relative to the prefix of the API.
    pub(super) path: String,
    pub(super) headers: Vec<(&'static str, &'a str)>,
    pub(super) body: Vec<u8>,
}

impl Call<'_> {
    pub(super) fn get(path: &str) -> Call<'static> {
        Call { method: "GET", path: path.to_owned(), headers: Vec::new(), body: Vec::new() }
    }

    pub(super) fn post(path: String, body: &Value) -> Call<'static> {
        let headers = vec![("content-type", "application/json")];
        Call { method: "POST", path, headers, body: body.to_string().into_bytes() }
    }
}

impl QueueClient {
    pub(super) fn new(connection: &Connection) -> Result<QueueClient, Failure> {
        Endpoint::new(&QUEUE_BRIDGE, connection).map(QueueClient)
    }

    /// Sends a request, and returns the response if it succeeded.
    pub(super) async fn call<T: DeserializeOwned>(&self, call: Call<'_>) -> Result<T, Failure> {
        let mut request = self.0.request(call.method, &format!("{PREFIX}{}", call.path));
        for (name, text) in call.headers {
            request = request.header(name, text);
        }
        let response = self.0.send(request, call.body.into()).await?;
        self.0.json(self.0.accepted(response).await?).await.and_then(decode)
    }
}
