//! The access rule of each path, and the response to a request that is denied.
//!
//! Always true: a path that no table names is closed. An authenticated caller gets 404 for it; any other caller gets
//! the reason why authentication failed.

use crate::openapi::OPERATIONS;
use basics::ErrorClass;
use http::header::{CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use http::request::Parts;
use http::{HeaderValue, Method, Response, StatusCode};
use receivers::Receiver;
use serde_json::json;
use service::openapi::required_access;
use service::{Access, Refusal, ResponseBody, Scope, full};
use wording::Wording;

/// The gRPC health check that load balancers and sidecars call.
const GRPC_HEALTH: &str = "/grpc.health.v1.Health/Check";

/// Says where OTLP goes, in a message that exporters print. These are the default ports; the web UI shows the configured
/// ones.
const OTLP_IS_ELSEWHERE: &str = "this port accepts OTLP only over HTTP, at /v1/logs, /v1/traces and /v1/metrics, so a proxy \
    must remove its own path; the ports for OTLP alone are 4317 (gRPC) and 4318 (HTTP)";

/// Access rules of the OTLP listeners, which only accept telemetry.
pub(crate) fn otlp(_method: &Method, path: &str) -> Access {
    // The receiver answers every other path in its protocol's format, naming the path to use instead.
    if path == GRPC_HEALTH { Access::Open } else { Access::Needs(Scope::Ingest) }
}

/// Access rules of the web listener, which serves the web UI and the API.
pub(crate) fn web(method: &Method, path: &str) -> Access {
    match path {
        // These show no stored data, and health probes carry no token.
        "/" | "/ui" | "/graph" | "/healthz" | "/readyz" => Access::Open,
        _ if path.starts_with("/ui/") => Access::Open,
        _ if receivers::is_sending_path(path) => Access::Needs(Scope::Ingest),
        // The metrics name all tenants.
        "/metrics" => Access::Needs(Scope::Admin),
        _ => required_access(&OPERATIONS, method, path).unwrap_or(Access::Denied),
    }
}

/// The routes with the name of a service, a label or a tag in their path. Such a name may contain `/`.
pub(crate) fn routes_with_names() -> impl Iterator<Item = &'static str> {
    let paths = OPERATIONS.iter().map(service::openapi::Operation::path);
    paths.filter(|path| {
        path.contains("/tag/{tag}/") || path.contains("/services/{service}/") || path.contains("/label/{name}/")
    })
}

/// Refuses a request. Telemetry sent here by mistake is recorded, because operators look for its sender among the
/// refused requests.
pub(crate) fn refuse_and_note(receiver: &Receiver, refusal: &Refusal, request: &Parts) -> Response<ResponseBody> {
    let path = request.uri.path();
    // A mark is refused like any other request to the API.
    if receivers::is_sending_path(path) && (is_otlp(request) || !path.starts_with("/api/v1/")) {
        return receiver.refuse(refusal, request);
    }
    if matches!(refusal, Refusal::Closed) && request.method == Method::POST && is_otlp(request) {
        receiver.note_wrong_port(request, OTLP_IS_ELSEWHERE);
    } else if matches!(refusal, Refusal::Closed) && request.method != Method::GET && path.ends_with("/_bulk") {
        receiver.note_wrong_port(request, advice_for(path));
    }
    refuse_on_web(refusal, request)
}

/// What a caller of a path that does not exist has probably got wrong.
fn advice_for(path: &str) -> &'static str {
    if path.ends_with("/loki/api/v1/push") {
        "Loki's clients push to /loki/api/v1/push; some append that path to their URL themselves"
    } else if path.ends_with("/_bulk") || path.starts_with("/_c") {
        "on this port, the URL of an Elasticsearch client must end in /elasticsearch"
    } else if path.starts_with("/loki/loki/") {
        "the URL of a Loki data source must not end in /loki"
    } else if ["/api/echo", "/api/search", "/api/v2/", "/api/status/buildinfo"]
        .iter()
        .any(|prefix| path.starts_with(prefix))
    {
        "the URL of a Tempo data source must end in /tempo"
    } else if ["/v1/log", "/v1/trace", "/v1/span", "/v1/metric"].iter().any(|prefix| path.starts_with(prefix)) {
        "OTLP's paths are /v1/logs, /v1/traces and /v1/metrics, on port 4318 by default"
    } else if path.starts_with("/v1/") {
        "this is a collector; the cache-proxy has its own port, 7071 by default"
    } else if path.starts_with("/api/v1/queue/") {
        "this is a collector; the queue-bridge has its own port, 7072 by default"
    } else {
        "/api/v1/openapi.json lists all paths"
    }
}

/// Answers a refusal in the form of the API's errors.
pub(crate) fn refuse_on_web(refusal: &Refusal, request: &Parts) -> Response<ResponseBody> {
    let (status, class, message) = match refusal {
        Refusal::Closed if is_otlp(request) => return otlp_is_elsewhere(request),
        Refusal::Closed => {
            let message = format!("unknown path; {}", advice_for(request.uri.path()));
            (StatusCode::NOT_FOUND, ErrorClass::NotFound, message.into())
        }
        Refusal::Path
        | Refusal::Host
        | Refusal::Origin
        | Refusal::HeaderTooLarge
        | Refusal::NoCredential
        | Refusal::UnknownCredential
        | Refusal::SessionEnded(_)
        | Refusal::ProviderUnreachable
        | Refusal::UnmappedCertificate
        | Refusal::Scope(_)
        | Refusal::Tenant
        | Refusal::Internal => (refusal.status(), refusal.class(), refusal.wording()),
    };
    let mut response = error_page(status, class, message);
    if status == StatusCode::UNAUTHORIZED {
        response.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    if class.is_retryable() {
        response.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
    }
    response
}

pub(crate) fn error_page(status: StatusCode, class: ErrorClass, message: impl Into<Wording>) -> Response<ResponseBody> {
    let body = json!(service::ApiError::new(class, message).into_body());
    let mut response = Response::new(full(body.to_string()));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

/// True for a request from an OTLP exporter, whatever path precedes its own.
fn is_otlp(request: &Parts) -> bool {
    let path = request.uri.path();
    is_grpc(request)
        || ["/v1/logs", "/v1/traces", "/v1/metrics", "/v1development/profiles"].iter().any(|end| path.ends_with(end))
}

fn is_grpc(request: &Parts) -> bool {
    let value = request.headers.get(CONTENT_TYPE).map(HeaderValue::as_bytes);
    value.is_some_and(|value| value.starts_with(b"application/grpc"))
}

/// Tells the sender which ports take OTLP, in the format of its protocol.
fn otlp_is_elsewhere(request: &Parts) -> Response<ResponseBody> {
    const UNIMPLEMENTED: &str = "12";
    if !is_grpc(request) {
        return error_page(StatusCode::NOT_FOUND, ErrorClass::NotFound, OTLP_IS_ELSEWHERE);
    }
    let mut response = Response::new(full(String::new()));
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    headers.insert("grpc-status", HeaderValue::from_static(UNIMPLEMENTED));
    headers.insert("grpc-message", HeaderValue::from_static(OTLP_IS_ELSEWHERE));
    response
}

#[cfg(test)]
mod tests;
