//! Liveness (`/healthz`) and readiness (`/readyz`) of the process, with the reasons.

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

use http::{HeaderValue, Response, StatusCode, header};

use crate::limits::HEALTH_REASONS_MAX;
use crate::metrics::Registry;
use crate::refusal::full;
use crate::response_body::ResponseBody;

/// Why the process is not ready, by component. Clones share the reasons.
#[derive(Debug, Clone, Default)]
pub struct Health {
    waiting: Arc<Mutex<BTreeMap<&'static str, String>>>,
}

/// The body of a response to `/readyz`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ReadinessBody {
    /// Problems that do not stop requests, by component.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub degraded: BTreeMap<String, String>,
    /// The progress of a collector's replay.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replay: Option<ReplayStatus>,
    /// `ready`, `degraded` or `waiting`.
    pub status: String,
    /// Why requests are refused, by component.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub waiting_for: BTreeMap<String, String>,
}

/// The progress of replaying a write-ahead log.
#[derive(Debug, Serialize, Deserialize)]
pub struct ReplayStatus {
    /// Entries to replay in total.
    pub entries: u64,
    /// Whether the replay is still running.
    pub is_replaying: bool,
    /// Entries replayed so far.
    pub replayed_entries: u64,
}

impl Health {
    /// Starts out ready.
    pub fn new() -> Health {
        Health::default()
    }

    /// Notes that `part` is not ready.
    pub fn wait_for(&self, part: &'static str, reason: impl Into<String>) {
        let mut waiting = self.waiting.lock();
        if waiting.len() < HEALTH_REASONS_MAX || waiting.contains_key(part) {
            waiting.insert(part, reason.into());
        }
    }

    /// Notes that `part` is ready.
    pub fn ready(&self, part: &'static str) {
        self.waiting.lock().remove(part);
    }

    /// Tells whether every part is ready.
    pub fn is_ready(&self) -> bool {
        self.waiting.lock().is_empty()
    }

    /// The parts that are not ready, with their reasons.
    pub fn reasons(&self) -> Vec<(&'static str, String)> {
        self.waiting.lock().iter().map(|(part, reason)| (*part, reason.clone())).collect()
    }

    /// The response to `/healthz` and `/readyz`; `None` for other paths.
    pub fn respond(&self, path: &str) -> Option<Response<ResponseBody>> {
        match path {
            "/healthz" => Some(json(StatusCode::OK, &serde_json::json!({ "status": "alive" }))),
            "/readyz" => Some(self.readiness()),
            _ => None,
        }
    }

    fn readiness(&self) -> Response<ResponseBody> {
        let reasons = self.reasons();
        if reasons.is_empty() {
            let body = ReadinessBody { status: "ready".to_owned(), ..ReadinessBody::default() };
            return json(StatusCode::OK, &body);
        }
        let waiting_for = reasons.into_iter().map(|(part, reason)| (part.to_owned(), reason)).collect();
        let body = ReadinessBody { status: "waiting".to_owned(), waiting_for, ..ReadinessBody::default() };
        let mut response = json(StatusCode::SERVICE_UNAVAILABLE, &body);
        response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
        response
    }
}

/// The status pages of every service: `/healthz`, `/readyz`, `/metrics`; `None` for other paths.
pub fn status_page(health: &Health, registry: &Registry, path: &str) -> Option<Response<ResponseBody>> {
    if path == "/metrics" { Some(registry.respond()) } else { health.respond(path) }
}

fn json(status: StatusCode, body: &impl Serialize) -> Response<ResponseBody> {
    let mut response = Response::new(full(serde_json::json!(body).to_string()));
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

#[cfg(test)]
mod tests;
