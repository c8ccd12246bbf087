//! Commands of the engine for HTTP: asked one by one within one turn, so that several are one step for others.
//!
//! Start at [`Visit::step`].

use crate::cache::Cache;
use crate::durable::{Syncing, is_durable};
use crate::lanes::Lanes;
use crate::limits::{LONG_REQUEST_BYTES, TAILS_MAX};
use crate::observed::{Asked, Filter, Lines, Outcome, Seen};
use crate::output::Output;
use crate::tenants::{Tenant, Turn};
use basics::{ErrorClass, TenantName};
use bytes::Bytes;
use cache_engine::limits::ARGUMENT_FRAME_BYTES;
use cache_engine::{Caller, LONG_EFFORT};
use http::{HeaderValue, Response, StatusCode, header};
use resp::{Command, OwnedRequest, Protocol, parse_integer};
use service::{ResponseBody, Scope, full};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// Why a request over HTTP is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum ApiError {
    /// The request is wrong.
    #[error("{0}")]
    Invalid(String),
    /// The engine refuses it, in the words of Redis.
    #[error("{0}")]
    Refused(String),
    /// There is no such key.
    #[error("there is no such key")]
    NotFound,
    /// The value is another one than the caller thinks.
    #[error("the value is another one by now; read it again, and try again with its ETag")]
    Changed,
    /// The lease of a caller is over.
    #[error("this lease is over or was given up: somebody else may fill the value, or it was set or deleted meanwhile")]
    NoLease,
    /// The body is too large.
    #[error("a body may have 16 MiB; use the protocol of Redis for larger values")]
    TooLarge,
    /// The values of a batch are too large.
    #[error("the values that this batch gets have more than 16 MiB together; ask for fewer at once")]
    LongBatch,
    /// There is no memory for it.
    #[error("the memory of the cache or of the process is used up; try again later")]
    NoMemory,
    /// The backend cannot be asked.
    #[error("the backend of the cache cannot be used: {0}")]
    Backend(String),
    /// The rules of the service do not allow it.
    #[error("{0}")]
    NotAllowed(String),
    /// The service asks too often.
    #[error("{0}")]
    TooOften(String),
    /// What was changed is not on disk.
    #[error("the change is in memory and could not be made durable; the log of the process says why")]
    NotDurable,
    /// The path has no such method.
    #[error("this path has GET, PUT, DELETE and POST")]
    Method,
    /// The front let in nobody.
    #[error("internal error")]
    NoCaller,
    /// A bug of ours.
    #[error("internal error; the log of the process says more")]
    Internal,
}

impl ApiError {
    /// Who must act.
    pub(super) fn class(&self) -> ErrorClass {
        match self {
            ApiError::NotFound => ErrorClass::NotFound,
            ApiError::TooLarge | ApiError::LongBatch => ErrorClass::TooLarge,
            ApiError::NoMemory => ErrorClass::Overloaded,
            ApiError::NotDurable | ApiError::Backend(_) => ErrorClass::Unavailable,
            ApiError::NotAllowed(_) => ErrorClass::Forbidden,
            ApiError::TooOften(_) => ErrorClass::Quota,
            ApiError::NoCaller | ApiError::Internal => ErrorClass::Internal,
            ApiError::Invalid(_) | ApiError::Refused(_) | ApiError::Changed | ApiError::NoLease | ApiError::Method => {
                ErrorClass::Invalid
            }
        }
    }

    /// Status and name: the one place where errors become statuses.
    fn status(&self) -> (StatusCode, &'static str) {
        match self {
            ApiError::Invalid(_) => (StatusCode::BAD_REQUEST, "invalid"),
            ApiError::Refused(_) => (StatusCode::CONFLICT, "refused"),
            ApiError::NotFound => (StatusCode::NOT_FOUND, "not_found"),
            ApiError::Changed => (StatusCode::PRECONDITION_FAILED, "changed"),
            ApiError::NoLease => (StatusCode::CONFLICT, "no_lease"),
            ApiError::TooLarge | ApiError::LongBatch => (StatusCode::PAYLOAD_TOO_LARGE, "too_large"),
            ApiError::NoMemory => (StatusCode::SERVICE_UNAVAILABLE, "no_memory"),
            ApiError::NotDurable => (StatusCode::SERVICE_UNAVAILABLE, "not_durable"),
            ApiError::Backend(_) => (StatusCode::SERVICE_UNAVAILABLE, "backend"),
            ApiError::NotAllowed(_) => (StatusCode::FORBIDDEN, "not_allowed"),
            ApiError::TooOften(_) => (StatusCode::TOO_MANY_REQUESTS, "too_often"),
            ApiError::Method => (StatusCode::METHOD_NOT_ALLOWED, "method"),
            ApiError::NoCaller | ApiError::Internal => (StatusCode::INTERNAL_SERVER_ERROR, "internal"),
        }
    }

    pub(super) fn response(&self) -> Response<ResponseBody> {
        let (status, name) = self.status();
        let body = serde_json::json!({ "error": name, "message": self.to_string() });
        let mut response = Response::new(full(body.to_string()));
        *response.status_mut() = status;
        response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
        if self.class().is_retryable() {
            response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
        }
        response
    }
}

