//! Declares an HTTP API once, and derives both its router and its OpenAPI 3.1 document from that declaration.
//!
//! Schemas come from the Rust types of parameters and bodies, and descriptions from their doc comments.
//!
//! Always true:
//! - a handler is routed only together with its [`Operation`], so no route is undocumented;
//! - the document is generated once, on first request, and not on the event loop.
//!
//! Start at [`Routes::add`].

mod document;
mod generators;
mod operation;

pub use document::{Document, parameter_names};
pub use operation::{Example, Operation};

use crate::tasks::BoxFuture;
use crate::{Access, Scope};
use axum::Router;
use axum::extract::Request;
use axum::handler::Handler;
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodFilter, on};
use bytes::Bytes;
use http::{StatusCode, header};
use serde_json::Value;
use std::sync::{Arc, OnceLock};

/// The media type of most bodies.
pub const JSON: &str = "application/json";

/// A route table: operations with their handlers. `S` is the state of the handlers.
pub struct Routes<S> {
    scope: Scope,
    operations: Vec<Operation>,
    /// Each handler with the index of its operation.
    handlers: Vec<(usize, Box<StatefulHandler<S>>)>,
}

/// A handler whose type is erased. Otherwise axum's router and services are compiled again for each handler and each state.
type StatefulHandler<S> = dyn Fn(Request, S) -> BoxFuture<'static, Response> + Send + Sync;

/// A handler that has its state.
type BoundHandler = dyn Fn(Request) -> BoxFuture<'static, Response> + Send + Sync;

impl<S: Clone + Send + Sync + 'static> Routes<S> {
    /// Creates an empty table. Its operations need `scope` unless they declare otherwise.
    pub fn new(scope: Scope) -> Routes<S> {
        Routes { scope, operations: Vec::new(), handlers: Vec::new() }
    }

    /// Routes an operation to its handler.
    pub fn add<T: 'static>(&mut self, operation: Operation, handler: impl Handler<T, S>) {
        self.add_erased(operation, Box::new(move |request, state| Box::pin(handler.clone().call(request, state))));
    }

    /// Documents an operation that is answered before the request reaches this router.
    pub fn describe(&mut self, mut operation: Operation) {
        operation.access.get_or_insert(Access::Needs(self.scope));
        self.operations.push(operation);
    }

    /// Serves the result of `generate` at `path`, without credentials.
    pub fn add_document(&mut self, path: &str, generate: fn() -> Value) {
        let operation = Operation::get(path, "This document").named("meta", "get_openapi_document");
        let operation = operation.open().json::<Value>(200, "OpenAPI 3.1.");
        let text = Arc::new(OnceLock::new());
        self.add(operation, move || serve_document(text.clone(), generate));
    }

    /// Builds the router, whose handlers get `state`. Panics if two operations have the same method and path.
    pub fn into_router(self, state: &S) -> Router {
        let mut router = Router::new();
        for (index, handler) in self.handlers {
            let state = state.clone();
            router = route(router, &self.operations[index], Arc::new(move |request| handler(request, state.clone())));
        }
        // Turns each handler into its service once, instead of for each request.
        router.with_state(())
    }

    /// Returns the input of [`Document::generate`] and [`required_access`].
    pub fn into_operations(self) -> Vec<Operation> {
        self.operations
    }

    fn add_erased(&mut self, operation: Operation, handler: Box<StatefulHandler<S>>) {
        self.handlers.push((self.operations.len(), handler));
        self.describe(operation);
    }
}

fn route(router: Router, operation: &Operation, handler: Arc<BoundHandler>) -> Router {
    let method = MethodFilter::try_from(operation.method.clone()).expect("operations have standard methods");
    router.route(&operation.path, on(method, move |request: Request| handler(request)))
}

/// Returns the access that a request needs, or `None` if no operation has its path.
///
/// A method that the path does not take gets the access of the path's first operation, so the router can report the error.
pub fn required_access(operations: &[Operation], method: &http::Method, path: &str) -> Option<Access> {
    let matching = operations.iter().filter(|operation| operation.matches(path));
    // As in the router, a literal segment wins over a parameter.
    matching.min_by_key(|operation| (operation.path_parameters().count(), operation.method != method))?.access
}

async fn serve_document(text: Arc<OnceLock<Bytes>>, generate: fn() -> Value) -> Response {
    let text = match text.get() {
        Some(text) => Ok(text.clone()),
        None => tokio::task::spawn_blocking(move || text.get_or_init(|| generate().to_string().into()).clone()).await,
    };
    match text {
        Ok(text) => ([(header::CONTENT_TYPE, JSON)], text).into_response(),
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}

#[cfg(test)]
mod tests;
