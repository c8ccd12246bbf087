//! The receiver of all protocols over HTTP. It tells gRPC from the others by its content type, and these by their paths.
//!
//! The three `Export` calls are implemented directly on hyper's HTTP/2 (see `otlp_grpc`), because a general gRPC server
//! refuses an oversized message before our code runs, with a status that OTLP defines as retryable.

use crate::headers::is_grpc;
use crate::refused_requests::Sender;
use crate::reply::ReplyBody;
use crate::state::ReceiverState;
use crate::{elasticsearch, health, loki_push, marks, otlp_grpc, otlp_http, remote_write, zipkin};
use bytes::Bytes;
use http::{Request, Response};
use http_body::Body;
use http_body_util::BodyExt;
use pipeline::Ingest;
use std::convert::Infallible;
use std::fmt::Display;
use std::sync::Arc;

/// Receives requests. It is cloned for each connection, and the clones share their state.
#[derive(Clone)]
pub struct Receiver {
    pub(crate) shared: Arc<ReceiverState>,
}

impl Receiver {
    /// A receiver in front of the admission of logs, spans and metrics.
    pub fn new(logs: Arc<Ingest>, spans: Arc<Ingest>, metrics: Arc<Ingest>) -> Receiver {
        Receiver { shared: Arc::new(ReceiverState::new(logs, spans, metrics)) }
    }

    /// A receiver for another listener. It has its own share of the memory for bodies that are still arriving.
    #[must_use]
    pub fn for_listener(&self) -> Receiver {
        Receiver { shared: Arc::new(self.shared.for_listener()) }
    }

    /// Answers one request. It never fails, since each protocol has a response for every failure.
    ///
    /// The request carries a [`service::Caller`] in its extensions, put there by `service`.
    pub async fn handle<B>(&self, request: Request<B>) -> Response<ReplyBody>
    where
        B: Body<Data = Bytes> + Unpin + Send,
        B::Error: Display,
    {
        let is_grpc = is_grpc(request.headers());
        let sender = Sender::new(request.method(), request.uri(), request.headers(), request.extensions(), is_grpc);
        let mut reply = match request.uri().path() {
            marks::PATH if !is_grpc => marks::handle(&self.shared, request).await,
            remote_write::PATH if !is_grpc => remote_write::handle(&self.shared, request).await,
            path if !is_grpc && loki_push::is_path(path) => loki_push::handle(&self.shared, request).await,
            path if !is_grpc && zipkin::is_path(path) => zipkin::handle(&self.shared, request).await,
            _ if !is_grpc && elasticsearch::is_meant(&request) => elasticsearch::handle(&self.shared, request).await,
            _ if !is_grpc => otlp_http::handle(&self.shared, request).await,
            health::CHECK_PATH => health::check(request).await,
            _ => otlp_grpc::handle(&self.shared, request).await,
        };
        self.note_refused(sender, &mut reply);
        reply
    }

    /// Like [`Receiver::handle`], for a request that came to the port of the API.
    pub async fn handle_on_web<B>(&self, request: Request<B>) -> Response<service::ResponseBody>
    where
        B: Body<Data = Bytes> + Unpin + Send,
        B::Error: Display,
    {
        self.handle(request).await.map(|body| body.map_err(|never: Infallible| match never {}).boxed_unsync())
    }
}

/// True for the paths that accept telemetry on the port of the API too, because that is the address that their senders have.
pub fn is_sending_path(path: &str) -> bool {
    [marks::PATH, remote_write::PATH].contains(&path)
        || otlp_http::is_path(path)
        || loki_push::is_path(path)
        || zipkin::is_path(path)
        || elasticsearch::has_prefix(path)
}

/// Builds the response to a request that the server refused before it reached the receiver, in the request's protocol.
pub fn refuse(refusal: &service::Refusal, request: &http::request::Parts) -> Response<service::ResponseBody> {
    let path = request.uri.path();
    let mut reply = if is_grpc(&request.headers) {
        otlp_grpc::refused_by_server(refusal)
    } else if loki_push::is_path(path) || zipkin::is_path(path) {
        crate::translated::text_failure(refusal.status(), &refusal.to_string())
    } else if elasticsearch::has_prefix(path) || elasticsearch::is_of_documents(path) {
        elasticsearch::failure(refusal.status(), &refusal.to_string())
    } else {
        otlp_http::refused_by_server(refusal, &request.headers)
    };
    // Some clients send a password only when they are asked for one. A browser would ask its user, but only gets pages.
    if reply.status() == http::StatusCode::UNAUTHORIZED && request.method != http::Method::GET {
        let challenge = http::HeaderValue::from_static("Basic realm=\"outrigger\"");
        reply.headers_mut().append(http::header::WWW_AUTHENTICATE, challenge);
    }
    reply.map(|body| body.map_err(|never: Infallible| match never {}).boxed_unsync())
}
