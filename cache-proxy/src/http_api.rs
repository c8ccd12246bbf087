//! The cache over plain HTTP, for callers without a client of Redis: the same keys, by the same engine.
//!
//! `/v1/cache/NAMESPACE/KEY` is the key `NAMESPACE:KEY`. `openapi.json` beside this file describes every route.
//!
//! Start at [`answer`].

mod backend;
mod batch;
mod counter;
mod desk;
mod leases;
mod look;
mod remote;
mod stats;
mod tail;
mod values;

use crate::cache::Cache;
use crate::limits::BODY_BYTES_MAX;
use crate::observed::Asked;
use basics::Reservation;
use bytes::Bytes;
use desk::{ApiError, Visit};
use http::request::Parts;
use http::{HeaderValue, Method, Request, Response, StatusCode, header};
use resp::{Command, OwnedRequest};
use serde_json::Value;
use service::config::ConfigDuration;
use service::metrics::Histogram;
use service::{Access, Body, BodyLimits, Caller, CollectError, ResponseBody, Scope, collect, full, paid};
use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The description of the API, for programs.
const DOCUMENT: &str = include_str!("http_api/openapi.json");
const VALUES: &str = "/v1/cache/";

type Answer = Result<Response<ResponseBody>, ApiError>;

/// What each path asks of its caller; `None` for paths of others.
pub(crate) fn access(path: &str) -> Option<Access> {
    match path {
        "/v1/openapi.json" => Some(Access::Open),
        "/v1/batch" | "/v1/stats" | "/v1/hot" | "/v1/overview" | "/v1/key" | "/v1/tail" => {
            Some(Access::Needs(Scope::Cache))
        }
        path if path.starts_with(VALUES) => Some(Access::Needs(Scope::Cache)),
        _ => None,
    }
}

/// Answers a request that the front has let in; `None` for paths of others.
pub(crate) async fn answer(
    cache: &Arc<Cache>,
    turns: &Histogram,
    request: Request<Body>,
) -> Option<Response<ResponseBody>> {
    access(request.uri().path())?;
    let (parts, body) = request.into_parts();
    let answer = match parts.extensions.get::<Caller>() {
        None => Err(ApiError::NoCaller),
        Some(caller) => {
            let visit = Visit::new(Arc::clone(cache), caller.clone());
            let answer = route(&visit, turns, &parts, body).await;
            // Whatever was answered: what this request has changed is on disk before it is said.
            if visit.finish().await { answer } else { Err(ApiError::NotDurable) }
        }
    };
    Some(answer.unwrap_or_else(|error| error.response()))
}

async fn route(visit: &Visit, turns: &Histogram, parts: &Parts, body: Body) -> Answer {
    let query = Query::of(parts);
    let is_remote = visit.cache.backend.is_some();
    match (&parts.method, parts.uri.path()) {
        (&Method::GET, "/v1/openapi.json") => Ok(json_text(Bytes::from_static(DOCUMENT.as_bytes()))),
        (&Method::GET | &Method::POST, "/v1/tail") => tail::begin(visit, &query),
        (&Method::GET | &Method::POST, "/v1/overview") => json(visit, &look::overview(visit, turns).await),
        (&Method::GET | &Method::POST, "/v1/stats") if is_remote => json(visit, &backend::stats(visit).await?),
        (&Method::GET, "/v1/key") if is_remote => json(visit, &backend::key(visit, &query).await?),
        (&Method::GET | &Method::POST, "/v1/hot") if is_remote => json(visit, &backend::hot(visit, &query).await?),
        (&Method::GET | &Method::POST, "/v1/stats") => json(visit, &stats::stats(visit).await),
        (&Method::GET | &Method::POST, "/v1/hot") => json(visit, &stats::hot(visit, &query).await?),
        (&Method::GET, "/v1/key") => json(visit, &look::key(visit, &query).await?),
        (&Method::POST, "/v1/batch") => {
            let asked = asked(Command::Mget, b"");
            let answer = batch::run(visit, read(visit, parts, body).await?).await;
            visit.show(&asked, &answer);
            answer
        }
        (method, path) => {
            let (command, key) = (command_of(method)?, key_of(path)?);
            let asked = asked(command, &key);
            let answer = one(visit, parts, body, &query, &key).await;
            visit.show(&asked, &answer);
            answer
        }
    }
}

/// A command for one key, for those who look on.
fn asked(command: Command, key: &[u8]) -> Asked {
    Asked::of(Some(command), &OwnedRequest::of([command.name().as_bytes(), key]).borrow(), Instant::now())
}

/// Reads or writes the value under one key.
async fn one(visit: &Visit, parts: &Parts, body: Body, query: &Query, key: &[u8]) -> Answer {
    let (method, is_remote) = (&parts.method, visit.cache.backend.is_some());
    visit.admit(command_of(method)?, key)?;
    let key = visit.name(key);
    match *method {
        Method::GET | Method::HEAD if is_remote => remote::get(visit, parts, &key, query).await,
        Method::GET | Method::HEAD => values::get(visit, parts, &key, query).await,
        Method::PUT => {
            let value = read(visit, parts, body).await?;
            if is_remote {
                return remote::put(visit, parts, &key, query, &value).await;
            }
            values::put(visit, parts, &key, query, value).await
        }
        Method::DELETE if is_remote => remote::delete(visit, parts, &key).await,
        Method::DELETE => values::delete(visit, parts, &key).await,
        Method::POST => {
            if !read(visit, parts, body).await?.is_empty() {
                return Err(ApiError::Invalid(
                    "POST counts and takes no body; PUT stores a value. To add 5 to a counter: POST with ?by=5"
                        .to_owned(),
                ));
            }
            if is_remote {
                return remote::add(visit, &key, query).await;
            }
            counter::add(visit, &key, query).await
        }
        _ => Err(ApiError::Method),
    }
}

