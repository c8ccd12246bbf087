//! The body of a reply, and the extensions that mark a reply as a refusal for `refused_requests`.

use bytes::Bytes;
use http::Response;
use http_body_util::combinators::UnsyncBoxBody;
use std::convert::Infallible;

/// The body of every reply: entirely in memory, with trailers where gRPC needs them.
pub type ReplyBody = UnsyncBoxBody<Bytes, Infallible>;

/// The message that the sender got.
#[derive(Clone)]
pub(crate) struct RefusalMessage(pub(crate) String);

/// The reason, when it is more specific than the status.
#[derive(Clone)]
pub(crate) struct Reason(pub(crate) &'static str);

/// Marks a response as a refusal.
pub(crate) fn with_message(mut reply: Response<ReplyBody>, message: &str) -> Response<ReplyBody> {
    reply.extensions_mut().insert(RefusalMessage(message.to_owned()));
    reply
}

/// Attaches the reason for a refusal to its response.
pub(crate) fn with_reason(mut reply: Response<ReplyBody>, reason: &'static str) -> Response<ReplyBody> {
    reply.extensions_mut().insert(Reason(reason));
    reply
}
