//! The web UI and the API on an incident file, which refuse every change.

use crate::access;
use crate::apps::{ResponseFuture, WebApp};
use crate::components::Components;
use crate::config::{CollectorConfig, LocalBridges};
use crate::error::CollectorError;
use basics::ErrorClass;
use http::header::CACHE_CONTROL;
use http::{HeaderName, HeaderValue, Method, Request, Response, StatusCode};
use service::{Access, Body, ProcessContext, ResponseBody, Scope};
use sign_in::SignIn;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::task::{Context, Poll};
use tower_service::Service;

/// Refuses every request that would change something.
#[derive(Clone)]
pub(crate) struct ReadOnly {
    pub(crate) web: WebApp,
    /// The `Server-Timing` of every response. The web UI can read this header of its own HTML before it draws anything, without
    /// another request.
    pub(crate) timing: HeaderValue,
}

impl WebApp {
    /// The web UI and the API of a process that has no other port.
    pub(crate) fn without_ingestion(
        components: &Components,
        config: &CollectorConfig,
        address: SocketAddr,
        context: &ProcessContext,
    ) -> Result<WebApp, CollectorError> {
        let ProcessContext { budget, registry, .. } = context;
        let [caches, queues] = config.bridges.settings(LocalBridges::default());
        Ok(WebApp {
            targets: scraper::Targets::from_tenant(basics::TenantName::default_tenant()),
            api: components.api.clone(),
            bridges: api::Bridges::new(caches, queues, budget.clone()),
            forward: forwarder::ForwardApi::new([]),
            sign_in: SignIn::open(&config.sign_in, context)?,
            receiver: components.otlp.clone(),
            endpoints: ui::Endpoints {
                otlp_grpc: address,
                otlp_http: address,
                web: address,
                queue: None,
                has_tls: context.tls.is_some(),
                has_credentials: context.auth.is_configured(),
            },
            health: context.health.clone(),
            readiness: crate::readiness::Readiness::new(context, components.log.clone()),
            registry: registry.clone(),
            metrics: service::RequestMetrics::new(registry, "web"),
        })
    }
}

impl Service<Request<Body>> for ReadOnly {
    type Response = Response<ResponseBody>;
    type Error = Infallible;
    type Future = ResponseFuture<ResponseBody>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let method = request.method();
        let path = request.uri().path();
        let is_query = matches!(access::web(method, path), Access::Needs(Scope::Query));
        if !is_query && !matches!(*method, Method::GET | Method::HEAD) {
            let refusal =
                access::error_page(StatusCode::FORBIDDEN, ErrorClass::Forbidden, wording::incident::file_read_only());
            return Box::pin(std::future::ready(Ok(refusal)));
        }
        let pending = self.web.call(request);
        let timing = self.timing.clone();
        Box::pin(async move {
            let mut response = pending.await?;
            response.headers_mut().insert(HeaderName::from_static("server-timing"), timing);
            // Another server may have this port tomorrow.
            response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
            Ok(response)
        })
    }
}
