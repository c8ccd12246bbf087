//! The boxed body of every HTTP response.

use bytes::Bytes;
use http_body_util::combinators::UnsyncBoxBody;

/// Any error that a body may end with.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// The body of a response, boxed.
pub type ResponseBody = UnsyncBoxBody<Bytes, BoxError>;
