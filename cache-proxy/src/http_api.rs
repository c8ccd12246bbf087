//! The cache over plain HTTP, for callers without a Redis client.
//!
//! `/v1/cache/NAMESPACE/KEY` is the key `NAMESPACE:KEY`. The handlers are written once, against [`keys::Keys`]; `keys::embedded`
//! and `keys::remote` implement it for the embedded engine and for a backend.
//!
//! Always true:
//! - a body is charged to the caller's tenant as it arrives, and a response until it is sent;
//! - long work on the engine or on JSON runs on another thread than the event loop.
//!
//! Start at [`routes`].

pub(crate) mod app;
mod batch;
pub(crate) mod batch_writer;
pub(crate) mod browse;
mod context;
mod error;
pub(crate) mod inspect;
mod key_names;
mod keys;
pub(crate) mod stats;
mod tail;
pub(crate) mod usage;
mod values;

use crate::cache::Cache;
use axum::Router;
use context::ApiState;
use error::ApiError;
use http::{Method, Request, Response, Uri};
use http_body_util::BodyExt;
use service::api_error::ErrorBody;
use service::metrics::Histogram;
use service::openapi::{Document, Operation, Routes, required_access};
use service::{Access, Body, BoxError, ResponseBody, Scope};
use std::sync::{Arc, LazyLock};
use tower_service::Service;

const DOCUMENT: Document = Document {
    title: "Outrigger cache",
    description: "Read and write the cache over HTTP. /v1/cache/NAMESPACE/KEY maps to the Redis key NAMESPACE:KEY in database \
     0 or, with a backend, in the database of the backend's URL.",
    error_description: "The request was refused. Responses with status 429 or 503 have a Retry-After header.",
};

static OPERATIONS: LazyLock<Vec<Operation>> = LazyLock::new(|| routes().into_operations());

/// The API. Clones share everything.
#[derive(Clone)]
pub(crate) struct Api(Router);

impl Api {
    pub(crate) fn new(cache: Arc<Cache>, turns: Histogram) -> Api {
        let router = routes().into_router(&ApiState { cache, turns });
        Api(router.fallback(no_route).method_not_allowed_fallback(wrong_method))
    }

    /// Handles a request that has passed authentication.
    pub(crate) async fn respond(mut self, request: Request<Body>) -> Response<ResponseBody> {
        let response = self.0.call(request.map(axum::body::Body::new)).await.unwrap_or_else(|never| match never {});
        response.map(|body| body.map_err(BoxError::from).boxed_unsync())
    }
}

/// Returns the access that a request needs, or `None` if its path is not part of the API.
pub(crate) fn access(method: &Method, path: &str) -> Option<Access> {
    if path.starts_with(values::PATH_PREFIX) {
        return Some(Access::Needs(Scope::Cache));
    }
    required_access(&OPERATIONS, method, path)
}

fn routes() -> Routes<ApiState> {
    let mut routes = Routes::new(Scope::Cache);
    values::add_routes(&mut routes);
    batch::add_routes(&mut routes);
    inspect::add_routes(&mut routes);
    browse::add_routes(&mut routes);
    for (method, id_suffix) in [(Method::GET, ""), (Method::POST, "_by_post")] {
        stats::add_routes(&mut routes, &method, id_suffix);
        tail::add_routes(&mut routes, &method, id_suffix);
    }
    routes.add_document("/v1/openapi.json", document);
    routes
}

/// Generates the document that the cache-proxy serves at `/v1/openapi.json`.
pub fn document() -> serde_json::Value {
    DOCUMENT.generate::<ErrorBody>(&OPERATIONS)
}

async fn no_route(uri: Uri) -> ApiError {
    if uri.path().starts_with(values::PATH_PREFIX) { values::invalid_path() } else { ApiError::NoRoute }
}

async fn wrong_method() -> ApiError {
    ApiError::Method
}

#[cfg(test)]
mod tests;
