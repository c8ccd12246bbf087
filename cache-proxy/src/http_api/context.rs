//! The request context: who the caller is, what its service may do, and whose memory it uses.

use super::error::ApiError;
use crate::cache::Cache;
use crate::command::{Outcome, RequestSummary};
use crate::limits::{BODY_BYTES_MAX, LONG_REQUEST_BYTES};
use crate::rules::Rules;
use crate::telemetry::CompletedCommand;
use crate::tenants::Tenant;
use axum::extract::{FromRequestParts, Query};
use axum::response::{IntoResponse, Response};
use basics::{MemoryBudget, Reservation, TenantName};
use bytes::Bytes;
use http::request::Parts;
use http::{HeaderMap, StatusCode, header};
use resp::{Command, OwnedRequest};
use serde::Serialize;
use serde::de::DeserializeOwned;
use service::config::ConfigDuration;
use service::metrics::Histogram;
use service::openapi::JSON;
use service::{BodyLimits, Caller, CollectError, Scope, collect, paid};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The result of a handler.
pub(super) type ApiResult = Result<Response, ApiError>;

/// The state of all handlers.
#[derive(Clone)]
pub(super) struct ApiState {
    pub(super) cache: Arc<Cache>,
    /// Durations of turns, of all tenants.
    pub(super) turns: Histogram,
}

/// One request's view of the cache.
pub(super) struct RequestContext {
    pub(super) cache: Arc<Cache>,
    pub(super) caller: Caller,
    pub(super) tenant: Arc<Tenant>,
    rules: Option<Arc<Rules>>,
}

impl FromRequestParts<ApiState> for RequestContext {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &ApiState) -> Result<RequestContext, ApiError> {
        let caller = parts.extensions.remove::<Caller>().ok_or(ApiError::Internal)?;
        let cache = Arc::clone(&state.cache);
        let tenant = cache.tenants.get(&caller.tenant);
        let rules = cache.services.for_caller(&caller);
        Ok(RequestContext { cache, caller, tenant, rules })
    }
}

impl RequestContext {
    /// Tells whether the caller may see the statistics of the backend.
    pub(super) fn owns_backend(&self) -> bool {
        self.caller.tenant == TenantName::default_tenant()
    }

    /// Tells whether the caller may see the counts of all tenants.
    pub(super) fn is_admin(&self) -> bool {
        self.caller.scopes.has(Scope::Admin)
    }

    /// Applies the rules of the caller's service to a command on one key. Returns the key with the service's prefix.
    pub(super) fn admit(&self, command: Command, key: &[u8]) -> Result<Vec<u8>, ApiError> {
        let Some(rules) = &self.rules else { return Ok(key.to_vec()) };
        let request = OwnedRequest::from_arguments([command.name().as_bytes(), key]);
        rules.admit(Some(command), &request.borrow(), Instant::now()).map_err(|refusal| {
            if refusal.starts_with("NOPERM") {
                ApiError::NotAllowed(refusal.into())
            } else {
                ApiError::TooOften(refusal)
            }
        })?;
        Ok(rules.prefix.as_ref().map_or_else(|| key.to_vec(), |prefix| prefix.with(key)))
    }

    /// Refuses a caller that names a database, but whose service may not use `SELECT`.
    pub(super) fn admit_to_database(&self, database: Option<usize>) -> Result<(), ApiError> {
        database.map_or(Ok(()), |number| self.admit(Command::Select, number.to_string().as_bytes()).map(drop))
    }

    /// Refuses callers that may not see the names of all keys.
    pub(super) fn admit_to_all_keys(&self) -> Result<(), ApiError> {
        self.admit(Command::Keys, b"*")?;
        match self.rules.as_ref().filter(|rules| rules.is_kept_to_some_keys()) {
            None => Ok(()),
            Some(rules) => Err(ApiError::NotAllowed(wording::bridge::restricted_to_some_keys(&rules.name))),
        }
    }

