//! Zipkin's API for reporters: `POST /api/v2/spans`, answered with 202.

use crate::headers::coding_from_headers;
use crate::reply::ReplyBody;
use crate::state::ReceiverState;
use crate::translated::{media_type, only_post, text_failure, text_outcome};
use bytes::Bytes;
use codecs::zipkin;
use http::{Method, Request, Response, StatusCode};
use http_body::Body;
use pipeline::{Protocol, Telemetry};
use std::fmt::Display;

const PATH: &str = "/api/v2/spans";
const VERSION_1_PATH: &str = "/api/v1/spans";

/// True for the path of version 2. That of version 1 belongs to the search for spans on the port of the API.
pub(crate) fn is_path(path: &str) -> bool {
    path == PATH
}

/// The error for a reporter that sends version 1 to the port for OTLP.
pub(crate) fn refuse_version_1(path: &str) -> Option<Response<ReplyBody>> {
    let message = "version 1 of Zipkin's API is not supported; send JSON v2 or proto3 to /api/v2/spans";
    (path == VERSION_1_PATH).then(|| text_failure(StatusCode::NOT_FOUND, message))
}

/// Answers one request.
pub(crate) async fn handle<B>(shared: &ReceiverState, request: Request<B>) -> Response<ReplyBody>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    if request.method() != Method::POST {
        return only_post("Zipkin's reporters must use POST; to read traces, use the APIs of Jaeger or Tempo");
    }
    let is_protobuf = media_type(request.headers()).ends_with("protobuf");
    let coding = coding_from_headers(request.headers());
    let outcome = shared
        .receive(request, Telemetry::Spans, Protocol::Zipkin, coding, |body: &[u8], out: &mut _| {
            if is_protobuf { zipkin::from_protobuf(body, out) } else { zipkin::from_json(body, out) }
        })
        .await;
    text_outcome(shared, outcome, StatusCode::ACCEPTED)
}
