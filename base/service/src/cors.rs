//! The CORS headers that a browser needs before it lets a page of a listed origin call us and read the response.
//!
//! Always true:
//! - only origins in `security.allowed_origins` get these headers, and they name that origin, never `*`;
//! - no page may send the browser's credentials (cookies, client certificates): a calling page sends its own token, or
//!   the listener requires none.
//!
//! Start at [`preflight`] and at [`allow`].

use http::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN,
    ACCESS_CONTROL_EXPOSE_HEADERS, ACCESS_CONTROL_MAX_AGE, ACCESS_CONTROL_REQUEST_METHOD, ORIGIN, VARY,
};
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, Method, Response, StatusCode};

use crate::refusal::full;
use crate::response_body::ResponseBody;

const METHODS: HeaderValue = HeaderValue::from_static("GET, POST");
/// Headers that OTLP senders and API callers set; a browser sends a preflight request for any of them.
const HEADERS: HeaderValue =
    HeaderValue::from_static("authorization, content-type, content-encoding, x-scope-orgid, traceparent, tracestate");
/// Response headers that a page may read.
const EXPOSED: HeaderValue = HeaderValue::from_static("retry-after, www-authenticate");
/// Seconds a browser may remember a permission; short, because the list may change with the next start.
const MAX_AGE_SECONDS: HeaderValue = HeaderValue::from_static("600");
const REQUEST_PRIVATE_NETWORK: HeaderName = HeaderName::from_static("access-control-request-private-network");
const ALLOW_PRIVATE_NETWORK: HeaderName = HeaderName::from_static("access-control-allow-private-network");

/// Answers a browser's preflight request; `None` for every other request.
///
/// A preflight carries no credential, so it is answered before authentication. The actual request is then checked like
/// any other.
pub(crate) fn preflight(request: &Parts) -> Option<Response<ResponseBody>> {
    let is_preflight = request.method == Method::OPTIONS && request.headers.contains_key(ACCESS_CONTROL_REQUEST_METHOD);
    if !is_preflight {
        return None;
    }
    let mut response = Response::new(full(""));
    *response.status_mut() = StatusCode::NO_CONTENT;
    let headers = response.headers_mut();
    headers.insert(ACCESS_CONTROL_ALLOW_METHODS, METHODS);
    headers.insert(ACCESS_CONTROL_ALLOW_HEADERS, HEADERS);
    headers.insert(ACCESS_CONTROL_MAX_AGE, MAX_AGE_SECONDS);
    if request.headers.get(REQUEST_PRIVATE_NETWORK).is_some_and(|value| value.as_bytes() == b"true") {
        headers.insert(ALLOW_PRIVATE_NETWORK, HeaderValue::from_static("true"));
    }
    Some(response)
}

/// Lets a page of this listed origin read the response, whatever its status.
pub(crate) fn allow(headers: &mut HeaderMap, origin: &HeaderValue) {
    headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
    headers.insert(ACCESS_CONTROL_EXPOSE_HEADERS, EXPOSED);
    headers.append(VARY, HeaderValue::from(ORIGIN));
}