/// What a command answers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Told {
    Done,
    Nothing,
    Number(i64),
    Text(Bytes),
}

/// One request: who asks, and what of it is on its way to the disk.
pub(super) struct Visit {
    pub(super) cache: Arc<Cache>,
    caller: service::Caller,
    syncing: Mutex<Vec<Syncing>>,
}

impl Visit {
    pub(super) fn new(cache: Arc<Cache>, caller: service::Caller) -> Visit {
        Visit { cache, caller, syncing: Mutex::default() }
    }

    /// Whose keys the caller sees.
    pub(super) fn tenant(&self) -> Arc<Tenant> {
        self.cache.tenants.get(&self.caller.tenant)
    }

    /// Whether the caller may see counts of all tenants.
    pub(super) fn is_admin(&self) -> bool {
        self.caller.scopes.has(Scope::Admin)
    }

    /// Runs commands in one step: at once when these keys hold little and few `bytes` are brought, and else where no event loop
    /// waits for them.
    pub(super) async fn step<T: Send + 'static>(
        &self,
        keys: &[&[u8]],
        bytes: usize,
        work: impl FnOnce(&mut Desk<'_, '_>) -> Result<T, ApiError> + Send + 'static,
    ) -> Result<T, ApiError> {
        let tenant = self.tenant();
        if bytes <= LONG_REQUEST_BYTES {
            let mut turn = tenant.turn().await;
            let request = OwnedRequest::of(std::iter::once(b"mget".as_slice()).chain(keys.iter().copied()));
            // Any of these keys may be written, and new data may evict others.
            let each_change = turn.engine.change_effort(request.borrow().payload_bytes());
            let changes = each_change.saturating_mul(keys.len() + bytes / ARGUMENT_FRAME_BYTES);
            if turn.engine.effort(&CALLER, Command::Mget, &request.borrow()).saturating_add(changes) <= LONG_EFFORT {
                let (done, syncing) = Desk::work(&self.cache, &mut turn, work);
                self.note(syncing);
                return done;
            }
        }
        self.long_step(work).await
    }

    /// Runs commands in one step where no event loop waits for them.
    pub(super) async fn long_step<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Desk<'_, '_>) -> Result<T, ApiError> + Send + 'static,
    ) -> Result<T, ApiError> {
        let cache = Arc::clone(&self.cache);
        let done = self.tenant().aside(move |turn| Desk::work(&cache, turn, work)).await;
        let (done, syncing) = done.ok_or(ApiError::Internal)?;
        self.note(syncing);
        done
    }

    fn note(&self, syncing: Option<Syncing>) {
        self.syncing.lock().unwrap_or_else(PoisonError::into_inner).extend(syncing);
    }

    /// Asks the rules of the caller's service about a command for one key.
    pub(super) fn admit(&self, command: Command, key: &[u8]) -> Result<(), ApiError> {
        let Some(rules) = self.cache.services.get(&*self.caller.name) else { return Ok(()) };
        let request = OwnedRequest::of([command.name().as_bytes(), key]);
        rules.admit(Some(command), &request.borrow(), Instant::now()).map_err(|refusal| {
            let is_forbidden = refusal.starts_with("NOPERM");
            if is_forbidden { ApiError::NotAllowed(refusal) } else { ApiError::TooOften(refusal) }
        })
    }

    /// Lets a caller see what is told of all keys.
    pub(super) fn admit_to_all_keys(&self) -> Result<(), ApiError> {
        self.admit(Command::Keys, b"*")?;
        match self.cache.services.get(&*self.caller.name).filter(|rules| rules.is_kept_to_some_keys()) {
            None => Ok(()),
            Some(rules) => Err(ApiError::NotAllowed(format!(
                "NOPERM this tells of all keys, and service `{}` is kept to some (cache.services)",
                rules.name
            ))),
        }
    }

    /// The name of a key in the cache: with the prefix of the caller's service.
    pub(super) fn name(&self, key: &[u8]) -> Vec<u8> {
        let prefix = self.cache.services.get(&*self.caller.name).and_then(|rules| rules.prefix.as_ref());
        prefix.map_or_else(|| key.to_vec(), |prefix| prefix.with(key))
    }

    /// Begins to look at commands as they come.
    pub(super) fn tail(&self, filter: Filter) -> Result<Lines, ApiError> {
        self.admit_to_all_keys()?;
        let lines = self.cache.observed.tail.begin(&self.caller, filter);
        lines.ok_or_else(|| ApiError::TooOften(format!("{TAILS_MAX} callers look already; try again later")))
    }

    /// Shows a request to those who look on, in the trace of its caller.
    pub(super) fn show(&self, asked: &Asked, answer: &Result<Response<ResponseBody>, ApiError>) {
        let outcome = match answer {
            Ok(response) if response.status() == StatusCode::NOT_FOUND => Outcome::Miss,
            Ok(_) => Outcome::of(asked.command(), b""),
            Err(ApiError::NotFound) => Outcome::Miss,
            Err(error) => Outcome::Error(error.status().1),
        };
        let seen = Seen {
            service: (&*self.caller.name).into(),
            tenant: &self.caller.tenant,
            asked,
            outcome,
            took: asked.at().elapsed(),
        };
        if let Some(rules) = self.cache.services.get(&*self.caller.name) {
            rules.count(outcome);
        }
        self.cache.observed.show(&seen, false);
    }

    /// The connections to the backend for callers over HTTP.
    pub(super) fn lanes(&self) -> Result<&Lanes, ApiError> {
        let lanes = self.cache.http_lanes.get().map(|lanes| &**lanes);
        lanes.ok_or_else(|| ApiError::Backend("the cache-proxy is about to start".to_owned()))
    }

    /// Lets the caller use the keys of a backend. It has one set of them, which is that of the tenant `default`.
    pub(super) fn admit_to_backend(&self) -> Result<(), ApiError> {
        if self.caller.tenant == TenantName::default_tenant() {
            return Ok(());
        }
        let tenant = self.caller.tenant.as_str();
        Err(ApiError::NotAllowed(format!(
            "the keys of a backend belong to the tenant `default`, and this request is for `{tenant}`; a token that may act \
             for both names the first in X-Scope-OrgID"
        )))
    }

    /// Waits until all that was changed is on disk; `false` when it is not going to be.
    pub(super) async fn finish(self) -> bool {
        for syncing in self.syncing.into_inner().unwrap_or_else(PoisonError::into_inner) {
            if !is_durable(syncing).await {
                return false;
            }
        }
        true
    }
}

