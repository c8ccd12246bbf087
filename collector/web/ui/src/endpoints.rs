//! The collector's addresses, which the web UI shows to users who set up a sender.

use api_types::endpoints::EndpointUrls;
use std::net::SocketAddr;

/// Where the collector listens; ports are known once they are bound.
#[derive(Debug, Clone, Copy)]
pub struct Endpoints {
    /// OTLP where senders expect gRPC.
    pub otlp_grpc: SocketAddr,
    /// OTLP where senders expect HTTP.
    pub otlp_http: SocketAddr,
    /// The API and the web UI.
    pub web: SocketAddr,
    /// The API of the queue-bridge in this process, unless the web UI shows remote ones.
    pub queue: Option<SocketAddr>,
    /// Whether all of them speak TLS.
    pub has_tls: bool,
    /// Whether callers need a token or a certificate.
    pub has_credentials: bool,
}

impl Endpoints {
    /// The URLs to copy. A listener on all interfaces gets the host name by which the user reached it, from the
    /// request's `Host` header.
    pub(crate) fn shown(&self, authority: Option<&str>) -> EndpointUrls {
        let host = authority.and_then(plain_host);
        let url = |address: SocketAddr| {
            let scheme = if self.has_tls { "https" } else { "http" };
            match host {
                Some(host) if address.ip().is_unspecified() => format!("{scheme}://{host}:{}", address.port()),
                Some(_) | None => format!("{scheme}://{address}"),
            }
        };
        EndpointUrls {
            otlp_grpc: url(self.otlp_grpc),
            otlp_http: url(self.otlp_http),
            web: url(self.web),
            queue: self.queue.map(url),
            has_credentials: self.has_credentials,
        }
    }
}

/// The host of `host:port`, unless it contains a shell metacharacter: users paste these URLs into a shell.
fn plain_host(authority: &str) -> Option<&str> {
    let host = authority.rsplit_once(':').map_or(authority, |(host, _)| host);
    let is_plain = host.chars().all(|sign| sign.is_ascii_alphanumeric() || matches!(sign, '.' | '-'));
    (is_plain && !host.is_empty()).then_some(host)
}

#[cfg(test)]
mod tests;
