//! The HTTP service: the API, health and metrics.

use crate::routes::Api;
use http::{Method, Request, Response};
use service::{Access, Body, Health, Registry, RequestMetrics, ResponseBody, Scope, status_page};
use std::convert::Infallible;
use std::future::Future;
use std::pin::Pin;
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
#[derive(Clone)]
pub(crate) struct HttpApp {
    pub(crate) api: Api,
    pub(crate) health: Health,
    pub(crate) registry: Registry,
    pub(crate) metrics: RequestMetrics,
}

impl HttpApp {
    async fn answer(self, request: Request<Body>) -> Response<ResponseBody> {
        let (health, registry, path) = (self.health, self.registry, request.uri().path().to_owned());
        // Rendering the metrics of thousands of subscriptions is slow.
        let page = if path == "/metrics" {
            tokio::task::spawn_blocking(move || status_page(&health, &registry, &path)).await.unwrap_or_default()
        } else {
            status_page(&health, &registry, &path)
        };
        match page {
            Some(page) => page,
            None => self.api.answer(request).await,
        }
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
        let app = self.clone();
        Box::pin(async move {
            let begun = Instant::now();
            let metrics = app.metrics.clone();
            let response = app.answer(request).await;
            metrics.note(response.status(), response.headers(), begun.elapsed());
            Ok(response)
        })
    }
}