/// The command of Redis that a method comes to, for the rules of services.
fn command_of(method: &Method) -> Result<Command, ApiError> {
    match *method {
        Method::GET | Method::HEAD => Ok(Command::Get),
        Method::PUT => Ok(Command::Set),
        Method::DELETE => Ok(Command::Del),
        Method::POST => Ok(Command::Incrby),
        _ => Err(ApiError::Method),
    }
}

/// The key that a path stands for.
fn key_of(path: &str) -> Result<Vec<u8>, ApiError> {
    let named = path.strip_prefix(VALUES).and_then(|rest| rest.split_once('/'));
    let (namespace, key) =
        named.filter(|(namespace, key)| !namespace.is_empty() && !key.is_empty()).ok_or_else(|| {
            ApiError::Invalid("a value lies at /v1/cache/NAMESPACE/KEY, which is the key NAMESPACE:KEY".to_owned())
        })?;
    Ok([&*decoded(namespace), b":", &*decoded(key)].concat())
}

/// A text of a URL without its escapes.
fn decoded(text: &str) -> Cow<'_, [u8]> {
    if !text.contains('%') {
        return Cow::Borrowed(text.as_bytes());
    }
    let mut out = Vec::with_capacity(text.len());
    let mut rest = text.as_bytes();
    while let Some((byte, tail)) = rest.split_first() {
        let digits = tail.get(..2).and_then(|digits| std::str::from_utf8(digits).ok()).filter(|_| *byte == b'%');
        match digits.and_then(|digits| u8::from_str_radix(digits, 16).ok()) {
            Some(escaped) => {
                out.push(escaped);
                rest = tail.get(2..).unwrap_or_default();
            }
            None => {
                out.push(*byte);
                rest = tail;
            }
        }
    }
    Cow::Owned(out)
}

/// What stands behind the question mark.
struct Query(Vec<(String, String)>);

impl Query {
    fn of(parts: &Parts) -> Query {
        let pairs = parts.uri.query().unwrap_or_default().split('&').filter(|pair| !pair.is_empty());
        let text = |text: &str| String::from_utf8_lossy(&decoded(&text.replace('+', " "))).into_owned();
        Query(pairs.map(|pair| pair.split_once('=').unwrap_or((pair, ""))).map(|(k, v)| (text(k), text(v))).collect())
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// Refuses what it does not know: a mistyped option is never passed over.
    fn only(&self, known: &[&str]) -> Result<(), ApiError> {
        match self.0.iter().find(|(key, _)| !known.contains(&key.as_str())) {
            None => Ok(()),
            Some((key, _)) if known.is_empty() => Err(ApiError::Invalid(format!("{key:?} means nothing here"))),
            Some((key, _)) => {
                Err(ApiError::Invalid(format!("{key:?} means nothing here; allowed: {}", known.join(", "))))
            }
        }
    }

    fn duration(&self, name: &str) -> Result<Option<Duration>, ApiError> {
        self.get(name).map(|text| duration(name, text)).transpose()
    }
}

/// A time as people write it, above zero.
fn duration(name: &str, text: &str) -> Result<Duration, ApiError> {
    let parsed = text.parse::<ConfigDuration>().ok().map(|duration| duration.0).filter(|time| !time.is_zero());
    parsed.ok_or_else(|| ApiError::Invalid(format!("{name}={text:?} is no time; examples: 500ms, 30s, 5m, 1h")))
}

/// Milliseconds as a command takes them.
fn millis(time: Duration) -> String {
    time.as_millis().to_string()
}

/// The body of a request, charged to the memory budget as it comes and for as long as it is kept.
async fn read(visit: &Visit, parts: &Parts, body: Body) -> Result<Bytes, ApiError> {
    let announced =
        parts.headers.get(header::CONTENT_LENGTH).and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
    let limits = BodyLimits { budget: visit.tenant().budget.clone(), bytes_max: BODY_BYTES_MAX };
    match collect(body, announced, &limits).await {
        Ok((body, memory)) => Ok(paid(body, memory)),
        Err(CollectError::TooLarge { .. }) => Err(ApiError::TooLarge),
        Err(CollectError::Memory { .. }) => Err(ApiError::NoMemory),
        Err(error @ CollectError::Incomplete(_)) => Err(ApiError::Invalid(error.to_string())),
    }
}

/// Reserves memory of the caller's tenant.
fn reserve(visit: &Visit, bytes: usize) -> Result<Reservation, ApiError> {
    visit.tenant().budget.try_reserve(u64::try_from(bytes).unwrap_or(u64::MAX)).ok_or(ApiError::NoMemory)
}

/// An answer whose memory is charged until its caller has taken it.
fn json(visit: &Visit, value: &Value) -> Answer {
    let text = value.to_string();
    let memory = reserve(visit, text.len())?;
    Ok(json_text(paid(text.into(), memory)))
}

fn json_text(text: Bytes) -> Response<ResponseBody> {
    let mut response = Response::new(full(text));
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

/// An answer without a body.
fn empty(status: StatusCode) -> Response<ResponseBody> {
    let mut response = Response::new(full(""));
    *response.status_mut() = status;
    response
}

#[cfg(test)]
mod tests;
