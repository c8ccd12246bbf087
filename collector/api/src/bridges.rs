//! Forwards what the pages Caches and Queues ask to the cache-proxies and queue-bridges of this installation.
//!
//! The page talks to the collector alone. Its questions about caches and queues go on to the bridges that the configuration
//! names, or to those that run in the same process, and nowhere else.
//!
//! Always true:
//! - a request chooses a bridge by its name in a fixed list, and one of a few questions; no part of an address is taken from it;
//! - a bridge that is reached over the network judges the caller again, by the token that came with the request; a certificate
//!   cannot be passed on, so its holder is told to show a token as well;
//! - a bridge that is away, slow, or says too much is an answer that names it.
//!
//! Start at [`Bridges::answer`].

mod operations;
mod remote;

pub(crate) use operations::declare;
pub use remote::RemoteBridge;

use crate::error::ApiError;
use crate::json::text_of;
use crate::shares::Shares;
use crate::slots::Slots;
use axum::response::IntoResponse;
use basics::{ErrorClass, MemoryBudget, TenantName};
use bytes::Bytes;
use http::header::CONTENT_TYPE;
use http::{HeaderValue, Method, Request, Response, StatusCode, Uri};
use http_body::Body as _;
use http_body_util::BodyExt;
use operations::BridgeList;
use serde_json::Value;
use service::server::collect;
use service::{Body, BodyLimits, BoxError, Caller, CollectError, Neighbour, ResponseBody, ShownCredential, full, paid};
use std::sync::Arc;
use std::time::Duration;

/// Longest wait for the whole answer of a bridge.
const DEADLINE: Duration = Duration::from_secs(10);
/// Longest answer: a page of dead letters with their payloads in base64.
const ANSWER_BYTES_MAX: u64 = 24 * 1024 * 1024;
/// Requests under way, each with a connection of its own; one more is refused with a hint. One tenant has half.
const REQUESTS_MAX: usize = 64;
/// The names that stand for bridges in the same process.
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

/// A bridge, by the name that the page calls it.
struct Bridge {
    name: String,
    transport: Transport,
}

/// How a bridge is reached.
enum Transport {
    Beside(Neighbour),
    Remote(Box<RemoteBridge>),
}

/// All bridges that the page may ask. Clones share them.
#[derive(Clone)]
pub struct Bridges {
    caches: Arc<[Bridge]>,
    queues: Arc<[Bridge]>,
    memory: Arc<Shares>,
    requests: Arc<Slots>,
}

/// Bridges of one kind: those that the configuration names, and the one in the same process, which stands in when it names none.
#[derive(Default)]
pub struct BridgesOfKind {
    /// By the names of the configuration.
    pub named: Vec<(String, RemoteBridge)>,
    /// In the same process.
    pub beside: Option<Neighbour>,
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
    /// The list that holds as long as the process. Answers on their way take up to a quarter of `budget`.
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
        kind_of(path).is_some()
    }

    /// Answers a request whose caller was judged: the list of bridges, or what one of them says.
    pub async fn answer(&self, request: Request<Body>) -> Response<ResponseBody> {
        self.forward(request).await.unwrap_or_else(|error| {
            let response = error.into_response();
            response.map(|body| body.map_err(BoxError::from).boxed_unsync())
        })
    }

    async fn forward(&self, request: Request<Body>) -> Result<Response<ResponseBody>, ApiError> {
        let path = request.uri().path().to_owned();
        let (kind, rest) = kind_of(&path).ok_or_else(no_page)?;
        let bridges = match kind {
            Kind::Cache => &self.caches,
            Kind::Queue => &self.queues,
        };
        let Some((name, question)) = rest.strip_prefix('/').map(|rest| rest.split_once('/').unwrap_or((rest, "")))
        else {
            let names: Vec<&str> = bridges.iter().map(|bridge| bridge.name.as_str()).collect();
            return Ok(answer_with(StatusCode::OK, text_of(&BridgeList { bridges: names })));
        };
        let bridge = bridges.iter().find(|bridge| bridge.name == name).ok_or_else(|| {
            ApiError::new(
                ErrorClass::NotFound,
                format!("no {} has this name; {CACHES} and {QUEUES} list them", kind.name()),
            )
        })?;
        let target = question_of(kind, request.method(), question).ok_or_else(no_page)?;
        let shows_token = request.extensions().get::<ShownCredential>().is_some();
        let target = match request.uri().query() {
            Some(query) => format!("{target}?{query}"),
            None => target,
        };
        let asked = tokio::time::timeout(DEADLINE, self.ask(bridge, &target, request));
        let told = asked.await.unwrap_or(Err(BridgeFailure::Late)).map_err(|failure| failure.of(kind, &bridge.name))?;
        judge(kind, &bridge.name, told, shows_token)
    }

    /// The whole answer of a bridge.
    async fn ask(
        &self,
        bridge: &Bridge,
        target: &str,
        mut request: Request<Body>,
    ) -> Result<BridgeReply, BridgeFailure> {
        let tenant: TenantName = request.extensions().get::<Caller>().ok_or(BridgeFailure::Unclear)?.tenant.clone();
        let _slot = self.requests.take(&tenant).ok_or(BridgeFailure::TooMany)?;
        let (parts, body) = match &bridge.transport {
            Transport::Beside(answer) => {
                *request.uri_mut() = target.parse::<Uri>().map_err(|_| BridgeFailure::Unclear)?;
                answer(request).await.into_parts()
            }
            Transport::Remote(remote) => remote.ask(target, request).await?.into_parts(),
        };
        let limits = BodyLimits { budget: self.memory.of(&tenant), bytes_max: ANSWER_BYTES_MAX };
        let claimed_bytes = body.size_hint().exact();
        let (body, memory) = collect(body, claimed_bytes, &limits).await.map_err(|error| match error {
            CollectError::TooLarge { .. } => BridgeFailure::TooLong,
            CollectError::Memory { .. } => BridgeFailure::NoMemory,
            CollectError::Incomplete(cause) => BridgeFailure::Away(cause),
        })?;
        Ok(BridgeReply { status: parts.status, body: paid(body, memory) })
    }
}

