//! Forwards requests of the Caches and Queues pages to the cache-proxies and queue-bridges of this installation.
//!
//! The web UI talks only to the collector. Its requests about caches and queues go to the configured bridges, or to those
//! in the same process, and nowhere else.
//!
//! Always true:
//! - a request selects a bridge by name from a fixed list, and one of a few operations; no part of an address comes
//!   from the request;
//! - a remote bridge authorises the caller again, with the token of the request or of its session; for a caller without
//!   one, the collector shows its own token for that bridge;
//! - every request to a remote bridge is limited to the caller's tenant and scopes;
//! - if a bridge is down, slow or answers too much, the error names it.
//!
//! Start at [`Bridges::respond`].

mod operations;
mod remote;

pub(crate) use operations::declare;
pub use remote::RemoteBridge;

use api_core::json::value_text;
use axum::response::IntoResponse;
use basics::{ErrorClass, MemoryBudget, TenantName};
use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{HeaderValue, Method, Request, Response, StatusCode, Uri};
use http_body::Body as _;
use http_body_util::BodyExt;
use operations::BridgeList;
use scheduler::{Shares, Slots};
use service::ApiError;
use service::api_error::{ErrorBody, shortened};
use service::server::collect;
use service::{
    Body, BodyLimits, BoxError, Caller, CollectError, LocalService, ResponseBody, ShownCredential, full, paid,
};
use std::sync::Arc;
use std::time::Duration;

/// Longest wait for the whole response of a bridge.
const DEADLINE: Duration = Duration::from_secs(10);
/// Longest answer: a page of dead letters with their payloads in base64.
const RESPONSE_BYTES_MAX: u64 = 24 * 1024 * 1024;
/// Concurrent requests, each with its own connection; one more is refused with a hint. One tenant may use half.
const REQUESTS_MAX: usize = 64;
/// The name of a bridge in the same process.
const BESIDE: &str = "local";

const CACHES: &str = "/api/v1/caches";
const QUEUES: &str = "/api/v1/queues";

/// The kind of a bridge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Cache,
    Queue,
}

impl Kind {
    fn name(self) -> &'static str {
        match self {
            Kind::Cache => "cache-proxy",
            Kind::Queue => "queue-bridge",
        }
    }
}

/// A bridge, by the name that the web UI calls it.
struct Bridge {
    name: String,
    transport: Transport,
}

/// How a bridge is reached.
enum Transport {
    Beside(LocalService),
    Remote(Box<RemoteBridge>),
}

/// All bridges that the web UI may query. Clones share them.
#[derive(Clone)]
pub struct Bridges {
    caches: Arc<[Bridge]>,
    queues: Arc<[Bridge]>,
    memory: Arc<Shares>,
    requests: Arc<Slots>,
}

/// Bridges of one kind: the configured ones, or the one in the same process if none is configured.
#[derive(Default)]
pub struct BridgesOfKind {
    /// By the names of the configuration.
    pub named: Vec<(String, RemoteBridge)>,
    /// In the same process.
    pub beside: Option<LocalService>,
}

impl BridgesOfKind {
    fn bridges(self) -> Arc<[Bridge]> {
        if self.named.is_empty() {
            let beside =
                self.beside.map(|beside| Bridge { name: BESIDE.to_owned(), transport: Transport::Beside(beside) });
            return beside.into_iter().collect();
        }
        self.named
            .into_iter()
            .map(|(name, remote)| Bridge { name, transport: Transport::Remote(Box::new(remote)) })
            .collect()
    }
}

impl Bridges {
    /// Creates the list, which is fixed for the life of the process. In-flight answers use up to a quarter of `budget`.
    pub fn new(caches: BridgesOfKind, queues: BridgesOfKind, budget: MemoryBudget) -> Bridges {
        let memory = Arc::new(Shares::new(budget.share(budget.limit_bytes() / 4)));
        let requests = Arc::new(Slots::new(REQUESTS_MAX, REQUESTS_MAX / 2));
        Bridges { caches: caches.bridges(), queues: queues.bridges(), memory, requests }
    }

    /// The names of the cache-proxies.
    pub(crate) fn cache_names(&self) -> impl Iterator<Item = &str> {
        self.caches.iter().map(|bridge| bridge.name.as_str())
    }

    /// The names of the queue-bridges.
    pub(crate) fn queue_names(&self) -> impl Iterator<Item = &str> {
        self.queues.iter().map(|bridge| bridge.name.as_str())
    }

    /// Whether a path is about bridges.
    pub fn are_meant(path: &str) -> bool {
        path_kind(path).is_some()
    }

