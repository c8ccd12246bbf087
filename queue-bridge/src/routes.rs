//! The route table of the API. Each file declares its operations beside its handlers; the router and the OpenAPI document both
//! come from these declarations.
//!
//! Names are those of the field: a topic keeps messages, consumers of one subscription share them, a message is leased until
//! it is settled.

use crate::access::recognise_token;
use crate::api_error::ApiError;
use crate::api_state::ApiState;
use crate::operations::Routes;
use crate::replicas::RouteDecision;
use crate::responses::boxed;
use crate::sqs::Misses;
use crate::target::Target;
use crate::{backlog, consumer_list, dead_letters, publish, pull, settle, subscriptions, topics};
use axum::Router;
use axum::http::request::Parts;
use axum::response::IntoResponse;
use basics::ErrorClass;
use http::{Request, Response};
use queue_backend::Owner;
use serde_json::Value;
use service::api_error::ErrorBody;
use service::openapi::Document;
use service::{Body, ResponseBody, Scope};
use std::sync::Arc;
use tower_service::Service;

/// The API. Clones share everything.
#[derive(Clone)]
pub(crate) struct Api {
    router: Router,
    pub(crate) state: ApiState,
    pub(crate) misses: Arc<Misses>,
}

impl Api {
    pub(crate) fn new(state: ApiState) -> Api {
        let router = table().into_router(&state).fallback(not_found).method_not_allowed_fallback(wrong_method);
        Api { router, state, misses: Arc::default() }
    }

    /// Handles one request; never fails, since every failure has a response.
    pub(crate) async fn respond(&self, mut request: Request<Body>) -> Response<ResponseBody> {
        recognise_token(&mut request);
        let mut admitted = self.state.services.admit(&request);
        // A publish waits where it reaches the backend, because a spool takes it at once.
        if admitted.is_ok() && !*self.state.is_declared.borrow() && request.uri().path().contains("/subscriptions/") {
            admitted = self.state.declared().await;
        }
        match admitted {
            Ok(()) => self.route(request).await,
            Err(error) => boxed(error.into_response()),
        }
    }

    /// Handles a request that has been admitted.
    pub(crate) async fn route(&self, request: Request<Body>) -> Response<ResponseBody> {
        // The router allocates and clones more than a publish itself does, so the most frequent request bypasses it.
        if let Some(target) = Target::for_publish(&request) {
            let (Parts { headers, .. }, body) = request.into_parts();
            return publish::one(&self.state, target, headers, body)
                .await
                .unwrap_or_else(|error| boxed(error.into_response()));
        }
        let Some((forwarder, target)) = self.state.forwarder.as_ref().zip(Target::for_subscription(&request)) else {
            return self.respond_here(request).await;
        };
        match Box::pin(forwarder.route(target.subscription(), request)).await {
            Ok(RouteDecision::Here(request)) => self.respond_here(request).await,
            Ok(RouteDecision::Forwarded(response)) => response,
            Err(error) => boxed(error.into_response()),
        }
    }

    /// Handles a request that another replica has forwarded; `None` unless this one owns its subscription.
    pub(crate) async fn respond_as_owner(&self, request: Request<Body>) -> Option<Response<ResponseBody>> {
        let target = Target::for_subscription(&request)?;
        if self.state.waiters.stop.is_requested() {
            return None;
        }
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

/// Generates the document that the queue-bridge serves at `/api/v1/openapi.json`.
pub fn openapi_document() -> Value {
    let document = Document {
        title: "Outrigger queue-bridge",
        description: "Publish, pull and settle messages over HTTP.",
        error_description: "Why the request failed. 429, 503, 504 and 507 carry `Retry-After`. After 504 the change may have been stored.",
    };
    document.generate::<ErrorBody>(&table().into_operations())
}

fn table() -> Routes {
    let mut routes = Routes::new(Scope::Queue);
    topics::declare(&mut routes);
    publish::declare(&mut routes);
    subscriptions::declare(&mut routes);
    pull::declare(&mut routes);
    settle::declare(&mut routes);
    backlog::declare(&mut routes);
    consumer_list::declare(&mut routes);
    dead_letters::declare(&mut routes);
    routes.add_document("/api/v1/openapi.json", openapi_document);
    routes
}

async fn not_found() -> ApiError {
    let message = "no such path on the queue-bridge; see /api/v1/openapi.json for its API. The web UI is served by the \
     collector, on port 7070 by default (collector.http.listen)";
    ApiError::new(ErrorClass::NotFound, "page_not_found", message)
}

async fn wrong_method() -> ApiError {
    ApiError::invalid("method not allowed for this path; see /api/v1/openapi.json")
}
