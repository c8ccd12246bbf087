//! Chooses the proxy for a URL from `HTTPS_PROXY`, `HTTP_PROXY`, `ALL_PROXY` and `NO_PROXY`.
//!
//! `reqwest` can read these variables itself. But it would send loopback requests to the proxy, connect directly when a value is
//! invalid, and not report its choice, which the check of webhook addresses needs.

use hyper_util::client::proxy::matcher::Matcher;
use reqwest::Url;
use std::sync::LazyLock;

/// This machine, and the endpoints where clouds serve its credentials. A proxy would reach its own instead.
const ALWAYS_DIRECT: &str = "localhost,127.0.0.0/8,::1,::ffff:127.0.0.0/104,0.0.0.0,::,169.254.0.0/16,fd00:ec2::/32";

/// The proxies of this process.
pub(super) static PROXIES: LazyLock<Proxies> = LazyLock::new(|| Proxies::read(&|name| std::env::var(name).ok()));

pub(super) struct Proxies {
    http: Option<Proxy>,
    https: Option<Proxy>,
    /// Intercepts every host that is not reached directly. Its own proxy address is a placeholder.
    hosts: Matcher,
}

pub(super) struct Proxy {
    pub(super) variable: &'static str,
    /// Includes the credentials. `None` if the variable's value is invalid.
    pub(super) url: Option<Url>,
}

impl Proxies {
    fn read(value_of: &dyn Fn(&str) -> Option<String>) -> Proxies {
        let direct = ["NO_PROXY", "no_proxy"].map(|name| value_of(name).unwrap_or_default()).join(",");
        Proxies {
            http: find_proxy(value_of, ["HTTP_PROXY", "http_proxy"]),
            https: find_proxy(value_of, ["HTTPS_PROXY", "https_proxy"]),
            hosts: all_hosts_except(format!("{ALWAYS_DIRECT},{direct}")),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.http.is_none() && self.https.is_none()
    }

    /// Returns `None` for a direct connection. Only the scheme and the host count.
    pub(super) fn for_url(&self, url: &Url) -> Option<&Proxy> {
        let proxy = if url.scheme() == "https" { self.https.as_ref() } else { self.http.as_ref() }?;
        self.hosts.intercept(&url.origin().ascii_serialization().parse().ok()?).map(|_| proxy)
    }
}

/// Builds a matcher that intercepts every host but those of a list in the syntax of `NO_PROXY`.
pub(super) fn all_hosts_except(direct: String) -> Matcher {
    Matcher::builder().all("proxy.invalid").no(direct).build_lossy()
}

/// Reads the first variable that is set, falling back to `ALL_PROXY`.
fn find_proxy(lookup: &dyn Fn(&str) -> Option<String>, variables: [&'static str; 2]) -> Option<Proxy> {
    variables.into_iter().chain(["ALL_PROXY", "all_proxy"]).find_map(|variable| {
        let value = lookup(variable).filter(|value| !value.trim().is_empty())?;
        Some(Proxy { variable, url: parse(value.trim()) })
    })
}

fn parse(value: &str) -> Option<Url> {
    let scheme = if value.contains("://") { "" } else { "http://" };
    let url = Url::parse(&format!("{scheme}{value}")).ok()?;
    // Anything after the port is probably the rest of a password that was not encoded.
    let ends_at_port = url.path() == "/" && url.query().is_none() && url.fragment().is_none();
    // `reqwest` ignores a proxy that is not also a valid `Uri`.
    (url.scheme() == "http" && ends_at_port && url.as_str().parse::<http::Uri>().is_ok()).then_some(url)
}

#[cfg(test)]
mod tests;
