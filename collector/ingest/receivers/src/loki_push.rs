//! Loki's push API: `POST /loki/api/v1/push`, answered with 204.
//!
//! Protobuf is compressed in Snappy's block format. A header may name another coding, around Snappy or in its place.

use crate::headers::coding_from_headers;
use crate::reply::ReplyBody;
use crate::state::ReceiverState;
use crate::translated::{media_type, only_post, text_outcome};
use bytes::Bytes;
use codecs::inflate::Coding;
use codecs::loki;
use http::header::CONTENT_ENCODING;
use http::{Method, Request, Response, StatusCode};
use http_body::Body;
use pipeline::{Protocol, Telemetry};
use std::fmt::Display;

/// The second is the path of Loki before 1.0, which some clients still have in their examples.
pub(crate) fn is_path(path: &str) -> bool {
    matches!(path, "/loki/api/v1/push" | "/api/prom/push")
}

/// Answers one request.
pub(crate) async fn handle<B>(shared: &ReceiverState, request: Request<B>) -> Response<ReplyBody>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    if request.method() != Method::POST {
        return only_post("a push request must use POST");
    }
    let headers = request.headers();
    // As in Loki, a request without a type is protobuf. The type that curl gives by default is not.
    let is_protobuf =
        matches!(media_type(headers).as_str(), "" | "application/x-protobuf" | "application/octet-stream");
    let is_snappy =
        headers.get(CONTENT_ENCODING).filter(|name| *name != "identity").map_or(is_protobuf, |name| name == "snappy");
    let coding = if is_snappy { Some(Coding::Snappy) } else { coding_from_headers(headers) };
    let translate = match (is_protobuf, is_snappy) {
        (true, true) => loki::from_protobuf,
        (true, false) => loki::from_encoded_protobuf,
        (false, _) => loki::from_json,
    };
    let outcome = shared.receive(request, Telemetry::Logs, Protocol::Loki, coding, translate).await;
    text_outcome(shared, outcome, StatusCode::NO_CONTENT)
}