    /// Answers an authorised request with the list of bridges, or with one bridge's reply.
    pub async fn respond(&self, request: Request<Body>) -> Response<ResponseBody> {
        self.forward(request).await.unwrap_or_else(|error| {
            let response = error.into_response();
            response.map(|body| body.map_err(BoxError::from).boxed_unsync())
        })
    }

    async fn forward(&self, request: Request<Body>) -> Result<Response<ResponseBody>, ApiError> {
        let path = request.uri().path().to_owned();
        let (kind, rest) = path_kind(&path).ok_or_else(no_page)?;
        let bridges = match kind {
            Kind::Cache => &self.caches,
            Kind::Queue => &self.queues,
        };
        let Some((name, route)) = rest.strip_prefix('/').map(|rest| rest.split_once('/').unwrap_or((rest, ""))) else {
            let names: Vec<&str> = bridges.iter().map(|bridge| bridge.name.as_str()).collect();
            return Ok(response_with(StatusCode::OK, value_text(&BridgeList { bridges: names })));
        };
        let bridge = bridges.iter().find(|bridge| bridge.name == name).ok_or_else(|| {
            ApiError::new(ErrorClass::NotFound, format!("no {} has this name; see {CACHES} and {QUEUES}", kind.name()))
        })?;
        let target = bridge_path(kind, request.method(), route).ok_or_else(no_page)?;
        let shows_token = request.extensions().get::<ShownCredential>().is_some();
        let target = match request.uri().query() {
            Some(query) => format!("{target}?{query}"),
            None => target,
        };
        let pending = tokio::time::timeout(DEADLINE, self.request(bridge, &target, request));
        let bridge_reply = pending
            .await
            .unwrap_or(Err(BridgeFailure::Late))
            .map_err(|failure| failure.describe(kind, &bridge.name))?;
        evaluate(kind, &bridge.name, bridge_reply, shows_token)
    }

    /// Sends a request to a bridge and reads its whole reply.
    async fn request(
        &self,
        bridge: &Bridge,
        target: &str,
        mut request: Request<Body>,
    ) -> Result<BridgeReply, BridgeFailure> {
        let tenant: TenantName = request.extensions().get::<Caller>().ok_or(BridgeFailure::Unclear)?.tenant.clone();
        let _slot = self.requests.take(&tenant).ok_or(BridgeFailure::TooMany)?;
        let (parts, body) = match &bridge.transport {
            Transport::Beside(response) => {
                *request.uri_mut() = target.parse::<Uri>().map_err(|_| BridgeFailure::Unclear)?;
                response(request).await.into_parts()
            }
            Transport::Remote(remote) => remote.request(target, request).await?.into_parts(),
        };
        let limits = BodyLimits { budget: self.memory.for_tenant(&tenant), bytes_max: RESPONSE_BYTES_MAX };
        let claimed_bytes = body.size_hint().exact();
        let (body, memory) = collect(body, claimed_bytes, &limits).await.map_err(|error| match error {
            CollectError::TooLarge { .. } => BridgeFailure::TooLong,
            CollectError::Memory { .. } => BridgeFailure::NoMemory,
            CollectError::Incomplete(cause) => BridgeFailure::Unreachable(cause),
        })?;
        Ok(BridgeReply { status: parts.status, body: paid(body, memory) })
    }
}

/// The reply of a bridge.
struct BridgeReply {
    status: StatusCode,
    /// Charged until it is sent on.
    body: Bytes,
}

/// Why a bridge gave no usable answer.
enum BridgeFailure {
    Unreachable(String),
    Late,
    TooLong,
    NoMemory,
    TooMany,
    Unclear,
    TooLarge,
}

impl BridgeFailure {
    fn describe(self, kind: Kind, name: &str) -> ApiError {
        let who = format!("the {} `{name}`", kind.name());
        match self {
            BridgeFailure::Unreachable(cause) => {
                ApiError::new(ErrorClass::Unavailable, format!("{who} is not responding: {cause}"))
            }
            BridgeFailure::Late => {
                let seconds = DEADLINE.as_secs();
                ApiError::new(ErrorClass::Unavailable, format!("{who} did not respond within {seconds} s"))
            }
            BridgeFailure::TooLong => {
                let most = RESPONSE_BYTES_MAX / 1024 / 1024;
                ApiError::new(
                    ErrorClass::TooLarge,
                    format!("{who} returned more than {most} MiB; request less at a time"),
                )
            }
            BridgeFailure::NoMemory => {
                ApiError::new(ErrorClass::Overloaded, "the memory budget is exhausted; try again later")
            }
            BridgeFailure::TooMany => {
                ApiError::new(ErrorClass::Overloaded, "too many requests are waiting for bridges; try again")
            }
            BridgeFailure::Unclear => ApiError::new(ErrorClass::Invalid, "this request cannot be forwarded"),
            BridgeFailure::TooLarge => ApiError::new(ErrorClass::TooLarge, "this request is too large to be forwarded"),
        }
    }
}

