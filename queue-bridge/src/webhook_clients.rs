//! HTTP clients for webhooks, with a limit on idle connections.
//!
//! The pool of the library limits connections for each host, and callers can name any number of hosts. So each client here keeps one
//! connection to one URL, and the number of idle clients is limited.

use crate::webhook_address::GuardedResolver;
use basics::error_chain;
use bytes::Bytes;
use http::{Request, Response, Uri};
use http_body_util::Full;
use parking_lot::Mutex;
use rustls::ClientConfig;
use service::http_client::{HttpClient, HttpClientError, Incoming, is_proxied};
use service::tls::{ClientTlsFiles, client_config};
use std::collections::VecDeque;
use std::io;
use std::time::Duration;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Why a webhook request got no response.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WebhookError {
    #[error("cannot pass the webhook's address to the proxy")]
    Address(#[from] io::Error),
    #[error(transparent)]
    Request(#[from] HttpClientError),
}

/// Sends the requests of all subscriptions.
pub(crate) struct WebhookClients {
    resolver: GuardedResolver,
    tls: Option<ClientConfig>,
    /// The most recently used first.
    idle: Mutex<VecDeque<(Uri, HttpClient)>>,
    idle_max: usize,
}

impl WebhookClients {
    pub(crate) fn new(resolver: GuardedResolver, idle_max: usize) -> WebhookClients {
        let tls = client_config(&ClientTlsFiles::default()).inspect_err(|error| {
            // There may be no webhooks at all; one that uses https reports this on each attempt.
            tracing::debug!(error = error_chain(error).as_str(), "HTTPS webhooks will fail");
        });
        WebhookClients { resolver, tls: tls.ok(), idle: Mutex::default(), idle_max }
    }

    pub(crate) async fn request(&self, mut request: Request<Full<Bytes>>) -> Result<Response<Incoming>, WebhookError> {
        let uri = request.uri().clone();
        let is_proxied = is_proxied(&uri);
        if is_proxied {
            self.resolver.guard_proxied(&mut request).await?;
        }
        // The proxy itself may be in a private network.
        let resolver = (!is_proxied).then_some(self.resolver);
        let client =
            self.take_idle(&uri).unwrap_or_else(|| HttpClient::single(self.tls.clone(), CONNECT_TIMEOUT, resolver));
        let response = client.request(request).await?;
        let mut idle = self.idle.lock();
        idle.push_front((uri, client));
        idle.truncate(self.idle_max);
        Ok(response)
    }

    fn take_idle(&self, uri: &Uri) -> Option<HttpClient> {
        let mut idle = self.idle.lock();
        let index = idle.iter().position(|(other, _)| other == uri)?;
        idle.remove(index).map(|(_, client)| client)
    }
}
