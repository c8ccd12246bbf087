//! Refuses requests that are unsafe regardless of their sender.
//!
//! A server on loopback is reachable from every web page its user opens. A page can send requests here (but not read
//! the responses), and it can rebind its own name to 127.0.0.1 (and then read them). `Origin` and `Sec-Fetch-Site` reveal
//! the first attack, `Host` the second. A page on another port of this machine is `same-site`, and as foreign as any
//! other. A rebound page has no token, certificate or cookie of ours to attach, so `Host` is only checked where
//! callers need none.

use std::net::IpAddr;

use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, header};

use crate::refusal::Refusal;

/// The names a server answers to, and the pages that may call it.
#[derive(Debug, Clone, Default)]
pub struct Guard {
    hosts: Vec<String>,
    origins: Vec<String>,
    routes_with_names: Vec<String>,
}

impl Guard {
    /// Allows these host names (without port) and origins (`https://grafana.example`) in addition to loopback.
    pub fn new(allowed_hosts: &[String], allowed_origins: &[String]) -> Guard {
        Guard {
            hosts: normalize_all(allowed_hosts),
            origins: normalize_all(allowed_origins),
            routes_with_names: Vec::new(),
        }
    }

    /// Allows `%2F` in the parameters of these routes, such as `/api/services/{service}/operations`, where it is part of a
    /// name. Their handlers must not use the name as a path.
    #[must_use]
    pub fn with_names_in(self, routes: impl IntoIterator<Item: Into<String>>) -> Guard {
        Guard { routes_with_names: routes.into_iter().map(Into::into).collect(), ..self }
    }

    /// Runs the checks that apply to every caller.
    ///
    /// # Errors
    /// The [`Refusal`] to answer with.
    pub fn check(&self, request: &Parts) -> Result<(), Refusal> {
        let path = request.uri.path();
        check_path(path, self.routes_with_names.iter().any(|route| has_names_of(route, path)))?;
        check_header_size(&request.headers)?;
        self.check_origin(request)
    }

    /// Checks the name the request was sent to; for listeners that require no credential.
    ///
    /// # Errors
    /// [`Refusal::Host`].
    pub fn check_host(&self, request: &Parts) -> Result<(), Refusal> {
        let authority = authority(request).ok_or(Refusal::Host)?;
        let host = authority_host(authority);
        if is_local_name(host) || self.hosts.iter().any(|allowed| allowed.eq_ignore_ascii_case(host)) {
            return Ok(());
        }
        Err(Refusal::Host)
    }

    /// The origin of the page that made the request, when it is one of those configured.
    pub fn listed_origin(&self, request: &Parts) -> Option<HeaderValue> {
        let value = request.headers.get(header::ORIGIN)?;
        let origin = value.to_str().ok()?;
        self.origins.iter().any(|allowed| allowed.eq_ignore_ascii_case(origin)).then(|| value.clone())
    }

    fn check_origin(&self, request: &Parts) -> Result<(), Refusal> {
        // CORS does not bind a WebSocket: the browser would add its own credentials, and let the page read the messages.
        if self.listed_origin(request).is_some() && !request.headers.contains_key(header::SEC_WEBSOCKET_KEY) {
            return Ok(());
        }
        if let Some(origin) = request.headers.get(header::ORIGIN) {
            let origin = origin.to_str().map_err(|_| Refusal::Origin)?;
            if !is_same_origin(origin, request) {
                return Err(Refusal::Origin);
            }
        }
        let fetched_from = request.headers.get("sec-fetch-site").map(http::HeaderValue::as_bytes);
        let is_foreign = matches!(fetched_from, Some(b"cross-site" | b"same-site"));
        if is_foreign && !is_followed_link(request) {
            return Err(Refusal::Origin);
        }
        Ok(())
    }
}

/// Converts hosts or origins to lower case, without trailing slashes.
fn normalize_all(texts: &[String]) -> Vec<String> {
    texts.iter().map(|text| text.trim_end_matches('/').to_ascii_lowercase()).collect()
}

/// A person who follows a link to our page comes from another site too, but reads the response in a tab of its own.
fn is_followed_link(request: &Parts) -> bool {
    request.method == Method::GET
        && has_header(request, "sec-fetch-mode", "navigate")
        && has_header(request, "sec-fetch-dest", "document")
}