/// As the engine knows callers over HTTP. Their data is in database 0, where clients of Redis begin.
const CALLER: Caller = Caller { client: 0, database: 0, protocol: Protocol::Two, is_tracking: false, may_wait: false };

/// The engine for one step of a request.
pub(super) struct Desk<'d, 't> {
    pub(super) turn: &'d mut Turn<'t>,
}

impl<'d, 't> Desk<'d, 't> {
    /// Does some work, and tells others and the disk what has changed.
    fn work<T>(
        cache: &'d Cache,
        turn: &'d mut Turn<'t>,
        work: impl FnOnce(&mut Desk<'_, 't>) -> Result<T, ApiError>,
    ) -> (Result<T, ApiError>, Option<Syncing>) {
        let done = work(&mut Desk { turn: &mut *turn });
        turn.deliver();
        (done, cache.write_durable(turn))
    }

    /// Runs a command.
    pub(super) fn ask(&mut self, command: Command, arguments: &[&[u8]]) -> Result<Told, ApiError> {
        let name = command.name().as_bytes();
        let request = OwnedRequest::of(std::iter::once(name).chain(arguments.iter().copied()));
        let mut out = Output::new(&self.turn.tenant().budget);
        self.turn.engine.run(&CALLER, command, &request.borrow(), &mut out.reply(Protocol::Two));
        let told = out.into_paid().ok_or(ApiError::NoMemory).and_then(|reply| read(&reply));
        match &told {
            Err(_) => self.turn.tally.refused += 1,
            Ok(_) if command.flags().reads() => self.turn.tally.reads += 1,
            Ok(_) => self.turn.tally.writes += 1,
        }
        told
    }

    /// Gives the right to make a missing value; `false` when another caller has it.
    pub(super) fn lease(&mut self, key: &[u8], token: u64, time: Duration) -> Result<bool, ApiError> {
        self.turn.engine.lease(&CALLER, key, token, time).map_err(|_| ApiError::NoMemory)
    }

    /// Whether a caller still has that right.
    pub(super) fn has_lease(&self, key: &[u8], token: u64) -> bool {
        self.turn.engine.has_lease(&CALLER, key, token)
    }

    /// The text under a key.
    pub(super) fn text(&mut self, key: &[u8]) -> Result<Option<Bytes>, ApiError> {
        match self.ask(Command::Get, &[key])? {
            Told::Text(text) => Ok(Some(text)),
            Told::Done | Told::Nothing | Told::Number(_) => Ok(None),
        }
    }
}

/// Reads a reply that is no list.
fn read(reply: &Bytes) -> Result<Told, ApiError> {
    let end = reply.iter().position(|byte| *byte == b'\r').unwrap_or(reply.len());
    let line = reply.get(1..end).unwrap_or_default();
    match reply.first() {
        Some(b'-') if line.starts_with(b"OOM") => Err(ApiError::NoMemory),
        Some(b'-') => Err(ApiError::Refused(String::from_utf8_lossy(line).into_owned())),
        Some(b':') => Ok(Told::Number(parse_integer(line).unwrap_or_default())),
        Some(b'$') if line != b"-1" => {
            let text = end + 2..reply.len().saturating_sub(2);
            Ok(Told::Text(if text.is_empty() { Bytes::new() } else { reply.slice(text) }))
        }
        Some(b'$') => Ok(Told::Nothing),
        Some(b'+') if line != b"OK" => Ok(Told::Text(reply.slice(1..end))),
        _ => Ok(Told::Done),
    }
}
