//! Lets equal queries share one response for a short time, so that many tabs of a dashboard cost as much as one.
//!
//! A request opts in with the header `X-Outrigger-Max-Age`, the age in seconds of the oldest result that it accepts.
//!
//! Always true:
//! - a response is shared only among callers with the same tenant, scopes, environment and accepted formats;
//! - of equal requests one runs at a time, and the others wait for its response;
//! - errors are never shared, and a result's age counts from when its query began;
//! - results are charged to the memory budget.
//!
//! Start at [`SharedResults::respond`].

use crate::limits::{RESULT_AGE_MAX, RESULT_BYTES_MAX, RESULT_WAIT_MAX, RESULTS_MAX, RESULTS_SHARE_OF_BUDGET};
use api_core::access::Access;
use api_core::keyed_locks::KeyedLocks;
use axum::body::Body;
use axum::extract::{FromRequestParts, Request};
use axum::response::{IntoResponse, Response};
use basics::{Clock, ErrorClass, MemoryBudget, Reservation};
use bytes::Bytes;
use http::request::Parts;
use http::{HeaderMap, Method, StatusCode, header};
use http_body::Body as _;
use parking_lot::Mutex;
use service::ApiError;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

const MAX_AGE_HEADER: &str = "x-outrigger-max-age";
/// The routes that an open dashboard polls. Each only reads telemetry, and needs the scope `query`.
const SHARED_PATHS: [&str; 9] = [
    "/api/v1/query_range",
    "/api/v1/logs/histogram",
    "/api/v1/logs/search",
    "/api/v1/logs/patterns",
    "/api/v1/logs/query",
    "/api/v1/spans/query",
    "/api/v1/spans/durations",
    "/api/v1/traces/search",
    "/api/v1/environments",
];
/// The memory of a result besides its key and its body.
const RESULT_OVERHEAD_BYTES: u64 = 1_024;

/// The recent responses to requests that accept a shared one.
pub struct SharedResults {
    clock: Arc<dyn Clock>,
    memory: MemoryBudget,
    running: KeyedLocks,
    /// In the order in which they were completed.
    results: Mutex<VecDeque<SharedResult>>,
}

struct SharedResult {
    key: String,
    begun: Duration,
    headers: HeaderMap,
    body: Bytes,
}

/// A body that stays charged until the last response with it has been sent.
struct ChargedBody {
    bytes: Bytes,
    _memory: Reservation,
}

impl AsRef<[u8]> for ChargedBody {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl SharedResults {
    /// Creates an empty cache, which takes a small part of `budget`.
    pub fn new(clock: Arc<dyn Clock>, budget: &MemoryBudget) -> SharedResults {
        let memory = budget.share(budget.limit_bytes() / RESULTS_SHARE_OF_BUDGET);
        SharedResults { clock, memory, running: KeyedLocks::default(), results: Mutex::default() }
    }

    /// Answers a request with a shared result if it accepts one, and otherwise with the response of `run`.
    pub async fn respond<F: Future<Output = Response>>(
        &self,
        request: Request,
        run: impl FnOnce(Request) -> F,
    ) -> Response {
        let (mut parts, body) = request.into_parts();
        let Some((key, max_age)) = sharing_terms(&mut parts).await else {
            return run(Request::from_parts(parts, body)).await;
        };
        let oldest = self.clock.monotonic().saturating_sub(max_age);
        if let Some(response) = self.find(&key, oldest) {
            return response;
        }
        let _turn = self.running.lock(key.clone(), RESULT_WAIT_MAX).await;
        if let Some(response) = self.find(&key, oldest) {
            return response;
        }
        let begun = self.clock.monotonic();
        let response = run(Request::from_parts(parts, body)).await;
        self.keep(key, begun, response).await
    }

    /// The result of a query that began no earlier than `oldest`.
    fn find(&self, key: &str, oldest: Duration) -> Option<Response> {
        let results = self.results.lock();
        let result = results.iter().rev().find(|result| result.key == key && result.begun >= oldest)?;
        let mut headers = result.headers.clone();
        headers.insert(header::AGE, self.clock.monotonic().saturating_sub(result.begun).as_secs().into());
        Some((headers, Body::from(result.body.clone())).into_response())
    }

    /// Keeps a copy of a response if it is successful and fits.
    async fn keep(&self, key: String, begun: Duration, response: Response) -> Response {
        let length = response.body().size_hint().exact().unwrap_or(u64::MAX);
        if response.status() != StatusCode::OK || length > RESULT_BYTES_MAX {
            return response;
        }
        let Some(memory) = self.reserve(&key, length + key.len() as u64 + RESULT_OVERHEAD_BYTES) else {
            return response;
        };
        let (parts, body) = response.into_parts();
        let Ok(text) = axum::body::to_bytes(body, usize::MAX).await else {
            return ApiError::new(ErrorClass::Internal, "the response was interrupted; try again").into_response();
        };
        // The original is charged to the memory of queries, which must not be held for a minute.
        let body = Bytes::from_owner(ChargedBody { bytes: Bytes::copy_from_slice(&text), _memory: memory });
        self.results.lock().push_back(SharedResult { key, begun, headers: parts.headers.clone(), body: body.clone() });
        Response::from_parts(parts, Body::from(body))
    }

    /// Reserves memory for the new result of a key. Evicts its previous result, expired ones, and then the oldest.
    fn reserve(&self, key: &str, bytes: u64) -> Option<Reservation> {
        // One result must not evict all others.
        if bytes > self.memory.limit_bytes() / 2 {
            return None;
        }
        let oldest = self.clock.monotonic().saturating_sub(RESULT_AGE_MAX);
        let mut results = self.results.lock();
        results.retain(|result| result.key != key && result.begun >= oldest);
        loop {
            if results.len() < RESULTS_MAX
                && let Some(memory) = self.memory.try_reserve(bytes)
            {
                return Some(memory);
            }
            results.pop_front()?;
        }
    }
}

/// All that the response to a request depends on, and the age that it accepts. `None` if it takes no shared result.
async fn sharing_terms(parts: &mut Parts) -> Option<(String, Duration)> {
    let seconds = parts.headers.get(MAX_AGE_HEADER)?.to_str().ok()?.parse().ok()?;
    if parts.method != Method::GET || !SHARED_PATHS.contains(&parts.uri.path()) {
        return None;
    }
    let access = Access::from_request_parts(parts, &()).await.ok()?;
    let formats = Vec::from_iter(parts.headers.get_all(header::ACCEPT));
    let scopes = &access.caller().scopes;
    let key = format!("{} {scopes:?} {:?} {formats:?} {}", access.tenant(), access.environment(), parts.uri);
    Some((key, Duration::from_secs(seconds).min(RESULT_AGE_MAX)))
}

#[cfg(test)]
mod tests;
