//! The route table of the API. Each file declares its operations beside its handlers; the router and the OpenAPI document both
//! come from these declarations.
//!
//! Names are those of the field: a topic keeps messages, consumers of one subscription share them, a message is leased until
//! it is settled.

use crate::api_error::ApiError;
use crate::consumers::{self, Consumers};
use crate::limits::WAITING_PULLS_MAX;
use crate::replicas::{Forwarder, Routed};
use crate::tenant_shares::TenantShares;
use crate::{backlog, dead_letters, publish, pull, settle, subscriptions, topics};
use axum::Router;
use axum::extract::{FromRequestParts, Path};
use axum::http::request::Parts;
use axum::response::IntoResponse;
use basics::{Clock, ErrorClass, MemoryBudget, TenantName};
use http::{Method, Request, Response};
use http_body_util::BodyExt;
use percent_encoding::percent_decode_str;
use queue_backend::traces::Traces;
use queue_backend::{Owner, QueueBackend};
use queue_broker::Spool;
use queue_engine::{Name, SubscriptionRef};
use serde_json::Value;
use service::api_error::ErrorBody;
use service::openapi::{Document, Operation};
use service::{Body, BoxError, Caller, ResponseBody, Scope, Shutdown};
use std::collections::HashMap;
use std::sync::Arc;
use tokio::sync::Semaphore;
use tower_service::Service;

pub(crate) type Routes = service::openapi::Routes<ApiState>;

/// The error statuses of an operation that reads a topic or a subscription.
pub(crate) const READ_ERRORS: &[u16] = &[400, 404, 500, 503];
/// The error statuses of an operation that changes one.
pub(crate) const WRITE_ERRORS: &[u16] = &[400, 404, 413, 429, 500, 503, 504, 507];

/// The path of a topic, without its name.
pub(crate) const TOPICS: &str = "/api/v1/queue/topics/";

/// Describes the names of topics and subscriptions.
const NAME_RULE: &str = "1 to 128 letters, digits, `.`, `_` and `-`.";

/// The state of the handlers.
#[derive(Clone)]
pub(crate) struct ApiState {
    pub(crate) backend: Arc<dyn QueueBackend>,
    /// Takes the publishes in place of the backend, if spooling is on.
    pub(crate) spool: Option<Arc<Spool>>,
    /// Calls the other replicas; `None` with the embedded queue.
    pub(crate) forwarder: Option<Arc<Forwarder>>,
    pub(crate) waiters: Arc<Waiters>,
    pub(crate) consumers: Arc<Consumers>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) budget: MemoryBudget,
    pub(crate) traces: Arc<Traces>,
    pub(crate) shares: Arc<TenantShares>,
    /// Whether messages may be pushed to addresses of private networks.
    pub(crate) allows_private_webhooks: bool,
}

/// The pulls that wait for messages.
pub(crate) struct Waiters {
    pub(crate) places: Semaphore,
    /// Ends all waiting at shutdown.
    pub(crate) stop: Shutdown,
}

impl Waiters {
    pub(crate) fn new() -> Waiters {
        Waiters { places: Semaphore::new(WAITING_PULLS_MAX), stop: Shutdown::new() }
    }

    /// How many pulls wait.
    pub(crate) fn count(&self) -> usize {
        WAITING_PULLS_MAX - self.places.available_permits()
    }
}

/// The API. Clones share everything.
#[derive(Clone)]
pub(crate) struct Api {
    router: Router,
    state: ApiState,
}

impl Api {
    pub(crate) fn new(state: ApiState) -> Api {
        let router = table().into_parts().0.fallback(not_found).method_not_allowed_fallback(wrong_method);
        Api { router: router.with_state(state.clone()), state }
    }

    /// Handles one request; never fails, since every failure has a response.
    pub(crate) async fn respond(&self, request: Request<Body>) -> Response<ResponseBody> {
        // The router allocates and clones more than a publish itself does, so the most frequent request bypasses it.
        if let Some(target) = Target::of_publish(&request) {
            let (Parts { headers, .. }, body) = request.into_parts();
            return publish::one(&self.state, target, headers, body)
                .await
                .unwrap_or_else(|error| boxed(error.into_response()));
        }
        let Some((forwarder, target)) = self.state.forwarder.as_ref().zip(Target::of_subscription(&request)) else {
            return self.respond_here(request).await;
        };
        match Box::pin(forwarder.route(target.subscription(), request)).await {
            Ok(Routed::Here(request)) => self.respond_here(request).await,
            Ok(Routed::Forwarded(response)) => response,
            Err(error) => boxed(error.into_response()),
        }
    }

    /// Handles a request that another replica has forwarded; `None` unless this one owns its subscription.
    pub(crate) async fn respond_as_owner(&self, request: Request<Body>) -> Option<Response<ResponseBody>> {
        let target = Target::of_subscription(&request).filter(|_| !self.state.waiters.stop.is_requested())?;
        self.state.backend.started().await.ok()?;
        match self.state.backend.owner(target.subscription()) {
            Owner::Here => Some(self.respond_here(request).await),
            Owner::Replica(_) => None,
        }
    }