/// Forwards a reply, and converts a refusal to the error format of this API.
fn evaluate(
    kind: Kind,
    name: &str,
    bridge_reply: BridgeReply,
    shows_token: bool,
) -> Result<Response<ResponseBody>, ApiError> {
    let BridgeReply { status, body } = bridge_reply;
    if status.is_success() {
        return Ok(response_with(status, body));
    }
    // The caller is known here, so another credential would not help the web UI.
    if status == StatusCode::UNAUTHORIZED {
        let message = if shows_token {
            wording::bridge::token_rejected(kind.name(), name)
        } else {
            wording::bridge::token_missing(kind.name(), name)
        };
        return Err(ApiError::new(ErrorClass::Unavailable, message));
    }
    // A load balancer in front of the bridge has error pages of its own.
    let mut refusal: ErrorBody = serde_json::from_slice(&body).unwrap_or_else(|_| {
        ApiError::new(status_class(status), format!("the {} `{name}` returned {status}", kind.name())).into_body()
    });
    refusal.error.message = shortened(&refusal.error.message);
    if let Some(wording) = &mut refusal.error.wording {
        wording.change_texts(shortened);
    }
    Ok(response_with(status, value_text(&refusal)))
}

fn status_class(status: StatusCode) -> ErrorClass {
    match status {
        StatusCode::NOT_FOUND => ErrorClass::NotFound,
        StatusCode::FORBIDDEN => ErrorClass::Forbidden,
        StatusCode::PAYLOAD_TOO_LARGE => ErrorClass::TooLarge,
        StatusCode::TOO_MANY_REQUESTS => ErrorClass::Quota,
        StatusCode::SERVICE_UNAVAILABLE | StatusCode::INSUFFICIENT_STORAGE => ErrorClass::Overloaded,
        StatusCode::NOT_IMPLEMENTED => ErrorClass::Invalid,
        status if status.is_client_error() => ErrorClass::Invalid,
        _ => ErrorClass::Internal,
    }
}

fn response_with(status: StatusCode, body: impl Into<Bytes>) -> Response<ResponseBody> {
    let mut response = Response::new(full(body));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

fn no_page() -> ApiError {
    ApiError::new(ErrorClass::NotFound, "unknown path; /api/v1/openapi.json lists all paths")
}

/// The kind of bridge that a path names, and the rest of the path.
fn path_kind(path: &str) -> Option<(Kind, &str)> {
    let found = [(Kind::Cache, CACHES), (Kind::Queue, QUEUES)];
    let mut found = found.into_iter().filter_map(|(kind, begin)| Some((kind, path.strip_prefix(begin)?)));
    found.find(|(_, rest)| rest.is_empty() || rest.starts_with('/'))
}

/// The bridge's path for a request; `None` for requests that the web UI does not make.
fn bridge_path(kind: Kind, method: &Method, route: &str) -> Option<String> {
    let segments: Vec<&str> = route.split('/').collect();
    if !segments.iter().all(|segment| is_name(segment)) {
        return None;
    }
    match (kind, method.as_str(), segments.as_slice()) {
        (Kind::Cache, "GET", ["overview" | "hot" | "key" | "keys" | "databases" | "slow-commands"])
        | (Kind::Cache, "DELETE", ["key"]) => Some(format!("/v1/{route}")),
        (
            Kind::Queue,
            "GET",
            ["topics"] | ["topics", _, "subscriptions", _, "dead-letters" | "messages" | "consumers"],
        )
        | (Kind::Queue, "POST", ["topics", _, "messages"] | ["topics", _, "subscriptions", _, "purge"])
        | (Kind::Queue, "POST", ["topics", _, "subscriptions", _, "dead-letters", "redrive" | "delete"]) => {
            Some(format!("/api/v1/queue/{route}"))
        }
        _ => None,
    }
}

/// Tells whether a segment is a valid topic or subscription name, which cannot escape a path.
fn is_name(segment: &str) -> bool {
    segment.bytes().next().is_some_and(|byte| byte.is_ascii_alphanumeric())
        && segment.bytes().all(|byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-'))
}

#[cfg(test)]
mod tests;
