//! The HTTP/1.1 client for all outgoing requests: forwarding, alerts, bridges, webhooks and the command line.
//!
//! It keeps connections for reuse and follows no redirects, so a credential reaches only the host that it was meant for.
//! Callers set their own deadline for the answer and limit the size of its body.

use crate::tls::{ClientTlsFiles, TlsError, client_config};
use bytes::Bytes;
use http::Request;
use http_body_util::Full;
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::{Client, ResponseFuture};
use hyper_util::rt::TokioExecutor;
use rustls::{ClientConfig, RootCertStore};
use std::path::PathBuf;
use std::time::Duration;

pub use hyper_util::client::legacy::Error as HttpClientError;

/// Idle connections that are kept for each host.
const IDLE_MAX: usize = 4;

/// A pool of connections. Clones share it.
#[derive(Debug, Clone)]
pub struct HttpClient(Client<HttpsConnector<HttpConnector>, Full<Bytes>>);

impl HttpClient {
    /// Without `tls`, requests to `https://` URLs fail because no authority is trusted.
    pub fn new(tls: Option<ClientConfig>, connect_timeout: Duration) -> HttpClient {
        let connector = connector(HttpConnector::new(), tls, connect_timeout);
        HttpClient(Client::builder(TokioExecutor::new()).pool_max_idle_per_host(IDLE_MAX).build(connector))
    }

    /// Like [`HttpClient::new`], for many short requests at once: it keeps `idle_max` connections for each host, and sends
    /// the end of a body without waiting for an acknowledgement.
    pub fn parallel(tls: Option<ClientConfig>, connect_timeout: Duration, idle_max: usize) -> HttpClient {
        let mut http = HttpConnector::new();
        http.set_nodelay(true);
        let connector = connector(http, tls, connect_timeout);
        HttpClient(Client::builder(TokioExecutor::new()).pool_max_idle_per_host(idle_max).build(connector))
    }

    /// A client for one server. For an `https://` URL it trusts the authorities in `ca_file`, or else those of the system.
    ///
    /// # Errors
    /// When the URL needs authorities and they cannot be read.
    pub fn for_url(url: &str, ca_file: Option<PathBuf>, connect_timeout: Duration) -> Result<HttpClient, TlsError> {
        let files = url.starts_with("https://").then_some(ClientTlsFiles { ca: ca_file, identity: None });
        Ok(HttpClient::new(files.as_ref().map(client_config).transpose()?, connect_timeout))
    }

    /// Sends a request, and resolves when the head of the response has arrived.
    pub fn request(&self, request: Request<Full<Bytes>>) -> ResponseFuture {
        self.0.request(request)
    }
}

/// Adds TLS to a connector, for callers that resolve names themselves.
pub fn connector<R>(
    mut http: HttpConnector<R>,
    tls: Option<ClientConfig>,
    connect_timeout: Duration,
) -> HttpsConnector<HttpConnector<R>> {
    http.enforce_http(false);
    http.set_connect_timeout(Some(connect_timeout));
    let trusting_none = || ClientConfig::builder().with_root_certificates(RootCertStore::empty()).with_no_client_auth();
    let builder = HttpsConnectorBuilder::new().with_tls_config(tls.unwrap_or_else(trusting_none));
    builder.https_or_http().enable_http1().wrap_connector(http)
}
