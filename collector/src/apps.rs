//! Adapts the receiver and the API to the HTTP server of `service`.

use crate::readiness::Readiness;
use api::{Api, Bridges};
use forwarder::{FORWARD_PATH, ForwardApi};
use http::header::CACHE_CONTROL;
use http::{HeaderValue, Request, Response};
use receivers::{Receiver, ReplyBody};
use scraper::{TARGETS_PATH, Targets};
use service::{Body, Caller, Health, Proof, Registry, RequestMetrics, ResponseBody};
use sign_in::{SESSION_PATH, SignIn};
use std::convert::Infallible;
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Instant;
use tower_service::Service;
use ui::Endpoints;

pub(crate) type ResponseFuture<B> = Pin<Box<dyn Future<Output = Result<Response<B>, Infallible>> + Send>>;

/// OTLP, gRPC and HTTP alike.
#[derive(Clone)]
pub(crate) struct OtlpApp {
    pub(crate) receiver: Receiver,
    pub(crate) metrics: RequestMetrics,
}

impl Service<Request<Body>> for OtlpApp {
    type Response = Response<ReplyBody>;
    type Error = Infallible;
    type Future = ResponseFuture<ReplyBody>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let receiver = self.receiver.clone();
        let metrics = self.metrics.clone();
        Box::pin(async move {
            let is_own = is_own(&request);
            let begun = Instant::now();
            let response = receiver.handle(request).await;
            if !is_own {
                metrics.note(response.status(), response.headers(), begun.elapsed());
            }
            Ok(response)
        })
    }
}

/// The API and the pages for operators.
#[derive(Clone)]
pub(crate) struct WebApp {
    pub(crate) api: Api,
    pub(crate) bridges: Bridges,
    pub(crate) forward: ForwardApi,
    pub(crate) targets: Targets,
    pub(crate) sign_in: SignIn,
    /// Handles telemetry over HTTP, so that senders need no second address.
    pub(crate) receiver: Receiver,
    pub(crate) endpoints: Endpoints,
    pub(crate) health: Health,
    pub(crate) readiness: Readiness,
    pub(crate) registry: Registry,
    pub(crate) metrics: RequestMetrics,
}

impl WebApp {
    async fn respond(self, request: Request<Body>) -> Response<ResponseBody> {
        let (parts, body) = request.into_parts();
        let page = match parts.uri.path() {
            "/readyz" => Some(self.readiness.respond()),
            "/metrics" => Some(self.registry.respond()),
            path => self.health.respond(path).or_else(|| ui::respond(&parts, self.endpoints)),
        };
        match page {
            Some(page) => page,
            None if receivers::is_sending_path(parts.uri.path()) => {
                self.receiver.handle_on_web(Request::from_parts(parts, body)).await
            }
            None if parts.uri.path().starts_with(FORWARD_PATH) => {
                self.forward.respond(&Request::from_parts(parts, body))
            }
            None if parts.uri.path() == TARGETS_PATH => self.targets.respond(&parts),
            None if parts.uri.path().starts_with(SESSION_PATH) => {
                self.sign_in.respond(Request::from_parts(parts, body)).await
            }
            None if Bridges::are_meant(parts.uri.path()) => {
                self.bridges.respond(Request::from_parts(parts, body)).await
            }
            None => {
                // The search for names asks the bridges too.
                let mut request = Request::from_parts(parts, body);
                request.extensions_mut().insert(self.bridges);
                self.api.handle(request).await
            }
        }
    }
}

impl Service<Request<Body>> for WebApp {
    type Response = Response<ResponseBody>;
    type Error = Infallible;
    type Future = ResponseFuture<ResponseBody>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let app = self.clone();
        Box::pin(async move {
            let begun = Instant::now();
            let metrics = app.metrics.clone();
            let is_session = request.extensions().get::<Caller>().is_some_and(|caller| caller.proof == Proof::Session);
            let mut response = app.respond(request).await;
            // Shared caches know that a response to a token is private, but not that a response to a cookie is.
            if is_session {
                response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
            }
            metrics.note(response.status(), response.headers(), begun.elapsed());
            Ok(response)
        })
    }
}

/// True when a request carries the process's own telemetry, which is left out of the request metrics.
fn is_own(request: &Request<Body>) -> bool {
    request.extensions().get::<Caller>().is_some_and(Caller::is_own)
}
