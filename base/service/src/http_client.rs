//! The HTTP/1.1 client for all outgoing requests: `reqwest`, with our TLS settings and the proxy of the environment.
//!
//! Always true:
//! - redirects are not followed, so a credential reaches only the host that it was meant for;
//! - an error shows no URL, because the URLs of chats and proxies contain secrets.
//!
//! Callers retry, set their own timeout for the response, and limit the size of its body.

mod proxy;
mod route;

use crate::tls::{ClientTlsFiles, TlsError, client_config};
use bytes::Bytes;
use http::{Request, Response, Uri};
use http_body_util::Full;
use proxy::PROXIES;
use reqwest::{Client, ClientBuilder};
use rustls::{ClientConfig, RootCertStore};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

pub use reqwest::{Body as Incoming, Url, dns};
pub use route::{ConfiguredProxy, NamedServer, ProxyChoice};

/// Idle connections that are kept for each host.
const IDLE_MAX: usize = 4;
/// The client of [`HttpClient::single`] closes its idle connection after this time.
const SINGLE_IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// A pool of connections. Clones share it.
#[derive(Debug, Clone)]
pub struct HttpClient {
    client: Client,
    proxy: ProxyChoice,
    server: Option<Arc<NamedServer>>,
}

/// Why a request got no response.
#[derive(Debug, thiserror::Error)]
pub enum HttpClientError {
    /// `reqwest` would normalise the path, and so request another resource.
    #[error("the path of a URL may not contain a backslash or the segments `.` and `..`")]
    AmbiguousPath,
    /// The named variable applies to the request, and its value is invalid.
    #[error("{0} must have the form http://[USER:PASSWORD@]HOST:PORT, with a percent-encoded user and password")]
    InvalidProxy(&'static str),
    /// A request through the proxy of the named variable failed.
    #[error("cannot send the request through the proxy in {0}")]
    Proxied(&'static str, #[source] reqwest::Error),
    /// Any other request failed.
    #[error(transparent)]
    Direct(reqwest::Error),
}

impl HttpClientError {
    /// Tells whether connecting failed, so that the server has seen nothing of the request.
    pub fn is_connect(&self) -> bool {
        match self {
            HttpClientError::AmbiguousPath => false,
            HttpClientError::InvalidProxy(_) => true,
            HttpClientError::Proxied(_, error) | HttpClientError::Direct(error) => error.is_connect(),
        }
    }
}

impl HttpClient {
    /// Without `tls`, requests to `https://` URLs fail because no authority is trusted.
    pub fn new(tls: Option<ClientConfig>, connect_timeout: Duration) -> HttpClient {
        HttpClient::parallel(tls, connect_timeout, IDLE_MAX)
    }

    /// Like [`HttpClient::new`], for many requests at once: it keeps `idle_max` connections for each host.
    pub fn parallel(tls: Option<ClientConfig>, connect_timeout: Duration, idle_max: usize) -> HttpClient {
        HttpClient::build(Client::builder().pool_max_idle_per_host(idle_max), tls, connect_timeout)
    }

    /// Like [`HttpClient::parallel`], but never through a proxy: for other replicas of this process.
    pub fn direct(tls: ClientConfig, connect_timeout: Duration, idle_max: usize) -> HttpClient {
        let builder = configured(Client::builder().pool_max_idle_per_host(idle_max), Some(tls), connect_timeout);
        HttpClient::with_proxy(builder, ProxyChoice::Direct)
    }

    /// A client that keeps one connection for each host, with the proxy and the TLS name that the operator has chosen.
    ///
    /// Through a proxy, the handshake names the host instead. Which name the certificate must have is up to `tls`.
    pub fn routed(
        tls: Option<ClientConfig>,
        connect_timeout: Duration,
        proxy: ProxyChoice,
        server: Option<NamedServer>,
    ) -> HttpClient {
        let mut builder = configured(Client::builder().pool_max_idle_per_host(1), tls, connect_timeout);
        if let Some(server) = &server {
            builder = builder.dns_resolver(server.clone());
        }
        HttpClient { server: server.map(Arc::new), ..HttpClient::with_proxy(builder, proxy) }
    }

    /// Like [`HttpClient::new`], for one request at a time.
    ///
    /// `resolver` replaces the system's. It never sees an IP address, and sees only the proxy's name if a URL [`is_proxied`].
    pub fn single(
        tls: Option<ClientConfig>,
        connect_timeout: Duration,
        resolver: Option<impl dns::Resolve + 'static>,
    ) -> HttpClient {
        let mut builder = Client::builder().pool_max_idle_per_host(1).pool_idle_timeout(SINGLE_IDLE_TIMEOUT);
        if let Some(resolver) = resolver {
            builder = builder.dns_resolver(resolver);
        }
        HttpClient::build(builder, tls, connect_timeout)
    }

    /// A client for one server. For an `https://` URL it trusts the authorities in `ca_file`, or else those of the system.
    ///
    /// # Errors
    /// When the URL needs authorities and they cannot be read.
    pub fn for_url(url: &str, ca_file: Option<PathBuf>, connect_timeout: Duration) -> Result<HttpClient, TlsError> {
        let files = url.starts_with("https://").then_some(ClientTlsFiles { ca: ca_file, identity: None });
        Ok(HttpClient::new(files.as_ref().map(client_config).transpose()?, connect_timeout))
    }

    /// Sends a request, and returns when the head of the response has arrived.
    pub async fn request(&self, request: Request<Full<Bytes>>) -> Result<Response<Incoming>, HttpClientError> {
        check_path(request.uri())?;
        let request = reqwest::Request::try_from(request.map(reqwest::Body::wrap));
        let mut request = request.map_err(|error| HttpClientError::Direct(error.without_url()))?;
        // Credentials in a URL are not used, and a proxy would log them.
        let url = request.url_mut();
        url.set_password(None).and(url.set_username("")).unwrap_or_default();
        let proxy = self.proxy.for_url(url);
        if let (None, Some(server)) = (proxy, &self.server) {
            server.rename(&mut request);
        }
        if let Some(invalid) = proxy.filter(|proxy| proxy.url.is_none()) {
            return Err(HttpClientError::InvalidProxy(invalid.variable));
        }
        self.client.execute(request).await.map(Response::from).map_err(|error| match proxy {
            Some(proxy) => HttpClientError::Proxied(proxy.variable, error.without_url()),
            None => HttpClientError::Direct(error.without_url()),
        })
    }

    fn build(builder: ClientBuilder, tls: Option<ClientConfig>, connect_timeout: Duration) -> HttpClient {
        let proxy = if PROXIES.is_empty() { ProxyChoice::Direct } else { ProxyChoice::Environment };
        HttpClient::with_proxy(configured(builder, tls, connect_timeout), proxy)
    }

    fn with_proxy(mut builder: ClientBuilder, proxy: ProxyChoice) -> HttpClient {
        if proxy != ProxyChoice::Direct {
            let proxy = proxy.clone();
            builder = builder.proxy(reqwest::Proxy::custom(move |url| proxy.for_url(url)?.url.clone()));
        }
        HttpClient { client: builder.build().expect("reqwest uses the same version of rustls"), proxy, server: None }
    }
}

fn configured(builder: ClientBuilder, tls: Option<ClientConfig>, connect_timeout: Duration) -> ClientBuilder {
    builder
        .tls_backend_preconfigured(tls.unwrap_or_else(tls_without_roots))
        .connect_timeout(connect_timeout)
        .redirect(reqwest::redirect::Policy::none())
        .retry(reqwest::retry::never())
        .no_proxy()
}

/// Builds a TLS config that trusts no server.
fn tls_without_roots() -> ClientConfig {
    crate::tls::client_builder().with_root_certificates(RootCertStore::empty()).with_no_client_auth()
}

/// Tells whether requests to a URL go through a proxy.
pub fn is_proxied(uri: &Uri) -> bool {
    !PROXIES.is_empty() && normalised(uri).is_some_and(|url| PROXIES.for_url(&url).is_some())
}

/// Parses a URL as the client does. For example, the host `0x7f.1` becomes `127.0.0.1`.
pub fn normalised(uri: &Uri) -> Option<Url> {
    Url::parse(&uri.to_string()).ok()
}

/// Refuses a path such as `/topics/orders/subscriptions/..`, which the client cannot send as it is written.
pub fn check_path(uri: &Uri) -> Result<(), HttpClientError> {
    let path = uri.path().to_ascii_lowercase().replace("%2e", ".");
    if path.contains('\\') || path.split('/').any(|segment| matches!(segment, "." | "..")) {
        return Err(HttpClientError::AmbiguousPath);
    }
    Ok(())
}

#[cfg(test)]
mod tests;
