//! The HTTP service of the cache: the API, health and metrics.

use super::Api;
use http::{Method, Request, Response};
use service::{Access, Body, Health, Registry, RequestMetrics, ResponseBody, Scope, status_page};
use std::convert::Infallible;
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Instant;
use tower_service::Service;

/// Returns the access that a request needs. Any caller may learn that a path does not exist.
pub(crate) fn access(method: &Method, path: &str) -> Access {
    match path {
        "/healthz" | "/readyz" => Access::Open,
        "/metrics" => Access::Needs(Scope::Admin),
        path => super::access(method, path).unwrap_or(Access::Open),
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
    pub(crate) async fn respond(self, request: Request<Body>) -> Response<ResponseBody> {
        match status_page(&self.health, &self.registry, request.uri().path()) {
            Some(page) => page,
            None => self.api.respond(request).await,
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
            let response = app.respond(request).await;
            metrics.note(response.status(), response.headers(), begun.elapsed());
            Ok(response)
        })
    }
}
