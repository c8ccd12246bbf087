//! The HTTP service: the API, health and metrics.

use crate::routes::Api;
use crate::sqs;
use http::{Method, Request, Response};
use service::{Access, Body, Health, Registry, RequestMetrics, ResponseBody, Scope, status_page};
use std::convert::Infallible;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Instant;
use tower_service::Service;

/// Returns the access that a path needs. Only callers with the scope `queue` learn that a path does not exist.
pub(crate) fn access(_method: &Method, path: &str) -> Access {
    match path {
        "/healthz" | "/readyz" | "/api/v1/openapi.json" => Access::Open,
        // The metrics name all tenants.
        "/metrics" => Access::Needs(Scope::Admin),
        _ => Access::Needs(Scope::Queue),
    }
}

/// The API, health and metrics.
pub(crate) struct Pages {
    pub(crate) api: Api,
    pub(crate) health: Health,
    pub(crate) registry: Registry,
    pub(crate) metrics: RequestMetrics,
}

/// Serves the pages. It is cloned for each request.
#[derive(Clone)]
pub(crate) struct HttpApp(pub(crate) Arc<Pages>);

impl Pages {
    async fn status(&self, path: &str) -> Option<Response<ResponseBody>> {
        if path != "/metrics" {
            return status_page(&self.health, &self.registry, path);
        }
        // Rendering the metrics of thousands of subscriptions is slow.
        let health = self.health.clone();
        let registry = self.registry.clone();
        tokio::task::spawn_blocking(move || status_page(&health, &registry, "/metrics")).await.unwrap_or_default()
    }
}

impl Service<Request<Body>> for HttpApp {
    type Response = Response<ResponseBody>;
    type Error = Infallible;
    type Future = Pin<Box<dyn Future<Output = Result<Response<ResponseBody>, Infallible>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let pages = Arc::clone(&self.0);
        Box::pin(async move {
            let begun = Instant::now();
            let status = pages.status(request.uri().path()).await;
            let response = match status {
                Some(page) => page,
                None if sqs::is_request(&request) => Box::pin(sqs::respond(&pages.api, request)).await,
                None => pages.api.respond(request).await,
            };
            pages.metrics.note(response.status(), response.headers(), begun.elapsed());
            Ok(response)
        })
    }
}
