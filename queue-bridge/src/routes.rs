//! The route table of the API. Each file declares its operations beside its handlers; the router and the OpenAPI document both
//! come from these declarations.
//!
//! Names are those of the field: a topic keeps messages, consumers of one subscription share them, a message is leased until
//! it is settled.

use crate::api_error::ApiError;
use crate::rabbitmq::status::BrokerRoutes;
use crate::tenant_shares::TenantShares;
use crate::traces::Traces;
use crate::waiters::Waiters;
use crate::{broker_routes, dead_letters, publish, pull, settle, subscriptions, topics};
use axum::Router;
use axum::extract::{FromRequestParts, Path};
use axum::http::request::Parts;
use axum::response::IntoResponse;
use basics::{Clock, ErrorClass, MemoryBudget, TenantName};
use http::{Method, Request, Response};
use http_body_util::BodyExt;
use queue_engine::{Engine, Name, SubscriptionRef};
use serde_json::Value;
use service::api_error::ErrorBody;
use service::openapi::{Document, Operation};
use service::{Body, BoxError, Caller, ResponseBody, Scope};
use std::collections::HashMap;
use std::sync::Arc;
use tower_service::Service;

pub(crate) type Routes = service::openapi::Routes<ApiState>;

/// The error statuses of an operation that reads a topic or a subscription.
pub(crate) const READ_ERRORS: &[u16] = &[400, 404, 500, 503];
/// The error statuses of an operation that changes one.
pub(crate) const WRITE_ERRORS: &[u16] = &[400, 404, 413, 429, 500, 503, 504, 507];

/// The path of a topic, without its name.
const TOPICS: &str = "/api/v1/queue/topics/";

/// Describes the names of topics and subscriptions.
const NAME_RULE: &str = "1 to 128 letters, digits, `.`, `_` and `-`.";

/// The state of the handlers.
#[derive(Clone)]
pub(crate) struct ApiState {
    pub(crate) engine: Engine,
    pub(crate) waiters: Arc<Waiters>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) budget: MemoryBudget,
    pub(crate) traces: Arc<Traces>,
    pub(crate) broker_routes: Arc<BrokerRoutes>,
    pub(crate) shares: Arc<TenantShares>,
    /// Whether messages may be pushed to addresses of private networks.
    pub(crate) allows_private_webhooks: bool,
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
    dead_letters::declare(&mut routes);
    broker_routes::declare(&mut routes);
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
