//! The collector's addresses, which the web UI shows to users who set up a sender.

use api_types::endpoints::EndpointUrls;
use http::HeaderMap;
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
    /// The URLs to copy. Behind a reverse proxy, senders get its address: the listeners may be out of their reach, or lack its TLS.
    pub(crate) fn shown_to(&self, headers: &HeaderMap) -> EndpointUrls {
        let mut urls = self.shown(header(headers, "host"));
        if let Some(url) = proxy_url(headers) {
            urls.otlp_http.clone_from(&url);
            urls.web = url;
        }
        urls
    }

    /// The URLs of the listeners. One on all interfaces gets the host name by which the user reached it, from the
    /// request's `Host` header.
    fn shown(&self, authority: Option<&str>) -> EndpointUrls {
        let host = authority.and_then(plain_host);
        EndpointUrls {
            otlp_grpc: self.listener_url(host, self.otlp_grpc),
            otlp_http: self.listener_url(host, self.otlp_http),
            web: self.listener_url(host, self.web),
            queue: self.queue.map(|address| self.listener_url(host, address)),
            has_credentials: self.has_credentials,
        }
    }

    /// Formats a listener's URL, with the request's host in place of an unspecified address.
    fn listener_url(&self, host: Option<&str>, address: SocketAddr) -> String {
        let scheme = if self.has_tls { "https" } else { "http" };
        match host {
            Some(host) if address.ip().is_unspecified() => format!("{scheme}://{host}:{}", address.port()),
            Some(_) | None => format!("{scheme}://{address}"),
        }
    }
}

/// The first value of a header. Each of several proxies may append its own.
fn header<'h>(headers: &'h HeaderMap, name: &str) -> Option<&'h str> {
    headers.get(name)?.to_str().ok()?.split(',').next().map(str::trim)
}

/// The address at which a reverse proxy serves this port. The headers need no trust, since only their sender sees the result.
fn proxy_url(headers: &HeaderMap) -> Option<String> {
    let scheme = header(headers, "x-forwarded-proto").filter(|scheme| matches!(*scheme, "http" | "https"))?;
    let authority = header(headers, "x-forwarded-host").or_else(|| header(headers, "host"))?;
    let port = authority.strip_prefix(plain_host(authority)?)?;
    if !port.bytes().skip(1).all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let prefix = header(headers, "x-forwarded-prefix").unwrap_or_default().trim_end_matches('/');
    let is_plain =
        prefix.starts_with('/') && prefix.chars().all(|sign| sign.is_ascii_alphanumeric() || "/._-".contains(sign));
    Some(format!("{scheme}://{authority}{}", if is_plain { prefix } else { "" }))
}

/// The host of `host:port`, unless it contains a shell metacharacter: users paste these URLs into a shell.
fn plain_host(authority: &str) -> Option<&str> {
    let host = authority.rsplit_once(':').map_or(authority, |(host, _)| host);
    let is_plain = host.chars().all(|sign| sign.is_ascii_alphanumeric() || matches!(sign, '.' | '-'));
    (is_plain && !host.is_empty()).then_some(host)
}

#[cfg(test)]
mod tests;