    /// Runs a handler, and reports it as `command` to the metrics, the tail and the caller's trace.
    pub(super) async fn observe(
        &self,
        command: Command,
        key: &[u8],
        handler: impl Future<Output = ApiResult>,
    ) -> ApiResult {
        let request = OwnedRequest::from_arguments([command.name().as_bytes(), key]);
        let summary = RequestSummary::new(Some(command), &request.borrow(), Instant::now());
        let result = handler.await;
        let outcome = match &result {
            Ok(response) if response.status() == StatusCode::NOT_FOUND => Outcome::Miss,
            Ok(_) => Outcome::new(Some(command), b""),
            Err(ApiError::NotFound) => Outcome::Miss,
            Err(error) => Outcome::Error(error.status().1),
        };
        if let Some(rules) = &self.rules {
            rules.count(outcome);
        }
        if !key.is_empty() && !matches!(outcome, Outcome::Error(_)) {
            let prefix = self.rules.as_ref().and_then(|rules| rules.prefix.as_ref());
            self.count_keys(&mut std::iter::once(prefix.map_or_else(|| key.to_vec(), |prefix| prefix.with(key))));
        }
        let service = (&*self.caller.name).into();
        let took = summary.at().elapsed();
        self.cache
            .telemetry
            .show(&CompletedCommand { service, tenant: &self.caller.tenant, summary: &summary, outcome, took }, false);
        result
    }

    /// Counts a request for these keys, as they are stored, towards the hot keys.
    pub(super) fn count_keys(&self, keys: &mut dyn Iterator<Item = Vec<u8>>) {
        let database = self.cache.backend.as_ref().map_or(0, |backend| backend.url.database);
        self.tenant.hot.count(database, keys, Instant::now());
    }

    /// Reads a request body. It is charged as it arrives, and for as long as it is kept.
    pub(super) async fn read_body(&self, headers: &HeaderMap, body: axum::body::Body) -> Result<Bytes, ApiError> {
        let announced = headers.get(header::CONTENT_LENGTH).and_then(|value| value.to_str().ok()?.parse().ok());
        let limits = BodyLimits { budget: self.tenant.budget.clone(), bytes_max: BODY_BYTES_MAX };
        match collect(body, announced, &limits).await {
            Ok((body, memory)) => Ok(paid(body, memory)),
            Err(CollectError::TooLarge { .. }) => Err(ApiError::TooLarge),
            Err(CollectError::Memory { .. }) => Err(ApiError::NoMemory),
            Err(error @ CollectError::Incomplete(_)) => Err(ApiError::invalid(error)),
        }
    }

    /// Reserves memory of the caller's tenant.
    pub(super) fn reserve(&self, bytes: usize) -> Result<Reservation, ApiError> {
        reserve(&self.tenant.budget, bytes)
    }

    /// Builds a JSON response that stays charged until it is sent.
    pub(super) fn json(&self, value: &impl Serialize) -> ApiResult {
        let text = serde_json::to_vec(value).map_err(|_| ApiError::Internal)?;
        let memory = self.reserve(text.len())?;
        Ok(([(header::CONTENT_TYPE, JSON)], paid(text.into(), memory)).into_response())
    }
}

pub(super) fn reserve(budget: &MemoryBudget, bytes: usize) -> Result<Reservation, ApiError> {
    budget.try_reserve(u64::try_from(bytes).unwrap_or(u64::MAX)).ok_or(ApiError::NoMemory)
}

/// Runs `work` at once if it handles few bytes, else on a background thread.
pub(super) async fn off_loop_if_long<T: Send + 'static>(
    context: &RequestContext,
    bytes: usize,
    work: impl FnOnce() -> Result<T, ApiError> + Send + 'static,
) -> Result<T, ApiError> {
    if bytes <= LONG_REQUEST_BYTES {
        return work();
    }
    context.cache.tenants.shared().threads.spawn(work).await.map_err(|_| ApiError::Internal)?
}

/// Query parameters. Their structs deny unknown fields, so a mistyped parameter is an error.
pub(super) struct Parameters<T>(pub(super) T);

impl<T: DeserializeOwned> FromRequestParts<ApiState> for Parameters<T> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &ApiState) -> Result<Parameters<T>, ApiError> {
        let Query(parameters) =
            Query::try_from_uri(&parts.uri).map_err(|error| ApiError::invalid(error.body_text()))?;
        Ok(Parameters(parameters))
    }
}

/// Parses the optional duration called `name`, which must be above zero.
pub(super) fn duration(name: &str, text: Option<&str>) -> Result<Option<Duration>, ApiError> {
    let Some(text) = text else { return Ok(None) };
    // The parser's own error would quote the text, whatever its length.
    let parsed = Some(text).filter(|text| text.len() <= 64).and_then(|text| text.parse::<ConfigDuration>().ok());
    match parsed {
        Some(ConfigDuration(duration)) if !duration.is_zero() => Ok(Some(duration)),
        _ => Err(ApiError::invalid(format_args!("{name}={text:?} is not a duration; examples: 500ms, 30s, 5m, 1h"))),
    }
}
