//! How one service calls another in the same process: with a request, but without a socket.

use super::body::Body;
use crate::response_body::ResponseBody;
use crate::tasks::BoxFuture;
use http::{Request, Response};
use std::sync::Arc;

/// Answers requests from another service of this process. That service has authenticated the caller, and the
/// [`crate::Caller`] is in the request's extensions, as it is behind every listener.
pub type LocalService = Arc<dyn Fn(Request<Body>) -> LocalResponse + Send + Sync>;

/// A pending answer.
pub type LocalResponse = BoxFuture<'static, Response<ResponseBody>>;
