//! The paths and error statuses with which handlers declare their operations.

use crate::api_state::ApiState;
use crate::target::TOPICS;
use http::Method;
use service::openapi::Operation;

pub(crate) type Routes = service::openapi::Routes<ApiState>;

/// The error statuses of an operation that reads a topic or a subscription.
pub(crate) const READ_ERRORS: &[u16] = &[400, 404, 500, 503];

/// The error statuses of an operation that changes one.
pub(crate) const WRITE_ERRORS: &[u16] = &[400, 404, 413, 429, 500, 503, 504, 507];

/// Describes the names of topics and subscriptions.
const NAME_RULE: &str = "1 to 128 letters, digits, `.`, `_` and `-`.";

/// Declares an operation whose path is that of a topic, followed by `rest`.
pub(crate) fn on_topic(method: Method, rest: &str, summary: &'static str) -> Operation {
    Operation::new(method, &format!("{TOPICS}{{topic}}{rest}"), summary).path_parameter("topic", NAME_RULE)
}

/// Declares an operation whose path is that of a subscription, followed by `rest`.
pub(crate) fn on_subscription(method: Method, rest: &str, summary: &'static str) -> Operation {
    on_topic(method, &format!("/subscriptions/{{subscription}}{rest}"), summary)
        .path_parameter("subscription", NAME_RULE)
}
