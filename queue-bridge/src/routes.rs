//! Which path is answered by what.
//!
//! Names are those of the field: a topic keeps messages, consumers of one subscription share them, a message is leased until
//! it is settled.

use crate::api_error::ApiError;
use crate::rabbitmq::status::BrokerRoutes;
use crate::tenant_shares::TenantShares;
use crate::traces::Traces;
use crate::waiters::Waiters;
use crate::{broker_routes, dead_letters, openapi, publish, pull, settle, subscriptions, topics};
use axum::Router;
use axum::extract::{DefaultBodyLimit, FromRequestParts, Path};
use axum::http::request::Parts;
use axum::routing::{get, post};
use basics::{Clock, ErrorClass, MemoryBudget, TenantName};
use http::{Request, Response};
use http_body_util::BodyExt;
use queue_engine::{Engine, Name, SubscriptionRef};
use service::{Body, BoxError, Caller, ResponseBody};
use std::collections::HashMap;
use std::sync::Arc;
use tower_service::Service;

/// What the routes stand on.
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
}

impl Api {
    pub(crate) fn new(state: ApiState) -> Api {
        Api { router: routes(state) }
    }

    /// Answers one request; never fails, since every failure has an answer.
    pub(crate) async fn answer(&self, request: Request<Body>) -> Response<ResponseBody> {
        let request = request.map(axum::body::Body::new);
        // A router is a service that is always ready; its clone is a few counters.
        let answer = self.router.clone().call(request).await.unwrap_or_else(|never| match never {});
        answer.map(|body| body.map_err(BoxError::from).boxed_unsync())
    }
}

fn routes(state: ApiState) -> Router {
    let topic = "/api/v1/queue/topics/{topic}";
    let subscription = "/api/v1/queue/topics/{topic}/subscriptions/{subscription}";
    let of_topic = |rest: &str| format!("{topic}{rest}");
    let of_subscription = |rest: &str| format!("{subscription}{rest}");
    Router::new()
        .route("/api/v1/queue/topics", get(topics::list))
        .route(topic, get(topics::show).put(topics::set).delete(topics::delete))
        .route(&of_topic("/messages"), post(publish::one).get(topics::browse))
        .route(&of_topic("/messages/batch"), post(publish::batch))
        .route(subscription, get(subscriptions::show).put(subscriptions::set).delete(subscriptions::delete))
        .route(&of_subscription("/pull"), post(pull::pull))
        .route(&of_subscription("/settle"), post(settle::settle))
        .route(&of_subscription("/seek"), post(subscriptions::seek))
        .route(&of_subscription("/dead-letters"), get(dead_letters::list))
        .route(&of_subscription("/dead-letters/redrive"), post(dead_letters::redrive))
        .route(&of_subscription("/dead-letters/delete"), post(dead_letters::delete))
        .route("/api/v1/queue/routes", get(broker_routes::list))
        .route("/api/v1/queue/routes/retake", post(broker_routes::retake))
        .route("/api/v1/openapi.json", get(openapi::show))
        .fallback(not_found)
        .method_not_allowed_fallback(wrong_method)
        // Bodies have a ceiling of ours, which is told in our words.
        .layer(DefaultBodyLimit::disable())
        .with_state(state)
}

async fn not_found() -> ApiError {
    let message = "this is the queue-bridge, and there is nothing at this path; /api/v1/openapi.json lists what there is. \
                   The web page is at the collector, on port 7070 unless collector.http.listen says otherwise";
    ApiError::new(ErrorClass::NotFound, "page_not_found", message)
}

async fn wrong_method() -> ApiError {
    ApiError::invalid("this page does not take that method; /api/v1/openapi.json says which")
}

/// Whose request it is, and what its path names.
#[derive(Clone)]
pub(crate) struct Target {
    pub(crate) tenant: TenantName,
    pub(crate) topic: Name,
    subscription: Option<Name>,
}

impl Target {
    /// The subscription that the path names.
    pub(crate) fn subscription(&self) -> SubscriptionRef<'_> {
        // Routes without one in their path do not ask for it.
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
        let topic = name("topic")?.ok_or_else(|| ApiError::invalid("the path names no topic"))?;
        Ok(Target { tenant, topic, subscription: name("subscription")? })
    }
}

/// Whose request it is.
pub(crate) struct Tenant(pub(crate) TenantName);

impl<S: Send + Sync> FromRequestParts<S> for Tenant {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Tenant, ApiError> {
        tenant_of(parts).map(Tenant)
    }
}

/// A request that carries no caller gets nowhere.
fn tenant_of(parts: &Parts) -> Result<TenantName, ApiError> {
    let caller = parts.extensions.get::<Caller>();
    let missing = || ApiError::new(ErrorClass::Forbidden, "forbidden", "credentials are needed");
    caller.map(|caller| caller.tenant.clone()).ok_or_else(missing)
}
