//! Serves the web UI, whose built files are embedded in the binary.
//!
//! The web UI itself is written in TypeScript (`web`, with its own README). This crate only serves files and knows
//! nothing about stored data; the web UI uses the API like any other client.
//!
//! Always true:
//! - a path below `/ui/` that names no file returns the web UI itself, so that every URL in it can be opened and shared;
//! - all addresses in responses are relative, so a reverse proxy may serve the web UI below any path;
//! - browsers revalidate each file and get 304 while it is unchanged, so a new version never mixes with an old one;
//! - no HTML file holds an inline script, since the content security policy set by `service` forbids it.
//!
//! Start at [`respond`].

mod endpoints;
mod files;

pub use endpoints::Endpoints;

use files::File;
use http::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, ETAG, IF_NONE_MATCH, LOCATION, VARY,
};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, Response, StatusCode};
use service::{ResponseBody, full};

/// The path of the web UI.
const BASE: &str = "/ui/";
/// The same, as a relative address in a response to `/`, `/ui` or `/graph`.
const FROM_ROOT: &str = "ui/";

/// The body of the redirect from `/`, for users without a browser.
const ELSEWHERE: &str = "The web UI is at /ui/ and the API at /api/v1/openapi.json.\n";

/// Answers a request for the web UI or one of its files; `None` when it is about something else.
pub fn respond(request: &Parts, endpoints: Endpoints) -> Option<Response<ResponseBody>> {
    let path = request.uri.path();
    if path == "/" || path == "/ui" {
        return Some(lead_to_page());
    }
    if path == "/graph" {
        return Some(lead_to_chart(request.uri.query().unwrap_or_default()));
    }
    let name = path.strip_prefix(BASE)?;
    if !matches!(request.method, Method::GET | Method::HEAD) {
        return Some(plain(StatusCode::METHOD_NOT_ALLOWED, "method not allowed; use GET\n"));
    }
    if name == "endpoints.json" {
        return Some(json(&serde_json::json!(endpoints.shown_to(&request.headers))));
    }
    Some(match files::find(name) {
        Some(file) => send(file, &request.headers),
        // `/ui/service/cart.shop` is a route of the web UI; `/ui/old.js` is a file of an older version.
        None if name.contains('.') && !has_subject(name) => {
            plain(StatusCode::NOT_FOUND, "file not found; reload the page\n")
        }
        None => files::page(name.matches('/').count()).map_or_else(
            || plain(StatusCode::NOT_FOUND, "this page does not exist, or the binary was built without the web UI\n"),
            |page| send(page, &request.headers),
        ),
    })
}

/// Whether a path is that of a page about something, whose name may hold dots.
fn has_subject(path: &str) -> bool {
    path.split_once('/').is_some_and(|(page, _)| !page.contains('.'))
}

/// `/graph?g0.expr=…` is the page of Prometheus, to which `graphLink` and `tableLink` in rules lead.
fn lead_to_chart(parameters: &str) -> Response<ResponseBody> {
    let query = parameters.split('&').find_map(|parameter| parameter.strip_prefix("g0.expr=")).unwrap_or_default();
    let mut response = lead_to_page();
    if let Ok(chart) = format!("{FROM_ROOT}metrics?q={query}").parse() {
        response.headers_mut().insert(LOCATION, chart);
    }
    response
}

fn lead_to_page() -> Response<ResponseBody> {
    let mut response = plain(StatusCode::TEMPORARY_REDIRECT, ELSEWHERE);
    response.headers_mut().insert(LOCATION, HeaderValue::from_static(FROM_ROOT));
    response
}

fn send(file: &'static File, request: &HeaderMap) -> Response<ResponseBody> {
    let is_known = request.get(IF_NONE_MATCH).is_some_and(|known| known.as_bytes() == file.tag().as_bytes());
    let takes_gzip = request.get(ACCEPT_ENCODING).and_then(|accepted| accepted.to_str().ok()).is_some_and(accepts_gzip);
    let mut response = Response::new(match (is_known, takes_gzip) {
        (true, _) => full(Vec::new()),
        (false, true) => full(file.packed()),
        (false, false) => full(file.bytes.clone()),
    });
    if is_known {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
    }
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(file.content_type()));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    headers.insert(VARY, HeaderValue::from_static("accept-encoding"));
    headers.insert(ETAG, file.tag().clone());
    if takes_gzip && !is_known {
        headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    }
    response
}

/// True for `gzip, br` and the like; `gzip;q=0` refuses it.
fn accepts_gzip(accepted: &str) -> bool {
    accepted.split(',').any(|coding| {
        let (name, weight) = coding.split_once(';').unwrap_or((coding, ""));
        name.trim().eq_ignore_ascii_case("gzip") && !matches!(weight.trim(), "q=0" | "q=0.0" | "q=0.00" | "q=0.000")
    })
}

fn json(value: &serde_json::Value) -> Response<ResponseBody> {
    let mut response = Response::new(full(value.to_string()));
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

fn plain(status: StatusCode, text: &'static str) -> Response<ResponseBody> {
    let mut response = Response::new(full(text));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
    response
}

#[cfg(test)]
mod tests;