    async fn respond_here(&self, request: Request<Body>) -> Response<ResponseBody> {
        // A router is a service that is always ready; its clone is a few counters.
        let Ok(respond) = Box::pin(self.router.clone().call(request)).await;
        boxed(respond)
    }
}

/// Converts a response of axum into one of the server.
pub(crate) fn boxed(response: axum::response::Response) -> Response<ResponseBody> {
    response.map(|body| body.map_err(BoxError::from).boxed_unsync())
}

/// Generates the document that the queue-bridge serves at `/api/v1/openapi.json`.
pub fn openapi_document() -> Value {
    let document = Document {
        title: "Outrigger queue-bridge",
        description: "Publish, pull and settle messages over HTTP.",
        error_description: "Why the request failed. 429, 503, 504 and 507 carry `Retry-After`. After 504 the change may have been stored.",
    };
    document.generate::<ErrorBody>(&table().into_parts().1)
}

fn table() -> Routes {
    let mut routes = Routes::new(Scope::Queue);
    topics::declare(&mut routes);
    publish::declare(&mut routes);
    subscriptions::declare(&mut routes);
    pull::declare(&mut routes);
    settle::declare(&mut routes);
    backlog::declare(&mut routes);
    consumers::declare(&mut routes);
    dead_letters::declare(&mut routes);
    routes.add_document("/api/v1/openapi.json", openapi_document);
    routes
}

/// Declares an operation whose path is that of a topic, followed by `rest`.
pub(crate) fn on_topic(method: Method, rest: &str, summary: &'static str) -> Operation {
    Operation::new(method, &format!("{TOPICS}{{topic}}{rest}"), summary).path_parameter("topic", NAME_RULE)
}

/// Declares an operation whose path is that of a subscription, followed by `rest`.
pub(crate) fn on_subscription(method: Method, rest: &str, summary: &'static str) -> Operation {
    on_topic(method, &format!("/subscriptions/{{subscription}}{rest}"), summary)
        .path_parameter("subscription", NAME_RULE)
}

async fn not_found() -> ApiError {
    let message = "no such path on the queue-bridge; see /api/v1/openapi.json for its API. The web UI is served by the \
     collector, on port 7070 by default (collector.http.listen)";
    ApiError::new(ErrorClass::NotFound, "page_not_found", message)
}

async fn wrong_method() -> ApiError {
    ApiError::invalid("method not allowed for this path; see /api/v1/openapi.json")
}

/// The tenant of a request, and the topic and subscription in its path.
#[derive(Clone)]
pub(crate) struct Target {
    pub(crate) tenant: TenantName,
    pub(crate) topic: Name,
    subscription: Option<Name>,
}

impl Target {
    /// The target of a well-formed `POST …/messages`; `None` for any other request, which is left to the router.
    fn of_publish(request: &Request<Body>) -> Option<Target> {
        let path = (request.method() == Method::POST).then(|| request.uri().path())?;
        let topic =
            path.strip_prefix(TOPICS)?.strip_suffix(publish::PATH).filter(|name| !name.contains('/'))?.parse().ok()?;
        Some(Target { tenant: request.extensions().get::<Caller>()?.tenant.clone(), topic, subscription: None })
    }

    /// The target of a request below a subscription with valid names; `None` for any other.
    fn of_subscription(request: &Request<Body>) -> Option<Target> {
        let mut segments = request.uri().path().strip_prefix(TOPICS)?.split('/');
        let name = |segment: &str| percent_decode_str(segment).decode_utf8().ok()?.parse().ok();
        let topic = name(segments.next()?)?;
        segments.next().filter(|segment| *segment == "subscriptions")?;
        let subscription = Some(name(segments.next()?)?);
        Some(Target { tenant: request.extensions().get::<Caller>()?.tenant.clone(), topic, subscription })
    }

    /// The subscription that the path names.
    pub(crate) fn subscription(&self) -> SubscriptionRef<'_> {
        // Routes without one in their path do not use it.
        let subscription = self.subscription.as_ref().unwrap_or(&self.topic);
        SubscriptionRef { tenant: &self.tenant, topic: &self.topic, subscription }
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Target {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Target, ApiError> {
        let tenant = tenant_of(parts)?;
        let Path(names) = Path::<HashMap<String, String>>::from_request_parts(parts, state)
            .await
            .map_err(|error| ApiError::invalid(error.body_text()))?;
        let name = |key: &str| names.get(key).map(|text| text.parse::<Name>()).transpose();
        let topic = name("topic")?.ok_or_else(|| ApiError::invalid("the path is missing a topic"))?;
        Ok(Target { tenant, topic, subscription: name("subscription")? })
    }
}

/// The tenant of a request.
pub(crate) struct Tenant(pub(crate) TenantName);

impl<S: Send + Sync> FromRequestParts<S> for Tenant {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Tenant, ApiError> {
        tenant_of(parts).map(Tenant)
    }
}

/// Refuses a request that carries no caller.
fn tenant_of(parts: &Parts) -> Result<TenantName, ApiError> {
    let caller = parts.extensions.get::<Caller>();
    let missing = || ApiError::new(ErrorClass::Forbidden, "forbidden", "authentication is required");
    caller.map(|caller| caller.tenant.clone()).ok_or_else(missing)
}