/// What a bridge said.
struct BridgeReply {
    status: StatusCode,
    /// Charged until it is sent on.
    body: Bytes,
}

/// Why a bridge gave no usable answer.
enum BridgeFailure {
    Away(String),
    Late,
    TooLong,
    NoMemory,
    TooMany,
    Unclear,
    TooLarge,
}

impl BridgeFailure {
    fn of(self, kind: Kind, name: &str) -> ApiError {
        let who = format!("the {} `{name}`", kind.name());
        match self {
            BridgeFailure::Away(cause) => {
                ApiError::new(ErrorClass::Unavailable, format!("{who} does not answer: {cause}"))
            }
            BridgeFailure::Late => {
                let seconds = DEADLINE.as_secs();
                ApiError::new(ErrorClass::Unavailable, format!("{who} has not answered within {seconds} s"))
            }
            BridgeFailure::TooLong => {
                let most = ANSWER_BYTES_MAX / 1024 / 1024;
                ApiError::new(
                    ErrorClass::TooLarge,
                    format!("{who} answered with more than {most} MiB; ask for less at a time"),
                )
            }
            BridgeFailure::NoMemory => {
                ApiError::new(ErrorClass::Overloaded, "the memory of this process is used up; try again later")
            }
            BridgeFailure::TooMany => {
                ApiError::new(ErrorClass::Overloaded, "many requests wait for bridges; try again")
            }
            BridgeFailure::Unclear => ApiError::new(ErrorClass::Invalid, "this request cannot be forwarded"),
            BridgeFailure::TooLarge => ApiError::new(ErrorClass::TooLarge, "this request is too large to be forwarded"),
        }
    }
}

/// Passes an answer on, and a refusal in the form of this API.
fn judge(kind: Kind, name: &str, told: BridgeReply, shows_token: bool) -> Result<Response<ResponseBody>, ApiError> {
    let BridgeReply { status, body } = told;
    if status.is_success() {
        return Ok(answer_with(status, body));
    }
    // The caller is known here, so another credential would not help the page.
    if status == StatusCode::UNAUTHORIZED {
        let why = if shows_token {
            "does not know the token of this request; give it the token file of the collector"
        } else {
            "asks for a token, and this request came without one; a certificate cannot be passed on"
        };
        let message = format!("the {} `{name}` {why}", kind.name());
        return Err(ApiError::new(ErrorClass::Unavailable, message));
    }
    let value: Value = serde_json::from_slice(&body).unwrap_or_default();
    let message = value["message"].as_str().or_else(|| value["error"]["message"].as_str());
    let message = message.map_or_else(|| format!("the {} `{name}` answered {status}", kind.name()), str::to_owned);
    Ok(answer_with(status, text_of(&ApiError::new(class_of(status), message))))
}

fn class_of(status: StatusCode) -> ErrorClass {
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

fn answer_with(status: StatusCode, body: impl Into<Bytes>) -> Response<ResponseBody> {
    let mut response = Response::new(full(body));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

fn no_page() -> ApiError {
    ApiError::new(ErrorClass::NotFound, "there is no such page; /api/v1/openapi.json lists what there is")
}

/// The kind that a path is about, and what stands behind it.
fn kind_of(path: &str) -> Option<(Kind, &str)> {
    let found = [(Kind::Cache, CACHES), (Kind::Queue, QUEUES)];
    let mut found = found.into_iter().filter_map(|(kind, begin)| Some((kind, path.strip_prefix(begin)?)));
    found.find(|(_, rest)| rest.is_empty() || rest.starts_with('/'))
}

/// Where a bridge answers a question; `None` for what the page does not ask.
fn question_of(kind: Kind, method: &Method, question: &str) -> Option<String> {
    let segments: Vec<&str> = question.split('/').collect();
    if !segments.iter().all(|segment| is_name(segment)) {
        return None;
    }
    match (kind, method.as_str(), segments.as_slice()) {
        (Kind::Cache, "GET", ["overview" | "hot" | "key"]) => Some(format!("/v1/{question}")),
        (Kind::Queue, "GET", ["topics"] | ["topics", _, "subscriptions", _, "dead-letters"])
        | (Kind::Queue, "POST", ["topics", _, "subscriptions", _, "dead-letters", "redrive" | "delete"]) => {
            Some(format!("/api/v1/queue/{question}"))
        }
        _ => None,
    }
}

/// As topics and subscriptions are called: nothing that leads out of a path.
fn is_name(segment: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
    segment.bytes().next().is_some_and(|byte| byte.is_ascii_alphanumeric()) && segment.bytes().all(is_allowed)
}

#[cfg(test)]
mod tests;
