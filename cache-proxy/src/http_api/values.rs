//! One key: get, put, delete and count.
//!
//! With `?lease=`, one of the callers that miss a value gets the lease to fill it, and the others wait for the value. A put
//! that presents an ended lease is refused, because its value was computed from old data.

use super::context::{ApiResult, ApiState, Parameters, RequestContext, duration};
use super::error::ApiError;
use super::keys::{Entry, Lease, Lookup, Precondition, StoredValue, context_keys};
use crate::limits::{LEASE_POLL_INTERVAL, LEASE_WAIT_MAX};
use axum::body::Body;
use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use http::{HeaderMap, HeaderName, StatusCode, header};
use percent_encoding::percent_decode_str;
use resp::Command;
use schemars::JsonSchema;
use serde::Deserialize;
use service::Backoff;
use service::clock::random_u64;
use service::openapi::{Operation, Routes};
use tokio::time::{Instant, sleep};

pub(super) const PATH_PREFIX: &str = "/v1/cache/";
const PATH: &str = "/v1/cache/{namespace}/{*key}";
const LEASE: HeaderName = HeaderName::from_static("cache-lease");
const BYTES: &str = "application/octet-stream";

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct GetParameters {
    /// If there is no value, one caller gets a lease of this duration, in the Cache-Lease header of its 404.
    lease: Option<String>,
    /// How long the other callers wait for the lease holder's value; at most 30s.
    wait: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PutParameters {
    /// Time to live, such as 500ms, 30s, 5m or 1h. By default the value does not expire.
    ttl: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CountParameters {
    /// The amount to add; 1 by default.
    by: Option<i64>,
    /// Time to live of a new counter. An existing counter keeps its expiry.
    ttl: Option<String>,
}

pub(super) fn add_routes(routes: &mut Routes<ApiState>) {
    let reading = Operation::get(PATH, "Get a value, or the lease to fill it")
        .named("values", "get_value")
        .query::<GetParameters>()
        .header("If-None-Match", "The ETag of the value that the caller already has.")
        .text(200, BYTES, "The value, with its ETag, and with max-age if it expires.")
        .empty(304, "The caller already has this value.")
        .empty(404, "There is no value. If the response has a Cache-Lease header, this caller should fill it.")
        .errors(&[400, 409, 429, 503]);
    routes.add(reading, get);
    let putting = with_preconditions(Operation::put(PATH, "Set a value").named("values", "set_value"))
        .query::<PutParameters>()
        .header("Cache-Lease", "The lease that a get granted. The value is refused if the lease has ended.")
        .body_as::<String>(BYTES)
        .empty(204, "The value is set. The response has its ETag.")
        .errors(&[413]);
    routes.add(putting, put);
    let deleting = with_preconditions(
        Operation::delete(PATH, "Delete a key, whether or not it exists").named("values", "delete_key"),
    );
    routes.add(deleting.empty(204, "The key no longer exists."), delete);
    let counting = Operation::post(PATH, "Increment a counter")
        .named("values", "increment_counter")
        .query::<CountParameters>()
        .text(200, "text/plain", "The new value.")
        .errors(&[400, 409, 429, 503]);
    routes.add(counting, count);
}

/// Declares the headers and errors of a conditional write.
fn with_preconditions(operation: Operation) -> Operation {
    operation
        .header("If-Match", "Only if the value still has this ETag.")
        .header("If-None-Match", "`*`: only if there is no value.")
        .errors(&[400, 409, 412, 429, 503])
}

/// The key that the path names. axum's `Path` is of no use here, because keys need not be UTF-8.
struct Key(Vec<u8>);

impl FromRequestParts<ApiState> for Key {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &ApiState) -> Result<Key, ApiError> {
        key_from_path(parts.uri.path()).map(Key).ok_or_else(invalid_path)
    }
}

pub(super) fn key_from_path(path: &str) -> Option<Vec<u8>> {
    let (namespace, name) = path.strip_prefix(PATH_PREFIX)?.split_once('/')?;
    let key = percent_decode_str(namespace).chain(*b":").chain(percent_decode_str(name));
    (!namespace.is_empty() && !name.is_empty()).then(|| key.collect())
}

pub(super) fn invalid_path() -> ApiError {
    ApiError::invalid("the path of a value is /v1/cache/NAMESPACE/KEY, which is the key NAMESPACE:KEY")
}

async fn get(
    context: RequestContext,
    Key(name): Key,
    Parameters(parameters): Parameters<GetParameters>,
    headers: HeaderMap,
) -> ApiResult {
    let handler = async {
        let key = context.admit(Command::Get, &name)?;
        let keys = context_keys(&context)?;
        let lease = duration("lease", parameters.lease.as_deref())?;
        let Some(lease) = lease.map(|duration| Lease { token: random_u64(), duration }) else {
            return match keys.read(key, None).await? {
                Lookup::Found(stored) => Ok(value_response(stored, &headers)),
                Lookup::Leased | Lookup::Missing => Err(ApiError::NotFound),
            };
        };
        let wait = duration("wait", parameters.wait.as_deref())?.unwrap_or_default();
        let deadline = Instant::now() + wait.min(LEASE_WAIT_MAX);
        let mut backoff = Backoff::new(LEASE_POLL_INTERVAL, keys.poll_interval_max());
        loop {
            match keys.read(key.clone(), Some(lease)).await? {
                Lookup::Found(stored) => return Ok(value_response(stored, &headers)),
                Lookup::Leased => {
                    return Ok((StatusCode::NOT_FOUND, [(LEASE, format!("{:016x}", lease.token))]).into_response());
                }
                Lookup::Missing if Instant::now() >= deadline => return Err(ApiError::NotFound),
                Lookup::Missing => sleep(backoff.next_pause()).await,
            }
        }
    };
    context.observe(Command::Get, &name, handler).await
}

fn value_response(StoredValue { value, etag, ttl_ms }: StoredValue, request: &HeaderMap) -> Response {
    let is_known = request.get(header::IF_NONE_MATCH).is_some_and(|known| *known == *etag);
    let max_age = ttl_ms.map(|ttl_ms| [(header::CACHE_CONTROL, format!("max-age={}", ttl_ms / 1000))]);
    let headers = [(header::ETAG, etag)];
    if is_known {
        return (StatusCode::NOT_MODIFIED, max_age, headers).into_response();
    }
    (max_age, headers, value).into_response()
}

async fn put(
    context: RequestContext,
    Key(name): Key,
    Parameters(parameters): Parameters<PutParameters>,
    headers: HeaderMap,
    body: Body,
) -> ApiResult {
    let handler = async {
        let key = context.admit(Command::Set, &name)?;
        let keys = context_keys(&context)?;
        let value = context.read_body(&headers, body).await?;
        let entry = Entry { key, value, ttl: duration("ttl", parameters.ttl.as_deref())? };
        let etag = keys.put(entry, precondition(&headers)?, lease_token(&headers)?).await?;
        Ok((StatusCode::NO_CONTENT, [(header::ETAG, etag)]).into_response())
    };
    context.observe(Command::Set, &name, handler).await
}

async fn delete(context: RequestContext, Key(name): Key, headers: HeaderMap) -> ApiResult {
    let handler = async {
        let key = context.admit(Command::Del, &name)?;
        let keys = context_keys(&context)?;
        keys.delete(key, precondition(&headers)?).await?;
        Ok(StatusCode::NO_CONTENT.into_response())
    };
    context.observe(Command::Del, &name, handler).await
}

async fn count(
    context: RequestContext,
    Key(name): Key,
    Parameters(parameters): Parameters<CountParameters>,
    headers: HeaderMap,
    body: Body,
) -> ApiResult {
    let handler = async {
        let key = context.admit(Command::Incrby, &name)?;
        let keys = context_keys(&context)?;
        if !context.read_body(&headers, body).await?.is_empty() {
            return Err(ApiError::invalid(
                "POST increments a counter and takes no body; PUT stores a value. To add 5 to a counter: POST \
                 with ?by=5",
            ));
        }
        let sum = keys.add(key, parameters.by.unwrap_or(1), duration("ttl", parameters.ttl.as_deref())?).await?;
        Ok(sum.to_string().into_response())
    };
    context.observe(Command::Incrby, &name, handler).await
}

fn precondition(headers: &HeaderMap) -> Result<Precondition, ApiError> {
    match (header_text(headers, header::IF_MATCH), header_text(headers, header::IF_NONE_MATCH)) {
        (None, None) => Ok(Precondition::None),
        (Some(etag), None) => Ok(Precondition::Matches(etag.to_owned())),
        (None, Some("*")) => Ok(Precondition::Absent),
        _ => Err(ApiError::invalid("a write takes `If-Match: TAG` or `If-None-Match: *`")),
    }
}

/// Returns a header's trimmed value, if it is ASCII.
fn header_text(headers: &HeaderMap, name: HeaderName) -> Option<&str> {
    headers.get(name).and_then(|value| value.to_str().ok()).map(str::trim)
}

fn lease_token(headers: &HeaderMap) -> Result<Option<u64>, ApiError> {
    let Some(value) = headers.get(LEASE) else { return Ok(None) };
    let text = value.to_str().map_err(|_| ApiError::NoLease)?;
    u64::from_str_radix(text, 16).map(Some).map_err(|_| ApiError::NoLease)
}