/// Whether a header has exactly this value.
fn has_header(request: &Parts, name: &str, value: &str) -> bool {
    request.headers.get(name).is_some_and(|found| found.as_bytes() == value.as_bytes())
}

/// The `:authority` or `Host`; `None` when there is none, or two that differ.
pub fn authority(request: &Parts) -> Option<&str> {
    let mut hosts = request.headers.get_all(header::HOST).iter();
    let from_header = match hosts.next() {
        Some(host) => Some(host.to_str().ok()?),
        None => None,
    };
    if hosts.next().is_some() {
        return None;
    }
    match (request.uri.authority().map(http::uri::Authority::as_str), from_header) {
        (Some(authority), Some(host)) if !authority.eq_ignore_ascii_case(host) => None,
        (Some(authority), _) => Some(authority),
        (None, host) => host,
    }
}

/// The host of `host:port`, without the brackets of IPv6.
fn authority_host(authority: &str) -> &str {
    let without_user = authority.rsplit_once('@').map_or(authority, |(_, host)| host);
    if let Some(rest) = without_user.strip_prefix('[') {
        return rest.split_once(']').map_or("", |(host, _)| host);
    }
    let host = without_user.split_once(':').map_or(without_user, |(host, _)| host);
    host.strip_suffix('.').unwrap_or(host)
}

/// Names that no foreign name server can answer for: loopback and literal IP addresses.
fn is_local_name(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost") || host.parse::<IpAddr>().is_ok()
}

/// Tells whether an origin has the host and port that the request was sent to.
pub fn is_same_origin(origin: &str, request: &Parts) -> bool {
    let Some((scheme, origin_authority)) = origin.split_once("://") else { return false };
    let Some(authority) = authority(request) else { return false };
    let default_port = match scheme {
        "http" => ":80",
        "https" => ":443",
        _ => return false,
    };
    normalize_authority(default_port, origin_authority) == normalize_authority(default_port, authority)
}

/// Converts an authority to lower case, without the scheme's default port.
fn normalize_authority(default_port: &str, text: &str) -> String {
    text.strip_suffix(default_port).unwrap_or(text).to_ascii_lowercase()
}

/// True when the path is of this route, and no name in it would have a dot segment if a proxy decoded its slashes.
fn has_names_of(route: &str, path: &str) -> bool {
    let mut segments = path.split('/');
    route.split('/').all(|wanted| segments.next().is_some_and(|segment| matches_segment(wanted, segment)))
        && segments.next().is_none()
}

/// Compares a path segment with a route's literal or placeholder.
fn matches_segment(wanted: &str, segment: &str) -> bool {
    if wanted.starts_with('{') { is_safe_name(segment) } else { wanted == segment }
}

/// Whether a segment is free of `.` and `..`, also between encoded slashes.
fn is_safe_name(name: &str) -> bool {
    name.split("%2F").flat_map(|part| part.split("%2f")).all(|part| part != "." && part != "..")
}

/// Paths that routers, proxies and files read differently are refused, not repaired.
fn check_path(path: &str, allows_encoded_slash: bool) -> Result<(), Refusal> {
    let bytes = path.as_bytes();
    if bytes.first() != Some(&b'/') || path.contains("//") || bytes.iter().any(|byte| matches!(byte, b'\\' | 0)) {
        return Err(Refusal::Path);
    }
    if path.split('/').any(|segment| segment == "." || segment == "..") {
        return Err(Refusal::Path);
    }
    let has_hidden_sign = bytes.windows(3).any(|three| {
        let [b'%', high, low] = three else { return false };
        match (high, low.to_ascii_lowercase()) {
            (b'2', b'f') => !allows_encoded_slash,
            (b'2', b'e') | (b'5', b'c') | (b'0', b'0') => true,
            _ => false,
        }
    });
    if has_hidden_sign { Err(Refusal::Path) } else { Ok(()) }
}

fn check_header_size(headers: &HeaderMap) -> Result<(), Refusal> {
    // 32 bytes of overhead per line, as HTTP/2 counts them.
    let bytes: usize = headers.iter().map(|(name, value)| name.as_str().len() + value.len() + 32).sum();
    let limit = usize::try_from(crate::limits::HEADER_BYTES_MAX).unwrap_or(usize::MAX);
    if bytes > limit { Err(Refusal::HeaderTooLarge) } else { Ok(()) }
}

#[cfg(test)]
mod tests;
